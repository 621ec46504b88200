//! Finds damage in the snapshot and the log while the node can still repair it.
//!
//! A running node has its state and all entries in memory, so it writes a damaged file again
//! without a quorum. A starting node has only the files, and must refuse them. So they are verified
//! periodically, and before the node gives up its memory for a planned stop or a recovery.
//!
//! Bounds: reads [`BYTES_PER_SECOND`] on average, and holds one segment in memory.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use xmpp_base::security::identity::IdentityError;
use xmpp_base::{error, warn};

use super::Consensus;
use super::log::LogError;
use super::snapshot::StoreError;
use super::state_machine::run_blocking;

/// Whether a node has ended with this error because its files are damaged or missing. Every
/// further start fails too, until an administrator replaces the member.
#[must_use]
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
        let pause = Duration::from_secs(consensus.file_bytes() / BYTES_PER_SECOND);
        sleep(pause.max(MIN_PAUSE)).await;
        consensus.repair_files().await;
    }
}

impl Consensus {
    /// Verifies the snapshot and the log, and returns when any damage is repaired. It logs errors.
    pub async fn repair_files(self: &Arc<Self>) {
        if let Err(error) = self.try_repair_files().await {
            warn!(%error, "cannot verify or repair the snapshot and the Raft log");
        }
    }

    /// As [`Self::repair_files`], unless the files are so large that reading them would delay a
    /// stop.
    pub async fn repair_files_before_stop(self: &Arc<Self>, limit: Duration) {
        if self.file_bytes() <= MAX_BYTES_AT_STOP {
            let _ = timeout(limit, self.repair_files()).await;
        }
    }

    pub(super) fn report_damage(&self, file: &Path) {
        self.metrics.damaged_files.inc();
        error!(file = %file.display(), "a file is damaged or missing, and is rewritten from memory; check the disk");
    }

    async fn try_repair_files(self: &Arc<Self>) -> io::Result<()> {
        let this = Arc::clone(self);
        run_blocking(move || this.receiver.store().verify()).await?;

        if let Some(segment) = self.log.damaged_segment().await? {
            self.report_damage(&segment);
            self.log.rewrite().await?;
        }

        // `compaction` replaces the snapshot.
        while self.receiver.store().is_damaged() {
            if let Ok(fatal) = timeout(POLL_PERIOD, self.failed()).await {
                return Err(io::Error::other(fatal));
            }
        }
        Ok(())
    }

    fn file_bytes(&self) -> u64 {
        self.snapshot_bytes() + self.log_bytes()
    }
}

const MIN_PAUSE: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND: u64 = 256 << 10;
/// A slow disk reads this in a few seconds.
const MAX_BYTES_AT_STOP: u64 = 256 << 20;
const POLL_PERIOD: Duration = Duration::from_millis(50);
