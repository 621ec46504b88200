//! The declaration of each admin request. Each is a variant of [`Request`], and a struct that
//! implements [`Call`].
//!
//! A declaration has the name, the fields, the response type and all of these properties, whose
//! expressions can use the fields:
//!
//! | Property | Meaning |
//! |---|---|
//! | `role` | the [`RequiredRole`] of the caller |
//! | `writes` | whether the request changes the node or the cluster |
//! | `runs` | where and when it [`Runs`] |
//! | `check` | the validations; the first error is reported |
//! | `object`, `change` | the texts for the audit log, if any |
//! | `scopes`, `names` | only if applications may make the request: the scopes, of which they need one, and each field that names a user, a room or a domain (`names.rs`) |

use std::collections::BTreeSet;

use super::RequiredRole::{Admin, Backup, Reader};
use super::check::{abuse, acme, applications, chat, domains, events, roster, *};
use super::*;
use crate::address::HostPort;
use crate::config::{ValidationError, validate_cluster_id, validate_expected_users, validate_name};

declare::requests! {
    /// Returns the status of the node and its cluster.
    "status" Status {} -> Box<NodeStatus>,
        role: Reader, writes: false, runs: Locally, check: [], object: [], change: [];
    /// Creates a single-node cluster on this empty node. Fails if the node is in a cluster. Its
    /// queue limits become those of the cluster.
    "initialize" Initialize {
        /// Id of the new cluster; see `cluster.id` of the configuration.
        cluster_id: String,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [field("cluster_id", validate_cluster_id(cluster_id))],
        object: [cluster_id], change: [];
    /// Joins this empty node to an existing cluster. Returns when the node is a voter. Fails if the
    /// node is in a cluster. The node resumes the join after a restart.
    "join" Join {
        /// Peer address of a member. On the command line, the port defaults to 7222.
        address: HostPort,
        /// Up to 4096 bridges that must exist in the cluster with these secrets. Otherwise the join
        /// fails.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        bridges: Vec<KnownBridge>,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [validate_known_bridges(bridges)], object: [address], change: [];
    /// Connects to other members after all addresses have changed. Returns when all given addresses
    /// are reached.
    "reach" Reach {
        /// The members' peer addresses, at least one and at most 32.
        addresses: Vec<HostPort>,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [count("addresses", addresses.len(), 1..=MAX_ADDRESSES)],
        object: [], change: [];
    /// Compares the logs of the reachable members after the quorum was lost.
    "survivors" Survivors {} -> super::Survivors,
        role: Reader, writes: false, runs: Locally, check: [], object: [], change: [];
    /// Makes this node the only member after a permanent loss of quorum. Other members lose any
    /// data that this node lacks, and rejoin as new members. Returns before the node is ready.
    /// Fails if there is a leader. It watches the peers for 2 to 12 s, and also fails if a majority
    /// of the voters is running.
    "recover" Recover {} -> Done,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Adds a member that receives the log but does not vote. Returns when it has caught up. Fails
    /// if another member has the address.
    "add_learner" AddLearner {
        /// Identity of the new member.
        id: NodeId,
        /// The node's name; an unreachable member of the same name is replaced.
        name: String,
        /// The node's peer address.
        peer: HostPort,
    } -> Done,
        role: Admin, writes: true, runs: OnLeader, check: [field("name", validate_name(name))], object: [name],
        change: [];
    /// Replaces the set of voters in one joint consensus change. It makes the checks of
    /// `remove_member`.
    "change_voters" ChangeVoters {
        /// The voters: one or more members that have caught up. An even number is allowed but adds
        /// no fault tolerance.
        ids: BTreeSet<NodeId>,
    } -> Done,
        role: Admin, writes: true, runs: OnLeader, check: [count("ids", ids.len(), 1..=MAX_VOTERS)], object: [],
        change: [audit::list(ids)];
    /// Removes a member permanently. Its node ID cannot be reused. Fails with `unavailable` unless
    /// a majority of the remaining voters is reachable, ready and without a hung disk. A removed
    /// node that still runs becomes empty, and can join again.
    "remove_member" RemoveMember {
        /// The member to remove.
        member: Member,
    } -> Done,
        role: Admin, writes: true, runs: OnLeader, check: [], object: [audit::member(member)], change: [];
    /// Transfers leadership. Returns when the new leader has taken over. Fails if the target's disk
    /// hangs, or if it is not ready while another follower is. Not safe to repeat: without `to`,
    /// leadership moves again.
    "transfer_leader" TransferLeader {
        /// The next leader; by default the voter with the longest log.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        to: Option<Member>,
    } -> Done,
        role: Admin, writes: true, runs: OnLeader, check: [], object: [audit::member(to.as_ref()?)], change: [];
    /// Raises the cluster level. Members then cannot be downgraded to a release that does not
    /// support the level. Also succeeds if the cluster is already at this level.
    "raise_level" RaiseLevel {
        /// The new level, which all members must support.
        to: u16,
    } -> Done,
        role: Admin, writes: true, runs: OnLeader, check: [], object: [], change: [format!("to={to}")];
    /// Declares that a restored cluster replaces its original. Until then, it calls no other
    /// server, hook or ACME CA, writes nothing to the bucket, and resumes no request.
    "take_over" TakeOver {} -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [], change: [];
    /// Drops work of the original that `take_over` would continue. Fails after that request.
    "drop_held" DropHeld {
        /// What is dropped.
        work: crate::status::HeldWork,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [], change: [work.as_str()];
    /// Checks whether a member can be stopped now without losing the quorum. All other voters must
    /// be ready. Each syncs its log, so a hung disk delays the response.
    "may_restart" MayRestart {
        /// Name of the member.
        name: String,
    } -> Decision,
        role: Reader, writes: false, runs: Locally, check: [], object: [], change: [];
    /// Checks whether the cluster keeps its quorum without this node. For 10 s, the other members'
    /// checks do not rely on it.
    "prepare_stop" PrepareStop {} -> Decision,
        role: Admin, writes: false, runs: Locally, check: [], object: [], change: [];
    /// Starts or stops draining. A draining node rejects new streams and redirects existing
    /// streams.
    "drain" Drain {
        /// `true` starts draining; `false` stops it.
        on: bool,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [format!("on={on}")];
    /// Adds a bridge and returns it with its secret. If the bridge exists, it succeeds only with a
    /// current secret. Not safe to repeat: without `secret`, a second request fails, and only
    /// `list_bridges` shows the generated secret.
    "put_bridge" PutBridge {
        /// Name of the bridge, the first label of its address.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The bridge's secret; by default the node generates one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        secret: Option<Secret>,
    } -> Bridge,
        role: Admin, writes: true, runs: Locally,
        check: [bridge_name(name), field("secret", secret.as_ref().and_then(validate_secret))], object: [name],
        change: [];
    /// Adds a second secret to a bridge and returns the new secret. Fails if the bridge already has
    /// two. Not safe to repeat: without `secret`, a second request fails, and only `list_bridges`
    /// shows the generated secret.
    "rotate_bridge" RotateBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The new secret; by default the node generates one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        secret: Option<Secret>,
    } -> Bridge,
        role: Admin, writes: true, runs: CaughtUp,
        check: [bridge_name(name), field("secret", secret.as_ref().and_then(validate_secret))], object: [name],
        change: [];
    /// Revokes the older secret of a bridge. Open streams stay open. Generations are never reused.
    "retire_secret" RetireSecret {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The generation of the secret to retire, which must be the older of the two.
        generation: u64,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [bridge_name(name), validate_generation(*generation)],
        object: [name], change: [];
    /// Replaces the limits of one bridge.
    "limit_bridge" LimitBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// The new limits. An omitted limit defaults to the cluster's limit.
        #[serde(default)]
        limits: BridgeLimits,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [bridge_name(name), validate_limits(limits)], object: [name],
        change: [];
    /// Enables or disables multiple concurrent connections for a bridge. When sharing is disabled,
    /// all connections except the oldest are closed. The oldest gets their queued stanzas.
    "share_bridge" ShareBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// Whether the bridge is shared.
        shared: bool,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [bridge_name(name)], object: [name], change: [];
    /// Grants or withdraws the privileges of a gateway (XEP-0356), with which a bridge manages the
    /// contacts, bookmarks, read markers and sent messages that users have at its domain.
    "set_gateway" SetGateway {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
        /// Whether the bridge is a gateway.
        gateway: bool,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [bridge_name(name)], object: [name],
        change: [format!("gateway={gateway}")];
    /// Removes a bridge, closes its streams, and returns errors for its queued stanzas.
    "remove_bridge" RemoveBridge {
        /// Name of the bridge.
        #[serde(deserialize_with = "dns_name::deserialize")]
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [bridge_name(name)], object: [name], change: [];
    /// Lists the bridges, optionally with their secrets.
    "list_bridges" ListBridges {
        /// Whether to include the secrets.
        #[serde(default)]
        reveal: bool,
    } -> Vec<Bridge>,
        role: if *reveal { Admin } else { Reader }, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Reports which names `put_user` would reject, and changes nothing.
    "check_users" CheckUsers {
        /// Up to 1000 addresses. The domain can be omitted for the first domain.
        names: Vec<String>,
    } -> UserCheck,
        role: Admin, writes: false, runs: CaughtUp, check: [count("names", names.len(), 0..=1000)], object: [], change: [];
    /// Adds a user or changes a password. Another password than the present one ends the user's
    /// sessions. The cluster stores only SCRAM salts and keys.
    "put_user" PutUser {
        /// The user's address. The domain can be omitted for the first domain.
        name: String,
        /// The password.
        password: Secret,
        /// Whether to replace the password of an existing user. If false, the request fails if the
        /// user exists.
        #[serde(default)]
        replace: bool,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), field("password", validate_secret(password))],
        object: [name], change: [replace.then_some("password")?],
        scopes: [Users], names: [address("name", name)];
    /// Removes a user, closes the user's streams, and returns errors for the queued stanzas.
    /// For an application, it disables the user and erases the data after 7 days, unless
    /// `enable_user` restores the user.
    "remove_user" RemoveUser {
        /// Name of the user.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users, Erase], names: [user("name", name)];
    /// Lists the users.
    "list_users" ListUsers {} -> Vec<User>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Searches for users.
    "find_users" FindUsers(body: Search) -> UserPage,
        role: Reader, writes: false, runs: CaughtUp, check: [validate_search(body)], object: [], change: [],
        scopes: [Users], names: [domain("domain", &mut body.domain)];
    /// Shows a user, with its state and its devices.
    "show_user" ShowUser {
        /// Name of the user.
        name: String,
    } -> Box<UserDetails>,
        role: Reader, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Changes the display name and the shared groups of a user. The response names each omitted
    /// group in which the user stays, as in one from LDAP.
    "set_user" SetUser {
        /// Name of the user.
        name: String,
        /// The name shown to members of the user's groups. An empty string removes it. Unchanged if
        /// omitted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        display_name: Option<String>,
        /// All groups of the user, at most 16. Unchanged if omitted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        groups: Option<Vec<String>>,
    } -> MembershipsChanged,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name],
        change: [audit::user(display_name.as_deref(), groups.as_deref())],
        scopes: [Users], names: [user("name", name)];
    /// Sets the nickname and the avatar that a user's contacts see. Both are public, like a vCard.
    "set_profile" SetProfile {
        /// Name of the user.
        name: String,
        /// The nickname, at most 255 bytes. An empty string removes it. Unchanged if omitted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        nickname: Option<String>,
        /// A PNG, JPEG, GIF or WebP picture in Base64. About 47 KiB fit into a request. An empty
        /// string removes it. Unchanged if omitted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        avatar: Option<Secret>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), roster::nickname(nickname.as_deref())],
        object: [name], change: [], scopes: [Users], names: [user("name", name)];
    /// Ends the sessions of a user and rejects new logins. The user's data is kept.
    "disable_user" DisableUser {
        /// Name of the user.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Lets a disabled user log in again.
    "enable_user" EnableUser {
        /// Name of the user.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Confirms that an account belongs to the person who has its name in the domain's directory.
    "link_user" LinkUser {
        /// Name of the user.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [];
    /// Adds a user of the domain's directory or login hook, without a password, so that the user
    /// can get messages, contacts and rooms before the first login.
    "provision_user" ProvisionUser {
        /// Name of the user.
        name: String,
        /// The `user_id` that the login hook reports for this person. If omitted, the first login
        /// with the name gets the account.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user_id: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users], names: [address("name", name)];
    /// Shows the contacts of a user.
    "show_roster" ShowRoster {
        /// Name of the user.
        name: String,
    } -> Roster,
        role: Admin, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Adds a contact to the roster of a user, or changes it.
    "put_roster_item" PutRosterItem(body: Box<RosterChange>) -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [roster::change(body)], object: [body.name], change: [],
        scopes: [Users], names: [user("name", &mut body.name), peer("contact", &mut body.contact)];
    /// Removes a contact, and ends the subscriptions in both directions. Also succeeds if there is
    /// no such contact.
    "remove_roster_item" RemoveRosterItem {
        /// Name of the user.
        name: String,
        /// The contact: the name of a user, or any address.
        contact: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), field("contact", validate_address(contact))],
        object: [name], change: [], scopes: [Users], names: [user("name", name), peer("contact", contact)];
    /// Ends one session of a user. The client can log in again. Also succeeds if the session does
    /// not exist.
    "end_session" EndSession {
        /// Name of the user.
        name: String,
        /// The resource of the session.
        resource: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), validate_resource(resource)],
        object: [format!("{name}/{resource}")], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Enables the default room service or replaces its permissions. Changing its domain destroys
    /// its rooms.
    "serve_rooms" ServeRooms {
        /// The domain of the rooms. By default, the service keeps its domain, and a new one gets
        /// `conference.<XMPP domain>`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// The addresses that may create rooms, at most 100; unrestricted by default.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        creators: Vec<String>,
        /// The addresses that own all rooms, at most 100.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        owners: Vec<String>,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [validate_service(domain.as_deref(), creators, owners)],
        object: [domain.as_ref()?], change: [];
    /// Destroys all chat rooms and disables the room service.
    "stop_rooms" StopRooms {} -> Done,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Lists the chat rooms.
    "list_rooms" ListRooms {} -> Rooms,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Searches for chat rooms.
    "find_rooms" FindRooms(body: Search) -> RoomPage,
        role: Reader, writes: false, runs: CaughtUp, check: [validate_search(body)], object: [], change: [],
        scopes: [Rooms], names: [search(body)];
    /// Shows a chat room and its occupants.
    "show_room" ShowRoom {
        /// The room's address. The domain can be omitted for the default room service.
        name: String,
    } -> RoomDetails,
        role: Reader, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Rooms], names: [room("name", name)];
    /// Creates a persistent chat room. Fails if the room exists. Unless `members_only` is false, a
    /// room with members, or of an application, is private.
    "create_room" CreateRoom {
        /// Name of the room.
        name: String,
        /// The settings that differ from the defaults.
        #[serde(default)]
        settings: RoomSettings,
        /// The room's owners, admins, members and outcasts.
        #[serde(default)]
        affiliations: Affiliations,
        /// Whether all local members get a bookmark that joins the room automatically, and lose it
        /// with the membership. Until this is set, only those do whom an administrator adds to a
        /// private room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bookmark: Option<bool>,
    } -> RoomChanged,
        role: Admin, writes: true, runs: CaughtUp,
        check: [address(name), settings.validation_error(), count("affiliations", affiliations.len(), 0..=MAX_ROOM_LISTS)],
        object: [name], change: [audit::room(settings, affiliations)],
        scopes: [Rooms], names: [room("name", name), affiliations(affiliations)];
    /// Changes a chat room atomically. A temporary room that it makes members-only becomes
    /// persistent.
    "set_room" SetRoom {
        /// Name of the room.
        name: String,
        /// The settings to change.
        #[serde(default)]
        settings: RoomSettings,
        /// The affiliations to change.
        #[serde(default)]
        affiliations: Affiliations,
        /// Whether all local members get a bookmark that joins the room automatically, and lose it
        /// with the membership. Until this is set, only those do whom an administrator adds to a
        /// private room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        bookmark: Option<bool>,
    } -> RoomChanged,
        role: Admin, writes: true, runs: CaughtUp,
        check: [address(name), settings.validation_error(), count("affiliations", affiliations.len(), 0..=MAX_ROOM_LISTS)],
        object: [name], change: [audit::room(settings, affiliations)],
        scopes: [Rooms], names: [room("name", name), affiliations(affiliations)];
    /// Sets how long a room keeps its messages, and erases older ones. Requires level 9.
    "set_room_retention" SetRoomRetention {
        /// Name of the room.
        name: String,
        /// 1 to 36500. If omitted, only the cluster's retention applies.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        days: Option<u32>,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), field("days", days.and_then(chat::validate_days))],
        object: [name], change: [days.map_or_else(|| "never".to_owned(), |it| format!("days={it}"))],
        scopes: [Erase], names: [room("name", name)];
    /// Erases the messages of a room. Their files follow, and `erased` of `show_room` tells when
    /// that is done. Requires level 9.
    "clear_room" ClearRoom {
        /// Name of the room.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Erase], names: [room("name", name)];
    /// Destroys a chat room.
    "destroy_room" DestroyRoom {
        /// Name of the room.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: Locally, check: [address(name)], object: [name], change: [],
        scopes: [Rooms], names: [room("name", name)];
    /// Lists the rooms that a user can read, or the local users who can read a room, with the
    /// reasons. It needs a user, a room or both.
    "list_access" ListAccess {
        /// Name or address of the user.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<String>,
        /// Name or address of the room.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        room: Option<String>,
        /// The value of `next` from the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> AccessPage,
        role: Reader, writes: false, runs: CaughtUp, check: [field("user", user.as_deref().and_then(validate_address))], object: [], change: [];
    /// Returns the warnings and the changes of access that a request would answer, or fails as it
    /// would. It changes nothing.
    "preview" Preview {
        /// `create_room`, `set_room`, `set_group`, `remove_group`, `rename_group`, `set_user`,
        /// `put_user`, `rename_user`, `invite_user` or `set_reach`. Any text serves as a password.
        request: Previewed,
    } -> Consequences,
        role: Admin, writes: false, runs: CaughtUp, check: [request.0.validation_error()], object: [request.0.name()], change: [];
    /// Lists the affiliations, subscriptions and items that names have in rooms and
    /// publish-subscribe nodes.
    "list_holdings" ListHoldings {
        /// Up to 1000 names or addresses of users, who need not exist.
        names: Vec<String>,
    } -> Holdings,
        role: Reader, writes: false, runs: CaughtUp,
        check: [count("names", names.len(), 0..=1000), entries("names", names, validate_address)],
        object: [], change: [];
    /// Lists the groups of all domains.
    "list_groups" ListGroups {} -> Vec<Group>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Shows a group with its members.
    "show_group" ShowGroup {
        /// Name of the group.
        name: String,
        /// The domain of its members; by default the first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    } -> Box<GroupDetails>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [name], change: [];
    /// Creates or changes a group. Members get and lose their contacts, rooms and bookmarks
    /// accordingly. The response names each removed member who stays for another reason.
    "set_group" SetGroup(body: Box<GroupChange>) -> MembershipsChanged,
        role: Admin, writes: true, runs: CaughtUp, check: [body.validation_error()], object: [body.name], change: [];
    /// Removes a group. Its users and rooms continue to exist.
    "remove_group" RemoveGroup {
        /// Name of the group.
        name: String,
        /// The domain of its members; by default the first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [name], change: [];
    /// Renames a group. It keeps its members, rooms and invitations. Requires level 8.
    "rename_group" RenameGroup {
        /// Name of the group.
        name: String,
        /// The domain of its members; by default the first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// A name that no other group of the domain has.
        new_name: String,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("new_name", new_name.trim().is_empty().then_some("must not be empty"))],
        object: [name], change: [format!("new_name={new_name}")];
    /// Shows the queue limits and module budgets.
    "show_limits" ShowLimits {} -> ClusterLimits,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Changes queue limits and module budgets atomically.
    "set_limits" SetLimits(body: LimitChange) -> ClusterLimits,
        role: Admin, writes: true, runs: CaughtUp, check: [validate_budgets(body)], object: [],
        change: [serde_json::to_string(body).ok()?];
    /// Sets the expected number of users, from which the default limits and budgets follow. Fails
    /// if a member has too little memory, or if a lower value is too small for the existing users.
    /// Requires level 6.
    "set_size" SetSize {
        /// 1 to 1 000 000. If omitted, the default of 10 000 is restored.
        #[serde(default)]
        expected_users: Option<u32>,
    } -> ClusterLimits,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("expected_users", expected_users.and_then(validate_expected_users))], object: [],
        change: [expected_users.map_or_else(|| "default".to_owned(), |it| it.to_string())];
    /// Shows the contact addresses of the service.
    "show_contacts" ShowContacts {} -> Contacts,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Replaces the contact addresses for the specified purposes.
    "set_contacts" SetContacts {
        /// An empty list removes the addresses of a purpose.
        addresses: Contacts,
    } -> Contacts,
        role: Admin, writes: true, runs: Locally,
        check: [addresses.iter().find_map(|(key, uris)| field(&format!("addresses.{key}"), validate_uris(uris)))],
        object: [], change: [];
    /// Adds a user domain or replaces its settings. Identical settings cause no change.
    "put_domain" PutDomain {
        /// The domain.
        domain: Box<Domain>,
        /// The settings that keep their current values instead of those in `domain`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        keep: Vec<DomainPart>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::domain(domain, keeps_login(keep)).err()],
        object: [domain.name], change: [audit::domain(domain, keep)];
    /// Reports the rooms that `remove_domain` would take from users of other domains.
    "check_domain_removal" CheckDomainRemoval {
        /// The domain.
        name: String,
    } -> DomainRemoval,
        role: Admin, writes: false, runs: CaughtUp, check: [domains::name("name", name).err()], object: [name], change: [];
    /// Removes a domain and ends its sessions. The first domain is instead reset to the
    /// configuration files.
    "remove_domain" RemoveDomain {
        /// The domain.
        name: String,
        /// Whether to remove the domain's users and their data. If false, the domain must have no
        /// users.
        #[serde(default)]
        users: bool,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::name("name", name).err()], object: [name],
        change: [users.then_some("with its users")?];
    /// Closes or opens a user domain. No contact, membership or message is erased.
    "set_reach" SetReach {
        /// The domain.
        name: String,
        /// With whom its users and services exchange stanzas.
        reach: ReachMode,
        /// Up to 64 further bare addresses or domains that a closed domain reaches. They replace
        /// the current list. If omitted, it becomes empty.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        reach_also: Vec<String>,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp,
        check: [domains::name("name", name).err(), domains::reach(*reach, reach_also).err()],
        object: [name], change: [format!("reach={reach:?} also={}", audit::list(reach_also)).to_lowercase()];
    /// Sets what the users of a domain may do without an administrator. All of it is off by
    /// default. Omitted fields are unchanged.
    "set_self_service" SetSelfService {
        /// The domain.
        name: String,
        /// Whether its users can search for each other.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        search: Option<bool>,
        /// Whether they can delete their own accounts, which are erased after 7 days.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        self_removal: Option<bool>,
        /// Whether one invitation can create several accounts.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        multi_use_invitations: Option<bool>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::name("name", name).err()], object: [name],
        change: [[("search", search), ("self_removal", self_removal), ("multi_use_invitations", multi_use_invitations)]
            .into_iter().filter_map(|(key, value)| value.map(|it| format!("{key}={it}"))).collect::<Vec<_>>().join(" ")];
    /// Lists the user domains.
    "list_domains" ListDomains {} -> Vec<DomainStatus>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Adds a room service, or replaces its rules. Existing rooms keep their settings.
    "put_room_service" PutRoomService(body: Box<RoomService>) -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::room_service(body).err()], object: [body.domain],
        change: [];
    /// Removes a room service and destroys all its rooms.
    "remove_room_service" RemoveRoomService {
        /// The room service's domain.
        domain: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::name("domain", domain).err()], object: [domain],
        change: [];
    /// Creates or updates the domains, room services and users for Jitsi Meet. It replaces all
    /// settings but the omitted features for chat and privacy.
    "set_jitsi" SetJitsi(body: Box<Jitsi>) -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [domains::jitsi(body).err()], object: [body.domain],
        change: [audit::login(&body.login)?];
    /// Ends all conferences and removes the objects created by `set_jitsi`, except domains with
    /// other users. It also succeeds if Jitsi is not set up.
    "remove_jitsi" RemoveJitsi {} -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [], change: [];
    /// Shows Jitsi's conferences and videobridges.
    "show_jitsi" ShowJitsi {} -> Box<JitsiDetails>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Replaces the chat settings, and enables the store if a service requires it. Stored data is
    /// kept. An empty S3 access key keeps the stored key, and other omitted fields get their
    /// defaults.
    "set_chat" SetChat(body: Box<Chat>) -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [chat::check(body)], object: [], change: [];
    /// Shows the chat settings, without secrets.
    "show_chat" ShowChat {} -> Box<Chat>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Changes the settings of the web client and of the pages of invitations. Omitted fields keep
    /// their values, which the status shows as `web_apps.client`. Requires level 7.
    "set_web_client" SetWebClient {
        /// Whether members serve the web client under `/chat/` while chat is enabled.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        enabled: Option<bool>,
        /// The name that the pages show, with at most 100 characters. If it is empty, they show the
        /// domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        organization: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("organization", organization.as_deref().and_then(chat::validate_organization))], object: [], change: [];
    /// Changes the publish-subscribe service. Requires level 8.
    "set_pubsub" SetPubsub(body: PubsubChange) -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [body.validation_error()], object: [], change: [body.audited()];
    /// Shows the settings of the publish-subscribe service.
    "show_pubsub" ShowPubsub {} -> Pubsub,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Lists the publish-subscribe nodes of a domain, also while the service is off.
    "list_pubsub_nodes" ListPubsubNodes {
        /// The domain. Defaults to the first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// The `next` of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> PubsubNodePage,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Shows a publish-subscribe node with its affiliations and subscriptions.
    "show_pubsub_node" ShowPubsubNode {
        /// The name of the node.
        node: String,
        /// The domain whose service has the node. Defaults to the caller's first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    } -> Box<PubsubNodeDetails>,
        role: Reader, writes: false, runs: CaughtUp, check: [pubsub::stored_name("node", node)], object: [], change: [];
    /// Creates or changes a publish-subscribe node.
    "set_pubsub_node" SetPubsubNode(body: Box<PubsubNodeChange>) -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [body.validation_error()],
        object: [pubsub::audited(body.domain.as_deref(), &body.node)], change: [body.audited()];
    /// Deletes a publish-subscribe node with its items.
    "remove_pubsub_node" RemovePubsubNode {
        /// The name of the node.
        node: String,
        /// The domain whose service has the node. Defaults to the caller's first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [pubsub::stored_name("node", node)],
        object: [pubsub::audited(domain.as_deref(), node)], change: [];
    /// Publishes an item to a publish-subscribe node, and returns when the cluster has accepted it.
    /// Not safe to repeat: without `key`, it publishes again.
    "publish_item" PublishItem(body: Box<NewItem>) -> PublishedItem,
        role: Admin, writes: true, runs: Locally, check: [body.validation_error()],
        object: [pubsub::audited(body.domain.as_deref(), &body.node)], change: [],
        scopes: [Send, SendAs], names: [domain("domain", body.domain.get_or_insert_default()), address("from", &mut body.from)];
    /// Deletes an item of a publish-subscribe node.
    "retract_item" RetractItem {
        /// The name of the node.
        node: String,
        /// The domain whose service has the node. Defaults to the caller's first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// The item's ID.
        id: String,
        /// The user who retracts it, as in `publish_item`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [pubsub::stored_name("node", node), pubsub::stored_name("id", id)],
        object: [pubsub::audited(domain.as_deref(), node)], change: [],
        scopes: [Send, SendAs], names: [domain("domain", domain.get_or_insert_default()), address("from", from)];
    /// Sets how long a disconnected session with a push registration remains resumable. Requires
    /// level 6.
    "set_push_timeout" SetPushTimeout {
        /// 0 to 2 592 000 (30 days); with 0, the usual resumption timeout applies. If omitted, the
        /// default is restored: 72 hours, unless `detach_timeout` is configured.
        #[serde(default)]
        seconds: Option<u32>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("seconds", seconds.and_then(chat::validate_push_timeout))], object: [],
        change: [seconds.map_or_else(|| "default".to_owned(), |it| it.to_string())];
    /// Shows the upload settings without secrets, even if uploads are disabled.
    "show_upload" ShowUpload {} -> Box<UploadState>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Shows the storage usage of the cluster.
    "show_storage" ShowStorage {} -> Box<Storage>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Reports the usage of the backup volume, so that members can warn before it is full.
    "report_backup_volume" ReportBackupVolume {
        /// Size in bytes of the retained backups plus the next backup.
        needed_bytes: u64,
        /// Current size in bytes of the cluster's backups, plus the free space.
        available_bytes: u64,
    } -> Done,
        role: Backup, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Reports the result of a backup, so that members can warn when backups fail or stop.
    "report_backup" ReportBackup {
        /// Whether the backup was stored.
        stored: bool,
        /// Whether the backup is one of a series. The first such report starts the monitoring.
        #[serde(default)]
        scheduled: bool,
        /// The age at which the last backup is too old; 0 turns monitoring off. If omitted, the
        /// current value is kept, which is 36 hours at first.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        max_age_seconds: Option<u32>,
    } -> Done,
        role: Backup, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Moves the store to a database without downtime, or creates it there. Returns when the
    /// database is checked; the status shows the progress. Naming the current database cancels a
    /// move and updates its password and CA.
    "move_store" MoveStore {
        /// The PostgreSQL connection URL in libpq format. If omitted, each node uses SQLite.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        postgresql: Option<Secret>,
        /// The CA certificates of the PostgreSQL server, in PEM format.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ca: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [store::check(postgresql.as_ref(), ca.as_deref())],
        object: [], change: [];
    /// Resumes a store that has a gap, accepting the loss of the records that no reachable member
    /// has. Fails if this node's store has no gap.
    "accept_store_gap" AcceptStoreGap {} -> Done,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Makes each reachable member start a full pass that checks and repairs its embedded store.
    /// Returns immediately; the status shows the progress and the result.
    "check_store" CheckStore {} -> StartedChecks,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Disables the targets immediately and erases their data after a grace period. Also succeeds
    /// for a target that does not exist. A repeated request can extend the grace period or set it
    /// to 0, but cannot otherwise shorten it.
    "schedule_erasure" ScheduleErasure {
        /// The targets, at most 1000.
        targets: Vec<ErasureTarget>,
        /// The grace period, at most ten years. 0 erases the data immediately.
        grace_seconds: u64,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [validate_grace(*grace_seconds), validate_targets(targets)],
        object: [audit::list(targets)], change: [];
    /// Cancels pending erasures and restores the targets with all their data. Also succeeds if no
    /// erasure is pending. A default room service returns as an additional one, until
    /// `serve_rooms`.
    "cancel_erasure" CancelErasure {
        /// The targets, at most 1000.
        targets: Vec<ErasureTarget>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [validate_targets(targets)], object: [audit::list(targets)],
        change: [];
    /// Erases pending targets immediately, including the users of a domain. Other targets are
    /// ignored.
    "erase_now" EraseNow {
        /// The targets, at most 1000.
        targets: Vec<ErasureTarget>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [validate_targets(targets)], object: [audit::list(targets)],
        change: [];
    /// Lists the pending erasures.
    "list_erasures" ListErasures {} -> Vec<PendingErasure>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Measures how much data an erasure would remove, and changes nothing.
    "measure_erasure" MeasureErasure(body: ErasureScope) -> ErasureSize,
        role: Reader, writes: false, runs: CaughtUp, check: [validate_targets(&body.targets), validate_rooms(&body.rooms)],
        object: [], change: [];
    /// Locks out all devices of a user in one step: ends their sessions and push registrations, and
    /// replaces the password or disables the user.
    "lock_out_user" LockOutUser {
        /// Name of the user.
        name: String,
        /// The new password. If omitted, the user is disabled. Must be omitted in a domain with a
        /// directory.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password: Option<Secret>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [address(name), field("password", password.as_ref().and_then(validate_secret))], object: [name],
        change: [],
        scopes: [Users], names: [user("name", name)];
    /// Gives a user a new name in the same domain, with all data, contacts and room affiliations,
    /// and ends the user's sessions.
    "rename_user" RenameUser {
        /// Name of the user.
        name: String,
        /// The new name. The domain can be omitted.
        new_name: String,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), field("new_name", validate_address(new_name))],
        object: [name], change: [format!("new_name={new_name}")];
    /// Revokes a device of a user: ends its tokens, its session and its push registration. A device
    /// that has stored the password can log in again. Also succeeds if the device does not exist.
    "revoke_device" RevokeDevice {
        /// Name of the user.
        name: String,
        /// The id of the device, from `known_devices` of the user.
        device: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), validate_device(device)], object: [name],
        change: [format!("device={device}")],
        scopes: [Users], names: [user("name", name)];
    /// Sends a push notification to each registered device of a user. `show_user` reports the
    /// answers within about a minute. Not safe to repeat: each request sends further notifications.
    "test_push" TestPush {
        /// Name of the user.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [];
    /// Creates a link with which a person creates an account. It replaces an earlier link for the
    /// same name. Not safe to repeat: each request creates another link, and without `name` the
    /// earlier ones stay valid.
    "invite_user" InviteUser {
        /// The new user's address. The domain can be omitted for the first domain. By default, the
        /// person chooses a name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        /// The domain in which the person chooses a name; by default the first domain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
        /// The lifetime of the link, at most 90 days; by default 7 days.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        valid_seconds: Option<u32>,
        /// The name by which others see the new user.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        display_name: Option<String>,
        /// The groups of the new user, at most 16. A group that does not exist is created.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        groups: Vec<String>,
        /// Up to 16 further persistent rooms, of which the new user gets a membership and a
        /// bookmark.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        rooms: Vec<String>,
        /// How many accounts the link creates, at most 10000; by default 1. For more than one, the
        /// domain must allow multi-use invitations, and `name` and `display_name` must be omitted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        uses: Option<u32>,
    } -> InvitationLink,
        role: Admin, writes: true, runs: CaughtUp,
        check: [invitations::invitee(name.as_deref(), domain.as_deref()), invitations::lifetime(*valid_seconds), count("rooms", rooms.len(), 0..=16),
            invitations::uses(*uses, name.is_some() || display_name.is_some())],
        object: [name.as_ref().or(domain.as_ref())?], change: [format!("uses={}", uses.as_ref()?)],
        scopes: [Users], names: [invitee(name, domain), room("rooms", rooms)];
    /// Creates a single-use link with which a user sets a new password, which ends the user's
    /// sessions. It replaces an earlier link for that user. Not safe to repeat: each request
    /// invalidates the previous link.
    "reset_password" ResetPassword {
        /// Name of the user.
        name: String,
        /// The lifetime of the link, at most 90 days; by default 1 day.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        valid_seconds: Option<u32>,
    } -> InvitationLink,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name), invitations::lifetime(*valid_seconds)],
        object: [name], change: [],
        scopes: [Users], names: [user("name", name)];
    /// Lists the pending invitations of users and password resets, without their links.
    "list_user_invitations" ListUserInvitations {
        /// If set, only those for or by this user are listed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
    } -> UserInvitations,
        role: Reader, writes: false, runs: CaughtUp, check: [name.as_deref().and_then(address)], object: [], change: [];
    /// Revokes an invitation of a user or a password reset, and returns it.
    "revoke_user_invitation" RevokeUserInvitation {
        /// The invitation's ID, or one of its links.
        id: Secret,
    } -> UserInvitation,
        role: Admin, writes: true, runs: CaughtUp, check: [],
        object: [Some(id.expose()).filter(|it| UserInvitation::is_id(it))?], change: [];
    /// Changes the settings for invitations of users. Omitted fields are unchanged.
    "set_user_invitations" SetUserInvitations {
        /// The full addresses and the domains of the users who may invite new users, at most 100.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        inviters: Option<Vec<String>>,
        /// The public URL of the HTTPS port, for landing pages. An empty string restores the
        /// default, the URL for files.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        url: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [invitations::settings(inviters.as_deref(), url.as_deref())],
        object: [], change: [];
    /// Shows the top consumers of CPU time and of each budget.
    "top_consumers" TopConsumers {
        /// Maximum number of consumers per resource, 1 to 100; by default 5.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u32>,
    } -> Vec<super::TopConsumers>,
        role: Reader, writes: false, runs: CaughtUp, check: [abuse::limit(*limit)], object: [], change: [];
    /// Sends a message to a user or a room, and returns when the cluster has accepted it. Not safe
    /// to repeat: without `key`, it sends the message again.
    "send_message" SendMessage(body: Box<NewMessage>) -> SentMessage,
        role: Admin, writes: true, runs: Locally, check: [body.validation_error()], object: [body.to], change: [],
        scopes: [Send, SendAs], names: [peer("to", &mut body.to), address("from", &mut body.from)];
    /// Searches the messages of a user or a room.
    "find_messages" FindMessages(body: Box<MessageSearch>) -> MessagePage,
        role: Admin, writes: false, runs: CaughtUp, check: [abuse::search(body)], object: [body.owner], change: [],
        scopes: [History], names: [address("owner", &mut body.owner)];
    /// Deletes one message from the archive of a user, or from the archive and the history of a
    /// room.
    "delete_message" DeleteMessage {
        /// The address of the user or the room.
        owner: String,
        /// The message ID in the archive or history of `owner`.
        id: String,
        /// In a direct chat, also deletes the copy of the other party if that is a user in the
        /// caller's domains, and sends a retraction to the apps of both.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        for_everyone: bool,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("owner", validate_address(owner)), abuse::text("id", id)], object: [owner], change: [],
        scopes: [History], names: [address("owner", owner)];
    /// Lists the direct chats and rooms of a user, each with its last message and unread count.
    "list_conversations" ListConversations(body: Box<ConversationSearch>) -> ConversationPage,
        role: Admin, writes: false, runs: CaughtUp, check: [body.validation_error()], object: [body.name], change: [],
        scopes: [History], names: [user("name", &mut body.name)];
    /// Marks a conversation as read, also on the user's devices. The mark never moves backwards.
    "mark_read" MarkRead {
        /// The user's name or address.
        name: String,
        /// The contact or room, as in `list_conversations`.
        with: String,
        /// The ID of the last read message, in the archive of the room or else of the user. By
        /// default, the whole conversation is read.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        id: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("name", validate_address(name)), abuse::text("with", with), id.as_ref().and_then(|it| abuse::text("id", it))],
        object: [name], change: [], scopes: [SendAs], names: [user("name", name)];
    /// Shows an uploaded file.
    "show_file" ShowFile {
        /// The file's URL.
        url: Secret,
    } -> UploadedFile,
        role: Admin, writes: false, runs: CaughtUp, check: [abuse::text("url", url.expose())], object: [], change: [];
    /// Deletes an uploaded file from the store or the S3 bucket.
    "delete_file" DeleteFile {
        /// The file's URL.
        url: Secret,
    } -> UploadedFile,
        role: Admin, writes: true, runs: CaughtUp, check: [abuse::text("url", url.expose())], object: [], change: [];
    /// Deletes a user's offline messages and returns errors to their senders.
    "delete_offline_messages" DeleteOfflineMessages {
        /// Name of the user.
        name: String,
        /// If set, only messages from this bare address or domain are deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        from: Option<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [];
    /// Returns a page of the messages that a user has written in rooms.
    "export_room_messages" ExportRoomMessages {
        /// Name of the user.
        name: String,
        /// Names a removed user: 1 for the last one who had the name, 2 for the one before.
        /// Default: the present user, or else 1.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        former: Option<u32>,
        /// The `next` of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> Box<Exported>,
        role: Admin, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Erase], names: [address("name", name)];
    /// Returns a page of the messages that a user has written to other users, and that only their
    /// archives have. Each record names the recipient.
    "export_direct_messages" ExportDirectMessages {
        /// Name of the user.
        name: String,
        /// As in `export_room_messages`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        former: Option<u32>,
        /// The `next` of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> Box<Exported>,
        role: Admin, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [];
    /// Erases some of a user's room messages. Repeat it until `next` is absent. Requires level 9.
    "erase_room_messages" EraseRoomMessages {
        /// Name of the user.
        name: String,
        /// Names a removed user: 1 for the last one who had the name, 2 for the one before.
        /// Default: the present user, or else 1.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        former: Option<u32>,
        /// The `next` of the previous answer.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> ErasedMessages,
        role: Admin, writes: true, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Erase], names: [address("name", name)];
    /// Lists the files that a user has uploaded.
    "list_files" ListFiles {
        /// Name of the user.
        name: String,
        /// The `next` of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> FilePage,
        role: Admin, writes: false, runs: CaughtUp, check: [address(name)], object: [name], change: [],
        scopes: [Erase], names: [user("name", name)];
    /// Lists the files that wait for the erasure `left_files`.
    "list_left_files" ListLeftFiles {
        /// The `next` of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> FilePage,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Returns one MiB of an uploaded file.
    "read_file" ReadFile {
        /// The file's URL.
        url: Secret,
        /// The number of the part, from 0.
        #[serde(default)]
        part: u32,
    } -> FilePart,
        role: Admin, writes: false, runs: CaughtUp, check: [abuse::text("url", url.expose())], object: [], change: [];
    /// Lists the rooms of one creator.
    "list_created_rooms" ListCreatedRooms {
        /// The creator, as listed by `top_consumers`.
        creator: String,
    } -> Vec<String>,
        role: Reader, writes: false, runs: CaughtUp, check: [abuse::text("creator", creator)], object: [creator],
        change: [];
    /// Destroys all rooms of one creator.
    "destroy_created_rooms" DestroyCreatedRooms {
        /// The creator, as listed by `top_consumers`.
        creator: String,
    } -> Vec<String>,
        role: Admin, writes: true, runs: CaughtUp, check: [abuse::text("creator", creator)], object: [creator],
        change: [];
    /// Shows the federation settings, and the ports and certificates of each member.
    "show_federation" ShowFederation {} -> Box<FederationState>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Changes federation settings atomically. Members open or close their ports shortly
    /// afterwards. Requires level 6.
    "change_federation" ChangeFederation(body: Box<FederationChange>) -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [],
        change: [audit::list(body.domains.iter().map(|(name, it)| it.mode.map_or_else(|| name.clone(), |mode| format!("{name}={}", mode.name()))))];
    /// Blocks remote domains and their subdomains. Requires level 6.
    "block_domains" BlockDomains {
        /// The domains, 1 to 200.
        domains: Vec<String>,
    } -> Consequences,
        role: Admin, writes: true, runs: CaughtUp, check: [count("domains", domains.len(), 1..=MAX_BLOCKED_PER_REQUEST)],
        object: [audit::list(domains)], change: [];
    /// Removes domains from the list of blocked domains. Also succeeds for a domain that is not
    /// listed.
    "unblock_domains" UnblockDomains {
        /// The domains, 1 to 200.
        domains: Vec<String>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [count("domains", domains.len(), 1..=MAX_BLOCKED_PER_REQUEST)],
        object: [audit::list(domains)], change: [];
    /// Lists the blocked domains.
    "list_blocked_domains" ListBlockedDomains {} -> BlockedDomains,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Lists the links to remote servers.
    "list_federation_links" ListFederationLinks {
        /// If set, only the links to this remote domain are listed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        remote: Option<String>,
    } -> FederationLinks,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Tests federation with a remote domain in both directions, from this node. Takes up to 45
    /// seconds.
    "try_federation" TryFederation {
        /// The remote domain.
        remote: String,
        /// The local domain, room service or bridge; by default the first domain that may reach
        /// `remote`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        local: Option<String>,
    } -> FederationTrial,
        role: Admin, writes: false, runs: CaughtUp, check: [local.as_ref().and_then(|it| domains::name("local", it).err())],
        object: [remote], change: [];
    /// Lists the users' reports of spam and abuse.
    "list_spam_reports" ListSpamReports {} -> Vec<SpamReport>,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Deletes spam reports. Also succeeds for a report that does not exist.
    "dismiss_spam_reports" DismissSpamReports {
        /// The IDs of the reports, at most 1000.
        ids: Vec<u64>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [count("ids", ids.len(), 0..=1000)], object: [], change: [];
    /// Imports users and rooms from another server.
    "import" Import(body: Box<transfer::Import>) -> Box<Imported>,
        role: Admin, writes: true, runs: CaughtUp, check: [],
        object: [format!("{} to {}", body.records.first()?.owner, body.records.last()?.owner)],
        change: [format!("records={} dry_run={}", body.records.len(), body.dry_run)];
    /// Imports the rights and settings of users and rooms, and follows what has changed in their
    /// source. Send it before the `import` of their other data.
    "merge_import" MergeImport(body: Box<merge::Merge>) -> Box<Merged>,
        role: Admin, writes: true, runs: CaughtUp, check: [abuse::text("source", &body.source)],
        object: [body.source],
        change: [format!("records={} missing={} dry_run={}", body.records.len(), body.missing.len(), body.dry_run)];
    /// Lists up to 5000 imported users or rooms with their sources.
    "list_imported" ListImported {
        /// Whether to list rooms instead of users.
        #[serde(default)]
        rooms: bool,
        /// The last address of the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> Vec<ImportedOwner>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Returns one page of the data of a user or room, including password keys. An application
    /// can export only users, and gets no keys.
    "export" Export {
        /// The bare address of the user or the room, or the domain of a publish-subscribe service.
        owner: String,
        /// The value of `next` from the previous page.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
    } -> Box<Exported>,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [owner], change: [],
        scopes: [Erase], names: [user("owner", owner)];
    /// Tests the user directory of a domain from this node.
    "try_directory" TryDirectory(body: Box<super::TryDirectory>) -> Box<DirectoryReport>,
        role: Admin, writes: false, runs: CaughtUp,
        check: [domains::name("domain", &body.domain).err(), validate_directory(body.directory.as_ref())],
        object: [body.domain], change: [];
    /// Creates an invitation with which additional hosts can join. Requires a cluster from `xmpp
    /// init`. Not safe to repeat: each request creates another invitation, and the earlier ones
    /// stay valid.
    "invite" Invite(body: Box<super::Invite>) -> Box<Invitation>,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Returns settings including their secrets, so that the caller can perform a partial update.
    "reveal_settings" RevealSettings {
        /// The domain whose settings are included; by default none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        domain: Option<String>,
    } -> Box<Settings>,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [domain.as_ref()?], change: [];
    /// Replaces the ACME settings, and retries all failing names. Returns before certificates are
    /// issued.
    "set_acme" SetAcme(body: Box<Acme>) -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [acme::check(body)], object: [body.directory],
        change: [format!("enabled={} terms_accepted={}", body.enabled, body.terms_accepted)];
    /// Makes all members present this node's certificate from the cluster's CA to clients. Changes
    /// nothing if they already share one. Fails unless the certificate is from the CA of `xmpp
    /// init`.
    "share_certificate" ShareCertificate {} -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [], change: [];
    /// Shows this node's floating addresses, and whether its host may hold them. It is cheap enough
    /// for a health check.
    "show_floating" ShowFloating {} -> Box<crate::status::FloatingStatus>,
        role: Reader, writes: false, runs: Locally, check: [], object: [], change: [];
    /// Shows the ACME settings, and the certificate or the failure of each name.
    "show_acme" ShowAcme {} -> Box<AcmeState>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Returns the next events of an application, and optionally waits for one.
    "read_events" ReadEvents {
        /// The name of the application. Only administrators need it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        application: Option<String>,
        /// The `next` of the previous page, the ID of an event, `now`, or `start` (the default).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        after: Option<String>,
        /// How long to wait if there is no event, 0 (the default) to 60.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        wait_seconds: Option<u32>,
        /// The maximum number of events, 1 to 100 (the default).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        limit: Option<u32>,
    } -> EventPage,
        role: Admin, writes: false, runs: CaughtUp,
        check: [events::read(after.as_deref(), *wait_seconds, *limit)],
        object: [application.as_ref()?], change: [], scopes: [Events], names: [];
    /// Makes the webhook of an application skip or repeat events. Not safe to repeat: the webhook
    /// repeats or skips the events since the first request.
    "seek_application" SeekApplication {
        /// The name of the application.
        name: String,
        /// The ID of the event after which delivery continues, `start`, or `now`.
        after: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [events::position(after)],
        object: [name], change: [format!("after={after}")];
    /// Adds an application or replaces its settings. Not safe to repeat: only the first response
    /// has a generated token or signing secret, so supply your own.
    "put_application" PutApplication {
        /// The settings.
        application: Box<Application>,
        /// All valid tokens, one or two, the newer one last. By default, the application keeps its
        /// tokens, and the node generates one for a new application.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tokens: Option<Vec<Secret>>,
        /// Whether a single given token or signing secret starts a rotation: the newest other one
        /// stays valid.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        keep_previous: bool,
        /// IDs of current tokens that stay valid beside `tokens`: see `reveal_restored_secrets`.
        /// Unknown IDs are ignored, and at most the 16 oldest tokens are kept.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        kept_tokens: Vec<String>,
    } -> Box<ApplicationState>,
        role: Admin, writes: true, runs: CaughtUp, check: [application.validation_error(), applications::tokens(tokens.as_deref())],
        object: [application.name], change: [];
    /// Adds a second token to an application and returns it. Fails if the application already has
    /// two. Not safe to repeat: a second request fails, and the token cannot be read again.
    "rotate_application" RotateApplication {
        /// Name of the application.
        name: String,
    } -> Box<ApplicationState>,
        role: Admin, writes: true, runs: CaughtUp, check: [applications::name(name)], object: [name], change: [];
    /// Revokes the older token of an application. Also succeeds if the application has only one.
    "retire_application_token" RetireApplicationToken {
        /// Name of the application.
        name: String,
        /// Whether to revoke all invitations and password resets that the application has made.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        end_links: bool,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [applications::name(name)], object: [name],
        change: [end_links.then_some("end_links")?];
    /// Removes an application, which revokes its tokens, invitations and password resets. Its user
    /// is kept.
    "remove_application" RemoveApplication {
        /// Name of the application.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [applications::name(name)], object: [name], change: [];
    /// Lists the applications, without their tokens. A read-only caller gets only the origin of the
    /// URL of a webhook or an approval hook.
    "list_applications" ListApplications {} -> Vec<ApplicationState>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Returns the domain CA of the restored backup, and the credentials of applications. Only the
    /// role `operator` may call it.
    "reveal_restored_secrets" RevealRestoredSecrets {} -> RestoredSecrets,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Deletes this node's copy of the domain CA of the restored backup, if it has one.
    "discard_restored_ca" DiscardRestoredCa {} -> Done,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
    /// Adds or changes a web account on all members, and ends the account's sessions.
    "put_web_account" PutWebAccount {
        /// The account's name: 1 to 64 letters, digits, `.`, `-`, `_` and `@`.
        name: String,
        /// The password, 8 to 1024 bytes. Defaults to the account's current password on this node.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        password: Option<Secret>,
        /// The role. Defaults to the account's current role on this node, or `read-only`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        role: Option<WebRole>,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [name], change: [];
    /// Removes a web account from all members and their password files. Also succeeds if the
    /// account does not exist.
    "remove_web_account" RemoveWebAccount {
        /// The account's name.
        name: String,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp, check: [], object: [name], change: [];
    /// Lists the accounts of the web pages.
    "list_web_accounts" ListWebAccounts {} -> Vec<WebAccount>,
        role: Reader, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Sets or removes a record of the Kubernetes operator. A long value is sent in parts, and
    /// takes effect with the last one. After `conflict`, begin again with part 0.
    "put_operator_record" PutOperatorRecord {
        /// Name of the record, 1 to 64 bytes.
        name: String,
        /// The value, or a part of it. Without it, the record is removed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<Secret>,
        /// The number of this part, from 0.
        #[serde(default)]
        part: u16,
        /// Whether further parts follow.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        more: bool,
    } -> Done,
        role: Admin, writes: true, runs: CaughtUp,
        check: [field("name", (!(1..=64).contains(&name.len())).then_some("must have 1 to 64 bytes"))],
        object: [name], change: [];
    /// Returns the records of the Kubernetes operator.
    "list_operator_records" ListOperatorRecords {} -> OperatorRecords,
        role: Admin, writes: false, runs: CaughtUp, check: [], object: [], change: [];
    /// Reloads certificates and keys. The response lists changed or overridden configuration keys,
    /// or is `{}`. If a file is invalid, the node keeps all previous ones.
    "reload" Reload {} -> Reloaded,
        role: Admin, writes: true, runs: Locally, check: [], object: [], change: [];
}
