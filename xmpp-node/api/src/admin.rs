//! The requests of the admin API, and their responses.
//!
//! On the wire a request is `POST /v1/<name>` with its fields as a JSON object, e.g. `POST /v1/initialize` with
//! `{"cluster_id":"c1"}`; the answer is the JSON of the value inside [`Response`], an error that of [`AdminError`].
//! Requests that change the cluster may be sent to any node; one that cannot reach the leader for the caller answers
//! [`ErrorCode::NotLeader`] with the leader's address. All requests may be repeated safely.
//!
//! Length: one enum with all requests, and what stands beside each of them.

mod abuse;
mod chat;
mod check;
mod cluster;
mod directory;
mod domains;
mod erasure;
mod erasure_size;
mod error;
mod invitation;
mod jitsi;
mod rooms;
mod search;
mod secret;
mod settings;
mod storage;
mod survivors;
pub mod transfer;
mod users;
mod web_accounts;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

pub use self::abuse::{
    Consumer, MessagePage, MessageSearch, MessageSummary, TopConsumers, Unit, UploadedFile,
};
pub use self::chat::{Chat, Upload, UploadBucket};
pub use self::check::{MAX_SECRET_BYTES, MAX_USER_BYTES, MAX_VOTERS};
pub use self::cluster::{Budget, ClusterLimits, Contacts, LimitChange};
pub use self::directory::*;
pub use self::domains::*;
pub use self::erasure::{
    ErasureStatus, ErasureTarget, MAX_ERASURE_TARGETS, MAX_GRACE_SECONDS, PendingErasure,
};
pub use self::erasure_size::{ErasureScope, ErasureSize};
pub use self::error::{AdminError, ErrorCode};
pub use self::invitation::*;
pub use self::jitsi::{
    Conference, Jitsi, JitsiAccount, JitsiDetails, JitsiDomains, JitsiFeatures, JitsiLogin,
    JitsiProgram, JitsiStatus, Participant, Videobridge,
};
pub use self::rooms::{
    Affiliation, AffiliationName, Affiliations, Occupant, RoleName, Room, RoomDetails,
    RoomSettings, Rooms,
};
pub use self::search::{DEFAULT_PAGE, MAX_PAGE, Only, RoomPage, Search, UserPage};
pub use self::secret::{Redacted, Secret};
pub use self::settings::Settings;
pub use self::storage::{FileUsage, Storage, UploadState};
pub use self::survivors::{Place, Survivor, Survivors};
use self::transfer::{Exported, Import, Imported};
pub use self::users::{Device, DisabledBy, UserDetails};
pub use self::web_accounts::{WebAccount, WebRole};
use crate::address::HostPort;
use crate::dns_name;
use crate::status::{NodeId, NodeStatus, OverriddenKey};

