//! Requests about invitations and password resets. A token leaves the node only in the response
//! that creates it.

use std::collections::BTreeSet;

use xmpp_base::security::sealing;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::{self, Application};
use xmpp_core::modules::invitations::{
    self, Command, DEFAULT_SECONDS, Invitation, Kind, MAX_ADMINISTRATOR_INVITATIONS, Maker,
    TokenHash,
};
use xmpp_core::modules::shared_roster::Membership;
use xmpp_core::router::{ConfigureError, Router};
use xmpp_node_api::admin::{
    AdminError, ErrorCode, InvitationKind, InvitationLink, RoomChanged, Secret, UserInvitation,
    UserInvitations, Warning,
};
use xmpp_node_api::shell::word;
use xmpp_node_api::time::Timestamp;

use super::changes::membership;
use super::lists::show_user;
use super::warnings::warnings_of_name;
use super::{confusable_name, exists, user_name};
use crate::admin::requests::access::changes::{Affected, access_changes, watch};
use crate::admin::requests::domains::unknown_domain;
use crate::admin::requests::erasure::require_in_service;
use crate::admin::requests::groups::changes::{require_admitted, require_capacity, suitable_rooms};
use crate::admin::requests::groups::warnings::of_memberships;
use crate::admin::requests::rooms::normalised;
use crate::admin::requests::rooms::privacy::{close_for_members, is_undecided};
use crate::admin::requests::self_service::require_multi_use;
use crate::admin::requests::state::ProposalError::Refused;
use crate::admin::requests::state::{Reader, Writer};
use crate::auth::domains::address;

/// The default lifetime of a reset in seconds. It is shorter than that of an invitation, since the
/// link opens an existing account.
const RESET_SECONDS: u32 = 86_400;

/// What a new user gets.
#[derive(Default, PartialEq)]
pub(in crate::admin::requests) struct Welcome {
    membership: Membership,
    rooms: Vec<Jid>,
}

pub(crate) fn invitee_welcome(
    router: &Router,
    display_name: Option<String>,
    groups: Vec<String>,
    rooms: &[String],
) -> Result<Welcome, AdminError> {
    Ok(Welcome {
        membership: membership(&display_name.unwrap_or_default(), groups)?,
        rooms: suitable_rooms(router, "rooms", rooms)?,
    })
}

pub(crate) async fn invite_user(
    state: &Writer,
    name: Option<&str>,
    domain: Option<&str>,
    seconds: Option<u32>,
    welcome: Welcome,
    uses: u32,
    caller: Option<&Application>,
) -> Result<InvitationLink, AdminError> {
    let first = state.first_domain();
    let (field, address) = match name {
        Some(name) => ("name", user_address(state, name)?),
        None => ("domain", local_domain(state, domain.unwrap_or(first))?),
    };
    if uses > 1 {
        require_multi_use(&state.router(), address.domain())?;
    }
    for group in &welcome.membership.groups {
        require_capacity(
            &state.router(),
            "groups",
            address.domain(),
            group,
            uses as usize,
        )?;
    }
    require_admitted(&state.router(), "rooms", &welcome.rooms, address.domain())?;

    let groups = &welcome.membership.groups;
    let mut warnings = warnings_of_name(state, address.as_str(), None, caller);
    warnings.extend(of_memberships(&state.router(), address.domain(), groups));

    let rooms = welcome.rooms.clone();
    let created = create_invitation(
        state,
        field,
        address,
        false,
        seconds.unwrap_or(DEFAULT_SECONDS),
        welcome,
        uses,
    );
    let mut link = created.await?;
    link.warnings.extend(warnings);
    link.warnings
        .extend(close_rooms(state, &rooms, caller).await?);
    Ok(link)
}

/// Makes the undecided rooms of an invitation private, as any other first member does.
async fn close_rooms(
    state: &Writer,
    rooms: &[Jid],
    caller: Option<&Application>,
) -> Result<Vec<Warning>, AdminError> {
    let wants_privacy =
        caller.is_none_or(|it| applications::has_private_rooms(&state.router(), &it.name));
    let mut closed = rooms.to_vec();
    closed.retain(|it| wants_privacy && is_undecided(&state.router(), it.as_str()));

    let affected = Affected {
        rooms: closed.iter().map(Jid::to_string).collect(),
        all_users: true,
        ..Affected::default()
    };
    let watch = watch(state, affected, caller);
    close_for_members(state, &closed).await?;

    let private = RoomChanged {
        private: true,
        ..RoomChanged::default()
    };
    let mut warnings = Vec::from_iter(closed.iter().flat_map(|it| private.warnings(it.as_str())));
    let losses = access_changes(state, watch).await.access_changes();
    warnings.extend(losses.into_iter().map(|text| Warning { text, fix: None }));
    Ok(warnings)
}

