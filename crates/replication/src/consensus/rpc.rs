//! The messages of consensus between nodes: their kinds and their bodies.
//!
//! Bodies are postcard. Only the payload of an entry stands raw beside its header: it is not copied
//! into the body, and the receiver takes it as a slice of the frame.
//!
//! The kinds 8, 9 and 0x81 are reserved.

use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::encoding;
use super::types::{LogId, TypeConfig, Vote};
use super::wire_types::{Wire, WireType};

/// Request: [`openraft::raft::VoteRequest`].
pub(super) const VOTE: u8 = 1;
/// Request: [`openraft::raft::VoteRequest`], before an election (pre-vote).
pub(super) const PRE_VOTE: u8 = 2;
/// Request: [`openraft::raft::TransferLeaderRequest`].
pub(super) const TRANSFER: u8 = 3;
/// Request: one append. Heartbeats go this way, since they must not wait behind other appends.
pub(super) const APPEND: u8 = 4;
/// Request: a piece of a snapshot, see [`super::snapshot_transfer`].
pub(super) const SNAPSHOT: u8 = 5;
/// Request: a read index of the leader, see [`super::read_index`].
pub(super) const READ_INDEX: u8 = 6;
/// Request: whether the other follower has lost the leader too, see [`super::failover`].
pub(super) const LOST: u8 = 7;
/// Request: which build the other node runs, see [`super::levels`].
pub(super) const BUILD: u8 = 10;
/// Request: to become a member, see [`super::joining`].
pub(super) const JOIN: u8 = 11;
/// Request: what is known of the asking member, see [`super::membership_check`].
pub(super) const MEMBERSHIP_CHECK: u8 = 12;
/// Request: a random number of the process, see [`super::membership_check`].
pub(super) const PROCESS: u8 = 13;
/// Request: where the log of the other node ends, see [`super::survivors`] and [`super::network`].
pub(super) const END: u8 = 14;
/// Message: a chunk of commands for the leader, see [`super::batching`].
pub(super) const CHUNK: u8 = 16;
/// Request: whether the other node hears a member, see [`super::failure_detector`].
pub(super) const HEARS: u8 = 24;
/// Request: a digest and a term of the other node, see [`super::comparison`].
pub(super) const COMPARE: u8 = 27;
/// Request: how far the other node is with its next snapshot, see [`super::compaction`].
pub(super) const SNAPSHOT_PHASE: u8 = 28;
/// Request: the leader is about to hand over, see [`super::handover`].
pub(super) const HANDOVER: u8 = 29;
/// Request: whether the other node's links could carry the log, see [`super::handover::capacity`].
pub(super) const CAPACITY: u8 = 30;
/// Request: the bytes of the test of capacity. The answer is empty.
pub(super) const PADDING: u8 = 31;
/// Stream: appends in order, answered in order.
pub(super) const APPENDS: u8 = 0x80;

/// The body of a frame between nodes cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unreadable {0}")]
pub(super) struct Unreadable(pub &'static str);

/// The postcard form of `value`; empty if it cannot be encoded, which no type here is.
pub(super) fn encode<T: Serialize>(value: &T) -> Bytes {
    postcard::to_stdvec(value)
        .map(Bytes::from)
        .unwrap_or_default()
}

/// Reads what [`encode`] wrote.
pub(super) fn decode<T: DeserializeOwned>(
    what: &'static str,
    body: &[u8],
) -> Result<T, Unreadable> {
    postcard::from_bytes(body).map_err(|_| Unreadable(what))
}

/// Checks that a message has these bytes, and is read from them: members of other releases depend
/// on it.
#[cfg(test)]
#[track_caller]
pub(super) fn frozen<T: Serialize + DeserializeOwned>(message: &T, bytes: &[u8]) {
    assert_eq!(&encode(message)[..], bytes);
    let read: T = decode("message", bytes).expect("is readable");
    assert_eq!(&encode(&read)[..], bytes);
}

/// As [`encode`], for a value of Raft.
pub(super) fn encode_raft(value: &impl Wire) -> Bytes {
    encode(&value.form())
}

/// Reads what [`encode_raft`] wrote.
pub(super) fn decode_raft<T: Wire>(what: &'static str, body: &[u8]) -> Result<T, Unreadable> {
    T::of(decode(what, body)?).ok_or(Unreadable(what))
}

/// What stands before the entries of an append: the leader's vote, the entry before them, the last
/// committed entry, and their number.
type AppendHead = (
    WireType<Vote>,
    WireType<Option<LogId>>,
    WireType<Option<LogId>>,
    usize,
);

/// An append in pieces: headers and, untouched, payloads.
pub(super) fn encode_append(request: &AppendEntriesRequest<TypeConfig>) -> Vec<Bytes> {
    let head: AppendHead = (
        request.vote.form(),
        request.prev_log_id.form(),
        request.leader_commit.form(),
        request.entries.len(),
    );
    let mut header = postcard::to_stdvec(&head).unwrap_or_default();
    let mut pieces = Vec::with_capacity(2 * request.entries.len() + 1);
    for entry in &request.entries {
        encoding::encode_header(entry, &mut header);
        let payload = encoding::payload(entry);
        if !payload.is_empty() {
            pieces.push(Bytes::from(std::mem::take(&mut header)));
            pieces.push(payload);
        }
    }
    if !header.is_empty() {
        pieces.push(Bytes::from(header));
    }
    pieces
}

/// Reads what [`encode_append`] wrote.
pub(super) fn decode_append(
    mut body: Bytes,
) -> Result<AppendEntriesRequest<TypeConfig>, Unreadable> {
    const WHAT: Unreadable = Unreadable("append");
    let (head, rest) = postcard::take_from_bytes::<AppendHead>(&body).map_err(|_| WHAT)?;
    let (vote, previous, committed, count) = head;
    let at = body.len() - rest.len();
    let mut body = body.split_off(at);
    // Each entry has at least one byte. So a false count reserves space for no more entries than
    // the frame has bytes.
    let mut entries = Vec::with_capacity(count.min(body.len()));
    for _ in 0..count {
        entries.push(encoding::decode(&mut body).map_err(|_| WHAT)?);
    }
    if !body.is_empty() {
        return Err(WHAT);
    }
    Ok(AppendEntriesRequest {
        vote: Wire::of(vote).ok_or(WHAT)?,
        prev_log_id: Wire::of(previous).ok_or(WHAT)?,
        entries,
        leader_commit: Wire::of(committed).ok_or(WHAT)?,
    })
}
