//! Runs the measurements of `xmpp-bench-failover`. It kills and freezes nodes of a cluster of three
//! under load, and records for each fault the longest time without a delivery for each pair of
//! bridges.
//!
//! Six pairs of bridges cover all combinations of nodes. So each fault hits the node of three pairs
//! and spares the nodes of the three others:
//!
//! ```text
//! xmpp1–xmpp1   xmpp2–xmpp2   xmpp3–xmpp3   xmpp1–xmpp2   xmpp2–xmpp3   xmpp3–xmpp1
//! ```
//! The gap of a pair is the longer of its two directions. It lies between two deliveries, so it
//! includes the pace of the traffic: 12 ms per direction at 1000/s. A fault lasts until the node is
//! back, votes, has caught up, and every pair has deliveries. Then the bridges return to their home
//! nodes ([`callbridge::Bridge::reconnect`]), which does not count for the fault. The next fault
//! comes once each pair has deliveries there and each stream has lasted for [`STOOD`], since
//! bridges back off if they lose streams faster. Each of these waits has a timeout of [`TIMEOUT`].
//!
//! With a round trip, the nodes reach each other through [`Links`] from the start.

mod figures;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use callbridge::State;
use clap::ValueEnum;
use tokio::time::{Instant, sleep};
use xmpp_demo::audit::audit;
use xmpp_demo::delivery_log::Direction;
use xmpp_demo::traffic::Run;
use xmpp_tests::lab::{Lab, TIMEOUT, until};
use xmpp_tests::links::Links;

pub use self::figures::{Group, Report};
use self::figures::{Sample, Where};
use crate::report::milliseconds;

/// The faults to make.
#[derive(Debug, Clone)]
pub struct Plan {
    /// Kinds of faults, used in turn.
    pub kinds: Vec<Kind>,
    /// The round trip between the nodes; without one, they talk directly.
    pub round_trip: Option<Duration>,
    /// Number of faults of each kind.
    pub each: u32,
    /// Messages per second over all pairs.
    pub rate: u32,
    /// Duration of a freeze.
    pub freeze: Duration,
    /// No fault begins after this time.
    pub within: Duration,
}

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The leader is killed (SIGKILL).
    Leader,
    /// A follower is killed (SIGKILL), the two in turn.
    Follower,
    /// A node is frozen (SIGSTOP) and continued later (SIGCONT); the leader and followers in turn.
    Freeze,
    /// The leader falls silent (SIGSTOP) until all pairs are served without it.
    Silent,
}

/// The kinds of faults as the command line names them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Selection {
    /// The leader is killed.
    Leader,
    /// A follower is killed.
    Follower,
    /// A node is frozen, leader and followers in turn.
    Freeze,
    /// These three in turn.
    All,
    /// The leader is frozen until all bridges are served without it.
    Silent,
}

impl Selection {
    /// The selected kinds.
    pub fn kinds(self) -> Vec<Kind> {
        match self {
            Self::Leader => vec![Kind::Leader],
            Self::Follower => vec![Kind::Follower],
            Self::Freeze => vec![Kind::Freeze],
            Self::Silent => vec![Kind::Silent],
            Self::All => vec![Kind::Leader, Kind::Follower, Kind::Freeze],
        }
    }
}

