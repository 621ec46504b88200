//! Listeners on floating addresses, which keepalived assigns to one member's host at a time.
//!
//! The listeners are open all the time, so a host serves an address from the moment at which it
//! gets it. While the node serves no streams, they ignore new connections. The peer's kernel
//! repeats its attempt after a second, and then reaches the next holder. A peer that was refused
//! would turn to the fixed address of a member, and keep waiting there if that host lost power.

use std::io;
use std::net::{IpAddr, SocketAddr};

use socket2::{SockFilter, SockRef, Socket};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::Shared;
use super::listener::{self, Port};
use super::proxies::Proxies;
use crate::connection::StreamGate;

/// The BPF program `ret #0`, which discards every packet.
const DISCARD: [SockFilter; 1] = [SockFilter::new(0x06, 0, 0, 0)];

/// Opens a listener on an address that the host need not have yet.
pub(crate) fn listen(address: SocketAddr, backlog: u32) -> io::Result<TcpListener> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    match address {
        SocketAddr::V4(_) => SockRef::from(&socket).set_freebind_v4(true)?,
        SocketAddr::V6(_) => SockRef::from(&socket).set_freebind_v6(true)?,
    }

    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(backlog)
}

/// Whether a listener is on one of the `floating` addresses.
pub(crate) fn is_on_floating_address(floating: &[IpAddr], socket: &TcpListener) -> bool {
    let address = socket.local_addr();
    address.is_ok_and(|it| floating.contains(&it.ip()))
}

/// Like [`listener::accept`], for a listener that may be on one of the `floating` addresses.
pub(crate) fn accept(
    floating: &[IpAddr],
    (socket, port, proxies): (TcpListener, Port, Proxies),
    shared: Shared,
    stop: CancellationToken,
) -> impl Future<Output = ()> + use<> {
    let handle =
        is_on_floating_address(floating, &socket).then(|| SockRef::from(&socket).try_clone());
    let stream_gate = shared.context.stream_gate.subscribe();

    let deferring = async move {
        if let Some(handle) = handle
            && let Err(error) = async { defer_while_shut(&handle?, stream_gate).await }.await
        {
            warn!(%error, "cannot defer connections to a floating address");
        }
        std::future::pending().await
    };
    async move {
        tokio::select! {
            () = listener::accept(socket, port, proxies, shared, stop) => {}
            () = deferring => {}
        }
    }
}

async fn defer_while_shut(
    socket: &Socket,
    mut stream_gate: watch::Receiver<StreamGate>,
) -> io::Result<()> {
    while stream_gate
        .wait_for(|it| *it == StreamGate::Shut)
        .await
        .is_ok()
    {
        socket.attach_filter(&DISCARD)?;
        if stream_gate
            .wait_for(|it| *it == StreamGate::Open)
            .await
            .is_err()
        {
            break;
        }
        socket.detach_filter()?;
    }
    Ok(())
}
