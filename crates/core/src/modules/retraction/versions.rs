//! Finds the *versions* of a message: the original and its corrections (XEP-0308). Has no side
//! effects.
//!
//! Clients choose the ids by which corrections name a message, and may reuse them. So a correction
//! belongs to the author's last earlier message with that id, which can itself be a correction.
//! Apps show all versions as one message, so naming any of them removes all. The same holds for
//! a message that announces a file, and the one that attaches its link later (XEP-0447).

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use super::matching::{Removed, Retraction, id_in, id_of, is_retractable};
use crate::ns;
use crate::router::Level;
use crate::tag::Child;

/// The messages of one author, oldest first, with a value for each.
pub(super) struct Versions<T> {
    retraction: Retraction,
    level: Level,
    entries: VecDeque<Entry<T>>,
}

/// The ids that connect a message to its other versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Version {
    /// The message's `id` and its `origin-id`.
    pub(super) ids: Vec<String>,
    pub(super) replaces: Option<String>,
}

/// A message that may be removed.
pub(super) struct Candidate<'a> {
    pub(super) message: Child<'a>,
    /// The id that the server has given it.
    pub(super) id: Option<String>,
    /// When the message was accepted, in milliseconds since 1970.
    pub(super) time: u64,
}

struct Entry<T> {
    version: Version,
    time: u64,
    is_named: bool,
    /// `None` if only a tombstone is left.
    value: Option<T>,
}

impl Version {
    pub(super) fn of(message: &Child<'_>, level: Level) -> Self {
        let origin = id_in(message, "origin-id", ns::STANZA_ID);
        let announcement = || {
            let has_sources = level >= Level::ATTACHED_SOURCES
                && message
                    .children()
                    .any(|it| it.is("sources", "urn:xmpp:sfs:0"));
            id_in(message, "attach-to", "urn:xmpp:message-attaching:1").filter(|_| has_sources)
        };
        Self {
            ids: id_of(message).into_iter().chain(origin).collect(),
            replaces: id_in(message, "replace", "urn:xmpp:message-correct:0").or_else(announcement),
        }
    }
}

impl<T> Versions<T> {
    pub(super) fn new(retraction: &Retraction, level: Level) -> Self {
        Self {
            retraction: retraction.clone(),
            level,
            entries: VecDeque::new(),
        }
    }

    /// Adds a message that is newer than all others.
    pub(super) fn append(&mut self, candidate: &Candidate<'_>, value: T) {
        self.entries.extend(self.entry(candidate, value));
    }

    /// Adds a message that is older than all others.
    pub(super) fn prepend(&mut self, candidate: &Candidate<'_>, value: T) {
        if let Some(entry) = self.entry(candidate, value) {
            self.entries.push_front(entry);
        }
    }

    /// Like [`Self::append`] for a queue. It has no tombstones, so an earlier retraction shows
    /// where the target was.
    pub(super) fn append_queued(&mut self, candidate: &Candidate<'_>, value: T) {
        let retraction = &self.retraction;
        if self.level >= Level::COMPLETE_REMOVAL && retraction.repeats(&candidate.message) {
            self.entries
                .push_back(Entry::of_target(&retraction.target, candidate.time));
        } else {
            self.append(candidate, value);
        }
    }

    /// Forgets the messages so far.
    pub(super) fn clear(&mut self) {
        self.entries.clear();
    }

    /// Whether the message that the retraction names was added.
    pub(super) fn has_target(&self) -> bool {
        self.target().is_some()
    }

    /// Whether the message's first version was added too, so that older messages do not matter.
    pub(super) fn has_original(&self) -> bool {
        self.target().is_some_and(|at| {
            self.level < Level::COMPLETE_REMOVAL
                || self.entries[self.firsts()[at]].version.replaces.is_none()
        })
    }

