//! Imports what users and rooms have on another server, and exports what they have here. Each
//! module does so for its own state.
//!
//! A node checks and normalises all that it proposes, as it does for stanzas. An import removes
//! nothing, and can be repeated. It replaces what it has brought before, as long as its user has
//! never bound a resource here; so a rehearsal can precede the move. For all other users, and for
//! rooms, it only adds what is missing. The module `origins` also follows removals and changes of
//! rights.
//!
//! The command line reads and sorts the files, so no node parses a foreign format. Records are
//! idempotent, so an interrupted import needs no checkpoint.

mod future;
mod grouping;
mod part;
mod rules;
mod stored;
mod waiting;

use serde::{Deserialize, Serialize};

pub use self::grouping::{Group, RoomGroups, UserGroups};
pub use self::part::Part;
pub use self::rules::{node_rules, room_extras};
pub use self::stored::{StoredRows, drop_waiting, stored};
use self::waiting::add_waiting;
pub use super::archive::transfer::Message;
pub use super::muc::transfer::RoomData;
use super::muc::{self, RoomEvent};
use super::pep::private_storage;
pub use super::pep::transfer::{PepNode, Text};
pub use super::pubsub::transfer::{ServiceItem, ServiceNode};
use super::pubsub::{self, NodeId};
pub use super::roster::items::Contact;
use super::shared_roster::Membership;
use super::store::Collection;
use super::{accounts, archive, blocking, offline, pep, roster, shared_roster};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact, Module, Stored};
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, Item, LargeMap,
    Level, Leveled, Router, Shared,
};
use crate::scram::Hash;
use crate::stanza::Kind;
use crate::tag::parsed;
pub use crate::user_list::Tally;

#[derive(Clone, Copy)]
pub(crate) struct Transfer(());

const THIS: Transfer = Transfer(());

/// The commands of this module. Each names a user or a room by its bare JID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds a user. It is refused with [`ConfigureError::Exists`] if the user is in use here. One
    /// of a directory gets no password.
    User(Jid, Box<NewUser>),
    /// Adds to what a user has, a room that was imported, or a publish-subscribe service.
    Add(Jid, Part),
    /// Appends messages to an archive that has this progress, all or none. The node has left out
    /// those that the archive has.
    Archive(Jid, Progress, Vec<Message>),
}

impl Leveled for Command {
    fn level(&self) -> Level {
        match self {
            Self::User(..) | Self::Archive(..) => Level::IMPORT,
            Self::Add(_, part) => part.level(),
        }
    }
}

/// A user of another server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewUser {
    /// The user's credentials, sealed; empty if it has none.
    pub sealed: Vec<u8>,
    /// The hash function for which they have no keys.
    pub missing_hash: Option<Hash>,
    /// Whether the user may not log in.
    pub is_disabled: bool,
    /// The maximum number of users.
    pub max_users: u32,
}

/// What an archive has of imports. A message after `latest` is new to it; for any other, a store
/// must be asked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number of messages.
    pub messages: u64,
    /// The highest time among the messages.
    pub latest: u64,
}

impl ChecksumInput for Progress {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        (&self.messages, &self.latest).feed(hasher);
    }
}

/// The rooms that were imported. Any other room of the same name may be a stranger's, who must not
/// get the archive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Rooms(
    Shared<ChecksummedMap<String, Progress>>,
    /// The users whose nicks were reserved before their groups made them members. That may never
    /// happen, and `muc` finds only the nicks of members.
    Added<{ Level::GROUP_SOURCES.0 }, LargeMap<String, ()>>,
    /// See [`future`].
    Added<{ Level::CARRIED_RESTRICTIONS.0 }, LargeMap<u64, ()>>,
);

/// What a user has of imports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Imports {
    /// Whether an import or a directory has added it, and it has neither bound a resource nor got
    /// a password since.
    is_untouched: bool,
    archive: Progress,
    /// The checksums of the waiting messages, also of those that were delivered since.
    waiting: ChecksummedMap<u64, ()>,
}

impl Stored for Rooms {
    /// The number of rooms bounds it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.checksum() ^ self.1.checksum() ^ self.2.checksum()
    }
}

impl Stored for Imports {
    /// Only administrators make it grow, by a few bytes for each message that found space in a
    /// queue.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        u64::from(self.is_untouched)
            ^ self.archive.messages << 1
            ^ self.archive.latest << 20
            ^ self.waiting.checksum()
    }
}

