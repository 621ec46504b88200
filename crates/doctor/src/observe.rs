//! Collects the facts: asks nodes and DNS servers, tests ports, reads files, and tries the
//! handshake of a bridge if requested.
//!
//! The requests of a stage run in parallel, so a stage takes as long as its slowest response. Each
//! response has a timeout of a few seconds (see the constants in the modules), and a timeout is a
//! fact too. Bounds: [`MAX_NODES`] nodes, [`MAX_PORTS`] ports, [`MAX_RESOLVERS`] DNS servers, and
//! 32 records and targets for each service.

mod directories;
mod dns;
mod federation;
mod files;
mod ports;
mod probe_targets;
mod relays;
mod trial;
mod web_accounts;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use futures::StreamExt as _;
use futures::future::join_all;
use futures::stream;
use rustls::{ClientConfig, RootCertStore};
use tokio::time::{sleep, timeout};
use xmpp_admin::connection::{AdminClient, Endpoint};
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::call;
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::time::Timestamp;

pub use self::files::{Files, roots_of};
pub(crate) use self::probe_targets::{Target, addresses, https_name, listening, targets};
pub use self::trial::Role;
use crate::facts::{Facts, Found, Node, Outcome, Port, Service};

/// The most nodes that are asked: twice as many as a cluster can have.
pub const MAX_NODES: usize = 64;
/// The most ports that are tested.
pub const MAX_PORTS: usize = 512;
/// The most DNS servers that are asked.
pub const MAX_RESOLVERS: usize = 8;
/// The most ports that are tested at once.
const MAX_PORTS_AT_ONCE: usize = 64;
/// The longest wait for the status of a node.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// Time after which an election or a pause of a busy machine should be over, so that the state
/// counts as a fault.
const SETTLING_TIME: Duration = Duration::from_secs(2);
/// Time between two requests meanwhile.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The scope of the observation. Missing parts are discovered or left out.
#[derive(Debug, Default)]
pub struct Scope {
    /// The XMPP domain.
    pub domain: Option<String>,
    /// Where bridges find the SRV records of components, if not below the domain.
    pub srv: Option<String>,
    /// See [`Facts::is_pod_view`].
    pub is_pod_view: bool,
    /// A node to ask first.
    pub node: Option<Endpoint>,
    /// Admin ports of further nodes.
    pub members: Vec<HostPort>,
    /// The certificate for admin ports; without it only `node` is asked.
    pub identity: Option<Arc<ClientConfig>>,
    /// DNS servers; by default those of the system.
    pub dns: Vec<SocketAddr>,
    /// CAs that bridges and clients trust.
    pub roots: Option<RootCertStore>,
    /// Files of certificates.
    pub files: Vec<Files>,
    /// Faults of a configuration file, with its path.
    pub configuration: Option<(String, Vec<ValidationError>)>,
    /// The bridge whose handshake is tried.
    pub role: Option<Role>,
    /// The bridge's servers; by default found by DNS.
    pub servers: Vec<HostPort>,
    /// The trial of a remote domain.
    pub federation: Option<call::TryFederation>,
}

/// Collects all facts. Calls `progress` for each stage.
pub async fn observe(scope: Scope, progress: &mut dyn FnMut(&str)) -> Facts {
    let roots = scope.roots.as_ref();
    let mut facts = Facts {
        now: now(),
        files: scope
            .files
            .iter()
            .map(|files| files::read(files, roots))
            .collect(),
        configuration: scope.configuration.clone(),
        srv: scope.srv.clone(),
        is_pod_view: scope.is_pod_view,
        ..Facts::default()
    };
    progress("querying nodes");
    let named = scope.node.iter().cloned();
    let others = scope.members.iter().filter_map(|at| scope.at_port(at));
    let named = join_all(named.chain(others).take(MAX_NODES).map(|at| ask(at, true)));
    facts.nodes = named.await;
    let serves = |status: &NodeStatus| Some(status.serves.as_ref()?.domain.clone());
    facts.domain = scope
        .domain
        .clone()
        .or_else(|| facts.statuses().find_map(serves));
    if let Some(domain) = facts.domain.clone() {
        progress("querying DNS servers");
        let servers: Vec<Option<SocketAddr>> = match scope.dns.as_slice() {
            [] => vec![None],
            some => some.iter().copied().take(MAX_RESOLVERS).map(Some).collect(),
        };
        let owners = Service::PUBLIC.map(|service| facts.owner(service));
        let members = targets(&facts).into_iter().map(|target| target.host);
        let hosts: Vec<String> = members.chain(https_name(&facts)).collect();
        let servers = servers
            .into_iter()
            .map(|server| dns::ask(server, &domain, &owners, &hosts));
        facts.resolvers = join_all(servers).await;
    }
    ask_others(&scope, &mut facts).await;
    facts.directories = directories::try_all(&scope, &facts).await;
    facts.unshared_groups = directories::unshared_groups(&scope, &facts).await;
    facts.web_accounts = web_accounts::list_all(&scope, &facts).await;
    facts.federation = federation::records(&scope, &facts).await;
    if let Some(request) = scope.federation.clone() {
        progress("testing federation");
        facts.federation.trial = Some(federation::trial(&scope, &facts, request).await);
    }
    if let Some(domain) = facts.domain.clone() {
        progress("checking ports");
        facts.ports = try_ports(&facts, &domain, roots).await;
        facts.relays = relays::ask_all(&facts).await;
        if let Some(role) = &scope.role {
            progress("testing the bridge connection");
            let servers = probe_targets::of_bridge(&scope.servers, &facts).await;
            let trial = trial::play(role, &domain, servers, scope.servers.len(), roots).await;
            let refused = |outcome: &Outcome| matches!(outcome, Outcome::Refused(_));
            let again = trial.attempts.iter().any(|one| refused(&one.outcome));
            facts.trial = Some(trial);
            if again {
                // The nodes may now report a refusal with more details than the bridge got.
                ask_again(&scope, &mut facts).await;
            }
        }
    }
    facts
}

