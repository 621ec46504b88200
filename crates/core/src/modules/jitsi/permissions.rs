//! The *features* of a participant: what it may do, such as recording. Its token names them.
//! Otherwise it gets them when it becomes a moderator: those of the participant who made it one, or
//! else [`DEFAULTS`].

use std::collections::BTreeMap;

use super::state::{OwnFeatures, ParticipantState, change_participant_state, participant_state};
use super::{NS, Request, Site, conference, join, main_room, metadata, promotions};
use crate::jid::BareJid;
use crate::module::OwnPresence;
use crate::modules::muc::{self, Role};
use crate::router::{Added, Effects, Level, Router, SessionId, TokenClaims};
use crate::tag::Child;
use crate::xml::{Xml, element};

const DEFAULTS: [&str; 9] = [
    "livestreaming",
    "recording",
    "transcription",
    "outbound-call",
    "create-polls",
    "send-groupchat",
    "flip",
    "live-translation",
    "live-translation-subscribe",
];
/// A further default, from [`Level::JITSI_CHAT`] on.
pub(super) const PRIVATE_CHAT: &str = "send-private-message";

pub(super) fn take_token(
    cx: &mut Effects<'_>,
    site: &Site,
    session: SessionId,
    claims: &TokenClaims,
) {
    let level = cx.level();
    change_participant_state(cx, session, |it| {
        if let Some(before) = it.before_grant.get_mut(level) {
            *before = (claims.features.is_none() && it.is_moderator).then_some(OwnFeatures(None));
        }
        it.token = Some((claims.subject.clone(), claims.moderator));
        // A moderator keeps what it was given as one, unless the new token says otherwise.
        it.features = claims
            .features
            .clone()
            .or_else(|| it.features.take().filter(|_| it.is_moderator));
    });
    // A client that resumes with the token for another conference stays in its room, where that
    // token must allow nothing.
    let is_elsewhere = cx.jid_of(session).is_some_and(|jid| {
        let mut rooms = muc::places(cx, &jid).map(|(room, _)| main_room(cx, room));
        rooms.any(|it| {
            it.entity()
                .is_some_and(|it| !join::fits_token(cx, site, (session, &jid), it))
        })
    });
    if is_elsewhere {
        change_participant_state(cx, session, |it| {
            (it.features, it.before_grant) = (Some(BTreeMap::new()), Added::default());
        });
    }
}

/// Follows the role of an occupant. Returns its features if it has just got them.
pub(super) fn announce(
    cx: &mut Effects<'_>,
    site: &Site,
    presence: &OwnPresence<'_>,
) -> Option<Xml> {
    let occupant = muc::find_occupant(cx, presence.room, presence.nick)
        .filter(|it| !site.is_admin(cx, &it.address))?;
    let session = occupant.session?;
    let is_moderator = occupant.role == Role::Moderator;
    if participant_state(cx, session).is_some_and(|it| it.is_moderator) == is_moderator
        && !presence.is_joining
    {
        return None;
    }
    let actor = muc::find_occupant(cx, presence.room, presence.actor)
        .and_then(|it| participant_state(cx, it.session?));
    let granted = actor.and_then(|it| it.features.clone());
    let fallback = is_moderator.then(|| without_grantor(cx, site, presence.room, session));
    let level = cx.level();
    change_participant_state(cx, session, |it| {
        if let Some(is_demoted) = it.is_demoted.get_mut(level) {
            *is_demoted = it.is_moderator && !is_moderator;
        }
        (it.is_moderator, it.is_promoted) = (is_moderator, is_moderator && !presence.is_joining);
        let by_token = it.token.is_some() && it.features.is_some();
        if !is_moderator {
            it.features = it.features.take().filter(|_| by_token);
            if let Some(own) = it.before_grant.get_mut(level).and_then(Option::take) {
                it.features = own.0;
            }
            return None;
        }
        if by_token && granted.is_none() {
            return None;
        }
        if let Some(before @ None) = it.before_grant.get_mut(level) {
            *before = Some(OwnFeatures(it.features.clone().filter(|_| by_token)));
        }

        let features: BTreeMap<String, bool> =
            granted.or_else(|| it.features.take()).or(fallback)?;
        let features = it.features.insert(features);
        let listed = features
            .iter()
            .map(|(name, value)| element("p").attr("name", name).attr("val", value).empty());
        Some(element("permissions").ns(NS).children(listed))
    })?
}

