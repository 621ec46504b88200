//! One state machine for each kind of stream, and what they share. The machines are pure: frames
//! and times go in, actions come out.
//!
//! | Module | Contents |
//! |---|---|
//! | [`component`] | the stream of a component (XEP-0114) |
//! | [`starttls`] | the stream of a client before TLS (RFC 6120, 5) |
//! | [`client`] | the stream of a client inside TLS (RFC 6120, 6 and 7) |
//! | [`device`] | what that stream asks about devices and their tokens (XEP-0388, XEP-0484) |
//! | [`server`] | streams between servers, in both directions (RFC 6120, XEP-0220) |
//! | [`websocket`] | the same stream in WebSocket messages (RFC 7395) |
//! | [`bosh`] | the same stream in HTTP requests and responses (XEP-0124, XEP-0206) |
//! | `counting` | tells a peer which of its stanzas were accepted (XEP-0198) |
//! | [`confirmation`] | finds out which stanzas a peer has received |
//! | [`client_state`] | holds back what a client does not need while nobody looks at it (XEP-0352) |

pub mod bosh;
pub mod client;
pub mod client_state;
pub mod component;
pub mod confirmation;
mod counting;
pub mod device;
pub mod server;
pub mod starttls;
pub mod websocket;

use self::client::registration;
use crate::error::{StanzaCondition, StreamCondition, StreamError};
use crate::framer::Frame;
use crate::jid::Jid;
use crate::ns;
use crate::router::{Level, Refusal, SessionId};
use crate::scram::{Credentials, Hash, Password};
use crate::stanza::Stanza;
use crate::xml::element;

/// An event that a stream machine handles.
#[derive(Debug)]
pub enum Input {
    /// The peer sent a frame.
    Frame(Frame),
    /// The handshake of a component was compared: it matched the secret of this generation, or
    /// none.
    Verified(Option<u32>),
    /// The credentials of the user that a client wants to be.
    Credentials(Box<FoundUser>),
    /// A password was compared: it matched the credentials of this generation, or it was wrong.
    PasswordChecked(Option<u32>),
    /// Like [`Self::Credentials`], for a user who is disabled. The client learns that only after
    /// its proof.
    Disabled(Box<FoundUser>),
    /// A password or a bearer token was checked. It says more than [`Self::PasswordChecked`].
    LoginChecked(Login),
    /// The token of a client was checked.
    TokenChecked(Result<(), TokenRefusal>),
    /// The answer to an [`Action::Device`].
    Device(device::Answer),
    /// This stream serves the session now.
    Bound {
        /// The session.
        session: SessionId,
        /// The name that the session serves.
        name: Jid,
        /// Stanzas accepted from the session so far.
        accepted: u64,
        /// Stanzas that had been accepted when the counter of the peer began at 0 (XEP-0198).
        base: u64,
    },
    /// XEP-0198 is enabled for a client.
    Enabled {
        /// Stanzas accepted from the session so far.
        accepted: u64,
        /// Stanzas that had been accepted when the counter of the client began at 0.
        base: u64,
        /// How long the session waits to be resumed, in seconds.
        resume_seconds: u32,
    },
    /// The request to bind or resume a session was refused.
    Refused(Refusal),
    /// The number of stanzas accepted from the session so far.
    Accepted(u64),
    /// An `<r/>` of the peer has waited long enough. It is to be answered with what is accepted
    /// now.
    AnswerNow,
    /// The server ends the stream.
    Close(StreamError),
}

/// The credentials of a user, or decoys if the user does not exist.
#[derive(Debug)]
pub struct FoundUser {
    /// Salts and keys; decoys if there is no such user.
    pub credentials: Credentials,
    /// The generation of the credentials; `None` if there is no such user.
    pub generation: Option<u32>,
}

/// The outcome of checking a password or a bearer token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Login {
    /// The client is this user.
    Proved {
        /// The user's localpart, normalised.
        local: String,
        /// The generation of its credentials.
        generation: u32,
    },
    /// The secret is wrong. The client is told the reason, which may be empty.
    Refused(String),
    /// The secret is right, but the user is disabled.
    Disabled,
    /// The directory does not answer.
    Unavailable,
}

