//! Requests about chat rooms. Any member fulfils them.

pub(super) mod changes;
pub(super) mod history;
pub(super) mod privacy;
pub(super) mod services;
pub(super) mod takeover;

use xmpp_admin::nearest::instead;
use xmpp_base::security::sealing;
use xmpp_base::system;
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::{erasure, groups, muc, retention};
use xmpp_core::router::{Command, ConfigureError, Router};
use xmpp_node_api::admin::{
    AdminError, Affiliation, ErrorCode, Occupant, Only, Room, RoomDetails, RoomGroup, RoomPage,
    Rooms, Search,
};
use xmpp_node_api::time::Timestamp;
use xmpp_transfer::rooms::show_switches;

use self::services::unknown_room_service;
use super::domains::require_unused;
use super::erasure::require_in_service;
use super::names::localpart;
use super::paging::{Entries, Filter, STEP_ENTRIES, page, sees};
use super::state::ProposalError::Refused;
use super::state::{Reader, Writer};
use super::users::lists::show_user;

/// Says where the rooms are from now on: at `conference.<domain>` if no domain is given.
pub(super) async fn serve_rooms(
    state: &Writer,
    domain: Option<String>,
    creators: &[String],
    owners: &[String],
) -> Result<(), AdminError> {
    // Another domain would destroy the rooms.
    let domain = domain
        .or_else(|| default_service(&state.router()))
        .unwrap_or_else(|| format!("conference.{}", state.first_domain()));
    require_default_service_unused(&state.router())?;
    require_unused(&state.router(), "domain", &domain)?;
    let all = |field, addresses: &[String]| -> Result<Vec<Jid>, AdminError> {
        addresses.iter().map(|it| normalised(field, it)).collect()
    };
    let creators = all("creators", creators)?;
    let owners = all("owners", owners)?;
    let salt = sealing::random().map_err(AdminError::internal)?;
    let command = Command::ServeRooms {
        domain: &domain,
        salt: u128::from_le_bytes(salt),
        creators: creators.iter().map(Jid::as_str).collect(),
        owners: owners.iter().map(Jid::as_str).collect(),
    };
    match state.propose(&command).await {
        Err(Refused(ConfigureError::InUse)) => Err(services::of_former_tenant(&domain)),
        Err(Refused(ConfigureError::Exists)) => Err(AdminError::conflict(format!(
                "domain: {domain} is already in use as the XMPP domain, or by a bridge or another service"
            ),
        )
        .with_fix("choose another domain, such as conference.<domain>, or remove the bridge")),
        other => Ok(other?),
    }
}

/// The domain of the default service, if there is one.
fn default_service(router: &Router) -> Option<String> {
    router.room_service().map(|it| it.domain.clone())
}

fn require_default_service_unused(router: &Router) -> Result<(), AdminError> {
    let present = default_service(router);
    present.map_or(Ok(()), |it| require_unused(router, "domain", &it))
}

/// Ends the default service with all its rooms.
pub(super) async fn stop_rooms(state: &Writer) -> Result<(), AdminError> {
    require_default_service_unused(&state.router())?;
    let command = Command::ServeRooms {
        domain: "",
        salt: 0,
        creators: Vec::new(),
        owners: Vec::new(),
    };
    Ok(state.propose(&command).await?)
}

pub(super) async fn destroy_room(state: &Writer, name: &str) -> Result<(), AdminError> {
    let room = known_room(&state.router(), name)?;
    // The room may just have ended by itself.
    state
        .propose_unless_gone(&Command::DestroyRoom { room: &room })
        .await
}

pub(super) async fn list_rooms(state: &Reader) -> Rooms {
    room_page(state, &Filter::all(), None, None, None)
        .await
        .rooms
}

pub(super) async fn find_rooms(
    state: &Reader,
    search: &Search,
    caller: Option<&Application>,
) -> Result<RoomPage, AdminError> {
    let member = match &search.member {
        Some(name) => Some(show_user(state, name).await?.jid),
        None => None,
    };

    let filter = Filter::of(search);
    let page = room_page(state, &filter, search.only, member.as_deref(), caller);
    Ok(page.await)
}

