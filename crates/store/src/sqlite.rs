//! The embedded store: one file of SQLite in WAL mode, with one connection that writes and a few
//! that read.
//!
//! - A page, an id and a time are all found through one index: see [`places`].
//! - Peers, words and the ids of imported messages are found through blocks: see [`indexing`].
//! - An erasure of many rows is noted as *pending*. Queries leave those rows out, and
//!   [`Database::purge`] deletes them.
//! - SQLite does not notice changed bytes within a value, so each row has a checksum. Nor does it
//!   notice missing rows, so [`excerpts`] and [`checking`] compare the rows with the indexes.
//! - Opening reads the schema and one row, whatever the size of the file.

mod bursts;
mod checking;
mod documents;
mod excerpts;
mod indexing;
mod places;
mod purging;
mod reading;
mod schema;
mod summaries;
#[cfg(test)]
mod tests;
mod writing;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use parking_lot::Mutex;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, ErrorCode, OpenFlags};
use xmpp_rules::rows::{Answer, Collection, Content, Query, Record, RowId};

pub use self::checking::{IndexCheck, IndexPosition, Lost};
use self::schema::{VERSION, is_latest, is_upgraded, version};
use crate::{Batch, Database, Error, Excerpt, Holes, MAX_QUERY_TIME};

/// The bits of a key that hold the number of a collection. Its content is above them, so that an
/// expiry visits only that content.
const NUMBER_BITS: u32 = 60;
/// How long the writer waits for readers, unless the WAL is too large.
const BUSY_TIMEOUT: Duration = Duration::from_millis(100);
/// Readers that overlap keep SQLite from beginning its WAL anew. From this size on, the writer
/// waits for them.
const WAL_BYTES: u64 = 64 << 20;
/// Connections for reading that stay open.
const MAX_IDLE_READERS: usize = 4;

/// See the module documentation.
#[derive(Debug)]
pub struct Sqlite {
    path: PathBuf,
    // Readers are closed first, since the last connection removes the WAL, and only the writer
    // may.
    readers: Mutex<Vec<Connection>>,
    writer: Mutex<Writer>,
    query_time: Duration,
}

#[derive(Debug)]
struct Writer {
    connection: Connection,
    /// Whether the WAL or the file may still have the text of a deleted row.
    has_remains: bool,
    /// Whether a collection may have been deleted since the last pass of [`Database::compact`]
    /// began.
    is_sparse: bool,
    /// The last row that the running pass has packed.
    packed: Option<i64>,
}

impl Sqlite {
    /// The name of the file in its directory. Two more files have this name, followed by `-wal` and
    /// `-shm`.
    pub const FILE: &str = "store.sqlite";

    /// Opens the store of a cluster in a directory that exists, and creates it if there is none.
    ///
    /// # Errors
    /// The file cannot be used, or it belongs to another cluster or a later release.
    pub fn open(directory: &Path, cluster: &str) -> Result<Self, Error> {
        let path = directory.join(Self::FILE);
        // SQLite would let everybody read a new file. It gives the WAL the mode of the file.
        match File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path)
        {
            Ok(_) => File::open(directory)?.sync_all()?,
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error.into()),
        }
        let mut connection = connect(&path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
        let version = version(&connection)?;
        if version > VERSION {
            return Err(Error::TooNew(version));
        }
        if version == 0 {
            connection.pragma_update(None, "auto_vacuum", "INCREMENTAL")?;
        }
        connection.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON; PRAGMA cache_size = -8192;
             PRAGMA journal_size_limit = 16777216;",
        )?;
        if version == 0 {
            let transaction = connection.transaction()?;
            schema::upgrade(&transaction, 1)?;
            transaction.execute("INSERT INTO store VALUES (?, 0)", [cluster])?;
            transaction.commit()?;
        }
        let owner: String =
            connection.query_row("SELECT cluster FROM store", [], |it| it.get(0))?;
        if owner != cluster {
            return Err(Error::Foreign(owner));
        }
        Ok(Self {
            path,
            readers: Mutex::default(),
            writer: Mutex::new(Writer {
                connection,
                has_remains: true,
                is_sparse: true,
                packed: None,
            }),
            query_time: MAX_QUERY_TIME,
        })
    }

    /// Replaces [`MAX_QUERY_TIME`], which is real time.
    pub const fn set_query_time(&mut self, time: Duration) {
        self.query_time = time;
    }

    /// Answers a query from the store in a directory without writing to it. Its node may be
    /// running.
    ///
    /// # Errors
    /// The file does not exist or cannot be read.
    pub fn query_directory(directory: &Path, query: &Query) -> Result<Answer, Error> {
        let path = directory.join(Self::FILE);
        let mut connection = connect(&path, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
        connection.execute_batch("BEGIN")?;
        reading::query(&mut connection, query, MAX_QUERY_TIME)
    }

    fn wal(&self) -> PathBuf {
        self.path.with_extension("sqlite-wal")
    }

    /// Reads in one transaction.
    fn reading<T>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let idle = self.readers.lock().pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => connect(&self.path, OpenFlags::SQLITE_OPEN_READ_ONLY)?,
        };
        connection.prepare_cached("BEGIN")?.execute([])?;
        let result = work(&mut connection)?;
        // An interrupted statement may have ended the transaction.
        if !connection.is_autocommit() {
            // After a statement has met damage, SQLite would refuse to commit.
            connection.prepare_cached("ROLLBACK")?.execute([])?;
        }
        let mut readers = self.readers.lock();
        if readers.len() < MAX_IDLE_READERS {
            readers.push(connection);
        }
        Ok(result)
    }
}