pub(crate) async fn reset_password(
    state: &Writer,
    name: &str,
    seconds: Option<u32>,
) -> Result<InvitationLink, AdminError> {
    let user = show_user(state, name).await?;
    if user.disabled.is_some() {
        let error = AdminError::conflict(format!("name: {name} is disabled"));
        return Err(error.with_fix(format!(
            "enable the user with `xmpp user enable {name}`. If the old password must not work again, first replace it \
             with `xmpp user password {name}`", name = word(name)
        )));
    }
    let user = normalised("name", &user.jid)?;
    create_invitation(
        state,
        "name",
        user,
        true,
        seconds.unwrap_or(RESET_SECONDS),
        Welcome::default(),
        1,
    )
    .await
}

async fn create_invitation(
    state: &Writer,
    field: &str,
    address: Jid,
    is_reset: bool,
    seconds: u32,
    welcome: Welcome,
    uses: u32,
) -> Result<InvitationLink, AdminError> {
    let domain = address.domain();
    require_in_service(&state.router(), field, domain)?;
    if !state
        .served(domain)
        .is_some_and(|it| it.accepts_registration())
    {
        let text = format!(
            "{field}: {domain} uses a directory or has password login disabled, so a link cannot set a password there"
        );
        return Err(AdminError::conflict(text).with_fix(
            "manage the user in the directory, or check the login methods with `xmpp domain list`",
        ));
    }
    let warnings = Vec::from_iter(replaced_link(state, &address));
    let token = u128::from_le_bytes(sealing::random().map_err(AdminError::internal)?);
    let token = format!("{token:032x}");
    let hash = TokenHash::of(&token);
    let command = match welcome == Welcome::default() {
        _ if uses > 1 => Command::CreateMultiUse {
            hash,
            address: address.clone(),
            seconds,
            membership: welcome.membership,
            rooms: welcome.rooms,
            uses,
        },
        true => Command::Create {
            hash,
            address: address.clone(),
            is_reset,
            seconds,
        },
        false => Command::CreateWithWelcome {
            hash,
            address: address.clone(),
            seconds,
            membership: welcome.membership,
            rooms: welcome.rooms,
        },
    };
    match state.propose(&command.into()).await {
        Ok(()) => {}
        Err(Refused(ConfigureError::Exists)) => {
            let fix = format!(
                "to let the user choose a new password, run `xmpp user reset-password {address}`",
                address = word(&address)
            );
            return Err(exists(address.as_str()).with_fix(fix));
        }
        Err(Refused(ConfigureError::Confusable)) => {
            return Err(confusable_name(state, address.as_str()));
        }
        Err(Refused(ConfigureError::Full)) => {
            let text = format!(
                "the maximum of {MAX_ADMINISTRATOR_INVITATIONS} pending invitations is reached"
            );
            return Err(AdminError::new(ErrorCode::Unavailable, text)
                .at_limit()
                .with_fix("revoke unused invitations; `xmpp user invitation list` shows them"));
        }
        Err(error) => return Err(error.into()),
    }
    let invitation = invitations::find(&state.router(), hash, 0).ok_or_else(|| {
        let text = format!("{field}: another request has just changed {address}");
        AdminError::conflict(text).with_fix("repeat the request")
    })?;
    Ok(InvitationLink {
        uri: Secret::new(invitation.uri(&token)),
        url: invitations::page_url(&state.router(), &token).map(Secret::new),
        warnings,
        invitation: described(hash, &invitation),
    })
}

/// The warning that a new link for a user ends an administrator's earlier one.
fn replaced_link(state: &Reader, user: &Jid) -> Option<Warning> {
    let now = state.now();
    let router = state.router();
    let hashes = invitations::table(&router).hashes();
    let mut valid = hashes.filter_map(|it| invitations::find(&router, it, now));
    let is_pending = valid.any(|it| it.creator.is_none() && it.owner() == Some(user));

    is_pending.then(|| {
        Warning::new(
            format!("the new link replaces an earlier one for {user}, which no longer works"),
            "send the new link to whoever has the earlier one",
        )
    })
}

