//! Bounds the attempts to connect and the links of one node by its open files, and chooses those that give way to waiting routes.
//!
//! | Limit reached | What gives way |
//! |---|---|
//! | attempts | the oldest attempt that has taken [`SLOW`], so domains that do not respond cannot keep others waiting |
//! | links | idle links, oldest first; then busy ones that are older than [`SLOW`]. They close in order, and their routes wait for a new link |

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

const MAX_ATTEMPTS: usize = 128;
/// An attempt looks up both address families of eight targets at once.
const FILES_PER_ATTEMPT: usize = 16;
const SLOW: Duration = Duration::from_secs(3);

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
    /// The slot for another attempt, which lasts until it is dropped, and is notified if the attempt must give way.
    pub(super) fn begin(&mut self, maximum: usize, now: Instant) -> Option<Arc<Notify>> {
        self.0.retain(|(_, slot)| slot.strong_count() > 0);
        if self.0.len() >= maximum {
            let (_, oldest) = self.0.pop_front_if(|(began, _)| now >= *began + SLOW)?;
            oldest.upgrade().inspect(|it| it.notify_one());
        }
        let slot = Arc::new(Notify::new());
        self.0.push_back((now, Arc::downgrade(&slot)));
        Some(slot)
    }
}

/// An established link. The order of the fields is the order in which links give way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Usage {
    pub(super) is_busy: bool,
    pub(super) began: Instant,
}

/// Up to `count` of these links, which must close.
pub(super) fn evicted<T>(mut links: Vec<(Usage, T)>, count: usize, now: Instant) -> Vec<T> {
    links.retain(|(it, _)| !it.is_busy || now >= it.began + SLOW);
    links.sort_unstable_by_key(|(usage, _)| *usage);
    links.into_iter().take(count).map(|(_, it)| it).collect()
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
        let (mut attempts, now) = (Attempts::default(), Instant::now());
        let mut slots: Vec<_> = std::iter::from_fn(|| attempts.begin(8, now)).collect();
        assert_eq!(slots.len(), 8);
        let notified = |slots: &[Arc<Notify>]| {
            let mut all = slots.iter();
            all.position(|it| it.notified().now_or_never().is_some())
        };
        slots.pop();
        slots.extend(attempts.begin(8, now + SLOW));
        assert_eq!((slots.len(), notified(&slots)), (8, None));
        assert!(attempts.begin(8, now + SLOW).is_some());
        assert_eq!(notified(&slots), Some(0));
    }

    #[test]
    fn idle_links_give_way_first_and_a_new_busy_link_stays() {
        let start = Instant::now();
        let link = |name, is_busy, seconds| {
            let began = start + Duration::from_secs(seconds);
            (Usage { is_busy, began }, name)
        };
        let links = vec![
            link("new and busy", true, 9),
            link("old and busy", true, 0),
            link("new and idle", false, 9),
            link("old and idle", false, 1),
        ];
        let order = ["old and idle", "new and idle", "old and busy"];
        for count in 0..=4 {
            let chosen = evicted(links.clone(), count, start + Duration::from_secs(10));
            assert_eq!(chosen, order[..count.min(3)]);
        }
    }
}
