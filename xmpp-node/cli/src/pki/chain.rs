//! Checks whether other software accepts a certificate with its bundle. Every fault comes with a fix.
//!
//! It walks from the certificate to the root by issuer names and checks each signature, so that it can name the faulty
//! certificate. If it finds nothing, webpki checks the rest: path lengths, name constraints, weak keys.
//!
//! Bounds: [`MAX_CERTIFICATES`]. The walk visits each certificate once, so it ends even in a cycle.

use std::sync::Arc;
use std::time::Duration;

use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::ParsedCertificate;
use serde::Serialize;
use x509_parser::error::X509Error;
use x509_parser::prelude::X509Certificate;
use x509_parser::public_key::PublicKey;
use x509_parser::x509::X509Version;
use xmpp_node_api::time::Timestamp;

use super::facts::{CertificateFacts, certificate};
use xmpp_node::tls::{is_valid_for, provider};

/// The result of the check.
#[derive(Debug, Serialize)]
pub(super) struct Verdict {
    /// The certificate, its issuer, and so on to the last known one.
    pub(super) chain: Vec<CertificateFacts>,
    pub(super) faults: Vec<Fault>,
    /// Things that work but should be changed.
    pub(super) warnings: Vec<String>,
}

/// A reason why clients refuse the certificate.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Fault {
    pub(crate) problem: String,
    pub(crate) fix: String,
}

/// Why clients may refuse a certificate that a node can use. Its issuers are not checked.
///
/// # Errors
/// The certificate cannot be read.
pub(crate) fn doubts(own: &CertificateDer<'static>) -> Result<Vec<Fault>, String> {
    let leaf = Placed::read(own, "the certificate".to_owned())?;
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
            "with the bundle there are more than {MAX_CERTIFICATES} certificates, which are no chain"
        ));
    }
    let leaf = Placed::read(leaf, "the certificate".to_owned())?;
    let more = (2..).zip(more);
    let more = more.map(|(n, der)| Placed::read(der, format!("certificate {n} of its file")));
    let bundle = (1..).zip(bundle);
    let bundle = bundle.map(|(n, der)| Placed::read(der, format!("certificate {n} of the bundle")));
    let issuers = more.chain(bundle).collect::<Result<Vec<_>, _>>()?;
    let mut found = Findings::default();
    found.leaf(&leaf, name);
    let path = found.walk(&leaf, &issuers);
    found.order(&leaf, &issuers, &path);
    let chain: Vec<&Placed<'_>> = std::iter::once(&leaf)
        .chain(path.iter().map(|at| &issuers[*at]))
        .collect();
    for placed in &chain {
        found.dates(placed, now);
        found.signature(placed);
    }
    if found.faults.is_empty() {
        found.last_word(&chain, now);
    }
    Ok(Verdict {
        chain: chain
            .into_iter()
            .map(|placed| placed.facts.clone())
            .collect(),
        faults: found.faults,
        warnings: found.warnings,
    })
}

/// A certificate, with its place in the files.
struct Placed<'a> {
    der: &'a CertificateDer<'static>,
    parsed: X509Certificate<'a>,
    facts: CertificateFacts,
    place: String,
}

impl<'a> Placed<'a> {
    fn read(der: &'a CertificateDer<'static>, place: String) -> Result<Self, String> {
        let at = |reason| format!("{place}: {reason}");
        Ok(Self {
            der,
            parsed: certificate(der).map_err(at)?,
            facts: CertificateFacts::read(der).map_err(at)?,
            place,
        })
    }

    fn title(&self) -> String {
        format!("{} ({})", self.place, self.facts.subject)
    }

    /// Whether it names itself as its issuer, as a root does.
    fn is_last(&self) -> bool {
        self.parsed.subject().as_raw() == self.parsed.issuer().as_raw()
    }

    fn is_named_issuer_of(&self, other: &Self) -> bool {
        self.parsed.subject().as_raw() == other.parsed.issuer().as_raw()
    }

    /// Whether this certificate signed the other. Unknown algorithms and weak keys count as yes, since webpki checks
    /// them later.
    fn signed(&self, other: &Self) -> bool {
        if let Ok(PublicKey::RSA(key)) = self.parsed.public_key().parsed()
            && key.key_size() < 2048
        {
            return true;
        }
        let verified = other
            .parsed
            .verify_signature(Some(self.parsed.public_key()));
        !matches!(verified, Err(X509Error::SignatureVerificationError))
    }

