//! Sessions of clients.
//!
//! The session of a client is an ordinary session. It serves a full address as the session of a
//! bridge serves a domain: attachment, queue, resumption and ledger are the same code. Only its end
//! differs. A client without XEP-0198 loses its session with its stream. A client with XEP-0198 can
//! resume the session within the time that it asked for ([`ClientOptions`](super::ClientOptions)). When the session ends, stanzas that the
//! client did not confirm are treated as if they were sent to a resource that does not exist (RFC
//! 6121, 8.5.3.2; XEP-0198, 5):
//!
//! | Stanza | Outcome |
//! |---|---|
//! | a message of type `chat` or `normal` | goes to another available resource; if there is none, it waits for the user |
//! | a request (IQ `get` or `set`), a `groupchat` message, any message through a chat room | is answered by an error |
//! | a `headline`, a presence, a result, an error | is discarded |
//!
//! # Bounds
//! The command that binds a resource carries the maximum number of resources of a user. If the user
//! has that many, the new one replaces the session that has waited longest to be resumed. If none
//! waits, the client gets `resource-constraint`.

use ring::digest::{SHA256, digest};

use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::router::users::delivery::{WhenUnavailable, when_unavailable};
use crate::router::{
    Context, Item, Newcomer, News, OnConflict, Queue, Refusal, Router, SessionId, User,
};
use crate::stanza::Kind;

/// The request of a client to bind a resource.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResourceRequest<'a> {
    pub(crate) username: &'a str,
    pub(crate) generation: u32,
    /// The requested resource; empty if the client leaves the choice to the server.
    pub(crate) resource: &'a str,
    pub(crate) on_conflict: OnConflict,
    pub(crate) most: u32,
}

impl Router {
    pub(crate) fn bind_resource(
        &mut self,
        newcomer: Newcomer,
        wanted: ResourceRequest<'_>,
        context: &mut Context<'_>,
    ) {
        match self.resource_for(newcomer.session, wanted, context) {
            Ok(name) => {
                if let (Some(local), Some(resource)) = (name.local(), name.resource()) {
                    let resource = resource.to_owned();
                    self.users.change(local, |user| {
                        user.sessions.insert(resource, newcomer.session)
                    });
                }
                self.begin_session(newcomer, name.clone(), Queue::default(), context);
                self.deliver_offline_at(newcomer.session, &name, context);
            }
            Err(refusal) => context.refuse(newcomer, refusal),
        }
    }

    /// Moves stanzas that wait for the full address of a new session into its queue. They come
    /// first, because they are older than whatever is sent to that address from now on.
    fn deliver_offline_at(&mut self, id: SessionId, name: &Jid, context: &mut Context<'_>) {
        let username = name.local().unwrap_or_default();
        let waiting = self
            .users
            .get(username)
            .is_some_and(|user| !user.offline.is_empty());
        if !waiting {
            return;
        }
        let take = |user: &mut User| user.offline.take_for(name.as_str());
        let waited = self.users.change(username, take).unwrap_or_default();
        if waited.is_empty() {
            return;
        }
        let mut left = Vec::new();
        for item in waited {
            let cost = item.cost();
            if left.is_empty() {
                match self.requeue(id, item, context) {
                    Ok(()) => self.queued_bytes -= cost,
                    Err(item) => left.push(item),
                }
            } else {
                left.push(item);
            }
        }
        self.users.change(username, |user| user.offline.merge(left));
        if let Some(session) = self.sessions.get_mut(&id) {
            session.carried = session.queue.end();
        }
    }

    /// Chooses the address of a new session, and ends the session that had it before.
    fn resource_for(
        &mut self,
        session: SessionId,
        wanted: ResourceRequest<'_>,
        context: &mut Context<'_>,
    ) -> Result<Jid, Refusal> {
        let user = self
            .users
            .get(wanted.username)
            .filter(|user| user.generation() == wanted.generation)
            .ok_or(Refusal::NotAuthorized)?;
        // Session ids are random, so a duplicate means that a node chose a bad one. The existing
        // session must not suffer.
        if self.sessions.contains_key(&session) {
            return Err(Refusal::Conflict);
        }
        let holder = user.sessions.get(wanted.resource).copied();
        let served = holder
            .and_then(|holder| self.sessions.get(&holder))
            .is_some_and(|holder| holder.attached.is_some());
        let (resource, replaced) = match (holder, wanted.on_conflict) {
            (None, _) if wanted.resource.is_empty() => (unpredictable(session), None),
            (None, _) => (wanted.resource.to_owned(), None),
            (Some(_), OnConflict::Refuse) if served => return Err(Refusal::Conflict),
            (Some(_), OnConflict::Rename) if served => (
                format!("{}-{}", wanted.resource, unpredictable(session)),
                None,
            ),
            (Some(holder), _) => (wanted.resource.to_owned(), Some(holder)),
        };
        let full = replaced.is_none() && user.sessions.len() >= wanted.most as usize;
        // If the user has too many resources, the one that has waited longest for a stream gives
        // way. Otherwise a client that often loses its connection would lock its user out.
        let longest = || {
            let detached = user.sessions.values().filter_map(|id| {
                let session = self.sessions.get(id)?;
                session.attached.is_none().then_some((session.since, *id))
            });
            detached.min().map(|(_, id)| id)
        };
        let replaced = match full {
            true => Some(longest().ok_or(Refusal::TooManyResources)?),
            false => replaced,
        };
        let address = format!("{}@{}/{resource}", wanted.username, self.domain);
        let name = Jid::from_normalized(&address).map_err(|_| Refusal::Conflict)?;
        if let Some(replaced) = replaced {
            self.end_client(replaced, context);
        }
        Ok(name)
    }

