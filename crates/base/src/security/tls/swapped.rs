//! The certificate that a port shows, which can change while the port listens.

use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::{CertifiedKey, SingleCertAndKey};

use super::{end_point, is_valid_for, issuer};

/// Gives each handshake the certificate in force.
#[derive(Debug)]
pub struct Swapped(ArcSwap<Shown>);

/// A certificate with its key, and the hash by which clients bind their authentication to it.
#[derive(Debug)]
pub struct Shown {
    key: Arc<CertifiedKey>,
    /// `tls-server-end-point` (RFC 5929, 4.1).
    pub end_point: Option<Vec<u8>>,
    /// The domains to which the CA at the end of the chain is limited.
    permitted: Option<Vec<String>>,
}

impl Swapped {
    pub(super) fn new(key: Arc<CertifiedKey>) -> Self {
        Self(ArcSwap::from_pointee(Shown::new(key)))
    }

    pub(super) fn replace(&self, key: Arc<CertifiedKey>) {
        self.0.store(Arc::new(Shown::new(key)));
    }

    /// The certificate in force.
    pub fn in_force(&self) -> Arc<Shown> {
        self.0.load_full()
    }
}

impl Shown {
    pub(super) fn new(key: Arc<CertifiedKey>) -> Self {
        let end_point = key.cert.first().and_then(|leaf| end_point::hash(leaf));
        let permitted = key.cert.last().and_then(|it| issuer::permitted_domains(it));
        Self {
            key,
            end_point,
            permitted,
        }
    }

    /// The certificate's root CA, if that can vouch only for our own domains, so that installing it
    /// is safe.
    pub fn limited_ca(&self, is_ours: impl Fn(&str) -> bool) -> Option<&CertificateDer<'static>> {
        let is_limited = self.permitted.as_ref()?.iter().all(|it| is_ours(it));
        self.key.cert.last().filter(|_| is_limited)
    }

    /// Whether another certificate has the same issuer and the same names.
    pub fn is_like(&self, other: &CertificateDer<'_>) -> bool {
        let own = self
            .key
            .cert
            .first()
            .and_then(|it| issuer::issuer_and_names(it));
        own.is_some() && own == issuer::issuer_and_names(other)
    }

    /// The certificate, whatever it is valid for.
    pub fn key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.key)
    }

    /// The certificate, if it is valid for a DNS name.
    pub fn valid_for(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        is_valid_for(self.key.cert.first()?, name).then(|| Arc::clone(&self.key))
    }

    /// The configuration of a port, with this certificate in place of the node's.
    pub fn instead(&self, port: &ServerConfig) -> Arc<ServerConfig> {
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
