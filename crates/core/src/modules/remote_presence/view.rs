//! What one client has seen of other servers.
//!
//! Many clients ignore unavailable presence from a bare JID, so full JIDs are kept: up to
//! [`MAX_RESOURCES`] for each contact. The bare JID stands for all further ones.

mod inquiry;

use std::ops::Bound;

use serde::{Deserialize, Serialize};

pub(super) use self::inquiry::{check, see_self_ping, sweep};
use super::{THIS, bare_of, checks, domain_of, pairs};
use crate::jid::{BareJid, Jid};
use crate::module::Stored;
use crate::modules::federation::{self, Access};
use crate::modules::{caps, presence, push, reach, remote_requests, roster};
use crate::ns;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, Effects, Level, Router, SessionId, Shared,
};
use crate::stanza::{Kind, RoutedStanza, presence_of};
use crate::xml::element;

const MAX_RESOURCES: usize = 16;
/// The bytes that an entry counts for in addition to its key.
const OVERHEAD: u64 = 64;

/// A session, and its user.
type Client<'a> = (SessionId, BareJid<'a>);

/// The remote domains that a client watches, and the JIDs there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct View(Option<Shared<Entries>>);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Entries {
    /// By `domain/jid`, so that the JIDs of a domain are adjacent.
    by_key: ChecksummedMap<String, Entry>,
    bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Entry {
    /// The client is listed in the pair of this domain. The key has no JID.
    Domain,
    /// A contact that the client shows as available.
    Contact,
    /// The client's nick in a room.
    Joined,
    /// The client was told that it has left this room, but the room was not.
    Left,
    /// Like [`Self::Left`], and the client has asked to join again.
    Rejoining,
    /// A [`Self::Contact`] that was probed after a gap, and has not answered.
    Probed,
    /// A [`Self::Joined`] nick that was pinged after a gap, without an answer so far.
    Pinged,
}

impl Entry {
    const fn is_contact(self) -> bool {
        matches!(self, Self::Contact | Self::Probed)
    }

    const fn is_joined(self) -> bool {
        matches!(self, Self::Joined | Self::Pinged)
    }

    fn size(self, key: &str) -> u64 {
        let own = OVERHEAD + key.len() as u64;
        // A domain also pays for its part of the pairs.
        if self == Self::Domain { 3 * own } else { own }
    }
}

impl ChecksumInput for Entry {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(*self as u64);
    }
}

impl Stored for View {
    fn size(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| it.bytes)
    }

    fn checksum(&self) -> u64 {
        self.0.as_ref().map_or(0, |it| it.by_key.checksum())
    }
}

/// Lists a client in the pair of a remote domain. Returns false if there is no space for that.
pub(super) fn watch(cx: &mut Effects<'_>, (session, user): Client<'_>, remote: &str) -> bool {
    let key = format!("{remote}/");
    if entries(cx, session).is_some_and(|it| it.contains_key(&key)) {
        return true;
    }
    let fits = cx.claim_for(THIS, user, Entry::Domain.size(&key)).is_ok();
    if fits {
        put(cx, session, key, Some(Entry::Domain));
        pairs::add_client(cx, user.domain(), remote, session);
    }
    fits
}

/// Forgets all that a client has seen.
pub(super) fn clear(cx: &mut Effects<'_>, session: SessionId) {
    let Some(client) = entries(cx, session).and_then(|_| cx.jid_of(session)) else {
        return;
    };
    let old = cx.change_session(THIS, session, |it| it.0.take()).flatten();
    for (key, entry) in old.iter().flat_map(|it| it.by_key.iter()) {
        if *entry == Entry::Domain {
            pairs::remove_client(cx, client.domain(), key.trim_end_matches('/'), session);
        }
    }
}

