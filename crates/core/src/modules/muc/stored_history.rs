//! The history of an idle room leaves memory as far as the archive has it. Only the ids of the rows
//! remain, in `room_history`. A history that the budget does not let grow leaves memory at once.
//!
//! A newcomer who wants such messages enters at once, and gets the history and the subject when a
//! lookup has brought the rows. Messages of the room wait behind them (XEP-0045, 7.1). If no store
//! answers in time, the newcomer gets only the history that memory has.

use super::broadcast::broadcast;
use super::departures::remove_full;
use super::history::{History, HistoryEntry, HistoryRequest, MAX_HISTORY_MESSAGES};
use super::join::send_history;
use super::room_history::{self, Index, JoiningOccupant};
use super::shared_nicks::Recipient;
use super::{THIS, change_room, find_room, shares};
use crate::jid::{BareJid, Jid};
use crate::modules::offload;
use crate::modules::store::{self, Answer, Collection, Data, Failure, Lookup, Query, Row, RowId};
use crate::ns;
use crate::router::{Effects, Level, Position, Router, SessionId};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{checked, first_tag, parsed};

/// Milliseconds without a message after which a room is idle.
pub(in crate::modules) const IDLE_AFTER: u64 = 900_000;
/// Milliseconds for which a newcomer waits at most. Its session may have ended or lost its node,
/// and with it the lookup.
const TIMEOUT: u64 = 12_000;
/// The time in the id of a row is ahead of the time of its message by less than this.
const MAX_LEAD: u64 = 60_000;

/// Drops the messages that this archive has from the history of a room, once the room is idle.
pub(in crate::modules) fn offload_history(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    collection: Collection,
) {
    if room_history::newcomers(cx, room).next().is_some() {
        return offload::schedule(cx, room, IDLE_AFTER);
    }
    let level = cx.level();
    let said = find_room(cx, room).into_iter();
    let said = said.flat_map(|it| it.history.iter());
    let (stamps, new): (Vec<u64>, Vec<RowId>) = said
        .filter_map(|it| Some((it.stamp, row_of(level, it, room)?)))
        .unzip();
    let Some(newest) = stamps.into_iter().max() else {
        return;
    };
    if let Some(left @ 1..) = (newest + IDLE_AFTER).checked_sub(cx.now()) {
        return offload::schedule(cx, room, left);
    }
    if offload::postpone(cx, room) {
        return;
    }
    move_to_index(cx, room, collection, &new);
}

/// Adds a message to a history that must not grow. If the message is in this `archive`, the history
/// moves there. Otherwise the message replaces older ones.
pub(super) fn push_without_growth(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    said: HistoryEntry,
    archive: Option<Collection>,
) {
    let level = cx.level();
    // A waiting newcomer would get the message twice: from the archive, and as a held one.
    let may_move = level >= Level::MANY_ROOMS && room_history::newcomers(cx, room).next().is_none();

    if let Some(collection) = archive.filter(|_| may_move)
        && let Some(row) = row_of(level, &said, room)
    {
        let earlier = find_room(cx, room).into_iter();
        let earlier = earlier.flat_map(|it| it.history.iter());
        let earlier = earlier.filter_map(|it| row_of(level, it, room));
        let rows: Vec<RowId> = earlier.chain([row]).collect();
        move_to_index(cx, room, collection, &rows);
    } else {
        change_room(cx, room, |it| {
            let before = it.history.bytes();
            it.history.push_within(said, before);
        });
    }
}

impl Router {
    /// The time of the last message in the history of a room, or else of its creation, in
    /// milliseconds since 1970.
    pub fn room_activity(&self, room: BareJid<'_>) -> Option<u64> {
        let found = find_room(self, room)?;
        let in_memory = found.history.iter().last().map(|it| it.stamp);
        let row = room_history::index(self, room).and_then(|it| it.rows.last());
        let stored = row.map(|it| store::time_of_day_at(self.level(), it.time));

        Some(in_memory.max(stored).unwrap_or(found.created))
    }
}

/// Adds rows to the index of a room, and drops all archived messages from its history in memory.
fn move_to_index(cx: &mut Effects<'_>, room: BareJid<'_>, collection: Collection, new: &[RowId]) {
    let level = cx.level();
    let old = room_history::index(cx, room).map_or(&[][..], |it| &it.rows);
    let mut all = [old, new].concat();
    // An import can bring older messages later.
    all.sort_by_key(|it| it.time);
    let rows = all[all.len().saturating_sub(MAX_HISTORY_MESSAGES)..]
        .to_vec()
        .into();
    room_history::set(cx, room.as_str(), Index { collection, rows });
    change_room(cx, room, |it| {
        it.history
            .retain(|said| row_of(level, said, room).is_none());
    });
}

