//! The operator's process: arguments, signals, election, exit code.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::Parser;
use kube::Client;
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;
use tracing::{error, info};
use tracing_subscriber::EnvFilter;
use xmpp_operator::api::{Access, BridgeScope};
use xmpp_operator::controller::domain::cluster_domain;
use xmpp_operator::controller::{self, BridgeRole, BridgeWatch};
use xmpp_operator::crd::PeerSelector;
use xmpp_operator::kubeconfig;
use xmpp_operator::lease::Election;
use xmpp_operator::metrics::{self, Metrics};
use xmpp_operator::model::cluster::Settings;
use xmpp_operator::reconcile::{Reconciler, UpdateLock};
use xmpp_operator::report::dns::Dns;

/// Kubernetes operator that deploys and manages XMPP clusters defined by XmppCluster resources.
#[derive(Debug, Parser)]
#[command(name = "xmpp-operator", version = xmpp_node_api::version::VERSION)]
struct Arguments {
    /// Comma-separated namespaces to watch, or `*` for all. Default: the operator's namespace.
    #[arg(
        long,
        value_name = "NAMESPACE",
        value_delimiter = ',',
        env = "XMPP_OPERATOR_NAMESPACES"
    )]
    namespaces: Vec<String>,
    /// Comma-separated namespaces whose XmppBridges are served, or `*` for all. Default: none.
    #[arg(
        long,
        value_name = "NAMESPACE",
        value_delimiter = ',',
        env = "XMPP_OPERATOR_BRIDGE_NAMESPACES"
    )]
    bridge_namespaces: Vec<String>,
    /// Label selector, as JSON, for further namespaces whose XmppBridges are served.
    #[arg(
        long,
        value_name = "SELECTOR",
        value_parser = |text: &str| serde_json::from_str::<PeerSelector>(text),
        requires = "bridge_role",
        env = "XMPP_OPERATOR_BRIDGE_NAMESPACE_SELECTOR"
    )]
    bridge_namespace_selector: Option<PeerSelector>,
    /// ClusterRole that the operator binds to its ServiceAccount in the selected namespaces.
    #[arg(long, value_name = "NAME", env = "XMPP_OPERATOR_BRIDGE_ROLE")]
    bridge_role: Option<String>,
    /// Name of that ServiceAccount.
    #[arg(
        long,
        value_name = "NAME",
        env = "XMPP_OPERATOR_SERVICE_ACCOUNT",
        default_value = "xmpp-operator"
    )]
    service_account: String,
    /// Namespace in which the operator runs and keeps its leader election Lease.
    #[arg(long, value_name = "NAMESPACE", env = "POD_NAMESPACE")]
    namespace: Option<String>,
    /// Unique name of this operator replica.
    #[arg(long, value_name = "NAME", env = "POD_NAME")]
    name: Option<String>,
    /// Default member image, used when `spec.image` is not set.
    #[arg(long, value_name = "IMAGE", env = "XMPP_NODE_IMAGE", default_value = concat!("localhost/xmpp-node:", env!("CARGO_PKG_VERSION")))]
    node_image: String,
    /// Default image of the proxy for Jitsi. Default: the public image of HAProxy.
    #[arg(long, value_name = "IMAGE", env = "XMPP_PROXY_IMAGE")]
    proxy_image: Option<String>,
    /// Labels, as JSON, for the objects that belong to no cluster: the Lease and RoleBindings.
    #[arg(
        long,
        value_name = "LABELS",
        value_parser = |text: &str| serde_json::from_str::<BTreeMap<String, String>>(text),
        env = "XMPP_OPERATOR_LABELS"
    )]
    labels: Option<BTreeMap<String, String>>,
    /// Read the members' Nodes, to report whether the cluster survives the loss of a zone.
    #[arg(long, env = "XMPP_OPERATOR_READ_NODES")]
    read_nodes: bool,
    /// DNS domain of the Kubernetes cluster. Default: detected from the pod's DNS search list, or
    /// else `cluster.local`.
    #[arg(long, value_name = "DOMAIN", env = "XMPP_CLUSTER_DOMAIN")]
    cluster_domain: Option<String>,
    /// Listen address for the health and metrics endpoints.
    #[arg(
        long,
        value_name = "ADDRESS",
        env = "XMPP_OPERATOR_METRICS",
        default_value = "[::]:9090"
    )]
    metrics: SocketAddr,
    /// Name of the leader election Lease.
    #[arg(
        long,
        value_name = "NAME",
        env = "XMPP_OPERATOR_LEASE",
        default_value = "xmpp-operator"
    )]
    lease: String,
    /// Log filter, such as `info` or `warn,xmpp_operator=debug`.
    #[arg(long, value_name = "FILTER", env = "XMPP_LOG", default_value = "info")]
    log_filter: String,
}