/// Follows a presence that a client gets from another server.
pub(super) fn see_received(
    cx: &mut Effects<'_>,
    client @ (session, user): Client<'_>,
    from: &Jid,
    stanza: &RoutedStanza,
) {
    let full = from.as_str();
    let bare = from.bare_str();
    match stanza.stanza_type().as_deref() {
        None if stanza.has_child("x", ns::MUC_USER) => {
            let has_joined = || presence::directed_by(cx, session, bare).next().is_some();
            if stanza.is_self_presence() && has_joined() {
                for (nick, _) in of_bare(cx, session, bare) {
                    put(cx, session, key_of(&nick), None);
                }
                add(cx, client, full, Entry::Joined);
                checks::on_joined(cx, &pairs::name_of(user.domain(), from.domain()));
            }
        }
        None if roster::has_subscription(cx, user, bare) => {
            let known = of_bare(cx, session, bare);
            match known.iter().find(|(jid, _)| jid == full) {
                Some((_, Entry::Probed)) => put(cx, session, key_of(full), Some(Entry::Contact)),
                Some(_) => {}
                None if known.len() < MAX_RESOURCES => add(cx, client, full, Entry::Contact),
                None => add(cx, client, bare, Entry::Contact),
            }
        }
        Some("unavailable") => {
            for (jid, entry) in of_bare(cx, session, bare) {
                let is_gone = match entry {
                    Entry::Contact => jid == full || from.is_bare(),
                    // A probe is answered from the bare JID, which many clients ignore. The sweep
                    // names the full one.
                    Entry::Probed | Entry::Joined | Entry::Pinged => jid == full,
                    Entry::Domain | Entry::Left | Entry::Rejoining => false,
                };
                if is_gone {
                    put(cx, session, key_of(&jid), None);
                }
            }
        }
        Some("subscribed") if roster::is_listed(cx, user, bare) => {
            watch(cx, client, from.domain());
        }
        _ => {}
    }
}

/// Follows a directed presence, by which a client may ask to join a room again.
pub(super) fn see_join(
    cx: &mut Effects<'_>,
    (session, user): Client<'_>,
    to: &Jid,
    stanza: &RoutedStanza,
) {
    for (nick, entry) in of_bare(cx, session, to.bare_str()) {
        // The answer to the ping says nothing about this later join.
        if entry == Entry::Pinged && stanza.has_child("x", ns::MUC) {
            put(cx, session, key_of(&nick), Some(Entry::Joined));
        }
        if entry == Entry::Left
            && federation::access(cx, user.domain(), to.domain()) == Access::Full
        {
            put(cx, session, key_of(&nick), Some(Entry::Rejoining));
            pairs::on_change(cx, user.domain(), to.domain());
        }
    }
}

/// Tells a client that all at a remote domain is gone. Returns the number of JIDs there.
pub(super) fn hide(cx: &mut Effects<'_>, session: SessionId, remote: &str, reason: &str) -> usize {
    let Some(client) = cx.jid_of(session) else {
        return 0;
    };
    let all = starting_with(cx, session, &format!("{remote}/"));
    for (jid, entry) in &all {
        if entry.is_contact() {
            hide_contact(cx, (session, &client), jid);
            continue;
        }
        if entry.is_joined() {
            cx.send(session, removal(jid, &client, reason));
        }
        presence::forget_directed(cx, session, bare_of(jid));
        put(cx, session, key_of(jid), Some(Entry::Left));
    }
    all.len()
}

/// Tells a client that the contacts and rooms are gone which its closed domain does not reach.
/// `presence` tells the other side.
pub(super) fn hide_separated(cx: &mut Effects<'_>, session: SessionId) {
    let Some(client) = cx.jid_of(session) else {
        return;
    };
    let mut all = starting_with(cx, session, "");
    cx.add_work(all.len());
    all.retain(|(jid, _)| reach::separates(cx, client.as_str(), jid));

    for (jid, entry) in &all {
        if entry.is_contact() {
            hide_contact(cx, (session, &client), jid);
        } else if entry.is_joined() {
            cx.send(session, removal(jid, &client, "Your domain is now closed"));
            put(cx, session, key_of(jid), None);
        }
    }
}

/// Brings a client and a remote domain up to date after an interruption. Returns the number of JIDs
/// there.
pub(super) fn show(cx: &mut Effects<'_>, session: SessionId, remote: &str) -> usize {
    let Some(client) = cx.jid_of(session) else {
        return 0;
    };
    let all = starting_with(cx, session, &format!("{remote}/"));
    for (jid, entry) in &all {
        if *entry == Entry::Left {
            leave(cx, (session, &client), jid);
        }
        if matches!(entry, Entry::Left | Entry::Rejoining) {
            put(cx, session, key_of(jid), None);
        }
    }
    all.len() + exchange_presence(cx, (session, &client), remote)
}

