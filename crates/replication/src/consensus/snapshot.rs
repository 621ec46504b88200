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
//! The checksum of a later version must cover the version too. A file with another version and the
//! checksum of this one has a damaged version byte.
//!
//! Bounds: [`BUFFER_BYTES`] of memory to write or read one, however large it is.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use xmpp_base::security::identity::sync_parent;

use super::encoding::encode_value;
use super::files::{ReadThrottle, create_missing_dir, evict, is_lost, require_space};
use super::types::SnapshotMeta;
use super::underway::{Underway, Watched};
use super::wire_types::Wire as _;

mod checked;
mod data;
mod error;
mod file;

use checked::Checked;
pub use data::{Incoming, SnapshotData};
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

/// Keeps one snapshot in a directory. Every call blocks on the disk: not for an async task.
#[derive(Debug)]
pub struct SnapshotStore {
    dir: PathBuf,
    /// One save at a time: all use the same temporary name.
    saving: Mutex<()>,
    /// The snapshot that was saved or loaded last. Its file stays open.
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
    pub fn path(&self) -> PathBuf {
        self.dir.join("state.snapshot")
    }

    /// The snapshot, if there is one. This does not read the file.
    pub fn kept(&self) -> Option<(SnapshotMeta, SnapshotData)> {
        self.kept.lock().clone()
    }

    /// Bytes of the snapshot; 0 if there is none.
    pub fn len(&self) -> u64 {
        self.kept.lock().as_ref().map_or(0, |(_, data)| data.len())
    }

    /// Whether there is no snapshot.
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
        // A save that panicked left at most a file that the next one overwrites.
        let _one = self.saving.lock();
        self.write(meta, write).map_err(|source| {
            let path = self.unfinished();
            let _ = fs::remove_file(&path);
            StoreError::Io {
                action: "writing",
                path,
                source,
            }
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

        if let Some(newer) = self.kept()
            && newer.0.last_log_id > meta.last_log_id
        {
            return Ok(newer);
        }
        let begun = self.writing.begin();
        create_missing_dir(&self.dir)?;
        if self.is_damaged() {
            require_space(&self.dir, self.len())?;
        }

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
        let initial_crc = out.crc.clone().finalize();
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
            initial_crc,
            crc,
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
        let found = self.read(&ReadThrottle::default())?;
        self.kept.lock().clone_from(&found);
        Ok(found)
    }

    /// Fails unless the loaded snapshot covers the entries up to `purged`, which the log lacks.
    pub(super) fn require_covering(&self, purged: Option<u64>) -> Result<(), StoreError> {
        let last = self.kept().and_then(|(meta, _)| meta.last_log_id);
        if last.map(|it| it.index) < purged {
            return Err(StoreError::Missing { path: self.path() });
        }
        Ok(())
    }

    /// Whether a reader or [`Self::verify`] has found damage since the last save. This does not
    /// read the file.
    pub(super) fn is_damaged(&self) -> bool {
        let kept = self.kept.lock();
        kept.as_ref()
            .is_some_and(|(_, data)| data.file.is_damaged())
    }

    /// Marks the snapshot as damaged unless the next start would find it on the disk. Fails if the
    /// node's whole directory is gone, since nothing can be repaired then.
    pub(super) fn verify(&self, throttle: &ReadThrottle) -> io::Result<()> {
        create_missing_dir(&self.dir)?;
        let Some((_, kept)) = self.kept() else {
            return Ok(());
        };
        evict(&kept.file, None);

        let is_damaged = match self.read(throttle) {
            Ok(found) => found.is_none_or(|(_, found)| found.crc != kept.crc),
            Err(StoreError::Io { source, .. }) => is_lost(&source),
            Err(_) => true,
        };
        if is_damaged {
            // A save may have renamed its file meanwhile. Once it has ended, the mark is on the
            // replaced file, and has no effect.
            let _one = self.saving.lock();
            kept.file.set_damaged();
        }
        Ok(())
    }

    fn read(
        &self,
        throttle: &ReadThrottle,
    ) -> Result<Option<(SnapshotMeta, SnapshotData)>, StoreError> {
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

        let covered = SnapshotData {
            file: Arc::new(SnapshotFile::new(file)),
            at: CRC_END as u64,
            len: len - CRC_END as u64,
            initial_crc: 0,
            crc: u32::from_le_bytes([c0, c1, c2, c3]),
        };
        match covered.verify(throttle) {
            Ok(()) if version == VERSION => {}
            Err(error) if error.kind() != io::ErrorKind::InvalidData => return Err(failed(error)),
            Err(_) if version > VERSION => return Err(StoreError::Version { path, version }),
            Ok(()) | Err(_) => return Err(damaged()),
        }

        let at = HEADER_BYTES as u64 + u64::from(u32::from_le_bytes([l0, l1, l2, l3]));
        let len = len.checked_sub(at).ok_or_else(damaged)?;
        let mut prefix = vec![0; at as usize - CRC_END];
        let read = covered.file.read_exact_at(&mut prefix, covered.at);
        read.map_err(failed)?;
        let Ok((form, [])) = postcard::take_from_bytes(&prefix[HEADER_BYTES - CRC_END..]) else {
            return Err(damaged());
        };

        let meta = SnapshotMeta::of(form).ok_or_else(damaged)?;
        let data = SnapshotData {
            at,
            len,
            initial_crc: crc32fast::hash(&prefix),
            ..covered
        };
        Ok(Some((meta, data)))
    }

    /// A file for a snapshot that arrives in pieces.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn incoming(&self) -> io::Result<Incoming> {
        create_missing_dir(&self.dir)?;
        let path = self.dir.join("incoming.tmp");
        let file = SnapshotFile::new(create(&path)?);
        fs::remove_file(&path)?;
        file.set_deleted();
        Ok(Incoming {
            file,
            len: 0,
            crc: crc32fast::Hasher::new(),
        })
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
