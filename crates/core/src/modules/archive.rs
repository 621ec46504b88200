//! The message archives of users and rooms (XEP-0313), whose rows are in the [`store`].
//!
//! A message that is archived gets its `stanza-id` here, as a part of its text, so that each copy
//! and each repeated delivery has it. Only such messages have an id by the user: a client may page
//! after any id that the user has given.
//!
//! | Module | Contents |
//! |---|---|
//! | `rules` | which messages are archived |
//! | `entry` | gives them their ids, and appends their rows |
//! | `activity` | which of them apps show, and when a room had the last one |
//! | `preferences` | what users say about that (XEP-0441) |
//! | `query` | reads a request |
//! | `results` | answers it |
//! | `rename` | shows old messages under the present JID of a renamed user |
//! | `transfer` | imports and exports messages, under the ids that other servers gave them |
//! | `moderation` | moderators retract messages of a room (XEP-0425) |
//! | `references` | reads which messages a message corrects, retracts or answers |
//! | `deletion` | administrators find and delete single messages |
//! | `detached` | the archives of cleared rooms, until they are erased |
//!
//! While the journal is full, or its sender has exceeded the quota of the day, a message that would
//! be archived is refused. Anonymous users and the rooms of Jitsi have no archives.

pub(super) mod activity;
mod deletion;
mod detached;
mod entry;
mod moderation;
mod preferences;
mod query;
pub(super) mod references;
mod rename;
mod results;
pub(super) mod rules;
pub(super) mod transfer;

use serde::{Deserialize, Serialize};
use xmpp_rules::limits::DEFAULT_DAILY_BYTES;

pub use self::deletion::{FoundMessage, Removal, Remover, StoredMessage};
pub(super) use self::deletion::{
    announce_erasure, announce_removal, delete, erase_in_room, keep_retraction,
};
pub use self::detached::is_detached;
pub(super) use self::detached::{advance_detached, detach_room, detached};
pub use self::entry::issuer;
pub use self::moderation::is_unarchived;
use self::preferences::Preferences;
pub use self::references::References;
pub use self::rename::message_of;
pub use self::transfer::{id_of, name_author};
use super::erasure::{self, Step};
use super::muc::{self, RoomEvent};
use super::store::{
    self, Change, Collection, Completion, Content, Deferred, Lookup, Owners, Page, Rows,
};
use super::{clock, offload};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{
    Entity, Envelope, Event, Fact, Iq, Message, MessageId, Module, Outcome, Stored, Target,
};
use crate::ns::MAM;
use crate::ns::MODERATE;
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ConfigureError, Digest, Effects, LargeMap, Level, Router,
    SessionId, Shared, checksum_numbers, levels,
};
use crate::stanza::{Kind, RoutedStanza, stanza_id};
use crate::xml::Xml;

const EXTENDED: &str = "urn:xmpp:mam:2#extended";
const SEARCH: &str = "urn:xmpp:fulltext:0";
const HOUR: u64 = 3_600_000;
/// The bytes that the archive of a user or room counts for in memory.
const OVERHEAD: u64 = 64;

#[derive(Clone, Copy)]
pub(crate) struct Archive(());

const THIS: Archive = Archive(());

/// What administrators set.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Whether messages are archived, and archives can be read.
    pub is_on: bool,
    /// The days after which messages are erased, also while the archive is off.
    pub days: Option<u32>,
    /// The bytes of rows that a user may cause in a day of UTC; by default
    /// [`DEFAULT_DAILY_BYTES`].
    pub daily_bytes: Option<u64>,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Replaces the settings. The cluster must have a store.
    Set(Settings),
}

levels!(Command { Set => Level::ARCHIVE });

/// The settings in force. A shorter retention may be [pending](erasure::pending_retention).
pub fn settings(router: &Router) -> Settings {
    router.state(THIS).settings
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Archives {
    settings: Settings,
    /// When old messages are erased next.
    expiry: u64,
    rooms: LargeMap<String, RoomArchive>,
    /// The detached archives, by the number of the collection.
    detached: Added<{ Level::COMPLETE_ERASURE.0 }, LargeMap<u64, detached::Detached>>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct RoomArchive {
    /// The number of its collection.
    collection: u64,
    /// The time in the id of its last message.
    time: u64,
    /// The time in the id of the last message that apps show, or 0 if that is unknown.
    shown: Added<{ Level::CONVERSATIONS.0 }, u64>,
}

impl ChecksumInput for RoomArchive {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.collection, &self.time).feed(hasher);
        self.shown.feed(hasher);
    }
}

