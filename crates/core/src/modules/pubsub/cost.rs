//! What a request costs in a node with many subscribers. A member estimates that before it proposes
//! the request, so that large nodes take turns as rooms do. No decision of `apply` depends on it.

use super::access::domain_of;
use super::events::notifying;
use super::{NodeId, serves};
use crate::modules::pep::PUBSUB;
use crate::modules::pep::notifications::clients_at;
use crate::modules::pep::request::action_of;
use crate::router::{Router, Session, SessionId};
use crate::stanza::{Kind, Stanza};

/// The key of the node to whose subscribers a stanza may send events, and its estimated fan-out.
pub fn audience(router: &Router, stanza: &Stanza) -> Option<(String, usize)> {
    let to = stanza.to.as_ref().filter(|_| stanza.kind == Kind::Iq)?;
    let service = to.as_str();
    if !serves(router, service) || stanza.stanza_type()? != "set" {
        return None;
    }

    let request = stanza.to_routed();
    let payload = request.children().next()?;
    let action = action_of(&payload)?;
    let name = action.value("node")?;
    let id = NodeId {
        service,
        name: &name,
    };

    let node = notifying(router, id)?;
    let recipients = match action.name {
        "subscribe" | "unsubscribe" | "create" => return None,
        "subscriptions" | "affiliations" => action.children().count(),
        _ => node.subscriber_count(),
    };
    let weight = match node.config().waits_offline() {
        true => POSTED_EVENT_WEIGHT,
        false => 1,
    };
    Some((id.key(), recipients * weight))
}

/// Whether an IQ publishes to a service. Its cost then depends only on its size and its fan-out, as
/// that of a message to a room does.
pub fn is_publication(router: &Router, iq: &Stanza) -> bool {
    if !iq.to.as_ref().is_some_and(|to| serves(router, to.as_str())) {
        return false;
    }

    let request = iq.to_routed();
    let pubsub = request
        .children()
        .next()
        .filter(|it| it.is("pubsub", PUBSUB));
    pubsub
        .and_then(|it| action_of(&it))
        .is_some_and(|it| it.name == "publish")
}

/// How far the slowest subscriber of the node with this key is behind, as [`Router::backlog`] tells
/// for a room. One whose queue is full does not count: it stays subscribed, and would slow
/// publishers forever.
pub fn backlog(router: &Router, key: &str, except: SessionId) -> f64 {
    let Some(node) = notifying(router, NodeId::of(key)) else {
        return 0.0;
    };

    let sessions = node.subscribers().flat_map(|jid| {
        let bridge = router.bridge(domain_of(jid)).and_then(|it| it.session);
        clients_at(router, jid).chain(bridge)
    });
    let load = |session: &Session| {
        let (stanzas, bytes) = session.queue_limits(&router.limits());
        let queue = &session.queue;
        (queue.len() as f64 / stanzas as f64).max(queue.cost() as f64 / bytes as f64)
    };

    sessions
        .filter(|id| *id != except)
        .filter_map(|id| router.session(id).map(load))
        .filter(|it| *it < 1.0)
        .fold(0.0, f64::max)
}

/// An event of the type `normal` passes all hooks, so it counts for so many shared ones.
const POSTED_EVENT_WEIGHT: usize = 4;
