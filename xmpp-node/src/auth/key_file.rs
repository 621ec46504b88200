//! Files with keys, which are checked for changes at each use. If a new content cannot be used, the
//! old one stays in force, and the log says why.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use xmpp_files::bounded;
use xmpp_files::watched::{Compare, WatchedFile};

/// Parses the content of a file.
pub(crate) type Parse<T> = fn(&[u8]) -> Result<T, String>;

/// A file and its parsed content.
pub(crate) struct KeyFile<T> {
    path: PathBuf,
    parse: Parse<T>,
    watched: WatchedFile<T>,
}

impl<T> std::fmt::Debug for KeyFile<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.watched.fmt(f)
    }
}

impl<T> KeyFile<T> {
    /// Loads a file. The error names its path.
    pub(crate) fn open(path: PathBuf, parse: Parse<T>) -> Result<Self, String> {
        Ok(Self {
            watched: WatchedFile::new([&path], Compare::Metadata).holding(load(&path, parse)?),
            path,
            parse,
        })
    }

    /// The content in force.
    pub(crate) fn current(&self) -> Arc<T> {
        if let Err(reason) = self.watched.refresh(|| load(&self.path, self.parse)) {
            tracing::warn!(
                reason,
                "cannot reload the key file; the previous keys remain in use"
            );
        }
        self.watched.value()
    }
}

fn load<T>(path: &Path, parse: Parse<T>) -> Result<T, String> {
    let content = bounded::read(path, bounded::MAX_BYTES).map_err(|it| it.to_string());
    let parsed = content.and_then(|content| parse(&content));
    parsed.map_err(|reason| format!("{}: {reason}", path.display()))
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
        let missing = KeyFile::open(path.clone(), number).expect_err("there is none");
        assert!(missing.contains("number: cannot be read"), "{missing}");
        std::fs::write(&path, "1").expect("written");
        let file = KeyFile::open(path.clone(), number).expect("a number");
        for (content, value) in [("22", 22), ("x", 22), ("333", 333)] {
            std::fs::write(&path, content).expect("written");
            assert_eq!(*file.current(), value, "{content}");
        }
        std::fs::remove_file(&path).expect("removed");
        assert_eq!(*file.current(), 333);
    }
}
