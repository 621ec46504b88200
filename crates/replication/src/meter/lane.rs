//! The slow lane, which all throttled senders of a node share in the order of their arrival.
//!
//! Every node does the work of all lanes. So the nodes whose lanes are in use divide [`RATE`] among
//! themselves. Work on [idle capacity](super::demand) needs the lane's window, but is not charged.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep_until};
use xmpp_base::runtime::token_bucket::TokenBucket;

use super::cost::WINDOW;
use super::rate::{Rate, next_round};

const RATE: Rate = Rate {
    one_in: 4,
    // A little more than the lane earns while it waits for the next round.
    burst: Duration::from_millis(6),
    max_debt: Duration::from_secs(5),
};
/// A lane counts as in use for this long after a command.
const IN_USE_WINDOW: Duration = Duration::from_secs(1);
/// Commands of this cost must not follow each other from several nodes, or their delays add up.
const LONG_COMMAND_COST: Duration = Duration::from_millis(8);
/// The guests of all rooms share so many lines.
const LINES: usize = 256;

#[derive(Debug)]
pub(super) struct Lane {
    window: Arc<Semaphore>,
    /// Only the first guest of each room waits among the guests.
    rooms: Box<[tokio::sync::Mutex<()>]>,
    /// Only the first of the guests waits among the users.
    guests: tokio::sync::Mutex<()>,
    schedule: Mutex<Schedule>,
}

#[derive(Debug)]
struct Schedule {
    bucket: TokenBucket,
    /// The round by which earlier work is paid for.
    opens: Instant,
    /// The end of the pause after another node's [`LONG_COMMAND_COST`] command.
    yields_until: Instant,
    /// When other nodes last used their lanes.
    others: BTreeMap<u64, Instant>,
}

impl Lane {
    pub(super) fn new() -> Self {
        let now = Instant::now();
        Self {
            window: Arc::new(Semaphore::new(WINDOW as usize)),
            rooms: (0..LINES).map(|_| tokio::sync::Mutex::default()).collect(),
            guests: tokio::sync::Mutex::default(),
            schedule: Mutex::new(Schedule {
                bucket: TokenBucket::full(now),
                opens: now,
                yields_until: now,
                others: BTreeMap::new(),
            }),
        }
    }

    /// A part of the window, if nobody has to wait.
    pub(super) fn try_enter(&self, micros: u32) -> Option<OwnedSemaphorePermit> {
        let schedule = self.schedule.lock();
        if schedule.opens.max(schedule.yields_until) > Instant::now() {
            return None;
        }
        Arc::clone(&self.window)
            .try_acquire_many_owned(micros.min(WINDOW))
            .ok()
    }

    /// Waits for a part of the window, and until earlier work is paid for. Guests and remote
    /// domains first wait in the `line` of their room.
    pub(super) async fn enter(
        &self,
        micros: u32,
        line: Option<usize>,
    ) -> Option<OwnedSemaphorePermit> {
        let _first = match line {
            Some(line) => Some((
                self.rooms[line % LINES].lock().await,
                self.guests.lock().await,
            )),
            None => None,
        };
        let permit = Arc::clone(&self.window)
            .acquire_many_owned(micros.min(WINDOW))
            .await;

        // Each time is read once, so that later work cannot keep a sender waiting for ever.
        self.pause(|it| it.opens).await;
        self.pause(|it| it.yields_until).await;
        permit.ok()
    }

    async fn pause(&self, end: fn(&Schedule) -> Instant) {
        let end = end(&self.schedule.lock());
        if end > Instant::now() {
            sleep_until(end).await;
        }
    }

    /// Records the work of a throttled sender at this node, or at `other_node`.
    pub(super) fn charge(&self, work: Duration, other_node: Option<u64>, now: Instant) {
        let mut schedule = self.schedule.lock();
        if let Some(node) = other_node {
            schedule.others.insert(node, now);
            if work >= LONG_COMMAND_COST {
                schedule.yields_until = now + work.min(IN_USE_WINDOW);
            }
            return;
        }

        schedule.others.retain(|_, at| now - *at < IN_USE_WINDOW);
        let lanes = 1 + schedule.others.len() as u32;
        RATE.charge(&mut schedule.bucket, work * lanes, now);

        let wait = RATE.wait(&schedule.bucket, Duration::ZERO, now);
        if !wait.is_zero() {
            schedule.opens = next_round(now + wait);
        }
    }
}
