//! What keeps chat apps from working at once: untrusted certificates, and unreachable app servers.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// A domain whose clients get a certificate that is not from a public CA.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PrivateCertificate {
    /// The domain.
    pub domain: String,
    /// The SHA-256 fingerprint of the CA, if that CA is limited to the cluster's domains.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_fingerprint: Option<String>,
    /// Whether each member has its own certificate, although `share_certificate` could change
    /// that.
    pub per_member: bool,
}

/// Whether push notifications can reach the app servers of phones.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushStatus {
    /// The domains whose federation settings do not allow all app servers.
    pub restricted_domains: Vec<String>,
    /// Up to 16 app servers that were refused in the last week, and would still be refused.
    pub refusals: Vec<PushRefusal>,
    /// The 16 app servers that were used last.
    #[serde(default)]
    pub app_servers: Vec<AppServerStatus>,
}

/// The outcomes of the notifications to one app server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AppServerStatus {
    /// The domain of the app server.
    pub domain: String,
    /// The number of notifications that it has accepted.
    pub accepted: u64,
    /// The number of notifications that have failed.
    pub failed: u64,
    /// The number of failures since it last accepted a notification.
    pub failed_in_a_row: u64,
    /// The last failure, if it was within an hour and at least the third in a row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing: Option<PushResult>,
}

/// The outcome of a push notification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushResult {
    /// When it became known.
    pub at: Timestamp,
    /// The condition of the error, or `unreachable`, or `no-answer`. Absent if the app server has
    /// accepted the notification.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The text of the error.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
}

impl fmt::Display for PushResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.at.shown();
        match (&self.error, self.text.as_str()) {
            (None, _) => write!(f, "accepted at {at} UTC"),
            (Some(error), "") => write!(f, "failed at {at} UTC: {error}"),
            (Some(error), text) => write!(f, "failed at {at} UTC: {error} ({text})"),
        }
    }
}

/// The refused push registrations and notifications of one domain's users at one app server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushRefusal {
    /// The domain of the users.
    pub domain: String,
    /// The domain of the app server.
    pub app_server: String,
    /// Why the app server cannot be reached.
    pub cause: PushObstacle,
    /// The number of refusals.
    pub count: u64,
    /// The time of the last refusal.
    pub at: Timestamp,
}

/// Why an app server cannot be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PushObstacle {
    /// The users' domain does not federate.
    FederationOff,
    /// The app server needs an entry in the allow list.
    NotListed,
    /// Its domain is blocked.
    Blocked,
    /// It has a name of this cluster, but is not a bridge.
    NoBridge,
    /// A cause from a newer release.
    #[serde(other)]
    Other,
}
