//! Converts a stored event into that of the API. Pure.

use xmpp_core::jid::Jid;
use xmpp_core::modules::archive::{FoundMessage, References, Removal, Remover};
use xmpp_core::modules::events::{Entry, Kind, MessageInfo, RoomInfo, Subject};
use xmpp_core::modules::store::{Row, RowId, time_of_day};
use xmpp_node_api::admin::{Event, EventData, MessageDetails};
use xmpp_node_api::time::Timestamp;

use crate::node::messages::{bare, details};

/// `row` is the message of the event, if its archive still has it.
pub(super) fn event(id: RowId, entry: &Entry, row: Option<&Row>) -> Event {
    let data = match &entry.subject {
        Subject::Message(info, users) => EventData {
            users: users.iter().map(ToString::to_string).collect(),
            ..message(info, row)
        },
        Subject::User(user, other) => {
            let other = |kind| other.as_ref().filter(|_| entry.kind == kind);
            EventData {
                user: Some(user.to_string()),
                renamed_from: other(Kind::UserCreated).map(ToString::to_string),
                renamed_to: other(Kind::UserRemoved).map(ToString::to_string),
                ..EventData::default()
            }
        }
        Subject::Room(info) => EventData {
            since: (entry.kind == Kind::RoomEnded).then(|| Timestamp::from_unix_ms(info.created)),
            ..room(info)
        },
        Subject::Occupant(info, occupant) => EventData {
            user: Some(occupant.jid.bare_str().to_owned()),
            resource: occupant.jid.resource().map(str::to_owned),
            nick: Some(occupant.nick.clone()),
            identity: occupant.identity.clone(),
            occupants: Some(occupant.occupants),
            since: occupant.joined.map(Timestamp::from_unix_ms),
            ..room(info)
        },
        Subject::Removal {
            owner,
            is_room,
            removal,
        } => removed(owner, *is_room, removal),
        Subject::Member {
            room,
            address,
            old,
            new,
        } => EventData {
            room: Some(room.to_string()),
            user: Some(address.clone()),
            affiliation: Some(new.as_str().to_owned()),
            previous_affiliation: Some(old.as_str().to_owned()),
            ..EventData::default()
        },
        Subject::Conversation(user, with, message) => EventData {
            user: Some(user.to_string()),
            with: Some(with.to_string()),
            message: message.clone(),
            ..EventData::default()
        },
        Subject::Blocklist(user, entries) => EventData {
            user: Some(user.to_string()),
            users: entries.clone(),
            ..EventData::default()
        },
    };

    Event {
        id: id.to_string(),
        kind: entry.kind.name().to_owned(),
        timestamp: Timestamp::from_unix_ms(time_of_day(id.time)),
        data,
    }
}

fn message(info: &MessageInfo, row: Option<&Row>) -> EventData {
    let archive = info.archived.map(|it| match it.is_of_sender {
        true => info.from.to_string(),
        false => info.to.to_string(),
    });
    // A tombstone is not found.
    let stored = info.archived.zip(row);
    let found = stored.and_then(|(location, row)| FoundMessage::of_row(location.collection, row));
    let references = row.map(|it| References::of(&it.data.0)).unwrap_or_default();
    let row = row.filter(|_| found.is_some() || references.retracts.is_some());
    let has_author = info.is_groupchat || info.nick.is_none();

    EventData {
        from: Some(info.from.to_string()),
        to: Some(info.to.to_string()),
        room: info.is_groupchat.then(|| info.to.to_string()),
        nick: info.nick.clone(),
        message: info.archived.map(|it| it.id.to_string()),
        archive,
        text: found.map(|it| it.text).filter(|it| !it.is_empty()),
        details: MessageDetails {
            author: has_author.then(|| info.from.to_string()),
            xml: row.map(|it| String::from_utf8_lossy(&it.data.0).into_owned()),
            ..details(references)
        },
        ..EventData::default()
    }
}

fn removed(owner: &Jid, is_room: bool, removal: &Removal) -> EventData {
    let nick = removal.peer.split_once('/').filter(|_| is_room);
    let by = match removal.by {
        Remover::Author => "author",
        Remover::Moderator => "moderator",
        Remover::Administrator => "administrator",
    };

    EventData {
        archive: Some(owner.to_string()),
        message: Some(removal.id.clone()),
        room: is_room.then(|| owner.to_string()),
        nick: nick.map(|(_, nick)| nick.to_owned()),
        with: (!is_room).then(|| bare(&removal.peer).to_owned()),
        deleted_by: Some(by.to_owned()),
        details: MessageDetails {
            origin_id: removal.origin_id.clone(),
            ..MessageDetails::default()
        },
        ..EventData::default()
    }
}

fn room(info: &RoomInfo) -> EventData {
    EventData {
        room: Some(info.jid.to_string()),
        parent: info.parent.as_ref().map(ToString::to_string),
        ..EventData::default()
    }
}
