//! Messages to a room itself: invitations (XEP-0045, 7.8.2), and requests for the right to speak
//! (XEP-0045, 7.13 and 8.6).

use super::admin::{change_affiliation, change_role};
use super::broadcast::{broadcast_each, send_final_to_all};
use super::departures::remove_full;
use super::guards::{guard_queue, guard_request, has_guards, is_banned};
use super::lists::check_space_for_affiliation;
use super::messages::is_forged;
use super::presence::is_ours;
use super::remote::refuse_invitation;
use super::shares::claim_member;
use super::{Affiliation, Occupant, Role, Room, RoomRequest, THIS, bare_address, find_room};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::{blocking as blocklists, reach};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// The most invitations in one message.
pub(super) const MAX_INVITATIONS: usize = 20;
/// The most bytes of its start tag and further content that one message has copied into its second
/// and later invitations.
const MAX_COPIED_BYTES: usize = 32 << 10;

/// Handles a message to the room itself.
pub(super) fn handle_normal_message(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    guard_request(cx, request)?;
    let x = |namespace| {
        let mut children = request.stanza.children();
        children.find(|child| child.is("x", namespace))
    };
    if let Some(x) = x(ns::MUC_USER) {
        let invitations = x.children().filter(|child| child.name == "invite");
        let invitations: Vec<Child<'_>> = invitations.collect();
        if !invitations.is_empty() {
            return invite(cx, request, &invitations);
        }
        if let Some(declined) = x.child("decline") {
            return decline(cx, request, &declined);
        }
    }
    match x(ns::FORM) {
        Some(form) => request_voice(cx, request, &form),
        None => Err(StanzaCondition::BadRequest),
    }
}

/// Sends invitations in the name of the room. A user who is invited to a members-only room becomes
/// a member.
fn invite(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    invitations: &[Child<'_>],
) -> Result<Outcome, StanzaCondition> {
    let nick = request.own_nick(cx);
    let nick = nick.ok_or(StanzaCondition::NotAcceptable)?;
    if invitations.len() > MAX_INVITATIONS {
        return Err(StanzaCondition::BadRequest);
    }
    let address_in = |invite: &Child<'_>| {
        let to = invite.value("to").and_then(|to| invitee(cx, &to));
        to.filter(|to| !cx.state(THIS).serves(to.domain()))
    };
    let invited: Option<Vec<Jid>> = invitations.iter().map(address_in).collect();
    let invited = invited.ok_or(StanzaCondition::BadRequest)?;
    let room = find_room(cx, request.room);
    let settings = room
        .map(|room| &room.settings)
        .ok_or(StanzaCondition::ItemNotFound)?;
    let own = request.affiliation(cx);
    if settings.members_only && !settings.open_invitations && own < Affiliation::Admin {
        return Err(StanzaCondition::Forbidden);
    }
    if let Some(refusal) = invited
        .iter()
        .find_map(|it| refuse_invitation(cx, request, it))
    {
        return Ok(refusal);
    }
    let is_separated = |to: &Jid| {
        reach::separates(cx, request.bare(), to.as_str())
            || reach::separates(cx, request.room.as_str(), to.as_str())
    };
    if invited.iter().any(is_separated) {
        return Ok(reach::REFUSAL);
    }

    let address = request.room;
    let inviter = format!("{address}/{nick}");
    let payload = |(invite, to): (&Child<'_>, &Jid)| {
        // Clients look the inviter up in the roster. A room that hides real JIDs reveals one only
        // to a future moderator.
        let sees_real_jid = settings.shows_addresses
            || cx.state(THIS).affiliation(address, to.bare_str()) >= Affiliation::Admin;
        let from = match sees_real_jid && cx.level() >= Level::NAMED_INVITERS {
            true => request.from.as_str(),
            false => inviter.as_str(),
        };
        let reason = invite
            .text_of("reason")
            .map(|it| element("reason").text(it));
        let invite = element("invite").attr("from", from).children(reason);
        let password =
            (!settings.password.is_empty()).then(|| element("password").text(&settings.password));
        element("x")
            .ns(ns::MUC_USER)
            .child(invite + password.unwrap_or_default())
            + fallbacks(cx, request, from, &settings.password)
    };
    let payloads: Vec<Xml> = invitations.iter().zip(&invited).map(payload).collect();
    let is_dropped = |child: &Child<'_>| match cx.level() >= Level::INVITATION_CONTENT_CHECK {
        true => is_forged(cx, child),
        false => is_ours(cx, child),
    };
    let kept = request.stanza.children().filter(|it| !is_dropped(it));
    let kept: String = kept.map(|it| it.whole).collect();
    // Modules read each invitation again on its way.
    let copied = kept.len() + request.stanza.tag_len as usize;
    if cx.level() >= Level::INVITATION_CONTENT_CHECK
        && copied * (invited.len() - 1) > MAX_COPIED_BYTES
    {
        return Ok(Outcome::Explained(
            StanzaCondition::NotAcceptable,
            "The message is too large for so many invitations. Send them one by one",
        ));
    }
    if settings.members_only {
        let new = |to: &&Jid| {
            cx.state(THIS).affiliation(request.room, to.bare_str()) == Affiliation::None
                && !is_banned(cx, request.room, to)
        };
        let new: Vec<Jid> = invited.iter().filter(new).map(Jid::bare).collect();
        let member = Affiliation::Member;
        for to in &new {
            check_space_for_affiliation(cx, request.room, to.as_str(), member)?;
            claim_member(cx, request)?;
        }
        for to in new {
            change_affiliation(cx, request.room, to.as_str(), member, ("", ""));
        }
    }
    let stanzas = invited.iter().zip(&payloads).map(|(to, payload)| {
        let is_blocked = cx.level() >= Level::ROOM_BLOCKLISTS
            && blocklists::has_blocked(cx, to.as_str(), &inviter);
        let stanza = request
            .stanza
            .with_content(address.as_str(), to.as_str(), [payload, &kept]);
        (!is_blocked && !keeps_apart(cx, request, to)).then_some((to, stanza))
    });
    let stanzas = stanzas.collect();
    Ok(cx.reroute(request.sender, stanzas))
}

