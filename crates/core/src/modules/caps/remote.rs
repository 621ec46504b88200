//! The capabilities of clients at other servers. They come with the presence that a contact sends
//! to a user, whether or not the user is available. The user's bare JID asks for those that the
//! table lacks.
//!
//! Bounds: [`MAX_CLIENTS`] for each contact with a subscription. A further one replaces the oldest,
//! since a server that fails sends no unavailable presence. They count towards the share of the
//! user, and leave a quarter of the budget to local clients.

use std::collections::BTreeSet;
use std::ops::Bound;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde::{Deserialize, Serialize};

use super::{ID, OVERHEAD, THIS, has_hash, interests_of_key, read_answer, read_presence, size};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Outcome, Stored};
use crate::modules::roster;
use crate::router::{ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, Router, Shared};
use crate::stanza::{Kind, RoutedStanza};

const MAX_CLIENTS: usize = 8;
/// After so many milliseconds, a question counts as lost, and a probe as a new login.
const TIMEOUT: u64 = 60_000;

/// The clients of a user's remote contacts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contacts(Option<Shared<Clients>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Clients {
    by_jid: ChecksummedMap<String, Client>,
    bytes: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Client {
    /// What the client's last presence has named.
    named: String,
    /// Whether the client's answer is awaited.
    is_asked: bool,
    /// The entry of the table that it holds.
    held: Option<String>,
    /// The size of the entry `held`, if the client's answer has added it.
    added: u64,
    /// When the client has last named other capabilities, or logged in.
    time: u64,
}

impl Client {
    fn size(&self, jid: &str) -> u64 {
        OVERHEAD + (jid.len() + 2 * self.named.len()) as u64 + self.added
    }
}

impl ChecksumInput for Client {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.named, self.held.as_deref().unwrap_or_default()).feed(hasher);
        for number in [self.is_asked.into(), self.added, self.time] {
            hasher.number(number);
        }
    }
}

impl Stored for Contacts {
    fn size(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| it.bytes)
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| it.by_jid.checksum())
    }
}

/// The full JIDs of the clients of a remote contact, each with its interests.
pub(in crate::modules) fn remote_clients<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    contact: &'a str,
) -> impl Iterator<Item = (&'a str, &'a BTreeSet<String>)> + use<'a> {
    let clients = clients_of(router, user, contact);
    clients.map(move |(jid, it)| (jid, interests_of_key(router, it.held.as_deref())))
}

/// Forgets a client of a user's contact, as its unavailable presence would.
pub(in crate::modules) fn forget_remote_client(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str) {
    if all(cx, user).is_some_and(|it| it.by_jid.contains_key(jid)) {
        put(cx, user, jid, None);
    }
}

/// Follows a presence from another server to a user.
pub(super) fn see_presence(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    stanza: &RoutedStanza,
) -> Option<()> {
    let from = Jid::from_normalized(&stanza.from()?).ok()?;
    match stanza.stanza_type().as_deref() {
        None if !from.is_bare() => arrive(cx, user, &from, stanza)?,
        Some("unavailable" | "error") => {
            let clients = clients_of(cx, user, from.bare_str()).map(|(jid, _)| jid);
            let gone = clients.filter(|it| from.is_bare() || *it == from.as_str());
            for jid in gone.map(str::to_owned).collect::<Vec<_>>() {
                put(cx, user, &jid, None);
            }
        }
        // A client that is known for long has logged in again, and its unavailable presence was
        // lost.
        Some("probe") => {
            let time = cx.now();
            let old = client(cx, user, &from).filter(|it| it.time + TIMEOUT <= time)?;
            let new = Client {
                time,
                ..old.clone()
            };
            let interests = interests_of_key(cx, new.held.as_deref()).clone();
            put(cx, user, from.as_str(), Some(new));
            cx.emit(Event::RemoteInterested(user, &from, &interests));
        }
        _ => {}
    }
    Some(())
}

/// Takes a remote client's answer, if it was asked.
pub(super) fn take_answer(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    stanza: &RoutedStanza,
) -> Option<Outcome> {
    let from = Jid::from_normalized(&stanza.from()?).ok()?;
    let mut new = client(cx, user, &from).filter(|it| it.is_asked)?.clone();
    if stanza.id()?.strip_prefix(ID)? != new.named {
        return None;
    }
    // After an error it stays asked, so a later presence repeats the question.
    let Some((text, interests)) = read_answer(stanza) else {
        return Some(Outcome::Handled);
    };
    // An answer with another hash is kept under its true one, so it serves only the clients that
    // name that.
    let key = match has_hash(&text, &new.named) {
        true => new.named.clone(),
        false => {
            let hash = BASE64_STANDARD.encode(digest(&SHA256, text.as_bytes()));
            format!("sha-256 {hash}")
        }
    };
    let is_known = cx.state(THIS).entries.contains_key(&key);
    new.added = if is_known { 0 } else { size(&key, &interests) };
    if has_space(cx, user, 2 * new.added) {
        adopt(cx, user, &from, new, (key, interests));
    }
    Some(Outcome::Handled)
}

