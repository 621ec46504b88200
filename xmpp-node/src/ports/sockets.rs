//! Opens the listening sockets.

use std::net::SocketAddr;

use anyhow::Context as _;
use tokio::net::{TcpListener, TcpSocket};

use super::floating;

/// Connections that wait in the kernel to be accepted. If a node dies, all its peers connect here
/// at once. The kernel drops those beyond this number or `net.core.somaxconn`, and they try again
/// only after a second.
const BACKLOG: u32 = 16_384;

/// Opens a listener. An error contains the key of its address.
pub(crate) fn bind(address: SocketAddr, key: &str) -> anyhow::Result<TcpListener> {
    let open = |address: SocketAddr| {
        let socket = match address {
            SocketAddr::V4(_) => TcpSocket::new_v4(),
            SocketAddr::V6(_) => TcpSocket::new_v6(),
        }?;
        // A restarted node need not wait until the kernel forgets its old connections.
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };
    xmpp_net::http_server::listen(address, open)
        .with_context(|| format!("{key}: cannot listen on {address}"))
}

/// Opens a listener on a floating address.
pub(crate) fn bind_floating(address: SocketAddr) -> anyhow::Result<TcpListener> {
    floating::listen(address, BACKLOG)
        .with_context(|| format!("xmpp.floating_addresses: cannot listen on {address}"))
}
