//! What an administrator can do about a failing disk, or about data that this build cannot read.
//! Error messages of the log and of snapshots end with this advice.

use std::io;

/// Advice for a file whose content is not what the node wrote.
pub(super) const DAMAGED: &str = "while a majority of the other members runs, save what can be read with `xmpp rescue <file>`, delete log, snapshots and identity.json in \
    the directory that `node.dir` names, and start the node again: it joins as a new member by itself if it has \
    `cluster.seeds`, else by `xmpp cluster join`";

/// Advice for a format that this build does not know. The data is whole, so it must stay.
pub(super) const NEWER: &str = "was written by a newer release: start that one";

/// Advice for an error of the operating system; empty if there is none beyond its own text.
pub(super) fn on(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "; make room there or enlarge the volume, and start the node again: nothing accepted is lost"
        }
        io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied => {
            "; let the node write there, and start it again"
        }
        _ => "",
    }
}
