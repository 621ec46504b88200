//! The whole state as bytes.
//!
//! ```text
//! version u8 | length of the outline u64 | outline (postcard) | text of all queued stanzas: sessions, then users
//! ```
//! Integers are little-endian. The first build reads only version 5, which is written as long as the level is 0. Version 6
//! has the [`Level`] in front of the outline. Version 7 also has [`Additions`] behind it, and contains a text that several
//! queues share only where it occurs first. Version 8 has the departures that were put off behind the additions, and
//! version 9 has [`Interop`] behind these.
//!
//! A snapshot is written and read piece by piece. It is written from a clone of the state that
//! shares the queues and contact lists with the original. So even a full state does not double in
//! memory, and writing a snapshot does not block `apply`.

mod devices;
mod outline;
mod rooms;
mod storage;
mod temporary;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Read, Write};

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::bridges::shared::{SharedSession, build_indices};
use super::sessions::copies::Copies;
use super::sessions::item::ItemHead;
use super::{
    Blocklist, Bridge, ClientOptions, Item, Level, Malformed, Newer, Queue, Router, Session,
    SessionId, Storage, User,
};
use crate::stanza::{Kind, Routed};
use devices::Devices;
use outline::Outline;
use rooms::{DepartedOutline, RoomsOutline, SharedNicksOutline};
use storage::StorageOutline;
use temporary::TemporaryUsers;

/// The version without a level, for level 0.
const WITHOUT_LEVEL: u8 = 5;
/// The version without additions, for level 1.
const WITHOUT_ADDITIONS: u8 = 6;
/// The version without departures, for level 2.
const WITHOUT_DEPARTURES: u8 = 7;
/// The version without [`Interop`], for levels 3 and 4.
const WITHOUT_INTEROP: u8 = 8;
const VERSION: u8 = 9;
/// No stanza is longer. The bound protects a reader from damaged lengths.
const TEXT_BYTES: usize = 16 << 20;

/// What the state has beside the outline. Each subject has a structure of its own, so that none of them changes when
/// another one is added at the end.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Additions {
    devices: Devices,
    rooms: RoomsOutline,
    temporary: TemporaryUsers,
    storage: StorageOutline,
}

/// What the state has from level 5 on.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Interop {
    former: Vec<(String, u64)>,
    shared_nicks: SharedNicksOutline,
}

/// All that follows the outline, in the order of the versions that added it.
type Later = (Additions, DepartedOutline, Interop);

impl Router {
    /// Writes the state in the form that [`Self::read_snapshot`] reads. Only the outline is held in
    /// memory.
    ///
    /// # Errors
    /// Any error of `out`.
    ///
    /// # Panics
    /// Never: postcard refuses only types that cannot be encoded, and these can.
    pub fn write_snapshot(&self, out: &mut dyn Write) -> io::Result<()> {
        let mut outline = Outline::new(self);
        let items = || {
            self.sessions
                .values()
                .flat_map(|session| session.queue.items())
        };
        let (mut known, mut written) = (Texts::default(), Texts::default());
        if self.level >= Level::ROOMS {
            let heads = outline
                .sessions
                .iter_mut()
                .flat_map(|(_, session)| &mut session.items);
            let repeated = heads.zip(items()).filter(|(_, item)| !known.take(item));
            repeated.for_each(|(head, _)| head.repeat());
        }
        let (version, outline) = match self.level {
            Level(0) => (WITHOUT_LEVEL, postcard::to_stdvec(&outline)),
            Level(1) => (
                WITHOUT_ADDITIONS,
                postcard::to_stdvec(&(self.level, outline)),
            ),
            level => {
                let additions = Additions {
                    devices: Devices::new(self),
                    rooms: RoomsOutline::new(&self.rooms),
                    temporary: TemporaryUsers::new(self),
                    storage: StorageOutline::new(self),
                };
                let all = (level, outline, additions);
                let departed = DepartedOutline::new(&self.rooms);
                if level < Level::DEPARTURES {
                    (WITHOUT_DEPARTURES, postcard::to_stdvec(&all))
                } else if level < Level::INTEROP {
                    (WITHOUT_INTEROP, postcard::to_stdvec(&(all, departed)))
                } else {
                    let interop = Interop {
                        former: self.former.clone(),
                        shared_nicks: SharedNicksOutline::new(&self.rooms),
                    };
                    (VERSION, postcard::to_stdvec(&(all, departed, interop)))
                }
            }
        };
        let outline = outline.expect("the outline can be encoded");
        out.write_all(&[version])?;
        out.write_all(&(outline.len() as u64).to_le_bytes())?;
        out.write_all(&outline)?;
        let offline = self.users.values().flat_map(|user| user.offline.items());
        let first = |item: &&Item| version < WITHOUT_DEPARTURES || written.take(item);
        items()
            .chain(offline)
            .filter(first)
            .try_for_each(|item| out.write_all(&item.stanza.bytes))
    }

