//! Occupants read and change roles and affiliations (XEP-0045, 8, 9 and 10.3 to 10.8): they kick
//! and ban, and they choose members, moderators, admins and owners.
//!
//! A request changes either all that it names or nothing.

use std::collections::BTreeMap;

use super::affiliation_of;
use super::broadcast::broadcast_occupant;
use super::defaults::close_for_member;
use super::departures::{Departure, remove_occupants};
use super::extension::send_to_each;
use super::guards::{domains_of, guard_changes};
use super::lists::check_space_for_affiliation;
use super::presence::change_occupant;
use super::registration::may_reserve;
use super::rights::Review;
use super::{
    Affiliation, Role, RoomRequest, THIS, bare_address, change_room, find_room, may_replace,
};
use super::{extras, granted, legacy, shares};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Outcome};
use crate::modules::erasure;
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// The most changes in one request.
pub(in crate::modules) const MAX_CHANGES: usize = 100;

/// A change that somebody asks for.
pub(super) enum Change {
    /// An occupant, by its nick, gets another role.
    Role(String, Role),
    /// A bare address gets another affiliation.
    Affiliation(String, Affiliation),
}

/// Answers who has a role or an affiliation.
pub(super) fn handle_admin_get(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let bad = StanzaCondition::BadRequest;
    let room = request.existing_room(router)?;
    let query = request.stanza.children().next();
    let item = query.and_then(|query| query.child("item")).ok_or(bad)?;
    let nick = request.own_nick(router);
    let occupant = nick.and_then(|nick| room.occupants.get(nick));
    let own = request.affiliation(router);
    let mut items = Xml::default();
    if let Some(wanted) = item.value("affiliation") {
        let wanted = Affiliation::from_name(&wanted).ok_or(bad)?;
        let nicks: BTreeMap<&String, &String> = room
            .reserved_nicks
            .iter()
            .map(|(nick, owner)| (owner, nick))
            .collect();
        // Who may enter a members-only room is no secret among its members, unless it hides real
        // addresses from them (XEP-0045, 9.5).
        let open = room.settings.members_only
            && wanted >= Affiliation::Member
            && (room.settings.shows_addresses || router.level() < Level::PRIVATE_MEMBER_LISTS);
        if own < Affiliation::Admin && !(open && own >= Affiliation::Member) {
            return Err(StanzaCondition::Forbidden);
        }
        let root = find_room(router, router.state(THIS).root(request.room)).unwrap_or(room);
        // Apps encrypt for all whom the lists name, and the keys of such a user are hidden.
        let is_exact = router.level() >= Level::EXACT_MEMBER_LISTS;
        let is_shown = |address: &&String| {
            !(is_exact
                && wanted >= Affiliation::Member
                && BareJid::of(address).is_some_and(|it| erasure::is_hidden(router, it)))
        };
        for address in root
            .listed(router.level(), wanted)
            .into_iter()
            .filter(is_shown)
        {
            let item = element("item")
                .attr("affiliation", wanted.as_str())
                .attr("jid", address)
                .attr_if("nick", nicks.get(address));
            items += match root.ban_reasons().get(address) {
                Some(reason) => item.child(element("reason").text(reason)),
                None => item.empty(),
            };
        }

        if is_exact && wanted == Affiliation::Member && root.has_cut_list(router.level()) {
            let all = root.affiliations.iter().filter(|(_, it)| **it == wanted);
            let count = all.map(|(address, _)| address).filter(is_shown).count();
            items += element("set")
                .ns(ns::RESULT_SET)
                .child(element("count").text(count));
        }
    } else {
        let wanted = item.value("role").and_then(|role| Role::from_name(&role));
        let wanted = wanted.ok_or(bad)?;
        if occupant.is_none_or(|occupant| occupant.role < Role::Moderator) {
            return Err(StanzaCondition::Forbidden);
        }
        let listed = room.occupants.iter();
        for (nick, occupant) in listed.filter(|(_, occupant)| occupant.role == wanted) {
            let affiliation = occupant.affiliation(router, request.room);
            items += element("item")
                .attr("affiliation", affiliation.as_str())
                .attr("role", wanted.as_str())
                .attr("nick", nick)
                .attr("jid", &occupant.address)
                .empty();
        }
    }
    let answer = element("query").ns(ns::MUC_ADMIN).child(items);
    Ok(Outcome::Result(answer))
}

