//! Members that stay slow. Two rules judge them:
//!
//! 1. [`SETTLING`] after a minority became slow, users are about as quick as with the healthy
//!    majority alone, on each member that still takes users.
//! 2. Members that are equally slow, distant or overloaded cause no hand-over and close no stream.
//!
//! The bounds of [`super::liveness`] assume quick machines, so they rest meanwhile.

use std::sync::Arc;
use std::time::Duration;

use xmpp_core::router::Command;
use xmpp_node::connection::StreamGate;
use xmpp_node::node::Node;

use super::host::Setup;
use super::liveness::Liveness;
use super::ways::{Distances, Way};
use super::world::World;

/// The milliseconds that the cluster has to get over a slow minority.
pub(super) const SETTLING: u64 = 30_000;
/// The milliseconds for which delays are measured.
const MEASURING: u64 = 3000;
/// The longest median delay on a healthy member, in milliseconds.
const ON_HEALTHY: u64 = 60;
/// The longest median delay on a slow member that keeps its users, in milliseconds. A node
/// tolerates 500 ms, and more after one of the long syncs that healthy disks have now and then.
const ON_SLOW: u64 = 1000;

/// How a machine is slow.
#[derive(Debug, Clone, Copy)]
pub(super) enum Slowness {
    /// Each sync takes so many milliseconds.
    Disk(u64),
    /// The machine's disk stalls for so many milliseconds, and then works for half a second.
    Stalls(u64),
    /// The round trip to each other machine takes so many milliseconds more.
    Far(u64),
    /// Each of its ways carries so many bytes in a millisecond, and the bridges offer about 200.
    Narrow(usize),
    /// The machine's process rests for so many milliseconds, and then runs for 50.
    Starved(u64),
    /// This percentage of the packets from and to the machine is lost.
    Loss(u8),
    /// The machine is cut off for this many milliseconds, then reachable for as long, and so on.
    Flapping(u64),
    /// The machine's main thread computes all the time.
    Saturated,
}

/// A cluster with steady traffic, and its slow machines.
pub(super) struct Cluster {
    pub(super) world: World,
    /// The nodes, also while their processes rest.
    pub(super) nodes: Vec<Arc<Node>>,
    slow: Vec<(usize, Slowness)>,
    /// Whether each node has closed its streams at some time.
    pub(super) has_shut: Vec<bool>,
    /// Whether the bridges send stanzas.
    pub(super) talks: bool,
}

impl Cluster {
    pub(super) fn new(seed: u64, size: usize, distances: Distances) -> Self {
        let setup = Setup {
            distances,
            ..Setup::default()
        };
        Self::of(seed, size, setup)
    }

    fn of(seed: u64, size: usize, setup: Setup) -> Self {
        super::log();
        let mut world = World::of(seed, Some(size), setup);
        world.watch();
        world.liveness = None;

        let nodes = world.hosts.iter().filter_map(|it| it.node().cloned());
        Self {
            nodes: nodes.collect(),
            world,
            slow: Vec::new(),
            has_shut: vec![false; size],
            talks: true,
        }
    }

    pub(super) fn leader(&self) -> usize {
        let newest = self.nodes.iter().max_by_key(|it| it.consensus.term());
        let id = newest.and_then(|it| it.consensus.leader());
        let leads = |node: &Arc<Node>| Some(node.consensus.local.id) == id;
        self.nodes.iter().position(leads).expect("a leader")
    }

    pub(super) fn term(&self) -> u64 {
        let terms = self.nodes.iter().map(|it| it.consensus.term());
        terms.max().unwrap_or(0)
    }

    pub(super) fn takes_users(&self, host: usize) -> bool {
        *self.nodes[host].streams.stream_gate.borrow() == StreamGate::Open
    }

    /// A machine is slow from now on.
    pub(super) fn slow_down(&mut self, host: usize, slowness: Slowness) {
        let now = self.world.now;
        let leads = self.world.hosts[host].leads();
        println!("{now}: {slowness:?} of machine {host} (leads: {leads})");
        self.slow.push((host, slowness));

        match slowness {
            Slowness::Disk(time) => self.world.hosts[host].sync_time = time,
            Slowness::Far(time) => self.change_ways(host, |way| way.late = time / 2),
            Slowness::Narrow(rate) => self.change_ways(host, |way| way.rate = rate),
            Slowness::Loss(percent) => self.change_ways(host, |way| way.loss = percent),
            Slowness::Stalls(_)
            | Slowness::Starved(_)
            | Slowness::Flapping(_)
            | Slowness::Saturated => {}
        }
    }

    fn change_ways(&self, host: usize, change: impl Fn(&mut Way)) {
        let World { hosts, network, .. } = &self.world;
        let own = hosts[host].address;
        for other in hosts.iter().filter(|it| it.address != own) {
            network.way(own, other.address, &change);
            network.way(other.address, own, &change);
        }
    }

    /// All machines are quick again.
    pub(super) fn heal(&mut self) {
        self.slow.clear();
        self.world.network.heal();
        for host in &mut self.world.hosts {
            host.sync_time = 0;
        }
    }

