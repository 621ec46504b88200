//! Fulfils the requests of the admin API ([`xmpp_node_api::admin`]) on this node.
//!
//! Any node takes any request. Changes of bridges and users go through the log; `forwarding` sends
//! changes of membership to the leader.
//!
//! A handler is a function whose parameters say what it may touch:
//!
//! | Parameter | Allows it to |
//! |---|---|
//! | `&Router` | read the replicated state under one lock |
//! | [`&Reader`](state::Reader) | read that state across awaits, and open its sealed parts |
//! | [`&Writer`](Writer) | also propose commands |
//! | `&Store` | read stored messages and files |
//! | `&StreamContext` | send stanzas under the limits of a stream, and reach the bucket |
//! | `&Settings`, `&Consensus`, `&Peers` | use this node's file, Raft, or the links to other members |
//! | `&Node` | see this node's status, and change its lifecycle or its own files |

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
mod majority;
mod membership;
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
mod state;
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

use std::io::BufRead;

use futures::future::BoxFuture;
use tokio::time::timeout;
use xmpp_core::modules::applications::Application;
use xmpp_core::router::Level;
use xmpp_node_api::admin::{
    AdminError, Call, Member as Named, Request, Response, Runs, Survivors, call,
};
use xmpp_replication::consensus::types::Member;
use xmpp_replication::steps;

pub(super) use self::deletion::LOST_CURSOR;
pub(crate) use self::jitsi::overview::jitsi_details;
pub(super) use self::outcome::carry_out;
pub(super) use self::state::PAYER;
use self::state::Writer;
pub(crate) use self::unfinished::finish_orphans;
use super::{Control, WriteBackup};
use crate::node::Node;

impl Control for Node {
    fn call(&self, request: Request) -> BoxFuture<'_, Result<Response, AdminError>> {
        Box::pin(forwarding::fulfil_or_forward(self, request))
    }

    fn has_quorum(&self) -> bool {
        self.streams.contact.is_open() && self.consensus.sees_quorum()
    }

    fn catch_up(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            match self.consensus.members().is_empty() {
                true => Ok(()),
                false => outcome::require_caught_up(&self.streams.contact).await,
            }
        })
    }

    fn backup(&self, after: Option<String>) -> BoxFuture<'_, Result<WriteBackup, AdminError>> {
        Box::pin(storage::noted_backup(self, after))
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

async fn fulfil(node: &Node, request: Request) -> Result<Response, AdminError> {
    if let Some(error) = request.validation_error() {
        return Err(AdminError::invalid(error.to_string()));
    }
    let work = async {
        let contact = &node.streams.contact;
        if request.runs() == Runs::CaughtUp && contact.is_open() {
            // Without a leader, the node answers with what it has.
            let time_limit = contact.scaled_timeout(contact.silence());
            let _ = timeout(time_limit, contact.caught_up()).await;
        }
        urls::check_new_urls(&Writer::new(node), &request)?;
        carry_out(node, request, None).await
    };
    // The fence is that of the arrival. If this node is lost while the request waits, its caller
    // may have given up, and made it at another member.
    steps::fenced(&node.streams.applied, work).await
}

