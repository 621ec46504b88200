//! The requests `export_room_messages` and `erase_room_messages`.
//!
//! Both read the archives in which the index has seen the user write. They rest for as long as each
//! page has taken, so that stanzas come first. An erasure reads each archive backwards, because it
//! announces only the newest [`MAX_NOTICES`] messages one by one.
//!
//! Bounds: a request ends after [`MAX_STEP_TIME`], or with [`PAGE_BYTES`] of messages.

use std::cell::OnceCell;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use xmpp_core::jid::BareJid;
use xmpp_core::modules::applications::Application;
use xmpp_core::modules::archive::{self, FoundMessage, References};
use xmpp_core::modules::store::{self, Collection, Failure, Page, Query, Row, RowId, time_of_day};
use xmpp_core::modules::{abuse, offload, transfer};
use xmpp_core::router::{Level, Router};
use xmpp_node_api::admin::transfer::{Exported, Message, Record, RecordData};
use xmpp_node_api::admin::{AdminError, ErasedMessages, ErrorCode};
use xmpp_node_api::time::Timestamp;

use super::archives::Archives;
use super::author::{Author, OccupantIds, named_author};
use crate::admin::requests::deletion::messages::archived_row;
use crate::admin::requests::export::{PAGE_BYTES, invalid_page, no_store, rows_after};
use crate::admin::requests::paging::{STEP_ENTRIES, sees};
use crate::admin::requests::state::{Reader, Writer};
use crate::store::Store;

pub(super) const MAX_STEP_TIME: Duration = Duration::from_secs(2);
const MAX_NOTICES: usize = 100;

/// A pass over all rooms for the messages of one user.
struct Scan<'a> {
    author: Author,
    archives: Archives,
    /// The number of other, removed users who have had the name.
    other_holders: usize,
    /// The pass reads only the rooms of this application.
    caller: Option<&'a Application>,
    backwards: bool,
    /// The room that was read last, or nothing at the start.
    room: String,
    /// The last row that was read, unless that room is done.
    row: Option<RowId>,
    /// The number of messages that were erased in that room.
    erased: usize,
    /// The number of messages without a known author that this request has read.
    unknown: u64,
    is_done: bool,
    began: Instant,
    page_began: Instant,
}

/// A message of the user.
struct Written {
    id: String,
    /// `None` if only the history of the room has it.
    row: Option<RowId>,
    /// `None` for a tombstone or a retraction, which still has the user's nick, or the reason that
    /// the user has given as a moderator.
    content: Option<FoundMessage>,
}

impl Scan<'_> {
    fn has_time(&self) -> bool {
        !self.is_done && self.began.elapsed() < MAX_STEP_TIME
    }

    /// Whether a room's archive or its history in memory may have a message of the user.
    fn concerns(&self, router: &Router, room: BareJid<'_>) -> bool {
        let ids = OnceCell::new();
        let has_id =
            |text: &[u8]| (ids.get_or_init(|| self.author.ids(router, room))).may_be_in(text);
        sees(self.caller, router, room.domain())
            && (transfer::archive_of(router, room).is_some_and(|it| self.archives.has(it))
                || FoundMessage::any_in_history(router, room, has_id))
    }

    /// Moves on to the next room that concerns the user, or else past some others. Returns whether
    /// it has found one.
    fn next_room(&mut self, router: &Router) -> bool {
        let mut last = None;
        let rooms = router.rooms_after(&self.room).take(STEP_ENTRIES);
        let mut rooms = rooms.map(|(room, _)| room).inspect(|it| last = Some(*it));
        let is_found = rooms.any(|it| self.concerns(router, it));
        drop(rooms);

        self.is_done = last.is_none();
        self.room = last.map(|it| it.to_string()).unwrap_or_default();
        self.erased = 0;
        is_found
    }

    /// The `after` of the next request. No bare JID has a space.
    fn next(&self) -> Option<String> {
        let row = self.row.map(|it| it.to_string()).unwrap_or_default();
        (!self.is_done).then(|| format!("{} {row} {}", self.room, self.erased))
    }
}

