//! Ends a stream because its node stops or drains.
//!
//! A peer with a resumable session sends its unacknowledged stanzas again, so its stream ends at once. Any other peer takes what it has
//! written for sent. So the node closes its own side, and *lingers*: it accepts stanzas until the peer closes too (RFC 6120, 4.4), and
//! writes nothing more.

use tokio::time::Instant;
use xmpp_core::error::{StreamCondition, StreamError};

use super::Connection;
use super::ending::linger_until;
use super::session::ServedSession;

impl Connection {
    /// Begins to end the stream, unless that has happened.
    pub(super) fn stop(&mut self) {
        if self.finished || self.lingers_since.is_some() {
            return;
        }

        let error = StreamError::new(StreamCondition::SystemShutdown);
        match &mut self.session {
            // Without a quorum, nothing more would be accepted.
            ServedSession::Bound(bound)
                if !bound.can_resume() && self.context.contact.is_open() =>
            {
                // What the peer confirms now is not sent to it again.
                if bound.confirmation.written() > bound.confirmation.confirmed() && !bound.enabling
                {
                    bound.ask_for_life(&self.context, self.start, &mut self.out);
                }

                bound.lingers = true;
                self.lingers_since = Some(Instant::now());
                let end = error.to_xml() + "</stream:stream>";
                self.out.bytes.extend_from_slice(end.as_bytes());
            }
            _ => self.close(error),
        }
    }

    /// When a lingering stream ends at the latest.
    pub(super) fn lingers_until(&self) -> Option<Instant> {
        self.lingers_since
            .map(|since| linger_until(since, self.heard_at))
    }
}
