//! What a module announces or asks without knowing which modules react.

use std::collections::BTreeSet;

use super::Renames;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::modules::store::{Answer, Collection, Lookup, Page, Row, RowId};
use crate::modules::{archive, blocking, erasure, muc};
use crate::router::{SessionId, TokenClaims};
use crate::stanza::RoutedStanza;

/// Something that modules may react to.
#[derive(Clone, Copy)]
pub(crate) enum Event<'a> {
    /// A client has bound a resource.
    Bound(SessionId),
    /// Stanzas that wait for the user of this client may be deliverable now: its queue has shrunk,
    /// or its availability has changed.
    Deliverable(SessionId),
    /// A client has sent this unavailable presence or, without one, its session is about to end.
    Unavailable(SessionId, Option<&'a RoutedStanza>),
    /// A registered client is about to become available. Announced only while
    /// [`Fact::UsesCapabilities`] holds.
    InitialPresence(SessionId),
    /// The capabilities of a client now ask for notifications from these additional nodes.
    Interested(SessionId, &'a BTreeSet<String>),
    /// A client at another server now asks for notifications from these additional nodes, as its
    /// presence has told this user.
    RemoteInterested(BareJid<'a>, &'a Jid, &'a BTreeSet<String>),
    /// A request of the server's own has not reached another server. The second stanza is the error
    /// that answers it.
    Undelivered(&'a RoutedStanza, &'a RoutedStanza),
    /// A queued message from a bare JID, as the API sends it, was answered by this error.
    Returned(&'a RoutedStanza),
    /// The roster or the blocklist of a user changes who may see that user.
    AccessChanged(BareJid<'a>, Access<'a>),
    /// The presence for an [`Event::AccessChanged`] was sent. Other stanzas follow it.
    AccessAnnounced(BareJid<'a>, Access<'a>),
    /// The shared groups of two users have changed. The flag is whether they must now be shown to
    /// or hidden from each other.
    Regrouped(BareJid<'a>, BareJid<'a>, bool),
    /// This user has got a subscription request that needs an answer.
    SubscriptionRequested(BareJid<'a>),
    /// An IQ request to the full JID of this client was queued.
    RequestQueued(SessionId, &'a RoutedStanza),
    /// The display name of a user has changed from the first to the second. Either may be empty.
    DisplayNameChanged(BareJid<'a>, &'a str, &'a str),
    /// This client has published that its user has read the conversation with this JID (XEP-0490).
    Displayed(SessionId, &'a str),
    /// A user's read marker for the conversation with this JID now names the message with this id.
    Read(BareJid<'a>, &'a str, &'a str),
    /// A user has reported this JID for spam or abuse, perhaps with the id of a message.
    Reported(BareJid<'a>, &'a Jid, Option<&'a str>),
    /// A message has left the archive of this user, or the archive or the history of this room.
    MessageRemoved(BareJid<'a>, &'a archive::Removal),
    /// Archives now keep their messages for so many days, or for ever.
    ArchiveRetentionChanged(Option<u32>),
    /// A user was added in any way. Guests are not announced.
    UserCreated(BareJid<'a>),
    /// A user or guest is about to be removed.
    UserRemoving(BareJid<'a>),
    /// A user has joined or left each of these shared groups.
    GroupsChanged(BareJid<'a>, &'a [String]),
    /// The shared group with this domain and name has lost its last member.
    GroupEmptied(&'a str, &'a str),
    /// An administrator has removed the shared group with this domain and name.
    GroupRemoved(&'a str, &'a str),
    /// A shared group was renamed: its domain, its old name and its new name.
    GroupRenamed(&'a str, &'a str, &'a str),
    /// A user was disabled, enabled or linked to a directory.
    AccountChanged(BareJid<'a>),
    /// A directory has added a user.
    Provisioned(BareJid<'a>),
    /// The lists of this user may name renamed users by their old JIDs.
    Renamed(BareJid<'a>, &'a Renames),
    /// A user who existed has got a new password.
    PasswordChanged(BareJid<'a>),
    /// Follows [`Self::PasswordChanged`] if an administrator has set the password of just this
    /// user.
    PasswordAssigned(BareJid<'a>),
    /// An account may have another holder now, so all that its former credentials have opened must
    /// end. Its sessions end after this event.
    HandedOver(BareJid<'a>),
    /// All sessions of a user were ended, because their access was withdrawn.
    Revoked(BareJid<'a>),
    /// The application with this name was removed.
    ApplicationRemoved(&'a str),
    /// A bridge has begun this session.
    BridgeBound(SessionId),
    /// The bridge with this domain was removed.
    BridgeRemoved(&'a str),
    /// The last session of the bridge with this domain has ended.
    BridgeGone(&'a str),
    /// The route of a pair has given up, which repeats while stanzas are sent there. Without
    /// `local`, users or a bridge are about to get the remote domain.
    RemoteGone {
        local: Option<&'a str>,
        remote: &'a str,
    },
    /// The server of a pair has confirmed a stanza: the first one of its route, or the first one
    /// after a failure.
    RemoteReached { local: &'a str, remote: &'a str },
    /// A link of a pair has failed while stanzas waited for it. The route has not given up.
    LinkFailed { local: &'a str, remote: &'a str },
    /// The server of a pair has opened a stream.
    RemoteConnected { local: &'a str, remote: &'a str },
    /// A run of this node has ended, and with it the streams that other servers had opened to it.
    NodeLost(u64),
    /// The federation policy may have opened or closed pairs, also some that have no route.
    FederationChanged,
    /// The session of a route has ended. That says nothing about the remote server.
    RouteEnded(SessionId),
    /// An anonymous user has shown a token, after it has bound or resumed its session.
    Authorized(SessionId, &'a TokenClaims),
    /// Something has happened in a room.
    Room(BareJid<'a>, muc::RoomEvent<'a>),
    /// A message of this user was accepted that no session has sent, and that is not for a room.
    Posted(&'a Jid, &'a RoutedStanza),
    /// The affiliation of this address with a room was set. The room has not reacted to that yet.
    Affiliated(BareJid<'a>, &'a str),
    /// The affiliation of this address with a room is about to be set to this one.
    Affiliating(BareJid<'a>, &'a str, muc::Affiliation),
    /// The service of this room is about to get other owners or senders.
    ServiceListsChanging(BareJid<'a>),
    /// An administrator has changed a room.
    RoomAdministered {
        room: BareJid<'a>,
        /// The new members who must learn of it.
        newcomers: &'a [Jid],
        /// Whether [`muc::Room::bookmark`] may have changed.
        sets_bookmark: bool,
    },
    /// A moderator has removed the message with this id in a room. If archived, it was in this row.
    Moderated(BareJid<'a>, &'a str, Option<&'a Row>),
    /// A message to this user or in this room was removed, or a recipient may no longer read it.
    Withdrawn(BareJid<'a>),
    /// This message of a client has got an error instead of a recipient.
    Refused(SessionId, &'a RoutedStanza),
    /// An administrator has erased the history of this room.
    RoomCleared(BareJid<'a>),
    /// An administrator is about to remove this room.
    RoomRemoving(BareJid<'a>),
    /// A file of a message that this room has lost by clearing or retention was deleted, or stays.
    FileJudged(BareJid<'a>, bool),
    /// Of the files that the archive with this number has lost by clearing or retention, so many
    /// were deleted, and so many stay.
    FilesJudged(u64, u64, u64),
    /// An archive has got a message that this address has written.
    Archived(&'a str, &'a RoutedStanza),
    /// A store has answered a lookup. The content of its collection says which module has begun it.
    Answered(&'a Lookup, &'a Answer),
    /// A node has read the rows for the lookup with this number, and proposed only their
    /// [outline](super::Module::outline).
    Deferred(&'a Lookup, u64, &'a Page),
    /// A store has answered a lookup that has a [purpose](Lookup::purpose).
    Loaded(&'a Lookup, &'a Answer),
    /// A queue has no space for a notification of PEP.
    NotificationLost,
    /// The last item of a publish-subscribe node could not be read or queued.
    LastItemLost,
    /// A recovery or a restore begins, so others may have seen a later state than this one.
    Rewound,
    /// The state was restored from a backup, so it lacks all later changes.
    Restored,
    /// The cluster has got a store.
    StoreStarted,
    /// Data of this user or room may move from memory to the store now.
    Offload(BareJid<'a>),
    /// A domain of users has got new settings, or was removed.
    DomainChanged(&'a str),
    /// A domain was closed or opened, so the clients of this user may have outdated presence.
    ReachChanged(BareJid<'a>),
    /// The sweep after a domain was closed or opened takes a step through the rooms.
    ReachSweeping,
    /// The erasure of a target takes a step. The module that has its data acts on it.
    Erasure(&'a erasure::Target, erasure::Step),
    /// The [deadline](super::Module::deadline) of a module has come.
    Tick,
}

/// The presence that an occupant is about to get of itself.
pub(crate) struct OwnPresence<'a> {
    pub(crate) room: BareJid<'a>,
    pub(crate) nick: &'a str,
    /// Whether the occupant has just entered, or has asked again to enter.
    pub(crate) is_joining: bool,
    /// The nick of the occupant who has caused it, or nothing.
    pub(crate) actor: &'a str,
}

/// A change in who may see a user.
#[derive(Clone, Copy)]
pub(crate) enum Access<'a> {
    /// This contact is now subscribed.
    Granted(&'a str),
    /// This contact is no longer subscribed.
    Revoked(&'a str),
    /// These JIDs are about to be blocked.
    Blocking(&'a blocking::Blocklist),
    /// These JIDs were unblocked.
    Unblocked(&'a blocking::Blocklist),
}

/// A message for a user, or for all occupants of a room.
#[derive(Clone, Copy)]
pub(crate) struct Message<'a> {
    pub(crate) to: BareJid<'a>,
    /// The nick and the real JID of the sender, if `to` is a room.
    pub(crate) author: Option<(&'a str, &'a Jid)>,
    pub(crate) stanza: &'a RoutedStanza,
}

/// The place of a message in the store. Recipients get `id` as its `stanza-id`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageId {
    pub(crate) collection: Collection,
    pub(crate) id: RowId,
}

/// An IQ that a room does not answer itself.
#[derive(Clone, Copy)]
pub(crate) struct RoomIq<'a> {
    pub(crate) sender: SessionId,
    pub(crate) stanza: &'a RoutedStanza,
    /// The room and whether the sender owns it, or the error if it does not exist for the sender.
    /// `None` if the IQ is for an occupant.
    pub(crate) room: Option<Result<(BareJid<'a>, bool), StanzaCondition>>,
}

/// A fact that one module owns, and that modules below it need.
#[derive(Clone, Copy)]
pub(crate) enum Fact<'a> {
    /// This client is available.
    Available(SessionId),
    /// A setting or a room grants something to whoever has this name.
    Privileged(BareJid<'a>),
    /// The user of this name was removed or renamed, and nobody has got the name since.
    Vacated(BareJid<'a>),
    /// Only an application reads the messages of this user, so none waits for a client.
    Unattended(BareJid<'a>),
    /// An import or a directory has added this user, who has not logged in since.
    Untouched(BareJid<'a>),
    /// New messages of this room are stored.
    StoresMessages(BareJid<'a>),
    /// Files outlast the messages that expire in rooms.
    KeepsRoomFiles,
    /// This room has stored messages.
    HasMessages(BareJid<'a>),
    /// The application with this name may learn what happens at this domain.
    Manages(&'a str, &'a str),
    /// The rooms at this domain serve conferences.
    Conferences(&'a str),
    /// The rooms at this domain do not show what the tokens of their occupants say.
    HidesClaims(&'a str),
    /// The messages between a user and this JID enter neither its archive nor its offline queue.
    Unstored(BareJid<'a>, &'a str),
    /// The upload service answers at this domain.
    Uploads(&'a str),
    /// A publish-subscribe service answers at this domain.
    Pubsub(&'a str),
    /// Two users are mutual contacts or share a group, or one of them belongs to an application.
    Acquainted(BareJid<'a>, BareJid<'a>),
    /// Two JIDs are members of a members-only room that admits both.
    FellowMembers(&'a str, &'a str),
    /// This IQ asks for nothing but OMEMO devices or keys, or has nothing else as its result.
    AboutKeys(&'a RoutedStanza),
    /// A group makes this user a member of this room.
    GroupMember {
        room: BareJid<'a>,
        user: BareJid<'a>,
    },
    /// A nick is no name of this bare JID, but that of a user whose group has this room.
    ColleagueName {
        room: BareJid<'a>,
        nick: &'a str,
        address: &'a str,
    },
    /// A pending invitation gives the group with this domain and name.
    InvitedTo(&'a str, &'a str),
    /// This user is in the group of all users, or may search for the users of its domain.
    KnowsDomain(BareJid<'a>),
    /// This room has a retention of its own.
    HasRetention(BareJid<'a>),
    /// This client does not see this feature of its account.
    HiddenFeature(SessionId, &'a str),
    /// The capabilities of clients are in use.
    UsesCapabilities,
}
