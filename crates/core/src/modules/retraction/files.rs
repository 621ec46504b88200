//! Deletes the uploaded files of a removed message.
//!
//! Anybody can write a link, so a file belongs to a message only if the author has uploaded it, and
//! shortly before. It stays while another message of the author links to it, in the same archive,
//! in the author's own, or in a room of which the author is an occupant or a member. Nobody has
//! asked for this very file to go if a room is cleared or its messages expire. Then anybody's link
//! keeps it, and other rooms are searched too.
//! The files of a bridge stay, because a bridge uploads for many people.

use std::collections::BTreeSet;

use super::matching::{Author, Retraction};
use super::steps::{insert, take};
use super::versions::Candidate;
use super::{Command, Pending, THIS};
use crate::jid::{BareJid, Jid};
use crate::modules::store::{self, Collection, Page, Query, Row};
use crate::modules::upload::{self, FileId, Head, Keys, uploads};
use crate::modules::{archive, muc};
use crate::router::{ConfigureError, Effects, Level, Router};
use crate::tag::parsed;

/// The most files that are deleted with one message.
pub(super) const MAX_FILES: usize = 32;
/// The most rooms that are searched for other links.
const MAX_ROOMS: usize = 256;

/// Reads the head of a file, and then looks for messages that still link to it.
pub(super) struct FileSearch {
    file: FileId,
    keys: Keys,
    uploader: Jid,
    /// The uploader as rooms and recipients know it.
    authors: Vec<Author>,
    /// The user or the room that had the message.
    owner: Jid,
    /// Whether the links of other senders keep the file too.
    counts_others: bool,
    head: Option<Head>,
    /// The last one is the next.
    queries: Vec<Query>,
}

impl FileSearch {
    /// `None` if the author has not uploaded the file, or has too many rooms to search.
    pub(super) fn new(router: &Router, pending: &Pending, file: FileId) -> Option<Self> {
        let keys = keys(router)?;
        let uploader = uploader(router, &pending.retraction.author, file)?;

        let rooms = rooms_of(router, uploader.entity()?);
        if rooms.len() > MAX_ROOMS {
            return None;
        }

        let occupants = rooms
            .iter()
            .filter_map(|it| occupant(router, it.entity()?, &uploader));
        let authors = occupants
            .chain([pending.retraction.author.clone()])
            .collect();

        let archive_of = |owner| archive::transfer::collection(router, owner);
        let owners = rooms.iter().chain([&pending.owner, &uploader]);
        let mut archives = BTreeSet::from_iter(owners.filter_map(|it| archive_of(it.entity()?)));
        let counts_others = pending.is_of_sweep();
        if counts_others {
            let others = router.rooms_after("").filter_map(|(it, _)| archive_of(it));
            archives.extend(others.take(MAX_ROOMS));
        }

        let links = archives.into_iter().map(|it| Query {
            times: file.time..=u64::MAX,
            words: vec![keys.segment(file)],
            ..Query::of(it)
        });
        let queries = links.chain([file.head_query()]).collect();
        Some(Self {
            file,
            keys,
            uploader,
            authors,
            owner: pending.owner.clone(),
            counts_others,
            head: None,
            queries,
        })
    }

    pub(super) fn query(&self) -> Option<&Query> {
        self.queries.last()
    }

    pub(super) fn read(&mut self, page: &Page) {
        if self.queries.pop() == Some(self.file.head_query()) {
            self.head = page.rows.first().and_then(|it| self.file.head(it));
        } else if !page.is_complete || page.rows.iter().any(|it| self.still_shares(it)) {
            self.head = None;
        }

        if self.head.is_none() {
            self.queries.clear();
        }
    }

    /// `None` if the file stays, or is gone already.
    pub(super) fn finish(self, number: u64) -> Option<Command> {
        // The name would stay in the log.
        let head = Head {
            name: String::new(),
            ..self.head?
        };
        Some(Command::DeleteFile(number, self.uploader, head))
    }

    fn still_shares(&self, row: &Row) -> bool {
        let Some(message) = str::from_utf8(&row.data.0).ok().and_then(parsed) else {
            return false;
        };

        // An administrator deletes in one archive, so the sender may still have the same message.
        let is_sent = Author::User(self.uploader.clone()).has_written(&message);
        let is_counterpart =
            is_sent && self.owner != self.uploader && BareJid::of(&row.peer) == self.owner.entity();
        (self.counts_others || is_sent || self.authors.iter().any(|it| it.has_written(&message)))
            && !is_counterpart
            && self.keys.linked_files(&message).contains(&self.file)
    }
}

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

/// The user who has uploaded a file, if that is this author.
fn uploader(router: &Router, author: &Author, file: FileId) -> Option<Jid> {
    let address = author.address();
    let sender = address.entity()?;
    match author {
        // Only a room of this cluster vouches for an occupant id, and it hides whose id that is.
        Author::Occupant(..) if router.room_service_at(sender.domain()).is_some() => {
            let mut users = router.users_after("").map(|(user, _)| user);
            let user = users
                .find(|it| upload::is_owner(router, *it, file))?
                .to_jid();
            (occupant(router, sender, &user)? == *author).then_some(user)
        }
        _ => upload::is_owner(router, sender, file).then(|| sender.to_jid()),
    }
}

fn occupant(router: &Router, room: BareJid<'_>, user: &Jid) -> Option<Author> {
    let element = muc::occupant_id(router, room, user.as_str());
    let id = parsed(&element)?.value("id")?.into_owned();
    Some(Author::Occupant(room.to_jid(), id))
}

fn rooms_of(router: &Router, user: BareJid<'_>) -> BTreeSet<Jid> {
    let mut rooms = muc::affiliated_rooms(router, user);
    for client in router
        .sessions_of(user)
        .into_iter()
        .filter_map(|it| router.jid_of(it))
    {
        rooms.extend(muc::places(router, &client).map(|(room, _)| room.to_jid()));
    }
    rooms
}
