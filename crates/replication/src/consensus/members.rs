//! Changes of membership: the first member, members that join or are removed, and the transfer of
//! leadership.
//!
//! A member has a configured name, which it keeps, and a random id, which is on its volume. If a
//! node joins with the name of a member and another id, it replaces that member, provided that the
//! member cannot be reached. This happens when a volume was lost, and the dead member must not stay
//! in the cluster. Each change of the voters, and each removal, takes the path of
//! [`super::change`].
//!
//! Members join one at a time, so growth never lowers the number of failures that the cluster
//! survives. They leave in one joint change.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{ChangeMembershipError, ClientWriteError, RaftError};
use tokio::time::{sleep, timeout};
use xmpp_base::info;
use xmpp_base::runtime::managed;
use xmpp_base::runtime::pod_address::PodAddress;
use xmpp_core::router::{Command, Limits};
use xmpp_node_api::shell::word;
use xmpp_node_api::status::{NodeId, NodeRole};

use super::change::{Change, ChangeGuard};
use super::error::NAME_TAKEN;
use super::levels::Build;
use super::types::{LogId, Member, TypeConfig};
use super::{Consensus, ConsensusError};
use crate::steps;

/// How long one change may take.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The most members of a cluster, voters and learners: far more than are of any use.
pub(super) const MAX_MEMBERS: usize = 32;
/// How long one attempt to hand leadership over may take.
const TRANSFER_TIMEOUT: Duration = Duration::from_millis(700);
/// How often to check whether the members that this node waits for are still connected.
pub(super) const POLL_PERIOD: Duration = Duration::from_millis(10);
/// A learner that lacks at most so many entries has caught up. Half of them may be held back on
/// purpose, by [`super::pacing`] and by its log.
const MAX_LEARNER_LAG_ENTRIES: u64 = 128;

impl Consensus {
    /// Makes this node the first and only member of a new cluster.
    ///
    /// # Errors
    /// [`ConsensusError::AlreadyInitialized`], or an error of openraft.
    pub async fn initialize(
        &self,
        cluster_id: &str,
        domain: &str,
        limits: Limits,
    ) -> Result<(), ConsensusError> {
        if self
            .raft
            .is_initialized()
            .await
            .map_err(ConsensusError::raft)?
        {
            return Err(ConsensusError::AlreadyInitialized);
        }

        let member = Member {
            name: self.local.name.clone(),
            peer: self.local.advertise.clone(),
        };
        self.confirm_member();
        self.raft
            .initialize(std::collections::BTreeMap::from([(self.local.id, member)]))
            .await
            .map_err(ConsensusError::raft)?;

        let mut leadership = self.leadership.subscribe();
        let led = leadership.wait_for(|now| now.leader == Some(self.local.id));
        timeout(CHANGE_TIMEOUT, led)
            .await
            .map_err(|_| ConsensusError::Timeout)?
            .map_err(|_| ConsensusError::Timeout)?;

        self.configure(&Command::Configure {
            cluster: cluster_id,
            domain,
            limits,
            expected: 0,
        })
        .await?;
        self.raise_first().await
    }

    /// Proposes a change of the cluster's configuration, and waits for the decision.
    ///
    /// # Errors
    /// [`ConsensusError::Refused`], or [`ConsensusError::Timeout`], after which the change may
    /// still be made.
    pub async fn configure(&self, command: &Command<'_>) -> Result<(), ConsensusError> {
        self.configure_in_term(command, None).await
    }

    /// As [`Self::configure`]. With a term, the change is a decision of this node as the leader of
    /// that term.
    pub(super) async fn configure_in_term(
        &self,
        command: &Command<'_>,
        term: Option<u64>,
    ) -> Result<(), ConsensusError> {
        if term.is_some_and(|term| !self.leads_in(term)) {
            return Err(ConsensusError::NotLeader(self.leader_member()));
        }
        let (request, decision) = steps::propose(&self.proposals, &self.applied, command);
        if term.is_some() {
            self.proposals.bind_to_term(request);
        }
        match steps::decision(decision, self.times().scaled_timeout(CHANGE_TIMEOUT)).await {
            Some(decided) => decided.map_err(ConsensusError::Refused),
            None => Err(ConsensusError::Timeout),
        }
    }

