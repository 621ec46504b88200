//! The queue of a user: stanzas that wait for no particular session. The module `offline` decides
//! what enters and leaves it.
//!
//! The stanzas are kept in the order of the log. Stanzas that return from an ended session are put
//! in front of those that were accepted after them, so the order is never lost. The sums of the
//! senders follow from the queue, so a snapshot does not contain them.
//!
//! # Bounds
//! The queue may take as much space as that of a session. What a sender already has there counts
//! twice, so one sender cannot fill it. Stanzas that return from an ended session may take as much
//! again. In addition, each user has a share of the space that is left for all: see `quota`.
//! Stanzas that have moved to the store count for the queue and for their sender, but not for that
//! share.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Deref;

use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::{Listed as _, Outcome};
use crate::modules::offline::{self, Backlog};
use crate::router::bridges::shared::conversation::Conversation;
use crate::router::sessions::item::cost_of;
use crate::router::{Effects, Item, Load, Position, Queue, Router, SessionId, User};
use crate::stanza::RoutedStanza;

/// A queue that counts what each sender has in it. All methods that change the queue keep the sums
/// right.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Offline {
    queue: Queue,
    senders: BTreeMap<Conversation, SenderShare>,
}

/// The part of a queue that comes from one sender, a bare address.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct SenderShare {
    pub(crate) stanzas: u64,
    /// Counted as in [`Item::cost`].
    pub(crate) bytes: u64,
}

impl User {
    /// The number of offline messages, in memory and in the store.
    pub fn offline_messages(&self) -> u64 {
        self.offline_load().stanzas
    }

    /// Whether offline messages wait, in memory or in the store.
    pub(crate) fn has_offline_messages(&self) -> bool {
        !self.offline.is_empty() || self.offline_backlog().has_rows()
    }

    /// The offline messages in the store.
    pub fn offline_backlog(&self) -> &Backlog {
        offline::Offline::user(&self.slots)
    }

    pub(in crate::router) fn offline_load(&self) -> Load {
        self.offline.load().with(self.offline_backlog().load())
    }
}

impl Router {
    /// The offline messages that the ledger counts, including those of removed users that still
    /// await their errors.
    pub(in crate::router) fn offline_originals(&self) -> u64 {
        self.users.totals().offline_originals + offline::unreturned(self)
    }
}

impl Item {
    /// The item's position in the log.
    pub(crate) fn position(&self) -> Position {
        (self.index, self.offset)
    }
}

impl Offline {
    /// The part of the queue that comes from the sender of a stanza.
    pub(crate) fn share_of_sender(&self, stanza: &RoutedStanza) -> SenderShare {
        let sender = Conversation::of(stanza);
        self.senders.get(&sender).copied().unwrap_or_default()
    }

    pub(crate) fn push(&mut self, item: Item) {
        self.count(&item);
        self.queue.push(item);
    }

    /// See [`Queue::merge`].
    pub(crate) fn merge(&mut self, items: Vec<Item>) {
        items.iter().for_each(|item| self.count(item));
        self.queue.merge(items);
    }

    pub(crate) fn pop(&mut self) -> Option<Item> {
        let item = self.queue.pop()?;
        if let Entry::Occupied(mut entry) = self.senders.entry(Conversation::of(&item.stanza)) {
            let part = entry.get_mut();
            part.stanzas -= 1;
            part.bytes -= item.cost();
            if part.stanzas == 0 {
                entry.remove();
            }
        }
        if self.queue.is_empty() {
            // Frees the capacity of both collections.
            *self = Self::default();
        }
        Some(item)
    }

    /// Removes and returns all stanzas for a full address, oldest first.
    pub(crate) fn take_for(&mut self, address: &str) -> Vec<Item> {
        self.take_if(|item| item.stanza.to().as_deref() == Some(address))
    }

