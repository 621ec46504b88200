//! One established connection: reads and writes at the same time, keeps the connection alive, and
//! closes it in order.
//!
//! One task runs [`drive`] for each connection. A [`Side`] knows what frames mean: `client` for
//! connections that we dialled, `service` for those that we accepted.
//!
//! Bounds: [`WRITE_BYTES`](super::WRITE_BYTES) and one frame are gathered for a write. Nothing is
//! read while [`PAUSE_READING_BYTES`] wait to be written, or while the side is stalled.

use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_rustls::TlsStream;
use tokio_util::sync::CancellationToken;
use xmpp_base::runtime::ticks;
use xmpp_base::warn;

use super::Settings;
use super::event::DownReason;
use super::frame::{Decoder, Frame, FrameError, Header, MAX_HELLO_BYTES, Tag};
use super::heard::Heard;
use super::hello::Hello;
use super::outbox::{Outbox, Outgoing};
use super::socket::TcpStream;

/// Reading pauses while so much waits to be written, since the answers to further frames would add
/// to it.
pub const PAUSE_READING_BYTES: usize = 1024 * 1024;

/// Time for writing the rest and the `bye` frame, and for the other side to close in turn; and two
/// round trips.
pub const CLOSE_TIMEOUT: Duration = Duration::from_millis(250);

/// A connection is broken if the peer has used only its other ones for so long. That is three
/// missed pings.
const BROKEN_AFTER: Duration = Duration::from_secs(1);

/// One side of a connection. It knows what frames mean.
pub(super) trait Side {
    /// Takes one frame. It is called only while the side is not stalled. Frames that it answers
    /// with at once go into `outbox`.
    fn take(&mut self, frame: Frame, outbox: &mut Outbox) -> Result<(), ProtocolViolation>;

    /// Whether `take` must wait.
    fn stalled(&self) -> bool {
        false
    }

    /// The next step. It is a frame only if `may_write`. The end of a stall is always reported.
    fn poll_next(&mut self, cx: &mut Context<'_>, may_write: bool) -> Poll<Next>;

    /// A frame that is ready now, for the write that is being gathered.
    fn try_next(&mut self) -> Option<Outgoing>;

    /// The connection closes on purpose. The side accepts nothing new. Frames that `try_next` still
    /// returns are written if there is time.
    fn close(&mut self);

    /// Called about every [`Settings::ping_after`]. A frame that it puts into `outbox` takes the
    /// place of a ping.
    fn tick(&mut self, _outbox: &mut Outbox) {}
}

/// The next step of a side.
pub(super) enum Next {
    /// Write this frame.
    Write(Outgoing),
    /// Frames may be taken again.
    Unstalled,
    /// Nobody needs this connection any more.
    Close,
}

/// The peer broke the protocol, so its connection is closed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProtocolViolation {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("unexpected frame {0:?}")]
    Unexpected(Tag),
    #[error("the peer sent more responses than there were requests on a stream")]
    Overrun,
}

/// A connection on which both sides accepted each other.
pub(super) struct Opened {
    pub(super) stream: TlsStream<TcpStream>,
    /// May already hold frames that came right behind the hello.
    pub(super) decoder: Decoder,
    /// The peer.
    pub(super) hello: Arc<Hello>,
    /// Our own hello; the one that we sent to this peer is marked as seen. If our cluster id
    /// changes later, the connection ends, unless the peer gave that id already.
    pub(super) local: watch::Receiver<Arc<Hello>>,
}

/// The things that a connection shares with the rest of the node.
pub(super) struct Shared<'a> {
    pub(super) settings: &'a Settings,
    pub(super) heard: &'a Heard,
    pub(super) stop: &'a CancellationToken,
}

/// Runs a connection to its end and says why it ended.
pub(super) async fn drive<S: Side>(opened: Opened, side: &mut S, shared: Shared<'_>) -> DownReason {
    let Opened {
        stream,
        decoder,
        hello,
        local,
    } = opened;
    let (reader, writer) = tokio::io::split(stream);
    let now = Instant::now();
    let mut connection = Connection {
        reader,
        writer,
        decoder,
        local,
        outbox: Outbox::default(),
        write_failed: false,
        last_write: now,
        read: now,
        seemed_silent: false,
    };
    shared.heard.touch(now);

    match connection.run(side, &shared, &hello).await {
        End::Peer(reason) => reason,
        End::ProtocolViolation(violation) => {
            warn!(peer = %hello.name, fault = %violation, "closing a peer connection");
            DownReason::Closed
        }
        End::Local => {
            // A peer that does not read within this time gets no more.
            let _ = timeout(CLOSE_TIMEOUT + shared.heard.slack(), connection.close(side)).await;
            DownReason::Bye
        }
    }
}

