//! The nodes of PEP and of a publish-subscribe service as Prosody stores them, without their items.

use xmpp_node_api::admin::transfer::{NodeRoles, PepNode};

use crate::lua::Value;
use crate::piece::{Collector, Piece};
use crate::{Error, pubsub};

/// The names of the settings of a node, and of their fields. The others have the same name.
const NODE_FIELDS: [(&str, &str); 3] = [
    ("payload_type", "type"),
    ("notify_items", "deliver_notifications"),
    ("include_payload", "deliver_payloads"),
];
/// Prosody does not store its defaults.
const PEP_DEFAULTS: &[(&str, &str)] = &[("access_model", "presence")];
const SERVICE_DEFAULTS: &[(&str, &str)] = &[
    ("access_model", "open"),
    ("max_items", "20"),
    ("send_last_published_item", "never"),
];

/// All nodes of a user.
pub(super) fn read(owner: &str, nodes: &Value, out: &mut Collector) -> Result<(), Error> {
    for (name, given) in nodes.fields()? {
        read_one(owner, name, given, out)?;
    }
    Ok(())
}

pub(super) fn read_one(
    owner: &str,
    name: &str,
    given: &Value,
    out: &mut Collector,
) -> Result<(), Error> {
    let mut node = PepNode {
        name: name.to_owned(),
        roles: pubsub::is_service(owner).then(NodeRoles::default),
        ..PepNode::default()
    };
    let defaults = match node.roles {
        Some(_) => SERVICE_DEFAULTS,
        None => PEP_DEFAULTS,
    };

    for &(field, value) in defaults {
        node.config
            .insert(format!("pubsub#{field}"), vec![value.to_owned()]);
    }
    for (key, value) in given.get("config").fields()? {
        let field = NODE_FIELDS
            .iter()
            .find(|it| it.0 == key)
            .map_or(key, |it| it.1);
        let values = match value {
            Value::Bool(it) => vec![it.to_string()],
            Value::Number(it) if it.is_finite() => vec![it.to_string()],
            Value::Number(_) => vec!["max".to_owned()],
            Value::Table(_) => value
                .sequence()
                .map(|it| it.text().map(str::to_owned))
                .collect::<Result<_, _>>()?,
            _ => vec![value.lossy()],
        };
        node.config.insert(format!("pubsub#{field}"), values);
    }

    for (jid, _) in given.get("subscribers").fields()? {
        node.subscribers.push(jid.to_owned());
    }
    for (jid, affiliation) in given.get("affiliations").fields()? {
        out.affiliate(owner, &mut node, jid, affiliation.text()?);
    }
    out.add(owner, Piece::node(node))
}
