//! Chooses the session of a shared bridge that receives a stanza, by the table of [`super`].

use super::conversation::{Conversation, Request};
use super::{KEPT_CAPACITY, MAX_REQUESTS, REQUEST_COST, index_of};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::router::{Context, Level, Position, Router, SessionId};
use crate::stanza::RoutedStanza;

/// A position before all others.
const FIRST: Position = (0, 0);

impl Router {
    /// Routes a stanza to a shared bridge.
    pub(crate) fn route_to_shared(
        &mut self,
        sender: SessionId,
        domain: &str,
        stanza: RoutedStanza,
        context: &mut Context,
    ) -> Outcome {
        if let Some(requester) = self.take_requester(domain, &stanza) {
            return self.deliver(sender, requester, stanza, context);
        }
        let conversation = Conversation::of(&stanza);
        let Some(recipient) = self.session_of_conversation(domain, conversation) else {
            return Outcome::Error(StanzaCondition::RemoteServerTimeout);
        };
        let outcome = self.deliver(sender, recipient, stanza, context);
        if matches!(outcome, Outcome::Queued) {
            self.note_conversation(recipient, conversation);
        }
        outcome
    }

    /// The session of a shared bridge that receives a stanza of the server's own.
    pub(crate) fn shared_session_for(
        &mut self,
        domain: &str,
        stanza: &RoutedStanza,
    ) -> Option<SessionId> {
        self.take_requester(domain, stanza)
            .or_else(|| self.session_of_conversation(domain, Conversation::of(stanza)))
    }

    /// Notes that a stanza of the server's own waits at a session, so that the next stanza of the
    /// same conversation follows it there.
    pub(crate) fn note_sent(&mut self, session: SessionId, stanza: &RoutedStanza) {
        let is_shared = self
            .sessions
            .get(&session)
            .is_some_and(|session| session.shared.is_some());
        // An answer goes to its requester, wherever its conversation waits.
        if is_shared && (self.level < Level::BRIDGE_ANSWERS || Request::answered(stanza).is_none())
        {
            self.note_conversation(session, Conversation::of(stanza));
        }
    }

    /// The session that serves a conversation.
    pub(super) fn session_of_conversation(
        &self,
        domain: &str,
        conversation: Conversation,
    ) -> Option<SessionId> {
        let bridge = self.bridges.get(domain)?;
        let waiting = &bridge.shared.as_ref()?.index.conversations;
        if let Some((session, _)) = waiting.get(&conversation) {
            return Some(*session);
        }
        bridge.sessions().max_by_key(|id| {
            let session = self.sessions.get(id);
            let attached = session.is_some_and(|session| session.attached.is_some());
            (attached, conversation.weight(*id), *id)
        })
    }

    /// Notes that the stanza at the end of a session's queue belongs to a conversation.
    pub(super) fn note_conversation(&mut self, id: SessionId, conversation: Conversation) {
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        let index = index_of(&mut self.bridges, session.name.as_str());
        if let (Some(shared), Some(index)) = (&mut session.shared, index) {
            shared.push(session.queue.end(), conversation);
            index.add(conversation, id);
        }
    }

    /// Forgets the conversations of stanzas that the peer of a session confirmed.
    pub(crate) fn forget_confirmed(&mut self, id: SessionId) {
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        let index = index_of(&mut self.bridges, session.name.as_str());
        let (Some(shared), Some(index)) = (&mut session.shared, index) else {
            return;
        };
        let upto = session.queue.confirmed();
        while let Some(conversation) = shared.pop(upto) {
            index.remove(conversation);
        }
        let waiting = &mut shared.conversations;
        if waiting.capacity() > KEPT_CAPACITY && waiting.len() < waiting.capacity() / 4 {
            waiting.shrink_to((waiting.len() * 2).max(KEPT_CAPACITY));
        }
    }

    /// Remembers that a session sent a request, so that the answer reaches the same session.
    pub(crate) fn remember_request(&mut self, id: SessionId, request: Request, context: &Context) {
        let max = self.max_persistent_bytes();
        let Some(session) = self.sessions.get_mut(&id) else {
            return;
        };
        let Some(index) = index_of(&mut self.bridges, session.name.as_str()) else {
            return;
        };
        let Some(shared) = &mut session.shared else {
            return;
        };
        if shared.requests.len() >= MAX_REQUESTS
            && let Some((position, oldest)) = shared.requests.pop_first()
        {
            index.requests.remove(&(oldest, position));
            self.persistent_bytes -= REQUEST_COST;
        }
        if self.persistent_bytes + REQUEST_COST > max {
            return;
        }
        let position = (context.index, context.offset);
        shared.requests.insert(position, request);
        index.requests.insert((request, position), id);
        self.persistent_bytes += REQUEST_COST;
    }

    /// The session that sent the request which `answer` answers. The request is forgotten.
    fn take_requester(&mut self, domain: &str, answer: &RoutedStanza) -> Option<SessionId> {
        let request = Request::answered(answer)?;
        let bridge = self.bridges.get_mut(domain)?;
        let requests = &mut bridge.shared.as_mut()?.index.requests;
        let oldest = requests.range((request, FIRST)..).next();
        let Some(position) =
            oldest.and_then(|((of, position), _)| (*of == request).then_some(*position))
        else {
            // No session sent it since the bridge became shared. The only session that the bridge
            // had before is now its oldest.
            let oldest = bridge.session?;
            let session = self.sessions.get(&oldest)?;
            return session.attached.map(|_| oldest);
        };
        let id = requests.remove(&(request, position))?;
        let shared = self.sessions.get_mut(&id)?.shared.as_mut()?;
        shared.requests.remove(&position);
        self.persistent_bytes -= REQUEST_COST;
        Some(id)
    }
}
