//! openraft's network: sends its requests, and a pipelined stream of appends, over the links of
//! [`crate::peer`].
//!
//! The other end is in [`super::service`].

mod hint;

use std::collections::VecDeque;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::OptionFuture;
use futures::{Stream, StreamExt, stream};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, v2::RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, sleep_until};
use tokio_util::task::AbortOnDropHandle;
use xmpp_base::info;
use xmpp_base::runtime::ticks;
use xmpp_node_api::status::NodeId;

use super::election::Election;
use super::lagging::Lagging;
use super::log::LogReader;
use super::matched::Matched;
use super::membership_check::Participation;
use super::pacing::{Pacing, Urgency};
use super::rpc::{self, Unreadable};
use super::snapshot::SnapshotData;
use super::snapshot_transfer;
use super::types::{Member, TypeConfig, Vote};
use super::wire_types::{Appended, Wire};
use crate::applied_state::AppliedState;
use crate::peer::{Link, LinkError, Peers, StreamSender};
use hint::Hint;

/// How often to check whether a member is too far behind.
const LAG_CHECK_PERIOD: Duration = Duration::from_secs(1);
/// Pause between two attempts to reach a member that did not answer.
const RETRY_DELAY: Duration = Duration::from_millis(20);
const ANSWER: &str = "answer to an append";

/// Makes a [`Client`] for each member. They send nothing unless this node votes.
#[derive(Clone)]
pub(super) struct Network {
    pub(super) peers: Peers,
    pub(super) part: watch::Receiver<Participation>,
    pub(super) log: LogReader,
    pub(super) lagging: Lagging,
    pub(super) matched: Arc<Matched>,
    pub(super) election: Arc<Election>,
    pub(super) applied: Arc<AppliedState>,
    /// How long a member may take to answer a heartbeat, in addition to the network's delay. The
    /// next heartbeat waits for that answer.
    pub(super) heartbeat: Duration,
}

