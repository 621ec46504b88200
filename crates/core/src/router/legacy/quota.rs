//! Quotas below level 5: each limit counts all stanzas of a queue, broadcasts may fill
//! `state_bytes`, and modules share one budget.

use crate::router::quota::{Budget, fits_halves};
use crate::router::{Item, Level, Limits, Router, Session};

pub(in crate::router) fn budget(router: &Router) -> Budget {
    Budget {
        used: router.persistent_bytes,
        limit: router.limits.state_bytes / BUDGET_SHARE,
    }
}

pub(in crate::router) fn fits(session: &Session, limits: &Limits, item: &Item) -> bool {
    let halves = if item.original { 2 } else { 4 };
    fits_halves(session, limits, session.queue.load(), item.cost(), halves)
}

pub(in crate::router) fn fits_broadcast(
    session: &Session,
    limits: &Limits,
    level: Level,
    cost: u64,
) -> bool {
    let halves = if level < Level::GUARDS { 2 } else { 3 };
    fits_halves(session, limits, session.queue.load(), cost, halves)
}

/// All modules together may use this part of `state_bytes`.
const BUDGET_SHARE: u64 = 4;
