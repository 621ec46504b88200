//! What any node needs to take over a session whose client polls by HTTP (BOSH, XEP-0124).
//!
//! Such a client counts no stanzas. It numbers its requests, and repeats those that got no
//! response. So the log records up to which request all stanzas are accepted, and which part of the
//! queue each response has. A node sends a response only after that record is applied. Any node can
//! then skip the stanzas that a repeated request has brought before, and give it the same response.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{NodeRun, Session, SessionId};
use crate::router::{ApplyEvent, Context, Level, Router};

/// The requests that a client may have open at once. So a request confirms the responses to those
/// this far before it.
pub const MAX_OPEN_REQUESTS: u64 = 2;

/// About what a stanza grows by when it is delivered, besides addresses: its id, its delay and its
/// namespace.
const ADDED_BYTES: usize = 200;

/// The progress of a client's requests.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Polling {
    /// The last request of which all stanzas are accepted.
    pub rid: u64,
    /// [`Session::accepted`] after that request. Any further stanzas are the beginning of the next
    /// one.
    pub accepted: u64,
    /// How long a request may be held, in seconds.
    pub wait: u16,
    /// The unconfirmed responses with stanzas, in order: the request of each, and the position in
    /// the queue at which it ends.
    responses: Vec<(u64, u64)>,
}

/// A step of the progress of a client's requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Poll {
    /// All stanzas of this request were proposed.
    Request {
        /// The request's number.
        rid: u64,
        /// See [`Polling::wait`].
        wait: u16,
    },
    /// The response to this request has the stanzas that no earlier one has, up to a position in
    /// the queue.
    Response {
        /// The number of the request.
        rid: u64,
        /// The position.
        end: u64,
    },
}

impl Session {
    /// The positions in the queue after which the response to a request begins, and at which it
    /// ends; `None` if it has no stanzas.
    pub fn response_to(&self, rid: u64) -> Option<Range<u64>> {
        let mut start = self.queue.confirmed();
        let mut responses = self.polling.as_ref()?.responses.iter();
        responses.find_map(|&(request, end)| {
            let start = std::mem::replace(&mut start, end);
            (request == rid).then_some(start..end)
        })
    }

    /// The position in the queue up to which responses have stanzas.
    pub fn responded(&self) -> u64 {
        let last = self.polling.as_ref().and_then(|it| it.responses.last());
        last.map_or(0, |(_, end)| *end).max(self.queue.confirmed())
    }

    /// The position at which the next response should end, if stanzas wait for one. It ends with
    /// the stanza that brings it to about `bytes`.
    pub fn next_response(&self, bytes: usize) -> Option<u64> {
        let start = self.responded();
        let added = ADDED_BYTES + 2 * self.name.as_str().len();
        let mut size = 0;
        let fitting = self.queue.after(start).take_while(|item| {
            let fits = size < bytes;
            size += item.stanza.bytes.len() + added;
            fits
        });
        Some(start + fitting.count() as u64).filter(|end| *end > start)
    }
}

impl Router {
    /// The generation and the `h` with which a node resumes the session of a client that polls.
    /// They confirm no stanza.
    pub fn polling_resumption(&self, id: SessionId) -> Option<(u32, u32)> {
        let session = self.session(id).filter(|it| it.polling.is_some())?;
        let user = self.account(session.name.entity()?)?;
        let h = session
            .queue
            .confirmed()
            .saturating_sub(session.counter_base.written);
        Some((user.generation(), h as u32))
    }

    pub(in crate::router) fn poll(
        &mut self,
        id: SessionId,
        (at, stream): (NodeRun, u64),
        step: Poll,
        context: &mut Context,
    ) {
        let is_legacy = self.level < Level::BOSH;
        let Some(session) = self
            .served(id, at, stream)
            .filter(|it| it.is_client() && !is_legacy)
        else {
            return;
        };

        let accepted = session.accepted;
        let unsent = session.responded() + 1..=session.queue.end();
        let polling = session.polling.get_or_insert_default();
        match step {
            Poll::Request { rid, wait } if rid > polling.rid => {
                polling.rid = rid;
                polling.accepted = accepted;
                polling.wait = wait;
                let confirmed = polling
                    .responses
                    .partition_point(|(request, _)| rid - request >= MAX_OPEN_REQUESTS);
                let last = polling.responses.drain(..confirmed).next_back();
                if let Some((_, upto)) = last {
                    self.acknowledge(id, (at, stream), upto, context);
                }
            }
            Poll::Response { rid, end }
                if rid <= polling.rid
                    && unsent.contains(&end)
                    && polling.responses.last().is_none_or(|(last, _)| *last < rid) =>
            {
                polling.responses.push((rid, end));
            }
            Poll::Request { .. } | Poll::Response { .. } => {}
        }

        context.events.push(ApplyEvent::Session(id));
    }
}
