//! Carries requests to the owner of their session, and their outcomes back.
//!
//! A request may be held for minutes, and a link has space for only a few hundred requests, which
//! Raft needs too. So a request and its outcome each travel as a request of the link that is
//! answered at once, and a ticket connects the two.
//!
//! Bounds: [`MAX_BYTES_IN_FLIGHT`] bytes are on their way to a node, and each message counts as
//! [`MIN_MESSAGE_BYTES`] or more. That is a quarter of the link's queue, and half of the requests
//! that the other node answers at a time. Further messages wait.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, broadcast, oneshot};
use tokio::time::{Instant, sleep, timeout};
use xmpp_base::system::HashMap;
use xmpp_core::router::{NodeRun, SessionId};
use xmpp_core::stream::bosh::Request;
use xmpp_replication::peer::{LinkEvent, Peers};

use super::Bosh;
use crate::connection::polling::Outcome;

/// The requests that this node has forwarded.
pub(super) struct Forwarding {
    peers: Peers,
    run: NodeRun,
    tickets: AtomicU64,
    /// For each request, where its outcome goes, and the parts of its body that have arrived.
    waiting: Mutex<HashMap<Ticket, (oneshot::Sender<Outcome>, String)>>,
    /// What is left of [`MAX_BYTES_IN_FLIGHT`], for each node to which messages are on their way.
    budgets: Mutex<HashMap<u64, Weak<Semaphore>>>,
}

/// Names a forwarded request. It has the run, so that no outcome for an earlier process reaches
/// another client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Ticket {
    node: u64,
    run: u64,
    number: u64,
}

/// The answer to each is empty if it was taken. Otherwise it is an [`Outcome`].
#[derive(Debug, Serialize, Deserialize)]
enum Message {
    Request(Ticket, SessionId, Request),
    Outcome(Ticket, Outcome),
    /// The next part of a body that is too long for one frame. The outcome has the last part.
    Part(Ticket, String),
}

/// Forgets a ticket when its request no longer waits.
struct Waiting<'a>(&'a Forwarding, Ticket);

impl Forwarding {
    pub(super) fn new(peers: Peers, run: NodeRun) -> Self {
        Self {
            peers,
            run,
            tickets: AtomicU64::new(0),
            waiting: Mutex::default(),
            budgets: Mutex::default(),
        }
    }

    /// Whether requests can go to a node, and outcomes come back.
    pub(super) fn reaches(&self, node: u64) -> bool {
        self.peers.connected(node) && self.peers.dials(node)
    }

    /// Waits for a member that is not reached, until it has been silent for `longest_pause`.
    /// Returns whether it was away and has come back.
    pub(super) async fn reconnects(&self, node: u64, longest_pause: Duration) -> bool {
        let Some(silence) = self.peers.last_heard(node).filter(|_| !self.reaches(node)) else {
            return false;
        };

        let end = Instant::now() + longest_pause.saturating_sub(silence);
        while !self.reaches(node) && !self.peers.is_port_closed(node) && Instant::now() < end {
            sleep(RECONNECT_POLL_INTERVAL).await;
        }
        self.reaches(node)
    }

    /// The outcome of a request at the node `owner`. It is [`Outcome::Moved`] also if either may
    /// have been lost on its way.
    pub(super) async fn forward(&self, owner: u64, id: SessionId, request: &Request) -> Outcome {
        let ticket = Ticket {
            node: self.run.node,
            run: self.run.run,
            number: self.tickets.fetch_add(1, Ordering::Relaxed),
        };
        let (sender, outcome) = oneshot::channel();
        self.waiting.lock().insert(ticket, (sender, String::new()));
        let _waiting = Waiting(self, ticket);

        let mut events = self.peers.events();
        let failure = async {
            let message = Message::Request(ticket, id, request.clone());
            if let Err(outcome) = self.send(owner, message).await {
                return outcome;
            }
            lost(&mut events, owner).await;
            Outcome::Moved
        };

        tokio::select! {
            biased;
            outcome = outcome => outcome.unwrap_or(Outcome::Moved),
            outcome = failure => outcome,
        }
    }

    /// Sends an outcome back. A stanza that the server has made can be longer than any that it
    /// accepts.
    async fn send_outcome(&self, ticket: Ticket, mut outcome: Outcome) -> Result<(), Outcome> {
        while let Outcome::Body(body) = &mut outcome
            && body.len() > MAX_PART_BYTES
        {
            let rest = body.split_off(body.floor_char_boundary(MAX_PART_BYTES));
            let part = std::mem::replace(body, rest);
            self.send(ticket.node, Message::Part(ticket, part)).await?;
        }
        self.send(ticket.node, Message::Outcome(ticket, outcome))
            .await
    }

