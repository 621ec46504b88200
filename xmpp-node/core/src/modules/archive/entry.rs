//! Puts messages into archives, and gives them their ids.

use super::{
    DAILY_BYTES, HOUR, RoomArchive, THIS, has_archive, of_room, of_user, preferences,
    room_has_archive, rules, settings,
};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Envelope, Outcome};
use crate::modules::store::{self, Change, Collection, Content, Data, Row, RowId};
use crate::ns;
use crate::router::{Effects, Level, Priority, Router, Session, Shortage};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::Xml;

/// The bytes that a row takes besides its message.
const ROW_BYTES: u64 = 128;
/// The milliseconds by which the times in a room's archive may run ahead of the clock.
const MOST_LEAD: u64 = 1000;

/// The place that the stanza which is being applied gets in an archive.
#[derive(Clone, Copy)]
pub(in crate::modules) struct Entry {
    pub(super) collection: Collection,
    pub(super) id: RowId,
}

impl Entry {
    fn new(
        cx: &Effects<'_>,
        collection: Collection,
        message: &RoutedStanza,
    ) -> Result<Self, StanzaCondition> {
        let entry = Self {
            collection,
            id: store::row_id(cx, collection),
        };
        store::claim(cx, message.bytes.len(), Priority::Normal).map(|()| entry)
    }

    /// The entry for a message that a user sends to `peer` or gets from it, if it is to be archived.
    ///
    /// # Errors
    /// The journal is full, or the quota of the sender is used up.
    pub(in crate::modules) fn of_user(
        cx: &mut Effects<'_>,
        user: BareJid<'_>,
        peer: &str,
        message: &RoutedStanza,
    ) -> Result<Option<Self>, StanzaCondition> {
        if !is_wanted(cx, user, peer, message) {
            return Ok(None);
        }
        let collection = open_for_user(cx, user);
        Self::new(cx, collection, message).map(Some)
    }

    /// The same for a message to all occupants of a room. Each gets a time of its own: the tombstone of a moderator is a later record,
    /// and would lose its place among rows of the same time.
    pub(in crate::modules) fn of_room(
        cx: &mut Effects<'_>,
        room: BareJid<'_>,
        message: &RoutedStanza,
    ) -> Result<Option<Self>, StanzaCondition> {
        if !room_has_archive(cx, room) || !rules::is_conversation(message) {
            return Ok(None);
        }
        let collection = open_for_room(cx, room);
        let mut entry = Self::new(cx, collection, message)?;
        let (now, rooms) = (entry.id.time, &cx.state(THIS).rooms);
        let last = rooms.get(room.as_str()).map_or(0, |it| it.time);
        entry.id.time = (last + 1).clamp(now, now + MOST_LEAD).max(last);
        note_room(cx, room, collection, entry.id.time);
        Ok(Some(entry))
    }

    /// The outcome of a message that has got no entry, with this condition.
    pub(in crate::modules) fn refusal(cx: &Effects<'_>, condition: StanzaCondition) -> Outcome {
        let text = "The server cannot archive this message, because its storage is full or unavailable. Tell its administrator";
        match cx.shortage() {
            Some(Shortage::Full(_) | Shortage::Share(..)) => Outcome::Explained(condition, text),
            Some(Shortage::Limit(_)) | None => Outcome::Error(condition),
        }
    }

    /// The element that tells the id.
    pub(in crate::modules) fn stanza_id(self, owner: BareJid<'_>) -> Xml {
        stanza_id(self.id, owner)
    }

    /// Archives the message, with `added` in front of its children.
    pub(in crate::modules) fn keep(
        self,
        cx: &mut Effects<'_>,
        peer: &str,
        message: &RoutedStanza,
        added: &Xml,
    ) {
        let data = Data(String::from(message.forwarded(added)).into());
        store::append(
            cx,
            Change::Put(
                self.collection,
                Row {
                    id: self.id,
                    peer: peer.to_owned(),
                    data,
                },
            ),
        );
    }
}

/// The collection of a user, which begins with its first message.
pub(super) fn open_for_user(cx: &mut Effects<'_>, user: BareJid<'_>) -> Collection {
    of_user(cx, user).unwrap_or_else(|| {
        let new = store::new_collection(cx, Content::Messages);
        cx.change_user(THIS, user, |it| it.collection = new.number);
        new
    })
}

/// The same for a room.
pub(super) fn open_for_room(cx: &mut Effects<'_>, room: BareJid<'_>) -> Collection {
    of_room(cx, room).unwrap_or_else(|| {
        let new = store::new_collection(cx, Content::Messages);
        note_room(cx, room, new, 0);
        new
    })
}

