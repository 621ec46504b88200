//! Decides which cluster is updated automatically next. One is updated after another, in all
//! namespaces, so that an update that fails harms only one of them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::model::cluster::Cluster;

/// Time after the start of the operator in which no update begins. A cluster whose pods were being
/// replaced when the last operator stopped acquires the lock again meanwhile.
const SETTLING_DELAY: Duration = Duration::from_secs(30);

/// The lock that a cluster holds during its automatic update. Clones share it.
#[derive(Clone, Debug)]
pub struct UpdateLock {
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
    Pending,
    /// The cluster's pods are being replaced.
    Rolling,
    /// A member is not healthy.
    Recovering,
    /// The cluster's members are healthy, and no update is pending.
    Idle,
}

impl Default for UpdateLock {
    fn default() -> Self {
        Self {
            holder: Arc::default(),
            since: Instant::now(),
        }
    }
}

impl UpdateLock {
    /// Whether a cluster may update itself now.
    ///
    /// # Errors
    /// What it waits for, in words.
    pub(super) fn try_acquire(&self, cluster: &Cluster, progress: Progress) -> Result<(), String> {
        let mut holder = self.holder.lock();
        match (holder.as_ref(), progress) {
            (Some(other), _) if other.uid != cluster.uid => {
                let Holder {
                    namespace, name, ..
                } = other;
                return Err(format!("once {namespace}/{name} is updated"));
            }
            (Some(_), Progress::Idle) => *holder = None,
            (None, Progress::Pending) if self.since.elapsed() < SETTLING_DELAY => {
                return Err("once the operator has checked all clusters".to_owned());
            }
            (None, Progress::Pending | Progress::Rolling) => {
                *holder = Some(Holder {
                    uid: cluster.uid.clone(),
                    namespace: cluster.names.namespace.clone(),
                    name: cluster.names.cluster.clone(),
                });
            }
            (Some(_), Progress::Pending | Progress::Rolling | Progress::Recovering)
            | (None, Progress::Recovering | Progress::Idle) => {}
        }
        Ok(())
    }

    /// Releases the lock if this cluster holds it: the cluster is hibernated or paused, or no
    /// longer updates itself.
    pub(in crate::reconcile) fn release(&self, cluster: &Cluster) {
        let mut holder = self.holder.lock();
        holder.take_if(|holder| holder.uid == cluster.uid);
    }

    /// Forgets the clusters of a namespace, or of all, except those with these unique ids.
    pub(in crate::reconcile) fn keep_only(&self, namespace: Option<&str>, uids: &BTreeSet<String>) {
        let mut holder = self.holder.lock();
        holder.take_if(|holder| {
            let served = namespace.is_none_or(|namespace| namespace == holder.namespace);
            served && !uids.contains(&holder.uid)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::Progress::{Idle, Pending, Recovering, Rolling};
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
        let lock = UpdateLock::default();
        tokio::time::advance(SETTLING_DELAY).await;
        let may = |cluster, progress| lock.try_acquire(cluster, progress).is_ok();
        assert!(may(&two, Idle), "it has nothing to do");
        assert!(may(&two, Recovering), "it has nothing to do either");
        assert!(may(&one, Pending));
        let other = lock
            .try_acquire(&two, Pending)
            .expect_err("the first has its turn");
        assert!(other.contains("a/xmpp"), "{other}");
        assert!(may(&one, Rolling), "its members are being replaced");
        assert!(may(&one, Recovering), "the last one is about to be well");
        assert!(!may(&two, Pending));
        assert!(may(&one, Idle), "it is done");
        assert!(may(&two, Pending));
        lock.keep_only(Some("a"), &BTreeSet::new());
        assert!(!may(&one, Pending), "the other is in another namespace");
        lock.keep_only(Some("b"), &BTreeSet::new());
        assert!(may(&one, Pending), "the other one was deleted");
        lock.release(&one);
        assert!(may(&two, Pending), "the first one sleeps");
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_operator_first_goes_on_with_what_the_last_one_began() {
        let (one, two) = two();
        let lock = UpdateLock::default();
        assert!(lock.try_acquire(&two, Pending).is_err());
        assert!(lock.try_acquire(&one, Rolling).is_ok());
        tokio::time::advance(SETTLING_DELAY).await;
        assert!(lock.try_acquire(&two, Pending).is_err());
        assert!(lock.try_acquire(&one, Idle).is_ok());
        assert!(lock.try_acquire(&two, Pending).is_ok());
    }
}
