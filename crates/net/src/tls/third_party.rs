//! Verifies the certificate of a database or directory server as that server's own tools do.
//!
//! Beyond webpki, it accepts any certificate where nothing is to be verified, one that is itself
//! among the given CAs, and the common name of one that has no subjectAltName. A chain is only ever
//! verified by webpki.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature_with_raw_key,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::leaf::Leaf;
use super::{Shown, provider};

/// A verifier for connections to third-party servers. It explains an unsuitable certificate with
/// [`Error::General`].
#[derive(Debug)]
pub struct ThirdPartyVerifier {
    roots: Option<RootCertStore>,
    given: Vec<CertificateDer<'static>>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ThirdPartyVerifier {
    /// Without `roots`, it accepts any certificate. `given` are those of the roots that the
    /// administrator has specified.
    pub fn new(
        roots: Option<RootCertStore>,
        given: Vec<CertificateDer<'static>>,
        checks_name: bool,
    ) -> Self {
        Self {
            roots,
            given,
            checks_name,
            algorithms: provider().signature_verification_algorithms,
        }
    }
}

impl ServerCertVerifier for ThirdPartyVerifier {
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

const REISSUE: &str = "issue a certificate with the extensions subjectAltName=DNS:HOST and basicConstraints=CA:FALSE, or use the \
 server's own certificate as the CA";
