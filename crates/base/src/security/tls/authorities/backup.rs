//! The domain CA in a backup. Clients and bridges have it installed, so a restored cluster needs
//! the same one.
//!
//! The internal CA is not in a backup: with a new one, members of the former cluster cannot connect
//! to the restored one.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use rcgen::{KeyPair, PublicKeyData as _};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use xmpp_node_api::admin::Secret;
use xmpp_node_api::backup::{DomainCa, MAX_LINE_BYTES};

use super::{Authority, DOMAIN_CA, DOMAIN_NODE, first, read, read_file, write};
use crate::security::tls::fingerprint;

/// Reads the domain CA for a backup.
pub fn export(dir: &Path) -> Result<DomainCa> {
    export_files(&dir.join(DOMAIN_CA.certificate), &dir.join(DOMAIN_CA.key))
}

/// Reads a CA for a backup from two PEM files.
///
/// # Errors
/// A file cannot be read or is too large, or the two do not belong together.
pub fn export_files(certificate: &Path, key: &Path) -> Result<DomainCa> {
    let authority = Authority {
        certificate: read_file(certificate)?,
        key: Secret::new(read_file(key)?),
    };
    check(&authority)?;
    let Authority { certificate, key } = authority;
    let ca = DomainCa { certificate, key };
    // No release reads a backup with a longer first line.
    ensure!(
        serde_json::to_vec(&ca)?.len() <= MAX_LINE_BYTES * 3 / 4,
        "{} is too large",
        DOMAIN_CA.certificate
    );
    Ok(ca)
}

/// Makes the CA of a backup the node's domain CA, and issues the node's certificate again unless
/// that is from a third CA. The CA that is replaced stays in `replaced-<fingerprint>-domain-ca.*`.
/// After a crash this can be repeated.
pub fn adopt(dir: &Path, domain: &str, ca: &DomainCa, now: Timestamp) -> Result<()> {
    let new = Authority {
        certificate: ca.certificate.clone(),
        key: ca.key.clone(),
    };
    check(&new)?;
    let old = Authority::read(dir, DOMAIN_CA)?;
    let present = read(dir, DOMAIN_NODE.certificate)?;
    let former = first(&old.certificate)?;
    if former != first(&new.certificate)? {
        let tag: String = fingerprint(&former)
            .chars()
            .filter(char::is_ascii_hexdigit)
            .take(8)
            .collect();
        for (name, text) in [
            (DOMAIN_CA.key, old.key.expose()),
            (DOMAIN_CA.certificate, &*old.certificate),
        ] {
            let copy = format!("replaced-{tag}-{name}");
            if !dir.join(&copy).exists() {
                write(dir, &copy, text)?;
            }
        }
    }
    if old.has_issued(&present)? || new.has_issued(&present)? {
        let key = KeyPair::from_pem(&read(dir, DOMAIN_NODE.key)?).context(DOMAIN_NODE.key)?;
        write(dir, DOMAIN_NODE.certificate, &new.serve(domain, &key, now)?)?;
    }
    write(dir, DOMAIN_CA.key, new.key.expose())?;
    write(dir, DOMAIN_CA.certificate, &new.certificate)
}

fn check(authority: &Authority) -> Result<()> {
    let key = KeyPair::from_pem(authority.key.expose()).context(DOMAIN_CA.key)?;
    let certificate = first(&authority.certificate).context(DOMAIN_CA.certificate)?;
    let (_, certificate) =
        X509Certificate::from_der(&certificate).context(DOMAIN_CA.certificate)?;
    ensure!(
        *certificate.public_key().subject_public_key.data == *key.der_bytes(),
        "{} does not match {}",
        DOMAIN_CA.key,
        DOMAIN_CA.certificate
    );
    Ok(())
}
