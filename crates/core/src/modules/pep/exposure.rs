//! Whether a request to a user's own service shows an item to others, for the approval hook.
//!
//! A node is *private* if only its owner may read it.

use super::config::{Access, Config, is_omemo};
use super::directory::Node;
use super::request::action_of;
use super::{avatar, bookmarks, directory, markers};
use crate::jid::BareJid;
use crate::ns;
use crate::router::Router;
use crate::tag::Child;

/// The nodes of profiles, and those that are private by their standard.
const EXEMPT: [&str; 8] = [
    ns::NICK,
    avatar::DATA,
    avatar::METADATA,
    "urn:xmpp:vcard4",
    bookmarks::NODE,
    bookmarks::LEGACY,
    markers::NODE,
    "urn:xmpp:openpgp:0:secret-key",
];

/// What a request shows to others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::modules) enum Exposure {
    /// Nothing but keys and profiles.
    Nothing,
    /// The item in the request.
    Item,
    /// The items of a node that has been private.
    PrivateItems,
}

/// Judges the payload of an IQ of type `set`.
pub(in crate::modules) fn of(router: &Router, owner: BareJid<'_>, pubsub: &Child<'_>) -> Exposure {
    let Some(action) = action_of(pubsub) else {
        return Exposure::Nothing;
    };
    let name = action.value("node").unwrap_or_default();
    if is_omemo(&name) || EXEMPT.contains(&&*name) {
        return Exposure::Nothing;
    }

    let node = directory(router, owner).node(&name);
    let has_members = node.is_some_and(|it| it.affiliations.values().any(|may_read| *may_read));
    let is_private = |config: &Config| config.access == Access::Whitelist && !has_members;

    if action.name == "publish" {
        // The request fails unless its options are valid and the node has their access model.
        let options = pubsub.child("publish-options");
        let demanded =
            Config::for_node(&name).changed(router.level(), &name, options.as_ref(), true);
        let is_shared = demanded.is_ok_and(|it| !is_private(&it))
            && node.is_none_or(|it| !is_private(&it.config));
        return match is_shared {
            true => Exposure::Item,
            false => Exposure::Nothing,
        };
    }

    let hidden = node.filter(|it| is_private(&it.config) && it.items.iter().next().is_some());
    match hidden.is_some_and(|it| opens(router, &name, it, &action)) {
        true => Exposure::PrivateItems,
        false => Exposure::Nothing,
    }
}

fn opens(router: &Router, name: &str, node: &Node, action: &Child<'_>) -> bool {
    match action.name {
        "configure" => {
            let new = node
                .config
                .changed(router.level(), name, Some(action), false);
            new.is_ok_and(|it| it.access != Access::Whitelist)
        }
        "affiliations" => action
            .children()
            .any(|it| it.value("affiliation").as_deref() == Some("member")),
        _ => false,
    }
}
