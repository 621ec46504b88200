//! Requests about chat rooms. Any member fulfils them.

pub(super) mod changes;
mod history;
mod privacy;
mod services;
mod takeover;

use xmpp_base::security::sealing;
use xmpp_base::system;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::{erasure, groups, muc, retention};
use xmpp_core::router::{Command, ConfigureError, Level, Router};
use xmpp_node_api::admin::{
    AdminError, Affiliation, ErrorCode, Occupant, Only, Room, RoomDetails, RoomGroup, RoomPage,
    RoomSettings, Rooms, Search,
};
use xmpp_node_api::time::Timestamp;
use xmpp_node_client::nearest::instead;
use xmpp_replication::consensus::ConsensusError;

use super::names::localpart;
use super::paging::{Entries, Filter, STEP, sees};
use crate::node::Node;

impl Node {
    /// Says where the rooms are from now on: at `conference.<domain>` if no domain is given.
    pub(super) async fn serve_rooms(
        &self,
        domain: Option<String>,
        creators: &[String],
        owners: &[String],
    ) -> Result<(), AdminError> {
        // Another domain would destroy the rooms.
        let domain = domain
            .or_else(|| self.default_service())
            .unwrap_or_else(|| format!("conference.{}", self.settings.domain));
        self.require_default_service_unused()?;
        self.require_unused("domain", &domain)?;
        let all = |field, addresses: &[String]| -> Result<Vec<Jid>, AdminError> {
            addresses.iter().map(|it| normalised(field, it)).collect()
        };
        let creators = all("creators", creators)?;
        let owners = all("owners", owners)?;
        let salt = sealing::random()
            .map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?;
        let command = Command::ServeRooms {
            domain: &domain,
            salt: u128::from_le_bytes(salt),
            creators: creators.iter().map(Jid::as_str).collect(),
            owners: owners.iter().map(Jid::as_str).collect(),
        };
        match self.configure_at_level(&command, Level::ROOMS).await {
            Err(ConsensusError::Refused(ConfigureError::InUse)) => Err(services::of_former_tenant(&domain)),
            Err(ConsensusError::Refused(ConfigureError::Exists)) => Err(AdminError::new(
                ErrorCode::Conflict,
                format!(
                    "domain: {domain} is already in use as the XMPP domain, or by a bridge or another service"
                ),
            )
            .with_fix("choose another domain, such as conference.<domain>, or remove the bridge")),
            other => other.map_err(|error| self.level_failure(error, Level::ROOMS)),
        }
    }

    /// The domain of the default service, if there is one.
    fn default_service(&self) -> Option<String> {
        let router = self.streams.applied.router();
        router.room_service().map(|it| it.domain.clone())
    }

    fn require_default_service_unused(&self) -> Result<(), AdminError> {
        let present = self.default_service();
        present.map_or(Ok(()), |it| self.require_unused("domain", &it))
    }

    /// Ends the default service with all its rooms.
    pub(super) async fn stop_rooms(&self) -> Result<(), AdminError> {
        self.require_default_service_unused()?;
        let command = Command::ServeRooms {
            domain: "",
            salt: 0,
            creators: Vec::new(),
            owners: Vec::new(),
        };
        self.apply_at_level(&command, Level::ROOMS).await
    }

    pub(super) async fn destroy_room(&self, name: &str) -> Result<(), AdminError> {
        let room = self.known_room(name)?;
        match self
            .configure_at_level(&Command::DestroyRoom { room: &room }, Level::ROOMS)
            .await
        {
            // It has just ended by itself.
            Err(ConsensusError::Refused(ConfigureError::Unknown)) => Ok(()),
            other => other.map_err(|error| self.level_failure(error, Level::ROOMS)),
        }
    }

    pub(super) async fn list_rooms(&self) -> Rooms {
        self.room_page(&Filter::all(), None, None, None).await.rooms
    }

    pub(super) async fn find_rooms(
        &self,
        search: &Search,
        caller: Option<&Application>,
    ) -> Result<RoomPage, AdminError> {
        let member = match &search.member {
            Some(name) => Some(self.show_user(name).await?.jid),
            None => None,
        };

        let filter = Filter::of(search);
        let page = self.room_page(&filter, search.only, member.as_deref(), caller);
        Ok(page.await)
    }