impl Scope {
    /// Where a node was asked.
    fn endpoint(&self, node: &Node) -> Option<Endpoint> {
        match &self.node {
            Some(endpoint) if name(endpoint) == node.at => Some(endpoint.clone()),
            _ => self.at_port(&node.at.parse().ok()?),
        }
    }

    fn at_port(&self, address: &HostPort) -> Option<Endpoint> {
        Some(Endpoint::Tls {
            address: address.clone(),
            config: Arc::clone(self.identity.as_ref()?),
        })
    }
}

/// Asks the members that the first nodes name, and the hosts that DNS names.
async fn ask_others(scope: &Scope, facts: &mut Facts) {
    let candidates = probe_targets::admin_ports(facts);
    let unasked = candidates.iter().filter_map(|at| scope.at_port(at));
    let asked = facts.nodes.len();
    let found = join_all(
        unasked
            .take(MAX_NODES.saturating_sub(asked))
            .map(|at| ask(at, false)),
    );
    let mut known: Vec<_> = facts.statuses().map(|status| status.id).collect();
    for node in found.await {
        if let Ok(status) = &node.reported {
            if known.contains(&status.id) {
                continue;
            }
            known.push(status.id);
        }
        facts.nodes.push(node);
    }
}

/// Asks the nodes that answered a second time.
async fn ask_again(scope: &Scope, facts: &mut Facts) {
    let again: Vec<_> = facts
        .nodes
        .iter()
        .enumerate()
        .filter(|(_, node)| node.reported.is_ok())
        .filter_map(|(index, node)| Some((index, scope.endpoint(node)?, node.named)))
        .collect();
    let again = again
        .into_iter()
        .map(async |(index, endpoint, named)| (index, ask(endpoint, named).await));
    for (index, node) in join_all(again).await {
        if let Some(known) = facts.nodes.get_mut(index)
            && node.reported.is_ok()
        {
            *known = node;
        }
    }
}

/// Asks a node for its status. If it is a member that is not ready, repeats this for at most
/// [`SETTLING_TIME`].
async fn ask(endpoint: Endpoint, named: bool) -> Node {
    let began = Instant::now();
    loop {
        let node = ask_once(endpoint.clone(), named).await;
        let unsettled = |status: &NodeStatus| {
            status.cluster_id.is_some() && !status.ready.ok && !status.draining
        };
        if !node.reported.as_ref().is_ok_and(unsettled) || began.elapsed() >= SETTLING_TIME {
            return node;
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn ask_once(endpoint: Endpoint, named: bool) -> Node {
    let at = name(&endpoint);
    let began = Instant::now();
    let clock = now();
    let answer = timeout(STATUS_TIMEOUT, AdminClient::new(endpoint).status()).await;
    let took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    let reported = match answer {
        Ok(Ok(status)) => Ok(status),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!(
            "{at}: no answer within {} s",
            STATUS_TIMEOUT.as_secs()
        )),
    };
    Node {
        at,
        named,
        asked: Timestamp::from_unix_ms(clock.unix_ms() + took_ms / 2),
        took_ms,
        reported,
    }
}

async fn try_ports(facts: &Facts, domain: &str, roots: Option<&RootCertStore>) -> Vec<Port> {
    let wanted = probe_targets::ports(facts).await;
    let nodes = facts
        .statuses()
        .map(|status| &*status.peer_certificate.serial);
    let nodes: Vec<&str> = nodes.collect();
    let tried = wanted.into_iter().take(MAX_PORTS).map(async |target| Port {
        reach: ports::reach(target.address, target.service, domain, roots, &nodes).await,
        address: target.address,
        service: target.service,
        of: target.of,
    });
    let mut tried: Vec<Port> = stream::iter(tried)
        .buffer_unordered(MAX_PORTS_AT_ONCE)
        .collect()
        .await;
    tried.sort_by_key(|port| (port.address, port.service));
    tried
}

fn name(endpoint: &Endpoint) -> String {
    match endpoint {
        Endpoint::Socket(path) => path.display().to_string(),
        Endpoint::Tls { address, .. } => address.to_string(),
    }
}

fn now() -> Timestamp {
    Timestamp::from(SystemTime::now())
}

/// The SRV records of a name, without those with the target `.`.
pub(crate) fn records<'a>(
    resolver: &'a crate::facts::Resolver,
    owner: &str,
) -> impl Iterator<Item = &'a crate::facts::Srv> {
    let lookup = resolver
        .services
        .iter()
        .find(|lookup| lookup.owner == owner);
    let found = lookup.and_then(|lookup| match &lookup.found {
        Found::Some(records) => Some(records),
        Found::None | Found::Failed(_) => None,
    });
    found
        .into_iter()
        .flatten()
        .filter(|record| !record.target.is_empty())
}
