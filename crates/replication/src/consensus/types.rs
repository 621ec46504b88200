//! The types that openraft is instantiated with: the payload of an entry, and a member.
//!
//! This module knows nothing of stanzas: a batch is opaque, and only the state machine can read it.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

openraft::declare_raft_types!(
    /// The only instantiation of openraft in this crate.
    ///
    /// `LeaderId` is the standard one (at most one leader in a term): with openraft's default
    /// several leaders may share a term, and a term alone would then not tell who wrote an entry.
    pub TypeConfig:
        D = Batch,
        R = (),
        NodeId = u64,
        Node = Member,
        Term = u64,
        LeaderId = openraft::impls::leader_id_std::LeaderId<Self::Term, Self::NodeId>,
);

/// openraft's handle on this node's membership of the group, with `SM` as state machine.
pub type Raft<SM> = openraft::Raft<TypeConfig, SM>;
/// Position of an entry in the log: the term it was written in, and its index.
pub type LogId = openraft::type_config::alias::LogIdOf<TypeConfig>;
/// One entry of the log: a [`Batch`], a membership, or nothing (a new leader's first entry).
pub type Entry = openraft::type_config::alias::EntryOf<TypeConfig>;
/// The payload of an [`Entry`].
pub type Payload = openraft::type_config::alias::PayloadOf<TypeConfig>;
/// The vote of a node: for whom, in which term, and whether a quorum granted it.
pub type Vote = openraft::type_config::alias::VoteOf<TypeConfig>;
/// The point of the log that a snapshot covers: the last log id in it, and the membership at that
/// point.
pub type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<TypeConfig>;
/// Voters and learners of the group, joint while it changes.
pub type Membership = openraft::Membership<u64, Member>;
/// A membership with the id of its entry.
pub type StoredMembership = openraft::type_config::alias::StoredMembershipOf<TypeConfig>;

/// The payload of one log entry: opaque bytes, aimed at no more than 64 KiB by those who propose.
///
/// Cloning shares the bytes. `Debug` and `Display` print the length only, so that no log line and
/// no error of openraft can show what a stanza said.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Batch(pub Bytes);

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Batch({} bytes)", self.0.len())
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

/// A member's name and address, which the cluster keeps besides its id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's configured name (pod name, or `node.name`); unique in the group, and kept when
    /// a lost volume gives the member a new id.
    pub name: String,
    /// `host:port` of its peer port, as the other members reach it.
    pub peer: String,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.name, self.peer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_prints_its_length_and_never_its_content() {
        let batch = Batch(Bytes::from_static(b"<message>secret</message>"));
        assert_eq!(format!("{batch:?} {batch}"), "Batch(25 bytes) 25 bytes");
    }
}
