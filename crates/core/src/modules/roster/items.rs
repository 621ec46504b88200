//! The roster of a user (RFC 6121, 2), and how subscriptions change it (RFC 6121, appendix
//! A). Has no side effects.
//!
//! If the user sends a subscription stanza to a contact ([`Contact::apply_outbound`]):
//!
//! | Type | Change | Forwarded to the contact | The contact then gets |
//! |---|---|---|---|
//! | `subscribe` | the user's request is pending, unless the user is subscribed | yes | |
//! | `unsubscribe` | the user is not subscribed, and has no pending request | yes | |
//! | `subscribed` | the contact is subscribed if its request was pending; if not, and it is not subscribed, it is approved in advance (RFC 6121, 3.4) | if its request was pending | the user's presence |
//! | `unsubscribed` | the contact is neither subscribed nor approved | if it was subscribed, or its request was pending | unavailable presence |
//!
//! If a contact sends a subscription stanza to the user ([`Contact::apply_inbound`]):
//!
//! | Type | Change | Shown to the user | The contact then gets |
//! |---|---|---|---|
//! | `subscribe` | the contact's request is pending; if it was approved, it is subscribed at once | if the request is new | `subscribed` if it is subscribed, and the user's presence if that is new |
//! | `unsubscribe` | the contact is not subscribed | if it was subscribed, or its request was pending | unavailable presence |
//! | `subscribed` | the user is subscribed if the user's request was pending | if that was so | |
//! | `unsubscribed` | the user is not subscribed | if the user was subscribed, or had a pending request | |
//!
//! # Bounds
//! A user has at most [`MAX_CONTACTS`] contacts. At most [`MAX_STRANGERS`] of them may be addresses
//! that are not in the list and only sent a subscription request. The list as clients get it has at
//! most [`crate::user_list::MAX_LIST_BYTES`]. A contact has at most [`MAX_GROUPS`] groups. The name
//! of a contact or group has at most [`crate::user_list::MAX_TEXT_BYTES`], and a stored request
//! [`MAX_REQUEST_BYTES`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::packed::{Flags, Packed};
use super::versions::Version;
use crate::module::Stored;
use crate::router::{ChecksumHasher, ChecksumInput, Position, Shared, checksum, checksum_numbers};
use crate::stanza::RoutedStanza;
use crate::user_list::OVERHEAD;
use crate::xml::{Xml, element};
pub(crate) use set::RosterSet;
pub(crate) use subscription::Subscription;

/// Contacts of a user, including strangers.
pub(crate) const MAX_CONTACTS: usize = 1000;
/// Contacts that are not in the list and only sent a subscription request.
pub(crate) const MAX_STRANGERS: usize = 250;
/// Groups of a contact.
pub(crate) const MAX_GROUPS: usize = 32;
/// The longest subscription request that is stored as it was sent, in bytes. Of a longer one, only
/// its existence is stored.
pub(crate) const MAX_REQUEST_BYTES: usize = 2048;

/// The roster of a user, by bare JIDs. Contacts are replaced and never changed in place, so the
/// roster always knows its sizes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(Contacts, Version, Version)")]
pub(crate) struct Roster {
    /// The contacts, in the order of their JIDs. In postcard, this is the same as [`Contacts`].
    contacts: Shared<Vec<Packed>>,
    pub(crate) version: Version,
    /// The version at which a contact was last removed.
    pub(crate) last_removal: Version,
    #[serde(skip)]
    item_bytes: u64,
    #[serde(skip)]
    size: u64,
    /// The sum of the checksums of all contacts with their JIDs.
    #[serde(skip)]
    checksum: u64,
}

type Contacts = BTreeMap<String, Contact>;

impl Roster {
    pub(super) fn new(position: Position) -> Self {
        (Contacts::default(), Version(position), Version(position)).into()
    }

    /// The bytes of all items that the user gets, as [`Contact::item_bytes`] counts them. More than
    /// [`crate::user_list::MAX_LIST_BYTES`] only if an older snapshot had so many, or after
    /// contacts were renamed.
    pub(crate) fn item_bytes(&self) -> u64 {
        self.item_bytes
    }

    /// The checksums of the contacts and of the versions.
    pub(crate) fn checksums(&self) -> (u64, u64) {
        (
            self.checksum,
            checksum(&(&self.version, &self.last_removal)),
        )
    }

    pub(crate) fn len(&self) -> usize {
        self.contacts.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.contacts.is_empty()
    }

    pub(crate) fn get(&self, jid: &str) -> Option<Contact> {
        Some(self.contacts[self.position(jid).ok()?].contact())
    }

    /// Cheaper than [`Self::get`].
    pub(crate) fn flags(&self, jid: &str) -> Option<Flags> {
        Some(self.contacts[self.position(jid).ok()?].flags())
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, Contact)> {
        self.contacts.iter().map(|it| (it.jid(), it.contact()))
    }

