//! Chat rooms (XEP-0045), which outlive every node.
//!
//! Rooms have domains of their own, which an administrator chooses; there are none until then. An
//! occupant belongs to a *session*, and never to a connection. A node that dies changes no session,
//! so nobody sees anybody leave. A session that ends leaves its rooms once, at the same place in
//! the log of all nodes.
//!
//! A bridge may be in rooms too, with any of its addresses. These leave when its last session ends.
//! Users of other servers may enter once an administrator has opened the service.
//!
//! | Module | Contents |
//! |---|---|
//! | `state`, `joined`, `snapshot` | all rooms with their indices, and their stored form |
//! | `overview` | the public rooms and the numbers of occupants |
//! | `services` | the domains of rooms, and their rules |
//! | `extension` | what other modules may do with rooms |
//! | `room`, `counted` | a room, its occupants and its lists; no side effects |
//! | `privileges` | roles and affiliations, and who may change them |
//! | `settings` | the settings of a room, and the form for them |
//! | `defaults` | when a room is private or persistent without anybody asking |
//! | `history` | the last messages |
//! | `stored_history`, `room_history` | those of idle rooms, which only the archive has |
//! | `presence` | leaving, and other changes of presence |
//! | `join` | who enters under which nick, and what a newcomer is told |
//! | `shared_nicks` | several clients of a user under one nick |
//! | `remote` | what differs for users of other servers |
//! | `broadcast` | what occupants are told |
//! | `blocking` | what they are not told, because they have blocked its sender |
//! | `departures` | how occupants leave, also when their queue is full |
//! | `deferred_leaves` | departures of which a room is told later, because there are many |
//! | `messages` | what is said in a room, or passes through it to one occupant |
//! | `posting` | messages of authors who have not joined |
//! | `invitations` | invitations, and requests for the right to speak |
//! | `admin` | roles and affiliations are read and changed |
//! | `lists` | the limits on affiliations and bans |
//! | `rights` | a change of rights applies to those who are inside |
//! | `registration` | members reserve their nicks |
//! | `self_registered` | members who may have added themselves, and await a review |
//! | `granted` | members whom a group or an administrator has added |
//! | `extras` | the switches for the archive and for read-only, and the reasons of bans |
//! | `privacy` | fields of a form that cannot be ignored |
//! | `removal` | what ends with a user or a domain |
//! | `owner` | rooms are configured and destroyed |
//! | `destroyed_rooms` | persistent rooms that must not be created again by accident |
//! | `commands` | an administrator creates and changes rooms |
//! | `suspension` | the rooms of a service or a user whose erasure is pending |
//! | `transfer` | imports and exports |
//! | `rename` | affiliations follow a renamed user |
//! | `discovery` | what a room, and the domain of the rooms, say of themselves |
//! | `guards` | what is refused to protect occupants and owners |
//! | `refusals`, `errors` | errors that a room sends, and those that it gets |
//! | `legacy` | what was different at earlier levels |
//! | `shares` | who is charged for rooms and occupants |
//! | `cost` | the limits, and how many stanzas a command causes |
//!
//! # One stanza for all
//! A stanza to a room is one command in the log, whatever the number of occupants. Each queue gets
//! a reference to the same text, which has no `to`: the node that delivers it writes the address of
//! the recipient. Likewise, what passes through a room to one client keeps the address of the
//! occupant as `to` while it waits. If the client does not return, the error therefore comes from
//! that address, and reveals no other.
//!
//! The ledger counts the accepted stanza as delivered when it is told to the room. The copies are
//! stanzas of the server's own. An occupant whose queue has no space leaves the room, so nobody
//! misses a message without knowing it.
//!
//! # Bounds
//! The rooms that `cost` allows, and [`MAX_OCCUPANTS`] occupants of each. An address may be in
//! [`MAX_ROOMS_PER_ADDRESS`] rooms, or in [`MAX_ROOMS_PER_ANONYMOUS_USER`] if its user is
//! temporary, unless it owns all rooms. A room has affiliations as `lists` says, and a history as
//! `history` says.

