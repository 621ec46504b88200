//! Finds out which stanzas a peer has received.
//!
//! A peer with XEP-0198 is asked by `<r/>` and answers with `<a/>`. Any other component or client
//! is sent an XEP-0199 ping. Its reply, a result or an error, proves that it has read everything
//! before the ping.
//!
//! At most one question is open. The next one follows after 64 stanzas, or 50 ms after the previous
//! question. A client without XEP-0198 is asked only after a second
//! ([`Confirmation::with_rare_requests`]). It receives little, may be about to enable XEP-0198, and
//! some clients end their streams when they get a ping that they do not know.
//!
//! Each answer wakes the node and becomes a command, so the questions to a client with XEP-0198 are
//! [debounced](Confirmation::with_debounce). That must stay brief: many clients close their streams
//! without an `<a/>`, and then receive the unconfirmed stanzas again.
//! The [presences](Confirmation::wrote_presences) of others end with the session, so they can wait
//! longer.
//!
//! # Peers that do not answer
//! | The peer | Its queue |
//! |---|---|
//! | has never answered a ping, and does not for 10 s ([`Confirmation::with_silence`]) | counts as delivered when written, until the peer answers after all (*unconfirmed*) |
//! | does not read: its socket accepts no more bytes | is kept, and may fill |
//! | has answered a ping | is kept, whatever else the peer sends: it reads slowly, hangs or is gone. The ping is repeated every 10 s, in case the peer has dropped it |
//!
//! The 10 s are the setting `timing.barrier_timeout`. They count from the moment at which the
//! socket accepted the question. The caller ends the stream of a peer that sends nothing at all, as
//! it does with XEP-0198.

mod schedule;

use std::time::Duration;

use crate::ns;
use crate::xml::element;

/// See [`Confirmation::remind`].
const BYTES_PER_REMINDER: u64 = 256 << 10;
/// The least time between two questions if fewer stanzas wait.
const QUESTION_INTERVAL: Duration = Duration::from_millis(50);
/// The least time between two questions to a client without XEP-0198.
const CLIENT_INTERVAL: Duration = Duration::from_secs(1);
/// The default time after which a silent component counts as unconfirmed.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(10);
/// The beginning of the `id` of every ping.
const PING_ID: &str = "xc-barrier-";

/// How a peer confirms stanzas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// By XEP-0198.
    Managed,
    /// By answers to pings.
    Plain,
}

#[derive(Debug, Clone, Copy)]
struct Question {
    number: u64,
    position: u64,
    /// When the socket accepted the oldest question that is not answered; `None` before that.
    sent: Option<Duration>,
    /// The question must be written again.
    is_overdue: bool,
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing needs to be done.
    Fine,
    /// The peer answers no pings. From now on, stanzas count as delivered when they are written.
    Unconfirmed,
}

/// Tracks the deliveries of one stream. Positions are those of the session's queue.
#[derive(Debug)]
pub struct Confirmation {
    mode: Mode,
    written: u64,
    confirmed: u64,
    /// The position at which the counter of the peer began at 0.
    base: u64,
    outstanding: Option<Question>,
    asked: Option<Duration>,
    questions: u64,
    /// The bytes that the stream had at the last request.
    reminded: u64,
    unconfirmed: bool,
    /// Whether the peer has answered a ping.
    answers: bool,
    answered_earlier: bool,
    silence: Duration,
    interval: Duration,
    debounces: bool,
    /// When stanzas were last written.
    wrote: Option<Duration>,
    /// The bytes of the stream at the last question, and now.
    bytes: (u64, u64),
    /// Stanzas were written since the last call of [`Self::ask`].
    has_stanzas: bool,
    /// The stanzas after this position are presences whose confirmation may wait.
    urgent: u64,
    /// When the first unconfirmed stanza after the last question was written.
    unasked_since: Option<Duration>,
}

impl Confirmation {
    /// Begins at a position up to which everything is confirmed.
    pub fn new(mode: Mode, confirmed: u64) -> Self {
        Self {
            mode,
            written: confirmed,
            confirmed,
            base: 0,
            outstanding: None,
            asked: None,
            questions: 0,
            reminded: 0,
            unconfirmed: false,
            answers: false,
            answered_earlier: false,
            silence: SILENCE_TIMEOUT,
            interval: QUESTION_INTERVAL,
            debounces: false,
            wrote: None,
            bytes: (0, 0),
            has_stanzas: false,
            urgent: confirmed,
            unasked_since: None,
        }
    }

