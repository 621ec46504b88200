//! Streams between servers (RFC 6120), and what their two directions share.
//!
//! A stream carries stanzas in one direction only, from the server that opened it. Both directions
//! require TLS with a verified certificate.
//!
//! | Module | Contents |
//! |---|---|
//! | [`incoming`] | a stream that a remote server has opened |
//! | `outgoing` | a stream that this server has opened |
//! | `dialback` | the keys of dialback (XEP-0185) |
//!
//! [`Framer::for_server`](crate::framer::Framer::for_server) reads these streams, and
//! [`RoutedStanza::write_to_server`](crate::stanza::RoutedStanza::write_to_server) writes their
//! stanzas.

mod dialback;
pub mod incoming;
pub mod outgoing;

use std::borrow::Cow;

use idna::uts46::{AsciiDenyList, DnsLength, Hyphens, Uts46};

pub use self::dialback::DialbackSecret;
use crate::jid::Jid;
use crate::ns;
use crate::xml::stream_header;

/// The ALPN identifier of direct TLS (XEP-0368, 3).
pub const ALPN: &[u8] = b"xmpp-server";

/// Why something that a server has sent, or should get, is not passed on, although its sender gets
/// no error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dropped {
    /// A stanza is invalid or exceeds a limit, and may not be answered.
    Unanswerable,
    /// An answer is invalid or exceeds a limit, so its recipient gets an error instead.
    Replaced,
    /// An element on an outgoing stream is no error for a stanza of that stream.
    Unexpected,
    /// An incoming stream has ended before all of its input was handled. This counts once for the
    /// stream.
    Unread,
}

impl Dropped {
    /// All causes.
    pub const ALL: [Self; 4] = [
        Self::Unanswerable,
        Self::Replaced,
        Self::Unexpected,
        Self::Unread,
    ];

    /// The label in metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Unanswerable => "unanswerable",
            Self::Replaced => "replaced",
            Self::Unexpected => "unexpected",
            Self::Unread => "unread",
        }
    }
}

/// The XML declaration and the header of a stream. Only the receiving server sends an `id`.
pub fn header(from: Option<&str>, to: Option<&str>, id: Option<&str>) -> String {
    stream_header(ns::SERVER)
        .attr("xmlns:db", ns::DIALBACK)
        .attr_if("from", from)
        .attr_if("to", to)
        .attr_if("id", id)
        .attr("version", "1.0")
        .attr("xml:lang", "en")
        .document_start()
}

/// The normalised domain in an attribute of a header or of dialback; `None` unless the text is a
/// JID with only a domainpart.
pub fn domain(text: &str) -> Option<String> {
    let jid = Jid::parse(text).ok()?;
    (jid.as_str() == jid.domain()).then(|| jid.domain().to_owned())
}

/// A normalised domain as DNS, SNI and certificates have it: with A-labels in place of U-labels
/// (RFC 5890).
pub fn ascii_name(domain: &str) -> Option<Cow<'_, str>> {
    let name = Uts46::new().to_ascii(
        domain.as_bytes(),
        AsciiDenyList::URL,
        Hyphens::CheckFirstLast,
        DnsLength::Verify,
    );
    name.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_an_internationalised_name_are_one_domain() {
        for written in ["XN--BCHER-KVA.test.", "Bücher.test"] {
            let domain = domain(written).expect("a domain");
            assert_eq!(domain, "bücher.test");
            assert_eq!(ascii_name(&domain).as_deref(), Some("xn--bcher-kva.test"));
        }
        assert_eq!(ascii_name("[::1]"), None);
        assert_eq!(
            ["", "ann@a.test", "a.test/r", "a b"].map(domain),
            [const { None }; 4]
        );
    }
}
