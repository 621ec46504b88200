//! The name of each rule that depends on the level, and the level from which it is in force.
//!
//! Code compares the level with the name of a rule, never with a release, so the constants of the
//! releases are private. The level of a released rule never changes.

use super::Level;

// Since release 0.3, each release has one level.
const V0_3: Level = Level(5);
const V0_4: Level = Level(6);
const V0_5: Level = Level(7);
const V0_6: Level = Level(8);
const V0_7: Level = Level(9);
const V0_8: Level = Level(10);
const V0_9: Level = Level(11);

impl Level {
    /// The software version that clients are told at this level (XEP-0092).
    pub fn software_version(self) -> &'static str {
        // Release 0.2 also answers "0.1".
        let releases = [
            (V0_9, "0.9"),
            (V0_8, "0.8"),
            (V0_7, "0.7"),
            (V0_6, "0.6"),
            (V0_5, "0.5"),
            (V0_4, "0.4"),
            (V0_3, "0.3"),
        ];
        releases
            .into_iter()
            .find(|(first, _)| self >= *first)
            .map_or("0.1", |(_, version)| version)
    }

    /// The version that the sections of a snapshot have at this level: 1 until level 6, and one
    /// more for each later level.
    pub fn section_version(self) -> u32 {
        1 + u32::from(self.0.saturating_sub(V0_4.0))
    }
}

/// The rules of release 0.2.
impl Level {
    /// The rules for several devices of a user are in force.
    pub const DEVICES: Self = Self(2);
    /// The cluster can have chat rooms.
    pub const ROOMS: Self = Self(2);
    /// Clients are told of STUN and TURN servers.
    pub const RELAYS: Self = Self(2);
    /// Users can log in anonymously.
    pub const ANONYMOUS: Self = Self(2);
    /// One command tells rooms of a limited number of departures.
    pub const DEPARTURES: Self = Self(3);
    /// The stricter rules of rooms are in force.
    pub const GUARDS: Self = Self(3);
    /// Rooms and accounts follow further clauses of their standards.
    pub const CONFORMANCE: Self = Self(4);
}

