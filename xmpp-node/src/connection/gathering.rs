//! Gathers the presences of large rooms, so that a stream writes several of them at once.
//!
//! While people enter a conference, each presence would cost one write for each occupant, and a
//! write costs much more than the bytes of a presence. So after a stream has written only such
//! presences, the next ones stay in its queue until the end of the current [`INTERVAL`]. Any other
//! stanza, including the client's own presence, is written at once, together with those before it.

use std::time::Duration;

use tokio::time::Instant;
use xmpp_base::runtime::ticks;
use xmpp_core::router::{Item, Router, Session};
use xmpp_core::stanza::Kind;

/// The longest delay of a presence.
const INTERVAL: Duration = Duration::from_millis(200);
/// A presence with fewer recipients causes too few writes to be worth a delay.
const MIN_RECIPIENTS: u32 = 50;
/// More presences than this are worth a write of their own.
const MAX_GATHERED: u64 = 32;

/// Decides when a stream writes the presences of large rooms.
#[derive(Debug, Default)]
pub(super) struct Gathering {
    /// The end of the interval in which the stream has written such presences.
    until: Option<Instant>,
}

impl Gathering {
    /// Whether the stanzas after `cursor` wait. Otherwise the caller writes them.
    pub(super) fn holds(&mut self, router: &Router, session: &Session, cursor: u64) -> bool {
        let is_for_many =
            |it: &Item| it.stanza.kind == Kind::Presence && router.copies_of(it) >= MIN_RECIPIENTS;
        let unwritten = session.queue.end().saturating_sub(cursor);
        if !(1..=MAX_GATHERED).contains(&unwritten) || !session.queue.after(cursor).all(is_for_many)
        {
            return false;
        }
        if self.until.is_some() {
            return true;
        }

        // All streams write at the same moment, so that they share wake-ups and log entries.
        self.until = Some(ticks::last_before(Instant::now() + INTERVAL, INTERVAL));
        false
    }

    /// When the presences that wait are due.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.until
    }

    /// Ends the wait if it is due.
    pub(super) fn tick(&mut self, now: Instant) {
        self.until.take_if(|until| *until <= now);
    }
}
