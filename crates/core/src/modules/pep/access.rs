//! Who may read a node (XEP-0060, 4.5).

use super::config::{Access, ItemReply, is_omemo};
use super::directory::{Node, bare};
use super::{PUBSUB, PepError, existing};
use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::modules::{blocking, erasure, reach, roster};
use crate::router::Router;
use crate::stanza::RoutedStanza;

/// Stands for somebody who asks through a room, and so is nobody's contact.
pub(super) const STRANGER: &str = "";

pub(super) fn may_read(router: &Router, owner: BareJid<'_>, node: &Node, reader: &str) -> bool {
    bare(reader) == owner.as_str()
        || is_permitted(router, owner, node, reader)
            && (reader == STRANGER || !reach::separates(router, owner.as_str(), reader))
}

/// Whether the owner lets somebody else read, regardless of closed domains.
fn is_permitted(router: &Router, owner: BareJid<'_>, node: &Node, reader: &str) -> bool {
    let bare = bare(reader);
    let by_model = || match node.config.access {
        Access::Open => true,
        Access::Presence => roster::is_subscribed(router, bare, owner),
        Access::Roster => roster::groups_of(router, owner, bare)
            .iter()
            .any(|it| node.config.groups.contains(it)),
        Access::Whitelist => false,
    };
    node.affiliations
        .get(bare)
        .copied()
        .unwrap_or_else(by_model)
        && !(blocking::is_used(router) && blocking::are_apart(router, owner.as_str(), reader))
        && !erasure::is_hidden(router, owner)
}

/// See [`Fact::AboutKeys`](crate::module::Fact::AboutKeys).
pub(super) fn is_about_keys(iq: &RoutedStanza) -> bool {
    let mut payloads = iq.children();
    let Some(pubsub) = payloads.next().filter(|it| it.is("pubsub", PUBSUB)) else {
        return false;
    };

    let mut parts = pubsub.children();
    let items = parts.next().filter(|it| it.name == "items");
    items.is_some_and(|it| it.value("node").is_some_and(|node| is_omemo(&node)))
        && parts.all(|it| it.name == "set")
        && payloads.next().is_none()
}

/// Whom the items in an answer to this reader name as their publisher. Rooms, also those of bridges
/// and other servers, relay the requests of their occupants, who must not learn the owner's JID.
pub(super) fn shown_publisher<'a>(
    router: &Router,
    owner: BareJid<'a>,
    node: &Node,
    reader: &str,
) -> Option<&'a str> {
    let is_person = || {
        let reader = bare(reader);
        router.local_user(reader).is_some()
            || roster::is_subscribed(router, reader, owner)
            || node.affiliations.contains_key(reader)
    };
    (node.config.item_reply() != ItemReply::Nobody && is_person()).then(|| owner.as_str())
}

/// A node for somebody who may read it. For a stranger, a closed node is like a missing one: else
/// it would show that its user exists.
pub(super) fn readable<'a>(
    router: &'a Router,
    owner: BareJid<'_>,
    name: &str,
    reader: &str,
) -> Result<&'a Node, PepError> {
    let node = existing(router, owner, name)?;
    let gets_keys = || {
        is_omemo(name)
            && is_permitted(router, owner, node, reader)
            && reach::exchanges_keys(router, owner.as_str(), reader)
    };
    if may_read(router, owner, node, reader) || gets_keys() {
        return Ok(node);
    }
    let is_outcast = node.affiliations.contains_key(bare(reader));
    Err(match node.config.access {
        _ if !roster::is_subscribed(router, bare(reader), owner)
            || erasure::is_hidden(router, owner) =>
        {
            StanzaCondition::ItemNotFound.into()
        }
        Access::Roster if !is_outcast => {
            PepError::new(StanzaCondition::NotAuthorized).with("not-in-roster-group")
        }
        Access::Whitelist if !is_outcast => {
            PepError::new(StanzaCondition::NotAllowed).with("closed-node")
        }
        Access::Open | Access::Presence | Access::Roster | Access::Whitelist => {
            StanzaCondition::Forbidden.into()
        }
    })
}
