//! Remembers the source of each imported user and room, so that a later import can follow what has
//! changed there.
//!
//! An import is a three-way merge of the source, the state here, and a *baseline*: fingerprints of
//! what the source had at the previous import. An entry that still matches the baseline follows the
//! source, and any other stays. This module merges rights and settings; `transfer` adds the
//! content.
//!
//! Fingerprints spare the other modules from reporting their changes. The command line recognises a
//! source by its users and rooms.
//!
//! | Module | Contents |
//! |---|---|
//! | `baseline` | the fingerprints, and the three-way comparison |
//! | `entries` | the lists of users and rooms as comparable entries |
//! | `grouping` | the entries and changes of groups |
//! | `rights` | what each entry grants and denies |
//! | `history` | what imports have withdrawn, and which changes would give it back |
//! | `plan` | what a command would change; nodes report it |
//! | `merge` | makes these changes |
//! | `pubsub` | the plan and the changes for a node of a publish-subscribe service |
//!
//! Bound: eight bytes for each imported contact, blocked address, PEP node, setting and
//! affiliation, and for each right that an import has withdrawn. Only administrators add them.

mod baseline;
mod entries;
mod grouping;
mod history;
mod merge;
mod plan;
mod pubsub;
mod rights;

use serde::{Deserialize, Serialize};

use self::baseline::Baseline;
pub use self::baseline::{Change, Topic, Verdict};
use self::history::{History, Sources};
pub use self::history::{former_passwords, is_outdated, would_return};
pub use self::plan::{Plan, plan};
pub use self::pubsub::NodeMerge;
use super::accounts::DisabledBy;
use super::muc::{self, RoomEvent, RoomExtras, Switch, Switches};
use super::shared_roster::Membership;
use super::transfer::{self, Contact, NewUser, PepNode, RoomData, RoomGroups, UserGroups};
use super::{accounts, erasure, incarnation};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Message, MessageId, Module, Stored};
use crate::router::{
    Added, ChecksumHasher, ChecksumInput, ChecksummedMap, ConfigureError, Effects, LargeMap, Level,
    Router, Shared, checksum, levels,
};

#[derive(Clone, Copy)]
pub(crate) struct Origins(());

const THIS: Origins = Origins(());

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Merges a list of a user or a room. [`List::Account`] and [`List::Room`] come first, and add
    /// an owner that does not exist.
    Merge(Box<Merge>),
    /// Disables a user or destroys a room that its source no longer has, unless it was changed
    /// here.
    Retire(Jid),
    /// Like [`Self::Merge`], with what is needed to give no access back.
    MergeWith(Box<Merge>, Box<Details>),
    /// Merges a node of a publish-subscribe service, or adds it.
    MergeNode(Box<NodeMerge>),
}

levels!(Command {
    Merge(merge) => merge.list.level(),
    Retire => Level::REPEATED_IMPORT,
    MergeWith(merge) => merge.list.level().max(Level::WITHDRAWN_ACCESS),
    MergeNode => Level::PUBSUB,
});

impl Command {
    /// The user, the room or the service.
    pub fn owner(&self) -> &Jid {
        match self {
            Self::Merge(merge) | Self::MergeWith(merge, _) => &merge.owner,
            Self::Retire(owner) => owner,
            Self::MergeNode(merge) => &merge.service,
        }
    }
}

/// A complete list, as a source has it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Merge {
    /// The bare JID of the user or the room.
    pub owner: Jid,
    /// The name of the source. Without one, or if the owner has another one, a user only gets
    /// entries that it lacks.
    pub source: Option<String>,
    /// Whether entries that the list lacks may be removed.
    pub removes: bool,
    /// The list.
    pub list: List,
}

/// What a node knows about a [`Merge`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// Whether an entry stays if following the source would give access back.
    pub keeps_withdrawn: bool,
    /// Whether the password in the list is one of the [`former_passwords`].
    pub is_former_password: bool,
    /// When the export was written, in milliseconds since 1970.
    pub written: Option<u64>,
}

