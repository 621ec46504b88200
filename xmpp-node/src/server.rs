//! Runs a [`Node`]: opens its ports, admin API and web pages, starts its tasks, and stops them.

mod halted;
mod health;
mod pages;
mod server_ports;
mod starting;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures::future::BoxFuture;
use tokio::net::TcpListener;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use xmpp_base::runtime::{ticks, workers};
use xmpp_base::security::tls;
use xmpp_base::system::HashMap;
use xmpp_replication::peer;
use xmpp_replication::poison::supervision;

use self::starting::Starting;
use crate::admin;
use crate::admin::requests::finish_orphans;
use crate::admin::requests::forwarding::Answers;
use crate::node::Node;
use crate::node::membership::Removed;
use crate::node::parts::{admission_bounds, raise_file_limit};
use crate::node::settings::Settings;
use crate::ports::bosh::Bosh;
use crate::ports::proxies::Proxies;
use crate::ports::sockets::bind;
use crate::ports::upload::Files;
use crate::ports::{floating, listener, refusing};

/// The minimum interval between checks for changed directory settings.
const SYNC_PERIOD: Duration = Duration::from_secs(1);

/// The open ports for components and clients.
type Ports = Vec<(TcpListener, listener::Port, Proxies)>;

/// Runs a node until `shutdown`.
///
/// If its id was removed from the cluster, or its stored state is outdated, it leaves a tombstone,
/// deletes its log, and goes on as a new, empty node. After a removal it asks its seeds to add it
/// again only if it was removed while it was away. Otherwise it waits for a request to join, or for
/// the next start of the process.
///
/// # Errors
/// A port, file or certificate cannot be used at the start, or storage or consensus failed later.
pub fn run(
    settings: Settings,
    shutdown: CancellationToken,
) -> BoxFuture<'static, anyhow::Result<()>> {
    // Without the box, each crate that awaits this future would compile the whole server again.
    Box::pin(run_until_shutdown(settings, shutdown))
}

async fn run_until_shutdown(settings: Settings, shutdown: CancellationToken) -> anyhow::Result<()> {
    raise_file_limit(settings.limits.connections);
    let settings = Arc::new(settings);

    if let Some(fault) = supervision::inherited() {
        workers::enable();
        halted::run(&settings, fault, &shutdown).await?;
        if shutdown.is_cancelled() {
            return Ok(());
        }
    }

    let mut seeded = true;
    let mut starting = Starting::begin(&settings);
    while let Some(removed) = run_member(Arc::clone(&settings), seeded, starting, &shutdown).await?
    {
        starting = Starting::begin(&settings);
        seeded = removed != Removed::Running;
        removed.conclude(seeded, &settings).await?;
    }
    Ok(())
}

/// Runs a node until `shutdown`, or until it is no longer a member.
async fn run_member(
    settings: Arc<Settings>,
    seeded: bool,
    starting: Option<Starting>,
    shutdown: &CancellationToken,
) -> anyhow::Result<Option<Removed>> {
    let node = Node::open(settings, seeded).await?;
    drop(starting);

    let tasks = TaskTracker::new();
    start(&node, &tasks).await?;

    let mut removed = node.removed.subscribe();
    let ended = tokio::select! {
        () = shutdown.cancelled() => Ok(None),
        // The sender lives as long as the node.
        Ok(how) = removed.wait_for(Option::is_some) => Ok(how.clone()),
        fatal = node.consensus.failed() => Err(anyhow::anyhow!("fatal: {fatal}")),
    };

    // The next start, or the rescue of a removed node, has only the files.
    let limit = node.settings.timing.stop_timeout;
    let repair = node.consensus.repair_files_before_stop(limit);
    let mut stores = Vec::new();
    match ended {
        Ok(None) => {
            tokio::join!(node.shut_down(), repair);
        }
        // Commands that are still under way will not be decided here, so there is nothing to wait
        // for.
        Ok(Some(_)) => {
            node.redirect_streams();
            ((), stores) = tokio::join!(repair, node.streams.store.of_members());
        }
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
        node.bury(how, &stores).await?;
    }
    ended
}

async fn start(node: &Arc<Node>, tasks: &TaskTracker) -> anyhow::Result<()> {
    let (peer, ports) = open_ports(node)?;
    let limits = &node.settings.limits;
    let bosh = Bosh::new(
        Arc::clone(&node.streams),
        node.peers.clone(),
        admission_bounds(limits),
        limits.handshake_timeout,
        tasks.clone(),
    );

    let peers = node.peers.clone();
    let service = Arc::new(Answers {
        node: Arc::clone(node),
        bosh: Arc::clone(&bosh),
        consensus: node.consensus.service(),
    });
    tasks.spawn(async move { peers.serve(peer, service).await });
    node.consensus
        .set_change_hooks(Arc::<Node>::downgrade(node));
    node.consensus.run(tasks, &node.stop);

    if let Some(ports) = ports {
        serve(node, ports, bosh, tasks).await?;
    }

    spawn(node, tasks, |node| Arc::clone(&node.streams.store).run());
    spawn(node, tasks, async |node| finish_orphans(&node).await);
    spawn(node, tasks, Node::maintain_membership);
    spawn(node, tasks, Node::look_for_members);
    spawn(node, tasks, Node::control_stream_gate);
    spawn(node, tasks, Node::run_handovers);
    spawn(node, tasks, Node::follow_hold);
    spawn(node, tasks, Node::complete_joint_start);
    spawn(node, tasks, Node::compare);
    spawn(node, tasks, Node::log_overridden_keys);
    spawn(node, tasks, Node::log_changes);
    Ok(())
}

