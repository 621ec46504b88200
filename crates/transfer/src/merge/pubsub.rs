//! The nodes of publish-subscribe services in a merge.

use xmpp_core::modules::origins::{self, Command, NodeMerge, Topic};
use xmpp_core::modules::pubsub::{self, Affiliation};
use xmpp_core::modules::transfer::{self, Part, node_id};
use xmpp_core::router::Router;
use xmpp_node_api::admin::merge::{Merge, MergeOutcome, Merged};

use super::former::{is_former, topic_of_rights};
use super::report::add;
use crate::import::Step;

pub(super) fn commands(router: &Router, request: &Merge, steps: &[Step]) -> Vec<(usize, Command)> {
    let written = request.written.map(|it| it.unix_ms());
    let mut sources = request.follows.iter().chain([&request.source]);
    let is_outdated = sources.any(|it| origins::is_outdated(router, it, written));

    let mut commands = Vec::new();
    for (record, command) in steps {
        if let transfer::Command::Add(service, Part::ServiceNode(node)) = command {
            let merge = NodeMerge {
                service: service.clone(),
                node: (**node).clone(),
                keeps_withdrawn: request.keep_withdrawn,
                is_outdated,
            };
            commands.push((*record, Command::MergeNode(merge.into())));
        }
    }
    commands
}

/// See [`super::spare_reused`].
pub(super) fn spare_reused(
    router: &Router,
    request: &Merge,
    merge: &mut NodeMerge,
    done: &mut Merged,
) {
    let node = &mut merge.node;
    let here = pubsub::node(router, node_id(&merge.service, &node.name));

    node.affiliations.retain(|jid, affiliation| {
        let is_kept = *affiliation == Affiliation::Outcast
            || here.and_then(|it| it.affiliation(jid)) == Some(*affiliation)
            || !is_former(router, request, jid);
        if !is_kept {
            let name = format!("{}: {}: {jid}", merge.service, node.name);
            add(done, topic_of_rights(router, jid), MergeOutcome::Kept, name);
        }
        is_kept
    });
    node.subscribers.retain(|jid| {
        let bare = jid.split('/').next().unwrap_or_default();
        here.is_some_and(|it| it.is_subscribed(jid)) || !is_former(router, request, bare)
    });
}

/// Reports the imported nodes that the source no longer has. They stay, because anybody may have
/// published or subscribed here.
pub fn report_missing_nodes(router: &Router, request: &Merge, done: &mut Merged) {
    for (address, names) in request.pubsub_nodes.iter().flatten() {
        for (id, _) in pubsub::nodes(router, address) {
            if !names.contains(id.name) && pubsub::transfer::imported(router, id).is_ok() {
                let name = format!("{address}: {}", id.name);
                add(done, Topic::ServiceNodes.name(), MergeOutcome::Kept, name);
            }
        }
    }
}
