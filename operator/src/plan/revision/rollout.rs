//! Moves an update through its phases.
//!
//! | [`Phase`] | Lasts | The operator restarts |
//! |---|---|---|
//! | `Offered` | until a pod of the update exists, and again once that works | one pod |
//! | `Awaited` | while a member's pod is missing | none, unless [it is kept out](Rollout::is_kept_out) |
//! | `Trial` | while a pod of the update is in doubt | none |
//! | `TakenBack` | from a failure until the retry | the pods of the update |
//!
//! A template may fit one pod but not a second, and may fail long after its start. So the working
//! revision stays until the update has run on all voters for [`PROBATION`].

use std::time::Duration;

use serde::{Deserialize, Serialize};
use xmpp_protocol::backoff;

use super::health::{self, OUTAGE_TIMEOUT, PROBATION};
use super::report::explain;
use super::{Facts, Revision};
use crate::members::view::{Containers, Group, Pod, View};

/// Time for the StatefulSet's controller to create a missing pod.
const CREATION_TIMEOUT: Duration = Duration::from_secs(20);
/// The pause before the first retry. It doubles with each failure.
const FIRST_PAUSE: Duration = Duration::from_mins(2);
/// The first pause for a single member, where each attempt is an outage.
const FIRST_PAUSE_ALONE: Duration = Duration::from_mins(15);
const MAX_PAUSE: Duration = Duration::from_hours(6);

/// An update that has begun. Its times are in seconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// The revision that the update leads to.
    pub revision: Revision,
    /// How far it is.
    pub phase: Phase,
    /// When that phase began.
    pub since: i64,
    /// The update's last failure. It stays during a retry, so that the status does not alternate.
    pub failure: Option<Failure>,
    /// The last failure of the working revision.
    #[serde(default)]
    pub setback: Option<Setback>,
    /// Since when all voters have run the update without a restart.
    #[serde(default)]
    pub completed: Option<i64>,
    /// The awaited pod is refused, and the working revision is no remedy. The outdated pods may
    /// hold its share of a quota. Each reconciliation finds this out anew.
    #[serde(default)]
    pub is_kept_out: bool,
}

/// See the [module](self).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The next pod may get the update.
    Offered,
    /// This pod is missing.
    Awaited(String),
    /// This pod has the update, and has yet to show that it works.
    Trial(String),
    /// The update has failed.
    TakenBack,
}

/// Why and how often an update has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The error of the pod.
    pub message: String,
    /// How often the update was taken back.
    pub count: u32,
    /// The generation of the resource at the last time.
    pub generation: i64,
    /// An attempt has cost a pod. Release 0.8.0 stored the refusal of a dry run as a failure too.
    pub has_cost_pod: bool,
    /// The greatest age at which a pod has crashed, in seconds. A retry reaches no second pod
    /// before the first is older.
    #[serde(default)]
    pub crash_age: u64,
}

/// A pod could not start with the working revision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setback {
    /// The error of the pod.
    pub message: String,
    /// When it got the update instead.
    pub at: i64,
}

impl Rollout {
    /// An update that begins now.
    pub const fn new(revision: Revision, now: i64) -> Self {
        Self {
            revision,
            phase: Phase::Offered,
            since: now,
            failure: None,
            setback: None,
            completed: None,
            is_kept_out: false,
        }
    }

    /// Whether nothing speaks against giving the update to a new pod.
    pub(super) const fn is_trusted(&self) -> bool {
        let is_offered = matches!(self.phase, Phase::Offered | Phase::Awaited(_));
        self.completed.is_some() || (is_offered && self.revision.obstacle.is_none())
    }

    pub(super) fn has_passed_probation(&self, now: i64) -> bool {
        self.completed.is_some_and(|it| now >= after(it, PROBATION))
    }

    pub(super) fn advance(&mut self, working: &Revision, facts: Facts<'_>) {
        let (view, now) = (facts.view, facts.now);
        self.is_kept_out = false;
        if self.completed.is_some() {
            self.continue_probation(facts);
        }
        if self.completed.is_some() {
            return;
        }

        // This pod serves nobody, so nothing is lost if the update fails on it too.
        if let Some(message) = self.find_setback(working, facts) {
            if self.phase != Phase::Offered && working.obstacle.is_none() {
                self.setback = Some(Setback { message, at: now });
            }
            return self.enter(Phase::Offered, now);
        }
        if self.awaits_repair(facts) {
            return;
        }
        if self.phase == Phase::TakenBack && !self.may_retry(working, facts) {
            return;
        }

        let phase = match (self.find_doubt(view), missing_member(facts)) {
            (Some(pod), _) => Phase::Trial(pod.name.clone()),
            (None, Some(pod)) => Phase::Awaited(pod),
            (None, None) => Phase::Offered,
        };
        self.enter(phase, now);

        if let Some(message) = self.find_failure(facts) {
            self.fail(message, working, facts);
            self.is_kept_out =
                matches!(self.phase, Phase::Awaited(_)) && view.creation_diagnosis.is_some();
        } else if self.phase == Phase::Offered && self.runs_on_all_voters(view) {
            (self.completed, self.failure, self.setback) = (Some(now), None, None);
        }
    }

