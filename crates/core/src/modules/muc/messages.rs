//! Messages to all occupants, and messages and requests that pass through a room to one of them
//! (XEP-0045, 7.4 and 7.5).
//!
//! A request reaches its recipient from the sender's address in the room, so the answer returns
//! through the room like any other stanza.

use super::admin::{handle_admin_get, handle_admin_set};
use super::broadcast::{broadcast_filtered, send_final};
use super::departures::remove_full;
use super::discovery::{describe_room, known_room, list_occupants};
use super::errors::handle_error;
use super::guards::{guard_request, has_guards};
use super::history::HistoryEntry;
use super::invitations::handle_normal_message;
use super::occupant_ids::occupant_id;
use super::owner::{handle_owner_iq, show_settings};
use super::presence::is_ours;
use super::registration::{register, show_registration};
use super::remote::{acting_address, anonymous_error, asks_account, is_remote};
use super::shared_nicks::copy_private;
use super::shares;
use super::{
    Affiliation, Occupant, Role, RoomRequest, THIS, bare_address, change_room, find_room,
    may_replace,
};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Message, Module, Outcome, RoomIq};
use crate::modules::blocking as blocklists;
use crate::modules::presence::MAX_PRESENCE_BYTES;
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId, each, first};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// Handles a message that is sent to a room.
pub(super) fn handle_message(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    match (request.stanza.stanza_type().as_deref(), request.nick) {
        (Some("error"), _) => handle_error(cx, request),
        (Some("groupchat"), None) => handle_groupchat(cx, request),
        (Some("groupchat"), Some(_)) => Err(StanzaCondition::BadRequest),
        (_, Some(nick)) => pass_on(cx, request, nick),
        (_, None) => handle_normal_message(cx, request),
    }
}

/// Handles a request that is sent to a room, or an answer to one.
pub(super) fn handle_iq(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let stanza = request.stanza;
    let namespace = stanza.payload().and_then(|it| it.1).unwrap_or_default();
    let Some(nick) = request.nick else {
        guard_request(cx, request)?;
        return match (stanza.stanza_type().as_deref(), &*namespace) {
            (Some("get"), ns::PING) => Ok(Outcome::Result(Xml::default())),
            (Some("get"), ns::DISCO_INFO) => describe_room(cx, request),
            (Some("get"), ns::DISCO_ITEMS) => list_occupants(cx, request),
            (Some("get"), ns::MUC_ADMIN) => handle_admin_get(cx, request),
            (Some("set"), ns::MUC_ADMIN) => handle_admin_set(cx, request),
            (Some("get"), ns::MUC_OWNER) => show_settings(cx, request),
            (Some("set"), ns::MUC_OWNER) => handle_owner_iq(cx, request),
            (Some("get"), ns::REGISTER) => show_registration(cx, request),
            (Some("set"), ns::REGISTER) => register(cx, request),
            _ => {
                let is_owner = request.affiliation(cx) == Affiliation::Owner;
                let room = Some(known_room(cx, request).map(|_| (request.room, is_owner)));
                first!(cx, M => M::room_iq(cx, RoomIq { sender: request.sender, stanza, room }))
                    .unwrap_or(Err(StanzaCondition::ServiceUnavailable))
            }
        };
    };
    match request.own_nick(cx) {
        // The client wants to know whether it is still in the room (XEP-0410).
        Some(own) if own == nick && stanza.answerable && namespace == ns::PING => {
            Ok(Outcome::Result(Xml::default()))
        }
        None if matches!(&*namespace, ns::DISCO_INFO | ns::DISCO_ITEMS) => {
            Err(StanzaCondition::BadRequest)
        }
        _ => pass_on(cx, request, nick),
    }
}

/// Tells a message to all occupants.
fn handle_groupchat(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let nick = request.own_nick(cx);
    let nick = nick.ok_or(StanzaCondition::NotAcceptable)?;
    let room = request.existing_room(cx)?;
    let role = room
        .occupants
        .get(nick)
        .map_or(Role::None, |occupant| occupant.role);
    let nick = nick.to_owned();

    if has_no_voice(cx, request.room, role) {
        let retraction = request.stanza.bare_retraction();
        let admitted = retraction.or_else(|| admitted_reactions(cx, request.room, request.stanza));
        if let Some(content) = admitted {
            return say_only(cx, request, &nick, &content);
        }
        // Apps send these by themselves, and would show an error for each.
        if request.stanza.is_signal() {
            return Ok(Outcome::Discarded);
        }
    }
    say(cx, request, &nick, role)
}

