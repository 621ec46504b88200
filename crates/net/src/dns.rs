//! A DNS resolver for programs that must see changed records at once.
//!
//! Like the resolver of the system, it asks its servers in order, and goes on to the next after any
//! failure (RFC 1034, 5.3.3). hickory alone would stop at `REFUSED`, and would believe whichever
//! server is fastest.

#[cfg(not(target_vendor = "apple"))]
mod system;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::lookup::Lookup;
use hickory_resolver::lookup_ip::LookupIp;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::net::{DnsError, NetError};
use hickory_resolver::proto::rr::{Name, RecordType};
#[cfg(target_vendor = "apple")]
use hickory_resolver::system_conf::read_system_conf;
use tokio::sync::mpsc;
use tokio::time::timeout;

#[cfg(not(target_vendor = "apple"))]
use self::system::read_system_conf;

/// Looks up records, and caches none. A name without such records is an error for which
/// `is_no_records_found` holds.
#[derive(Clone, Debug)]
pub struct Resolver {
    servers: Vec<Arc<Server>>,
    timeout: Duration,
}

#[derive(Debug)]
struct Server {
    client: TokioResolver,
    /// Whether the server's last query has timed out.
    is_silent: AtomicBool,
}

/// Makes a resolver that waits at most `timeout` for each query. Without a `server` it asks those
/// of the system.
///
/// # Errors
/// The DNS configuration of the system cannot be used.
pub fn resolver(server: Option<SocketAddr>, timeout: Duration) -> Result<Resolver, NetError> {
    let (config, options) = match server {
        None => read_system_conf()?,
        Some(address) => (at(&[address]), ResolverOpts::default()),
    };
    Resolver::new(&config, options, timeout)
}

/// The domains with which the system completes relative names.
pub fn search_domains() -> Vec<String> {
    let config = read_system_conf().ok();
    let search = config.iter().flat_map(|(config, _)| config.search());
    search.map(ToString::to_string).collect()
}

impl Resolver {
    fn new(
        config: &ResolverConfig,
        mut options: ResolverOpts,
        timeout: Duration,
    ) -> Result<Self, NetError> {
        options.cache_size = 0;
        options.timeout = timeout;
        // This is the number of retries, which `ask` makes itself.
        options.attempts = 0;

        let server = |server: &NameServerConfig| {
            let domain = config.domain().cloned();
            let search = config.search().to_vec();
            let config = ResolverConfig::from_parts(domain, search, vec![server.clone()]);
            let builder =
                TokioResolver::builder_with_config(config, TokioRuntimeProvider::default());
            Ok(Arc::new(Server {
                client: builder.with_options(options.clone()).build()?,
                is_silent: AtomicBool::new(false),
            }))
        };
        let servers = config.name_servers().iter().map(server);
        Ok(Self {
            servers: servers.collect::<Result<_, NetError>>()?,
            timeout,
        })
    }

    /// The records of one type. Aliases are followed, and are part of the answer.
    ///
    /// # Errors
    /// There are no such records, or no server has answered.
    pub async fn lookup(&self, name: Name, kind: RecordType) -> Result<Lookup, NetError> {
        self.ask(|client| {
            let name = name.clone();
            async move { client.lookup(name, kind).await }
        })
        .await
    }

    /// The addresses of a host.
    ///
    /// # Errors
    /// As [`lookup`](Self::lookup).
    pub async fn lookup_ip(&self, name: Name) -> Result<LookupIp, NetError> {
        self.ask(|client| {
            let name = name.clone();
            async move { client.lookup_ip(name).await }
        })
        .await
    }

    /// Asks each server twice at most, and a single one three times.
    async fn ask<T, F>(&self, query: impl Fn(TokioResolver) -> F) -> Result<T, NetError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, NetError>> + Send + 'static,
    {
        let count = self.servers.len();
        let turns = self.servers.iter().cycle().take((2 * count).max(3));
        let (sender, mut results) = mpsc::unbounded_channel();
        let mut failure = NetError::Timeout;

        for (turn, server) in turns.enumerate() {
            let may_skip = turn + 1 < count && server.is_silent.load(Ordering::Relaxed);
            let time_limit = if may_skip { HEAD_START } else { self.timeout };
            // The task outlives an impatient caller, so that the next lookup knows whether the
            // server responds.
            let asking = query(server.client.clone());
            let server = Arc::clone(server);
            let sender = sender.clone();
            tokio::spawn(async move {
                let result = asking.await;
                let is_silent = matches!(result, Err(NetError::Timeout));
                server.is_silent.store(is_silent, Ordering::Relaxed);
                if !is_silent {
                    let _ = sender.send(result);
                }
            });

            match timeout(time_limit, results.recv()).await {
                Ok(Some(Err(error))) if !is_answer(&error) => failure = error,
                Ok(Some(answer)) => return answer,
                Ok(None) | Err(_) => {}
            }
        }

        // Aliases and search domains take several queries.
        drop(sender);
        while let Some(result) = results.recv().await {
            match result {
                Err(error) if !is_answer(&error) => failure = error,
                answer => return answer,
            }
        }
        Err(failure)
    }
}

/// Whether an error says that there are no such records. A server without recursion only refers to
/// other servers (RFC 2308, 2.2).
fn is_answer(error: &NetError) -> bool {
    match error {
        NetError::Dns(DnsError::NoRecordsFound(it)) => {
            error.is_nx_domain() || it.soa.is_some() || it.ns.is_none()
        }
        _ => false,
    }
}

fn at(addresses: &[SocketAddr]) -> ResolverConfig {
    let server = |address: &SocketAddr| {
        let mut connections = [ConnectionConfig::udp(), ConnectionConfig::tcp()];
        for connection in &mut connections {
            connection.port = address.port();
        }
        NameServerConfig::new(address.ip(), true, connections.into())
    };
    ResolverConfig::from_name_servers(addresses.iter().map(server).collect())
}

/// How long a server that was silent the last time delays the next one.
const HEAD_START: Duration = Duration::from_millis(50);
