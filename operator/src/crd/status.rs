//! The status of an `XmppCluster`. Each reconciliation determines it anew, and no decision depends on the last one, except that
//! `bridges[].rotatingSince` tells when an old secret of a bridge ends.
//!
//! It contains no counters, which are metrics instead, so a cluster at rest causes no writes.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Reason of `Ready` until an operator has observed the resource.
const NOT_SERVED: &str = "NotServed";

/// The state of the cluster.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("default" = not_served()))]
pub struct XmppClusterStatus {
    /// Generation of the spec to which this status belongs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Number of pods that there should be now. It differs from `spec.replicas` while members join or leave.
    pub replicas: i32,
    /// Label selector of the members' pods.
    pub selector: String,
    /// Number of ready members that vote, and number of wanted members, such as `3/3`.
    pub votes: String,
    /// Name of the leader's pod. Absent if there is no leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// Number of connected bridges, and number of bridges in the spec, such as `2/2`.
    pub registered: String,
    /// Id of the cluster, which never changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,
    /// The level of the cluster: which rules and data formats are in force. It rises when all members support the next one, and then they
    /// cannot go back to a release that does not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<i32>,
    /// The conditions of the cluster.
    #[schemars(schema_with = "conditions")]
    pub conditions: Vec<Condition>,
    /// The next step of the operator, or what it waits for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanStatus>,
    /// The last backup, if `spec.backup` is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup: Option<BackupStatus>,
    /// Jitsi Meet, if `spec.jitsi` is set and the cluster serves it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitsi: Option<JitsiStatus>,
    /// The members, in the order of their ordinals.
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<MemberStatus>,
    /// The bridges, sorted by name.
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bridges: Vec<BridgeStatus>,
    /// DNS records by which bridges find the members.
    pub dns: DnsStatus,
}

impl XmppClusterStatus {
    /// Whether no operator wrote it: the API server shows [`not_served`] for a resource without a status.
    #[must_use]
    pub fn is_made_up(&self) -> bool {
        self.conditions.iter().any(|one| one.reason == NOT_SERVED)
    }
}

/// The status of a resource that no operator has observed yet, so that `kubectl get` tells why nothing happens.
fn not_served() -> serde_json::Value {
    serde_json::json!({ "conditions": [{
        "type": "Ready",
        "status": "Unknown",
        "reason": NOT_SERVED,
        "message": "no operator has observed this resource: check that one runs, and that the value watchNamespaces of its chart \
                    contains this namespace",
        "lastTransitionTime": "1970-01-01T00:00:00Z",
    }] })
}

/// The operator's next step.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct PlanStatus {
    /// The step, or `Wait`.
    pub step: String,
    /// Why the step is due, or what the operator waits for.
    pub message: String,
}

/// The last backup.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct BackupStatus {
    /// End of the last attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_time: Option<String>,
    /// What became of it: `Succeeded` or `Failed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_result: Option<String>,
    /// End of the last successful attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_success_time: Option<String>,
}

/// Jitsi Meet.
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

/// A member.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct MemberStatus {
    /// Name of its pod.
    pub name: String,
    /// Its Raft identity, 16 hexadecimal digits. Absent if the member does not answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// `Leader`, `Follower`, `Learner`, `Candidate`, `Uninitialized`, or `Unreachable`.
    pub role: String,
    /// Whether its log is complete but for the latest entries, according to the leader.
    pub caught_up: bool,
    /// Whether it accepts stanzas.
    pub ready: bool,
    /// Version of its software.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Serial number of the certificate that it presents to bridges and clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate_serial: Option<String>,
    /// Serial number of its internal certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer_certificate_serial: Option<String>,
    /// Address for bridges outside the Kubernetes network, as `host:port`, if the cluster is exposed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Why it is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// A bridge.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct BridgeStatus {
    /// Its name.
    pub name: String,
    /// Name of the Secret with its secret.
    pub secret_name: String,
    /// `Registered` (connected), `Detached` (disconnected, and its stanzas wait), `Absent` (disconnected), or `Pending` (the cluster does
    /// not know it yet).
    pub state: String,
    /// The member to which it is connected. If the bridge is shared, the member of its oldest connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub registered_on: Option<String>,
    /// Number of its connections, if it is shared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<i32>,
    /// Time at which it connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Generation of its newest secret in the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret_generation: Option<i64>,
    /// Time since when the cluster accepts both the old and the new secret. It does so for ten minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rotating_since: Option<String>,
    /// Why it cannot connect, and what to do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<String>,
}

/// DNS records by which bridges find the members.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, Default, PartialEq, Eq)]
#[serde(rename_all = "camelCase", default)]
pub struct DnsStatus {
    /// Owner name of the SRV records inside the Kubernetes cluster.
    pub srv: String,
    /// Lines for the DNS zone of the XMPP domain. Bridges that know only the domain need them. Without `spec.expose` they lead to names
    /// that only the name servers of the Kubernetes cluster know.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub zone: Vec<String>,
}

/// The schema of a condition. Kubernetes documents it, but its Rust type has none.
fn conditions(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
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