    /// Reads the state that [`Self::write_snapshot`] wrote. `input` must end after it.
    ///
    /// # Errors
    /// Any error of `input`, and [`io::ErrorKind::InvalidData`] with a [`Malformed`] if the
    /// snapshot is incomplete, or with a [`Newer`] if only a newer build can read it.
    pub fn read_snapshot(input: &mut dyn Read) -> io::Result<Self> {
        let (level, outline, (additions, departed, interop)) = read_outline(input)?;
        let rooms = additions.rooms.restored(departed, interop.shared_nicks);
        let mut bridges = outline.bridges;
        let mut texts = Texts::default();
        let mut sessions = BTreeMap::new();
        for (id, outline) in outline.sessions {
            let items = read_items(input, outline.items, &mut texts)?;
            let bridge = bridges.get(outline.name.as_str());
            let limits = bridge
                .map(|bridge: &Bridge| bridge.limits)
                .unwrap_or_default();
            let session = Session {
                name: outline.name,
                managed: outline.managed,
                counter_base: outline.counter_base,
                epoch: outline.epoch,
                attached: outline.attached,
                stream: outline.stream,
                since: outline.since,
                accepted: outline.accepted,
                queue: Queue::restore(outline.confirmed, items),
                carried: outline.carried,
                newcomer: outline.newcomer,
                unconfirmed: outline.unconfirmed,
                availability: outline.availability,
                presence: outline.presence.map(|(tag_len, bytes)| {
                    let presence = Routed {
                        kind: Kind::Presence,
                        answerable: true,
                        tag_len,
                        bytes: bytes.into(),
                    };
                    presence.into()
                }),
                directed: outline.directed,
                interested: outline.interested,
                options: ClientOptions::default(),
                limits,
                shared: outline.shared.map(|shared| Box::new(shared.restored())),
            };
            sessions.insert(id, session);
        }
        let mut users = BTreeMap::new();
        for (name, outline) in outline.users {
            let user = User {
                credentials: outline.credentials.into(),
                sessions: outline.sessions,
                offline: Queue::restore(0, read_items(input, outline.offline, &mut texts)?).into(),
                roster: outline.roster.into(),
                blocked: Blocklist::default(),
                storage: Storage::default(),
                version: outline.version,
                last_removal: outline.last_removal,
                temporary: None,
            };
            users.insert(name, user);
        }
        if input.read(&mut [0])? > 0 {
            return Err(malformed("snapshot has a tail"));
        }
        additions.devices.restore(&mut sessions, &mut users);
        additions.temporary.restore(&mut users);
        additions.storage.restore(&mut users);
        let with = |test: fn(&Session) -> bool| -> BTreeSet<SessionId> {
            sessions
                .iter()
                .filter(|(_, session)| test(session))
                .map(|(id, _)| *id)
                .collect()
        };
        let detached = with(|session| session.attached.is_none());
        let contested = with(|session| session.newcomer.is_some());
        let queues = sessions.values().map(|session: &Session| &session.queue);
        let offline = users.values().map(|user: &User| &*user.offline);
        let all: u64 = queues.clone().chain(offline).map(Queue::cost).sum();
        let mut copies = Copies::default();
        let repeated: u64 = queues
            .flat_map(Queue::items)
            .map(|item| copies.add(item))
            .sum();
        let presences: u64 = sessions.values().map(Session::kept_bytes).sum();
        let contacts = users.values().flat_map(|user: &User| user.roster.iter());
        let contacts: u64 = contacts.map(|(jid, contact)| contact.cost(jid)).sum();
        let own = |user: &User| user.blocked.cost() + user.storage.cost();
        let own: u64 = users.values().map(own).sum();
        build_indices(&mut bridges, &sessions);
        let shared = sessions
            .values()
            .filter_map(|session| session.shared.as_deref());
        let requests: u64 = shared.map(SharedSession::kept_bytes).sum();
        Ok(Self {
            level,
            cluster: outline.cluster,
            former: interop.former,
            domain: outline.domain,
            limits: outline.limits,
            configuration_generation: outline.configuration_generation,
            nodes: outline.nodes,
            removed_nodes: outline.removed_nodes,
            bridges,
            users: users.into(),
            removed_generation: outline.removed_generation,
            sessions,
            detached,
            contested,
            ledger: outline.ledger,
            queued_bytes: all - repeated,
            copies,
            kept_bytes: presences + contacts + own + requests + rooms.bytes(),
            rooms,
        })
    }
}

