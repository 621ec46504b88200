//! Tests whether the links of a successor can carry the log.
//!
//! Only the leader's links carry entries. So if all links are too narrow, the leader alone has long
//! round trips, and any successor would get them too. A successor must therefore send a second of
//! the log's traffic to a majority, [`HEADROOM_FACTOR`] times as fast as the log grows.
//!
//! Likewise, if all links lose packets, the busy ones of the leader stall first. So those of the
//! successor must also make [`EXCHANGES`] round trips without a stall.
//!
//! Bounds: [`MAX_BYTES`] and [`EXCHANGES`] requests to each voter.

use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::Instant;

use super::SECOND;
use crate::consensus::{Consensus, rpc};
use crate::peer::{Link, STALL_THRESHOLD};

/// A leader sends each entry at least twice over the link of its host.
const HEADROOM_FACTOR: u32 = 3;
const MAX_BYTES: u32 = 512 * 1024;
/// The round trips in which an idle connection of TCP can send that much.
const SLOW_START_ROUND_TRIPS: u32 = 6;
/// A short link that loses 5 % of its packets passes so many in less than 1 of 100 tests.
const EXCHANGES: u32 = 50;
/// A distant link makes only the exchanges that fit into this time, the padding included. The
/// result must reach a leader whose link flaps before that breaks again.
const EXCHANGE_TIME: Duration = Duration::from_millis(300);
/// How long the leader waits for the result, which is mostly the time in its own queue.
const TIMEOUT: Duration = Duration::from_secs(5);

/// By how many bytes the log has lately grown in a second.
#[derive(Debug, Default)]
pub(super) struct Traffic {
    last_index: Option<u64>,
    bytes: u64,
}

impl Traffic {
    /// Call it once a second.
    pub(super) fn measure(&mut self, consensus: &Consensus) {
        let last = consensus.log.last_log_id().map(|it| it.index);
        let before = std::mem::replace(&mut self.last_index, last).or(last);
        self.bytes = (3 * self.bytes + consensus.log.bytes_since(before)) / 4;
    }

    /// Whether a member passes the test.
    pub(super) async fn fits(&self, consensus: &Consensus, member: u64) -> bool {
        let Some(link) = consensus.peers.link(member) else {
            return false;
        };
        let bytes = u32::try_from(self.bytes).unwrap_or(u32::MAX);
        let answer = link.request(rpc::CAPACITY, vec![rpc::encode(&bytes)], TIMEOUT);
        answer
            .await
            .is_ok_and(|it| rpc::decode("capacity", &it) == Ok(true))
    }
}

/// Makes the test for a leader, whose link gets none of its traffic.
pub(in crate::consensus) async fn answer(
    consensus: &Consensus,
    leader: u64,
    body: &[u8],
) -> Option<Bytes> {
    let bytes_per_second = rpc::decode::<u32>("traffic", body).ok()?.max(1);
    let bytes = bytes_per_second.min(MAX_BYTES);
    let time = SECOND * bytes / bytes_per_second / HEADROOM_FACTOR;
    let padding = Bytes::from(vec![0; bytes as usize]);

    let others = consensus.raft.voter_ids().filter(|id| *id != leader);
    let tests = others.map(async |id| {
        let round_trip = consensus.round_trip(id)?;
        let link = consensus.peers.link(id)?;
        let limit = time + SLOW_START_ROUND_TRIPS * round_trip;
        let answer = link.request(rpc::PADDING, vec![padding.clone()], limit);
        (answer.await.is_ok() && is_steady(&link, round_trip).await).then_some(id)
    });

    // A slow minority must not delay the answer, for which the leader waits only so long.
    let mut tests: FuturesUnordered<_> = tests.collect();
    let mut reached = vec![consensus.local.id];
    while !consensus.is_quorum(|id| reached.contains(&id)) {
        match tests.next().await {
            Some(passed) => reached.extend(passed),
            None => return Some(rpc::encode(&false)),
        }
    }
    Some(rpc::encode(&true))
}

/// Whether a link answers a series of requests without a stall.
async fn is_steady(link: &Link, round_trip: Duration) -> bool {
    let end = Instant::now() + EXCHANGE_TIME.saturating_sub(round_trip);
    let (mut shortest, mut longest) = (round_trip, Duration::ZERO);
    for _ in 0..EXCHANGES {
        let sent = Instant::now();
        if sent + round_trip > end {
            break;
        }

        let answer = link.request(rpc::PADDING, Vec::new(), 2 * round_trip + STALL_THRESHOLD);
        if answer.await.is_err() {
            return false;
        }

        let took = sent.elapsed();
        (shortest, longest) = (shortest.min(took), longest.max(took));
    }

    // Losses lengthen the usual round trip too, so only the shortest shows the distance.
    longest <= 2 * shortest + STALL_THRESHOLD
}
