//! An administrator creates, changes or destroys a room, without a client.

use serde::{Deserialize, Serialize};

use super::admin::change_affiliation;
use super::defaults::{OpenIntent, set_open_intent};
use super::join::put_new_room;
use super::owner::{configure_room, destroy_on_request, end_rooms, rooms_of};
use super::removal::release_nicks;
use super::rights::Review;
use super::suspension::release;
use super::{
    Affiliation, MAX_SERVICES, Room, RoomExtras, RoomService, RoomSettings, ServicePolicy, Switch,
    Switches, THIS, Traits, find_room, granted, set_extras, set_switch, shares,
};
use crate::jid::Jid;
use crate::module::Event;
use crate::modules::erasure::{self, Target};
use crate::modules::incarnation;
use crate::router::{ConfigureError, Effects, Level, Priority, levels};
use crate::xml::element;

/// What an administrator wants of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomChange {
    /// The settings that the room must have at present; `None` if the room must be new.
    pub expected: Option<RoomSettings>,
    /// The room's settings from now on.
    pub settings: RoomSettings,
    /// Normalised bare addresses, and their affiliations from now on. Others keep theirs.
    pub affiliations: Vec<(String, Affiliation)>,
}

/// All that one command changes in a room. It converts into the oldest [`Command`] that can carry
/// it, so that it needs no higher level than its content does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomUpdate {
    /// The name of the room: its localpart, or outside the default service its JID.
    pub room: String,
    /// The room's settings and affiliations.
    pub change: RoomChange,
    /// The room's archive switch and the reasons of its bans.
    pub extras: RoomExtras,
    /// See [`Room::bookmark`]. `None` keeps it.
    pub bookmark: Option<bool>,
    /// The switches that change.
    pub switches: Switches,
}

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Creates or changes a room.
    Put {
        /// The name of the room: its localpart, or outside the default service its JID.
        room: String,
        /// What the room gets.
        change: RoomChange,
    },
    /// Adds a service, or changes the one that has this domain. Rooms of tenants end if the
    /// wildcard changes.
    PutService(Box<RoomService>, ServicePolicy),
    /// Ends a service and all of its rooms.
    RemoveService(String),
    /// [`Self::Put`] with more settings.
    PutWithExtras {
        /// The name of the room.
        room: String,
        /// What the room gets.
        change: RoomChange,
        /// What the room gets in addition.
        extras: RoomExtras,
    },
    /// [`Self::PutService`], which also sets whether new rooms are archived.
    PutServiceWithArchive(Box<RoomService>, ServicePolicy, bool),
    /// [`Self::PutWithExtras`] with one more setting.
    PutWithBookmark {
        /// The name of the room.
        room: String,
        /// What the room gets.
        change: RoomChange,
        /// What the room gets in addition.
        extras: RoomExtras,
        /// See [`Room::bookmark`].
        bookmark: bool,
    },
    /// [`Self::PutWithBookmark`] with one more setting.
    PutWithReadOnly {
        /// The name of the room.
        room: String,
        /// What the room gets.
        change: RoomChange,
        /// What the room gets in addition.
        extras: RoomExtras,
        /// See [`Room::bookmark`]. `None` keeps it.
        bookmark: Option<bool>,
        /// See [`Room::is_read_only`].
        read_only: bool,
    },
    /// Records that the room with this name is open on purpose.
    KeepOpen(String),
    /// Creates or changes a room. The variants that begin with `Put` carry less of this.
    Update(Box<RoomUpdate>),
}

levels!(Command {
    Put => Level::ROOM_ADMINISTRATION,
    PutService | RemoveService => Level::ROOM_SERVICES,
    PutWithExtras | PutServiceWithArchive => Level::ROOM_ARCHIVE_SWITCH,
    PutWithBookmark => Level::GROUP_ROOMS,
    PutWithReadOnly => Level::READ_ONLY_ROOMS,
    KeepOpen => Level::ROOM_OPENNESS,
    Update(update) => update.switches.level(),
});

