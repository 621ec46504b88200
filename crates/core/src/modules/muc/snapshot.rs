//! The chat rooms, as the snapshot contains them from version 7 on.
//!
//! Every later build reads these bytes, so the types below and those of their fields may gain only
//! [`Added`] fields.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::deferred_leaves::DeferredLeave;
use super::extras::Extras;
use super::history::{History, HistoryEntry};
use super::room::Introduction;
use super::shared_nicks::Client;
use super::{
    Affiliation, Occupant, Role, Room, RoomService, RoomSettings, Rooms, ServicePolicy, Traits,
};
use crate::jid::Jid;
use crate::router::{Added, Level, Sequence, SessionId};
use crate::stanza::{Kind, RoutedStanza};

impl Serialize for Rooms {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let rooms = || {
            let all = self.iter();
            all.map(|(jid, room)| (self.name_of(jid), StoredRoom::new(room)))
        };
        (
            // This is `StoredRooms`, without a copy of all rooms at once.
            (&self.service, Sequence(self.len(), rooms)),
            StoredLeaves::new(self),
            StoredSharedNicks::new(self),
            Additions::new(self),
            (&self.tombstones, &self.histories),
        )
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Rooms {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (rooms, departed, shared, additions, merged) = Deserialize::deserialize(deserializer)?;
        let mut rooms = StoredRooms::restored(rooms, departed, shared, additions);
        (rooms.tombstones, rooms.histories) = merged;
        Ok(rooms)
    }
}

