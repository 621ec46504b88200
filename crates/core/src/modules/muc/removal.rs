//! Cleans up after a removed user or domain, so that the next holder of the name inherits nothing.
//!
//! The room services of a removed domain go out of service, and are erased after
//! [`TENANT_GRACE_DAYS`]. The delay lets an administrator revert a mistake.

use std::collections::BTreeSet;

use super::admin::announce_affiliation;
use super::commands::{remove_service, store_service};
use super::owner::{end_room, rooms_of};
use super::{Affiliation, RoomService, THIS, change_room, find_room, shares, suspension};
use crate::jid::{BareJid, Jid};
use crate::module::{Fact, Module};
use crate::modules::erasure::{self, Erasure, Target};
use crate::modules::incarnation;
use crate::router::{Effects, Level, Router};

impl Router {
    /// The room services that go out of service when this domain of users is removed. These are the
    /// ones below it, except the default service, Jitsi's, and those that another domain of users
    /// shares: as a creator, a sender, or the owner of a persistent room.
    pub fn room_services_ending_with(&self, domain: &str) -> Vec<String> {
        let is_shared = |service: &RoomService| {
            let named = service.creators.iter().chain(&service.policy.senders);
            named
                .chain(room_owners(self, service))
                .map(|it| domain_of(it))
                .any(|it| it != domain && self.is_local(it))
                || erasure::was_default_service(self, &service.domain)
        };

        let further = self.state(THIS).further.values();
        further
            .filter(|it| belongs_to(self, &it.domain, domain) && !is_shared(it))
            .map(|it| it.domain.clone())
            .collect()
    }

    /// The rooms that go with this domain of users, although they have members or occupants from
    /// other domains.
    pub fn shared_rooms_ending_with(&self, domain: &str) -> Vec<String> {
        let mut services = self.room_services_ending_with(domain);
        services.retain(|it| !erasure::is_suspended(self, it));
        let of_tenant = self.rooms_ending_with(domain);
        let of_tenant: BTreeSet<&str> = of_tenant.iter().map(Jid::as_str).collect();

        let ending = self.state(THIS).iter().filter(|(jid, _)| {
            let service = self.room_service_at(jid.domain());
            service.is_some_and(|it| services.contains(&it.domain))
                || of_tenant.contains(jid.as_str())
        });
        let shared = ending.filter(|(_, room)| {
            let mut affiliations = room.affiliations.iter();
            affiliations.any(|(jid, it)| *it >= Affiliation::Member && domain_of(jid) != domain)
                || room
                    .occupants
                    .values()
                    .any(|it| it.address.domain() != domain)
        });
        shared.map(|(jid, _)| jid.to_string()).collect()
    }

    /// Up to `max` removed users whom a room service lists, as when a manifest has put them back.
    pub fn removed_users_listed(&self, max: usize) -> Vec<String> {
        let listed = self.room_services().flat_map(RoomService::listed);
        let removed: BTreeSet<_> = listed.filter(|it| is_vacated(self, it)).collect();
        removed.into_iter().take(max).cloned().collect()
    }

    /// Whether a room service waits for its erasure because its domain of users was removed, and
    /// that domain exists again. Adding the service would give the old rooms to the new tenant.
    pub fn is_service_of_former_tenant(&self, service: &str) -> bool {
        let holds = &erasure::schedule(self).holds;
        self.domains().keys().any(|it| holds.contains(service, it))
    }

    /// The rooms that are destroyed when this domain of users is removed: those that it has as a
    /// tenant of another domain's wildcard service.
    pub fn rooms_ending_with(&self, domain: &str) -> Vec<Jid> {
        let is_of_tenant = |at: &str| {
            belongs_to(self, at, domain)
                && self.room_service_at(at).is_some_and(|it| {
                    // The wildcard must stand for this domain, and not for many below it.
                    it.tenant(at) == domain.split('.').next()
                        && !belongs_to(self, &it.domain, domain)
                })
        };

        let rooms = self.state(THIS).iter().map(|(jid, _)| jid);
        rooms
            .filter(|it| is_of_tenant(it.domain()))
            .map(BareJid::to_jid)
            .collect()
    }
}

pub(super) fn forget_user(cx: &mut Effects<'_>, user: BareJid<'_>) {
    suspension::end_kept_rooms(cx, user);
    remove_affiliations(cx, user.as_str());

    if cx.level() >= Level::ROOM_SERVICE_CLEANUP {
        unlist(cx, |_, it| it == user.as_str());
    }
}

/// Cleans the lists of the users who were removed below [`Level::ROOM_SERVICE_CLEANUP`].
pub(super) fn forget_former_users(cx: &mut Effects<'_>) {
    unlist(cx, is_vacated);
}

fn is_vacated(router: &Router, address: &str) -> bool {
    BareJid::of(address).is_some_and(|it| router.holds(Fact::Vacated(it)))
}