    /// Lets so many milliseconds pass.
    pub(super) fn pass(&mut self, time: u64) {
        let is_dense = self
            .slow
            .iter()
            .any(|it| matches!(it.1, Slowness::Narrow(_)));
        for _ in 0..time {
            let now = self.world.now;
            for (at, slowness) in self.slow.clone() {
                let host = &mut self.world.hosts[at];
                match slowness {
                    Slowness::Stalls(time) if now.is_multiple_of(time + 500) => {
                        host.disk_stalls = now + time;
                    }
                    Slowness::Starved(time) if now.is_multiple_of(time + 50) => {
                        host.frozen = Some((now, time));
                    }
                    Slowness::Flapping(time) if now.is_multiple_of(time) => {
                        let is_cut = now.is_multiple_of(2 * time);
                        self.change_ways(at, |way| way.loss = 100 * u8::from(is_cut));
                    }
                    Slowness::Saturated => host.cpu_time += 1,
                    _ => {}
                }
            }

            self.world
                .step(self.talks && (is_dense || (now + 1).is_multiple_of(48)));
            for host in 0..self.nodes.len() {
                self.has_shut[host] |= !self.takes_users(host);
            }
        }
    }

    /// For each member that takes users, the median time until a command is applied and its result
    /// may be written. A command that still waits counts with its age.
    fn delays(&mut self) -> Vec<Option<u64>> {
        let mut waiting = Vec::new();
        let mut delays = vec![Vec::new(); self.nodes.len()];
        for time in 0..MEASURING {
            for (host, node) in self.nodes.iter().enumerate() {
                if time.is_multiple_of(130) && self.takes_users(host) {
                    waiting.push((host, node.streams.proposals.propose(&Command::NodeUp), time));
                }
            }
            self.pass(1);

            let is_done = |(host, request, _): &mut (usize, u64, u64)| {
                let streams = &self.nodes[*host].streams;
                let clock = self.world.hosts[*host].handle().expect("it runs");
                let _its_time = clock.enter();
                streams.applied.last_request() >= *request && streams.contact.is_open()
            };
            for (host, _, since) in waiting.extract_if(.., is_done) {
                delays[host].push(time - since);
            }
        }

        for (host, _, since) in waiting {
            delays[host].push(MEASURING - since);
        }
        let median = |mut all: Vec<u64>| {
            all.sort_unstable();
            all.get(all.len() / 2).copied()
        };
        delays.into_iter().map(median).collect()
    }

    /// Checks the first rule, for machines that stand side by side. Returns the delays.
    pub(super) fn get_over_slow_minority(&mut self) -> Vec<Option<u64>> {
        self.pass(SETTLING);
        let delays = self.delays();

        for (host, delay) in delays.iter().enumerate() {
            let is_slow = self.slow.iter().any(|it| it.0 == host);
            let limit = if is_slow { ON_SLOW } else { ON_HEALTHY };
            assert!(
                delay.is_none_or(|it| it <= limit),
                "the users of machine {host} are not quick: {delays:?}"
            );
            assert!(
                is_slow || !self.has_shut[host],
                "machine {host} is healthy, and has closed its streams"
            );
        }
        delays
    }

    /// Checks the second rule.
    pub(super) fn stay_calm(&mut self) {
        // Until the first answer comes, a sudden delay looks like a cut.
        self.pass(4000);
        let term = self.term();
        self.pass(SETTLING);
        assert_eq!(self.term(), term, "the leader has changed");
        assert!(!self.has_shut.contains(&true), "{:?}", self.has_shut);
    }

    /// Checks that all members serve again once they are quick, and that nothing is lost.
    pub(super) fn finish(mut self) -> String {
        self.heal();
        // The second that is under way may still make a member late.
        self.pass(2000);
        self.world.until("all are ready", 70_000, |world| {
            world.hosts.iter().all(|it| it.is_ready())
        });

        let round_trips = self.world.network.distances().round_trips;
        self.world.liveness = Some(Liveness::new(round_trips));
        self.world.end()
    }
}

/// A minority of any cluster becomes slow in any way. Fourteen seeds in a row have each way, with
/// and without the leader.
pub(super) fn run_minority(seed: u64) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let size = [3, 3, 3, 5][random.usize(0..4)];
    let mut cluster = Cluster::new(seed, size, Distances::default());
    cluster.pass(random.u64(1000..2000));

    let first = cluster.leader() + usize::from(!seed.is_multiple_of(2));
    for host in (first..).take(random.usize(1..=size / 2)) {
        let slowness = match seed % 7 {
            0 => Slowness::Stalls(random.u64(1000..=4000)),
            1 => Slowness::Disk(random.u64(200..=3000)),
            2 => Slowness::Far(random.u64(100..=1400)),
            3 => Slowness::Narrow(random.usize(10..=150)),
            4 => Slowness::Starved(random.u64(150..=900)),
            5 => Slowness::Loss(random.u8(10..=30)),
            _ => Slowness::Flapping(random.u64(200..=4500)),
        };
        cluster.slow_down(host % size, slowness);
    }

    let delays = cluster.get_over_slow_minority();
    format!("{delays:?}, {}", cluster.finish())
}

/// All members of any cluster become slow in the same way.
pub(super) fn run_all(seed: u64) -> String {
    let mut random = fastrand::Rng::with_seed(seed);
    let size = [3, 3, 3, 5][random.usize(0..4)];
    let slowness = match seed % 5 {
        0 => Slowness::Loss(random.u8(1..=8)),
        1 => Slowness::Disk(random.u64(20..=800)),
        2 => Slowness::Far(random.u64(40..=500)),
        3 => Slowness::Starved(random.u64(50..=200)),
        _ => Slowness::Narrow(random.usize(100..=150)),
    };

    let mut setup = Setup::default();
    if matches!(slowness, Slowness::Loss(_)) {
        // Lost heartbeats cause ordinary elections, which would hide a hand-over.
        setup.timing.election_min = Duration::from_secs(1);
        setup.timing.election_max = Duration::from_secs(2);
    }

    let mut cluster = Cluster::of(seed, size, setup);
    for host in 0..size {
        cluster.slow_down(host, slowness);
    }

    cluster.stay_calm();
    cluster.finish()
}
