//! Imports offline messages, each only once.

use std::collections::BTreeSet;

use super::stored::waiting_key;
use super::{Message, THIS};
use crate::jid::BareJid;
use crate::modules::offline;
use crate::router::{ConfigureError, Effects, Level, Router, checksum};

/// Whether an import has brought this waiting message before.
pub(super) fn had_waiting(router: &Router, user: BareJid<'_>, message: &Message) -> bool {
    let sum = checksum(&(&message.time, &message.stanza()));
    router
        .user_state(THIS, user)
        .is_some_and(|it| it.waiting.contains_key(&sum))
}

pub(super) fn add_waiting(
    cx: &mut Effects<'_>,
    user: BareJid<'_>,
    messages: &[Message],
) -> Result<(), ConfigureError> {
    let mut done = Ok(());
    let mut seen = BTreeSet::new();
    // An export of this very cluster has messages that still wait here, in other words.
    let items = cx
        .account(user)
        .into_iter()
        .flat_map(|it| it.offline.items());
    let waiting: BTreeSet<_> = items.map(|it| waiting_key(it.stamp, &it.stanza)).collect();
    for message in messages {
        let stanza = message.stanza();
        let mut sum = checksum(&(&message.time, &stanza));
        // Somebody may have sent the same text twice within a second.
        while !seen.insert(sum) {
            sum = sum.wrapping_add(1);
        }
        if cx
            .user_state(THIS, user)
            .is_some_and(|it| it.waiting.contains_key(&sum))
        {
            continue;
        }
        let time = match cx.level() >= Level::CARRIED_RESTRICTIONS {
            true => message.time.min(cx.now()),
            false => message.time,
        };
        if !waiting.contains(&waiting_key(message.time, &stanza))
            && !cx.store_imported(user, stanza, time)
        {
            done = Err(ConfigureError::Full);
            break;
        }
        cx.change_user(THIS, user, |it| it.waiting.insert(sum, ()));
    }
    offline::deliver(cx, user);
    // An import is faster than the schedule, and would fill the memory.
    offline::move_out(cx, user);
    done
}
