//! Errors of the snapshot, with the file.

use std::io;
use std::path::PathBuf;

use super::super::advice;

/// Why the snapshot could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The operating system refused a file operation.
    #[error("{action} {}: {source}{}", path.display(), advice::on(source))]
    Io {
        /// What was tried, as a participle: "reading".
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// What the operating system said.
        source: io::Error,
    },
    /// The content of the file has changed.
    #[error("snapshot {} is damaged; {}", path.display(), advice::damaged())]
    Damaged {
        /// The file.
        path: PathBuf,
    },
    /// The log has purged entries that no snapshot covers.
    #[error("snapshot {} is missing or older than the log; {}", path.display(), advice::damaged())]
    Missing {
        /// Where the snapshot should be.
        path: PathBuf,
    },
    /// Only a newer build can read the file.
    #[error("snapshot {} of version {version} {}", path.display(), advice::NEWER)]
    Version {
        /// The file.
        path: PathBuf,
        /// The version it carries.
        version: u8,
    },
}

impl From<StoreError> for io::Error {
    fn from(error: StoreError) -> Self {
        Self::other(error)
    }
}
