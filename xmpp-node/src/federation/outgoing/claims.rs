//! Decides when this node claims a route, and bounds the attempts to connect.
//!
//! Every node sees which routes need a link. It waits for the route's back-off and for its own rank, and the first claim that is applied
//! wins. So a dead node delays a route by one rank, and a node whose attempt has failed is not the next to try.
//!
//! A node makes at most 128 attempts at a time. If more routes wait, each replaces the oldest attempt that has taken 3 s, so domains that do
//! not respond cannot keep others waiting. Domains that were reached before come first.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use xmpp_core::router::SessionId;

use super::Links;

/// The attempts to connect, oldest first.
#[derive(Debug, Default)]
struct Attempts(VecDeque<(Instant, Weak<Notify>)>);

impl Attempts {
    /// The slot for another attempt, which lasts until it is dropped, and is notified if the attempt must give way.
    fn begin(&mut self, now: Instant) -> Option<Arc<Notify>> {
        self.0.retain(|(_, slot)| slot.strong_count() > 0);
        if self.0.len() >= MAX_ATTEMPTS {
            let (_, oldest) = self.0.pop_front_if(|(began, _)| now >= *began + SLOW)?;
            oldest.upgrade().inspect(|it| it.notify_one());
        }
        let slot = Arc::new(Notify::new());
        self.0.push_back((now, Arc::downgrade(&slot)));
        Some(slot)
    }
}

/// A route that needs a link.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    epoch: u32,
    /// The end of its back-off, by the cluster's clock.
    since: u64,
    claim_at: Instant,
    is_unknown: bool,
}

/// Claims routes and serves them, for ever. It has no timer while no route waits.
pub(super) async fn run(links: Arc<Links>) {
    let mut changes = links.applied.route_changes();
    let (mut welcome, mut gate) = (links.welcome.clone(), links.contact.watch());
    let (mut wanted, mut attempts) = (HashMap::new(), Attempts::default());
    let (mut tasks, mut served) = (JoinSet::new(), HashMap::new());
    loop {
        changes.mark_unchanged();
        let busy: HashSet<SessionId> = served.values().copied().collect();
        wanted = scan(&links, &wanted);
        let (now, is_ready) = (Instant::now(), !links.is_shut() && links.contact.is_open());
        let free = wanted
            .iter()
            .filter(|(id, _)| is_ready && !busy.contains(*id));
        let (mut due, later): (Vec<_>, Vec<_>) = free.partition(|(_, it)| it.claim_at <= now);
        let mut next = later.iter().map(|(_, it)| it.claim_at).min();
        due.sort_unstable_by_key(|(id, it)| (it.is_unknown, it.claim_at, **id));
        for (&route, it) in due {
            let Some(slot) = attempts.begin(now) else {
                next = Some(now + RANK_DELAY);
                break;
            };
            let (links, epoch) = (Arc::clone(&links), it.epoch);
            let task = tasks.spawn(async move { links.serve(route, epoch, slot).await });
            served.insert(task.id(), route);
        }
        let is_waiting = !is_ready && !wanted.is_empty();
        tokio::select! {
            _ = changes.changed() => {}
            Ok(()) = welcome.changed(), if is_waiting => {}
            Ok(()) = gate.changed(), if is_waiting => {}
            () = sleep_until(next.unwrap_or(now)), if next.is_some() => {}
            Some(ended) = tasks.join_next_with_id() => {
                served.remove(&ended.map_or_else(|error| error.id(), |(id, ())| id));
            }
        }
        // A scan reads all routes.
        if wanted.len() + served.len() > FEW_ROUTES {
            sleep(SCAN_INTERVAL).await;
        }
        while let Some(ended) = tasks.try_join_next_with_id() {
            served.remove(&ended.map_or_else(|error| error.id(), |(id, ())| id));
        }
    }
}

/// The routes that need a link. A back-off counts from the moment at which this node first sees it, so clocks need not agree.
fn scan(links: &Links, known: &HashMap<SessionId, Wanted>) -> HashMap<SessionId, Wanted> {
    let (router, now) = (links.applied.router(), Instant::now());
    let node = links.applied.run().node;
    let mut wanted = HashMap::new();
    for (id, session, route) in router.routes() {
        let Some(since) = session.wants_link() else {
            continue;
        };
        let same = known
            .get(&id)
            .filter(|it| (it.epoch, it.since) == (session.epoch, since));
        let entry = same.copied().unwrap_or_else(|| {
            // The stamp is old if a snapshot has just been installed.
            let failed_at = route.failure.as_ref().map_or(0, |it| it.at);
            let clock = links.applied.stamp().max(failed_at);
            let back_off = Duration::from_millis(since.saturating_sub(clock));
            let rank = u32::try_from(router.claim_rank(id, node)).unwrap_or(u32::MAX);
            Wanted {
                epoch: session.epoch,
                since,
                claim_at: now + back_off + RANK_DELAY * rank,
                is_unknown: route.reached.is_none(),
            }
        });
        wanted.insert(id, entry);
    }
    wanted
}

pub(super) const RANK_DELAY: Duration = Duration::from_millis(150);
const MAX_ATTEMPTS: usize = 128;
const SLOW: Duration = Duration::from_secs(3);
const FEW_ROUTES: usize = 16;
const SCAN_INTERVAL: Duration = Duration::from_millis(20);

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn only_a_slow_attempt_gives_way_and_only_if_all_slots_are_taken() {
        let (mut attempts, now) = (Attempts::default(), Instant::now());
        let mut slots: Vec<_> = std::iter::from_fn(|| attempts.begin(now)).collect();
        assert_eq!(slots.len(), MAX_ATTEMPTS);
        let notified = |slots: &[Arc<Notify>]| {
            let mut all = slots.iter();
            all.position(|it| it.notified().now_or_never().is_some())
        };
        slots.pop();
        slots.extend(attempts.begin(now + SLOW));
        assert_eq!((slots.len(), notified(&slots)), (MAX_ATTEMPTS, None));
        assert!(attempts.begin(now + SLOW).is_some());
        assert_eq!(notified(&slots), Some(0));
    }
}
