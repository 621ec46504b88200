//! Sends the leader's heartbeats, notes their answers as its contact, and lets the
//! [times](super::times) follow the round trips.
//!
//! A node *rests* while it has a leader and its log does not grow. It then leaves out every second
//! heartbeat, and with it its other frequent work. No timeout changes, so it does so only if
//! [`BEATS_IN_TIMEOUT`] still fit into each. A leader ceases to rest as soon as a heartbeat has
//! found no quorum. The price: a leader that pauses while it rests is replaced up to one
//! `timing.heartbeat` sooner.
//!
//! A leader whose log grows leaves out the same heartbeats, but nothing else. Under steady traffic
//! they go only to the members outside the quickest majority, and each makes such a member sync the
//! entries that it has put off ([`super::log`]).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver as _;
use tokio::time::Instant;
use xmpp_base::runtime::ticks;

use super::{Consensus, Timing};

/// This many heartbeats at rest must fit into a lease, and into the silence after which a contact
/// is lost.
const BEATS_IN_TIMEOUT: u32 = 3;

/// Runs until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let Consensus { raft, contact, .. } = &*consensus;
    let period = consensus.timing.heartbeat;
    let overdue = at_rest(&consensus.timing, period) + period;
    let beat_period = at_rest(&consensus.timing, period);
    let mut last = None;
    let mut last_beat = None;

    loop {
        consensus.follow_round_trips();
        consensus.announce_return();

        let leads = consensus.leads_in(consensus.term());
        let answered = leads && consensus.quorum_is_fresh();
        if answered {
            contact.heard();
        }

        let is_led = contact.is_open()
            && consensus.leader().is_some()
            && contact.age() < overdue + contact.round_trip();
        let before = std::mem::replace(&mut last, consensus.log.last_log_id());
        let rests = is_led && before == last && (answered || !leads);
        consensus.rests.store(rests, Ordering::Relaxed);

        let beat = Some(ticks::last_before(Instant::now(), beat_period));
        let is_due = std::mem::replace(&mut last_beat, beat) != beat || !answered;
        if leads && is_due && raft.trigger().heartbeat().await.is_err() {
            return;
        }

        consensus.next_tick(period).await;
    }
}

/// What becomes of a period at rest. It doubles, unless it would then be longer than that of the
/// heartbeats.
fn at_rest(timing: &Timing, period: Duration) -> Duration {
    let fits = BEATS_IN_TIMEOUT * 2 * timing.heartbeat <= timing.silence.min(timing.election_max);
    if fits && period <= timing.heartbeat {
        2 * period
    } else {
        period
    }
}

impl Consensus {
    /// Whether a quorum has acknowledged this leader lately. A single voter is a quorum by itself,
    /// and sends no heartbeats.
    pub(super) fn quorum_is_fresh(&self) -> bool {
        self.quorum_was_fresh(Duration::ZERO)
    }

    /// Like [`Self::quorum_is_fresh`], as of the time `ago`.
    pub(super) fn quorum_was_fresh(&self, ago: Duration) -> bool {
        if self.voters().len() == 1 {
            return true;
        }
        // This is when the heartbeat was sent. Its answer took a round trip, and that of the next
        // one takes another.
        let acked = self.raft.data_metrics().borrow_watched().last_quorum_acked;
        let lately = self.timing.silence / 2 + 2 * self.contact.round_trip();
        acked.is_some_and(|acked| acked.elapsed() < lately + ago)
    }

    /// Waits until work with this period is due, which is less often at rest. Returns that time.
    pub async fn next_tick(&self, period: Duration) -> Instant {
        let period = if self.rests.load(Ordering::Relaxed) {
            at_rest(&self.timing, period)
        } else {
            period
        };
        let tick = ticks::next(period);
        let due = tick.deadline();
        tick.await;
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_grows_at_rest_only_if_it_stays_far_below_each_timeout() {
        let ms = Duration::from_millis;
        for (heartbeat, election_max, silence, period, expected) in [
            (50, 300, 300, 50, 100),
            (50, 299, 300, 50, 50),
            (50, 300, 299, 50, 50),
            (10, 100, 100, 10, 20),
            // The leader's timers would take their own period for a pause of the process.
            (10, 100, 100, 50, 50),
            (1000, 6000, 6000, 50, 100),
        ] {
            let timing = Timing {
                heartbeat: ms(heartbeat),
                election_min: ms(2 * heartbeat),
                election_max: ms(election_max),
                silence: ms(silence),
                ..Timing::usual()
            };
            assert_eq!(at_rest(&timing, ms(period)), ms(expected), "{timing:?}");
        }
    }
}
