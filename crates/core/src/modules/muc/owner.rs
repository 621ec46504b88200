//! Owners configure and destroy their rooms (XEP-0045, 10.1, 10.2 and 10.9).

use super::admin::{Change, change_affiliation};
use super::broadcast::{Notice, broadcast_each, send_final_to_all, statuses};
use super::defaults::{
    OpenIntent, keep_if_members_only, lasts_if_members_only, note_form_of_owner, set_open_intent,
};
use super::departures::{end_if_empty, remove_full, take_occupant};
use super::extension::{RoomEvent, emit, emit_left};
use super::guards::{guard_changes, has_guards};
use super::privacy::{Submission, protect_new_room};
use super::rights::Review;
use super::settings::{ARCHIVING, archive_field, archive_switch, asks_for_temporary, values_of};
use super::{
    Affiliation, Role, Room, RoomRequest, RoomService, RoomSettings, Switch, THIS, bare_address,
    change_room, destroyed_rooms, find_room, may_replace, set_switch,
};
use super::{extras, legacy, self_registered, shares};
use crate::data_form::Field;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Outcome};
use crate::modules::incarnation;
use crate::ns;
use crate::router::{Deletion, Effects, Level, Party, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::Child;
use crate::xml::{Xml, element};

const REACTIONS_FIELD: &str = "x-read-only-reactions";

/// Answers with the form that configures a room.
pub(super) fn show_settings(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let settings = settings_of_own(router, request)?;
    let room = request.existing_room(router)?;
    let has_switch = router.level() >= Level::ROOM_ARCHIVE_SWITCH;

    let form = legacy::with_labels(router.level(), settings.form(router.level()))
        .with(has_switch.then(|| archive_field(room.is_archived())))
        .with(reactions_field(router, room))
        .with(self_registered::fields(room))
        .with(router.room_fields(request.room));
    let answer = element("query").ns(ns::MUC_OWNER).child(form.xml());
    Ok(Outcome::Result(answer))
}

/// The field for [`Switch::ReadOnlyReactions`], in a room where that has an effect. Owners may
/// change it, because they can give a visitor full voice anyway.
fn reactions_field(router: &Router, room: &Room) -> Option<Field> {
    let switch = Switch::ReadOnlyReactions;
    let is_offered = room.is_read_only() && router.level() >= switch.level();
    is_offered.then(|| Field::boolean(REACTIONS_FIELD, switch.info().label, room.is_on(switch)))
}

/// The value that a form gives to [`reactions_field`], if the room offers that field.
fn submitted_reactions(
    router: &Router,
    room: &Room,
    form: &Child<'_>,
) -> Result<Option<bool>, StanzaCondition> {
    let value = reactions_field(router, room).and_then(|_| values_of(form, REACTIONS_FIELD).next());
    match value.as_deref() {
        None | Some("") => Ok(None),
        Some("1" | "true") => Ok(Some(true)),
        Some("0" | "false") => Ok(Some(false)),
        Some(_) => Err(StanzaCondition::NotAcceptable),
    }
}

/// Configures or destroys a room.
pub(super) fn handle_owner_iq(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<Outcome, StanzaCondition> {
    let old = settings_of_own(cx, request)?.clone();
    let query = request.stanza.children().next();
    let query = query.ok_or(StanzaCondition::BadRequest)?;
    if let Some(end) = query.child("destroy") {
        let venue = end.value("jid").filter(|it| !it.is_empty());
        let venue = venue.map(|it| bare_address(&it).ok_or(StanzaCondition::JidMalformed));
        let venue = venue.transpose()?;
        let texts = ["reason", "password"]
            .into_iter()
            .filter_map(|name| Some(element(name).text(end.text_of(name)?)));
        let destroy = element("destroy")
            .attr_if("jid", venue.as_ref())
            .children(texts);
        if let Some(refusal) = refuse_end(cx, request.room) {
            return Ok(refusal);
        }
        destroy_on_request(cx, request.room, destroy, venue);
        if !cx.holds(Fact::Conferences(request.room.domain())) {
            cx.report(Deletion::Room {
                room: request.room.to_jid(),
                by: request.from.bare(),
            });
        }
        return Ok(Outcome::Result(Xml::default()));
    }
    let form = query.children().find(|child| child.is("x", ns::FORM));
    let form = form.ok_or(StanzaCondition::BadRequest)?;
    match form.value("type").as_deref() {
        Some("submit") => return submit(cx, request, &old, &form),
        // A room whose creator does not want it ends.
        Some("cancel") => {
            let locked = find_room(cx, request.room).is_some_and(|room| room.locked);
            if locked {
                destroy_room(cx, request.room, element("destroy").empty());
            }
        }
        _ => return Err(StanzaCondition::BadRequest),
    }
    Ok(Outcome::Result(Xml::default()))
}

/// An owner could create the room again, without the rules that an administrator has given it.
fn refuse_end(router: &Router, room: BareJid<'_>) -> Option<Outcome> {
    let has_rules =
        find_room(router, room)?.is_read_only() || router.holds(Fact::HasRetention(room));
    let text = "An administrator has made this room read-only, or has set its retention. Ask them to end it";
    (has_rules && router.level() >= Level::LASTING_ROOM_RULES)
        .then_some(Outcome::Explained(StanzaCondition::NotAllowed, text))
}

/// Applies or refuses the form of an owner.
fn submit(
    cx: &mut Effects<'_>,
    request: &RoomRequest<'_>,
    old: &RoomSettings,
    form: &Child<'_>,
) -> Result<Outcome, StanzaCondition> {
    let room = request.existing_room(cx)?;
    let service = cx.state(THIS).service_at(request.room.domain());
    let mut new = old.changed(form, service.map_or(&[], |it| &it.policy.fixed))?;
    let mut is_archived = room.is_archived();
    if cx.level() >= Level::ROOM_ARCHIVE_SWITCH && !service.is_some_and(|it| it.fixes(ARCHIVING)) {
        is_archived = archive_switch(form)?.unwrap_or(is_archived);
    }

    let reactions = submitted_reactions(cx, room, form)?;

    let keeps_history = new.members_only
        && !old.members_only
        && !old.persistent
        && !asks_for_temporary(form)
        && !cx.is_temporary(request.sender)
        && lasts_if_members_only(cx, request.room);

    let submission = Submission {
        form,
        sender: request.bare(),
        room,
        new: &new,
        is_archived,
    };
    if cx.level() >= Level::UNMET_PRIVACY_FIELDS
        && let Some(text) = submission.objection()?
    {
        protect_new_room(cx, request.room, new, is_archived);
        if keeps_history {
            keep_if_members_only(cx, request.room);
        }
        let error = request
            .stanza
            .error_reply(StanzaCondition::NotAcceptable, Some(&text));
        return Ok(error.map_or(Outcome::Discarded, Outcome::Bounce));
    }
    new.persistent |= keeps_history;
    // A temporary owner ends with its session, and nobody else could end the room.
    if new.persistent && !old.persistent && cx.is_temporary(request.sender) {
        return Err(StanzaCondition::NotAllowed);
    }
    if let Some(refusal) =
        refuse_end(cx, request.room).filter(|_| old.persistent && !new.persistent)
    {
        return Ok(refusal);
    }
    may_replace(cx, request.room, old.cost(), new.cost())?;

    let reviewed = self_registered::decisions(room, form);
    let changes = reviewed
        .iter()
        .map(|(member, new)| Change::Affiliation(member.clone(), *new));
    guard_changes(cx, request, &changes.collect::<Vec<_>>())?;

    let actor = request.own_nick(cx).unwrap_or_default().to_owned();
    let is_announced = old.codes_of_change(&new).contains(&104);
    let has_switched = extras::set_archived(cx, request.room, is_archived);
    configure_room(cx, request.room, old, new, &actor);
    note_form_of_owner(cx, request.room);
    if has_switched && !is_announced {
        announce_settings(cx, request.room, &[104]);
    }
    if let Some(is_on) = reactions {
        set_switch(cx, request.room, Switch::ReadOnlyReactions, is_on);
    }
    for (member, new) in reviewed {
        change_affiliation(cx, request.room, &member, new, (&actor, ""));
    }
    Ok(Outcome::Result(Xml::default()))
}

/// The settings of a room that the sender owns.
fn settings_of_own<'a>(
    router: &'a Router,
    request: &RoomRequest<'_>,
) -> Result<&'a RoomSettings, StanzaCondition> {
    let room = request.existing_room(router)?;
    match request.affiliation(router) {
        Affiliation::Owner => Ok(&room.settings),
        _ => Err(StanzaCondition::Forbidden),
    }
}

