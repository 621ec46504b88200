//! TLS connections to the internal ports of a node, whose identity is the role in its certificate.
//!
//! Neither side checks DNS names or addresses. The name in the certificate (`node/<name>`, issued
//! by a CA for this purpose alone) identifies a node, not its address: pods change their address,
//! and clusters may be joined by IP address. webpki checks the chain, the validity, the key usage
//! and the handshake signature as usual. Only TLS 1.3 is used, without session resumption, so that
//! a replaced CA is effective at once.

mod judge;
mod leaf;
mod provider;
mod third_party;

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, Error, OtherError, RootCertStore};
use thiserror::Error;
use xmpp_files::pem;

pub use self::judge::{Judge, Shown, Verifier};
pub use self::provider::{install_provider, provider};
pub use self::third_party::ThirdPartyVerifier;
use crate::identity::{IdentityError, PeerIdentity, Role};
use crate::issue::Pair;

/// The place of the certificate to which a key belongs, counted from 1, if it is in the chain but
/// not its first one.
pub fn misplaced(chain: &[CertificateDer<'static>], key: &PrivateKeyDer<'static>) -> Option<usize> {
    let provider = provider();
    let fits = |it: &CertificateDer<'static>| {
        CertifiedKey::from_der(vec![it.clone()], key.clone_key(), &provider).is_ok()
    };
    chain
        .iter()
        .position(fits)
        .filter(|at| *at > 0)
        .map(|at| at + 1)
}

/// What is wrong with a file whose own certificate is at this place.
pub fn misplaced_text(position: usize) -> String {
    format!(
        "the certificate that matches the key is at position {position} in the file, {MISPLACED}"
    )
}

/// The end of the text for a certificate that is not first in its file.
pub const MISPLACED: &str = "but must be first: put it before the certificates of its issuers";

/// A placeholder for the server name that rustls asks for. It is neither sent nor checked, since
/// the role identifies a node.
pub fn unchecked_name() -> ServerName<'static> {
    IpAddr::V4(Ipv4Addr::UNSPECIFIED).into()
}

/// The configuration of a client with this `key` that expects the node of that name, or any node.
pub fn client_config(
    roots: Arc<RootCertStore>,
    key: Arc<CertifiedKey>,
    node: Option<&str>,
) -> ClientConfig {
    client_config_of(Arc::new(Verifier(NodeJudge::new(roots, node))), key)
}

/// Like [`client_config`], with another judge of the server's certificate.
pub fn client_config_of(
    verifier: Arc<dyn ServerCertVerifier>,
    key: Arc<CertifiedKey>,
) -> ClientConfig {
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&[&TLS13])
        .expect("the provider has cipher suites of TLS 1.3")
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
    config.resumption = Resumption::disabled();
    config.enable_sni = false;
    config
}

/// The certificate of a caller and the CA that it trusts, in memory.
#[derive(Clone, Debug)]
pub struct Caller {
    roots: Arc<RootCertStore>,
    key: Arc<CertifiedKey>,
}

impl Caller {
    /// Reads certificate, key and CA from PEM.
    ///
    /// # Errors
    /// One of them is invalid.
    pub fn new(pair: &Pair, ca: &str) -> Result<Self, Error> {
        let unreadable = |fault: pem::PemError| Error::General(fault.to_string());
        let chain = pem::certificates(pair.certificate.as_bytes()).map_err(unreadable)?;
        let key = pem::key(pair.key.as_bytes()).map_err(unreadable)?;
        let mut roots = RootCertStore::empty();
        for certificate in pem::certificates(ca.as_bytes()).map_err(unreadable)? {
            roots.add(certificate)?;
        }
        Ok(Self {
            roots: Arc::new(roots),
            key: Arc::new(CertifiedKey::from_der(chain, key, &provider())?),
        })
    }

    /// The configuration of a client that expects the node of that name.
    pub fn config(&self, node: &str) -> Arc<ClientConfig> {
        let roots = Arc::clone(&self.roots);
        let key = Arc::clone(&self.key);
        Arc::new(client_config(roots, key, Some(node)))
    }
}

/// Accepts servers with a certificate of the internal CA for the expected node, or for any node.
#[derive(Debug)]
pub struct NodeJudge {
    roots: Arc<RootCertStore>,
    expected: Option<String>,
}

impl NodeJudge {
    /// Trusts certificates that `roots` issued for the node of that name, or for any node.
    pub fn new(roots: Arc<RootCertStore>, node: Option<&str>) -> Self {
        let expected = node.map(str::to_owned);
        Self { roots, expected }
    }
}

impl Judge for NodeJudge {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), Error> {
        shown.issued_by(&self.roots)?;
        let identity =
            PeerIdentity::of_certificate(shown.certificate).map_err(RoleError::Identity)?;
        let expected = self
            .expected
            .as_ref()
            .is_none_or(|name| *name == identity.name);
        match identity.role == Role::Node && expected {
            true => Ok(()),
            false => Err(RoleError::Refused(identity.uri()).into()),
        }
    }
}

/// Why a certificate of the internal CA is refused.
#[derive(Debug, Error)]
pub enum RoleError {
    /// The certificate has no valid role.
    #[error(transparent)]
    Identity(IdentityError),
    /// The certificate has another role, or belongs to another node.
    #[error("a certificate for {0} is not accepted on this port")]
    Refused(String),
}

impl From<RoleError> for Error {
    fn from(error: RoleError) -> Self {
        Self::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(error))))
    }
}
