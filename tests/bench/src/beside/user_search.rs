//! Measures how long a client of a follower waits for a search among the users of its domain.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};
use xmpp_demo::site::DOMAIN;
use xmpp_tests::crowd::{crowd, user};
use xmpp_tests::lab::Lab;

use super::Plan;
use crate::population::Population;
use crate::record::{Figure, Figures, Record};
use crate::report::{milliseconds, quantile};
use crate::server::{OURS, Server};

pub(super) async fn run(
    binary: &Path,
    plan: &Plan,
    record: &mut Record,
    say: &dyn Fn(&str),
) -> Result<()> {
    let users = plan.crowd.unwrap_or(USERS);
    say(&format!("user search: adding {users} users"));
    let server = Server::ours_with(binary, Population::new(users, 0)).await?;
    let lab = server.lab().context("the cluster is ours")?;
    record.programs.insert(server.version.clone());
    prepare(lab, users).await?;

    let last = format!("zoe mul {}", users - 1);
    let cases = [
        ("one match", last.as_str(), 1),
        ("all match", "zoe", users.min(50)),
    ];
    for round in 1..=plan.rounds {
        say(&format!("user search, round {round}"));
        for (title, text, rows) in cases {
            server.calm().await;
            let figures = measure(&server, lab, plan.measure, text, rows).await;
            record.note(&format!("{users} users, {title}"), OURS, figures);
        }
    }
    Ok(())
}

async fn prepare(lab: &Lab, users: usize) -> Result<()> {
    ask(
        lab,
        json!({ "set_self_service": { "name": DOMAIN, "search": true } }),
    )
    .await?;

    // Names with accents take longest to compare.
    crowd(users, async |number| {
        let name = format!("Zoë Müller {number}");
        ask(
            lab,
            json!({ "set_user": { "name": user(number), "display_name": name } }),
        )
        .await
    })
    .await?;
    lab.agree(|_| true).await.map(drop)
}

async fn ask(lab: &Lab, request: Value) -> Result<()> {
    lab.cluster
        .call(0, &serde_json::from_value(request)?)
        .await?;
    Ok(())
}

async fn measure(
    server: &Server,
    lab: &Lab,
    during: Duration,
    text: &str,
    rows: usize,
) -> Result<Figures> {
    let (_, mut client) = server.client_of(0, lab.follower().await?).await?;
    let end = Instant::now() + during;
    let mut times = Vec::new();
    while Instant::now() < end {
        let began = Instant::now();
        let found = client.search_users(text).await?;
        times.push(began.elapsed());

        ensure!(found == rows, "{text:?} finds {found} users");
        tokio::time::sleep(PAUSE).await;
    }
    drop(client.serve(|_| ()));

    times.sort_unstable();
    let [median, slow] = [0.5, 0.99].map(|it| milliseconds(quantile(&times, it)));
    ensure!(
        cfg!(debug_assertions) || median <= MAX_MS,
        "a search takes {median} ms"
    );
    Ok([(Figure::P50Ms, median), (Figure::P99Ms, slow)].into())
}

const USERS: usize = 10_000;
const MAX_MS: f64 = 50.0;
/// The web client searches at most this often while its user types.
const PAUSE: Duration = Duration::from_millis(250);
