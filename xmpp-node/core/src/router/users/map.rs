//! The map of users. Each stanza needs several look-ups, and a presence several for each contact.

use std::hash::BuildHasherDefault;

use siphasher::sip::SipHasher13;

use super::User;
use crate::jid::{BareJid, JidMap};

#[expect(clippy::disallowed_types, reason = "only sums iterate over it")]
type Index = std::collections::HashMap<Box<str>, Box<User>, BuildHasherDefault<SipHasher13>>;

/// Users by their bare JIDs, in the order of domains and localparts. Administrators choose their names, or nodes at random, so the hash
/// needs no secret key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::router) struct UserMap {
    order: JidMap<()>,
    users: Index,
}

impl UserMap {
    pub(in crate::router) fn get(&self, jid: BareJid<'_>) -> Option<&User> {
        self.users.get(jid.as_str()).map(Box::as_ref)
    }

    pub(super) fn find(&self, local: &str, domain: &str) -> Option<&User> {
        self.users
            .get([local, domain].join("@").as_str())
            .map(Box::as_ref)
    }

    pub(super) fn get_mut(&mut self, jid: BareJid<'_>) -> Option<&mut User> {
        self.users.get_mut(jid.as_str()).map(Box::as_mut)
    }

    pub(super) fn insert(&mut self, jid: BareJid<'_>, user: User) {
        self.order.insert(jid, ());
        self.users.insert(jid.as_str().into(), user.into());
    }

    pub(super) fn remove(&mut self, jid: BareJid<'_>) -> Option<User> {
        self.order.remove(jid);
        self.users.remove(jid.as_str()).map(|it| *it)
    }

    pub(in crate::router) fn len(&self) -> usize {
        self.users.len()
    }

    pub(in crate::router) fn iter(&self) -> impl Iterator<Item = (BareJid<'_>, &User)> + Clone {
        self.order
            .iter()
            .map(|(jid, ())| (jid, &*self.users[jid.as_str()]))
    }

    /// The users that follow a bare JID. An empty text comes before all.
    pub(in crate::router) fn after(
        &self,
        jid: &str,
    ) -> impl Iterator<Item = (BareJid<'_>, &User)> + use<'_> {
        self.order
            .after(jid)
            .map(|(jid, ())| (jid, &*self.users[jid.as_str()]))
    }

    pub(in crate::router) fn values(&self) -> impl Iterator<Item = &User> + Clone {
        self.iter().map(|(_, user)| user)
    }

    /// All users in an order that differs from node to node, for sums. It needs no look-ups.
    pub(in crate::router) fn unordered(&self) -> impl Iterator<Item = &User> {
        self.users.values().map(Box::as_ref)
    }

    /// The users of one domain, by their localparts.
    pub(in crate::router) fn at(
        &self,
        domain: &str,
    ) -> impl ExactSizeIterator<Item = (&str, &User)> + use<'_> {
        self.order
            .at(domain)
            .map(|(jid, ())| (jid.local(), &*self.users[jid.as_str()]))
    }
}
