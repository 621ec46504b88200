//! How quick this member is, and how it compares with the others.
//!
//! A member measures itself ([`samples`]), and tells the others with its [health](super::health).
//! Every decision compares a member with a majority, so members that are equally slow, distant or
//! overloaded change nothing:
//!
//! - [`verdict`]: a member whose commands stay late sends its users away.
//! - [`super::window`]: a member whose own commands fill its link sends fewer of them.
//! - [`cause`]: which members the status names as slow, and why.
//! - [`super::handover`]: a leader makes way for a much quicker member.
//!
//! A member without users has no commands to time. So a member that seems late asks all others to
//! *probe*: to propose commands without effect. A healthy cluster has none of them.
//!
//! Bounds: one report for each member, and one probe of each member under way.

mod cause;
mod samples;
mod verdict;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::{debug, info, system, warn};
use xmpp_core::router::Command;
use xmpp_node_api::status::{Latency, MemberLatency, SlowCause};

use self::samples::{Sample, Samples, median, millis};
use self::verdict::{Observations, TOLERATED_DELAY, Verdict, judge};
use super::{Consensus, ServiceState, window};
use crate::peer::{Link, RoundTrip};

/// For how long a report, or a request to probe, counts. One member that does not answer delays
/// the next round of questions by about 5 s.
const REPORT_LIFETIME: Duration = Duration::from_secs(8);
/// The time between two probes.
const PROBE_PERIOD: Duration = Duration::from_millis(250);

/// What this node knows of its own latency, and of that of the others.
#[derive(Debug, Default)]
pub(super) struct Latencies {
    samples: Samples,
    verdict: Verdict,
    reports: BTreeMap<u64, (Latency, Instant)>,
    /// When another member last asked for probes.
    asked_to_probe: Option<Instant>,
    last_probe: Option<Instant>,
}

impl Latencies {
    /// Records the report of another member.
    pub(super) fn note(&mut self, id: u64, latency: Latency, wants_probes: bool) {
        let now = Instant::now();
        self.reports
            .retain(|_, (_, at)| now < *at + REPORT_LIFETIME);
        self.reports.insert(id, (latency, now));
        if wants_probes {
            self.asked_to_probe = Some(now);
        }
    }

    pub(super) fn wants_probes(&self) -> bool {
        self.verdict.wants_probes
    }

    /// Whether a probe is due, which the caller must then propose.
    fn take_probe(&mut self, now: Instant) -> bool {
        let is_asked = self
            .asked_to_probe
            .is_some_and(|at| now < at + REPORT_LIFETIME);
        let is_due = (is_asked || self.wants_probes())
            && self.last_probe.is_none_or(|at| now >= at + PROBE_PERIOD);
        if is_due {
            self.last_probe = Some(now);
        }
        is_due
    }
}

impl Consensus {
    /// Takes a sample. `due` is when this call should have come, and `stalled` for how long the
    /// node has been unable to serve.
    pub(super) fn observe_latency(&self, due: Instant, state: ServiceState, stalled: Duration) {
        let now = Instant::now();
        let sample = Sample {
            due,
            sent: self.proposals.left(),
            applied: self.applied.last_request(),
            blocked: stalled.max(self.blocking_sync().unwrap_or_default()),
        };
        let may_probe = state == ServiceState::Serving && self.proposals.waiting().0 == 0;

        let mut latencies = self.latencies.lock();
        let is_complete = latencies.samples.add(sample, now);
        let probes = may_probe && latencies.take_probe(now);
        let waited = latencies.samples.oldest_wait(now);
        drop(latencies);

        self.pace(waited);
        if probes {
            self.proposals.propose(&Command::NodeUp);
        }
        if is_complete {
            self.judge_second(state, now);
        }
    }

    /// Aims at half of the wait that is tolerated, besides what distance and disks take anyway.
    fn pace(&self, waited: Duration) {
        let mut target = TOLERATED_DELAY / 2;
        // Measuring distance and disks takes locks, and matters only after such a wait.
        if waited > target {
            let links = self.raft.voter_ids().filter_map(|id| self.peers.link(id));
            let distance = links.filter_map(|it| Some(it.round_trip()?.normal)).max();
            // To the leader, to a majority, and behind one such entry.
            target += 3 * distance.unwrap_or_default() + 2 * self.sync_time_of_majority();
        }

        let (window, in_flight) = self.proposals.window();
        let window = window::next(window, in_flight, waited, target);
        self.proposals.set_window(window);
    }

