//! Authors retract their messages (XEP-0424). The retraction is delivered and archived like any message. The original and its
//! corrections (XEP-0308) leave the history of the room and the offline queue, and tombstones take their places in archives.
//!
//! `apply` cannot read the store, so it records a *pending* retraction for each collection. The leader runs a [`Search`] for it, and proposes
//! the tombstones. So a retraction survives the end of its sender's session, an outage of the store and a leader change.
//!
//! | Module | Contents |
//! |---|---|
//! | `matching` | reads a retraction, and decides which messages it removes |
//! | `search` | the queries for these messages, and their tombstones |
//!
//! Bounds: a sender can have [`MAX_OF_SENDER`] pending retractions. Once [`MAX_PENDING`] exist, it can have [`GUARANTEED`].
//! Another server has a quarter of that share, within the first half of all, and its guarantee ends at [`MAX_PENDING`].

mod matching;
mod search;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use self::matching::{Author, Matches, Retraction, id_in, target};
pub use self::search::Search;
use super::store::{self, Change, Collection, Row, RowId};
use super::{archive, muc, offline};
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Envelope, Fact, Message, Module, Outcome, Stored};
use crate::ns;
use crate::router::{
    ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, Level, Router, Shared,
    checksum,
};
use crate::stanza::RoutedStanza;
use crate::tag::{checked, parsed};

const MAX_PENDING: usize = 4096;
const MAX_OF_SENDER: usize = 512;
const GUARANTEED: usize = 4;

#[derive(Clone, Copy)]
pub(crate) struct Retractions(());

const THIS: Retractions = Retractions(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Ends the pending retraction with this number. Each tombstone replaces the row with its id.
    Finish(u64, Vec<Row>),
    /// Ends a pending retraction of offline messages, and erases the rows with these heads. They were read at this version of the
    /// backlog. If it has changed since, the retraction stays pending.
    Withdraw(u64, u64, Vec<Row>),
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    pending: Shared<ChecksummedMap<u64, Pending>>,
    /// The last number that a retraction has got.
    last: u64,
}

/// A retraction that must still be applied to one archive, or to the stored offline messages of a user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Pending {
    retraction: Retraction,
    /// The user or the room that has the archive.
    owner: Jid,
    collection: Collection,
    /// The peer of the rows among which the original is.
    peer: String,
    /// The time of the retraction in the archive. Later messages are not affected, even if they reuse the id. For offline
    /// messages, it is the last record of the journal.
    time: u64,
    /// The hash of the party that has sent it.
    sender: u64,
}

impl ChecksumInput for Pending {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

impl Stored for State {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.pending.checksum() ^ self.last
    }
}

impl Module for Retractions {
    const SINCE: Level = Level::RETRACTION;
    const XEPS: &[(u16, &str)] = &[(424, "Message Retraction")];

    type State = State;
    type User = ();
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        let target = target(envelope.stanza)?;
        if !has_space(cx) {
            let text = "Too many retractions are still in progress. Try again later";
            return Some(Outcome::Error(cx.exceeds(text)));
        }
        retract_sent(cx, envelope, target);
        None
    }

    fn message_delivered(cx: &mut Effects<'_>, message: Message<'_>) {
        if let Some(target) = target(message.stanza) {
            retract_received(cx, message, target);
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        let (number, tombstones) = match command {
            Command::Finish(number, tombstones) => (number, tombstones),
            Command::Withdraw(number, version, heads) => {
                return withdraw_stored(cx, number, version, &heads);
            }
        };
        let pending = cx.change_state(THIS, |it| it.pending.to_mut().remove(&number));
        let pending = pending.ok_or(ConfigureError::Changed)?;
        let (collection, owner) = (pending.collection, pending.owner.entity());
        // The archive may have been erased meanwhile.
        let exists = |it: &BareJid<'_>| archive::transfer::collection(cx, *it) == Some(collection);
        let Some(owner) = owner.filter(exists) else {
            return Ok(());
        };
        for row in tombstones {
            if muc::find_room(cx, owner).is_some() {
                muc::remove_from_history(cx, owner, &archive::id_of(&row));
            }
            store::append(cx, Change::erase(collection, row.id));
            store::append(cx, Change::Put(collection, row));
        }
        Ok(())
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        let all = cx.state(THIS).pending.clone();
        for (number, pending) in all.iter().filter(|(_, it)| it.owner.entity() == Some(old)) {
            let moved = Pending {
                owner: new.to_jid(),
                ..pending.clone()
            };
            cx.change_state(THIS, |it| it.pending.to_mut().insert(*number, moved));
        }
    }

    fn fallback(command: Command) -> Option<Command> {
        let (Command::Finish(number, _) | Command::Withdraw(number, ..)) = command;
        Some(Command::Finish(number, Vec::new()))
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        let has_archive = match entity {
            Entity::User(user) => archive::settings(router).is_on && !router.is_anonymous(user),
            Entity::Room(room) => router.holds(Fact::StoresMessages(room)),
            Entity::Server(_) | Entity::RoomService => false,
        };
        match has_archive && router.level() >= Self::SINCE {
            true => &[ns::RETRACT[1], "urn:xmpp:message-retract:1#tombstone"],
            false => &[],
        }
    }
}

fn has_space(cx: &Effects<'_>) -> bool {
    let (pending, sender) = (&cx.state(THIS).pending, checksum(cx.payer().name()));
    let own = pending.values().filter(|it| it.sender == sender).count();
    if cx.sender().is_some_and(|it| cx.is_route(it)) {
        return own < MAX_OF_SENDER / 4 && pending.len() < MAX_PENDING / 2
            || own < GUARANTEED && pending.len() < MAX_PENDING;
    }
    own < GUARANTEED || own < MAX_OF_SENDER && pending.len() < MAX_PENDING
}

