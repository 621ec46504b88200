//! What a change does besides what its request says. The node computes that, both for a preview and
//! for the answer, and programs only show it.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Done, KeptMembership, Request, Response, Secret, call};

/// The consequences of a change. Without any, it is `{}` on the wire.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Consequences {
    /// What the caller may not have intended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    /// The rooms that somebody gains or loses.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub access: Vec<AccessChange>,
}

/// An effect that the caller may not have intended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Warning {
    /// The effect, as a clause for people. Its wording may change.
    pub text: String,
    /// What avoids or reverts it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fix: Option<String>,
}

/// Who gains and who loses a room: local users, and others whom the request names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AccessChange {
    /// The address of the room.
    pub room: String,
    /// Who can read it only after the change, or no longer needs a password.
    pub gained: Addresses,
    /// Who can read it only before the change.
    pub lost: Addresses,
    /// Whether the change admits everybody, a domain or a group of all users, or removes the
    /// password.
    pub opened: bool,
    /// Whether it does the opposite of one of these.
    pub closed: bool,
    /// Whether the room is new, and admits everybody.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub created_open: bool,
}

/// The beginning of a list of addresses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Addresses {
    /// The length of the whole list.
    pub count: u64,
    /// The first 10 addresses.
    pub first: Vec<String>,
}

/// An object with one field, which has the name of a request and its body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
pub struct Previewed(
    #[cfg_attr(
        feature = "testing",
        schemars(with = "std::collections::BTreeMap<String, Value>")
    )]
    pub Box<Request>,
);

impl Consequences {
    /// One sentence for each room and direction.
    #[must_use]
    pub fn access_changes(&self) -> Vec<String> {
        let mut all = Vec::new();
        for change in &self.access {
            let room = &change.room;
            if change.created_open {
                all.push(format!(
                    "{room} is open, so everybody can read it and its history"
                ));
            } else if change.gained.count > 0 {
                let (who, gained) = (change.gained.doing("gain"), &change.gained);
                all.push(format!("{who} access to {room} and its history: {gained}"));
            } else if change.opened {
                all.push(format!(
                    "future users or those of other servers may gain access to {room} and its history"
                ));
            }
            if change.lost.count > 0 {
                let (who, lost) = (change.lost.doing("lose"), &change.lost);
                all.push(format!("{who} access to {room}: {lost}"));
            }
        }
        all
    }

    /// Whether a person should see this before the change is made.
    #[must_use]
    pub fn needs_confirmation(&self) -> bool {
        let takes_from_many =
            |it: &AccessChange| it.lost.count >= MANY_USERS || it.closed && it.lost.count > 0;
        !self.warnings.is_empty() || (self.access.iter()).any(|it| it.opened || takes_from_many(it))
    }

    /// Adds the warnings that it does not have yet.
    pub fn warn(&mut self, warnings: impl IntoIterator<Item = Warning>) {
        for warning in warnings {
            if !self.warnings.contains(&warning) {
                self.warnings.push(warning);
            }
        }
    }

    /// The schema of [`Done`], which released programs expect, with these fields and `others`.
    pub(super) fn schema_with(generator: &mut SchemaGenerator, mut others: Value) -> Schema {
        others["warnings"] = json!({
            "description": "What the caller may not have intended. Absent if there is nothing.",
            "type": "array",
            "items": generator.subschema_for::<Warning>(),
        });
        others["access"] = json!({
            "description": "The rooms that somebody gains or loses. Absent if there are none.",
            "type": "array",
            "items": generator.subschema_for::<AccessChange>(),
        });

        let mut schema = generator.subschema_for::<Done>();
        schema.insert("properties".to_owned(), others);
        schema
    }
}

impl JsonSchema for Consequences {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Consequences".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Self::schema_with(generator, json!({}))
    }
}

impl From<Vec<Warning>> for Consequences {
    fn from(warnings: Vec<Warning>) -> Self {
        let access = Vec::new();
        Self { warnings, access }
    }
}

impl From<()> for Consequences {
    fn from((): ()) -> Self {
        Self::default()
    }
}

impl Warning {
    /// A warning with its remedy.
    pub fn new(text: impl Into<String>, fix: impl Into<String>) -> Self {
        let (text, fix) = (text.into(), Some(fix.into()));
        Self { text, fix }
    }
}

impl Addresses {
    /// Counts an address.
    pub fn push(&mut self, address: &str) {
        self.count += 1;
        if self.first.len() < MAX_NAMED_ADDRESSES {
            self.first.push(address.to_owned());
        }
    }

    fn doing(&self, verb: &str) -> String {
        match self.count {
            1 => format!("1 user {verb}s"),
            count => format!("{count} users {verb}"),
        }
    }
}

impl fmt::Display for Addresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.first.join(", "))?;
        match self.count.saturating_sub(self.first.len() as u64) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

impl Request {
    /// The dry run of this request, without its password; `None` if there is none.
    #[must_use]
    pub fn preview(&self) -> Option<call::Preview> {
        let omitted = || Secret::new("omitted".to_owned());
        let mut request = Box::new(self.clone());
        match &mut *request {
            Self::PutUser { password, .. } => *password = omitted(),
            Self::CreateRoom { settings, .. } | Self::SetRoom { settings, .. } => {
                // The empty password removes one.
                if let Some(password) = &mut settings.password
                    && !password.expose().is_empty()
                {
                    *password = omitted();
                }
            }
            Self::SetGroup(_)
            | Self::RemoveGroup { .. }
            | Self::RenameGroup { .. }
            | Self::SetUser { .. }
            | Self::InviteUser { .. }
            | Self::RenameUser { .. }
            | Self::SetRoomRetention { .. }
            | Self::BlockDomains { .. }
            | Self::SetReach { .. } => {}
            _ => return None,
        }

        let request = Previewed(request);
        Some(call::Preview { request })
    }
}

impl Response {
    /// The consequences of the change that this answers, also those in fields of their own.
    #[must_use]
    pub fn consequences(&self) -> Consequences {
        let (mut all, more) = match self {
            Self::Consequences(it) => (it.clone(), Vec::new()),
            Self::RoomChanged(it) => (it.consequences.clone(), it.warnings("the room")),
            Self::MembershipsChanged(it) => (
                it.consequences.clone(),
                it.kept.iter().map(KeptMembership::warning).collect(),
            ),
            Self::InvitationLink(it) => (Consequences::default(), it.warnings.clone()),
            _ => return Consequences::default(),
        };
        all.warn(more);
        all
    }

    /// The list of warnings on the wire, if this response has one.
    pub const fn warnings_mut(&mut self) -> Option<&mut Vec<Warning>> {
        match self {
            Self::Consequences(it) => Some(&mut it.warnings),
            Self::RoomChanged(it) => Some(&mut it.consequences.warnings),
            Self::MembershipsChanged(it) => Some(&mut it.consequences.warnings),
            Self::InvitationLink(it) => Some(&mut it.warnings),
            _ => None,
        }
    }
}

/// The length of [`Addresses::first`].
const MAX_NAMED_ADDRESSES: usize = 10;
/// Taking a room from so many users needs a confirmation.
const MANY_USERS: u64 = 5;
