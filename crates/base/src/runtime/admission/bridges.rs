//! The permits of bridges that have not authenticated yet.
//!
//! If all are taken, the source that has the most of them loses its oldest. So a source with few is
//! admitted at once, whatever others do. A new connection waits only if each permit belongs to a
//! different source. Later connections then wait in the kernel's bounded backlog. Many bridges
//! behind one address need few permits: a handshake takes milliseconds, and a bridge whose
//! connection is closed tries again, at another node first.

use std::collections::BTreeMap;

use tokio_util::sync::CancellationToken;

use super::{Refused, Source};
use crate::system::HashMap;

/// See the module documentation.
#[derive(Debug, Default)]
pub(super) struct Bridges {
    taken: usize,
    /// The connections of each source in order of arrival. A token tells a connection that it has
    /// lost its permit.
    permits: HashMap<Source, BTreeMap<u64, CancellationToken>>,
}

impl Bridges {
    pub(super) fn len(&self) -> usize {
        self.taken
    }

    pub(super) fn of(&self, source: Source) -> usize {
        self.permits.get(&source).map_or(0, BTreeMap::len)
    }

    pub(super) fn insert(&mut self, source: Source, number: u64, displaced: CancellationToken) {
        let permits = self.permits.entry(source).or_default();
        permits.insert(number, displaced);
        self.taken += 1;
    }

    /// Frees a permit for a connection of `newcomer`.
    pub(super) fn displace(&mut self, newcomer: Source) -> Result<(), Refused> {
        let own = self.of(newcomer);
        let fullest = self.permits.iter().max_by_key(|(_, permits)| permits.len());
        let oldest = fullest
            .filter(|(_, permits)| permits.len() > own + 1)
            .and_then(|(source, permits)| Some((*source, *permits.keys().next()?)));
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
        let permits = self.permits.get_mut(&source)?;
        let removed = permits.remove(&number)?;
        if permits.is_empty() {
            self.permits.remove(&source);
        }
        self.taken -= 1;
        Some(removed)
    }
}
