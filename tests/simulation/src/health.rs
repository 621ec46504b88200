//! Which nodes have no excuse for not serving. That follows from the faults that the simulation
//! causes, not from what nodes think of themselves.
//!
//! Machines *can talk* if nothing has been wrong with them, or with the ways between them, for a
//! while. A node is *healthy* if it belongs to a majority that can talk. There is one exception: a
//! leader may keep its majority without a good way to that node, and Raft then has no reason to
//! elect another.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use xmpp_node::node::Node;

use super::host::Host;
use super::network::Network;
use super::ways::Way;

/// See the module documentation.
#[derive(Default)]
pub(super) struct Health {
    /// When something was last wrong between two machines, or with a machine if both are the same.
    wrong: BTreeMap<(usize, usize), u64>,
    /// When the first machine last reached a majority, and had no good way to the second.
    passed_over: BTreeMap<(usize, usize), u64>,
    /// When a leader last passed a machine over.
    left_out: BTreeMap<usize, u64>,
    /// The node of each machine at the last look: a restart may take less time than lies between
    /// two looks.
    nodes: BTreeMap<usize, Weak<Node>>,
}

/// What can be asked of a cluster at one moment.
pub(super) struct Verdict {
    /// Whether a majority can talk.
    pub(super) majority: bool,
    /// Whether all machines can talk.
    pub(super) all: bool,
    /// Whether each machine is healthy.
    pub(super) healthy: Vec<bool>,
}

impl Health {
    /// Looks at the faults. Each one counts for `recovery` milliseconds after its end.
    pub(super) fn look(
        &mut self,
        now: u64,
        hosts: &[Host],
        network: &Network,
        recovery: u64,
    ) -> Verdict {
        let recent = |at: Option<&u64>| at.is_some_and(|at| now < at + recovery);
        for one in 0..hosts.len() {
            self.note(now, hosts, network, one);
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
        let talking = majorities.filter(can_talk).fold(0, |sum, set| sum | set);
        let healthy = |host| has(talking, host) && !recent(self.left_out.get(&host));
        Verdict {
            majority: talking != 0,
            all: talking == all && can_talk(&all),
            healthy: (0..hosts.len()).map(healthy).collect(),
        }
    }

    /// Notes what is wrong with a machine and its ways.
    fn note(&mut self, now: u64, hosts: &[Host], network: &Network, one: usize) {
        let host = &hosts[one];
        let node = host.node().map(Arc::downgrade).unwrap_or_default();
        let before = self.nodes.insert(one, node.clone());
        if !host.is_sound(now) || before.is_some_and(|before| !before.ptr_eq(&node)) {
            self.wrong.insert((one, one), now);
        }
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
