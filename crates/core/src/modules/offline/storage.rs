//! Moves offline messages from the queue of a user to the store, and back.
//!
//! A message is either in the queue or in the store, and the ledger counts both as queued. One
//! command moves it and writes or erases its row. If the store cannot be read, the messages stay
//! there, and the lookup is repeated. If an administrator has accepted the loss of rows, their
//! recipient is told.

use super::backlog::{BACK, StoredItem, Summary};
use super::{Policy, THIS, backlog, readdressed};
use crate::error::StanzaCondition;
use crate::jid::{BareJid, Jid};
use crate::modules::offload::{self, RETRY_DELAY};
use crate::modules::store::{self, Answer, Change, Content, Lookup, Row, RowId};
use crate::router::{ConfigureError, Effects, Item, Router, SessionId, Shared};
use crate::stanza::{Kind, RoutedStanza};
use crate::xml::element;

/// Milliseconds for which messages stay in memory, so that a short absence causes no write.
const STORAGE_DELAY: u64 = 60_000;
/// A larger queue moves at once.
const QUEUE_BYTES: u64 = 64 << 10;
/// One step takes no further message once it has so many bytes.
const STEP_BYTES: u64 = 512 << 10;

/// Schedules the move of a user's queue.
pub(super) fn schedule(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let account = cx.account(user).filter(|it| !it.is_temporary());
    if let Some(bytes @ 1..) = account.map(|it| it.offline.cost()) {
        let is_urgent = bytes > QUEUE_BYTES || cx.state_budget().is_contended();
        offload::schedule(cx, user, if is_urgent { 0 } else { STORAGE_DELAY });
    }
}

/// Moves a part of a user's queue to the store. Messages whose position is between those of stored
/// ones stay in memory.
pub(super) fn write(cx: &mut Effects<'_>, user: BareJid<'_>) {
    if cx.account(user).is_none_or(|it| it.offline.is_empty()) || offload::postpone(cx, user) {
        return;
    }
    let Some(account) = cx.account(user).filter(|it| !it.is_temporary()) else {
        return;
    };
    let queue: Vec<&Item> = account.offline.items().collect();
    let (earlier, later) = account
        .offline_backlog()
        .summary
        .as_ref()
        .map_or((0, 0), |stored| {
            let earlier = queue.partition_point(|it| it.position() < stored.first);
            let later = queue.partition_point(|it| it.position() < stored.last);
            (earlier, later.max(earlier))
        });
    let space = offload::space(cx);
    let chosen = match earlier {
        0 => later..later + fitting(queue[later..].iter(), space),
        _ => earlier - fitting(queue[..earlier].iter().rev(), space)..earlier,
    };
    if earlier + queue.len() - later > chosen.len() {
        offload::schedule(cx, user, if chosen.is_empty() { RETRY_DELAY } else { 0 });
    }
    let mut items = cx.take_offline(user, |at| chosen.contains(&at));
    // Messages that are not to be stored have only waited behind stored ones, for a client that has
    // left.
    items.retain(|item| match Policy::of_content(cx, &item.stanza) {
        Policy::Store => true,
        policy => {
            let is_bounced = policy == Policy::Bounce;
            cx.expire(
                item,
                is_bounced.then_some(StanzaCondition::ServiceUnavailable),
            );
            false
        }
    });
    put_rows(cx, user, &items, earlier > 0);
}

fn fitting<'a>(items: impl Iterator<Item = &'a &'a Item>, space: u64) -> usize {
    let mut bytes = 0;
    let fits = |item: &&&Item| {
        let before = bytes;
        bytes += item.cost();
        before < STEP_BYTES && bytes <= space
    };
    items.take_while(fits).count()
}

fn put_rows(cx: &mut Effects<'_>, user: BareJid<'_>, items: &[Item], is_front: bool) {
    let Some((first, last)) = items.first().zip(items.last()) else {
        return;
    };
    let collection = backlog(cx, user).collection();
    let collection = collection.unwrap_or_else(|| store::new_collection(cx, Content::Items));
    let old = backlog(cx, user).summary.as_deref().cloned();
    let is_new = old.is_none();
    let mut summary = old.unwrap_or_default();
    if is_new || is_front {
        summary.first = first.position();
    }
    summary.last = summary.last.max(last.position());
    summary.prepended += u64::from(is_front);
    let time = BACK.saturating_sub(if is_front { summary.prepended } else { 0 });
    for item in items {
        let payer = cx.end_lease_of(item);
        let tag = store::journal(cx).last() + 1;
        let row = Row {
            id: RowId { time, tag },
            peer: String::new(),
            data: summary.add(item, payer.as_deref()),
        };
        summary.runs.add(row.id);
        store::append(cx, Change::Put(collection, row));
    }
    (summary.changed, summary.is_stalled) = (store::journal(cx).last(), false);
    cx.change_user(THIS, user, |it| {
        (it.collection, it.summary) = (collection.number, Some(summary.into()));
    });
}

/// Begins a lookup for the next page, unless one is running or the recipient has enough to read.
pub(super) fn fetch(cx: &mut Effects<'_>, user: BareJid<'_>, recipient: SessionId) {
    let Some(query) = backlog(cx, user).query() else {
        return;
    };
    let is_attached = |id: &SessionId| cx.session(*id).is_some_and(|it| it.attached.is_some());
    // Only the node of an attached session answers its lookups, and a silent one does so late.
    let mut sessions = cx.sessions_of(user);
    sessions.retain(is_attached);
    sessions.sort_by_key(|id| cx.session(*id).is_none_or(|it| !cx.is_reachable(it)));
    let session = sessions.first().copied().unwrap_or(recipient);
    if !cx.is_half_full(recipient)
        && !is_fetching(cx, session)
        && store::load(cx, THIS, session, &user.to_jid(), query).is_err()
    {
        change(cx, user, |it| it.is_stalled = true);
    }
    if !sessions.is_empty() {
        offload::schedule(cx, user, RETRY_DELAY);
    }
}

