//! Answers the messages of consensus that other nodes send.
//!
//! The leader checks a chunk of commands completely before it proposes it, and takes only a node's
//! own commands from that node: an entry that cannot be decoded would stop every node of the
//! cluster.

mod merging;

use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use openraft::raft::{AppendResult, TransferLeaderRequest, VoteRequest};
use tokio::sync::mpsc;
use tokio::time::timeout;
use xmpp_base::warn;
use xmpp_core::router::check_chunk;
use xmpp_node_api::status::NodeId;

use self::merging::Appends;
use super::membership_check::Participation;
use super::types::TypeConfig;
use super::wire_types::Appended;
use super::{Consensus, rpc};
use crate::peer::{Hello, STREAM_WINDOW, Service, StreamEnds};

/// The most answers to appends that are held back. It is far below the leader's window.
const MAX_HELD_ANSWERS: usize = STREAM_WINDOW / 16;

/// Answers for a [`Consensus`].
#[derive(Debug)]
pub(super) struct Answers(pub(super) Arc<Consensus>);

impl Service for Answers {
    fn request(&self, from: &Hello, kind: u8, body: Bytes) -> BoxFuture<'static, Bytes> {
        let consensus = Arc::clone(&self.0);
        let from = from.clone();
        // An empty answer is unreadable to the asker, which takes it for a failure.
        Box::pin(async move {
            answer(&consensus, &from, kind, body)
                .await
                .unwrap_or_default()
        })
    }

    fn message(&self, from: &Hello, kind: u8, body: Bytes) {
        // A node that does not lead drops chunks. The node that sent one sends it again, to the
        // leader.
        if kind != rpc::CHUNK || !self.0.raft.is_leader() {
            return;
        }
        match check_chunk(&body) {
            Ok(header) if header.node == from.node_id => self.0.proposer.push(vec![body]),
            Ok(header) => {
                warn!(
                    peer = from.name,
                    node = %NodeId(header.node),
                    "ignoring commands that a peer sent for another node"
                );
            }
            Err(error) => {
                warn!(peer = from.name, %error, "ignoring invalid commands from a peer")
            }
        }
    }

    fn stream(&self, from: &Hello, kind: u8) -> Option<StreamEnds> {
        if kind != rpc::APPENDS || left_behind(&self.0, from) {
            return None;
        }
        let (items, incoming) = mpsc::channel(STREAM_WINDOW);
        let (outgoing, answers) = mpsc::channel(STREAM_WINDOW);
        tokio::spawn(append(Arc::clone(&self.0), incoming, outgoing));
        Some((items, answers))
    }
}

/// Appends entries in order. It ends at the first refusal, at a body that cannot be decoded, and
/// with the connection.
async fn append(
    consensus: Arc<Consensus>,
    incoming: mpsc::Receiver<Bytes>,
    outgoing: mpsc::Sender<Bytes>,
) {
    let gate = (Arc::clone(&consensus), outgoing.downgrade());
    let appends = Appends::new(incoming);
    let requests = futures::stream::unfold((appends, gate), |(mut appends, gate)| async move {
        let (request, ends) = appends.next().await?;
        let (consensus, answers) = &gate;
        if !consensus.follows() {
            let mut part = consensus.part.subscribe();
            let answers = answers.upgrade()?;
            tokio::select! {
                // The sender lives as long as this does.
                _ = part.wait_for(|part| *part >= Participation::Follows) => {}
                // The leader has given up, and sends it again.
                () = answers.closed() => return None,
            }
        }
        consensus
            .admits(&request)
            .then_some(((request, ends), (appends, gate)))
    });

    let log = consensus.log.clone();
    // openraft's pipeline bounds the items of this channel.
    let (merged, mut merged_ends) = mpsc::unbounded_channel();
    let requests = requests.enumerate().map(move |(earlier, (request, ends))| {
        // The leader waits for the answer to a heartbeat or a probe, each of which begins a stream.
        match request.leader_commit.filter(|_| earlier > 0) {
            Some(committed) => log.defer_upto(committed.index),
            None => log.hurry(),
        }
        // The receiver outlives the results.
        let _ = merged.send(ends);
        request
    });

    let mut results = std::pin::pin!(consensus.raft.stream_append(requests));
    let mut held = Vec::new();
    let mut last = None;
    loop {
        let result = results.next().await.and_then(Result::ok);
        let ends = merged_ends.try_recv().unwrap_or_default();
        // A refusal is that of the first merged append, and ends the stream.
        if matches!(result, Some(Ok(_))) {
            let results = ends.into_iter().map(AppendResult::<TypeConfig>::Ok);
            held.extend(results.map(|it| rpc::encode_raft(&it)));
        }
        held.extend(result.as_ref().map(rpc::encode_raft));
        let matched = result.and_then(Result::ok);
        if let Some(matched) = matched {
            consensus.contact.heard();
            // The answer to a mere commit index tells nothing new, and is not worth a packet of its
            // own.
            if last.replace(matched) == Some(matched) && held.len() < MAX_HELD_ANSWERS {
                continue;
            }
        }

        for answer in held.drain(..) {
            if outgoing.send(answer).await.is_err() {
                return;
            }
        }
        if matched.is_none() {
            return;
        }
    }
}

