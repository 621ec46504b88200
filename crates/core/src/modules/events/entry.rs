//! An event as the store has it. Rows are never converted, so these types only gain variants.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::jid::Jid;
use crate::modules::archive::Removal;
use crate::modules::muc::Affiliation;
use crate::modules::store::{Collection, Data, Row, RowId};
use crate::router::Level;

/// An event without its ID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// What has happened.
    pub kind: Kind,
    /// The domain that entitles an application to the event.
    pub domain: String,
    /// To what it has happened.
    pub subject: Subject,
}

/// The type of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see docs/reference/events.md")]
pub enum Kind {
    MessageCreated,
    MessageMissed,
    UserCreated,
    UserRemoved,
    UserOnline,
    UserOffline,
    RoomCreated,
    RoomEnded,
    RoomJoined,
    RoomLeft,
    MessageDeleted,
    MessageRead,
    MemberAdded,
    MemberUpdated,
    MemberRemoved,
    MemberBanned,
    MemberUnbanned,
    UserBlocked,
    UserUnblocked,
    UserReported,
    RoomCleared,
}

/// What an event is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// A message, and the users who have missed it.
    Message(MessageInfo, Vec<Jid>),
    /// A user, and its other JID if it was renamed.
    User(Jid, Option<Jid>),
    /// A room.
    Room(RoomInfo),
    /// A client in a room.
    Occupant(RoomInfo, OccupantInfo),
    /// A message that was removed.
    Removal {
        /// The user or the room that had it.
        owner: Jid,
        /// Whether the owner is a room.
        is_room: bool,
        /// The message.
        removal: Removal,
    },
    /// A changed affiliation.
    Member {
        /// The room.
        room: Jid,
        /// A bare JID or a domain.
        address: String,
        /// The affiliation before.
        old: Affiliation,
        /// The affiliation afterwards.
        new: Affiliation,
    },
    /// A user, the other party of a conversation, and the id of a message in it.
    Conversation(Jid, Jid, Option<String>),
    /// A user, and entries of its blocklist.
    Blocklist(Jid, Vec<String>),
}

/// A message without its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageInfo {
    /// The bare JID of the author, or of the room that has passed on a private message.
    pub from: Jid,
    /// The bare JID of the recipient or room.
    pub to: Jid,
    /// The nick of the author in the room.
    pub nick: Option<String>,
    /// Whether `to` is a local room.
    pub is_groupchat: bool,
    /// Where the content is.
    pub archived: Option<Archived>,
}

/// The place of a message in an archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Archived {
    /// The archive.
    pub collection: Collection,
    /// The row.
    pub id: RowId,
    /// Whether the archive is the sender's, and not the recipient's.
    pub is_of_sender: bool,
}

/// A room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomInfo {
    /// The room's JID.
    pub jid: Jid,
    /// The conference of a breakout room.
    pub parent: Option<Jid>,
    /// When the room was created, in milliseconds since 1970.
    pub created: u64,
}

/// A client that joins or leaves a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OccupantInfo {
    /// The client's real JID.
    pub jid: Jid,
    /// The client's nick.
    pub nick: String,
    /// The claim `context.user` of its token.
    pub identity: BTreeMap<String, String>,
    /// When a client that leaves had joined, unless no application had room events then.
    pub joined: Option<u64>,
    /// The number of occupants afterwards.
    pub occupants: u32,
}

impl Entry {
    /// The event in a row; `None` if it is unreadable.
    pub fn of_row(row: &Row) -> Option<Self> {
        postcard::from_bytes(&row.data.0).ok()
    }

    /// The peer of a leave is its room, so that a query finds all who have attended.
    pub(super) fn to_row(&self, id: RowId) -> Row {
        let peer = match (self.kind, &self.subject) {
            (Kind::RoomLeft, Subject::Occupant(room, _)) => room.jid.to_string(),
            _ => String::new(),
        };
        let data = Data(postcard::to_stdvec(self).unwrap_or_default().into());

        Row { id, peer, data }
    }
}

impl Kind {
    /// The kind's name in the API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::MessageCreated => "message.created",
            Self::MessageMissed => "message.missed",
            Self::UserCreated => "user.created",
            Self::UserRemoved => "user.removed",
            Self::UserOnline => "user.online",
            Self::UserOffline => "user.offline",
            Self::RoomCreated => "room.created",
            Self::RoomEnded => "room.ended",
            Self::RoomJoined => "room.joined",
            Self::RoomLeft => "room.left",
            Self::MessageDeleted => "message.deleted",
            Self::MessageRead => "message.read",
            Self::MemberAdded => "member.added",
            Self::MemberUpdated => "member.updated",
            Self::MemberRemoved => "member.removed",
            Self::MemberBanned => "member.banned",
            Self::MemberUnbanned => "member.unbanned",
            Self::UserBlocked => "user.blocked",
            Self::UserUnblocked => "user.unblocked",
            Self::UserReported => "user.reported",
            Self::RoomCleared => "room.cleared",
        }
    }

    /// The level from which it is recorded.
    pub(super) const fn since(self) -> Level {
        match self {
            Self::RoomCleared => Level::COMPLETE_ERASURE,
            _ if self as u8 > Self::RoomLeft as u8 => Level::CHAT_EVENTS,
            _ => Level::EVENTS,
        }
    }

    /// Whether a pattern is its name, or the start of that followed by `*`.
    pub(super) fn matches(self, pattern: &str) -> bool {
        match pattern.strip_suffix('*') {
            Some(start) => self.name().starts_with(start),
            None => self.name() == pattern,
        }
    }
}
