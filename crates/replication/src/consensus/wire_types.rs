//! The serialised types of Raft: in the log, in snapshots and in messages between nodes.
//!
//! openraft may serialise its types differently in each release. So its feature `serde` is off, and
//! each type that we write has a wire type here. postcard writes no names of fields or variants, so
//! their order is the format: it must stay as it is, and the tests have the bytes.

use std::collections::{BTreeMap, BTreeSet};

use openraft::impls::leader_id_std::LeaderId;
use openraft::raft::{
    AppendError, AppendResult, SnapshotResponse, TransferLeaderError, TransferLeaderRequest,
    VoteRequest, VoteResponse,
};
use openraft::type_config::alias::StoredMembershipOf;
use openraft::vote::leader_id_std::CommittedLeaderId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::member_reports::LogPosition;
use super::types::{LogId, Member, Membership, SnapshotMeta, TypeConfig, Vote};

/// A value that is written as its `WireType`.
pub(super) trait Wire: Sized {
    /// What is written.
    type WireType: Serialize + DeserializeOwned;

    /// Converts this value to its wire type.
    fn form(&self) -> Self::WireType;

    /// Converts from the wire type; `None` if the value is invalid.
    fn of(form: Self::WireType) -> Option<Self>;
}

/// The wire type of `T`.
pub(super) type WireType<T> = <T as Wire>::WireType;

impl<T: Wire> Wire for Option<T> {
    type WireType = Option<WireType<T>>;

    fn form(&self) -> Self::WireType {
        self.as_ref().map(T::form)
    }

    fn of(form: Self::WireType) -> Option<Self> {
        match form {
            Some(form) => T::of(form).map(Some),
            None => Some(None),
        }
    }
}

impl<T: Wire, E: Wire> Wire for Result<T, E> {
    type WireType = Result<WireType<T>, WireType<E>>;

    fn form(&self) -> Self::WireType {
        self.as_ref().map(T::form).map_err(E::form)
    }

    fn of(form: Self::WireType) -> Option<Self> {
        match form {
            Ok(form) => T::of(form).map(Ok),
            Err(form) => E::of(form).map(Err),
        }
    }
}

impl Wire for () {
    type WireType = ();

    fn form(&self) {}

    fn of((): ()) -> Option<Self> {
        Some(())
    }
}

impl Wire for LogId {
    type WireType = LogPosition;

    fn form(&self) -> LogPosition {
        (*self).into()
    }

    fn of(LogPosition { term, index }: LogPosition) -> Option<Self> {
        let leader_id = CommittedLeaderId::new(term);
        Some(Self { leader_id, index })
    }
}

impl Wire for Vote {
    /// Term, candidate, and whether a majority has granted it. There always is a candidate.
    type WireType = (u64, Option<u64>, bool);

    fn form(&self) -> Self::WireType {
        let LeaderId { term, voted_for } = self.leader_id;
        (term, Some(voted_for), self.committed)
    }

    fn of((term, candidate, committed): Self::WireType) -> Option<Self> {
        let voted_for = candidate?;
        let leader_id = LeaderId { term, voted_for };
        Some(Self {
            leader_id,
            committed,
        })
    }
}

impl Wire for Membership {
    /// The voters, in two sets while they change; and all members.
    type WireType = (Vec<BTreeSet<u64>>, BTreeMap<u64, Member>);

    fn form(&self) -> Self::WireType {
        let members = self.nodes().map(|(id, member)| (*id, member.clone()));
        (self.get_joint_config().clone(), members.collect())
    }

    /// Each set has a voter, and each voter is a member: openraft takes that for granted.
    fn of((voters, members): Self::WireType) -> Option<Self> {
        if voters.iter().any(BTreeSet::is_empty) {
            return None;
        }
        Self::new(voters, members).ok()
    }
}

impl Wire for StoredMembershipOf<TypeConfig> {
    type WireType = (WireType<Option<LogId>>, WireType<Membership>);

    fn form(&self) -> Self::WireType {
        (self.log_id().form(), self.membership().form())
    }

    fn of((log_id, membership): Self::WireType) -> Option<Self> {
        Some(Self::new(Wire::of(log_id)?, Wire::of(membership)?))
    }
}

impl Wire for SnapshotMeta {
    /// The last field was an id, and is always empty.
    type WireType = (
        WireType<Option<LogId>>,
        WireType<StoredMembershipOf<TypeConfig>>,
        String,
    );

    fn form(&self) -> Self::WireType {
        let last = &self.last_log_id;
        let membership = &self.last_membership;
        (last.form(), membership.form(), String::new())
    }

    fn of((last, membership, _): Self::WireType) -> Option<Self> {
        Some(Self {
            last_log_id: Wire::of(last)?,
            last_membership: Wire::of(membership)?,
        })
    }
}

impl Wire for VoteRequest<TypeConfig> {
    /// The vote, the end of the candidate's log, and whether the leader wants this election.
    type WireType = (WireType<Vote>, WireType<Option<LogId>>, bool);