/// The rules of release 0.3.
impl Level {
    /// Snapshots have a section for each module, and digests cover all modules.
    pub const SECTIONS: Self = V0_3;
    /// The log can hold commands for modules.
    pub const MODULE_COMMANDS: Self = V0_3;
    /// Each module has its own budget, and administrators can change limits and budgets.
    pub const BUDGETS: Self = V0_3;
    /// Room traffic has queue limits that are separate from those of personal stanzas.
    pub const ROOM_QUOTAS: Self = V0_3;
    /// Stanzas keep their IDs when a backup is restored.
    pub const RESTORED_IDS: Self = V0_3;
    /// An IQ answer does not assign its conversation to a connection of a shared bridge.
    pub const BRIDGE_ANSWERS: Self = V0_3;
    /// The cluster can have several domains of users.
    pub const DOMAINS: Self = V0_3;
    /// Clients can connect over HTTP (XEP-0124).
    pub const BOSH: Self = V0_3;
    /// The state records the claims of an anonymous user's token.
    pub const TOKEN_CLAIMS: Self = V0_3;
    /// The server provides the services of Jitsi Meet.
    pub const JITSI: Self = V0_3;
    /// Users can be disabled or belong to a directory, and administrators can end sessions.
    pub const ACCOUNTS: Self = V0_3;
    /// Members of a shared group appear in each other's rosters.
    pub const SHARED_ROSTER: Self = V0_3;
    /// Users can change their passwords (XEP-0077).
    pub const PASSWORD_CHANGE: Self = V0_3;
    /// Administrators can import users and rooms.
    pub const IMPORT: Self = V0_3;
    /// The cluster can have a store.
    pub const STORE: Self = V0_3;
    /// Messages can be archived (XEP-0313).
    pub const ARCHIVE: Self = V0_3;
    /// Users can publish personal events (XEP-0163).
    pub const PEP: Self = V0_3;
    /// Clients can register for push notifications (XEP-0357).
    pub const PUSH: Self = V0_3;
    /// Users can upload files (XEP-0363).
    pub const UPLOAD: Self = V0_3;
    /// The server learns the capabilities of clients (XEP-0115).
    pub const CAPABILITIES: Self = V0_3;
    /// Service discovery lists contact addresses (XEP-0157).
    pub const CONTACT_ADDRESSES: Self = V0_3;
    /// The server reports when a user was last active (XEP-0012).
    pub const LAST_ACTIVITY: Self = V0_3;
    /// The server reports its time (XEP-0202).
    pub const ENTITY_TIME: Self = V0_3;
    /// Blocking a domain does not block its subdomains.
    pub const EXACT_DOMAIN_BLOCKS: Self = V0_3;
    /// A delivered message keeps its `<private/>` element (XEP-0280).
    pub const CARBONS_KEEP_PRIVATE: Self = V0_3;
    /// A request for the credentials of an unknown TURN server gets an error.
    pub const UNKNOWN_RELAY_ERROR: Self = V0_3;
    /// The cluster can have several room services, each with a policy.
    pub const ROOM_SERVICES: Self = V0_3;
    /// Administrators can create and configure rooms.
    pub const ROOM_ADMINISTRATION: Self = V0_3;
    /// A local domain in the list of room creators stands for all its users.
    pub const ROOM_CREATOR_DOMAINS: Self = V0_3;
    /// Rooms respect the blocklists of users.
    pub const ROOM_BLOCKLISTS: Self = V0_3;
    /// Rooms explain why they refuse a presence, and word the errors for invalid stanzas.
    pub const ROOM_ERROR_DETAILS: Self = V0_3;
    /// The list of rooms has pages (XEP-0059).
    pub const ROOM_LIST_PAGES: Self = V0_3;
    /// A new room that its owner does not configure opens after a timeout.
    pub const ROOM_LOCK_TIMEOUT: Self = V0_3;
    /// The configuration form has list fields where XEP-0045 registers them.
    pub const ROOM_FORM_LISTS: Self = V0_3;
    /// Members of a semi-anonymous room cannot read its lists of JIDs.
    pub const PRIVATE_MEMBER_LISTS: Self = V0_3;
    /// A room admin can reserve a nick together with an affiliation.
    pub const NICKS_BY_ADMINS: Self = V0_3;
    /// Role changes follow the stricter checks of XEP-0045.
    pub const STRICT_ROLE_CHANGES: Self = V0_3;
    /// Several clients of a user can share a nick.
    pub const SHARED_NICKS: Self = V0_3;
    /// Rooms refuse nicks that consist of spaces.
    pub const BLANK_NICK_CHECK: Self = V0_3;
    /// A client that answers a room with a delivery error is removed from it.
    pub const GHOST_CLIENTS: Self = V0_3;
    /// A client that wrongly assumes that it is in a room gets a kick instead of an error.
    pub const KICK_OF_ABSENT_CLIENTS: Self = V0_3;
    /// A final sigma in the name of a room matches the ordinary sigma in a token.
    pub const FINAL_SIGMA: Self = V0_3;
    /// Rooms honor storage hints (XEP-0334), and the subject of a thread is not that of the room.
    pub const ROOM_THREADS_AND_HINTS: Self = V0_3;
    /// Rooms reject moderation elements that an occupant has forged.
    pub const FORGED_MODERATION_CHECK: Self = V0_3;
}

