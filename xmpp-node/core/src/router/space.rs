//! How much may wait in a queue, for one user, and in all queues together.
//!
//! | Stanzas | In a queue, times its limits | In all queues, times `state_bytes` |
//! |---|---|---|
//! | accepted ones | 1 | 1, without what rooms send |
//! | what rooms send | 1.5, without the accepted ones | 0.75 for these alone |
//! | other stanzas of the server | 2, without the accepted ones | 2 |
//!
//! So no talk in a room takes the space of a personal message, and no personal message pushes an occupant out of its
//! rooms. Below [`Level::INTEROP`], each limit counts all stanzas, and rooms may fill `state_bytes`.

use super::sessions::item::cost_of;
use super::sessions::queue::{Gone, Load};
use super::{Level, Limits, Queue, Router, Session, SessionId, User};
use crate::stanza::Routed;

/// One user may fill this part of the free space, all sessions together. However many users take as
/// much as they may, some space remains for the next one.
const USER_SHARE: u64 = 4;

impl Router {
    /// Whether a reply of this many bytes would find space in the queue of a session.
    pub(super) fn has_space_for_reply(&self, to: SessionId, bytes: u64) -> bool {
        self.has_space_in_queue(to, bytes, false) && self.has_space_in_state(to, bytes, false)
    }

    /// Whether the queue of a session has space for one more stanza, which is an accepted one if it is `original`.
    fn has_space_in_queue(&self, to: SessionId, cost: u64, original: bool) -> bool {
        let session = self.sessions.get(&to);
        session.is_some_and(|session| fits(session, &self.limits, self.level, cost, original))
    }

    /// Whether a copy of what is said in a room would find space in the queue of a session. `place` is the one in the log
    /// that it would have.
    pub(super) fn has_space_for_copy(
        &self,
        to: SessionId,
        stanza: &Routed,
        place: (u64, u32),
    ) -> bool {
        let cost = cost_of(stanza);
        let new = match self.copies.contain(place) {
            true => cost - stanza.bytes.len() as u64,
            false => cost,
        };
        let Some(session) = self.sessions.get(&to) else {
            return false;
        };
        let halves = 2 + u64::from(self.has_guards());
        let load = load(&session.queue, self.level, false);
        fits_halves(session, &self.limits, load, cost, halves)
            && match self.level >= Level::INTEROP {
                true => self.has_space_for_rooms(session, new),
                false => self.has_space_in_state(to, new, true),
            }
    }

    /// Whether what rooms have sent, to all and to the user of this session, may grow by this many bytes.
    fn has_space_for_rooms(&self, session: &Session, cost: u64) -> bool {
        let (once, used) = (self.limits.state_bytes, self.copies.bytes());
        let space = once / 4 * 3;
        let has_share = || {
            let user = session.name.local().and_then(|name| self.users.get(name));
            user.is_none_or(|user| {
                let waits: u64 = self.queues(user).map(|it| it.room_load().bytes).sum();
                waits + cost <= self.user_share(space, used)
            })
        };
        used + cost <= space
            && self.queued_bytes + cost <= once.saturating_mul(2)
            && (used + cost <= space / (2 * USER_SHARE) || has_share())
    }

    /// Whether what is left of a client's queue is kept for stanzas that matter.
    pub(super) fn is_half_full(&self, client: SessionId) -> bool {
        let session = self.sessions.get(&client);
        self.level >= Level::CONFORMANCE
            && session.is_some_and(|session| {
                let (stanzas, bytes) = session.queue_limits(&self.limits);
                let load = self.personal_load(&session.queue);
                load.stanzas >= stanzas / 2 || load.bytes >= bytes / 2
            })
    }

    /// Accounts for what left the queue of a session.
    pub(super) fn release(&mut self, gone: &Gone) {
        // What other queues still have stays part of the state.
        self.queued_bytes = self.queued_bytes + self.copies.remove(&gone.shared) - gone.cost;
    }

    /// Whether all queues together, and the queues of the user whose client `to` is, may grow by
    /// this many bytes of a stanza, which is an accepted one if it is `original`.
    pub(super) fn has_space_in_state(&self, to: SessionId, cost: u64, original: bool) -> bool {
        let once = self.limits.state_bytes;
        let waits = self.personal_bytes() + cost;
        let fits = match original {
            true => waits <= once,
            false => self.queued_bytes + cost <= once.saturating_mul(2),
        };
        // All queues together hold no more than one user may have, so the user need not be looked
        // up.
        if !fits || waits <= once / (2 * USER_SHARE) {
            return fits;
        }
        let session = self.sessions.get(&to);
        let username = session.and_then(|session| session.name.local());
        // Replies get no more than other stanzas here. Otherwise users who never read their replies
        // could take the space of everybody else.
        username.is_none_or(|username| self.has_share(username, cost, once))
    }

    /// Whether so many more bytes may wait for a user, all sessions together, if `space` bytes may
    /// wait for all users.
    pub(super) fn has_share(&self, username: &str, cost: u64, space: u64) -> bool {
        let Some(user) = self.users.get(username) else {
            return true;
        };
        let waits: u64 = self
            .queues(user)
            .map(|it| self.personal_load(it).bytes)
            .sum();
        user.offline.cost() + waits + cost <= self.user_share(space, self.personal_bytes())
    }

    /// A quarter of the space that is left, or an equal part of half of `space` if that is more: however little is left,
    /// a user who has next to nothing waiting may have some of it.
    fn user_share(&self, space: u64, used: u64) -> u64 {
        let least = space / 2 / self.users.len() as u64;
        least.max(space.saturating_sub(used) / USER_SHARE)
    }

    fn queues<'a>(&'a self, user: &'a User) -> impl Iterator<Item = &'a Queue> {
        let sessions = user.sessions.values();
        sessions.filter_map(|id| Some(&self.sessions.get(id)?.queue))
    }

    /// The bytes in all queues that count against accepted stanzas.
    pub(super) fn personal_bytes(&self) -> u64 {
        match self.level >= Level::INTEROP {
            true => self.queued_bytes - self.copies.bytes(),
            false => self.queued_bytes,
        }
    }

    /// The same for one queue.
    fn personal_load(&self, queue: &Queue) -> Load {
        match self.level >= Level::INTEROP {
            true => queue.load().without(queue.room_load()),
            false => queue.load(),
        }
    }
}

/// Whether the queue of a session has space for one more stanza, which is an accepted one if it is `original`.
pub(super) fn fits(
    session: &Session,
    limits: &Limits,
    level: Level,
    cost: u64,
    original: bool,
) -> bool {
    let load = load(&session.queue, level, original);
    fits_halves(session, limits, load, cost, if original { 2 } else { 4 })
}

/// The same, if `load` may grow to so many halves of the limits.
fn fits_halves(session: &Session, limits: &Limits, load: Load, cost: u64, halves: u64) -> bool {
    let (stanzas, bytes) = session.queue_limits(limits);
    load.stanzas < stanzas * halves / 2 && load.bytes + cost <= bytes.saturating_mul(halves) / 2
}

/// What counts in a queue against the next accepted stanza (`original`), or against the next one of the server.
pub(super) fn load(queue: &Queue, level: Level, original: bool) -> Load {
    match (level >= Level::INTEROP, original) {
        (false, _) => queue.load(),
        (true, true) => queue.accepted_load(),
        (true, false) => queue.load().without(queue.accepted_load()),
    }
}
