//! The status of a node: one value for the command line, the admin API, the operator and the demo.
//!
//! It holds what this node knows. When the cluster has lost its quorum, it names the missing
//! members and since when they are missing.

mod apps;
mod backups;
mod capacity;
mod clocks;
mod disk;
mod divergence;
mod domains;
mod federation;
mod floating;
mod health;
mod latency;
mod level;
mod names;
mod node_id;
mod overridden;
mod peer;
mod quorum;
pub mod reason;
mod refusals;
mod service;
mod size;
mod snapshot;
mod store;
mod store_check;
mod store_faults;
mod takeover;
mod timing;
mod web_apps;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::address::HostPort;
use crate::time::Timestamp;

pub use self::apps::{
    AppServerStatus, PrivateCertificate, PushObstacle, PushRefusal, PushResult, PushStatus,
};
pub use self::backups::BackupResults;
pub use self::capacity::{BackupVolume, Capacity, NODE_RESERVE_BYTES, Pressure, Resource};
pub use self::clocks::{ClockStatus, ExpiryHold, HoldCause, MemberClock};
pub use self::disk::{DiskFile, DiskStatus, PendingWrite};
pub use self::divergence::{DIFFERS, Divergence};
pub use self::federation::SpentQuota;
pub use self::federation::{
    FederatedName, FederationLink, FederationPort, FederationStatus, LinkState,
};
pub use self::floating::FloatingStatus;
pub use self::health::Health;
pub use self::latency::{Latency, MemberLatency, SlowCause};
pub use self::level::{BuildStatus, LevelStatus};
pub use self::names::UnusableName;
pub use self::node_id::{NodeId, NodeIdError};
pub use self::overridden::OverriddenKey;
pub use self::peer::{LinkCause, LinkFailure, MemberRole, PeerStatus};
pub use self::refusals::{
    ClientRefusal, ClientRefusalCause, RefusalReason, RefusalStatus, StrangerStatus,
};
pub use self::service::ServiceStatus;
pub use self::size::SizeStatus;
pub use self::snapshot::IncomingSnapshot;
pub use self::store::{StoreBackend, StoreState, StoreStatus};
pub use self::store_check::{StoreCheck, StorePass};
pub use self::takeover::{HeldBack, HeldWork};
pub use self::timing::TimingStatus;
pub use self::web_apps::WebClientStatus;
pub use self::web_apps::{LimitUsage, RelayStatus, WebAppStatus};

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeStatus {
    /// Configured name of the node.
    pub name: String,
    /// Identity of the node.
    pub id: NodeId,
    /// The node's peer address.
    pub address: HostPort,
    /// The permanent cluster ID; absent before `initialize` or `join`.
    pub cluster_id: Option<String>,
    /// The node's current role.
    pub role: NodeRole,
    /// Raft term.
    pub term: u64,
    /// The current leader, which may be this node; absent while no quorum confirms a leader.
    pub leader: Option<Leader>,
    /// Index of the last applied log entry; `applied <= committed`.
    pub applied: u64,
    /// Index of the last log entry known to be committed.
    pub committed: u64,
    /// Digest of the whole state at `applied`, in hexadecimal. Nodes with the same `applied` have
    /// the same digest.
    pub digest: String,
    /// Digest of bridges and users alone. Nodes with the same digest have the same bridges and
    /// users.
    pub configuration_digest: String,
    /// Number of votes required for a quorum, including this node's vote.
    pub votes_needed: u32,
    /// Number of reachable voters, including this node.
    pub votes_seen: u32,
    /// When this node last observed a change of role or leader.
    pub last_state_change: Timestamp,
    /// Whether the node currently accepts stanzas.
    pub ready: Readiness,
    /// Present if the node has stopped because its state differs from that of other members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub divergence: Option<Divergence>,
    /// Whether the node is draining and rejects new streams.
    pub draining: bool,
    /// Whether the node rejects logins until the operator has applied the present credentials to
    /// restored data. Absent on hosts, and in releases before 0.7.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holds_logins: Option<bool>,
    /// The other members, sorted by name.
    pub peers: Vec<PeerStatus>,
    /// The bridges, sorted by name.
    pub bridges: Vec<BridgeStatus>,
    /// Unknown bridge names that were recently rejected, sorted; at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strangers: Vec<StrangerStatus>,
    /// Recently rejected client connections, grouped by cause.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client_refusals: Vec<ClientRefusal>,
    /// Counts of accepted stanzas by outcome.
    pub ledger: Ledger,
    /// The certificate presented to components.
    pub certificate: CertificateStatus,
    /// The certificate of the peer and admin ports.
    pub peer_certificate: CertificateStatus,
    /// Version of the program, such as `0.2.0 (1a2b3c4)`.
    pub version: String,
    /// Seconds since the process started.
    pub uptime_seconds: u64,
    /// Time of this status by the node's clock. Older versions omit this field and the following
    /// fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub now: Option<Timestamp>,
    /// The members' clocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clocks: Option<ClockStatus>,
    /// The latencies of this node and of the members that report theirs, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub latencies: Vec<MemberLatency>,
    /// The node's XMPP domain and listener addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub serves: Option<ServiceStatus>,
    /// Latency and free space of the node's disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<DiskStatus>,
    /// The effective timeouts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timing: Option<TimingStatus>,
    /// The level of the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<LevelStatus>,
    /// Settings and usage of web apps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web_apps: Option<WebAppStatus>,
    /// The module budgets, at level 5 or later.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub budgets: Vec<LimitUsage>,
    /// The domains with replicated settings, and any other whose token keys cannot be fetched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub domains: Vec<crate::admin::DomainStatus>,
    /// Jitsi Meet, if it is set up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jitsi: Option<crate::admin::JitsiStatus>,
    /// The store, if the cluster has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreStatus>,
    /// The pending erasures, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub erasures: Option<crate::admin::ErasureStatus>,
    /// Up to 20 users and rooms whose names most apps cannot use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unusable_names: Vec<UnusableName>,
    /// Up to 20 removed users whom a room service lists as an owner, creator or sender.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_users_listed: Vec<String>,
    /// The names of the groups of all users that can share no further contacts, by domain.
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub full_groups: std::collections::BTreeMap<String, String>,
    /// The rooms of groups of all users that have their maximum number of occupants.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub full_rooms: Vec<String>,
    /// The rooms of groups whose lists of members are cut for apps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cut_rooms: Vec<String>,
    /// Up to 20 of the rooms that are `open_with_members`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_rooms: Vec<String>,
    /// The applications whose incoming hooks have lost their rooms, or have never had them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hooks_without_room: Vec<String>,
    /// Whether the ports for clients, bridges and browsers are closed, so that they try another
    /// member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refuses_connections: bool,
    /// The directories of former members' stores, which have records that no member had.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_stores: Vec<String>,
    /// What this restored cluster holds back until `take_over`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub awaits_takeover: Option<HeldBack>,
    /// The admin requests of several steps that any member is carrying out, such as
    /// `remove_domain a.test`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests_under_way: Vec<String>,
    /// The keys in the node's configuration file that the cluster overrides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overridden: Vec<OverriddenKey>,
    /// Usage of disks, budgets, quotas and the backup volume.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub capacities: Vec<Capacity>,
    /// The results of backups, once `xmpp backup` has reported one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<BackupResults>,
    /// The expected number of users, and the limits that follow from it. Omitted below level 6.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<SizeStatus>,
    /// The snapshot that this node is receiving or installing, for example while it joins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incoming_snapshot: Option<IncomingSnapshot>,
    /// The webhooks of applications, sorted by application.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub webhooks: Vec<crate::admin::WebhookStatus>,
    /// The approval hooks of applications as this node sees them, sorted by application.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvals: Vec<crate::admin::ApprovalStatus>,
    /// The last refusal of each incoming hook, sorted by application.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hook_refusals: Vec<crate::admin::HookRefusal>,
    /// The domains whose clients get a certificate that is not from a public CA.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private_certificates: Vec<PrivateCertificate>,
    /// Push notifications, if they are enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub push: Option<PushStatus>,
    /// The floating addresses, if the node has any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floating: Option<FloatingStatus>,
    /// Whether the node's configuration lists a trusted proxy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_proxies: bool,
    /// The certificates from ACME, if it is enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acme: Option<crate::admin::AcmeStatus>,
    /// Federation, if it is enabled for a domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub federation: Option<Box<FederationStatus>>,
}