/// Opens a room whose creator has had its time to configure it.
pub(super) fn unlock_when_due(cx: &mut Effects<'_>, name: BareJid<'_>) {
    let room = find_room(cx, name);
    if room.is_some_and(|room| room.locked && !room.is_locked(cx.level(), cx.now())) {
        change_room(cx, name, |room| room.locked = false);
    }
}

pub(super) fn configure_room(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    old: &RoomSettings,
    new: RoomSettings,
    actor: &str,
) {
    let codes = old.codes_of_change(&new);
    let closes = new.members_only && !old.members_only;
    if new.members_only != old.members_only {
        set_open_intent(cx, name, OpenIntent::Chosen);
    }
    let review = Review::begin(cx, name, |_| true);
    let locked = change_room(cx, name, |room| {
        room.settings = new;
        std::mem::take(&mut room.locked)
    });
    emit(cx, name, RoomEvent::Configured { actor, old });

    review.finish(cx, None, ("", ""));
    if closes && cx.level() < Level::OCCUPANT_REVIEW {
        legacy::remove_strangers(cx, name);
    }
    if has_guards(cx) {
        end_if_empty(cx, name);
    }
    // Conversations learns only from this message that its new group is private.
    let is_announced =
        locked.is_some_and(|is_first| !is_first || cx.level() >= Level::FIRST_CONFIGURATION_NOTICE);
    if is_announced && !codes.is_empty() {
        announce_settings(cx, name, &codes);
    }
}

