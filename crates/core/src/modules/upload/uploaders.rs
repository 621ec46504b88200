//! What one user or bridge has uploaded, for their quotas.
//!
//! Bounds: one entry for each bridge and day within the retention. The files of a removed bridge
//! stay until they expire, since messages of users link to them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::THIS;
use crate::module::Stored;
use crate::modules::store::Collection;
use crate::router::{Effects, Router, checksum_numbers};

/// The bytes that an entry for a day counts for.
pub(super) const DAY_BYTES: u64 = 24;

/// Bytes in the store, and in the bucket.
pub(super) type Bytes = [u64; 2];

/// What one user or bridge has uploaded. A user's days that have expired stay until its next slot.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Usage {
    pub(super) collection: Option<Collection>,
    pub(super) days: BTreeMap<u32, Bytes>,
}

/// The usage of each bridge that has files, by its domain.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Bridges(BTreeMap<String, Usage>);

impl Usage {
    /// The number of the collection; 0 before the first slot.
    pub(super) fn collection(&self) -> u64 {
        self.collection.map_or(0, |it| it.number)
    }

    pub(super) fn bytes_of(&self, day: u32) -> u64 {
        self.days.get(&day).map_or(0, |it| it.iter().sum())
    }

    /// The bytes of this day and all later ones.
    pub(super) fn bytes_since(&self, day: u32) -> Bytes {
        let days = self.days.range(day..);
        days.fold([0; 2], |sum, (_, it)| [sum[0] + it[0], sum[1] + it[1]])
    }
}

impl Stored for Usage {
    fn size(&self) -> u64 {
        DAY_BYTES * self.days.len() as u64
    }

    fn checksum(&self) -> u64 {
        self.days.last_key_value().map_or(0, |(day, bytes)| {
            checksum_numbers([
                self.collection(),
                self.size(),
                (*day).into(),
                bytes[0],
                bytes[1],
            ])
        })
    }
}

impl Stored for Bridges {
    /// The number of bridges and the retention of files bound it.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let all = self.0.values().map(Usage::checksum);
        all.fold(0, u64::wrapping_add)
    }
}

pub(super) fn bridges(router: &Router) -> &BTreeMap<String, Usage> {
    &router.state(THIS).bridges.0
}

pub(super) fn change_bridges<T>(
    cx: &mut Effects<'_>,
    change: impl FnOnce(&mut BTreeMap<String, Usage>) -> T,
) -> T {
    cx.change_state(THIS, |it| change(&mut it.bridges.0))
}
