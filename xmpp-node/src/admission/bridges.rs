//! The places of bridges that have not authenticated yet.
//!
//! If all are taken, the source that has the most of them loses its oldest. So a source with few is admitted at once,
//! whatever others do. A new connection waits only if each place belongs to a different source. Later connections then
//! wait in the kernel's bounded backlog. Many bridges behind one address need few places: a handshake takes milliseconds,
//! and a bridge whose connection is closed tries again, at another node first.

use std::collections::{BTreeMap, HashMap};

use tokio_util::sync::CancellationToken;

use super::{Refused, Source};

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Bridges {
    taken: usize,
    /// The connections of each source in order of arrival. A token tells a connection that it has lost its place.
    places: HashMap<Source, BTreeMap<u64, CancellationToken>>,
}

impl Bridges {
    pub(super) fn len(&self) -> usize {
        self.taken
    }

    pub(super) fn of(&self, source: Source) -> usize {
        self.places.get(&source).map_or(0, BTreeMap::len)
    }

    pub(super) fn insert(&mut self, source: Source, number: u64, displaced: CancellationToken) {
        let places = self.places.entry(source).or_default();
        places.insert(number, displaced);
        self.taken += 1;
    }

    /// Frees a place for a connection of `newcomer`.
    pub(super) fn displace(&mut self, newcomer: Source) -> Result<(), Refused> {
        let own = self.of(newcomer);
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

    pub(super) fn remove(&mut self, source: Source, number: u64) -> Option<CancellationToken> {
        let places = self.places.get_mut(&source)?;
        let removed = places.remove(&number)?;
        if places.is_empty() {
            self.places.remove(&source);
        }
        self.taken -= 1;
        Some(removed)
    }
}
