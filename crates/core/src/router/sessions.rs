//! Sessions. A session outlives its streams: it serves a name, holds the queue of what waits for
//! its peer, and can be resumed on any node.
//!
//! A session has an *attachment* while a stream serves it: the run of the node that has the
//! connection (`attached`), and the number of the request that bound or resumed the session there
//! (`stream`). Commands of any other attachment are skipped. So if the peer sends stanzas again
//! through another node, late commands of the dead node do not duplicate them.
//!
//! A queue belongs to the name, not to the session. A component that binds again takes over what
//! waits for its name, whether or not the old session could have been resumed.
//!
//! | Module | Contents |
//! |---|---|
//! | `queue`, `item` | the queue of a session, and the stanzas in it |
//! | `map` | all sessions by their ids |
//! | `binding` | how sessions begin, are resumed, lose their streams, and end |
//! | `silence` | what becomes of sessions while their node does not respond |
//! | `clients` | what differs for sessions of clients |
//! | `polling` | what differs for clients that poll by HTTP |
//! | `copies` | stanzas that wait in several queues at once |
//! | `trimming` | removes stanzas from the queue of a sleeping phone |

mod binding;
pub(super) mod clients;
pub(super) mod copies;
pub(super) mod item;
pub(super) mod map;
pub(super) mod polling;
pub(super) mod queue;
mod silence;
mod trimming;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::bridges::shared::SharedSession;
use super::{BridgeLimits, Limits, Polling, Queue, Refusal, Route};
use crate::jid::Jid;
use crate::modules::SessionSlots;
use crate::stanza::RoutedStanza;

/// The id of a session, chosen at random by the node that binds the session.
///
/// A peer that knows the id and the secret of the name can resume the session, so the id is never
/// logged or shown.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SessionId(pub u128);

impl SessionId {
    /// The id as XEP-0198 sends it in `previd`: 32 hexadecimal digits.
    pub fn previd(self) -> String {
        format!("{:032x}", self.0)
    }

    /// Reads an id that [`Self::previd`] wrote.
    pub fn from_previd(text: &str) -> Option<Self> {
        (text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit()))
            .then(|| u128::from_str_radix(text, 16).ok().map(Self))?
    }
}

impl fmt::Debug for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Eight digits are enough to tell sessions apart in a log, and too few to resume one.
        write!(f, "session {:08x}..", (self.0 >> 96) as u32)
    }
}

/// One run of a node's process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NodeRun {
    /// The id of the node.
    pub node: u64,
    /// The number of the run. A node counts its starts on its volume.
    pub run: u64,
}

/// A stream that wants to serve a name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BindRequest {
    /// The session that would begin.
    pub session: SessionId,
    /// The node that has the stream.
    pub at: NodeRun,
    /// The number of the request at that node.
    pub request: u64,
    /// Whether the peer uses XEP-0198.
    pub managed: bool,
}

/// Whom a session serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionKind {
    /// A client of a local user.
    Client,
    /// A bridge, which an administrator has added and which is trusted.
    Bridge,
    /// Another server, for one local domain. Nothing that it sends is trusted.
    Route,
}

impl SessionKind {
    /// Whether this is [`Self::Client`].
    pub fn is_client(self) -> bool {
        self == Self::Client
    }

    /// Whether this is [`Self::Route`].
    pub fn is_route(self) -> bool {
        self == Self::Route
    }
}

/// A session. See the module documentation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Session {
    /// The name that it serves: the domain of a bridge (`cb1.example.test`), the full address of
    /// a client, or the remote domain of a route.
    pub name: Jid,
    /// Whether the peer uses XEP-0198. If so, the session can be resumed. If not, the node
    /// confirms deliveries by pings.
    pub managed: bool,
    /// Where the counters of XEP-0198 began.
    pub counter_base: CounterBase,
    /// The number of the attachment. Each resumption raises it, so decisions of the leader about
    /// an earlier stream have no effect.
    pub epoch: u32,
    /// The run of the node that has the stream; `None` while the session waits for a stream.
    pub attached: Option<NodeRun>,
    /// The stream at that node: the number of the request that bound or resumed the session.
    pub stream: u64,
    /// When the session was last attached or detached: the time stamp of that entry, in
    /// milliseconds since 1970.
    pub since: u64,
    /// The number of stanzas accepted from the session.
    pub accepted: u64,
    /// The stanzas that wait for the peer.
    pub queue: Queue,
    /// The position up to which the queue comes from an earlier stream or session. These stanzas
    /// are sent with their delay, as they may be repeats. While the session of a client waits for
    /// a stream, nothing after it can have been written.
    pub carried: u64,
    /// The stream that wants the name of this session.
    pub newcomer: Option<BindRequest>,
    /// Whether the peer answers no pings, so that stanzas count as delivered when they are
    /// written.
    pub unconfirmed: bool,
    /// How long the session of a client waits to be resumed, in seconds (XEP-0198). If 0, the
    /// leader's `timing.detach_timeout` applies.
    pub detach_seconds: u32,
    /// Set if the client polls by HTTP.
    pub polling: Option<Box<Polling>>,
    /// The state of the modules. Always the default for bridges and routes.
    pub(super) slots: SessionSlots,
    /// The bridge's own limits, copied from the bridge.
    pub limits: BridgeLimits,
    /// Set for sessions of shared bridges only.
    pub(super) shared: Option<Box<SharedSession>>,
    /// Set for routes only.
    pub(super) route: Option<Box<Route>>,
}

