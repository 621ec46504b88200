//! The replicated state machine. It knows which stream serves which name, which stanzas wait for
//! whom, and what became of every accepted stanza.
//!
//! [`Router::apply`] is a pure function of the state and one log entry. It uses no clock, socket or
//! randomness. The node that proposes a command chooses the ids in it. Time enters only as commands
//! of the leader (`Expire`, `Evict`) and as the time stamp of a batch. All nodes that have applied
//! the entry with index i therefore have the same state at i, and [`Router::digest`] lets anybody
//! check that.
//!
//! This module is the *kernel*. It owns sessions, queues, the ledger and the quotas. The features
//! are in [`crate::modules`], and cannot see the fields of [`Router`]. The kernel reaches them
//! through hooks. It names a module only where routing, sessions, shares or a released format
//! depend on it, and `KERNEL` in `tests/router/src/dependencies.rs` lists each such use. In reading
//! order:
//!
//! | Module | Contents |
//! |---|---|
//! | `entry` | what a log entry holds: batches, commands, packed stanzas |
//! | `sessions` | sessions and their queues; binding, resuming and detaching them |
//! | `apply`, `steps` | applies an entry, command by command; how a node observes that |
//! | `routing` | where a stanza goes, and what happens if it cannot go there |
//! | `dispatch`, `effects` | how the kernel calls modules, and all that they may ask of it |
//! | `quota` | how much may wait, and how much modules may store |
//! | `shares` | how much of that one user, one domain or all guests may use |
//! | `bridges` | bridges and their secrets; bridges that several connections share |
//! | `routes` | the sessions through which stanzas go to other servers, and come from them |
//! | `domains` | the domains at which users are |
//! | `users` | users and their credentials; anonymous users; the queue of a user |
//! | `configure` | changes of the configuration and of bridges |
//! | `level` | which rules and formats are in force, while members run different builds |
//! | `recovery` | a cluster that is restored or recovered from one copy of the state |
//! | `ledger` | counts what became of accepted stanzas |
//! | `snapshot` | the state as bytes |
//! | `format` | fields that a stored type has only from a level on |
//! | `merged` | the sections, digests and commands of six modules of release 0.4 that are now parts of others |
//! | `checksum`, `digest` | how nodes compare their states |
//! | `legacy` | the snapshots, digests, quotas and commands of releases 0.1 and 0.2, which name modules |
//! | `testing` | access to private state for `tests/router`, only with the Cargo feature of that name |
//!
//! # Invariants
//! 1. A command takes effect once. The commands of a node carry consecutive request numbers, and
//!    only the next number is accepted.
//! 2. A session accepts stanzas only from the stream that serves it now. Stanzas that an older
//!    stream still had under way are skipped. Their sender sends again whatever `h` does not cover.
//! 3. Every accepted stanza is counted once in the [`Ledger`]: as delivered, bounced, expired or
//!    discarded, or it still waits in a queue.
//! 4. At most one session serves a name, unless the name is that of a shared bridge. A remote
//!    domain has one for each local domain. At most one stream serves a session.
//! 5. Stanzas from one sender to one recipient are delivered in the order of the log. At a shared
//!    bridge this holds for each conversation.
//! 6. Nothing in the state grows without bound: see [`Limits`].

mod apply;
mod authors;
mod bridges;
mod checksum;
mod configure;
mod digest;
mod dispatch;
mod domains;
mod effects;
mod entry;
mod fences;
mod format;
mod ledger;
mod legacy;
mod level;
mod merged;
mod quota;
mod recovery;
mod routes;
mod routing;
mod sessions;
mod shares;
mod snapshot;
mod steps;
#[cfg(feature = "testing")]
#[doc(hidden)]
pub mod testing;
mod users;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};

use crate::modules::States;

