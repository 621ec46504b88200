//! What the records that a store has not written yet mean for one collection.

use super::{Change, Collection, Journal, Record};

impl Journal {
    /// Whether a store with the cursor `from` has the same rows of a collection as one with the
    /// cursor `to`, if it has taken the erasures up to `erased` ahead. It reads all records
    /// between them.
    pub fn spares(&self, collection: Collection, (from, to): (u64, u64), erased: u64) -> bool {
        let mut between = self.after(from).take_while(|it| it.number <= to);
        (self.trimmed <= from && to <= self.last)
            && between.all(|it| match it.change {
                Change::Put(of, _) | Change::Replace(of, _) => of != collection,
                Change::Erase(..) | Change::EraseAll(_) | Change::Expire(..) => it.number <= erased,
            })
    }

    /// The records after `from` that affect a collection: its rows, and the erasures that can hide
    /// some.
    pub fn affecting(&self, collection: Collection, from: u64) -> impl Iterator<Item = &Record> {
        self.after(from).filter(move |it| match it.change {
            Change::Put(of, _)
            | Change::Replace(of, _)
            | Change::Erase(of, ..)
            | Change::EraseAll(of) => of == collection,
            Change::Expire(content, _) => content == collection.content,
        })
    }
}
