//! The rules of conferences, lobbies and breakout rooms for those who are in them, and what follows
//! from the events of these rooms.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::value::RawValue;

use super::notice::Rejection;
use super::site::Service;
use super::state::{Conference, uuid};
use super::{
    Request, Site, THIS, breakout, change, chat, conference, files, join, listing, lobby,
    main_room, metadata, moderation, names, options, permissions, polls, promotions, speakers,
};
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Outcome;
use crate::modules::muc::{self, Admission, Affiliation, RoomEvent};
use crate::ns;
use crate::router::{Effects, Level, Router};
use crate::stanza::Kind;
use crate::xml::element;

const MEETING_ID: &str = "muc#roominfo_meetingId";

/// Sees a stanza to a room or to one of its occupants. `None` leaves it to `muc`.
pub(super) fn intercept(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    service: Service,
    room: BareJid<'_>,
    nick: Option<&str>,
) -> Option<Outcome> {
    let Some(named) = names::enforce(cx, request) else {
        return decide(cx, request, service, room, nick);
    };
    let request = Request {
        stanza: &named,
        ..*request
    };
    decide(cx, &request, service, room, nick)
        .or_else(|| Some(muc::route(cx, request.sender, &named, Admission::default())))
}

fn decide(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    service: Service,
    room: BareJid<'_>,
    nick: Option<&str>,
) -> Option<Outcome> {
    let stanza = request.stanza;
    let own = muc::nick_of(cx, request.from, room);
    let kind = stanza.stanza_type();
    match (stanza.kind, kind.as_deref(), nick) {
        (Kind::Presence, None, Some(nick)) => match own {
            None => Some(join::join(cx, request, service, room, nick)),
            Some(own)
                if own != nick && (request.site.features.validate_nicks || nick == "focus") =>
            {
                Some(Rejection::not_allowed("Nick changes are not allowed", None).answer(stanza))
            }
            Some(_) => None,
        },
        (Kind::Message, Some("groupchat"), None) if service != Service::Lobby && own.is_some() => {
            groupchat(cx, request, room)
        }
        (Kind::Message, _, Some(_)) if own.is_some() && is_restricted(cx, request, room) => Some(
            Rejection::not_allowed("Sending private messages not allowed", None).answer(stanza),
        ),
        (Kind::Message, None | Some("normal"), None) => lobby::admit(cx, request, room),
        (Kind::Iq, Some("get" | "set"), Some(nick))
            if service == Service::Lobby && own != Some(nick) =>
        {
            Some(Outcome::Error(StanzaCondition::NotAllowed))
        }
        (Kind::Iq, Some("set"), Some(_)) if permissions::exceeds(cx, request, room) => {
            Some(Outcome::Error(StanzaCondition::Forbidden))
        }
        (Kind::Iq, Some(kind @ ("get" | "set")), None) => {
            match (kind, stanza.payload()?.1.as_deref()?) {
                ("get", ns::DISCO_INFO)
                    if own.is_none()
                        && muc::find_room(cx, room).is_some()
                        && !request.site.is_admin(cx, request.from) =>
                {
                    Some(Outcome::Error(StanzaCondition::Forbidden))
                }
                // A registered nick would come with a membership, which passes the lobby.
                (_, ns::REGISTER) => Some(Outcome::Error(StanzaCondition::NotAllowed)),
                ("set", ns::MUC_OWNER) if service == Service::Lobby => {
                    Some(Outcome::Error(StanzaCondition::NotAllowed))
                }
                ("set", ns::MUC_OWNER) => configure(cx, request, room),
                ("set", ns::MUC_ADMIN) if service != Service::Lobby => {
                    administer(cx, request, room)
                }
                _ => None,
            }
        }
        _ => None,
    }
}

fn groupchat(cx: &mut Effects<'_>, request: &Request<'_>, room: BareJid<'_>) -> Option<Outcome> {
    let Request {
        site,
        sender,
        from,
        stanza,
    } = *request;
    let is_transcriber = site.transcriber.as_deref() == Some(from.bare_str());
    let is_acceptable = |text: String| {
        let fields = serde_json::from_str::<BTreeMap<String, &RawValue>>(&text);
        let kind = fields
            .as_ref()
            .ok()
            .and_then(|it| serde_json::from_str::<String>(it.get("type")?.get()).ok());
        // Half of a surrogate pair in a key would hide the type from the check above, but not from
        // a browser.
        let is_json = fields.is_ok()
            || !text.trim_start().starts_with('{') && super::notice::raw(&text).is_some();
        is_json && (is_transcriber || kind.as_deref() != Some("transcription-result"))
    };
    if !stanza
        .children()
        .filter(|it| it.name == "json-message")
        .all(|it| is_acceptable(it.text()))
    {
        return Some(Outcome::Discarded);
    }
    if site.features.filter_messages
        && stanza.has_plain_child("body")
        && !permissions::passes(cx, sender, room, "groupChatRestricted", "send-groupchat")
    {
        return Some(
            Rejection::not_allowed("Sending group messages not allowed", None).answer(stanza),
        );
    }
    // Clients would show this name in place of the one in the sender's presence.
    let named = stanza
        .has_child("nick", ns::NICK)
        .then(|| stanza.clone().without_child("nick", ns::NICK));
    let checked = Request {
        stanza: named.as_ref().unwrap_or(stanza),
        ..*request
    };
    if options(cx).message_moderation == Some(true)
        && let Some(outcome) = chat::apply(cx, &checked, room)
    {
        return Some(outcome);
    }
    Some(muc::route(cx, sender, &named?, Admission::default()))
}

