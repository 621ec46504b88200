//! What an import or an export consists of, with its bounds and its cost. Has no side effects.

use serde::{Deserialize, Serialize};

use super::waiting::had_waiting;
use super::{
    Contact, Message, PepNode, RoomData, RoomGroups, ServiceItem, ServiceNode, UserGroups,
};
use crate::jid::BareJid;
use crate::modules::muc::{Switch, Switches};
use crate::modules::pep::{bookmarks, private_storage};
use crate::modules::shared_roster::Membership;
use crate::modules::{archive, blocking, muc, offline, pep, roster, shared_roster};
use crate::router::{Level, Router, levels};
use crate::tag::parsed;
use crate::user_list::OVERHEAD;

/// One thing that a user or a room has. JIDs are normalised, and each text is one element that the
/// framer has checked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part<T = String> {
    /// The room itself.
    Room(Box<RoomData>),
    /// Shared roster groups.
    Groups(Membership),
    /// Contacts by their bare JIDs.
    Contacts(Vec<(String, Contact)>),
    /// Blocked JIDs.
    Blocked(Vec<String>),
    /// An element of private storage.
    Private(String),
    /// The vCard.
    Vcard(T),
    /// A node of PEP.
    Node(PepNode<T>),
    /// Offline messages.
    Waiting(Vec<Message>),
    /// The element `prefs`.
    ArchivePreferences(String),
    /// A room whose archive is off, or whose bans have reasons.
    RoomWith(Box<RoomData>, muc::RoomExtras),
    /// Groups with the sources of their memberships.
    GroupsWith(UserGroups),
    /// A room that belongs to groups, or gives bookmarks.
    RoomOfGroups(Box<RoomData>, muc::RoomExtras, RoomGroups),
    /// A node of a publish-subscribe service.
    ServiceNode(Box<ServiceNode>),
    /// The name of a node of a publish-subscribe service, and some of its items.
    ServiceItems(String, Vec<ServiceItem>),
    /// Whether a room is read-only. It follows the room, if its source can say that.
    ReadOnly(bool),
    /// The switches of a room that its source can name, and whether the room is new to the
    /// cluster. It follows the room.
    Switches(Switches, bool),
}

levels!(Part {
    Room | Groups | Contacts | Blocked | Private | Vcard | Node => Level::IMPORT,
    Waiting | ArchivePreferences => Level::IMPORT,
    RoomWith => Level::ROOM_ARCHIVE_SWITCH,
    GroupsWith | RoomOfGroups => Level::GROUP_SOURCES,
    ServiceNode | ServiceItems => Level::PUBSUB,
    ReadOnly => Level::READ_ONLY_ROOMS,
    Switches(switches) => switches.level(),
});

impl<T> Part<T> {
    /// A room, in the form that every level knows if it has no extras and no groups.
    pub fn of_room(room: RoomData, extras: muc::RoomExtras, groups: RoomGroups) -> Self {
        if groups != RoomGroups::default() {
            return Self::RoomOfGroups(room.into(), extras, groups);
        }
        match extras == muc::RoomExtras::default() {
            true => Self::Room(room.into()),
            false => Self::RoomWith(room.into(), extras),
        }
    }

    /// The switches of a room, if there are any, in the oldest form that can carry them.
    pub fn of_switches(switches: Switches, is_new_room: bool) -> Option<Self> {
        match switches.keys().any(|it| *it != Switch::ReadOnly) {
            true => Some(Self::Switches(switches, is_new_room)),
            false => switches.get(&Switch::ReadOnly).copied().map(Self::ReadOnly),
        }
    }

    /// Whether the part is a room itself, in any form.
    pub const fn is_room(&self) -> bool {
        matches!(
            self,
            Self::Room(_) | Self::RoomWith(..) | Self::RoomOfGroups(..)
        )
    }
}