    /// Adds a learner, of this build if it is known. Only on the leader.
    ///
    /// # Errors
    /// [`ConsensusError::NotLeader`], [`ConsensusError::Level`], [`ConsensusError::Taken`],
    /// [`ConsensusError::TooManyMembers`], or an error of openraft.
    pub(super) async fn take_learner(
        &self,
        id: u64,
        member: Member,
        build: Option<&Build>,
    ) -> Result<(), ConsensusError> {
        let turn = self.turn().await?;
        if let Some(build) = build {
            self.require_fit(&member.name, build)?;
        }

        let members = self.members();
        // A member of the same name does not count: it is being replaced.
        let mut others = members
            .iter()
            .filter(|(known, other)| *known != id && other.name != member.name);
        if let Some((_, other)) = others.find(|(_, other)| other.peer == member.peer) {
            // Only one of the two would answer at that address.
            let peer = member.peer;
            let other = &other.name;
            let fix = managed::either(
                format!(
                    "set another address with `xmpp listen`; if {other} is permanently lost, run \
                     `xmpp rescue <file>` on that member's data directory, then run `xmpp cluster \
                     remove {other}` on a member",
                    other = word(other)
                ),
                "the operator removes an obsolete member: `kubectl xmpp plan <cluster>` shows the \
                 operator's next step, or why it is waiting",
            );
            return Err(ConsensusError::Taken(format!(
                "{peer} is the address of {other}: {fix}"
            )));
        }
        let is_known = |(known, other): &(u64, Member)| *known == id || other.name == member.name;
        if members.len() >= MAX_MEMBERS && !members.iter().any(is_known) {
            return Err(ConsensusError::TooManyMembers);
        }

        // This comes after all other checks, so that a refusal leaves the old member as it was.
        self.replace_name(&turn, id, &member).await?;
        self.change(|| self.raft.add_learner(id, member.clone(), false))
            .await
    }

    /// Makes exactly these members the voters, in one joint change. Former voters stay as learners.
    ///
    /// # Errors
    /// [`ConsensusError::NotLeader`], [`ConsensusError::UnknownMember`],
    /// [`ConsensusError::Behind`], [`ConsensusError::Unsafe`], or an error of openraft.
    pub async fn change_voters(&self, voters: BTreeSet<u64>) -> Result<(), ConsensusError> {
        let turn = self.turn().await?;
        let members: BTreeSet<u64> = self.members().into_iter().map(|(id, _)| id).collect();
        if voters.is_empty() || !voters.is_subset(&members) {
            return Err(ConsensusError::UnknownMember);
        }
        let change = Change {
            voters,
            ..Change::default()
        };
        turn.make(&change).await
    }

    /// Makes a learner a voter. Only on the leader. It adds one voter to those that there are by
    /// then, since several nodes may join at the same time.
    pub(super) async fn add_voter(&self, id: u64) -> Result<(), ConsensusError> {
        let turn = self.turn().await?;
        let change = Change {
            voters: &self.voters() | &BTreeSet::from([id]),
            ..Change::default()
        };
        turn.make(&change).await
    }

    /// Drains a member, and removes it.
    ///
    /// # Errors
    /// [`ConsensusError::NotLeader`], [`ConsensusError::UnknownMember`],
    /// [`ConsensusError::LastMember`], [`ConsensusError::Unsafe`], or an error of openraft.
    pub async fn remove_member(&self, id: u64) -> Result<(), ConsensusError> {
        let turn = self.turn().await?;
        if !self.members().iter().any(|(member, _)| *member == id) {
            return Err(ConsensusError::UnknownMember);
        }
        if self.voters().iter().all(|voter| *voter == id) {
            return Err(ConsensusError::LastMember);
        }
        turn.make(&self.removal(id)).await
    }

    fn removal(&self, id: u64) -> Change {
        let removed = BTreeSet::from([id]);
        Change {
            voters: &self.voters() - &removed,
            removed,
            ..Change::default()
        }
    }

    /// Removes a member that has the same name and another id, if it cannot be reached and its
    /// successor can.
    async fn replace_name(
        &self,
        turn: &ChangeGuard<'_>,
        id: u64,
        member: &Member,
    ) -> Result<(), ConsensusError> {
        let Member { name, peer } = member;
        let mut members = self.members().into_iter();
        let Some((old, known)) = members.find(|(other, it)| *other != id && it.name == *name)
        else {
            return Ok(());
        };
        if old == self.local.id || self.peers.connected(old) {
            let text = format!("a member called {name} {NAME_TAKEN}");
            return Err(ConsensusError::Taken(text));
        }

        let obstacle = match self.peers.dial_once(peer).await {
            Ok((hello, _)) => (hello.node_id != id).then(|| "another node answers".to_owned()),
            Err(error) => Some(error.failure().reason),
        };
        if let Some(obstacle) = obstacle {
            return Err(ConsensusError::Taken(format!(
                "the former {name} stays a member, because the leader cannot reach the new one at \
                 {peer}: {obstacle}; open that TCP port to the other members, or correct the address"
            )));
        }

        let mut change = self.removal(old);
        // A pod has one volume. The address of a host may have moved to another machine.
        if known.peer == *peer && PodAddress::parse(peer).is_some() {
            change.emptied.insert(old);
        }
        turn.make(&change).await?;
        info!(name, old = %NodeId(old), new = %NodeId(id), "a member is rejoining with a new id");
        Ok(())
    }