    /// Ends the session of a client. What waits in its queue goes where the table of this module
    /// says.
    pub(crate) fn end_client(&mut self, id: SessionId, context: &mut Context<'_>) {
        self.end_presence(id, None, context);
        let Some(mut session) = self.sessions.remove(&id) else {
            return;
        };
        self.detached.remove(&id);
        let username = session.name.local().unwrap_or_default();
        let resource = session.name.resource().unwrap_or_default();
        self.users.change(username, |user| {
            if user.sessions.get(resource) == Some(&id) {
                user.sessions.remove(resource);
            }
        });
        self.end_temporary(username, context);
        self.release(&session.queue.all());
        context.news.push(News::Session(id));
        let mut kept = Vec::new();
        for item in session.queue.take() {
            let behind = !kept.is_empty();
            kept.extend(self.redirect(username, item, behind, context));
        }
        self.keep_offline(username, kept, context);
        self.deliver_offline(username, context);
    }

    /// Removes presences after `written` from the queue of a client, if later ones replace them. The
    /// counters of XEP-0198 stay right, as nothing after `written` was sent to the client.
    pub(crate) fn condense(&mut self, id: SessionId, written: u64) {
        let (quick, rooms) = (self.has_guards(), &self.rooms);
        let session = self.sessions.get_mut(&id);
        let Some(session) = session.filter(|session| session.is_client()) else {
            return;
        };
        let after = if quick {
            written.max(session.queue.recent())
        } else {
            written
        };
        let replaced = session.queue.condense(after, |stanza, from| match quick {
            true => stanza.quick_freshness(rooms.contain(from)),
            false => stanza.freshness(),
        });
        for item in replaced {
            // Other clients in a room may still have the text.
            let elsewhere = self.copies.remove(item.shared_text().as_slice());
            self.queued_bytes = self.queued_bytes + elsewhere - item.cost();
            self.ledger.discarded += u64::from(item.original);
        }
        session.carried = session.carried.min(session.queue.end());
    }

    /// Finds another place for an item from the queue of an ended session. Returns the item if it
    /// has to wait for the user. That is also the case if it comes `behind` an item that waits, as
    /// the order must be kept.
    fn redirect(
        &mut self,
        username: &str,
        item: Item,
        behind: bool,
        context: &mut Context<'_>,
    ) -> Option<Item> {
        if !item.original {
            self.ledger.replies_dropped += 1;
            return None;
        }
        let kind = item.stanza.kind;
        let message = (kind == Kind::Message).then(|| when_unavailable(&item.stanza));
        // It is for an occupant, which has left with its session, and not for the user.
        let for_occupant = item.stanza.to().is_some_and(|to| self.rooms.contain(&to));
        match message {
            Some(WhenUnavailable::Store) if !for_occupant && self.users.contains_key(username) => {
                let best = self.direct_recipient(username).filter(|_| !behind);
                let Some(best) = best else {
                    return self.wait(item, context);
                };
                if let Err(item) = self.requeue(best, item.unpinned(), context) {
                    return self.wait(item, context);
                }
                if let Some(session) = self.sessions.get_mut(&best) {
                    session.carried = session.queue.end();
                }
            }
            Some(WhenUnavailable::Discard) => self.ledger.discarded += 1,
            None if kind == Kind::Presence => self.ledger.discarded += 1,
            _ => self.bounce_queued(&item, StanzaCondition::ServiceUnavailable, context),
        }
        None
    }

    /// Returns a message that may wait for the user, and ends any other.
    fn wait(&mut self, item: Item, context: &mut Context<'_>) -> Option<Item> {
        match self.when_away(&item.stanza) {
            WhenUnavailable::Store => return Some(item),
            WhenUnavailable::Discard => self.ledger.discarded += 1,
            WhenUnavailable::Bounce => {
                self.bounce_queued(&item, StanzaCondition::ServiceUnavailable, context);
            }
        }
        None
    }
}

/// A resource that cannot be guessed (RFC 6120, 7.6), but is the same on every node. It is made
/// from the random id of the session, which cannot be computed from it.
pub(crate) fn unpredictable(session: SessionId) -> String {
    let digest = digest(&SHA256, &session.0.to_be_bytes());
    let part = digest.as_ref().iter().take(6);
    part.map(|byte| format!("{byte:02x}")).collect()
}