    /// Cheaper than [`Self::iter`].
    pub(crate) fn all_flags(&self) -> impl Iterator<Item = (&str, Flags)> {
        self.contacts.iter().map(|it| (it.jid(), it.flags()))
    }

    /// Adds or replaces a contact, or removes it if it holds nothing.
    pub(crate) fn put(&mut self, jid: &str, contact: Contact) {
        match contact.is_kept() {
            true => self.insert(jid, contact),
            false => drop(self.remove(jid)),
        }
    }

    pub(crate) fn insert(&mut self, jid: &str, contact: Contact) {
        let at = self.remove(jid);
        self.count(jid, &contact, u64::wrapping_add);
        let contacts = self.contacts.to_mut();
        if contacts.len() == contacts.capacity() {
            contacts.reserve_exact(1 + contacts.len() / 8);
        }
        contacts.insert(at, Packed::new(jid, &contact));
    }

    /// Removes a contact if it exists, and returns the position for its JID.
    fn remove(&mut self, jid: &str) -> usize {
        let position = self.position(jid);
        if let Ok(at) = position {
            let old = self.contacts.to_mut().remove(at);
            self.count(jid, &old.contact(), u64::wrapping_sub);
        }
        position.unwrap_or_else(|at| at)
    }

    fn position(&self, jid: &str) -> Result<usize, usize> {
        self.contacts
            .binary_search_by(|it| it.key().cmp(jid.as_bytes()))
    }

    fn count(&mut self, jid: &str, contact: &Contact, operation: fn(u64, u64) -> u64) {
        self.item_bytes = operation(self.item_bytes, contact.item_bytes(jid));
        self.size = operation(self.size, contact.cost(jid));
        self.checksum = operation(self.checksum, checksum(&(jid, contact)));
    }
}

impl Stored for Roster {
    fn size(&self) -> u64 {
        self.size
    }

    fn checksum(&self) -> u64 {
        if self.version == Version::default() && self.is_empty() {
            0
        } else {
            checksum_numbers(self.checksums().into())
        }
    }
}

impl From<(Contacts, Version, Version)> for Roster {
    fn from((contacts, version, last_removal): (Contacts, Version, Version)) -> Self {
        let packed = contacts.iter().map(|(jid, it)| Packed::new(jid, it));
        let mut roster = Self {
            contacts: packed.collect::<Vec<_>>().into(),
            version,
            last_removal,
            item_bytes: 0,
            size: 0,
            checksum: 0,
        };
        for (jid, contact) in &contacts {
            roster.count(jid, contact, u64::wrapping_add);
        }
        roster
    }
}

/// A contact.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    /// The name that the user gave it; empty if it has none.
    pub name: String,
    /// The groups that the user put it into.
    pub groups: Vec<String>,
    /// Whether the contact is in the list that the user sees. If not, it only sent a subscription
    /// request.
    pub listed: bool,
    /// Whether the user is subscribed to the presence of the contact.
    pub to: bool,
    /// Whether the contact is subscribed to the presence of the user.
    pub from: bool,
    /// Whether a subscription request of the user is pending ("Pending Out" in RFC 6121, appendix
    /// A).
    pub pending_out: bool,
    /// Whether a subscription request of the contact is pending ("Pending In" in RFC 6121,
    /// appendix A).
    pub pending_in: bool,
    /// The pending request of the contact, unless it is too long: the length of its start tag, and
    /// all its bytes.
    pub(crate) request: Option<(u32, Vec<u8>)>,
    /// Whether a subscription request of the contact is approved in advance (RFC 6121, 3.4).
    pub approved: bool,
    /// The version of the list at which this contact changed last.
    pub(crate) changed: Version,
}

impl ChecksumInput for Contact {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        let Self {
            name,
            groups,
            listed,
            to,
            from,
            pending_out,
            pending_in,
            request,
            approved,
            changed,
        } = self;
        name.feed(hasher);
        hasher.number(groups.len() as u64);
        groups.iter().for_each(|group| group.feed(hasher));
        for flag in [listed, to, from, pending_out, pending_in, approved] {
            hasher.number(u64::from(*flag));
        }
        // A start tag always has a length above 0, so 0 can stand for "no request".
        let (tag_len, bytes) = request
            .as_ref()
            .map_or((0, &[][..]), |(len, bytes)| (*len, bytes));
        hasher.number(u64::from(tag_len));
        hasher.bytes(bytes);
        changed.feed(hasher);
    }
}

