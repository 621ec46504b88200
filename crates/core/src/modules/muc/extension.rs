//! What other modules may do with rooms, and what they learn of them.
//!
//! A module that stands before this one in the list sees each stanza to a room first. It can answer
//! the stanza itself, or pass it on by [`route`](super::route) with an [`Admission`]. It learns of
//! what follows by a [`RoomEvent`], and adds to presences and forms by the hooks `own_presence`,
//! `room_fields` and `describe`. Messages pass the `message_` hooks, and unknown requests go to
//! `room_iq`.

use serde::{Deserialize, Serialize};

use super::broadcast::{broadcast_each, broadcast_occupant, send_final_to_all};
use super::departures::{end_if_empty, remove_full};
use super::history::HistoryEntry;
use super::join::put_new_room;
use super::lists::check_space_for_affiliation;
use super::owner::configure_room;
use super::presence::change_occupant;
use super::shares;
use super::stored_history::row_of;
use super::{
    Affiliation, Occupant, RoomSettings, THIS, change_room, destroyed_rooms, find_occupant,
    find_room, room_history,
};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Event;
use crate::modules::store;
use crate::router::{Effects, Priority, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// What another module has decided about a room.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Traits {
    /// The room whose affiliations this one shares, and with which it ends. That room has no
    /// parent itself.
    pub parent: Option<Jid>,
    /// Whether occupants are kept from each other. Admins and owners see and hear all others, who
    /// only hear them and see them leave.
    pub isolated: bool,
    /// Whether the room stays when it is empty, whatever its owners have set.
    pub pinned: bool,
}

/// What a newcomer is granted, if it passes all other checks.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::modules) struct Admission {
    /// The newcomer's affiliation from now on, unless it has a higher one. It passes a
    /// members-only room by that, but needs the password.
    pub(in crate::modules) affiliation: Affiliation,
    /// The newcomer needs no password.
    pub(in crate::modules) without_password: bool,
    /// The newcomer may enter a full room, like an admin.
    pub(in crate::modules) beyond_size: bool,
}

/// What has happened in a room.
#[derive(Clone, Copy)]
pub(crate) enum RoomEvent<'a> {
    /// The room was created, and is still empty.
    Created,
    /// A client is no longer in the room, for any reason. The others have not been told yet.
    ClientLeft { nick: &'a str, client: &'a Jid },
    /// The room is empty, and about to end.
    Ending,
    /// The occupant of this nick has entered, and was sent the subject.
    Joined(&'a str),
    /// An occupant's presence or its role has changed.
    Changed(&'a str),
    /// An occupant has left. `kicked_by` is the nick of who has kicked or banned it.
    Left {
        nick: &'a str,
        occupant: &'a Occupant,
        kicked_by: Option<&'a str>,
    },
    /// The room has new settings, by the occupant of this nick or by nobody's. If it has become
    /// members-only, strangers are removed next.
    Configured {
        actor: &'a str,
        old: &'a RoomSettings,
    },
    /// The room does not exist any more. Its last occupants cause no [`Self::Left`].
    Ended,
}

pub(super) fn emit(cx: &mut Effects<'_>, room: BareJid<'_>, event: RoomEvent<'_>) {
    cx.emit(Event::Room(room, event));
}

/// Announces that all clients of an occupant were taken out of a room.
pub(super) fn emit_left(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str, occupant: &Occupant) {
    for client in occupant.addresses() {
        emit(cx, room, RoomEvent::ClientLeft { nick, client });
    }
}

/// The rooms in which a real JID is, each with its nick there.
pub(in crate::modules) fn places<'a>(
    router: &'a Router,
    address: &Jid,
) -> impl Iterator<Item = (BareJid<'a>, &'a String)> + use<'a> {
    router.state(THIS).places(address)
}

/// The nick of a real JID in a room.
pub(in crate::modules) fn nick_of<'a>(
    router: &'a Router,
    address: &Jid,
    room: BareJid<'_>,
) -> Option<&'a str> {
    router.state(THIS).nick(address, room)
}

pub(in crate::modules) fn affiliation_of(
    router: &Router,
    room: BareJid<'_>,
    bare: &str,
) -> Affiliation {
    router.state(THIS).affiliation(room, bare)
}

