//! Sends a snapshot to another member, from file to file. It goes in pieces, so that heartbeats can
//! pass between them.
//!
//! The pieces carry no checksum: TLS protects them, and the sender's reader fails before the last
//! piece of a damaged file. So a receiver of any release installs only intact data.
//!
//! Bounds: pieces of [`PIECE_BYTES`], one of them in memory at each end; one snapshot at a time at
//! the receiver, of at most [`MAX_SNAPSHOT_BYTES`].

use std::io::{self, Read as _};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::raft::SnapshotResponse;
use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use xmpp_base::warn;
use xmpp_node_api::status::IncomingSnapshot;

use super::rpc::{self, Unreadable};
use super::snapshot::{Incoming, SnapshotData, SnapshotStore};
use super::state_machine::run_blocking;
use super::types::{Raft, SnapshotMeta, TypeConfig, Vote};
use super::wire_types::{Wire as _, WireType};
use super::{Consensus, StateMachine};
use crate::peer::{Link, LinkError};

/// Bytes of one piece.
pub(super) const PIECE_BYTES: usize = 512 * 1024;
/// The largest snapshot that a node receives: twice the highest `limits.state_bytes`.
pub(super) const MAX_SNAPSHOT_BYTES: u64 = 128 << 30;
/// How long the receiver may take for a piece.
const TIMEOUT: Duration = Duration::from_secs(10);
/// After the last piece it installs the snapshot, and gets another second for so many bytes.
const INSTALLED_PER_SECOND: u64 = 2 << 20;

