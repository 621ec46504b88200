//! Messages to a room itself: invitations (XEP-0045, 7.8.2), and requests for the right to speak (XEP-0045, 7.13 and 8.6).

use super::departures::remove_full;
use super::guards::{guard_queue, guard_request, has_guards, is_banned};
use super::lists::{change_affiliation, change_role, check_space_for_affiliation};
use super::presence::is_ours;
use super::telling::{tell_each, tell_finally};
use super::{Affiliation, Role, THIS, Visit, bare_address};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::blocking as blocklists;
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::{Kind, Routed};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// The most invitations in one message.
const INVITATIONS: usize = 20;

/// Handles a message to the room itself.
pub(super) fn ask_room(
    cx: &mut Effects<'_>,
    visit: &Visit<'_>,
) -> Result<Outcome, StanzaCondition> {
    guard_request(cx, visit)?;
    let x = |namespace| {
        let mut children = visit.stanza.children();
        children.find(|child| child.is("x", namespace))
    };
    if let Some(x) = x(ns::MUC_USER) {
        let invitations = x.children().filter(|child| child.name == "invite");
        let invitations: Vec<Child<'_>> = invitations.collect();
        if !invitations.is_empty() {
            return invite(cx, visit, &invitations);
        }
        if let Some(declined) = x.child("decline") {
            return decline(cx, visit, &declined);
        }
    }
    match x(ns::FORM) {
        Some(form) => ask_for_voice(cx, visit, &form),
        None => Err(StanzaCondition::BadRequest),
    }
}

/// Sends invitations in the name of the room. A user who is invited to a members-only room becomes a member.
fn invite(
    cx: &mut Effects<'_>,
    visit: &Visit<'_>,
    invitations: &[Child<'_>],
) -> Result<Outcome, StanzaCondition> {
    let nick = cx.state(THIS).nick(&visit.from, visit.room);
    let nick = nick.ok_or(StanzaCondition::NotAcceptable)?;
    if invitations.len() > INVITATIONS {
        return Err(StanzaCondition::BadRequest);
    }
    let address_in = |invite: &Child<'_>| {
        let to = invite.value("to").and_then(|to| invitee(cx, &to));
        to.filter(|to| !cx.state(THIS).serves(to.domain()))
    };
    let invited: Option<Vec<Jid>> = invitations.iter().map(address_in).collect();
    let invited = invited.ok_or(StanzaCondition::BadRequest)?;
    let room = cx.state(THIS).get(visit.room);
    let settings = room
        .map(|room| &room.settings)
        .ok_or(StanzaCondition::ItemNotFound)?;
    let own = cx.state(THIS).affiliation(visit.room, visit.bare());
    if settings.members_only && !settings.open_invitations && own < Affiliation::Admin {
        return Err(StanzaCondition::Forbidden);
    }
    let address = visit.room;
    let inviter = format!("{address}/{nick}");
    let payload = |invite: &Child<'_>| {
        let reason = invite
            .text_of("reason")
            .map(|it| element("reason").text(it));
        let invite = element("invite").attr("from", &inviter).children(reason);
        let password =
            (!settings.password.is_empty()).then(|| element("password").text(&settings.password));
        element("x")
            .ns(ns::MUC_USER)
            .child(invite + password.unwrap_or_default())
    };
    let payloads: Vec<Xml> = invitations.iter().map(payload).collect();
    if settings.members_only {
        let new = |to: &&Jid| {
            cx.state(THIS).affiliation(visit.room, to.bare_str()) == Affiliation::None
                && !is_banned(cx, visit.room, to)
        };
        let new: Vec<Jid> = invited.iter().filter(new).map(Jid::bare).collect();
        let member = Affiliation::Member;
        for to in &new {
            check_space_for_affiliation(cx, visit.room, to.as_str(), member)?;
        }
        for to in new {
            change_affiliation(cx, visit.room, to.as_str(), member, ("", ""));
        }
    }
    let stanzas = invited.iter().zip(&payloads).map(|(to, payload)| {
        let is_blocked =
            cx.level() >= Level::V0_3 && blocklists::has_blocked(cx, to.as_str(), &inviter);
        let is_ours = |child: &Child<'_>| is_ours(cx, child);
        let stanza = visit
            .stanza
            .passed_on(address.as_str(), Some(to.as_str()), payload, is_ours);
        (!is_blocked && !keeps_apart(cx, visit, to)).then_some((to, stanza))
    });
    let stanzas = stanzas.collect();
    Ok(cx.reroute(visit.sender, stanzas))
}

