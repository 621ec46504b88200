//! Fulfils the requests of the admin API ([`xmpp_node_api::admin`]) on this node.
//!
//! Any node takes any request. Changes of bridges and users go through the log; `forwarding` sends changes of
//! membership to the leader.
//!
//! Length: one `match` leads each request to what fulfils it.

mod bridges;
mod chat;
mod cluster;
mod consumers;
mod database;
mod deletion;
mod directory;
mod domains;
mod erasure;
mod erasure_size;
mod export;
pub(crate) mod forwarding;
mod import;
mod invitation;
mod jitsi;
mod majority;
mod paging;
mod rooms;
mod settings;
mod storage;
mod stores;
mod upload;
mod upload_state;
mod users;
mod web_accounts;

use futures::future::BoxFuture;
use std::collections::BTreeSet;
use std::io::BufRead;
use tokio::time::timeout;
use xmpp_core::router::{Command, Level};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::{AdminError, ErrorCode, Member as Named, Request, Response, Survivors};

use super::{Control, WriteBackup};
use crate::node::Node;
use crate::node::parts::router_limits;
use crate::replication::consensus::ConsensusError;
use crate::replication::consensus::types::Member;
use crate::security::sealing::SealingKey;
use xmpp_node_client::nearest::instead;

impl Control for Node {
    fn call(&self, request: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        Box::pin(self.fulfil_or_forward(request))
    }

    fn backup(&self) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        Box::pin(self.noted_backup())
    }

    fn restore(
        &self,
        input: Box<dyn BufRead + Send>,
        id: Option<String>,
    ) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(self.restore(input, id))
    }
}

/// Whether the answer depends on this node's copy of the state, which may lack what was just changed through another node.
const fn reads_state(request: &Request) -> bool {
    matches!(
        request,
        Request::ListBridges { .. }
            | Request::RotateBridge { .. }
            | Request::ListUsers {}
            | Request::FindUsers(_)
            | Request::ShowUser { .. }
            | Request::SetUser { .. }
            | Request::DisableUser { .. }
            | Request::EnableUser { .. }
            | Request::EndSession { .. }
            | Request::FindRooms(_)
            | Request::ShowStorage {}
            | Request::PutUser { .. }
            | Request::ListRooms {}
            | Request::ShowRoom { .. }
            | Request::CreateRoom { .. }
            | Request::SetRoom { .. }
            | Request::ShowLimits {}
            | Request::SetLimits(_)
            | Request::ShowContacts {}
            | Request::RemoveUser { .. }
            | Request::PutDomain { .. }
            | Request::RemoveDomain { .. }
            | Request::ListDomains {}
            | Request::PutRoomService(_)
            | Request::RemoveRoomService { .. }
            | Request::SetJitsi(_)
            | Request::RemoveJitsi {}
            | Request::ShowJitsi {}
            | Request::SetChat(_)
            | Request::ShowChat {}
            | Request::MoveStore { .. }
            | Request::ScheduleErasure { .. }
            | Request::CancelErasure { .. }
            | Request::EraseNow { .. }
            | Request::ListErasures {}
            | Request::MeasureErasure(_)
            | Request::LockOutUser { .. }
            | Request::TopConsumers { .. }
            | Request::FindMessages { .. }
            | Request::DeleteMessage { .. }
            | Request::ShowFile { .. }
            | Request::DeleteFile { .. }
            | Request::DeleteOfflineMessages { .. }
            | Request::ListCreatedRooms { .. }
            | Request::DestroyCreatedRooms { .. }
            | Request::ShowUpload {}
            | Request::Import(_)
            | Request::Export { .. }
            | Request::TryDirectory(_)
            | Request::RevealSettings { .. }
            | Request::PutWebAccount { .. }
            | Request::RemoveWebAccount { .. }
            | Request::ListWebAccounts {}
    )
}

