//! Applies a change of rights to those who are already in a room.
//!
//! Every change of affiliations, of a room's settings or of a service's lists happens inside a
//! [`Review`]. That compares what a join would give each occupant before and after the change, and
//! removes the occupant or changes its role accordingly. Sleeping phones are occupants too.
//!
//! A password and the maximum number of occupants are conditions of a join, and remove nobody.

use std::cmp::Ordering;

use super::admin::{change_role, removed};
use super::broadcast::{Audience, Notice, broadcast_notice};
use super::departures::{remove_full, remove_occupants};
use super::extension::{RoomEvent, emit};
use super::guards::{MAX_FAN_OUT, admitted_as, is_banned};
use super::presence::change_occupant;
use super::{Affiliation, Role, Room, THIS, change_room, find_occupant, find_room};
use crate::jid::{BareJid, Jid};
use crate::module::{Event, Fact};
use crate::modules::reach;
use crate::router::{Effects, Level, Router};

/// The rights of some occupants of a room before a change.
#[must_use]
pub(super) struct Review {
    room: Jid,
    /// The rights, by nick.
    before: Vec<(String, Rights)>,
}

/// What a join would give an address.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Rights {
    /// The address's affiliation if that of its domain counts too.
    effective: Affiliation,
    role: Result<Role, Refusal>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Refusal {
    Banned,
    NotMember,
    /// The room service does not admit it.
    Excluded,
}

impl Review {
    /// Records the rights of the occupants whom the change may concern.
    pub(super) fn begin(
        router: &Router,
        name: BareJid<'_>,
        is_concerned: impl Fn(&Jid) -> bool,
    ) -> Self {
        let room = find_room(router, name).filter(|_| router.level() >= Level::OCCUPANT_REVIEW);
        let mut before = Vec::new();
        if let Some(room) = room {
            for (nick, occupant) in room.occupants.iter() {
                if is_concerned(&occupant.address) {
                    before.push((
                        nick.clone(),
                        Rights::of(router, name, room, &occupant.address),
                    ));
                }
            }
        }

        Self {
            room: name.to_jid(),
            before,
        }
    }

    /// Makes the change give each occupant the role of a join, whatever a moderator has decided.
    pub(super) fn overrule_moderators(&mut self, router: &Router) {
        let Some(room) = self.room.entity() else {
            return;
        };
        for (nick, rights) in &mut self.before {
            if let Some(occupant) = find_occupant(router, room, nick) {
                rights.role = Ok(occupant.role);
            }
        }
    }

    /// Applies the change. The occupants of the bare address `named` are announced even if nothing
    /// has changed for them, because clients wait for that. `why` is the actor and the reason.
    pub(super) fn finish(self, cx: &mut Effects<'_>, named: Option<&str>, why: (&str, &str)) {
        let Some((name, room)) = self
            .room
            .entity()
            .and_then(|it| Some((it, find_room(cx, it)?)))
        else {
            return;
        };

        let mut leaving = Vec::new();
        let mut staying = Vec::new();
        let mut has_excluded = false;
        for (nick, before) in &self.before {
            let Some(occupant) = room.occupants.get(nick) else {
                continue;
            };
            let after = Rights::of(cx, name, room, &occupant.address);
            let is_named = named == Some(occupant.address.bare_str());
            if after == *before && !is_named {
                continue;
            }

            match after.role {
                Err(Refusal::Banned) => leaving.push(removed(nick, 301, why)),
                Err(Refusal::NotMember) if is_named || after.effective < before.effective => {
                    leaving.push(removed(nick, 321, why));
                }
                Err(Refusal::NotMember) => leaving.push(removed(nick, 322, why)),
                Err(Refusal::Excluded) => has_excluded = true,
                Ok(default) => {
                    let role = before.next_role(occupant.role, after.effective, default);
                    let is_owner = |it: &Rights| it.effective == Affiliation::Owner;
                    let is_essential = is_named || is_owner(&after) != is_owner(before);
                    if is_essential || role != occupant.role {
                        staying.push((nick, role, is_essential));
                    }
                }
            }
        }

        let audience = room.occupants.len() - leaving.len();
        if !leaving.is_empty() {
            let addresses = leaving.iter().filter_map(|it| room.occupants.get(&it.nick));
            let addresses: Vec<Jid> = addresses.map(|it| it.address.clone()).collect();
            for user in addresses.iter().filter_map(Jid::entity) {
                cx.emit(Event::Withdrawn(user));
            }
            remove_occupants(cx, name, leaving);
        }
        if has_excluded {
            remove_excluded(cx, name);
        }
        for (nick, role, is_essential) in staying {
            // Telling a full room of everybody's new role would take a million stanzas.
            if is_essential || cx.add_work(audience) <= MAX_FAN_OUT {
                change_role(cx, name, nick, role, why);
            } else {
                change_role_quietly(cx, name, nick, role);
            }
        }
    }
}

