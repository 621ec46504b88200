//! What a room, and the domain of the rooms, say of themselves (XEP-0045, 6; XEP-0030).

use std::ops::Range;

use super::guards::{has_guards, may_know};
use super::{Room, RoomRequest, THIS, find_room};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Outcome};
use crate::modules::disco::{self, features};
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

/// The most rooms or occupants in an answer.
const MAX_LISTED_ITEMS: usize = 1000;
/// The node by which a client asks for the nick that is reserved for it (XEP-0045, 7.12).
const RESERVED_NICK: &str = "x-roomuser-item";

/// Answers a request to the domain of the rooms.
pub(super) fn handle_service_stanza(
    router: &Router,
    from: &Jid,
    domain: &str,
    stanza: &RoutedStanza,
    now: u64,
) -> Result<Outcome, StanzaCondition> {
    let namespace = stanza.payload().and_then(|it| it.1).unwrap_or_default();
    if stanza.kind != Kind::Iq || stanza.stanza_type().as_deref() != Some("get") {
        return Err(StanzaCondition::ServiceUnavailable);
    }
    let answer = match &*namespace {
        ns::PING => Xml::default(),
        ns::DISCO_INFO | ns::DISCO_ITEMS if names_node(router, stanza) => {
            return Err(StanzaCondition::ItemNotFound);
        }
        ns::DISCO_INFO => {
            let known = [ns::DISCO_INFO, ns::DISCO_ITEMS, ns::MUC, ns::PING];
            let more = has_guards(router).then_some(ns::OCCUPANT_ID);
            let pages = (router.level() >= Level::ROOM_LIST_PAGES).then_some(ns::RESULT_SET);
            let added = router.features(Entity::RoomService);
            let known = features(known.into_iter().chain(more).chain(pages).chain(added));
            element("query")
                .ns(ns::DISCO_INFO)
                .child(identity("Chat rooms") + known)
        }
        ns::DISCO_ITEMS => {
            let rooms = listed_rooms(router, from, domain, now);
            let names: Vec<&str> = rooms.iter().map(|it| it.local()).collect();
            let (range, set) = if router.level() < Level::ROOM_LIST_PAGES {
                (0..names.len().min(MAX_LISTED_ITEMS), Xml::default())
            } else {
                page(&names, stanza)?
            };
            let items = rooms[range].iter().filter_map(|jid| {
                let name = title(*jid, find_room(router, *jid)?);
                Some(element("item").attr("jid", jid).attr("name", name).empty())
            });
            element("query")
                .ns(ns::DISCO_ITEMS)
                .children(items.chain([set]))
        }
        _ => return Err(StanzaCondition::ServiceUnavailable),
    };
    Ok(Outcome::Result(answer))
}

/// The rooms at a domain that somebody sees, sorted: the public ones, and those that it is in.
fn listed_rooms<'a>(router: &'a Router, from: &Jid, domain: &str, now: u64) -> Vec<BareJid<'a>> {
    let rooms = router.state(THIS);
    let user = from.entity().and_then(|it| router.account(it));
    let is_guest = user.is_some_and(|it| it.temporary.is_some());

    let joined = rooms.places(from).map(|(room, _)| room);
    let mut listed: Vec<_> = joined.filter(|it| it.domain() == domain).collect();

    // Among guests, the name of a conference is often all that protects it.
    if !is_guest || !has_guards(router) {
        let is_open = |it: &Room| !it.is_locked(router.level(), now);
        for (room, was_locked) in rooms.overview.public_at(domain) {
            if !was_locked || rooms.get(room).is_some_and(is_open) {
                listed.push(room);
            }
        }
    }
    if is_guest {
        listed.retain(|it| may_know(router, from, *it));
    }

    // This sort merges the two sorted runs in linear time.
    listed.sort_by_key(|it| it.local());
    listed.dedup();
    listed
}

/// Whether a request is about a node (XEP-0030, 3.2 and 4.2).
fn names_node(router: &Router, stanza: &RoutedStanza) -> bool {
    router.level() >= Level::CONFORMANCE && stanza.payload_attribute("node").is_some()
}

