//! Decides whether the certificate of a remote server is valid for a domain (RFC 6120, 13.7.2; RFC
//! 9525).
//!
//! The TLS handshake only proves that the peer has the key of its certificate. The chain is
//! verified afterwards, and is judged when the stream names a domain. A peer then learns in a
//! stream error why it is refused, and a certificate needs no client usage, which public CAs no
//! longer issue. The certificate must name the XMPP domain, never the target of an SRV record.
//!
//! | Module | Contents |
//! |---|---|
//! | `handshake` | the verifiers for the TLS handshake |
//! | `algorithms` | the kinds of keys and signatures |
//! | `names` | where a certificate names a domain |

mod handshake;
mod names;
#[cfg(test)]
mod tests;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, TrustAnchor};
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};
use x509_parser::prelude::{ASN1Time, FromDer as _, X509Certificate, X509Version};
use xmpp_base::security::tls::provider;
use xmpp_base::system::{self, HashSet};
use xmpp_files::pem;

pub(crate) use self::handshake::{deferred, deferred_for_servers};
use self::names::Naming;

/// The CAs and certificates that are trusted for remote servers.
#[derive(Debug)]
pub(crate) struct Trust {
    /// What is trusted for all domains.
    general: Trusted,
    /// What is trusted for one domain and its subdomains.
    by_domain: BTreeMap<String, Trusted>,
    /// The CAs of both, each once. So one search with one limit on its work finds the chains for
    /// all domains.
    anchors: Vec<TrustAnchor<'static>>,
}

#[derive(Debug, Default)]
struct Trusted {
    anchors: Vec<TrustAnchor<'static>>,
    /// A server that shows exactly one of these needs no issuer.
    certificates: Vec<CertificateDer<'static>>,
}

/// The end of the TLS connection at which a certificate was shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    Server,
    /// Either the server usage or the client usage is sufficient.
    Client,
}

/// A certificate within its period of validity, with the trusted CAs that have issued it.
#[derive(Debug)]
pub(crate) struct Verified {
    trust: Arc<Trust>,
    certificate: CertificateDer<'static>,
    /// At least one, or why there is none.
    chains: Result<Vec<Chain>, UntrustedCertificate>,
}

#[derive(Debug)]
struct Chain {
    anchor: TrustAnchor<'static>,
    /// Whether one of its CAs has name constraints. webpki enforces them only for DNS names and IP
    /// addresses.
    is_constrained: bool,
}

/// Why a certificate is not accepted. The text completes "the certificate ...".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum UntrustedCertificate {
    #[error("is missing")]
    Missing,
    #[error("is malformed")]
    Malformed,
    #[error("has expired")]
    Expired,
    #[error("is not valid yet")]
    NotValidYet,
    #[error("is not issued by a trusted CA, or lacks an intermediate certificate")]
    UnknownIssuer,
    #[error("is self-signed, and is not trusted for this domain")]
    SelfSigned,
    #[error("{0}, so it is accepted only if it is itself trusted for this domain")]
    Unverifiable(&'static str),
    #[error("is not valid for {0}")]
    WrongName(String),
    #[error(
        "has {0} only as its common name, so it is accepted only if it or its CA is trusted for this domain"
    )]
    OnlyCommonName(String),
    #[error("lacks {0} as a DNS name, which the name constraints of its CA require")]
    NoDnsName(String),
    #[error("cannot be verified: {0}")]
    Other(String),
}

impl From<webpki::Error> for UntrustedCertificate {
    fn from(error: webpki::Error) -> Self {
        use webpki::Error as E;
        match error {
            E::CertExpired { .. } | E::InvalidCertValidity => Self::Expired,
            E::CertNotValidYet { .. } => Self::NotValidYet,
            // With a wrong signature, a trusted CA merely has the name of the issuer.
            E::UnknownIssuer | E::InvalidSignatureForPublicKey => Self::UnknownIssuer,
            E::CaUsedAsEndEntity => Self::Unverifiable("is marked as a CA"),
            E::UnsupportedCertVersion => Self::Unverifiable("has X.509 version 1"),
            E::RequiredEkuNotFoundContext(_) => Self::Unverifiable("lacks the server usage"),
            E::UnsupportedSignatureAlgorithmContext(_)
            | E::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
                Self::Unverifiable("is signed with an unsupported algorithm, such as SHA-1")
            }
            error => Self::Other(error.to_string()),
        }
    }
}