impl Module for Transfer {
    const SINCE: Level = Level::IMPORT;
    const XEPS: &[(u16, &str)] = &[(227, "Portable Import/Export Format for XMPP-IM Servers")];

    type State = Rooms;
    type User = Imports;
    type Session = ();
    type Command = Command;

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Bound(session) => {
                if let Some(client) = cx.jid_of(session) {
                    client.entity().into_iter().for_each(|user| touch(cx, user));
                }
            }
            Event::Provisioned(user) => set_untouched(cx, user),
            Event::PasswordChanged(user) => touch(cx, user),
            Event::Room(room, RoomEvent::Ended) if cx.state(THIS).0.contains_key(room.as_str()) => {
                cx.change_state(THIS, |it| it.0.to_mut().remove(room.as_str()));
            }
            _ => {}
        }
    }

    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        matches!(fact, Fact::Untouched(user) if is_untouched(router, user))
    }

    /// In the source of an import, the new name may be somebody else's.
    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        touch(cx, new);
        release_nicks(cx, old);
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, _: Imports) {
        release_nicks(cx, user);
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::User(user, new) => {
                add_user(cx, user.entity().ok_or(ConfigureError::Unknown)?, &new)
            }
            Command::Add(owner, Part::ServiceNode(node)) => {
                match pubsub::transfer::imported(cx, node_id(&owner, &node.name))? {
                    Some(_) => Ok(()),
                    None => pubsub::transfer::put_node(cx, owner.as_str(), &node),
                }
            }
            Command::Add(owner, Part::ServiceItems(name, items)) => {
                pubsub::transfer::add_items(cx, node_id(&owner, &name), &items)
            }
            Command::Add(owner, part) if cx.is_local(owner.domain()) => {
                let user = accounts::registered(cx, &owner)?;
                add_to_user(cx, user, part)
            }
            Command::Add(room, part) => {
                add_to_room(cx, room.entity().ok_or(ConfigureError::Unknown)?, part)
            }
            Command::Archive(owner, expected, mut messages) => {
                let owner = owner.entity().ok_or(ConfigureError::Unknown)?;
                if progress(cx, owner)? != expected {
                    return Err(ConfigureError::Changed);
                }
                future::import(cx, owner, &mut messages)?;
                let new = Progress {
                    messages: expected.messages + messages.len() as u64,
                    latest: messages
                        .iter()
                        .map(|it| it.time)
                        .fold(expected.latest, Ord::max),
                };
                if cx.change_user(THIS, owner, |it| it.archive = new).is_none() {
                    cx.change_state(THIS, |it| it.0.to_mut().insert(owner.to_string(), new));
                }
                Ok(())
            }
        }
    }
}

/// The address of a node in the commands of an import.
pub fn node_id<'a>(service: &'a Jid, name: &'a str) -> NodeId<'a> {
    let service = service.as_str();
    NodeId { service, name }
}

/// What the archive of a user or a room has of imports.
///
/// # Errors
/// [`ConfigureError::Unknown`] if there is no such owner, and [`ConfigureError::Exists`] for a room
/// that was not imported.
pub fn progress(router: &Router, owner: BareJid<'_>) -> Result<Progress, ConfigureError> {
    match muc::find_room(router, owner) {
        Some(_) => router
            .state(THIS)
            .0
            .get(owner.as_str())
            .copied()
            .ok_or(ConfigureError::Exists),
        None if router.is_anonymous(owner) => Err(ConfigureError::Unknown),
        None => router
            .user_state(THIS, owner)
            .map(|it| it.archive)
            .ok_or(ConfigureError::Unknown),
    }
}

/// Whether an import replaces what it has brought for this user before.
pub fn is_untouched(router: &Router, user: BareJid<'_>) -> bool {
    router
        .user_state(THIS, user)
        .is_some_and(|it| it.is_untouched)
}

/// The collection with the archive of a user or a room, if it has messages.
pub fn archive_of(router: &Router, owner: BareJid<'_>) -> Option<Collection> {
    archive::transfer::collection(router, owner)
}

