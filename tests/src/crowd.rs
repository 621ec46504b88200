//! Measures many clients, for `xmpp-bench`: the memory of an idle client, the CPU time of a login, and how
//! soon clients resume their sessions at another node after theirs was killed.

pub mod processes;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, timeout};
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::config::Config;

use crate::client::{Client, Clients};
use crate::lab::{Lab, PATIENCE};
use crate::measure::Threads;
use crate::report::milliseconds;
use crate::server::Server;

/// The most resources of one user.
const RESOURCES: usize = 1000;
/// The most connections that are opened at once.
const AT_ONCE: usize = 32;
/// The most connections without a login, which measure the cost of TLS.
const BARE: usize = 500;
/// The password of all users.
pub(crate) const PASSWORD: &str = "correct horse battery staple";
/// The longest time from the last login to the measurement of the memory.
const REST: Duration = Duration::from_secs(2);

/// Cost of idle clients for their server.
#[derive(Debug, Clone, Serialize)]
pub struct Idle {
    /// Clients.
    pub clients: usize,
    /// Additional memory of all nodes per client, in KiB.
    pub kib_each: f64,
    /// CPU time of a connection with TLS and a header, in milliseconds.
    pub tls_ms: f64,
    /// Additional CPU time of a login with SCRAM-SHA-256, a resource and XEP-0198, in milliseconds.
    pub login_ms: f64,
}

/// Recovery of clients after the end of their node.
#[derive(Debug, Clone, Serialize)]
pub struct Return {
    /// Clients.
    pub clients: usize,
    /// Median time from the first attempt to reconnect to the resumed session, in milliseconds.
    pub p50_ms: f64,
    /// The longest of these times.
    pub max_ms: f64,
    /// Messages sent to them meanwhile.
    pub sent: usize,
    /// Of these, messages that were lost, duplicated or out of order.
    pub wrong: usize,
}

/// Allows that many clients from one address.
pub fn room(config: &mut Config, clients: usize) {
    config.limits.connections = clients + 2_000;
    config.limits.connections_per_address = clients + 2_000;
    if let Some(section) = &mut config.clients {
        section.resources = RESOURCES as u32;
    }
}

async fn users(lab: &Lab, clients: usize) -> Result<Vec<String>> {
    let names: Vec<String> = (0..clients.div_ceil(RESOURCES))
        .map(|number| format!("user{number}"))
        .collect();
    for name in &names {
        put_user(lab, name).await?;
    }
    Ok(names)
}

/// Adds a user.
///
/// # Errors
/// If the first node refuses.
pub async fn put_user(lab: &Lab, name: &str) -> Result<()> {
    let request = Request::PutUser {
        name: name.to_owned(),
        password: Secret::new(PASSWORD.to_owned()),
        replace: false,
    };
    lab.cluster.call(0, &request).await?;
    Ok(())
}

/// Clients that trust the nodes of a lab. All users have the password that [`put_user`] gives them.
///
/// # Errors
/// If the lab has no CA.
pub fn trusting(lab: &Lab) -> Result<Arc<Clients>> {
    let callbridge::Security::Tls { ca } = lab.cluster.bridge_config("spare1").security else {
        anyhow::bail!("bridges of the lab use TLS");
    };
    Ok(Arc::new(Clients::new(&ca, PASSWORD)?))
}

/// Connects clients to all nodes and measures their cost, the memory after a `rest`. They stay until they are dropped.
///
/// # Errors
/// If a client is refused.
pub async fn idle(
    server: &Server,
    clients: usize,
    rest: Duration,
) -> Result<(Idle, Vec<mpsc::Sender<Bytes>>)> {
    let all = server.clients().await?;
    let (bare, before) = (clients.div_ceil(4).min(BARE), Threads::of(server.pids()));
    let at = |number: usize| server.nodes[number % server.nodes.len()].client;
    crowd(bare, async |number| all.connect(at(number)).await.map(drop)).await?;
    let tls_ms = milliseconds(before.since()) / bare as f64;
    server.calm().await;

    let (before, memory) = (Threads::of(server.pids()), server.memory().sum());
    let all_in = crowd(clients, async |node| {
        Ok(server.client(node).await?.1.serve(|_| ()))
    })
    .await?;
    let login_ms = milliseconds(before.since()) / clients as f64 - tls_ms;
    sleep(rest.min(REST)).await;
    let more = server.memory().sum::<u64>().saturating_sub(memory);
    let kib_each = more as f64 / 1024.0 / clients as f64;
    Ok((
        Idle {
            clients,
            kib_each,
            tls_ms,
            login_ms,
        },
        all_in,
    ))
}

