//! Measures many clients, for `xmpp-bench`: the memory of an idle client, the CPU time of a login,
//! and how soon clients resume their sessions at another node after theirs was killed.

pub mod carrier;
pub mod processes;
mod returning;
mod session;

use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::sleep;
use xmpp_node_api::config::Config;
use xmpp_tests::crowd::crowd;
use xmpp_tests::measure::Threads;

use crate::report::milliseconds;
use crate::server::Server;
pub(crate) use returning::back_as;
pub use returning::{Return, back};
pub(crate) use session::Session;

/// The most resources of one user.
const RESOURCES: usize = 1000;
/// The most connections without a login, which measure the cost of TLS.
const BARE: usize = 500;
/// The longest time from the last login to the measurement of the memory.
const REST: Duration = Duration::from_secs(2);
/// Files that a process needs besides those of its clients.
const OTHER_FILES: u64 = 500;
/// The longest wait for anything after a kill. Thousands of signatures with a long RSA key take a
/// minute on a small machine.
const TIMEOUT: Duration = Duration::from_secs(180);

/// Cost of idle clients for their server.
#[derive(Debug, Clone, Serialize)]
pub struct Idle {
    /// Clients.
    pub clients: usize,
    /// Additional memory of all nodes per client, in KiB.
    pub kib_each: f64,
    /// CPU time of a connection with TLS and a header, in milliseconds.
    pub tls_ms: f64,
    /// Additional CPU time of a login with SCRAM-SHA-256, a resource and XEP-0198, in
    /// milliseconds.
    pub login_ms: f64,
}

/// Allows that many clients from one address.
pub fn room(config: &mut Config, clients: usize) {
    config.limits.connections = clients + 2_000;
    config.limits.connections_per_address = clients + 2_000;
    if let Some(section) = &mut config.clients {
        section.resources = RESOURCES as u32;
    }
}

/// Connects clients to all nodes and measures their cost, the memory after a `rest`. They stay
/// until they are dropped.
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

/// The CPU time of the server for the TLS handshakes of so many clients with one node, without a
/// stream.
pub(crate) async fn handshakes(server: &Server, clients: usize) -> Result<Duration> {
    let (all, to) = (server.clients().await?, server.nodes[0].client);
    let before = Threads::of(server.pids());
    crowd(clients, async |_| all.handshake(to).await).await?;
    server.calm().await;
    Ok(before.since())
}
