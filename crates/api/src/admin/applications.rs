//! Applications: back ends that make some of the admin requests on the HTTPS port, with a token.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Secret, Webhook, WebhookStatus};

/// The path of the requests of applications, which the name of a request follows.
pub const API_PATH: &str = "/api/v1/";
/// The path of an incoming hook, which the token follows.
pub const HOOK_PATH: &str = "/api/hook/";
/// The default of [`Application::requests_per_second`].
pub const DEFAULT_REQUESTS_PER_SECOND: u32 = 100;

/// The settings of an application.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Application {
    /// The name: 1 to 63 lower-case letters, digits and `-`.
    pub name: String,
    /// The requests that it may make.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<Scope>,
    /// The domains of the users and rooms on which it may act, at most 64. By default, these are
    /// the first domain and its room services, except those of Jitsi.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub domains: Vec<String>,
    /// The user as whom it sends, which is created without a password if it does not exist. By
    /// default, it keeps its user. An empty string, or a new application, gets one with its own
    /// name.
    pub user: Option<String>,
    /// The room or user to which its incoming hook posts. A name without `@` is a room, and the
    /// hook stops when that room ends. An application with a hook has no scopes, because its
    /// token is part of a URL.
    pub post_to: Option<String>,
    /// Whether the rooms that it creates are members-only and unlisted by default, and it can post
    /// for a user only where that user may speak. By default, it keeps its value, which is true at
    /// first.
    pub private_rooms: Option<bool>,
    /// Its rate limit on each node, 1 to 100 000; by default 100.
    pub requests_per_second: Option<u32>,
    /// The types of the events that it gets, such as `message.missed`, `room.*` or `*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub events: Vec<String>,
    /// The receiver of its events. Responses omit the secrets.
    pub webhook: Option<Webhook>,
    /// The hook that approves the messages of the clients of its domains. It needs the scope
    /// `history`. By default, the application keeps its hook. Responses omit the secrets.
    pub approve: Option<super::ApprovalHook>,
}

/// An application as the cluster has it.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApplicationState {
    /// Its settings, with full addresses. `user` is absent if that user was removed.
    pub application: Application,
    /// Whether two tokens are valid.
    pub rotating: bool,
    /// The token that this request has generated. The cluster stores only its hash.
    pub token: Option<Secret>,
    /// The signing secret that this request has added to the webhook or the approval hook.
    pub signing_secret: Option<Secret>,
    /// The progress of the webhook.
    pub webhook_status: Option<WebhookStatus>,
    /// The last post to its incoming hook that has not arrived.
    pub last_refusal: Option<HookRefusal>,
    /// The public URL of the HTTPS port, if the cluster knows it.
    pub url: Option<String>,
}

/// A post that an incoming hook, or its recipient, has refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HookRefusal {
    /// The name of the application.
    pub application: String,
    /// When the post was refused.
    pub time: crate::time::Timestamp,
    /// The error. It quotes nothing of the post.
    pub cause: String,
    /// Whether a later post was accepted.
    pub recovered: bool,
}

/// A group of requests that an application may make.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// Manage users and their rosters. This includes setting passwords, and so taking accounts
    /// over.
    Users,
    /// Manage rooms.
    Rooms,
    /// Send messages as the application's own user.
    Send,
    /// Send messages as any user of the application's domains.
    SendAs,
    /// Read and delete archived messages.
    History,
    /// Read events.
    Events,
    /// Export and erase the data of users, clear rooms and set their retention. Requires level 10.
    Erase,
}

impl Scope {
    /// All scopes.
    pub const ALL: [Self; 7] = [
        Self::Users,
        Self::Rooms,
        Self::Send,
        Self::SendAs,
        Self::History,
        Self::Events,
        Self::Erase,
    ];

    /// The name in JSON and on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Users => "users",
            Self::Rooms => "rooms",
            Self::Send => "send",
            Self::SendAs => "send_as",
            Self::History => "history",
            Self::Events => "events",
            Self::Erase => "erase",
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Scope {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = Self::ALL.into_iter().find(|it| it.name() == text);
        found.ok_or("must be users, rooms, send, send_as, history, events or erase")
    }
}
