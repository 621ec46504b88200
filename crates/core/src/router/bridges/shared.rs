//! Shared bridges: bridges that several connections serve at the same time.
//!
//! Each connection has a session of its own, with its own queue, counters and resumption. A shared
//! bridge therefore needs no second kind of session, only a rule for which of its sessions
//! receives a stanza:
//!
//! | Stanza | Session that receives it |
//! |---|---|
//! | belongs to a conversation of which a stanza still waits in the queue of a session | that session, attached or not, so that the conversation stays in order |
//! | answers a request that a session sent | the session that sent the request: no other connection understands the answer |
//! | answers a request that no session is known to have sent | the oldest session if it is attached: it may have sent the request before the bridge was shared |
//! | any other | the attached session that has the highest weight for the conversation; if no session is attached, the detached session with the highest weight |
//!
//! # Conversations
//! The weight is a hash of the conversation under the id of the session (rendezvous hashing). A
//! session that is added or ends therefore moves only its own share of the conversations. The
//! order of stanzas does not depend on the hash but on an index of what waits: as long as a stanza
//! of a conversation waits at a session, the next ones follow it there. A connection takes a
//! conversation over only when everything before was confirmed. The index follows from the
//! queues, so a snapshot does not contain it. A bridge that is not shared pays for all this with
//! one branch a stanza.
//!
//! # Requests
//! Answers find the session that sent the request in a table. Routing answers by their conversation
//! is not enough: some would reach another connection, where they are lost. Connections that run
//! the same software may use the same `id` for their requests. Of several equal requests, the first
//! one sent gets the first answer. The table costs a shared bridge two hashes and two look-ups a
//! request, and 64 bytes until the answer comes; it costs any other bridge the test of a flag.
//!
//! # Bounds
//! A bridge has at most [`MAX_CONNECTIONS`] sessions. The queues bound the conversations in the
//! index. A session has at most [`MAX_REQUESTS`] requests in the table, beyond which the oldest is
//! forgotten. Each counts as [`REQUEST_COST`] bytes in [`Router::persistent_bytes`].
//!
//! [`Router::persistent_bytes`]: crate::router::Router::persistent_bytes

pub(crate) mod conversation;
mod routing;
mod sessions;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use self::conversation::{Conversation, Request};
use crate::router::{Bridge, ChecksummedMap, Position, Session, SessionId, SessionMap};

/// Sessions that a shared bridge may have at the same time, including those that wait to be
/// resumed. A further connection is refused with `conflict`.
pub const MAX_CONNECTIONS: usize = 16;
/// Requests of one session whose answers are awaited.
pub(crate) const MAX_REQUESTS: usize = 4096;
/// Bytes that a request whose answer is awaited counts for.
pub(crate) const REQUEST_COST: u64 = 64;
/// Conversations for which a session keeps memory even when no stanza waits.
const KEPT_CAPACITY: usize = 256;

/// The data that only shared bridges have.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedBridge {
    /// All sessions but the oldest, oldest first.
    pub(crate) others: Vec<SessionId>,
    /// Follows from the [`SharedSession`]s of the bridge.
    #[serde(skip)]
    pub(crate) index: Index,
}

/// Finds the session of a conversation or of a request.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Index {
    /// The only session where stanzas of a conversation wait, and how many wait there.
    conversations: BTreeMap<Conversation, (SessionId, u32)>,
    /// The session that sent a request. Equal requests are sorted by age, as they are answered in
    /// that order.
    requests: BTreeMap<(Request, Position), SessionId>,
}

/// The data that only sessions of shared bridges have.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SharedSession {
    /// Positions in the queue, each with its conversation. Answers have no conversation.
    conversations: VecDeque<(u64, Conversation)>,
    /// The sum of the checksums of `conversations`.
    #[serde(skip)]
    checksum: u64,
    /// Requests that the session sent and that are not answered yet.
    requests: ChecksummedMap<Position, Request>,
}

