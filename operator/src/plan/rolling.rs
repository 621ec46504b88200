//! The rolling update of a cluster that has a leader.

use super::group::{all_vote, drain, transfer_from};
use super::{Next, Step, Waiting, repair, wait};
use crate::members::view::{Group, Member, Pod, View};
use crate::model::names::Names;

/// Restarts outdated pods, one at a time.
pub(super) fn roll(names: &Names, view: &View, group: &Group) -> Option<Next> {
    // A failing update must reach only one pod, so `revision` can hold back the others.
    if let Some(why) = &view.restarts_wait {
        return Some(wait(Waiting::Pods, why));
    }

    // A pod whose claim was deleted would take its volume along. `replace` deals with it.
    let lasting = view.pods.iter().filter(|pod| !pod.claim_deleted);
    let mut outdated: Vec<&Pod> = lasting.filter(|pod| pod.outdated).collect();
    if outdated.is_empty() {
        return None;
    }

    // While a member is still to join there are too few voters. `join` names it. But if the join is
    // stuck, this update may be its correction, and must not wait for it.
    let is_stuck = repair::join_is_stuck(view, group);
    if !all_vote(names, view, group) && !is_stuck {
        return None;
    }

    // A silent pod comes first, then one that is not ready or whose disk hangs, then one whose
    // store is not complete, and the leader last; the others follow from the highest ordinal down.
    // The cluster misses an impaired member least, and leadership has to move only once.
    outdated.sort_by_key(|pod| {
        let leads = pod.name == group.leader;
        let is_healthy = group
            .member(&pod.name)
            .is_none_or(|it| it.impairment.is_none());
        (
            pod.node.is_some(),
            pod.ready && is_healthy,
            pod.has_complete_store(),
            leads,
            -pod.ordinal,
        )
    });
    let pod = *outdated.first()?;

    // At most one member stops at a time.
    if let Some(other) = view.pods.iter().find(|pod| pod.terminating) {
        return Some(wait(
            Waiting::Pods,
            format!("{} is terminating", other.name),
        ));
    }

    if view.makes_room
        && let Some(next) = release_absent_voters(view, group)
    {
        return Some(next);
    }

    // A group has two voters only on its way to one or to three, and that change comes first.
    let voter = group.member(&pod.name).is_some_and(|member| member.votes);
    let is_one_of_two = voter && group.voters().count() == 2;
    if is_one_of_two && !is_stuck {
        return Some(wait(
            Waiting::Members,
            format!(
                "{} needs a restart, but the cluster has only two voters and needs both for quorum",
                pod.name
            ),
        ));
    }

    // The majority must survive this restart, so all other voters must be able to commit.
    if let Some(unhealthy) = group.unhealthy_voter_except(&pod.name) {
        return Some(wait(
            Waiting::Members,
            format!(
                "{} needs a restart, but {} {}",
                pod.name,
                unhealthy.name,
                unhealthy.health_problem()
            ),
        ));
    }

    // The streams of this pod need ready members to resume at. A pod whose join is stuck would
    // never become ready, so then only voters count.
    let unready = view.pods.iter().find(|other| {
        let ready = other.node.as_ref().is_some_and(|node| node.ready.ok);
        // A container beside the member can keep a pod out of the Services. A template that does so
        // must not reach all pods.
        let is_missing = !ready || (pod.ready && !other.ready);
        let counts = !is_stuck || group.member_in(other).is_some_and(|it| it.votes);
        other.name != pod.name && counts && is_missing
    });
    if let Some(unready) = unready {
        return Some(wait(
            Waiting::Members,
            format!(
                "{} needs a restart, but {} is not ready",
                pod.name, unready.name
            ),
        ));
    }

    // Peers must stop finding the pod in DNS before it goes away.
    if let Some(drain) = drain(view, &[pod]) {
        return Some(drain);
    }

    // Leadership moves first, so that the restart interrupts no commits. A single voter has nobody
    // to hand over to.
    if pod.name == group.leader && group.voters().count() > 1 {
        // A leader that was asked for keeps its role, however distant it is. So the choice must
        // already prefer a member that is close to a majority.
        return Some(transfer_from(
            group,
            |name| distance(pod, name),
            &format!(
                "{} is the leader and the last member that needs a restart",
                pod.name
            ),
        ));
    }

    // The third member may wait for this update, so the group returns to one voter.
    if is_one_of_two {
        let others = group.voters().filter(|it| it.name != pod.name);
        let ids = others.map(|it| it.id).collect();
        let why = format!(
            "{} needs a restart before a third member can join, and gives up its vote for that",
            pod.name
        );
        return Some((Step::ChangeVoters { ids }, why));
    }

    Some((
        Step::Restart {
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
            ask: true,
        },
        format!(
            "{} is outdated, and all other members are healthy",
            pod.name
        ),
    ))
}

/// Takes the votes of members without a pod, so that a restart leaves only one voter down. They
/// keep their volumes, and join again once they run.
fn release_absent_voters(view: &View, group: &Group) -> Option<Next> {
    let (present, absent): (Vec<&Member>, Vec<&Member>) = group
        .voters()
        .partition(|it| view.named(&it.name).is_some());
    let name = &absent.first()?.name;

    let is_whole = |voter: &&Member| {
        let has_store = view.named(&voter.name).is_some_and(Pod::has_complete_store);
        voter.is_healthy() && (has_store || !view.has_embedded_store())
    };
    present.iter().all(is_whole).then(|| {
        let ids = present.iter().map(|it| it.id).collect();
        let why = format!(
            "{name} cannot be created, and gives up its vote so that the update can make room for it"
        );
        (Step::ChangeVoters { ids }, why)
    })
}

/// A member's round trip to a majority as the leader knows it, in steps that jitter does not reach.
fn distance(leader: &Pod, name: &str) -> u32 {
    const STEP_MS: u32 = 20;
    let mut members = leader.node.iter().flat_map(|it| &it.latencies);
    let member = members.find(|it| it.name == name);
    member.and_then(|it| it.latency.round_trip_ms).unwrap_or(0) / STEP_MS
}
