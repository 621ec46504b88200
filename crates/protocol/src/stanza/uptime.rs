//! Requests for the uptime of the server (XEP-0012, 5).
//!
//! The uptime is that of the sender's node. As for relays, the node writes it into the request, and
//! `apply` sends it back.

use super::{Kind, Stanza};
use crate::ns;
use crate::xml::element;

impl Stanza {
    /// Writes the answer into a request for the uptime that is sent to `domain`. `seconds` is
    /// called only for such a request.
    pub fn fill_in_uptime(&mut self, domain: &str, seconds: impl FnOnce() -> u64) {
        let is_request = self.kind == Kind::Iq
            && self.to.as_ref().is_some_and(|to| to.as_str() == domain)
            && self.to_routed().has_child("query", ns::LAST_ACTIVITY);
        if is_request {
            let answer = element("query").ns(ns::LAST_ACTIVITY);
            let answer = answer.attr("seconds", seconds()).empty();
            self.replace_payload(answer);
        }
    }
}
