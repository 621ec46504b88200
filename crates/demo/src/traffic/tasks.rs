//! The two tasks of each bridge: one submits messages, the other one records received stanzas in
//! the delivery log.

use std::sync::Arc;
use std::time::Duration;

use callbridge::{Incoming, Receiver, TrySendError};
use tokio::time::{Instant, sleep_until};

use super::{Inner, MAX_ARREARS};
use crate::delivery_log::{DeliveryLog, Direction};
use crate::message::{self, Arrival};

impl Inner {
    /// Submits the next message of a pair and waits for space if need be. Returns `false` if the
    /// bridge is stopped. Cancel safe: the delivery log contains a message if and only if the
    /// bridge accepted it.
    async fn submit(&self, direction: Direction) -> bool {
        let from = &self.jids[direction.from];
        let to = &self.jids[direction.to];
        let bridge = &self.bridges[direction.from];
        // The wait for space counts for the latency.
        let now = self.now();
        loop {
            let bytes = {
                let mut deliveries = self.deliveries.lock();
                let number = deliveries.submit(direction, now);
                let message = message::write(from, to, number, now);
                let Err(refused) = bridge.try_send(message) else {
                    return true;
                };
                deliveries.withdraw(direction, number);
                match refused {
                    TrySendError::Full(message) => message.len(),
                    TrySendError::Stopped | TrySendError::NotAStanza(_) => return false,
                }
            };
            bridge.has_room_for(bytes).await;
        }
    }

    fn number_of(&self, jid: &str) -> Option<usize> {
        self.jids.iter().position(|known| known == jid)
    }

    /// Records a stanza that bridge `at` received, and returns an answer if it needs one.
    fn enter(
        &self,
        deliveries: &mut DeliveryLog,
        at: usize,
        incoming: &Incoming,
    ) -> Option<bytes::Bytes> {
        let now = self.now();
        let other = |jid: &str| self.number_of(jid).filter(|other| *other != at);
        match message::read(incoming) {
            Arrival::Message {
                from,
                number,
                submitted,
            } if other(&from).is_some() => {
                let from = other(&from)?;
                deliveries.deliver(Direction { from, to: at }, number, submitted, now);
                return None;
            }
            Arrival::Error { from, number } if other(&from).is_some() => {
                let to = other(&from)?;
                deliveries.fail(Direction { from: at, to }, number);
                return None;
            }
            Arrival::Question { answer } => {
                *self.foreign.lock() += 1;
                return Some(answer);
            }
            Arrival::Message { .. } | Arrival::Error { .. } | Arrival::Foreign => {}
        }
        *self.foreign.lock() += 1;
        None
    }
}

pub(super) async fn send(inner: Arc<Inner>, from: usize, first: Instant, pace: Duration) {
    let partners = inner.partners[from].clone();
    let mut next = first;
    for to in partners.into_iter().cycle() {
        let submitted = async {
            sleep_until(next).await;
            inner.submit(Direction { from, to }).await
        };
        if inner.stop.run_until_cancelled(submitted).await != Some(true) {
            return;
        }
        next = (next + pace).max(Instant::now() - MAX_ARREARS);
    }
}

pub(super) async fn receive(inner: Arc<Inner>, at: usize, mut receiver: Receiver) {
    let mut batch = Vec::new();
    while receiver.recv_many(&mut batch, BATCH).await > 0 {
        let answers: Vec<_> = {
            let mut deliveries = inner.deliveries.lock();
            let enter = |incoming: &Incoming| inner.enter(&mut deliveries, at, incoming);
            batch.iter().filter_map(enter).collect()
        };
        batch.clear();
        for answer in answers {
            // This never waits, since two bridges that ask each other without end would both stop
            // receiving.
            let _ = inner.bridges[at].try_send(answer);
        }
    }
}

/// The most stanzas recorded under one lock.
const BATCH: usize = 64;