/// The reactions in a message, if it has nothing else to say and the room takes them from visitors.
pub(super) fn admitted_reactions(
    router: &Router,
    room: BareJid<'_>,
    message: &RoutedStanza,
) -> Option<Xml> {
    let is_open = find_room(router, room)?.admits_reactions();
    is_open.then(|| message.bare_reactions())?
}

/// Lets a visitor say `content`, which takes the place of all children of its message.
pub(super) fn say_only(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    nick: &str,
    content: &Xml,
) -> Result<Outcome, StanzaCondition> {
    let (from, to) = (request.from.as_str(), request.room.as_str());
    let stanza = request.stanza.passed_on(from, Some(to), content, |_| true);
    let request = RoomRequest {
        from: request.from.clone(),
        stanza: &stanza,
        ..*request
    };
    say(cx, &request, nick, Role::Participant)
}

/// Why an occupant with this real JID cannot send a message to a room.
pub(in crate::modules) fn silence(
    router: &Router,
    from: &Jid,
    name: BareJid<'_>,
    message: &RoutedStanza,
) -> Option<&'static str> {
    let room = find_room(router, name)?;
    let role = room
        .occupants
        .get(super::nick_of(router, from, name)?)?
        .role;
    let is_refused =
        has_no_voice(router, name, role) && admitted_reactions(router, name, message).is_none();
    is_refused.then(|| match room.is_read_only() {
        true if room.admits_reactions() => {
            "This room is read-only: others than its admins and owners can only react, with unencrypted emojis"
        }
        true => "This room is read-only: only its admins and owners can write",
        false => "You have no voice in this room. Ask a moderator for it",
    })
}

/// Jitsi has its own rules for visitors.
fn has_no_voice(router: &Router, room: BareJid<'_>, role: Role) -> bool {
    role == Role::Visitor
        && router.level() >= Level::VISITOR_RETRACTIONS
        && !router.holds(Fact::Conferences(room.domain()))
}

/// Stores and broadcasts a message of an author with this nick and role.
pub(super) fn say(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    nick: &str,
    role: Role,
) -> Result<Outcome, StanzaCondition> {
    let room = request.existing_room(cx)?;
    let body = request.stanza.has_plain_child("body");
    let is_current = cx.level() >= Level::ROOM_THREADS_AND_HINTS;
    // A subject with a thread is that of the thread (XEP-0045, 8.1).
    let changes_subject = !body
        && request.stanza.has_plain_child("subject")
        && !(is_current && request.stanza.has_plain_child("thread"));
    let hint = |name: &str| is_current && request.stanza.has_child(name, ns::HINTS);
    let kept = (body || hint("store"))
        && room.is_archived()
        && !room.traits.isolated
        && !hint("no-store")
        && !hint("no-permanent-store");
    let min_role = match changes_subject && !room.settings.open_subject {
        true => Role::Moderator,
        false => Role::Participant,
    };
    if role < min_role {
        return Err(StanzaCondition::Forbidden);
    }
    if changes_subject && request.stanza.bytes.len() > MAX_PRESENCE_BYTES {
        return Err(StanzaCondition::NotAcceptable);
    }
    let to = request.room;
    let author = Some((nick, &request.from));
    let message = |stanza| Message { to, author, stanza };
    let arriving = first!(cx, M => M::message_arriving(cx, message(request.stanza)));
    let stored = match arriving.transpose() {
        Ok(id) => id,
        Err(rejected) => return Ok(rejected),
    };
    let room = request.existing_room(cx)?;
    let id = stored.map_or_else(|| id_of_position(cx, to), |it| stanza_id(it.id, to));
    let said = HistoryEntry {
        stanza: said_by(cx, request, nick, id),
        stamp: cx.now(),
        position: cx.position(),
    };
    let stanza = said.stanza.clone();
    if changes_subject {
        may_replace(
            cx,
            request.room,
            room.subject.as_ref().map_or(0, HistoryEntry::cost),
            said.cost(),
        )?;
        change_room(cx, request.room, |room| room.subject = Some(said));
    } else if kept && shares::may_grow_history(cx, request.room) {
        change_room(cx, request.room, |room| room.history.push(said));
    } else if kept && cx.level() >= Level::CONFORMANCE {
        let archive = stored.map(|it| it.collection);
        super::stored_history::push_without_growth(cx, request.room, said, archive);
    }
    if let Some(id) = stored {
        each!(cx, M => M::message_accepted(cx, message(&stanza), id));
    }
    // A chat state would be outdated when a phone wakes up, and would only fill its queue.
    let is_transient = !body && !changes_subject && request.stanza.is_chat_state();
    let full = broadcast_filtered(cx, request.room, is_transient, |room, _, other| {
        room.connects(role, other.role).then(|| (0, stanza.clone()))
    });
    remove_full(cx, request.room, full);
    each!(cx, M => M::message_delivered(cx, message(&stanza)));
    Ok(Outcome::Handled)
}

