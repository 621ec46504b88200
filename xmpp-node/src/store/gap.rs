//! Lets a store go on without records that an administrator has given up.
//!
//! Some of those records were erasures. The ones that the state still implies take the last numbers
//! of the gap, and are written in the transaction that closes it. So no query and no copy sees
//! their rows again, and a crash cannot separate the two.

use tracing::warn;
use xmpp_core::modules::store::{Owners, Record, journal};
use xmpp_core::router::Router;
use xmpp_store::{Batch, Database, Error};

use super::backend::{self, Backend};

/// The end of a gap, and what the state knows of its erasures.
#[derive(Debug, Default)]
pub(crate) struct Gap {
    pub(super) through: u64,
    pub(super) owners: Owners,
}

impl Gap {
    /// The gap up to this record, or up to the last one that the journal has dropped.
    pub(crate) fn new(router: &Router, through: u64) -> Self {
        Self {
            through: through.min(journal(router).trimmed()),
            owners: Owners::of(router),
        }
    }

    /// Starts a new epoch in a recovered state. If the store is embedded, returns the cluster id
    /// and the possible gap.
    pub(crate) fn after_recovery(router: &mut Router, epoch: u64) -> Option<(String, Self)> {
        backend::begin_epoch(router, epoch);
        router.restart_index();
        let is_embedded = Backend::decode(&journal(router).settings()?.backend).is_embedded();
        is_embedded.then(|| (router.cluster().to_owned(), Self::new(router, u64::MAX)))
    }

    /// The batch that closes the gap in a database with this cursor. Blocks.
    pub(super) fn batch(self, database: &dyn Database, after: u64) -> Result<Batch, Error> {
        let through = self.through.max(after);
        if through == after {
            return Ok(Batch {
                after,
                through,
                records: Vec::new(),
            });
        }

        let stored = if after == 0 {
            Vec::new()
        } else {
            database.collections()?
        };
        // Each collection that was erased in the gap has had a number in it.
        let numbered = (after + 1..=through)
            .rev()
            .zip(self.owners.erasures(&stored));
        let mut records: Vec<_> = numbered
            .map(|(number, change)| Record { number, change })
            .collect();
        records.reverse();

        warn!(
            first = after + 1,
            last = through,
            repeated_erasures = records.len(),
            "the store continues without these records; messages that were moderated or retracted in that period may reappear"
        );
        Ok(Batch {
            after,
            through,
            records,
        })
    }
}
