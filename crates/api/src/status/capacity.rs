//! The resources that fill up, and the one rule that says when to warn of them. Metrics, the doctor
//! and the operator all use it.
//!
//! | | Warning | Critical |
//! |---|---|---|
//! | share in use | 80 % | 95 % |
//! | of the journal, which fills in minutes | 50 % | 90 % |
//! | days left | 30 | 7 |
//! | free on a disk, beside the reserve | less than 256 MiB | less than 64 MiB |

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{LimitUsage, NodeStatus};
use crate::time::Timestamp;

/// The free space that a node requires in its data directory for the log and the next snapshots.
pub const NODE_RESERVE_BYTES: u64 = 256 << 20;

/// How much of a resource is in use, in bytes or, for users, as a number.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Capacity {
    /// The kind of resource.
    pub resource: Resource,
    /// The module of a budget; otherwise empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// Current usage. On a disk, only the node's own data counts.
    pub used: u64,
    /// The usage at which requests are rejected. On a disk, this is `used` plus the free space
    /// above the reserve.
    pub limit: u64,
    /// Whole days until the limit is reached; absent unless usage has grown steadily for several
    /// days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub days_left: Option<u32>,
}

/// A kind of limited resource.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Resource {
    /// The disk of `node.dir`, including the store unless the store is on a separate disk.
    Disk,
    /// The disk of `store.dir`.
    StoreDisk,
    /// The budget of a module.
    Budget,
    /// The stanzas in all queues, limited by `limits.state_bytes`.
    State,
    /// The queued stanzas, measured against the threshold at which offline messages bounce.
    Offline,
    /// The stanzas that wait for other servers, measured against the threshold at which only short
    /// queues can grow.
    Routes,
    /// The journal of records that are not yet synced to the stores.
    Journal,
    /// The number of users, limited by `clients.users`.
    Users,
    /// The quota of all uploaded files.
    Files,
    /// The volume to which backups are written.
    Backups,
    /// A resource added in a later release.
    #[serde(other)]
    Other,
}

/// How urgently a resource needs attention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pressure {
    /// The resource has sufficient capacity.
    Normal = 0,
    /// The resource is mostly used, or will be exhausted within weeks.
    Warning = 1,
    /// The resource is exhausted, or will be exhausted within days.
    Critical = 2,
}

/// The usage of the backup directory, as last reported by `xmpp backup --keep`.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct BackupVolume {
    /// When a member received the report.
    pub reported: Timestamp,
    /// Size in bytes of the retained backups plus the next backup, estimated from the newest
    /// backup.
    pub needed_bytes: u64,
    /// Current size in bytes of the cluster's backups, plus the free space.
    pub available_bytes: u64,
}

impl Capacity {
    /// A capacity without a name or an estimate.
    #[must_use]
    pub const fn new(resource: Resource, used: u64, limit: u64) -> Self {
        Self {
            resource,
            name: String::new(),
            used,
            limit,
            days_left: None,
        }
    }

    /// A disk on which the node uses `own` bytes and must leave `reserve` of the `free` bytes
    /// unused. Data of other programs does not count as used, so a large shared disk causes no
    /// warning.
    #[must_use]
    pub const fn of_disk(resource: Resource, own: u64, free: u64, reserve: u64) -> Self {
        let limit = own.saturating_add(free.saturating_sub(reserve));
        Self::new(resource, own, limit)
    }

    /// The budget of a module. The budget of the `store` module is the journal.
    #[must_use]
    pub fn of_budget(budget: &LimitUsage) -> Self {
        match budget.name.as_str() {
            "store" => Self::new(Resource::Journal, budget.used, budget.most),
            name => Self {
                name: name.to_owned(),
                ..Self::new(Resource::Budget, budget.used, budget.most)
            },
        }
    }

    /// The remaining capacity.
    #[must_use]
    pub const fn free(&self) -> u64 {
        self.limit.saturating_sub(self.used)
    }

    /// Applies the rule of the module documentation.
    #[must_use]
    pub fn pressure(&self) -> Pressure {
        let (warning, critical) = match self.resource {
            Resource::Journal => (50, 90),
            _ => (80, 95),
        };
        let is_disk = matches!(self.resource, Resource::Disk | Resource::StoreDisk);
        let reaches = |percent: u128, days: u32, disk_bytes: u64| {
            u128::from(self.used) * 100 >= u128::from(self.limit) * percent
                || self.days_left.is_some_and(|left| left <= days)
                || (is_disk && self.free() < disk_bytes)
        };
        if reaches(critical, 7, 64 << 20) {
            Pressure::Critical
        } else if reaches(warning, 30, 256 << 20) {
            Pressure::Warning
        } else {
            Pressure::Normal
        }
    }
}

impl Resource {
    /// The name in JSON, and in the labels of metrics.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::StoreDisk => "store_disk",
            Self::Budget => "budget",
            Self::State => "state",
            Self::Offline => "offline",
            Self::Routes => "routes",
            Self::Journal => "journal",
            Self::Users => "users",
            Self::Files => "files",
            Self::Backups => "backups",
            Self::Other => "other",
        }
    }
}

impl NodeStatus {
    /// The capacities that need attention.
    #[must_use]
    pub fn low_capacities(&self) -> Vec<Capacity> {
        let mut all = self.capacities.clone();
        all.retain(|it| it.pressure() > Pressure::Normal);
        all
    }
}

#[cfg(test)]
mod tests {
    use Pressure::{Critical, Normal, Warning};

    use super::*;

    #[test]
    fn the_share_or_the_days_left_decide() {
        for (resource, used, limit, days_left, pressure) in [
            (Resource::Users, 79, 100, None, Normal),
            (Resource::Users, 80, 100, None, Warning),
            (Resource::Users, 95, 100, None, Critical),
            (Resource::Users, 80, 100, Some(900), Warning),
            (Resource::Files, 10, 100, Some(31), Normal),
            (Resource::Files, 10, 100, Some(30), Warning),
            (Resource::Files, 10, 100, Some(7), Critical),
            (Resource::Journal, 49, 100, None, Normal),
            (Resource::Journal, 50, 100, None, Warning),
            (Resource::Journal, 90, 100, None, Critical),
            (Resource::Backups, u64::MAX, 0, None, Critical),
            (Resource::Backups, 1, u64::MAX, None, Normal),
        ] {
            let capacity = Capacity {
                days_left,
                ..Capacity::new(resource, used, limit)
            };
            assert_eq!(capacity.pressure(), pressure, "{capacity:?}");
        }
    }

    #[test]
    fn a_disk_is_measured_against_its_reserve() {
        // In MiB.
        for (own, free, reserve, pressure) in [
            (1, 20_000, 256, Normal),
            (1, 512, 256, Normal),
            (1, 511, 256, Warning),
            (1, 266, 256, Critical),
            (1, 600, 600, Critical),
            (0, 0, 256, Critical),
            (400_000, 101_000, 512, Normal),
            (400_000, 100_000, 512, Warning),
        ] {
            let disk = Capacity::of_disk(Resource::StoreDisk, own << 20, free << 20, reserve << 20);
            assert_eq!(disk.pressure(), pressure, "{own} {free} {reserve}");
        }
    }

    #[test]
    fn a_resource_of_a_later_release_is_read() {
        let read = serde_json::from_str(r#"{"resource":"new","used":1,"limit":2}"#);
        assert_eq!(read.ok(), Some(Capacity::new(Resource::Other, 1, 2)));
    }
}