    /// Why no node can use its key, if so.
    fn unusable_key(&self) -> Option<String> {
        if let Ok(PublicKey::RSA(key)) = self.parsed.public_key().parsed() {
            return match key.key_size() {
                ..2048 => Some(format!("an RSA key of only {} bits", key.key_size())),
                8193.. => Some(format!("an RSA key of {} bits", key.key_size())),
                _ if key.try_exponent().is_ok_and(|exponent| exponent < 65537) => {
                    Some("an RSA key with an exponent below 65537".to_owned())
                }
                _ => None,
            };
        }
        let usable = ["ECDSA P-256", "ECDSA P-384", "Ed25519"];
        let kind = &self.facts.key;
        let named = || match kind.strip_prefix("ECDSA ") {
            Some(curve) => format!("an ECDSA key {curve}"),
            None => format!("a key {kind}"),
        };
        (!usable.contains(&kind.as_str())).then(named)
    }

    /// Whether it is signed with a digest that no TLS client accepts any more. Nobody checks the signature of a root.
    fn is_weakly_signed(&self) -> bool {
        let algorithm = self.parsed.signature_algorithm.algorithm.to_id_string();
        !self.is_last() && WEAK_SIGNATURES.contains(&algorithm.as_str())
    }

    fn may_issue(&self) -> bool {
        // A root of version 1 has no extension that could say so, and is trusted by its presence alone.
        if self.is_last() && self.parsed.version() == X509Version::V1 {
            return true;
        }
        let usage = self.parsed.key_usage().ok().flatten();
        self.facts.ca && usage.is_none_or(|usage| usage.value.key_cert_sign())
    }
}

#[derive(Default)]
struct Findings {
    faults: Vec<Fault>,
    warnings: Vec<String>,
}

impl Findings {
    fn fault(&mut self, problem: String, fix: impl Into<String>) {
        let fix = fix.into();
        self.faults.push(Fault { problem, fix });
    }

    /// Checks that the certificate is for a server and for the right names.
    fn leaf(&mut self, leaf: &Placed<'_>, name: Option<&str>) {
        if leaf.facts.ca {
            self.fault(
                format!("{} is that of a certificate authority", leaf.title()),
                "take the certificate that was issued for this server; with openssl, make it with basicConstraints=CA:FALSE",
            );
        }
        if let Some(key) = leaf.unusable_key() {
            self.fault(
                format!("{} has {key}, which no node can use", leaf.title()),
                "make a new key: ECDSA on P-256 or P-384, Ed25519, or RSA of at least 2048 bits",
            );
        }
        let uses = leaf.parsed.extended_key_usage().ok().flatten();
        if uses.is_some_and(|uses| !uses.value.server_auth && !uses.value.any) {
            self.fault(
                format!("{} is not for servers (extendedKeyUsage)", leaf.title()),
                "have it issued for servers (serverAuth)",
            );
        }
        let names = leaf.facts.names.join(", ");
        match name {
            _ if names.is_empty() => self.fault(
                format!("{} has no subjectAltName: nobody looks for names in the subject any more", leaf.title()),
                "make the request with subjectAltName, and see that the authority keeps it (openssl: -copy_extensions copy)",
            ),
            Some(name) if !is_valid_for(leaf.der, name) => self.fault(
                format!("{} is not valid for {name}, only for {names}", leaf.title()),
                format!("have one issued whose subjectAltName has {name}"),
            ),
            _ => {}
        }
    }

