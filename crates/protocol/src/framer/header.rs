//! The stream header and the XML declaration before it (RFC 6120, 4.7, 4.8, 11.5, 11.6).

use std::sync::Arc;

use super::FrameError;
use crate::check::{Checker, Header, Span};
use crate::ns;
use crate::tag::{Name, TagReader, checked};
use crate::text::is_space;

/// The attributes of a stream header, unescaped (RFC 6120, 4.7).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StreamHeader {
    /// The default namespace; empty if there is none. The framer does not check it.
    pub content_ns: String,
    /// The domain that the peer wants to talk to.
    pub to: Option<String>,
    /// The address that the peer claims to have.
    pub from: Option<String>,
    /// The id of the stream. Only headers of servers have one.
    pub id: Option<String>,
    /// The protocol version, for example `1.0`.
    pub version: Option<String>,
    /// `xml:lang`, if it is a valid language tag (RFC 5646). Stanzas inherit it.
    pub lang: Option<String>,
    /// Whether a component asks for XEP-0198, or a server grants it:
    /// `{urn:xmppcluster:management:0}management` is `1` or `true`.
    pub management: bool,
    /// Whether the header declares prefixes other than `stream`, `xml`, `db`, and those for our
    /// management namespace. Elements that use such a prefix are refused in any case.
    pub foreign_prefixes: bool,
}

/// Reads the header `bytes[span]`, which has already been checked as a start tag.
///
/// # Errors
/// `InvalidNamespace`, `BadNamespacePrefix`, or `BadFormat` if it is no `<stream:stream>`.
pub(super) fn read(
    checker: &Checker,
    root_ns: &str,
    bytes: &[u8],
    span: Span,
) -> Result<(StreamHeader, Header), FrameError> {
    let mut reader = TagReader::new(checked(span.of(bytes)))?;
    let Name { prefix, local } = reader.name();
    if root_ns != ns::STREAMS {
        return Err(FrameError::InvalidNamespace);
    }
    if prefix != "stream" {
        return Err(FrameError::BadNamespacePrefix);
    }
    if local != "stream" {
        return Err(FrameError::BadFormat);
    }

    let mut header = StreamHeader::default();
    let mut others = Vec::new();
    let mut dialback = None;
    while let Some(attribute) = reader.next_attribute()? {
        let value = attribute.value().into_owned();
        let name = attribute.name;
        match (name.prefix, name.local) {
            ("", "xmlns") => header.content_ns = value,
            ("", "to") => header.to = Some(value),
            ("", "from") => header.from = Some(value),
            ("", "id") => header.id = Some(value),
            ("", "version") => header.version = Some(value),
            ("xml", "lang") => header.lang = Some(value).filter(|value| is_language(value)),
            ("xmlns", "stream" | "xml") => {}
            ("xmlns", prefix) => {
                let known = value == ns::MANAGEMENT || prefix == "db" && value == ns::DIALBACK;
                header.foreign_prefixes |= !known;
                others.push(prefix.into());
                if value == ns::DIALBACK {
                    dialback = Some(prefix.into());
                }
            }
            (_, "management") if checker.attribute_ns(name, bytes) == ns::MANAGEMENT => {
                header.management = value == "1" || value == "true";
            }
            _ => {}
        }
    }

    let default = Arc::from(header.content_ns.as_str());
    Ok((
        header,
        Header {
            default,
            stream: true,
            others,
            dialback,
        },
    ))
}

/// Checks an XML declaration: version 1.0, and UTF-8 if an encoding is named (RFC 6120, 11.5,
/// 11.6).
///
/// # Errors
/// `UnsupportedEncoding` for another encoding, else `NotWellFormed`.
pub(super) fn check_declaration(bytes: &[u8]) -> Result<(), FrameError> {
    const MALFORMED: FrameError = FrameError::NotWellFormed("XML declaration");
    let text = str::from_utf8(bytes).map_err(|_| FrameError::UnsupportedEncoding)?;
    let mut rest = text
        .strip_prefix("<?xml")
        .and_then(|rest| rest.strip_suffix("?>"))
        .ok_or(MALFORMED)?;

    let mut seen = 0;
    while let Some((name, value, after)) = pseudo_attribute(rest) {
        // The version is required, and the order is fixed (XML 1.0, 2.8).
        let position = match name {
            "version" if value == "1.0" => 1,
            "encoding" if value.eq_ignore_ascii_case("utf-8") => 2,
            "encoding" if is_encoding_name(value) => return Err(FrameError::UnsupportedEncoding),
            "standalone" if value == "yes" || value == "no" => 3,
            _ => return Err(MALFORMED),
        };
        if position <= seen || seen == 0 && position != 1 {
            return Err(MALFORMED);
        }
        seen = position;
        rest = after;
    }

    if seen == 0 || !rest.bytes().all(is_space) {
        return Err(MALFORMED);
    }
    Ok(())
}

/// Splits `text` after its first pseudo-attribute: space, name, equals sign and quoted value.
/// Returns name, value and the rest.
fn pseudo_attribute(text: &str) -> Option<(&str, &str, &str)> {
    let space = |c: char| c.is_ascii() && is_space(c as u8);
    let trimmed = text.trim_start_matches(space);
    if trimmed.len() == text.len() {
        return None;
    }
    let (name, rest) = trimmed.split_once('=')?;
    let rest = rest.trim_start_matches(space);
    let quote = rest.chars().next().filter(|c| matches!(c, '\'' | '"'))?;
    let (value, rest) = rest[1..].split_once(quote)?;
    Some((name.trim_end_matches(space), value, rest))
}

/// Whether this is a language tag of RFC 5646. Longer tags need not be supported (4.4.1).
fn is_language(value: &str) -> bool {
    let subtag = |part: &str| {
        (1..=8).contains(&part.len()) && part.bytes().all(|byte| byte.is_ascii_alphanumeric())
    };
    value.len() <= 35 && value.split('-').all(subtag)
}

/// `EncName` (XML 1.0, 4.3.3).
fn is_encoding_name(value: &str) -> bool {
    value.starts_with(|c: char| c.is_ascii_alphabetic())
        && value
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-'))
}
