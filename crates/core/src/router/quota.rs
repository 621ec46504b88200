//! Quotas: how much may wait in a queue, for one user, and in all queues together, and how much
//! each module may store.
//!
//! | Stanzas | In a queue, times its limits | In all queues, times `state_bytes` |
//! |---|---|---|
//! | accepted ones | 1 | 1, without what rooms send |
//! | accepted ones that a room passes on | 1, beside the others | with the others |
//! | what rooms send | 1.5, without the accepted ones | 0.75 for these alone |
//! | other stanzas of the server | 2, without the accepted ones | 2 |
//!
//! Routes to other servers have another quarter of `state_bytes`: see `routes::sending`.
//!
//! So no talk in a room takes the space of a personal message, and no personal message pushes an
//! occupant out of its rooms.  Each module has a [`Budget`], which `shares` divides.
//! `legacy::quota` has the rules of old levels.

use serde::{Deserialize, Serialize};
use xmpp_rules::size::BUDGET_SHARE;
use xmpp_rules::size::Size;

use super::sessions::item::cost_of;
use super::sessions::queue::{Gone, Load};
use super::{
    ConfigureError, Effects, Item, Level, Limits, Position, Queue, Router, Session, SessionId,
    User, legacy,
};
use crate::jid::BareJid;
use crate::module::{Listed, Module};
use crate::modules::{each_module, sizing};
use crate::stanza::RoutedStanza;

/// One user may fill this part of the free space, all sessions together. However many users take as
/// much as they may, some space remains for the next one.
const USER_SHARE: u64 = 4;
/// The equal part of a guest assumes at least this many users.
const GUEST_PARTS: u64 = 1024;

/// The bytes that a module stores, and may store. Beyond its limit, a module refuses what would
/// make its state grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Budget {
    /// The bytes in use.
    pub used: u64,
    /// The limit.
    pub limit: u64,
}

impl Budget {
    /// Whether so much is in use that it is worth recording who adds to it.
    pub(crate) const fn is_contended(self) -> bool {
        self.used > self.limit / 8
    }
}

/// New values for limits and budgets. Those that are absent stay. A limit cannot be lowered below
/// what waits. A lower budget removes nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitChange {
    /// See [`Limits::queue_stanzas`].
    pub queue_stanzas: Option<u32>,
    /// See [`Limits::queue_bytes`].
    pub queue_bytes: Option<u64>,
    /// See [`Limits::state_bytes`].
    pub state_bytes: Option<u64>,
    /// Budgets by the names of their modules; `None` restores the default.
    pub budgets: Vec<(String, Option<u64>)>,
}

impl Effects<'_> {
    /// Gives [`Limits::state_bytes`] the default of a new size, if it has the default of the
    /// current one.
    pub(crate) fn resize_queues(&mut self, new: Size) -> Result<(), ConfigureError> {
        let is_default = self.limits.state_bytes == self.size().state_bytes();
        let state_bytes = new.state_bytes().max(self.limits.queue_bytes);
        self.router.set_limits(&LimitChange {
            state_bytes: is_default.then_some(state_bytes),
            ..LimitChange::default()
        })
    }
}

impl Router {
    /// The size from which the default limits and budgets follow.
    pub fn size(&self) -> Size {
        if self.level >= Level::SIZING {
            Size::new(sizing::expected_users(self))
        } else {
            Size::MINIMUM
        }
    }

    /// The budget of each module that stores something of variable size, by its name.
    pub fn budgets(&self) -> Vec<(&'static str, Budget)> {
        // The names of the budgets of level 6 are valid at all lower levels too.
        let level = self.level.max(Level::FEDERATION);
        each_module!(M => (M::HAS_BUDGET && M::SINCE <= level).then(|| (M::NAME, self.budget_of::<M>())))
            .into_iter()
            .flatten()
            .collect()
    }

    /// The accepted stanzas in all queues, and the point at which every further one bounces.
    pub fn state_budget(&self) -> Budget {
        Budget {
            used: self.personal_bytes(),
            limit: self.limits.state_bytes,
        }
    }

