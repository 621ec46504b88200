//! Sorts pieces by owner, rank and time, in a temporary file that has no name. Equal ones keep
//! their order.
//!
//! It holds [`RUN_BYTES`] in memory while it is filled, and a small buffer for each run while it is
//! read.
//!
//! `extsort` gives its files names, so a crash would leave passwords on the disk. `ext-sort` pulls
//! from an iterator, whereas the readers here push what they find.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use crate::Error;
use crate::piece::Piece;

const RUN_BYTES: usize = if cfg!(test) { 2 << 10 } else { 32 << 20 };
/// A key ends with a zero, the rank and the time.
const KEY_END: usize = 10;

pub(crate) struct Sorter {
    file: File,
    runs: Vec<Range<u64>>,
    /// Keys and values of the next run, and where each key begins, where its value begins, and
    /// where that ends.
    bytes: Vec<u8>,
    entries: Vec<[usize; 3]>,
}

/// What was sorted.
pub(crate) struct Entry {
    pub(crate) owner: String,
    /// Microseconds since 1970, or 0.
    pub(crate) time: u64,
    pub(crate) piece: Piece,
}

impl Sorter {
    pub(crate) fn new() -> Result<Self, Error> {
        Ok(Self {
            file: tempfile::tempfile().map_err(failed)?,
            runs: Vec::new(),
            bytes: Vec::new(),
            entries: Vec::new(),
        })
    }

    pub(crate) fn push(&mut self, owner: &str, time: u64, piece: &Piece) -> Result<(), Error> {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(owner.as_bytes());
        self.bytes.extend_from_slice(&[0, piece.rank()]);
        self.bytes.extend_from_slice(&time.to_be_bytes());
        let value = self.bytes.len();
        serde_json::to_writer(&mut self.bytes, piece).map_err(|it| failed(it.into()))?;
        self.entries.push([start, value, self.bytes.len()]);
        if self.bytes.len() >= RUN_BYTES {
            self.write_run().map_err(failed)
        } else {
            Ok(())
        }
    }

    /// Must be called before [`Self::sorted`].
    pub(crate) fn finish(&mut self) -> Result<(), Error> {
        self.write_run().map_err(failed)?;
        (self.bytes, self.entries) = Default::default();
        Ok(())
    }

    fn write_run(&mut self) -> io::Result<()> {
        // A small source is written at once, and costs no disk its reserve.
        if self.bytes.len() > 1 << 20 {
            crate::scratch::require_space(self.bytes.len())?;
        }

        let bytes = &self.bytes;
        self.entries
            .sort_by_key(|[key, value, _]| &bytes[*key..*value]);
        let mut out = BufWriter::with_capacity(256 << 10, &self.file);
        for [key, value, end] in &self.entries {
            for part in [&bytes[*key..*value], &bytes[*value..*end]] {
                out.write_all(&(part.len() as u32).to_le_bytes())?;
                out.write_all(part)?;
            }
        }
        out.flush()?;
        let start = self.runs.last().map_or(0, |it| it.end);
        self.runs
            .push(start..start + (bytes.len() + 8 * self.entries.len()) as u64);
        self.bytes.clear();
        self.entries.clear();
        Ok(())
    }

    pub(crate) fn sorted(&self) -> Result<Sorted<'_>, Error> {
        let runs = self
            .runs
            .iter()
            .map(|it| BufReader::with_capacity(32 << 10, Run(&self.file, it.clone())));
        let mut sorted = Sorted {
            runs: runs.collect(),
            keys: BinaryHeap::new(),
        };
        (0..self.runs.len())
            .try_for_each(|run| sorted.advance(run))
            .map_err(failed)?;
        Ok(sorted)
    }
}

/// Merges the runs.
pub(crate) struct Sorted<'a> {
    runs: Vec<BufReader<Run<'a>>>,
    /// The next key of each run.
    keys: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
}

impl Sorted<'_> {
    pub(crate) fn next(&mut self) -> Result<Option<Entry>, Error> {
        let Some(Reverse((mut key, run))) = self.keys.pop() else {
            return Ok(None);
        };
        let value = self.part(run).map_err(failed)?;
        self.advance(run).map_err(failed)?;
        let time = key.last_chunk().map_or(0, |it| u64::from_be_bytes(*it));
        key.truncate(key.len().saturating_sub(KEY_END));
        let piece = serde_json::from_slice(&value).map_err(|it| failed(it.into()))?;
        Ok(Some(Entry {
            owner: crate::input::utf8(key)?,
            time,
            piece,
        }))
    }

    fn advance(&mut self, run: usize) -> io::Result<()> {
        if !self.runs[run].buffer().is_empty() || !self.runs[run].get_ref().1.is_empty() {
            let key = self.part(run)?;
            self.keys.push(Reverse((key, run)));
        }
        Ok(())
    }

    fn part(&mut self, run: usize) -> io::Result<Vec<u8>> {
        let mut length = [0; 4];
        self.runs[run].read_exact(&mut length)?;
        let mut part = vec![0; u32::from_le_bytes(length) as usize];
        self.runs[run].read_exact(&mut part)?;
        Ok(part)
    }
}

/// The rest of a run.
struct Run<'a>(&'a File, Range<u64>);

impl Read for Run<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let max = (self.1.end - self.1.start).min(out.len() as u64) as usize;
        let length = self.0.read_at(&mut out[..max], self.1.start)?;
        self.1.start += length as u64;
        Ok(length)
    }
}

pub(crate) fn failed(error: io::Error) -> Error {
    Error::from(format!(
        "{error}: set --temp-dir to a directory with as much free space as the size of the source, and 1 GiB more"
    ))
    .fatal()
    .at(format_args!(
        "a temporary file in {}",
        tempfile::env::temp_dir().display()
    ))
}
