//! Moves the affiliations, the reserved nicks and the created rooms of a renamed user.

use super::admin::announce_affiliation;
use super::{
    Affiliation, RoomService, THIS, change_room, extras, find_room, granted, self_registered,
    shares,
};
use crate::jid::{BareJid, Jid};
use crate::module::RenameObstacle;
use crate::router::{Effects, Router};

/// The settings of a service do not follow a rename: an operator would restore the old name, and a
/// newcomer would get its privileges.
pub(super) fn obstacle(router: &Router, user: BareJid<'_>) -> Option<RenameObstacle> {
    let names_user = |it: &&RoomService| it.listed().any(|it| it == user.as_str());
    let service = router.state(THIS).services().find(names_user)?;
    Some(RenameObstacle::RoomService(service.domain.clone()))
}

pub(super) fn follow(cx: &mut Effects<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    let affiliated = cx.state(THIS).affiliated_with(old.as_str());
    for room in affiliated.iter().filter_map(Jid::entity) {
        move_creator(cx, room, old, new);
        move_affiliation(cx, room, old.as_str(), new.as_str());
    }
    // All rooms are searched only for a creator who has given up one of them.
    if cx.usage().rooms.named(old.as_str()) > 0 {
        for room in cx
            .rooms_created_by(old.as_str())
            .iter()
            .filter_map(Jid::entity)
        {
            move_creator(cx, room, old, new);
        }
    }
}

fn move_creator(cx: &mut Effects<'_>, room: BareJid<'_>, old: BareJid<'_>, new: BareJid<'_>) {
    if shares::creator(cx, room).name() == old.as_str() {
        let party = shares::party_at(cx, room, &new.to_jid());
        shares::set_creator(cx, room, party);
    }
}

/// If the new JID already has an affiliation, the higher one counts. A ban of the user always
/// stays.
fn move_affiliation(cx: &mut Effects<'_>, room: BareJid<'_>, old: &str, new: &str) {
    let Some(found) = find_room(cx, room) else {
        return;
    };
    let own = found.affiliations.get(old).copied().unwrap_or_default();
    let affiliation = match found.affiliations.get(new) {
        Some(granted) if own != Affiliation::Outcast => own.max(*granted),
        _ => own,
    };
    let nick = found.nick_reserved_for(old).map(str::to_owned);
    let reason = found.ban_reasons().get(old).cloned();
    let keeps_marks = found.affiliations.get(new) < Some(&Affiliation::Member);
    let is_unreviewed = keeps_marks && found.extras.unreviewed.contains_key(old);
    let is_group_member = keeps_marks && found.is_group_member(old);

    let changes = [(old, Affiliation::None), (new, affiliation)];
    for (jid, affiliation) in changes {
        shares::set_affiliation(cx, room, jid, affiliation);
    }
    if let Some(nick) = nick {
        change_room(cx, room, |it| it.reserve(&nick, new));
    }
    if let Some(reason) = reason {
        extras::set_ban_reason(cx, room, new, &reason);
    }
    if is_group_member {
        granted::mark(cx, room, new);
    }
    if is_unreviewed {
        self_registered::mark(cx, room, new);
    }

    for (jid, affiliation) in changes {
        if !cx.state(THIS).owns_all(room, jid) {
            announce_affiliation(cx, room, jid, affiliation, "");
        }
    }
}
