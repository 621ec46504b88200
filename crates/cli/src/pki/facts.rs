//! Reads certificates, requests and keys without checking whether they are trusted.
//!
//! Control characters are removed from text in files, so that it cannot control the terminal.

use std::net::IpAddr;

use rustls::pki_types::PrivateKeyDer;
use serde::Serialize;
use x509_parser::certification_request::X509CertificationRequest;
use x509_parser::extensions::{GeneralName, ParsedExtension, SubjectAlternativeName};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;
use x509_parser::x509::SubjectPublicKeyInfo;
use xmpp_net::certificate::Certificate;
use xmpp_node_api::time::Timestamp;

use xmpp_base::security::tls::fingerprint;
use xmpp_base::security::tls::provider;

/// A certificate, for people and programs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct CertificateFacts {
    pub(super) subject: String,
    pub(super) issuer: String,
    /// DNS names, IP addresses and URIs that it is valid for.
    pub(super) names: Vec<String>,
    /// The serial number, in hexadecimal.
    pub(super) serial: String,
    pub(super) not_before: Timestamp,
    pub(super) not_after: Timestamp,
    pub(super) key: String,
    /// Digest of the certificate.
    pub(super) sha256: String,
    /// Digest of the public key, which is the same for a certificate, its request and its key.
    pub(super) key_sha256: String,
    /// Whether the certificate may issue other certificates.
    pub(super) ca: bool,
}

/// A request for a certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct RequestFacts {
    pub(super) subject: String,
    pub(super) names: Vec<String>,
    pub(super) key: String,
    pub(super) key_sha256: String,
}

/// The public half of a private key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct KeyFacts {
    pub(super) key: String,
    pub(super) key_sha256: String,
}

impl CertificateFacts {
    /// # Errors
    /// It is no certificate.
    pub(super) fn read(der: &[u8]) -> Result<Self, String> {
        let parsed = certificate(der)?;
        let names = parsed.subject_alternative_name();
        let names = names
            .map_err(|error| format!("the subject alternative names are malformed: {error}"))?;

        let facts = Certificate::parse(der)?;
        Ok(Self {
            subject: printable(&facts.subject),
            issuer: printable(&facts.issuer),
            names: names.map_or_else(Vec::new, |names| shown(names.value)),
            serial: facts.serial,
            not_before: facts.not_before,
            not_after: facts.not_after,
            key: kind_of_key(parsed.public_key()),
            sha256: fingerprint(der),
            key_sha256: fingerprint(parsed.public_key().raw),
            ca: facts.is_ca,
        })
    }

    /// Whether the certificate is valid, not yet valid, or expired.
    pub(super) fn validity(&self, now: Timestamp) -> Validity {
        match now {
            _ if now < self.not_before => Validity::NotYetValid,
            _ if now > self.not_after => Validity::Expired,
            _ => Validity::Valid,
        }
    }
}

/// How a time relates to the validity period of a certificate.
pub(super) enum Validity {
    NotYetValid,
    Valid,
    Expired,
}

impl RequestFacts {
    /// # Errors
    /// It is no request, or is not signed by its own key.
    pub(super) fn read(der: &[u8]) -> Result<Self, String> {
        let parsed = request(der)?;
        parsed
            .verify_signature()
            .map_err(|_| "the request's signature does not match its public key".to_owned())?;
        let info = &parsed.certification_request_info;
        let names = parsed.requested_extensions().and_then(|mut extensions| {
            extensions.find_map(|extension| match extension {
                ParsedExtension::SubjectAlternativeName(names) => Some(shown(names)),
                _ => None,
            })
        });
        Ok(Self {
            subject: printable(&info.subject.to_string()),
            names: names.unwrap_or_default(),
            key: kind_of_key(&info.subject_pki),
            key_sha256: fingerprint(info.subject_pki.raw),
        })
    }
}

impl KeyFacts {
    /// # Errors
    /// It is no key, or of a kind that TLS here cannot use.
    pub(super) fn read(key: &PrivateKeyDer<'_>) -> Result<Self, String> {
        let public = public_half(key)?;
        let (_, parsed) = SubjectPublicKeyInfo::from_der(&public)
            .map_err(|error| format!("the public key cannot be read: {error}"))?;
        Ok(Self {
            key: kind_of_key(&parsed),
            key_sha256: fingerprint(&public),
        })
    }
}

/// # Errors
/// It is no certificate.
pub(super) fn certificate(der: &[u8]) -> Result<X509Certificate<'_>, String> {
    let parsed = X509Certificate::from_der(der);
    let (_, parsed) =
        parsed.map_err(|error| format!("the content is not a certificate: {error}"))?;
    Ok(parsed)
}

/// # Errors
/// It is no request.
pub(super) fn request(der: &[u8]) -> Result<X509CertificationRequest<'_>, String> {
    let parsed = X509CertificationRequest::from_der(der);
    let (_, parsed) =
        parsed.map_err(|error| format!("the content is not a certificate request: {error}"))?;
    Ok(parsed)
}

/// The public half of a key (SubjectPublicKeyInfo, DER).
///
/// # Errors
/// It is no key, or of a kind that TLS here cannot use.
pub(super) fn public_half(key: &PrivateKeyDer<'_>) -> Result<Vec<u8>, String> {
    let unusable = xmpp_files::pem::UNUSABLE_KEY;
    let loaded = provider().key_provider.load_private_key(key.clone_key());
    let loaded = loaded.map_err(|_| unusable.to_owned())?;
    let public = loaded.public_key().ok_or_else(|| unusable.to_owned())?;
    Ok(public.as_ref().to_vec())
}

/// Replaces control characters.
pub(super) fn printable(text: &str) -> String {
    let shown = |c: char| if c.is_control() { '\u{fffd}' } else { c };
    text.chars().map(shown).collect()
}

fn shown(names: &SubjectAlternativeName<'_>) -> Vec<String> {
    let shown = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) | GeneralName::URI(name) | GeneralName::RFC822Name(name) => {
            Some(printable(name))
        }
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let v6 = <[u8; 16]>::try_from(*bytes).map(IpAddr::from);
            v4.or(v6).ok().map(|address| address.to_string())
        }
        _ => None,
    };
    names.general_names.iter().filter_map(shown).collect()
}

fn kind_of_key(public: &SubjectPublicKeyInfo<'_>) -> String {
    let curve = || {
        let parameters = public.algorithm.parameters.as_ref()?;
        Some(parameters.as_oid().ok()?.to_id_string())
    };
    match public.parsed() {
        Ok(PublicKey::RSA(key)) => format!("RSA {}", key.key_size()),
        Ok(PublicKey::EC(_)) => match curve().as_deref() {
            Some("1.2.840.10045.3.1.7") => "ECDSA P-256".to_owned(),
            Some("1.3.132.0.34") => "ECDSA P-384".to_owned(),
            Some("1.3.132.0.35") => "ECDSA P-521".to_owned(),
            other => format!("ECDSA on the curve {}", other.unwrap_or("unknown")),
        },
        _ => match public.algorithm.algorithm.to_id_string().as_str() {
            "1.3.101.112" => "Ed25519".to_owned(),
            other => format!("of type {other}"),
        },
    }
}
