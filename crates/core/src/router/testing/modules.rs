//! The state of modules: first what applies to all of them, then single ones.

use std::fmt::Debug;

use super::{change_user, rooms_mut, round_trip};
use crate::jid::{BareJid, Jid};
use crate::module::{Listed, Module, Stored};
use crate::modules::accounts::Accounts;
use crate::modules::blocking::{Blocking, Blocklist};
use crate::modules::caps::Capabilities;
use crate::modules::carbons::Carbons;
use crate::modules::incarnation::{Incarnation, Incarnations};
use crate::modules::muc::{self, Muc, Occupant, Room};
use crate::modules::presence::Presence;
use crate::modules::private_xml::PrivateXml;
use crate::modules::roster::Rosters;
use crate::modules::roster::items::Contact;
use crate::modules::{each_module, push, sleep};
use crate::router::{Context, Level, Router, Session, SessionId, User};
use crate::stanza::RoutedStanza;
use crate::xml::Xml;

/// Describes the state that a module has for the whole cluster.
#[derive(Debug, Clone, Copy)]
pub struct ModuleSummary {
    /// The bytes that count towards the budget, including those of users and sessions.
    pub used: u64,
    /// The bytes of this state alone.
    pub size: u64,
    /// The checksum of the state.
    pub checksum: u64,
    /// The time at which the module wants a tick.
    pub deadline: Option<u64>,
    /// Whether the state has its initial value.
    pub is_default: bool,
}

/// Describes the module of this name.
#[inline]
pub fn module_summary(router: &Router, name: &str) -> ModuleSummary {
    fn summary<M: Listed>(router: &Router) -> ModuleSummary {
        let entry = M::entry(&router.modules);
        ModuleSummary {
            used: entry.used,
            size: entry.state.size(),
            checksum: entry.state.checksum(),
            deadline: M::deadline(&entry.state)
                .into_iter()
                .chain(M::expiry(&entry.state))
                .min(),
            is_default: entry.state == M::State::default(),
        }
    }

    let found = each_module!(M => (M::NAME == name).then(|| summary::<M>(router)));
    found.into_iter().flatten().next().expect("a module")
}

/// For each module, the level from which it is in force, and its features.
#[inline]
pub fn features_of_modules() -> Vec<(Level, &'static [&'static str])> {
    each_module!(M => (M::SINCE, M::FEATURES)).into()
}

/// Checks that every module has state for a user and its session, survives a snapshot, counts its
/// size, and has forgotten that user in `without_user`.
#[inline]
pub fn check_snapshot_size_and_removal(
    router: &Router,
    without_user: &Router,
    jid: &str,
    session: SessionId,
) {
    fn is_set<S: Stored>(state: &S) -> bool {
        size_of::<S>() == 0 || *state != S::default() && state.checksum() != 0
    }

    fn check<M: Listed>(router: &Router, without_user: &Router, jid: &str, session: SessionId) {
        let name = M::NAME;
        let entry = M::entry(&router.modules);
        let user = &router.user(jid).expect("there").slots;
        let client = &router.session(session).expect("there").slots;
        assert!(
            is_set(&entry.state) && is_set(M::user(user)) && is_set(M::session(client)),
            "{name} is not used"
        );

        let again = round_trip(router);
        assert_eq!(M::entry(&again.modules), entry, "{name}");
        assert_eq!(
            M::user(&again.user(jid).expect("there").slots),
            M::user(user),
            "{name}"
        );
        assert_eq!(
            M::session(&again.session(session).expect("a session").slots),
            M::session(client),
            "{name}"
        );

        // Only records count in the store, and a removal adds some. `archive::bounds` tests their
        // size.
        let is_charged = M::HAS_BUDGET && name != "store";
        assert_eq!(
            (entry.used, entry.used > 0),
            (router.count::<M>(), is_charged),
            "{name}"
        );

        let left = M::entry(&without_user.modules);
        assert_eq!(left.used, without_user.count::<M>(), "{name}");
        assert!(left.used < entry.used || !is_charged, "{name}");
        let stored = postcard::to_stdvec(&left.state).expect("encodable");
        // A room that stays keeps its creator, so that administrators can find it.
        let is_creator = name == "shares" && !without_user.rooms_created_by(jid).is_empty();
        let remembers = String::from_utf8_lossy(&stored).contains(jid);
        assert!(!remembers || is_creator, "{name} remembers the user");
    }

    each_module!(M => check::<M>(router, without_user, jid, session));
}

/// Checks that no module has the old JID of a renamed user, or has lost its state for that user.
#[inline]
pub fn check_rename(router: &Router, old: &str, new: &str) {
    fn occurs_in(jid: &str, state: &impl Stored) -> bool {
        String::from_utf8_lossy(&postcard::to_stdvec(state).expect("encodable")).contains(jid)
    }

    fn check<M: Listed>(router: &Router, old: &str, new: &str) {
        // One module remembers former JIDs for the readers of archives. They grant nothing.
        assert!(
            M::NAME == "incarnation" || !occurs_in(old, &M::entry(&router.modules).state),
            "{} has the old JID",
            M::NAME
        );
        for (name, user) in router.users() {
            assert!(
                !occurs_in(old, M::user(&user.slots)),
                "{} has the old JID for {name}",
                M::NAME
            );
        }
        let own = M::user(&router.user(new).expect("there").slots);
        let is_kept = size_of::<M::User>() == 0 || *own != M::User::default();
        assert_eq!(is_kept, M::NAME != "push", "{} has lost its state", M::NAME);
    }

    each_module!(M => check::<M>(router, old, new));
}