use apply::Context;
pub use apply::{ApplyEvent, Refusal};
pub use authors::{Author, Bounce, ExceededLimit};
pub use bridges::shared::MAX_CONNECTIONS;
pub use bridges::{Bridge, BridgeLimits, SealedSecret};
pub use checksum::{ChecksumHasher, ChecksumInput, Checksummed, ChecksummedMap};
pub(crate) use checksum::{LargeMap, Shared, checksum, checksum_numbers};
pub use configure::ConfigureError;
pub(crate) use digest::Digest;
pub use dispatch::ModuleCommand;
pub(crate) use dispatch::{each, first};
pub use domains::Domain;
pub(crate) use effects::Effects;
pub use entry::command::{AnonymousClaims, Command, Malformed, OnConflict, Unreadable};
pub use entry::packing::StanzaPacker;
pub use entry::{BatchBuilder, ChunkHeader, check_chunk, sessions_of, stamp_of};
pub use format::{Added, Merged};
pub use ledger::Ledger;
pub use level::Leveled;
pub(crate) use level::levels;
pub use quota::{Budget, LimitChange};
use routes::Routes;
pub use routes::{
    Inadmissible, LinkFailure, LinkFailureKind, MAX_ROUTES, Route, RouteStep, RouteTotals, ping_id,
    trial_ping_id,
};
use sessions::copies::Copies;
pub use sessions::item::Item;
pub(crate) use sessions::item::ItemHead;
use sessions::map::SessionMap;
pub use sessions::polling::{MAX_OPEN_REQUESTS, Poll, Polling};
pub(crate) use sessions::queue::Load;
pub use sessions::queue::Queue;
pub use sessions::{BindRequest, CounterBase, NodeRun, Session, SessionId, SessionKind};
pub use shares::GUESTS;
pub(crate) use shares::{Leases, Party, Pool, PoolUsage, Priority, Shortage, Tally};
pub(crate) use snapshot::section::Sequence;
pub use steps::{Deletion, Observer, Step, Subject, Traffic};
pub use users::User;
use users::Users;
pub use users::anonymous::{AnonymousUser, ConferenceClaims, TokenClaims};
pub use users::map::UserTotals;
pub use users::offline::Offline;
pub use xmpp_protocol::MAX_DOMAINS;
pub use xmpp_rules::{Level, Newer};

/// The position of a stanza in the log: the index of the entry, and the offset in that entry.
pub(crate) type Position = (u64, u32);

/// Bounds of the replicated state.
///
/// The limits are part of the state, because every node must decide alike. They come from the first
/// node's configuration, and [`Command::SetLimits`] changes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// Stanzas that may wait for one session, at least 1. If the queue is full, the sender gets
    /// `resource-constraint`.
    pub queue_stanzas: u32,
    /// Bytes that may wait for one session.
    pub queue_bytes: u64,
    /// Bytes that may wait for all sessions together. One user may have about a quarter of what is
    /// left of them, and all users who are away may have three quarters together.
    pub state_bytes: u64,
    /// Bridges that may be configured.
    pub bridges: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            queue_stanzas: 10_000,
            queue_bytes: 16 << 20,
            state_bytes: 256 << 20,
            bridges: 4096,
        }
    }
}

/// The last run and request of a node that the log has seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRecord {
    /// The newest run of the node that appeared in the log.
    pub run: u64,
    /// The number of the last request that was accepted from that run.
    pub last_request: u64,
    /// Whether [`Command::NodeSilent`] was applied after that request.
    pub is_silent: Added<{ Level::SILENT_MEMBERS.0 }, bool>,
    /// See [`Router::fence`].
    pub fence: Added<{ Level::FENCES.0 }, u32>,
}

/// The replicated state. See the module documentation.
///
/// A clone is cheap, because it shares users, sessions and rooms with the original until they
/// change. Work that visits all of them can therefore use a clone on another thread.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Router {
    level: Level,
    cluster: String,
    /// The clusters from which this one was restored, oldest first: the id of each, and an index
    /// above all of its entries.
    former: Vec<(String, u64)>,
    domain: String,
    domains: BTreeMap<String, Domain>,
    limits: Limits,
    configuration_generation: u64,
    nodes: BTreeMap<u64, NodeRecord>,
    removed_nodes: Vec<NodeRun>,
    bridges: BTreeMap<String, Bridge>,
    users: Users,
    /// The highest generation of secrets that a removed bridge or user had.
    ///
    /// New generations begin above it, so no generation is used twice, even if a name is removed
    /// and added again. A node that has not yet applied the removal may still accept the old
    /// secret. The router then refuses what the stream asks for, because the old generation no
    /// longer exists.
    removed_generation: u32,
    sessions: SessionMap,
    detached: BTreeSet<SessionId>,
    contested: BTreeSet<SessionId>,
    copies: Copies,
    routes: Routes,
    ledger: Ledger,
    modules: States,
    queued_bytes: u64,
    /// The size of the state of all modules, and of the requests that shared bridges remember.
    persistent_bytes: u64,
}

impl Router {
    /// An empty state, as it is before `Configure`.
    pub fn new() -> Self {
        Self::default()
    }

    /// The id of the cluster; empty before `Configure`.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// The first XMPP domain; empty before `Configure`.
    pub fn domain(&self) -> &str {
        &self.domain
    }