async fn room_page(
    state: &Reader,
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
            && filter.fits(jid, [room.settings.name.as_str()]))
        .then(|| shown(router, name, room))
    };
    let page = page(
        state,
        filter,
        |router, jid| rooms_after(router, member, jid),
        take,
    );
    let (rooms, next) = page.await;

    // The settings of services name the users of any domain, so applications do not get them.
    let router = state.router();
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
    router: &Router,
    name: &str,
    caller: Option<&Application>,
) -> Result<RoomDetails, AdminError> {
    let name = known_room(router, name)?;
    let Some(room) = router.room(&name) else {
        return Err(unknown_room(router, &name));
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
    let summary = shown(router, &name, room);
    let archive_days = BareJid::of(&summary.jid).and_then(|it| retention::room_days(router, it));
    let kept_days = BareJid::of(&summary.jid).and_then(|it| history::kept_days(router, it));
    let erased = BareJid::of(&summary.jid).and_then(|it| history::erased(router, it));
    let groups = groups::of_room(router, &summary.jid).into_iter();
    let groups = groups.filter(|(domain, _)| sees(caller, router, domain));
    let groups = groups.map(|(domain, name)| RoomGroup {
        name: name.to_owned(),
        domain: domain.to_owned(),
    });
    let mut settings = changes::settings(&room.settings, room.is_archived());
    show_switches(&mut settings, room, router.level());

    Ok(RoomDetails {
        room: summary,
        settings,
        creator: router.room_creator(&name).map(str::to_owned),
        archive_days,
        kept_days,
        erased,
        occupants: occupants.collect(),
        affiliations: room.affiliations.iter().map(affiliation).collect(),
        bookmark: room.bookmark(),
        groups: groups.collect(),
    })
}

/// The name by which the router knows the room of this localpart or address.
fn room_name(router: &Router, typed: &str) -> Result<String, AdminError> {
    let (local, domain) = typed
        .split_once('@')
        .map_or((typed, None), |(local, domain)| {
            (local, Some(domain.to_ascii_lowercase()))
        });
    let local = localpart("name", local).map_err(|error| {
        error.with_fix(
            "use letters, digits, dots, hyphens and underscores; the room's title can be any text",
        )
    })?;
    match domain.filter(|it| {
        router
            .room_service()
            .is_none_or(|service| service.domain != *it)
    }) {
        None => Ok(local),
        Some(domain) if router.room_service_at(&domain).is_some() => {
            require_in_service(router, "name", &domain)?;
            Ok(format!("{local}@{domain}"))
        }
        Some(domain) => Err(unknown_room_service(router, "name", &domain)),
    }
}

/// The normalised name of an existing room.
pub(super) fn known_room(router: &Router, name: &str) -> Result<String, AdminError> {
    let known = room_name(router, name).ok();
    let known = known.filter(|name| router.room(name).is_some());
    known.ok_or_else(|| unknown_room(router, name))
}

fn unknown_room(router: &Router, name: &str) -> AdminError {
    // Applications often ask for missing rooms, and comparing all names would stall the node.
    let known: Vec<String> = match router.room_count() {
        ..=2000 => router.rooms().map(|(known, _)| known.to_owned()).collect(),
        _ => Vec::new(),
    };
    let fix = instead(name, known.iter().map(String::as_str), "xmpp room list");
    AdminError::new(
        ErrorCode::UnknownRoom,
        format!("name: there is no room {name}"),
    )
    .with_fix(fix)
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
        Some(user) => Box::new(router.rooms_of_user(user, jid, STEP_ENTRIES).into_iter()),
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

/// A normalised bare address, which may be at another server.
pub(super) fn any_address(router: &Router, field: &str, text: &str) -> Result<Jid, AdminError> {
    bare(field, text, router.parse_jid(text).ok())
}

fn bare(field: &str, text: &str, address: Option<Jid>) -> Result<Jid, AdminError> {
    if let (None, Some((local, _))) = (&address, text.split_once('@')) {
        localpart(field, local)?;
    }

    address.filter(Jid::is_bare).ok_or_else(|| {
        let text = format!("{field}: {text:?} is not a bare JID (an address without a resource)");
        AdminError::invalid(text).with_fix("use an address such as focus@example.test")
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
