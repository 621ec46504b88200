//! Log compaction: takes a snapshot when the log has grown by `limits.snapshot_log_bytes`, or by more if the state is
//! large. So the log stays bounded, on disk and in memory.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;

use super::Consensus;
use super::lagging::SHARES;
use crate::ticks;

const PERIOD: Duration = Duration::from_millis(100);
/// A node that starts applies its log again, and a short entry for a large room takes long. So each stanza that the server
/// itself has queued counts like so many bytes of log.
const REPLY_BYTES: u64 = 16;
/// Writing a user or a session into a snapshot takes about a third of the time that so many bytes of stanzas take.
const RECORD_BYTES: u64 = 512;

/// So many bytes in queues count like a record. Large stanzas that are under way are in each snapshot, and must be a small part of what is written.
const QUEUED_BYTES: u64 = RECORD_BYTES / 16;

/// Bytes of log after which the next snapshot is due.
fn enough(configured: u64, snapshot: u64, records: u64) -> u64 {
    // Otherwise a busy node with many of them would do little else. A slow member may need as much log anyway.
    let worth = (records * RECORD_BYTES).clamp(configured, SHARES * configured);
    // A large snapshot takes long to write.
    worth.max(snapshot / 2)
}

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
        let (replies, records) = {
            let router = consensus.applied.router();
            let records = router.user_count() + router.sessions().len();
            (
                router.ledger().replies,
                records as u64 + router.queued_bytes() / QUEUED_BYTES,
            )
        };
        let enough = enough(
            consensus.timing.snapshot_log_bytes,
            consensus.receiver.store().len(),
            records,
        );
        if at_snapshot.0 != snapshot {
            at_snapshot = (snapshot, replies);
        }
        let work = replies.saturating_sub(at_snapshot.1) * REPLY_BYTES;
        if consensus.log.bytes_since(snapshot) + work > enough
            && consensus.comparison.may_compact()
            && !consensus.lagging.needs_log(snapshot)
            && consensus.raft.trigger().snapshot().await.is_err()
        {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_large_state_is_written_less_often_and_the_log_stays_bounded() {
        for (snapshot_mib, records, log_mib) in [
            (0, 0, 8),
            (2, 10_000, 8),
            (6, 50_000, 24),
            (19, 100_000, 48),
            (95, 500_000, 64),
            (400, 10, 200),
        ] {
            assert_eq!(
                super::enough(8 << 20, snapshot_mib << 20, records) >> 20,
                log_mib,
                "{records} users and sessions"
            );
        }
    }
}
