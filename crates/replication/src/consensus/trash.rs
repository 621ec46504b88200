//! Gives the space of deleted segments and snapshots back in small steps.
//!
//! A file system needs 10 ms and more to free a whole segment, and the syncs of the log may wait
//! for it. So a file is kept open while it is deleted, which removes only its name, and is then
//! truncated step by step.

use std::fs::File;
use std::os::unix::fs::MetadataExt as _;
use std::thread;
use std::time::Duration;

/// Each step frees so much more than was written since the one before.
const STEP_BYTES: u64 = 256 << 10;
/// A thread that does nothing else frees so much, and then leaves the disk to the log for a while.
const BACKGROUND_STEP: (u64, Duration) = (4 << 20, Duration::from_millis(5));
/// Further segments are freed at once.
const MAX_FILES: usize = 64;

/// Frees something large on a thread of its own. If none can be started, it is dropped here.
#[expect(clippy::disallowed_methods, reason = "nothing waits for the thread")]
pub(super) fn in_background(free: impl FnOnce() + Send + 'static) {
    let _ = thread::Builder::new().name("trash".to_owned()).spawn(free);
}

/// Deleted files with their lengths. Dropping it frees the rest, as does the end of the process.
#[derive(Debug, Default)]
pub(super) struct Trash(Vec<(File, u64)>);

impl Trash {
    /// Takes a deleted file. The deletion must be durable before the next step.
    pub(super) fn put(&mut self, file: File) {
        // A file with another name belongs to somebody's copy of the directory.
        if let Ok(found) = file.metadata()
            && found.nlink() == 0
            && self.0.len() < MAX_FILES
        {
            self.0.push((file, found.len()));
        }
    }

    /// Makes all steps, with pauses between them.
    pub(super) fn empty(mut self) {
        let (bytes, pause) = BACKGROUND_STEP;
        while !self.0.is_empty() {
            self.shrink(bytes);
            thread::sleep(pause);
        }
    }

    /// Leaves the remaining steps to another thread.
    pub(super) fn empty_in_background(&mut self) {
        if !self.0.is_empty() {
            let rest = std::mem::take(self);
            in_background(move || rest.empty());
        }
    }

    /// Makes one step, after so many bytes were written to the log.
    pub(super) fn shrink(&mut self, written: u64) {
        if let Some((file, length)) = self.0.pop()
            && let Some(rest) = length.checked_sub(written + STEP_BYTES)
            && file.set_len(rest).is_ok()
        {
            self.0.push((file, rest));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_file_shrinks_in_steps_unless_it_has_another_name() -> anyhow::Result<()> {
        for (linked, steps) in [(false, [5, 4, 1]), (true, [5, 5, 5])] {
            let dir = tempfile::tempdir()?;
            let mut trash = Trash::default();
            let path = dir.path().join("segment");
            let file = File::create(&path)?;
            file.set_len(5 * STEP_BYTES)?;
            if linked {
                std::fs::hard_link(&path, dir.path().join("copy"))?;
            }
            std::fs::remove_file(&path)?;
            trash.put(file.try_clone()?);
            for (left, written) in steps.into_iter().zip([0, 2 * STEP_BYTES, 1]) {
                assert_eq!(file.metadata()?.len(), left * STEP_BYTES);
                trash.shrink(written);
            }
            assert!(trash.0.is_empty());
        }
        Ok(())
    }
}