/// All rooms.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredRooms {
    service: Option<RoomService>,
    rooms: Vec<(String, StoredRoom)>,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredRoom {
    settings: RoomSettings,
    locked: bool,
    created: u64,
    occupants: Vec<(String, StoredOccupant)>,
    affiliations: Vec<(String, Affiliation)>,
    reserved_nicks: Vec<(String, String)>,
    subject: Option<StoredHistoryEntry>,
    history: Vec<StoredHistoryEntry>,
    extras: Extras,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredOccupant {
    address: Jid,
    session: Option<SessionId>,
    role: Role,
    shown: bool,
    presence: Text,
    /// The position in the log and the affiliation that newcomers are told.
    introduction: ((u64, u32), Affiliation),
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredHistoryEntry {
    message: Text,
    stamp: u64,
    position: (u64, u32),
}

/// The departures that were put off, from version 8 on.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredLeaves(Vec<(String, [Text; 2])>);

impl StoredLeaves {
    pub(crate) fn new(rooms: &Rooms) -> Self {
        let one =
            |(key, it): (&String, &DeferredLeave)| (key.clone(), it.0.each_ref().map(Text::new));
        Self(rooms.departed.iter().map(one).collect())
    }
}

/// The further clients of occupants, by room and nick, from version 9 on.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StoredSharedNicks(BTreeMap<(String, String), Vec<StoredClient>>);

/// Services with their policies, and the traits of rooms, from version 9 on.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Additions {
    services: Vec<(RoomService, ServicePolicy)>,
    traits: BTreeMap<String, Traits>,
    /// The domains of the services whose new rooms are not archived.
    unarchived: Added<{ Level::ROOM_ARCHIVE_SWITCH.0 }, Vec<String>>,
}

impl Additions {
    fn new(rooms: &Rooms) -> Self {
        let special = rooms
            .iter()
            .filter(|(_, room)| room.traits != Traits::default());

        // No service has the setting below its level.
        let mut unarchived = Self::default().unarchived;
        if let Some(domains) = unarchived.get_mut(Level::NEWEST) {
            let services = rooms.services().filter(|it| it.unarchived);
            domains.extend(services.map(|it| it.domain.clone()));
        }

        Self {
            unarchived,
            services: rooms
                .services()
                .map(|it| (it.clone(), it.policy.clone()))
                .collect(),
            traits: special
                .map(|(jid, room)| (rooms.name_of(jid).to_owned(), room.traits.clone()))
                .collect(),
        }
    }
}

/// The real address, the session and the presence. The session is 0 if the occupant has none.
#[derive(Debug, Serialize, Deserialize)]
struct StoredClient(Jid, SessionId, Text);

impl StoredSharedNicks {
    pub(crate) fn new(rooms: &Rooms) -> Self {
        let client = |it: &Client| {
            let session = it.session.unwrap_or(SessionId(0));
            StoredClient(it.address.clone(), session, Text::new(&it.presence))
        };
        let all = rooms.iter().flat_map(|(name, room)| {
            let shared = room
                .occupants
                .iter()
                .filter(|(_, it)| !it.others.is_empty());
            shared.map(move |(nick, it)| {
                (
                    (rooms.name_of(name).to_owned(), nick.clone()),
                    it.others.iter().map(client).collect(),
                )
            })
        });
        Self(all.collect())
    }

    fn take(&mut self, room: &str, nick: &str, is_local: bool) -> Vec<Client> {
        let clients = self.0.remove(&(room.to_owned(), nick.to_owned()));
        let client = |StoredClient(address, session, presence)| Client {
            address,
            session: is_local.then_some(session),
            presence: presence.restored(Kind::Presence).into(),
        };
        clients.into_iter().flatten().map(client).collect()
    }
}

/// A stanza: the length of its start tag, and all bytes.
#[derive(Debug, Serialize, Deserialize)]
struct Text(u32, Vec<u8>);

impl Text {
    fn new(stanza: &RoutedStanza) -> Self {
        Self(stanza.tag_len, stanza.bytes.to_vec())
    }

    fn restored(self, kind: Kind) -> RoutedStanza {
        RoutedStanza::restored(kind, self.0, self.1)
    }
}

impl StoredHistoryEntry {
    fn new(said: &HistoryEntry) -> Self {
        Self {
            message: Text::new(&said.stanza),
            stamp: said.stamp,
            position: said.position,
        }
    }

    fn restored(self) -> HistoryEntry {
        HistoryEntry {
            stanza: self.message.restored(Kind::Message),
            stamp: self.stamp,
            position: self.position,
        }
    }
}

impl StoredRoom {
    fn new(room: &Room) -> Self {
        let occupant = |(nick, occupant): (&String, &Occupant)| {
            let outline = StoredOccupant {
                address: occupant.address.clone(),
                session: occupant.session,
                role: occupant.role,
                shown: occupant.shown,
                presence: Text::new(&occupant.presence),
                introduction: (
                    occupant.introduction.position,
                    occupant.introduction.affiliation,
                ),
            };
            (nick.clone(), outline)
        };
        Self {
            settings: room.settings.clone(),
            locked: room.locked,
            created: room.created,
            occupants: room.occupants.iter().map(occupant).collect(),
            affiliations: room
                .affiliations
                .iter()
                .map(|(address, one)| (address.clone(), *one))
                .collect(),
            reserved_nicks: room
                .reserved_nicks
                .iter()
                .map(|(nick, address)| (nick.clone(), address.clone()))
                .collect(),
            subject: room.subject.as_ref().map(StoredHistoryEntry::new),
            history: room.history.iter().map(StoredHistoryEntry::new).collect(),
            extras: room.extras.clone(),
        }
    }
}

impl StoredRooms {
    pub(crate) fn new(rooms: &Rooms) -> Self {
        let all = rooms.iter();
        Self {
            service: rooms.service.clone(),
            rooms: all
                .map(|(name, it)| (rooms.name_of(name).to_owned(), StoredRoom::new(it)))
                .collect(),
        }
    }

    pub(crate) fn restored(
        self,
        departed: StoredLeaves,
        mut shared: StoredSharedNicks,
        mut additions: Additions,
    ) -> Rooms {
        let mut occupant = |room: &str, (nick, outline): (String, StoredOccupant)| {
            let occupant = Occupant {
                address: outline.address,
                session: outline.session,
                role: outline.role,
                shown: outline.shown,
                presence: outline.presence.restored(Kind::Presence).into(),
                introduction: {
                    let (position, affiliation) = outline.introduction;
                    Introduction::new(position, affiliation)
                },
                others: shared.take(room, &nick, outline.session.is_some()),
            };
            (nick, occupant)
        };
        let room = |(name, outline): (String, StoredRoom)| {
            let mut history = History::default();
            let said = outline
                .history
                .into_iter()
                .map(StoredHistoryEntry::restored);
            said.for_each(|said| history.push(said));
            let room = Room {
                settings: outline.settings,
                locked: outline.locked,
                created: outline.created,
                occupants: outline
                    .occupants
                    .into_iter()
                    .map(|it| occupant(&name, it))
                    .collect(),
                affiliations: outline.affiliations.into_iter().collect(),
                reserved_nicks: outline.reserved_nicks.into_iter().collect(),
                subject: outline.subject.map(StoredHistoryEntry::restored),
                history,
                extras: outline.extras,
                traits: additions.traits.remove(&name).unwrap_or_default(),
            };
            (name, room)
        };
        let presence = |text: Text| text.restored(Kind::Presence);
        let departed = departed.0.into_iter();
        let departed = departed.map(|(key, forms)| (key, DeferredLeave(forms.map(presence))));
        let mut rooms = Rooms::default();
        (rooms.service, rooms.departed) = (self.service, departed.collect());
        for (service, policy) in additions.services {
            let unarchived = additions.unarchived.contains(&service.domain);
            let service = RoomService {
                policy,
                unarchived,
                ..service
            };
            match rooms.domain() == Some(&service.domain) {
                true => rooms.service = Some(service),
                false => drop(rooms.further.insert(service.domain.clone(), service)),
            }
        }
        for (name, room) in self.rooms.into_iter().map(room) {
            if let Some(jid) = rooms.jid_named(&name)
                && let Some(jid) = jid.entity()
            {
                rooms.insert(jid, room);
            }
        }
        rooms
    }
}
