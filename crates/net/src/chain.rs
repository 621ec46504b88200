//! Judges a certificate with its issuers, as a client does (RFC 5280, section 6). The operator,
//! `pki verify` and the doctor each put the result into their own words.
//!
//! webpki alone is not enough: it ignores the dates of roots, which OpenSSL and Go check, and it
//! cannot judge a chain whose root only the clients have. Like a client, this module takes the best
//! path, so an expired CA beside its renewed or cross-signed twin is harmless.
//!
//! Bound: the search checks at most `MAX_SIGNATURES` signatures, and each check adds at most one
//! path.

use std::cmp::Reverse;
use std::time::Duration;

use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{FromDer as _, ParsedExtension, X509Certificate, X509Error};
use x509_parser::public_key::PublicKey;
use xmpp_node_api::time::Timestamp;

use crate::certificate::Certificate;
use crate::tls::provider;

/// A path from a certificate towards a root.
#[derive(Debug)]
pub struct CertificatePath<'a> {
    /// The certificate, followed by its issuers.
    pub certificates: Vec<&'a Certificate>,
    /// The last one may be a cross-certificate, which clients with the newer root never look at.
    pub is_last_optional: bool,
    /// Why clients reject the path at any time.
    pub defect: Option<Defect>,
}

/// The CAs at which a path may end.
#[derive(Clone, Copy, Debug)]
pub enum Roots<'a> {
    /// The given CAs, which may be intermediates.
    Given(&'a [Certificate]),
    /// The self-issued certificates of the chain itself.
    InChain,
    /// Unknown CAs, which clients are expected to have.
    OfClients,
}

/// Why clients reject a path, whatever its dates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defect {
    /// The path ends at none of the [`Roots`].
    NoTrustedRoot,
    /// The certificate lacks the usage serverAuth.
    NotForServers,
    /// The name constraints of a CA exclude a name of the certificate.
    ForbiddenName,
    /// An intermediate is no CA, or the path is longer than a CA allows.
    ForbiddenIssuer,
}

impl<'a> CertificatePath<'a> {
    /// The best path from the first certificate of `chain`, or `None` if there is no certificate.
    /// The order of the others decides only between equally good paths.
    pub fn best(chain: &'a [Certificate], roots: Roots<'a>, now: Timestamp) -> Option<Self> {
        let (leaf, intermediates) = chain.split_first()?;
        let anchors = match roots {
            Roots::Given(anchors) => anchors,
            Roots::InChain | Roots::OfClients => &[],
        };
        let leaf = Node::new(leaf, roots)?;
        let pool = anchors.iter().chain(intermediates);
        let pool: Vec<_> = pool.filter_map(|it| Node::new(it, roots)).collect();

        let all = paths(&leaf, &pool).into_iter();
        all.map(|path| Self::along(&path, roots))
            .max_by_key(|it| it.rank(now))
    }

    /// Whether this certificate is harmless, because the path leads through a twin of it instead.
    /// Twins have the same subject and key, as a CA has after its renewal or cross-signing.
    pub fn supersedes(&self, certificate: &Certificate, now: Timestamp) -> bool {
        if self.certificates.contains(&certificate) {
            return false;
        }

        let key = |it: &Certificate| {
            let (_, parsed) = X509Certificate::from_der(&it.der).ok()?;
            Some(parsed.public_key().raw.to_vec())
        };
        let is_twin = |it: &&&Certificate| {
            it.subject.eq_ignore_ascii_case(&certificate.subject) && key(it) == key(certificate)
        };
        let Some(twin) = self.certificates.iter().skip(1).find(is_twin) else {
            return false;
        };

        // OpenSSL takes the first twin that is within its dates, and then tries no other.
        let is_passed_over = !certificate.is_valid_at(now);
        let serves_as_well =
            certificate.may_issue && certificate.issuer.eq_ignore_ascii_case(&twin.issuer);
        is_passed_over || serves_as_well
    }

    fn along(path: &[&Node<'a>], roots: Roots<'_>) -> Self {
        let knows_roots = !matches!(roots, Roots::OfClients);
        let ends_at_anchor = path.last().is_some_and(|it| it.is_anchor);
        let defect = if knows_roots && !ends_at_anchor {
            Some(Defect::NoTrustedRoot)
        } else {
            violation(path)
        };

        let may_be_crossed = matches!(path, [_, _, .., top] if !top.is_root());
        Self {
            certificates: path.iter().map(|it| it.facts).collect(),
            is_last_optional: !knows_roots && may_be_crossed,
            defect,
        }
    }

    /// Greater is better.
    fn rank(&self, now: Timestamp) -> impl Ord + use<> {
        let all = &self.certificates;
        let needed = all.len() - usize::from(self.is_last_optional);

        let is_trusted = self.defect.is_none();
        let is_accepted = is_trusted && all.iter().take(needed).all(|it| it.is_valid_at(now));
        // If all paths fail, as with an expired leaf, the best one has the least to correct.
        let outdated = all.iter().filter(|it| !it.is_valid_at(now)).count();
        let unfit = all.iter().skip(1).filter(|it| !it.may_issue).count();
        let end = all.iter().map(|it| it.not_after).min();
        (is_trusted, is_accepted, Reverse((outdated, unfit)), end)
    }
}

/// A certificate during the search.
struct Node<'a> {
    facts: &'a Certificate,
    parsed: X509Certificate<'a>,
    is_anchor: bool,
}