impl From<RoomUpdate> for Command {
    fn from(update: RoomUpdate) -> Self {
        if update.switches.keys().any(|it| *it != Switch::ReadOnly) {
            return Self::Update(update.into());
        }

        let RoomUpdate {
            room,
            change,
            extras,
            bookmark,
            switches,
        } = update;
        match (switches.get(&Switch::ReadOnly), bookmark) {
            (Some(&read_only), _) => Self::PutWithReadOnly {
                room,
                change,
                extras,
                bookmark,
                read_only,
            },
            (None, Some(bookmark)) => Self::PutWithBookmark {
                room,
                change,
                extras,
                bookmark,
            },
            (None, None) if extras == RoomExtras::default() => Self::Put { room, change },
            (None, None) => Self::PutWithExtras {
                room,
                change,
                extras,
            },
        }
    }
}

pub(super) fn execute(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
    let frozen = |room, change, extras, bookmark, read_only: Option<bool>| RoomUpdate {
        room,
        change,
        extras,
        bookmark,
        switches: Switches::from_iter(read_only.map(|it| (Switch::ReadOnly, it))),
    };

    let update = match command {
        Command::Update(update) => *update,
        Command::Put { room, change } => frozen(room, change, RoomExtras::default(), None, None),
        Command::PutWithExtras {
            room,
            change,
            extras,
        } => frozen(room, change, extras, None, None),
        Command::PutWithBookmark {
            room,
            change,
            extras,
            bookmark,
        } => frozen(room, change, extras, Some(bookmark), None),
        Command::PutWithReadOnly {
            room,
            change,
            extras,
            bookmark,
            read_only,
        } => frozen(room, change, extras, bookmark, Some(read_only)),
        Command::PutService(service, policy) => {
            return put_service(cx, RoomService { policy, ..*service }, None);
        }
        Command::PutServiceWithArchive(service, policy, archived) => {
            return put_service(cx, RoomService { policy, ..*service }, Some(archived));
        }
        Command::RemoveService(domain) => return remove_service(cx, &domain),
        Command::KeepOpen(room) => {
            if let Some(room) = cx.room_jid(&room).as_ref().and_then(Jid::entity) {
                set_open_intent(cx, room, OpenIntent::Chosen);
            }
            return Ok(());
        }
    };
    administer(cx, &update)
}

/// Says where the default service is from now on. Its rooms end if that changes.
pub(crate) fn serve(
    cx: &mut Effects<'_>,
    mut service: Option<RoomService>,
) -> Result<(), ConfigureError> {
    if let Some(new) = service
        .as_ref()
        .filter(|_| cx.level() >= Level::DEFAULT_ROOM_SERVICE)
    {
        if cx.is_service_of_former_tenant(&new.domain) {
            return Err(ConfigureError::InUse);
        }
        make_default(cx, &new.domain);
    }
    let domain = service.as_ref().map(|service| service.domain.as_str());
    let old = cx.state(THIS).service.as_ref();
    if let Some(domain) = domain.filter(|it| cx.state(THIS).domain() != Some(it))
        && cx.is_domain_taken(domain)
    {
        return Err(ConfigureError::Exists);
    }
    match (service.as_mut(), old) {
        // Occupant ids stay the same as long as the domain does.
        (Some(new), Some(old)) if new.domain == old.domain => {
            (new.salt, new.policy) = (old.salt, old.policy.clone());
            new.unarchived = old.unarchived;
            store_service(cx, new.clone());
            return Ok(());
        }
        (_, Some(old)) => end_rooms(cx, &old.clone(), None),
        (_, None) => {}
    }
    cx.change_state(THIS, |rooms| rooms.service = service);
    Ok(())
}

/// Makes another service the default one, with its rooms, if there is no default or that service is
/// out of service.
fn make_default(cx: &mut Effects<'_>, domain: &str) {
    let rooms = cx.state(THIS);
    let is_free = rooms.service.is_none() || erasure::is_suspended(cx, domain);
    if !is_free || !rooms.further.contains_key(domain) {
        return;
    }
    if let Some(old) = rooms.service.clone() {
        end_rooms(cx, &old, None);
    }
    cx.change_state(THIS, |rooms| rooms.make_default(domain));
    erasure::cancel(cx, &Target::RoomService(domain.to_owned()));
}