/// Changes roles and affiliations.
pub(super) fn handle_admin_set(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let query = request.stanza.children().next();
    let query = query.ok_or(StanzaCondition::BadRequest)?;
    let items: Vec<Child<'_>> = query.children().filter(|it| it.name == "item").collect();
    if items.is_empty() || items.len() > MAX_CHANGES {
        return Err(StanzaCondition::BadRequest);
    }
    let changes: Result<Vec<Change>, StanzaCondition> = items
        .iter()
        .map(|item| permitted(cx, request, item))
        .collect();
    let changes = changes?;
    guard_changes(cx, request, &changes)?;
    let nicks = nicks_to_reserve(cx, request, &changes, &items)?;
    let actor = request.own_nick(cx).unwrap_or_default().to_owned();
    let is_new_member = |it: &Change| matches!(it, Change::Affiliation(address, Affiliation::Member) if affiliation_of(cx, request.room, address) < Affiliation::Member);
    let adds_member = changes.iter().any(is_new_member);
    for (change, item) in changes.into_iter().zip(items) {
        let reason = item.text_of("reason").unwrap_or_default();
        let why = (actor.as_str(), reason.as_str());
        match change {
            Change::Role(nick, role) => {
                change_role(cx, request.room, &nick, role, why);
            }
            Change::Affiliation(address, affiliation) => {
                granted::change_by_client(cx, request.room, &address, affiliation, why);
            }
        }
    }
    change_room(cx, request.room, |room| {
        for (nick, address) in nicks {
            if room.affiliations.get(&address) >= Some(&Affiliation::Member) {
                room.reserve(&nick, &address);
            }
        }
    });
    if adds_member {
        close_for_member(cx, request.room, &actor);
    }
    Ok(Outcome::Result(Xml::default()))
}

