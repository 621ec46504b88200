//! The former JIDs of renamed users. Archives keep the JIDs that their messages had, so readers
//! need these to follow a conversation across a rename. They are erased with their user. Only
//! a hash of each name and the time of its end stay, so that no later holder becomes the author.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{MAX_FORMER_NAMES, THIS};
use crate::jid::{BareJid, Jid};
use crate::modules::store::{self, Collection};
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, LargeMap, Level, Router, Shared,
    checksum,
};

/// Beyond this number, the oldest rename is forgotten.
const MAX_RENAMES: usize = 10_000;
/// The incarnation under a JID of another cluster. No occupant id of this one belongs to it.
const IMPORTED: u32 = u32::MAX;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FormerJids {
    /// By the former JID, a space and [`FormerJid::until`], so the users of a JID are in order.
    all: Shared<ChecksummedMap<String, FormerJid>>,
    /// The present JID and the key of each.
    by_user: Shared<BTreeSet<(String, String)>>,
    /// The hash of each JID that a removed user has had, and until when.
    removed: Added<{ Level::REMOVED_AUTHORS.0 }, LargeMap<(u64, u64), ()>>,
}

impl FormerJids {
    pub(super) fn checksum(&self) -> u64 {
        self.all.checksum() ^ self.removed.checksum()
    }

    /// The present bare JID of whoever had this one at a time; `None` if that user was removed.
    fn holder<'a>(&'a self, bare: &'a str, time: u64) -> Option<&'a str> {
        if self.all.is_empty() && self.removed.is_empty() {
            return Some(bare);
        }

        let hash = checksum(bare);
        let removed = self.removed.after(&(hash, time.saturating_sub(1))).next();
        let removed = removed.map(|(key, ())| *key).filter(|it| it.0 == hash);
        let renamed = self.all.range(key(bare, time)..).next().map(|(_, it)| it);

        match renamed.filter(|it| it.jid == bare) {
            Some(former) if removed.is_none_or(|it| former.until < it.1) => Some(&former.present),
            _ => removed.is_none().then_some(bare),
        }
    }

    /// Until when removed users have had this bare JID, the earliest first.
    pub(super) fn removals(&self, bare: &str) -> Vec<u64> {
        let hash = checksum(bare);
        let later = self.removed.after(&(hash, 0)).map(|(key, ())| *key);
        later.take_while(|it| it.0 == hash).map(|it| it.1).collect()
    }

    /// From when a bare JID has belonged to the user who had it until this time.
    pub(super) fn since(&self, bare: &str, until: u64) -> u64 {
        let renamed = self.all.range(key(bare, 0)..key(bare, until));
        let ends = renamed.map(|(_, it)| it.until).chain(self.removals(bare));
        ends.filter(|it| *it < until).max().map_or(0, |it| it + 1)
    }

    fn note_removed(&mut self, jid: &str, until: u64, level: Level) {
        let Some(removed) = self.removed.get_mut(level) else {
            return;
        };

        // At the limit, an arbitrary name is forgotten.
        let first = removed.iter().next().map(|(key, ())| *key);
        if let Some(key) = first.filter(|_| removed.len() >= MAX_FORMER_NAMES) {
            removed.remove(&key);
        }
        removed.insert((checksum(jid), until), ());
    }

    fn insert(&mut self, former: FormerJid) {
        let key = key(&former.jid, former.until);
        self.remove(&key);
        self.by_user
            .to_mut()
            .insert((former.present.clone(), key.clone()));
        self.all.to_mut().insert(key, former);
    }

    fn remove(&mut self, key: &str) {
        if let Some(former) = self.all.to_mut().remove(key) {
            self.by_user
                .to_mut()
                .remove(&(former.present, key.to_owned()));
        }
    }
}

/// A JID that a user has given up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) struct FormerJid {
    pub(in crate::modules) jid: String,
    /// The incarnation that the user had under it.
    pub(in crate::modules) incarnation: u32,
    pub(in crate::modules) present: String,
    /// The time of the rename, as in the ids of rows.
    pub(super) until: u64,
}

impl ChecksumInput for FormerJid {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.present, &self.incarnation).feed(hasher);
    }
}

impl Router {
    /// The present bare JID of whoever had this one at the time in the id of a row.
    pub fn present_jid<'a>(&'a self, bare: &'a str, time: u64) -> &'a str {
        self.state(THIS).former.holder(bare, time).unwrap_or(bare)
    }

