//! The database of a simulated node: real SQLite, with faults.
//!
//! It works on a private copy of its file, which stands for the page cache, and which each sync
//! writes back. So a node that is killed loses what it has not synced.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tempfile::TempDir;
use xmpp_base::security::identity::STORE;
use xmpp_core::modules::store::{Answer, Collection, Query, Record};
use xmpp_store::{Batch, Database, Error, Excerpt, Holes, IndexCheck, IndexPosition, Lost, Sqlite};

use super::here;

/// Few records, so that a copy has many batches.
const BATCH: usize = 32;
/// The bytes of a page of SQLite.
pub(super) const PAGE: usize = 4096;

thread_local! {
    /// The database that has last opened each file.
    static OPEN: RefCell<BTreeMap<PathBuf, Weak<Simulated>>> = RefCell::default();
}

/// Until when a store has each of its faults.
#[derive(Clone, Copy, Default)]
pub(super) struct StoreFaults {
    pub(super) stalls: u64,
    pub(super) is_full: u64,
    pub(super) fails: u64,
}

struct Simulated {
    database: Mutex<Result<Sqlite, Error>>,
    cache: TempDir,
    file: PathBuf,
}

/// Opens the store of the running node in this directory.
pub(crate) fn open(dir: &Path) -> Result<Arc<dyn Database>, Error> {
    let file = dir.join(Sqlite::FILE);
    let is_store = |name: &OsStr| name == STORE || name.to_string_lossy().starts_with("kept-");
    let store = dir
        .ancestors()
        .find(|it| it.file_name().is_some_and(is_store));
    let world = store.and_then(|it| it.ancestors().nth(2));
    let cache = tempfile::tempdir_in(world.expect("the store is on a host"))?;
    if file.exists() {
        fs::copy(&file, cache.path().join(Sqlite::FILE))?;
    }

    let simulated = Arc::new(Simulated {
        database: Mutex::new(Ok(connect(cache.path())?)),
        cache,
        file: file.clone(),
    });
    OPEN.with_borrow_mut(|it| it.insert(file, Arc::downgrade(&simulated)));
    Ok(simulated)
}

/// How long the next call of the running node's store takes.
pub(crate) fn delay() -> Duration {
    here(|here| {
        Duration::from_millis(here.store.stalls.saturating_sub(here.now) + here.random.u64(1..=5))
    })
}

/// Flips a bit or zeroes a page in the store of a host. Returns false if it has none.
pub(super) fn damage(host_dir: &Path, random: &mut fastrand::Rng) -> bool {
    let seed = random.u64(..);
    edit(host_dir, |bytes| {
        let mut random = fastrand::Rng::with_seed(seed);
        let start = random.usize(..bytes.len() / PAGE) * PAGE;
        if random.u8(..3) == 0 {
            bytes[start..start + PAGE].fill(0);
            return;
        }

        // With another version, the file seems to be of a later release, and no node touches it.
        let is_version = |at: usize| matches!(at, 18 | 60..64);
        let used = (start..start + PAGE).filter(|at| bytes[*at] != 0 && !is_version(*at));
        let at = random.choice(used.collect::<Vec<_>>()).unwrap_or(start);
        bytes[at] ^= 1 << random.u8(..8);
    })
}

/// Changes the store of a host, whose node may be running. Returns false if it has none.
pub(super) fn edit(host_dir: &Path, change: impl Fn(&mut [u8])) -> bool {
    let file = host_dir.join(STORE).join(Sqlite::FILE);
    let edit = |path: &Path| {
        fs::read(path).is_ok_and(|mut bytes| {
            change(&mut bytes);
            fs::write(path, bytes).is_ok()
        })
    };

    let exists = edit(&file);
    if exists && let Some(open) = OPEN.with_borrow(|it| it.get(&file)?.upgrade()) {
        open.while_closed(edit);
    }
    exists
}

fn connect(dir: &Path) -> Result<Sqlite, Error> {
    let mut database = Sqlite::open(dir, "simulated")?;
    database.set_query_time(Duration::from_secs(86_400));
    Ok(database)
}

impl Simulated {
    fn call<T>(&self, work: impl FnOnce(&Sqlite) -> Result<T, Error>) -> Result<T, Error> {
        if here(|here| here.now < here.store.fails) {
            return Err(Error::Failed("a simulated error".to_owned()));
        }
        work(self.database.lock().as_ref().map_err(Error::clone)?)
    }

    /// Gives `work` the private file. Closing the database moves its WAL into that.
    fn while_closed<T>(&self, work: impl FnOnce(&Path) -> T) -> T {
        let mut database = self.database.lock();
        *database = Err(Error::Failed("closed".to_owned()));
        let result = work(&self.cache.path().join(Sqlite::FILE));
        *database = connect(self.cache.path());
        result
    }
}

impl Database for Simulated {
    fn cursor(&self) -> Result<u64, Error> {
        self.call(Sqlite::cursor)
    }

    fn write(&self, batch: &Batch) -> Result<u64, Error> {
        if here(|here| here.now < here.store.is_full) {
            return Err(Error::Full("a simulated disk".to_owned()));
        }
        self.call(|it| it.write(batch))
    }

    fn erase_ahead(&self, erasures: &[Record]) -> Result<bool, Error> {
        self.call(|it| it.erase_ahead(erasures))
    }

    fn replace(&self, batch: &Batch) -> Result<(), Error> {
        self.call(|it| it.replace(batch))
    }

    fn sync(&self) -> Result<u64, Error> {
        let cursor = self.cursor()?;
        self.while_closed(|it| fs::copy(it, &self.file))?;
        Ok(cursor)
    }

    fn query(&self, query: &Query) -> Result<Answer, Error> {
        self.call(|it| it.query(query))
    }

    fn query_with(&self, unwritten: &Batch, query: &Query) -> Result<Answer, Error> {
        self.call(|it| it.query_with(unwritten, query))
    }

    fn collections(&self) -> Result<Vec<Collection>, Error> {
        self.call(Sqlite::collections)
    }

    fn read(&self, after: u64, through: u64) -> Result<Batch, Error> {
        self.call(|it| it.read(after, through))
    }

    fn inspect(&self, after: u64, through: u64) -> Result<(Excerpt, Vec<Error>), Error> {
        let all = self.call(|it| it.inspect(after, through))?;
        match all.0.batch.records.get(BATCH - 1) {
            Some(last) => self.call(|it| it.inspect(after, last.number)),
            None => Ok(all),
        }
    }

    fn obsolete(&self, records: &[Record]) -> Result<BTreeSet<u64>, Error> {
        self.call(|it| it.obsolete(records))
    }

    fn check(&self, progress: IndexCheck) -> Result<Option<IndexCheck>, Error> {
        self.call(|it| it.check(progress))
    }

    fn lost(&self, holes: &Holes, after: IndexPosition) -> Result<Lost, Error> {
        self.call(|it| it.lost(holes, after))
    }

    fn purge(&self) -> Result<bool, Error> {
        self.call(Sqlite::purge)
    }

    fn index(&self) -> Result<bool, Error> {
        self.call(Sqlite::index)
    }

    fn upgrade(&self) -> Result<(), Error> {
        self.call(Sqlite::upgrade)
    }

    fn bytes(&self) -> Result<u64, Error> {
        Ok(0)
    }
}
