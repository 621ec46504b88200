//! What a feature provides to the kernel. CONTRIBUTING.md has an example under "Adding an XEP".
//!
//! A module declares up to three kinds of state: one for the cluster, one for each user, and one
//! for each session. The kernel holds them, and takes care of snapshots, digests, budgets and
//! removal. Only a value of the module's own type opens them, and only the module can make that
//! value. All else that a module changes goes through [`Effects`].

mod events;
mod list;
mod renames;

use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(crate) use self::events::{Access, Event, Fact, Message, MessageId, OwnPresence, RoomIq};
pub(crate) use self::list::{Entry, Listed, modules};
pub use self::renames::RenameObstacle;
pub(crate) use self::renames::Renames;
use crate::data_form::{DataForm, Field};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::local_query::LocalQuery;
use crate::modules::store::{Completion, Deferred, Lookup, Owners, Page, Rows};
use crate::router::{
    Author, ConfigureError, Digest, Effects, Item, Level, Leveled, Position, Router, SessionId,
    SessionKind, Tally, levels,
};
use crate::stanza::{RoutedStanza, Stanza};
use crate::xml::Xml;

/// A feature. The kernel calls each hook in the order of [`crate::modules`], and only from level
/// [`Self::SINCE`] on. Of the hooks that return an [`Option`], the first `Some` decides.
#[expect(unused_variables, reason = "the default hooks do nothing")]
pub(crate) trait Module: Copy {
    /// The level from which the module is in force.
    const SINCE: Level;
    /// The level from which its features are announced.
    const ANNOUNCED: Level = Self::SINCE;
    /// The features of the domain in service discovery (XEP-0030).
    const FEATURES: &[&str] = &[];
    /// The number and the name of each XEP that it implements.
    const XEPS: &[(u16, &str)] = &[];
    /// Whether the size of its state can be more than 0.
    const HAS_BUDGET: bool = false;
    /// Whether the last part of its budget is kept for essential claims.
    const HAS_RESERVE: bool = false;

    /// The module's state for the whole cluster.
    type State: Stored;
    /// The module's state for each user.
    type User: Stored;
    /// The module's state for each session of a client.
    type Session: Stored;
    /// The commands by which administrators change its state.
    type Command: Leveled + Serialize + DeserializeOwned;

