//! DNS and TCP for outgoing links, behind a trait that tests and the simulation implement in
//! memory.

use std::fmt::Debug;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use hickory_resolver::proto::rr::{Name, RData, RecordType};
use parking_lot::Mutex;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite};
use xmpp_core::srv::Target;
use xmpp_net::dns::{self, Resolver};
use xmpp_replication::applied_state::AppliedState;

use crate::gate;

/// A connection.
pub trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Socket for S {}

/// All that outgoing links need from the network.
///
/// Names are in ASCII, and a trailing dot excludes search domains. A name without such records has
/// an empty answer. An error means that DNS has failed, so that a later lookup may succeed.
#[async_trait]
pub trait Network: Debug + Send + Sync {
    /// The SRV records of a name.
    async fn services(&self, name: &str) -> io::Result<Vec<Target>>;

    /// The IPv6 and IPv4 addresses of a name.
    async fn addresses(&self, name: &str) -> io::Result<Vec<IpAddr>>;

    /// Connects to exactly this address.
    async fn connect(&self, address: SocketAddr) -> io::Result<Box<dyn Socket>>;
}

/// The network of this host. It creates its resolver for the first lookup.
#[derive(Debug)]
pub(crate) struct SystemNetwork {
    applied: Arc<AppliedState>,
    resolver: Mutex<Option<Resolver>>,
}

impl SystemNetwork {
    pub(crate) const fn new(applied: Arc<AppliedState>) -> Self {
        Self {
            applied,
            resolver: Mutex::new(None),
        }
    }

    async fn lookup(&self, name: &str, kind: RecordType) -> io::Result<Vec<RData>> {
        // DNS cannot have records for a name that is too long for it.
        let Ok(name) = Name::from_ascii(name) else {
            return Ok(Vec::new());
        };
        let cached = self.resolver.lock().clone();
        let resolver = match cached {
            Some(resolver) => resolver,
            None => {
                let resolver = dns::resolver(None, QUERY_TIMEOUT).map_err(io::Error::other)?;
                self.resolver.lock().insert(resolver).clone()
            }
        };
        match resolver.lookup(name, kind).await {
            Ok(found) => Ok(found.answers().iter().map(|it| it.data.clone()).collect()),
            Err(error) if error.is_no_records_found() => Ok(Vec::new()),
            Err(error) => {
                // The DNS servers of the system may have changed.
                *self.resolver.lock() = None;
                Err(io::Error::other(error))
            }
        }
    }
}

#[async_trait]
impl Network for SystemNetwork {
    async fn services(&self, name: &str) -> io::Result<Vec<Target>> {
        let target = |data| match data {
            RData::SRV(srv) => Some(Target {
                priority: srv.priority,
                weight: srv.weight,
                port: srv.port,
                host: srv.target.to_ascii(),
            }),
            _ => None,
        };
        let records = self.lookup(name, RecordType::SRV).await?;
        Ok(records.into_iter().filter_map(target).collect())
    }

    async fn addresses(&self, name: &str) -> io::Result<Vec<IpAddr>> {
        let (v6, v4) = tokio::join!(
            self.lookup(name, RecordType::AAAA),
            self.lookup(name, RecordType::A)
        );
        let records = v6.iter().chain(&v4).flatten();
        let found: Vec<IpAddr> = records.filter_map(RData::ip_addr).collect();
        match v6.and(v4) {
            Err(error) if found.is_empty() => Err(error),
            _ => Ok(found),
        }
    }

    async fn connect(&self, address: SocketAddr) -> io::Result<Box<dyn Socket>> {
        let pass = gate::pass(&self.applied.router()).map_err(io::Error::other)?;
        let socket = pass.connect(address).await?;
        let options = SockRef::from(&socket);
        // The kernel must not deliver the rest of an abandoned link later: the next link sends
        // those stanzas again.
        options.set_linger(Some(Duration::ZERO))?;
        #[cfg(target_os = "linux")]
        options.set_tcp_user_timeout(Some(TCP_TIMEOUT))?;
        Ok(Box::new(socket))
    }
}

/// The timeout of one DNS query, which is repeated.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// A link counts as cut if TCP cannot deliver its bytes for so long.
#[cfg(target_os = "linux")]
const TCP_TIMEOUT: Duration = Duration::from_secs(30);