/// Role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NodeRole {
    /// The leader, as confirmed by a quorum.
    Leader,
    /// A follower, or a node that waits for a leader.
    Follower,
    /// A candidate in an election.
    Candidate,
    /// A learner: it receives the log but does not vote.
    Learner,
    /// A node without a cluster.
    Uninitialized,
}

impl NodeRole {
    /// The role in capitals, as `xmpp cluster status` prints it.
    #[must_use]
    pub const fn shown(self) -> &'static str {
        match self {
            Self::Leader => "LEADER",
            Self::Follower => "FOLLOWER",
            Self::Candidate => "CANDIDATE",
            Self::Learner => "LEARNER",
            Self::Uninitialized => "UNINITIALIZED",
        }
    }
}

/// The leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Leader {
    /// Identity of the leader.
    pub id: NodeId,
    /// Name of the leader.
    pub name: String,
    /// The leader's peer address, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<HostPort>,
}

/// Whether a node accepts stanzas now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Readiness {
    /// Whether the node is ready.
    pub ok: bool,
    /// Why the node is not ready; empty if it is ready.
    pub reason: String,
}

/// The reason reported by a member whose data directory is an outdated copy.
pub const OUTDATED: &str = "its state is older than what it had confirmed to the others";

/// A bridge in the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BridgeStatus {
    /// Name of the bridge.
    pub name: String,
    /// The bridge's address: `<name>.<domain>`.
    pub jid: String,
    /// The node that serves the bridge's oldest stream; absent if there is no stream.
    pub attached: Option<Attachment>,
    /// Whether the bridge allows multiple concurrent connections.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// All streams of a shared bridge, oldest first; at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub connections: Vec<ConnectionStatus>,
    /// The state of the bridge's healthiest session.
    pub state: BridgeState,
    /// When `state` last changed; none for an absent bridge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<Timestamp>,
    /// The stanzas queued for all sessions of the bridge.
    pub queue: QueueStatus,
    /// The total queue limit of the bridge's sessions; none for an absent bridge.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<QueueStatus>,
    /// Generations of the bridge's valid secrets (one or two), in ascending order.
    pub secret_generations: Vec<u64>,
    /// Whether the bridge fails to respond to pings. If true, a stanza counts as delivered when it
    /// is written.
    pub unconfirmed: bool,
    /// The last rejected attempt to register with this name at this node. A successful
    /// registration at any node clears this field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<RefusalStatus>,
}

