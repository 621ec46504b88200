//! The events that applications read, and the webhooks that receive them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::Secret;
use crate::time::Timestamp;

/// The types of events.
pub const EVENT_TYPES: [&str; 21] = [
    "message.created",
    "message.missed",
    "user.created",
    "user.removed",
    "user.online",
    "user.offline",
    "room.created",
    "room.ended",
    "room.joined",
    "room.left",
    "message.deleted",
    "message.read",
    "member.added",
    "member.updated",
    "member.removed",
    "member.banned",
    "member.unbanned",
    "user.blocked",
    "user.unblocked",
    "user.reported",
    "room.cleared",
];
/// The maximum number of events on a page.
pub const MAX_EVENTS: u32 = 100;
/// The maximum time for which a request waits for an event.
pub const MAX_WAIT_SECONDS: u32 = 60;
/// A webhook is behind once an event has waited this long, in milliseconds.
const BEHIND_MS: u64 = 5 * 60 * 1000;

/// Consecutive events of an application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EventPage {
    /// Whether events are missing between the previous page and this one.
    pub gap: bool,
    /// The events, oldest first.
    pub events: Vec<Event>,
    /// The value of `after` for the next page.
    pub next: String,
}

/// Something that has happened in a domain of an application.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Event {
    /// The ID of the event. Later events have IDs that are greater as strings.
    pub id: String,
    /// The type, such as `message.created`. Ignore types that you do not know.
    #[serde(rename = "type")]
    pub kind: String,
    /// When it happened.
    pub timestamp: Timestamp,
    /// The details. The type determines which fields are present.
    pub data: EventData,
}

/// The details of an event.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct EventData {
    /// The bare address of a message's author.
    pub from: Option<String>,
    /// The bare address of a message's recipient or room.
    pub to: Option<String>,
    /// The users who have missed a message, or the addresses that a user has blocked or unblocked.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub users: Vec<String>,
    /// The ID of a message in the archive of `archive`. Absent if it was not archived.
    pub message: Option<String>,
    /// The user or room whose archive has the message.
    pub archive: Option<String>,
    /// The text of a message, as long as the archive has it.
    pub text: Option<String>,
    /// The bare address of a user or occupant.
    pub user: Option<String>,
    /// The resource with which an occupant has joined.
    pub resource: Option<String>,
    /// The previous address of a user who was renamed.
    pub renamed_from: Option<String>,
    /// The new address of a user who was renamed.
    pub renamed_to: Option<String>,
    /// The address of a room.
    pub room: Option<String>,
    /// The conference to which a breakout room belongs.
    pub parent: Option<String>,
    /// The nickname of an occupant, or of the author of a message in a room.
    pub nick: Option<String>,
    /// The claim `context.user` of an occupant's token, such as `id`, `name` and `email`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub identity: BTreeMap<String, String>,
    /// The number of occupants after a join or leave.
    pub occupants: Option<u32>,
    /// When an occupant who leaves had joined, or when a room that ends was created.
    pub since: Option<Timestamp>,
    /// The other party of a conversation, or the address that a user has reported.
    #[serde(default)]
    pub with: Option<String>,
    /// Who has removed a message: `author`, `moderator` or `administrator`.
    #[serde(default)]
    pub deleted_by: Option<String>,
    /// The new affiliation with a room: `owner`, `admin`, `member`, `none` or `outcast`.
    #[serde(default)]
    pub affiliation: Option<String>,
    /// The affiliation before the change.
    #[serde(default)]
    pub previous_affiliation: Option<String>,
    /// The details of a message.
    #[serde(flatten)]
    pub details: super::MessageDetails,
}

/// The receiver of an application's events.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Webhook {
    /// The URL. A public address needs HTTPS.
    pub url: String,
    /// The format of the requests. Default `standard`.
    #[serde(default)]
    pub format: WebhookFormat,
    /// The CA certificates that the receiver is verified with, in PEM; by default those of the
    /// system.
    pub ca: Option<String>,
    /// The value of the header `Authorization`; empty for none. By default the current value is
    /// kept, unless the scheme, host or port changes.
    pub authorization: Option<Secret>,
    /// One or two signing secrets, oldest first: `whsec_` and 24 to 64 bytes in Base64. By default
    /// the current ones are kept, or one is generated.
    pub secrets: Option<Vec<Secret>>,
}

/// The format of a webhook's requests.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WebhookFormat {
    /// Pages of events, as `read_events` returns them.
    #[default]
    Standard,
    /// Single room events, as the Prosody module `event_sync` for Jitsi posts them.
    EventSync,
}

/// The progress of a webhook.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebhookStatus {
    /// The name of the application.
    pub application: String,
    /// The number of events that the receiver has not confirmed.
    pub pending: u64,
    /// The time of the oldest of them.
    pub oldest: Option<Timestamp>,
    /// The ID after which delivery continues.
    pub delivered: Option<String>,
    /// Why the last request failed; absent after a success.
    pub failure: Option<WebhookFailure>,
    /// When delivery last passed a gap.
    pub last_gap: Option<Timestamp>,
}

/// A failure to deliver events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WebhookFailure {
    /// The time of the first failure in a row.
    pub since: Timestamp,
    /// The cause of the last failure.
    pub cause: String,
}

impl WebhookStatus {
    /// Whether an event has waited for more than five minutes.
    #[must_use]
    pub fn is_behind(&self, now: Timestamp) -> bool {
        self.oldest
            .is_some_and(|it| now.unix_ms().saturating_sub(it.unix_ms()) > BEHIND_MS)
    }
}
