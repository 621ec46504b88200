//! The file with the snapshot of the state. There is one, and it is always complete.
//!
//! ```text
//! "xmppsnap" | version u8 | crc u32 | length of the meta u32 | meta (postcard) | data
//! ```
//! Integers are little-endian; the checksum covers everything behind it. A new snapshot is written
//! beside the old one, synced and renamed over it, so a crash leaves one of the two. A damaged
//! snapshot is an error and never taken for a missing one, since the log entries that it replaced
//! may be purged.
//!
//! Bounds: [`BUFFER_BYTES`] of memory to write or read one, however large it is.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use xmpp_base::security::identity::sync_parent;

use super::encoding::encode_value;
use super::types::SnapshotMeta;
use super::underway::{Underway, Watched};
use super::wire_types::Wire as _;

mod checked;
mod error;
mod file;

use checked::{Checked, checksum};
pub use error::StoreError;
use file::SnapshotFile;

const MAGIC: [u8; 8] = *b"xmppsnap";
/// Version of the layout above.
const VERSION: u8 = 1;
/// Magic, version, checksum.
const CRC_END: usize = 13;
/// All of that and the length of the meta.
const HEADER_BYTES: usize = 17;
/// Memory for writing or reading a snapshot.
const BUFFER_BYTES: usize = 64 * 1024;

/// The data of a snapshot: a part of an open file, which stays readable when a newer one takes its
/// name. Every call blocks on the disk.
#[derive(Debug, Clone)]
pub struct SnapshotData {
    file: Arc<SnapshotFile>,
    at: u64,
    len: u64,
}

impl SnapshotData {
    /// Bytes.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "it never is")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// At most `bytes` from `offset` on, fewer only at the end.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn piece(&self, offset: u64, bytes: usize) -> io::Result<Bytes> {
        let left = self.len.saturating_sub(offset);
        let mut piece = vec![0; usize::try_from(left).map_or(bytes, |left| left.min(bytes))];
        self.file.read_exact_at(&mut piece, self.at + offset)?;
        Ok(piece.into())
    }

    /// All of it, from the beginning.
    #[must_use]
    pub fn reader(&self) -> impl Read + use<> {
        BufReader::with_capacity(
            BUFFER_BYTES,
            Cursor {
                data: self.clone(),
                position: 0,
            },
        )
    }
}

/// Reads a [`SnapshotData`] by a position of its own.
struct Cursor {
    data: SnapshotData,
    position: u64,
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let left = self.data.len - self.position;
        let bytes = usize::try_from(left).map_or(buffer.len(), |left| left.min(buffer.len()));
        let at = self.data.at + self.position;
        let read = self.data.file.read_at(&mut buffer[..bytes], at)?;
        self.position += read as u64;
        Ok(read)
    }
}

/// A snapshot that arrives in pieces. Its file has no name, so it disappears with this value.
#[derive(Debug)]
pub struct Incoming {
    file: SnapshotFile,
    len: u64,
}

impl Incoming {
    /// Adds the next piece.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<()> {
        self.file.write_all_at(piece, self.len)?;
        self.len += piece.len() as u64;
        Ok(())
    }

    /// Bytes so far.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "nobody asks")]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// The complete snapshot.
    #[must_use]
    pub fn finish(self) -> SnapshotData {
        SnapshotData {
            file: Arc::new(self.file),
            at: 0,
            len: self.len,
        }
    }
}

/// Keeps one snapshot in a directory. Every call blocks on the disk: not for an async task.
#[derive(Debug)]
pub struct SnapshotStore {
    dir: PathBuf,
    /// One save at a time: all use the same temporary name.
    saving: Mutex<()>,
    /// The snapshot that was saved or loaded last. Its file stays open: it was checked once, and
    /// is sent as often as needed.
    kept: Mutex<Option<(SnapshotMeta, SnapshotData)>>,
    /// The save that is under way.
    pub(super) writing: Underway,
    /// The write of a piece that has arrived.
    pub(super) receiving: Underway,
}

impl SnapshotStore {
    /// The store in `dir`, without a change to that directory, which a running node may use.
    pub(super) fn at(dir: &Path) -> Self {
        Self {
            dir: dir.to_path_buf(),
            saving: Mutex::new(()),
            kept: Mutex::new(None),
            writing: Underway::default(),
            receiving: Underway::default(),
        }
    }

