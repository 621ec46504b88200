//! The floating addresses of a node: IP addresses that keepalived assigns to one healthy member at
//! a time.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::NodeStatus;

/// The floating addresses of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FloatingStatus {
    /// The addresses in `xmpp.floating_addresses`, on which the node listens.
    pub addresses: Vec<IpAddr>,
    /// Those that are currently assigned to the node's host.
    pub held: Vec<IpAddr>,
    /// Whether the host may hold them. This is true from the time the node is first ready until it
    /// has closed its streams, and again when it accepts new ones.
    pub may_hold: bool,
    /// Whether a health check has asked for this status in the last few seconds, as keepalived
    /// does while it runs.
    pub is_checked: bool,
}

impl NodeStatus {
    /// The names of this node and of the members that report their health, each with its floating
    /// addresses.
    pub fn floating_members(&self) -> impl Iterator<Item = (&str, Option<&FloatingStatus>)> {
        let peers = self.peers.iter().filter_map(|peer| {
            let health = peer.health.as_ref()?;
            Some((peer.name.as_str(), health.floating.as_ref()))
        });
        [(self.name.as_str(), self.floating.as_ref())]
            .into_iter()
            .chain(peers)
    }

    /// The floating addresses of all these members, sorted.
    #[must_use]
    pub fn floating_addresses(&self) -> Vec<IpAddr> {
        let members = self.floating_members().filter_map(|(_, it)| it);
        let mut all: Vec<IpAddr> = members.flat_map(|it| &it.addresses).copied().collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// The names of the members whose hosts hold this address.
    #[must_use]
    pub fn holders(&self, address: IpAddr) -> Vec<&str> {
        self.floating_members()
            .filter(|(_, it)| it.is_some_and(|it| it.held.contains(&address)))
            .map(|(name, _)| name)
            .collect()
    }
}
