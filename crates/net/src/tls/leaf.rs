//! Reads the certificate of a third-party server, also one that webpki rejects, such as one of
//! X.509 version 1. It verifies nothing.

use rustls::pki_types::{CertificateDer, SubjectPublicKeyInfoDer, UnixTime};
use rustls::{CertificateError, Error};
use x509_parser::certificate::X509Certificate;
use x509_parser::x509::X509Version;

/// A parsed certificate.
#[derive(Debug)]
pub(super) struct Leaf<'a>(X509Certificate<'a>);

impl<'a> Leaf<'a> {
    /// Parses a certificate.
    ///
    /// # Errors
    /// It is malformed.
    pub(super) fn parse(certificate: &'a CertificateDer<'_>) -> Result<Self, Error> {
        x509_parser::parse_x509_certificate(certificate)
            .map(|(_, parsed)| Self(parsed))
            .map_err(|_| CertificateError::BadEncoding.into())
    }

    /// Whether the certificate has version 3, the only one with extensions.
    pub(super) fn is_version_3(&self) -> bool {
        self.0.version() == X509Version::V3
    }

    /// Whether the certificate is marked as a CA.
    pub(super) fn is_ca(&self) -> bool {
        self.0.is_ca()
    }

    /// The certificate's public key with the algorithm.
    pub(super) fn key_info(&self) -> SubjectPublicKeyInfoDer<'_> {
        self.0.public_key().raw.into()
    }

    /// The certificate's public key alone.
    pub(super) fn key(&self) -> &[u8] {
        &self.0.public_key().subject_public_key.data
    }

    /// The certificate's common name, unless it has a subjectAltName, which takes precedence (RFC
    /// 6125 §6.4.4).
    pub(super) fn only_name(&self) -> Option<&str> {
        let has_no_others = matches!(self.0.subject_alternative_name(), Ok(None));
        let name = self.0.subject().iter_common_name().next()?;
        name.as_str().ok().filter(|_| has_no_others)
    }

    /// Checks its period of validity.
    ///
    /// # Errors
    /// It is not valid at that time.
    pub(super) fn require_valid(&self, now: UnixTime) -> Result<(), Error> {
        let validity = self.0.validity();
        let now = now.as_secs().cast_signed();
        if now < validity.not_before.timestamp() {
            return Err(CertificateError::NotValidYet.into());
        }
        if now > validity.not_after.timestamp() {
            return Err(CertificateError::Expired.into());
        }
        Ok(())
    }
}
