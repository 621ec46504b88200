//! File operations that the log and the snapshot share to find and repair damage.

use std::fs::{self, File};
use std::io;
use std::num::NonZeroU64;
use std::path::Path;

use rustix::io::Errno;
use xmpp_base::security::identity::sync_parent;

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

/// Whether a failed read means that the content is lost. If the process only lacks resources or
/// permissions, writing the file again would fail too, and end the node.
pub(super) fn is_lost(error: &io::Error) -> bool {
    use io::ErrorKind::{OutOfMemory, PermissionDenied};

    !matches!(error.kind(), OutOfMemory | PermissionDenied)
        && !matches!(
            Errno::from_io_error(error),
            Some(Errno::MFILE | Errno::NFILE)
        )
}
