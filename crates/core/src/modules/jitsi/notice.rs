//! Notices, and the errors that Jitsi's clients understand.
//!
//! JSON is written from types with a fixed order of fields, and values that clients have sent stay
//! the text that they were. So all nodes write the same bytes.

use serde::Serialize;
use serde_json::value::RawValue;

use super::site::Service;
use super::{NS, Site};
use crate::error::{StanzaCondition, StanzaError};
use crate::module::Outcome;
use crate::ns;
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::{Xml, element};

#[derive(Serialize)]
struct Typed<'a, T> {
    #[serde(rename = "type")]
    kind: &'a str,
    #[serde(flatten)]
    content: T,
}

/// JSON text that XML can carry. A client can name the two noncharacters by escapes, which only
/// stand in strings.
pub(super) fn json(value: &impl Serialize) -> String {
    let text = serde_json::to_string(value).unwrap_or_default();
    text.replace('\u{fffe}', "\\ufffe")
        .replace('\u{ffff}', "\\uffff")
}

/// Stored JSON as a part of other JSON.
pub(super) fn raw(text: &str) -> Option<&RawValue> {
    serde_json::from_str(text).ok()
}

/// The element that carries an object with this `type`.
pub(super) fn json_message(kind: &str, room: Option<&str>, content: impl Serialize) -> Xml {
    element("json-message")
        .ns(NS)
        .attr_if("room", room)
        .json(&json(&Typed { kind, content }))
}

/// A notice of a service. It has no `type`, since jicofo would ignore it.
pub(super) fn notice(
    site: &Site,
    service: Service,
    room: Option<&str>,
    content: impl Serialize,
) -> RoutedStanza {
    let payload = json_message(service.identity().unwrap_or_default(), room, content);
    RoutedStanza::made(
        Kind::Message,
        &[("from", &site.domain_of(service))],
        &payload,
    )
}

/// Why a stanza to a room is refused.
pub(super) struct Rejection {
    error: StanzaError,
    text: Option<&'static str>,
    /// Elements inside the error, and beside it.
    pub(super) inside: Xml,
    pub(super) beside: Xml,
}

impl From<StanzaCondition> for Rejection {
    fn from(condition: StanzaCondition) -> Self {
        StanzaError::from(condition).into()
    }
}

impl From<StanzaError> for Rejection {
    fn from(error: StanzaError) -> Self {
        Self {
            error,
            text: None,
            inside: Xml::default(),
            beside: Xml::default(),
        }
    }
}

impl Rejection {
    pub(super) fn not_allowed(text: &'static str, reason: Option<&'static str>) -> Self {
        Self {
            text: Some(text),
            inside: reason
                .map(|it| element(it).ns(NS).empty())
                .unwrap_or_default(),
            ..StanzaCondition::NotAllowed.into()
        }
    }

    pub(super) fn answer(self, stanza: &RoutedStanza) -> Outcome {
        let muc = (stanza.kind == Kind::Presence).then(|| element("x").ns(ns::MUC).empty());
        let error = stanza.error_reply_with(self.error, self.text, &self.inside);
        error.map_or(Outcome::Discarded, |it| {
            Outcome::Bounce(it.with(None, &(muc.unwrap_or_default() + self.beside)))
        })
    }
}
