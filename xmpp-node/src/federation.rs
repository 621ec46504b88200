//! Streams between servers: what both directions share.
//!
//! | Module | Contents |
//! |---|---|
//! | `incoming` | serves the streams that remote servers open |
//! | `outgoing` | delivers the queues of routes over links to remote servers |
//! | `trust` | verifies the certificates of remote servers |
//!
//! While federation is off, [`Federation`] holds no CA certificates and runs no task.

pub mod incoming;
pub mod outgoing;
pub(crate) mod trust;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::RootCertStore;
use rustls::sign::CertifiedKey;
use tokio::time::Instant;
use tracing::warn;
use xmpp_base::runtime::managed;
use xmpp_base::security::tls::Swapped;
use xmpp_base::system;
use xmpp_core::modules::federation;
use xmpp_core::stream::server::{DialbackSecret, ascii_name};
use xmpp_node_api::config;
use xmpp_node_api::status::{ClientRefusal, FederationPort};
use xmpp_observability::refusals::Refusals;

use self::trust::Trust;
use crate::connection::StreamContext;

/// The system's CAs are read again after this time, so that an update needs no restart.
const ROOTS_LIFETIME: Duration = Duration::from_secs(3600);

/// The parts of the node that all streams between servers share.
#[derive(Debug)]
pub struct Federation {
    pub(crate) context: Arc<StreamContext>,
    /// Why remote servers were refused. They have their own records, so that they never hide those
    /// of clients.
    pub(crate) refusals: Refusals,
    /// The node's own certificate.
    shown: Arc<Swapped>,
    roots: tokio::sync::Mutex<Option<Roots>>,
    ports: Mutex<Vec<FederationPort>>,
    senders: incoming::Senders,
}

#[derive(Debug)]
struct Roots {
    trust: Arc<Trust>,
    /// The settings from which it was made.
    authorities: String,
    by_domain: BTreeMap<String, String>,
    read: Instant,
}

impl Federation {
    pub(crate) fn new(
        context: Arc<StreamContext>,
        shown: Arc<Swapped>,
        settings: &config::Federation,
    ) -> Arc<Self> {
        Arc::new(Self {
            context,
            refusals: Refusals::default(),
            shown,
            roots: tokio::sync::Mutex::default(),
            ports: Mutex::default(),
            senders: incoming::Senders::new(settings),
        })
    }

    /// The CAs of the system, and the CAs and certificates in the settings. They are read when they
    /// are first needed.
    pub(crate) async fn roots(&self) -> Arc<Trust> {
        let mut known = self.roots.lock().await;
        let (authorities, by_domain) = {
            let router = self.context.applied.router();
            let settings = federation::settings(&router);
            let is_current = |it: &&Roots| {
                it.authorities == settings.authorities
                    && it.by_domain == *settings.trusted
                    && it.read.elapsed() < ROOTS_LIFETIME
            };
            if let Some(roots) = known.as_ref().filter(is_current) {
                return Arc::clone(&roots.trust);
            }
            (settings.authorities.clone(), (*settings.trusted).clone())
        };

        let trust = Trust::new(system_roots().await, &authorities, &by_domain);
        if trust.is_empty() {
            warn!(
                "no remote server can be verified: install the system's CA certificates, or {}",
                managed::either(
                    "run `xmpp federation set --ca-file`",
                    "set spec.federation.ca"
                )
            );
        }
        *known = Some(Roots {
            trust: Arc::clone(&trust),
            authorities,
            by_domain,
            read: Instant::now(),
        });
        trust
    }

    /// Frees the memory of the trusted CAs.
    pub(crate) async fn forget_roots(&self) {
        *self.roots.lock().await = None;
    }

    /// Our certificate for a local domain or service, if one is valid for it. The candidates are,
    /// in this order: those of the name and of its parent domains, of the first domain, of the
    /// node, and of all other domains.
    pub(crate) fn certificate(&self, local: &str) -> Option<Arc<CertifiedKey>> {
        let name = ascii_name(local)?;
        let router = self.context.applied.router();
        let of = |domain: &str| {
            self.context
                .domains
                .certificate(&router, domain)?
                .valid_for(&name)
        };
        trust::with_parents(local)
            .chain([router.domain()])
            .find_map(&of)
            .or_else(|| self.shown.in_force().valid_for(&name))
            .or_else(|| router.domains().keys().find_map(|it| of(it)))
    }

    /// Our [certificate](Self::certificate) for a local name, or else the node's. The peer then
    /// says what is wrong with it.
    pub(crate) fn shown_for(&self, local: &str) -> Arc<CertifiedKey> {
        self.certificate(local)
            .unwrap_or_else(|| self.shown.in_force().key())
    }

    /// The secret for dialback keys, which all members derive from the sealing key; `None` before
    /// the node has that key.
    pub(crate) fn dialback(&self) -> Option<DialbackSecret> {
        let key = self.context.sealing.load_full()?;
        let secret = zeroize::Zeroizing::new([&b"dialback "[..], key.expose()].concat());
        Some(DialbackSecret::new(&secret))
    }

    /// The ports for remote servers. There is none while federation is off.
    pub(crate) fn ports(&self) -> Vec<FederationPort> {
        self.ports.lock().clone()
    }

    pub(crate) fn set_ports(&self, ports: Vec<FederationPort>) {
        *self.ports.lock() = ports;
    }

    /// Sets the maximum number of connections from remote servers, and evicts the streams that no
    /// longer fit.
    pub(crate) fn set_connections(&self, connections: usize) {
        self.senders.set_connections(connections);
    }

    /// The number of authenticated incoming streams.
    pub(crate) fn incoming_streams(&self) -> usize {
        self.senders.streams()
    }

    /// The recent refusals of remote servers, one for each cause.
    pub(crate) fn refusals(&self) -> Vec<ClientRefusal> {
        self.refusals.of_clients()
    }
}

pub(crate) async fn system_roots() -> RootCertStore {
    // A simulation must not depend on the files of its host.
    #[cfg(feature = "simulation")]
    if crate::simulation::host().is_some() {
        return RootCertStore::empty();
    }
    if cfg!(test) {
        return RootCertStore::empty();
    }

    let read = system::spawn_blocking(|| {
        let mut store = RootCertStore::empty();
        store.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        store
    });
    read.await.unwrap_or_else(|_| RootCertStore::empty())
}
