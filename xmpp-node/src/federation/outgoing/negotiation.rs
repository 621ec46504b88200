//! Establishes a stream at one address: TCP, TLS, the check of the certificate, and authentication.
//!
//! The certificate must be valid for the remote domain, not for the SRV target (RFC 6120,
//! 13.7.2.1). Workers perform the TLS handshake.

use std::sync::Arc;
use std::time::Duration;

use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;
use xmpp_base::runtime::workers::{Rank, Requester};
use xmpp_base::security::tls::provider;
use xmpp_core::framer::{Framer, Limits};
use xmpp_core::router::LinkFailureKind;
use xmpp_core::stream::server::outgoing::{Negotiated, OutgoingError, OutgoingStream, Step};
use xmpp_core::stream::server::{ALPN, DialbackSecret, ascii_name, domain};
use xmpp_node_api::admin::TrialStep;

use super::discovery::{Candidate, literal};
use super::failure::Failure;
use super::network::{Network, Socket};
use crate::federation::trust::{self, Side, Trust};

/// What a link needs to verify the peer, and to authenticate a local domain.
#[derive(Debug, Clone)]
pub(crate) struct Credentials {
    pub(crate) roots: Arc<Trust>,
    pub(crate) certificate: Arc<CertifiedKey>,
    pub(crate) dialback: DialbackSecret,
}

/// The two domains of a link.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pair<'a> {
    pub(super) local: &'a str,
    pub(super) remote: &'a str,
}

/// A connection and the state of its stream.
pub(super) struct Stream {
    pub(super) socket: Box<dyn Socket>,
    pub(super) framer: Framer,
    pub(super) machine: OutgoingStream,
}

impl Stream {
    /// Connects, and returns when the peer has opened a stream inside verified TLS.
    pub(super) async fn open(
        network: &dyn Network,
        candidate: &Candidate,
        pair: Pair<'_>,
        credentials: &Credentials,
    ) -> Result<Self, Failure> {
        let deadline = Instant::now() + STEP_TIMEOUT;
        let connecting = async {
            let socket = network.connect(candidate.address).await;
            socket.map_err(|error| Failure::new(LinkFailureKind::Connect, error))
        };
        let mut stream = Self {
            socket: within(deadline, TrialStep::Connect, connecting).await?,
            framer: framer(),
            machine: OutgoingStream::new(pair.local, pair.remote),
        };

        let securing = async move {
            if !candidate.direct_tls {
                stream.start(false).await?;
                stream.next(TrialStep::Tls).await?;
                // The peer's next bytes belong to TLS, and plain text must not be taken for
                // protected data (RFC 6120, 5.4.3.3).
                if !stream.framer.buffer().iter().all(u8::is_ascii_whitespace) {
                    return Err(Failure::new(
                        LinkFailureKind::Tls,
                        "data follows <proceed/>",
                    ));
                }
            }
            stream.socket = secure(stream.socket, candidate, pair.remote, credentials).await?;
            stream.framer = framer();
            stream.start(true).await?;
            Ok(stream)
        };
        within(deadline, TrialStep::Tls, securing).await
    }

    /// Authenticates the local domain on a stream from [`Self::open`].
    pub(super) async fn authenticate(
        &mut self,
        pair: Pair<'_>,
        secret: &DialbackSecret,
    ) -> Result<Negotiated, Failure> {
        let step = TrialStep::Authentication;
        let mut deadline = Instant::now() + STEP_TIMEOUT;
        loop {
            match within(deadline, step, self.next(step)).await? {
                Step::Established(negotiated) => {
                    self.framer.allow_stanzas_of(MAX_ESTABLISHED_BYTES);
                    return Ok(negotiated);
                }
                Step::Restart => self.framer.reset(),
                Step::Dialback(id) => {
                    deadline = Instant::now() + DIALBACK_TIMEOUT;
                    let key = secret.key(pair.remote, pair.local, &id);
                    let mut out = String::new();
                    self.machine.dialback(&key, &mut out);
                    within(deadline, step, self.write(&out, step)).await?;
                }
                Step::Continue
                | Step::Opened
                | Step::StartTls
                | Step::Acknowledged(_)
                | Step::Closed => {}
            }
        }
    }

    pub(super) async fn write(&mut self, text: &str, step: TrialStep) -> Result<(), Failure> {
        let failed = |error| Failure::interrupted(step, error);
        self.socket
            .write_all(text.as_bytes())
            .await
            .map_err(failed)?;
        self.socket.flush().await.map_err(failed)
    }