    /// The limits in force.
    pub fn limits(&self) -> Limits {
        self.limits
    }

    /// The ids of all nodes that the log knows.
    pub fn nodes(&self) -> impl Iterator<Item = u64> {
        self.nodes.keys().copied()
    }

    /// The last run and request of a node in the log.
    pub fn node(&self, node: u64) -> Option<NodeRecord> {
        self.nodes.get(&node).copied()
    }

    /// A session by its id.
    pub fn session(&self, id: SessionId) -> Option<&Session> {
        self.sessions.get(&id)
    }

    /// All sessions in the order of their ids.
    pub fn sessions(&self) -> impl ExactSizeIterator<Item = (SessionId, &Session)> {
        self.sessions.iter().map(|(id, session)| (*id, session))
    }

    /// A bridge by its domain (`cb1.example.test`).
    pub fn bridge(&self, domain: &str) -> Option<&Bridge> {
        self.bridges.get(domain)
    }

    /// All bridges in the order of their domains.
    pub fn bridges(&self) -> impl Iterator<Item = (&str, &Bridge)> {
        self.bridges
            .iter()
            .map(|(domain, bridge)| (domain.as_str(), bridge))
    }

    /// Sessions of clients and bridges that wait for a stream, with their epochs. The leader
    /// expires them after `timing.detach_timeout`, or after [`Session::detach_seconds`].
    pub fn detached(&self) -> impl Iterator<Item = (SessionId, u32)> {
        self.detached
            .iter()
            .filter_map(|id| self.sessions.get(id).map(|session| (*id, session.epoch)))
    }

    /// Sessions whose name a newcomer wants, with their epochs and the session of the newcomer. The
    /// leader evicts a session whose peer does not answer.
    pub fn contested(&self) -> impl Iterator<Item = (SessionId, u32, SessionId)> {
        self.contested.iter().filter_map(|id| {
            let session = self.sessions.get(id)?;
            Some((*id, session.epoch, session.newcomer?.session))
        })
    }

    /// The counts of what became of every accepted stanza.
    pub fn ledger(&self) -> Ledger {
        self.ledger
    }

    /// Accepted stanzas that still wait in a queue, or in the store, counted there.
    pub fn queued(&self) -> u64 {
        let sessions = self.sessions.values().map(|it| it.queue.originals());
        sessions.sum::<u64>() + self.offline_originals()
    }

    /// Sums over all users, which are kept up to date.
    pub fn user_totals(&self) -> UserTotals {
        self.users.totals()
    }

    /// Bytes that wait in all queues together, as [`Limits::state_bytes`] counts them. What a room
    /// told all of its occupants counts once.
    pub fn queued_bytes(&self) -> u64 {
        self.queued_bytes
    }

    /// The number of queued items that share the text of this one, including itself.
    pub fn copies_of(&self, item: &Item) -> u32 {
        let text = item.shared_text();
        text.map_or(1, |it| self.copies.count(it.position))
    }

    /// Bytes that modules store, and of requests whose answers shared bridges await. See
    /// [`Self::budgets`].
    pub fn persistent_bytes(&self) -> u64 {
        self.persistent_bytes
    }

    /// Accepted stanzas without a recorded outcome. Always 0, unless this code has a defect.
    pub fn unaccounted(&self) -> i64 {
        self.ledger.unaccounted(self.queued())
    }

    /// The id by which a receiver recognises a repeated stanza (XEP-0359). `index` and `offset` are
    /// its position in the log. A restored stanza keeps the id that its first cluster gave it.
    pub fn stanza_id(&self, index: u64, offset: u32) -> String {
        let former = self.former.iter().find(|(_, end)| index < *end);
        let cluster = former.map_or(&self.cluster, |(cluster, _)| cluster);

        // `format!` would allocate up to three times.
        let mut id = String::with_capacity(cluster.len() + 32);
        let _ = write!(id, "{cluster}-{index}-{offset}");
        id
    }

    /// Copies stanzas that entries up to `index` left in the queue of a session out of their
    /// batches.
    ///
    /// A queued stanza is a slice of its batch and keeps the whole batch in memory. After the copy,
    /// the memory of a batch is freed when the log drops it. The caller does this for one session
    /// at a time, because a full queue takes milliseconds.
    pub fn unpin(&mut self, session: SessionId, index: u64) {
        if let Some(session) = self.sessions.get_mut(&session) {
            session.queue.unpin(index);
        }
    }
}