/// Whether the sender or the recipient has blocked the other (XEP-0191). The address of the room would hide that.
fn keeps_apart(router: &Router, visit: &Visit<'_>, recipient: &Jid) -> bool {
    router.level() >= Level::CONFORMANCE
        && blocklists::are_apart(router, visit.from.as_str(), recipient.as_str())
}

/// Where an invitation goes: to the client that it names, if that is there, and else to the bare address.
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
    visit: &Visit<'_>,
    decline: &Child<'_>,
) -> Result<Outcome, StanzaCondition> {
    let to = decline
        .value("to")
        .and_then(|to| Jid::from_normalized(&to).ok());
    let to = to.ok_or(StanzaCondition::BadRequest)?;
    let room = cx.state(THIS).get(visit.room);
    let host = room.and_then(|room| {
        let nick = to
            .resource()
            .filter(|_| cx.state(THIS).serves(to.domain()))?;
        room.occupants.get(nick).cloned()
    });
    let Some(host) = host.filter(|host| !keeps_apart(cx, visit, &host.address)) else {
        return Ok(Outcome::Discarded);
    };
    guard_queue(cx, &host)?;
    let reason = element("reason").text(decline.text_of("reason").unwrap_or_default());
    let decline = element("decline").attr("from", visit.bare()).child(reason);
    let payload = element("x").ns(ns::MUC_USER).child(decline);
    let message = Routed::made(Kind::Message, &[("from", visit.room.as_str())], &payload);
    tell_finally(cx, &host, &message);
    Ok(Outcome::Handled)
}

/// A visitor asks for the right to speak, or a moderator grants it.
fn ask_for_voice(
    cx: &mut Effects<'_>,
    visit: &Visit<'_>,
    form: &Child<'_>,
) -> Result<Outcome, StanzaCondition> {
    let form = DataForm::read(form);
    let value = |var| form.value(var);
    if value("FORM_TYPE") != Some(ns::MUC_REQUEST) {
        return Err(StanzaCondition::BadRequest);
    }
    let nick = cx.state(THIS).nick(&visit.from, visit.room);
    let nick = nick.ok_or(StanzaCondition::NotAcceptable)?.to_owned();
    let found = cx.state(THIS).get(visit.room);
    let role_of = |nick: &str| Some(found?.occupants.get(nick)?.role);
    let role = role_of(&nick).unwrap_or_default();
    if let Some(allowed) = value("muc#request_allow") {
        let asker = value("muc#roomnick").unwrap_or_default().to_owned();
        let waits = role_of(&asker) == Some(Role::Visitor);
        if role < Role::Moderator {
            return Err(StanzaCondition::Forbidden);
        }
        if waits && matches!(allowed, "1" | "true") {
            change_role(cx, visit.room, &asker, Role::Participant, (&nick, ""));
        }
        return Ok(Outcome::Handled);
    }
    if role != Role::Visitor {
        return Err(StanzaCondition::BadRequest);
    }
    let asked = Role::Participant.as_str();
    let role = if cx.level() >= Level::V0_3 {
        Field::new("muc#role", "list-single", "Role").options([(asked, "Participant")])
    } else {
        Field::new("muc#role", "text-single", "Role")
    };
    let payload = DataForm::form(ns::MUC_REQUEST, "Request to speak")
        .with([
            role.value(asked),
            Field::new("muc#jid", "jid-single", "User").value(&visit.from),
            Field::new("muc#roomnick", "text-single", "Nick").value(&nick),
            Field::boolean("muc#request_allow", "Let this occupant speak?", false),
        ])
        .xml();
    let request = Routed::made(Kind::Message, &[("from", visit.room.as_str())], &payload);
    let for_moderators = |role| (role == Role::Moderator).then(|| (0, request.clone()));
    let full = tell_each(cx, visit.room, |_, _, occupant| {
        for_moderators(occupant.role)
    });
    remove_full(cx, visit.room, full);
    Ok(Outcome::Handled)
}
