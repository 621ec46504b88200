//! A node as a whole: builds its parts, starts their tasks, and stops them.
//!
//! - A node without a cluster waits until it is initialised, or asks its seeds to take it in.
//! - A member takes part in votes once a quorum confirms its id.
//! - A node that was removed deletes its state, and is a new, empty node.
//! - A member with an old copy of its directory takes no part, and joins again as a new member.
//! - A node whose cluster begins anew, from a backup or with this node alone, starts again in the same process.
//! - On a planned stop, a node hands leadership over, closes its streams so that their peers connect to other nodes,
//!   and closes its links in order, so that no other node takes it for dead.
//!
//! Length: the parts of a node, how they are built and how they start, side by side.

mod halted;
mod health;
mod membership;
mod overridden;
mod pages;
pub(crate) mod parts;
mod recovery;
pub mod settings;
mod shutdown;
pub mod status;
mod watching;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use arc_swap::ArcSwapOption;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tracing::{info, warn};
use xmpp_core::router::{Level, NodeRun};
use xmpp_core::stream::{Anonymous, Server};
use xmpp_node_api::status::{DIFFERS, NodeId, OUTDATED};
use xmpp_node_api::version::VERSION;
use xmpp_web::Site;

use crate::admin;
use crate::admin::requests::forwarding::Answers;
use crate::auth::domains::Domains;
use crate::auth::throttle::Throttle;
use crate::connection::{StreamContext, Welcome};
use crate::node::settings::Settings;
use crate::node::status::{Capacities, Since};
use crate::observability::events::Event;
use crate::observability::metrics::Metrics;
use crate::observability::refusals::Refusals;
use crate::ports::bosh::Bosh;
use crate::ports::listener;
use crate::ports::proxies::Proxies;
use crate::ports::upload::Files;
use crate::replication::applied_state::AppliedState;
use crate::replication::consensus::{Consensus, Lasting, Parts};
use crate::replication::detach_times::DetachTimes;
use crate::replication::leader_contact::LeaderContact;
use crate::replication::peer::{Hello, Peers};
use crate::replication::poison::{Guard, supervision};
use crate::replication::proposals::Proposals;
use crate::runtime::admission::Admission;
use crate::security::identity::{self, HALTED, Identity};
use crate::security::tls;
use crate::store::Store;
use crate::store::embedded::Embedded;
use membership::{Removed, adopt};
use parts::{
    PeerPort, admission_bounds, client_rates, local, peer_port, peer_settings, raise_file_limit,
    resources, stream_limits, throttle_policy, timing,
};

/// How often to look at quorum and readiness.
const WELCOME_PERIOD: Duration = Duration::from_millis(50);

/// A running node.
pub struct Node {
    pub(crate) settings: Arc<Settings>,
    pub(crate) consensus: Arc<Consensus>,
    pub(crate) streams: Arc<StreamContext>,
    pub(crate) peers: Peers,
    identity: Mutex<Option<Identity>>,
    pub(crate) started: Instant,
    pub(crate) draining: watch::Sender<bool>,
    pub(crate) since: Since,
    /// The configuration file as it was at the start, parsed when it is first needed.
    file_keys: OnceLock<Option<overridden::FileKeys>>,
    pub(crate) capacities: Capacities,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) admission: Arc<Admission>,
    joining: tokio::sync::Mutex<()>,
    /// One backup at a time.
    backups: Arc<tokio::sync::Mutex<()>>,
    /// Whether it asks its seeds to take it in if it belongs to no cluster.
    seeded: bool,
    stop: CancellationToken,
    removed: watch::Sender<Option<Removed>>,
    /// Whether its memory is outdated; see [`crate::replication::consensus::membership_check`].
    outdated: AtomicBool,
    site: OnceLock<Site>,
}

/// Runs a node until `shutdown`.
///
/// If its id was removed from the cluster, or its memory is outdated, it leaves a tombstone, deletes its log, and goes on
/// as a new, empty node. After a removal it asks its seeds to take it in only if it was removed while it was away.
/// Otherwise it waits for a request to join, or for the next start of the process.
///
/// # Errors
/// A port, file or certificate cannot be used at the start, or storage or consensus failed later.
pub async fn run(settings: Settings, shutdown: CancellationToken) -> anyhow::Result<()> {
    raise_file_limit(settings.limits.connections);
    let settings = Arc::new(settings);
    if let Some(fault) = supervision::inherited() {
        halted::run(&settings, fault, &shutdown).await?;
        if shutdown.is_cancelled() {
            return Ok(());
        }
    }
    let mut seeded = true;
    while let Some(removed) = live(Arc::clone(&settings), seeded, &shutdown).await? {
        seeded = removed != Removed::Running;
        removed.conclude(seeded, &settings).await?;
    }
    Ok(())
}

