//! Small files that are read again when they change, such as keys. If a new content cannot be used, the old one stays in
//! force, and the log says why.
//!
//! Whether a file has changed is seen by its time and length, at each use. Bound: [`MAX_BYTES`].

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use zeroize::Zeroizing;

/// The largest file.
const MAX_BYTES: u64 = 1 << 20;

/// The time and the length of a file.
type Stamp = (Option<SystemTime>, u64);

/// A file and what was made of it.
pub(crate) struct Reread<T> {
    path: PathBuf,
    make: fn(&[u8]) -> Result<T, String>,
    known: Mutex<(Stamp, Arc<T>)>,
}

impl<T> std::fmt::Debug for Reread<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // The content may be secret.
        write!(f, "{}", self.path.display())
    }
}

impl<T> Reread<T> {
    /// Reads a file. `make` makes something of its content.
    ///
    /// # Errors
    /// What is wrong with the file, with its path.
    pub(crate) fn open(
        path: PathBuf,
        make: fn(&[u8]) -> Result<T, String>,
    ) -> Result<Self, String> {
        let stamp = stamp(&path)?;
        let value = read(&path, make)?;
        Ok(Self {
            path,
            make,
            known: Mutex::new((stamp, Arc::new(value))),
        })
    }

    /// What is in force now.
    pub(crate) fn current(&self) -> Arc<T> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let found = stamp(&self.path).unwrap_or((None, 0));
        if found != known.0 {
            known.0 = found;
            match read(&self.path, self.make) {
                Ok(value) => known.1 = Arc::new(value),
                Err(reason) => {
                    tracing::warn!(reason, "not read again: the old content stays in force")
                }
            }
        }
        Arc::clone(&known.1)
    }
}

fn stamp(path: &Path) -> Result<Stamp, String> {
    let found = std::fs::metadata(path)
        .map_err(|error| format!("{}: cannot be read: {error}", path.display()))?;
    Ok((found.modified().ok(), found.len()))
}

fn read<T>(path: &Path, make: fn(&[u8]) -> Result<T, String>) -> Result<T, String> {
    let wrong = |reason: &str| format!("{}: {reason}", path.display());
    if stamp(path)?.1 > MAX_BYTES {
        return Err(wrong("is larger than 1 MiB"));
    }
    let content =
        std::fs::read(path).map_err(|error| wrong(&format!("cannot be read: {error}")))?;
    make(&Zeroizing::new(content)).map_err(|reason| wrong(&reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_again_when_it_changes_and_a_bad_one_changes_nothing() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("number");
        let number = |bytes: &[u8]| {
            let text = String::from_utf8_lossy(bytes);
            text.parse::<u32>().map_err(|_| "is no number".to_owned())
        };
        let missing = Reread::open(path.clone(), number).expect_err("there is none");
        assert!(missing.contains("number: cannot be read"), "{missing}");
        std::fs::write(&path, "1").expect("written");
        let file = Reread::open(path.clone(), number).expect("a number");
        for (content, value) in [("22", 22), ("x", 22), ("333", 333)] {
            std::fs::write(&path, content).expect("written");
            assert_eq!(*file.current(), value, "{content}");
        }
        std::fs::remove_file(&path).expect("removed");
        assert_eq!(*file.current(), 333);
    }
}