impl Part {
    /// The bound that it exceeds by itself. [`super::Tally`] and [`PepNode::validate_item`] check
    /// the elements of lists.
    pub fn validation_error(&self) -> Option<&'static str> {
        match self {
            Self::Room(room) | Self::RoomWith(room, _) | Self::RoomOfGroups(room, ..) => {
                room.validation_error()
            }
            Self::Private(text) => private_storage::validate_imported(&parsed(text)?),
            Self::Vcard(text) => pep::transfer::validate_vcard(&parsed(text)?),
            Self::Node(node) => node.validation_error(),
            Self::ArchivePreferences(text) => {
                archive::transfer::validate_preferences(&parsed(text)?)
            }
            Self::Groups(_)
            | Self::GroupsWith(_)
            | Self::ServiceNode(_)
            | Self::ServiceItems(..)
            | Self::Contacts(_)
            | Self::Blocked(_)
            | Self::ReadOnly(_)
            | Self::Switches(..)
            | Self::Waiting(_) => None,
        }
    }

    /// The bound that a part which belongs to a room exceeds by itself.
    pub fn validation_error_in_room(&self) -> Option<&'static str> {
        match self {
            Self::Vcard(text) => pep::transfer::validate_room_vcard(&parsed(text)?),
            _ => self.validation_error(),
        }
    }

    /// The name of the budget that it counts for, about the bytes that it adds to that, and those
    /// that it adds to the store. Offline messages that stay in memory count for `state_bytes`,
    /// of which they may take half. What an earlier import has brought costs nothing.
    pub fn cost(&self, router: &Router, owner: BareJid<'_>) -> (&'static str, u64, u64) {
        let entry = |text: &str| text.len() as u64 + OVERHEAD;
        match self {
            _ if self.is_room() && muc::find_room(router, owner).is_some() => ("muc", 0, 0),
            Self::Groups(it) if shared_roster::membership(router, owner.as_str()) == Some(it) => {
                ("shared_roster", 0, 0)
            }
            Self::Private(text)
                if parsed(text).is_some_and(|it| private_storage::has(router, owner, &it)) =>
            {
                ("private_xml", 0, 0)
            }
            Self::Vcard(_) if pep::transfer::has_vcard(router, owner) => ("pep", 0, 0),
            Self::ArchivePreferences(_)
                if archive::transfer::export_preferences(router, owner).is_some() =>
            {
                ("archive", 0, 0)
            }
            Self::ReadOnly(_) | Self::Switches(..) => ("muc", 0, 0),
            Self::Room(room) => ("muc", room.cost(), 0),
            Self::RoomWith(room, extras) | Self::RoomOfGroups(room, extras, _) => {
                let reasons = extras
                    .ban_reasons
                    .iter()
                    .map(|(jid, it)| entry(jid) + it.len() as u64);
                ("muc", room.cost() + reasons.sum::<u64>(), 0)
            }
            Self::Groups(it) => (
                "shared_roster",
                it.groups.iter().chain([&it.name]).map(|it| entry(it)).sum(),
                0,
            ),
            Self::GroupsWith(it) if *it == UserGroups::default() => ("shared_roster", 0, 0),
            Self::GroupsWith(it) => Self::Groups(it.membership()).cost(router, owner),
            Self::Contacts(contacts) => {
                let new = contacts
                    .iter()
                    .filter(|(jid, _)| !roster::has_contact(router, owner, jid));
                ("roster", new.map(|(jid, it)| it.cost(jid)).sum(), 0)
            }
            Self::Blocked(jids) => {
                let new = jids
                    .iter()
                    .filter(|jid| !blocking::has_blocked(router, owner.as_str(), jid));
                ("blocking", new.map(|it| entry(it)).sum(), 0)
            }
            // The rooms of a list of bookmarks become items, each with some more text.
            Self::Private(text) if pep::is_on(router) && text.contains(bookmarks::LEGACY) => {
                ("pep", 2 * entry(text), 0)
            }
            Self::Private(text) => ("private_xml", entry(text) + OVERHEAD, 0),
            Self::Vcard(text) => (
                "pep",
                entry(text).min(2 << 10) + 12 * OVERHEAD,
                text.len() as u64,
            ),
            Self::Node(node) => {
                let (memory, stored) = node.cost(router, owner);
                ("pep", memory, stored)
            }
            Self::Waiting(messages) => {
                let new = messages.iter().filter(|it| !had_waiting(router, owner, it));
                let bytes: u64 = new.map(Message::size).sum();
                match offline::uses_store(router) {
                    true => ("state_bytes", 0, bytes),
                    false => ("state_bytes", 2 * bytes, 0),
                }
            }
            Self::ArchivePreferences(text) => ("archive", 2 * entry(text), 0),
            // The nodes of a service belong to no user or room.
            Self::ServiceNode(_) | Self::ServiceItems(..) => ("pubsub", 0, 0),
        }
    }
}