impl Stored for Archives {
    fn size(&self) -> u64 {
        self.rooms.len() as u64 * OVERHEAD
    }

    fn checksum(&self) -> u64 {
        let Settings {
            is_on,
            days,
            daily_bytes,
        } = self.settings;
        match *self == Self::default() {
            true => 0,
            false => checksum_numbers([
                is_on.into(),
                days.unwrap_or(0).into(),
                daily_bytes.unwrap_or(0),
                self.expiry,
                self.rooms.checksum() ^ self.detached.checksum(),
            ]),
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserArchive {
    /// The number of its collection; 0 until the first message.
    collection: u64,
    preferences: Option<Shared<Preferences>>,
    /// The last day on which the user has sent a message, and the bytes of that day.
    sent: (u64, u64),
}

impl Stored for UserArchive {
    fn size(&self) -> u64 {
        self.preferences.as_ref().map_or(0, |it| it.size())
    }

    fn checksum(&self) -> u64 {
        self.collection
            .wrapping_add(self.sent.0.rotate_left(48) ^ self.sent.1.rotate_left(16))
            .wrapping_add(self.preferences.as_ref().map_or(0, |it| it.checksum()))
    }
}

impl Module for Archive {
    const SINCE: Level = Level::ARCHIVE;
    const XEPS: &[(u16, &str)] = &[
        (313, "Message Archive Management"),
        (425, "Moderated Message Retraction"),
        (431, "Full Text Search in MAM"),
        (441, "Message Archive Management Preferences"),
    ];
    const HAS_BUDGET: bool = true;

    type State = Archives;
    type User = UserArchive;
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        match envelope.stanza.kind {
            _ if !settings(cx).is_on => None,
            Kind::Message if envelope.origin.is_client() => match envelope.author {
                Some(author) => entry::check_sent(cx, &author.jid, envelope.stanza),
                None => {
                    let client = cx.jid_of(envelope.sender)?;
                    entry::charge(cx, envelope)
                        .or_else(|| entry::keep_sent(cx, &client, envelope.stanza))
                }
            },
            Kind::Iq if envelope.to_service && envelope.stanza.answerable => {
                serve_room(cx, envelope)
            }
            Kind::Message | Kind::Iq | Kind::Presence => None,
        }
    }

    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        let (_, name, MAM) = iq.request else {
            return None;
        };
        match iq.target {
            _ if !settings(cx).is_on => None,
            Target::Own(user) if !has_archive(cx, user) => None,
            Target::Own(user) if name == "prefs" => {
                Some(preferences::serve(cx, user, iq.stanza).into())
            }
            Target::Own(user) => Some(results::begin(cx, iq.sender, iq.stanza, user)),
            Target::Other(_) => Some(Outcome::Error(StanzaCondition::Forbidden)),
            Target::Server => None,
        }
    }

    fn outline(lookup: &Lookup, page: &Page) -> Option<Page> {
        results::outline(lookup, page)
    }

    fn complete(router: &Router, item: &Deferred, rows: Rows<'_>) -> Option<Completion> {
        results::complete(router, item, rows)
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Posted(author, message) if settings(cx).is_on => {
                // The message was accepted, so it is too late for an error.
                let _ = entry::keep_sent(cx, author, message);
            }
            Event::Deferred(lookup, number, outline) if results::is_for_page(lookup) => {
                results::defer(cx, lookup, number, outline);
            }
            Event::Answered(lookup, answer)
                if lookup.query.collection.content == Content::Messages =>
            {
                let request = lookup.request();
                match moderation::Retraction::read(&request) {
                    Some(retraction) => retraction.finish(cx, lookup, answer),
                    None => results::finish(cx, lookup, &request, answer),
                }
            }
            Event::Room(room, RoomEvent::Ended) => erase_room(cx, room),
            Event::Erasure(target @ &erasure::Target::Retention(Content::Messages, days), step) => {
                match step {
                    Step::Suspend if !store::is_on(cx) || days >= kept_days(cx) => {
                        erasure::forget(cx, target);
                    }
                    Step::Suspend | Step::Resume => {}
                    Step::Erase => {
                        cx.change_state(THIS, |it| (it.settings.days, it.expiry) = (Some(days), 0));
                        expire(cx);
                        cx.emit(Event::ArchiveRetentionChanged(Some(days)));
                    }
                }
            }
            Event::Offload(room) => {
                if let Some(collection) = of_room(cx, room) {
                    muc::offload_history(cx, room, collection);
                }
            }
            Event::Renamed(owner, renames) => preferences::move_exceptions(cx, owner, renames),
            Event::Tick => expire(cx),
            _ => {}
        }
    }

