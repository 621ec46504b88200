//! The resource `XmppCluster`: the desired state ([`XmppClusterSpec`]) and the reported one
//! ([`status`]).
//!
//! `crdgen` generates the CRD from these types, and their doc comments become its descriptions,
//! which `kubectl explain` shows. The API server checks as much as it can: each string, list and
//! number has bounds, and CEL rules say what may not change. Everything that depends on other
//! objects is checked in a reconciliation ([`crate::reconcile`]).

mod applications;
mod backups;
mod bounds;
mod bridges;
mod browsers;
mod chat;
mod clients;
mod directory;
mod domains;
mod explain;
mod expose;
mod federation;
mod forms;
mod groups;
mod jitsi;
mod network;
mod pruned;
pub mod released;
mod requirements;
mod resources;
pub mod status;
mod storage;
mod template;
mod tls;
mod tolerant;
mod updates;
mod web;

use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

pub use self::applications::{ApplicationSpec, ApproveSpec, ExposedApi, WebhookSpec};
pub use self::backups::{
    BackupSpec, BackupVolume, ClaimRef, JobTemplate, Named, RestoreSpec, S3Spec, VerifySpec,
};
pub use self::bounds::{BridgeLimitsSpec, LimitsSpec, Size};
pub use self::bridges::{
    BridgeAssignment, BridgeResourcesSpec, ClusterRef, DeletionPolicy, RefusedBridge, XmppBridge,
    XmppBridgeSpec, XmppBridgeStatus,
};
pub use self::browsers::{
    AnonymousSpec, GatewayRef, HttpRouteSpec, IngressSpec, RelayKind, RelaySpec, RelayTransport,
    RoomsSpec, WebSocketSpec,
};
pub use self::chat::{ChatSpec, PostgresqlSpec, UploadSpec};
pub use self::clients::{CaKeyRef, CaRef, ClientsSpec, UsersFrom};
pub use self::directory::{DirectorySpec, HookSpec, LdapSpec, LdapTlsKind, OidcSpec};
pub use self::domains::{
    DomainReach, DomainSpec, DomainTls, RoomDefaults, RoomServiceSpec, TokenKeyRef, TokenKeySource,
    TokensSpec, UserSource,
};
pub use self::explain::for_explain;
pub use self::expose::{ClientService, Expose, ExposeSpec, ExposedMember, NodePort};
pub use self::federation::{
    FederatedDomain, FederationModeKind, FederationSpec, RemoteAddressSpec, TrustedDomain,
};
pub use self::groups::{GroupRoomSpec, GroupSpec};
pub use self::jitsi::{
    AccountSource, JitsiFeaturesSpec, JitsiLoginKind, JitsiProxy, JitsiSecrets, JitsiSpec,
};
pub use self::network::{
    EgressRule, IngressRule, IpBlock, NetworkPolicySpec, Peer, PeerRequirement, PeerSelector,
    RulePort,
};

pub use self::pruned::{ACCEPT_PRUNED, NEWER_FIELDS, accepts_pruned, newer_fields};
pub use self::requirements::{Quantities, ResourcesSpec};
pub use self::resources::MemoryDefaults;
pub use self::status::XmppClusterStatus;
pub use self::storage::{Retention, StorageSpec};
pub use self::template::{
    ObjectTemplate, PodTemplate, ProxySource, ServiceFamilies, ServiceTemplate, TemplateMetadata,
};
pub use self::tls::{Generated, IssuerRef, SecretRef, TlsSpec};
pub use self::tolerant::{Gap, OwnKind, Tolerant};
pub use self::updates::{UpdatePolicy, UpdateWindow};
pub use self::web::{WebAccountsFrom, WebSpec};

