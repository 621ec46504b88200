//! Steps of a cluster that has a leader: members join, leave or are replaced.

use super::{Next, Step, Waiting, wait, why_unavailable};
use crate::members::view::{Group, Member, Pod, View};
use crate::model::names::Names;

/// Removes a member that is unreachable, and whose name no pod of the StatefulSet can have.
pub(super) fn remove_orphan(names: &Names, view: &View, group: &Group) -> Option<Next> {
    let last = view.desired.max(view.replicas);
    let orphan = group.members.iter().find(|member| {
        let ordinal = names.ordinal(&member.name);
        ordinal.is_none_or(|ordinal| ordinal >= last) && !member.reachable
    })?;
    Some((
        Step::Remove {
            name: orphan.name.clone(),
            id: orphan.id,
        },
        format!(
            "member {} is unreachable, and its name does not match any pod of this cluster",
            orphan.name
        ),
    ))
}

/// Lets the pod with the lowest ordinal join, of those that are wanted and do not vote yet.
pub(super) fn join(_: &Names, view: &View, group: &Group) -> Option<Next> {
    // A pod that cannot join must not hold up those that can, so it is reported only at the end.
    let mut absent = None;
    for ordinal in 0..view.desired {
        // A pod that is about to lose its volume would only have to join again.
        if view.pod(ordinal).is_some_and(|pod| pod.replace) {
            continue;
        }
        let Some(pod) = view.pod(ordinal) else {
            absent = absent.or_else(|| Some(format!("pod {ordinal} does not exist yet")));
            continue;
        };
        let Some(node) = pod.node.as_ref().filter(|_| !pod.terminating) else {
            // A voter is expected to come back by itself; any other member is waited for.
            if group.member(&pod.name).is_none_or(|member| !member.votes) {
                absent = absent.or_else(|| Some(format!("{} {}", pod.name, why_unavailable(pod))));
            }
            continue;
        };

        // By id: a node with an empty volume has the name of a voter before it is one.
        let member = group.members.iter().find(|member| member.id == node.id);
        if member.is_some_and(|member| member.votes) {
            continue;
        }

        let why = match group.member(&pod.name) {
            Some(old) if old.id != node.id => {
                format!(
                    "{} has an empty volume and is rejoining the cluster",
                    pod.name
                )
            }
            _ => format!("{} is not a voter yet", pod.name),
        };
        return Some((
            Step::Join {
                pod: pod.name.clone(),
                through: group.leader.clone(),
            },
            why,
        ));
    }
    absent.map(|why| wait(Waiting::Pods, why))
}

