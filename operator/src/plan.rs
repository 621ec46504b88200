//! Decides the next step of a cluster, at most one, from what its members report. Pure.
//!
//! | Order | Situation | Step |
//! |---|---|---|
//! | 1 | the cluster is paused | none |
//! | | the cluster is hibernated | none; it has no pods, and everything else stays |
//! | | the cluster is a restored copy that cannot start yet | none: see [`copies`] |
//! | | the owner has confirmed going back to a backup | see [`crate::backup::going_back`] |
//! | 2 | an outdated pod does not run, has not joined, or cannot elect a leader | restart it |
//! | 3 | no member was ever initialised | initialise the pod with ordinal 0, alone, and record it; or restore a backup there |
//! | 4 | all volumes are empty although the cluster was started before | wait for a typed confirmation |
//! | 5 | there is no leader | wait; if a majority is lost for good, for a typed confirmation to go on with one member |
//! | 6 | a member is unreachable, and no pod can have its name | remove it |
//! | 7 | a pod's node does not vote yet | let it join, first as a learner, then as a voter; one at a time |
//! | 8 | there are more members than wanted | drain their pods, transfer leadership, take all their votes in one joint change, remove them, and only then delete their pods and volumes |
//! | 9 | an administrator asked for a member to be replaced, or deleted its claim | drain its pod, remove the member, delete its volume and its pod; one at a time |
//! | 10 | a pod is outdated | drain and restart it: followers first, from the highest ordinal down; the leader last, once another member leads |
//! | 11 | a drained pod is to stay after all | let it serve again |
//!
//! To drain a pod means to take it out of the Services, and to wait until name servers no longer
//! return it. Its streams stay until it stops, and then resume at another member. The last pod that
//! serves is not drained, as its streams would find no other one.
//!
//! Every step keeps three promises. If a majority of the voters is reachable, has caught up and can
//! write, it stays so. The operator stops at most one member at a time. A voter leaves the Raft
//! group before its pod is deleted.
//!
//! **Unless a backup replaces it, a volume is deleted only** by the steps 8 and 9, and only when
//! the leader says that its member has left. Anybody may lower the StatefulSet's number of
//! replicas, or delete it. While there is no leader, there is a pod for every volume, since any of
//! them may hold the member that is missing for a majority. Kubernetes keeps a deleted claim until
//! its pod ends, so such a pod is neither restarted nor hibernated before its member has left.
//!
//! **A member whose state differs** is neither removed nor replaced before an administrator
//! confirms that its stanzas are saved.
//!
//! **A store that is still needed** keeps its volume: see `stores`.
//!
//! **An update that fails** halts, and is taken back if that helps: see [`revision`].
//!
//! **A step that keeps failing** lets the later steps pass, since one of them may be its
//! correction.
//!
//! **Members join one at a time.** Each new voter raises the number of live members together with
//! the majority that is needed. A cluster on its way from three members over four to five therefore
//! never survives fewer failures than it did before.
//!
//! **Members leave together**, in one joint change of the voters. If they left one by one, a
//! cluster on its way from three members to one would pass through a group of two, in which no
//! member may fail.

use xmpp_node_api::shell::word;
use xmpp_node_api::status::reason::AWAITS_MEMBERS;

use crate::members::view::{Pod, View};
use crate::model::names::Names;
use crate::model::{Plan, Record, Step, SurvivingMembers, Waiting, Why};

/// *Pure.* Decides the next step, and how many pods there should be meanwhile.
pub fn plan(names: &Names, view: &View) -> Plan {
    // Surplus pods stay until their members have left the group.
    let mut keep = view.replicas.max(view.desired);
    if !matches!(view.record, Record::New(_)) && view.group().is_none() {
        keep = keep.max(view.pods_for_all_volumes());
    }

    let (step, why) = match next(names, view) {
        Some((step, text)) => (step, Why::Text(text)),
        None => (Step::Rest, Why::AsDesired),
    };
    let replicas = match step {
        Step::Wait(Waiting::Paused) if view.replicas > 0 => view.replicas,
        Step::Wait(Waiting::Hibernated | Waiting::Separation | Waiting::Copy) => 0,
        _ if view.is_replaced => 0,
        Step::Shrink => view.desired,
        _ => keep,
    };
    Plan {
        replicas,
        step,
        why,
    }
}

impl Plan {
    /// This plan in a reconciliation that has just changed objects. The cluster cannot be at rest
    /// before Kubernetes' controllers have observed the changes.
    #[must_use]
    pub fn after_changes(self) -> Self {
        match self.step {
            Step::Rest => Self {
                step: Step::Wait(Waiting::Controllers),
                why: UNOBSERVED.to_owned().into(),
                ..self
            },
            _ => self,
        }
    }

