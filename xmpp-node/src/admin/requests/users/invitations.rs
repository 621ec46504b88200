//! Requests about invitations and password resets. A token leaves the node only in the response
//! that creates it.

use std::collections::BTreeSet;

use xmpp_base::security::sealing;
use xmpp_core::jid::Jid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::invitations::{
    self, Command, DEFAULT_SECONDS, Invitation, Kind, Maker, OF_ADMINISTRATORS, TokenHash,
};
use xmpp_core::modules::shared_roster::Membership;
use xmpp_core::router::{ConfigureError, Level};
use xmpp_node_api::admin::{
    AdminError, ErrorCode, InvitationKind, InvitationLink, Secret, UserInvitation, UserInvitations,
    Warning,
};
use xmpp_node_api::shell::word;
use xmpp_node_api::time::Timestamp;
use xmpp_replication::consensus::ConsensusError;

use super::changes::membership;
use super::{exists, internal};
use crate::admin::requests::groups::warnings::of_memberships;
use crate::admin::requests::rooms::normalised;
use crate::auth::domains::address;
use crate::node::Node;

/// The default lifetime of a reset in seconds. It is shorter than that of an invitation, since the
/// link opens an existing account.
const RESET_SECONDS: u32 = 86_400;

/// What a new user gets.
#[derive(Default, PartialEq)]
pub(in crate::admin::requests) struct Welcome {
    membership: Membership,
    rooms: Vec<Jid>,
}

impl Node {
    pub(in crate::admin::requests) fn invitee_welcome(
        &self,
        display_name: Option<String>,
        groups: Vec<String>,
        rooms: &[String],
    ) -> Result<Welcome, AdminError> {
        Ok(Welcome {
            membership: membership(&display_name.unwrap_or_default(), groups)?,
            rooms: self.suitable_rooms("rooms", rooms)?,
        })
    }

    pub(in crate::admin::requests) async fn invite_user(
        &self,
        name: Option<&str>,
        domain: Option<&str>,
        seconds: Option<u32>,
        welcome: Welcome,
        uses: u32,
        caller: Option<&Application>,
    ) -> Result<InvitationLink, AdminError> {
        let first = &self.settings.domain;
        let (field, address) = match name {
            Some(name) => ("name", self.user_address(name)?),
            None => ("domain", self.local_domain(domain.unwrap_or(first))?),
        };
        if uses > 1 {
            self.require_multi_use(address.domain())?;
        }
        for group in &welcome.membership.groups {
            self.require_capacity("groups", address.domain(), group, uses as usize)?;
        }
        self.require_admitted("rooms", &welcome.rooms, address.domain())?;

        let groups = &welcome.membership.groups;
        let mut warnings = self.warnings_of_name(address.as_str(), None, caller);
        warnings.extend(self.read(|it| of_memberships(it, address.domain(), groups)));

        let created = self.create_invitation(
            field,
            address,
            false,
            seconds.unwrap_or(DEFAULT_SECONDS),
            welcome,
            uses,
        );
        let mut link = created.await?;
        link.warnings.extend(warnings);
        Ok(link)
    }