impl Database for Sqlite {
    fn cursor(&self) -> Result<u64, Error> {
        self.reading(|connection| cursor(connection))
    }

    fn write(&self, batch: &Batch) -> Result<u64, Error> {
        self.writer.lock().write(batch, false)
    }

    fn write_and_index(&self, batch: &Batch) -> Result<u64, Error> {
        let mut writer = self.writer.lock();
        match writer.write(batch, true) {
            // Damage to older rows must not stop new ones. `index` reports it.
            Err(Error::Damaged(_)) => writer.write(batch, false),
            result => result,
        }
    }

    fn erase_ahead(&self, erasures: &[Record]) -> Result<bool, Error> {
        self.writer.lock().erase_ahead(erasures).map(|()| true)
    }

    fn replace(&self, batch: &Batch) -> Result<(), Error> {
        self.writer.lock().replace(batch)
    }

    fn sync(&self) -> Result<u64, Error> {
        let writer = self.writer.lock();
        // SQLite syncs only around a checkpoint, which writes everything a second time. It has no
        // locks on the WAL, which closing this descriptor would release.
        let wal = File::open(self.wal())?;
        wal.sync_data()?;
        if wal.metadata()?.len() > WAL_BYTES {
            writer.truncate(2 * MAX_QUERY_TIME)?;
        }
        cursor(&writer.connection)
    }

    fn query(&self, query: &Query) -> Result<Answer, Error> {
        self.reading(|connection| reading::query(connection, query, self.query_time))
    }

    fn query_with(&self, unwritten: &Batch, query: &Query) -> Result<Answer, Error> {
        self.writer
            .lock()
            .preview(unwritten, |it| reading::query(it, query, self.query_time))
    }

    fn collections(&self) -> Result<Vec<Collection>, Error> {
        self.reading(|connection| reading::collections(connection))
    }

    fn read(&self, after: u64, through: u64) -> Result<Batch, Error> {
        let (excerpt, faults) = self.inspect(after, through)?;
        faults.into_iter().next().map_or(Ok(excerpt.batch), Err)
    }

    fn inspect(&self, after: u64, through: u64) -> Result<(Excerpt, Vec<Error>), Error> {
        self.reading(|connection| excerpts::read(connection, after, through))
    }

    fn obsolete(&self, records: &[Record]) -> Result<BTreeSet<u64>, Error> {
        self.reading(|connection| excerpts::obsolete(connection, records))
    }

    fn check(&self, progress: IndexCheck) -> Result<Option<IndexCheck>, Error> {
        self.reading(|connection| checking::step(connection, progress))
    }

    fn lost(&self, holes: &Holes, after: IndexPosition) -> Result<Lost, Error> {
        self.reading(|connection| checking::lost(connection, holes, after, self.query_time / 4))
    }

    fn purge(&self) -> Result<bool, Error> {
        self.writer.lock().purge()
    }

