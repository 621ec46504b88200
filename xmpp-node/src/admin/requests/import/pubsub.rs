//! The costs and refusals of the commands for a publish-subscribe service.

use xmpp_core::jid::Jid;
use xmpp_core::modules::pubsub::transfer::{cost_of_items, imported};
use xmpp_core::modules::transfer::{Command, Part, node_id};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::transfer::{Imported, LeftOut};
use xmpp_node_api::wire_text::import::ONLY;

use super::Step;

/// See [`super::estimate`].
pub(super) fn estimate(
    router: &Router,
    record: usize,
    command: &Command,
    done: &mut Imported,
) -> bool {
    let (id, (memory, stored)) = match command {
        Command::Add(service, Part::ServiceNode(node)) => (
            node_id(service, &node.name),
            (node.cost(router, service.as_str()), 0),
        ),
        Command::Add(service, Part::ServiceItems(name, items)) => {
            let id = node_id(service, name);
            (id, cost_of_items(router, id, items))
        }
        _ => return false,
    };

    if let Err(refusal) = imported(router, id) {
        done.left_out.push(LeftOut {
            record,
            item: None,
            reason: reason(refusal).to_owned(),
        });
        return false;
    }

    *done.budgets.entry("pubsub".to_owned()).or_default() += memory;
    done.store_bytes += stored;
    true
}

/// The subscribers in a batch, each with the index of its record.
pub(super) struct Subscribers(Vec<(usize, Jid)>);

impl Subscribers {
    pub(super) fn of(steps: &[Step]) -> Self {
        let mut all = Vec::new();
        for (record, command) in steps {
            if let Command::Add(_, Part::ServiceNode(node)) = command {
                let jids = node.subscribers.iter().filter_map(|it| Jid::parse(it).ok());
                all.extend(jids.map(|jid| (*record, jid)));
            }
        }
        Self(all)
    }

    /// Reports those who are no users. That is known only after the batch has added its own.
    pub(super) fn report_missing(self, router: &Router, done: &mut Imported) {
        for (record, jid) in self.0 {
            if router.is_local(jid.domain()) && router.user(jid.bare_str()).is_none() {
                done.left_out.push(LeftOut {
                    record,
                    item: None,
                    reason: format!("{ONLY}a subscription was skipped: its user does not exist"),
                });
            }
        }
    }
}

/// The texts are keys of the import report.
pub(super) const fn reason(refusal: ConfigureError) -> &'static str {
    match refusal {
        ConfigureError::Exists => {
            "a node of this name exists here and was not created by an import: run \
             `xmpp pubsub remove`, then import again"
        }
        ConfigureError::Full => {
            "not all entries were imported: the node has more than 20000 affiliations, or the \
             pubsub or store budget is exhausted (see `xmpp cluster limits`)"
        }
        _ => "the node or its service does not exist in this cluster",
    }
}