    pub(in crate::admin::requests) async fn reset_password(
        &self,
        name: &str,
        seconds: Option<u32>,
    ) -> Result<InvitationLink, AdminError> {
        let user = self.show_user(name).await?;
        if user.disabled.is_some() {
            let error = AdminError::new(ErrorCode::Conflict, format!("name: {name} is disabled"));
            return Err(error.with_fix(format!(
                "enable the user with `xmpp user enable {name}`. If the old password must not work again, first replace it \
                 with `xmpp user password {name}`", name = word(name)
            )));
        }
        let user = normalised("name", &user.jid)?;
        self.create_invitation(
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
        &self,
        field: &str,
        address: Jid,
        is_reset: bool,
        seconds: u32,
        welcome: Welcome,
        uses: u32,
    ) -> Result<InvitationLink, AdminError> {
        let domain = address.domain();
        self.require_in_service(field, domain)?;
        if !self.streams.accepts_registration(domain) {
            let text = format!(
                "{field}: {domain} uses a directory or has password login disabled, so a link cannot set a password there"
            );
            return Err(AdminError::new(ErrorCode::Conflict, text).with_fix(
                "manage the user in the directory, or check the login methods with `xmpp domain list`",
            ));
        }
        let warnings = Vec::from_iter(self.replaced_link(&address));
        let token = u128::from_le_bytes(sealing::random().map_err(internal)?);
        let token = format!("{token:032x}");
        let hash = TokenHash::of(&token);
        let (level, command) = match welcome == Welcome::default() {
            _ if uses > 1 => (
                Level::SELF_SERVICE,
                Command::CreateMultiUse {
                    hash,
                    address: address.clone(),
                    seconds,
                    membership: welcome.membership,
                    rooms: welcome.rooms,
                    uses,
                },
            ),
            true => (
                Level::INVITATIONS,
                Command::Create {
                    hash,
                    address: address.clone(),
                    is_reset,
                    seconds,
                },
            ),
            false => (
                Level::GROUP_ROOMS,
                Command::CreateWithWelcome {
                    hash,
                    address: address.clone(),
                    seconds,
                    membership: welcome.membership,
                    rooms: welcome.rooms,
                },
            ),
        };
        match self.configure_at_level(&command.into(), level).await {
            Ok(()) => {}
            Err(ConsensusError::Refused(ConfigureError::Exists)) => {
                let fix = format!(
                    "to let the user choose a new password, run `xmpp user reset-password {address}`",
                    address = word(&address)
                );
                return Err(exists(address.as_str()).with_fix(fix));
            }
            Err(ConsensusError::Refused(ConfigureError::Confusable)) => {
                return Err(self.confusable_name(address.as_str()));
            }
            Err(ConsensusError::Refused(ConfigureError::Full)) => {
                let text =
                    format!("the maximum of {OF_ADMINISTRATORS} pending invitations is reached");
                return Err(AdminError::new(ErrorCode::Unavailable, text)
                    .at_limit()
                    .with_fix(
                        "revoke unused invitations; `xmpp user invitation list` shows them",
                    ));
            }
            Err(error) => return Err(self.level_failure(error, level)),
        }
        let invitation = self
            .read(|it| invitations::find(it, hash, 0))
            .ok_or_else(|| {
                let text = format!("{field}: another request has just changed {address}");
                AdminError::new(ErrorCode::Conflict, text).with_fix("repeat the request")
            })?;
        Ok(InvitationLink {
            uri: Secret::new(invitation.uri(&token)),
            url: self
                .read(|it| invitations::page_url(it, &token))
                .map(Secret::new),
            warnings,
            invitation: described(hash, &invitation),
        })
    }

    /// The warning that a new link for a user ends an administrator's earlier one.
    fn replaced_link(&self, user: &Jid) -> Option<Warning> {
        let now = self.streams.applied.now();
        let is_pending = self.read(|router| {
            let hashes = invitations::table(router).hashes();
            let mut valid = hashes.filter_map(|it| invitations::find(router, it, now));
            valid.any(|it| it.creator.is_none() && it.owner() == Some(user))
        });

        is_pending.then(|| {
            Warning::new(
                format!("the new link replaces an earlier one for {user}, which no longer works"),
                "send the new link to whoever has the earlier one",
            )
        })
    }

    pub(in crate::admin::requests) fn list_user_invitations(
        &self,
        name: Option<&str>,
    ) -> Result<UserInvitations, AdminError> {
        let owner = name.map(|it| self.user_address(it)).transpose()?;
        let router = self.streams.applied.router();
        let now = self.streams.applied.now();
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

    pub(in crate::admin::requests) async fn revoke_user_invitation(
        &self,
        id: &Secret,
    ) -> Result<UserInvitation, AdminError> {
        let id = TokenHash::of_link(id.expose())
            .map_or_else(|| id.expose().to_ascii_lowercase(), TokenHash::id);
        // An invitation that permits nothing now can become valid again, such as when its creator
        // is enabled.
        let found = {
            let router = self.streams.applied.router();
            let table = invitations::table(&router);
            let hash = table.hashes().find(|it| it.id() == id);
            hash.and_then(|it| Some((it, table.get(it)?.clone())))
        };
        let (hash, invitation) = found.ok_or_else(|| {
            let text = "id: there is no such invitation; it may have been used, or has expired";
            AdminError::new(ErrorCode::NotFound, text)
                .with_fix("list the invitations with `xmpp user invitation list`")
        })?;
        self.change_invitations(Command::Revoke(hash)).await?;
        Ok(described(hash, &invitation))
    }

    pub(in crate::admin::requests) async fn set_user_invitations(
        &self,
        inviters: Option<Vec<String>>,
        url: Option<String>,
    ) -> Result<(), AdminError> {
        if let Some(inviters) = inviters {
            let mut checked = BTreeSet::new();
            for inviter in inviters {
                checked.insert(match inviter.contains('@') {
                    true => self.show_user(&inviter).await?.jid,
                    false => self.local_domain(&inviter)?.to_string(),
                });
            }
            self.change_invitations(Command::SetInviters(checked))
                .await?;
        }
        if let Some(url) = url {
            let url = Some(url.trim_end_matches('/').to_owned()).filter(|it| !it.is_empty());
            self.change_invitations(Command::SetUrl(url)).await?;
        }
        Ok(())
    }

    async fn change_invitations(&self, command: Command) -> Result<(), AdminError> {
        self.apply_at_level(&command.into(), Level::INVITATIONS)
            .await
    }

    fn user_address(&self, name: &str) -> Result<Jid, AdminError> {
        normalised(
            "name",
            &address(&self.user_name(name)?, &self.settings.domain),
        )
    }

    pub(in crate::admin::requests) fn local_domain(&self, domain: &str) -> Result<Jid, AdminError> {
        let domain = normalised("domain", domain)?;
        let is_known = domain.as_str() == self.settings.domain
            || self.streams.applied.router().is_local(domain.as_str());
        match is_known {
            true => Ok(domain),
            false => Err(self.unknown_domain(domain.as_str())),
        }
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
