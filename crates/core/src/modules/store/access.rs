//! What other modules ask of the store: ids, space, records and lookups.

use std::hash::Hasher as _;

use siphasher::sip128::{Hasher128 as _, SipHasher24};

use super::{
    Change, Collection, Content, Data, LOOKUP_LIMITS, Lookup, MAX_LOOKUPS, Query, Record, Row,
    RowId, THIS, budget, eras, journal,
};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::modules::shares;
use crate::router::{
    Budget, Effects, Level, Party, Pool, Priority, Router, SessionId, checksum_numbers,
};
use crate::stanza::RoutedStanza;
use crate::xml::Xml;

/// The longest request that is kept with a lookup.
const MAX_REQUEST_BYTES: usize = 8 << 10;
/// What essential rows, such as OMEMO keys, may take beyond the daily quota.
const QUOTA_RESERVE: u64 = 1 << 20;

/// Whether the cluster has a store. Without one, no other function here may be called.
pub(in crate::modules) fn is_on(router: &Router) -> bool {
    journal(router).settings.is_some()
}

/// A collection whose number was never used, so that a new owner of an old name inherits nothing.
pub(in crate::modules) fn new_collection(cx: &mut Effects<'_>, content: Content) -> Collection {
    cx.change_state(THIS, |it| {
        it.counters.0 += 1;
        Collection {
            content,
            number: it.counters.0,
        }
    })
}

/// A number that nobody can predict. It is the same for one collection until the position in the
/// log advances.
pub(in crate::modules) fn secret(cx: &Effects<'_>, collection: Collection) -> u128 {
    let key = journal(cx).settings.as_ref().map_or(0, |it| it.key);
    let (mut hasher, (index, offset)) =
        (SipHasher24::new_with_key(&key.to_le_bytes()), cx.position());
    for number in [collection.number, index, offset.into()] {
        hasher.write(&number.to_le_bytes());
    }
    hasher.finish128().as_u128()
}

/// The id for a row of the stanza that is being applied. A second row of one collection needs
/// [`Effects::reserve`] before.
pub(in crate::modules) fn row_id(cx: &Effects<'_>, collection: Collection) -> RowId {
    RowId {
        time: eras::next(cx),
        tag: secret(cx, collection) as u64,
    }
}

/// Joins the text of a row. If the last record has the same, as the sender's copy of a message
/// does, both share their memory.
pub(in crate::modules) fn row_data(router: &Router, pieces: &[&str]) -> Data {
    let is_same = |data: &[u8]| {
        let mut pieces = pieces.iter();
        let rest = pieces.try_fold(data, |rest, it| rest.strip_prefix(it.as_bytes()));
        rest.is_some_and(<[u8]>::is_empty)
    };

    match journal(router).records.back().map(|it| &it.change) {
        Some(Change::Put(_, row)) if is_same(&row.data.0) => row.data.clone(),
        _ => Data(pieces.concat().into()),
    }
}

/// The last row that a collection has got in this millisecond.
pub(in crate::modules) fn last_row<'a>(
    cx: &'a Effects<'_>,
    collection: Collection,
) -> Option<&'a Row> {
    let now = match cx.level() >= Level::ERAS {
        true => eras::next(cx),
        false => cx.now(),
    };

    let mut rows = journal(cx)
        .records
        .iter()
        .rev()
        .filter(|it| !matches!(it.change, Change::Put(of, _) if of.content == Content::References))
        .map_while(|it| match &it.change {
            Change::Put(of, row) => (row.id.time >= now).then_some((*of, row)),
            Change::Erase(..) | Change::EraseAll(_) | Change::Expire(..) | Change::Replace(..) => {
                None
            }
        });
    rows.find(|(of, _)| *of == collection).map(|(_, row)| row)
}

/// Whether the journal has space for so many bytes of a file. Files may take a quarter of it, so
/// that they yield to stanzas.
pub(in crate::modules) fn has_space_for_file(router: &Router, bytes: usize) -> bool {
    let Budget { used, limit } = budget(router);
    used + bytes as u64 <= limit / 4
}

/// Checks that the sender may store so many bytes of a row: by its daily quota, and by its share of
/// the journal.
pub(in crate::modules) fn claim(
    cx: &Effects<'_>,
    bytes: usize,
    priority: Priority,
) -> Result<(), StanzaCondition> {
    let (payer, priority) = match cx.has_row() {
        true => (&Party::Server, Priority::Essential),
        false => (cx.payer(), priority),
    };
    if !cx.has_row() {
        let reserve = if priority < Priority::Essential {
            0
        } else {
            QUOTA_RESERVE
        };
        shares::check_quota(cx, bytes as u64, reserve)?;
    }
    let held = cx.usage().journal.tally.of(payer);
    cx.claim_in(cx.pool(THIS), (payer, held), bytes as u64, priority)
}

