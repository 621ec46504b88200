//! Responds to requests, in order, with the stanzas of the session's queue.
//!
//! A client must process responses in the order of its requests (XEP-0124, 14.2), but strophe.js
//! takes them as they come. So while a response with stanzas may have been lost with a node, the
//! next one is empty. The request after that confirms the first.

use std::time::Duration;

use bytes::BytesMut;
use xmpp_core::error::StreamCondition;
use xmpp_core::router::{Command, MAX_OPEN_REQUESTS, Poll, Router, Session};
use xmpp_core::stream::bosh::{self, Request};

use super::{Outcome, PolledStream, Receipt, Reply};
use crate::connection::Connection;
use crate::connection::delivery::{self, FILL_BYTES};
use crate::connection::session::ServedSession;

/// What to do with the oldest request that is held.
enum Next {
    Hold,
    /// Record that its response ends at this position in the queue.
    Record(u64),
    Respond,
}

impl PolledStream {
    /// Responds to the oldest request if it is time. Returns whether it did.
    pub(super) fn respond(&mut self, now: Duration) -> bool {
        let Some(rid) = self.requests.held() else {
            return false;
        };

        let next = match self.login {
            // Before a resource is bound, nothing comes unasked.
            Some(_) => Some(Next::Respond),
            None => self
                .connection
                .with_session(|_, it| self.next(it, rid, now)),
        };
        match (next, &self.connection.session) {
            (Some(Next::Respond), _) => {}
            (Some(Next::Record(end)), ServedSession::Bound(bound)) => {
                let record = Command::Poll {
                    session: bound.session,
                    stream: bound.stream,
                    step: Poll::Response { rid, end },
                };
                self.recording = Some(self.connection.context.proposals.propose(&record));
                return false;
            }
            (Some(Next::Hold | Next::Record(_)) | None, _) => return false,
        }

        let Some(body) = self.response(rid, "") else {
            return false;
        };

        let receipt = Receipt::default();
        if self.recording.take().is_some() {
            self.receipt = receipt.clone();
        }
        for reply in self.requests.answer(now) {
            let _ = reply.send((Outcome::Body(body.clone()), receipt.clone()));
        }
        true
    }

    /// Responds to a request that had its response before, perhaps from another node.
    pub(super) fn repeat(&mut self, request: Request, reply: Reply) {
        let positions = self
            .connection
            .with_session(|_, it| it.response_to(request.rid));
        if positions
            .flatten()
            .is_some_and(|it| it.end > self.prepared.end)
        {
            self.repeated.push_back((request, reply));
            if self.repeated.len() as u64 > MAX_OPEN_REQUESTS
                && let Some((_, oldest)) = self.repeated.pop_front()
            {
                Outcome::Unavailable.send(oldest);
            }
            return;
        }

        let body = self.response(request.rid, &request.payload);
        body.map_or(Outcome::Moved, Outcome::Body).send(reply);
    }

    /// Completes deferred replies, and responds to the repeated requests that have waited for them.
    pub(super) fn prepare(&mut self) {
        let store = &self.connection.context.store;
        self.connection
            .with_session(|router, session| self.prepared.advance(store, router, session));
        for (request, reply) in std::mem::take(&mut self.repeated) {
            self.repeat(request, reply);
        }
    }

    fn next(&self, session: &Session, rid: u64, now: Duration) -> Next {
        let accepted = session.polling.as_ref().map_or(0, |it| it.rid);
        let applied = self.connection.context.applied.last_request();
        if accepted < rid || self.recording.is_some_and(|request| applied < request) {
            return Next::Hold;
        }
        if self.recording.is_some() || self.written.iter().any(|(of, _)| *of == rid) {
            return Next::Respond;
        }

        let previous = rid.checked_sub(1).and_then(|it| session.response_to(it));
        let end = session.next_response(FILL_BYTES);
        let end = end.map(|it| it.min(self.prepared.end));
        match end.filter(|it| *it > session.responded()) {
            Some(end) if previous.is_none() || self.receipt.is_signed() => Next::Record(end),
            Some(_) => Next::Respond,
            None if self.requests.is_due(accepted, now) => Next::Respond,
            None => Next::Hold,
        }
    }

    /// The response to a request with this payload; `None` if the session has left this node, or
    /// has just ended.
    fn response(&mut self, rid: u64, payload: &str) -> Option<String> {
        if let Some((_, body)) = self.written.iter().find(|(of, _)| *of == rid) {
            return Some(body.clone());
        }

        let mut text = BytesMut::new();
        if self.login.is_none() {
            let unused = self.connection.with_session(|router, session| {
                if let Some(positions) = session.response_to(rid) {
                    let replies = &self.prepared.stanzas;
                    delivery::copy(
                        (router, session, &self.connection.context.sealing),
                        positions,
                        replies,
                        &mut text,
                    );
                }
                (session.accepted == 0).then(|| session.name.clone())
            })?;

            // The answer was lost with another node. The client must log in again.
            if unused.is_some() && bosh::authenticates(payload) {
                self.close(StreamCondition::Reset);
                return None;
            }
            let result = unused.and_then(|name| bosh::bound_again(payload, &name));
            text.extend_from_slice(result.unwrap_or_default().as_bytes());
        }

        let response = bosh::try_response(&text);
        if let Err(error) = response {
            let name = self.connection.with_session(|_, it| it.name.to_string());
            tracing::error!(%error, name, "a stanza for a BOSH session is malformed; closing the \
                 session without confirming the stanza");
            self.close(StreamCondition::InternalServerError);
        }
        response.ok()
    }
}

impl Connection {
    /// Looks at the session in the applied state, if this stream serves it.
    pub(super) fn with_session<T>(
        &self,
        inspect: impl FnOnce(&Router, &Session) -> T,
    ) -> Option<T> {
        let ServedSession::Bound(bound) = &self.session else {
            return None;
        };
        let applied = &self.context.applied;
        let router = applied.router();
        let session = router.session(bound.session)?;
        let is_served = session.is_served_by(applied.run(), bound.stream);
        is_served.then(|| inspect(&router, session))
    }
}
