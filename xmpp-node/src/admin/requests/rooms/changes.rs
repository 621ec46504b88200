//! Requests that create or change a chat room.

use xmpp_base::runtime::managed;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::muc::{self, Affiliation, RoomChange, RoomExtras, RoomUpdate};
use xmpp_core::modules::reach;
use xmpp_core::router::{ConfigureError, Level, Router};
use xmpp_node_api::admin::{
    AdminError, AffiliationName, Affiliations, ErrorCode, RoomChanged, RoomSettings,
};
use xmpp_node_api::shell::word;
use xmpp_transfer::rooms::switches;
pub(super) use xmpp_transfer::rooms::{affiliation, changed};

use super::privacy::{
    default_to_private, is_conference, is_for_everybody, is_for_members, is_open, keep_open,
};
use super::{any_address, room_name, unknown_room};
use crate::admin::requests::access::changes::{Affected, Watch, access_changes, watch};
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::{Reader, Writer};

/// How often a change is made again because an owner has changed the room meanwhile.
const MAX_ATTEMPTS: usize = 3;

/// Creates a room for an application or, without one, for an administrator.
pub(crate) async fn create_room(
    state: &Writer,
    name: &str,
    mut settings: RoomSettings,
    affiliations: &Affiliations,
    bookmark: Option<bool>,
    caller: Option<&Application>,
) -> Result<RoomChanged, AdminError> {
    let room = room_name(&state.router(), name)?;
    let of_caller = caller.map(|it| applications::has_private_rooms(&state.router(), &it.name));
    // Participants enter a conference by its link, and are no members.
    let is_private = of_caller == Some(true) && !is_conference(&state.router(), &room)
        || of_caller != Some(false) && is_for_members(&settings, affiliations);
    if is_private {
        default_to_private(&mut settings);
    }

    let watch = watch_room(state, &room, &settings, affiliations, caller);
    let created = put_room(state, name, true, &settings, affiliations, bookmark);
    let named = created.await.map_err(|error| {
        let router = state.router();
        let exists = error.code == ErrorCode::Conflict && router.room(name).is_some();
        match (caller, router.room_creator(name)) {
            _ if !exists => error,
            (None, None) => error,
            (None, Some(creator)) => error.with_fix(format!(
                "{creator} has created it. To take it over, run `xmpp room set {name}`, which \
                 names who keeps access",
                name = word(name)
            )),
            (Some(_), Some(_)) => taken_by_user(name, of_caller == Some(true)),
            (Some(_), None) => {
                error.with_fix("change the room with set_room, or choose another name")
            }
        }
    })?;
    if is_for_everybody(&settings) || of_caller == Some(false) {
        keep_open(state, &room).await?;
    }

    let excluded = excluded_members(&state.router(), &room, &named);
    let mut consequences = access_changes(state, watch).await;
    for change in &mut consequences.access {
        change.created_open = is_open(&state.router(), &room);
    }
    Ok(RoomChanged {
        excluded,
        consequences,
        ..RoomChanged::default()
    })
}

/// Watches a room, unless the change cannot concern access to it.
pub(super) fn watch_room(
    state: &Reader,
    room: &str,
    settings: &RoomSettings,
    affiliations: &Affiliations,
    caller: Option<&Application>,
) -> Watch {
    let mut affected = Affected::default();
    let router = state.router();
    if settings.members_only.is_some() || settings.password.is_some() || !affiliations.is_empty() {
        affected
            .rooms
            .extend(router.room_jid(room).map(|it| it.to_string()));
    }
    for (typed, wanted) in affiliations {
        let address = router.parse_jid(typed).ok().map(|it| it.to_string());
        if affiliation(*wanted) < Affiliation::Member {
            affected.removed.extend(address.clone());
        }
        affected.named.extend(address);
    }
    let names_domain = affected.named.iter().any(|it| !it.contains('@'));
    affected.sets_password = settings.password.is_some();
    affected.has_backlog = settings.members_only.is_some() || names_domain;

    drop(router);
    watch(state, affected, caller)
}

