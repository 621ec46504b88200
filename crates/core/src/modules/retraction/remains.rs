//! Completes the removal of a message by a moderator or an administrator. `archive` has replaced
//! the one row that they name; its other versions, its queued copies and its files remain.

use serde::{Deserialize, Serialize};

use super::matching::{Author, Removed, Retraction};
use super::steps::{delete_files, remove_in_room, remove_personal, withdraw};
use super::versions::{Candidate, Version};
use super::{Pending, copies, files};
use crate::jid::BareJid;
use crate::modules::archive::{self, FoundMessage};
use crate::modules::muc;
use crate::modules::store::{self, Collection, Row, RowId};
use crate::modules::upload::FileId;
use crate::router::{Added, Effects, Level, Router};
use crate::tag::parsed;

/// What finds the remains of a message. It has none of its text, so it can enter the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remains {
    id: String,
    peer: String,
    author: Author,
    removed: Removed,
    files: Vec<FileId>,
}

impl Remains {
    /// The remains of a message that an administrator deletes.
    pub(in crate::modules) fn of_deleted(router: &Router, found: &FoundMessage) -> Option<Self> {
        let stored = &found.stored;
        let peer = stored.peer();
        // The versions of a message that has no row are ordered by their time of day.
        let time = match stored.id.parse::<RowId>() {
            Ok(_) => found.time,
            Err(()) => store::time_of_day_at(router.level(), found.time),
        };

        let mut remains = Self::read(router, stored.id.clone(), peer, time, &found.stanza.0)?;
        remains.removed.by_administrator = true;
        Some(remains)
    }

    /// The remains of a message that a moderator has removed.
    pub(super) fn of_moderated(
        router: &Router,
        room: BareJid<'_>,
        id: &str,
        row: Option<&Row>,
    ) -> Option<Self> {
        if let Some(row) = row {
            return Self::read(
                router,
                archive::id_of(row),
                &row.peer,
                row.id.time,
                &row.data.0,
            );
        }

        let queued = copies::queued_around(router, room, id);
        let Candidate { message, time, .. } =
            queued.iter().find(|it| it.id.as_deref() == Some(id))?;
        Self::read(
            router,
            id.to_owned(),
            &message.value("from")?,
            *time,
            message.whole.as_bytes(),
        )
    }

    fn read(router: &Router, id: String, peer: &str, time: u64, text: &[u8]) -> Option<Self> {
        let message = parsed(str::from_utf8(text).ok()?)?;
        let author = Author::of_stored(router, &message, peer)?;

        let removed = Removed {
            version: Version::of(&message, router.level()),
            time,
            by_administrator: false,
        };
        let candidate = Candidate {
            message,
            id: None,
            time,
        };
        let files = files::of(router.level(), files::keys(router), &candidate);
        Some(Self {
            id,
            peer: peer.to_owned(),
            author,
            removed,
            files,
        })
    }

    /// The `id` and the `origin-id` of the message, as far as it has them.
    pub(in crate::modules) fn ids(&self) -> &[String] {
        &self.removed.version.ids
    }

    /// The `id` under which apps show the message, even if it is a correction.
    pub(in crate::modules) fn original_id(&self) -> Option<&String> {
        let version = &self.removed.version;
        version.replaces.as_ref().or_else(|| version.ids.first())
    }

    /// The retraction of the other versions; `None` at a level that keeps them.
    fn retraction(&self, level: Level) -> Option<Retraction> {
        let mut retraction = Retraction {
            target: self.id.clone(),
            id: Some(format!("retract-{}", self.id)),
            author: self.author.clone(),
            removed: Added::default(),
        };
        *retraction.removed.get_mut(level)? = Some(self.removed.clone());
        Some(retraction)
    }

    fn bare_peer(&self) -> &str {
        self.peer.split('/').next().unwrap_or_default()
    }

    /// What [`Self::remove`] would search in this archive.
    pub(super) fn pending(
        &self,
        router: &Router,
        owner: BareJid<'_>,
        collection: Collection,
    ) -> Option<Pending> {
        let peer = match router.room(owner.as_str()) {
            Some(_) => &self.peer,
            None => self.bare_peer(),
        };
        Some(Pending {
            retraction: self.retraction(router.level())?,
            owner: owner.to_jid(),
            collection,
            peer: peer.to_owned(),
            time: 0,
            sender: 0,
            file: Added::default(),
        })
    }

    /// Removes them from memory, and records what must be searched in the store.
    pub(in crate::modules) fn remove(&self, cx: &mut Effects<'_>, owner: BareJid<'_>) {
        let Some(retraction) = self.retraction(cx.level()) else {
            return;
        };

        if muc::find_room(cx, owner).is_some() {
            remove_in_room(cx, owner, &self.peer, &retraction, 0);
        } else {
            let peer = self.bare_peer();
            if self.author.address().as_str() == peer {
                withdraw(cx, owner, &retraction, true);
            }
            remove_personal(cx, owner, peer, &retraction);
        }
        copies::remove_by_ids(cx, owner, [self.id.clone()]);
        delete_files(cx, owner, &retraction, self.files.clone());
    }
}
