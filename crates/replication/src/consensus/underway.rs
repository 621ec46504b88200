//! Measures an operation on the disk while it runs, since one that hangs never reports how long it
//! took.

use std::fs::File;
use std::io::{self, Write};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The log's syncs can wait for all unsynced data of the file system, so a long write leaves no
/// more than this.
const SYNC_BYTES: usize = 4 << 20;

/// When the operation began that one thread is waiting for. The lock is never held during the
/// operation.
#[derive(Debug, Default)]
pub(super) struct Underway {
    since: Mutex<Option<Instant>>,
    /// How long the last operation took.
    took: Mutex<Duration>,
}

/// The operation counts as under way until this is dropped.
#[must_use]
pub(super) struct Begun<'a> {
    underway: &'a Underway,
}

impl Underway {
    /// An operation begins.
    pub(super) fn begin(&self) -> Begun<'_> {
        *self.since.lock() = Some(Instant::now());
        Begun { underway: self }
    }

    /// For how long the present operation has run, if there is one.
    pub(super) fn age(&self) -> Option<Duration> {
        self.since.lock().map(|began| began.elapsed())
    }

    /// How long the last operation took, or the present one if it has already run for longer.
    pub(super) fn duration(&self) -> Duration {
        let took = *self.took.lock();
        took.max(self.age().unwrap_or_default())
    }
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        let began = self.underway.since.lock().take();
        *self.underway.took.lock() = began.map_or(Duration::ZERO, |it| it.elapsed());
    }
}

/// A file for a long operation. Each write that ends is progress, from which the age counts anew.
pub(super) struct Watched<'a> {
    pub(super) file: File,
    pub(super) begun: Begun<'a>,
    unsynced: usize,
}

impl<'a> Watched<'a> {
    pub(super) const fn new(file: File, begun: Begun<'a>) -> Self {
        Self {
            file,
            begun,
            unsynced: 0,
        }
    }
}

impl Write for Watched<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.unsynced >= SYNC_BYTES {
            self.file.sync_data()?;
            self.unsynced = 0;
        }
        let written = self
            .file
            .write(&bytes[..bytes.len().min(SYNC_BYTES - self.unsynced)])?;
        self.unsynced += written;
        *self.begun.underway.since.lock() = Some(Instant::now());
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_write_is_synced_in_parts() -> io::Result<()> {
        let underway = Underway::default();
        let mut out = Watched::new(tempfile::tempfile()?, underway.begin());
        out.write_all(&vec![1; SYNC_BYTES + 5])?;
        assert_eq!(out.unsynced, 5);
        assert_eq!(out.file.metadata()?.len(), SYNC_BYTES as u64 + 5);
        Ok(())
    }
}
