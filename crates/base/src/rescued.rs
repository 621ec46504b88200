//! How `xmpp` gets the stanzas that wait in a node's directory.
//!
//! Only the router can replay a log, so `xmpp` runs `xmpp-node` with [`READ`] or [`KEEP`] and the
//! directory. The first line of its output is a [`Reply`] in JSON. Both programs are of one
//! release.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::halt::Fault;
use crate::security::identity::sync_parent;

/// The first line of the output.
pub type Reply<T> = Result<T, Unreadable>;

/// How much of a directory was read.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Summary {
    /// The number of stanzas.
    pub stanzas: usize,
    /// The index of the last entry that was read.
    pub index: u64,
    /// Why the entries after it could not be read.
    pub incomplete: Option<String>,
    /// The steps that failed and were left out, apart from those that the cluster has skipped.
    pub skipped: Vec<Fault>,
    /// The offline messages that are in a store outside of the directory, or in one that cannot be
    /// read.
    pub left_in_store: u64,
}

/// Why the stanzas of a directory cannot be read.
#[derive(Debug, Serialize, Deserialize)]
pub struct Unreadable {
    /// What decides the advice.
    pub cause: Cause,
    /// The error, for people.
    pub text: String,
}

/// The kinds of [`Unreadable`].
#[derive(Debug, Serialize, Deserialize)]
pub enum Cause {
    /// The path is not the directory of a node.
    NoNode,
    /// The user may not read the files.
    PermissionDenied,
    /// The files are damaged, or the disk fails.
    Other,
}

impl From<io::Error> for Unreadable {
    fn from(error: io::Error) -> Self {
        let cause = match error.kind() {
            ErrorKind::NotFound | ErrorKind::NotADirectory => Cause::NoNode,
            ErrorKind::PermissionDenied => Cause::PermissionDenied,
            _ => Cause::Other,
        };
        let text = error.to_string();
        Self { cause, text }
    }
}

/// Creates a file that only its owner can read, lets `write` fill it, and syncs it.
///
/// # Errors
/// The file exists, or cannot be written; no part of it is left then.
pub fn save(path: &Path, write: impl FnOnce(&File) -> io::Result<()>) -> io::Result<()> {
    let mut options = File::options();
    let file = options
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    let written = write(&file).and_then(|()| file.sync_all());
    if written.is_err() {
        let _ = fs::remove_file(path);
    }
    written.and_then(|()| sync_parent(path))
}

/// Replies with a [`Summary`], which one line for each stanza follows.
pub const READ: &str = "read-queued-stanzas";
/// If the node's state has diverged, saves the stanzas in its directory. Replies with their file.
pub const KEEP: &str = "keep-queued-stanzas";
