//! Knows what must happen in time. It sees only what a user can see: whether a node says that it is
//! ready, its status, its streams, and whether a command takes effect.
//!
//! | Rule | Holds for |
//! |---|---|
//! | A node that says "ready" gets a command applied, and lets a client in. | all nodes, always |
//! | A node that gets nothing applied closes its streams after `timing.quorum_grace`. | all nodes, always |
//! | Two nodes that say "ready" have the same state at the same index. | all nodes, always |
//! | Some node serves. | a majority that can talk |
//! | The node serves, and none of its streams ends. | healthy nodes |
//! | None of its streams ends. | nodes that are healthy but for a pause below `timing.quorum_grace` |
//! | All nodes stay ready, and the leader stays. | a cluster without a fault, whose leader is about as close to a majority as any member |
//!
//! [`super::health`] says who can talk and who is healthy. Distance and floods of log-ins are no
//! excuse, except that the last rule rests for a while after the distances have changed: until an
//! answer comes, a longer way looks like a cut. A [`Bound`] grows with the longest round trip that
//! there has been.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use anyhow::{Result, ensure};
use xmpp_core::router::Command;
use xmpp_node::node::Node;

use super::health::{Health, Verdict};
use super::host::Host;
use super::network::Network;
use super::visitor::Visitor;
use super::ways::REGIONS;

/// Milliseconds between two checks.
pub(super) const POLL_INTERVAL: u64 = 10;
/// Milliseconds between two commands of each node, and between two comparisons of states.
const PERIOD: u64 = 250;

/// For so long a node may say "ready" without getting a command applied, or with a state that
/// differs.
const READY: Bound = Bound(3000, 10);
/// For so long it may say "ready" while a client logs in, which takes three steps through the
/// leader.
const LOG_IN: Bound = Bound(4000, 20);
/// For so long healthy nodes may be without service: they notice a fault, elect a leader, and catch
/// up.
pub(super) const SERVICE: Bound = Bound(4000, 20);
/// For so long a fault still counts after its end: nodes dial each other again, and are confirmed.
pub(super) const RECOVERY: Bound = Bound(2500, 15);
/// A hand-over that was decided within [`RECOVERY`] first tests its successor with 50 round trips,
/// which take about so many milliseconds between machines that stand side by side.
const SUCCESSOR_TEST: u64 = 300;

/// Milliseconds, and round trips.
#[derive(Clone, Copy)]
pub(super) struct Bound(u64, u64);

/// See the module documentation.
pub(super) struct Liveness {
    /// Whether nodes get commands and clients. Without them, the cluster can rest.
    pub(super) probes: bool,
    health: Health,
    round_trip: u64,
    /// The round trips between the regions, and when nodes must have got used to them.
    distances: ([u64; REGIONS], u64),
    nodes: BTreeMap<usize, Watched>,
    visitors: Vec<Visitor>,
    visitors_ever: u16,
    /// Milliseconds for which a majority could talk and no node served.
    outage: u64,
    /// Since when there is no fault and all nodes are ready, and the term then.
    calm: Option<(u64, u64)>,
    /// For two machines whose states differ, the milliseconds for which both have said "ready"
    /// since.
    differing: BTreeMap<(usize, usize), u64>,
}

/// One run of a node.
#[derive(Default)]
struct Watched {
    node: Weak<Node>,
    probe: Option<Probe>,
    /// Milliseconds for which it has been healthy, and has not served.
    outage: u64,
}

/// A command that is not applied yet.
struct Probe {
    request: u64,
    /// Milliseconds for which the node has run since.
    age: u64,
    /// Milliseconds of `age` in which the node said "ready".
    ready: u64,
}

impl Liveness {
    /// The user of all its clients.
    pub(super) const USER: &str = "visitor";

    /// For a cluster that was founded with these round trips between its regions.
    pub(super) fn new(round_trips: [u64; REGIONS]) -> Self {
        Self {
            probes: true,
            health: Health::default(),
            round_trip: 0,
            distances: (round_trips, 0),
            nodes: BTreeMap::new(),
            visitors: Vec::new(),
            visitors_ever: 0,
            outage: 0,
            calm: None,
            differing: BTreeMap::new(),
        }
    }

    /// A bound in milliseconds.
    pub(super) const fn limit(&self, Bound(time, round_trips): Bound) -> u64 {
        time + round_trips * self.round_trip
    }

