//! Administrators find and delete single messages, in an archive and in the history of a room.
//!
//! In the archive a tombstone (XEP-0424) takes the id of the message, since clients page after the
//! last id that they have seen. A room announces the deletion like the retraction of a moderator,
//! in its own name.

use serde::{Deserialize, Serialize};

use super::moderation::Notice;
use super::transfer::{collection, id_of};
use super::{References, query};
use crate::jid::BareJid;
use crate::module::MessageId;
use crate::modules::muc;
use crate::modules::store::{self, Collection, Data, Query, Row, RowId};
use crate::ns;
use crate::router::{Effects, Router};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::tag::{Child, end_of_tag, parsed};
use crate::xml::{Xml, element};

/// Where a message is, and what its tombstone keeps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMessage {
    /// The id under which clients know it.
    pub id: String,
    /// The message's sender; in a room, the JID of the occupant.
    pub from: String,
    /// The message's recipient, unless it was sent to all occupants of a room.
    pub to: Option<String>,
    /// The collection, id and peer of its row; `None` if it is only in the history of a room.
    pub row: Option<(Collection, RowId, String)>,
}

impl StoredMessage {
    /// The other party; in a room, the JID of the occupant.
    pub fn peer(&self) -> &str {
        self.row.as_ref().map_or(&self.from, |(.., peer)| peer)
    }

    /// Whether the other party has sent it.
    pub(in crate::modules) fn is_received(&self) -> bool {
        self.from.split('/').next() == self.peer().split('/').next()
    }

    /// Whether a stanza is this message.
    pub(in crate::modules) fn is(&self, stanza: &RoutedStanza) -> bool {
        first_id(stanza).as_ref() == Some(&self.id)
    }
}

/// What identifies a message after its removal. Events store it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// The id under which clients know it.
    pub id: String,
    /// The id that its sender has given it.
    pub origin_id: Option<String>,
    /// The other party; in a room, the JID of the occupant, or nothing if that is unknown.
    pub peer: String,
    /// Who has removed it.
    pub by: Remover,
}

/// Who removes a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Remover {
    /// The message's author.
    Author,
    /// A moderator of its room.
    Moderator,
    /// An administrator or an application.
    Administrator,
}

impl Removal {
    /// The removal of the message in a row, or of the one whose ids a tombstone has kept.
    pub(in crate::modules) fn of_row(row: &Row, by: Remover) -> Self {
        Self {
            id: id_of(row),
            origin_id: References::of(&row.data.0).origin_id,
            peer: row.peer.clone(),
            by,
        }
    }
}

/// A message as an administrator sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundMessage {
    /// What the message's deletion needs.
    pub stored: StoredMessage,
    /// When the message was accepted, as in [`RowId::time`].
    pub time: u64,
    /// The message's body, or else its subject.
    pub text: String,
    pub(in crate::modules) stanza: Data,
}

impl FoundMessage {
    /// The message in a row of an archive; `None` for a tombstone or the announcement of one.
    pub fn of_row(collection: Collection, row: &Row) -> Option<Self> {
        Self::read(id_of(row), row, Some(collection))
    }

    /// A row without its content, which may be that of a tombstone.
    pub(in crate::modules) fn blank(collection: Collection, row: &Row) -> Self {
        Self {
            stored: StoredMessage {
                id: id_of(row),
                from: row.peer.clone(),
                to: None,
                row: Some((collection, row.id, row.peer.clone())),
            },
            time: row.id.time,
            text: String::new(),
            stanza: Data::copied(b"<message/>"),
        }
    }

