//! The event `message.deleted`. It follows the removal and not the request, because a retraction
//! may name a message of somebody else. Each version in each archive has its own event.

use super::feed::publish;
use super::{Entry, Kind, Subject, rooms};
use crate::jid::BareJid;
use crate::modules::archive::{FoundMessage, Removal, Remover};
use crate::modules::store::{Collection, Row};
use crate::router::Effects;

pub(super) fn report(cx: &mut Effects<'_>, owner: BareJid<'_>, removal: Removal) {
    let is_room = cx.account(owner).is_none();
    let domain = match is_room {
        true => rooms::domain_of(cx, owner),
        false => Some(owner.domain().to_owned()),
    };
    let Some(domain) = domain else { return };

    let entry = Entry {
        kind: Kind::MessageDeleted,
        domain,
        subject: Subject::Removal {
            owner: owner.to_jid(),
            is_room,
            removal,
        },
    };
    publish(cx, &entry);
}

pub(super) fn moderated(cx: &mut Effects<'_>, room: BareJid<'_>, id: &str, row: Option<&Row>) {
    let removal = match row {
        // A moderator can also name a tombstone.
        Some(row) if FoundMessage::of_row(Collection::default(), row).is_none() => return,
        Some(row) => Removal::of_row(row, Remover::Moderator),
        None => Removal {
            id: id.to_owned(),
            origin_id: None,
            peer: String::new(),
            by: Remover::Moderator,
        },
    };
    report(cx, room, removal);
}