/// A request to a node. Externally tagged: the tag is the last part of the path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Request {
    /// Asks for the status of the node and its cluster. Answers [`Response::Status`].
    Status {},
    /// Makes a cluster of this one empty node. Answers [`Response::Done`].
    Initialize {
        /// Id of the new cluster; see `cluster.id` of the configuration.
        cluster_id: String,
    },
    /// Lets this empty node join a cluster through one of its members. Answers [`Response::Done`] once it votes.
    Join {
        /// Peer address of a member; the port is 7222 where the command line is given none.
        address: HostPort,
        /// Bridges that the cluster must know by these secrets, else it does not take the node in; at most 4096.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        bridges: Vec<KnownBridge>,
    },
    /// Tells this member where others are now, after all members have moved. Answers [`Response::Done`] once it has met
    /// all of them.
    Reach {
        /// Their peer addresses, at least one and at most 32.
        addresses: Vec<HostPort>,
    },
    /// Compares what the members have that can be reached, after a majority was lost. Answers [`Response::Survivors`].
    Survivors {},
    /// Lets this member go on alone, after a majority was lost for good. The other members lose what only they have, and
    /// join as new ones. Answers [`Response::Done`] before the node serves again. Refused while there is a leader.
    Recover {},
    /// Adds a member that receives the log but does not vote. Answers [`Response::Done`] once it has caught up.
    AddLearner {
        /// Identity of the new member.
        id: NodeId,
        /// Its name; an unreachable member of the same name is replaced.
        name: String,
        /// Its peer address.
        peer: HostPort,
    },
    /// Makes exactly these members the voters, in one joint change. Answers [`Response::Done`].
    ChangeVoters {
        /// The voters: at least one, each a member that has caught up. An even number is allowed but gains nothing.
        ids: BTreeSet<NodeId>,
    },
    /// Takes a member out for good; its identity will not be accepted again. Answers [`Response::Done`].
    RemoveMember {
        /// The member to remove.
        member: Member,
    },
    /// Hands leadership over. Answers [`Response::Done`] once the other leads.
    TransferLeader {
        /// The next leader; by default the voter with the longest log.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<Member>,
    },
    /// Raises the level of the cluster, after which no member can go back to a release that does not support it.
    /// Answers [`Response::Done`], also if the cluster has this level already.
    RaiseLevel {
        /// The new level: any that all members support.
        to: u16,
    },
    /// Asks whether a member may be stopped now without losing the quorum. Answers [`Response::Decision`].
    MayRestart {
        /// Name of the member.
        name: String,
    },
    /// Makes this node refuse new streams and ask its present ones to move, or ends that. Answers [`Response::Done`].
    Drain {
        /// Begin (`true`) or end (`false`).
        on: bool,
    },
    /// Accepts a bridge. Answers [`Response::Bridge`] with its secret.
    PutBridge {
        /// Name of the bridge, the first label of its address.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// Its secret; by default the node makes one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        secret: Option<Secret>,
    },
    /// Gives a bridge a new secret beside its present one. Answers [`Response::Bridge`] with the new secret.
    RotateBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The new secret; by default the node makes one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        secret: Option<Secret>,
    },
    /// Ends the use of a bridge's older secret. Answers [`Response::Done`].
    RetireSecret {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The generation that ends, as it must be the older of two.
        generation: u64,
    },
    /// Replaces the limits of one bridge. Answers [`Response::Done`].
    LimitBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The new limits; the cluster's apply where one is absent.
        #[serde(default)]
        limits: BridgeLimits,
    },
    /// Allows several connections to serve a bridge at once, or only one. Answers [`Response::Done`]. When sharing
    /// ends, all connections but the oldest are closed.
    ShareBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// Whether it is shared.
        shared: bool,
    },
    /// Refuses a bridge from now on, closes its streams, answers what waits for it with errors. Answers
    /// [`Response::Done`].
    RemoveBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
    },
    /// Lists the bridges and, if asked for, their secrets. Answers [`Response::Bridges`].
    ListBridges {
        /// Whether to include the secrets.
        #[serde(default)]
        reveal: bool,
    },
    /// Accepts a user, or gives one a new password. Answers [`Response::Done`]. The cluster keeps only salts and keys
    /// of SCRAM, never the password.
    PutUser {
        /// Name of the user: the whole address, or in the first domain the part before `@`.
        name: String,
        /// The password.
        password: Secret,
        /// Whether to replace the password of an existing user. Without it, an existing user is an error.
        #[serde(default)]
        replace: bool,
    },
    /// Removes a user, ends the user's streams, answers what waits for the user with errors. Answers [`Response::Done`].
    RemoveUser {
        /// Name of the user.
        name: String,
    },
    /// Lists the users. Answers [`Response::Users`].
    ListUsers {},
    /// Searches for users. Answers [`Response::UserPage`].
    FindUsers(Search),
    /// Shows a user, with its state and its devices. Answers [`Response::User`].
    ShowUser {
        /// Name of the user.
        name: String,
    },
    /// Changes the display name and the shared groups of a user, wholly or not at all. Answers [`Response::Done`].
    SetUser {
        /// Name of the user.
        name: String,
        /// The name under which the members of its groups see it, or an empty text for none. By default it stays.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        display_name: Option<String>,
        /// All its groups, at most 16. By default they stay.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        groups: Option<Vec<String>>,
    },
    /// Ends the sessions of a user and refuses its log-ins. It keeps all that it has. Answers [`Response::Done`].
    DisableUser {
        /// Name of the user.
        name: String,
    },
    /// Lets a disabled user log in again. Answers [`Response::Done`].
    EnableUser {
        /// Name of the user.
        name: String,
    },
    /// Ends one session of a user. Its client may log in again. Answers [`Response::Done`], also if there is no such session.
    EndSession {
        /// Name of the user.
        name: String,
        /// The resource of the session.
        resource: String,
    },
    /// Offers chat rooms from now on, or changes who may do what in them. Answers [`Response::Done`]. If there are rooms at
    /// another domain, these end.
    ServeRooms {
        /// The domain of the rooms; by default `conference.` and the XMPP domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// The addresses that may create rooms, at most 100; by default everybody may.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        creators: Vec<String>,
        /// The addresses that own all rooms, at most 100.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        owners: Vec<String>,
    },
    /// Ends all chat rooms, and offers none from now on. Answers [`Response::Done`].
    StopRooms {},
    /// Lists the chat rooms. Answers [`Response::Rooms`].
    ListRooms {},
    /// Searches for chat rooms. Answers [`Response::RoomPage`].
    FindRooms(Search),
    /// Shows a chat room, with those who are in it. Answers [`Response::Room`].
    ShowRoom {
        /// Name of the room: the whole address, or in the default service the part before `@`.
        name: String,
    },
    /// Creates a persistent chat room. Answers [`Response::Done`]. An existing room is an error.
    CreateRoom {
        /// Name of the room.
        name: String,
        /// The settings that differ from the defaults.
        #[serde(default)]
        settings: RoomSettings,
        /// Its owners, admins, members and outcasts.
        #[serde(default)]
        affiliations: Affiliations,
    },
    /// Changes a chat room, wholly or not at all. Answers [`Response::Done`].
    SetRoom {
        /// Name of the room.
        name: String,
        /// The settings that change.
        #[serde(default)]
        settings: RoomSettings,
        /// The affiliations that change.
        #[serde(default)]
        affiliations: Affiliations,
    },
    /// Destroys a chat room. Answers [`Response::Done`].
    DestroyRoom {
        /// Name of the room.
        name: String,
    },
    /// Shows the limits of queues and the budgets of modules. Answers [`Response::Limits`].
    ShowLimits {},
    /// Changes them, wholly or not at all. Answers [`Response::Limits`].
    SetLimits(LimitChange),
    /// Shows the contact addresses of the service. Answers [`Response::Contacts`].
    ShowContacts {},
    /// Replaces the contact addresses of the purposes that it names. Answers [`Response::Contacts`].
    SetContacts {
        /// An empty list removes the addresses of a purpose.
        addresses: Contacts,
    },
    /// Adds a domain of users, or replaces its settings. Answers [`Response::Done`], and changes nothing if they are the same.
    PutDomain {
        /// The domain.
        domain: Box<Domain>,
        /// The parts that stay as they are, whatever `domain` says.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        keep: Vec<DomainPart>,
    },
    /// Removes a domain, and ends the sessions there. The first domain only gets the settings of the nodes' files back. Answers [`Response::Done`].
    RemoveDomain {
        /// The domain.
        name: String,
        /// Whether its users are removed too, with all that they have. Without it, a domain with users is an error.
        #[serde(default)]
        users: bool,
    },
    /// Lists the domains of users. Answers [`Response::Domains`].
    ListDomains {},
    /// Adds a room service, or replaces its rules. Answers [`Response::Done`]. Existing rooms keep their settings.
    PutRoomService(Box<RoomService>),
    /// Ends a room service and all its rooms. Answers [`Response::Done`].
    RemoveRoomService {
        /// Its domain.
        domain: String,
    },
    /// Makes the domains, room services and users of Jitsi Meet, or changes those that differ. Answers [`Response::Done`].
    SetJitsi(Box<Jitsi>),
    /// Ends all conferences, and removes what `set_jitsi` has made, except for a domain with other users. Answers [`Response::Done`], also if Jitsi is not set up.
    RemoveJitsi {},
    /// Shows Jitsi's conferences and videobridges. Answers [`Response::Jitsi`].
    ShowJitsi {},
    /// Replaces the services for chat, and switches the store on if one needs it. What is stored stays. Answers [`Response::Done`].
    SetChat(Box<Chat>),
    /// Shows the services for chat, without secrets. Answers [`Response::Chat`].
    ShowChat {},
    /// Shows the settings of uploads without secrets, also while uploads are disabled. Answers [`Response::Upload`].
    ShowUpload {},
    /// Shows how much the cluster stores. Answers [`Response::Storage`].
    ShowStorage {},
    /// Tells how full the volume of the backups is, so that the members can warn of it. Answers [`Response::Done`].
    ReportBackupVolume {
        /// The bytes of the backups to keep and of the next one.
        needed_bytes: u64,
        /// The bytes that the cluster's backups take now, plus the free space.
        available_bytes: u64,
    },
    /// Moves the store to a database while the cluster runs, or starts it there. Answers [`Response::Done`] once the database is
    /// checked; the status shows the progress. Naming the present database ends a move, and replaces its password and CA.
    MoveStore {
        /// The connection URL of PostgreSQL, as for libpq; without it, SQLite on each node.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        postgresql: Option<Secret>,
        /// The certificates, as PEM, by which that server is verified.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ca: Option<String>,
    },
    /// Lets a store that has a gap go on without the records that no reachable member has. Answers [`Response::Done`].
    AcceptStoreGap {},
    /// Takes the targets out of service at once, and erases their data after a grace period. Answers [`Response::Done`], also for a target
    /// that does not exist. Repeating it can only lengthen a grace period, unless that is 0.
    ScheduleErasure {
        /// At most 1000.
        targets: Vec<ErasureTarget>,
        /// The grace period, at most ten years. With 0, the data is erased at once.
        grace_seconds: u64,
    },
    /// Puts targets back into service with all their data. Answers [`Response::Done`], also for one whose erasure is not pending.
    CancelErasure {
        /// At most 1000.
        targets: Vec<ErasureTarget>,
    },
    /// Erases pending targets now, a domain with its users. Answers [`Response::Done`]. It leaves a target alone whose erasure is not pending.
    EraseNow {
        /// At most 1000.
        targets: Vec<ErasureTarget>,
    },
    /// Lists the pending erasures. Answers [`Response::Erasures`].
    ListErasures {},
    /// Measures how much data an erasure would remove, and changes nothing. Answers [`Response::ErasureSize`].
    MeasureErasure(ErasureScope),
    /// Locks all devices of a user out in one step: ends their sessions and push registrations, and replaces the password or
    /// disables the user. Answers [`Response::Done`].
    LockOutUser {
        /// Name of the user.
        name: String,
        /// The new password. Without one the user is disabled, which is the only choice in a domain with a directory.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password: Option<Secret>,
    },
    /// Shows who uses most of the CPU time and of each budget. Answers [`Response::TopConsumers`].
    TopConsumers {
        /// The maximum number for each resource, 1 to 100; by default 5.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u32>,
    },
    /// Searches the messages of a user or a room. Answers [`Response::Messages`].
    FindMessages(Box<MessageSearch>),
    /// Deletes one message from the archive of a user, or from the archive and the history of a room. Answers [`Response::Done`].
    DeleteMessage {
        /// The address of the user or the room.
        owner: String,
        /// The id of the message there.
        id: String,
    },
    /// Shows an uploaded file. Answers [`Response::File`].
    ShowFile {
        /// Its URL.
        url: Secret,
    },
    /// Deletes an uploaded file, in the store or in the bucket. Answers [`Response::File`].
    DeleteFile {
        /// Its URL.
        url: Secret,
    },
    /// Deletes the messages that wait for a user, and sends errors to their senders. Answers [`Response::Done`].
    DeleteOfflineMessages {
        /// Name of the user.
        name: String,
        /// Only those from this bare address or domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<String>,
    },
    /// Lists the rooms of one creator. Answers [`Response::RoomAddresses`].
    ListCreatedRooms {
        /// The creator, as `top_consumers` names it.
        creator: String,
    },
    /// Destroys all rooms of one creator. Answers [`Response::RoomAddresses`].
    DestroyCreatedRooms {
        /// The creator, as `top_consumers` names it.
        creator: String,
    },
    /// Takes over users and rooms from another server. Answers [`Response::Imported`].
    Import(Box<Import>),
    /// Reads a page of all that a user or a room has, with the keys of its password. Answers [`Response::Exported`].
    Export {
        /// The bare address of the user or the room.
        owner: String,
        /// The value of `next` in the page before.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    },
    /// Tries the directory of a domain from this node. Answers [`Response::DirectoryReport`].
    TryDirectory(Box<TryDirectory>),
    /// Makes an invitation, by which further hosts join. Answers [`Response::Invitation`].
    Invite(Box<Invite>),
    /// Reads settings with their secrets, so that the caller can change a part of them. Answers [`Response::Settings`].
    RevealSettings {
        /// The domain whose settings are included; by default none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    },
    /// Adds or changes an account of the web pages on all members, and ends its sessions. Answers [`Response::Done`].
    PutWebAccount {
        /// Its name: 1 to 64 letters, digits, `.`, `-`, `_` and `@`.
        name: String,
        /// Its password, 8 to 1024 bytes; by default the one that it has on the answering node.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password: Option<Secret>,
        /// Its role; by default the one that it has on the answering node, or `read-only`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<WebRole>,
    },
    /// Removes an account of the web pages from all members and their files. Answers [`Response::Done`], also for an unknown name.
    RemoveWebAccount {
        /// Its name.
        name: String,
    },
    /// Lists the accounts of the web pages. Answers [`Response::WebAccounts`].
    ListWebAccounts {},
    /// Reads certificates and keys again. Answers [`Response::Done`] if all are good, or [`Response::Reloaded`] if
    /// the configuration file has changed too, or has keys that the cluster overrides.
    Reload {},
}

/// Gives each request its name.
macro_rules! names {
    ($($request:ident = $name:literal,)*) => {
        impl Request {
            /// Every name, the last part of the request's path.
            pub const NAMES: [&'static str; [$($name),*].len()] = [$($name),*];

            /// The last part of the request's path.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(Self::$request { .. } => $name,)* }
            }
        }
    };
}

names! {
    Status = "status",
    Initialize = "initialize",
    Join = "join",
    Reach = "reach",
    Survivors = "survivors",
    Recover = "recover",
    AddLearner = "add_learner",
    ChangeVoters = "change_voters",
    RemoveMember = "remove_member",
    TransferLeader = "transfer_leader",
    RaiseLevel = "raise_level",
    MayRestart = "may_restart",
    Drain = "drain",
    PutBridge = "put_bridge",
    RotateBridge = "rotate_bridge",
    RetireSecret = "retire_secret",
    LimitBridge = "limit_bridge",
    ShareBridge = "share_bridge",
    RemoveBridge = "remove_bridge",
    ListBridges = "list_bridges",
    PutUser = "put_user",
    RemoveUser = "remove_user",
    ListUsers = "list_users",
    FindUsers = "find_users",
    ShowUser = "show_user",
    SetUser = "set_user",
    DisableUser = "disable_user",
    EnableUser = "enable_user",
    EndSession = "end_session",
    ServeRooms = "serve_rooms",
    StopRooms = "stop_rooms",
    ListRooms = "list_rooms",
    FindRooms = "find_rooms",
    ShowRoom = "show_room",
    CreateRoom = "create_room",
    SetRoom = "set_room",
    DestroyRoom = "destroy_room",
    ShowLimits = "show_limits",
    SetLimits = "set_limits",
    ShowContacts = "show_contacts",
    SetContacts = "set_contacts",
    PutDomain = "put_domain",
    RemoveDomain = "remove_domain",
    ListDomains = "list_domains",
    PutRoomService = "put_room_service",
    RemoveRoomService = "remove_room_service",
    SetJitsi = "set_jitsi",
    RemoveJitsi = "remove_jitsi",
    ShowJitsi = "show_jitsi",
    SetChat = "set_chat",
    ShowChat = "show_chat",
    ShowUpload = "show_upload",
    ShowStorage = "show_storage",
    ReportBackupVolume = "report_backup_volume",
    MoveStore = "move_store",
    AcceptStoreGap = "accept_store_gap",
    ScheduleErasure = "schedule_erasure",
    CancelErasure = "cancel_erasure",
    EraseNow = "erase_now",
    ListErasures = "list_erasures",
    MeasureErasure = "measure_erasure",
    LockOutUser = "lock_out_user",
    TopConsumers = "top_consumers",
    FindMessages = "find_messages",
    DeleteMessage = "delete_message",
    ShowFile = "show_file",
    DeleteFile = "delete_file",
    DeleteOfflineMessages = "delete_offline_messages",
    ListCreatedRooms = "list_created_rooms",
    DestroyCreatedRooms = "destroy_created_rooms",
    Import = "import",
    Export = "export",
    TryDirectory = "try_directory",
    Invite = "invite",
    RevealSettings = "reveal_settings",
    PutWebAccount = "put_web_account",
    RemoveWebAccount = "remove_web_account",
    ListWebAccounts = "list_web_accounts",
    Reload = "reload",
}

impl Request {
    /// Whether the request only reads, and shows no secret.
    #[must_use]
    pub const fn only_reads(&self) -> bool {
        matches!(
            self,
            Self::Status {}
                | Self::Survivors {}
                | Self::MayRestart { .. }
                | Self::ListBridges { reveal: false }
                | Self::ListUsers {}
                | Self::FindUsers(_)
                | Self::ShowUser { .. }
                | Self::ListRooms {}
                | Self::FindRooms(_)
                | Self::ShowStorage {}
                | Self::ShowRoom { .. }
                | Self::ShowLimits {}
                | Self::ShowContacts {}
                | Self::ListDomains {}
                | Self::ShowJitsi {}
                | Self::ShowChat {}
                | Self::ShowUpload {}
                | Self::ListWebAccounts {}
                | Self::ListErasures {}
                | Self::MeasureErasure(_)
                | Self::TopConsumers { .. }
                | Self::ListCreatedRooms { .. }
        )
    }

    /// Reads the answer to this request.
    ///
    /// # Errors
    /// The value is not what this kind of request is answered with.
    pub fn read_response<'de, D: Deserializer<'de>>(
        &self,
        answer: D,
    ) -> Result<Response, D::Error> {
        match self {
            Self::Status {} => {
                NodeStatus::deserialize(answer).map(|s| Response::Status(Box::new(s)))
            }
            Self::Survivors {} => Survivors::deserialize(answer).map(Response::Survivors),
            Self::MayRestart { .. } => Decision::deserialize(answer).map(Response::Decision),
            Self::PutBridge { .. } | Self::RotateBridge { .. } => {
                Bridge::deserialize(answer).map(Response::Bridge)
            }
            Self::ListBridges { .. } => Vec::deserialize(answer).map(Response::Bridges),
            Self::ListUsers {} => Vec::deserialize(answer).map(Response::Users),
            Self::FindUsers(_) => UserPage::deserialize(answer).map(Response::UserPage),
            Self::ShowUser { .. } => Box::deserialize(answer).map(Response::User),
            Self::FindRooms(_) => RoomPage::deserialize(answer).map(Response::RoomPage),
            Self::ShowStorage {} => Box::deserialize(answer).map(Response::Storage),
            Self::ListRooms {} => Rooms::deserialize(answer).map(Response::Rooms),
            Self::ShowRoom { .. } => RoomDetails::deserialize(answer).map(Response::Room),
            Self::ShowLimits {} | Self::SetLimits(_) => {
                ClusterLimits::deserialize(answer).map(Response::Limits)
            }
            Self::ShowContacts {} | Self::SetContacts { .. } => {
                Contacts::deserialize(answer).map(Response::Contacts)
            }
            Self::ListDomains {} => Vec::deserialize(answer).map(Response::Domains),
            Self::ShowJitsi {} => Box::deserialize(answer).map(Response::Jitsi),
            Self::ShowChat {} => Box::deserialize(answer).map(Response::Chat),
            Self::ListErasures {} => Vec::deserialize(answer).map(Response::Erasures),
            Self::ShowUpload {} => Box::deserialize(answer).map(Response::Upload),
            Self::MeasureErasure(_) => ErasureSize::deserialize(answer).map(Response::ErasureSize),
            Self::TopConsumers { .. } => Vec::deserialize(answer).map(Response::TopConsumers),
            Self::FindMessages(_) => MessagePage::deserialize(answer).map(Response::Messages),
            Self::ShowFile { .. } | Self::DeleteFile { .. } => {
                UploadedFile::deserialize(answer).map(Response::File)
            }
            Self::ListCreatedRooms { .. } | Self::DestroyCreatedRooms { .. } => {
                Vec::deserialize(answer).map(Response::RoomAddresses)
            }
            Self::Import(_) => Box::deserialize(answer).map(Response::Imported),
            Self::Export { .. } => Box::deserialize(answer).map(Response::Exported),
            Self::TryDirectory(_) => Box::deserialize(answer).map(Response::DirectoryReport),
            Self::Invite(_) => Box::deserialize(answer).map(Response::Invitation),
            Self::RevealSettings { .. } => Box::deserialize(answer).map(Response::Settings),
            Self::ListWebAccounts {} => Vec::deserialize(answer).map(Response::WebAccounts),
            Self::Reload {} => Reloaded::deserialize(answer).map(Response::from),
            Self::Initialize { .. }
            | Self::Join { .. }
            | Self::Reach { .. }
            | Self::Recover {}
            | Self::AddLearner { .. }
            | Self::ChangeVoters { .. }
            | Self::RemoveMember { .. }
            | Self::TransferLeader { .. }
            | Self::RaiseLevel { .. }
            | Self::Drain { .. }
            | Self::RetireSecret { .. }
            | Self::LimitBridge { .. }
            | Self::ShareBridge { .. }
            | Self::RemoveBridge { .. }
            | Self::PutUser { .. }
            | Self::RemoveUser { .. }
            | Self::SetUser { .. }
            | Self::DisableUser { .. }
            | Self::EnableUser { .. }
            | Self::EndSession { .. }
            | Self::ServeRooms { .. }
            | Self::StopRooms {}
            | Self::CreateRoom { .. }
            | Self::SetRoom { .. }
            | Self::PutDomain { .. }
            | Self::RemoveDomain { .. }
            | Self::PutRoomService(_)
            | Self::RemoveRoomService { .. }
            | Self::SetJitsi(_)
            | Self::RemoveJitsi {}
            | Self::SetChat(_)
            | Self::MoveStore { .. }
            | Self::AcceptStoreGap {}
            | Self::ReportBackupVolume { .. }
            | Self::ScheduleErasure { .. }
            | Self::CancelErasure { .. }
            | Self::EraseNow { .. }
            | Self::LockOutUser { .. }
            | Self::DeleteMessage { .. }
            | Self::DeleteOfflineMessages { .. }
            | Self::PutWebAccount { .. }
            | Self::RemoveWebAccount { .. }
            | Self::DestroyRoom { .. } => {
                Empty::deserialize(answer).map(|Empty {}| Response::Done {})
            }
        }
    }
}

/// A member, named or identified.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Member {
    /// By its name.
    Name(String),
    /// By its identity.
    Id(NodeId),
}

