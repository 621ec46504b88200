//! The side of a connection that dialled: turns queued commands into frames, and frames into
//! answers.
//!
//! Everything lives in the connection's task, so requests need neither a lock nor tasks of their
//! own.

use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::Instant;
use xmpp_base::system::HashMap;

use super::connection::{Next, ProtocolViolation, Side};
use super::frame::{Failure, Frame, Header, Tag};
use super::heard::Heard;
use super::outbox::{Outbox, Outgoing};
use super::pipe::{Command, LinkError, Queued};
use super::round_trip::{PROBE, PROBE_PERIOD};
use crate::pauses::Pauses;

/// The state of one dialled connection.
pub(super) struct ClientSide {
    commands: mpsc::UnboundedReceiver<Queued>,
    pending: HashMap<u64, oneshot::Sender<Result<Bytes, LinkError>>>,
    next_id: u64,
    /// The open streams, at most one for each kind.
    streams: HashMap<u8, OpenStream>,
    heard: Arc<Heard>,
    probe: Probe,
}

/// The measurement of the round trip.
#[derive(Clone, Copy)]
enum Probe {
    Due(Instant),
    Sent {
        id: u64,
        at: Instant,
        pauses: Pauses,
    },
}

/// The task's end of an ordered stream; dropping it ends both ends of the caller.
struct OpenStream {
    id: u64,
    answers: mpsc::Sender<Bytes>,
    window: Arc<Semaphore>,
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        self.window.close();
    }
}

impl ClientSide {
    pub(super) fn new(commands: mpsc::UnboundedReceiver<Queued>, heard: Arc<Heard>) -> Self {
        heard.stalls().peer_answered(Instant::now());
        Self {
            commands,
            pending: HashMap::default(),
            next_id: 1,
            streams: HashMap::default(),
            heard,
            probe: Probe::Due(Instant::now()),
        }
    }

    /// The frame for a command, if it needs one. The command gives its share of the queue back.
    fn perform(&mut self, queued: Queued) -> Option<Outgoing> {
        match queued.take() {
            Command::Request { answer, .. } if answer.is_closed() => None,
            Command::Request {
                kind,
                parts,
                answer,
            } => {
                let id = self.next_id;
                self.next_id += 1;
                if self.pending.len() >= SWEEP_THRESHOLD {
                    self.sweep();
                }
                self.pending.insert(id, answer);
                Some(Outgoing::new(Header::new(Tag::Request, kind, id), parts))
            }
            Command::Message { kind, parts } => {
                Some(Outgoing::new(Header::new(Tag::Message, kind, 0), parts))
            }
            Command::Open {
                kind,
                id,
                answers,
                window,
            } => {
                let stream = OpenStream {
                    id,
                    answers,
                    window,
                };
                self.streams.insert(kind, stream);
                None
            }
            Command::Item { kind, id, parts } if self.has_stream(kind, id) => {
                Some(Outgoing::new(Header::new(Tag::Item, kind, id), parts))
            }
            Command::EndItems { kind, id } if self.has_stream(kind, id) => {
                Some(end_of_items(kind, id))
            }
            Command::Item { .. } | Command::EndItems { .. } => None,
        }
    }

    fn has_stream(&self, kind: u8, id: u64) -> bool {
        self.streams
            .get(&kind)
            .is_some_and(|stream| stream.id == id)
    }

    /// Forgets requests whose caller has gone.
    fn sweep(&mut self) {
        self.pending.retain(|_, answer| !answer.is_closed());
    }

    fn answer(&mut self, id: u64, result: Result<Bytes, LinkError>) {
        if let Probe::Sent {
            id: sent,
            at,
            pauses,
        } = self.probe
            && sent == id
        {
            let now = Instant::now();
            let hurries = if pauses.total(now).is_zero() {
                self.heard.stalls().peer_answered(now);
                self.heard.probes().add(now - at)
            } else {
                self.heard.stalls().discard_probe();
                self.heard.probes().add_paused(at, now)
            };
            self.probe = Probe::Due(if hurries { at } else { at + PROBE_PERIOD });
        }
        // If the id is unknown, the caller has given up. The caller of this one may have, too.
        if let Some(answer) = self.pending.remove(&id) {
            let _ = answer.send(result);
        }
    }

