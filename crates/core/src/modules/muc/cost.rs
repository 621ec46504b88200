//! What rooms cost: their limits, and the *fan-out* of a command, which is the number of stanzas
//! that rooms queue for it.
//!
//! The size of a command says nothing about the time that it takes in a large room. So a node
//! estimates the fan-out before it proposes the command. No decision of `apply` depends on these
//! estimates.

use xmpp_rules::limits::LOWEST_ROOM_LIMIT;

use super::admin::MAX_CHANGES;
use super::history::{MAX_HISTORY_BYTES, MAX_HISTORY_MESSAGES};
use super::invitations::MAX_INVITATIONS;
use super::{
    Affiliation, MAX_AFFILIATIONS, MAX_OCCUPANTS, MAX_ROOMS_PER_ADDRESS, Occupant, Room,
    RoomService, THIS,
};
use crate::jid::{BareJid, Jid};
use crate::modules::presence::MAX_PRESENCE_BYTES;
use crate::ns;
use crate::router::{Budget, Level, Router, SessionId};
use crate::stanza::{Kind, Stanza};

/// Histories may take half of the budget, and a small room counts for about 1 KiB. With its indices
/// it takes several times as much memory, so the bytes alone would allow too many rooms.
const BUDGET_PER_ROOM: u64 = 2 << 10;

/// The fixed limits of rooms, by their names in metrics.
pub const ROOM_LIMITS: [(&str, u64); 7] = [
    ("rooms", LOWEST_ROOM_LIMIT as u64),
    ("rooms_per_address", MAX_ROOMS_PER_ADDRESS as u64),
    ("room_occupants", MAX_OCCUPANTS as u64),
    ("room_affiliations", MAX_AFFILIATIONS as u64),
    ("room_presence_bytes", MAX_PRESENCE_BYTES as u64),
    ("room_history_messages", MAX_HISTORY_MESSAGES as u64),
    ("room_history_bytes", MAX_HISTORY_BYTES),
];

/// What the node may ask of the rooms.
impl Router {
    /// All room services, beginning with the default one.
    pub fn room_services(&self) -> impl Iterator<Item = &RoomService> {
        self.state(THIS).services()
    }

    /// The room service at a domain, which may be that of a tenant.
    pub fn room_service_at(&self, domain: &str) -> Option<&RoomService> {
        self.state(THIS).service_at(domain)
    }

    /// The JID of the room with this name, whether or not it exists; `None` if no service has its
    /// domain.
    pub fn room_jid(&self, name: &str) -> Option<Jid> {
        self.state(THIS).jid_named(name)
    }

    /// The default room service.
    pub fn room_service(&self) -> Option<&RoomService> {
        self.state(THIS).service.as_ref()
    }

    /// All rooms by their names, in order: localparts in the default service, and bare JIDs in
    /// others.
    pub fn rooms(&self) -> impl Iterator<Item = (&str, &Room)> {
        self.state(THIS)
            .iter()
            .map(|(jid, room)| (self.state(THIS).name_of(jid), room))
    }