fn note_room(cx: &mut Effects<'_>, room: BareJid<'_>, collection: Collection, time: u64) {
    let collection = collection.number;
    cx.change_state(THIS, |it| {
        let archive = RoomArchive { collection, time };
        it.rooms.to_mut().insert(room.to_string(), archive)
    });
}

/// Lets `deliver` queue a message for a user, with its id, and archives it if that succeeds.
pub(in crate::modules) fn receive(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    message: &RoutedStanza,
    deliver: impl FnOnce(&mut Effects<'_>, &RoutedStanza) -> Outcome,
) -> Outcome {
    let Some(from) = (settings(cx).is_on && message.kind == Kind::Message)
        .then(|| message.from())
        .flatten()
    else {
        return deliver(cx, message);
    };
    match Entry::of_user(cx, user, &from, message) {
        Ok(Some(entry)) => {
            let outcome = deliver(cx, &message.with(None, &entry.stanza_id(user)));
            if matches!(outcome, Outcome::Queued) {
                // A private message through a room is addressed to the occupant.
                match message.to().filter(|to| cx.is_at_service(to)) {
                    Some(_) => entry.keep(
                        cx,
                        &from,
                        &message.with(Some(user.as_str()), ""),
                        &Xml::default(),
                    ),
                    None => entry.keep(cx, &from, message, &Xml::default()),
                }
            }
            outcome
        }
        Ok(None) => deliver(cx, message),
        Err(condition) => Entry::refusal(cx, condition),
    }
}

/// The element with the id under which the message that is being applied was archived for its sender, if it was.
pub(in crate::modules) fn id_of_sent(
    cx: &Effects<'_>,
    user: BareJid<'_>,
    message: &RoutedStanza,
) -> Option<Xml> {
    let to = message.to().filter(|to| is_wanted(cx, user, to, message))?;
    let collection = of_user(cx, user)?;
    let id = match to.split('/').next() == Some(user.as_str()) {
        true => store::row_id(cx, collection),
        // Copies and notifications have advanced the position since.
        false => {
            store::last_row(cx, collection)
                .filter(|it| it.peer == to)?
                .id
        }
    };
    Some(Entry { collection, id }.stanza_id(user))
}

/// The JID in whose name a stanza for a client gets the id of its place in the log; `None` if it has an id of the user's archive.
#[must_use]
pub fn issuer<'a>(router: &Router, client: &'a Session, stanza: &RoutedStanza) -> Option<&'a str> {
    let user = client.name.bare_str();
    // Nodes remove the ids that senders have written in the name of a local JID.
    let has_id = || {
        stanza.payload().is_some_and(|(name, namespace)| {
            name == "stanza-id" && namespace.as_deref() == Some(ns::STANZA_ID)
        }) && stanza.payload_attribute("by").as_deref() == Some(user)
    };
    match store::is_on(router) {
        true if stanza.kind == Kind::Message && has_id() => None,
        _ if settings(router).is_on => Some(client.name.domain()),
        _ => Some(user),
    }
}

/// Counts a message towards the quota of its sender, and refuses it beyond that if anybody could archive it. From level 6 on, the store
/// counts rows instead.
pub(super) fn charge(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    if cx.level() >= Level::V0_4 {
        return None;
    }
    let (client, today) = (cx.jid_of(envelope.sender)?, cx.now() / (24 * HOUR));
    let sent = cx.change_user(THIS, client.entity()?, |it| {
        // The clock of a new leader may be behind.
        let (day, before) = it.sent.max((today, 0));
        it.sent = (day, before + ROW_BYTES + envelope.stanza.bytes.len() as u64);
        it.sent.1
    })?;
    (sent > settings(cx).daily_bytes.unwrap_or(DAILY_BYTES)
        && rules::is_conversation(envelope.stanza))
    .then_some(Outcome::Error(StanzaCondition::ResourceConstraint))
}

/// Archives a message for its sender. One to the user itself is archived when it is received.
pub(super) fn keep_sent(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    let (message, client) = (envelope.stanza, cx.jid_of(envelope.sender)?);
    let to = message
        .to()
        .filter(|to| to.split('/').next() != Some(client.bare_str()))?;
    // A room sends an invitation in its own name.
    if message.from().as_deref() != Some(client.as_str()) {
        return None;
    }
    match Entry::of_user(cx, client.entity()?, &to, message) {
        Ok(entry) => entry?.keep(cx, &to, message, &Xml::default()),
        Err(condition) => return Some(Entry::refusal(cx, condition)),
    }
    None
}

fn is_wanted(router: &Router, user: BareJid<'_>, peer: &str, message: &RoutedStanza) -> bool {
    has_archive(router, user)
        && rules::is_personal(message)
        && preferences::allow(router, user, peer)
}
