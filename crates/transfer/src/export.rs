//! Turns the parts of a user or a room into records.

use xmpp_core::jid::BareJid;
use xmpp_core::modules::pubsub::Affiliation;
use xmpp_core::modules::store::{Row, time_of_day};
use xmpp_core::modules::transfer::{self, Part, PepNode, RoomData, ServiceItem, ServiceNode, Text};
use xmpp_core::modules::{archive, muc};
use xmpp_node_api::admin::transfer::{self as api, RecordData};
use xmpp_node_api::admin::{AffiliationName, RoomSettings, Secret};
use xmpp_node_api::time::Timestamp;

use crate::import::chunks;
use crate::{groups, rooms};

/// The most items of a node in one record. So many of the largest stanzas still fit into an answer,
/// even if JSON doubles their length.
const MAX_RECORD_ITEMS: usize = 6;

/// The texts that [`record_data`] needs for a part.
pub fn texts(part: &Part<Text>) -> Vec<Text> {
    match part {
        Part::Vcard(text) => vec![text.clone()],
        Part::Node(node) => node.items.iter().map(|(_, text)| text.clone()).collect(),
        _ => Vec::new(),
    }
}

/// Converts a part; `None` if it is empty. `texts` has the content of each of its [`texts`] that
/// still exists.
pub fn record_data(part: Part<Text>, texts: Vec<Option<String>>) -> Option<RecordData> {
    let mut texts = texts.into_iter();
    match part {
        Part::Room(room) => Some(RecordData::Room(room_data(*room).into())),
        Part::RoomWith(room, extras) => Some(RecordData::Room(room_with(*room, extras).into())),
        Part::RoomOfGroups(room, extras, all) => {
            let mut room = room_with(*room, extras);
            room.group_details = Some(api::RoomGroupData {
                groups: all.groups.into_iter().map(groups::exported).collect(),
                members: all.members,
                bookmark: all.bookmark,
            });
            Some(RecordData::Room(room.into()))
        }
        Part::ServiceNode(node) => Some(service_node(*node)),
        Part::Groups(_)
        | Part::GroupsWith(_)
        | Part::ServiceItems(..)
        | Part::ReadOnly(_)
        | Part::Switches(..) => None,
        Part::Contacts(all) => {
            (!all.is_empty()).then(|| RecordData::Contacts(all.into_iter().map(contact).collect()))
        }
        Part::Blocked(jids) => (!jids.is_empty()).then_some(RecordData::Blocked(jids)),
        Part::Private(text) => Some(RecordData::Private(text)),
        Part::ArchivePreferences(text) => Some(RecordData::ArchivePreferences(text)),
        Part::Vcard(_) => texts.next().flatten().map(RecordData::Vcard),
        Part::Waiting(all) => {
            let message = |it: &transfer::Message| api::Message {
                id: String::new(),
                time: Timestamp::from_unix_ms(it.time),
                stanza: it.stanza().exported(),
            };
            Some(RecordData::Waiting(all.iter().map(message).collect()))
        }
        Part::Node(PepNode {
            name,
            config,
            affiliations,
            subscribers,
            items,
        }) => {
            let with = |wanted: bool| {
                affiliations
                    .iter()
                    .filter(|(_, it)| **it == wanted)
                    .map(|(jid, _)| jid.clone())
                    .collect()
            };
            let mut node = api::PepNode {
                name,
                config,
                members: with(true),
                outcasts: with(false),
                subscribers,
                ..api::PepNode::default()
            };
            for (id, _) in items {
                node.items.extend(
                    texts
                        .next()
                        .flatten()
                        .map(|payload| api::PepItem::new(id, payload)),
                );
            }
            Some(RecordData::Node(node))
        }
    }
}

/// The first record of a node of a publish-subscribe service.
pub fn service_node(node: ServiceNode) -> RecordData {
    let with = |wanted: Affiliation| -> Vec<String> {
        let found = node.affiliations.iter().filter(|it| *it.1 == wanted);
        found.map(|it| it.0.clone()).collect()
    };

    RecordData::Node(api::PepNode {
        roles: Some(api::NodeRoles {
            owners: with(Affiliation::Owner),
            publishers: with(Affiliation::Publisher),
        }),
        members: with(Affiliation::Member),
        outcasts: with(Affiliation::Outcast),
        name: node.name,
        config: node.config,
        subscribers: node.subscribers.into_iter().collect(),
        items: Vec::new(),
    })
}

/// The record of one item of a service's node, with the content of its payload.
pub fn service_item(node: &str, item: &ServiceItem<Text>, payload: String) -> RecordData {
    RecordData::Node(api::PepNode {
        name: node.to_owned(),
        items: vec![api::PepItem {
            id: item.id.clone(),
            payload,
            publisher: Some(item.publisher.clone()),
            time: Some(Timestamp::from_unix_ms(item.time)),
        }],
        ..api::PepNode::default()
    })
}

/// The message in a row of the archive of `owner`.
pub fn archived(owner: BareJid<'_>, row: &Row) -> api::Message {
    api::Message {
        id: archive::id_of(row),
        time: Timestamp::from_unix_ms(time_of_day(row.id.time)),
        stanza: String::from_utf8_lossy(&archive::message_of(owner, row).0).into_owned(),
    }
}

/// Cuts a long list into several parts.
pub fn split(part: Part<Text>) -> Vec<Part<Text>> {
    match part {
        Part::Waiting(all) => chunks(all).map(Part::Waiting).collect(),
        Part::Node(mut node) if node.items.len() > MAX_RECORD_ITEMS => {
            let items = std::mem::take(&mut node.items);
            items
                .chunks(MAX_RECORD_ITEMS)
                .map(|it| {
                    Part::Node(PepNode {
                        items: it.to_vec(),
                        ..node.clone()
                    })
                })
                .collect()
        }
        part => vec![part],
    }
}

fn contact((jid, it): (String, transfer::Contact)) -> api::Contact {
    api::Contact {
        jid,
        request: it.request().map(|it| it.exported()),
        to: it.to,
        from: it.from,
        pending_out: it.pending_out,
        pending_in: it.pending_in,
        approved: it.approved,
        unlisted: !it.listed,
        name: it.name,
        groups: it.groups,
    }
}

fn room_with(room: RoomData, extras: muc::RoomExtras) -> api::RoomData {
    let mut room = room_data(room);
    room.settings.archived = extras.archived;
    room.ban_reasons = Some(extras.ban_reasons).filter(|it| !it.is_empty());
    room
}

fn room_data(room: RoomData) -> api::RoomData {
    let affiliations = room.affiliations.into_iter().map(|(jid, it)| {
        let name = match it {
            muc::Affiliation::Outcast => AffiliationName::Outcast,
            muc::Affiliation::None => AffiliationName::None,
            muc::Affiliation::Member => AffiliationName::Member,
            muc::Affiliation::Admin => AffiliationName::Admin,
            muc::Affiliation::Owner => AffiliationName::Owner,
        };
        (jid, name)
    });
    api::RoomData {
        settings: RoomSettings {
            password: Some(Secret::new(room.settings.password.clone())),
            ..rooms::settings(&room.settings)
        },
        affiliations: affiliations.collect(),
        nicks: room.nicks,
        subject: room.subject,
        subject_by: room.subject_by,
        // Unlike `None`, this ends what an earlier export has said.
        group_details: Some(api::RoomGroupData::default()),
        ..api::RoomData::default()
    }
}
