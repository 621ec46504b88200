//! A cluster of real processes for one test, with its own temporary directory and ports, and with
//! checks for the end of the test.
//!
//! Every wait ends with an observed state or after [`TIMEOUT`]. Nothing here measures speed.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use callbridge::{Bridge, Config as BridgeConfig, Receiver};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout};
use xmpp_demo::delivery_log::Totals;
use xmpp_demo::traffic::Run;
use xmpp_demo::{Cluster, DemoError, Plan, files, site};
use xmpp_node_api::admin::{Request, Response};
use xmpp_node_api::config::Config;
use xmpp_node_api::status::NodeStatus;

/// The timeout of every wait, twice as long as that of a node that waits for a quorum.
pub const TIMEOUT: Duration = Duration::from_secs(20);
/// The longest start of a cluster with its bridges, on a machine that is also compiling.
const START: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(20);

/// Limits the clusters that run at once in this process, since their nodes share few processors.
static ROOM: Semaphore = Semaphore::const_new(2);

/// A running cluster. Dropping it ends the nodes and removes the directory.
pub struct Lab {
    /// The cluster.
    pub cluster: Cluster,
    // Declared after the cluster, so that the directory is removed after the processes have ended.
    // `XMPP_TESTS_KEEP` keeps it.
    _dir: TempDir,
    _room: Option<SemaphorePermit<'static>>,
}

impl Lab {
    /// Starts three nodes with the bridges `cb1` to `cb3`, which each prefer another node, and
    /// `spare1` and `spare2`.
    ///
    /// # Errors
    /// If the binary `xmpp-node` was not built, or the cluster does not start.
    pub async fn start() -> Result<Self> {
        Self::tuned(|_| ()).await
    }

