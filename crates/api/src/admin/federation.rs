//! Federation with other XMPP servers: its settings, its links, the trial of a link, and spam
//! reports.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::address::HostPort;
use crate::status::{FederationLink, FederationStatus};
use crate::time::Timestamp;

/// Maximum number of domains in a request that blocks or unblocks them.
pub const MAX_BLOCKED_PER_REQUEST: usize = 200;

/// The federation settings of a cluster, without the blocked domains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Federation {
    /// The policy of each local domain. Other domains do not federate.
    pub domains: BTreeMap<String, FederationPolicy>,
    /// The room services that remote users may use.
    pub room_services: BTreeSet<String>,
    /// The domains of the bridges that federate.
    pub bridges: BTreeSet<String>,
    /// CA certificates in PEM format that are trusted for remote servers, in addition to the
    /// system CAs.
    pub ca: String,
    /// By remote domain, the certificates and CAs in PEM format that are trusted only for that
    /// domain and its subdomains.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub trusted: BTreeMap<String, String>,
    /// The private or loopback networks in which DNS may place remote servers, such as
    /// `10.0.0.0/8`.
    pub allowed_networks: BTreeSet<String>,
    /// The addresses that replace DNS, by remote domain.
    pub addresses: BTreeMap<String, RemoteAddress>,
}

/// With whom a local domain federates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FederationPolicy {
    /// The mode.
    pub mode: FederationMode,
    /// The remote domains of the mode `list`, with their subdomains. In any mode, they have no
    /// daily storage quota.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<String>,
    /// Whether the mode `list` also allows push notifications through any app server.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub push: bool,
    /// Whether messages from remote users who are not contacts are rejected.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub reject_strangers: bool,
}

/// The federation mode of a local domain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FederationMode {
    /// No federation.
    #[default]
    Off,
    /// Only push notifications through remote app servers.
    Push,
    /// Only the listed remote domains.
    List,
    /// All remote domains that are not blocked.
    Open,
}

impl FederationMode {
    /// The name in JSON and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Push => "push",
            Self::List => "list",
            Self::Open => "open",
        }
    }
}

/// The fixed address of a remote server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoteAddress {
    /// The host and the port. A private address needs no allowed network.
    pub address: HostPort,
    /// Whether the port uses direct TLS (XEP-0368) instead of STARTTLS.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub direct_tls: bool,
}

/// A change of the federation settings. Omitted fields and entries are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct FederationChange {
    /// The change of the policy of each of these local domains.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub domains: BTreeMap<String, FederationPolicyChange>,
    /// Whether remote users may use each of these room services.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub room_services: BTreeMap<String, bool>,
    /// Whether each of these bridges federates, by its name or domain.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub bridges: BTreeMap<String, bool>,
    /// Replaces the additional CA certificates, in PEM format. An empty string removes them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
    /// Replaces the certificates and CAs that are trusted only for each of these remote domains
    /// and its subdomains, in PEM format. `null` removes them. Requires level 7.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub trusted: BTreeMap<String, Option<String>>,
    /// Whether each of these networks is allowed.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub allowed_networks: BTreeMap<String, bool>,
    /// The fixed address of each of these remote domains. `null` restores the lookup in DNS.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub addresses: BTreeMap<String, Option<RemoteAddress>>,
}

/// A change of one domain's policy. Omitted fields and entries are unchanged.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct FederationPolicyChange {
    /// If set, the whole request fails with `conflict` unless the domain has this mode.
    pub expected_mode: Option<FederationMode>,
    /// The new mode.
    pub mode: Option<FederationMode>,
    /// The remote domains to add to the allow list.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<String>,
    /// The remote domains to remove from the allow list, even if `allow` names them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub disallow: BTreeSet<String>,
    /// Whether the mode `list` also allows push notifications through any app server.
    pub push: Option<bool>,
    /// Whether messages from remote users who are not contacts are rejected.
    pub reject_strangers: Option<bool>,
}

impl FederationPolicy {
    fn change_to(&self, wanted: &Self) -> FederationPolicyChange {
        FederationPolicyChange {
            expected_mode: None,
            mode: Some(wanted.mode).filter(|it| *it != self.mode),
            allow: &wanted.allow - &self.allow,
            disallow: &self.allow - &wanted.allow,
            push: Some(wanted.push).filter(|it| *it != self.push),
            reject_strangers: Some(wanted.reject_strangers)
                .filter(|it| *it != self.reject_strangers),
        }
    }
}

impl Federation {
    /// The change that turns these settings into `wanted`. It equals the default if nothing
    /// differs.
    #[must_use]
    pub fn change_to(&self, wanted: &Self) -> FederationChange {
        let toggled = |old: &BTreeSet<String>, new: &BTreeSet<String>| {
            let differing = old.symmetric_difference(new);
            differing.map(|it| (it.clone(), new.contains(it))).collect()
        };
        let policy = |of: &Self, name: &str| of.domains.get(name).cloned().unwrap_or_default();
        let domains = self.domains.keys().chain(wanted.domains.keys());
        FederationChange {
            domains: domains
                .filter(|it| policy(self, it) != policy(wanted, it))
                .map(|it| (it.clone(), policy(self, it).change_to(&policy(wanted, it))))
                .collect(),
            room_services: toggled(&self.room_services, &wanted.room_services),
            bridges: toggled(&self.bridges, &wanted.bridges),
            ca: (self.ca != wanted.ca).then(|| wanted.ca.clone()),
            allowed_networks: toggled(&self.allowed_networks, &wanted.allowed_networks),
            addresses: replaced(&self.addresses, &wanted.addresses),
            trusted: replaced(&self.trusted, &wanted.trusted),
        }
    }
}