    /// Like [`Self::present_jid`], but `None` if that user was removed and somebody else has the
    /// JID now.
    pub fn author_jid<'a>(&'a self, bare: &'a str, time: u64) -> Option<&'a str> {
        let holder = self.state(THIS).former.holder(bare, time);
        holder.or_else(|| self.user(bare).is_none().then_some(bare))
    }

    /// Each bare JID that a user has given up, with the time of that rename as in the ids of rows.
    pub fn user_renames(&self, bare: &str) -> Vec<(&str, u64)> {
        let own = renames_of(self, bare).into_iter();
        own.map(|it| (it.jid.as_str(), it.until)).collect()
    }

    /// Whether a user has given up a bare JID that a removed user may have had before. Removals
    /// below [`Level::REMOVED_AUTHORS`] have left no time.
    pub fn may_have_reused(&self, user: &str, former: &str) -> bool {
        let mut own = renames_of(self, user).into_iter();
        own.any(|it| it.jid == former && !matches!(it.incarnation, 0 | IMPORTED))
    }

    /// The other bare JIDs that a user has had. Other users may have had them at other times.
    pub fn former_jids(&self, bare: &str) -> Vec<&str> {
        let own = renames_of(self, bare)
            .into_iter()
            .filter(|it| it.jid != bare);
        let mut jids: Vec<_> = own.map(|it| it.jid.as_str()).collect();
        jids.dedup();
        jids
    }
}

/// All renames that are remembered.
pub(in crate::modules) fn renames(router: &Router) -> impl Iterator<Item = &FormerJid> {
    router.state(THIS).former.all.values()
}

/// The renames of the user who has this bare JID now.
pub(in crate::modules) fn renames_of<'a>(router: &'a Router, bare: &str) -> Vec<&'a FormerJid> {
    let former = &router.state(THIS).former;
    let keys = former.by_user.range((bare.to_owned(), String::new())..);
    let own = keys.take_while(|(present, _)| present == bare);
    own.filter_map(|(_, key)| former.all.get(key)).collect()
}

/// Notes the rename of a user who had this incarnation.
pub(super) fn remember(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>, incarnation: u32) {
    let mut own = of_user(cx, old);
    own.push(FormerJid {
        jid: old.to_string(),
        incarnation,
        present: String::new(),
        until: store::row_id(cx, Collection::default()).time,
    });

    assign(cx, own, new);
}

/// Notes a rename that has happened in the source of an import.
pub(super) fn import(cx: &mut Effects<'_>, old: &Jid, until: u64, user: BareJid<'_>) {
    let former = FormerJid {
        jid: old.to_string(),
        incarnation: IMPORTED,
        present: String::new(),
        until: until.min(store::row_id(cx, Collection::default()).time),
    };
    assign(cx, vec![former], user);
}

fn assign(cx: &mut Effects<'_>, own: Vec<FormerJid>, new: BareJid<'_>) {
    change(cx, |jids| {
        for mut former in own {
            former.present = new.to_string();
            jids.insert(former);
        }

        if jids.all.len() > MAX_RENAMES {
            let oldest = jids.all.iter().min_by_key(|(_, it)| it.until);
            let oldest = oldest.map(|(key, _)| key.clone()).unwrap_or_default();
            jids.remove(&oldest);
        }
    });
}

pub(super) fn forget(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let level = cx.level();
    let now = store::row_id(cx, Collection::default()).time;
    let own = of_user(cx, user);

    change(cx, |jids| {
        for former in own {
            jids.remove(&key(&former.jid, former.until));
            jids.note_removed(&former.jid, former.until, level);
        }
        jids.note_removed(user.as_str(), now, level);
    });
}

fn of_user(router: &Router, user: BareJid<'_>) -> Vec<FormerJid> {
    renames_of(router, user.as_str())
        .into_iter()
        .cloned()
        .collect()
}

fn change(cx: &mut Effects<'_>, change: impl FnOnce(&mut FormerJids)) {
    let level = cx.level();
    cx.change_state(THIS, |it| {
        if let Some(jids) = it.former.get_mut(level) {
            change(jids);
        }
    });
}

fn key(jid: &str, time: u64) -> String {
    format!("{jid} {time:016x}")
}
