//! The stream of a client before TLS (RFC 6120, 5).
//!
//! | State | Input | Next state |
//! |---|---|---|
//! | `AwaitHeader` | header | `AwaitStartTls`: header and features are written |
//! | `AwaitStartTls` | `<starttls/>` | `Proceed`: `<proceed/>` is written |
//! | any | anything else | `Closed`: error and closing tag are written |
//!
//! TLS is required. The stream offers nothing else, and refuses stanzas with `not-authorized`.
//!
//! This is a machine of its own and not a part of [`super::client`]. As it can do nothing but
//! `<starttls/>`, nothing that was sent in plain text can have an effect later. After
//! [`Step::Proceed`] the caller must close the connection if it has already received more bytes,
//! because they would be taken for protected ones (5.4.3.3).

use super::client::header;
use crate::error::{StreamCondition, StreamError};
use crate::framer::Frame;
use crate::ns;
use crate::xml::element;

/// The next step of the caller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Wait for another frame.
    Continue,
    /// Begin the TLS handshake, after everything is written.
    Proceed,
    /// Close the connection, after everything is written.
    Close,
}

/// The stream machine. See the module documentation.
#[derive(Debug)]
pub struct StartTls {
    domain: String,
    id: String,
    header_sent: bool,
    error: Option<StreamCondition>,
}

impl StartTls {
    /// A stream whose header has not arrived. `id` must be unpredictable (RFC 6120, 4.7.3).
    pub fn new(domain: String, id: String) -> Self {
        Self {
            domain,
            id,
            header_sent: false,
            error: None,
        }
    }

    /// The domain that the stream is for.
    pub fn domain(&self) -> &str {
        &self.domain
    }

    /// Says which domain the stream is for. Has an effect only before its header.
    pub fn set_domain(&mut self, domain: String) {
        if !self.header_sent {
            self.domain = domain;
        }
    }

    /// Handles a frame, and appends to `out` what must be written.
    pub fn handle(&mut self, frame: &Frame, out: &mut String) -> Step {
        match self.step(frame, out) {
            Ok(step) => step,
            Err(error) => {
                self.close(&error, out);
                Step::Close
            }
        }
    }

    /// The error with which the stream was ended, if any.
    pub fn error(&self) -> Option<StreamCondition> {
        self.error
    }

    /// Ends the stream with an error.
    pub fn close(&mut self, error: &StreamError, out: &mut String) {
        self.error = Some(error.condition);
        if !self.header_sent {
            self.write_header(None, out);
        }
        out.push_str(&error.to_xml());
        out.push_str("</stream:stream>");
    }

    fn step(&mut self, frame: &Frame, out: &mut String) -> Result<Step, StreamError> {
        match frame {
            Frame::Open(_) if self.header_sent => Err(StreamCondition::BadFormat.into()),
            Frame::Open(opened) => {
                let from = header::check(opened, &self.domain)?;
                self.write_header(from.as_ref(), out);
                let starttls = element("starttls")
                    .ns(ns::TLS)
                    .child(element("required").empty());
                out.push_str(&element("stream:features").child(starttls));
                Ok(Step::Continue)
            }
            Frame::Element(request) if request.is("starttls", ns::TLS) => {
                out.push_str(&element("proceed").ns(ns::TLS).empty());
                Ok(Step::Proceed)
            }
            Frame::Element(element) if element.is("error", ns::STREAMS) => {
                out.push_str("</stream:stream>");
                Ok(Step::Close)
            }
            Frame::Element(_) => Err(StreamCondition::NotAuthorized.into()),
            Frame::Close => {
                out.push_str("</stream:stream>");
                Ok(Step::Close)
            }
        }
    }

    fn write_header(&mut self, to: Option<&crate::jid::Jid>, out: &mut String) {
        self.header_sent = true;
        out.push_str(&header::write(&self.domain, &self.id, to));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framer::{Framer, Limits};

    const HEADER: &str = "<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='example.test' version='1.0'>";

    /// Handles the bytes of a client. Returns the last step and what was written.
    fn answer(text: &str) -> (Step, String) {
        let mut machine = StartTls::new("example.test".to_owned(), "id".to_owned());
        let mut framer = Framer::new(Limits::default());
        framer.buffer().extend_from_slice(text.as_bytes());
        let mut out = String::new();
        let mut step = Step::Continue;
        while step == Step::Continue
            && let Some(frame) = framer.next_frame().expect("well-formed")
        {
            step = machine.handle(&frame, &mut out);
        }
        (step, out)
    }

    #[test]
    fn rfc_6120_5_3_1_only_starttls_is_offered_and_it_is_required() {
        let (step, out) = answer(HEADER);
        assert_eq!(step, Step::Continue);
        let features = "<stream:features><starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'><required/></starttls></stream:features>";
        assert!(out.ends_with(features), "{out}");
        assert!(
            out.contains(" from='example.test' id='id' version='1.0' xml:lang='en'>"),
            "{out}"
        );
    }

    #[test]
    fn rfc_6120_5_4_2_starttls_is_granted() {
        let (step, out) = answer(&format!(
            "{HEADER}<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>"
        ));
        assert_eq!(step, Step::Proceed);
        assert!(
            out.ends_with("<proceed xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>"),
            "{out}"
        );
    }

    #[test]
    fn whatever_else_comes_ends_the_stream_with_its_condition() {
        let header = |from: &str, to: &str| HEADER.replace(from, to);
        for (text, condition) in [
            (
                header("jabber:client", "jabber:server"),
                "invalid-namespace",
            ),
            (header("example.test", "elsewhere.test"), "host-unknown"),
            (header(" to='example.test'", ""), "host-unknown"),
            (header(" version='1.0'", ""), "unsupported-version"),
            (header("1.0", "0.9"), "unsupported-version"),
            (header(" to=", " from='@' to="), "invalid-from"),
            (format!("{HEADER}<message/>"), "not-authorized"),
            (
                format!(
                    "{HEADER}<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>AGEAYg==</auth>"
                ),
                "not-authorized",
            ),
        ] {
            let (step, out) = answer(&text);
            assert_eq!(step, Step::Close, "{text}");
            assert!(
                out.contains(&format!("<stream:error><{condition} ")),
                "{text}: {out}"
            );
            assert_eq!(out.matches("<stream:stream ").count(), 1, "{out}");
            assert!(out.ends_with("</stream:error></stream:stream>"), "{out}");
        }
        let (step, out) = answer(&format!("{HEADER}</stream:stream>"));
        assert_eq!(step, Step::Close);
        assert!(out.ends_with("</stream:features></stream:stream>"), "{out}");
    }
}
