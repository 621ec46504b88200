//! Derives from the settings what each part of a node needs: listeners, files, times, bounds, and
//! certificates of the peer port.

mod browsers;
mod service_certificate;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ServerConfig};
use tokio::net::TcpListener;
use tracing::warn;
use xmpp_base::runtime::admission::Bounds;
use xmpp_base::runtime::managed;
use xmpp_base::runtime::pod_address::PodAddress;
use xmpp_base::security::identity::Identity;
use xmpp_base::security::tls::{self, IdentityError, PeerIdentity, Role, Tls};
use xmpp_core::{framer, router};
use xmpp_node_api::config::{Limits, Listener, OnConflict, floating_listeners};
use xmpp_replication::consensus::{Local, Timing};
use xmpp_replication::peer::{self, Certified};

use super::Node;
use crate::auth::throttle::Policy;
use crate::connection::{Rates, Resources, StreamLimits};
use crate::node::settings::Settings;
use crate::ports::listener::Port;
use crate::ports::proxies::Proxies;
use crate::ports::sockets::{bind, bind_floating};

/// How long the answer to `<r/>` waits for acceptance.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Time from the handshake to `<enable/>`, or to the decision on a bind.
const ENABLE_TIMEOUT: Duration = Duration::from_secs(5);

/// Files that a node has open besides its connections: log, snapshots, links, listeners.
const OTHER_FILES: u64 = 128;

impl Node {
    /// The ports of components and clients, at all addresses.
    pub(crate) fn ports(&self) -> anyhow::Result<Vec<(TcpListener, Port, Proxies)>> {
        let for_browsers = browsers::server(&self.settings.tls, &self.streams);
        open_ports(&self.settings, for_browsers)
    }
}

fn open_ports(
    settings: &Settings,
    for_browsers: Arc<ServerConfig>,
) -> anyhow::Result<Vec<(TcpListener, Port, Proxies)>> {
    let listen = &settings.listen;
    let clients = &settings.clients;
    let tls = &settings.tls;
    let of_bridges = Proxies {
        trusted: settings.bridge_proxies.clone(),
        proxy_protocol: true,
    };
    let of_clients = |listener| Proxies {
        trusted: clients.trusted_proxies.clone(),
        proxy_protocol: clients.proxy_protocol.contains(&listener),
    };
    let served = [
        (
            Some(listen.component),
            Port::component(Some(tls.component_server())),
            of_bridges.clone(),
        ),
        (
            clients.listen,
            Port::StartTls(tls.starttls_server().into()),
            of_clients(Listener::StartTls),
        ),
        (
            clients.direct_listen,
            Port::Client(tls.client_server().into()),
            of_clients(Listener::Direct),
        ),
        (
            clients.websocket_listen,
            Port::WebSocket(for_browsers.into()),
            of_clients(Listener::WebSocket),
        ),
        (clients.http_listen, Port::Http, of_clients(Listener::Http)),
    ];
    let mut ports = Vec::new();
    if let Some(address) = listen.plain {
        let port = Port::component(None);
        ports.push((bind(address, port.key())?, port, of_bridges));
    }
    for (address, port, proxies) in served {
        let Some(address) = address else { continue };
        ports.push((bind(address, port.key())?, port.clone(), proxies.clone()));
        for also in &listen.also_at {
            let address = SocketAddr::new(*also, address.port());
            ports.push((
                bind(address, "xmpp.also_at")?,
                port.clone(),
                proxies.clone(),
            ));
        }
        for address in floating_listeners(&listen.floating, settings.main_ip(), address) {
            ports.push((bind_floating(address)?, port.clone(), proxies.clone()));
        }
    }
    Ok(ports)
}

/// Raises the limit of open files as far as the system allows. It is often 1024, and a node whose
/// connections use them up could not write its log. Warns if the limit is too low for
/// `connections`.
pub(crate) fn raise_file_limit(connections: usize) {
    let granted = getrlimit(Resource::Nofile);
    let all = Rlimit {
        current: granted.maximum,
        ..granted
    };
    if let Err(error) = setrlimit(Resource::Nofile, all) {
        warn!(%error, "cannot raise the open file limit");
    }
    let files = getrlimit(Resource::Nofile).current;
    let needed = connections as u64 + OTHER_FILES;
    if files.is_some_and(|files| files < needed) {
        warn!(
            files,
            needed, "the open file limit is too low for limits.connections"
        );
    }
}

