//! Remembers the last revision of the pods that has worked, and decides which revision new pods
//! get. Pure.
//!
//! A *revision* is a pod template with the files that members read at their start. A StatefulSet
//! gives every new pod its present template, whoever has ended the former pod. The rules are:
//!
//! 1. New pods get the update while nothing speaks against it, and otherwise the working revision,
//!    unless that lacks an object.
//! 2. A serving pod is stopped only for a revision without an [`Obstacle`], and for the update only
//!    while none of its pods is in doubt.
//! 3. A pod that cannot start gets the other revision. Once both have failed, it stays on the
//!    update between attempts, as it would without the operator.
//! 4. If neither revision gets a member's pod created, the update replaces the others to make room.
//!    That member gives up its vote meanwhile. With fewer than three other voters, nothing happens.
//! 5. The update becomes the working revision when all voters have run it for a while.
//!
//! | Module | Does |
//! |---|---|
//! | `rollout` | moves an update through its [`Phase`]s |
//! | `health` | judges pods, and whether the cluster can spare one |
//! | `objects` | reads and writes revisions, and keeps their files apart |
//! | `report` | explains an update that waits or has failed |

mod health;
mod objects;
mod report;
mod rollout;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::rollout::{Failure, Phase, Rollout, Setback};
use crate::members::view::{Containers, Pod, View};
use crate::model::names::Names;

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
    /// Why no new pod of it would start. Each reconciliation of an update finds this out anew.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub obstacle: Option<Obstacle>,
}

/// What is known against a revision without trying a pod of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Obstacle {
    /// An object that its pods need does not exist.
    Missing(String),
    /// The API server has refused it in a dry run.
    Refused(String),
}

