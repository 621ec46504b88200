//! What a lookup asks of a store, and what it gets.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::{Collection, Row, RowId};
use xmpp_protocol::error::StanzaCondition;
use xmpp_protocol::tag::text_at;

/// The most rows of a page.
pub const MAX_PAGE_ROWS: u32 = 250;
/// A page takes no further row once its rows have so many bytes.
pub const PAGE_BYTES: usize = 256 << 10;

/// Selects rows of one collection. All conditions must hold. [`Model`](super::Model) shows what
/// they mean.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The collection.
    pub collection: Collection,
    /// The times in the ids of the rows. Stores read them through [`Self::spans`].
    pub times: RangeInclusive<u64>,
    /// Rows that all selected ones follow.
    pub after: Vec<RowId>,
    /// Rows that all selected ones precede.
    pub before: Vec<RowId>,
    /// Only these rows, unless there are none.
    pub ids: Vec<RowId>,
    /// The peer. A bare JID stands for its full JIDs too.
    pub peer: Option<String>,
    /// Words, all of which the body of a message contains, in upper or lower case.
    pub words: Vec<String>,
    /// Whether the page is the last one, and not the first.
    pub backwards: bool,
    /// The most rows of the page, up to [`MAX_PAGE_ROWS`]. With 0, they are only counted.
    pub limit: u32,
}

/// What a store answers.
pub type Answer = Result<Page, Failure>;

/// Some of the selected rows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The rows in the order of their collection, also if the query is `backwards`.
    pub rows: Vec<Row>,
    /// Whether no further row is selected.
    pub is_complete: bool,
    /// The number of selected rows, if the limit is 0.
    pub count: Option<u64>,
}

/// Why a lookup has no page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Failure {
    /// A row that the query names does not exist.
    NotFound,
    /// No store could answer in time.
    Unavailable,
}

impl From<Failure> for StanzaCondition {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::NotFound => Self::ItemNotFound,
            Failure::Unavailable => Self::ResourceConstraint,
        }
    }
}

impl Row {
    /// The text in which [`Query::words`] are searched: the body of the message, in lower case.
    pub fn searched_text(&self) -> String {
        str::from_utf8(&self.data.0)
            .ok()
            .and_then(|it| text_at(it, &["body"]))
            .unwrap_or_default()
            .to_lowercase()
    }
}

impl Query {
    /// Asks for the first page of a whole collection.
    pub const fn of(collection: Collection) -> Self {
        Self {
            collection,
            times: 0..=u64::MAX,
            after: Vec::new(),
            before: Vec::new(),
            ids: Vec::new(),
            peer: None,
            words: Vec::new(),
            backwards: false,
            limit: MAX_PAGE_ROWS,
        }
    }

    /// Whether a row of the collection fulfils all conditions but `after` and `before`.
    pub fn matches(&self, row: &Row) -> bool {
        let is_peer = |wanted: &String| {
            row.peer == *wanted
                || row
                    .peer
                    .split_once('/')
                    .is_some_and(|(bare, _)| bare == wanted)
        };
        let has_words = || {
            // The lower case of a sigma depends on whether it ends a word.
            let folded = |lower: String| lower.replace('ς', "σ");
            let body = folded(row.searched_text());
            self.words
                .iter()
                .all(|word| body.contains(&folded(word.to_lowercase())))
        };
        self.spans().any(|it| it.contains(&row.id.time))
            && (self.ids.is_empty() || self.ids.iter().any(|it| it.names(row.id)))
            && self.peer.as_ref().is_none_or(is_peer)
            && (self.words.is_empty() || has_words())
    }

    /// Makes the page from the rows between `after` and `before`, which come in the direction of
    /// the query. It takes no more than it needs.
    pub fn page(&self, rows: impl IntoIterator<Item = Row>) -> Page {
        let mut rows = rows.into_iter().filter(|row| self.matches(row));
        if self.limit == 0 {
            let count = rows.count() as u64;
            return Page {
                rows: Vec::new(),
                is_complete: count == 0,
                count: Some(count),
            };
        }
        let mut taken = Vec::new();
        let mut bytes = 0;
        let is_complete = loop {
            let Some(row) = rows.next() else { break true };
            if taken.len() >= self.limit.min(MAX_PAGE_ROWS) as usize || bytes >= PAGE_BYTES {
                break false;
            }
            bytes += row.data.0.len();
            taken.push(row);
        };
        if self.backwards {
            taken.reverse();
        }
        Page {
            rows: taken,
            is_complete,
            count: None,
        }
    }
}