/// When to send a ping if nothing else is written. It may be early, so that all connections send
/// theirs together.
///
/// The peer needs to hear this node often, but on any connection: `told` is the last write on all
/// of them.
fn ping_due(last_write: Instant, told: Instant, settings: &Settings) -> Instant {
    let half = settings.ping_after / 2;
    ticks::last_before(
        (told.max(last_write) + 2 * half).min(last_write + 6 * half),
        half,
    )
}

/// Whether to give up a connection that has been `quiet` for so long. `alive` is the time for which
/// the peer has been heard without a break. Only a peer that may be paused needs the configured
/// time.
fn is_silent(quiet: Duration, alive: Duration, settings: &Settings) -> bool {
    quiet >= settings.silent_after || quiet.min(alive) >= BROKEN_AFTER
}

enum End {
    /// The peer ended it, or the socket did.
    Peer(DownReason),
    /// The peer broke the protocol.
    ProtocolViolation(ProtocolViolation),
    /// We end it.
    Local,
}

struct Connection {
    reader: ReadHalf<TlsStream<TcpStream>>,
    writer: WriteHalf<TlsStream<TcpStream>>,
    decoder: Decoder,
    local: watch::Receiver<Arc<Hello>>,
    outbox: Outbox,
    /// A write failed. Reading goes on for one keep-alive period, as a `bye` may still be on its
    /// way to us.
    write_failed: bool,
    last_write: Instant,
    read: Instant,
    /// The peer seemed silent at the last check. It counts as silent only at the second check,
    /// since the reason may be a pause of our own process.
    seemed_silent: bool,
}

impl Connection {
    async fn run<S: Side>(&mut self, side: &mut S, shared: &Shared<'_>, hello: &Hello) -> End {
        let mut timer = std::pin::pin!(sleep_until(ping_due(
            self.last_write,
            self.last_write,
            shared.settings
        )));

        // The peer has accepted this node by its cluster id. If that changes to anything but the
        // peer's own, the connection must end.
        let mut local = self.local.clone();
        let mut unwanted = std::pin::pin!(shared.stop.run_until_cancelled(async {
            while local.changed().await.is_ok() && local.borrow().cluster_id == hello.cluster_id {}
        }));

        loop {
            // The decoder may hold frames from behind the hello, or from before a stall, which no
            // read would announce.
            if let Err(end) = self.take_frames(side) {
                return end;
            }

            // Not reading is the backpressure: TCP then slows the peer down.
            let may_read = !side.stalled() && self.outbox.size() < PAUSE_READING_BYTES;
            let may_write = self.outbox.has_capacity() && !self.write_failed;
            let writing = !self.outbox.is_done() && !self.write_failed;
            tokio::select! {
                count = self.reader.read_buf(self.decoder.buffer()), if may_read => match count {
                    Ok(0) | Err(_) => return End::Peer(DownReason::Closed),
                    Ok(_) => {
                        self.read = Instant::now();
                        self.seemed_silent = false;
                        shared.heard.touch(self.read);
                    }
                },
                written = self.outbox.write_once(&mut self.writer), if writing => {
                    // A failed write does not end the connection yet. A `bye` may still wait to be
                    // read, and it tells a planned stop from a crash.
                    self.write_failed = written.is_err();
                    self.last_write = Instant::now();
                    shared.heard.tell(self.last_write);
                }
                next = poll_fn(|cx| side.poll_next(cx, may_write)) => match next {
                    Next::Write(frame) => {
                        self.outbox.push(frame);
                        self.gather(side);
                    }
                    // The time of the stall was no silence of the peer.
                    Next::Unstalled => self.read = Instant::now(),
                    Next::Close => return End::Local,
                },
                () = timer.as_mut() => {
                    side.tick(&mut self.outbox);
                    let now = Instant::now();
                    if self.is_over(now, may_read, shared) {
                        // The reason matters: only a closed connection starts a fast failover.
                        return End::Peer(if self.write_failed {
                            DownReason::Closed
                        } else {
                            DownReason::Silent
                        });
                    }

                    let mut due = ping_due(self.last_write, shared.heard.last_write(), shared.settings);
                    if due <= now {
                        // Frames that wait to be written show just as well that this node is alive.
                        if self.outbox.is_empty() {
                            self.outbox.push(Outgoing::empty(Header::bare(Tag::Ping)));
                        }
                        due = ping_due(now, now, shared.settings);
                    }
                    timer.as_mut().reset(due);
                }
                _ = unwanted.as_mut() => return End::Local,
            }
        }
    }

