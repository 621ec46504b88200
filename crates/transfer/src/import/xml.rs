//! Checks the XML of an import by the rules of a stream and the limits of stored data, so that
//! clients can read all that is stored.

use xmpp_core::framer::{Element, Frame, Framer, Limits};
use xmpp_core::jid::{Jid, JidError};
use xmpp_core::ns;
use xmpp_core::stanza::{Kind, Stanza};
use xmpp_core::xml::stream_header;
use xmpp_node_api::wire_text::import as reasons;

use super::repair;

/// Reads an address by the rules of its domain: see [`xmpp_core::router::Router::parse_jid`].
pub(super) type Parse = dyn Fn(&str) -> Result<Jid, JidError> + Send;

/// Parses the only element of a text.
pub(super) fn element(text: &str) -> Result<Element, String> {
    let mut framer = Framer::new(Limits::STORED).portable();
    framer
        .buffer()
        .extend_from_slice(stream_header(ns::CLIENT).start_tag().as_bytes());
    framer.buffer().extend_from_slice(text.trim().as_bytes());
    let text = text.trim();
    if text.len() > Limits::STORED.max_stanza_bytes {
        return Err("its XML is longer than 1 MiB".to_owned());
    }
    match framer.next_frame().and_then(|_| framer.next_frame()) {
        Ok(Some(Frame::Element(element))) if framer.is_empty() => Ok(element),
        Ok(_) => Err(reasons::NOT_ONE_ELEMENT.to_owned()),
        Err(error) => Err(format!("{}: {error}", reasons::RESTRICTED_XML)),
    }
}

/// Checks that a text is one element, and returns it. The declaration of `stream` that an export
/// has added is removed, so the text is stored as it was before.
pub(super) fn checked(text: &str) -> Result<String, String> {
    let text = text.trim();
    let (name, rest) = text.split_at(text.find([' ', '>', '\t', '\r', '\n']).unwrap_or_default());
    // Inside a stanza, where a client has stored it, this name begins no stream.
    if !name.ends_with(":stream") {
        element(text)?;
    } else if element(&format!("<x>{text}</x>"))?.child_count() != 1 {
        return Err(reasons::NOT_ONE_ELEMENT.to_owned());
    }

    let added = format!(" xmlns:stream='{}'", ns::STREAMS);
    Ok([name, rest.strip_prefix(&added).unwrap_or(rest)].concat())
}

/// A stanza of this kind, without the `<stanza-id/>`s in the name of `ids_of`. Invalid
/// resourceparts are repaired.
pub(super) fn stanza(
    parse: &Parse,
    text: &str,
    kind: Kind,
    ids_of: &str,
) -> Result<Stanza, String> {
    let element = element(text)?;
    let parsed = Stanza::parse(&element, None, ns::CLIENT, ids_of)
        .ok()
        .flatten();
    let mut stanza = parsed
        .filter(|it| it.kind == kind)
        .ok_or_else(|| reasons::WRONG_STANZA_KIND.fill(kind))?;
    for (name, jid, fault) in [
        ("from", &mut stanza.from, &mut stanza.from_error),
        ("to", &mut stanza.to, &mut stanza.to_error),
    ] {
        let Some(text) = element.attribute(name) else {
            continue;
        };
        let read = parse(&text).or_else(|fault| {
            repair::address(parse, &text)
                .ok_or_else(|| format!("{}: {fault}", reasons::INVALID_STANZA_ADDRESS))
        });
        (*jid, *fault) = (Some(read?), None);
    }
    Ok(stanza)
}

/// Checks that XML can have a text.
pub(super) fn text(text: &str) -> Result<(), String> {
    if text.chars().all(allows) {
        Ok(())
    } else {
        Err(reasons::INVALID_CHARACTER.to_owned())
    }
}

/// Whether XML can have a character.
pub(super) const fn allows(it: char) -> bool {
    matches!(it, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..)
}

pub(super) fn jid(parse: &Parse, text: &str) -> Result<Jid, String> {
    parse(text).map_err(|fault| format!("an address is not valid (RFC 7622): {fault}"))
}
