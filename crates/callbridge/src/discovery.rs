//! Finds servers by SRV records and all addresses of their targets, or by a given list (RFC 6120,
//! 3.2; RFC 2782).
//!
//! Every round of attempts asks DNS again. Only the last answer is kept, and used while DNS fails.
//! The answer "no such service" counts as an answer.

use std::net::SocketAddr;
use std::time::Duration;

use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::{Name, RData, RecordType};
use tokio::task::JoinSet;
use xmpp_net::dns::{self, Resolver};
use xmpp_protocol::srv::{self, Target};

use crate::config::{Config, HostPort, Servers};
use crate::status::Server;

/// Finds the servers of one bridge.
#[derive(Debug)]
pub struct Discovery {
    owner: String,
    servers: Servers,
    dns: Option<SocketAddr>,
    resolver: Option<Resolver>,
    last: Vec<Server>,
}

impl Discovery {
    /// Creates a discovery for the bridge.
    pub fn new(config: &Config) -> Self {
        Self {
            owner: config.srv_owner(),
            servers: config.servers.clone(),
            dns: config.dns,
            resolver: None,
            last: Vec::new(),
        }
    }

    /// The addresses for this round, in order. Those of one target stand together.
    ///
    /// # Errors
    /// [`DiscoveryError`]; a failure of DNS itself only without a previous answer.
    pub async fn resolve(&mut self) -> Result<Vec<Server>, DiscoveryError> {
        match self.ask().await {
            Ok(servers) => {
                self.last = servers.clone();
                Ok(servers)
            }
            Err(error) if error.is_transient() => {
                // The DNS servers of the system may have changed.
                self.resolver = None;
                if self.last.is_empty() {
                    return Err(error);
                }
                tracing::warn!(%error, "DNS failed, using its former answer");
                Ok(self.last.clone())
            }
            Err(error) => Err(error),
        }
    }

    /// The addresses for this round, or the previous answer if DNS takes longer than `time_limit`.
    ///
    /// # Errors
    /// As [`resolve`](Self::resolve).
    pub async fn resolve_within(
        &mut self,
        time_limit: Duration,
    ) -> Result<Vec<Server>, DiscoveryError> {
        if self.last.is_empty() {
            return self.resolve().await;
        }
        match tokio::time::timeout(time_limit, self.resolve()).await {
            Ok(result) => result,
            Err(_) => Ok(self.last.clone()),
        }
    }

    async fn ask(&mut self) -> Result<Vec<Server>, DiscoveryError> {
        let targets = match &self.servers {
            Servers::List(list) => list.clone(),
            Servers::Srv { .. } => self.ask_srv().await?,
        };
        if let Some(servers) = literal_addresses(&targets) {
            return Ok(servers);
        }
        let resolver = self.resolver()?;
        let absolute = matches!(self.servers, Servers::Srv { .. });
        let mut lookups = JoinSet::new();
        for (index, target) in targets.into_iter().enumerate() {
            let resolver = resolver.clone();
            lookups.spawn(async move { (index, addresses(&resolver, target, absolute).await) });
        }
        let mut found = lookups.join_all().await;
        found.sort_by_key(|(index, _)| *index);
        let mut servers = Vec::new();
        let mut failure = None;
        for (_, result) in found {
            match result {
                Ok(some) => servers.extend(some),
                Err(error) => failure = Some(error),
            }
        }
        match failure {
            Some(error) if servers.is_empty() => Err(error),
            _ => Ok(servers),
        }
    }

    /// The targets of the SRV records, in a new random order by priority and weight.
    async fn ask_srv(&mut self) -> Result<Vec<HostPort>, DiscoveryError> {
        let resolver = self.resolver()?;
        let owner = absolute_name(&self.owner)?;
        let answer = resolver
            .lookup(owner, RecordType::SRV)
            .await
            .map_err(|error| DiscoveryError::from_net(error, &self.owner))?;
        let mut targets = Vec::new();
        let mut refused = false;
        for record in answer.answers() {
            let RData::SRV(srv) = &record.data else {
                continue;
            };
            if srv.target.is_root() {
                refused = true;
                continue;
            }
            targets.push(Target {
                priority: srv.priority,
                weight: srv.weight,
                port: srv.port,
                host: srv.target.to_utf8().trim_end_matches('.').to_owned(),
            });
        }
        if targets.is_empty() {
            let owner = self.owner.clone();
            return Err(match refused {
                true => DiscoveryError::NoService { owner },
                false => DiscoveryError::NoRecords { owner },
            });
        }
        targets.truncate(MAX_TARGETS);
        // All records of the cluster have weight 0, and RFC 2782 leaves their order open. Shuffling
        // them spreads the load even if DNS always answers in the same order.
        fastrand::shuffle(&mut targets);
        let ordered = srv::order(targets, &mut |max| fastrand::u32(0..=max));
        Ok(ordered
            .into_iter()
            .map(|target| HostPort {
                host: target.host,
                port: target.port,
            })
            .collect())
    }

