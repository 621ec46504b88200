//! The settings in which a node of the service differs from a user's.

use serde::{Deserialize, Serialize};

use super::{Access, Config, MAX_ITEMS, PepError, SendLast, choice, named};
use crate::data_form::Field;
use crate::router::Level;

/// Who may publish, besides publishers and owners.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) enum PublishModel {
    #[default]
    Publishers,
    Subscribers,
    Open,
}

/// The settings that a user's node lacks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Extras {
    publish_model: PublishModel,
    waits_offline: bool,
    description: String,
}

impl Config {
    /// The defaults, whatever the name of the node.
    pub(in crate::modules) fn for_service() -> Self {
        let mut config = Self {
            access: Access::Open,
            max_items: MAX_ITEMS,
            send_last: SendLast::OnSubscription,
            ..Self::for_node("")
        };
        if let Some(extras) = config.service.get_mut(Level::PUBSUB) {
            *extras = Some(Box::default());
        }
        config
    }

    pub(in crate::modules) fn publish_model(&self) -> PublishModel {
        self.service
            .as_ref()
            .map(|it| it.publish_model)
            .unwrap_or_default()
    }

    /// Whether events have the type `normal`.
    pub(in crate::modules) fn waits_offline(&self) -> bool {
        self.service.as_ref().is_some_and(|it| it.waits_offline)
    }

    /// The settings that service discovery shows (XEP-0060, 5.4).
    pub(in crate::modules) fn metadata(&self) -> Vec<Field> {
        let text = |var: &str, label| Field::new(var, "text-single", label);
        let access = ACCESS.iter().filter(|it| it.1 == self.access);
        let model = PUBLISH_MODELS
            .iter()
            .filter(|it| it.1 == self.publish_model());

        vec![
            text("pubsub#title", "Title").value(&self.title),
            text("pubsub#description", "Description").value(self.description()),
            text("pubsub#type", "Type of payloads").value(&self.payload_type),
            text("pubsub#max_items", "Most items").value(self.max_items_text()),
            Field::new("pubsub#access_model", "list-single", "Who may read")
                .values(access.map(|it| it.0)),
            Field::new("pubsub#publish_model", "list-single", "Who may publish")
                .values(model.map(|it| it.0)),
        ]
    }

    pub(super) fn description(&self) -> &str {
        self.service
            .as_ref()
            .map_or("", |it| it.description.as_str())
    }

    /// Returns false if the rule for a user's node applies to the field.
    pub(super) fn set_for_service(&mut self, var: &str, value: &str) -> Result<bool, PepError> {
        let Some(Some(extras)) = self.service.get_mut(Level::PUBSUB) else {
            return Ok(false);
        };

        match var {
            "pubsub#access_model" => self.access = named(&ACCESS, value).ok_or(OTHER_ACCESS)?,
            "pubsub#publish_model" => {
                extras.publish_model = named(&PUBLISH_MODELS, value).ok_or(OTHER_PUBLISH_MODEL)?
            }
            "pubsub#notification_type" => {
                extras.waits_offline = named(&EVENT_TYPES, value).ok_or(OTHER_EVENT_TYPE)?
            }
            "pubsub#description" => value.clone_into(&mut extras.description),
            "pubsub#node_type" if !matches!(value, "leaf" | "") => return Err(NO_LEAF),
            "pubsub#max_items"
                if value
                    .parse::<u64>()
                    .is_ok_and(|it| it > u64::from(MAX_ITEMS)) =>
            {
                return Err(TOO_MANY_ITEMS);
            }
            // Only the access model `roster` would read it.
            "pubsub#roster_groups_allowed" => {}
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// The part of the form that differs; `None` for a user's node.
    pub(super) fn service_fields(&self) -> Option<Vec<Field>> {
        let extras = self.service.as_ref()?;
        Some(vec![
            Field::new("pubsub#description", "text-single", "Description")
                .value(&extras.description),
            choice("pubsub#node_type", "Type of the node", &[("leaf", ())], &()),
            choice("pubsub#access_model", "Who may read", &ACCESS, &self.access),
            choice(
                "pubsub#publish_model",
                "Who may publish",
                &PUBLISH_MODELS,
                &extras.publish_model,
            ),
            choice(
                "pubsub#notification_type",
                "Message type of events",
                &EVENT_TYPES,
                &extras.waits_offline,
            ),
        ])
    }
}

const ACCESS: [(&str, Access); 2] = [("open", Access::Open), ("whitelist", Access::Whitelist)];
const PUBLISH_MODELS: [(&str, PublishModel); 3] = [
    ("publishers", PublishModel::Publishers),
    ("subscribers", PublishModel::Subscribers),
    ("open", PublishModel::Open),
];
const EVENT_TYPES: [(&str, bool); 2] = [("headline", false), ("normal", true)];

const OTHER_ACCESS: PepError =
    PepError::unacceptable("pubsub#access_model must be open or whitelist")
        .with("unsupported-access-model");
const OTHER_PUBLISH_MODEL: PepError =
    PepError::unacceptable("pubsub#publish_model must be publishers, subscribers or open");
const OTHER_EVENT_TYPE: PepError =
    PepError::unacceptable("pubsub#notification_type must be headline or normal");
const NO_LEAF: PepError = PepError::unacceptable("pubsub#node_type must be leaf");
const TOO_MANY_ITEMS: PepError =
    PepError::unacceptable("pubsub#max_items must be at most 2000, or max");