    fn take_if(&mut self, is_taken: impl Fn(&Item) -> bool) -> Vec<Item> {
        if !self.queue.items().any(&is_taken) {
            return Vec::new();
        }
        let (taken, left): (Vec<Item>, Vec<Item>) =
            self.queue.take().into_iter().partition(is_taken);
        self.senders.clear();
        left.into_iter().for_each(|item| self.push(item));
        taken
    }

    /// Removes and returns the stanzas at the chosen indices.
    fn take_at(&mut self, is_taken: impl Fn(usize) -> bool) -> Vec<Item> {
        let length = self.queue.len();
        let prefix = (0..length).take_while(|at| is_taken(*at)).count();
        if !(prefix..length).any(&is_taken) {
            return (0..prefix).filter_map(|_| self.pop()).collect();
        }
        let mut taken = Vec::new();
        for (at, item) in std::mem::take(self).into_items().into_iter().enumerate() {
            if is_taken(at) {
                taken.push(item)
            } else {
                self.push(item)
            }
        }
        taken
    }

    /// All stanzas, oldest first.
    pub(crate) fn into_items(mut self) -> VecDeque<Item> {
        self.queue.take()
    }

    fn count(&mut self, item: &Item) {
        let part = self.senders.entry(Conversation::of(&item.stanza));
        let part = part.or_default();
        part.stanzas += 1;
        part.bytes += item.cost();
    }
}

impl From<Queue> for Offline {
    fn from(queue: Queue) -> Self {
        let mut offline = Self::default();
        queue.items().for_each(|item| offline.count(item));
        Self { queue, ..offline }
    }
}

impl Deref for Offline {
    type Target = Queue;

    fn deref(&self) -> &Queue {
        &self.queue
    }
}

