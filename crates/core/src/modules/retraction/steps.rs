//! The two steps of a removal. The first one cleans memory and records what is pending. The second
//! one applies what the leader has found in the store.

use super::matching::Retraction;
use super::{Pending, THIS, copies, files};
use crate::jid::BareJid;
use crate::module::Event;
use crate::modules::store::{self, Row};
use crate::modules::upload::FileId;
use crate::modules::{archive, offline};
use crate::router::{ConfigureError, Effects, checksum};

/// Begins to remove a message of the occupant `peer`. `time` is that of the retraction in the
/// archive.
pub(super) fn remove_in_room(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    peer: &str,
    retraction: &Retraction,
    time: u64,
) {
    let files = copies::remove_in_room(cx, room, retraction);
    search_archive(cx, room, peer, retraction, time);
    delete_files(cx, room, retraction, files);
}

/// Begins to remove a message between a user and a bare JID, except from the offline messages.
pub(super) fn remove_personal(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    peer: &str,
    retraction: &Retraction,
) {
    let files = copies::remove_queued(cx, user, peer, retraction);
    search_archive(cx, user, peer, retraction, 0);
    delete_files(cx, user, retraction, files);
}

/// Begins to remove a message from the offline messages of a user.
pub(super) fn withdraw(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    retraction: &Retraction,
    may_be_stored: bool,
) {
    let (files, had_original) = copies::remove_offline(cx, user, retraction);

    let query = cx.account(user).and_then(|it| it.offline_backlog().query());
    if let Some(query) = query.filter(|_| may_be_stored && !had_original) {
        let pending = Pending {
            time: store::journal(cx).last(),
            ..Pending::new(cx, user, retraction, query.collection)
        };
        insert(cx, pending);
    }
    delete_files(cx, user, retraction, files);
}

/// Begins to delete files, at the expense of the present sender.
pub(super) fn delete_files(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    retraction: &Retraction,
    files: Vec<FileId>,
) {
    let sender = checksum(cx.payer().name());
    files::add(cx, owner, retraction, sender, files);
}

/// Records a pending retraction, if the owner has an archive.
fn search_archive(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    peer: &str,
    retraction: &Retraction,
    time: u64,
) {
    if let Some(collection) = archive::transfer::collection(cx, owner) {
        let pending = Pending {
            peer: peer.to_owned(),
            time: time.max(store::row_id(cx, collection).time),
            ..Pending::new(cx, owner, retraction, collection)
        };
        insert(cx, pending);
    }
}

/// Ends the pending retraction of an archive.
pub(super) fn finish(
    cx: &mut Effects<'_>,
    number: u64,
    tombstones: Vec<Row>,
    files: Vec<FileId>,
) -> Result<(), ConfigureError> {
    let pending = take(cx, number)?;
    pending.report_file(cx, false);

    // The archive may have been erased meanwhile.
    let exists =
        |it: &BareJid<'_>| archive::transfer::collection(cx, *it) == Some(pending.collection);
    let Some(owner) = pending
        .owner
        .entity()
        .filter(|it| !tombstones.is_empty() && exists(it))
    else {
        return Ok(());
    };

    copies::remove_by_ids(cx, owner, tombstones.iter().map(archive::id_of));
    for row in tombstones {
        let removal = archive::Removal::of_row(&row, pending.retraction.remover());
        store::replace(cx, pending.collection, row);
        cx.emit(Event::MessageRemoved(owner, &removal));
    }
    files::add(cx, owner, &pending.retraction, pending.sender, files);
    pending.scrub(cx);
    Ok(())
}

/// Ends the pending retraction of stored offline messages.
pub(super) fn withdraw_stored(
    cx: &mut Effects<'_>,
    number: u64,
    version: u64,
    heads: &[Row],
    files: Vec<FileId>,
) -> Result<(), ConfigureError> {
    let pending = cx.state(THIS).pending.get(&number).cloned();
    let pending = pending.ok_or(ConfigureError::Changed)?;

    // The messages may have been delivered meanwhile, or the user removed.
    let waits = |user: &BareJid<'_>| {
        let query = cx
            .account(*user)
            .and_then(|it| it.offline_backlog().query());
        !heads.is_empty() && query.is_some_and(|it| it.collection == pending.collection)
    };
    if let Some(user) = pending.owner.entity().filter(waits) {
        offline::delete(cx, user, version, heads, None)?;
        files::add(cx, user, &pending.retraction, pending.sender, files);
        pending.scrub(cx);
    }
    take(cx, number).map(drop)
}

pub(super) fn insert(cx: &mut Effects<'_>, pending: Pending) {
    cx.change_state(THIS, |it| {
        it.last += 1;
        it.pending.to_mut().insert(it.last, pending);
    });
}

pub(super) fn take(cx: &mut Effects<'_>, number: u64) -> Result<Pending, ConfigureError> {
    let pending = cx.change_state(THIS, |it| it.pending.to_mut().remove(&number));
    pending.ok_or(ConfigureError::Changed)
}
