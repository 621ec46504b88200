//! The settings that disclose more than the items of a node: changes of its configuration
//! (XEP-0060, 8.2.5.3), new and former subscribers, and who has published an item (7.1.2.3).

use serde::{Deserialize, Serialize};

use super::{Config, NODE_CONFIG, choice, named};
use crate::data_form::{DataForm, Field};
use crate::router::{Added, Level};
use crate::xml::{Xml, element};

/// Whom the attribute `publisher` of an item names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) enum ItemReply {
    Nobody,
    Owner,
    Publisher,
}

/// The default is how all nodes behave below [`Level::NODE_DISCLOSURES`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MetadataOptions {
    notifies_config: bool,
    notifies_sub: bool,
    /// `None` for the default of this kind of node, so that equal settings compare as equal.
    item_reply: Option<ItemReply>,
}

impl Config {
    /// Whether owners are told who subscribes and unsubscribes.
    pub(in crate::modules) fn notifies_sub(&self) -> bool {
        self.notifies && self.metadata_options.notifies_sub
    }

    pub(in crate::modules) fn item_reply(&self) -> ItemReply {
        let chosen = self.metadata_options.item_reply;
        chosen.unwrap_or_else(|| self.default_item_reply())
    }

    /// Whether subscribers are told that these settings have replaced the `old` ones.
    pub(in crate::modules) fn announces_change_of(&self, old: &Self) -> bool {
        self.metadata_options.notifies_config && self != old
    }

    /// The event for a change of the settings. Only owners may read all of them, so its form has
    /// those that describe the node to its readers.
    pub(in crate::modules) fn change_event(&self, name: &str) -> Xml {
        let form = self.sends_payloads.then(|| {
            let fields = match self.service.is_some() {
                true => self.metadata(),
                false => self.name_fields().into(),
            };
            DataForm::result(NODE_CONFIG).with(fields).xml()
        });
        element("configuration").attr("node", name).children(form)
    }

    /// These settings, with the defaults for those of this module.
    pub(in crate::modules) fn without_disclosures(mut self) -> Self {
        self.metadata_options = Added::default();
        self
    }

    /// The fields of this module that differ from their defaults, with their values.
    pub(in crate::modules) fn changed_metadata_options(
        &self,
    ) -> impl Iterator<Item = (&'static str, &'static str)> {
        let chosen = *self.metadata_options;
        let reply = ITEM_REPLIES
            .into_iter()
            .find(|it| Some(it.1) == chosen.item_reply);

        let all = [
            chosen.notifies_config.then_some((NOTIFY_CONFIG, "1")),
            chosen.notifies_sub.then_some((NOTIFY_SUB, "1")),
            reply.map(|it| (ITEM_REPLY, it.0)),
        ];
        all.into_iter().flatten()
    }

    /// Returns whether the field and its value are known. Another value is no error, because lower
    /// levels accept such a form.
    pub(super) fn set_disclosure(&mut self, level: Level, var: &str, value: &str) -> bool {
        let default = self.default_item_reply();
        let Some(chosen) = self.metadata_options.get_mut(level) else {
            return false;
        };

        match (var, named(&FLAGS, value), named(&ITEM_REPLIES, value)) {
            (NOTIFY_CONFIG, Some(flag), _) => chosen.notifies_config = flag,
            (NOTIFY_SUB, Some(flag), _) => chosen.notifies_sub = flag,
            (ITEM_REPLY, _, Some(reply)) => chosen.item_reply = (reply != default).then_some(reply),
            _ => return false,
        }
        true
    }

    pub(super) fn disclosure_fields(&self, level: Level) -> Vec<Field> {
        if level < Level::NODE_DISCLOSURES {
            return Vec::new();
        }

        vec![
            Field::boolean(
                NOTIFY_CONFIG,
                "Notify when the settings change",
                self.metadata_options.notifies_config,
            ),
            Field::boolean(
                NOTIFY_SUB,
                "Notify owners of new and former subscribers",
                self.metadata_options.notifies_sub,
            ),
            choice(
                ITEM_REPLY,
                "Whom items name as their publisher",
                &ITEM_REPLIES,
                &self.item_reply(),
            ),
        ]
    }

    fn default_item_reply(&self) -> ItemReply {
        match self.service.is_some() {
            true => ItemReply::Publisher,
            false => ItemReply::Nobody,
        }
    }
}

const NOTIFY_CONFIG: &str = "pubsub#notify_config";
const NOTIFY_SUB: &str = "pubsub#notify_sub";
const ITEM_REPLY: &str = "pubsub#itemreply";
const FLAGS: [(&str, bool); 5] = [
    ("1", true),
    ("true", true),
    ("0", false),
    ("false", false),
    ("", false),
];
const ITEM_REPLIES: [(&str, ItemReply); 3] = [
    ("none", ItemReply::Nobody),
    ("owner", ItemReply::Owner),
    ("publisher", ItemReply::Publisher),
];
