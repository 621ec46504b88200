//! The request that lists who can read which room. Any member fulfils it.

pub(super) mod changes;

use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::muc::{AdmissionReason, Affiliation, Room};
use xmpp_core::modules::{accounts, erasure, groups, shared_roster};
use xmpp_core::router::{Router, User};
use xmpp_node_api::admin::{
    AccessGroup, AccessPage, AccessReason, AdminError, MAX_PAGE, RoomAccess, Search,
};

use super::groups::of_field;
use super::groups::sources::group_authority;
use super::paging::{Entries, Filter, page, users_after};
use super::rooms::known_room;
use super::state::Reader;
use super::users::lists::show_user;

pub(super) async fn list_access(
    state: &Reader,
    user: Option<&str>,
    room: Option<&str>,
    after: Option<String>,
) -> Result<AccessPage, AdminError> {
    let user = match user {
        Some(name) => Some(
            show_user(state, name)
                .await
                .map_err(|it| of_field("user", it))?
                .jid,
        ),
        None => None,
    };
    let room = room.map(|it| known_room(&state.router(), it)).transpose();
    let room = room.map_err(|it| of_field("room", it))?;
    let room = room.and_then(|it| state.router().room_jid(&it));
    let filter = Filter::of(&Search {
        after,
        limit: Some(MAX_PAGE),
        ..Search::default()
    });

    let user = user.as_deref().and_then(BareJid::of);
    let room = room.as_ref().and_then(Jid::entity);
    let (access, next) = match (user, room) {
        (Some(user), Some(room)) => {
            let found = explained_access(state, &state.router(), room, user);
            (found.into_iter().collect(), None)
        }
        (Some(user), None) => {
            let take = |router: &Router, room: BareJid<'_>, _: &Room| {
                explained_access(state, router, room, user)
            };
            page(state, &filter, rooms_after, take).await
        }
        (None, Some(room)) => {
            let take = |router: &Router, user: BareJid<'_>, account: &User| {
                explained_access(state, router, room, user).filter(|_| !account.is_temporary())
            };
            page(state, &filter, users_after, take).await
        }
        (None, None) => {
            let text = "user: is required if room is omitted";
            return Err(AdminError::invalid(text));
        }
    };
    Ok(AccessPage { access, next })
}

/// An access, with the sources of the user's memberships in its groups.
fn explained_access(
    state: &Reader,
    router: &Router,
    room: BareJid<'_>,
    user: BareJid<'_>,
) -> Option<RoomAccess> {
    let mut access = access_to(router, room, user)?;
    for group in &mut access.groups {
        let authority = group_authority(state.domains(), router, user.domain());
        group.sources = authority.shown_sources(router, user.as_str(), &group.name);
    }
    Some(access)
}

fn access_to(router: &Router, room: BareJid<'_>, user: BareJid<'_>) -> Option<RoomAccess> {
    let admission_reasons = router.admission_reasons(room, user);
    if admission_reasons.is_empty() || erasure::is_suspended(router, room.domain()) {
        return None;
    }

    let access = RoomAccess {
        user: user.to_string(),
        room: room.to_string(),
        groups: giving_groups(router, room, user),
        reasons: admission_reasons.into_iter().filter_map(reason).collect(),
        disabled: accounts::account(router, user.as_str()).is_some_and(|it| it.disabled.is_some()),
        password: router
            .room(room.as_str())
            .is_some_and(|it| !it.settings.password.is_empty()),
    };
    // Otherwise only the membership from a former group is left, which the backlog is ending.
    (!access.groups.is_empty() || !access.reasons.is_empty()).then_some(access)
}

fn giving_groups(router: &Router, room: BareJid<'_>, user: BareJid<'_>) -> Vec<AccessGroup> {
    let common = groups::common_group(router, user);
    let is_in = |name: &str| {
        common == Some(name) || shared_roster::groups_of(router, user.as_str()).any(|it| it == name)
    };

    groups::of_room(router, room.as_str())
        .into_iter()
        .filter(|(domain, name)| *domain == user.domain() && is_in(name))
        .map(|(domain, name)| AccessGroup {
            name: name.to_owned(),
            everyone: groups::everyone(router, domain) == Some(name),
            sources: Vec::new(),
        })
        .collect()
}

const fn reason(admission_reason: AdmissionReason) -> Option<AccessReason> {
    Some(match admission_reason {
        AdmissionReason::ServiceOwner => AccessReason::ServiceOwner,
        AdmissionReason::Personal(Affiliation::Owner) => AccessReason::Owner,
        AdmissionReason::Personal(Affiliation::Admin) => AccessReason::Admin,
        AdmissionReason::Personal(_) => AccessReason::Member,
        AdmissionReason::Domain => AccessReason::Domain,
        AdmissionReason::Open => AccessReason::Open,
        AdmissionReason::Group => return None,
    })
}

fn rooms_after<'a>(router: &'a Router, jid: &str) -> Entries<'a, Room> {
    Box::new(router.rooms_after(jid))
}