/// Whether a private message has a text that its sender may not send.
fn is_restricted(router: &Router, request: &Request<'_>, room: BareJid<'_>) -> bool {
    let Request {
        site,
        sender,
        stanza,
        ..
    } = *request;
    let feature = permissions::PRIVATE_CHAT;
    router.level() >= Level::JITSI_CHAT
        && site.features.filter_messages
        && stanza.answerable
        // Clients read this element whatever its namespace.
        && stanza.children().any(|it| it.name == "body")
        && !permissions::passes(router, sender, room, "privateChatRestricted", feature)
}

/// Lets an admin choose the id of the meeting.
fn configure(cx: &mut Effects<'_>, request: &Request<'_>, room: BareJid<'_>) -> Option<Outcome> {
    let form = DataForm::read(&request.stanza.children().next()?.child("x")?);
    let id = form
        .value(MEETING_ID)
        .filter(|it| (1..=128).contains(&it.len()) && request.site.is_admin(cx, request.from))?;
    let outcome = muc::route(cx, request.sender, request.stanza, Admission::default());
    if matches!(outcome, Outcome::Result(_)) {
        change(cx, room, |it| id.clone_into(&mut it.head.meeting_id));
    }
    Some(outcome)
}

fn administer(cx: &mut Effects<'_>, request: &Request<'_>, room: BareJid<'_>) -> Option<Outcome> {
    let items: Vec<_> = request.stanza.children().next()?.children().collect();
    let lowers =
        |item: &crate::tag::Child<'_>| item.value("affiliation").is_some_and(|it| it != "owner");
    if request.site.features.all_moderators && items.iter().any(lowers) {
        return Some(Outcome::Error(StanzaCondition::Forbidden));
    }
    if let Some(outcome) = promotions::overrule(cx, request, room, &items) {
        return Some(outcome);
    }
    (items.len() > muc::MAX_CHANGES).then(|| lobby::make_members(cx, request, room, &items))?
}

/// Ends a conference for all, with its lobby and its breakout rooms.
pub(super) fn end(cx: &mut Effects<'_>, request: &Request<'_>) -> Result<(), StanzaCondition> {
    request.child("end_conference")?;
    let seat = request.moderator_of_main_room(cx)?;
    destroy(cx, seat.room()?, None, "The meeting has been terminated");
    Ok(())
}

/// Destroys a room. Its occupants go to the `venue` by themselves.
pub(super) fn destroy(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    venue: Option<BareJid<'_>>,
    reason: &str,
) {
    muc::destroy_room(
        cx,
        room,
        element("destroy")
            .attr_if("jid", venue)
            .child(element("reason").text(reason)),
    );
}

/// Begins to keep a conference or a breakout room, unless it is kept already.
pub(super) fn begin(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>) {
    if conference(cx, room).is_none() {
        let mut new = Conference::default();
        new.head.meeting_id = uuid(cx, site);
        if site.features.all_moderators {
            new.metadata.insert("allownersEnabled", "true".to_owned());
        }
        if options(cx).async_transcription == Some(true) {
            new.metadata.insert("asyncTranscription", "true".to_owned());
        }
        cx.change_state(THIS, |all| all.insert(room, Arc::new(new)));
    }
}

