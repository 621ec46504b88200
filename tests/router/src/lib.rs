//! Tests of the router, in the order of its modules. The simulation covers all of them together.

mod accounts;
mod any_domain;
mod applications;
mod archive;
mod bridges;
mod contacts;
mod dependencies;
mod devices;
mod domains;
mod entry;
mod events;
mod frozen;
mod groups;
mod incarnations;
mod invitations;
mod jitsi;
mod known_devices;
mod levels;
mod limits;
mod modules;
mod offline;
mod password;
mod pep;
mod push;
mod recovery;
mod remote;
mod remote_contacts;
mod renames;
mod rooms;
mod routes;
mod routing;
mod second_domain;
mod sending;
mod sessions;
mod shared_roster;
mod shares;
mod simulation;
mod sleep;
mod snapshots;
mod traffic;
mod upload;
mod users;
mod with_store;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::*;
use crate::jid::{BareJid, Jid};
use crate::module::{Listed, Stored};
use crate::modules::blocking::{Blocking, Blocklist};
use crate::modules::carbons::Carbons;
use crate::modules::each_module;
use crate::modules::muc::state::Rooms;
use crate::modules::muc::{Affiliation, Muc, Occupant, Role, Room, RoomChange, RoomSettings};
use crate::modules::presence::Presence;
use crate::modules::private_xml::PrivateXml;
use crate::modules::roster::Rosters;
use crate::modules::roster::items::{Contact, Roster};
use crate::user_list::LIST_BYTES;

use crate::error::StanzaCondition;
use crate::framer::{Frame, Framer};
use crate::ns;
use crate::stanza::Kind;
use crate::stanza::Stanza;

/// The XMPP domain of all tests.
pub(super) const DOMAIN: &str = "example.test";

/// Reads a stanza as a component stream does.
pub(super) fn stanza(text: &str) -> Stanza {
    let mut framer = Framer::new(crate::framer::Limits::default());
    let header = "<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams'>";
    framer
        .buffer()
        .extend_from_slice(format!("{header}{text}").as_bytes());
    let mut last = None;
    while let Some(frame) = framer.next_frame().expect("well-formed") {
        last = Some(frame);
    }
    let Some(Frame::Element(element)) = last else {
        panic!("no element: {text}");
    };
    Stanza::parse(&element, None, ns::COMPONENT_ACCEPT, DOMAIN)
        .expect("a stanza")
        .expect("a stanza")
}

/// Packs stanzas for a stream of a session, as a connection does.
pub(super) fn pack(session: SessionId, stream: u64, texts: &[&str]) -> [Bytes; 2] {
    let mut packer = StanzaPacker::default();
    for text in texts {
        let stanza = stanza(text);
        let to = match &stanza.to {
            Some(to) => to.domain(),
            None if stanza.to_fault.is_some() => "",
            // A presence without `to` is for the server.
            None => DOMAIN,
        };
        let to = to.to_owned();
        packer.push(&stanza, &to, stanza.reject());
    }
    let (command, raw) = packer.finish(session, stream);
    [command, raw]
}

/// A message from one bridge to another.
pub(super) fn message(from: &str, to: &str, id: &str) -> String {
    format!(
        "<message from='{from}.{DOMAIN}' to='{to}.{DOMAIN}' id='{id}'><body>{id}</body></message>"
    )
}

/// A router's snapshot.
pub(super) fn snapshot(router: &Router) -> Bytes {
    let mut bytes = Vec::new();
    router
        .write_snapshot(&mut bytes)
        .expect("a vector takes all");
    bytes.into()
}

/// The router of a snapshot.
pub(super) fn restored(mut snapshot: &[u8]) -> std::io::Result<Router> {
    Router::read_snapshot(&mut snapshot)
}

/// Changes a user behind the back of the modules.
fn change_user(router: &mut Router, name: &str, change: impl FnOnce(&mut User)) {
    let jid = format!("{name}@{DOMAIN}");
    router
        .users
        .change(BareJid::of(&jid).expect("bare"), change)
        .expect("a user");
}

fn rooms_mut(router: &mut Router) -> &mut Rooms {
    &mut Muc::entry_mut(&mut router.modules).state
}

/// A session's id, for tests.
pub(super) fn id(number: u128) -> SessionId {
    SessionId(number << 96 | number)
}

