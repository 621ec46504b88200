//! Remembers the last revision of the pods that has worked, and takes a failed update back. Pure.
//!
//! A *revision* is a pod template with the members' configuration files. A StatefulSet gives every
//! new pod its present template, whoever has ended the former pod. So it has the template of an
//! update only while no pod of that update is in doubt:
//!
//! | [`Phase`] | Lasts | New pods get | The operator restarts |
//! |---|---|---|---|
//! | `Offered` | until a pod of the update exists, and again once that works | the update | one pod |
//! | `Awaited` | while a member's pod is missing | the update | none |
//! | `Trial` | while a pod of the update does not work yet | the working revision | none |
//! | `TakenBack` | from a failure until the retry | the working revision | the pods of the update |
//!
//! An update becomes the working revision only when all voters run it, because a template may fit
//! one pod but not a second.

mod objects;

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use xmpp_protocol::backoff;

use super::repair::join_is_stuck;
use crate::members::view::{Containers, Group, Pod, View};
use crate::model::names::Names;
use crate::model::{Diagnosis, pod_message};

/// Time for the StatefulSet's controller to create a missing pod.
const CREATION_TIMEOUT: Duration = Duration::from_secs(20);
/// Time for an autoscaler to add a Node.
const SCHEDULING_TIMEOUT: Duration = Duration::from_mins(5);
/// Time for a pod to start its containers while the quorum needs it.
const OUTAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for a pod that reports no error, as for a Deployment.
const START_TIMEOUT: Duration = Duration::from_mins(10);
/// The pause before the first retry. It doubles with each failure.
const FIRST_PAUSE: Duration = Duration::from_mins(2);
const MAX_PAUSE: Duration = Duration::from_hours(6);

/// A pod template with the members' configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revision {
    /// The hash of the template as it was built, which identifies the revision.
    pub built: String,
    /// The hash of what the spec said about pods.
    pub asked: String,
    /// The label `controller-revision-hash` of its pods, once Kubernetes has computed that.
    pub label: Option<String>,
    /// The pod template.
    pub template: Value,
    /// The configuration files, by name.
    pub files: BTreeMap<String, String>,
    /// The hash of the trusted CAs with which its pods have started.
    pub trusted_cas: Option<String>,
    /// The revision's own files are lost, because they were replaced before it was recorded.
    pub has_later_files: bool,
}

/// What the operator knows about the revisions of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revisions {
    /// The last revision that all voters have run.
    pub working: Option<Revision>,
    /// The level of the cluster at which a member has last run it.
    pub level: Option<i32>,
    /// The update to another revision.
    pub rollout: Option<Rollout>,
}

/// An update that has begun.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    /// The revision that the update leads to.
    pub revision: Revision,
    /// How far it is.
    pub phase: Phase,
    /// When that phase began, in seconds since 1970.
    pub since: i64,
    /// The update's last failure. It stays during a retry, so that the status does not alternate.
    pub failure: Option<Failure>,
}

/// See the [module](self).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The next pod may get the update.
    Offered,
    /// This pod is missing.
    Awaited(String),
    /// This pod has the update, and does not work yet.
    Trial(String),
    /// The update has failed.
    TakenBack,
}

/// Why and how often an update has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The error of the pod, or of the API server.
    pub message: String,
    /// The number of failed attempts.
    pub count: u32,
    /// The generation of the resource at the last one.
    pub generation: i64,
    /// An attempt has cost a pod. Otherwise all were refused in a dry run.
    pub has_cost_pod: bool,
}

/// What a reconciliation knows besides the stored [`Revisions`].
#[derive(Clone, Copy, Debug)]
pub struct Facts<'a> {
    /// The names of the cluster's objects.
    pub names: &'a Names,
    /// The members.
    pub view: &'a View,
    /// [`Revision::built`] of the StatefulSet's present template.
    pub present: Option<&'a str>,
    /// The level of the cluster, if it is known.
    pub level: Option<i32>,
    /// The generation of the resource.
    pub generation: i64,
    /// `spec.updateWindow` is open, or not set.
    pub is_window_open: bool,
    /// Seconds since 1970.
    pub now: i64,
}

