//! The kernel's state in a snapshot: the metadata, and the texts of queued stanzas that follow it.
//!
//! Every later build reads these bytes, so neither the types below nor those of their fields may
//! change. A test compares the bytes with stored ones. `S` and `U` are what a version of the
//! snapshot adds to each session and each user.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Read, Write};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::malformed;
use super::section::Sequence;
use crate::jid::{BareJid, Jid};
use crate::modules::{SessionSlots, UserSlots};
use crate::router::bridges::shared::{SharedSession, build_indices};
use crate::router::sessions::item::ItemHead;
use crate::router::{
    BindRequest, Bridge, ChecksummedMap, CounterBase, Item, Ledger, Level, Limits, NodeRecord,
    NodeRun, Position, Queue, Router, SealedSecret, Session, SessionId, User,
};

/// No stanza is longer. The bound protects a reader from damaged lengths.
const MAX_TEXT_BYTES: usize = 16 << 20;

/// The kernel's state without the texts of queued stanzas, as it is read.
pub(in crate::router) type Metadata<S, U> =
    Layout<Vec<(SessionId, SessionMetadata<S>)>, Vec<(String, UserMetadata<U>)>>;

/// The fields of [`Metadata`], for any sequences of sessions and users.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::router) struct Layout<Sessions, Users> {
    cluster: String,
    domain: String,
    limits: Limits,
    configuration_generation: u64,
    nodes: BTreeMap<u64, NodeRecord>,
    removed_nodes: Vec<NodeRun>,
    bridges: BTreeMap<String, Bridge>,
    sessions: Sessions,
    /// By their bare JIDs, or before version 9 by their localparts.
    users: Users,
    removed_generation: u32,
    ledger: Ledger,
}

