//! Chooses the moment at which a stopping node closes the stream of a remote server.
//!
//! No server sends a stanza again that crosses the closing tag, except for another cluster. Prosody
//! bounces what is unacknowledged, and ejabberd drops what it routes while it handles the tag. So
//! the node closes an idle stream at once, and a busy one right after a stanza, when the next one
//! is farthest away.

use std::ops::RangeInclusive;
use std::time::Duration;

use tokio::time::Instant;
use xmpp_core::error::StreamCondition;

use super::Stream;

/// A stream that has had no stanza for this long is idle.
const IDLE_AFTER: Duration = Duration::from_secs(1);
/// Until then, the node is busy with its other streams and with its leadership, and sees stanzas
/// late.
const SETTLING_TIME: Duration = Duration::from_millis(250);
/// The time after a stanza that is used. A stanza that follows earlier belongs to the same burst.
const PAUSE: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_millis(4);
/// The longest wait for a pause.
const PAUSE_TIMEOUT: Duration = Duration::from_millis(1500);
/// A server that keeps sending is read for this long. All peers of a floating address wait
/// meanwhile.
pub(super) const MAX_READING_TIME: Duration = Duration::from_secs(5);

impl Stream {
    /// Begins to end the stream, because the node stops or has no quorum.
    pub(super) fn stop(&mut self) {
        if self.peer.federation.context.contact.is_open() {
            self.stops_since.get_or_insert_with(Instant::now);
            self.intake.lift_rate_limits();
        } else {
            self.close(Some(StreamCondition::SystemShutdown.into()));
        }
    }

    /// When a stopping node closes the stream, as far as it knows now.
    pub(super) fn stops_at(&self) -> Option<Instant> {
        let since = self.stops_since.filter(|_| self.closed_at.is_none())?;
        // With XEP-0198, the best moment is the first at which everything can be acknowledged.
        let is_managed = self.machine.is_managed();
        if is_managed && !self.intake.has_pending() {
            return Some(since);
        }

        let stopping = Stopping {
            since,
            last_stanza: self.last_stanza,
            is_unacknowledged: is_managed,
        };
        Some(stopping.close_at(Instant::now()))
    }
}

/// What a stopping node knows about a stream.
struct Stopping {
    /// When the node began to stop.
    since: Instant,
    last_stanza: Option<Instant>,
    /// Whether the peer waits for the acknowledgement of a stanza.
    is_unacknowledged: bool,
}

impl Stopping {
    /// When to close the stream, unless another stanza arrives.
    fn close_at(&self, now: Instant) -> Instant {
        let latest = self.since + PAUSE_TIMEOUT;
        let is_usable = |last| last >= self.since + SETTLING_TIME && now <= last + *PAUSE.end();
        let pause = match self.last_stanza {
            _ if self.is_unacknowledged => latest,
            None => self.since,
            Some(last) if is_usable(last) => last + *PAUSE.start(),
            Some(last) => last + IDLE_AFTER,
        };
        pause.clamp(self.since, latest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_closed_in_a_pause_but_not_late() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        for (last, is_unacknowledged, now, expected) in [
            (None, false, 5000, 5000),
            (Some(1000), false, 5000, 5000),
            (Some(4900), false, 5000, 5900),
            (Some(5010), false, 5010, 6010),
            (Some(5300), false, 5300, 5301),
            (Some(5300), false, 5305, 6300),
            (Some(5300), true, 5300, 6500),
            (Some(6500), false, 6500, 6500),
        ] {
            let stopping = Stopping {
                since: at(5000),
                last_stanza: last.map(at),
                is_unacknowledged,
            };
            assert_eq!(stopping.close_at(at(now)), at(expected), "{last:?}, {now}");
        }
    }
}
