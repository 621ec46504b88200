//! What files take, by days, and their erasure when a day expires or a user is removed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::uploaders::{Bytes, Usage, bridges, change_bridges};
use super::{FileId, Head, Settings, THIS, uploads};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::modules::clock;
use crate::modules::store::{self, Change, Content};
use crate::router::{Budget, Effects, Level, Pool, PoolUsage, Priority, Router, Tally};

/// A day in milliseconds.
pub(super) const DAY: u64 = 86_400_000;

/// What all users have uploaded on one day.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Day {
    pub(super) bytes: Bytes,
    /// Whether the bucket may have objects of that day. That stays when users are removed, since a
    /// signed URL can still be used afterwards.
    pub(super) has_objects: bool,
}

/// Objects in the bucket that must be deleted. Days count from 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Deletion {
    /// The objects of one day and one collection.
    Folder(u32, u64),
    /// The objects of all days before this one.
    Before(u32),
    /// The object of one file; from level 6 on.
    Object(FileId),
}

impl Deletion {
    /// While this is among the deletions, none is carried out: the cluster was restored, and its
    /// original may still serve these files. It names no object, and is a deletion so that the
    /// backup of any level has a place for it.
    pub const HOLD: Self = Self::Folder(u32::MAX, 0);
}

pub(super) fn day_of(time: u64) -> u32 {
    u32::try_from(time / DAY).unwrap_or(u32::MAX)
}

/// The usage of an owner, which is the bare JID of a user or the domain of a bridge.
pub(super) fn of<'a>(router: &'a Router, owner: &str) -> Option<&'a Usage> {
    match BareJid::of(owner) {
        Some(user) => router.user_state(THIS, user),
        None => bridges(router).get(owner),
    }
}

fn change(cx: &mut Effects<'_>, owner: &str, change: impl FnOnce(&mut Usage)) {
    match BareJid::of(owner) {
        Some(user) => {
            cx.change_user(THIS, user, change);
        }
        None => change_bridges(cx, |all| change(all.entry(owner.to_owned()).or_default())),
    }
}

/// The bytes of the files that would be erased at the time `now` with these users, and by a
/// retention of so many `days`.
pub fn erased_bytes<'a>(
    router: &Router,
    users: impl Iterator<Item = BareJid<'a>>,
    days: Option<u32>,
    now: u64,
) -> u64 {
    let state = uploads(router);
    let first = days.map_or(0, |days| day_of(now).saturating_sub(days));
    let expired = state.days.range(..first).flat_map(|(_, day)| day.bytes);
    let of_users = users
        .filter_map(|user| router.user_state(THIS, user))
        .flat_map(|usage| usage.days.range(first.max(state.first_day)..))
        .flat_map(|(_, bytes)| *bytes);
    expired.chain(of_users).sum()
}

/// The bytes of a user's files.
pub(crate) fn bytes_of(router: &Router, user: BareJid<'_>) -> Bytes {
    let usage = router.user_state(THIS, user);
    usage.map_or([0; 2], |it| it.bytes_since(uploads(router).first_day))
}

/// The bytes of each bridge's files.
pub(crate) fn bytes_of_bridges(router: &Router) -> impl Iterator<Item = (&str, Bytes)> {
    let first_day = uploads(router).first_day;
    let all = bridges(router).iter();
    all.map(move |(domain, it)| (domain.as_str(), it.bytes_since(first_day)))
}

/// Checks that the sender, who is this user, may take more of the space for files.
pub(super) fn check_share(
    cx: &Effects<'_>,
    user: BareJid<'_>,
    in_bucket: bool,
    settings: &Settings,
) -> Result<(), StanzaCondition> {
    let place = usize::from(in_bucket);
    let used = uploads(cx).bytes(in_bucket);
    let own = bytes_of(cx, user)[place];
    let limit = super::total_bytes(cx, settings);
    // The daily quota that an administrator has chosen stays usable on a small volume.
    let is_granted = own <= settings.daily_bytes.min(limit / 2);
    let pool = Pool {
        name: "files",
        budget: Budget { used, limit },
        has_reserve: false,
    };
    let days = cx.usage().files.values();
    let held = PoolUsage {
        own: if is_granted { 0 } else { own },
        domain: days.map(|it| it[place].of(cx.payer()).domain).sum(),
    };
    cx.check_share(pool, (cx.payer(), held), Priority::Normal)
}

fn charge_domain(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    (day, place): (u32, usize),
    sizes: (u64, u64),
) {
    if uploads(cx).days.contains_key(&day) {
        cx.change_usage(|it| {
            it.files.entry(day).or_default()[place].change_group(user, false, sizes)
        });
    }
}

/// Charges domains for the files from before level 6.
pub(super) fn count_domains(cx: &mut Effects<'_>) {
    let mut files: BTreeMap<u32, [Tally; 2]> = BTreeMap::new();
    for (user, _) in cx.users_after("") {
        let usage = cx.user_state(THIS, user).into_iter();
        for (day, bytes) in usage.flat_map(|it| it.days.range(uploads(cx).first_day..)) {
            for (tally, bytes) in files.entry(*day).or_default().iter_mut().zip(bytes) {
                tally.change_group(user, false, (0, *bytes));
            }
        }
    }
    cx.change_usage(|it| it.files = files);
}

