//! Events and states of links: the peer, the direction, and whether the link is up, or why it is
//! down.

use std::sync::Arc;
use std::time::Duration;

use xmpp_node_api::status::LinkFailure;

/// One change of one link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkEvent {
    /// Id of the node at the other end.
    pub peer: u64,
    /// The peer's name.
    pub name: Arc<str>,
    /// The side that dialled.
    pub direction: Direction,
    /// The new state.
    pub state: LinkState,
}

/// The side that dialled. Two nodes have one connection in each direction, and the end of either
/// one says that the peer may be gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// We dialled.
    Outgoing,
    /// The peer dialled.
    Incoming,
}

/// State of a link in one direction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkState {
    /// Both sides accepted each other's hello.
    Up {
        /// The run of the peer.
        run: u64,
    },
    /// The last connection is gone, or a connection was refused.
    Down {
        /// Why.
        reason: DownReason,
    },
}

/// Why a link is down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DownReason {
    /// Either side closed it on purpose, with a `bye` frame. The node is not lost.
    Bye,
    /// The socket closed or failed, or the peer broke the protocol.
    Closed,
    /// One side refused the other. There is one event for each new reason, also if the link was
    /// never up.
    Refused(String),
    /// Nothing was heard for [`super::Settings::silent_after`]. Callers that need to know it
    /// earlier use [`super::Peers::last_heard`].
    Silent,
}

/// State of one peer, both directions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The peer's name.
    pub name: Arc<str>,
    /// The peer's run, while our link to it is up.
    pub outgoing: Option<u64>,
    /// The peer's run, while its connection to us is up.
    pub incoming: Option<u64>,
    /// Time since the last byte from it, on any connection; `None`: never.
    pub last_heard: Option<Duration>,
    /// Why our last attempt to reach it failed; `None` once one succeeded.
    pub failure: Option<LinkFailure>,
}
