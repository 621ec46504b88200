//! Stores who has caused what, where that does not follow from other state, and enforces the daily
//! quota of rows.
//!
//! The rules of shares are in the kernel (`router::shares`). Each entry here belongs to a user,
//! room, stanza, record or lookup, whose limits bound it.

mod disk;
mod remote;

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xmpp_rules::limits::DEFAULT_DAILY_BYTES;

pub use self::disk::{Disk, disk_report, needs_disk_reports};
pub(super) use self::disk::{has_disk_space_for_files, space_for_files};
pub use self::remote::{SpentQuota, spent_quotas};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Event, Fact, Module, Stored};
use crate::router::{
    Added, ConfigureError, Effects, Leases, Level, Party, Position, Router, Shortage, Tally, first,
};
use crate::shared_map::SharedMap;

/// A day in milliseconds.
const DAY: u64 = 86_400_000;
/// The daily quotas of all guests together. Those from one address have one, so they cannot silence
/// the others.
const GUEST_QUOTAS: u64 = 4;
/// The default quota of an application's user, who writes to many people.
const DEFAULT_APPLICATION_DAILY_BYTES: u64 = 1 << 30;
/// The addresses of guests share this many counters.
const ORIGIN_COUNTERS: u64 = 4093;
/// A party that stores less than this part of its quota in a day is not remembered.
const NOTABLE_SHARE: u64 = 128;
/// Stored rows are forgotten at the pace of the retention, which counts as at most so many days.
const MAX_DAYS: u64 = 365;

#[derive(Clone, Copy)]
pub(crate) struct Shares;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    /// The creator of each room, unless that was an administrator.
    pub(super) creators: SharedMap<String, Party>,
    /// The number of rooms.
    pub(crate) rooms: Tally,
    pub(crate) queued: Leases<Position>,
    pub(crate) journal: Leases<u64>,
    pub(crate) lookups: Leases<u64>,
    /// The bytes of each domain's files by day: in the store, and in the bucket.
    pub(super) files: BTreeMap<u32, [Tally; 2]>,
    rows: DailyRows,
    /// An estimate of what is left of the rows of earlier days, for domains and for parties that
    /// have stored much.
    pub(crate) earlier_rows: Tally,
    /// The last report of each node, and its time.
    disks: BTreeMap<u64, (u64, Disk)>,
}

/// The bytes of the rows that were stored on one day of UTC.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DailyRows {
    day: u64,
    pub(crate) bytes: Tally,
    origins: BTreeMap<u64, u64>,
    /// The bytes of remote strangers, by their exact domains.
    domains: Added<{ Level::REMOTE_CONTACT_SHARES.0 }, Tally>,
    /// The part of `bytes` that comes from domains which are blocked now.
    blocked: Added<{ Level::REMOTE_CONTACT_SHARES.0 }, Tally>,
}

impl Stored for Usage {
    /// Each entry belongs to something that has a limit of its own.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        [
            &self.rooms,
            &self.queued.tally,
            &self.journal.tally,
            &self.lookups.tally,
            &self.rows.bytes,
            &self.earlier_rows,
        ]
        .into_iter()
        .chain(self.files.values().flatten())
        .fold(self.rows.day, |sum, it| sum.rotate_left(7) ^ it.checksum())
            ^ self.rows.domains.checksum().rotate_left(1)
            ^ self.rows.blocked.checksum().rotate_left(2)
    }
}

impl Module for Shares {
    const SINCE: Level = Level::SHARES;

    type State = Usage;
    type User = ();
    type Session = ();
    /// The report of a node.
    type Command = (u64, Disk);

    fn command(cx: &mut Effects<'_>, (node, disk): (u64, Disk)) -> Result<(), ConfigureError> {
        disk::record(cx, node, disk);
        Ok(())
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        let today = cx.now() / DAY;
        match event {
            Event::FederationChanged => remote::follow_blocks(cx),
            Event::Tick
                if cx.level() >= Level::FUTURE_QUOTA_PERIODS && cx.usage().rows.day > today + 1 =>
            {
                cx.change_usage(|it| it.rows.day = today);
            }
            _ => {}
        }
    }

    fn level_raised(cx: &mut Effects<'_>) {
        remote::follow_blocks(cx);
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        cx.change_usage(|it| {
            for tally in [&mut it.rows.bytes, &mut it.earlier_rows] {
                let bytes = tally.named(old.as_str());
                tally.change_named(old.as_str(), (bytes, 0));
                tally.change_named(new.as_str(), (0, bytes));
            }
        });
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        cx.change_usage(|it| {
            for tally in [&mut it.rows.bytes, &mut it.earlier_rows] {
                tally.change(&Party::User(user.to_jid()), (tally.named(user.as_str()), 0));
            }
        });
    }
}

