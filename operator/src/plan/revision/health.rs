//! Judges what a pod says about its revision, and whether the cluster can spare a pod.

use std::time::Duration;

use super::Facts;
use crate::members::view::{Containers, Pod, View};
use crate::plan::repair::join_is_stuck;

/// Time for an autoscaler to add a Node.
const SCHEDULING_TIMEOUT: Duration = Duration::from_mins(5);
/// Time for a pod to start its containers while the quorum needs it.
pub(super) const OUTAGE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for a pod that reports no error, as for a Deployment.
const START_TIMEOUT: Duration = Duration::from_mins(10);
/// The shortest halt after a restart.
const MIN_HALT: Duration = Duration::from_mins(1);
/// Containers that have run for this long count as good. The kubelet forgets their crashes then.
pub(super) const PROBATION: Duration = Duration::from_mins(10);

/// Whether a pod of the update has yet to show that its template works.
pub(super) fn is_in_doubt(view: &View, pod: &Pod) -> bool {
    if has_just_restarted(pod) {
        return true;
    }

    // The outdated voters may be what keeps a new member from getting a Node, or from joining.
    if !may_vote(view, &pod.name) {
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

/// Whether a container has restarted, and has not yet run twice as long as the pod had before. A
/// fault that takes a certain time has shown again by then.
pub(super) fn has_just_restarted(pod: &Pod) -> bool {
    pod.since_restart.is_some_and(|since| {
        let before = pod.age.saturating_sub(since);
        since < before.saturating_mul(2).clamp(MIN_HALT, PROBATION)
    })
}

/// One restart may be chance.
pub(super) fn keeps_restarting(pod: &Pod) -> bool {
    pod.restarts > 1 && has_just_restarted(pod)
}

/// Whether any container of a pod cannot start, or does not last.
pub(super) fn fails(pod: &Pod) -> bool {
    pod.containers == Containers::Failing || keeps_restarting(pod)
}

/// Whether the kubelet cannot be expected to start a pod's member.
pub(super) fn is_stranded(view: &View, pod: &Pod) -> bool {
    let is_late = match pod.containers {
        Containers::Failing if pod.restarts == 0 => true,
        // The kubelet pauses for ten seconds after a second crash, which may be chance too.
        Containers::Failing => pod.unready_for >= OUTAGE_TIMEOUT,
        Containers::Crashed => false,
        Containers::Sound => {
            start_timeout(view, pod).is_some_and(|it| pod.unready_for >= it.max(OUTAGE_TIMEOUT))
        }
    };
    pod.is_dead() && is_late
}

/// How long a pod may take to become ready. A member that catches up has no limit.
pub(super) fn start_timeout(view: &View, pod: &Pod) -> Option<Duration> {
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

/// Whether no majority of the voters has been ready for longer than an election takes.
pub(super) fn has_lost_quorum(facts: Facts<'_>) -> bool {
    let view = facts.view;
    let pods = (0..view.replicas).map(|it| facts.names.pod(it));
    let voters: Vec<String> = pods.filter(|it| may_vote(view, it)).collect();
    let down = voters.iter().filter(|name| match view.named(name) {
        Some(pod) => is_down(pod),
        None => view.creation_diagnosis.is_some(),
    });
    !voters.is_empty() && 2 * down.count() >= voters.len()
}

/// Whether another failed pod would cost no quorum, or a single member has no other choice.
pub(super) fn can_spare_pod(view: &View) -> bool {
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
        let pods = || (0..view.replicas).map(|it| view.pod(it));
        let broken = pods().filter(|it| is_broken(*it));
        // A single member needs no election, so it is still reading its data.
        let cannot_elect = view.replicas > 1
            && pods().all(|pod| pod.is_some_and(|it| it.node.is_some() && is_down(it)));
        return cannot_elect || 2 * broken.count() > pods().count();
    };

    let is_ready = |pod: &Pod| pod.ready && !pod.terminating;
    let are_well = group.voters().all(|voter| {
        let pod = view.named(&voter.name);
        (voter.is_healthy() && pod.is_some_and(is_ready)) || is_broken(pod)
    });
    let voters = group.voters().count();
    let is_shrinking = usize::try_from(view.desired).is_ok_and(|desired| desired < voters);
    match voters {
        _ if is_shrinking => false,
        1 if view.desired == 1 => are_well,
        // The update may be what lets the others join. It reaches their pods first.
        1 | 2 => are_well && join_is_stuck(view, &group),
        _ => are_well,
    }
}

/// Whether the voters that have a pod could do without the others, and still spare one of theirs.
pub(super) fn can_make_room(view: &View) -> bool {
    view.group().is_some_and(|group| {
        let present = group.voters().filter(|it| view.named(&it.name).is_some());
        present.count() >= group.voters().count().min(3)
    })
}

fn is_down(pod: &Pod) -> bool {
    pod.unready_for >= OUTAGE_TIMEOUT
}

/// Whether the pod of this name belongs to a voter, or nobody can tell.
pub(super) fn may_vote(view: &View, name: &str) -> bool {
    match view.group() {
        Some(group) => group.member(name).is_some_and(|it| it.votes),
        None => view.may_be_member(name),
    }
}