/// Tells all occupants that the settings have changed (XEP-0045, 10.2.1).
pub(super) fn announce_settings(cx: &mut Effects<'_>, name: BareJid<'_>, codes: &[u16]) {
    let payload = element("x").ns(ns::MUC_USER).child(statuses(codes));
    let attributes = [("from", name.as_str()), ("type", "groupchat")];
    let message = RoutedStanza::made(Kind::Message, &attributes, &payload);
    let full = broadcast_each(cx, name, |_, _, _| Some((0, message.clone())));
    remove_full(cx, name, full);
}

/// Destroys a room, and tells each occupant. `destroy` is the element that says why (XEP-0045,
/// 10.9).
pub(in crate::modules) fn destroy_room(cx: &mut Effects<'_>, name: BareJid<'_>, destroy: Xml) {
    end_room(cx, name, Some(&destroy), &[]);
}

/// Destroys a room for its owner or an administrator. A persistent room leaves a tombstone, except
/// in Jitsi, which reuses names.
pub(super) fn destroy_on_request(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    destroy: Xml,
    venue: Option<Jid>,
) {
    let is_persistent = find_room(cx, name).is_some_and(|it| it.settings.persistent && !it.locked);
    destroy_room(cx, name, destroy);
    if is_persistent && !cx.holds(Fact::Conferences(name.domain())) {
        destroyed_rooms::add(cx, name, venue);
    }
}

/// Ends the rooms of a service that its `successor` does not have, on behalf of an administrator.
pub(super) fn end_rooms(
    cx: &mut Effects<'_>,
    service: &RoomService,
    successor: Option<&RoomService>,
) {
    let rooms = rooms_of(cx, service, successor);
    for name in rooms.iter().filter_map(Jid::entity) {
        end_room(cx, name, None, &[332]);
        incarnation::request_scrubbing(cx);
    }
}

/// The rooms of a service that its `successor` does not have.
pub(super) fn rooms_of(
    cx: &Effects<'_>,
    service: &RoomService,
    successor: Option<&RoomService>,
) -> Vec<Jid> {
    let has = |service: &RoomService, room: BareJid<'_>| {
        service.domain == room.domain() || service.tenant(room.domain()).is_some()
    };
    let rooms = cx
        .state(THIS)
        .iter()
        .map(|(jid, _)| jid)
        .filter(|jid| has(service, *jid) && !successor.is_some_and(|it| has(it, *jid)));
    rooms.map(BareJid::to_jid).collect()
}

/// Sends all occupants out of a room. Each is told only of itself.
pub(super) fn empty_room(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    destroy: Option<&Xml>,
    codes: &[u16],
) {
    let Some(room) = find_room(cx, name) else {
        return;
    };
    let nicks: Vec<String> = room.occupants.keys().cloned().collect();
    let address = name;
    for nick in nicks {
        let Some(occupant) = take_occupant(cx, name, &nick) else {
            continue;
        };
        emit_left(cx, name, &nick, &occupant);
        let from = format!("{address}/{nick}");
        let attributes = [("from", from.as_str()), ("type", "unavailable")];
        let presence = RoutedStanza::made(Kind::Presence, &attributes, "");
        let notice = Notice {
            role: Role::None,
            presence: &presence,
            codes,
            ending: destroy,
            ..Notice::of(&nick, &occupant, Affiliation::None)
        };
        send_final_to_all(cx, &occupant, &notice.seen(false, true));
    }
}

pub(super) fn end_room(
    cx: &mut Effects<'_>,
    name: BareJid<'_>,
    destroy: Option<&Xml>,
    codes: &[u16],
) {
    if find_room(cx, name).is_none() {
        return;
    }
    empty_room(cx, name, destroy, codes);
    emit(cx, name, RoomEvent::Ending);
    let children = cx.state(THIS).children(name);
    // The next room of this name must not learn of them.
    cx.change_state(THIS, |rooms| rooms.forget_departures(name));
    shares::change_kept(cx, name, |rooms| rooms.remove(name));
    shares::set_creator(cx, name, Party::Server);
    emit(cx, name, RoomEvent::Ended);
    for child in children.iter().filter_map(Jid::entity) {
        end_room(cx, child, destroy, codes);
    }
}
