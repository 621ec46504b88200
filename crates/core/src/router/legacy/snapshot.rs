//! The versions 5 to 8 of the snapshot, for the levels 0 to 4.
//!
//! ```text
//! version u8 | length u64 | level (from 6), metadata, additions (from 7), deferred leaves (from 8) | text of all queued stanzas
//! ```
//! These bytes contain the stored types of five modules. These may gain only `Added` fields.

use std::io::{self, Read, Write};

use serde::{Deserialize, Serialize};

use super::{Blocking, Carbons, ClientOptions, Presence, PrivateXml, Rosters, options};
use crate::module::{Listed, Module};
use crate::modules::muc::Muc;
use crate::modules::muc::snapshot::{StoredLeaves, StoredRooms, StoredSharedNicks};
use crate::router::snapshot::metadata::{self, Metadata, write_texts};
use crate::router::snapshot::section::{SectionReader, write_section};
use crate::router::snapshot::{malformed, read_level};
use crate::router::{AnonymousUser, Level, Router, SessionId};

type ByName<M> = Vec<(String, <M as Module>::User)>;

/// What version 7 adds.
#[derive(Default, Serialize, Deserialize)]
struct Additions {
    clients: Vec<(SessionId, ClientOptions)>,
    blocked: ByName<Blocking>,
    rooms: StoredRooms,
    anonymous: Vec<(String, Box<AnonymousUser>)>,
    storage: ByName<PrivateXml>,
}

pub(in crate::router) fn write(router: &Router, out: &mut dyn Write) -> io::Result<()> {
    fn by_name<M: Listed>(router: &Router) -> ByName<M> {
        let all = router
            .users()
            .map(|(name, user)| (name, M::user(&user.slots)));
        let set = all.filter(|(_, state)| **state != M::User::default());
        set.map(|(name, state)| (name.to_owned(), state.clone()))
            .collect()
    }
    let metadata = metadata::of(
        router,
        |it| (Presence::session(&it.slots), Rosters::session(&it.slots)),
        |jid, it| (jid.local(), Rosters::user(&it.slots)),
    );
    let level = router.level;
    let rooms = &Muc::entry(&router.modules).state;
    let additions = Additions {
        clients: router
            .sessions()
            .filter_map(|(id, it)| Some((id, options(it)?)))
            .collect(),
        blocked: by_name::<Blocking>(router),
        rooms: StoredRooms::new(rooms),
        anonymous: router
            .users()
            .filter_map(|(name, it)| Some((name.to_owned(), it.temporary.clone()?)))
            .collect(),
        storage: by_name::<PrivateXml>(router),
    };
    out.write_all(&[5 + level.0.min(3) as u8])?;
    match level.0 {
        0 => write_section(out, &metadata),
        1 => write_section(out, &(level, metadata)),
        2 => write_section(out, &(level, metadata, additions)),
        _ => write_section(out, &(level, metadata, additions, StoredLeaves::new(rooms))),
    }?;
    write_texts(router, out)
}

pub(in crate::router) fn read(version: u8, input: &mut dyn Read) -> io::Result<Router> {
    let mut section = SectionReader::open(input)?;
    let level = match version {
        ..5 => return Err(malformed("unknown version of snapshot")),
        5 => Level(0),
        _ => read_level(&mut section)?,
    };
    let metadata: Metadata<_, _> = section.value()?;
    let (additions, departed): (Additions, StoredLeaves) = match version {
        ..7 => section.last_value().map(|()| Default::default())?,
        7 => (section.last_value()?, StoredLeaves::default()),
        _ => section.last_value()?,
    };
    let mut router = metadata.restore(
        input,
        |it, (presence, interested)| {
            *Presence::session_mut(&mut it.slots) = presence;
            *Rosters::session_mut(&mut it.slots) = interested;
        },
        |it, roster| *Rosters::user_mut(&mut it.slots) = roster,
    )?;
    router.level = level;
    Muc::entry_mut(&mut router.modules).state =
        additions
            .rooms
            .restored(departed, StoredSharedNicks::default(), Default::default());
    for (id, (carbons, blocklist, seconds)) in additions.clients {
        if let Some(session) = router.sessions.get_mut(&id) {
            *Carbons::session_mut(&mut session.slots) = carbons;
            *Blocking::session_mut(&mut session.slots) = blocklist;
            session.detach_seconds = seconds;
        }
    }
    for (name, anonymous) in additions.anonymous {
        if let Some(jid) = router.jid_named(&name)
            && let Some(jid) = jid.entity()
            && let Some(mut user) = router.users.remove(jid)
        {
            user.temporary = Some(anonymous);
            router.users.insert(jid, user);
        }
    }
    restore::<Blocking>(&mut router, additions.blocked);
    restore::<PrivateXml>(&mut router, additions.storage);
    Ok(router)
}

fn restore<M: Listed>(router: &mut Router, states: ByName<M>) {
    for (name, state) in states {
        if let Some(jid) = router.jid_named(&name) {
            router.restore_user::<M>(&jid, state);
        }
    }
}