/// The rules of release 0.4.
impl Level {
    /// Each party may use only its share of a budget.
    pub const SHARES: Self = V0_4;
    /// Anonymous users get a smaller share of the queues than registered users.
    pub const GUEST_QUEUE_SHARES: Self = V0_4;
    /// The state records who has created each room.
    pub const ROOM_CREATORS: Self = V0_4;
    /// Default limits and budgets follow the expected number of users.
    pub const SIZING: Self = V0_4;
    /// The cluster can exchange stanzas with other servers.
    pub const FEDERATION: Self = V0_4;
    /// Users can report spam (XEP-0377).
    pub const SPAM_REPORTS: Self = V0_4;
    /// Stanzas from strangers at other servers are limited.
    pub const STRANGERS: Self = V0_4;
    /// Administrators can delete the content of a user and lock out devices.
    pub const ABUSE: Self = V0_4;
    /// An erasure has a grace period.
    pub const ERASURE: Self = V0_4;
    /// The removal of a user makes nodes erase that user's data from their disks at once.
    pub const SCRUBBING: Self = V0_4;
    /// A new user inherits nothing from a removed user with the same name.
    pub const INCARNATIONS: Self = V0_4;
    /// Administrators can rename users.
    pub const RENAMES: Self = V0_4;
    /// Users can register and reset their passwords by invitation.
    pub const INVITATIONS: Self = V0_4;
    /// Clients can use SASL2, Bind 2 and FAST, and the state records their devices.
    pub const SASL2: Self = V0_4;
    /// Local accounts are marked, so that a directory cannot take them over by name.
    pub const LOCAL_ACCOUNTS: Self = V0_4;
    /// A directory can have the settings that release 0.4 added.
    pub const DIRECTORY_OPTIONS: Self = V0_4;
    /// `clients.anonymous` in `node.toml` applies until a command overrides it.
    pub const ANONYMOUS_FALLBACK: Self = V0_4;
    /// The accounts of the web pages are replicated.
    pub const WEB_ACCOUNTS: Self = V0_4;
    /// The cluster can obtain certificates by ACME.
    pub const ACME: Self = V0_4;
    /// A repeated import follows the changes of its source.
    pub const REPEATED_IMPORT: Self = V0_4;
    /// A backup can hold only the rows that an earlier one lacks.
    pub const INCREMENTAL_BACKUPS: Self = V0_4;
    /// The store can move back to a database that was abandoned after an incomplete copy.
    pub const ABANDONED_DATABASES: Self = V0_4;
    /// Disabling chat remembers which services were on.
    pub const CHAT_SELECTION: Self = V0_4;
    /// Offline messages, read markers and room history move from memory to the store.
    pub const OFFLOAD: Self = V0_4;
    /// Query results are not written to the log.
    pub const DEFERRED_REPLIES: Self = V0_4;
    /// The store has an index of the archive.
    pub const ARCHIVE_INDEX: Self = V0_4;
    /// The daily quota of the archive counts stored rows instead of sent messages.
    pub const ARCHIVE_ROW_QUOTA: Self = V0_4;
    /// A stanza that is routed in place of another never has the ID of that one.
    pub const REROUTED_IDS: Self = V0_4;
    /// The archive of a renamed user shows the new JID.
    pub const ARCHIVE_RENAMED_OWNERS: Self = V0_4;
    /// A client gets no second `stanza-id` for a message that has one from its room or archive.
    pub const SINGLE_STANZA_ID: Self = V0_4;
    /// An undelivered message is not bounced if the archive of its recipient has it.
    pub const NO_BOUNCE_IF_ARCHIVED: Self = V0_4;
    /// A retraction erases the text of a message (XEP-0424).
    pub const RETRACTION: Self = V0_4;
    /// PEP items can expire.
    pub const PEP_EXPIRY: Self = V0_4;
    /// The errors and forms of PEP use standard terms.
    pub const PEP_WORDING: Self = V0_4;
    /// Push notifications have a summary and Tigase's extensions.
    pub const PUSH_EXTENSIONS: Self = V0_4;
    /// Push notifications reach absent members of rooms, and no disabled users.
    pub const PUSH_RECIPIENTS: Self = V0_4;
    /// The answer of an app server is handled according to its error condition.
    pub const PUSH_ANSWERS: Self = V0_4;
    /// The sessions of phones can sleep until a push notification wakes them.
    pub const SLEEP: Self = V0_4;
    /// Bridges get upload slots.
    pub const BRIDGE_UPLOADS: Self = V0_4;
    /// The default quota for all files follows the size of the cluster.
    pub const UPLOAD_SIZED_QUOTA: Self = V0_4;
    /// Disabling upload keeps its settings.
    pub const UPLOAD_KEEPS_SETTINGS: Self = V0_4;
    /// The bytes of files are counted for each domain.
    pub const UPLOAD_DOMAIN_USAGE: Self = V0_4;
    /// The upload bucket can have a prefix and a private CA.
    pub const BUCKET_OPTIONS: Self = V0_4;
    /// The server reports its uptime (XEP-0012).
    pub const UPTIME: Self = V0_4;
    /// Settings and tokens control the lobby and the display names of conferences.
    pub const JITSI_RULES: Self = V0_4;
    /// A destroyed persistent room is not created again by a bookmark.
    pub const DESTROYED_ROOMS: Self = V0_4;
    /// An additional room service can become the default one.
    pub const DEFAULT_ROOM_SERVICE: Self = V0_4;
    /// A domain without a room service lists one that its users may use.
    pub const SHARED_ROOM_SERVICE: Self = V0_4;
    /// A domain in the member list of a room admits its users.
    pub const MEMBER_DOMAINS: Self = V0_4;
    /// Rooms announce changes in the affiliations of absent users.
    pub const ABSENT_AFFILIATIONS: Self = V0_4;
    /// A member that cancels its registration with a room loses its membership.
    pub const UNREGISTER_MEMBERS: Self = V0_4;
    /// An occupant's own presence has its real JID.
    pub const OWN_REAL_JID: Self = V0_4;
    /// Service discovery of a room has a field for its name.
    pub const ROOM_NAME_FIELD: Self = V0_4;
    /// The forms of rooms have the labels of XEP-0045.
    pub const ROOM_FORM_LABELS: Self = V0_4;
    /// A room also announces its first configuration.
    pub const FIRST_CONFIGURATION_NOTICE: Self = V0_4;
    /// Room invitations name the inviter, and carry a direct invitation and a body.
    pub const NAMED_INVITERS: Self = V0_4;
    /// Room invitations drop forged elements, and copy a limited amount of content.
    pub const INVITATION_CONTENT_CHECK: Self = V0_4;
    /// Rooms reject archive results that an occupant has forged.
    pub const FORGED_RESULT_CHECK: Self = V0_4;
}