impl Trust {
    /// Trusts the `system` CAs and the `authorities` for all domains, and each entry of `by_domain`
    /// for its domain. The texts are PEM.
    pub(crate) fn new(
        mut system: RootCertStore,
        authorities: &str,
        by_domain: &BTreeMap<String, String>,
    ) -> Arc<Self> {
        let read = |text: &str| pem::stored_certificates(text).unwrap_or_default();
        let certificates = read(authorities);
        system.add_parsable_certificates(certificates.iter().cloned());
        let general = Trusted {
            anchors: system.roots,
            certificates,
        };

        let of_domain = |text: &str| {
            let certificates = read(text);
            let mut store = RootCertStore::empty();
            let issuers = certificates
                .iter()
                .filter(|it| parse(it).is_ok_and(|it| may_issue(&it)));
            store.add_parsable_certificates(issuers.cloned());
            Trusted {
                anchors: store.roots,
                certificates,
            }
        };
        let by_domain: BTreeMap<_, _> = by_domain
            .iter()
            .map(|(domain, text)| (domain.clone(), of_domain(text)))
            .collect();

        let all = [&general].into_iter().chain(by_domain.values());
        let mut seen = HashSet::default();
        let anchors = all.flat_map(|it| &it.anchors).filter(|it| seen.insert(*it));
        let anchors = anchors.cloned().collect();
        Arc::new(Self {
            general,
            by_domain,
            anchors,
        })
    }

    /// Whether no server can be verified.
    pub(crate) fn is_empty(&self) -> bool {
        self.anchors.is_empty() && self.by_domain.is_empty()
    }

    /// Does the costly part, which is the same for all domains: it checks the dates and the
    /// signatures of a chain.
    pub(crate) fn verify(
        self: &Arc<Self>,
        chain: &[CertificateDer<'_>],
        side: Side,
    ) -> Result<Verified, UntrustedCertificate> {
        let (certificate, intermediates) =
            chain.split_first().ok_or(UntrustedCertificate::Missing)?;
        let parsed = parse(certificate)?;
        check_dates(&parsed)?;

        let search = |usage| self.chains(certificate, intermediates, usage);
        let chains = match search(KeyUsage::server_auth()) {
            Err(webpki::Error::RequiredEkuNotFoundContext(_)) if side == Side::Client => {
                search(KeyUsage::client_auth())
            }
            other => other,
        };
        let chains = chains.map_err(|error| match error {
            _ if is_self_issued(&parsed) => UntrustedCertificate::SelfSigned,
            _ if parsed.version() != X509Version::V3 => {
                webpki::Error::UnsupportedCertVersion.into()
            }
            error => error.into(),
        });
        Ok(Verified {
            trust: Arc::clone(self),
            certificate: certificate.clone().into_owned(),
            chains,
        })
    }

    /// All valid chains from a certificate to a CA that is trusted for any domain.
    fn chains(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        usage: KeyUsage,
    ) -> Result<Vec<Chain>, webpki::Error> {
        let found = RefCell::new(Vec::new());
        let note = |path: &VerifiedPath<'_>| {
            let is_free = |it: &webpki::Cert<'_>| {
                parse(&it.der()).is_ok_and(|it| matches!(it.name_constraints(), Ok(None)))
            };
            found.borrow_mut().push(Chain {
                anchor: path.anchor().to_owned(),
                is_constrained: path.anchor().name_constraints.is_some()
                    || !path.intermediate_certificates().all(is_free),
            });
            // The error continues the search.
            Err(webpki::Error::UnknownIssuer)
        };

        let leaf = EndEntityCert::try_from(certificate)?;
        let ended = leaf.verify_for_usage(
            provider().signature_verification_algorithms.all,
            &self.anchors,
            intermediates,
            system::unix_time(),
            usage,
            None,
            Some(&note),
        );
        match (ended, found.take()) {
            (Err(error), found) if found.is_empty() => Err(error),
            (_, found) => Ok(found),
        }
    }
}

