//! The configuration of a bridge: its identity, its servers, bounds and durations.
//!
//! [`Config::check`] checks it once.

mod secret;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use xmpp_node_api::config::validate_served_domain;
use xmpp_node_api::dns_name;
use xmpp_protocol::framer::Limits;
use xmpp_protocol::jid::{Jid, JidError};

pub use self::secret::Secret;

/// The configuration of a bridge. [`Config::new`] sets the defaults.
#[derive(Debug, Clone)]
pub struct Config {
    /// Unique name of the bridge, e.g. `cb1`: one domain label.
    pub name: String,
    /// The XMPP domain, for which the server's certificate must be valid.
    pub domain: String,
    /// Secret of the bridge.
    pub secret: Secret,
    /// Where servers are found; by default SRV records below the domain.
    pub servers: Servers,
    /// DNS server to ask, port included; by default the system's configuration.
    pub dns: Option<SocketAddr>,
    /// How the connection is secured.
    pub security: Security,
    /// The bridge's certificate, for servers that ask for one beside the secret; by default none.
    pub certificate: Option<OwnCertificate>,
    /// Whether to ask for acknowledgements and resumption (XEP-0198); by default yes. Without them
    /// a stanza counts as accepted once it is written, a silent server is not noticed, and
    /// stanzas on their way are lost when a stream ends.
    pub management: bool,
    /// When a received stanza counts as processed; by default once it is handed over.
    pub confirmation: Confirmation,
    /// The most that may be submitted and not yet accepted.
    pub window: Window,
    /// The most received stanzas held for the application, at least 1, by default 1024. Then
    /// reading stops.
    pub inbox: usize,
    /// Bounds on stanzas from the server; by default larger than those of any node, since nodes
    /// add to stanzas.
    pub limits: Limits,
    /// Timeouts and intervals.
    pub timing: Timing,
}

/// The default of [`Config::limits`]. A stanza may be as long as the largest queue, 1 GiB: one that
/// the bridge refused would end its stream again after each resumption.
const FROM_SERVERS: Limits = Limits {
    max_header_bytes: 4096,
    ..Limits::NONE
};

/// The longest reply that this crate makes by itself; every server accepts so many bytes (RFC 6120,
/// 13.12). A reply repeats the `id` of its request, so the sender of a huge one could otherwise
/// make the server close the bridge's stream.
pub(crate) const MAX_REPLY_BYTES: usize = 10_000;

impl Config {
    /// The configuration of a bridge that finds servers by SRV records and uses XEP-0198.
    pub fn new(
        name: impl Into<String>,
        domain: impl Into<String>,
        secret: Secret,
        security: Security,
    ) -> Self {
        Self {
            name: dns_name::normal(&name.into()),
            domain: dns_name::normal(&domain.into()),
            secret,
            servers: Servers::Srv { owner: None },
            dns: None,
            security,
            certificate: None,
            management: true,
            confirmation: Confirmation::OnHandover,
            window: Window::default(),
            inbox: 1024,
            limits: FROM_SERVERS,
            timing: Timing::default(),
        }
    }

    /// Address of the bridge: `<name>.<domain>`.
    pub fn jid(&self) -> String {
        format!("{}.{}", self.name, self.domain)
    }

    /// The owner name of the SRV records.
    pub fn srv_owner(&self) -> String {
        match &self.servers {
            Servers::Srv { owner: Some(owner) } => owner.clone(),
            _ => format!("_xmpp-component._tcp.{}", self.domain),
        }
    }

    /// Checks the values, without using the network.
    ///
    /// # Errors
    /// [`ConfigError`] names the field.
    pub fn check(&self) -> Result<(), ConfigError> {
        let plain_label = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if self.name.is_empty() || self.name.len() > 63 || !self.name.chars().all(plain_label) {
            return Err(ConfigError::Name(self.name.clone()));
        }
        if !self.domain.is_ascii()
            && let Some(rule) = validate_served_domain(&self.domain)
        {
            return Err(ConfigError::Domain(self.domain.clone(), rule));
        }
        Jid::parse(&self.jid())?;
        if matches!(&self.servers, Servers::List(list) if list.is_empty()) {
            return Err(ConfigError::NoServers);
        }
        if self.inbox == 0 {
            return Err(ConfigError::Zero("inbox"));
        }
        if self.window.stanzas == 0 || self.window.bytes == 0 {
            return Err(ConfigError::Zero("window"));
        }
        if self.timing.ask_when_idle >= self.timing.silence {
            return Err(ConfigError::SilenceTooShort);
        }
        Ok(())
    }
}