/// The rows of the current day. The clock of a new leader may be behind.
pub(crate) fn today(router: &Router, now: u64) -> Option<&DailyRows> {
    Some(&router.usage().rows).filter(|it| it.day >= now / DAY)
}

pub(super) fn daily_quota(router: &Router) -> u64 {
    first!(router, M => M::storage_limits(router)).map_or(u64::MAX, |(bytes, _)| bytes)
}

/// Whether the sender is an application's user, and so many bytes are within the default for those.
/// A quota that an administrator has changed applies to all users.
fn fits_application(cx: &Effects<'_>, bytes: u64) -> bool {
    cx.level() >= Level::APPLICATION_QUOTA
        && daily_quota(cx) == DEFAULT_DAILY_BYTES
        && bytes <= DEFAULT_APPLICATION_DAILY_BYTES
        && BareJid::of(cx.payer().name()).is_some_and(|it| cx.holds(Fact::Unattended(it)))
}

/// Who is charged for the rows of the sender. A server on the allow list is trusted like a bridge.
fn row_payer<'a>(cx: &'a Effects<'_>) -> Cow<'a, Party> {
    match cx.listed_sender() {
        Some(domain) => Cow::Owned(Party::Service(domain.to_owned())),
        None => Cow::Borrowed(cx.payer()),
    }
}

/// Checks that the sender may store a row of so many bytes today, with `reserve` beyond its quota.
/// Bridges and administrators have no quota. A sender beyond its share of the disks has only the
/// reserve.
pub(super) fn check_quota(
    cx: &Effects<'_>,
    bytes: u64,
    reserve: u64,
) -> Result<(), StanzaCondition> {
    let quota = daily_quota(cx).saturating_add(reserve);
    let rows = today(cx, cx.now());
    let payer = row_payer(cx);
    let own = bytes + rows.map_or(0, |it| it.bytes.named(payer.name()));
    if matches!(*payer, Party::Remote(_) | Party::Contact(_))
        && let Some(text) = remote::exceeded(cx, &payer, bytes, quota)
    {
        return Err(cx.exceeds(text));
    }

    let of_origin = || {
        bytes
            + rows
                .and_then(|it| it.origins.get(&origin(cx)?))
                .unwrap_or(&0)
    };
    Err(cx.exceeds(match *payer {
        Party::User(_) if own > quota && !fits_application(cx, own) => return Err(cx.refuse(Shortage::DailyQuota)),
        Party::Guests if own > quota.saturating_mul(GUEST_QUOTAS) || of_origin() > quota => {
            "The daily quota of stored data for anonymous users is used up. It is reset at 00:00 UTC"
        }
        _ if own <= reserve => return Ok(()),
        _ => return disk::check(cx, &payer),
    }))
}

/// Counts a row towards the daily quota of the sender.
pub(super) fn charge_quota(cx: &mut Effects<'_>, bytes: u64) {
    let payer = row_payer(cx).into_owned();
    let day = cx.now() / DAY;
    let origin = match payer {
        Party::Server => return,
        Party::Guests => origin(cx),
        Party::User(_)
        | Party::Domain(_)
        | Party::Service(_)
        | Party::Remote(_)
        | Party::Contact(_) => None,
    };
    let route = cx.sender().filter(|_| matches!(payer, Party::Remote(_)));
    let domain = route.and_then(|it| Some(cx.session(it)?.name.clone()));
    let level = cx.level();
    let aged = aging(cx);
    let notable = daily_quota(cx) / NOTABLE_SHARE;
    cx.change_usage(
        |Usage {
             rows, earlier_rows, ..
         }| {
            if rows.day < day {
                earlier_rows.absorb(&rows.bytes, notable, aged);
                *rows = DailyRows {
                    day,
                    ..DailyRows::default()
                };
            }
            rows.bytes.change(&payer, (0, bytes));
            if let Some(domain) = domain {
                rows.charge_domain(domain.as_str(), bytes, level);
            }
            if let Some(origin) = origin {
                *rows.origins.entry(origin).or_default() += bytes;
            }
        },
    );
}

/// What is left today of the bytes that were held on the day of the last row.
fn aging(cx: &Effects<'_>) -> impl Fn(u64) -> u64 + use<> {
    let days = first!(cx, M => M::storage_limits(cx)).and_then(|(_, days)| days);
    let retention = days.map_or(MAX_DAYS, u64::from).clamp(1, MAX_DAYS);
    let passed = (cx.now() / DAY).saturating_sub(cx.usage().rows.day);
    move |bytes| bytes.saturating_mul(retention.saturating_sub(passed)) / retention
}

fn origin(cx: &Effects<'_>) -> Option<u64> {
    let user = cx.account(cx.session(cx.sender()?)?.name.entity()?)?;
    Some(user.temporary.as_ref()?.origin % ORIGIN_COUNTERS)
}
