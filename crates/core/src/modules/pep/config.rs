//! The settings of a node, and the forms that show, change and demand them (XEP-0060, 8.2 and
//! 7.1.5).

mod metadata_options;
mod service;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub(in crate::modules) use self::metadata_options::ItemReply;
use self::metadata_options::MetadataOptions;
pub(in crate::modules) use self::service::PublishModel;
use super::directory::MAX_ITEMS;
use super::{PepError, bookmarks, markers};
use crate::data_form::{DataForm, Field};
use crate::modules::roster::items::MAX_GROUPS;
use crate::router::{Added, Level};
use crate::tag::Child;
use crate::user_list::MAX_TEXT_BYTES;
use crate::xml::Xml;

const NODE_CONFIG: &str = "http://jabber.org/protocol/pubsub#node_config";
const ITEM_EXPIRE: &str = "pubsub#item_expire";
const ACCESS: [(&str, Access); 4] = [
    ("open", Access::Open),
    ("presence", Access::Presence),
    ("roster", Access::Roster),
    ("whitelist", Access::Whitelist),
];
const SEND_LAST: [(&str, SendLast); 3] = [
    ("never", SendLast::Never),
    ("on_sub", SendLast::OnSubscription),
    ("on_sub_and_presence", SendLast::OnPresence),
];
/// Settings that cannot be changed, with the spellings of their values.
const FIXED: [(&str, &[&str]); 7] = [
    ("pubsub#publish_model", &["publishers"]),
    ("pubsub#node_type", &["leaf"]),
    ("pubsub#notification_type", &["headline"]),
    // Below level 6.
    (ITEM_EXPIRE, &["max", "never", ""]),
    // Below level 9.
    ("pubsub#notify_config", &["0", "false"]),
    ("pubsub#purge_offline", &["0", "false"]),
    ("pubsub#subscribe", &["1", "true"]),
];
/// The settings of [`FIXED`] that control access or erasure, so that another value is refused with
/// this text.
const BINDING: [(&str, &str); 3] = [
    (
        "pubsub#publish_model",
        "pubsub#publish_model must be publishers",
    ),
    (
        "pubsub#purge_offline",
        "pubsub#purge_offline must be false; use pubsub#item_expire or pubsub#persist_items",
    ),
    (
        "pubsub#subscribe",
        "pubsub#subscribe must be true; to keep others out, use pubsub#access_model",
    ),
];

/// An access model.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) enum Access {
    Open,
    Presence,
    Roster,
    Whitelist,
}

/// When the last item is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::modules) enum SendLast {
    Never,
    OnSubscription,
    /// The last item is also sent when a client becomes available.
    OnPresence,
}

/// Whether a node keeps items, and for how long. The first two variants are encoded like the
/// boolean that level 5 stores here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Retention {
    Transient,
    Persistent,
    /// Since level 6.
    Expiring {
        persists: bool,
        seconds: u32,
    },
}

impl Retention {
    const fn new(persists: bool, lifetime: Option<u32>) -> Self {
        match (persists, lifetime) {
            (_, Some(seconds)) => Self::Expiring { persists, seconds },
            (true, None) => Self::Persistent,
            (false, None) => Self::Transient,
        }
    }
}

/// The settings of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are the fields of the form"
)]
pub(in crate::modules) struct Config {
    pub(in crate::modules) access: Access,
    /// The groups of the roster that [`Access::Roster`] admits, sorted.
    pub(super) groups: Vec<String>,
    max_items: u16,
    retention: Retention,
    pub(in crate::modules) send_last: SendLast,
    pub(in crate::modules) notifies: bool,
    pub(in crate::modules) sends_payloads: bool,
    pub(in crate::modules) notifies_retract: bool,
    pub(in crate::modules) notifies_delete: bool,
    pub(in crate::modules) title: String,
    payload_type: String,
    /// `None` in a user's node.
    service: Added<{ Level::PUBSUB.0 }, Option<Box<service::Extras>>>,
    metadata_options: Added<{ Level::NODE_DISCLOSURES.0 }, MetadataOptions>,
}

impl Config {
    /// The defaults of XEP-0163, or what the standard of a well-known node needs. Not all clients
    /// send publish-options.
    pub(super) fn for_node(name: &str) -> Self {
        let (access, max_items, send_last) = match name {
            bookmarks::NODE | markers::NODE => (Access::Whitelist, MAX_ITEMS, SendLast::Never),
            "urn:xmpp:openpgp:0:secret-key" => (Access::Whitelist, 1, SendLast::OnPresence),
            "urn:xmpp:omemo:2:bundles" => (Access::Open, MAX_ITEMS, SendLast::OnPresence),
            _ if is_omemo(name) => (Access::Open, 1, SendLast::OnPresence),
            _ => (Access::Presence, 1, SendLast::OnPresence),
        };
        Self {
            access,
            groups: Vec::new(),
            max_items,
            retention: Retention::Persistent,
            send_last,
            notifies: true,
            sends_payloads: true,
            notifies_retract: true,
            notifies_delete: true,
            title: String::new(),
            payload_type: String::new(),
            service: Added::default(),
            metadata_options: Added::default(),
        }
    }