pub(crate) async fn export_room_messages(
    state: &Reader,
    store: &Store,
    user: (&str, Option<u32>),
    after: Option<&str>,
    caller: Option<&Application>,
) -> Result<Exported, AdminError> {
    let mut scan = begin_scan(state, store, user, after, caller).await?;
    let mut records = Vec::new();
    let mut bytes = 0;

    while scan.has_time() && bytes < PAGE_BYTES {
        let written = next_written(state, store, &mut scan).await?;
        let found = written.into_iter().filter_map(|it| it.content);
        let messages: Vec<_> = found.map(exported).collect();

        bytes += messages.iter().map(|it| it.stanza.len()).sum::<usize>();
        records.extend((!messages.is_empty()).then(|| Record {
            owner: scan.room.clone(),
            data: RecordData::Archive(messages),
        }));
    }

    let next = scan.next();
    Ok(Exported { records, next })
}

pub(crate) async fn erase_room_messages(
    state: &Writer,
    store: &Store,
    user: (&str, Option<u32>),
    after: Option<&str>,
    caller: Option<&Application>,
) -> Result<ErasedMessages, AdminError> {
    state.require_level(Level::AUTHOR_ERASURE)?;
    let mut scan = begin_scan(state, store, user, after, caller).await?;
    scan.backwards = true;
    let mut messages = 0;

    while scan.has_time() {
        let written = next_written(state, store, &mut scan).await?;
        let Some(room) = BareJid::of(&scan.room).filter(|_| !written.is_empty()) else {
            continue;
        };
        if offload::is_congested(&state.router()) {
            let text = "name: the stores are not accepting writes";
            return Err(AdminError::new(ErrorCode::Unavailable, text)
                .with_fix("check `xmpp store show`, and try again"));
        }

        let shown = written.iter().filter(|it| it.content.is_some());
        let mut ids: Vec<String> = shown.map(|it| it.id.clone()).collect();
        let before = scan.erased;
        scan.erased = before.saturating_add(ids.len());
        messages += ids.len() as u64;

        // The notices come first, because a repetition would not find the messages again.
        ids.truncate(MAX_NOTICES.saturating_sub(before));
        let has_more = before <= MAX_NOTICES && scan.erased > MAX_NOTICES;
        let can_announce = state.router().level() >= Level::COMPLETE_ERASURE;
        let announce = (can_announce && (has_more || !ids.is_empty()))
            .then(|| abuse::Command::AnnounceErasure(room.to_jid(), ids, has_more));

        let rows = written.into_iter().map(|it| (it.id, it.row)).collect();
        let erase = abuse::Command::EraseMessages(room.to_jid(), rows);
        for command in announce.into_iter().chain([erase]) {
            // The room may just have ended.
            state.propose_unless_gone(&command.into()).await?;
        }
    }

    Ok(ErasedMessages {
        messages,
        unknown_authors: scan.unknown,
        other_holders: u32::try_from(scan.other_holders).unwrap_or(u32::MAX),
        next: scan.next(),
    })
}

/// Gives `take` each message that a user has written in a room.
pub(in crate::admin::requests) async fn visit_room_messages(
    state: &Reader,
    store: &Store,
    user: (&str, Option<u32>),
    mut take: impl FnMut(FoundMessage) + Send,
) -> Result<(), AdminError> {
    let mut scan = begin_scan(state, store, user, None, None).await?;
    while !scan.is_done {
        let written = next_written(state, store, &mut scan).await?;
        let found = written.into_iter().filter_map(|it| it.content);
        found.for_each(&mut take);
    }
    Ok(())
}

async fn begin_scan<'a>(
    state: &Reader,
    store: &Store,
    (name, former): (&str, Option<u32>),
    after: Option<&str>,
    caller: Option<&'a Application>,
) -> Result<Scan<'a>, AdminError> {
    let (author, other_holders) = named_author(state, name, former).await?;
    let mut position = after.unwrap_or(" ").split(' ');
    let (room, row) = position
        .next()
        .zip(position.next())
        .ok_or_else(invalid_page)?;
    let row = (!row.is_empty()).then(|| row.parse()).transpose();
    let erased = position.next().map_or(Ok(0), str::parse);

    Ok(Scan {
        archives: Archives::of(state, store, &author).await?,
        author,
        other_holders,
        caller,
        backwards: false,
        room: room.to_owned(),
        row: row.map_err(|()| invalid_page())?,
        erased: erased.map_err(|_| invalid_page())?,
        unknown: 0,
        is_done: false,
        began: Instant::now(),
        page_began: Instant::now(),
    })
}