fn put_service(
    cx: &mut Effects<'_>,
    mut new: RoomService,
    archived: Option<bool>,
) -> Result<(), ConfigureError> {
    if cx.is_service_of_former_tenant(&new.domain) {
        return Err(ConfigureError::InUse);
    }

    let rooms = cx.state(THIS);
    let old = rooms.services().find(|it| it.domain == new.domain).cloned();
    let mut others = rooms.services().filter(|it| it.domain != new.domain);
    let overlaps = |other: &RoomService| match (&new.policy.wildcard, &other.policy.wildcard) {
        (Some(one), Some(other)) => {
            let (one, other): (Vec<&str>, Vec<&str>) =
                (one.split('.').collect(), other.split('.').collect());
            one.len() == other.len()
                && one
                    .iter()
                    .zip(other)
                    .all(|(one, other)| *one == other || [*one, other].contains(&"*"))
        }
        _ => false,
    };
    if old.is_none() && cx.is_domain_taken(&new.domain)
        || cx.taken_domains().any(|it| new.tenant(it).is_some())
        || others.any(overlaps)
    {
        return Err(ConfigureError::Exists);
    }
    drop(others);
    match old {
        Some(old) => {
            (new.salt, new.unarchived) = (old.salt, old.unarchived);
            end_rooms(cx, &old, Some(&new));
        }
        None if rooms.further.len() >= MAX_SERVICES => return Err(ConfigureError::Full),
        None => {}
    }
    if let Some(archived) = archived {
        new.unarchived = !archived;
    }

    erasure::cancel(cx, &Target::RoomService(new.domain.clone()));
    store_service(cx, new);
    Ok(())
}

/// Adds or replaces a service, and applies its lists to the occupants of its rooms.
pub(super) fn store_service(cx: &mut Effects<'_>, new: RoomService) {
    let old = cx.room_services().find(|it| it.domain == new.domain);
    let old =
        old.filter(|it| (&it.owners, &it.policy.senders) != (&new.owners, &new.policy.senders));
    let mut reviews = Vec::new();
    if cx.level() >= Level::OCCUPANT_REVIEW
        && let Some(old) = old.cloned()
    {
        let rights = |service: &RoomService, jid: &Jid| {
            (service.admits(jid), service.is_owner(jid.bare_str()))
        };
        for room in rooms_of(cx, &new, None).iter().filter_map(Jid::entity) {
            cx.emit(Event::Withdrawn(room));
            cx.emit(Event::ServiceListsChanging(room));
            reviews.push(Review::begin(cx, room, |it| {
                rights(&old, it) != rights(&new, it)
            }));
        }
        release_nicks(cx, &old, &new);
    }

    cx.change_state(THIS, |rooms| match rooms.domain() == Some(&new.domain) {
        true => rooms.service = Some(new),
        false => drop(rooms.further.insert(new.domain.clone(), new)),
    });
    for review in reviews {
        review.finish(cx, None, ("", ""));
    }
}

pub(super) fn remove_service(cx: &mut Effects<'_>, domain: &str) -> Result<(), ConfigureError> {
    if cx.state(THIS).domain() == Some(domain) {
        return serve(cx, None);
    }
    let old = cx.state(THIS).further.get(domain).cloned();
    end_rooms(cx, &old.ok_or(ConfigureError::Unknown)?, None);
    cx.change_state(THIS, |rooms| rooms.further.remove(domain));
    release(cx, domain);
    erasure::forget(cx, &Target::RoomService(domain.to_owned()));
    Ok(())
}

