//! The size of a cluster: the default limits, budgets and resources that follow from the expected
//! number of users.
//!
//! All per-user constants are in this file. They assume that a user has two devices online, 50
//! contacts and 10 rooms. No default is lower than at level 5, where none depends on the size.
//!
//! `apply` uses the limits and budgets, so after a release they can change only with a new level.
//! The estimates of memory, CPU and disk can change at any time.

/// The expected number of users. Its methods return defaults, which explicit settings override.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    users: u64,
    is_explicit: bool,
}

impl Size {
    /// The expected number of users if an administrator has set none.
    pub const DEFAULT_USERS: u32 = 10_000;
    /// The maximum expected number of users.
    pub const MAX_USERS: u32 = 1_000_000;
    /// The defaults below level 6.
    pub const MINIMUM: Self = Self {
        users: 0,
        is_explicit: false,
    };

    /// The size for this setting, from level 6 on.
    pub fn new(expected_users: Option<u32>) -> Self {
        Self {
            users: expected_users.unwrap_or(Self::DEFAULT_USERS).into(),
            is_explicit: expected_users.is_some(),
        }
    }

    /// The expected number of users.
    pub const fn users(self) -> u64 {
        self.users
    }

    /// The number of users that a cluster may have without outgrowing this size.
    const fn tolerated_users(self) -> u64 {
        self.users + self.users / 2
    }

    /// The default of `clients.users`.
    pub fn max_users(self) -> u32 {
        u32::try_from(self.tolerated_users().max(MIN_COUNT)).unwrap_or(u32::MAX)
    }

    /// The default of `limits.connections`. One member can serve all devices, even if they share
    /// one address.
    pub fn connections(self) -> usize {
        (self.users * (DEVICES_PER_USER + 1)).clamp(MIN_COUNT, 1_000_000) as usize
    }

    /// The maximum number of rooms that clients and bridges create. Below level 8, all rooms count.
    pub fn max_rooms(self) -> usize {
        self.users.max(MIN_COUNT) as usize
    }

    /// The default of `limits.state_bytes`.
    pub fn state_bytes(self) -> u64 {
        self.for_all(QUEUES_BYTES).max(MIN_STATE_BYTES)
    }

    /// The default budget of a module in a cluster with this value of `limits.state_bytes`.
    pub fn budget(self, module: &str, state_bytes: u64) -> u64 {
        let share = state_bytes / BUDGET_SHARE;
        // An administrator who has lowered `state_bytes` to save memory has also lowered the
        // budgets.
        if state_bytes < MIN_STATE_BYTES && !self.is_explicit {
            return share;
        }
        let own = BUDGETS.iter().find(|(name, _)| *name == module);
        share.max(own.map_or(0, |(_, bytes)| self.for_all(*bytes)))
    }

    /// The default quota for all files in the store of a cluster that has this many users. Files
    /// take disk space, which a small cluster may not have, so the default size does not count.
    pub fn file_bytes(self, users: u64) -> u64 {
        let expected = if self.is_explicit { self.users } else { 0 };
        (users.max(expected) * FILES_BYTES).max(MIN_FILE_BYTES)
    }

    /// The memory that each of three members uses while all users are online and one member has
    /// failed.
    pub fn memory_in_use(self) -> u64 {
        BASE_MEMORY + self.for_all(ONLINE_MEMORY)
    }

    /// The memory that a member needs: [`Self::memory_in_use`] with a margin, a snapshot in
    /// progress, and full queues.
    pub fn memory_needed(self) -> u64 {
        let online = BASE_MEMORY + self.for_all(ONLINE_MEMORY + MEMORY_MARGIN);
        online + self.for_all(SNAPSHOT_MEMORY) + self.state_bytes()
    }

    /// The CPU to reserve for a member, in thousandths of a core.
    pub const fn millicores(self) -> u64 {
        self.users.div_ceil(USERS_PER_MILLICORE)
    }

    /// The disk space of a member for its log and snapshots. If `has_store` is set, this includes
    /// the files and one year of history.
    pub fn disk_bytes(self, has_store: bool) -> u64 {
        let store = if has_store {
            HISTORY_BYTES + FILES_BYTES
        } else {
            0
        };
        self.for_all(STATE_DISK + store)
    }

    /// The highest expected number of users that fits into this memory, rounded down to two digits.
    /// `None` if no size fits.
    pub fn fitting(memory: u64) -> Option<u32> {
        let fits = |users: &u32| Self::new(Some(*users)).memory_needed() <= memory;
        round_numbers().take_while(fits).last()
    }

    /// Why this size does not fit into the `memory` of `owner`, with the size that would.
    pub fn validate_memory(self, memory: u64, owner: &str) -> Option<String> {
        let needed = self.memory_needed();
        (needed > memory).then(|| {
            let enough = Self::fitting(memory).map_or_else(
                || "too little for any expected number of users".to_owned(),
                |users| format!("enough for {users} users"),
            );
            format!(
                "{} users need {} MiB of memory per member, but {owner} has {} MiB, which is {enough}",
                self.users,
                needed / MIB,
                memory / MIB
            )
        })
    }

