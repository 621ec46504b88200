//! Decides whether a message is worth a notification, and reads what filters and encrypted
//! notifications need of it.

use crate::ns;
use crate::stanza::RoutedStanza;
use crate::tag::Child;

/// A message with a text, a call or an invitation.
pub(super) struct Content {
    /// The sender's JID as the recipient sees it.
    pub(super) from: String,
    pub(super) is_groupchat: bool,
    /// The start of the body, or a fixed text if there is no readable one.
    pub(super) text: String,
    /// Whether the text is the sender's own.
    pub(super) is_readable: bool,
    pub(super) call: Option<Call>,
}

/// The proposal of a call, or its retraction (XEP-0353).
pub(super) struct Call {
    /// `None` if it is missing or too long for a notification.
    pub(super) id: Option<String>,
    /// `None` for a retraction.
    pub(super) media: Option<Vec<&'static str>>,
}

/// Whether a message is worth a notification.
pub(in crate::modules) fn is_notable(message: &RoutedStanza) -> bool {
    Content::read(message).is_some()
}

impl Content {
    /// `None` for errors, chat states, markers, receipts and the like.
    pub(super) fn read(message: &RoutedStanza) -> Option<Self> {
        let from = message.from().filter(|_| message.answerable)?.into_owned();
        let is_groupchat = message.stanza_type().as_deref() == Some("groupchat");
        let mut body = None;
        let mut call = None;
        let mut fixed = None;
        for child in message.children() {
            match (child.namespace(), child.name) {
                (None, "body") if body.is_none() => body = Some(child.text()),
                (Some(JINGLE_MESSAGE), "propose" | "retract") if !is_groupchat => {
                    call = Some(Call::read(&child));
                }
                // Without a payload, OMEMO only transports keys.
                (Some(_), "encrypted") if child.child("payload").is_none() => {}
                (Some(_), "encrypted")
                | (Some("urn:xmpp:openpgp:0"), "openpgp")
                | (Some("jabber:x:encrypted"), "x") => fixed = Some("Encrypted message"),
                (Some(ns::MUC_USER), "x") if child.child("invite").is_none() => {}
                (Some(ns::MUC_USER | ns::CONFERENCE), "x") => {
                    fixed = Some("Invitation to a group chat");
                }
                _ => {}
            }
        }
        let fixed = call.as_ref().map(Call::text).or(fixed);
        let mut text = fixed
            .map(str::to_owned)
            .or(body)
            .filter(|it| !it.is_empty())?;
        text.truncate(text.floor_char_boundary(MAX_SEARCHED_BYTES));
        Some(Self {
            from,
            is_groupchat,
            text,
            is_readable: fixed.is_none(),
            call,
        })
    }

    /// `None` unless the IQ begins a Jingle session (XEP-0166).
    pub(super) fn of_request(request: &RoutedStanza) -> Option<Self> {
        let jingle = request.children().next()?;
        if !jingle.is("jingle", JINGLE) || jingle.value("action")? != "session-initiate" {
            return None;
        }

        let has_media = |it: Child<'_>| it.children().any(|it| it.is("description", JINGLE_RTP));
        let text = match jingle.children().any(has_media) {
            true => "Incoming call",
            false => "Incoming file",
        };
        Some(Self {
            from: request.from()?.into_owned(),
            is_groupchat: false,
            text: text.to_owned(),
            is_readable: false,
            // The request is timed like a message. A phone that has just accepted a proposal gets
            // such a request too, and must not ring again.
            call: None,
        })
    }

    /// The bare JID of the sender or the room, and the resource or nick.
    pub(super) fn sender(&self) -> (&str, Option<&str>) {
        let parts = self.from.split_once('/');
        parts.map_or((&self.from, None), |(bare, rest)| (bare, Some(rest)))
    }
}

impl Call {
    fn read(action: &Child<'_>) -> Self {
        let has = |media: &&str| {
            action.children().any(|it| {
                it.is("description", JINGLE_RTP) && it.value("media").as_deref() == Some(*media)
            })
        };
        let id = action
            .value("id")
            .filter(|it| it.len() <= MAX_CALL_ID_BYTES);
        Self {
            id: id.map(Into::into),
            // Siskin crashes on any other medium.
            media: (action.name == "propose")
                .then(|| ["audio", "video"].into_iter().filter(has).collect()),
        }
    }

    fn text(&self) -> &'static str {
        match self.media {
            Some(_) => "Incoming call",
            None => "Missed call",
        }
    }
}

const JINGLE: &str = "urn:xmpp:jingle:1";
const JINGLE_MESSAGE: &str = "urn:xmpp:jingle-message:0";
const JINGLE_RTP: &str = "urn:xmpp:jingle:apps:rtp:1";
/// The part of a body that is searched for a mention.
const MAX_SEARCHED_BYTES: usize = 4 << 10;
const MAX_CALL_ID_BYTES: usize = 256;
