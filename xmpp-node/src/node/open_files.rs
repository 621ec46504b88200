//! Divides the open files between clients and bridges, connections from remote servers, and
//! outgoing links.
//!
//! While federation is disabled, clients and bridges may use all of them. Otherwise federation gets
//! what it needs, up to a quarter of the files or up to what `limits.connections` leaves, whichever
//! is more. Incoming connections get at most half of that.

use xmpp_base::runtime::admission::Bounds;

use super::parts::connection_files;
use super::settings::Settings;
use crate::federation::incoming::Capacity;

/// The minimum that outgoing links need, for the attempts to connect and their DNS lookups.
const MIN_LINKS: usize = 1024;
/// The files for each direction of federation even if clients hold all others, because a node keeps
/// some files spare.
const MIN_FILES: usize = 32;

/// The maximum number of connections of each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shares {
    /// The connections of clients and bridges.
    pub(crate) clients: usize,
    /// From remote servers, while federation is enabled.
    pub(crate) servers: usize,
    /// The files that remain for these two kinds together.
    incoming: usize,
    /// The maximum files of outgoing links.
    links: usize,
    /// The files that remain for clients and outgoing links together.
    without_servers: usize,
}

impl Shares {
    /// `connections` and `streams` are the configured limits. `routes` is their number in the
    /// cluster, each of which may have its link on this node; `None` while federation is
    /// disabled.
    pub(super) fn new(
        files: usize,
        connections: usize,
        streams: usize,
        routes: Option<usize>,
    ) -> Self {
        let available = files.saturating_sub(connections).max(files / 4);
        let servers = streams.min(available / 2).max(1);
        let reserved = routes.map_or(0, |it| available.min(servers + it.max(MIN_LINKS)));
        Self {
            clients: connections.min(files - reserved),
            servers,
            incoming: files - available.saturating_sub(servers).min(MIN_LINKS),
            links: available.saturating_sub(servers),
            without_servers: files.saturating_sub(servers),
        }
    }

    /// The maximum for remote servers while this many clients are connected. Those that came before
    /// federation was enabled are not closed.
    pub(super) fn servers_beside(self, clients: usize) -> usize {
        let left = self.incoming.saturating_sub(clients);
        self.servers.min(left.max(MIN_FILES))
    }

    /// The files for outgoing links while this many clients are connected.
    pub(super) fn links_beside(self, clients: usize) -> usize {
        let left = self.without_servers.saturating_sub(clients);
        self.links.min(left).max(MIN_FILES)
    }
}

/// The initial bounds on the connections of remote servers. They hold for any size of the cluster.
pub(super) fn server_bounds(settings: &Settings) -> Bounds {
    let clients = settings.size.connections.unwrap_or(usize::MAX);
    let streams = settings.federation.streams as usize;
    let connections = Shares::new(connection_files(), clients, streams, None).servers;
    Bounds {
        connections,
        connections_per_source: settings.federation.streams_per_address as usize,
        unauthenticated: Capacity::of(connections).unauthenticated,
        unauthenticated_per_source: 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn federation_takes_files_from_clients_only_while_it_is_enabled() {
        for (files, connections, streams, routes, expected) in [
            (19_872, 30_000, 2048, None, (19_872, 2048)),
            (19_872, 30_000, 2048, Some(0), (16_800, 2048)),
            (19_872, 30_000, 2048, Some(2000), (15_824, 2048)),
            (19_872, 30_000, 100_000, Some(8192), (14_904, 2484)),
            (19_872, 1000, 100_000, Some(8192), (1000, 9436)),
            (896, 30_000, 2048, Some(0), (672, 112)),
            (usize::MAX, 30_000, 2048, Some(8192), (30_000, 2048)),
            (0, 30_000, 2048, Some(0), (0, 1)),
        ] {
            let shares = Shares::new(files, connections, streams, routes);
            assert_eq!((shares.clients, shares.servers), expected);
            assert_eq!(shares.servers_beside(0), shares.servers);
        }
    }

    #[test]
    fn federation_gets_its_share_as_earlier_clients_leave() {
        let shares = Shares::new(19_872, 30_000, 2048, Some(0));
        let servers = [19_872, 18_000, 16_800].map(|it| shares.servers_beside(it));
        assert_eq!(servers, [32, 848, 2048]);
        let links = [19_872, 16_800, 0].map(|it| shares.links_beside(it));
        assert_eq!(links, [32, 1024, 2920]);
    }
}
