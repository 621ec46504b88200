//! Puts messages into archives, and gives them their ids.
//!
//! An id consists of the timestamp and a keyed hash of the log position, so the timestamp locates
//! the row with a single index. An imported message keeps its original id, which contains no
//! timestamp.

use xmpp_rules::limits::DEFAULT_DAILY_BYTES;

use super::{
    HOUR, RoomArchive, THIS, numbered, of_room, of_user, preferences, room_has_archive, rules,
    settings,
};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Envelope, Event, Fact, Message, MessageId, Outcome};
use crate::modules::muc;
use crate::modules::store::{self, Change, Collection, Content, Data, Row};
use crate::ns;
use crate::router::{Effects, Level, Priority, Router, Session, Shortage};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::{Xml, element};

/// The bytes that a row takes besides its message.
const ROW_BYTES: u64 = 128;
/// The milliseconds by which the times in a room's archive may run ahead of the clock.
const MAX_LEAD: u64 = 1000;

impl MessageId {
    fn new(
        cx: &Effects<'_>,
        collection: Collection,
        message: &RoutedStanza,
    ) -> Result<Self, StanzaCondition> {
        let id = store::row_id(cx, collection);
        store::claim(cx, message.bytes.len(), Priority::Normal).map(|()| Self { collection, id })
    }

    /// The entry for a message that a user sends to `peer` or gets from it, if it is to be
    /// archived.
    ///
    /// # Errors
    /// The journal is full, or the quota of the sender is used up.
    pub(super) fn of_user(
        cx: &mut Effects<'_>,
        user: BareJid<'_>,
        peer: &str,
        message: &RoutedStanza,
    ) -> Result<Option<Self>, StanzaCondition> {
        let Some(number) = destination(cx, user, peer, message) else {
            return Ok(None);
        };
        let collection = numbered(number).unwrap_or_else(|| open_for_user(cx, user));
        Self::new(cx, collection, message).map(Some)
    }

    /// The entry for a message to all occupants of a room, if it is to be archived. Each gets a
    /// time of its own, because below [`Level::TOMBSTONES_IN_PLACE`] a tombstone follows all rows
    /// of the same time.
    pub(super) fn of_room(
        cx: &mut Effects<'_>,
        room: BareJid<'_>,
        message: &RoutedStanza,
    ) -> Result<Option<Self>, StanzaCondition> {
        if !room_has_archive(cx, room) || !rules::is_conversation(message) {
            return Ok(None);
        }
        let collection = open_for_room(cx, room);
        let mut entry = Self::new(cx, collection, message)?;
        let now = entry.id.time;
        let rooms = &cx.state(THIS).rooms;
        let mut archive = rooms.get(room.as_str()).copied().unwrap_or_default();
        let last = archive.time;
        entry.id.time = (last + 1).clamp(now, now + MAX_LEAD).max(last);

        archive.note(cx.level(), entry.id.time, message);
        archive.time = entry.id.time;
        note_room(cx, room, archive);
        Ok(Some(entry))
    }

    /// Archives the message, with `added` in front of its children.
    pub(super) fn keep(
        self,
        cx: &mut Effects<'_>,
        peer: &str,
        message: &RoutedStanza,
        added: &Xml,
    ) {
        let data = store::row_data(cx, &message.forwarded_pieces(added));
        let id = self.id;
        let peer = peer.to_owned();
        store::append(cx, Change::Put(self.collection, Row { id, peer, data }));
        cx.note_archived(self);
    }

