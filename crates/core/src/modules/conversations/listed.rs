//! Finds direct chats that earlier pages have listed, so that a later page needs no query for each.
//! Has no side effects.
//!
//! A position cannot carry their addresses. But contacts who wrote just before it have mostly
//! written just after it too, so this reads the user's archive forwards from there.
//!
//! Bounds: [`ROWS_PER_QUERY`] rows for each wasted query, and [`MAX_ROWS`] in all.

use std::collections::BTreeSet;

use super::{Position, of_row};
use crate::modules::archive::activity::{self, Purpose};
use crate::modules::store::{Collection, Page, Query, Row};
use crate::router::Router;
use crate::tag::{checked, parsed};

pub(super) struct Listed {
    /// Where the previous page has ended.
    start: Position,
    /// `None` after the newest row, or at the bound.
    query: Option<Query>,
    is_due: bool,
    rows: usize,
}

impl Listed {
    pub(super) fn new(collection: Collection, start: Position) -> Self {
        let query = Query {
            times: start.time..=u64::MAX,
            limit: ROWS_PER_QUERY,
            ..Query::of(collection)
        };
        Self {
            start,
            query: Some(query),
            is_due: false,
            rows: 0,
        }
    }

    /// A query has only found that its chat was listed. Without such waste, nothing is read.
    pub(super) const fn note_wasted_query(&mut self) {
        self.is_due = true;
    }

    pub(super) fn query(&self) -> Option<&Query> {
        self.query.as_ref().filter(|_| self.is_due)
    }

    /// Returns the chats that this page proves to be listed.
    pub(super) fn read(&mut self, router: &Router, page: &Page) -> BTreeSet<String> {
        self.is_due = false;
        self.rows += page.rows.len();

        let has_more = !page.is_complete && self.rows < MAX_ROWS;
        let newest = page.rows.last().filter(|_| has_more);
        self.query = self.query.take().zip(newest).map(|(query, row)| Query {
            after: vec![row.id],
            ..query
        });

        let messages = page.rows.iter().filter(|it| is_shown(it));
        messages
            .filter_map(|row| {
                of_row(router, row).filter(|with| !self.start.exceeds(row.id.time, with))
            })
            .collect()
    }
}

fn is_shown(row: &Row) -> bool {
    let message = parsed(checked(&row.data.0));
    message.is_some_and(|it| activity::purpose(it.children()) == Purpose::Shown)
}

const ROWS_PER_QUERY: u32 = 50;
const MAX_ROWS: usize = 5000;