    /// Sees each accepted stanza before it is routed.
    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        None
    }

    /// Sees each stanza that is routed to a user's JID, whether or not the user exists.
    fn inbound(
        cx: &mut Effects<'_>,
        envelope: &Envelope<'_>,
        to: &Jid,
        user: BareJid<'_>,
    ) -> Option<Outcome> {
        None
    }

    /// Answers an IQ request to the domain or to a bare JID.
    fn iq(cx: &mut Effects<'_>, iq: &Iq<'_>) -> Option<Outcome> {
        None
    }

    /// Begins a [query that the client's node answers](crate::local_query). The node calls this
    /// outside of `apply`, for each IQ request of a client.
    fn local_query(router: &Router, client: &Jid, request: &Stanza) -> Option<Box<dyn LocalQuery>> {
        None
    }

    /// Words the error for a stanza that its sender's node has found invalid.
    fn reject(
        router: &Router,
        envelope: &Envelope<'_>,
        condition: StanzaCondition,
    ) -> Option<Outcome> {
        None
    }

    /// A message is about to be delivered. Returns the id under which the module will store it, or
    /// the outcome that rejects it.
    fn message_arriving(
        cx: &mut Effects<'_>,
        message: Message<'_>,
    ) -> Option<Result<MessageId, Outcome>> {
        None
    }

    /// A message that has an id can no longer be rejected. A room has not broadcast it yet.
    fn message_accepted(cx: &mut Effects<'_>, message: Message<'_>, id: MessageId) {}

    /// A message was queued for a user, or broadcast in a room.
    fn message_delivered(cx: &mut Effects<'_>, message: Message<'_>) {}

    /// The message of a session was queued for a user, a bridge or another server, and archived for
    /// its sender.
    fn message_sent(cx: &mut Effects<'_>, message: &RoutedStanza) {}

    /// The `stanza-id` for a client's copy of the current message, if not the default one. `sent`
    /// is whether its user is the sender.
    fn copy_id(cx: &Effects<'_>, to: SessionId, message: &RoutedStanza, sent: bool) -> Option<Xml> {
        None
    }

    /// Answers an IQ on behalf of a room or an occupant. The room words an `Err`.
    fn room_iq(cx: &mut Effects<'_>, iq: RoomIq<'_>) -> Option<Result<Outcome, StanzaCondition>> {
        None
    }

    /// Whether a fact is true in this module. Mark it `#[inline]`, so that only the module that
    /// owns the fact costs time.
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        false
    }

    /// Reacts to an event.
    fn on(cx: &mut Effects<'_>, event: Event<'_>) {}

    /// Takes the accepted stanzas that a user's ended session has not confirmed. Those that stay in
    /// `items` are bounced.
    fn redeliver(cx: &mut Effects<'_>, user: BareJid<'_>, items: &mut Vec<Item>) {}

    /// Takes an error for a JID at a domain that a module [serves](Self::serves), and returns
    /// whether it has reached anybody.
    fn return_error(cx: &mut Effects<'_>, error: &RoutedStanza) -> Option<bool> {
        None
    }

    /// Executes a command. The kernel has checked its [level](Leveled).
    fn command(cx: &mut Effects<'_>, command: Self::Command) -> Result<(), ConfigureError> {
        Err(ConfigureError::Unknown)
    }

    /// The session that has caused a command, and is charged for its work.
    fn session_of(command: &Self::Command) -> Option<SessionId> {
        None
    }

    /// What is executed in place of a skipped command, which a node would otherwise propose again.
    fn fallback(command: Self::Command) -> Option<Self::Command> {
        None
    }

    /// The state of a user who is created at this position in the log.
    fn new_user(position: Position) -> Self::User {
        Self::User::default()
    }

    /// Cleans up after a user who was removed, and gets the state that the user had.
    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, state: Self::User) {}

    /// Why a user cannot get a new name, if this module prevents it.
    fn rename_obstacle(
        router: &Router,
        old: BareJid<'_>,
        new: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        None
    }

    /// Updates what it has about a renamed user, whose own state has already moved. Both JIDs are
    /// in one domain.
    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {}

    /// The old JID of a renamed user, until all users have got [`Event::Renamed`].
    fn old_jid<'a>(router: &'a Router, user: BareJid<'_>) -> Option<BareJid<'a>> {
        None
    }

    /// Converts its state after the level has risen by one.
    fn level_raised(cx: &mut Effects<'_>) {}

    /// Counts who holds its state for the cluster, after a snapshot was read. See
    /// [`Effects::attribute`].
    fn holders(router: &Router) -> Tally {
        Tally::default()
    }

    /// Whether the module runs a service at this domain. The kernel asks for each stanza.
    fn serves(state: &Self::State, domain: &str) -> bool {
        false
    }

    /// The service among [`Self::domains`] to which a domain belongs, which may be that of a
    /// tenant.
    fn service_of<'a>(router: &'a Router, domain: &str) -> Option<&'a str> {
        None
    }

    /// The domains of its services that service discovery lists as items.
    fn domains(state: &Self::State) -> Vec<&str> {
        Vec::new()
    }

    /// The features in service discovery that depend on its settings.
    fn features(router: &Router, entity: Entity<'_>) -> &'static [&'static str] {
        &[]
    }

    /// Adds to the description of an entity in service discovery.
    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {}

    /// Adds its collections in the store. **A module that creates collections must implement
    /// this**, or a gap erases their rows.
    fn collections(router: &Router, owners: &mut Owners) {}

    /// The part of a page that it needs to queue a [`Deferred`] reply to its lookup. Without that,
    /// the rows go through the log.
    fn outline(lookup: &Lookup, page: &Page) -> Option<Page> {
        None
    }

    /// Completes a reply that it has deferred. It must not need a query whose answer it has just
    /// got.
    fn complete(router: &Router, item: &Deferred, rows: Rows<'_>) -> Option<Completion> {
        None
    }

    /// The contact that is charged for a remote JID, unless that JID is a stranger to this user or
    /// room.
    fn remote_contact(router: &Router, local: BareJid<'_>, remote: &Jid) -> Option<Jid> {
        None
    }

    /// The daily quota of a user in the store, in bytes, and the retention of rows in days.
    fn storage_limits(router: &Router) -> Option<(u64, Option<u32>)> {
        None
    }

    /// The time of day before which the messages of a room are out of service, although the store
    /// may still have them.
    fn hidden_before(router: &Router, room: BareJid<'_>, now: u64) -> Option<u64> {
        None
    }

    /// The time at which it wants [`Event::Tick`], in milliseconds since 1970.
    fn deadline(state: &Self::State) -> Option<u64> {
        None
    }

    /// As [`Self::deadline`], for data that it erases by age. It then takes the time from
    /// [`clock`](crate::modules::clock), which can suspend that.
    fn expiry(state: &Self::State) -> Option<u64> {
        None
    }

    /// Fields for a room's answer in service discovery, and for the form of its owners.
    fn room_fields(router: &Router, room: BareJid<'_>) -> Vec<Field> {
        Vec::new()
    }

    /// Is called before an occupant gets its own available presence, and returns elements for that
    /// presence.
    fn own_presence(cx: &mut Effects<'_>, presence: &OwnPresence<'_>) -> Option<Xml> {
        None
    }

    /// Adds the state to a digest. A module with a large state adds only [`Digest::part`] of it.
    fn digest(state: &Self::State, level: Level, digest: &mut Digest) {
        digest.add_checksum(state);
    }

    /// Adds what administrators have configured to the digest of the configuration.
    fn digest_configuration(state: &Self::State, digest: &mut Digest) {}
}