/// The rules of release 0.5.
impl Level {
    /// Six sections of release 0.4 are stored as parts of the modules that use them.
    pub const MERGED_SECTIONS: Self = V0_5;
    /// Each reason for a disabled account is kept and lifted separately.
    pub const DISABLED_REASONS: Self = V0_5;
    /// Linking an account to a person ends all that its former credentials have opened.
    pub const ACCOUNT_HANDOVER: Self = V0_5;
    /// Settings forget removed users, and nobody can choose a name that a setting has.
    pub const NAMES_IN_SETTINGS: Self = V0_5;
    /// Nobody can read what a user has published while the erasure of that user is pending.
    pub const HIDDEN_PENDING_USERS: Self = V0_5;
    /// A tombstone keeps the place of its message among the rows of the same time.
    pub const TOMBSTONES_IN_PLACE: Self = V0_5;
    /// Removing a message also removes its other versions, its queued copies and its files.
    pub const COMPLETE_REMOVAL: Self = V0_5;
    /// Any white space of Unicode separates search terms.
    pub const UNICODE_SEARCH_TERMS: Self = V0_5;
    /// The upload slots of a user end when the user's access is revoked.
    pub const REVOKED_SLOTS: Self = V0_5;
    /// All members can present one certificate from the cluster's CA.
    pub const SHARED_CERTIFICATE: Self = V0_5;
    /// The cluster remembers the app servers that it may not reach.
    pub const PUSH_REFUSALS: Self = V0_5;
    /// A phone is woken for a contact request, and when its alerts were read elsewhere.
    pub const PUSH_CATCH_UP: Self = V0_5;
    /// A device that gives up its token loses its session and its push registration.
    pub const DEVICE_LOGOUT: Self = V0_5;
    /// A refused password change or account removal says why.
    pub const ACCOUNT_ERROR_TEXTS: Self = V0_5;
    /// With `token_affiliation`, Jitsi's focus cannot overrule a token.
    pub const TOKEN_MODERATORS: Self = V0_5;
    /// Recording and dialling in Jitsi need the moderator role or a feature in the token.
    pub const FOCUS_REQUEST_FILTER: Self = V0_5;
    /// One of Jitsi's programs gets an answer when it leaves a room that it is not in.
    pub const ANSWERED_LEAVES: Self = V0_5;
    /// The stored token keys of a domain can be on the curve P-521.
    pub const P521_KEYS: Self = V0_5;
    /// Certificates and CAs can be trusted for one remote domain.
    pub const DOMAIN_TRUST: Self = V0_5;
    /// Applications, and the commands that change a roster.
    pub const APPLICATIONS: Self = V0_5;
    /// The sealed upload settings can name the addressing style of the bucket.
    pub const BUCKET_STYLE: Self = V0_5;
    /// The cluster stores whether it serves the web client, and the name of the organisation.
    pub const WEB_CLIENT: Self = V0_5;
    /// Imports remember what they have withdrawn, and can refuse to give it back.
    pub const WITHDRAWN_ACCESS: Self = V0_5;
    /// Every change of rights in a room applies to its occupants and its push recipients.
    pub const OCCUPANT_REVIEW: Self = V0_5;
    /// Registering a nick with a room needs a membership, and grants none.
    pub const REGISTRATION_FOR_MEMBERS: Self = V0_5;
    /// The password of the join that creates a room becomes the room's.
    pub const CREATION_PASSWORD: Self = V0_5;
    /// The archive of a room can be turned off.
    pub const ROOM_ARCHIVE_SWITCH: Self = V0_5;
    /// Groups have rooms or contain all users, and members of rooms get bookmarks.
    pub const GROUP_ROOMS: Self = V0_5;
    /// A pending contact request is not repeated while its sender shares a group with the user.
    pub const COLLEAGUE_REQUESTS: Self = V0_5;
    /// Rooms store the reasons of bans.
    pub const BAN_REASONS: Self = V0_5;
    /// The form of a room or PEP node is refused if it asks for a protection that it would not get.
    pub const UNMET_PRIVACY_FIELDS: Self = V0_5;
    /// A change of a room's lists may repeat roles and replace the last owner; a self-ban is a
    /// conflict.
    pub const ROOM_LIST_EDITS: Self = V0_5;
    /// Room services and rooms forget removed users and domains.
    pub const ROOM_SERVICE_CLEANUP: Self = V0_5;
    /// PEP nodes forget all names of a removed domain, also those without an account.
    pub const PEP_DOMAIN_CLEANUP: Self = V0_5;
    /// Upload limits that an administrator has not set follow the present defaults.
    pub const UPLOAD_DEFAULTS: Self = V0_5;
    /// No user or room gets a name that apps cannot tell from an existing one.
    pub const CONFUSABLE_NAMES: Self = V0_5;
    /// Applications and administrators send messages without a session.
    pub const SESSIONLESS_AUTHORS: Self = V0_5;
    /// Applications get events, which the store keeps.
    pub const EVENTS: Self = V0_5;
    /// A bridge can be a gateway, which acts for users within its own domain.
    pub const GATEWAYS: Self = V0_5;
    /// Contacts at other servers are charged apart from strangers, and a block frees what it hides.
    pub const REMOTE_CONTACT_SHARES: Self = V0_5;
    /// Subscription requests from other servers expire.
    pub const REQUEST_EXPIRY: Self = V0_5;
    /// The requests of a client to other servers wait until it has space for their answers.
    pub const PACED_REQUESTS: Self = V0_5;
    /// After a gap in reachability, remote rooms are pinged and presence is exchanged again.
    pub const REMOTE_CHECKS: Self = V0_5;
    /// Remote occupants are told that they have left when the policy excludes their server.
    pub const EXCLUDED_OCCUPANTS: Self = V0_5;
    /// Rooms that are open to other servers admit only nicks that RFC 6122 allows.
    pub const OPEN_ROOM_NICKS: Self = V0_5;
    /// A block or ban of a remote user covers the other spellings of that address.
    pub const REMOTE_SPELLINGS: Self = V0_5;
    /// A client can probe the presence of a contact.
    pub const CLIENT_PROBES: Self = V0_5;
    /// A change of another user's roster gets `forbidden`.
    pub const FOREIGN_ROSTER_ERROR: Self = V0_5;
    /// A domain lists the feature of entity capabilities, and an account that of `disco#items`.
    pub const DISCOVERY_FEATURES: Self = V0_5;