/// The answer to a request. On the wire it is the inner value alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Response {
    /// The request is done; a change of the cluster is committed and applied. `{}` on the wire.
    Done {},
    /// The node's status.
    Status(Box<NodeStatus>),
    /// What the members have.
    Survivors(Survivors),
    /// Whether something is allowed.
    Decision(Decision),
    /// One bridge.
    Bridge(Bridge),
    /// All bridges, sorted by name.
    Bridges(Vec<Bridge>),
    /// All users, sorted by name.
    Users(Vec<User>),
    /// A page of users.
    UserPage(UserPage),
    /// One user.
    User(Box<UserDetails>),
    /// A page of chat rooms.
    RoomPage(RoomPage),
    /// The storage in use.
    Storage(Box<Storage>),
    /// All chat rooms.
    Rooms(Rooms),
    /// One chat room.
    Room(RoomDetails),
    /// Limits and budgets.
    Limits(ClusterLimits),
    /// The contact addresses.
    Contacts(Contacts),
    /// All domains of users, beginning with the first one.
    Domains(Vec<DomainStatus>),
    /// Jitsi Meet.
    Jitsi(Box<JitsiDetails>),
    /// The services for chat.
    Chat(Box<Chat>),
    /// The pending erasures, by their deadlines.
    Erasures(Vec<PendingErasure>),
    /// What an erasure would remove.
    ErasureSize(ErasureSize),
    /// The top consumers of each resource.
    TopConsumers(Vec<TopConsumers>),
    /// The messages that a search has found.
    Messages(MessagePage),
    /// An uploaded file.
    File(UploadedFile),
    /// The addresses of rooms.
    RoomAddresses(Vec<String>),
    /// The settings of uploads.
    Upload(Box<UploadState>),
    /// What has become of an import.
    Imported(Box<Imported>),
    /// A page of an export.
    Exported(Box<Exported>),
    /// What is right and wrong with a directory.
    DirectoryReport(Box<DirectoryReport>),
    /// Settings with their secrets.
    Settings(Box<Settings>),
    /// The accounts of the web pages, sorted by name.
    WebAccounts(Vec<WebAccount>),
    /// An invitation.
    Invitation(Box<Invitation>),
    /// Certificates were reloaded, but changed settings were not.
    Reloaded(Reloaded),
}

