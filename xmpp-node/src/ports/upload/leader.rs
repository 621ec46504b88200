//! What the leader does for the bucket: it signs the URLs of slots, and deletes objects. Both wait
//! in the replicated state until a command ends them, so the next leader goes on with them, and a
//! former one does no harm.

use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::time::sleep;
use tracing::warn;
use xmpp_base::runtime::ticks;
use xmpp_core::backoff;
use xmpp_core::modules::upload::{Command, Deletion, Keys, uploads};
use xmpp_node_api::status::NodeRole;
use xmpp_replication::consensus::handover::LeaderDuty;

use super::Files;
use super::bucket::Bucket;
use crate::gate::{self, Pass};

/// The least time between two checks of the state, while this node leads a cluster with a bucket.
const SIGNING_PERIOD: Duration = Duration::from_millis(20);
/// The least time between two checks of the state on any other node, and between those for
/// deletions.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest wait after deletions that have failed. It begins at [`CHECK_INTERVAL`] and doubles.
const MAX_PAUSE: Duration = Duration::from_secs(300);
/// The most signatures of one check.
const MAX_SIGNATURES: usize = 32;
/// The most requests for deletions that are under way.
const MAX_DELETIONS: usize = 4;

impl Files {
    /// Does the leader's work whenever this node leads, and keeps the metrics up to date. It rests
    /// while the log does not grow.
    pub(crate) async fn run(self: Arc<Self>) {
        tokio::join!(
            self.sign_slots(),
            self.delete_objects(),
            self.follow_defaults()
        );
    }

    async fn sign_slots(&self) {
        let mut applied = self.context.applied.index();
        let mut leadership = self.consensus.leadership();
        // The senders live as long as this does.
        while applied.changed().await.is_ok() {
            self.context
                .metrics
                .upload
                .observe(&self.context.applied.router());
            let Some((pass, bucket, keys)) = self.led_bucket() else {
                // Slots may wait already when this node becomes the leader.
                tokio::select! {
                    () = ticks::next(CHECK_INTERVAL) => {}
                    Ok(()) = leadership.changed() => applied.mark_changed(),
                }
                continue;
            };
            let unsigned: Vec<_> = {
                let router = self.context.applied.router();
                let slots = uploads(&router)
                    .slots()
                    .iter()
                    .filter(|(_, it)| it.head.in_bucket);
                slots
                    .take(MAX_SIGNATURES)
                    .map(|(file, it)| (*file, it.head.clone()))
                    .collect()
            };
            let mut last = 0;
            for (file, head) in unsigned {
                let url = bucket.put_url(pass, &keys.object(file), &head);
                last = self
                    .context
                    .proposals
                    .propose(&Command::Sign(file, url.into()).into());
            }
            self.context.applied.wait_for(last).await;
            sleep(SIGNING_PERIOD).await;
        }
    }

    async fn delete_objects(&self) {
        let mut applied = self.context.applied.index();
        let mut failures = 0;
        while applied.changed().await.is_ok() {
            sleep(backoff::delay(CHECK_INTERVAL, MAX_PAUSE, failures)).await;
            let next = || {
                let router = self.context.applied.router();
                let state = uploads(&router);
                let first = state.deletions().first().copied();
                first.filter(|_| state.held_deletions().is_none())
            };
            while let Some((deletion, (pass, bucket, keys))) =
                next().and_then(|it| Some((it, self.led_bucket()?)))
            {
                let deleted = delete(pass, &bucket, keys, deletion).await;
                self.consensus
                    .note_duty(LeaderDuty::Bucket, deleted.is_err());
                if let Err(fault) = deleted {
                    self.context.metrics.upload.deletion_failed();
                    failures += 1;
                    warn!(
                        fault,
                        "cannot delete files in the bucket; the leader will retry"
                    );
                    applied.mark_changed();
                    break;
                }
                failures = 0;
                let request = self
                    .context
                    .proposals
                    .propose(&Command::Deleted(deletion).into());
                self.context.applied.wait_for(request).await;
            }
        }
    }

    /// The bucket, if there is one, this node leads, and it may write there.
    fn led_bucket(&self) -> Option<(Pass, Arc<Bucket>, Keys)> {
        let keys = uploads(&self.context.applied.router()).keys()?;
        let pass = gate::pass(&self.context.applied.router()).ok()?;
        (self.consensus.leadership().borrow().role == NodeRole::Leader).then_some(())?;
        Some((pass, self.bucket.get(&self.context)?, keys))
    }
}

/// Lists and deletes until no object of a deletion is left.
async fn delete(pass: Pass, bucket: &Bucket, keys: Keys, deletion: Deletion) -> Result<(), String> {
    let (prefix, end) = keys.objects(deletion);
    let mut deleted = Vec::new();
    loop {
        let mut listed = bucket.list(&prefix).await?;
        listed.retain(|key| *key < end);
        if listed.is_empty() {
            return Ok(());
        }
        if listed == deleted {
            return Err("the bucket still lists deleted objects".to_owned());
        }
        let each =
            stream::iter(listed.clone()).map(|key| async move { bucket.delete(pass, &key).await });
        each.buffer_unordered(MAX_DELETIONS)
            .try_collect::<()>()
            .await?;
        deleted = listed;
    }
}
