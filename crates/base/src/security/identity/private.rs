//! Keeps other users of the machine out of the node's directory, whose log and snapshots have
//! messages in clear.
//!
//! The process writes with a umask of 077. Existing files may be open to others, so the node
//! corrects their permissions at each start.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// Lets the process create nothing that other users can read.
pub fn write_for_owner_alone() {
    rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
}

/// Takes a directory with everything in it from other users.
pub(super) fn take_from_others(dir: &Path) -> io::Result<()> {
    close(dir, &fs::metadata(dir)?)?;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let found = entry.metadata()?;
        if found.is_dir() {
            take_from_others(&entry.path())?;
        } else if found.is_file() {
            close(&entry.path(), &found)?;
        }
    }
    Ok(())
}

fn close(path: &Path, found: &fs::Metadata) -> io::Result<()> {
    let mode = found.permissions().mode();
    match mode & 0o077 {
        0 => Ok(()),
        _ => fs::set_permissions(path, Permissions::from_mode(mode & 0o7700)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_an_earlier_release_left_open_is_closed() {
        let dir = tempfile::tempdir().expect("a directory");
        let log = dir.path().join("log");
        let segment = dir.path().join("log/1");
        fs::create_dir(&log).expect("made");
        fs::write(&segment, "messages").expect("written");
        for (path, mode) in [(dir.path(), 0o755), (&log, 0o755), (&segment, 0o644)] {
            fs::set_permissions(path, Permissions::from_mode(mode)).expect("ours");
        }
        take_from_others(dir.path()).expect("ours");
        let mode = |path: &Path| fs::metadata(path).expect("there").permissions().mode() & 0o777;
        assert_eq!(
            [mode(dir.path()), mode(&log), mode(&segment)],
            [0o700, 0o700, 0o600]
        );
    }
}
