//! The client of the admin API. It opens a connection for each request, over the unix socket or
//! mutual TLS.

mod backup;
mod watchdog;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::client::conn::http1;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HOST, HeaderValue};
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use serde_json::Value;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::OnceCell;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use xmpp_node_api::address::HostPort;
use xmpp_node_api::admin::compatibility;
use xmpp_node_api::admin::{AdminError, Call, ErrorCode, Payload, Request, Response, Runs, call};
use xmpp_node_api::status::NodeStatus;
use xmpp_node_api::version::TooOld;

use xmpp_net::tls::unchecked_name;

use crate::interrupt::OnInterrupt;

/// The address of a node's admin API.
#[derive(Clone, Debug)]
pub enum Endpoint {
    /// The node's unix socket.
    Socket(PathBuf),
    /// The node's admin port, with the caller's certificate, see [`xmpp_net::tls`].
    Tls {
        /// Host and port. All addresses of the host are tried.
        address: HostPort,
        /// The caller's certificate, and the expected node.
        config: Arc<ClientConfig>,
    },
}

impl Endpoint {
    fn name(&self) -> String {
        match self {
            Self::Socket(path) => path.display().to_string(),
            Self::Tls { address, .. } => address.to_string(),
        }
    }
}

/// A client of one node.
#[derive(Clone, Debug)]
pub struct AdminClient {
    endpoint: Endpoint,
    /// See [`Self::with_watchdog`].
    has_watchdog: bool,
    /// See [`Self::with_release_check`]. It is set once the node has passed.
    release_check: Option<Arc<OnceCell<()>>>,
    /// See [`Self::with_current_reads`].
    has_current_reads: bool,
    /// See [`Self::with_interrupt_notices`]. It holds the notice for the time between changes.
    idle_notice: Option<Arc<OnInterrupt>>,
}

impl AdminClient {
    /// Creates a client of the node at `endpoint`. It connects with each request.
    pub const fn new(endpoint: Endpoint) -> Self {
        Self {
            endpoint,
            has_watchdog: false,
            release_check: None,
            has_current_reads: false,
            idle_notice: None,
        }
    }

    /// Makes Ctrl-C tell whether a request goes on. Only for a command line.
    #[must_use]
    pub fn with_interrupt_notices(self) -> Self {
        let notice =
            "no request of this command goes on, and those that have finished stay in force";
        Self {
            idle_notice: Some(Arc::new(OnInterrupt::tell(notice))),
            ..self
        }
    }

    /// The notice for the time in which the node has a change.
    fn notice(&self, what_goes_on: &str) -> Option<OnInterrupt> {
        self.idle_notice.as_ref()?;
        Some(OnInterrupt::tell(format!(
            "{what_goes_on}\nFix: to follow it, run `xmpp cluster status`, which lists the long \
             requests that are under way; the node's log has the outcome. Repeat an import to \
             complete it"
        )))
    }

    /// Makes the client ask for the node's release before its first request, and refuse one that is
    /// older than the previous release.
    #[must_use]
    pub fn with_release_check(self) -> Self {
        Self {
            release_check: Some(Arc::default()),
            ..self
        }
    }

    /// A client for settings that are read, changed and written back, if `is_on`. A node without
    /// a quorum then refuses to read. Otherwise it could answer with outdated settings, catch up,
    /// and accept their return.
    #[must_use]
    pub fn with_current_reads(&self, is_on: bool) -> Self {
        Self {
            has_current_reads: is_on,
            ..self.clone()
        }
    }

