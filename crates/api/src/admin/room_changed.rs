//! The effects of a change of a room that its request has not named.

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};

use super::{Affiliation, AffiliationName, Consequences, RoomDetails, Warning};

/// The answer to a request that creates or changes a room.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RoomChanged {
    /// If the request takes over a user's room: the owners, admins and members that it has not
    /// named.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<String, String>,
    /// Whether the room is still erased when it is empty.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub temporary: bool,
    /// Whether the request has made a temporary room persistent, by making it members-only.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub persistent: bool,
    /// Whether the request has made an open room private, by giving it its first member.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
    /// The named owners, admins and members whom a closed domain keeps out of the room.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<String>,
    /// The warnings, and who gains or loses the room.
    #[serde(flatten)]
    pub consequences: Consequences,
}

impl RoomChanged {
    /// What remains of a user's decisions in a room that somebody else takes over.
    #[must_use]
    pub fn taking_over(room: &RoomDetails, is_named: impl Fn(&str) -> bool) -> Self {
        if room.creator.is_none() {
            return Self::default();
        }

        let is_banned = |it: &Affiliation| {
            serde_json::from_value::<AffiliationName>(it.affiliation.as_str().into())
                .is_ok_and(|it| it == AffiliationName::Outcast)
        };
        let kept = room.affiliations.iter();
        let kept = kept.filter(|it| !it.by_group && !is_banned(it) && !is_named(&it.jid));
        Self {
            kept: kept
                .map(|it| (it.jid.clone(), it.affiliation.clone()))
                .collect(),
            temporary: !room.room.persistent,
            ..Self::default()
        }
    }

    /// The warnings for these effects, which call the room `room`.
    #[must_use]
    pub fn warnings(&self, room: &str) -> Vec<Warning> {
        let mut all = Vec::new();
        if !self.kept.is_empty() {
            let kept: Vec<String> = self
                .kept
                .iter()
                .map(|(jid, it)| format!("{jid} ({it})"))
                .collect();
            all.push(Warning::new(
                format!(
                    "a user has created {room}, and these keep their access: {}",
                    kept.join(", ")
                ),
                "if you do not want that, run `xmpp room set ROOM --unaffiliate ADDRESS`",
            ));
        }
        if self.temporary {
            all.push(Warning::new(
                format!("{room} is temporary, so it is erased with its history when it is empty"),
                "to keep it, run `xmpp room set ROOM --persistent`",
            ));
        }
        if self.persistent {
            all.push(Warning::new(
                format!("the change makes {room} persistent, so that nobody else can take its name; its history stays when it is empty"),
                "to erase it when it is empty, run `xmpp room set ROOM --persistent=false`",
            ));
        }
        if self.private {
            all.push(Warning::new(
                format!("the change makes {room} private, because it gets its first members"),
                "to admit everybody, run `xmpp room set ROOM --members-only=false --public --non-anonymous=false`",
            ));
        }
        if !self.excluded.is_empty() {
            all.push(Warning::new(
                format!("a closed domain keeps these out of {room}: {}", self.excluded.join(", ")),
                "let their domain reach the room, or the room's domain reach them; `xmpp domain list` shows the reach",
            ));
        }
        all
    }
}

impl JsonSchema for RoomChanged {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "RoomChanged".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let properties = serde_json::json!({
            "kept": {
                "description": "If the request takes over a room that a user has created: the owners, admins and members that it has not named, who keep their access. Absent if there are none.",
                "type": "object",
                "additionalProperties": { "type": "string" },
            },
            "temporary": {
                "description": "Whether that room is still erased when it is empty. Absent if false.",
                "type": "boolean",
            },
            "persistent": {
                "description": "Whether the request has made a temporary room persistent, because it made the room members-only and omitted `persistent`. Absent if false.",
                "type": "boolean",
            },
            "private": {
                "description": "Whether the request has made an open room private, because it gave the room its first member, and nobody had set `members_only`. Absent if false.",
                "type": "boolean",
            },
            "excluded": {
                "description": "The named owners, admins and members whom a closed domain keeps out of the room. Absent if there are none.",
                "type": "array",
                "items": { "type": "string" },
            },
        });

        Consequences::schema_with(generator, properties)
    }
}
