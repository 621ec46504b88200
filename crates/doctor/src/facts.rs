//! The observed facts as plain values. [`crate::observe`] collects them, and [`crate::checks`]
//! derives findings from them.
//!
//! Bounds are those of [`crate::observe`].

use std::net::{IpAddr, SocketAddr};

use xmpp_node_api::admin::{DirectoryReport, FederationTrial, GroupDetails, WebAccount};
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::{FederatedName, NodeStatus, RelayStatus};
use xmpp_node_api::time::Timestamp;
use xmpp_protocol::error::StreamCondition;

pub use xmpp_net::certificate::Certificate;

/// All observed facts.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// Time by this machine's clock.
    pub now: Timestamp,
    /// The XMPP domain, if it is known.
    pub domain: Option<String>,
    /// Owner name of the bridges' SRV records, if it is not the default.
    pub srv: Option<String>,
    /// The facts are from a member's pod, which cannot judge the access from outside Kubernetes:
    /// it does not know whether the cluster is exposed, and its NetworkPolicy limits what it
    /// reaches.
    pub is_pod_view: bool,
    /// The DNS servers with their answers.
    pub resolvers: Vec<Resolver>,
    /// The asked nodes, beginning with the one that the user named.
    pub nodes: Vec<Node>,
    /// The tested ports.
    pub ports: Vec<Port>,
    /// The relays that nodes name.
    pub relays: Vec<Relay>,
    /// The directories that nodes have tried.
    pub directories: Vec<TriedDirectory>,
    /// The groups with rooms and with members from a former directory.
    pub unshared_groups: Vec<GroupDetails>,
    /// The web accounts that nodes list, each with the name of the node.
    pub web_accounts: Vec<(String, WebAccount)>,
    /// Certificate files.
    pub files: Vec<KeyFiles>,
    /// Faults of a configuration file, with its path.
    pub configuration: Option<(String, Vec<ValidationError>)>,
    /// The result of the trial handshake of a bridge, if there was one.
    pub trial: Option<Trial>,
    /// How remote servers find the cluster.
    pub federation: Federation,
}

/// The labels of the SRV records for remote servers.
pub const SERVER_LABELS: [&str; 2] = ["_xmpp-server", "_xmpps-server"];

/// The facts about federation that a status lacks.
#[derive(Clone, Debug, Default)]
pub struct Federation {
    /// The SRV records of the names that federate.
    pub services: Vec<Lookup>,
    /// The names that federate, and the targets of the records.
    pub hosts: Vec<Host>,
    /// The ports in the records that are unreachable, with the reason.
    pub closed: Vec<(SocketAddr, String)>,
    /// The result of the trial of a remote domain, or why it could not run.
    pub trial: Option<Result<FederationTrial, String>>,
}

impl Facts {
    /// Whether any node or server answered.
    pub fn reached(&self) -> bool {
        let answered = |resolver: &Resolver| {
            let mut lookups = resolver.services.iter();
            lookups.any(|lookup| !matches!(lookup.found, Found::Failed(_)))
        };
        self.nodes.iter().any(|node| node.reported.is_ok())
            || self.resolvers.iter().any(answered)
            || self
                .ports
                .iter()
                .any(|port| !matches!(port.reach, Reach::Closed(_)))
    }

    /// The name of a service's SRV records, without the final dot.
    pub fn owner(&self, service: Service) -> String {
        match (&self.srv, service) {
            (Some(srv), Service::Component) => srv.clone(),
            _ => {
                let domain = self.domain.as_deref().unwrap_or_default();
                format!("{}.{domain}", service.label())
            }
        }
    }

    /// The statuses of the nodes that answered.
    pub fn statuses(&self) -> impl Iterator<Item = &NodeStatus> {
        self.nodes
            .iter()
            .filter_map(|node| node.reported.as_ref().ok())
    }

