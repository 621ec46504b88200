//! The timeouts in force: those of the configuration, plus what the measured round trips need.
//!
//! The configured times allow for disks and busy processors, and the network adds to them. So they
//! are lower bounds, and are in force as they stand where the round trip is negligible. Each node
//! follows its longest round trip to a voter.
//!
//! openraft's timeouts are fixed at its start. So it gets a [ceiling](Timing::ceiling) that it
//! never reaches in ordinary work, and [`super::election`], [`super::heartbeat`] and
//! [`super::network`] keep the time.

use std::time::Duration;

use super::{Consensus, Timing};

/// The ceiling of a configuration with a shorter grace.
const MIN_CEILING: Duration = Duration::from_secs(5);
/// No shorter wait is a stall, whatever the configuration: one slow sync can take most of it.
const MIN_STALL: Duration = Duration::from_secs(1);
/// The time for which a member is silent besides its pause: since its last ping, and until its
/// links are up again.
const RECONNECTION_TIME: Duration = Duration::from_millis(500);
/// While an entry or chunk is on a long way, a further one may follow so soon.
pub(super) const PIPELINE_PERIOD: Duration = Duration::from_millis(10);

/// The timeouts in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Times {
    /// The round trip that they follow.
    pub round_trip: Duration,
    /// The time between two heartbeats. A member gets the next one only when it has answered the
    /// last.
    pub heartbeat: Duration,
    /// The shortest election timeout.
    pub election_min: Duration,
    /// The longest; also the leader's lease.
    pub election_max: Duration,
    /// A node that was silent for so long loses the work that others can do.
    pub silence: Duration,
    /// A node whose commands wait for so long without progress is not ready, and a leader without
    /// a quorum steps down.
    pub stall: Duration,
    /// How long a node that is not ready keeps its streams.
    pub grace: Duration,
}

impl Timing {
    /// No timeout of openraft is longer.
    pub(super) fn ceiling(&self) -> Duration {
        self.quorum_grace.max(MIN_CEILING)
    }

    /// The longest round trip at which this configuration is sure to work.
    pub fn longest_round_trip(&self) -> Duration {
        self.ceiling() / 10
    }

    /// For how long a member may be silent before the last timeout for it ends, apart from the
    /// grace. Its links must stay open for so long, because their end starts a failover.
    pub fn tolerated_silence(&self) -> Duration {
        // The lease, and then an election timeout.
        self.silence.max(2 * self.election_max)
    }

    /// The times at this round trip. They follow it up to twice the longest one, which leaves space
    /// for its jitter.
    pub(super) fn at(&self, round_trip: Duration) -> Times {
        let round_trip = round_trip.min(2 * self.longest_round_trip());
        Times {
            round_trip,
            heartbeat: self.heartbeat.max(round_trip),
            election_min: self.election_min + round_trip,
            // Heartbeats are a round trip apart, and TCP needs another one to repeat a lost packet.
            election_max: self.election_max + 2 * round_trip,
            silence: self.silence + 2 * round_trip,
            stall: (4 * self.election_max).max(MIN_STALL) + 4 * round_trip,
            // An election, the first entry of its term and a read index.
            grace: self.quorum_grace + 10 * round_trip,
        }
    }
}

impl Times {
    /// How long to wait for something that takes so long at most where the network takes no time,
    /// and goes through the leader to a quorum and back.
    pub fn scaled_timeout(&self, nearby: Duration) -> Duration {
        nearby + 4 * self.round_trip
    }

    /// For how long a silent member keeps its sessions.
    pub(super) fn session_grace(&self) -> Duration {
        self.grace.max(self.silence) + RECONNECTION_TIME
    }

    /// How many further entries fill the way to a quorum and back.
    pub(super) fn pipeline(&self) -> usize {
        self.round_trip.div_duration_f32(PIPELINE_PERIOD) as usize
    }
}

impl Consensus {
    /// The timeouts in force.
    pub fn times(&self) -> Times {
        self.timing.at(self.contact.round_trip())
    }

    /// The usual round trip to a member, if it was ever reached.
    pub fn round_trip(&self, id: u64) -> Option<Duration> {
        Some(self.peers.link(id)?.round_trip()?.usual)
    }

    /// The longest round trip at which the configuration is sure to work. It grows with
    /// `timing.quorum_grace`.
    pub fn longest_round_trip(&self) -> Duration {
        self.timing.longest_round_trip()
    }

    /// Lets the times follow the latest measurements. A voter that is away counts with what was
    /// measured last, but not for long: it may have been slow because it was about to fail.
    pub(super) fn follow_round_trips(&self) {
        let to = |id| {
            let link = self.peers.link(id)?;
            let counts = link.last_heard()? < self.timing.ceiling();
            // Heartbeats come over the leader's link, where they wait behind its entries.
            let reported = self
                .reported_round_trip(id)
                .filter(|_| self.leader() == Some(id) && link.is_connected());
            counts.then_some(link.round_trip()?.long.max(reported.unwrap_or_default()))
        };
        let longest = self.raft.voter_ids().filter_map(to).max();
        let times = self.timing.at(longest.unwrap_or_default());
        self.contact.follow(times.round_trip, times.silence);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn configured_times_are_lower_bounds_and_no_time_reaches_the_ceiling() {
        let ms = Duration::from_millis;
        for (heartbeat, election_max, grace) in [(50, 300, 5000), (10, 100, 500), (300, 2000, 8000)]
        {
            let timing = Timing {
                heartbeat: ms(heartbeat),
                election_min: ms(2 * heartbeat),
                election_max: ms(election_max),
                silence: ms(3 * heartbeat),
                quorum_grace: ms(grace),
                ..Timing::usual()
            };
            let near = timing.at(Duration::ZERO);
            assert_eq!(
                [near.heartbeat, near.election_max, near.grace],
                [heartbeat, election_max, grace].map(ms)
            );
            assert_eq!(near.pipeline(), 0);
            assert!(timing.longest_round_trip() >= ms(500));
            for round_trip in [1, 40, 300, 60_000] {
                let far = timing.at(ms(round_trip));
                assert!(far.election_min < far.election_max, "{far:?}");
                assert!(far.silence > 2 * far.heartbeat, "{far:?}");
                assert!(far.election_max < timing.ceiling(), "{far:?}");
            }
        }
    }
}
