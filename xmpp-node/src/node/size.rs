//! The limits of this node that follow the size of the cluster unless its configuration file sets them: users and connections.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;
use xmpp_core::modules::sizing;
use xmpp_core::router::{Level, Router};
use xmpp_node_api::config::Limits;
use xmpp_node_api::status::SizeStatus;

use super::Node;
use super::parts::admission_bounds;
use crate::runtime::ticks;

/// How soon a new size changes the maximum number of connections.
const PERIOD: Duration = Duration::from_secs(1);

impl Node {
    /// The maximum number of users. It locks the router.
    pub(crate) fn max_users(&self) -> u32 {
        let streams = &self.streams;
        streams.domains.max_users(&streams.applied.router())
    }

    /// This node's `[limits]`, with the number of connections that is in effect.
    fn sized_limits(&self, router: &Router) -> Limits {
        let explicit = self.settings.size.connections;
        Limits {
            connections: explicit.unwrap_or_else(|| router.size().connections()),
            ..self.settings.limits.clone()
        }
    }

    /// `None` below level 6. It locks the router.
    pub(super) fn size_status(&self) -> Option<SizeStatus> {
        let memory_bytes = self.capacities.memory_bytes();
        let router = self.streams.applied.router();
        (router.level() >= Level::V0_4).then(|| SizeStatus {
            expected_users: sizing::expected_users(&router),
            users: router.lasting_users() as u64,
            max_users: self.streams.domains.max_users(&router).into(),
            max_rooms: router.size().max_rooms() as u64,
            max_connections: admission_bounds(&self.sized_limits(&router)).connections as u64,
            memory_bytes,
        })
    }

    /// Updates the values of the metric `xmpp_limit` that depend on the size.
    pub(crate) fn show_size(&self, router: &Router) {
        let limits = self.sized_limits(router);
        for (name, value) in [
            ("expected_users", router.size().users()),
            ("users", self.streams.domains.max_users(router).into()),
            ("rooms", router.size().max_rooms() as u64),
            ("connections", limits.connections as u64),
            (
                "connections_per_address",
                limits.connections_of_address() as u64,
            ),
        ] {
            self.metrics.show_limit(name, value);
        }
    }

    /// Adapts the maximum number of connections to the size, for ever.
    pub(crate) async fn follow_size(self: Arc<Self>) {
        let mut applied = self.settings.limits.connections;
        loop {
            let limits = self.sized_limits(&self.streams.applied.router());
            if limits.connections != applied {
                applied = limits.connections;
                let bounds = admission_bounds(&limits);
                self.admission
                    .set_connections(bounds.connections, bounds.connections_per_source);
                // Most clusters with the default size are far smaller.
                let is_explicit = sizing::expected_users(&self.streams.applied.router()).is_some();
                if is_explicit && bounds.connections < applied {
                    warn!(
                        connections = bounds.connections,
                        needed = applied,
                        "the open file limit is too low for the expected number of users"
                    );
                }
            }
            ticks::next(PERIOD).await;
        }
    }
}
