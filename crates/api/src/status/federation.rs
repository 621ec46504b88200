//! The status of federation on one node.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::QueueStatus;
use crate::admin::FederationMode;
use crate::time::Timestamp;

/// Federation as one node sees it. Ports, certificates and incoming streams are the node's own; the
/// rest is cluster-wide.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FederationStatus {
    /// The local names that remote servers may address: user domains, open room services and
    /// bridges.
    pub names: Vec<FederatedName>,
    /// The node's ports for remote servers.
    pub ports: Vec<FederationPort>,
    /// The number of the node's incoming streams.
    pub incoming_streams: u64,
    /// The remote servers that the node has rejected recently, one entry for each cause.
    pub refusals: Vec<super::ClientRefusal>,
    /// The number of links.
    pub links: u64,
    /// The number of links with an established connection.
    pub connected_links: u64,
    /// The number of links whose last attempt failed and that have queued stanzas.
    pub failing_links: u64,
    /// By cause, the number of failing links and of those whose last attempt failed within five
    /// minutes, even if their queue was returned.
    pub failed_links: BTreeMap<String, u64>,
    /// The stanzas that are queued for all remote servers.
    pub queue: QueueStatus,
    /// Up to ten of the failing links, longest queue first.
    pub failing: Vec<FederationLink>,
    /// The number of stanzas that remote servers have confirmed.
    pub sent: u64,
    /// The number of stanzas accepted from remote servers.
    pub received: u64,
    /// The number of queued stanzas that were returned to their senders or dropped.
    pub returned: u64,
    /// The number of stanzas from remote servers that the policy has discarded.
    pub refused: u64,
    /// The number of failed connections, by cause.
    pub failures: BTreeMap<String, u64>,
    /// The number of spam reports that have not been dismissed.
    pub spam_reports: u64,
    /// Whether the cluster publishes an abuse address (XEP-0157).
    pub has_abuse_address: bool,
    /// The daily storage quotas of remote senders that are used up: up to ten for strangers, and
    /// ten for contacts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spent_quotas: Vec<SpentQuota>,
}

/// A daily storage quota of remote senders that refuses messages until 00:00 UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SpentQuota {
    /// Whether it applies to contacts of users and members of rooms. Otherwise it applies to
    /// strangers, and below level 7 to all senders.
    pub contacts: bool,
    /// The JID, or the domain with its subdomains as `*.example.org`. Absent for the quota of all
    /// remote servers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The bytes that count against the quota.
    pub used: u64,
    /// The quota in bytes.
    pub limit: u64,
    /// Up to ten domains of strangers or JIDs of contacts, those that have stored most first.
    pub largest: Vec<String>,
}

/// A local name that remote servers may address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FederatedName {
    /// The domain.
    pub name: String,
    /// The user domain whose policy applies; equal to `name` for a user domain.
    pub domain: String,
    /// The mode of that user domain.
    pub mode: FederationMode,
    /// Whether none of the node's certificates is valid for the name.
    pub lacks_certificate: bool,
    /// Whether the system CAs do not trust the certificate, so that only servers that know its CA
    /// accept it.
    pub private_ca: bool,
}

/// A port for remote servers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationPort {
    /// The listen address.
    pub address: SocketAddr,
    /// Whether the port uses direct TLS (XEP-0368) instead of STARTTLS.
    pub direct_tls: bool,
    /// Why the port is not open. The node keeps retrying.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl FederationPort {
    /// The `error` of a port that the node keeps closed on purpose, or has not opened yet.
    pub const NOT_READY: &str = "the node is not ready";

    /// Why the node cannot open the port, unless it is only [not ready](Self::NOT_READY).
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.error.as_deref().filter(|it| *it != Self::NOT_READY)
    }

    /// The service label of the port's SRV records.
    #[must_use]
    pub const fn service(&self) -> &'static str {
        match self.direct_tls {
            true => "_xmpps-server",
            false => "_xmpp-server",
        }
    }

    /// The priority of the SRV records of a port for remote servers.
    ///
    /// STARTTLS comes first, because ejabberd 24.12 misses a fast reply in the handshake of direct
    /// TLS when its host is busy. It then bounces or drops its stanzas for up to five minutes.
    #[must_use]
    pub const fn srv_priority(direct_tls: bool) -> u16 {
        match direct_tls {
            true => 20,
            false => 10,
        }
    }
}

/// The outgoing link from a local domain to a remote domain, with its queue.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FederationLink {
    /// The local domain.
    pub local: String,
    /// The remote domain.
    pub remote: String,
    /// The state.
    pub state: LinkState,
    /// The member that serves the link.
    pub node: Option<String>,
    /// The stanzas that the remote server has not confirmed.
    pub queue: QueueStatus,
    /// The number of consecutive failed attempts.
    #[serde(default)]
    pub failures: u32,
    /// Why the last attempt failed. It can include text from the remote server.
    pub last_error: Option<String>,
    /// When the first of the consecutive attempts failed.
    pub failing_since: Option<Timestamp>,
    /// When the next attempt is due.
    pub next_attempt: Option<Timestamp>,
}

/// The state of a [`FederationLink`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LinkState {
    /// There is no connection, and none is needed.
    Idle,
    /// A member is connecting.
    Connecting,
    /// The connection is established.
    Connected,
    /// The last attempt failed, and the link waits for the next one.
    Waiting,
}

impl LinkState {
    /// The name in JSON and in tables.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Connecting => "connecting",
            Self::Connected => "connected",
            Self::Waiting => "waiting",
        }
    }
}
