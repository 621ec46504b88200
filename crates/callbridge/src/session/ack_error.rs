//! The error for an acknowledgement of stanzas that were never sent.

use xmpp_protocol::ns;
use xmpp_protocol::xml::element;

/// The server acknowledged an impossible count (XEP-0198, 4; `handled-count-too-high`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "invalid acknowledgement: the server acknowledged {h} stanzas, but {sent} were sent and {before} were already acknowledged"
)]
pub struct AckError {
    /// The acknowledged count.
    pub h: u32,
    /// Number of the last stanza sent.
    pub sent: u32,
    /// The previously acknowledged count.
    pub before: u32,
}

impl AckError {
    /// The application-specific condition for the stream error.
    pub fn to_xml(&self) -> String {
        element("handled-count-too-high")
            .ns(ns::SM)
            .attr("h", self.h)
            .attr("send-count", self.sent)
            .empty()
            .into()
    }
}
