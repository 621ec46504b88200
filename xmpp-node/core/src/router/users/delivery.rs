//! Delivery to users (RFC 6121, 8.5).
//!
//! | `to` | Message | Presence | IQ |
//! |---|---|---|---|
//! | full address of a client | queued | queued | queued |
//! | full address without a client | `chat`, `normal`: as to the bare address; `groupchat`: `service-unavailable`; others: discarded | discarded | `service-unavailable` |
//! | bare address of a user | `chat`, `normal`: to the best resource, or waits for the user; `headline`: to all available resources, or discarded; `groupchat`: `service-unavailable` | to all available resources, or discarded | from the user's own clients: answered by the server (contact list, ping, service discovery, session of RFC 3921); others: `service-unavailable` |
//! | unknown user | `service-unavailable` | discarded | `service-unavailable` |
//!
//! The best resource is the available one with the highest priority that is not negative. Among
//! equals, one that is not away is preferred, then the one that sent its presence last. If a queue
//! is full, the sender gets `resource-constraint`. An IQ does not reveal whether a user exists.
//! Subscriptions and probes are in `contacts`.
//!
//! The ledger counts a stanza that goes to several resources once. The further copies count as
//! stanzas of the server's own.
//!
//! # Bounds
//! Stanzas for a user who is away may take as much space as the queue of a session. What a sender
//! already has there counts twice, so one sender cannot fill it. Stanzas that return from an ended
//! session may take as much again. In addition, each user has a share of the space that is left for
//! all: see [`Router::has_share`].
//!
//! Messages with nothing but the state of a chat (XEP-0160, 3) and those with `<no-store/>` (XEP-0334) do not wait.
//! Copies for the user's other clients are in [`super::carbons`].

use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::ns;
use crate::router::contacts::roster::Subscription;
use crate::router::{
    Availability, Context, Item, Level, Router, Session, SessionId, User, services,
};
use crate::stanza::{Kind, Routed};

/// The fate of a message that no resource can receive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WhenUnavailable {
    /// It waits for the user.
    Store,
    /// It is answered by an error.
    Bounce,
    /// It is discarded.
    Discard,
}

/// Decides by the type of the message (RFC 6121, 8.5.2.2.1). An unknown type counts as `normal`.
pub(crate) fn when_unavailable(message: &Routed) -> WhenUnavailable {
    match message.stanza_type().as_deref() {
        Some("groupchat") => WhenUnavailable::Bounce,
        Some("headline" | "error") => WhenUnavailable::Discard,
        _ => WhenUnavailable::Store,
    }
}

impl Router {
    /// Routes a stanza to an address at the XMPP domain.
    pub(crate) fn route_to_user(
        &mut self,
        sender: SessionId,
        to: &Jid,
        stanza: Routed,
        context: &mut Context<'_>,
    ) {
        let username = to.local().unwrap_or_default();
        if stanza
            .from()
            .is_some_and(|from| self.has_blocked(to.as_str(), &from))
        {
            return match stanza.kind {
                Kind::Presence => self.ledger.discarded += 1,
                Kind::Message | Kind::Iq => {
                    let condition = StanzaCondition::ServiceUnavailable;
                    self.bounce(sender, &stanza, condition, context);
                }
            };
        }
        if stanza.kind == Kind::Presence {
            let kind = stanza.stanza_type();
            if kind.as_deref() == Some("probe") {
                return self.answer_probe(sender, username, &stanza, context);
            }
            if let Some(what) = kind.as_deref().and_then(Subscription::from_type) {
                self.ledger.delivered += 1;
                let from = stanza
                    .from()
                    .and_then(|from| Jid::from_normalized(&from).ok());
                let Some(from) = from.map(|from| from.bare()) else {
                    return;
                };
                let to = self.address_of(username);
                let stanza = stanza.readdressed(from.as_str(), &to);
                return self.receive_subscription(from.as_str(), username, what, stanza, context);
            }
        }
        let user = self.users.get(username);
        let bound = user
            .zip(to.resource())
            .and_then(|(user, resource)| user.sessions.get(resource).copied());
        if let Some(session) = bound {
            return self.deliver_to_client(sender, session, stanza, context);
        }
        let known = user.is_some();
        match (stanza.kind, when_unavailable(&stanza)) {
            (Kind::Message, WhenUnavailable::Store) if known => {
                self.route_message(sender, username, stanza, context)
            }
            (Kind::Message, WhenUnavailable::Discard)
                if known && to.is_bare() && stanza.answerable =>
            {
                self.route_to_all(
                    sender,
                    username,
                    &stanza,
                    |session| session.priority >= 0,
                    context,
                );
            }
            (Kind::Message, WhenUnavailable::Discard) => self.ledger.discarded += 1,
            (Kind::Presence, _) if known && to.is_bare() => {
                self.route_to_all(sender, username, &stanza, |_| true, context);
            }
            (Kind::Presence, _) => self.ledger.discarded += 1,
            (Kind::Iq, _) if known && to.is_bare() => {
                self.answer_for_user(sender, to, &stanza, context)
            }
            (Kind::Message | Kind::Iq, _) => {
                self.bounce(
                    sender,
                    &stanza,
                    StanzaCondition::ServiceUnavailable,
                    context,
                );
            }
        }
    }

