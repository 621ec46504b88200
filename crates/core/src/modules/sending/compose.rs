//! Turns a request into a stanza, before it enters the log.

use aws_lc_rs::digest::{Context, SHA256};

use super::origin_id;
use crate::error::{StreamCondition, StreamError};
use crate::framer::{Frame, Framer, Limits};
use crate::jid::Jid;
use crate::modules::archive::rules;
use crate::ns;
use crate::stanza::{RoutedStanza, Stanza};
use crate::xml::{element, stream_header};

/// The parts of a message.
#[derive(Debug, Clone, Copy)]
pub struct Draft<'a> {
    /// The author.
    pub from: &'a Jid,
    /// The recipient.
    pub to: &'a Jid,
    /// Whether the recipient is a local room.
    pub is_for_room: bool,
    /// The body. A message with an empty text has none.
    pub text: &'a str,
    /// Further children, which are not checked yet.
    pub xml: &'a str,
}

impl Draft<'_> {
    /// The message of an attempt, after the checks of a client's stream.
    ///
    /// # Errors
    /// The error that would have ended that stream.
    pub fn compose(&self, attempt: u64, limits: Limits) -> Result<Stanza, StreamError> {
        let stanza = self.with_hint("", attempt, limits)?;
        if !self.text.is_empty() || !needs_hint(&stanza.to_routed()) {
            return Ok(stanza);
        }
        self.with_hint(&element("store").ns(ns::HINTS).empty(), attempt, limits)
    }

    fn with_hint(&self, hint: &str, attempt: u64, limits: Limits) -> Result<Stanza, StreamError> {
        let id = origin_id(attempt);
        let message = element("message")
            .attr(
                "type",
                if self.is_for_room {
                    "groupchat"
                } else {
                    "chat"
                },
            )
            .attr("id", &id);
        let body = (!self.text.is_empty()).then(|| element("body").text(self.text));
        let origin = element("origin-id").ns(ns::STANZA_ID).attr("id", &id);

        let mut framer = Framer::new(limits).portable();
        framer.limit_elements();
        let parts: [&str; 7] = [
            &stream_header(ns::CLIENT).start_tag(),
            &message.start_tag(),
            &body.unwrap_or_default(),
            &origin.empty(),
            self.xml,
            hint,
            "</message>",
        ];
        framer.buffer().extend_from_slice(parts.concat().as_bytes());

        // Bytes are left over if `xml` has ended the message.
        let _header = framer.next_frame()?;
        let frame = framer.next_frame()?;
        let stanza = match frame {
            Some(Frame::Element(element)) if framer.is_empty() => {
                Stanza::parse(&element, None, ns::CLIENT, self.from.domain())?
            }
            _ => None,
        };

        let mut stanza = stanza.ok_or(StreamCondition::NotWellFormed)?;
        (stanza.from, stanza.to) = (Some(self.from.clone()), Some(self.to.clone()));
        Ok(stanza)
    }
}

/// Whether archives would drop a message only because they do not know its elements.
fn needs_hint(message: &RoutedStanza) -> bool {
    let has_hint = |name| message.has_child(name, ns::HINTS);
    !(rules::is_conversation(message)
        || message.is_chat_state()
        || has_hint("no-store")
        || has_hint("no-permanent-store"))
}

/// The hash of a key or of the fields of a request. All releases must compute the same.
pub fn hash(parts: &[&str]) -> u64 {
    let mut context = Context::new(&SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_le_bytes());
        context.update(part.as_bytes());
    }

    let digest = context.finish();
    digest
        .as_ref()
        .first_chunk()
        .map_or(0, |it| u64::from_le_bytes(*it))
}