    fn judge_second(&self, state: ServiceState, now: Instant) {
        let seen = self.observations(state, now);
        debug!(?seen, latency = ?self.own_latency(), "latency");

        let mut latencies = self.latencies.lock();
        let before = latencies.verdict;
        latencies.verdict = judge(before, &seen);
        match (before.sheds, latencies.verdict.sheds) {
            (false, true) => warn!(
                cause = latencies.verdict.late.map(SlowCause::name),
                wait_ms = millis(seen.wait),
                "this member is much slower than the others, and sends its users to them"
            ),
            (true, false) => info!("this member takes users again"),
            (false, false) | (true, true) => {}
        }
    }

    /// Ends the present second.
    fn observations(&self, state: ServiceState, now: Instant) -> Observations {
        let round_trip = self.round_trip_to_majority();
        let stalls = self.of_links(|link| Some(link.stalled()));
        let (sync, cpu_time) = (self.log.sync_time(), system::thread_cpu_time());

        // The lock must be released at once, because the calls below take it again.
        let wait =
            (self.latencies.lock().samples).end_second(sync, round_trip, stalls, cpu_time, now);

        let latency = self.own_latency();
        let leader = self.leader();
        let to_leader = leader.and_then(|id| self.peers.link(id)?.round_trip());
        let to_leader = to_leader.unwrap_or_default();
        let from_leader = leader.and_then(|id| self.reported_round_trip(id));
        Observations {
            wait,
            majority: self.wait_of_majority(),
            // A distant member is not slow. But distance excuses a wait only up to the longest
            // round trip that the configuration supports.
            distance: to_leader.normal.min(self.longest_round_trip()),
            is_saturated: self.is_saturated(),
            // A node that has never caught up, or is out of service anyway, delays no users.
            has_streams: self.contact.was_open() && state != ServiceState::OutOfService,
            // Other members answer the queries of a slow store.
            impairment: (self.present_cause(&latency)).filter(|it| *it != SlowCause::Store),
            longest_delay: Duration::from_millis(latency.congestion_ms.max(latency.sync_ms).into()),
            // On the leader's link, probes wait behind its entries, and on this node's link they do
            // not. So the difference of the two round trips is that queue.
            queued_entries: from_leader
                .unwrap_or_default()
                .saturating_sub(to_leader.usual),
            is_unsteady: self.is_unsteady(&latency),
            is_sync_blocked: self.blocking_sync().is_some(),
            grace: self.timing.quorum_grace,
        }
    }

    /// The round trip to the nearest voters that are a majority with this node.
    fn round_trip_to_majority(&self) -> Option<RoundTrip> {
        Some(RoundTrip {
            usual: self.of_links(|link| Some(link.round_trip()?.usual))?,
            long: self.of_links(|link| Some(link.round_trip()?.long))?,
            normal: self.of_links(|link| Some(link.round_trip()?.normal))?,
        })
    }

    /// The lowest delay within which this node's connected links make a majority with it.
    fn of_links(&self, delay: impl Fn(Link) -> Option<Duration>) -> Option<Duration> {
        self.of_majority(|id| match id == self.local.id {
            true => Some(Duration::ZERO),
            false => delay(self.peers.link(id).filter(Link::is_connected)?),
        })
    }

    /// How long the quickest majority that is there takes for a sync.
    pub(super) fn sync_time_of_majority(&self) -> Duration {
        let time = self.of_majority(|id| Some(self.latency(id)?.sync_ms));
        Duration::from_millis(time.unwrap_or(0).into())
    }

    /// How long commands wait on the quickest majority without this node; `None` unless such a
    /// majority is ready and has timed commands.
    fn wait_of_majority(&self) -> Option<Duration> {
        let is_well = |id| id != self.local.id && !self.is_unhealthy(id);
        let reported = |id| {
            let latency = self
                .latency(id)
                .filter(|it| is_well(id) && it.late.is_none())?;
            Some(Duration::from_millis(latency.commands_ms?.into()))
        };

        // The leader may have no commands to time, and on a narrow link its reports wait behind its
        // entries. But the commands of all members pass through it, so it waits no longer than
        // they.
        let is_untimed = |it: Latency| it.commands_ms.is_none() && it.late.is_none();
        let untimed_leader = self
            .leader()
            .filter(|id| is_well(*id) && self.latency(*id).is_none_or(is_untimed));
        self.of_majority(|id| match Some(id) == untimed_leader {
            true => self.raft.voter_ids().filter_map(reported).min(),
            false => reported(id),
        })
    }