    /// Why a cluster with so many `users` cannot shrink from the size `old` to this one.
    pub fn validate_shrinking(self, old: Self, users: u64) -> Option<String> {
        (self.users < old.users && users > self.tolerated_users()).then(|| {
            format!(
                "{} is too low, because the cluster already has {users} users",
                self.users
            )
        })
    }

    /// The lowest expected number of users that covers so many, rounded up to two digits.
    pub fn covering(users: u64) -> u32 {
        let covers = |it: &u32| u64::from(*it) >= users;
        round_numbers().find(covers).unwrap_or(Self::MAX_USERS)
    }

    /// This many bytes for each user, rounded up to whole MiB.
    fn for_all(self, bytes: u64) -> u64 {
        (self.users * bytes).next_multiple_of(MIB)
    }
}

/// The numbers up to [`Size::MAX_USERS`] that have at most two significant digits, in ascending
/// order.
fn round_numbers() -> impl Iterator<Item = u32> {
    let next = |it: &u32| Some(it + 10_u32.pow(it.ilog10().saturating_sub(1)));
    std::iter::successors(Some(1), next).take_while(|it| *it <= Size::MAX_USERS)
}

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;

/// The minimum default for users, connections and rooms.
const MIN_COUNT: u64 = 10_000;
const MIN_STATE_BYTES: u64 = 256 * MIB;
const MIN_FILE_BYTES: u64 = 4096 * MIB;
/// The default budget of a module is at least this part of `limits.state_bytes`.
pub const BUDGET_SHARE: u64 = 4;

// Limits, per user.

const DEVICES_PER_USER: u64 = 2;
const QUEUES_BYTES: u64 = 10 * KIB;
const FILES_BYTES: u64 = 4 * MIB;
/// The modules that need more than their part of `limits.state_bytes`. Typical use stays below the
/// warning at 80 %.
const BUDGETS: [(&str, u64); 3] = [("roster", 12 * KIB), ("pep", 24 * KIB), ("muc", 32 * KIB)];

// Estimates, per user unless noted otherwise.

/// What a busy node needs regardless of its users: the program, the caches of the store, and a
/// short log.
const BASE_MEMORY: u64 = 100 * MIB;
const USER_MEMORY: u64 = 18 * KIB;
/// Per device, on every member: its session, queue, presence and room occupants, and what the
/// allocator retains.
const SESSION_MEMORY: u64 = 16 * KIB;
/// Per device, on the member that it is connected to.
const CONNECTION_MEMORY: u64 = 20 * KIB;
/// While two members share the connections. The benchmark `day` measures this with `--all-online
/// --devices 2 --kill-member`.
const ONLINE_MEMORY: u64 =
    USER_MEMORY + DEVICES_PER_USER * (SESSION_MEMORY + CONNECTION_MEMORY / 2);
/// For users who keep more data than those of the benchmark, and for a member that serves all
/// connections. A member that exceeds its limit is killed, so the margin is generous.
const MEMORY_MARGIN: u64 = 68 * KIB;
/// The log just before a snapshot, and the state that changes while that is written.
const SNAPSHOT_MEMORY: u64 = 20 * KIB;
const USERS_PER_MILLICORE: u64 = 25;
/// The log, a snapshot, and the reserve for two more.
const STATE_DISK: u64 = 160 * KIB;
/// One year of archived messages.
const HISTORY_BYTES: u64 = 16 * MIB;

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(size: Size) -> [u64; 7] {
        let budget = |module| size.budget(module, size.state_bytes()) / MIB;
        [
            size.max_users().into(),
            size.connections() as u64,
            size.max_rooms() as u64,
            size.state_bytes() / MIB,
            budget("roster"),
            budget("pep"),
            budget("presence"),
        ]
    }

    #[test]
    fn limits_grow_with_the_size_and_are_never_below_those_of_level_5() {
        let level_5 = [10_000, 10_000, 10_000, 256, 64, 64, 64];
        assert_eq!(limits(Size::MINIMUM), level_5);
        assert_eq!(limits(Size::new(Some(1))), level_5);
        let default = [15_000, 30_000, 10_000, 256, 118, 235, 64];
        assert_eq!(limits(Size::new(None)), default);
        let large = [150_000, 300_000, 100_000, 977, 1172, 2344, 244];
        assert_eq!(limits(Size::new(Some(100_000))), large);
    }

    #[test]
    fn the_size_that_is_said_to_fit_does_and_a_tenth_more_does_not() {
        let needed = |users| Size::new(Some(users)).memory_needed();
        for memory in [512 * MIB, 1 << 30, 3 << 30, 16 << 30] {
            let users = Size::fitting(memory).expect("some size fits");
            assert!(needed(users) <= memory && needed(users + users / 10) > memory);
        }
        assert_eq!(Size::fitting(256 * MIB), None);
        assert_eq!(Size::fitting(u64::MAX), Some(Size::MAX_USERS));
        assert_eq!(
            [7, 12_001, u64::MAX].map(Size::covering),
            [7, 13_000, Size::MAX_USERS]
        );
    }

    #[test]
    fn the_file_quota_of_a_small_cluster_does_not_grow_with_the_default_size() {
        assert_eq!(Size::new(None).file_bytes(50), 4 << 30);
        assert_eq!(Size::new(None).file_bytes(10_000), 40_000 * MIB);
        assert_eq!(Size::new(Some(10_000)).file_bytes(50), 40_000 * MIB);
    }
}