/// What the operator knows about the revisions of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revisions {
    /// The last revision that has lasted on all voters.
    pub working: Option<Revision>,
    /// The level of the cluster at which a member has last run it.
    pub level: Option<i32>,
    /// The update to another revision.
    pub rollout: Option<Rollout>,
    /// The labels of abandoned updates that still have pods, by [`Revision::built`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub abandoned: BTreeMap<String, String>,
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
    /// What the pods of a revision would lack, by [`Revision::built`].
    pub missing: &'a BTreeMap<String, String>,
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
        let working = self.working.as_ref()?;
        match &self.rollout {
            Some(it) if it.is_trusted() || working.obstacle.is_some() => Some(&it.revision),
            _ => Some(working),
        }
    }

    /// The update that has not reached all voters yet.
    pub fn unfinished(&self) -> Option<&Rollout> {
        self.rollout.as_ref().filter(|it| it.completed.is_none())
    }

    /// The last revision that all voters have run, even if it has yet to last.
    pub fn reached(&self) -> Option<&Revision> {
        let completed = self.rollout.as_ref().filter(|it| it.completed.is_some());
        completed.map(|it| &it.revision).or(self.working.as_ref())
    }

    /// The newest revision that a member runs, as opposed to one that was only requested.
    pub fn running(&self, view: &View) -> Option<&Revision> {
        let update = self.unfinished().filter(|it| it.phase != Phase::TakenBack);
        update
            .map(|it| &it.revision)
            .filter(|it| it.pods(view).any(|pod| pod.ready))
            .or_else(|| self.reached())
    }

    /// The image of the working revision, while an update has failed or cannot begin.
    pub fn image_after_failure(&self) -> Option<&str> {
        let rollout = self.unfinished()?;
        let is_held_up = rollout.failure.is_some() || rollout.revision.obstacle.is_some();
        self.working.as_ref().filter(|_| is_held_up)?.image()
    }

    /// The working revision, and that of the update.
    pub fn known(&self) -> impl Iterator<Item = &Revision> {
        let update = self.rollout.iter().map(|it| &it.revision);
        self.working.iter().chain(update)
    }

    /// Whether the members run a template, or have begun to, so that it needs no further approval.
    pub fn is_approved(&self, built: &str) -> bool {
        let update = self.unfinished().map(|it| &it.revision);
        let mut revisions = self.reached().into_iter().chain(update);
        revisions.any(|it| it.built == built)
    }

    /// Tells the plan which pods it may restart. `present` is as in [`Facts`].
    pub fn restrain(&self, view: &mut View, present: Option<&str>) {
        let (Some(rollout), Some(offered)) = (self.unfinished(), self.offered()) else {
            return;
        };
        let update = &rollout.revision;

        let mut pods = view.pods.iter();
        // A pod on a lost Node has a diagnosis, and may never end.
        let ending = pods.find(|it| it.terminating && it.diagnosis.is_none());
        let not_installed = (present != Some(&offered.built))
            .then(|| "the StatefulSet does not have the right pod template yet".to_owned());

        // A stranded pod of the update makes that fail. Any other one is repaired first.
        let stranded = view
            .pods
            .iter()
            .filter(|it| it.outdated && !update.is_of(it) && health::is_stranded(view, it));
        let stranded: Vec<i32> = stranded.map(|it| it.ordinal).collect();
        let has_destination = match rollout.phase {
            Phase::TakenBack => offered.built != update.built,
            _ => update.obstacle.is_none(),
        };

        if !has_destination {
            view.restarts_wait = not_installed;
            // A pod of an earlier edit may fail beside a member that runs.
            let is_broken = |pod: &Pod| pod.is_dead() || health::fails(pod);
            view.restart_only(|pod| offered.obstacle.is_none() && is_broken(pod));
        } else if !stranded.is_empty() && ending.is_none() {
            view.restarts_wait = not_installed;
            view.restart_only(|pod| stranded.contains(&pod.ordinal));
        } else {
            view.makes_room = rollout.is_kept_out && health::can_make_room(view);
            view.restarts_wait = match (&rollout.phase, ending) {
                (Phase::Trial(pod), _) => Some(report::doubt(pod, view.named(pod))),
                (Phase::Awaited(pod), _) if !view.makes_room => {
                    Some(format!("{pod} does not exist yet"))
                }
                (Phase::Offered | Phase::Awaited(_), Some(pod)) => {
                    Some(format!("{} is terminating", pod.name))
                }
                _ => not_installed,
            };
            // The StatefulSet has the working template, but its pods are still to be updated.
            if matches!(rollout.phase, Phase::Trial(_)) {
                for pod in &mut view.pods {
                    pod.outdated = !update.is_of(pod);
                }
            }
        }
    }

    /// The knowledge after a reconciliation in which the spec asks for `desired`.
    #[must_use]
    pub fn advance(mut self, mut desired: Revision, facts: Facts<'_>) -> Self {
        self.learn_label(facts);
        self.promote(&desired, facts);
        if !self.can_return(facts) {
            return Self::default();
        }

        let same = self.known().find(|it| it.built == desired.built);
        desired.label = same.and_then(|it| it.label.clone());
        self.track_abandoned(&mut desired, facts.view);
        let is_update = |it: &&mut Revision| it.built != desired.built;
        let Some(working) = self.working.as_mut().filter(is_update) else {
            (self.working, self.rollout) = (Some(desired), None);
            return self;
        };

        for revision in [&mut *working, &mut desired] {
            let missing = facts.missing.get(&revision.built);
            revision.obstacle = missing.cloned().map(Obstacle::Missing);
        }
        match &mut self.rollout {
            Some(rollout) if rollout.revision.built == desired.built => {
                rollout.revision = desired;
                rollout.advance(working, facts);
            }
            other => {
                let rollout = other.insert(Rollout::new(desired, facts.now));
                if rollout.revision.pods(facts.view).next().is_some() {
                    rollout.advance(working, facts);
                }
            }
        }
        self
    }

    /// The update, if new pods are about to get it. A dry run should come first.
    pub fn to_check(&mut self) -> Option<&mut Revision> {
        let rollout = self.rollout.as_mut()?;
        (rollout.completed.is_none() && rollout.is_trusted()).then_some(&mut rollout.revision)
    }

    fn learn_label(&mut self, facts: Facts<'_>) {
        let update = self.rollout.iter_mut().map(|it| &mut it.revision);
        for revision in self.working.iter_mut().chain(update) {
            if facts.present == Some(&revision.built) && facts.view.revision.is_some() {
                revision.label.clone_from(&facts.view.revision);
            }
        }
    }

    /// An edit may return to an abandoned update, whose pods must then be judged before it is
    /// offered. Kubernetes would tell their label only afterwards.
    fn track_abandoned(&mut self, desired: &mut Revision, view: &View) {
        if let Some(Rollout { revision, .. }) = &self.rollout
            && let Some(label) = &revision.label
        {
            self.abandoned.insert(revision.built.clone(), label.clone());
        }
        if let Some(label) = self.abandoned.remove(&desired.built) {
            desired.label = Some(label);
        }

        let has_pod = |label: &String| {
            view.pods
                .iter()
                .any(|it| it.revision.as_ref() == Some(label))
        };
        self.abandoned.retain(|_, label| has_pod(label));
    }

    /// Makes the update the working revision if it has lasted, or if it changes no pod.
    fn promote(&mut self, desired: &Revision, facts: Facts<'_>) {
        let former = self.working.as_ref().and_then(|it| it.label.as_ref());
        let is_done = |rollout: &mut Rollout| {
            let revision = &rollout.revision;
            let changes_no_pod = former.is_some() && former == revision.label.as_ref();
            // The failure of the next edit must not undo this one.
            let is_superseded = rollout.completed.is_some()
                && revision.built != desired.built
                && revision.obstacle.is_none()
                && !revision.pods(facts.view).any(health::has_just_restarted);
            changes_no_pod || is_superseded || rollout.has_passed_probation(facts.now)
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
