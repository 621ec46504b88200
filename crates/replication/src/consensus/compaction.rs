//! Log compaction: takes a snapshot when the log has grown by `limits.snapshot_log_bytes`, or by
//! more if the state is large. So the log stays bounded, on disk and in memory. The members take
//! [turns](turn). A [damaged](super::damage) snapshot is replaced at once.

mod turn;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use xmpp_base::runtime::ticks;

use super::lagging::MAX_LAG_SHARES;
use super::{Consensus, rpc};
use turn::{Need, Phase, SnapshotSchedule};

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How long another member may take to say whether it goes first.
const TIMEOUT: Duration = Duration::from_millis(200);
/// A node that starts applies its log again, and a short entry for a large room takes long. So each
/// stanza that the server itself has queued counts like so many bytes of log.
const REPLY_BYTES: u64 = 16;
/// Writing a user or a session into a snapshot takes about a third of the time that so many bytes
/// of stanzas take.
const RECORD_BYTES: u64 = 512;

/// Large stanzas that are under way are in each snapshot, and must be a small part of what is
/// written: the log may grow to so many times the bytes in queues.
const PER_QUEUED_BYTE: u64 = 16;

/// What other tasks and members share with [`run`].
#[derive(Debug, Default)]
pub(super) struct Compaction {
    schedule: Mutex<SnapshotSchedule>,
    requested: Mutex<Option<u64>>,
}

impl Compaction {
    /// Asks for a snapshot that covers this entry, however short the log is.
    pub(super) fn request(&self, index: u64) {
        *self.requested.lock() = Some(index);
    }

    /// Tells another member how far this one is with its next snapshot.
    pub(super) fn answer(&self) -> Bytes {
        rpc::encode(&self.schedule.lock().phase)
    }
}

/// Bytes of log after which the next snapshot is due.
fn enough(configured: u64, snapshot: u64, records: u64, queued: u64) -> u64 {
    // The log is in memory, and one recipient that does not read can fill a queue.
    let for_queues = (queued * PER_QUEUED_BYTE).min(MAX_LAG_SHARES / 2 * configured);
    // Otherwise a busy node with many records would do little else. A slow member may need as much
    // log anyway.
    let worth =
        (records * RECORD_BYTES + for_queues).clamp(configured, MAX_LAG_SHARES * configured);
    // At any size, snapshots write at most twice the bytes of the log that they replace.
    worth.max(snapshot / 2)
}

/// Compacts the log, until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut tick = ticks::every(CHECK_INTERVAL);
    let mut at_snapshot = (None, 0);
    let mut was_damaged = false;
    loop {
        tick.tick().await;
        let mut is_next = is_next(&consensus).await;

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
            is_next = false;
            *consensus.compaction.schedule.lock() = SnapshotSchedule::default();
        }
        let work = replies.saturating_sub(at_snapshot.1) * REPLY_BYTES;
        let grown = consensus.log.bytes_since(snapshot) + work;

        let store = consensus.receiver.store();
        let is_damaged = store.is_damaged();
        if is_damaged && !was_damaged {
            consensus.report_damage(&store.path());
        }
        was_damaged = is_damaged;

        // Entries that are kept for a slow member or a rescue are useless without their snapshot.
        let need = if is_damaged {
            Need::Overdue
        } else {
            need(&consensus, snapshot, grown, enough)
        };
        let phase = consensus
            .compaction
            .schedule
            .lock()
            .advance(need, is_next, Instant::now());
        let writes = phase == Phase::Writing;
        consensus.lagging.set_replaced(snapshot.filter(|_| writes));
        if writes && consensus.raft.trigger().snapshot().await.is_err() {
            return;
        }
    }
}

/// The need for a snapshot after the one that covers the entries up to `snapshot`.
fn need(consensus: &Consensus, snapshot: Option<u64>, grown: u64, enough: u64) -> Need {
    let requested = *consensus.compaction.requested.lock();
    let is_requested =
        snapshot < requested && requested <= Some(*consensus.applied.index().borrow());
    let is_due = (is_requested || grown > enough)
        && consensus.comparison.may_compact()
        && !consensus.lagging.needs_log(snapshot);

    if !is_due {
        Need::None
    } else if grown > enough + enough / 2 || consensus.lagging.is_log_full() {
        Need::Overdue
    } else {
        Need::Due
    }
}

/// Whether this member waits for its turn, and no other goes first. It has shown for a whole period
/// that it waits, so two members that ask at once see each other.
async fn is_next(consensus: &Consensus) -> bool {
    if consensus.compaction.schedule.lock().phase != Phase::Waiting {
        return false;
    }

    let ask = |id: u64| async move {
        let link = consensus.peers.link(id).filter(|_| consensus.hears(id))?;
        // The request's own timeout grows with a slow link, and the log would grow meanwhile.
        let request = link.request(rpc::SNAPSHOT_PHASE, Vec::new(), TIMEOUT);
        let answer = timeout(TIMEOUT, request).await.ok()?.ok()?;
        let phase: Phase = rpc::decode("phase", &answer).ok()?;
        Some(phase.goes_first(id, consensus.local.id))
    };
    let answers = join_all(consensus.voters().into_iter().map(ask));
    !answers.await.contains(&Some(true))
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
            (2000, 100_000, 0, 1000),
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
