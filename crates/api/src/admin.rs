//! The requests of the admin API, and their responses.
//!
//! On the wire a request is `POST /v1/<name>` with its fields as a JSON object, e.g. `POST
//! /v1/initialize` with `{"cluster_id":"c1"}`; the answer is the JSON of the value inside
//! [`Response`], an error that of [`AdminError`]. Requests that change the cluster may be sent to
//! any node; one that cannot reach the leader for the caller answers [`ErrorCode::NotLeader`] with
//! the leader's address. All requests may be repeated safely.

mod abuse;
mod access;
mod acme;
mod applications;
mod approval;
mod audit;
pub mod call;
mod chat;
mod check;
mod cluster;
pub mod compatibility;
mod consequences;
mod conversations;
mod declare;
mod directory;
mod domains;
mod erasure;
mod erasure_size;
mod error;
mod events;
mod federation;
mod groups;
mod holdings;
mod invitation;
mod jitsi;
mod json;
pub mod merge;
mod message_details;
mod names;
mod operator_records;
mod personal_data;
mod preflight;
mod pubsub;
mod restored;
mod room_changed;
mod rooms;
mod roster;
mod search;
mod secret;
mod self_service;
mod sending;
mod settings;
mod size;
mod storage;
mod survivors;
pub mod transfer;
mod user_invitations;
mod users;
mod web_accounts;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

pub use self::abuse::{
    Consumer, MessagePage, MessageSearch, MessageSummary, TopConsumers, Unit, UploadedFile,
};
pub use self::access::{AccessGroup, AccessPage, AccessReason, RoomAccess};
pub use self::acme::{Acme, AcmeFailure, AcmeName, AcmeState, AcmeStatus};
pub use self::applications::*;
pub use self::approval::{ApprovalFallback, ApprovalHook, ApprovalStatus};
pub use self::call::Request;
pub use self::chat::{Chat, Upload, UploadBucket};
pub use self::check::{MAX_CA_BYTES, MAX_SECRET_BYTES, MAX_USER_BYTES, MAX_VOTERS};
pub use self::cluster::{Budget, ClusterLimits, Contacts, LimitChange};
pub use self::consequences::{AccessChange, Addresses, Consequences, Previewed, Warning};
pub use self::conversations::{Conversation, ConversationPage, ConversationSearch};
#[cfg(feature = "testing")]
pub use self::declare::Operation;
pub use self::declare::{Call, Done, Payload, RequiredRole, Runs};
pub use self::directory::*;
pub use self::domains::*;
pub use self::erasure::{
    ErasureStatus, ErasureTarget, MAX_ERASURE_TARGETS, MAX_GRACE_SECONDS, PendingErasure,
};
pub use self::erasure_size::{ErasedAuthor, ErasedMessage, ErasureScope, ErasureSize};
pub use self::error::{AdminError, ErrorCode};
pub use self::events::*;
pub use self::federation::*;
pub use self::groups::*;
pub use self::holdings::{Holding, Holdings};
pub use self::invitation::*;
pub use self::jitsi::{
    Conference, Jitsi, JitsiAccount, JitsiDetails, JitsiDomains, JitsiFeatures, JitsiLogin,
    JitsiProgram, JitsiStatus, Participant, Videobridge,
};
use self::merge::{ImportedOwner, Merged};
pub use self::message_details::MessageDetails;
pub use self::names::{NameKind, NameVisitor};
pub use self::operator_records::OperatorRecords;
pub use self::personal_data::{ErasedMessages, FilePage, FilePart, ListedFile};
pub use self::preflight::{DomainRemoval, UserCheck};
pub use self::pubsub::{
    NewItem, PublishedItem, Pubsub, PubsubChange, PubsubNode, PubsubNodeChange, PubsubNodeDetails,
    PubsubNodePage,
};
pub use self::restored::{ApplicationSecrets, MAX_KEPT_TOKENS, RestoredSecrets};
pub use self::room_changed::RoomChanged;
pub use self::rooms::RoomGroup;
pub use self::rooms::{
    Affiliation, AffiliationName, Affiliations, Occupant, RoleName, Room, RoomDetails, RoomErasure,
    RoomSettings, Rooms,
};
pub use self::roster::{Roster, RosterChange, RosterItem};
pub use self::search::{DEFAULT_PAGE, MAX_PAGE, Only, RoomPage, Search, UserPage};
pub use self::secret::{Redacted, Secret};
pub use self::self_service::{SelfService, USER_RECORD, is_manifest_user};
pub use self::sending::{NewMessage, SentMessage};
pub use self::settings::Settings;
pub use self::size::MAX_BODY_BYTES;
pub use self::storage::StartedChecks;
pub use self::storage::UploadLimits;
pub use self::storage::{FileUsage, Storage, UploadState};
pub use self::survivors::{Place, Survivor, Survivors};
use self::transfer::{Exported, Imported};
pub use self::user_invitations::{InvitationKind, InvitationLink, UserInvitation, UserInvitations};
pub use self::users::DisabledReason;
pub use self::users::{Device, DisabledBy, KnownDevice, PushRegistration, UserDetails};
pub use self::web_accounts::{WebAccount, WebRole};
use crate::dns_name;
use crate::status::{NodeId, NodeStatus, OverriddenKey};

