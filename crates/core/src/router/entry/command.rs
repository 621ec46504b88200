//! Commands: all that can change the replicated state.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::router::format::encode_command;
use crate::router::{
    BridgeLimits, Domain, Level, LimitChange, Limits, ModuleCommand, Newer, Poll, RouteStep,
    SessionId, TokenClaims, levels,
};

/// One change for `apply` to decide on.
///
/// `apply` skips a command whose conditions no longer hold, so a command may always be sent again.
/// The log identifies a command by its position in this enum, so new commands are added at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command<'a> {
    /// The next stanzas that a session sent: `len` bytes packed by a
    /// [`StanzaPacker`](crate::router::StanzaPacker).
    Stanzas {
        /// The session that sent them.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// The number of stanzas.
        count: u32,
        /// The number of bytes that follow the command.
        len: u32,
    },
    /// A component proved the secret of a bridge and wants to serve the bridge's name.
    Bind {
        /// The id of the new session.
        session: SessionId,
        /// The domain of the bridge.
        domain: &'a str,
        /// The generation of the secret that was proved.
        generation: u32,
        /// Whether the peer uses XEP-0198.
        managed: bool,
    },
    /// A peer proved a secret and wants to resume a session (XEP-0198, 5).
    Resume {
        /// The session to resume.
        session: SessionId,
        /// The name whose secret was proved: the domain of a bridge, or the bare address of a
        /// user. Empty for a client that has proved nothing; it can resume the sessions of
        /// anonymous users.
        name: &'a str,
        /// The generation of the secret that was proved.
        generation: u32,
        /// The number of stanzas that the peer handled, modulo 2^32.
        h: u32,
    },
    /// A stream ended. Its session waits for the next stream, or ends if the peer closed the
    /// stream.
    Detach {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// Whether the peer closed the stream with `</stream:stream>`. The session then cannot be
        /// resumed, but the queue is kept for the next session of the name.
        closed: bool,
    },
    /// The peer confirmed all stanzas up to a position of the session's queue.
    Acknowledge {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// The position in the queue.
        upto: u64,
    },
    /// A peer without XEP-0198 stopped answering pings, or answers them again.
    Unconfirmed {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// Whether stanzas count as delivered as soon as they are written.
        on: bool,
    },
    /// The peer of a contested session answered. The newcomer is refused.
    Keep {
        /// The session that serves the name.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
    },
    /// The peer of a contested session did not answer. The newcomer takes the name over.
    Evict {
        /// The session that serves the name.
        session: SessionId,
        /// The epoch of that session.
        epoch: u32,
        /// The session that the newcomer asked for. If another newcomer came later, the peer was
        /// asked again for that one, and this command has no effect.
        newcomer: SessionId,
    },
    /// A detached session was not resumed in time.
    Expire {
        /// The session.
        session: SessionId,
        /// The epoch of the session.
        epoch: u32,
    },
    /// A node started, or is no longer silent. Any other request has the same effect.
    NodeUp,
    /// A run of a node ended. Its sessions wait for their next streams.
    NodeDown {
        /// The id of the node.
        node: u64,
        /// The run that ended.
        run: u64,
    },
    /// A member was removed from the cluster. The router forgets the node.
    ForgetNode {
        /// The id of the node.
        node: u64,
    },
    /// Sets the configuration of the cluster.
    Configure {
        /// The id of the cluster. The first `Configure` fixes it.
        cluster: &'a str,
        /// The XMPP domain. The first `Configure` fixes it.
        domain: &'a str,
        /// The bounds of the replicated state.
        limits: Limits,
        /// The generation of the configuration to replace; 0 for the first.
        expected: u64,
    },
    /// Adds a bridge.
    PutBridge {
        /// The domain of the bridge.
        domain: &'a str,
        /// The first secret of the bridge, sealed.
        sealed: &'a [u8],
    },
    /// Adds a secret to a bridge. The previous secret stays valid until it is retired.
    RotateSecret {
        /// The domain of the bridge.
        domain: &'a str,
        /// The generation of the newest secret at the moment.
        expected: u32,
        /// The new secret, sealed.
        sealed: &'a [u8],
    },
    /// Ends the older secret of a bridge.
    RetireSecret {
        /// The domain of the bridge.
        domain: &'a str,
        /// The generation to end; never the newest.
        generation: u32,
    },
    /// Removes a bridge, its sessions, and what waits for it.
    RemoveBridge {
        /// The domain of the bridge.
        domain: &'a str,
    },
    /// Adds a user, or replaces the credentials of a user.
    PutUser {
        /// The name of the user: the localpart of the address, or outside the first domain the
        /// bare JID.
        name: &'a str,
        /// The generation of the current credentials; 0 if the user must be new.
        expected: u32,
        /// Salts and keys of SCRAM, sealed.
        sealed: &'a [u8],
        /// The maximum number of users.
        max_users: u32,
    },
    /// Removes a user, the user's sessions, and what waits for the user.
    RemoveUser {
        /// The name of the user.
        name: &'a str,
    },
    /// A client proved to be a user and wants to bind a resource (RFC 6120, 7).
    BindResource {
        /// The id of the new session.
        session: SessionId,
        /// The name of the user.
        username: &'a str,
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The requested resource, normalised; empty if the client leaves the choice to the
        /// server.
        resource: &'a str,
        /// The choice for a resource that is bound already.
        on_conflict: OnConflict,
        /// The maximum number of resources of one user.
        max: u32,
    },
    /// A client enables XEP-0198 on a stream that is bound already.
    Enable {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// The position in the queue up to which stanzas were written before `<enabled/>`.
        written: u64,
    },
    /// Replaces all limits of a bridge.
    LimitBridge {
        /// The domain of the bridge.
        domain: &'a str,
        /// The new limits.
        limits: BridgeLimits,
    },
    /// Says whether several connections may serve a bridge at the same time.
    ShareBridge {
        /// The domain of the bridge.
        domain: &'a str,
        /// Whether the bridge is shared.
        shared: bool,
    },
    /// Raises the level of the cluster by one step, for ever. Every member must support it.
    Raise {
        /// The new level.
        to: Level,
    },
    /// Says how long the session of a client waits to be resumed.
    DetachTimeout {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// The time in seconds.
        seconds: u32,
    },
    /// A client that nobody looks at has much unimportant waiting. Of the presences of each sender,
    /// only the newest is kept. The stream writes nothing until this is decided.
    Condense {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// The position in the queue up to which stanzas were written.
        written: u64,
    },
    /// Says where chat rooms are, and who may do what in all of them.
    ServeRooms {
        /// The domain of the rooms; empty if there are to be none.
        domain: &'a str,
        /// A random number, which keeps others from computing real addresses out of occupant ids.
        salt: u128,
        /// The bare addresses that may create rooms; empty if everybody may.
        #[serde(borrow)]
        creators: Vec<&'a str>,
        /// The bare addresses that own all rooms.
        #[serde(borrow)]
        owners: Vec<&'a str>,
    },
    /// Destroys a chat room.
    DestroyRoom {
        /// The name of the room: the localpart of its address.
        room: &'a str,
    },
    /// A client that has proved nothing wants a session (ANONYMOUS). It becomes an anonymous user.
    BindTemporary {
        /// The id of the new session.
        session: SessionId,
        /// The random name of the user.
        username: &'a str,
        /// What the user may do, and where it comes from.
        #[serde(borrow)]
        claims: AnonymousClaims<'a>,
        /// The maximum number of anonymous users.
        max: u32,
        /// The maximum number of anonymous users from one address.
        max_per_origin: u32,
    },
    /// Tells rooms of some of the departures that earlier commands have put off.
    TellDepartures,
    /// A command of a module. All further commands of features are of this kind.
    Module(Box<ModuleCommand>),
    /// Changes limits and budgets.
    SetLimits(Box<LimitChange>),
    /// Adds, changes or removes a domain.
    PutDomain {
        /// The domain.
        name: &'a str,
        /// The domain's settings; `None` removes it.
        settings: Option<Domain>,
        /// Whether the domain's anonymous users end, because the way in which they have logged in
        /// is closed.
        ends_anonymous: bool,
    },
    /// The stream of an anonymous user has shown a token.
    Authorize {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// What the token says.
        claims: Box<TokenClaims>,
    },
    /// Records a request or a response of a client that polls by HTTP.
    Poll {
        /// The session.
        session: SessionId,
        /// The stream: the number of the request that bound or resumed the session.
        stream: u64,
        /// What is recorded.
        step: Poll,
    },
    /// The time that [`Router::deadline`](crate::router::Router::deadline) gave has come.
    Tick,
    /// The next stanzas from another server, packed as in [`Self::Stanzas`]. With none, that server
    /// has just connected.
    Remote {
        /// The local domain of the verified pair.
        local: &'a str,
        /// The remote domain.
        remote: &'a str,
        /// The number of stanzas.
        count: u32,
        /// The number of bytes that follow the command.
        len: u32,
    },
    /// A node claims a route, or reports on its link.
    Route {
        /// The session of the route.
        route: SessionId,
        /// What has happened.
        step: RouteStep,
    },
    /// A run of a node does not respond, and may only be paused. It loses what other nodes can
    /// serve, and counts as silent until its next request.
    NodeSilent {
        /// The id of the node.
        node: u64,
        /// The run that is silent.
        run: u64,
    },
    /// A step of work that is refused if its node has been lost since the work began.
    Fenced {
        /// The node's [fence](crate::router::Router::fence) at that time.
        fence: u32,
        /// An encoded command without raw bytes.
        step: &'a [u8],
    },
    /// Returns all stanzas that wait for other servers to their senders.
    ReturnRouted,
}