    const fn persists(&self) -> bool {
        match self.retention {
            Retention::Transient => false,
            Retention::Persistent => true,
            Retention::Expiring { persists, .. } => persists,
        }
    }

    /// The seconds after which an item is removed.
    pub(super) const fn lifetime(&self) -> Option<u32> {
        match self.retention {
            Retention::Transient | Retention::Persistent => None,
            Retention::Expiring { seconds, .. } => Some(seconds),
        }
    }

    /// The number of items that the node keeps.
    pub(in crate::modules) fn kept(&self) -> usize {
        if self.persists() {
            self.max_items.into()
        } else {
            0
        }
    }

    pub(in crate::modules) fn size(&self) -> usize {
        let groups = self
            .groups
            .iter()
            .map(|it| it.len() + size_of::<[u64; 4]>());
        self.title.len()
            + self.payload_type.len()
            + self.description().len()
            + groups.sum::<usize>()
    }

    /// The settings after the form inside `parent`, if there is one. An unknown field is ignored,
    /// unless it is a precondition.
    pub(in crate::modules) fn changed(
        &self,
        level: Level,
        name: &str,
        parent: Option<&Child<'_>>,
        is_precondition: bool,
    ) -> Result<Self, PepError> {
        let mut new = self.clone();
        let form = parent.and_then(|it| it.child("x"));
        let form = form.filter(|it| it.value("type").as_deref() != Some("cancel"));
        let fields = form.iter().flat_map(Child::children);
        for field in fields.filter(|it| it.name == "field") {
            let values = field.children().filter(|it| it.name == "value");
            let values: Vec<String> = values.map(|it| it.text()).collect();
            let var = field.value("var").unwrap_or_default();
            let has_value = values.iter().any(|it| !it.is_empty());
            if new.set(level, &var, values)? {
                continue;
            }

            if level >= Level::UNMET_PRIVACY_FIELDS
                && has_value
                && let Some(text) = named(&BINDING, &var)
            {
                return Err(PepError::unacceptable(text));
            }
            if is_precondition {
                return Err(PepError::unacceptable(
                    "the options have a field that the node's form lacks",
                ));
            }
        }
        if name == bookmarks::NODE && self.service.is_none() {
            if new.access != Access::Whitelist || new.retention != Retention::Persistent {
                return Err(PepError::unacceptable(
                    "bookmarks need the access model whitelist, and persistent items",
                ));
            }
            // A client that knows a lower limit must not cut off what others have stored.
            new.max_items = MAX_ITEMS;
        }
        Ok(new)
    }

    /// The settings that another server has given a node. Unknown fields are ignored.
    pub(in crate::modules) fn imported(
        level: Level,
        name: &str,
        fields: &BTreeMap<String, Vec<String>>,
    ) -> Result<Self, PepError> {
        // Bookmarks have the same settings here, whatever a client has asked for there.
        match name {
            bookmarks::NODE => Ok(Self::for_node(name)),
            _ => Self::for_node(name).with_fields(level, fields),
        }
    }

    /// Like [`Self::imported`], with these settings as the defaults.
    pub(in crate::modules) fn with_fields(
        mut self,
        level: Level,
        fields: &BTreeMap<String, Vec<String>>,
    ) -> Result<Self, PepError> {
        for (var, values) in fields.iter().filter(|(_, it)| !it.is_empty()) {
            // Other servers have further words for no limit.
            let is_limit =
                var == ITEM_EXPIRE || var == "pubsub#max_items" && self.service.is_some();
            if let Err(error) = self.set(level, var, values.clone())
                && !is_limit
            {
                return Err(error);
            }
        }
        Ok(self)
    }

    /// Returns whether the field is known.
    pub(in crate::modules) fn set(
        &mut self,
        level: Level,
        var: &str,
        mut values: Vec<String>,
    ) -> Result<bool, PepError> {
        if values.len() > MAX_GROUPS || values.iter().any(|it| it.len() > MAX_TEXT_BYTES) {
            return Err(PepError::unacceptable(
                "a field has more than 32 values, or one of more than 1023 bytes",
            ));
        }
        let value = values.first().map_or("", |it| it.trim());
        if self.set_for_service(var, value)? || self.set_disclosure(level, var, value) {
            return Ok(true);
        }

        let flag = || match value {
            "1" | "true" => Ok(true),
            "0" | "false" | "" => Ok(false),
            _ => Err(PepError::unacceptable(
                "a boolean field must be true or false",
            )),
        };
        match var {
            "FORM_TYPE" => {}
            "pubsub#access_model" => {
                let refusal = PepError::unacceptable(
                    "pubsub#access_model must be open, presence, roster or whitelist",
                );
                self.access = named(&ACCESS, value)
                    .ok_or_else(|| refusal.with("unsupported-access-model"))?;
            }
            "pubsub#send_last_published_item" => {
                self.send_last = named(&SEND_LAST, value).ok_or(PepError::unacceptable(
                    "pubsub#send_last_published_item must be never, on_sub or on_sub_and_presence",
                ))?;
            }
            "pubsub#max_items" if value == "max" => self.max_items = MAX_ITEMS,
            "pubsub#max_items" => {
                let number = value.parse::<u64>().ok().filter(|it| *it > 0);
                let number = number.ok_or(PepError::unacceptable(
                    "pubsub#max_items must be max, or a number from 1 on",
                ))?;
                self.max_items = number.min(MAX_ITEMS.into()) as u16;
            }
            "pubsub#persist_items" => self.retention = Retention::new(flag()?, self.lifetime()),
            ITEM_EXPIRE if level >= Level::PEP_EXPIRY => {
                self.retention = Retention::new(self.persists(), lifetime(value)?);
            }
            "pubsub#deliver_notifications" => self.notifies = flag()?,
            "pubsub#deliver_payloads" => self.sends_payloads = flag()?,
            "pubsub#notify_retract" => self.notifies_retract = flag()?,
            "pubsub#notify_delete" => self.notifies_delete = flag()?,
            "pubsub#title" => value.clone_into(&mut self.title),
            "pubsub#type" => value.clone_into(&mut self.payload_type),
            "pubsub#roster_groups_allowed" => {
                values.sort();
                values.dedup();
                self.groups = values;
            }
            _ => return Ok(named(&FIXED, var).is_some_and(|it| it.contains(&value))),
        }
        Ok(true)
    }

