//! A bridge with XEP-0198, and the part of a node that serves it, as [`xmpp_node::connection`]
//! does.
//!
//! The connection between them is not simulated: what a node writes is read at once. When it
//! breaks, the bridge goes to any other node, and its former node may notice that much later.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use xmpp_core::framer::{self, Frame, Framer};
use xmpp_core::ns;
use xmpp_core::router::{Command, SessionId, StanzaPacker};
use xmpp_core::stanza::Stanza;
use xmpp_node::connection::StreamGate;
use xmpp_node::node::Node;
use xmpp_replication::applied_state::Signal;

use super::host::{DOMAIN, Host};
use super::oracle::{Oracle, body};

/// Stanzas that a bridge sends before the first of them is confirmed.
const WINDOW: usize = 30;
/// Milliseconds after which a bridge gives a node up that does not bind it.
const TIMEOUT_MS: u64 = 5000;

/// See the module documentation.
pub(super) struct Bridge {
    pub(super) name: &'static str,
    stream: Option<Stream>,
    /// Streams that the bridge has left, and when their nodes notice it.
    left: Vec<(u64, Stream)>,
    session: Option<SessionId>,
    /// Stanzas received in this session.
    received: u32,
    /// Stanzas that the session has confirmed.
    confirmed: u32,
    unconfirmed: VecDeque<(u64, String)>,
}

struct Stream {
    host: usize,
    node: Weak<Node>,
    session: SessionId,
    request: u64,
    signal: Arc<Signal>,
    resumes: bool,
    since: u64,
    /// The position in the queue up to which stanzas were written, once it is bound.
    cursor: Option<u64>,
    /// The position that was acknowledged last.
    acknowledged: u64,
}

/// What a bridge needs from the simulation.
pub(super) struct Surroundings<'a> {
    pub(super) now: u64,
    pub(super) hosts: &'a mut [Host],
    pub(super) random: &'a mut fastrand::Rng,
    pub(super) oracle: &'a mut Oracle,
    /// The names of all bridges.
    pub(super) names: &'a [&'static str],
    /// Whether it sends new stanzas.
    pub(super) talks: bool,
}

impl Bridge {
    pub(super) fn new(name: &'static str) -> Self {
        Self {
            name,
            stream: None,
            left: Vec::new(),
            session: None,
            received: 0,
            confirmed: 0,
            unconfirmed: VecDeque::new(),
        }
    }

    /// Whether it is bound, and everything that it sent is confirmed.
    pub(super) fn rests(&self) -> bool {
        let bound = |stream: &Stream| stream.cursor.is_some();
        self.stream.as_ref().is_some_and(bound) && self.unconfirmed.is_empty()
    }

    /// Breaks the bridge's connection. If it crashes, it forgets its session.
    pub(super) fn lose(&mut self, now: u64, random: &mut fastrand::Rng, crash: bool) {
        if let Some(stream) = self.stream.take() {
            self.left.push((now + random.u64(0..1500), stream));
        }
        if crash {
            self.session = None;
        }
    }

    /// Does what there is to do.
    pub(super) fn step(&mut self, around: &mut Surroundings<'_>) {
        let now = around.now;
        for (due, stream) in std::mem::take(&mut self.left) {
            if now < due {
                self.left.push((due, stream));
            } else if let Some(node) = stream.node.upgrade()
                && let Some(clock) = around.hosts[stream.host].handle()
            {
                let _clock = clock.enter();
                stream.detach(&node);
            }
        }
        let Some(stream) = &self.stream else {
            if around.random.u8(..) < 20 {
                self.connect(around);
            }
            return;
        };
        let host = stream.host;
        let node = stream.node.upgrade();
        let Some(node) = node else {
            self.stream = None;
            return;
        };
        if around.hosts[host].node().is_none() {
            // The node's process is stopped. The bridge waits for a while.
            if around.random.u16(..) < 100 {
                self.lose(now, around.random, false);
            }
            return;
        }
        let clock = around.hosts[host].handle();
        let Some(clock) = clock else { return };
        let _clock = clock.enter();
        if !self.serve(&node, around) {
            self.lose(now, around.random, false);
        }
    }

    fn connect(&mut self, around: &mut Surroundings<'_>) {
        let host = around.random.usize(0..around.hosts.len());
        let (Some(node), Some(clock)) = (
            around.hosts[host].node().cloned(),
            around.hosts[host].handle(),
        ) else {
            return;
        };
        let _clock = clock.enter();
        let domain = domain(self.name);
        let generation = {
            let router = node.streams.applied.router();
            router.bridge(&domain).map(|bridge| bridge.generation())
        };
        let open =
            *node.streams.stream_gate.borrow() == StreamGate::Open && node.readiness().is_ok();
        let Some(generation) = generation.filter(|_| open) else {
            return;
        };
        let fresh = SessionId(around.random.u128(..));
        let session = self.session.unwrap_or(fresh);
        let signal = node.streams.applied.watch_session(session);
        let command = match self.session {
            Some(session) => Command::Resume {
                session,
                name: &domain,
                generation,
                h: self.received,
            },
            None => Command::Bind {
                session,
                domain: &domain,
                generation,
                managed: true,
            },
        };
        self.stream = Some(Stream {
            host,
            node: Arc::downgrade(&node),
            session,
            request: node.streams.proposals.propose(&command),
            signal,
            resumes: self.session.is_some(),
            since: around.now,
            cursor: None,
            acknowledged: 0,
        });
    }

