//! With SQLite, each member has the store on its volume, and a new member needs time to copy it.
//! Members could so be replaced until no store is left, while Raft is healthy all the time. The
//! leader refuses that too; here the plan waits before it drains a pod, and guards the volumes of
//! those that are no longer members.

use super::{Next, Step, Waiting, wait};
use crate::members::view::{Group, Pod, View};

/// Turns a step that would cost the cluster a store which it still needs into a wait.
pub(super) fn guard(view: &View, group: &Group, next: Next) -> Next {
    if !view.has_embedded_store() {
        return next;
    }

    let stores = Stores { view, group };
    let is_surplus = |pod: &Pod| pod.ordinal >= view.desired;
    let obstacle = match (&next.0, next.0.pod().and_then(|name| view.named(name))) {
        (Step::ChangeVoters { .. }, _) => stores.deletion_obstacle(is_surplus),
        (Step::Drain { .. }, Some(pod)) if is_surplus(pod) => stores.deletion_obstacle(is_surplus),
        (Step::Drain { .. } | Step::Restart { .. }, Some(pod)) if !pod.replace => {
            stores.restart_obstacle(pod)
        }
        (Step::Drain { .. } | Step::Remove { .. } | Step::Replace { .. }, Some(pod)) => {
            stores.deletion_obstacle(|it| it.name == pod.name)
        }
        (Step::DeleteVolume { claim, .. }, _) => {
            let incomplete = stores.incomplete_stores(|_| false).into_iter().next();
            incomplete.map(|incomplete| {
                format!(
                    "PersistentVolumeClaim {claim} of a removed member is kept because {incomplete}"
                )
            })
        }
        _ => None,
    };
    obstacle.map_or(next, |why| wait(Waiting::Stores, why))
}

struct Stores<'a> {
    view: &'a View,
    group: &'a Group,
}

impl Stores<'_> {
    /// The journal needs a majority of complete stores. Restarting a member with an incomplete
    /// store does not reduce their number.
    fn restart_obstacle(&self, pod: &Pod) -> Option<String> {
        if !pod.has_complete_store() {
            return None;
        }
        let incomplete_stores = self.incomplete_stores(|it| it.name == pod.name);
        let incomplete = incomplete_stores.first()?;
        let has_majority = incomplete_stores.len() + 1 < self.group.voters().count().div_ceil(2);
        (!has_majority).then(|| format!("{} needs a restart, but {incomplete}", pod.name))
    }

    /// Why the pods that `is_leaving` chooses must keep their volumes.
    fn deletion_obstacle(&self, is_leaving: impl Fn(&Pod) -> bool) -> Option<String> {
        let is_ours = |pod: &&Pod| pod.node.is_none() || pod.cluster_id() == self.view.record.id();
        let leaving = self
            .view
            .pods
            .iter()
            .filter(|pod| is_leaving(pod))
            .filter(is_ours);
        let leaving = leaving.max_by_key(|pod| pod.has_complete_store())?;

        let incomplete_stores = self.incomplete_stores(&is_leaving);
        // A store that is full, has failed or does not answer may still be the best one.
        let is_best =
            !leaving.claim_deleted && incomplete_stores.len() == self.staying(&is_leaving).count();
        let is_needed = !incomplete_stores.is_empty() && (leaving.has_complete_store() || is_best);
        is_needed.then(|| {
            format!(
                "the volume of {} is due for deletion, but {}",
                leaving.name,
                incomplete_stores.join(", and ")
            )
        })
    }

    /// The voters without those that `is_leaving` chooses, each with its pod.
    fn staying(
        &self,
        is_leaving: impl Fn(&Pod) -> bool,
    ) -> impl Iterator<Item = (&str, Option<&Pod>)> {
        let voters = self
            .group
            .voters()
            .map(|it| (it.name.as_str(), self.view.named(&it.name)));
        voters.filter(move |(_, pod)| !pod.is_some_and(&is_leaving))
    }

    /// A sentence for each [staying](Self::staying) voter whose store is not complete.
    fn incomplete_stores(&self, is_leaving: impl Fn(&Pod) -> bool) -> Vec<String> {
        let lacking = self
            .staying(is_leaving)
            .filter(|(_, pod)| !pod.is_some_and(Pod::has_complete_store));
        let words = |pod: Option<&Pod>| {
            pod.and_then(Pod::store)
                .map_or("is not known to be complete", |it| it.state.words())
        };
        lacking
            .map(|(name, pod)| format!("the store of {name} {}", words(pod)))
            .collect()
    }
}
