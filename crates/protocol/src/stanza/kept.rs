//! Memory for stanzas that the state keeps for hours, such as the last presence of a client.
//!
//! An allocator puts blocks of similar size on one page, and can return only empty pages. A
//! presence is kept while its copies for all contacts are made, so it would end up nearly alone on
//! its page. With 50 contacts, that wastes 10 KiB per client.
//!
//! Buffers are therefore allocated in batches, which makes them neighbours. Each is freed by
//! itself. The spare ones take about 1 MiB at most, and are not part of the state.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::RoutedStanza;

/// The capacity of a buffer is a multiple of this.
const CAPACITY_STEP_BYTES: usize = 64;
/// Larger stanzas are rare, and get a buffer of their exact size.
const MAX_BATCHED: usize = 2048;
const BATCH_BYTES: usize = 32 << 10;

thread_local! {
    /// Empty buffers by their capacity.
    static SPARE: RefCell<BTreeMap<usize, Vec<Vec<u8>>>> = const { RefCell::new(BTreeMap::new()) };
}

impl RoutedStanza {
    /// This stanza, in memory that may be held for a long time.
    pub fn into_kept(mut self) -> Self {
        let mut buffer = buffer_for(self.bytes.len());
        buffer.extend_from_slice(&self.bytes);
        self.bytes = buffer.into();
        self
    }
}

fn buffer_for(length: usize) -> Vec<u8> {
    if !(1..=MAX_BATCHED).contains(&length) {
        return Vec::with_capacity(length);
    }

    let capacity = length.next_multiple_of(CAPACITY_STEP_BYTES);
    SPARE.with_borrow_mut(|spare| {
        let batch = spare.entry(capacity).or_default();
        if batch.is_empty() {
            batch.resize_with(BATCH_BYTES / capacity, || Vec::with_capacity(capacity));
        }
        batch.pop().unwrap_or_default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stanza::Kind;

    #[test]
    fn stanzas_of_all_sizes_are_unchanged_and_little_memory_is_spare() {
        for length in 0..2 * MAX_BATCHED {
            let stanza = RoutedStanza::made(Kind::Presence, &[], &"x".repeat(length));
            assert_eq!(stanza.clone().into_kept(), stanza);
            assert!(
                (length..length + CAPACITY_STEP_BYTES).contains(&buffer_for(length).capacity())
            );
        }

        let spare: usize = SPARE.with_borrow(|it| it.values().flatten().map(Vec::capacity).sum());
        assert!((1..=1 << 20).contains(&spare), "{spare}");
    }
}
