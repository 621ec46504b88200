//! Users and their devices, as an administrator sees them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::User;
use crate::status::PushResult;
use crate::time::Timestamp;

/// A user, with its state and its devices.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserDetails {
    /// Name of the user: the part before `@` in the first domain, otherwise the whole address.
    pub name: String,
    /// The address: `<name>@<domain>`.
    pub jid: String,
    /// The name shown to members of the user's groups.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub display_name: String,
    /// The name that contacts see, from `set_profile` or from one of the user's apps.
    pub nickname: Option<String>,
    /// The SHA-1 of the user's avatar, in hexadecimal.
    pub avatar_hash: Option<String>,
    /// Whether a client of the user is connected and has sent its presence.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub available: bool,
    /// When the user was last available. Absent if the user is available now, or never was.
    pub last_seen: Option<Timestamp>,
    /// The shared groups whose members appear in the user's roster, sorted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<String>,
    /// The group of all users of the domain, if the user gets its rooms.
    pub everyone_group: Option<String>,
    /// Who disabled the user; absent if the user is enabled.
    pub disabled: Option<DisabledBy>,
    /// All reasons for which the user is disabled. The user is enabled when the last one ends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disabled_reasons: Vec<DisabledReason>,
    /// The roles that settings of the cluster give to this user by name, in human-readable form.
    /// Only `show_user` reports them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub roles: Vec<String>,
    /// Whether an earlier user of this name was removed or renamed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub name_reused: bool,
    /// Higher than that of every earlier user of this name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<std::num::NonZeroU32>,
    /// When the user will be erased, if an erasure is pending. The user is disabled until then.
    pub erasure_due: Option<Timestamp>,
    /// Whether the user is managed by the domain's directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub directory: bool,
    /// The mechanisms for which password keys are stored, such as `SCRAM-SHA-256`; empty if the
    /// user has no password.
    pub keys: Vec<String>,
    /// The user's sessions, sorted by resource.
    pub devices: Vec<Device>,
    /// The devices that have identified themselves at login (SASL2), with or without a session.
    /// The latest login comes first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub known_devices: Vec<KnownDevice>,
    /// The registrations for push notifications, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub push: Vec<PushRegistration>,
    /// Number of stanzas queued for offline delivery.
    pub waiting: u64,
}

impl UserDetails {
    /// The reasons as a phrase that follows the word "disabled"; empty for an enabled user.
    #[must_use]
    pub fn described_reasons(&self) -> String {
        let phrases = self.disabled_reasons.iter().map(|it| match it {
            DisabledReason::Administrator => "by an administrator",
            DisabledReason::Erasure => "because the user is scheduled for erasure",
            DisabledReason::Import => "by an import",
            DisabledReason::Directory => {
                "because the user was removed, disabled or renamed in the directory"
            }
            DisabledReason::Other => "for a reason that this release does not know",
        });
        phrases.collect::<Vec<_>>().join(", and ")
    }
}

impl From<&UserDetails> for User {
    fn from(user: &UserDetails) -> Self {
        Self {
            name: user.name.clone(),
            jid: user.jid.clone(),
            resources: user.devices.iter().map(|it| it.resource.clone()).collect(),
            waiting: user.waiting,
        }
    }
}

/// Who has disabled a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum DisabledBy {
    /// The user was removed from the directory, and is enabled again when added back.
    Directory,
    /// An administrator disabled the user. Only an administrator can enable the user again.
    Administrator,
}

/// A reason for which a user is disabled. `enable_user` lifts all of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DisabledReason {
    /// An administrator has disabled the user.
    Administrator,
    /// The user's erasure is pending.
    Erasure,
    /// The source of an import has disabled or removed the user.
    Import,
    /// The user was removed, disabled or renamed in the directory.
    Directory,
    /// A reason of a later release.
    #[serde(other)]
    Other,
}

/// The session of a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Device {
    /// The part of the client's address after `/`.
    pub resource: String,
    /// The member that serves the session's stream; absent while the session is disconnected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// When the session connected to that member, or was disconnected.
    pub since: Timestamp,
    /// Number of stanzas that the client has not acknowledged yet.
    pub queued: u64,
}

/// A registration for push notifications, without its secrets.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PushRegistration {
    /// Identifies it until the app registers again.
    pub id: u64,
    /// The resource of the client that has registered.
    pub resource: String,
    /// The domain of the app server.
    pub app_server: String,
    /// Whether a notification still waits for its answer.
    pub pending: bool,
    /// The outcome of the last notification; absent if there was none.
    pub last_result: Option<PushResult>,
}

/// An installation of a client that has identified itself at login.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KnownDevice {
    /// Identifies the device in `revoke_device`.
    pub id: String,
    /// The name of the software, as reported by the client.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub software: String,
    /// The name of the phone or computer, as reported by the client.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    /// The resource of its current or last session; absent if another client has taken that
    /// resource.
    pub resource: Option<String>,
    /// When it last logged in.
    pub last_login: Timestamp,
    /// Until when it can log in without the password; absent if it has no valid token.
    pub token_expires: Option<Timestamp>,
}