pub(crate) fn list_user_invitations(
    state: &Reader,
    name: Option<&str>,
) -> Result<UserInvitations, AdminError> {
    let owner = name.map(|it| user_address(state, it)).transpose()?;
    let router = state.router();
    let now = state.now();
    let table = invitations::table(&router);
    let valid = table.hashes().filter_map(|hash| {
        let found = invitations::find(&router, hash, now)?;
        (owner.is_none() || found.owner() == owner.as_ref()).then(|| described(hash, &found))
    });
    let mut list = UserInvitations {
        invitations: valid.collect(),
        inviters: table.inviters.iter().cloned().collect(),
        url: invitations::base_url(&router).map(str::to_owned),
    };
    drop(router);
    list.invitations
        .sort_by_key(|it| (it.creator.is_some(), it.expires));
    Ok(list)
}

pub(crate) async fn revoke_user_invitation(
    state: &Writer,
    id: &Secret,
) -> Result<UserInvitation, AdminError> {
    let id = TokenHash::of_link(id.expose())
        .map_or_else(|| id.expose().to_ascii_lowercase(), TokenHash::id);
    // An invitation that permits nothing now can become valid again, such as when its creator
    // is enabled.
    let found = {
        let router = state.router();
        let table = invitations::table(&router);
        let hash = table.hashes().find(|it| it.id() == id);
        hash.and_then(|it| Some((it, table.get(it)?.clone())))
    };
    let (hash, invitation) = found.ok_or_else(|| {
        let text = "id: there is no such invitation; it may have been used, or has expired";
        AdminError::new(ErrorCode::NotFound, text)
            .with_fix("list the invitations with `xmpp user invitation list`")
    })?;
    state.propose(&Command::Revoke(hash).into()).await?;
    Ok(described(hash, &invitation))
}

pub(crate) async fn set_user_invitations(
    state: &Writer,
    inviters: Option<Vec<String>>,
    url: Option<String>,
) -> Result<(), AdminError> {
    if let Some(inviters) = inviters {
        let mut checked = BTreeSet::new();
        for inviter in inviters {
            checked.insert(match inviter.contains('@') {
                true => show_user(state, &inviter).await?.jid,
                false => local_domain(state, &inviter)?.to_string(),
            });
        }
        state.propose(&Command::SetInviters(checked).into()).await?;
    }
    if let Some(url) = url {
        let url = Some(url.trim_end_matches('/').to_owned()).filter(|it| !it.is_empty());
        state.propose(&Command::SetUrl(url).into()).await?;
    }
    Ok(())
}

fn user_address(state: &Reader, name: &str) -> Result<Jid, AdminError> {
    normalised(
        "name",
        &address(&user_name(state, name)?, state.first_domain()),
    )
}

pub(crate) fn local_domain(state: &Reader, domain: &str) -> Result<Jid, AdminError> {
    let domain = normalised("domain", domain)?;
    let is_known =
        domain.as_str() == state.first_domain() || state.router().is_local(domain.as_str());
    match is_known {
        true => Ok(domain),
        false => Err(unknown_domain(state, domain.as_str())),
    }
}

fn described(hash: TokenHash, invitation: &Invitation) -> UserInvitation {
    UserInvitation {
        id: hash.id(),
        uses: Some(*invitation.uses).filter(|it| *it > 0),
        kind: match invitation.kind {
            Kind::Account => InvitationKind::Account,
            Kind::Reset => InvitationKind::Reset,
            Kind::Contact => InvitationKind::Contact,
            Kind::ContactOrAccount => InvitationKind::ContactOrAccount,
        },
        address: invitation.address.to_string(),
        creator: invitation.creator.as_ref().map(Jid::to_string),
        application: invitation.application().map(str::to_owned),
        creator_unknown: invitation.creator.is_none() && *invitation.maker == Maker::Unknown,
        expires: Timestamp::from_unix_ms(invitation.expires),
        display_name: invitation.welcome.membership.name.clone(),
        groups: invitation.welcome.membership.groups.clone(),
        rooms: invitation.welcome.rooms().map(Jid::to_string).collect(),
    }
}