/// Lets a newcomer wait if it wants messages that are not in memory, and returns whether it waits.
pub(super) fn fetch(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    to: Recipient<'_>,
    wanted: &HistoryRequest,
) -> bool {
    let found = room_history::index(cx, room).zip(find_room(cx, room));
    let query = found
        .filter(|(index, it)| {
            // The rows of an earlier era can have later times.
            let rows = index.rows.iter();
            let latest = rows
                .map(|it| store::time_of_day_at(cx.level(), it.time))
                .max();
            it.history.lacks(wanted, latest.unwrap_or(0))
        })
        .map(|(index, _)| by_ids(index));
    let has_begun = query
        .zip(to.session.or_else(|| cx.sender()))
        .is_some_and(|(query, session)| begin(cx, session, (room, to.address), query));
    if !has_begun && !room_history::is_newcomer(cx, room, to.address) {
        return false;
    }
    let newcomer = JoiningOccupant {
        address: to.address.clone(),
        wanted: (*wanted).into(),
        joined: cx.position(),
        deadline: cx.now() + TIMEOUT,
        held: Vec::new(),
    };
    room_history::add_newcomer(cx, room, newcomer);
    offload::schedule(cx, room, TIMEOUT);
    true
}

/// As [`broadcast`] for a message of a room whose newcomers wait. For them, it is kept until they
/// have the history.
pub(super) fn hold_or_send(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    to: Recipient<'_>,
    message: &RoutedStanza,
    position: Position,
) -> bool {
    if !room_history::is_newcomer(cx, room, to.address) {
        return broadcast(cx, to, message, position);
    }
    let held = (position, message.tag_len, Data(message.bytes.clone()));
    room_history::hold(cx, room, to.address, held)
        || welcome(cx, room, to.address, None) && broadcast(cx, to, message, position)
}

/// Continues after the lookup of a newcomer has ended.
pub(super) fn resume(cx: &mut Effects<'_>, lookup: &Lookup, answer: &Answer) {
    let Some((room, address)): Option<(Jid, Jid)> = lookup.purpose(THIS) else {
        return;
    };
    let Some(room) = room.entity() else {
        return;
    };
    let again = room_history::index(cx, room).and_then(|it| next_query(it, &lookup.query, answer));
    let is_complete = again.is_none() && answer.is_ok();
    if again.is_some_and(|query| begin(cx, lookup.session, (room, &address), query)) {
        return;
    }
    let Some(history) = merged(cx, room, answer) else {
        return;
    };
    if is_complete && room_history::index(cx, room).is_some() && shares::may_grow_history(cx, room)
    {
        change_room(cx, room, |it| it.history = history.clone());
        room_history::set(cx, room.as_str(), Index::default());
    }
    if !welcome(cx, room, &address, Some(history)) {
        remove_full(cx, room, vec![address]);
    }
    // The next newcomers need no lookup.
    if room_history::newcomers(cx, room).next().is_none() {
        offload::cancel(cx, room.as_str());
        offload::schedule(cx, room, IDLE_AFTER);
    }
}

/// Ends the wait of the newcomers whose time is up.
pub(super) fn time_out(cx: &mut Effects<'_>, room: BareJid<'_>) {
    let all = room_history::newcomers(cx, room).map(|it| (it.address.clone(), it.deadline));
    for (address, deadline) in all.collect::<Vec<_>>() {
        if let Some(left @ 1..) = deadline.checked_sub(cx.now()) {
            offload::schedule(cx, room, left);
        } else if !welcome(cx, room, &address, None) {
            remove_full(cx, room, vec![address]);
        }
    }
}

/// Ends the wait of an address that has left, so that it starts anew if it joins again.
pub(super) fn leave(cx: &mut Effects<'_>, room: BareJid<'_>, address: &Jid) {
    if room_history::is_newcomer(cx, room, address) {
        room_history::take_newcomer(cx, room, address);
    }
}

/// Sends a waiting newcomer this history or that in memory, the subject, and the held messages.
/// Returns false if there is no space.
fn welcome(
    cx: &mut Effects<'_>,
    room: BareJid<'_>,
    address: &Jid,
    history: Option<History>,
) -> bool {
    let Some(newcomer) = room_history::take_newcomer(cx, room, address) else {
        return true;
    };
    let rooms = cx.state(THIS);
    let Some((found, nick)) = rooms.get(room).zip(rooms.nick(address, room)) else {
        return true;
    };
    let clients = found
        .occupants
        .get(nick)
        .into_iter()
        .flat_map(|it| it.recipients());
    let Some(session) = clients
        .filter(|it| it.address == address)
        .map(|it| it.session)
        .next()
    else {
        return true;
    };
    let mut history = history.unwrap_or_else(|| found.history.clone());
    history.retain(|it| it.position < newcomer.joined);
    let to = Recipient { address, session };
    let level = cx.level();
    let mut fits = send_history(cx, room, to, history.wanted(level, &newcomer.wanted.into()));
    for (position, tag_len, text) in newcomer.held {
        let message = RoutedStanza::restored(Kind::Message, tag_len, text.0.to_vec());
        fits &= broadcast(cx, to, &message, position);
    }
    fits
}

