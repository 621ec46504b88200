//! Finds damage in the snapshot and the log while the node can still repair it.
//!
//! A running node has its state and all entries in memory, so it writes a damaged file again
//! without a quorum. A starting node has only the files, and must refuse them. So they are verified
//! periodically, and before the node gives up its memory for a planned stop or a recovery.
//!
//! Bounds: reads about [`BYTES_PER_SECOND`] on average, and holds one segment in memory.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use xmpp_base::security::identity::IdentityError;
use xmpp_base::{error, warn};

use super::Consensus;
use super::files::ReadThrottle;
use super::log::LogError;
use super::snapshot::StoreError;
use super::state_machine::run_blocking;

/// Whether a node has ended with this error because its files are damaged or missing. Every
/// further start fails too, until an administrator replaces the member.
pub fn is_damage(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        matches!(
            cause.downcast_ref(),
            Some(LogError::Damaged { .. } | LogError::Missing { .. })
        ) || matches!(
            cause.downcast_ref(),
            Some(StoreError::Damaged { .. } | StoreError::Missing { .. })
        ) || matches!(cause.downcast_ref(), Some(IdentityError::Damaged(_)))
    })
}

/// Verifies the files from time to time, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    loop {
        let period = Duration::from_secs(consensus.file_bytes() / BYTES_PER_SECOND);
        // Members that have started together must not keep reading together.
        let percent = 75 + (consensus.process % 25) as u32;
        sleep(period.max(MIN_PERIOD) * percent / 100).await;

        if let Err(error) = consensus.repair_files_with(READ_PAUSE).await {
            warn!(%error, "cannot verify or repair the node's files");
        }
    }
}

impl Consensus {
    /// Verifies the snapshot and the log at full speed, and returns when any damage is repaired.
    ///
    /// # Errors
    /// They cannot be read, or a damaged file cannot be written.
    pub async fn repair_files(self: &Arc<Self>) -> io::Result<()> {
        self.repair_files_with(Duration::ZERO).await
    }

    /// As [`Self::repair_files`], unless the files are so large that reading them would delay a
    /// stop.
    pub async fn repair_files_before_stop(self: &Arc<Self>, limit: Duration) {
        if self.file_bytes() <= MAX_BYTES_AT_STOP
            && let Ok(Err(error)) = timeout(limit, self.repair_files()).await
        {
            warn!(%error, "cannot verify or repair the node's files");
        }
    }

    pub(super) fn report_damage(&self, file: &Path) {
        self.metrics.damaged_files.inc();
        error!(file = %file.display(), "a file is damaged or missing, and is rewritten from memory; check the disk");
    }

    async fn repair_files_with(self: &Arc<Self>, pause: Duration) -> io::Result<()> {
        let throttle = ReadThrottle {
            pause,
            ..ReadThrottle::default()
        };
        let _cancels = throttle.cancel.clone().drop_guard();

        let this = Arc::clone(self);
        let same_pace = throttle.clone();
        run_blocking(move || this.receiver.store().verify(&same_pace)).await?;

        if let Some(segment) = self.log.damaged_segment(throttle).await? {
            self.report_damage(&segment);
            self.log.rewrite().await?;
        }

        // `compaction` replaces the snapshot.
        let store = self.receiver.store();
        let deadline = Instant::now() + REWRITE_TIMEOUT;
        while store.is_damaged() {
            if Instant::now() > deadline && store.writing.age().is_none() {
                return Err(io::Error::other(
                    "the snapshot is damaged and cannot be rewritten",
                ));
            }
            sleep(POLL_PERIOD).await;
        }
        Ok(())
    }

    fn file_bytes(&self) -> u64 {
        self.snapshot_bytes() + self.log_bytes()
    }
}

/// The pause after each MiB of a periodic check.
const READ_PAUSE: Duration = Duration::from_millis(50);
/// How long it may take until a damaged snapshot is being replaced.
const REWRITE_TIMEOUT: Duration = Duration::from_secs(12);
const MIN_PERIOD: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND: u64 = 256 << 10;
/// A slow disk reads this in a few seconds.
const MAX_BYTES_AT_STOP: u64 = 256 << 20;
const POLL_PERIOD: Duration = Duration::from_millis(50);
