//! Idle clients in processes of their own, since one process may not have files and ports for tens
//! of thousands.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use anyhow::{Context as _, Result, bail, ensure};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use rustix::process::{Resource, getrlimit};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};
use tokio::task::spawn_blocking;
use xmpp_tests::client::Clients;
use xmpp_tests::crowd::{PASSWORD, crowd};

use super::OTHER_FILES;
use crate::server::Server;

/// The most clients of one process. It has an address of its own, and that has about 28 000 ports.
const MAX_CLIENTS: usize = 10_000;
/// What a process prints when all its clients have a session.
const READY: &str = "ready";

/// Counts the processes, so that those of different servers have different addresses too.
static STARTED: AtomicU8 = AtomicU8::new(0);

/// Idle clients. Dropping this ends their processes.
pub struct Processes {
    children: Vec<Child>,
    /// The number of nodes that the clients are on.
    pub nodes: usize,
}

impl Processes {
    /// Connects clients to the leader. Those for which it may not open files go to the following
    /// nodes.
    ///
    /// # Errors
    /// If a client is refused, or all nodes together may not open so many files.
    pub async fn connect(server: &Server, clients: usize) -> Result<Self> {
        let files = getrlimit(Resource::Nofile).maximum.unwrap_or(u64::MAX);
        let of_node = usize::try_from(files.saturating_sub(OTHER_FILES))?.max(1);
        let nodes = clients.div_ceil(of_node);
        ensure!(
            nodes <= server.nodes.len(),
            "{clients} clients need more than {files} open files for each node: raise `ulimit -Hn`"
        );
        let users = server.clients().await?.users;
        let (leader, mut children, mut first) = (server.first().await?, Vec::new(), 0);
        while first < clients {
            let node = server.nodes[(leader + first / of_node) % server.nodes.len()];
            let count = MAX_CLIENTS
                .min(clients - first)
                .min(of_node - first % of_node);
            let from = Ipv4Addr::new(127, 0, 1, STARTED.fetch_add(1, Ordering::Relaxed) % 250 + 1);
            let mut child = Command::new(std::env::current_exe()?)
                .arg("--as-crowd")
                .arg(server.ca())
                .args([from.to_string(), node.client.to_string()])
                .args([first, count, users].map(|number| number.to_string()))
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .kill_on_drop(true)
                .spawn()?;
            let printed = BufReader::new(child.stdout.take().context("a pipe")?);
            let line = printed.lines().next_line().await?;
            ensure!(
                line.as_deref() == Some(READY),
                "clients from {first} on have no sessions"
            );
            children.push(child);
            first += count;
        }
        Ok(Self { children, nodes })
    }

    /// Whether all clients are still connected.
    pub fn are_all_there(&mut self) -> bool {
        let runs = |child: &mut Child| matches!(child.try_wait(), Ok(None));
        self.children.iter_mut().all(runs)
    }
}

/// Keeps clients connected until standard input ends, or one of them loses its stream.
///
/// # Errors
/// If the arguments are not those that [`Processes::connect`] gives, or a client is refused.
pub async fn serve(arguments: &[String]) -> Result<()> {
    let [ca, from, to, first, count, users] = arguments else {
        bail!(
            "a crowd needs a CA, two addresses, the number of its first client, their count, and that of the users"
        );
    };
    let all = Clients::new(Path::new(ca), PASSWORD)?.of_users(users.parse()?);
    let all = Arc::new(all.coming_from(from.parse()?));
    let (to, first): (SocketAddr, usize) = (to.parse()?, first.parse()?);
    let clients = crowd(count.parse()?, async |number| {
        Ok(all.session(to, first + number).await?.1.serve(|_| ()))
    })
    .await?;
    println!("{READY}");
    let mut closed: FuturesUnordered<_> = clients.iter().map(|client| client.closed()).collect();
    let input = spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink()));
    tokio::select! {
        _ = input => {}
        _ = closed.next() => {}
    }
    Ok(())
}
