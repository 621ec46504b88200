//! Blocked addresses (XEP-0191).
//!
//! | Stanza | Outcome |
//! |---|---|
//! | a message or a request (IQ `get`, `set`) of a blocked address | `service-unavailable`, as if there were no such user |
//! | any other stanza of a blocked address | discarded |
//! | a stanza that the user sends to a blocked address | `not-acceptable` with `<blocked/>` |
//! | presence between the two that the server sends | is not sent |
//! | what a room sends from a blocked address: its own, or that of an occupant | is not sent |
//!
//! An entry of the list is a full address, a bare address, or a domain. A domain stands for all
//! addresses at it, and below [`Level::INTEROP`] also at its subdomains. The user's own address and the XMPP domain itself are never
//! blocked, because a client needs both.
//!
//! # Bounds
//! A user blocks at most [`BLOCKED`] addresses, whose list takes at most [`LIST_BYTES`]. The lists
//! of all users count towards the same limit as their contacts.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use super::presence::unavailable;
use super::roster::{LIST_BYTES, OVERHEAD};
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::{ChecksummedMap, Context, Level, Router, SessionId};
use crate::stanza::{Kind, Routed};
use crate::text::escape;

/// Addresses that a user may block.
pub(crate) const BLOCKED: usize = 1000;

/// The addresses that a user has blocked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Blocklist {
    /// Clones share the addresses until the list changes, so a clone for a snapshot copies none.
    addresses: Arc<ChecksummedMap<String, ()>>,
}

impl Blocklist {
    /// Whether an address is blocked.
    pub(crate) fn contains(&self, address: &Jid, level: Level) -> bool {
        let mut domains = std::iter::successors(Some(address.domain()), |at| {
            let (_, parent) = at.split_once('.').filter(|_| level < Level::INTEROP)?;
            Some(parent)
        });
        !self.is_empty()
            && (self.contains_key(address.as_str())
                || self.contains_key(address.bare_str())
                || domains.any(|domain| self.contains_key(domain)))
    }

    /// Stands for all addresses in the digest; 0 if there are none.
    pub(crate) fn checksum(&self) -> u64 {
        self.addresses.checksum()
    }

    /// The bytes that the list counts for in the state.
    pub(crate) fn cost(&self) -> u64 {
        self.keys().map(|jid| jid.len() as u64 + OVERHEAD).sum()
    }

    /// The list as clients get it.
    fn items(&self) -> String {
        self.keys()
            .map(|jid| format!("<item jid='{}'/>", escape(jid)))
            .collect()
    }

    /// Both lists together.
    fn with(&self, more: &Self) -> Self {
        let all = self.keys().chain(more.keys());
        all.cloned().collect()
    }

    /// This list without the addresses of another one.
    fn without(&self, removed: &Self) -> Self {
        let left = self.keys().filter(|jid| !removed.contains_key(*jid));
        left.cloned().collect()
    }
}

impl FromIterator<String> for Blocklist {
    fn from_iter<T: IntoIterator<Item = String>>(addresses: T) -> Self {
        let addresses: BTreeMap<String, ()> = addresses.into_iter().map(|jid| (jid, ())).collect();
        Self {
            addresses: Arc::new(addresses.into()),
        }
    }
}

impl Deref for Blocklist {
    type Target = BTreeMap<String, ()>;

    fn deref(&self) -> &Self::Target {
        &self.addresses
    }
}

impl Router {
    /// Whether a user has blocked an address. `owner` is any address of the user; no other owner of an
    /// address can block anybody.
    pub(crate) fn has_blocked(&self, owner: &str, other: &str) -> bool {
        let owner = owner.split('/').next().unwrap_or_default();
        let user = self.user_of_address(owner);
        let Some(user) = user.filter(|user| !user.blocked.is_empty()) else {
            return false;
        };
        let blocked =
            |other: Jid| other.bare_str() != owner && user.blocked.contains(&other, self.level);
        other != self.domain && Jid::from_normalized(other).is_ok_and(blocked)
    }