    fn max_items_text(&self) -> String {
        match self.max_items {
            MAX_ITEMS => "max".to_owned(),
            number => number.to_string(),
        }
    }

    fn name_fields(&self) -> [Field; 2] {
        [
            Field::new("pubsub#title", "text-single", "Title").value(&self.title),
            Field::new("pubsub#type", "text-single", "Type of payloads").value(&self.payload_type),
        ]
    }

    /// The form for the owner, whose roster has these groups.
    pub(in crate::modules) fn form(
        &self,
        level: Level,
        groups: impl IntoIterator<Item = String>,
    ) -> Xml {
        let text = |var: &str, label| Field::new(var, "text-single", label);
        let of_owner = self.service_fields().unwrap_or_else(|| {
            vec![
                choice("pubsub#access_model", "Who may read", &ACCESS, &self.access),
                Field::new(
                    "pubsub#roster_groups_allowed",
                    "list-multi",
                    "Groups that may read",
                )
                .values(&self.groups)
                .options(groups.into_iter().map(|it| (it.clone(), it))),
                choice(
                    "pubsub#publish_model",
                    "Who may publish",
                    &[("publishers", ())],
                    &(),
                ),
            ]
        });
        let fields = [
            text("pubsub#max_items", "Most items").value(self.max_items_text()),
            Field::boolean("pubsub#persist_items", "Keep items", self.persists()),
            choice(
                "pubsub#send_last_published_item",
                "When to send the last item",
                &SEND_LAST,
                &self.send_last,
            ),
            Field::boolean("pubsub#deliver_notifications", "Notify", self.notifies),
            Field::boolean(
                "pubsub#deliver_payloads",
                "Notify with payloads",
                self.sends_payloads,
            ),
            Field::boolean(
                "pubsub#notify_retract",
                "Notify of retracted items",
                self.notifies_retract,
            ),
            Field::boolean(
                "pubsub#notify_delete",
                "Notify when the node is deleted",
                self.notifies_delete,
            ),
        ];
        let seconds = self.lifetime().map(|it| it.to_string());
        let expiry = text(ITEM_EXPIRE, "Seconds after which items expire")
            .value(seconds.as_deref().unwrap_or("max"));
        DataForm::form(NODE_CONFIG, "Settings of the node")
            .with(self.name_fields())
            .with(of_owner)
            .with(fields)
            .with((level >= Level::PEP_EXPIRY).then_some(expiry))
            .with(self.disclosure_fields(level))
            .xml()
    }
}

/// Reads a value of [`ITEM_EXPIRE`].
fn lifetime(value: &str) -> Result<Option<u32>, PepError> {
    match value {
        "max" | "never" | "" => Ok(None),
        _ => match value.parse::<u64>() {
            Ok(0) => Ok(None),
            Ok(seconds) => Ok(Some(u32::try_from(seconds).unwrap_or(u32::MAX))),
            Err(_) => Err(PepError::unacceptable(
                "pubsub#item_expire must be max, or a number of seconds",
            )),
        },
    }
}

fn named<T: Copy>(table: &[(&str, T)], name: &str) -> Option<T> {
    table.iter().find(|it| it.0 == name).map(|it| it.1)
}

fn choice<T: PartialEq>(var: &str, label: &'static str, table: &[(&str, T)], value: &T) -> Field {
    Field::new(var, "list-single", label)
        .values(table.iter().filter(|it| it.1 == *value).map(|it| it.0))
        .options(table.iter().map(|it| (it.0, it.0)))
}

/// Whether a node holds the devices or keys of OMEMO.
pub(super) fn is_omemo(name: &str) -> bool {
    name.starts_with("eu.siacs.conversations.axolotl.") || name.starts_with("urn:xmpp:omemo:")
}