/// Runs a valid request of an application that is confined already, or of an administrator.
async fn dispatch(
    node: &Node,
    state: &Writer,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    let of_names = names::check(&state.router(), &request, caller)?;
    let mut response = handle(node, state, request, caller).await?;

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

/// Gives the handler of a request what it may touch.
async fn handle(
    node: &Node,
    state: &Writer,
    request: Request,
    caller: Option<&Application>,
) -> Result<Response, AdminError> {
    let (config, consensus, streams) = (&node.settings, &node.consensus, &node.streams);
    let store = &streams.store;
    let failed = |error| membership::failure(consensus, error);
    dispatch! { request:
        Status {} => {
            let _ = timeout(streams.contact.silence(), consensus.ask_unhealthy()).await;
            node.status_in_background().await
        },
        MayRestart { name } => {
            let id = membership::member_id(consensus, &Named::Name(name.clone()))?;
            majority::may_restart(node, id, &name).await
        },
        PrepareStop {} => majority::prepare_stop(node).await,
        ListBridges { reveal } => bridges::list_bridges(state, reveal),
        PutBridge { name, secret } => bridges::put_bridge(state, &name, secret).await?,
        RotateBridge { name, secret } => bridges::rotate_bridge(state, &name, secret).await?,
        ListUsers {} => users::lists::list_users(state).await,
        FindUsers(search) => users::lists::find_users(state, &search, caller).await?,
        ShowUser { name } => users::lists::show_user_to(state, &name, caller).await?,
        SetUser { name, display_name, groups } => users::changes::set_user(state, &name, display_name, groups, caller).await?,
        SetProfile { name, nickname, avatar } => users::profile::set_profile(state, &name, nickname, avatar).await?,
        DisableUser { name } => users::changes::disable_user(state, &name).await?,
        EnableUser { name } => users::changes::enable_user(state, &name).await?,
        LinkUser { name } => users::link::link_user(state, &name).await?,
        EndSession { name, resource } => users::changes::end_session(state, &name, &resource).await?,
        CheckUsers { names } => users::check::check_users(state, names),
        PutUser { name, password, replace } => {
            users::require_user_share(state, &name, caller)?;
            users::put_user(state, &name, password, replace, caller).await?
        },
        RemoveUser { name } => match caller {
            Some(_) => users::remove_user_later(state, name).await?,
            None => users::remove_user(state, &name).await?,
        },
        ProvisionUser { name, user_id } => {
            users::require_user_share(state, &name, caller)?;
            users::link::provision_user(state, &name, user_id).await?
        },
        ShowRoster { name } => users::roster::show_roster(state, &name).await?,
        PutRosterItem(change) => users::roster::put_roster_item(state, *change).await?,
        RemoveRosterItem { name, contact } => users::roster::remove_roster_item(state, &name, &contact).await?,
        ServeRooms { domain, creators, owners } => rooms::serve_rooms(state, domain, &creators, &owners).await?,
        StopRooms {} => rooms::stop_rooms(state).await?,
        ListRooms {} => rooms::list_rooms(state).await,
        FindRooms(search) => rooms::find_rooms(state, &search, caller).await?,
        ShowStorage {} => storage::storage(node, state).await?,
        ShowRoom { name } => rooms::show_room(&state.router(), &name, caller)?,
        CreateRoom { name, settings, affiliations, bookmark } => rooms::changes::create_room(state, &name, settings, &affiliations, bookmark, caller).await?,
        SetRoom { name, settings, affiliations, bookmark } => rooms::takeover::set_room(state, &name, settings, &affiliations, bookmark, caller).await?,
        SetRoomRetention { name, days } => rooms::history::set_room_retention(state, &name, days).await?,
        ClearRoom { name } => rooms::history::clear_room(state, &name).await?,
        DestroyRoom { name } => rooms::destroy_room(state, &name).await?,
        ListAccess { user, room, after } => access::list_access(state, user.as_deref(), room.as_deref(), after).await?,
        Preview { request } => trial::preview(node, state, *request.0).await?,
        ListHoldings { names } => holdings::list_holdings(state, &names)?,
        ListGroups {} => groups::list_groups(state),
        ShowGroup { name, domain } => groups::show_group(state, &name, domain.as_deref())?,
        SetGroup(change) => groups::changes::set_group(state, &change).await?,
        RenameGroup { name, domain, new_name } => groups::changes::rename_group(state, &name, domain.as_deref(), &new_name).await?,
        RemoveGroup { name, domain } => groups::changes::remove_group(state, &name, domain.as_deref()).await?,
        PutDomain { domain, keep } => domains::put_domain(state, domains::changed_domain(state, *domain, &keep)?).await?,
        CheckDomainRemoval { name } => domains::check_domain_removal(state, &name)?,
        RemoveDomain { name, users } => {
            domains::require_unused(&state.router(), "name", &name)?;
            domains::remove_domain(state, &name, users).await?;
        },
        SetReach { name, reach, reach_also } => reach::set_reach(state, &name, reach, &reach_also).await?,
        SetSelfService { name, search, self_removal, multi_use_invitations } => {
            self_service::set_self_service(state, &name, search, self_removal, multi_use_invitations).await?
        },
        ListDomains {} => node.list_domains(),
        PutRoomService(service) => rooms::services::put_room_service(state, &service).await?,
        RemoveRoomService { domain } => {
            domains::require_unused(&state.router(), "domain", &domain)?;
            rooms::services::remove_room_service(state, &domain).await?;
        },
        SetJitsi(wanted) => jitsi::set_jitsi(state, &wanted).await?,
        SetChat(wanted) => chat::set_chat(state, &wanted).await?,
        MoveStore { postgresql, ca } => database::move_store(state, postgresql, ca).await?,
        ReportBackupVolume { needed_bytes, available_bytes } => {
            node.capacities.report_backup_volume(needed_bytes, available_bytes)
        },
        ReportBackup { stored, scheduled, max_age_seconds } => {
            node.report_backup(stored, scheduled, max_age_seconds)
        },
        AcceptStoreGap {} => stores::accept_store_gap(state, store).await?,
        CheckStore {} => store_check::check_store(store, consensus, &node.peers).await?,
        ScheduleErasure { targets, grace_seconds } => erasure::schedule_erasure(state, &targets, grace_seconds).await?,
        CancelErasure { targets } => erasure::cancel_erasure(state, &targets).await?,
        EraseNow { targets } => erasure::erase_now(state, &targets).await?,
        ListErasures {} => erasure::list_erasures(&state.router()),
        MeasureErasure(scope) => erasure_size::measure_erasure(state, store, &scope).await?,
        LockOutUser { name, password } => users::lock_out::lock_out_user(state, &name, password).await?,
        RenameUser { name, new_name } => users::rename::rename_user(state, &name, &new_name).await?,
        TestPush { name } => users::push::test_push(state, &name).await?,
        RevokeDevice { name, device } => users::devices::revoke_device(state, &name, &device).await?,
        InviteUser { name, domain, valid_seconds, display_name, groups, rooms, uses } => {
            let welcome = users::invitations::invitee_welcome(&state.router(), display_name, groups, &rooms)?;
            users::invitations::invite_user(state, name.as_deref(), domain.as_deref(), valid_seconds, welcome, uses.unwrap_or(1), caller).await?
        },
        ResetPassword { name, valid_seconds } => users::invitations::reset_password(state, &name, valid_seconds).await?,
        ListUserInvitations { name } => users::invitations::list_user_invitations(state, name.as_deref())?,
        RevokeUserInvitation { id } => users::invitations::revoke_user_invitation(state, &id).await?,
        SetUserInvitations { inviters, url } => users::invitations::set_user_invitations(state, inviters, url).await?,
        TopConsumers { limit } => consumers::top_consumers(&state.router(), streams.applied.meter(), limit),
        FindMessages(search) => deletion::messages::find_messages(state, store, &search, caller).await?,
        DeleteMessage { owner, id, for_everyone } => deletion::messages::delete_message(state, store, &owner, &id, for_everyone, caller).await?,
        ListConversations(search) => conversations::list_conversations(state, store, &search, caller).await?,
        MarkRead { name, with, id } => conversations::mark_read(state, store, &name, &with, id, caller).await?,
        ShowFile { url } => deletion::files::show_file(state, store, &url).await?,
        DeleteFile { url } => deletion::files::delete_file(state, store, &url).await?,
        DeleteOfflineMessages { name, from } => deletion::delete_offline_messages(state, store, &name, from.as_deref()).await?,
        ExportRoomMessages { name, former, after } => personal_data::messages::export_room_messages(state, store, (&name, former), after.as_deref(), caller).await?,
        EraseRoomMessages { name, former, after } => personal_data::messages::erase_room_messages(state, store, (&name, former), after.as_deref(), caller).await?,
        ExportDirectMessages { name, former, after } => personal_data::direct::export_direct_messages(state, store, (&name, former), after.as_deref()).await?,
        ListLeftFiles { after } => personal_data::files::list_left_files(state, store, after.as_deref()).await?,
        ListFiles { name, after } => personal_data::files::list_files(state, store, &name, after.as_deref()).await?,
        ReadFile { url, part } => personal_data::files::read_file(state, streams, &url, part).await?,
        ListCreatedRooms { creator } => consumers::created_rooms(&state.router(), &creator)?,
        DestroyCreatedRooms { creator } => consumers::destroy_created_rooms(state, &creator).await?,
        ShowFederation {} => federation::show_federation(node).await,
        ChangeFederation(change) => federation::settings::change_federation(state, *change).await?,
        BlockDomains { domains } => federation::block_domains(state, &domains, true).await?,
        UnblockDomains { domains } => drop(federation::block_domains(state, &domains, false).await?),
        ListBlockedDomains {} => federation::blocked_domains(&state.router()),
        ListFederationLinks { remote } => federation::list_federation_links(node, remote.as_deref())?,
        TryFederation { remote, local } => federation::try_federation(node, &remote, local).await?,
        ListSpamReports {} => federation::list_spam_reports(&state.router()),
        DismissSpamReports { ids } => federation::dismiss_spam_reports(state, ids).await?,
        SetWebClient { enabled, organization } => chat::set_web_client(state, enabled, organization).await?,
        SetPushTimeout { seconds } => chat::set_push_timeout(state, seconds).await?,
        TakeOver {} => takeover::take_over(state).await?,
        DropHeld { work } => takeover::drop_held(state, work).await?,
        ShowUpload {} => upload_state::upload_state(state),
        ShowChat {} => chat::chat(state),
        SetPubsub(change) => pubsub::set_pubsub(state, change).await?,
        ShowPubsub {} => pubsub::pubsub(&state.router()),
        ListPubsubNodes { domain, after } => pubsub::pubsub_nodes(state, domain.as_deref(), after.as_deref())?,
        ShowPubsubNode { node, domain } => pubsub::pubsub_node(state, domain.as_deref(), &node)?,
        SetPubsubNode(change) => pubsub::orders::set_pubsub_node(state, streams, &change).await?,
        RemovePubsubNode { node, domain } => pubsub::orders::remove_pubsub_node(state, streams, domain.as_deref(), &node).await?,
        PublishItem(item) => pubsub::orders::publish_item(state, streams, &item, caller).await?,
        RetractItem { node, domain, id, from } => {
            pubsub::orders::retract_item(state, streams, domain.as_deref(), &node, id, from.as_deref(), caller).await?
        },
        SendMessage(message) => sending::send_message(state, streams, &message, caller).await?,
        Import(import) => import::import(state, store, *import).await?,
        MergeImport(merge) => import::merge::merge_import(state, *merge).await?,
        ListImported { rooms, after } => import::merge::list_imported(state, rooms, after.as_deref())?,
        Export { owner, after } => export::export(state, store, &owner, after.as_deref(), caller).await?,
        TryDirectory(wanted) => directory::try_directory(state, *wanted).await?,
        Invite(wanted) => invitation::invite(consensus, &node.peers, config, *wanted).await?,
        RevealSettings { domain } => settings::reveal_settings(state, domain.as_deref()),
        SetAcme(wanted) => acme::set_acme(state, *wanted).await?,
        ShowFloating {} => Box::new(node.check_floating()),
        ShareCertificate {} => shared_certificate::share_certificate(state, config).await?,
        ReadEvents { application, after, wait_seconds, limit } => {
            events::read_events(node, state, (application.as_deref(), caller), after.as_deref(), wait_seconds, limit).await?
        },
        SeekApplication { name, after } => events::seek_application(node, state, &name, &after).await?,
        ShowAcme {} => node.acme_state(),
        PutApplication { application, tokens, keep_previous, kept_tokens } => applications::put_application(state, &application, tokens, keep_previous, &kept_tokens).await?,
        RevealRestoredSecrets {} => applications::restored_secrets(node, state).await?,
        DiscardRestoredCa {} => node.discard_restored_ca().await?,
        RotateApplication { name } => applications::rotate_application(state, &name).await?,
        RetireApplicationToken { name, end_links } => applications::retire_application_token(state, &name, end_links).await?,
        RemoveApplication { name } => applications::remove_application(state, &name).await?,
        ListApplications {} => applications::list_applications(&state.router()),
        PutWebAccount { name, password, role } => web_accounts::put_web_account(node, state, name, password, role).await?,
        RemoveWebAccount { name } => web_accounts::remove_web_account(node, state, name).await?,
        ListWebAccounts {} => web_accounts::list_web_accounts(node),
        PutOperatorRecord { name, value, part, more } => operator_records::put_operator_record(state, name, value, part, more).await?,
        ListOperatorRecords {} => operator_records::list_operator_records(state)?,
        RemoveJitsi {} => jitsi::remove_jitsi(state).await?,
        ShowJitsi {} => jitsi_details(&state.router()),
        ShowLimits {} => cluster::cluster_limits(&state.router())?,
        SetLimits(change) => cluster::set_limits(state, config, change).await?,
        SetSize { expected_users } => size::set_size(state, consensus, config, expected_users).await?,
        ShowContacts {} => cluster::contacts(&state.router()),
        SetContacts { addresses } => cluster::set_contacts(state, addresses).await?,
        Initialize { cluster_id } => membership::initialize(node, &cluster_id).await?,
        Join { address, bridges } => membership::join(node, &address, &bridges).await?,
        Reach { addresses } => membership::reach(consensus, &addresses).await?,
        Survivors {} => Survivors { store_lacks: store.lacks(), ..consensus.survivors().await },
        Recover {} => node.recover().await?,
        AddLearner { id, name, peer } => {
            let member = Member { name, peer: peer.to_string() };
            consensus.add_learner(id.0, member).await.map_err(failed)?;
        },
        ChangeVoters { ids } => {
            let ids = ids.into_iter().map(|id| id.0).collect();
            consensus.change_voters(ids).await.map_err(failed)?;
        },
        RemoveMember { member } => {
            let id = membership::member_id(consensus, &member)?;
            consensus.remove_member(id).await.map_err(failed)?;
        },
        TransferLeader { to } => {
            let to = to.map(|to| membership::member_id(consensus, &to)).transpose()?;
            majority::require_successor(node, to).await?;
            consensus.appoint_leader(to).await.map_err(failed)?;
        },
        RaiseLevel { to } => consensus.raise_level(Level(to)).await.map_err(failed)?,
        Drain { on } => membership::drain(node, on).await?,
        RetireSecret { name, generation } => bridges::retire_secret(state, &name, generation).await?,
        LimitBridge { name, limits } => bridges::limit_bridge(state, &name, limits).await?,
        ShareBridge { name, shared } => bridges::share_bridge(state, &name, shared).await?,
        SetGateway { name, gateway } => bridges::set_gateway(state, &name, gateway).await?,
        RemoveBridge { name } => bridges::remove_bridge(state, &name).await?,
        Reload {} => settings::reload(node)?,
    }
}
