//! XMPP in WebSocket messages (RFC 7395). Translates between them and the text of an ordinary
//! stream, so that the same machine serves browsers and other clients.
//!
//! | Stream | Message |
//! |---|---|
//! | `<stream:stream to='example.test' ...>` | `<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='example.test' .../>` |
//! | `</stream:stream>` | `<close xmlns='urn:ietf:params:xml:ns:xmpp-framing'/>` |
//! | an element | the same element, with the namespace declarations that it would inherit from the stream header |
//!
//! This module checks nothing: the translated text goes through the framer, like all input from a
//! client.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::sync::LazyLock;

use memchr::memmem::Finder;

use crate::framer::{Element, Frame, StreamHeader};
use crate::ns;
use crate::tag::{TagReader, checked, first_tag, namespace_in};
use crate::xml::{element, stream_header};

/// The text on a stream for a message of a client.
pub fn to_stream(message: &str) -> Cow<'_, str> {
    // Each message is a document of its own, and may begin like one (RFC 7395, 3.3.3).
    let declared = message
        .strip_prefix("<?xml ")
        .and_then(|it| it.split_once("?>"));
    let message = declared.map_or(message, |(_, rest)| rest);
    match framing(message) {
        Some("open") => Cow::Owned(header(message)),
        Some("close") => Cow::Borrowed("</stream:stream>"),
        _ => Cow::Borrowed(message),
    }
}

/// The name of an element of the framing itself.
fn framing(message: &str) -> Option<&str> {
    let reader = TagReader::new(first_tag(message.trim_start())).ok()?;
    let name = reader.name().local;
    // Most messages are stanzas, whose attributes need not be read here.
    if !matches!(name, "open" | "close") {
        return None;
    }
    let namespace = reader.find(|name| name.is("xmlns"))?;
    (namespace.value() == ns::FRAMING).then_some(name)
}

/// The stream header with the attributes of `<open/>` (RFC 7395, 3.4).
fn header(open: &str) -> String {
    let mut header = stream_header(ns::CLIENT);
    if let Ok(mut reader) = TagReader::new(first_tag(open.trim_start())) {
        while let Ok(Some(attribute)) = reader.next_attribute() {
            let name = match (attribute.name.prefix, attribute.name.local) {
                ("", "to") => "to",
                ("", "from") => "from",
                ("", "id") => "id",
                ("", "version") => "version",
                ("xml", "lang") => "xml:lang",
                _ => continue,
            };
            header = header.attr(name, attribute.value());
        }
    }
    header.start_tag()
}

/// The message for a part of the stream of a server.
pub fn from_stream(frame: &Frame) -> String {
    match frame {
        Frame::Open(header) => open(header),
        Frame::Element(element) => declared(element),
        Frame::Close => element("close").ns(ns::FRAMING).empty().into(),
    }
}

fn open(header: &StreamHeader) -> String {
    element("open")
        .ns(ns::FRAMING)
        .attr_if("from", header.from.as_ref())
        .attr_if("to", header.to.as_ref())
        .attr_if("id", header.id.as_ref())
        .attr_if("version", header.version.as_ref())
        .attr_if("xml:lang", header.lang.as_ref())
        .empty()
        .into()
}