    fn route_message(
        &mut self,
        sender: SessionId,
        username: &str,
        stanza: Routed,
        context: &mut Context<'_>,
    ) {
        if let Some(best) = self.direct_recipient(username) {
            return self.deliver_to_client(sender, best, stanza, context);
        }
        match self.when_away(&stanza) {
            WhenUnavailable::Store => {}
            WhenUnavailable::Discard => {
                self.ledger.discarded += 1;
                return;
            }
            WhenUnavailable::Bounce => {
                let condition = StanzaCondition::ServiceUnavailable;
                return self.bounce(sender, &stanza, condition, context);
            }
        }
        let item = context.item(self.as_delivered(stanza), true);
        if let Err(item) = self.store_offline(username, item) {
            let condition = StanzaCondition::ResourceConstraint;
            self.bounce(sender, &item.stanza, condition, context);
        }
    }

    /// Sends a stanza to all available resources: the stanza itself to the first, copies to the
    /// others.
    fn route_to_all(
        &mut self,
        sender: SessionId,
        username: &str,
        stanza: &Routed,
        wanted: impl Fn(Availability) -> bool,
        context: &mut Context<'_>,
    ) {
        let available = self.resources(username).filter(|(_, found)| wanted(*found));
        let available: Vec<SessionId> = available.map(|(session, _)| session).collect();
        let Some((first, others)) = available.split_first() else {
            self.ledger.discarded += 1;
            return;
        };
        for other in others {
            self.reply(*other, stanza.clone(), context);
        }
        self.deliver(sender, *first, stanza.clone(), context);
    }

    /// Answers an IQ to the bare address of a user. Only the user's own clients get more than an
    /// error.
    fn answer_for_user(
        &mut self,
        sender: SessionId,
        to: &Jid,
        stanza: &Routed,
        context: &mut Context<'_>,
    ) {
        let own = |session: &Session| session.name.bare_str() == to.as_str();
        let own = self.sessions.get(&sender).is_some_and(own);
        if own && self.roster_request(sender, to.local().unwrap_or_default(), stanza, context) {
            return;
        }
        let extended = own && self.level >= Level::DEVICES;
        if extended
            && (self.carbons_request(sender, stanza, context)
                || self.blocking_request(sender, to.local().unwrap_or_default(), stanza, context)
                || self.storage_request(sender, to.local().unwrap_or_default(), stanza, context))
        {
            return;
        }
        let reply = if own {
            services::reply_for_user(stanza, self.level, self.is_temporary(sender))
        } else {
            None
        };
        match reply {
            Some(reply) => {
                self.ledger.delivered += 1;
                self.reply(sender, reply, context);
            }
            None => self.bounce(sender, stanza, StanzaCondition::ServiceUnavailable, context),
        }
    }

    /// The best resource, if it may receive a stanza at once. There is none while older stanzas
    /// wait for the user, because those come first.
    pub(crate) fn direct_recipient(&self, username: &str) -> Option<SessionId> {
        let waits = |user: &User| !user.offline.is_empty();
        if self.users.get(username).is_none_or(waits) {
            return None;
        }
        self.best_resource(username)
    }

    /// The best resource: see the module documentation.
    fn best_resource(&self, username: &str) -> Option<SessionId> {
        // A client without a stream that gets copies misses nothing if another one is chosen.
        let sleeps = |session: &Session| session.options.carbons && session.attached.is_none();
        self.resources(username)
            .filter(|(_, found)| found.priority >= 0)
            .max_by_key(|(id, found)| (!self.sessions.get(id).is_some_and(sleeps), *found))
            .map(|(session, _)| session)
    }

