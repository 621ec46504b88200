//! Sends this node's commands to the leader, which may be this node itself.
//!
//! It resends them whenever they may not have arrived: after a change of leader, on a new
//! connection to the leader, and when nothing was applied for [`STALL_TIMEOUT`]. Decisions that
//! this node made as the leader of an earlier term are withdrawn first.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep_until};
use xmpp_base::debug;
use xmpp_base::runtime::ticks;
use xmpp_node_api::config::HIGHEST_STANZA_LIMIT;
use xmpp_node_api::status::NodeRole;

use super::times::PIPELINE_PERIOD;
use super::{Consensus, rpc};
use crate::peer::{Direction, LinkState, MAX_BODY_BYTES};
use crate::proposals::CHUNK_BYTES;

/// Commands in flight are resent if none was applied for this long, plus four round trips.
const STALL_TIMEOUT: Duration = Duration::from_millis(250);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// A command that nobody waits for is held back for so long, to share a chunk with others: a chunk
/// costs its syncs, whatever it holds.
const LINGER_TIME: Duration = Duration::from_millis(5);
/// How long a command that frees nothing that others need is held back. At 20 or more commands a
/// second, it needs no entry of its own.
const IDLE_LINGER_TIME: Duration = Duration::from_millis(50);

/// The log adds at most so many bytes to a stanza: escaped addresses, domain, language, header.
const GROWTH_BYTES: usize = 32 * 1024;
/// The longest chunk: one that a stream fills up and then completes with its largest stanza.
pub(super) const MAX_CHUNK_BYTES: usize = 2 * CHUNK_BYTES + HIGHEST_STANZA_LIMIT + GROWTH_BYTES;
// A chunk that does not fit into a frame would be sent again for ever.
const _: () = assert!(MAX_CHUNK_BYTES <= MAX_BODY_BYTES);

/// Sends commands, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut leadership = consensus.leadership.subscribe();
    let mut events = consensus.peers.events();
    let mut tick = ticks::every(CHECK_INTERVAL);
    let mut applied = 0;
    let mut last_progress = Instant::now();
    let mut pipeline = ticks::every(PIPELINE_PERIOD);
    let mut linger: Option<Instant> = None;
    let mut known = *leadership.borrow();

    loop {
        let current = *leadership.borrow_and_update();
        if current != known {
            // Decisions by a leader's clock and links are valid only in its term. The chunks that
            // it had gathered will be sent to its successor by their nodes.
            if known.role == NodeRole::Leader && !consensus.leads_in(known.term) {
                consensus.proposals.end_term();
                consensus.proposer.clear();
            }

            // The former leader may have dropped anything that is not applied yet. Resending is
            // harmless, because `apply` skips what it has seen.
            consensus.proposals.rewind();
            known = current;
        }

        let leader = current.leader;

        // Idle time is no stall, so the wait counts from the first command in flight.
        if !consensus.proposals.is_in_flight() {
            last_progress = Instant::now();
        }
        let linger_expired = linger.is_some_and(|until| until <= Instant::now());
        // This run must not appear in the log before its membership is confirmed: see
        // `membership_check`.
        if let Some(leader) = leader
            && consensus.is_confirmed_member()
        {
            send(&consensus, leader, linger_expired).await;
        }

        // Further commands can shorten a running linger, but never extend it.
        linger = consensus.proposals.has_only_lazy().then(|| {
            let until = Instant::now()
                + if consensus.proposals.has_only_idle() {
                    IDLE_LINGER_TIME
                } else {
                    LINGER_TIME
                };
            linger
                .filter(|_| !linger_expired)
                .map_or(until, |earlier| earlier.min(until))
        });

        let is_distant = consensus.contact.round_trip() >= PIPELINE_PERIOD;
        tokio::select! {
            () = consensus.proposals.changed() => {}
            // A chunk takes two round trips: one to the leader, and one from there to a quorum.
            _ = pipeline.tick(), if is_distant && consensus.proposals.is_in_flight() => {
                consensus.proposals.pipeline(2 * consensus.times().pipeline());
            }
            () = sleep_until(linger.unwrap_or(last_progress)), if linger.is_some() => {}
            changed = leadership.changed() => if changed.is_err() {
                return;
            },
            event = events.recv() => {
                // The transport never resends, so what was queued on the old connection is gone.
                let reconnected = event.as_ref().is_ok_and(|event| {
                    Some(event.peer) == leader
                        && event.direction == Direction::Outgoing
                        && matches!(event.state, LinkState::Up { .. })
                });
                // After an error, the missed events may include a reconnection.
                if reconnected || event.is_err() {
                    consensus.proposals.rewind();
                }
            }
            // A chunk can also vanish without any event, as when the leader's queue is full. Only
            // the lack of progress shows that.
            _ = tick.tick(), if consensus.proposals.waiting().0 > 0 => {
                let now_applied = consensus.applied.last_request();
                if now_applied != applied || !consensus.proposals.is_in_flight() {
                    applied = now_applied;
                    last_progress = Instant::now();
                } else if last_progress.elapsed() >= consensus.times().scaled_timeout(STALL_TIMEOUT) {
                    debug!("proposals were not applied in time; resending them");
                    consensus.proposals.rewind();
                    last_progress = Instant::now();
                }
            }
        }
    }
}

async fn send(consensus: &Consensus, leader: u64, lazy: bool) {
    if leader == consensus.local.id {
        while let Some(chunk) = consensus.proposals.next_chunk(lazy) {
            consensus.proposer.push(chunk.pieces);
        }
        return;
    }

    let Some(link) = consensus.peers.link(leader) else {
        return;
    };
    while link.is_connected()
        && let Some(chunk) = consensus.proposals.next_chunk(lazy)
    {
        if link.send(rpc::CHUNK, chunk.pieces).await.is_err() {
            // The chunk is sent again on the next connection, whose beginning is an event.
            return;
        }
    }
}