/// Lets `queue` keep a stanza that will move to the store later, within the daily quota of its
/// sender. A stanza that has a row was charged.
pub(in crate::modules) fn within_quota(
    cx: &mut Effects<'_>,
    bytes: u64,
    queue: impl FnOnce(&mut Effects<'_>) -> Outcome,
) -> Outcome {
    if cx.has_row() || cx.sender().is_none() {
        return queue(cx);
    }
    if let Err(condition) = shares::check_quota(cx, bytes, 0) {
        return Outcome::Error(condition);
    }
    let outcome = queue(cx);
    if matches!(outcome, Outcome::Queued) {
        shares::charge_quota(cx, bytes);
    }
    outcome
}

/// Appends a record, and charges the sender for a row. Rows need a [`claim`]; erasures are always
/// taken.
pub(in crate::modules) fn append(cx: &mut Effects<'_>, change: Change) {
    let number = journal(cx).last + 1;
    let record = Record { number, change };
    if cx.sender().is_some() && matches!(record.change, Change::Put(..) | Change::Replace(..)) {
        cx.note_row();
        shares::charge_quota(cx, record.size());
        // A healthy cluster keeps up to half of the budget for stores that are behind.
        if budget(cx).used > budget(cx).limit / 2 {
            let payer = cx.payer().clone();
            cx.change_usage(|it| it.journal.add(number, payer, "", record.size()));
        }
    }
    push(cx, record);
}

/// Appends a record for which nobody is charged, unless stanzas may need the space: a healthy
/// cluster uses up to half of the journal. Returns the bytes that it has taken.
pub(in crate::modules) fn append_if_spare(cx: &mut Effects<'_>, change: Change) -> u64 {
    let number = journal(cx).last + 1;
    let record = Record { number, change };
    let (Budget { used, limit }, bytes) = (budget(cx), record.size());
    if used + bytes > limit / 4 * 3 {
        return 0;
    }

    push(cx, record);
    bytes
}

fn push(cx: &mut Effects<'_>, record: Record) {
    let now = match record.change {
        Change::Put(..) if cx.level() >= Level::ERAS => eras::advance(cx),
        _ => cx.now(),
    };

    cx.change_state(THIS, |it| {
        it.last = record.number;
        if let Change::Put(_, row) = &record.change {
            // The times of a busy room run ahead, and must not take those of others with them.
            it.time = it.time.max(row.id.time.min(now));
        }
        it.bytes += record.size();
        it.checksum = checksum_numbers([it.checksum, checksum_of(&record)]);
        it.records.push_back(record);
    });
}

/// Replaces the message that has the id of this tombstone.
pub(in crate::modules) fn replace(cx: &mut Effects<'_>, collection: Collection, tombstone: Row) {
    if cx.level() >= Level::TOMBSTONES_IN_PLACE {
        append(cx, Change::Replace(collection, tombstone));
    } else {
        append(cx, Change::erase(collection, tombstone.id));
        append(cx, Change::Put(collection, tombstone));
    }
}

/// Begins a lookup for the accepted IQ of a session. The module answers that IQ when it gets
/// [`Event::Answered`](crate::module::Event::Answered).
pub(in crate::modules) fn look_up(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
    query: Query,
) -> Outcome {
    let request = (request.tag_len, Data::copied(&request.bytes));
    begin(cx, session, request, query).map_or_else(Outcome::Error, |()| Outcome::Handled)
}

pub(super) fn begin(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: (u32, Data),
    query: Query,
) -> Result<(), StanzaCondition> {
    if request.1.0.len() > MAX_REQUEST_BYTES {
        return Err(StanzaCondition::NotAcceptable);
    }
    let lookup = Lookup {
        session,
        cursor: journal(cx).last(),
        query,
        request,
    };
    let (count, own) = journal(cx)
        .lookups_of(session)
        .fold((0, 0), |(count, bytes), (_, it)| {
            (count + 1, bytes + it.size())
        });
    let [always, max, of_all] = LOOKUP_LIMITS;
    if count >= MAX_LOOKUPS
        || own
            >= if journal(cx).lookup_bytes < of_all {
                max
            } else {
                always
            }
    {
        return Err(cx.exceeds("This session has the maximum number or size of unanswered queries"));
    }
    // The contacts at the same server use the same session.
    if cx.is_from_stranger() && (count >= MAX_LOOKUPS / 4 * 3 || own >= max / 4 * 3) {
        return Err(cx.exceeds(
            "The share of strangers in the unanswered queries of your server is used up",
        ));
    }
    let budget = Budget {
        used: journal(cx).lookup_bytes,
        limit: of_all,
    };
    if budget.is_contended() {
        let pool = Pool {
            name: "lookups",
            budget,
            has_reserve: false,
        };
        let payer = cx.payer().clone();
        let number = journal(cx).counters.1 + 1;
        let held = cx.usage().lookups.tally.of(&payer);
        // Anybody can add guests, so only one lookup of each is outside their share. A remote
        // domain can add routes.
        let is_granted = match payer {
            Party::Guests => count == 0,
            Party::Remote(_) | Party::Contact(_) => false,
            Party::User(_) | Party::Domain(_) | Party::Service(_) | Party::Server => own < always,
        };
        if !is_granted {
            cx.check_share(pool, (&payer, held), Priority::Normal)?;
        }
        cx.change_usage(|it| it.lookups.add(number, payer, "", lookup.size()));
    }
    cx.change_state(THIS, |it| {
        it.counters.1 += 1;
        it.lookup_bytes += lookup.size();
        it.lookups.insert((session, it.counters.1), lookup);
    });
    Ok(())
}

/// Sends the result or the error that ends the IQ of a lookup.
pub(in crate::modules) fn reply(
    cx: &mut Effects<'_>,
    lookup: &Lookup,
    answer: Result<Xml, StanzaCondition>,
) {
    let request = lookup.request();
    let reply = answer.map_or_else(
        |condition| request.error_reply(condition, cx.error_text(condition, None).as_deref()),
        |payload| request.result_reply(&payload),
    );
    if let Some(reply) = reply {
        cx.send(lookup.session, reply);
    }
}

/// The record's checksum. Of the text only the length is included, because its position in the
/// log determines it.
fn checksum_of(record: &Record) -> u64 {
    checksum_numbers(match &record.change {
        Change::Put(collection, row) | Change::Replace(collection, row) => {
            [record.size(), collection.number, row.id.time, row.id.tag]
        }
        Change::Erase(collection, id, last) => [*last, collection.number, id.time, id.tag],
        Change::EraseAll(collection) => [1, collection.number, 0, 0],
        Change::Expire(content, time) => [2, *content as u64, *time, 0],
    })
}