/// Applies a retraction to the archive of the client that sends it.
fn retract_sent(cx: &mut Effects<'_>, envelope: &Envelope<'_>, target: String) -> Option<()> {
    let message = envelope.stanza;
    let (from, to) = message.parties()?;
    // A message to the user's own JID is archived when it is received. A room sends an invitation in its own name.
    let is_own = envelope.origin.is_client() && cx.jid_of(envelope.sender)? == from;
    if is_own && is_personal(message) && to.bare_str() != from.bare_str() {
        let retraction = Retraction::new(message, target, Author::User(from.bare()));
        add(cx, from.entity()?, to.bare_str(), retraction, 0);
    }
    Some(())
}

/// Applies a retraction to the room or the archive that has received it.
fn retract_received(cx: &mut Effects<'_>, message: Message<'_>, target: String) -> Option<()> {
    let Message { to, author, stanza } = message;
    let from = Jid::from_normalized(&stanza.from()?).ok()?;
    let retraction = Retraction::new(stanza, target, Author::of(cx, &from, stanza)?);
    if author.is_some() {
        remove_from_history(cx, to, &retraction);
        // The times of a busy room run ahead of the clock.
        let id = id_in(&parsed(checked(&stanza.bytes))?, "stanza-id", ns::STANZA_ID);
        let time = id
            .and_then(|it| it.parse().ok())
            .map_or(0, |it: RowId| it.time);
        add(cx, to, from.as_str(), retraction, time);
    } else if is_personal(stanza) {
        withdraw(cx, to, &retraction, stanza);
        add(cx, to, from.bare_str(), retraction, 0);
    }
    Some(())
}

/// Removes the retracted messages from the offline queue of a user. If the original may be in the store, records a pending retraction.
fn withdraw(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    retraction: &Retraction,
    stanza: &RoutedStanza,
) -> Option<()> {
    let account = cx.account(user)?;
    let queue: Vec<_> = account.offline.items().collect();
    let mut matches = Matches::new();
    for (at, item) in queue.into_iter().enumerate().rev() {
        if let Some(message) = parsed(checked(&item.stanza.bytes)) {
            matches.offer(retraction, &message, || at);
        }
    }
    let backlog = account.offline_backlog();
    let may_be_stored = !matches.has_original() && backlog.of_sender(stanza).stanzas > 0;
    let query = backlog.query().filter(|_| may_be_stored);
    let found: BTreeSet<usize> = matches.finish(retraction).collect();
    if !found.is_empty() {
        for item in cx.take_offline(user, |at| found.contains(&at)) {
            cx.expire(&item, None);
        }
    }
    let pending = Pending {
        collection: query?.collection,
        retraction: retraction.clone(),
        owner: user.to_jid(),
        peer: String::new(),
        time: store::journal(cx).last(),
        sender: checksum(cx.payer().name()),
    };
    insert(cx, pending);
    Some(())
}

fn withdraw_stored(
    cx: &mut Effects<'_>,
    number: u64,
    version: u64,
    heads: &[Row],
) -> Result<(), ConfigureError> {
    let pending = cx.state(THIS).pending.get(&number).cloned();
    let pending = pending.ok_or(ConfigureError::Changed)?;
    // The messages may have been delivered meanwhile, or the user removed.
    let waits = |user: &BareJid<'_>| {
        let query = cx
            .account(*user)
            .and_then(|it| it.offline_backlog().query());
        !heads.is_empty() && query.is_some_and(|it| it.collection == pending.collection)
    };
    if let Some(user) = pending.owner.entity().filter(waits) {
        offline::delete(cx, user, version, heads, None)?;
    }
    cx.change_state(THIS, |it| it.pending.to_mut().remove(&number));
    Ok(())
}

fn is_personal(message: &RoutedStanza) -> bool {
    message.stanza_type().as_deref() != Some("groupchat")
}

/// Removes the retracted messages from the history in memory, which a room also has without an archive.
fn remove_from_history(cx: &mut Effects<'_>, room: BareJid<'_>, retraction: &Retraction) {
    let history = muc::find_room(cx, room).into_iter();
    let history: Vec<_> = history.flat_map(|it| it.history.iter()).collect();
    let mut matches = Matches::new();
    for entry in history.into_iter().rev() {
        if let Some(message) = parsed(checked(&entry.stanza.bytes)) {
            let id = || id_in(&message, "stanza-id", ns::STANZA_ID);
            matches.offer(retraction, &message, id);
        }
    }
    for id in matches.finish(retraction).flatten() {
        muc::remove_from_history(cx, room, &id);
    }
}

/// Records a pending retraction, if the owner has an archive.
fn add(cx: &mut Effects<'_>, owner: BareJid<'_>, peer: &str, retraction: Retraction, time: u64) {
    let Some(collection) = archive::transfer::collection(cx, owner) else {
        return;
    };
    let pending = Pending {
        retraction,
        owner: owner.to_jid(),
        collection,
        peer: peer.to_owned(),
        time: time.max(store::row_id(cx, collection).time),
        sender: checksum(cx.payer().name()),
    };
    insert(cx, pending);
}

fn insert(cx: &mut Effects<'_>, pending: Pending) {
    cx.change_state(THIS, |it| {
        it.last += 1;
        it.pending.to_mut().insert(it.last, pending);
    });
}
