//! The status of an `XmppCluster`. Each reconciliation determines it anew, and no decision depends
//! on the last one, except that `bridges[].rotatingSince` tells when an old secret of a bridge
//! ends.
//!
//! It contains no counters, which are metrics instead, so a cluster at rest causes no writes.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// Reason of `Ready` until an operator has observed the resource.
const NOT_SERVED: &str = "NotServed";

/// The state of the cluster.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("default" = not_served()))]
pub struct XmppClusterStatus {
    /// The generation of the spec that this status describes.
    pub observed_generation: Option<i64>,
    /// Number of pods that the operator currently wants to run. It differs from `spec.replicas`
    /// while members join or leave.
    pub replicas: i32,
    /// Label selector of the members' pods.
    pub selector: String,
    /// Number of ready voting members out of the desired number, such as `3/3`.
    pub votes: String,
    /// Name of the leader's pod. Absent if there is no leader.
    pub leader: Option<String>,
    /// Number of connected bridges out of all bridges, such as `2/2`.
    pub registered: String,
    /// ID of the cluster. It never changes.
    pub cluster_id: Option<String>,
    /// The cluster level, which determines the features and data formats in use. The cluster level
    /// is raised when all members support the next level. Members cannot be downgraded to a
    /// release that does not support the current cluster level.
    pub level: Option<i32>,
    /// The conditions of the cluster.
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
    /// The operator's next step, or the reason it is waiting.
    pub plan: Option<PlanStatus>,
    /// The last backup, if `spec.backup` is set.
    pub backup: Option<BackupStatus>,
    /// Status of Jitsi Meet. Present after `spec.jitsi` has been applied.
    pub jitsi: Option<JitsiStatus>,
    /// Status of federation. Present while federation is enabled.
    pub federation: Option<FederationStatus>,
    /// The certificates that members present and the CAs that they trust, with their expiry dates.
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub certificates: Vec<CertificateStatus>,
    /// The members, in the order of their ordinals.
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<MemberStatus>,
    /// The bridges, sorted by name.
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bridges: Vec<BridgeStatus>,
    /// Up to 16 XmppBridges in allowed namespaces that did not get their names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refused_bridges: Vec<super::RefusedBridge>,
    /// DNS records that bridges use to discover the members.
    pub dns: DnsStatus,
}

impl XmppClusterStatus {
    /// Whether no operator wrote it: the API server shows [`not_served`] for a resource without a
    /// status.
    pub fn is_placeholder(&self) -> bool {
        self.conditions.iter().any(|one| one.reason == NOT_SERVED)
    }
}

fn not_served() -> serde_json::Value {
    unobserved(
        "no operator has observed this resource: check that the operator is running and that its Helm value \
         watchNamespaces includes this namespace",
    )
}

/// The status of a resource that no operator has observed yet, so that `kubectl get` tells why
/// nothing happens.
pub(super) fn unobserved(message: &str) -> serde_json::Value {
    serde_json::json!({ "conditions": [{
        "type": "Ready",
        "status": "Unknown",
        "reason": NOT_SERVED,
        "message": message,
        "lastTransitionTime": "1970-01-01T00:00:00Z",
    }] })
}

/// The operator's next step.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct PlanStatus {
    /// Name of the operator's next step, or `Wait` if the operator is waiting.
    pub step: String,
    /// Why the operator is taking this step, or why it is waiting.
    pub message: String,
}

/// The last backup.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupStatus {
    /// Completion time of the last backup attempt.
    pub last_time: Option<String>,
    /// Result of the last backup attempt: `Succeeded` or `Failed`.
    pub last_result: Option<String>,
    /// Completion time of the last successful backup.
    pub last_success_time: Option<String>,
    /// Time by which the next backup must succeed. After that, `BackupsReady` is false.
    pub deadline: Option<String>,
    /// Completion time of the last successful verification.
    pub last_verified_time: Option<String>,
}

/// Status of Jitsi Meet.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct JitsiStatus {
    /// Domain of participants.
    pub domain: String,
    /// Host to which Jitsi's pods connect (`XMPP_SERVER`).
    pub server: String,
    /// Whether jicofo is connected.
    pub jicofo: bool,
    /// Number of videobridges that are connected.
    pub videobridges: i32,
}