pub(super) fn forget_domain(cx: &mut Effects<'_>, domain: &str) {
    if cx.level() < Level::ROOM_SERVICE_CLEANUP {
        return;
    }

    for room in cx.rooms_ending_with(domain).iter().filter_map(Jid::entity) {
        end_room(cx, room, None, &[332]);
        incarnation::request_scrubbing(cx);
    }
    for service in cx.room_services_ending_with(domain) {
        retire(cx, &service, domain);
    }

    let affiliated = cx.state(THIS).affiliated_addresses();
    let affiliated: Vec<String> = affiliated
        .filter(|it| domain_of(it) == domain)
        .cloned()
        .collect();
    for address in affiliated {
        remove_affiliations(cx, &address);
    }
    unlist(cx, |_, it| domain_of(it) == domain);
}

/// Schedules the erasure of a service. While that is pending, the service holds its former domain.
fn retire(cx: &mut Effects<'_>, service: &str, domain: &str) {
    let target = Target::RoomService(service.to_owned());
    let grace = TENANT_GRACE_DAYS * 86_400_000;
    let is_pending = erasure::is_suspended(cx, service)
        || Erasure::command(cx, erasure::Command::Schedule(target, grace)).is_ok();

    if is_pending {
        erasure::change_holds(cx, |it| it.insert(service, domain));
    } else {
        remove_service(cx, service).ok();
    }
}

/// Removes the affiliations of an address that has no occupants. The ban of a domain stays: it
/// grants nothing, and the domain may move to another server.
fn remove_affiliations(cx: &mut Effects<'_>, address: &str) {
    let rooms = cx.state(THIS).affiliated_with(address);
    for room in rooms.iter().filter_map(Jid::entity) {
        if !address.contains('@')
            && cx.state(THIS).affiliation(room, address) == Affiliation::Outcast
        {
            continue;
        }

        let was_listed = !cx.state(THIS).owns_all(room, address);
        shares::set_affiliation(cx, room, address, Affiliation::None);
        if was_listed {
            announce_affiliation(cx, room, address, Affiliation::None, "");
        }
    }
}

/// Takes addresses off the lists of all services.
fn unlist(cx: &mut Effects<'_>, is_gone: impl Fn(&Router, &str) -> bool) {
    let services = cx.state(THIS).services();
    let concerned = services.filter(|service| service.listed().any(|it| is_gone(cx, it)));

    for mut service in concerned.cloned().collect::<Vec<_>>() {
        service.owners.retain(|it| !is_gone(cx, it));
        for list in [&mut service.creators, &mut service.policy.senders] {
            let was_restricted = !list.is_empty();
            list.retain(|it| !is_gone(cx, it));
            if was_restricted && list.is_empty() {
                list.push(NOBODY.to_owned());
            }
        }
        store_service(cx, service);
    }
}

/// Releases the nicks that former owners of all rooms have reserved without an affiliation.
pub(super) fn release_nicks(cx: &mut Effects<'_>, old: &RoomService, new: &RoomService) {
    for owner in old.owners.iter().filter(|it| !new.is_owner(it)) {
        for room in rooms_of(cx, new, None).iter().filter_map(Jid::entity) {
            let is_stale = find_room(cx, room).is_some_and(|it| {
                !it.affiliations.contains_key(owner) && it.nick_reserved_for(owner).is_some()
            });
            if is_stale {
                change_room(cx, room, |it| it.reserve("", owner));
            }
        }
    }
}

/// Whether `domain`, which may just have been removed, is the nearest domain of users above the
/// chat rooms `at` another one.
fn belongs_to(router: &Router, at: &str, domain: &str) -> bool {
    let mut above = at.match_indices('.').map(|(dot, _)| &at[dot + 1..]);
    router.level() >= Level::ROOM_SERVICE_CLEANUP
        && domain != router.domain()
        && above.find(|it| *it == domain || router.is_local(it)) == Some(domain)
        && !router.holds(Fact::Conferences(at))
}

/// The owners of the persistent rooms of a service.
fn room_owners<'a>(
    router: &'a Router,
    service: &'a RoomService,
) -> impl Iterator<Item = &'a String> {
    let is_served = |domain: &str| domain == service.domain || service.tenant(domain).is_some();
    router
        .state(THIS)
        .iter()
        .filter(move |(jid, room)| room.settings.persistent && is_served(jid.domain()))
        .flat_map(|(_, room)| room.affiliations.iter())
        .filter(|(_, it)| **it == Affiliation::Owner)
        .map(|(owner, _)| owner)
}

fn domain_of(address: &str) -> &str {
    address
        .split_once('@')
        .map_or(address, |(_, domain)| domain)
}

/// How long the room services of a removed domain keep their rooms.
pub const TENANT_GRACE_DAYS: u64 = 7;
/// Replaces the last creator or sender, because an empty list admits everybody. It is an ordinary
/// entry, so it survives any program that reads the list and writes it back. See RFC 6761, 6.4.
const NOBODY: &str = "nobody.invalid";