    /// The subject and the messages in the history of a room that fit a query. Its collection and
    /// its ids are ignored.
    pub fn in_history(router: &Router, room: BareJid<'_>, query: &Query) -> Vec<Self> {
        let query = Query {
            ids: Vec::new(),
            ..query.clone()
        };
        let found = history(router, room).filter_map(|(stamp, stanza)| {
            // The era sorts the message among those of the archive.
            let id = first_id(stanza)?;
            let era = id
                .parse()
                .map_or_else(|()| store::era(router), |it: RowId| store::era_of(it.time));
            let time = store::id_time(era.min(store::era(router)), stamp);

            let row = Row {
                id: RowId { time, tag: 0 },
                peer: stanza.from()?.into_owned(),
                data: Data::copied(&stanza.bytes),
            };
            Self::read(id, &row, None).filter(|_| query.matches(&row))
        });
        found.collect()
    }

    /// Whether the subject or a message in the history of a room fits. It gets their texts.
    pub fn any_in_history(
        router: &Router,
        room: BareJid<'_>,
        fits: impl Fn(&[u8]) -> bool,
    ) -> bool {
        history(router, room).any(|(_, stanza)| fits(&stanza.bytes))
    }

    /// The message with another recipient.
    pub fn sent_to(mut self, to: &str) -> Option<Self> {
        let tag_len = u32::try_from(end_of_tag(&self.stanza.0)?).ok()?;
        let stanza = RoutedStanza::restored(Kind::Message, tag_len, self.stanza.0.to_vec());
        self.stanza = Data(stanza.with(Some(to), "").bytes);
        self.stored.to = Some(to.to_owned());
        Some(self)
    }

    /// What stands in a query for the message with this id.
    pub fn row_id(id: &str) -> RowId {
        query::id(id)
    }

    /// The whole stanza.
    pub fn xml(&self) -> &str {
        str::from_utf8(&self.stanza.0).unwrap_or_default()
    }

    /// The message's ids, and the messages that it refers to.
    pub fn references(&self) -> References {
        References::of(&self.stanza.0)
    }

    fn read(id: String, row: &Row, collection: Option<Collection>) -> Option<Self> {
        let message = parsed(str::from_utf8(&row.data.0).ok()?)?;
        // A sender can add `<retracted/>` too, and must not hide other content behind it.
        let is_notice = |child: Child<'_>| match child.name {
            "retracted" | "moderated" | "retract" | "apply-to" | "stanza-id" | "origin-id"
            | "occupant-id" => true,
            _ => child.is("x", ns::MUC_USER) && child.inner().is_empty(),
        };
        if message.children().all(is_notice) {
            return None;
        }

        Some(Self {
            stored: StoredMessage {
                id,
                from: message
                    .value("from")
                    .map_or_else(|| row.peer.clone(), String::from),
                to: message.value("to").map(String::from),
                row: collection.map(|it| (it, row.id, row.peer.clone())),
            },
            time: row.id.time,
            stanza: row.data.clone(),
            text: message
                .text_of("body")
                .or_else(|| message.text_of("subject"))
                .unwrap_or_default(),
        })
    }
}

/// Deletes a message of a user or a room, and returns whether it existed. It works while the
/// journal is full, too.
pub(in crate::modules) fn delete(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    message: &StoredMessage,
) -> bool {
    let StoredMessage { id, from, to, row } = message;
    let has_id = |stanza: &RoutedStanza| message.is(stanza);
    let row = row
        .as_ref()
        .filter(|(of, ..)| collection(cx, owner) == Some(*of));
    if row.is_none() && !history(cx, owner).any(|(_, it)| has_id(it)) {
        return false;
    }
    let tombstone = if muc::find_room(cx, owner).is_some() {
        retract(cx, owner, message)
    } else {
        cx.bounce_stored(owner, has_id);
        let to = to.as_deref().unwrap_or_else(|| owner.as_str());
        let retracted = element("retracted")
            .ns(ns::RETRACT[1])
            .attr("id", format_args!("retract-{id}"));
        RoutedStanza::made(
            Kind::Message,
            &[("from", from), ("to", to), ("type", "chat")],
            &retracted.empty(),
        )
    };
    if let Some(&(collection, row, ref peer)) = row {
        MessageId {
            collection,
            id: row,
        }
        .replace(cx, (owner, id), peer, &tombstone);
    }
    true
}