/// A router with a log of one command an entry. The state is checked after each entry.
pub(super) struct Harness {
    pub(super) router: Router,
    pub(super) index: u64,
    pub(super) events: Vec<ApplyEvent>,
    runs: BTreeMap<u64, u64>,
    requests: BTreeMap<NodeRun, u64>,
    twins: Option<second_domain::Twins>,
    /// The time stamp of all further entries, which otherwise are a second apart.
    stopped: Option<u64>,
    /// Whether temporary rooms may be empty, as they are after their service was out of service.
    has_empty_rooms: bool,
}

impl Harness {
    /// Configured, with the bridges `a`, `b` and `c`, each with a secret of generation 1.
    pub(super) fn new() -> Self {
        Self::with_limits(Limits::default())
    }

    pub(super) fn with_limits(limits: Limits) -> Self {
        let mut harness = Self {
            router: Router::new(),
            index: 0,
            events: Vec::new(),
            runs: BTreeMap::new(),
            requests: BTreeMap::new(),
            twins: Some(second_domain::Twins::new()),
            stopped: None,
            has_empty_rooms: false,
        };
        harness.propose(
            1,
            &Command::Configure {
                cluster: "cluster",
                domain: DOMAIN,
                limits,
                expected: 0,
            },
        );
        for name in ["a", "b", "c"] {
            let domain = format!("{name}.{DOMAIN}");
            harness.propose(
                1,
                &Command::PutBridge {
                    domain: &domain,
                    sealed: b"sealed",
                },
            );
        }
        harness.events.clear();
        harness
    }

    /// Raises the level as far as this build supports it.
    pub(super) fn raise(&mut self) {
        while self.router.level() < Level::NEWEST {
            let to = self.router.level().next();
            self.propose(1, &Command::Raise { to });
        }
        self.events.clear();
    }

    pub(super) fn at(&self, node: u64) -> NodeRun {
        NodeRun {
            node,
            run: self.runs.get(&node).copied().unwrap_or(1),
        }
    }

    /// Restarts a node. Its next command is the first of a new run.
    pub(super) fn restart(&mut self, node: u64) {
        let next = self.at(node).run + 1;
        self.runs.insert(node, next);
    }

    /// The number that the node's next request will have.
    pub(super) fn next_request(&self, node: u64) -> u64 {
        self.requests.get(&self.at(node)).map_or(1, |last| last + 1)
    }

    /// Applies one command of a node, and returns the number of its request.
    pub(super) fn propose(&mut self, node: u64, command: &Command<'_>) -> u64 {
        self.push(node, &[command.encode(), Bytes::new()])
    }

    pub(super) fn push(&mut self, node: u64, command: &[Bytes; 2]) -> u64 {
        let first = self.next_request(node);
        self.requests.insert(self.at(node), first);
        let header = self.header(node, first, 1);
        if let Some(twins) = &mut self.twins {
            twins.apply(self.index + 1, header, command);
        }
        self.chunk(header, command);
        first
    }

    pub(super) fn header(&self, node: u64, first: u64, count: u32) -> ChunkHeader {
        let NodeRun { node, run } = self.at(node);
        ChunkHeader {
            node,
            run,
            first,
            count,
        }
    }

    /// Applies one entry of one chunk.
    pub(super) fn chunk(&mut self, header: ChunkHeader, pieces: &[Bytes]) {
        let mut batch = BatchBuilder::new(self.stopped.unwrap_or(self.index * 1000), 64);
        batch.chunk(header, pieces);
        self.entry(&batch.finish());
    }

    pub(super) fn entry(&mut self, batch: &Bytes) {
        self.index += 1;
        self.router
            .apply(self.index, batch, &mut self.events)
            .expect("readable");
        match self.has_empty_rooms {
            true => check_consistency(&self.router),
            false => check(&self.router),
        }
    }

    /// Goes on with a state that was restored or recovered at this index.
    fn continue_with(&mut self, router: Router, index: u64) {
        (self.router, self.index, self.twins) = (router, index, None);
        self.restart(1);
    }

    /// Binds a name with the secret of generation 1, and returns the stream.
    pub(super) fn bind(&mut self, node: u64, session: u128, name: &str, managed: bool) -> u64 {
        let domain = format!("{name}.{DOMAIN}");
        self.propose(
            node,
            &Command::Bind {
                session: id(session),
                domain: &domain,
                generation: 1,
                managed,
            },
        )
    }

    pub(super) fn resume(&mut self, node: u64, session: u128, name: &str, h: u32) -> u64 {
        let domain = format!("{name}.{DOMAIN}");
        self.propose(
            node,
            &Command::Resume {
                session: id(session),
                name: &domain,
                generation: 1,
                h,
            },
        )
    }

