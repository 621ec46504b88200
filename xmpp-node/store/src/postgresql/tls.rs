//! Verifies the server's certificate as libpq does for each `sslmode`.
//!
//! Beyond webpki, it takes any certificate where nothing is to be verified, one that is itself among the given CAs, and the common name of
//! one that has no subjectAltName. A chain is only ever verified by webpki.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    SupportedProtocolVersion,
};
use tokio_postgres_rustls::MakeRustlsConnect;
use xmpp_node_client::tls::{Leaf, Shown, provider};

const REISSUE: &str = "issue a certificate with the extensions subjectAltName=DNS:HOST and basicConstraints=CA:FALSE, or use the \
 server's own certificate as the CA";

/// What the URL says about TLS.
pub(super) struct Wanted {
    pub(super) checks_name: bool,
    pub(super) sends_name: bool,
    pub(super) versions: Vec<&'static SupportedProtocolVersion>,
}

#[derive(Debug)]
struct Verifier {
    /// `None` if any certificate will do.
    roots: Option<RootCertStore>,
    /// The certificates that the administrator has given.
    given: Vec<CertificateDer<'static>>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

pub(super) fn connector(wanted: &Wanted, ca: Option<&str>) -> Result<MakeRustlsConnect, String> {
    let given = ca.map(|pem| xmpp_files::pem::certificates(pem.as_bytes()));
    let given = given
        .transpose()
        .map_err(|fault| format!("the CA: {fault}"))?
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
    let verifier = Verifier {
        roots: (ca.is_some() || wanted.checks_name).then_some(roots),
        given,
        checks_name: wanted.checks_name,
        algorithms: provider().signature_verification_algorithms,
    };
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

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(roots) = &self.roots else {
            return Ok(ServerCertVerified::assertion());
        };
        let leaf = Leaf::parse(certificate)?;
        let unfit =
            |why: &str| Error::General(format!("the server's certificate {why}: {REISSUE}"));
        if self.given.iter().any(|it| it[..] == certificate[..]) {
            leaf.require_valid(now)?;
        } else if !leaf.is_version_3() {
            return Err(unfit("has X.509 version 1, without extensions"));
        } else if leaf.is_ca() {
            return Err(unfit("is marked as a CA"));
        } else {
            Shown {
                certificate,
                intermediates,
                now,
            }
            .issued_by(roots)?;
        }
        // Public CAs do not vouch for common names.
        match leaf.only_name().filter(|_| !self.given.is_empty()) {
            _ if !self.checks_name => {}
            Some(name) if name.eq_ignore_ascii_case(&host.to_str()) => {}
            Some(name) => return Err(unfit(&format!("is valid only for {name:?}"))),
            None => verify_server_name(&ParsedCertificate::try_from(certificate)?, host)?,
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let leaf = Leaf::parse(certificate)?;
        if leaf.is_version_3() {
            return verify_tls12_signature(message, certificate, signed, &self.algorithms);
        }
        // rustls has no variant of that function for a bare key.
        let schemes = self.algorithms.mapping.iter();
        schemes
            .filter(|(scheme, _)| *scheme == signed.scheme)
            .flat_map(|(_, algorithms)| *algorithms)
            .find_map(|it| {
                it.verify_signature(leaf.key(), message, signed.signature())
                    .ok()
            })
            .map(|()| HandshakeSignatureValid::assertion())
            .ok_or_else(|| CertificateError::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let leaf = Leaf::parse(certificate)?;
        verify_tls13_signature_with_raw_key(message, &leaf.key_info(), signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
