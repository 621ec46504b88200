//! Finds the files that a message shares.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::slots::MAX_DURATION;
use super::{FileId, Keys};
use crate::tag::{Child, parsed};

/// The most files that one message or item keeps. Anybody can derive further ids from a real one.
const MAX_FILES: usize = 100;
const PATH: &str = "/upload";

impl Keys {
    /// The [linked files](Self::linked_files) of the message with this text, and those that only
    /// its XHTML names.
    pub fn files_of_message(self, text: &[u8]) -> BTreeSet<FileId> {
        let message = str::from_utf8(with_path(text)).ok().and_then(parsed);
        let Some(message) = message else {
            return BTreeSet::new();
        };

        let mut files = self.linked_files(&message);
        for html in message.children().filter(|it| it.name == "html") {
            files.extend(unquoted(html.whole).flat_map(|it| self.files_in(it)));
        }
        files.into_iter().take(MAX_FILES).collect()
    }

    /// The files of this cluster to which any other data links.
    pub(in crate::modules) fn files_of_item(self, data: &[u8]) -> BTreeSet<FileId> {
        let text = String::from_utf8_lossy(with_path(data));
        self.files_in(&text).take(MAX_FILES).collect()
    }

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
        let paths = text.split(PATH).skip(1);
        paths.filter_map(move |it| self.file(it.split('/').nth(1)?))
    }
}

impl FileId {
    /// Whether the slot of the file could still be open at this time.
    pub(in crate::modules) const fn is_new_at(self, time: u64) -> bool {
        time <= self.time.saturating_add(MAX_DURATION)
    }
}

/// The parts of XHTML that are outside its quotations.
fn unquoted(html: &str) -> impl Iterator<Item = &str> {
    let parts = html.split("</blockquote>");
    parts.filter_map(|it| it.split("<blockquote").next())
}

/// The data if it may have a link, and otherwise nothing. Most data need not be parsed.
fn with_path(data: &[u8]) -> &[u8] {
    static FINDER: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(PATH));
    FINDER.find(data).map_or(&[], |_| data)
}
