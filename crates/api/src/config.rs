//! The node's configuration: one TOML file, typed, unknown keys refused.
//!
//! A file names at least the node, the domain and the certificates; everything else has a default:
//! ```toml
//! [node]
//! name = "xmpp1"
//! dir = "/var/lib/xmpp"
//!
//! [xmpp]
//! domain = "example.test"
//!
//! [component]
//! certificate = "component.crt"
//! key = "component.key"
//!
//! [peer]
//! advertise = "xmpp1.example.test:7222"
//! certificate = "peer.crt"
//! key = "peer.key"
//! ca = "ca.crt"
//! ```
//! Relative paths are relative to the directory of the file. Durations are strings such as
//! `"150ms"` or `"30s"`. No field holds a secret: keys are named by their files, and bridge secrets
//! are in the replicated state. [`Config::validation_errors`] checks everything that needs no file;
//! the node's `Settings` checks the rest.

mod browsers;
mod check;
mod federation;
mod floating;
mod limits;
mod proxies;
mod store;
mod timing;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

pub use self::browsers::{Relay, RelayKind, Token, Transport};
pub use self::check::{
    Bounds, ValidationError, bounds, validate_cluster_id, validate_domain, validate_expected_users,
    validate_name, validate_not_international, validate_served_domain,
};
pub use self::federation::{Federation, File};
pub use self::floating::floating_listeners;
pub use self::limits::{HIGHEST_STANZA_LIMIT, Limits};
pub use self::proxies::{Listener, Network};
pub use self::store::Store;
pub use self::timing::{ClientTiming, Timing};
use crate::address::HostPort;
use crate::dns_name;
use crate::time::duration_text;

/// A node's configuration file without `[federation]`, which [`File`] adds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Config {
    /// The node's name and data directory.
    pub node: Node,
    /// The XMPP domain and additional IP addresses.
    pub xmpp: Xmpp,
    /// The listener for components (Call Bridges).
    pub component: Component,
    /// The listeners for clients; disabled if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clients: Option<Clients>,
    /// The listener for other nodes.
    pub peer: Peer,
    /// The admin API, used by the operator and the command line.
    pub admin: Admin,
    /// The listener for health checks and metrics.
    pub metrics: Metrics,
    /// The listener for the web pages.
    pub web: Web,
    /// Which cluster this node belongs to.
    pub cluster: Cluster,
    /// The location of the embedded store.
    #[serde(skip_serializing_if = "Store::is_default")]
    pub store: Store,
    /// Limits.
    pub limits: Limits,
    /// Timeouts.
    pub timing: Timing,
    /// STUN and TURN servers for clients.
    #[serde(rename = "relay", skip_serializing_if = "Vec::is_empty")]
    pub relays: Vec<Relay>,
}

/// `[node]`: the node's name and data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    /// Permanent name of the node, unique in the cluster: 1 to 63 bytes of `a-z`, `0-9`, `-` and
    /// `.`, beginning and ending with a letter or digit. No default. The peer certificate must
    /// contain the name as `xmpp-cluster:node/<name>`.
    pub name: String,
    /// Directory for the Raft log, the snapshots and the node identity. It is created at startup
    /// if its parent exists. No default.
    pub dir: PathBuf,
}

/// `[xmpp]`: the XMPP domain and additional IP addresses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Xmpp {
    /// The XMPP domain: an ASCII DNS name of at most 253 bytes. Bridges have the address
    /// `<bridge>.<domain>`. No default. The component certificate must be valid for it.
    #[serde(deserialize_with = "dns_name::deserialize")]
    pub domain: String,
    /// Up to 16 additional IP addresses on which the node accepts bridges and clients, on the same
    /// ports. If this is set, `component.listen` and the listeners in `[clients]` must not use
    /// a wildcard address. Default none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also_at: Vec<IpAddr>,
    /// Up to 16 [floating addresses](../how-to/floating-address.md), which keepalived assigns to
    /// one member at a time. The node accepts bridges, clients and remote servers on them, on
    /// the same ports. This includes only the listeners that have the IP address of
    /// `clients.listen`, or a wildcard. Default none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub floating_addresses: Vec<IpAddr>,
}