/// Whether an occupant speaks for the room by this child of a stanza.
pub(super) fn is_forged(router: &Router, child: &Child<'_>) -> bool {
    match child.namespace() {
        Some(ns::DELAY) => {
            let from = child.value("from").and_then(|from| bare_address(&from));
            from.is_some_and(|from| match from.domain().strip_suffix('.') {
                // A remote address would reveal the server of an occupant.
                _ if is_remote(router, &from) => true,
                Some(domain) if router.level() >= Level::CONFORMANCE => {
                    router.state(THIS).serves(domain)
                }
                _ => router.state(THIS).serves(from.domain()),
            })
        }
        _ if router.level() >= Level::FORGED_MODERATION_CHECK && claims_moderation(child) => true,
        // Clients trust a result of the archive by the bare JID of its sender.
        Some(namespace)
            if router.level() >= Level::FORGED_RESULT_CHECK
                && namespace.starts_with("urn:xmpp:mam:") =>
        {
            true
        }
        _ => is_ours(router, child),
    }
}

/// Whether the child of a message says what only a room may say: that a moderator has retracted
/// something.
fn claims_moderation(child: &Child<'_>) -> bool {
    let is_claim = |it: &Child<'_>| ns::MODERATE.iter().any(|ns| it.is("moderated", ns));
    is_claim(child)
        || matches!(child.name, "retract" | "retracted" | "apply-to")
            && child.children().any(|it| is_claim(&it))
}

/// The id of a message that is not archived.
fn id_of_position(cx: &Effects<'_>, room: BareJid<'_>) -> Xml {
    let (index, offset) = cx.position();
    // Clients may page after any id of a room that has an archive.
    let by = if cx.holds(Fact::StoresMessages(room)) {
        room.domain()
    } else {
        room.as_str()
    };
    stanza_id(cx.stanza_id(index, offset), by)
}

/// A message as all occupants get it.
fn said_by(router: &Router, request: &RoomRequest<'_>, nick: &str, id: Xml) -> RoutedStanza {
    let room = request.room;
    let insert = id + occupant_id(router, room, request.bare());
    let forged = |child: &Child<'_>| is_forged(router, child);
    let from = format!("{room}/{nick}");
    request.stanza.passed_on(&from, None, &insert, forged)
}