    /// Whether the service is that of bridges, in a cluster that is known to have none, and nobody
    /// has named its record.
    pub fn is_unused(&self, service: Service) -> bool {
        let mut members = self
            .statuses()
            .filter(|it| it.cluster_id.is_some())
            .peekable();
        service == Service::Component
            && self.srv.is_none()
            && members.peek().is_some()
            && members.all(|it| it.bridges.is_empty())
    }

    /// The names that federate, according to the first node that reports any.
    pub fn federated_names(&self) -> impl Iterator<Item = &FederatedName> {
        let first = self.statuses().find_map(|it| it.federation.as_ref());
        first.into_iter().flat_map(|it| &it.names)
    }

    /// The facts about a port.
    pub fn port(&self, address: SocketAddr, service: Service) -> Option<&Port> {
        let is = |port: &&Port| port.address == address && port.service == service;
        self.ports.iter().find(is)
    }
}

/// The service at a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Service {
    /// Components, by TLS.
    Component,
    /// Clients, STARTTLS.
    Client,
    /// Clients, direct TLS.
    ClientDirect,
    /// Browsers, by WebSocket.
    Browser,
    /// Other nodes, by mutual TLS.
    Peer,
}

/// A STUN or TURN server that clients are told of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relay {
    /// The server.
    pub relay: RelayStatus,
    /// Why the relay did not answer, if it did not.
    pub failure: Option<String>,
}

/// The directory of a domain, as one node has found it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TriedDirectory {
    /// The name of the node.
    pub node: String,
    /// The domain.
    pub domain: String,
    /// The outcome.
    pub report: DirectoryReport,
}

impl Service {
    /// The services with DNS records.
    pub const PUBLIC: [Self; 3] = [Self::Component, Self::Client, Self::ClientDirect];

    /// Label of the SRV record, and name of the port.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Component => "_xmpp-component._tcp",
            Self::Client => "_xmpp-client._tcp",
            Self::ClientDirect => "_xmpps-client._tcp",
            Self::Browser => "_xmpp-browser._tcp",
            Self::Peer => "_xmpp-peer._tcp",
        }
    }

    /// The name in messages.
    pub const fn shown(self) -> &'static str {
        match self {
            Self::Component => "components",
            Self::Client => "clients",
            Self::ClientDirect => "clients (direct TLS)",
            Self::Browser => "browsers",
            Self::Peer => "nodes",
        }
    }

    /// The default port.
    pub const fn default_port(self) -> u16 {
        match self {
            Self::Component => 5223,
            Self::Client => 5222,
            Self::ClientDirect => 5221,
            Self::Browser => 5443,
            Self::Peer => 7222,
        }
    }

    /// The configuration key for its address.
    pub const fn key(self) -> &'static str {
        match self {
            Self::Component => "component.listen",
            Self::Client => "clients.listen",
            Self::ClientDirect => "clients.direct_listen",
            Self::Browser => "clients.websocket_listen",
            Self::Peer => "peer.listen",
        }
    }

    /// The recommended priority and weight of its records.
    pub const fn usual_order(self) -> (u16, u16) {
        match self {
            Self::Component | Self::Browser | Self::Peer => (0, 0),
            Self::Client | Self::ClientDirect => (10, 50),
        }
    }
}

/// A DNS server, or the resolver of the system.
#[derive(Clone, Debug)]
pub struct Resolver {
    /// `127.0.0.1:53`, or `the system's`.
    pub name: String,
    /// The SRV records of each requested name.
    pub services: Vec<Lookup>,
    /// The targets of the records, the hosts of the members, and the name in links.
    pub hosts: Vec<Host>,
}

/// One name and its SRV records.
#[derive(Clone, Debug)]
pub struct Lookup {
    /// The name, without the final dot.
    pub owner: String,
    /// The answer.
    pub found: Found<Vec<Srv>>,
}

/// An answer of DNS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found<T> {
    /// Records were found.
    Some(T),
    /// There are no records.
    None,
    /// There was no answer, for this reason.
    Failed(String),
}

