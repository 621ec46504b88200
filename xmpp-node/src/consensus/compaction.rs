//! Log compaction: takes a snapshot when the log has grown by `limits.snapshot_log_bytes`, or by half of the last
//! snapshot if that is more. So the log stays bounded, on disk and in memory.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;

use super::Consensus;
use crate::ticks;

const PERIOD: Duration = Duration::from_millis(100);
/// A node that starts applies its log again, and a short entry for a large room takes long. So each stanza that the server
/// itself has queued counts like so many bytes of log.
const REPLY_BYTES: u64 = 16;

/// Compacts the log, until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut tick = ticks::every(PERIOD);
    let mut at_snapshot = (None, 0);
    loop {
        tick.tick().await;
        let snapshot = consensus
            .raft
            .data_metrics()
            .borrow_watched()
            .snapshot
            .map(|log_id| log_id.index);
        // A member that receives a snapshot needs the entries after it next, and another snapshot would purge them. A
        // large one takes long to send, so it must not be followed too soon.
        let enough = consensus
            .timing
            .snapshot_log_bytes
            .max(consensus.receiver.store().len() / 2);
        let replies = consensus.applied.router().ledger().replies;
        if at_snapshot.0 != snapshot {
            at_snapshot = (snapshot, replies);
        }
        let work = replies.saturating_sub(at_snapshot.1) * REPLY_BYTES;
        if consensus.log.bytes_since(snapshot) + work > enough
            && consensus.raft.trigger().snapshot().await.is_err()
        {
            return;
        }
    }
}
