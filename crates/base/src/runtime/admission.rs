//! Admission control: the number of connections to the ports of components and clients, and of
//! those that have not authenticated yet, in all and from one address.
//!
//! This module knows no socket. A *source*, which stands for an address, asks for a
//! [`ConnectionPermit`], and gives it back by dropping it. Until it has authenticated, a connection
//! needs a second permit. Bridges and clients each have `limits.unauthenticated` of those, so no
//! crowd of clients keeps a bridge out. Remote servers have an instance of their own, in which they
//! wait like clients.
//!
//! | bound | setting | past it |
//! |---|---|---|
//! | connections | `limits.connections` | closed at once, unless a client that waits can be closed instead |
//! | connections of a source | `limits.connections_per_address` | closed at once |
//! | unauthenticated connections of a source | `limits.unauthenticated_per_address` | closed at once |
//! | bridges that authenticate | `limits.unauthenticated` | the source that has the most loses its oldest, see `bridges` |
//! | clients that authenticate | `limits.unauthenticated` | the next ones wait, see `clients` |

mod bridges;
mod clients;

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, Semaphore};
use tokio::task::yield_now;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use xmpp_node_api::config::Limits;

pub use crate::runtime::source::Source;
use crate::runtime::workers::{Rank, Requester};
use crate::system::HashMap;
use bridges::Bridges;
use clients::{Client, Clients, SLOW_THRESHOLD};

/// Bounds of all ports for components and clients together.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// Connections.
    pub connections: usize,
    /// Connections of a source.
    pub connections_per_source: usize,
    /// Bridges that authenticate at once, and as many clients; at least 1.
    pub unauthenticated: usize,
    /// Unauthenticated connections of a source, also those that wait. With 0, a source may have
    /// [`Limits::BRIDGES_OF_ADDRESS`] bridges, and any number of clients.
    pub unauthenticated_per_source: usize,
}

/// Why a connection gets no permit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refused {
    /// This limit of the configuration is reached.
    Limit(&'static str),
    /// All permits are taken, each by another source. There may be one after the next
    /// [`Admission::freed`].
    Wait,
}

/// See the module documentation.
#[derive(Debug)]
pub struct Admission {
    table: Mutex<Table>,
    freed: Notify,
    queued: Notify,
    steps: Semaphore,
    /// The rank of all but bridges.
    rank: Rank,
}

#[derive(Debug)]
struct Table {
    bounds: Bounds,
    connections: usize,
    per_source: HashMap<Source, usize>,
    bridges: Bridges,
    clients: Clients,
    next: u64,
}

impl Admission {
    /// An admission control with these bounds.
    pub fn new(bounds: Bounds) -> Arc<Self> {
        Self::with_rank(bounds, Rank::Client)
    }

    /// An admission control for remote servers, whose handshakes come after those of clients.
    pub fn for_servers(bounds: Bounds) -> Arc<Self> {
        Self::with_rank(bounds, Rank::Server)
    }

    fn with_rank(bounds: Bounds, rank: Rank) -> Arc<Self> {
        let table = Table {
            bounds,
            connections: 0,
            per_source: HashMap::default(),
            bridges: Bridges::default(),
            clients: Clients::new(bounds.unauthenticated),
            next: 0,
        };
        Arc::new(Self {
            table: Mutex::new(table),
            freed: Notify::new(),
            queued: Notify::new(),
            steps: Semaphore::new(MAX_STEPS_PER_TURN),
            rank,
        })
    }

    /// The number of connections.
    pub fn connections(&self) -> usize {
        self.table().connections
    }

    /// Changes the maximum number of connections, in total and per source. Existing connections
    /// stay open.
    pub fn set_connections(&self, total: usize, per_source: usize) {
        let bounds = &mut self.table().bounds;
        bounds.connections = total;
        bounds.connections_per_source = per_source;
    }

