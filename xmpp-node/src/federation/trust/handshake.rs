//! The verifiers for both ends of a TLS handshake between servers. They check only that the peer
//! has the key of its certificate.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerifier as _};
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};
use xmpp_net::tls::ThirdPartyVerifier;

/// The verifier for a peer to which we connect. The caller must [verify](super::Trust::verify) the
/// certificate.
pub(crate) fn deferred_for_servers() -> Arc<ThirdPartyVerifier> {
    Arc::new(ThirdPartyVerifier::new(None, Vec::new(), false))
}

/// The verifier for a peer that connects to us, which may also show no certificate.
pub(crate) fn deferred() -> Arc<dyn ClientCertVerifier> {
    Arc::new(Deferred(deferred_for_servers()))
}

#[derive(Debug)]
struct Deferred(Arc<ThirdPartyVerifier>);

impl ClientCertVerifier for Deferred {
    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // An empty list makes the peer send any certificate, without telling it the names of our
        // CAs.
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