/// The element with the namespace declarations that it had from the header (RFC 7395, 3.3.3).
fn declared(element: &Element) -> String {
    static PREFIX: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("stream:"));

    let text = checked(element.bytes());
    let lacks = |prefix| namespace_in(element.start_tag(), prefix).is_none();
    let mut declaration = String::new();
    if !element.has_prefix() && lacks("") {
        let _ = write!(declaration, " xmlns='{}'", ns::CLIENT);
    }
    // Senders may use this prefix too, and a browser gives up at one that is not declared.
    if PREFIX.find(text.as_bytes()).is_some() && lacks("stream") {
        let _ = write!(declaration, " xmlns:stream='{}'", ns::STREAMS);
    }
    let name_end = text
        .find([' ', '/', '>', '\t', '\r', '\n'])
        .unwrap_or(text.len());
    let (name, rest) = text.split_at(name_end);
    [name, &declaration, rest].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framer::{Framer, Limits};
    use crate::xml::stream_header;

    fn frames(text: &str) -> Vec<Frame> {
        let mut framer = Framer::new(Limits::default());
        framer.buffer().extend_from_slice(text.as_bytes());
        std::iter::from_fn(|| framer.next_frame().expect("good")).collect()
    }

    #[test]
    fn a_client_opens_and_closes_a_stream_by_messages() {
        let open = "\n<open xmlns=\"urn:ietf:params:xml:ns:xmpp-framing\" to=\"a'b.test\" version='1.0' xml:lang='en' x='y' />";
        let [Frame::Open(header), Frame::Close] =
            &frames(&format!("{}{}", to_stream(open), to_stream(CLOSE)))[..]
        else {
            panic!("a header and an end");
        };
        assert_eq!(header.to.as_deref(), Some("a'b.test"));
        assert_eq!(header.version.as_deref(), Some("1.0"));
        assert_eq!(header.lang.as_deref(), Some("en"));
        assert_eq!(header.content_ns, ns::CLIENT);
    }

    #[test]
    fn everything_else_is_passed_on_as_it_is() {
        for message in [
            "<message xmlns='jabber:client' to='a'><body>open</body></message>",
            "<open/>",
            "<open xmlns='jabber:client'/>",
            "<open xmlns='urn:ietf:params:xml:ns:xmpp-framing",
            "<",
            "",
            "\u{0}",
        ] {
            assert_eq!(to_stream(message), message);
        }
    }

    #[test]
    fn each_message_of_the_server_can_be_read_by_itself() {
        let stream = "<?xml version='1.0'?><stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' \
                      from='a.test' id='&lt;7' version='1.0' xml:lang='en'>\
                      <stream:features><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></stream:features>\
                      <success xmlns='urn:ietf:params:xml:ns:xmpp-sasl'/><presence/><iq id='1'/>\
                      <message><stream:x/></message></stream:stream>";
        let messages: Vec<String> = frames(stream).iter().map(from_stream).collect();
        assert_eq!(
            messages,
            [
                "<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' from='a.test' id='&lt;7' version='1.0' xml:lang='en'/>",
                "<stream:features xmlns:stream='http://etherx.jabber.org/streams'>\
                 <bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></stream:features>",
                "<success xmlns='urn:ietf:params:xml:ns:xmpp-sasl'/>",
                "<presence xmlns='jabber:client'/>",
                "<iq xmlns='jabber:client' id='1'/>",
                "<message xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'><stream:x/></message>",
                CLOSE,
            ]
        );
    }

    #[test]
    fn rfc_7395_3_3_3_a_message_may_begin_with_a_declaration() {
        let declared = |message| format!("<?xml version='1.0'?>{message}");
        assert_eq!(to_stream(&declared(CLOSE)), "</stream:stream>");
        assert_eq!(to_stream(&declared("<presence/>")), "<presence/>");
    }

    const CLOSE: &str = "<close xmlns='urn:ietf:params:xml:ns:xmpp-framing'/>";

    #[test]
    fn output_is_cut_as_the_strict_framer_cuts_it() {
        let stream = stream_header(ns::CLIENT).start_tag()
            + "<message><message a='/>'><b/>/></message><![CDATA[</message>]]></message>\
               <presence/> <iq><stream:x></stream:x ></iq></stream:stream>";
        let messages = |mut framer: Framer, size| {
            let mut all = Vec::new();
            for part in stream.as_bytes().chunks(size) {
                framer.buffer().extend_from_slice(part);
                while let Some(frame) = framer.next_frame().expect("well-formed") {
                    all.push(from_stream(&frame));
                }
            }
            all
        };

        let expected = messages(Framer::new(Limits::NONE), stream.len());
        assert_eq!(expected.len(), 5);
        for size in [1, 7, stream.len()] {
            assert_eq!(messages(Framer::for_output(), size), expected);
        }
    }
}
