//! Phrases by which one program recognises the error of another, where the released formats have no
//! code for it.
//!
//! Released programs write and match these phrases, so never reword one. Give a new error a code or
//! a field instead.

pub mod import;

/// In a halted node's answer to an admin request, before the step that failed.
pub const NODE_HALTED: &str = "the node is halted";

/// In the termination message of a pod, before `NAMESPACE/NAME` of the owner of its volume.
pub const VOLUME_OWNER: &str = "the volume belongs to XmppCluster ";

/// In the report of a Job, before the ID of the cluster that made the backup, and a comma.
pub const BACKUP_MAKER: &str = " by cluster ";

/// In the reason for a refused peer certificate, before the path of the trust bundle.
pub const NOT_IN_BUNDLE: &str = " is not in ";

/// In the stream error for a login that comes too early, before the number of seconds and ` s`.
pub const DELAYED: &str = "too many failed handshakes, try again in ";

/// In the output of `xmpp`, before its error. The operator reads it from a failed Job.
pub const ERROR_PREFIX: &str = "Error: ";

/// The file beside a member's configuration by which the operator asks it to hold logins.
pub const HOLD_LOGINS: &str = "hold-logins";

/// The file by which the operator asks for a start of all members, which the content names.
pub const START_TOGETHER: &str = "start-together";

/// In a pod's variable `XMPP_MANAGED_BY`, before `NAMESPACE/NAME` of its cluster.
pub const MANAGED_BY_PREFIX: &str = "XmppCluster ";

/// In the cause of a failed connection, if the other end was silent. Operating systems and HTTP
/// libraries write it too.
pub const TIMED_OUT: &str = "timed out";

/// In the cause of a failed request, if the bucket of backups was silent.
pub const NOT_IN_TIME: &str = "did not respond in time";

/// In the cause of a failed request, if PostgreSQL was silent. The number of seconds follows.
const NO_ANSWER: &str = "no answer within";

/// Whether a message says that the other end of a connection was silent.
#[must_use]
pub fn is_timeout(message: &str) -> bool {
    [TIMED_OUT, NOT_IN_TIME, NO_ANSWER]
        .iter()
        .any(|it| message.contains(it))
}
