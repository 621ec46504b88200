//! The streams that remote servers open: one task for each, between its socket and this node's
//! proposals.
//!
//! These streams have no replicated state, so any node serves any of them. The machine of
//! `xmpp-core` decides, and a stanza counts as accepted when its request is applied.
//!
//! | Module | Contents |
//! |---|---|
//! | `handshake` | STARTTLS and the TLS handshake |
//! | `peer` | what the machine asks about the certificate and the policy; refusals |
//! | `intake` | prepares and proposes stanzas, and decides when reading pauses |
//! | `loss` | reports a stream that was cut, or whose server stops |
//! | `stopping` | when a stopping node closes a stream |
//! | `senders` | the streams and the rates of each remote domain |
//!
//! | Kept for a stream | Bound |
//! |---|---|
//! | input | one stanza of [`readable_bytes`] (64 KiB before the peer has authenticated) and one read |
//! | output | [`MAX_UNREAD_BYTES`] and one answer |
//! | stanzas that are not yet accepted | the window of a session |

mod handshake;
mod intake;
mod loss;
mod peer;
mod senders;
mod stopping;

use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite, split};
use tokio::time::{Instant, sleep_until, timeout};
use tracing::debug;
use xmpp_base::runtime::admission::Unauthenticated;
use xmpp_core::error::{StreamCondition, StreamError};
use xmpp_core::framer::Framer;
use xmpp_core::stream::server::Dropped;
use xmpp_core::stream::server::incoming::{Action, IncomingStream, Input, Settings};
use xmpp_replication::meter::LARGE_STANZA_BYTES;

pub use self::handshake::secure;
use self::intake::Intake;
use self::peer::Peer;
pub(crate) use self::senders::Capacity;
use self::senders::Eviction;
pub(super) use self::senders::Senders;
use super::Federation;
use crate::connection::{self, LINGER_TIMEOUT, Outgoing, StreamGate};

/// Prosody and ejabberd pass on stanzas of this size: twice their limit for clients, because
/// servers add to stanzas.
const USUAL_STANZA_BYTES: usize = 512 << 10;
/// This much of a stanza that cannot be read is searched for its addresses and its `id`.
const START_TAG_BYTES: usize = 64 << 10;
/// The task stops reading from a peer that leaves this many bytes of answers unread.
const MAX_UNREAD_BYTES: usize = 64 << 10;
/// A stream without a stanza is closed after this time. Prosody never closes one itself.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1800);
/// How long the end of a stream waits for the acceptance of its stanzas, and then for the peer.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(3);

/// Serves a stream inside TLS until it is over. `chain` is what the peer has shown in the
/// handshake, unverified. The peer must authenticate by `authenticate_by`, which releases the
/// permit `unauthenticated`.
pub async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    socket: S,
    chain: Vec<CertificateDer<'static>>,
    federation: Arc<Federation>,
    unauthenticated: Unauthenticated,
    authenticate_by: Instant,
) {
    let context = Arc::clone(&federation.context);
    let Some(machine) = machine(&federation, true) else {
        return;
    };

    let mut stream = Stream {
        machine,
        framer: Framer::for_server(context.limits.before_authentication()),
        actions: Vec::new(),
        out: Outgoing::default(),
        intake: Intake::new(Arc::clone(&federation)),
        peer: Peer::new(federation, chain, &unauthenticated),
        unauthenticated: Some(unauthenticated),
        ends_at: authenticate_by,
        last_stanza: None,
        stops_since: None,
        closed_at: None,
    };

    let (mut reader, mut writer) = split(socket);
    let slot = stream.intake.slot();
    let serving = async {
        stream.run(&mut reader, &mut writer).await;
        if stream.has_unread_input() {
            context.metrics.remote_dropped(Dropped::Unread);
        }

        let time_limit = context.contact.scaled_timeout(CLOSE_TIMEOUT);
        let accepted = stream.intake.finish(time_limit).await;
        stream.input(Input::Accepted(accepted));
        stream.machine.finish(&mut stream.actions);
        stream.perform();
        debug!(
            remote = stream.machine.remote(),
            accepted, "an incoming server stream has ended"
        );

        // A rejected peer keeps its permit, or it could fill all connections with streams that are
        // closing.
        let closing = connection::close(&mut reader, &mut writer, &mut stream.out, false);
        tokio::select! {
            biased;
            _ = timeout(CLOSE_TIMEOUT, closing) => {}
            () = connection::displaced(stream.unauthenticated.as_ref()) => {}
        }
    };

    tokio::select! {
        biased;
        () = serving => {}
        () = slot.aborted() => debug!("an evicted server stream was too slow to close"),
    }
}

/// There is none without the sealing key or without random numbers.
fn machine(federation: &Federation, is_secure: bool) -> Option<IncomingStream> {
    let settings = Settings {
        is_secure,
        max_stanza_bytes: accepted_bytes(federation),
        idle_seconds: IDLE_TIMEOUT.as_secs(),
        secret: federation.dialback()?,
    };
    Some(IncomingStream::new(settings, connection::stream_id().ok()?))
}