    /// Whether one of two addresses belongs to a user who has blocked the other.
    pub(crate) fn are_apart(&self, one: &str, other: &str) -> bool {
        self.has_blocked(one, other) || self.has_blocked(other, one)
    }

    /// Answers a client's request about the blocked addresses of its user. Returns `false` if the
    /// stanza is no such request.
    pub(crate) fn blocking_request(
        &mut self,
        sender: SessionId,
        username: &str,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) -> bool {
        let Some(request) = stanza.children().next() else {
            return false;
        };
        if request.namespace() != Some(ns::BLOCKING) {
            return false;
        }
        let items = request.children().filter(|item| item.name == "item");
        // `Stanza::normalise_contacts` normalised the addresses before they entered the log.
        let addresses: Option<Blocklist> = items
            .map(|item| Some(item.attribute("jid")?.value().into_owned()))
            .collect::<Option<Vec<String>>>()
            .filter(|all| all.iter().all(|jid| Jid::from_normalized(jid).is_ok()))
            .map(Blocklist::from_iter);
        let answer = match (stanza.stanza_type().as_deref(), request.name, addresses) {
            (Some("get"), "blocklist", _) => self.blocklist(sender, username),
            (Some("set"), "block", Some(addresses)) if !addresses.is_empty() => {
                self.block(username, &addresses, context)
            }
            (Some("set"), "unblock", Some(addresses)) => {
                self.unblock(username, &addresses, context);
                Ok(String::new())
            }
            (Some("set"), "block" | "unblock", _) => Err(StanzaCondition::BadRequest),
            _ => return false,
        };
        self.answer(sender, stanza, answer, context);
        true
    }

    /// The list for a client, which is told of changes from now on.
    fn blocklist(&mut self, sender: SessionId, username: &str) -> Result<String, StanzaCondition> {
        let list = self.users.get(username).map(|user| user.blocked.items());
        let list = list.unwrap_or_default();
        if !self.has_space_for_reply(sender, list.len() as u64) {
            return Err(StanzaCondition::ResourceConstraint);
        }
        if let Some(session) = self.sessions.get_mut(&sender) {
            session.options.blocklist = true;
        }
        Ok(format!(
            "<blocklist xmlns='{}'>{list}</blocklist>",
            ns::BLOCKING
        ))
    }

    fn block(
        &mut self,
        username: &str,
        addresses: &Blocklist,
        context: &mut Context<'_>,
    ) -> Result<String, StanzaCondition> {
        let Some(user) = self.users.get(username) else {
            return Err(StanzaCondition::ItemNotFound);
        };
        if user.is_temporary() || addresses.contains_key(&self.address_of(username)) {
            return Err(StanzaCondition::NotAllowed);
        }
        let new = addresses.without(&user.blocked);
        let all = user.blocked.with(addresses);
        let more = all.cost() - user.blocked.cost();
        let fits = all.len() <= BLOCKED
            && all.items().len() as u64 <= LIST_BYTES
            && self.kept_bytes + more <= self.limits.kept_bytes();
        if !fits && more > 0 {
            return Err(StanzaCondition::ResourceConstraint);
        }
        // Whoever saw the user before must learn that the user is gone, as long as that can be said.
        self.disappear(username, &new, context);
        self.set_blocked(username, all);
        self.push_blocking(username, "block", &addresses.items(), context);
        Ok(String::new())
    }

    /// Unblocks addresses, or all of them if none is given.
    fn unblock(&mut self, username: &str, addresses: &Blocklist, context: &mut Context<'_>) {
        let Some(user) = self.users.get(username) else {
            return;
        };
        let left = match addresses.is_empty() {
            true => Blocklist::default(),
            false => user.blocked.without(addresses),
        };
        let unblocked = user.blocked.without(&left);
        self.set_blocked(username, left);
        self.push_blocking(username, "unblock", &addresses.items(), context);
        self.appear(username, &unblocked, context);
        self.show_unblocked_occupants(username, &unblocked, context);
    }

