//! Who is charged for rooms: each occupant for its presence, and the creator for the room and all
//! else in it.
//!
//! The creator stays the same when the owners change, or when its user is removed. That of an
//! application's room is its domain.

use super::state::Rooms;
use super::{
    Affiliation, MAX_AFFILIATION_BYTES, MAX_AFFILIATIONS, Occupant, Room, RoomRequest, THIS,
    find_occupant, find_room,
};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact};
use crate::router::{
    Budget, ConfigureError, Effects, Level, Party, Pool, Priority, Router, Shortage, Tally,
};

/// A longer presence has a lower priority, so that it cannot keep ordinary ones out.
const USUAL_PRESENCE_BYTES: usize = 4 << 10;
/// Longer lists of affiliations and reserved nicks give a conference a lower priority.
const USUAL_LIST_BYTES: u64 = 16 << 10;

impl Router {
    /// The client or bridge that has created the room with this name or JID, by joining it.
    pub fn room_creator(&self, name: &str) -> Option<&str> {
        joining_creator(self, self.room_jid(name)?.entity()?)
    }

    /// The rooms of a creator: a bare JID, also of a removed user, the domain of a bridge, or
    /// [`GUESTS`](crate::router::GUESTS). A room from before level 6 belongs to its owner, if
    /// it has only one. It visits all rooms.
    pub fn rooms_created_by(&self, name: &str) -> Vec<Jid> {
        let is_theirs = |room: &BareJid<'_>| match self.level() >= Level::ROOM_CREATORS {
            true => joining_creator(self, *room) == Some(name),
            false => sole_owner(self, *room).name() == name,
        };
        let rooms = self.state(THIS).iter().map(|(jid, _)| jid);
        rooms
            .filter(|it| !name.is_empty() && is_theirs(it))
            .map(BareJid::to_jid)
            .collect()
    }
}

pub(super) fn creator<'a>(router: &'a Router, room: BareJid<'_>) -> &'a Party {
    router
        .usage()
        .creators
        .get(room.as_str())
        .unwrap_or(&Party::Server)
}

fn joining_creator<'a>(router: &'a Router, room: BareJid<'_>) -> Option<&'a str> {
    match creator(router, room) {
        Party::Server | Party::Domain(_) => None,
        party => Some(party.name()),
    }
}

/// The party of a JID. A user that the service names as an owner or creator acts for many.
pub(super) fn party_at(router: &Router, room: BareJid<'_>, jid: &Jid) -> Party {
    let service = router.state(THIS).service_at(room.domain());
    let is_named = service.is_some_and(|it| {
        it.owners
            .iter()
            .chain(&it.creators)
            .any(|it| it == jid.bare_str())
    });
    match router.party_of(jid) {
        Party::User(user) if is_named => Party::Service(user.as_str().to_owned()),
        party => party,
    }
}

fn sole_owner(router: &Router, room: BareJid<'_>) -> Party {
    let rooms = router.state(THIS);
    let affiliations = rooms
        .get(rooms.root(room))
        .into_iter()
        .flat_map(|it| it.affiliations.iter());
    let owners: Vec<_> = affiliations
        .filter(|(_, it)| **it == Affiliation::Owner)
        .collect();
    // Nothing shows which of several ordinary owners has created the room.
    owners
        .iter()
        .find(|(jid, _)| owners.len() == 1 || rooms.owns_all(room, jid))
        .and_then(|(jid, _)| Jid::from_normalized(jid).ok())
        .map_or(Party::Server, |jid| party_at(router, room, &jid))
}

/// Gives creators to the rooms from before level 6.
pub(super) fn adopt_rooms(cx: &mut Effects<'_>) {
    let rooms: Vec<Jid> = cx.state(THIS).iter().map(|(jid, _)| jid.to_jid()).collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        set_creator(cx, room, sole_owner(cx, room));
    }
}

