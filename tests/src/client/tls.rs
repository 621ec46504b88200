//! The TLS configuration of clients.

use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::TlsConnector;

/// Trusts the CA in this file.
pub(super) fn connector(ca: &Path) -> Result<TlsConnector> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(ca)? {
        roots.add(certificate?)?;
    }

    let mut config = ClientConfig::builder_with_provider(xmpp_net::tls::provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    // Each client stands for another device, which has no session of TLS to resume.
    config.resumption = rustls::client::Resumption::disabled();
    Ok(Arc::new(config).into())
}