    /// The nodes that serve a client, once no client is logging in.
    pub(super) fn clients(&self) -> usize {
        if self.visitors.iter().all(Visitor::is_in) {
            self.visitors.len()
        } else {
            0
        }
    }

    /// Lets this many clients log in at once at a node that is ready, and leave again.
    pub(super) fn flood(&mut self, hosts: &[Host], host: usize, clients: usize) {
        for _ in (0..clients).filter(|_| hosts[host].is_ready()) {
            self.visit(hosts, host).leaves = true;
        }
    }

    fn visit(&mut self, hosts: &[Host], host: usize) -> &mut Visitor {
        self.visitors_ever += 1;
        let visitor = Visitor::new(hosts, host, Self::USER, self.visitors_ever);
        self.visitors.push(visitor);
        self.visitors.last_mut().expect("it was just added")
    }

    /// Checks all rules.
    pub(super) fn observe(&mut self, now: u64, hosts: &[Host], network: &Network) -> Result<()> {
        if !now.is_multiple_of(POLL_INTERVAL) {
            return Ok(());
        }
        self.round_trip = self.round_trip.max(network.distances().longest());
        let verdict = self
            .health
            .observe(now, hosts, network, self.limit(RECOVERY));
        let ready: Vec<bool> = hosts.iter().map(Host::is_ready).collect();
        self.streams(hosts, &ready, &verdict)?;
        let mut served = false;
        for (at, host) in hosts.iter().enumerate() {
            served |= self.commands(now, at, host, ready[at], verdict.healthy[at])?;
        }
        self.outage = if served || !verdict.majority {
            0
        } else {
            self.outage + POLL_INTERVAL
        };
        ensure!(
            self.outage <= self.limit(SERVICE),
            "a majority can talk, and no node has served for {} ms",
            self.outage
        );
        let round_trips = network.distances().round_trips;
        if std::mem::replace(&mut self.distances.0, round_trips) != round_trips {
            self.note_other_distances(now);
        }
        let used_to = self.distances.1;
        let faultless = verdict.all && now >= used_to && !has_distant_leader(hosts, network);
        self.stability(now, hosts, &ready, faultless)?;
        if now.is_multiple_of(PERIOD) {
            self.states(hosts, &ready)
        } else {
            Ok(())
        }
    }

    /// The distances have just changed, so the leader may change too.
    pub(super) fn note_other_distances(&mut self, now: u64) {
        self.distances.1 = now + self.limit(RECOVERY);
    }

    /// Keeps a client at each node, and checks that clients get in and may stay.
    fn streams(&mut self, hosts: &[Host], ready: &[bool], verdict: &Verdict) -> Result<()> {
        for mut visitor in std::mem::take(&mut self.visitors) {
            let at = visitor.host;
            let name = &hosts[visitor.host].name;
            if let Some(end) = visitor.step() {
                ensure!(
                    !verdict.healthy[at],
                    "{name} is healthy, and has ended a stream: {end}"
                );
                ensure!(
                    !verdict.keeps_streams[at],
                    "{name} has only paused, and has ended a stream: {end}"
                );
                continue;
            }
            visitor.waited += POLL_INTERVAL * u64::from(ready[at] && !visitor.is_in());
            ensure!(
                visitor.waited <= self.limit(LOG_IN),
                "{name} has said \"ready\" for {} ms, and has not let a client in",
                visitor.waited
            );
            if visitor.leaves && visitor.is_in() {
                visitor.leave()
            } else {
                self.visitors.push(visitor)
            }
        }
        for (at, ready) in ready.iter().enumerate() {
            let stays = |visitor: &Visitor| visitor.host == at && !visitor.leaves;
            if self.probes && *ready && !self.visitors.iter().any(stays) {
                self.visit(hosts, at);
            }
        }
        Ok(())
    }