mod admin;
mod blocking;
mod broadcast;
mod commands;
mod cost;
mod counted;
mod defaults;
pub(crate) mod deferred_leaves;
mod departures;
pub(crate) mod destroyed_rooms;
mod discovery;
mod errors;
mod extension;
mod extras;
mod granted;
mod guards;
mod history;
mod invitations;
mod join;
mod joined;
mod legacy;
mod lists;
mod messages;
mod occupant_ids;
mod occupants;
mod overview;
mod owner;
mod posting;
mod presence;
mod privacy;
mod privileges;
mod readers;
mod refusals;
mod registration;
mod remote;
mod removal;
mod rename;
mod rights;
mod room;
pub(crate) mod room_history;
mod self_registered;
mod services;
mod settings;
pub(crate) mod shared_nicks;
mod shares;
pub(crate) mod snapshot;
pub(crate) mod state;
mod stored_history;
mod suspension;
mod switches;
pub(super) mod transfer;

use std::borrow::Cow;

pub use xmpp_rules::switch::Switch;

pub(super) use self::admin::{MAX_CHANGES, change_affiliation};
use self::blocking::{hide_blocked, show_unblocked};
pub use self::commands::{Command, RoomChange, RoomUpdate};
pub(crate) use self::commands::{destroy, retire_room, serve};
pub use self::cost::ROOM_LIMITS;
pub use self::counted::{Counted, Counts};
pub(super) use self::defaults::{is_made_by_administrator, open_with_members};
pub(crate) use self::deferred_leaves::broadcast_deferred_leaves;
pub(crate) use self::extension::RoomEvent;
pub use self::extension::Traits;
pub(super) use self::extension::{
    Admission, affiliate, affiliation_of, configure, create, expire_histories, expire_history,
    has_history_before, may_read, nick_of, places, recent_messages, remove_from_history,
    renew_presence, revise_history, send_to_each, send_to_one, set_pinned, set_subject,
};
pub use self::extras::RoomExtras;
pub(super) use self::extras::set_extras;
pub(super) use self::granted::{is_shut_to, set_group_member, try_add_member};
pub(super) use self::guards::{is_banned, may_know};
pub(super) use self::messages::silence;
pub(super) use self::occupant_ids::imported_occupant_id;
pub(crate) use self::occupant_ids::occupant_id;
pub use self::occupant_ids::{id_of as occupant_id_of, identify, is_own_occupant_id, occupant_ids};
pub use self::occupants::Occupants;
pub(super) use self::owner::destroy_room;
pub use self::privileges::{Affiliation, Role};
pub use self::readers::AdmissionReason;
pub use self::removal::TENANT_GRACE_DAYS;
pub use self::room::{Occupant, Room};
pub use self::services::{MAX_SERVICES, RoomService, ServicePolicy};
pub use self::settings::RoomSettings;
use self::state::Rooms;
pub(super) use self::stored_history::{IDLE_AFTER, offload_history};
pub use self::switches::Switches;
pub(super) use self::switches::set_switch;
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Access, Entity, Envelope, Event, Fact, Info, Module, Outcome, RenameObstacle};
use crate::router::{ConfigureError, Digest, Effects, Item, Level, Router, SessionId, Tally};
use crate::stanza::{Kind, RoutedStanza};

/// Occupants of a room.
pub(crate) const MAX_OCCUPANTS: u32 = 1000;
/// Rooms in which one address may be at the same time.
pub(crate) const MAX_ROOMS_PER_ADDRESS: usize = 100;
/// Rooms in which an anonymous user may be at the same time. All such users together must leave
/// rooms for others.
pub(crate) const MAX_ROOMS_PER_ANONYMOUS_USER: usize = 8;
/// Bans that a room keeps, and likewise other affiliations that come from no group.
pub(crate) const MAX_AFFILIATIONS: usize = 1000;
/// The bytes of a room's bans, and of its other affiliations, so that each list fits into one
/// answer.
pub(crate) const MAX_AFFILIATION_BYTES: u64 = 128 << 10;

