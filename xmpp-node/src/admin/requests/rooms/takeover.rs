//! The request `set_room`, with which an administrator or an application can take over a room that
//! a user has created.

use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    AdminError, AffiliationName, Affiliations, RoomChanged, RoomSettings, Warning,
};

use super::changes::{affiliation, excluded_members, is_group_member, put_room, watch_room};
use super::privacy::{
    default_to_private, is_for_everybody, is_for_members, is_undecided, keep_open,
};
use super::{room_name, show_room};
use crate::admin::requests::access::changes::access_changes;
use crate::admin::requests::domains::require_unused;
use crate::admin::requests::state::Writer;

pub(crate) async fn set_room(
    state: &Writer,
    name: &str,
    mut settings: RoomSettings,
    affiliations: &Affiliations,
    bookmark: Option<bool>,
    caller: Option<&Application>,
) -> Result<RoomChanged, AdminError> {
    let room = room_name(&state.router(), name)?;
    let wants_privacy =
        caller.is_some_and(|it| applications::has_private_rooms(&state.router(), &it.name));
    let becomes_private = (caller.is_none() || wants_privacy)
        && is_undecided(&state.router(), &room)
        && is_for_members(&settings, affiliations);
    if becomes_private {
        default_to_private(&mut settings);
    }
    let becomes_persistent =
        settings.persistent.is_none() && closes_temporary_room(&state.router(), &room, &settings);
    if becomes_persistent {
        settings.persistent = Some(true);
    }

    let replaced = replaced_affiliations(&state.router(), &room, affiliations);
    let watch = watch_room(state, &room, &settings, affiliations, caller);
    let named = put_room(state, name, false, &settings, affiliations, bookmark);
    let named = named.await?;
    if is_for_everybody(&settings) {
        keep_open(state, &room).await?;
    }
    let excluded = excluded_members(&state.router(), &room, &named);

    // The room may have ended with the change.
    let is_takeover = wants_privacy || takes_over(&settings, affiliations);
    let details = is_takeover.then(|| show_room(&state.router(), &room, caller).ok());
    let is_named = |jid: &str| named.iter().any(|(it, _)| it == jid);
    let effects = details
        .flatten()
        .map(|it| RoomChanged::taking_over(&it, is_named));
    let effects = effects.unwrap_or_default();

    let mut consequences = access_changes(state, watch).await;
    consequences.warn(replaced);
    if caller.is_some() {
        // The comparison omits the users whom an application may not see.
        let staying = named.iter().filter(|(address, it)| {
            *it == Affiliation::None && is_group_member(&state.router(), &room, address)
        });
        consequences.warn(staying.map(|(address, _)| Warning {
            text: format!("{address} stays a member of the room through a group"),
            fix: None,
        }));
    }
    Ok(RoomChanged {
        consequences,
        excluded,
        persistent: becomes_persistent,
        private: becomes_private,
        temporary: effects.temporary && settings.persistent.is_none(),
        ..effects
    })
}

/// The warnings for those who seem to be added, but lose a rank or a ban by that.
fn replaced_affiliations(router: &Router, room: &str, wanted: &Affiliations) -> Vec<Warning> {
    let Some(listed) = router.room(room).map(|it| &it.affiliations) else {
        return Vec::new();
    };
    let owners = listed.values().filter(|it| **it == Affiliation::Owner);
    let has_one_owner =
        owners.count() == 1 && !wanted.values().any(|it| *it == AffiliationName::Owner);

    let warning = |(typed, new): (&String, &AffiliationName)| {
        let address = router.parse_jid(typed).ok()?.to_string();
        let new = Some(affiliation(*new)).filter(|it| *it >= Affiliation::Member)?;
        let before = match *listed.get(&address)? {
            Affiliation::Outcast => "banned",
            old if old <= new => return None,
            Affiliation::Owner if has_one_owner => "the only owner",
            Affiliation::Owner => "an owner",
            _ => "an admin",
        };
        let text = format!(
            "{address} was {before}, and becomes {} instead",
            new.as_str()
        );
        Some(Warning { text, fix: None })
    };
    wanted.iter().filter_map(warning).collect()
}

/// Whether a change makes a temporary room members-only. Conferences must end when they are
/// empty.
fn closes_temporary_room(router: &Router, name: &str, new: &RoomSettings) -> bool {
    let Some(old) = router.room(name).map(|it| &it.settings) else {
        return false;
    };

    let is_asked = new.members_only == Some(true) || new.public == Some(false);
    let is_members_only = new.members_only.unwrap_or(old.members_only);
    let jid = router.room_jid(name);
    let service = jid
        .filter(|_| is_asked && is_members_only && !old.persistent)
        .and_then(|it| Some(router.room_service_at(it.domain())?.domain.clone()));
    service.is_some_and(|it| require_unused(router, "name", &it).is_ok())
}

/// Whether a change is meant to decide who has the room.
fn takes_over(settings: &RoomSettings, affiliations: &Affiliations) -> bool {
    let password = settings.password.as_ref();
    settings.members_only == Some(true)
        || settings.read_only == Some(true)
        || password.is_some_and(|it| !it.expose().is_empty())
        || affiliations
            .values()
            .any(|it| *it == AffiliationName::Owner)
}