/// A highly available XMPP cluster for chat, Jitsi Meet and Call Bridges.
#[derive(CustomResource, KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[kube(
    group = "xmppcluster.dev",
    version = "v1alpha1",
    kind = "XmppCluster",
    namespaced,
    doc = "A highly available XMPP server for chat, Jitsi Meet and bridges. The operator runs its members, issues their certificates and keeps them healthy. Only spec.domain is required.",
    status = "XmppClusterStatus",
    derive = "PartialEq",
    shortname = "xmc",
    category = "xmpp",
    selectable = ".spec.domain",
    scale(
        spec_replicas_path = ".spec.replicas",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    ),
    printcolumn(name = "Domain", type_ = "string", json_path = ".spec.domain"),
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status"
    ),
    printcolumn(name = "Members", type_ = "string", json_path = ".status.votes"),
    printcolumn(name = "Leader", type_ = "string", json_path = ".status.leader"),
    printcolumn(name = "Bridges", type_ = "string", json_path = ".status.registered"),
    printcolumn(
        name = "Healthy",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Healthy\")].status"
    ),
    printcolumn(
        name = "Status",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Healthy\")].reason"
    ),
    printcolumn(
        name = "Version",
        type_ = "string",
        json_path = ".status.members[?(@.role==\"Leader\")].version"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    printcolumn(
        name = "Reason",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].reason"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message"
    ),
    validation = Rule::new("self.metadata.name.size() <= 40").message("metadata.name must have at most 40 characters, because it is used in pod names and labels"),
    validation = Rule::new("self.metadata.name.matches('^[a-z]')").message("metadata.name must begin with a letter, as it becomes the name of a Service"),
    validation = Rule::new("!self.metadata.name.contains('.')").message("metadata.name must not contain '.', as it becomes a label of DNS names")
)]
#[cfg_attr(test, kube(cel))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("!has(self.jitsi) || !has(self.clients) || self.clients.enabled").message("jitsi needs clients: set spec.clients.enabled to true, or remove spec.clients"),
    validation = Rule::new("!has(self.chat) || !has(self.clients) || self.clients.enabled").message("chat needs clients: set spec.clients.enabled to true, or remove spec.clients"),
    validation = Rule::new("!has(self.domains) || size(self.domains) == 0 || has(self.jitsi) || has(self.chat) || (has(self.clients) && self.clients.enabled)").message("domains need clients: set clients.enabled to true")
)]
pub struct XmppClusterSpec {
    /// The XMPP domain. It must be a lowercase DNS name in ASCII form, and cannot be changed
    /// later. Each bridge has the address `<bridge>.<domain>`.
    #[schemars(
        length(min = 1, max = 200),
        regex(
            pattern = r"^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$"
        )
    )]
    #[x_kube(
        validation = Rule::new("self == oldSelf").message("domain is immutable: certificates, addresses and stored data depend on it; create another \
         XmppCluster instead"),
        validation = Rule::new("!self.matches('^[0-9.]+$')").message("domain must be a DNS name, not an IP address"),
        validation = Rule::new("!self.matches('(^|[.])xn--')").message("domain must not have an internationalised label (xn--bcher-kva): such domains are not supported")
    )]
    pub domain: String,

    /// Number of members: 1 (no fault tolerance), 3, 5 or 7. Default 3.
    #[serde(default = "three")]
    #[schemars(range(min = 1, max = 7))]
    #[x_kube(validation = Rule::new("self in [1, 3, 5, 7]").message("replicas must be 1, 3, 5 or 7: an even number of members does not improve fault tolerance"))]
    pub replicas: i32,

    /// The bridges that may connect, at most 256. Names must be unique.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub bridges: Vec<BridgeSpec>,

    /// Lets applications add bridges with XmppBridge resources in their own namespaces. By
    /// default, the cluster accepts none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bridge_resources: Option<BridgeResourcesSpec>,

    /// The back ends that use the HTTP API or receive events, at most 256. The operator writes the
    /// URL and credentials of each to the Secret `<cluster>-app-<name>`. Deleting an entry ends
    /// its access at once, and keeps its Secret for the grace period. Changes do not restart
    /// pods.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub applications: Vec<ApplicationSpec>,

    /// The persistent volumes of the members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<StorageSpec>,

    /// The certificate that members present to bridges and clients. By default, the operator
    /// creates a CA and issues the certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsSpec>,

    /// CAs that members and Jobs trust in addition to the public ones, such as your company's.
    /// They verify key servers, issuers, directories, buckets, databases, webhooks and other
    /// XMPP servers, except where a `ca` of such a service replaces the public CAs. A change
    /// restarts the members one by one.
    #[serde(default, rename = "trustedCA", skip_serializing_if = "Option::is_none")]
    pub trusted_ca: Option<CaRef>,

    /// Exposes the members to bridges, clients and other servers outside the Kubernetes network.
    /// Disabled by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expose: Option<ExposeSpec>,

    /// Settings for XMPP client connections. By default, only bridges can connect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<ClientsSpec>,

    /// Settings for the chat room service. If this field is not set, the operator leaves the
    /// service's current settings unchanged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rooms: Option<RoomsSpec>,

    /// Chat services: message history, OMEMO, avatars, file uploads, push notifications and
    /// password changes. Set `chat: {}` to enable all of them. `chat` also enables client
    /// connections, chat rooms and the HTTPS port with an Ingress, and sets the volume size to
    /// `10Gi`, unless you configure these in their own fields. Removing `chat` disables the
    /// chat services but keeps the stored data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chat: Option<ChatSpec>,

    /// Additional user domains, at most 32. Changes do not restart pods. Deleting an entry removes
    /// the domain only if the operator created the domain and it has no users.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub domains: Vec<DomainSpec>,

    /// Additional chat room services, at most 32. Changes do not restart pods. If you delete the
    /// entry of a service that the operator created, its rooms are disabled immediately and
    /// erased after `erasureGracePeriodSeconds`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["domain".into()]))]
    pub room_services: Vec<RoomServiceSpec>,

    /// Groups of users with their rooms, at most 32. Changes do not restart pods. Deleting an
    /// entry ends what it has granted, and erases no user, room or message. Entries with the same
    /// name and domain are merged, and the condition `GroupsReady` names them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub groups: Vec<GroupSpec>,

    /// Configures the cluster to replace Prosody in Jitsi Meet, and enables client connections.
    /// Adding or removing this field causes a rolling restart. Changing its subfields does not
    /// restart pods. Removing this field ends all conferences.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jitsi: Option<JitsiSpec>,

    /// Federation with other XMPP servers. Set `federation: {}` to let the users of `spec.domain`
    /// reach all servers. Public servers also need `expose`, and a certificate from a public
    /// CA in `tls`. Changes do not restart pods. Disabled by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub federation: Option<FederationSpec>,

    /// Enables the administration web pages. They are served only on the loopback address of each
    /// pod, so use `kubectl xmpp web` to open them. Adding or removing this field restarts the
    /// pods one at a time. Changing web accounts does not restart pods. Default: disabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub web: Option<WebSpec>,

    /// Grace period, in seconds, before data removed by a configuration change is permanently
    /// erased. It applies when you delete a user from a Secret, remove a room service or a
    /// domain, or shorten the retention period of messages or files. The data becomes
    /// unavailable immediately, but reverting the change within the grace period restores
    /// it. A value of 0 erases data immediately. Changing this value does not affect pending
    /// erasures. Default 604800 (seven days).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 315_360_000))]
    pub erasure_grace_period_seconds: Option<i64>,

    /// Expected number of users. The operator uses this number to calculate the defaults for
    /// limits, memory budgets, `resources` and the initial volume size. If a new value changes
    /// the pods' resources, the pods restart one at a time. Existing volumes are not resized.
    /// If this field is not set, the limits are sized for 10000 users, and the
    /// resource requests and volumes for 1000 users.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub expected_users: Option<i32>,

    /// Resources of each member, as in a container. The default requests are 100m of CPU and 128Mi
    /// of memory. The default memory limit is 1Gi, or 1900Mi with `clients`, and at least the
    /// memory request. These defaults follow `expectedUsers`. A cluster that has served
    /// clients with the former default of 1Gi keeps it until you set a limit or
    /// `expectedUsers`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<ResourcesSpec>,

    /// Labels and annotations for every object that the operator creates for this resource,
    /// including pods, Jobs and volume claims. An entry in a template takes precedence. Changes
    /// cause a rolling restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub common_metadata: Option<TemplateMetadata>,

    /// Customizes the member pods, for example with scheduling rules or additional containers. The
    /// main container is named `xmpp-node`. Changes cause a rolling restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_template: Option<PodTemplate>,

    /// Additional labels and annotations for the cluster's Services, and their IP families.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service_template: Option<ServiceTemplate>,

    /// Additional labels and annotations for the Secrets that the operator creates for this
    /// resource, including those with the keys of its CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_template: Option<ObjectTemplate>,

    /// Additional labels and annotations for the PersistentVolumeClaims of the members, and for
    /// the one that the operator creates for backups. Changes also apply to existing claims.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_claim_template: Option<ObjectTemplate>,

    /// Narrows, extends or disables the operator's NetworkPolicies. By default, the ports for
    /// bridges, clients, other servers and metrics are open to all sources, and members may
    /// connect to what the spec names. Changes do not restart pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<NetworkPolicySpec>,

    /// Seconds to wait between removing a pod from the Services and stopping the pod, at most 600.
    /// Set this to the cache TTL of the Kubernetes DNS server. Default 30, which is the TTL in
    /// most Kubernetes clusters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 600))]
    pub drain_seconds: Option<i32>,

    /// Container image of the members. Defaults to the image configured in the operator.
    /// `updatePolicy` controls when a new default image is applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,

    /// Controls when pod changes from an operator upgrade, such as a new default image, are
    /// applied. Default `OnRequest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub update_policy: Option<UpdatePolicy>,

    /// The maintenance window in which updates may start. Applies when `updatePolicy` is
    /// `Automatic`. Default: any time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub update_window: Option<UpdateWindow>,

    /// When the kubelet pulls the image. Default: `IfNotPresent`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<PullPolicy>,

    /// Limits on stanzas, connections and queues, and memory budgets for server modules such as
    /// `roster`. These settings apply to all members.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LimitsSpec>,

    /// Additional settings for the members' configuration file (`node.toml`), using the same
    /// sections and keys. Example: `limits: {connections_per_address: 5000}`. The settings are
    /// validated before any pod is restarted. Keys that the operator manages, such as ports
    /// and certificates, are rejected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "template::node_config")]
    pub config: Option<serde_json::Map<String, serde_json::Value>>,

    /// Labels, annotations, resources and pod settings of the Jobs that create, verify and restore
    /// backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job_template: Option<JobTemplate>,
    /// Scheduled backups. Disabled by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupSpec>,

    /// A backup from which to initialize the cluster. Ignored if the cluster already has data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<RestoreSpec>,

    /// Stops all pods of the cluster but keeps its volumes, Secrets and addresses. Set it back to
    /// false to start the cluster again. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hibernated: bool,

    /// Pauses reconciliation: the operator only updates the status and renews certificates. The
    /// cluster keeps running. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,

    /// What the spec lacks, if it was stored under the CRD of another release.
    #[serde(skip)]
    pub gap: Option<Gap>,
}

