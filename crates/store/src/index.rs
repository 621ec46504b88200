//! The index of archives by peer, tag and text, as far as it is the same in both databases. Pure.
//!
//! The rows of a collection are divided into *blocks* of consecutive rows. For each block, a
//! [`Summary`] or a document of the database's full-text index says which rows have a [`Term`].
//! The index only proposes candidates, and [`Query::matches`] decides. Rows in the
//! *gaps* between blocks are scanned, so the result never depends on how much is indexed:
//!
//! - New rows are a gap until there are enough for a block. So a write does not touch the full-text
//!   index.
//! - Adding or deleting a row within a block removes the block in the same transaction. Its rows
//!   are indexed again later.
//! - A collection from before schema version 2 is one large gap.
//!
//! In a full-text index, terms are prefixed with the collection, so other archives cost a query
//! nothing, and with a *shard* of blocks, so adding or removing a block changes only a small part
//! of a large archive's index.
//!
//! [`Query::matches`]: xmpp_rules::rows::Query::matches

mod summary;
mod terms;

pub(crate) use self::summary::Summary;
pub(crate) use self::terms::{Document, Prefix, Term};

/// The number of new rows at which they are indexed, and the maximum rows of a document. A summary
/// has less than twice as many.
pub(crate) const BLOCK_ROWS: usize = 100;
/// A block takes no further row once its rows have this many bytes.
const BLOCK_BYTES: usize = 256 << 10;
/// The maximum blocks of a shard.
const MAX_SHARD_BLOCKS: usize = 64;
/// The blocks that one step of indexing adds, and the collections that it visits.
pub(crate) const STEP_BLOCKS: usize = 8;
pub(crate) const STEP_COLLECTIONS: usize = 32;

/// The time of a row and the number of its record, which order a collection.
pub(crate) type RowPosition = (i64, i64);

/// The positions above `after`, up to and including `through`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Range {
    pub(crate) after: RowPosition,
    pub(crate) through: RowPosition,
}

impl Range {
    pub(crate) const ALL: Self = Self::of_times(0, i64::MAX);

    /// The range between two times. Both ends are included.
    pub(crate) const fn of_times(start: i64, end: i64) -> Self {
        Self {
            after: (start, -1),
            through: (end, i64::MAX),
        }
    }

    /// The part that follows all of `after` and precedes all of `before`.
    pub(crate) fn between(self, after: &[RowPosition], before: &[RowPosition]) -> Self {
        let before = before.iter().map(|(time, number)| (*time, number - 1));
        Self {
            after: after.iter().copied().fold(self.after, Ord::max),
            through: before.fold(self.through, Ord::min),
        }
    }

    pub(crate) fn contains(self, position: RowPosition) -> bool {
        self.after < position && position <= self.through
    }

    fn intersection(self, other: Self) -> Option<Self> {
        let after = self.after.max(other.after);
        let through = self.through.min(other.through);
        (after < through).then_some(Self { after, through })
    }
}

/// All rows that a collection has in a range, which ends with the last of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Block {
    pub(crate) range: Range,
    pub(crate) shard: i64,
    /// The id of its document or summary; `None` if it has a damaged row, and is scanned until
    /// that is repaired.
    pub(crate) document: Option<i64>,
}

/// A part of the range of a query.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Span {
    Scanned(Range),
    /// A block and its document. It can extend beyond the range of the query.
    Indexed(Block, i64),
}

/// A range that is in no block.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Gap {
    pub(crate) range: Range,
    /// Whether the gap lies between two blocks. The gap at the start shrinks by expiry and the one
    /// at the end grows, so those stay while they have less than [`BLOCK_ROWS`] rows.
    pub(crate) is_inner: bool,
}

/// The blocks of a collection, in order.
#[derive(Debug, Default)]
pub(crate) struct Layout(pub(crate) Vec<Block>);

impl Layout {
    /// The gaps in order. The last one follows all blocks.
    pub(crate) fn gaps(&self) -> Vec<Gap> {
        let ranges = || self.0.iter().map(|it| it.range);
        let starts = std::iter::once(Range::ALL.after).chain(ranges().map(|it| it.through));
        let ends = ranges().map(|it| it.after).chain([Range::ALL.through]);
        starts
            .zip(ends)
            .filter(|(after, through)| after < through)
            .map(|(after, through)| Gap {
                range: Range { after, through },
                is_inner: after != Range::ALL.after && through != Range::ALL.through,
            })
            .collect()
    }

    /// Divides the range of a query, in its direction.
    pub(crate) fn spans(&self, range: Range, backwards: bool) -> Vec<Span> {
        let scanned = |after, through| {
            range
                .intersection(Range { after, through })
                .map(Span::Scanned)
        };
        let mut spans = Vec::new();
        let mut after = Range::ALL.after;
        for block in &self.0 {
            if let Some(document) = block.document {
                spans.extend(scanned(after, block.range.after));
                spans.extend(
                    range
                        .intersection(block.range)
                        .map(|_| Span::Indexed(*block, document)),
                );
                after = block.range.through;
            }
        }
        spans.extend(scanned(after, Range::ALL.through));
        if backwards {
            spans.reverse();
        }
        spans
    }

    /// Adds a block in a gap, and returns its shard: that of a neighbour, unless it is full.
    pub(crate) fn add(&mut self, range: Range) -> i64 {
        let at = self.0.partition_point(|it| it.range.through <= range.after);
        let shards = || self.0.iter().map(|it| it.shard);
        let shard = (shards().take(at + 1).skip(at.saturating_sub(1)))
            .find(|shard| shards().filter(|it| it == shard).count() < MAX_SHARD_BLOCKS)
            .unwrap_or_else(|| shards().max().map_or(0, |it| it + 1));
        let document = None;
        self.0.insert(
            at,
            Block {
                range,
                shard,
                document,
            },
        );
        shard
    }
}
