//! Shows the messages of a renamed user under the present JID. Clients tell sent messages from
//! received ones by that JID.

use crate::jid::BareJid;
use crate::modules::store::{Data, Row};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::end_of_tag;

/// The message in a row of the archive of `owner`, with the owner's present JID in `from` or `to`.
pub fn message_of(owner: BareJid<'_>, row: &Row) -> Data {
    readdressed(owner, row).map_or_else(|| row.data.clone(), |it| Data(it.bytes))
}

/// The row has the JID of the other party, so the remaining address is the owner's.
fn readdressed(owner: BareJid<'_>, row: &Row) -> Option<RoutedStanza> {
    let message = RoutedStanza {
        kind: Kind::Message,
        answerable: true,
        tag_len: u32::try_from(end_of_tag(&row.data.0)?).ok()?,
        bytes: row.data.0.clone(),
    };
    let from = message.from()?;
    let to = message.to()?;
    let is_received = BareJid::of(&from) == BareJid::of(&row.peer);
    let old = BareJid::of(if is_received { &to } else { &from })?;
    if old == owner || old.domain() != owner.domain() {
        return None;
    }
    let [from, to] = [&from, &to].map(|jid| match BareJid::of(jid) == Some(old) {
        true => owner.with_resource_of(jid),
        false => jid.to_string(),
    });
    Some(message.readdressed(&from, &to))
}
