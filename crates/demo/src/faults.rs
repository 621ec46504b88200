//! Decides when a node is killed, which one, and when it is started again. It knows no clock and no
//! process: callers pass the time and the state.
//!
//! ```text
//! whole ──every──► kill ──2 s──► restart ──► returning ──all caught up, all bridges registered──► whole
//!   ▲  someone else killed a node ─┘                │ not within 60 s: error
//!   └───────────────────────────────────────────────┘
//! ```
//! So no fault hits a cluster that has not recovered from the last one. A node that somebody else
//! killed is started again too.

use std::time::Duration;

use clap::ValueEnum;

/// Which node is killed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Fault {
    /// The leader.
    Leader,
    /// The followers in turn.
    Follower,
    /// A random node.
    Any,
    /// Every node in turn, [`ROUNDS`] times: each comes back with another build.
    #[value(skip)]
    Upgrade,
    /// No node is killed.
    #[default]
    None,
}

/// The next action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Kill this node. It will be restarted.
    Kill(usize),
    /// Report that this node ended without an order of the demo.
    Ended(usize),
    /// Restart this node.
    Restart(usize),
    /// Report that the cluster recovered, this long after the restart of this node.
    Recovered(usize, Duration),
    /// Report that the cluster did not recover in time after the restart of this node, and why.
    Stuck(usize, String),
}

/// The faults of one demo. All times are since a common start.
#[derive(Debug)]
pub struct Faults {
    kind: Fault,
    every: Duration,
    /// Earliest time of the next fault; none when there will be no more.
    next: Option<Duration>,
    /// Time of restart for each node that is down.
    down: Vec<Option<Duration>>,
    /// The last restarted node and the time of its restart, until the cluster has recovered.
    returning: Option<(usize, Duration)>,
    turn: usize,
}

/// The state of the deployment at one moment.
#[derive(Debug)]
pub struct ClusterState<'a> {
    /// Which processes have ended, by node.
    pub ended: &'a [bool],
    /// The leader if the cluster is whole, else what is missing, see [`super::settled`].
    pub whole: &'a Result<usize, String>,
    /// Whether all bridges are registered.
    pub registered: bool,
    /// A random number.
    pub draw: usize,
}

impl Faults {
    /// Plans faults for that many nodes. The first one comes `every` after `now`.
    pub fn new(kind: Fault, every: Duration, nodes: usize, now: Duration) -> Self {
        Self {
            kind,
            every,
            next: (kind != Fault::None).then_some(now + every),
            down: vec![None; nodes],
            returning: None,
            turn: 0,
        }
    }

    /// Plans no more faults. Nodes that are down are still restarted.
    pub fn cease(&mut self) {
        self.next = None;
    }

    /// Whether there will be no more faults, and no node is down or recovering.
    pub fn over(&self) -> bool {
        self.next.is_none() && self.is_healthy()
    }

    /// Whether no node is down or recovering.
    pub fn is_healthy(&self) -> bool {
        self.returning.is_none() && self.down.iter().all(Option::is_none)
    }

    /// The next action that is due. Callers repeat the call until it returns `None`.
    pub fn step(&mut self, now: Duration, cluster_state: &ClusterState<'_>) -> Option<Step> {
        for (node, ended) in cluster_state.ended.iter().enumerate() {
            if *ended && self.down[node].is_none() {
                self.down[node] = Some(now + RESTART_DELAY);
                self.postpone(now);
                return Some(Step::Ended(node));
            }
        }
        for (node, back) in self.down.iter_mut().enumerate() {
            if back.is_some_and(|back| back <= now) {
                *back = None;
                self.returning = Some((node, now));
                return Some(Step::Restart(node));
            }
        }
        if self.down.iter().any(Option::is_some) {
            return None;
        }
        let reason = match cluster_state.whole {
            Ok(_) if cluster_state.registered => None,
            Ok(_) => Some("not all bridges are registered".to_owned()),
            Err(reason) => Some(reason.clone()),
        };
        match (self.returning, reason) {
            (Some((node, since)), None) => {
                self.returning = None;
                Some(Step::Recovered(node, now.saturating_sub(since)))
            }
            (Some((node, since)), Some(reason)) if now.saturating_sub(since) > RECOVERY_TIMEOUT => {
                Some(Step::Stuck(node, reason))
            }
            (None, None) if self.next.is_some_and(|next| next <= now) => {
                let node = self.choose(*cluster_state.whole.as_ref().ok()?, cluster_state.draw)?;
                self.down[node] = Some(now + RESTART_DELAY);
                self.postpone(now);
                Some(Step::Kill(node))
            }
            _ => None,
        }
    }

    fn choose(&mut self, leader: usize, draw: usize) -> Option<usize> {
        let nodes = self.down.len();
        match self.kind {
            Fault::None => None,
            Fault::Leader => Some(leader),
            Fault::Any => Some(draw % nodes),
            Fault::Upgrade => {
                self.turn += 1;
                Some((self.turn - 1) % nodes)
            }
            Fault::Follower => {
                self.turn += 1;
                (self.turn..self.turn + nodes)
                    .map(|node| node % nodes)
                    .find(|node| *node != leader)
            }
        }
    }