/// Runs a node until `shutdown`, or until it is no longer a member.
async fn live(
    settings: Arc<Settings>,
    seeded: bool,
    shutdown: &CancellationToken,
) -> anyhow::Result<Option<Removed>> {
    let node = Node::open(settings, seeded).await?;
    #[cfg(test)]
    crate::simulation::opened(&node);
    let tasks = TaskTracker::new();
    node.start(&tasks).await?;
    let mut removed = node.removed.subscribe();
    let ended = tokio::select! {
        () = shutdown.cancelled() => Ok(None),
        // The sender lives as long as the node.
        Ok(how) = removed.wait_for(Option::is_some) => Ok(how.clone()),
        fatal = node.consensus.failed() => Err(anyhow::anyhow!("fatal: {fatal}")),
    };
    match ended {
        Ok(None) => node.shut_down().await,
        // Commands that are still under way will not be decided here, so there is nothing to wait for.
        Ok(Some(_)) => node.send_elsewhere(),
        Err(_) => {}
    }
    node.stop.cancel();
    node.peers.shutdown().await;
    node.consensus.shutdown().await;
    tasks.close();
    let _ = timeout(node.settings.timing.stop_timeout, tasks.wait()).await;
    node.streams.store.close().await;
    if let Ok(Some(how)) = &ended {
        node.rescue(how)?;
        let identity = node
            .identity
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        match (how, identity) {
            // The directory belongs to whoever changes it next.
            (Removed::Recovery(_), identity) => drop(identity),
            (_, Some(identity)) => identity.bury()?,
            (_, None) => {}
        }
    }
    ended
}

impl Node {
    async fn open(settings: Arc<Settings>, seeded: bool) -> anyhow::Result<Arc<Self>> {
        let mut identity = Identity::open(&settings.dir)?;
        adopt(&settings, &mut identity)?;
        identity::remove(&settings.dir.join(HALTED))?;
        let sealing = Arc::new(ArcSwapOption::from(identity.sealing_key()?.map(Arc::new)));
        let at = NodeRun {
            node: identity.id(),
            run: identity.run(),
        };
        let hello = Hello {
            cluster_id: identity.cluster_id().map(str::to_owned),
            node_id: at.node,
            name: settings.name.clone(),
            run: at.run,
        };
        let peers = Peers::new(
            hello,
            Arc::new(PeerPort(Arc::clone(&settings.tls))),
            peer_settings(&settings),
        );
        let metrics = Arc::new(Metrics::new(&settings.limits, &settings.clients));
        let refusals = Arc::new(Refusals::default());
        let applied = AppliedState::new(at, Arc::clone(&metrics), Arc::clone(&refusals));
        let applied = applied.with_guard(Guard::open(&settings.dir)?);
        let (applied, proposals, contact) = (
            Arc::new(applied.with_windows(&settings.limits)),
            Arc::new(Proposals::new(at)),
            Arc::new(LeaderContact::new(settings.timing.silence)),
        );
        let local = local(at.node, &settings);
        let parts = Parts {
            applied: Arc::clone(&applied),
            proposals: Arc::clone(&proposals),
            contact: Arc::clone(&contact),
            sealing: Arc::clone(&sealing),
            metrics: Arc::clone(&metrics),
            member: identity.cluster_id().is_some(),
        };
        let consensus = Consensus::open(
            local,
            timing(&settings),
            &settings.dir,
            peers.clone(),
            parts,
        )
        .await?;
        let limits = stream_limits(&settings);
        let store = Store::new(
            Embedded::new(&settings, at.node),
            Arc::clone(&applied),
            Arc::clone(&proposals),
            Arc::clone(&consensus),
            peers.clone(),
            Arc::clone(&metrics),
            (Arc::clone(&contact), Arc::clone(&sealing)),
        );
        let streams = Arc::new(StreamContext {
            store,
            domains: Domains::new(&settings, Arc::clone(&sealing)),
            applied,
            proposals,
            contact,
            sealing,
            server: Server {
                domain: settings.domain.clone(),
                resume_seconds: settings.timing.detach_timeout.as_secs(),
                max_stanza_bytes: settings.limits.max_stanza_bytes,
                max_unauthenticated_bytes: limits.before_authentication().max_stanza_bytes,
                idle_seconds: settings.timing.idle_timeout.as_secs(),
                plain: settings.clients.plain,
                anonymous: Anonymous::Off,
                level: Level::default(),
                capabilities: String::new(),
            },
            limits,
            resources: resources(&settings),
            client_rates: client_rates(&settings),
            client_timing: settings.clients.timing(&settings.timing),
            detach_times: DetachTimes::new(&settings.clients, &settings.timing),
            certified_bridges: settings.certified_bridges,
            origins: settings.clients.websocket_origins.clone(),

            relays: Arc::clone(&settings.relays),
            turns: Arc::default(),
            welcome: watch::Sender::new(Welcome::Open),
            throttle: Mutex::new(Throttle::new(throttle_policy(&settings))),
            refusals,
            metrics: Arc::clone(&metrics),
        });
        info!(
            name = settings.name,
            id = %NodeId(at.node),
            run = at.run,
            version = VERSION,
            "node"
        );
        let admission = Admission::new(admission_bounds(&settings.limits));
        Ok(Arc::new(Self {
            settings,
            consensus,
            streams,
            peers,
            identity: Mutex::new(Some(identity)),
            started: Instant::now(),
            draining: watch::Sender::new(false),
            since: Since::default(),
            file_keys: OnceLock::new(),
            capacities: Capacities::default(),
            admission,
            metrics,
            joining: tokio::sync::Mutex::new(()),
            backups: Arc::default(),
            seeded,
            stop: CancellationToken::new(),
            removed: watch::Sender::new(None),
            outdated: AtomicBool::new(false),
            site: OnceLock::new(),
        }))
    }

