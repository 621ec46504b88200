//! The collections of the index, and the formats of their rows. Both are stored data.

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use siphasher::sip::SipHasher24;

use crate::jid::Jid;
use crate::modules::store::{self, Change, Collection, Content, Data, Query, Row, RowId};
use crate::modules::upload::{FileId, Keys};
use crate::router::Router;

/// Collections of the index have this bit, and a hash below it. No counter gets so far.
const HASHED: u64 = 1 << 59;
/// The id of the row by which a file belongs to its messages. It precedes the file's links.
pub(super) const BOND: RowId = RowId { time: 0, tag: 0 };

/// What a collection of the index is about.
#[derive(Debug, Clone, Copy, Serialize)]
pub enum Subject<'a> {
    /// The [links](Link) to a file.
    File(FileId),
    /// The links in the collection with this number.
    LinksIn(u64),
    /// The links in all archives.
    Links,
    /// The archives in which the holder of a bare JID may have [written](Written).
    Author(&'a str),
    /// The archives with messages whose authors the cluster could not name.
    UnknownAuthors,
    /// The days on which the owner of this collection of files sent encrypted messages, before
    /// the cluster had an index.
    Encrypted(u64),
    /// The files to judge now, by the number of the record that has caused it.
    Agenda,
    /// The files to judge later, by that time.
    Postponed,
    /// All files, by the time of their upload.
    Uploads,
    /// The files that had no message when the cluster got the index, in the same order.
    LeftBehind,
}

/// The cluster's key for hashes. It hides names, and keeps users from causing collisions.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hasher(u128);

impl Hasher {
    pub(super) fn of(router: &Router) -> Self {
        Self(store::journal(router).settings().map_or(0, |it| it.key))
    }

    pub(super) fn hash(self, value: &impl Serialize) -> u64 {
        SipHasher24::new_with_key(&self.0.to_le_bytes()).hash(&encoded(value).0)
    }

    pub(super) fn collection(self, subject: Subject<'_>) -> Collection {
        Collection {
            content: Content::References,
            number: HASHED | (self.hash(&subject) % HASHED),
        }
    }
}

impl Subject<'_> {
    /// The collection of this subject.
    pub fn collection(self, router: &Router) -> Collection {
        Hasher::of(router).collection(self)
    }

    /// Asks for its first page.
    pub fn query(self, router: &Router) -> Query {
        Query::of(self.collection(router))
    }
}

/// A stored row names a file. The id of a link has the time of that row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Link {
    /// An archive, or items such as offline messages and posts.
    pub collection: Collection,
    /// The row in it.
    pub row: RowId,
    /// The file.
    pub file: FileId,
}

impl Link {
    /// The link in a row of the index; `None` for the row by which a file belongs to its messages.
    pub fn of(row: &Row) -> Option<Self> {
        decoded(row)
    }

    pub(super) fn put(self, hasher: Hasher) -> impl Iterator<Item = Change> {
        let row = plain(self.id(hasher), encoded(&self));
        self.lists(hasher)
            .map(move |it| Change::Put(it, row.clone()))
    }

    pub(super) fn erase(self, hasher: Hasher) -> impl Iterator<Item = Change> {
        let id = self.id(hasher);
        self.lists(hasher).map(move |it| Change::erase(it, id))
    }

    fn id(self, hasher: Hasher) -> RowId {
        RowId {
            time: self.row.time,
            tag: hasher.hash(&self),
        }
    }

    fn lists(self, hasher: Hasher) -> impl Iterator<Item = Collection> {
        let own = [
            Subject::File(self.file),
            Subject::LinksIn(self.collection.number),
        ];
        let expires = self.collection.content == Content::Messages;
        let all = own.into_iter().chain(expires.then_some(Subject::Links));
        all.map(move |it| hasher.collection(it))
    }
}

/// The files that a row names.
pub(super) fn files_of(keys: Keys, collection: Collection, row: &Row) -> BTreeSet<FileId> {
    match collection.content {
        Content::Messages => keys.files_of_message(&row.data.0),
        Content::Items => keys.files_of_item(&row.data.0),
        Content::Files | Content::Events | Content::References => BTreeSet::new(),
    }
}

/// An archive may have messages of an author. The id of the row says it all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Written {
    /// The number of the archive's collection.
    pub archive: u64,
    /// Whether they came through a room, so that their peer is not the author.
    pub through_room: bool,
}

impl Written {
    /// What a row of [`Subject::Author`] or [`Subject::UnknownAuthors`] says.
    pub const fn of(row: &Row) -> Self {
        Self {
            archive: row.id.time,
            through_room: row.id.tag != 0,
        }
    }

    pub(super) fn id(self) -> RowId {
        RowId {
            time: self.archive,
            tag: self.through_room.into(),
        }
    }
}

/// Adds a row without data, whether or not it exists.
pub(super) fn mark(collection: Collection, id: RowId) -> [Change; 2] {
    let row = plain(id, Data::default());
    [Change::erase(collection, id), Change::Put(collection, row)]
}

/// A file that must be judged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Task {
    pub(super) file: FileId,
    pub(super) reason: Reason,
}

/// Why a file must be judged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::modules) enum Reason {
    /// It belongs to its messages from now on.
    Shared,
    /// A message with its link has ended.
    Ended,
    /// A message with its link has ended, because the archive with this number was erased.
    Cleared(u64),
    /// A message with its link has expired in the room whose archive has this number.
    Expired(u64),
    /// A message with its link was removed, which may never have been archived. That came from this
    /// bare JID, and in a room from the occupant with this id.
    Removed(Jid, Option<String>),
    /// It is older than the retention of files.
    Aged,
    /// It is older than the index.
    Earlier,
    /// It was left behind, and its grace period is over.
    Abandoned,
    /// It had this size, and was deleted while its uploader could still write it again.
    Withdrawn(u64),
}

impl Task {
    pub(super) fn of(row: &Row) -> Option<Self> {
        decoded(row)
    }

    pub(super) fn row(&self, id: RowId) -> Row {
        plain(id, encoded(self))
    }
}

/// The file in a row of [`Subject::Uploads`] or [`Subject::LeftBehind`].
pub fn file_of_task(row: &Row) -> Option<FileId> {
    Task::of(row).map(|it| it.file)
}

const fn plain(id: RowId, data: Data) -> Row {
    let peer = String::new();
    Row { id, peer, data }
}

fn encoded(value: &impl Serialize) -> Data {
    Data(postcard::to_stdvec(value).unwrap_or_default().into())
}

fn decoded<T: DeserializeOwned>(row: &Row) -> Option<T> {
    postcard::from_bytes(&row.data.0).ok()
}
