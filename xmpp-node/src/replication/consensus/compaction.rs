//! Log compaction: takes a snapshot when the log has grown by `limits.snapshot_log_bytes`, or by more if the state is
//! large. So the log stays bounded, on disk and in memory.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;

use super::Consensus;
use super::lagging::{MAX_SHARES, SHARES};
use crate::runtime::ticks;

const PERIOD: Duration = Duration::from_millis(100);
/// A node that starts applies its log again, and a short entry for a large room takes long. So each stanza that the server
/// itself has queued counts like so many bytes of log.
const REPLY_BYTES: u64 = 16;
/// Writing a user or a session into a snapshot takes about a third of the time that so many bytes of stanzas take.
const RECORD_BYTES: u64 = 512;

/// Large stanzas that are under way are in each snapshot, and must be a small part of what is written: the log may grow to so
/// many times the bytes in queues.
const PER_QUEUED_BYTE: u64 = 16;

/// Bytes of log after which the next snapshot is due.
fn enough(configured: u64, snapshot: u64, records: u64, queued: u64) -> u64 {
    // The log is in memory, and one recipient that does not read can fill a queue.
    let for_queues = (queued * PER_QUEUED_BYTE).min(SHARES / 2 * configured);
    // Otherwise a busy node with many records would do little else. A slow member may need as much log anyway.
    let worth = (records * RECORD_BYTES + for_queues).clamp(configured, SHARES * configured);
    // A large snapshot takes long to write, but the log must fit in memory.
    worth.max((snapshot / 2).min(MAX_SHARES * configured))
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
        let (replies, records, queued) = {
            let router = consensus.applied.router();
            let records = router.user_count() + router.sessions().len();
            (
                router.ledger().replies,
                records as u64,
                router.queued_bytes(),
            )
        };
        let enough = enough(
            consensus.timing.snapshot_log_bytes,
            consensus.receiver.store().len(),
            records,
            queued,
        );
        if at_snapshot.0 != snapshot {
            at_snapshot = (snapshot, replies);
        }
        let work = replies.saturating_sub(at_snapshot.1) * REPLY_BYTES;
        let is_due = consensus.log.bytes_since(snapshot) + work > enough
            && consensus.comparison.may_compact()
            && !consensus.lagging.needs_log(snapshot);
        consensus.lagging.set_replaced(snapshot.filter(|_| is_due));
        if is_due && consensus.raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_large_state_is_written_less_often_and_the_log_stays_bounded() {
        for (snapshot_mib, records, queued_mib, log_mib) in [
            (0, 0, 0, 8),
            (2, 10_000, 0, 8),
            (6, 50_000, 0, 24),
            (19, 100_000, 0, 48),
            (95, 500_000, 0, 64),
            (400, 10, 0, 200),
            (2000, 100_000, 0, 256),
            (1, 0, 1, 16),
            (16, 0, 16, 32),
        ] {
            assert_eq!(
                super::enough(8 << 20, snapshot_mib << 20, records, queued_mib << 20) >> 20,
                log_mib,
                "{records} users and sessions, {queued_mib} MiB in queues"
            );
        }
    }
}
