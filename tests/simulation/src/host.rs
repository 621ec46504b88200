//! A machine with one node: its directory, its clock, and its address.

use std::fs;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use xmpp_base::security::tls::Tls;
use xmpp_core::router::Level;
use xmpp_node::node::Node;
use xmpp_node::node::settings::{Listen, Settings};
use xmpp_node_api::config::{Clients, Limits, Timing};
use xmpp_node_api::status::{IncomingSnapshot, StoreStatus};
use xmpp_node_api::version::VERSION;
use xmpp_replication::consensus::handover::LeaderDuty;

use super::network::Network;
use super::store::StoreFaults;
use super::ways::Distances;
use super::{HERE, Here, NOW};

pub(super) const DOMAIN: &str = "example.test";
const PORT: u16 = 7222;

/// What all nodes have in common.
pub(super) struct Setup {
    pub(super) timing: Timing,
    pub(super) clients: Clients,
    /// Milliseconds for which each node runs in turn. All timeouts must be much longer.
    pub(super) pace: u64,
    /// How far the machines are apart at the start.
    pub(super) distances: Distances,
    /// The highest level that the first members support.
    pub(super) newest: Level,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            timing: Timing {
                raise_level_after: Duration::from_secs(2),
                ..Timing::default()
            },
            clients: Clients {
                plain: true,
                // All clients of a flood belong to one user.
                resources: 1000,
                ..Clients::default()
            },
            pace: 1,
            distances: Distances::default(),
            newest: Level::NEWEST,
        }
    }
}

/// See the module documentation.
pub(super) struct Host {
    pub(super) name: String,
    pub(super) domain: &'static str,
    pub(super) address: IpAddr,
    pub(super) region: usize,
    pub(super) dir: PathBuf,
    /// The version of its build.
    pub(super) version: &'static str,
    /// The highest level that its build supports.
    pub(super) newest: Level,
    pub(super) tls: Arc<Tls>,
    network: Arc<Network>,
    random: fastrand::Rng,
    running: Option<Running>,
    /// Milliseconds for which its process is stopped, and since when.
    pub(super) frozen: Option<(u64, u64)>,
    /// The milliseconds by which its time of day is ahead.
    pub(super) clock_offset: i64,
    /// The time until which the disk finishes nothing.
    pub(super) disk_stalls: u64,
    /// The milliseconds that each sync takes more than usual.
    pub(super) sync_time: u64,
    /// The milliseconds for which it has computed. Only a scenario raises them.
    pub(super) cpu_time: u64,
    /// Now and then a sync takes up to 200 ms.
    pub(super) has_slow_syncs: bool,
    /// The host's files may be damaged, so its node may refuse to start.
    pub(super) has_bad_disk: bool,
    pub(super) store: StoreFaults,
    /// The duties whose services it does not reach.
    pub(super) unreachable: Vec<LeaderDuty>,
    /// Until then, it need not serve although it runs: it is being removed, or there is a copy of
    /// its directory in use.
    pub(super) excused: u64,
}

/// A process.
struct Running {
    runtime: Runtime,
    here: Here,
    stop: CancellationToken,
    ended: Arc<Mutex<Option<anyhow::Result<()>>>>,
}

impl Host {
    pub(super) fn new(
        name: &str,
        address: IpAddr,
        dir: PathBuf,
        tls: Arc<Tls>,
        network: &Arc<Network>,
        random: fastrand::Rng,
    ) -> Self {
        Self {
            name: name.to_owned(),
            domain: DOMAIN,
            address,
            region: 0,
            dir,
            version: VERSION,
            newest: Level::NEWEST,
            tls,
            network: Arc::clone(network),
            random,
            running: None,
            frozen: None,
            clock_offset: 0,
            disk_stalls: 0,
            sync_time: 0,
            cpu_time: 0,
            has_slow_syncs: true,
            has_bad_disk: false,
            store: StoreFaults::default(),
            unreachable: Vec::new(),
            excused: 0,
        }
    }

    pub(super) fn is_up(&self) -> bool {
        self.running.is_some()
    }

