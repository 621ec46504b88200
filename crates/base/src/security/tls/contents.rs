//! What the files of certificates and keys hold, and whether they have changed.
//!
//! Bound: [`bounded::MAX_BYTES`] for each file.

use std::path::Path;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use xmpp_files::bounded;
use xmpp_files::pem;
use xmpp_files::watched::{Compare, WatchedFile};
use xmpp_node_api::config::ValidationError;
use zeroize::Zeroizing;

use super::TlsFiles;

/// Begins to watch all files.
pub(super) fn watch(files: &TlsFiles) -> WatchedFile {
    WatchedFile::new(paths(files), Compare::Content)
}

/// The number of certificates in a bundle of trusted ones.
///
/// # Errors
/// The file cannot be read, or contains no certificate.
pub fn check_bundle(file: &Path) -> Result<usize, Vec<ValidationError>> {
    certificates("peer.trust", file).map(|found| found.len())
}

pub(super) fn certificates(
    key: &str,
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, Vec<ValidationError>> {
    let found = pem::certificates(&read(key, path)?);
    found.map_err(|found| vec![invalid(key, path, found)])
}

pub(super) fn private_key(
    key: &str,
    path: &Path,
) -> Result<PrivateKeyDer<'static>, Vec<ValidationError>> {
    let found = pem::key(&read(key, path)?);
    found.map_err(|found| vec![invalid(key, path, found)])
}

fn paths(files: &TlsFiles) -> impl Iterator<Item = &Path> {
    let TlsFiles {
        component,
        users,
        peer,
    } = files;
    let all = [
        Some(component.certificate.as_path()),
        Some(&component.key),
        component.chain.as_deref(),
        component.client_ca.as_deref(),
        users.as_deref(),
        Some(&peer.certificate),
        Some(&peer.key),
        Some(peer.trust.file()),
    ];
    all.into_iter().flatten()
}

fn read(key: &str, path: &Path) -> Result<Zeroizing<Vec<u8>>, Vec<ValidationError>> {
    bounded::read(path, bounded::MAX_BYTES).map_err(|reason| vec![invalid(key, path, reason)])
}

fn invalid(key: &str, path: &Path, reason: impl std::fmt::Display) -> ValidationError {
    ValidationError::new(key, format!("{}: {reason}", path.display()))
}
