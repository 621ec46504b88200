//! The publish-subscribe service (XEP-0060), its nodes and their items.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::check::{count, field, first};
use super::{Secret, audit};
use crate::config::ValidationError;

/// The settings of the publish-subscribe service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Pubsub {
    /// Whether the service is on.
    pub enabled: bool,
    /// Whether `xmpp chat disable` has switched it off, so that `xmpp chat enable` restores it.
    pub paused: bool,
    /// The addresses and domains that may create nodes. If it is empty, a domain's registered
    /// users and bridges may.
    pub creators: Vec<String>,
    /// The addresses of the service while it is on, one for each domain.
    pub services: Vec<String>,
}

/// A change of the publish-subscribe service. Omitted fields keep their values.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct PubsubChange {
    /// Whether each domain has the service at `pubsub.<domain>`. Switching it off keeps all nodes.
    pub enabled: Option<bool>,
    /// With `enabled: false`, whether `xmpp chat enable` switches it on again. Default false.
    pub paused: Option<bool>,
    /// Up to 100 addresses and domains that may create nodes. An empty list admits a domain's
    /// registered users and bridges.
    pub creators: Option<Vec<String>>,
}

/// A page of publish-subscribe nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PubsubNodePage {
    /// Up to 200 nodes, sorted by name.
    pub nodes: Vec<PubsubNode>,
    /// The `after` of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A publish-subscribe node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PubsubNode {
    /// The address of its service.
    pub service: String,
    /// Its name.
    pub node: String,
    /// The fields of its configuration form, without the prefix `pubsub#`.
    pub settings: BTreeMap<String, String>,
    /// The number of its items.
    pub items: u64,
    /// The number of its subscribers.
    pub subscribers: u64,
}

/// A publish-subscribe node with its lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PubsubNodeDetails {
    /// The node.
    #[serde(flatten)]
    pub summary: PubsubNode,
    /// `owner`, `publisher`, `member` or `outcast`, by address.
    pub affiliations: BTreeMap<String, String>,
    /// The subscribed addresses.
    pub subscriptions: Vec<String>,
    /// The user or bridge that has created it; absent for an administrator or a removed user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<String>,
    /// The owners, publishers, members and subscribers that a closed domain keeps from the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<String>,
    /// How many events of type `normal` were dropped because a queue was full, by subscriber.
    pub dropped: BTreeMap<String, u64>,
}

/// A change of a publish-subscribe node. What it does not name stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PubsubNodeChange {
    /// The name of the node.
    pub node: String,
    /// The domain whose service has the node. Defaults to the first domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub domain: Option<String>,
    /// Fields of the configuration form, without the prefix `pubsub#`, such as `access_model`. A
    /// new node with members has a whitelist by default.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// `owner`, `publisher`, `member`, `outcast` or `none`, for up to 1000 addresses.
    #[serde(default)]
    pub affiliations: BTreeMap<String, String>,
    /// Whether it is subscribed, for up to 1000 addresses.
    #[serde(default)]
    pub subscriptions: BTreeMap<String, bool>,
}

/// An item for a publish-subscribe node.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewItem {
    /// The name of an existing node.
    pub node: String,
    /// The domain whose service has the node. Defaults to the caller's first domain.
    pub domain: Option<String>,
    /// The payload: one XML element with an `xmlns` attribute.
    pub xml: Secret,
    /// The item's ID. An item with the same ID is replaced. By default, the ID is random.
    pub id: Option<String>,
    /// The user who publishes, with that user's rights. Defaults to the application's user. By
    /// default, an administrator publishes as the domain, to any node.
    pub from: Option<String>,
    /// An idempotency key, as in `send_message`.
    pub key: Option<String>,
}

/// An item that the cluster has accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PublishedItem {
    /// The item's ID.
    pub id: String,
}

impl PubsubChange {
    pub(super) fn validation_error(&self) -> Option<ValidationError> {
        count("creators", self.creators.as_ref()?.len(), 0..=100)
    }

    pub(super) fn audited(&self) -> String {
        let enabled = self.enabled.map(|it| format!("enabled={it}"));
        let creators = self.creators.iter();
        let creators = creators.map(|it| format!("creators={}", it.join(",")));
        audit::list(enabled.into_iter().chain(creators))
    }
}

impl PubsubNodeChange {
    /// What is wrong with it if its node does not exist yet.
    #[must_use]
    pub fn validation_error_if_new(&self) -> Option<ValidationError> {
        name("node", &self.node)
    }

    pub(super) fn validation_error(&self) -> Option<ValidationError> {
        let is_unfit = |it: &String| it.len() > 4096 || it.split('\n').any(has_control);
        let mut texts = self.settings.keys().chain(self.settings.values());
        let rule = "must have texts of at most 4096 bytes, without control characters";

        first([
            stored_name("node", &self.node),
            count("settings", self.settings.len(), 0..=32),
            field("settings", texts.any(is_unfit).then_some(rule)),
            count("affiliations", self.affiliations.len(), 0..=1000),
            count("subscriptions", self.subscriptions.len(), 0..=1000),
        ])
    }

    /// What decides about access. Titles and descriptions are users' content.
    pub(super) fn audited(&self) -> String {
        let models = self.settings.iter().filter(|it| it.0.ends_with("_model"));
        let rights = models.chain(&self.affiliations);
        let rights = rights.map(|(key, value)| format!("{key}={value}"));
        let subscribed = self.subscriptions.iter();
        audit::list(rights.chain(subscribed.map(|(jid, is)| format!("subscribed:{jid}={is}"))))
    }
}

impl NewItem {
    /// An item from the default publisher in the default domain, without an ID and a key.
    #[must_use]
    pub const fn new(node: String, xml: Secret) -> Self {
        Self {
            node,
            domain: None,
            xml,
            id: None,
            from: None,
            key: None,
        }
    }

    pub(super) fn validation_error(&self) -> Option<ValidationError> {
        let key = self.key.as_ref();
        let bad_key = key.filter(|it| !(1..=255).contains(&it.len()));

        first([
            stored_name("node", &self.node),
            self.id.as_ref().and_then(|it| name("id", it)),
            field("key", bad_key.and(Some("must have 1 to 255 bytes"))),
        ])
    }
}

/// Checks what names an existing node or item. Clients can put line breaks into those.
pub(super) fn stored_name(key: &str, text: &str) -> Option<ValidationError> {
    name(key, &text.replace(['\n', '\r'], " "))
}

/// Checks the name of a new node or the ID of a new item.
fn name(key: &str, text: &str) -> Option<ValidationError> {
    let is_unfit = !(1..=1023).contains(&text.len()) || has_control(text);
    let rule = "must have 1 to 1023 bytes, without control characters";
    field(key, is_unfit.then_some(rule))
}

/// A node in the audit log.
pub(super) fn audited(domain: Option<&str>, node: &str) -> String {
    domain.map_or_else(|| node.to_owned(), |it| format!("{it}/{node}"))
}

/// A character that XML forbids would end the streams of subscribers.
fn has_control(text: &str) -> bool {
    text.contains(|it: char| it < ' ' && it != '\t' || matches!(it, '\u{fffe}' | '\u{ffff}'))
}
