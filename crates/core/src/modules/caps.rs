//! The capabilities of clients (XEP-0115), as far as PEP needs them: a feature `node+notify` is an
//! *interest* in the events of that node.
//!
//! A presence names a hash. If the table lacks it, the server asks the client. An answer that has
//! this hash serves all clients with the same one; any other answer serves only the client that
//! gave it. `remote` does the same for contacts at other servers.
//!
//! # Bounds
//! The interests of a client take at most [`MAX_INTEREST_BYTES`]. Beyond [`MAX_REMEMBERED_HASHES`]
//! entries, the table keeps only those in use.

mod remote;
mod verification;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(super) use self::remote::{forget_remote_client, remote_clients};
use self::verification::{has_hash, verification};
use super::presence;
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Envelope, Event, Fact, Module, NoCommand, Outcome, Stored};
use crate::ns;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, Level, Party, PoolUsage, Priority,
    Router, SessionId, Shared, checksum,
};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

const MAX_REMEMBERED_HASHES: usize = 1024;
/// Enough for 150 nodes. Clients ask for about 15.
const MAX_INTEREST_BYTES: u64 = 16 << 10;
/// The longest hash with the name of its function.
const MAX_KEY_BYTES: usize = 128;
/// The bytes that a text counts for in addition to its length.
const OVERHEAD: u64 = 64;
/// The id of a request to a client is this, and the key that it is about.
const ID: &str = "caps ";

#[derive(Clone, Copy)]
pub(crate) struct Capabilities(());

const THIS: Capabilities = Capabilities(());

/// Interests by their keys: `function hash` if they are verified, or else the id of the one session
/// that they serve.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Table {
    entries: Shared<ChecksummedMap<String, Entry>>,
    bytes: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    interests: BTreeSet<String>,
    /// The number of sessions that have them.
    sessions: u64,
}

impl ChecksumInput for Entry {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.sessions);
        self.interests.iter().for_each(|it| it.feed(hasher));
    }
}

impl Table {
    fn take(&mut self, key: &str) -> Option<Entry> {
        let entry = self.entries.to_mut().remove(key)?;
        self.bytes -= size(key, &entry.interests);
        Some(entry)
    }

    fn put(&mut self, key: &str, entry: Entry) {
        self.bytes += size(key, &entry.interests);
        self.entries.to_mut().insert(key.to_owned(), entry);
    }

    /// Counts one more session for a key, whose interests are these unless it is known.
    fn hold(&mut self, key: &str, interests: BTreeSet<String>) {
        let mut entry = self.take(key).unwrap_or(Entry {
            interests,
            sessions: 0,
        });
        if self.entries.len() >= MAX_REMEMBERED_HASHES {
            let unused = self
                .entries
                .iter()
                .take(MAX_REMEMBERED_HASHES)
                .find(|(_, it)| it.sessions == 0);
            if let Some(unused) = unused.map(|(key, _)| key.clone()) {
                self.take(&unused);
            }
        }
        entry.sessions += 1;
        self.put(key, entry);
    }

    fn release(&mut self, key: &str) {
        if let Some(mut entry) = self.take(key) {
            entry.sessions -= 1;
            if entry.sessions > 0 || key.contains(' ') && self.entries.len() < MAX_REMEMBERED_HASHES
            {
                self.put(key, entry);
            }
        }
    }
}

impl Stored for Table {
    fn size(&self) -> u64 {
        self.bytes
    }

    fn checksum(&self) -> u64 {
        self.entries.checksum()
    }
}

/// What is known of an available client that has named capabilities.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Client(Option<Box<Keys>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Keys {
    /// What the client's last presence has named.
    named: String,
    /// Whether the client's answer is awaited.
    is_asked: bool,
    /// The entry of the table that it holds.
    held: Option<String>,
}

impl Stored for Client {
    fn size(&self) -> u64 {
        self.0
            .as_ref()
            .map_or(0, |it| 2 * (OVERHEAD + it.named.len() as u64))
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| {
            checksum(&(&it.named, it.held.as_deref().unwrap_or_default())) ^ u64::from(it.is_asked)
        })
    }
}

impl Module for Capabilities {
    const SINCE: Level = Level::CAPABILITIES;
    const HAS_BUDGET: bool = true;

    type State = Table;
    type User = remote::Contacts;
    type Session = Client;
    type Command = NoCommand;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let Envelope { sender, stanza, .. } = *envelope;
        match stanza.kind {
            _ if !envelope.origin.is_client() || !cx.holds(Fact::UsesCapabilities) => None,
            Kind::Presence => {
                see_presence(cx, sender, stanza);
                None
            }
            Kind::Iq if !stanza.answerable => take_answer(cx, sender, stanza),
            Kind::Iq | Kind::Message => None,
        }
    }

    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        let stanza = envelope.stanza;
        match stanza.kind {
            _ if !envelope.origin.is_route() => None,
            Kind::Presence => {
                remote::see_presence(cx, user, stanza);
                None
            }
            Kind::Iq if !stanza.answerable && to.is_bare() => remote::take_answer(cx, user, stanza),
            Kind::Iq | Kind::Message => None,
        }
    }

    fn user_removed(cx: &mut Effects<'_>, _: BareJid<'_>, contacts: remote::Contacts) {
        remote::release(cx, &contacts);
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Unavailable(session, _) = event
            && let Some(keys) = cx.change_session(THIS, session, |it| it.0.take()).flatten()
            && let Some(held) = keys.held
        {
            cx.change_state(THIS, |it| it.release(&held));
        } else if let Event::AccessChanged(user, Access::Revoked(_)) = event {
            remote::forget_former_contacts(cx, user);
        } else if let Event::InitialPresence(session) = event
            && let Some(client) = cx.jid_of(session)
            && let Some(user) = client.entity()
        {
            remote::forget_former_contacts(cx, user);
        }
    }
}