    fn resolver(&mut self) -> Result<Resolver, DiscoveryError> {
        if let Some(resolver) = &self.resolver {
            return Ok(resolver.clone());
        }
        let resolver = dns::resolver(self.dns, ATTEMPT_TIMEOUT)
            .map_err(|source| DiscoveryError::Resolver { source })?;
        Ok(self.resolver.insert(resolver).clone())
    }
}

/// Why no server was found.
#[derive(Debug, Clone, thiserror::Error)]
pub enum DiscoveryError {
    /// The name does not exist or has no SRV record.
    #[error("No DNS A or AAAA records for {owner} (it has no SRV record)")]
    NoRecords {
        /// The requested name.
        owner: String,
    },
    /// The only record has the target `.`, so there is no such service (RFC 2782).
    #[error("the SRV record at {owner} marks the service as unavailable")]
    NoService {
        /// The requested name.
        owner: String,
    },
    /// A target has no address.
    #[error("No DNS A or AAAA records for {host}")]
    NoAddress {
        /// The target.
        host: String,
    },
    /// DNS did not answer or refused the request.
    #[error("DNS lookup for {name} failed: {source}")]
    Unanswered {
        /// The requested name.
        name: String,
        /// The cause.
        source: NetError,
    },
    /// Not a domain name.
    #[error("{0:?} is not a domain name")]
    InvalidName(String),
    /// The system's DNS configuration cannot be used.
    #[error("DNS configuration: {source}")]
    Resolver {
        /// The cause.
        source: NetError,
    },
}

impl DiscoveryError {
    fn from_net(source: NetError, owner: &str) -> Self {
        if source.is_nx_domain() || source.is_no_records_found() {
            return Self::NoRecords {
                owner: owner.to_owned(),
            };
        }
        Self::Unanswered {
            name: owner.to_owned(),
            source,
        }
    }

    /// Whether DNS itself failed, so that a retry may help.
    fn is_transient(&self) -> bool {
        matches!(self, Self::Unanswered { .. } | Self::Resolver { .. })
    }
}

/// All addresses of one target.
async fn addresses(
    resolver: &Resolver,
    target: HostPort,
    absolute: bool,
) -> Result<Vec<Server>, DiscoveryError> {
    if let Some(servers) = literal_addresses(std::slice::from_ref(&target)) {
        return Ok(servers);
    }
    // Names from DNS are complete. Configured names may be relative.
    let name = match absolute {
        true => absolute_name(&target.host)?,
        false => parse_name(&target.host)?,
    };
    match resolver.lookup_ip(name).await {
        Ok(found) => {
            let port = target.port;
            Ok(found
                .iter()
                .map(|ip| Server {
                    target: target.clone(),
                    address: SocketAddr::new(ip, port),
                })
                .collect())
        }
        Err(error) if error.is_nx_domain() || error.is_no_records_found() => {
            Err(DiscoveryError::NoAddress { host: target.host })
        }
        Err(source) => Err(DiscoveryError::Unanswered {
            name: target.host,
            source,
        }),
    }
}

/// The servers, if every host is an IP address, so that DNS is not needed.
fn literal_addresses(targets: &[HostPort]) -> Option<Vec<Server>> {
    targets
        .iter()
        .map(|target| {
            let address = SocketAddr::new(target.host.parse().ok()?, target.port);
            Some(Server {
                target: target.clone(),
                address,
            })
        })
        .collect()
}

fn parse_name(name: &str) -> Result<Name, DiscoveryError> {
    Name::from_utf8(name).map_err(|_| DiscoveryError::InvalidName(name.to_owned()))
}

/// The name as an absolute one, which the resolver does not complete by a search domain.
fn absolute_name(name: &str) -> Result<Name, DiscoveryError> {
    let mut name = parse_name(name)?;
    name.set_fqdn(true);
    Ok(name)
}

/// The longest wait of one query, which is repeated.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
/// The most targets that are looked up. No cluster has more nodes, and a hostile answer must not
/// cause many lookups.
const MAX_TARGETS: usize = 32;
