//! The TLS configuration of a bridge: version 1.2 or later, with the CAs of a file. The server's
//! certificate must be valid for the XMPP domain (RFC 6120, 13.7.2).
//!
//! The files are read for each connection, so the next one uses replaced files.

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use tokio_rustls::TlsConnector;
use xmpp_files::pem;

use crate::config::{ConfigError, OwnCertificate};
use crate::error::Failure;
use crate::files::read;

/// Creates a connector that trusts the CAs in a file, and sends a certificate to servers that ask
/// for one.
pub(crate) async fn connector(
    ca: &Path,
    own: Option<&OwnCertificate>,
) -> Result<TlsConnector, Failure> {
    let roots = read(ca)
        .await
        .and_then(|bytes| roots(&bytes).map_err(|what| invalid(ca, &what)));
    let roots = roots.map_err(|error| Failure::TrustedCa(error.into()))?;
    let provider = xmpp_net::tls::provider();
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("the provider has cipher suites of TLS 1.2 and 1.3")
        .with_root_certificates(roots);
    let config = match own {
        None => builder.with_no_client_auth(),
        Some(own) => {
            let unusable = |error: io::Error| Failure::OwnCertificate(error.into());
            let paired = async {
                let chain = pem::certificates(&read(&own.chain).await?);
                let chain = chain.map_err(|fault| invalid(&own.chain, &fault))?;
                let key = pem::key(&read(&own.key).await?);
                let key = key.map_err(|fault| invalid(&own.key, &fault))?;
                let paired = builder.with_client_auth_cert(chain, key);
                paired.map_err(|error| invalid(&own.key, &error))
            };
            paired.await.map_err(unusable)?
        }
    };
    Ok(TlsConnector::from(Arc::new(config)))
}

/// The name to verify.
pub(crate) fn server_name(domain: &str) -> Result<ServerName<'static>, ConfigError> {
    ServerName::try_from(domain.to_owned())
        .map_err(|_| ConfigError::CertificateName(domain.to_owned()))
}

fn invalid(path: &Path, what: &dyn std::fmt::Display) -> io::Error {
    io::Error::new(
        io::ErrorKind::InvalidData,
        format!("{}: {what}", path.display()),
    )
}

fn roots(bytes: &[u8]) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    for certificate in pem::certificates(bytes).map_err(|fault| fault.to_string())? {
        roots.add(certificate).map_err(|error| error.to_string())?;
    }
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_file_without_certificates_is_refused_by_name() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        let error = connector(file.path(), None).await.err().expect("an error");
        assert!(
            error
                .to_string()
                .contains(&file.path().display().to_string()),
            "{error}"
        );
        assert!(error.to_string().contains("no certificate"), "{error}");
    }
}