pub(super) fn set_creator(cx: &mut Effects<'_>, room: BareJid<'_>, new: Party) {
    if cx.level() < Level::ROOM_CREATORS {
        return;
    }
    let old = creator(cx, room).clone();
    let bytes = find_room(cx, room).map_or(0, kept_bytes);
    cx.attribute(THIS, &old, (bytes, 0));
    cx.attribute(THIS, &new, (0, bytes));
    cx.change_usage(|it| {
        it.rooms.change(&old, (1, 0));
        it.rooms.change(&new, (0, 1));
        match new {
            Party::Server => it.creators.remove(room.as_str()),
            new => it.creators.insert(room.to_string(), new),
        };
    });
}

fn kept_bytes(room: &Room) -> u64 {
    room.bytes() - room.occupants.bytes()
}

fn seat(router: &Router, nick: &str, occupant: &Occupant) -> (Party, u64) {
    (
        router.party_of(&occupant.address),
        super::counted::cost(nick, occupant),
    )
}

pub(super) fn holders(router: &Router) -> Tally {
    let mut tally = Tally::default();
    for (jid, room) in router.state(THIS).iter() {
        tally.change(creator(router, jid), (0, kept_bytes(room)));
        for (nick, occupant) in room.occupants.iter() {
            let (party, bytes) = seat(router, nick, occupant);
            tally.change(&party, (0, bytes));
        }
    }
    tally
}

/// Changes what a room keeps besides its occupants.
pub(super) fn change_kept<T>(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    change: impl FnOnce(&mut Rooms) -> T,
) -> T {
    let before = cx.budget(THIS).used;
    let done = cx.change_state(THIS, change);
    let after = cx.budget(THIS).used;
    if before != after {
        let creator = creator(cx, room).clone();
        cx.attribute(THIS, &creator, (before, after));
    }
    done
}

/// Sets an affiliation without a notification.
pub(super) fn set_affiliation(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    address: &str,
    new: Affiliation,
) {
    let root = cx.state(THIS).root(room).to_jid();
    cx.emit(Event::Affiliating(
        root.entity().unwrap_or(room),
        address,
        new,
    ));
    change_kept(cx, root.entity().unwrap_or(room), |it| {
        it.affiliate(room, address, new)
    });
    cx.emit(Event::Affiliated(root.entity().unwrap_or(room), address));
}

/// Adds, changes or removes the occupant with a nick, if the room exists.
pub(super) fn change_seat<T>(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    nick: &str,
    change: impl FnOnce(&mut Room) -> T,
) -> Option<T> {
    let find = |router: &Router| find_occupant(router, room, nick).map(|it| seat(router, nick, it));
    let before = find(cx);
    let done = cx.change_state(THIS, |it| it.change(room, change));
    if let Some((party, bytes)) = find(cx) {
        cx.attribute(THIS, &party, (0, bytes));
    }
    if let Some((party, bytes)) = before {
        cx.attribute(THIS, &party, (bytes, 0));
    }
    done
}

/// The priority of a room, and of what it keeps.
pub(super) fn priority(router: &Router, room: BareJid<'_>) -> Priority {
    let lists =
        find_room(router, room).map_or(0, |it| it.affiliations.bytes() + it.reserved_nicks.bytes());
    match lists <= USUAL_LIST_BYTES && router.holds(Fact::Conferences(room.domain())) {
        true => Priority::Conference,
        false => Priority::Normal,
    }
}

/// Checks that a party may create a room.
pub(super) fn claim_room(
    cx: &Effects<'_>,
    party: &Party,
    priority: Priority,
) -> Result<(), StanzaCondition> {
    let pool = Pool {
        name: "rooms",
        budget: cx.client_rooms(),
        has_reserve: true,
    };
    let claimed = cx.claim_in(pool, (party, cx.usage().rooms.of(party)), 1, priority);

    // The usual text advises raising the budget, but this pool has no setting.
    claimed.map_err(|condition| match cx.shortage() {
        Some(Shortage::Full(_)) if cx.level() >= Level::MANY_ROOMS => cx.exceeds(
            "Users have created the maximum number of rooms; an administrator can create this \
             room, or raise the expected number of users",
        ),
        _ => condition,
    })?;
    cx.claim(THIS, party, 1, priority)
}

