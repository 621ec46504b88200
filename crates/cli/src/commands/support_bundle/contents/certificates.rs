//! Subject, names, validity and fingerprint of the certificates that the configuration names. Only
//! the PEM sections with certificates are read, never a key.

use std::path::Path;

use data_encoding::HEXLOWER;
use serde::Serialize;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};
use xmpp_files::bounded;
use xmpp_files::pem;
use xmpp_node_api::config::Config;

/// One certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct CertificateFacts {
    /// The key of the configuration that names the file.
    pub(crate) key: String,
    /// The file.
    pub(crate) file: String,
    /// Subject.
    pub(crate) subject: String,
    /// Issuer.
    pub(crate) issuer: String,
    /// Serial number in hexadecimal.
    pub(crate) serial: String,
    /// Begin or end of the validity.
    pub(crate) not_before: String,
    /// Begin or end of the validity.
    pub(crate) not_after: String,
    /// Alternative names.
    pub(crate) names: Vec<String>,
    /// SHA-256 of the whole certificate, in hexadecimal.
    pub(crate) sha256: String,
}

/// Reads all certificates that the configuration names, relative to `base`. The second value
/// describes what could not be read.
pub(crate) fn gather(config: &Config, base: &Path) -> (Vec<CertificateFacts>, Vec<String>) {
    let mut facts = Vec::new();
    let mut faults = Vec::new();
    // A table, since sections and keys may be missing.
    let table = toml::Table::try_from(config).unwrap_or_default();
    for key in KEYS {
        let named = key.split_once('.').and_then(|(section, key)| {
            let value = table.get(section)?.get(key)?;
            value.as_str()
        });
        let Some(file) = named else { continue };
        match read(key, file, &base.join(file)) {
            Ok(found) => facts.extend(found),
            Err(why) => faults.push(format!("{key}: {file}: {why}")),
        }
    }
    (facts, faults)
}

fn read(key: &str, file: &str, path: &Path) -> Result<Vec<CertificateFacts>, String> {
    let content = bounded::read(path, bounded::MAX_BYTES).map_err(|error| error.to_string())?;
    let mut facts = Vec::new();
    let certificates = pem::certificates(&content).map_err(|fault| fault.to_string())?;
    for certificate in certificates.into_iter().take(MAX_CERTIFICATES) {
        let (_, parsed) = X509Certificate::from_der(&certificate)
            .map_err(|_| "contains a malformed certificate".to_owned())?;
        let names = parsed.subject_alternative_name().ok().flatten();
        let names = names.map(|names| names.value.general_names.iter().map(name).collect());
        facts.push(CertificateFacts {
            key: key.to_owned(),
            file: file.to_owned(),
            subject: parsed.subject().to_string(),
            issuer: parsed.issuer().to_string(),
            serial: HEXLOWER.encode(parsed.raw_serial()),
            not_before: parsed.validity().not_before.to_string(),
            not_after: parsed.validity().not_after.to_string(),
            names: names.unwrap_or_default(),
            sha256: HEXLOWER.encode(
                aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, &certificate).as_ref(),
            ),
        });
    }
    Ok(facts)
}

fn name(name: &GeneralName<'_>) -> String {
    match name {
        GeneralName::DNSName(name) => format!("DNS:{name}"),
        GeneralName::URI(uri) => format!("URI:{uri}"),
        other => format!("{other:?}"),
    }
}

/// Configuration keys that name files with certificates.
const KEYS: [&str; 8] = [
    "component.certificate",
    "component.chain",
    "component.client_ca",
    "clients.client_ca",
    "peer.certificate",
    "peer.ca",
    "peer.trust",
    "web.certificate",
];

const MAX_CERTIFICATES: usize = 100;