#[derive(Clone, Copy)]
pub(crate) struct Muc(());

const THIS: Muc = Muc(());

impl Module for Muc {
    const SINCE: Level = Level::ROOMS;
    const XEPS: &[(u16, &str)] = &[
        (4, "Data Forms"),
        (45, "Multi-User Chat"),
        (59, "Result Set Management"),
        (410, "MUC Self-Ping"),
        (421, "Occupant identifiers for semi-anonymous MUCs"),
    ];
    const HAS_BUDGET: bool = true;
    const HAS_RESERVE: bool = true;

    type State = Rooms;
    type User = ();
    type Session = ();
    type Command = Command;

    fn outbound(cx: &mut Effects<'_>, envelope: &Envelope<'_>) -> Option<Outcome> {
        cx.state(THIS)
            .serves(envelope.domain)
            .then(|| match envelope.author {
                Some(author) => posting::post(cx, author, envelope.stanza),
                None => route(cx, envelope.sender, envelope.stanza, Admission::default()),
            })
    }

    fn reject(
        router: &Router,
        envelope: &Envelope<'_>,
        condition: StanzaCondition,
    ) -> Option<Outcome> {
        let is_ours = router.level() >= Level::ROOM_ERROR_DETAILS
            && router.state(THIS).serves(envelope.domain);
        is_ours.then(|| refusals::reject(envelope.stanza, condition))
    }

    fn on(cx: &mut Effects<'_>, event: Event<'_>) {
        match event {
            Event::Unavailable(session, presence) => {
                if let Some(client) = cx.jid_of(session) {
                    suspension::hold_rooms_of(cx, &client);
                    departures::leave_rooms(cx, &client, presence);
                }
            }
            Event::BridgeGone(domain) => {
                departures::leave_rooms_together(cx, (None, None), |_, it, _| {
                    it.domain() == domain
                });
            }
            Event::RemoteGone { local, remote } => remote::remove_unreachable(cx, local, remote),
            Event::FederationChanged => remote::remove_shut_out(cx),
            Event::DomainChanged(domain) if !cx.is_local(domain) => {
                removal::forget_domain(cx, domain)
            }
            Event::Erasure(target, step) => suspension::take_step(cx, target, step),
            Event::Room(room, RoomEvent::Ended) => {
                suspension::forget_room(cx, room);
                stored_history::forget(cx, room);
            }
            Event::Loaded(lookup, answer) => stored_history::resume(cx, lookup, answer),
            Event::Offload(room) => stored_history::time_out(cx, room),
            Event::AccessAnnounced(user, Access::Blocking(jids)) => hide_blocked(cx, user, jids),
            Event::AccessAnnounced(user, Access::Unblocked(jids)) => show_unblocked(cx, user, jids),
            Event::ReachSweeping => rights::remove_separated(cx),
            Event::Tick => destroyed_rooms::expire(cx),
            _ => {}
        }
    }

    fn redeliver(cx: &mut Effects<'_>, user: BareJid<'_>, items: &mut Vec<Item>) {
        items.retain(|item| !shared_nicks::hand_over(cx, user, item));
    }

    fn return_error(cx: &mut Effects<'_>, error: &RoutedStanza) -> Option<bool> {
        Some(messages::return_to_occupant(cx, error))
    }

    fn command(cx: &mut Effects<'_>, command: Command) -> Result<(), ConfigureError> {
        commands::execute(cx, command)
    }

    fn user_removed(cx: &mut Effects<'_>, user: BareJid<'_>, (): ()) {
        removal::forget_user(cx, user);
    }

    fn rename_obstacle(
        router: &Router,
        old: BareJid<'_>,
        _: BareJid<'_>,
    ) -> Option<RenameObstacle> {
        rename::obstacle(router, old)
    }

