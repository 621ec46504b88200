//! What differs for users of other servers.
//!
//! A remote occupant belongs to no session, so an idle or moving link changes nothing. It leaves
//! when its server answers with a delivery error, when its route gives up or is full, and when the
//! policy closes. Remote users create no rooms.
//!
//! # Bounds
//! New names cost a remote server nothing. So its clients may take half of the places of a room,
//! and those of all servers three quarters. For a member, only the places of members count. The
//! users of one server may give themselves a quarter of the affiliations, and those of all servers
//! half.

use super::departures::leave_rooms_together;
use super::{
    Affiliation, MAX_AFFILIATION_BYTES, MAX_AFFILIATIONS, MAX_OCCUPANTS, Occupant, RoomRequest,
};
use super::{THIS, find_room};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Outcome};
use crate::modules::federation::{self, Access};
use crate::ns;
use crate::router::{Effects, Party, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

const VCARD: &str = "vcard-temp";
const AVATAR: &str = "urn:xmpp:avatar:";

/// Whether an address belongs to another server.
pub(super) fn is_remote(router: &Router, address: &Jid) -> bool {
    router.is_remote(address.domain())
}

/// Whether a room has admitted an address as a member, or more.
pub(super) fn is_member(router: &Router, room: BareJid<'_>, address: &Jid) -> bool {
    find_room(router, room).is_some()
        && super::guards::admitted_as(router, room, address) >= Affiliation::Member
}

/// Whether a room service is closed to an address, because that belongs to another server.
pub(super) fn is_shut_out(router: &Router, service: &str, address: &Jid) -> bool {
    is_remote(router, address)
        && (federation::access(router, service, address.domain()) != Access::Full
            || router.holds(Fact::Conferences(service)))
}

/// Removes the occupants of a server that cannot be reached from one room service, or from any.
pub(super) fn remove_unreachable(cx: &mut Effects<'_>, service: Option<&str>, remote: &str) {
    if service.is_none_or(|it| cx.state(THIS).serves(it)) {
        leave_rooms_together(cx, (Some(333), None), |_, address, room| {
            address.domain() == remote && service.is_none_or(|it| it == room.domain())
        });
    }
}

/// Removes the occupants that the policy no longer admits. They are told while their service is
/// [closing](federation::is_closing).
pub(super) fn remove_shut_out(cx: &mut Effects<'_>) {
    let reason = "This room is now closed to your server";
    leave_rooms_together(cx, (Some(333), Some(reason)), |router, address, room| {
        is_shut_out(router, room.domain(), address)
    });
}

/// Checks that a room has a place for one more client of the sender's server.
pub(super) fn claim_place(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<(), StanzaCondition> {
    let Some(room) = find_room(cx, request.room).filter(|_| is_remote(cx, &request.from)) else {
        return Ok(());
    };
    // Joins cause a quadratic number of presences, and a room that exceeds its share of a route
    // loses its occupants there.
    if !cx.has_space_for_occupant(request.room, request.from.domain()) {
        return Err(cx.exceeds("Too much room traffic waits for your server. Try again later"));
    }
    let affiliation = request.affiliation(cx);
    let is_admin = affiliation >= Affiliation::Admin;
    // A small private room may consist of remote members only.
    let places = match is_admin || room.settings.members_only && affiliation == Affiliation::Member
    {
        true => MAX_OCCUPANTS,
        false => room.settings.max_occupants.min(MAX_OCCUPANTS),
    } as usize;
    let is_stranger = !matches!(cx.payer(), Party::Contact(_));
    let clients = room.occupants.values().flat_map(Occupant::addresses);
    let clients = clients.filter(|it| is_stranger || is_member(cx, request.room, it));
    let (own, all) = count(cx, &request.from, clients.map(|it| (it.domain(), 1)));
    if own >= places.div_ceil(2) as u64 {
        Err(cx.exceeds("The share of one server in the places of this room is used up"))
    } else if all >= (places * 3).div_ceil(4) as u64 && !is_admin {
        Err(cx.exceeds("The share of all other servers in the places of this room is used up"))
    } else {
        Ok(())
    }
}

/// Checks that a remote user who is no admin may add a member, by a registration or an invitation.
pub(super) fn claim_affiliation(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<(), StanzaCondition> {
    let Some(room) = find_room(cx, request.room).filter(|_| is_remote(cx, &request.from)) else {
        return Ok(());
    };
    // A long JID counts as the affiliations that its bytes displace.
    let average = MAX_AFFILIATION_BYTES / MAX_AFFILIATIONS as u64;
    let members = room.affiliations.iter();
    let members = members.filter(|(_, it)| **it == Affiliation::Member);
    let members = members.map(|(jid, it)| {
        let domain = jid.rsplit('@').next().unwrap_or_default();
        (domain, super::counted::cost(jid, it).max(average))
    });
    let (own, all) = count(cx, &request.from, members);
    match own >= MAX_AFFILIATION_BYTES / 4 || all >= MAX_AFFILIATION_BYTES / 2 {
        true => Err(cx.exceeds(
            "The room has so many members from other servers that only its admins can add more",
        )),
        false => Ok(()),
    }
}

/// Adds up amounts by their domains: those of the server of `sender`, and those of all remote
/// servers.
fn count<'a>(
    router: &Router,
    sender: &Jid,
    amounts: impl Iterator<Item = (&'a str, u64)>,
) -> (u64, u64) {
    let party = federation::party_name(sender.domain());
    let remote = amounts.filter(|(domain, _)| router.is_remote(domain));
    remote.fold((0, 0), |(own, all), (domain, amount)| {
        let is_own = domain == sender.domain() || federation::party_name(domain) == party;
        (own + amount * u64::from(is_own), all + amount)
    })
}

/// The error for an invitation that would cross a border which the policy has closed.
pub(super) fn refuse_invitation(
    router: &Router,
    request: &RoomRequest<'_>,
    invitee: &Jid,
) -> Option<Outcome> {
    let text = if is_shut_out(router, request.room.domain(), invitee) {
        "This room service is closed to the server of the invited user"
    } else if is_remote(router, invitee) && router.is_temporary(request.sender) {
        "Anonymous users cannot invite users of other servers"
    } else if is_remote(router, &request.from)
        && !is_remote(router, invitee)
        && federation::access(router, invitee.domain(), request.from.domain()) != Access::Full
    {
        "The domain of the invited user does not federate with your server"
    } else {
        return None;
    };
    Some(Outcome::Explained(StanzaCondition::NotAllowed, text))
}

/// Whether a request for a remote occupant goes to its account, which has the vCard and the avatar.
/// The answer must show from which nick it comes, so the user must have only one.
pub(super) fn asks_account(
    router: &Router,
    room: BareJid<'_>,
    target: &Occupant,
    stanza: &RoutedStanza,
) -> bool {
    // Other nodes, such as keys, would tell who is behind a nick.
    let is_public = |payload: Child<'_>| {
        let node = payload.child("items").and_then(|it| it.value("node"));
        payload.is("vCard", VCARD) || node.is_some_and(|it| it.starts_with(AVATAR))
    };
    stanza.kind == Kind::Iq
        && is_remote(router, &target.address)
        && stanza.stanza_type().as_deref() == Some("get")
        && stanza.children().next().is_some_and(is_public)
        && sole_occupant(router, room, target.address.bare_str()).is_some()
}

/// The address in whose name a stanza reaches a room. The account of a remote user answers a
/// request in the name of its occupant.
pub(super) fn acting_address(
    router: &Router,
    room: BareJid<'_>,
    from: Jid,
    stanza: &RoutedStanza,
) -> Jid {
    let is_answer = stanza.kind == Kind::Iq && !stanza.answerable;
    if !is_answer || !from.is_bare() || !is_remote(router, &from) {
        return from;
    }
    sole_occupant(router, room, from.as_str()).map_or(from, |it| it.address.clone())
}

fn sole_occupant<'a>(router: &'a Router, room: BareJid<'_>, user: &str) -> Option<&'a Occupant> {
    let all = find_room(router, room)?.occupants.values();
    let mut own = all.filter(|it| it.address.bare_str() == user);
    own.next().filter(|_| own.next().is_none())
}

/// The `<error/>` of a stanza with only its condition. Its text and its `by` could reveal the
/// server of an occupant.
pub(super) fn anonymous_error(stanza: &RoutedStanza) -> Xml {
    if stanza.stanza_type().as_deref() != Some("error") {
        return Xml::default();
    }
    let errors = stanza.children().filter(|it| it.name == "error");
    let mut known = errors.flat_map(|it| it.children()).filter_map(|child| {
        StanzaCondition::ALL
            .iter()
            .find(|it| it.as_str() == child.name)
    });
    let condition = known.next().unwrap_or(&StanzaCondition::UndefinedCondition);
    element("error")
        .attr("type", condition.error_type().as_str())
        .child(element(condition.as_str()).ns(ns::STANZA_ERRORS).empty())
}
