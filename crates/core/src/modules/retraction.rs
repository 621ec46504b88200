//! Authors retract their messages (XEP-0424). The retraction is delivered and archived like any
//! message. The original and its corrections (XEP-0308) leave the history of the room and the
//! queues, tombstones take their places in archives, and their files are judged. The same follows
//! if a moderator or an administrator removes a message.
//!
//! `apply` cannot read the store, so it records a *pending* retraction for each collection. The
//! leader runs a [`Search`] for it, and proposes the tombstones. So a retraction survives the end
//! of its sender's session, an outage of the store and a leader change.
//!
//! | Module | Contents |
//! |---|---|
//! | `matching` | reads a retraction, and decides whose messages it can remove |
//! | `versions` | decides which of them it removes |
//! | `steps` | begins and ends a pending retraction |
//! | `copies`, `windows` | remove them from memory, with bounded work |
//! | `search`, `rows` | the queries for the stored ones, and their tombstones |
//! | `files` | reports their files |
//! | `remains` | begins all this after a moderator or an administrator has removed a message |
//! | `bulk` | removes the queued copies of cleared and expired messages |
//! | `refused` | refuses the correction of a refused message |
//!
//! Bounds: a sender can have [`MAX_OF_SENDER`] pending retractions. Once [`MAX_PENDING`] exist, it
//! can have [`GUARANTEED_RETRACTIONS`]. Another server has a quarter of that share, within the
//! first half of all, and its guarantee ends at [`MAX_PENDING`].

mod bulk;
mod copies;
mod files;
mod matching;
mod refused;
mod remains;
mod rows;
mod search;
mod steps;
mod versions;
mod windows;

use serde::{Deserialize, Serialize};

pub use self::bulk::LinkedFiles;
pub(super) use self::bulk::{has_pending_files, has_queued_before, remove_queued_before};
pub(super) use self::copies::remove_by_ids;
pub(super) use self::files::{deleted_files, forget_file};
use self::matching::{Author, Retraction, id_in, target};
pub use self::remains::Remains;
pub use self::search::Search;
use self::steps::{finish, remove_in_room, remove_personal, withdraw, withdraw_stored};
use super::store::{Collection, Row, RowId};
use super::upload::{FileId, Head};
use super::{archive, incarnation};
use crate::jid::{BareJid, Jid};
use crate::module::{Entity, Envelope, Event, Fact, Message, Module, Outcome, Stored};
use crate::ns;
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, Level, Party,
    Router, Shared, checksum, levels,
};
use crate::stanza::RoutedStanza;
use crate::tag::{checked, parsed};

const MAX_PENDING: usize = 4096;
const MAX_OF_SENDER: usize = 512;
const GUARANTEED_RETRACTIONS: usize = 4;

#[derive(Clone, Copy)]
pub(crate) struct Retractions(());

const THIS: Retractions = Retractions(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Ends the pending retraction with this number. Each tombstone replaces the row with its id.
    Finish(u64, Vec<Row>),
    /// Ends a pending retraction of offline messages, and erases the rows with these heads. They
    /// were read at this version of the backlog. If it has changed since, the retraction stays
    /// pending.
    Withdraw(u64, u64, Vec<Row>),
    /// As [`Self::Finish`], for messages that link to these files.
    FinishWithFiles(u64, Vec<Row>, Vec<FileId>),
    /// As [`Self::Withdraw`], for messages that link to these files.
    WithdrawWithFiles(u64, u64, Vec<Row>, Vec<FileId>),
    /// Ends the pending retraction of a file of this user, and deletes the file.
    DeleteFile(u64, Jid, Head),
}

levels!(Command {
    Finish | Withdraw => Level::RETRACTION,
    FinishWithFiles | WithdrawWithFiles | DeleteFile => Level::COMPLETE_REMOVAL,
});

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    pending: Shared<ChecksummedMap<u64, Pending>>,
    /// The last number that a retraction has got.
    last: u64,
    deleted_files: Added<{ Level::COMPLETE_REMOVAL.0 }, u64>,
}

/// A retraction that must still be applied to one archive, to the stored offline messages of a
/// user, or to one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Pending {
    retraction: Retraction,
    /// The user or the room that has the archive.
    owner: Jid,
    collection: Collection,
    /// The peer of the rows among which the original is.
    peer: String,
    /// The time of the retraction in the archive. Later messages are not affected, even if they
    /// reuse the id. For offline messages, it is the last record of the journal.
    time: u64,
    /// The hash of the party that has sent it.
    sender: u64,
    /// If it is set, the collection, the peer and the time have no meaning.
    file: Added<{ Level::COMPLETE_REMOVAL.0 }, Option<FileId>>,
}

impl Pending {
    fn new(
        cx: &Effects<'_>,
        owner: BareJid<'_>,
        retraction: &Retraction,
        collection: Collection,
    ) -> Self {
        Self {
            retraction: retraction.clone(),
            owner: owner.to_jid(),
            collection,
            peer: String::new(),
            time: 0,
            sender: checksum(cx.payer().name()),
            file: Added::default(),
        }
    }

    /// What an administrator deletes also leaves the logs and snapshots at once.
    fn scrub(&self, cx: &mut Effects<'_>) {
        if self.retraction.removed.iter().any(|it| it.by_administrator) {
            incarnation::request_scrubbing(cx);
        }
    }
}

/// Whether versions or files of the message with this id still wait for their removal.
pub fn is_pending(router: &Router, id: &str) -> bool {
    let mut all = router.state(THIS).pending.values();
    all.any(|it| it.retraction.target == id)
}

impl ChecksumInput for Pending {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.bytes(&postcard::to_stdvec(self).unwrap_or_default());
    }
}