    /// Gives a node commands, and checks what becomes of them. Returns whether the node serves.
    fn commands(
        &mut self,
        now: u64,
        at: usize,
        host: &Host,
        ready: bool,
        healthy: bool,
    ) -> Result<bool> {
        let Some(node) = host.node() else {
            return Ok(false);
        };
        let name = &host.name;
        let max = self.limit(READY);
        let longest = self.limit(SERVICE);
        let watched = self.nodes.entry(at).or_default();
        if !watched.node.ptr_eq(&Arc::downgrade(node)) {
            *watched = Watched {
                node: Arc::downgrade(node),
                ..Watched::default()
            };
        }
        let applied = node.streams.applied.last_request();
        watched.probe.take_if(|probe| probe.request <= applied);
        let serves = ready && watched.probe.is_none();
        watched.outage = if serves || !healthy {
            0
        } else {
            watched.outage + POLL_INTERVAL
        };
        ensure!(
            watched.outage <= longest,
            "{name} is healthy, and has not served for {} ms",
            watched.outage
        );
        if let Some(probe) = &mut watched.probe {
            probe.age += POLL_INTERVAL;
            probe.ready += POLL_INTERVAL * u64::from(ready);
            ensure!(
                probe.ready <= max,
                "{name} has said \"ready\" for {} ms, and has got no command applied",
                probe.ready
            );
            let grace = node.settings.timing.quorum_grace.as_millis();
            let keeps = |visitor: &Visitor| visitor.host == at && visitor.is_in();
            ensure!(
                u128::from(probe.age) <= grace + u128::from(max)
                    || !self.visitors.iter().any(keeps),
                "{name} has got no command applied for {} ms, and keeps its streams",
                probe.age
            );
        } else if self.probes && ready && now.is_multiple_of(PERIOD) {
            watched.probe = Some(Probe {
                request: node.streams.proposals.propose(&Command::NodeUp),
                age: 0,
                ready: 0,
            });
        }
        Ok(serves)
    }

    /// Checks that nothing happens to a cluster that has got over its last fault.
    fn stability(
        &mut self,
        now: u64,
        hosts: &[Host],
        ready: &[bool],
        faultless: bool,
    ) -> Result<()> {
        let terms = hosts
            .iter()
            .filter_map(Host::node)
            .map(|node| node.consensus.term());
        let term = terms.max().unwrap_or(0);
        let unready = ready.iter().position(|ready| !ready);
        if let Some((since, before)) = self.calm.filter(|_| faultless) {
            let calm = now - since;
            if calm < SUCCESSOR_TEST {
                self.calm = Some((since, term));
            } else {
                ensure!(
                    term == before,
                    "an election after {calm} ms without a fault"
                );
            }
            let name = unready.map_or("", |at| &hosts[at].name);
            ensure!(
                unready.is_none(),
                "{name} is not ready after {calm} ms without a fault"
            );
        } else {
            self.calm = (faultless && unready.is_none()).then_some((now, term));
        }
        Ok(())
    }

    /// Compares the states of nodes that are at the same index.
    fn states(&mut self, hosts: &[Host], ready: &[bool]) -> Result<()> {
        let state = |host: &Host| {
            let applied = &host.node()?.streams.applied;
            let index = *applied.index().borrow();
            Some((index, applied.router().digest()))
        };
        let states: Vec<_> = hosts.iter().map(state).collect();
        let max = self.limit(READY);
        for pair @ (one, other) in
            (0..hosts.len()).flat_map(|other| (0..other).map(move |one| (one, other)))
        {
            let (Some(first), Some(second)) = (&states[one], &states[other]) else {
                continue;
            };
            if first == second {
                self.differing.remove(&pair);
            } else if first.0 == second.0 {
                self.differing.entry(pair).or_default();
            }
            if let Some(time) = self.differing.get_mut(&pair) {
                *time += PERIOD * u64::from(ready[one] && ready[other]);
                let one = &hosts[one].name;
                let other = &hosts[other].name;
                ensure!(
                    *time <= max,
                    "{one} and {other} have said \"ready\" for {time} ms with different states"
                );
            }
        }
        Ok(())
    }
}

/// Whether another machine is much closer to a majority than the leader, which may then hand over.
fn has_distant_leader(hosts: &[Host], network: &Network) -> bool {
    let distances = network.distances();
    let to_majority = |host: &Host| {
        let all = hosts
            .iter()
            .map(|it| distances.between(host.region, it.region));
        let mut all: Vec<u64> = all.collect();
        all.sort_unstable();
        all[hosts.len() / 2]
    };

    let closest = hosts.iter().map(to_majority).min().unwrap_or(0);
    let mut leaders = hosts.iter().filter(|it| it.leads());
    leaders.any(|it| to_majority(it) > 2 * closest + 20)
}