/// The next page of an archive in the direction of the scan, and the position after it.
async fn next_rows(
    store: &Store,
    scan: &Scan<'_>,
    collection: Collection,
    cursor: u64,
) -> Result<(Vec<Row>, Option<RowId>), AdminError> {
    if !scan.backwards {
        return rows_after(store, collection, scan.row, cursor).await;
    }

    let query = Query {
        before: scan.row.into_iter().collect(),
        backwards: true,
        ..Query::of(collection)
    };
    let mut page = match store.query(cursor, query).await {
        Ok(page) => page,
        // The cursor's row has expired or was cleared, and so have all earlier ones.
        Err(Failure::NotFound) => Page::default(),
        Err(Failure::Unavailable) => return Err(no_store()),
    };
    page.rows.reverse();
    let next = page
        .rows
        .last()
        .filter(|_| !page.is_complete)
        .map(|it| it.id);
    Ok((page.rows, next))
}

/// Advances by one page, and returns the messages of the user in it.
async fn next_written(
    state: &Reader,
    store: &Store,
    scan: &mut Scan<'_>,
) -> Result<Vec<Written>, AdminError> {
    while scan.row.is_none() && !scan.next_room(&state.router()) {
        if scan.is_done {
            return Ok(Vec::new());
        }
        tokio::task::yield_now().await;
    }
    sleep(scan.page_began.elapsed()).await;
    scan.page_began = Instant::now();

    let (archive, occupant_ids, cursor) = {
        let router = state.router();
        let Some(room) = BareJid::of(&scan.room) else {
            scan.is_done = true;
            return Ok(Vec::new());
        };
        // The position is the caller's, so this is checked for each page.
        if !sees(scan.caller, &router, room.domain()) {
            scan.row = None;
            return Ok(Vec::new());
        }
        (
            transfer::archive_of(&router, room),
            scan.author.ids(&router, room),
            store::journal(&router).last(),
        )
    };
    let (rows, next) = match archive {
        Some(collection) => next_rows(store, scan, collection, cursor).await?,
        None => (Vec::new(), None),
    };
    scan.row = next;

    // Parsing must not hold the lock of the router.
    let references: Vec<_> = rows.iter().map(|it| References::of(&it.data.0)).collect();
    let content = |row| archive.and_then(|it| FoundMessage::of_row(it, row));
    let all = rows.iter().zip(&references);
    let unknown = all
        .clone()
        .filter(|(row, it)| it.lacks_author(row) && content(row).is_some());
    scan.unknown += unknown.count() as u64;

    let own: Vec<_> = {
        let router = state.router();
        let is_own = |(row, it): &(&Row, &References)| {
            let mut ids = [&it.occupant_id, &it.moderator_id].into_iter();
            ids.any(|id| scan.author.has_id(&occupant_ids, id.as_ref(), row.id.time))
                || scan.author.has_address(&router, it, row)
        };
        all.filter(is_own).map(|(row, _)| row).collect()
    };
    let mut written: Vec<_> = own
        .into_iter()
        .map(|row| Written {
            id: archive::id_of(row),
            row: Some(row.id),
            content: content(row),
        })
        .collect();

    if next.is_none() {
        written.extend(unarchived(state, store, scan, archive, &occupant_ids).await?);
    }
    Ok(written)
}

/// The subject and the messages in the history of a room that have one of these occupant ids,
/// and no row.
async fn unarchived(
    state: &Reader,
    store: &Store,
    scan: &Scan<'_>,
    archive: Option<Collection>,
    occupant_ids: &OccupantIds,
) -> Result<Vec<Written>, AdminError> {
    let history = BareJid::of(&scan.room).map(|room| {
        let all = Query::of(Collection::default());
        FoundMessage::in_history(&state.router(), room, &all)
    });

    let mut written = Vec::new();
    for message in history.unwrap_or_default() {
        let id = message.stored.id.clone();
        let occupant = message.references().occupant_id;
        if !scan
            .author
            .has_id(occupant_ids, occupant.as_ref(), message.time)
        {
            continue;
        }

        // An id that is made from a position in the log would be searched in all rows.
        let may_have_row = !archive::is_unarchived(&state.router(), &id);
        if !may_have_row || archived_row(state, store, archive, &id).await?.is_none() {
            written.push(Written {
                id,
                row: None,
                content: Some(message),
            });
        }
    }
    Ok(written)
}

pub(super) fn exported(message: FoundMessage) -> Message {
    Message {
        stanza: message.xml().to_owned(),
        time: Timestamp::from_unix_ms(time_of_day(message.time)),
        id: message.stored.id,
    }
}
