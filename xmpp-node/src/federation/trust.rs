//! Decides whether the certificate of a remote server is valid for a domain (RFC 6120, 13.7.2; RFC 9525).
//!
//! The TLS handshake only proves that the peer has the key of its certificate. The chain is verified afterwards, when the stream
//! names a domain. A peer then learns in a stream error why it is refused, and a certificate needs no client usage, which public CAs
//! no longer issue. Only DNS names count, and they must match the XMPP domain, never the target of an SRV record.

use std::sync::Arc;

use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, Error, RootCertStore};
use xmpp_core::stream::server::ascii_name;
use xmpp_node_client::tls::{Judge, Shown, Verifier, provider};

/// Why a certificate is not accepted. The text completes "the certificate ...".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CertificateFault {
    #[error("is missing")]
    Missing,
    #[error("has expired")]
    Expired,
    #[error("is not valid yet")]
    NotValidYet,
    #[error("is not issued by a trusted CA, or lacks an intermediate certificate")]
    UnknownIssuer,
    #[error("is not valid for {0}")]
    WrongName(String),
    #[error("cannot be verified: {0}")]
    Other(String),
}

impl From<Error> for CertificateFault {
    fn from(error: Error) -> Self {
        use CertificateError as E;
        match error {
            Error::InvalidCertificate(E::Expired | E::ExpiredContext { .. }) => Self::Expired,
            Error::InvalidCertificate(E::NotValidYet | E::NotValidYetContext { .. }) => {
                Self::NotValidYet
            }
            Error::InvalidCertificate(E::UnknownIssuer) => Self::UnknownIssuer,
            // A self-signed certificate is usually a CA. The kind of that error is only in its text.
            error if error.to_string().contains("CaUsedAsEndEntity") => Self::UnknownIssuer,
            error => Self::Other(error.to_string()),
        }
    }
}

/// Accepts any certificate in the handshake, and none from a peer that connects to us. The caller must [`verify`] it.
#[derive(Debug)]
pub(crate) struct Deferred;

impl Judge for Deferred {
    fn judge(&self, _: &Shown<'_>) -> Result<(), Error> {
        Ok(())
    }

    fn insists(&self) -> bool {
        false
    }
}

/// The verifier for both ends of a handshake.
pub(crate) fn deferred() -> Arc<Verifier<Deferred>> {
    Arc::new(Verifier(Deferred))
}

/// Verifies the chain of a server that we have connected to, and its name.
pub(crate) fn verify(
    chain: &[CertificateDer<'_>],
    domain: &str,
    roots: &RootCertStore,
) -> Result<(), CertificateFault> {
    let shown = shown(chain)?;
    shown.issued_by(roots)?;
    verify_name(shown.certificate, domain)
}

/// Verifies the chain of a server that has connected to us. Either the server usage or the client usage is sufficient.
pub(super) fn verify_chain(
    chain: &[CertificateDer<'_>],
    roots: &Arc<RootCertStore>,
) -> Result<(), CertificateFault> {
    use CertificateError::{InvalidPurpose, InvalidPurposeContext};
    let shown = shown(chain)?;
    match shown.issued_by(roots) {
        Err(Error::InvalidCertificate(InvalidPurpose | InvalidPurposeContext { .. })) => {
            let clients =
                WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), provider());
            let clients = clients
                .build()
                .map_err(|_| CertificateFault::UnknownIssuer)?;
            clients.verify_client_cert(shown.certificate, shown.intermediates, shown.now)?;
            Ok(())
        }
        other => Ok(other.map(drop)?),
    }
}

/// Checks that a certificate is valid for a normalised domain.
pub(super) fn verify_name(
    certificate: &CertificateDer<'_>,
    domain: &str,
) -> Result<(), CertificateFault> {
    let parsed = ParsedCertificate::try_from(certificate)?;
    let ascii = ascii_name(domain);
    let name = ascii
        .as_deref()
        .and_then(|it| ServerName::try_from(it).ok());
    match name.is_some_and(|name| verify_server_name(&parsed, &name).is_ok()) {
        true => Ok(()),
        false => Err(CertificateFault::WrongName(domain.to_owned())),
    }
}

fn shown<'a>(chain: &'a [CertificateDer<'a>]) -> Result<Shown<'a>, CertificateFault> {
    let (certificate, intermediates) = chain.split_first().ok_or(CertificateFault::Missing)?;
    Ok(Shown {
        certificate,
        intermediates,
        now: UnixTime::now(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::tls::test_pki::{Leaf, TestPki};

    #[test]
    fn a_certificate_needs_a_trusted_issuer_the_name_and_one_of_both_usages() {
        use CertificateFault::{Expired, Missing, UnknownIssuer, WrongName};
        let (pki, mut roots) = (TestPki::new(), RootCertStore::empty());
        roots.add(pki.read_der("ca")).expect("a CA");
        let roots = Arc::new(roots);
        let leaf = || Leaf {
            dns: &["b.test", "*.b.test", "xn--bcher-kva.test"],
            ..Leaf::default()
        };
        pki.issue(
            "server",
            &Leaf {
                server_only: true,
                ..leaf()
            },
        );
        pki.issue(
            "client",
            &Leaf {
                client_only: true,
                ..leaf()
            },
        );
        pki.issue(
            "old",
            &Leaf {
                until: 2001,
                ..leaf()
            },
        );
        pki.issue_foreign("foreign", &leaf());
        pki.issue_self_signed("own");
        for (name, expected) in [
            ("server", Ok(())),
            ("client", Ok(())),
            ("old", Err(Expired)),
            ("foreign", Err(UnknownIssuer)),
            ("own", Err(UnknownIssuer)),
        ] {
            assert_eq!(
                verify_chain(&[pki.read_der(name)], &roots),
                expected,
                "{name}"
            );
        }
        assert_eq!(verify_chain(&[], &roots), Err(Missing));
        let chain = [pki.read_der("server")];
        for domain in ["b.test", "rooms.b.test", "bücher.test"] {
            assert_eq!(verify(&chain, domain, &roots), Ok(()));
        }
        for domain in ["a.test", "x.rooms.b.test", "[::1]"] {
            assert_eq!(
                verify(&chain, domain, &roots),
                Err(WrongName(domain.to_owned()))
            );
        }
        assert!(verify(&[pki.read_der("client")], "b.test", &roots).is_err());
    }
}