    /// Pods end for many reasons, so only their restarts, and a new one that cannot start, count
    /// against a completed update.
    fn continue_probation(&mut self, facts: Facts<'_>) {
        let pods = || self.revision.pods(facts.view);
        let cannot_start = |pod: &Pod| pod.containers == Containers::Failing && pod.restarts == 0;
        if pods().any(|it| health::keeps_restarting(it) || cannot_start(it)) {
            self.completed = None;
        } else if let Some(calm) = pods().filter_map(|it| it.since_restart).min() {
            let restarted = facts.now.saturating_sub_unsigned(calm.as_secs());
            // Rounding must not cause a write in each reconciliation.
            self.completed = self.completed.max(Some(restarted - restarted % 60));
        }
    }

    fn runs_on_all_voters(&self, view: &View) -> bool {
        let runs = |name: &str| {
            let mut pods = self.revision.pods(view);
            pods.any(|it| it.name == name && it.ready)
        };
        let all_run = |group: Group| group.voters().all(|it| it.is_healthy() && runs(&it.name));
        view.group().is_some_and(all_run)
    }

    /// A pod of the update that has yet to show that its template works.
    fn find_doubt<'a>(&self, view: &'a View) -> Option<&'a Pod> {
        let pods = || self.revision.pods(view);
        let crash_age = self.failure.as_ref().map_or(0, |it| it.crash_age);
        let oldest = pods().max_by_key(|it| it.age);
        pods()
            .find(|it| health::is_in_doubt(view, it))
            .or_else(|| oldest.filter(|it| it.ready && it.age.as_secs() < crash_age))
    }

    /// The error of a pod that cannot start with the working revision.
    fn find_setback(&self, working: &Revision, facts: Facts<'_>) -> Option<String> {
        let view = facts.view;
        if let Some(pod) = working.pods(view).find(|it| health::is_stranded(view, it)) {
            return Some(explain(
                &pod.name,
                pod.diagnosis.as_ref(),
                "it cannot start",
            ));
        }
        self.find_refusal(working, facts)
            .filter(|_| view.creation_diagnosis.is_some())
    }

    /// A refusal of the working revision shows only while the StatefulSet has that. So the update
    /// stays offered for long enough to reach a stranded pod of an earlier edit.
    fn awaits_repair(&self, facts: Facts<'_>) -> bool {
        let is_recent = |it: &Setback| facts.now < after(it.at, CREATION_TIMEOUT);
        let mut others = facts.view.pods.iter().filter(|it| !self.revision.is_of(it));
        self.phase == Phase::Offered
            && self.setback.as_ref().is_some_and(is_recent)
            && facts.view.creation_diagnosis.is_some()
            && others.any(|it| health::is_stranded(facts.view, it))
    }

    fn find_failure(&self, facts: Facts<'_>) -> Option<String> {
        let view = facts.view;
        // An obstacle explains a pod that does not run, and the update goes on once it is gone.
        let counts = |pod: &&Pod| self.revision.obstacle.is_none() || !pod.is_dead();
        let mut pods = self.revision.pods(view).filter(counts);
        if let Some(pod) = pods.find(|it| health::fails(it)) {
            let otherwise = "its containers keep restarting";
            return Some(explain(&pod.name, pod.diagnosis.as_ref(), otherwise));
        }

        match &self.phase {
            Phase::Awaited(_) if self.revision.obstacle.is_none() => {
                self.find_refusal(&self.revision, facts)
            }
            Phase::Trial(name) => {
                let pod = view.named(name).filter(counts)?;
                let timeout = health::start_timeout(view, pod)?;
                let is_late = !pod.ready
                    && pod.unready_for >= timeout
                    && facts.now >= after(self.since, timeout);
                is_late.then(|| explain(name, pod.diagnosis.as_ref(), "it has not become ready"))
            }
            _ => None,
        }
    }

    /// The error of a pod that the StatefulSet does not create from this revision.
    fn find_refusal(&self, revision: &Revision, facts: Facts<'_>) -> Option<String> {
        let is_late = facts.now >= after(self.since, CREATION_TIMEOUT);
        let is_tried = facts.present == Some(&revision.built);
        let pod = missing_member(facts).filter(|_| is_late && is_tried)?;
        let diagnosis = facts.view.creation_diagnosis.as_ref();
        Some(explain(&pod, diagnosis, "it was not created"))
    }

    /// Notes a failure, and takes the update back if the working revision can be expected to start.
    fn fail(&mut self, message: String, working: &Revision, facts: Facts<'_>) {
        let may_return =
            working.obstacle.is_none() && self.next_return(facts).is_none_or(|it| facts.now >= it);
        let crashed = self.revision.pods(facts.view).filter(|it| it.restarts > 0);
        let age = crashed.map(|it| it.age.min(PROBATION)).min();

        let failure = self.failure.get_or_insert_default();
        (failure.message, failure.has_cost_pod) = (message, true);
        if may_return {
            failure.count = failure.count.saturating_add(1);
            failure.generation = facts.generation;
            failure.crash_age = failure.crash_age.max(age.unwrap_or_default().as_secs());
            self.enter(Phase::TakenBack, facts.now);
        }
    }

    fn may_retry(&self, working: &Revision, facts: Facts<'_>) -> bool {
        let view = facts.view;
        let Some(failure) = self.failure.as_ref().filter(|it| it.has_cost_pod) else {
            return true;
        };
        let left = || view.pods.iter().filter(|it| self.revision.is_of(it));
        // The pods of the update cannot return, so they are judged as before the failure.
        if working.obstacle.is_some() && left().next().is_some() {
            return true;
        }

        let is_edited = facts.generation != failure.generation && view.desired > 1;
        let is_due = is_edited || facts.now >= self.next_retry(facts);
        let is_time = is_due && (facts.is_window_open || health::has_lost_quorum(facts));
        // A pod may have started late, while a policy has refused its return. That of a new member
        // cannot join, and so not become ready, as long as it counts as outdated.
        let awaits_join = |pod: &Pod| pod.node.is_some() && !view.may_be_member(&pod.name);
        let is_repaired = left().all(|it| {
            (it.ready || awaits_join(it)) && !it.terminating && !health::has_just_restarted(it)
        });
        let is_harmless =
            health::can_spare_pod(view) || self.runs_on_all_voters(view) || left().any(awaits_join);
        is_time && is_repaired && is_harmless
    }

    /// The earliest retry of an update that was taken back.
    pub(super) fn next_retry(&self, facts: Facts<'_>) -> i64 {
        after(self.since, self.pause(facts))
    }

    /// The earliest return to a working revision that has failed.
    pub(super) fn next_return(&self, facts: Facts<'_>) -> Option<i64> {
        let at = self.setback.as_ref()?.at;
        // The update gets a whole pause to make room, and another one after each pod.
        let since = match self.phase {
            Phase::Awaited(_) => self.since.max(at),
            _ => at,
        };
        Some(after(since, self.pause(facts)))
    }

    fn pause(&self, facts: Facts<'_>) -> Duration {
        let count = self.failure.as_ref().map_or(0, |it| it.count);
        let first = match facts.view.desired {
            1 => FIRST_PAUSE_ALONE,
            _ => FIRST_PAUSE,
        };
        match health::has_lost_quorum(facts) {
            // Each attempt gets only the time that a pod needs to start.
            true => OUTAGE_TIMEOUT,
            false => backoff::delay(first, MAX_PAUSE, count.saturating_sub(1)),
        }
    }

    fn enter(&mut self, phase: Phase, now: i64) {
        if self.phase != phase {
            (self.phase, self.since) = (phase, now);
        }
    }
}

/// A voter comes first, so that one which has just been stopped gets its own time to return.
fn missing_member(facts: Facts<'_>) -> Option<String> {
    let view = facts.view;
    let ordinals = (0..view.replicas).filter(|it| view.pod(*it).is_none());
    let missing = ordinals.map(|it| facts.names.pod(it));
    let members = missing.filter(|it| view.may_be_member(it));
    members.min_by_key(|it| !health::may_vote(view, it))
}

const fn after(since: i64, time: Duration) -> i64 {
    since.saturating_add_unsigned(time.as_secs())
}
