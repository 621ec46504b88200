//! What releases 0.1 and 0.2 have fixed, before there were modules: digests, snapshots and quotas
//! below level 5, and three commands. `unchecked` has the same role for releases up to 0.7. Nothing
//! new goes here.

pub(super) mod quota;
pub(super) mod snapshot;
pub(super) mod unchecked;

use super::{ConfigureError, Digest, Effects, Session, User, checksum_numbers};
use crate::module::{Listed, Stored};
use crate::modules::blocking::Blocking;
use crate::modules::carbons::Carbons;
use crate::modules::muc::{self, RoomService};
pub(super) use crate::modules::muc::{broadcast_deferred_leaves, destroy as destroy_room};
use crate::modules::presence::Presence;
use crate::modules::private_xml::PrivateXml;
use crate::modules::roster::Rosters;

/// Whether a client gets carbons, whether it has asked for its blocklist, and how long its session
/// waits.
type ClientOptions = (bool, bool, u32);

pub(super) fn serve_rooms(
    cx: &mut Effects<'_>,
    domain: &str,
    salt: u128,
    creators: &[&str],
    owners: &[&str],
) -> Result<(), ConfigureError> {
    let service = (!domain.is_empty()).then(|| RoomService::new(domain, salt, creators, owners));
    muc::serve(cx, service)
}

/// The options of a session, unless they are the default.
fn options(session: &Session) -> Option<ClientOptions> {
    let slots = &session.slots;
    Some((
        *Carbons::session(slots),
        *Blocking::session(slots),
        session.detach_seconds,
    ))
    .filter(|it| *it != ClientOptions::default())
}

pub(super) fn digest_session(session: &Session, shared: Option<(u64, u64)>, digest: &mut Digest) {
    let slots = &session.slots;
    digest.add(&(
        Presence::session(slots).checksums(),
        Rosters::session(slots),
        shared,
    ));
    options(session).iter().for_each(|it| digest.add(it));
}

pub(super) fn user_checksum(user: &User, credentials: u64, anonymous: Option<u64>) -> u64 {
    let (contacts, versions) = Rosters::user(&user.slots).checksums();
    let base = checksum_numbers([
        credentials,
        user.sessions.checksum(),
        user.offline.checksum(),
        contacts,
        versions,
    ]);
    // Release 0.1 knows none of these, so each counts only if it is there.
    let set = |checksum: u64| Some(checksum).filter(|it| *it != 0);
    let later = [
        set(Blocking::user(&user.slots).checksum()).map(|it| checksum_numbers([credentials, it])),
        set(PrivateXml::user(&user.slots).checksum())
            .map(|it| checksum_numbers([credentials, it, 1])),
        anonymous.map(|it| checksum_numbers([credentials, it])),
    ];
    later.into_iter().flatten().fold(base, u64::wrapping_add)
}