/// Checks that an administrator or an application may create a room or let it grow by so many
/// bytes, and returns who is charged for a new room.
pub(super) fn claim_by_command(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    bytes: u64,
    priority: Priority,
) -> Result<Party, ConfigureError> {
    let domain = cx.application_domain(room.domain());
    let payer = domain.clone().map_or(Party::Server, Party::Domain);
    let sharing = domain.filter(|it| cx.has_neighbours(it));
    let is_new = find_room(cx, room).is_none();

    // Without a share, the last change may overfill the budget.
    let bytes = if sharing.is_some() { bytes } else { 1 };
    cx.claim(THIS, &payer, bytes, priority)
        .map_err(|_| ConfigureError::Full)?;

    match sharing {
        Some(domain) if is_new => {
            let budget = Budget {
                used: cx.room_count() as u64,
                limit: cx.room_capacity() as u64,
            };
            cx.claim_one("rooms", budget, &domain, || {
                cx.usage().rooms.of_domain(&domain)
            })?;
        }
        // Otherwise nobody would be charged for what the application adds.
        Some(_) if *creator(cx, room) == Party::Server => set_creator(cx, room, payer.clone()),
        _ => {}
    }
    Ok(payer)
}

/// Checks that a room may keep more.
pub(super) fn claim_kept(cx: &Effects<'_>, room: BareJid<'_>) -> Result<(), StanzaCondition> {
    cx.claim(THIS, creator(cx, room), 1, priority(cx, room))
}

/// Checks that a room may keep a further ban, which matters most when its creator's share is used
/// up.
pub(super) fn claim_ban(cx: &Effects<'_>, room: BareJid<'_>) -> Result<(), StanzaCondition> {
    cx.claim(
        THIS,
        creator(cx, room),
        1,
        priority(cx, room).max(Priority::Essential),
    )
}

/// Checks that the sender of a request may add a member. One who is no admin must leave space for
/// the owner's own changes.
pub(super) fn claim_member(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<(), StanzaCondition> {
    if cx.level() < Level::SHARES || request.affiliation(cx) >= Affiliation::Admin {
        return Ok(());
    }
    let root = cx.state(THIS).root(request.room);
    let known = find_room(cx, root).map(|it| it.list_size(cx.level(), Affiliation::Member));
    if known.is_some_and(|it| {
        it.entries >= MAX_AFFILIATIONS / 4 * 3 || it.bytes >= MAX_AFFILIATION_BYTES / 4 * 3
    }) {
        return Err(
            cx.exceeds("The room has so many affiliations that only its admins can add more")
        );
    }
    super::remote::claim_affiliation(cx, request)?;
    cx.claim(THIS, creator(cx, root), 1, Priority::Optional)
}

/// Whether the history of a room may grow. Histories do not age, so they must never take the space
/// that occupants need.
pub(super) fn may_grow_history(cx: &Effects<'_>, room: BareJid<'_>) -> bool {
    let Budget { used, limit } = cx.budget(THIS);
    (cx.level() < Level::CONFORMANCE || used < limit / 2)
        && cx
            .claim(THIS, creator(cx, room), 1, Priority::Optional)
            .is_ok()
}

/// Checks that a room may keep the presence of a request.
pub(super) fn claim_seat(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
) -> Result<(), StanzaCondition> {
    let is_usual = request.stanza.bytes.len() <= USUAL_PRESENCE_BYTES;
    let is_conference = cx.holds(Fact::Conferences(request.room.domain()));
    // A remote member holds its seat together with the strangers at its server, so it needs a
    // larger share than they have.
    let is_preferred = is_conference || matches!(cx.payer(), Party::Contact(_));
    let priority = match (is_preferred, is_usual) {
        (true, true) => Priority::Conference,
        (true, false) | (false, true) => Priority::Essential,
        (false, false) => Priority::Normal,
    };
    cx.claim(
        THIS,
        &party_at(cx, request.room, &request.from),
        1,
        priority,
    )
}