/// What a reload has left as it was.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reloaded {
    /// The keys that have changed in the configuration file since the node started, sorted.
    #[serde(default)]
    pub need_restart: Vec<String>,
    /// A key or value in the file that this release does not know, and with which it would not start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown: Option<String>,
    /// The keys of the file that the cluster overrides. A restart does not put them into force.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub overridden: Vec<OverriddenKey>,
}

impl From<Reloaded> for Response {
    fn from(reloaded: Reloaded) -> Self {
        match reloaded.need_restart.is_empty() && reloaded.overridden.is_empty() {
            true => Self::Done {},
            false => Self::Reloaded(reloaded),
        }
    }
}

/// Whether something is allowed, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Decision {
    /// Whether it is allowed.
    pub allowed: bool,
    /// The reason.
    pub reason: String,
}

/// A bridge with its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Bridge {
    /// Name of the bridge.
    pub name: String,
    /// The domain that it is under.
    pub domain: String,
    /// Its secrets, one or two, the newest last. In the answer to `put_bridge` and `rotate_bridge`: the new one.
    pub secrets: Vec<BridgeSecret>,
    /// Limits that apply to this bridge alone.
    #[serde(default, skip_serializing_if = "BridgeLimits::is_empty")]
    pub limits: BridgeLimits,
    /// Whether several connections may serve it at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
}