/// Passes a stanza on to one occupant. It counts as delivered when that occupant has confirmed it.
pub(super) fn pass_on(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    nick: &str,
) -> Result<Outcome, StanzaCondition> {
    let own = request.own_nick(cx);
    let own = own.ok_or(StanzaCondition::NotAcceptable)?.to_owned();
    let room = request.room;
    let from = format!("{room}/{own}");
    let found = find_room(cx, request.room);
    let found = found.ok_or(StanzaCondition::ItemNotFound)?;
    let message = request.stanza.kind == Kind::Message;
    let role = found.occupants.get(&own).map(|occupant| occupant.role);
    let may_write = |min_role| role.unwrap_or_default() >= min_role;
    if message && !found.settings.private_messages.is_some_and(may_write) {
        return Err(StanzaCondition::Forbidden);
    }
    let target = found.occupants.get(nick).cloned();
    let target = target
        .filter(|it| found.connects(role.unwrap_or_default(), it.role))
        .ok_or(StanzaCondition::ItemNotFound)?;
    if has_guards(cx) && blocklists::has_blocked(cx, target.address.as_str(), &from) {
        return Err(StanzaCondition::ServiceUnavailable);
    }
    let RoomRequest { sender, stanza, .. } = *request;
    if stanza.kind == Kind::Iq
        && target.session.is_some()
        && let Some(answer) = first!(cx, M => M::room_iq(cx, RoomIq { sender, stanza, room: None }))
    {
        return answer;
    }
    if crate::modules::reach::separates(cx, request.bare(), target.address.as_str()) {
        return Ok(crate::modules::reach::REFUSAL);
    }

    // An IQ has exactly one child (RFC 6120, 8.2.3).
    let mut insert = match message {
        true => element("x").ns(ns::MUC_USER).empty() + occupant_id(cx, room, request.bare()),
        false => Xml::default(),
    };
    let in_room = format!("{room}/{nick}");
    let to = match target.session {
        Some(_) => in_room.as_str(),
        None if asks_account(cx, room, &target, stanza) => target.address.bare_str(),
        None => target.address.as_str(),
    };
    let hides_server = is_remote(cx, &request.from);
    if hides_server {
        insert += anonymous_error(stanza);
    }
    let forged = |child: &Child<'_>| {
        message && is_forged(cx, child) || hides_server && child.name == "error"
    };
    let passed = request.stanza.passed_on(&from, Some(to), &insert, forged);
    let queue = |cx: &mut Effects<'_>, passed: &RoutedStanza| {
        queue_passed(cx, &target, passed).map_or_else(Outcome::Error, |()| Outcome::Queued)
    };
    // A message to the sender's own user is in its archive already.
    let user = target
        .address
        .entity()
        .filter(|it| message && it.as_str() != request.bare());
    let outcome = match user {
        Some(user) => cx.deliver_message(user, &passed, queue),
        None => queue(cx, &passed),
    };
    match outcome {
        Outcome::Error(condition) => return Err(condition),
        Outcome::Explained(..) => return Ok(outcome),
        _ => {}
    }
    if message && own != nick {
        copy_private(cx, request, &own);
    }
    cx.await_answer(request.sender, request.stanza);
    Ok(Outcome::Queued)
}

/// Queues a stanza for one client of an occupant, if possible for one with a stream. The others get
/// copies of a message, and of an answer, since the room does not know which of them has asked.
fn queue_passed(
    cx: &mut Effects<'_>,
    target: &Occupant,
    passed: &RoutedStanza,
) -> Result<(), StanzaCondition> {
    let mut sessions: Vec<SessionId> = match target.session {
        Some(_) => target.recipients().filter_map(|it| it.session).collect(),
        None => cx.session_of(&target.address, passed).into_iter().collect(),
    };
    if sessions.is_empty() {
        return Err(StanzaCondition::RecipientUnavailable);
    }
    sessions.sort_by_key(|id| cx.session(*id).is_none_or(|it| !cx.is_reachable(it)));
    let takes = |id: &SessionId| cx.forward(*id, passed);
    let first = sessions.iter().copied().find(takes);
    let first = first.ok_or_else(|| cx.exceeds("The queue of the recipient is full"))?;

    if passed.kind == Kind::Message || !passed.answerable {
        for other in sessions {
            if other != first && !cx.is_half_full(other) {
                cx.copy(other, passed.clone());
            }
        }
        for other in target.others.iter().filter(|it| it.session.is_none()) {
            cx.send_to(
                &other.address,
                &passed.with(Some(other.address.as_str()), ""),
            );
        }
    }
    Ok(())
}

/// Brings an error back to the occupant that sent what it answers. Returns false if that is not in
/// the room any more.
pub(super) fn return_to_occupant(cx: &mut Effects<'_>, error: &RoutedStanza) -> bool {
    let Some((from, to)) = error.parties() else {
        return false;
    };
    let Some((room, nick)) = to.entity().zip(to.resource()) else {
        return false;
    };
    let found = find_room(cx, room);
    let Some(asker) = found.and_then(|room| room.occupants.get(nick)).cloned() else {
        return false;
    };
    // An address at a bridge or at another server stands in its queue as it is. Others must not
    // learn it.
    let from = acting_address(cx, room, from, error);
    let error = match is_remote(cx, &from) && !cx.state(THIS).serves(from.domain()) {
        true => error.passed_on(from.as_str(), None, &anonymous_error(error), |_| true),
        false => error.clone(),
    };
    let from = match cx.state(THIS).nick(&from, room) {
        Some(nick) => format!("{room}/{nick}"),
        None if cx.state(THIS).serves(from.domain()) => from.as_str().to_owned(),
        None => return false,
    };
    for to in asker.recipients() {
        send_final(cx, to, &error.readdressed(&from, to.address.as_str()));
    }
    true
}