/// Creates an empty room, which is open at once. It must be pinned or entered in the same command,
/// or else [`set_pinned`] ends it.
pub(in crate::modules) fn create(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    traits: Traits,
) -> Result<(), StanzaCondition> {
    // A room has one lobby, but a moderator can ask for many breakout rooms.
    let (creator, priority) = match traits.parent.as_ref().and_then(Jid::entity) {
        Some(parent) if traits.isolated => {
            (shares::creator(cx, parent).clone(), Priority::Conference)
        }
        _ => (cx.payer().clone(), Priority::Essential),
    };
    shares::claim_room(cx, &creator, priority)?;
    if find_room(cx, room).is_some()
        || cx.confusable_room(room.as_str()).is_some()
        || !cx.state(THIS).serves(room.domain())
    {
        return Err(StanzaCondition::Conflict);
    }
    put_new_room(cx, room, traits, creator);
    change_room(cx, room, |room| room.locked = false);
    Ok(())
}

/// Says whether a room stays when it is empty. An empty one may end by that.
pub(in crate::modules) fn set_pinned(cx: &mut Effects<'_>, room: BareJid<'_>, pinned: bool) {
    change_room(cx, room, |room| room.traits.pinned = pinned);
    end_if_empty(cx, room);
}

/// Changes settings as an administrator would.
pub(in crate::modules) fn configure(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    change: impl FnOnce(&mut RoomSettings),
) {
    if let Some(old) = find_room(cx, room).map(|it| it.settings.clone()) {
        let mut new = old.clone();
        change(&mut new);
        configure_room(cx, room, &old, new, "");
    }
}

/// Sets an affiliation without a word, so it must not be one that changes an occupant's role.
/// Returns whether there was space.
pub(in crate::modules) fn affiliate(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    bare: &str,
    new: Affiliation,
) -> bool {
    let fits = check_space_for_affiliation(cx, room, bare, new).is_ok();
    if fits {
        shares::set_affiliation(cx, room, bare, new);
    }
    fits
}

/// Sets the subject in the name of the room.
pub(in crate::modules) fn set_subject(cx: &mut Effects<'_>, room: BareJid<'_>, subject: &str) {
    let stanza = RoutedStanza::made(
        Kind::Message,
        &[("from", room.as_str()), ("type", "groupchat")],
        &element("subject").text(subject),
    );
    let entry = HistoryEntry {
        stanza: stanza.clone(),
        stamp: cx.now(),
        position: cx.reserve(1),
    };
    change_room(cx, room, |room| room.subject = Some(entry));
    send_to_each(cx, room, &stanza, |_, _| true);
}

/// Replaces the presence of an occupant if `change` returns another one, and tells the room.
pub(in crate::modules) fn renew_presence(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    change: impl FnOnce(&RoutedStanza) -> Option<RoutedStanza>,
) {
    if let Some(new) = find_occupant(cx, room, nick).and_then(|it| change(&it.presence)) {
        change_occupant(cx, room, nick, |it| it.presence = new.into());
        broadcast_occupant(cx, room, nick, ("", ""));
    }
}

/// Sends a stanza without `to` to the occupants that `chosen` accepts. Those who have no space for
/// it leave.
pub(in crate::modules) fn send_to_each(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    stanza: &RoutedStanza,
    chosen: impl Fn(&str, &Occupant) -> bool,
) {
    let full = broadcast_each(cx, room, |_, nick, occupant| {
        chosen(nick, occupant).then(|| (0, stanza.clone()))
    });
    remove_full(cx, room, full);
}

/// Sends a stanza without `to` to one occupant.
pub(in crate::modules) fn send_to_one(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    stanza: &RoutedStanza,
) {
    if let Some(occupant) = find_occupant(cx, room, nick).cloned() {
        send_final_to_all(cx, &occupant, stanza);
    }
}

