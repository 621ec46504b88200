//! What a room refuses so that nobody can harm its occupants, or take it from those who manage it.
//!
//! These rules are in force from [`Level::GUARDS`] on.

use std::collections::BTreeSet;

use super::admin::Change;
use super::remote::is_remote;
use super::{Affiliation, Occupant, Role, Room, RoomRequest, THIS, find_room};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid, percent_encoded};
use crate::modules::blocking;
use crate::ns;
use crate::router::{Effects, Level, Router, SessionId};

/// The longest reason for a kick, an invitation or the like. Escaped, it can be six times as long.
pub(super) const MAX_REASON_BYTES: usize = 1023;
/// The most stanzas that one request to change lists may cause.
pub(super) const MAX_FAN_OUT: usize = 128 * 1024;
/// Somebody outside of a room may fill this part of an occupant's queue: a full one would push the
/// occupant out.
const OUTSIDERS_PART: u64 = 16;

pub(super) fn has_guards(router: &Router) -> bool {
    router.level() >= Level::GUARDS
}

/// Whether a room exists for an address. An anonymous user may have been admitted for one room
/// only, which a web app may spell with percent signs.
pub(in crate::modules) fn may_know(router: &Router, from: &Jid, room: BareJid<'_>) -> bool {
    let user = BareJid::of(from.bare_str()).and_then(|it| router.account(it));
    let only = user.and_then(|user| user.temporary.as_ref()?.room.as_deref());
    only.is_none_or(|only| { let room = router.state(THIS).root(room);
 only == room.local()
                // JavaScript writes a capital sigma at the end of a word as a final sigma.
|| router.level() >= Level::FINAL_SIGMA && percent_encoded(only) == room.local().replace("%cf%82", "%cf%83")
        })
}

/// Whether an address is banned: itself, or its domain if it has no affiliation of its own
/// (XEP-0045, 9.2).
pub(in crate::modules) fn is_banned(router: &Router, room: BareJid<'_>, address: &Jid) -> bool {
    let own = match router.state(THIS).affiliation(room, address.bare_str()) {
        Affiliation::None if is_banned_as_another(router, room, address) => Affiliation::Outcast,
        Affiliation::None if has_guards(router) => {
            let listed = domains_of(router, address);
            let mut listed = listed.map(|it| router.state(THIS).affiliation(room, it));
            listed
                .find(|it| *it != Affiliation::None)
                .unwrap_or_default()
        }
        own => own,
    };
    own == Affiliation::Outcast
}

/// Whether another spelling of a remote address is banned.
fn is_banned_as_another(router: &Router, room: BareJid<'_>, address: &Jid) -> bool {
    let Some(is_same) = blocking::remote_spellings(router, address.as_str()) else {
        return false;
    };
    find_room(router, router.state(THIS).root(room)).is_some_and(|room| {
        let mut listed = room.affiliations.iter();
        listed.any(|(jid, it)| *it == Affiliation::Outcast && is_same(jid))
    })
}

/// The domains whose bans cover an address, nearest first. Another server can have any number of
/// subdomains.
pub(super) fn domains_of<'a>(
    router: &Router,
    address: &'a Jid,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let has_parents = is_remote(router, address);
    std::iter::successors(Some(address.domain()), move |&it| {
        Some(it.split_once('.').filter(|_| has_parents)?.1)
    })
}

/// The affiliation that decides whether an address may enter, speak and read. A registered user
/// without one of its own counts as a member if its domain is at least that (XEP-0045, 9.3).
pub(super) fn admitted_as(router: &Router, room: BareJid<'_>, address: &Jid) -> Affiliation {
    let affiliation = |jid: &str| router.state(THIS).affiliation(room, jid);
    match affiliation(address.bare_str()) {
        Affiliation::None
            if is_user_domain(router, address.domain())
                && affiliation(address.domain()) >= Affiliation::Member
                && address.entity().is_some_and(|it| !router.is_anonymous(it)) =>
        {
            Affiliation::Member
        }
        own => own,
    }
}

/// Whether the membership of this address stands for users. That of a bridge's domain is the
/// bridge's own.
pub(super) fn is_user_domain(router: &Router, address: &str) -> bool {
    router.level() >= Level::MEMBER_DOMAINS
        && (router.is_local(address) || !address.contains('@') && router.is_remote(address))
}

