//! Combines what several databases have of one range of records. Pure.
//!
//! Damage removes records or changes them, but does not invent any. So the result is the union of
//! the copies, and votes decide only between versions of one record. The union can have rows that
//! some of the databases have erased since. Whoever copies it also copies those erasures later.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use xmpp_rules::rows::{Change, Collection, Record, RowId};

use crate::Batch;

/// All that can be read of a range in one database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Excerpt {
    /// The records, without those that are known to be damaged.
    pub batch: Batch,
    /// The quality of its rows.
    pub rows: Quality,
    /// The quality of its other records, which have their own table.
    pub erasures: Quality,
}

/// What a database knows about the records that it has read. With any quality, some may be missing
/// without its knowledge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Quality {
    /// Some were unreadable.
    Partial,
    /// All were readable.
    Unverified,
    /// All were readable, and agree with the index.
    Verified,
}

/// The union of several excerpts, as far as all of them reach.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Merged {
    /// The records.
    pub batch: Batch,
    /// False if a record may be unreadable in all excerpts.
    pub is_complete: bool,
    /// How many records have versions of equal rank. The earlier excerpt wins.
    pub disputed: u64,
}

/// One version of a record.
struct Version<'a> {
    record: &'a Record,
    /// The positions of the excerpts that have it.
    holders: Vec<usize>,
    quality: Quality,
}

impl Excerpt {
    /// The excerpt of a database that does not verify what it reads.
    pub const fn unverified(batch: Batch) -> Self {
        Self {
            batch,
            rows: Quality::Unverified,
            erasures: Quality::Unverified,
        }
    }

    /// Whether all records were readable.
    pub fn is_readable(&self) -> bool {
        self.rows.min(self.erasures) > Quality::Partial
    }

    /// Whether the excerpt has this record, before or after its replacement by a tombstone.
    pub fn has(&self, record: &Record) -> bool {
        let records = &self.batch.records;
        let found = records.binary_search_by_key(&record.number, |it| it.number);
        found.is_ok_and(|at| is_same(&records[at].change, &record.change))
    }
}

impl Merged {
    /// Merges excerpts that begin at the same number; `None` if there are none.
    pub fn of(excerpts: &[Excerpt]) -> Option<Self> {
        let first = excerpts.first()?;
        let after = first.batch.after;
        let through = excerpts.iter().map(|it| it.batch.through).min()?;
        let (records, disputed) = if first.is_readable() && excerpts.iter().all(|it| it == first) {
            (first.batch.records.clone(), 0)
        } else {
            choose(versions(excerpts, through))
        };

        let is_readable = excerpts.iter().any(|it| it.rows > Quality::Partial)
            && excerpts.iter().any(|it| it.erasures > Quality::Partial);
        Some(Self {
            is_complete: is_readable || records.len() as u64 == through - after,
            batch: Batch {
                after,
                through,
                records,
            },
            disputed,
        })
    }
}

impl Version<'_> {
    /// A row comes first: it has a checksum, and a store that has accepted a gap has used the
    /// numbers of lost rows for erasures.
    fn rank(&self) -> (bool, usize, Quality) {
        let is_row = matches!(self.record.change, Change::Put(..));
        (is_row, self.holders.len(), self.quality)
    }
}

fn versions(excerpts: &[Excerpt], through: u64) -> Vec<Version<'_>> {
    let mut by_number: BTreeMap<u64, Vec<Version<'_>>> = BTreeMap::new();
    for (holder, excerpt) in excerpts.iter().enumerate() {
        let records = excerpt.batch.records.iter();
        for record in records.filter(|it| (excerpt.batch.after + 1..=through).contains(&it.number))
        {
            let quality = match record.change {
                Change::Put(..) => excerpt.rows,
                _ => excerpt.erasures,
            };
            let known = by_number.entry(record.number).or_default();
            let same = known
                .iter_mut()
                .find(|it| is_same(&it.record.change, &record.change));
            let Some(same) = same else {
                known.push(Version {
                    record,
                    holders: vec![holder],
                    quality,
                });
                continue;
            };

            same.holders.push(holder);
            same.quality = same.quality.max(quality);
            if same.record != record && !same.record.change.is_tombstone() {
                same.record = record;
            }
        }
    }
    by_number.into_values().flatten().collect()
}

