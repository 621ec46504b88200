//! Runs one bound stream: reads and writes at the same time, with many stanzas per call.
//!
//! The directions are independent: a server that does not read stops only our writing, and an
//! application that does not receive stops only our reading. Bounds: [`READ_BYTES`] bytes per read,
//! [`WRITE_BYTES`] prepared bytes, [`MAX_PENDING_STANZAS`] stanzas between framer and inbox.

use std::collections::VecDeque;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use xmpp_protocol::framer::{Element, Frame, Framer};
use xmpp_protocol::ns;
use xmpp_protocol::stanza::Kind;

use crate::bridge::{Incoming, Shared};
use crate::config::Confirmation;
use crate::connect::{Connection, count as acknowledged_count, now, stream_error};
use crate::error::Failure;
use crate::session::{Receipt, Session};
use crate::status::count;

/// State that outlives a connection.
pub(crate) struct BridgeState {
    pub(crate) session: Session,
    /// Received stanzas that are not handed over yet.
    pub(crate) pending: VecDeque<Incoming>,
    pub(crate) inbox: mpsc::Sender<Incoming>,
    pub(crate) confirmation: Confirmation,
    pub(crate) confirmed: watch::Receiver<Option<Receipt>>,
    /// Requests from before the registration of the stream are ignored.
    pub(crate) anew: watch::Receiver<()>,
    pub(crate) shared: Arc<Shared>,
}

/// How the stream of a connection ended.
pub(crate) enum Ending {
    /// The bridge stopped, and all stanzas are accepted.
    Stopped,
    /// The bridge left to choose a server again.
    Left,
    /// The stream was lost.
    Lost(Failure),
}

/// Runs a bound stream until it ends.
pub(crate) async fn run(connection: Connection, state: &mut BridgeState) -> Ending {
    let (mut reader, mut writer) = tokio::io::split(connection.io);
    let mut framer = connection.framer;
    let mut out = BytesMut::with_capacity(2 * WRITE_BYTES);
    let ending = drive(&mut reader, &mut writer, &mut framer, &mut out, state).await;
    state.session.lost();
    match ending {
        Ok(ending) => {
            let _ = tokio::time::timeout(FAREWELL_TIMEOUT, writer.shutdown()).await;
            ending
        }
        Err(failure) => {
            // An error can only be sent between two stanzas. The closing tag is left out, since it
            // would end the session that the next connection resumes (XEP-0198, 5).
            if let Some(error) = failure.to_stream_error().filter(|_| out.is_empty()) {
                let told = async {
                    writer.write_all(error.to_xml().as_bytes()).await?;
                    writer.shutdown().await
                };
                let _ = tokio::time::timeout(FAREWELL_TIMEOUT, told).await;
            }
            Ending::Lost(failure)
        }
    }
}

