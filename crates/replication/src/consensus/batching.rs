//! The leader gathers the chunks of commands that all nodes send into batches, and proposes each
//! batch as one log entry.
//!
//! Each entry needs syncs of the disks, however little it holds. So while one is in flight, further
//! chunks gather until they are worth another entry ([`WORTH_BYTES`]), or until the first one is
//! applied. Under little traffic nothing waits; under much traffic entries become large by
//! themselves. In between, [`super::batch_linger`] makes short pauses. Where a quorum is far away,
//! the disks are idle while an entry is on its way, so a further one follows every
//! [`PIPELINE_PERIOD`].
//!
//! openraft refuses writes for a moment when the leader is new or its lease has expired. The leader
//! then proposes the refused entries again, in order. It may do so, since `apply` skips commands
//! that it has seen and commands that come too early. A node that no longer leads forgets its
//! chunks: the nodes that sent them keep them, and send them to the next leader.
//!
//! Bounds: [`MAX_ENTRIES_IN_FLIGHT`] entries of about [`ENTRY_BYTES`], and those that fill a round
//! trip. [`MAX_QUEUE_BYTES`] and one more chunk may wait. Further chunks are dropped, and the nodes
//! that sent them send them again.

use std::collections::VecDeque;
use std::ops::Add;
use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesOrdered;
use openraft::impls::ProgressResponder;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};
use xmpp_base::warn;
use xmpp_core::router::BatchBuilder;
use xmpp_observability::trace::{self, Step};

use super::StateMachine;
use super::batch_linger::{Amount, Linger};
use super::times::PIPELINE_PERIOD;
use super::types::{Batch, Raft};

/// Bytes that an entry is filled up to. Several large stanzas must fit, or each would pay for the
/// syncs.
pub(super) const ENTRY_BYTES: usize = 192 * 1024;
/// Entries proposed and not applied.
pub(super) const MAX_ENTRIES_IN_FLIGHT: usize = 4;
/// This many waiting bytes become an entry even while other entries are in flight.
pub(super) const WORTH_BYTES: usize = 16 * 1024;
/// Bytes of chunks that may wait. A leader without a quorum gets the same chunks again and again.
const MAX_QUEUE_BYTES: usize = 8 << 20;
/// Pause between two attempts to propose an entry that was refused.
const RETRY_DELAY: Duration = Duration::from_micros(500);
/// After so many attempts the leader forgets the chunks, and the nodes that sent them send them
/// again.
const MAX_ATTEMPTS: u32 = 400;

/// The leader's queue of chunks. See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Proposer {
    queue: Mutex<VecDeque<Chunk>>,
    wake: Notify,
}

#[derive(Debug)]
struct Chunk {
    pieces: Vec<Bytes>,
    bytes: usize,
    arrived: Instant,
}

impl Proposer {
    /// Queues a chunk, given in pieces of which the first is its header. If there is no space, the
    /// node that sent it sends it again.
    pub(super) fn push(&self, pieces: Vec<Bytes>) {
        let mut queue = self.queue.lock();
        if queue.iter().map(|chunk| chunk.bytes).sum::<usize>() >= MAX_QUEUE_BYTES {
            return;
        }
        queue.push_back(Chunk {
            bytes: pieces.iter().map(Bytes::len).sum(),
            pieces,
            arrived: Instant::now(),
        });
        drop(queue);
        self.wake.notify_one();
    }

    /// Forgets all chunks.
    pub(super) fn clear(&self) {
        self.queue.lock().clear();
    }

