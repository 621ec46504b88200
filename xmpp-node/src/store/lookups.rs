//! Answers the lookups of the sessions that are attached to this node, and of the routes for which
//! it has received last.
//!
//! Each sender has one query under way, and all guests count as one. So one that asks much delays
//! another by one query at most. Lookups are part of the state, so the node at which a session is
//! resumed finds those that are left.
//!
//! If the reply can be [deferred](xmpp_core::modules::store::Deferred), only an outline of the page
//! is proposed, and the node keeps the rows.
//!
//! Each log entry costs all nodes a sync. So an answer waits up to 5 ms for those that are about to
//! follow, and the last one takes them along at once.
//!
//! Bounds: other answers pass through the log, where stanzas queue behind them. So at most
//! [`WINDOW_BYTES`] of them wait to be applied, and a node proposes at most [`BYTES_PER_SECOND`].
//! [`MAX_SESSIONS`] bounds the pages that wait for that.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};
use xmpp_base::runtime::ticks;
use xmpp_base::runtime::token_bucket::TokenBucket;
use xmpp_core::modules::store::{Answer, Command, Failure, Query, journal, outline};
use xmpp_core::router::{self, Router, Session, SessionId, Traffic};
use xmpp_replication::meter::{Account, Cost, sender_of};

use super::{QUERY_TIMEOUT, Store, pages};

const WINDOW_BYTES: u32 = 256 << 10;
const BYTES_PER_SECOND: f64 = 8e6;
/// What may be proposed at once after a pause, as time at that rate.
const BURST_WINDOW: Duration = Duration::from_millis(100);
/// The sessions that have a query under way, or a page that is not proposed yet.
const MAX_SESSIONS: usize = 32;
/// A query keeps its turn for this long at most while it waits for a store.
const TURN_TIMEOUT: Duration = Duration::from_millis(20);
/// How often a node looks whether it has got a session whose lookups wait.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// What all sessions share.
struct Share {
    /// For the quick queries, and for those that may take long.
    slots: [Semaphore; 2],
    window: Arc<Semaphore>,
    /// The bytes that may be proposed.
    bucket: Mutex<TokenBucket>,
}

/// Answers for ever.
pub(super) async fn run(store: &Store) {
    let share = Share {
        slots: [MAX_SESSIONS; 2].map(Semaphore::new),
        window: Arc::new(Semaphore::new(WINDOW_BYTES as usize)),
        bucket: Mutex::new(TokenBucket::full(Instant::now())),
    };
    let mut asked = store.applied.lookups_begun();
    let mut served = BTreeSet::new();
    let mut rounds = FuturesUnordered::new();

    loop {
        asked.mark_unchanged();
        let mut is_any_elsewhere = false;
        {
            let router = store.applied.router();
            for session in journal(&router).asking() {
                if !is_here(store, &router, session) {
                    is_any_elsewhere = true;
                } else if served.insert(session) {
                    rounds.push(round(store, &share, session));
                }
            }
        }

        loop {
            tokio::select! {
                Some(session) = rounds.next() => {
                    served.remove(&session);
                    if journal(&store.applied.router()).next_lookup(session, 0).is_some() {
                        break;
                    }
                }
                // The sender lives as long as the store.
                _ = asked.changed() => break,
                () = ticks::next(POLL_INTERVAL), if is_any_elsewhere => break,
            }
        }
    }
}

fn is_here(store: &Store, router: &Router, session: SessionId) -> bool {
    let here = store.applied.run();
    router.session(session).is_some_and(|it| match it.route() {
        Some(route) => route.receiver.is_none_or(|at| at == here),
        None => it.attached == Some(here),
    })
}