/// Removes surplus members in this order: leadership, votes, membership, pods.
pub(super) fn scale_down(names: &Names, view: &View, group: &Group) -> Option<Next> {
    if view.replicas <= view.desired {
        return None;
    }

    let is_leaving = |member: &Member| {
        names
            .ordinal(&member.name)
            .is_none_or(|ordinal| ordinal >= view.desired)
    };
    let stay: Vec<&Member> = group
        .voters()
        .filter(|member| !is_leaving(member))
        .collect();

    if group.voters().any(is_leaving) {
        // The voters that stay will be the whole group. So all of them must be there and healthy
        // before the others lose their votes.
        let enough = i32::try_from(stay.len()).is_ok_and(|count| count == view.desired);
        if let Some(unhealthy) = stay.iter().find(|member| !member.is_healthy()) {
            return Some(wait(
                Waiting::Members,
                format!(
                    "scaling down is waiting for {}, which {}",
                    unhealthy.name,
                    unhealthy.health_problem()
                ),
            ));
        }
        if !enough {
            return Some(wait(
                Waiting::Members,
                "some of the remaining members are not voters yet",
            ));
        }

        // A member whose claim was deleted will lose its volume too, so it is no safe place for the
        // data yet.
        let mut staying = view.pods.iter().filter(|pod| pod.ordinal < view.desired);
        if let Some(pod) = staying.find(|pod| pod.claim_deleted) {
            let why = format!(
                "scaling down is waiting for {}, but its PersistentVolumeClaim was deleted",
                pod.name
            );
            return Some(wait(Waiting::Members, why));
        }

        // Peers must stop finding the surplus pods in DNS while these still serve.
        let surplus: Vec<&Pod> = view
            .pods
            .iter()
            .filter(|pod| pod.ordinal >= view.desired)
            .collect();
        if let Some(drain) = drain(view, &surplus) {
            return Some(drain);
        }

        // The cluster must keep its leader through the change of the voters.
        if group.member(&group.leader).is_some_and(is_leaving) {
            let to = stay.first()?.name.clone();
            let why = format!(
                "{} must transfer leadership before it is removed",
                group.leader
            );
            return Some((Step::Transfer { to }, why));
        }

        // All surplus members lose their votes in one joint change. One by one, they could pass
        // through a group of two, in which no member may fail.
        return Some((
            Step::ChangeVoters {
                ids: stay.iter().map(|member| member.id).collect(),
            },
            format!("the desired number of members is {}", view.desired),
        ));
    }

    // The surplus members no longer vote, so removing them one by one cannot affect the majority.
    if let Some(member) = group.members.iter().find(|member| is_leaving(member)) {
        return Some((
            Step::Remove {
                name: member.name.clone(),
                id: member.id,
            },
            format!("{} is no longer a voter and will be removed", member.name),
        ));
    }

    // The pods go last, because a voter without its pod would count as a failed member.
    Some((
        Step::Shrink,
        "all surplus members have left the cluster".to_owned(),
    ))
}

/// Deletes the volume of a member that has left the group, once its pod is gone and all others are
/// good.
pub(super) fn delete_volume(names: &Names, view: &View, group: &Group) -> Option<Next> {
    let last = view.desired.max(view.replicas);
    let volume = view.volumes.iter().find(|volume| {
        let is_member = group.member(&names.pod(volume.ordinal)).is_some();
        volume.ordinal >= last && view.pod(volume.ordinal).is_none() && !is_member
    })?;

    let pod = names.pod(volume.ordinal);
    group.others_are_healthy(&group.leader).then(|| {
        let why = format!(
            "{pod} has left the cluster, and {} is no longer in use",
            volume.claim
        );
        let step = Step::DeleteVolume {
            pod,
            claim: volume.claim.clone(),
            uid: volume.uid.clone(),
        };
        (step, why)
    })
}

/// Replaces a member for which an administrator asked.
pub(super) fn replace(names: &Names, view: &View, group: &Group) -> Option<Next> {
    let asked = || {
        view.pods
            .iter()
            .filter(|pod| pod.replace && !pod.terminating)
    };

    // A pod whose volume belongs to no member comes first, whatever state the others are in. The
    // group does not need it, and no other pod may go before it is back as a voter.
    let is_member = |id| group.members.iter().any(|member| member.id == id);
    let non_member = asked().find(|pod| pod.node.as_ref().is_some_and(|node| !is_member(node.id)));
    let pod = match non_member {
        Some(pod) => pod,
        // The cluster misses an unhealthy member least, and then one with an incomplete store.
        None => asked().min_by_key(|pod| {
            (
                group.member(&pod.name).is_some_and(Member::is_healthy),
                pod.has_complete_store(),
            )
        })?,
    };

    // A volume is deleted only once the leader no longer lists its member. So a member is first
    // removed, below, and gets this step in a later reconciliation.
    let member = group.member(&pod.name).filter(|_| non_member.is_none());
    let Some(member) = member else {
        return Some((
            Step::Replace {
                pod: pod.name.clone(),
                uid: pod.uid.clone(),
            },
            format!(
                "{} is not a member, and an administrator asked for its volume to be deleted",
                pod.name
            ),
        ));
    };

    let asked = format!("an administrator asked for {} to be replaced", pod.name);

    // Without its only voter, the cluster could never elect a leader again.
    if member.votes && group.voters().count() == 1 {
        return Some(wait(
            Waiting::Members,
            format!("{asked}, but it is the only voter"),
        ));
    }

    // The other voters must keep a majority by themselves. Removing a learner cannot cost one.
    if let Some(unhealthy) = group
        .unhealthy_voter_except(&pod.name)
        .filter(|_| member.votes)
    {
        return Some(wait(
            Waiting::Members,
            format!(
                "{asked}, but {} {}",
                unhealthy.name,
                unhealthy.health_problem()
            ),
        ));
    }
    // Otherwise a cluster whose members are all to be replaced would shrink to one voter.
    if member.is_healthy() && !all_vote(names, view, group) {
        return Some(wait(
            Waiting::Members,
            format!("{asked}, but another member must join first"),
        ));
    }

    // Peers and leadership move away first, so that the removal interrupts neither.
    if let Some(drain) = drain(view, &[pod]) {
        return Some(drain);
    }
    if group.leader == pod.name {
        return Some(transfer_from(group, |_| 0, &asked));
    }
    Some((
        Step::Remove {
            name: member.name.clone(),
            id: member.id,
        },
        asked,
    ))
}

