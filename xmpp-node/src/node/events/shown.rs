//! Converts a stored event into that of the API. Pure.

use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::events::{Entry, Kind, MessageInfo, RoomInfo, Subject};
use xmpp_core::modules::store::{Row, RowId, time_of_day};
use xmpp_node_api::admin::{Event, EventData};
use xmpp_node_api::time::Timestamp;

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
    let row = row.filter(|_| found.is_some());

    EventData {
        from: Some(info.from.to_string()),
        to: Some(info.to.to_string()),
        room: info.is_groupchat.then(|| info.to.to_string()),
        nick: info.nick.clone(),
        message: info.archived.map(|it| it.id.to_string()),
        archive,
        text: found.map(|it| it.text).filter(|it| !it.is_empty()),
        xml: row.map(|it| String::from_utf8_lossy(&it.data.0).into_owned()),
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
