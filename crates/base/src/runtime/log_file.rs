//! The log file of a node that runs in the background without systemd.
//!
//! The process writes its log to standard error, which is this file. So after another program has
//! renamed the file, or it has become too large, standard error is opened anew, and nothing else
//! has to know the file.
//!
//! `tracing-appender` rotates only by time, and would miss what bypasses `tracing`, such as a
//! panic.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::stdio::{dup2_stderr, dup2_stdout};
use tokio::signal::unix::{SignalKind, signal};

use crate::warn;

/// The size from which a new file is begun. The last one is kept as `<name>.log.1`.
pub const MAX_BYTES: u64 = 16 << 20;
/// Time between two checks of the size.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// Opens the file, and makes it a new one if the present one is too large.
///
/// # Errors
/// The file cannot be renamed or opened.
pub fn open(path: &Path) -> io::Result<fs::File> {
    if fs::metadata(path).is_ok_and(|found| found.len() > MAX_BYTES) {
        fs::rename(path, path.with_extension("log.1"))?;
    }
    let mut options = OpenOptions::new();
    let file = options.append(true).create(true).mode(0o600).open(path)?;
    // `logrotate` may have created it, also as another user, who then decides.
    let _ = file.set_permissions(fs::Permissions::from_mode(0o600));
    Ok(file)
}

/// Keeps the log of this process in the file: opens it anew on SIGHUP, as `logrotate` sends it, and
/// when it is too large.
///
/// # Errors
/// The signal cannot be received.
pub async fn keep(path: PathBuf) -> io::Result<()> {
    let mut hangup = signal(SignalKind::hangup())?;
    loop {
        let renamed = tokio::select! {
            _ = hangup.recv() => true,
            () = tokio::time::sleep(POLL_INTERVAL) => false,
        };
        let large = fs::metadata(&path).is_ok_and(|found| found.len() > MAX_BYTES);
        if (renamed || large)
            && let Err(error) = reopen(&path)
        {
            warn!(file = %path.display(), %error, "cannot reopen the log file");
        }
    }
}

fn reopen(path: &Path) -> io::Result<()> {
    let file = open(path)?;
    dup2_stdout(&file)?;
    dup2_stderr(&file)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_continued_up_to_its_bound_and_is_never_left_open_to_others() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("n.log");
        let last = dir.path().join("n.log.1");
        let size = |path: &Path| fs::metadata(path).map(|it| it.len()).ok();
        for (found, mode, now, kept) in [
            (None, 0, 0, None),
            (Some(0), 0o644, 0, None),
            (Some(100), 0o666, 100, None),
            (Some(MAX_BYTES), 0o640, MAX_BYTES, None),
            (Some(MAX_BYTES + 1), 0o600, 0, Some(MAX_BYTES + 1)),
            (Some(MAX_BYTES * 3), 0o600, 0, Some(MAX_BYTES * 3)),
        ] {
            if let Some(bytes) = found {
                let file = fs::File::create(&path).expect("made");
                file.set_len(bytes).expect("grown");
                let mode = fs::Permissions::from_mode(mode);
                file.set_permissions(mode).expect("ours");
            }
            let opened = open(&path).and_then(|it| it.metadata()).expect("opened");
            assert_eq!((opened.len(), size(&last)), (now, kept), "{found:?}");
            assert_eq!(opened.permissions().mode() & 0o777, 0o600);
        }
    }
}
