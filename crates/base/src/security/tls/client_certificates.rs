//! Certificates of bridges and of users: requests and verifies them, and reads names and validity
//! from them.
//!
//! A port requests certificates only if CAs are configured. It never requires one for the TLS
//! handshake: whether the certificate is valid for the peer is checked when the peer says who it
//! is, so a refusal belongs to a name, and the status shows it. A certificate of another CA ends
//! the handshake.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, Error, RootCertStore};
use x509_parser::der_parser::asn1_rs::{Any, FromDer as _};
use x509_parser::extensions::GeneralName;
use x509_parser::oid_registry::{Oid, asn1_rs::oid};
use x509_parser::prelude::X509Certificate;
use xmpp_net::tls::{Judge, Shown};
use xmpp_protocol::jid::Jid;

use super::provider;

/// `id-on-xmppAddr` (RFC 6120, 13.7.1.4).
const XMPP_ADDRESS: Oid<'static> = oid!(1.3.6.1.5.5.7.8.5);

/// Requests certificates of some CAs, which may be replaced, or none.
#[derive(Debug)]
pub(super) struct ClientCertificates(ArcSwapOption<Arc<dyn ClientCertVerifier>>);

/// Verifies chains up to some CAs.
pub(super) type Chains = Arc<dyn ClientCertVerifier>;

/// A verifier of chains up to these CAs.
///
/// # Errors
/// Why these CAs cannot be used.
pub(super) fn chains(roots: Arc<RootCertStore>) -> Result<Chains, String> {
    let builder = WebPkiClientVerifier::builder_with_provider(roots, provider());
    let built = builder.allow_unauthenticated().build();
    built.map_err(|error| error.to_string())
}

impl ClientCertificates {
    pub(super) fn new(chains: Option<Chains>) -> Self {
        Self(ArcSwapOption::new(chains.map(Arc::new)))
    }

    pub(super) fn replace(&self, chains: Option<Chains>) {
        self.0.store(chains.map(Arc::new));
    }
}

impl Judge for ClientCertificates {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error> {
        let chains = self.0.load_full().ok_or(CertificateError::UnknownIssuer)?;
        chains.verify_client_cert(shown.certificate, shown.intermediates, shown.now)?;
        Ok(())
    }

    fn asks(&self) -> bool {
        self.0.load().is_some()
    }

    fn insists(&self) -> bool {
        false
    }
}

/// The XMPP addresses in a verified certificate. Invalid ones are left out.
pub fn addresses(certificate: &CertificateDer<'_>) -> Vec<Jid> {
    let Ok((_, parsed)) = X509Certificate::from_der(certificate) else {
        return Vec::new();
    };
    let names = parsed.subject_alternative_name().ok().flatten();
    let names = names.iter().flat_map(|names| &names.value.general_names);
    let texts = names.filter_map(|name| match name {
        // A UTF8String, in an explicit tag.
        GeneralName::OtherName(oid, value) if *oid == XMPP_ADDRESS => {
            let (_, tagged) = Any::from_der(value).ok()?;
            let (_, text) = Any::from_der(tagged.data).ok()?;
            str::from_utf8(text.data).ok()
        }
        _ => None,
    });
    texts.filter_map(|text| Jid::parse(text).ok()).collect()
}

/// How long a verified certificate will still be valid.
pub fn validity(certificate: &CertificateDer<'_>) -> Duration {
    let parsed = X509Certificate::from_der(certificate).ok();
    let left = parsed.and_then(|(_, parsed)| parsed.validity().time_to_expiration());
    left.map_or(Duration::ZERO, |left| left.unsigned_abs())
}

/// Whether a verified certificate is valid for a DNS name.
pub fn is_valid_for(certificate: &CertificateDer<'_>, name: &str) -> bool {
    let Ok(name) = ServerName::try_from(name) else {
        return false;
    };
    ParsedCertificate::try_from(certificate)
        .is_ok_and(|parsed| verify_server_name(&parsed, &name).is_ok())
}
