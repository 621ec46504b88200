//! Pinned certificates: peers are trusted by a bundle of certificates instead of a CA.
//!
//! Each certificate in the bundle is trusted. It is compared as a whole (SHA-256 over its DER), so
//! issuer, names and key usage do not matter, and it may be signed by itself. It must be in date,
//! and the peer must have its key: webpki checks the signature of the handshake as always.
//!
//! Certificates that a CA in the bundle issued are trusted only if they are valid for one of the
//! names that the configuration lists. A bundle from an authority must not let in the other
//! customers of that authority. Such a certificate must be one for servers, at both ends of a
//! connection, since public authorities issue no others.
//!
//! A certificate need not contain the name of a node, since one certificate may serve all nodes.
//! The node then accepts the name that the peer gives for itself. There is no admin port with
//! pinned certificates: nobody could tell an administrator from a node.
//!
//! Bounds: the bundle is a file of at most 1 MiB. Errors contain at most [`MAX_SUBJECT_CHARS`] of a
//! peer's subject.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXUPPER;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, Error, OtherError, RootCertStore};
use thiserror::Error;
use x509_parser::prelude::{FromDer, X509Certificate};
use xmpp_net::identity::{IdentityError, PeerIdentity, Role};
use xmpp_net::tls::{Judge, RoleError, Shown};
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::wire_text::NOT_IN_BUNDLE;

use crate::system::HashSet;

/// The certificates of a bundle.
#[derive(Debug)]
pub(super) struct Pins {
    bundle: PathBuf,
    exact: HashSet<[u8; 32]>,
    named: Option<Named>,
}

/// Certificates that CAs in the bundle issued for these names are trusted, too.
#[derive(Debug)]
struct Named {
    roots: RootCertStore,
    names: Vec<ServerName<'static>>,
}

impl Pins {
    /// Reads the certificates of a bundle. `keys` are the configuration keys of the file and of the
    /// names.
    ///
    /// # Errors
    /// A certificate cannot be read, a name is invalid, or there are names without a CA.
    pub(super) fn new(
        keys: (&str, &str),
        bundle: &Path,
        certificates: &[CertificateDer<'static>],
        names: &[String],
    ) -> Result<Self, Vec<ValidationError>> {
        let invalid = |key: &str, reason: String| {
            vec![ValidationError::new(
                key,
                format!("{}: {reason}", bundle.display()),
            )]
        };
        let mut roots = RootCertStore::empty();
        for (number, certificate) in (1..).zip(certificates) {
            let unreadable = |error: &dyn std::fmt::Display| {
                invalid(
                    keys.0,
                    format!("certificate {number} in the bundle cannot be used: {error}"),
                )
            };
            let (_, parsed) =
                X509Certificate::from_der(certificate).map_err(|error| unreadable(&error))?;
            if parsed.is_ca() && !names.is_empty() {
                let added = roots.add(certificate.clone());
                added.map_err(|error| unreadable(&error))?;
            }
        }
        if !names.is_empty() && roots.is_empty() {
            let reason =
                "requires a CA in the trust bundle, but the bundle contains no CA certificate";
            return Err(invalid(keys.1, reason.to_owned()));
        }
        let name = |name: &String| {
            let parsed = ServerName::try_from(name.clone());
            parsed.map_err(|_| {
                vec![ValidationError::new(
                    keys.1,
                    format!("{name:?} is not a valid DNS name"),
                )]
            })
        };
        let names = names.iter().map(name).collect::<Result<Vec<_>, _>>()?;
        Ok(Self {
            bundle: bundle.to_owned(),
            exact: certificates.iter().map(|one| sha256(one)).collect(),
            named: (!names.is_empty()).then_some(Named { roots, names }),
        })
    }

    /// Whether the certificate is trusted as that of a node, or of the node with the expected name.
    fn judge(&self, shown: &Shown<'_>, expected: Option<&str>) -> Result<(), Error> {
        let certificate = shown.certificate;
        let (_, parsed) =
            X509Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding)?;
        match &self.named {
            _ if self.exact.contains(&sha256(certificate)) => in_date(&parsed, shown.now)?,
            Some(named) => named
                .judge(shown)
                .map_err(|error| self.refusal(certificate, &parsed, Some(error)))?,
            None => return Err(self.refusal(certificate, &parsed, None)),
        }
        match PeerIdentity::of_certificate(certificate) {
            Err(IdentityError::NoRole) => Ok(()),
            Err(error) => Err(RoleError::Identity(error).into()),
            Ok(identity) => {
                let wanted = expected.is_none_or(|name| name == identity.name);
                if identity.role == Role::Node && wanted {
                    Ok(())
                } else {
                    Err(RoleError::Refused(identity.uri()).into())
                }
            }
        }
    }

