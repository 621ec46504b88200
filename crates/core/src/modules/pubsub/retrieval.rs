//! The answers of the service that may need rows of the store: items, and a last item.

use super::access::{admit, readable};
use super::{Node, NodeId, serves, state};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::erasure;
use crate::modules::pep::directory::Item;
use crate::modules::pep::notifications::{EVENT, delay};
use crate::modules::pep::reading::{self, LAST, Rows};
use crate::modules::pep::{PUBSUB, PepError};
use crate::router::{Effects, Router, SessionId, checksum};
use crate::stanza::RoutedStanza;
use crate::xml::{Xml, element};

/// Answers from the present state, which may have changed since the request.
pub(super) fn from_service(
    router: &Router,
    request: &RoutedStanza,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let (to, reader, request) = reading::parts(request)?;
    let service = to.domain();
    admit(router, service)?;
    if !serves(router, service) {
        return Err(StanzaCondition::ServiceUnavailable.into());
    }

    let items = request.child("items");
    let action = items.as_ref().unwrap_or(&request);
    let name = action.value("node").unwrap_or_default();
    let id = NodeId {
        service,
        name: &name,
    };
    let node = readable(router, id, &reader)?;
    if request.name == LAST {
        // The subscriber gets any later item as an event, which must not be repeated or overtaken.
        return match request.value("item").as_deref() == newest(router, id).as_deref() {
            true => last_item(router, node, id, rows),
            false => Err(StanzaCondition::ItemNotFound.into()),
        };
    }

    let shown = node.items().iter().filter(|it| is_shown(router, it));
    let publisher = node.shown_publisher();
    let list = reading::listed(router.level(), shown, &request, action, |it| {
        reading::item(&it.id, publisher(it.publisher()), payload(node, it, rows))
    })?;
    Ok(element("pubsub").ns(PUBSUB).child(list))
}

/// Sends the last item of a node to a JID that the session serves.
pub(super) fn send_last(cx: &mut Effects<'_>, session: SessionId, to: &str, id: NodeId<'_>) {
    let request = reading::last_item_request(to, id.service, id.name, newest(cx, id));
    let outcome = reading::begin(cx, from_service, session, &request);
    reading::send(cx, session, &request, outcome);
}

/// Identifies the latest publication that a node has.
fn newest(router: &Router, id: NodeId<'_>) -> Option<String> {
    Some(checksum(state::node(router, id)?.items().last()?).to_string())
}

/// The content of the message with the last item (XEP-0060, 6.1.7).
fn last_item(
    router: &Router,
    node: &Node,
    id: NodeId<'_>,
    rows: &mut Rows<'_>,
) -> Result<Xml, PepError> {
    let last = node.items().last().filter(|it| is_shown(router, it));
    let last = last.ok_or(StanzaCondition::ItemNotFound)?;
    let payload = node
        .config()
        .sends_payloads
        .then(|| payload(node, last, rows));

    let publisher = node.shown_publisher()(last.publisher());
    let item = reading::item(&last.id, publisher, payload.unwrap_or_default());
    let items = element("items").attr("node", id.name).child(item);
    Ok(element("event").ns(EVENT).child(items) + delay(id.service, last.time))
}

/// A removed user's items are hidden until they are erased, or the user is restored.
fn is_shown(router: &Router, item: &Item) -> bool {
    let publisher = item.publisher().and_then(BareJid::of);
    !publisher.is_some_and(|it| erasure::is_hidden(router, it))
}

fn payload(node: &Node, item: &Item, rows: &mut Rows<'_>) -> Xml {
    match &node.last_payload {
        Some(text) if node.items().last() == Some(item) => Xml::checked(text),
        _ => rows.text(node.collection(), &item.payload),
    }
}
