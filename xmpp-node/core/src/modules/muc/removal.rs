//! Cleans up after a removed user or domain, so that the next holder of the name inherits nothing.
//!
//! The room services of a removed domain go out of service, and are erased after
//! [`TENANT_GRACE_DAYS`] or when the domain is added again. The delay protects a service that others
//! have used too.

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
    /// ones below it, except the default service, Jitsi's, and those whose creators or senders are
    /// also at another domain of users.
    #[must_use]
    pub fn room_services_ending_with(&self, domain: &str) -> Vec<String> {
        let is_shared = |service: &RoomService| {
            let named = service.creators.iter().chain(&service.policy.senders);
            named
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

    /// The rooms that are destroyed when this domain of users is removed: those that it has as a
    /// tenant of another domain's wildcard service.
    #[must_use]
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
    unlist(cx, |router, address| {
        BareJid::of(address).is_some_and(|it| router.holds(Fact::Vacated(it)))
    });
}

/// A domain of users was added, changed or removed.
pub(super) fn follow_domain(cx: &mut Effects<'_>, domain: &str) {
    if cx.level() < Level::ROOM_SERVICE_CLEANUP {
        return;
    }

    match cx.is_local(domain) {
        true => erase_former_services(cx, domain),
        false => forget_domain(cx, domain),
    }
}

fn forget_domain(cx: &mut Effects<'_>, domain: &str) {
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

/// Otherwise the new tenant would get the former one's rooms by adding a service of the same name.
fn erase_former_services(cx: &mut Effects<'_>, domain: &str) {
    let holds = &erasure::schedule(cx).holds;
    let services = cx.state(THIS).further.keys();
    let former: Vec<String> = services
        .filter(|it| holds.contains(it, domain))
        .cloned()
        .collect();

    for service in former {
        remove_service(cx, &service).ok();
    }
}

/// Removes the affiliations of an address that has no occupants.
fn remove_affiliations(cx: &mut Effects<'_>, address: &str) {
    let rooms = cx.state(THIS).affiliated_with(address);
    for room in rooms.iter().filter_map(Jid::entity) {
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

/// Whether `domain`, which may just have been removed, is the nearest domain of users above the chat
/// rooms `at` another one.
fn belongs_to(router: &Router, at: &str, domain: &str) -> bool {
    let mut above = at.match_indices('.').map(|(dot, _)| &at[dot + 1..]);
    router.level() >= Level::ROOM_SERVICE_CLEANUP
        && domain != router.domain()
        && above.find(|it| *it == domain || router.is_local(it)) == Some(domain)
        && !router.holds(Fact::Conferences(at))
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
