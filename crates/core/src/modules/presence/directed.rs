//! Directed presence (RFC 6121, 4.6): the JIDs without a subscription that know of a client, such
//! as its nicks in remote rooms.

use std::ops::Bound;

use super::{Client, MAX_DIRECTED_JIDS, MAX_DIRECTED_JIDS_OF_ANONYMOUS, THIS};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::roster;
use crate::router::{Effects, Router, SessionId};
use crate::stanza::RoutedStanza;

/// The JIDs to which a client has sent available presence.
pub(in crate::modules) fn directed(
    router: &Router,
    session: SessionId,
) -> impl Iterator<Item = &str> {
    let state = router.session_state(THIS, session).into_iter();
    state.flat_map(|it| it.directed.keys()).map(String::as_str)
}

/// The JIDs among a bare JID and its resources to which a client has sent available presence.
pub(in crate::modules) fn directed_by<'a>(
    router: &'a Router,
    session: SessionId,
    bare: &'a str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let state = router.session_state(THIS, session).into_iter();
    let start = (Bound::Included(bare), Bound::Unbounded);
    let later = state.flat_map(move |it| it.directed.range::<str, _>(start));
    later
        .map(|(jid, ())| jid.as_str())
        .take_while(move |jid| jid.starts_with(bare))
        .filter(move |jid| jid.split('/').next() == Some(bare))
}

/// Like [`directed_by`], for all clients of a user.
pub(in crate::modules) fn directed_to<'a>(
    router: &'a Router,
    user: BareJid<'_>,
    bare: &'a str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let sessions = router.sessions_of(user).into_iter();
    sessions.flat_map(move |it| directed_by(router, it, bare))
}

/// Forgets that a client has sent presence to a bare JID and its resources.
pub(in crate::modules) fn forget_directed(cx: &mut Effects<'_>, session: SessionId, bare: &str) {
    cx.change_session(THIS, session, |state| {
        state.take_directed(|jid| jid.split('/').next() == Some(bare))
    });
}

/// Records a directed presence, which is then routed like other stanzas.
pub(super) fn record(
    cx: &mut Effects<'_>,
    (session, client): Client<'_>,
    to: &str,
    stanza: &RoutedStanza,
) -> Result<(), StanzaCondition> {
    let Some((user, state)) = client.entity().zip(cx.session_state(THIS, session)) else {
        return Ok(());
    };
    let bare = to.split('/').next().unwrap_or_default();
    // Routing refuses it. When the session ends, nothing would show any more that its user was
    // anonymous.
    if cx.is_anonymous(user) && cx.is_remote(bare.rsplit('@').next().unwrap_or(bare)) {
        return Ok(());
    }
    let max = if cx.is_anonymous(user) {
        MAX_DIRECTED_JIDS_OF_ANONYMOUS
    } else {
        MAX_DIRECTED_JIDS
    };
    // While the client itself is not available, only JIDs that got directed presence are told when
    // it goes (RFC 6121, 4.6.3).
    let covered = state.availability.is_some() && roster::is_subscribed(cx, bare, user);
    match stanza.stanza_type().as_deref() {
        None if covered || state.directed.contains_key(to) => {}
        None if state.directed.len() >= max => {
            return Err(cx.exceeds(
                "This client has sent directed presence to the maximum number of recipients",
            ));
        }
        None => {
            cx.claim_for(THIS, user, 1)?;
            cx.change_session(THIS, session, |it| it.directed.insert(to.to_owned(), ()));
        }
        Some("unavailable") => drop(cx.change_session(THIS, session, |it| it.directed.remove(to))),
        Some("error") => {}
        // Only a probe is left, below `Level::CLIENT_PROBES`.
        Some(_) => return Err(StanzaCondition::BadRequest),
    }
    Ok(())
}