/// Answers the lookups of a session in order, and ends when those answers are applied.
async fn round(store: &Store, share: &Share, session: SessionId) -> SessionId {
    let next = |after: u64| -> Option<(u64, u64, Query)> {
        let router = store.applied.router();
        let (number, lookup) = journal(&router).next_lookup(session, after)?;
        is_here(store, &router, session).then(|| (number, lookup.cursor, lookup.query.clone()))
    };
    let account = store
        .applied
        .meter()
        .account(&store.applied.router(), session);
    let Some(account) = account else {
        return session;
    };
    let mut last = 0;
    let mut applying = JoinSet::new();
    // If no store answers, the lookups that have waited meanwhile fail together, and not one after
    // the other.
    let begun = || {
        (
            Instant::now() + QUERY_TIMEOUT,
            *store.applied.lookups_begun().borrow(),
        )
    };
    let (mut end, mut known) = begun();
    while let Some((number, cursor, query)) = next(last) {
        if number > known {
            (end, known) = begun();
        }
        let asked = Instant::now();
        let has_time = asked < end;
        let [mut own, mut turn] = account.query_turn().await;
        end += asked.elapsed();
        let until = end;
        let mut asking = pin!(async {
            let slot = share.slots[usize::from(!query.words.is_empty() || query.limit == 0)]
                .acquire()
                .await;
            let answer = store.query_until(cursor, &query, until).await;
            (slot, store.confirmed(session, cursor, &query, answer).await)
        });
        let (slot, answer) = match timeout(TURN_TIMEOUT, &mut asking).await {
            Ok(done) => done,
            Err(_) => {
                own = None;
                turn = None;
                asking.await
            }
        };
        let is_answered = answer != Err(Failure::Unavailable);
        if has_time && !is_answered {
            // Lookups that began during this wait have also waited.
            (_, known) = begun();
        }

        let command = store.command_for(&account, (session, number), answer);
        let command = router::Command::from(command).encode();
        let permit = share.take(command.len()).await;
        drop(slot);

        // A turn lasts until the answer is applied, and others wait for it.
        let next_lookup = journal(&store.applied.router())
            .next_lookup(session, number)
            .map(|it| it.0);
        let request = if turn.is_none() && (next_lookup.is_some() || share.is_reading()) {
            store.proposals.push_lazily(command)
        } else {
            store.proposals.push(command, Bytes::new())
        };
        drop(own);

        let applied = Arc::clone(&store.applied);
        applying.spawn(async move {
            applied.wait_for(request).await;
            drop((permit, turn));
        });
        while applying.try_join_next().is_some() {}
        last = number;
        if is_answered {
            (end, known) = begun();
        }
    }
    applying.join_all().await;
    session
}

impl Store {
    /// The command that ends a lookup. If that has only an outline, the page is kept for the
    /// session's stream.
    fn command_for(
        &self,
        account: &Account,
        (session, number): (SessionId, u64),
        answer: Answer,
    ) -> Command {
        let router = self.applied.router();
        let lookup = journal(&router).next_lookup(session, number - 1);
        if let (Some((_, lookup)), Ok(page)) = (lookup.filter(|it| it.0 == number), &answer)
            && let Some(outline) = outline(&router, lookup, page)
        {
            charge(account, &answer);
            self.pages
                .lock()
                .insert(number, lookup.query.clone(), answer);
            return Command::Defer(session, number, outline);
        }
        Command::Answer(session, number, answer)
    }

    /// Takes the query and the page of a lookup, if this node still has them.
    pub(crate) fn take_page(&self, lookup: u64) -> Option<(Query, Answer)> {
        self.pages.lock().take(lookup)
    }

    /// The account that pays for the queries of a session.
    pub(crate) fn account(&self, router: &Router, session: &Session) -> Arc<Account> {
        self.applied.meter().open(router, &sender_of(session))
    }

    /// Reads rows for a local query, or for a deferred reply whose page this node does not have.
    pub(crate) async fn read_again(&self, account: &Account, cursor: u64, query: &Query) -> Answer {
        let turn = account.query_turn().await;
        let mut asking = pin!(self.query_until(cursor, query, Instant::now() + QUERY_TIMEOUT));
        let early = timeout(TURN_TIMEOUT, &mut asking).await;
        drop(turn);
        let answer = match early {
            Ok(answer) => answer,
            Err(_) => asking.await,
        };
        charge(account, &answer);
        answer
    }
}

/// Charges a sender for reading and delivering rows that `apply` does not see.
fn charge(account: &Account, answer: &Answer) {
    let bytes = pages::size(answer) as u64;
    let traffic = Traffic {
        read_bytes: bytes,
        queued_bytes: bytes,
        ..Traffic::default()
    };
    let cost = Cost {
        traffic,
        ..Cost::default()
    };
    account.charge(cost, None, Instant::now());
}

impl Share {
    /// Whether a quick query is under way.
    fn is_reading(&self) -> bool {
        self.slots[0].available_permits() < MAX_SESSIONS
    }

    /// Waits until an answer of so many bytes may be proposed.
    async fn take(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        let now = Instant::now();
        let wait = {
            // An answer waits for the earlier ones only, since it may be larger than a burst.
            let mut bucket = self.bucket.lock();
            let wait = bucket.wait(Duration::ZERO, BURST_WINDOW, now);
            bucket.take(
                Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND),
                now,
            );
            wait
        };
        if !wait.is_zero() {
            sleep_until(now + wait).await;
        }

        let bytes = u32::try_from(bytes).map_or(WINDOW_BYTES, |it| it.min(WINDOW_BYTES));
        Arc::clone(&self.window)
            .acquire_many_owned(bytes)
            .await
            .ok()
    }
}