    fn command(
        cx: &mut Effects<'_>,
        Command::Set(mut settings): Command,
    ) -> Result<(), ConfigureError> {
        if settings != Settings::default() && !store::is_on(cx) {
            return Err(ConfigureError::Unknown);
        }
        let kept = kept_days(cx);
        let wanted = settings.days.unwrap_or(u32::MAX);
        if !erasure::set_retention(cx, Content::Messages, kept, wanted) {
            settings.days = cx.state(THIS).settings.days;
        }
        let days = settings.days;
        cx.change_state(THIS, |it| (it.settings, it.expiry) = (settings, 0));
        expire(cx);
        cx.emit(Event::ArchiveRetentionChanged(days));
        Ok(())
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::OFFLOAD {
            let rooms = cx.state(THIS).rooms.clone();
            for room in rooms.iter().filter_map(|(jid, _)| BareJid::of(jid)) {
                offload::schedule(cx, room, 0);
            }
        }
    }

    fn user_removed(cx: &mut Effects<'_>, _: BareJid<'_>, archive: UserArchive) {
        if let Some(collection) = numbered(archive.collection) {
            store::append(cx, Change::EraseAll(collection));
        }
    }

    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        match entity {
            Entity::User(user) if has_archive(router, user) => &[MAM, EXTENDED, SEARCH],
            Entity::Room(room) if stores_messages(router, room) => {
                &[MAM, EXTENDED, SEARCH, MODERATE[0], MODERATE[1]]
            }
            Entity::Room(room)
                if room_has_archive(router, room) && of_room(router, room).is_some() =>
            {
                &MODERATE
            }
            _ => &[],
        }
    }

    fn expiry(archives: &Archives) -> Option<u64> {
        archives.settings.days.map(|_| archives.expiry)
    }

    fn digest_configuration(archives: &Archives, digest: &mut Digest) {
        if archives.settings != Settings::default() {
            digest.add(&archives.settings);
        }
    }

    fn message_arriving(
        cx: &mut Effects<'_>,
        message: Message<'_>,
    ) -> Option<Result<MessageId, Outcome>> {
        settings(cx).is_on.then(|| entry::reserve(cx, message))?
    }

    fn message_accepted(cx: &mut Effects<'_>, message: Message<'_>, id: MessageId) {
        entry::keep_received(cx, message, id);
        if message.author.is_some() {
            offload::schedule(cx, message.to, muc::IDLE_AFTER);
        }
    }

    fn copy_id(cx: &Effects<'_>, to: SessionId, message: &RoutedStanza, sent: bool) -> Option<Xml> {
        let (client, (index, offset)) = (cx.session(to)?, cx.position());
        if sent && let Some(id) = entry::id_of_sent(cx, client.name.entity()?, message) {
            return Some(id);
        }
        let id = issuer(cx, client, message).map(|by| stanza_id(cx.stanza_id(index, offset), by));
        Some(id.unwrap_or_default())
    }

    fn storage_limits(router: &Router) -> Option<(u64, Option<u32>)> {
        let settings = settings(router);
        Some((
            settings.daily_bytes.unwrap_or(DEFAULT_DAILY_BYTES),
            settings.days,
        ))
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match fact {
            Fact::StoresMessages(room) => stores_messages(router, room),
            Fact::HasMessages(room) => transfer::collection(router, room).is_some(),
            _ => false,
        }
    }

    fn collections(router: &Router, owners: &mut Owners) {
        owners.add_users(router, |user| Some(of_user(router, user)?.number));
        let rooms = router.state(THIS).rooms.iter();
        owners.numbers.extend(rooms.map(|(_, it)| it.collection));
        owners
            .numbers
            .extend(detached(router).map(|(of, _)| of.number));
    }
}

