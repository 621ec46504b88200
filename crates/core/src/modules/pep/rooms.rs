//! The vCard and avatar of a room (XEP-0486), and those of its occupants, whom others know only by
//! their nicks.

use serde::{Deserialize, Serialize};

use super::directory::Payload;
use super::publishing::{detached, put_row};
use super::reading::{self, Rows};
use super::vcard::{Photo, VCARD};
use super::{ENTRY_BYTES, PUBSUB, PepError, THIS, avatar, is_on};
use crate::data_form::Field;
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Outcome, RoomIq};
use crate::modules::muc::{self, RoomEvent};
use crate::modules::store::{self, Change, Collection, Content};
use crate::ns;
use crate::router::{ChecksumHasher, ChecksumInput, Effects, Priority, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{Child, checked};
use crate::xml::{Xml, element};

/// The vCard of a room, which is the one row of its collection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Card {
    pub(super) collection: Collection,
    payload: Payload,
    /// The hash of its photo; empty if it has none.
    hash: String,
}

impl ChecksumInput for Card {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.collection.number, &self.hash).feed(hasher);
    }
}

/// Serves a request for the vCard of a room that the sender may know. Only an owner may set it.
pub(super) fn ask_room(
    cx: &mut Effects<'_>,
    RoomIq { sender, stanza, .. }: RoomIq<'_>,
    room: BareJid<'_>,
    is_owner: bool,
) -> Outcome {
    let done = match (stanza.stanza_type().as_deref(), stanza.payload()) {
        (Some("get"), Some(("vCard", _))) => {
            Ok(reading::begin(cx, reading::from_user, sender, stanza))
        }
        (Some("set"), Some(("vCard", _))) if is_owner => set(cx, room, stanza).map(Outcome::Result),
        (_, Some(("vCard", _))) => Err(StanzaCondition::Forbidden.into()),
        _ => Err(PepError::new(StanzaCondition::BadRequest)),
    };
    done.unwrap_or_else(|refusal| refusal.answer(cx.level(), stanza))
}

/// Answers a request for the vCard or the avatar of an occupant who is a user. Other nodes, such as
/// keys, would tell who that is.
pub(super) fn ask_occupant(cx: &mut Effects<'_>, iq: RoomIq<'_>) -> Option<Outcome> {
    let RoomIq { sender, stanza, .. } = iq;
    stanza.stanza_type().filter(|it| it == "get")?;
    let payload = stanza.children().next()?;
    let node = || payload.child("items")?.value("node");
    let is_ours = payload.is("vCard", VCARD)
        || payload.is("pubsub", PUBSUB)
            && matches!(node().as_deref(), Some(avatar::DATA | avatar::METADATA));
    is_ours.then(|| reading::begin(cx, reading::from_user, sender, stanza))
}

pub(super) fn user_of<'a>(
    router: &'a Router,
    room: BareJid<'_>,
    nick: &str,
) -> Option<BareJid<'a>> {
    muc::find_occupant(router, room, nick)?.address.entity()
}

pub(super) fn card(router: &Router, room: BareJid<'_>, rows: &mut Rows<'_>) -> Xml {
    match router.state(THIS).rooms.get(room.as_str()) {
        Some(card) => rows.text(Some(card.collection), &card.payload),
        None => element("vCard").ns(VCARD).empty(),
    }
}

fn set(cx: &mut Effects<'_>, room: BareJid<'_>, stanza: &RoutedStanza) -> Result<Xml, PepError> {
    let card = stanza
        .children()
        .next()
        .ok_or(StanzaCondition::BadRequest)?;
    store_card(cx, room, &card, &detached(&card, &[checked(&stanza.bytes)]))
}

/// The row with the vCard of a room.
pub(super) fn stored_card<'a>(
    router: &'a Router,
    room: BareJid<'_>,
) -> Option<(Collection, &'a Payload)> {
    router
        .state(THIS)
        .rooms
        .get(room.as_str())
        .map(|it| (it.collection, &it.payload))
}

/// Stores a vCard, whose `text` declares all namespaces.
pub(super) fn store_card(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    card: &Child<'_>,
    text: &str,
) -> Result<Xml, PepError> {
    let hash = Photo::of(card)?.map(|it| it.hash).unwrap_or_default();
    let is_empty = card.children().next().is_none();
    let has_place = cx.state(THIS).rooms.contains_key(room.as_str())
        || cx
            .claim(THIS, cx.payer(), ENTRY_BYTES, Priority::Normal)
            .is_ok();
    if !(is_empty || has_place && store::claim(cx, text.len(), Priority::Normal).is_ok()) {
        return Err(PepError::no_space(cx));
    }
    let is_new = erase(cx, room).map(|it| it.hash).unwrap_or_default() != hash;
    let presence = presence(room, &hash);
    if !is_empty {
        let collection = store::new_collection(cx, Content::Items);
        let payload = put_row(cx, collection, text);
        let card = Card {
            collection,
            payload,
            hash,
        };
        cx.change_state(THIS, |it| it.rooms.insert(room.to_string(), card));
    }
    if is_new {
        let status = element("x")
            .ns(ns::MUC_USER)
            .child(element("status").attr("code", 104).empty());
        let notice = RoutedStanza::made(
            Kind::Message,
            &[("from", room.as_str()), ("type", "groupchat")],
            &status,
        );
        muc::send_to_each(cx, room, &notice, |_, _| true);
        muc::send_to_each(cx, room, &presence, |_, _| true);
    }
    Ok(Xml::default())
}

fn erase(cx: &mut Effects<'_>, room: BareJid<'_>) -> Option<Card> {
    cx.state(THIS).rooms.get(room.as_str())?;
    let card = cx.change_state(THIS, |it| it.rooms.remove(room.as_str()))?;
    store::append(cx, Change::EraseAll(card.collection));
    Some(card)
}

pub(super) fn follow(cx: &mut Effects<'_>, room: BareJid<'_>, event: RoomEvent<'_>) {
    if matches!(event, RoomEvent::Ended) {
        erase(cx, room);
    } else if let RoomEvent::Joined(nick) = event
        && let Some(hash) = hash(cx, room)
    {
        let presence = presence(room, hash);
        muc::send_to_one(cx, room, nick, &presence);
    }
}

/// Clients that are older than XEP-0486 learn of the avatar by a presence of the room itself.
fn presence(room: BareJid<'_>, hash: &str) -> RoutedStanza {
    RoutedStanza::made(
        Kind::Presence,
        &[("from", room.as_str())],
        &avatar::update(hash),
    )
}

fn hash<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a str> {
    if !is_on(router) {
        return None;
    }
    let card = router.state(THIS).rooms.get(room.as_str())?;
    Some(card.hash.as_str()).filter(|it| !it.is_empty())
}

/// The field for a room's answer in service discovery.
pub(super) fn hash_field(router: &Router, room: BareJid<'_>) -> Option<Field> {
    let name = "muc#roominfo_avatarhash";
    Some(Field::new(name, "text-multi", "Hash of the avatar").value(hash(router, room)?))
}
