//! XMPP in the bodies of HTTP requests and responses (BOSH: XEP-0124, XEP-0206). Translates between
//! `<body/>` and the text of an ordinary stream, so that the same machine serves these clients and
//! all others.
//!
//! | Stream | `<body/>` |
//! |---|---|
//! | the first header | the session creation request, which has no `sid` |
//! | a further header | a request with `xmpp:restart='true'` |
//! | elements | its payload; those of the server get the namespace declarations that they would inherit |
//! | `</stream:stream>` | `type='terminate'` |
//!
//! This module checks only the wrapper: a payload goes through the framer, like all input from a
//! client. [`Requests`] puts the requests of a session in order.
//!
//! The optional parts of XEP-0124 are not offered: acknowledgements, pauses, key sequences and
//! several streams in a session.

mod request;
mod requests;

use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

pub use self::request::{Creation, Head, Purpose, Request};
pub use self::requests::{Arrival, Requests};
use super::{client, failed, websocket};
use crate::error::StreamCondition;
use crate::framer::{Element, Frame, FrameError, Framer, Limits, StreamHeader};
use crate::jid::Jid;
use crate::ns;
use crate::router::{MAX_OPEN_REQUESTS, SessionId};
use crate::xml::{self, Xml, element, stream_header};

/// The `sid` of a session. Whoever knows it can act as the client, so it is in no log and not in
/// the replicated state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sid {
    /// The node that created the session. Only that one knows it until a resource is bound.
    pub node: u64,
    /// The session in the replicated state: a hash of the `sid`.
    pub session: SessionId,
}

impl Sid {
    /// A new `sid` of this node, and its text. `secret` must be random.
    pub fn new(node: u64, secret: u128) -> (Self, String) {
        let text = format!("{node:016x}{secret:032x}");
        let hash = digest(&SHA256, text.as_bytes());
        let first = hash.as_ref().iter().take(16);
        let session = SessionId(first.fold(0, |id, byte| id << 8 | u128::from(*byte)));
        (Self { node, session }, text)
    }

    /// Reads a text that [`Self::new`] wrote.
    pub fn parse(text: &str) -> Option<Self> {
        let (node, secret) = text.split_at_checked(16)?;
        let node = u64::from_str_radix(node, 16).ok()?;
        let secret = u128::from_str_radix(secret, 16).ok()?;
        let (sid, written) = Self::new(node, secret);
        (written == text).then_some(sid)
    }
}

/// Why a session ends (XEP-0124, 17.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// A body is malformed.
    BadRequest,
    /// The server does not serve the domain.
    HostUnknown,
    /// The session creation request names no domain.
    ImproperAddressing,
    /// There is no such session, or the `rid` is not in its window.
    ItemNotFound,
    /// A body is too large.
    PolicyViolation,
    /// The body has a stream error.
    RemoteStreamError,
}

impl Condition {
    /// The value of the attribute.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::BadRequest => "bad-request",
            Self::HostUnknown => "host-unknown",
            Self::ImproperAddressing => "improper-addressing",
            Self::ItemNotFound => "item-not-found",
            Self::PolicyViolation => "policy-violation",
            Self::RemoteStreamError => "remote-stream-error",
        }
    }
}

impl From<StreamCondition> for Condition {
    fn from(condition: StreamCondition) -> Self {
        match condition {
            StreamCondition::HostUnknown => Self::HostUnknown,
            StreamCondition::NotWellFormed => Self::BadRequest,
            _ => Self::RemoteStreamError,
        }
    }
}

/// The session creation response (XEP-0124, 7.2; XEP-0206, 4). `written` is the beginning of the
/// server's stream.
pub fn created(sid: &str, creation: &Creation, written: &[u8]) -> String {
    let header = match frames(written, Limits::NONE).next() {
        Some(Ok(Frame::Open(header))) => header,
        _ => StreamHeader::default(),
    };
    let (major, minor) = creation.version.min(VERSION);
    let start = body()
        .attr("xmlns:xmpp", ns::XBOSH)
        .attr("sid", sid)
        .attr("wait", creation.wait)
        .attr("hold", creation.hold)
        .attr("requests", MAX_OPEN_REQUESTS)
        .attr("inactivity", INACTIVITY_TIMEOUT.as_secs())
        .attr("polling", POLLING_SECONDS)
        .attr("ver", format_args!("{major}.{minor}"))
        .attr_if("from", header.from)
        .attr_if("authid", header.id)
        .attr("xmpp:version", "1.0")
        .attr("xmpp:restartlogic", true);
    wrap(start, written).unwrap_or_else(internal_error)
}