/// The counts at which the counters of XEP-0198 began.
///
/// Both counters of the peer begin at 0 when it enables XEP-0198. A component does that before any
/// stanza, but a client may enable it later, on a stream that is bound already. The node writes no
/// stanza between `<enable/>` and the decision on it, so both ends begin to count at the same
/// stanza.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CounterBase {
    /// Stanzas that had been accepted from the session.
    pub accepted: u64,
    /// The position in the queue up to which stanzas had been written to the peer.
    pub written: u64,
}

impl Session {
    /// The stanzas and the bytes that may wait in the queue, given the limits of the cluster.
    pub fn queue_limits(&self, limits: &Limits) -> (u64, u64) {
        let stanzas = u64::from(limits.queue_stanzas);
        let bytes = limits.queue_bytes;
        let own = self.limits;
        (
            match u64::from(own.queue_stanzas) {
                0 => stanzas,
                own => own.min(stanzas),
            },
            match own.queue_bytes {
                0 => bytes,
                own => own.min(bytes),
            },
        )
    }

    /// Whom it serves.
    pub fn kind(&self) -> SessionKind {
        match self.route {
            Some(_) => SessionKind::Route,
            None if self.is_client() => SessionKind::Client,
            None => SessionKind::Bridge,
        }
    }

    /// Whether this is the session of a client.
    pub fn is_client(&self) -> bool {
        self.name.has_local()
    }

    /// The address that must be written as `to` when a stanza is delivered to this client; `None`
    /// if the stanza has the right one. What comes from a chat room has none, or that of an
    /// occupant.
    pub fn address_for(&self, stanza: &RoutedStanza) -> Option<&str> {
        let own = |to: &str| {
            let bare = to.split('/').next().unwrap_or_default();
            bare.rsplit('@').next() == Some(self.name.domain())
        };
        let right = !self.is_client() || stanza.to().is_some_and(|to| own(&to));
        (!right).then(|| self.name.as_str())
    }

    /// Whether this session is served by the stream for which node run `at` made the request
    /// `stream`.
    pub fn is_served_by(&self, at: NodeRun, stream: u64) -> bool {
        self.attached == Some(at) && self.stream == stream
    }

    /// Finds the position in the queue that a peer means by `h` when it resumes.
    ///
    /// # Errors
    /// [`Refusal::HandledTooHigh`] if the peer was sent fewer stanzas. [`Refusal::ItemNotFound`] if
    /// the peer confirmed more before, because the stanzas that it has lost since are no longer in
    /// the queue.
    pub(super) fn position(&self, h: u32) -> Result<u64, Refusal> {
        // Everything written before the counters began has arrived: the peer read `<enabled/>`,
        // which came after it.
        let base = self.counter_base.written;
        let known = self.queue.confirmed().max(base);
        let handled = known - base;
        let sent = self.queue.end() - base;
        let ahead = h.wrapping_sub(handled as u32);
        let upto = handled + u64::from(ahead);
        if upto <= sent {
            return Ok(base + upto);
        }

        // Until the counter wraps around, `h` can be compared directly. After that, queues are far
        // shorter than half of its range, so the shorter distance tells whether `h` is behind.
        let behind = match u32::try_from(sent) {
            Ok(_) => u64::from(h) < handled,
            Err(_) => ahead.cast_signed() < 0,
        };
        Err(if behind {
            Refusal::ItemNotFound
        } else {
            Refusal::HandledTooHigh {
                h,
                sent: sent as u32,
            }
        })
    }

    /// The `h` to send to the peer (XEP-0198).
    pub fn handled(&self) -> u32 {
        (self.accepted - self.counter_base.accepted) as u32
    }
}