impl Effects<'_> {
    /// Queues the accepted stanza for a user.
    ///
    /// Nobody knows how long the user will be offline. All such users may therefore take three
    /// quarters of the space at most, and the rest remains for users who are available.
    pub(crate) fn store(&mut self, jid: BareJid<'_>, stanza: RoutedStanza) -> Outcome {
        let item = self.context.item(stanza, true);
        let cost = item.cost();
        let limits = self.limits;
        let fits = self.users.get(jid).is_some_and(|user| {
            let own = user.offline.share_of_sender(&item.stanza);
            let all = user.offline_load();
            let stored = self.stored_share(user, &item.stanza);
            all.stanzas + own.stanzas + stored.stanzas < u64::from(limits.queue_stanzas)
                && all.bytes + own.bytes + stored.bytes + cost <= limits.queue_bytes
                && self.personal_bytes() + cost <= limits.state_bytes
                && self.has_share(jid, own.bytes + cost, self.offline_budget().limit)
        });
        if !fits {
            return Outcome::Error(self.exceeds(
                "The offline queue of the recipient, or the share of one sender in it, is full",
            ));
        }
        if let Err(condition) = self.charge_offline(jid, &item) {
            return Outcome::Error(condition);
        }
        self.router
            .users
            .change(jid, |user| user.offline.push(item.unpinned()));
        self.router.queued_bytes += cost;
        Outcome::Queued
    }

    /// What the sender of a stanza has in the store for a user. All guests count as one sender.
    fn stored_share(&self, user: &User, stanza: &RoutedStanza) -> Load {
        let backlog = user.offline_backlog();
        if backlog.messages() == 0 {
            return Load::default();
        }
        let of_payer = backlog.of_address(self.payer().name());
        std::cmp::max_by_key(backlog.of_sender(stanza), of_payer, |it| it.stanzas)
    }

    /// Accepts a stanza that another server has got at the time `stamp`, and queues it for a user.
    /// Returns whether there was space.
    pub(crate) fn store_imported(
        &mut self,
        jid: BareJid<'_>,
        stanza: RoutedStanza,
        stamp: u64,
    ) -> bool {
        let cost = cost_of(&stanza);
        let limits = self.limits;
        let fits = self.users.get(jid).is_some_and(|user| {
            user.offline_messages() < u64::from(limits.queue_stanzas)
                && user.offline_load().bytes + cost <= limits.queue_bytes
                && self.personal_bytes() + cost <= self.offline_budget().limit
        });
        if fits {
            let item = Item::new(stanza, self.reserve(1), stamp, true);
            self.router
                .users
                .change(jid, |user| user.offline.push(item));
            self.router.queued_bytes += cost;
            self.router.ledger.accepted += 1;
        }
        fits
    }

    /// Queues items of an ended session for its user. They were part of the state before, so they
    /// may use twice the space.
    pub(crate) fn store_again(&mut self, jid: BareJid<'_>, mut items: Vec<Item>) {
        // A session that took over stanzas of another session may have them behind newer ones.
        items.sort_by_key(Item::position);
        let Some(user) = self.users.get(jid).filter(|_| !items.is_empty()) else {
            return;
        };
        let max = u64::from(self.limits.queue_stanzas) * 2;
        let max_bytes = self.limits.queue_bytes.saturating_mul(2);
        let mut stanzas = user.offline_messages();
        let before = user.offline_load().bytes;
        let mut bytes = before;
        let (kept, refused): (Vec<Item>, Vec<Item>) = items.into_iter().partition(|item| {
            let fits = stanzas < max && bytes + item.cost() <= max_bytes;
            stanzas += u64::from(fits);
            bytes += if fits { item.cost() } else { 0 };
            fits
        });
        let kept = kept.into_iter().map(Item::unpinned).collect();
        self.router
            .users
            .change(jid, |user| user.offline.merge(kept));
        self.router.queued_bytes += bytes - before;
        for item in refused {
            self.expire(&item, Some(StanzaCondition::ResourceConstraint));
        }
    }

    /// Removes the chosen stanzas from the queue of a user, and sends errors to their senders.
    /// Returns whether there were any.
    pub(crate) fn bounce_stored(
        &mut self,
        jid: BareJid<'_>,
        is_chosen: impl Fn(&RoutedStanza) -> bool,
    ) -> bool {
        let take = |offline: &mut Offline| offline.take_if(|item| is_chosen(&item.stanza));
        let taken = self
            .router
            .users
            .change(jid, |user| take(&mut user.offline))
            .unwrap_or_default();
        self.router.queued_bytes -= taken.iter().map(Item::cost).sum::<u64>();
        for item in &taken {
            self.expire(item, Some(StanzaCondition::ServiceUnavailable));
        }
        !taken.is_empty()
    }

    /// Ends an item of an ended session by an error, or silently.
    pub(crate) fn expire(&mut self, item: &Item, condition: Option<StanzaCondition>) {
        match condition {
            Some(condition) => self.router.bounce_queued(item, condition, self.context),
            None => {
                self.router.end_lease(item);
                self.router.ledger.discarded += 1;
            }
        }
    }

    /// Ends a waiting message that is beyond the retention.
    pub(crate) fn count_expired(&mut self, item: &Item) {
        if self.level() >= crate::router::Level::COMPLETE_ERASURE {
            let error = StanzaCondition::ServiceUnavailable.into();
            let text = "The message has expired before its recipient was online";
            return self
                .router
                .bounce_explained(item, error, text, self.context);
        }
        self.router.end_lease(item);
        self.router.ledger.expired += 1;
    }

    /// Queues an item of an ended session for another one, or returns it if there is no space.
    pub(crate) fn requeue(&mut self, to: SessionId, item: Item) -> Result<(), Item> {
        self.router.requeue(to, item, self.context)?;
        self.mark_delayed(to);
        Ok(())
    }

    /// Moves stanzas from the queue of a user to that of a session, until one is empty or the other
    /// full.
    pub(crate) fn flush(&mut self, jid: BareJid<'_>, to: SessionId) {
        while let Some(item) = self
            .users
            .get(jid)
            .and_then(|it| it.offline.items().next().cloned())
            && self.take_over(to, item)
        {
            self.router.users.change(jid, |user| user.offline.pop());
        }
        self.mark_delayed(to);
    }

    /// Like [`Self::flush`], with only the stanzas for the session's full JID.
    pub(crate) fn flush_addressed(&mut self, jid: BareJid<'_>, to: SessionId) {
        let Some(full) = self.jid_of(to) else { return };
        let taken = self
            .router
            .users
            .change(jid, |user| user.offline.take_for(full.as_str()));
        let Some(items) = taken.filter(|it| !it.is_empty()) else {
            return;
        };
        let left = items
            .into_iter()
            .skip_while(|item| self.take_over(to, item.clone()))
            .collect();
        self.router
            .users
            .change(jid, |user| user.offline.merge(left));
        self.mark_delayed(to);
    }

    /// Moves each stanza from the queue of a user to the session that `target` gives for it, until
    /// a session is full.
    pub(crate) fn flush_each(
        &mut self,
        jid: BareJid<'_>,
        target: impl Fn(&Item) -> Option<SessionId>,
    ) {
        let Some(queue) = self.users.get(jid).map(|it| it.offline.queue.clone()) else {
            return;
        };
        let mut moved = Vec::new();
        for (at, item) in queue.items().enumerate() {
            let Some(to) = target(item) else { continue };
            if self.requeue(to, item.clone()).is_err() {
                break;
            }
            moved.push(at);
        }
        // Otherwise the change would copy the items.
        drop(queue);
        self.take_offline(jid, |at| moved.binary_search(&at).is_ok());
    }

    /// Removes the stanzas at the chosen indices from the queue of a user. The caller must queue,
    /// store or end them.
    pub(crate) fn take_offline(
        &mut self,
        jid: BareJid<'_>,
        is_taken: impl Fn(usize) -> bool,
    ) -> Vec<Item> {
        let users = &mut self.router.users;
        let taken = users.change(jid, |user| user.offline.take_at(is_taken));
        let taken = taken.unwrap_or_default();
        self.router.queued_bytes -= taken.iter().map(Item::cost).sum::<u64>();
        taken
    }

    /// Discharges the sender of a stanza that leaves memory, and returns the name of the party that
    /// was charged.
    pub(crate) fn end_lease_of(&mut self, item: &Item) -> Option<String> {
        let party = self.usage().queued.party(item.position())?;
        let name = party.name().to_owned();
        self.router.end_lease(item);
        Some(name)
    }

    /// Whether so many bytes may return from the store, for the user of a session.
    pub(crate) fn has_space_for_offline(&self, session: SessionId, bytes: u64) -> bool {
        self.has_space_in_state(session, bytes, true)
    }

    /// Returns stanzas from the store to the queue of a user.
    pub(crate) fn restore_offline(&mut self, jid: BareJid<'_>, mut items: Vec<Item>) {
        items.sort_by_key(Item::position);
        self.router.queued_bytes += items.iter().map(Item::cost).sum::<u64>();
        self.router
            .users
            .change(jid, |user| user.offline.merge(items));
    }

    /// Counts stanzas from the store that the ledger did not know.
    pub(crate) fn count_accepted(&mut self, stanzas: u64) {
        self.router.ledger.accepted += stanzas;
    }

    /// Counts stanzas in the store that end without an error.
    pub(crate) fn count_discarded(&mut self, stanzas: u64) {
        self.router.ledger.discarded += stanzas;
    }

    /// Queues an item that the caller removes from the queue of a user, if there is space.
    fn take_over(&mut self, to: SessionId, item: Item) -> bool {
        let cost = item.cost();
        let fits = self.router.requeue(to, item, self.context).is_ok();
        self.router.queued_bytes -= if fits { cost } else { 0 };
        fits
    }

    fn mark_delayed(&mut self, id: SessionId) {
        if let Some(session) = self.router.sessions.get_mut(&id) {
            session.carried = session.queue.end();
        }
    }
}
