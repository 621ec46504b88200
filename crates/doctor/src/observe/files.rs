//! Reads certificates and keys from files. Keys are only compared with their certificates.
//!
//! Bound: files of 1 MiB.

use std::path::{Path, PathBuf};

use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;
use rustls::{Error, InconsistentKeys, RootCertStore};
use xmpp_files::bounded::{self, MAX_BYTES};
use xmpp_files::pem;
use xmpp_net::tls::{misplaced, misplaced_text, provider};

use crate::facts::{Certificate, KeyFiles};
use crate::trust;

/// Files that belong together.
#[derive(Clone, Debug)]
pub struct Files {
    /// Section of the configuration that names them: `component` or `peer`.
    pub section: &'static str,
    /// The certificate, perhaps followed by intermediates.
    pub certificate: PathBuf,
    /// The file of the key.
    pub key: PathBuf,
    /// Further intermediates.
    pub chain: Option<PathBuf>,
    /// The CAs that its peers trust, if the configuration names them.
    pub ca: Option<PathBuf>,
    /// The DNS name or URI for which it must be valid.
    pub name: String,
    /// Whether the peers pin this certificate (`peer.trust`).
    pub pinned: bool,
}

/// Reads the files. `roots` are trusted if the configuration names no CA.
pub(super) fn read(files: &Files, roots: Option<&RootCertStore>) -> KeyFiles {
    let shown = |path: &Path| path.display().to_string();
    let chain = chain(files);
    let ders = chain.as_deref().unwrap_or_default();
    let own = files.ca.as_deref().map(roots_of);
    let trust = match (&own, roots.filter(|_| !files.pinned)) {
        (Some(Ok(own)), _) => Some(trust::judge(ders, own)),
        (Some(Err(reason)), _) => Some(Err(crate::facts::Distrust::Other(reason.clone()))),
        (None, Some(roots)) => Some(trust::judge(ders, roots)),
        (None, None) => None,
    };
    KeyFiles {
        section: files.section,
        certificate_file: shown(&files.certificate),
        key_file: shown(&files.key),
        chain_file: files.chain.as_deref().map(shown),
        key: key(&files.key, ders),
        trust: trust.filter(|_| chain.is_ok()),
        name: files.name.clone(),
        pinned: files.pinned,
        chain,
    }
}

/// Reads the CAs in a file.
///
/// # Errors
/// The fault, with the path.
pub fn roots_of(path: &Path) -> Result<RootCertStore, String> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(path)? {
        let added = roots.add(CertificateDer::from(certificate.der));
        added.map_err(|error| format!("{}: {error}", path.display()))?;
    }
    Ok(roots)
}

/// The chain as a node sends it, without repetitions in the bundle.
fn chain(files: &Files) -> Result<Vec<Certificate>, String> {
    let mut chain = certificates(&files.certificate)?;
    if let Some(bundle) = &files.chain {
        for certificate in certificates(bundle)? {
            if !chain.contains(&certificate) {
                chain.push(certificate);
            }
        }
    }
    Ok(chain)
}

fn certificates(path: &Path) -> Result<Vec<Certificate>, String> {
    let at = |reason: String| format!("{}: {reason}", path.display());
    let content = bounded::read(path, MAX_BYTES).map_err(|it| at(it.to_string()))?;
    let found = pem::certificates(&content).map_err(|fault| at(fault.to_string()))?;
    let parse = |der: &CertificateDer<'_>| {
        Certificate::parse(der).map_err(|error| at(format!("is malformed: {error}")))
    };
    found.iter().map(parse).collect()
}

fn key(path: &Path, chain: &[Certificate]) -> Result<bool, String> {
    let at = |reason: String| format!("{}: {reason}", path.display());
    let content = bounded::read(path, MAX_BYTES).map_err(|it| at(it.to_string()))?;
    let key = pem::key(&content).map_err(|fault| at(fault.to_string()))?;
    let Some(leaf) = chain.first() else {
        // Another finding reports the missing certificate.
        return Ok(true);
    };
    let all: Vec<_> = chain
        .iter()
        .map(|it| CertificateDer::from(it.der.clone()))
        .collect();
    if let Some(position) = misplaced(&all, &key) {
        return Err(misplaced_text(position));
    }
    let leaf = CertificateDer::from(leaf.der.clone());
    match CertifiedKey::from_der(vec![leaf], key, &provider()) {
        Ok(_) => Ok(true),
        Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => Ok(false),
        Err(Error::InvalidCertificate(error)) => {
            Err(at(format!("its certificate is malformed: {error}")))
        }
        Err(_) => Err(at(pem::UNUSABLE_KEY.to_owned())),
    }
}