/// Tells a room that a client has left which already knows that.
fn leave(cx: &mut Effects<'_>, (session, client): (SessionId, &Jid), nick: &str) {
    presence::send_unless_blocked(cx, nick, &presence_of("unavailable", client.as_str(), nick));
    forget_room(cx, session, nick);
}

/// A sleeping phone is woken, so that it can join again.
fn forget_room(cx: &mut Effects<'_>, session: SessionId, nick: &str) {
    presence::forget_directed(cx, session, bare_of(nick));
    if cx.level() >= Level::REMOTE_CHECKS && cx.is_asleep(session) {
        push::wake(cx, session);
    }
}

fn hide_contact(cx: &mut Effects<'_>, (session, client): (SessionId, &Jid), jid: &str) {
    cx.send(session, presence_of("unavailable", jid, client.as_str()));
    put(cx, session, key_of(jid), None);
    // So that the contact gets the last items of PEP when it returns.
    if let Some(user) = client.entity() {
        caps::forget_remote_client(cx, user, jid);
    }
}

/// Returns the number of stanzas.
fn exchange_presence(cx: &mut Effects<'_>, client: (SessionId, &Jid), remote: &str) -> usize {
    let stanzas = presence::exchange_again(cx, client, |it| domain_of(it) == remote);
    if stanzas > 0 {
        remote_requests::expect_presence(cx, client.0);
    }
    stanzas
}

/// The presence by which a room removes an occupant because of a technical problem (XEP-0045,
/// status code 333).
fn removal(nick: &str, client: &Jid, reason: &str) -> RoutedStanza {
    let item = element("item")
        .attr("affiliation", "none")
        .attr("role", "none")
        .child(element("reason").text(reason));
    let status = |code: u16| element("status").attr("code", code).empty();
    let x = element("x")
        .ns(ns::MUC_USER)
        .children([item, status(110), status(333)]);
    let attributes = [
        ("from", nick),
        ("to", client.as_str()),
        ("type", "unavailable"),
    ];
    RoutedStanza::made(Kind::Presence, &attributes, &x)
}

fn add(cx: &mut Effects<'_>, client @ (session, user): Client<'_>, jid: &str, entry: Entry) {
    let key = key_of(jid);
    let remote = domain_of(jid);
    if watch(cx, client, remote) && cx.claim_for(THIS, user, entry.size(&key)).is_ok() {
        put(cx, session, key, Some(entry));
        pairs::on_change(cx, user.domain(), remote);
    }
}

fn put(cx: &mut Effects<'_>, session: SessionId, key: String, new: Option<Entry>) {
    cx.change_session(THIS, session, |View(entries)| {
        let entries = entries.get_or_insert_default().to_mut();
        entries.bytes -= entries.by_key.remove(&key).map_or(0, |it| it.size(&key));
        if let Some(new) = new {
            entries.bytes += new.size(&key);
            entries.by_key.insert(key, new);
        }
    });
}

fn key_of(jid: &str) -> String {
    [domain_of(jid), "/", jid].concat()
}

fn entries(router: &Router, session: SessionId) -> Option<&ChecksummedMap<String, Entry>> {
    Some(&router.session_state(THIS, session)?.0.as_ref()?.by_key)
}

/// The entries of a bare JID and its resources.
fn of_bare(router: &Router, session: SessionId, bare: &str) -> Vec<(String, Entry)> {
    let mut found = starting_with(router, session, &key_of(bare));
    found.retain(|(jid, _)| bare_of(jid) == bare);
    found
}

/// The JIDs whose keys have a prefix, with their entries.
fn starting_with(router: &Router, session: SessionId, prefix: &str) -> Vec<(String, Entry)> {
    let start = (Bound::Included(prefix), Bound::Unbounded);
    let all = entries(router, session).into_iter();
    all.flat_map(|it| it.range::<str, _>(start))
        .take_while(|(key, _)| key.starts_with(prefix))
        .filter(|(_, entry)| **entry != Entry::Domain)
        .filter_map(|(key, entry)| Some((key.split_once('/')?.1.to_owned(), *entry)))
        .collect()
}