    pub(super) fn send(&mut self, node: u64, session: u128, stream: u64, texts: &[&str]) {
        let command = pack(id(session), stream, texts);
        self.push(node, &command);
    }

    pub(super) fn detach(&mut self, node: u64, session: u128, stream: u64, closed: bool) {
        self.propose(
            node,
            &Command::Detach {
                session: id(session),
                stream,
                closed,
            },
        );
    }

    pub(super) fn acknowledge(&mut self, node: u64, session: u128, stream: u64, upto: u64) {
        self.propose(
            node,
            &Command::Acknowledge {
                session: id(session),
                stream,
                upto,
            },
        );
    }

    pub(super) fn expire(&mut self, session: u128, epoch: u32) {
        let session = id(session);
        self.propose(1, &Command::Expire { session, epoch });
    }

    pub(super) fn session(&self, session: u128) -> &Session {
        self.router
            .session(id(session))
            .expect("the session is there")
    }

    pub(super) fn is_served(&self, session: u128, node: u64, stream: u64) -> bool {
        self.router
            .session(id(session))
            .is_some_and(|session| session.is_served_by(self.at(node), stream))
    }

    /// The queue of a session, as text.
    pub(super) fn queue(&self, session: u128) -> Vec<String> {
        self.session(session).queue.after(0).map(text).collect()
    }

    /// The `id` of everything in the queue of a session, except presences of its own user. Errors
    /// are shown as `id!condition`.
    pub(super) fn waiting(&self, session: u128) -> Vec<String> {
        let session = self.session(session);
        let own = session.name.bare_str();
        let told = |item: &&Item| {
            let from = item.stanza.from().unwrap_or_default();
            item.stanza.kind != Kind::Presence || from.split('/').next() != Some(own)
        };
        let items = session.queue.after(0);
        items.filter(told).map(short).collect()
    }

    /// The events since the last call.
    pub(super) fn take_events(&mut self) -> Vec<ApplyEvent> {
        std::mem::take(&mut self.events)
    }

    /// The refusals among the events since the last call.
    pub(super) fn refusals(&mut self) -> Vec<(SessionId, Refusal)> {
        self.take_events()
            .into_iter()
            .filter_map(|events| match events {
                ApplyEvent::Refused {
                    session, refusal, ..
                } => Some((session, refusal)),
                _ => None,
            })
            .collect()
    }
}

pub(super) fn text(item: &Item) -> String {
    String::from_utf8(item.stanza.bytes.to_vec()).expect("UTF-8")
}

/// `id`, or `id!condition` for an error.
pub(super) fn short(item: &Item) -> String {
    let whole = text(item);
    let id = item.stanza.id().unwrap_or_default().into_owned();
    let condition = StanzaCondition::ALL
        .iter()
        .find(|condition| whole.contains(&format!("><{condition} xmlns='{}'", ns::STANZA_ERRORS)));
    match condition {
        Some(condition) => format!("{id}!{condition}"),
        None => id,
    }
}

/// Checks that everything derived from rooms follows from them.
fn check_rooms(router: &Router) {
    let rooms = &Muc::entry(&router.modules).state;
    let stored = format::writing(Level::NEWEST, || postcard::to_stdvec(rooms)).expect("encodable");
    let read = format::reading(Level::NEWEST, || postcard::from_bytes(&stored));
    assert!(*rooms == read.expect("readable"));
    for (name, room) in router.rooms() {
        let Room {
            occupants,
            affiliations,
            ..
        } = room;
        let again = occupants
            .iter()
            .map(|(nick, one)| (nick.clone(), one.clone()));
        assert_eq!(*occupants, again.collect(), "{name}");
        let again = affiliations
            .iter()
            .map(|(address, one)| (address.clone(), *one));
        assert_eq!(*affiliations, again.collect(), "{name}");
        for occupant in occupants.values().flat_map(Occupant::recipients) {
            let session = match occupant.session {
                Some(session) => router.session(session),
                None if router.is_remote(occupant.address.domain()) => continue,
                None => {
                    let bridge = router.bridge(occupant.address.domain());
                    bridge.and_then(|bridge| router.session(bridge.session?))
                }
            };
            let session = session.expect("an occupant has a session");
            assert!(!session.is_client() || session.name == *occupant.address);
        }
    }
}