/// A member, specified by name or ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Member {
    /// The member's name.
    Name(String),
    /// The member's ID.
    Id(NodeId),
}

declare::responses! {
    /// The node's status.
    Status(Box<NodeStatus>),
    /// The log positions of the reachable members.
    Survivors(Survivors),
    /// Whether an operation is allowed.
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
    /// The contacts of a user.
    Roster(Roster),
    /// A page of chat rooms.
    RoomPage(RoomPage),
    /// The storage in use.
    Storage(Box<Storage>),
    /// The members that check their stores.
    StartedChecks(StartedChecks),
    /// The credentials of a restored cluster.
    RestoredSecrets(RestoredSecrets),
    /// Whether users could be added.
    UserCheck(UserCheck),
    /// What the removal of a domain takes from others.
    DomainRemoval(DomainRemoval),
    /// All chat rooms.
    Rooms(Rooms),
    /// One chat room.
    Room(RoomDetails),
    /// All groups, sorted by domain and name.
    Groups(Vec<Group>),
    /// One group.
    Group(Box<GroupDetails>),
    /// A page of who can read which room.
    AccessPage(AccessPage),
    /// What some names have in rooms and publish-subscribe nodes.
    Holdings(Holdings),
    /// The effects of a change of a room that its request has not named.
    RoomChanged(RoomChanged),
    /// What a change does besides what its request says.
    Consequences(Consequences),
    /// Limits and budgets.
    Limits(ClusterLimits),
    /// The contact addresses.
    Contacts(Contacts),
    /// All user domains, starting with the first domain.
    Domains(Vec<DomainStatus>),
    /// Jitsi Meet.
    Jitsi(Box<JitsiDetails>),
    /// The chat services.
    Chat(Box<Chat>),
    /// The pending erasures, sorted by deadline.
    Erasures(Vec<PendingErasure>),
    /// The amount of data that an erasure would remove.
    ErasureSize(ErasureSize),
    /// The top consumers of each resource.
    TopConsumers(Vec<TopConsumers>),
    /// The results of a message search.
    Messages(MessagePage),
    /// The conversations of a user.
    Conversations(ConversationPage),
    /// The settings of the publish-subscribe service.
    Pubsub(Pubsub),
    /// A page of publish-subscribe nodes.
    PubsubNodes(PubsubNodePage),
    /// One publish-subscribe node.
    PubsubNode(Box<PubsubNodeDetails>),
    /// An item that was accepted.
    PublishedItem(PublishedItem),
    /// A message that was accepted.
    SentMessage(SentMessage),
    /// An uploaded file.
    File(UploadedFile),
    /// A page of a user's files.
    Files(FilePage),
    /// A part of a file's content.
    FilePart(FilePart),
    /// The progress of erasing a user's room messages.
    ErasedMessages(ErasedMessages),
    /// The addresses of rooms.
    RoomAddresses(Vec<String>),
    /// The upload settings.
    Upload(Box<UploadState>),
    /// The result of an import.
    Imported(Box<Imported>),
    /// The result of a merge.
    Merged(Box<Merged>),
    /// A page of imported users or rooms, sorted by address.
    ImportedOwners(Vec<ImportedOwner>),
    /// A page of an export.
    Exported(Box<Exported>),
    /// The result of a directory test.
    DirectoryReport(Box<DirectoryReport>),
    /// Settings with their secrets.
    Settings(Box<Settings>),
    /// The accounts of the web pages, sorted by name.
    WebAccounts(Vec<WebAccount>),
    /// The records of the Kubernetes operator.
    OperatorRecords(OperatorRecords),
    /// The ACME settings and certificates.
    Acme(Box<AcmeState>),
    /// The floating addresses of the node.
    Floating(Box<crate::status::FloatingStatus>),
    /// One application.
    Application(Box<ApplicationState>),
    /// All applications, sorted by name.
    Applications(Vec<ApplicationState>),
    /// A page of events.
    Events(EventPage),
    /// An invitation.
    Invitation(Box<Invitation>),
    /// A new invitation of a user or a password reset, with its links.
    InvitationLink(InvitationLink),
    /// An invitation of a user, or a password reset.
    UserInvitation(UserInvitation),
    /// All of these, and their settings.
    UserInvitations(UserInvitations),
    /// The federation settings, and their effect on each member.
    Federation(Box<FederationState>),
    /// The blocked domains.
    BlockedDomains(BlockedDomains),
    /// Links to remote servers.
    FederationLinks(FederationLinks),
    /// The result of a federation test.
    FederationTrial(FederationTrial),
    /// The memberships that a request could not end.
    MembershipsChanged(MembershipsChanged),
    /// The spam reports, oldest first.
    SpamReports(Vec<SpamReport>),
}