/// The actions that a subscription stanza requires of the server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Effect {
    /// Send the changed item to the user's clients (roster push).
    pub(crate) push: bool,
    /// Forward the stanza to its recipient.
    pub(crate) forward: bool,
    /// Send the user's presence to the contact, which is subscribed from now on.
    pub(crate) show_presence: bool,
    /// Send unavailable presence to the contact, which is not subscribed any more.
    pub(crate) hide_presence: bool,
    /// Answer the contact's request with `subscribed`, because the contact is subscribed already.
    pub(crate) confirm: bool,
}

impl Contact {
    /// Applies a subscription stanza that the user sends to the contact.
    pub(crate) fn apply_outbound(&mut self, what: Subscription) -> Effect {
        let before = self.clone();
        let mut effect = Effect::default();
        match what {
            Subscription::Subscribe => {
                self.pending_out |= !self.to;
                self.listed = true;
                effect.forward = true;
            }
            Subscription::Unsubscribe => {
                (self.to, self.pending_out) = (false, false);
                effect.forward = true;
            }
            Subscription::Subscribed => {
                effect.forward = self.pending_in;
                effect.show_presence = self.pending_in;
                self.approved |= !self.pending_in && !self.from;
                self.listed |= self.pending_in || self.approved;
                self.from |= self.pending_in;
                self.pending_in = false;
            }
            Subscription::Unsubscribed => {
                effect.forward = self.from || self.pending_in;
                effect.hide_presence = self.from;
                (self.from, self.pending_in, self.approved) = (false, false, false);
            }
        }
        effect.push = self.item_differs(&before);
        effect
    }

    /// Applies a subscription stanza that the contact sends to the user.
    pub(crate) fn apply_inbound(&mut self, what: Subscription) -> Effect {
        let before = self.clone();
        let mut effect = Effect::default();
        match what {
            Subscription::Subscribe => {
                effect.show_presence = self.approved && !self.from;
                self.from |= self.approved;
                effect.confirm = self.from;
                effect.forward = !self.from && !self.pending_in;
                self.pending_in = !self.from;
            }
            Subscription::Unsubscribe => {
                effect.forward = self.from || self.pending_in;
                effect.hide_presence = self.from;
                (self.from, self.pending_in) = (false, false);
            }
            Subscription::Subscribed => {
                effect.forward = self.pending_out;
                self.to |= self.pending_out;
                self.pending_out = false;
            }
            Subscription::Unsubscribed => {
                effect.forward = self.to || self.pending_out;
                (self.to, self.pending_out) = (false, false);
            }
        }
        effect.push = self.item_differs(&before);
        effect
    }

    /// Stores the subscription request of the contact. The user's clients get it until the user
    /// answers (RFC 6121, 3.1.3).
    pub fn keep_request(&mut self, stanza: &RoutedStanza) {
        let fits = stanza.bytes.len() <= MAX_REQUEST_BYTES;
        self.request = fits.then(|| (stanza.tag_len, stanza.bytes.to_vec()));
    }

    /// Whether the contact holds anything that must be stored.
    pub(crate) fn is_kept(&self) -> bool {
        self.listed || self.pending_in
    }

    /// The bytes that the contact counts for in the state.
    pub(crate) fn cost(&self, jid: &str) -> u64 {
        let groups: usize = self.groups.iter().map(String::len).sum();
        let request = self.request.as_ref().map_or(0, |(_, bytes)| bytes.len());
        (jid.len() + self.name.len() + groups + request) as u64 + OVERHEAD
    }

    /// The bytes of [`Self::item`], calculated with the longest value of `subscription`, so that
    /// nothing the contact does makes the item longer. 0 if the user does not see the contact.
    pub(crate) fn item_bytes(&self, jid: &str) -> u64 {
        if !self.listed {
            return 0;
        }
        let reserve = "both".len() - self.subscription().len();
        (self.item(jid).len() + reserve) as u64
    }

    /// The attribute `subscription` of its roster item.
    pub fn subscription(&self) -> &'static str {
        match (self.to, self.from) {
            (true, true) => "both",
            (true, false) => "to",
            (false, true) => "from",
            (false, false) => "none",
        }
    }

    fn item_differs(&self, before: &Self) -> bool {
        let seen = |one: &Self| (one.listed, one.to, one.from, one.pending_out, one.approved);
        self.listed && seen(self) != seen(before)
    }

    /// The item as the user's clients get it.
    pub(crate) fn item(&self, jid: &str) -> Xml {
        element("item")
            .attr("jid", jid)
            .attr("subscription", self.subscription())
            .attr_if("ask", self.pending_out.then_some("subscribe"))
            .attr_if("approved", self.approved.then_some(true))
            .attr_if("name", Some(&self.name).filter(|it| !it.is_empty()))
            .children(self.groups.iter().map(|it| element("group").text(it)))
    }
}

mod set;
mod subscription;
#[cfg(test)]
mod tests;
