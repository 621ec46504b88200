//! The client side of an acknowledged session (XEP-0198), which may last over several connections.
//!
//! It has neither a socket nor a clock (`now` is an argument). It keeps every stanza until the
//! server has accepted it, writes each once per connection and in order, and counts the stanzas
//! that the application has processed.
//!
//! | State | Input | Does |
//! |---|---|---|
//! | no connection | [`enabled`](Session::enabled) | counts begin at 0; everything held is written anew |
//! | no connection | [`resumed`](Session::resumed)`(h)` | forgets what `h` covers; the rest is written again; as many received stanzas as we hold unconfirmed come again and are dropped |
//! | no connection | [`resume_failed`](Session::resume_failed)`(h)` | forgets what `h` covers; `enabled` follows |
//! | no connection | [`plain`](Session::plain) | a stanza counts as accepted when its last byte is written |
//! | connected | [`acknowledged`](Session::acknowledged)`(h)` | forgets what `h` covers |
//! | connected | [`asked`](Session::asked) | the next [`fill`](Session::fill) answers with `<a/>` |
//! | connected | [`lost`](Session::lost) | keeps what was not accepted |
//!
//! Invariants: `written <= held`; a stanza is written at most once between two of `enabled`,
//! `resumed`, `plain`; `told <= confirmed <= received` (all mod 2^32). Callers limit the number of
//! held stanzas, see [`Window`](crate::Window).

mod ack_error;
mod up;

use std::collections::VecDeque;
use std::time::Instant;

use bytes::{BufMut, Bytes, BytesMut};
use xmpp_protocol::ns;
use xmpp_protocol::xml::element;

pub use self::ack_error::AckError;
use self::up::Up;
use crate::config::Timing;

/// Counters, and the stanzas that are not accepted yet.
#[derive(Debug)]
pub struct Session {
    timing: Timing,
    stream: Stream,
    /// Unaccepted stanzas. The first has number `acked + 1`.
    held: VecDeque<Bytes>,
    held_bytes: usize,
    /// Number of stanzas in `held` that were written to the present stream.
    written: usize,
    /// In plain streams, the written bytes of the first held stanza.
    left: usize,
    acked: u32,
    previd: Option<Box<str>>,
    generation: u32,
    received: u32,
    confirmed: u32,
    told: u32,
    /// Number of received stanzas that the server repeats after a resumption.
    repeats: u32,
}

impl Session {
    /// Creates a session that no server knows.
    pub fn new(timing: Timing) -> Self {
        Self {
            timing,
            stream: Stream::Down,
            held: VecDeque::new(),
            held_bytes: 0,
            written: 0,
            left: 0,
            acked: 0,
            previd: None,
            generation: 0,
            received: 0,
            confirmed: 0,
            told: 0,
            repeats: 0,
        }
    }

