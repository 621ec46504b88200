//! Runs one demo: starts cluster and traffic, causes faults, and checks the delivery log at the
//! end.

mod ending;
mod showing;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};
use xmpp_node_api::status::{BridgeState, NodeStatus};

use super::cluster::{Cluster, Plan};
use super::error::DemoError;
use super::faults::{ClusterState, Fault, Faults, RECOVERY_TIMEOUT, RESTART_DELAY, Step};
use super::report::Report;
use super::settled::{leader, settled};
use super::traffic::{Run, explain};
use super::view::View;
use xmpp_admin::text::cluster_status;

/// Options of a demo.
#[derive(Clone)]
pub struct Options {
    /// The cluster.
    pub plan: Plan,
    /// How long messages are sent; by default until the demo is stopped.
    pub duration: Option<Duration>,
    /// Messages a second in all, at least 1.
    pub rate: u32,
    /// Which node is killed.
    pub fault: Fault,
    /// Time between two faults.
    pub every: Duration,
    /// With [`Fault::Upgrade`]: the binary to which nodes are upgraded, and from which they go
    /// back to that of the plan.
    pub upgrade_to: Option<PathBuf>,
    /// Whether the cluster gets users and the services for chat.
    pub chat: bool,
}

/// The result of a demo.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The figures.
    pub report: Report,
    /// A description of each failure.
    pub complaints: Vec<String>,
}

/// Runs a demo until its time is over or `stop` is cancelled. Calls `claimed` once the cluster is
/// up, when files may be added to the directory.
///
/// # Errors
/// [`DemoError`] if the cluster does not start, a node crashes, or the cluster does not recover
/// from a fault.
pub async fn run(
    options: Options,
    view: &mut View,
    stop: &CancellationToken,
    claimed: impl FnOnce(&Path),
) -> Result<Outcome, DemoError> {
    let mut progress = |line: &str| view.say(line);
    let starting = Cluster::start(options.plan.clone(), &mut progress);
    let cluster = Arc::new(tokio::select! {
        started = starting => started?,
        () = stop.cancelled() => return Err(DemoError::Interrupted),
    });
    claimed(cluster.dir());
    let for_clients = match options.chat {
        true => super::chat::serve(&cluster).await?,
        false => String::new(),
    };
    let configs = options
        .plan
        .bridges
        .iter()
        .map(|name| cluster.bridge_config(name));
    let registering = Run::register(configs.collect(), REGISTER_TIMEOUT);
    let run = tokio::select! {
        registered = registering => registered?,
        () = stop.cancelled() => return Err(DemoError::Interrupted),
    };
    for (name, status) in run.names().iter().zip(run.statuses()) {
        view.say(&format!("{name} is {}", explain(&status)));
    }
    let mut scenario = Scenario::new(options, cluster, run);
    scenario.print_statuses(view).await;
    view.block(&for_clients);
    scenario.play(view, stop).await?;
    scenario.wind_up(view).await
}

/// A running demo.
struct Scenario {
    options: Options,
    cluster: Arc<Cluster>,
    run: Run,
    statuses: watch::Receiver<Vec<Option<NodeStatus>>>,
    _watching: DropGuard,
    faults: Faults,
    killed: u64,
    leading: Option<(u64, usize)>,
    leader_changes: u64,
    /// Whether someone else used the cluster.
    shared: bool,
    begin: Instant,
}

impl Scenario {
    fn new(options: Options, cluster: Arc<Cluster>, mut run: Run) -> Self {
        let (watching, statuses) = watch_statuses(&cluster);
        run.offer(options.rate);
        let nodes = cluster.sites().len();
        Self {
            faults: Faults::new(options.fault, options.every, nodes, Duration::ZERO),
            options,
            cluster,
            run,
            statuses,
            _watching: watching,
            killed: 0,
            leading: None,
            leader_changes: 0,
            shared: false,
            begin: Instant::now(),
        }
    }

    /// Runs traffic and faults until the time is over or `stop` is cancelled.
    async fn play(&mut self, view: &mut View, stop: &CancellationToken) -> Result<(), DemoError> {
        let upgrade = self.options.fault == Fault::Upgrade;
        let end = self.options.duration.filter(|_| !upgrade);
        let end = end.map(|duration| self.begin + duration);
        while !(upgrade && self.faults.over()) {
            self.observe(view).await?;
            view.show(&self.picture());
            let over = async {
                match end {
                    Some(end) => tokio::time::sleep_until(end).await,
                    None => std::future::pending().await,
                }
            };
            let cluster = Arc::clone(&self.cluster);
            tokio::select! {
                biased;
                () = over => break,
                () = stop.cancelled() => break,
                () = cluster.any_ended() => {}
                _ = self.statuses.changed() => {}
                () = sleep(TICK_INTERVAL) => {}
            }
        }
        Ok(())
    }

    /// Reports changes, and takes the due actions of the faults.
    async fn observe(&mut self, view: &mut View) -> Result<(), DemoError> {
        let statuses = self.statuses.borrow_and_update().clone();
        self.cluster.publish(&statuses)?;
        self.note_leader(&statuses, view);
        self.shared |= self.used_by_others(&statuses);
        let whole = settled(&statuses);
        loop {
            let ended = self.cluster.ended();
            let cluster_state = ClusterState {
                ended: &ended,
                whole: &whole,
                registered: self.run.all_registered(),
                draw: fastrand::usize(..),
            };
            let Some(step) = self.faults.step(self.begin.elapsed(), &cluster_state) else {
                return Ok(());
            };
            self.perform(step, whole.as_ref().ok().copied(), view)
                .await?;
            self.cluster.publish(&statuses)?;
        }
    }