    /// The accepted stanzas in all queues, and the point at which an offline user has no more than
    /// the least share. With many users that is a few messages.
    pub fn offline_budget(&self) -> Budget {
        Budget {
            used: self.personal_bytes(),
            limit: self.limits.state_bytes / 2,
        }
    }

    pub(crate) fn budget<M: Listed>(&self, _: M) -> Budget {
        self.budget_of::<M>()
    }

    /// [`Budget::used`], without the work of finding the limit.
    pub(crate) fn used_budget<M: Listed>(&self, _: M) -> u64 {
        if self.level < Level::BUDGETS {
            return legacy::quota::budget(self).used;
        }
        M::entry(&self.modules).used
    }

    pub(super) fn budget_of<M: Listed>(&self) -> Budget {
        if self.level < Level::BUDGETS {
            return legacy::quota::budget(self);
        }
        let entry = M::entry(&self.modules);
        Budget {
            used: entry.used,
            limit: entry
                .budget
                .unwrap_or_else(|| self.size().budget(M::NAME, self.limits.state_bytes)),
        }
    }

    /// The budgets that administrators have set.
    pub(super) fn budgets_set(&self) -> Vec<(String, Option<u64>)> {
        let all = each_module!(M => M::entry(&self.modules).budget.map(|it| (M::NAME.to_owned(), Some(it))));
        all.into_iter().flatten().collect()
    }

    /// Accounts for a change in the size of a module's state.
    pub(super) fn charge<M: Listed>(&mut self, (before, after): (u64, u64)) {
        let entry = M::entry_mut(&mut self.modules);
        entry.used = entry.used + after - before;
        self.persistent_bytes = self.persistent_bytes + after - before;
    }

    /// The value of `persistent_bytes` up to which shared bridges remember requests. They have a
    /// default budget of their own.
    pub(super) fn max_persistent_bytes(&self) -> u64 {
        if self.level < Level::BUDGETS {
            return legacy::quota::budget(self).limit;
        }
        self.limits.state_bytes / BUDGET_SHARE
            + each_module!(M => M::entry(&self.modules).used)
                .iter()
                .sum::<u64>()
    }

    pub(super) fn set_limits(&mut self, change: &LimitChange) -> Result<(), ConfigureError> {
        let known = self.budgets();
        if !change
            .budgets
            .iter()
            .all(|(name, _)| known.iter().any(|(known, _)| known == name))
        {
            return Err(ConfigureError::Unknown);
        }
        // Queues that are far beyond their limits would have no space for errors.
        let sessions = self.sessions.values().map(|it| it.queue.load());
        let mut queues = sessions.chain(self.users.values().map(User::offline_load));
        let is_below =
            |new: Option<u64>, old: u64, used: u64| new.is_some_and(|new| new < old.min(used));
        let old = self.limits;
        if is_below(change.state_bytes, old.state_bytes, self.queued_bytes)
            || queues.any(|it| {
                is_below(
                    change.queue_stanzas.map(u64::from),
                    old.queue_stanzas.into(),
                    it.stanzas,
                ) || is_below(change.queue_bytes, old.queue_bytes, it.bytes)
            })
        {
            return Err(ConfigureError::InUse);
        }
        let limits = &mut self.limits;
        limits.queue_stanzas = change.queue_stanzas.unwrap_or(limits.queue_stanzas);
        limits.queue_bytes = change.queue_bytes.unwrap_or(limits.queue_bytes);
        limits.state_bytes = change.state_bytes.unwrap_or(limits.state_bytes);
        for (name, budget) in &change.budgets {
            each_module!(M => if name == M::NAME { M::entry_mut(&mut self.modules).budget = *budget });
        }
        Ok(())
    }
}

impl Router {
    /// Whether a reply of this many bytes would find space in the queue of a session.
    pub(crate) fn has_space_for_reply(&self, to: SessionId, bytes: u64) -> bool {
        let fits = |it: &Session| fits_halves(it, &self.limits, self.own_load(it), bytes, 4);
        self.sessions.get(&to).is_some_and(fits) && self.has_space_in_state(to, bytes, false)
    }

