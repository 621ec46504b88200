//! The certificate that a port shows, which can change while the port listens.

use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::{end_point, is_valid_for};

/// Gives each handshake the certificate in force.
#[derive(Debug)]
pub struct Swapped(ArcSwap<Shown>);

/// A certificate with its key, and the hash by which clients bind their authentication to it.
#[derive(Debug)]
pub struct Shown {
    key: Arc<CertifiedKey>,
    /// `tls-server-end-point` (RFC 5929, 4.1).
    pub end_point: Option<Vec<u8>>,
}

impl Swapped {
    pub(super) fn new(key: Arc<CertifiedKey>) -> Self {
        Self(ArcSwap::from_pointee(Shown::new(key)))
    }

    pub(super) fn replace(&self, key: Arc<CertifiedKey>) {
        self.0.store(Arc::new(Shown::new(key)));
    }

    /// The certificate in force.
    #[must_use]
    pub fn in_force(&self) -> Arc<Shown> {
        self.0.load_full()
    }
}

impl Shown {
    pub(super) fn new(key: Arc<CertifiedKey>) -> Self {
        let end_point = key.cert.first().and_then(|leaf| end_point::hash(leaf));
        Self { key, end_point }
    }

    /// The certificate, whatever it is valid for.
    pub(crate) fn key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.key)
    }

    /// The certificate, if it is valid for a DNS name.
    pub(crate) fn valid_for(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        is_valid_for(self.key.cert.first()?, name).then(|| Arc::clone(&self.key))
    }

    /// The configuration of a port, with this certificate in place of the node's.
    pub(crate) fn instead(&self, port: &ServerConfig) -> Arc<ServerConfig> {
        let mut config = port.clone();
        config.cert_resolver = Arc::new(SingleCertAndKey::from(Arc::clone(&self.key)));
        Arc::new(config)
    }
}

impl ResolvesServerCert for Swapped {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.0.load().key))
    }
}