    /// Sets the time after which a silent component counts as unconfirmed; above 0.
    #[must_use]
    pub fn with_silence(self, silence: Duration) -> Self {
        Self { silence, ..self }
    }

    /// Makes questions rare, for a client without XEP-0198: the first comes a second after `now`,
    /// the next ones at least a second after the previous one.
    #[must_use]
    pub fn with_rare_requests(self, now: Duration) -> Self {
        Self {
            interval: CLIENT_INTERVAL,
            asked: Some(now),
            ..self
        }
    }

    /// While a peer with XEP-0198 gets stanzas less than 100 ms apart, it is asked every 250 ms,
    /// and 100 ms after the last one.
    #[must_use]
    pub fn with_debounce(self) -> Self {
        Self {
            debounces: true,
            ..self
        }
    }

    /// Undoes [`Self::with_debounce`], for a peer that cannot resume its session and say then what
    /// it has.
    pub fn end_debounce(&mut self) {
        self.debounces = false;
    }

    /// For a peer that has answered a ping on an earlier stream. Its first ping may follow a long
    /// backlog.
    #[must_use]
    pub fn with_earlier_answer(self) -> Self {
        Self {
            answered_earlier: true,
            ..self
        }
    }

    /// Sets the position at which the counter of the peer began at 0.
    #[must_use]
    pub fn with_base(self, base: u64) -> Self {
        Self { base, ..self }
    }

    /// The peer enabled XEP-0198 and counts what is written from now on (XEP-0198, 3).
    pub fn manage(&mut self) {
        self.mode = Mode::Managed;
        self.interval = QUESTION_INTERVAL;
        self.base = self.written;
        self.outstanding = None;
        self.unconfirmed = false;
    }

    /// How the peer confirms stanzas.
    pub fn mode(&self) -> Mode {
        self.mode
    }

    /// The position of the last stanza that was written.
    pub fn written(&self) -> u64 {
        self.written
    }

    /// The position of the last stanza that was confirmed.
    pub fn confirmed(&self) -> u64 {
        self.confirmed
    }

    /// Whether stanzas count as delivered when they are written.
    pub fn is_unconfirmed(&self) -> bool {
        self.unconfirmed
    }

    /// Whether the peer answers questions, so that silence means that it is gone.
    pub fn answers(&self) -> bool {
        self.mode == Mode::Managed || self.answers
    }

    /// Everything up to `position` was handed to the socket. Returns the position that is confirmed
    /// by that alone, if any.
    pub fn wrote(&mut self, position: u64) -> Option<u64> {
        self.urgent = position;
        self.wrote_presences(position)
    }

    /// Like [`Self::wrote`], for presences whose confirmation nobody waits for. They alone cause a
    /// debounced question only after 10 s, 64 stanzas or 64 KiB.
    pub fn wrote_presences(&mut self, position: u64) -> Option<u64> {
        self.written = position;
        self.has_stanzas = true;
        self.unconfirmed.then(|| self.confirm(position))?
    }

    /// Appends a question in any case, because another stream wants the name of the peer.
    pub fn probe(&mut self, now: Duration, server: &str, peer: &str, out: &mut impl Extend<u8>) {
        self.question(now, server, peer, out);
    }

    fn question(&mut self, now: Duration, server: &str, peer: &str, out: &mut impl Extend<u8>) {
        self.questions += 1;
        self.asked = Some(now);
        self.unasked_since = None;
        self.bytes.0 = self.bytes.1;
        // The silence of the peer began with the oldest question that it has not answered.
        let sent = self.outstanding.and_then(|question| question.sent);
        self.outstanding = Some(Question {
            number: self.questions,
            position: self.written,
            sent,
            is_overdue: false,
        });
        self.write(self.questions, server, peer, out);
    }

    /// Appends a further request if many bytes have followed the last one, so that a slow reader
    /// gives signs of life while it works through them. `bytes` counts all that was written to
    /// the stream.
    pub fn remind(&mut self, bytes: u64, server: &str, peer: &str, out: &mut impl Extend<u8>) {
        self.bytes.1 = bytes;
        if self.outstanding.is_none() || !self.answers() {
            self.reminded = bytes;
        } else if bytes >= self.reminded + BYTES_PER_REMINDER {
            self.reminded = bytes;
            // No question has this number, so the answer to the ping confirms nothing.
            self.write(0, server, peer, out);
        }
    }

