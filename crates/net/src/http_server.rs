//! A bounded HTTP/1.1 server for the administration pages, the admin API and the metrics.
//!
//! The [`Handshake`] of the caller turns a connection into a stream, with or without TLS. What it
//! learns about the client is attached to every request as an extension.
//!
//! | Bound | Value |
//! |---|---|
//! | connections of one listener | given to [`serve`]; past it, the connection that has been idle longest is closed; if none is idle, the new one waits |
//! | TLS handshake | 10 s |
//! | header of a request, waiting for it included | 5 s, 64 KiB |
//! | requests under way at a stop | 5 s |

mod permits;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::serve::Listener;
use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::permits::{ConnectionLimiter, ConnectionPermit};

/// The largest header of a request, in bytes.
pub const MAX_HEADER_BYTES: usize = 64 * 1024;

/// The longest TLS handshake.
pub const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest wait for the header of a request, from the end of the previous one.
pub const HEADER_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait for open requests when the server stops.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Extension of a long-lived response, whose connection keeps its permit until the end. Callers
/// must limit the number of such responses.
#[derive(Clone, Copy, Debug)]
pub struct LongLived;

/// Listens at an address with `bind`. `[::]` means all addresses, also on a host without IPv6.
///
/// # Errors
/// The errors of `bind`.
pub fn listen<T>(address: SocketAddr, bind: impl Fn(SocketAddr) -> io::Result<T>) -> io::Result<T> {
    bind(address).or_else(|error| {
        let taken = matches!(
            error.kind(),
            io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied
        );
        let all = address.is_ipv6() && address.ip().is_unspecified();
        if taken || !all {
            return Err(error);
        }
        // The first error says more if this fails too.
        bind((Ipv4Addr::UNSPECIFIED, address.port()).into()).map_err(|_| error)
    })
}

/// Prepares an accepted connection for HTTP.
pub trait Handshake<Io, Address>: Send + Sync + 'static {
    /// The stream for HTTP.
    type Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static;
    /// Facts about the client, added to each request as an extension.
    type Caller: Clone + Send + Sync + 'static;

    /// Does the steps before HTTP, such as a TLS handshake.
    ///
    /// # Errors
    /// The connection is closed, for this reason.
    fn handshake(
        &self,
        io: Io,
        from: Address,
    ) -> impl Future<Output = io::Result<(Self::Stream, Self::Caller)>> + Send;
}

/// No TLS. All clients have the same facts.
#[derive(Debug)]
pub struct Plain<Caller>(pub Caller);

impl<Io, Address, Caller> Handshake<Io, Address> for Plain<Caller>
where
    Io: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    Address: Send,
    Caller: Clone + Send + Sync + 'static,
{
    type Stream = Io;
    type Caller = Caller;

    async fn handshake(&self, io: Io, _: Address) -> io::Result<(Io, Caller)> {
        Ok((io, self.0.clone()))
    }
}

/// Accepts connections until `stop`, limited to that many at once. Then it waits for open requests,
/// at most [`STOP_TIMEOUT`].
pub async fn serve<L: Listener, W: Handshake<L::Io, L::Addr>>(
    mut listener: L,
    handshake: W,
    router: Router,
    connections: usize,
    stop: CancellationToken,
) {
    let handshake = Arc::new(handshake);
    let permits = ConnectionLimiter::new(connections);
    let connections = TaskTracker::new();
    loop {
        let accepted = async {
            // A permit is taken only after a connection was accepted.
            let accepted = listener.accept().await;
            (permits.take().await, accepted)
        };
        let (permit, (io, from)) = tokio::select! {
            () = stop.cancelled() => break,
            accepted = accepted => accepted,
        };
        let handshake = Arc::clone(&handshake);
        let router = router.clone();
        let stop = stop.clone();
        connections.spawn(async move {
            let permit = Arc::new(permit);
            tokio::select! {
                ended = converse(io, from, &*handshake, router, stop, Arc::clone(&permit)) => {
                    if let Err(error) = ended {
                        tracing::debug!(%error, "HTTP connection ended");
                    }
                }
                () = permit.evicted() => {
                    tracing::debug!("closed an idle HTTP connection to accept a new one");
                }
            }
        });
    }
    drop(listener);
    connections.close();
    // Slower requests were told to end, and end with the process.
    let _ = timeout(STOP_TIMEOUT, connections.wait()).await;
}

async fn converse<Io, Address, W: Handshake<Io, Address>>(
    io: Io,
    from: Address,
    handshake: &W,
    router: Router,
    stop: CancellationToken,
    permit: Arc<ConnectionPermit>,
) -> io::Result<()> {
    let (stream, caller) = timeout(HANDSHAKE_TIMEOUT, handshake.handshake(io, from)).await??;
    let router = router.layer(Extension(caller));
    let router = router.layer(from_fn(move |request: Request, next: Next| {
        let permit = Arc::clone(&permit);
        async move {
            permit.mark_busy();
            let answer = next.run(request).await;
            if answer.extensions().get::<LongLived>().is_none() {
                permit.mark_idle();
            }
            answer
        }
    }));
    let service = TowerToHyperService::new(router);
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .max_buf_size(MAX_HEADER_BYTES)
        .serve_connection(TokioIo::new(stream), service);
    let mut connection = pin!(connection);
    tokio::select! {
        done = connection.as_mut() => return done.map_err(io::Error::other),
        () = stop.cancelled() => connection.as_mut().graceful_shutdown(),
    }
    connection.await.map_err(io::Error::other)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_addresses_are_those_of_ipv4_where_there_are_no_others() {
        let all: SocketAddr = "[::]:5223".parse().expect("an address");
        let without_ipv6 = |address: SocketAddr| match address {
            SocketAddr::V6(_) => Err(io::Error::other("not supported")),
            SocketAddr::V4(_) => Ok(address.to_string()),
        };
        assert_eq!(
            listen(all, without_ipv6).ok().as_deref(),
            Some("0.0.0.0:5223")
        );
        let one = "[::1]:5223".parse().expect("an address");
        assert!(listen(one, without_ipv6).is_err(), "somebody asked for it");
        let taken = |address: SocketAddr| match address {
            SocketAddr::V6(_) => Err(io::ErrorKind::AddrInUse.into()),
            SocketAddr::V4(_) => Ok(()),
        };
        assert!(listen(all, taken).is_err());
    }
}
