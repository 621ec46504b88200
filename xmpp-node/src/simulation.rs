//! A seeded simulation of whole clusters: real nodes, with everything but their ports for users, on a simulated network
//! and simulated time.
//!
//! | File | Contents |
//! |---|---|
//! | `network` | the sockets between nodes |
//! | `host` | a machine: its directory, its node, its clock |
//! | `bridge` | the traffic: bridges that send each other stanzas through any node |
//! | `oracle` | the invariants of ARCHITECTURE.md, checked all the time |
//! | `world` | the cluster, and how it comes to rest at the end |
//! | `faults` | what goes wrong |
//! | `slow` | a member that receives entries too slowly |
//! | `cost` | the heartbeats that a cluster saves at rest, and the packets under load |
//! | `phone` | phones that sleep, with sessions that were recorded from real apps |
//!
//! All nodes run in turn on one thread, a millisecond each, or longer where hours must pass. Each has a tokio runtime with a paused clock of its own, so
//! that it can be killed at any moment like a process: whatever its log has not written yet is lost.
//!
//! # What it looks for
//! Faults that show as a broken invariant, a node that ends, or a cluster that does not come to
//! rest: members that vote or lead although their disks lack what they have confirmed, changes of
//! members that stay half done, members that are not found again, commands that are lost or have
//! two effects, also those that arrive after their sender has died, states that differ, levels that
//! rise too early. The simulation rarely reaches one case: a member skips a snapshot because it has
//! all entries in memory, while its disk still lacks some of them. It does not simulate TLS
//! failures, damaged disks, or several old copies at the same time.
//!
//! To test the simulation itself, put one of these faults into the node:
//!
//! | Fault | Found by |
//! |---|---|
//! | `standing` ignores later runs and longer logs, so a restored disk votes | seed 1 |
//! | `standing` ignores only longer logs, so a copy of a running node votes | seed 8 |
//! | `moving` keeps the address with which a member joined | seed 5 |
//! | `levels` raises the level although a member does not support it | seed 8 |
//! | `lagging` keeps the log for a slow member without a bound | `slow` |
//!
//! # What a seed repeats
//! The seed decides which faults happen and when, how long bytes and syncs take, and what bridges
//! send. It does not decide openraft's election timeouts, the order in which `tokio::select!` and
//! hash maps look at things, the threads that write snapshots, or TLS. So a failure may need
//! several runs of its seed to come back.
//!
//! `XMPP_SIM_SEEDS=n` runs n seeds, beginning with `XMPP_SIM_SEED` (by default 1). `XMPP_SIM_LOG=info` prints what the
//! nodes log, with the simulated time; it takes any filter of `RUST_LOG`.

mod bridge;
mod cost;
mod faults;
mod host;
pub(crate) mod network;
mod oracle;
mod phone;
mod slow;
mod world;

use std::cell::RefCell;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use xmpp_core::router::Level;

use crate::node::Node;
use network::Network;

/// The number of seeds that always run.
const SEEDS: u64 = 6;

thread_local! {
    /// The node that runs now on this thread.
    static HERE: RefCell<Option<Here>> = const { RefCell::new(None) };
}

/// What a simulated node finds around it.
struct Here {
    name: String,
    address: IpAddr,
    network: Arc<Network>,
    newest: Level,
    random: fastrand::Rng,
    /// Milliseconds since the start of the simulation.
    now: u64,
    /// Until then, its disk finishes nothing.
    disk_stalls: u64,
    node: Option<Arc<Node>>,
}

fn here<T>(look: impl FnOnce(&mut Here) -> T) -> T {
    HERE.with_borrow_mut(|here| look(here.as_mut().expect("only simulated nodes come here")))
}

/// Whether this thread runs a simulated node.
pub(crate) fn is_running() -> bool {
    HERE.with_borrow(Option::is_some)
}

/// A node has started; it runs as long as its host.
pub(crate) fn opened(node: &Arc<Node>) {
    here(|here| here.node = Some(Arc::clone(node)));
}

/// The highest level that the build of the running node supports.
pub(crate) fn newest_level() -> Option<Level> {
    HERE.with_borrow(|here| here.as_ref().map(|here| here.newest))
}

/// How long the disk of the running node takes for the next sync.
pub(crate) fn disk_delay() -> Duration {
    here(|here| {
        let slow = here.random.u8(..) == 0;
        let usual = here.random.u64(if slow { 20..=200 } else { 1..=3 });
        Duration::from_millis(here.disk_stalls.saturating_sub(here.now) + usual)
    })
}

/// Prints the seed of a failure.
struct Announce(u64);

impl Drop for Announce {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let seed = self.0;
            eprintln!(
                "seed {seed} failed: XMPP_SIM_SEED={seed} XMPP_SIM_SEEDS=1 cargo test --workspace --lib whole_clusters"
            );
        }
    }
}

/// The simulated time, and the node that logs.
struct SimulatedTime;

impl FormatTime for SimulatedTime {
    fn format_time(&self, out: &mut Writer<'_>) -> std::fmt::Result {
        HERE.with_borrow(|here| match here {
            Some(here) => write!(out, "{:>6} {}", here.now, here.name),
            None => write!(out, "     -"),
        })
    }
}

#[test]
fn whole_clusters_keep_every_invariant() {
    let number = |name| std::env::var(name).ok()?.parse::<u64>().ok();
    let first = number("XMPP_SIM_SEED").unwrap_or(1);
    let count = number("XMPP_SIM_SEEDS").unwrap_or(SEEDS);
    if let Ok(filter) = std::env::var("XMPP_SIM_LOG") {
        let log = tracing_subscriber::fmt()
            .with_env_filter(EnvFilter::new(filter))
            .with_timer(SimulatedTime);
        let _ = log.with_ansi(false).try_init();
    }
    for seed in first..first + count {
        let _announce = Announce(seed);
        println!("seed {seed}: {}", world::World::new(seed).run());
    }
}