/// Says what kind of room this is.
pub(super) fn describe_room(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let room = known_room(router, request)?;
    match request.stanza.payload_attribute("node").as_deref() {
        None => {}
        Some(RESERVED_NICK) => {
            let query = element("query")
                .ns(ns::DISCO_INFO)
                .attr("node", RESERVED_NICK);
            return Ok(Outcome::Result(
                query.children(room.nick_reserved_for(request.bare()).map(identity)),
            ));
        }
        Some(_) => return Err(StanzaCondition::ItemNotFound),
    }
    let settings = &room.settings;
    let kinds = [
        (settings.members_only, "muc_membersonly", "muc_open"),
        (
            settings.moderated || room.is_read_only(),
            "muc_moderated",
            "muc_unmoderated",
        ),
        (
            settings.shows_addresses,
            "muc_nonanonymous",
            "muc_semianonymous",
        ),
        (
            !settings.password.is_empty(),
            "muc_passwordprotected",
            "muc_unsecured",
        ),
        (settings.persistent, "muc_persistent", "muc_temporary"),
        (settings.public, "muc_public", "muc_hidden"),
    ];
    let kinds = kinds.map(|(is, yes, no)| if is { yes } else { no });
    let known = [
        ns::DISCO_INFO,
        ns::DISCO_ITEMS,
        ns::MUC,
        ns::MUC_STABLE_ID,
        ns::MUC_REQUEST,
        ns::REGISTER,
        ns::OCCUPANT_ID,
        ns::STANZA_ID,
        ns::PING,
    ];
    let more = has_guards(router).then_some(ns::MUC_SELF_PING);
    let features = features(
        known
            .into_iter()
            .chain(more)
            .chain(kinds)
            .chain(room.admits_reactions().then_some(ns::REACTIONS))
            .chain(router.features(Entity::Room(request.room))),
    );
    // Only those who could enter the room may know what is spoken about.
    let subject = room
        .subject
        .as_ref()
        .filter(|_| may_look_into(router, request, room));
    let subject = subject.and_then(|said| said.stanza.child_text("subject"));
    let text = |var: &str, label| Field::new(var, "text-single", label);
    let label = |standard, earlier| super::legacy::label(router.level(), standard, earlier);
    let writers = Field::new(
        "muc#roomconfig_allowpm",
        "list-single",
        label(
            "Roles that May Send Private Messages",
            "Who may send private messages",
        ),
    );
    let form = DataForm::result(ns::MUC_INFO).with([
        text("muc#roominfo_description", "Description").value(&settings.description),
        text(
            "muc#roominfo_occupants",
            label("Number of occupants", "Occupants"),
        )
        .value(room.occupants.len()),
        text(
            "muc#roominfo_subject",
            label("Current Discussion Topic", "Subject"),
        )
        .value(subject.unwrap_or_default()),
        text("muc#roominfo_created_timestamp", "Created").value(room.created),
        super::legacy::list_field(router.level(), writers).value(settings.writers()),
        Field::boolean(
            "muc#roominfo_changesubject",
            label("Subject can be modified", "All may change the subject"),
            settings.open_subject,
        ),
        Field::boolean(
            "muc#roomconfig_allowinvites",
            label("Occupants can invite others", "All may invite others"),
            settings.open_invitations,
        ),
    ]);
    // Unlike the identity, this field is empty if the room has no name.
    let name = text("muc#roomconfig_roomname", "Name").value(&settings.name);
    let form = form.with((router.level() >= Level::ROOM_NAME_FIELD).then_some(name));
    let content = [
        identity(title(request.room, room)),
        features,
        form.overridden(router.room_fields(request.room))
            .with(router.describe(Entity::Room(request.room)).fields)
            .xml(),
    ];
    Ok(Outcome::Result(
        element("query").ns(ns::DISCO_INFO).children(content),
    ))
}

/// Lists the occupants of a room to those who could enter it or are in it.
pub(super) fn list_occupants(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let room = known_room(router, request)?;
    if names_node(router, request.stanza) {
        return Err(StanzaCondition::ItemNotFound);
    }
    let mut items = Xml::default();
    if may_look_into(router, request, room) && !room.traits.isolated {
        let all = room.occupants.iter();
        let shown = all.filter(|(_, one)| one.shown || !has_guards(router));
        for (nick, _) in shown.take(MAX_LISTED_ITEMS) {
            items += element("item")
                .attr("jid", format_args!("{}/{nick}", request.room))
                .empty();
        }
    }
    let answer = element("query").ns(ns::DISCO_ITEMS).child(items);
    Ok(Outcome::Result(answer))
}

/// Whether the sender is in a room, or could enter it without being known there.
fn may_look_into(router: &Router, request: &RoomRequest<'_>, room: &Room) -> bool {
    let settings = &room.settings;
    let open = settings.public && !settings.members_only && settings.password.is_empty();
    open || request.own_nick(router).is_some()
}

/// The addressed room, if it exists for the sender.
pub(super) fn known_room<'a>(
    router: &'a Router,
    request: &RoomRequest<'_>,
) -> Result<&'a Room, StanzaCondition> {
    let inside = request.own_nick(router).is_some();
    let room = find_room(router, request.room).filter(|room| !room.locked || inside);
    room.ok_or(StanzaCondition::ItemNotFound)
}

/// The part of a sorted list that a request asks for, and the element that says which part that is
/// (XEP-0059). There is no such element if the whole list answers a plain request.
fn page(names: &[&str], request: &RoutedStanza) -> Result<(Range<usize>, Xml), StanzaCondition> {
    let query = request.children().next();
    let set = query.and_then(|query| query.children().find(|it| it.is("set", ns::RESULT_SET)));
    let text = |name: &str| set.as_ref()?.text_of(name);
    let number = |name: &str| {
        let number = text(name).map(|it| it.trim().parse::<usize>());
        number.transpose().map_err(|_| StanzaCondition::BadRequest)
    };
    let count = names.len();
    let max = number("max")?
        .unwrap_or(MAX_LISTED_ITEMS)
        .min(MAX_LISTED_ITEMS);
    let from = |start: usize| start..count.min(start + max);
    let range = match (text("after"), text("before")) {
        (Some(after), _) => from(names.partition_point(|it| *it <= after.as_str())),
        (None, Some(before)) => {
            let end = names.partition_point(|it| before.is_empty() || *it < before.as_str());
            end.saturating_sub(max)..end
        }
        (None, None) => from(number("index")?.unwrap_or(0).min(count)),
    };
    if set.is_none() && range.len() == count {
        return Ok((range, Xml::default()));
    }
    let listed = &names[range.clone()];
    let ends = listed.first().zip(listed.last()).map(|(first, last)| {
        element("first").attr("index", range.start).text(first) + element("last").text(last)
    });
    let content = ends.unwrap_or_default() + element("count").text(count);
    Ok((range, element("set").ns(ns::RESULT_SET).child(content)))
}

fn identity(name: &str) -> Xml {
    disco::identity("conference", "text", Some(name))
}

/// The name of a room for people.
fn title<'a>(jid: BareJid<'a>, room: &'a Room) -> &'a str {
    match room.settings.name.as_str() {
        "" => jid.local(),
        title => title,
    }
}
