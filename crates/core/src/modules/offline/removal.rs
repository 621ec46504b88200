//! Returns the stored offline messages of a removed user to their senders, and then erases them.
//!
//! No session waits for these rows, so the leader reads them, page by page, and proposes their
//! [heads](Backlog::head).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::backlog::Runs;
use super::{Backlog, THIS};
use crate::error::StanzaCondition;
use crate::module::Stored;
use crate::modules::incarnation;
use crate::modules::store::{self, Change, Collection, Content, Page, Query, RowId};
use crate::router::{
    Added, ConfigureError, Effects, Level, Router, Shared, checksum_numbers, levels,
};

/// The commands of this module.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Answers the query of [`next_return`] with the heads of the rows.
    Return(Query, Page),
}

levels!(Command { Return => Level::OFFLOAD });

/// The number of remaining messages, the last returned row, and the rows that waited.
type Progress = (u64, Option<RowId>, Runs);

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    /// The collections of removed users that still have messages, by their numbers.
    collections: Shared<BTreeMap<u64, Progress>>,
    /// The sum of the remaining messages.
    messages: u64,
    /// See [`super::skipped`].
    pub(super) skipped: Added<{ Level::ARCHIVED_OVERFLOW.0 }, u64>,
}

impl Stored for State {
    /// A removed user has one small entry, and only until its messages are returned.
    fn size(&self) -> u64 {
        0
    }

    fn checksum(&self) -> u64 {
        let first = self.collections.keys().next();
        first.map_or(0, |it| checksum_numbers([*it, self.messages])) ^ *self.skipped
    }
}

/// The query for the next messages that must be returned, if there are any.
pub fn next_return(router: &Router) -> Option<Query> {
    let (&number, (_, after, _)) = router.state(THIS).collections.first_key_value()?;
    let content = Content::Items;
    Some(Query {
        after: after.iter().copied().collect(),
        ..Query::of(Collection { content, number })
    })
}

/// The number of messages that must still be returned.
pub(crate) fn unreturned(router: &Router) -> u64 {
    router.state(THIS).messages
}

pub(super) fn collections(router: &Router) -> impl Iterator<Item = u64> {
    router.state(THIS).collections.keys().copied()
}

/// Takes over the backlog of a user who was removed.
pub(super) fn begin(cx: &mut Effects<'_>, backlog: &Backlog) {
    match (backlog.collection(), backlog.messages()) {
        (None, _) => {}
        (Some(collection), 0) => store::append(cx, Change::EraseAll(collection)),
        (Some(Collection { number, .. }), messages) => cx.change_state(THIS, |it| {
            let runs = backlog.summary.as_ref().map(|it| it.runs.clone());
            it.collections
                .to_mut()
                .insert(number, (messages, None, runs.unwrap_or_default()));
            it.messages += messages;
        }),
    }
}

pub(super) fn continue_with(
    cx: &mut Effects<'_>,
    Command::Return(query, page): Command,
) -> Result<(), ConfigureError> {
    if next_return(cx).as_ref() != Some(&query) {
        return Err(ConfigureError::Changed);
    }
    let runs = cx.state(THIS).collections.values().next().map(|it| &it.2);
    let rows = page.rows.iter();
    let waiting = rows.filter(|row| runs.is_some_and(|it| it.contains(row.id)));
    let items: Vec<_> = waiting.filter_map(Backlog::item).collect();
    let after = page
        .rows
        .last()
        .filter(|_| !page.is_complete)
        .map(|it| it.id);
    let number = query.collection.number;
    let found = items.len() as u64;
    let expected = cx.change_state(THIS, |it| {
        let collections = it.collections.to_mut();
        let (before, _, runs) = collections.remove(&number).unwrap_or_default();
        let remaining = after.map_or(0, |_| before.saturating_sub(found));
        collections.extend(after.map(|_| (number, (remaining, after, runs))));
        it.messages -= before - remaining;
        before - remaining
    });
    // The two differ only after a gap of the store, or a recovery.
    cx.count_accepted(found.saturating_sub(expected));
    cx.count_discarded(expected.saturating_sub(found));
    for item in &items {
        cx.expire(item, Some(StanzaCondition::ServiceUnavailable));
    }
    if after.is_none() {
        store::append(cx, Change::EraseAll(query.collection));
        incarnation::request_scrubbing(cx);
    }
    Ok(())
}
