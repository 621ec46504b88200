//! The events `member.*`, for each change in the affiliations of a room, whatever its cause.

use super::feed::publish;
use super::{Entry, Kind, Subject, rooms};
use crate::jid::BareJid;
use crate::modules::jitsi;
use crate::modules::muc::{self, Affiliation};
use crate::router::Effects;

/// An address is about to get an affiliation.
pub(super) fn follow(cx: &mut Effects<'_>, room: BareJid<'_>, address: &str, new: Affiliation) {
    let old = muc::find_room(cx, room).and_then(|it| it.affiliations.get(address));
    let old = old.copied().unwrap_or_default();
    if old == new || jitsi::programs(cx).contains(address) {
        return;
    }
    let Some(domain) = rooms::domain_of(cx, room) else {
        return;
    };

    for kind in kinds(old, new) {
        let entry = Entry {
            kind,
            domain: domain.clone(),
            subject: Subject::Member {
                room: room.to_jid(),
                address: address.to_owned(),
                old,
                new,
            },
        };
        publish(cx, &entry);
    }
}

/// The ban of a member has two events, so that a list of members needs only two types.
fn kinds(old: Affiliation, new: Affiliation) -> impl Iterator<Item = Kind> {
    let membership = match (old >= Affiliation::Member, new >= Affiliation::Member) {
        (false, true) => Some(Kind::MemberAdded),
        (true, true) => Some(Kind::MemberUpdated),
        (true, false) => Some(Kind::MemberRemoved),
        (false, false) => None,
    };
    let unbanned = (old == Affiliation::Outcast).then_some(Kind::MemberUnbanned);
    let banned = (new == Affiliation::Outcast).then_some(Kind::MemberBanned);

    [unbanned, membership, banned].into_iter().flatten()
}
