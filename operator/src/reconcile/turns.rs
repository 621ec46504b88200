//! Decides which cluster is updated automatically next. One is updated after another, in all
//! namespaces, so that an update that fails harms only one of them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::model::cluster::Cluster;

/// Time after the start of the operator in which no update begins. A cluster whose pods were being
/// replaced when the last operator stopped takes its turn back meanwhile.
const SETTLING: Duration = Duration::from_secs(30);

/// The turn. Clones share it.
#[derive(Clone, Debug)]
pub struct Turns {
    holder: Arc<Mutex<Option<Holder>>>,
    since: Instant,
}

#[derive(Clone, Debug)]
struct Holder {
    uid: String,
    namespace: String,
    name: String,
}

/// How far a cluster is with an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// An update waits for it.
    Waits,
    /// Its pods are being replaced.
    Rolls,
    /// A member is not well.
    Recovers,
    /// Its members are well, and nothing waits.
    Rests,
}

impl Default for Turns {
    fn default() -> Self {
        Self {
            holder: Arc::default(),
            since: Instant::now(),
        }
    }
}

impl Turns {
    /// Whether a cluster may update itself now.
    ///
    /// # Errors
    /// What it waits for, in words.
    pub(super) fn ask(&self, cluster: &Cluster, progress: Progress) -> Result<(), String> {
        let mut holder = self.holder.lock();
        match (holder.as_ref(), progress) {
            (Some(other), _) if other.uid != cluster.uid => {
                let Holder {
                    namespace, name, ..
                } = other;
                return Err(format!("once {namespace}/{name} is updated"));
            }
            (Some(_), Progress::Rests) => *holder = None,
            (None, Progress::Waits) if self.since.elapsed() < SETTLING => {
                return Err("once the operator has checked all clusters".to_owned());
            }
            (None, Progress::Waits | Progress::Rolls) => {
                *holder = Some(Holder {
                    uid: cluster.uid.clone(),
                    namespace: cluster.names.namespace.clone(),
                    name: cluster.names.cluster.clone(),
                });
            }
            (Some(_), Progress::Waits | Progress::Rolls | Progress::Recovers)
            | (None, Progress::Recovers | Progress::Rests) => {}
        }
        Ok(())
    }

    /// Gives the turn of a cluster to others: it sleeps, is paused, or no longer updates itself.
    pub(super) fn give_up(&self, cluster: &Cluster) {
        let mut holder = self.holder.lock();
        holder.take_if(|holder| holder.uid == cluster.uid);
    }

    /// Forgets the clusters of a namespace, or of all, except those with these unique ids.
    pub(super) fn keep_only(&self, namespace: Option<&str>, uids: &BTreeSet<String>) {
        let mut holder = self.holder.lock();
        holder.take_if(|holder| {
            let served = namespace.is_none_or(|namespace| namespace == holder.namespace);
            served && !uids.contains(&holder.uid)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::Progress::{Recovers, Rests, Rolls, Waits};
    use super::*;
    use crate::build::tests::cluster;

    fn two() -> (Cluster, Cluster) {
        let (mut one, mut two) = (cluster("small"), cluster("small"));
        (one.uid, two.uid) = ("1".to_owned(), "2".to_owned());
        (one.names.namespace, two.names.namespace) = ("a".to_owned(), "b".to_owned());
        (one, two)
    }

    #[tokio::test(start_paused = true)]
    async fn clusters_update_themselves_one_after_another() {
        let (one, two) = two();
        let turns = Turns::default();
        tokio::time::advance(SETTLING).await;
        let may = |cluster, progress| turns.ask(cluster, progress).is_ok();
        assert!(may(&two, Rests), "it has nothing to do");
        assert!(may(&two, Recovers), "it has nothing to do either");
        assert!(may(&one, Waits));
        let other = turns.ask(&two, Waits).expect_err("the first has its turn");
        assert!(other.contains("a/xmpp"), "{other}");
        assert!(may(&one, Rolls), "its members are being replaced");
        assert!(may(&one, Recovers), "the last one is about to be well");
        assert!(!may(&two, Waits));
        assert!(may(&one, Rests), "it is done");
        assert!(may(&two, Waits));
        turns.keep_only(Some("a"), &BTreeSet::new());
        assert!(!may(&one, Waits), "the other is in another namespace");
        turns.keep_only(Some("b"), &BTreeSet::new());
        assert!(may(&one, Waits), "the other one was deleted");
        turns.give_up(&one);
        assert!(may(&two, Waits), "the first one sleeps");
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_operator_first_goes_on_with_what_the_last_one_began() {
        let (one, two) = two();
        let turns = Turns::default();
        assert!(turns.ask(&two, Waits).is_err());
        assert!(turns.ask(&one, Rolls).is_ok());
        tokio::time::advance(SETTLING).await;
        assert!(turns.ask(&two, Waits).is_err());
        assert!(turns.ask(&one, Rests).is_ok());
        assert!(turns.ask(&two, Waits).is_ok());
    }
}
