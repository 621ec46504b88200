//! An established link: writes the replicated queue of a route to its stream, and confirms what the
//! peer has received.
//!
//! A link never writes a stanza twice. It writes only while this node has contact with the leader,
//! because another node may otherwise have taken the route.
//!
//! A peer without XEP-0198 answers pings on a link of its own, which may be down while this one
//! works. So if the answers stay away, the stream is closed in order. The peer's closing tag then
//! proves that it has read everything (RFC 6120, 4.4), and nothing is sent again.
//!
//! Bounds: 64 KiB and one stanza in the write buffer. The peer may send twice as many bytes as it
//! receives and 1 KiB for each stanza, in bursts of up to 2 MiB. It may return as many errors as it
//! has received stanzas.

mod fair_queuing;
mod filling;

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, split};
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::Framer;
use xmpp_core::router::{LinkFailureKind, Session, ping_id};
use xmpp_core::stream::confirmation::Mode;
use xmpp_core::stream::handled_too_high;
use xmpp_core::stream::server::Dropped;
use xmpp_core::stream::server::outgoing::{
    InFlight, Negotiated, OutgoingError, OutgoingStream, Step,
};

use self::fair_queuing::FairQueuing;
use super::attachment::Attachment;
use super::negotiation::{CONNECTION_CLOSED, Stream, TOO_MUCH_DATA, next_step};
use crate::connection::{Outgoing, ReplyCompleter, receive};

/// How a link has ended.
#[derive(Debug)]
pub(super) enum End {
    /// The route no longer belongs to this link.
    Detached,
    /// The link was closed on purpose, or nothing was waiting for it.
    Closed,
    Failed(LinkFailureKind, String),
}

/// Why this side has sent its closing tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Closing {
    Idle,
    Stopping,
    Unanswered,
}

struct Link<'a> {
    attachment: &'a Attachment<'a>,
    negotiated: Negotiated,
    framer: Framer,
    machine: OutgoingStream,
    out: Outgoing,
    is_flushed: bool,
    in_flight: InFlight,
    queuing: FairQueuing,
    epoch: u32,
    start: Instant,
    /// The queue has more than was written.
    has_more: bool,
    /// The link was dialled with settings that have changed, so it closes as if its node stopped.
    is_outdated: bool,
    /// The link writes no further stanza, and closes when the others are confirmed.
    is_evicted: bool,
    /// The next stanza must wait until all earlier ones are confirmed.
    is_draining: bool,
    /// Exists while deferred replies are being delivered.
    completer: Option<Box<ReplyCompleter>>,
    /// The bytes that the peer may still send.
    allowance: usize,
    /// The errors that the peer may still return. Each becomes a command.
    returnable: usize,
    idle_at: Duration,
    /// With the time until which the peer may take to close too.
    closing: Option<(Closing, Duration)>,
    /// Writing has failed. The peer's last bytes may say why, and are read until this time.
    broken: Option<(io::Error, Duration)>,
}

/// Serves a link until it ends, and closes it when `outdated` returns or it is `evicted`. Also
/// returns the last position that was written.
pub(super) async fn serve(
    attachment: &Attachment<'_>,
    stream: Stream,
    negotiated: Negotiated,
    outdated: impl Future<Output = ()>,
    evicted: &CancellationToken,
) -> (End, u64) {
    let links = attachment.links;
    let state = |it: &Session| (it.epoch, it.queue.confirmed());
    let Some((epoch, confirmed)) = attachment.session(&links.applied.router()).map(state) else {
        return (End::Detached, 0);
    };

    let (mut reader, mut writer) = split(stream.socket);
    let mut link = Link {
        attachment,
        negotiated,
        framer: stream.framer,
        machine: stream.machine,
        out: Outgoing::default(),
        is_flushed: true,
        in_flight: InFlight::new(negotiated.mode, confirmed),
        queuing: FairQueuing::default(),
        epoch,
        start: Instant::now(),
        has_more: true,
        is_outdated: false,
        is_evicted: false,
        is_draining: false,
        completer: None,
        allowance: MAX_ALLOWANCE,
        returnable: 0,
        idle_at: IDLE_TIMEOUT,
        closing: None,
        broken: None,
    };

    let mut gate = links.contact.watch();
    let mut alarm = std::pin::pin!(sleep_until(link.start));
    let mut outdated = std::pin::pin!(outdated);
    let mut evicted = std::pin::pin!(evicted.cancelled());
    let end = loop {
        if let Err(end) = link.advance() {
            break end;
        }

        let deadline = link.start + link.deadline();
        // It is cheaper to wake up too early now and then than to move the timer for each stanza.
        if deadline < alarm.deadline() || alarm.is_elapsed() {
            alarm.as_mut().reset(deadline);
        }

        let writes = links.contact.is_open() && !link.is_sent() && link.broken.is_none();
        tokio::select! {
            read = receive(&mut reader, &mut link.framer) => if let Err(end) = link.count(read) {
                break end;
            },
            done = link.out.put(&mut writer), if writes => match done {
                Ok(is_flushed) => link.is_flushed = is_flushed,
                Err(error) => link.broken = Some((error, link.start.elapsed() + LINGER_TIMEOUT)),
            },
            () = attachment.signal.changed() => {}
            () = rows(&mut link.completer) => {}
            () = &mut outdated, if !link.is_outdated => link.is_outdated = true,
            () = &mut evicted, if !link.is_evicted => {
                link.is_evicted = true;
                link.in_flight.hurry();
            }
            _ = gate.changed() => {}
            () = &mut alarm => {}
        }
    };

    if !matches!(end, End::Detached) && links.contact.is_open() {
        let goodbye = async {
            while !link.out.put(&mut writer).await? {}
            writer.shutdown().await?;
            // Closing a socket with unread bytes would reset the connection.
            let mut rest = (&mut reader).take(MAX_ALLOWANCE as u64);
            tokio::io::copy(&mut rest, &mut tokio::io::sink()).await
        };
        let _ = timeout(LINGER_TIMEOUT, goodbye).await;
    }
    (end, link.in_flight.written())
}

