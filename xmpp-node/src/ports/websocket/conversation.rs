//! The HTTP on one connection, until it ends or becomes a WebSocket.
//!
//! Bounds: at first the connection counts as unauthenticated, and has `limits.handshake_timeout`. Once [`crate::ports::bosh::http`] or
//! [`crate::ports::upload`] has admitted it, it may be idle for [`IDLE`], and has [`EXCHANGE`] for each request with its response.

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::Upgraded;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use xmpp_core::stream::bosh::INACTIVITY;

use super::http::{self, Asked};
use super::{Browser, CLOSING};
use crate::connection::Welcome;
use crate::ports::bosh;
use crate::ports::listener::Shared;
use crate::ports::proxies::Proxies;
use crate::runtime::admission::{ConnectionPermit, Unauthenticated};

/// What the requests of a connection share.
pub(super) struct Conversation<'a> {
    pub(super) shared: &'a Shared,
    /// See [`Browser`] for these three.
    pub(super) address: IpAddr,
    pub(super) is_protected: bool,
    pub(super) proxies: &'a Proxies,
    /// See [`bosh::http::Client::admitted`].
    pub(super) admitted: Arc<Notify>,
    /// Whether the connection still has its permit among the unauthenticated.
    pub(super) is_unauthenticated: AtomicBool,
    /// The request for a WebSocket. The upgrade follows its answer.
    pub(super) asked: Mutex<Option<Asked>>,
}

/// Answers requests. Returns the WebSocket, its token and its permits, if the connection becomes one.
pub(super) async fn converse<S>(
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
    let conversation = &Conversation {
        shared,
        address: browser.address,
        is_protected: browser.is_protected,
        proxies: &browser.proxies,
        admitted: Arc::default(),
        is_unauthenticated: AtomicBool::new(true),
        asked: Mutex::new(None),
    };
    let service = service_fn(|request| async move {
        Ok::<_, Infallible>(http::answer(request, conversation).await)
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE)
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
        let mut welcome = shared.context.welcome.subscribe();
        let is_shut = loop {
            tokio::select! {
                ended = &mut connection => break ended.is_ok().then_some(false)?,
                () = conversation.admitted.notified() => {}
                () = sleep(EXCHANGE) => return None,
                _ = welcome.wait_for(|now| *now == Welcome::Shut) => break true,
            }
        };
        if is_shut {
            connection.as_mut().graceful_shutdown();
            let _ = timeout(CLOSING, connection).await;
            return None;
        }
    }
    let asked = conversation
        .asked
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .take()?;
    let admitted = asked.admitted.or_else(|| Some((permit, waiting?)))?;
    Some((asked.upgrade.await.ok()?, asked.token, admitted))
}

/// The largest header of an HTTP request.
const MAX_HEADER_BYTES: usize = 16 * 1024;
/// Longer than proxies keep an idle connection, so that they do not send a request on one that is closing.
const IDLE: Duration = Duration::from_secs(95);
/// The time for a request to be held, for its response to be read, and for the next request to begin.
const EXCHANGE: Duration = bosh::LONGEST
    .saturating_add(INACTIVITY)
    .saturating_add(IDLE);
