//! Requests that show groups. Any member fulfils them.

pub(super) mod changes;
mod effects;
pub(super) mod sources;
pub(super) mod warnings;

use super::rooms::privacy::is_open;
use xmpp_admin::nearest::instead;
use xmpp_core::jid::Jid;
use xmpp_core::modules::muc::Affiliation;
use xmpp_core::modules::shared_roster;
use xmpp_core::modules::{groups, reach};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{
    AdminError, ErrorCode, Group, GroupDetails, GroupDirectory, GroupMember, GroupRoom,
};
use xmpp_rules::limits::MAX_GROUP_MEMBERS;

use self::sources::{Authority, group_authority};
use super::state::Reader;
use super::users::invitations::local_domain;

pub(super) fn list_groups(state: &Reader) -> Vec<Group> {
    let router = state.router();
    let names = groups::names(&router);
    let mut similar = warnings::of_existing(&names);
    let shown = |&(domain, name)| Group {
        similar: similar.remove(&(domain, name)),
        ..summary(
            &router,
            &group_authority(state.domains(), &router, domain),
            domain,
            name,
        )
    };
    names.iter().map(shown).collect()
}

pub(super) fn show_group(
    state: &Reader,
    name: &str,
    domain: Option<&str>,
) -> Result<GroupDetails, AdminError> {
    let domain = group_domain(state, domain)?;
    let router = state.router();
    let authority = group_authority(state.domains(), &router, &domain);
    if !groups::exists(&router, &domain, name) {
        let all = groups::names(&router);
        let known = all.iter().filter(|it| it.0 == domain).map(|it| it.1);
        let text = format!("name: there is no group {name} in {domain}");
        return Err(AdminError::new(ErrorCode::NotFound, text).with_fix(instead(
            xmpp_rules::similar::twin(name, known.clone()).unwrap_or(name),
            known,
            "xmpp group list",
        )));
    }

    let group = summary(&router, &authority, &domain, name);
    let member = |jid: &String| {
        let own = shared_roster::membership(&router, jid)
            .cloned()
            .unwrap_or_default();
        let missing = group
            .rooms
            .iter()
            .filter(|it| groups::unserved(&router, &it.jid, jid));
        let bans = |room: &&GroupRoom| router.affiliation(&room.jid, jid) == Affiliation::Outcast;
        let banned = group.rooms.iter().filter(bans);
        GroupMember {
            jid: jid.clone(),
            automatic: own.groups.iter().all(|it| it != name),
            display_name: own.name,
            directory: authority.sets(&router, jid, name),
            sources: authority.shown_sources(&router, jid, name),
            banned_in: banned.map(|it| it.jid.clone()).collect(),
            missing_rooms: missing.map(|it| it.jid.clone()).collect(),
        }
    };

    // Users beyond the contacts of a full group appear only if they lack one of its rooms.
    let is_shown = |jid: &&String| {
        shared_roster::groups_of(&router, jid).any(|it| it == name)
            || group
                .rooms
                .iter()
                .any(|it| groups::unserved(&router, &it.jid, jid))
    };
    let members = groups::users_of(&router, &domain, name)
        .iter()
        .filter(is_shown)
        .map(member)
        .collect();
    Ok(GroupDetails { group, members })
}

fn group_domain(state: &Reader, typed: Option<&str>) -> Result<String, AdminError> {
    let domain = local_domain(state, typed.unwrap_or_else(|| state.first_domain()));
    Ok(domain.map_err(|it| of_field("domain", it))?.to_string())
}

fn summary(router: &Router, authority: &Authority<'_>, domain: &str, name: &str) -> Group {
    let everyone = groups::everyone(router, domain) == Some(name);
    let size = shared_roster::members_of(router, domain, name).len();
    let left_out = match everyone && size >= MAX_GROUP_MEMBERS {
        true => groups::eligible_users(router, domain)
            .filter(|it| !shared_roster::has_capacity(router, it, name))
            .count(),
        false => 0,
    };

    let room = |jid: &Jid| {
        let is_default = router
            .room_service()
            .is_some_and(|it| it.domain == jid.domain());
        let name = jid
            .local()
            .filter(|_| is_default)
            .unwrap_or_else(|| jid.as_str());
        GroupRoom {
            name: name.to_owned(),
            jid: jid.to_string(),
            title: router
                .room(name)
                .map(|it| it.settings.name.clone())
                .unwrap_or_default(),
            unreachable: reach::crosses(router, domain, jid.as_str()),
            open: is_open(router, jid.as_str()),
        }
    };
    Group {
        name: name.to_owned(),
        domain: domain.to_owned(),
        everyone,
        directory: groups::identity(router, domain, name).map(|it| GroupDirectory {
            source: sources::shown(it.source),
            id: it.id.clone(),
            abandoned: groups::is_abandoned(router, domain, name),
        }),
        listed: groups::is_listed(router, domain, name),
        former_members: (!everyone)
            .then(|| authority.former_members(router, name))
            .filter(|it| *it > 0),
        similar: None,
        size: size as u64,
        left_out: left_out as u64,
        rooms: groups::rooms_of(router, domain, name)
            .iter()
            .map(room)
            .collect(),
    }
}

/// Makes the error of a look-up name the field of this request.
pub(super) fn of_field(field: &str, mut error: AdminError) -> AdminError {
    if let Some(rest) = error.message.strip_prefix("name: ") {
        error.message = format!("{field}: {rest}");
    }
    error
}
