//! Tests of the router, in the order of its modules. The simulation covers all of them together.
//!
//! They have a package of their own because Cargo optimises per package: inside `xmpp-core`, they
//! would make it optimise the whole router a second time. `testing` gives them access to private
//! state.

#![cfg(test)]

mod accounts;
mod any_domain;
mod applications;
mod archive;
mod bridges;
mod contacts;
mod cost;
mod dependencies;
mod devices;
mod domains;
mod entry;
mod error_types;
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
mod reach;
mod recovery;
mod remote;
mod remote_contacts;
mod renames;
mod rooms;
mod routes;
mod routing;
mod second_domain;
#[path = "../../seeds.rs"]
mod seeds;
mod self_service;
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
use xmpp_core::error::StanzaCondition;
use xmpp_core::framer::{Frame, Framer};
use xmpp_core::jid::{BareJid, Jid};
use xmpp_core::modules::muc::{Affiliation, Occupant, Role, Room, RoomChange, RoomSettings};
use xmpp_core::modules::transfer::Contact;
use xmpp_core::ns;
use xmpp_core::router::testing::{
    LIST_BYTES, change_user, check, check_consistency, session_id as id,
};
use xmpp_core::router::*;
use xmpp_core::stanza::{Kind, Stanza};

/// The XMPP domain of all tests.
const DOMAIN: &str = "example.test";

/// Reads a stanza as a component stream does.
fn stanza(text: &str) -> Stanza {
    let mut framer = Framer::new(xmpp_core::framer::Limits::default());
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
fn pack(session: SessionId, stream: u64, texts: &[&str]) -> [Bytes; 2] {
    let mut packer = StanzaPacker::default();
    for text in texts {
        let stanza = stanza(text);
        let to = match &stanza.to {
            Some(to) => to.domain(),
            None if stanza.to_error.is_some() => "",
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
fn message(from: &str, to: &str, id: &str) -> String {
    format!(
        "<message from='{from}.{DOMAIN}' to='{to}.{DOMAIN}' id='{id}'><body>{id}</body></message>"
    )
}

/// A router's snapshot.
fn snapshot(router: &Router) -> Bytes {
    let mut bytes = Vec::new();
    router
        .write_snapshot(&mut bytes)
        .expect("a vector takes all");
    bytes.into()
}

/// The router of a snapshot.
fn restored(mut snapshot: &[u8]) -> std::io::Result<Router> {
    Router::read_snapshot(&mut snapshot)
}

/// A router with a log of one command an entry. The state is checked after each entry.
struct Harness {
    router: Router,
    index: u64,
    events: Vec<ApplyEvent>,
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
    fn new() -> Self {
        Self::with_limits(Limits::default())
    }

    fn with_limits(limits: Limits) -> Self {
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
    fn raise(&mut self) {
        while self.router.level() < Level::NEWEST {
            let to = self.router.level().next();
            self.propose(1, &Command::Raise { to });
        }
        self.events.clear();
    }

    fn at(&self, node: u64) -> NodeRun {
        NodeRun {
            node,
            run: self.runs.get(&node).copied().unwrap_or(1),
        }
    }

    /// Restarts a node. Its next command is the first of a new run.
    fn restart(&mut self, node: u64) {
        let next = self.at(node).run + 1;
        self.runs.insert(node, next);
    }

    /// The number that the node's next request will have.
    fn next_request(&self, node: u64) -> u64 {
        self.requests.get(&self.at(node)).map_or(1, |last| last + 1)
    }

    /// Applies one command of a node, and returns the number of its request.
    fn propose(&mut self, node: u64, command: &Command<'_>) -> u64 {
        self.push(node, &[command.encode(), Bytes::new()])
    }

    fn push(&mut self, node: u64, command: &[Bytes; 2]) -> u64 {
        let first = self.next_request(node);
        self.requests.insert(self.at(node), first);
        let header = self.header(node, first, 1);
        if let Some(twins) = &mut self.twins {
            twins.apply(self.index + 1, header, command);
        }
        self.chunk(header, command);
        first
    }

    fn header(&self, node: u64, first: u64, count: u32) -> ChunkHeader {
        let NodeRun { node, run } = self.at(node);
        ChunkHeader {
            node,
            run,
            first,
            count,
        }
    }

    /// Applies one entry of one chunk.
    fn chunk(&mut self, header: ChunkHeader, pieces: &[Bytes]) {
        let mut batch = BatchBuilder::new(self.stopped.unwrap_or(self.index * 1000), 64);
        batch.chunk(header, pieces);
        self.entry(&batch.finish());
    }

    fn entry(&mut self, batch: &Bytes) {
        self.index += 1;
        self.router
            .apply(self.index, batch, &mut self.events)
            .expect("readable");
        if self.has_empty_rooms {
            check_consistency(&self.router)
        } else {
            check(&self.router)
        }
    }

    /// Goes on with a state that was restored or recovered at this index.
    fn continue_with(&mut self, router: Router, index: u64) {
        self.router = router;
        self.index = index;
        self.twins = None;
        self.restart(1);
    }

    /// Binds a name with the secret of generation 1, and returns the stream.
    fn bind(&mut self, node: u64, session: u128, name: &str, managed: bool) -> u64 {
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

    fn resume(&mut self, node: u64, session: u128, name: &str, h: u32) -> u64 {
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

    fn send(&mut self, node: u64, session: u128, stream: u64, texts: &[&str]) {
        let command = pack(id(session), stream, texts);
        self.push(node, &command);
    }

    fn detach(&mut self, node: u64, session: u128, stream: u64, closed: bool) {
        self.propose(
            node,
            &Command::Detach {
                session: id(session),
                stream,
                closed,
            },
        );
    }

    fn acknowledge(&mut self, node: u64, session: u128, stream: u64, upto: u64) {
        self.propose(
            node,
            &Command::Acknowledge {
                session: id(session),
                stream,
                upto,
            },
        );
    }

    fn expire(&mut self, session: u128, epoch: u32) {
        let session = id(session);
        self.propose(1, &Command::Expire { session, epoch });
    }

    fn session(&self, session: u128) -> &Session {
        self.router
            .session(id(session))
            .expect("the session is there")
    }

    fn is_served(&self, session: u128, node: u64, stream: u64) -> bool {
        self.router
            .session(id(session))
            .is_some_and(|session| session.is_served_by(self.at(node), stream))
    }

    /// The queue of a session, as text.
    fn queue(&self, session: u128) -> Vec<String> {
        self.session(session).queue.after(0).map(text).collect()
    }

    /// The `id` of everything in the queue of a session, except presences of its own user. Errors
    /// are shown as `id!condition`.
    fn waiting(&self, session: u128) -> Vec<String> {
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
    fn take_events(&mut self) -> Vec<ApplyEvent> {
        std::mem::take(&mut self.events)
    }

    /// The refusals among the events since the last call.
    fn refusals(&mut self) -> Vec<(SessionId, Refusal)> {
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

fn text(item: &Item) -> String {
    String::from_utf8(item.stanza.bytes.to_vec()).expect("UTF-8")
}

/// `id`, or `id!condition` for an error.
fn short(item: &Item) -> String {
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
