//! What other modules ask of the store: ids, space, records and lookups.

use std::hash::Hasher as _;

use siphasher::sip128::{Hasher128 as _, SipHasher24};

use super::{
    Change, Collection, Content, Data, LOOKUPS, Lookup, Query, Record, RowId, THIS, budget, journal,
};
use crate::error::StanzaCondition;
use crate::module::Outcome;
use crate::router::{Budget, Effects, Router, SessionId, checksum_numbers};
use crate::stanza::RoutedStanza;
use crate::xml::Xml;

/// The longest request that is kept with a lookup.
const REQUEST_BYTES: usize = 8 << 10;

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

/// A number that nobody can predict. It is the same for one collection until the position in the log advances.
pub(in crate::modules) fn secret(cx: &Effects<'_>, collection: Collection) -> u128 {
    let key = journal(cx).settings.as_ref().map_or(0, |it| it.key);
    let (mut hasher, (index, offset)) =
        (SipHasher24::new_with_key(&key.to_le_bytes()), cx.position());
    for number in [collection.number, index, offset.into()] {
        hasher.write(&number.to_le_bytes());
    }
    hasher.finish128().as_u128()
}

/// The id for a row of the stanza that is being applied. A second row of one collection needs [`Effects::reserve`] before.
pub(in crate::modules) fn row_id(cx: &Effects<'_>, collection: Collection) -> RowId {
    RowId {
        time: journal(cx).time.max(cx.now()),
        tag: secret(cx, collection) as u64,
    }
}

/// Whether the journal has space for so many bytes of a row. Files may take a quarter of it, so that they yield to stanzas.
pub(in crate::modules) fn has_space(router: &Router, content: Content, bytes: usize) -> bool {
    let Budget { used, limit } = budget(router);
    used + bytes as u64
        <= if content == Content::Files {
            limit / 4
        } else {
            limit
        }
}

/// Appends a record. Rows need [`has_space`]; erasures are always taken.
pub(in crate::modules) fn append(cx: &mut Effects<'_>, change: Change) {
    cx.change_state(THIS, |it| {
        it.last += 1;
        let record = Record {
            number: it.last,
            change,
        };
        if let Change::Put(_, row) = &record.change {
            it.time = it.time.max(row.id.time);
        }
        it.bytes += record.size();
        it.checksum = checksum_numbers([it.checksum, record.checksum()]);
        it.records.push_back(record);
    });
}

/// Begins a lookup for the accepted IQ of a session. The module answers that IQ when it gets [`Event::Answered`].
pub(in crate::modules) fn look_up(
    cx: &mut Effects<'_>,
    session: SessionId,
    request: &RoutedStanza,
    query: Query,
) -> Outcome {
    if request.bytes.len() > REQUEST_BYTES {
        return Outcome::Error(StanzaCondition::NotAcceptable);
    }
    let request = (request.tag_len, Data::copied(&request.bytes));
    let lookup = Lookup {
        session,
        cursor: journal(cx).last(),
        query,
        request,
    };
    // Reading goes on while the journal is full.
    let Budget { used, limit } = budget(cx);
    if journal(cx).lookups_of(session).count() >= LOOKUPS || used > limit + limit / 4 {
        return Outcome::Error(StanzaCondition::ResourceConstraint);
    }
    cx.change_state(THIS, |it| {
        it.counters.1 += 1;
        it.bytes += lookup.size();
        it.lookups.insert((session, it.counters.1), lookup);
    });
    Outcome::Handled
}

/// Sends the result or the error that ends the IQ of a lookup.
pub(in crate::modules) fn reply(
    cx: &mut Effects<'_>,
    lookup: &Lookup,
    answer: Result<Xml, StanzaCondition>,
) {
    let request = lookup.request();
    let reply = answer.map_or_else(
        |condition| request.error_reply(condition, None),
        |payload| request.result_reply(&payload),
    );
    if let Some(reply) = reply {
        cx.send(lookup.session, reply);
    }
}
