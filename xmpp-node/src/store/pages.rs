//! Keeps the pages that this node has read for lookups, until their streams have completed the
//! [deferred replies](xmpp_core::modules::store::Deferred). A stream that finds no page here reads
//! the rows again.
//!
//! Bounds: [`MAX_CACHED_BYTES`]. The oldest page is dropped first.

use std::collections::BTreeMap;

use xmpp_core::modules::store::{Answer, Query};

const MAX_CACHED_BYTES: usize = 16 << 20;
/// The bytes that a row or a query counts for, in addition to the text.
const OVERHEAD: usize = 128;

/// The pages, by the numbers of their lookups.
#[derive(Debug, Default)]
pub(super) struct Pages {
    pages: BTreeMap<u64, (Query, Answer)>,
    bytes: usize,
}

impl Pages {
    pub(super) fn insert(&mut self, lookup: u64, query: Query, answer: Answer) {
        self.take(lookup);
        self.bytes += size(&answer);
        self.pages.insert(lookup, (query, answer));
        while self.bytes > MAX_CACHED_BYTES
            && let Some((_, (_, oldest))) = self.pages.pop_first()
        {
            self.bytes -= size(&oldest);
        }
    }

    pub(super) fn take(&mut self, lookup: u64) -> Option<(Query, Answer)> {
        let page = self.pages.remove(&lookup)?;
        self.bytes -= size(&page.1);
        Some(page)
    }
}

/// The bytes that an answer counts for.
pub(super) fn size(answer: &Answer) -> usize {
    let rows = answer.iter().flat_map(|page| &page.rows);
    OVERHEAD + rows.map(|row| OVERHEAD + row.data.0.len()).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use xmpp_core::modules::store::{Collection, Data, Page, Row, RowId};

    use super::*;

    #[test]
    fn the_oldest_pages_are_dropped_and_each_is_taken_once() {
        let row = Row {
            id: RowId::default(),
            peer: String::new(),
            data: Data(vec![0; MAX_CACHED_BYTES / 3].into()),
        };
        let page = Page {
            rows: vec![row],
            ..Page::default()
        };
        let mut pages = Pages::default();
        for lookup in [1, 2, 2, 3] {
            pages.insert(lookup, Query::of(Collection::default()), Ok(page.clone()));
        }
        let found = [1, 2, 3, 3].map(|lookup| pages.take(lookup).is_some());
        assert_eq!((found, pages.bytes), ([false, true, true, false], 0));
    }
}
