//! Divides links and the space of routes among senders.
//!
//! A *sender* is a bare JID, so a room with all its occupants is one. Push notifications come from
//! the domain, and have their registration as the sender. The protocol depends on no order between
//! different senders (RFC 6120, 10.1).
//!
//! # Round robin
//! Stanzas are appended to a queue, which is all that a fast link needs. If a link falls behind,
//! its node proposes [`RouteStep::Turns`](super::RouteStep::Turns), and `apply` sorts the
//! unwritten stanzas so that senders alternate. The push notifications of calls go first.
//!
//! # Shares
//! What a sender has waiting counts twice against each limit of `sending`. So one sender fills at
//! most 3/8 of a limit, and all heavy senders together leave its last quarter. In that quarter, a
//! sender may have 1/64 of the free space. Accepted stanzas, room traffic and other stanzas of the
//! server are counted separately, so a room that has used its share can still tell occupants that
//! they have left.

use std::collections::BTreeMap;

use super::sending::is_status;
use crate::modules::push;
use crate::modules::store::Deferred;
use crate::router::quota::own_load;
use crate::router::sessions::item::cost_of;
use crate::router::{Budget, Item, Load, Router, Session, SessionId, checksum, checksum_numbers};
use crate::shared_map::SharedMap;
use crate::stanza::RoutedStanza;

/// The bytes that a sender may write in one turn. A larger stanza takes several.
const TURN_BYTES: u64 = 4 << 10;
/// In the last quarter of a limit, the free space must be this many times what the sender has.
const LIGHT_SHARE: u64 = 64;

/// What each sender has in all routes together, by [`key`]. It follows from the queues.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Senders(SharedMap<u64, Load>);

/// The space that an item takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Class {
    Accepted,
    Room,
    /// See [`is_status`].
    Status,
    Other,
}

impl Senders {
    pub(super) fn add(&mut self, item: &Item) {
        let load = self.0.get_or_default(key_of(item));
        *load = load.with(Load::of(item, true));
    }

    pub(super) fn remove(&mut self, item: &Item) {
        let key = key_of(item);
        if let Some(load) = self.0.get_mut(&key) {
            *load = load.without(Load::of(item, true));
            if load.stanzas == 0 {
                self.0.remove(&key);
            }
        }
    }

    fn get(&self, key: u64) -> Load {
        self.0.get(&key).copied().unwrap_or_default()
    }
}

impl Session {
    /// Whether the stanzas after this position in the queue of a route come from more than one
    /// sender.
    pub fn has_several_senders_after(&self, position: u64) -> bool {
        let mut senders = self.queue.after(position).map(sender_of);
        let first = senders.next();
        senders.any(|it| Some(it) != first)
    }
}

impl Router {
    /// Sorts the stanzas after `written` by the bytes that their senders have before them in the
    /// queue.
    ///
    /// The items of a deferred reply stay together, because a link has the rows and the outcome of
    /// only one lookup at a time.
    pub(super) fn interleave_senders(&mut self, id: SessionId, written: u64) {
        let careful_until = self.route_mut(id).map_or(0, |it| it.careful_until);
        let fixed = written.max(careful_until);
        self.change_route_queue(id, |queue| {
            let mut before = BTreeMap::<u64, u64>::new();
            let mut turns = Vec::with_capacity(queue.len());
            let mut last_lookup = None;
            let mut turn = 0;
            for (position, item) in (queue.confirmed() + 1..).zip(queue.take()) {
                let bytes = before.entry(sender_of(&item)).or_default();
                let lookup = Deferred::of(&item.stanza).map(|it| it.lookup);
                if lookup.is_none() || lookup != last_lookup {
                    turn = match notification_of(&item) {
                        _ if position <= fixed => 0,
                        Some((_, true)) => 1,
                        _ => 2 + *bytes / TURN_BYTES,
                    };
                }
                last_lookup = lookup;
                *bytes += item.cost();
                turns.push((turn, item));
            }
            // The sort is stable, so the fixed stanzas keep their positions, and each sender its
            // order.
            turns.sort_by_key(|(turn, _)| *turn);
            turns.into_iter().for_each(|(_, item)| queue.push(item));
        });
    }

    /// Whether a route still has a notification from this domain and registration, for a call or
    /// for messages.
    pub(crate) fn routes_hold_notification(&self, local: &str, notification: (u64, bool)) -> bool {
        let key = key(notifier(local, notification), false, false);
        self.routes.senders.get(key).stanzas > 0
    }

