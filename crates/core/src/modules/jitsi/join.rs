//! Who may enter a conference, its lobby or one of its breakout rooms, and with which affiliation.
//! `muc` then checks bans, password and nick.

use super::notice::Rejection;
use super::rules::{claims, rules};
use super::site::{Service, is_health_check};
use super::state::participant_state;
use super::{Request, Site, THIS, auto_lobby, breakout, conference, lobby, main_room, promotions};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::muc::{self, Admission, Affiliation};
use crate::ns;
use crate::router::{Effects, Router, SessionId};

/// Clients know the focus by this nick.
const FOCUS_NICK: &str = "focus";

/// Handles the presence of somebody who is not in the room.
pub(super) fn join(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    service: Service,
    room: BareJid<'_>,
    nick: &str,
) -> Outcome {
    if service == Service::Breakout
        && request.site.is_focus(request.from)
        && muc::find_room(cx, room).is_none()
    {
        return breakout::create(cx, request, room);
    }
    let is_new = service == Service::Conferences && muc::find_room(cx, room).is_none();
    let outcome = match admit(cx, request, service, room, nick) {
        Ok(admission) => muc::route(cx, request.sender, request.stanza, admission),
        Err(refusal) => refusal.answer(request.stanza),
    };
    if is_new && conference(cx, room).is_some() {
        auto_lobby::start(cx, request.site, room);
    }
    outcome
}

/// The refusal after which a client asks the focus again to create the room.
pub(super) fn missing() -> Rejection {
    Rejection::not_allowed("Room creation is restricted", Some("room-does-not-exist"))
}

/// Whether somebody has shown a token, also as a guest who resumed with one, or the password of a
/// participant.
pub(super) fn is_host(router: &Router, site: &Site, session: SessionId, jid: &Jid) -> bool {
    participant_state(router, session).is_some_and(|it| it.token.is_some())
        || jid.domain() == site.domain && !router.is_temporary(session)
}

fn admit(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    service: Service,
    room: BareJid<'_>,
    nick: &str,
) -> Result<Admission, Rejection> {
    let Request {
        site, sender, from, ..
    } = *request;
    if site.is_focus(from) && service != Service::Lobby {
        return Ok(Admission::default());
    }
    if is_health_check(room) {
        return Err(StanzaCondition::ServiceUnavailable.into());
    }
    if nick == FOCUS_NICK
        || site.features.validate_nicks && service != Service::Lobby && !is_plain(nick)
    {
        return Err(Rejection::not_allowed("Invalid resource", None));
    }
    if has_forbidden_wildcard(cx, sender, from) {
        return Err(Rejection::not_allowed(
            "The token must name one room, and its claim sub must not be a wildcard",
            None,
        ));
    }
    let main = main_room(cx, room);
    let main = main.entity().unwrap_or(room);
    if !fits_token(cx, site, (sender, from), main) {
        return Err(Rejection::not_allowed(
            "Room does not match the room from token",
            Some("room-mismatch"),
        ));
    }
    let found = muc::find_room(cx, room).ok_or_else(missing)?;
    if site.is_admin(cx, from) || muc::is_banned(cx, room, from) {
        return Ok(Admission::default());
    }
    if !site.is_person(cx, from) {
        return Ok(Admission {
            affiliation: Affiliation::Member,
            without_password: true,
            beyond_size: true,
        });
    }
    let people = || {
        found
            .occupants
            .values()
            .filter(|it| site.is_person(cx, &it.address))
    };
    // Moderators must be able to enter a full lobby.
    let is_exempt = service == Service::Lobby
        && muc::affiliation_of(cx, room, from.bare_str()) >= Affiliation::Admin;
    if !is_exempt
        && site
            .features
            .max_participants
            .is_some_and(|max| people().count() >= max as usize)
    {
        let full = cx
            .level()
            .temporary_error(StanzaCondition::ServiceUnavailable);
        return Err(full.into());
    }
    if service != Service::Lobby && breakout::is_taken(cx, main, nick, sender) {
        return Err(StanzaCondition::Conflict.into());
    }
    match service {
        Service::Conferences => admit_to_conference(cx, request, room),
        Service::Breakout if !breakout::may_enter(cx, request, main) => {
            Err(Rejection::not_allowed("Enter the main room first", None))
        }
        _ => Ok(Admission::default()),
    }
}

