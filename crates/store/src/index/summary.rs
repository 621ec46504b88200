//! The terms of a block, row by row.
//!
//! An inverted index sorts and merges the terms of each message, although most archives are never
//! searched. A summary only lists them, and leaves the work to the query. Its bytes are stored, so
//! their layout is part of the schema. All numbers are little-endian.

use xmpp_rules::rows::Row;

use super::terms::{HASH_BITS, grams};
use super::{BLOCK_BYTES, BLOCK_ROWS, RowPosition, Term};

/// See the module documentation.
#[derive(Default)]
pub(crate) struct Summary {
    /// For each row: its time, number and tag, three terms of its peer, and its number of n-grams.
    pub(crate) entries: Vec<u8>,
    /// The distinct n-grams of each row.
    pub(crate) grams: Vec<u8>,
    keys: Vec<Term>,
    /// The peer of the last row, and its terms.
    peer: (String, Vec<Term>),
    bytes: usize,
}

impl Summary {
    /// The distinct n-grams of a row, as they are stored.
    pub(crate) fn grams_of(row: &Row) -> Vec<u8> {
        let text = row.searched_text();
        let mut seen = [0_u64; (1 << HASH_BITS) / 64];
        let mut found = Vec::with_capacity(2 * text.len().min(1 << HASH_BITS));
        grams(&text, |Term(gram)| {
            let word = &mut seen[usize::from(gram / 64)];
            let bit = 1_u64 << (gram % 64);
            if *word & bit == 0 {
                *word |= bit;
                found.extend_from_slice(&gram.to_le_bytes());
            }
        });
        found
    }

    /// Adds the next row, and returns whether the block takes another.
    pub(crate) fn push(&mut self, position: RowPosition, row: &Row) -> bool {
        self.add(position, row, &Self::grams_of(row));
        self.rows() < BLOCK_ROWS && !self.is_large()
    }

    /// Adds the next row, with the result of [`Self::grams_of`].
    pub(crate) fn add(&mut self, (time, number): RowPosition, row: &Row, grams: &[u8]) {
        if self.entries.is_empty() || self.peer.0 != row.peer {
            self.peer.0.clone_from(&row.peer);
            self.peer.1 = Term::of_peer(&row.peer);
            self.keys.extend_from_slice(&self.peer.1);
        }

        for value in [time, number, row.id.tag.cast_signed()] {
            self.entries.extend_from_slice(&value.to_le_bytes());
        }
        let peer = self.peer.1.iter().cycle().take(3).map(|it| it.0);
        for value in peer.chain([(grams.len() / 2) as u16]) {
            self.entries.extend_from_slice(&value.to_le_bytes());
        }

        self.grams.extend_from_slice(grams);
        self.keys.push(Term::of_tag(row.id.tag));
        self.bytes += row.data.0.len();
    }

    pub(crate) const fn rows(&self) -> usize {
        self.entries.len() / ENTRY_BYTES
    }

    /// Whether the block's rows have too many bytes for a further one.
    pub(crate) const fn is_large(&self) -> bool {
        self.bytes >= BLOCK_BYTES
    }

    /// The distinct terms of all peers and tags, in order. They let a query skip the block.
    pub(crate) fn keys(&self) -> Vec<u8> {
        let mut keys = self.keys.clone();
        keys.sort_unstable();
        keys.dedup();
        keys.iter().flat_map(|it| it.0.to_le_bytes()).collect()
    }

    /// Whether a block with these keys may have a row with all terms.
    pub(crate) fn admits(keys: &[u8], terms: &[Term]) -> bool {
        let (keys, _) = keys.as_chunks::<2>();
        terms.iter().filter(|it| !it.is_gram()).all(|term| {
            keys.binary_search_by_key(&term.0, |it| u16::from_le_bytes(*it))
                .is_ok()
        })
    }

    /// The positions and tags of the rows with all terms, in order. It needs `grams` only if a term
    /// is an n-gram.
    pub(crate) fn select(entries: &[u8], grams: &[u8], terms: &[Term]) -> Vec<(RowPosition, u64)> {
        let (mut grams, _) = grams.as_chunks::<2>();
        let mut found = Vec::new();
        for entry in entries.as_chunks::<ENTRY_BYTES>().0 {
            let (long, _) = entry.as_chunks::<8>();
            let (short, _) = long[3].as_chunks::<2>();
            let tag = u64::from_le_bytes(long[2]);
            let count = usize::from(u16::from_le_bytes(short[3]));
            let (own, rest) = grams.split_at(count.min(grams.len()));
            grams = rest;

            let has = |term: &Term| {
                let among = if term.is_gram() { own } else { &short[..3] };
                among.contains(&term.0.to_le_bytes()) || *term == Term::of_tag(tag)
            };
            if terms.iter().all(has) {
                let position = (i64::from_le_bytes(long[0]), i64::from_le_bytes(long[1]));
                found.push((position, tag));
            }
        }
        found
    }
}

const ENTRY_BYTES: usize = 32;