    /// Handles the peer's frames until one needs the caller.
    pub(super) async fn next(&mut self, step: TrialStep) -> Result<Step, Failure> {
        let mut allowance = MAX_ESTABLISHED_BYTES;
        loop {
            let mut out = String::new();
            match next_step(&mut self.framer, &mut self.machine, &mut out) {
                Some(Ok(Step::Continue)) => self.write(&out, step).await?,
                Some(Ok(next)) => return self.write(&out, step).await.map(|()| next),
                Some(Err(fault)) => {
                    let _ = self.write(&out, step).await;
                    return Err(failure_of(&fault, step));
                }
                None => {
                    self.framer.buffer().reserve(READ_BYTES);
                    let read = self.socket.read_buf(self.framer.buffer()).await;
                    let failed = |error| {
                        Failure::of_alert(&error)
                            .unwrap_or_else(|| Failure::interrupted(step, error))
                    };
                    allowance = match read.map_err(failed)? {
                        0 => return Err(Failure::interrupted(step, CONNECTION_CLOSED)),
                        bytes => allowance
                            .checked_sub(bytes)
                            .ok_or_else(|| Failure::interrupted(step, TOO_MUCH_DATA))?,
                    };
                }
            }
        }
    }

    /// Exchanges the stream headers.
    async fn start(&mut self, is_secure: bool) -> Result<(), Failure> {
        let mut header = String::new();
        self.machine.open(is_secure, &mut header);
        self.write(&header, TrialStep::Tls).await?;
        self.next(TrialStep::Tls).await.map(drop)
    }
}

/// Handles the next frame that has been received, if there is one.
pub(super) fn next_step(
    framer: &mut Framer,
    machine: &mut OutgoingStream,
    out: &mut String,
) -> Option<Result<Step, OutgoingError>> {
    Some(match framer.next_frame().transpose()? {
        Ok(frame) => machine.handle(&frame, out),
        Err(error) => {
            let error = error.into();
            machine.close(Some(&error), out);
            Err(OutgoingError::Invalid(error))
        }
    })
}

fn failure_of(fault: &OutgoingError, step: TrialStep) -> Failure {
    let cause = match fault {
        OutgoingError::NoTls => LinkFailureKind::Tls,
        _ if fault.is_refusal() => LinkFailureKind::Refused,
        _ => LinkFailureKind::Connect,
    };
    Failure {
        step,
        ..Failure::new(cause, fault)
    }
}

async fn within<T>(
    deadline: Instant,
    step: TrialStep,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    let timed_out = |_| Err(Failure::interrupted(step, "no response before the timeout"));
    timeout_at(deadline, work).await.unwrap_or_else(timed_out)
}

fn framer() -> Framer {
    Framer::for_server(Limits {
        max_stanza_bytes: MAX_NEGOTIATION_BYTES,
        ..Limits::default()
    })
}

/// Performs the TLS handshake, and verifies the certificate for the `remote` domain.
async fn secure(
    socket: Box<dyn Socket>,
    candidate: &Candidate,
    remote: &str,
    credentials: &Credentials,
) -> Result<Box<dyn Socket>, Failure> {
    let name = ascii_name(remote).and_then(|it| ServerName::try_from(it.into_owned()).ok());
    let name = name.or_else(|| literal(remote).map(ServerName::from));
    let name =
        name.ok_or_else(|| Failure::new(LinkFailureKind::Tls, "the domain is not a DNS name"))?;
    let certificate = SingleCertAndKey::from(Arc::clone(&credentials.certificate));
    let mut config = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .expect("the provider has cipher suites of the default versions")
        .dangerous()
        .with_custom_certificate_verifier(trust::deferred_for_servers())
        .with_client_cert_resolver(Arc::new(certificate));
    // A resumed session would show no certificate to verify.
    config.resumption = Resumption::disabled();
    if candidate.direct_tls {
        config.alpn_protocols = vec![ALPN.to_vec()];
    }

    // A retry names the server by A-labels, but certificates are trusted for the normalised domain.
    let remote = domain(remote).unwrap_or_else(|| remote.to_owned());
    let roots = Arc::clone(&credentials.roots);
    let handshake = async move {
        let connected = TlsConnector::from(Arc::new(config)).connect(name, socket);
        let socket = connected.await.map_err(|error| {
            Failure::of_alert(&error).unwrap_or_else(|| {
                Failure::new(LinkFailureKind::Tls, format!("TLS failed: {error}"))
            })
        })?;
        let chain = socket.get_ref().1.peer_certificates().unwrap_or_default();
        roots
            .verify(chain, Side::Server)
            .and_then(|it| it.proves(&remote))
            .map_err(|it| {
                Failure::new(
                    LinkFailureKind::Certificate,
                    format!("the certificate {it}"),
                )
            })?;
        Ok(Box::new(socket) as Box<dyn Socket>)
    };
    Requester::new(Rank::Server, None).drive(handshake).await
}

pub(super) const CONNECTION_CLOSED: &str = "the server closed the connection";
pub(super) const TOO_MUCH_DATA: &str = "the server sent too much unexpected data";
const READ_BYTES: usize = 1024;
/// The timeout for TCP with TLS, and again for SASL.
const STEP_TIMEOUT: Duration = Duration::from_secs(10);
/// The peer must first connect to this cluster.
const DIALBACK_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_NEGOTIATION_BYTES: usize = 64 << 10;
/// An error of the peer may quote a whole stanza.
const MAX_ESTABLISHED_BYTES: usize = 2 << 20;
