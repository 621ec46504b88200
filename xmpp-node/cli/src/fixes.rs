//! The default fix for each kind of failure, so that every error message names a next step.

use std::io::ErrorKind;

use xmpp_node_api::admin::ErrorCode;
use xmpp_node_client::admin::Obstacle;

use super::managed;

/// How to fix a failure of this kind.
pub(super) const fn for_code(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::UnknownBridge => "`xmpp callbridge list` shows the bridges",
        ErrorCode::UnknownUser => "`xmpp user list` shows the users",
        ErrorCode::UnknownDomain => "`xmpp domain list` and `xmpp room list` show the domains",
        ErrorCode::UnknownRoom => "`xmpp room list` shows the rooms",
        ErrorCode::NotFound => "check the arguments; it may have been deleted already",
        ErrorCode::UnknownMember => "`xmpp cluster status -o wide` shows the members by name",
        ErrorCode::BridgeExists => {
            "`xmpp callbridge rotate` gives it another secret, `xmpp callbridge remove` takes it away"
        }
        ErrorCode::UserExists => "`xmpp user password` gives a new password",
        ErrorCode::NotLeader => {
            "try again in a moment; `xmpp cluster status` says who leads, or why nobody does"
        }
        ErrorCode::NotInitialized => {
            "`xmpp cluster initialize` begins a cluster with this node, `xmpp cluster join <address>` makes it a member of one"
        }
        ErrorCode::AlreadyInitialized => {
            "`xmpp rescue <file>` saves its stanzas, then `xmpp reset` makes it a new node"
        }
        ErrorCode::Conflict | ErrorCode::Unavailable => {
            "`xmpp cluster status` and `xmpp doctor` say what is in the way; then try again"
        }
        ErrorCode::Forbidden => {
            "do it on the node's own host, or with a certificate of the role admin"
        }
        ErrorCode::Timeout => {
            "it may still take effect: when `xmpp status` is ready, check the result, and try again if needed"
        }
        ErrorCode::Invalid | ErrorCode::UnknownRequest => {
            "correct that and try again; --help after the command says what it takes"
        }
        ErrorCode::Internal => "mend what it names, and try again",
    }
}

/// How to reach a node that did not answer.
pub(super) fn for_obstacle(obstacle: Obstacle) -> &'static str {
    match obstacle {
        Obstacle::Silence => managed::start(),
        Obstacle::Permission => {
            "run the command as root, or as the user of the node (`sudo -u xmpp`, for example)"
        }
        Obstacle::Certificate => {
            "use a certificate of the role `admin` from the cluster's internal CA (--certificate, --key)"
        }
        Obstacle::NodeCertificate => {
            "check that --ca is the cluster's internal CA; `xmpp doctor` on the node's host examines its certificate and clock"
        }
        Obstacle::OtherPort => "this is no admin port: use the port in `admin.listen` of the node",
    }
}

/// How to fix a failed access to a file.
pub(super) const fn for_file(kind: ErrorKind) -> Option<&'static str> {
    match kind {
        ErrorKind::PermissionDenied => Some("run the command as root, or as the owner of the file"),
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Some("make room there, and try again"),
        ErrorKind::ReadOnlyFilesystem => {
            Some("name a directory that can be written, by --node DIR")
        }
        _ => None,
    }
}
