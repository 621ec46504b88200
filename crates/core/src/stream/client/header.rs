//! Stream headers of clients and the answers to them (RFC 6120, 4.7).

use crate::error::{StreamCondition, StreamError};
use crate::framer::StreamHeader;
use crate::jid::Jid;
use crate::ns;
use crate::xml::stream_header;

/// Checks the header of a client, and returns its `from`.
///
/// # Errors
/// A [`StreamError`] that ends the stream.
pub(crate) fn check(header: &StreamHeader, domain: &str) -> Result<Option<Jid>, StreamError> {
    let fail = |condition| Err(StreamError::new(condition));
    if header.content_ns != ns::CLIENT {
        return fail(StreamCondition::InvalidNamespace);
    }
    if header.foreign_prefixes {
        return Err(StreamError::new(StreamCondition::BadNamespacePrefix)
            .with_text("namespace prefixes used in a stanza must be declared in that stanza"));
    }

    let to = header.to.as_deref().and_then(|to| Jid::parse(to).ok());
    if to.is_none_or(|to| to.as_str() != domain) {
        return fail(StreamCondition::HostUnknown);
    }

    let major = header
        .version
        .as_deref()
        .and_then(|version| version.split_once('.'));
    let major = major.and_then(|(major, _)| major.parse::<u32>().ok());
    if major.is_none_or(|major| major < 1) {
        return fail(StreamCondition::UnsupportedVersion);
    }

    match header.from.as_deref().map(Jid::parse) {
        None => Ok(None),
        Some(Ok(from)) => Ok(Some(from)),
        Some(Err(_)) => fail(StreamCondition::InvalidFrom),
    }
}

/// The header of the server. `to` is the `from` of the client's header.
pub(crate) fn write(domain: &str, id: &str, to: Option<&Jid>) -> String {
    let header = stream_header(ns::CLIENT)
        .attr("from", domain)
        .attr_if("to", to);
    header
        .attr("id", id)
        .attr("version", "1.0")
        .attr("xml:lang", "en")
        .document_start()
}