    /// Whether a copy of what is said in a room would find space in the queue of a session.
    /// `position` is its future position in the log.
    pub(super) fn has_space_for_broadcast(
        &self,
        to: SessionId,
        stanza: &RoutedStanza,
        position: Position,
    ) -> bool {
        let fits = |it| fits_broadcast(it, &self.limits, self.level, cost_of(stanza));
        self.sessions.get(&to).is_some_and(fits)
            && self.has_space_in_broadcasts(to, stanza, position)
    }

    /// Like [`Self::has_space_for_broadcast`], for all queues together, regardless of the limits of
    /// this one.
    pub(super) fn has_space_in_broadcasts(
        &self,
        to: SessionId,
        stanza: &RoutedStanza,
        position: Position,
    ) -> bool {
        let cost = cost_of(stanza);
        let without_text = cost - stanza.bytes.len() as u64;

        // A text that waits already is not counted again. That matters only near the limits, so it
        // is looked up last.
        self.may_broadcasts_grow(to, cost)
            || self.copies.count(position) > 0 && self.may_broadcasts_grow(to, without_text)
    }

    /// Whether what rooms have sent, to all and to the user of this session, may grow by this many
    /// bytes.
    fn may_broadcasts_grow(&self, to: SessionId, cost: u64) -> bool {
        if self.level < Level::ROOM_QUOTAS {
            return self.has_space_in_state(to, cost, true);
        }

        let once = self.limits.state_bytes;
        let used = self.copies.bytes();
        let space = once / 4 * 3;
        let has_share = || {
            let session = self.sessions.get(&to);
            let user = session.and_then(|it| self.users.get(it.name.entity()?));
            user.is_none_or(|user| {
                let waits: u64 = self.queues(user).map(|it| it.broadcast_load().bytes).sum();
                waits + cost <= self.user_share(user, (space, space / 8 * 7), used)
            })
        };
        used + cost <= space
            && self.queued_bytes + cost <= once.saturating_mul(2)
            && (used + cost <= space / (2 * USER_SHARE) || has_share())
    }

    /// Whether what is left of a client's queue is kept for stanzas that matter.
    pub(crate) fn is_half_full(&self, client: SessionId) -> bool {
        let session = self.sessions.get(&client);
        self.level >= Level::CONFORMANCE
            && session.is_some_and(|session| {
                let (stanzas, bytes) = session.queue_limits(&self.limits);
                let (_, relayed) = session.queue.accepted_load();
                let load = self.personal_load(&session.queue).without(relayed);
                load.stanzas >= stanzas / 2 || load.bytes >= bytes / 2
            })
    }

    /// How much of the server's own stanzas waits for a session, as a part of the limits of its
    /// queue.
    pub(crate) fn server_load(&self, session: &Session) -> f64 {
        let (stanzas, bytes) = session.queue_limits(&self.limits);
        let load = self.own_load(session);
        (load.stanzas as f64 / stanzas as f64).max(load.bytes as f64 / bytes as f64)
    }

    /// Accounts for what left the queue of a session.
    pub(super) fn release(&mut self, gone: &Gone) {
        // What other queues still have stays part of the state.
        self.queued_bytes = self.queued_bytes + self.copies.remove(&gone.shared) - gone.cost;
    }

    /// Whether all queues together, and the queues of the user who has the session `to`, may grow
    /// by this many bytes of a stanza. `original` says that the stanza is an accepted one.
    pub(super) fn has_space_in_state(&self, to: SessionId, cost: u64, original: bool) -> bool {
        if self.is_route(to) {
            return self.has_space_in_routes(to, cost);
        }
        let once = self.limits.state_bytes;
        let waits = self.personal_bytes() + cost;
        let fits = if original {
            waits <= once
        } else {
            self.queued_bytes + cost <= once.saturating_mul(2)
        };
        // All queues together hold no more than one user may have, so the user need not be looked
        // up.
        if !fits || waits <= once / (2 * USER_SHARE) {
            return fits;
        }
        let session = self.sessions.get(&to);
        let user = session.and_then(|session| session.name.entity());
        // Replies get no more than other stanzas here. Otherwise users who never read their replies
        // could take the space of everybody else.
        user.is_none_or(|user| self.has_share(user, cost, once))
    }

