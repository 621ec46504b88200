//! Separates the decision which certificates to trust from the other duties of a rustls verifier,
//! which are always the same.

use std::fmt::Debug;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};

use super::provider;

/// The certificates that a peer sent.
#[derive(Clone, Copy, Debug)]
pub struct Shown<'a> {
    /// The peer's own certificate.
    pub certificate: &'a CertificateDer<'a>,
    /// Intermediate certificates.
    pub intermediates: &'a [CertificateDer<'a>],
    /// The present time.
    pub now: UnixTime,
}

impl<'a> Shown<'a> {
    /// Checks that one of these CAs issued the certificate for a server.
    ///
    /// # Errors
    /// The certificate is not trusted.
    pub fn issued_by(&self, roots: &RootCertStore) -> Result<ParsedCertificate<'a>, Error> {
        let parsed = ParsedCertificate::try_from(self.certificate)?;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            roots,
            self.intermediates,
            self.now,
            algorithms().all,
        )?;
        Ok(parsed)
    }
}

/// Decides which certificates are trusted.
pub trait Judge: Debug + Send + Sync {
    /// Checks the certificate of a peer.
    ///
    /// # Errors
    /// The certificate is not trusted.
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error>;

    /// Whether a server asks clients for a certificate.
    fn asks(&self) -> bool {
        true
    }

    /// Whether a server refuses clients without one.
    fn insists(&self) -> bool {
        true
    }
}

/// A verifier for servers and clients that asks a [`Judge`]. webpki always checks that the peer has
/// the key of its certificate.
#[derive(Debug)]
pub struct Verifier<J>(pub J);

/// The methods that the verifiers of servers and of clients share.
macro_rules! verify_signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls12_signature(message, certificate, signature, &algorithms())
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            verify_tls13_signature(message, certificate, signature, &algorithms())
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            algorithms().supported_schemes()
        }
    };
}

impl<J: Judge> ServerCertVerifier for Verifier<J> {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let shown = Shown {
            certificate,
            intermediates,
            now,
        };
        self.0
            .judge(&shown)
            .map(|()| ServerCertVerified::assertion())
    }

    verify_signatures!();
}

impl<J: Judge> ClientCertVerifier for Verifier<J> {
    fn offer_client_auth(&self) -> bool {
        self.0.asks()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.insists()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // An empty list makes the peer send any certificate, without telling it the names of our
        // CAs.
        &[]
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let shown = Shown {
            certificate,
            intermediates,
            now,
        };
        self.0
            .judge(&shown)
            .map(|()| ClientCertVerified::assertion())
    }

    verify_signatures!();
}

fn algorithms() -> WebPkiSupportedAlgorithms {
    provider().signature_verification_algorithms
}
