//! What files take, by days, and their erasure when a day expires or a user is removed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{DAY_BYTES, FileId, Head, THIS, uploads};
use crate::jid::BareJid;
use crate::module::Stored;
use crate::modules::store::{self, Change, Collection, Content};
use crate::router::{Effects, Router, checksum_numbers};

/// In milliseconds.
pub(super) const DAY: u64 = 86_400_000;

/// Bytes in the store, and in the bucket.
type Bytes = [u64; 2];

/// What all users have uploaded on one day.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Day {
    pub(super) bytes: Bytes,
    /// It stays when users are removed, since a signed URL can still be used after that.
    pub(super) has_objects: bool,
}

/// What one user has uploaded. Days that have expired stay until the user's next slot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    collection: Option<Collection>,
    days: BTreeMap<u32, Bytes>,
}

/// Objects in the bucket that must be deleted. Days count from 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Deletion {
    /// Those of one day and one collection.
    Folder(u32, u64),
    /// Those of all days before this one.
    Before(u32),
    /// That of one file; from level 6 on.
    Object(FileId),
}

pub(super) fn day_of(time: u64) -> u32 {
    u32::try_from(time / DAY).unwrap_or(u32::MAX)
}

impl Usage {
    /// The number of the collection; 0 before the first slot.
    pub(super) fn collection(&self) -> u64 {
        self.collection.map_or(0, |it| it.number)
    }

    pub(super) fn bytes_of(&self, day: u32) -> u64 {
        self.days.get(&day).map_or(0, |it| it.iter().sum())
    }
}

impl Stored for Usage {
    fn size(&self) -> u64 {
        DAY_BYTES * self.days.len() as u64
    }

    fn checksum(&self) -> u64 {
        self.days.last_key_value().map_or(0, |(day, bytes)| {
            checksum_numbers([
                self.collection(),
                self.size(),
                (*day).into(),
                bytes[0],
                bytes[1],
            ])
        })
    }
}

/// The bytes of the files that would be erased at the time `now` with these users, and by a retention of so many `days`.
#[must_use]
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

/// Counts a new file, and gives it an id.
pub(super) fn add(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    time: u64,
    head: &Head,
) -> Option<FileId> {
    let known = cx.user_state(THIS, user)?.collection;
    let collection = known.unwrap_or_else(|| store::new_collection(cx, Content::Files));
    let (day, place, first_day) = (
        day_of(time),
        usize::from(head.in_bucket),
        uploads(cx).first_day,
    );
    cx.change_user(THIS, user, |it| {
        it.collection = Some(collection);
        it.days = it.days.split_off(&first_day);
        it.days.entry(day).or_default()[place] += head.size;
    });
    cx.change_state(THIS, |it| {
        let day = it.days.entry(day).or_default();
        day.bytes[place] += head.size;
        day.has_objects |= head.in_bucket;
    });
    let secret = store::secret(cx, collection);
    cx.reserve(1);
    Some(FileId {
        collection: collection.number,
        time,
        secret,
    })
}

/// Takes back what [`add`] has counted.
pub(super) fn give_back(cx: &mut Effects<'_>, user: &str, file: FileId, head: &Head) {
    let day = day_of(file.time);
    let lessen = |bytes: &mut Bytes| {
        let bytes = &mut bytes[usize::from(head.in_bucket)];
        *bytes = bytes.saturating_sub(head.size);
    };
    cx.change_state(THIS, |it| {
        it.days.get_mut(&day).map(|it| lessen(&mut it.bytes))
    });
    if let Some(user) = BareJid::of(user) {
        cx.change_user(THIS, user, |it| it.days.get_mut(&day).map(lessen));
    }
}

/// Erases the files of the days that have expired.
pub(super) fn expire(cx: &mut Effects<'_>) {
    let state = uploads(cx);
    let days = state.settings.as_ref().map_or(u32::MAX, |it| it.days);
    let first = day_of(cx.now()).saturating_sub(days);
    if state.days.range(..first).next().is_none() {
        return;
    }
    store::append(cx, Change::Expire(Content::Files, u64::from(first) * DAY));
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
pub(super) fn erase(cx: &mut Effects<'_>, usage: &Usage) {
    let Some(collection) = usage.collection else {
        return;
    };
    store::append(cx, Change::EraseAll(collection));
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