/// Checks a request to the room itself, which may also be a message.
pub(super) fn guard_request(
    router: &Router,
    request: &RoomRequest<'_>,
) -> Result<(), StanzaCondition> {
    if !has_guards(router) {
        return Ok(());
    }
    if is_banned(router, request.room, &request.from) {
        return Err(StanzaCondition::Forbidden);
    }
    let read = [ns::MUC_USER, ns::MUC_ADMIN, ns::MUC_OWNER].map(Some);
    let payloads = request.stanza.children();
    let too_long = payloads
        .filter(|payload| read.contains(&payload.namespace()))
        .flat_map(|payload| payload.children())
        .flat_map(|item| item.children())
        .any(|it| matches!(it.name, "reason" | "password") && it.text().len() > MAX_REASON_BYTES);
    match too_long {
        true => Err(StanzaCondition::NotAcceptable),
        false => Ok(()),
    }
}

/// Checks all changes of one request together.
pub(super) fn guard_changes(
    cx: &Effects<'_>,
    request: &RoomRequest<'_>,
    changes: &[Change],
) -> Result<(), StanzaCondition> {
    let Some(room) = find_room(cx, request.room).filter(|_| has_guards(cx)) else {
        return Ok(());
    };
    let lowers_owner_of_all = |change: &Change| match change {
        Change::Role(nick, role) => {
            let owns_all = |one: &Occupant| {
                cx.state(THIS)
                    .owns_all(request.room, one.address.bare_str())
            };
            *role < Role::Moderator && room.occupants.get(nick).is_some_and(owns_all)
        }
        Change::Affiliation(address, new) => {
            *new < Affiliation::Owner && cx.state(THIS).owns_all(request.room, address)
        }
    };
    let root = find_room(cx, cx.state(THIS).root(request.room));
    let listing = root
        .filter(|_| cx.level() >= Level::ROOM_LIST_EDITS)
        .unwrap_or(room);

    if changes.iter().any(lowers_owner_of_all) {
        Err(StanzaCondition::NotAllowed)
    } else if has_owner_after(listing, &[]) && !has_owner_after(listing, changes) {
        Err(StanzaCondition::Conflict)
    } else if fan_out(room, changes) > MAX_FAN_OUT {
        Err(cx.exceeds("The request changes too many occupants at once"))
    } else {
        Ok(())
    }
}

/// Checks that an occupant has space to spare for a message from outside.
pub(super) fn guard_queue(
    cx: &Effects<'_>,
    room: BareJid<'_>,
    occupant: &Occupant,
) -> Result<(), StanzaCondition> {
    let domain = occupant.address.domain();
    let of_bridge = || cx.bridge(domain)?.session;
    let route = || {
        cx.is_remote(domain)
            .then(|| SessionId::of_route(room.domain(), domain))
    };
    let session = occupant.session.or_else(of_bridge).or_else(route);
    let filled = session.and_then(|id| cx.session(id)).is_some_and(|it| {
        let (stanzas, bytes) = it.queue_limits(&cx.limits());
        it.queue.cost() > bytes / OUTSIDERS_PART || it.queue.len() as u64 > stanzas / OUTSIDERS_PART
    });
    match filled && has_guards(cx) {
        true => Err(cx.exceeds("The queue of the recipient is full")),
        false => Ok(()),
    }
}

fn has_owner_after(room: &Room, changes: &[Change]) -> bool {
    let new = changes.iter().filter_map(|change| match change {
        Change::Affiliation(address, new) => Some((address, new)),
        Change::Role(..) => None,
    });
    let mut owners = BTreeSet::new();
    for (address, affiliation) in room.affiliations.iter().chain(new) {
        match affiliation {
            Affiliation::Owner => owners.insert(address),
            _ => owners.remove(address),
        };
    }
    !owners.is_empty()
}

/// One address can have many occupants, and everybody is told of each. Bans do not count, since
/// departures can be put off.
fn fan_out(room: &Room, changes: &[Change]) -> usize {
    let changed = changes.iter().map(|change| match change {
        Change::Role(..) => 1,
        Change::Affiliation(_, Affiliation::Outcast) => 0,
        Change::Affiliation(address, _) => {
            let all = room.occupants.values();
            all.filter(|one| one.address.bare_str() == address).count()
        }
    });
    changed.sum::<usize>() * room.occupants.len()
}
