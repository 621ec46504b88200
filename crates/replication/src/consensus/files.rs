//! File operations that the log and the snapshot share to find and repair damage.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::num::NonZeroU64;
use std::path::Path;
use std::time::Duration;

use rustix::io::Errno;
use tokio_util::sync::CancellationToken;
use xmpp_base::security::identity::sync_parent;

/// How a file is read to verify it. The default is at full speed.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadThrottle {
    /// The time after each [`STEP_BYTES`] in which the disk is left to the log.
    pub(super) pause: Duration,
    /// Ends the read. A process cannot exit before its blocking work has ended.
    pub(super) cancel: CancellationToken,
}

impl ReadThrottle {
    pub(super) fn copy(&self, mut from: impl Read, to: &mut impl Write) -> io::Result<()> {
        while io::copy(&mut from.by_ref().take(STEP_BYTES), to)? == STEP_BYTES {
            if self.cancel.is_cancelled() {
                return Err(io::ErrorKind::Interrupted.into());
            }
            std::thread::sleep(self.pause);
        }
        Ok(())
    }
}

/// Fails unless a repair of so many bytes leaves space for the log. A failed append would end the
/// node, whose memory may be the only intact copy.
pub(super) fn require_space(dir: &Path, bytes: u64) -> io::Result<()> {
    create_missing_dir(dir)?;
    if xmpp_base::system::free_bytes(dir)? < bytes + SPARE_BYTES {
        return Err(io::ErrorKind::StorageFull.into());
    }
    Ok(())
}

/// Creates a directory again if it was deleted while the node runs. Its parent must exist.
pub(super) fn create_missing_dir(dir: &Path) -> io::Result<()> {
    if dir.is_dir() {
        return Ok(());
    }
    fs::create_dir(dir)?;
    sync_parent(dir)
}

/// Drops a file, or its first `bytes`, from the page cache, which would hide damage on the disk.
pub(super) fn evict(file: &File, bytes: Option<NonZeroU64>) {
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::fadvise(file, 0, bytes, rustix::fs::Advice::DontNeed);
    #[cfg(not(target_os = "linux"))]
    let _ = (file, bytes);
}

/// Whether a failed read means that the content is lost, and not that the process lacks resources
/// or permissions.
pub(super) fn is_lost(error: &io::Error) -> bool {
    use io::ErrorKind::{Interrupted, OutOfMemory, PermissionDenied};

    !matches!(error.kind(), Interrupted | OutOfMemory | PermissionDenied)
        && !matches!(
            Errno::from_io_error(error),
            Some(Errno::MFILE | Errno::NFILE)
        )
}

const STEP_BYTES: u64 = 1 << 20;
const SPARE_BYTES: u64 = 16 << 20;