    async fn perform(
        &mut self,
        step: Step,
        leader: Option<usize>,
        view: &mut View,
    ) -> Result<(), DemoError> {
        let name = |node: usize| self.cluster.sites()[node].name.clone();
        let at = self.begin.elapsed().as_secs_f64();
        match step {
            Step::Kill(node) => {
                let role = if leader == Some(node) {
                    "the leader"
                } else {
                    "a follower"
                };
                self.run.fault();
                let what = match &self.options.upgrade_to {
                    None => {
                        self.cluster.kill(node).await;
                        "is killed"
                    }
                    Some(newer) => {
                        let back = self.killed as usize / self.cluster.sites().len() % 2 == 1;
                        self.cluster.terminate(node, SHUTDOWN_TIMEOUT).await;
                        let older = &self.options.plan.binary;
                        self.cluster
                            .change_binary(node, if back { older } else { newer });
                        if back { "is downgraded" } else { "is upgraded" }
                    }
                };
                self.killed += 1;
                view.say(&format!("[{at:>5.1} s] {} {what}, {role}", name(node)));
            }
            Step::Ended(node) => {
                self.killed += 1;
                self.run.fault();
                let status = self.cluster.ended_from_outside(node)?;
                let name = name(node);
                let away = RESTART_DELAY.as_secs();
                view.say(&format!(
                    "[{at:>5.1} s] {name} was terminated externally ({status}), restarting in {away} s"
                ));
            }
            Step::Restart(node) => {
                self.cluster.start_node(node)?;
                view.say(&format!("[{at:>5.1} s] {} is restarted", name(node)));
            }
            Step::Recovered(node, after) => {
                let name = name(node);
                let ms = after.as_millis();
                view.say(&format!("[{at:>5.1} s] {name} has caught up after {ms} ms"));
            }
            Step::Stuck(node, reason) => {
                let tail = self.cluster.process(node).map(|process| process.tail());
                return Err(DemoError::Late {
                    what: format!(
                        "the cluster did not become healthy after the restart of {}",
                        name(node)
                    ),
                    seconds: RECOVERY_TIMEOUT.as_secs(),
                    reason,
                    tail: tail.unwrap_or_default(),
                });
            }
        }
        Ok(())
    }

    fn note_leader(&mut self, statuses: &[Option<NodeStatus>], view: &mut View) {
        let Some(now) = leader(statuses) else { return };
        if let Some(before) = self.leading {
            if now.0 <= before.0 {
                return;
            }
            self.leader_changes += 1;
            let at = self.begin.elapsed().as_secs_f64();
            let name = &self.cluster.sites()[now.1].name;
            view.say(&format!(
                "[{at:>5.1} s] {name} is the leader in term {}",
                now.0
            ));
        }
        self.leading = Some(now);
    }

    /// Whether someone uses the spare bridges, or is there without a password.
    fn used_by_others(&self, statuses: &[Option<NodeStatus>]) -> bool {
        let ours = &self.options.plan.bridges;
        let bridges = statuses.iter().flatten().flat_map(|status| &status.bridges);
        let used = bridges
            .filter(|bridge| !ours.contains(&bridge.name))
            .any(|bridge| bridge.state != BridgeState::Absent);
        let mut web_apps = statuses
            .iter()
            .flatten()
            .flat_map(|status| &status.web_apps);
        used || web_apps.any(|apps| apps.temporary_users > 0) || self.run.foreign() > 0
    }

    /// Prints the output of `xmpp cluster status` for every node.
    async fn print_statuses(&self, view: &mut View) {
        let statuses = self.cluster.statuses().await;
        for (site, status) in self.cluster.sites().iter().zip(statuses) {
            view.say(&format!(
                "\n$ xmpp --node {} cluster status",
                site.dir.display()
            ));
            match status {
                Some(status) => view.block(&cluster_status(&status)),
                None => view.say("(the node does not answer)"),
            }
        }
        view.say("");
    }
}

/// Polls the status of all nodes in a task that ends with the guard.
fn watch_statuses(cluster: &Arc<Cluster>) -> (DropGuard, watch::Receiver<Vec<Option<NodeStatus>>>) {
    let (sender, receiver) = watch::channel(vec![None; cluster.sites().len()]);
    let end = CancellationToken::new();
    let cluster = Arc::clone(cluster);
    let stop = end.clone();
    tokio::spawn(stop.run_until_cancelled_owned(async move {
        loop {
            let statuses = cluster.statuses().await;
            if sender.send(statuses).is_err() {
                return;
            }
            sleep(TICK_INTERVAL).await;
        }
    }));
    (end.drop_guard(), receiver)
}

/// Pause between two checks.
const TICK_INTERVAL: Duration = Duration::from_millis(100);

/// The longest time that nodes may take to stop; a little more than `timing.stop_timeout`.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(12);

/// The longest time that the bridges may take to register.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(30);