/// The affiliates among these whom a closed domain keeps out of a room.
pub(super) fn excluded_members(
    router: &Router,
    room: &str,
    named: &[(String, Affiliation)],
) -> Vec<String> {
    let Some(room) = router.room_jid(room) else {
        return Vec::new();
    };

    named
        .iter()
        .filter(|(jid, it)| {
            *it >= Affiliation::Member && reach::separates(router, jid, room.as_str())
        })
        .map(|(jid, _)| jid.clone())
        .collect()
}

/// Changes a room, or creates it if `new` is set. Returns the normalised affiliations.
pub(super) async fn put_room(
    state: &Writer,
    name: &str,
    new: bool,
    settings: &RoomSettings,
    affiliations: &Affiliations,
    bookmark: Option<bool>,
) -> Result<Vec<(String, Affiliation)>, AdminError> {
    let room = room_name(&state.router(), name)?;
    let mut attempts = 1..=MAX_ATTEMPTS;
    loop {
        let mut change = room_change(&state.router(), &room, new, settings, affiliations)?;
        let listed = change.affiliations.clone();
        // The membership would return at once, but the member would be removed from the room.
        change.affiliations.retain(|(address, it)| {
            *it != Affiliation::None || !is_group_member(&state.router(), &room, address)
        });
        let command = room_command(&state.router(), room.clone(), change, settings, bookmark);
        let refused = match state.propose(&command.into()).await {
            Ok(()) => return Ok(listed),
            Err(Refused(refused)) => refused,
            Err(error) => return Err(error.into()),
        };
        return Err(match refused {
            ConfigureError::Changed if attempts.next().is_some() => continue,
            ConfigureError::Exists => {
                AdminError::conflict(format!("name: room {room} already exists")).with_fix(format!(
                    "to change the room, run `xmpp room set {room}`",
                    room = word(&room)
                ))
            }
            ConfigureError::Confusable => confusable_room(&state.router(), &room),
            ConfigureError::Unknown => unknown_room(&state.router(), &room),
            ConfigureError::Full => room_limit(&state.router(), &room, &listed).at_limit(),
            other => Refused(other).into(),
        });
    }
}

/// Whether an address is a member of a room only because of a group.
pub(super) fn is_group_member(router: &Router, room: &str, address: &str) -> bool {
    let room = router.room(room);
    room.is_some_and(|it| it.is_group_member(address))
}

/// Names the limit that a change of a room has reached.
fn room_limit(router: &Router, room: &str, listed: &[(String, Affiliation)]) -> AdminError {
    if router.exceeds_affiliations(room, listed) {
        let text = format!(
            "affiliations: room {room} can have 1000 affiliations, of 128 KiB together; from cluster level 8 on, \
             it can have as many bans besides, and members from groups do not count"
        );
        return AdminError::conflict(text)
            .with_fix("set unused affiliations to `none`, or add members through a group");
    }

    let max = router.room_capacity();
    let is_too_many = router.room(room).is_none() && router.room_count() >= max;
    let text = match is_too_many {
        true => format!("name: the cluster has the maximum of {max} rooms"),
        false => "name: the storage budget for rooms is used up".to_owned(),
    };
    let fix = match is_too_many && router.level() < Level::MANY_ROOMS {
        true => "raise the cluster level to 8, or the expected number of users".to_owned(),
        false => managed::either(
            "raise the budget with `xmpp cluster limits --budget muc=SIZE`",
            "raise spec.limits.budgets.muc of XmppCluster <cluster>",
        ),
    };
    AdminError::conflict(text).with_fix(fix + ", or destroy rooms whose history you no longer need")
}

/// The command for a change, and the level that it needs.
fn room_command(
    router: &Router,
    room: String,
    change: RoomChange,
    settings: &RoomSettings,
    bookmark: Option<bool>,
) -> muc::Command {
    muc::Command::from(RoomUpdate {
        room,
        change,
        extras: RoomExtras {
            archived: archive_switch(router, settings),
            ..RoomExtras::default()
        },
        bookmark,
        switches: switches(settings, router.level()),
    })
}