impl<'a> Node<'a> {
    fn new(facts: &'a Certificate, roots: Roots<'_>) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(&facts.der).ok()?;
        let is_anchor = match roots {
            Roots::Given(anchors) => anchors.contains(facts),
            Roots::InChain => facts.is_self_issued(),
            Roots::OfClients => false,
        };
        Some(Self {
            facts,
            parsed,
            is_anchor,
        })
    }

    fn der(&self) -> CertificateDer<'a> {
        CertificateDer::from(self.facts.der.as_slice())
    }

    fn is_root(&self) -> bool {
        self.facts.is_self_issued()
    }

    /// Clients know more algorithms than we do. For those, the key's type and identifier decide.
    fn has_signed(&self, issued: &Self) -> bool {
        let key = self.parsed.public_key();
        let Err(error) = issued.parsed.verify_signature(Some(key)) else {
            return true;
        };

        let rsa_bits = match key.parsed() {
            Ok(PublicKey::RSA(key)) => Some(key.key_size()),
            _ => None,
        };
        let algorithm = issued.parsed.signature_algorithm.algorithm.to_id_string();
        let is_unsupported = error != X509Error::SignatureVerificationError
            || rsa_bits.is_some_and(|it| it < 2048)
            || algorithm == RSA_PSS;
        let fits = algorithm == RSA_PSS || algorithm.starts_with(PKCS_1) == rsa_bits.is_some();
        is_unsupported && fits && !self.has_other_key_id(issued)
    }

    fn has_other_key_id(&self, issued: &Self) -> bool {
        let own = self
            .parsed
            .iter_extensions()
            .find_map(|it| match it.parsed_extension() {
                ParsedExtension::SubjectKeyIdentifier(id) => Some(id.0),
                _ => None,
            });
        let named = issued
            .parsed
            .iter_extensions()
            .find_map(|it| match it.parsed_extension() {
                ParsedExtension::AuthorityKeyIdentifier(id) => Some(id.key_identifier.as_ref()?.0),
                _ => None,
            });
        own.zip(named).is_some_and(|(own, named)| own != named)
    }
}

/// All paths from the leaf that end at a trusted root, or for want of an issuer.
fn paths<'n, 'a>(leaf: &'n Node<'a>, pool: &'n [Node<'a>]) -> Vec<Vec<&'n Node<'a>>> {
    let mut budget = 0..MAX_SIGNATURES;
    let mut complete = Vec::new();
    let mut open = vec![(vec![leaf], leaf)];
    while let Some((path, top)) = open.pop() {
        // Above a trusted intermediate, only other trusted CAs count.
        let issuers = pool.iter().filter(|it| {
            (!top.is_anchor || (it.is_anchor && !top.is_root()))
                && it.facts.is_named_by(top.facts)
                && path.iter().all(|seen| seen.facts.der != it.facts.der)
                && budget.next().is_some()
                && it.has_signed(top)
        });

        let before = open.len();
        open.extend(issuers.map(|it| ([path.as_slice(), &[it]].concat(), it)));
        if open.len() == before || top.is_root() {
            complete.push(path);
        }
    }
    complete
}

/// The rule that a path violates. Only those errors of webpki count on which all clients agree.
fn violation(path: &[&Node<'_>]) -> Option<Defect> {
    use webpki::Error;

    let usage = path.first()?.parsed.extended_key_usage().ok().flatten();
    if usage.is_some_and(|it| !it.value.server_auth && !it.value.any) {
        return Some(Defect::NotForServers);
    }

    let [leaf, between @ .., top] = path else {
        return None;
    };
    let top = top.der();
    let anchors = [webpki::anchor_from_trusted_cert(&top).ok()?];
    let between: Vec<_> = between.iter().map(|it| it.der()).collect();
    let start = path.iter().map(|it| it.facts.not_before).max()?;
    let leaf = leaf.der();
    let leaf = webpki::EndEntityCert::try_from(&leaf).ok()?;
    let verdict = leaf.verify_for_usage(
        provider().signature_verification_algorithms.all,
        &anchors,
        &between,
        UnixTime::since_unix_epoch(Duration::from_millis(start.unix_ms())),
        webpki::KeyUsage::server_auth(),
        None,
        None,
    );

    match verdict.err()? {
        Error::NameConstraintViolation => Some(Defect::ForbiddenName),
        Error::EndEntityUsedAsCa | Error::PathLenConstraintViolated => {
            Some(Defect::ForbiddenIssuer)
        }
        _ => None,
    }
}

/// The object identifiers of all RSA signatures begin with this.
const PKCS_1: &str = "1.2.840.113549.1.1.";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const MAX_SIGNATURES: usize = 100;

#[cfg(test)]
mod tests;
