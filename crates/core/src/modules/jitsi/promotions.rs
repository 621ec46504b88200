//! Lets tokens decide who moderates, with the feature `token_affiliation`.
//!
//! The focus reads no token. It makes every authenticated participant an owner or, without
//! authentication, the first one. Such a request succeeds without effect, since the focus would log
//! a warning for each error. Moderators can still promote whom they want.

use super::state::participant_state;
use super::{Request, Site, join, main_room, rules};
use crate::jid::{BareJid, Jid};
use crate::module::Outcome;
use crate::modules::muc::{self, Admission};
use crate::ns;
use crate::router::{Effects, Router, SessionId};
use crate::tag::Child;
use crate::xml::{Xml, element};

/// Whether only tokens and moderators can make a moderator.
pub(super) fn tokens_decide(router: &Router, site: &Site) -> bool {
    let features = &site.features;
    features.token_affiliation && rules::has_tokens(router) && !features.all_moderators
}

/// Handles a request of the focus with these items, if a token contradicts one of them.
pub(super) fn overrule(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
    room: BareJid<'_>,
    items: &[Child<'_>],
) -> Option<Outcome> {
    let Request {
        site,
        sender,
        from,
        stanza,
    } = *request;
    if !tokens_decide(cx, site) || !site.is_focus(from) {
        return None;
    }

    let is_kept =
        |item: &&Child<'_>| !promotes(item) || may_moderate(cx, site, room, item) == Some(true);
    let kept: Vec<_> = items.iter().filter(is_kept).collect();
    if kept.len() == items.len() {
        return None;
    }
    if kept.is_empty() {
        return Some(Outcome::Result(Xml::default()));
    }

    let query = element("query")
        .ns(ns::MUC_ADMIN)
        .children(kept.iter().map(|it| Xml::checked(it.whole)));
    let rest = stanza.with_content(from.as_str(), room.as_str(), [&query, ""]);
    Some(muc::route(cx, sender, &rest, Admission::default()))
}

fn promotes(item: &Child<'_>) -> bool {
    matches!(
        item.value("affiliation").as_deref(),
        Some("owner" | "admin")
    ) || item.value("role").as_deref() == Some("moderator")
}

/// Whether the user in an item has a password, or the token of a moderator of this conference.
/// Guests have neither; otherwise a participant could become a moderator by omitting the token.
fn may_moderate(router: &Router, site: &Site, room: BareJid<'_>, item: &Child<'_>) -> Option<bool> {
    let jid = match item.value("jid") {
        Some(jid) => Jid::from_normalized(&jid).ok()?,
        None => muc::find_occupant(router, room, &item.value("nick")?)?
            .address
            .clone(),
    };
    let account = router.account(jid.entity()?)?;
    let main = main_room(router, room);
    let main = main.entity()?;

    let has_token = |session: &SessionId| {
        let token = participant_state(router, *session).and_then(|it| it.token.as_ref());
        matches!(token, Some((_, true))) && join::fits_token(router, site, (*session, &jid), main)
    };
    Some(!account.is_temporary() || account.sessions.values().any(has_token))
}