    /// The rooms that follow a bare JID in the order of [`Self::rooms`], or all after an empty
    /// text.
    pub fn rooms_after(&self, jid: &str) -> impl Iterator<Item = (BareJid<'_>, &Room)> + use<'_> {
        self.state(THIS).after(jid)
    }

    /// The next `count` rooms in which a user is present or has an affiliation, which may be a ban.
    pub fn rooms_of_user(
        &self,
        user: BareJid<'_>,
        after: &str,
        count: usize,
    ) -> Vec<(BareJid<'_>, &Room)> {
        let state = self.state(THIS);
        let after = Jid::from_normalized(after).ok();
        let affiliated = state.affiliated_after(user.as_str(), after.as_ref(), count);
        let mut rooms: Vec<_> = affiliated.into_iter().filter_map(Jid::entity).collect();

        for client in self
            .sessions_of(user)
            .into_iter()
            .filter_map(|it| self.jid_of(it))
        {
            let joined = state.places(&client).map(|(room, _)| room);
            rooms.extend(joined.filter(|it| Some(it.to_jid()) > after));
        }
        rooms.sort_by_cached_key(|&it| it.to_jid());
        rooms.dedup();

        let rooms = rooms.into_iter().take(count);
        rooms.filter_map(|it| Some((it, state.get(it)?))).collect()
    }

    /// A room by its name, or by its JID.
    pub fn room(&self, name: &str) -> Option<&Room> {
        self.state(THIS)
            .get(self.state(THIS).jid_named(name)?.entity()?)
    }

    /// The existing room that prevents the creation of one with this name or JID, because apps
    /// cannot tell the two apart.
    pub fn confusable_room(&self, name: &str) -> Option<Jid> {
        if self.level() < Level::CONFUSABLE_NAMES {
            return None;
        }
        let jid = self.room_jid(name)?;
        self.state(THIS).confusable_with(jid.entity()?)
    }

    /// The rooms whose names nodeprep changes, each with the room that apps cannot tell from it.
    pub fn irregular_rooms(&self) -> impl Iterator<Item = (BareJid<'_>, Option<Jid>)> {
        self.state(THIS).irregular()
    }

    /// The affiliation of a bare JID in a room, also if it comes from owning all rooms.
    pub fn affiliation(&self, room: &str, address: &str) -> Affiliation {
        let jid = self.state(THIS).jid_named(room);
        let room = jid.as_ref().and_then(Jid::entity);
        room.map(|room| self.state(THIS).affiliation(room, address))
            .unwrap_or_default()
    }

    /// The number of departures of which rooms have not been told yet.
    pub fn deferred_leaves(&self) -> usize {
        self.state(THIS).departed.len()
    }

    /// The limits at which rooms refuse newcomers: the name of each, how much of it is used, and
    /// the limit. Empty if no rooms are offered.
    pub fn room_usage(&self) -> Vec<(&'static str, u64, u64)> {
        if self.room_services().next().is_none() {
            return Vec::new();
        }

        let largest = self.state(THIS).overview.largest() as u64;
        let bytes = self.budget(THIS);
        let mut usage = vec![
            (
                "rooms",
                self.room_count() as u64,
                self.room_capacity() as u64,
            ),
            ("room_occupants", largest, MAX_OCCUPANTS.into()),
            ("kept_bytes", bytes.used, bytes.limit),
        ];
        if self.level() >= Level::MANY_ROOMS {
            let Budget { used, limit } = self.client_rooms();
            usage.push(("client_rooms", used, limit));
        }
        usage
    }

    /// The number of rooms.
    pub fn room_count(&self) -> usize {
        self.state(THIS).len()
    }

    /// Each domain that has rooms, with their number.
    pub fn room_domains(&self) -> impl Iterator<Item = (&str, usize)> {
        self.state(THIS).counts_by_domain()
    }

    /// The number of occupants of all rooms.
    pub fn occupant_count(&self) -> usize {
        self.state(THIS).overview.occupants()
    }

    /// The number of rooms at which administrators, applications and imports can create no more.
    pub fn room_capacity(&self) -> usize {
        let by_budget = match self.level() >= Level::MANY_ROOMS {
            true => self.budget(THIS).limit / BUDGET_PER_ROOM,
            false => 0,
        };
        self.size().max_rooms().max(by_budget as usize)
    }

    /// The rooms that count when a client or a bridge creates one, and their limit.
    pub(super) fn client_rooms(&self) -> Budget {
        let used = match self.level() >= Level::MANY_ROOMS {
            true => self.usage().creators.len() - self.usage().rooms.of_applications() as usize,
            false => self.room_count(),
        };
        Budget {
            used: used as u64,
            limit: self.size().max_rooms() as u64,
        }
    }

    /// The estimated fan-out of a stanza; 0 if it concerns no room, or only one occupant.
    pub fn fan_out(&self, stanza: &Stanza) -> usize {
        let (Some(_), Some(from)) = (self.room_services().next(), &stanza.from) else {
            return 0;
        };
        let is = |wanted: &str| stanza.stanza_type().as_deref() == Some(wanted);
        let to = stanza.to.as_ref();
        let to = to.filter(|to| self.state(THIS).serves(to.domain()));
        let Some((room, nick)) = to.and_then(|to| Some((to.entity()?, to.resource()))) else {
            return match stanza.kind == Kind::Presence && is("unavailable")
                || self.commands_service(stanza)
            {
                true => self.fan_out_of_leaving(from),
                false => 0,
            };
        };
        match (stanza.kind, nick) {
            (Kind::Presence, _) if self.state(THIS).nick(from, room).is_none() => {
                self.fan_out_of_joining(room, from)
            }
            // Each invitation can make a member, which the room announces.
            (Kind::Message, None) if !is("groupchat") && self.is_members_only(room) => {
                self.state(THIS).size_of_room(room) * MAX_INVITATIONS
            }
            (Kind::Presence, _) | (Kind::Message, None) => self.state(THIS).size_of_room(room),
            // An archive query has the type `set`, but changes nothing.
            (Kind::Iq, None) if stanza.to_routed().has_child("query", ns::MAM) => 0,
            (Kind::Iq, None) if is("set") => self.state(THIS).size_of_room(room) * MAX_CHANGES,
            (Kind::Message | Kind::Iq, _) => 0,
        }
    }

    /// A room that is empty now may be full when the newcomer enters. If it admits only those on
    /// its list, that is unlikely to be more than two devices of each.
    fn fan_out_of_joining(&self, room: BareJid<'_>, from: &Jid) -> usize {
        let rooms = self.state(THIS);
        let full = MAX_OCCUPANTS as usize;
        let is_listed =
            |it: &&Room| it.settings.members_only && it.affiliations.contains_key(from.bare_str());

        rooms.get(room).filter(is_listed).map_or(full, |it| {
            let devices = rooms.size_of_room(room).max(2 * it.affiliations.len());
            full.min(devices + MAX_HISTORY_MESSAGES)
        })
    }

    fn is_members_only(&self, room: BareJid<'_>) -> bool {
        let room = self.state(THIS).get(room);
        room.is_some_and(|it| it.settings.members_only)
    }

    /// The estimated fan-out if an address leaves all its rooms.
    pub fn fan_out_of_leaving(&self, address: &Jid) -> usize {
        let places = self.state(THIS).places(address);
        places
            .map(|(room, _)| self.state(THIS).size_of_room(room))
            .sum()
    }

    /// Whether a stanza is a message to a service itself, which may then write to all who are in a
    /// room with its sender.
    fn commands_service(&self, stanza: &Stanza) -> bool {
        stanza.kind == Kind::Message
            && stanza
                .to
                .as_ref()
                .is_some_and(|to| to.local().is_none() && self.is_service(to.domain()))
    }

    /// The JID of the room to all of whose occupants a stanza may go, unless its sender owns all
    /// rooms.
    pub fn audience<'a>(&'a self, stanza: &'a Stanza) -> Option<&'a str> {
        let rooms = self.state(THIS);
        let from = stanza.from.as_ref()?;
        let to = stanza.to.as_ref()?;
        let room = match to.entity() {
            Some(room) => (rooms.serves(room.domain())
                && (stanza.kind == Kind::Presence || to.is_bare()))
            .then_some(room)?,
            None if self.commands_service(stanza) => rooms
                .places(from)
                .map(|(room, _)| room)
                .max_by_key(|it| rooms.get(*it).map(|it| it.occupants.len()))?,
            None => return None,
        };
        (!rooms.owns_all(room, from.bare_str())).then(|| room.as_str())
    }

    /// The JID of the parent of the room with this JID, or else of that room itself.
    pub fn main_room<'a>(&'a self, room: &'a str) -> &'a str {
        let found = BareJid::of(room).and_then(|it| self.state(THIS).get(it));
        let parent = found.and_then(|it| it.traits.parent.as_ref());
        parent.map_or(room, Jid::as_str)
    }

    /// How far the slowest reader of a room is behind, as a part of the limits of its queue. At 1.5
    /// it must leave. The session `except` does not count. One that waits to be resumed counts
    /// for less than 1, or a sleeping phone would slow a bridge to a crawl. Remote occupants do
    /// not count: another server must not slow a room.
    pub fn backlog(&self, room: &str, except: SessionId) -> f64 {
        let occupants = self
            .room(room)
            .into_iter()
            .flat_map(|room| room.occupants.values());
        let of_bridge = |address: &Jid| self.bridge(address.domain())?.session;
        occupants
            .flat_map(Occupant::recipients)
            .filter_map(|it| it.session.or_else(|| of_bridge(it.address)))
            .filter(|id| *id != except)
            .filter_map(|id| self.session(id))
            .map(|it| {
                self.server_load(it)
                    .min(if it.attached.is_some() { f64::MAX } else { 0.9 })
            })
            .fold(0.0, f64::max)
    }
}
