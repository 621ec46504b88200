//! The operator's verdict on a certificate with its issuers, and operations on bundles of CAs.
//!
//! [`xmpp_net::chain`] finds the best path. This module words the result for conditions.

use crate::model::Problem;
use jiff::{SignedDuration, Timestamp};
use rustls::pki_types::CertificateDer;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};
use xmpp_files::pem;
use xmpp_net::certificate::Certificate;
use xmpp_net::chain::{CertificatePath, Defect, Roots};
use xmpp_node_api::time;

/// The best path from a certificate towards a root.
#[derive(Debug)]
pub(super) struct Chain {
    /// The certificate, followed by its issuers.
    pub(super) links: Vec<Link>,
    /// Why clients reject the path at any time.
    defect: Option<Defect>,
}

/// A certificate of a path.
#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) subject: String,
    not_before: Timestamp,
    pub(super) not_after: Timestamp,
    is_ca: bool,
    /// The certificate may be a cross-certificate, which clients with the newer root never look
    /// at.
    is_optional: bool,
}

impl Chain {
    /// The chain of the first certificate in `shown`, for clients that trust `ca`; both are PEM.
    /// With an empty `ca`, clients are expected to know the root.
    pub(super) fn of(shown: &[u8], ca: &str, now: Timestamp) -> Option<Self> {
        Self::of_der(&pem::certificates(shown).ok()?, ca, now)
    }

    pub(super) fn of_der(shown: &[CertificateDer<'_>], ca: &str, now: Timestamp) -> Option<Self> {
        let (leaf, intermediates) = shown.split_first()?;
        let mut shown = vec![Certificate::parse(leaf).ok()?];
        shown.extend(parsed(intermediates));

        let anchors = parsed(&certificates(ca));
        let roots = if ca.trim().is_empty() {
            Roots::OfClients
        } else {
            Roots::Given(&anchors)
        };
        let now = time::Timestamp::from_unix_ms(now.as_millisecond().try_into().unwrap_or(0));
        let path = CertificatePath::best(&shown, roots, now)?;

        let mut links: Vec<Link> = path.certificates.iter().copied().map(Link::of).collect();
        links.last_mut()?.is_optional = path.is_last_optional;
        Some(Self {
            links,
            defect: path.defect,
        })
    }

    /// Whether clients accept the chain, apart from its dates.
    pub(super) const fn is_trusted(&self) -> bool {
        self.defect.is_none()
    }

    /// Why clients reject the chain at that time.
    pub(super) fn validation_error(&self, at: Timestamp) -> Option<Problem> {
        let mut needed = self.links.iter().filter(|it| !it.is_optional);
        let defect = || Some(Problem::new(UNTRUSTED, advice(self.defect?)));
        needed
            .find_map(|it| it.validation_error(at))
            .or_else(defect)
    }
}

impl Link {
    fn of(certificate: &Certificate) -> Self {
        // RFC 5280 writes "never" as the end of the year 9999, which is beyond `Timestamp::MAX`.
        let convert = |it: time::Timestamp| {
            Timestamp::from_millisecond(it.unix_ms().cast_signed()).unwrap_or(Timestamp::MAX)
        };
        Self {
            subject: certificate.subject.chars().take(200).collect(),
            not_before: convert(certificate.not_before),
            not_after: convert(certificate.not_after),
            is_ca: certificate.is_ca,
            is_optional: false,
        }
    }

    /// The certificate of a bundle that serves longest.
    pub(super) fn best_of(bundle: &str, now: Timestamp) -> Option<Self> {
        let all = parsed(&certificates(bundle));
        let links = all.iter().map(Self::of);
        links.max_by_key(|it| (it.validation_error(now).is_none(), it.not_after))
    }

    /// When the last tenth of its validity begins. A CA of decades must not warn for years.
    pub(super) fn warn_after(&self) -> Timestamp {
        let tenth = self.not_after.duration_since(self.not_before) / 10;
        let ahead = SignedDuration::from_secs(tenth.min(MAX_WARNING_PERIOD).as_secs());
        self.not_after.checked_sub(ahead).unwrap_or(self.not_after)
    }

    pub(super) fn title(&self) -> String {
        let kind = if self.is_ca { "CA" } else { "certificate" };
        format!("the {kind} \"{}\"", self.subject)
    }

    pub(super) fn validation_error(&self, at: Timestamp) -> Option<Problem> {
        let (late, early) = if self.is_ca {
            ("CaExpired", "CaNotYetValid")
        } else {
            ("CertificateExpired", "CertificateNotYetValid")
        };

        if at > self.not_after {
            Some(Problem::new(
                late,
                format!("{} expired at {}", self.title(), self.not_after),
            ))
        } else if at < self.not_before {
            Some(Problem::new(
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

/// The certificates that can be read.
fn parsed(all: &[CertificateDer<'_>]) -> Vec<Certificate> {
    let all = all.iter().filter_map(|it| Certificate::parse(it).ok());
    all.collect()
}

const fn advice(defect: Defect) -> &'static str {
    match defect {
        Defect::NoTrustedRoot => {
            "the certificate does not verify with ca.crt: put its root CA into ca.crt, and its \
             intermediates after it into tls.crt"
        }
        Defect::NotForServers => {
            "the certificate is not for servers: issue it with the usage serverAuth"
        }
        Defect::ForbiddenName => {
            "the certificate has a name that the constraints of its CA forbid: use another CA"
        }
        Defect::ForbiddenIssuer => {
            "an intermediate is not allowed to issue certificates: use another issuer"
        }
    }
}

/// Reason of a chain that clients reject at any time.
pub(super) const UNTRUSTED: &str = "CertificateUntrusted";
const MAX_WARNING_PERIOD: SignedDuration = SignedDuration::from_hours(90 * 24);

#[cfg(test)]
pub(super) mod tests;
