//! How long the session of a client waits to be resumed (XEP-0198).
//!
//! A client cannot know that its node has lost power until its own ping fails, which takes some
//! clients five minutes. So with the default settings, a session waits for
//! [`SECONDS_AFTER_NODE_FAILURE`] if its node fails, and for the usual time if its stream ends on a
//! healthy node.
//!
//! A node that fails can propose nothing. So a session has the long time for as long as it has a
//! stream, and a healthy node sets the usual time just before it detaches the session. The time is
//! in the replicated state: it holds under every leader, and
//! whichever command reports the failure.
//!
//! Chat clients have the long time in both cases. If they have a push registration, it also lets
//! them [sleep] for days. Jitsi's participants have [`JITSI_TIMEOUT`] in both cases. jicofo and the
//! videobridges have it only after a node failure.
//!
//! Times that an administrator has set, or that a client was granted at its request, hold in both
//! cases. So does the time of bridges: `callbridge` notices within seconds, and those who send to a
//! bridge need their errors soon.

use std::time::Duration;

use xmpp_core::modules::sleep;
use xmpp_core::router::{Router, SessionId};
use xmpp_node_api::config::{Clients, Timing};

/// The seconds that a session waits after its node has failed.
const SECONDS_AFTER_NODE_FAILURE: u32 = sleep::DEFAULT_DETACH_SECONDS;
const LONG_TIMEOUT: Duration = Duration::from_secs(SECONDS_AFTER_NODE_FAILURE as u64 - 1);
/// With a longer time, participants who left while their node failed would stay in their
/// conferences.
const JITSI_TIMEOUT: Duration = Duration::from_secs(60);
/// The calls of a crashed videobridge are silent until its session ends. Jitsi's Prosody waits as
/// long.
const JITSI_PROGRAM_TIMEOUT: Duration = Duration::from_secs(15);

/// The times that this node gives to the sessions of clients, in seconds.
#[derive(Debug, Clone, Copy)]
pub struct DetachTimes {
    usual: Duration,
    /// Within a shorter time, no other node might take over.
    min: Duration,
    max: Duration,
    /// Whether the settings allow a longer time after a node failure.
    extends: bool,
    /// The longer time after a node failure.
    after_failure: u32,
}

impl DetachTimes {
    /// The times that these settings give.
    pub fn new(clients: &Clients, timing: &Timing) -> Self {
        let times = clients.timing(timing);
        let allows_long = clients
            .detach_timeout_max
            .is_none_or(|max| max >= LONG_TIMEOUT);
        Self {
            usual: times.detach,
            min: timing.quorum_grace,
            max: times.detach_max,
            extends: is_default(clients, timing) && allows_long,
            after_failure: SECONDS_AFTER_NODE_FAILURE,
        }
    }

    /// The times of chat clients.
    pub fn for_chat(clients: &Clients, timing: &Timing) -> Self {
        let mut times = Self::new(clients, timing);
        if is_default(clients, timing) {
            times.max = clients.detach_timeout_max.unwrap_or(LONG_TIMEOUT);
            times.usual = LONG_TIMEOUT.min(times.max);
        }
        times
    }

    /// The times of Jitsi's clients on a node with these times.
    pub fn for_jitsi(self) -> Self {
        if self.extends {
            Self {
                usual: JITSI_TIMEOUT,
                max: self.max.max(JITSI_TIMEOUT),
                extends: false,
                ..self
            }
        } else {
            self
        }
    }

    /// The times of jicofo and the videobridges on a node with these times.
    pub fn for_jitsi_programs(self) -> Self {
        if self.extends {
            Self {
                usual: JITSI_PROGRAM_TIMEOUT,
                max: self.max.max(JITSI_TIMEOUT),
                after_failure: JITSI_TIMEOUT.as_secs() as u32,
                ..self
            }
        } else {
            self
        }
    }

