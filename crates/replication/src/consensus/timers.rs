//! Decisions that the leader makes by its clock, and proposes to the cluster: a session expires,
//! the holder of a name does not answer, a node is gone, rooms are told of further departures, a
//! module's deadline has come.
//!
//! `apply` has no clock, so time enters the replicated state only by these commands. A new leader
//! starts all timers anew, so no session expires because of an outage. There are as many timers as
//! sessions and members.
//!
//! A leader that is cut off takes everybody else for gone. So it proposes a decision only after a
//! quorum has confirmed that it still leads, and hands none to a later leader
//! ([`Proposals::bind_to_term`](crate::proposals::Proposals::bind_to_term)).

use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_base::info;
use xmpp_base::runtime::ticks;
use xmpp_base::system::HashMap;
use xmpp_core::modules::sleep::is_asleep;
use xmpp_core::router::{Command, SessionId};
use xmpp_node_api::status::{NodeId, NodeRole};

use super::Consensus;
use super::failure_detector::{CLOSED_TIMEOUT, FailureDetector, Verdict};
use super::read_index::read_index;
use crate::detach_times;
use crate::proposals::MAX_FAN_OUT;

/// How often the leader looks at its timers, half as often at rest. It also does so when a link or
/// the leader changes.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How often the leader looks at sessions that wait for a stream. There may be many, and they wait
/// for long.
const DETACHED_PERIOD: Duration = Duration::from_millis(100);
/// Each sleeping phone lengthens that period by this much, so that skipping them takes a negligible
/// part of it.
const TIME_PER_SLEEPER: Duration = Duration::from_micros(100);
/// Each other session that waits lengthens that period by this much: a member that fails can leave
/// tens of thousands.
const TIME_PER_AWAKE: Duration = Duration::from_micros(20);
/// The maximum by which they lengthen it.
const MAX_POSTPONED: Duration = Duration::from_secs(2);
/// How long the holder of a name may take to answer when another stream wants the name, plus four
/// round trips.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The state forgets a node that has not been a member for this long. Joining takes less time.
const STRAY_TIMEOUT: Duration = Duration::from_secs(5);
/// A proposal without effect is repeated after this time.
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Timers {
    /// By session, epoch and the time that the client asked for, in seconds.
    detached: HashMap<(SessionId, u32, u32), Instant>,
    /// When to check the detached sessions next.
    next_check: Option<Instant>,
    /// The number of the last request that ends a detached session.
    last_expire: u64,
    /// The number of the last request that tells rooms of departures.
    last_departures: u64,
    /// The number of the last request for the deadline of a module.
    last_tick: u64,
    contested: HashMap<(SessionId, u32, SessionId), Instant>,
    /// When a node that is no member is forgotten.
    strays: HashMap<u64, Instant>,
    detector: FailureDetector,
    /// When a node was last found silent or down.
    gone: HashMap<(u64, Verdict), Instant>,
    /// Decisions that a quorum has yet to confirm.
    decided: Vec<Command<'static>>,
}

/// Runs the timers while this node leads, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let mut timers = Timers::default();
    let mut last = Instant::now();
    let mut last_term = 0;
    let mut links = consensus.peers.events();
    let mut leadership = consensus.leadership();

    loop {
        let leads = leadership.borrow().role == NodeRole::Leader;
        let closing = timers.detector.is_undecided();
        // The senders live as long as this does.
        tokio::select! {
            _ = consensus.next_tick(CHECK_INTERVAL), if leads => {}
            () = sleep(CLOSED_TIMEOUT), if closing => {}
            _ = links.recv() => {}
            _ = leadership.changed() => {}
        }

        // If this process was paused, it has heard nobody, and cannot tell who is gone.
        let paused = leads && last.elapsed() > consensus.times().silence;
        last = Instant::now();
        let term = consensus.term();
        if std::mem::replace(&mut last_term, term) != term {
            timers = Timers::default();
        }
        if !consensus.leads_in(term) || paused || !consensus.contact.is_open() {
            timers.detector.interrupt();
            timers = Timers {
                detector: timers.detector,
                ..Timers::default()
            };
            continue;
        }

        timers.check_sessions(&consensus);
        timers.check_departures(&consensus);
        timers.check_deadline(&consensus);
        timers.check_strays(&consensus);
        timers.check_nodes(&consensus).await;

        // Unconfirmed decisions are dropped. Their timers fire again.
        if timers.propose(&consensus, term).await.is_none() {
            timers.decided.clear();
            timers.gone.clear();
        }
        last = Instant::now();
    }
}

