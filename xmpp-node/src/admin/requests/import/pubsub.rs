//! The costs and refusals of the commands for a publish-subscribe service.

use xmpp_core::modules::pep::service::transfer::{cost_of_items, imported};
use xmpp_core::modules::transfer::{Command, Part, node_id};
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::transfer::{Imported, LeftOut};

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
