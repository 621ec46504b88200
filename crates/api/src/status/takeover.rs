//! What a restored cluster leaves to its original, which may still run.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::shell::word;

/// What a restored cluster holds back until it is told that it replaces its original.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct HeldBack {
    /// Whether the cluster calls no other server, hook or ACME CA, and writes nothing to the
    /// bucket. False if release 0.8.0 or an earlier one has restored it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub everything: bool,
    /// The number of stanzas that wait for other servers, including push notifications.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stanzas: Option<u64>,
    /// The number of events that wait for webhooks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<u64>,
    /// The admin requests that were under way during the backup, such as `remove_domain a.test`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<String>,
    /// The number of deletions that wait for the bucket; absent without a bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletions: Option<u64>,
    /// Whether events wait instead of being posted to webhooks.
    pub webhooks: bool,
}

impl HeldBack {
    /// What the cluster does not do, as a sentence without its full stop.
    #[must_use]
    pub fn described(&self) -> String {
        let restraint = match (self.everything, self.deletions, self.webhooks) {
            (true, ..) => {
                "sends nothing to other servers or push services, calls no webhooks or approval \
                 hooks, orders no certificates, and neither stores nor deletes files in the bucket"
            }
            (false, Some(_), true) => "deletes no files in the bucket, and calls no webhooks",
            (false, Some(_), false) => "deletes no files in the bucket",
            (false, None, _) => "calls no webhooks",
        };
        format!("this cluster was restored and its original may still run, so it {restraint}")
    }

    /// What of the original's work the take-over would continue, each with the way to drop it.
    #[must_use]
    pub fn waiting(&self) -> Vec<(String, HeldWork)> {
        let requests = self.requests.iter().map(|request| {
            let text = format!("the request {request} was under way, and is unfinished");
            (text, HeldWork::Requests)
        });
        let stanzas = self.stanzas.map(|count| {
            let text = format!(
                "stanzas wait for other servers, which may have them from the original: {count}"
            );
            (text, HeldWork::Federation)
        });
        let events = self.events.map(|count| {
            let text = format!("events wait for webhooks, which may have them too: {count}");
            (text, HeldWork::Webhooks)
        });
        requests.chain(stanzas).chain(events).collect()
    }
}

/// Work of the original that a restored cluster can drop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HeldWork {
    /// The admin requests that were under way. They stay done in part.
    Requests,
    /// The stanzas for other servers. Their senders get an error. Requires cluster level 11.
    Federation,
    /// The events for webhooks.
    Webhooks,
}

impl HeldWork {
    /// The name in requests and commands.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Requests => "requests",
            Self::Federation => "federation",
            Self::Webhooks => "webhooks",
        }
    }

    /// The command that drops this work.
    #[must_use]
    pub fn command(self) -> String {
        format!("xmpp cluster drop-held {}", word(self.as_str()))
    }
}
