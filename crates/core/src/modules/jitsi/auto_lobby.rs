//! Lobbies that the server opens when a conference starts or when a token asks for one, and the
//! tokens that bypass a lobby.
//!
//! Such a lobby keeps its conference while somebody waits in it, because the focus leaves a
//! conference that nobody enters.

use super::rules::{claims, rules};
use super::state::participant_state;
use super::{Site, breakout, lobby};
use crate::jid::BareJid;
use crate::modules::muc;
use crate::router::{Effects, Router, SessionId};

/// Opens the lobby of a conference that was just created, if the rules say so.
pub(super) fn start(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>) {
    if rules(cx).starts_with_lobby() && site.is_conference(cx, room) {
        open(cx, site, room);
    }
}

/// Opens or closes the lobby as the token of a newcomer asks.
pub(super) fn follow_token(
    cx: &mut Effects<'_>,
    site: &Site,
    room: BareJid<'_>,
    session: SessionId,
) {
    let rules = rules(cx);
    let claims = claims(cx, session);
    if rules.token_lobby_on_demand && claims.needs_lobby {
        if lobby::lobby_of(cx, room).is_none() {
            open(cx, site, room);
        }
    } else if rules.token_lobby_autostart && claims.disables_autostart && has_first_lobby(cx, room)
    {
        muc::configure(cx, room, |it| it.members_only = false);
    }
}

/// Whether the token of a session bypasses the lobby.
pub(super) fn bypasses(router: &Router, session: SessionId) -> bool {
    let rules = rules(router);
    let claims = claims(router, session);
    let has_token = || participant_state(router, session).is_some_and(|it| it.token.is_some());
    rules.token_lobby_bypass && claims.bypasses_lobby
        || rules.token_lobby_on_demand && !claims.needs_lobby && has_token()
}

fn open(cx: &mut Effects<'_>, site: &Site, room: BareJid<'_>) {
    // If there is no space for a lobby, the conference must still keep newcomers out.
    if !lobby::open(cx, site, room) {
        lobby::keep_attendees(cx, room);
    }
    muc::configure(cx, room, |it| it.members_only = true);
    breakout::settle(cx, site, room);
}

/// Whether the conference still has the lobby with which it was created. No token closes one that a
/// moderator has opened later.
fn has_first_lobby(cx: &Effects<'_>, room: BareJid<'_>) -> bool {
    let created = |room: BareJid<'_>| Some(muc::find_room(cx, room)?.created);
    let lobby = lobby::lobby_of(cx, room);
    let opened = lobby.as_ref().and_then(|it| created(it.entity()?));
    opened.is_some() && opened == created(room)
}
