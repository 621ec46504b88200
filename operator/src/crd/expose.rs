//! The part of the spec that says how bridges and clients outside the Kubernetes network reach the members.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::XmppClusterSpec;

/// How bridges outside the cluster's network reach the members.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ExposeSpec {
    /// Type of the Services that are created, one for each member.
    #[serde(rename = "type")]
    pub kind: Expose,
    /// Annotations for the per-member Services, at most 16. Use them to configure a cloud load balancer, for example.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub annotations: BTreeMap<String, String>,
    /// Per-member settings in order of pod ordinal, starting at 0. At most 7 entries.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 7))]
    pub members: Vec<ExposedMember>,
    /// Creates a DNSEndpoint so that ExternalDNS publishes the records in `status.dns.zone`. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub dns_endpoint: bool,
}

/// External access settings for one member.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ExposedMember {
    /// DNS name or IP address that external bridges use to reach this member. Default: the address of the load
    /// balancer, or the internal address of the pod's Kubernetes node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-zA-Z0-9:]([-a-zA-Z0-9.:]*[a-zA-Z0-9:])?$")
    )]
    pub host: Option<String>,
    /// Annotations for this member's Service, at most 16. The Service also gets the annotations in
    /// `expose.annotations`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub annotations: BTreeMap<String, String>,
}

/// Type of the Service of a member.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub enum Expose {
    /// No Service is created.
    None,
    /// The member is exposed on a port of its Kubernetes node. The address is shown in `status.members`.
    NodePort,
    /// The member is reached through a load balancer.
    LoadBalancer,
}

impl XmppClusterSpec {
    /// How members are reached from outside.
    #[must_use]
    pub fn exposed(&self) -> Expose {
        self.expose
            .as_ref()
            .map_or(Expose::None, |expose| expose.kind)
    }

    /// Whether ExternalDNS is to publish the members' records.
    #[must_use]
    pub fn publishes_dns(&self) -> bool {
        let asked = self.expose.as_ref().is_some_and(|one| one.dns_endpoint);
        asked && self.exposed() != Expose::None
    }

    /// How the member of that ordinal is reached from outside, if it has settings of its own.
    #[must_use]
    pub fn exposed_member(&self, ordinal: i32) -> Option<&ExposedMember> {
        let members = &self.expose.as_ref()?.members;
        members.get(usize::try_from(ordinal).ok()?)
    }
}