    /// Replaces the message by a tombstone. An imported one keeps the id under which it is `known`.
    pub(super) fn replace(
        self,
        cx: &mut Effects<'_>,
        (owner, known): (BareJid<'_>, &str),
        peer: &str,
        tombstone: &RoutedStanza,
    ) {
        let foreign = (known != self.id.to_string()).then(|| stanza_id(known, owner));
        let data = Data(String::from(tombstone.forwarded(&foreign.unwrap_or_default())).into());
        let id = self.id;
        let peer = peer.to_owned();
        store::replace(cx, self.collection, Row { id, peer, data });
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

/// The collection of a room, which begins with its first message.
pub(super) fn open_for_room(cx: &mut Effects<'_>, room: BareJid<'_>) -> Collection {
    of_room(cx, room).unwrap_or_else(|| {
        let new = store::new_collection(cx, Content::Messages);
        let archive = RoomArchive {
            collection: new.number,
            ..RoomArchive::default()
        };
        note_room(cx, room, archive);
        new
    })
}

fn note_room(cx: &mut Effects<'_>, room: BareJid<'_>, archive: RoomArchive) {
    cx.change_state(THIS, |it| it.rooms.insert(room.to_string(), archive));
}

/// The id of an arriving message, if it is to be archived.
pub(super) fn reserve(
    cx: &mut Effects<'_>,
    message: Message<'_>,
) -> Option<Result<MessageId, Outcome>> {
    let Message { to, author, stanza } = message;
    let id = match author {
        Some(_) if !super::stores_messages(cx, to) => Ok(None),
        Some(_) => MessageId::of_room(cx, to, stanza),
        None => MessageId::of_user(cx, to, &stanza.from()?, stanza),
    };
    id.map_err(|condition| rejection(cx, condition)).transpose()
}

/// Archives a message for its recipient.
pub(super) fn keep_received(cx: &mut Effects<'_>, message: Message<'_>, id: MessageId) {
    let Message { to, author, stanza } = message;
    let Some((nick, jid)) = author else {
        // A private message through a room is addressed to the occupant.
        let occupant = stanza.to().filter(|it| cx.is_at_service(it));
        let copy = occupant.map(|_| stanza.with(Some(to.as_str()), ""));
        let from = stanza.from().unwrap_or_default();
        id.keep(cx, &from, copy.as_ref().unwrap_or(stanza), &Xml::default());
        return cx.emit(Event::Archived(&from, stanza));
    };
    // Clients need the real JID for OMEMO (XEP-0313, 6.1.2).
    let room = muc::find_room(cx, to).filter(|it| it.settings.shows_addresses);
    let sender = room.map(|room| {
        let role = room.occupants.get(nick).map(|it| it.role);
        let affiliation = muc::affiliation_of(cx, to, jid.bare_str());
        let item = element("item")
            .attr("jid", jid)
            .attr("affiliation", affiliation.as_str())
            .attr("role", role.unwrap_or(muc::Role::None).as_str());
        element("x").ns(ns::MUC_USER).child(item.empty())
    });
    let sender = sender.unwrap_or_default();
    id.keep(cx, &format!("{to}/{nick}"), stanza, &sender);
    cx.emit(Event::Archived(jid.as_str(), stanza));
}

/// The element with the id under which the message that is being applied was archived for its
/// sender, if it was.
pub(super) fn id_of_sent(
    cx: &Effects<'_>,
    user: BareJid<'_>,
    message: &RoutedStanza,
) -> Option<Xml> {
    let to = message.to()?;
    let collection = numbered(destination(cx, user, &to, message)?)?;
    let id = match to.split('/').next() == Some(user.as_str()) {
        true => store::row_id(cx, collection),
        // Copies and notifications have advanced the position since.
        false => {
            store::last_row(cx, collection)
                .filter(|it| it.peer == to)?
                .id
        }
    };
    Some(stanza_id(id, user))
}

/// The JID in whose name a stanza for a client gets the id of its position in the log; `None` if it
/// has an id of the user's archive or of its room. Some clients read only the first id, and others
/// only the last.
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
        _ if router.level() >= Level::SINGLE_STANZA_ID && has_own_id(router, user, stanza) => None,
        _ if settings(router).is_on => Some(client.name.domain()),
        _ => Some(user),
    }
}

/// Whether any child of a message is an id of its room, or of the user's archive, as in an imported
/// message.
fn has_own_id(router: &Router, user: &str, stanza: &RoutedStanza) -> bool {
    if stanza.kind != Kind::Message || !stanza.has_child("stanza-id", ns::STANZA_ID) {
        return false;
    }
    let from = stanza.from().unwrap_or_default();
    let is_groupchat = stanza.stanza_type().as_deref() == Some("groupchat");
    let room = BareJid::of(&from).filter(|_| is_groupchat);
    let ids = stanza.children();
    let ids = ids.filter(|it| it.is("stanza-id", ns::STANZA_ID));
    ids.filter_map(|it| it.value("by")).any(|by| match room {
        // A message that the room does not archive has an id of the room's domain.
        Some(room) => by == room.as_str() || by == room.domain(),
        None => by == user && store::is_on(router),
    })
}

/// Counts a message towards the quota of its sender, and refuses it beyond that if anybody could
/// archive it. From level 6 on, the store counts rows instead.
pub(super) fn charge(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    if cx.level() >= Level::ARCHIVE_ROW_QUOTA {
        return None;
    }
    let client = cx.jid_of(envelope.sender)?;
    let today = cx.now() / (24 * HOUR);
    let sent = cx.change_user(THIS, client.entity()?, |it| {
        // The clock of a new leader may be behind.
        let (day, before) = it.sent.max((today, 0));
        it.sent = (day, before + ROW_BYTES + envelope.stanza.bytes.len() as u64);
        it.sent.1
    })?;
    (sent > settings(cx).daily_bytes.unwrap_or(DEFAULT_DAILY_BYTES)
        && rules::is_conversation(envelope.stanza))
    .then_some(Outcome::Error(StanzaCondition::ResourceConstraint))
}

/// Archives a message for its sender. One to the user itself is archived when it is received.
pub(super) fn keep_sent(
    cx: &mut Effects<'_>,
    client: &Jid,
    message: &RoutedStanza,
) -> Option<Outcome> {
    let to = message
        .to()
        .filter(|to| to.split('/').next() != Some(client.bare_str()))?;
    // A room sends an invitation in its own name.
    if message.from().as_deref() != Some(client.as_str()) {
        return None;
    }
    match MessageId::of_user(cx, client.entity()?, &to, message) {
        Ok(entry) => entry?.keep(cx, &to, message, &Xml::default()),
        Err(condition) => return Some(rejection(cx, condition)),
    }
    cx.emit(Event::Archived(client.as_str(), message));
    None
}

/// Refuses a message that [`keep_sent`] would refuse, without archiving it yet.
pub(super) fn check_sent(
    cx: &mut Effects<'_>,
    author: &Jid,
    message: &RoutedStanza,
) -> Option<Outcome> {
    let condition = MessageId::of_user(cx, author.entity()?, &message.to()?, message).err()?;
    Some(rejection(cx, condition))
}

/// The number of the user's collection, if the message belongs into it. It is 0 before the first
/// message.
fn destination(
    router: &Router,
    user: BareJid<'_>,
    peer: &str,
    message: &RoutedStanza,
) -> Option<u64> {
    if !settings(router).is_on
        || !rules::is_personal(message)
        || router.holds(Fact::Unstored(user, peer))
    {
        return None;
    }

    let (account, archive) = router.account_with_state(THIS, user)?;
    let is_allowed = archive.preferences.is_none() || preferences::allow(router, user, peer);
    (is_allowed && !account.is_temporary()).then_some(archive.collection)
}

/// The outcome of a message that has got no entry, with this condition.
fn rejection(cx: &Effects<'_>, condition: StanzaCondition) -> Outcome {
    let text = "The server cannot archive this message, because its storage is full or unavailable. Tell its administrator";
    match cx.shortage() {
        Some(Shortage::Full(_) | Shortage::Share(..) | Shortage::Tenant(_)) => {
            Outcome::Explained(condition, text)
        }
        Some(Shortage::DailyQuota | Shortage::Limit(_)) | None => Outcome::Error(condition),
    }
}
