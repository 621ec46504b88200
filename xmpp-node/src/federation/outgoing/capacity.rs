//! Bounds the attempts to connect and the links of one node by its open files, and chooses those
//! that give way to waiting routes.
//!
//! Routes are served round-robin by their *senders*, who have queued their first stanzas. So one
//! who writes to many domains delays only itself.
//!
//! | Limit reached | What gives way |
//! |---|---|
//! | attempts | the oldest attempt that has opened no stream within [`SLOW_THRESHOLD`], so domains that do not respond cannot keep others waiting |
//! | links | links of the sender that has the most: idle ones, then busy ones that are older than [`SLOW_THRESHOLD`]. They close when all that they have written is confirmed |

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;
use xmpp_base::system::HashMap;

const MAX_ATTEMPTS: usize = 128;
/// An attempt looks up both address families of eight targets at once.
const FILES_PER_ATTEMPT: usize = 16;
const SLOW_THRESHOLD: Duration = Duration::from_secs(3);

/// How a node divides the files for outgoing links. Attempts get at most half of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Capacity {
    pub(super) attempts: usize,
    /// Includes those that are being established or closed.
    pub(super) links: usize,
}

impl Capacity {
    pub(super) fn of(files: usize) -> Self {
        let attempts = (files / 2 / FILES_PER_ATTEMPT).clamp(1, MAX_ATTEMPTS);
        let links = files.saturating_sub(attempts * FILES_PER_ATTEMPT).max(1);
        Self { attempts, links }
    }
}

/// The attempts to connect, oldest first.
#[derive(Debug, Default)]
pub(super) struct Attempts(VecDeque<(Instant, Weak<Notify>)>);

impl Attempts {
    /// The slot for another attempt, which lasts until it is dropped, and is notified if the
    /// attempt must give way.
    pub(super) fn begin(&mut self, maximum: usize, now: Instant) -> Option<Arc<Notify>> {
        self.0.retain(|(_, slot)| slot.strong_count() > 0);
        if self.0.len() >= maximum {
            let (_, oldest) = self
                .0
                .pop_front_if(|(began, _)| now >= *began + SLOW_THRESHOLD)?;
            oldest.upgrade().inspect(|it| it.notify_one());
        }
        let slot = Arc::new(Notify::new());
        self.0.push_back((now, Arc::downgrade(&slot)));
        Some(slot)
    }
}

/// Sorts waiting routes by their rounds, and returns these too. A round is the number of links and
/// earlier routes of the same sender.
pub(super) fn round_robin<T>(
    routes: impl Iterator<Item = (u64, T)>,
    mut links_by_sender: HashMap<u64, usize>,
) -> Vec<(usize, T)> {
    let numbered = routes.map(|(sender, route)| {
        let count = links_by_sender.entry(sender).or_default();
        *count += 1;
        (*count - 1, route)
    });
    let mut all: Vec<_> = numbered.collect();
    all.sort_by_key(|(round, _)| *round);
    all
}

/// An established link.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    /// The number of links of its sender.
    pub(super) sender_links: usize,
    pub(super) is_busy: bool,
    pub(super) began: Instant,
}

/// The links that may give way to a route with this round, in the order in which they do.
pub(super) fn evictable<T>(mut links: Vec<(Usage, T)>, round: usize, now: Instant) -> Vec<T> {
    links.retain(|(it, _)| {
        it.sender_links >= round && (!it.is_busy || now >= it.began + SLOW_THRESHOLD)
    });
    links.sort_unstable_by_key(|(it, _)| (Reverse(it.sender_links), it.is_busy, it.began));
    links.into_iter().map(|(_, it)| it).collect()
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn attempts_and_links_fit_into_the_files() {
        for (files, attempts, links) in [
            (32, 1, 16),
            (112, 3, 64),
            (2920, 91, 1464),
            (1 << 20, 128, (1 << 20) - 2048),
        ] {
            assert_eq!(Capacity::of(files), Capacity { attempts, links });
        }
    }

    #[test]
    fn only_a_slow_attempt_gives_way_and_only_if_all_slots_are_taken() {
        let mut attempts = Attempts::default();
        let now = Instant::now();
        let mut slots: Vec<_> = std::iter::from_fn(|| attempts.begin(8, now)).collect();
        assert_eq!(slots.len(), 8);
        let notified = |slots: &[Arc<Notify>]| {
            let mut all = slots.iter();
            all.position(|it| it.notified().now_or_never().is_some())
        };
        slots.pop();
        slots.extend(attempts.begin(8, now + SLOW_THRESHOLD));
        assert_eq!((slots.len(), notified(&slots)), (8, None));
        assert!(attempts.begin(8, now + SLOW_THRESHOLD).is_some());
        assert_eq!(notified(&slots), Some(0));
    }

    #[test]
    fn a_sender_with_many_routes_waits_behind_the_others() {
        let routes = [(1, "a"), (1, "b"), (2, "c"), (2, "d"), (3, "e")];
        let sorted = round_robin(routes.into_iter(), HashMap::from_iter([(1, 5)]));
        assert_eq!(sorted, [(0, "c"), (0, "e"), (1, "d"), (5, "a"), (6, "b")]);
    }

    #[test]
    fn the_largest_sender_gives_way_first_and_a_new_busy_link_stays() {
        let start = Instant::now();
        let link = |name, sender_links, is_busy, seconds| {
            let began = start + Duration::from_secs(seconds);
            (
                Usage {
                    sender_links,
                    is_busy,
                    began,
                },
                name,
            )
        };
        let links = vec![
            link("of another sender", 1, false, 0),
            link("new and busy", 4, true, 9),
            link("old and busy", 4, true, 0),
            link("new and idle", 4, false, 9),
            link("old and idle", 4, false, 1),
        ];
        let order = [
            "old and idle",
            "new and idle",
            "old and busy",
            "of another sender",
        ];
        for (round, count) in [(0, 4), (1, 4), (4, 3), (5, 0)] {
            let chosen = evictable(links.clone(), round, start + Duration::from_secs(10));
            assert_eq!(chosen, order[..count]);
        }
    }
}