/// One of the sessions that serve a shared bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConnectionStatus {
    /// The node that serves the session's stream; absent while the session is disconnected.
    pub attached: Option<Attachment>,
    /// The stanzas queued for the session.
    pub queue: QueueStatus,
    /// Whether the bridge fails to respond to pings. If true, a stanza counts as delivered when it
    /// is written.
    pub unconfirmed: bool,
}

/// The node that serves the stream of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Attachment {
    /// Name of the node.
    pub node: String,
    /// When the stream was bound or resumed on that node.
    pub since: Timestamp,
}

/// State of a bridge's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BridgeState {
    /// The bridge never registered, or its session expired. Stanzas for it are answered with an
    /// error.
    Absent,
    /// The session has a stream.
    Attached,
    /// The session lost its stream and keeps its queue for `timing.detach_timeout`.
    Detached,
}

/// The size of a session's queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueueStatus {
    /// Number of stanzas, including those written but not confirmed.
    pub stanzas: u64,
    /// Total size of the stanzas in bytes.
    pub bytes: u64,
}

/// Counts of accepted stanzas by outcome: `accepted = delivered + bounced + expired + discarded +
/// queued + unaccounted`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Ledger {
    /// Stanzas that were committed and applied.
    pub accepted: u64,
    /// Stanzas that the recipient confirmed, or that were written to a component without
    /// acknowledgements.
    pub delivered: u64,
    /// Stanzas that were immediately answered with an error.
    pub bounced: u64,
    /// Stanzas that were answered with an error because the recipient did not reconnect in time.
    pub expired: u64,
    /// Dropped stanzas. RFC 6120 requires dropping undeliverable errors and results.
    pub discarded: u64,
    /// Stanzas that are currently queued.
    pub queued: u64,
    /// The remaining difference; a nonzero value indicates a bug.
    pub unaccounted: i64,
}

/// A certificate in use, and the files it came from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CertificateStatus {
    /// Serial number in hexadecimal.
    pub serial: String,
    /// When the certificate expires.
    pub not_after: Timestamp,
    /// The length of its whole period of validity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lifetime_seconds: Option<u64>,
    /// Path of the certificate.
    pub certificate_file: String,
    /// Path of the private key.
    pub key_file: String,
    /// Path of the trusted certificates; absent if peers need no certificate.
    pub trust_bundle: Option<String>,
}
