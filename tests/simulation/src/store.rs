//! The database of a simulated node: the model, and a file with the records that were synced. So a
//! node that is killed loses the others.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use xmpp_core::modules::store::{Answer, Change, Collection, Model, Query, Record};
use xmpp_store::{Batch, Database, Error};

use super::here;

/// Few records, so that a filling has many pages.
const PAGE: usize = 16;

/// Until when a store has each of its faults.
#[derive(Clone, Copy, Default)]
pub(super) struct StoreFaults {
    pub(super) stalls: u64,
    pub(super) is_full: u64,
    pub(super) fails: u64,
}

struct Simulated(PathBuf, Mutex<Content>);

#[derive(Default)]
struct Content {
    model: Model,
    records: Vec<Record>,
    unsynced: Vec<Batch>,
}

/// Opens the store of the running node in this directory.
pub(crate) fn open(dir: &Path) -> Result<Arc<dyn Database>, Error> {
    let file = dir.join("batches");
    let mut content = Content::default();
    let bytes = fs::read(&file).unwrap_or_default();
    let mut rest = &bytes[..];
    while !rest.is_empty() {
        let batch: Batch;
        (batch, rest) = postcard::take_from_bytes(rest).expect("it was written whole");
        content.take(&batch);
    }
    Ok(Arc::new(Simulated(file, Mutex::new(content))))
}

/// How long the next call of the running node's store takes.
pub(crate) fn delay() -> Duration {
    here(|here| {
        Duration::from_millis(here.store.stalls.saturating_sub(here.now) + here.random.u64(1..=5))
    })
}

impl Content {
    fn take(&mut self, batch: &Batch) {
        let old = self.model.cursor;
        for record in batch.records.iter().filter(|it| it.number > old) {
            self.model.write(record);
            self.records.push(record.clone());
        }
        self.model.cursor = old.max(batch.through);
    }
}

impl Simulated {
    fn content(&self) -> Result<MutexGuard<'_, Content>, Error> {
        if here(|here| here.now < here.store.fails) {
            Err(Error::Failed("a simulated error".to_owned()))
        } else {
            Ok(self.1.lock())
        }
    }
}

impl Database for Simulated {
    fn cursor(&self) -> Result<u64, Error> {
        Ok(self.content()?.model.cursor)
    }

    fn write(&self, batch: &Batch) -> Result<u64, Error> {
        let mut content = self.content()?;
        assert!(batch.after <= content.model.cursor, "a write after a gap");
        if here(|here| here.now < here.store.is_full) {
            return Err(Error::Full("a simulated disk".to_owned()));
        }
        content.take(batch);
        content.unsynced.push(batch.clone());
        Ok(content.model.cursor)
    }

    fn sync(&self) -> Result<u64, Error> {
        let mut content = self.content()?;
        let mut file = File::options().append(true).create(true).open(&self.0)?;
        for batch in content.unsynced.drain(..) {
            file.write_all(&postcard::to_stdvec(&batch).expect("encoded"))?;
        }
        Ok(content.model.cursor)
    }

    fn query(&self, query: &Query) -> Result<Answer, Error> {
        Ok(self.content()?.model.query(query))
    }

    fn collections(&self) -> Result<Vec<Collection>, Error> {
        let mut all = std::collections::BTreeSet::new();
        for record in &self.content()?.records {
            match record.change {
                Change::Put(of, _) => all.insert(of),
                Change::EraseAll(of) => all.remove(&of),
                Change::Erase(..) | Change::Expire(..) | Change::Replace(..) => false,
            };
        }
        Ok(all.into_iter().collect())
    }

    fn read(&self, after: u64, through: u64) -> Result<Batch, Error> {
        let content = self.content()?;
        let through = through.min(content.model.cursor).max(after);
        let wanted = content
            .records
            .iter()
            .filter(|it| (after + 1..=through).contains(&it.number));
        let records: Vec<Record> = wanted.take(PAGE).cloned().collect();
        Ok(Batch {
            after,
            through: records.get(PAGE - 1).map_or(through, |it| it.number),
            records,
        })
    }

    fn purge(&self) -> Result<bool, Error> {
        self.content().map(|_| false)
    }

    fn bytes(&self) -> Result<u64, Error> {
        Ok(0)
    }
}
