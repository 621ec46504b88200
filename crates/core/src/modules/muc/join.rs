//! Occupants enter a room (XEP-0045, 7.1 and 7.2).
//!
//! A client may ask for a nick that another client of the same user has: see `shared_nicks`. Two
//! addresses at a bridge cannot share a nick, so the second one gets a nick with a number, and the
//! code 210. Below level 5 a client does too, unless the other one waits to be resumed and gives
//! the nick up. An owner of all rooms always gets its nick, because clients know a program such as
//! Jitsi's focus by it.

use super::admin::removed;
use super::blocking::is_blocked_by;
use super::broadcast::{
    Notice, absent, broadcast, broadcast_notice, put_occupant, send_final_to_all, send_presence_of,
};
use super::defaults::{OpenIntent, keep_if_members_only, set_open_intent};
use super::deferred_leaves::{broadcast_deferred_leave, is_leave_deferred};
use super::departures::{remove_full, remove_occupants, take_occupant};
use super::extension::{RoomEvent, Traits, affiliate, emit, emit_left};
use super::guards::{admitted_as, has_guards, is_banned};
use super::history::{HistoryEntry, HistoryRequest};
use super::presence::{introduction, presence_in_room};
use super::settings::MAX_TEXT_BYTES;
use super::shared_nicks::{Recipient, put_client, shares_nick};
use super::{
    Affiliation, MAX_ROOMS_PER_ADDRESS, MAX_ROOMS_PER_ANONYMOUS_USER, Occupant, Role, Room,
    RoomRequest, THIS, change_room, destroyed_rooms, find_occupant, find_room,
};
use super::{extras, remote, shares, stored_history};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, MAX_PART_BYTES};
use crate::module::Fact;
use crate::ns;
use crate::router::{Effects, Level, Party, Router, Session};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The highest number behind a nick.
const MAX_NICK_NUMBER: usize = 9;