/// Checks that the policy allows a route, and that all in its queue belongs to its pair.
fn check_route(router: &Router, session: &Session, local: &str) {
    use crate::modules::federation::{Access, access, is_closing};
    let remote = session.name.as_str();
    assert!(access(router, local, remote) != Access::Closed || is_closing(router, local, remote));
    for item in session.queue.items() {
        let ends = [item.stanza.from(), item.to()].map(Option::unwrap_or_default);
        assert_eq!(
            ends.each_ref().map(|it| super::routes::domain_of(it)),
            [local, remote]
        );
    }
}

/// Checks the invariants of the state (see the documentation of [`super`]), and everything that is
/// derived from other parts of the state.
pub(super) fn check(router: &Router) {
    check_consistency(router);
    for (name, room) in router.rooms().filter(|_| router.level >= Level::GUARDS) {
        // A room keeps its archive when its service excludes the last occupant.
        let has_archive = |jid: BareJid<'_>| router.holds(crate::module::Fact::HasMessages(jid));
        let stays = room.settings.persistent
            || room.traits.pinned
            || router.level >= Level::OCCUPANT_REVIEW
                && router
                    .room_jid(name)
                    .is_some_and(|it| it.entity().is_some_and(has_archive));
        assert!(stays || !room.occupants.is_empty(), "{name} is empty");
    }
}