    /// Whether an item for a route is within the share of its sender.
    pub(in crate::router) fn has_share_in_routes(&self, id: SessionId, item: &Item) -> bool {
        let class = match (item.original, item.recipient()) {
            (true, _) => Class::Accepted,
            (false, Some(_)) => Class::Room,
            (false, None) if is_status(item) => Class::Status,
            (false, None) => Class::Other,
        };
        let own = self.routes.senders.get(key_of(item));
        self.fits_share(id, class, own, item.cost())
    }

    /// Whether the recipient of a request has the share for a reply of this size. Only routes have
    /// such shares.
    pub(crate) fn has_share_for_reply(
        &self,
        to: SessionId,
        request: &RoutedStanza,
        bytes: u64,
    ) -> bool {
        if !self.is_route(to) {
            return true;
        }
        let from = request.to().unwrap_or_default();
        let own = self.routes.senders.get(key(sender(&from, 0), false, false));
        self.fits_share(to, Class::Other, own, bytes + cost_of(request))
    }

    /// Whether what a room has waiting on a route could grow by half.
    pub(super) fn has_spare_share(&self, id: SessionId, room: &str) -> bool {
        let own = self.routes.senders.get(key(sender(room, 0), false, true));
        let session = self.sessions.get(&id);
        let on_route = session.map_or(0, |it| it.queue.broadcast_load().bytes);
        self.fits_share(id, Class::Room, own, own.bytes.min(on_route) / 2)
    }

    fn fits_share(&self, id: SessionId, class: Class, own: Load, cost: u64) -> bool {
        let Some(session) = self.sessions.get(&id) else {
            return false;
        };
        let fits_queue = |halves: u64, own_stanzas: u64| {
            let (stanzas, bytes) = session.queue_limits(&self.limits);
            let stanzas = stanzas * halves / 2;
            let bytes = bytes.saturating_mul(halves) / 2;
            let load = own_load(session);
            load.stanzas + margin((own_stanzas, 0), load.stanzas, stanzas) < stanzas
                && load.bytes + cost + margin((own.bytes, cost), load.bytes, bytes) <= bytes
        };
        let (fits, reserved) = match class {
            // `shares::queues` divides the queue among these.
            Class::Accepted => (true, 0),
            Class::Room => (fits_queue(3, 0), self.held_for(id) / 2),
            Class::Status => (fits_queue(2, own.stanzas), 0),
            Class::Other => (fits_queue(4, own.stanzas), 0),
        };
        let Budget { used, limit } = self.route_budget();
        let margin = margin((own.bytes, cost), used, limit / 4 * 3);
        fits && self.has_space_in_routes(id, cost + reserved + margin)
    }
}

/// What must stay free of a limit if a sender that has `own` adds `more`. A sender can have no more
/// of a limit than is `used`, and the first stanza may be of any size.
fn margin((own, more): (u64, u64), used: u64, limit: u64) -> u64 {
    let own = own.min(used) + more.min(used);
    own + (own * (LIGHT_SHARE - 1)).min(limit / 4)
}

fn sender_of(item: &Item) -> u64 {
    let from = item.stanza.from().unwrap_or_default();
    let bare = from.split('/').next().unwrap_or_default();
    notification_of(item).map_or_else(|| sender(bare, 0), |it| notifier(bare, it))
}

/// A call does not wait behind its device's notification for messages.
fn notifier(domain: &str, (registration, is_call): (u64, bool)) -> u64 {
    sender(domain, if is_call { !registration } else { registration })
}

/// The registration of a push notification, and whether it is for a call.
fn notification_of(item: &Item) -> Option<(u64, bool)> {
    if item.original {
        return None;
    }
    let found = push::registration_of(&item.stanza)?;
    let from = item.stanza.from().unwrap_or_default();
    let bare = from.split('/').next().unwrap_or_default();
    (!bare.contains('@')).then_some(found)
}

fn sender(bare: &str, registration: u64) -> u64 {
    checksum(&(bare, &registration))
}

fn key_of(item: &Item) -> u64 {
    key(sender_of(item), item.original, item.recipient().is_some())
}

fn key(sender: u64, is_accepted: bool, is_room_traffic: bool) -> u64 {
    checksum_numbers([sender, is_accepted.into(), is_room_traffic.into()])
}
