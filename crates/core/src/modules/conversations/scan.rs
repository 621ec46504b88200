//! Reads a user's archive backwards, and tallies all direct chats at once. Has no side effects.

use std::collections::BTreeMap;

use super::reader::{Reader, preceding};
use super::tally::Tally;
use super::{Markers, Position, of_row};
use crate::jid::Jid;
use crate::modules::store::{Collection, MAX_PAGE_ROWS, Page, Query};
use crate::router::Router;

#[derive(Default)]
pub(super) struct Scan {
    /// `None` after the oldest row.
    pub(super) query: Option<Query>,
    pub(super) rows: usize,
    /// The time of the newest row that may still come.
    pub(super) time: u64,
    /// `None` for those that a reader has taken over, or that are skipped.
    tallies: BTreeMap<String, Option<Tally>>,
}

impl Scan {
    /// Begins with the rows of this time.
    pub(super) fn new(collection: Option<Collection>, time: u64) -> Self {
        let query = collection.map(|it| Query {
            times: 0..=time,
            backwards: true,
            limit: FIRST_ROWS,
            ..Query::of(it)
        });
        Self {
            query,
            time,
            ..Self::default()
        }
    }

    /// Whether all chats that are listed before this position have been found.
    pub(super) const fn has_passed(&self, position: &Position) -> bool {
        self.query.is_none() || self.time < position.time
    }

    /// Returns the chats whose last message is in this page.
    pub(super) fn read(
        &mut self,
        router: &Router,
        user: &Jid,
        markers: &Markers,
        page: &Page,
    ) -> Vec<Position> {
        self.query = self
            .query
            .take()
            .and_then(|it| preceding(it, page, MAX_PAGE_ROWS));
        self.rows += page.rows.len();

        let mut found = Vec::new();
        for row in page.rows.iter().rev() {
            self.time = row.id.time;
            let Some(with) = of_row(router, row) else {
                continue;
            };
            let new = |with: &String| Some(Tally::new(router, user, with, markers));
            let Some(tally) = self.tallies.entry(with).or_insert_with_key(new) else {
                continue;
            };

            let was_found = tally.time().is_some();
            tally.take(row);
            if !was_found && let Some(time) = tally.time() {
                let with = tally.with.clone();
                found.push(Position { time, with });
            }
        }
        found
    }

    /// Ignores the further rows of a chat.
    pub(super) fn skip(&mut self, with: String) {
        self.tallies.insert(with, None);
    }

    /// Whether the unsettled ones of these chats have so many of the rows that scanning on is
    /// cheaper than queries for each.
    pub(super) fn is_dense(&self, chats: &[&Position]) -> bool {
        let tallies = chats
            .iter()
            .filter_map(|it| self.tallies.get(&it.with)?.as_ref());
        let rows: usize = tallies
            .filter(|it| !it.is_settled())
            .map(|it| it.rows)
            .sum();
        3 * rows > self.rows
    }

    /// The reader that continues a chat where the scan has stopped.
    pub(super) fn hand_over(
        &mut self,
        router: &Router,
        with: &str,
        collection: Collection,
    ) -> Option<Reader> {
        let tally = self.tallies.get_mut(with)?.take()?;
        Some(match &self.query {
            Some(query) => Reader::new(router, tally, collection, &query.before),
            None => Reader::finished(tally, collection),
        })
    }
}

const FIRST_ROWS: u32 = 50;
