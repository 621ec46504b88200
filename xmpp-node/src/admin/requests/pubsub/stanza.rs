//! Writes an order as a client's request, so that its payload passes the checks of a stream, and it
//! takes turns in a large node.

use xmpp_core::framer::{Frame, Framer, Limits};
use xmpp_core::jid::Jid;
use xmpp_core::modules::pubsub::{Action, Order};
use xmpp_core::ns;
use xmpp_core::stanza::Stanza;
use xmpp_core::xml::{element, stream_header};
use xmpp_node_api::admin::AdminError;

use crate::admin::requests::sending::errors::invalid;

/// A request that reaches as many subscribers as the order.
pub(super) fn equivalent(order: &Order, from: &Jid, limits: Limits) -> Result<Stanza, AdminError> {
    let payload = match &order.action {
        Action::Publish { payload, .. } => Some(payload.as_str()),
        Action::Set { .. } | Action::Remove | Action::Retract { .. } => None,
    };
    let parts: [&str; 6] = [
        &stream_header(ns::CLIENT).start_tag(),
        "<iq type='set' id='api'><pubsub xmlns='http://jabber.org/protocol/pubsub'>",
        &element("publish").attr("node", &order.node).start_tag(),
        "<item>",
        payload.unwrap_or_default(),
        "</item></publish></pubsub></iq>",
    ];

    let mut framer = Framer::new(limits).portable();
    framer.limit_elements();
    framer.buffer().extend_from_slice(parts.concat().as_bytes());
    let frame = framer.next_frame().and_then(|_header| framer.next_frame());
    let stanza = match frame.map_err(|it| invalid("xml", it))? {
        Some(Frame::Element(it)) => {
            Stanza::parse(&it, None, ns::CLIENT, from.domain()).map_err(|it| invalid("xml", it))?
        }
        _ => None,
    };

    let mut stanza = stanza
        .filter(|stanza| payload.is_none_or(|it| is_one_element(stanza, it)))
        .ok_or_else(|| {
            invalid("xml", "must be one XML element with an xmlns attribute")
                .with_fix("wrap the content, as in <note xmlns='urn:example:note'>text</note>")
        })?;
    stanza.from = Some(from.clone());
    stanza.to = Jid::parse(&order.service).ok();
    Ok(stanza)
}

/// The element of a whole document. Most files begin with a declaration, which no stanza may have.
pub(super) fn without_declaration(document: &str) -> &str {
    let text = document.trim_start_matches('\u{feff}').trim();
    let declaration = text.strip_prefix("<?xml");
    let rest = declaration
        .filter(|it| it.starts_with(|it: char| it.is_ascii_whitespace()))
        .and_then(|it| it.split_once("?>"));
    rest.map_or(text, |(_, element)| element.trim_start())
}

fn is_one_element(stanza: &Stanza, payload: &str) -> bool {
    let routed = stanza.to_routed();
    let pubsub = routed.children().next();
    let first = std::iter::successors(pubsub, |it| it.children().next()).nth(3);
    first.is_some_and(|it| it.whole == payload && it.value("xmlns").is_some())
}