fn check_consistency(router: &Router) {
    assert_eq!(router.unaccounted(), 0, "every stanza has one outcome");
    let ledger = router.ledger();
    assert!(ledger.replies_dropped <= ledger.replies, "{ledger:?}");
    let limits = router.limits();
    let mut names = BTreeSet::new();
    let mut bytes = 0;
    let (mut detached, mut contested) = (Vec::new(), Vec::new());
    let (mut conversations, mut requests) = (BTreeMap::new(), 0);
    let mut copies = Copies::default();
    let newest = |at: NodeRun| {
        let node = router.node(at.node);
        node.is_some_and(|node| node.run == at.run)
    };
    for (id, session) in router.sessions() {
        assert!(session.attached.is_none_or(newest), "its node is there");
        let newcomer = session.newcomer.map(|newcomer| newcomer.at);
        assert!(newcomer.is_none_or(newest), "who waits is there");
        let bridge = router.bridge(session.name.as_str());
        let shared = bridge.is_some_and(Bridge::is_shared);
        let local = session.route().map(|it| it.local.as_str());
        assert!(
            names.insert((&session.name, local)) || shared,
            "a name has one session"
        );
        assert_eq!(
            session.shared.is_some(),
            shared,
            "only sessions of shared bridges have this part"
        );
        let holder = if session.is_client() {
            let user = router.user(session.name.bare_str());
            let user = user.expect("a session has a user");
            let resource = session.name.resource().expect("a resource");
            user.sessions.get(resource).copied()
        } else if let Some(local) = local {
            check_route(router, session, local);
            Some(SessionId::of_route(local, session.name.as_str()))
        } else {
            let mut sessions = bridge.expect("a session has a bridge").sessions();
            sessions.find(|other| *other == id)
        };
        assert_eq!(holder, Some(id), "the name's session is this one");
        let queue = &session.queue;
        let cost: u64 = queue.after(0).map(Item::cost).sum();
        let originals = queue.after(0).filter(|item| item.original).count() as u64;
        assert_eq!((queue.cost(), queue.originals()), (cost, originals));
        assert_eq!(queue, &queue.again(), "its checksum follows from its items");
        assert_eq!(queue.end(), queue.confirmed() + queue.len() as u64);
        assert!(session.carried <= queue.end());
        let relayed = queue.accepted_load().1.stanzas;
        assert!(relayed.max(originals - relayed) <= u64::from(limits.queue_stanzas));
        let times = if router.level < Level(5) { 2 } else { 3 };
        // On a route, only the bytes of what rooms send count.
        let exempt = local.map_or(0, |_| queue.broadcast_load().stanzas);
        assert!(queue.len() as u64 - exempt <= times * u64::from(limits.queue_stanzas));
        assert!(cost <= limits.queue_bytes.saturating_mul(times));
        bytes += cost - queue.after(0).map(|item| copies.add(item)).sum::<u64>();
        if let Some(shared) = &session.shared {
            assert_eq!(**shared, (**shared).clone().restored());
            let mut last = queue.confirmed();
            for (position, conversation) in shared.conversations() {
                assert!(last < position && position <= queue.end());
                last = position;
                let at = conversations.insert((session.name.clone(), conversation), id);
                assert!(
                    at.is_none_or(|at| at == id),
                    "a conversation waits at one session"
                );
            }
            requests += shared.persistent_bytes();
            assert!(
                shared.persistent_bytes()
                    <= (super::bridges::shared::MAX_REQUESTS as u64)
                        * super::bridges::shared::REQUEST_COST
            );
            let alone = bridge.is_some_and(|bridge| bridge.sessions().count() == 1);
            assert!(
                session.attached.is_some() || session.managed || alone,
                "what nobody resumes is handed over"
            );
        }
        if session.attached.is_none() && local.is_none() {
            detached.push((id, session.epoch));
            assert_eq!(session.newcomer, None, "a free name is given at once");
            assert!(
                session.managed || !session.is_client(),
                "nobody can resume it"
            );
        }
        contested.extend(
            session
                .newcomer
                .map(|newcomer| (id, session.epoch, newcomer.session)),
        );
    }
    let mut users = Users::default();
    router
        .users
        .iter()
        .for_each(|(jid, user)| users.insert(jid, user.clone()));
    assert_eq!(
        router.users, users,
        "the checksums of all follow from those of each"
    );
    for (jid, user) in router.users.iter() {
        let roster = Rosters::user(&user.slots);
        if user.is_temporary() {
            assert_eq!(user.sessions.len(), 1, "it ends with its only session");
            assert!(roster.is_empty() && Blocking::user(&user.slots).size() == 0);
        }
        for (resource, id) in &user.sessions {
            let session = router.session(*id).expect("a resource has a session");
            assert_eq!(session.name.as_str(), format!("{jid}/{resource}"));
        }
        assert_eq!(
            roster.size(),
            roster.iter().map(|(jid, it)| it.cost(jid)).sum::<u64>()
        );
        assert_eq!(
            roster.item_bytes(),
            roster
                .iter()
                .map(|(jid, it)| it.item_bytes(jid))
                .sum::<u64>()
        );
        assert!(roster.item_bytes() <= LIST_BYTES);
        let offline = &user.offline;
        assert_eq!(offline, &Offline::from(offline.again()));
        let sessions = user.sessions.clone().into_map();
        assert_eq!(user.sessions, sessions.into());
        assert!(offline.len() as u64 <= 2 * u64::from(limits.queue_stanzas));
        assert!(offline.cost() <= 2 * limits.queue_bytes);
        assert!(
            offline.after(0).all(|item| item.original),
            "only accepted stanzas wait"
        );
        let available = |id: &SessionId| {
            let session = router.session(*id).expect("checked above");
            Presence::session(&session.slots)
                .availability
                .is_some_and(|found| found.priority >= 0)
        };
        let busy = |id: &SessionId| {
            router
                .session(*id)
                .is_some_and(|session| !session.queue.is_empty())
        };
        let mut there = user.sessions.values().filter(|id| available(id)).peekable();
        assert!(
            offline.is_empty()
                || user.offline_backlog().query().is_some()
                || there.peek().is_none()
                || there.any(busy),
            "what waits for a user who is there comes with the next confirmation"
        );
        bytes += offline.cost();
    }
    assert_eq!(router.queued_bytes(), bytes);
    assert_eq!(router.copies, copies);
    assert_eq!(router.routes, router.count_routes());
    check_rooms(router);
    shares::check_holders(router);
    let counted = each_module!(M => router.count::<M>());
    assert_eq!(each_module!(M => M::entry(&router.modules).used), counted);
    assert_eq!(
        router.persistent_bytes(),
        counted.iter().sum::<u64>() + requests
    );
    let bridges = router.bridges.iter();
    let mut indexed = bridges
        .map(|(domain, bridge)| (domain.clone(), bridge.outline()))
        .collect();
    super::bridges::shared::build_indices(&mut indexed, &router.sessions);
    assert_eq!(
        indexed, router.bridges,
        "the indices follow from the sessions"
    );
    assert!(bytes <= limits.state_bytes.saturating_mul(2));
    assert_eq!(router.detached().collect::<Vec<_>>(), detached);
    assert_eq!(router.contested().collect::<Vec<_>>(), contested);
    for (domain, bridge) in router.bridges() {
        let served = bridge.sessions().map(|id| router.session(id));
        for session in served {
            assert!(
                session.is_some_and(|session| session.name.as_str() == domain),
                "a name's session serves it"
            );
        }
        let most = if bridge.is_shared() {
            MAX_CONNECTIONS
        } else {
            1
        };
        assert!(bridge.sessions().count() <= most);
        assert!((1..=2).contains(&bridge.secrets.len()));
    }
}