/// Forgets the clients of JIDs that have no subscription any more.
pub(super) fn forget_former_contacts(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let jids = all(cx, user).into_iter().flat_map(|it| it.by_jid.keys());
    let former = jids.filter(|jid| {
        let bare = jid.split('/').next().unwrap_or_default();
        !roster::has_subscription(cx, user, bare)
    });
    for jid in former.cloned().collect::<Vec<_>>() {
        put(cx, user, &jid, None);
    }
}

/// Releases the entries of the table that the contacts of a removed user have held.
pub(super) fn release(cx: &mut Effects<'_>, contacts: &Contacts) {
    let clients = contacts.0.iter().flat_map(|it| it.by_jid.values());
    for held in clients.filter_map(|it| it.held.as_ref()) {
        cx.change_state(THIS, |it| it.release(held));
    }
}

/// A contact may send its presence before it asks for that of the user, so a subscription in either
/// direction suffices.
fn arrive(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    from: &Jid,
    presence: &RoutedStanza,
) -> Option<()> {
    if !cx.holds(Fact::UsesCapabilities) || !roster::has_subscription(cx, user, from.bare_str()) {
        return None;
    }
    let ((key, query), now) = (read_presence(presence)?, cx.now());
    let old = client(cx, user, from).cloned();
    let is_current = |it: &Client| it.named == key && (!it.is_asked || now < it.time + TIMEOUT);
    if old.as_ref().is_some_and(is_current) {
        return None;
    }
    let is_new = old.is_none();
    let new = Client {
        named: key.clone(),
        is_asked: true,
        time: now,
        ..old.unwrap_or_default()
    };
    if is_new {
        let others: Vec<_> = clients_of(cx, user, from.bare_str()).collect();
        let oldest = others.iter().min_by_key(|(_, it)| it.time);
        let oldest = oldest.filter(|_| others.len() >= MAX_CLIENTS);
        if let Some(oldest) = oldest.map(|(jid, _)| (*jid).to_owned()) {
            put(cx, user, &oldest, None);
        }
        has_space(cx, user, new.size(from.as_str())).then_some(())?;
    }
    if cx.state(THIS).entries.contains_key(&key) {
        adopt(cx, user, from, new, (key, BTreeSet::new()));
    } else {
        put(cx, user, from.as_str(), Some(new));
        let attributes = [
            ("from", user.as_str()),
            ("to", from.as_str()),
            ("id", &format!("{ID}{key}")),
            ("type", "get"),
        ];
        cx.send_to(from, &RoutedStanza::made(Kind::Iq, &attributes, &query));
    }
    Some(())
}

/// Gives a client the interests of a key, which are these unless the table has it, and announces
/// those that it did not have.
fn adopt(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    jid: &Jid,
    mut client: Client,
    (key, if_unknown): (String, BTreeSet<String>),
) {
    let old = interests_of_key(cx, client.held.as_deref()).clone();
    cx.change_state(THIS, |table| {
        table.hold(&key, if_unknown);
        client.held.iter().for_each(|held| table.release(held));
    });
    let added = interests_of_key(cx, Some(&key)) - &old;
    (client.held, client.is_asked) = (Some(key), false);
    put(cx, user, jid.as_str(), Some(client));
    if !added.is_empty() {
        cx.emit(Event::RemoteInterested(user, jid, &added));
    }
}

fn has_space(cx: &Effects<'_>, user: BareJid<'_>, bytes: u64) -> bool {
    let budget = cx.budget(THIS);
    bytes == 0
        || budget.used + bytes <= budget.limit / 4 * 3 && cx.claim_for(THIS, user, bytes).is_ok()
}

/// Replaces a client, or removes it and releases its entry of the table.
fn put(cx: &mut Effects<'_>, user: BareJid<'_>, jid: &str, new: Option<Client>) {
    let is_removed = new.is_none();
    let old = cx.change_user(THIS, user, |Contacts(contacts)| {
        let clients = contacts.get_or_insert_default().to_mut();
        let old = clients.by_jid.remove(jid);
        clients.bytes -= old.as_ref().map_or(0, |it| it.size(jid));
        if let Some(new) = new {
            clients.bytes += new.size(jid);
            clients.by_jid.insert(jid.to_owned(), new);
        }
        contacts.take_if(|it| it.by_jid.is_empty());
        old
    });
    if let Some(held) = old.flatten().and_then(|it| it.held).filter(|_| is_removed) {
        cx.change_state(THIS, |it| it.release(&held));
    }
}

fn all<'a>(router: &'a Router, user: BareJid<'_>) -> Option<&'a Clients> {
    router.user_state(THIS, user)?.0.as_deref()
}

fn client<'a>(router: &'a Router, user: BareJid<'_>, jid: &Jid) -> Option<&'a Client> {
    all(router, user)?.by_jid.get(jid.as_str())
}

fn clients_of<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    contact: &'a str,
) -> impl Iterator<Item = (&'a str, &'a Client)> + use<'a> {
    all(router, user).into_iter().flat_map(move |clients| {
        let prefix = format!("{contact}/");
        let start = (Bound::Included(prefix.as_str()), Bound::Unbounded);
        let later = clients.by_jid.range::<str, _>(start);
        later
            .map(|(jid, it)| (jid.as_str(), it))
            .take_while(move |(jid, _)| jid.starts_with(&prefix))
    })
}