impl Revisions {
    /// The revision that the StatefulSet should have, if there is a working one.
    pub fn offered(&self) -> Option<&Revision> {
        match &self.rollout {
            Some(it) if matches!(it.phase, Phase::Offered | Phase::Awaited(_)) => {
                Some(&it.revision)
            }
            _ => self.working.as_ref(),
        }
    }

    /// The newest revision that a member runs, as opposed to one that was only requested.
    pub fn running(&self, view: &View) -> Option<&Revision> {
        let rollout = self.rollout.as_ref();
        let update = rollout.filter(|it| it.phase != Phase::TakenBack);
        update
            .map(|it| &it.revision)
            .filter(|it| it.pods(view).any(|pod| pod.ready))
            .or(self.working.as_ref())
    }

    /// The image of the working revision, while an update has failed.
    pub fn image_after_failure(&self) -> Option<&str> {
        self.rollout.as_ref()?.failure.as_ref()?;
        self.working.as_ref()?.image()
    }

    /// The working revision, and that of the update.
    pub fn known(&self) -> impl Iterator<Item = &Revision> {
        let update = self.rollout.iter().map(|it| &it.revision);
        self.working.iter().chain(update)
    }

    /// Tells the plan when it must restart no pod. `present` is as in [`Facts`].
    pub fn restrain(&self, view: &mut View, present: Option<&str>) {
        let Some(rollout) = &self.rollout else { return };

        let mut pods = view.pods.iter();
        // A pod on a lost Node has a diagnosis, and may never end.
        let ending = pods.find(|it| it.terminating && it.diagnosis.is_none());
        view.restarts_wait = match (&rollout.phase, ending) {
            (Phase::Trial(pod), _) => Some(format!("{pod} is updated, but not ready yet")),
            (Phase::Awaited(pod), _) => Some(format!("{pod} does not exist yet")),
            (Phase::Offered, Some(pod)) => Some(format!("{} is terminating", pod.name)),
            _ if present != self.offered().map(|it| it.built.as_str()) => {
                Some("the StatefulSet does not have the right pod template yet".to_owned())
            }
            _ => None,
        };

        // The StatefulSet has the working template, but its pods are still to be updated.
        if matches!(rollout.phase, Phase::Trial(_)) {
            for pod in &mut view.pods {
                pod.outdated = !rollout.revision.is_of(pod);
            }
        }
    }

    /// The knowledge after a reconciliation in which the spec asks for `desired`.
    #[must_use]
    pub fn advance(mut self, mut desired: Revision, facts: Facts<'_>) -> Self {
        self.learn_label(facts);
        self.promote(facts.view);
        if !self.can_return(facts) {
            return Self::default();
        }

        let same = self.known().find(|it| it.built == desired.built);
        desired.label = same.and_then(|it| it.label.clone());
        let is_desired = |it: &Revision| it.built == desired.built;
        match self.rollout.take() {
            _ if self.working.as_ref().is_some_and(is_desired) => self.working = Some(desired),
            Some(mut rollout) if is_desired(&rollout.revision) => {
                rollout.revision = desired;
                rollout.advance(facts);
                self.rollout = Some(rollout);
            }
            _ => self.rollout = Some(Rollout::new(desired, facts.now)),
        }
        self
    }

    /// The API server has refused the offered update in a dry run. `before` is the knowledge before
    /// [`Self::advance`].
    pub fn refuse(&mut self, before: &Self, message: String, facts: Facts<'_>) {
        let Some(rollout) = &mut self.rollout else {
            return;
        };

        let paused = before.rollout.as_ref();
        let paused = paused.filter(|it| it.phase == Phase::TakenBack);
        match (paused, &mut rollout.failure) {
            // A retry that fails in the dry run has cost nothing, so the next one stays due.
            (Some(paused), Some(failure)) => {
                failure.message = message;
                (rollout.phase, rollout.since) = (Phase::TakenBack, paused.since);
            }
            _ => rollout.take_back(message, false, facts),
        }
    }

    fn learn_label(&mut self, facts: Facts<'_>) {
        let update = self.rollout.iter_mut().map(|it| &mut it.revision);
        for revision in self.working.iter_mut().chain(update) {
            if facts.present == Some(&revision.built) && facts.view.revision.is_some() {
                revision.label.clone_from(&facts.view.revision);
            }
        }
    }