/// State of a module. The default value takes no space in a snapshot. After its release, a type
/// gains a field only as [`Added`](crate::router::Added).
pub(crate) trait Stored:
    Debug + Default + Clone + Eq + Serialize + DeserializeOwned
{
    /// The bytes that count towards the module's budget. The kernel asks before and after each
    /// change.
    ///
    /// A value that has a fixed size, or that another limit bounds, needs no budget and returns 0.
    fn size(&self) -> u64;

    /// Stands for the value in digests. The kernel asks often, so a large value keeps its checksum
    /// up to date.
    ///
    /// The checksum of the default must be 0. Digests leave that out, so they agree with those of a
    /// release that lacks the module. Two patterns follow from this:
    ///
    /// - Hash functions do not map zeros to 0. So an implementation that hashes its fields first
    ///   tests for the default, or for a field that is set whenever any other is.
    /// - An [`Added`](crate::router::Added) field is joined by `^` or `wrapping_add`, so that its
    ///   default leaves the released checksum as it is.
    fn checksum(&self) -> u64;
}

impl Stored for () {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        0
    }
}

impl Stored for bool {
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        u64::from(*self)
    }
}

/// The commands of a module that has none.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum NoCommand {}

levels!(NoCommand {});

/// An accepted stanza, with what the kernel knows of its way.
pub(crate) struct Envelope<'a> {
    pub(crate) sender: SessionId,
    /// The author, if the sender is [`SessionId::NONE`].
    pub(crate) author: Option<&'a Author>,
    /// The kind of the sender. For a route, the real sender is the `from` of the stanza.
    pub(crate) origin: SessionKind,
    /// The domain by which it is routed.
    pub(crate) domain: &'a str,
    /// Whether a module [serves](Module::serves) that domain.
    pub(crate) to_service: bool,
    pub(crate) stanza: &'a RoutedStanza,
}

impl<'a> Envelope<'a> {
    /// The JID of the sender, if that is a local user. It is bare if the user has no session.
    pub(crate) fn client(&self, router: &'a Router) -> Option<&'a Jid> {
        match self.author {
            _ if !self.origin.is_client() => None,
            Some(author) => Some(&author.jid),
            None => Some(&router.session(self.sender)?.name),
        }
    }
}

/// An IQ request that the server itself answers.
pub(crate) struct Iq<'a> {
    pub(crate) sender: SessionId,
    /// The domain of its recipient.
    pub(crate) domain: &'a str,
    pub(crate) target: Target<'a>,
    /// The type (`get` or `set`), and the name and namespace of the payload.
    pub(crate) request: (&'a str, &'a str, &'a str),
    pub(crate) stanza: &'a RoutedStanza,
}

/// The recipient of an [`Iq`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target<'a> {
    /// An XMPP domain.
    Server,
    /// The bare JID of the sender's own user.
    Own(BareJid<'a>),
    /// Any other bare JID. An answer must not reveal whether that user exists.
    Other(BareJid<'a>),
}

/// Something that service discovery describes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Entity<'a> {
    /// An XMPP domain.
    Server(&'a str),
    /// The bare JID of a user, as that user sees it.
    User(BareJid<'a>),
    /// A room.
    Room(BareJid<'a>),
    /// Any room service.
    RoomService,
}

/// What modules add to an [`Entity`], besides features.
#[derive(Default)]
pub(crate) struct Info {
    /// The category, type and name of each additional identity of a domain or user.
    pub(crate) identities: Vec<(&'static str, &'static str, Option<String>)>,
    /// The JIDs of a domain's items.
    pub(crate) items: Vec<String>,
    /// The forms of a domain (XEP-0128).
    pub(crate) forms: Vec<DataForm>,
    /// Fields for the form of a room.
    pub(crate) fields: Vec<Field>,
}

impl Iq<'_> {
    /// The result of a request that causes no other stanza.
    pub(crate) fn result(&self, payload: &Xml) -> Option<Outcome> {
        self.stanza.result_reply(payload).map(Outcome::Reply)
    }

    /// An error that the ledger counts as an answer: the request was served, and what it asks for
    /// does not exist.
    pub(crate) fn not_found(&self) -> Option<Outcome> {
        self.stanza
            .error_reply(StanzaCondition::ItemNotFound, None)
            .map(Outcome::Reply)
    }
}

/// What becomes of an accepted stanza. The kernel records it in the ledger, and sends the answer.
#[must_use]
pub(crate) enum Outcome {
    /// The stanza was queued through [`Effects`], and gets its final outcome later.
    Queued,
    /// The server has acted on it.
    Handled,
    /// The stanza is answered by a result with this payload, at a position of its own.
    Result(Xml),
    /// The stanza is answered by this stanza.
    Reply(RoutedStanza),
    /// The stanza is answered by an error, unless it is an error or a result itself.
    Error(StanzaCondition),
    /// Like [`Self::Error`], with a text for the sender.
    Explained(StanzaCondition, &'static str),
    /// The stanza is answered by this error.
    Bounce(RoutedStanza),
    /// The stanza has no effect, and an error would help nobody.
    Discarded,
}

impl From<Result<Xml, StanzaCondition>> for Outcome {
    fn from(answer: Result<Xml, StanzaCondition>) -> Self {
        answer.map_or_else(Self::Error, Self::Result)
    }
}
