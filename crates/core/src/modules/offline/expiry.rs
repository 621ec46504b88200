//! Ends offline messages by their age.

use super::{Backlog, deliver, is_archived, storage};
use crate::jid::BareJid;
use crate::modules::store::{self, Row, RowId};
use crate::router::{ConfigureError, Effects, Item};

/// Whether a message of a user precedes the time of an id.
pub(in crate::modules) fn is_older(item: &Item, user: BareJid<'_>, time: u64) -> bool {
    // The message's id in the archive also tells the age of a message whose stamp came from a wrong
    // clock.
    let archived = || {
        let first = item.stanza.children().next();
        let id = first.filter(|_| is_archived(&item.stanza, user))?;
        id.value("id")?.parse::<RowId>().ok()
    };
    item.stamp < store::time_of_day(time) && archived().is_none_or(|it| it.time < time)
}

/// Ends the messages of a user that precede the time of an id: those in memory, and those among
/// the stored ones of which a node has read the [heads](Backlog::head) with this cursor.
pub(in crate::modules) fn expire(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    time: u64,
    (cursor, heads): (u64, &[Row]),
) -> Result<(), ConfigureError> {
    // A head has no children, so only its stamp can be checked.
    let is_old =
        |row: &&Row| Backlog::item(row).is_some_and(|it| it.stamp < store::time_of_day(time));
    let heads: Vec<Row> = heads.iter().filter(is_old).cloned().collect();
    let mut ended = match heads.is_empty() {
        true => Vec::new(),
        false => storage::take(cx, user, cursor, &heads)?,
    };

    let account = cx.account(user).ok_or(ConfigureError::Unknown)?;
    let queue = account.offline.items();
    let chosen: Vec<bool> = queue.map(|it| is_older(it, user, time)).collect();
    ended.extend(cx.take_offline(user, |at| chosen.get(at) == Some(&true)));

    for item in &ended {
        cx.count_expired(item);
    }
    deliver(cx, user);
    Ok(())
}
