//! Reads certificates and keys from their files, and checks them: whether they belong together, are
//! in date, and are valid for their purpose.

use std::path::Path;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, Error, InconsistentKeys, RootCertStore};
use x509_parser::prelude::{FromDer, X509Certificate};
use xmpp_files::pem;
use xmpp_net::tls::{Shown, misplaced, misplaced_text};
use xmpp_node_api::admin;
use xmpp_node_api::config::ValidationError;
use xmpp_node_api::status::CertificateStatus;
use xmpp_node_api::time::Timestamp;

use super::client_certificates::{Chains, chains, is_valid_for};
use super::contents::{certificates, private_key};
use super::pins::Pins;
use super::{ComponentFiles, IdentityError, PeerFiles, PeerIdentity, TlsFiles, Trust, provider};
use crate::system;

/// Everything a node's TLS ports need.
pub(super) struct Material {
    pub(super) component: ComponentMaterial,
    /// Judges certificates of bridges, if any are asked for.
    pub(super) bridges: Option<Chains>,
    /// Judges certificates of users, if any are asked for.
    pub(super) users: Option<Chains>,
    pub(super) peer: PeerMaterial,
}

/// The component certificate with its key.
pub(super) struct ComponentMaterial {
    pub(super) key: Arc<CertifiedKey>,
    pub(super) status: CertificateStatus,
}

/// The certificate for peers, and the trust in theirs.
pub(super) struct PeerMaterial {
    pub(super) key: Arc<CertifiedKey>,
    pub(super) trusted: Trusted,
    pub(super) status: CertificateStatus,
    /// The configuration key of the file with trusted certificates, for errors found later.
    pub(super) trust_key: String,
}

/// Which certificates of peers are trusted.
#[derive(Clone, Debug)]
pub(super) enum Trusted {
    /// The certificates that these CAs issued, by the role in them.
    Ca(Arc<RootCertStore>),
    /// The certificates themselves.
    Pinned(Arc<Pins>),
}

/// The purpose of an internal certificate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Use {
    /// Server and client, as for a node.
    Both,
    /// Client only.
    Client,
}

impl Material {
    /// Reads all files, and reports the faults of all of them.
    pub(super) fn read(files: &TlsFiles) -> Result<Self, Vec<ValidationError>> {
        let component = ComponentMaterial::read(&files.component);
        let peer = PeerMaterial::read(&files.peer, "peer.", Use::Both);
        let bridges = trusted("component.client_ca", files.component.client_ca.as_deref());
        let users = trusted("clients.client_ca", files.users.as_deref());
        let streams = merge(bridges, users, |bridges, users| (bridges, users));
        let certificates = merge(component, peer, |component, peer| (component, peer));
        let ((component, peer), (bridges, users)) =
            merge(certificates, streams, |certificates, streams| {
                (certificates, streams)
            })?;
        Ok(Self {
            component,
            bridges,
            users,
            peer,
        })
    }
}

impl ComponentMaterial {
    pub(super) fn read(files: &ComponentFiles) -> Result<Self, Vec<ValidationError>> {
        let keys = ("component.certificate", "component.key");
        let mut chain = certificates(keys.0, &files.certificate);
        if let Some(bundle) = &files.chain {
            chain = merge(
                chain,
                certificates("component.chain", bundle),
                |mut chain, more| {
                    // The bundle may contain the certificate itself, which must not be twice in the
                    // chain.
                    chain.extend(
                        more.into_iter()
                            .filter(|one| !chain.contains(one))
                            .collect::<Vec<_>>(),
                    );
                    chain
                },
            );
        }
        let key = private_key(keys.1, &files.key);
        let key = merge(chain, key, |chain, key| {
            pair(keys, (&files.certificate, &files.key), chain, key)
        })
        .and_then(|pair| pair)?;
        let status = status(keys.0, &files.certificate, &files.key, None, &key.cert[0])?;
        if !files.domain.is_empty() && !is_valid_for(&key.cert[0], &files.domain) {
            let reason = format!(
                "{}: is not valid for the domain {}",
                files.certificate.display(),
                files.domain
            );
            return Err(vec![ValidationError::new(keys.0, reason)]);
        }
        Ok(Self {
            key: Arc::new(key),
            status,
        })
    }
}

