//! Turns the rows of a feed into batches of consecutive events.
//!
//! There is a gap wherever a number is missing, whatever the cause. A batch ends before a gap, and
//! the next one reports it, even if no event follows.

use super::{Entry, Feed, feeds};
use crate::module::Fact;
use crate::modules::store::{Answer, Failure, Query, Row, RowId};
use crate::router::Router;

/// Consecutive events.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Batch {
    /// Whether events are missing before these.
    pub gap: bool,
    /// The events with their IDs.
    pub events: Vec<(RowId, Entry)>,
    /// The ID after which the next batch begins.
    pub next: RowId,
}

/// Reads one batch.
#[derive(Debug)]
pub struct Reader<'a> {
    application: &'a str,
    after: Option<RowId>,
    last: RowId,
    query: Query,
}

impl<'a> Reader<'a> {
    /// Reads up to `limit` events, at least one, after an ID or from the oldest.
    pub fn new(application: &'a str, feed: &Feed, after: Option<RowId>, limit: u32) -> Self {
        let query = Query {
            times: after.unwrap_or_default().time..=feed.last.time,
            after: after.into_iter().collect(),
            limit: limit.max(1),
            ..Query::of(feed.collection)
        };

        Self {
            application,
            after,
            last: feed.last,
            query,
        }
    }

    /// The next query. The store must have all records of the state that had the feed.
    pub const fn query(&self) -> &Query {
        &self.query
    }

    /// Takes the answer to [`Self::query`]. Returns `None` if another query is necessary.
    ///
    /// # Errors
    /// [`Failure::Unavailable`], if that is the answer.
    pub fn read(&mut self, router: &Router, answer: Answer) -> Result<Option<Batch>, Failure> {
        // An ID that has expired or was skipped has no row, so only its time selects.
        if answer == Err(Failure::NotFound) && self.query.after.pop().is_some() {
            return Ok(None);
        }

        let page = answer?;
        let end = match (page.is_complete, page.rows.last()) {
            (true, _) => self.last,
            (false, Some(row)) if Some(row.id) > self.after => row.id.min(self.last),
            (false, Some(row)) => {
                self.query.after = vec![row.id];
                return Ok(None);
            }
            (false, None) => return Err(Failure::Unavailable),
        };

        Ok(Some(self.batch(router, &page.rows, end)))
    }

    /// The first batch among all rows up to `end`.
    fn batch(&self, router: &Router, rows: &[Row], end: RowId) -> Batch {
        // The application may have lost a type or domain, or be a new one with an old name.
        let feed = feeds(router).get(self.application);
        let visible = rows
            .iter()
            .filter(|row| Some(row.id) > self.after && row.id <= end)
            .filter_map(|row| Some((row.id, Entry::of_row(row)?)))
            .filter(|(_, it)| feed.is_some_and(|feed| feed.wants(it.kind)))
            .filter(|(_, it)| router.holds(Fact::Manages(self.application, &it.domain)));

        let mut events: Vec<_> = visible.collect();
        if let Some(last) = events.windows(2).position(|it| !follows(it[0].0, it[1].0)) {
            events.truncate(last + 1);
        }

        let gap = self.after.is_some_and(|after| match events.first() {
            Some((first, _)) => !follows(after, *first),
            None => after < end,
        });
        let end = end.max(self.after.unwrap_or_default());
        let next = events.last().map_or(end, |(id, _)| *id);

        Batch { gap, events, next }
    }
}

const fn follows(earlier: RowId, later: RowId) -> bool {
    earlier.tag.wrapping_add(1) == later.tag
}