    /// Sends a message, and waits until the node has taken it.
    ///
    /// # Errors
    /// The outcome of a request that it has not taken.
    async fn send(&self, node: u64, message: Message) -> Result<(), Outcome> {
        let link = self.peers.link(node).ok_or(Outcome::Moved)?;
        let bytes = Bytes::from(postcard::to_allocvec(&message).map_err(|_| Outcome::Moved)?);
        drop(message);
        let budget = self.budget(node);
        let cost = bytes.len().clamp(MIN_MESSAGE_BYTES, MAX_BYTES_IN_FLIGHT);
        let _share = budget.acquire_many(cost as u32).await;
        match link.request(REQUEST_KIND, bytes, FORWARD_TIMEOUT).await {
            Ok(answer) if answer.is_empty() => Ok(()),
            Ok(answer) => Err(postcard::from_bytes(&answer).unwrap_or(Outcome::Moved)),
            Err(_) => Err(Outcome::Moved),
        }
    }

    fn budget(&self, node: u64) -> Arc<Semaphore> {
        let mut budgets = self.budgets.lock();
        if let Some(budget) = budgets.get(&node).and_then(Weak::upgrade) {
            return budget;
        }
        budgets.retain(|_, budget| budget.strong_count() > 0);
        let budget = Arc::new(Semaphore::new(MAX_BYTES_IN_FLIGHT));
        budgets.insert(node, Arc::downgrade(&budget));
        budget
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.lock().remove(&self.1);
    }
}

/// Waits until a connection with a node has changed, in either direction.
async fn lost(events: &mut broadcast::Receiver<LinkEvent>, node: u64) {
    while events.recv().await.is_ok_and(|event| event.peer != node) {}
}

impl Bosh {
    /// Takes a message of another node, and returns the answer to it.
    pub(crate) fn receive(self: &Arc<Self>, message: &[u8]) -> Bytes {
        let taken = match postcard::from_bytes(message) {
            Ok(Message::Request(ticket, id, request)) => self.serve_for(ticket, id, request),
            Ok(Message::Outcome(ticket, outcome)) => {
                let waiting = self.forwarding.waiting.lock().remove(&ticket);
                waiting
                    .and_then(|(sender, parts)| match outcome {
                        Outcome::Body(last) if !parts.is_empty() => {
                            sender.send(Outcome::Body(parts + &last)).ok()
                        }
                        outcome => sender.send(outcome).ok(),
                    })
                    .ok_or(Outcome::Moved)
            }
            Ok(Message::Part(ticket, part)) => self
                .forwarding
                .waiting
                .lock()
                .get_mut(&ticket)
                .map(|(_, parts)| parts.push_str(&part))
                .ok_or(Outcome::Moved),
            Err(_) => Err(Outcome::Unavailable),
        };

        let refusal = taken.err().and_then(|it| postcard::to_allocvec(&it).ok());
        refusal.unwrap_or_default().into()
    }

    /// Hands a request to its session, and sends the outcome back when there is one.
    fn serve_for(
        self: &Arc<Self>,
        ticket: Ticket,
        id: SessionId,
        request: Request,
    ) -> Result<(), Outcome> {
        if !self.forwarding.peers.connected(ticket.node) {
            return Err(Outcome::Moved);
        }
        let outcome = self.enqueue(id, request)?;
        let bosh = Arc::clone(self);
        self.tasks.spawn(async move {
            let (outcome, receipt) = outcome.await;
            let sent = bosh.forwarding.send_outcome(ticket, outcome);
            if matches!(timeout(2 * FORWARD_TIMEOUT, sent).await, Ok(Ok(()))) {
                receipt.sign();
            }
        });
        Ok(())
    }
}

/// The kind of the forwarded requests of BOSH between nodes. Consensus and the admin API use
/// others.
pub(crate) const REQUEST_KIND: u8 = 34;
/// Bytes on their way to one node.
const MAX_BYTES_IN_FLIGHT: usize = 2 << 20;
/// The longest part of a body, which fits into a frame.
const MAX_PART_BYTES: usize = 1400 << 10;
/// The least that a message counts.
const MIN_MESSAGE_BYTES: usize = 16 << 10;
/// How long a node may take to confirm a message.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a request checks whether a paused owner is back.
const RECONNECT_POLL_INTERVAL: Duration = Duration::from_millis(50);