/// Replaces the row of a room's message by a tombstone that names no author.
pub(in crate::modules) fn erase_in_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    known_as: &str,
    id: RowId,
) {
    let Some(collection) = collection(cx, room) else {
        return;
    };

    let retracted = element("retracted")
        .ns(ns::RETRACT[1])
        .attr("id", format_args!("retract-{known_as}"));
    let attributes = [("from", room.as_str()), ("type", "groupchat")];
    let tombstone = RoutedStanza::made(Kind::Message, &attributes, &retracted.empty());
    MessageId { collection, id }.replace(cx, (room, known_as), room.as_str(), &tombstone);
}

/// Tells the occupants of a room that it has lost the message with this id.
pub(in crate::modules) fn announce_removal(cx: &mut Effects<'_>, room: BareJid<'_>, id: &str) {
    let (_, announcement) = Notice::of_room(room, id).stanzas(room.as_str(), cx.now());
    muc::send_to_each(cx, room, &announcement, |_, _| true);
}

/// Tells them that it has lost many messages. No standard has such a notice, so it has a text.
pub(in crate::modules) fn announce_erasure(cx: &mut Effects<'_>, room: BareJid<'_>, text: &str) {
    let content = element("body").text(text) + element("erased").ns(ns::ERASED).empty();
    let attributes = [("from", room.as_str()), ("type", "groupchat")];
    let notice = RoutedStanza::made(Kind::Message, &attributes, &content);
    muc::send_to_each(cx, room, &notice, |_, _| true);
}

/// Archives a retraction in the name of the author of a user's message, which has the `id`
/// `target`. Returns it for the user's clients, which accept a retraction from nobody else.
pub(in crate::modules) fn keep_retraction(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    message: &StoredMessage,
    target: &str,
) -> RoutedStanza {
    let peer = message.peer();
    let (from, to) = match message.is_received() {
        true => (peer, user.as_str()),
        false => (user.as_str(), peer),
    };
    let id = format!("retract-{}", message.id);
    let attributes = [("from", from), ("to", to), ("type", "chat"), ("id", &id)];
    let retract = element("retract").ns(ns::RETRACT[1]).attr("id", target);
    let retraction = RoutedStanza::made(Kind::Message, &attributes, &retract.empty());

    let Ok(Some(entry)) = MessageId::of_user(cx, user, peer, &retraction) else {
        return retraction;
    };
    entry.keep(cx, peer, &retraction, &Xml::default());

    // A carbon gets its id when it is made.
    match message.is_received() {
        true => retraction.with(None, &stanza_id(entry.id, user)),
        false => retraction,
    }
}

/// Removes a message from the history of a room, tells the occupants, and returns the tombstone.
fn retract(cx: &mut Effects<'_>, room: BareJid<'_>, message: &StoredMessage) -> RoutedStanza {
    let notice = Notice::of_room(room, &message.id);
    let (tombstone, mut announcement) = notice.stanzas(&message.from, cx.now());
    muc::remove_from_history(cx, room, &message.id);
    if let Ok(Some(entry)) = MessageId::of_room(cx, room, &announcement) {
        entry.keep(cx, room.as_str(), &announcement, &Xml::default());
        announcement = announcement.with(None, &stanza_id(entry.id, room));
    }
    muc::send_to_each(cx, room, &announcement, |_, _| true);
    tombstone
}

fn history<'a>(
    router: &'a Router,
    room: BareJid<'_>,
) -> impl Iterator<Item = (u64, &'a RoutedStanza)> + use<'a> {
    let room = muc::find_room(router, room).into_iter();
    room.flat_map(|it| it.subject.iter().chain(it.history.iter()))
        .map(|it| (it.stamp, &it.stanza))
}

/// The id that the server has put in front of the children of a message.
fn first_id(stanza: &RoutedStanza) -> Option<String> {
    let first = stanza
        .children()
        .next()
        .filter(|it| it.is("stanza-id", ns::STANZA_ID));
    first?.value("id").map(String::from)
}