impl super::Shown {
    /// The certificate of a domain, and when it expires. One that has expired is still shown: the
    /// clients know best what that means.
    pub fn of_domain(
        domain: &str,
        files: &admin::Certificate,
    ) -> Result<(Self, Timestamp), ValidationError> {
        let keys = ("certificate.chain", "certificate.key");
        let chain = pem::stored_certificates(&files.chain)
            .map_err(|it| ValidationError::new(keys.0, it.to_string()))?;
        let key = pem::key(files.key.expose().as_bytes())
            .map_err(|it| ValidationError::new(keys.1, it.to_string()))?;
        let paths = (Path::new("the certificate"), Path::new("the key"));
        let key = pair(keys, paths, chain, key).map_err(|mut errors| errors.swap_remove(0))?;
        let leaf = key.cert.first().filter(|it| is_valid_for(it, domain));
        let parsed = leaf.and_then(|it| X509Certificate::from_der(it).ok());
        let (_, parsed) = parsed.ok_or_else(|| {
            ValidationError::new(keys.0, format!("is not valid for the domain {domain}"))
        })?;
        let expires = instant(parsed.validity().not_after.timestamp());
        Ok((Self::new(Arc::new(key)), expires))
    }

    /// The length of the certificate's period of validity.
    pub fn lifetime_seconds(&self) -> Option<u64> {
        lifetime_seconds(self.key().cert.first()?)
    }
}

fn lifetime_seconds(certificate: &CertificateDer<'_>) -> Option<u64> {
    let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
    let validity = parsed.validity();
    u64::try_from(validity.not_after.timestamp() - validity.not_before.timestamp()).ok()
}

fn instant(seconds: i64) -> Timestamp {
    Timestamp::from_unix_ms(u64::try_from(seconds).unwrap_or(0).saturating_mul(1_000))
}

impl PeerMaterial {
    /// Reads an internal certificate; `section` (`peer.` or nothing) stands before the keys in
    /// faults.
    pub(super) fn read(
        files: &PeerFiles,
        section: &str,
        usage: Use,
    ) -> Result<Self, Vec<ValidationError>> {
        let name = |key: &str| format!("{section}{key}");
        let cert_key = name("certificate");
        let key_key = name("key");
        let trust_key = name(files.trust.key());
        let keys = (cert_key.as_str(), key_key.as_str());
        let chain = certificates(keys.0, &files.certificate);
        let key = private_key(keys.1, &files.key);
        let key = merge(chain, key, |chain, key| {
            pair(keys, (&files.certificate, &files.key), chain, key)
        })
        .and_then(|pair| pair);
        let file = files.trust.file();
        let trusted = certificates(&trust_key, file).and_then(|found| match &files.trust {
            Trust::Ca(_) => authorities(&trust_key, file, found).map(Trusted::Ca),
            Trust::Pinned { names, .. } => {
                let keys = (trust_key.as_str(), &*name("trust_names"));
                let pins = Pins::new(keys, file, &found, names)?;
                Ok(Trusted::Pinned(Arc::new(pins)))
            }
        });
        let (key, trusted) = merge(key, trusted, |key, trusted| (key, trusted))?;
        let status = status(
            keys.0,
            &files.certificate,
            &files.key,
            Some(file),
            &key.cert[0],
        )?;
        let invalid = |reason: String| {
            vec![ValidationError::new(
                keys.0,
                format!("{}: {reason}", files.certificate.display()),
            )]
        };
        if let Trusted::Ca(roots) = &trusted {
            verify_chain(&key, roots, usage).map_err(|error| {
                invalid(format!(
                    "cannot be verified with the CA in {}: {error}",
                    file.display()
                ))
            })?;
        }
        match (PeerIdentity::of_certificate(&key.cert[0]), &files.role) {
            (Err(IdentityError::NoRole), _) if matches!(trusted, Trusted::Pinned(_)) => {}
            (Err(error), _) => return Err(invalid(error.to_string())),
            (Ok(identity), Some(role)) if *role != identity => {
                let found = identity.uri();
                let wanted = role.uri();
                return Err(invalid(format!(
                    "is a certificate for {found}, not for {wanted}"
                )));
            }
            (Ok(_), _) => {}
        }
        Ok(Self {
            key: Arc::new(key),
            trusted,
            status,
            trust_key,
        })
    }
}

