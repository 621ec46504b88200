//! What the bare JID of a user says of its nodes (XEP-0163, 6; XEP-0060, 5).
//!
//! A stranger gets the same answer whether or not the user exists, apart from the nodes that the
//! user has opened to all.

use super::access::{may_read, readable};
use super::{PUBSUB, PepError, Request, VCARD, bookmarks, directory};
use crate::modules::disco::{features, identity};
use crate::ns;
use crate::router::Effects;
use crate::xml::{Xml, element};

/// The domain has no nodes, but some clients ask it what the nodes of its users can do.
pub(super) const DOMAIN_FEATURES: &[&str] = &[
    PUBSUB,
    "http://jabber.org/protocol/pubsub#access-whitelist",
    "http://jabber.org/protocol/pubsub#publish-options",
    VCARD,
];

pub(super) const FEATURES: &[&str] = &[
    PUBSUB,
    "http://jabber.org/protocol/pubsub#access-open",
    "http://jabber.org/protocol/pubsub#access-presence",
    "http://jabber.org/protocol/pubsub#access-roster",
    "http://jabber.org/protocol/pubsub#access-whitelist",
    "http://jabber.org/protocol/pubsub#auto-create",
    "http://jabber.org/protocol/pubsub#auto-subscribe",
    "http://jabber.org/protocol/pubsub#config-node",
    "http://jabber.org/protocol/pubsub#config-node-max",
    "http://jabber.org/protocol/pubsub#create-and-configure",
    "http://jabber.org/protocol/pubsub#create-nodes",
    "http://jabber.org/protocol/pubsub#delete-items",
    "http://jabber.org/protocol/pubsub#delete-nodes",
    "http://jabber.org/protocol/pubsub#filtered-notifications",
    "http://jabber.org/protocol/pubsub#item-ids",
    "http://jabber.org/protocol/pubsub#last-published",
    "http://jabber.org/protocol/pubsub#manage-subscriptions",
    "http://jabber.org/protocol/pubsub#member-affiliation",
    "http://jabber.org/protocol/pubsub#modify-affiliations",
    "http://jabber.org/protocol/pubsub#multi-items",
    "http://jabber.org/protocol/pubsub#outcast-affiliation",
    "http://jabber.org/protocol/pubsub#persistent-items",
    "http://jabber.org/protocol/pubsub#presence-notifications",
    "http://jabber.org/protocol/pubsub#presence-subscribe",
    "http://jabber.org/protocol/pubsub#publish",
    "http://jabber.org/protocol/pubsub#publish-options",
    "http://jabber.org/protocol/pubsub#purge-nodes",
    "http://jabber.org/protocol/pubsub#retract-items",
    "http://jabber.org/protocol/pubsub#retrieve-affiliations",
    "http://jabber.org/protocol/pubsub#retrieve-default",
    "http://jabber.org/protocol/pubsub#retrieve-items",
    "http://jabber.org/protocol/pubsub#retrieve-subscriptions",
    "http://jabber.org/protocol/pubsub#rsm",
    "http://jabber.org/protocol/pubsub#subscribe",
    "urn:xmpp:bookmarks-conversion:0",
    "urn:xmpp:bookmarks:1#compat",
    "urn:xmpp:bookmarks:1#compat-pep",
    "urn:xmpp:pep-vcard-conversion:0",
    VCARD,
];

/// `None` for what `disco` answers.
pub(super) fn describe(
    cx: &mut Effects<'_>,
    request: &Request<'_>,
) -> Option<Result<Xml, PepError>> {
    let owner = request.owner;
    let reader = request.from.as_str();
    let namespace = request.iq.request.2;
    let name = request.payload.value("node").filter(|it| !it.is_empty());
    if request.is_of_owner() {
        if namespace == ns::DISCO_INFO && name.is_none() {
            return None;
        }
        bookmarks::adopt(cx, owner);
    }
    let item = || element("item").attr("jid", owner);
    let node = name.as_ref().map(|name| readable(cx, owner, name, reader));
    let content = match (namespace, node) {
        (_, Some(Err(refusal))) => return Some(Err(refusal)),
        (ns::DISCO_INFO, None) => {
            let all = [ns::DISCO_INFO, ns::DISCO_ITEMS]
                .iter()
                .chain(FEATURES)
                .copied();
            identity("account", "registered", None)
                + identity("pubsub", "pep", None)
                + features(all)
        }
        (ns::DISCO_INFO, Some(Ok(_))) => {
            identity("pubsub", "leaf", None) + features([ns::DISCO_INFO, PUBSUB])
        }
        (_, Some(Ok(node))) => node
            .items
            .iter()
            .map(|it| item().attr("name", &it.id).empty())
            .collect(),
        (_, None) => {
            let nodes = directory(cx, owner)
                .nodes()
                .filter(|(name, node)| !name.is_empty() && may_read(cx, owner, node, reader));
            let listed = nodes.map(|(name, node)| {
                let title = Some(&node.config.title).filter(|it| !it.is_empty());
                item().attr("node", name).attr_if("name", title).empty()
            });
            listed.collect()
        }
    };
    Some(Ok(element("query")
        .ns(namespace)
        .attr_if("node", name)
        .child(content)))
}
