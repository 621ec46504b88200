//! Decides when the next question is due.

use std::time::Duration;

use super::{Confirmation, Mode};

impl Confirmation {
    /// Appends a question to `out` if one is due. It must be written after the stanzas that
    /// [`Self::wrote`] reported, and [`Self::sent`] must follow.
    pub fn ask(&mut self, now: Duration, server: &str, peer: &str, out: &mut impl Extend<u8>) {
        if let Some(question) = self.outstanding.as_mut().filter(|it| it.is_overdue) {
            question.is_overdue = false;
            let number = question.number;
            self.write(number, server, peer, out);
        }

        let waiting = self.written - self.confirmed;
        let has_stanzas = std::mem::take(&mut self.has_stanzas);
        if has_stanzas && waiting > 0 {
            self.unasked_since.get_or_insert(now);
        }

        let due = if has_stanzas {
            self.due_with_stanza(now)
        } else {
            self.due_alone()
        };
        self.wrote = has_stanzas.then_some(now).or(self.wrote);
        let due = self
            .due_for_presences()
            .or(due)
            .is_none_or(|due| now >= due);
        if self.outstanding.is_some() || (waiting < STANZAS_PER_QUESTION && !(due && waiting > 0)) {
            return;
        }
        self.question(now, server, peer, out);
    }

    /// When stanzas were last written, if the next question is debounced.
    fn debounced(&self) -> Option<Duration> {
        let is_little = self.bytes.1 < self.bytes.0 + BYTES_PER_QUESTION;
        self.wrote
            .filter(|_| self.debounces && self.mode == Mode::Managed && is_little)
    }

    /// When the question is due, if it would confirm only presences that may wait.
    pub(super) fn due_for_presences(&self) -> Option<Duration> {
        let may_wait = self.urgent <= self.confirmed && self.debounced().is_some();
        Some(self.unasked_since.filter(|_| may_wait)? + PRESENCE_DELAY)
    }

    /// From when on a stanza that is written now has a question; `None` before the first question.
    fn due_with_stanza(&self, now: Duration) -> Option<Duration> {
        match self.debounced() {
            Some(wrote) if now < wrote + DEBOUNCE_DELAY => Some(self.asked? + DEBOUNCED_INTERVAL),
            _ => Some(self.asked? + self.interval),
        }
    }

    /// When a question that no stanza comes with is due; `None` before the first question.
    pub(super) fn due_alone(&self) -> Option<Duration> {
        let earliest = self.asked? + self.interval;
        Some(
            self.debounced()
                .map_or(earliest, |wrote| earliest.max(wrote + DEBOUNCE_DELAY)),
        )
    }
}

/// After this many unconfirmed stanzas a question is sent at once.
pub(super) const STANZAS_PER_QUESTION: u64 = 64;
/// Stanzas that follow each other more closely share a debounced question.
const DEBOUNCE_DELAY: Duration = Duration::from_millis(100);
/// This long after the last question, the next stanza has one all the same.
const DEBOUNCED_INTERVAL: Duration = Duration::from_millis(250);
/// After so many bytes a question is not debounced, since large stanzas soon fill a queue.
const BYTES_PER_QUESTION: u64 = 64 << 10;
/// How long a debounced question waits if it would confirm only presences.
const PRESENCE_DELAY: Duration = Duration::from_secs(10);
