//! Gives an archived message from the future the present time. Otherwise it would outlast the
//! retention, and follow all messages that are written until then.
//!
//! A repeated import recognises a message by its id and its time, so the ids of these messages are
//! remembered.
//!
//! Bound: a hash for each such message. Only administrators add them.

use super::{Message, THIS, archive_of};
use crate::jid::BareJid;
use crate::modules::archive;
use crate::router::{ConfigureError, Effects, Level, Router, checksum};

/// Appends messages to an archive, and leaves in the list what it has appended.
pub(super) fn import(
    cx: &mut Effects<'_>,
    owner: BareJid<'_>,
    messages: &mut Vec<Message>,
) -> Result<(), ConfigureError> {
    let level = cx.level();
    let now = cx.now();
    let mut redated = Vec::new();
    if level >= Level::CARRIED_RESTRICTIONS {
        messages.retain(|it| !cx.state(THIS).2.contains_key(&key(cx, owner, &it.id)));
        for message in messages.iter_mut().filter(|it| it.time > now) {
            message.time = now;
            redated.push(message.id.clone());
        }
    }

    archive::transfer::import(cx, owner, messages)?;
    for id in redated {
        let key = key(cx, owner, &id);
        cx.change_state(THIS, |it| it.2.get_mut(level)?.insert(key, ()));
    }
    Ok(())
}

/// The key of an imported message. It includes the collection, so that a later archive of the same
/// name takes the message again.
fn key(router: &Router, owner: BareJid<'_>, id: &str) -> u64 {
    let collection = archive_of(router, owner).map_or(0, |it| it.number);
    checksum(&(&collection, id))
}
