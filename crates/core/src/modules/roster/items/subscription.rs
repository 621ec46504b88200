//! The types of subscription stanzas (RFC 6121, 3).

use crate::stanza::{Kind, RoutedStanza};

/// The types of presence stanzas that manage subscriptions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subscription {
    /// Requests a subscription.
    Subscribe,
    /// Cancels the sender's own subscription.
    Unsubscribe,
    /// Approves a subscription.
    Subscribed,
    /// Denies a subscription, or cancels it.
    Unsubscribed,
}

impl Subscription {
    /// The subscription type of a stanza; `None` if the stanza does not concern subscriptions.
    pub(crate) fn of(stanza: &RoutedStanza) -> Option<Self> {
        let text = (stanza.kind == Kind::Presence).then(|| stanza.stanza_type())??;
        [
            Self::Subscribe,
            Self::Unsubscribe,
            Self::Subscribed,
            Self::Unsubscribed,
        ]
        .into_iter()
        .find(|one| one.as_str() == text)
    }

    /// The value of the attribute `type`.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Subscribe => "subscribe",
            Self::Unsubscribe => "unsubscribe",
            Self::Subscribed => "subscribed",
            Self::Unsubscribed => "unsubscribed",
        }
    }
}