    fn user_renamed(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
        rename::follow(cx, old, new);
    }

    fn level_raised(cx: &mut Effects<'_>) {
        if cx.level() == Level::ROOM_CREATORS {
            shares::adopt_rooms(cx);
        }
        if cx.level() == Level::REGISTRATION_FOR_MEMBERS {
            self_registered::mark_all(cx);
        }
        if cx.level() == Level::ROOM_SERVICE_CLEANUP {
            removal::forget_former_users(cx);
        }
        if cx.level() == Level::OCCUPANT_REVIEW {
            rights::remove_all_excluded(cx);
        }
        if cx.level() == Level::LASTING_MEMBER_ROOMS {
            defaults::keep_members_only_rooms(cx);
        }
    }

    #[inline]
    fn holds(router: &Router, fact: Fact<'_>) -> bool {
        match fact {
            Fact::Privileged(user) => router.state(THIS).grants_rights_to(user.as_str()),
            Fact::FellowMembers(one, other) => readers::are_fellow_members(router, one, other),
            _ => false,
        }
    }

    /// A room can admit a whole domain, and members can invite others. Their number has no bound,
    /// so their domain is charged.
    fn remote_contact(router: &Router, room: BareJid<'_>, address: &Jid) -> Option<Jid> {
        remote::is_member(router, room, address)
            .then(|| Jid::from_normalized(address.domain()).ok())?
    }

    fn describe(router: &Router, entity: Entity<'_>, info: &mut Info) {
        if let Entity::Server(domain) = entity {
            let shared = services::shared_service(router, domain);
            info.items.extend(shared.map(|it| it.domain.clone()));
        }
    }

    fn holders(router: &Router) -> Tally {
        shares::holders(router)
    }

    fn serves(rooms: &Rooms, domain: &str) -> bool {
        rooms.serves(domain)
    }

    fn domains(rooms: &Rooms) -> Vec<&str> {
        rooms.services().map(|it| it.domain.as_str()).collect()
    }

    fn expiry(rooms: &Rooms) -> Option<u64> {
        rooms.tombstones.deadline()
    }

    fn digest(rooms: &Rooms, level: Level, digest: &mut Digest) {
        digest.add(&(&rooms.service, rooms.len()));
        for (jid, room) in digest.part(rooms.len(), rooms.iter()) {
            digest.add(&(rooms.name_of(jid), room.checksum()));
        }
        if level >= Level::ROOM_SERVICES {
            Self::digest_configuration(rooms, digest);
        }
        if level >= Level::DEPARTURES {
            digest.add(&rooms.departed.checksum());
        }
    }

    fn digest_configuration(rooms: &Rooms, digest: &mut Digest) {
        for service in rooms.services() {
            digest.add(service);
            if service.policy != ServicePolicy::default() {
                digest.add(&service.policy);
            }
            if service.unarchived {
                digest.add(&"unarchived");
            }
        }
    }

    fn service_of<'a>(router: &'a Router, domain: &str) -> Option<&'a str> {
        Some(&router.room_service_at(domain)?.domain)
    }
}

/// A stanza to the domain of the rooms.
struct RoomRequest<'a> {
    sender: SessionId,
    /// The real address of the sender.
    from: Jid,
    /// The JID of the room.
    room: BareJid<'a>,
    /// The addressed occupant.
    nick: Option<&'a str>,
    stanza: &'a RoutedStanza,
    admission: Admission,
}

impl RoomRequest<'_> {
    /// The bare address of the sender.
    fn bare(&self) -> &str {
        self.from.bare_str()
    }

    fn affiliation(&self, router: &Router) -> Affiliation {
        router.state(THIS).affiliation(self.room, self.bare())
    }

    /// The sender's nick, if the sender is in the room.
    fn own_nick<'a>(&self, router: &'a Router) -> Option<&'a str> {
        router.state(THIS).nick(&self.from, self.room)
    }

    /// Whether the sender owns all rooms of the service.
    fn owns_all(&self, router: &Router) -> bool {
        router.state(THIS).owns_all(self.room, self.bare())
    }

    fn existing_room<'a>(&self, router: &'a Router) -> Result<&'a Room, StanzaCondition> {
        find_room(router, self.room).ok_or(StanzaCondition::ItemNotFound)
    }
}