    async fn room_page(
        &self,
        filter: &Filter,
        only: Option<Only>,
        member: Option<&str>,
        caller: Option<&Application>,
    ) -> RoomPage {
        let is_listed = |router: &Router, domain: &str| {
            !erasure::is_suspended(router, domain) && sees(caller, router, domain)
        };
        let take = |router: &Router, jid: BareJid<'_>, room: &muc::Room| {
            if member.is_some_and(|it| !has_member(room, it)) {
                return None;
            }

            let has_state = only.is_none_or(|it| it == Only::Online && !room.occupants.is_empty());
            let name = match router.room_service() {
                Some(default) if default.domain == jid.domain() => jid.local(),
                _ => jid.as_str(),
            };
            (is_listed(router, jid.domain())
                && has_state
                && filter.fits(jid, [&room.settings.name]))
            .then(|| shown(router, name, room))
        };
        let page = self.page(filter, |router, jid| rooms_after(router, member, jid), take);
        let (rooms, next) = page.await;

        // The settings of services name the users of any domain, so applications do not get them.
        let router = self.streams.applied.router();
        let service = router.room_service().filter(|_| caller.is_none());
        let served = router
            .room_services()
            .filter(|it| caller.is_none() && is_listed(&router, &it.domain));
        let all = router
            .room_domains()
            .filter(|(domain, _)| is_listed(&router, domain));
        RoomPage {
            rooms: Rooms {
                domain: service.map(|it| it.domain.clone()),
                creators: service.map(|it| it.creators.clone()).unwrap_or_default(),
                owners: service.map(|it| it.owners.clone()).unwrap_or_default(),
                services: served.map(services::shown).collect(),
                rooms,
            },
            next,
            total: all.map(|(_, count)| count as u64).sum(),
        }
    }

    pub(super) fn show_room(
        &self,
        name: &str,
        caller: Option<&Application>,
    ) -> Result<RoomDetails, AdminError> {
        let name = self.known_room(name)?;
        let router = self.streams.applied.router();
        let Some(room) = router.room(&name) else {
            drop(router);
            return Err(self.unknown_room(&name));
        };
        let occupants = room.occupants.iter().flat_map(|(nick, occupant)| {
            occupant.addresses().map(|address| Occupant {
                nick: nick.clone(),
                jid: address.to_string(),
                role: occupant.role.as_str().to_owned(),
            })
        });
        let self_registered = room.self_registered(router.level());
        let affiliation = |(jid, affiliation): (&String, &muc::Affiliation)| Affiliation {
            jid: jid.clone(),
            affiliation: affiliation.as_str().to_owned(),
            reason: room.ban_reasons().get(jid).cloned(),
            self_registered: self_registered.contains(jid),
            by_group: room.is_group_member(jid),
        };
        let summary = shown(&router, &name, room);
        let archive_days =
            BareJid::of(&summary.jid).and_then(|it| retention::room_days(&router, it));
        let erased = BareJid::of(&summary.jid).and_then(|it| history::erased(&router, it));
        let groups = groups::of_room(&router, &summary.jid).into_iter();
        let groups = groups.filter(|(domain, _)| sees(caller, &router, domain));
        let groups = groups.map(|(domain, name)| RoomGroup {
            name: name.to_owned(),
            domain: domain.to_owned(),
        });

        Ok(RoomDetails {
            room: summary,
            settings: RoomSettings {
                read_only: read_only(&router, &name),
                ..changes::settings(&room.settings, room.is_archived())
            },
            creator: router.room_creator(&name).map(str::to_owned),
            archive_days,
            erased,
            occupants: occupants.collect(),
            affiliations: room.affiliations.iter().map(affiliation).collect(),
            bookmark: room.bookmark(),
            groups: groups.collect(),
        })
    }

    /// The name by which the router knows the room of this localpart or address.
    fn room_name(&self, typed: &str) -> Result<String, AdminError> {
        let (local, domain) = typed
            .split_once('@')
            .map_or((typed, None), |(local, domain)| {
                (local, Some(domain.to_ascii_lowercase()))
            });
        let local = localpart("name", local).map_err(|error| {
            error.with_fix("use letters, digits, dots, hyphens and underscores; the room's title can be any text")
        })?;
        let router = self.streams.applied.router();
        match domain.filter(|it| {
            router
                .room_service()
                .is_none_or(|service| service.domain != *it)
        }) {
            None => Ok(local),
            Some(domain) if router.room_service_at(&domain).is_some() => {
                drop(router);
                self.require_in_service("name", &domain)?;
                Ok(format!("{local}@{domain}"))
            }
            Some(domain) => {
                drop(router);
                Err(self.unknown_room_service("name", &domain))
            }
        }
    }

    /// The normalised name of an existing room.
    pub(super) fn known_room(&self, name: &str) -> Result<String, AdminError> {
        let known = self.room_name(name).ok();
        let known = known.filter(|name| self.streams.applied.router().room(name).is_some());
        known.ok_or_else(|| self.unknown_room(name))
    }

    fn unknown_room(&self, name: &str) -> AdminError {
        let router = self.streams.applied.router();
        // Applications often ask for missing rooms, and comparing all names would stall the node.
        let known: Vec<String> = match router.room_count() {
            ..=2000 => router.rooms().map(|(known, _)| known.to_owned()).collect(),
            _ => Vec::new(),
        };
        drop(router);
        let fix = instead(name, known.iter().map(String::as_str), "xmpp room list");
        AdminError::new(
            ErrorCode::UnknownRoom,
            format!("name: there is no room {name}"),
        )
        .with_fix(fix)
    }
}

