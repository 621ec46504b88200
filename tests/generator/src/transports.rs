//! Reads stanzas as a stream does, and checks that output passes each transport.

use rxml::{Parse as _, WithOptions as _};
use xmpp_core::framer::{Element, Frame, FrameError, Framer, Limits};
use xmpp_core::ns;
use xmpp_core::stream::{bosh, websocket};
use xmpp_core::xml::stream_header;

/// Parses the only element of a text.
pub(crate) fn read(text: &str, limits: Limits) -> Result<Element, FrameError> {
    if text.len() > limits.max_stanza_bytes {
        return Err(FrameError::LimitExceeded("stanza is too long"));
    }
    let mut framer = Framer::new(limits).portable();
    framer
        .buffer()
        .extend_from_slice((stream_header(ns::CLIENT).start_tag() + text).as_bytes());
    framer.next_frame()?;
    match framer.next_frame()? {
        Some(Frame::Element(element)) if framer.is_empty() => Ok(element),
        _ => Err(FrameError::BadFormat),
    }
}

/// Checks a stanza that the server writes. WebSocket and `callbridge` frame it with
/// [`Limits::NONE`].
pub(crate) fn check(stanza: &str) {
    let element = read(stanza, Limits::NONE)
        .unwrap_or_else(|error| panic!("output cannot be framed: {error}: {stanza}"));
    assert_eq!(
        element.children().count(),
        element.child_count(),
        "children are lost: {stanza}"
    );
    let message = websocket::from_stream(&Frame::Element(element));
    check_document(&message);
    let body = bosh::response(format!("{stanza}<last/>").as_bytes());
    assert!(
        body.contains(&(message + "<last ")),
        "BOSH loses output: {stanza}"
    );
}

/// Checks a document with a parser that shares no code with the server.
pub(crate) fn check_document(text: &str) {
    let options = rxml::Options {
        max_token_length: text.len(),
        ..rxml::Options::default()
    };
    // rxml expects normalised line ends (XML 1.0, 2.11).
    let text = text.replace('\r', "\n");
    if let Err(error) =
        rxml::Parser::with_options(options).parse_all(&mut text.as_bytes(), true, drop)
    {
        panic!("output is not well-formed: {error:?}: {text}");
    }
}
