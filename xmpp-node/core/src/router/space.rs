//! How much may wait in a queue, for one user, and in all queues together.

use super::sessions::item::cost_of;
use super::sessions::queue::Gone;
use super::{Limits, Router, Session, SessionId};
use crate::stanza::Routed;

/// One user may fill this part of the free space, all sessions together. However many users take as
/// much as they may, some space remains for the next one.
const USER_SHARE: u64 = 4;

impl Router {
    /// Whether a reply of this many bytes would find space in the queue of a session.
    pub(super) fn has_space_for_reply(&self, to: SessionId, bytes: u64) -> bool {
        let (session, share) = (self.sessions.get(&to), share(false));
        session.is_some_and(|session| fits(session, &self.limits, bytes, share))
            && self.has_space_in_state(to, bytes, share)
    }

    /// Whether a copy of what is said in a room would find space in the queue of a session. It may use half of the queue's
    /// space for replies, so nobody can push an occupant out of its rooms by writing to it. `place` is the one in the log that it
    /// would have.
    pub(super) fn has_space_for_copy(
        &self,
        to: SessionId,
        stanza: &Routed,
        place: (u64, u32),
    ) -> bool {
        let (share, cost) = (share(true), cost_of(stanza));
        let new = match self.copies.contain(place) {
            true => cost - stanza.bytes.len() as u64,
            false => cost,
        };
        let session = self.sessions.get(&to);
        let halves = 2 * share + u64::from(self.has_guards());
        session.is_some_and(|session| fits_halves(session, &self.limits, cost, halves))
            && self.has_space_in_state(to, new, share)
    }

    /// Accounts for what left the queue of a session.
    pub(super) fn release(&mut self, gone: &Gone) {
        // What other queues still have stays part of the state.
        self.queued_bytes = self.queued_bytes + self.copies.remove(&gone.shared) - gone.cost;
    }

    /// Whether all queues together, and the queues of the user whose client `to` is, may grow by
    /// this many bytes.
    pub(super) fn has_space_in_state(&self, to: SessionId, cost: u64, share: u64) -> bool {
        let once = self.limits.state_bytes;
        let space = once.saturating_mul(share);
        let waits = self.queued_bytes + cost;
        // All queues together hold no more than one user may have, so the user need not be looked
        // up.
        if waits > space || waits <= once / (2 * USER_SHARE) {
            return waits <= space;
        }
        let session = self.sessions.get(&to);
        let username = session.and_then(|session| session.name.local());
        // Replies get no more than other stanzas here. Otherwise users who never read their replies
        // could take the space of everybody else.
        username.is_none_or(|username| self.has_share(username, cost, once))
    }

    /// Whether so many more bytes may wait for a user, all sessions together, if `space` bytes may
    /// wait for all users. A user may have a quarter of the space that is left, or an equal part of
    /// half of `space` if that is more.
    pub(super) fn has_share(&self, username: &str, cost: u64, space: u64) -> bool {
        let Some(user) = self.users.get(username) else {
            return true;
        };
        let sessions = user
            .sessions
            .values()
            .filter_map(|id| self.sessions.get(id));
        let waits: u64 = sessions.map(|session| session.queue.cost()).sum();
        let left = space.saturating_sub(self.queued_bytes);
        // However little space is left, a user who has next to nothing waiting may have some of it.
        let least = space / 2 / self.users.len() as u64;
        user.offline.cost() + waits + cost <= least.max(left / USER_SHARE)
    }
}

/// Whether the queue of a session has space for one more stanza.
pub(super) fn fits(session: &Session, limits: &Limits, cost: u64, share: u64) -> bool {
    fits_halves(session, limits, cost, 2 * share)
}

/// The same, if the queue may hold so many halves of its limits.
fn fits_halves(session: &Session, limits: &Limits, cost: u64, halves: u64) -> bool {
    let (stanzas, bytes) = session.queue_limits(limits);
    (session.queue.len() as u64) < stanzas * halves / 2
        && session.queue.cost() + cost <= bytes.saturating_mul(halves) / 2
}

/// How often an item may use the limits of a queue: once if it is an accepted stanza, twice if it
/// is a reply of the server.
pub(super) fn share(original: bool) -> u64 {
    if original { 1 } else { 2 }
}