    async fn start(self: &Arc<Self>, tasks: &TaskTracker) -> anyhow::Result<()> {
        // A simulated node has no port but the one for other nodes.
        let ports = match cfg!(test) {
            true => None,
            false => Some(self.ports()?),
        };
        let peer = peer_port(self.settings.listen.peer)?;
        let limits = &self.settings.limits;
        let bosh = Bosh::new(
            Arc::clone(&self.streams),
            self.peers.clone(),
            admission_bounds(limits),
            limits.handshake_timeout,
            tasks.clone(),
        );
        let (peers, service) = (
            self.peers.clone(),
            Arc::new(Answers {
                node: Arc::clone(self),
                bosh: Arc::clone(&bosh),
                consensus: self.consensus.service(),
            }),
        );
        tasks.spawn(async move { peers.serve(peer, service).await });
        self.consensus.run(tasks, &self.stop);
        if let Some(ports) = ports {
            self.serve(ports, bosh, tasks).await?;
        }
        self.spawn(tasks, |node| Arc::clone(&node.streams.store).run());
        self.spawn(tasks, Self::belong);
        self.spawn(tasks, Self::look_for_members);
        self.spawn(tasks, Self::welcome);
        self.spawn(tasks, Self::compare);
        self.spawn(tasks, Self::log_overridden_keys);
        self.spawn(tasks, Self::tell_changes);
        Ok(())
    }

