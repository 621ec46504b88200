//! Remembers what imports have withdrawn, and finds the changes that would give access back.
//!
//! A change gives access back if it lifts a denial, such as a ban, or if it grants what was taken
//! away. An export that is older than an imported one may have rights that ended before the cluster
//! saw them, so all that it grants counts as given back.
//!
//! Bound: [`MAX_PASSWORDS`] for each user.

use serde::{Deserialize, Serialize};

use super::baseline::{Change, Topic, Verdict, slot};
use super::rights::{self, Rights, Table};
use super::{Details, Merge, THIS, origin, put_origin};
use crate::jid::BareJid;
use crate::modules::transfer::Group;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, Router, Shared, checksum,
    checksum_numbers,
};

/// What was taken away from a user or a room.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct History {
    /// A fingerprint of each grant, and the slot of each imported entry that was changed here.
    withdrawn: ChecksummedMap<u64, ()>,
    /// Sealed credentials, the oldest first. A fast hash would make the passwords easier to guess.
    passwords: Vec<Vec<u8>>,
    /// The fingerprint of the JID under which a user was imported, once it was renamed here.
    imported_as: Option<u64>,
}

impl History {
    /// Whether the source knows the user under another JID than this one.
    pub(super) fn is_renamed_to(&self, user: BareJid<'_>) -> bool {
        self.imported_as
            .is_some_and(|it| it != checksum(user.as_str()))
    }

    /// The baseline forgets these entries once the source has changed them too.
    pub(super) fn add_changed(&mut self, slots: impl Iterator<Item = u64>) {
        for slot in slots {
            self.withdrawn.insert(slot, ());
        }
    }

    pub(super) fn forget_passwords(&mut self) {
        self.passwords = Vec::new();
    }
}

impl ChecksumInput for History {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.withdrawn.checksum());
        hasher.number(self.imported_as.unwrap_or_default());
        self.passwords.iter().for_each(|it| hasher.bytes(it));
    }
}

/// What is known of all sources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sources {
    /// The time of the newest export of each.
    written: Shared<ChecksummedMap<String, u64>>,
    /// A fingerprint of each imported room that was destroyed, with its source, and of each group
    /// of all users that an import has brought.
    destroyed: Shared<ChecksummedMap<u64, ()>>,
}

impl Sources {
    pub(super) fn checksum(&self) -> u64 {
        self.written.checksum() ^ self.destroyed.checksum()
    }

    fn has_newer(&self, source: &str, written: Option<u64>) -> bool {
        let times = self.written.get(source).zip(written);
        times.is_some_and(|(newest, it)| newest.saturating_sub(it) > TOLERANCE_MS)
    }
}

/// The sealed credentials that imports have replaced.
pub fn former_passwords<'a>(router: &'a Router, user: BareJid<'_>) -> &'a [Vec<u8>] {
    origin(router, user).map_or(&[], |it| &it.history.passwords)
}

/// Whether a newer export of a source was imported than one of this time.
pub fn is_outdated(router: &Router, source: &str, written: Option<u64>) -> bool {
    router.state(THIS).1.has_newer(source, written)
}

/// Whether adding a missing user or room from an export of this time would give access back.
pub fn would_return(
    router: &Router,
    owner: BareJid<'_>,
    source: &str,
    written: Option<u64>,
) -> bool {
    let sources = &router.state(THIS).1;
    sources.has_newer(source, written)
        || sources
            .destroyed
            .contains_key(&checksum(&(source, owner.as_str())))
}

pub(super) fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    if let Some(mut origin) = origin(cx, new).cloned()
        && let Some(history) = origin.history.get_mut(cx.level())
    {
        history
            .imported_as
            .get_or_insert_with(|| checksum(old.as_str()));
        put_origin(cx, new, origin);
    }
}

/// Call it while the room still has its origin.
pub(super) fn room_ended(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let level = cx.level();
    cx.change_state(THIS, |state| {
        if let (Some(origin), Some(sources)) = (state.0.get(room.as_str()), state.1.get_mut(level))
        {
            let key = checksum(&(origin.source.as_str(), room.as_str()));
            sources.destroyed.to_mut().insert(key, ());
        }
    });
}

