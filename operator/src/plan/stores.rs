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
    let is_surplus = |pod: &Pod| pod.ordinal >= view.wanted;
    let obstacle = match (&next.0, next.0.pod().and_then(|name| view.named(name))) {
        (Step::ChangeVoters { .. }, _) => stores.against_loss(is_surplus),
        (Step::Drain { .. }, Some(pod)) if is_surplus(pod) => stores.against_loss(is_surplus),
        (Step::Drain { .. } | Step::Restart { .. }, Some(pod)) if !pod.replace => {
            stores.against_restart(pod)
        }
        (Step::Drain { .. } | Step::Remove { .. } | Step::Replace { .. }, Some(pod)) => {
            stores.against_loss(|it| it.name == pod.name)
        }
        (Step::DeleteVolume { claim, .. }, _) => {
            let lack = stores.lacks(|_| false).into_iter().next();
            lack.map(|lack| {
                format!("PersistentVolumeClaim {claim} of a removed member is kept because {lack}")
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
    /// The journal needs a majority of complete stores. A store that is not complete takes nothing
    /// with it.
    fn against_restart(&self, pod: &Pod) -> Option<String> {
        let lacks = self.lacks(|it| it.name == pod.name);
        let lack = lacks.first().filter(|_| pod.has_complete_store())?;
        let has_majority = lacks.len() + 1 < self.group.voters().count().div_ceil(2);
        (!has_majority).then(|| format!("{} needs a restart, but {lack}", pod.name))
    }

    /// Why the pods that `goes` chooses must keep their volumes.
    fn against_loss(&self, goes: impl Fn(&Pod) -> bool) -> Option<String> {
        let is_ours = |pod: &&Pod| pod.node.is_none() || pod.cluster_id() == self.view.record.id();
        let going = self
            .view
            .pods
            .iter()
            .filter(|pod| goes(pod))
            .filter(is_ours);
        let going = going.max_by_key(|pod| pod.has_complete_store())?;
        let lacks = self.lacks(&goes);
        // A store that is full, has failed or does not answer may still be the best one.
        let is_best = !going.claim_deleted && lacks.len() == self.staying(&goes).count();
        let is_needed = !lacks.is_empty() && (going.has_complete_store() || is_best);
        is_needed.then(|| {
            format!(
                "the volume of {} is due for deletion, but {}",
                going.name,
                lacks.join(", and ")
            )
        })
    }

    /// The voters without those that `goes` chooses, each with its pod.
    fn staying(&self, goes: impl Fn(&Pod) -> bool) -> impl Iterator<Item = (&str, Option<&Pod>)> {
        let voters = self
            .group
            .voters()
            .map(|it| (it.name.as_str(), self.view.named(&it.name)));
        voters.filter(move |(_, pod)| !pod.is_some_and(&goes))
    }

    /// A sentence for each of those voters whose store is not complete.
    fn lacks(&self, goes: impl Fn(&Pod) -> bool) -> Vec<String> {
        let lacking = self
            .staying(goes)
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