async fn drive(
    reader: &mut (impl tokio::io::AsyncRead + Unpin),
    writer: &mut (impl AsyncWrite + Unpin),
    framer: &mut Framer,
    out: &mut BytesMut,
    state: &mut BridgeState,
) -> Result<Ending, Failure> {
    let shared = state.shared.clone();
    let mut anew = state.anew.clone();
    let inbox = state.inbox.clone();
    let mut confirmed = state.confirmed.clone();
    confirmed.mark_changed();
    let mut timer = pin!(tokio::time::sleep(Duration::ZERO));
    let mut flushed = true;
    let mut closing = false;
    loop {
        let closed = loop {
            let closed = receive(framer, state, closing)?;
            let full = state.pending.len() >= MAX_PENDING_STANZAS;
            state.hand_over();
            // Complete stanzas left in the framer would otherwise wait for the next event.
            if closed || !full || state.pending.len() >= MAX_PENDING_STANZAS {
                break closed;
            }
        };
        if closed {
            return if closing {
                Ok(Ending::Stopped)
            } else {
                Err(Failure::Closed)
            };
        }
        if state.confirmation == Confirmation::Explicit
            && confirmed.has_changed().unwrap_or(false)
            && let Some(receipt) = *confirmed.borrow_and_update()
        {
            state.session.confirm(receipt, now());
        }
        if !closing {
            shared.outbox.take(|stanza| state.session.push(stanza));
            let nothing_left = state.session.unaccepted() == 0;
            if shared.stop.is_cancelled() {
                state.session.hasten();
            }
            if out.len() < WRITE_BYTES {
                let written = state.session.fill(out, 2 * WRITE_BYTES, now());
                count(&shared.tally.written, written as u64);
            }
            if shared.stop.is_cancelled() && nothing_left {
                out.extend_from_slice(b"</stream:stream>");
                closing = true;
                timer.as_mut().reset(Instant::now() + CLOSING_TIMEOUT);
            }
        }
        if !closing && let Some(deadline) = state.session.deadline() {
            let deadline = Instant::from_std(deadline);
            // Resetting the timer is expensive, and one that fires early does no harm.
            if deadline < timer.deadline() || timer.is_elapsed() {
                timer.as_mut().reset(deadline);
            }
        }
        let reading = closing || state.pending.len() < MAX_PENDING_STANZAS;
        let timed = closing || state.session.deadline().is_some();
        if framer.buffer().capacity() - framer.buffer().len() < READ_BYTES / 4 {
            framer.buffer().reserve(READ_BYTES);
        }
        tokio::select! {
            read = reader.read_buf(framer.buffer()), if reading => match read? {
                0 if closing => return Ok(Ending::Stopped),
                0 => return Err(Failure::Closed),
                _ => state.session.heard(now()),
            },
            wrote = write_some(writer, out), if !out.is_empty() || !flushed => {
                let wrote = wrote?;
                flushed = wrote == 0;
                state.accepting(|session| session.left(wrote));
            }
            permit = inbox.reserve(), if !state.pending.is_empty() => match permit {
                Ok(permit) => state.hand_over_by(permit),
                Err(_) => state.discard(),
            },
            () = shared.outbox.work(), if !closing => (),
            Ok(()) = confirmed.changed(), if state.confirmation == Confirmation::Explicit => {
                confirmed.mark_changed();
            }
            () = &mut timer, if timed => {
                if closing {
                    return Ok(Ending::Stopped);
                }
                if !reading {
                    state.session.heard(now());
                } else if state.session.is_silent(now()) {
                    // This process may have been suspended. Then data has arrived meanwhile.
                    tokio::select! {
                        biased;
                        read = reader.read_buf(framer.buffer()) => match read? {
                            0 => return Err(Failure::Closed),
                            _ => state.session.heard(now()),
                        },
                        () = std::future::ready(()) => return Err(Failure::Silent),
                    }
                }
            }
            // The closing tag is left out, since it would end the session (XEP-0198, 5).
            Ok(()) = anew.changed(), if !closing => return Ok(Ending::Left),
            () = shared.stop.cancelled(), if !closing && !shared.stop.is_cancelled() => (),
        }
    }
}

/// Processes all complete frames. Returns `true` if the server closed the stream.
fn receive(framer: &mut Framer, state: &mut BridgeState, closing: bool) -> Result<bool, Failure> {
    while state.pending.len() < MAX_PENDING_STANZAS {
        match framer.next_frame()? {
            None => return Ok(false),
            Some(Frame::Close) => return Ok(true),
            Some(Frame::Open(_)) => return Err(Failure::Unexpected("second stream header")),
            Some(Frame::Element(element)) => receive_element(element, state, closing)?,
        }
    }
    Ok(false)
}

fn receive_element(
    element: Element,
    state: &mut BridgeState,
    closing: bool,
) -> Result<(), Failure> {
    if element.is("a", ns::SM) {
        let h = acknowledged_count(&element).ok_or(Failure::Unexpected(
            "the acknowledgement has no h attribute",
        ))?;
        return state
            .accepting(|session| session.acknowledged(h))
            .map(|_| ())
            .map_err(Failure::from);
    }
    if element.is("r", ns::SM) {
        state.session.asked();
        return Ok(());
    }
    if let Some(failure) = stream_error(&element) {
        return Err(failure);
    }
    let Some(kind) = stanza_kind(&element) else {
        tracing::debug!(
            name = element.name(),
            namespace = element.ns(),
            "ignored an element that is not a stanza"
        );
        return Ok(());
    };
    // Stanzas after our closing tag can no longer be acknowledged. The server will answer them.
    if closing {
        return Ok(());
    }
    match state.session.received() {
        None => count(&state.shared.tally.repeats, 1),
        Some(receipt) => {
            count(&state.shared.tally.received, 1);
            state.pending.push_back(Incoming {
                kind,
                receipt,
                element,
            });
        }
    }
    Ok(())
}

