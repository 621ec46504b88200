//! Writes the messages that the bridges of the demo exchange, and reads what a bridge receives.
//!
//! ```xml
//! <message from='cb1.example.test' to='cb2.example.test' id='17' type='chat'><body>17 2350017</body></message>
//! ```
//! The body holds the number of the message in its pair and the time of its submission, in
//! microseconds of the clock that all bridges share. An error has the same `id`, but no body, and
//! comes from the recipient's address.

use std::time::Duration;

use bytes::Bytes;
use callbridge::{Incoming, responder};
use xmpp_protocol::framer::Element;
use xmpp_protocol::stanza::Kind;

/// A stanza that a bridge received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arrival {
    /// A numbered message.
    Message {
        /// Address of the sender.
        from: String,
        /// The message's number.
        number: u64,
        /// Time of its submission, since the start of the clock.
        submitted: Duration,
    },
    /// An error that answers a numbered message.
    Error {
        /// Address of the recipient.
        from: String,
        /// The message's number.
        number: u64,
    },
    /// A request from someone else, which must be answered (RFC 6120, 8.2.3).
    Question {
        /// The answer.
        answer: Bytes,
    },
    /// Any other stanza.
    Foreign,
}

/// Writes a numbered message.
pub fn write(from: &str, to: &str, number: u64, submitted: Duration) -> Bytes {
    let micros = submitted.as_micros();
    format!(
        "<message from='{from}' to='{to}' id='{number}' type='chat'><body>{number} {micros}</body></message>"
    )
    .into()
}

/// Reads a received stanza.
pub fn read(incoming: &Incoming) -> Arrival {
    let from = incoming.from().unwrap_or_default().into_owned();
    let stanza_type = incoming.stanza_type();
    let stanza_type = stanza_type.as_deref().unwrap_or_default();
    let found = match (incoming.kind, stanza_type) {
        (Kind::Message, "error") => {
            number_of(incoming).map(|number| Arrival::Error { from, number })
        }
        (Kind::Message, _) => {
            body(incoming.element()).map(|(number, submitted)| Arrival::Message {
                from,
                number,
                submitted,
            })
        }
        (Kind::Iq, _) => responder::answer(incoming).map(|answer| Arrival::Question { answer }),
        _ => None,
    };
    found.unwrap_or(Arrival::Foreign)
}

fn number_of(incoming: &Incoming) -> Option<u64> {
    incoming.id()?.parse().ok()
}

fn body(message: &Element) -> Option<(u64, Duration)> {
    let body = message.text_at(&["body"])?;
    let (number, micros) = body.split_once(' ')?;
    Some((
        number.parse().ok()?,
        Duration::from_micros(micros.parse().ok()?),
    ))
}

#[cfg(test)]
mod tests {
    use xmpp_protocol::framer::{Frame, Framer, Limits};

    use super::*;

    /// Frames the message as a bridge would, and reads its body.
    fn arrived(message: &str) -> Option<(u64, Duration)> {
        let mut framer = Framer::new(Limits::default());
        let header = "<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams'>";
        framer.buffer().extend_from_slice(header.as_bytes());
        framer.buffer().extend_from_slice(message.as_bytes());
        framer.next_frame().expect("a header");
        match framer.next_frame().expect("well-formed") {
            Some(Frame::Element(element)) => body(&element),
            other => panic!("no element: {other:?}"),
        }
    }

    #[test]
    fn a_message_tells_its_number_and_time_whatever_the_server_put_before() {
        let at = Duration::from_micros(2_350_017);
        let sent = write("cb1.example.test", "cb2.example.test", 17, at);
        let text = std::str::from_utf8(&sent).expect("text");
        assert_eq!(
            text,
            "<message from='cb1.example.test' to='cb2.example.test' id='17' type='chat'>\
             <body>17 2350017</body></message>"
        );
        callbridge::bridge::check_stanza(&sent).expect("one well-formed message");
        let delivered = text.replacen(
            "<body>",
            "<stanza-id xmlns='urn:xmpp:sid:0' id='c-1-0' by='example.test'/><body>",
            1,
        );
        assert_eq!(arrived(&delivered), Some((17, at)));
    }

    #[test]
    fn a_body_of_another_kind_is_none_of_ours() {
        for text in [
            "<message/>",
            "<message><body>hello there</body></message>",
            "<message><body>17</body></message>",
            "<message><body>-1 5</body></message>",
        ] {
            assert_eq!(arrived(text), None, "{text}");
        }
    }
}