/// Waits for the rows that a deferred reply needs, if there is one.
async fn rows(completer: &mut Option<Box<ReplyCompleter>>) {
    match completer {
        Some(completer) => completer.read().await,
        None => std::future::pending().await,
    }
}

impl Link<'_> {
    /// Does everything that needs no waiting.
    fn advance(&mut self) -> Result<(), End> {
        let now = self.start.elapsed();
        self.receive(now)?;
        if self.attachment.signal.take_change() || self.has_more {
            let attachment = self.attachment;
            let router = attachment.links.applied.router();
            let session = attachment.session(&router).ok_or(End::Detached)?;
            if session.queue.confirmed() > self.in_flight.written() {
                let detail = "the server answered a ping that was not sent";
                return Err(End::Failed(LinkFailureKind::Lost, detail.to_owned()));
            }
            self.in_flight.confirm(session.queue.confirmed(), now);
            if self.closing.is_none() && !self.is_evicted && attachment.links.contact.is_open() {
                self.fill_fairly(&router, session, now);
            }
            self.has_more = session.queue.end() > self.in_flight.written();
            self.completer.take_if(|_| !self.has_more);
        }
        self.tick(now)
    }

    /// Handles the frames that have arrived.
    fn receive(&mut self, now: Duration) -> Result<(), End> {
        let mut text = String::new();
        let mut confirmed = None;
        let result = loop {
            let fault = match next_step(&mut self.framer, &mut self.machine, &mut text) {
                None => break Ok(()),
                Some(Ok(Step::Acknowledged(h))) => match self.in_flight.acknowledged(h, now) {
                    Ok(position) => {
                        confirmed = position.or(confirmed);
                        continue;
                    }
                    Err(sent) => {
                        let error = handled_too_high(h, sent);
                        self.machine.close(Some(&error), &mut text);
                        OutgoingError::Invalid(error)
                    }
                },
                Some(Ok(Step::Closed)) if self.is_confirmed_by_closing() => {
                    confirmed = Some(self.in_flight.written());
                    break Err(End::Closed);
                }
                Some(Ok(Step::Closed)) => OutgoingError::Closed,
                Some(Ok(_)) => {
                    self.take_error();
                    continue;
                }
                Some(Err(fault)) => fault,
            };
            break Err(if fault.blames_stanza() && !self.in_flight.is_empty() {
                End::Failed(LinkFailureKind::Rejected, fault.to_string())
            } else {
                self.lost(&fault.to_string())
            });
        };

        self.out.bytes.extend_from_slice(text.as_bytes());
        if let Some(position) = confirmed {
            self.attachment.acknowledge(position);
        }
        result
    }

    /// Passes on the error for a stanza that the peer could not decode.
    fn take_error(&mut self) {
        match self.machine.take_returned() {
            None => {}
            Some(Ok(error)) if self.returnable > 0 => {
                self.returnable -= 1;
                self.attachment.pass_on(&error);
            }
            Some(Ok(_)) => self.attachment.dropped(Dropped::Unexpected),
            Some(Err(cause)) => self.attachment.dropped(cause),
        }
    }

    fn is_confirmed_by_closing(&self) -> bool {
        self.negotiated.mode == Mode::Plain && self.closing.is_some() && self.is_sent()
    }

    /// Appends a request for confirmation if one is due.
    fn ask(&mut self, now: Duration) {
        if self.in_flight.take_request(now) {
            let mut text = String::new();
            let id = || ping_id(self.epoch, self.in_flight.written());
            self.machine.ask(id, &mut text);
            self.out.bytes.extend_from_slice(text.as_bytes());
        }
    }

    fn tick(&mut self, now: Duration) -> Result<(), End> {
        if let Some((error, until)) = &self.broken {
            return if now >= *until {
                Err(self.lost(&error.to_string()))
            } else {
                Ok(())
            };
        }

        let is_stopping = self.is_outdated || self.attachment.links.is_shut();
        if let Some((reason, until)) = &mut self.closing {
            if is_stopping {
                *reason = Closing::Stopping;
                *until = (*until).min(now + CLOSE_TIMEOUT);
            }
            return if now >= *until {
                Err(self.lost("the server did not close the stream"))
            } else {
                Ok(())
            };
        }

        let is_unanswered = self.in_flight.timeout_at().is_some_and(|it| now >= it);
        if is_stopping {
            if self.negotiated.mode == Mode::Managed {
                self.in_flight.hurry();
                self.ask(now);
            }
            self.close(None);
            self.closing = Some((Closing::Stopping, now + CLOSE_TIMEOUT));
        } else if is_unanswered && self.negotiated.mode == Mode::Managed {
            self.close(Some(StreamCondition::ConnectionTimeout));
            return Err(self.lost("the server does not acknowledge stanzas"));
        } else if is_unanswered {
            self.close(None);
            let until = now + UNANSWERED_CLOSE_TIMEOUT + self.in_flight.time_to_drain();
            self.closing = Some((Closing::Unanswered, until));
        } else if (self.is_idle() && now >= self.idle_at)
            || (self.is_evicted && self.in_flight.is_empty())
        {
            self.close(None);
            self.closing = Some((Closing::Idle, now + CLOSE_TIMEOUT));
        } else {
            self.ask(now);
        }
        Ok(())
    }

    fn deadline(&self) -> Duration {
        match (&self.broken, self.closing) {
            (Some((_, until)), _) => *until,
            (None, Some((_, until))) => until,
            (None, None) => {
                let idle = self.is_idle().then_some(self.idle_at);
                let times = [
                    idle,
                    self.in_flight.next_request(),
                    self.in_flight.timeout_at(),
                ];
                let earliest = times.into_iter().flatten().min();
                earliest.unwrap_or_else(|| self.start.elapsed() + IDLE_TIMEOUT)
            }
        }
    }

    fn close(&mut self, condition: Option<StreamCondition>) {
        let error = condition.map(StreamError::new);
        let mut text = String::new();
        self.machine.close(error.as_ref(), &mut text);
        self.out.bytes.extend_from_slice(text.as_bytes());
    }

    /// Accounts for the result of a read.
    fn count(&mut self, read: io::Result<usize>) -> Result<(), End> {
        match read.map(|bytes| (bytes, self.allowance.checked_sub(bytes))) {
            Ok((0, _)) => return Err(self.lost(CONNECTION_CLOSED)),
            Ok((_, Some(rest))) => self.allowance = rest,
            Ok((_, None)) => {
                return Err(End::Failed(LinkFailureKind::Lost, TOO_MUCH_DATA.to_owned()));
            }
            // Many servers omit TLS's `close_notify`.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(self.lost(CONNECTION_CLOSED));
            }
            Err(error) => {
                // The peer may never have received the bytes, so this is no mere lack of answers.
                self.is_flushed = false;
                return Err(self.lost(&error.to_string()));
            }
        }
        Ok(())
    }

    /// The end of a link whose stream is over for this reason.
    fn lost(&self, detail: &str) -> End {
        match self.closing {
            _ if self.is_idle() => End::Closed,
            Some((Closing::Idle | Closing::Stopping, _)) => End::Closed,
            Some((Closing::Unanswered, _)) if self.is_sent() => {
                let detail = format!("the server does not answer pings; {detail}");
                End::Failed(LinkFailureKind::Unconfirmed, detail)
            }
            Some((Closing::Unanswered, _)) | None => {
                End::Failed(LinkFailureKind::Lost, detail.to_owned())
            }
        }
    }

    fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && !self.has_more
    }

    fn is_sent(&self) -> bool {
        self.out.is_empty() && self.is_flushed
    }
}

const MAX_ALLOWANCE: usize = 2 << 20;
/// What an error adds to the stanza that it quotes.
const ERROR_BYTES: usize = 1 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
const UNANSWERED_CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a link that has ended may still read and write.
const LINGER_TIMEOUT: Duration = Duration::from_millis(500);