/// Kills the node of the clients while each receives messages, and measures how they resume at the next node.
///
/// # Errors
/// If a session is not resumed.
pub async fn back(lab: &Lab, clients: usize, messages: usize) -> Result<Return> {
    let names = users(lab, clients).await?;
    let all = trusting(lab)?;
    let victim = lab.leader().await?;
    let other = (victim + 1) % lab.cluster.sites().len();
    let at = |node: usize| lab.cluster.sites()[node].addresses.client_direct;
    let home = at(victim);
    let crowd: Vec<(String, Client)> = crowd(clients, async |number| {
        let mut client = all.connect(home).await?;
        client.log_in(&names[number / RESOURCES]).await?;
        let id = client.bind(&format!("r{number}")).await?;
        Ok((id, client))
    })
    .await?;
    let (sender, _receiver) = lab.bridge("spare1").await?;
    let listening: Vec<_> = crowd
        .into_iter()
        .enumerate()
        .map(|(number, (id, client))| {
            let (all, user, to) = (
                Arc::clone(&all),
                names[number / RESOURCES].clone(),
                at(other),
            );
            tokio::spawn(listen(client, all, id, user, to, messages))
        })
        .collect();
    for message in 0..messages {
        for number in 0..clients {
            let (user, domain) = (&names[number / RESOURCES], xmpp_demo::site::DOMAIN);
            let from = format!("spare1.{domain}");
            let text = format!(
                "<message from='{from}' to='{user}@{domain}/r{number}'><body>{message}</body></message>"
            );
            sender.send(text.into()).await?;
        }
        if message == messages / 2 {
            lab.cluster.kill(victim).await;
        }
    }
    let (mut times, mut wrong) = (Vec::new(), 0);
    for one in listening {
        let (heard, took) = timeout(6 * PATIENCE, one).await???;
        let right: Vec<String> = (0..messages).map(|number| number.to_string()).collect();
        wrong += usize::from(heard != right);
        times.push(took);
    }
    times.sort_unstable();
    let ms = |took: Duration| took.as_secs_f64() * 1000.0;
    sender.stop().await;
    Ok(Return {
        clients,
        p50_ms: ms(crate::report::quantile(&times, 0.5)),
        max_ms: ms(crate::report::quantile(&times, 1.0)),
        sent: clients * messages,
        wrong,
    })
}

/// Receives the messages of one client on both streams, and measures the time until its session is resumed.
async fn listen(
    mut client: Client,
    all: Arc<Clients>,
    id: String,
    user: String,
    to: std::net::SocketAddr,
    messages: usize,
) -> Result<(Vec<String>, Duration)> {
    let (mut heard, mut took) = (Vec::new(), Duration::ZERO);
    while heard.len() < messages {
        match client.body().await {
            Ok(body) => heard.push(body),
            Err(_) => {
                let (handled, began) = (client.handled, Instant::now());
                client = loop {
                    let back = async {
                        let mut client = all.connect(to).await?;
                        client.log_in(&user).await?;
                        client.resume(&id, handled).await?;
                        anyhow::Ok(client)
                    };
                    match back.await {
                        Ok(client) => break client,
                        Err(error) if began.elapsed() > PATIENCE => return Err(error),
                        Err(_) => sleep(Duration::from_millis(20)).await,
                    }
                };
                took = began.elapsed();
            }
        }
    }
    Ok((heard, took))
}

/// Runs `make` `count` times, a few at once, and returns the results in order.
///
/// # Errors
/// The first one of `make`.
pub async fn crowd<T>(count: usize, make: impl AsyncFn(usize) -> Result<T>) -> Result<Vec<T>> {
    stream::iter(0..count)
        .map(|number| make(number))
        .buffered(AT_ONCE)
        .try_collect()
        .await
}
