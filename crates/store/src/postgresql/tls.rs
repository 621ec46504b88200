//! Verifies the server's certificate as libpq does for each `sslmode`.

use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore, SupportedProtocolVersion};
use tokio_postgres_rustls::MakeRustlsConnect;
use xmpp_net::tls::{ThirdPartyVerifier, provider};

/// What the URL says about TLS.
pub(super) struct Wanted {
    pub(super) checks_name: bool,
    pub(super) sends_name: bool,
    pub(super) versions: Vec<&'static SupportedProtocolVersion>,
}

pub(super) fn connector(wanted: &Wanted, ca: Option<&str>) -> Result<MakeRustlsConnect, String> {
    let given = ca.map(xmpp_files::pem::stored_certificates);
    let given = given
        .transpose()
        .map_err(|error| format!("the CA: {error}"))?
        .unwrap_or_default();
    let mut roots = RootCertStore::empty();
    for certificate in &given {
        roots
            .add(certificate.clone())
            .map_err(|error| format!("the CA: {error}"))?;
    }
    if ca.is_none() && wanted.checks_name {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    }
    let roots = (ca.is_some() || wanted.checks_name).then_some(roots);
    let verifier = ThirdPartyVerifier::new(roots, given, wanted.checks_name);
    let mut tls = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&wanted.versions)
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    tls.alpn_protocols = vec![b"postgresql".to_vec()];
    tls.enable_sni = wanted.sends_name;
    Ok(MakeRustlsConnect::new(tls))
}
