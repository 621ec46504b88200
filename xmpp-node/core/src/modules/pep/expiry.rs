//! Removes the items of a node once they are older than its `pubsub#item_expire` (XEP-0060).
//! Subscribers are not notified.

use super::directory::{Item, Node};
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
                    let lifetime = node.config.lifetime();
                    let is_due = |it: &mut Item| expiry(it, lifetime).is_some_and(|it| it <= now);
                    node.items.extract_if(.., is_due).collect()
                });
            });
        }
        schedule(cx, owner, &name);
    }
}

fn next_expiry(node: &Node) -> Option<u64> {
    let lifetime = node.config.lifetime()?;
    let times = node.items.iter();
    times.filter_map(|it| expiry(it, Some(lifetime))).min()
}

/// A chunk of read markers has no age of its own.
fn expiry(item: &Item, lifetime: Option<u32>) -> Option<u64> {
    let seconds = lifetime.filter(|_| item.chunk().is_none())?;
    Some(item.time + u64::from(seconds) * 1000)
}