    fn postpone(&mut self, now: Duration) {
        if self.kind == Fault::Upgrade && self.turn == ROUNDS * self.down.len() {
            self.cease();
        }
        if let Some(next) = &mut self.next {
            *next = now + self.every;
        }
    }
}

/// The rounds of an upgrade: the upgrade, the way back, and the upgrade again.
pub const ROUNDS: usize = 3;

/// Time from the end of a node to its restart.
pub const RESTART_DELAY: Duration = Duration::from_secs(2);

/// The longest time that the cluster may take to recover after a restart.
pub const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// Faults, and the state that they see.
    struct Play {
        faults: Faults,
        ended: [bool; 3],
        whole: Result<usize, String>,
        registered: bool,
    }

    impl Play {
        fn new(kind: Fault) -> Self {
            Self {
                faults: Faults::new(kind, s(10), 3, s(0)),
                ended: [false; 3],
                whole: Ok(0),
                registered: true,
            }
        }

        fn at(&mut self, now: Duration) -> Option<Step> {
            let cluster_state = ClusterState {
                ended: &self.ended,
                whole: &self.whole,
                registered: self.registered,
                draw: 5,
            };
            self.faults.step(now, &cluster_state)
        }
    }

    #[test]
    fn a_leader_is_killed_and_comes_back_after_two_seconds() {
        let mut play = Play::new(Fault::Leader);
        assert_eq!(play.at(s(9)), None);
        assert_eq!(play.at(s(10)), Some(Step::Kill(0)));
        play.ended[0] = true;
        assert_eq!(play.at(s(11)), None, "killed by us: not a surprise");
        assert!(!play.faults.is_healthy());
        assert_eq!(play.at(s(12)), Some(Step::Restart(0)));
        play.ended[0] = false;
        play.whole = Err("xmpp1 has not caught up".to_owned());
        assert_eq!(play.at(s(13)), None);
        play.whole = Ok(1);
        assert_eq!(play.at(s(14)), Some(Step::Recovered(0, s(2))));
        assert!(play.faults.is_healthy());
        assert_eq!(play.at(s(19)), None, "ten seconds from fault to fault");
        assert_eq!(play.at(s(20)), Some(Step::Kill(1)));
    }

    #[test]
    fn no_fault_comes_before_the_last_is_over() {
        let mut play = Play::new(Fault::Any);
        assert_eq!(play.at(s(10)), Some(Step::Kill(2)));
        assert_eq!(play.at(s(12)), Some(Step::Restart(2)));
        play.registered = false;
        assert_eq!(play.at(s(30)), None);
        play.registered = true;
        assert_eq!(play.at(s(31)), Some(Step::Recovered(2, s(19))));
        assert_eq!(play.at(s(31)), Some(Step::Kill(2)), "overdue");
    }

    #[test]
    fn followers_are_killed_in_turn_and_the_leader_never() {
        let mut faults = Faults::new(Fault::Follower, s(10), 3, s(0));
        let chosen: Vec<_> = (0..4).filter_map(|_| faults.choose(1, 0)).collect();
        assert!(!chosen.contains(&1), "{chosen:?}");
        assert!(chosen.contains(&0) && chosen.contains(&2), "{chosen:?}");
        let mut alone = Faults::new(Fault::Follower, s(10), 1, s(0));
        assert_eq!(alone.choose(0, 0), None, "there is none");
    }

    #[test]
    fn an_upgrade_takes_every_node_three_times_and_is_over_then() {
        let mut play = Play::new(Fault::Upgrade);
        let mut taken = Vec::new();
        for second in 0..200 {
            if let Some(Step::Kill(node)) = play.at(s(second)) {
                assert!(!play.faults.over());
                taken.push(node);
            }
        }
        assert_eq!(taken, [0, 1, 2, 0, 1, 2, 0, 1, 2]);
        assert!(play.faults.over());
    }

    #[test]
    fn a_node_killed_by_someone_else_comes_back_even_without_faults_of_ours() {
        let mut play = Play::new(Fault::None);
        assert_eq!(play.at(s(100)), None);
        play.ended[1] = true;
        assert_eq!(play.at(s(101)), Some(Step::Ended(1)));
        assert_eq!(play.at(s(101)), None);
        assert_eq!(play.at(s(103)), Some(Step::Restart(1)));
    }

    #[test]
    fn a_node_that_does_not_recover_is_told_with_the_reason() {
        let mut play = Play::new(Fault::Leader);
        play.at(s(10));
        play.at(s(12));
        play.whole = Err("xmpp1 has not caught up".to_owned());
        assert_eq!(play.at(s(72)), None);
        let stuck = Step::Stuck(0, "xmpp1 has not caught up".to_owned());
        assert_eq!(play.at(s(73)), Some(stuck));
    }

    #[test]
    fn when_faults_cease_what_is_down_still_comes_back() {
        let mut play = Play::new(Fault::Leader);
        assert_eq!(play.at(s(10)), Some(Step::Kill(0)));
        play.faults.cease();
        assert_eq!(play.at(s(12)), Some(Step::Restart(0)));
        assert_eq!(play.at(s(13)), Some(Step::Recovered(0, s(1))));
        assert_eq!(play.at(s(99)), None);
    }
}