    /// Whether the process runs, and was not asked to end.
    pub(super) fn stays_up(&self) -> bool {
        let stays = |running: &Running| !running.stop.is_cancelled();
        self.running.as_ref().is_some_and(stays)
    }

    /// `host:port` for other nodes.
    pub(super) fn peer(&self) -> SocketAddr {
        SocketAddr::new(self.address, PORT)
    }

    /// The node, if it runs and is not stopped.
    pub(super) fn node(&self) -> Option<&Arc<Node>> {
        let running = self.running.as_ref().filter(|_| self.frozen.is_none())?;
        running.here.node.as_ref()
    }

    /// Whether the node takes part as a voter, as far as it knows.
    pub(super) fn is_member(&self) -> bool {
        self.node()
            .is_some_and(|node| node.consensus.votes() && node.consensus.is_confirmed_member())
    }

    /// Whether the node says that it is ready.
    pub(super) fn is_ready(&self) -> bool {
        let (Some(node), Some(clock)) = (self.node(), self.handle()) else {
            return false;
        };
        let _its_time = clock.enter();
        node.readiness().is_ok()
    }

    /// The snapshot transfer that the node's status shows.
    pub(super) fn incoming_snapshot(&self) -> Option<IncomingSnapshot> {
        let clock = self.handle()?;
        let _its_time = clock.enter();
        self.node()?.status_without_digest().incoming_snapshot
    }

    /// The store, as the node's status shows it.
    pub(super) fn store_status(&self) -> Option<StoreStatus> {
        let clock = self.handle()?;
        let _its_time = clock.enter();
        self.node()?.streams.store.status()
    }

    /// Whether the node takes itself for the leader.
    pub(super) fn leads(&self) -> bool {
        self.node()
            .is_some_and(|node| node.consensus.leader() == Some(node.consensus.local.id))
    }

    /// Whether nothing is wrong with the machine itself, and its node is a voter that is meant to
    /// run.
    pub(super) fn is_sound(&self, now: u64) -> bool {
        self.stays_up()
            && self.node().is_some_and(|node| node.consensus.votes())
            && self.disk_stalls.max(self.excused) <= now
    }

    /// Starts the node's process.
    pub(super) fn start(&mut self, setup: &Setup, seeds: &[SocketAddr]) {
        self.network.lighten(self.address, self.region);
        let settings = self.settings(setup, seeds);

        let mut builder = Builder::new_current_thread();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(
            &self.random.u64(..).to_le_bytes(),
        ));
        let runtime = builder
            .enable_time()
            .start_paused(true)
            .build()
            .expect("a runtime");
        let started = runtime.block_on(async { Instant::now() });

