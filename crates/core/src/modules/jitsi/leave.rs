//! Answers a program that leaves a room which it is not in.
//!
//! After its session has expired, jicofo leaves its rooms before it joins them again, and Smack
//! waits 15 s for each confirmation. XEP-0045 defines no answer for this case. An error would make
//! the following join fail.

use super::Site;
use crate::module::{Envelope, Outcome};
use crate::modules::muc;
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The presence that the program would get if it were an occupant. `None` for all other stanzas.
pub(super) fn answer(router: &Router, site: &Site, envelope: &Envelope<'_>) -> Option<Outcome> {
    let stanza = envelope.stanza;
    let is_leave = stanza.kind == Kind::Presence
        && router.level() >= Level::ANSWERED_LEAVES
        && stanza.stanza_type().as_deref() == Some("unavailable");
    if !is_leave {
        return None;
    }

    let has_rooms = site.breweries == envelope.domain
        || site
            .service_at(router, envelope.domain)
            .is_some_and(|it| !it.is_component());
    let (from, to) = has_rooms.then(|| stanza.parties())??;
    let is_program = site.accounts.iter().any(|it| it == from.bare_str());
    if !is_program || to.resource().is_none() || muc::nick_of(router, &from, to.entity()?).is_some()
    {
        return None;
    }

    let id = stanza.id();
    let mut attributes = vec![
        ("from", to.as_str()),
        ("to", from.as_str()),
        ("type", "unavailable"),
    ];
    attributes.extend(id.as_deref().map(|id| ("id", id)));

    let item = element("item")
        .attr("affiliation", "none")
        .attr("role", "none");
    let own = element("status").attr("code", 110);
    let payload = element("x")
        .ns(ns::MUC_USER)
        .child(item.empty() + own.empty());
    let presence = RoutedStanza::made(Kind::Presence, &attributes, &payload);
    Some(Outcome::Reply(presence))
}
