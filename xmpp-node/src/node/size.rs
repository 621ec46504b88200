//! The limits of this node that follow the size of the cluster unless its configuration file sets
//! them: users and connections.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;
use xmpp_base::runtime::ticks;
use xmpp_core::modules::{federation, sizing};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::config::Limits;
use xmpp_node_api::status::SizeStatus;

use super::Node;
use super::open_files::Shares;
use super::parts::connection_files;

/// How soon a new size, or federation, changes the maximum number of connections.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl Node {
    /// This node's `[limits]`, with the number of connections that is in effect.
    fn sized_limits(&self, router: &Router) -> Limits {
        let explicit = self.settings.size.connections;
        Limits {
            connections: explicit.unwrap_or_else(|| router.size().connections()),
            ..self.settings.limits.clone()
        }
    }

    fn shares(&self, router: &Router) -> Shares {
        Shares::new(
            connection_files(),
            self.sized_limits(router).connections,
            self.settings.federation.streams as usize,
            federation::is_enabled(router).then(|| router.route_count()),
        )
    }

    /// `None` below level 6. It locks the router.
    pub(super) fn size_status(&self) -> Option<SizeStatus> {
        let memory_bytes = self.capacities.memory_bytes();
        let router = self.streams.applied.router();
        (router.level() >= Level::SIZING).then(|| SizeStatus {
            expected_users: sizing::expected_users(&router),
            users: router.lasting_users() as u64,
            max_users: self.streams.domains.max_users(&router).into(),
            max_rooms: router.size().max_rooms() as u64,
            room_capacity: Some(router.room_capacity() as u64),
            max_connections: self.shares(&router).clients as u64,
            memory_bytes,
        })
    }

    /// Updates the values of the metric `xmpp_limit` that depend on the size.
    pub(crate) fn show_size(&self, router: &Router) {
        let limits = self.sized_limits(router);
        for (name, value) in [
            ("expected_users", router.size().users()),
            ("users", self.streams.domains.max_users(router).into()),
            ("rooms", router.room_capacity() as u64),
            ("client_rooms", router.size().max_rooms() as u64),
            ("connections", limits.connections as u64),
            (
                "connections_per_address",
                limits.connections_of_address() as u64,
            ),
        ] {
            self.metrics.show_limit(name, value);
        }
    }

    /// Adapts the maximum numbers of connections to the size and to federation. It locks the
    /// router.
    pub(crate) fn limit_connections(&self) -> Shares {
        let (limits, shares) = {
            let router = self.streams.applied.router();
            (self.sized_limits(&router), self.shares(&router))
        };
        self.admission
            .set_connections(shares.clients, limits.connections_of_address());
        let clients = self.admission.connections();
        let servers = shares.servers_beside(clients);
        let per_address = self.settings.federation.streams_per_address as usize;
        self.server_admission.set_connections(servers, per_address);
        self.federation.set_connections(servers);
        self.outgoing.set_files(shares.links_beside(clients));
        shares
    }

    /// Does that for ever.
    pub(crate) async fn follow_size(self: Arc<Self>) {
        let mut known = (self.settings.limits.connections, false);
        loop {
            let connections = self.limit_connections().clients;
            let (needed, federates, is_explicit) = {
                let router = self.streams.applied.router();
                let needed = self.sized_limits(&router).connections;
                // Most clusters with the default size are far smaller.
                let is_explicit = sizing::expected_users(&router).is_some();
                (needed, federation::is_enabled(&router), is_explicit)
            };
            if known != (needed, federates) && is_explicit && connections < needed {
                warn!(
                    connections,
                    needed, "the open file limit is too low for the expected number of users"
                );
            }
            known = (needed, federates);
            ticks::next(CHECK_INTERVAL).await;
        }
    }
}
