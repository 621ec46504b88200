//! Measures an operation on the disk while it runs, since one that hangs never reports how long it took.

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
