//! Sessions of clients.
//!
//! The session of a client is an ordinary session. It serves a full address as the session of a
//! bridge serves a domain: attachment, queue, resumption and ledger are the same code. Only its end
//! differs. A client without XEP-0198 loses its session with its stream. A client with XEP-0198 can
//! resume the session within the time that it asked for . When the session ends, modules get the
//! stanzas that the client did not confirm.
//!
//! # Bounds
//! The command that binds a resource carries the maximum number of resources of a user. If the user
//! has that many, the new one replaces the session that has waited longest to be resumed, a
//! sleeping phone last. If none waits, the client gets `resource-constraint`.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Listed, Module, Stored};
use crate::modules::{each_module, sleep};
use crate::router::dispatch::is_at_service;
use crate::router::{
    ApplyEvent, BindRequest, Context, Item, Level, OnConflict, Queue, Refusal, Router, SessionId,
};

/// The request of a client to bind a resource.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResourceRequest<'a> {
    pub(crate) username: &'a str,
    pub(crate) generation: u32,
    /// The requested resource; empty if the client leaves the choice to the server.
    pub(crate) resource: &'a str,
    pub(crate) on_conflict: OnConflict,
    pub(crate) max: u32,
}

impl Router {
    pub(crate) fn bind_resource(
        &mut self,
        newcomer: BindRequest,
        wanted: ResourceRequest<'_>,
        context: &mut Context,
    ) {
        match self.resource_for(newcomer.session, wanted, context) {
            Ok(name) => {
                if let (Some(user), Some(resource)) = (name.entity(), name.resource()) {
                    let resource = resource.to_owned();
                    self.users.change(user, |user| {
                        user.sessions.insert(resource, newcomer.session)
                    });
                }
                self.begin_session(newcomer, name, Queue::default(), context);
                self.emit(Event::Bound(newcomer.session), context);
            }
            Err(refusal) => context.refuse(newcomer, refusal),
        }
    }

    /// Chooses the address of a new session, and ends the session that had it before.
    fn resource_for(
        &mut self,
        session: SessionId,
        wanted: ResourceRequest<'_>,
        context: &mut Context,
    ) -> Result<Jid, Refusal> {
        // The password may have changed since the node has checked it.
        let user = self
            .user(wanted.username)
            .filter(|user| user.generation() == wanted.generation)
            .ok_or(Refusal::NotAuthorized)?;

        // Session ids are random, so a duplicate means that a node chose a bad one. The existing
        // session stays as it is.
        if self.sessions.contains_key(&session) {
            return Err(Refusal::Conflict);
        }

        let holder = user.sessions.get(wanted.resource).copied();

        // Only a session with a reachable stream defends its resource. Otherwise a client could not
        // get its own resource back after a lost connection.
        let served = holder
            .and_then(|holder| self.sessions.get(&holder))
            .is_some_and(|holder| self.is_reachable(holder));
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

        // Replacing a session adds no resource, so that is allowed at the limit.
        let full = replaced.is_none() && user.sessions.len() >= wanted.max as usize;
        // If the user has too many resources, the one that has waited longest for a stream gives
        // way. Otherwise a client that often loses its connection would lock its user out. Sessions
        // on silent nodes come last.
        let longest_detached = || {
            let detached = user.sessions.values().filter_map(|id| {
                let session = self.sessions.get(id)?;
                let order = (
                    session.attached.is_some(),
                    sleep::is_asleep(self, *id),
                    session.since,
                );
                (!self.is_reachable(session)).then_some((order, *id))
            });
            detached.min().map(|(_, id)| id)
        };
        let replaced = if full {
            Some(longest_detached().ok_or(Refusal::TooManyResources)?)
        } else {
            replaced
        };

        let user = self.jid_named(wanted.username).ok_or(Refusal::Conflict)?;
        let address = format!("{user}/{resource}");
        let name = Jid::from_normalized(&address).map_err(|_| Refusal::Conflict)?;

        // The old session ends after all checks, so that a refused request costs the user none.
        if let Some(replaced) = replaced {
            self.end_client(replaced, context);
        }
        Ok(name)
    }

    /// Whether the user of this client has no other. It needs no look-up of the user.
    pub(crate) fn is_only_client(&self, id: SessionId) -> bool {
        self.sessions.is_only_client(id)
    }

    /// Updates [`Self::is_only_client`] after a user's sessions have changed.
    pub(in crate::router) fn mark_only_client(&mut self, user: BareJid<'_>) {
        let Some(user) = self.users.get(user) else {
            return;
        };
        for id in user.sessions.values() {
            self.sessions.set_only_client(*id, user.sessions.len() == 1);
        }
    }

    /// Ends the session of a client.
    pub(crate) fn end_client(&mut self, id: SessionId, context: &mut Context) {
        self.emit(Event::Unavailable(id, None), context);
        context.sending = None;
        let Some(mut session) = self.sessions.remove(&id) else {
            return;
        };
        self.detached.remove(&id);
        if let Some(user) = session.name.entity() {
            each_module!(M => self.charge_user::<M>(user, (M::session(&session.slots).size(), 0)));
        }

        let (Some(user), Some(resource)) = (session.name.entity(), session.name.resource()) else {
            return;
        };
        self.users.change(user, |user| {
            if user.sessions.get(resource) == Some(&id) {
                user.sessions.remove(resource);
            }
        });
        self.mark_only_client(user);
        self.end_temporary(user, context);

        self.release(&session.queue.all());
        context.events.push(ApplyEvent::Session(id));
        self.ledger.replies_dropped += session.queue.len() as u64 - session.queue.originals();

        let mut items: Vec<Item> = session
            .queue
            .take()
            .into_iter()
            .filter(|it| it.original)
            .collect();
        each_module!(M => M::redeliver(&mut self.effects(context), user, &mut items));
        for item in items {
            self.bounce_queued(&item, StanzaCondition::ServiceUnavailable, context);
        }
    }

    /// Removes presences after `written` from the queue of a client, if later ones replace them.
    /// The counters of XEP-0198 stay right, as nothing after `written` was sent to the client.
    pub(crate) fn condense(&mut self, id: SessionId, written: u64) {
        let quick = self.level >= Level::GUARDS;
        let modules = &self.modules;
        let session = self.sessions.get_mut(&id);
        // The responses to a client that polls are recorded by their positions.
        let Some(session) = session.filter(|it| it.is_client() && it.polling.is_none()) else {
            return;
        };

        let after = if quick {
            written.max(session.queue.recent())
        } else {
            written
        };
        let replaced = session.queue.condense(after, |stanza, from| {
            if quick {
                stanza.quick_coalescing(is_at_service(modules, from))
            } else {
                stanza.coalescing()
            }
        });
        session.carried = session.carried.min(session.queue.end());

        for item in replaced {
            self.end_lease(&item);
            // Other clients in a room may still have the text.
            let elsewhere = self.copies.remove(item.shared_text().as_slice());
            self.queued_bytes = self.queued_bytes + elsewhere - item.cost();
            self.ledger.discarded += u64::from(item.original);
        }
    }
}

/// A resource that cannot be guessed (RFC 6120, 7.6), but is the same on every node. It is made
/// from the random id of the session, which cannot be computed from it.
pub(crate) fn unpredictable(session: SessionId) -> String {
    let digest = digest(&SHA256, &session.0.to_be_bytes());
    HEXLOWER.encode(&digest.as_ref()[..6])
}
