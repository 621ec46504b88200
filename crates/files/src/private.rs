//! Writes files that contain secrets.

use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

/// Replaces a file atomically by one that only its owner may read.
///
/// # Errors
/// The file cannot be written.
pub fn write_private(path: &Path, content: &[u8]) -> std::io::Result<()> {
    let mut beside = path.as_os_str().to_owned();
    beside.push(format!(".{}.new", std::process::id()));
    let beside = PathBuf::from(beside);
    // An interrupted process may have left this file.
    let _ = std::fs::remove_file(&beside);
    let write = || {
        let mut file = std::fs::OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&beside)?;
        file.write_all(content)?;
        file.sync_all()?;
        // The owner of the directory runs the program that reads the file, so root gives it the
        // file. The open file is used, since that program could replace the path. Others
        // must not try: systemd kills a node that makes this system call.
        if file.metadata()?.uid() == 0
            && let Some(owner) = path.parent().and_then(|dir| std::fs::metadata(dir).ok())
        {
            let _ = std::os::unix::fs::fchown(&file, Some(owner.uid()), Some(owner.gid()));
        }
        std::fs::rename(&beside, path)
    };
    write().inspect_err(|_| {
        let _ = std::fs::remove_file(&beside);
    })
}