    /// A silent member keeps its sessions until other streams claim them.
    pub const SILENT_MEMBERS: Self = V0_6;
    /// The next stream of a bridge knows that an earlier one has answered a ping.
    pub const ANSWERING_BRIDGES: Self = V0_6;
    /// Data is erased by age only up to a time that a majority of the clocks has confirmed.
    pub const CONFIRMED_TIME: Self = V0_6;
    /// After the clock was set back, the ids of new rows have the present time in a new era.
    pub const ERAS: Self = V0_6;
    /// Daily and hourly quotas are renewed although a clock that was ahead has begun their period.
    pub const FUTURE_QUOTA_PERIODS: Self = V0_6;
    /// The cluster stores the records of the Kubernetes operator.
    pub const OPERATOR_RECORDS: Self = V0_6;
    /// Applications publish read markers, and the router knows when a room had its last message.
    pub const CONVERSATIONS: Self = V0_6;
    /// Events report removed and read messages, members of rooms, blocks and abuse reports.
    pub const CHAT_EVENTS: Self = V0_6;
    /// The clients of a user can be told that an administrator has deleted a message.
    pub const ANNOUNCED_DELETIONS: Self = V0_6;
    /// The cluster remembers the former JIDs of renamed users.
    pub const FORMER_JIDS: Self = V0_6;
    /// The budget of rooms bounds those of administrators, and history that exceeds it is read from
    /// the archive.
    pub const MANY_ROOMS: Self = V0_6;
    /// For a member of many rooms, a new bookmark replaces that of the least recently active one.
    pub const RECENT_BOOKMARKS: Self = V0_6;
    /// A full offline queue does not refuse a message that the recipient's archive keeps.
    pub const ARCHIVED_OVERFLOW: Self = V0_6;
    /// The user of an application has a higher daily quota by default.
    pub const APPLICATION_QUOTA: Self = V0_6;
    /// A domain can keep its users to itself, or to their contacts.
    pub const CLOSED_DOMAINS: Self = V0_6;
    /// A domain can allow user search, deleting one's own account, and multi-use invitations.
    pub const SELF_SERVICE: Self = V0_6;
    /// An application can be set to create private rooms, and to respect the bans of its users.
    pub const PRIVATE_ROOMS: Self = V0_6;
    /// The refusal of a message without a session records which kind of limit it has exceeded.
    pub const BOUNCE_LIMITS: Self = V0_6;
    /// The cluster stores the last post that each incoming hook has refused.
    pub const HOOK_REFUSALS: Self = V0_6;
    /// A reply on another device wakes a phone that shows an alert for that conversation.
    pub const PUSH_REPLIES: Self = V0_6;
    /// A Jingle request to the full JID of a phone causes a notification.
    pub const PUSH_JINGLE: Self = V0_6;
    /// The vCard and the nickname of a user follow the display name.
    pub const PROFILE_DISPLAY_NAMES: Self = V0_6;
    /// Applications and administrators set the nickname and the avatar of a user.
    pub const PROFILES: Self = V0_6;
    /// Memberships of groups have sources, a directory's groups have IDs, and groups can be
    /// renamed.
    pub const GROUP_SOURCES: Self = V0_6;
    /// The web client logs in with the token of a device, and OpenID Connect has a client ID.
    pub const BROWSER_LOGINS: Self = V0_6;
    /// The group of all users gives its rooms to any number of users. The members from groups count
    /// towards no limit of a room, and bans have their own.
    pub const COMMON_ROOMS: Self = V0_6;
    /// A member of a group whom a client demotes or unbans has the room only through the group.
    pub const DEMOTED_GROUP_MEMBERS: Self = V0_6;
    /// In the room of a group, nobody can register the name of a colleague as a nick.
    pub const COLLEAGUE_NICKS: Self = V0_6;
    /// The history for a newcomer does not rely on times that only increase.
    pub const UNSORTED_HISTORY: Self = V0_6;
    /// Domains can have a publish-subscribe service.
    pub const PUBSUB: Self = V0_6;
    /// The checksum of a PEP node with many items is kept up to date, and not computed anew.
    pub const SUMMED_ITEMS: Self = V0_6;
    /// The embedded store has schema version 3, whose indexes cost less to write.
    pub const STORE_SUMMARIES: Self = V0_6;
}