/// Whether each member that is wanted votes.
pub(super) fn all_vote(names: &Names, view: &View, group: &Group) -> bool {
    (0..view.desired).all(|ordinal| {
        let member = group.member(&names.pod(ordinal));
        member.is_some_and(|member| member.votes)
    })
}

/// Lets a drained pod serve again if it is to stay.
pub(super) fn serve(_: &Names, view: &View, _: &Group) -> Option<Next> {
    let stays = |pod: &&Pod| {
        // An update may halt for minutes.
        let is_updated = pod.outdated && view.restarts_wait.is_none();
        let is_leaving =
            is_updated || pod.replace || pod.terminating || pod.ordinal >= view.desired;
        !pod.serving && !is_leaving
    };
    let pod = view.pods.iter().find(stays)?;
    Some((
        Step::Serve {
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
        },
        format!(
            "{} should receive traffic, but the Services do not select it",
            pod.name
        ),
    ))
}

/// Drains running pods before they are deleted. `None` if they are drained already, or if no other
/// pod serves.
pub(super) fn drain(view: &View, leaving: &[&Pod]) -> Option<Next> {
    let is_leaving = |pod: &Pod| leaving.iter().any(|leaving| leaving.name == pod.name);
    let serves = |pod: &Pod| pod.serving && pod.node.as_ref().is_some_and(|node| node.ready.ok);
    if !view.pods.iter().any(|pod| !is_leaving(pod) && serves(pod)) {
        return None;
    }

    if let Some(pod) = leaving.iter().find(|pod| serves(pod)) {
        return Some((
            Step::Drain {
                pod: pod.name.clone(),
                uid: pod.uid.clone(),
            },
            format!(
                "{} is about to be stopped, and the Services still select it",
                pod.name
            ),
        ));
    }

    let fresh = |pod: &&&Pod| !pod.serving && !pod.drained && pod.node.is_some();
    let pod = leaving.iter().find(fresh)?;
    let why = format!(
        "{} is about to be stopped, and its address may still be in DNS caches",
        pod.name
    );
    Some(wait(Waiting::Drain, why))
}

/// Moves the leadership to the first of the healthy voters with the lowest `rank`.
pub(super) fn transfer_from(group: &Group, rank: impl Fn(&str) -> u32, why: &str) -> Next {
    let other = group
        .voters()
        .filter(|member| member.name != group.leader && member.is_healthy())
        .min_by_key(|member| rank(&member.name));
    match other {
        Some(to) => (
            Step::Transfer {
                to: to.name.clone(),
            },
            why.to_owned(),
        ),
        None => wait(
            Waiting::Members,
            format!("{why}, but no other member can become the leader"),
        ),
    }
}