    /// The time of a client that asks for `asked`, if its stream ends on a healthy node.
    pub fn granted(&self, asked: Option<u32>) -> u32 {
        let asked = asked.map_or(self.usual, |asked| {
            Duration::from_secs(asked.into()).min(self.max)
        });
        let seconds = asked.max(self.min).as_millis().div_ceil(1000);
        match u32::try_from(seconds).unwrap_or(u32::MAX) {
            SECONDS_AFTER_NODE_FAILURE => SECONDS_AFTER_NODE_FAILURE - 1,
            seconds => seconds,
        }
    }

    /// The time of a session while it has a stream on this node. `had` is the time that it was
    /// granted, or that another node left it with; 0 if it began at a level without such times.
    pub fn attached(&self, had: u32) -> u32 {
        let had = self.detached(had);
        if self.extends && (had == 0 || had == self.granted(None)) {
            self.after_failure
        } else {
            had
        }
    }

    /// Like [`Self::attached`], for a session that may have got the short default before chat was
    /// enabled.
    pub fn resumed(&self, had: u32) -> u32 {
        if self.extends && u64::from(had) == Timing::default().detach_timeout.as_secs() {
            self.after_failure
        } else {
            self.attached(had)
        }
    }

    /// The time with which this node leaves a session. If `can_sleep` is set, the phone sleeps
    /// whatever time it has asked for.
    pub fn left(&self, attached: u32, can_sleep: bool) -> u32 {
        let is_long = self.extends && self.usual == LONG_TIMEOUT;
        if is_long && (can_sleep || attached == SECONDS_AFTER_NODE_FAILURE) {
            SECONDS_AFTER_NODE_FAILURE
        } else {
            self.detached(attached)
        }
    }

    /// The time of a session whose stream ends while this node is healthy. A client can rely on it,
    /// so `<enabled/>` announces it.
    pub fn detached(&self, attached: u32) -> u32 {
        if attached == SECONDS_AFTER_NODE_FAILURE || attached == self.after_failure {
            self.granted(None)
        } else {
            attached
        }
    }
}

fn is_default(clients: &Clients, timing: &Timing) -> bool {
    clients.detach_timeout.is_none() && timing.detach_timeout == Timing::default().detach_timeout
}

