//! The numbers for which a copy got no record. Usually their rows were erased, but a damaged table
//! can also lose rows without an error. Its index then still has them. Pure.
//!
//! Bound: less than 1 MiB in postcard. In return, the set can contain other numbers too.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Batch;

/// See the module documentation.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Holes {
    /// The first and the last number of each long hole, in order.
    ranges: Vec<(u64, u64)>,
    /// A bitmap of the other numbers, modulo 2^22.
    words: BTreeMap<u16, u64>,
}

impl Holes {
    /// Adds the holes of a batch, which follows those before it. Returns whether it has any.
    pub fn add(&mut self, batch: &Batch) -> bool {
        let numbers = batch.records.iter().map(|it| it.number);
        let mut first = batch.after + 1;
        for end in numbers.chain([batch.through + 1]) {
            if end < first + LONG_HOLE_RECORDS {
                for number in first..end {
                    *self.words.entry((number / 64) as u16).or_default() |= 1 << (number % 64);
                }
            } else if self.ranges.len() < MAX_RANGES {
                self.ranges.push((first, end - 1));
            } else {
                self.ranges[MAX_RANGES - 1].1 = end - 1;
            }
            first = end + 1;
        }
        (batch.records.len() as u64) < batch.through - batch.after
    }

    pub(crate) fn contains(&self, number: u64) -> bool {
        let at = self.ranges.partition_point(|it| it.1 < number);
        let word = self.words.get(&((number / 64) as u16));
        self.ranges.get(at).is_some_and(|it| it.0 <= number)
            || word.is_some_and(|it| it >> (number % 64) & 1 == 1)
    }
}

const LONG_HOLE_RECORDS: u64 = 256;
const MAX_RANGES: usize = 4096;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::{batch, put};

    #[test]
    fn holes_of_any_length_and_number_are_kept_in_bounded_space() {
        let mut holes = Holes::default();
        let mut ends = Vec::new();
        let mut after = 0;
        for length in [1, 70, LONG_HOLE_RECORDS, 1 << 32].repeat(MAX_RANGES) {
            let mut next = batch(after, [put(0, 1, 1, "")]);
            assert!(!holes.add(&next));
            next.through += length;
            assert!(holes.add(&next));
            assert!(after > 1000 || !holes.contains(after + 1));

            ends.extend([after + 2, next.through]);
            after = next.through;
        }

        assert!(ends.into_iter().all(|it| holes.contains(it)));
        assert_eq!(holes.ranges.len(), MAX_RANGES);
    }
}