/// The features of a moderator whose token names none, if the one who has promoted it is unknown.
/// A promotion in its absence must not give it more than the tokens of the other moderators allow.
fn without_grantor(
    router: &Router,
    site: &Site,
    room: BareJid<'_>,
    session: SessionId,
) -> BTreeMap<String, bool> {
    let token = participant_state(router, session).and_then(|it| it.token.as_ref());
    let is_entitled = matches!(token, Some((_, true))) || !router.is_temporary(session);
    let mut features = defaults(router.level());
    if is_entitled || !promotions::tokens_decide(router, site) {
        return features;
    }

    let main = main_room(router, room);
    let attendees = main
        .entity()
        .and_then(|it| conference(router, it))
        .into_iter()
        .flat_map(|it| it.attendees.values());
    let moderators: Vec<_> = attendees
        .filter(|it| participant_state(router, **it).is_some_and(|it| it.is_moderator))
        .collect();
    for (name, is_on) in &mut features {
        *is_on = moderators
            .iter()
            .any(|it| allows(router, **it, name) == Some(true));
    }
    features
}

/// Whether a session has a feature; `None` if it has no features at all.
pub(super) fn allows(router: &Router, session: SessionId, feature: &str) -> Option<bool> {
    Some(
        participant_state(router, session)?
            .features
            .as_ref()?
            .get(feature)
            == Some(&true),
    )
}

/// Whether a session may do something that moderators can restrict to those with a feature.
pub(super) fn passes(
    router: &Router,
    session: SessionId,
    room: BareJid<'_>,
    restriction: &str,
    feature: &str,
) -> bool {
    metadata::member(router, room, "permissions", restriction).as_deref() != Some("true")
        || allows(router, session, feature) == Some(true)
}

/// Whether somebody asks the focus for a recording, a stream, a transcription or a call without
/// the right to it. The focus itself checks at most for a moderator.
pub(super) fn exceeds(router: &Router, request: &Request<'_>, room: BareJid<'_>) -> bool {
    request.stanza.children().any(|payload| {
        let Some(feature) = needed_feature(&payload, router.level()) else {
            return false;
        };
        let stops = payload.name == "jibri" && has(&payload, "action", "stop");
        if router.level() < Level::FOCUS_REQUEST_FILTER {
            return !stops && allows(router, request.sender, feature) == Some(false);
        }

        let occupant = muc::nick_of(router, request.from, room)
            .and_then(|nick| muc::find_occupant(router, room, nick));
        let participant_state = participant_state(router, request.sender);
        let grants = |it: &BTreeMap<String, bool>| it.get(feature) == Some(&true);
        if occupant.is_some_and(|it| it.role == Role::Moderator) {
            // The defaults do not list video calls by SIP, but only a token can forbid those.
            let features = participant_state.and_then(|it| it.features.as_ref());
            // The moderator may have got them before the level rose.
            let usual = [router.level(), Level::FOCUS_REQUEST_FILTER].map(defaults);
            !stops && features.is_some_and(|it| !grants(it) && !usual.contains(it))
        } else {
            // What it has got as the moderator of another room does not count here.
            !participant_state
                .and_then(token_features)
                .is_some_and(grants)
        }
    })
}

fn token_features(participant_state: &ParticipantState) -> Option<&BTreeMap<String, bool>> {
    participant_state.token.as_ref()?;
    let own = participant_state
        .before_grant
        .as_ref()
        .map_or(&participant_state.features, |it| &it.0);
    own.as_ref()
}

/// The feature that a request to the focus needs, if any.
fn needed_feature(payload: &Child<'_>, level: Level) -> Option<&'static str> {
    // The focus ignores the mode of a request with a SIP address.
    let is_sip = || {
        level >= Level::FOCUS_REQUEST_FILTER
            && payload
                .value("sipaddress")
                .is_some_and(|it| !it.trim().is_empty())
    };
    Some(match payload.name {
        "jibri" if is_sip() => "sip-outbound-call",
        "jibri" if has(payload, "recording_mode", "file") => "recording",
        "jibri"
            if has(payload, "recording_mode", "stream") || payload.value("streamid").is_some() =>
        {
            "livestreaming"
        }
        "jibri" => "recording",
        "dial" if has(payload, "to", "jitsi_meet_transcribe") => "transcription",
        "dial" => "outbound-call",
        _ => return None,
    })
}

fn has(payload: &Child<'_>, name: &str, value: &str) -> bool {
    payload
        .value(name)
        .is_some_and(|it| it.eq_ignore_ascii_case(value))
}

fn defaults(level: Level) -> BTreeMap<String, bool> {
    DEFAULTS
        .into_iter()
        .chain((level >= Level::JITSI_CHAT).then_some(PRIVATE_CHAT))
        .map(|name| (name.to_owned(), true))
        .collect()
}