/// The nicks that items name beside an address, with these addresses (XEP-0045, 9.3 and 9.5).
fn nicks_to_reserve(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
    changes: &[Change],
    items: &[Child<'_>],
) -> Result<Vec<(String, String)>, StanzaCondition> {
    let mut nicks: Vec<(String, String)> = Vec::new();
    let Some(room) = find_room(cx, request.room).filter(|_| cx.level() >= Level::NICKS_BY_ADMINS)
    else {
        return Ok(nicks);
    };
    for (change, item) in changes.iter().zip(items) {
        if let Change::Affiliation(address, new) = change
            && let Some(nick) = item.value("nick")
            && *new >= Affiliation::Member
            && item.attribute("jid").is_some()
        {
            if !nick.is_empty() {
                may_reserve(cx, room, &nick, address)?;
                may_replace(cx, request.room, 0, nick.len() as u64)?;
                if nicks.iter().any(|(other, _)| *other == nick) {
                    return Err(StanzaCondition::Conflict);
                }
            }
            nicks.push((nick.into_owned(), address.clone()));
        }
    }
    Ok(nicks)
}

/// Reads one change, if the sender may make it.
fn permitted(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
    item: &Child<'_>,
) -> Result<Change, StanzaCondition> {
    let bad = StanzaCondition::BadRequest;
    let room = request.existing_room(cx)?;
    let own = request.affiliation(cx);
    let nick = item.value("nick");
    let target = nick.as_deref().and_then(|nick| room.occupants.get(nick));
    if let Some(role) = item.value("role") {
        let is_strict = cx.level() >= Level::STRICT_ROLE_CHANGES;
        // An item changes either a role or an affiliation (XEP-0045, 17.4).
        let is_clear = !is_strict || item.attribute("affiliation").is_none();
        let role = Role::from_name(&role).filter(|_| is_clear).ok_or(bad)?;
        let actor = request.own_nick(cx);
        let actor = actor.and_then(|actor| room.occupants.get(actor));
        if actor.is_none_or(|actor| actor.role < Role::Moderator) {
            return Err(StanzaCondition::Forbidden);
        }
        let target = target.ok_or(StanzaCondition::ItemNotFound)?;
        let theirs = target.affiliation(cx, request.room);
        // Clients send the whole list of moderators back, with the owners in it.
        let is_repeated = cx.level() >= Level::ROOM_LIST_EDITS
            && own >= Affiliation::Admin
            && role == target.role;
        if !is_repeated {
            own.may_change_role(theirs, target.role, role)?;
        }
        // Nobody takes the voice of an equal (XEP-0045, 8.4).
        if is_strict && role == Role::Visitor && theirs >= own {
            return Err(StanzaCondition::NotAllowed);
        }
        return Ok(Change::Role(nick.unwrap_or_default().into_owned(), role));
    }
    let affiliation = item.value("affiliation");
    let new = affiliation
        .and_then(|name| Affiliation::from_name(&name))
        .ok_or(bad)?;
    let address = match item.value("jid") {
        Some(jid) => bare_address(&jid).ok_or(bad)?,
        None => target.ok_or(StanzaCondition::ItemNotFound)?.address.bare(),
    };
    let address = address.as_str();
    let old = cx.state(THIS).affiliation(request.room, address);
    let is_current = cx.level() >= Level::ROOM_LIST_EDITS;
    // Occupants who may ban cannot ban themselves (XEP-0045, 9.1).
    let may_ban = own == Affiliation::Owner || is_current && own == Affiliation::Admin;
    if may_ban && new == Affiliation::Outcast && address == request.bare() {
        return Err(StanzaCondition::Conflict);
    }
    own.may_change(old, new)?;
    // The group would restore the membership at once. A ban keeps such a member out.
    if new == Affiliation::None && room.is_group_member(address) {
        return Err(StanzaCondition::NotAllowed);
    }

    let owners = find_room(cx, cx.state(THIS).root(request.room))
        .unwrap_or(room)
        .affiliations
        .values()
        .filter(|one| **one == Affiliation::Owner)
        .count();
    // Another item may name a successor, so `guard_changes` judges the whole request.
    let may_have_successor = is_current && !cx.state(THIS).owns_all(request.room, address);
    if old == Affiliation::Owner && new < old && owners <= 1 && !may_have_successor {
        return Err(StanzaCondition::Conflict);
    }
    check_space_for_affiliation(cx, request.room, address, new)?;
    Ok(Change::Affiliation(address.to_owned(), new))
}

/// Gives an occupant another role, and tells everybody. `why` is who did it, and the reason.
pub(super) fn change_role(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    role: Role,
    why: (&str, &str),
) {
    if role == Role::None {
        let kicked = removed(nick, 307, why);
        return remove_occupants(cx, room, vec![kicked]);
    }
    change_occupant(cx, room, nick, |occupant| occupant.role = role);
    broadcast_occupant(cx, room, nick, why);
}

/// Gives an address another affiliation. Its occupants get the role that goes with it, or leave.
pub(in crate::modules) fn change_affiliation(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    address: &str,
    new: Affiliation,
    why: (&str, &str),
) {
    let root = cx.state(THIS).root(name).to_jid();
    let children = cx.state(THIS).children(root.entity().unwrap_or(name));
    let is_same = crate::modules::blocking::remote_spellings(cx, address);
    let is_concerned = |jid: &Jid| {
        jid.bare_str() == address
            || domains_of(cx, jid).any(|it| it == address)
            || is_same.as_ref().is_some_and(|it| it(jid.bare_str()))
    };
    let reviews: Vec<_> = std::iter::once(&root)
        .chain(&children)
        .filter_map(Jid::entity)
        .map(|room| (room, Review::begin(cx, room, is_concerned)))
        .collect();

    let old = cx.state(THIS).affiliation(name, address);
    shares::set_affiliation(cx, name, address, new);
    if !why.1.is_empty() {
        extras::set_ban_reason(cx, name, address, why.1);
    }
    if cx.state(THIS).affiliation(name, address) != old {
        announce_affiliation(cx, name, address, new, why.1);
    }
    if cx.level() >= Level::OCCUPANT_REVIEW
        && old >= Affiliation::Member
        && new < Affiliation::Member
        && let Some(user) = BareJid::of(address).filter(|it| cx.is_local(it.domain()))
    {
        cx.emit(Event::Withdrawn(user));
    }

    for (room, review) in reviews {
        // The actor's nick means nothing in another room.
        let why = if room == name { why } else { ("", why.1) };
        match cx.level() >= Level::OCCUPANT_REVIEW {
            true => review.finish(cx, Some(address), why),
            false => legacy::follow_affiliation(cx, room, address, (old, new), why),
        }
    }
}

/// Announces a new affiliation to the occupants who see real JIDs, unless a presence does so
/// (XEP-0045, 9.3). Clients learn from it for whom they must encrypt. Jitsi's clients keep no lists
/// of members.
pub(super) fn announce_affiliation(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    address: &str,
    new: Affiliation,
    reason: &str,
) {
    let Some(room) = find_room(cx, name).filter(|_| cx.level() >= Level::ABSENT_AFFILIATIONS)
    else {
        return;
    };
    if room
        .occupants
        .values()
        .any(|it| it.shown && it.address.bare_str() == address)
        || cx.holds(Fact::Conferences(name.domain()))
    {
        return;
    }
    let item = element("item")
        .attr("affiliation", new.as_str())
        .attr("role", Role::None.as_str())
        .attr("jid", address)
        .children((!reason.is_empty()).then(|| element("reason").text(reason)));
    let payload = element("x").ns(ns::MUC_USER).child(item);
    let message = RoutedStanza::made(Kind::Message, &[("from", name.as_str())], &payload);
    let to_all = room.settings.shows_addresses;
    send_to_each(cx, name, &message, |_, it| {
        (to_all || it.role == Role::Moderator) && it.address.bare_str() != address
    });
}

/// An occupant that others remove.
pub(super) fn removed(nick: &str, code: u16, (actor, reason): (&str, &str)) -> Departure {
    Departure {
        nick: nick.to_owned(),
        code: Some(code),
        actor: actor.to_owned(),
        reason: reason.to_owned(),
        ..Departure::default()
    }
}
