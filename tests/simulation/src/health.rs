//! Which nodes have no excuse for not serving. That follows from the faults that the simulation
//! causes, not from what nodes think of themselves.
//!
//! Machines *can talk* if nothing has been wrong with them, or with the ways between them, for a
//! while. A node is *healthy* if it belongs to a majority that can talk. There is one exception: a
//! leader may keep its majority without a good way to that node, and Raft then has no reason to
//! elect another.
//!
//! A node that pauses is not healthy. But it must keep its streams if nothing else is wrong with
//! it, and the pause is shorter than `timing.quorum_grace`. Pauses in quick succession count as
//! one.
//!
//! A node whose faults add up to [`LASTING`] may stay away after them, until it has been well for a
//! while.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use xmpp_core::router::Level;
use xmpp_node::node::Node;

use super::host::Host;
use super::liveness::POLL_INTERVAL;
use super::network::Network;
use super::ways::Way;

/// The total time of faults after which a node may stay away, in milliseconds.
const LASTING: u64 = 10_000;

/// See the module documentation.
#[derive(Default)]
pub(super) struct Health {
    /// When something was last wrong between two machines, or with a machine if both are the same.
    /// Short pauses do not count.
    wrong: BTreeMap<(usize, usize), u64>,
    /// When the last pause of a machine began, and when it was last seen.
    paused: BTreeMap<usize, (u64, u64)>,
    /// When the first machine last reached a majority, and had no good way to the second.
    passed_over: BTreeMap<(usize, usize), u64>,
    /// When a leader last passed a machine over.
    left_out: BTreeMap<usize, u64>,
    /// The node of each machine at the last check: a restart may take less time than lies between
    /// two checks.
    nodes: BTreeMap<usize, Weak<Node>>,
    /// The milliseconds for which each machine has not been healthy.
    unhealthy: BTreeMap<usize, u64>,
}

/// What can be asked of a cluster at one moment.
pub(super) struct Verdict {
    /// Whether a majority can talk.
    pub(super) majority: bool,
    /// Whether all machines can talk.
    pub(super) all: bool,
    /// Whether each machine is healthy.
    pub(super) healthy: Vec<bool>,
    /// Whether each machine is healthy, apart from a short pause of its own.
    pub(super) keeps_streams: Vec<bool>,
}

impl Health {
    /// Looks at the faults. Each one counts for `recovery` milliseconds after its end.
    pub(super) fn observe(
        &mut self,
        now: u64,
        hosts: &[Host],
        network: &Network,
        recovery: u64,
    ) -> Verdict {
        let recent = |at: Option<&u64>| at.is_some_and(|at| now < at + recovery);
        for one in 0..hosts.len() {
            self.note_machine(now, &hosts[one], one, recovery);
            self.note_ways(now, hosts, network, one);
            for other in (0..hosts.len()).filter(|_| hosts[one].leads()) {
                if recent(self.passed_over.get(&(one, other))) {
                    self.left_out.insert(other, now);
                }
            }
        }
        let voters = hosts.iter().filter_map(Host::node);
        let voters = voters.map(|node| node.consensus.voters().len());
        let needed = voters.fold(hosts.len(), usize::max) / 2 + 1;
        // Sets of machines are bits.
        let has = |set: usize, host: usize| set >> host & 1 == 1;
        let all = (1 << hosts.len()) - 1;
        let can_talk = |set: &usize| {
            let mut wrong = self.wrong.iter();
            !wrong
                .any(|((one, other), at)| has(*set, *one) && has(*set, *other) && recent(Some(at)))
        };
        let majorities = (0..=all).filter(|set: &usize| set.count_ones() as usize >= needed);
        let majorities: Vec<usize> = majorities.filter(can_talk).collect();
        let paused = self.paused.iter().filter(|(_, (_, at))| recent(Some(at)));
        let paused: usize = paused.map(|(host, _)| 1_usize << *host).sum();
        let talking = |without: usize| {
            let sets = majorities.iter().filter(|set| **set & without == 0);
            sets.fold(0_usize, |sum, set| sum | set)
        };

        let healthy = |host: usize, without: usize| {
            has(talking(without), host) && !recent(self.left_out.get(&host))
        };
        let verdict = Verdict {
            majority: talking(paused) != 0,
            all: talking(paused) == all && can_talk(&all),
            healthy: (0..hosts.len()).map(|host| healthy(host, paused)).collect(),
            keeps_streams: (0..hosts.len())
                .map(|host| healthy(host, paused & !(1 << host)))
                .collect(),
        };

        for one in (0..hosts.len()).filter(|it| !verdict.healthy[*it]) {
            *self.unhealthy.entry(one).or_default() += POLL_INTERVAL;
        }

        // A paused node shows the effect of another fault only when it wakes.
        for (one, host) in hosts.iter().enumerate() {
            if host.frozen.is_some() && !verdict.keeps_streams[one] {
                self.wrong.insert((one, one), now);
            }
        }
        verdict
    }

    /// Notes what is wrong with a machine.
    fn note_machine(&mut self, now: u64, host: &Host, one: usize, recovery: u64) {
        let is_sound = if host.frozen.is_some() {
            let earlier = self.paused.get(&one).filter(|(_, at)| now < at + recovery);
            let start = earlier.map_or(now, |(start, _)| *start);
            self.paused.insert(one, (start, now));

            let node = self.nodes.get(&one).and_then(Weak::upgrade);
            node.is_some_and(|node| tolerates_pause(&node, now - start))
                && host.stays_up()
                && host.disk_stalls.max(host.excused) <= now
        } else {
            let node = host.node().map(Arc::downgrade).unwrap_or_default();
            let before = self.nodes.insert(one, node.clone());
            host.is_sound(now) && before.is_none_or(|before| before.ptr_eq(&node))
        };

        let stays_away = self.unhealthy.get(&one) >= Some(&LASTING)
            && host.node().is_some_and(|node| node.consensus.sheds_users());
        if !is_sound || stays_away {
            self.wrong.insert((one, one), now);
        }
    }

    /// Notes what is wrong with the ways of a machine.
    fn note_ways(&mut self, now: u64, hosts: &[Host], network: &Network, one: usize) {
        let host = &hosts[one];
        let ways = |other: &Host| network.ways(host.address, other.address);
        let reached = |other: &&Host| other.is_up() && !ways(other).iter().any(Way::is_dead);
        let voters = host.node().map(|node| node.consensus.voters().len());
        let could_lead =
            voters.is_some_and(|voters| hosts.iter().filter(reached).count() > voters / 2);
        for (other, _) in hosts
            .iter()
            .enumerate()
            .filter(|(_, other)| ways(other) != [Way::default(); 2])
        {
            self.wrong.insert((one, other), now);
            if could_lead {
                self.passed_over.insert((one, other), now);
            }
        }
    }
}

/// Whether a pause of so many milliseconds must end no session of this node.
fn tolerates_pause(node: &Node, time: u64) -> bool {
    let timing = &node.settings.timing;
    u128::from(time) < timing.quorum_grace.max(timing.silence).as_millis()
        && node.streams.applied.router().level() >= Level::SILENT_MEMBERS
}