#[derive(Debug, Serialize, Deserialize)]
pub(in crate::router) struct SessionMetadata<S> {
    name: Jid,
    managed: bool,
    counter_base: CounterBase,
    epoch: u32,
    attached: Option<NodeRun>,
    stream: u64,
    since: u64,
    accepted: u64,
    confirmed: u64,
    carried: u64,
    newcomer: Option<BindRequest>,
    unconfirmed: bool,
    added: S,
    shared: Option<Box<SharedSession>>,
    items: Vec<ItemHead>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(in crate::router) struct UserMetadata<U> {
    credentials: SealedSecret,
    sessions: ChecksummedMap<String, SessionId>,
    offline: Vec<ItemHead>,
    added: U,
}

/// The [`Metadata`] of a state for writing. It converts one session or user at a time.
pub(in crate::router) fn of<'a, S: Serialize, U: Serialize>(
    router: &'a Router,
    of_session: impl Fn(&'a Session) -> S + Copy,
    of_user: impl Fn(BareJid<'a>, &'a User) -> (&'a str, U) + Copy,
) -> impl Serialize {
    let sessions = move || {
        let mut is_first = first_occurrences(router);
        router.sessions().map(move |(id, session)| {
            let heads = session
                .queue
                .items()
                .map(|item| ItemHead::new(item, !is_first(item)));
            let metadata = SessionMetadata {
                name: session.name.clone(),
                managed: session.managed,
                counter_base: session.counter_base,
                epoch: session.epoch,
                attached: session.attached,
                stream: session.stream,
                since: session.since,
                accepted: session.accepted,
                confirmed: session.queue.confirmed(),
                carried: session.carried,
                newcomer: session.newcomer,
                unconfirmed: session.unconfirmed,
                added: of_session(session),
                shared: session.shared.clone(),
                items: heads.collect(),
            };
            (id, metadata)
        })
    };
    let users = move || {
        router.users.iter().map(move |(jid, user)| {
            let (name, added) = of_user(jid, user);
            let metadata = UserMetadata {
                credentials: (*user.credentials).clone(),
                sessions: user.sessions.clone(),
                offline: user
                    .offline
                    .items()
                    .map(|item| ItemHead::new(item, false))
                    .collect(),
                added,
            };
            (name, metadata)
        })
    };
    let bridge = |(domain, bridge): (&String, &Bridge)| (domain.clone(), bridge.outline());
    Layout {
        cluster: router.cluster.clone(),
        domain: router.domain.clone(),
        limits: router.limits,
        configuration_generation: router.configuration_generation,
        nodes: router.nodes.clone(),
        removed_nodes: router.removed_nodes.clone(),
        bridges: router.bridges.iter().map(bridge).collect(),
        sessions: Sequence(router.sessions.len(), sessions),
        users: Sequence(router.users.len(), users),
        removed_generation: router.removed_generation,
        ledger: router.ledger,
    }
}

impl<S, U> Metadata<S, U> {
    /// Reads the texts, and builds the kernel's state with all that is derived from it.
    pub(in crate::router) fn restore(
        self,
        input: &mut dyn Read,
        to_session: impl Fn(&mut Session, S),
        to_user: impl Fn(&mut User, U),
    ) -> io::Result<Router> {
        let mut router = Router {
            cluster: self.cluster,
            domain: self.domain,
            limits: self.limits,
            configuration_generation: self.configuration_generation,
            nodes: self.nodes,
            removed_nodes: self.removed_nodes,
            bridges: self.bridges,
            removed_generation: self.removed_generation,
            ledger: self.ledger,
            ..Router::default()
        };
        let mut texts = BTreeMap::new();
        for (id, it) in self.sessions {
            let mut session = Session {
                limits: router
                    .bridge(it.name.as_str())
                    .map(|bridge| bridge.limits)
                    .unwrap_or_default(),
                name: it.name,
                managed: it.managed,
                counter_base: it.counter_base,
                epoch: it.epoch,
                attached: it.attached,
                stream: it.stream,
                since: it.since,
                accepted: it.accepted,
                queue: Queue::restore(it.confirmed, read_items(input, it.items, &mut texts)?),
                carried: it.carried,
                newcomer: it.newcomer,
                unconfirmed: it.unconfirmed,
                detach_seconds: 0,
                polling: None,
                slots: SessionSlots::default(),
                shared: it.shared.map(|shared| Box::new(shared.restored())),
                route: None,
            };
            to_session(&mut session, it.added);
            router
                .detached
                .extend(session.attached.is_none().then_some(id));
            router.contested.extend(session.newcomer.map(|_| id));
            let repeated: u64 = session.queue.items().map(|it| router.copies.add(it)).sum();
            router.queued_bytes += session.queue.cost() - repeated;
            router.persistent_bytes += session
                .shared
                .as_deref()
                .map_or(0, SharedSession::persistent_bytes);
            router.sessions.insert(id, session);
        }
        for (name, it) in self.users {
            let mut user = User {
                credentials: it.credentials.into(),
                sessions: it.sessions,
                offline: Queue::restore(0, read_items(input, it.offline, &mut texts)?).into(),
                slots: UserSlots::default(),
                temporary: None,
            };
            to_user(&mut user, it.added);
            router.queued_bytes += user.offline.cost();
            let jid = if name.contains('@') {
                Jid::from_normalized(&name).ok()
            } else {
                router.jid_named(&name)
            };
            let jid = jid.as_ref().and_then(Jid::entity);
            let jid = jid.ok_or_else(|| malformed("invalid user in snapshot"))?;
            router.users.insert(jid, user);
            router.mark_only_client(jid);
        }
        build_indices(&mut router.bridges, &router.sessions);
        Ok(router)
    }
}

pub(in crate::router) fn write_texts(router: &Router, out: &mut dyn Write) -> io::Result<()> {
    let sessions = router.sessions.values().map(|session| &session.queue);
    let queues = sessions.chain(router.users.values().map(|user| &*user.offline));
    let mut is_first = first_occurrences(router);
    for item in queues.flat_map(Queue::items) {
        if is_first(item) {
            out.write_all(&item.stanza.bytes)?;
        }
        if let Some(recipient) = item.recipient().map(Jid::as_str) {
            // A JID has at most 3071 bytes.
            out.write_all(&(recipient.len() as u16).to_le_bytes())?;
            out.write_all(recipient.as_bytes())?;
        }
    }
    Ok(())
}

/// Tells of each item whether its text is written. From version 7 on, a text that queues share is
/// written only once.
fn first_occurrences(router: &Router) -> impl FnMut(&Item) -> bool {
    let mut seen = BTreeSet::new();
    move |item| {
        router.level < Level::ROOMS
            || item
                .shared_text()
                .is_none_or(|text| seen.insert(text.position))
    }
}

fn read_items(
    input: &mut dyn Read,
    heads: Vec<ItemHead>,
    texts: &mut BTreeMap<Position, Bytes>,
) -> io::Result<VecDeque<Item>> {
    let mut items = VecDeque::with_capacity(heads.len());
    for head in heads {
        let text = if head.is_repeated() {
            texts.get(&head.position()).cloned()
        } else {
            Some(read_text(input, head.len())?)
        };
        let item = text.and_then(|text| head.item(text));
        let mut item = item.ok_or_else(|| malformed("invalid stanza in snapshot"))?;
        if head.has_recipient() {
            item.recipient = Some(Box::new(read_recipient(input)?));
        }
        texts.extend(
            item.shared_text()
                .map(|it| (it.position, item.stanza.bytes.clone())),
        );
        items.push_back(item);
    }
    Ok(items)
}

fn read_recipient(input: &mut dyn Read) -> io::Result<Jid> {
    let mut len = [0; 2];
    input.read_exact(&mut len)?;
    let text = read_text(input, u16::from_le_bytes(len).into())?;
    let jid = str::from_utf8(&text).ok();
    jid.and_then(|it| Jid::from_normalized(it).ok())
        .ok_or_else(|| malformed("invalid recipient in snapshot"))
}

fn read_text(input: &mut dyn Read, len: usize) -> io::Result<Bytes> {
    if len > MAX_TEXT_BYTES {
        return Err(malformed("stanza in snapshot exceeds the maximum size"));
    }
    let mut text = vec![0; len];
    input.read_exact(&mut text)?;
    Ok(text.into())
}
