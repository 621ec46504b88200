//! Finds the rows that may have the terms of a query, through the blocks of [`crate::index`].
//!
//! GIN finds the blocks of a shard that have all terms. Their positions then say which rows have
//! them all.

use std::collections::{HashMap, HashSet, VecDeque};

use tokio_postgres::types::Type;
use tokio_postgres::{Client, SimpleQueryMessage};

use super::connection::CallError;
use super::indexing;
use crate::index::{Layout, Prefix, Range, RowPosition, Span, Term};

/// The maximum blocks whose positions one statement reads.
const MAX_BLOCKS: usize = 8;

/// Some of the rows that a query must check.
pub(super) enum Part {
    Range(Range),
    Numbers(Vec<i64>),
}

/// The parts that a query has not checked yet, in its direction.
#[derive(Default)]
pub(super) struct Candidates {
    collection: i64,
    terms: Vec<Term>,
    backwards: bool,
    spans: VecDeque<Span>,
    /// Rows that come before the spans.
    numbers: VecDeque<i64>,
    /// For each shard that was searched, the blocks with all terms.
    documents: HashMap<i64, HashSet<i64>>,
}

impl Candidates {
    /// Without terms, the whole range is one part.
    pub(super) async fn new(
        client: &Client,
        (collection, range, backwards): (i64, Range, bool),
        terms: Vec<Term>,
    ) -> Result<Self, CallError> {
        let layout = match terms.is_empty() {
            true => Layout::default(),
            false => indexing::layout(client, collection).await?,
        };
        Ok(Self {
            collection,
            terms,
            backwards,
            spans: layout.spans(range, backwards).into(),
            ..Self::default()
        })
    }

    /// Exactly these rows.
    pub(super) fn named(mut positions: Vec<RowPosition>, backwards: bool) -> Self {
        positions.sort_unstable();
        positions.dedup();
        if backwards {
            positions.reverse();
        }
        Self {
            numbers: positions.iter().map(|it| it.1).collect(),
            ..Self::default()
        }
    }

    /// The next part, with at most `max` numbers. It can have none, so that the caller can check
    /// the time.
    pub(super) async fn next(
        &mut self,
        client: &Client,
        max: usize,
    ) -> Result<Option<Part>, CallError> {
        if self.numbers.is_empty() {
            match self.spans.front().copied() {
                None => return Ok(None),
                Some(Span::Scanned(range)) => {
                    self.spans.pop_front();
                    return Ok(Some(Part::Range(range)));
                }
                Some(Span::Indexed(block, _)) => self.read_blocks(client, block.shard).await?,
            }
        }
        let numbers = self.numbers.drain(..max.min(self.numbers.len()));
        Ok(Some(Part::Numbers(numbers.collect())))
    }

    /// Replaces the next blocks, as long as they belong to this shard, by their candidates.
    async fn read_blocks(&mut self, client: &Client, shard: i64) -> Result<(), CallError> {
        let prefix = Prefix::new(self.collection, shard);
        let tokens: Vec<String> = self.terms.iter().map(|it| prefix.token(*it)).collect();
        let documents = match self.documents.get(&shard) {
            Some(known) => known,
            None => {
                let found = search(client, &tokens).await?;
                &*self.documents.entry(shard).or_insert(found)
            }
        };
        let mut times = Vec::new();
        let mut numbers = Vec::new();
        while times.len() < MAX_BLOCKS
            && let Some(Span::Indexed(block, document)) = (self.spans)
                .pop_front_if(|it| matches!(it, Span::Indexed(block, _) if block.shard == shard))
        {
            if documents.contains(&document) {
                times.push(block.range.through.0);
                numbers.push(block.range.through.1);
            }
        }
        if times.is_empty() {
            return Ok(());
        }
        // `<0>` requires the same position, and spares most blocks the slower `unnest`.
        let direction = if self.backwards { "DESC" } else { "ASC" };
        let statement = format!(
            "SELECT b.numbers[p.at] AS number FROM unnest($2, $3) WITH ORDINALITY g (time, number, turn),
                LATERAL (SELECT numbers, terms FROM xmpp_blocks
                    WHERE collection = $1 AND time = g.time AND number = g.number AND terms @@ $4::tsquery OFFSET 0) b,
                LATERAL (SELECT at FROM unnest(b.terms) t, unnest(t.positions) at
                    WHERE t.lexeme = ANY ($5) GROUP BY at HAVING count(*) = cardinality($5)) p
             ORDER BY g.turn, p.at {direction}"
        );
        let found = client
            .query_typed(
                &statement,
                &[
                    (&self.collection, Type::INT8),
                    (&times, Type::INT8_ARRAY),
                    (&numbers, Type::INT8_ARRAY),
                    (&tokens.join(" <0> "), Type::TEXT),
                    (&tokens, Type::TEXT_ARRAY),
                ],
            )
            .await?;
        for row in found {
            self.numbers.push_back(row.try_get("number")?);
        }
        Ok(())
    }
}

/// The blocks with all tokens, which consist of letters and digits. GIN has only bitmap scans,
/// which all other statements must avoid.
async fn search(client: &Client, tokens: &[String]) -> Result<HashSet<i64>, CallError> {
    let statements = format!(
        "SET LOCAL enable_bitmapscan = on; SELECT number FROM xmpp_blocks WHERE terms @@ '{}'::tsquery; SET LOCAL enable_bitmapscan = off",
        tokens.join(" & ")
    );
    let answers = client.simple_query(&statements).await?;
    let number = |answer: &SimpleQueryMessage| match answer {
        SimpleQueryMessage::Row(row) => row.try_get(0).ok()??.parse().ok(),
        _ => None,
    };
    Ok(answers.iter().filter_map(number).collect())
}
