//! An open snapshot file. Closing a deleted one frees all of it, which takes about a second per
//! GiB, and its last owner may be a task of the serving thread. So another thread does that.

use std::fs::File;
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::consensus::trash::{Trash, in_background};

#[derive(Debug)]
pub(super) struct SnapshotFile {
    file: Option<File>,
    is_deleted: AtomicBool,
    is_damaged: AtomicBool,
}

impl SnapshotFile {
    pub(super) const fn new(file: File) -> Self {
        Self {
            file: Some(file),
            is_deleted: AtomicBool::new(false),
            is_damaged: AtomicBool::new(false),
        }
    }

    pub(super) fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    pub(super) fn set_damaged(&self) {
        self.is_damaged.store(true, Ordering::Relaxed);
    }

    /// No start of the node will read this file, even after a crash. So it may be truncated.
    pub(super) fn set_deleted(&self) {
        self.is_deleted.store(true, Ordering::Relaxed);
    }
}

impl Deref for SnapshotFile {
    type Target = File;

    fn deref(&self) -> &File {
        self.file.as_ref().expect("only `drop` takes the file")
    }
}

impl Drop for SnapshotFile {
    fn drop(&mut self) {
        if *self.is_deleted.get_mut()
            && let Some(file) = self.file.take()
        {
            in_background(move || {
                let mut trash = Trash::default();
                trash.put(file);
                trash.empty();
            });
        }
    }
}