/// Links a user to a directory without ending its sessions.
#[inline]
pub fn set_subject(router: &mut Router, name: &str, subject: &str) {
    change_user(router, name, |user| {
        Accounts::user_mut(&mut user.slots).subject = Some(subject.into());
    });
}

/// Sets the incarnation of a user.
#[inline]
pub fn set_incarnation(router: &mut Router, user: &Jid, number: u32) {
    router.restore_user::<Incarnations>(user, Incarnation(number));
}

/// A contact in a user's roster.
#[inline]
pub fn contact(user: &User, jid: &str) -> Option<Contact> {
    Rosters::user(&user.slots).get(jid)
}

/// The `<item/>` of each contact, including those that are not listed.
#[inline]
pub fn roster_items(user: &User) -> Vec<String> {
    let roster = Rosters::user(&user.slots);
    roster.iter().map(|(jid, it)| it.item(jid).into()).collect()
}

/// A copy of a roster, for comparison.
#[inline]
pub fn roster(user: &User) -> impl Eq + Debug + use<> {
    Rosters::user(&user.slots).clone()
}

/// Adds a contact regardless of limits, and charges the user for it.
#[inline]
pub fn add_contact(router: &mut Router, user: BareJid<'_>, jid: &str, contact: Contact) {
    router.charge_user::<Rosters>(user, (0, contact.cost(jid)));
    let put = |user: &mut User| Rosters::user_mut(&mut user.slots).put(jid, contact);
    router.users.change(user, put).expect("a user");
}

/// Resets a roster, including its version.
#[inline]
pub fn clear_roster(user: &mut User) {
    *Rosters::user_mut(&mut user.slots) = Default::default();
}

/// Whether a user's blocklist consists of this JID.
#[inline]
pub fn blocks_only(user: &User, jid: &str) -> bool {
    *Blocking::user(&user.slots) == Blocklist::from_iter([jid])
}

/// A copy of a user's private XML, for comparison.
#[inline]
pub fn private_xml(user: &User) -> impl Eq + Debug + use<> {
    PrivateXml::user(&user.slots).clone()
}

/// The bytes that the module `caps` holds for a user.
#[inline]
pub fn caps_size(user: &User) -> u64 {
    Capabilities::user(&user.slots).size()
}

/// The presence that is stored for a session.
#[inline]
pub fn stored_presence(session: &Session) -> Option<&RoutedStanza> {
    Presence::session(&session.slots).presence.as_deref()
}

/// Whether a session has enabled carbons.
#[inline]
pub fn has_carbons(session: &Session) -> bool {
    *Carbons::session(&session.slots)
}

/// Enables carbons without a stanza.
#[inline]
pub fn enable_carbons(session: &mut Session) {
    *Carbons::session_mut(&mut session.slots) = true;
}

/// Whether a session is registered for push notifications.
#[inline]
pub fn has_push(router: &Router, id: SessionId) -> bool {
    push::is_registered(router, id)
}

/// Whether a sleeping session has lost stanzas.
#[inline]
pub fn has_overflowed(router: &Router, id: SessionId) -> bool {
    sleep::has_overflowed(router, id)
}

/// The occupant id (XEP-0421) of a bare JID in a room.
#[inline]
pub fn occupant_id(router: &Router, room: BareJid<'_>, bare: &str) -> Xml {
    muc::occupant_id(router, room, bare)
}

/// The presence that a room has stored for an occupant.
#[inline]
pub fn occupant_presence(occupant: &Occupant) -> &RoutedStanza {
    &occupant.presence
}

/// How many messages of a room's history are in memory.
#[inline]
pub fn history_len(room: &Room) -> usize {
    room.history.iter().count()
}

/// The checksum of what MUC knows about histories in the store.
#[inline]
pub fn histories_checksum(router: &Router) -> u64 {
    Muc::entry(&router.modules).state.histories.checksum()
}

/// The owners of the default room service.
#[inline]
pub fn service_owners_mut(router: &mut Router) -> &mut Vec<String> {
    &mut rooms_mut(router)
        .service
        .as_mut()
        .expect("a service")
        .owners
}

/// Changes a room without telling its occupants.
#[inline]
pub fn change_room(router: &mut Router, jid: BareJid<'_>, change: fn(&mut Room)) {
    rooms_mut(router).change(jid, change).expect("a room");
}

/// Adds a room regardless of limits, and charges nobody.
#[inline]
pub fn insert_room(router: &mut Router, jid: BareJid<'_>, room: Room) {
    rooms_mut(router).insert(jid, room);
}

/// Removes a room without telling its occupants.
#[inline]
pub fn remove_room(router: &mut Router, jid: BareJid<'_>) {
    rooms_mut(router).remove(jid);
}

/// Charges the budget of MUC for a room.
#[inline]
pub fn charge_room(router: &mut Router, room: &Room) {
    router.charge::<Muc>((0, room.bytes()));
}

/// Charges a session's user for this number of rooms.
#[inline]
pub fn charge_room_count(router: &mut Router, session: SessionId, count: u64) {
    let party = router.party_of(&router.jid_of(session).expect("bound"));
    let mut context = Context::new(0, 0, Vec::new());
    router
        .effects(&mut context)
        .change_usage(|it| it.rooms.change(&party, (0, count)));
}

/// Forgets the deferred leave of `room/nick`.
#[inline]
pub fn remove_deferred_leave(router: &mut Router, key: &str) {
    rooms_mut(router)
        .departed
        .remove(key)
        .expect("it is deferred");
}