    fn form(&self) -> Self::WireType {
        let last = self.last_log_id.form();
        let is_transfer = self.leadership_transfer_from.is_some();
        (self.vote.form(), last, is_transfer)
    }

    /// The leader's vote is not sent. The candidate's stands in for it, until [`super::election`]
    /// replaces that.
    fn of((vote, last, is_transfer): Self::WireType) -> Option<Self> {
        let vote = Vote::of(vote)?;
        Some(Self {
            vote,
            last_log_id: Wire::of(last)?,
            leadership_transfer_from: is_transfer.then_some(vote),
        })
    }
}

impl Wire for VoteResponse<TypeConfig> {
    type WireType = (WireType<Vote>, bool, WireType<Option<LogId>>);

    fn form(&self) -> Self::WireType {
        let last = self.last_log_id.form();
        (self.vote.form(), self.vote_granted, last)
    }

    fn of((vote, vote_granted, last): Self::WireType) -> Option<Self> {
        Some(Self {
            vote: Wire::of(vote)?,
            vote_granted,
            last_log_id: Wire::of(last)?,
        })
    }
}

impl Wire for TransferLeaderRequest<TypeConfig> {
    /// The leader's vote, its successor, and the end of the leader's log.
    type WireType = (WireType<Vote>, u64, WireType<Option<LogId>>);

    fn form(&self) -> Self::WireType {
        let last = self.last_log_id().copied().form();
        (self.from_leader().form(), *self.to_node_id(), last)
    }

    fn of((leader, successor, last): Self::WireType) -> Option<Self> {
        Some(Self::new(Wire::of(leader)?, successor, Wire::of(last)?))
    }
}

/// Why a node does not take over leadership: what the leader said, and what the node has.
#[derive(Serialize, Deserialize)]
pub(super) enum TransferRefused {
    Vote(WireType<Vote>, WireType<Vote>),
    Log(WireType<Option<LogId>>, WireType<Option<LogId>>),
}

impl Wire for TransferLeaderError<TypeConfig> {
    type WireType = TransferRefused;

    fn form(&self) -> Self::WireType {
        match self {
            Self::VoteChanged { expected, actual } => {
                TransferRefused::Vote(expected.form(), actual.form())
            }
            Self::LogNotFlushed { expected, actual } => {
                TransferRefused::Log(expected.form(), actual.form())
            }
        }
    }

    fn of(form: Self::WireType) -> Option<Self> {
        Some(match form {
            TransferRefused::Vote(expected, actual) => Self::VoteChanged {
                expected: Wire::of(expected)?,
                actual: Wire::of(actual)?,
            },
            TransferRefused::Log(expected, actual) => Self::LogNotFlushed {
                expected: Wire::of(expected)?,
                actual: Wire::of(actual)?,
            },
        })
    }
}

/// The answer to one append.
#[derive(Serialize, Deserialize)]
pub(super) enum Appended {
    All,
    Until(WireType<Option<LogId>>),
    Conflict,
    HigherVote(WireType<Vote>),
}

impl Appended {
    /// Converts the result of this node, which appends all entries or none.
    pub(super) fn new(result: &AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::All,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote.form()),
        }
    }

    /// The result of appending the entries after `previous` up to `last`; `None` if it is invalid.
    pub(super) fn result(
        self,
        previous: Option<LogId>,
        last: Option<LogId>,
    ) -> Option<AppendResult<TypeConfig>> {
        Some(match self {
            Self::All => Ok(last),
            Self::Until(last) => Ok(Wire::of(last)?),
            Self::Conflict => Err(conflict(previous?)),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(Wire::of(vote)?)),
        })
    }
}

/// The wire has no space for a hint.
fn conflict(log_id: LogId) -> AppendError<TypeConfig> {
    AppendError::Conflict { log_id, hint: None }
}

/// Why a stream of appends ends.
#[derive(Serialize, Deserialize)]
pub(super) enum AppendsEnd {
    Conflict(WireType<LogId>),
    HigherVote(WireType<Vote>),
}

impl Wire for AppendError<TypeConfig> {
    type WireType = AppendsEnd;

    fn form(&self) -> Self::WireType {
        match self {
            Self::Conflict { log_id, .. } => AppendsEnd::Conflict(log_id.form()),
            Self::HigherVote(vote) => AppendsEnd::HigherVote(vote.form()),
        }
    }

    fn of(form: Self::WireType) -> Option<Self> {
        Some(match form {
            AppendsEnd::Conflict(lacks) => conflict(Wire::of(lacks)?),
            AppendsEnd::HigherVote(vote) => Self::HigherVote(Wire::of(vote)?),
        })
    }
}

impl Wire for SnapshotResponse<TypeConfig> {
    type WireType = (WireType<Vote>,);

    fn form(&self) -> Self::WireType {
        (self.vote.form(),)
    }

    fn of((vote,): Self::WireType) -> Option<Self> {
        Wire::of(vote).map(Self::new)
    }
}

#[cfg(test)]
mod tests;