impl SharedSession {
    #[cfg(feature = "testing")]
    pub(crate) fn conversations(&self) -> impl Iterator<Item = (u64, Conversation)> {
        self.conversations.iter().copied()
    }

    /// For the only session of a bridge that becomes shared: everything in its queue belongs to a
    /// conversation.
    fn of(id: SessionId, session: &Session, index: &mut Index) -> Self {
        let mut shared = Self::default();
        for (position, item) in (session.queue.confirmed() + 1..).zip(session.queue.items()) {
            let conversation = Conversation::of(&item.stanza);
            shared.push(position, conversation);
            index.add(conversation, id);
        }
        shared
    }

    /// Adds the conversation of the stanza at the end of the queue.
    fn push(&mut self, position: u64, conversation: Conversation) {
        self.conversations.push_back((position, conversation));
        self.checksum = self
            .checksum
            .wrapping_add(conversation.checksum_at(position));
    }

    /// Removes the oldest conversation whose stanza is not after `upto`, if there is one.
    fn pop(&mut self, upto: u64) -> Option<Conversation> {
        let (position, conversation) = self.conversations.pop_front_if(|(at, _)| *at <= upto)?;
        self.checksum = self
            .checksum
            .wrapping_sub(conversation.checksum_at(position));
        Some(conversation)
    }

    /// This session with the checksum, which a snapshot does not contain.
    pub(crate) fn restored(mut self) -> Self {
        let checksums = self
            .conversations
            .iter()
            .map(|(at, conversation)| conversation.checksum_at(*at));
        self.checksum = checksums.fold(0, u64::wrapping_add);
        self
    }

    /// Stands for all of it in the digest.
    pub(crate) fn checksums(&self) -> (u64, u64) {
        let Self {
            conversations: _,
            checksum,
            requests,
        } = self;
        (*checksum, requests.checksum())
    }

    /// Bytes that count for [`Router::persistent_bytes`](crate::router::Router::persistent_bytes).
    pub(crate) fn persistent_bytes(&self) -> u64 {
        self.requests.len() as u64 * REQUEST_COST
    }
}

impl SharedBridge {
    /// This bridge without the index, which follows from the sessions.
    pub(crate) fn outline(&self) -> Self {
        Self {
            others: self.others.clone(),
            index: Index::default(),
        }
    }
}

impl Index {
    /// Removes everything of a session that ends.
    fn remove_session(&mut self, session: &SharedSession) {
        for (_, conversation) in &session.conversations {
            self.remove(*conversation);
        }
        for (position, request) in &session.requests {
            self.requests.remove(&(*request, *position));
        }
    }

    /// Counts one more stanza of a conversation at a session.
    fn add(&mut self, conversation: Conversation, session: SessionId) {
        let entry = self.conversations.entry(conversation);
        entry.or_insert((session, 0)).1 += 1;
    }

    /// Counts one stanza of a conversation less.
    fn remove(&mut self, conversation: Conversation) {
        if let Entry::Occupied(mut entry) = self.conversations.entry(conversation) {
            entry.get_mut().1 -= 1;
            if entry.get().1 == 0 {
                entry.remove();
            }
        }
    }
}

/// Builds the indices of all shared bridges, which a snapshot does not contain.
pub(crate) fn build_indices(bridges: &mut BTreeMap<String, Bridge>, sessions: &SessionMap) {
    for (id, session) in sessions.iter() {
        let index = index_of(bridges, session.name.as_str());
        let (Some(shared), Some(index)) = (&session.shared, index) else {
            continue;
        };
        for (_, conversation) in &shared.conversations {
            index.add(*conversation, *id);
        }
        for (position, request) in &shared.requests {
            index.requests.insert((*request, *position), *id);
        }
    }
}

fn index_of<'a>(bridges: &'a mut BTreeMap<String, Bridge>, domain: &str) -> Option<&'a mut Index> {
    Some(&mut bridges.get_mut(domain)?.shared.as_mut()?.index)
}