/// `[component]`: the XEP-0114 listener.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Component {
    /// Address and port of the direct TLS listener. Default `[::]:5223`.
    #[serde(default = "component_listen")]
    pub listen: SocketAddr,
    /// PEM file with the certificate presented to components, followed by any intermediate
    /// certificates. No default. The file is reloaded when it changes.
    pub certificate: PathBuf,
    /// PEM file with the certificate's private key. No default. The file is reloaded when it
    /// changes.
    pub key: PathBuf,
    /// PEM file with the issuing CAs, intermediates first. They are sent after the certificate.
    /// Default none.
    pub chain: Option<PathBuf>,
    /// Address and port of a second listener without TLS; must be a loopback address. Default
    /// none.
    pub plain_listen: Option<SocketAddr>,
    /// PEM file with the CAs that issue bridge certificates. If this is set, a bridge needs both
    /// its secret and a certificate for its name, such as `cb1.example.test`. Default none: no
    /// certificate is requested. The file is reloaded when it changes.
    pub client_ca: Option<PathBuf>,
    /// IP addresses and networks of the proxies that send the address of a bridge by the PROXY
    /// protocol, version 1 or 2; at most 256. Default none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trusted_proxies: Vec<Network>,
}

/// `[clients]`: the listeners for XMPP clients, which are disabled without this section. They use
/// the component certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Clients {
    /// Address and port of the STARTTLS listener, or `"off"`. Default `[::]:5222`.
    #[serde(with = "listen_or_off")]
    pub listen: Option<SocketAddr>,
    /// Address and port of the direct TLS listener (XEP-0368), or `"off"`. Default `[::]:5221`.
    #[serde(with = "listen_or_off")]
    pub direct_listen: Option<SocketAddr>,
    /// Address and port of the HTTPS listener for WebSocket (RFC 7395) and BOSH, or `"off"`.
    /// Default `"off"`.
    #[serde(with = "listen_or_off", skip_serializing_if = "Option::is_none")]
    pub websocket_listen: Option<SocketAddr>,
    /// Address and port of the plain HTTP listener for proxies that terminate TLS, or `"off"`.
    /// Only `clients.trusted_proxies` can open streams on it. Default `"off"`.
    #[serde(with = "listen_or_off", skip_serializing_if = "Option::is_none")]
    pub http_listen: Option<SocketAddr>,
    /// IP addresses and networks of [proxies](../how-to/proxies.md), such as `["192.0.2.7",
    /// "10.0.0.0/8"]`; at most 256. Limits and logs use the client address that these proxies
    /// report. Default none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub trusted_proxies: Vec<Network>,
    /// The listeners on which trusted proxies send the client address by the PROXY protocol,
    /// version 1 or 2: any of `"listen"`, `"direct_listen"`, `"websocket_listen"` and
    /// `"http_listen"`. Default none: the address is read from `X-Forwarded-For`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub proxy_protocol: Vec<Listener>,
    /// The action when a client requests a resource that is in use: `replace` closes the older
    /// stream, `refuse` rejects the newer stream, and `rename` assigns a different resource to
    /// the newer stream. Default `replace`.
    pub on_conflict: OnConflict,
    /// Maximum number of concurrent resources per user. Default 16; 1 to 1 000.
    pub resources: u32,
    /// Maximum number of users in the cluster. At this limit, the node rejects new users. The
    /// default follows the [expected number of users](../how-to/capacity.md#expected-users).
    /// Default 10 000; 1 to 1 000 000.
    pub users: u32,
    /// Rate limit for one client stream, in stanzas per second. Excess stanzas are delayed, not
    /// rejected. Default none; 1 to 1 000 000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stanzas_per_second: Option<u32>,
    /// Rate limit for one client stream, in bytes per second. Default none; 1 024 to 1 073 741
    /// 824.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<u64>,
    /// Idle time after which the node pings a client. The client must respond within 10 s. Default
    /// `timing.idle_timeout`; 5s to 24h. XEP-0478 announces it as `idle-seconds`. If neither key
    /// is set, the timeout for chat clients is 10m, with keepalive probes after 3m.
    #[serde(
        with = "duration_text::optional",
        skip_serializing_if = "Option::is_none"
    )]
    pub idle_timeout: Option<Duration>,
    /// Idle time after which TCP keepalive probes are sent to a client. Default half of
    /// `clients.idle_timeout` but at most 3m, or 15s; 1s to 2h.
    #[serde(
        with = "duration_text::optional",
        skip_serializing_if = "Option::is_none"
    )]
    pub keepalive: Option<Duration>,
    /// Resumption timeout (XEP-0198) for a client that does not request a specific timeout.
    /// Default `timing.detach_timeout`; 1s to 24h, and at least `timing.quorum_grace`. If
    /// neither key is set, the timeout is 10m for chat clients and after a node failure, and
    /// 72h for chat clients with a push registration. In Jitsi's domains it is then 60s, also
    /// after a node failure.
    #[serde(
        with = "duration_text::optional",
        skip_serializing_if = "Option::is_none"
    )]
    pub detach_timeout: Option<Duration>,
    /// Maximum resumption timeout that a client can request (`max` in XEP-0198). Default
    /// `clients.detach_timeout`; 1s to 24h, and at least `clients.detach_timeout`. A value
    /// below 10m also limits the timeout after a node failure.
    #[serde(
        with = "duration_text::optional",
        skip_serializing_if = "Option::is_none"
    )]
    pub detach_timeout_max: Option<Duration>,
    /// Whether clients may use SASL PLAIN over TLS. Each such login uses a few milliseconds of CPU
    /// time. Default `false`.
    pub plain: bool,
    /// Whether clients may log in without a password (ANONYMOUS). Each client gets a temporary
    /// user with a random name, which is deleted when the session ends. Default `false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub anonymous: bool,
    /// Maximum number of temporary users in the cluster. At this limit, the node rejects anonymous
    /// logins. Default 1 000; 1 to 100 000.
    #[serde(skip_serializing_if = "is_usual_anonymous")]
    pub anonymous_users: u32,
    /// Maximum number of temporary users per IP address. All clients behind an untrusted proxy
    /// share the proxy's address. Default half of `clients.anonymous_users`; 1 to 100 000.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub anonymous_per_address: Option<u32>,
    /// PEM file with the CAs of users' certificates. A client whose certificate contains a user's
    /// address (`id-on-xmppAddr`) needs no password (EXTERNAL). Default none: no certificate
    /// is requested. The file is reloaded when it changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_ca: Option<PathBuf>,
    /// Origins of the web pages that may connect by WebSocket or BOSH, such as
    /// `https://meet.example.test`; at most 64. Clients that send no origin, such as native apps,
    /// are always allowed. Default all.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub websocket_origins: Vec<String>,
    /// Requires anonymous clients to present a token; see `[clients.token]`. Default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub token: Option<Token>,
}