/// The entries that differ, each with its new value, if it has one.
fn replaced<T: Clone + PartialEq>(
    old: &BTreeMap<String, T>,
    new: &BTreeMap<String, T>,
) -> BTreeMap<String, Option<T>> {
    let keys = old.keys().chain(new.keys());
    let differing = keys.filter(|it| old.get(*it) != new.get(*it));
    differing
        .map(|it| (it.clone(), new.get(it).cloned()))
        .collect()
}

/// The federation settings, and their effect on each member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationState {
    /// The settings.
    pub settings: Federation,
    /// For each disabled domain that has federated before, its last mode.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub former_modes: BTreeMap<String, FederationMode>,
    /// The number of blocked domains.
    pub blocked_domains: u64,
    /// All members, sorted by name.
    pub members: Vec<FederationMember>,
}

/// Federation on one member.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationMember {
    /// The member's name.
    pub name: String,
    /// The member's status; absent if federation is disabled or the member did not respond.
    pub status: Option<FederationStatus>,
    /// Why the member did not respond.
    pub error: Option<String>,
}

/// The blocked domains, sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BlockedDomains {
    /// The domains. Each includes its subdomains.
    pub domains: Vec<String>,
}

/// Links to remote servers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationLinks {
    /// Up to 1000 links: failing links first, then by the length of the queue.
    pub links: Vec<FederationLink>,
    /// The number of all matching links.
    pub total: u64,
}

/// The result of testing federation between two domains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationTrial {
    /// The member that made the connection.
    pub node: String,
    /// The local domain.
    pub local: String,
    /// The remote domain.
    pub remote: String,
    /// The steps that were attempted, in order. If a step failed, it is the last one.
    pub steps: Vec<TrialResult>,
}

/// The result of one step of a [`FederationTrial`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrialResult {
    /// The step.
    pub step: TrialStep,
    /// Whether it succeeded.
    pub ok: bool,
    /// What was observed. It can include text from the remote server.
    pub detail: String,
}

/// A step of a [`FederationTrial`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum TrialStep {
    /// The settings allow the pair of domains.
    Policy,
    /// The remote domain has addresses.
    Dns,
    /// An address is outside the private networks, or is allowed.
    Address,
    /// The TCP connection is established.
    Connect,
    /// The remote server opens a stream and negotiates TLS.
    Tls,
    /// The remote certificate is trusted and valid for the remote domain.
    Certificate,
    /// The remote server accepts the local domain.
    Authentication,
    /// The remote server connects to this cluster and responds to a ping.
    Incoming,
}

impl TrialStep {
    /// The name in JSON and in messages.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Policy => "policy",
            Self::Dns => "dns",
            Self::Address => "address",
            Self::Connect => "connect",
            Self::Tls => "tls",
            Self::Certificate => "certificate",
            Self::Authentication => "authentication",
            Self::Incoming => "incoming",
        }
    }
}

/// A user's report of spam or abuse (XEP-0377).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SpamReport {
    /// The report's ID.
    pub id: u64,
    /// When the report was made.
    pub time: Timestamp,
    /// The user who made the report.
    pub reporter: String,
    /// The reported address or domain.
    pub reported: String,
    /// `spam` or `abuse`.
    pub reason: String,
    /// The reporter's comment.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The IDs of the reported messages in the reporter's archive.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub message_ids: Vec<String>,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json, to_value};

    use super::*;

    #[test]
    fn a_change_names_only_what_differs() {
        let settings = |json| from_value::<Federation>(json).expect("settings");
        let old = settings(json!({
            "domains": {"a.test": {"mode": "open", "allow": ["x.test", "y.test"]}, "b.test": {"mode": "push"}},
            "room_services": ["rooms.a.test"],
            "ca": "PEM",
            "addresses": {"x.test": {"address": "192.0.2.1:5269"}},
        }));
        let new = settings(json!({
            "domains": {"a.test": {"mode": "open", "allow": ["y.test", "z.test"], "push": true}, "c.test": {"mode": "off"}},
            "bridges": ["cb.a.test"],
            "ca": "PEM",
        }));
        assert_eq!(old.change_to(&old), FederationChange::default());
        assert_eq!(
            to_value(old.change_to(&new)).expect("plain data"),
            json!({
                "domains": {"a.test": {"allow": ["z.test"], "disallow": ["x.test"], "push": true}, "b.test": {"mode": "off"}},
                "room_services": {"rooms.a.test": false},
                "bridges": {"cb.a.test": true},
                "addresses": {"x.test": null},
            })
        );
    }
}