impl Occupant {
    fn affiliation(&self, router: &Router, room: BareJid<'_>) -> Affiliation {
        router
            .state(THIS)
            .affiliation(room, self.address.bare_str())
    }
}

pub(super) fn find_room<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a Room> {
    router.state(THIS).get(room)
}

/// The rooms in which a bare JID has an affiliation, which may be a ban.
pub(super) fn affiliations_of<'a>(
    router: &'a Router,
    bare: &str,
) -> impl Iterator<Item = &'a Jid> + use<'a> {
    router
        .state(THIS)
        .affiliations_of(bare)
        .into_iter()
        .flatten()
}

pub(super) fn find_occupant<'a>(
    router: &'a Router,
    room: BareJid<'_>,
    nick: &str,
) -> Option<&'a Occupant> {
    find_room(router, room)?.occupants.get(nick)
}

/// Reads the bare address in a request of a client.
///
/// All nodes must read it alike, whatever version of Unicode they know. So only capitals of ASCII
/// are changed, and other characters must be as they are in normalised addresses.
pub(super) fn bare_address(text: &str) -> Option<Jid> {
    let bare = text.split('/').next()?;
    Jid::from_normalized(&bare.to_ascii_lowercase()).ok()
}

/// Routes a stanza to a room, to one of its occupants, or to the domain of the rooms.
pub(super) fn route(
    cx: &mut Effects<'_>,
    sender: SessionId,
    stanza: &RoutedStanza,
    admission: Admission,
) -> Outcome {
    let jid = |text: Option<Cow<'_, str>>| Jid::from_normalized(&text?).ok();
    let refuse = |condition| refusals::refuse(stanza, condition, None);
    let (Some(from), Some(to)) = (jid(stanza.from()), jid(stanza.to())) else {
        return refuse(StanzaCondition::JidMalformed);
    };
    if cx
        .state(THIS)
        .service_at(to.domain())
        .is_some_and(|it| !it.admits(&from))
        || remote::is_shut_out(cx, to.domain(), &from)
    {
        return refuse(StanzaCondition::Forbidden);
    }
    let Some(room) = to.entity() else {
        return discovery::handle_service_stanza(cx, &from, to.domain(), stanza, cx.now())
            .unwrap_or_else(refuse);
    };
    if !may_know(cx, &from, room) {
        return refuse(StanzaCondition::NotAllowed);
    }
    let request = RoomRequest {
        sender,
        from: remote::acting_address(cx, room, from, stanza),
        room,
        nick: to.resource(),
        stanza,
        admission,
    };
    if let Some(refusal) = refusals::refuse_if_destroyed(cx, &request) {
        return refusal;
    }
    owner::unlock_when_due(cx, room);
    let outcome = match stanza.kind {
        Kind::Presence => presence::handle_presence(cx, &request),
        Kind::Message => messages::handle_message(cx, &request),
        Kind::Iq => messages::handle_iq(cx, &request),
    };
    outcome.unwrap_or_else(|condition| refusals::refuse_request(cx, &request, condition))
}

/// Whether something that a room keeps may be replaced.
fn may_replace(
    cx: &Effects<'_>,
    room: BareJid<'_>,
    old: u64,
    new: u64,
) -> Result<(), StanzaCondition> {
    if new > old {
        shares::claim_kept(cx, room)?;
    }
    Ok(())
}

/// Changes a room, if it exists. Occupants change through [`shares::change_seat`].
fn change_room<T>(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    change: impl FnOnce(&mut Room) -> T,
) -> Option<T> {
    shares::change_kept(cx, room, |rooms| rooms.change(room, change))
}
