//! Segment files: their names, creation, appending and syncing. This module does not know what
//! records mean.

use std::fs::{self, File, OpenOptions};
use std::hash::BuildHasher as _;
use std::io::{self, IoSlice, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use xmpp_base::system::RandomState;

use super::super::files::create_missing_dir;
use super::super::types::Entry;
use super::error::LogError;
use super::format::{Group, HEAD_BYTES, Head, SEAL};
use super::shared::GROUP_BYTES;
use super::state::State;

/// Slices handed to one `writev` at most: `IOV_MAX` of Linux.
const MAX_SLICES_AT_ONCE: usize = 1024;

/// Zeros are written ahead for so many groups. The group that needs them waits for all of them, and
/// a MiB takes milliseconds.
const GROUPS_AHEAD: u64 = 256;
/// No zeros are written for a group of this length.
const LARGE_GROUP_BYTES: u64 = 48 << 10;
/// Zeros are written page by page. Linux caches a file in pieces as large as the writes that made
/// them, and even the smallest group makes a whole piece dirty.
const PAGE_BYTES: u64 = 4096;
static ZEROS: [u8; PAGE_BYTES as usize] = [0; PAGE_BYTES as usize];

/// Path of segment `number`: twenty digits, so that names sort as numbers.
pub(super) fn path_of(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:020}.seg"))
}

/// The numbers of all segments in `dir`, ascending. Unfinished segments are deleted on the way.
pub(super) fn list(dir: &Path) -> Result<Vec<u64>, LogError> {
    list_with(dir, remove)
}

/// As [`list`], and calls `unnamed` with each segment that never got its name.
pub(super) fn list_with(
    dir: &Path,
    unnamed: fn(&Path) -> Result<(), LogError>,
) -> Result<Vec<u64>, LogError> {
    let mut numbers = Vec::new();
    for item in fs::read_dir(dir).map_err(LogError::io("listing", dir))? {
        let path = item.map_err(LogError::io("listing", dir))?.path();
        let number = path
            .file_stem()
            .and_then(|stem| stem.to_str()?.parse::<u64>().ok());
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("seg") => numbers.extend(number.filter(|&number| path == path_of(dir, number))),
            Some("tmp") if number.is_some() => unnamed(&path)?,
            _ => {}
        }
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// Deletes a segment, unless it is missing; [`sync_dir`] makes it durable.
pub(super) fn remove(path: &Path) -> Result<(), LogError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(LogError::io("deleting", path)),
    }
}

/// Makes creations, renames and deletions in `dir` durable.
pub(super) fn sync_dir(dir: &Path) -> Result<(), LogError> {
    let synced = File::open(dir).and_then(|dir| dir.sync_all());
    synced.map_err(LogError::io("syncing", dir))
}

/// A segment that is open for writing.
#[derive(Debug)]
pub(super) struct Segment {
    file: File,
    path: PathBuf,
    number: u64,
    salt: u32,
    len: u64,
    durable: u64,
    /// Length of the file: behind `len` it is zeros.
    allocated: u64,
    ahead: u64,
}

impl Segment {
    /// Creates segment `number` with the state that it begins with. It gets its name when that is
    /// durable, so every segment that exists was complete once.
    pub(super) fn create(
        dir: &Path,
        number: u64,
        previous_end: u64,
        state: &State,
        group: &mut Group,
    ) -> Result<Self, LogError> {
        Self::prepare(dir, number, previous_end, state, &[], group)?.publish(dir)
    }

    /// Writes and syncs a segment under a temporary name, which recovery ignores.
    pub(super) fn prepare(
        dir: &Path,
        number: u64,
        previous_end: u64,
        state: &State,
        entries: &[Entry],
        group: &mut Group,
    ) -> Result<Self, LogError> {
        create_missing_dir(dir).map_err(LogError::io("creating", dir))?;
        let path = path_of(dir, number);
        let unfinished = path.with_extension("tmp");
        let file = File::create(&unfinished).map_err(LogError::io("creating", &unfinished))?;
        // The hash of the number, with the random keys of this process. It is no secret, but cannot
        // be guessed.
        let salt = RandomState::default().hash_one(number) as u32;
        let mut segment = Self {
            file,
            path,
            number,
            salt,
            len: 0,
            durable: 0,
            allocated: 0,
            ahead: 0,
        };

        let head = Head {
            number,
            previous_end,
            salt,
        }
        .to_bytes();
        segment
            .file
            .write_all(&head)
            .map_err(LogError::io("writing", &unfinished))?;
        segment.len = HEAD_BYTES as u64;
        segment.begin(group);
        group.state(state);
        for entry in entries {
            if group.len() >= GROUP_BYTES {
                segment.append(group, 0)?;
                segment.begin(group);
            }
            group.entry(entry);
        }
        segment.append(group, 0)?;
        segment.sync()?;
        Ok(segment)
    }