    /// Proposes until the Raft core ends. `pipeline` says how many entries fill a round trip.
    /// Entries wait while `stamp` gives no time.
    pub(super) async fn run(
        &self,
        raft: &Raft<StateMachine>,
        stamp: impl Fn() -> Option<u64>,
        pipeline: impl Fn() -> usize,
    ) {
        let mut in_flight = FuturesOrdered::new();

        // Each batch is kept until it is applied, so that it can be proposed again after a refusal.
        let mut batches: VecDeque<(Batch, Amount)> = VecDeque::new();
        let mut attempts = 0;
        let mut linger = Linger::new(Instant::now());
        let mut timer = pin!(sleep_until(Instant::now()));
        let mut last_proposed = Instant::now();

        loop {
            let now = Instant::now();
            let mut pause = None;
            let pipeline = pipeline();
            while in_flight.len() < MAX_ENTRIES_IN_FLIGHT + pipeline
                && let (gathered, Some(since)) = self.gathered()
            {
                // A small batch waits for the entries in flight, unless the pipeline has space.
                if !in_flight.is_empty() && gathered.bytes < WORTH_BYTES {
                    let next =
                        (in_flight.len() <= pipeline).then(|| last_proposed + PIPELINE_PERIOD);
                    if next.is_none_or(|next| now < next) {
                        pause = next;
                        break;
                    }
                }

                // A full entry gains nothing by waiting for more chunks.
                if gathered.bytes < ENTRY_BYTES
                    && let Some(until) = linger.pause(gathered, since, now)
                {
                    pause = Some(until);
                    break;
                }

                // `apply` has no clock but the stamp, so no entry can go without one.
                let Some(stamp) = stamp() else {
                    pause = Some(now + RETRY_DELAY);
                    break;
                };

                let (batch, amount) = self.take(stamp);
                linger.proposed(amount, now);
                last_proposed = now;
                let (responder, answer) = ProgressResponder::complete_only();
                batches.push_back((batch.clone(), amount));
                if raft.write(batch).responder(responder).await.is_err() {
                    return;
                }
                in_flight.push_back(answer);
            }

            if let Some(until) = pause.filter(|until| *until != timer.deadline()) {
                timer.as_mut().reset(until);
            }
            let refused = tokio::select! {
                // A new chunk changes nothing while no further entry may be proposed.
                () = self.wake.notified(), if in_flight.len() < MAX_ENTRIES_IN_FLIGHT + pipeline => continue,
                () = &mut timer, if pause.is_some() => continue,
                Some(answer) = in_flight.next() => !matches!(answer, Ok(Ok(_))),
            };

            if !refused {
                // What is under way now shows how much the senders have at once. Lingering for more
                // than that would be in vain.
                let amounts = batches.iter().map(|(_, amount)| *amount);
                linger.applied(amounts.fold(self.gathered().0, Add::add));
                batches.pop_front();
                attempts = 0;
                continue;
            }

            // Entries behind a refused one may have been accepted; `apply` skips them, as they come
            // too early.
            while in_flight.next().await.is_some() {}
            attempts += 1;

            // Dropping the chunks loses nothing: their nodes keep them until they are applied, and
            // send them again.
            if attempts >= MAX_ATTEMPTS || !raft.is_leader() {
                if !batches.is_empty() && attempts >= MAX_ATTEMPTS {
                    warn!(
                        batches = batches.len(),
                        "cannot commit the proposed changes without a quorum; the changes remain \
                         queued on the nodes that proposed them"
                    );
                }
                batches.clear();
                self.clear();
                attempts = 0;
                continue;
            }

            // The batches go again in their order, because `apply` accepts only the next request
            // number of each node.
            sleep(RETRY_DELAY).await;
            for (batch, _) in &batches {
                let (responder, answer) = ProgressResponder::complete_only();
                if raft
                    .write(batch.clone())
                    .responder(responder)
                    .await
                    .is_err()
                {
                    return;
                }
                in_flight.push_back(answer);
            }
        }
    }

    /// The amount in the queue, and when its oldest chunk arrived.
    fn gathered(&self) -> (Amount, Option<Instant>) {
        let queue = self.queue.lock();
        let amount = Amount {
            chunks: queue.len(),
            bytes: queue.iter().map(|chunk| chunk.bytes).sum(),
        };
        (amount, queue.front().map(|chunk| chunk.arrived))
    }

    /// Takes the chunks for one entry, which gets this time stamp.
    fn take(&self, stamp: u64) -> (Batch, Amount) {
        let mut queue = self.queue.lock();
        let mut amount = Amount::default();
        for chunk in queue.iter() {
            if amount.chunks > 0 && amount.bytes + chunk.bytes > ENTRY_BYTES {
                break;
            }
            amount.chunks += 1;
            amount.bytes += chunk.bytes;
        }

        let mut batch = BatchBuilder::new(stamp, amount.bytes);
        for Chunk { pieces, .. } in queue.drain(..amount.chunks) {
            trace::passed(Step::Batched, &pieces);
            pieces.iter().for_each(|piece| batch.encoded(piece));
        }
        (Batch(batch.finish()), amount)
    }
}
