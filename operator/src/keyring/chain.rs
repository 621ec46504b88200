//! Judges a certificate with its issuers, as a client does (RFC 5280, section 6).
//!
//! webpki alone is not enough: it ignores the dates of roots, which OpenSSL and Go check, and it
//! cannot judge a chain whose root only the clients have. Like a client, this module takes the best
//! path, so an expired CA beside its renewed or cross-signed twin is harmless.
//!
//! Bound: [`MOST_SIGNATURES`] checks for each chain.

use jiff::{SignedDuration, Timestamp};
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::prelude::{
    FromDer as _, GeneralName, ParsedExtension, X509Certificate, X509Error,
};
use x509_parser::public_key::PublicKey;
use xmpp_files::pem;

/// The best path from a certificate towards a root.
#[derive(Debug)]
pub(super) struct Chain {
    /// The certificate, followed by its issuers.
    pub(super) links: Vec<Link>,
    /// Why clients reject the path at any time.
    defect: Option<&'static str>,
}

/// A certificate of a path.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) subject: String,
    not_before: Timestamp,
    pub(super) not_after: Timestamp,
    is_ca: bool,
    /// It may be a cross-certificate, which clients with the newer root never look at.
    is_optional: bool,
}

impl Chain {
    /// The chain of the first certificate in `shown`, for clients that trust `ca`; both are PEM.
    /// With an empty `ca`, clients are expected to know the root.
    pub(super) fn of(shown: &[u8], ca: &str, now: Timestamp) -> Option<Self> {
        Self::of_der(&pem::certificates(shown).ok()?, ca, now)
    }

    pub(super) fn of_der(shown: &[CertificateDer<'_>], ca: &str, now: Timestamp) -> Option<Self> {
        let anchors = certificates(ca);
        let (leaf, intermediates) = shown.split_first()?;
        let leaf = Node::new(leaf, &anchors)?;
        let pool = anchors.iter().chain(intermediates);
        let pool: Vec<_> = pool.filter_map(|it| Node::new(it, &anchors)).collect();

        let has_anchors = !ca.trim().is_empty();
        let all = paths(&leaf, &pool).into_iter();
        all.map(|path| Self::along(&path, has_anchors))
            .max_by_key(|it| {
                let is_current = it.links.iter().all(|link| link.fault(now).is_none());
                let end = it.links.iter().map(|link| link.not_after).min();
                (it.is_trusted(), it.fault(now).is_none(), is_current, end)
            })
    }

    fn along(path: &[&Node<'_>], has_anchors: bool) -> Self {
        let mut links: Vec<Link> = path.iter().map(|it| it.link.clone()).collect();
        if !has_anchors
            && path.last().is_some_and(|it| !it.is_root())
            && let [_, _, .., top] = links.as_mut_slice()
        {
            top.is_optional = true;
        }

        let defect = if has_anchors && path.last().is_some_and(|it| !it.is_anchor) {
            Some(
                "the certificate does not verify with ca.crt: put its root CA into ca.crt, and \
                 its intermediates after it into tls.crt",
            )
        } else {
            violation(path)
        };
        Self { links, defect }
    }

    /// Whether clients accept the chain, apart from its dates.
    pub(super) const fn is_trusted(&self) -> bool {
        self.defect.is_none()
    }

    /// Why clients reject the chain at that time: a reason in one word, and a message.
    pub(super) fn fault(&self, at: Timestamp) -> Option<(&'static str, String)> {
        let mut needed = self.links.iter().filter(|it| !it.is_optional);
        let defect = || Some((UNTRUSTED, self.defect?.to_owned()));
        needed.find_map(|it| it.fault(at)).or_else(defect)
    }
}

impl Link {
    /// The certificate of a bundle that serves longest.
    pub(super) fn best_of(bundle: &str, now: Timestamp) -> Option<Self> {
        let all = certificates(bundle);
        let links = all.iter().filter_map(|it| Some(Node::new(it, &[])?.link));
        links.max_by_key(|it| (it.fault(now).is_none(), it.not_after))
    }

    /// When the last tenth of its validity begins. A CA of decades must not warn for years.
    pub(super) fn warn_after(&self) -> Timestamp {
        let tenth = self.not_after.duration_since(self.not_before) / 10;
        let ahead = SignedDuration::from_secs(tenth.min(LONGEST_WARNING).as_secs());
        self.not_after.checked_sub(ahead).unwrap_or(self.not_after)
    }

    pub(super) fn title(&self) -> String {
        let kind = if self.is_ca { "CA" } else { "certificate" };
        format!("the {kind} \"{}\"", self.subject)
    }

    pub(super) fn fault(&self, at: Timestamp) -> Option<(&'static str, String)> {
        let (late, early) = if self.is_ca {
            ("CaExpired", "CaNotYetValid")
        } else {
            ("CertificateExpired", "CertificateNotYetValid")
        };

        if at > self.not_after {
            Some((
                late,
                format!("{} expired at {}", self.title(), self.not_after),
            ))
        } else if at < self.not_before {
            Some((
                early,
                format!("{} is not valid before {}", self.title(), self.not_before),
            ))
        } else {
            None
        }
    }
}

/// Whether a CA of the bundle has issued the certificate, whatever their dates.
pub(super) fn is_issued_by(shown: &[u8], ca: &str) -> bool {
    !ca.trim().is_empty()
        && Chain::of(shown, ca, Timestamp::UNIX_EPOCH).is_some_and(|it| it.is_trusted())
}

/// Whether the name constraints of a CA permit a DNS name.
pub(super) fn permits(ca: &str, name: &str) -> bool {
    let excludes = |der: &CertificateDer<'_>| {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        let constraints = parsed.name_constraints().ok()??;
        let subtrees = constraints.value.permitted_subtrees.as_ref()?.iter();
        let outside = subtrees.filter_map(|it| match it.base {
            GeneralName::DNSName(base) => {
                Some(!format!(".{name}").ends_with(&format!(".{}", base.trim_start_matches('.'))))
            }
            _ => None,
        });
        outside.min()
    };
    certificates(ca).first().and_then(excludes) != Some(true)
}

/// Joins bundles in PEM, without those that add no certificate. A single one keeps its bytes.
pub(super) fn joined<'a>(bundles: impl IntoIterator<Item = &'a str>) -> String {
    let mut all = String::new();
    for bundle in bundles.into_iter().filter(|it| !it.trim().is_empty()) {
        if all.is_empty() {
            all += bundle;
        } else if !contains(&all, bundle) {
            if !all.ends_with('\n') {
                all.push('\n');
            }
            all += bundle.trim_start_matches('\u{feff}');
        }
    }
    all
}