/// The nodes whose events a client wants.
pub(super) fn interests(router: &Router, session: SessionId) -> &BTreeSet<String> {
    interests_of_key(
        router,
        keys(router, session).and_then(|it| it.held.as_deref()),
    )
}

fn interests_of_key<'a>(router: &'a Router, key: Option<&str>) -> &'a BTreeSet<String> {
    static NONE: BTreeSet<String> = BTreeSet::new();
    let entry = key.and_then(|it| router.state(THIS).entries.get(it));
    entry.map_or(&NONE, |it| &it.interests)
}

fn keys(router: &Router, session: SessionId) -> Option<&Keys> {
    router.session_state(THIS, session)?.0.as_deref()
}

fn size(key: &str, interests: &BTreeSet<String>) -> u64 {
    let texts = interests.iter().map(String::len).chain([key.len()]);
    texts.map(|it| it as u64 + OVERHEAD).sum()
}

/// A presence without capabilities changes none (XEP-0115, 8.4).
fn see_presence(cx: &mut Effects<'_>, session: SessionId, stanza: &RoutedStanza) -> Option<()> {
    let is_available = stanza.to().is_none()
        && stanza.stanza_type().is_none()
        && stanza.bytes.len() <= presence::MAX_PRESENCE_BYTES;
    if !is_available || cx.is_temporary(session) {
        return None;
    }
    if presence::availability(cx, session).is_none() {
        cx.emit(Event::InitialPresence(session));
    }
    let (key, query) = read_presence(stanza)?;
    if keys(cx, session).is_some_and(|it| it.named == key) {
        return None;
    }
    let is_known = cx.state(THIS).entries.contains_key(&key);
    cx.change_session(THIS, session, |it| {
        let keys = it.0.get_or_insert_default();
        (keys.named, keys.is_asked) = (key.clone(), !is_known);
    });
    if is_known {
        adopt(cx, session, &key, BTreeSet::new());
    } else {
        let client = cx.jid_of(session)?;
        let attributes = [
            ("from", client.domain()),
            ("to", client.as_str()),
            ("id", &format!("{ID}{key}")),
            ("type", "get"),
        ];
        cx.send(session, RoutedStanza::made(Kind::Iq, &attributes, &query));
    }
    Some(())
}

/// The key that a presence names, and the query for its capabilities.
fn read_presence(presence: &RoutedStanza) -> Option<(String, Xml)> {
    let named = presence
        .children()
        .find(|it| it.is("c", ns::CAPABILITIES))?;
    let node = named.value("node")?;
    let hash = named.value("ver")?;
    let key = format!("{} {hash}", named.value("hash").unwrap_or_default());
    let query = element("query")
        .ns(ns::DISCO_INFO)
        .attr("node", format_args!("{node}#{hash}"));
    (key.len() <= MAX_KEY_BYTES && presence.bytes.len() <= presence::MAX_PRESENCE_BYTES)
        .then(|| (key, query.empty()))
}

/// The verification string and the interests of a result.
fn read_answer(answer: &RoutedStanza) -> Option<(String, BTreeSet<String>)> {
    let query = answer.children().find(|it| it.is("query", ns::DISCO_INFO));
    let query = query.filter(|_| answer.stanza_type().as_deref() == Some("result"))?;
    // Different answers can have one verification string. The interests follow from that string
    // alone, so no answer can mislead others.
    let text = verification(&query);
    let mut bytes = 0;
    let names = text.split('<').filter_map(|it| it.strip_suffix("+notify"));
    let fits = |name: &&str| {
        bytes += name.len() as u64 + OVERHEAD;
        bytes <= MAX_INTEREST_BYTES
    };
    let interests = names.take_while(fits).map(String::from).collect();
    Some((text, interests))
}

fn take_answer(cx: &mut Effects<'_>, session: SessionId, stanza: &RoutedStanza) -> Option<Outcome> {
    let key = keys(cx, session).filter(|it| it.is_asked)?.named.clone();
    if stanza.id()?.strip_prefix(ID)? != key {
        return None;
    }
    cx.change_session(THIS, session, |it| {
        it.0.get_or_insert_default().is_asked = false
    });
    let Some((text, interests)) = read_answer(stanza) else {
        return Some(Outcome::Handled);
    };
    let key = if has_hash(&text, &key) {
        key
    } else {
        format!("{:x}", session.0)
    };
    // Clients share their interests, so nobody holds them. Guests count as if they held all.
    let pool = cx.pool(THIS);
    let payer = cx.payer();
    let own = if *payer == Party::Guests {
        pool.budget.used
    } else {
        0
    };
    if cx
        .claim_in(
            pool,
            (payer, PoolUsage { own, domain: 0 }),
            size(&key, &interests),
            Priority::Normal,
        )
        .is_ok()
    {
        adopt(cx, session, &key, interests);
    }
    Some(Outcome::Handled)
}

/// Gives a client the interests of a key, and sends it the last items of those that it did not
/// have.
fn adopt(cx: &mut Effects<'_>, session: SessionId, key: &str, if_unknown: BTreeSet<String>) {
    let old = interests(cx, session).clone();
    let held = cx.change_session(THIS, session, |it| {
        it.0.get_or_insert_default().held.replace(key.to_owned())
    });
    cx.change_state(THIS, |table| {
        let interests = table
            .entries
            .get(key)
            .filter(|_| key.contains(' '))
            .map_or(if_unknown, |it| it.interests.clone());
        held.iter().flatten().for_each(|held| table.release(held));
        table.hold(key, interests);
    });
    let added = interests(cx, session) - &old;
    if !added.is_empty() {
        cx.emit(Event::Interested(session, &added));
    }
}
