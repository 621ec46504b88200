//! Forwards changes of membership and of the level, which only the leader can make, to the leader.
//! So no client needs to find the leader itself.
//!
//! A request is forwarded over one link only. While no member takes it as the leader, it waits for
//! an election, and in the end the answer is [`ErrorCode::NotLeader`]. The admin port of the first
//! node has checked the caller's role. The leader's peer port requires the role of a node, and
//! accepts no other admin requests than these.
//!
//! Bounds: [`MAX_BYTES`] for a request, and [`FORWARD_TIMEOUT`] for its answer. The link bounds
//! their number.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, Response, Runs};
use xmpp_replication::consensus::Consensus;
use xmpp_replication::consensus::handover::REACH;
use xmpp_replication::consensus::health::HEALTH;
use xmpp_replication::peer::{Hello, Peers, Service, StreamEnds};
use xmpp_replication::poison::exchange;

use super::federation::{self, federation_for_peer};
use super::invitation::{REVOKE, enrol, revoke};
use super::membership::member_id;
use super::outcome::OUTCOME_TIMEOUT;
use super::{fulfil, store_check};
use crate::node::Node;
use crate::node::departure::LEAVE;
use crate::ports::bosh::{self, Bosh};
use crate::store;

/// Kind of the request between nodes: JSON of a [`Request`], answered with JSON of its result.
/// Consensus uses other kinds.
const ADMIN: u8 = 32;
/// The admin port has this limit too.
const MAX_BYTES: usize = 64 * 1024;
/// More than any change of membership takes.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a member may take to learn that the leader has removed itself, and how often it looks.
const REMOVAL_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// Fulfils a request here, or forwards it to the leader.
pub(super) async fn fulfil_or_forward(
    node: &Node,
    request: Request,
) -> Result<Response, AdminError> {
    if request.runs() != Runs::OnLeader {
        return fulfil(node, request).await;
    }

    let is_misdirected = |it: &AdminError| it.code == ErrorCode::NotLeader;
    let deadline = Instant::now() + node.streams.contact.scaled_timeout(OUTCOME_TIMEOUT);
    loop {
        let outcome = match fulfil(node, request.clone()).await {
            Err(error) if is_misdirected(&error) => forward(&node.consensus, &node.peers, &request)
                .await
                .unwrap_or(Err(error)),
            outcome => outcome,
        };
        if !outcome.as_ref().is_err_and(is_misdirected) || Instant::now() >= deadline {
            return outcome;
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// The leader's answer; `None` if there is no link to the leader, or it is no member any more.
async fn forward(
    consensus: &Consensus,
    peers: &Peers,
    request: &Request,
) -> Option<Result<Response, AdminError>> {
    let leader = consensus.leader()?;
    if leader == consensus.local.id {
        return None;
    }
    let link = peers.link(leader)?;
    let body = Bytes::from(request.to_tagged().ok()?.to_string());
    let removes_leader = matches!(request, Request::RemoveMember { member } if member_id(consensus, member).is_ok_and(|it| it == leader));
    let answer = match link.request(ADMIN, vec![body], FORWARD_TIMEOUT).await {
        Ok(answer) => answer,
        // A leader that removes itself closes its links.
        Err(_) if sees_removed(consensus, leader).await => {
            return removes_leader.then_some(Ok(Response::Done {}));
        }
        Err(error) => {
            let text = format!("the leader did not respond to the forwarded request: {error}");
            return Some(Err(AdminError::unknown_outcome(text)));
        }
    };
    let unreadable = || AdminError::new(ErrorCode::Internal, "the leader's response is invalid");
    let result: Result<Value, AdminError> =
        serde_json::from_slice(&answer).unwrap_or_else(|_| Err(unreadable()));
    Some(result.and_then(|value| request.read_response(value).map_err(|_| unreadable())))
}

/// Waits briefly until a node is no member any more.
async fn sees_removed(consensus: &Consensus, id: u64) -> bool {
    let removed = async {
        while consensus.members().iter().any(|(it, _)| *it == id) {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(REMOVAL_TIMEOUT, removed).await.is_ok()
}

async fn fulfil_for_peer(node: &Node, body: &[u8]) -> Bytes {
    let request = match str::from_utf8(body).map(Request::from_tagged) {
        Ok(Ok(request)) if body.len() <= MAX_BYTES && request.runs() == Runs::OnLeader => request,
        // The other node cannot read an empty answer, and reports a failure.
        _ => return Bytes::new(),
    };
    let result = fulfil(node, request).await;
    serde_json::to_vec(&result.and_then(|it| it.to_json()))
        .map(Bytes::from)
        .unwrap_or_default()
}

/// Answers a node's peers: these requests, those about its health, BOSH, federation and invitations
/// itself, and all others by consensus.
pub(crate) struct Answers {
    pub(crate) node: Arc<Node>,
    pub(crate) bosh: Arc<Bosh>,
    pub(crate) consensus: Arc<dyn Service>,
}

impl Service for Answers {
    fn admit(&self, from: &Hello) -> Result<(), String> {
        self.consensus.admit(from)
    }

    fn enrol(&self, from: IpAddr, request: &[u8]) -> BoxFuture<'static, Bytes> {
        let node = Arc::clone(&self.node);
        let request = serde_json::from_slice(request).ok();
        Box::pin(async move { enrol(&node, from, request).await })
    }

    fn request(&self, from: &Hello, kind: u8, body: Bytes) -> BoxFuture<'static, Bytes> {
        let node = Arc::clone(&self.node);
        let sender = from.node_id;
        let at_once = |answer: Bytes| Box::pin(std::future::ready(answer));
        match kind {
            ADMIN => Box::pin(async move { fulfil_for_peer(&node, &body).await }),
            HEALTH => Box::pin(async move {
                let own = || node.own_health();
                node.consensus.answer_health(sender, &body, own).await
            }),
            LEAVE => Box::pin(async move {
                node.leave().await;
                Bytes::new()
            }),
            REACH => {
                Box::pin(async move { node.consensus.answer_reach(&body, node.services()).await })
            }
            REVOKE => at_once(revoke(&node.settings).to_string().into()),
            bosh::REQUEST_KIND => at_once(self.bosh.receive(&body)),
            exchange::REQUEST_KIND => at_once(node.exchange_skips(&body).unwrap_or_default()),
            federation::STATUS => Box::pin(async move { federation_for_peer(&node).await }),
            store::REQUEST_KIND => {
                Box::pin(async move { node.streams.store.answer_member(sender, &body).await })
            }
            store_check::START => at_once(node.streams.store.start_check().to_string().into()),
            _ => self.consensus.request(from, kind, body),
        }
    }

    fn message(&self, from: &Hello, kind: u8, body: Bytes) {
        self.consensus.message(from, kind, body);
    }

    fn stream(&self, from: &Hello, kind: u8) -> Option<StreamEnds> {
        self.consensus.stream(from, kind)
    }
}