    fn write(&self, number: u64, server: &str, peer: &str, out: &mut impl Extend<u8>) {
        match self.mode {
            Mode::Managed => out.extend(element("r").ns(ns::SM).empty().bytes()),
            Mode::Plain => {
                let id = format!("{PING_ID}{number}");
                let iq = element("iq")
                    .attr("type", "get")
                    .attr("id", id)
                    .attr("from", server)
                    .attr("to", peer);
                let ping = iq.child(element("ping").ns(ns::PING).empty());
                out.extend(ping.bytes());
            }
        }
    }

    /// The socket accepted the open question.
    pub fn sent(&mut self, now: Duration) {
        if let Some(question) = &mut self.outstanding {
            question.sent.get_or_insert(now);
        }
    }

    /// Gives the peer more time for the open question.
    pub fn postpone(&mut self, by: Duration) {
        if let Some(sent) = self.outstanding.as_mut().and_then(|it| it.sent.as_mut()) {
            *sent += by;
        }
    }

    /// When to call [`Self::ask`] or [`Self::tick`] again.
    pub fn next_tick(&self) -> Option<Duration> {
        match self.outstanding {
            Some(question) => question
                .sent
                .filter(|_| self.mode == Mode::Plain && !self.unconfirmed)
                .map(|sent| sent + self.silence),
            None => self
                .due_for_presences()
                .or_else(|| self.due_alone())
                .filter(|_| self.written > self.confirmed),
        }
    }

    /// Checks whether the peer has been silent for too long. `stalled` says that the socket accepts
    /// no more bytes: the peer does not read, and the question may still be in a buffer on the way.
    pub fn tick(&mut self, now: Duration, stalled: bool) -> Verdict {
        let is_late = |it: &&mut Question| it.sent.is_some_and(|sent| now >= sent + self.silence);
        let Some(question) = self.outstanding.as_mut().filter(is_late) else {
            return Verdict::Fine;
        };
        if self.mode != Mode::Plain || self.unconfirmed {
            return Verdict::Fine;
        }

        // A peer that is stalled, or has answered before, may not have read the ping, so its
        // silence does not show that it ignores pings. The wait begins again.
        if stalled || self.answers || self.answered_earlier {
            question.sent = Some(now);
            question.is_overdue = !stalled;
            return Verdict::Fine;
        }

        self.unconfirmed = true;
        Verdict::Unconfirmed
    }

    /// The number of a ping, if `id` belongs to one.
    pub fn ping_number(id: &str) -> Option<u64> {
        id.strip_prefix(PING_ID)?.parse().ok()
    }

    /// The peer replied to ping `number`. Returns the position that this confirms.
    pub fn answered(&mut self, number: u64) -> Option<u64> {
        // A slow reader may answer a ping that a probe has replaced meanwhile.
        if (1..=self.questions).contains(&number) {
            self.unconfirmed = false;
            self.answers = true;
        }

        let question = self.outstanding.take_if(|it| it.number == number)?;
        self.confirm(question.position)
    }

    /// The peer sent `<a h='…'/>`. Returns the position that this confirms.
    ///
    /// # Errors
    /// The number of stanzas sent, modulo 2^32, if `h` is greater (XEP-0198, 4).
    pub fn acknowledged(&mut self, h: u32) -> Result<Option<u64>, u32> {
        self.outstanding = None;
        // The peer has read everything that came before it began to count.
        let known = self.confirmed.max(self.base);
        let handled = known - self.base;
        let step = u64::from(h.wrapping_sub(handled as u32));
        if known + step > self.written {
            // An acknowledgement older than the last one is late, but not wrong.
            let late = u64::from((handled as u32).wrapping_sub(h)) <= handled.min(1 << 16);
            return if late {
                Ok(None)
            } else {
                Err((self.written - self.base) as u32)
            };
        }
        Ok(self.confirm(known + step))
    }

    fn confirm(&mut self, position: u64) -> Option<u64> {
        self.unasked_since.take_if(|_| position >= self.written);
        (position > self.confirmed).then(|| {
            self.confirmed = position;
            position
        })
    }
}

#[cfg(test)]
mod tests;