/// Whether a room is read-only; `None` while the cluster cannot store that.
pub(super) fn read_only(router: &Router, name: &str) -> Option<bool> {
    let room = router.room(name);
    room.filter(|_| router.level() >= Level::READ_ONLY_ROOMS)
        .map(muc::Room::is_read_only)
}

/// Rights that a user has in all rooms of a service, or with a whole domain, do not count.
fn has_member(room: &muc::Room, user: &str) -> bool {
    let affiliation = room.affiliations.get(user);
    let mut occupants = room.occupants.values();
    affiliation.is_some_and(|it| *it >= muc::Affiliation::Member)
        || occupants.any(|it| it.address.bare_str() == user)
}

fn rooms_after<'a>(router: &'a Router, user: Option<&str>, jid: &str) -> Entries<'a, muc::Room> {
    match user.and_then(BareJid::of) {
        Some(user) => Box::new(router.rooms_of_user(user, jid, STEP).into_iter()),
        None => Box::new(router.rooms_after(jid)),
    }
}

fn shown(router: &Router, name: &str, room: &muc::Room) -> Room {
    let jid = router.room_jid(name);
    let service = jid
        .as_ref()
        .and_then(|it| router.room_service_at(it.domain()));
    let has_owner = service.is_some_and(|service| !service.owners.is_empty())
        || room
            .affiliations
            .values()
            .any(|it| *it == muc::Affiliation::Owner);
    let settings = &room.settings;
    Room {
        name: name.to_owned(),
        jid: jid.as_ref().map(Jid::to_string).unwrap_or_default(),
        title: settings.name.clone(),
        occupants: room.occupants.len() as u64,
        created: Timestamp::from_unix_ms(room.created),
        persistent: settings.persistent,
        members_only: settings.members_only,
        password: !settings.password.is_empty(),
        public: settings.public,
        locked: room.is_locked(router.level(), system::now().unix_ms()),
        ownerless: !has_owner,
        needs_review: !room.self_registered(router.level()).is_empty(),
        open_with_members: (jid.as_ref().and_then(Jid::entity))
            .is_some_and(|it| groups::is_open_with_members(router, it)),
    }
}

/// An address as it is in the state.
pub(super) fn normalised(field: &str, text: &str) -> Result<Jid, AdminError> {
    bare(field, text, Jid::parse(text).ok())
}

/// The same for an address that may be at another server.
pub(super) fn any_address(router: &Router, field: &str, text: &str) -> Result<Jid, AdminError> {
    bare(field, text, router.parse_jid(text).ok())
}

fn bare(field: &str, text: &str, address: Option<Jid>) -> Result<Jid, AdminError> {
    if let (None, Some((local, _))) = (&address, text.split_once('@')) {
        localpart(field, local)?;
    }

    address.filter(Jid::is_bare).ok_or_else(|| {
        let text = format!("{field}: {text:?} is not a bare JID (an address without a resource)");
        AdminError::new(ErrorCode::Invalid, text)
            .with_fix("use an address such as focus@example.test")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn creators_and_owners_are_addresses_without_a_resource() {
        let read = |text: &str| normalised("owners", text);
        let good = read("Focus@Example.test").expect("an address");
        assert_eq!(good.as_str(), "focus@example.test");
        for bad in ["", "@", "a@b/c", "a b@c"] {
            let error = read(bad).expect_err("no bare address");
            assert!(error.message.starts_with("owners: "), "{}", error.message);
        }
    }
}