/// The fields that clients and the focus read in the forms of a room.
pub(super) fn fields(router: &Router, room: BareJid<'_>) -> Vec<Field> {
    let Some(head) = conference(router, room).map(|it| &it.head) else {
        return Vec::new();
    };
    let text = |var: &str, label| Field::new(var, "text-single", label);
    let main = main_room(router, room);
    let lobby = main
        .entity()
        .and_then(|it| conference(router, it)?.head.lobby.as_ref());
    let mut fields = vec![text(MEETING_ID, "Id of the meeting").value(&head.meeting_id)];
    fields.extend(
        head.started
            .map(|it| text("muc#roominfo_created_timestamp", "Start of the meeting").value(it)),
    );
    fields.extend(lobby.map(|it| text("muc#roominfo_lobbyroom", "Lobby").value(it)));
    if options(router).message_moderation == Some(true) {
        fields.push(Field::boolean(
            "muc#roominfo_messageModerationEnabled",
            "Messages can be edited and deleted",
            true,
        ));
    }
    // Clients take even the value 0 for true.
    if main.as_str() != room.as_str() {
        fields.push(Field::boolean(
            "muc#roominfo_isbreakout",
            "This is a breakout room",
            true,
        ));
        fields.push(text("muc#roominfo_breakout_main_room", "Main room").value(main));
    }
    fields
}

pub(super) fn follow(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, event: RoomEvent<'_>) {
    if conference(cx, room).is_none() && !cx.state(THIS).parents.contains_key(room.as_str()) {
        return;
    }
    let main = main_room(cx, room);
    let main = main.entity().unwrap_or(room);
    let is_lobby = conference(cx, room).is_none();
    match event {
        RoomEvent::Ended => return ended(cx, site, room, main),
        RoomEvent::Configured { actor, .. } if room == main => {
            return lobby::configured(cx, site, room, actor);
        }
        RoomEvent::Changed(nick) if !is_lobby => {
            metadata::follow_presence(cx, site, room, nick);
            moderation::follow_demotion(cx, site, (main, room), nick);
            return moderation::follow_promotion(cx, site, room, nick);
        }
        RoomEvent::Created
        | RoomEvent::ClientLeft { .. }
        | RoomEvent::Ending
        | RoomEvent::Configured { .. }
        | RoomEvent::Changed(_) => return,
        RoomEvent::Left {
            nick,
            occupant,
            kicked_by: Some(actor),
        } if is_lobby => lobby::denied(cx, (main, room), actor, (nick, occupant)),
        RoomEvent::Joined(_) | RoomEvent::Left { .. } if is_lobby => {}
        RoomEvent::Joined(nick) => joined(cx, site, (main, room), nick),
        RoomEvent::Left {
            nick,
            occupant,
            kicked_by,
        } => {
            speakers::left(cx, room, nick, occupant);
            listing::announce(cx, main);
            if kicked_by.is_some() {
                kicked(cx, site, main, occupant);
            }
        }
    }
    breakout::settle(cx, site, main);
}

fn joined(cx: &mut Effects<'_>, site: &Site, (main, room): (BareJid<'_>, BareJid<'_>), nick: &str) {
    let Some(occupant) = muc::find_occupant(cx, room, nick).cloned() else {
        return;
    };
    if muc::find_room(cx, room).is_some_and(|it| it.occupants.len() > 1) {
        let now = cx.now();
        change(cx, room, |it| *it.head.started.get_or_insert(now));
    }
    if site.is_admin(cx, &occupant.address) {
        return polls::greet(cx, site, room, nick);
    }
    if let Some(session) = occupant.session {
        breakout::attend(cx, session, main, nick);
        if site.features.wait_for_host && join::is_host(cx, site, session, &occupant.address) {
            lobby::host_arrived(cx, main);
        }
    }
    moderation::follow_demotion(cx, site, (main, room), nick);
    for greet in [
        moderation::greet,
        polls::greet,
        speakers::greet,
        files::greet,
    ] {
        greet(cx, site, room, nick);
    }
    listing::announce(cx, main);
}

/// Who was kicked must pass the lobby again, and cannot hide in a breakout room.
fn kicked(cx: &mut Effects<'_>, site: &Site, main: BareJid<'_>, occupant: &muc::Occupant) {
    let address = &occupant.address;
    if let Some(session) = occupant.session {
        breakout::forget(cx, session);
    }
    if !site.is_admin(cx, address)
        && muc::affiliation_of(cx, main, address.bare_str()) > Affiliation::None
    {
        muc::change_affiliation(cx, main, address.bare_str(), Affiliation::None, ("", ""));
    }
}

fn ended(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>, main: BareJid<'_>) {
    let Some(ended) = cx.change_state(THIS, |all| all.remove(room)) else {
        return lobby::ended(cx, site, main, room);
    };
    cx.change_state(THIS, |all| {
        let children = ended
            .breakouts
            .keys()
            .map(String::as_str)
            .chain(ended.head.lobby.as_ref().map(|it| it.as_str()));
        children.for_each(|it| drop(all.parents.remove(it)));
    });
    if main != room {
        listing::announce(cx, main);
        breakout::settle(cx, site, main);
    }
}