    /// Whether so many more bytes may wait for a user, all sessions together, if `space` bytes may
    /// wait for all users.
    pub(super) fn has_share(&self, user: BareJid<'_>, cost: u64, space: u64) -> bool {
        let Some(user) = self.users.get(user) else {
            return true;
        };
        let waits: u64 = self
            .queues(user)
            .map(|it| self.personal_load(it).bytes)
            .sum();
        let spaces = (space, self.offline_budget().limit / 4 * 3);
        user.offline.cost() + waits + cost <= self.user_share(user, spaces, self.personal_bytes())
    }

    /// A quarter of the space that is left, or an equal part of half of `space` if that is more:
    /// however little is left, a user who has next to nothing waiting may have some of it.
    ///
    /// Anybody can add guests, so their quarter is of a smaller space, and their equal part shrinks
    /// with what is left.
    fn user_share(&self, user: &User, (space, for_guests): (u64, u64), used: u64) -> u64 {
        if user.is_temporary() && self.level >= Level::GUEST_QUEUE_SHARES {
            let min =
                (space / 16 * 15).saturating_sub(used) / GUEST_PARTS.max(self.users.len() as u64);
            return min.max(for_guests.saturating_sub(used) / USER_SHARE);
        }
        let min = space / 2 / self.users.len() as u64;
        min.max(space.saturating_sub(used) / USER_SHARE)
    }

    pub(super) fn queues<'a>(&'a self, user: &'a User) -> impl Iterator<Item = &'a Queue> {
        let sessions = user.sessions.values();
        sessions.filter_map(|id| Some(&self.sessions.get(id)?.queue))
    }

    /// The bytes in all queues that count against accepted stanzas.
    pub(super) fn personal_bytes(&self) -> u64 {
        if self.level < Level::ROOM_QUOTAS {
            return self.queued_bytes;
        }
        self.queued_bytes - self.copies.bytes() - self.routes.own_bytes()
    }

    /// The load of one queue that counts against accepted stanzas.
    fn personal_load(&self, queue: &Queue) -> Load {
        if self.level < Level::ROOM_QUOTAS {
            return queue.load();
        }
        queue.load().without(queue.broadcast_load())
    }

    /// The server's own stanzas in a queue.
    fn own_load(&self, session: &Session) -> Load {
        if self.level < Level::ROOM_QUOTAS {
            return session.queue.load();
        }
        own_load(session)
    }
}

/// The server's own stanzas in a queue. A route has a copy of a room's stanza for each occupant, so
/// only the bytes of those count.
pub(super) fn own_load(Session { queue, route, .. }: &Session) -> Load {
    let mut load = queue.load().without(queue.accepted_load().0);
    if route.is_some() {
        load.stanzas = load.stanzas.saturating_sub(queue.broadcast_load().stanzas);
    }
    load
}

/// Whether the queue of a session has space for an item.
pub(super) fn fits(session: &Session, limits: &Limits, level: Level, item: &Item) -> bool {
    if level < Level::ROOM_QUOTAS {
        return legacy::quota::fits(session, limits, item);
    }
    let (accepted, relayed) = session.queue.accepted_load();
    let (load, halves) = match (item.original, item.relayed) {
        (true, true) => (relayed, 2),
        (true, false) => (accepted.without(relayed), 2),
        (false, _) => (own_load(session), 4),
    };
    fits_halves(session, limits, load, item.cost(), halves)
}

/// Whether the queue of a session has space for a copy of what is said in a room, which counts for
/// `cost` bytes.
pub(super) fn fits_broadcast(session: &Session, limits: &Limits, level: Level, cost: u64) -> bool {
    if level < Level::ROOM_QUOTAS {
        return legacy::quota::fits_broadcast(session, limits, level, cost);
    }
    fits_halves(session, limits, own_load(session), cost, 3)
}

/// Whether the queue of a session has space for `cost` bytes, if `load` may grow to this many
/// halves of the limits.
pub(super) fn fits_halves(
    session: &Session,
    limits: &Limits,
    load: Load,
    cost: u64,
    halves: u64,
) -> bool {
    let (stanzas, bytes) = session.queue_limits(limits);
    load.stanzas < stanzas * halves / 2 && load.bytes + cost <= bytes.saturating_mul(halves) / 2
}
