//! Measures many clients, for `xmpp-bench`: the memory of an idle client, the CPU time of a login, and how
//! soon clients resume their sessions at another node after theirs was killed.

pub mod processes;
mod returning;

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::time::sleep;
use xmpp_demo::site::DOMAIN;
use xmpp_node_api::admin::{Request, Secret};
use xmpp_node_api::config::Config;

use crate::client::Clients;
use crate::lab::Lab;
use crate::measure::Threads;
use crate::report::milliseconds;
use crate::server::Server;
pub(crate) use returning::back_as;
pub use returning::{Return, back};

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

/// Allows that many clients from one address.
pub fn room(config: &mut Config, clients: usize) {
    config.limits.connections = clients + 2_000;
    config.limits.connections_per_address = clients + 2_000;
    if let Some(section) = &mut config.clients {
        section.resources = RESOURCES as u32;
    }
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

/// Lets all nodes show a self-signed certificate with an RSA key, which [`trusting`] and new bridges then trust.
///
/// # Errors
/// If the program `openssl` is missing, or a node refuses the certificate.
pub async fn show_rsa(lab: &Lab, bits: u32) -> Result<()> {
    let pki = lab.cluster.dir().join("pki");
    // ring makes no RSA keys.
    let words = format!(
        "req -x509 -newkey rsa:{bits} -noenc -days 2 -subj /CN={DOMAIN} -addext subjectAltName=DNS:{DOMAIN} \
         -addext basicConstraints=critical,CA:FALSE -keyout rsa.key -out public-ca.crt"
    );
    let mut openssl = Command::new("openssl");
    let made = openssl.args(words.split(' ')).current_dir(&pki).output();
    let made = made.context("cannot run openssl")?;
    let said = String::from_utf8_lossy(&made.stderr);
    ensure!(made.status.success(), "openssl: {said}");
    std::fs::rename(pki.join("rsa.key"), pki.join("component.key"))?;
    std::fs::write(
        pki.join("component.crt"),
        std::fs::read(pki.join("public-ca.crt"))?,
    )?;
    for node in 0..lab.cluster.sites().len() {
        lab.cluster.call(node, &Request::Reload {}).await?;
    }
    Ok(())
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

/// The CPU time of the server for the TLS handshakes of so many clients with one node, without a stream.
pub(crate) async fn handshakes(server: &Server, clients: usize) -> Result<Duration> {
    let (all, to) = (server.clients().await?, server.nodes[0].client);
    let before = Threads::of(server.pids());
    crowd(clients, async |_| all.handshake(to).await).await?;
    server.calm().await;
    Ok(before.since())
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
