//! The terms of rows and queries. A row that matches a query has all of the query's terms.
//!
//! Text is indexed by *n-grams* and not by words, so a search finds any substring, also in scripts
//! without spaces. A search term that is too short for an n-gram narrows nothing, and is only
//! checked against the candidates.
//!
//! Terms are hashes of 14 bits, which bounds the size of a document whatever its text is. They are
//! stored, so their definition is part of the schema.

use xmpp_rules::rows::{Query, Row};

use super::{BLOCK_BYTES, BLOCK_ROWS};

pub(super) const HASH_BITS: u32 = 14;
/// An n-gram is the shortest text at a position whose characters have this [`weight`].
const GRAM_WEIGHT: u8 = 6;
/// The maximum n-grams that a query looks up. More would hardly narrow the candidates.
const MAX_QUERY_GRAMS: usize = 12;

/// The hash of an n-gram, a peer or a tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Term(pub(super) u16);

#[derive(Clone, Copy)]
enum Kind {
    Gram,
    Peer,
    Tag,
}

impl Term {
    const fn new(kind: Kind, hash: u64) -> Self {
        Self((kind as u16) << HASH_BITS | (hash >> (64 - HASH_BITS)) as u16)
    }

    pub(crate) const fn is_gram(self) -> bool {
        self.0 >> HASH_BITS == Kind::Gram as u16
    }

    fn letters(self) -> [u8; 4] {
        [12, 8, 4, 0].map(|shift| b'g' + (self.0 >> shift & 15) as u8)
    }

    pub(crate) const fn of_tag(tag: u64) -> Self {
        Self::new(Kind::Tag, mix(0, tag))
    }

    /// The terms of a query's peer and words, each once.
    pub(crate) fn of_query(query: &Query) -> Vec<Self> {
        let mut terms = Vec::new();
        for word in &query.words {
            // Both forms of sigma match each other, but have different n-grams.
            for part in word.to_lowercase().split(['σ', 'ς']) {
                grams(part, |it| terms.push(it));
            }
        }
        terms.sort_unstable();
        terms.dedup();
        terms.truncate(MAX_QUERY_GRAMS);
        terms.extend(query.peer.iter().flat_map(|it| Self::of_peer(it)));
        terms.dedup();
        terms
    }

    /// Two terms for the bare JID, so that a rare peer is not mistaken for a frequent one, and one
    /// for a full JID. In order.
    pub(super) fn of_peer(peer: &str) -> Vec<Self> {
        let hash =
            |seed, text: &str| Self::new(Kind::Peer, text.bytes().map(u64::from).fold(seed, mix));
        let bare = peer.split_once('/').map_or(peer, |it| it.0);
        let mut terms = vec![hash(1, bare), hash(2, bare)];
        terms.extend((bare != peer).then(|| hash(3, peer)));
        terms.sort_unstable();
        terms
    }
}

/// The start of all terms of one shard in the full-text index.
pub(crate) struct Prefix(String);

impl Prefix {
    pub(crate) fn new(collection: i64, shard: i64) -> Self {
        Self(format!("{collection:x}z{shard:x}"))
    }

    /// A term as the full-text index has it: letters and digits, which no tokenizer splits.
    pub(crate) fn token(&self, term: Term) -> String {
        let mut token = self.0.clone();
        token.extend(term.letters().map(char::from));
        token
    }

    /// Computes the CRC-32 of tokens without building them.
    pub(crate) fn checksums(&self) -> impl Fn(Term) -> u32 + use<> {
        let mut prefix = crc32fast::Hasher::new();
        prefix.update(self.0.as_bytes());
        move |term| {
            let mut token = prefix.clone();
            token.update(&term.letters());
            token.finalize()
        }
    }

    /// The bounds of its tokens, between which there are no others.
    pub(crate) fn bounds(&self) -> [String; 2] {
        ['g', 'w'].map(|it| format!("{}{it}", self.0))
    }
}

/// The terms of a block.
pub(crate) struct Document {
    /// For each possible term, its position in `terms`, counted from 1, or else 0. A table of the
    /// masks themselves would be eight times as large, and is cleared for each block.
    positions: Vec<u16>,
    /// The terms that occur, with a bit for each row.
    terms: Vec<(Term, u128)>,
    rows: usize,
    bytes: usize,
}

