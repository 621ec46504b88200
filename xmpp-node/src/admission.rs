//! Admission control: the number of connections to the ports of components and clients, and of those that have not
//! authenticated yet, in all and from one address.
//!
//! This module knows no socket. A *source*, which stands for an address, asks for a [`Place`], and gives it back by
//! dropping it.
//!
//! | bound | setting | past it |
//! |---|---|---|
//! | connections | `limits.connections` | closed at once |
//! | connections of a source | `limits.connections_per_address` | closed at once |
//! | unauthenticated connections of a source | `limits.unauthenticated_per_address` | closed at once |
//! | unauthenticated connections | `limits.unauthenticated` | the source that has the most of them loses its oldest |
//!
//! So a source with few unauthenticated connections is admitted at once, whatever others do. A new
//! connection waits for a place only if each place belongs to a different source. Later connections
//! then wait in the kernel's bounded backlog. Many bridges behind one address need few places: a
//! handshake takes milliseconds, and a bridge whose connection is closed tries again, at another
//! node first.

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

/// What counts as one address. It is an IPv4 address, also if a socket for both families shows it as IPv6; or an IPv6
/// network of 64 bits, since a host with one address in it can have all others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Source(IpAddr);

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {
            IpAddr::V4(address) => write!(f, "{address}"),
            IpAddr::V6(network) => write!(f, "{network}/64"),
        }
    }
}

impl From<IpAddr> for Source {
    fn from(address: IpAddr) -> Self {
        Self(match address.to_canonical() {
            IpAddr::V6(address) => IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64)),
            address @ IpAddr::V4(_) => address,
        })
    }
}

/// Bounds of all ports for components and clients together.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// Connections.
    pub connections: usize,
    /// Connections of a source.
    pub connections_per_source: usize,
    /// Unauthenticated connections, at least 1.
    pub unauthenticated: usize,
    /// Unauthenticated connections of a source.
    pub unauthenticated_per_source: usize,
}

/// Why a connection gets no place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refused {
    /// This limit of the configuration is reached.
    Limit(&'static str),
    /// All places are taken, each by another source. There may be one after the next [`Admission::freed`].
    Wait,
}

/// See the module documentation.
#[derive(Debug)]
pub struct Admission {
    bounds: Bounds,
    table: Mutex<Table>,
    freed: Notify,
}

#[derive(Debug, Default)]
struct Table {
    connections: usize,
    per_source: HashMap<Source, usize>,
    unauthenticated: usize,
    /// The unauthenticated connections of each source in order of arrival. A token tells a connection that it has lost
    /// its place.
    places: HashMap<Source, BTreeMap<u64, CancellationToken>>,
    next: u64,
}

impl Admission {
    /// An admission control with these bounds.
    #[must_use]
    pub fn new(bounds: Bounds) -> Arc<Self> {
        Arc::new(Self {
            bounds,
            table: Mutex::default(),
            freed: Notify::new(),
        })
    }

    /// Admits a connection.
    ///
    /// # Errors
    /// [`Refused`].
    pub fn admit(self: &Arc<Self>, source: Source) -> Result<(Place, Unauthenticated), Refused> {
        let (number, displaced) = self.table().admit(source, &self.bounds)?;
        let place = Place {
            admission: Arc::clone(self),
            source,
        };
        let unauthenticated = Unauthenticated {
            admission: Arc::clone(self),
            source,
            number,
            displaced,
        };
        Ok((place, unauthenticated))
    }

    /// Waits until an unauthenticated connection is gone. Cancel-safe.
    pub async fn freed(&self) {
        self.freed.notified().await;
    }

    /// Connections that have not authenticated.
    #[must_use]
    pub fn unauthenticated(&self) -> usize {
        self.table().unauthenticated
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn admit(
        &mut self,
        source: Source,
        bounds: &Bounds,
    ) -> Result<(u64, CancellationToken), Refused> {
        if self.connections >= bounds.connections {
            return Err(Refused::Limit("connections"));
        }
        let connections = self.per_source.get(&source).copied().unwrap_or_default();
        if connections >= bounds.connections_per_source {
            return Err(Refused::Limit("connections_per_address"));
        }
        let own = self.places.get(&source).map_or(0, BTreeMap::len);
        if own >= bounds.unauthenticated_per_source {
            return Err(Refused::Limit("unauthenticated_per_address"));
        }
        if self.unauthenticated >= bounds.unauthenticated {
            self.displace(own)?;
        }
        self.connections += 1;
        *self.per_source.entry(source).or_default() += 1;
        self.next += 1;
        let displaced = CancellationToken::new();
        let places = self.places.entry(source).or_default();
        places.insert(self.next, displaced.clone());
        self.unauthenticated += 1;
        Ok((self.next, displaced))
    }

    /// Makes room for a source that has `own` places.
    fn displace(&mut self, own: usize) -> Result<(), Refused> {
        let fullest = self.places.iter().max_by_key(|(_, places)| places.len());
        let oldest = fullest
            .filter(|(_, places)| places.len() > own + 1)
            .and_then(|(source, places)| Some((*source, *places.keys().next()?)));
        match oldest {
            Some((source, number)) => {
                self.remove(source, number)
                    .inspect(CancellationToken::cancel);
                Ok(())
            }
            None if own == 0 => Err(Refused::Wait),
            None => Err(Refused::Limit("unauthenticated")),
        }
    }

    fn remove(&mut self, source: Source, number: u64) -> Option<CancellationToken> {
        let places = self.places.get_mut(&source)?;
        let removed = places.remove(&number)?;
        if places.is_empty() {
            self.places.remove(&source);
        }
        self.unauthenticated -= 1;
        Some(removed)
    }
}

/// The place of a connection, until this is dropped.
#[derive(Debug)]
pub struct Place {
    admission: Arc<Admission>,
    source: Source,
}

impl Drop for Place {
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

/// The place of a connection among those that have not authenticated. The connection drops it when it has.
#[derive(Debug)]
pub struct Unauthenticated {
    admission: Arc<Admission>,
    source: Source,
    number: u64,
    displaced: CancellationToken,
}

impl Unauthenticated {
    /// The source of the connection.
    #[must_use]
    pub fn source(&self) -> Source {
        self.source
    }

    /// Waits until another source needs the place. The connection must end then. Cancel-safe.
    pub async fn displaced(&self) {
        self.displaced.cancelled().await;
    }
}

impl Drop for Unauthenticated {
    fn drop(&mut self) {
        let removed = self.admission.table().remove(self.source, self.number);
        if removed.is_some() {
            self.admission.freed.notify_one();
        }
    }
}

#[cfg(test)]
mod tests;