    /// What becomes of a message of type `chat` or `normal` if the user is away.
    pub(crate) fn when_away(&self, message: &Routed) -> WhenUnavailable {
        if self.level < Level::DEVICES {
            WhenUnavailable::Store
        } else if message.is_chat_state() {
            WhenUnavailable::Discard
        } else if message.has_child("no-store", ns::HINTS) {
            WhenUnavailable::Bounce
        } else {
            WhenUnavailable::Store
        }
    }

    /// The available resources of a user.
    fn resources(&self, username: &str) -> impl Iterator<Item = (SessionId, Availability)> {
        let sessions = self.users.get(username).map(|user| &user.sessions);
        sessions.into_iter().flatten().filter_map(|(_, id)| {
            let session = self.sessions.get(id)?;
            Some((*id, session.availability?))
        })
    }

    /// Stores a stanza until the user is available, or returns it if too much waits already.
    ///
    /// Nobody knows how long the user will be away. All users who are away may therefore take three
    /// quarters of the space at most, and the rest remains for users who are available.
    fn store_offline(&mut self, username: &str, item: Item) -> Result<(), Item> {
        let (cost, limits) = (item.cost(), self.limits);
        let Some(user) = self.users.get(username) else {
            return Err(item);
        };
        // The stanzas of the sender that wait there count twice. However much one sender sends, space
        // remains for the next one.
        let own = user.offline.share_of_sender(&item);
        let stanzas = user.offline.len() as u64 + own.stanzas;
        let bytes = user.offline.cost() + own.bytes + cost;
        let fits = stanzas < u64::from(limits.queue_stanzas)
            && bytes <= limits.queue_bytes
            && self.personal_bytes() + cost <= limits.state_bytes
            && self.has_share(username, own.bytes + cost, limits.state_bytes / 2);
        if !fits {
            return Err(item);
        }
        self.users
            .change(username, |user| user.offline.push(item.unpinned()));
        self.queued_bytes += cost;
        Ok(())
    }

    /// Stores stanzas that waited for an ended session. They were part of the state before, so they
    /// may use twice the space.
    pub(crate) fn keep_offline(
        &mut self,
        username: &str,
        mut items: Vec<Item>,
        context: &mut Context<'_>,
    ) {
        // A session that took over stanzas of another session may have them behind newer ones.
        items.sort_by_key(|item| (item.index, item.offset));
        let Some(user) = self.users.get(username).filter(|_| !items.is_empty()) else {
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
        self.users.change(username, |user| user.offline.merge(kept));
        self.queued_bytes += bytes - before;
        for item in refused {
            self.bounce_queued(&item, StanzaCondition::ResourceConstraint, context);
        }
    }

    /// Delivers what waits for the user of a session. Called when a client confirmed stanzas, as
    /// its queue may have space now.
    pub(crate) fn deliver_offline_of(&mut self, session: SessionId, context: &mut Context<'_>) {
        let session = self.sessions.get(&session);
        let username = session.and_then(|session| session.name.local().map(str::to_owned));
        if let Some(username) = username {
            self.deliver_offline(&username, context);
        }
    }

    /// Delivers what waits for a user who is available. Called whenever a resource is added, ends,
    /// or has more space.
    pub(crate) fn deliver_offline(&mut self, username: &str, context: &mut Context<'_>) {
        let waits = |user: &User| !user.offline.is_empty();
        if self.users.get(username).is_some_and(waits)
            && let Some(first) = self.best_resource(username)
        {
            self.deliver_offline_to(username, first, context);
        }
    }

    /// Moves waiting stanzas to the queue of a session until it is full.
    fn deliver_offline_to(&mut self, username: &str, to: SessionId, context: &mut Context<'_>) {
        let oldest = |router: &Self| router.users.get(username)?.offline.items().next().cloned();
        while let Some(item) = oldest(self) {
            let cost = item.cost();
            if self.requeue(to, item, context).is_err() {
                break;
            }
            self.queued_bytes -= cost;
            self.users.change(username, |user| user.offline.pop());
        }
        if let Some(session) = self.sessions.get_mut(&to) {
            session.carried = session.queue.end();
        }
    }
}
