//! One certificate of a chain: its position, and whether its key and signature can be used.

use rustls::pki_types::CertificateDer;
use x509_parser::prelude::X509Certificate;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::X509Version;
use xmpp_net::certificate::Certificate;

use crate::pki::facts::{CertificateFacts, certificate};

/// A certificate, with its position in the files.
pub(super) struct ChainEntry<'a> {
    pub(super) der: &'a CertificateDer<'static>,
    pub(super) parsed: X509Certificate<'a>,
    pub(super) certificate: Certificate,
    pub(super) facts: CertificateFacts,
    pub(super) position: String,
}

impl<'a> ChainEntry<'a> {
    pub(super) fn read(der: &'a CertificateDer<'static>, position: String) -> Result<Self, String> {
        let at = |reason| format!("{position}: {reason}");
        Ok(Self {
            der,
            parsed: certificate(der).map_err(at)?,
            certificate: Certificate::parse(der).map_err(at)?,
            facts: CertificateFacts::read(der).map_err(at)?,
            position,
        })
    }

    pub(super) fn title(&self) -> String {
        format!("{} ({})", self.position, self.facts.subject)
    }

    /// Whether the certificate names itself as its issuer, as a root does.
    pub(super) fn is_last(&self) -> bool {
        self.certificate.is_self_issued()
    }

    /// Why no node can use its key, if so.
    pub(super) fn unusable_key(&self) -> Option<String> {
        if let Ok(PublicKey::RSA(key)) = self.parsed.public_key().parsed() {
            return match key.key_size() {
                ..2048 => Some(format!("an RSA key of only {} bits", key.key_size())),
                bits if ![2048, 3072, 4096].contains(&bits) => {
                    Some(format!("an RSA key of {bits} bits"))
                }
                _ if key.try_exponent().is_ok_and(|exponent| exponent < 65537) => {
                    Some("an RSA key with an exponent below 65537".to_owned())
                }
                _ => None,
            };
        }
        let usable = ["ECDSA P-256", "ECDSA P-384", "Ed25519"];
        let kind = &self.facts.key;
        let named = || match kind.strip_prefix("ECDSA ") {
            Some(curve) => format!("an ECDSA key {curve}"),
            None => format!("a key {kind}"),
        };
        (!usable.contains(&kind.as_str())).then(named)
    }

    /// Whether the certificate is signed with a digest that no TLS client accepts any more. Nobody
    /// checks the signature of a root.
    pub(super) fn is_weakly_signed(&self) -> bool {
        let algorithm = self.parsed.signature_algorithm.algorithm.to_id_string();
        !self.is_last() && WEAK_SIGNATURES.contains(&algorithm.as_str())
    }

    pub(super) fn may_issue(&self) -> bool {
        // A root of version 1 has no extension that could say so, and is trusted by its presence
        // alone.
        let is_old_root = self.is_last() && self.parsed.version() == X509Version::V1;
        is_old_root || self.certificate.may_issue
    }
}

/// RSA with MD5 and SHA-1, and ECDSA with SHA-1.
const WEAK_SIGNATURES: [&str; 3] = [
    "1.2.840.113549.1.1.4",
    "1.2.840.113549.1.1.5",
    "1.2.840.10045.4.1",
];