    /// Follows the issuers and returns the visited ones, in the order of the chain.
    fn walk(&mut self, leaf: &Placed<'_>, issuers: &[Placed<'_>]) -> Vec<usize> {
        let mut path: Vec<usize> = Vec::new();
        let mut last = leaf;
        if leaf.is_last() {
            self.warnings.push(format!(
                "{} is signed by itself: not for production, as nobody vouches for it",
                leaf.title()
            ));
            if issuers.iter().all(|placed| placed.der != leaf.der) {
                self.fault(
                    format!("{} is signed by itself and not in the bundle", leaf.title()),
                    "have it issued by an authority, or use it as the bundle to try things",
                );
            }
        }
        while !last.is_last() {
            let rest = (0..issuers.len()).filter(|at| !path.contains(at));
            let named: Vec<usize> = rest
                .filter(|at| issuers[*at].is_named_issuer_of(last))
                .collect();
            let signer = named.iter().find(|at| issuers[**at].signed(last));
            let Some(&at) = signer else {
                self.no_issuer(last, named.first().map(|at| &issuers[*at]));
                break;
            };
            last = &issuers[at];
            if !last.may_issue() {
                self.fault(
                    format!(
                        "{} issued another but is not that of a certificate authority",
                        last.title()
                    ),
                    "have the certificate below it issued by an authority",
                );
            }
            path.push(at);
        }
        path
    }

    fn no_issuer(&mut self, placed: &Placed<'_>, namesake: Option<&Placed<'_>>) {
        match namesake {
            Some(namesake) => self.fault(
                format!(
                    "{} has the name of the issuer of {}, but did not sign it",
                    namesake.title(),
                    placed.title()
                ),
                "ask the authority for the issuer's certificate of the same generation",
            ),
            None => self.fault(
                format!(
                    "{} was issued by {}, which is missing in the bundle",
                    placed.title(),
                    placed.facts.issuer
                ),
                format!(
                    "ask the authority for the certificate of {} and put it after that of {}",
                    placed.facts.issuer, placed.facts.subject
                ),
            ),
        }
    }

    /// Checks that the file has only the chain, in its order. After a gap, missing and superfluous certificates look
    /// alike.
    fn order(&mut self, leaf: &Placed<'_>, issuers: &[Placed<'_>], path: &[usize]) {
        if !path.is_sorted() {
            let subjects = path.iter().map(|at| issuers[*at].facts.subject.as_str());
            let subjects = subjects.collect::<Vec<_>>().join("; ");
            self.fault(
                "the bundle is in the wrong order".to_owned(),
                format!("the issuing authority comes first, the root last: {subjects}"),
            );
        }
        let whole = path.last().map_or(leaf, |at| &issuers[*at]).is_last();
        for (at, placed) in issuers.iter().enumerate() {
            if placed.der == leaf.der {
                if !leaf.is_last() {
                    self.warnings
                        .push(format!("{} is the certificate itself", placed.place));
                }
            } else if whole && !path.contains(&at) {
                self.fault(
                    format!("{} is no part of the chain", placed.title()),
                    "take it out of the bundle",
                );
            }
        }
    }

    fn dates(&mut self, placed: &Placed<'_>, now: Timestamp) {
        let CertificateFacts {
            not_before,
            not_after,
            ..
        } = placed.facts;
        match placed.facts.state(now) {
            "expired" => self.fault(
                format!("{} expired at {not_after}", placed.title()),
                "have it renewed, and replace it in its file",
            ),
            "not valid yet" => self.fault(
                format!("{} is not valid before {not_before}", placed.title()),
                "see that the clock is right, or wait",
            ),
            _ => {}
        }
    }

    fn signature(&mut self, placed: &Placed<'_>) {
        if placed.is_weakly_signed() {
            self.fault(
                format!(
                    "{} is signed with SHA-1 or MD5, which clients refuse",
                    placed.title()
                ),
                "have it issued with SHA-256",
            );
        }
    }

    /// Runs the check of webpki, as TLS clients do.
    fn last_word(&mut self, chain: &[&Placed<'_>], now: Timestamp) {
        let (Some(leaf), Some(root)) = (chain.first(), chain.last()) else {
            return;
        };
        let judged = || {
            let mut roots = RootCertStore::empty();
            roots.add(root.der.clone())?;
            let intermediates: Vec<_> = chain
                .iter()
                .skip(1)
                .map(|placed| placed.der.clone())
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
            self.fault(
                format!("clients will refuse {}: {error}", leaf.title()),
                "ask the authority for certificates for TLS by RFC 5280: ECDSA or RSA of at least 2048 bits, SHA-256",
            );
        }
    }
}

/// RSA with MD5 and SHA-1, and ECDSA with SHA-1.
const WEAK_SIGNATURES: [&str; 3] = [
    "1.2.840.113549.1.1.4",
    "1.2.840.113549.1.1.5",
    "1.2.840.10045.4.1",
];

/// Chains have three or four certificates. A larger file is the trust store of a system.
const MAX_CERTIFICATES: usize = 100;
