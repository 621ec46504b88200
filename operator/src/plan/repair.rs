//! Restarts outdated pods that do not serve the cluster, so that a corrected template reaches
//! them even while a rolling update is impossible.

use super::{Next, Step, why_unavailable};
use crate::members::view::{Group, Pod, View};
use crate::model::names::Names;
use crate::model::{Record, Restoring};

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

    let pod = view.pods.iter().find(|pod| may_restart(pod))?;
    Some(restart(pod, "the cluster has no leader"))
}

/// Restarts an outdated pod that is still to join. A learner that is catching up is left alone.
pub(super) fn before_join(_: &Names, view: &View, group: &Group) -> Option<Next> {
    let is_outside = |pod: &&Pod| {
        let member = group.member_in(pod);
        let fails = view.failures.persist(&join(pod, group));
        member.is_none_or(|it| !it.votes && (!it.reachable || fails))
    };
    let wanted = view.pods.iter().filter(|pod| pod.ordinal < view.wanted);
    let pod = wanted.filter(|pod| may_restart(pod)).find(is_outside)?;

    Some(match pod.node {
        Some(_) => restart(pod, "has not joined yet"),
        None => restart(pod, &why_unavailable(pod)),
    })
}

/// Whether a pod keeps failing to join although it is up to date, and the leader does not reach it.
/// The cause may then be in the outdated voters.
pub(super) fn join_is_stuck(view: &View, group: &Group) -> bool {
    view.pods.iter().any(|pod| {
        let is_outside = group
            .member_in(pod)
            .is_none_or(|it| !it.votes && !it.reachable);
        is_outside && !pod.outdated && view.failures.persist(&join(pod, group))
    })
}

fn join(pod: &Pod, group: &Group) -> Step {
    Step::Join {
        pod: pod.name.clone(),
        through: group.leader.clone(),
    }
}

const fn may_restart(pod: &Pod) -> bool {
    pod.outdated && !pod.terminating && !pod.replace && !pod.claim_deleted
}

fn restart(pod: &Pod, why: &str) -> Next {
    let step = Step::Restart {
        pod: pod.name.clone(),
        uid: pod.uid.clone(),
        ask: false,
    };
    (step, format!("{} is outdated, and {why}", pod.name))
}