impl Network {
    fn client(&self, target: u64, for_heartbeats: bool) -> Client {
        Client {
            network: self.clone(),
            target,
            for_heartbeats,
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Client;

    async fn new_client(&mut self, target: u64, _: &Member) -> Client {
        self.client(target, false)
    }

    async fn new_heartbeat_client(&mut self, target: u64, _: &Member) -> Client {
        self.client(target, true)
    }
}

/// openraft's client of one member.
#[derive(Clone)]
pub(super) struct Client {
    network: Network,
    target: u64,
    for_heartbeats: bool,
}

/// What was sent on a stream of appends.
struct Sent {
    /// The bytes that may still be sent before an answer arrives.
    window: Arc<Semaphore>,
    /// For each append without an answer, its part of the window.
    unanswered: Mutex<VecDeque<OwnedSemaphorePermit>>,
    term: AtomicU64,
}

impl Sent {
    fn new(window_bytes: u32) -> Self {
        Self {
            window: Arc::new(Semaphore::new(window_bytes as usize)),
            unanswered: Mutex::default(),
            term: AtomicU64::new(0),
        }
    }
}

impl Client {
    /// Sends the appends of a stream when they are due, until they or the stream end.
    async fn pump(
        self,
        mut input: impl Stream<Item = AppendEntriesRequest<TypeConfig>> + Unpin,
        mut sender: StreamSender,
        sent: Arc<Sent>,
    ) -> Option<()> {
        let mut last_relevant = self.network.applied.commit_interest().of(self.target);
        let mut pacing = Pacing::default();
        let mut timer = pin!(OptionFuture::default());
        let mut armed = None;

        loop {
            let deadline = pacing.deadline();
            // A timer that is reset to a later time, or no longer awaited, would still wake the
            // thread at its old one.
            if std::mem::replace(&mut armed, deadline) != deadline {
                timer.set(deadline.map(sleep_until).into());
            }

            tokio::select! {
                biased;
                next = input.next() => match next {
                    Some(append) => pacing.push(append, Instant::now()),
                    None => return self.send(&mut sender, &sent, pacing.finish()?).await,
                },
                Ok(()) = last_relevant.changed(), if deadline.is_some() => {}
                Some(()) = &mut timer => {}
            }

            let urgency = Urgency {
                quick: self.network.matched.is_quick(self.target),
                last_relevant: *last_relevant.borrow_and_update(),
            };
            if let Some(append) = pacing.due(urgency, Instant::now()) {
                self.send(&mut sender, &sent, append).await?;
            }
        }
    }

    async fn send(
        &self,
        sender: &mut StreamSender,
        sent: &Sent,
        append: AppendEntriesRequest<TypeConfig>,
    ) -> Option<()> {
        if *self.network.part.borrow() != Participation::Votes {
            return None;
        }

        let term = append.vote.leader_id().term;
        sent.term.store(term, Ordering::Release);
        let parts = rpc::encode_append(&append);
        let bytes = u32::try_from(parts.iter().map(Bytes::len).sum::<usize>()).ok()?;
        // An append that is larger than the window travels alone.
        let bytes = bytes.min(self.network.lagging.window_bytes());
        let permit = Arc::clone(&sent.window).acquire_many_owned(bytes).await;

        // Recorded before it is sent, so an answer always finds it.
        sent.unanswered.lock().push_back(permit.ok()?);
        sender.send(parts).await.ok()
    }

    /// openraft opens a stream for each heartbeat. A request does the same with fewer packets and
    /// tasks.
    async fn heartbeat(
        mut self,
        append: AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let option = RPCOption::new(self.network.heartbeat);
        let term = append.vote.leader_id().term;
        let answer = self.append_entries(append, option).await?;
        self.record_answer(term, answer)
    }

    /// Records the index that the member confirms. A conflict at an entry that it has already
    /// confirmed is hidden from openraft: see [`Matched`].
    fn record_answer(
        &self,
        term: u64,
        answer: AppendResult<TypeConfig>,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let matched = &self.network.matched;
        let target = self.target;
        match &answer {
            Ok(Some(done)) => {
                matched.note(
                    target,
                    term,
                    done.index,
                    self.network.log.has_synced(done.index),
                );
                if matched.votes(target) && self.term() == term {
                    self.network.log.copied_upto(done.index);
                }
            }
            Err(AppendError::Conflict { log_id, .. })
                if matched.has(target, term, log_id.index) =>
            {
                return Err(unreachable(LinkError::Failed));
            }
            _ => {}
        }
        Ok(answer)
    }

    /// This node's present term. openraft still awaits answers after it has ceased to lead.
    fn term(&self) -> u64 {
        self.network.log.vote().map_or(0, |it| it.leader_id().term)
    }

    fn link(&self) -> Result<Link, RPCError<TypeConfig>> {
        let link = self.network.peers.link(self.target);
        link.filter(|_| *self.network.part.borrow() == Participation::Votes)
            .ok_or_else(|| unreachable(LinkError::Down))
    }

    async fn ask<Q: Wire, A: Wire>(
        &self,
        kind: u8,
        request: &Q,
        option: &RPCOption,
    ) -> Result<A, RPCError<TypeConfig>> {
        let body = rpc::encode_raft(request);
        let answer = self
            .link()?
            .request(kind, vec![body], option.soft_ttl())
            .await
            .map_err(unreachable)?;
        rpc::decode_raft("answer", &answer).map_err(unreadable)
    }
}

impl RaftNetworkV2<TypeConfig> for Client {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let pieces = rpc::encode_append(&request);
        let answer = self
            .link()?
            .request(rpc::APPEND, pieces, option.hard_ttl())
            .await
            .map_err(unreachable)?;
        let answer: Appended = rpc::decode(ANSWER, &answer).map_err(unreadable)?;
        let result = answer.result(request.prev_log_id, request.last_log_id());
        result.ok_or_else(|| unreadable(Unreadable(ANSWER)))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _: RPCOption,
    ) -> BoxFuture<
        's,
        Result<
            BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>,
            RPCError<TypeConfig>,
        >,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            if self.for_heartbeats {
                let send = move |append| self.clone().heartbeat(append);
                return Ok(input.then(send).boxed());
            }

            let (sender, receiver) = self.link()?.stream(rpc::APPENDS).map_err(unreachable)?;
            let this = &*self;
            let hint = Hint::request(this);

            // The task that sends ends with the stream of answers, which holds its handle. If the
            // peer is silent, the link ends, and both with it.
            let sent = Arc::new(Sent::new(self.network.lagging.window_bytes()));
            let pump = self.clone().pump(input, sender, Arc::clone(&sent));
            let pump = AbortOnDropHandle::new(tokio::spawn(pump));

            let matched = &self.network.matched;
            let target = self.target;
            let lagging = &self.network.lagging;
            let term = self.term();
            let mut lag_check = ticks::every(LAG_CHECK_PERIOD);
            // The first tick comes at once, before the member could confirm anything.
            lag_check.reset_at(ticks::last_before(
                Instant::now() + 2 * LAG_CHECK_PERIOD,
                LAG_CHECK_PERIOD,
            ));

            let answers = stream::unfold(Some((receiver, pump, lag_check, hint)), move |state| {
                let sent = Arc::clone(&sent);
                async move {
                    let (mut receiver, pump, mut lag_check, hint) = state?;
                    let answer = loop {
                        tokio::select! {
                            biased;
                            _ = lag_check.tick() => if this.term() != term {
                                // A member whose disk hangs would keep one stream of each term.
                                return None;
                            } else if lagging.is_too_long(matched.last(target)) {
                                info!(member = %NodeId(target), "the member is too far behind; sending a snapshot");
                                return Some((Err(unreachable(LinkError::Full)), None));
                            },
                            answer = receiver.recv() => break answer,
                        }
                    };
                    let Some(answer) = answer else {
                        // The end is in order if everything that was sent has been answered.
                        let orderly = sent.unanswered.lock().is_empty();
                        return (!orderly).then(|| (Err(unreachable(LinkError::Closed)), None));
                    };

                    sent.unanswered.lock().pop_front();
                    let term = sent.term.load(Ordering::Acquire);
                    let mut answer = rpc::decode_raft(ANSWER, &answer)
                        .map_err(unreadable)
                        .and_then(|answer| this.record_answer(term, answer));
                    if let (Some(hint), Ok(answer)) = (hint, &mut answer) {
                        hint.add_to(answer).await;
                    }

                    let continues = matches!(answer, Ok(Ok(_)));
                    Some((
                        answer,
                        continues.then_some((receiver, pump, lag_check, None)),
                    ))
                }
            });
            let answers: BoxStream<'s, _> = Box::pin(answers);
            Ok(answers)
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ask(rpc::VOTE, &request, &option).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let mut answer: VoteResponse<_> = self.ask(rpc::PRE_VOTE, &request, &option).await?;

        // This node may have given way to a rival meanwhile, and openraft has no call that ends a
        // round of pre-votes.
        let own = request.vote.leader_id().voted_for;
        answer.vote_granted &= self.network.election.backs(own);
        Ok(answer)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, SnapshotData>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let failed = |error: LinkError| StreamingError::Unreachable(Unreachable::new(&error));
        let link = self.link().map_err(|_| failed(LinkError::Down))?;
        let last = snapshot.meta.last_log_id;
        let votes = self.network.matched.votes(self.target);

        tokio::select! {
            biased;
            () = self.network.lagging.sending(last.map(|it| it.index), votes) => Err(failed(LinkError::Full)),
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = snapshot_transfer::send(&link, vote, snapshot) => {
                let answer = sent.map_err(|error| StreamingError::Unreachable(Unreachable::new(&error)))?;
                if let Some(last) = last.filter(|_| answer.vote == vote) {
                    let term = vote.leader_id().term;
                    self.network.matched.note(self.target, term, last.index, true);
                }
                Ok(answer)
            }
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.ask(rpc::TRANSFER, &request, &option).await
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(RETRY_DELAY)))
    }
}

fn unreachable(error: LinkError) -> RPCError<TypeConfig> {
    RPCError::Unreachable(Unreachable::new(&error))
}

fn unreadable(error: Unreadable) -> RPCError<TypeConfig> {
    RPCError::Network(NetworkError::new(&error))
}