/// How servers are found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Servers {
    /// By the SRV records of `owner`, by default `_xmpp-component._tcp.<domain>`. The certificate
    /// must still be valid for the domain.
    Srv {
        /// Owner name of the records.
        owner: Option<String>,
    },
    /// A fixed list, in this order. A single server allows no failover.
    List(Vec<HostPort>),
}

/// A host name or IP address with a port.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct HostPort {
    /// Host name, or an IP address without brackets.
    pub host: String,
    /// TCP port.
    pub port: u16,
}

impl std::str::FromStr for HostPort {
    type Err = ConfigError;

    /// Reads `host:port`, `address:port` or `[address]:port`; without a port it is 5223.
    fn from_str(text: &str) -> Result<Self, ConfigError> {
        let invalid = || ConfigError::HostPort(text.to_owned());
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Ok(Self::from(address));
        }
        let bracketed = text
            .strip_prefix('[')
            .and_then(|text| text.strip_suffix(']'));
        let bare = bracketed.unwrap_or(text);
        if bare.parse::<std::net::IpAddr>().is_ok() {
            return Ok(Self {
                host: bare.to_owned(),
                port: COMPONENT_PORT,
            });
        }
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) => (host, port.parse().map_err(|_| invalid())?),
            None => (text, COMPONENT_PORT),
        };
        if host.is_empty() || host.contains([':', '[', ']', ' ']) {
            return Err(invalid());
        }
        Ok(Self {
            host: host.to_owned(),
            port,
        })
    }
}

impl From<SocketAddr> for HostPort {
    fn from(address: SocketAddr) -> Self {
        Self {
            host: address.ip().to_string(),
            port: address.port(),
        }
    }
}

impl std::fmt::Display for HostPort {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}

/// How the connection is secured.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Security {
    /// TLS 1.2 or later; the server's certificate must be issued for the domain by a CA of this PEM
    /// file, which is read again when it changes.
    Tls {
        /// PEM file of trusted CAs.
        ca: PathBuf,
    },
    /// Like `Tls`, with the CAs of a service binding. As long as the file does not exist, those of
    /// the system are trusted: a server whose certificate is from a public CA needs no others.
    BoundTls {
        /// PEM file of trusted CAs, which may come later.
        ca: PathBuf,
    },
    /// No TLS, for tests and benchmarks. The bridge then connects only to loopback addresses.
    LoopbackOnly,
}

impl Security {
    /// The file with the CAs to trust now; `None` without TLS.
    pub(crate) fn ca(&self) -> Option<PathBuf> {
        match self {
            Self::Tls { ca } => Some(ca.clone()),
            Self::BoundTls { ca } if ca.exists() => Some(ca.clone()),
            Self::BoundTls { ca } => {
                let system = openssl_probe::probe().cert_file;
                Some(system.unwrap_or_else(|| ca.clone()))
            }
            Self::LoopbackOnly => None,
        }
    }
}

/// A certificate that is valid for the bridge's address, and its key: PEM files, read again for
/// every connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnCertificate {
    /// The certificate, followed by intermediates if there are any.
    pub chain: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
}

/// When a received stanza counts as processed, so that the server may forget it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    /// Once it is handed over to the [`Receiver`](crate::Receiver).
    OnHandover,
    /// Once [`Bridge::confirm`](crate::Bridge::confirm) was called for it.
    Explicit,
}

/// The most that may be submitted and not yet accepted. Sending waits while the window is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Window {
    /// Stanzas, at least 1, by default 1024.
    pub stanzas: usize,
    /// Bytes, at least 1, by default 4 MiB. A single larger stanza is accepted too.
    pub bytes: usize,
}

impl Default for Window {
    fn default() -> Self {
        Self {
            stanzas: 1024,
            bytes: 4 * 1024 * 1024,
        }
    }
}