impl Document {
    pub(crate) fn new() -> Self {
        Self {
            positions: vec![0; (Kind::Tag as usize + 1) << HASH_BITS],
            terms: Vec::new(),
            rows: 0,
            bytes: 0,
        }
    }

    /// Adds the next row, and returns whether the block takes another.
    pub(crate) fn push(&mut self, row: &Row) -> bool {
        let bit = 1 << self.rows;
        let mut add = |term: Term| match &mut self.positions[usize::from(term.0)] {
            position @ 0 => {
                self.terms.push((term, bit));
                *position = self.terms.len() as u16;
            }
            position => self.terms[usize::from(*position) - 1].1 |= bit,
        };

        add(Term::of_tag(row.id.tag));
        Term::of_peer(&row.peer).into_iter().for_each(&mut add);
        grams(&row.searched_text(), add);

        self.rows += 1;
        self.bytes += row.data.0.len();
        self.rows < BLOCK_ROWS && self.bytes < BLOCK_BYTES
    }

    /// Each term, with the offsets of the rows that have it.
    pub(crate) fn terms(&self) -> impl Iterator<Item = (Term, impl Iterator<Item = usize>)> {
        self.terms.iter().map(|&(term, mut mask)| {
            let offsets = std::iter::from_fn(move || {
                let offset = (mask != 0).then(|| mask.trailing_zeros() as usize)?;
                mask &= mask - 1;
                Some(offset)
            });
            (term, offsets)
        })
    }
}

/// Each n-gram depends only on its own characters, so the n-grams of a substring are among those of
/// the text.
pub(super) fn grams(text: &str, mut found: impl FnMut(Term)) {
    // The hash and the weight of an n-gram that takes no further character.
    const CLOSED: (u64, u8) = (0, GRAM_WEIGHT);

    // The two n-grams that began last; no n-gram has more than three characters.
    let mut older = CLOSED;
    let mut newer = CLOSED;
    for character in text.chars() {
        if character.is_ascii_whitespace() {
            (older, newer) = (CLOSED, CLOSED);
            continue;
        }

        let weight = weight(character);
        let extend = |(hash, sum): (u64, u8)| (mix(hash, character as u64), sum + weight);
        for gram in [older, newer] {
            if (GRAM_WEIGHT - weight..GRAM_WEIGHT).contains(&gram.1) {
                found(Term::new(Kind::Gram, extend(gram).0));
            }
        }

        (older, newer) = (extend(newer), extend((0, 0)));
        if is_word(character) {
            found(Term::new(Kind::Gram, newer.0));
        }
    }
}

/// Three letters make an n-gram, as do two ideographs, or a digit and any character.
const fn weight(character: char) -> u8 {
    match character {
        '0'..='9' => 4,
        _ if is_word(character) => 3,
        _ => 2,
    }
}

/// Whether a character is also an n-gram by itself: symbols, emoji, and the scripts of China, Japan
/// and Korea.
const fn is_word(character: char) -> bool {
    matches!(character, '\u{2190}'..='\u{2bff}' | '\u{2e80}'..)
}

const fn mix(hash: u64, value: u64) -> u64 {
    (hash.rotate_left(29) ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::collection;

    fn tokens(word: &str, peer: Option<&str>) -> Vec<String> {
        let query = Query {
            words: vec![word.to_owned()],
            peer: peer.map(str::to_owned),
            ..Query::of(collection(0))
        };
        let terms = Term::of_query(&query).into_iter();
        terms.map(|it| Prefix::new(26, 1).token(it)).collect()
    }

    #[test]
    fn three_letters_or_one_ideograph_use_the_index() {
        let words = [
            "ab", "abc", "Abcd", "да", "дом", "q3", "7", "猫", "会議", "집", "🎉",
        ];
        assert_eq!(
            words.map(|it| tokens(it, None).len()),
            [0, 1, 2, 0, 1, 1, 0, 1, 3, 1, 1]
        );
    }

    /// Existing indexes would silently miss rows if these changed.
    #[test]
    fn stored_terms_never_change() {
        let mut all = tokens("Été3猫", Some("a@x/phone"));
        all.push(Prefix::new(26, 1).token(Term::of_tag(7)));
        assert_eq!(
            all.join(" "),
            "1az1grtm 1az1gvqh 1az1hvrv 1az1igjg 1az1inmo 1az1luvq 1az1mvgp 1az1noki 1az1pkuh"
        );
    }
}