/// Checks that somebody may read what was said in a room: it is in the room, or could enter it
/// without a password.
pub(in crate::modules) fn may_read(
    router: &Router,
    from: &Jid,
    room: BareJid<'_>,
) -> Result<(), StanzaCondition> {
    if nick_of(router, from, room).is_some() {
        return Ok(());
    }
    if from.entity().is_some_and(|it| router.is_anonymous(it))
        || super::rights::is_excluded(router, from, room)
        || super::remote::is_shut_out(router, room.domain(), from)
    {
        return Err(StanzaCondition::Forbidden);
    }
    if destroyed_rooms::tombstone(router, room).is_some() {
        return Err(StanzaCondition::Gone);
    }
    let settings = &find_room(router, room)
        .filter(|it| !it.locked)
        .ok_or(StanzaCondition::ItemNotFound)?
        .settings;
    let min_affiliation = match (settings.password.is_empty(), settings.members_only) {
        (false, _) => Affiliation::Owner,
        (true, true) => Affiliation::Member,
        (true, false) => Affiliation::None,
    };
    let may = !super::is_banned(router, room, from)
        && super::guards::admitted_as(router, room, from) >= min_affiliation;
    may.then_some(()).ok_or(StanzaCondition::Forbidden)
}

/// The messages in memory that newcomers are sent, the oldest first.
pub(in crate::modules) fn recent_messages<'a>(
    router: &'a Router,
    room: BareJid<'_>,
) -> Vec<&'a RoutedStanza> {
    let found = find_room(router, room).into_iter();
    let all = found.flat_map(|it| it.history.iter());
    all.map(|said| &said.stanza).collect()
}

/// Replaces each of these messages by what `revise` returns, or removes it.
pub(in crate::modules) fn revise_history(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    mut revise: impl FnMut(&RoutedStanza) -> Option<RoutedStanza>,
) {
    let found = find_room(cx, room).into_iter();
    let mut all: Vec<HistoryEntry> = found.flat_map(|it| it.history.iter()).cloned().collect();
    all.retain_mut(|said| {
        let Some(stanza) = revise(&said.stanza) else {
            return false;
        };
        // A position stands for one text.
        if stanza != said.stanza {
            said.stanza = stanza;
            said.position = cx.reserve(1);
        }
        true
    });

    change_room(cx, room, |it| {
        it.history.retain(|_| false);
        for said in all {
            it.history.push(said);
        }
    });
}

/// Removes the message with this `stanza-id` from what newcomers are sent.
pub(in crate::modules) fn remove_from_history(cx: &mut Effects<'_>, room: BareJid<'_>, id: &str) {
    let has_id = |said: &HistoryEntry| {
        said.stanza
            .children()
            .next()
            .is_some_and(|it| it.value("id").as_deref() == Some(id))
    };
    change_room(cx, room, |room| {
        room.history.retain(|said| !has_id(said));
        room.subject.take_if(|said| has_id(said));
    });
    super::stored_history::remove(cx, room, id);
}

/// Removes the messages before the time of an id from what newcomers are sent.
pub(in crate::modules) fn expire_histories(cx: &mut Effects<'_>, time: u64) {
    let is_old = is_before(cx, time);
    let rooms = cx
        .state(THIS)
        .iter()
        .filter(|(jid, room)| room.history.iter().any(|it| is_old(it, *jid)));
    let rooms: Vec<Jid> = rooms.map(|(jid, _)| jid.to_jid()).collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        change_room(cx, room, |it| it.history.retain(|said| !is_old(said, room)));
    }
    room_history::expire(cx, time);
}

/// Removes the messages before the time of an id from what newcomers to one room are sent.
pub(in crate::modules) fn expire_history(cx: &mut Effects<'_>, room: BareJid<'_>, time: u64) {
    let is_old = is_before(cx, time);
    change_room(cx, room, |it| it.history.retain(|said| !is_old(said, room)));
    room_history::retain(cx, room.as_str(), |row| row.time >= time);
}

/// Whether [`expire_history`] would remove a message from memory.
pub(in crate::modules) fn has_history_before(
    router: &Router,
    room: BareJid<'_>,
    time: u64,
) -> bool {
    let is_old = is_before(router, time);
    find_room(router, room).is_some_and(|it| it.history.iter().any(|said| is_old(said, room)))
}

/// Tells whether a message of a room precedes the time of an id.
fn is_before(router: &Router, time: u64) -> impl Fn(&HistoryEntry, BareJid<'_>) -> bool + use<> {
    let level = router.level();
    let has_eras = store::era(router) > 0;

    // After the clock was set back, only the row of a message tells its age.
    move |said, room| match has_eras.then(|| row_of(level, said, room)).flatten() {
        Some(row) => row.time < time,
        None => said.stamp < store::time_of_day_at(level, time),
    }
}
