//! Where a certificate names a domain (RFC 6120, 13.7.1.2.1).

use rustls::pki_types::{CertificateDer, ServerName};
use webpki::EndEntityCert;
use x509_parser::asn1_rs::{Any, FromDer as _, Oid, oid};
use x509_parser::prelude::{GeneralName, X509Certificate};
use xmpp_core::stream::server::ascii_name;

/// The kind of name by which a certificate identifies a domain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Naming {
    /// A DNS name, or the IP address of a domain that is one.
    Dns,
    /// An SRV-ID for servers (RFC 4985), or an `XmppAddr`.
    Other,
    /// The common name of a certificate that has none of the names above (RFC 6125, 6.4.4).
    Common,
}

impl Naming {
    /// The strongest name that a certificate has for a normalised domain.
    pub(super) fn of(certificate: &CertificateDer<'_>, domain: &str) -> Option<Self> {
        let ascii = ascii_name(domain)?;
        let name = ServerName::try_from(&*ascii).ok()?;
        let leaf = EndEntityCert::try_from(certificate);
        if leaf.is_ok_and(|it| it.verify_is_valid_for_subject_name(&name).is_ok()) {
            return Some(Self::Dns);
        }

        let parsed = super::parse(certificate).ok()?;
        let mut others = all(&parsed).into_iter();
        others.find_map(|(naming, it)| {
            let is_match = matches(it, &ascii) || matches(it, domain);
            (naming != Self::Dns && is_match).then_some(naming)
        })
    }
}

/// Whether a certificate names a subdomain of a normalised domain.
pub(super) fn has_subdomain(certificate: &X509Certificate<'_>, domain: &str) -> bool {
    let suffix = format!(".{}", ascii_name(domain).unwrap_or_default());
    let mut names = all(certificate).into_iter();
    names.any(|(_, it)| it.to_ascii_lowercase().ends_with(&suffix))
}

fn all<'a>(certificate: &'a X509Certificate<'a>) -> Vec<(Naming, &'a str)> {
    let Ok(extension) = certificate.subject_alternative_name() else {
        return Vec::new();
    };
    let alternative = extension.map_or(&[][..], |it| &it.value.general_names);

    // A name for another service also rules out the common name.
    let is_identity = |name: &GeneralName<'_>| match name {
        GeneralName::OtherName(kind, _) => [SRV_NAME, XMPP_ADDRESS].contains(kind),
        name => matches!(name, GeneralName::DNSName(_) | GeneralName::URI(_)),
    };
    if !alternative.iter().any(is_identity) {
        let common = certificate.subject().iter_common_name();
        let common = common.filter_map(|it| it.as_str().ok());
        return common.map(|it| (Naming::Common, it)).collect();
    }

    let named = alternative.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((Naming::Dns, *name)),
        GeneralName::OtherName(kind, value) if *kind == XMPP_ADDRESS => {
            Some((Naming::Other, text(value)?))
        }
        GeneralName::OtherName(kind, value) if *kind == SRV_NAME => {
            let (service, name) = text(value)?.split_once('.')?;
            let is_for_servers = SERVICES.iter().any(|it| it.eq_ignore_ascii_case(service));
            is_for_servers.then_some((Naming::Other, name))
        }
        _ => None,
    });
    named.collect()
}

/// The string in the explicit tag of an `otherName`.
fn text(value: &[u8]) -> Option<&str> {
    let (_, tagged) = Any::from_der(value).ok()?;
    let (_, text) = Any::from_der(tagged.data).ok()?;
    str::from_utf8(text.data).ok()
}

/// A wildcard stands for one whole label, and not for a label directly below a top-level domain.
fn matches(name: &str, domain: &str) -> bool {
    match name.strip_prefix("*.").zip(domain.split_once('.')) {
        Some((parent, (_, above))) => parent.contains('.') && parent.eq_ignore_ascii_case(above),
        None => name.eq_ignore_ascii_case(domain),
    }
}

const XMPP_ADDRESS: Oid<'static> = oid!(1.3.6.1.5.5.7.8.5);
const SRV_NAME: Oid<'static> = oid!(1.3.6.1.5.5.7.8.7);
const SERVICES: [&str; 2] = ["_xmpp-server", "_xmpps-server"];