/// All that a user or a room has, but for credentials and archive; `None` if there is no such
/// owner. `rows` answer the queries of [`stored()`].
pub fn export(router: &Router, owner: BareJid<'_>, rows: &StoredRows) -> Option<Vec<Part<Text>>> {
    let mut waiting = None;
    let mut parts = match muc::transfer::export(router, owner) {
        Some(room) => {
            let groups = RoomGroups::of(router, owner);
            vec![Part::of_room(room, room_extras(router, owner), groups)]
        }
        None => {
            let user = router.account(owner).filter(|it| !it.is_temporary())?;
            let stored = rows.of(user.offline_backlog().query());
            let stored = stored.iter().filter(|it| user.offline_backlog().holds(it));
            let stored = stored.filter_map(offline::Backlog::item);
            let mut items: Vec<_> = stored.map(|it| offline::readdressed(it, owner)).collect();
            items.extend(user.offline.items().cloned());
            items.sort_by_key(Item::position);
            let messages = items.iter().filter(|it| it.stanza.kind == Kind::Message);
            waiting = Some(Part::Waiting(
                messages
                    .map(|it| Message::new(String::new(), it.stamp, &it.stanza))
                    .collect(),
            ));
            let lists = [
                Part::Contacts(roster::export(router, owner)),
                Part::Blocked(
                    blocking::list_of(router, owner)
                        .entries()
                        .map(str::to_owned)
                        .collect(),
                ),
            ];
            let private = private_storage::export(router, owner)
                .into_iter()
                .map(Part::Private);
            let preferences =
                archive::transfer::export_preferences(router, owner).map(Part::ArchivePreferences);
            lists
                .into_iter()
                .chain(private)
                .chain(preferences)
                .collect()
        }
    };
    let chunks = rows.of(pep::markers::stored(router, owner).map(|(query, _)| query));
    let published = pep::transfer::export(router, owner, chunks, Part::Vcard, Part::Node);
    parts.extend(published);
    // Pages are counted from the start, so what a log-in takes away comes last.
    parts.extend(waiting);
    Some(parts)
}

fn release_nicks(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if !cx.state(THIS).1.contains_key(user.as_str()) {
        return;
    }

    let level = cx.level();
    cx.change_state(THIS, |it| it.1.get_mut(level)?.remove(user.as_str()));
    let rooms = cx.state(THIS).0.clone();
    for room in rooms.keys().filter_map(|it| BareJid::of(it)) {
        muc::transfer::release_nick(cx, room, user.as_str());
    }
}

fn set_untouched(cx: &mut Effects<'_>, user: BareJid<'_>) {
    cx.change_user(THIS, user, |it| it.is_untouched = true);
}

pub(super) fn is_of_directory(router: &Router, user: BareJid<'_>) -> bool {
    accounts::account(router, user.as_str()).is_some_and(|it| it.subject.is_some())
}

fn touch(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if is_untouched(cx, user) {
        cx.change_user(THIS, user, |it| it.is_untouched = false);
    }
}

pub(super) fn add_user(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: &NewUser,
) -> Result<(), ConfigureError> {
    if cx.account(user).is_some() && !is_untouched(cx, user) {
        return Err(ConfigureError::Exists);
    }
    // A source without accounts, such as the database of an archive, must not take the passwords of
    // an earlier one away.
    if cx.account(user).is_none() || !new.sealed.is_empty() && !is_of_directory(cx, user) {
        cx.put_user(user, &new.sealed, new.max_users)?;
        accounts::set_missing_hash(cx, user, new.missing_hash);
    }
    if new.is_disabled {
        accounts::disable(cx, user, accounts::DisabledBy::Import);
    }
    set_untouched(cx, user);
    Ok(())
}

/// Gives an existing user the password of its source, which is no change made here.
pub(super) fn replace_password(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    new: &NewUser,
) -> Result<(), ConfigureError> {
    if new.sealed.is_empty() {
        return Ok(());
    }
    let was_untouched = is_untouched(cx, user);
    cx.put_user(user, &new.sealed, new.max_users)?;
    accounts::set_missing_hash(cx, user, new.missing_hash);
    accounts::end_sessions_of_former_password(cx, user);
    if was_untouched {
        set_untouched(cx, user);
    }
    Ok(())
}