fn is_fetching(router: &Router, session: SessionId) -> bool {
    store::loads::<_, Jid>(router, THIS, session)
        .next()
        .is_some()
}

/// Moves the rows of a page into the queue of their user, as far as there is space. Returns false
/// if the attempt has failed.
pub(super) fn read(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    lookup: &Lookup,
    answer: &Answer,
) -> bool {
    if !is_current(cx, user, lookup.cursor) {
        return true;
    }
    let page = answer.as_ref().ok();
    let rows = page.map_or(&[][..], |it| &it.rows);
    let mut stored = Vec::new();
    let mut taken = 0;
    let mut bytes = 0;
    for next in rows.iter().map(|it| waiting(cx, user, it)) {
        bytes += next.as_ref().map_or(0, |it| it.cost);
        if !cx.has_space_for_offline(lookup.session, bytes) {
            break;
        }
        stored.extend(next);
        taken += 1;
    }
    let is_drained = taken == rows.len() && page.is_some_and(|it| it.is_complete);
    if taken == 0 && !is_drained {
        change(cx, user, |it| it.is_stalled = true);
        return false;
    }
    for run in rows[..taken].chunk_by(|a, b| a.id.time == b.id.time) {
        let first = run[0].id;
        let last = run[run.len() - 1].id;
        store::append(cx, Change::Erase(lookup.query.collection, first, last.tag));
    }
    uncount(cx, user, &stored);
    if let Some(last) = rows[..taken].last() {
        change(cx, user, |it| it.runs.remove_through(last.id));
    }
    if is_drained {
        report_loss(cx, user, lookup.session);
        forget(cx, user);
    } else if let Some(last) = stored.last() {
        let (index, offset) = last.item.position();
        change(cx, user, |it| it.first = (index, offset + 1));
    }
    let items = stored.into_iter().map(|it| readdressed(it.item, user));
    cx.restore_offline(user, items.collect());
    true
}

/// Deletes the rows of which a node has read the [heads](super::Backlog::head) with this cursor.
/// Their senders get the `error`.
pub(in crate::modules) fn delete(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    cursor: u64,
    rows: &[Row],
    error: Option<StanzaCondition>,
) -> Result<(), ConfigureError> {
    for item in take(cx, user, cursor, rows)? {
        cx.expire(&item, error);
    }
    super::deliver(cx, user);
    Ok(())
}

/// Erases such rows, and returns their messages, which the caller must end.
pub(super) fn take(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    cursor: u64,
    rows: &[Row],
) -> Result<Vec<Item>, ConfigureError> {
    let collection = backlog(cx, user).collection();
    let collection = collection.ok_or(ConfigureError::Unknown)?;
    if !is_current(cx, user, cursor) {
        return Err(ConfigureError::Changed);
    }
    for row in rows {
        store::append(cx, Change::erase(collection, row.id));
    }
    let stored: Vec<_> = rows.iter().filter_map(|it| waiting(cx, user, it)).collect();
    uncount(cx, user, &stored);
    if backlog(cx, user).messages() == 0 {
        forget(cx, user);
    }
    Ok(stored.into_iter().map(|it| it.item).collect())
}

/// The message in a row, unless it was fetched before.
fn waiting(router: &Router, user: BareJid<'_>, row: &Row) -> Option<StoredItem> {
    backlog(router, user)
        .holds(row)
        .then(|| StoredItem::decode(row))?
}

/// Tells a client about messages that are counted, but have no row. Their senders cannot get
/// errors: only the rows had their addresses.
fn report_loss(cx: &mut Effects<'_>, user: BareJid<'_>, session: SessionId) {
    let lost @ 1.. = backlog(cx, user).messages() else {
        return;
    };
    let text = format!(
        "A storage failure on the server has lost {lost} of the messages that were sent to you while you were offline."
    );
    let attributes = [
        ("from", user.domain()),
        ("to", user.as_str()),
        ("type", "chat"),
    ];
    let body = element("body").text(text);
    cx.send(
        session,
        RoutedStanza::made(Kind::Message, &attributes, &body),
    );
}

fn is_current(router: &Router, user: BareJid<'_>, cursor: u64) -> bool {
    let summary = backlog(router, user).summary.as_ref();
    summary.is_some_and(|it| it.changed <= cursor)
}

/// Accounts for messages whose rows were just erased.
fn uncount(cx: &mut Effects<'_>, user: BareJid<'_>, stored: &[StoredItem]) {
    let changed = store::journal(cx).last();
    let mut unknown = 0;
    change(cx, user, |summary| {
        (summary.changed, summary.is_stalled) = (changed, false);
        unknown = stored.iter().filter(|it| !summary.remove(it)).count();
    });
    cx.count_accepted(unknown as u64);
}

/// The collection is empty. Messages that are still counted were in a gap of the store.
fn forget(cx: &mut Effects<'_>, user: BareJid<'_>) {
    cx.count_discarded(backlog(cx, user).messages());
    cx.change_user(THIS, user, |it| it.summary = None);
}

fn change(cx: &mut Effects<'_>, user: BareJid<'_>, change: impl FnOnce(&mut Summary)) {
    cx.change_user(THIS, user, |it| {
        it.summary.as_mut().map(Shared::to_mut).map(change)
    });
}