/// The archive switch that a command must carry. Below its level, every room is archived
/// anyway.
pub(super) fn archive_switch(router: &Router, settings: &RoomSettings) -> Option<bool> {
    let has_switch = router.level() >= Level::ROOM_ARCHIVE_SWITCH;
    settings.archived.filter(|is_on| has_switch || !is_on)
}

fn confusable_room(router: &Router, name: &str) -> AdminError {
    let other = router.confusable_room(name);
    let other = other.map_or_else(|| "another room".to_owned(), |it| format!("the room {it}"));
    AdminError::conflict(format!("name: many apps cannot tell {name} from {other}"))
        .with_fix("choose another name")
}

fn room_change(
    router: &Router,
    name: &str,
    new: bool,
    settings: &RoomSettings,
    affiliations: &Affiliations,
) -> Result<RoomChange, AdminError> {
    let jid = router.room_jid(name);
    let Some(service) = jid.and_then(|it| router.room_service_at(it.domain())) else {
        let error = AdminError::conflict("chat rooms are disabled in this cluster");
        return Err(error.with_fix(managed::either(
            "enable chat rooms with `xmpp room serve`",
            "enable chat rooms with spec.rooms of XmppCluster <cluster>",
        )));
    };
    let room = router.room(name).filter(|_| !new);
    if room.is_none() && !new {
        return Err(unknown_room(router, name));
    }
    let expected = room.map(|room| room.settings.clone());
    let defaults = muc::RoomSettings {
        persistent: true,
        ..service.policy.defaults.clone()
    };
    let settings = changed(expected.clone().unwrap_or(defaults), settings);
    if !settings.persistent && room.is_none_or(|room| room.occupants.is_empty()) {
        let text = "settings.persistent: the room is empty, so it would be destroyed immediately";
        return Err(AdminError::invalid(text)
            .with_fix("keep the room persistent, or remove it with `xmpp room remove`"));
    }
    let mut changes: Vec<(String, Affiliation)> = Vec::new();
    for (typed, wanted) in affiliations {
        // An entry that is stored without being normalised can still be removed.
        let is_listed = room.is_some_and(|room| room.affiliations.contains_key(typed));
        let address = match is_listed && *wanted == AffiliationName::None {
            true => typed.clone(),
            false => any_address(router, "affiliations", typed)?.to_string(),
        };
        let invalid = |why: &str| AdminError::invalid(format!("affiliations: {address} {why}"));
        // `ann` is far more often a forgotten domain than the name of a host.
        if !is_listed && !typed.contains(['@', '.']) {
            return Err(
                invalid("has no `@`, so it would match an entire domain").with_fix(format!(
                    "to specify a user, write {address}@{}",
                    router.domain()
                )),
            );
        }
        if service.owners.contains(&address) && *wanted != AffiliationName::Owner {
            return Err(
                invalid("is an owner of all rooms").with_fix(managed::either(
                    "change the owners of all rooms with `xmpp room serve`",
                    "change the owners of all rooms in spec.rooms or spec.roomServices of \
                     XmppCluster <cluster>",
                )),
            );
        }
        if changes.iter().any(|(other, _)| *other == address) {
            return Err(invalid("is listed twice").with_fix("give each address one affiliation"));
        }
        changes.push((address, affiliation(*wanted)));
    }
    Ok(RoomChange {
        expected,
        settings,
        affiliations: changes,
    })
}

/// After a retry, back ends take `conflict` for their own success, and would post to this room.
fn taken_by_user(room: &str, is_private: bool) -> AdminError {
    let code = match is_private {
        true => ErrorCode::Forbidden,
        false => ErrorCode::Conflict,
    };
    let text = format!("name: room {room} already exists, because a user has created it");
    AdminError::new(code, text).with_fix(
        "that user can read along: choose another name, or call destroy_room first. An \
         administrator can restrict who creates rooms",
    )
}

/// All settings but the password.
pub(super) fn settings(of: &muc::RoomSettings, is_archived: bool) -> RoomSettings {
    RoomSettings {
        archived: Some(is_archived),
        ..xmpp_transfer::rooms::settings(of)
    }
}