/// A bridge that may connect.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct BridgeSpec {
    /// Name of the bridge. The bridge's address is `<name>.<domain>`. The name can have up to 40
    /// characters and may contain only `a-z`, `0-9` and `-`.
    #[schemars(
        length(min = 1, max = 40),
        regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")
    )]
    pub name: String,

    /// An existing Secret that contains the bridge's shared secret. By default, the operator
    /// creates the Secret `<cluster>-bridge-<name>`.
    pub secret_ref: Option<SecretKeyRef>,

    /// Limits for this bridge. The cluster-wide limits also apply.
    pub limits: Option<BridgeLimitsSpec>,

    /// Allows up to 16 replicas of the bridge to connect at the same time. All stanzas of a
    /// conversation are routed to the same replica. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,

    /// Lets the bridge manage the contacts, bookmarks, read markers and sent messages that any
    /// user has at its domain (XEP-0356), as slidge does. Default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gateway: bool,
}

/// A key of a Secret in the same namespace. The operator reads it and never changes it.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SecretKeyRef {
    /// Name of the Secret.
    #[schemars(
        length(min = 1, max = 253),
        regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$")
    )]
    pub name: String,
    /// Key in the Secret. The value stored under this key must be 1 to 1024 bytes long. Default
    /// `secret`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-._a-zA-Z0-9]+$"))]
    pub key: Option<String>,
}

