//! The queue of a user: stanzas that wait for no particular session. The module `offline` decides what enters and leaves it.
//!
//! They are kept in the order of the log. Stanzas that return from an ended session are put in
//! front of those that were accepted after them, so the order is never lost. The sums of the senders follow from the
//! queue, so a snapshot does not contain them.
//!
//! # Bounds
//! The queue may take as much space as that of a session. What a sender already has there counts twice, so one sender cannot fill
//! it. Stanzas that return from an ended session may take as much again. In addition, each user has a share of the space that is
//! left for all: see `quota`.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Deref;

use crate::error::StanzaCondition;
use crate::jid::BareJid;
use crate::module::Outcome;
use crate::router::bridges::shared::conversation::Conversation;
use crate::router::sessions::item::cost_of;
use crate::router::{Effects, Item, Queue, SessionId};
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

impl Offline {
    /// The part of the queue that comes from the sender of an item.
    pub(crate) fn share_of_sender(&self, item: &Item) -> SenderShare {
        let sender = Conversation::of(&item.stanza);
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
    /// Nobody knows how long the user will be offline. All such users may therefore take three quarters of the space at most, and
    /// the rest remains for users who are available.
    pub(crate) fn store(&mut self, jid: BareJid<'_>, stanza: RoutedStanza) -> Outcome {
        let item = self.context.item(stanza, true);
        let (cost, limits) = (item.cost(), self.limits);
        let fits = self.users.get(jid).is_some_and(|user| {
            let own = user.offline.share_of_sender(&item);
            user.offline.len() as u64 + own.stanzas < u64::from(limits.queue_stanzas)
                && user.offline.cost() + own.bytes + cost <= limits.queue_bytes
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

    /// Accepts a stanza that another server has got at the time `stamp`, and queues it for a user. Returns whether there was space.
    pub(crate) fn store_imported(
        &mut self,
        jid: BareJid<'_>,
        stanza: RoutedStanza,
        stamp: u64,
    ) -> bool {
        let (cost, limits) = (cost_of(&stanza), self.limits);
        let fits = self.users.get(jid).is_some_and(|user| {
            (user.offline.len() as u64) < u64::from(limits.queue_stanzas)
                && user.offline.cost() + cost <= limits.queue_bytes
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

    /// Queues items of an ended session for its user. They were part of the state before, so they may use twice the space.
    pub(crate) fn store_again(&mut self, jid: BareJid<'_>, mut items: Vec<Item>) {
        // A session that took over stanzas of another session may have them behind newer ones.
        items.sort_by_key(|item| (item.index, item.offset));
        let Some(user) = self.users.get(jid).filter(|_| !items.is_empty()) else {
            return;
        };
        let most = u64::from(self.limits.queue_stanzas) * 2;
        let most_bytes = self.limits.queue_bytes.saturating_mul(2);
        let (mut stanzas, before) = (user.offline.len() as u64, user.offline.cost());
        let mut bytes = before;
        let (kept, refused): (Vec<Item>, Vec<Item>) = items.into_iter().partition(|item| {
            let fits = stanzas < most && bytes + item.cost() <= most_bytes;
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

    /// Removes the chosen stanzas from the queue of a user, and sends errors to their senders. Returns whether there were any.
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

    /// Queues an item of an ended session for another one, or returns it if there is no space.
    pub(crate) fn requeue(&mut self, to: SessionId, item: Item) -> Result<(), Item> {
        self.router.requeue(to, item, self.context)?;
        self.mark_delayed(to);
        Ok(())
    }

    /// Moves stanzas from the queue of a user to that of a session, until one is empty or the other full.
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