    /// Makes the update the working revision if all voters run it, or if it changes no pod.
    fn promote(&mut self, view: &View) {
        let former = self.working.as_ref().and_then(|it| it.label.as_ref());
        let is_done = |rollout: &mut Rollout| {
            let revision = &rollout.revision;
            let runs = |name: &str| revision.pods(view).any(|it| it.name == name && it.ready);
            let all_run = |group: Group| group.voters().all(|it| it.is_healthy() && runs(&it.name));
            let is_same = former.is_some() && former == revision.label.as_ref();
            is_same || view.group().is_some_and(all_run)
        };
        if let Some(done) = self.rollout.take_if(is_done) {
            self.working = Some(done.revision);
        }
    }

    /// Whether there is a working revision whose release can still read the members' data.
    fn can_return(&mut self, facts: Facts<'_>) -> bool {
        let Some(working) = &self.working else {
            return false;
        };
        if working.pods(facts.view).any(Pod::answers_as_member) {
            self.level = facts.level;
        }
        self.level.is_none() || facts.level <= self.level
    }
}

/// The label of the oldest revision with which a member runs. Without stored [`Revisions`], that is
/// the working one.
pub fn oldest_running(view: &View) -> Option<&str> {
    let members = view.pods.iter().filter(|it| it.answers_as_member());
    let sound = members.filter(|it| !it.terminating && it.containers != Containers::Failing);
    sound
        .max_by_key(|it| (it.ready, it.outdated))?
        .revision
        .as_deref()
}

impl Revision {
    /// Whether the pod was created from this revision.
    pub fn is_of(&self, pod: &Pod) -> bool {
        self.label.is_some() && pod.revision == self.label
    }

    fn pods<'a>(&self, view: &'a View) -> impl Iterator<Item = &'a Pod> {
        let pods = view.pods.iter();
        pods.filter(|it| self.is_of(it) && !it.terminating)
    }
}

impl Rollout {
    /// An update that begins now.
    pub const fn new(revision: Revision, now: i64) -> Self {
        Self {
            revision,
            phase: Phase::Offered,
            since: now,
            failure: None,
        }
    }

    fn advance(&mut self, facts: Facts<'_>) {
        if self.phase == Phase::TakenBack {
            if self.may_retry(facts) {
                self.enter(Phase::Offered, facts.now);
            }
            return;
        }

        let view = facts.view;
        let in_doubt = self.revision.pods(view).find(|it| is_in_doubt(view, it));
        let ordinals = (0..view.replicas).filter(|it| view.pod(*it).is_none());
        let mut missing = ordinals.map(|it| facts.names.pod(it));
        let phase = match (in_doubt, missing.find(|it| view.may_be_member(it))) {
            (Some(pod), _) => Phase::Trial(pod.name.clone()),
            (None, Some(pod)) => Phase::Awaited(pod),
            (None, None) => Phase::Offered,
        };
        self.enter(phase, facts.now);

        if let Some(message) = self.find_failure(facts) {
            self.take_back(message, true, facts);
        }
    }

    fn find_failure(&self, facts: Facts<'_>) -> Option<String> {
        let view = facts.view;
        let mut pods = self.revision.pods(view);
        if let Some(pod) = pods.find(|it| it.containers == Containers::Failing) {
            return Some(explain(
                &pod.name,
                pod.diagnosis.as_ref(),
                "it cannot start",
            ));
        }

        match &self.phase {
            Phase::Awaited(pod) if self.has_lasted(CREATION_TIMEOUT, facts.now) => {
                let diagnosis = view.creation_diagnosis.as_ref();
                Some(explain(pod, diagnosis, "it was not created"))
            }
            Phase::Trial(name) => {
                let pod = view.named(name)?;
                let is_late = self.has_lasted(start_timeout(view, pod)?, facts.now);
                is_late.then(|| explain(name, pod.diagnosis.as_ref(), "it has not become ready"))
            }
            _ => None,
        }
    }

    fn take_back(&mut self, message: String, has_cost_pod: bool, facts: Facts<'_>) {
        let before = self.failure.take().unwrap_or_default();
        self.failure = Some(Failure {
            message,
            count: before.count.saturating_add(1),
            generation: facts.generation,
            has_cost_pod: before.has_cost_pod || has_cost_pod,
        });
        self.enter(Phase::TakenBack, facts.now);
    }

