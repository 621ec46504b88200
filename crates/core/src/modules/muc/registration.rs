//! Users register with a room and reserve a nick there (XEP-0045, 7.10 and 7.12; XEP-0077).
//!
//! Nobody else can use a reserved nick. Only members, admins and owners can register, and a nick
//! stays reserved as long as the affiliation lasts. Anonymous users reserve none. Below
//! [`Level::REGISTRATION_FOR_MEMBERS`], anybody can register with an open room, and becomes a
//! member.
//!
//! In the room of a group, only an admin's request can give somebody the name of a colleague.
//!
//! A member who removes the registration ceases to be one. Admins and owners only release their
//! nicks.

use super::admin::change_affiliation;
use super::discovery::known_room;
use super::guards::has_guards;
use super::lists::check_space_for_affiliation;
use super::refusals::is_blank;
use super::shares::claim_member;
use super::{Affiliation, Room, RoomRequest, change_room, may_replace};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::MAX_PART_BYTES;
use crate::module::{Fact, Outcome};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::xml::{Xml, element};

const NICK: &str = "muc#register_roomnick";

/// Answers with the reserved nick of the sender, or with the form for one.
pub(super) fn show_registration(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let room = room_for_registration(router, request)?;
    let content = match room.nick_reserved_for(request.bare()) {
        Some(nick) => element("registered").empty() + element("username").text(nick),
        None => {
            let form = DataForm::form(ns::MUC_REGISTER, "Registration").with([Field::new(
                NICK,
                "text-single",
                super::legacy::label(router.level(), "Desired Nickname", "Nick"),
            )
            .required()]);
            element("instructions").text("Choose a nick that nobody else can use in this room.")
                + form.xml()
        }
    };
    Ok(Outcome::Result(
        element("query").ns(ns::REGISTER).child(content),
    ))
}

/// Reserves a nick for the sender, or gives it back.
pub(super) fn register(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let room = room_for_registration(cx, request)?;
    let query = request.stanza.children().next();
    let query = query.ok_or(StanzaCondition::BadRequest)?;
    let old = room.nick_reserved_for(request.bare()).map(str::to_owned);
    if query.child("remove").is_some() {
        let own = request.affiliation(cx);
        let is_registered = cx.level() >= Level::UNREGISTER_MEMBERS && own >= Affiliation::Member;
        if is_registered && own == Affiliation::Member {
            let none = Affiliation::None;
            change_affiliation(cx, request.room, request.bare(), none, ("", ""));
        } else if let Some(old) = old {
            change_room(cx, request.room, |room| room.reserved_nicks.remove(&old));
        } else if !is_registered {
            return Err(StanzaCondition::ItemNotFound);
        }
        return Ok(Outcome::Result(Xml::default()));
    }
    let form = query.children().find(|child| child.is("x", ns::FORM));
    if form
        .as_ref()
        .is_some_and(|form| form.value("type").as_deref() == Some("cancel"))
    {
        return Ok(Outcome::Result(Xml::default()));
    }
    let nick = match form {
        Some(form) => DataForm::read(&form).value(NICK).map(str::to_owned),
        None => query.text_of("username"),
    };
    let nick = nick.unwrap_or_default();
    may_reserve(cx, room, &nick, request.bare())?;
    if old.as_ref() != Some(&nick) && names_colleague(cx, request, &nick) {
        let text = "This nick is the name of another member. Choose another one";
        return Ok(Outcome::Explained(StanzaCondition::Conflict, text));
    }

    let own = request.affiliation(cx);
    let new = own.max(Affiliation::Member);
    check_space_for_affiliation(cx, request.room, request.bare(), new)?;
    if own != new {
        claim_member(cx, request)?;
    }
    may_replace(
        cx,
        request.room,
        old.as_ref().map_or(0, String::len) as u64,
        nick.len() as u64,
    )?;
    change_room(cx, request.room, |room| room.reserve(&nick, request.bare()));
    if new != own {
        change_affiliation(cx, request.room, request.bare(), new, ("", ""));
    }
    Ok(Outcome::Result(Xml::default()))
}

/// Apps join the rooms of groups under their user's name, which fails if somebody has reserved it.
fn names_colleague(router: &Router, request: &RoomRequest<'_>, nick: &str) -> bool {
    router.level() >= Level::COLLEAGUE_NICKS
        && router.holds(Fact::ColleagueName {
            room: request.room,
            nick,
            address: request.bare(),
        })
}

/// Whether a nick can be reserved for a bare address.
pub(super) fn may_reserve(
    router: &Router,
    room: &Room,
    nick: &str,
    address: &str,
) -> Result<(), StanzaCondition> {
    if !(1..=MAX_PART_BYTES).contains(&nick.len()) || is_blank(router, nick) {
        return Err(StanzaCondition::NotAcceptable);
    }
    let occupant = room.occupants.get(nick);
    let taken = occupant.is_some_and(|one| one.address.bare_str() != address);
    match taken || room.keeps_nick_from(nick, address) {
        true => Err(StanzaCondition::Conflict),
        false => Ok(()),
    }
}

/// The addressed room, if the sender may register with it.
fn room_for_registration<'a>(
    router: &'a Router,
    request: &RoomRequest<'_>,
) -> Result<&'a Room, StanzaCondition> {
    let room = known_room(router, request)?;
    let open = router.level() < Level::REGISTRATION_FOR_MEMBERS
        && !room.settings.members_only
        && !room.settings.moderated;
    let inside = request.own_nick(router).is_some();
    let lacks_password = has_guards(router) && !inside && !room.settings.password.is_empty();
    match request.affiliation(router) {
        Affiliation::Outcast => Err(StanzaCondition::Forbidden),
        _ if router.is_temporary(request.sender) => Err(StanzaCondition::NotAllowed),
        Affiliation::None if !open || lacks_password => Err(StanzaCondition::NotAllowed),
        _ => Ok(room),
    }
}
