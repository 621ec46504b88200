//! Temporary copies of a source or an export, which contain passwords and can be large.

use std::fs::{self, File, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// A folder that only its owner can open, and that vanishes with this value or this process.
#[derive(Debug)]
pub struct Scratch {
    folder: TempDir,
    /// Deletes the folder when its standard input closes. A killed process runs no code, and
    /// readers of archives and of SQLite need files that have names.
    remover: Option<Child>,
    /// Shows other processes that the folder is in use.
    _lock: File,
}

impl Scratch {
    /// Creates a folder in `parent`.
    ///
    /// # Errors
    /// It cannot be created.
    pub fn new(parent: &Path) -> io::Result<Self> {
        remove_abandoned(parent);
        let folder = tempfile::Builder::new()
            .prefix(PREFIX)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent)?;
        let lock = File::open(folder.path())?;
        // If the file system has no locks, nobody else gets one either.
        let _ = lock.lock();

        // In its own group, it does not get the signals of the terminal.
        let remover = Command::new("/bin/sh")
            .args(["-c", r#"trap '' HUP INT TERM; read -r _; rm -rf -- "$0""#])
            .arg(folder.path())
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        // A container may have no shell.
        let remover = remover.ok();
        Ok(Self {
            folder,
            remover,
            _lock: lock,
        })
    }

    /// Where it is.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // Waiting closes its standard input first. If it fails, `folder` still deletes itself.
        let _ = self.remover.as_mut().map(Child::wait);
    }
}

/// Deletes the folders that no remover has deleted, as after a power loss.
fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let path = entry.path();
        let is_scratch = entry.file_name().to_string_lossy().starts_with(PREFIX)
            && entry.file_type().is_ok_and(|it| it.is_dir());
        // A new folder is empty until it is locked.
        if is_scratch
            && fs::read_dir(&path).is_ok_and(|mut it| it.next().is_some())
            && File::open(&path).is_ok_and(|it| it.try_lock().is_ok())
        {
            let _ = fs::remove_dir_all(&path);
        }
    }
}

/// A source that ends with an error before its copy fills the temporary directory.
pub(crate) struct WhileSpaceLasts<R> {
    source: R,
    unchecked_bytes: usize,
}

impl<R> WhileSpaceLasts<R> {
    pub(crate) const fn new(source: R) -> Self {
        Self {
            source,
            unchecked_bytes: 0,
        }
    }
}

impl<R: Read> Read for WhileSpaceLasts<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unchecked_bytes >= CHECK_INTERVAL_BYTES {
            require_space(self.unchecked_bytes)?;
            self.unchecked_bytes = 0;
        }
        let length = self.source.read(buffer)?;
        self.unchecked_bytes += length;
        Ok(length)
    }
}

/// Fails unless so many more bytes leave a reserve in the temporary directory. A node may use the
/// same disk.
pub(crate) fn require_space(bytes: usize) -> io::Result<()> {
    let disk = rustix::fs::statvfs(tempfile::env::temp_dir())?;
    let reserve = MAX_RESERVE_BYTES.min(disk.f_blocks.saturating_mul(disk.f_frsize) / 10);
    if disk.f_bavail.saturating_mul(disk.f_frsize) >= reserve + bytes as u64 {
        return Ok(());
    }

    let text = format!("the last {} MiB of the disk must stay free", reserve >> 20);
    Err(io::Error::new(io::ErrorKind::StorageFull, text))
}

const PREFIX: &str = ".xmpp-scratch-";
const CHECK_INTERVAL_BYTES: usize = 256 << 10;
/// A smaller disk keeps a tenth free.
const MAX_RESERVE_BYTES: u64 = 1 << 30;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_folder_replaces_only_the_abandoned_ones() -> io::Result<()> {
        let parent = tempfile::tempdir()?;
        let used = Scratch::new(parent.path())?;
        let abandoned = parent.path().join(format!("{PREFIX}old"));
        let other = parent.path().join("other");
        for folder in [used.path(), &abandoned, &other] {
            fs::create_dir_all(folder.join("source"))?;
        }

        let _new = Scratch::new(parent.path())?;
        assert!(used.path().exists() && other.exists() && !abandoned.exists());
        Ok(())
    }
}
