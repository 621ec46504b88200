//! A gateway manages the bookmarks and read markers of JIDs at its own domain (XEP-0356, 6).
//!
//! The gateway cannot choose the settings of these nodes, which would reveal or displace other
//! items.

use std::collections::BTreeSet;

use super::config::Config;
use super::{PUBSUB, Request, bookmarks, directory, dispatch, markers, with_request};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Iq, Outcome, Target};
use crate::router::{Effects, Router, SessionId};
use crate::stanza::RoutedStanza;
use crate::tag::Child;
use crate::xml::{Xml, element};

/// Answers, at once, a request that the gateway with this session and domain makes for `owner`.
pub(in crate::modules) fn serve_gateway(
    cx: &mut Effects<'_>,
    (sender, domain): (SessionId, &str),
    owner: BareJid<'_>,
    stanza: &RoutedStanza,
) -> Outcome {
    if !stanza.has_child("pubsub", PUBSUB) {
        return FORBIDDEN;
    }

    let kind = stanza.stanza_type().unwrap_or_default();
    let iq = Iq {
        sender,
        domain: owner.domain(),
        target: Target::Own(owner),
        request: (&kind, "pubsub", PUBSUB),
        stanza,
    };
    with_request(cx, &iq, |cx, request| {
        serve(cx, domain, request).or(Some(FORBIDDEN))
    })
    .unwrap_or(Outcome::Error(StanzaCondition::ServiceUnavailable))
}

/// `None` if the gateway may not make the request.
fn serve(cx: &mut Effects<'_>, domain: &str, request: &Request<'_>) -> Option<Outcome> {
    let action = request.action()?;
    let node = action.value("node")?;
    let is_own = |item: Child<'_>| item.value("id").is_some_and(|id| is_at(domain, &id));
    if !action.children().all(is_own) {
        return None;
    }

    match (request.iq.request.0, action.name, &*node) {
        ("get", "items", bookmarks::NODE) => Some(read_bookmarks(cx, domain, request, &action)),
        ("set", "retract", bookmarks::NODE) => dispatch(cx, request),
        ("set", "publish" | "create", bookmarks::NODE | markers::NODE)
            if keeps_defaults(cx, request, &node) =>
        {
            markers::intercept(cx, request).or_else(|| dispatch(cx, request))
        }
        _ => None,
    }
}

/// Whether a node that the request creates gets the default settings.
fn keeps_defaults(router: &Router, request: &Request<'_>, node: &str) -> bool {
    let is_default = |form: Child<'_>| {
        let are_options = form.name == "publish-options";
        let wanted = Config::for_node(node).changed(router.level(), node, Some(&form), are_options);
        wanted.is_ok_and(|it| it.without_disclosures() == Config::for_node(node))
    };

    let forms = ["publish-options", "configure"].map(|it| request.payload.child(it));
    directory(router, request.owner).node(node).is_some()
        || forms.into_iter().flatten().all(is_default)
}

fn read_bookmarks(
    cx: &mut Effects<'_>,
    domain: &str,
    request: &Request<'_>,
    action: &Child<'_>,
) -> Outcome {
    bookmarks::adopt(cx, request.owner);
    let ids: BTreeSet<_> = action.children().filter_map(|it| it.value("id")).collect();
    let is_wanted = |id: &str| is_at(domain, id) && (ids.is_empty() || ids.contains(id));

    let node = directory(cx, request.owner).node(bookmarks::NODE);
    let items = node
        .into_iter()
        .flat_map(|it| &it.items)
        .filter(|it| is_wanted(&it.id));
    let items = items.filter_map(|it| {
        let payload = Xml::checked(it.inline()?);
        Some(element("item").attr("id", &it.id).child(payload))
    });
    let list = element("items")
        .attr("node", bookmarks::NODE)
        .children(items);

    match cx.has_space_for_reply(request.iq.sender, list.len() as u64) {
        true => Outcome::Result(element("pubsub").ns(PUBSUB).child(list)),
        false => Outcome::Error(cx.reply_exceeds()),
    }
}

fn is_at(domain: &str, id: &str) -> bool {
    Jid::from_normalized(id).is_ok_and(|it| it.domain() == domain)
}

const FORBIDDEN: Outcome = Outcome::Explained(
    StanzaCondition::Forbidden,
    "A gateway may only manage bookmarks and publish read markers for its own domain, with the default node settings",
);