    /// Like [`start`](Self::start), with other settings.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub async fn tuned(tune: impl Fn(&mut Config) + Send + Sync + 'static) -> Result<Self> {
        Self::of(3, &["cb1", "cb2", "cb3"], tune).await
    }

    /// Starts that many nodes, with these bridges and the spare ones.
    ///
    /// # Errors
    /// As [`start`](Self::start).
    pub async fn of(
        nodes: u8,
        bridges: &[&str],
        tune: impl Fn(&mut Config) + Send + Sync + 'static,
    ) -> Result<Self> {
        let room = ROOM.acquire().await?;
        let binary = files::find_binary(None)
            .context("the tests run real nodes: `cargo build -p xmpp-node` first")?;
        let bridges = bridges.iter().map(|&name| name.to_owned()).collect();
        let lab = Self::of_build(&binary, nodes, bridges, tune).await?;
        Ok(Self {
            _room: Some(room),
            ..lab
        })
    }

    /// Like [`of`](Self::of), with this program, however many clusters run already.
    ///
    /// # Errors
    /// If the cluster does not start.
    pub async fn of_build(
        binary: &Path,
        nodes: u8,
        bridges: Vec<String>,
        tune: impl Fn(&mut Config) + Send + Sync + 'static,
    ) -> Result<Self> {
        Self::with_sections(binary, nodes, bridges, tune, |_| String::new()).await
    }

    /// Like [`of_build`](Self::of_build), with [`Plan::sections`].
    pub async fn with_sections(
        binary: &Path,
        nodes: u8,
        bridges: Vec<String>,
        tune: impl Fn(&mut Config) + Send + Sync + 'static,
        sections: fn(&site::Site) -> String,
    ) -> Result<Self> {
        let mut dir = tempfile::tempdir()?;
        dir.disable_cleanup(std::env::var_os("XMPP_TESTS_KEEP").is_some());
        let tune: Arc<dyn Fn(&mut Config) + Send + Sync> = Arc::new(tune);
        for attempt in 0.. {
            let plan = Plan {
                nodes,
                port_offset: site::free_offset(nodes)?,
                bridges: bridges.clone(),
                tune: Arc::clone(&tune),
                sections,
                ..Plan::new(dir.path().join(format!("c{attempt}")), binary.to_owned())
            };
            match Cluster::start(plan, &mut |_| ()).await {
                Ok(cluster) => {
                    return Ok(Self {
                        cluster,
                        _dir: dir,
                        _room: None,
                    });
                }
                // Another program has taken a port since the search.
                Err(DemoError::Port { .. }) if attempt < 3 => {}
                Err(error) => {
                    let directory = dir.keep();
                    return match error {
                        DemoError::Late { .. } => Err(error).context(MissedDeadline { directory }),
                        _ => Err(error).context(format!("see {}", directory.display())),
                    };
                }
            }
        }
        bail!("no attempt")
    }

    /// Starts traffic between these bridges, with `rate` messages per second in total. Returns
    /// after a delivery to every pair.
    ///
    /// # Errors
    /// If a bridge does not register, or no message arrives.
    pub async fn traffic(&self, names: &[&str], rate: u32) -> Result<Run> {
        let configs = names.iter().map(|name| self.cluster.bridge_config(name));
        self.traffic_of(configs.collect(), rate).await
    }

    /// Starts traffic between bridges that the caller has configured.
    ///
    /// # Errors
    /// As [`traffic`](Self::traffic).
    pub async fn traffic_of(&self, configs: Vec<BridgeConfig>, rate: u32) -> Result<Run> {
        let run = Run::start(configs, rate, START).await?;
        progress(&run, u64::from(rate / 10)).await?;
        Ok(run)
    }

    /// Starts a bridge and waits until it is registered.
    ///
    /// # Errors
    /// If it is not registered in time.
    pub async fn bridge(&self, name: &str) -> Result<(Bridge, Receiver)> {
        self.bridge_of(self.cluster.bridge_config(name)).await
    }

    /// Starts a bridge with the caller's configuration, and waits until it is registered.
    ///
    /// # Errors
    /// As [`bridge`](Self::bridge).
    pub async fn bridge_of(&self, config: BridgeConfig) -> Result<(Bridge, Receiver)> {
        let name = config.name.clone();
        let (bridge, receiver) = Bridge::start(config)?;
        let registered = timeout(TIMEOUT, bridge.registered()).await;
        registered.with_context(|| {
            let status = bridge.status().borrow().clone();
            let line = xmpp_demo::traffic::explain(&status);
            format!("{name} is not registered: {line}")
        })??;
        Ok((bridge, receiver))
    }

    /// Waits until the cluster is whole, and returns its leader.
    ///
    /// # Errors
    /// If the cluster is not whole after [`TIMEOUT`].
    pub async fn leader(&self) -> Result<usize> {
        Ok(self.cluster.whole(TIMEOUT).await?)
    }

    /// Waits until the cluster is whole, and returns a follower.
    ///
    /// # Errors
    /// As [`leader`](Self::leader).
    pub async fn follower(&self) -> Result<usize> {
        Ok((self.leader().await? + 1) % self.cluster.sites().len())
    }

    /// The status of a node.
    ///
    /// # Errors
    /// If it does not answer.
    pub async fn status(&self, node: usize) -> Result<NodeStatus> {
        match self.cluster.call(node, &Request::Status {}).await? {
            Response::Status(status) => Ok(*status),
            other => bail!("no status: {other:?}"),
        }
    }

    /// Ends the traffic and checks the result: every message was delivered once and in order, or
    /// answered by an error if `errors` allows it. All nodes must agree, and no stanza may be
    /// unaccounted or queued.
    ///
    /// # Errors
    /// A description of the failed check.
    pub async fn settle(&self, run: Run, errors: bool) -> Result<Totals> {
        let totals = run.drain(TIMEOUT).await;
        let open = run.open_numbers(20);
        let broken = totals.unaccounted + totals.duplicates + totals.out_of_order > 0;
        ensure!(!broken, "{totals:?}, open: {open:?}\n{}", self.tails());
        ensure!(errors || totals.errors == 0, "{totals:?}\n{}", self.tails());
        run.stop().await;
        drop(run);
        self.agree(|status| status.ledger.queued == 0).await?;
        Ok(totals)
    }

    /// Waits until the cluster is whole, all nodes have the same applied index, and each status
    /// satisfies `also`. Then checks that all digests are equal and no stanza is unaccounted.
    /// Returns the statuses.
    ///
    /// # Errors
    /// A description of the failed check.
    pub async fn agree(&self, also: impl Fn(&NodeStatus) -> bool) -> Result<Vec<NodeStatus>> {
        self.leader().await?;
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let statuses: Vec<_> = self
                .cluster
                .statuses()
                .await
                .into_iter()
                .flatten()
                .collect();
            let all = statuses.len() == self.cluster.sites().len();
            let first = statuses.first().context("no node answers")?;
            let level = all && statuses.iter().all(|one| one.applied == first.applied);
            if level && statuses.iter().all(&also) {
                for status in &statuses {
                    let name = &status.name;
                    ensure!(status.digest == first.digest, "the state of {name} differs");
                    ensure!(status.configuration_digest == first.configuration_digest);
                    ensure!(
                        status.ledger == first.ledger,
                        "the ledger of {name} differs"
                    );
                    ensure!(
                        status.ledger.unaccounted == 0,
                        "{name}: {:?}",
                        status.ledger
                    );
                }
                return Ok(statuses);
            }
            if Instant::now() >= deadline {
                let seen = statuses
                    .iter()
                    .map(|one| (&one.name, one.applied, one.ledger));
                bail!(
                    "the nodes do not come to rest: {:?}",
                    seen.collect::<Vec<_>>()
                );
            }
            sleep(POLL).await;
        }
    }

    /// The status of every node of a whole cluster.
    ///
    /// # Errors
    /// If one does not answer.
    pub async fn all(&self) -> Result<Vec<NodeStatus>> {
        self.leader().await?;
        let mut statuses = Vec::new();
        for node in 0..self.cluster.sites().len() {
            statuses.push(self.status(node).await?);
        }
        Ok(statuses)
    }

    /// The last lines of every node's log.
    pub fn tails(&self) -> String {
        let nodes = 0..self.cluster.sites().len();
        let tail = |node: usize| {
            let process = self.cluster.process(node)?;
            Some(format!(
                "{}:\n{}\n",
                self.cluster.sites()[node].name,
                process.tail()
            ))
        };
        nodes.filter_map(tail).collect()
    }

    /// The complete log of a node.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn log(&self, node: usize) -> Result<String> {
        Ok(std::fs::read_to_string(&self.cluster.sites()[node].log)?)
    }

    /// Requests a page of a node's metrics port, and returns status code and body.
    ///
    /// # Errors
    /// If it does not answer.
    pub async fn page(&self, node: usize, path: &str) -> Result<(u16, String)> {
        let exchange = async {
            let mut socket =
                TcpStream::connect(self.cluster.sites()[node].addresses.metrics).await?;
            let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            socket.write_all(request.as_bytes()).await?;
            let mut answer = String::new();
            socket.read_to_string(&mut answer).await?;
            let code = answer
                .split(' ')
                .nth(1)
                .context("no status line")?
                .parse()?;
            let body = answer.split_once("\r\n\r\n").map_or("", |(_, body)| body);
            anyhow::Ok((code, body.to_owned()))
        };
        timeout(TIMEOUT, exchange).await?
    }

    /// The value of a metric without labels.
    ///
    /// # Errors
    /// If there is no such metric.
    pub async fn metric(&self, node: usize, name: &str) -> Result<f64> {
        let (_, body) = self.page(node, "/metrics").await?;
        let line = body
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(line.with_context(|| format!("no metric {name}"))?.parse()?)
    }
}

