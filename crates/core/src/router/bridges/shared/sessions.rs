//! How sessions of a shared bridge begin and end. Which session receives a stanza is in `routing`.
//!
//! A session ends when its peer closes the stream, when it loses its stream and cannot be resumed,
//! or when it expires. The remaining sessions then take its queue, in order and marked as delayed.
//! The last session of a bridge keeps its queue, as the session of any other bridge does. A bridge
//! has at most [`MAX_CONNECTIONS`] sessions.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::error::StanzaCondition;
use crate::jid::Jid;
use crate::router::bridges::shared::conversation::Conversation;
use crate::router::bridges::shared::{SharedBridge, SharedSession};
use crate::router::{
    ApplyEvent, BindRequest, ConfigureError, Context, MAX_CONNECTIONS, Queue, Refusal, Router,
    Session, SessionId,
};

impl Router {
    /// Begins the session of a further connection.
    pub(crate) fn bind_shared(
        &mut self,
        newcomer: BindRequest,
        domain: &str,
        context: &mut Context,
    ) {
        let Some(bridge) = self.bridges.get_mut(domain) else {
            return context.refuse(newcomer, Refusal::NotAuthorized);
        };
        let full = bridge.sessions().count() >= MAX_CONNECTIONS;
        let waits = bridge.sessions().filter_map(|id| {
            let session = self.sessions.get(&id)?;
            let waits = session.attached.is_none() && (full || !session.managed);
            waits.then_some((session.managed, session.since, id))
        });
        // A session that cannot be resumed is replaced at once. Others are replaced only if there
        // are too many sessions, the one that has waited longest first.
        let replaced = waits.min().map(|(_, _, id)| id);
        let name = match Jid::from_normalized(domain) {
            Ok(_) if full && replaced.is_none() => {
                return context.refuse(newcomer, Refusal::Conflict);
            }
            Ok(name) => name,
            Err(_) => return context.refuse(newcomer, Refusal::NotAuthorized),
        };
        bridge.enter(newcomer.session);
        self.begin_session(newcomer, name, Queue::default(), context);
        if let Some(replaced) = replaced.filter(|_| self.sessions.contains_key(&newcomer.session)) {
            self.hand_over(replaced, context);
        }
    }

    /// Ends a session that no stream will serve again, and gives its queue to the remaining
    /// sessions. Returns false and does nothing if no other session remains.
    pub(crate) fn hand_over(&mut self, id: SessionId, context: &mut Context) -> bool {
        let Some(session) = self.sessions.get(&id) else {
            return false;
        };
        let bridge = self.bridges.get(session.name.as_str());
        let stays = bridge.is_some_and(|bridge| bridge.sessions().any(|other| other != id));
        if stays {
            self.end_shared_session(id, None, context);
        }
        stays
    }

    /// Ends a session. Its queue goes to `heir`, or, without one, to the sessions that serve the
    /// conversations now.
    fn end_shared_session(
        &mut self,
        id: SessionId,
        heir: Option<SessionId>,
        context: &mut Context,
    ) {
        let Some(mut session) = self.sessions.remove(&id) else {
            return;
        };
        self.detached.remove(&id);
        self.remove_from_bridge(id, &session);
        self.queued_bytes -= session.queue.cost();
        context.events.push(ApplyEvent::Session(id));
        let mut heirs = BTreeSet::new();
        for item in session.queue.take() {
            let conversation = Conversation::of(&item.stanza);
            let to =
                heir.or_else(|| self.session_of_conversation(session.name.as_str(), conversation));
            let moved = match to {
                Some(to) => self.requeue(to, item.unpinned(), context).map(|()| to),
                None => Err(item),
            };
            match moved {
                Ok(to) => {
                    heirs.insert(to);
                    // An heir will be the only session, which needs no conversations.
                    if heir.is_none() {
                        self.note_conversation(to, conversation);
                    }
                }
                Err(item) => {
                    self.bounce_queued(&item, StanzaCondition::ResourceConstraint, context)
                }
            }
        }
        for heir in heirs {
            if let Some(heir) = self.sessions.get_mut(&heir) {
                heir.carried = heir.queue.end();
            }
        }
    }

    /// Removes an ended session from its bridge.
    pub(crate) fn remove_from_bridge(&mut self, id: SessionId, session: &Session) {
        let bridge = self.bridges.get_mut(session.name.as_str());
        let shared = session.shared.as_deref();
        self.persistent_bytes -= shared.map_or(0, SharedSession::persistent_bytes);
        let Some(bridge) = bridge else {
            return;
        };
        bridge.leave(id);
        if let (Some(session), Some(bridge)) = (shared, &mut bridge.shared) {
            bridge.index.remove_session(session);
        }
    }

    /// Changes whether several connections may serve a bridge. If nothing would change, nothing is
    /// done.
    pub(crate) fn set_shared(
        &mut self,
        domain: &str,
        shared: bool,
        context: &mut Context,
    ) -> Result<(), ConfigureError> {
        let bridge = self.bridges.get(domain).ok_or(ConfigureError::Unknown)?;
        match (bridge.is_shared(), shared) {
            (false, true) => self.begin_sharing(domain, context),
            (true, false) => self.end_sharing(domain, context),
            (false, false) | (true, true) => {}
        }
        Ok(())
    }

    /// Makes a bridge shared, and lets in a newcomer that waits for the name.
    fn begin_sharing(&mut self, domain: &str, context: &mut Context) {
        let Some(bridge) = self.bridges.get_mut(domain) else {
            return;
        };
        let index = &mut bridge.shared.insert(SharedBridge::default()).index;
        let Some(id) = bridge.session else {
            return;
        };
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        session.shared = Some(Box::new(SharedSession::of(id, session, index)));
        if let Some(newcomer) = session.newcomer.take() {
            self.contested.remove(&id);
            self.bind_shared(newcomer, domain, context);
        }
    }

    /// Ends the sharing. The oldest attached session remains, or the oldest one if none is
    /// attached, and takes the queues of all others.
    fn end_sharing(&mut self, domain: &str, context: &mut Context) {
        let Some(bridge) = self.bridges.get(domain) else {
            return;
        };
        let sessions: Vec<SessionId> = bridge.sessions().collect();
        let attached = |id: &SessionId| {
            let session = self.sessions.get(id);
            session.is_some_and(|session| session.attached.is_some())
        };
        let oldest = sessions.iter().copied().enumerate();
        let stays = oldest.max_by_key(|(at, id)| (attached(id), Reverse(*at)));
        let stays = stays.map(|(_, id)| id);
        for id in sessions {
            if Some(id) != stays {
                self.end_shared_session(id, stays, context);
            }
        }
        if let Some(bridge) = self.bridges.get_mut(domain) {
            bridge.shared = None;
        }
        let session = stays.and_then(|id| self.sessions.get_mut(&id));
        let shared = session.and_then(|session| session.shared.take());
        self.persistent_bytes -= shared.map_or(0, |shared| shared.persistent_bytes());
    }
}
