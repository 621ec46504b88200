//! Replies whose rows stay out of the log and out of the queues.
//!
//! A node that has read the rows of a lookup keeps them, and proposes only an *outline* of the page
//! ([`Command::Defer`](super::Command)). The module then queues one [`Deferred`] for each stanza of
//! the reply, so all members agree on the count that XEP-0198 needs. The node that delivers such an
//! item completes it with the rows. After a resumption, that node reads them again.

use bytes::Bytes;

use super::{Answer, Content, Lookup, Page, Query};
use crate::module::Module;
use crate::router::{Effects, Level, Router, SessionId, SessionKind, first};
use crate::stanza::{Kind, RoutedStanza};

const SWAPPED: &str = "~";

/// An item in the queue of a client or a route that stands for exactly one stanza.
///
/// It is stored as an IQ, followed by the decimal number of its lookup. Every real stanza ends with
/// `>`, so no sender can forge one. A route takes only stanzas for its remote domain, so there a
/// request has its addresses swapped, and `~` before the number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Deferred {
    /// The number of the lookup.
    pub lookup: u64,
    /// A request that a module answers with one stanza, or the finished result that ends a reply.
    pub(in crate::modules) iq: RoutedStanza,
}

/// The last query that was made for a lookup, and its answer.
pub type Rows<'a> = Option<(&'a Query, &'a Answer)>;

/// What becomes of a [`Deferred`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Completion {
    /// This stanza is delivered.
    Ready(RoutedStanza),
    /// This error is delivered. It ends the reply, so each later item of the lookup becomes
    /// [`Deferred::placeholder`].
    Failed(RoutedStanza),
    /// The answer to this query is needed first.
    Needs(Query),
}

impl Deferred {
    /// Whether a queued stanza is a deferred item.
    pub fn is(stanza: &RoutedStanza) -> bool {
        stanza.kind == Kind::Iq && stanza.bytes.last().is_some_and(u8::is_ascii_digit)
    }

    /// The item that a queued stanza holds, if it is one.
    pub fn of(stanza: &RoutedStanza) -> Option<Self> {
        let bytes = Self::is(stanza).then_some(&stanza.bytes)?;
        let end = memchr::memrchr(b'>', bytes)? + 1;
        let suffix = str::from_utf8(&bytes[end..]).ok()?;
        let iq = RoutedStanza {
            bytes: bytes.slice(..end),
            ..stanza.clone()
        };
        let (number, iq) = match suffix.strip_prefix(SWAPPED) {
            Some(number) => (number, swapped(&iq)),
            None => (suffix, iq),
        };
        let lookup = number.parse().ok()?;
        Some(Self { lookup, iq })
    }

    /// Makes the stanza from the current state and these rows.
    pub fn complete(&self, router: &Router, rows: Rows<'_>) -> Completion {
        if !self.is_request() {
            return Completion::Ready(self.iq.clone());
        }
        first!(router, M => M::complete(router, self, rows))
            .unwrap_or_else(|| Completion::Ready(self.placeholder()))
    }

    /// An empty message, which clients ignore. It keeps the count of stanzas right when there is
    /// nothing to deliver.
    pub fn placeholder(&self) -> RoutedStanza {
        let from = self.iq.from();
        let to = self.iq.to();
        let (client, entity) = if self.is_request() {
            (from, to)
        } else {
            (to, from)
        };
        let client = client.unwrap_or_default();
        let entity = entity.unwrap_or_default();
        let attributes = [("from", &*entity), ("to", &client), ("type", "headline")];
        RoutedStanza::made(Kind::Message, &attributes, "")
    }

    fn is_request(&self) -> bool {
        is_request(&self.iq)
    }
}

fn is_request(iq: &RoutedStanza) -> bool {
    matches!(iq.stanza_type().as_deref(), Some("get" | "set"))
}

fn swapped(iq: &RoutedStanza) -> RoutedStanza {
    iq.readdressed(&iq.to().unwrap_or_default(), &iq.from().unwrap_or_default())
}

/// The outline of a page for [`Command::Defer`](super::Command); `None` if the rows must be
/// proposed.
pub fn outline(router: &Router, lookup: &Lookup, page: &Page) -> Option<Page> {
    // The link of a route may be at a node that must read the rows again. That pays only for pages
    // of messages.
    let is_small = lookup.query.collection.content != Content::Messages;
    if !may_defer(router, lookup.session)
        || is_small && router.is_route(lookup.session)
        || page.rows.is_empty()
        || lookup.is_load()
    {
        return None;
    }
    first!(router, M => M::outline(lookup, page))
}

/// The queue of a bridge can pass to other sessions.
pub(super) fn may_defer(router: &Router, session: SessionId) -> bool {
    let session = router.session(session);
    router.level() >= Level::DEFERRED_REPLIES
        && session.is_some_and(|it| it.kind() != SessionKind::Bridge)
}

/// Queues a [`Deferred`] for the lookup with this number. Returns whether there was space.
pub(in crate::modules) fn defer(
    cx: &mut Effects<'_>,
    session: SessionId,
    lookup: u64,
    iq: &RoutedStanza,
) -> bool {
    let (iq, suffix) = match cx.is_route(session) && is_request(iq) {
        true => (swapped(iq), format!("{SWAPPED}{lookup}")),
        false => (iq.clone(), lookup.to_string()),
    };
    let bytes = Bytes::from([&iq.bytes, suffix.as_bytes()].concat());
    cx.send(session, RoutedStanza { bytes, ..iq })
}