/// Lets somebody into a room, which is created if it does not exist.
pub(super) fn join(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    wanted: &str,
) -> Result<(), StanzaCondition> {
    let mut children = request.stanza.children();
    // Without this element, the client believes that it is in the room.
    let x = children.find(|child| child.is("x", ns::MUC));
    let x = match x {
        Some(x) => x,
        None if cx.level() < Level::KICK_OF_ABSENT_CLIENTS => {
            return Err(StanzaCondition::ItemNotFound);
        }
        // Clients act on a kick, but not on an error (XEP-0045, 7.2.18).
        None => {
            let from = format!("{}/{wanted}", request.room);
            let kick = absent(&from, &[110, 307, 333]).with(Some(request.from.as_str()), "");
            cx.send(request.sender, kick);
            return Ok(());
        }
    };
    let bare = request.bare();
    let elsewhere = cx.state(THIS).places(&request.from).count();
    let max = match cx.is_temporary(request.sender) {
        true => MAX_ROOMS_PER_ANONYMOUS_USER,
        false => MAX_ROOMS_PER_ADDRESS,
    };
    shares::claim_seat(cx, request)?;
    if elsewhere >= max && !request.owns_all(cx) {
        return Err(cx.exceeds("This client is in the maximum number of rooms. Leave one first"));
    }
    if is_banned(cx, request.room, &request.from) {
        return Err(StanzaCondition::Forbidden);
    }
    remote::claim_place(cx, request)?;
    vacate(cx, request, wanted);
    if let Some(room) = find_room(cx, request.room).filter(|_| shares_nick(cx, request, wanted)) {
        room.admits(
            admitted_as(cx, request.room, &request.from),
            x.text_of("password").as_deref(),
            request.admission,
        )?;
        put_client(cx, request, wanted);
        let codes = join_codes(cx, request, wanted, false);
        let history = HistoryRequest::read(&x, cx, request.room);
        introduce(cx, request.room, wanted, &codes, &history);
        return Ok(());
    }
    let replaced = own_occupant(cx, request, wanted);
    let replaced = replaced.filter(|old| has_guards(cx) && is_unreachable(cx, old));
    let inherited = replaced.map(|old| (old.role, old.shown));
    let affiliation = cx.state(THIS).affiliation(request.room, bare);
    let found = find_room(cx, request.room);
    let created = found.is_none();
    let nick = match found {
        Some(room) => {
            room.admits(
                admitted_as(cx, request.room, &request.from),
                x.text_of("password").as_deref(),
                request.admission,
            )?;
            if inherited.is_none()
                && !room.has_place_for(if request.admission.beyond_size {
                    Affiliation::Admin
                } else {
                    affiliation
                })
            {
                return Err(StanzaCondition::ServiceUnavailable);
            }
            free_nick(cx, request, wanted)?
        }
        None => {
            create_room(cx, request)?;
            wanted.to_owned()
        }
    };
    if request.admission.affiliation > affiliation {
        affiliate(cx, request.room, bare, request.admission.affiliation);
    }
    let affiliation = cx.state(THIS).affiliation(request.room, bare);
    let settings = find_room(cx, request.room).map(|room| &room.settings);
    let settings = settings.cloned().unwrap_or_default();
    let client = cx.session(request.sender).is_some_and(Session::is_client);
    let admitted = admitted_as(cx, request.room, &request.from);
    let role = find_room(cx, request.room).map_or_else(
        || admitted.first_role(settings.moderated),
        |room| room.first_role(admitted),
    );
    let (role, shown) = inherited.unwrap_or_else(|| (role, settings.shows(role)));
    let occupant = Occupant {
        // The session's copy of the address serves all its rooms.
        address: cx
            .jid_of(request.sender)
            .filter(|it| *it == request.from)
            .unwrap_or_else(|| request.from.clone()),
        session: client.then_some(request.sender),
        role,
        shown,
        presence: presence_in_room(cx, request, &nick),
        introduction: introduction(cx, affiliation),
        others: Vec::new(),
    };
    put_occupant(cx, request.room, &nick, occupant);
    let codes = join_codes(cx, request, &nick, created);
    let wanted = HistoryRequest::read(&x, cx, request.room);
    introduce(cx, request.room, &nick, &codes, &wanted);
    Ok(())
}

/// The status codes for an occupant that enters, beside 110.
pub(super) fn join_codes(
    router: &Router,
    request: &RoomRequest<'_>,
    nick: &str,
    created: bool,
) -> Vec<u16> {
    let settings = find_room(router, request.room).map(|room| &room.settings);
    let codes = [
        (settings.is_some_and(|it| it.shows_addresses), 100),
        (settings.is_some_and(|it| it.logged), 170),
        (created, 201),
        (Some(nick) != request.nick, 210),
    ];
    let codes = codes.into_iter().filter(|(applies, _)| *applies);
    codes.map(|(_, code)| code).collect()
}

/// The occupant of this nick, if it is a client of the sender's user.
pub(super) fn own_occupant<'a>(
    router: &'a Router,
    request: &RoomRequest<'_>,
    nick: &str,
) -> Option<&'a Occupant> {
    let holder = find_occupant(router, request.room, nick);
    holder.filter(|one| one.address.bare_str() == request.bare())
}

fn is_unreachable(router: &Router, occupant: &Occupant) -> bool {
    let session = occupant.session.and_then(|id| router.session(id));
    session.is_some_and(|session| !router.is_reachable(session))
}

/// For an owner of all rooms, takes a nick away from everybody who is none.
pub(super) fn vacate(cx: &mut Effects<'_>, request: &RoomRequest<'_>, nick: &str) {
    let name = request.room;
    let entitled = has_guards(cx) && request.owns_all(cx);
    let Some(room) = find_room(cx, name).filter(|_| entitled) else {
        return;
    };
    let yields = |address: &str| !cx.state(THIS).owns_all(name, address);
    let holder = room.occupants.get(nick);
    let held = holder.is_some_and(|one| yields(one.address.bare_str()));
    if room.reserved_nicks.get(nick).is_some_and(|one| yields(one)) {
        change_room(cx, name, |room| room.reserved_nicks.remove(nick));
    }
    if held {
        let why = ("", "an owner of all rooms needs this nick");
        remove_occupants(cx, name, vec![removed(nick, 307, why)]);
        broadcast_deferred_leave(cx, name, nick);
    }
}

