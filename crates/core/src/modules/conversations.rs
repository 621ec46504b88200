//! The conversations of a user with their unread counts, for applications and the web client.
//!
//! Nodes derive them from the archives and the read markers. Counters would cost a write for each
//! message and room member, and need repair after each retraction, expiry and import.
//!
//! | Module | Contents |
//! |---|---|
//! | `listing` | one page: merges rooms and direct chats by the time of their last message |
//! | `scan` | finds the direct chats in the user's archive |
//! | `listed` | finds those that earlier pages have listed |
//! | `reader` | the queries for one conversation |
//! | `tally` | finds the last message and the unread ones among its rows |
//! | `mentions` | whether a message mentions the user |
//! | `request` | the IQ by which a client gets a page |
//! | `former` | the former addresses of renamed contacts, for that page |

mod former;
mod listed;
mod listing;
mod mentions;
mod reader;
mod request;
mod scan;
mod tally;

use serde::{Deserialize, Serialize};

pub use self::listing::{Listing, Position};
pub use self::tally::Conversation;
use super::pep::markers::sessionless;
pub use super::pep::markers::sessionless::{Markers, Version};
use super::store::{Collection, Row, RowId};
use super::{archive, muc, pep};
use crate::jid::{BareJid, Jid};
use crate::local_query::LocalQuery;
use crate::module::{Event, Iq, Module, Outcome};
use crate::router::{ConfigureError, Effects, Level, Router, levels};
use crate::stanza::Stanza;

#[derive(Clone, Copy)]
pub(crate) struct Conversations(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Publishes a read marker (XEP-0490) for a user.
    MarkRead {
        /// Who has read.
        user: Jid,
        /// The contact or the room.
        with: Jid,
        /// The id of the message in the archive of the room, or else of the user.
        id: String,
        /// What the node has compared `id` with. If that has changed, the command is refused, so
        /// that concurrent requests cannot move the marker backwards.
        expected: Version,
        /// The result of [`Markers::into_mergeable`].
        chunks: Vec<Row>,
    },
}

levels!(Command { MarkRead => Level::CONVERSATIONS });

impl Module for Conversations {
    const SINCE: Level = Level::CONVERSATIONS;

    type State = ();
    type User = ();
    type Session = ();
    type Command = Command;

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        request::answer(cx, iq)
    }

    fn local_query(router: &Router, client: &Jid, request: &Stanza) -> Option<Box<dyn LocalQuery>> {
        Some(Box::new(request::Request::begin(router, client, request)?))
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        let Command::MarkRead {
            user,
            with,
            id,
            expected,
            chunks,
        } = command;
        let user = user
            .entity()
            .filter(|it| pep::is_on(cx) && cx.account(*it).is_some_and(|it| !it.is_temporary()))
            .ok_or(ConfigureError::Unknown)?;
        if Version::of(cx, user, with.as_str()) != expected {
            return Err(ConfigureError::Changed);
        }

        sessionless::merge(cx, user, &chunks);
        let by = room_of(cx, with.as_str()).unwrap_or(user);
        sessionless::publish(cx, user, with.as_str(), (&id, by)).ok_or(ConfigureError::Full)?;
        cx.emit(Event::Read(user, with.as_str(), &id));
        Ok(())
    }
}

/// The room, if a conversation is with a local one and not with one of its occupants.
pub fn room_of<'a>(router: &Router, with: &'a str) -> Option<BareJid<'a>> {
    BareJid::of(with).filter(|it| it.as_str() == with && is_at_room(router, with))
}

/// What names the conversation with a JID. Only the occupants of a room keep their resource.
pub fn address<'a>(router: &Router, jid: &'a str) -> &'a str {
    match jid.split_once('/') {
        Some((bare, _)) if !is_at_room(router, bare) => bare,
        _ => jid,
    }
}

/// The archive that has a conversation, if it exists and the user may read it now.
pub fn collection(router: &Router, user: &Jid, with: &str) -> Option<Collection> {
    let owner = match room_of(router, with) {
        Some(room) => muc::may_read(router, user, room).is_ok().then_some(room),
        None => user.entity(),
    };
    archive::transfer::collection(router, owner?)
}

/// The conversation of a row in a user's archive. The invitations of a room belong to none.
pub fn of_row(router: &Router, row: &Row) -> Option<String> {
    let with = address(router, &row.peer);
    room_of(router, with)
        .is_none()
        .then(|| router.present_jid(with, row.id.time).to_owned())
}

/// What stands in a query for the marked message of a conversation. The marker can be under a
/// former address of the contact, which others may have had since.
pub fn marked(router: &Router, markers: &Markers, with: &str) -> Option<RowId> {
    let addresses = router.former_jids(with).into_iter().chain([with]);
    let found = addresses.filter_map(|address| {
        let (id, published) = markers.get(address)?;

        // The id of an imported message has no time, and matches in no other conversation.
        let time = Some(id.time).filter(|it| *it != RowId::ANY_TIME);
        let is_own = time.is_none_or(|it| router.present_jid(address, it) == with);
        is_own.then_some((time, published, id))
    });
    found.max().map(|(.., id)| id)
}

/// The marker under this address if an earlier holder of it has no other, with the present address
/// of that user. It must move there before a new marker replaces it.
pub fn inherited_marker(router: &Router, markers: &Markers, with: &str) -> Option<(Jid, RowId)> {
    let (id, _) = markers
        .get(with)
        .filter(|it| it.0.time != RowId::ANY_TIME)?;
    let holder = router.present_jid(with, id.time);

    let is_only_copy = markers.get(holder).is_none_or(|it| it.0 != id)
        && marked(router, markers, holder) == Some(id);
    let holder = Jid::from_normalized(holder).ok()?;
    is_only_copy.then_some((holder, id))
}

fn is_at_room(router: &Router, jid: &str) -> bool {
    BareJid::of(jid).is_some_and(|it| router.room_service_at(it.domain()).is_some())
}
