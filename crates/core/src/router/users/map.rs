//! The map of users. Each stanza needs several look-ups, and a presence several for each contact.
//!
//! Clones share the users in copy-on-write shards, so a clone for a snapshot copies none. The first
//! change of a shared user copies that user and the pointers in its shard.

use std::hash::BuildHasherDefault;
use std::sync::Arc;

use siphasher::sip::SipHasher13;

use super::User;
use crate::jid::BareJid;
use crate::jid_map::JidMap;

#[expect(clippy::disallowed_types, reason = "only sums iterate over it")]
type Shard = std::collections::HashMap<Arc<str>, Arc<User>, BuildHasherDefault<SipHasher13>>;

/// Users by their bare JIDs, in the order of domains and localparts. Administrators choose their
/// names, or nodes at random, so the hash needs no secret key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::router) struct UserMap {
    order: JidMap<()>,
    shards: Box<[Arc<Shard>; SHARDS]>,
    totals: UserTotals,
}

/// Sums over all users.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct UserTotals {
    /// The users, temporary ones included.
    pub users: usize,
    /// The users' sessions.
    pub sessions: usize,
    /// The users' offline messages, in memory and in the store.
    pub offline_stanzas: usize,
    /// The offline messages that the ledger counts.
    pub(in crate::router) offline_originals: u64,
    /// The users who have any.
    pub(crate) with_offline_messages: usize,
}

impl UserTotals {
    fn add(&mut self, user: &User) {
        self.users += 1;
        self.with_offline_messages += usize::from(user.has_offline_messages());
        self.sessions += user.sessions.len();
        self.offline_stanzas += user.offline_messages() as usize;
        self.offline_originals += user.offline.originals() + user.offline_backlog().messages();
    }

    fn subtract(&mut self, user: &User) {
        self.users -= 1;
        self.with_offline_messages -= usize::from(user.has_offline_messages());
        self.sessions -= user.sessions.len();
        self.offline_stanzas -= user.offline_messages() as usize;
        self.offline_originals -= user.offline.originals() + user.offline_backlog().messages();
    }
}

impl UserMap {
    pub(in crate::router) fn get(&self, jid: BareJid<'_>) -> Option<&User> {
        self.named(jid.as_str())
    }

    pub(super) fn find(&self, local: &str, domain: &str) -> Option<&User> {
        self.named(&[local, domain].join("@"))
    }

    pub(super) fn names(&self) -> &JidMap<()> {
        &self.order
    }

    /// Changes a user, if it exists.
    pub(super) fn change<T>(
        &mut self,
        jid: BareJid<'_>,
        change: impl FnOnce(&mut User) -> T,
    ) -> Option<T> {
        let shard = Arc::make_mut(&mut self.shards[shard_of(jid.as_str())]);
        let user = Arc::make_mut(shard.get_mut(jid.as_str())?);
        self.totals.subtract(user);
        let done = change(user);
        self.totals.add(user);
        Some(done)
    }

    pub(super) fn insert(&mut self, jid: BareJid<'_>, user: User) {
        self.order.insert(jid, ());
        self.totals.add(&user);
        let shard = Arc::make_mut(&mut self.shards[shard_of(jid.as_str())]);
        if let Some(old) = shard.insert(jid.as_str().into(), user.into()) {
            self.totals.subtract(&old);
        }
    }

    pub(super) fn remove(&mut self, jid: BareJid<'_>) -> Option<User> {
        self.order.remove(jid)?;
        let shard = Arc::make_mut(&mut self.shards[shard_of(jid.as_str())]);
        let user = shard.remove(jid.as_str())?;
        self.totals.subtract(&user);
        Some(Arc::unwrap_or_clone(user))
    }

    pub(in crate::router) const fn len(&self) -> usize {
        self.totals.users
    }

    pub(in crate::router) const fn totals(&self) -> UserTotals {
        self.totals
    }

    pub(in crate::router) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &User)> + Clone {
        self.order.iter().map(|(jid, ())| (jid, self.listed(jid)))
    }

    /// The users that follow a bare JID. An empty text comes before all.
    pub(in crate::router) fn after(
        &self,
        jid: &str,
    ) -> impl Iterator<Item = (BareJid<'_>, &User)> + use<'_> {
        self.order
            .after(jid)
            .map(|(jid, ())| (jid, self.listed(jid)))
    }

    pub(in crate::router) fn count_after(&self, jid: &str) -> usize {
        self.order.count_after(jid)
    }

    pub(in crate::router) fn values(&self) -> impl Iterator<Item = &User> + Clone {
        self.iter().map(|(_, user)| user)
    }

    /// All users in an order that differs from node to node, for sums. It needs no look-ups.
    pub(in crate::router) fn unordered(&self) -> impl Iterator<Item = &User> {
        let all = self.shards.iter().flat_map(|it| it.values());
        all.map(Arc::as_ref)
    }

    /// The users of one domain, by their localparts.
    pub(in crate::router) fn at(
        &self,
        domain: &str,
    ) -> impl ExactSizeIterator<Item = (&str, &User)> + use<'_> {
        self.order
            .at(domain)
            .map(|(jid, ())| (jid.local(), self.listed(jid)))
    }

    fn named(&self, jid: &str) -> Option<&User> {
        #[cfg(feature = "testing")]
        crate::router::testing::count_lookup(0, 1);

        self.shards[shard_of(jid)].get(jid).map(Arc::as_ref)
    }

    /// The user for an entry of `order`.
    fn listed(&self, jid: BareJid<'_>) -> &User {
        &self.shards[shard_of(jid.as_str())][jid.as_str()]
    }
}

impl Default for UserMap {
    fn default() -> Self {
        let empty = Arc::default();
        Self {
            order: JidMap::default(),
            shards: Box::new(std::array::from_fn(|_| Arc::clone(&empty))),
            totals: UserTotals::default(),
        }
    }
}

/// Each look-up pays for this in addition to the hash within the shard, so it is only one
/// multiplication per eight bytes.
fn shard_of(jid: &str) -> usize {
    let mix =
        |sum: u64, word: u64| (sum.rotate_left(23) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let (words, rest) = jid.as_bytes().as_chunks();
    let rest = rest.iter().fold(0, |word, it| word << 8 | u64::from(*it));
    let words = words.iter().map(|it| u64::from_le_bytes(*it));
    (mix(words.fold(0, mix), rest) >> (u64::BITS - SHARDS.ilog2())) as usize
}

const SHARDS: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbered_names_are_spread_over_all_shards() {
        for prefix in ["", "u", "person.", "a.rather.long.prefix-"] {
            let mut counts = [0; SHARDS];
            for number in 0..100 * SHARDS {
                counts[shard_of(&format!("{prefix}{number}@example.test"))] += 1;
            }
            assert!(counts.iter().all(|it| (50..200).contains(it)), "{prefix}");
        }
    }
}