impl Timers {
    fn check_sessions(&mut self, consensus: &Consensus) {
        let now = Instant::now();
        if self.next_check.is_none_or(|at| at <= now) {
            let period = DETACHED_PERIOD + self.expire(consensus, now);
            self.next_check = Some(ticks::last_before(now + period, CHECK_INTERVAL));
        }

        let contested: Vec<_> = consensus.applied.router().contested().collect();
        let probe = consensus.times().scaled_timeout(PROBE_TIMEOUT);
        for (session, epoch, newcomer) in due(&mut self.contested, &contested, now, |_| probe) {
            info!(
                ?session,
                "the existing stream did not respond; a new stream replaces it"
            );
            self.decided.push(Command::Evict {
                session,
                epoch,
                newcomer,
            });
        }
    }

    /// Ends sessions that were not resumed in time. Sleeping phones have deadlines in the
    /// replicated state instead. Returns the time by which the next check may be postponed.
    fn expire(&mut self, consensus: &Consensus, now: Instant) -> Duration {
        let mut sleepers = 0;
        let detached: Vec<_> = {
            let router = consensus.applied.router();
            let asked = |id| {
                router
                    .session(id)
                    .map_or(0, |session| session.detach_seconds)
            };
            let mut awake: Vec<_> = router.detached().collect();
            awake.retain(|(id, _)| {
                let is_asleep = is_asleep(&router, *id);
                sleepers += u32::from(is_asleep);
                !is_asleep
            });
            let detached = awake.iter().map(|&(id, epoch)| (id, epoch, asked(id)));
            // Sessions whose queues are too large to wait long get a second timer, with the usual
            // time.
            let large = detach_times::too_large_to_wait(&router, &awake).into_iter();
            detached
                .chain(large.map(|(id, epoch)| (id, epoch, 0)))
                .collect()
        };

        let wait = |(_, _, asked): &(SessionId, u32, u32)| match *asked {
            0 => consensus.timing.detach_timeout,
            asked => Duration::from_secs(asked.into()),
        };

        // All occupants of a large room may be due at once, and each departure is sent to each
        // occupant. So they expire a few at a time.
        let mut budget = if consensus.applied.last_request() < self.last_expire {
            0
        } else {
            MAX_FAN_OUT
        };
        let expired = due(&mut self.detached, &detached, now, wait);
        for &(session, epoch, seconds) in &expired {
            if budget == 0 {
                self.detached.insert((session, epoch, seconds), now);
                continue;
            }
            let router = consensus.applied.router();
            let found = router.session(session);
            budget =
                budget.saturating_sub(found.map_or(0, |it| router.fan_out_of_leaving(&it.name)));
            drop(router);
            info!(?session, "expires");
            self.decided.push(Command::Expire { session, epoch });
        }

        let awake = u32::try_from(detached.len()).unwrap_or(u32::MAX);
        if expired.is_empty() {
            MAX_POSTPONED.min(TIME_PER_SLEEPER * sleepers + TIME_PER_AWAKE * awake)
        } else {
            Duration::ZERO
        }
    }

    /// Lets rooms be told of departures that were put off, by one command at a time.
    fn check_departures(&mut self, consensus: &Consensus) {
        let deferred = consensus.applied.router().deferred_leaves();
        if deferred > 0
            && consensus.applied.last_request() >= self.last_departures
            && !has_failed(consensus, &Command::TellDepartures)
        {
            self.last_departures = consensus.proposals.propose(&Command::TellDepartures);
        }
    }

    /// Tells the modules what the clocks show, and that a time has come which one of them waits
    /// for.
    fn check_deadline(&mut self, consensus: &Consensus) {
        if consensus.applied.last_request() < self.last_tick {
            return;
        }

        let commands = consensus.due_tick();
        if commands.iter().any(|it| has_failed(consensus, it)) {
            return;
        }

        for command in &commands {
            self.last_tick = consensus.proposals.propose(command);
            // A later leader has other clocks, and a late reading could look like a jump.
            consensus.proposals.bind_to_term(self.last_tick);
        }
    }

    /// Forgets nodes that are no members, and gives their sessions up. A removal that was
    /// interrupted at its end leaves such a node behind.
    fn check_strays(&mut self, consensus: &Consensus) {
        let now = Instant::now();
        let members = consensus.members();
        let known: Vec<u64> = consensus.applied.router().nodes().collect();
        let strays: Vec<u64> = known
            .into_iter()
            .filter(|id| members.iter().all(|(member, _)| member != id))
            .collect();
        for node in due(&mut self.strays, &strays, now, |_| STRAY_TIMEOUT) {
            info!(node = %NodeId(node), "removing the state of a node that is no longer a member");
            self.decided.push(Command::ForgetNode { node });
        }
    }

