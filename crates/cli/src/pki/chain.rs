//! Checks whether other software accepts a certificate with its bundle. Every fault comes with a
//! fix.
//!
//! [`xmpp_net::chain`] finds the best path to a root of the bundle. This module checks each
//! certificate on it, so that it can name the faulty one. If it finds nothing, webpki checks the
//! rest: path lengths, name constraints, weak keys.
//!
//! Bound: [`MAX_CERTIFICATES`].

mod entry;

use std::sync::Arc;
use std::time::Duration;

use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, RootCertStore};
use serde::Serialize;
use xmpp_net::chain::{CertificatePath, Roots};
use xmpp_node_api::time::Timestamp;

use self::entry::ChainEntry;
use super::facts::{CertificateFacts, Validity};
use xmpp_base::security::tls::{is_valid_for, provider};

/// The result of the check.
#[derive(Debug, Serialize)]
pub(super) struct Verdict {
    /// The certificate, its issuer, and so on to the last known one.
    pub(super) chain: Vec<CertificateFacts>,
    pub(super) faults: Vec<CertificateProblem>,
    /// Things that work but should be changed.
    pub(super) warnings: Vec<String>,
}

/// A reason why clients refuse the certificate.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct CertificateProblem {
    pub(crate) problem: String,
    pub(crate) fix: String,
}

