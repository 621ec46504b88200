//! The slow lane, which all throttled senders of a node share in the order of their arrival.
//!
//! Every node does the work of all lanes. So the nodes whose lanes are in use divide [`RATE`] among themselves.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep};

use super::cost::WINDOW;
use super::lock;
use super::rate::Rate;
use crate::runtime::token_bucket::TokenBucket;

const RATE: Rate = Rate {
    one_in: 4,
    burst: Duration::from_millis(2),
    max_debt: Duration::from_secs(5),
};
/// A lane counts as in use for this long after a command.
const IN_USE: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Lane {
    window: Arc<Semaphore>,
    /// Only the first of the guests waits among the users.
    guests: tokio::sync::Mutex<()>,
    bucket: Mutex<TokenBucket>,
    /// When other nodes last used their lanes.
    others: Mutex<BTreeMap<u64, Instant>>,
}

impl Lane {
    pub(super) fn new() -> Self {
        Self {
            window: Arc::new(Semaphore::new(WINDOW as usize)),
            guests: tokio::sync::Mutex::default(),
            bucket: Mutex::new(TokenBucket::full(Instant::now())),
            others: Mutex::default(),
        }
    }

    /// Waits for a part of the window, and until earlier work is paid for.
    pub(super) async fn enter(&self, micros: u32, is_guest: bool) -> Option<OwnedSemaphorePermit> {
        let _first = match is_guest {
            true => Some(self.guests.lock().await),
            false => None,
        };
        let permit = Arc::clone(&self.window)
            .acquire_many_owned(micros.min(WINDOW))
            .await;
        let wait = RATE.wait(&lock(&self.bucket), Duration::ZERO, Instant::now());
        if !wait.is_zero() {
            sleep(wait).await;
        }
        permit.ok()
    }

    /// Records the work of a throttled sender at this node, or at `other_node`.
    pub(super) fn charge(&self, work: Duration, other_node: Option<u64>, now: Instant) {
        let mut others = lock(&self.others);
        others.retain(|_, at| now - *at < IN_USE);
        match other_node {
            Some(node) => drop(others.insert(node, now)),
            None => RATE.charge(
                &mut lock(&self.bucket),
                work * (1 + others.len() as u32),
                now,
            ),
        }
    }
}