        let stop = CancellationToken::new();
        let ended = Arc::new(Mutex::new(None));
        let result = Arc::clone(&ended);
        let shutdown = stop.clone();
        runtime.spawn(async move {
            let how = xmpp_node::run(settings, shutdown).await;
            *result.lock() = Some(how);
        });
        let here = Here {
            name: self.name.clone(),
            address: self.address,
            network: Arc::clone(&self.network),
            version: self.version,
            newest: self.newest,
            random: self.random.fork(),
            now: 0,
            clock_offset: 0,
            origin: started - Duration::from_millis(NOW.get() % 1000),
            disk_stalls: 0,
            sync_time: 0,
            cpu_time: 0,
            has_slow_syncs: true,
            store: self.store,
            unreachable: Vec::new(),
            node: None,
        };
        self.running = Some(Running {
            runtime,
            here,
            stop,
            ended,
        });
    }

    fn settings(&self, setup: &Setup, seeds: &[SocketAddr]) -> Settings {
        let peer = self.peer();
        let host = |address: &SocketAddr| address.to_string().parse().expect("host:port");
        Settings {
            name: self.name.clone(),
            dir: self.dir.clone(),
            store: Default::default(),
            domain: self.domain.to_owned(),
            listen: Listen {
                component: peer,
                also_at: Vec::new(),
                floating: Vec::new(),
                plain: None,
                servers: Vec::new(),
                peer,
                admin: None,
                socket: PathBuf::new(),
                metrics: None,
            },
            certified_bridges: false,
            federation: Default::default(),
            clients: setup.clients.clone(),
            advertise: host(&peer),
            cluster_id: None,
            seeds: seeds.iter().map(host).collect(),
            sealing_key: None,
            limits: Limits {
                snapshot_log_bytes: 64 * 1024,
                ..Limits::default()
            },
            size: Default::default(),
            timing: setup.timing.clone(),
            tls: Arc::clone(&self.tls),
            web: None,
            tokens: None,
            relays: Arc::default(),
            bridge_proxies: Vec::new(),
            file: Default::default(),
        }
    }

    /// Asks the process to end.
    pub(super) fn stop(&self) {
        if let Some(running) = &self.running {
            running.stop.cancel();
        }
    }

    /// Kills the process: its sockets close, and what it has not written is lost.
    pub(super) fn kill(&mut self) {
        self.frozen = None;
        if let Some(Running { runtime, here, .. }) = self.running.take() {
            HERE.set(Some(here));
            drop(runtime);
            // `HERE` logs while it is dropped, so it must not be borrowed then.
            drop(HERE.take());
        }
    }

    /// Commands that its node has sent, or was about to send, and that it does not know to be
    /// applied.
    pub(super) fn last_words(&self) -> Vec<Vec<Bytes>> {
        let (Some(node), Some(clock)) = (self.node(), self.handle()) else {
            return Vec::new();
        };
        let _its_time = clock.enter();
        let proposals = &node.streams.proposals;
        proposals.rewind();
        let chunks = std::iter::from_fn(|| proposals.next_chunk(true));
        chunks.map(|chunk| chunk.pieces).collect()
    }

    /// The machine loses its power.
    pub(super) fn lose_power(&mut self) {
        self.network.darken(self.address);
        self.kill();
    }

    /// The node's runtime, whose clock is the node's.
    pub(super) fn handle(&self) -> Option<Handle> {
        let running = self.running.as_ref()?;
        Some(running.runtime.handle().clone())
    }

    /// Runs a task on the node.
    pub(super) fn run(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(running) = &self.running {
            running.runtime.spawn(task);
        }
    }

    /// Runs the node for some milliseconds. Returns how it ended, if it did.
    pub(super) fn step(&mut self, now: u64, time: u64) -> Option<anyhow::Result<()>> {
        let mut jump = 0;
        if let Some((since, time)) = self.frozen {
            if now < since + time {
                return None;
            }
            jump = time;
            self.frozen = None;
        }
        self.within(now, |runtime| {
            runtime.block_on(async {
                if jump > 0 {
                    tokio::time::advance(Duration::from_millis(jump)).await;
                }
                sleep(Duration::from_millis(time)).await;
            });
        });
        let ended = self.running.as_ref()?.ended.lock().take();
        if ended.is_some() {
            self.kill();
        }
        ended
    }

    /// Does something as if it were a part of the node's process.
    pub(super) fn within<T>(&mut self, now: u64, work: impl FnOnce(&Runtime) -> T) -> Option<T> {
        let Running {
            runtime,
            mut here,
            stop,
            ended,
        } = self.running.take()?;
        here.now = now;
        here.version = self.version;
        here.clock_offset = self.clock_offset;
        here.disk_stalls = self.disk_stalls;
        here.sync_time = self.sync_time;
        here.cpu_time = self.cpu_time;
        here.has_slow_syncs = self.has_slow_syncs;
        here.store = self.store;
        here.unreachable.clone_from(&self.unreachable);
        HERE.set(Some(here));
        let done = work(&runtime);
        let here = HERE.take().expect("it was there before");
        self.running = Some(Running {
            runtime,
            here,
            stop,
            ended,
        });
        Some(done)
    }
}

/// Copies a directory as it is now.
pub(super) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for item in fs::read_dir(from)? {
        let item = item?;
        let target = to.join(item.file_name());
        if item.file_type()?.is_dir() {
            copy(&item.path(), &target)?;
        } else {
            fs::copy(item.path(), target)?;
        }
    }
    Ok(())
}