    /// Hands all whole frames at hand to the side.
    fn take_frames<S: Side>(&mut self, side: &mut S) -> Result<(), End> {
        while !side.stalled() && self.outbox.size() < PAUSE_READING_BYTES {
            let Some(frame) = self
                .decoder
                .next_frame()
                .map_err(|violation| End::ProtocolViolation(violation.into()))?
            else {
                break;
            };
            match frame.header.tag {
                Tag::Ping => {}
                Tag::Bye => return Err(End::Peer(DownReason::Bye)),
                Tag::Refused => {
                    let text = &frame.body[..frame.body.len().min(MAX_HELLO_BYTES)];
                    let reason = String::from_utf8_lossy(text).into_owned();
                    return Err(End::Peer(DownReason::Refused(reason)));
                }
                _ => side
                    .take(frame, &mut self.outbox)
                    .map_err(End::ProtocolViolation)?,
            }
        }
        Ok(())
    }

    /// Takes what else is ready, so that one write carries it.
    fn gather<S: Side>(&mut self, side: &mut S) {
        while self.outbox.has_capacity()
            && let Some(frame) = side.try_next()
        {
            self.outbox.push(frame);
        }
    }

    fn is_over(&mut self, now: Instant, may_read: bool, shared: &Shared<'_>) -> bool {
        if !may_read {
            // We do not read, so this is no silence of the peer.
            self.read = now;
            self.seemed_silent = false;
        }

        let quiet = (now - self.read).saturating_sub(shared.heard.slack());
        let silent = is_silent(quiet, shared.heard.unbroken(now), shared.settings);
        let over = self.write_failed || (silent && self.seemed_silent);
        self.seemed_silent = silent;
        over
    }

    /// Writes ready frames for half of the time, then `bye`, and waits until the other side closes.
    /// If we closed first and had unread input, TCP would reset the connection, and the `bye`
    /// could be lost.
    async fn close<S: Side>(&mut self, side: &mut S) -> io::Result<()> {
        side.close();
        if let Ok(written) = timeout(CLOSE_TIMEOUT / 2, self.drain(side)).await {
            written?;
        }

        self.outbox.push(Outgoing::empty(Header::bare(Tag::Bye)));
        while !self.outbox.is_empty() {
            self.outbox.write_once(&mut self.writer).await?;
        }

        self.writer.shutdown().await?;
        let mut sink = [0; 4096];
        while self.reader.read(&mut sink).await? > 0 {}
        Ok(())
    }

    async fn drain<S: Side>(&mut self, side: &mut S) -> io::Result<()> {
        loop {
            self.gather(side);
            if self.outbox.is_empty() {
                return Ok(());
            }
            self.outbox.write_once(&mut self.writer).await?;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_timeout_protects_a_paused_peer_but_no_broken_connection() {
        let seconds = Duration::from_secs;
        let settings = Settings {
            silent_after: seconds(20),
            ..Settings::default()
        };
        for (quiet, alive, expected) in [(19, 0, false), (20, 0, true), (1, 9, true), (0, 9, false)]
        {
            assert_eq!(
                is_silent(seconds(quiet), seconds(alive), &settings),
                expected
            );
        }
    }

    #[test]
    fn another_connection_to_the_peer_puts_a_ping_off_but_not_for_long() {
        let ms = Duration::from_millis;
        let last_write = ticks::last_before(Instant::now() + ms(60_000), ms(50));
        let due =
            |told| ping_due(last_write, last_write + ms(told), &Settings::default()) - last_write;
        assert_eq!(
            [0, 49, 50, 150, 290].map(due),
            [100, 100, 150, 250, 300].map(ms)
        );
    }
}