fn stanza_kind(element: &Element) -> Option<Kind> {
    if element.ns() != ns::COMPONENT_ACCEPT {
        return None;
    }
    match element.name() {
        "message" => Some(Kind::Message),
        "presence" => Some(Kind::Presence),
        "iq" => Some(Kind::Iq),
        _ => None,
    }
}

impl BridgeState {
    /// Runs `act` and reports newly accepted stanzas to the outbox.
    pub(crate) fn accepting<T>(&mut self, act: impl FnOnce(&mut Session) -> T) -> T {
        let stanzas = self.session.unaccepted();
        let bytes = self.session.unaccepted_bytes();
        let result = act(&mut self.session);
        let stanzas = stanzas - self.session.unaccepted();
        let bytes = bytes - self.session.unaccepted_bytes();
        self.shared.outbox.accept(stanzas, bytes);
        result
    }

    /// Drops stanzas of earlier sessions, which the server has answered.
    pub(crate) fn drop_void(&mut self) {
        let session = &self.session;
        self.pending
            .retain(|incoming| session.is_current(incoming.receipt));
    }

    /// Hands over as many stanzas as the inbox has space for.
    fn hand_over(&mut self) {
        let capacity = self.pending.len().min(self.inbox.capacity());
        if capacity == 0 {
            return;
        }
        let inbox = self.inbox.clone();
        match inbox.try_reserve_many(capacity) {
            Ok(permits) => {
                let mut last = None;
                for (permit, incoming) in permits.zip(self.pending.drain(..capacity)) {
                    last = Some(incoming.receipt);
                    permit.send(incoming);
                }
                self.handed_over(last);
            }
            Err(mpsc::error::TrySendError::Closed(())) => self.discard(),
            Err(mpsc::error::TrySendError::Full(())) => (),
        }
    }

    fn hand_over_by(&mut self, permit: mpsc::Permit<'_, Incoming>) {
        if let Some(incoming) = self.pending.pop_front() {
            let receipt = incoming.receipt;
            permit.send(incoming);
            self.handed_over(Some(receipt));
        }
    }

    /// Discards the pending stanzas, since the application dropped its receiver. With explicit
    /// confirmation they stay unconfirmed, and the server keeps them for the next session.
    fn discard(&mut self) {
        let last = self.pending.back().map(|incoming| incoming.receipt);
        self.pending.clear();
        self.handed_over(last);
    }

    fn handed_over(&mut self, last: Option<Receipt>) {
        if self.confirmation == Confirmation::OnHandover
            && let Some(last) = last
        {
            self.session.confirm(last, now());
        }
    }
}

/// Writes some of `out`, or flushes when it is empty. Cancel safe.
async fn write_some(
    writer: &mut (impl AsyncWrite + Unpin),
    out: &mut BytesMut,
) -> io::Result<usize> {
    if !out.has_remaining() {
        return writer.flush().await.map(|()| 0);
    }
    match writer.write_buf(out).await? {
        0 => Err(io::ErrorKind::WriteZero.into()),
        count => Ok(count),
    }
}

/// Buffer space for one read, in bytes.
const READ_BYTES: usize = 64 * 1024;
/// More stanzas are prepared while fewer bytes than this wait to be written.
const WRITE_BYTES: usize = 32 * 1024;
/// The most received stanzas that wait for space in the inbox. Then reading stops.
const MAX_PENDING_STANZAS: usize = 512;
/// The longest wait for the answer to our closing tag.
const CLOSING_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest time for writing a last error.
const FAREWELL_TIMEOUT: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests;
