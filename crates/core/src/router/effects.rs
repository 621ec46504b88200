//! The only way in which a module changes anything: its own state, and queues. Reading goes through
//! [`Router`].
//!
//! The methods keep the ledger, the quotas and the positions in the log right, so modules do no
//! bookkeeping. Those for the queues of users are in `users::offline`.

use std::ops::Deref;

use super::bridges::shared::conversation::Request;
use super::entry::packing::Packed;
use super::quota::fits_broadcast;
use super::{Context, Item, Level, Position, Router, Session, SessionId, User};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Listed, Outcome, Stored};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::Xml;

/// A module's handle on the state, while one command is applied.
pub(crate) struct Effects<'a> {
    pub(super) router: &'a mut Router,
    pub(super) context: &'a mut Context,
}

impl Deref for Effects<'_> {
    type Target = Router;

    fn deref(&self) -> &Router {
        self.router
    }
}

/// The state of modules. The first argument proves that the caller is the module.
impl Router {
    pub(crate) fn state<M: Listed>(&self, _: M) -> &M::State {
        &M::entry(&self.modules).state
    }

    pub(crate) fn user_state<M: Listed>(&self, _: M, user: BareJid<'_>) -> Option<&M::User> {
        Some(M::user(&self.users.get(user)?.slots))
    }

    /// A user together with the module's state for it, in one look-up.
    pub(crate) fn account_with_state<M: Listed>(
        &self,
        _: M,
        user: BareJid<'_>,
    ) -> Option<(&User, &M::User)> {
        self.users.get(user).map(|it| (it, M::user(&it.slots)))
    }

    pub(crate) fn session_state<M: Listed>(&self, _: M, id: SessionId) -> Option<&M::Session> {
        Some(M::session(&self.sessions.get(&id)?.slots))
    }

    pub(super) fn effects<'a>(&'a mut self, context: &'a mut Context) -> Effects<'a> {
        Effects {
            router: self,
            context,
        }
    }
}