/// A response with the elements that the server has `written` to its stream. It has all of them, or
/// terminates the session.
pub fn response(written: &[u8]) -> String {
    try_response(written).unwrap_or_else(internal_error)
}

/// Like [`response`], for stanzas of a queue.
///
/// # Errors
/// The text is not well-formed. The session must end then, before a further request confirms its
/// stanzas.
pub fn try_response(written: &[u8]) -> Result<String, FrameError> {
    wrap(body(), written)
}

/// The last response of a session. Without a condition, the client has asked for the end.
pub fn terminate(condition: Option<Condition>, written: &[u8]) -> String {
    let start = body()
        .attr("type", "terminate")
        .attr_if("condition", condition.map(Condition::as_str));
    wrap(start, written).unwrap_or_else(internal_error)
}

/// The answer to an element of XEP-0198, which is not offered: the numbers of requests do its work.
pub fn refuse_stream_management(element: &Element) -> Option<String> {
    (element.ns() == ns::SM).then(|| failed("feature-not-implemented"))
}

/// The result of the request in this payload that bound the resource `name`, if it is one. No queue
/// has that result, so a node that has taken the session over makes it anew.
pub fn bound_again(payload: &str, name: &Jid) -> Option<String> {
    let Ok(Frame::Element(iq)) = frames(payload.as_bytes(), Limits::default()).nth(1)? else {
        return None;
    };
    let (child, namespace) = iq.children().next()?;
    let binds = iq.is("iq", ns::CLIENT) && child == "bind" && namespace == ns::BIND;
    binds.then(|| client::bind_result(&iq.attribute("id").unwrap_or_default(), name))
}

/// Whether this payload is a step of SASL2. Only the node that has served the step can write its
/// `<success/>`.
pub fn authenticates(payload: &str) -> bool {
    let first = frames(payload.as_bytes(), Limits::default()).nth(1);
    matches!(first, Some(Ok(Frame::Element(it))) if it.ns() == ns::SASL2)
}

fn body() -> xml::Element<'static> {
    element("body").ns(ns::BOSH)
}

fn wrap(start: xml::Element<'_>, written: &[u8]) -> Result<String, FrameError> {
    let mut payload = String::new();
    for frame in frames(written, Limits::NONE) {
        if let frame @ Frame::Element(_) = frame? {
            payload += &websocket::from_stream(&frame);
        }
    }
    Ok(if payload.is_empty() {
        start.empty().into()
    } else {
        start.child(Xml::checked(&payload)).into()
    })
}

/// The response in place of one that cannot be written. A client would take a partial response for
/// the whole, and confirm it.
fn internal_error(_: FrameError) -> String {
    let start = body().attr("type", "terminate");
    start
        .attr("condition", "internal-server-error")
        .empty()
        .into()
}

/// The frames of a part of a stream, up to the first error. The first one is a header, also if the
/// part has none.
fn frames(part: &[u8], limits: Limits) -> impl Iterator<Item = Result<Frame, FrameError>> {
    let mut framer = Framer::new(limits);
    if !part.starts_with(b"<?xml") {
        let header = stream_header(ns::CLIENT).start_tag();
        framer.buffer().extend_from_slice(header.as_bytes());
    }
    framer.buffer().extend_from_slice(part);
    let mut has_failed = false;
    std::iter::from_fn(move || {
        let next = match framer.next_frame() {
            _ if has_failed => return None,
            Ok(None) if !framer.is_empty() => {
                Err(FrameError::NotWellFormed("element without its end"))
            }
            next => next.transpose()?,
        };
        has_failed = next.is_err();
        Some(next)
    })
}

/// The longest time for which a request is held, in seconds.
pub const MAX_WAIT: u16 = 120;
/// A session ends when it has had no open request for so long.
pub const INACTIVITY_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between the requests of a client that lets none be held.
const POLLING_SECONDS: u32 = 1;
/// The version of XEP-0124.
const VERSION: (u32, u32) = (1, 11);

#[cfg(test)]
mod tests;
