//! The certificate for the name of a Kubernetes Service, which no public CA issues.
//!
//! The operator puts `service.crt` and `service.key` beside the node's certificate. They have no
//! configuration key, because they come and go while the pod runs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::sign::CertifiedKey;
use xmpp_base::security::tls::{is_valid_for, provider};
use xmpp_files::bounded;
use xmpp_files::pem;
use xmpp_files::watched::{Compare, WatchedFile};

#[derive(Debug)]
pub(super) struct ServiceCertificate {
    files: [PathBuf; 2],
    loaded: WatchedFile<Option<Arc<CertifiedKey>>>,
}

impl ServiceCertificate {
    pub(super) fn beside(certificate: &Path) -> Self {
        let files = ["service.crt", "service.key"].map(|it| certificate.with_file_name(it));
        let loaded = WatchedFile::new(&files, Compare::Metadata).holding(load(&files));
        Self { files, loaded }
    }

    /// The certificate, if the name is that of its Service.
    pub(super) fn valid_for(&self, name: &str) -> Option<Arc<CertifiedKey>> {
        // Handshakes for other names must not wait for the file system.
        if name.split('.').nth(2) != Some("svc") {
            return None;
        }

        let _: Result<bool, ()> = self.loaded.refresh(|| Ok(load(&self.files)));
        let key = Option::clone(&self.loaded.value())?;
        is_valid_for(key.cert.first()?, name).then_some(key)
    }
}

fn load([certificate, key]: &[PathBuf; 2]) -> Option<Arc<CertifiedKey>> {
    let read = |path: &Path| bounded::read(path, bounded::MAX_BYTES).ok();
    let chain = pem::certificates(&read(certificate)?).ok()?;
    let key = pem::key(&read(key)?).ok()?;
    let pair = CertifiedKey::from_der(chain, key, &provider());
    pair.ok().map(Arc::new)
}

#[cfg(test)]
mod tests {
    use xmpp_base::security::tls::test_pki::{Leaf, TestPki};

    use super::*;

    #[test]
    fn the_certificate_follows_its_files_and_serves_only_the_service() {
        let host = "xmpp.calls.svc.cluster.local";
        let pki = TestPki::new();
        let certificate = ServiceCertificate::beside(&pki.path("tls.crt"));
        assert!(certificate.valid_for(host).is_none());

        let leaf = Leaf {
            dns: &[host, "example.test"],
            ..Leaf::default()
        };
        pki.issue("service", &leaf);
        assert!(certificate.valid_for(host).is_some());
        for other in ["example.test", "other.calls.svc.cluster.local"] {
            assert!(certificate.valid_for(other).is_none());
        }

        std::fs::remove_file(pki.path("service.crt")).expect("it exists");
        assert!(certificate.valid_for(host).is_none());
    }
}
