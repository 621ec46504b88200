//! The facts of a certificate, by which programs judge and show it. [`crate::chain`] verifies
//! them.

use data_encoding::HEXLOWER;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::{FromDer as _, X509Certificate};
use xmpp_node_api::time::Timestamp;

/// A certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// Subject, as a distinguished name.
    pub subject: String,
    /// Issuer.
    pub issuer: String,
    /// Serial number in hexadecimal.
    pub serial: String,
    /// Begin of its validity.
    pub not_before: Timestamp,
    /// End of its validity.
    pub not_after: Timestamp,
    /// The certificate's DNS names, IP addresses and URIs as text.
    pub names: Vec<String>,
    /// Whether the certificate is marked as a CA.
    pub is_ca: bool,
    /// Whether the certificate is a CA whose key may sign certificates.
    pub may_issue: bool,
    /// The certificate in DER.
    pub der: Vec<u8>,
    is_self_issued: bool,
}

impl Certificate {
    /// Reads DER.
    ///
    /// # Errors
    /// The bytes are no certificate.
    pub fn parse(der: &[u8]) -> Result<Self, String> {
        let (_, parsed) = X509Certificate::from_der(der).map_err(|error| error.to_string())?;
        let instant = |seconds: i64| {
            Timestamp::from_unix_ms(u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000))
        };
        let alternative = parsed.subject_alternative_name().ok().flatten();
        let names = alternative
            .iter()
            .flat_map(|names| &names.value.general_names)
            .filter_map(|name| match name {
                GeneralName::DNSName(name) | GeneralName::URI(name) => Some((*name).to_owned()),
                _ => None,
            });
        let usage = parsed.key_usage().ok().flatten();

        Ok(Self {
            subject: parsed.subject().to_string(),
            issuer: parsed.issuer().to_string(),
            serial: HEXLOWER.encode(parsed.raw_serial()),
            not_before: instant(parsed.validity().not_before.timestamp()),
            not_after: instant(parsed.validity().not_after.timestamp()),
            names: names.collect(),
            is_ca: parsed.is_ca(),
            may_issue: parsed.is_ca() && usage.is_none_or(|it| it.value.key_cert_sign()),
            der: der.to_vec(),
            is_self_issued: is_self_issued(&parsed),
        })
    }

    /// Whether the certificate names itself as its issuer.
    pub const fn is_self_issued(&self) -> bool {
        self.is_self_issued
    }

    /// Whether the other certificate names this one as its issuer. Names are compared as text,
    /// because a renewed CA may encode the same name differently.
    pub fn is_named_by(&self, issued: &Self) -> bool {
        issued.issuer.eq_ignore_ascii_case(&self.subject)
    }

    /// Whether the time lies within its validity.
    pub fn is_valid_at(&self, time: Timestamp) -> bool {
        (self.not_before..=self.not_after).contains(&time)
    }

    /// Whether the certificate is valid for a DNS name, or contains a URI.
    pub fn covers(&self, name: &str) -> bool {
        if name.contains(':') {
            return self.names.iter().any(|known| known == name);
        }
        let der = CertificateDer::from(self.der.as_slice());
        let Ok(name) = ServerName::try_from(name) else {
            return false;
        };
        ParsedCertificate::try_from(&der)
            .is_ok_and(|parsed| verify_server_name(&parsed, &name).is_ok())
    }

    /// Subject and serial number as text.
    pub fn shown(&self) -> String {
        format!("{} (serial {})", self.subject, self.serial)
    }
}

fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    let subject = certificate.subject();
    let issuer = certificate.issuer();
    if subject.as_raw() == issuer.as_raw() {
        return true;
    }

    // A root may spell its name in two ways, but a CA may also be named like its server.
    let is_alike = subject
        .to_string()
        .eq_ignore_ascii_case(&issuer.to_string());
    is_alike && certificate.verify_signature(None).is_ok()
}