impl Node {
    async fn fulfil(&self, request: Request) -> Result<Response, AdminError> {
        if let Some(fault) = request.fault() {
            return Err(AdminError::new(ErrorCode::Invalid, fault.to_string()));
        }
        let contact = &self.streams.contact;
        if reads_state(&request) && contact.is_open() {
            // Without a leader, the node answers with what it has.
            let _ = timeout(contact.patience(contact.silence()), contact.caught_up()).await;
        }
        match request {
            Request::Status {} => {
                let _ = timeout(contact.silence(), self.consensus.ask_unhealthy()).await;
                return Ok(Response::Status(Box::new(self.status())));
            }
            Request::MayRestart { name } => {
                let id = self.member(&Named::Name(name.clone()))?;
                return Ok(Response::Decision(self.may_restart(id, &name).await));
            }
            Request::ListBridges { reveal } => {
                return self.list_bridges(reveal).map(Response::Bridges);
            }
            Request::PutBridge { name, secret } => {
                return self.put_bridge(&name, secret).await.map(Response::Bridge);
            }
            Request::RotateBridge { name, secret } => {
                return self
                    .rotate_bridge(&name, secret)
                    .await
                    .map(Response::Bridge);
            }
            Request::ListUsers {} => return Ok(Response::Users(self.list_users().await)),
            Request::FindUsers(search) => {
                return Ok(Response::UserPage(self.find_users(&search).await));
            }
            Request::ShowUser { name } => {
                return Ok(Response::User(self.show_user(&name).await?.into()));
            }
            Request::SetUser {
                name,
                display_name,
                groups,
            } => self.set_user(&name, display_name, groups).await?,
            Request::DisableUser { name } => self.disable_user(&name).await?,
            Request::EnableUser { name } => self.enable_user(&name).await?,
            Request::EndSession { name, resource } => self.end_session(&name, &resource).await?,
            Request::PutUser {
                name,
                password,
                replace,
            } => self.put_user(&name, password, replace).await?,
            Request::RemoveUser { name } => self.remove_user(&name).await?,
            Request::ServeRooms {
                domain,
                creators,
                owners,
            } => self.serve_rooms(domain, &creators, &owners).await?,
            Request::StopRooms {} => self.stop_rooms().await?,
            Request::ListRooms {} => return Ok(Response::Rooms(self.list_rooms().await)),
            Request::FindRooms(search) => {
                return Ok(Response::RoomPage(self.find_rooms(&search).await));
            }
            Request::ShowStorage {} => return Ok(Response::Storage(self.storage().await?.into())),
            Request::ShowRoom { name } => return self.show_room(&name).map(Response::Room),
            Request::CreateRoom {
                name,
                settings,
                affiliations,
            } => self.put_room(&name, true, &settings, &affiliations).await?,
            Request::SetRoom {
                name,
                settings,
                affiliations,
            } => {
                self.put_room(&name, false, &settings, &affiliations)
                    .await?
            }
            Request::DestroyRoom { name } => self.destroy_room(&name).await?,
            Request::PutDomain { domain, keep } => {
                self.put_domain(self.changed_domain(*domain, &keep)?)
                    .await?
            }
            Request::RemoveDomain { name, users } => {
                self.require_unused("name", &name)?;
                self.remove_domain(&name, users).await?;
            }
            Request::ListDomains {} => return Ok(Response::Domains(self.list_domains())),
            Request::PutRoomService(service) => self.put_room_service(&service).await?,
            Request::RemoveRoomService { domain } => {
                self.require_unused("domain", &domain)?;
                self.remove_room_service(&domain).await?;
            }
            Request::SetJitsi(wanted) => self.set_jitsi(&wanted).await?,
            Request::SetChat(wanted) => self.set_chat(&wanted).await?,
            Request::MoveStore { postgresql, ca } => self.move_store(postgresql, ca).await?,
            Request::ReportBackupVolume {
                needed_bytes,
                available_bytes,
            } => self
                .capacities
                .report_backup_volume(needed_bytes, available_bytes),
            Request::AcceptStoreGap {} => self.accept_store_gap().await?,
            Request::ScheduleErasure {
                targets,
                grace_seconds,
            } => self.schedule_erasure(&targets, grace_seconds).await?,
            Request::CancelErasure { targets } => self.cancel_erasure(&targets).await?,
            Request::EraseNow { targets } => self.erase_now(&targets).await?,
            Request::ListErasures {} => return Ok(Response::Erasures(self.list_erasures())),
            Request::MeasureErasure(scope) => {
                return Ok(Response::ErasureSize(self.measure_erasure(&scope).await?));
            }
            Request::LockOutUser { name, password } => self.lock_out_user(&name, password).await?,
            Request::TopConsumers { limit } => {
                return Ok(Response::TopConsumers(self.top_consumers(limit)));
            }
            Request::FindMessages(search) => {
                return self.find_messages(&search).await.map(Response::Messages);
            }
            Request::DeleteMessage { owner, id } => self.delete_message(&owner, &id).await?,
            Request::ShowFile { url } => return self.show_file(&url).await.map(Response::File),
            Request::DeleteFile { url } => return self.delete_file(&url).await.map(Response::File),
            Request::DeleteOfflineMessages { name, from } => {
                self.delete_offline_messages(&name, from.as_deref()).await?
            }
            Request::ListCreatedRooms { creator } => {
                return self.created_rooms(&creator).map(Response::RoomAddresses);
            }
            Request::DestroyCreatedRooms { creator } => {
                return self
                    .destroy_created_rooms(&creator)
                    .await
                    .map(Response::RoomAddresses);
            }
            Request::ShowUpload {} => return Ok(Response::Upload(Box::new(self.upload_state()))),
            Request::ShowChat {} => return Ok(Response::Chat(Box::new(self.chat()))),
            Request::Import(import) => {
                return self
                    .import(*import)
                    .await
                    .map(Box::new)
                    .map(Response::Imported);
            }
            Request::Export { owner, after } => {
                return self
                    .export(&owner, after.as_deref())
                    .await
                    .map(Box::new)
                    .map(Response::Exported);
            }
            Request::TryDirectory(wanted) => {
                return self
                    .try_directory(*wanted)
                    .await
                    .map(Box::new)
                    .map(Response::DirectoryReport);
            }
            Request::Invite(wanted) => {
                return self
                    .invite(*wanted)
                    .await
                    .map(Box::new)
                    .map(Response::Invitation);
            }
            Request::RevealSettings { domain } => {
                return Ok(Response::Settings(
                    self.reveal_settings(domain.as_deref()).into(),
                ));
            }
            Request::PutWebAccount {
                name,
                password,
                role,
            } => self.put_web_account(name, password, role).await?,
            Request::RemoveWebAccount { name } => self.remove_web_account(name).await?,
            Request::ListWebAccounts {} => {
                return Ok(Response::WebAccounts(self.list_web_accounts()));
            }
            Request::RemoveJitsi {} => self.remove_jitsi().await?,
            Request::ShowJitsi {} => return Ok(Response::Jitsi(Box::new(self.jitsi_details()))),
            Request::ShowLimits {} => return self.cluster_limits().map(Response::Limits),
            Request::SetLimits(change) => {
                return self.set_limits(change).await.map(Response::Limits);
            }
            Request::ShowContacts {} => return Ok(Response::Contacts(self.contacts())),
            Request::SetContacts { addresses } => {
                return self.set_contacts(addresses).await.map(Response::Contacts);
            }
            Request::Initialize { cluster_id } => self.initialize(&cluster_id).await?,
            Request::Join { address, bridges } => {
                // A learner may ask again, since an earlier request may not have been finished.
                if self.consensus.votes() {
                    return Err(failure(self, ConsensusError::AlreadyInitialized));
                }
                self.join(&address.to_string(), &bridges)
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::Reach { addresses } => self.reach(&addresses).await?,
            Request::Survivors {} => {
                let store_lacks = self.streams.store.lacks();
                return Ok(Response::Survivors(Survivors {
                    store_lacks,
                    ..self.consensus.survivors().await
                }));
            }
            Request::Recover {} => self.recover().await?,
            Request::AddLearner { id, name, peer } => {
                let member = Member {
                    name,
                    peer: peer.to_string(),
                };
                self.consensus
                    .add_learner(id.0, member)
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::ChangeVoters { ids } => {
                let ids: BTreeSet<u64> = ids.into_iter().map(|id| id.0).collect();
                self.require_majority(&ids).await?;
                self.consensus
                    .change_voters(ids)
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::RemoveMember { member } => {
                let id = self.member(&member)?;
                let rest = &self.consensus.voters() - &BTreeSet::from([id]);
                self.require_majority(&rest).await?;
                self.consensus
                    .remove_member(id)
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::TransferLeader { to } => {
                let to = to.map(|to| self.member(&to)).transpose()?;
                self.require_successor(to).await?;
                self.consensus
                    .transfer_leader(to)
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::RaiseLevel { to } => {
                self.consensus
                    .raise_level(Level(to))
                    .await
                    .map_err(|error| failure(self, error))?;
            }
            Request::Drain { on } => self.drain(on).await?,
            Request::RetireSecret { name, generation } => {
                self.retire_secret(&name, generation).await?;
            }
            Request::LimitBridge { name, limits } => self.limit_bridge(&name, limits).await?,
            Request::ShareBridge { name, shared } => {
                let domain = self.bridge_domain(&name)?;
                let share = Command::ShareBridge {
                    domain: &domain,
                    shared,
                };
                self.configure(&name, &share).await?;
            }
            Request::RemoveBridge { name } => {
                let domain = self.bridge_domain(&name)?;
                self.configure(&name, &Command::RemoveBridge { domain: &domain })
                    .await?;
            }
            Request::Reload {} => {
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
                        "certificates are up to date, but the node would fail to restart: {error}"
                    );
                    AdminError::new(ErrorCode::Invalid, text)
                        .with_fix("fix the configuration file; the previous settings remain in use")
                })?;
                return Ok(self.with_overridden_keys(reloaded).into());
            }
        }
        Ok(Response::Done {})
    }

    async fn initialize(&self, cluster_id: &str) -> Result<(), AdminError> {
        let known = self.peers.local().cluster_id.clone();
        if let Some(known) = known.filter(|known| known != cluster_id) {
            return Err(AdminError::new(
                ErrorCode::Conflict,
                format!("cluster_id: this node permanently belongs to cluster {known}"),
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
            return AdminError::new(ErrorCode::Conflict, text).with_fix(
                "save the node's stanzas with `xmpp rescue <file>`, then run `xmpp reset` on its host; in a pod, delete the XmppCluster with `kubectl delete`",
            );
        }
        ConsensusError::TooManyMembers
        | ConsensusError::Taken(_)
        | ConsensusError::Level(_)
        | ConsensusError::Refused(_)
        | ConsensusError::JoinRefused(_) => ErrorCode::Conflict,
        ConsensusError::Timeout => ErrorCode::Timeout,
        ConsensusError::Unreachable(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "specify the address of a running member that is reachable from this node, and check that its TCP port is open",
            );
        }
        ConsensusError::Untrusted(_) => {
            return AdminError::new(ErrorCode::Unavailable, text).with_fix(
                "the port is open, but the two nodes do not trust each other: add both certificates to the trust bundle of each node (`xmpp cluster trust`), or issue both from the same CA (`peer.ca`)",
            );
        }
        ConsensusError::NoSuccessor => ErrorCode::Unavailable,
        ConsensusError::Raft(_) => ErrorCode::Internal,
    };
    AdminError::new(code, text)
}