/// Whether an import has brought this group of all users before. Each user's record has it, so a
/// new user would otherwise undo its removal.
pub(super) fn had_everyone(router: &Router, group: &Group) -> bool {
    let known = &router.state(THIS).1.destroyed;
    known.contains_key(&checksum(&(group.domain.as_str(), group.name.as_str())))
}

pub(super) fn record_everyone(cx: &mut Effects<'_>, group: &Group) {
    let level = cx.level();
    let key = checksum(&(group.domain.as_str(), group.name.as_str()));
    cx.change_state(THIS, |state| {
        if let Some(sources) = state.1.get_mut(level) {
            sources.destroyed.to_mut().insert(key, ());
        }
    });
}

pub(super) fn record_export(cx: &mut Effects<'_>, source: &str, written: u64) {
    if cx.state(THIS).1.written.get(source) >= Some(&written) {
        return;
    }

    let level = cx.level();
    cx.change_state(THIS, |state| {
        if let Some(sources) = state.1.get_mut(level) {
            sources.written.to_mut().insert(source.to_owned(), written);
        }
    });
}

/// Compares the rights of one list with those here.
pub(super) struct Review<'a> {
    here: Table,
    source: Table,
    /// The present credentials.
    password: &'a [u8],
    is_former_password: bool,
    is_outdated: bool,
}

impl<'a> Review<'a> {
    pub(super) fn new(
        router: &'a Router,
        owner: BareJid<'_>,
        merge: &Merge,
        details: Details,
    ) -> Self {
        let is_outdated = |source: &str| router.state(THIS).1.has_newer(source, details.written);
        Self {
            here: rights::here(router, owner, &merge.list),
            source: rights::of_list(router, owner, &merge.list),
            password: router
                .account(owner)
                .map_or(&[], |it| &it.credentials.sealed),
            is_former_password: details.is_former_password,
            is_outdated: merge.source.as_deref().is_some_and(is_outdated),
        }
    }

    /// Whether a change gives access back, or removes what a newer export has brought.
    pub(super) fn needs_confirmation(&self, change: &Change, history: &History) -> bool {
        let [here, source] = self.sides(change);
        let was_withdrawn = |grant: &String| {
            let keys = [fingerprint(change, grant), slot(change.topic, &change.key)];
            self.is_outdated || keys.iter().any(|it| history.withdrawn.contains_key(it))
        };

        match change.topic {
            Topic::Passwords => self.is_former_password || self.is_outdated,
            _ if self.is_outdated && change.source.is_none() => true,
            // Nobody reads a deleted node, and neither do its outcasts.
            Topic::Nodes if change.source.is_none() => false,
            _ => here.denies_more_than(source) || source.beyond(here).any(was_withdrawn),
        }
    }

    /// Adds the grants that the changes take away.
    pub(super) fn record(&self, changes: &[Change], history: &mut History) {
        for change in changes.iter().filter(|it| it.verdict == Verdict::Follows) {
            let [here, source] = self.sides(change);
            for grant in here.beyond(source) {
                history.withdrawn.insert(fingerprint(change, grant), ());
            }

            if change.topic == Topic::Passwords && !self.password.is_empty() {
                history.passwords.retain(|it| it != self.password);
                history.passwords.push(self.password.to_vec());
                if history.passwords.len() > MAX_PASSWORDS {
                    history.passwords.remove(0);
                }
            }
        }
    }

    fn sides(&self, change: &Change) -> [&Rights; 2] {
        let key = (change.topic, change.key.clone());
        [&self.here, &self.source].map(|it| it.get(&key).unwrap_or(Rights::NONE))
    }
}

fn fingerprint(change: &Change, grant: &str) -> u64 {
    checksum_numbers([change.topic as u64, checksum(&change.key), checksum(grant)])
}

const MAX_PASSWORDS: usize = 8;
/// The parts of one export are written or copied one after the other, and in any order.
const TOLERANCE_MS: u64 = 3_600_000;
