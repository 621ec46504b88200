//! The port for HTTP-01 challenges (RFC 8555, 8.3), which is open only while ACME is enabled. It
//! serves nothing else.
//!
//! Bounds: [`MAX_CONNECTIONS`] for each address, and those of [`xmpp_net::http_server`].

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use xmpp_core::modules::acme;
use xmpp_net::http_server::{self, Plain};
use xmpp_node_api::config::floating_listeners;

use super::check;
use crate::gate;
use crate::node::Node;
use crate::ports::floating;

const MAX_CONNECTIONS: usize = 64;
/// The pause before an address is tried again.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// How long a request for an unknown token waits for this node to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// Why this node does not listen on an address.
#[derive(Debug, Default)]
pub(crate) struct PortErrors(Mutex<BTreeMap<SocketAddr, String>>);

impl PortErrors {
    pub(super) fn of(&self, port: u16) -> Vec<String> {
        let all = self.0.lock();
        let current = all.iter().filter(|(address, _)| address.port() == port);
        current
            .map(|(address, error)| format!("cannot listen on {address}: {error}"))
            .collect()
    }

    /// Returns whether that is a change.
    fn set(&self, address: SocketAddr, error: Option<String>) -> bool {
        let mut all = self.0.lock();
        let former = all.remove(&address);
        all.extend(error.clone().map(|it| (address, it)));
        former != error
    }
}

/// Serves the port at the IP addresses at which clients connect.
pub(super) async fn serve(node: Arc<Node>, port: u16) {
    let listen = &node.settings.listen;
    let main = node.settings.main_ip();
    let mut addresses = vec![main];
    addresses.extend(&listen.also_at);
    let mut all = Vec::new();
    for address in addresses {
        let address = SocketAddr::new(address, port);
        all.push(serve_at(Arc::clone(&node), address, bind));
    }
    for address in floating_listeners(&listen.floating, main, SocketAddr::new(main, port)) {
        all.push(serve_at(Arc::clone(&node), address, bind_floating));
    }
    join_all(all).await;
}

async fn serve_at(
    node: Arc<Node>,
    address: SocketAddr,
    bind: fn(SocketAddr) -> io::Result<TcpListener>,
) {
    let listener = loop {
        let error = match http_server::listen(address, bind) {
            Ok(listener) => break listener,
            Err(error) => error,
        };
        // Members on one host share the port, since any of them can answer.
        let cluster = node.streams.applied.router().cluster().to_owned();
        let pass = gate::pass(&node.streams.applied.router());
        let is_shared = match (error.kind(), pass) {
            (io::ErrorKind::AddrInUse, Ok(pass)) => {
                let reached = check::reaches(pass, &address.to_string(), &cluster).await;
                reached.is_ok()
            }
            _ => false,
        };
        let reported = (!is_shared).then(|| error.to_string());
        if node.acme_port_errors.set(address, reported) && !is_shared {
            warn!(%address, %error, "cannot answer ACME challenges");
        }
        sleep(RETRY_DELAY).await;
    };
    node.acme_port_errors.set(address, None);
    info!(%address, "answering ACME challenges");
    // Open connections end with this task.
    let stop = node.stop.child_token();
    let _guard = stop.clone().drop_guard();
    let routes = Router::new().route(&format!("{}{{token}}", check::PATH), get(respond));
    http_server::serve(
        listener,
        Plain(()),
        routes.with_state(node),
        MAX_CONNECTIONS,
        stop,
    )
    .await;
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = std::net::TcpListener::bind(address)?;
    listener.set_nonblocking(true)?;
    TcpListener::from_std(listener)
}

fn bind_floating(address: SocketAddr) -> io::Result<TcpListener> {
    floating::listen(address, MAX_CONNECTIONS as u32)
}

async fn respond(
    State(node): State<Arc<Node>>,
    Path(token): Path<String>,
) -> Result<String, StatusCode> {
    if let Some(answer) = answer(&node, &token) {
        return Ok(answer);
    }
    // The CA may be faster than this node's copy of the log.
    let _ = timeout(CATCH_UP_TIMEOUT, node.streams.contact.caught_up()).await;
    answer(&node, &token).ok_or(StatusCode::NOT_FOUND)
}

fn answer(node: &Node, token: &str) -> Option<String> {
    let router = node.streams.applied.router();
    match token == check::TOKEN {
        true => Some(check::answer(router.cluster())),
        false => acme::state(&router).answer(token).map(str::to_owned),
    }
}
