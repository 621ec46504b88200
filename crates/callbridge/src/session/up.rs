//! The state of a session during one connection: open questions and answers, with their times.

use std::time::Instant;

use crate::config::Timing;

/// Questions, answers and silence on one connection.
#[derive(Debug)]
pub(super) struct Up {
    /// Time of the last received data.
    heard: Instant,
    /// Time of the `<r/>` that was sent because of silence.
    probed: Option<Instant>,
    /// Whether an `<r/>` is unanswered.
    outstanding: bool,
    /// Number of stanzas written since the last `<r/>`, and the time of the first.
    unasked: u32,
    unasked_since: Option<Instant>,
    /// The server sent an `<r/>`.
    answer: bool,
    /// Time of the first confirmation that was not acknowledged yet.
    owing_since: Option<Instant>,
    /// Delays no longer apply.
    hasty: bool,
}

impl Up {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            heard: now,
            probed: None,
            outstanding: false,
            unasked: 0,
            unasked_since: None,
            answer: false,
            owing_since: None,
            hasty: false,
        }
    }

    /// Records received data.
    pub(super) fn heard(&mut self, now: Instant) {
        self.heard = now;
        self.probed = None;
    }

    /// The server sent an `<r/>`.
    pub(super) fn asked(&mut self) {
        self.answer = true;
    }

    /// Records an answer after which `rest` written stanzas are unacknowledged. A later `<r/>` asks
    /// for them.
    pub(super) fn answered(&mut self, rest: usize) {
        self.outstanding = false;
        if rest > 0 {
            self.unasked = self.unasked.max(1);
        }
    }

    /// Records a confirmation that must be acknowledged.
    pub(super) fn owes(&mut self, now: Instant) {
        self.owing_since.get_or_insert(now);
    }

    /// Delays no longer apply.
    pub(super) fn hasten(&mut self) {
        self.hasty = true;
    }

    /// Whether to send `<a/>` now, for `owed` confirmed stanzas. If so, it counts as sent.
    pub(super) fn must_answer(&mut self, owed: u32, timing: &Timing, now: Instant) -> bool {
        let waited = self
            .owing_since
            .is_some_and(|since| now >= since + timing.acknowledge_after);
        let due = owed >= timing.acknowledge_every || (owed > 0 && (waited || self.hasty));
        let must = due || self.answer;
        if must {
            self.answer = false;
            self.owing_since = None;
        }
        must
    }

    /// Whether to send `<r/>` now, after `appended` more stanzas. If so, it counts as sent. Only
    /// one `<r/>` is open at a time, except for those about silence.
    pub(super) fn must_ask(&mut self, appended: usize, timing: &Timing, now: Instant) -> bool {
        self.unasked = self.unasked.saturating_add(appended as u32);
        if self.unasked > 0 {
            self.unasked_since.get_or_insert(now);
        }
        let waited = self
            .unasked_since
            .is_some_and(|since| now >= since + timing.ask_after);
        let due = self.unasked >= timing.ask_every || (self.unasked > 0 && (waited || self.hasty));
        let idle = self.probed.is_none() && now >= self.heard + timing.ask_when_idle;
        if idle {
            self.probed = Some(now);
        }
        let must = idle || (due && !self.outstanding);
        if must {
            self.outstanding = true;
            self.unasked = 0;
            self.unasked_since = None;
        }
        must
    }

    /// Whether the server stayed silent after a question about its silence.
    pub(super) fn is_silent(&self, timing: &Timing, now: Instant) -> bool {
        let time_limit = timing.silence - timing.ask_when_idle;
        self.probed.is_some_and(|probed| now >= probed + time_limit)
    }

    /// The next time at which one of the checks above may change its result.
    pub(super) fn deadline(&self, timing: &Timing) -> Instant {
        let silence = match self.probed {
            None => self.heard + timing.ask_when_idle,
            Some(probed) => probed + (timing.silence - timing.ask_when_idle),
        };
        let answer = self
            .owing_since
            .map(|since| since + timing.acknowledge_after);
        let question = self.unasked_since.filter(|_| !self.outstanding);
        let question = question.map(|since| since + timing.ask_after);
        [answer, question]
            .into_iter()
            .flatten()
            .fold(silence, Instant::min)
    }
}