/// A direct invitation (XEP-0249) and a body, for clients that do not know mediated invitations.
/// The sender's own take precedence.
fn fallbacks(router: &Router, request: &RoomRequest<'_>, inviter: &str, password: &str) -> Xml {
    let mut added = Xml::default();
    if router.level() < Level::NAMED_INVITERS {
        return added;
    }
    let room = request.room;
    let stanza = request.stanza;
    if !stanza.has_child("x", ns::CONFERENCE) {
        added += element("x")
            .ns(ns::CONFERENCE)
            .attr("jid", room)
            .attr_if("password", (!password.is_empty()).then_some(password))
            .empty();
    }
    if stanza.child_text("body").is_none() {
        added += element("body").text(format!("{inviter} invites you to the room {room}"));
    }
    added
}

/// Whether the sender or the recipient has blocked the other (XEP-0191), or a closed domain
/// separates them. The address of the room would hide that.
fn keeps_apart(router: &Router, request: &RoomRequest<'_>, recipient: &Jid) -> bool {
    router.level() >= Level::CONFORMANCE
        && blocklists::are_apart(router, request.from.as_str(), recipient.as_str())
        || reach::separates(router, request.bare(), recipient.as_str())
}

/// Where an invitation goes: to the client that it names, if that is there, and else to the bare
/// address.
fn invitee(router: &Router, to: &str) -> Option<Jid> {
    let bare = bare_address(to)?;
    let user = BareJid::of(bare.as_str()).and_then(|it| router.account(it));
    let is_there = |resource| user.is_none_or(|user| user.sessions.contains_key(resource));
    match to.split_once('/') {
        Some((_, resource)) if has_guards(router) && is_there(resource) => {
            Jid::from_normalized(&format!("{}/{resource}", bare.as_str())).ok()
        }
        _ => Some(bare),
    }
}