fn pair(
    keys: (&str, &str),
    paths: (&Path, &Path),
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<CertifiedKey, Vec<ValidationError>> {
    if let Some(position) = misplaced(&chain, &key) {
        let reason = format!("{}: {}", paths.0.display(), misplaced_text(position));
        return Err(vec![ValidationError::new(keys.0, reason)]);
    }
    CertifiedKey::from_der(chain, key, &provider()).map_err(|error| {
        let (at, path, reason) = match error {
            Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
                (keys.1, paths.1, "does not match the certificate".to_owned())
            }
            Error::InvalidCertificate(error) => (keys.0, paths.0, malformed(&error)),
            _ => (keys.1, paths.1, pem::UNUSABLE_KEY.to_owned()),
        };
        vec![ValidationError::new(
            at,
            format!("{}: {reason}", path.display()),
        )]
    })
}

/// Why a certificate cannot be read.
fn malformed(error: &CertificateError) -> String {
    // The kind of the error is only in its text.
    if error.to_string().contains("UnsupportedCertVersion") {
        "the certificate uses X.509 version 1, which is not supported for TLS: reissue it as version 3, with a subjectAltName".to_owned()
    } else {
        format!("the certificate is malformed: {error}")
    }
}

/// The certificate's status. It is an error if the certificate is not valid today.
fn status(
    cert_key: &str,
    certificate_file: &Path,
    key_file: &Path,
    trust: Option<&Path>,
    certificate: &CertificateDer<'_>,
) -> Result<CertificateStatus, Vec<ValidationError>> {
    let invalid = |reason: String| {
        vec![ValidationError::new(
            cert_key,
            format!("{}: {reason}", certificate_file.display()),
        )]
    };
    let (_, parsed) = X509Certificate::from_der(certificate)
        .map_err(|error| invalid(format!("the certificate is malformed: {error}")))?;
    let not_before = instant(parsed.validity().not_before.timestamp());
    let not_after = instant(parsed.validity().not_after.timestamp());
    let now = system::now();
    if now < not_before {
        let errors = invalid(format!("is not valid before {not_before}"));
        return Err(errors.into_iter().map(ValidationError::transient).collect());
    }
    if now > not_after {
        return Err(invalid(format!("expired at {not_after}")));
    }
    Ok(CertificateStatus {
        serial: HEXLOWER.encode(parsed.raw_serial()),
        not_after,
        lifetime_seconds: lifetime_seconds(certificate),
        certificate_file: certificate_file.display().to_string(),
        key_file: key_file.display().to_string(),
        trust_bundle: trust.map(|path| path.display().to_string()),
    })
}

/// The verifier of certificates that the CAs in a file issued.
fn trusted(key: &str, file: Option<&Path>) -> Result<Option<Chains>, Vec<ValidationError>> {
    let Some(file) = file else { return Ok(None) };
    let roots = authorities(key, file, certificates(key, file)?)?;
    let reason = |error| {
        vec![ValidationError::new(
            key,
            format!("{}: {error}", file.display()),
        )]
    };
    chains(roots).map(Some).map_err(reason)
}

fn authorities(
    key: &str,
    path: &Path,
    certificates: Vec<CertificateDer<'static>>,
) -> Result<Arc<RootCertStore>, Vec<ValidationError>> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates {
        roots.add(certificate).map_err(|error| {
            vec![ValidationError::new(
                key,
                format!(
                    "{}: contains an unusable certificate: {error}",
                    path.display()
                ),
            )]
        })?;
    }
    Ok(Arc::new(roots))
}

fn verify_chain(key: &CertifiedKey, roots: &Arc<RootCertStore>, usage: Use) -> Result<(), Error> {
    let now = system::unix_time();
    let (certificate, intermediates) = key
        .cert
        .split_first()
        .ok_or(Error::NoCertificatesPresented)?;
    if usage == Use::Both {
        let shown = Shown {
            certificate,
            intermediates,
            now,
        };
        shown.issued_by(roots)?;
    }
    WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), provider())
        .build()
        .map_err(|error| Error::General(error.to_string()))?
        .verify_client_cert(certificate, intermediates, now)
        .map(drop)
}

/// Joins both values, or returns the faults of both.
fn merge<A, B, C>(
    a: Result<A, Vec<ValidationError>>,
    b: Result<B, Vec<ValidationError>>,
    join: impl FnOnce(A, B) -> C,
) -> Result<C, Vec<ValidationError>> {
    match (a, b) {
        (Ok(a), Ok(b)) => Ok(join(a, b)),
        (a, b) => Err([a.err(), b.err()].into_iter().flatten().flatten().collect()),
    }
}
