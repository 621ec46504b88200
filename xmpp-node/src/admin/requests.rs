//! Fulfils the requests of the admin API ([`xmpp_node_api::admin`]) on this node.
//!
//! Any node takes any request. Changes of bridges and users go through the log; `forwarding` sends
//! changes of membership to the leader.

mod access;
mod acme;
pub(super) mod applications;
mod bridges;
mod chat;
mod cluster;
mod consumers;
mod conversations;
mod database;
mod deletion;
mod directory;
mod domains;
mod erasure;
mod erasure_size;
mod events;
mod export;
mod federation;
pub(crate) mod forwarding;
mod groups;
mod holdings;
mod import;
mod invitation;
mod jitsi;
mod levels;
mod majority;
mod names;
mod operator_records;
mod outcome;
mod paging;
mod personal_data;
mod pubsub;
mod reach;
mod rooms;
mod self_service;
mod sending;
mod settings;
mod shared_certificate;
mod size;
mod storage;
mod store_check;
mod stores;
mod takeover;
mod trial;
mod unfinished;
mod upload;
mod upload_state;
mod urls;
mod users;
mod web_accounts;
mod webhooks;

use futures::future::BoxFuture;
use std::collections::BTreeSet;
use std::io::BufRead;
use tokio::time::timeout;
use xmpp_base::runtime::managed;
use xmpp_base::security::sealing::SealingKey;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::{Command, ConfigureError, Level};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{
    AdminError, Call, ErrorCode, Member as Named, Request, Response, Runs, Survivors, call,
};
use xmpp_replication::consensus::ConsensusError;
use xmpp_replication::consensus::types::Member;

pub(super) use self::deletion::LOST_CURSOR;
pub(super) use self::levels::PAYER;
use super::{Control, WriteBackup};
use crate::node::Node;
use crate::node::parts::router_limits;
use xmpp_node_client::nearest::instead;

impl Control for Node {
    fn call(&self, request: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        Box::pin(self.fulfil_or_forward(request))
    }

    fn has_quorum(&self) -> bool {
        self.streams.contact.is_open() && self.consensus.sees_quorum()
    }

    fn catch_up(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.require_caught_up())
    }

    fn backup(&self, after: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        Box::pin(self.noted_backup(after))
    }

    fn restore(
        &self,
        input: Box<dyn BufRead + Send>,
        id: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.restore(input, id))
    }
}

/// An exhaustive `match` in which each arm must evaluate to the declared response type of its
/// request.
macro_rules! dispatch {
    ($request:ident: $($variant:ident $fields:tt => $handler:expr,)*) => {
        #[allow(clippy::unit_arg, reason = "a handler without a result evaluates to `()`")]
        match $request {
            $(Request::$variant $fields => Ok(call::$variant::respond($handler)),)*
        }
    };
}

impl Node {
    async fn fulfil(&self, request: Request) -> Result<Response, AdminError> {
        if let Some(fault) = request.fault() {
            return Err(AdminError::new(ErrorCode::Invalid, fault.to_string()));
        }
        let contact = &self.streams.contact;
        if request.runs() == Runs::CaughtUp && contact.is_open() {
            // Without a leader, the node answers with what it has.
            let _ = timeout(contact.patience(contact.silence()), contact.caught_up()).await;
        }
        self.check_new_urls(&request)?;
        self.carry_out(request, None).await
    }

    /// Runs a valid request of an application that is confined already, or of an administrator.
    async fn dispatch(
        &self,
        request: Request,
        caller: Option<&Application>,
    ) -> Result<Response, AdminError> {
        let of_names = names::check(&self.streams.applied.router(), &request, caller)?;
        let mut response = self.handle(request, caller).await?;

        let mut all = response.consequences();
        all.warn(of_names);
        if caller.is_some() {
            // The remedies are commands for administrators.
            all.warnings.iter_mut().for_each(|it| it.fix = None);
        }
        if let Some(warnings) = response.warnings_mut() {
            *warnings = all.warnings;
        }
        Ok(response)
    }