/// Why a snapshot did not arrive.
#[derive(Debug, thiserror::Error)]
pub(super) enum TransferError {
    /// The link failed.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// The receiver's answer cannot be read.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The snapshot cannot be read.
    #[error("cannot read the snapshot: {0}")]
    Disk(#[from] io::Error),
    /// The receiver refused the snapshot, or has lost the pieces before.
    #[error("the receiver rejected the snapshot")]
    Refused,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Head {
    vote: WireType<Vote>,
    meta: WireType<SnapshotMeta>,
    total: u64,
    offset: u64,
}

#[derive(Debug, Serialize, Deserialize)]
enum Taken {
    More,
    Refused,
    Done(WireType<SnapshotResponse<TypeConfig>>),
}

/// Sends a snapshot.
pub(super) async fn send(
    link: &Link,
    vote: Vote,
    snapshot: SnapshotOf<TypeConfig, SnapshotData>,
) -> Result<SnapshotResponse<TypeConfig>, TransferError> {
    let data = snapshot.snapshot;
    let mut head = Head {
        vote: vote.form(),
        meta: snapshot.meta.form(),
        total: data.len(),
        offset: 0,
    };

    let mut reader = data.reader();
    loop {
        let bytes = (data.len() - head.offset).min(PIECE_BYTES as u64);
        let reading = run_blocking(move || {
            let mut piece = vec![0; bytes as usize];
            reader.read_exact(&mut piece)?;
            Ok((Bytes::from(piece), reader))
        });
        let (piece, rest) = reading.await?;
        reader = rest;

        let next = head.offset + piece.len() as u64;
        let pieces = vec![rpc::encode(&head), piece];
        let answer = link
            .request(rpc::SNAPSHOT, pieces, timeout(next, data.len()))
            .await?;
        match rpc::decode("answer to a snapshot", &answer)? {
            Taken::Done(done) => {
                return SnapshotResponse::of(done).ok_or(TransferError::Refused);
            }
            Taken::More if next < data.len() => head.offset = next,
            Taken::More | Taken::Refused => return Err(TransferError::Refused),
        }
    }
}

/// The timeout for the piece that ends at `end`.
fn timeout(end: u64, total: u64) -> Duration {
    if end < total {
        TIMEOUT
    } else {
        TIMEOUT + Duration::from_secs(total / INSTALLED_PER_SECOND)
    }
}

/// Puts the pieces of a snapshot together.
#[derive(Debug)]
pub(super) struct Receiver {
    store: Arc<SnapshotStore>,
    partial: Arc<Mutex<Option<Partial>>>,
    /// The progress, and when the last piece arrived. It has its own lock, since that of `partial`
    /// is held during writes.
    progress: Mutex<Option<(IncomingSnapshot, Instant)>>,
}

impl Consensus {
    /// The snapshot that this node is receiving or installing.
    pub fn incoming_snapshot(&self) -> Option<IncomingSnapshot> {
        let (progress, at) = (*self.receiver.progress.lock())?;
        // After its timeout, the sender has abandoned the transfer.
        (at.elapsed() < timeout(progress.received_bytes, progress.total_bytes)).then_some(progress)
    }
}

#[derive(Debug)]
struct Partial {
    sender: u64,
    meta: SnapshotMeta,
    data: Incoming,
}

impl Receiver {
    /// A receiver that writes the pieces into the directory of `store`.
    pub(super) fn new(store: Arc<SnapshotStore>) -> Self {
        Self {
            store,
            partial: Arc::default(),
            progress: Mutex::default(),
        }
    }

    /// The store of snapshots.
    pub(super) fn store(&self) -> &SnapshotStore {
        &self.store
    }

    /// Takes a piece from a member, and returns the answer.
    pub(super) async fn take(&self, from: u64, body: Bytes, raft: &Raft<StateMachine>) -> Bytes {
        let store = Arc::clone(&self.store);
        let partial = Arc::clone(&self.partial);
        // The sender waits for the answer, so there is one piece at a time.
        let collected = run_blocking(move || {
            let mut partial = partial.lock();
            let _writing = store.receiving.begin();
            collect(&store, &mut partial, from, &body)
        });

        let note = |received_bytes, total_bytes| {
            let progress = IncomingSnapshot {
                received_bytes,
                total_bytes,
            };
            *self.progress.lock() = Some((progress, Instant::now()));
        };
        let taken = match collected.await {
            Ok(Collected::More { received, total }) => {
                note(received, total);
                return rpc::encode(&Taken::More);
            }
            Ok(Collected::Whole(vote, snapshot)) => {
                note(snapshot.snapshot.len(), snapshot.snapshot.len());
                let installed = raft.install_full_snapshot(vote, snapshot).await;
                installed.map_or(Taken::Refused, |done| Taken::Done(done.form()))
            }
            Ok(Collected::Invalid) => Taken::Refused,
            Err(error) => {
                warn!(%error, "cannot receive a snapshot");
                Taken::Refused
            }
        };

        *self.progress.lock() = None;
        rpc::encode(&taken)
    }
}

enum Collected {
    More {
        received: u64,
        total: u64,
    },
    Whole(Vote, SnapshotOf<TypeConfig, SnapshotData>),
    /// The piece cannot be decoded, is too large, or is not the next piece.
    Invalid,
}

fn collect(
    store: &SnapshotStore,
    partial: &mut Option<Partial>,
    sender: u64,
    body: &[u8],
) -> io::Result<Collected> {
    let Ok((head, piece)) = postcard::take_from_bytes::<Head>(body) else {
        return Ok(Collected::Invalid);
    };
    let (Some(vote), Some(meta)) = (Vote::of(head.vote), SnapshotMeta::of(head.meta)) else {
        return Ok(Collected::Invalid);
    };

    let before = if head.offset == 0 {
        Some(Partial {
            sender,
            meta: meta.clone(),
            data: store.incoming()?,
        })
    } else {
        partial.take()
    };
    let fits = |partial: &Partial| {
        partial.sender == sender
            && partial.meta == meta
            && partial.data.len() == head.offset
            && head.offset + piece.len() as u64 <= head.total
            && head.total <= MAX_SNAPSHOT_BYTES
    };
    let Some(mut now) = before.filter(fits) else {
        return Ok(Collected::Invalid);
    };

    now.data.push(piece)?;
    if now.data.len() < head.total {
        let received = now.data.len();
        let total = head.total;
        *partial = Some(now);
        return Ok(Collected::More { received, total });
    }

    let snapshot = SnapshotOf::<TypeConfig, _> {
        meta,
        snapshot: now.data.finish()?,
    };
    Ok(Collected::Whole(vote, snapshot))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_installation_gets_more_time_for_a_large_snapshot() {
        let seconds = |end, total| timeout(end, total).as_secs();
        assert_eq!(
            [
                seconds(9, 9),
                seconds(9, 2 << 30),
                seconds(2 << 30, 2 << 30)
            ],
            [10, 10, 1034]
        );
    }

    #[test]
    fn pieces_and_their_answers_are_written_as_before() {
        let vote = Vote::new_committed(3, 2);
        let head = Head {
            vote: vote.form(),
            meta: SnapshotMeta::default().form(),
            total: 9,
            offset: 4,
        };
        rpc::frozen(&head, &[3, 1, 2, 1, 0, 0, 0, 0, 0, 9, 4]);
        rpc::frozen(&Taken::More, &[0]);
        rpc::frozen(&Taken::Refused, &[1]);
        let done = SnapshotResponse::<TypeConfig>::new(vote);
        rpc::frozen(&Taken::Done(done.form()), &[2, 3, 1, 2, 1]);
    }
}