    fn refusal(
        &self,
        certificate: &CertificateDer<'_>,
        parsed: &X509Certificate<'_>,
        issued: Option<Error>,
    ) -> Error {
        let subject = parsed.subject().to_string();
        let untrusted = Untrusted {
            subject: subject.chars().take(MAX_SUBJECT_CHARS).collect(),
            fingerprint: fingerprint(certificate),
            bundle: self.bundle.display().to_string(),
            issued: issued.map_or_else(String::new, |error| {
                format!(
                    ", and no CA in that bundle issued it for a name in peer.trust_names: {error}"
                )
            }),
        };
        Error::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(untrusted))))
    }
}

impl Named {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error> {
        let parsed = shown.issued_by(&self.roots)?;
        let mut names = self.names.iter();
        if names.any(|name| verify_server_name(&parsed, name).is_ok()) {
            Ok(())
        } else {
            Err(CertificateError::NotValidForName.into())
        }
    }
}

/// Accepts the peers that the bundle trusts, at either end of a connection.
#[derive(Debug)]
pub(super) struct PinVerifier {
    pins: Arc<Pins>,
    expected: Option<String>,
}

impl PinVerifier {
    /// For a connection to the node with this name, or to any node. The name is checked if the
    /// certificate contains one.
    pub(super) fn new(pins: Arc<Pins>, node: Option<&str>) -> Self {
        Self {
            pins,
            expected: node.map(str::to_owned),
        }
    }
}

impl Judge for PinVerifier {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error> {
        self.pins.judge(shown, self.expected.as_deref())
    }
}

/// A certificate that is not trusted. A stranger wrote the subject, so it is quoted.
#[derive(Debug, Error)]
#[error(
    "the certificate {subject:?} with the SHA-256 fingerprint {fingerprint}{NOT_IN_BUNDLE}{bundle}{issued}"
)]
struct Untrusted {
    subject: String,
    fingerprint: String,
    bundle: String,
    issued: String,
}

/// SHA-256 over a certificate, as tools print it: `AB:CD:...`.
pub fn fingerprint(certificate: &[u8]) -> String {
    let bytes = sha256(certificate).map(|byte| HEXUPPER.encode(&[byte]));
    bytes.join(":")
}

fn sha256(certificate: &[u8]) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes.copy_from_slice(digest(&SHA256, certificate).as_ref());
    bytes
}

fn in_date(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    // A date before 1970 is long ago, so 0 will do.
    let instant = |seconds| {
        UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(seconds).unwrap_or(0)))
    };
    let validity = certificate.validity();
    let not_before = instant(validity.not_before.timestamp());
    let not_after = instant(validity.not_after.timestamp());
    match now {
        _ if now < not_before => Err(CertificateError::NotValidYetContext {
            time: now,
            not_before,
        }),
        _ if now > not_after => Err(CertificateError::ExpiredContext {
            time: now,
            not_after,
        }),
        _ => Ok(()),
    }
}

/// A longer subject is cut in errors.
const MAX_SUBJECT_CHARS: usize = 100;

#[cfg(test)]
mod tests;