/// The longest stanza that is passed on. An administrator who has lowered `limits.max_stanza_bytes`
/// has lowered this too.
fn accepted_bytes(federation: &Federation) -> usize {
    match federation.context.limits.framer.max_stanza_bytes {
        lowered if lowered < USUAL_STANZA_BYTES / 2 => lowered,
        configured => configured.max(USUAL_STANZA_BYTES),
    }
}

/// The longest stanza that does not end its stream, which many users share.
fn readable_bytes(federation: &Federation) -> usize {
    USUAL_STANZA_BYTES.max(2 * accepted_bytes(federation))
}

struct Stream {
    machine: IncomingStream,
    framer: Framer,
    actions: Vec<Action>,
    out: Outgoing,
    intake: Intake,
    peer: Peer,
    unauthenticated: Option<Unauthenticated>,
    /// The end of the time to authenticate, to be idle, or to close, whichever applies.
    ends_at: Instant,
    last_stanza: Option<Instant>,
    /// When the node began to stop.
    stops_since: Option<Instant>,
    /// When the node closed its side.
    closed_at: Option<Instant>,
}

impl Stream {
    /// Reads and answers until the machine has ended.
    async fn run(
        &mut self,
        reader: &mut (impl AsyncRead + Unpin),
        writer: &mut (impl AsyncWrite + Unpin),
    ) {
        let context = Arc::clone(&self.peer.federation.context);
        let mut stream_gate = context.stream_gate.subscribe();
        let mut applied = context.applied.index();
        let mut policy = context.applied.federation_changes();
        stream_gate.mark_changed();
        self.peer.prepare().await;

        let mut flushed = true;
        let mut is_broken = false;
        let mut alarm = std::pin::pin!(sleep_until(self.ends_at));
        loop {
            let reading = self.advance();
            if self.machine.has_ended() {
                return;
            }

            // A peer may send its stanzas and close its socket at once. Its input is still read.
            if is_broken {
                self.out.bytes.clear();
            }
            let writing = !is_broken && (!flushed || !self.out.is_empty());

            // Each stanza postpones the deadline. It is cheaper to wake up too early than to move
            // the timer.
            let deadline = self.deadline();
            if deadline < alarm.deadline() || alarm.is_elapsed() {
                alarm.as_mut().reset(deadline);
            }

            let has_pending = self.intake.has_pending();
            let slot = self.intake.slot();
            tokio::select! {
                read = connection::receive(reader, &mut self.framer), if reading => match read {
                    Ok(0) | Err(_) => {
                        self.report_loss();
                        self.input(Input::Abort(None));
                    }
                    Ok(_) => self.wait_for_turn().await,
                },
                done = self.out.put(writer), if writing => match done {
                    Ok(all) => flushed = all,
                    Err(_) => is_broken = true,
                },
                _ = applied.changed(), if has_pending => {}
                () = self.intake.granted() => {}
                _ = stream_gate.changed() => {
                    if *stream_gate.borrow_and_update() == StreamGate::Shut {
                        self.stop();
                    }
                }
                _ = policy.changed() => {
                    if let Some(error) = self.peer.recheck(self.machine.pairs()).await {
                        // The server loses what it sends until the change is reverted.
                        self.report_loss();
                        self.input(Input::Abort(Some(error)));
                    }
                }
                eviction = slot.evicted() => self.evict(eviction),
                () = connection::displaced(self.unauthenticated.as_ref()) => {
                    self.peer.refuse_at_limit("streams");
                    self.close(Some(StreamCondition::ResourceConstraint.into()));
                }
                () = &mut alarm => self.tick(),
            }
        }
    }

    /// Handles the buffered frames, and proposes their stanzas. Returns whether the socket may be
    /// read.
    fn advance(&mut self) -> bool {
        if let Some(accepted) = self.intake.observe() {
            self.input(Input::Accepted(accepted));
        }

        let mut is_exhausted = false;
        let stanzas = self.intake.stanzas();
        while !is_exhausted && self.reads() {
            let before = self.framer.buffer().len();
            let next = self.framer.next_frame();
            self.intake.read(before - self.framer.buffer().len());
            match next {
                Ok(None) => is_exhausted = true,
                Ok(Some(frame)) => {
                    if loss::is_shutdown(&frame) {
                        self.report_loss();
                    }
                    self.input(Input::Frame(frame));
                }
                Err(error) => {
                    let error = error.into();
                    self.peer.faulted(self.machine.remote(), &error);
                    let input = match self.framer.buffer() {
                        read if read.len() > readable_bytes(&self.peer.federation) => {
                            Input::Overflow(read[..START_TAG_BYTES].to_vec(), error)
                        }
                        _ => Input::Abort(Some(error)),
                    };
                    self.input(input);
                }
            }
        }

        self.intake.submit();
        if self.intake.stanzas() > stanzas {
            self.heard_stanza();
        }
        // The socket is read only when no frame is left, or the buffer would grow.
        is_exhausted && self.reads()
    }

