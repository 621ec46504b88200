//! Closes a listener while its node sends users away.
//!
//! Browsers and most apps try the next address only if they cannot connect. If the node accepted a
//! connection and then closed it, they would return to it for ever.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;
use xmpp_net::repeats::Repeats;

use super::Shared;
use super::listener::{self, Port};
use super::proxies::Proxies;
use super::sockets::bind;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The listeners that have been open, and are not now. Another program may have taken their ports.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClosedPorts(Arc<Mutex<BTreeSet<SocketAddr>>>);

impl ClosedPorts {
    pub(crate) fn set(&self, address: SocketAddr, is_closed: bool) {
        match is_closed {
            true => self.0.lock().insert(address),
            false => self.0.lock().remove(&address),
        };
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }
}

/// Like [`listener::accept`], but the port is closed while `refuses` holds.
pub(crate) async fn accept(
    (mut socket, port, proxies): (TcpListener, Port, Proxies),
    mut refuses: watch::Receiver<bool>,
    closed: ClosedPorts,
    shared: Shared,
    stop: CancellationToken,
) {
    let Ok(address) = socket.local_addr() else {
        return listener::accept(socket, port, proxies, shared, stop).await;
    };

    loop {
        let accepting = listener::accept(
            socket,
            port.clone(),
            proxies.clone(),
            shared.clone(),
            stop.clone(),
        );
        tokio::select! {
            () = accepting => return,
            Ok(_) = refuses.wait_for(|it| *it) => {}
        }

        closed.set(address, true);
        let reopened = reopen(address, &port, &mut refuses);
        match stop.run_until_cancelled(reopened).await.flatten() {
            Some(reopened) => socket = reopened,
            None => return,
        }
        closed.set(address, false);
    }
}

/// `None` if the node has ended.
async fn reopen(
    address: SocketAddr,
    port: &Port,
    refuses: &mut watch::Receiver<bool>,
) -> Option<TcpListener> {
    let mut failures = Repeats::default();
    loop {
        refuses.wait_for(|it| !it).await.ok()?;
        match bind(address, port.key()) {
            Ok(socket) => return Some(socket),
            Err(error) if let Some(unsaid) = failures.tell() => {
                let error = format!("{error:#}");
                warn!(error, unsaid, "cannot open a port again; retrying");
            }
            Err(_) => {}
        }
        sleep(RETRY_DELAY).await;
    }
}
