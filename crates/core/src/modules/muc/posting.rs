//! Messages to a room from an [`Author`] who has not joined it.
//!
//! The author needs the right to enter and to speak, and a nick that nobody else holds. Occupants
//! see only the message, and no presence.

use super::guards::{admitted_as, is_banned};
use super::messages::{admitted_reactions, say, say_only};
use super::refusals::{UNREADABLE, is_blank, readable};
use super::{Admission, Role, Room, RoomRequest, THIS, find_room, owner};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid, MAX_PART_BYTES};
use crate::module::{Fact, Outcome};
use crate::router::{Author, Effects, Router, SessionId};
use crate::stanza::RoutedStanza;

/// Tells a message to all occupants.
pub(super) fn post(cx: &mut Effects<'_>, author: &Author, stanza: &RoutedStanza) -> Outcome {
    let to = stanza.to().unwrap_or_default();
    let is_groupchat = stanza.stanza_type().as_deref() == Some("groupchat");
    let Some(name) = BareJid::of(&to).filter(|it| is_groupchat && it.as_str() == to) else {
        return Outcome::Error(StanzaCondition::BadRequest);
    };

    owner::unlock_when_due(cx, name);
    let reactions = admitted_reactions(cx, name, stanza);
    let (nick, role) = match admit(cx, author, name, reactions.is_some()) {
        Ok(speaker) => speaker,
        Err(refusal) => return refusal,
    };

    let request = RoomRequest {
        sender: SessionId::NONE,
        from: author.jid.clone(),
        room: name,
        nick: None,
        stanza,
        admission: Admission::default(),
    };
    let said = match reactions.filter(|_| role == Role::Visitor) {
        Some(reactions) => say_only(cx, &request, &nick, &reactions),
        None => say(cx, &request, &nick, role),
    };
    said.unwrap_or_else(Outcome::Error)
}

/// The nick and the role with which the author speaks. If `only_reacts` is set, the author needs no
/// voice.
fn admit(
    router: &Router,
    author: &Author,
    name: BareJid<'_>,
    only_reacts: bool,
) -> Result<(String, Role), Outcome> {
    let room = find_room(router, name).ok_or(Outcome::Error(StanzaCondition::ItemNotFound))?;
    let address = author.jid.as_str();
    let mut occupants = room.occupants.iter();
    let inside = occupants.find(|(_, it)| it.address.bare_str() == address);

    // A moderator may have changed the role of a user who is inside.
    let forbidden = |text| Outcome::Explained(StanzaCondition::Forbidden, text);
    let role = match inside {
        _ if author.in_any_room => Role::Moderator,
        _ if router.holds(Fact::Conferences(name.domain())) => {
            return Err(forbidden("Only participants may write in a conference"));
        }
        Some((_, occupant)) => occupant.role,
        None => first_role(router, &author.jid, name, room).map_err(forbidden)?,
    };
    if role < Role::Participant && !only_reacts {
        return Err(forbidden("The sender has no voice in this room"));
    }

    let is_free = |nick: &String| {
        let holder = room.occupants.get(nick);
        holder.is_none_or(|it| it.address.bare_str() == address)
            && !room.keeps_nick_from(nick, address)
    };
    let nick = match &author.nick {
        Some(nick) if is_blank(router, nick) => {
            let text = "A nick must have a visible character";
            return Err(Outcome::Explained(StanzaCondition::BadRequest, text));
        }
        Some(nick) => {
            let unreadable = Outcome::Explained(StanzaCondition::BadRequest, UNREADABLE);
            let nick = readable(router, name, nick).ok_or(unreadable)?;
            Some(nick.into_owned()).filter(is_free)
        }
        None => {
            let present = inside.map(|(nick, _)| nick.as_str());
            let usual = [room.nick_reserved_for(address), author.jid.local()];
            let mut usual = usual.into_iter().flatten();
            let usual = usual.find_map(|it| readable(router, name, it));
            numbered(present.or(usual.as_deref()).unwrap_or(address)).find(is_free)
        }
    };

    let text = "Somebody else holds this nick in the room";
    let nick = nick.ok_or(Outcome::Explained(StanzaCondition::Conflict, text))?;
    Ok((nick, role))
}

/// The role that a user would get by joining without a password, or why the room would refuse that.
fn first_role(
    router: &Router,
    user: &Jid,
    name: BareJid<'_>,
    room: &Room,
) -> Result<Role, &'static str> {
    let service = router.state(THIS).service_at(name.domain());
    if service.is_some_and(|it| !it.admits(user)) {
        return Err("This room service is closed to the domain of the sender");
    }
    if is_banned(router, name, user) {
        return Err("The sender is banned from this room");
    }

    let affiliation = admitted_as(router, name, user);
    match room.admits(affiliation, None, Admission::default()) {
        Ok(()) => Ok(room.first_role(affiliation)),
        Err(StanzaCondition::NotAuthorized) => Err("This room has a password"),
        Err(StanzaCondition::ItemNotFound) => Err("The owner has not configured this room yet"),
        Err(_) => Err("The sender is not a member of this room"),
    }
}

/// A nick, and its substitutes. Nobody can silence an application by taking its name.
fn numbered(nick: &str) -> impl Iterator<Item = String> {
    let substitutes = (2..u16::MAX).map(move |number| format!("{nick} {number}"));
    let all = std::iter::once(nick.to_owned()).chain(substitutes);
    all.take_while(|it| it.len() <= MAX_PART_BYTES)
}