/// Opens the port for other nodes, and unless the node is simulated, those for its users.
fn open_ports(node: &Arc<Node>) -> anyhow::Result<(peer::Listener, Option<Ports>)> {
    let address = node.settings.listen.peer;

    #[cfg(feature = "simulation")]
    if let Some(host) = crate::simulation::host() {
        host.opened(node);
        return Ok((peer::Listener::Simulated(host.bind(address)), None));
    }

    // Unauthenticated peers can reach real ports, and their handshakes must not delay
    // consensus.
    workers::enable();
    let ports = node.ports()?;
    Ok((bind(address, "peer.listen")?.into(), Some(ports)))
}

/// Starts the listeners and tasks for clients, bridges, remote servers and administrators.
async fn serve(
    node: &Arc<Node>,
    ports: Ports,
    bosh: Arc<Bosh>,
    tasks: &TaskTracker,
) -> anyhow::Result<()> {
    let listen = &node.settings.listen;
    let files = Files::new(Arc::clone(&node.streams), Arc::clone(&node.consensus));
    let shared = listener::Shared {
        files: Arc::clone(&files),
        api: Arc::new(admin::api::Api::new(Arc::clone(node))),
        assets: Arc::default(),
        context: Arc::clone(&node.streams),
        admission: Arc::clone(&node.admission),
        shown: node.settings.tls.shown(),
        handshake: node.settings.limits.handshake_timeout,
        tasks: tasks.clone(),
        bosh: Arc::clone(&bosh),
    };
    for port in ports {
        let (shared, stop) = (shared.clone(), node.stop.clone());
        match floating::is_on_floating_address(&listen.floating, &port.0) {
            true => tasks.spawn(floating::accept(&listen.floating, port, shared, stop)),
            false => tasks.spawn(refusing::accept(
                port,
                node.refuses.subscribe(),
                node.closed_ports.clone(),
                shared,
                stop,
            )),
        };
    }

    spawn(node, tasks, |node| server_ports::run(node, shared.clone()));
    spawn(node, tasks, async |node| {
        node.admission.displace_slow().await
    });
    spawn(node, tasks, async move |_| bosh.displace_slow().await);
    spawn(node, tasks, |_| files.run());
    spawn(node, tasks, Node::watch_capacities);
    spawn(node, tasks, Node::follow_size);
    spawn(node, tasks, Node::keep_shared_certificate);
    spawn(node, tasks, |node| Arc::clone(&node.outgoing).run());
    spawn(node, tasks, sync_directories);
    spawn(node, tasks, crate::node::adoption::run);
    spawn(node, tasks, Node::follow_acme);
    spawn(node, tasks, Node::follow_webhooks);

    let socket = admin::listen::socket(&listen.socket)
        .await
        .with_context(|| format!("admin.socket: cannot listen on {}", listen.socket.display()))?;
    tasks.spawn(admin::serve_socket(socket, node.clone(), node.stop.clone()));
    if let Some(address) = listen.admin {
        let listener = admin::listen::tcp(address)
            .await
            .with_context(|| format!("admin.listen: cannot listen on {address}"))?;
        let tls = Arc::clone(&node.settings.tls);
        let control = node.clone();
        tasks.spawn(admin::serve_tls(listener, tls, control, node.stop.clone()));
    }

    if let Some(address) = listen.metrics {
        let listener = admin::listen::tcp(address)
            .await
            .with_context(|| format!("metrics.listen: cannot listen on {address}"))?;
        let health = health::health(node);
        let stop = node.stop.clone();
        tasks.spawn(admin::health::serve(listener, health, stop));
    }

    pages::serve_pages(node, tasks).await;
    // Every 10 s, on SIGHUP, and on request (`reload`).
    tasks.spawn(tls::watch(
        Arc::clone(&node.settings.tls),
        |_| {},
        node.stop.clone(),
    ));
    Ok(())
}

fn spawn<F: Future<Output = ()> + Send + 'static>(
    node: &Arc<Node>,
    tasks: &TaskTracker,
    task: impl FnOnce(Arc<Node>) -> F,
) {
    let stop = node.stop.clone();
    let task = task(Arc::clone(node));
    tasks.spawn(async move {
        stop.run_until_cancelled(task).await;
    });
}

/// Keeps a task for each directory. It looks for changed directories only when the log has grown.
async fn sync_directories(node: Arc<Node>) {
    let context = &node.streams;
    let mut applied = context.applied.index();
    let mut tasks = HashMap::default();
    applied.mark_changed();

    while applied.changed().await.is_ok() {
        let all: Vec<_> = {
            let router = context.applied.router();
            router
                .domains()
                .keys()
                .filter_map(|name| context.domains.get(&router, name)?.directory.clone())
                .collect()
        };

        let mut former = std::mem::take(&mut tasks);
        for directory in all {
            // The task keeps its directory alive, so no other one can have this address.
            let key = Arc::as_ptr(&directory).addr();
            let node = Arc::clone(&node);
            let sync = async move {
                let users = node.streams.users(&directory);
                directory.sync(users, &node.consensus).await;
            };
            let start = || AbortOnDropHandle::new(tokio::spawn(sync));
            tasks.insert(key, former.remove(&key).unwrap_or_else(start));
        }
        drop(former);
        ticks::next(SYNC_PERIOD).await;
    }
}