    /// Sends a request and waits for the response, at most 75 s.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn call(&self, request: &Request) -> Result<Response, ClientError> {
        if let Some(passed) = &self.release_check {
            passed.get_or_try_init(|| self.check_release()).await?;
        }
        if request.has_large_settings()
            && let Response::Status(status) = self.ask(&Request::Status {}).await?
            && let Some(level) = status.level
            && let Some(refusal) = Request::refusal_of_large_settings(level.current)
        {
            return Err(ClientError::Refused(refusal));
        }
        self.ask(request).await
    }

    async fn check_release(&self) -> Result<(), ClientError> {
        let status = match self.ask(&Request::Status {}).await {
            Ok(Response::Status(status)) => status,
            Err(unreachable @ ClientError::Unreachable { .. }) => return Err(unreachable),
            // A halted node has no status, but takes the requests that repair it.
            Ok(_) | Err(_) => return Ok(()),
        };

        match TooOld::of(&status.name, &status.version) {
            None => Ok(()),
            Some(too_old) => {
                let fix = format!(
                    "{}; until then, use the `xmpp` of the node's release",
                    TooOld::FIX
                );
                let error = AdminError::new(ErrorCode::Conflict, too_old.to_string());
                Err(ClientError::Refused(error.with_fix(fix)))
            }
        }
    }

    async fn ask(&self, request: &Request) -> Result<Response, ClientError> {
        let (ok, body) = self.exchange(request).await?;
        let malformed = |error: serde_json::Error| ClientError::Malformed {
            at: self.endpoint.name(),
            reason: error.to_string(),
        };
        let value: Value = serde_json::from_slice(&body).map_err(malformed)?;
        if ok {
            request.read_response(value).map_err(malformed)
        } else {
            Err(ClientError::Refused(
                compatibility::read(value).map_err(malformed)?,
            ))
        }
    }

    /// Asks for the status of the node.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn status(&self) -> Result<NodeStatus, ClientError> {
        Ok(*self.request(call::Status {}).await?)
    }

    /// Sends a request of [`mod@call`] and returns its declared response type.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn request<C: Call>(&self, call: C) -> Result<C::Response, ClientError> {
        unpack(&self.endpoint.name(), self.call(&call.into()).await?)
    }

    async fn exchange(&self, request: &Request) -> Result<(bool, Bytes), ClientError> {
        // A node closes the connection at its limit, which would look like a failure of the node.
        let body = request.body().map_err(ClientError::Refused)?;
        let mut http_request = post(request.name(), body).map_err(|e| self.unreachable(&e))?;
        if self.has_current_reads && request.runs() == Runs::CaughtUp && !request.writes() {
            let value = HeaderValue::from_static("no-cache");
            http_request.headers_mut().insert(CACHE_CONTROL, value);
        }

        let stream = self.open().await?;
        let _notice = request.writes().then(|| {
            let name = request.name();
            self.notice(&format!(
                "the request {name} has been sent, and goes on; the command sends no further one"
            ))
        });
        let mut outcome = tokio::select! {
            biased;
            outcome = self.send(stream, http_request) => outcome,
            error = self.watchdog(), if self.has_watchdog => Err(error),
            () = sleep(ANSWER_TIMEOUT) => Err(self.unreachable(&"timed out waiting for a response")),
        };

        if let Err(ClientError::Unreachable {
            obstacle: Obstacle::Silence | Obstacle::Unresponsive,
            may_take_effect,
            ..
        }) = &mut outcome
        {
            *may_take_effect = request.writes();
        }
        outcome
    }

    /// Connects to the node.
    async fn open(&self) -> Result<Box<dyn Connected>, ClientError> {
        Ok(match &self.endpoint {
            Endpoint::Socket(path) => Box::new(self.within(UnixStream::connect(path)).await?),
            Endpoint::Tls { address, config } => {
                Box::new(self.within(connect(address, config)).await?)
            }
        })
    }

    /// Waits for a connection, for a shorter time than for a response.
    async fn within<T>(
        &self,
        connecting: impl Future<Output = io::Result<T>>,
    ) -> Result<T, ClientError> {
        match timeout(CONNECT_TIMEOUT, connecting).await {
            Ok(connected) => connected.map_err(|error| self.failed(&error)),
            Err(_) => Err(self.unreachable(&"connection timed out")),
        }
    }

    async fn send(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
        http_request: hyper::Request<Full<Bytes>>,
    ) -> Result<(bool, Bytes), ClientError> {
        let handshake = http1::handshake(TokioIo::new(stream)).await;
        let (mut sender, connection) = handshake.map_err(|e| self.unreachable(&e))?;
        let exchange = async {
            let response = sender
                .send_request(http_request)
                .await
                .map_err(|e| self.failed(innermost(&e)))?;
            let ok = response.status().is_success();
            let body = Limited::new(response.into_body(), MAX_ANSWER_BYTES)
                .collect()
                .await;
            Ok((ok, body.map_err(|e| self.unreachable(&e))?.to_bytes()))
        };
        let mut exchange = std::pin::pin!(exchange);
        // The connection must be polled while we wait. If it ends first, the response may still
        // have arrived. If not, one of the two has the reason: a node refuses our
        // certificate only after the handshake.
        let ended = tokio::select! {
            outcome = exchange.as_mut() => return outcome,
            ended = connection => ended,
        };
        match (exchange.await, ended) {
            (Err(ClientError::Unreachable { .. }), Err(reason)) => {
                Err(self.failed(innermost(&reason)))
            }
            (outcome, _) => outcome,
        }
    }

    fn unreachable(&self, reason: &dyn std::fmt::Display) -> ClientError {
        ClientError::Unreachable {
            at: self.endpoint.name(),
            reason: reason.to_string(),
            obstacle: Obstacle::Silence,
            may_take_effect: false,
        }
    }

    fn failed(&self, error: &(dyn std::error::Error + 'static)) -> ClientError {
        ClientError::Unreachable {
            at: self.endpoint.name(),
            reason: error.to_string(),
            obstacle: Obstacle::of(error),
            may_take_effect: false,
        }
    }
}