/// Counts a new file, and gives it an id.
pub(super) fn add(cx: &mut Effects<'_>, owner: &str, time: u64, head: &Head) -> FileId {
    let known = of(cx, owner).and_then(|it| it.collection);
    let collection = known.unwrap_or_else(|| store::new_collection(cx, Content::Files));
    let day = day_of(time);
    let place = usize::from(head.in_bucket);
    let first_day = uploads(cx).first_day;
    change(cx, owner, |it| {
        it.collection = Some(collection);
        it.days = it.days.split_off(&first_day);
        it.days.entry(day).or_default()[place] += head.size;
    });
    cx.change_state(THIS, |it| {
        let day = it.days.entry(day).or_default();
        day.bytes[place] += head.size;
        day.has_objects |= head.in_bucket;
    });
    if let Some(user) = BareJid::of(owner) {
        charge_domain(cx, user, (day, place), (0, head.size));
    }
    let secret = store::secret(cx, collection);
    cx.reserve(1);
    FileId {
        collection: collection.number,
        time,
        secret,
    }
}

/// Takes back what [`add`] has counted.
pub(super) fn give_back(cx: &mut Effects<'_>, owner: &str, file: FileId, head: &Head) {
    let day = day_of(file.time);
    let lessen = |bytes: &mut Bytes| {
        let bytes = &mut bytes[usize::from(head.in_bucket)];
        *bytes = bytes.saturating_sub(head.size);
    };
    cx.change_state(THIS, |it| {
        it.days.get_mut(&day).map(|it| lessen(&mut it.bytes))
    });
    change(cx, owner, |it| {
        it.days.get_mut(&day).into_iter().for_each(lessen)
    });
    if let Some(user) = BareJid::of(owner) {
        charge_domain(cx, user, (day, head.in_bucket.into()), (head.size, 0));
    }
}

/// Lets new files have the present day again after a clock that was ahead has expired it.
pub(super) fn reopen_days(cx: &mut Effects<'_>) {
    let state = uploads(cx);
    let first_day = state.first_day;
    let today = day_of(clock::creation_time(cx));
    // A pending deletion of all earlier days would take the new objects along.
    let is_deleting = || {
        state
            .deletions
            .iter()
            .any(|it| matches!(it, Deletion::Before(_)))
    };
    if cx.level() < Level::CONFIRMED_TIME || first_day <= today || is_deleting() {
        return;
    }

    // The erased files of those days must not count again.
    let has_expired = |user: &BareJid<'_>| {
        let usage = cx.user_state(THIS, *user);
        usage.is_some_and(|it| it.days.range(today..first_day).next().is_some())
    };
    let users = cx.users_after("").map(|(user, _)| user).filter(has_expired);
    let users: Vec<Jid> = users.map(|it| it.to_jid()).collect();
    for user in users {
        change(cx, user.as_str(), |it| {
            it.days = it.days.split_off(&first_day)
        });
    }

    cx.change_state(THIS, |it| it.first_day = today);
}

/// Erases the files of the days that have expired.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let Some(now) = clock::expiry_time(cx) else {
        return;
    };

    let state = uploads(cx);
    let days = state.settings.as_ref().map_or(u32::MAX, |it| it.days);
    let first = day_of(now).saturating_sub(days);
    if state.days.range(..first).next().is_none() {
        return;
    }
    store::append(cx, Change::Expire(Content::Files, u64::from(first) * DAY));
    cx.change_usage(|it| it.files = it.files.split_off(&first));
    change_bridges(cx, |all| {
        all.retain(|_, it| {
            it.days = it.days.split_off(&first);
            !it.days.is_empty()
        });
    });
    cx.change_state(THIS, |it| {
        let kept = it.days.split_off(&first);
        let expired = std::mem::replace(&mut it.days, kept);
        it.first_day = first;
        if expired.values().any(|it| it.has_objects) {
            // So the deletions stay few while the bucket fails.
            it.deletions.retain(|it| match it {
                Deletion::Folder(day, _) => *day >= first,
                Deletion::Object(file) => day_of(file.time) >= first,
                Deletion::Before(_) => false,
            });
            it.deletions.insert(Deletion::Before(first));
        }
    });
}

/// Erases the files and the slots of a user who was removed.
pub(super) fn erase(cx: &mut Effects<'_>, user: BareJid<'_>, usage: &Usage) {
    let Some(collection) = usage.collection else {
        return;
    };
    store::append(cx, Change::EraseAll(collection));
    for (day, bytes) in &usage.days {
        for (place, bytes) in bytes.iter().enumerate() {
            charge_domain(cx, user, (*day, place), (*bytes, 0));
        }
    }
    cx.change_state(THIS, |it| {
        let slots = it.slots.range(FileId::all_of(collection.number));
        for file in slots.map(|(file, _)| *file).collect::<Vec<_>>() {
            it.end_slot(file);
        }
        for (day, own) in &usage.days {
            let Some(all) = it.days.get_mut(day) else {
                continue;
            };
            all.bytes = [0, 1].map(|place| all.bytes[place].saturating_sub(own[place]));
            if own[1] > 0 {
                it.deletions
                    .insert(Deletion::Folder(*day, collection.number));
            }
        }
    });
}