impl Stored for State {
    /// Each sender has a limit of pending retractions, so they need no budget.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.pending.checksum() ^ self.last ^ self.deleted_files.rotate_left(32)
    }
}

impl Module for Retractions {
    const SINCE: Level = Level::RETRACTION;
    const XEPS: &[(u16, &str)] = &[(424, "Message Retraction")];

    type State = State;
    type User = ();
    type Session = refused::Refused;
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        if let Some(refusal) = refused::check(cx, envelope) {
            return Some(refusal);
        }

        let target = target(envelope.stanza);
        let moderates = envelope.to_service
            && cx.level() >= Level::COMPLETE_REMOVAL
            && archive::is_moderation(envelope.stanza);
        if (target.is_some() || moderates) && !has_space(cx) {
            let text = "Too many retractions are still in progress. Try again later";
            return Some(Outcome::Error(cx.exceeds(text)));
        }
        retract_sent(cx, envelope, target?);
        None
    }

    fn message_delivered(cx: &mut Effects<'_>, message: Message<'_>) {
        if let Some(target) = target(message.stanza) {
            retract_received(cx, message, target);
        }
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        if let Event::Moderated(room, id, row) = event
            && let Some(remains) = Remains::of_moderated(cx, room, id, row)
        {
            remains.remove(cx, room);
        }
        if let Event::Refused(sender, message) = event {
            refused::note(cx, sender, message);
        }
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Finish(number, rows) => finish(cx, number, rows, Vec::new()),
            Command::FinishWithFiles(number, rows, files) => finish(cx, number, rows, files),
            Command::Withdraw(number, version, heads) => {
                withdraw_stored(cx, number, version, &heads, Vec::new())
            }
            Command::WithdrawWithFiles(number, version, heads, files) => {
                withdraw_stored(cx, number, version, &heads, files)
            }
            Command::DeleteFile(number, uploader, head) => {
                files::delete(cx, number, &uploader, &head)
            }
        }
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        let all = cx.state(THIS).pending.clone();
        for (number, pending) in all.iter().filter(|(_, it)| it.owner.entity() == Some(old)) {
            let moved = Pending {
                owner: new.to_jid(),
                ..pending.clone()
            };
            cx.change_state(THIS, |it| it.pending.to_mut().insert(*number, moved));
        }
    }

    fn fallback(command: Command) -> Option<Command> {
        let (Command::Finish(number, _)
        | Command::Withdraw(number, ..)
        | Command::FinishWithFiles(number, ..)
        | Command::WithdrawWithFiles(number, ..)
        | Command::DeleteFile(number, ..)) = command;
        Some(Command::Finish(number, Vec::new()))
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        let has_archive = match entity {
            Entity::User(user) => archive::settings(router).is_on && !router.is_anonymous(user),
            Entity::Room(room) => router.holds(Fact::StoresMessages(room)),
            Entity::Server(_) | Entity::RoomService => false,
        };
        match has_archive && router.level() >= Self::SINCE {
            true => &[ns::RETRACT[1], "urn:xmpp:message-retract:1#tombstone"],
            false => &[],
        }
    }
}

fn has_space(cx: &Effects<'_>) -> bool {
    let pending = &cx.state(THIS).pending;
    let sender = checksum(cx.payer().name());
    let own = pending.values().filter(|it| it.sender == sender).count();
    let is_contact = matches!(cx.payer(), Party::Contact(_));
    if cx.sender().is_some_and(|it| cx.is_route(it)) && !is_contact {
        return own < MAX_OF_SENDER / 4 && pending.len() < MAX_PENDING / 2
            || own < GUARANTEED_RETRACTIONS && pending.len() < MAX_PENDING;
    }
    own < GUARANTEED_RETRACTIONS || own < MAX_OF_SENDER && pending.len() < MAX_PENDING
}

/// Applies a retraction to the archive and the carbons of the user who sends it.
fn retract_sent(cx: &mut Effects<'_>, envelope: &Envelope<'_>, target: String) -> Option<()> {
    let message = envelope.stanza;
    let (from, to) = message.parties()?;
    // A message to the user's own JID is archived when it is received. A room sends an invitation
    // in its own name.
    let is_own = envelope.client(cx) == Some(&from);
    if is_own && is_personal(message) && to.bare_str() != from.bare_str() {
        let retraction = Retraction::new(message, target, Author::User(from.bare()));
        remove_personal(cx, from.entity()?, to.bare_str(), &retraction);
    }
    Some(())
}

/// Applies a retraction to the room or the archive that has received it.
fn retract_received(cx: &mut Effects<'_>, message: Message<'_>, target: String) -> Option<()> {
    let Message { to, author, stanza } = message;
    let from = Jid::from_normalized(&stanza.from()?).ok()?;
    let retraction = Retraction::new(stanza, target, Author::of(cx, &from, stanza)?);
    if author.is_some() {
        // The times of a busy room run ahead of the clock.
        let id = id_in(&parsed(checked(&stanza.bytes))?, "stanza-id", ns::STANZA_ID);
        let time = id
            .and_then(|it| it.parse().ok())
            .map_or(0, |it: RowId| it.time);
        remove_in_room(cx, to, from.as_str(), &retraction, time);
    } else if is_personal(stanza) {
        let stored = cx
            .account(to)
            .map_or(0, |it| it.offline_backlog().of_sender(stanza).stanzas);
        withdraw(cx, to, &retraction, stored > 0);
        remove_personal(cx, to, from.bare_str(), &retraction);
    }
    Some(())
}

fn is_personal(message: &RoutedStanza) -> bool {
    message.stanza_type().as_deref() != Some("groupchat")
}
