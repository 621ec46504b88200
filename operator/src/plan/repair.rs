//! Restarts outdated pods that do not serve the cluster, so that a corrected template reaches
//! them even while a rolling update is impossible.

use std::time::Duration;

use super::{Next, Step, why_unavailable};
use crate::members::view::{Group, Pod, View};
use crate::model::names::Names;
use crate::model::{Record, Restoring};

/// The age at which the problem of a new member's pod counts as lasting.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Restarts an outdated pod of a cluster that has no leader although all members answer, or that
/// has not been initialised.
pub(super) fn without_leader(view: &View) -> Option<Next> {
    let is_idle = match view.record {
        Record::New(_) => {
            !matches!(view.restoring, Some(Restoring::Running(_)))
                && view.pods.iter().all(|pod| pod.cluster_id().is_none())
        }
        // Every member must answer, so that a broken template stops after one pod.
        Record::Started(_) | Record::Lost => (0..view.replicas).all(|ordinal| {
            let pod = view.pod(ordinal);
            pod.is_some_and(|it| it.node.is_some() && !it.terminating)
        }),
    };
    if !is_idle || view.pods.iter().any(|pod| pod.ready) {
        return None;
    }

    let pod = view.pods.iter().find(|pod| may_restart(view, pod))?;
    Some(restart(pod, "the cluster has no leader"))
}

/// Restarts an outdated pod that is still to join. A learner that is catching up is left alone.
pub(super) fn before_join(_: &Names, view: &View, group: &Group) -> Option<Next> {
    let is_outside = |pod: &&Pod| {
        let member = group.member_in(pod);
        let fails = view.failures.persist(&join(pod, group));
        // A drained learner has given up its vote for this restart.
        member.is_none_or(|it| !it.votes && (!it.reachable || fails || !pod.serving))
    };
    let desired = view.pods.iter().filter(|pod| pod.ordinal < view.desired);
    let pod = desired
        .filter(|pod| may_restart(view, pod))
        .find(is_outside)?;

    Some(match pod.node {
        Some(_) => restart(pod, "has not joined yet"),
        None => restart(pod, &why_unavailable(pod)),
    })
}

/// Whether a new member cannot be created, cannot start or keeps failing to join, although it is up
/// to date. The cause may then be in the outdated voters, such as their share of a quota.
pub(super) fn join_is_stuck(view: &View, group: &Group) -> bool {
    let is_stuck = |pod: &Pod| {
        let is_outside = group
            .member_in(pod)
            .is_none_or(|it| !it.votes && !it.reachable);
        let cannot_start = pod.diagnosis.is_some() && pod.age >= START_TIMEOUT;
        is_outside && !pod.outdated && (cannot_start || view.failures.persist(&join(pod, group)))
    };

    (0..view.desired).any(|ordinal| match view.pod(ordinal) {
        Some(pod) => is_stuck(pod),
        None => view.creation_diagnosis.is_some(),
    })
}

fn join(pod: &Pod, group: &Group) -> Step {
    Step::Join {
        pod: pod.name.clone(),
        through: group.leader.clone(),
    }
}

const fn may_restart(view: &View, pod: &Pod) -> bool {
    let stays = !pod.terminating && !pod.replace && !pod.claim_deleted;
    pod.outdated && stays && view.restarts_wait.is_none()
}

fn restart(pod: &Pod, why: &str) -> Next {
    let step = Step::Restart {
        pod: pod.name.clone(),
        uid: pod.uid.clone(),
        ask: false,
    };
    (step, format!("{} is outdated, and {why}", pod.name))
}