fn main() -> ExitCode {
    xmpp_net::tls::install_provider();
    let arguments = Arguments::parse();
    tracing_subscriber::fmt()
        .with_env_filter(EnvFilter::new(&arguments.log_filter))
        .with_writer(std::io::stderr)
        .with_ansi(false)
        .init();
    // One thread is enough: the operator waits for the API server and for members most of the time.
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    let outcome = runtime
        .context("cannot start the async runtime")
        .and_then(|runtime| runtime.block_on(run(arguments)));
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            error!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    let mut connection = kubeconfig::Options::default()
        .load()
        .context("cannot load the Kubernetes client configuration")?;
    connection.config.apply_debug_overrides();
    let namespace = arguments
        .namespace
        .unwrap_or_else(|| connection.config.default_namespace.clone());
    let client = connection.client()?;
    let metrics = Metrics::default();
    let listener = xmpp_net::http_server::listen(arguments.metrics, |address| {
        let listener = std::net::TcpListener::bind(address)?;
        listener.set_nonblocking(true)?;
        tokio::net::TcpListener::from_std(listener)
    });
    let listener =
        listener.with_context(|| format!("--metrics: cannot listen on {}", arguments.metrics))?;
    let health = tokio::spawn(metrics::serve(listener, metrics.clone()));
    let stop = CancellationToken::new();
    let asked = stop.clone();
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        info!("stopping");
        asked.cancel();
    });
    let me = arguments
        .name
        .unwrap_or_else(|| format!("xmpp-operator-{}", std::process::id()));
    let access = Access::new(client.clone(), me.clone(), metrics.clone());
    wait_for_server(&client, &metrics, &stop).await;
    let operator = format!("{namespace}/{}", arguments.lease);
    let labels = arguments.labels.unwrap_or_default();
    let election =
        Election::new(access.leases(&namespace), arguments.lease, me).with_labels(labels.clone());
    tokio::select! {
        () = election.win() => {}
        () = stop.cancelled() => return Ok(()),
    }
    metrics.leads(true);
    let groups = client.list_api_groups().await;
    let groups = groups
        .context("cannot list the API groups of the API server")?
        .groups;
    let settings = Settings {
        image: arguments.node_image,
        proxy_image: arguments.proxy_image,
        reads_nodes: arguments.read_nodes,
        zone: cluster_domain(arguments.cluster_domain),
        namespace: namespace.clone(),
        assigns_users: groups.iter().any(|one| one.name == "security.openshift.io"),
        operator,
    };
    let spaces = if arguments.namespaces.is_empty() {
        vec![Some(namespace)]
    } else if arguments.namespaces.iter().any(|one| one == "*") {
        vec![None]
    } else {
        arguments.namespaces.into_iter().map(Some).collect()
    };
    let update_lock = UpdateLock::default();
    let dns = Dns::of_system().unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot query DNS");
        Dns::default()
    });

    let listed = arguments.bridge_namespaces;
    let scope = arguments
        .bridge_namespace_selector
        .map(|selector| BridgeScope {
            listed: listed.clone(),
            selector,
        });
    let role = arguments.bridge_role.map(|name| BridgeRole {
        name,
        account: arguments.service_account,
        namespace: settings.namespace.clone(),
        labels,
    });
    let claims = BridgeWatch::start(&client, &access, &metrics, &listed, scope.clone().zip(role));

    let controllers = spaces.iter().map(|namespace| {
        let mut reconciler = Reconciler::new(
            access.clone(),
            metrics.clone(),
            dns.clone(),
            update_lock.clone(),
        );
        reconciler.bridges = claims.cache.clone();
        reconciler.bridge_scope.clone_from(&scope);
        reconciler.namespaces.clone_from(&spaces);
        controller::run(
            client.clone(),
            namespace.as_deref(),
            reconciler,
            settings.clone(),
            &claims,
            stop.clone().cancelled_owned(),
        )
    });
    let controllers = futures::future::join_all(controllers);
    tokio::select! {
        _ = controllers => {}
        lost = election.keep() => lost?,
        ended = health => ended.context("the health listener stopped")?,
    }
    election.release().await;
    Ok(())
}

/// Waits until the API server answers for the first time. Until then the operator is not ready, and
/// its Deployment does not count this replica as available.
async fn wait_for_server(client: &Client, metrics: &Metrics, stop: &CancellationToken) {
    while !stop.is_cancelled() {
        match client.apiserver_version().await {
            Ok(version) => {
                info!(version = version.git_version, "the API server is reachable");
                metrics.reached();
                return;
            }
            Err(error) => tracing::warn!(%error, "the API server is unreachable"),
        }
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    }
}