/// Makes the faults. Calls `say` for each.
///
/// # Errors
/// If the cluster does not start, or does not recover from a fault.
pub async fn run(plan: &Plan, mut say: impl FnMut(&str)) -> Result<Report> {
    say("starting three nodes and twelve bridges");
    let begin = Instant::now();
    let stage = Stage::start(plan).await?;
    let latency = match plan.round_trip {
        Some(_) => Some(stage.latency().await),
        None => None,
    };
    let kinds = plan.kinds.iter().copied();
    let all = plan.each as usize * kinds.len();
    let mut samples = Vec::new();
    let mut made = 0;
    for round in 0..plan.each as usize {
        for kind in kinds.clone() {
            if begin.elapsed() >= plan.within {
                break;
            }
            let fault = stage.fault(kind, round, plan.freeze).await;
            let (victim, seen) = fault.with_context(|| stage.lab.tails())?;
            made += 1;
            let at = begin.elapsed().as_secs_f64();
            let name = &stage.lab.cluster.sites()[victim].name;
            let gaps = figures::line(&seen);
            say(&format!(
                "[{at:>6.1} s] {made:>3} of {all}: {name}, {kind}: {gaps}"
            ));
            samples.extend(seen);
        }
    }
    let mut report = stage.end(samples, plan).await?;
    if made < all {
        let limit = plan.within;
        report
            .complaints
            .push(format!("only {made} of {all} faults within {limit:?}"));
    }
    report.latency_ms = latency;
    report.faults = made;
    report.seconds = begin.elapsed().as_secs_f64();
    Ok(report)
}

impl std::fmt::Display for Kind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::Leader => "leader killed",
            Self::Follower => "follower killed",
            Self::Freeze => "node frozen",
            Self::Silent => "leader silent",
        })
    }
}

/// The cluster and its bridges.
struct Stage {
    lab: Lab,
    run: Run,
    _links: Links,
}

impl Stage {
    async fn start(plan: &Plan) -> Result<Self> {
        let names: Vec<String> = (1..=BRIDGES).map(|number| format!("cb{number}")).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let links = Links::default();
        let lab = match plan.round_trip {
            Some(round_trip) => {
                links.delay(round_trip);
                Lab::of(NODES, &names, links.tune()).await?
            }
            None => Lab::of(NODES, &names, |_| ()).await?,
        };
        let configs = names.iter().map(|name| lab.cluster.bridge_config(name));
        let mut partners = vec![Vec::new(); BRIDGES];
        for (one, other) in PAIRS {
            partners[one].push(other);
            partners[other].push(one);
        }
        let mut run = Run::between(configs.collect(), partners, TIMEOUT).await?;
        run.offer(plan.rate);
        let stage = Self {
            lab,
            run,
            _links: links,
        };
        stage.go_home().await?;
        Ok(stage)
    }

    /// Lets the traffic flow, and returns median and 99th percentile of its latency so far, in
    /// milliseconds.
    async fn latency(&self) -> [f64; 2] {
        sleep(UNDISTURBED).await;
        let totals = self.run.totals();
        [totals.latency_p50_us, totals.latency_p99_us]
            .map(|time| milliseconds(Duration::from_micros(time)))
    }

    /// Makes one fault and waits for the recovery. Returns the node and the gap of each pair.
    async fn fault(
        &self,
        kind: Kind,
        round: usize,
        freeze: Duration,
    ) -> Result<(usize, Vec<Sample>)> {
        let cluster = &self.lab.cluster;
        let leader = self.lab.leader().await?;
        let follower = (leader + 1 + round % 2) % usize::from(NODES);
        let victim = match kind {
            Kind::Leader | Kind::Silent => leader,
            Kind::Follower => follower,
            Kind::Freeze if round.is_multiple_of(2) => leader,
            Kind::Freeze => (leader + 1 + round / 2 % 2) % usize::from(NODES),
        };
        let at_home = self.homes();
        self.run.fault();
        match kind {
            Kind::Leader | Kind::Follower => {
                cluster.kill(victim).await;
                self.served().await?;
                cluster.start_node(victim)?;
            }
            Kind::Freeze => {
                cluster.stop(victim).await;
                sleep(freeze).await;
                cluster.cont(victim).await;
            }
            Kind::Silent => {
                cluster.stop(victim).await;
                self.served().await?;
                cluster.cont(victim).await;
            }
        }
        self.recovered(victim).await?;
        self.served().await?;
        self.run.over();
        let sample = |&(one, other): &(usize, usize)| {
            let gap = self.last_gap(one, other).max(self.last_gap(other, one));
            let hit = at_home[one] == Some(victim) || at_home[other] == Some(victim);
            let place = if hit { Where::On } else { Where::Elsewhere };
            Sample { kind, place, gap }
        };
        let samples = PAIRS.iter().map(sample).collect();
        self.go_home().await?;
        Ok((victim, samples))
    }

