//! One registration at an app server, and the request that notifies it.

use serde::{Deserialize, Serialize};

use super::PUSH;
use crate::data_form::DataForm;
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Position, SessionId, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The bytes that a registration counts for, besides its texts.
const OVERHEAD: u64 = 384;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Registration {
    pub(super) number: u64,
    pub(super) service: Jid,
    pub(super) node: Option<String>,
    /// The fields of the publish-options, such as a secret.
    options: Vec<(String, String)>,
    /// The resource of the client that has registered.
    pub(super) resource: String,
    /// When the app server was last notified.
    pub(super) notified: u64,
    pub(super) unconfirmed: Option<Unconfirmed>,
    pub(super) errors: u32,
}

/// Messages for which the app server was not notified yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Unconfirmed {
    /// When that is decided.
    pub(super) time: u64,
    /// The client's session and the end of its queue after the first of them, if it had a session.
    pub(super) oldest: Option<(SessionId, u64)>,
    /// The same after the last one.
    pub(super) newest: Option<(SessionId, u64)>,
}

impl Registration {
    /// Reads `<enable/>` or `<disable/>`.
    pub(super) fn read(
        request: &RoutedStanza,
        number: u64,
        resource: &str,
    ) -> Result<Self, StanzaCondition> {
        let payload = request
            .children()
            .next()
            .ok_or(StanzaCondition::BadRequest)?;
        let service = payload.value("jid").ok_or(StanzaCondition::BadRequest)?;
        let form = payload
            .children()
            .find(|it| it.is("x", ns::FORM))
            .map(|it| DataForm::read(&it));
        Ok(Self {
            number,
            service: Jid::from_normalized(&service).map_err(|_| StanzaCondition::JidMalformed)?,
            node: payload.value("node").map(Into::into),
            options: form
                .iter()
                .flat_map(DataForm::values)
                .map(|(var, value)| (var.to_owned(), value.to_owned()))
                .collect(),
            resource: resource.to_owned(),
            notified: 0,
            unconfirmed: None,
            errors: 0,
        })
    }

    pub(super) fn size(&self) -> u64 {
        let options: usize = self
            .options
            .iter()
            .map(|(var, value)| 48 + var.len() + value.len())
            .sum();
        OVERHEAD
            + (self.service.as_str().len()
                + self.node.as_ref().map_or(0, String::len)
                + self.resource.len()
                + options) as u64
    }

    pub(super) fn checksum(&self) -> u64 {
        checksum_numbers([
            self.number,
            self.size(),
            self.notified,
            self.unconfirmed.map_or(0, |it| it.time),
            self.errors.into(),
        ])
    }

    pub(super) fn notification(&self, domain: &str, (index, offset): Position) -> RoutedStanza {
        let item = element("item").child(element("notification").ns(PUSH).empty());
        let publish = element("publish")
            .attr_if("node", self.node.as_ref())
            .child(item);
        let fields = self.options.iter().map(|(var, value)| {
            element("field")
                .attr("var", var)
                .child(element("value").text(value))
        });
        let options = (!self.options.is_empty()).then(|| {
            element("publish-options").child(
                element("x")
                    .ns(ns::FORM)
                    .attr("type", "submit")
                    .children(fields),
            )
        });
        let payload = element("pubsub")
            .ns("http://jabber.org/protocol/pubsub")
            .child(publish + options.unwrap_or_default());
        let id = format!("push-{}-{index}-{offset}", self.number);
        RoutedStanza::made(
            Kind::Iq,
            &[
                ("from", domain),
                ("to", self.service.as_str()),
                ("type", "set"),
                ("id", &id),
            ],
            &payload,
        )
    }
}

/// The number of the registration whose notification has this id.
pub(super) fn number_in(id: &str) -> Option<u64> {
    id.strip_prefix("push-")?.split('-').next()?.parse().ok()
}
