//! A seeded simulation of whole clusters: real nodes, with everything but their ports for users, on
//! a simulated network and simulated time.
//!
//! | File | Contents |
//! |---|---|
//! | `network`, `ways` | the sockets between nodes; distance, lost packets and firewalls |
//! | `host` | a machine: its directory, its node, its clock |
//! | `hooks` | what a node calls in place of the operating system |
//! | `bridge` | the traffic: bridges that send each other stanzas through any node |
//! | `client`, `visitor` | clients, which nodes serve by their real code |
//! | `oracle` | safety: the invariants of ARCHITECTURE.md, checked all the time |
//! | `liveness`, `health` | liveness: who must serve, and how soon |
//! | `world` | the cluster, and how it comes to rest at the end |
//! | `faults` | short faults in quick succession |
//! | `silent`, `scenarios` | long faults that close no socket: as a seed chooses them, and one case of each kind |
//! | `hardware` | wrong clocks and damaged disks on a minority, while members pause, crash and are replaced |
//! | `administrator` | changes of the members, several at once and without waiting |
//! | `late_work` | admin requests whose member is lost, while their names are used again |
//! | `replay` | one seed in two processes |
//! | `pauses` | members that pause, and when silent ones lose their sessions |
//! | `elections` | several candidates at a distance |
//! | `histories` | two histories that part in one term |
//! | `damaged_files` | a snapshot or a log that is changed, truncated or deleted |
//! | `damaged_stores` | stores with bad pages, which the members check and repair |
//! | `slow` | a member that receives entries too slowly |
//! | `slowness` | lasting slow disks, slow or unsteady links, and starved processors, on a minority or on all members |
//! | `handovers` | duties that fail on one machine, distant leaders, and which of them counts more |
//! | `cost` | the heartbeats that a cluster saves at rest, and the packets under load |
//! | `store`, `chat` | a database that loses what is not synced; users whose archives must have each message once |
//! | `remote` | another server that stalls, restarts and disappears; no message to or from it may be lost |
//! | `phone` | phones that sleep, with sessions that were recorded from real apps |
//!
//! All nodes run in turn on one thread, a millisecond each, or longer where hours must pass. Each
//! has a tokio runtime with a paused clock of its own, so that it can be killed at any moment like
//! a process: whatever its log has not written yet is lost.
//!
//! # What it looks for
//! Faults that show as a broken invariant, a node that ends, or a cluster that does not come to
//! rest: members that vote or lead although their disks lack what they have confirmed, changes of
//! members that stay half done, members that are not found again, commands that are lost or have
//! two effects, also those that arrive after their sender has died, states that differ, levels that
//! rise too early. And faults that break a rule of `liveness`: nodes that say "ready" and serve
//! nobody, a majority that does not serve, streams of healthy nodes that end. The simulation rarely
//! reaches one case: a member skips a snapshot because it has all entries in memory, while its disk
//! still lacks some of them. It does not simulate TLS failures, or several old
//! copies at the same time. Computing takes no simulated time, so a flood of log-ins tests their
//! way through the cluster, and not what their handshakes and passwords cost.
//!
//! To test the simulation itself, put one of these faults into the node:
//!
//! | Fault | Found by |
//! |---|---|
//! | `membership_check` ignores later runs and longer logs, so a restored disk votes | seed 1 |
//! | `address_change` keeps the address with which a member joined | seed 5 |
//! | `levels` raises the level although a member does not support it | seed 8 |
//! | `failure_detector` takes a silent member for down at once | hardware seed 5 |
//! | `clock` agrees on a time without a majority, and ticks without readings | hardware seed 1 |
//! | a snapshot is sent without verifying its checksum | `a_returning_member_gets_an_intact_snapshot…` |
//! | a pass of the store ignores missing rows and the indexes | `a_pass_repairs_any_damage…` |
//! | `lagging` keeps the log for a slow member without a bound | `slow` |
//! | a stop is never refused, or a member is removed without being drained | `administrator` seeds 2, 5 |
//! | a status counts voters that are down, or a shut member accepts connections | `administrator` seed 3 |
//!
//! With the nodes of release 0.2.0 (bd8e0ee) it finds these faults. "Silent" seeds are those of
//! `whole_clusters_serve_through_silent_faults`.
//!
//! | Fault | Found by |
//! |---|---|
//! | at a distance, the cluster stops at rest, or takes no members | `a_cluster_founded_at_a_distance…`, `a_distan…` |
//! | a deposed leader's `NodeDown` ends the streams of healthy nodes | `a_leader_that_returns…`, `a_flapping_leader…`, silent seed 1 |
//! | followers say "ready" although they cannot reach the leader | `a_leader_whose_port…`, silent seed 2 |
//! | nodes say "ready" although a hanging disk lets nothing commit | `nobody_says_ready…` |
//!
//! # What a seed repeats
//! With the same source, a seed gives the same run in every process: each packet has the same time
//! and length, and the nodes reach the same state. Nodes get what would vary from
//! `xmpp_base::system`, and `.cargo/config.toml` lets the seed decide for `tokio::select!`. Only
//! the keys of TLS and the names of temporary directories differ. Code that calls a node from
//! outside must enter its runtime first, or the node reads the real clock.
//!
//! If two runs differ, compare their output with `XMPP_SIM_LOG=xmpp_simulation=trace,debug`.
//!
//! `XMPP_SEEDS=100..150` runs these seeds instead of those from 1 on. A scenario takes only the
//! first. `XMPP_SIM_LOG=info` prints what the nodes log, with the simulated
//! time; it takes any filter of `RUST_LOG`.

