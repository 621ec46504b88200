//! Checks the Secrets that the resource names for the certificate (`tls.secretRef`) and for bridges
//! (`secretRef`).
//!
//! Messages name the Secret, its problem and the remedy, and never the content.

use jiff::Timestamp;
use rustls::CertificateError::{BadSignature, UnknownIssuer};
use rustls::RootCertStore;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::UnixTime;
use rustls::server::ParsedCertificate;
use rustls::sign::CertifiedKey;
use xmpp_files::pem;
use xmpp_files::secret::Interpretations;
use xmpp_files::text::TextError;
use xmpp_net::issue::Facts;
use xmpp_net::tls::{misplaced, misplaced_text};
use xmpp_node_api::admin::{Certificate, Secret};

use super::{Data, Secrets, pem_text};
use crate::model::Problem;
use crate::model::cluster::Cluster;

/// Reason of a certificate that cert-manager has not issued yet.
pub const NOT_ISSUED: &str = "NotIssued";
/// Reason of a certificate or key that cannot be read.
pub const UNREADABLE: &str = "CertificateUnreadable";

/// The problem of the certificate that the resource names.
pub fn certificate_problem(
    cluster: &Cluster,
    secrets: &Secrets,
    now: Timestamp,
) -> Option<Problem> {
    let name = cluster.spec.tls_secret()?;
    let given = secrets.given.get(name).and_then(Option::as_ref);
    if cluster.spec.issuer().is_some() && given.is_none() {
        let what = "cert-manager has not issued the certificate yet";
        let message = format!(
            "spec.tls.issuerRef: Certificate {}: {what}",
            cluster.names.cluster
        );
        return Some(Problem::new(NOT_ISSUED, message));
    }
    let problem = problem(given, &cluster.spec.domain, now)?;
    let after = if secrets.own.contains_key(&cluster.names.certificate()) {
        "members keep using the last valid certificate"
    } else {
        "members cannot start until this is fixed"
    };
    Some(
        problem
            .at(&format!("{}: Secret {name}", field(cluster)))
            .then(after),
    )
}

/// The certificate of a further domain, from the content of its Secret.
///
/// # Errors
/// What is wrong with the Secret.
pub fn domain_certificate(
    given: Option<&Data>,
    domain: &str,
    now: Timestamp,
) -> Result<Certificate, Problem> {
    if let Some(problem) = problem(given, domain, now) {
        return Err(problem);
    }
    let text = |key: &str| {
        given
            .and_then(|data| data.get(key))
            .map(|it| pem_text(it))
            .unwrap_or_default()
    };
    Ok(Certificate {
        chain: text("tls.crt"),
        key: Secret::new(text("tls.key")),
    })
}

/// The field that the certificate comes from.
pub(super) fn field(cluster: &Cluster) -> &'static str {
    match cluster.spec.issuer() {
        Some(_) => "spec.tls.issuerRef",
        None => "spec.tls.secretRef",
    }
}

fn problem(given: Option<&Data>, domain: &str, now: Timestamp) -> Option<Problem> {
    let Some(data) = given else {
        let what = "does not exist: create it with type kubernetes.io/tls";
        return Some(Problem::new("SecretMissing", what));
    };
    for key in ["tls.crt", "tls.key"] {
        if data.get(key).is_none_or(Vec::is_empty) {
            let what = format!("has no {key}: it must have tls.crt and tls.key");
            return Some(Problem::new("SecretIncomplete", what));
        }
    }
    let all = |key: &str| data.get(key).map_or(&[][..], Vec::as_slice);
    if let Err(problem) = pem::certificates(all("tls.crt")) {
        let what = format!("tls.crt: {problem}");
        return Some(Problem::new(UNREADABLE, what));
    }
    if let Err(problem) = pem::key(all("tls.key")) {
        return Some(Problem::new("KeyUnreadable", format!("tls.key: {problem}")));
    }
    let Some(facts) = Facts::read(all("tls.crt")) else {
        let what = "tls.crt is not a certificate in PEM format: provide the server certificate, followed by any intermediates";
        return Some(Problem::new(UNREADABLE, what));
    };
    match pair(data) {
        Ok(()) => {}
        Err(KeyPairError::Chain) => {
            let what = "tls.crt contains something other than certificates in PEM format: provide only the server \
             certificate, followed by any intermediates";
            return Some(Problem::new(UNREADABLE, what));
        }
        Err(KeyPairError::Key) => {
            let what = "tls.key is not a usable private key in PEM format: provide the RSA, ECDSA or Ed25519 key that \
             matches tls.crt";
            return Some(Problem::new("KeyUnreadable", what));
        }
        Err(KeyPairError::Misplaced(position)) => {
            return Some(Problem::new(
                "KeyMismatch",
                format!("tls.crt: {}", misplaced_text(position)),
            ));
        }
        Err(KeyPairError::Mismatch) => {
            let what = format!(
                "tls.key does not match tls.crt (serial {}): use a key and a certificate that were issued together",
                facts.serial
            );
            return Some(Problem::new("KeyMismatch", what));
        }
    }
    if now > facts.not_after {
        let what = format!("tls.crt expired at {}: renew it", facts.not_after);
        return Some(Problem::new("CertificateExpired", what));
    }
    if now < facts.not_before {
        let what = format!(
            "tls.crt is not valid before {}: issue a certificate that is valid now, or check the \
             clocks",
            facts.not_before
        );
        return Some(Problem::new("CertificateNotYetValid", what));
    }
    if !facts.covers(domain) {
        let names = if facts.names.is_empty() {
            "no DNS name".to_owned()
        } else {
            facts.names.join(", ")
        };
        let what = format!(
            "tls.crt is for {names} and not for {domain}: issue a certificate with the DNS name \
             {domain}"
        );
        return Some(Problem::new("CertificateWrongName", what));
    }
    None
}