    /// Serves everybody but other nodes.
    async fn serve(
        self: &Arc<Self>,
        ports: Vec<(TcpListener, listener::Port, Proxies)>,
        bosh: Arc<Bosh>,
        tasks: &TaskTracker,
    ) -> anyhow::Result<()> {
        let listen = &self.settings.listen;
        let files = Files::new(Arc::clone(&self.streams), Arc::clone(&self.consensus));
        let shared = listener::Shared {
            files: Arc::clone(&files),
            context: Arc::clone(&self.streams),
            admission: Arc::clone(&self.admission),
            shown: self.settings.tls.shown(),
            handshake: self.settings.limits.handshake_timeout,
            tasks: tasks.clone(),
            bosh: Arc::clone(&bosh),
        };
        for (listener, port, proxies) in ports {
            tasks.spawn(listener::accept(
                listener,
                port,
                proxies,
                shared.clone(),
                self.stop.clone(),
            ));
        }
        self.spawn(tasks, async |node| node.admission.displace_slow().await);
        self.spawn(tasks, async move |_| bosh.displace_slow().await);
        self.spawn(tasks, |_| files.run());
        self.spawn(tasks, Self::watch_capacities);
        self.spawn(tasks, |node| {
            crate::auth::directory::run(Arc::clone(&node.streams), Arc::clone(&node.consensus))
        });
        let socket = admin::listen::socket(&listen.socket)
            .await
            .with_context(|| {
                format!("admin.socket: cannot listen on {}", listen.socket.display())
            })?;
        tasks.spawn(admin::serve_socket(socket, self.clone(), self.stop.clone()));
        if let Some(address) = listen.admin {
            let listener = admin::listen::tcp(address)
                .await
                .with_context(|| format!("admin.listen: cannot listen on {address}"))?;
            let (tls, control) = (Arc::clone(&self.settings.tls), self.clone());
            tasks.spawn(admin::serve_tls(listener, tls, control, self.stop.clone()));
        }
        if let Some(address) = listen.metrics {
            let listener = admin::listen::tcp(address)
                .await
                .with_context(|| format!("metrics.listen: cannot listen on {address}"))?;
            tasks.spawn(admin::health::serve(
                listener,
                self.health(),
                self.stop.clone(),
            ));
        }
        self.serve_pages(tasks).await;
        // Every 10 s, on SIGHUP, and on request (`reload`).
        tasks.spawn(tls::watch(
            Arc::clone(&self.settings.tls),
            |_| {},
            self.stop.clone(),
        ));
        Ok(())
    }

    fn spawn<F: Future<Output = ()> + Send + 'static>(
        self: &Arc<Self>,
        tasks: &TaskTracker,
        task: impl FnOnce(Arc<Self>) -> F,
    ) {
        let (stop, task) = (self.stop.clone(), task(Arc::clone(self)));
        tasks.spawn(async move {
            stop.run_until_cancelled(task).await;
        });
    }

    /// Closes streams while the node drains, and when it could get nothing accepted for `timing.quorum_grace`.
    async fn welcome(self: Arc<Self>) {
        let mut draining = self.draining.subscribe();
        let mut unserved = Lasting::default();
        loop {
            self.note_changes();
            self.consensus.observe_progress();
            let hindered = self.consensus.obstacle_to_commands().is_some();
            let unserved = unserved.observe(hindered, tokio::time::Instant::now());
            let open = !*self.draining.borrow()
                && !self.outdated.load(Ordering::Acquire)
                && self.consensus.divergence().is_none()
                && unserved < self.consensus.times().grace;
            let now = if open { Welcome::Open } else { Welcome::Shut };
            let has_changed = self.streams.welcome.send_if_modified(|known| {
                let changed = *known != now;
                if changed {
                    self.welcome_event(now).tell();
                }
                *known = now;
                changed
            });
            if has_changed {
                self.streams.applied.wake_all();
            }
            tokio::select! {
                () = self.consensus.next_tick(WELCOME_PERIOD) => {}
                // The sender lives as long as this does.
                _ = draining.changed() => {}
            }
        }
    }

    fn welcome_event(&self, now: Welcome) -> Event {
        match now {
            Welcome::Open => Event::Open,
            Welcome::Shut => Event::Shut {
                reason: self.readiness().err().unwrap_or("no contact"),
            },
        }
    }

    /// Reloads certificates that have changed. If one is bad, the old ones stay in force, and the faults are returned.
    pub(crate) fn reload(&self) -> Vec<String> {
        match self.settings.tls.reload() {
            Ok(changed) => {
                if changed {
                    info!("certificates reloaded");
                }
                Vec::new()
            }
            Err(faults) => {
                let faults: Vec<String> = faults.iter().map(ToString::to_string).collect();
                warn!(?faults, "certificates not reloaded");
                faults
            }
        }
    }

    /// Whether the node can accept stanzas now.
    ///
    /// # Errors
    /// The reason, if it cannot.
    pub fn readiness(&self) -> Result<(), &'static str> {
        if *self.draining.borrow() {
            return Err("the node drains");
        }
        if self.consensus.members().is_empty() {
            return Err("the node belongs to no cluster yet");
        }
        if self.consensus.divergence().is_some() {
            return Err(DIFFERS);
        }
        if self.outdated.load(Ordering::Acquire) {
            return Err(OUTDATED);
        }
        self.consensus.obstacle_to_commands().map_or(Ok(()), Err)
    }
}
