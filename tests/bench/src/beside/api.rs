//! A back end sends messages to connected users by `send_message`, and the server archives them.
//!
//! Each text begins with the time at which it was due, so recipients and the webhook know its
//! delay.

pub(super) mod arrivals;
pub(super) mod back_end;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::try_join_all;
use tokio::time::{Instant, sleep_until};
use xmpp_tests::crowd::user;
use xmpp_tests::lab::until;
use xmpp_tests::measure::Threads;

use self::arrivals::Arrivals;
use self::back_end::{BackEnd, put_application};
use super::chat::{LOCAL, USERS, archived, sessions, until_stored};
use super::comparison::Comparison;
use super::{Part, Plan, case};
use crate::load::Mode;
use crate::peers::Peer;
use crate::record::{Figure, Figures, Record};
use crate::server::{Server, Transport};

/// Compares the cost of a message with ejabberd's, and then measures ours with a webhook.
pub(super) async fn run(binary: &Path, plan: &Plan, say: &dyn Fn(&str)) -> Result<Record> {
    let mut servers = vec![
        Server::chatting(binary, 0).await?,
        Server::chatting(binary, 0).await?,
    ];
    WITH_WEBHOOK.clone_into(&mut servers[1].name);
    let posted = Arrivals::default();
    let (url, _receiving) = posted.serve_webhook().await?;
    put_application(&servers[0], None).await?;
    put_application(&servers[1], Some(url)).await?;

    if plan.peers.contains(&Peer::Ejabberd) {
        say("starting ejabberd with an archive and its API");
        servers.push(Server::peer(Peer::EjabberdApi, 1, true).await?);
    }

    let turn = async |server: &Server, mode, during| {
        let posted = (server.name == WITH_WEBHOOK).then_some(&posted);
        measure(server, posted, (mode, plan.bytes), during).await
    };
    for server in &servers {
        let warmed = turn(server, Mode::Window(1), WARM_UP.min(plan.measure)).await;
        warmed.with_context(|| server.name.clone())?;
    }

    let named = |&mode| (case(mode, Transport::Tls), mode);
    let cases: Vec<_> = plan.archive_modes.iter().map(named).collect();
    let mut turns = Comparison::new(Part::Api, plan, servers.iter().collect(), say).await?;
    turns
        .take(&cases, async |server, mode| {
            turn(server, mode, plan.measure).await
        })
        .await;
    Ok(turns.record)
}

/// The CPU time counts from before the first request until all stores have synced the last message.
async fn measure(
    server: &Server,
    posted: Option<&Arrivals>,
    (mode, bytes): (Mode, usize),
    during: Duration,
) -> Result<Figures> {
    let delivered = Arrivals::default();
    let mut users = sessions(server, LOCAL, 0, USERS).await?;
    let before = archived(&mut users).await?;
    let listening = users
        .into_iter()
        .map(|(_, client)| delivered.listen(client));
    let _listening = try_join_all(listening).await?;

    let connections = match mode {
        Mode::Window(each) => USERS * each as usize,
        Mode::Rate(_) => USERS,
    };
    let back_ends = try_join_all((0..connections).map(|it| BackEnd::connect(server, it))).await?;
    server.calm().await;

    let (threads, began) = (Threads::of(server.pids()), Instant::now());
    let sent = send(&back_ends, (mode, bytes), during).await?;
    let seconds = began.elapsed().as_secs_f64();
    let is_complete = |it: &Arrivals| it.count() >= sent;
    until("all messages and events", async || {
        is_complete(&delivered) && posted.is_none_or(is_complete)
    })
    .await?;
    let spent = until_stored(server, || threads.since()).await?;

    let mut asking = sessions(server, LOCAL, 0, USERS).await?;
    let added = archived(&mut asking).await? - before;
    for (_, client) in asking {
        drop(client.serve(|_| ()));
    }
    ensure!(
        added == 2 * sent as u64,
        "{sent} messages were sent, and the archives of both parties have {added} more"
    );

    let mut figures = Figures::from([
        (Figure::CpuUs, spent.as_secs_f64() * 1e6 / sent as f64),
        (Figure::PerSecond, sent as f64 / seconds),
        (Figure::Disorder, delivered.repeated() as f64),
    ]);
    figures.extend(delivered.take([Figure::P50Ms, Figure::P99Ms]));
    if let Some(posted) = posted {
        figures.extend(posted.take([Figure::WebhookP50Ms, Figure::WebhookP99Ms]));
    }
    Ok(figures)
}

/// Sends one request after the other on each connection, and returns their number.
async fn send(
    back_ends: &[BackEnd],
    (mode, bytes): (Mode, usize),
    during: Duration,
) -> Result<usize> {
    let began = Instant::now();
    let each = back_ends
        .iter()
        .enumerate()
        .map(async |(number, back_end)| {
            let (from, to) = (user(number % USERS), user((number % USERS) ^ 1));
            let mut sent = 0;
            loop {
                let serial = sent * back_ends.len() + number;
                let due = match mode {
                    Mode::Window(_) => Instant::now(),
                    Mode::Rate(rate) => began + Duration::from_secs(serial as u64) / rate,
                };
                if due >= began + during {
                    return anyhow::Ok(sent);
                }
                if due > Instant::now() {
                    sleep_until(due).await;
                }

                let stamp = arrivals::stamp(due, serial);
                let text = format!("{:x<bytes$}", format!("{stamp} "));
                back_end.send((&from, &to), &text, &stamp).await?;
                sent += 1;
            }
        });
    Ok(try_join_all(each).await?.into_iter().sum())
}

const WITH_WEBHOOK: &str = "this server, with a webhook";
const WARM_UP: Duration = Duration::from_secs(1);
