//! The errors of publish-subscribe (XEP-0060), with texts that say what to do.

use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::router::{Effects, Level};
use crate::stanza::RoutedStanza;
use crate::xml::element;

const ERRORS: &str = "http://jabber.org/protocol/pubsub#errors";

/// Why a request fails.
#[derive(Debug, Clone, Copy)]
pub(in crate::modules) struct PepError {
    pub(in crate::modules) condition: StanzaCondition,
    /// The condition of publish-subscribe, and the feature that it names.
    detail: Option<(&'static str, Option<&'static str>)>,
    pub(in crate::modules) text: Option<&'static str>,
    is_temporary: bool,
}

impl PepError {
    pub(in crate::modules) const ANONYMOUS: Self =
        Self::new(StanzaCondition::NotAllowed).with_text("anonymous users cannot store anything");
    pub(super) const NO_INSTANT_NODES: Self =
        Self::new(StanzaCondition::NotAcceptable).with("nodeid-required");
    pub(in crate::modules) const NO_OPTIONS: Self = Self::unsupported("subscription-options");
    const SERVER_FULL: Self =
        Self::full("the server has no space at present; tell its administrator");
    pub(super) const USER_FULL: Self =
        Self::full("the account stores as much as it may; delete nodes or items");

    pub(in crate::modules) const fn new(condition: StanzaCondition) -> Self {
        Self {
            condition,
            detail: None,
            text: None,
            is_temporary: false,
        }
    }

    /// The refusal after a claim has failed. The kernel names the limit, if it knows it.
    pub(in crate::modules) fn no_space(cx: &Effects<'_>) -> Self {
        cx.shortage().map_or(Self::SERVER_FULL, |_| {
            Self::new(StanzaCondition::ResourceConstraint)
        })
    }

    pub(in crate::modules) const fn bad(detail: &'static str) -> Self {
        Self::new(StanzaCondition::BadRequest).with(detail)
    }

    pub(in crate::modules) const fn full(text: &'static str) -> Self {
        Self::new(StanzaCondition::ResourceConstraint).with_text(text)
    }

    pub(in crate::modules) const fn unacceptable(text: &'static str) -> Self {
        Self::new(StanzaCondition::NotAcceptable).with_text(text)
    }

    pub(in crate::modules) const fn unsupported(feature: &'static str) -> Self {
        Self {
            detail: Some(("unsupported", Some(feature))),
            ..Self::new(StanzaCondition::FeatureNotImplemented)
        }
    }

    pub(in crate::modules) const fn with(mut self, detail: &'static str) -> Self {
        self.detail = Some((detail, None));
        self
    }

    pub(in crate::modules) const fn with_text(mut self, text: &'static str) -> Self {
        self.text = Some(text);
        self
    }

    /// This refusal, as one that can pass.
    pub(in crate::modules) const fn temporary(mut self) -> Self {
        self.is_temporary = true;
        self
    }

    /// This refusal, as one for which publish-options are not met (XEP-0060, 7.1.5).
    pub(super) const fn as_precondition(mut self) -> Self {
        self.condition = StanzaCondition::Conflict;
        self.with("precondition-not-met")
    }

    pub(in crate::modules) fn answer(self, level: Level, request: &RoutedStanza) -> Outcome {
        if self.condition == StanzaCondition::ResourceConstraint
            && self.text.is_none()
            && self.detail.is_none()
        {
            return Outcome::Error(self.condition);
        }
        let detail = self
            .detail
            .map(|(name, feature)| element(name).ns(ERRORS).attr_if("feature", feature).empty());
        let text = self.text.map(|it| super::wording::shown(level, it));
        let error = match self.is_temporary {
            true => level.temporary_error(self.condition),
            false => self.condition.into(),
        };
        let error = request.error_reply_with(error, text, &detail.unwrap_or_default());
        error.map_or(
            Outcome::Discarded,
            match self.condition {
                // Clients ask for much that does not exist, and the ledger counts that as served.
                StanzaCondition::ItemNotFound => Outcome::Reply,
                _ => Outcome::Bounce,
            },
        )
    }
}

impl From<StanzaCondition> for PepError {
    fn from(condition: StanzaCondition) -> Self {
        Self::new(condition)
    }
}