/// The action when a stream requests a resource that is in use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum OnConflict {
    /// The older stream is closed with `conflict`.
    #[default]
    Replace,
    /// The request of the newer stream is rejected.
    Refuse,
    /// The newer stream is assigned a different resource.
    Rename,
}

impl Default for Clients {
    fn default() -> Self {
        Self {
            listen: Some(any(5222)),
            direct_listen: Some(any(5221)),
            websocket_listen: None,
            http_listen: None,
            trusted_proxies: Vec::new(),
            proxy_protocol: Vec::new(),
            on_conflict: OnConflict::default(),
            resources: 16,
            users: 10_000,
            stanzas_per_second: None,
            bytes_per_second: None,
            idle_timeout: None,
            keepalive: None,
            detach_timeout: None,
            detach_timeout_max: None,
            plain: false,
            anonymous: false,
            anonymous_users: DEFAULT_ANONYMOUS_USERS,
            anonymous_per_address: None,
            client_ca: None,
            websocket_origins: Vec::new(),
            token: None,
        }
    }
}

/// The default of `clients.anonymous_users`.
const DEFAULT_ANONYMOUS_USERS: u32 = 1_000;

// The default is not written, because a changed file makes the operator replace the pods.
fn is_usual_anonymous(users: &u32) -> bool {
    *users == DEFAULT_ANONYMOUS_USERS
}

/// `[peer]`: the mutual TLS listener for other nodes, and this node's own internal certificate,
/// which the admin port uses too.
#[skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// Address and port of the listener. Default `[::]:7222`.
    #[serde(default = "peer_listen")]
    pub listen: SocketAddr,
    /// Host and port that other nodes use to connect to this node. No default.
    pub advertise: HostPort,
    /// PEM file with the node's certificate. With `ca`, it must be issued by the cluster's
    /// internal CA for server and client use, and contain the URI `xmpp-cluster:node/<name>`.
    /// With `trust`, the URI is not required and all nodes can share one certificate. No
    /// default. The file is reloaded when it changes.
    pub certificate: PathBuf,
    /// PEM file with the certificate's private key. No default. The file is reloaded when it
    /// changes.
    pub key: PathBuf,
    /// PEM file with the cluster's internal CA. It can contain several certificates during a CA
    /// rotation. Default none; this or `trust` is required. The file is reloaded when it
    /// changes.
    pub ca: Option<PathBuf>,
    /// PEM file with the certificates of the other nodes. Each is trusted until it expires,
    /// regardless of its issuer. Listing a CA is not sufficient to trust the certificates that
    /// it issued. Requires `admin.listen = "off"`. Default none. The file is reloaded when it
    /// changes.
    pub trust: Option<PathBuf>,
    /// Up to 64 DNS names of nodes. A certificate is also trusted if a CA in `trust` issued it for
    /// one of these names. Default none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub trust_names: Vec<String>,
}