/// The rules of release 0.7.
impl Level {
    /// Applications approve the messages of clients, and a node can refuse a stanza with a text.
    pub const APPROVAL_HOOKS: Self = V0_7;
    /// Jitsi has options for chat, claims and captions. Private chat can be restricted, and a
    /// former moderator may not unmute.
    pub const JITSI_CHAT: Self = V0_7;
    /// Nodes complete the web client's single sign-on: with a client secret, scopes and UserInfo.
    pub const NODE_SIGN_ON: Self = V0_7;
    /// A room can have a retention of its own and be cleared, and retention can end queued
    /// messages.
    pub const ROOM_RETENTION: Self = V0_7;
    /// Administrators can erase all room messages of one author.
    pub const AUTHOR_ERASURE: Self = V0_7;
    /// Imports carry former names, pending erasures and the retention of rooms, and give a message
    /// from the future the present time.
    pub const CARRIED_RESTRICTIONS: Self = V0_7;
    /// An error has the type `wait` if its cause can pass, whatever its condition.
    pub const TEMPORARY_ERRORS: Self = V0_7;
    /// What an application causes counts against its domain, and stays out of reserves.
    pub const APPLICATION_SHARES: Self = V0_7;
    /// Invitations and resets record who has made them, and end with their application.
    pub const LINK_MAKERS: Self = V0_7;
    /// An administrator can make a room read-only.
    pub const READ_ONLY_ROOMS: Self = V0_7;
    /// The members of a room get each other's OMEMO keys, although a closed domain separates them.
    pub const MEMBER_KEYS: Self = V0_7;
    /// The lists of a room omit users whose erasure is pending, and say if they are cut.
    pub const EXACT_MEMBER_LISTS: Self = V0_7;
    /// Subscribers are told of the items that vanish with a removed user.
    pub const LEAVER_RETRACTIONS: Self = V0_7;
    /// The cluster remembers until when removed users had their names.
    pub const REMOVED_AUTHORS: Self = V0_7;
    /// The full queue of a sleeping phone and the budget `pubsub` are limits that waiting does not
    /// lift.
    pub const LASTING_LIMITS: Self = V0_7;
    /// 64 applications can have events, instead of 8.
    pub const MORE_FEEDS: Self = V0_7;
    /// Nodes of publish-subscribe have the settings `notify_config`, `notify_sub` and `itemreply`.
    pub const NODE_DISCLOSURES: Self = V0_7;
    /// The answer to `max_items` has a result set, from which a client can turn pages.
    pub const NEWEST_ITEMS_PAGE: Self = V0_7;
    /// A result from a room's archive names the present JID of an author who was renamed.
    pub const RENAMED_AUTHORS: Self = V0_7;
}

