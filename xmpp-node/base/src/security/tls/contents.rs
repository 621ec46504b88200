//! What the files of certificates and keys hold, whether they have changed, and what is dubious in
//! them.
//!
//! Bound: [`watched::MAX_BYTES`] for each file.

use std::path::Path;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use xmpp_files::pem::{self, Reading, Wanted};
use xmpp_files::watched::{self, Compare, WatchedFile};
use xmpp_node_api::config::Fault;
use zeroize::Zeroizing;

use super::{TlsFiles, Trust};

/// Begins to watch all files.
pub(super) fn watch(files: &TlsFiles) -> WatchedFile {
    WatchedFile::new(named(files).map(|(_, path, _)| path), Compare::Content)
}

/// The blocks that are skipped or ambiguous, in all files that can be read.
pub(super) fn warnings(files: &TlsFiles) -> Vec<Fault> {
    let of_file = |(key, path, wanted)| {
        let found = pem::warnings(&read(key, path).unwrap_or_default(), wanted);
        found.into_iter().map(move |found| fault(key, path, found))
    };
    named(files).flat_map(of_file).collect()
}

/// The number of certificates in a bundle of trusted ones.
///
/// # Errors
/// The file cannot be read, or contains no certificate.
pub fn check_bundle(file: &Path) -> Result<usize, Vec<Fault>> {
    certificates(Reading::Tolerant, "peer.trust", file).map(|found| found.len())
}

pub(super) fn certificates(
    reading: Reading,
    key: &str,
    path: &Path,
) -> Result<Vec<CertificateDer<'static>>, Vec<Fault>> {
    let found = reading.certificates(&read(key, path)?);
    found.map_err(|found| vec![fault(key, path, found)])
}

pub(super) fn private_key(
    reading: Reading,
    key: &str,
    path: &Path,
) -> Result<PrivateKeyDer<'static>, Vec<Fault>> {
    let found = reading.key(&read(key, path)?);
    found.map_err(|found| vec![fault(key, path, found)])
}

/// All files, each with its configuration key and what it is to hold.
fn named(files: &TlsFiles) -> impl Iterator<Item = (&'static str, &Path, Wanted)> {
    use Wanted::{Certificate, Key};
    let TlsFiles {
        component,
        users,
        peer,
    } = files;
    let trust = match &peer.trust {
        Trust::Ca(file) => ("peer.ca", Some(file), Certificate),
        Trust::Pinned { bundle, .. } => ("peer.trust", Some(bundle), Certificate),
    };
    let all = [
        (
            "component.certificate",
            Some(&component.certificate),
            Certificate,
        ),
        ("component.key", Some(&component.key), Key),
        ("component.chain", component.chain.as_ref(), Certificate),
        (
            "component.client_ca",
            component.client_ca.as_ref(),
            Certificate,
        ),
        ("clients.client_ca", users.as_ref(), Certificate),
        ("peer.certificate", Some(&peer.certificate), Certificate),
        ("peer.key", Some(&peer.key), Key),
        trust,
    ];
    all.into_iter()
        .filter_map(|(key, path, wanted)| Some((key, path?.as_path(), wanted)))
}

fn read(key: &str, path: &Path) -> Result<Zeroizing<Vec<u8>>, Vec<Fault>> {
    watched::read(path, watched::MAX_BYTES).map_err(|reason| vec![fault(key, path, reason)])
}

fn fault(key: &str, path: &Path, reason: impl std::fmt::Display) -> Fault {
    Fault::new(key, format!("{}: {reason}", path.display()))
}
