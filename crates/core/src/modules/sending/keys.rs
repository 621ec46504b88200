//! The idempotency keys of all callers.
//!
//! A key is kept for a day. If a caller has [`MAX_KEYS_PER_APPLICATION`] keys, its oldest one makes
//! space. If all callers together have [`MAX_KEYS`], the oldest one of the largest caller does. No
//! key leaves within [`GUARANTEED_LIFETIME`].

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::table::Table;
use super::{Key, MINUTE, Receipt, Verdict};
use crate::router::{ChecksumHasher, ChecksumInput, checksum, checksum_numbers};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Keys(BTreeMap<String, Table<Used>>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Used {
    request: u64,
    receipt: Receipt,
}

impl Keys {
    /// The answer to a repetition, if the key is known.
    pub(super) fn verdict(&self, key: &Key) -> Option<Verdict> {
        let used = self.0.get(&key.caller)?.get(key.hash)?;
        Some(match used.request == key.request {
            true => Verdict::Sent(used.receipt),
            false => Verdict::KeyReused,
        })
    }

    /// Returns whether a new key can be added now.
    pub(super) fn make_space(&mut self, key: &Key, now: u64) -> bool {
        let own = self.0.get(&key.caller).map_or(0, Table::len);
        let full = if own >= MAX_KEYS_PER_APPLICATION {
            self.0.get_mut(&key.caller)
        } else if self.0.values().map(Table::len).sum::<usize>() >= MAX_KEYS {
            self.0.values_mut().max_by_key(|it| it.len())
        } else {
            return true;
        };

        let until = now.saturating_sub(GUARANTEED_LIFETIME);
        full.is_some_and(|it| it.pop(until)) || own < RESERVED_KEYS
    }

    /// When the key that [`Self::make_space`] would drop is old enough.
    pub(super) fn next_space(&self, caller: &str) -> u64 {
        let own = self
            .0
            .get(caller)
            .filter(|it| it.len() >= MAX_KEYS_PER_APPLICATION);
        let full = own.or_else(|| self.0.values().max_by_key(|it| it.len()));
        full.and_then(Table::oldest)
            .map_or(0, |it| it + GUARANTEED_LIFETIME)
    }

    pub(super) fn insert(&mut self, key: Key, now: u64, receipt: Receipt) {
        let Key {
            caller,
            hash,
            request,
        } = key;
        let table = self.0.entry(caller).or_default();
        table.push(hash, now, Used { request, receipt });
    }

    pub(super) fn expire(&mut self, now: u64) {
        let until = now.saturating_sub(LIFETIME);
        let mut left = MAX_EXPIRED_AT_ONCE;
        self.0.retain(|_, table| {
            while left > 0 && table.pop(until) {
                left -= 1;
            }
            table.oldest().is_some()
        });
    }

    pub(super) fn deadline(&self) -> Option<u64> {
        Some(self.0.values().filter_map(Table::oldest).min()? + LIFETIME)
    }

    pub(super) fn checksum(&self) -> u64 {
        let tables = self.0.iter();
        let each = tables.map(|(name, it)| checksum_numbers([checksum(name), it.checksum()]));
        each.fold(0, u64::wrapping_add)
    }
}

impl ChecksumInput for Used {
    fn feed(&self, hasher: &mut ChecksumHasher) {
        hasher.number(self.request);
        hasher.number(self.receipt.checksum());
    }
}

/// The most keys of one application.
pub const MAX_KEYS_PER_APPLICATION: usize = 100_000;
/// The keys of all callers, which take about 50 MB of memory.
const MAX_KEYS: usize = 500_000;
/// A caller with fewer keys is never refused because of others.
const RESERVED_KEYS: usize = 1000;
const LIFETIME: u64 = 24 * 60 * MINUTE;
const GUARANTEED_LIFETIME: u64 = 10 * MINUTE;
/// Keeps one tick short. The next tick continues.
const MAX_EXPIRED_AT_ONCE: usize = 16_384;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::modules::store::RowId;

    fn key(caller: &str, hash: usize) -> Key {
        Key {
            caller: caller.to_owned(),
            hash: hash as u64,
            request: 0,
        }
    }

    #[test]
    fn a_full_table_drops_its_oldest_key_but_never_a_recent_one() {
        let mut keys = Keys::default();
        let receipt = Receipt {
            id: RowId::default(),
            attempt: 0,
        };
        for number in 0..MAX_KEYS_PER_APPLICATION {
            keys.insert(key("shop", number), MINUTE + number as u64, receipt);
        }

        let next = key("shop", MAX_KEYS_PER_APPLICATION);
        assert_eq!(keys.next_space("shop"), MINUTE + GUARANTEED_LIFETIME);
        assert!(!keys.make_space(&next, MINUTE + GUARANTEED_LIFETIME - 1));
        assert!(keys.make_space(&key("alerts", 0), MINUTE));

        assert!(keys.make_space(&next, MINUTE + GUARANTEED_LIFETIME));
        assert_eq!(keys.verdict(&key("shop", 0)), None);
        assert_eq!(keys.verdict(&key("shop", 1)), Some(Verdict::Sent(receipt)));
    }
}
