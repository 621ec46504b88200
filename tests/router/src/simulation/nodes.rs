//! A node: its pending commands, as the server keeps them, and its replica of the state.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::super::*;
use super::Rng;

/// A chunk on its way to the leader.
pub(super) struct Chunk {
    pub(super) header: ChunkHeader,
    pub(super) pieces: Vec<Bytes>,
}

pub(super) struct Node {
    pub(super) at: NodeRun,
    pub(super) up: bool,
    pub(super) replica: Router,
    /// The number of entries that are applied.
    pub(super) applied: usize,
    pub(super) refusals: BTreeMap<(SessionId, u64), Refusal>,
    pub(super) probes: BTreeSet<SessionId>,
    first: u64,
    queue: VecDeque<[Bytes; 2]>,
    sent: usize,
    /// The snapshot on its disk, and how many entries it covers.
    snapshot: Option<(usize, Bytes)>,
}

impl Node {
    pub(super) fn new(node: u64) -> Self {
        let mut new = Self {
            at: NodeRun { node, run: 0 },
            up: false,
            replica: Router::new(),
            applied: 0,
            refusals: BTreeMap::new(),
            probes: BTreeSet::new(),
            first: 1,
            queue: VecDeque::new(),
            sent: 0,
            snapshot: None,
        };
        new.start();
        new
    }

    /// Starts with the snapshot on disk and nothing else.
    pub(super) fn start(&mut self) {
        self.at.run += 1;
        self.up = true;
        (self.first, self.sent) = (1, 0);
        self.queue.clear();
        (self.applied, self.replica) = match &self.snapshot {
            Some((applied, bytes)) => (*applied, restored(bytes).expect("whole")),
            None => (0, Router::new()),
        };
        self.forget_news();
        self.propose(&Command::NodeUp);
    }

    /// Installs the state of another node, which may be ahead.
    pub(super) fn install(&mut self, applied: usize, bytes: Bytes) {
        if applied >= self.applied {
            self.replica = restored(&bytes).expect("whole");
            self.applied = applied;
            self.snapshot = Some((applied, bytes));
            self.forget_news();
            self.trim();
        }
    }

    pub(super) fn save(&mut self) {
        self.snapshot = Some((self.applied, snapshot(&self.replica)));
        let sessions: Vec<_> = self.replica.sessions().map(|(id, _)| id).collect();
        for id in sessions {
            self.replica.unpin(id, self.applied as u64);
        }
    }

    fn forget_news(&mut self) {
        self.refusals.clear();
        self.probes.clear();
    }

    pub(super) fn propose(&mut self, command: &Command<'_>) -> u64 {
        self.push([command.encode(), Bytes::new()])
    }

    pub(super) fn push(&mut self, command: [Bytes; 2]) -> u64 {
        self.queue.push_back(command);
        self.first + self.queue.len() as u64 - 1
    }

    /// The next commands that were not sent yet.
    pub(super) fn next_chunk(&mut self, rng: &mut Rng) -> Option<Chunk> {
        let count = (1 + rng.below(4)).min(self.queue.len() - self.sent);
        if count == 0 {
            return None;
        }
        let header = ChunkHeader {
            node: self.at.node,
            run: self.at.run,
            first: self.first + self.sent as u64,
            count: count as u32,
        };
        let pieces = self.queue.range(self.sent..self.sent + count);
        let pieces = pieces.flatten().cloned().collect();
        self.sent += count;
        Some(Chunk { header, pieces })
    }

    /// Sends all commands again that are not known to be applied.
    pub(super) fn rewind(&mut self) {
        self.sent = 0;
    }

    /// The number of requests that are not known to be applied.
    pub(super) fn pending(&self) -> usize {
        self.queue.len()
    }

    /// The last request of this node that its replica has applied.
    pub(super) fn seen(&self) -> u64 {
        self.replica
            .node(self.at.node)
            .filter(|node| node.run == self.at.run)
            .map_or(0, |node| node.last_request)
    }

    /// Applies up to `max` further entries. After each, the digest must be the one that all nodes
    /// have.
    pub(super) fn apply(&mut self, log: &[Bytes], digests: &[String], max: usize) {
        let mut events = Vec::new();
        for batch in log.iter().skip(self.applied).take(max) {
            self.applied += 1;
            self.replica
                .apply(self.applied as u64, batch, &mut events)
                .expect("readable");
            let digest = &digests[self.applied - 1];
            assert_eq!(&self.replica.digest(), digest, "entry {}", self.applied);
        }
        for events in events {
            match events {
                ApplyEvent::Refused {
                    session,
                    at,
                    request,
                    refusal,
                } => {
                    if at == self.at {
                        self.refusals.insert((session, request), refusal);
                    }
                }
                ApplyEvent::Probe(session) => {
                    self.probes.insert(session);
                }
                ApplyEvent::Session(_)
                | ApplyEvent::Accepted(_)
                | ApplyEvent::Served(_)
                | ApplyEvent::Configured { .. }
                | ApplyEvent::RouteWaits
                | ApplyEvent::FederationChanged => {}
            }
        }
        self.trim();
    }

    fn trim(&mut self) {
        let seen = self.seen();
        while self.first <= seen && self.queue.pop_front().is_some() {
            self.first += 1;
            self.sent = self.sent.saturating_sub(1);
        }
    }
}