/// Tells the occupant who sent an invitation that it was declined.
fn decline(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    decline: &Child<'_>,
) -> Result<Outcome, StanzaCondition> {
    let to = decline
        .value("to")
        .and_then(|to| Jid::from_normalized(&to).ok());
    let to = to.ok_or(StanzaCondition::BadRequest)?;
    let room = find_room(cx, request.room);
    let host = room.and_then(|room| find_inviter(cx, room, &to)).cloned();
    let Some(host) = host.filter(|host| !keeps_apart(cx, request, &host.address)) else {
        return Ok(Outcome::Discarded);
    };
    guard_queue(cx, request.room, &host)?;
    let reason = element("reason").text(decline.text_of("reason").unwrap_or_default());
    let decline = element("decline")
        .attr("from", request.bare())
        .child(reason);
    let payload = element("x").ns(ns::MUC_USER).child(decline);
    let message = RoutedStanza::made(Kind::Message, &[("from", request.room.as_str())], &payload);
    send_final_to_all(cx, &host, &message);
    Ok(Outcome::Handled)
}

/// The occupant who has this JID in the room, or this real JID.
fn find_inviter<'a>(router: &Router, room: &'a Room, jid: &Jid) -> Option<&'a Occupant> {
    if router.state(THIS).serves(jid.domain()) {
        return room.occupants.get(jid.resource()?);
    }
    if router.level() < Level::NAMED_INVITERS {
        return None;
    }
    let all = room.occupants.values();
    let own = all.filter(|it| it.address.bare_str() == jid.bare_str());
    own.min_by_key(|it| it.address != *jid)
}

/// A visitor asks for the right to speak, or a moderator grants it.
fn request_voice(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    form: &Child<'_>,
) -> Result<Outcome, StanzaCondition> {
    let form = DataForm::read(form);
    let value = |var| form.value(var);
    if value("FORM_TYPE") != Some(ns::MUC_REQUEST) {
        return Err(StanzaCondition::BadRequest);
    }
    let nick = request.own_nick(cx);
    let nick = nick.ok_or(StanzaCondition::NotAcceptable)?.to_owned();
    let found = find_room(cx, request.room);
    let role_of = |nick: &str| Some(found?.occupants.get(nick)?.role);
    let role = role_of(&nick).unwrap_or_default();
    if let Some(allowed) = value("muc#request_allow") {
        let asker = value("muc#roomnick").unwrap_or_default().to_owned();
        let waits = role_of(&asker) == Some(Role::Visitor);
        if role < Role::Moderator {
            return Err(StanzaCondition::Forbidden);
        }
        if waits && matches!(allowed, "1" | "true") {
            change_role(cx, request.room, &asker, Role::Participant, (&nick, ""));
        }
        return Ok(Outcome::Handled);
    }
    if role != Role::Visitor {
        return Err(StanzaCondition::BadRequest);
    }
    let asked = Role::Participant.as_str();
    let level = cx.level();
    let label = |standard, earlier| super::legacy::label(level, standard, earlier);
    let role = Field::new("muc#role", "list-single", label("Requested role", "Role"))
        .options([(asked, "Participant")]);
    let role = super::legacy::list_field(cx.level(), role);
    let payload = DataForm::form(ns::MUC_REQUEST, label("Voice request", "Request to speak"))
        .with([
            role.value(asked),
            Field::new("muc#jid", "jid-single", label("User ID", "User")).value(&request.from),
            Field::new(
                "muc#roomnick",
                "text-single",
                label("Room Nickname", "Nick"),
            )
            .value(&nick),
            Field::boolean(
                "muc#request_allow",
                label("Grant voice to this person?", "Let this occupant speak?"),
                false,
            ),
        ])
        .xml();
    let message = RoutedStanza::made(Kind::Message, &[("from", request.room.as_str())], &payload);
    let for_moderators = |role| (role == Role::Moderator).then(|| (0, message.clone()));
    let full = broadcast_each(cx, request.room, |_, _, occupant| {
        for_moderators(occupant.role)
    });
    remove_full(cx, request.room, full);
    Ok(Outcome::Handled)
}
