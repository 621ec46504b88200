//! Looks up the records by which remote servers find the federating names, tests their ports, and
//! runs the trial of a remote domain.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures::future::join_all;
use tokio::net::TcpStream;
use tokio::time::timeout;
use xmpp_admin::connection::AdminClient;
use xmpp_node_api::admin::{FederationTrial, call};

use super::{MAX_PORTS_AT_ONCE, Scope, dns};
use crate::facts::{Facts, Federation, Found};

/// The most names whose records are checked.
const MAX_NAMES: usize = 32;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Makes no lookup unless a node reports federation. Asks only the first DNS server.
pub(super) async fn records(scope: &Scope, facts: &Facts) -> Federation {
    let names: BTreeSet<&str> = facts.federated_names().map(|it| &*it.name).collect();
    let names: Vec<&str> = names.into_iter().take(MAX_NAMES).collect();
    if names.is_empty() {
        return Federation::default();
    }
    let (services, hosts) = dns::of_servers(scope.dns.first().copied(), &names).await;
    let mut addresses = BTreeSet::new();
    for lookup in &services {
        let Found::Some(records) = &lookup.found else {
            continue;
        };
        for record in records {
            let host = hosts.iter().find(|it| it.name == record.target);
            if let Some(Found::Some(ips)) = host.map(|it| &it.addresses) {
                addresses.extend(ips.iter().map(|ip| SocketAddr::new(*ip, record.port)));
            }
        }
    }
    let tried = addresses
        .into_iter()
        .take(MAX_PORTS_AT_ONCE)
        .map(
            async |address| match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
                Ok(Ok(_)) => None,
                Ok(Err(error)) => Some((address, error.to_string())),
                Err(_) => Some((
                    address,
                    format!("no answer within {} s", CONNECT_TIMEOUT.as_secs()),
                )),
            },
        );
    Federation {
        closed: join_all(tried).await.into_iter().flatten().collect(),
        services,
        hosts,
        trial: None,
    }
}

/// Runs the trial on the first node that has answered.
pub(super) async fn trial(
    scope: &Scope,
    facts: &Facts,
    request: call::TryFederation,
) -> Result<FederationTrial, String> {
    let mut answered = facts.nodes.iter().filter(|it| it.reported.is_ok());
    let endpoint = answered.find_map(|it| scope.endpoint(it));
    let client = AdminClient::new(endpoint.ok_or("no node has answered")?);
    client.request(request).await.map_err(|it| it.to_string())
}