#![cfg(test)]
#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod administrator;
mod bridge;
mod chat;
mod client;
mod clocks;
mod cost;
mod damaged_files;
mod damaged_stores;
mod elections;
mod faults;
mod handovers;
mod hardware;
mod health;
mod histories;
mod hooks;
mod host;
mod late_work;
mod liveness;
mod network;
mod oracle;
mod pauses;
mod phone;
mod releases;
mod remote;
mod replay;
mod scenarios;
#[path = "../../seeds.rs"]
mod seeds;
mod silent;
mod slow;
mod slowness;
mod store;
mod visitor;
mod ways;
mod world;

use std::cell::{Cell, RefCell};
use std::net::IpAddr;
use std::sync::Arc;

use tokio::time::Instant;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use xmpp_core::router::Level;
use xmpp_node::node::Node;
use xmpp_replication::consensus::handover::LeaderDuty;

use network::Network;
use ways::Distances;

/// The number of seeds that always run. They include each seed that finds a planted fault; see the
/// module documentation.
const SEEDS: u64 = 8;
/// The number of seeds that always run with silent faults, whose seeds take longer.
const SILENT_SEEDS: u64 = 3;
/// The number of seeds that always run with wrong clocks and damaged disks.
const HARDWARE_SEEDS: u64 = 5;
/// The number of seeds that always run with slow members.
const SLOW_SEEDS: u64 = 4;
/// The number of seeds that always run with an impatient administrator, and one to five members.
const ADMINISTRATOR_SEEDS: u64 = 5;
/// The number of seeds that always run with late work.
const LATE_WORK_SEEDS: u64 = 6;
/// The right time at the start of each simulation, in milliseconds since 1970.
const EPOCH: u64 = 1_800_000_000_000;

thread_local! {
    /// Milliseconds since the start of this thread's simulation.
    static NOW: Cell<u64> = const { Cell::new(0) };
    /// The node that runs now on this thread.
    static HERE: RefCell<Option<Here>> = const { RefCell::new(None) };
}

/// What a simulated node finds around it.
struct Here {
    name: String,
    address: IpAddr,
    network: Arc<Network>,
    version: &'static str,
    newest: Level,
    random: fastrand::Rng,
    /// Milliseconds since the start of the simulation.
    now: u64,
    /// The milliseconds by which its time of day is ahead.
    clock_offset: i64,
    /// A whole second of the simulation, on its monotonic clock.
    origin: Instant,
    /// The time until which the disk finishes nothing.
    disk_stalls: u64,
    /// The milliseconds that each sync takes more than usual.
    sync_time: u64,
    /// The milliseconds for which it has computed.
    cpu_time: u64,
    has_slow_syncs: bool,
    store: store::StoreFaults,
    unreachable: Vec<LeaderDuty>,
    node: Option<Arc<Node>>,
}

fn here<T>(inspect: impl FnOnce(&mut Here) -> T) -> T {
    HERE.with_borrow_mut(|here| inspect(here.as_mut().expect("only simulated nodes come here")))
}

/// Prints the seed of a failure.
struct Announce(u64);

impl Drop for Announce {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let seed = self.0;
            let thread = std::thread::current();
            let test = thread.name().unwrap_or("simulation");
            eprintln!(
                "seed {seed} failed: XMPP_SEEDS={seed}..{} cargo test --lib {test}",
                seed + 1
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
            None => write!(out, "{:>6}", NOW.get()),
        })
    }
}

/// The seed of a scenario.
fn first_seed() -> u64 {
    seeds::chosen(1..2).start
}

/// Prints what the nodes log, if that is asked for.
fn log() {
    if let Ok(filter) = std::env::var("XMPP_SIM_LOG") {
        let log = tracing_subscriber::fmt()
            .with_env_filter(EnvFilter::new(filter))
            .with_timer(SimulatedTime);
        let _ = log.with_ansi(false).try_init();
    }
}

/// Runs the seeds that are asked for, or else so many.
fn seeds(usual: u64, run: impl Fn(u64) -> String) {
    log();
    for seed in seeds::chosen(1..1 + usual) {
        let _announce = Announce(seed);
        println!("seed {seed}: {}", run(seed));
    }
}

#[test]
fn whole_clusters_keep_every_invariant() {
    seeds(SEEDS, |seed| {
        let world = world::World::new(seed);
        if seed.is_multiple_of(3) {
            let distances = Distances::any(&mut fastrand::Rng::with_seed(seed));
            println!("{distances:?}");
            world.network.spread(distances);
        }
        world.run()
    });
}

#[test]
fn whole_clusters_serve_through_silent_faults() {
    seeds(SILENT_SEEDS, silent::Trial::run);
}

#[test]
fn whole_clusters_survive_wrong_clocks_and_damaged_disks() {
    seeds(HARDWARE_SEEDS, hardware::Hardware::run);
}

#[test]
fn whole_clusters_get_over_a_slow_minority() {
    seeds(SLOW_SEEDS, slowness::run_minority);
}

#[test]
fn whole_clusters_stay_calm_if_all_members_are_slow() {
    seeds(SLOW_SEEDS, slowness::run_all);
}

#[test]
fn a_request_never_changes_what_was_created_after_its_end() {
    seeds(LATE_WORK_SEEDS, |seed| {
        late_work::run(seed, Level::NEWEST).unwrap_or_else(|broken| panic!("{broken}"))
    });
}

/// Shows that this family can find the fault, and that requests finish beside older members.
#[test]
fn late_work_strikes_again_without_fences() {
    let without_fences = Level(Level::FENCES.0 - 1);
    assert!((1..=LATE_WORK_SEEDS).any(|seed| late_work::run(seed, without_fences).is_err()));
}