/// The timeouts and intervals of a bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// Silence after which the bridge asks with `<r/>`; by default 500 ms.
    pub ask_when_idle: Duration,
    /// Silence after which the bridge gives up the stream; more than `ask_when_idle`, by default
    /// 1.5 s.
    pub silence: Duration,
    /// Longest wait of a written stanza for an `<r/>`; by default 50 ms.
    pub ask_after: Duration,
    /// Number of written stanzas after which `<r/>` is sent at once; by default 64.
    pub ask_every: u32,
    /// Longest wait of a processed stanza for its acknowledgement; by default 50 ms.
    pub acknowledge_after: Duration,
    /// Number of processed stanzas after which `<a/>` is sent at once; by default 16.
    pub acknowledge_every: u32,
    /// Head start of a connection attempt before the next address is tried in parallel; by default
    /// 150 ms.
    pub next_address: Duration,
    /// Timeout of a TCP connection attempt; by default 3 s.
    pub connect: Duration,
    /// Timeout for TLS, stream header and handshake together; by default 2 s.
    pub authenticate: Duration,
    /// Timeout for `<enable/>` or `<resume/>`, which need a majority of the servers; by default 3
    /// s.
    pub bind: Duration,
    /// Wait for DNS at the first retry before the previous answer is used; by default 150 ms.
    pub resolve_patience: Duration,
    /// First wait between rounds of attempts; later ones double, with jitter; by default 100 ms.
    pub retry_first: Duration,
    /// Longest wait between rounds of attempts; by default 3 s.
    pub retry_longest: Duration,
    /// How long a stop waits until all stanzas are accepted; by default 5 s.
    pub stop: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            ask_when_idle: Duration::from_millis(500),
            silence: Duration::from_millis(1500),
            ask_after: Duration::from_millis(50),
            ask_every: 64,
            acknowledge_after: Duration::from_millis(50),
            acknowledge_every: 16,
            next_address: Duration::from_millis(150),
            connect: Duration::from_secs(3),
            authenticate: Duration::from_secs(2),
            bind: Duration::from_secs(3),
            resolve_patience: Duration::from_millis(150),
            retry_first: Duration::from_millis(100),
            retry_longest: Duration::from_secs(3),
            stop: Duration::from_secs(5),
        }
    }
}

/// What is wrong with a [`Config`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The name is no domain label.
    #[error("bridge name {0:?} must be 1 to 63 letters, digits, '-' or '_'")]
    Name(String),
    /// No cluster serves such a domain.
    #[error("domain {0}: {1}")]
    Domain(String, &'static str),
    /// Name and domain form no valid address.
    #[error("the name and domain do not form a valid XMPP address: {0}")]
    Address(#[from] JidError),
    /// An empty address list.
    #[error("the list of servers is empty")]
    NoServers,
    /// Not a host with a port.
    #[error("{0:?} is not a valid HOST:PORT address")]
    HostPort(String),
    /// A bound is zero.
    #[error("{0} must not be zero")]
    Zero(&'static str),
    /// `silence` is not longer than `ask_when_idle`.
    #[error("timing.ask_when_idle must be shorter than timing.silence")]
    SilenceTooShort,
    /// The domain cannot be the name in a certificate.
    #[error("domain {0:?} is not a valid server name for TLS")]
    CertificateName(String),
    /// The side-car would listen on an address that other machines can reach.
    #[error(
        "{0} is not a loopback address, which the sidecar requires because it does not use TLS"
    )]
    NotLoopback(SocketAddr),
}

/// The default port of components.
const COMPONENT_PORT: u16 = 5223;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cas_of_the_system_are_trusted_until_a_binding_has_others() {
        let directory = tempfile::tempdir().expect("a directory");
        let ca = directory.path().join("ca.crt");
        let security = Security::BoundTls { ca: ca.clone() };
        let system = openssl_probe::probe().cert_file;
        assert_eq!(security.ca(), system.or_else(|| Some(ca.clone())));
        std::fs::write(&ca, "").expect("written");
        assert_eq!(security.ca(), Some(ca));
        assert_eq!(Security::LoopbackOnly.ca(), None);
    }

    #[test]
    fn a_server_is_read_with_and_without_a_port() {
        for (text, host, port) in [
            ("n1.example.test:7000", "n1.example.test", 7000),
            ("n1.example.test", "n1.example.test", 5223),
            ("127.0.0.2:5223", "127.0.0.2", 5223),
            ("127.0.0.2", "127.0.0.2", 5223),
            ("[::1]:9", "::1", 9),
            ("::1", "::1", 5223),
        ] {
            let read: HostPort = text.parse().expect(text);
            assert_eq!((read.host.as_str(), read.port), (host, port));
        }
        for text in ["", ":5", "a:b", "a b:1", "[::1:9"] {
            assert!(text.parse::<HostPort>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_secret_is_not_printed() {
        let config = Config::new(
            "cb1",
            "example.test",
            Secret::text("hidden-word"),
            Security::LoopbackOnly,
        );
        assert!(!format!("{config:?}").contains("hidden-word"));
    }

    #[test]
    fn a_name_with_a_dot_is_refused() {
        let config = Config::new(
            "cb.1",
            "example.test",
            Secret::text("s"),
            Security::LoopbackOnly,
        );
        assert_eq!(config.check(), Err(ConfigError::Name("cb.1".to_owned())));
    }

    #[test]
    fn a_domain_that_no_cluster_serves_is_refused_as_everywhere() {
        let config = Config::new(
            "cb1",
            "B\u{fc}cher.test",
            Secret::text("s"),
            Security::LoopbackOnly,
        );
        let told = config.check().map_err(|error| error.to_string());
        let told = told.expect_err("refused");
        assert!(told.contains("internationalised label"), "{told}");
    }
}