/// Unwraps a response of the node `at`, for wrappers of [`AdminClient::call`].
///
/// # Errors
/// [`ClientError::Malformed`] if the response has another type.
pub fn unpack<T: Payload>(at: &str, response: Response) -> Result<T, ClientError> {
    T::unpack(response).ok_or_else(|| ClientError::Malformed {
        at: at.to_owned(),
        reason: "unexpected response type".to_owned(),
    })
}

/// A connection of either kind.
trait Connected: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Connected for T {}

/// The original cause. The outer errors of hyper say only that a request was cancelled.
fn innermost(error: &hyper::Error) -> &(dyn std::error::Error + 'static) {
    let mut cause: &(dyn std::error::Error + 'static) = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause
}

/// What keeps a request from its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Nothing answers there, or no longer.
    Silence,
    /// The node's socket accepts connections, but the process does not respond.
    Unresponsive,
    /// The caller may not open the socket.
    Permission,
    /// The node refuses the certificate of the caller.
    Certificate,
    /// The certificate of the node is not accepted here.
    NodeCertificate,
    /// The port answers, but not with TLS.
    OtherPort,
}

impl Obstacle {
    fn of(error: &(dyn std::error::Error + 'static)) -> Self {
        if let Some(error) = error.downcast_ref::<io::Error>() {
            return match (error.kind(), error.get_ref()) {
                (io::ErrorKind::PermissionDenied, _) => Self::Permission,
                (_, Some(inner)) => Self::of(inner),
                (_, None) => Self::Silence,
            };
        }
        match error.downcast_ref::<rustls::Error>() {
            Some(rustls::Error::AlertReceived(_)) => Self::Certificate,
            Some(rustls::Error::InvalidCertificate(_)) => Self::NodeCertificate,
            Some(rustls::Error::InvalidMessage(_)) => Self::OtherPort,
            _ => Self::Silence,
        }
    }
}

/// Why a request failed.
#[derive(Debug, Error)]
pub enum ClientError {
    /// The node was not reached, or the connection was lost.
    #[error("{at}: {reason}")]
    Unreachable {
        /// The endpoint.
        at: String,
        /// The cause.
        reason: String,
        /// What has to be fixed.
        obstacle: Obstacle,
        /// Whether a change had been sent, whose outcome is therefore unknown.
        may_take_effect: bool,
    },
    /// The node refused the request.
    #[error(transparent)]
    Refused(AdminError),
    /// This version does not understand the response.
    #[error("{at}: invalid response: {reason}")]
    Malformed {
        /// The endpoint.
        at: String,
        /// The cause.
        reason: String,
    },
}

fn post(name: &str, body: Vec<u8>) -> hyper::http::Result<hyper::Request<Full<Bytes>>> {
    hyper::Request::post(format!("/v1/{name}"))
        .header(HOST, "xmpp-node")
        .header(CONTENT_TYPE, "application/json")
        .body(Full::new(body.into()))
}

/// Connects to the first address that answers, and does the TLS handshake.
async fn connect(
    address: &HostPort,
    config: &Arc<ClientConfig>,
) -> io::Result<TlsStream<TcpStream>> {
    let stream = TcpStream::connect((address.host(), address.port())).await?;
    stream.set_nodelay(true)?;
    TlsConnector::from(Arc::clone(config))
        .connect(unchecked_name(), stream)
        .await
}

/// The longest time that a node takes for a request. After it the node answers with an error.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The longest time for a connection and its handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest wait for a response. The node answers within [`REQUEST_TIMEOUT`], and the response
/// has five more seconds to arrive.
const ANSWER_TIMEOUT: Duration = REQUEST_TIMEOUT.saturating_add(Duration::from_secs(5));

/// The largest response, enough for a status with about ten thousand bridges.
const MAX_ANSWER_BYTES: usize = 16 << 20;