    /// This plan while the members do not have what the spec asks for.
    #[must_use]
    pub fn after_failed_update(mut self) -> Self {
        if self.why == Why::AsDesired {
            let text = "the update waits for a correction, or for its next attempt";
            self.why = text.to_owned().into();
        }
        self
    }
}

/// Explains a wait for controllers that have not observed the latest changes yet.
const UNOBSERVED: &str = "Kubernetes has not observed the latest changes yet";

type Next = (Step, String);

fn next(names: &Names, view: &View) -> Option<Next> {
    if view.paused {
        return Some(wait(
            Waiting::Paused,
            "spec.paused is true: set it to false to resume reconciliation",
        ));
    }

    // Hibernating would end a pod whose claim was deleted, and its volume with it. So the plan goes
    // on until that member is replaced.
    let would_lose_volume = |pod: &Pod| pod.claim_deleted && !pod.terminating;
    if view.hibernated && !view.pods.iter().any(would_lose_volume) {
        return Some(wait(
            Waiting::Hibernated,
            "spec.hibernated is true: all pods are stopped and the data is kept; set it to false to start \
             the cluster",
        ));
    }

    // A copy that cannot start yet, and going back to a backup, concern all pods at once, so no
    // step for a single member may come in between.
    if let Some((what, why)) = &view.copy_waits {
        return Some(wait(*what, why));
    }

    if let Some(next) = &view.going_back {
        return Some(next.clone());
    }

    // This restart needs no leader, because the broken pods may be why there is none.
    if let Some(next) = restart_broken(view) {
        return Some(next);
    }

    // Only the owner can tell whether a volume with another cluster's data may go.
    if let Some(next) = foreign_volume(view) {
        return Some(next);
    }

    let id = match &view.record {
        Record::Started(id) => id,
        Record::New(id) => {
            return Some(repair::without_leader(view).unwrap_or_else(|| first_start(view, id)));
        }
        // A lost record must not make a cluster that has data look like a new one.
        Record::Lost => return Some(recover_record(view)),
    };

    // Only a leader can change the membership. Without one, the plan can only recover from a lost
    // majority, correct an outdated pod, or wait.
    let Some(group) = view.group() else {
        let surviving = view.surviving.as_ref().map(SurvivingMembers::next);
        let next = surviving.or_else(|| repair::without_leader(view));
        return Some(next.unwrap_or_else(|| leaderless(names, view, id)));
    };

    // Members join before others are scaled down, replaced or restarted, so that those steps find
    // as many voters as possible.
    let steps = [
        group::remove_orphan,
        repair::before_join,
        group::join,
        group::scale_down,
        group::delete_volume,
        group::replace,
        rolling::roll,
        group::serve,
    ];

    // A step that is possible now comes before one that has to wait. Otherwise two steps could wait
    // for each other for ever.
    let mut waits = None;
    let mut failing = Vec::new();
    for step in steps {
        // The guards see the result of every step, so that no step can give up a volume which is
        // still needed.
        let next = step(names, view, &group).map(|next| divergence::guard(names, view, next));
        match next.map(|next| stores::guard(view, &group, next)) {
            Some((Step::Wait(what), why)) => waits = waits.or(Some((Step::Wait(what), why))),
            // A step that keeps failing lets the later ones pass, since one may be its correction.
            Some(found) if view.failures.persist(&found.0) => failing.push(found),
            Some(found) => return Some(found),
            None => {}
        }
    }

    // The step with the fewest failures is retried, so that failing steps alternate.
    let retry = failing
        .into_iter()
        .min_by_key(|it| view.failures.count(&it.0));
    retry.or(waits).or_else(|| {
        if view.unobserved {
            // Pods that look up to date may still turn out to be outdated.
            Some(wait(Waiting::Controllers, UNOBSERVED))
        } else {
            let pod = view.pods.iter().find(|it| it.is_unschedulable())?;
            Some((Step::Rest, format!("{} {}", pod.name, why_unavailable(pod))))
        }
    })
}

fn wait(what: Waiting, why: impl Into<String>) -> Next {
    (Step::Wait(what), why.into())
}

/// Restarts an outdated pod that does not run, whatever state the other members are in, so that a
/// corrected image or resource request takes effect.
fn restart_broken(view: &View) -> Option<Next> {
    let dead = view.pods.iter().filter(|pod| pod.outdated && pod.is_dead());
    // The youngest pod is the one that a previous wrong edit has broken, if there was one.
    let pod = dead.min_by_key(|pod| pod.age)?;
    if view.restarts_wait.is_some() {
        return None;
    }

    let diagnosis = pod
        .diagnosis
        .as_ref()
        .map_or("it is not running", |diagnosis| &diagnosis.reason);
    Some((
        Step::Restart {
            pod: pod.name.clone(),
            uid: pod.uid.clone(),
            ask: false,
        },
        format!("{} is outdated and is not running ({diagnosis})", pod.name),
    ))
}

