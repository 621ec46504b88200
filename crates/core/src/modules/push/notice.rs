//! What a notification says. Only an encrypted one says anything about its message.

use serde::{Deserialize, Serialize};

use super::content::Content;
use super::encryption::{Ciphertext, Payload};
use super::extensions::{Extensions, PRIORITY};
use crate::ns;
use crate::router::Position;
use crate::xml::{Xml, element};

/// The content of a notification.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Notice {
    /// A summary with a fixed text. Without a text, p2 does not alert an iPhone.
    #[default]
    Summary,
    /// A summary without a text: the app should connect silently.
    WakeUp,
    /// A message that the app shows without connecting.
    Text(Ciphertext),
    /// A call, which the app server sends as a VoIP push.
    Ring(Ciphertext),
    /// The retraction of a call. It is a silent push, because iOS ends an app that does not ring
    /// for a VoIP push.
    HangUp(Ciphertext),
}

impl Notice {
    /// The notice of a message for a device with these extensions.
    pub(super) fn new(
        message: &Content,
        extensions: Option<&Extensions>,
        now: u64,
        position: Position,
    ) -> Self {
        let encrypted = extensions.and_then(|it| Self::encrypted(message, it, now, position));
        encrypted.unwrap_or_default()
    }

    fn encrypted(
        message: &Content,
        extensions: &Extensions,
        now: u64,
        position: Position,
    ) -> Option<Self> {
        let encryption = extensions.encryption.as_ref()?;
        let seal = |payload| encryption.seal(payload, now, position);
        let (sender, resource) = message.sender();
        let text = Payload {
            unread: 1,
            sender,
            kind: if message.is_groupchat {
                "groupchat"
            } else {
                "chat"
            },
            message: Some(&message.text),
            nickname: resource.filter(|_| message.is_groupchat),
            sid: None,
            media: None,
        };
        let call = message.call.as_ref().filter(|it| {
            extensions.has_calls
                && it.id.is_some()
                && it.media.as_ref().is_none_or(|media| !media.is_empty())
        });
        let Some(call) = call else {
            return seal(text).map(Self::Text);
        };
        let sealed = seal(Payload {
            sender: &message.from,
            kind: "call",
            message: None,
            sid: call.id.as_deref(),
            media: call.media.as_deref(),
            ..text
        })?;
        Some(match call.media {
            Some(_) => Self::Ring(sealed),
            None => Self::HangUp(sealed),
        })
    }

    pub(super) const fn rings(&self) -> bool {
        matches!(self, Self::Ring(_))
    }

    /// Whether the notice alerts the user of a message.
    pub(super) const fn shows_message(&self) -> bool {
        matches!(self, Self::Summary | Self::Text(_))
    }

    /// Whether the notice is still true minutes later.
    pub(super) const fn is_lasting(&self) -> bool {
        !matches!(self, Self::Ring(_) | Self::HangUp(_))
    }

    pub(super) fn size(&self) -> u64 {
        match self {
            Self::Summary | Self::WakeUp => 0,
            Self::Text(it) | Self::Ring(it) | Self::HangUp(it) => it.size(),
        }
    }

    /// The children of `<notification/>`.
    pub(super) fn xml(&self, has_priority: bool) -> Xml {
        let (content, alerts) = match self {
            Self::Summary => (summary(Some("New message")), true),
            Self::WakeUp => (summary(None), false),
            Self::Text(it) => (it.xml(None), true),
            Self::Ring(it) => (it.xml(Some("voip")), true),
            Self::HangUp(it) => (it.xml(None), false),
        };
        let priority = element("priority").ns(PRIORITY);
        match alerts && has_priority {
            true => content + priority.text("high"),
            false => content,
        }
    }
}

/// The form of XEP-0357, 7.
fn summary(body: Option<&str>) -> Xml {
    let field = |var: &str, kind: Option<&str>, value: &str| {
        element("field")
            .attr("var", var)
            .attr_if("type", kind)
            .child(element("value").text(value))
    };
    let fields = [
        field("FORM_TYPE", Some("hidden"), "urn:xmpp:push:summary"),
        field("message-count", None, "1"),
    ];
    let body = body.map(|it| field("last-message-body", None, it));
    element("x")
        .ns(ns::FORM)
        .attr("type", "submit")
        .children(fields.into_iter().chain(body))
}