    /// Reports the nodes that are silent or down.
    async fn check_nodes(&mut self, consensus: &Consensus) {
        let now = Instant::now();
        self.gone
            .retain(|_, proposed| now - *proposed < RETRY_DELAY);
        for (at, verdict) in self.detector.suspects(consensus, now) {
            let key = (at.node, verdict);
            if !self.gone.contains_key(&key) && self.detector.confirms(consensus, at.node).await {
                self.gone.insert(key, now);
                self.decided.push(verdict.command(at));
            }
        }
    }

    /// Proposes what was decided, if a quorum confirms that this node still leads in `term`. `None`
    /// if it does not.
    async fn propose(&mut self, consensus: &Consensus, term: u64) -> Option<()> {
        self.decided.retain(|it| !has_failed(consensus, it));
        if self.decided.is_empty() {
            return Some(());
        }

        read_index(consensus).await?;
        consensus.leads_in(term).then_some(())?;

        for command in self.decided.drain(..) {
            match command {
                // The node has come back meanwhile.
                Command::NodeDown { node, .. } | Command::NodeSilent { node, .. }
                    if consensus.hears(node) =>
                {
                    continue;
                }
                Command::NodeSilent { node, .. } => info!(
                    node = %NodeId(node),
                    "the node is silent; it keeps its sessions unless other streams claim them"
                ),
                Command::NodeDown { node, .. } => info!(
                    node = %NodeId(node),
                    "the node is unreachable; its sessions are detached until they reconnect"
                ),
                _ => {}
            }
            let request = consensus.proposals.propose(&command);
            consensus.proposals.bind_to_term(request);
            if matches!(command, Command::Expire { .. }) {
                self.last_expire = request;
            }
        }
        Some(())
    }
}

/// Whether the command would halt the cluster again; see [`crate::poison`].
fn has_failed(consensus: &Consensus, command: &Command<'_>) -> bool {
    let applied = &consensus.applied;
    applied.guard().has_failed(&applied.router(), command)
}

/// The keys that have been `present` for the time that `after` gives them. They are due again after
/// each [`RETRY_DELAY`]. `times` holds the next deadline of each key.
fn due<K: Copy + Eq + Hash>(
    times: &mut HashMap<K, Instant>,
    present: &[K],
    now: Instant,
    after: impl Fn(&K) -> Duration,
) -> Vec<K> {
    let known = std::mem::take(times);
    let mut due = Vec::new();
    for key in present {
        let mut time = known.get(key).copied().unwrap_or_else(|| now + after(key));
        if time <= now {
            due.push(*key);
            time = now + RETRY_DELAY;
        }
        times.insert(*key, time);
    }
    due
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::hash::Hasher;

    use super::*;

    const NONE: [u32; 0] = [];

    #[test]
    fn what_is_due_is_due_again_after_a_second() {
        let mut times = HashMap::default();
        let start = Instant::now();
        let mut due_at = |seconds, present: &[u32]| {
            let now = start + Duration::from_secs(seconds);
            due(&mut times, present, now, |_| Duration::from_secs(60))
        };
        assert_eq!(due_at(0, &[1, 2]), NONE);
        assert_eq!(due_at(59, &[1, 2]), NONE);
        assert_eq!(due_at(60, &[1, 2, 3]), [1, 2]);
        assert_eq!(due_at(60, &[1, 2, 3]), NONE);
        assert_eq!(due_at(61, &[1, 3]), [1], "its proposal had no effect");
        // The time of key 2 begins anew, since it was away.
        assert_eq!(due_at(62, &[2]), NONE);
    }

    thread_local! {
        static COMPARED: Cell<usize> = const { Cell::new(0) };
    }

    #[derive(Clone, Copy, Eq)]
    struct Key(u32);

    impl Hash for Key {
        fn hash<H: Hasher>(&self, state: &mut H) {
            self.0.hash(state);
        }
    }

    impl PartialEq for Key {
        fn eq(&self, other: &Self) -> bool {
            COMPARED.set(COMPARED.get() + 1);
            self.0 == other.0
        }
    }

    /// When a node with many clients is gone, all of its sessions wait at once, and the leader
    /// looks ten times a second.
    #[test]
    fn a_look_takes_time_linear_in_the_sessions() {
        let present: Vec<Key> = (0..2_000).map(Key).collect();
        let mut times = HashMap::default();
        let now = Instant::now();
        for _ in 0..2 {
            due(&mut times, &present, now, |_| PROBE_TIMEOUT);
        }
        assert!(COMPARED.get() < 10 * present.len(), "{}", COMPARED.get());
    }
}
