//! The *features* of a participant: what it may do, such as recording. Its token names them. Otherwise it gets them when it becomes a
//! moderator: those of the participant who made it one, or else [`DEFAULTS`].

use std::collections::BTreeMap;

use super::state::{change_standing, standing};
use super::{NS, Site, join, main_room, metadata};
use crate::jid::BareJid;
use crate::module::OwnPresence;
use crate::modules::muc::{self, Role};
use crate::router::{Effects, Router, SessionId, TokenClaims};
use crate::stanza::RoutedStanza;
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

pub(super) fn take_token(
    cx: &mut Effects<'_>,
    site: &Site,
    session: SessionId,
    claims: &TokenClaims,
) {
    change_standing(cx, session, |it| {
        it.token = Some((claims.subject.clone(), claims.moderator));
        // A moderator keeps what it was given as one, unless the new token says otherwise.
        it.features = claims
            .features
            .clone()
            .or_else(|| it.features.take().filter(|_| it.is_moderator));
    });
    // A client that resumes with the token for another conference stays in its room, where that token must allow nothing.
    let is_elsewhere = cx.jid_of(session).is_some_and(|jid| {
        let mut rooms = muc::places(cx, &jid).map(|(room, _)| main_room(cx, room));
        rooms.any(|it| {
            it.entity()
                .is_some_and(|it| !join::fits_token(cx, site, (session, &jid), it))
        })
    });
    if is_elsewhere {
        change_standing(cx, session, |it| it.features = Some(BTreeMap::new()));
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
    let (session, is_moderator) = (occupant.session?, occupant.role == Role::Moderator);
    if standing(cx, session).is_some_and(|it| it.is_moderator) == is_moderator
        && !presence.is_joining
    {
        return None;
    }
    let actor = muc::find_occupant(cx, presence.room, presence.actor)
        .and_then(|it| standing(cx, it.session?));
    let granted = actor.and_then(|it| it.features.clone());
    change_standing(cx, session, |it| {
        (it.is_moderator, it.is_promoted) = (is_moderator, is_moderator && !presence.is_joining);
        let by_token = it.token.is_some() && it.features.is_some();
        if !is_moderator {
            it.features = it.features.take().filter(|_| by_token);
            return None;
        }
        if by_token && granted.is_none() {
            return None;
        }
        let defaults = || {
            DEFAULTS
                .into_iter()
                .map(|name| (name.to_owned(), true))
                .collect()
        };
        let features: BTreeMap<String, bool> = granted
            .or_else(|| it.features.take())
            .unwrap_or_else(defaults);
        let features = it.features.insert(features);
        let listed = features
            .iter()
            .map(|(name, value)| element("p").attr("name", name).attr("val", value).empty());
        Some(element("permissions").ns(NS).children(listed))
    })?
}

/// Whether a session has a feature; `None` if it has no features at all.
pub(super) fn allows(router: &Router, session: SessionId, feature: &str) -> Option<bool> {
    Some(standing(router, session)?.features.as_ref()?.get(feature) == Some(&true))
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

/// Whether a session asks the focus for a recording, a stream, a transcription or a phone call that its features do not allow. The focus
/// itself checks only for a moderator.
pub(super) fn exceeds(router: &Router, session: SessionId, stanza: &RoutedStanza) -> bool {
    stanza.children().any(|request| {
        let has = |name, value| {
            request
                .value(name)
                .is_some_and(|it| it.eq_ignore_ascii_case(value))
        };
        let feature = match request.name {
            "jibri" if has("action", "stop") => return false,
            "jibri" if has("recording_mode", "file") => "recording",
            "jibri" if has("recording_mode", "stream") || request.value("streamid").is_some() => {
                "livestreaming"
            }
            "jibri" => "recording",
            "dial" if has("to", "jitsi_meet_transcribe") => "transcription",
            "dial" => "outbound-call",
            _ => return false,
        };
        allows(router, session, feature) == Some(false)
    })
}