    fn compact(&self, may_begin: bool) -> Result<bool, Error> {
        self.writer.lock().compact(may_begin)
    }

    fn index(&self) -> Result<bool, Error> {
        self.writer.lock().index()
    }

    fn upgrade(&self) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        let transaction = writer.connection.transaction()?;
        schema::upgrade(&transaction, VERSION)?;
        Ok(transaction.commit()?)
    }

    fn bytes(&self) -> Result<u64, Error> {
        let wal = fs::metadata(self.wal()).map_or(0, |it| it.len());
        Ok(fs::metadata(&self.path)?.len() + wal)
    }
}

fn connect(path: &Path, access: OpenFlags) -> Result<Connection, Error> {
    let connection = Connection::open_with_flags(path, access | OpenFlags::SQLITE_OPEN_NO_MUTEX)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(64);
    // SQLite would otherwise compile a cached statement again for some values of its parameters.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    // A temporary file would have texts outside of the directory.
    connection.pragma_update(None, "temp_store", "MEMORY")?;
    Ok(connection)
}

fn cursor(connection: &Connection) -> Result<u64, Error> {
    let mut statement = connection.prepare_cached("SELECT cursor FROM store")?;
    Ok(statement
        .query_row([], |it| it.get::<_, i64>(0))?
        .cast_unsigned())
}

/// A number or a time, as SQLite compares them. Real ones are far below the bound.
fn signed(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// A tag as a signed number, in the same order.
const fn tag_key(tag: u64) -> i64 {
    tag.cast_signed() ^ i64::MIN
}

const fn tag_of(key: i64) -> u64 {
    (key ^ i64::MIN).cast_unsigned()
}

/// The lowest key of the collections of a content.
const fn content_key(content: Content) -> i64 {
    let code: i64 = match content {
        Content::Messages => 0,
        Content::Items => 1,
        Content::Files => 2,
        Content::Events => 3,
        Content::References => 4,
    };
    code << NUMBER_BITS
}

const fn key(collection: Collection) -> i64 {
    content_key(collection.content) | (collection.number.cast_signed() & ((1 << NUMBER_BITS) - 1))
}

const fn is_archive(key: i64) -> bool {
    key >> NUMBER_BITS << NUMBER_BITS == content_key(Content::Messages)
}

fn collection_of(key: i64) -> Result<Collection, Error> {
    let number = key & ((1 << NUMBER_BITS) - 1);
    let content = [
        Content::Messages,
        Content::Items,
        Content::Files,
        Content::Events,
        Content::References,
    ]
    .into_iter()
    .find(|it| content_key(*it) == key - number)
    .ok_or_else(|| Error::Damaged(format!("{key} is not a valid collection")))?;
    Ok(Collection {
        content,
        number: number.cast_unsigned(),
    })
}

fn checksum(key: i64, id: RowId, peer: &str, data: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    for part in [
        &key.to_le_bytes(),
        &id.time.to_le_bytes(),
        &id.tag.to_le_bytes(),
        peer.as_bytes(),
        data,
    ] {
        hasher.update(part);
    }
    hasher.finalize()
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::Error::{
            FromSqlConversionFailure, IntegralValueOutOfRange, InvalidColumnType,
            QueryReturnedNoRows, SqlInputError, Utf8Error,
        };
        let is_unexpected = matches!(
            error,
            FromSqlConversionFailure(..)
                | IntegralValueOutOfRange(..)
                | InvalidColumnType(..)
                | QueryReturnedNoRows
                | SqlInputError { .. }
                | Utf8Error(..)
        );
        match error.sqlite_error_code() {
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => {
                Self::Damaged(error.to_string())
            }
            // The statements are fixed, so only a changed schema or changed values cause these.
            Some(ErrorCode::Unknown | ErrorCode::ConstraintViolation | ErrorCode::TooBig) => {
                Self::Damaged(error.to_string())
            }
            Some(ErrorCode::DiskFull) => Self::Full(error.to_string()),
            None if is_unexpected => Self::Damaged(error.to_string()),
            _ => Self::Failed(error.to_string()),
        }
    }
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Self::Full(error.to_string()),
            _ => Self::Failed(error.to_string()),
        }
    }
}
