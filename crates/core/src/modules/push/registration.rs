//! One registration at an app server, and the request that notifies it.

use serde::{Deserialize, Serialize};

use super::PUSH;
use super::catch_up::CatchUp;
use super::extensions::Extensions;
use super::notice::Notice;
use super::tracking::Tracking;
use crate::data_form::DataForm;
use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Added, Level, Position, SessionId, Shared, checksum_numbers};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// The bytes that a registration counts for, besides its texts.
const OVERHEAD: u64 = 384;
/// The end of the id of a notification for a call.
pub(super) const CALL: &str = "-call";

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
    pub(super) state: State,
    /// The errors of the app server since its last result, without temporary ones.
    pub(super) errors: u32,
    pub(super) catch_up: Added<{ Level::PUSH_CATCH_UP.0 }, CatchUp>,
    pub(super) tracking: Added<{ Level::PUSH_TRACKING.0 }, Tracking>,
}

/// The part of a registration that level 6 has extended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredState", into = "StoredState")]
pub(super) struct State {
    pub(super) unconfirmed: Option<Unconfirmed>,
    pub(super) details: Details,
}

/// The further state of a registration, which has its default below level 6.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Details {
    /// With their size, which each change of the registration needs.
    extensions: Option<(Shared<Extensions>, u64)>,
    /// The notification that waits. Below level 10, also one that the app server has not accepted.
    pub(super) notice: Option<Notice>,
    /// How often that was repeated.
    pub(super) retries: u8,
    /// The app server has blocked the device until this time.
    pub(super) paused_until: u64,
    /// The time of the first of [`Registration::errors`].
    pub(super) failing_since: u64,
    /// The start of a period, and the number of calls in it.
    pub(super) calls: (u64, u32),
}

/// The first two variants have the encoding of an `Option<Unconfirmed>`, which level 5 stores.
#[derive(Serialize, Deserialize)]
enum StoredState {
    Idle,
    Waiting(Unconfirmed),
    Detailed(Option<Unconfirmed>, Details),
}

impl From<State> for StoredState {
    fn from(
        State {
            unconfirmed,
            details,
        }: State,
    ) -> Self {
        match details == Details::default() {
            true => unconfirmed.map_or(Self::Idle, Self::Waiting),
            false => Self::Detailed(unconfirmed, details),
        }
    }
}

impl From<StoredState> for State {
    fn from(stored: StoredState) -> Self {
        let (unconfirmed, details) = match stored {
            StoredState::Idle => (None, Details::default()),
            StoredState::Waiting(it) => (Some(it), Details::default()),
            StoredState::Detailed(unconfirmed, details) => (unconfirmed, details),
        };
        Self {
            unconfirmed,
            details,
        }
    }
}

impl Details {
    /// Drops a notification about a call, which must not be sent again or late.
    pub(super) fn forget_call(&mut self) {
        self.notice.take_if(|it| !it.is_lasting());
    }

    fn size(&self) -> u64 {
        let extensions = self.extensions.as_ref().map_or(0, |(_, size)| *size);
        extensions + self.notice.as_ref().map_or(0, Notice::size)
    }

    fn checksum(&self) -> u64 {
        match *self == Self::default() {
            true => 0,
            false => checksum_numbers([
                self.extensions.is_some().into(),
                self.notice.is_some().into(),
                self.retries.into(),
                self.paused_until,
                self.failing_since,
                self.calls.0,
                self.calls.1.into(),
            ]),
        }
    }
}

/// Messages for which the app server was not notified yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Unconfirmed {
    /// When that is decided.
    pub(super) time: u64,
    /// The client's session and the end of its queue after the first of them, if it had a session.
    pub(super) oldest: Option<(SessionId, u64)>,
    /// The client's session and the end of its queue after the last message, if it had a session.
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
            state: State::default(),
            errors: 0,
            catch_up: Added::default(),
            tracking: Added::default(),
        })
    }

    pub(super) fn extensions(&self) -> Option<&Extensions> {
        self.state.details.extensions.as_ref().map(|(it, _)| &**it)
    }

    /// The texts with which anybody could notify the device.
    pub(super) fn secrets(&self) -> impl Iterator<Item = &String> {
        let options = self.options.iter().map(|(_, value)| value);
        options.chain(&self.node)
    }

    pub(super) fn set_extensions(&mut self, extensions: Extensions) {
        let size = extensions.size();
        self.state.details.extensions =
            (extensions != Extensions::default()).then(|| (extensions.into(), size));
    }

    pub(super) fn size(&self) -> u64 {
        let options: usize = self
            .options
            .iter()
            .map(|(var, value)| 48 + var.len() + value.len())
            .sum();
        OVERHEAD
            + self.state.details.size()
            + self.tracking.size()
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
            self.state.unconfirmed.map_or(0, |it| it.time),
            self.errors.into(),
        ]) ^ self.state.details.checksum()
            ^ self.catch_up.checksum()
            ^ self.tracking.checksum()
    }

    /// The request to the app server. It has no notice below level 6.
    pub(super) fn notification(
        &self,
        domain: &str,
        (index, offset): Position,
        notice: Option<&Notice>,
        is_call: bool,
    ) -> RoutedStanza {
        let has_priority = self.extensions().is_some_and(|it| it.has_priority);
        let notification = element("notification").ns(PUSH);
        let item = element("item").child(match notice {
            Some(notice) => notification.child(notice.xml(has_priority)),
            None => notification.empty(),
        });
        let publish = element("publish")
            .attr_if("node", self.node.as_ref())
            .child(item);
        let fields = self.options.iter().map(|(var, value)| {
            let is_hidden = notice.is_some() && var == "FORM_TYPE";
            element("field")
                .attr("var", var)
                .attr_if("type", is_hidden.then_some("hidden"))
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
        let end = if is_call { CALL } else { "" };
        let id = format!("push-{}-{index}-{offset}{end}", self.number);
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
