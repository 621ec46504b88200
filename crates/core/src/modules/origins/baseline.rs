//! The fingerprints of what a source had, and the three-way comparison with them. Has no side
//! effects.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::router::checksum;

/// A kind of entry. Its number is part of stored fingerprints, which have space for 16 kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Topic {
    /// Whether a user is disabled.
    Accounts,
    /// The shared groups of a user.
    Groups,
    /// Contacts with their subscriptions.
    Contacts,
    /// Blocked JIDs.
    Blocked,
    /// Who may read PEP nodes.
    Nodes,
    /// The settings and the subject of a room.
    Settings,
    /// The affiliations of a room.
    Affiliations,
    /// The reserved nicks of a room.
    Nicks,
    /// The password of a user.
    Passwords,
    /// A user that the source no longer has.
    Users,
    /// A room that the source no longer has.
    Rooms,
    /// Whether the archive of a room is off, and under another key whether the room is read-only.
    Archives,
    /// The reasons of the bans in a room.
    BanReasons,
    /// The memberships in groups that have another source than an import.
    Memberships,
    /// The display name of a user.
    DisplayNames,
    /// The groups that have a room.
    RoomGroups,
    /// A whole node of a publish-subscribe service. It occurs in no fingerprint.
    ServiceNodes,
    /// The settings and lists of a node of a publish-subscribe service. Their fingerprints have
    /// [`Self::Settings`].
    ServiceSettings,
}

impl Topic {
    /// The topic's name in the admin API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Accounts => "accounts",
            Self::Groups | Self::Memberships => "shared_groups",
            Self::DisplayNames => "display_names",
            Self::RoomGroups => "room_groups",
            Self::Contacts => "contacts",
            Self::Blocked => "blocked_addresses",
            Self::Nodes => "pep_nodes",
            Self::Settings => "room_settings",
            Self::Affiliations => "affiliations",
            Self::Nicks => "reserved_nicknames",
            Self::Passwords => "passwords",
            Self::Users => "users",
            Self::Rooms => "rooms",
            Self::Archives => "room_archives",
            Self::BanReasons => "ban_reasons",
            Self::ServiceNodes => "pubsub_nodes",
            Self::ServiceSettings => "pubsub_settings",
        }
    }
}

/// What an import does about a difference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// The entry becomes as in the source.
    Follows,
    /// The entry would be removed, but the import may not remove any.
    Withheld,
    /// The entry stays, because it was changed here or does not come from this source.
    Stays,
    /// The entry would follow, but that gives access back, and nobody has confirmed it.
    Unconfirmed,
}

/// An entry that differs between the cluster and a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The entry's kind.
    pub topic: Topic,
    /// The entry's JID or name; empty if an owner has only one of that kind.
    pub key: String,
    /// The entry's value here in a word, which may be empty; `None` if it does not exist.
    pub here: Option<&'static str>,
    /// The entry's value in the source in a word; `None` if it does not exist.
    pub source: Option<&'static str>,
    /// Whether the difference is one in rights or visibility.
    pub affects_rights: bool,
    /// What the import does.
    pub verdict: Verdict,
}

/// One value in a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Entry {
    /// The checksum of the whole value.
    pub(super) value: u64,
    /// The checksum of what it grants or denies; 0 if nothing.
    pub(super) rights: u64,
    /// The value in a word, for reports.
    pub(super) word: &'static str,
}

pub(super) type Entries = BTreeMap<String, Entry>;

/// Sorted fingerprints. Each has 4 bits of the topic, 36 of the key and [`VALUE_BITS`] of the
/// value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Baseline {
    fingerprints: Vec<u64>,
    sum: u64,
}

impl Baseline {
    pub(super) const fn checksum(&self) -> u64 {
        self.sum
    }

    /// Whether the source had exactly this under a key.
    pub(super) fn had(&self, topic: Topic, key: &str, entry: Option<&Entry>) -> bool {
        let slot = slot(topic, key);
        let found = self.position(slot).ok().map(|at| self.fingerprints[at]);
        found == entry.map(|it| fingerprint(slot, it))
    }

    /// Whether the source had any entry of a topic.
    pub(super) fn has(&self, topic: Topic) -> bool {
        let mut all = self.fingerprints.iter();
        all.any(|it| it >> TOPIC_SHIFT == topic as u64)
    }

    /// The [`slot`] of each entry that the source had, and that was changed or removed here.
    pub(super) fn changed_slots(&self, topic: Topic, here: &Entries) -> impl Iterator<Item = u64> {
        let here: BTreeSet<u64> = here
            .iter()
            .map(|(key, it)| fingerprint(slot(topic, key), it))
            .collect();
        let changed = self
            .fingerprints
            .iter()
            .filter(move |it| *it >> TOPIC_SHIFT == topic as u64 && !here.contains(it));
        changed.map(|it| it >> VALUE_BITS)
    }

    pub(super) fn set(&mut self, topic: Topic, key: &str, entry: Option<&Entry>) {
        let slot = slot(topic, key);
        let position = self.position(slot);
        if let Ok(at) = position {
            self.sum = self.sum.wrapping_sub(self.fingerprints.remove(at));
        }
        if let Some(new) = entry.map(|it| fingerprint(slot, it)) {
            self.fingerprints
                .insert(position.unwrap_or_else(|at| at), new);
            self.sum = self.sum.wrapping_add(new);
        }
    }

    pub(super) fn extend(&mut self, topic: Topic, entries: &Entries) {
        for (key, entry) in entries {
            self.set(topic, key, Some(entry));
        }
        self.fingerprints.shrink_to_fit();
    }

    pub(super) fn clear(&mut self, topic: Topic) {
        self.fingerprints
            .retain(|it| it >> TOPIC_SHIFT != topic as u64);
        self.sum = self.fingerprints.iter().copied().fold(0, u64::wrapping_add);
    }

    /// The entries that differ, removals first, so that they make space.
    pub(super) fn compare(
        &self,
        topic: Topic,
        [here, source]: [&Entries; 2],
        removes: bool,
    ) -> Vec<Change> {
        let only_here = here.keys().filter(|it| !source.contains_key(*it));
        let change = |key: &String| {
            let here = here.get(key);
            let source = source.get(key);
            let rights = |entry: Option<&Entry>| entry.map_or(0, |it| it.rights);
            (here.map(|it| it.value) != source.map(|it| it.value)).then(|| Change {
                topic,
                key: key.clone(),
                here: here.map(|it| it.word),
                source: source.map(|it| it.word),
                affects_rights: rights(here) != rights(source),
                verdict: match self.had(topic, key, here) {
                    true if source.is_some() || removes => Verdict::Follows,
                    true => Verdict::Withheld,
                    false => Verdict::Stays,
                },
            })
        };
        only_here.chain(source.keys()).filter_map(change).collect()
    }

    fn position(&self, slot: u64) -> Result<usize, usize> {
        self.fingerprints
            .binary_search_by_key(&slot, |it| it >> VALUE_BITS)
    }
}

/// The bits of a fingerprint that identify its entry.
pub(super) fn slot(topic: Topic, key: &str) -> u64 {
    (((topic as u64) << TOPIC_SHIFT) | (checksum(key) >> (64 - TOPIC_SHIFT))) >> VALUE_BITS
}

const fn fingerprint(slot: u64, entry: &Entry) -> u64 {
    (slot << VALUE_BITS) | (entry.value >> (64 - VALUE_BITS))
}

const TOPIC_SHIFT: u32 = 60;
const VALUE_BITS: u32 = 24;