/// The best version for each number, and how many of them have a rival of equal rank.
fn choose(mut versions: Vec<Version<'_>>) -> (Vec<Record>, u64) {
    versions.sort_by_key(|it| (Reverse(it.rank()), it.holders[0]));

    let mut by_number: BTreeMap<u64, &Version<'_>> = BTreeMap::new();
    let mut by_subject: BTreeMap<Subject, &Version<'_>> = BTreeMap::new();
    let mut disputed = 0;
    for version in &versions {
        if let Some(rival) = by_number.get(&version.record.number) {
            disputed += u64::from(rival.rank() == version.rank());
            continue;
        }

        // No checksum covers the number. A change under two numbers, of which no database has
        // both, is one record.
        let best = by_subject
            .entry(subject(&version.record.change))
            .or_insert(version);
        if best.holders.iter().any(|it| version.holders.contains(it)) {
            by_number.insert(version.record.number, version);
        }
    }

    let records = by_number.values().map(|it| it.record.clone());
    (records.collect(), disputed)
}

/// A change without its content: its kind, and what it applies to.
type Subject = (u8, Collection, RowId, u64);

fn subject(change: &Change) -> Subject {
    match *change {
        Change::Put(of, ref row) => (0, of, row.id, 0),
        Change::Replace(of, ref row) => (1, of, row.id, 0),
        Change::Erase(of, first, last) => (2, of, first, last),
        Change::EraseAll(of) => (3, of, RowId::default(), 0),
        Change::Expire(content, time) => {
            (4, Collection { content, number: 0 }, RowId::default(), time)
        }
    }
}

fn is_same(one: &Change, other: &Change) -> bool {
    one == other || (subject(one) == subject(other) && (one.is_tombstone() || other.is_tombstone()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::{TOMBSTONE, collection, put};

    /// One character for each number: a row, its changed text, its tombstone, an erasure, or none.
    fn excerpt(text: &str) -> Excerpt {
        let numbers = text.trim_end_matches('?');
        let records = (1..).zip(numbers.bytes()).filter_map(|(number, it)| {
            let change = match it {
                b'a'..=b'c' => put(0, 1, it.into(), "pay 100"),
                b'A' => put(0, 1, b'a'.into(), "pay 900"),
                b'+' => put(0, 1, b'a'.into(), TOMBSTONE),
                b'1'..=b'2' => Change::EraseAll(collection(it.into())),
                _ => return None,
            };
            Some(Record { number, change })
        });
        let mut excerpt = Excerpt::unverified(Batch {
            after: 0,
            through: numbers.len() as u64,
            records: records.collect(),
        });
        if numbers != text {
            excerpt.rows = Quality::Partial;
        }
        excerpt
    }

    #[test]
    fn copies_are_united_and_versions_are_put_to_the_vote() {
        for (copies, expected, disputed) in [
            ("a.c .bc", "abc", 0),
            ("... ... ... ... .b.", ".b.", 0),
            ("abc ab", "ab", 0),
            ("a.c? .bc?", "abc", 0),
            ("a..? ..c?", "a.c?", 0),
            ("a..? a.c", "a.c", 0),
            ("a a +", "+", 0),
            ("A a a", "a", 0),
            ("2 1 1", "1", 0),
            ("2 1", "2", 1),
            ("1 1 a", "a", 0),
            (".1 1. 1.", "1.", 0),
            (".1 11", "11", 0),
        ] {
            let excerpts: Vec<_> = copies.split(' ').map(excerpt).collect();
            let expected = excerpt(expected);
            let expected = Merged {
                is_complete: expected.is_readable(),
                batch: expected.batch,
                disputed,
            };
            assert_eq!(Merged::of(&excerpts), Some(expected), "{copies}");
        }
    }
}