/// Whether a bundle has all certificates of another.
pub(super) fn contains(bundle: &str, other: &str) -> bool {
    let known = certificates(bundle);
    certificates(other).iter().all(|it| known.contains(it))
}

fn certificates(bundle: &str) -> Vec<CertificateDer<'static>> {
    pem::certificates(bundle.as_bytes()).unwrap_or_default()
}

struct Node<'a> {
    der: &'a CertificateDer<'a>,
    parsed: X509Certificate<'a>,
    link: Link,
    is_anchor: bool,
}

impl<'a> Node<'a> {
    fn new(der: &'a CertificateDer<'a>, anchors: &[CertificateDer<'_>]) -> Option<Self> {
        let (_, parsed) = X509Certificate::from_der(der).ok()?;
        // RFC 5280 writes "never" as the end of the year 9999, which is beyond `Timestamp::MAX`.
        let time = |seconds| Timestamp::from_second(seconds).unwrap_or(Timestamp::MAX);
        let link = Link {
            subject: parsed.subject().to_string().chars().take(200).collect(),
            not_before: time(parsed.validity().not_before.timestamp()),
            not_after: time(parsed.validity().not_after.timestamp()),
            is_ca: parsed.is_ca(),
            is_optional: false,
        };
        Some(Self {
            der,
            parsed,
            link,
            is_anchor: anchors.contains(der),
        })
    }

    fn is_root(&self) -> bool {
        self.is_named_by(self)
    }

    /// Names are compared as text, because a renewed CA may encode the same name differently.
    fn is_named_by(&self, issued: &Self) -> bool {
        let name = issued.parsed.issuer().to_string();
        name.eq_ignore_ascii_case(&self.parsed.subject().to_string())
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
fn paths<'a>(leaf: &'a Node<'a>, pool: &'a [Node<'a>]) -> Vec<Vec<&'a Node<'a>>> {
    let mut budget = 0..MOST_SIGNATURES;
    let mut complete = Vec::new();
    let mut open = vec![(vec![leaf], leaf)];
    while let Some((path, top)) = open.pop() {
        // Above a trusted intermediate, only other trusted CAs count.
        let issuers = pool.iter().filter(|it| {
            (!top.is_anchor || (it.is_anchor && !top.is_root()))
                && it.is_named_by(top)
                && path.iter().all(|seen| seen.der != it.der)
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
fn violation(path: &[&Node<'_>]) -> Option<&'static str> {
    use webpki::Error;

    let usage = path.first()?.parsed.extended_key_usage().ok().flatten();
    if usage.is_some_and(|it| !it.value.server_auth && !it.value.any) {
        return Some("the certificate is not for servers: issue it with the usage serverAuth");
    }

    let [leaf, between @ .., top] = path else {
        return None;
    };
    let anchors = [webpki::anchor_from_trusted_cert(top.der).ok()?];
    let between: Vec<_> = between.iter().map(|it| it.der.clone()).collect();
    let start = path.iter().map(|it| it.link.not_before).max()?;
    let leaf = webpki::EndEntityCert::try_from(leaf.der).ok()?;
    let verdict = leaf.verify_for_usage(
        xmpp_node_client::tls::provider()
            .signature_verification_algorithms
            .all,
        &anchors,
        &between,
        UnixTime::since_unix_epoch(start.as_duration().unsigned_abs()),
        webpki::KeyUsage::server_auth(),
        None,
        None,
    );

    match verdict.err()? {
        Error::NameConstraintViolation => {
            Some("the certificate has a name that the constraints of its CA forbid: use another CA")
        }
        Error::EndEntityUsedAsCa | Error::PathLenConstraintViolated => {
            Some("an intermediate is not allowed to issue certificates: use another issuer")
        }
        _ => None,
    }
}

/// Reason of a chain that clients reject at any time.
pub(super) const UNTRUSTED: &str = "CertificateUntrusted";
/// The object identifiers of all RSA signatures begin with this.
const PKCS_1: &str = "1.2.840.113549.1.1.";
const RSA_PSS: &str = "1.2.840.113549.1.1.10";
const MOST_SIGNATURES: usize = 100;
const LONGEST_WARNING: SignedDuration = SignedDuration::from_hours(90 * 24);

#[cfg(test)]
pub(super) mod tests;
