//! Why a member is not ready: values of [`Readiness::reason`](super::Readiness::reason).

/// It hears no leader, or leads and hears no quorum.
pub const NO_CONTACT: &str = "no contact with a leader and its quorum";
/// It hears the leader, but cannot send its commands there.
pub const NO_LINK: &str = "it cannot reach the peer port of the leader";
/// It reaches the leader, but gets no entries from it.
pub const NOT_REACHED: &str = "the leader cannot reach its peer port";
/// Entries stay uncommitted.
pub const NO_COMMIT: &str =
    "the leader gets nothing committed: too few members write to their disks";
/// The log goes on without its commands.
pub const NO_PROGRESS: &str = "the leader does not take its commands";
/// A write to its own log does not end.
pub const DISK_HANGS: &str = "its disk does not finish a sync";
