//! Addresses offline messages to the present JID of a renamed user: those in memory at once, and
//! stored ones when they are read.

use super::is_archived;
use crate::jid::BareJid;
use crate::router::{Effects, Item};
use crate::stanza::{RoutedStanza, stanza_id};

pub(super) fn readdress_queue(cx: &mut Effects<'_>, user: BareJid<'_>) {
    let items = cx.take_offline(user, |_| true).into_iter();
    cx.restore_offline(user, items.map(|it| readdressed(it, user)).collect());
}

/// An offline message of a user, with the present bare JID in `to` and in the id of the archive.
/// Clients ignore the ids of other JIDs.
pub(in crate::modules) fn readdressed(mut item: Item, user: BareJid<'_>) -> Item {
    if let Some(message) = with_new_jid(&item.stanza, user) {
        item.stanza = message;
    }
    item
}

fn with_new_jid(message: &RoutedStanza, user: BareJid<'_>) -> Option<RoutedStanza> {
    let to = message.to()?;
    let old = BareJid::of(&to).filter(|it| *it != user && it.domain() == user.domain())?;
    // A user can also write to their own JID.
    let own = message.from().filter(|it| BareJid::of(it) == Some(old));
    let own = own.map(|from| message.readdressed(&user.with_resource_of(&from), &to));
    // The summary of stored messages knows only the old full JIDs, so a message for a resource
    // could overtake them.
    let message = own.as_ref().unwrap_or(message);
    let to = user.as_str();
    let Some(id) = message
        .children()
        .next()
        .filter(|_| is_archived(message, old))
    else {
        return Some(message.with(Some(to), ""));
    };
    let (tag, content) = message.bytes.split_at_checked(message.tag_len as usize)?;
    let without_id = RoutedStanza {
        bytes: [tag, content.get(id.at.end..)?].concat().into(),
        ..*message
    };
    Some(without_id.with(Some(to), &stanza_id(id.value("id")?, user)))
}
