//! Decides whether the cluster has idle capacity that throttled users and programs may borrow.
//!
//! Each command of any other sender reserves a short time, in which nothing is lent. These times
//! add up, so occasional traffic costs a borrower little, and steady traffic ends the lending.
//! Every node applies all commands, so a sender at one node reclaims capacity from all lanes.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The time that a command reserves, besides a multiple of its work.
const TIME_PER_COMMAND: Duration = Duration::from_millis(10);
/// The multiple of its work that a command reserves. It covers the work of sockets and TLS, which
/// is not measured.
const PER_WORK: u32 = 4;
/// Reservations reach at most this far ahead.
const HORIZON: Duration = Duration::from_millis(250);
/// A stanza of this cost may delay others noticeably, since `apply` cannot be interrupted.
const EXPENSIVE_COST: Duration = Duration::from_micros(500);
/// So it borrows only if nothing was reserved for this long.
const QUIET_PERIOD: Duration = Duration::from_secs(1);

/// The end of the reserved time.
#[derive(Debug)]
pub(super) struct Demand(Mutex<Instant>);

impl Demand {
    pub(super) fn new() -> Self {
        Self(Mutex::new(Instant::now()))
    }

    /// Records a command of a sender that does not borrow.
    pub(super) fn reserve(&self, work: Duration, now: Instant) {
        let mut until = self.0.lock();
        let ahead = until.saturating_duration_since(now) + TIME_PER_COMMAND + work * PER_WORK;
        *until = now + ahead.min(HORIZON);
    }

    /// Lends nothing for a while.
    pub(super) fn reserve_all(&self, now: Instant) {
        self.reserve(HORIZON, now);
    }

    /// Whether stanzas that cost this much work each may use idle capacity.
    pub(super) fn lends(&self, work: Duration, now: Instant) -> bool {
        let idle = now.checked_duration_since(*self.0.lock());
        idle.is_some_and(|idle| work < EXPENSIVE_COST || idle >= QUIET_PERIOD)
    }
}
