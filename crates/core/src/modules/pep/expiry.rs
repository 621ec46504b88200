//! Removes the items of a node once they are older than its `pubsub#item_expire` (XEP-0060).
//! Subscribers are not notified.

use super::config::Config;
use super::directory::{Item, Node};
use super::items::Items;
use super::publishing::remove_items;
use super::{avatar, directory};
use crate::jid::BareJid;
use crate::modules::{clock, offload};
use crate::router::Effects;

/// The longest delay, in milliseconds. A user has one entry in the schedule, so a longer one would
/// hold back a postponed move to the store.
const MAX_DELAY: u64 = 3_600_000;

/// Schedules the next expiry in a node whose items or settings have changed.
pub(super) fn schedule(cx: &mut Effects<'_>, owner: BareJid<'_>, name: &str) {
    if let Some(time) = directory(cx, owner).node(name).and_then(next_expiry) {
        let soonest = match clock::expiry_time(cx) {
            None => MAX_DELAY,
            // Only the next tick brings a later confirmed time.
            Some(now) => u64::from(now < time),
        };
        let delay = time.saturating_sub(cx.now()).clamp(soonest, MAX_DELAY);
        offload::schedule(cx, owner, delay);
    }
}

/// Removes the expired items of a user.
pub(super) fn expire(cx: &mut Effects<'_>, owner: BareJid<'_>) {
    let now = clock::expiry_time(cx);
    let nodes = directory(cx, owner).nodes();
    let nodes = nodes.filter_map(|(name, node)| Some((next_expiry(node)?, name.to_owned())));
    for (time, name) in nodes.collect::<Vec<_>>() {
        if let Some(now) = now.filter(|now| time <= *now) {
            avatar::watch(cx, owner, &name, |cx| {
                remove_items(cx, owner, &name, |node| {
                    take_due(&node.config, &mut node.items, now)
                });
            });
        }
        schedule(cx, owner, &name);
    }
}

fn next_expiry(node: &Node) -> Option<u64> {
    next(&node.config, &node.items)
}

/// The time at which the first of these items expires.
pub(in crate::modules) fn next(config: &Config, items: &Items) -> Option<u64> {
    Some(lifetime(config)? + items.earliest()?)
}

/// Takes out the items that have expired.
pub(in crate::modules) fn take_due(config: &Config, items: &mut Items, now: u64) -> Vec<Item> {
    let latest = lifetime(config).and_then(|it| now.checked_sub(it));
    latest.map(|it| items.remove_until(it)).unwrap_or_default()
}

/// The lifetime of items, in milliseconds.
fn lifetime(config: &Config) -> Option<u64> {
    Some(u64::from(config.lifetime()?) * 1000)
}