impl Effects<'_> {
    /// The time stamp of the log entry, in milliseconds since 1970.
    pub(crate) fn now(&self) -> u64 {
        self.context.stamp
    }

    /// As [`Router::jid_of`], without a look-up for the sender.
    pub(crate) fn jid_of(&self, id: SessionId) -> Option<Jid> {
        let known = self.context.sending_client(id).map(|it| it.name.clone());
        known.or_else(|| self.router.jid_of(id))
    }

    /// As [`Router::is_only_client`], without a look-up for the sender.
    pub(crate) fn is_only_client(&self, id: SessionId) -> bool {
        let known = self.context.sending_client(id);
        known.map_or_else(|| self.router.is_only_client(id), |it| it.is_only_client)
    }

    /// Whether [`Event::Refused`] may have named this session. It needs no look-up.
    pub(crate) fn may_have_refusals(&self, id: SessionId) -> bool {
        let known = self.context.sending_client(id);
        known.is_none_or(|it| it.has_refusals)
    }

    /// The position in the log that the next stanza gets.
    pub(crate) fn position(&self) -> Position {
        (self.context.index, self.context.offset)
    }

    /// Reserves consecutive positions for stanzas that need ids of their own, and returns the
    /// first.
    pub(crate) fn reserve(&mut self, positions: u32) -> Position {
        let first = self.position();
        self.context.offset += positions;
        first
    }

    /// Adds to the work that this command has done, and returns the sum. A module defers what would
    /// make one command too long.
    pub(crate) fn add_work(&mut self, stanzas: usize) -> usize {
        self.context.work += stanzas;
        self.context.work
    }

    pub(crate) fn emit(&mut self, event: Event<'_>) {
        self.router.emit(event, self.context);
    }

    pub(crate) fn change_state<M: Listed, T>(
        &mut self,
        _: M,
        change: impl FnOnce(&mut M::State) -> T,
    ) -> T {
        let (done, sizes) = measured(&mut M::entry_mut(&mut self.router.modules).state, change);
        self.router.charge::<M>(sizes);
        done
    }

    /// Changes the module's state of a user, if the user exists.
    pub(crate) fn change_user<M: Listed, T>(
        &mut self,
        _: M,
        user: BareJid<'_>,
        change: impl FnOnce(&mut M::User) -> T,
    ) -> Option<T> {
        let users = &mut self.router.users;
        let (done, sizes) =
            users.change(user, |user| measured(M::user_mut(&mut user.slots), change))?;
        self.router.charge_user::<M>(user, sizes);
        Some(done)
    }

    /// Changes the module's state of a session, if that is a client's.
    pub(crate) fn change_session<M: Listed, T>(
        &mut self,
        _: M,
        id: SessionId,
        change: impl FnOnce(&mut M::Session) -> T,
    ) -> Option<T> {
        let session = self
            .router
            .sessions
            .get_mut(&id)
            .filter(|it| it.is_client())?;
        let (done, sizes) = measured(M::session_mut(&mut session.slots), change);
        if sizes.0 != sizes.1
            && let Some(user) = session.name.clone().entity()
        {
            self.router.charge_user::<M>(user, sizes);
        }
        Some(done)
    }

    /// Queues the accepted stanza of `sender` for a session.
    pub(crate) fn deliver(
        &mut self,
        sender: SessionId,
        to: SessionId,
        stanza: RoutedStanza,
    ) -> Outcome {
        self.router.deliver(sender, to, stanza, self.context)
    }

    /// Queues the accepted stanza under other JIDs than it came with. Returns whether there was
    /// space.
    pub(crate) fn forward(&mut self, to: SessionId, stanza: &RoutedStanza) -> bool {
        let mut item = self.context.item(stanza.clone(), true);
        item.relayed =
            self.level >= Level::ROOM_QUOTAS && self.session(to).is_some_and(|it| it.is_client());
        let fits = self.enqueue_accepted(to, item).is_ok();
        if fits {
            self.router.note_sent(to, stanza);
        }
        fits
    }

    /// Makes the answer to a forwarded request reach the session that has sent it.
    pub(crate) fn await_answer(&mut self, sender: SessionId, request: &RoutedStanza) {
        if self.context.from_shared
            && let Some(request) = Request::sent(request)
        {
            self.router.remember_request(sender, request, self.context);
        }
    }

    /// Routes several stanzas in place of the accepted one. Each counts as accepted, and `None` as
    /// discarded.
    pub(crate) fn reroute(
        &mut self,
        sender: SessionId,
        stanzas: Vec<Option<(&Jid, RoutedStanza)>>,
    ) -> Outcome {
        for (number, next) in stanzas.into_iter().enumerate() {
            self.router.ledger.accepted += u64::from(number > 0);
            // The accepted stanza may be in its sender's archive, under the id of this position.
            self.context.offset += u32::from(number > 0 || self.level >= Level::REROUTED_IDS);
            match next {
                Some((to, stanza)) => {
                    let packed = Packed {
                        to: to.domain(),
                        reject: None,
                        stanza,
                    };
                    self.router.route(sender, packed, self.context);
                }
                None => self.router.ledger.discarded += 1,
            }
        }
        Outcome::Queued
    }

    /// Queues a copy of the accepted stanza, with the same id.
    pub(crate) fn copy(&mut self, to: SessionId, stanza: RoutedStanza) {
        if self.copy_displaces_others(to) {
            self.router.ledger.replies += 1;
            self.router.ledger.replies_dropped += 1;
        } else {
            self.router.reply(to, stanza, self.context);
        }
    }

    /// Queues a stanza of the server's own, with an id of its own. Returns whether there was space.
    pub(crate) fn send(&mut self, to: SessionId, stanza: RoutedStanza) -> bool {
        let fits = self.router.reply(to, stanza, self.context);
        self.context.offset += 1;
        fits
    }

    /// Sends a stanza of the server's own to a client's full JID, or to a JID at a bridge or at
    /// another server.
    pub(crate) fn send_to(&mut self, to: &Jid, stanza: &RoutedStanza) {
        self.try_send_to(to, stanza);
    }

    /// Like [`Self::send_to`], and returns the session that has taken the stanza.
    pub(crate) fn try_send_to(&mut self, to: &Jid, stanza: &RoutedStanza) -> Option<SessionId> {
        let session = self.session_of(to, stanza)?;
        let fits = self.send(session, stanza.clone());
        fits.then(|| self.router.note_sent(session, stanza))?;
        Some(session)
    }

    /// Sends an IQ set of the server to a client. Returns whether there was space.
    pub(crate) fn send_push(&mut self, to: SessionId, payload: &Xml) -> bool {
        let (index, offset) = self.position();
        let id = format!("push-{index}-{offset}");
        self.jid_of(to).is_some_and(|jid| {
            let attributes = [("to", jid.as_str()), ("id", &id), ("type", "set")];
            self.send(to, RoutedStanza::made(Kind::Iq, &attributes, payload))
        })
    }

    /// The session that receives a stanza to a client's full JID, or to a JID at a bridge or at
    /// another server.
    pub(crate) fn session_of(&mut self, to: &Jid, stanza: &RoutedStanza) -> Option<SessionId> {
        self.router.session_of(to, stanza, self.context)
    }

    /// Queues a stanza without `to` that many clients get. Those with the same `position` share its
    /// text. Returns whether there was space.
    pub(crate) fn broadcast(
        &mut self,
        to: SessionId,
        stanza: &RoutedStanza,
        position: Position,
    ) -> bool {
        let item = Item::for_all(stanza.clone(), position, self.now());
        let (limits, level, cost) = (self.limits, self.level, item.cost());
        let has_space = |it: &Session| fits_broadcast(it, &limits, level, cost);
        let fits = self.has_space_in_broadcasts(to, stanza, position)
            && self
                .router
                .requeue_if(to, item, self.context, has_space)
                .is_ok();
        self.router.ledger.replies += u64::from(fits);
        fits
    }

    /// The presence that was [broadcast](Self::broadcast) with this `position`, while a queue has
    /// it.
    pub(crate) fn queued_presence(&self, position: Position) -> Option<RoutedStanza> {
        self.router.copies.presence(position).cloned()
    }

    /// Like [`Self::broadcast`] for a JID at a bridge. Several of them may have one queue, so each
    /// gets its own text and position.
    pub(crate) fn broadcast_to_bridge(&mut self, to: &Jid, stanza: &RoutedStanza) -> bool {
        let stanza = stanza.with(Some(to.as_str()), "");
        let position = self.position();
        let Some(session) = self.session_of(to, &stanza) else {
            // The bridge's last session has just ended, and its event will follow.
            self.reserve(1);
            return true;
        };
        let fits = self.has_space_for_broadcast(session, &stanza, position)
            && self.router.reply(session, stanza.clone(), self.context);
        if fits {
            self.router.note_sent(session, &stanza);
        }
        self.reserve(1);
        fits
    }
}

/// Makes a change, and returns the sizes before and after it.
fn measured<S: Stored, T>(state: &mut S, change: impl FnOnce(&mut S) -> T) -> (T, (u64, u64)) {
    let before = state.size();
    let done = change(state);
    (done, (before, state.size()))
}