pub(crate) fn peers(settings: &Settings, identity: &Identity, node_id: u64) -> peer::Peers {
    let hello = peer::Hello {
        cluster_id: identity.cluster_id().map(str::to_owned),
        node_id,
        name: settings.name.clone(),
        run: identity.run(),
    };
    let tls = Arc::new(PeerPort(Arc::clone(&settings.tls)));
    peer::Peers::new(hello, tls, peer_settings(settings))
}

/// Times of the transport between nodes. A member counts as silent after three missing pings.
fn peer_settings(settings: &Settings) -> peer::Settings {
    let usual = peer::Settings::default();
    // The first connection to a member must succeed before anything is known of the way there.
    let longest = timing(settings).longest_round_trip();
    let address = settings.advertise.to_string();
    let pod = PodAddress::parse(&address).filter(|_| !managed::resource().is_empty());

    peer::Settings {
        pod_suffix: pod.map(|it| it.suffix.to_owned()),
        ping_after: usual.ping_after.min(settings.timing.silence / 3),
        silent_after: usual.silent_after.max(timing(settings).tolerated_silence()),
        connect_timeout: usual.connect_timeout.max(longest),
        handshake_timeout: usual.handshake_timeout.max(4 * longest),
        ..usual
    }
}

/// Identity and addresses of this node, for consensus.
pub(super) fn local(id: u64, settings: &Settings) -> Local {
    let served = settings.clients.listen.unwrap_or(settings.listen.component);
    Local {
        id,
        name: settings.name.clone(),
        advertise: settings.advertise.to_string(),
        served_port: served.port(),
    }
}

/// Times of consensus.
pub(super) fn timing(settings: &Settings) -> Timing {
    Timing {
        heartbeat: settings.timing.heartbeat,
        election_min: settings.timing.election_min,
        election_max: settings.timing.election_max,
        detach_timeout: settings.timing.detach_timeout,
        silence: settings.timing.silence,
        quorum_grace: settings.timing.quorum_grace,
        snapshot_log_bytes: settings.limits.snapshot_log_bytes as u64,
        raise_level_after: settings.timing.raise_level_after,
    }
}

/// Limits of the replicated state. `initialize` puts them into that state, where only `set_limits`
/// changes them: `apply` must decide in the same way on all nodes, whatever their configuration
/// files say.
pub(crate) fn router_limits(limits: &Limits) -> router::Limits {
    router::Limits {
        queue_stanzas: u32::try_from(limits.session_queue_stanzas).unwrap_or(u32::MAX),
        queue_bytes: limits.session_queue_bytes as u64,
        state_bytes: limits.state_bytes as u64,
        ..router::Limits::default()
    }
}

/// Limits in the configuration file that differ from those of the cluster: key, value in the
/// file, value of the cluster.
pub(super) fn differing_limits(
    limits: &Limits,
    ruling: router::Limits,
) -> Vec<(&'static str, u64, u64)> {
    let own = router_limits(limits);
    let keys = [
        (
            "limits.session_queue_stanzas",
            own.queue_stanzas.into(),
            ruling.queue_stanzas.into(),
        ),
        (
            "limits.session_queue_bytes",
            own.queue_bytes,
            ruling.queue_bytes,
        ),
        ("limits.state_bytes", own.state_bytes, ruling.state_bytes),
    ];
    keys.into_iter()
        .filter(|(_, file, cluster)| file != cluster)
        .collect()
}

/// Bounds on connections. Everybody can open connections that wait, so they must not use up the
/// open files.
pub(crate) fn admission_bounds(limits: &Limits) -> Bounds {
    Bounds {
        connections: limits.connections.min(connection_files()),
        connections_per_source: limits.connections_of_address(),
        unauthenticated: limits.unauthenticated,
        unauthenticated_per_source: limits.unauthenticated_per_address,
    }
}

/// The open files that connections may use.
pub(super) fn connection_files() -> usize {
    let files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    usize::try_from(files - OTHER_FILES.min(files / 2)).unwrap_or(usize::MAX)
}

