//! Reads one conversation backwards until its tally is settled. Has no side effects.

use super::of_row;
use super::tally::Tally;
use crate::modules::store::{Collection, Page, Query, Row, RowId};
use crate::router::Router;

pub(super) struct Reader {
    pub(super) tally: Tally,
    pub(super) collection: Collection,
    /// One for each address that the contact has had.
    sources: Vec<Source>,
}

struct Source {
    /// `None` after the oldest row.
    query: Option<Query>,
    /// What the tally has not taken yet, oldest first.
    rows: Vec<Row>,
}

impl Reader {
    /// Continues a tally with the rows that precede `before`.
    pub(super) fn new(
        router: &Router,
        tally: Tally,
        collection: Collection,
        before: &[RowId],
    ) -> Self {
        let mut addresses = vec![tally.with.as_str()];
        addresses.extend(router.former_jids(&tally.with));
        addresses.sort_unstable();
        addresses.dedup();

        let source = |address: &str| Source {
            query: Some(Query {
                peer: (!tally.is_room()).then(|| address.to_owned()),
                before: before.to_vec(),
                backwards: true,
                limit: FIRST_ROWS,
                ..Query::of(collection)
            }),
            rows: Vec::new(),
        };
        let sources = addresses.into_iter().map(source).collect();
        Self {
            tally,
            collection,
            sources,
        }
    }

    /// A reader for a tally that has had all its rows.
    pub(super) const fn finished(tally: Tally, collection: Collection) -> Self {
        Self {
            tally,
            collection,
            sources: Vec::new(),
        }
    }

    pub(super) fn query(&self) -> Option<&Query> {
        let source = self.sources.iter().find(|it| it.needs_rows())?;
        source.query.as_ref().filter(|_| !self.tally.is_settled())
    }

    pub(super) fn read(&mut self, router: &Router, page: Page) {
        if let Some(source) = self.sources.iter_mut().find(|it| it.needs_rows()) {
            source.query = source
                .query
                .take()
                .and_then(|it| preceding(it, &page, MAX_PAGE_ROWS));
            source.rows = page.rows;
        }

        while !self.tally.is_settled()
            && let Some(row) = self.newest_row()
        {
            // An address can have belonged to somebody else.
            if self.tally.is_room() || of_row(router, &row).as_ref() == Some(&self.tally.with) {
                self.tally.take(&row);
            }
        }
    }

    fn newest_row(&mut self) -> Option<Row> {
        if self.sources.iter().any(Source::needs_rows) {
            return None;
        }

        let sources = self.sources.iter_mut();
        sources
            .max_by_key(|it| it.rows.last().map(|row| row.id.time))?
            .rows
            .pop()
    }
}

impl Source {
    const fn needs_rows(&self) -> bool {
        self.rows.is_empty() && self.query.is_some()
    }
}

/// The query for the rows before a page, if there are any. Pages grow up to `max` rows.
pub(super) fn preceding(query: Query, page: &Page, max: u32) -> Option<Query> {
    let oldest = page.rows.first().filter(|_| !page.is_complete)?;
    Some(Query {
        before: vec![oldest.id],
        limit: max.min(4 * query.limit),
        ..query
    })
}

/// Most conversations are settled within a few rows, and a query costs as much as about ten.
const FIRST_ROWS: u32 = 6;
/// The first three pages then just suffice for the highest count.
const MAX_PAGE_ROWS: u32 = 72;