/// The `detached` sessions with the long time that may wait only for `timing.detach_timeout` from
/// now on.
///
/// Their clients may never return, and their queues must not take the space that connected peers
/// need. So once half of `limits.state_bytes` is used, and these queues hold more than is left, the
/// larger ones of them lose the long time.
pub(crate) fn too_large_to_wait(
    router: &Router,
    detached: &[(SessionId, u32)],
) -> Vec<(SessionId, u32)> {
    let used = router.queued_bytes();
    let free = router.limits().state_bytes.saturating_sub(used);
    if used <= free {
        return Vec::new();
    }
    let waiting = detached.iter().copied().filter_map(|key @ (id, _)| {
        let session = router.session(id)?;
        (session.detach_seconds == SECONDS_AFTER_NODE_FAILURE).then(|| (key, session.queue.cost()))
    });
    let waiting: Vec<_> = waiting.collect();
    let held: u64 = waiting.iter().map(|(_, bytes)| bytes).sum();
    if held <= free {
        return Vec::new();
    }
    let mean = held / waiting.len() as u64;
    let larger = waiting.into_iter().filter(|(_, bytes)| *bytes >= mean);
    larger.map(|(key, _)| key).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: u32 = SECONDS_AFTER_NODE_FAILURE;

    /// The times of a node with `timing.detach_timeout`, `clients.detach_timeout` and
    /// `clients.detach_timeout_max`.
    fn times(set: [Option<u64>; 3]) -> DetachTimes {
        times_by(DetachTimes::new, set)
    }

    fn times_by(new: fn(&Clients, &Timing) -> DetachTimes, set: [Option<u64>; 3]) -> DetachTimes {
        let [all, detach_timeout, detach_timeout_max] = set.map(|it| it.map(Duration::from_secs));
        let mut timing = Timing::default();
        timing.detach_timeout = all.unwrap_or(timing.detach_timeout);
        let clients = Clients {
            detach_timeout,
            detach_timeout_max,
            ..Clients::default()
        };
        new(&clients, &timing)
    }

    #[test]
    fn chat_clients_wait_ten_minutes_and_may_sleep_unless_a_time_is_configured() {
        for (set, asked, announced, left, with_push) in [
            ([None, None, None], None, 600, LONG, LONG),
            ([None, None, None], Some(9000), 600, LONG, LONG),
            ([None, None, None], Some(60), 60, 60, LONG),
            ([Some(20), None, None], None, 20, 20, 20),
            ([None, Some(30), None], None, 30, 30, 30),
            ([None, Some(600), None], None, 600, 600, 600),
            ([None, None, Some(45)], None, 45, 45, 45),
            ([None, None, Some(3600)], Some(1200), 1200, 1200, LONG),
        ] {
            let times = times_by(DetachTimes::for_chat, set);
            let attached = times.attached(times.granted(asked));
            let found = [false, true].map(|can_sleep| times.left(attached, can_sleep));
            assert_eq!(times.detached(attached), announced, "{set:?}, {asked:?}");
            assert_eq!(found, [left, with_push], "{set:?}, {asked:?}");
        }
        assert_eq!(times([None; 3]).left(LONG, true), 30, "without chat");
        assert_eq!(times_by(DetachTimes::for_chat, [None; 3]).resumed(30), LONG);
    }

    #[test]
    fn jitsi_waits_one_minute_also_after_a_node_failure_unless_a_time_is_configured() {
        for (set, asked, expected) in [
            ([None, None, None], None, 60),
            ([None, None, None], Some(300), 60),
            ([None, None, None], Some(10), 10),
            ([Some(20), None, None], None, 20),
            ([None, Some(90), None], None, 90),
        ] {
            let times = times(set).for_jitsi();
            let attached = times.attached(times.granted(asked));
            let found = [attached, times.left(attached, true)];
            assert_eq!(found, [expected; 2], "{set:?}, {asked:?}");
        }
        assert_eq!(times([None; 3]).for_jitsi().resumed(LONG), 60);
    }

    #[test]
    fn jitsi_programs_wait_15_s_unless_their_node_has_failed() {
        for (set, asked, healthy, failed) in [
            ([None, None, None], None, 15, 60),
            ([None, None, None], Some(300), 15, 60),
            ([None, None, None], Some(10), 10, 10),
            ([Some(20), None, None], None, 20, 20),
            ([None, Some(60), None], None, 60, 60),
        ] {
            let times = times(set).for_jitsi_programs();
            let attached = times.attached(times.granted(asked));
            let found = (times.left(attached, false), attached);
            assert_eq!(found, (healthy, failed), "{set:?}, {asked:?}");
        }

        let times = times([None; 3]).for_jitsi_programs();
        assert_eq!([15, 30, 60, LONG].map(|had| times.resumed(had)), [60; 4]);
    }

    #[test]
    fn only_the_default_time_is_longer_after_a_node_has_failed() {
        for (set, asked, healthy, failed) in [
            ([None, None, None], None, 30, LONG),
            ([None, None, None], Some(300), 30, LONG),
            ([None, None, None], Some(10), 10, 10),
            ([None, None, None], Some(0), 5, 5),
            ([Some(20), None, None], None, 20, 20),
            ([None, Some(30), None], None, 30, 30),
            ([None, Some(600), None], None, 600, 600),
            ([None, None, Some(45)], None, 30, 30),
            ([None, None, Some(45)], Some(300), 45, 45),
            ([None, None, Some(3600)], None, 30, LONG),
            ([None, None, Some(3600)], Some(1200), 1200, 1200),
            ([None, None, Some(3600)], Some(LONG), 600, 600),
        ] {
            let times = times(set);
            let attached = times.attached(times.granted(asked));
            let found = (times.detached(attached), attached);
            assert_eq!(found, (healthy, failed), "{set:?}, asked for {asked:?}");
        }
    }

    #[test]
    fn a_resumed_session_gets_the_long_time_only_if_its_new_node_gives_it() {
        let had = [0, 10, 30, 600, LONG];
        let on = |set| had.map(|had| times(set).attached(had));
        assert_eq!(on([None, None, None]), [LONG, 10, LONG, 600, LONG]);
        assert_eq!(on([None, Some(60), None]), [0, 10, 30, 600, 60]);
    }
}