/// The settings that a reload did not apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reloaded {
    /// The keys that have changed in the configuration file since the node started, sorted.
    #[serde(default)]
    pub need_restart: Vec<String>,
    /// An unrecognized key or value in the file, which would prevent this release from starting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unknown: Option<String>,
    /// The keys in the file that the cluster overrides. They have no effect, even after a restart.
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

/// Whether an operation is allowed, and why.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Decision {
    /// Whether the operation is allowed.
    pub allowed: bool,
    /// The reason.
    pub reason: String,
}

/// A bridge with its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Bridge {
    /// Name of the bridge.
    pub name: String,
    /// The bridge's parent domain.
    pub domain: String,
    /// The bridge's secrets (one or two), newest last. `put_bridge` and `rotate_bridge` return
    /// only the new secret.
    pub secrets: Vec<BridgeSecret>,
    /// Limits that apply to this bridge alone.
    #[serde(default, skip_serializing_if = "BridgeLimits::is_empty")]
    pub limits: BridgeLimits,
    /// Whether the bridge allows multiple concurrent connections.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub shared: bool,
    /// Whether the bridge has the privileges of a gateway.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gateway: bool,
}

/// The limits of one bridge. Omitted limits default to the cluster's configuration.
#[skip_serializing_none]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BridgeLimits {
    /// Rate limit in stanzas per second, 1 to 1 000 000. Excess stanzas are delayed, not rejected.
    pub stanzas_per_second: Option<u32>,
    /// Rate limit for data from the bridge in bytes per second, 1 024 to 1 073 741 824.
    pub bytes_per_second: Option<u64>,
    /// Maximum number of queued stanzas, 1 to 1 000 000. `limits.session_queue_stanzas` also
    /// applies.
    pub queue_stanzas: Option<u32>,
    /// Maximum number of queued bytes, 65 536 to 268 435 456. `limits.session_queue_bytes` also
    /// applies.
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
    /// Name of the user: the part before `@` in the first domain, otherwise the whole address.
    pub name: String,
    /// The address: `<name>@<domain>`.
    pub jid: String,
    /// The bound resources, including those that may be resumed.
    pub resources: Vec<String>,
    /// Number of stanzas queued for offline delivery.
    pub waiting: u64,
}

/// A bridge that a joining node expects to exist in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "testing", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct KnownBridge {
    /// Name of the bridge.
    #[serde(deserialize_with = "dns_name::deserialize")]
    pub name: String,
    /// The bridge's secret.
    pub secret: Secret,
}

/// One secret of a bridge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BridgeSecret {
    /// The generation number, which starts at 1 and increases with each new secret of the bridge.
    pub generation: u64,
    /// The secret, if requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
}

#[cfg(test)]
mod tests;
