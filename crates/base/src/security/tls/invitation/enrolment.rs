//! The exchange by which an invited host gets its certificate, and the side of that host.
//!
//! It takes place at the peer port, in TLS 1.3 with the ALPN [`PROTOCOL`]. The member shows its
//! certificate and that of the internal CA, which must be the one that the invitation pins. Only
//! then does the host send a request. Each side sends one JSON text and closes its direction.
//!
//! Bounds: [`TIMEOUT`] for the whole exchange, and [`MAX_ANSWER_BYTES`].

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::version::TLS13;
use rustls::{CertificateError, ClientConfig, RootCertStore};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use xmpp_net::tls::{Judge, NodeJudge, Shown, Verifier, provider, unchecked_name};
use xmpp_node_api::admin::{AdminError, Secret};
use zeroize::Zeroizing;

use super::Invitation;
use crate::security::tls::ENROLMENT as PROTOCOL;
use crate::security::tls::authorities::Authorities;

/// What the host asks for.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    /// The secret of the invitation.
    pub secret: Secret,
    /// The name of its node.
    pub name: String,
    /// PKCS #10, in PEM.
    pub certificate_request: String,
}

/// All that the host needs to configure its node.
#[derive(Debug, Serialize, Deserialize)]
pub struct Enrolled {
    /// The first domain of the cluster.
    pub domain: String,
    /// The certificate of the node, followed by that of the CA.
    pub certificate: String,
    /// The CAs, with which the node renews its certificate and can invite others.
    pub authorities: Authorities,
    /// The member's file of those who may log in to the web pages, if it has one.
    pub web_passwords: Option<Secret>,
}

/// Why a host got no certificate.
#[derive(Debug, thiserror::Error)]
pub enum EnrolmentError {
    /// The member was not reached, or the connection broke.
    #[error("{0}")]
    Unreachable(io::Error),
    /// Somebody else answers there. The secret was not sent.
    #[error("the host is not a member of the cluster that created the invitation")]
    OtherCluster,
    /// The certificate is of that cluster and is not accepted, or TLS failed otherwise. The secret
    /// was not sent.
    #[error("the handshake failed: {0}")]
    Handshake(rustls::Error),
    /// The member refuses.
    #[error("{}", .0.message)]
    Refused(AdminError),
    /// The answer cannot be read.
    #[error("the member's response is invalid")]
    Malformed,
}

impl Invitation {
    /// Asks the member for the certificate of the node `name`. Also returns the address from which
    /// this host reaches the member.
    ///
    /// # Errors
    /// All of [`EnrolmentError`].
    pub async fn enrol(
        &self,
        name: &str,
        certificate_request: String,
    ) -> Result<(Enrolled, IpAddr), EnrolmentError> {
        let request = Request {
            secret: self.secret.clone(),
            name: name.to_owned(),
            certificate_request,
        };
        let exchanged = timeout(TIMEOUT, self.exchange(&request)).await;
        let (answer, own) = exchanged.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        let answer: Result<Enrolled, AdminError> =
            serde_json::from_slice(&answer).map_err(|_| EnrolmentError::Malformed)?;
        Ok((answer.map_err(EnrolmentError::Refused)?, own))
    }

    async fn exchange(&self, request: &Request) -> io::Result<(Zeroizing<Vec<u8>>, IpAddr)> {
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&TLS13])
            .expect("the provider has cipher suites of TLS 1.3")
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Verifier(self.clone())))
            .with_no_client_auth();
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        let tcp = TcpStream::connect((self.address.host(), self.address.port())).await?;
        let own = tcp.local_addr()?.ip().to_canonical();
        let connector = TlsConnector::from(Arc::new(config));
        let mut stream = connector.connect(unchecked_name(), tcp).await?;
        if stream.get_ref().1.alpn_protocol() != Some(PROTOCOL) {
            return Err(io::Error::other(rustls::Error::NoApplicationProtocol));
        }
        let request = Zeroizing::new(serde_json::to_vec(request)?);
        stream.write_all(&request).await?;
        stream.shutdown().await?;
        let mut bounded = stream.take(MAX_ANSWER_BYTES);
        let mut answer = Zeroizing::new(Vec::new());
        bounded.read_to_end(&mut answer).await?;
        Ok((answer, own))
    }
}

/// Accepts the nodes of the pinned CA. Everybody can send the certificate of that CA, so it must
/// also have issued the node's.
impl Judge for Invitation {
    fn judge(&self, shown: &Shown<'_>) -> Result<(), rustls::Error> {
        let ca = shown.intermediates.iter().find(|it| self.pins(it));
        let mut roots = RootCertStore::empty();
        roots.add(ca.ok_or(CertificateError::UnknownIssuer)?.clone())?;
        NodeJudge::new(Arc::new(roots), None).judge(shown)
    }
}

impl From<io::Error> for EnrolmentError {
    fn from(error: io::Error) -> Self {
        match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
                Self::OtherCluster
            }
            Some(tls) => Self::Handshake(tls.clone()),
            None => Self::Unreachable(error),
        }
    }
}

const TIMEOUT: Duration = Duration::from_secs(10);
/// The file of the web pages has at most 64 KiB.
const MAX_ANSWER_BYTES: u64 = 256 * 1024;

#[cfg(test)]
mod tests {
    use rustls::pki_types::UnixTime;
    use xmpp_files::pem;

    use super::*;
    use crate::security::tls::authorities::NodeKey;

    #[test]
    fn only_a_node_of_the_pinned_ca_is_shown_the_secret() -> anyhow::Result<()> {
        let ours = Authorities::create("a.test")?;
        let other = Authorities::create("a.test")?;
        let node = |of: &Authorities| -> anyhow::Result<_> {
            let chain = of.sign("xmpp1", &NodeKey::generate()?.request()?)?;
            Ok(pem::certificates(chain.as_bytes()).expect("PEM").remove(0))
        };
        let secret = Secret::new(String::new());
        let invitation = Invitation::new("192.0.2.30:7222".parse()?, &ours.internal()?, secret);
        for (case, certificate, ca, is_accepted) in [
            ("a member", node(&ours)?, ours.internal()?, true),
            ("another cluster", node(&other)?, other.internal()?, false),
            ("a copy of the CA", node(&other)?, ours.internal()?, false),
            ("no node", ours.internal()?, ours.internal()?, false),
        ] {
            let shown = Shown {
                certificate: &certificate,
                intermediates: &[ca],
                now: UnixTime::now(),
            };
            assert_eq!(invitation.judge(&shown).is_ok(), is_accepted, "{case}");
        }
        Ok(())
    }
}