impl Verified {
    /// Checks that the certificate is valid for a normalised domain.
    pub(crate) fn proves(&self, domain: &str) -> Result<(), UntrustedCertificate> {
        let naming = Naming::of(&self.certificate, domain)
            .ok_or_else(|| UntrustedCertificate::WrongName(domain.to_owned()))?;
        let own = || with_parents(domain).filter_map(|it| self.trust.by_domain.get(it));
        let general = &self.trust.general;

        // No CA vouches for a common name to the public (RFC 9525, 2).
        let counts = |trusted: &Trusted| self.chains_to(trusted, naming == Naming::Dns);
        if own().any(counts) || (naming != Naming::Common && counts(general)) {
            return Ok(());
        }

        self.chains.as_ref().map_err(Clone::clone)?;
        if counts(general) {
            Err(UntrustedCertificate::OnlyCommonName(domain.to_owned()))
        } else if own().chain([general]).any(|it| self.chains_to(it, true)) {
            Err(UntrustedCertificate::NoDnsName(domain.to_owned()))
        } else {
            Err(UntrustedCertificate::UnknownIssuer)
        }
    }

    /// Whether the certificate or its issuer is trusted for any domain.
    pub(crate) fn is_trusted(&self) -> bool {
        let mut all = self.trust.by_domain.values().chain([&self.trust.general]);
        self.chains.is_ok() || all.any(|it| it.certificates.contains(&self.certificate))
    }

    /// Whether the certificate is self-signed, or no trusted CA has issued it.
    pub(crate) const fn has_unknown_issuer(&self) -> bool {
        matches!(
            self.chains,
            Err(UntrustedCertificate::UnknownIssuer | UntrustedCertificate::SelfSigned)
        )
    }

    fn chains_to(&self, trusted: &Trusted, allows_constraints: bool) -> bool {
        let mut chains = self.chains.iter().flatten();
        trusted.certificates.contains(&self.certificate)
            || chains.any(|it| {
                (allows_constraints || !it.is_constrained) && trusted.anchors.contains(&it.anchor)
            })
    }
}

/// Checks that trusting one of these certificates can admit a server of a domain or of its
/// subdomains. Returns the fault of the first.
pub(crate) fn check_usable(
    certificates: &[CertificateDer<'_>],
    domain: &str,
) -> Result<(), UntrustedCertificate> {
    let check = |certificate| {
        let parsed = parse(certificate)?;
        if check_dates(&parsed) == Err(UntrustedCertificate::Expired) {
            return Err(UntrustedCertificate::Expired);
        }
        let is_named =
            Naming::of(certificate, domain).is_some() || names::has_subdomain(&parsed, domain);
        if may_issue(&parsed) || is_named {
            Ok(())
        } else {
            Err(UntrustedCertificate::WrongName(domain.to_owned()))
        }
    };
    let results = certificates.iter().map(check);
    let best = results.reduce(|first, next| next.or(first));
    best.unwrap_or(Err(UntrustedCertificate::Missing))
}

/// A domain, and each domain above it.
pub(super) fn with_parents(domain: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(domain), |it| Some(it.split_once('.')?.1))
}

fn parse<'a>(
    certificate: &'a CertificateDer<'_>,
) -> Result<X509Certificate<'a>, UntrustedCertificate> {
    match X509Certificate::from_der(certificate) {
        Ok(([], parsed)) => Ok(parsed),
        _ => Err(UntrustedCertificate::Malformed),
    }
}

fn check_dates(certificate: &X509Certificate<'_>) -> Result<(), UntrustedCertificate> {
    let validity = certificate.validity();
    let now = ASN1Time::now().timestamp();
    match now {
        _ if now < validity.not_before.timestamp() => Err(UntrustedCertificate::NotValidYet),
        _ if now > validity.not_after.timestamp() => Err(UntrustedCertificate::Expired),
        _ => Ok(()),
    }
}

fn is_self_issued(certificate: &X509Certificate<'_>) -> bool {
    certificate.subject().as_raw() == certificate.issuer().as_raw()
}

/// Whether the certificate is a CA. Old root CAs have no basic constraints.
fn may_issue(certificate: &X509Certificate<'_>) -> bool {
    let constraints = certificate.basic_constraints().ok().flatten();
    constraints.map_or_else(|| is_self_issued(certificate), |it| it.value.ca)
}
