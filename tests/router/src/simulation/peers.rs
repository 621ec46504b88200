//! A component or a client. It sends numbered stanzas, reads, answers questions, loses its
//! connection, crashes and returns.
//!
//! A client sends presence after it has bound a resource. If it uses XEP-0198, it enables that on
//! the bound stream.

use std::collections::VecDeque;

use super::super::*;
use super::Rng;
use super::connections::{Connection, ToNode, ToPeer};
use super::oracle::Oracle;

pub(super) struct Peer {
    pub(super) name: String,
    pub(super) managed: bool,
    pub(super) client: bool,
    /// The number of this connection, if several serve one bridge.
    pub(super) line: Option<usize>,
    /// The number of sessions that it has bound. Between stanzas of two sessions there is no order
    /// if they do not share a name.
    lives: u32,
    /// The node to which it connects next.
    pub(super) node: usize,
    /// The number of its stream.
    pub(super) stream: Option<u64>,
    bound: bool,
    /// Whether a client has not sent presence yet.
    pub(super) silent: bool,
    /// Whether XEP-0198 is enabled.
    counts: bool,
    /// The session that it can resume, and how many stanzas of the session it has read.
    pub(super) session: Option<SessionId>,
    pub(super) received: u32,
    /// With XEP-0198 only: stanzas that are sent and not acknowledged, oldest first.
    unacknowledged: VecDeque<(u64, String)>,
    acknowledged: u32,
}

impl Peer {
    pub(super) fn new(name: &str, managed: bool, client: bool) -> Self {
        Self {
            name: name.to_owned(),
            managed,
            client,
            line: None,
            lives: 0,
            node: 0,
            stream: None,
            bound: false,
            silent: false,
            counts: false,
            session: None,
            received: 0,
            unacknowledged: VecDeque::new(),
            acknowledged: 0,
        }
    }

    /// One of several connections that serve a bridge.
    pub(super) fn of_shared(name: &str, line: usize, managed: bool) -> Self {
        Self {
            line: Some(line),
            ..Self::new(name, managed, false)
        }
    }

    /// The domain of the component, or the bare address of the user.
    pub(super) fn address(&self) -> String {
        let sign = if self.client { '@' } else { '.' };
        format!("{}{sign}{DOMAIN}", self.name)
    }

    /// The `from` of its stanzas.
    pub(super) fn full_address(&self) -> String {
        match (self.client, self.line) {
            (true, _) => self.address() + "/r",
            (false, Some(line)) => format!("p{line}-{}@{}", self.lives, self.address()),
            (false, None) => self.address(),
        }
    }

    /// Loses its stream. In a crash it also loses everything that it knew.
    pub(super) fn lose(&mut self, crash: bool) {
        self.stream = None;
        self.bound = false;
        self.counts = false;
        if crash {
            self.session = None;
        }
    }

    /// Sends a stanza if it may. Returns whether it did.
    pub(super) fn send(&mut self, connection: &mut Connection, number: u64, text: String) -> bool {
        if !self.bound || self.unacknowledged.len() > 20 {
            return false;
        }
        if self.counts {
            self.unacknowledged.push_back((number, text.clone()));
        }
        connection.to_node.push_back(ToNode::Stanza(text));
        true
    }

    /// Reads some of what arrived. Returns false if the stream failed.
    pub(super) fn read(
        &mut self,
        stream: u64,
        connection: &mut Connection,
        oracle: &mut Oracle,
        rng: &mut Rng,
    ) -> bool {
        for _ in 0..rng.below(5) {
            let Some(message) = connection.to_peer.pop_front() else {
                break;
            };
            match message {
                ToPeer::Bound(session) => {
                    self.bound = true;
                    self.lives += 1;
                    self.silent = self.client;
                    self.counts = self.managed && !self.client;
                    self.session = self.counts.then_some(session);
                    (self.received, self.acknowledged) = (0, 0);
                    if self.client && self.managed {
                        self.enable(connection, rng);
                    }
                    // Nobody knows what became of these stanzas. If a component sent them again,
                    // they might be doubled.
                    self.unacknowledged.clear();
                }
                ToPeer::Enabled(session) => {
                    self.session = Some(session);
                    self.received = 0;
                }
                ToPeer::Resumed(h) => {
                    self.bound = true;
                    self.counts = true;
                    self.handled(h, oracle);
                    for (_, text) in &self.unacknowledged {
                        connection.to_node.push_back(ToNode::Stanza(text.clone()));
                    }
                }
                ToPeer::Failed => {
                    self.session = None;
                    return false;
                }
                ToPeer::Stanza(item) => {
                    self.received = self.received.wrapping_add(1);
                    oracle.read(&self.address(), self.session, stream, &item);
                }
                ToPeer::Ask(None) => {
                    connection
                        .to_node
                        .push_back(ToNode::Acknowledge(self.received));
                }
                ToPeer::Ask(Some(number)) => connection.to_node.push_back(ToNode::Pong(number)),
                ToPeer::Answer(h) => self.handled(h, oracle),
            }
        }
        true
    }

    /// Enables XEP-0198, at once or after the first stanza. In the second case the counters of both
    /// ends begin at different stanzas.
    fn enable(&mut self, connection: &mut Connection, rng: &mut Rng) {
        if !rng.chance(300) {
            connection.to_node.push_back(ToNode::Enable);
            self.counts = true;
        }
    }

    /// Sends available presence. Returns whether it did.
    pub(super) fn appear(&mut self, connection: &mut Connection, number: u64) -> bool {
        let text = format!("<presence from='{}' id='{number}'/>", self.full_address());
        let sent = self.send(connection, number, text);
        if sent {
            self.silent = false;
            if self.managed && !self.counts {
                connection.to_node.push_back(ToNode::Enable);
                self.counts = true;
            }
        }
        sent
    }

    fn handled(&mut self, h: u32, oracle: &Oracle) {
        while self.acknowledged != h {
            let (number, _) = self
                .unacknowledged
                .pop_front()
                .expect("no more than it sent");
            oracle.acknowledged(number);
            self.acknowledged = self.acknowledged.wrapping_add(1);
        }
    }

    /// Whether there is nothing left to do.
    pub(super) fn rests(&self) -> bool {
        self.bound && !self.silent && self.unacknowledged.is_empty()
    }
}