/// An action that the caller must perform. Actions must be performed in order.
#[derive(Debug)]
pub enum Action {
    /// Write this to the peer.
    Write(String),
    /// Compare the handshake with the secrets of a bridge, then pass [`Input::Verified`].
    Verify {
        /// The domain of the bridge.
        domain: String,
        /// The digest that the component sent.
        presented: String,
    },
    /// Look a user up, then pass [`Input::Credentials`].
    Lookup {
        /// The name of the user, normalised; outside the first domain its bare JID.
        user: String,
    },
    /// Compare a password with the credentials of a user, then pass [`Input::PasswordChecked`]. The
    /// comparison costs a PBKDF2.
    CheckPassword {
        /// The name of the user, normalised; outside the first domain its bare JID.
        user: String,
        /// The password as the client sent it.
        password: Password,
    },
    /// Check a bearer token (OAUTHBEARER, RFC 7628), then pass [`Input::LoginChecked`].
    CheckBearer {
        /// The name of the user, as in [`Self::CheckPassword`]. Its localpart is empty if the
        /// client leaves that to the token.
        user: String,
        /// The token.
        token: Password,
    },
    /// A client has proved to be a user who is disabled.
    RefusedDisabled {
        /// The name of the user, as in [`Self::CheckBearer`].
        user: String,
    },
    /// Check the token that the client has brought, then pass [`Input::TokenChecked`].
    CheckToken,
    /// Take a step of a login by SASL2.
    Device(Box<device::Request>),
    /// Perform a step of a registration, and write its answer before any further input is handled.
    Register(registration::Step, registration::Reply),
    /// A client goes on without having proved anything (ANONYMOUS, RFC 4505).
    Admitted,
    /// An attempt of a client to authenticate ended.
    AuthenticationEnded {
        /// The name of the user, normalised; outside the first domain its bare JID.
        user: String,
        /// The name of the SASL mechanism.
        mechanism: &'static str,
        /// Whether the client proved to be this user.
        succeeded: bool,
    },
    /// The peer restarts its stream. Expect a new stream header (RFC 6120, 4.3.3).
    Restart,
    /// Propose to bind a session with a new id, then pass [`Input::Bound`] or [`Input::Refused`].
    Bind {
        /// The domain of the bridge.
        domain: String,
        /// The generation of the secret that was proved.
        generation: u32,
        /// Whether the peer uses XEP-0198.
        managed: bool,
    },
    /// Propose to bind a resource, with a new session id, then pass [`Input::Bound`] or
    /// [`Input::Refused`].
    BindResource {
        /// The name of the user.
        user: String,
        /// The generation of the credentials that were proved.
        generation: u32,
        /// The requested resource, normalised; empty if the client leaves the choice to the
        /// server.
        resource: String,
    },
    /// Propose an anonymous user with a new session, then pass [`Input::Bound`] or
    /// [`Input::Refused`].
    BindTemporary {
        /// The name of the user, which nobody can guess.
        user: String,
    },
    /// Propose to resume a session, then pass [`Input::Bound`] or [`Input::Refused`].
    Resume {
        /// The domain of the bridge, or the bare address of the user; empty if the client has
        /// proved nothing.
        name: String,
        /// The generation of the secret that was proved; 0 if the client has proved nothing.
        generation: u32,
        /// The session.
        session: SessionId,
        /// The number of stanzas that the peer handled.
        h: u32,
    },
    /// Propose to enable XEP-0198, write no stanza until that is decided, then pass
    /// [`Input::Enabled`].
    Enable {
        /// Whether the client wants to resume the session later.
        resumable: bool,
        /// How long the session should wait for that, in seconds, if the client says so.
        max: Option<u32>,
    },
    /// The client says whether somebody looks at it (XEP-0352).
    SetActive(bool),
    /// Propose a stanza for the log.
    Submit {
        /// The stanza.
        stanza: Stanza,
        /// The domain that the stanza is routed by; empty if `to` is malformed.
        to: String,
        /// The error that answers the stanza instead of a delivery.
        reject: Option<StanzaCondition>,
    },
    /// The peer answered the ping with this number.
    PingAnswered(u64),
    /// The peer acknowledged this many stanzas (XEP-0198).
    Acknowledged(u32),
    /// The stream has ended. Write what is left, then close the connection.
    Finish {
        /// Whether the peer closed the stream. Its session then ends too.
        closed_by_peer: bool,
    },
}

/// Whether a client may log in without a secret (ANONYMOUS, RFC 4505).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Anonymous {
    /// The mechanism is not offered.
    #[default]
    Off,
    /// The client may log in.
    Admitted,
    /// The client may log in if its token is accepted.
    WithToken,
}

