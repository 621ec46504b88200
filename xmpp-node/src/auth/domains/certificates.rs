//! Chooses the certificate for a local name: that of the domain's settings, or else the one from
//! ACME.

use std::sync::Arc;

use parking_lot::Mutex;
use rustls::pki_types::CertificateDer;
use secrecy::ExposeSecret as _;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::security::tls::Shown;
use xmpp_base::system::{self, HashMap};
use xmpp_core::modules::{acme, shared_certificate};
use xmpp_core::router::Router;
use xmpp_node_api::admin::{Certificate, Secret};
use xmpp_node_api::time::Timestamp;

use super::Domains;

/// The certificates from ACME that were opened, by name, each with the sealed key from which it
/// came.
#[derive(Debug, Default)]
pub(super) struct Opened {
    entries: Mutex<HashMap<String, Entry>>,
}

type Entry = (Vec<u8>, Arc<Shown>);

impl Domains {
    /// Whether clients may get another certificate than the node's own.
    pub(crate) fn has_certificates(router: &Router) -> bool {
        !router.domains().is_empty()
            || acme::state(router).settings.enabled
            || shared_certificate::get(router).is_some()
    }

    /// The certificate that the clients of a domain get.
    pub(crate) fn presented(&self, router: &Router, domain: &str) -> Arc<Shown> {
        self.certificate(router, domain)
            .or_else(|| self.shared_certificate(router))
            .unwrap_or_else(|| self.own.in_force())
    }

    /// The CA of the certificate that the clients of a domain get, if it is limited to the
    /// cluster's domains.
    pub(crate) fn limited_ca(
        &self,
        router: &Router,
        domain: &str,
    ) -> Option<CertificateDer<'static>> {
        let presented = self.presented(router, domain);
        presented.limited_ca(|it| router.is_local(it)).cloned()
    }

    /// The certificate for a domain, a room service or the public host name; `None` if the name has
    /// none of its own. One from ACME replaces that of a domain's settings only after that has
    /// expired.
    pub(crate) fn certificate(&self, router: &Router, name: &str) -> Option<Arc<Shown>> {
        let now = system::now();
        match self.get(router, name).and_then(|it| it.certificate.clone()) {
            Some((shown, expires)) if now < expires => Some(shown),
            expired => self
                .certificate_by_acme(router, name, now)
                .or_else(|| Some(expired?.0)),
        }
    }

    fn certificate_by_acme(
        &self,
        router: &Router,
        name: &str,
        now: Timestamp,
    ) -> Option<Arc<Shown>> {
        let state = acme::state(router);
        let issued = state.certificate(name, now.unix_ms())?;
        let mut opened = self.certificates.entries.lock();
        if let Some((_, shown)) = opened.get(name).filter(|(key, _)| *key == issued.key) {
            return Some(Arc::clone(shown));
        }
        let sealing = self.sealing.load_full()?;
        let shown = open(&sealing, name, &issued.chain, &issued.key).inspect_err(
            |error| tracing::warn!(name, %error, "cannot use a certificate from ACME"),
        );
        let shown = Arc::new(shown.ok()?);
        opened.retain(|name, _| state.names.contains_key(name));
        opened.insert(name.to_owned(), (issued.key.clone(), Arc::clone(&shown)));
        Some(shown)
    }
}

/// Checks that a chain from ACME belongs to the sealed key and is valid for the name.
pub(crate) fn open(
    sealing: &SealingKey,
    name: &str,
    chain: &str,
    key: &[u8],
) -> anyhow::Result<Shown> {
    let key = sealing.open(&key_label(name), key)?;
    let certificate = Certificate {
        chain: chain.to_owned(),
        key: Secret::new(str::from_utf8(key.expose_secret())?.to_owned()),
    };
    let opened = Shown::of_domain(name, &certificate);
    Ok(opened.map_err(|fault| anyhow::anyhow!("{fault}"))?.0)
}

/// What is authenticated with the sealed key of a name.
pub(crate) fn key_label(name: &str) -> String {
    format!("ACME key of {name}")
}