    /// Gives a prepared segment its name, durably.
    pub(super) fn publish(self, dir: &Path) -> Result<Self, LogError> {
        let unfinished = self.path.with_extension("tmp");
        fs::rename(&unfinished, &self.path).map_err(LogError::io("renaming", &unfinished))?;
        sync_dir(dir)?;
        Ok(self)
    }

    /// Opens an existing segment of which `content` is good, drops the rest, and makes sure that
    /// everything is on disk.
    ///
    /// The bytes behind `durable` may be in the page cache only. After a sync that failed, the
    /// kernel takes them for written. So they are written once more, and this sync cannot skip
    /// them.
    pub(super) fn reopen(
        path: PathBuf,
        head: &Head,
        content: &[u8],
        durable: u64,
    ) -> Result<Self, LogError> {
        let opened = OpenOptions::new().write(true).open(&path);
        let mut file = opened.map_err(LogError::io("opening", &path))?;

        let len = content.len() as u64;
        let doubtful = durable.min(len);
        let written = file
            .set_len(len)
            .and_then(|()| file.seek(SeekFrom::Start(doubtful)))
            .and_then(|_| file.write_all(&content[doubtful as usize..]));
        written.map_err(LogError::io("writing", &path))?;

        let mut segment = Self {
            file,
            path,
            number: head.number,
            salt: head.salt,
            len,
            durable: 0,
            allocated: len,
            ahead: 0,
        };
        segment.sync()?;
        Ok(segment)
    }

    /// Writes zeros ahead of the content from now on, up to so many bytes at a time. Length and
    /// blocks of the file then stay as they are while groups are appended. A sync writes data
    /// alone, about half of the work.
    pub(super) fn write_ahead(&mut self, bytes: u64) {
        self.ahead = bytes;
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Bytes written, synced or not.
    pub(super) fn len(&self) -> u64 {
        self.len
    }

    /// Whether something written is not synced yet.
    pub(super) fn is_dirty(&self) -> bool {
        self.durable < self.len
    }

    /// Starts the group that comes next here.
    pub(super) fn begin(&self, group: &mut Group) {
        group.begin(self.salt, self.len, self.durable);
    }

    /// Completes `group`, which was begun here last, and writes it.
    pub(super) fn append(&mut self, group: &mut Group, flags: u32) -> Result<(), LogError> {
        group.finish(flags);
        let written = write_all_vectored(&mut self.file, &mut group.slices());
        written.map_err(LogError::io("writing", &self.path))?;
        self.len += group.len();
        // For a large group, writing it twice would cost more than the length of the file does.
        if self.allocated < self.len && group.len() < LARGE_GROUP_BYTES {
            let zeros = self.fill(group.len());
            zeros.map_err(LogError::io("writing", &self.path))?;
        }
        Ok(())
    }

    /// Writes zeros for further groups of about this length.
    fn fill(&mut self, group: u64) -> io::Result<()> {
        let end = self.len + self.ahead.min(group * GROUPS_AHEAD);
        self.allocated = self.len;
        while self.allocated < end {
            let piece = (end - self.allocated).min(PAGE_BYTES - self.allocated % PAGE_BYTES);
            self.file
                .write_all_at(&ZEROS[..piece as usize], self.allocated)?;
            self.allocated += piece;
        }
        Ok(())
    }

    /// Makes everything written durable.
    pub(super) fn sync(&mut self) -> Result<(), LogError> {
        self.file
            .sync_data()
            .map_err(LogError::io("syncing", &self.path))?;
        self.durable = self.len;
        Ok(())
    }

    /// Uses the disk as an append does, without making the log longer: writes a zero behind the
    /// last group, and syncs.
    pub(super) fn probe(&mut self) -> Result<(), LogError> {
        let written = self.file.write_all_at(&[0], self.len);
        written.map_err(LogError::io("writing", &self.path))?;
        self.sync()
    }

    /// Marks the segment, durably, as one that has a successor. Nothing can be appended any more.
    pub(super) fn seal(mut self, group: &mut Group) -> Result<(), LogError> {
        self.begin(group);
        self.append(group, SEAL)?;
        let cut = self.file.set_len(self.len);
        cut.map_err(LogError::io("cutting", &self.path))?;
        self.sync()
    }
}

fn write_all_vectored(file: &mut File, mut slices: &mut [IoSlice<'_>]) -> io::Result<()> {
    while !slices.is_empty() {
        let now = slices.len().min(MAX_SLICES_AT_ONCE);
        match file.write_vectored(&slices[..now]) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => IoSlice::advance_slices(&mut slices, written),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}