    /// Shows a user as unavailable to those who will be blocked.
    fn disappear(&mut self, username: &str, before: &Blocklist, context: &mut Context<'_>) {
        for contact in self.contacts(username, |contact| contact.from) {
            if matches(before, &contact, self.level) {
                self.hide_presence(username, &contact, context);
            }
        }
        for id in self.sessions_of(username) {
            let Some(session) = self.sessions.get_mut(&id) else {
                continue;
            };
            let full = session.name.as_str().to_owned();
            let told = session
                .directed
                .keys()
                .filter(|to| matches(before, to, self.level));
            let told: Vec<String> = told.cloned().collect();
            for address in &told {
                session.directed.remove(address.as_str());
                self.kept_bytes -= address.len() as u64;
            }
            for address in told {
                self.send_to(&address, &unavailable(&full, &address), context);
            }
        }
    }

    /// Shows a user and those who were blocked to each other, as far as they are subscribed.
    fn appear(&mut self, username: &str, unblocked: &Blocklist, context: &mut Context<'_>) {
        for contact in self.contacts(username, |contact| contact.from) {
            if matches(unblocked, &contact, self.level) {
                self.show_presence(username, &contact, context);
            }
        }
        let own = self.address_of(username);
        for contact in self.contacts(username, |contact| contact.to) {
            if !matches(unblocked, &contact, self.level) {
                continue;
            }
            // A contact that has gone meanwhile still seems to be there.
            let gone = contact.split_once('@').is_some_and(|(other, domain)| {
                domain == self.domain && self.available(other).is_empty()
            });
            for (session, full) in self.available(username) {
                match gone {
                    true => {
                        let gone = unavailable(&contact, &full);
                        self.reply_with_own_id(session, gone, context);
                    }
                    false => {
                        self.send_presence_of_contact(&contact, &own, (session, &full), context);
                    }
                }
            }
        }
    }

    fn set_blocked(&mut self, username: &str, blocked: Blocklist) {
        let after = blocked.cost();
        let old = self.users.change(username, |user| {
            std::mem::replace(&mut user.blocked, blocked)
        });
        if let Some(old) = old {
            self.kept_bytes += after;
            self.kept_bytes -= old.cost();
        }
    }

    /// Tells the clients that requested the list what has changed in it.
    fn push_blocking(
        &mut self,
        username: &str,
        change: &str,
        items: &str,
        context: &mut Context<'_>,
    ) {
        let payload = format!("<{change} xmlns='{}'>{items}</{change}>", ns::BLOCKING);
        for id in self.sessions_of(username) {
            let session = self.sessions.get(&id);
            let Some(session) = session.filter(|session| session.options.blocklist) else {
                continue;
            };
            let number = format!("push-{}-{}", context.index, context.offset);
            let to = session.name.as_str();
            let attributes = [("to", to), ("id", &number), ("type", "set")];
            let push = Routed::made(Kind::Iq, &attributes, &payload);
            self.reply_with_own_id(id, push, context);
        }
    }
}

/// Whether an address that was normalised before is in a list.
fn matches(list: &Blocklist, address: &str, level: Level) -> bool {
    Jid::from_normalized(address).is_ok_and(|address| list.contains(&address, level))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xep_0191_2_an_entry_matches_the_address_and_what_is_below_it() {
        for (entry, blocked, free) in [
            (
                "a@b.c/r",
                &["a@b.c/r"][..],
                &["a@b.c", "a@b.c/s", "b.c"][..],
            ),
            ("a@b.c", &["a@b.c", "a@b.c/r"], &["d@b.c", "b.c", "b.c/r"]),
            ("b.c/r", &["b.c/r"], &["b.c", "a@b.c/r"]),
            (
                "b.c",
                &["b.c", "b.c/r", "a@b.c"],
                &["c", "xb.c", "a@x.b.c/r"],
            ),
        ] {
            let list = Blocklist::from_iter([entry.to_owned()]);
            let found = |jid: &&str| matches(&list, jid, Level::NEWEST);
            assert!(blocked.iter().all(found), "{entry}");
            assert!(!free.iter().any(found), "{entry}");
        }
        let nobody = Blocklist::default();
        assert!(!matches(&nobody, "a@b", Level::NEWEST));
        assert_eq!((nobody.checksum(), nobody.cost()), (0, 0));
    }
}