fn read_outline(input: &mut dyn Read) -> io::Result<(Level, Outline, Later)> {
    let (mut version, mut len) = ([0], [0; 8]);
    input.read_exact(&mut version)?;
    if version > [VERSION] {
        return Err(invalid(Newer::new("snapshot version", version[0])));
    }
    input.read_exact(&mut len)?;
    // The vector grows with the bytes that arrive, not with the length that was announced.
    let mut outline = Vec::new();
    Read::take(&mut *input, u64::from_le_bytes(len)).read_to_end(&mut outline)?;
    match version {
        [WITHOUT_LEVEL] => Ok((Level::default(), decode(&outline)?, Default::default())),
        [WITHOUT_ADDITIONS..=VERSION] => {
            // The outline of an unknown level may have another form, so the level is read by itself.
            let (level, outline) = postcard::take_from_bytes::<Level>(&outline)
                .map_err(|_| malformed("unreadable snapshot"))?;
            let level = level.supported().map_err(invalid)?;
            let (outline, additions) = match version {
                [VERSION] => decode(outline)?,
                [WITHOUT_INTEROP] => {
                    let (outline, additions, departed) = decode(outline)?;
                    (outline, (additions, departed, Interop::default()))
                }
                [WITHOUT_DEPARTURES] => {
                    let (outline, additions) = decode(outline)?;
                    (
                        outline,
                        (additions, DepartedOutline::default(), Interop::default()),
                    )
                }
                _ => (decode(outline)?, Default::default()),
            };
            Ok((level, outline, additions))
        }
        _ => Err(malformed("unknown version of snapshot")),
    }
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    match postcard::take_from_bytes(bytes) {
        Ok((value, [])) => Ok(value),
        Ok(_) | Err(_) => Err(malformed("unreadable snapshot")),
    }
}

fn read_items(
    input: &mut dyn Read,
    heads: Vec<ItemHead>,
    texts: &mut Texts,
) -> io::Result<VecDeque<Item>> {
    let mut items = VecDeque::with_capacity(heads.len());
    for head in heads {
        let text = match head.is_repeated() {
            true => texts.0.get(&head.place()).cloned(),
            false => Some(read_text(input, head.len())?),
        };
        let item = text.and_then(|text| head.item(text));
        let item = item.ok_or_else(|| malformed("bad stanza in snapshot"))?;
        texts.take(&item);
        items.push_back(item);
    }
    Ok(items)
}

/// The texts that several queues share, by their places in the log.
#[derive(Debug, Default)]
struct Texts(BTreeMap<(u64, u32), Bytes>);

impl Texts {
    /// Remembers the text of an item. Returns false if it is known already.
    fn take(&mut self, item: &Item) -> bool {
        let text = item.shared_text();
        text.is_none_or(|text| {
            let known = self.0.insert(text.place, item.stanza.bytes.clone());
            known.is_none()
        })
    }
}

fn read_text(input: &mut dyn Read, len: usize) -> io::Result<Bytes> {
    if len > TEXT_BYTES {
        return Err(malformed("stanza in snapshot is larger than any can be"));
    }
    let mut text = vec![0; len];
    input.read_exact(&mut text)?;
    Ok(text.into())
}

fn malformed(what: &'static str) -> io::Error {
    invalid(Malformed(what))
}

fn invalid(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