/// Limits of one bridge; the configuration of the cluster applies where one is absent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BridgeLimits {
    /// Stanzas that a node reads from it per second; more must wait, and none is refused. 1 to 1 000 000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stanzas_per_second: Option<u32>,
    /// Bytes that a node reads from it per second. 1 024 to 1 073 741 824.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<u64>,
    /// Stanzas that may wait for it; no more than `limits.session_queue_stanzas`. 1 to 1 000 000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_stanzas: Option<u32>,
    /// Bytes that may wait for it; no more than `limits.session_queue_bytes`. 65 536 to 268 435 456.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub queue_bytes: Option<u64>,
}

impl BridgeLimits {
    /// Whether no limit is set.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// A user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct User {
    /// Name of the user: the part of the address before `@`, or outside the first domain the whole address.
    pub name: String,
    /// The address: `<name>@<domain>`.
    pub jid: String,
    /// The bound resources, including those that may be resumed.
    pub resources: Vec<String>,
    /// Stanzas that wait until a resource is available.
    pub waiting: u64,
}

/// A bridge that a joining node knows already.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KnownBridge {
    /// Name of the bridge.
    #[serde(deserialize_with = "dns_name::deserialize")]
    pub name: String,
    /// Its secret.
    pub secret: Secret,
}

/// One secret of a bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BridgeSecret {
    /// Counts up with each new secret of this bridge, from 1.
    pub generation: u64,
    /// The secret, if it was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
}

#[derive(Deserialize)]
struct Empty {}

#[cfg(test)]
mod tests;
