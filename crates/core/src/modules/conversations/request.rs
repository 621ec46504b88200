//! A client asks its own account for a page of its conversations. This is a
//! [local query](crate::local_query), whose answer enters the log, so it has no text of messages.
//!
//! Bounds: a page has [`MAX_CONVERSATIONS`] conversations, and omits addresses of more than
//! [`MAX_ADDRESS_BYTES`].

use super::former::FormerAddresses;
use super::{Conversation, Listing, Markers, Position};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::local_query::{LocalQuery, Step};
use crate::module::{Iq, Outcome, Target};
use crate::modules::archive;
use crate::modules::store::{self, Answer, Failure, Page, Row};
use crate::ns;
use crate::router::Router;
use crate::stanza::Stanza;
use crate::xml::{Element, Xml, element};

/// A request in progress. It reads the user's markers, runs a [`Listing`], and then looks for
/// former addresses.
pub(super) struct Request {
    user: Jid,
    start: Result<Option<Position>, ()>,
    /// With a new cursor, each query would wait for the store of a busy cluster again.
    cursor: u64,
    /// The stored markers that were read so far, and their version.
    chunks: Vec<Row>,
    version: Option<u64>,
    stage: Stage,
}

#[derive(Default)]
enum Stage {
    #[default]
    Markers,
    Listing(Box<Listing>),
    FormerAddresses(Reply),
}

/// A page that only lacks some former addresses.
struct Reply {
    conversations: Vec<Conversation>,
    next: Option<Position>,
    former: FormerAddresses,
}

impl Request {
    /// `None` unless the stanza requests a page of conversations, and the client may make that
    /// request.
    pub(super) fn begin(router: &Router, client: &Jid, stanza: &Stanza) -> Option<Self> {
        if stanza.to.as_ref()?.as_str() != client.bare_str()
            || stanza.stanza_type().as_deref() != Some("get")
            || !is_offered(router, client.entity()?)
        {
            return None;
        }

        let stanza = stanza.to_routed();
        let payload = stanza.children().next();
        let payload = payload.filter(|it| it.is(NAME, ns::CONVERSATIONS))?;
        let start = payload.value("before").map(|it| it.parse::<Position>());
        Some(Self {
            user: client.bare(),
            start: start.transpose(),
            cursor: store::journal(router).last(),
            chunks: Vec::new(),
            version: None,
            stage: Stage::Markers,
        })
    }

    fn read_markers(&mut self, router: &Router, page: Option<Page>) -> Step {
        let (Some(user), Ok(start)) = (self.user.entity(), self.start.clone()) else {
            return Step::Done(with_status(INVALID).empty());
        };

        let stored = Markers::stored(router, user);
        let version = stored.as_ref().map(|(_, version)| *version);
        let mut has_more = true;
        if let Some(page) = page {
            // Markers have moved or were merged meanwhile. That is rare, so the client retries.
            if version != self.version {
                return Step::Done(with_status(BUSY).empty());
            }
            has_more = !page.is_complete && !page.rows.is_empty();
            self.chunks.extend(page.rows);
        }

        self.version = version;
        self.cursor = store::journal(router).last();
        if has_more && let Some((mut query, _)) = stored {
            query.after.extend(self.chunks.last().map(|it| it.id));
            return Step::Read(self.cursor, Box::new(query));
        }

        let markers = Markers::new(router, user, std::mem::take(&mut self.chunks));
        let listing = Listing::page(
            router,
            &self.user,
            markers,
            (start, MAX_CONVERSATIONS),
            &|_| true,
        );
        self.stage = Stage::Listing(listing.into());
        Step::Continue
    }

    fn list(&mut self, router: &Router, mut listing: Box<Listing>, page: Option<Page>) -> Step {
        if let Some(page) = page {
            listing.read(router, page);
        }
        if let Some(query) = listing.query(router) {
            self.stage = Stage::Listing(listing);
            return Step::Read(self.cursor, Box::new(query));
        }

        let (mut conversations, next) = listing.finish();
        conversations.retain(|it| it.with.len() <= MAX_ADDRESS_BYTES);
        let reply = Reply {
            former: FormerAddresses::new(router, &self.user, &conversations),
            conversations,
            next,
        };
        self.complete(router, reply, None)
    }

    fn complete(&mut self, router: &Router, mut reply: Reply, page: Option<Page>) -> Step {
        if let Some(page) = page {
            reply.former.read(router, &page);
        }
        if let Some(query) = reply.former.query().cloned() {
            self.stage = Stage::FormerAddresses(reply);
            return Step::Read(self.cursor, Box::new(query));
        }

        let items = reply.conversations.iter();
        let items = items.map(|it| item(it, reply.former.of(&it.with)));
        let list = with_status(LISTED).attr_if("next", reply.next.as_ref());
        Step::Done(list.children(items))
    }
}

impl LocalQuery for Request {
    fn step(&mut self, router: &Router, rows: Option<Answer>) -> Step {
        if matches!(rows, Some(Err(Failure::Unavailable))) {
            return Step::Done(with_status(BUSY).empty());
        }

        let page = rows.map(Result::unwrap_or_default);
        match std::mem::take(&mut self.stage) {
            Stage::Markers => self.read_markers(router, page),
            Stage::Listing(listing) => self.list(router, listing, page),
            Stage::FormerAddresses(reply) => self.complete(router, reply, page),
        }
    }
}

/// Replies with what the client's node has put into the request.
pub(super) fn answer(router: &Router, iq: &Iq<'_>) -> Option<Outcome> {
    let (Target::Own(user), ("get", NAME, ns::CONVERSATIONS)) = (iq.target, iq.request) else {
        return None;
    };
    let payload = iq.stanza.children().next();
    let payload = payload.filter(|_| is_offered(router, user))?;

    let status = payload.value("status");
    Some(match status.as_deref() {
        Some(LISTED) => Outcome::Result(Xml::checked(payload.whole)),
        Some(INVALID) => Outcome::Explained(
            StanzaCondition::BadRequest,
            "`before` must be the `next` of the previous page",
        ),
        _ => Outcome::Explained(
            StanzaCondition::ResourceConstraint,
            "The message store is busy. Try again",
        ),
    })
}

/// Without the archive, an empty or outdated list would look like a correct one.
fn is_offered(router: &Router, user: BareJid<'_>) -> bool {
    archive::settings(router).is_on && router.account(user).is_some_and(|it| !it.is_temporary())
}

fn with_status(status: &str) -> Element<'static> {
    element(NAME).ns(ns::CONVERSATIONS).attr("status", status)
}

fn item(found: &Conversation, former: &[String]) -> Xml {
    let former = Some(former.join(" ")).filter(|it| (1..=MAX_ADDRESS_BYTES).contains(&it.len()));
    element(if found.is_room { "room" } else { "chat" })
        .attr("jid", &found.with)
        .attr("unread", found.unread)
        .attr_if("mentions", found.is_room.then_some(found.mentions))
        .attr("last", &found.last.stored.id)
        .attr_if("former", former)
        .empty()
}

const MAX_CONVERSATIONS: usize = 100;
const MAX_ADDRESS_BYTES: usize = 512;
const NAME: &str = "conversations";
const LISTED: &str = "ok";
const INVALID: &str = "invalid";
const BUSY: &str = "busy";