enum KeyPairError {
    Chain,
    Key,
    Mismatch,
    /// The certificate of the key is at this position, and not the first.
    Misplaced(usize),
}

fn pair(data: &Data) -> Result<(), KeyPairError> {
    let all = |key: &str| data.get(key).map_or(&[][..], Vec::as_slice);
    let chain = pem::certificates(all("tls.crt")).map_err(|_| KeyPairError::Chain)?;
    let key = pem::key(all("tls.key")).map_err(|_| KeyPairError::Key)?;
    if let Some(position) = misplaced(&chain, &key) {
        return Err(KeyPairError::Misplaced(position));
    }
    let provider = xmpp_net::tls::provider();
    match CertifiedKey::from_der(chain, key, &provider) {
        Ok(_) => Ok(()),
        Err(rustls::Error::InconsistentKeys(_)) => Err(KeyPairError::Mismatch),
        Err(rustls::Error::InvalidCertificate(_)) => Err(KeyPairError::Chain),
        Err(_) => Err(KeyPairError::Key),
    }
}

/// Whether it is certain that none of the CAs in `ca` (PEM) has issued the certificate that the
/// members have.
pub fn is_other_ca(cluster: &Cluster, secrets: &Secrets, ca: &[u8], now: Timestamp) -> bool {
    let copy = secrets.own.get(&cluster.names.certificate());
    let chain = copy.and_then(|data| pem::certificates(data.get("tls.crt")?).ok());
    let Some([leaf, intermediates @ ..]) = chain.as_deref() else {
        return false;
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(pem::certificates(ca).unwrap_or_default());
    let now = UnixTime::since_unix_epoch(now.as_duration().unsigned_abs());
    let algorithms = xmpp_net::tls::provider().signature_verification_algorithms;
    let verdict = ParsedCertificate::try_from(leaf).and_then(|leaf| {
        verify_server_cert_signed_by_trust_anchor(&leaf, &roots, intermediates, now, algorithms.all)
    });
    matches!(
        verdict,
        Err(rustls::Error::InvalidCertificate(
            UnknownIssuer | BadSignature
        ))
    )
}

/// The secret that a bridge should have, followed by what release 0.1.0 may have made of the same
/// value. Its operator took the value as it is, with a line end.
///
/// # Errors
/// The problem, as a message with Secret, key and remedy.
pub fn desired_secret(
    cluster: &Cluster,
    secrets: &Secrets,
    bridge: &str,
) -> Result<Vec<String>, String> {
    let spec = cluster.spec.bridges.iter().find(|spec| spec.name == bridge);
    let given = spec.and_then(|spec| spec.secret_ref.as_ref());
    let (name, key, data) = match given {
        Some(given) => {
            let key = given.key.as_deref().unwrap_or("secret");
            let found = secrets.given.get(&given.name).and_then(Option::as_ref);
            (given.name.clone(), key, found)
        }
        None => {
            let name = cluster.names.bridge(bridge);
            let found = secrets.own.get(&name);
            (name, "secret", found)
        }
    };
    let at = format!("bridge {bridge}: Secret {name}");
    let Some(data) = data else {
        return Err(format!("{at} does not exist: create it with the key {key}"));
    };
    interpretations(&at, data, key)
}

/// The interpretations of a bridge's secret, the preferred one first. `at` names the Secret in
/// messages.
pub(crate) fn interpretations(at: &str, data: &Data, key: &str) -> Result<Vec<String>, String> {
    let Some(value) = data.get(key) else {
        return Err(format!("{at}: has no key {key}"));
    };
    match Interpretations::of(value) {
        Ok(read) if read.first.len() <= 1024 => {
            let all = read.all().chain(str::from_utf8(value));
            Ok(all.map(str::to_owned).collect())
        }
        Ok(_) | Err(TextError::Empty) => Err(format!("{at}: {key} must have 1 to 1024 bytes")),
        Err(problem) => Err(format!("{at}: {key} {problem}")),
    }
}

/// The name of the Secret with a bridge's secret.
pub fn secret_name(cluster: &Cluster, bridge: &crate::crd::BridgeSpec) -> String {
    match &bridge.secret_ref {
        Some(given) => given.name.clone(),
        None => cluster.names.bridge(&bridge.name),
    }
}
