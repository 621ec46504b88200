//! What a certificate chain says about its CA.

use rustls::pki_types::CertificateDer;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

/// The domains to which a root CA is limited (RFC 5280, 4.2.1.10). `None` if it could also vouch
/// for other DNS names, for IP addresses, or for anything but a server.
pub(super) fn permitted_domains(root: &CertificateDer<'_>) -> Option<Vec<String>> {
    let (_, root) = X509Certificate::from_der(root).ok()?;
    let constraints = root.name_constraints().ok()??.value;
    let usage = root.extended_key_usage().ok()??.value;

    // An address and a mask of zeros stand for all addresses of a family.
    let excludes = |all: &[u8]| {
        let mut excluded = constraints.excluded_subtrees.iter().flatten();
        excluded.any(|it| matches!(it.base, GeneralName::IPAddress(range) if range == all))
    };
    let is_for_servers = !(usage.any || usage.code_signing || usage.email_protection);
    if root.issuer() != root.subject()
        || !is_for_servers
        || !excludes(&[0; 8])
        || !excludes(&[0; 32])
    {
        return None;
    }

    let permitted = constraints
        .permitted_subtrees
        .as_ref()
        .filter(|it| !it.is_empty())?;
    let names = permitted.iter().map(|it| match it.base {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        _ => None,
    });
    names.collect()
}

/// The encoded issuer of a certificate, and its DNS names and other addresses.
pub(super) fn issuer_and_names(leaf: &CertificateDer<'_>) -> Option<(Vec<u8>, Vec<String>)> {
    let (_, leaf) = X509Certificate::from_der(leaf).ok()?;
    let names = &leaf.subject_alternative_name().ok()??.value.general_names;
    let names = names.iter().map(ToString::to_string).collect();
    Some((leaf.issuer().as_raw().to_vec(), names))
}