/// `[admin]`: the admin API, by mutual TLS and by a unix socket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Admin {
    /// Address and port of the mutual TLS listener, or `"off"`. Default `[::]:8443`.
    #[serde(with = "listen_or_off")]
    pub listen: Option<SocketAddr>,
    /// Path of the Unix socket, at most 100 bytes; only the node's own user may open it.
    /// Default `admin.sock` in `node.dir`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub socket: Option<PathBuf>,
}

impl Default for Admin {
    fn default() -> Self {
        Self {
            listen: Some(any(8443)),
            socket: None,
        }
    }
}

/// `[metrics]`: plain HTTP for `/metrics`, `/livez` and `/readyz`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Metrics {
    /// Address and port of the listener, or `"off"`. Default `[::]:9090`.
    #[serde(with = "listen_or_off")]
    pub listen: Option<SocketAddr>,
}

impl Default for Metrics {
    fn default() -> Self {
        Self {
            listen: Some(any(9090)),
        }
    }
}

/// `[web]`: the web pages, always served by TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Web {
    /// Address and port of the listener, or `"off"`. Must be a loopback address unless
    /// `certificate` is set. Default `127.0.0.1:8445`.
    #[serde(with = "listen_or_off")]
    pub listen: Option<SocketAddr>,
    /// PEM file with the certificate presented to browsers, followed by any intermediate
    /// certificates. Default that of `[component]`. The file is reloaded when it changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate: Option<PathBuf>,
    /// PEM file with the certificate's private key. Default that of `[component]`. The file is
    /// reloaded when it changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// Optional file with the web accounts, written by `xmpp web add`. Default `web-passwords` in
    /// `node.dir`. The file is reloaded when it changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub passwords: Option<PathBuf>,
}

impl Default for Web {
    fn default() -> Self {
        Self {
            listen: Some(SocketAddr::new(Ipv4Addr::LOCALHOST.into(), 8445)),
            certificate: None,
            key: None,
            passwords: None,
        }
    }
}

/// `[cluster]`: which cluster this node belongs to.
#[skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cluster {
    /// Cluster ID that this node expects: 1 to 64 bytes of letters, digits, `-`, `_` and `.`. A
    /// node does not initialise or join a cluster with a different ID. Default none: the node
    /// permanently adopts the ID of its first cluster.
    pub id: Option<String>,
    /// Up to 16 peer addresses (`host:7222`) that an empty node contacts to join the cluster.
    /// Default none: it waits for `initialize` or `join`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seeds: Vec<HostPort>,
    /// File with the key that encrypts secrets in the log and the snapshots: 32 bytes, raw or as
    /// 64 hexadecimal digits. Default none: the first node generates one, and each new member
    /// gets it from the cluster.
    pub sealing_key: Option<PathBuf>,
    /// Directory with the [CAs](../how-to/pki.md#the-clusters-own-cas) created by `xmpp init`. The
    /// node uses them to invite hosts and to renew the certificate that it presents to
    /// clients. Default none.
    pub ca_dir: Option<PathBuf>,
}

const fn any(port: u16) -> SocketAddr {
    SocketAddr::new(IpAddr::V6(Ipv6Addr::UNSPECIFIED), port)
}

const fn component_listen() -> SocketAddr {
    any(5223)
}

const fn peer_listen() -> SocketAddr {
    any(7222)
}

/// A listener that the value `off` disables, because TOML has no null.
mod listen_or_off {
    use super::SocketAddr;
    use serde::de::Error as _;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(
        value: &Option<SocketAddr>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        match value {
            Some(address) => serializer.collect_str(address),
            None => serializer.serialize_str("off"),
        }
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<SocketAddr>, D::Error> {
        let text = String::deserialize(deserializer)?;
        if text == "off" {
            return Ok(None);
        }
        text.parse().map(Some).map_err(|_| {
            D::Error::custom("must be an IP address and port such as \"[::]:8443\", or \"off\"")
        })
    }
}

#[cfg(test)]
mod tests;