fn foreign_volume(view: &View) -> Option<Next> {
    let id = view.record.id()?;
    let is_foreign = |pod: &&Pod| pod.cluster_id().is_some_and(|found| found != id);
    let pod = view.pods.iter().find(is_foreign)?;
    // If the pod is to be replaced anyway, the plan goes on.
    if pod.replace {
        return None;
    }

    let found = pod.cluster_id().unwrap_or_default();
    Some(wait(
        Waiting::ForeignVolume,
        format!(
            "the volume of {} belongs to cluster {found}, not {id}: reattach the pod's original volume, or \
             replace the volume with `kubectl annotate pod {} xmppcluster.dev/replace=volume`",
            pod.name,
            word(&pod.name)
        ),
    ))
}

fn first_start(view: &View, id: &str) -> Next {
    if let Some(pod) = view.pods.iter().find(|pod| pod.cluster_id() == Some(id)) {
        return (
            Step::Record { id: id.to_owned() },
            format!("{} reports that the cluster has been initialized", pod.name),
        );
    }

    match view.pod(0) {
        Some(pod) if pod.is_empty() => match &view.restoring {
            Some(restoring) => restoring.next(&pod.name),
            None => (
                Step::Initialize {
                    pod: pod.name.clone(),
                },
                format!(
                    "cluster {id} has not been initialized; {} is empty and reachable",
                    pod.name
                ),
            ),
        },
        Some(pod) => wait(
            Waiting::Pods,
            format!("{} {}", pod.name, why_unavailable(pod)),
        ),
        None => wait(Waiting::Pods, "the first pod does not exist yet"),
    }
}

/// Restores a lost record from any member's volume. The volumes count as empty only if every member
/// reports that its own is.
fn recover_record(view: &View) -> Next {
    if let Some(id) = view.pods.iter().find_map(Pod::cluster_id) {
        return (
            Step::Record { id: id.to_owned() },
            "the stored cluster ID was lost; recovering it from a member's volume".to_owned(),
        );
    }

    if all_empty(view) {
        return match &view.noted_id {
            // The cluster had data, so it starts empty only after a confirmation.
            Some(id) => (
                Step::Record { id: id.clone() },
                "the stored cluster ID was lost; recovering it from the XmppCluster".to_owned(),
            ),
            None => (
                Step::StartAnew,
                "no cluster ID is recorded, and every volume is empty".to_owned(),
            ),
        };
    }

    wait(
        Waiting::Pods,
        "the stored cluster ID was lost, and some members are not reachable yet",
    )
}

fn all_empty(view: &View) -> bool {
    let all = view.desired.max(view.replicas);
    let all = all.max(view.pods_for_all_volumes());
    let pods = (0..all).map(|ordinal| view.pod(ordinal));
    let mut pods = pods.peekable();
    pods.peek().is_some() && pods.all(|pod| pod.is_some_and(Pod::is_empty))
}

fn leaderless(names: &Names, view: &View, id: &str) -> Next {
    if all_empty(view) {
        if view.start_empty {
            return (
                Step::StartAnew,
                format!("every volume is empty, and the loss of cluster {id} was confirmed"),
            );
        }
        return wait(
            Waiting::Confirmation,
            format!(
                "every volume of cluster {id} is empty: restore a volume, or accept the loss of all data with `kubectl \
                 annotate xmc {} -n {} --overwrite xmppcluster.dev/start-empty={id}`",
                word(&names.cluster),
                word(&names.namespace),
                id = word(id)
            ),
        );
    }

    let silent: Vec<String> = view
        .pods
        .iter()
        .filter(|pod| pod.node.is_none())
        .map(|pod| format!("{} {}", pod.name, why_unavailable(pod)))
        .collect();
    let mut nodes = view.statuses().into_iter();
    let cause = if nodes.any(|it| it.ready.reason == AWAITS_MEMBERS) {
        "the members wait for up to three minutes until all have started, because a missing one may \
         have the newest data"
    } else if silent.is_empty() {
        "the cluster has no leader at the moment"
    } else {
        "no leader"
    };

    if silent.is_empty() {
        wait(Waiting::Quorum, cause)
    } else {
        wait(Waiting::Quorum, format!("{cause}: {}", silent.join("; ")))
    }
}

fn why_unavailable(pod: &Pod) -> String {
    match (&pod.diagnosis, &pod.silence) {
        (Some(diagnosis), _) => format!(
            "is not running: {}: {}",
            diagnosis.reason, diagnosis.message
        ),
        (None, Some(silence)) => format!("does not answer: {silence}"),
        (None, None) => "does not answer".to_owned(),
    }
}

pub mod copies;
pub mod disruption;
mod divergence;
mod group;
pub(crate) mod origin;
mod repair;
pub mod revision;
mod rolling;
#[cfg(test)]
mod simulation;
mod stores;
#[cfg(test)]
pub(crate) mod tests;
pub mod update;

pub use self::divergence::state_differs;