/// Why clients may refuse a certificate that a node can use: all faults of [`judge`] if there is a
/// bundle, and else those of the certificate alone.
///
/// # Errors
/// As [`judge`].
pub(crate) fn doubts(
    own: &[CertificateDer<'static>],
    bundle: &[CertificateDer<'static>],
) -> Result<Vec<CertificateProblem>, String> {
    let ([leaf, ..], []) = (own, bundle) else {
        return Ok(judge(own, bundle, None, Timestamp::now())?.faults);
    };
    let leaf = ChainEntry::read(leaf, "the certificate".to_owned())?;
    let mut found = Findings::default();
    found.leaf(&leaf, None);
    found.signature(&leaf);
    Ok(found.faults)
}

/// Checks the first certificate of `own`. Its bundle is the rest of `own` followed by `bundle`.
///
/// # Errors
/// A certificate cannot be read, or there are too many.
pub(super) fn judge(
    own: &[CertificateDer<'static>],
    bundle: &[CertificateDer<'static>],
    name: Option<&str>,
    now: Timestamp,
) -> Result<Verdict, String> {
    let (leaf, more) = own
        .split_first()
        .ok_or_else(|| "no certificate".to_owned())?;
    if own.len() + bundle.len() > MAX_CERTIFICATES {
        return Err(format!(
            "the chain is too long: it has more than {MAX_CERTIFICATES} certificates, including the bundle"
        ));
    }
    let leaf = ChainEntry::read(leaf, "the certificate".to_owned())?;
    let more = (2..).zip(more);
    let more = more.map(|(n, der)| ChainEntry::read(der, format!("certificate {n} of its file")));
    let bundle = (1..).zip(bundle);
    let bundle =
        bundle.map(|(n, der)| ChainEntry::read(der, format!("certificate {n} of the bundle")));
    let issuers = more.chain(bundle).collect::<Result<Vec<_>, _>>()?;

    let all = std::iter::once(&leaf).chain(&issuers);
    let all: Vec<_> = all.map(|entry| entry.certificate.clone()).collect();
    let best = CertificatePath::best(&all, Roots::InChain, now).ok_or("no certificate")?;
    let path = best.certificates.iter().skip(1);
    let path: Vec<usize> = path
        .filter_map(|it| issuers.iter().position(|entry| entry.certificate == **it))
        .collect();

    let mut found = Findings::default();
    found.leaf(&leaf, name);
    found.issuers(&leaf, &issuers, &path);
    found.order(&leaf, &issuers, &path, &best, now);
    let chain: Vec<&ChainEntry<'_>> = std::iter::once(&leaf)
        .chain(path.iter().map(|at| &issuers[*at]))
        .collect();
    for entry in &chain {
        found.dates(entry, now);
        found.signature(entry);
    }
    if found.faults.is_empty() {
        found.last_word(&chain, now);
    }
    Ok(Verdict {
        chain: chain.into_iter().map(|entry| entry.facts.clone()).collect(),
        faults: found.faults,
        warnings: found.warnings,
    })
}

#[derive(Default)]
struct Findings {
    faults: Vec<CertificateProblem>,
    warnings: Vec<String>,
}

impl Findings {
    fn add_fault(&mut self, problem: String, fix: impl Into<String>) {
        let fix = fix.into();
        self.faults.push(CertificateProblem { problem, fix });
    }

    /// Checks that the certificate is for a server and for the right names.
    fn leaf(&mut self, leaf: &ChainEntry<'_>, name: Option<&str>) {
        if leaf.facts.ca {
            self.add_fault(
                format!("{} is a CA certificate", leaf.title()),
                "use the certificate that was issued for this server; with openssl, create it with basicConstraints=CA:FALSE",
            );
        }
        if let Some(key) = leaf.unusable_key() {
            self.add_fault(
                format!("{} has {key}, which is not supported", leaf.title()),
                "create a new key: ECDSA on P-256 or P-384, Ed25519, or RSA with 2048, 3072 or 4096 bits",
            );
        }
        let uses = leaf.parsed.extended_key_usage().ok().flatten();
        if uses.is_some_and(|uses| !uses.value.server_auth && !uses.value.any) {
            self.add_fault(
                format!(
                    "{} is not valid for server authentication (extendedKeyUsage)",
                    leaf.title()
                ),
                "request a certificate for server authentication (serverAuth)",
            );
        }
        let names = leaf.facts.names.join(", ");
        match name {
            _ if names.is_empty() => self.add_fault(
                format!("{} has no subjectAltName, and clients ignore names in the subject", leaf.title()),
                "include subjectAltName in the request, and make sure that the CA copies it (openssl: -copy_extensions copy)",
            ),
            Some(name) if !is_valid_for(leaf.der, name) => self.add_fault(
                format!("{} is not valid for {name}, only for {names}", leaf.title()),
                format!("request a certificate whose subjectAltName includes {name}"),
            ),
            _ => {}
        }
    }

    /// Checks that `path`, which has positions in `issuers`, leads through CAs to a root.
    fn issuers(&mut self, leaf: &ChainEntry<'_>, issuers: &[ChainEntry<'_>], path: &[usize]) {
        if leaf.is_last() {
            self.warnings.push(format!(
                "{} is self-signed and not for production use",
                leaf.title()
            ));
            if issuers.iter().all(|entry| entry.der != leaf.der) {
                self.add_fault(
                    format!("{} is self-signed and not in the bundle", leaf.title()),
                    "request a certificate from a CA; for testing, pass the certificate file as the bundle too",
                );
            }
        }

        for entry in path.iter().map(|at| &issuers[*at]) {
            if !entry.may_issue() {
                self.add_fault(
                    format!(
                        "{} issued another certificate but is not a CA certificate",
                        entry.title()
                    ),
                    "request a new certificate that is signed by a CA certificate",
                );
            }
        }

        let last = path.last().map_or(leaf, |at| &issuers[*at]);
        if !last.is_last() {
            let rest = (0..issuers.len()).filter(|at| !path.contains(at));
            let namesake = rest
                .map(|at| &issuers[at])
                .find(|it| it.certificate.is_named_by(&last.certificate));
            self.no_issuer(last, namesake);
        }
    }

    fn no_issuer(&mut self, entry: &ChainEntry<'_>, namesake: Option<&ChainEntry<'_>>) {
        match namesake {
            Some(namesake) => self.add_fault(
                format!(
                    "{} has the same name as the issuer of {}, but did not sign that certificate",
                    namesake.title(),
                    entry.title()
                ),
                "ask the CA for the issuer certificate that matches the signing key",
            ),
            None => self.add_fault(
                format!(
                    "{} was issued by {}, which is missing from the bundle",
                    entry.title(),
                    entry.facts.issuer
                ),
                format!(
                    "ask the CA for the certificate of {} and put it after the certificate of {}",
                    entry.facts.issuer, entry.facts.subject
                ),
            ),
        }
    }

    /// Checks that the file has only the chain, in its order. After a gap, missing and superfluous
    /// certificates look alike.
    fn order(
        &mut self,
        leaf: &ChainEntry<'_>,
        issuers: &[ChainEntry<'_>],
        path: &[usize],
        best: &CertificatePath<'_>,
        now: Timestamp,
    ) {
        if !path.is_sorted() {
            let subjects = path.iter().map(|at| issuers[*at].facts.subject.as_str());
            let subjects = subjects.collect::<Vec<_>>().join("; ");
            self.add_fault(
                "the bundle is in the wrong order".to_owned(),
                format!("put the issuing CA first and the root last: {subjects}"),
            );
        }
        let whole = path.last().map_or(leaf, |at| &issuers[*at]).is_last();
        for (at, entry) in issuers.iter().enumerate() {
            if entry.der == leaf.der {
                if !leaf.is_last() {
                    self.warnings.push(format!(
                        "{} is the server certificate, not a CA certificate",
                        entry.position
                    ));
                }
            } else if best.supersedes(&entry.certificate, now) {
                self.warnings.push(format!(
                    "{} is not used, because the chain leads through another certificate of the same CA",
                    entry.title()
                ));
            } else if whole && !path.contains(&at) {
                self.add_fault(
                    format!("{} is not part of the chain", entry.title()),
                    "remove the certificate from the bundle",
                );
            }
        }
    }

    fn dates(&mut self, entry: &ChainEntry<'_>, now: Timestamp) {
        let CertificateFacts {
            not_before,
            not_after,
            ..
        } = entry.facts;
        match entry.facts.validity(now) {
            Validity::Expired => self.add_fault(
                format!("{} expired at {not_after}", entry.title()),
                "renew the certificate, and replace it in its file",
            ),
            Validity::NotYetValid => self.add_fault(
                format!("{} is not valid before {not_before}", entry.title()),
                "check the clock, or wait until the certificate is valid",
            ),
            Validity::Valid => {}
        }
    }

    fn signature(&mut self, entry: &ChainEntry<'_>) {
        if entry.is_weakly_signed() {
            self.add_fault(
                format!(
                    "{} is signed with SHA-1 or MD5, which clients refuse",
                    entry.title()
                ),
                "request a certificate signed with SHA-256",
            );
        }
    }

    /// Runs the check of webpki, as TLS clients do.
    fn last_word(&mut self, chain: &[&ChainEntry<'_>], now: Timestamp) {
        let (Some(leaf), Some(root)) = (chain.first(), chain.last()) else {
            return;
        };
        let judged = || {
            let mut roots = RootCertStore::empty();
            roots.add(root.der.clone())?;
            let intermediates: Vec<_> = chain
                .iter()
                .skip(1)
                .map(|entry| entry.der.clone())
                .collect();
            verify_server_cert_signed_by_trust_anchor(
                &ParsedCertificate::try_from(leaf.der)?,
                &Arc::new(roots),
                &intermediates,
                UnixTime::since_unix_epoch(Duration::from_millis(now.unix_ms())),
                provider().signature_verification_algorithms.all,
            )
        };
        if let Err(error) = judged() {
            self.add_fault(
                format!("clients will refuse {}: {}", leaf.title(), reason(&error)),
                "ask the CA for TLS certificates that conform to RFC 5280, with SHA-256 and either ECDSA or RSA of at least 2048 bits",
            );
        }
    }
}

/// Why webpki refuses a chain that is complete and in order.
fn reason(error: &rustls::Error) -> String {
    let rustls::Error::InvalidCertificate(cause) = error else {
        return error.to_string();
    };

    let reason = match cause {
        // The search compares names as text, but webpki compares their bytes.
        CertificateError::UnknownIssuer => {
            "a certificate names its issuer in another spelling or encoding than the issuer itself"
        }
        CertificateError::BadSignature => {
            "an issuer in the bundle has a weak key, or did not sign the certificate before it"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            "a signature has an algorithm or parameters that are not supported"
        }
        _ => return error.to_string(),
    };
    reason.to_owned()
}

/// Chains have three or four certificates. A larger file is the trust store of a system.
const MAX_CERTIFICATES: usize = 100;
