//! Gives the space of deleted segments back in small steps.
//!
//! A file system needs 10 ms and more to free a whole segment, and all members delete theirs at
//! about the same entry, so every stanza would wait. So a segment is kept open while it is deleted,
//! which removes only its name, and is then truncated step by step.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use super::error::LogError;
use super::segment::remove;

/// Each step frees so much more than was written since the one before.
const STEP_BYTES: u64 = 256 << 10;
/// Further segments are freed at once.
const MAX_FILES: usize = 64;

/// Deleted files with their lengths. Dropping it frees the rest, as does the end of the process.
#[derive(Debug, Default)]
pub(super) struct Trash(Vec<(File, u64)>);

impl Trash {
    /// Deletes a segment. The deletion must be durable before the next [`Self::shrink`].
    pub(super) fn put(&mut self, path: &Path) -> Result<(), LogError> {
        let file = OpenOptions::new().write(true).open(path);
        remove(path)?;
        // A file with another name belongs to somebody's copy of the directory.
        if let Ok(file) = file
            && let Ok(found) = file.metadata()
            && found.nlink() == 0
            && self.0.len() < MAX_FILES
        {
            self.0.push((file, found.len()));
        }
        Ok(())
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
            let (dir, mut trash) = (tempfile::tempdir()?, Trash::default());
            let path = dir.path().join("segment");
            let file = File::create(&path)?;
            file.set_len(5 * STEP_BYTES)?;
            if linked {
                std::fs::hard_link(&path, dir.path().join("copy"))?;
            }
            trash.put(&path)?;
            assert!(!path.exists());
            for (left, written) in steps.into_iter().zip([0, 2 * STEP_BYTES, 1]) {
                assert_eq!(file.metadata()?.len(), left * STEP_BYTES);
                trash.shrink(written);
            }
            assert!(trash.0.is_empty());
        }
        Ok(())
    }
}