levels!(Command<'_> {
    Stanzas | Bind | BindResource | Resume | Enable | Detach | Expire => Level::OLDEST,
    Acknowledge | Unconfirmed | Keep | Evict | NodeUp | NodeDown | ForgetNode => Level::OLDEST,
    PutBridge | RotateSecret | RetireSecret | LimitBridge | ShareBridge => Level::OLDEST,
    RemoveBridge | PutUser | RemoveUser | Configure | Raise => Level::OLDEST,
    DetachTimeout | Condense => Level::DEVICES,
    ServeRooms | DestroyRoom => Level::ROOMS,
    BindTemporary => Level::ANONYMOUS,
    TellDepartures => Level::DEPARTURES,
    Module(command) => command.level(),
    Tick => Level::MODULE_COMMANDS,
    SetLimits => Level::BUDGETS,
    PutDomain => Level::DOMAINS,
    Authorize => Level::TOKEN_CLAIMS,
    Poll => Level::BOSH,
    Remote | Route => Level::FEDERATION,
    NodeSilent => Level::SILENT_MEMBERS,
    Fenced => Level::FENCES,
    ReturnRouted => Level::RETURNED_ROUTES,
});

/// What the node knows of a client that wants to be an anonymous user.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnonymousClaims<'a> {
    /// Stands for the address from which the client connected. It is the same at all nodes.
    pub origin: u64,
    /// The only room that the client may enter; `None` if it may enter all.
    #[serde(borrow)]
    pub room: Option<&'a str>,
    /// Who it is, as others in a room are to see it: an element `identity`, or nothing.
    pub identity: &'a str,
}