/// The rights and settings of a user or a room, in parts that can fail separately.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum List {
    /// The user itself, and whether the source has a password that is not the present one.
    Account(NewUser, bool),
    /// The room itself.
    Room(Box<RoomData>),
    /// Shared roster groups.
    Groups(Membership),
    /// Contacts by their bare JIDs.
    Contacts(Vec<(String, Contact)>),
    /// Blocked JIDs.
    Blocked(Vec<String>),
    /// PEP nodes, of which only the access rules are used.
    Nodes(Vec<PepNode>),
    /// The archive switch, which is on unless it is given, and the ban reasons of a room.
    RoomExtras(RoomExtras),
    /// Groups with the sources of their memberships.
    GroupsWith(UserGroups),
    /// The groups that have a room.
    RoomGroups(RoomGroups),
    /// [`Self::RoomExtras`] from a source that also says whether the room is read-only.
    RoomReadOnly(RoomExtras, bool),
    /// [`Self::RoomExtras`] with the switches that the source can name.
    RoomSwitches(Switches, RoomExtras),
}

levels!(List {
    Account | Room | Groups | Contacts | Blocked | Nodes => Level::REPEATED_IMPORT,
    RoomExtras => Level::ROOM_ARCHIVE_SWITCH,
    GroupsWith | RoomGroups => Level::GROUP_SOURCES,
    RoomReadOnly => Level::READ_ONLY_ROOMS,
    RoomSwitches(switches) => switches.level(),
});

impl List {
    /// The switches of a room that it names, in whichever form.
    fn switches(&self) -> Switches {
        match self {
            Self::RoomReadOnly(_, is_on) => [(Switch::ReadOnly, *is_on)].into(),
            Self::RoomSwitches(switches, _) => switches.clone(),
            _ => Switches::new(),
        }
    }
}

/// Where a user or a room has come from.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Origin {
    source: String,
    /// Whether the user has got its password or its name here, or somebody may have written in the
    /// room.
    is_local: bool,
    baseline: Shared<Baseline>,
    history: Added<{ Level::WITHDRAWN_ACCESS.0 }, History>,
}

impl ChecksumInput for Origin {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        self.source.feed(hasher);
        hasher.number(u64::from(self.is_local));
        hasher.number(self.baseline.checksum());
        self.history.feed(hasher);
    }
}

/// The origin of a user. Users who were never imported pay one word.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfUser(Option<Shared<Origin>>);

/// The origins of rooms, and what is known of each source.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OfRooms(
    Shared<ChecksummedMap<String, Origin>>,
    Added<{ Level::WITHDRAWN_ACCESS.0 }, Sources>,
    /// The origins of publish-subscribe nodes, by a checksum of the node's address. An entry
    /// outlasts its node, which must not return without a confirmation.
    Added<{ Level::PUBSUB.0 }, LargeMap<u64, pubsub::NodeOrigin>>,
);

impl Stored for OfUser {
    /// Only imports by administrators make it grow.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.as_deref().map_or(0, checksum)
    }
}

impl Stored for OfRooms {
    /// Only imports by administrators add origins.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        self.0.checksum() ^ self.1.checksum() ^ self.2.checksum()
    }
}

impl Module for Origins {
    const SINCE: Level = Level::REPEATED_IMPORT;

    type State = OfRooms;
    type User = OfUser;
    type Session = ();
    type Command = Command;

    fn message_accepted(cx: &mut Effects<'_>, message: Message<'_>, _: MessageId) {
        if message.author.is_some() {
            set_local(cx, message.to);
        }
    }

