//! Measures an operation on the disk while it runs, since one that hangs never reports how long it took.

use std::fs::File;
use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// When the operation began that one thread is waiting for. The lock is never held during the operation.
#[derive(Debug, Default)]
pub(super) struct Underway(Mutex<Option<Instant>>);

/// The operation counts as under way until this is dropped.
#[must_use]
pub(super) struct Begun<'a>(&'a Underway);

impl Underway {
    /// An operation begins.
    pub(super) fn begin(&self) -> Begun<'_> {
        *self.lock() = Some(Instant::now());
        Begun(self)
    }

    /// For how long the present operation has run, if there is one.
    pub(super) fn age(&self) -> Option<Duration> {
        self.lock().map(|began| began.elapsed())
    }

    fn lock(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Begun<'_> {
    fn drop(&mut self) {
        *self.0.lock() = None;
    }
}

/// A file for a long operation. Each write that ends is progress, from which the age counts anew.
pub(super) struct Watched<'a> {
    pub(super) file: File,
    pub(super) begun: Begun<'a>,
}

impl Write for Watched<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes);
        *self.begun.0.lock() = Some(Instant::now());
        written
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}
