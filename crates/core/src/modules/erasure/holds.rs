//! What pending targets hold, so that cancelling can give it back. The module that takes a hold
//! also releases it.
//!
//! Bound: the rooms that the clients of pending users were in.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::router::{checksum, checksum_numbers};

/// Pairs of a holder, which is the address of a pending user or room service, and the name of what
/// it holds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Pairs", into = "Pairs")]
pub(in crate::modules) struct Holds {
    by_holder: Pairs,
    by_held: Pairs,
    pub(super) checksum: u64,
}

type Pairs = BTreeSet<(String, String)>;

impl Holds {
    pub(in crate::modules) fn contains(&self, holder: &str, held: &str) -> bool {
        self.by_holder.contains(&(holder.into(), held.into()))
    }

    pub(in crate::modules) fn is_held(&self, held: &str) -> bool {
        partners(&self.by_held, held).next().is_some()
    }

    pub(in crate::modules) fn insert(&mut self, holder: &str, held: &str) {
        if self.by_holder.insert((holder.into(), held.into())) {
            self.by_held.insert((held.into(), holder.into()));
            self.checksum ^= summand(holder, held);
        }
    }

    /// Releases all that a holder has, and returns it.
    pub(in crate::modules) fn release(&mut self, holder: &str) -> Vec<String> {
        let all: Vec<String> = partners(&self.by_holder, holder).collect();
        all.iter().for_each(|held| self.remove(holder, held));
        all
    }

    /// Drops the holds on something that no longer exists.
    pub(in crate::modules) fn forget(&mut self, held: &str) {
        let all: Vec<String> = partners(&self.by_held, held).collect();
        all.iter().for_each(|holder| self.remove(holder, held));
    }

    fn remove(&mut self, holder: &str, held: &str) {
        self.by_holder.remove(&(holder.into(), held.into()));
        self.by_held.remove(&(held.into(), holder.into()));
        self.checksum ^= summand(holder, held);
    }
}

impl From<Holds> for Pairs {
    fn from(holds: Holds) -> Self {
        holds.by_holder
    }
}

impl From<Pairs> for Holds {
    fn from(pairs: Pairs) -> Self {
        let mut holds = Self::default();
        for (holder, held) in &pairs {
            holds.insert(holder, held);
        }
        holds
    }
}

fn partners(pairs: &Pairs, of: &str) -> impl Iterator<Item = String> {
    let from = pairs.range((of.to_owned(), String::new())..);
    from.map_while(move |(first, second)| (first == of).then(|| second.clone()))
}

fn summand(holder: &str, held: &str) -> u64 {
    checksum_numbers([checksum(holder), checksum(held)])
}