/// Makes the whole change, or nothing. Occupants are told as if an owner had made it.
pub(super) fn put_room(
    cx: &mut Effects<'_>,
    named: &str,
    change: &RoomChange,
) -> Result<(), ConfigureError> {
    let jid = cx.state(THIS).jid_named(named);
    let name = jid
        .as_ref()
        .and_then(Jid::entity)
        .ok_or(ConfigureError::Unknown)?;
    let mut after = match (find_room(cx, name), &change.expected) {
        (None, None) if cx.room_count() >= cx.room_capacity() => {
            return Err(ConfigureError::Full);
        }
        (None, None) if cx.confusable_room(named).is_some() => {
            return Err(ConfigureError::Confusable);
        }
        (None, None) => Room::default(),
        (None, Some(_)) => return Err(ConfigureError::Unknown),
        (Some(_), None) => return Err(ConfigureError::Exists),
        (Some(room), Some(expected)) if room.settings == *expected => Room {
            settings: expected.clone(),
            ..room.excerpt(change.affiliations.iter().map(|(address, _)| address))
        },
        (Some(_), Some(_)) => return Err(ConfigureError::Changed),
    };
    let before = change.expected.as_ref().map_or(0, |_| after.bytes());
    let old = std::mem::replace(&mut after.settings, change.settings.clone());
    for (address, new) in &change.affiliations {
        after.affiliate(address, *new);
    }
    let grows = after.bytes() > before;
    // An address can move to a full list without making the room larger.
    let may_overfill = grows || cx.level() >= Level::COMMON_ROOMS;
    if may_overfill && cx.exceeds_affiliations(named, &change.affiliations) {
        return Err(ConfigureError::Full);
    }

    // A new room always grows.
    if grows {
        let priority = priority(cx.level(), change);
        let payer = shares::claim_by_command(cx, name, after.bytes() - before, priority)?;
        if change.expected.is_none() {
            put_new_room(cx, name, Traits::default(), payer);
        }
    }
    // New members must not be removed when the room becomes members-only.
    for (address, new) in &change.affiliations {
        let owns_all = cx.state(THIS).owns_all(name, address);
        if owns_all && cx.level() >= Level::LISTED_SERVICE_OWNERS {
            // The entry applies only once the ownership ends, so the occupants are not told.
            shares::set_affiliation(cx, name, address, *new);
        } else if !owns_all && cx.state(THIS).affiliation(name, address) != *new {
            change_affiliation(cx, name, address, *new, ("", ""));
        } else if find_room(cx, name).is_some_and(|it| {
            it.extras.unreviewed.contains_key(address) || it.is_group_member(address)
        }) {
            // Naming a member again confirms the membership.
            shares::set_affiliation(cx, name, address, Affiliation::Member);
        }
    }
    configure_room(cx, name, &old, change.settings.clone(), "");
    if find_room(cx, name).is_none() {
        incarnation::request_scrubbing(cx);
    }
    Ok(())
}

/// A change that only bans may use the reserve of the budget, like the ban of a client.
fn priority(level: Level, change: &RoomChange) -> Priority {
    let only_bans = change.expected.as_ref() == Some(&change.settings)
        && change
            .affiliations
            .iter()
            .all(|it| it.1 <= Affiliation::None);
    match only_bans && level >= Level::COMMON_ROOMS {
        true => Priority::Essential,
        false => Priority::Normal,
    }
}

/// [`put_room`] for an administrator. Unlike an import, it tells new members of the room.
fn administer(cx: &mut Effects<'_>, update: &RoomUpdate) -> Result<(), ConfigureError> {
    let (named, change) = (&update.room, &update.change);
    let newcomers = granted::newcomers(cx.room(named), change);
    put_room(cx, named, change)?;

    if let Some(room) = cx.room_jid(named).as_ref().and_then(Jid::entity) {
        if change.expected.is_none() && !cx.is_conference_service(room.domain()) {
            set_open_intent(cx, room, OpenIntent::Undecided);
        }
        set_extras(cx, room, &update.extras);
        granted::welcome(cx, room, newcomers, update.bookmark);
        for (switch, is_on) in &update.switches {
            set_switch(cx, room, *switch, *is_on);
        }
    }
    Ok(())
}

/// Destroys a room for an administrator, which is an erasure.
pub(crate) fn destroy(cx: &mut Effects<'_>, named: &str) -> Result<(), ConfigureError> {
    let jid = cx.state(THIS).jid_named(named);
    let room = jid.as_ref().and_then(Jid::entity);
    if let Some(room) = room.filter(|it| find_room(cx, *it).is_some()) {
        cx.emit(Event::RoomRemoving(room));
    }
    retire_room(cx, named)
}

/// Destroys a room, without keeping an import from bringing it back.
pub(crate) fn retire_room(cx: &mut Effects<'_>, named: &str) -> Result<(), ConfigureError> {
    let jid = cx.state(THIS).jid_named(named);
    let room = jid
        .as_ref()
        .and_then(Jid::entity)
        .filter(|it| find_room(cx, *it).is_some());
    let room = room.ok_or(ConfigureError::Unknown)?;
    destroy_on_request(cx, room, element("destroy").empty(), None);
    incarnation::request_scrubbing(cx);
    Ok(())
}
