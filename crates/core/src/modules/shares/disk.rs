//! Shares of the disks that hold the store.
//!
//! The daily quota only bounds how fast a user fills the disks, and a domain has any number of
//! users. `apply` can see neither disks nor rows. So nodes report their space, and what a party
//! holds is estimated from what it has stored on each day.

use serde::{Deserialize, Serialize};

use super::{DAY, Shares, aging, daily_quota};
use crate::error::StanzaCondition;
use crate::router::{
    Budget, Command, Effects, Level, ModuleCommand, Party, Pool, PoolUsage, Priority, Router,
    levels,
};

/// The disk of one node, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// The size of the store.
    pub used: u64,
    /// How much the store can still grow.
    pub free: u64,
}

impl Disk {
    /// Files leave a tenth of a disk to messages.
    fn margin(self) -> u64 {
        (self.used.saturating_add(self.free) / 10).max(MIN_MARGIN)
    }
}

levels!((u64, Disk) => Level::SHARES);

const MIN_MARGIN: u64 = 64 << 20;
/// Uploads could fill a disk with less free space before its store is large enough for a report.
const SMALL_DISK_BYTES: u64 = 1 << 30;

/// Whether a node must report its disk. No share is smaller than one daily quota.
pub fn needs_disk_reports(router: &Router, disk: Disk) -> bool {
    let limits_files = router.level() >= Level::UPLOAD_DISK_MARGIN && disk.free < SMALL_DISK_BYTES;
    router.level() >= Level::SHARES
        && (disk.used > daily_quota(router) || limits_files || !router.usage().disks.is_empty())
}

/// Whether a majority of the disks can take files of these sizes, and keep their margins.
pub(in crate::modules) fn has_disk_space_for_files(
    router: &Router,
    sizes: impl Iterator<Item = u64>,
) -> bool {
    let disks = &router.usage().disks;
    if router.level() < Level::UPLOAD_DISK_MARGIN || disks.is_empty() {
        return true;
    }

    let bytes: u64 = sizes.sum();
    let has_space = |disk: &Disk| disk.free.saturating_sub(disk.margin()) >= bytes;
    let with_space = disks.values().filter(|(_, disk)| has_space(disk));
    2 * with_space.count() > disks.len()
}

/// The bytes of further files that the fullest disk can take, if the nodes can see their disks.
/// A fifth of it is left to messages and the log, twice the margin that a given quota has.
pub(in crate::modules) fn space_for_files(router: &Router) -> Option<u64> {
    let disks = router.usage().disks.values().map(|(_, disk)| disk);
    let visible =
        disks.filter(|it| router.level() >= Level::UPLOAD_DISK_QUOTA && it.free < u64::MAX);
    visible
        .map(|it| it.free.saturating_sub(2 * it.margin()))
        .min()
}

/// The command by which a node reports its disk, if a report is due at this time in milliseconds
/// since 1970.
pub fn disk_report(router: &Router, node: u64, disk: Disk, now: u64) -> Option<Command<'static>> {
    let differs = |old: u64, new: u64| old.abs_diff(new) > (old / 8).max(1 << 20);
    let is_due = router.usage().disks.get(&node).is_none_or(|(at, old)| {
        now > at + DAY || differs(old.free, disk.free) || differs(old.used, disk.used)
    });
    is_due.then(|| ModuleCommand::wrap::<Shares>(&(node, disk)))
}

impl super::Usage {
    pub(crate) fn forget_disk(&mut self, node: u64) {
        self.disks.remove(&node);
    }
}

/// Keeps a report, and forgets the nodes that no longer report.
pub(super) fn record(cx: &mut Effects<'_>, node: u64, disk: Disk) {
    let now = cx.now();
    cx.change_usage(|it| {
        it.disks.retain(|_, (at, _)| now < *at + 2 * DAY);
        it.disks.insert(node, (now, disk));
    });
}

/// Checks the share of the sender on the disk with the most free space: one full disk must not
/// refuse anybody.
pub(super) fn check(cx: &Effects<'_>, payer: &Party) -> Result<(), StanzaCondition> {
    let usage = cx.usage();
    let disks = usage.disks.values().map(|(_, disk)| *disk);
    let Some(Disk { used, free }) = disks.max_by_key(|it| it.free) else {
        return Ok(());
    };
    let today = usage.rows.bytes.of(payer);
    let earlier = usage.earlier_rows.of(payer);
    // The first daily quota of a party, and of a domain, does not count.
    let counted = |bytes| aging(cx)(bytes).min(used).saturating_sub(daily_quota(cx));
    let held = PoolUsage {
        own: counted(today.own + earlier.own),
        domain: counted(today.domain + earlier.domain),
    };
    let pool = Pool {
        name: "disk",
        budget: Budget {
            used,
            limit: used.saturating_add(free),
        },
        has_reserve: false,
    };
    cx.check_share(pool, (payer, held), Priority::Normal)
}