fn create_room(cx: &mut Effects<'_>, request: &RoomRequest<'_>) -> Result<(), StanzaCondition> {
    let service = cx.state(THIS).service_at(request.room.domain());
    if !service.is_some_and(|it| it.may_create(cx, &request.from)) {
        return Err(StanzaCondition::NotAllowed);
    }
    if creation_obstacle(cx, request).is_some() {
        return Err(StanzaCondition::NotAcceptable);
    }

    let creator = shares::party_at(cx, request.room, &request.from);
    shares::claim_room(cx, &creator, shares::priority(cx, request.room))?;
    put_new_room(cx, request.room, Traits::default(), creator);
    shares::set_affiliation(cx, request.room, request.bare(), Affiliation::Owner);
    keep_if_members_only(cx, request.room);
    if let Some(password) = first_password(cx, request) {
        change_room(cx, request.room, |room| room.settings.password = password);
    }
    Ok(())
}

/// Why a join cannot create the room that it asks for.
pub(super) fn creation_obstacle(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Option<&'static str> {
    if router.confusable_room(request.room.as_str()).is_some() {
        return Some(
            "Many apps cannot tell this name from that of an existing room. Choose another name",
        );
    }

    let password = first_password(router, request)?;
    if router
        .room_service_at(request.room.domain())?
        .fixes("roomsecret")
    {
        return Some(
            "This room service does not let owners set passwords. Create the room without one",
        );
    }
    (password.len() > MAX_TEXT_BYTES)
        .then_some("The password of a room may have at most 1023 bytes")
}

/// The password of a room that this join creates. Without it, a bookmark would bring a temporary
/// room back unprotected. Only moderators lock a conference.
fn first_password(router: &Router, request: &RoomRequest<'_>) -> Option<String> {
    if router.level() < Level::CREATION_PASSWORD
        || router.holds(Fact::Conferences(request.room.domain()))
    {
        return None;
    }

    let x = request.stanza.children().find(|it| it.is("x", ns::MUC))?;
    x.text_of("password").filter(|it| !it.is_empty())
}

/// Adds a room that is not configured yet.
pub(super) fn put_new_room(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    traits: Traits,
    creator: Party,
) {
    let service = cx.state(THIS).service_at(name.domain());
    let policy = service.map(|it| &it.policy);
    let is_archived = service.is_none_or(|it| !it.unarchived);
    let room = Room {
        settings: policy.map(|it| it.defaults.clone()).unwrap_or_default(),
        traits,
        locked: policy.is_none_or(|it| !it.unlocked),
        created: cx.now(),
        ..Room::default()
    };
    cx.change_state(THIS, |rooms| rooms.insert(name, room));
    destroyed_rooms::remove(cx, name);
    shares::set_creator(cx, name, creator);
    extras::set_archived(cx, name, is_archived);
    if !cx.is_conference_service(name.domain()) {
        set_open_intent(cx, name, OpenIntent::Chosen);
    }
    emit(cx, name, RoomEvent::Created);
}

/// The nick that a newcomer gets: the wanted one, or one with a number if another client of the
/// same user has it.
fn free_nick(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    wanted: &str,
) -> Result<String, StanzaCondition> {
    let found = find_room(cx, request.room);
    if found.is_some_and(|room| room.keeps_nick_from(wanted, request.bare())) {
        return Err(StanzaCondition::Conflict);
    }
    let Some((room, holder)) = found.and_then(|room| Some((room, room.occupants.get(wanted)?)))
    else {
        return Ok(wanted.to_owned());
    };
    if holder.address.bare_str() != request.bare() {
        return Err(StanzaCondition::Conflict);
    }
    if is_unreachable(cx, holder) {
        replace_occupant(cx, request.room, wanted);
        return Ok(wanted.to_owned());
    }
    let mut others = (2..=MAX_NICK_NUMBER).map(|number| format!("{wanted} {number}"));
    let free = |nick: &String| {
        let taken = room.occupants.contains_key(nick) || is_leave_deferred(cx, request.room, nick);
        nick.len() <= MAX_PART_BYTES && !taken && !room.keeps_nick_from(nick, request.bare())
    };
    others.find(free).ok_or(StanzaCondition::Conflict)
}