    /// Admits the connection of a bridge.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn admit(
        self: &Arc<Self>,
        source: Source,
    ) -> Result<(ConnectionPermit, Unauthenticated), Refused> {
        let mut table = self.table();
        table.check_source(source)?;
        if table.bounds.unauthenticated_per_source == 0
            && table.bridges.of(source) >= Limits::BRIDGES_OF_ADDRESS
        {
            return Err(Refused::Limit("unauthenticated_per_address"));
        }
        if table.connections >= table.bounds.connections && !table.clients.shorten_queue(None) {
            return Err(Refused::Limit("connections"));
        }
        if table.bridges.len() >= table.bounds.unauthenticated {
            table.bridges.displace(source)?;
        }
        let (permit, new) = self.enter(&mut table, source, Rank::Bridge);
        let displaced = new.displaced.clone();
        table.bridges.insert(source, new.number, displaced);
        new.placed.cancel();
        Ok((permit, new))
    }

    /// Admits the connection of a client, which must then wait until it is
    /// [placed](Unauthenticated::placed).
    ///
    /// # Errors
    /// [`Refused::Limit`].
    pub fn admit_client(
        self: &Arc<Self>,
        source: Source,
    ) -> Result<(ConnectionPermit, Unauthenticated), Refused> {
        self.table().check_source(source)?;
        self.admit_proxy(source)
    }

    /// Admits the connection of a trusted proxy that has not said yet for whom it connects. The
    /// bounds of a source do not hold for it.
    ///
    /// # Errors
    /// [`Refused::Limit`].
    pub fn admit_proxy(
        self: &Arc<Self>,
        source: Source,
    ) -> Result<(ConnectionPermit, Unauthenticated), Refused> {
        let mut table = self.table();
        if table.connections >= table.bounds.connections
            && !table.clients.shorten_queue(Some(source))
        {
            return Err(Refused::Limit("connections"));
        }
        let (permit, new) = self.enter(&mut table, source, self.rank);
        let client = Client {
            placed: new.placed.clone(),
            displaced: new.displaced.clone(),
            stopwatch: new.requester.stopwatch.clone(),
        };
        table.clients.insert(source, new.number, client);
        if table.clients.has_queue() {
            self.queued.notify_one();
        }
        Ok((permit, new))
    }

    /// A permit for a trusted proxy while its header of the PROXY protocol is read; `None` if there
    /// are too many connections.
    pub fn reserve(self: &Arc<Self>, source: Source) -> Option<ConnectionPermit> {
        let mut table = self.table();
        let has_capacity =
            table.connections < table.bounds.connections || table.clients.shorten_queue(None);
        has_capacity.then(|| self.permit(&mut table, source))
    }

    /// Gives the permits of slow clients to others while clients wait, for ever.
    pub async fn displace_slow(&self) {
        loop {
            self.queued.notified().await;
            while self.table().clients.has_queue() {
                self.table().clients.displace_slow();
                sleep(SLOW_THRESHOLD / 10).await;
            }
        }
    }

    /// Waits until an unauthenticated bridge is gone. Cancel-safe.
    pub async fn freed(&self) {
        self.freed.notified().await;
    }

    /// Connections that have not authenticated, also those that wait.
    pub fn unauthenticated(&self) -> usize {
        let table = self.table();
        table.bridges.len() + table.clients.len()
    }

    fn permit(self: &Arc<Self>, table: &mut Table, source: Source) -> ConnectionPermit {
        table.connections += 1;
        *table.per_source.entry(source).or_default() += 1;
        ConnectionPermit {
            admission: Arc::clone(self),
            source,
        }
    }

    fn enter(
        self: &Arc<Self>,
        table: &mut Table,
        source: Source,
        rank: Rank,
    ) -> (ConnectionPermit, Unauthenticated) {
        table.next += 1;
        let permit = self.permit(table, source);
        let unauthenticated = Unauthenticated {
            admission: Arc::clone(self),
            source,
            number: table.next,
            is_client: rank != Rank::Bridge,
            placed: CancellationToken::new(),
            displaced: CancellationToken::new(),
            requester: Requester::new(rank, Some(source)),
        };
        (permit, unauthenticated)
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }
}

impl Table {
    fn check_source(&self, source: Source) -> Result<(), Refused> {
        let bounds = &self.bounds;
        let connections = self.per_source.get(&source).copied().unwrap_or_default();
        if connections >= bounds.connections_per_source {
            return Err(Refused::Limit(if connections >= bounds.connections {
                "connections"
            } else {
                "connections_per_address"
            }));
        }
        let max = bounds.unauthenticated_per_source;
        if max > 0 && self.bridges.of(source) + self.clients.of(source) >= max {
            return Err(Refused::Limit("unauthenticated_per_address"));
        }
        Ok(())
    }
}

/// The permit for one connection. Dropping it frees the permit.
#[derive(Debug)]
pub struct ConnectionPermit {
    admission: Arc<Admission>,
    source: Source,
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut table = self.admission.table();
        table.connections -= 1;
        if let Some(count) = table.per_source.get_mut(&self.source) {
            *count -= 1;
            if *count == 0 {
                table.per_source.remove(&self.source);
            }
        }
    }
}

/// The permit of a connection among those that have not authenticated. The connection drops it when
/// it has.
#[derive(Debug)]
pub struct Unauthenticated {
    admission: Arc<Admission>,
    source: Source,
    number: u64,
    is_client: bool,
    placed: CancellationToken,
    displaced: CancellationToken,
    requester: Requester,
}

impl Unauthenticated {
    /// The source of the connection.
    pub fn source(&self) -> Source {
        self.source
    }

    /// Waits until the connection may begin to authenticate. Cancel-safe.
    pub async fn placed(&self) {
        let _paused = self.requester.stopwatch.pause();
        self.placed.cancelled().await;
    }

    /// Waits until another source needs the permit. The connection must end then. Cancel-safe.
    pub async fn displaced(&self) {
        self.displaced.cancelled().await;
    }

    /// Waits until the serving thread may answer what a client has sent. [`MAX_STEPS_PER_TURN`]
    /// clients pass at a time, and then all other tasks that are ready run.
    pub async fn step(&self) {
        if self.is_client {
            let _step = self.admission.steps.acquire().await;
            yield_now().await;
        }
    }

    /// What a stream keeps of its peer after this permit is given back.
    pub fn peer(&self) -> (Source, Requester) {
        (self.source, self.requester.clone())
    }

    /// This connection's access to the worker threads.
    pub fn requester(&self) -> &Requester {
        &self.requester
    }
}

impl Drop for Unauthenticated {
    fn drop(&mut self) {
        let mut table = self.admission.table();
        if self.is_client {
            table.clients.remove(self.source, self.number);
        } else if table.bridges.remove(self.source, self.number).is_some() {
            self.admission.freed.notify_one();
        }
    }
}

/// Steps of log-ins between two turns of consensus. Each takes some tens of microseconds.
const MAX_STEPS_PER_TURN: usize = 64;

#[cfg(test)]
mod tests;