impl Rights {
    fn of(router: &Router, name: BareJid<'_>, room: &Room, address: &Jid) -> Self {
        let effective = admitted_as(router, name, address);
        let role = if is_excluded(router, address, name) {
            Err(Refusal::Excluded)
        } else if is_banned(router, name, address) {
            Err(Refusal::Banned)
        } else if room.settings.members_only && effective < Affiliation::Member {
            Err(Refusal::NotMember)
        } else {
            Ok(room.first_role(effective))
        };

        Self { effective, role }
    }

    /// The role of an occupant who had these rights, and now has the affiliation `new` with its
    /// `default` role. What a moderator has decided stays, unless the change contradicts it.
    fn next_role(self, present: Role, new: Affiliation, default: Role) -> Role {
        if self.effective.max(new) >= Affiliation::Admin || self.role == Ok(present) {
            return default;
        }

        match new.cmp(&self.effective) {
            Ordering::Less => present.min(default),
            Ordering::Equal => present,
            Ordering::Greater => present.max(default),
        }
    }
}

/// Whether a room's service or a closed domain keeps an address out.
pub(super) fn is_excluded(router: &Router, address: &Jid, room: BareJid<'_>) -> bool {
    is_no_sender(router, address, room) || reach::separates(router, address.as_str(), room.as_str())
}

/// Whether the senders of a room's service do not include an address.
pub(super) fn is_no_sender(router: &Router, address: &Jid, room: BareJid<'_>) -> bool {
    let service = router.state(THIS).service_at(room.domain());
    service.is_some_and(|it| !it.admits(address))
}

/// Removes the occupants whom their services have excluded below [`Level::OCCUPANT_REVIEW`].
pub(super) fn remove_all_excluded(cx: &mut Effects<'_>) {
    let rooms: Vec<Jid> = cx.state(THIS).iter().map(|(jid, _)| jid.to_jid()).collect();
    for room in rooms.iter().filter_map(Jid::entity) {
        remove_excluded(cx, room);
    }
}

/// Takes one step of the sweep that removes the occupants whom a closed domain excludes.
pub(super) fn remove_separated(cx: &mut Effects<'_>) {
    let Some(mut cursor) = reach::room_cursor(cx) else {
        return;
    };

    let mut work = 0;
    while work < reach::STEP_WORK {
        let next = cx.state(THIS).after(&cursor).next();
        let next = next.map(|(jid, _)| jid.to_jid());
        let Some(room) = next.as_ref().and_then(Jid::entity) else {
            return reach::set_room_cursor(cx, None);
        };

        let size = |router: &Router| find_room(router, room).map_or(0, |it| it.occupants.len());
        let before = size(cx);
        remove_excluded(cx, room);
        work += ROOM_WORK + before * (1 + before.saturating_sub(size(cx)));
        room.as_str().clone_into(&mut cursor);
    }
    reach::set_room_cursor(cx, Some(cursor));
}

/// A mistake in the senders must erase no archive. So a temporary room that has one stays, and ends
/// when it next becomes empty.
fn remove_excluded(cx: &mut Effects<'_>, name: BareJid<'_>) {
    let Some(room) = find_room(cx, name) else {
        return;
    };
    let excluded = room
        .occupants
        .iter()
        .filter(|(_, it)| is_excluded(cx, &it.address, name));
    let leaving: Vec<_> = excluded
        .map(|(nick, _)| removed(nick, 307, ("", EXCLUDED)))
        .collect();
    if leaving.is_empty() {
        return;
    }

    let needs_pin = !room.traits.pinned && cx.holds(Fact::HasMessages(name));
    change_room(cx, name, |it| it.traits.pinned |= needs_pin);
    remove_occupants(cx, name, leaving);
    if needs_pin {
        change_room(cx, name, |it| it.traits.pinned = false);
    }
}

/// Tells only the occupant itself. Others learn the role with its next presence.
fn change_role_quietly(cx: &mut Effects<'_>, room: BareJid<'_>, nick: &str, role: Role) {
    change_occupant(cx, room, nick, |it| it.role = role);
    let Some(occupant) = find_occupant(cx, room, nick).cloned() else {
        return;
    };

    let notice = Notice {
        audience: Audience::Itself,
        ..Notice::of(nick, &occupant, occupant.affiliation(cx, room))
    };
    let full = broadcast_notice(cx, room, &notice);
    emit(cx, room, RoomEvent::Changed(nick));
    remove_full(cx, room, full);
}

/// What the visit of an empty room counts for in a sweep.
const ROOM_WORK: usize = 4;
/// The reason for a removal by the list of senders.
const EXCLUDED: &str = "The room service no longer admits this user";