/// Why the token of a client is refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenRefusal {
    /// The reason, for people.
    pub text: String,
    /// Whether the failure has the only form in which Jitsi's clients show the reason: the
    /// condition `not-allowed`, which others take for `not-authorized` (RFC 6120, 6.5), and a
    /// text without a language.
    pub for_jitsi: bool,
}

/// What a domain's directory checks. With a directory the server has no keys for SCRAM.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Directory {
    /// There is none.
    #[default]
    Off,
    /// Passwords, which clients send by PLAIN.
    Passwords,
    /// Bearer tokens, which clients send by OAUTHBEARER, or by PLAIN in place of a password.
    Tokens {
        /// The URL of the issuer's configuration, from which a client learns where to get a token.
        discovery: String,
    },
}

/// The domain that the stream of a client is for, if its settings are not those of [`Server`].
#[derive(Debug, Clone)]
pub struct Host {
    /// The domain.
    pub domain: String,
    /// Whether users may log in there.
    pub passwords: bool,
    /// Whether clients may log in there without a secret.
    pub anonymous: Anonymous,
    /// The hash function for which SCRAM is not offered, since users have no keys for it.
    pub missing_hash: Option<Hash>,
    /// The domain's directory.
    pub directory: Directory,
    /// The domain's value of [`Server::capabilities`].
    pub capabilities: String,
}

/// The settings of the server that streams need.
#[derive(Debug, Clone)]
pub struct Server {
    /// The first XMPP domain.
    pub domain: String,
    /// The value of `max` in `<enabled/>` for components: how long a session waits to be resumed,
    /// in seconds.
    pub resume_seconds: u64,
    /// The longest stanza that is accepted, in bytes (XEP-0478).
    pub max_stanza_bytes: usize,
    /// The longest element that is accepted before the peer has authenticated, in bytes.
    pub max_unauthenticated_bytes: usize,
    /// After this many seconds of silence a peer is asked for a sign of life.
    pub idle_seconds: u64,
    /// Whether clients may send their password itself inside TLS (PLAIN, RFC 4616).
    pub plain: bool,
    /// Whether this client may log in without a secret.
    pub anonymous: Anonymous,
    /// The level of the cluster. Clients are offered what is in force at it.
    pub level: Level,
    /// The value of [`Router::capabilities`](crate::router::Router::capabilities).
    pub capabilities: String,
}

/// The number and the name of each XEP that streams and the kernel implement. [`crate::modules`]
/// has the others.
pub const XEPS: &[(u16, &str)] = &[
    (114, "Jabber Component Protocol"),
    (124, "Bidirectional-streams Over Synchronous HTTP (BOSH)"),
    (156, "Discovering Alternative XMPP Connection Methods"),
    (175, "Best Practices for Use of SASL ANONYMOUS"),
    (
        178,
        "Best Practices for Use of SASL EXTERNAL with Certificates",
    ),
    (185, "Dialback Key Generation and Validation"),
    (198, "Stream Management"),
    (203, "Delayed Delivery"),
    (206, "XMPP Over BOSH"),
    (220, "Server Dialback"),
    (352, "Client State Indication"),
    (359, "Unique and Stable Stanza IDs"),
    (368, "SRV records for XMPP over TLS"),
    (440, "SASL Channel-Binding Type Capability"),
    (478, "Stream Limits Advertisement"),
];

/// The error for a peer that claims to have handled more stanzas than it was sent (XEP-0198, 4).
pub fn handled_too_high(h: u32, sent: u32) -> StreamError {
    StreamError::new(StreamCondition::UndefinedCondition).with_application(String::from(
        element("handled-count-too-high")
            .ns(ns::SM)
            .attr("h", h)
            .attr("send-count", sent)
            .empty(),
    ))
}

/// Reads a number of XEP-0198, an `xs:unsignedInt`: only digits, at most 2^32 - 1.
fn handled(h: &str) -> Option<u32> {
    let digits = !h.is_empty() && h.bytes().all(|byte| byte.is_ascii_digit());
    digits.then(|| h.parse().ok()).flatten()
}

/// The answer to a request of XEP-0198 that failed.
fn failed(condition: &'static str) -> String {
    element("failed")
        .ns(ns::SM)
        .child(element(condition).ns(ns::STANZA_ERRORS).empty())
        .into()
}