/// Takes an occupant out of a room whose place another client of the same user gets. Only the old
/// client is told.
fn replace_occupant(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str) {
    let Some(old) = take_occupant(cx, room, nick) else {
        return;
    };
    emit_left(cx, room, nick, &old);
    for address in old.addresses() {
        stored_history::leave(cx, room, address);
    }
    let from = format!("{room}/{nick}");
    let attributes = [("from", from.as_str()), ("type", "unavailable")];
    let presence = RoutedStanza::made(Kind::Presence, &attributes, "");
    let notice = Notice {
        role: Role::None,
        presence: &presence,
        ..Notice::of(nick, &old, Affiliation::None)
    };
    send_final_to_all(cx, &old, &notice.seen(false, true));
}

/// Tells a newcomer who is there, all others that it has come, and the newcomer what was said: in
/// this order (XEP-0045, 7.1). Of several clients under the nick, the newcomer is the one that sent
/// its presence last.
pub(super) fn introduce(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    nick: &str,
    own_codes: &[u16],
    wanted: &HistoryRequest,
) {
    let Some(room) = cx.state(THIS).handle(name) else {
        return;
    };
    let Some(newcomer) = room.occupants.get(nick) else {
        return;
    };
    let with_address = room.shows_addresses_to(newcomer.role);
    let to = newcomer.recipient();
    let mut fits = true;
    let others = room
        .occupants
        .iter()
        .filter(|(_, one)| room.shows_to(newcomer.role, one.introduction.affiliation, false));
    for (_, occupant) in others.filter(|(other, one)| *other != nick && one.shown) {
        fits &= send_presence_of(cx, to, occupant, with_address);
    }
    let notice = Notice {
        own_codes,
        is_joining: true,
        ..Notice::of(nick, newcomer, newcomer.affiliation(cx, name))
    };
    let mut full = broadcast_notice(cx, name, &notice);
    if !stored_history::fetch(cx, name, to, wanted) {
        let history = room.history.wanted(cx.level(), wanted);
        fits &= send_history(cx, name, to, history);
    }
    if !fits && !full.contains(to.address) {
        full.push(to.address.clone());
    }
    // Otherwise a change would have to copy the whole room.
    drop(room);
    emit(cx, name, RoomEvent::Joined(nick));
    remove_full(cx, name, full);
}

/// Sends a newcomer these messages of the history, and the subject. Returns false if there is no
/// space for them.
pub(super) fn send_history<'a>(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    to: Recipient<'_>,
    history: impl Iterator<Item = &'a HistoryEntry>,
) -> bool {
    // Clients wait for some subject, since it ends the history.
    let subject = find_room(cx, name).and_then(|it| it.subject.as_ref());
    let subject = match subject.filter(|it| !is_blocked_by(cx, to, &it.stanza)) {
        Some(subject) => subject.with_delay(name),
        None => {
            let attributes = [("from", name.as_str()), ("type", "groupchat")];
            RoutedStanza::made(Kind::Message, &attributes, &element("subject").empty())
        }
    };
    let mut fits = true;
    let is_shared = to.session.is_some() || remote::is_remote(cx, to.address);
    for message in history.map(|said| said.with_delay(name)).chain([subject]) {
        // A JID at a bridge gets its position from the kernel.
        let position = cx.reserve(u32::from(is_shared));
        fits &= broadcast(cx, to, &message, position);
    }
    fits
}