/// The positions in the enum of [`Command::Module`], and of the last command.
const MODULE: u32 = 30;
const LAST: u32 = 40;

/// The choices for a resource that is bound already (RFC 6120, 7.7.2.2).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnConflict {
    /// The new client gets the resource. The stream of the old one ends with `conflict`.
    #[default]
    Replace,
    /// The new client is refused.
    Refuse,
    /// The new client gets another resource.
    Rename,
}

impl Command<'_> {
    /// Encodes a command that is followed by no raw bytes.
    ///
    /// # Panics
    /// Never: postcard refuses only types that cannot be encoded, and this one can.
    pub fn encode(&self) -> Bytes {
        Bytes::from(encode_command(self).expect("every command can be encoded"))
    }

    /// Whether the command can add or remove a domain, a bridge or a service.
    pub(crate) fn may_change_names(&self) -> bool {
        matches!(
            self,
            Self::PutBridge { .. }
                | Self::RemoveBridge { .. }
                | Self::PutDomain { .. }
                | Self::ServeRooms { .. }
                | Self::Module(_)
                | Self::Tick
        )
    }
}

/// A log entry that no build could have written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("malformed log entry: {0}")]
pub struct Malformed(pub &'static str);

/// Why this build cannot read a log entry. Entries come from nodes of the same cluster, so this is
/// fatal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    /// No build could have written it.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// A newer build wrote it.
    #[error(transparent)]
    Newer(#[from] Newer),
}

/// Reads the first command of `commands`, and the raw bytes that follow it.
pub(crate) fn next_command<'a>(
    commands: &mut &'a [u8],
) -> Result<(Command<'a>, &'a [u8]), Unreadable> {
    let read = postcard::take_from_bytes::<Command<'a>>(commands);
    let (command, rest) = read.map_err(|_| unknown(commands))?;

    let len = match command {
        Command::Stanzas { len, .. } | Command::Remote { len, .. } => len as usize,
        Command::Raise { to } => {
            // Nobody could follow the rules of a level that is unknown here.
            to.supported()?;
            0
        }
        Command::Module(ref command) if !command.is_known() => {
            return Err(Newer::new("command", MODULE).into());
        }
        _ => 0,
    };

    let (raw, rest) = rest
        .split_at_checked(len)
        .ok_or(Malformed("stanzas cut short"))?;
    *commands = rest;
    Ok((command, raw))
}

/// Why there is no command at the start of `commands`. A command begins with its position in the
/// enum.
fn unknown(commands: &[u8]) -> Unreadable {
    match postcard::take_from_bytes::<u32>(commands) {
        Ok((position, _)) if position > LAST => Newer::new("command", position).into(),
        _ => Malformed("unreadable command").into(),
    }
}