/// Status of federation.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct FederationStatus {
    /// The domains, room services and bridges that federate, sorted.
    pub names: Vec<String>,
}

/// The expiry of a certificate with its whole chain, or of a bundle of trusted CAs.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct CertificateStatus {
    /// `server` (for bridges and clients), `service` (for the URLs of applications), `members`
    /// (between members), `public-ca`, `internal-ca`, or the field of the spec that references it.
    pub name: String,
    /// The Secret or ConfigMap that provides the certificate, or the CA that issues it.
    pub source: String,
    /// Subject of the certificate that expires at `notAfter`.
    pub subject: String,
    /// The earliest expiry in the chain. For a bundle of trusted CAs, the latest expiry.
    pub not_after: String,
    /// Time from which `CertificatesReady` warns of the expiry.
    pub warn_after: String,
}

/// Status of a member.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct MemberStatus {
    /// Name of the member's pod.
    pub name: String,
    /// Raft node ID, as 16 hexadecimal digits. Absent if the member is unreachable.
    pub id: Option<String>,
    /// `Leader`, `Follower`, `Learner`, `Candidate`, `Uninitialized`, or `Unreachable`.
    pub role: String,
    /// Whether the member has caught up with the leader's log, as reported by the leader.
    pub caught_up: bool,
    /// Whether the member accepts stanzas.
    pub ready: bool,
    /// Software version of the member.
    pub version: Option<String>,
    /// Serial number of the certificate that the member presents to bridges and clients.
    pub certificate_serial: Option<String>,
    /// Serial number of the member's internal certificate.
    pub peer_certificate_serial: Option<String>,
    /// The `host:port` address at which bridges outside the Kubernetes network reach this member.
    /// Present only if the member's own Service exposes the port for bridges.
    pub address: Option<String>,
    /// The reason the member is not ready.
    pub message: Option<String>,
}

/// Status of a bridge.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct BridgeStatus {
    /// Name of the bridge.
    pub name: String,
    /// Namespace of the bridge's XmppBridge and Secret. Absent for a bridge in `spec.bridges`.
    pub namespace: Option<String>,
    /// Name of the Secret that contains the bridge's shared secret.
    pub secret_name: String,
    /// `Registered` (connected), `Detached` (disconnected, with stanzas still being queued),
    /// `Absent` (disconnected), or `Pending` (not yet added to the cluster).
    pub state: String,
    /// The member to which the bridge is connected. For a shared bridge, this is the member that
    /// holds the bridge's oldest connection.
    pub registered_on: Option<String>,
    /// Number of connections of a shared bridge.
    pub connections: Option<i32>,
    /// Time at which the bridge connected.
    pub since: Option<String>,
    /// Generation (version number) of the newest secret that the XMPP cluster has for this bridge.
    pub secret_generation: Option<i64>,
    /// Start time of the current secret rotation. The cluster accepts both the old and the new
    /// secret for ten minutes.
    pub rotating_since: Option<String>,
    /// The reason the bridge cannot connect, and how to fix it.
    pub last_error: Option<String>,
}

/// DNS records that bridges use to discover the members.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct DnsStatus {
    /// DNS name of the SRV records inside the Kubernetes cluster.
    pub srv: String,
    /// Records to add to the DNS zone of the XMPP domain. Bridges need these records if they are
    /// configured with the domain but no server address. If `spec.expose` is not set, the host
    /// names in the records resolve only inside the Kubernetes cluster. With
    /// `spec.federation`, the list includes the records for other XMPP servers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub zone: Vec<String>,
}

/// The schema of a condition. Kubernetes documents it, but its Rust type has none.
pub(super) fn conditions(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({
        "type": "array",
        "description": "The conditions of the cluster.",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["type"],
        "items": {
            "type": "object",
            "required": ["lastTransitionTime", "message", "reason", "status", "type"],
            "properties": {
                "lastTransitionTime": { "type": "string", "format": "date-time" },
                "message": { "type": "string", "maxLength": 32768 },
                "observedGeneration": { "type": "integer", "format": "int64", "minimum": 0 },
                "reason": {
                    "type": "string",
                    "minLength": 1,
                    "maxLength": 1024,
                    "pattern": "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$",
                },
                "status": { "type": "string", "enum": ["True", "False", "Unknown"] },
                "type": { "type": "string", "maxLength": 316 },
            },
        },
    })
}