/// Erases the archive of a room. Its next message begins a new one.
pub(super) fn erase_room(cx: &mut Effects<'_>, room: BareJid<'_>) {
    if let Some(collection) = of_room(cx, room) {
        cx.change_state(THIS, |it| it.rooms.remove(room.as_str()));
        store::append(cx, Change::EraseAll(collection));
    }
}

/// Whether a stanza is the request of a moderator to remove a message.
pub(super) fn is_moderation(stanza: &RoutedStanza) -> bool {
    stanza.kind == Kind::Iq && moderation::Retraction::read(stanza).is_some()
}

/// Answers a request to the archive of a room.
fn serve_room(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
    let stanza = envelope.stanza;
    let retraction = moderation::Retraction::read(stanza);
    if retraction.is_none() && stanza.payload()?.1.as_deref() != Some(MAM) {
        return None;
    }
    let (from, to) = stanza.parties()?;
    let room = to
        .entity()
        .filter(|room| to.is_bare() && room_has_archive(cx, *room))?;
    Some(match (muc::may_read(cx, &from, room), retraction) {
        (Err(condition), _) => Outcome::Error(condition),
        (Ok(()), Some(retraction)) => retraction.begin(cx, envelope.sender),
        (Ok(()), None) => results::begin(cx, envelope.sender, stanza, room),
    })
}

fn kept_days(router: &Router) -> u32 {
    settings(router).days.unwrap_or(u32::MAX)
}

fn expire(cx: &mut Effects<'_>) {
    if let Some(days) = settings(cx).days
        && let Some(now) = clock::due(cx, cx.state(THIS).expiry, HOUR)
    {
        cx.change_state(THIS, |it| it.expiry = now + HOUR);
        let time = store::first_kept(cx, now, u64::from(days) * 24 * HOUR);
        store::append(cx, Change::Expire(Content::Messages, time));
        muc::expire_histories(cx, time);
    }
}

fn has_archive(router: &Router, user: BareJid<'_>) -> bool {
    settings(router).is_on && router.account(user).is_some_and(|it| !it.is_temporary())
}

/// Whether the archive of a user takes the messages of all conversations.
pub(super) fn keeps_all(router: &Router, user: BareJid<'_>) -> bool {
    has_archive(router, user) && preferences::keeps_all(router, user)
}

fn room_has_archive(router: &Router, room: BareJid<'_>) -> bool {
    settings(router).is_on
        && router.room_service_at(room.domain()).is_some()
        && !router.holds(Fact::Conferences(room.domain()))
}

/// Whether new messages enter the archive of a room. Older ones stay when an owner turns that off.
fn stores_messages(router: &Router, room: BareJid<'_>) -> bool {
    room_has_archive(router, room)
        && muc::find_room(router, room).is_none_or(muc::Room::is_archived)
}

fn of_user(router: &Router, user: BareJid<'_>) -> Option<Collection> {
    numbered(router.user_state(THIS, user)?.collection)
}

fn of_room(router: &Router, room: BareJid<'_>) -> Option<Collection> {
    numbered(router.state(THIS).rooms.get(room.as_str())?.collection)
}

fn numbered(number: u64) -> Option<Collection> {
    (number != 0).then_some(Collection {
        content: Content::Messages,
        number,
    })
}

/// A JID that a client has written into a request. Nodes may know different versions of Unicode, so
/// only ASCII is folded.
fn read_jid(text: &str) -> Result<Jid, StanzaCondition> {
    let (bare, resource) = text.split_at(text.find('/').unwrap_or(text.len()));
    Jid::from_normalized(&(bare.to_ascii_lowercase() + resource))
        .map_err(|_| StanzaCondition::JidMalformed)
}