/// Whether the cluster was recovered without `node`. That node still considers itself a member, and
/// may even have a majority.
fn left_behind(consensus: &Consensus, node: &Hello) -> bool {
    consensus.applied.router().was_left_behind(node.node_id)
}

async fn answer(consensus: &Arc<Consensus>, from: &Hello, kind: u8, body: Bytes) -> Option<Bytes> {
    let raft = &consensus.raft;
    match kind {
        rpc::VOTE..=rpc::LOST if left_behind(consensus, from) => None,
        // A node that was removed, or has an old copy of its directory, must not take part.
        rpc::VOTE | rpc::PRE_VOTE | rpc::TRANSFER if !consensus.is_confirmed_member() => None,
        rpc::APPEND | rpc::SNAPSHOT if !consensus.follows() => None,
        rpc::VOTE | rpc::PRE_VOTE => {
            let request: VoteRequest<TypeConfig> = rpc::decode_raft("vote", &body).ok()?;
            let response = if kind == rpc::VOTE {
                consensus.vote(request).await?
            } else {
                consensus.pre_vote(&request)
            };
            Some(rpc::encode_raft(&response))
        }
        rpc::APPEND => {
            let _awaited = consensus.log.awaited();
            let append = rpc::decode_append(body).ok();
            let append = append.filter(|it| consensus.admits(it))?;
            consensus.renew_lease(&append.vote);
            let appended = raft.append_entries(append);

            // While the disk stalls, heartbeats must not use up the slots of all other requests.
            let response = timeout(consensus.timing.election_max, appended)
                .await
                .ok()?
                .ok()?;
            if response.is_ok() {
                consensus.contact.heard();
            }
            Some(rpc::encode(&Appended::new(&response)))
        }
        rpc::TRANSFER => {
            let request: TransferLeaderRequest<TypeConfig> =
                rpc::decode_raft("transfer of leadership", &body).ok()?;
            consensus.log.hurry();
            let term = request.from_leader().leader_id().term;
            consensus.election.release(term);
            raft.handle_transfer_leader(request)
                .await
                .ok()
                .map(|response| rpc::encode_raft(&response))
        }
        rpc::SNAPSHOT if !consensus.admits_snapshot(from.node_id).await => None,
        rpc::SNAPSHOT => Some(consensus.receiver.take(from.node_id, body, raft).await),
        rpc::READ_INDEX => super::read_index::answer(consensus, from.node_id).await,
        rpc::LOST => super::failover::answer(consensus, &body).await,
        rpc::HEARS => super::failure_detector::answer(consensus, &body),
        rpc::MEMBERSHIP_CHECK => super::membership_check::answer(consensus, from, &body).await,
        rpc::COMPARE if left_behind(consensus, from) => None,
        rpc::COMPARE => super::comparison::answer(consensus, &body),
        rpc::SNAPSHOT_PHASE => Some(consensus.compaction.answer()),
        rpc::HANDOVER => super::handover::answer(consensus, &body),
        rpc::CAPACITY => super::handover::capacity::answer(consensus, from.node_id, &body).await,
        rpc::PADDING => Some(Bytes::new()),
        rpc::END => Some(super::survivors::answer(consensus)),
        rpc::PROCESS => Some(super::membership_check::answer_process(consensus)),
        rpc::JOIN => super::joining::answer_join(consensus, &body).await,
        rpc::BUILD => Some(super::levels::answer_build(consensus)),
        _ => None,
    }
}
