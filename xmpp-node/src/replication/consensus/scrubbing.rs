//! Removes erased text from the log and the snapshot, which a quiet cluster would otherwise keep for months.
//!
//! The state says at which entry the journal has dropped the last erasure of a whole collection. It also says which entry last
//! removed a user. From then on no snapshot has that data.
//! Each node then begins a new segment, takes a snapshot that covers the older ones, and purges them.
//!
//! Bounds: at most once in [`PAUSE`].

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use tokio::time::sleep;
use tracing::debug;
use xmpp_core::modules::incarnation;
use xmpp_core::modules::store::journal;

use super::Consensus;
use crate::runtime::ticks;

const PERIOD: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_secs(30);

/// Runs until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut done = consensus.log.purged().unwrap_or(0);
    loop {
        ticks::next(PERIOD).await;
        let erased_at = {
            let router = consensus.applied.router();
            journal(&router)
                .erased_at()
                .max(incarnation::removed_at(&router))
        };
        // Without the entry, no new member and no other release can apply a step that was skipped.
        let erased_at = erased_at.max(consensus.applied.guard().last_skipped());
        if erased_at > done {
            if scrub(&consensus).await.is_none() {
                return;
            }
            done = erased_at;
            sleep(PAUSE).await;
        }
    }
}

async fn scrub(consensus: &Consensus) -> Option<()> {
    consensus.log.begin_segment().await.ok()?;
    let mut through = u64::MAX;
    loop {
        // Entries that were not committed may have been truncated since.
        through = through.min(consensus.log.last_log_id().map_or(0, |it| it.index));
        let snapshot = consensus
            .raft
            .data_metrics()
            .borrow_watched()
            .snapshot
            .map(|it| it.index);
        if consensus.log.purged() >= Some(through) {
            debug!(through, "erased content was purged from the log");
            return Some(());
        }
        if consensus.comparison.may_compact() && !consensus.lagging.needs_log(snapshot) {
            match snapshot >= Some(through) {
                true => consensus.raft.trigger().purge_log(through).await.ok()?,
                false => consensus.raft.trigger().snapshot().await.ok()?,
            }
        }
        // Meanwhile members that are a little behind get these entries, and need no snapshot.
        sleep(PERIOD).await;
    }
}