/// Removes the message with this `stanza-id` from the index of a room, and from the held messages.
pub(super) fn remove(cx: &mut Effects<'_>, room: BareJid<'_>, id: &str) {
    let own = id.parse().ok();
    let foreign = RowId::foreign(id);
    room_history::retain(cx, room.as_str(), |it| {
        Some(*it) != own && !foreign.names(*it)
    });

    if cx.level() >= Level::COMPLETE_REMOVAL {
        room_history::drop_held(cx, room, |text| {
            let first = parsed(checked(&text.0)).and_then(|it| it.children().next());
            first.is_some_and(|it| {
                it.is("stanza-id", ns::STANZA_ID) && it.value("id").as_deref() == Some(id)
            })
        });
    }
}

pub(super) fn forget(cx: &mut Effects<'_>, room: BareJid<'_>) {
    room_history::set(cx, room.as_str(), Index::default());
    let waiting = room_history::newcomers(cx, room).map(|it| it.address.clone());
    for address in waiting.collect::<Vec<_>>() {
        room_history::take_newcomer(cx, room, &address);
    }
    offload::cancel(cx, room.as_str());
}

fn begin(
    cx: &mut Effects<'_>,
    session: SessionId,
    (room, address): (BareJid<'_>, &Jid),
    query: Query,
) -> bool {
    store::load(cx, THIS, session, &(room.to_jid(), address), query).is_ok()
}

fn by_ids(index: &Index) -> Query {
    Query {
        ids: index.rows.to_vec(),
        backwards: true,
        ..Query::of(index.collection)
    }
}

/// The query to make if an answer does not cover the index.
fn next_query(index: &Index, asked: &Query, answer: &Answer) -> Option<Query> {
    let is_asked = |row: &RowId| match asked.ids.is_empty() {
        true => asked.times.contains(&row.time),
        false => asked.ids.contains(row),
    };
    match answer {
        // One missing row fails a query by ids.
        Err(Failure::NotFound) if !asked.ids.is_empty() => {
            let times = index.rows.iter().map(|it| it.time);
            Some(Query {
                times: times.clone().min()?..=times.max()?,
                backwards: true,
                ..Query::of(index.collection)
            })
        }
        Ok(_) if !index.rows.iter().all(is_asked) => Some(by_ids(index)),
        Ok(_) | Err(_) => None,
    }
}

/// The history of a room with those rows of an answer that are in its index.
fn merged(router: &Router, room: BareJid<'_>, answer: &Answer) -> Option<History> {
    let level = router.level();
    let index = room_history::index(router, room);
    let rows = answer.iter().flat_map(|it| &it.rows);
    let rows = rows.filter(|row| index.is_some_and(|it| it.rows.contains(&row.id)));
    let mut all: Vec<HistoryEntry> = rows.filter_map(|it| entry_of(level, it)).collect();
    let in_memory = find_room(router, room)?.history.iter();
    // What the archive lacks can be older than its rows.
    let mut next = 0;
    for said in in_memory {
        let is_archived = row_of(level, said, room).is_some();
        let precedes = |it: &HistoryEntry| is_archived || it.stamp <= said.stamp;
        let at = match level >= Level::UNSORTED_HISTORY {
            true => next.max(all.iter().rposition(precedes).map_or(0, |at| at + 1)),
            false => all.partition_point(precedes),
        };
        all.insert(at, said.clone());
        next = at + 1;
    }
    let mut history = History::default();
    all.into_iter().for_each(|it| history.push(it));
    Some(history)
}

/// The row of the archive that has a message. The id of any other message is made from its position
/// in the log.
pub(super) fn row_of(level: Level, said: &HistoryEntry, room: BareJid<'_>) -> Option<RowId> {
    let first = said.stanza.children().next()?;
    let is_of_room = first.is("stanza-id", ns::STANZA_ID) && first.value("by")? == room.as_str();
    let (id, (index, offset)) = (first.value("id").filter(|_| is_of_room)?, said.position);
    match id.parse::<RowId>() {
        Ok(row) => (said.stamp..said.stamp + MAX_LEAD)
            .contains(&store::time_of_day_at(level, row.time))
            .then_some(row),
        Err(()) if id.ends_with(&format!("-{index}-{offset}")) => None,
        Err(()) => Some(RowId {
            time: said.stamp,
            ..RowId::foreign(&id)
        }),
    }
}

/// The message of a row, without the namespace and the real JID that the archive has added.
fn entry_of(level: Level, row: &Row) -> Option<HistoryEntry> {
    let start = ["<message xmlns='", ns::CLIENT, "'"].concat();
    let text = ["<message", checked(&row.data.0).strip_prefix(&start)?].concat();
    let tag_len = u32::try_from(first_tag(&text).len()).ok()?;
    let stanza = RoutedStanza::restored(Kind::Message, tag_len, text.into_bytes());
    let mut stanza = stanza.without_child("x", ns::MUC_USER);
    // Another server has added the delay of an imported message.
    if stanza
        .payload_attribute("id")
        .is_none_or(|it| it.parse() != Ok(row.id))
    {
        stanza = stanza.without_child("delay", ns::DELAY);
    }
    Some(HistoryEntry {
        stanza,
        stamp: store::time_of_day_at(level, row.id.time),
        position: (0, 0),
    })
}
