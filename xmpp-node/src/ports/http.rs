//! The HTTP and HTTPS ports. Serves the requests of one connection until it ends or is upgraded to
//! a WebSocket.
//!
//! | Path | Answer |
//! |---|---|
//! | `/xmpp-websocket` | the upgrade, for the subprotocol `xmpp`, and for pages of allowed origins; `token` in the query, or a bearer token, is kept for the log-in |
//! | `/http-bind` | BOSH under the same rules, see [`crate::ports::bosh`] |
//! | both, for a plain `GET` | 200 |
//! | `/upload/...` | files, see [`crate::ports::upload`] |
//! | `/api/...` | the requests of applications, see [`crate::ports::api`] |
//! | `/invite/...` | the landing page of an invitation |
//! | `/chat/...` | the web client, see [`crate::ports::web_client`] |
//! | `/.well-known/host-meta`, `/.well-known/host-meta.json` | the addresses of both |
//! | `/health` | 200, or 503 while the node serves no streams |
//! | `/` | 200; a browser is sent to the web client, if that is enabled |
//!
//! Bounds: at first the connection counts as unauthenticated, and has `limits.handshake_timeout`.
//! Once [`crate::ports::bosh::http`] or [`crate::ports::upload`] has admitted it, it may be idle
//! for [`IDLE_TIMEOUT`], and has [`EXCHANGE_TIMEOUT`] for each request with its response.

mod discovery;
mod invitation;
mod routes;

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::Upgraded;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use xmpp_base::runtime::admission::{ConnectionPermit, Unauthenticated};
use xmpp_base::runtime::stream_threads;
use xmpp_core::stream::bosh::INACTIVITY_TIMEOUT;

use self::routes::UpgradeRequest;
use crate::connection::StreamGate;
use crate::ports::Shared;
use crate::ports::bosh;
use crate::ports::proxies::Proxies;
use crate::ports::websocket::{CLOSE_TIMEOUT, serve_stream};

/// The path of the stream; also that of ejabberd and Prosody.
const WEBSOCKET_PATH: &str = "/xmpp-websocket";
/// The path of BOSH; also that of Prosody.
const BOSH_PATH: &str = "/http-bind";

/// A connection to a port for browsers.
pub(crate) struct Browser {
    /// Where the connection comes from, which may be a proxy.
    pub(crate) address: IpAddr,
    /// Whether the connection has TLS, or comes from a trusted proxy.
    pub(crate) is_protected: bool,
    pub(crate) proxies: Arc<Proxies>,
    pub(crate) admitted: (ConnectionPermit, Unauthenticated),
}

/// Serves a connection of a browser until it is over.
pub(crate) async fn serve<S>(socket: S, browser: Browser, shared: Shared)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    // In a box, since the stream does not need that memory.
    let upgraded = Box::pin(serve_requests(socket, browser, &shared)).await;
    if let Some((upgraded, token, admitted)) = upgraded {
        stream_threads::spawn(
            &shared.tasks,
            serve_stream(upgraded, token, admitted, shared.context, shared.handshake),
        );
    }
}

/// What the requests of a connection share.
struct HttpConnection<'a> {
    shared: &'a Shared,
    /// See [`Browser`] for these three.
    address: IpAddr,
    is_protected: bool,
    proxies: &'a Proxies,
    /// See [`bosh::http::Client::admitted`].
    admitted: Arc<Notify>,
    /// Whether the connection still has its permit among the unauthenticated.
    is_unauthenticated: AtomicBool,
    /// The request for a WebSocket. The upgrade follows its answer.
    asked: Mutex<Option<UpgradeRequest>>,
}

/// Answers requests. Returns the WebSocket, its token and its permits, if the connection becomes
/// one.
async fn serve_requests<S>(
    socket: S,
    browser: Browser,
    shared: &Shared,
) -> Option<(
    Upgraded,
    Option<String>,
    (ConnectionPermit, Unauthenticated),
)>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (permit, waiting) = browser.admitted;
    let conversation = &HttpConnection {
        shared,
        address: browser.address,
        is_protected: browser.is_protected,
        proxies: &browser.proxies,
        admitted: Arc::default(),
        is_unauthenticated: AtomicBool::new(true),
        asked: Mutex::new(None),
    };
    let service = service_fn(|request| async move {
        Ok::<_, Infallible>(routes::answer(request, conversation).await)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .max_buf_size(MAX_HEADER_BYTES)
        .serve_connection(TokioIo::new(socket), service);
    let mut connection = pin!(connection.with_upgrades());
    let is_over = tokio::select! {
        ended = &mut connection => ended.is_ok().then_some(true)?,
        () = conversation.admitted.notified() => false,
        () = waiting.requester().stopwatch.reaches(shared.handshake) => return None,
        () = waiting.displaced() => {
            shared.context.displace(waiting.source());
            return None;
        }
    };
    let waiting = is_over.then_some(waiting);
    if !is_over {
        conversation
            .is_unauthenticated
            .store(false, Ordering::Relaxed);
        let mut stream_gate = shared.context.stream_gate.subscribe();
        let is_shut = loop {
            tokio::select! {
                ended = &mut connection => break ended.is_ok().then_some(false)?,
                () = conversation.admitted.notified() => {}
                () = sleep(EXCHANGE_TIMEOUT) => return None,
                _ = stream_gate.wait_for(|now| *now == StreamGate::Shut) => break true,
            }
        };
        if is_shut {
            connection.as_mut().graceful_shutdown();
            let _ = timeout(CLOSE_TIMEOUT, connection).await;
            return None;
        }
    }
    let asked = conversation.asked.lock().take()?;
    let admitted = asked.admitted.or_else(|| Some((permit, waiting?)))?;
    Some((asked.upgrade.await.ok()?, asked.token, admitted))
}

/// The largest header of an HTTP request.
const MAX_HEADER_BYTES: usize = 16 * 1024;
/// Longer than proxies keep an idle connection, so that they do not send a request on one that is
/// closing.
const IDLE_TIMEOUT: Duration = Duration::from_secs(95);
/// The time for a request to be held, for its response to be read, and for the next request to
/// begin.
const EXCHANGE_TIMEOUT: Duration = bosh::RESPONSE_TIMEOUT
    .saturating_add(INACTIVITY_TIMEOUT)
    .saturating_add(IDLE_TIMEOUT);
