//! The bridges in the status of a cluster. Pure.

use xmpp_node_api::status::{self as node, BridgeState, NodeStatus};

use super::Findings;
use crate::crd::BridgeSpec;
use crate::crd::status::BridgeStatus;
use crate::keyring;

/// The bridges of the spec and those of namespaces, sorted by name.
pub(super) fn all(found: &Findings<'_>) -> Vec<BridgeStatus> {
    let of_spec = |spec: &BridgeSpec| {
        let refused = found.refused.get(&spec.name).map(|it| &it.message);
        BridgeStatus {
            secret_name: keyring::secret_name(found.cluster, spec),
            rotating_since: found.rotating.get(&spec.name).map(ToString::to_string),
            last_error: found.bridge_problems.get(&spec.name).or(refused).cloned(),
            ..bridge_status(&spec.name, found.view.leader())
        }
    };

    let listed = found.cluster.spec.bridges.iter();
    let listed = listed.filter(|it| !found.claims.moved.contains(&it.name));
    let mut bridges = found.claims.bridges.clone();
    bridges.extend(listed.map(of_spec));
    bridges.sort_by(|a, b| a.name.cmp(&b.name));
    bridges
}

/// What the leader says about a bridge. The other members may be behind.
pub fn bridge_status(name: &str, leader: Option<&NodeStatus>) -> BridgeStatus {
    let known = leader.and_then(|node| node.bridges.iter().find(|it| it.name == name));
    let attached = known.and_then(|bridge| bridge.attached.as_ref());
    let generation = known.and_then(|bridge| bridge.secret_generations.last());
    let state = match known.map(|bridge| bridge.state) {
        None => "Pending",
        Some(BridgeState::Attached) => "Registered",
        Some(BridgeState::Detached) => "Detached",
        Some(BridgeState::Absent) => "Absent",
    };

    BridgeStatus {
        name: name.to_owned(),
        state: state.to_owned(),
        registered_on: attached.map(|at| at.node.clone()),
        connections: known
            .filter(|bridge| bridge.shared)
            .and_then(|bridge| i32::try_from(attached_of(bridge)).ok()),
        since: attached.map(|at| at.since.to_string()),
        secret_generation: generation.and_then(|generation| i64::try_from(*generation).ok()),
        ..BridgeStatus::default()
    }
}

/// Number of open streams of a shared bridge.
fn attached_of(bridge: &node::BridgeStatus) -> usize {
    let connections = bridge.connections.iter();
    connections
        .filter(|connection| connection.attached.is_some())
        .count()
}
