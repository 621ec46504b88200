//! Reports the uploaded files of a removed message to [`references`], which decides whether they
//! go. The index would miss those of a message that was never archived.
//!
//! Below [`Level::REFERENCES`], each file is a pending retraction. The leader ends that without a
//! deletion, and the index later finds the file among those that were left behind.

use std::collections::BTreeSet;

use super::matching::{Author, Retraction};
use super::steps::{insert, take};
use super::versions::Candidate;
use super::{Pending, THIS};
use crate::jid::{BareJid, Jid};
use crate::modules::references::{self, Reason};
use crate::modules::store::{self, Collection};
use crate::modules::upload::{self, FileId, Head, Keys, uploads};
use crate::router::{ConfigureError, Effects, Level, Router};

/// The most files that are reported with one message.
pub(super) const MAX_FILES: usize = 32;

/// The keys for reading links; `None` if no files are deleted.
pub(super) fn keys(router: &Router) -> Option<Keys> {
    if router.level() < Level::COMPLETE_REMOVAL {
        return None;
    }
    uploads(router).keys()
}

/// The files that may belong to a message. Their uploader is checked later.
pub(super) fn of(level: Level, keys: Option<Keys>, candidate: &Candidate<'_>) -> Vec<FileId> {
    let linked = keys
        .iter()
        .flat_map(|it| it.linked_files(&candidate.message));
    linked
        .filter(|it| it.is_new_at(store::time_of_day_at(level, candidate.time)))
        .take(MAX_FILES)
        .collect()
}

/// Records the pending deletion of the files of a message that a user or a room had.
pub(super) fn add(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    retraction: &Retraction,
    sender: u64,
    files: Vec<FileId>,
) {
    for file in BTreeSet::from_iter(files).into_iter().take(MAX_FILES) {
        if cx.level() >= Level::REFERENCES {
            let occupant = match &retraction.author {
                Author::Occupant(_, id) => Some(id.clone()),
                Author::User(_) | Author::Nick(_) => None,
            };
            let reason = Reason::Removed(retraction.author.address(), occupant);
            references::add_task(cx, file, reason);
            continue;
        }

        let mut pending = Pending {
            sender,
            ..Pending::new(cx, owner, retraction, Collection::default())
        };
        let is_same =
            |it: &Pending| *it.file == Some(file) && it.retraction.author == retraction.author;
        if !cx.state(THIS).pending.values().any(is_same)
            && let Some(field) = pending.file.get_mut(cx.level())
        {
            *field = Some(file);
            insert(cx, pending);
        }
    }
}

pub(super) fn delete(
    cx: &mut Effects<'_>,
    number: u64,
    uploader: &Jid,
    head: &Head,
) -> Result<(), ConfigureError> {
    let pending = take(cx, number)?;
    let level = cx.level();
    if let Some(file) = *pending.file {
        upload::withdraw(cx, uploader.bare_str(), file, head);
        forget_file(cx, file);
        cx.change_state(THIS, |it| {
            it.deleted_files.get_mut(level).map(|it| *it += 1)
        });
        pending.scrub(cx);
        pending.report_file(cx, true);
    }
    Ok(())
}

/// Ends the pending deletions of a file that is gone, so that its bytes are given back only once.
pub(in crate::modules) fn forget_file(cx: &mut Effects<'_>, file: FileId) {
    let all = cx
        .state(THIS)
        .pending
        .iter()
        .filter(|(_, it)| *it.file == Some(file));
    for number in all.map(|(number, _)| *number).collect::<Vec<_>>() {
        cx.change_state(THIS, |it| it.pending.to_mut().remove(&number));
    }
}

/// The number of all files that were deleted with their messages.
pub(in crate::modules) fn deleted_files(router: &Router) -> u64 {
    *router.state(THIS).deleted_files
}
