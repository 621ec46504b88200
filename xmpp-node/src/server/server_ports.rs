//! Opens the ports for remote servers while federation is enabled and this node serves streams.
//!
//! A node that does not serve refuses the TCP connection, because other servers try the next SRV
//! target only then. The ports on floating addresses [stay open](floating). A port that cannot be
//! opened is reported and retried, and never stops the node. It makes the node unready only if it
//! has been open, because enabling federation must not take all members out of service. Without
//! federation, this task only waits for a change of the settings.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tokio_util::sync::DropGuard;
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};
use xmpp_core::modules::{federation, remote_presence};
use xmpp_core::router::Level;
use xmpp_node_api::status::FederationPort;

use crate::connection::StreamGate;
use crate::node::Node;
use crate::ports::floating;
use crate::ports::listener::{Port, Shared};
use crate::ports::proxies::Proxies;
use crate::ports::sockets::{bind, bind_floating};

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// A port. Dropping the guard closes it.
struct Listener {
    status: FederationPort,
    is_floating: bool,
    guard: Option<DropGuard>,
}

/// Follows the settings for ever.
pub(super) async fn run(node: Arc<Node>, mut shared: Shared) {
    shared.admission = Arc::clone(&node.server_admission);
    let context = &node.streams;
    let mut settings = context.applied.federation_changes();
    let mut stream_gate = context.stream_gate.subscribe();
    // Until then, the settings may be outdated.
    let _ = context.contact.watch().wait_for(|is_open| *is_open).await;
    let mut listeners = Vec::new();
    let mut displacing = None;
    let mut is_unreported = false;
    loop {
        settings.mark_unchanged();
        let is_serving = *stream_gate.borrow_and_update() == StreamGate::Open;
        let is_enabled = federation::is_enabled(&context.applied.router());
        if !is_enabled {
            for Listener { status, .. } in listeners.drain(..) {
                node.closed_ports.set(status.address, false);
            }
            node.federation.forget_roots().await;
        } else if listeners.is_empty() {
            listeners = closed(&node);
            reserve_files(&node);
            displacing.get_or_insert_with(|| displace_slow(&node));
        }
        for listener in &mut listeners {
            if listener.is_floating && listener.guard.is_some() {
                continue;
            }

            if !is_serving {
                if listener.guard.take().is_some() {
                    node.closed_ports.set(listener.status.address, true);
                }
                listener.status.error = Some(FederationPort::NOT_READY.to_owned());
            } else if listener.guard.is_none() {
                listener.open(&node, &shared);
                is_unreported |= listener.guard.is_some();
            }
        }
        is_unreported = is_unreported && !report_opening(&node);
        node.federation
            .set_ports(listeners.iter().map(|it| it.status.clone()).collect());
        let has_failed = is_serving && listeners.iter().any(|it| it.guard.is_none());
        tokio::select! {
            _ = settings.changed() => {}
            _ = stream_gate.changed() => {}
            () = sleep(RETRY_DELAY), if has_failed || is_unreported => {}
        }
    }
}

/// Remote servers may have given up on stanzas while the port was closed, which only they know.
/// Returns false if the level is too low, as after the restart for an upgrade.
fn report_opening(node: &Node) -> bool {
    let context = &node.streams;
    let is_possible = context.applied.router().level() >= Level::REMOTE_CHECKS;
    if is_possible {
        let opened = remote_presence::Command::PortOpened(context.applied.run().node);
        context.proposals.propose(&opened.into());
    }
    is_possible
}

fn closed(node: &Node) -> Vec<Listener> {
    let listener = |&(address, direct_tls): &(SocketAddr, bool)| Listener {
        status: FederationPort {
            address,
            direct_tls,
            error: None,
        },
        is_floating: node.settings.listen.floating.contains(&address.ip()),
        guard: None,
    };
    node.settings.listen.servers.iter().map(listener).collect()
}

fn reserve_files(node: &Node) {
    let connections = node.limit_connections().servers;
    if connections < node.settings.federation.streams as usize {
        warn!(
            connections,
            "the open file limit is too low for federation.streams: raise it, or lower limits.connections"
        );
    }
}

fn displace_slow(node: &Node) -> AbortOnDropHandle<()> {
    let admission = Arc::clone(&node.server_admission);
    AbortOnDropHandle::new(tokio::spawn(async move { admission.displace_slow().await }))
}

impl Listener {
    fn open(&mut self, node: &Node, shared: &Shared) {
        let port = Port::Server {
            federation: Arc::clone(&node.federation),
            is_direct: self.status.direct_tls,
        };
        let bound = if self.is_floating {
            bind_floating(self.status.address)
        } else {
            bind(self.status.address, port.key())
        };
        let socket = match bound {
            Ok(socket) => socket,
            Err(error) => {
                let error = format!("{error:#}");
                if self.status.error.as_ref() != Some(&error) {
                    warn!(%error, "cannot open a port for remote servers; retrying");
                }
                self.status.error = Some(error);
                return;
            }
        };
        self.status.address = socket.local_addr().unwrap_or(self.status.address);
        self.status.error = None;
        node.closed_ports.set(self.status.address, false);
        info!(address = %self.status.address, key = port.key(), "listening for remote servers");
        let proxies = Proxies {
            trusted: node.settings.federation.trusted_proxies.clone(),
            proxy_protocol: true,
        };
        let stop = node.stop.child_token();
        self.guard = Some(stop.clone().drop_guard());
        shared.tasks.spawn(floating::accept(
            &node.settings.listen.floating,
            (socket, port, proxies),
            shared.clone(),
            stop,
        ));
    }
}