/// Limits of failed attempts to authenticate.
pub(super) fn throttle_policy(settings: &Settings) -> Policy {
    let count = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
    Policy {
        failures: count(settings.limits.failed_handshakes),
        per_source: count(settings.limits.failed_handshakes_per_address),
        per_name: count(settings.limits.failed_handshakes_per_bridge),
        first: settings.timing.handshake_backoff,
        longest: settings.timing.handshake_backoff_max,
    }
}

/// Bounds of streams.
pub(super) fn stream_limits(settings: &Settings) -> StreamLimits {
    let limits = &settings.limits;
    StreamLimits {
        framer: framer::Limits {
            max_stanza_bytes: limits.max_stanza_bytes,
            max_depth: limits.max_depth,
            ..framer::Limits::default()
        },
        window_stanzas: limits.session_window_stanzas as u64,
        window_bytes: limits.session_window_bytes as u64,
        enable: ENABLE_TIMEOUT,
        answer: ANSWER_TIMEOUT,
        idle: settings.timing.idle_timeout,
        barrier: settings.timing.barrier_timeout,
    }
}

/// How fast each stream of a client may send.
pub(super) fn client_rates(settings: &Settings) -> Rates {
    let clients = &settings.clients;
    Rates {
        stanzas_per_second: clients.stanzas_per_second.unwrap_or(0),
        bytes_per_second: clients.bytes_per_second.unwrap_or(0),
    }
}

/// Rules for the resources of clients.
pub(super) fn resources(settings: &Settings) -> Resources {
    let clients = &settings.clients;
    Resources {
        on_conflict: match clients.on_conflict {
            OnConflict::Replace => router::OnConflict::Replace,
            OnConflict::Refuse => router::OnConflict::Refuse,
            OnConflict::Rename => router::OnConflict::Rename,
        },
        max: clients.resources,
        temporary: clients.anonymous_users,
        temporary_of_address: clients.anonymous_of_address(),
    }
}

/// The certificates for the peer port.
pub(crate) struct PeerPort(pub(crate) Arc<Tls>);

impl peer::PeerTls for PeerPort {
    fn server(&self) -> Arc<ServerConfig> {
        self.0.peer_server()
    }

    fn enrolment_server(&self) -> Option<Arc<ServerConfig>> {
        self.0.enrolment_server()
    }

    fn client(&self, node: Option<&str>) -> Arc<ClientConfig> {
        match node {
            Some(node) => self.0.peer_client(node),
            None => self.0.peer_client_any(),
        }
    }

    fn certified(&self, chain: &[CertificateDer<'_>]) -> Option<Certified> {
        match PeerIdentity::of_certificate(chain.first()?) {
            Ok(identity) => (identity.role == Role::Node).then_some(Certified::Name(identity.name)),
            Err(IdentityError::NoRole) if self.0.pins() => Some(Certified::Any),
            Err(_) => None,
        }
    }

    fn server_name(&self, _: &str) -> Option<ServerName<'static>> {
        Some(tls::unchecked_name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_router_and_the_configuration_have_one_set_of_defaults() {
        let limits = Limits::default();
        assert_eq!(router_limits(&limits), router::Limits::default());
        assert_eq!(differing_limits(&limits, router::Limits::default()), []);
    }

    #[test]
    fn a_limit_that_the_cluster_was_initialised_without_is_told_by_its_key() {
        let limits = Limits {
            session_queue_stanzas: 7,
            ..Limits::default()
        };
        let differing = differing_limits(&limits, router::Limits::default());
        assert_eq!(differing, [("limits.session_queue_stanzas", 7, 10_000)]);
    }

    #[test]
    fn all_files_that_are_granted_are_used() {
        let granted = getrlimit(Resource::Nofile);
        // One less, as other tests of this process need files too.
        let fewer = Rlimit {
            current: granted.maximum.map(|files| files - 1),
            ..granted
        };
        setrlimit(Resource::Nofile, fewer).expect("one may always ask for less");
        raise_file_limit(10_000);
        assert_eq!(getrlimit(Resource::Nofile).current, granted.maximum);
    }
}