fn add_to_user(cx: &mut Effects<'_>, user: BareJid<'_>, part: Part) -> Result<(), ConfigureError> {
    let replaces = is_untouched(cx, user);
    let full = |_| ConfigureError::Full;
    let element = |text| parsed(text).ok_or(ConfigureError::Unknown);

    let here = shared_roster::membership(cx, user.as_str())
        .cloned()
        .unwrap_or_default();
    let takes_groups = replaces && !is_of_directory(cx, user) || here == Membership::default();
    // A directory gives each of its users a display name.
    let has_only_name =
        here.groups.is_empty() && is_of_directory(cx, user) && cx.level() >= Level::GROUP_SOURCES;
    let name = here.name;

    match part {
        Part::Groups(new) if takes_groups => shared_roster::import(cx, user, new),
        Part::Groups(new) if has_only_name => {
            shared_roster::import(cx, user, Membership { name, ..new })
        }
        Part::GroupsWith(new) if new == UserGroups::default() => Ok(()),
        Part::GroupsWith(new) if takes_groups => new.add(cx, user),
        Part::GroupsWith(new) if has_only_name => UserGroups { name, ..new }.add(cx, user),
        Part::Groups(_) | Part::GroupsWith(_) => Ok(()),
        Part::Contacts(contacts) => roster::import(cx, user, contacts, replaces),
        Part::Blocked(jids) => blocking::import(cx, user, jids).map_err(full),
        Part::Private(ref text) => {
            private_storage::import(cx, user, element(text)?, replaces).map_err(full)
        }
        Part::Vcard(ref text) if pep::is_on(cx) => {
            pep::transfer::import_vcard(cx, user, &element(text)?, replaces)
        }
        Part::Node(node) if pep::is_on(cx) => pep::transfer::import_node(cx, user, &node, replaces),
        Part::ArchivePreferences(ref text) => {
            archive::transfer::import_preferences(cx, user, &element(text)?, replaces).map_err(full)
        }
        Part::Waiting(messages) => add_waiting(cx, user, &messages),
        Part::Room(_)
        | Part::RoomWith(..)
        | Part::RoomOfGroups(..)
        | Part::ReadOnly(_)
        | Part::Switches(..)
        | Part::ServiceNode(_)
        | Part::ServiceItems(..)
        | Part::Vcard(_)
        | Part::Node(_) => Err(ConfigureError::Unknown),
    }
}

pub(super) fn add_to_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    part: Part,
) -> Result<(), ConfigureError> {
    match (progress(cx, room), part) {
        (Err(ConfigureError::Unknown), Part::Room(new)) => {
            let early = new
                .nicks
                .keys()
                .filter(|it| !new.affiliations.contains_key(*it));
            let early: Vec<String> = early.cloned().collect();
            muc::transfer::import(cx, room, *new)?;

            let level = cx.level();
            cx.change_state(THIS, |it| {
                if let Some(all) = it.1.get_mut(level) {
                    for user in early {
                        all.insert(user, ());
                    }
                }
                it.0.to_mut().insert(room.to_string(), Progress::default())
            });
            Ok(())
        }
        (Err(ConfigureError::Unknown), Part::RoomWith(new, extras)) => {
            add_to_room(cx, room, Part::Room(new))?;
            muc::set_extras(cx, room, &extras);
            Ok(())
        }
        (Err(ConfigureError::Unknown), Part::RoomOfGroups(new, extras, groups)) => {
            add_to_room(cx, room, Part::RoomWith(new, extras))?;
            groups.add(cx, room)
        }
        (Err(error), _) => Err(error),
        (Ok(_), part) if part.is_room() => Ok(()),
        // See `router::legacy::unchecked`.
        (Ok(_), Part::ReadOnly(_)) if cx.level() < Level::READ_ONLY_ROOMS => {
            Err(ConfigureError::LevelTooLow)
        }
        (Ok(_), Part::ReadOnly(is_on)) => {
            let switches = [(muc::Switch::ReadOnly, is_on)].into();
            add_to_room(cx, room, Part::Switches(switches, false))
        }
        (Ok(_), Part::Switches(switches, is_new_room)) => {
            for (switch, is_on) in switches {
                // Only a merge can ask before it gives a right back.
                if is_on && (switch.info().restricts || is_new_room) {
                    muc::set_switch(cx, room, switch, true);
                }
            }
            Ok(())
        }
        (Ok(_), Part::Vcard(text)) if pep::is_on(cx) => pep::transfer::import_room_vcard(
            cx,
            room,
            &parsed(&text).ok_or(ConfigureError::Unknown)?,
        ),
        (Ok(_), _) => Err(ConfigureError::Unknown),
    }
}