    /// A room without an archive has only its history.
    fn message_delivered(cx: &mut Effects<'_>, Message { to, author, stanza }: Message<'_>) {
        let is_first = || {
            cx.state(THIS)
                .0
                .get(to.as_str())
                .is_some_and(|it| !it.is_local)
        };
        if author.is_some() && is_first() && stanza.has_plain_child("body") {
            set_local(cx, to);
        }
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::PasswordChanged(user) => set_local(cx, user),
            Event::Room(room, RoomEvent::Ended) if cx.state(THIS).0.contains_key(room.as_str()) => {
                history::room_ended(cx, room);
                cx.change_state(THIS, |it| it.0.to_mut().remove(room.as_str()));
            }
            _ => {}
        }
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::GROUP_SOURCES {
            grouping::split_baselines(cx);
        }
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        history::user_renamed(cx, old, new);
        set_local(cx, new);
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        match command {
            Command::Merge(merge) => merge::merge(cx, &merge, Details::default()),
            Command::MergeWith(merge, details) => merge::merge(cx, &merge, *details),
            Command::Retire(owner) => merge::retire(cx, &owner),
            Command::MergeNode(merge) => pubsub::merge(cx, &merge),
        }
    }
}

/// The name of the source of a user or a room, if that was recorded.
pub fn source_of<'a>(router: &'a Router, owner: BareJid<'_>) -> Option<&'a str> {
    origin(router, owner).map(|it| it.source.as_str())
}

/// Whether a user or a room is known to come from an import that has recorded no source. A user is
/// known only until its first login.
pub fn is_unrecorded(router: &Router, owner: BareJid<'_>) -> bool {
    origin(router, owner).is_none()
        && match muc::find_room(router, owner) {
            Some(_) => transfer::progress(router, owner).is_ok(),
            None => {
                transfer::is_untouched(router, owner) && !transfer::is_of_directory(router, owner)
            }
        }
}

/// Whether the user of this name was removed or renamed here, and no import has brought one since.
pub fn is_freed(router: &Router, user: BareJid<'_>) -> bool {
    incarnation::was_removed(router, user.as_str())
        && origin(router, user).is_none_or(|it| it.history.is_renamed_to(user))
        && !is_unrecorded(router, user)
}

/// Whether an earlier import has said which groups have a room.
pub fn has_imported_groups(router: &Router, room: BareJid<'_>) -> bool {
    origin(router, room).is_some_and(|it| it.baseline.has(Topic::RoomGroups))
        && !RoomGroups::of(router, room).groups.is_empty()
}

/// Whether a user has a password that an import has brought.
pub fn has_imported_password(router: &Router, user: BareJid<'_>) -> bool {
    let is_imported =
        origin(router, user).map_or_else(|| is_unrecorded(router, user), |it| !it.is_local);
    let has_password = router
        .account(user)
        .is_some_and(|it| !it.credentials.sealed.is_empty());
    is_imported && has_password && !transfer::is_of_directory(router, user)
}

/// Whether an administrator or an import has disabled a user.
fn is_disabled(router: &Router, user: BareJid<'_>) -> bool {
    is_disabled_by(router, user, DisabledBy::Administrator)
        || is_disabled_by(router, user, DisabledBy::Import)
}

fn is_disabled_by(router: &Router, user: BareJid<'_>, by: DisabledBy) -> bool {
    accounts::account(router, user.as_str()).is_some_and(|it| it.is_disabled_by(by))
}

fn is_being_erased(router: &Router, user: BareJid<'_>) -> bool {
    let target = erasure::Target::User(user.to_jid());
    erasure::schedule(router).get(&target).is_some()
}

fn origin<'a>(router: &'a Router, owner: BareJid<'_>) -> Option<&'a Origin> {
    match router.user_state(THIS, owner) {
        Some(user) => user.0.as_deref(),
        None => router.state(THIS).0.get(owner.as_str()),
    }
}

fn put_origin(cx: &mut Effects<'_>, owner: BareJid<'_>, new: Origin) {
    if muc::find_room(cx, owner).is_some() {
        cx.change_state(THIS, |it| it.0.to_mut().insert(owner.to_string(), new));
    } else {
        cx.change_user(THIS, owner, |it| it.0 = Some(new.into()));
    }
}

fn set_local(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    if let Some(mut origin) = origin(cx, owner).filter(|it| !it.is_local).cloned() {
        origin.is_local = true;
        // No import replaces the password any more.
        if let Some(history) = origin.history.get_mut(cx.level()) {
            history.forget_passwords();
        }
        put_origin(cx, owner, origin);
    }
}
