//! Ends a stream because its node stops or drains.
//!
//! A peer with a resumable session sends its unacknowledged stanzas again, so its stream ends at
//! once. Any other peer assumes that what it has written has arrived, so the node takes two steps:
//!
//! 1. It reads the peer's backlog. Once the peer is told, it connects elsewhere, and its new stream
//!    takes the session from this one.
//! 2. It closes its own side, and *lingers*: it accepts stanzas until the peer closes too (RFC
//!    6120, 4.4), and writes nothing more.
//!
//! All peers of a floating address wait for the last stream, so a client gets less time than a
//! bridge, unless its messages wait for an approval hook. Those that the hook cannot judge within
//! [`MAX_HOOK_TIMEOUT`] are refused, and their errors are written in the first step.

use std::time::Duration;

use tokio::io::AsyncRead;
use tokio::time::{Instant, timeout};
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::modules::applications::approval::hook_for;

use super::session::ServedSession;
use super::{Connection, LINGER_TIMEOUT, receive};

/// The backlog is read when no input arrives for this long.
const QUIET_PERIOD: Duration = Duration::from_millis(2);
/// The time for the backlog of a bridge. With [`LINGER_TIMEOUT`], it fits into the default
/// `timing.stop_timeout`.
const BRIDGE_BACKLOG_TIMEOUT: Duration = Duration::from_secs(6);
const CLIENT_BACKLOG_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest timeout of a hook. It leaves a second of [`BRIDGE_BACKLOG_TIMEOUT`] for the errors.
const MAX_HOOK_TIMEOUT: Duration = Duration::from_secs(5);

/// How far the stop of a stream has come.
#[derive(Debug, Clone, Copy)]
pub(super) struct Stop {
    /// The end of the first step, at the latest.
    close_by: Instant,
    /// In the second step, the time of our closing tag or of the last stanza since.
    heard_at: Option<Instant>,
}

impl Stop {
    /// When the present step ends at the latest.
    pub(super) fn deadline(&self) -> Instant {
        match self.heard_at {
            None => self.close_by,
            Some(heard_at) => heard_at.min(self.close_by) + LINGER_TIMEOUT,
        }
    }

    pub(super) fn heard_stanza(&mut self) {
        self.heard_at = self.heard_at.map(|_| Instant::now());
    }
}

impl Connection {
    /// Begins to end the stream, unless that has happened.
    pub(super) fn stop(&mut self) {
        if self.finished || self.stop.is_some() {
            return;
        }

        match &mut self.session {
            // Without a quorum, nothing more would be accepted.
            ServedSession::Bound(bound)
                if !bound.can_resume() && self.context.contact.is_open() =>
            {
                let router = self.context.applied.router();
                let timeout = hook_for(&router, &bound.name).map(|(_, hook)| hook.timeout());
                drop(router);
                let time = match bound.name.local() {
                    Some(_) if timeout.is_none() => CLIENT_BACKLOG_TIMEOUT,
                    _ => BRIDGE_BACKLOG_TIMEOUT,
                };
                bound.is_stopping = true;
                bound.judges_until =
                    timeout.map(|it| Instant::now() + MAX_HOOK_TIMEOUT.saturating_sub(it));
                self.stop = Some(Stop {
                    close_by: Instant::now() + time,
                    heard_at: None,
                });
            }
            _ => self.close(StreamError::new(StreamCondition::SystemShutdown)),
        }
    }

    pub(super) fn reads_backlog(&self) -> bool {
        self.stop.is_some() && !self.lingers() && !self.owes_errors()
    }

    /// Whether refusals of an approval hook may still be on their way to the peer.
    fn owes_errors(&self) -> bool {
        matches!(&self.session, ServedSession::Bound(it) if it.judges_until.is_some()
            && (!it.window.is_empty() || !self.out.is_empty()))
    }

    /// Whether the node has closed its side, and only reads.
    pub(super) fn lingers(&self) -> bool {
        self.stop.is_some_and(|it| it.heard_at.is_some())
    }

    /// Reads a part of the backlog, or begins to linger if there is none. Returns false if the
    /// connection has ended.
    pub(super) async fn read_backlog(&mut self, reader: &mut (impl AsyncRead + Unpin)) -> bool {
        match timeout(QUIET_PERIOD, receive(reader, &mut self.framer)).await {
            Ok(Ok(0) | Err(_)) => return false,
            Ok(Ok(_)) => self.heard(),
            Err(_) => self.linger(),
        }
        true
    }

    /// Ends the step whose time is over.
    pub(super) fn tick_stop(&mut self, now: Instant) {
        if self.stop.is_some_and(|it| it.deadline() <= now) {
            if self.lingers() {
                self.finished = true;
            } else {
                self.linger();
            }
        }
    }

    fn linger(&mut self) {
        if self.finished {
            return;
        }
        let (Some(stop), ServedSession::Bound(bound)) = (&mut self.stop, &mut self.session) else {
            return;
        };

        bound.judges_until = None;
        // What the peer confirms now is not sent to it again.
        if bound.confirmation.written() > bound.confirmation.confirmed() && !bound.enabling {
            bound.send_probe(&self.context, self.start, &mut self.out);
        }

        stop.heard_at = Some(Instant::now());
        let end = StreamError::new(StreamCondition::SystemShutdown).to_xml() + "</stream:stream>";
        self.out.bytes.extend_from_slice(end.as_bytes());
    }
}
