//! Why a member is not ready: values of [`Readiness::reason`](super::Readiness::reason).

/// The node has no contact with a leader, or is the leader and has no contact with a quorum.
pub const NO_CONTACT: &str = "no contact with a leader and its quorum";
/// The members were started together, and the node waits for those that have not answered yet.
pub const AWAITS_MEMBERS: &str = "it waits for the other members, whose data may be newer";
/// The node does not start beside members whose release is older than the previous one.
pub const TOO_OLD: &str = "other members run a release that is too old: upgrade the cluster release by release, or stop all members and upgrade them together";
/// The node receives messages from the leader, but cannot send commands to the leader.
pub const NO_LINK: &str = "it cannot reach the peer port of the leader";
/// The node can connect to the leader, but receives no log entries.
pub const NOT_REACHED: &str = "the leader cannot reach its peer port";
/// Log entries are not being committed.
pub const NO_COMMIT: &str =
    "the leader gets nothing committed: too few members write to their disks";
/// The log advances, but does not include this node's commands.
pub const NO_PROGRESS: &str = "the leader does not take its commands";
/// A write to the node's log is hung.
pub const DISK_HANGS: &str = "its disk does not finish a sync";
/// The node's commands have stayed late, while those of a majority have not.
pub const LATE: &str = "it is much slower than the other members";
/// The node had closed a port for its users, and cannot open it again.
pub const PORT_CLOSED: &str = "it cannot open one of its ports again";
/// The node is shutting down.
pub const DRAINING: &str = "the node drains";
/// The node has neither created nor joined a cluster.
pub const NO_CLUSTER: &str = "the node belongs to no cluster yet";

/// A reason in plain words. The values above are part of the API, so they cannot be reworded.
#[must_use]
pub fn explained(reason: &str) -> &str {
    match reason {
        NO_COMMIT => "the leader cannot commit, because too few members complete their disk writes",
        NO_PROGRESS => "the leader is not processing this member's writes",
        DISK_HANGS => "its disk is stalled",
        super::OUTDATED => "its data directory is an outdated copy",
        DRAINING => "the node is draining",
        NO_CLUSTER => "the node is not in a cluster yet",
        other => other,
    }
}