    fn heard_stanza(&mut self) {
        let now = Instant::now();
        self.last_stanza = Some(now);
        match (self.closed_at, self.stops_since) {
            (None, _) => self.ends_at = now + IDLE_TIMEOUT,
            (Some(_), Some(since)) => {
                self.ends_at = (now + LINGER_TIMEOUT).min(since + stopping::MAX_READING_TIME)
            }
            // A peer that is evicted must not keep its place by sending.
            (Some(_), None) => {}
        }
    }

    /// Whether an authenticated peer has sent more than was handled.
    fn has_unread_input(&mut self) -> bool {
        let rest = self.framer.buffer().trim_ascii();
        self.unauthenticated.is_none() && !matches!(rest, b"" | b"</stream:stream>")
    }

    fn reads(&self) -> bool {
        !self.machine.has_ended() && self.out.len() < MAX_UNREAD_BYTES && self.intake.reads()
    }

    /// Lets other tasks run before the input of an unauthenticated peer, or a large stanza, is
    /// parsed.
    async fn wait_for_turn(&mut self) {
        if let Some(unauthenticated) = &self.unauthenticated {
            return unauthenticated.step().await;
        }
        if self.framer.buffer().len() < LARGE_STANZA_BYTES {
            return;
        }
        let context = Arc::clone(&self.peer.federation.context);
        let mut applied = context.applied.index();
        let mut turn = std::pin::pin!(context.applied.meter().bulk.turn());
        loop {
            // Other streams may need the permits of what is accepted meanwhile.
            if let Some(accepted) = self.intake.observe() {
                self.input(Input::Accepted(accepted));
            }
            tokio::select! {
                () = &mut turn => return,
                _ = applied.changed(), if self.intake.has_pending() => {}
            }
        }
    }

    fn input(&mut self, input: Input) {
        self.machine.handle(input, &self.peer, &mut self.actions);
        self.perform();
    }

    fn perform(&mut self) {
        for action in self.actions.drain(..) {
            match action {
                Action::Submit {
                    pair,
                    stanza,
                    reject,
                } => self.intake.push(pair, stanza, reject),
                Action::Write(text) => self.out.bytes.extend_from_slice(text.as_bytes()),
                Action::Restart => self.framer.reset(),
                Action::Authenticated(pair) => {
                    self.peer.authenticated(&pair);
                    self.intake.add(pair);
                    self.framer
                        .allow_stanzas_of(readable_bytes(&self.peer.federation));
                    if self.unauthenticated.take().is_some() {
                        self.ends_at = Instant::now() + IDLE_TIMEOUT;
                    }
                }
                Action::Dropped(cause) => {
                    self.peer.federation.context.metrics.remote_dropped(cause);
                }
                Action::Refused(pair, refusal) => self.peer.refused(&pair, &refusal),
                Action::Faulted(error) => self.peer.faulted(self.machine.remote(), &error),
                // Only the machine before TLS asks for that.
                Action::StartTls(_) => {}
            }
        }
    }

    fn evict(&mut self, eviction: Eviction) {
        match eviction {
            Eviction::Domain => {
                self.peer.refuse_at_limit("streams_per_domain");
                let error = StreamError::new(StreamCondition::Conflict);
                self.close(Some(
                    error.with_text("your domain has opened too many streams"),
                ));
            }
            // As for an idle stream: the peer connects again for its next stanza, and bounces
            // nothing.
            Eviction::Node => {
                self.peer.refuse_at_limit("streams");
                self.close(None);
            }
        }
    }

    fn close(&mut self, error: Option<StreamError>) {
        if self.closed_at.is_none() {
            let now = Instant::now();
            self.closed_at = Some(now);
            self.ends_at = now + LINGER_TIMEOUT;
            self.input(Input::Close(error));
        }
    }

    /// When the certificate of an authenticated peer expires.
    fn expires(&self) -> Option<Instant> {
        let is_open = self.unauthenticated.is_none() && self.closed_at.is_none();
        self.peer.expires.filter(|_| is_open)
    }

    fn deadline(&self) -> Instant {
        [self.intake.waits_until(), self.expires(), self.stops_at()]
            .into_iter()
            .flatten()
            .fold(self.ends_at, Instant::min)
    }

    fn tick(&mut self) {
        let now = Instant::now();
        self.intake.tick(now);
        if self.stops_at().is_some_and(|it| it <= now) {
            self.close(Some(StreamCondition::SystemShutdown.into()));
        } else if self.expires().is_some_and(|it| it <= now) {
            // A peer with a new certificate connects again (RFC 6120, 13.7.2.3).
            let error = StreamError::new(StreamCondition::Reset);
            self.close(Some(error.with_text("your certificate has expired")));
        } else if self.ends_at <= now && self.closed_at.is_some() {
            self.input(Input::Abort(None));
        } else if self.ends_at <= now {
            let timeout = StreamError::new(StreamCondition::ConnectionTimeout)
                .with_text("the stream was not authenticated in time");
            self.close(self.unauthenticated.is_some().then_some(timeout));
        }
    }
}
