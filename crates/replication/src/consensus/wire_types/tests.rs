//! The bytes of each form, as the releases write them: a build that reads or writes others cannot
//! open its own log, or form a cluster with members of another release.

use std::fmt::Debug;

use openraft::testing::log_id;

use super::*;
use crate::consensus::rpc;

fn id(index: u64) -> LogId {
    log_id::<TypeConfig>(3, 2, index)
}

fn membership() -> Membership {
    let member = |name: &str| Member {
        name: name.to_owned(),
        peer: "p:1".to_owned(),
    };
    let members = BTreeMap::from([(1, member("a")), (2, member("b"))]);
    Membership::new(vec![BTreeSet::from([1])], members).expect("the voter is a member")
}

/// Asserts that `value` is written as `bytes`, and read from them.
#[track_caller]
fn written<T: Wire + PartialEq + Debug>(value: T, bytes: &[u8]) {
    let written = postcard::to_allocvec(&value.form()).expect("has a postcard form");
    assert_eq!(written, bytes, "{value:?}");
    let form = postcard::from_bytes(bytes).expect("is readable");
    assert_eq!(T::of(form), Some(value));
}

#[test]
fn raft_values_are_written_as_every_release_writes_them() {
    let vote = Vote::new_committed(3, 2);
    written(id(7), &[3, 7]);
    written(id(300), &[3, 0xac, 2]);
    written(vote, &[3, 1, 2, 1]);
    written(Vote::new(3, 2), &[3, 1, 2, 0]);
    let members = b"\x01\x01\x01\x02\x01\x01a\x03p:1\x02\x01b\x03p:1";
    written(membership(), members);
    written(Membership::default(), &[0, 0]);
    let last_membership = StoredMembershipOf::<TypeConfig>::new(Some(id(4)), membership());
    let meta = SnapshotMeta {
        last_log_id: Some(id(7)),
        last_membership,
    };
    written(meta, &[&[1, 3, 7, 1, 3, 4], &members[..], &[0]].concat());

    let mut ask = VoteRequest::<TypeConfig>::new(vote, Some(id(7)));
    written(ask.clone(), &[3, 1, 2, 1, 1, 3, 7, 0]);
    ask.leadership_transfer_from = Some(vote);
    written(ask, &[3, 1, 2, 1, 1, 3, 7, 1]);
    let answer = VoteResponse::<TypeConfig>::new(vote, None, true);
    written(answer, &[3, 1, 2, 1, 1, 0]);
    written(SnapshotResponse::<TypeConfig>::new(vote), &[3, 1, 2, 1]);
    written(
        TransferLeaderRequest::<TypeConfig>::new(vote, 5, Some(id(7))),
        &[3, 1, 2, 1, 5, 1, 3, 7],
    );
}

#[test]
fn refusals_are_written_as_every_release_writes_them() {
    type Transferred = Result<(), TransferLeaderError<TypeConfig>>;
    type Streamed = Result<Option<LogId>, AppendError<TypeConfig>>;
    let vote = Vote::new_committed(3, 2);
    let other = Vote::new(4, 1);
    written(Transferred::Ok(()), &[0]);
    let changed = TransferLeaderError::VoteChanged {
        expected: vote,
        actual: other,
    };
    written(Transferred::Err(changed), &[1, 0, 3, 1, 2, 1, 4, 1, 1, 0]);
    let behind = TransferLeaderError::LogNotFlushed {
        expected: Some(id(7)),
        actual: None,
    };
    written(Transferred::Err(behind), &[1, 1, 1, 3, 7, 0]);
    written(Streamed::Ok(Some(id(7))), &[0, 1, 3, 7]);
    written(Streamed::Err(conflict(id(7))), &[1, 0, 3, 7]);
    written(
        Streamed::Err(AppendError::HigherVote(other)),
        &[1, 1, 4, 1, 1, 0],
    );
    rpc::frozen(&Appended::new(&Ok(Some(id(7)))), &[0]);
    rpc::frozen(&Appended::Until(Some(id(7).form())), &[1, 1, 3, 7]);
    rpc::frozen(&Appended::new(&Err(conflict(id(7)))), &[2]);
    let higher = Err(AppendError::HigherVote(other));
    rpc::frozen(&Appended::new(&higher), &[3, 4, 1, 1, 0]);
}

#[test]
fn the_answer_to_one_append_takes_its_entries_from_the_request() {
    let previous = Some(id(5));
    let last = Some(id(7));
    let higher = AppendError::HigherVote(Vote::new(4, 1));
    for result in [Ok(last), Err(conflict(id(5))), Err(higher)] {
        assert_eq!(Appended::new(&result).result(previous, last), Some(result));
    }
    assert_eq!(Appended::Conflict.result(None, last), None);
}

#[test]
fn an_empty_set_of_voters_is_refused() {
    assert_eq!(
        Membership::of((vec![BTreeSet::new()], BTreeMap::new())),
        None
    );
}

#[test]
fn a_voter_that_is_no_member_is_refused() {
    assert_eq!(
        Membership::of((vec![BTreeSet::from([1])], BTreeMap::new())),
        None
    );
    assert_eq!(Vote::of((3, None, true)), None);
}
