//! Occupant ids (XEP-0421) tell occupants apart who use the same nick one after the other. Only the
//! cluster can connect an id with an address.

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

use super::{THIS, find_room};
use crate::jid::BareJid;
use crate::modules::incarnation;
use crate::ns;
use crate::router::Router;
use crate::xml::{Xml, element};

/// The element with the occupant id of a bare JID.
pub(crate) fn occupant_id(router: &Router, room: BareJid<'_>, bare: &str) -> Xml {
    let id = id_of(router, room, bare, incarnation::of(router, bare));
    element("occupant-id")
        .ns(ns::OCCUPANT_ID)
        .attr("id", id)
        .empty()
}

/// The occupant ids of a user, under the former JIDs and the present one.
pub fn occupant_ids(router: &Router, room: BareJid<'_>, bare: &str) -> Vec<String> {
    incarnation::renames_of(router, bare)
        .into_iter()
        .map(|it| id_of(router, room, &it.jid, it.incarnation))
        .chain([id_of(router, room, bare, incarnation::of(router, bare))])
        .collect()
}

/// The occupant id of whoever had a bare JID at the time in the id of an imported row.
pub(in crate::modules) fn imported_occupant_id(
    router: &Router,
    room: BareJid<'_>,
    bare: &str,
    time: u64,
) -> String {
    let is_remote = BareJid::of(bare).is_none_or(|it| !router.is_local(it.domain()));
    let holder = router.author_jid(bare, time);
    match holder.filter(|it| is_remote || router.user(it).is_some()) {
        Some(present) => id_of(router, room, present, incarnation::of(router, present)),
        None => id_of(router, room, bare, incarnation::ABSENT),
    }
}

/// Whether an occupant id has the form that this server gives it.
pub fn is_own_occupant_id(id: &str) -> bool {
    id.len() == 32 && HEXLOWER.decode(id.as_bytes()).is_ok()
}

/// The present bare JIDs for occupant ids. It tries the addresses that the room knows, those of
/// renamed users, and then `others`, until it has found all.
pub fn identify<'a>(
    router: &'a Router,
    room: BareJid<'_>,
    mut ids: BTreeSet<String>,
    others: impl Iterator<Item = &'a str>,
) -> BTreeMap<String, &'a str> {
    let known = find_room(router, room).into_iter().flat_map(|it| {
        let occupants = it.occupants.iter().map(|(_, it)| it.address.bare_str());
        it.affiliations.keys().map(String::as_str).chain(occupants)
    });
    let current = |jid: &'a str| (jid, incarnation::of(router, jid), jid);
    let renamed = incarnation::renames(router);
    let renamed = renamed.map(|it| (it.jid.as_str(), it.incarnation, it.present.as_str()));

    let mut found = BTreeMap::new();
    for (jid, number, present) in known.map(current).chain(renamed).chain(others.map(current)) {
        if ids.is_empty() {
            break;
        }
        if let Some(id) = ids.take(&id_of(router, room, jid, number)) {
            found.insert(id, present);
        }
    }
    found
}

/// The occupant id of a bare JID with this incarnation.
pub fn id_of(router: &Router, room: BareJid<'_>, bare: &str, number: u32) -> String {
    let rooms = router.state(THIS);
    let salt = rooms.service_at(room.domain()).map_or(0, |it| it.salt);

    let mut text = salt.to_be_bytes().to_vec();
    // A slash occurs in neither of the two.
    text.extend_from_slice(format!("{}/{bare}", rooms.name_of(room)).as_bytes());
    if number > 0 {
        text.extend_from_slice(format!("/{number}").as_bytes());
    }
    HEXLOWER.encode(&digest(&SHA256, &text).as_ref()[..16])
}