    /// Waits until the node votes and has caught up with the leader.
    async fn recovered(&self, node: usize) -> Result<()> {
        let leader = self.lab.leader().await?;
        let target = self.lab.status(leader).await?.committed;
        let caught_up = async || {
            let status = self.lab.status(node).await;
            status.is_ok_and(|status| status.applied >= target)
        };
        until("the node has caught up", caught_up).await?;
        let statuses: Vec<_> = self.lab.cluster.statuses().await;
        for one in statuses.iter().flatten() {
            for other in statuses.iter().flatten() {
                let differ = one.applied == other.applied && one.digest != other.digest;
                ensure!(!differ, "{} and {} differ", one.name, other.name);
            }
        }
        Ok(())
    }

    /// Waits for a new delivery in both directions of every pair.
    async fn served(&self) -> Result<()> {
        let before = self.run.delivered();
        let all = async || {
            let now = self.run.delivered();
            before.iter().zip(now).all(|(before, now)| now > *before)
        };
        until("every pair is served", all).await
    }

    /// Makes every bridge return to its home node, and waits until all are there and all pairs have
    /// deliveries.
    async fn go_home(&self) -> Result<()> {
        let home = async || {
            let mut all = true;
            for (bridge, node) in self.homes().into_iter().enumerate() {
                if node == Some(bridge % usize::from(NODES)) {
                    continue;
                }
                all = false;
                // A bridge that is still connecting is asked later.
                if node.is_some() {
                    self.run.bridges()[bridge].reconnect();
                }
            }
            all
        };
        until("all bridges are at home", home).await?;
        let stand = async || {
            let statuses = self.run.statuses();
            let mut stood = statuses.iter().map(|status| status.since.elapsed());
            stood.all(|stood| stood.is_ok_and(|stood| stood > STOOD))
        };
        until("all streams have stood", stand).await?;
        self.served().await
    }

    /// The present node of each bridge.
    fn homes(&self) -> Vec<Option<usize>> {
        let sites = self.lab.cluster.sites();
        let home = |status: &callbridge::Status| {
            let server = status.server.as_ref()?;
            let registered = status.state == State::Registered;
            let node = sites
                .iter()
                .position(|site| site.addresses.component == server.address);
            node.filter(|_| registered)
        };
        self.run.statuses().iter().map(home).collect()
    }

    fn last_gap(&self, from: usize, to: usize) -> Duration {
        let gaps = self.run.gaps(Direction { from, to });
        gaps.last().copied().unwrap_or_default()
    }

    /// Waits for the open messages, and compares the bridges' delivery log with the nodes' ledgers.
    async fn end(self, samples: Vec<Sample>, plan: &Plan) -> Result<Report> {
        let totals = self.run.drain(TIMEOUT).await;
        let mut complaints = totals.complaints();
        let open = self.run.open_numbers(20);
        if !open.is_empty() {
            complaints.push(format!("not accounted for: {}", open.join(" ")));
        }
        complaints.extend(audit(&self.lab.cluster, &self.run, &totals, |_| false).await);
        if let Err(error) = self.lab.settle(self.run, false).await {
            complaints.push(format!("{error:#}"));
        }
        Ok(Report::new(&samples, &totals, plan, complaints))
    }
}

/// A bridge retries at once only if its last stream lasted longer than a second.
pub(crate) const STOOD: Duration = Duration::from_millis(1100);

/// How long the latency is measured.
const UNDISTURBED: Duration = Duration::from_secs(5);

const NODES: u8 = 3;

const BRIDGES: usize = 12;

/// Pairs of bridge numbers. The home node of bridge `n` is `n % 3`, see [`xmpp_demo::dns`].
const PAIRS: [(usize, usize); 6] = [(0, 3), (1, 4), (2, 5), (6, 7), (10, 8), (11, 9)];
