//! Requests that list, search and show users.

use xmpp_admin::nearest::instead;
use xmpp_base::system;
use xmpp_core::jid::BareJid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::last_activity::{self, Seen};
use xmpp_core::modules::pep::profile;
use xmpp_core::modules::{accounts, erasure, groups, shared_roster};
use xmpp_core::router::{self, Router};
use xmpp_core::scram::Hash;
use xmpp_node_api::admin::{
    AdminError, Device, DisabledBy, DisabledReason, ErrorCode, Only, Search, User, UserDetails,
    UserPage,
};
use xmpp_node_api::status::NodeId;
use xmpp_node_api::time::Timestamp;
use xmpp_replication::consensus::types::Member;

use super::user_name;
use crate::admin::requests::paging::{Filter, page, sees, users_after};
use crate::admin::requests::state::Reader;
use crate::auth::domains::address;

pub(crate) async fn list_users(state: &Reader) -> Vec<User> {
    let take = |router: &Router, jid: BareJid<'_>, user: &router::User| {
        (!user.is_temporary()).then(|| User {
            name: router.name_of(jid).to_owned(),
            jid: jid.to_string(),
            resources: user.sessions.keys().cloned().collect(),
            waiting: user.offline_messages(),
        })
    };
    page(state, &Filter::all(), users_after, take).await.0
}

pub(crate) async fn find_users(
    state: &Reader,
    search: &Search,
    caller: Option<&Application>,
) -> Result<UserPage, AdminError> {
    if search.member.is_some() {
        let text = "member: only find_rooms takes this field";
        return Err(AdminError::invalid(text).with_fix("show_room lists the members of a room"));
    }

    let filter = Filter::of(search);
    let members = state.members();
    let take = |router: &Router, jid: BareJid<'_>, user: &router::User| {
        let has_state = match search.only {
            None => true,
            Some(Only::Online) => !user.sessions.is_empty(),
            Some(Only::Disabled) => {
                accounts::account(router, jid.as_str()).is_some_and(|it| it.disabled.is_some())
            }
        };
        let texts = std::iter::once_with(|| {
            let name = shared_roster::membership(router, jid.as_str()).map(|it| &it.name);
            let own = shared_roster::groups_of(router, jid.as_str()).chain(name);
            own.map(String::as_str)
                .chain(groups::common_group(router, jid))
        });
        let texts = texts.flatten();
        let is_listed = !user.is_temporary() && sees(caller, router, jid.domain());
        (has_state && is_listed && filter.fits(jid, texts))
            .then(|| details(router, jid, user, &members))
    };
    let (users, next) = page(state, &filter, users_after, take).await;

    let router = state.router();
    let total = caller.map_or_else(|| router.lasting_users(), |it| it.user_count(&router)) as u64;
    Ok(UserPage { users, next, total })
}

pub(crate) async fn show_user_to(
    state: &Reader,
    name: &str,
    caller: Option<&Application>,
) -> Result<UserDetails, AdminError> {
    let mut user = show_user(state, name).await?;
    if caller.is_some() {
        // The roles name the room services of all domains.
        user.roles.clear();
    }
    Ok(user)
}

pub(crate) async fn show_user(state: &Reader, name: &str) -> Result<UserDetails, AdminError> {
    let name = user_name(state, name)?;
    let jid = address(&name, state.first_domain());
    let members = state.members();
    let found = {
        let router = state.router();
        let user = router.user(&name).filter(|it| !it.is_temporary());
        user.zip(BareJid::of(&jid)).map(|(user, jid)| UserDetails {
            roles: super::roles::of(&router, jid),
            ..details(&router, jid, user, &members)
        })
    };
    match found {
        Some(user) => Ok(user),
        None => Err(unknown_user(state, &name).await),
    }
}

/// The error for a name that no user has, with similar ones.
pub(super) async fn unknown_user(state: &Reader, name: &str) -> AdminError {
    let take = |router: &Router, jid: BareJid<'_>, user: &router::User| {
        (!user.is_temporary()).then(|| router.name_of(jid).to_owned())
    };
    let (known, _) = page(state, &Filter::all(), users_after, take).await;
    let typed = name.to_owned();
    let compare = move || instead(&typed, known.iter().map(String::as_str), "xmpp user list");
    let fix = system::spawn_blocking(compare).await.unwrap_or_default();
    AdminError::new(
        ErrorCode::UnknownUser,
        format!("name: there is no user {name}"),
    )
    .with_fix(fix)
}

fn details(
    router: &Router,
    jid: BareJid<'_>,
    user: &router::User,
    members: &[(u64, Member)],
) -> UserDetails {
    let account = accounts::account(router, jid.as_str())
        .cloned()
        .unwrap_or_default();
    let membership = shared_roster::membership(router, jid.as_str())
        .cloned()
        .unwrap_or_default();
    let member = |id: u64| {
        let found = members.iter().find(|(known, _)| *known == id);
        found.map_or_else(|| NodeId(id).to_string(), |(_, it)| it.name.clone())
    };
    let devices = user.sessions.iter().filter_map(|(resource, id)| {
        let session = router.session(*id)?;
        Some(Device {
            resource: resource.clone(),
            node: session.attached.map(|at| member(at.node)),
            since: Timestamp::from_unix_ms(session.since),
            queued: session.queue.len() as u64,
        })
    });
    let keys = [(Hash::Sha256, "SCRAM-SHA-256"), (Hash::Sha1, "SCRAM-SHA-1")].into_iter();
    let keys = keys.filter(|(hash, _)| {
        !user.credentials.sealed.is_empty() && account.missing_hash != Some(*hash)
    });
    let reasons = account.reasons().map(|by| match by {
        accounts::DisabledBy::Administrator => DisabledReason::Administrator,
        accounts::DisabledBy::Erasure => DisabledReason::Erasure,
        accounts::DisabledBy::Import => DisabledReason::Import,
        accounts::DisabledBy::Directory => DisabledReason::Directory,
    });
    let seen = last_activity::seen(router, jid);

    UserDetails {
        everyone_group: groups::common_group(router, jid).map(str::to_owned),
        name_reused: router.had_former_user(jid),
        incarnation: router.incarnation(jid).try_into().ok(),
        name: router.name_of(jid).to_owned(),
        jid: jid.to_string(),
        display_name: membership.name,
        nickname: profile::nickname(router, jid),
        avatar_hash: profile::avatar_hash(router, jid),
        available: seen == Some(Seen::Now),
        last_seen: match seen {
            Some(Seen::At(time)) => Some(Timestamp::from_unix_ms(time)),
            Some(Seen::Now) | None => None,
        },
        groups: membership.groups,
        disabled: account.disabled.map(|by| match by {
            accounts::DisabledBy::Directory => DisabledBy::Directory,
            accounts::DisabledBy::Administrator
            | accounts::DisabledBy::Erasure
            | accounts::DisabledBy::Import => DisabledBy::Administrator,
        }),
        disabled_reasons: reasons.collect(),
        roles: Vec::new(),
        erasure_due: erasure::schedule(router)
            .get(&erasure::Target::User(jid.to_jid()))
            .map(|it| Timestamp::from_unix_ms(it.due)),
        directory: account.subject.is_some(),
        keys: keys.map(|(_, name)| name.to_owned()).collect(),
        devices: devices.collect(),
        known_devices: super::devices::known(router, jid.as_str()),
        push: super::push::registrations(router, jid),
        waiting: user.offline_messages(),
    }
}
