//! Chooses among the hosts of a URL and their addresses. After a failover several may accept
//! writes, so their contents decide.
//!
//! Bounds: each name and each address has the timeout of the URL. All of them are tried at the same
//! time.

use std::cmp::Reverse;

use tokio::net::lookup_host;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_postgres::Client;
use tokio_postgres::config::Host;

use super::connection::described;
use super::url::{Endpoint, Server};

/// The outcome of [`connect`].
pub(super) struct Choice {
    pub(super) best: Option<(Endpoint, Client)>,
    /// A text for each address that has failed.
    pub(super) failures: Vec<String>,
}

/// Connects to the address that was used last. If there is none or it fails, takes the best one for
/// a store with the cursor `needed`.
pub(super) async fn connect(server: &Server, last: Option<Endpoint>, needed: u64) -> Choice {
    let mut failures = Vec::new();
    // An address that has left its name may be a former primary.
    let last = match last {
        Some(last) => resolve(server, hosts_of(server, &last), &mut Vec::new())
            .await
            .into_iter()
            .find(|it| *it == last),
        None => None,
    };
    if let Some(last) = &last {
        match log_in(server, last).await {
            Ok(client) => {
                return Choice {
                    best: Some((last.clone(), client)),
                    failures,
                };
            }
            Err(why) => failures.push(failure(server, last, &why)),
        }
    }
    let mut endpoints = resolve(server, server.hosts.iter(), &mut failures).await;
    endpoints.retain(|it| Some(it) != last.as_ref());
    let mut attempts = JoinSet::new();
    let limit = server.timeout;
    let is_alone = endpoints.len() == 1;
    for (at, endpoint) in endpoints.iter().enumerate() {
        let client = log_in(server, endpoint);
        attempts.spawn(async move {
            let ranked = async {
                let client = client.await?;
                let rank = match is_alone {
                    true => None,
                    false => timeout(limit, rank(&client, needed))
                        .await
                        .unwrap_or_default(),
                };
                Ok::<_, String>((rank, client))
            };
            (at, ranked.await)
        });
    }
    let mut results = attempts.join_all().await;
    let mut usable = Vec::new();
    results.sort_by_key(|(at, _)| *at);
    for ((at, result), endpoint) in results.into_iter().zip(endpoints) {
        match result {
            Ok((rank, client)) => usable.push(((rank, Reverse(at)), (endpoint, client))),
            Err(why) => failures.push(failure(server, &endpoint, &why)),
        }
    }
    let best = usable
        .into_iter()
        .max_by(|a, b| a.0.cmp(&b.0))
        .map(|it| it.1);
    Choice { best, failures }
}

/// The entries of the URL to which an address can belong.
fn hosts_of<'a>(server: &'a Server, endpoint: &'a Endpoint) -> impl Iterator<Item = &'a Endpoint> {
    server.hosts.iter().filter(|it| it.host == endpoint.host)
}

/// A store that has the needed records comes first, then the one that was promoted last, then the
/// one that is further.
async fn rank(client: &Client, needed: u64) -> Option<(u64, String, u64)> {
    let row = client.query_typed_one("SELECT cursor FROM xmpp_store WHERE epoch <> 0", &[]);
    let cursor = row.await.ok()?.try_get::<_, i64>(0).ok()?.cast_unsigned();
    // Some managed servers lack these functions.
    let timeline =
        client.query_typed_one("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)", &[]);
    let timeline = timeline
        .await
        .and_then(|it| it.try_get(0))
        .unwrap_or_default();
    Some((cursor.min(needed), timeline, cursor))
}

/// The addresses of these hosts, in order.
async fn resolve(
    server: &Server,
    hosts: impl Iterator<Item = &Endpoint>,
    failures: &mut Vec<String>,
) -> Vec<Endpoint> {
    let mut lookups = JoinSet::new();
    for (at, host) in hosts.cloned().enumerate() {
        let limit = server.timeout;
        lookups.spawn(async move {
            let found = match &host.host {
                Host::Tcp(name) if host.address.is_none() => {
                    match timeout(limit, lookup_host((name.as_str(), host.port))).await {
                        Ok(Ok(all)) => Ok(all.map(|it| Some(it.ip())).collect()),
                        Ok(Err(error)) => Err(error.to_string()),
                        Err(_) => Err(format!(
                            "the host name was not resolved within {} s",
                            limit.as_secs()
                        )),
                    }
                }
                Host::Tcp(_) | Host::Unix(_) => Ok(vec![host.address]),
            };
            (at, host, found)
        });
    }
    let mut results = lookups.join_all().await;
    let mut endpoints = Vec::new();
    results.sort_by_key(|it| it.0);
    for (_, host, found) in results {
        match found {
            Ok(all) => endpoints.extend(all.into_iter().map(|address| Endpoint {
                address,
                ..host.clone()
            })),
            Err(why) => failures.push(failure(server, &host, &why)),
        }
    }
    endpoints
}

fn log_in(
    server: &Server,
    endpoint: &Endpoint,
) -> impl Future<Output = Result<Client, String>> + use<> {
    let mut config = server.config.clone();
    let tls = server.tls.clone();
    let limit = server.timeout;
    match &endpoint.host {
        Host::Tcp(name) => config.host(name),
        Host::Unix(folder) => config.host_path(folder),
    };
    config.port(endpoint.port);
    if let Some(address) = endpoint.address {
        config.hostaddr(address);
    }
    async move {
        let connected = timeout(limit, config.connect(tls)).await;
        let connected = connected.map_err(|_| format!("no answer within {} s", limit.as_secs()))?;
        let (client, connection) = connected.map_err(|error| described(&error))?;
        tokio::spawn(connection);
        Ok(client)
    }
}

/// Names the host and the address only where the location of the server does not.
fn failure(server: &Server, endpoint: &Endpoint, why: &str) -> String {
    match (&endpoint.host, endpoint.address) {
        (Host::Tcp(name), Some(address)) if name.parse() != Ok(address) => {
            format!("{endpoint} ({address}): {why}")
        }
        _ if server.hosts.len() > 1 => format!("{endpoint}: {why}"),
        _ => why.to_owned(),
    }
}
