//! Goes on with one member when a majority has lost its volumes for good, once an administrator has
//! named it in an annotation. Pure, but for [`ask`].
//!
//! A member is *lost* if an empty node answers in its pod: its volume was replaced. So is one whose
//! volume is older than what it had confirmed, as after a restore of snapshots that were taken at
//! different times. A member that merely does not answer may still come back, so it does not count
//! as lost. If its machine is gone for good, somebody deletes its claim and its pod.
//!
//! The consent names the member, and the term in which its log ends. Each leader begins a new term,
//! so the same annotation is no consent to a later recovery.

use std::cmp::Reverse;

use futures::future::join_all;
use xmpp_node_api::admin::{Survivors, call};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::{MemberRole, NodeRole, NodeStatus, OUTDATED};

use crate::members::Members;
use crate::members::view::View;
use crate::model::cluster::Cluster;
use crate::model::names::RECOVER;
use crate::model::{Record, SurvivingMembers};

/// *Reads.* Asks the members that are left what they have, if too many are lost for a majority.
pub async fn ask(cluster: &Cluster, members: &Members, view: &View) -> Option<SurvivingMembers> {
    let lost = lost(view)?;
    let Record::Started(id) = &view.record else {
        return None;
    };
    let left = view.pods.iter().filter(|pod| pod.cluster_id() == Some(id));
    let answers = left.map(async |pod| {
        // After an error, the next reconciliation asks again.
        members.request(&pod.name, call::Survivors {}).await.ok()
    });
    let answers = join_all(answers).await.into_iter().flatten();
    // Of equal logs, the one with the best store goes on.
    let survivors = answers.max_by_key(|one| (one.end, Reverse(one.store_lacks)))?;
    Some(surviving(cluster, survivors, lost))
}

/// *Pure.* Puts the consent beside what is left.
pub(super) fn surviving(
    cluster: &Cluster,
    survivors: Survivors,
    lost: Vec<String>,
) -> SurvivingMembers {
    let names = &cluster.names;
    let consent = format!("{}.{}", survivors.name, survivors.end.term);
    let given = cluster.annotations.get(RECOVER);
    SurvivingMembers {
        command: format!(
            "kubectl annotate xmc {} -n {} --overwrite {RECOVER}={consent}",
            word(&names.cluster),
            word(&names.namespace),
            consent = word(&consent)
        ),
        confirmed: given == Some(&consent),
        survivors,
        lost,
    }
}

/// *Pure.* The lost members, if a cluster without a leader has so many that no majority is left.
pub fn lost(view: &View) -> Option<Vec<String>> {
    let id = view.record.id().filter(|_| view.group().is_none())?;
    let mut nodes = view.pods.iter().filter_map(|pod| pod.node.as_ref());
    let left = |node: &&NodeStatus| {
        node.cluster_id.as_deref() == Some(id) && node.role != NodeRole::Uninitialized
    };
    let survivor = nodes.find(left)?;
    let voters = survivor
        .peers
        .iter()
        .filter(|peer| peer.role == MemberRole::Voter);
    // The survivor knows itself as a learner only if it never voted.
    let count = voters.clone().count() + usize::from(survivor.role != NodeRole::Learner);
    let replaced = |name: &str, id| {
        let pod = view.named(name);
        pod.is_some_and(|pod| pod.is_empty() && pod.node.as_ref().is_some_and(|node| node.id != id))
    };
    let is_outdated = |name: &str| {
        let node = view.named(name).and_then(|pod| pod.node.as_ref());
        node.is_some_and(|node| node.ready.reason == OUTDATED)
    };

    let own = (survivor.role != NodeRole::Learner).then_some((&survivor.name, survivor.id));
    let voters = own.into_iter().chain(voters.map(|it| (&it.name, it.id)));
    let lost = voters.filter(|(name, id)| replaced(name, *id) || is_outdated(name));
    let lost: Vec<String> = lost.map(|(name, _)| name.clone()).collect();
    (count - lost.len() <= count / 2).then_some(lost)
}