    /// The lowest value that a majority of the voters does not exceed.
    fn of_majority<T: Ord>(&self, value: impl Fn(u64) -> Option<T>) -> Option<T> {
        let voters = self.voters();
        let mut values: Vec<T> = voters.iter().filter_map(|id| value(*id)).collect();
        values.sort_unstable();
        values.into_iter().nth(voters.len() / 2)
    }

    /// The latency of this node.
    pub(super) fn own_latency(&self) -> Latency {
        let latencies = self.latencies.lock();
        Latency {
            late: latencies.verdict.late,
            ..latencies.samples.latency()
        }
    }

    /// The latency of any member, unless it is away.
    pub(super) fn latency(&self, id: u64) -> Option<Latency> {
        let is_there = id == self.local.id || self.peers.connected(id) || self.peers.dials(id);
        self.last_latency(id).filter(|_| is_there)
    }

    /// The latency of any member, also of one that has just gone away.
    fn last_latency(&self, id: u64) -> Option<Latency> {
        if id == self.local.id {
            return Some(self.own_latency());
        }
        let (latency, at) = *self.latencies.lock().reports.get(&id)?;
        (at.elapsed() < REPORT_LIFETIME).then_some(latency)
    }

    /// The latency for the status. A link can be so unsteady that no report gets through, and then
    /// only this node's end of it can tell.
    fn shown_latency(&self, id: u64) -> Option<Latency> {
        self.latency(id).or_else(|| {
            let link = self.peers.link(id).filter(Link::is_connected)?;
            let observed = Latency {
                stalls_ms: millis(link.stalled()),
                ..Latency::default()
            };
            self.is_unsteady(&observed).then_some(observed)
        })
    }

    /// Whether the main thread has been computing for most of the last second.
    pub(super) fn is_saturated(&self) -> bool {
        self.latencies.lock().samples.is_saturated()
    }

    /// Lets a few late seconds suffice, because this node hands over for its stalls. As the leader,
    /// it had the shortest waits, and so collected few points.
    pub(super) fn suspect_self(&self) {
        let verdict = &mut self.latencies.lock().verdict;
        verdict.suspect(self.timing.quorum_grace);
    }

    /// Whether this node must take no users, because it is late and a majority is well.
    pub fn sheds_users(&self) -> bool {
        self.latencies.lock().verdict.sheds
    }

    /// Records how long the embedded store took to read a page.
    pub fn note_store_read(&self, took: Duration) {
        let samples = &mut self.latencies.lock().samples;
        samples.add_store_read(millis(took), Instant::now());
    }

    /// What makes a member much slower than a majority, if anything does.
    pub fn slow_cause(&self, id: u64) -> Option<SlowCause> {
        let latency = self.shown_latency(id)?;
        self.present_cause(&latency).or(latency.late)
    }

    fn present_cause(&self, latency: &Latency) -> Option<SlowCause> {
        let cause = cause::of(latency, |metric| {
            let known = self.raft.voter_ids().filter_map(|id| self.latency(id));
            median(known.map(|it| metric(&it)), 1)
        });
        cause.or_else(|| self.is_unsteady(latency).then_some(SlowCause::Link))
    }

    /// Whether the links of a member stall much more than those of a majority.
    pub(super) fn is_unsteady(&self, latency: &Latency) -> bool {
        // A member that flaps has no connection to some others, but their last reports still count.
        let standstill = |id| cause::standstill(&self.last_latency(id)?);
        cause::is_unsteady(latency, || self.of_majority(standstill))
    }

    /// The latencies of all members that have one, sorted by name.
    pub fn latency_status(&self) -> Vec<MemberLatency> {
        let members = self.members().into_iter().filter_map(|(id, member)| {
            Some(MemberLatency {
                name: member.name,
                latency: self.shown_latency(id)?,
                slow: self.slow_cause(id),
            })
        });
        let mut members: Vec<_> = members.collect();
        members.sort_by(|a, b| a.name.cmp(&b.name));
        members
    }
}