fn admit_to_conference(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
) -> Result<Admission, Rejection> {
    let Request {
        site,
        sender,
        from,
        stanza,
    } = *request;
    let features = &site.features;
    let is_host = is_host(cx, site, sender, from);
    let lacks_host =
        features.wait_for_host && conference(cx, room).is_none_or(|it| !it.head.had_host);
    if lacks_host && !is_host {
        return Err(lobby::wait_for_host(cx, site, room));
    }
    auto_lobby::follow_token(cx, site, room, sender);
    let token = participant_state(cx, sender)
        .and_then(|it| it.token.as_ref())
        .filter(|_| features.token_affiliation);
    let affiliation = match token {
        Some((_, false)) if promotions::tokens_decide(cx, site) => Affiliation::Member,
        _ if features.all_moderators
            || features.wait_for_host && features.hosts_are_moderators && is_host =>
        {
            Affiliation::Owner
        }
        Some((_, true)) => Affiliation::Owner,
        Some((_, false)) => Affiliation::Member,
        None => Affiliation::None,
    };
    let settings = &muc::find_room(cx, room).ok_or_else(missing)?.settings;
    if !settings.members_only {
        return Ok(Admission {
            affiliation,
            ..Admission::default()
        });
    }
    let passed = Admission {
        affiliation: affiliation.max(Affiliation::Member),
        without_password: true,
        beyond_size: false,
    };
    let x = stanza.children().find(|it| it.is("x", ns::MUC));
    let has_password = !settings.password.is_empty()
        && x.and_then(|it| it.text_of("password")).as_ref() == Some(&settings.password);
    let is_member = muc::affiliation_of(cx, room, from.bare_str()) >= Affiliation::Member;
    let has_name = stanza
        .children()
        .any(|it| it.is("nick", ns::NICK) && !it.text().is_empty());
    match cx
        .state(THIS)
        .get(room)
        .and_then(|it| it.head.lobby.as_ref())
    {
        _ if has_password || lacks_host || is_member => Ok(passed),
        _ if auto_lobby::bypasses(cx, sender) => Ok(passed),
        // Nobody can be asked for a name that a token forbids.
        Some(_) if !has_name && !claims(cx, sender).name_is_readonly => Err(lobby::name_required()),
        Some(lobby) => Err(lobby::refusal(lobby, false)),
        None => Err(StanzaCondition::RegistrationRequired.into()),
    }
}

/// Whether the claims `room` and `sub` of the sender's token, if it has one, name this conference.
pub(super) fn fits_token(
    router: &Router,
    site: &Site,
    (sender, from): (SessionId, &Jid),
    room: BareJid<'_>,
) -> bool {
    let subject = participant_state(router, sender)
        .and_then(|it| it.token.as_ref())
        .filter(|_| site.features.verify_subject);
    let fits = |(subject, _): &(String, bool)| {
        subject == "*" || subject == site.tenant(router, room).unwrap_or(&site.domain)
    };
    muc::may_know(router, from, room)
        && subject.is_none_or(fits)
        && !has_forbidden_wildcard(router, sender, from)
}

/// Whether the sender's token is valid for all rooms or all tenants, although the rules forbid
/// that.
fn has_forbidden_wildcard(router: &Router, sender: SessionId, from: &Jid) -> bool {
    let token = participant_state(router, sender).and_then(|it| it.token.as_ref());
    let room = || {
        router
            .account(from.entity()?)?
            .temporary
            .as_ref()?
            .room
            .as_ref()
    };
    rules(router).token_no_wildcard
        && token.is_some_and(|(subject, _)| subject == "*" || room().is_none())
}

fn is_plain(nick: &str) -> bool {
    !nick.starts_with('_')
        && nick
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'_')
}
