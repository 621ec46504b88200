//! Finds the files that a message shares.

use std::collections::BTreeSet;

use super::slots::MAX_DURATION;
use super::{FileId, Keys};
use crate::tag::Child;

impl Keys {
    /// The files of this cluster to which a message links. A quoted link does not count.
    pub(in crate::modules) fn linked_files(self, message: &Child<'_>) -> BTreeSet<FileId> {
        let mut files = BTreeSet::new();
        for child in message.children() {
            match child.name {
                "body" => {
                    for line in child.text().lines().filter(|it| !it.starts_with('>')) {
                        files.extend(self.files_in(line));
                    }
                }
                // XHTML repeats the body with its quotations.
                "html" => {}
                _ => files.extend(self.files_in(child.whole)),
            }
        }
        files
    }

    /// The host is ignored, because the URL of the service can change.
    fn files_in(self, text: &str) -> impl Iterator<Item = FileId> {
        let paths = text.split("/upload").skip(1);
        paths.filter_map(move |it| self.file(it.split('/').nth(1)?))
    }
}

impl FileId {
    /// Whether the slot of the file could still be open at this time.
    pub(in crate::modules) const fn is_new_at(self, time: u64) -> bool {
        time <= self.time.saturating_add(MAX_DURATION)
    }
}