/// Image pull policy of the member pods.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum PullPolicy {
    /// Pull the image each time a pod starts.
    Always,
    /// Pull the image only if it is not present on the Kubernetes node.
    IfNotPresent,
    /// Never pull the image. It must be present on the Kubernetes node.
    Never,
}

impl XmppClusterSpec {
    /// Whether members serve XMPP clients.
    pub fn serves_clients(&self) -> bool {
        self.clients.as_ref().is_some_and(|clients| clients.enabled)
    }

    /// Where the CAs of users' certificates are, if clients are served and may show one.
    pub fn client_ca(&self) -> Option<&CaRef> {
        let clients = self.clients.as_ref().filter(|clients| clients.enabled)?;
        clients.client_ca.as_ref()
    }

    /// The Secrets that the resource names, each by its name, some perhaps twice.
    pub fn given_secrets(&self) -> impl Iterator<Item = String> {
        let bridges = self.bridges.iter();
        let of_bridges =
            bridges.filter_map(|bridge| Some(bridge.secret_ref.as_ref()?.name.as_str()));
        of_bridges
            .chain(self.tls_secret())
            .chain(self.api_ingress_secret())
            .chain(self.given_for_domains())
            .chain(self.given_cas("Secret"))
            .chain(self.given_for_browsers())
            .chain(self.given_for_webhooks())
            .chain(self.web_secrets().map(|(_, name, _)| name))
            .chain(self.given_for_backups("Secret"))
            .chain(self.given_for_proxies("Secret"))
            .map(str::to_owned)
            .chain(self.given_for_chat())
            .chain(self.jitsi.iter().flat_map(JitsiSpec::given_secrets))
    }

    /// The ConfigMaps that the resource names.
    pub fn given_maps(&self) -> impl Iterator<Item = String> {
        self.given_cas("ConfigMap")
            .chain(self.given_for_backups("ConfigMap"))
            .chain(self.given_for_proxies("ConfigMap"))
            .map(str::to_owned)
    }

    fn given_cas(&self, desired: &'static str) -> impl Iterator<Item = &str> {
        self.trusted_cas()
            .map(|(_, ca)| ca.source())
            .filter_map(move |(kind, name, _)| (kind == desired).then_some(name))
    }

    /// Time between taking a pod out of the Services and stopping it.
    pub fn drain(&self) -> std::time::Duration {
        let seconds = self
            .drain_seconds
            .and_then(|asked| u64::try_from(asked).ok());
        std::time::Duration::from_secs(seconds.unwrap_or(30))
    }
}

const fn three() -> i32 {
    3
}

#[cfg(test)]
mod tests;
