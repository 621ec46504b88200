//! Shows the messages of a renamed user under the present JID. Clients tell sent messages from
//! received ones by that JID. The messages of a room keep the old one, which OMEMO authenticates.

use crate::jid::BareJid;
use crate::modules::incarnation;
use crate::modules::store::{Data, Row};
use crate::ns;
use crate::router::{Level, Router};
use crate::stanza::{Kind, RoutedStanza};
use crate::tag::{end_of_tag, parsed};
use crate::xml::{Xml, element};

/// The message in a row of the archive of `owner`, with the owner's present JID in `from` or `to`.
pub fn message_of(owner: BareJid<'_>, row: &Row) -> Data {
    readdressed(owner, row).map_or_else(|| row.data.clone(), |it| Data(it.bytes))
}

/// The element with the present JID of a renamed author, if the row of a room has the real JID.
/// Only users of the author's domain learn it, since the author may have left the room.
pub(super) fn renamed_author(
    router: &Router,
    asker: &str,
    archive: &str,
    row: &Row,
) -> Option<Xml> {
    if router.level() < Level::RENAMED_AUTHORS || incarnation::renames(router).next().is_none() {
        return None;
    }
    router.room_service_at(BareJid::of(archive)?.domain())?;

    let message = parsed(str::from_utf8(&row.data.0).ok()?)?;
    let sender = message.children().filter(|it| it.is("x", ns::MUC_USER));
    let real = sender.last()?.child("item")?.value("jid")?;
    let author = BareJid::of(&real)?;

    let present = router.present_jid(author.as_str(), row.id.time);
    let is_colleague = BareJid::of(asker)?.domain() == author.domain();
    let renamed = element("renamed").ns(ns::RENAMED).attr("jid", present);
    (is_colleague && present != author.as_str()).then(|| renamed.empty())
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