    fn answer_item(
        &mut self,
        Header { kind, id, .. }: Header,
        body: Bytes,
    ) -> Result<Option<Outgoing>, ProtocolViolation> {
        let Some(stream) = self.streams.get(&kind).filter(|stream| stream.id == id) else {
            return Ok(None);
        };
        match stream.answers.try_send(body) {
            Ok(()) => Ok(None),
            Err(mpsc::error::TrySendError::Full(_)) => Err(ProtocolViolation::Overrun),
            Err(mpsc::error::TrySendError::Closed(_)) => {
                self.streams.remove(&kind);
                Ok(Some(end_of_items(kind, id)))
            }
        }
    }
}

impl Side for ClientSide {
    fn take(&mut self, frame: Frame, outbox: &mut Outbox) -> Result<(), ProtocolViolation> {
        let header = frame.header;
        match header.tag {
            Tag::Answer => self.answer(header.id, Ok(frame.body)),
            Tag::Failed => self.answer(header.id, Err(failure(&frame.body))),
            Tag::Item => {
                if let Some(end) = self.answer_item(header, frame.body)? {
                    outbox.push(end);
                }
            }
            Tag::ItemEnd => {
                if self.has_stream(header.kind, header.id) {
                    self.streams.remove(&header.kind);
                }
            }
            tag => return Err(ProtocolViolation::Unexpected(tag)),
        }
        Ok(())
    }

    fn poll_next(&mut self, cx: &mut Context<'_>, may_write: bool) -> Poll<Next> {
        if !may_write {
            return Poll::Pending;
        }
        loop {
            let Some(command) = ready!(self.commands.poll_recv(cx)) else {
                return Poll::Ready(Next::Close);
            };
            if let Some(frame) = self.perform(command) {
                return Poll::Ready(Next::Write(frame));
            }
        }
    }

    fn try_next(&mut self) -> Option<Outgoing> {
        loop {
            let command = self.commands.try_recv().ok()?;
            if let Some(frame) = self.perform(command) {
                return Some(frame);
            }
        }
    }

    fn tick(&mut self, outbox: &mut Outbox) {
        let waited = self.pending.len();
        self.sweep();
        // A request may have timed out because the round trip has grown.
        let timed_out = self.pending.len() < waited;
        let at = Instant::now();
        if let Probe::Sent { pauses, .. } = &mut self.probe {
            pauses.tick(at);
        }

        if matches!(self.probe, Probe::Due(due) if due <= at || timed_out) {
            let id = self.next_id;
            self.next_id += 1;
            let pauses = Pauses::since(at);
            self.probe = Probe::Sent { id, at, pauses };
            self.heard.stalls().probe_sent(at);
            outbox.push(Outgoing::empty(Header::new(Tag::Request, PROBE, id)));
        }
    }

    fn close(&mut self) {
        self.commands.close();
    }
}

fn end_of_items(kind: u8, id: u64) -> Outgoing {
    Outgoing::empty(Header::new(Tag::ItemEnd, kind, id))
}

fn failure(body: &[u8]) -> LinkError {
    match body {
        [code] if *code == Failure::Busy as u8 => LinkError::Busy,
        [code] if *code == Failure::TooLarge as u8 => LinkError::TooLarge,
        _ => LinkError::Failed,
    }
}

/// If so many requests wait for an answer, those whose callers are gone are removed at once, not at
/// the next tick. It is twice the number that callers can have in flight, so at least half of them
/// are removed.
const SWEEP_THRESHOLD: usize = 2 * super::link::MAX_IN_FLIGHT;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_probe_counts_unless_this_node_was_paused() {
        let took = Duration::from_millis(600);
        for (ticks, expected) in [(6, Some(took)), (1, None)] {
            let heard = Arc::new(Heard::new());
            let mut side = ClientSide::new(mpsc::unbounded_channel().1, Arc::clone(&heard));

            for _ in 0..ticks {
                side.tick(&mut Outbox::default());
                tokio::time::advance(took / ticks).await;
            }
            side.answer(1, Ok(Bytes::new()));

            assert_eq!(heard.round_trip().map(|it| it.long), expected);
        }
    }
}
