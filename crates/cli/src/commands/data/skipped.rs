//! Keeps the content of an import from bringing what the merge of its rights has left out.

use std::collections::BTreeSet;

use xmpp_node_api::admin::merge::Merged;
use xmpp_node_api::admin::transfer::{Record, RecordData};
use xmpp_protocol::jid::Jid;

/// What the node has left out so far.
#[derive(Default)]
pub(super) struct Skipped {
    owners: BTreeSet<String>,
    /// The owner and the name of each PEP node.
    nodes: BTreeSet<(String, String)>,
    /// The bare JIDs that get no place in a PEP node.
    readers: BTreeSet<String>,
}

impl Skipped {
    pub(super) fn add(&mut self, records: &[Record], answer: &Merged) {
        let indexes = answer.reused.iter().chain(&answer.unconfirmed);
        for Record { owner, data } in indexes.filter_map(|it| records.get(*it)) {
            match data {
                RecordData::Node(node) => self.nodes.insert((owner.clone(), node.name.clone())),
                _ => self.owners.insert(owner.clone()),
            };
        }

        self.readers.extend(answer.reused_readers.iter().cloned());
    }

    pub(super) fn remove_from(&self, content: &mut Vec<Record>) {
        content.retain(|it| !self.owners.contains(&it.owner));

        let is_skipped =
            |jid: &str| Jid::parse(jid).is_ok_and(|it| self.readers.contains(it.bare_str()));
        content.retain_mut(|Record { owner, data }| {
            let RecordData::Node(node) = data else {
                return true;
            };
            node.members.retain(|it| !is_skipped(it));
            node.subscribers.retain(|it| !is_skipped(it));
            !self.nodes.contains(&(owner.clone(), node.name.clone()))
        });
    }
}
