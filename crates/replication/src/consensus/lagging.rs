//! Bounds what the leader keeps of its log for a slow member.
//!
//! openraft purges no entry that is on its way to a member. The log is in memory, so a member that
//! receives entries more slowly than they are written would make it grow without a limit. If a
//! member lacks more than [`Lagging::is_too_long`] allows, the leader ends the stream of entries to
//! it. openraft then purges the log, and sends the member a snapshot instead.
//!
//! The bound is [`MAX_LAG_SHARES`] times `limits.snapshot_log_bytes` plus the size of the snapshot,
//! which counts twice up to [`DOUBLED_SHARES`] times the setting. A healthy member never reaches
//! it, even after it has received a snapshot: during that transfer the log grows by much less than
//! the size of the snapshot. The snapshot waits behind the entries that were sent before it, so
//! [`Lagging::window_bytes`] limits those to a part of the bound.
//!
//! openraft keeps no entries for a member that is receiving a snapshot, although it needs them
//! next. So within the same bound the leader takes no new snapshot while it sends one, which would
//! purge them, and does not begin to send one that it is replacing.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::log::LogReader;
use super::raft::KEPT_ENTRIES;
use super::snapshot::SnapshotStore;

/// The multiple of `limits.snapshot_log_bytes` that a member may lack, besides the snapshot.
pub(super) const MAX_LAG_SHARES: u64 = 8;

/// The multiple of `limits.snapshot_log_bytes` up to which the snapshot counts twice.
const DOUBLED_SHARES: u64 = 32;

/// Time for the stream of entries to begin after a snapshot was sent.
const STREAM_START_TIMEOUT: Duration = Duration::from_millis(500);

/// Judges how far members are behind.
#[derive(Debug, Clone)]
pub(super) struct Lagging {
    log: LogReader,
    snapshots: Arc<SnapshotStore>,
    snapshot_log_bytes: u64,
    sending: Arc<Mutex<Sending>>,
}

/// The transfers of snapshots.
#[derive(Debug, Default)]
struct Sending {
    /// Each running transfer holds a clone.
    running: Arc<()>,
    /// When a snapshot was last seen on its way.
    to_member: Option<Instant>,
    to_voter: Option<Instant>,
    /// The last index of the snapshot whose successor is being taken.
    replaced: Option<u64>,
}

impl Lagging {
    pub(super) fn new(
        log: LogReader,
        snapshots: Arc<SnapshotStore>,
        snapshot_log_bytes: u64,
    ) -> Self {
        Self {
            log,
            snapshots,
            snapshot_log_bytes,
            sending: Arc::default(),
        }
    }

    /// Runs beside the transfer of the snapshot that covers the entries up to `covered`. Returns
    /// only if that is being replaced, and then at once. openraft tries again with the newest
    /// snapshot.
    pub(super) async fn sending(&self, covered: Option<u64>, to_voter: bool) {
        if covered.is_some() && self.sending.lock().replaced == covered {
            return;
        }
        let _running = Arc::clone(&self.sending.lock().running);
        loop {
            // An attempt to reach a member that is away is over before this.
            sleep(STREAM_START_TIMEOUT / 2).await;
            let mut sending = self.sending.lock();
            sending.to_member = Some(Instant::now());
            if to_voter {
                sending.to_voter = sending.to_member;
            }
        }
    }

    /// Whether a member is about to need the entries after the snapshot, which covers those up to
    /// `covered`.
    pub(super) fn needs_log(&self, covered: Option<u64>) -> bool {
        let is_sending = Arc::strong_count(&self.sending.lock().running) > 1;
        (is_sending || is_recent(self.sending.lock().to_member))
            && self.log.bytes_since(covered) <= self.bound(self.snapshots.len())
    }

    /// Whether the log has reached the bound. Only a new snapshot lets the leader shorten it.
    pub(super) fn is_log_full(&self) -> bool {
        self.log.bytes_in_memory() > self.bound(self.snapshots.len())
    }

    /// Records the last index of the snapshot that is being replaced, if one is.
    pub(super) fn set_replaced(&self, covered: Option<u64>) {
        self.sending.lock().replaced = covered;
    }

    /// Whether a snapshot is on its way to a voter, or has just arrived.
    pub(super) fn is_sending_to_voter(&self) -> bool {
        is_recent(self.sending.lock().to_voter)
    }

    fn bound(&self, snapshot_bytes: u64) -> u64 {
        let configured = self.snapshot_log_bytes;
        MAX_LAG_SHARES * configured
            + snapshot_bytes
            + snapshot_bytes.min(DOUBLED_SHARES * configured)
    }

    /// The bytes of entries that may be in flight to one member.
    pub(super) fn window_bytes(&self) -> u32 {
        u32::try_from(MAX_LAG_SHARES / 2 * self.snapshot_log_bytes).unwrap_or(u32::MAX)
    }

    /// Whether a member shall get the snapshot, as it has only the entries up to `held`, or none.
    pub(super) fn is_too_long(&self, held: Option<u64>) -> bool {
        let Some((meta, data)) = self.snapshots.kept() else {
            return false;
        };
        let covered = meta.last_log_id.map_or(0, |last| last.index);
        // openraft keeps the last entries of a snapshot, and purges no small groups of entries.
        let has_more = covered > held.unwrap_or(0) + 2 * KEPT_ENTRIES;
        has_more && self.log.bytes_since(held) > self.bound(data.len())
    }
}

fn is_recent(sent: Option<Instant>) -> bool {
    sent.is_some_and(|at| at.elapsed() < STREAM_START_TIMEOUT)
}