    /// The values of the versions to remove, oldest first.
    pub(super) fn finish(mut self) -> Vec<T> {
        let target = self.target().unwrap_or_else(|| self.insert_absent());
        let is_chosen: Vec<bool> = if self.level >= Level::COMPLETE_REMOVAL {
            let firsts = self.firsts();
            firsts.iter().map(|it| *it == firsts[target]).collect()
        } else {
            let ids = &self.entries[target].version.ids;
            let corrects = |it: &Entry<T>| it.version.replaces.iter().any(|id| ids.contains(id));
            let all = self.entries.iter().enumerate();
            all.map(|(at, it)| at == target || corrects(it)).collect()
        };

        let all = self.entries.into_iter().zip(is_chosen);
        all.filter_map(|(it, is_chosen)| it.value.filter(|_| is_chosen))
            .collect()
    }

    fn entry(&self, candidate: &Candidate<'_>, value: T) -> Option<Entry<T>> {
        let Candidate { message, id, time } = candidate;
        let Retraction {
            target,
            author,
            removed,
            ..
        } = &self.retraction;
        let has_id = id.as_ref() == Some(target);
        if let Some(removed) = removed.as_ref().filter(|_| has_id) {
            let value = message.child("retracted").is_none().then_some(value);
            let entry = Entry {
                value,
                ..Entry::of_removed(removed)
            };
            return Some(self.known_as(entry, Some(target)));
        }
        if !author.has_written(message) {
            return None;
        }

        let version = Version::of(message, self.level);
        let value = match is_retractable(message) {
            true => Some(value),
            false if self.level < Level::COMPLETE_REMOVAL => return None,
            // A sender must not shield a correction by adding a notice to it.
            false if version.replaces.is_some() && removed.is_some() => Some(value),
            // A repeated retraction must not reach an older message with the same id.
            false if message.child("retracted").is_some() => None,
            false => return None,
        };
        let is_named = has_id || removed.is_none() && version.ids.contains(target);
        let entry = Entry {
            version,
            time: *time,
            is_named,
            value,
        };
        Some(self.known_as(entry, id.as_ref()))
    }

    /// In a room, an attachment names its message by the id that the server has given it.
    fn known_as(&self, mut entry: Entry<T>, id: Option<&String>) -> Entry<T> {
        let id = id.filter(|_| self.level >= Level::ATTACHED_SOURCES);
        entry.version.ids.extend(id.cloned());
        entry
    }

    fn target(&self) -> Option<usize> {
        self.entries.iter().rposition(|it| it.is_named)
    }

    /// Adds what is known of a target that is elsewhere, and returns its index.
    fn insert_absent(&mut self) -> usize {
        let entry = match &*self.retraction.removed {
            Some(removed) => {
                self.known_as(Entry::of_removed(removed), Some(&self.retraction.target))
            }
            None => Entry::of_target(&self.retraction.target, 0),
        };

        // Within one millisecond, a correction follows what it corrects.
        let end = entry
            .time
            .saturating_add(entry.version.replaces.is_some().into());
        let at = self.entries.iter().take_while(|it| it.time < end).count();
        self.entries.insert(at, entry);
        at
    }

    /// For each entry, the index of the first known version of its message.
    fn firsts(&self) -> Vec<usize> {
        let mut by_id = BTreeMap::new();
        let mut firsts = Vec::new();
        for (at, Entry { version, .. }) in self.entries.iter().enumerate() {
            let first = match &version.replaces {
                Some(id) => *by_id.entry(id).or_insert(at),
                None => at,
            };
            by_id.extend(version.ids.iter().map(|id| (id, first)));
            firsts.push(first);
        }
        firsts
    }
}

impl<T> Entry<T> {
    fn of_target(id: &str, time: u64) -> Self {
        let version = Version {
            ids: vec![id.to_owned()],
            replaces: None,
        };
        Self {
            version,
            time,
            is_named: true,
            value: None,
        }
    }

    fn of_removed(removed: &Removed) -> Self {
        Self {
            version: removed.version.clone(),
            time: removed.time,
            is_named: true,
            value: None,
        }
    }
}
