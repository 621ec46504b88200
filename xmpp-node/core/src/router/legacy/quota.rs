//! Quotas below level 5: each limit counts all stanzas of a queue, broadcasts may fill
//! `state_bytes`, and modules share one budget.

use crate::router::quota::{Budget, fits_halves};
use crate::router::{Item, Level, Limits, Router, Session, SessionId};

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

/// `new` is the part of `cost` that no other queue holds yet.
pub(in crate::router) fn has_space_for_broadcast(
    router: &Router,
    to: SessionId,
    cost: u64,
    new: u64,
) -> bool {
    let halves = if router.level < Level::GUARDS { 2 } else { 3 };
    let fits = |it: &Session| fits_halves(it, &router.limits, it.queue.load(), cost, halves);
    router.session(to).is_some_and(fits) && router.has_space_in_state(to, new, true)
}

/// All modules together may use this part of `state_bytes`.
const BUDGET_SHARE: u64 = 4;