    /// Returns false when the stream is over.
    fn serve(&mut self, node: &Node, around: &mut Surroundings<'_>) -> bool {
        let Some(stream) = &mut self.stream else {
            return false;
        };
        if *node.streams.stream_gate.borrow() == StreamGate::Shut {
            return false;
        }
        let applied = &node.streams.applied;
        let proposals = &node.streams.proposals;
        let router = applied.router();
        let found = router.session(stream.session);
        let served = found.filter(|found| found.is_served_by(applied.run(), stream.request));
        let Some(session) = served else {
            if stream.cursor.is_some() {
                return false;
            }
            if stream.signal.take_refusal(stream.request).is_some() {
                self.session = None;
                return false;
            }
            let decided = applied.last_request() >= stream.request;
            if decided && found.is_none() && stream.resumes {
                self.session = None;
            }
            // A newcomer may have to wait until the present holder of the name has been asked.
            return around.now < stream.since + TIMEOUT_MS && !(decided && stream.resumes);
        };
        // A node without contact to the leader writes nothing.
        if !node.streams.contact.is_open() {
            return true;
        }
        let begins = stream.cursor.is_none();
        if begins {
            stream.cursor = Some(session.queue.confirmed());
            if !stream.resumes {
                self.session = Some(stream.session);
                self.received = 0;
                self.confirmed = 0;
                // Nobody knows what became of them. If they were sent again, they might be doubled.
                self.unconfirmed.clear();
                around.oracle.new_session(self.name);
            }
        }
        while self.confirmed != session.handled() {
            let (number, _) = self.unconfirmed.pop_front().expect("no more than it sent");
            around.oracle.confirmed(number);
            self.confirmed = self.confirmed.wrapping_add(1);
        }
        let cursor = stream.cursor.get_or_insert_default();
        let max = around.random.usize(0..20);
        for item in session.queue.after(*cursor).take(max) {
            *cursor += 1;
            self.received = self.received.wrapping_add(1);
            around.oracle.read(self.name, item);
        }
        let cursor = *cursor;
        drop(router);
        if stream.signal.take_probe() {
            proposals.propose(&Command::Keep {
                session: stream.session,
                stream: stream.request,
            });
        }
        if cursor > stream.acknowledged && around.random.u8(..) < 60 {
            stream.acknowledged = cursor;
            proposals.propose_lazily(&Command::Acknowledge {
                session: stream.session,
                stream: stream.request,
                upto: cursor,
            });
        }
        let mut packer = StanzaPacker::default();
        if begins {
            for (_, text) in &self.unconfirmed {
                pack(&mut packer, text);
            }
        }
        if around.talks && self.unconfirmed.len() < WINDOW && around.random.u8(..) < 80 {
            for _ in 0..around.random.u8(1..4) {
                let to = around.names[around.random.usize(0..around.names.len())];
                let number = around.oracle.next_number();
                let body = body(number);
                let from = domain(self.name);
                let to = domain(to);
                let text = format!(
                    "<message from='{from}' to='{to}' id='{number}'><body>{body}</body></message>"
                );
                pack(&mut packer, &text);
                self.unconfirmed.push_back((number, text));
            }
        }
        if !packer.is_empty() {
            let (command, raw) = packer.finish(stream.session, stream.request);
            proposals.push(command, raw);
        }
        true
    }
}

impl Stream {
    /// The node notices that the stream is over.
    fn detach(&self, node: &Node) {
        let applied = &node.streams.applied;
        let proposals = &node.streams.proposals;
        applied.unwatch_session(self.session, &self.signal);
        if self.cursor.is_none() && proposals.withdraw(self.request) {
            return;
        }
        proposals.propose(&Command::Detach {
            session: self.session,
            stream: self.request,
            closed: false,
        });
    }
}

/// The domain of a bridge.
pub(super) fn domain(name: &str) -> String {
    format!("{name}.{DOMAIN}")
}

fn pack(packer: &mut StanzaPacker, text: &str) {
    let mut framer = Framer::new(framer::Limits::default());
    let header = "<stream:stream xmlns='jabber:component:accept' xmlns:stream='http://etherx.jabber.org/streams'>";
    framer.buffer().extend_from_slice(header.as_bytes());
    framer.buffer().extend_from_slice(text.as_bytes());
    while let Some(frame) = framer.next_frame().expect("well-formed") {
        if let Frame::Element(element) = frame {
            let stanza = Stanza::parse(&element, None, ns::COMPONENT_ACCEPT, DOMAIN);
            let stanza = stanza.expect("a stanza").expect("a stanza");
            let to = stanza.to.as_ref().expect("an address").domain().to_owned();
            packer.push(&stanza, &to, stanza.reject());
        }
    }
}