/// An SRV record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Srv {
    /// Lower ones are tried first.
    pub priority: u16,
    /// Share within a priority.
    pub weight: u16,
    /// TCP port.
    pub port: u16,
    /// Target without the final dot; empty for `.`.
    pub target: String,
    /// Time to live in seconds.
    pub ttl: u32,
}

/// The target of an SRV record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// The target's name.
    pub name: String,
    /// The name that it is an alias of.
    pub alias: Option<String>,
    /// The target's addresses.
    pub addresses: Found<Vec<IpAddr>>,
}

/// An asked node.
#[derive(Clone, Debug)]
pub struct Node {
    /// Address of the request.
    pub at: String,
    /// Whether the user named it. Other nodes were found by the doctor.
    pub named: bool,
    /// Time by this machine's clock, halfway between request and response.
    pub asked: Timestamp,
    /// Milliseconds from request to response.
    pub took_ms: u64,
    /// The node's status, or why there is none.
    pub reported: Result<NodeStatus, String>,
}

/// A tested port.
#[derive(Clone, Debug)]
pub struct Port {
    /// Address.
    pub address: SocketAddr,
    /// The expected service.
    pub service: Service,
    /// Names of the nodes and SRV targets that have this port; empty for a guess.
    pub of: Vec<String>,
    /// The result.
    pub reach: Reach,
}

/// The result of a port test.
#[derive(Clone, Debug)]
pub enum Reach {
    /// The connection failed, for this reason.
    Closed(String),
    /// The port does not offer the service, for this reason.
    Odd(String),
    /// The port offers the service.
    Served {
        /// The certificate chain of the server.
        chain: Vec<Certificate>,
        /// The result of the check against the trusted CAs, if there are any.
        trust: Option<Result<(), Distrust>>,
    },
}

/// Why a chain is not trusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Distrust {
    /// The chain does not lead to a trusted CA.
    UnknownIssuer,
    /// Another reason.
    Other(String),
}

/// The files of a certificate and its key.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    /// Section of the configuration: `component` or `peer`.
    pub section: &'static str,
    /// Path of the certificate.
    pub certificate_file: String,
    /// Path of the key.
    pub key_file: String,
    /// Path of the file with intermediates, if there is one.
    pub chain_file: Option<String>,
    /// The certificates of both files, in order, or why they cannot be read.
    pub chain: Result<Vec<Certificate>, String>,
    /// Whether the key belongs to the first certificate, or why it cannot be used.
    pub key: Result<bool, String>,
    /// The result of the check against the configured CAs (`peer.ca`) or the trusted ones.
    pub trust: Option<Result<(), Distrust>>,
    /// The name for which the certificate must be valid.
    pub name: String,
    /// Whether the peers pin this certificate (`peer.trust`), so that its issuer and names do not
    /// matter.
    pub pinned: bool,
}

/// The result of the trial handshake of a bridge.
#[derive(Clone, Debug)]
pub struct Trial {
    /// Name of the bridge.
    pub bridge: String,
    /// Number of given servers; 0 if DNS was used.
    pub given: usize,
    /// One attempt for each address of each server.
    pub attempts: Vec<Attempt>,
}

/// An attempt at one server.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// Host and port, such as `xmpp1.example.test:5223`.
    pub server: String,
    /// The server's address, if the name has one.
    pub address: Option<SocketAddr>,
    /// The result.
    pub outcome: Outcome,
}

/// The result of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The connection failed.
    NotConnected(String),
    /// The port does not speak TLS.
    NotTls(String),
    /// TLS failed.
    NotSecured(String),
    /// The server ended the stream before the handshake, with this error if there was one.
    NotOpened(Option<StreamCondition>, String),
    /// The server refused the secret.
    Refused(StreamCondition),
    /// The server accepted the secret.
    Accepted,
}