    /// Lets openraft change the membership. A new leader, and one whose lease has expired, refuses
    /// changes for a moment. Nothing has happened then, so this tries again.
    pub(super) async fn change<T, A>(&self, ask: impl Fn() -> A) -> Result<(), ConsensusError>
    where
        A: Future<Output = Result<T, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>>,
    {
        let asking = async {
            loop {
                self.require_leader()?;
                match ask().await {
                    Ok(_) => return Ok(()),
                    Err(error) if error.forward_to_leader().is_some() => {}
                    Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(
                        ChangeMembershipError::UncommittedLeaderLog(_),
                    ))) => {}
                    Err(error) => return Err(ConsensusError::raft(error)),
                }
                sleep(POLL_PERIOD).await;
            }
        };
        let asked = timeout(self.times().scaled_timeout(CHANGE_TIMEOUT), asking).await;
        asked.unwrap_or(Err(ConsensusError::Timeout))
    }

    /// Whether this node still is the leader of this term.
    pub(super) fn leads_in(&self, term: u64) -> bool {
        let now = *self.leadership.borrow();
        now.role == NodeRole::Leader && now.term == term
    }

    pub(super) fn require_leader(&self) -> Result<(), ConsensusError> {
        if self.raft.is_leader() {
            Ok(())
        } else {
            Err(ConsensusError::NotLeader(self.leader_member()))
        }
    }

    /// Transfers leadership, and waits until another member leads. It does not wait for members
    /// that are gone, or go meanwhile.
    ///
    /// # Errors
    /// [`ConsensusError::NotLeader`], [`ConsensusError::UnknownMember`],
    /// [`ConsensusError::NoSuccessor`], [`ConsensusError::Timeout`].
    pub async fn transfer_leader(&self, to: Option<u64>) -> Result<(), ConsensusError> {
        self.require_leader()?;
        if to.is_some_and(|to| !self.voters().contains(&to)) {
            return Err(ConsensusError::UnknownMember);
        }

        let mut leadership = self.leadership.subscribe();
        for _ in 0..3 {
            let target = to.or_else(|| self.successor());
            if target == Some(self.local.id) {
                return Ok(());
            }
            let is_reachable = |target: &u64| self.peers.connected(*target) && self.sees_quorum();
            let Some(target) = target.filter(is_reachable) else {
                return Err(ConsensusError::NoSuccessor);
            };

            self.raft
                .trigger()
                .transfer_leader(target)
                .await
                .map_err(ConsensusError::raft)?;

            let changed =
                leadership.wait_for(|now| now.leader.is_some_and(|leader| leader != self.local.id));
            let gone = async {
                while is_reachable(&target) {
                    sleep(POLL_PERIOD).await;
                }
            };
            tokio::select! {
                changed = timeout(self.times().scaled_timeout(TRANSFER_TIMEOUT), changed) => if let Ok(now) = changed {
                    // If the wanted member does not answer, a third one may win the election.
                    let is_wanted = to.is_none() || now.is_ok_and(|now| now.leader == to);
                    return is_wanted.then_some(()).ok_or(ConsensusError::NoSuccessor);
                },
                () = gone => {}
            }

            // This node learns of its successor only after it has synced its vote.
            if self.says_that_it_leads(target).await {
                return Ok(());
            }
        }
        Err(ConsensusError::Timeout)
    }

    /// Whether enough voters are connected for a decision.
    pub fn sees_quorum(&self) -> bool {
        self.is_quorum(|id| id == self.local.id || self.peers.connected(id))
    }

    /// Whether the voters that count are a majority.
    pub(super) fn is_quorum(&self, counts: impl Fn(u64) -> bool) -> bool {
        let voters = self.voters();
        voters.iter().filter(|id| counts(**id)).count() > voters.len() / 2
    }

    /// The best of the [successors](Self::successors).
    pub(super) fn successor(&self) -> Option<u64> {
        self.successors().first().copied()
    }

    /// The other voters that are reachable and whose disks work, the best first: by being ready,
    /// close to a majority and quick, and then by the length of the log.
    pub(super) fn successors(&self) -> Vec<u64> {
        let metrics = self.raft.data_metrics();
        let replication = metrics
            .borrow_watched()
            .replication
            .clone()
            .unwrap_or_default();

        let mut voters = Vec::from_iter(self.voters());
        voters.retain(|id| {
            *id != self.local.id && self.peers.connected(*id) && !self.disk_hangs(*id)
        });
        voters.sort_by_cached_key(|id| {
            (
                !self.is_unhealthy(*id),
                !self.is_distant(*id),
                self.slow_cause(*id).is_none(),
                replication.get(id).copied().flatten(),
            )
        });
        voters.reverse();
        voters
    }

    /// Whether a member's log is nearly as long as the leader's; `None` if this node does not lead.
    /// A member that was never reached has not caught up, however short the leader's log is.
    pub fn caught_up(&self, id: u64) -> Option<bool> {
        let metrics = self.raft.data_metrics();
        let metrics = metrics.borrow_watched();
        let replication = metrics.replication.as_ref()?;
        let last = metrics.last_log.map_or(0, |last| last.index);
        let matched = replication.get(&id).copied().flatten();
        // A busy leader writes about one entry each millisecond, and those of a round trip are on
        // their way.
        let round_trip = self.peers.link(id).and_then(|it| it.round_trip());
        let under_way = 2 * round_trip.unwrap_or_default().normal.as_millis() as u64;
        let near = |matched: LogId| matched.index + MAX_LEARNER_LAG_ENTRIES + under_way >= last;
        Some(id == self.local.id || matched.is_some_and(near))
    }
}