    /// Opens the store in `dir`, creating it if need be, and deletes what an interrupted save left.
    ///
    /// # Errors
    /// [`StoreError::Io`].
    pub fn open(dir: &Path) -> Result<Self, StoreError> {
        let store = Self::at(dir);
        let failed = |action| {
            move |source| StoreError::Io {
                action,
                path: dir.to_path_buf(),
                source,
            }
        };
        fs::create_dir_all(dir)
            .and_then(|()| sync_parent(dir))
            .map_err(failed("creating"))?;
        match fs::remove_file(store.unfinished()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(failed("deleting the unfinished snapshot in")(error));
            }
            Ok(()) | Err(_) => {}
        }
        Ok(store)
    }

    /// The path of the snapshot.
    #[must_use]
    pub fn path(&self) -> PathBuf {
        self.dir.join("state.snapshot")
    }

    /// The snapshot, if there is one. This does not read the file.
    #[must_use]
    pub fn kept(&self) -> Option<(SnapshotMeta, SnapshotData)> {
        self.kept.lock().clone()
    }

    /// Bytes of the snapshot; 0 if there is none.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.kept.lock().as_ref().map_or(0, |(_, data)| data.len())
    }

    /// Whether there is no snapshot.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.kept.lock().is_none()
    }

    /// Replaces the snapshot by the one that `write` writes, and returns it. It is durable then;
    /// until then the old one stays. If a newer one has come from another node meanwhile, that
    /// one stays and is returned: the log entries that it replaced may be gone.
    ///
    /// # Errors
    /// [`StoreError::Io`]; the old snapshot is still there then, unless the sync of the directory
    /// failed: then it is one of the two.
    pub fn save(
        &self,
        meta: &SnapshotMeta,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(SnapshotMeta, SnapshotData), StoreError> {
        self.write(meta, write).map_err(|source| StoreError::Io {
            action: "writing",
            path: self.unfinished(),
            source,
        })
    }

    fn write(
        &self,
        meta: &SnapshotMeta,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> io::Result<(SnapshotMeta, SnapshotData)> {
        let mut encoded = Vec::with_capacity(256);
        encode_value(&meta.form(), &mut encoded);
        let meta_len = u32::try_from(encoded.len()).map_err(|_| {
            io::Error::new(
                io::ErrorKind::InvalidInput,
                "the member list is too large for a snapshot",
            )
        })?;

        // A save that panicked left at most a file that the next one overwrites.
        let _one = self.saving.lock();
        if let Some(newer) = self.kept()
            && newer.0.last_log_id > meta.last_log_id
        {
            return Ok(newer);
        }
        let begun = self.writing.begin();
        let file = create(&self.unfinished())?;
        let mut out = Checked {
            out: BufWriter::with_capacity(BUFFER_BYTES, Watched::new(file, begun)),
            crc: crc32fast::Hasher::new(),
            len: 0,
        };
        // The file is no valid snapshot until the checksum replaces these zeros.
        out.out.write_all(&[0; CRC_END])?;
        out.write_all(&meta_len.to_le_bytes())?;
        out.write_all(&encoded)?;
        let before = out.len;
        write(&mut out)?;
        let len = out.len - before;
        let crc = out.crc.finalize();
        let Watched {
            file,
            begun: _syncs,
            ..
        } = out
            .out
            .into_inner()
            .map_err(io::IntoInnerError::into_error)?;
        let mut start = [0; CRC_END];
        start[..MAGIC.len()].copy_from_slice(&MAGIC);
        start[MAGIC.len()] = VERSION;
        start[MAGIC.len() + 1..].copy_from_slice(&crc.to_le_bytes());
        file.write_all_at(&start, 0)?;
        file.sync_all()?;
        fs::rename(self.unfinished(), self.path())?;
        File::open(&self.dir)?.sync_all()?;
        let data = SnapshotData {
            file: Arc::new(SnapshotFile::new(file)),
            at: CRC_END as u64 + before,
            len,
        };
        let replaced = self.kept.lock().replace((meta.clone(), data.clone()));
        if let Some((_, replaced)) = replaced {
            replaced.file.set_deleted();
        }
        Ok((meta.clone(), data))
    }

    /// Opens the snapshot, if there is one, and checks every byte of it.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if a single bit is not as it was written, [`StoreError::Version`]
    /// after a downgrade, [`StoreError::Io`].
    pub fn load(&self) -> Result<Option<(SnapshotMeta, SnapshotData)>, StoreError> {
        let path = self.path();
        let failed = |source| StoreError::Io {
            action: "reading",
            path: path.clone(),
            source,
        };
        // Only a writable file can be freed in steps once it is replaced.
        let writable = OpenOptions::new().read(true).write(true).open(&path);
        let file = match writable.or_else(|_| File::open(&path)) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(failed(source)),
        };

        let damaged = || StoreError::Damaged { path: path.clone() };
        let len = file.metadata().map_err(failed)?.len();
        if len < HEADER_BYTES as u64 {
            return Err(damaged());
        }
        let mut header = [0; HEADER_BYTES];
        file.read_exact_at(&mut header, 0).map_err(failed)?;
        let [magic @ .., version, c0, c1, c2, c3, l0, l1, l2, l3] = header;
        if magic != MAGIC {
            return Err(damaged());
        }
        if version > VERSION {
            return Err(StoreError::Version { path, version });
        }
        if version != VERSION {
            return Err(damaged());
        }

        let file = Arc::new(SnapshotFile::new(file));
        let part = |at: u64| SnapshotData {
            file: Arc::clone(&file),
            at,
            len: len - at,
        };
        let crc = checksum(part(CRC_END as u64).reader()).map_err(failed)?;
        let data_at = HEADER_BYTES as u64 + u64::from(u32::from_le_bytes([l0, l1, l2, l3]));
        if crc != u32::from_le_bytes([c0, c1, c2, c3]) || data_at > len {
            return Err(damaged());
        }

        let meta_len = data_at as usize - HEADER_BYTES;
        let meta = part(HEADER_BYTES as u64)
            .piece(0, meta_len)
            .map_err(failed)?;
        match postcard::take_from_bytes(&meta) {
            Ok((form, [])) => {
                let meta = SnapshotMeta::of(form).ok_or_else(damaged)?;
                let whole = Some((meta, part(data_at)));
                *self.kept.lock() = whole.clone();
                Ok(whole)
            }
            Ok(_) | Err(_) => Err(damaged()),
        }
    }

    /// A file for a snapshot that arrives in pieces.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn incoming(&self) -> io::Result<Incoming> {
        let path = self.dir.join("incoming.tmp");
        let file = SnapshotFile::new(create(&path)?);
        fs::remove_file(&path)?;
        file.set_deleted();
        Ok(Incoming { file, len: 0 })
    }

    fn unfinished(&self) -> PathBuf {
        self.dir.join("state.tmp")
    }
}

fn create(path: &Path) -> io::Result<File> {
    OpenOptions::new()
        .create(true)
        .truncate(true)
        .read(true)
        .write(true)
        .open(path)
}

#[cfg(test)]
mod tests;
