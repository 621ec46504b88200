//! Makes sure that this node's state is up to date: asks the leader for a read index, and waits
//! until the state has reached it.
//!
//! A read index is the index of an entry that was committed when the leader answered, after a
//! quorum confirmed that it still leads. Two things need it: the gate of
//! [`crate::leader_contact`], and streams that must know what was accepted
//! a moment ago
//! ([`LeaderContact::caught_up`](crate::leader_contact::LeaderContact::caught_up)).
//! There is one request at a time, however many wait for it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::ReadPolicy;
use tokio::time::{Instant, sleep, timeout};

use super::{Consensus, rpc};

/// Pause after an attempt that failed, unless the leader changes.
const RETRY_DELAY: Duration = Duration::from_millis(20);
/// How long a leader may take to answer, besides the way.
const TIMEOUT: Duration = Duration::from_millis(250);

/// Asks for read indexes whenever the gate is closed or a stream waits, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let contact = &consensus.contact;
    let mut gate = contact.watch();
    let mut leadership = consensus.leadership();
    loop {
        let unfinished = !contact.is_open() || contact.waiting().is_some();
        // The senders live as long as this does.
        tokio::select! {
            () = sleep(RETRY_DELAY), if unfinished => {}
            () = contact.wanted() => {}
            // `heartbeat` checks the gate, and that check closes it if the contact is too old.
            _ = gate.changed() => {}
            _ = leadership.changed() => {}
        }

        let closed = !contact.is_open();
        let waiting = contact.waiting();
        if !closed && waiting.is_none() {
            continue;
        }

        let asked = Instant::now();
        let done = tokio::select! {
            done = read_index_applied(&consensus) => done,
            // The former leader may never answer.
            _ = leadership.changed() => {
                leadership.mark_changed();
                None
            }
        };

        if done.is_some() {
            if let Some(waiting) = waiting {
                contact.catch_up(waiting);
            }
            if closed {
                contact.confirm(asked);
                consensus.applied.wake_all();
            }
        }
    }
}

async fn read_index_applied(consensus: &Consensus) -> Option<()> {
    let leader = consensus.leader()?;
    let times = consensus.times();
    // A state that differs is not up to date, whatever its index is.
    consensus.divergence().is_none().then_some(())?;
    let index = if leader == consensus.local.id {
        read_index(consensus).await?
    } else {
        let answer = consensus
            .peers
            .link(leader)?
            .request(rpc::READ_INDEX, Vec::new(), times.scaled_timeout(TIMEOUT))
            .await
            .ok()?;
        rpc::decode::<u64>("read index", &answer).ok()?
    };
    let mut applied = consensus.applied.index();
    let reached = applied.wait_for(|applied| *applied >= index);
    timeout(times.stall, reached).await.ok()?.ok()?;
    Some(())
}

/// The read index of this node, once a quorum has confirmed that it still leads.
pub(super) async fn read_index(consensus: &Consensus) -> Option<u64> {
    let confirmed = consensus.raft.get_read_log_id(ReadPolicy::ReadIndex);
    let time_limit = consensus.times().scaled_timeout(TIMEOUT);
    let (read, _) = timeout(time_limit, confirmed).await.ok()?.ok()?;
    Some(read.index())
}

/// Answers a follower with a read index; with nothing if this node does not lead.
pub(super) async fn answer(consensus: &Consensus, follower: u64) -> Option<Bytes> {
    let index = read_index(consensus).await?;
    consensus
        .applied
        .commit_interest()
        .raise(Some(follower), index);
    Some(rpc::encode(&index))
}