    /// The request to the server after the authentication.
    pub fn opening(&self) -> Opening<'_> {
        match &self.previd {
            Some(previd) => Opening::Resume {
                previd,
                h: self.confirmed,
            },
            None => Opening::Enable,
        }
    }

    /// Begins a new session, with an `id` if it can be resumed. Receipts of the previous one become
    /// void.
    pub fn enabled(&mut self, id: Option<&str>, now: Instant) {
        self.previd = id.map(Into::into);
        self.restart_counts();
        self.stream = Stream::Up(Up::new(now));
    }

    /// Continues the previous session. The server has accepted our stanzas up to number `h`.
    /// Returns the number of newly accepted ones.
    ///
    /// # Errors
    /// [`AckError`] for an impossible count. The previous session is given up.
    pub fn resumed(&mut self, h: u32, now: Instant) -> Result<usize, AckError> {
        let newly = self
            .forget(h, self.held.len())
            .inspect_err(|_| self.previd = None)?;
        self.repeats = self.received.wrapping_sub(self.confirmed);
        self.told = self.confirmed;
        self.written = 0;
        self.stream = Stream::Up(Up::new(now));
        Ok(newly)
    }

    /// Gives up the previous session, which the server does not know any more. `h` is its last
    /// count, if the server still has it. Returns the number of newly accepted stanzas. An
    /// impossible `h` is ignored.
    pub fn resume_failed(&mut self, h: Option<u32>) -> usize {
        self.previd = None;
        h.and_then(|h| self.forget(h, self.held.len()).ok())
            .unwrap_or(0)
    }

    /// Begins a plain XEP-0114 stream without acknowledgements. Receipts of the previous session
    /// become void.
    pub fn plain(&mut self) {
        self.previd = None;
        self.restart_counts();
        self.stream = Stream::Plain;
    }

    /// Records the end of the connection. Unaccepted stanzas are kept.
    pub fn lost(&mut self) {
        self.stream = Stream::Down;
        self.written = 0;
        self.left = 0;
    }

    /// Gives up the session, so that the next connection begins a new one.
    pub fn abandon(&mut self) {
        self.previd = None;
    }

    /// Adds a stanza.
    pub fn push(&mut self, stanza: Bytes) {
        self.held_bytes += stanza.len();
        self.held.push_back(stanza);
    }

    /// Removes the first stanza, which no server accepts. This works only between `resumed` or
    /// `enabled` and the first `fill`, when the server has certainly not counted the stanza. At
    /// other times it does nothing.
    pub fn give_up_first(&mut self) -> Option<Bytes> {
        if matches!(self.stream, Stream::Down) || self.written > 0 {
            return None;
        }
        let stanza = self.held.pop_front()?;
        self.held_bytes -= stanza.len();
        Some(stanza)
    }

    /// Number of unaccepted stanzas.
    pub fn unaccepted(&self) -> usize {
        self.held.len()
    }

    /// Size of the unaccepted stanzas in bytes.
    pub fn unaccepted_bytes(&self) -> usize {
        self.held_bytes
    }

    /// Whether [`fill`](Self::fill) would write a stanza.
    pub fn has_unwritten(&self) -> bool {
        self.written < self.held.len()
    }

    /// Appends everything that is due to `out`, up to about `limit` bytes: an `<a/>`, stanzas, an
    /// `<r/>`. Returns the number of appended stanzas.
    pub fn fill(&mut self, out: &mut BytesMut, limit: usize, now: Instant) -> usize {
        if matches!(self.stream, Stream::Down) {
            return 0;
        }
        self.write_answer(out, now);
        let before = self.written;
        while out.len() < limit
            && let Some(stanza) = self.held.get(self.written)
        {
            out.put_slice(stanza);
            self.written += 1;
        }
        let count = self.written - before;
        self.write_question(out, count, now);
        count
    }

    /// Records that data arrived, so the server is alive.
    pub fn heard(&mut self, now: Instant) {
        if let Stream::Up(up) = &mut self.stream {
            up.heard(now);
        }
    }

    /// Records a received stanza. Returns `None` for a repeated one.
    pub fn received(&mut self) -> Option<Receipt> {
        if let Some(left) = self.repeats.checked_sub(1) {
            self.repeats = left;
            return None;
        }
        self.received = self.received.wrapping_add(1);
        Some(Receipt {
            generation: self.generation,
            number: self.received,
        })
    }

    /// Records that the application has processed this stanza and all earlier ones. Ignores void
    /// and older receipts.
    pub fn confirm(&mut self, receipt: Receipt, now: Instant) {
        let ahead = receipt.number.wrapping_sub(self.confirmed);
        let possible = self.received.wrapping_sub(self.confirmed);
        if receipt.generation != self.generation || ahead == 0 || ahead > possible {
            return;
        }
        self.confirmed = receipt.number;
        if let Stream::Up(up) = &mut self.stream {
            up.owes(now);
        }
    }

    /// Number of the session. Receipts of earlier sessions are void.
    pub fn generation(&self) -> u32 {
        self.generation
    }

    /// Whether the receipt belongs to the present session. The server answers the stanzas of
    /// earlier ones itself.
    pub fn is_current(&self, receipt: Receipt) -> bool {
        receipt.generation == self.generation
    }

    /// Records an `<a h='..'/>`. Returns the number of newly accepted stanzas.
    ///
    /// # Errors
    /// [`AckError`] for an impossible count. The session is given up.
    pub fn acknowledged(&mut self, h: u32) -> Result<usize, AckError> {
        let newly = self
            .forget(h, self.written)
            .inspect_err(|_| self.previd = None)?;
        self.written -= newly;
        if let Stream::Up(up) = &mut self.stream {
            up.answered(self.written);
        }
        Ok(newly)
    }

    /// Records an `<r/>`.
    pub fn asked(&mut self) {
        if let Stream::Up(up) = &mut self.stream {
            up.asked();
        }
    }

    /// Records `count` written bytes. Returns the number of stanzas that a plain stream thereby
    /// accepts; with acknowledgements that is 0.
    pub fn left(&mut self, count: usize) -> usize {
        if !matches!(self.stream, Stream::Plain) {
            return 0;
        }
        self.left += count;
        let mut newly = 0;
        while newly < self.written
            && let Some(first) = self.held.front()
            && first.len() <= self.left
        {
            self.left -= first.len();
            self.held_bytes -= first.len();
            self.held.pop_front();
            newly += 1;
        }
        self.written -= newly;
        newly
    }

    /// The latest time for the next calls of [`fill`](Self::fill) and
    /// [`is_silent`](Self::is_silent).
    pub fn deadline(&self) -> Option<Instant> {
        match &self.stream {
            Stream::Up(up) => Some(up.deadline(&self.timing)),
            Stream::Down | Stream::Plain => None,
        }
    }

    /// Whether the server has not answered a question in time. Call this only after reading all
    /// available data.
    pub fn is_silent(&self, now: Instant) -> bool {
        matches!(&self.stream, Stream::Up(up) if up.is_silent(&self.timing, now))
    }

    /// Makes all delayed elements due now, since the stream is about to be closed.
    pub fn hasten(&mut self) {
        if let Stream::Up(up) = &mut self.stream {
            up.hasten();
        }
    }

    fn restart_counts(&mut self) {
        self.generation = self.generation.wrapping_add(1);
        (self.acked, self.written, self.left) = (0, 0, 0);
        (self.received, self.confirmed, self.told, self.repeats) = (0, 0, 0, 0);
    }

    /// Removes the stanzas up to number `h`, of which at most the first `sent` can be accepted.
    fn forget(&mut self, h: u32, sent: usize) -> Result<usize, AckError> {
        let newly = h.wrapping_sub(self.acked) as usize;
        if newly > sent {
            let sent = self.acked.wrapping_add(sent as u32);
            return Err(AckError {
                h,
                sent,
                before: self.acked,
            });
        }
        for stanza in self.held.drain(..newly) {
            self.held_bytes -= stanza.len();
        }
        self.acked = h;
        Ok(newly)
    }

    fn write_answer(&mut self, out: &mut BytesMut, now: Instant) {
        let Stream::Up(up) = &mut self.stream else {
            return;
        };
        let owed = self.confirmed.wrapping_sub(self.told);
        if up.must_answer(owed, &self.timing, now) {
            self.told = self.confirmed;
            out.extend_from_slice(
                element("a")
                    .ns(ns::SM)
                    .attr("h", self.told)
                    .empty()
                    .as_bytes(),
            );
        }
    }

    fn write_question(&mut self, out: &mut BytesMut, appended: usize, now: Instant) {
        let Stream::Up(up) = &mut self.stream else {
            return;
        };
        if up.must_ask(appended, &self.timing, now) {
            out.extend_from_slice(element("r").ns(ns::SM).empty().as_bytes());
        }
    }
}

/// The request to the server after the authentication.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Opening<'a> {
    /// `<enable/>` begins a new session.
    Enable,
    /// `<resume/>` continues the previous one.
    Resume {
        /// The id of the previous session.
        previd: &'a str,
        /// Number of stanzas that the application has processed.
        h: u32,
    },
}

/// Identifies a received stanza for its confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Receipt {
    generation: u32,
    number: u32,
}

impl Receipt {
    /// The session of the stanza, see [`Session::generation`].
    pub fn generation(self) -> u32 {
        self.generation
    }
}

#[derive(Debug)]
enum Stream {
    Down,
    Plain,
    Up(Up),
}

#[cfg(test)]
mod property_tests;
#[cfg(test)]
mod tests;
