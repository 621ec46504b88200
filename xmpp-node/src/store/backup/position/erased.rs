//! Tells whether the last records of a backup are gone because they were erased.
//!
//! A store keeps its erasures, so a later one must cover the last row. After a rollback, another
//! history can have such an erasure too. But then its rows have taken numbers of the backup, and
//! they are younger than the backup.
//!
//! Bound: [`TIMEOUT`], after which the backup is a full one.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use xmpp_base::security::sealing::SealingKey;
use xmpp_base::system;
use xmpp_core::modules::store::{Change, Content, Record, journal, time_of_day};

use super::{COMPARED_NUMBERS, Position, checksum};
use crate::store::Store;

const TIMEOUT: Duration = Duration::from_secs(20);

/// The last row that the records of a position add or erase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LastRow {
    content: Content,
    /// The keyed checksum of its collection.
    collection: u64,
    time: u64,
    /// When the position was taken.
    seen: u64,
}

impl LastRow {
    pub(super) fn of(record: &Record, key: &SealingKey) -> Option<Self> {
        let (collection, id) = match &record.change {
            Change::Put(collection, row) => (collection, row.id),
            Change::Erase(collection, id, _) => (collection, *id),
            Change::EraseAll(_) | Change::Expire(..) | Change::Replace(..) => return None,
        };

        Some(Self {
            content: collection.content,
            collection: checksum(key, collection),
            time: id.time,
            seen: system::now().unix_ms(),
        })
    }

    fn is_erased_by(&self, record: &Record, key: &SealingKey) -> bool {
        let is_own = |collection| checksum(key, collection) == self.collection;
        match &record.change {
            Change::Put(..) => false,
            Change::Replace(collection, row) => row.id.time == self.time && is_own(collection),
            Change::Erase(collection, id, _) => id.time == self.time && is_own(collection),
            Change::EraseAll(collection) => is_own(collection),
            Change::Expire(content, before) => *content == self.content && self.time < *before,
        }
    }
}

impl Store {
    /// Whether it is known that erasures explain why the records of a position are gone.
    pub(super) async fn has_erased(&self, old: &Position, key: &SealingKey) -> bool {
        let search = async {
            let row = old.last_row?;
            Some(
                self.has_erasure_after(old.through, &row, key).await?
                    && !self.has_younger_rows(old.through, row.seen).await?,
            )
        };

        timeout(TIMEOUT, search).await == Ok(Some(true))
    }

    async fn has_erasure_after(&self, after: u64, row: &LastRow, key: &SealingKey) -> Option<bool> {
        let erases = |record: &Record| row.is_erased_by(record, key);
        let trimmed = {
            let router = self.applied.router();
            if journal(&router).after(after).any(erases) {
                return Some(true);
            }
            journal(&router).trimmed()
        };

        self.any_record(after, trimmed, erases).await
    }

    /// Whether one of the last rows that remain up to a number was accepted after a time.
    async fn has_younger_rows(&self, mut through: u64, time: u64) -> Option<bool> {
        let mut width = COMPARED_NUMBERS;
        let mut has_rows = false;
        while through > 0 && !has_rows {
            let is_younger = |record: &Record| {
                let Change::Put(_, row) = &record.change else {
                    return false;
                };
                has_rows = true;
                time_of_day(row.id.time) > time
            };

            let after = through.saturating_sub(width);
            if self.any_record(after, through, is_younger).await? {
                return Some(true);
            }
            through = after;
            width = width.saturating_mul(2);
        }
        Some(false)
    }
}