/// The rules of release 0.8.
impl Level {
    /// Each command of this level or a later one is refused below its level, before all else.
    pub const CHECKED_COMMANDS: Self = V0_8;
    /// Every application has private rooms unless an administrator has decided otherwise since.
    pub const PRIVATE_APPLICATIONS: Self = V0_8;
    /// Clearing and retention also remove queued messages and files, and occupants learn of an
    /// erasure. Offline messages expire by default.
    pub const COMPLETE_ERASURE: Self = V0_8;
    /// Imported messages of rooms keep their hidden authors, and so do those of removed users.
    pub const KNOWN_AUTHORS: Self = V0_8;
    /// An approval hook has its own timeout.
    pub const APPROVAL_TIMEOUTS: Self = V0_8;
    /// The correction of a refused message is refused.
    pub const REFUSED_CORRECTIONS: Self = V0_8;
    /// An occupant without voice can retract, and is told why other messages are refused.
    pub const VISITOR_RETRACTIONS: Self = V0_8;
    /// An owner cannot end a room that is read-only, or has a retention.
    pub const LASTING_ROOM_RULES: Self = V0_8;
    /// Commands, imports and merges carry the switches of a room as a list.
    pub const ROOM_SWITCHES: Self = V0_8;
    /// A read-only room can admit the reactions of its visitors.
    pub const READ_ONLY_REACTIONS: Self = V0_8;
    /// A room records whether somebody has chosen that it is open.
    pub const ROOM_OPENNESS: Self = V0_8;
    /// A user's members-only room is persistent by default.
    pub const LASTING_MEMBER_ROOMS: Self = V0_8;
    /// An incoming hook does not post to a later room with the name of its own.
    pub const BOUND_HOOKS: Self = V0_8;
    /// An application must name Jitsi's domains to learn of conferences.
    pub const NAMED_CONFERENCES: Self = V0_8;
    /// Files without a retention of their own last as long as archived messages.
    pub const FILES_FOLLOW_ARCHIVE: Self = V0_8;
    /// Uploads leave a part of the stores' disks to messages.
    pub const UPLOAD_DISK_MARGIN: Self = V0_8;
    /// A restored cluster calls no webhook until it has taken over from its original.
    pub const HELD_WEBHOOKS: Self = V0_8;
    /// A password from an administrator or an import ends the sessions of the former one.
    pub const PASSWORD_ENDS_SESSIONS: Self = V0_8;
    /// The cluster remembers which apps of an OpenID Connect issuer deliver groups.
    pub const GROUP_CLAIMS: Self = V0_8;
    /// The claims of tokens are shown, and the private chat of conferences is stored, only on
    /// request.
    pub const CHOSEN_DISCLOSURES: Self = V0_8;
    /// Each push notification has its own answer, timeout and retries, and calls go first.
    pub const PUSH_TRACKING: Self = V0_8;
    /// A phone is woken for bookmarks and lost rooms, and notified of rooms that it has not muted.
    pub const PUSH_NEW_ROOMS: Self = V0_8;
    /// An app without a push registration is made to register again.
    pub const PUSH_RENEWAL: Self = V0_8;
    /// Domains that federate only for push admit UnifiedPush.
    pub const UNIFIED_PUSH: Self = V0_8;
    /// An admin request of several steps is stored while it runs, so that the leader can finish it.
    pub const UNFINISHED_REQUESTS: Self = V0_8;
    /// A change of a group or a room revisits only the seats that it can concern.
    pub const CONCERNED_SEATS: Self = V0_8;
    /// Contacts from an import get the presence of a user who is online.
    pub const IMPORTED_SUBSCRIBERS: Self = V0_8;
    /// A command changes the affiliation that a room lists for an owner of all rooms.
    pub const LISTED_SERVICE_OWNERS: Self = V0_8;

    /// A message keeps its push notification if that is merged with a retry or a call.
    pub const PUSH_MERGING: Self = V0_9;
    /// The steps of work that a member began before it was lost have no effect.
    pub const FENCES: Self = V0_9;
    /// A restored cluster can return the stanzas that wait for other servers.
    pub const RETURNED_ROUTES: Self = V0_9;
    /// The cluster remembers that an OpenID Connect issuer verifies addresses.
    pub const ISSUER_FLAGS: Self = V0_9;
    /// An index knows the files and authors of messages, and a file goes with its last message.
    pub const REFERENCES: Self = V0_9;
    /// The message that attaches the link to an announced file is removed with the announcement.
    pub const ATTACHED_SOURCES: Self = V0_9;
    /// An undecided room also becomes private if its first member comes from an app.
    pub const MEMBERS_FROM_APPS: Self = V0_9;
    /// The default quota of files follows the free space of the stores' disks.
    pub const UPLOAD_DISK_QUOTA: Self = V0_9;
}