/// A new cluster did not start in time, as can happen on a busy machine.
///
/// This is the only error after which `scripts/test/rust` repeats a test. Later waits never return
/// it: a test that ends there skips its final count, so a repetition could hide a lost message.
#[derive(Debug)]
pub struct MissedDeadline {
    /// The directory with the logs of the nodes.
    pub directory: PathBuf,
}

impl fmt::Display for MissedDeadline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The runner is another process, and recognises the error by the name of its type.
        write!(
            f,
            "MissedDeadline: the cluster did not start in time; see {}",
            self.directory.display()
        )
    }
}

/// Waits for that many more deliveries.
///
/// # Errors
/// If they take longer than [`TIMEOUT`].
pub async fn progress(run: &Run, more: u64) -> Result<()> {
    let wanted = run.totals().delivered + more;
    until("traffic flows", async || run.totals().delivered >= wanted)
        .await
        .with_context(|| format!("{:?}", run.totals()))
}

/// Waits until `is` returns true.
///
/// # Errors
/// If that takes longer than [`TIMEOUT`].
pub async fn until(what: &str, is: impl AsyncFn() -> bool) -> Result<()> {
    within(TIMEOUT, what, is).await
}

/// Like [`until`], with another timeout.
pub async fn within(time: Duration, what: &str, is: impl AsyncFn() -> bool) -> Result<()> {
    let deadline = Instant::now() + time;
    while !is().await {
        ensure!(Instant::now() < deadline, "not within {time:?}: {what}");
        sleep(POLL).await;
    }
    Ok(())
}
