//! Notes in which archives each person has written. Has no side effects.
//!
//! The notes may name too many archives, because whoever reads them checks each message.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::rows::{Hasher, Subject, Written, mark};
use super::{DAY, THIS};
use crate::jid::{BareJid, Jid};
use crate::modules::store::{self, Change, Collection, Row, RowId};
use crate::modules::upload::{self, MAX_DURATION};
use crate::modules::{archive, incarnation, muc};
use crate::router::Router;
use crate::tag::{Child, parsed};

/// The notes for some rows.
#[derive(Default)]
pub(super) struct Authors {
    changes: Vec<Change>,
    /// The occupant ids that only a search of all users can resolve, by their room.
    unresolved: BTreeMap<Jid, Vec<(String, Note)>>,
}

/// What a row says about its author.
#[derive(Clone, Copy, Serialize)]
struct Note {
    written: Written,
    /// The day of an encrypted message that may name a file which is older than the index.
    encrypted: Option<u64>,
    /// The time in the id of the row.
    #[serde(skip)]
    time: u64,
}

impl Authors {
    /// Notes the authors of a row, unless `seen` has the hash of that note.
    pub(super) fn add(
        &mut self,
        router: &Router,
        seen: &mut BTreeSet<u64>,
        archive: Collection,
        row: &Row,
    ) {
        let Some(peer) = BareJid::of(&row.peer) else {
            return;
        };
        let through_room = router.is_service(peer.domain());
        let encrypted = early_encrypted(router, row);
        let note = Note {
            written: Written {
                archive: archive.number,
                through_room,
            },
            encrypted: (encrypted.as_ref()).map(|_| store::time_of_day(row.id.time) / DAY),
            time: row.id.time,
        };
        let hasher = Hasher::of(router);
        let mut is_new = |author: Option<&str>| seen.insert(hasher.hash(&(author, note)));

        if !through_room {
            let sender = encrypted.and_then(|it| it.value("from"));
            let author = sender.as_deref().and_then(BareJid::of).unwrap_or(peer);
            if router.is_local(author.domain()) && is_new(Some(author.as_str())) {
                self.put(router, Some(author.as_str()), note);
            }
            return;
        }

        let message = archive::References::of(&row.data.0);
        let address = message.real_jid.as_deref().and_then(BareJid::of);
        let is_anonymous = message.lacks_author(row)
            && archive::transfer::collection(router, peer) == Some(archive);
        let author = address.map(BareJid::as_str);
        if (author.is_some() || is_anonymous) && is_new(author) {
            self.put(router, author, note);
        }

        let ids = message.occupant_id.into_iter().chain(message.moderator_id);
        for id in ids.filter(|it| is_new(Some(it)) && muc::is_own_occupant_id(it)) {
            match by_nick(router, peer, row, &id) {
                Some(author) => self.put(router, Some(&author), note),
                None => (self.unresolved.entry(peer.to_jid()).or_default()).push((id, note)),
            }
        }
    }

    pub(super) fn has_unresolved(&self) -> bool {
        !self.unresolved.is_empty()
    }

    pub(super) fn finish(mut self, router: &Router) -> Vec<Change> {
        for (room, notes) in std::mem::take(&mut self.unresolved) {
            let ids = notes.iter().map(|(id, _)| id.clone()).collect();
            let users = router.users_after("").map(|(user, _)| user.as_str());
            let found = room
                .entity()
                .map(|it| muc::identify(router, it, ids, users));
            for (id, note) in notes {
                let author = found.as_ref().and_then(|it| it.get(&id));
                self.put(router, author.copied(), note);
            }
        }
        self.changes
    }

    fn put(&mut self, router: &Router, author: Option<&str>, note: Note) {
        let subject = author.map_or(Subject::UnknownAuthors, Subject::Author);
        self.changes
            .extend(mark(subject.collection(router), note.written.id()));

        let Some((author, time)) = author.zip(note.encrypted) else {
            return;
        };
        // A row has the name of its time, and an occupant id leads to the present one.
        let names = BTreeSet::from([author, router.present_jid(author, note.time)]);
        let users = names.into_iter().filter_map(BareJid::of);
        for files in users.filter_map(|it| upload::collection_of(router, it)) {
            let days = Subject::Encrypted(files.number).collection(router);
            self.changes.extend(mark(days, RowId { time, tag: 0 }));
        }
    }
}

/// The bare JID with this occupant id, if the nick of the row leads to it.
fn by_nick(router: &Router, room: BareJid<'_>, row: &Row, id: &str) -> Option<String> {
    let (_, nick) = row.peer.split_once('/')?;
    let occupant = muc::find_room(router, room).and_then(|it| it.occupants.get(nick));
    let occupant = occupant.map(|it| it.address.bare_str().to_owned());
    let namesake = format!("{}@{}", nick.to_ascii_lowercase(), router.domain());

    let mut candidates = occupant.into_iter().chain([namesake]);
    candidates.find(|it| muc::occupant_id_of(router, room, it, incarnation::of(router, it)) == id)
}

/// The message in a row, if it is encrypted and may name a file that is older than the index.
fn early_encrypted<'a>(router: &Router, row: &'a Row) -> Option<Child<'a>> {
    let (last_record, time) = router.state(THIS).began;
    if last_record == 0 || store::time_of_day(row.id.time) > time + MAX_DURATION {
        return None;
    }

    let is_encryption = |it: Child<'_>| {
        matches!(it.name, "encrypted" | "encryption" | "openpgp")
            || it.is("x", "jabber:x:encrypted")
    };
    let message = parsed(str::from_utf8(&row.data.0).ok()?)?;
    let is_encrypted = message.children().any(is_encryption);
    is_encrypted.then_some(message)
}
