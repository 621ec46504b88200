//! The limits and defaults of modules that programs show, or check before they send a request.

/// The most members of a group. Each log-in of one of them sends a presence to all others.
pub const MAX_GROUP_MEMBERS: usize = 1000;

/// The lowest limit on the number of rooms.
pub const LOWEST_ROOM_LIMIT: usize = 10_000;

/// How long a session may sleep by default, in seconds.
pub const DEFAULT_SLEEP_TIMEOUT: u32 = 72 * 3600;

/// The default quota of the archive: about 100 000 short messages. Without a quota, one user could
/// fill the disks of all members within an hour.
pub const DEFAULT_DAILY_BYTES: u64 = 100 << 20;