    async fn handle(
        &self,
        request: Request,
        caller: Option<&Application>,
    ) -> Result<Response, AdminError> {
        let contact = &self.streams.contact;
        dispatch! { request:
            Status {} => {
                let _ = timeout(contact.silence(), self.consensus.ask_unhealthy()).await;
                self.status_in_background().await
            },
            MayRestart { name } => {
                let id = self.member(&Named::Name(name.clone()))?;
                self.may_restart(id, &name).await
            },
            PrepareStop {} => self.prepare_stop().await,
            ListBridges { reveal } => self.list_bridges(reveal)?,
            PutBridge { name, secret } => self.put_bridge(&name, secret).await?,
            RotateBridge { name, secret } => self.rotate_bridge(&name, secret).await?,
            ListUsers {} => self.list_users().await,
            FindUsers(search) => self.find_users(&search, caller).await?,
            ShowUser { name } => self.show_user_to(&name, caller).await?,
            SetUser { name, display_name, groups } => self.set_user(&name, display_name, groups, caller).await?,
            SetProfile { name, nickname, avatar } => self.set_profile(&name, nickname, avatar).await?,
            DisableUser { name } => self.disable_user(&name).await?,
            EnableUser { name } => self.enable_user(&name).await?,
            LinkUser { name } => self.link_user(&name).await?,
            EndSession { name, resource } => self.end_session(&name, &resource).await?,
            CheckUsers { names } => self.check_users(names),
            PutUser { name, password, replace } => {
                self.require_user_share(&name, caller)?;
                self.put_user(&name, password, replace, caller).await?
            },
            RemoveUser { name } => match caller {
                Some(_) => self.remove_user_later(name).await?,
                None => self.remove_user(&name).await?,
            },
            ProvisionUser { name, user_id } => {
                self.require_user_share(&name, caller)?;
                self.provision_user(&name, user_id).await?
            },
            ShowRoster { name } => self.show_roster(&name).await?,
            PutRosterItem(change) => self.put_roster_item(*change).await?,
            RemoveRosterItem { name, contact } => self.remove_roster_item(&name, &contact).await?,
            ServeRooms { domain, creators, owners } => self.serve_rooms(domain, &creators, &owners).await?,
            StopRooms {} => self.stop_rooms().await?,
            ListRooms {} => self.list_rooms().await,
            FindRooms(search) => self.find_rooms(&search, caller).await?,
            ShowStorage {} => self.storage().await?,
            ShowRoom { name } => self.show_room(&name, caller)?,
            CreateRoom { name, settings, affiliations, bookmark } => self.create_room(&name, settings, &affiliations, bookmark, caller).await?,
            SetRoom { name, settings, affiliations, bookmark } => self.set_room(&name, settings, &affiliations, bookmark, caller).await?,
            SetRoomRetention { name, days } => self.set_room_retention(&name, days).await?,
            ClearRoom { name } => self.clear_room(&name).await?,
            DestroyRoom { name } => self.destroy_room(&name).await?,
            ListAccess { user, room, after } => self.list_access(user.as_deref(), room.as_deref(), after).await?,
            Preview { request } => self.preview(*request.0).await?,
            ListHoldings { names } => self.list_holdings(&names)?,
            ListGroups {} => self.list_groups(),
            ShowGroup { name, domain } => self.show_group(&name, domain.as_deref())?,
            SetGroup(change) => self.set_group(&change).await?,
            RenameGroup { name, domain, new_name } => self.rename_group(&name, domain.as_deref(), &new_name).await?,
            RemoveGroup { name, domain } => self.remove_group(&name, domain.as_deref()).await?,
            PutDomain { domain, keep } => self.put_domain(self.changed_domain(*domain, &keep)?).await?,
            CheckDomainRemoval { name } => self.check_domain_removal(&name)?,
            RemoveDomain { name, users } => {
                self.require_unused("name", &name)?;
                self.remove_domain(&name, users).await?;
            },
            SetReach { name, reach, reach_also } => self.set_reach(&name, reach, &reach_also).await?,
            SetSelfService { name, search, self_removal, multi_use_invitations } => {
                self.set_self_service(&name, search, self_removal, multi_use_invitations).await?
            },
            ListDomains {} => self.list_domains(),
            PutRoomService(service) => self.put_room_service(&service).await?,
            RemoveRoomService { domain } => {
                self.require_unused("domain", &domain)?;
                self.remove_room_service(&domain).await?;
            },
            SetJitsi(wanted) => self.set_jitsi(&wanted).await?,
            SetChat(wanted) => self.set_chat(&wanted).await?,
            MoveStore { postgresql, ca } => self.move_store(postgresql, ca).await?,
            ReportBackupVolume { needed_bytes, available_bytes } => {
                self.capacities.report_backup_volume(needed_bytes, available_bytes)
            },
            ReportBackup { stored, scheduled, max_age_seconds } => {
                self.report_backup(stored, scheduled, max_age_seconds)
            },
            AcceptStoreGap {} => self.accept_store_gap().await?,
            CheckStore {} => self.check_store().await?,
            ScheduleErasure { targets, grace_seconds } => self.schedule_erasure(&targets, grace_seconds).await?,
            CancelErasure { targets } => self.cancel_erasure(&targets).await?,
            EraseNow { targets } => self.erase_now(&targets).await?,
            ListErasures {} => self.list_erasures(),
            MeasureErasure(scope) => self.measure_erasure(&scope).await?,
            LockOutUser { name, password } => self.lock_out_user(&name, password).await?,
            RenameUser { name, new_name } => self.rename_user(&name, &new_name).await?,
            TestPush { name } => self.test_push(&name).await?,
            RevokeDevice { name, device } => self.revoke_device(&name, &device).await?,
            InviteUser { name, domain, valid_seconds, display_name, groups, rooms, uses } => {
                let welcome = self.invitee_welcome(display_name, groups, &rooms)?;
                self.invite_user(name.as_deref(), domain.as_deref(), valid_seconds, welcome, uses.unwrap_or(1), caller).await?
            },
            ResetPassword { name, valid_seconds } => self.reset_password(&name, valid_seconds).await?,
            ListUserInvitations { name } => self.list_user_invitations(name.as_deref())?,
            RevokeUserInvitation { id } => self.revoke_user_invitation(&id).await?,
            SetUserInvitations { inviters, url } => self.set_user_invitations(inviters, url).await?,
            TopConsumers { limit } => self.top_consumers(limit),
            FindMessages(search) => self.find_messages(&search).await?,
            DeleteMessage { owner, id, for_everyone } => self.delete_message(&owner, &id, for_everyone, caller).await?,
            ListConversations(search) => self.list_conversations(&search, caller).await?,
            MarkRead { name, with, id } => self.mark_read(&name, &with, id, caller).await?,
            ShowFile { url } => self.show_file(&url).await?,
            DeleteFile { url } => self.delete_file(&url).await?,
            DeleteOfflineMessages { name, from } => self.delete_offline_messages(&name, from.as_deref()).await?,
            ExportRoomMessages { name, former, after } => self.export_room_messages((&name, former), after.as_deref(), caller).await?,
            EraseRoomMessages { name, former, after } => self.erase_room_messages((&name, former), after.as_deref(), caller).await?,
            ListFiles { name, after } => self.list_files(&name, after.as_deref()).await?,
            ReadFile { url, part } => self.read_file(&url, part).await?,
            ListCreatedRooms { creator } => self.created_rooms(&creator)?,
            DestroyCreatedRooms { creator } => self.destroy_created_rooms(&creator).await?,
            ShowFederation {} => self.show_federation().await,
            ChangeFederation(change) => self.change_federation(*change).await?,
            BlockDomains { domains } => self.block_domains(&domains, true).await?,
            UnblockDomains { domains } => self.block_domains(&domains, false).await?,
            ListBlockedDomains {} => self.blocked_domains(),
            ListFederationLinks { remote } => self.list_federation_links(remote.as_deref())?,
            TryFederation { remote, local } => self.try_federation(&remote, local).await?,
            ListSpamReports {} => self.list_spam_reports(),
            DismissSpamReports { ids } => self.dismiss_spam_reports(ids).await?,
            SetWebClient { enabled, organization } => self.set_web_client(enabled, organization).await?,
            SetPushTimeout { seconds } => self.set_push_timeout(seconds).await?,
            TakeOver {} => self.take_over().await?,
            ShowUpload {} => self.upload_state(),
            ShowChat {} => self.chat(),
            SetPubsub(change) => self.set_pubsub(change).await?,
            ShowPubsub {} => self.pubsub(),
            ListPubsubNodes { domain, after } => self.pubsub_nodes(domain.as_deref(), after.as_deref())?,
            ShowPubsubNode { node, domain } => self.pubsub_node(domain.as_deref(), &node)?,
            SetPubsubNode(change) => self.set_pubsub_node(&change).await?,
            RemovePubsubNode { node, domain } => self.remove_pubsub_node(domain.as_deref(), &node).await?,
            PublishItem(item) => self.publish_item(&item, caller).await?,
            RetractItem { node, domain, id, from } => {
                self.retract_item(domain.as_deref(), &node, id, from.as_deref(), caller).await?
            },
            SendMessage(message) => self.send_message(&message, caller).await?,
            Import(import) => self.import(*import).await?,
            MergeImport(merge) => self.merge_import(*merge).await?,
            ListImported { rooms, after } => self.list_imported(rooms, after.as_deref())?,
            Export { owner, after } => self.export(&owner, after.as_deref(), caller).await?,
            TryDirectory(wanted) => self.try_directory(*wanted).await?,
            Invite(wanted) => self.invite(*wanted).await?,
            RevealSettings { domain } => self.reveal_settings(domain.as_deref()),
            SetAcme(wanted) => self.set_acme(*wanted).await?,
            ShowFloating {} => Box::new(self.check_floating()),
            ShareCertificate {} => self.share_certificate().await?,
            ReadEvents { application, after, wait_seconds, limit } => {
                self.read_events((application.as_deref(), caller), after.as_deref(), wait_seconds, limit).await?
            },
            SeekApplication { name, after } => self.seek_application(&name, &after).await?,
            ShowAcme {} => self.acme_state(),
            PutApplication { application, tokens, keep_previous, kept_tokens } => self.put_application(&application, tokens, keep_previous, &kept_tokens).await?,
            RevealRestoredSecrets {} => self.restored_secrets().await?,
            DiscardRestoredCa {} => self.discard_restored_ca().await?,
            RotateApplication { name } => self.rotate_application(&name).await?,
            RetireApplicationToken { name, end_links } => self.retire_application_token(&name, end_links).await?,
            RemoveApplication { name } => self.remove_application(&name).await?,
            ListApplications {} => self.list_applications(),
            PutWebAccount { name, password, role } => self.put_web_account(name, password, role).await?,
            RemoveWebAccount { name } => self.remove_web_account(name).await?,
            ListWebAccounts {} => self.list_web_accounts(),
            PutOperatorRecord { name, value, part, more } => self.put_operator_record(name, value, part, more).await?,
            ListOperatorRecords {} => self.list_operator_records()?,
            RemoveJitsi {} => self.remove_jitsi().await?,
            ShowJitsi {} => self.jitsi_details(),
            ShowLimits {} => self.cluster_limits()?,
            SetLimits(change) => self.set_limits(change).await?,
            SetSize { expected_users } => self.set_size(expected_users).await?,
            ShowContacts {} => self.contacts(),
            SetContacts { addresses } => self.set_contacts(addresses).await?,
            Initialize { cluster_id } => self.initialize(&cluster_id).await?,
            Join { address, bridges } => {
                // A learner may ask again, since an earlier request may not have been finished.
                if self.consensus.votes() {
                    return Err(failure(self, ConsensusError::AlreadyInitialized));
                }
                self.join(&address.to_string(), &bridges)
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            Reach { addresses } => self.reach(&addresses).await?,
            Survivors {} => {
                let store_lacks = self.streams.store.lacks();
                Survivors {
                    store_lacks,
                    ..self.consensus.survivors().await
                }
            },
            Recover {} => self.recover().await?,
            AddLearner { id, name, peer } => {
                let member = Member {
                    name,
                    peer: peer.to_string(),
                };
                self.consensus
                    .add_learner(id.0, member)
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            ChangeVoters { ids } => {
                let ids: BTreeSet<u64> = ids.into_iter().map(|id| id.0).collect();
                self.consensus
                    .change_voters(ids)
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            RemoveMember { member } => {
                let id = self.member(&member)?;
                self.consensus
                    .remove_member(id)
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            TransferLeader { to } => {
                let to = to.map(|to| self.member(&to)).transpose()?;
                self.require_successor(to).await?;
                self.consensus
                    .appoint_leader(to)
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            RaiseLevel { to } => {
                self.consensus
                    .raise_level(Level(to))
                    .await
                    .map_err(|error| failure(self, error))?;
            },
            Drain { on } => self.drain(on).await?,
            RetireSecret { name, generation } => {
                self.retire_secret(&name, generation).await?;
            },
            LimitBridge { name, limits } => self.limit_bridge(&name, limits).await?,
            ShareBridge { name, shared } => {
                let domain = self.bridge_domain(&name)?;
                let share = Command::ShareBridge {
                    domain: &domain,
                    shared,
                };
                self.configure(&name, &share).await?;
            },
            SetGateway { name, gateway } => self.set_gateway(&name, gateway).await?,
            RemoveBridge { name } => {
                let domain = self.bridge_domain(&name)?;
                self.configure(&name, &Command::RemoveBridge { domain: &domain })
                    .await?;
            },
            Reload {} => {
                let faults = self.reload();
                if !faults.is_empty() {
                    return Err(
                        AdminError::new(ErrorCode::Invalid, faults.join("; ")).with_fix(
                            "fix the files and reload again; the previous certificates remain in use",
                        ),
                    );
                }
                let reloaded = self.settings.changed_keys().map_err(|error| {
                    let text = format!(
                        "the certificates are up to date, but the node would fail to restart: \
                         {error}"
                    );
                    AdminError::new(ErrorCode::Invalid, text)
                        .with_fix(managed::either("fix the configuration file; the previous \
                            settings remain in use", "fix spec.config of XmppCluster <cluster>; \
                                the previous settings remain in use"))
                })?;
                self.with_overridden_keys(reloaded)
            },
        }
    }

    async fn initialize(&self, cluster_id: &str) -> Result<(), AdminError> {
        let known = self.peers.local().cluster_id.clone();
        if let Some(known) = known.filter(|known| known != cluster_id) {
            return Err(AdminError::new(
                ErrorCode::Conflict,
                format!("cluster_id: this node already belongs to cluster {known}, and its cluster ID cannot be changed"),
            )
            .with_fix(
                "to add the node to another cluster, start it with an empty data directory",
            ));
        }
        if !self.consensus.members().is_empty() {
            return Err(failure(self, ConsensusError::AlreadyInitialized));
        }
        let key = match self.streams.sealing.load_full() {
            Some(key) => SealingKey::new(key.expose()),
            None => SealingKey::generate(),
        };
        let key = key.map_err(|error| AdminError::new(ErrorCode::Internal, error.to_string()))?;
        self.belong_to(cluster_id, key)
            .map_err(|error| failure(self, error))?;
        let limits = router_limits(&self.settings.limits);
        let domain = &self.settings.domain;
        self.consensus
            .initialize(cluster_id, domain, limits)
            .await
            .map_err(|error| failure(self, error))
    }

    async fn reach(&self, addresses: &[HostPort]) -> Result<(), AdminError> {
        for address in addresses {
            let reached = self.consensus.reach(&address.to_string()).await;
            reached.map_err(|error| match error {
                ConsensusError::UnknownMember => {
                    let text = format!("the node at {address} is not a member of this cluster");
                    AdminError::new(ErrorCode::UnknownMember, text)
                        .with_fix("list the members with `xmpp cluster status -o wide`")
                }
                error => failure(self, error),
            })?;
        }
        Ok(())
    }

    async fn drain(&self, on: bool) -> Result<(), AdminError> {
        self.draining.send_replace(on);
        if on {
            match self.consensus.transfer_leader(None).await {
                Ok(()) | Err(ConsensusError::NotLeader(_) | ConsensusError::NoSuccessor) => {}
                Err(error) => return Err(failure(self, error)),
            }
        }
        Ok(())
    }

    fn member(&self, named: &Named) -> Result<u64, AdminError> {
        let members = self.consensus.members();
        let found = members.iter().find(|(id, member)| match named {
            Named::Name(name) => member.name == *name,
            Named::Id(wanted) => *id == wanted.0,
        });
        found.map(|(id, _)| *id).ok_or_else(|| {
            let Named::Name(name) = named else {
                return failure(self, ConsensusError::UnknownMember);
            };
            let known = members.iter().map(|(_, member)| &*member.name);
            let text = format!("there is no member {name}");
            AdminError::new(ErrorCode::UnknownMember, text).with_fix(instead(
                name,
                known,
                "xmpp cluster status -o wide",
            ))
        })
    }
}

fn failure(node: &Node, error: ConsensusError) -> AdminError {
    let text = error.to_string();
    let code = match error {
        ConsensusError::NotLeader(_) => {
            return AdminError::not_leader(
                node.consensus.leader().map(|id| node.leader_status(id)),
            );
        }
        ConsensusError::AlreadyInitialized => ErrorCode::AlreadyInitialized,
        ConsensusError::UnknownMember => ErrorCode::UnknownMember,
        ConsensusError::LastMember => {
            return AdminError::new(ErrorCode::Conflict, text).with_fix(managed::either(
                "save the node's stanzas with `xmpp rescue <file>`, then run `xmpp reset` on its \
                 host; in a pod, delete the XmppCluster with `kubectl delete`",
                "save the node's stanzas with `kubectl exec <pod> -- xmpp rescue -`, then delete \
                 XmppCluster <cluster> with `kubectl delete`",
            ));
        }
        ConsensusError::Refused(ConfigureError::Share(_)) => {
            return AdminError::new(ErrorCode::Conflict, text)
                .at_limit()
                .with_fix("remove what the domain no longer needs, or ask an administrator");
        }
        ConsensusError::TooManyMembers
        | ConsensusError::Taken(_)
        | ConsensusError::Level(_)
        | ConsensusError::Refused(_)
        | ConsensusError::JoinRefused(_) => ErrorCode::Conflict,
        ConsensusError::Unsafe(error) => return *error,
        ConsensusError::Behind(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "try again when `xmpp cluster status -o wide` shows that it has caught up",
            );
        }
        ConsensusError::Timeout => return AdminError::unknown_outcome(text),
        ConsensusError::Unreachable(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "specify the peer port (default: 7222) of a running member that is reachable from this node, and check that its TCP port is open",
            );
        }
        ConsensusError::Untrusted(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(managed::either(
                "check that the address is the peer port (default: 7222), not a port for clients \
                 or bridges. If the port is correct, the two nodes do not trust each other: add \
                 the certificates of both nodes to the trust bundle of each node (`xmpp cluster \
                 trust`), or issue both certificates from the same CA (`peer.ca`)",
                "check that the address is the peer port (default: 7222) of a pod of XmppCluster \
                 <cluster>, and that the operator is running, because it issues the certificates \
                 with which the members trust each other",
            ));
        }
        ConsensusError::NoSuccessor => ErrorCode::Unavailable,
        ConsensusError::Raft(_) => ErrorCode::Internal,
    };
    AdminError::new(code, text)
}
