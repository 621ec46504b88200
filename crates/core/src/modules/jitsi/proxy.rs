//! Requests to the focus, which clients send to `focus.<domain>`.
//!
//! The focus gets a request from `focus.<domain>/<full JID of the sender>`, and decides by that JID
//! who is logged in. Its answer takes the same way back, so the proxy has no state.

use super::site::{Service, is_health_check};
use super::{REFUSED, Request, Site, THIS};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::router::{Effects, Router};
use crate::stanza::{Kind, RoutedStanza};

const FOCUS: &str = "http://jitsi.org/protocol/focus";

/// Refuses a request for a conference in a room that is none, on whichever way it goes to the
/// focus. The focus would enter any room and leave it again, also the one in which it learns of the
/// videobridges.
pub(super) fn guard(router: &Router, site: &Site, stanza: &RoutedStanza) -> Option<Outcome> {
    if stanza.kind != Kind::Iq
        || !stanza.answerable
        || !stanza
            .payload()
            .is_some_and(|(name, it)| name == "conference" && it.as_deref() == Some(FOCUS))
    {
        return None;
    }
    let text = stanza
        .payload_attribute("room")
        .unwrap_or_default()
        .to_ascii_lowercase();
    // The focus normalises the JID, which could make a separator of another character.
    let is_plain = |room: &BareJid<'_>| {
        room.as_str() == text
            && !room.local().is_empty()
            && !room.local().contains(['\u{ff0f}', '\u{ff20}', '\u{fe6b}'])
    };
    let is_conference = BareJid::of(&text).filter(is_plain).is_some_and(|room| {
        match site.service_at(router, room.domain()) {
            Some(Service::Conferences) => !is_health_check(room),
            Some(Service::Breakout) => router.state(THIS).parents.contains_key(room.as_str()),
            _ => false,
        }
    });
    (!is_conference).then_some(Outcome::Error(StanzaCondition::NotAllowed))
}

/// Passes a request on to the focus, or its answer to the JID in `resource`.
pub(super) fn pass(cx: &mut Effects<'_>, request: &Request<'_>, resource: Option<&str>) -> Outcome {
    let Request {
        site,
        sender,
        from,
        stanza,
    } = *request;
    let proxy = site.domain_of(Service::Focus);
    let route = match (stanza.kind, resource) {
        (Kind::Presence, _) => return Outcome::Discarded,
        (Kind::Message, _) => return Outcome::Error(StanzaCondition::FeatureNotImplemented),
        (Kind::Iq, None) if stanza.answerable => Jid::from_normalized(&format!("{proxy}/{from}"))
            .ok()
            .zip(focus(cx, site))
            .map(|(from, to)| (from.to_string(), to)),
        (Kind::Iq, Some(asker)) if !stanza.answerable && site.is_focus(from) => {
            Jid::from_normalized(asker).ok().map(|to| (proxy, to))
        }
        (Kind::Iq, _) => None,
    };
    let Some((from, to)) = route else {
        return Outcome::Error(REFUSED);
    };
    let passed = stanza.readdressed(&from, to.as_str());
    match cx.session_of(&to, &passed) {
        Some(session) => cx.deliver(sender, session, passed),
        None => Outcome::Error(REFUSED),
    }
}

/// Brings the error for a request that the focus has never confirmed back to its sender.
pub(super) fn return_error(cx: &mut Effects<'_>, error: &RoutedStanza) -> Option<bool> {
    let proxy = cx.state(THIS).site.as_ref()?.domain_of(Service::Focus);
    let to = error.to()?;
    let asker = Jid::from_normalized(to.strip_prefix(&proxy)?.strip_prefix('/')?).ok()?;
    let error = error.readdressed(&proxy, asker.as_str());
    let session = cx.session_of(&asker, &error);
    if let Some(session) = session {
        cx.send(session, error);
    }
    Some(session.is_some())
}

/// The full JID of a session of the focus, if possible of one with a stream.
fn focus(router: &Router, site: &Site) -> Option<Jid> {
    let sessions = router
        .user(&site.focus)?
        .sessions
        .values()
        .filter_map(|id| router.session(*id));
    sessions
        .max_by_key(|it| (router.is_reachable(it), it.since))
        .map(|it| it.name.clone())
}
