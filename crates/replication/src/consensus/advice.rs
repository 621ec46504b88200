//! What an administrator can do about a failing disk, or about data that this build cannot read.
//! Error messages of the log and of snapshots end with this advice.

use std::io;

use xmpp_base::runtime::managed;

/// Advice for a file whose content is not what the node wrote.
pub(super) fn damaged() -> String {
    managed::either(
        "if a majority of the other members is running, save the readable stanzas with `xmpp \
         rescue <file>`, delete log, snapshots and identity.json in the `node.dir` directory, \
         and restart the node; the node rejoins as a new member automatically if `cluster.seeds` \
         is set, otherwise run `xmpp cluster join`",
        managed::REPLACE_MEMBER,
    )
}

/// Advice for a running node. Unlike after other failed writes, a restart would lose its state.
pub(super) const UNREPAIRED: &str = "cannot rewrite a damaged file, and will try again; do not \
    restart this node, but take a backup, and free disk space or repair the disk";

/// Advice for a format that this build does not know. The data is whole, so it must stay.
pub(super) const NEWER: &str = "was written by a newer release: run that release";

/// Advice for an error of the operating system; empty if there is none beyond its own text.
pub(super) fn on(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
            "; free disk space or enlarge the volume, and restart the node; no accepted stanza is lost"
        }
        io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied => {
            "; give the node write permission for this path, and restart the node"
        }
        _ => "",
    }
}