    fn may_retry(&self, facts: Facts<'_>) -> bool {
        let Some(failure) = &self.failure else {
            return true;
        };

        let pause = backoff::delay(FIRST_PAUSE, MAX_PAUSE, failure.count.saturating_sub(1));
        let is_due = facts.generation != failure.generation || self.has_lasted(pause, facts.now);
        // A pod may have started late, while a policy has refused its return.
        let mut left = facts.view.pods.iter().filter(|it| self.revision.is_of(it));
        let is_repaired = left.all(|it| it.ready && !it.terminating);
        let is_harmless = !failure.has_cost_pod || can_spare_pod(facts.view);
        is_due && facts.is_window_open && is_repaired && is_harmless
    }

    fn enter(&mut self, phase: Phase, now: i64) {
        if self.phase != phase {
            (self.phase, self.since) = (phase, now);
        }
    }

    fn has_lasted(&self, time: Duration, now: i64) -> bool {
        u64::try_from(now - self.since).is_ok_and(|it| it >= time.as_secs())
    }
}

/// Whether a pod of the update has yet to show that its template works.
fn is_in_doubt(view: &View, pod: &Pod) -> bool {
    // The outdated voters may be what keeps a new member from getting a Node, or from joining.
    if !view.may_be_member(&pod.name) {
        return pod.node.is_none() && !pod.is_crowded_out();
    }

    // No pod becomes ready without a leader, and the update may be the remedy for the others.
    let is_settled = |it: &Pod| it.diagnosis.is_some() || (it.node.is_some() && !it.terminating);
    let is_lasting_outage = view.group().is_none()
        && (0..view.replicas).all(|ordinal| match view.pod(ordinal) {
            Some(pod) => is_settled(pod),
            None => view.creation_diagnosis.is_some(),
        });
    pod.node.is_none() || !(pod.ready || is_lasting_outage)
}

/// How long a pod may stay in doubt. A member that catches up has no limit.
fn start_timeout(view: &View, pod: &Pod) -> Option<Duration> {
    let group = view.group();
    let member = group.as_ref().and_then(|it| it.member_in(pod));
    let is_needed = group.is_none() && view.pods.iter().any(Pod::answers_as_member);
    let has_never_started = !pod.running && pod.containers == Containers::Sound;

    match pod.is_unschedulable() {
        true if is_needed => Some(Duration::ZERO),
        true => Some(SCHEDULING_TIMEOUT),
        false if is_needed && has_never_started => Some(OUTAGE_TIMEOUT),
        false if member.is_some_and(|it| it.reachable && !it.caught_up) => None,
        false => Some(START_TIMEOUT),
    }
}

/// Whether another failed pod would cost no quorum.
fn can_spare_pod(view: &View) -> bool {
    // The working revision fails for this pod too. It gets the update first, which may be its
    // remedy.
    let is_broken = |pod: Option<&Pod>| match pod {
        Some(pod) => pod.containers == Containers::Failing || pod.is_unschedulable(),
        None => view.creation_diagnosis.is_some(),
    };

    if view.hibernated {
        return false;
    }
    let Some(group) = view.group() else {
        let broken = (0..view.replicas).filter(|it| is_broken(view.pod(*it)));
        return usize::try_from(view.replicas).is_ok_and(|all| 2 * broken.count() > all);
    };

    let is_ready = |pod: &Pod| pod.ready && !pod.terminating;
    let are_well = group.voters().all(|voter| {
        let pod = view.named(&voter.name);
        (voter.is_healthy() && pod.is_some_and(is_ready)) || is_broken(pod)
    });
    let voters = group.voters().count();
    let is_shrinking = usize::try_from(view.desired).is_ok_and(|desired| desired < voters);
    match voters {
        0 | 1 => false,
        _ if is_shrinking => false,
        // One of them gives up its vote before it is restarted.
        2 => are_well && join_is_stuck(view, &group),
        _ => are_well,
    }
}

fn explain(pod: &str, diagnosis: Option<&Diagnosis>, otherwise: &str) -> String {
    match diagnosis {
        Some(it) => format!("{}: {}", it.reason, pod_message(pod, &it.message)),
        None => pod_message(pod, &format!("{otherwise}; see `kubectl get events`")),
    }
}
