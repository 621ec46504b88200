//! Decides when this node claims a route.
//!
//! Every node sees which routes need a link. It waits for the route's back-off and for its own
//! rank, and the first claim that is applied wins. So a dead node delays a route by one rank, and a
//! node whose attempt has failed is not the next to try.
//!
//! If more routes wait than its [`capacity`] allows, their senders take turns, and domains that
//! were reached before come first.

use std::collections::VecDeque;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use tokio::task::{Id, JoinSet};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use xmpp_base::system::{HashMap, HashSet};
use xmpp_core::router::{Session, SessionId};

use super::Links;
use super::capacity::{self, Attempts, Usage};

/// A route for which this node has a task.
struct Served {
    route: SessionId,
    sender: u64,
    began: Instant,
    eviction: CancellationToken,
}

/// A route that needs a link.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    epoch: u32,
    /// The end of its back-off, by the cluster's clock.
    since: u64,
    claim_at: Instant,
    is_unknown: bool,
    sender: u64,
}

/// Claims routes and serves them, for ever. It has no timer while no route waits.
pub(super) async fn run(links: Arc<Links>) {
    let mut changes = links.applied.route_changes();
    let mut stream_gate = links.stream_gate.clone();
    let mut gate = links.contact.watch();
    let mut wanted = HashMap::default();
    let mut attempts = Attempts::default();
    let mut tasks = JoinSet::new();
    let mut served = HashMap::<Id, Served>::default();
    let mut capacities = links.capacity.subscribe();

    loop {
        changes.mark_unchanged();
        let busy: HashSet<SessionId> = served.values().map(|it| it.route).collect();
        let capacity = *capacities.borrow_and_update();
        wanted = scan(&links, &wanted);

        let now = Instant::now();
        let is_ready = !links.is_shut() && links.contact.is_open();
        let free = wanted
            .iter()
            .filter(|(id, _)| is_ready && !busy.contains(*id));
        let (mut due, later): (Vec<_>, Vec<_>) = free.partition(|(_, it)| it.claim_at <= now);
        let mut next = later.iter().map(|(_, it)| it.claim_at).min();
        due.sort_unstable_by_key(|(id, it)| (it.is_unknown, it.claim_at, **id));
        let due = due.into_iter().map(|(route, it)| (it.sender, (*route, it)));
        let mut due = VecDeque::from(capacity::round_robin(due, by_sender(&served)));

        while let Some(&(_, (route, &Wanted { epoch, sender, .. }))) = due.front()
            && served.len() < capacity.links
            && let Some(slot) = attempts.begin(capacity.attempts, now)
        {
            let links = Arc::clone(&links);
            let eviction = CancellationToken::new();
            let evicted = eviction.clone();
            let task = tasks.spawn(async move { links.serve(route, epoch, slot, evicted).await });
            served.insert(
                task.id(),
                Served {
                    route,
                    sender,
                    began: now,
                    eviction,
                },
            );
            due.pop_front();
        }

        if !due.is_empty() || served.len() > capacity.links {
            next = Some(now + RANK_DELAY);
        }
        if served.len() >= capacity.links {
            due.retain(|(_, (_, it))| now >= it.claim_at + EVICTION_DELAY);
            let round = due.front().map_or(0, |(round, _)| *round);
            evict(
                &links,
                &served,
                capacity.links.saturating_sub(due.len()),
                round,
            );
        }

        let is_waiting = !is_ready && !wanted.is_empty();
        tokio::select! {
            _ = changes.changed() => {}
            _ = capacities.changed() => {}
            Ok(()) = stream_gate.changed(), if is_waiting => {}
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

/// The number of tasks of each sender.
fn by_sender(served: &HashMap<Id, Served>) -> HashMap<u64, usize> {
    let mut counts = HashMap::default();
    for it in served.values() {
        *counts.entry(it.sender).or_default() += 1;
    }
    counts
}

/// Closes established links for a route with this `round`, so that at most `remaining` tasks stay.
fn evict(links: &Links, served: &HashMap<Id, Served>, remaining: usize, round: usize) {
    let staying = served.values().filter(|it| !it.eviction.is_cancelled());
    let excess = staying.clone().count().saturating_sub(remaining);
    if excess == 0 {
        return;
    }
    let router = links.applied.router();
    let counts = by_sender(served);
    let established = staying.filter_map(|it| {
        let session = router.session(it.route)?;
        let usage = Usage {
            sender_links: *counts.get(&it.sender)?,
            is_busy: !session.queue.is_empty(),
            began: it.began,
        };
        session.route()?.is_connected.then_some((usage, it))
    });
    let candidates = capacity::evictable(established.collect(), round, Instant::now());
    for link in candidates.into_iter().take(excess) {
        link.eviction.cancel();
    }
}

/// The routes that need a link. A back-off counts from the moment at which this node first sees it,
/// so clocks need not agree.
fn scan(links: &Links, known: &HashMap<SessionId, Wanted>) -> HashMap<SessionId, Wanted> {
    let router = links.applied.router();
    let now = Instant::now();
    let node = links.applied.run().node;
    let mut wanted = HashMap::default();
    // Each attempt would fail at the gate, and in the end return the stanzas.
    if router.awaits_takeover() {
        return wanted;
    }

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
                sender: first_sender(session),
            }
        });
        wanted.insert(id, entry);
    }
    wanted
}

/// A hash of the bare JID that has queued the first stanza of a route.
fn first_sender(session: &Session) -> u64 {
    let first = session.queue.after(session.queue.confirmed()).next();
    let from = first.and_then(|it| it.stanza.from()).unwrap_or_default();
    BuildHasherDefault::<DefaultHasher>::default().hash_one(from.split('/').next())
}

pub(super) const RANK_DELAY: Duration = Duration::from_millis(150);
/// How long a full node leaves a route to the other nodes before it closes a link for it.
const EVICTION_DELAY: Duration = Duration::from_secs(1);
const FEW_ROUTES: usize = 16;
const SCAN_INTERVAL: Duration = Duration::from_millis(20);
