//! `spec.applications`: the back ends that use the HTTP API, and their webhooks.

use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;
use xmpp_node_api::admin::{ApprovalFallback, Scope, WebhookFormat};

use super::{CaRef, SecretKeyRef, XmppClusterSpec};

/// A back end that uses the HTTP API or receives events.
#[skip_serializing_none]
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = Rule::new("!has(self.postTo) || !has(self.scopes) || size(self.scopes) == 0").message("an application with postTo cannot have scopes, because its token is part of a URL: add a second application"),
    validation = Rule::new("!has(self.webhook) || (has(self.events) && size(self.events) > 0)").message("a webhook needs events: list their types, such as message.missed"),
    validation = Rule::new("!has(self.approve) || (has(self.scopes) && 'history' in self.scopes)").message("an approval hook reads messages: add history to scopes")
)]
pub struct ApplicationSpec {
    /// Name of the application. It can have up to 40 characters and may contain only `a-z`, `0-9`
    /// and `-`.
    #[schemars(
        length(min = 1, max = 40),
        regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$")
    )]
    pub name: String,

    /// The requests that the application may make. `users` includes setting passwords, and so
    /// taking accounts over. Requires `clients.webSocket` or `chat`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 7))]
    pub scopes: Vec<Scope>,

    /// Makes the rooms that it creates members-only and unlisted by default, and lets it post for
    /// a user only where that user may speak. Default true.
    pub private_rooms: Option<bool>,

    /// The domains of the users and rooms on which it may act, at most 64. Default: `spec.domain`
    /// and its room services, except those of Jitsi.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 253)))]
    pub domains: Vec<String>,

    /// The user as whom it sends messages. Default: a user without a password that has the name of
    /// the application.
    #[schemars(length(min = 1, max = 1023))]
    pub user: Option<String>,

    /// Gives the application an incoming hook in Slack's format, which posts to this room or user.
    /// A name without `@` is a room. Requires `clients.webSocket` or `chat`.
    #[schemars(length(min = 1, max = 1023))]
    pub post_to: Option<String>,

    /// The rate limit on each member. Default 100.
    #[schemars(range(min = 1, max = 100_000))]
    pub requests_per_second: Option<i32>,

    /// The types of events to record: `message.created`, `message.missed`, `user.created`,
    /// `user.removed`, `user.online`, `user.offline`, `room.created`, `room.ended`, `room.joined`,
    /// `room.left`, `message.deleted`, `message.read`, `member.added`, `member.updated`,
    /// `member.removed`, `member.banned`, `member.unbanned`, `user.blocked`, `user.unblocked`,
    /// `user.reported`, `room.cleared`, or a pattern such as `room.*` or `*`. At most 64
    /// applications can have events.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 21), inner(length(min = 1, max = 40)))]
    pub events: Vec<String>,

    /// The receiver of the events. Without one, the application needs the scope `events` to read
    /// them.
    pub webhook: Option<WebhookSpec>,

    /// The hook that approves each message from the clients of its domains. Requires the scope
    /// `history`.
    pub approve: Option<ApproveSpec>,
}

/// The approval hook of an application.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ApproveSpec {
    /// The URL, with the same rules as that of a webhook.
    #[schemars(
        length(max = 2048),
        regex(pattern = r"^https?://[^/?#@ ]+([/?#][^ ]*)?$")
    )]
    pub url: String,

    /// Whether to `refuse` or `allow` messages while the hook fails. Default `refuse`.
    pub fallback: Option<ApprovalFallback>,

    /// How long the hook has for an answer, in milliseconds. Default 2000.
    #[schemars(range(min = 100, max = 5000))]
    pub timeout_ms: Option<i32>,

    /// The CA of the hook's certificate. Default: the public CAs.
    pub ca: Option<CaRef>,
}

/// The receiver of an application's events.
#[skip_serializing_none]
#[derive(Serialize, Deserialize, JsonSchema, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WebhookSpec {
    /// The URL. A public address requires HTTPS. The members' NetworkPolicy allows its port, and
    /// for a host such as `<service>.<namespace>.svc`, the pods of that namespace.
    #[schemars(
        length(max = 2048),
        regex(pattern = r"^https?://[^/?#@ ]+([/?#][^ ]*)?$")
    )]
    pub url: String,

    /// The format of the requests. `event_sync` is that of the Prosody module for Jitsi. Default
    /// `standard`.
    pub format: Option<WebhookFormat>,

    /// The CA of the receiver's certificate. Default: the public CAs.
    pub ca: Option<CaRef>,

    /// A Secret with the value of the header `Authorization`, such as `Bearer <token>`.
    pub authorization_ref: Option<SecretKeyRef>,
}

/// The part of the HTTP API that the Ingress or HTTPRoute forwards: the incoming `Hooks`, or `All`.
/// Default: none.
#[derive(Serialize, Deserialize, JsonSchema, Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExposedApi {
    /// Only the incoming hooks.
    Hooks,
    /// The incoming hooks and all requests.
    All,
}

impl ExposedApi {
    /// The prefix of its paths.
    pub const fn path(self) -> &'static str {
        match self {
            Self::Hooks => "/api/hook",
            Self::All => "/api",
        }
    }
}

impl XmppClusterSpec {
    /// The application with this name.
    pub fn application(&self, name: &str) -> Option<&ApplicationSpec> {
        self.applications.iter().find(|it| it.name == name)
    }

    /// The webhooks of all applications.
    pub fn webhooks(&self) -> impl Iterator<Item = &WebhookSpec> {
        self.applications
            .iter()
            .filter_map(|it| it.webhook.as_ref())
    }

    /// The URLs of all webhooks and approval hooks.
    pub fn callback_urls(&self) -> impl Iterator<Item = &str> {
        let hooks = self.applications.iter().flat_map(|it| &it.approve);
        let webhooks = self.webhooks().map(|it| it.url.as_str());
        webhooks.chain(hooks.map(|it| it.url.as_str()))
    }

    /// The exposed part of the HTTP API, and its host.
    pub fn exposed_api(&self) -> Option<(ExposedApi, &str)> {
        let port = self.web_socket()?;
        let of_ingress = port.ingress.as_ref().map(|it| &it.host);
        let host = of_ingress.or_else(|| port.http_route.as_ref().map(|it| &it.host))?;
        Some((port.expose_api?, host.as_deref().unwrap_or(&self.domain)))
    }

    pub(super) fn given_for_webhooks(&self) -> impl Iterator<Item = &str> {
        let all = self.webhooks();
        all.filter_map(|it| Some(it.authorization_ref.as_ref()?.name.as_str()))
    }
}
