//! Merges the appends that wait in a stream.
//!
//! openraft takes only 64 appends between two syncs. Behind a slow disk, the others would wait for
//! several syncs, although one can cover them all. The leader still gets one answer for each.

use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use tokio::sync::mpsc;

use crate::consensus::rpc::{self, Unreadable};
use crate::consensus::types::{LogId, TypeConfig};

type Append = AppendEntriesRequest<TypeConfig>;

/// The incoming appends of one stream. The stream's window bounds their number.
pub(super) struct Appends {
    incoming: mpsc::Receiver<Bytes>,
    /// What was taken from the stream, but could not be merged.
    next: Option<Result<Append, Unreadable>>,
}

impl Appends {
    pub(super) const fn new(incoming: mpsc::Receiver<Bytes>) -> Self {
        Self {
            incoming,
            next: None,
        }
    }

    /// All appends that wait and continue each other, as one, and where each but the last of them
    /// ends. `None` at the end of the stream, and at a body that cannot be decoded.
    pub(super) async fn next(&mut self) -> Option<(Append, Vec<Option<LogId>>)> {
        let mut merged = match self.next.take() {
            Some(next) => next.ok()?,
            None => rpc::decode_append(self.incoming.recv().await?).ok()?,
        };

        let mut ends = Vec::new();
        while self.next.is_none()
            && let Ok(body) = self.incoming.try_recv()
        {
            let end = merged.last_log_id();
            match rpc::decode_append(body) {
                Ok(next) if next.vote == merged.vote && next.prev_log_id == end => {
                    ends.push(end);
                    merged.entries.extend(next.entries);
                    merged.leader_commit = merged.leader_commit.max(next.leader_commit);
                }
                other => self.next = Some(other),
            }
        }
        Some((merged, ends))
    }
}

#[cfg(test)]
mod tests {
    use openraft::entry::RaftEntry as _;

    use super::*;
    use crate::consensus::types::{Entry, Vote};

    #[tokio::test]
    async fn appends_are_merged_up_to_a_gap_or_another_vote() {
        let id = |index| LogId::new_term_index(1, index);
        let (sender, incoming) = mpsc::channel(8);
        for (term, previous, last) in [(1, 4, 6), (1, 6, 6), (1, 6, 7), (1, 8, 9), (2, 9, 10)] {
            let entries = (previous + 1..=last).map(|index| Entry::new_blank(id(index)));
            let append = Append {
                vote: Vote::new_committed(term, 1),
                prev_log_id: Some(id(previous)),
                entries: entries.collect(),
                leader_commit: Some(id(previous)),
            };
            let body = rpc::encode_append(&append).concat().into();
            sender.try_send(body).expect("there is space");
        }
        sender.try_send(Bytes::new()).expect("there is space");

        let mut appends = Appends::new(incoming);
        let (merged, ends) = appends.next().await.expect("three wait");
        let entries = merged.entries.iter().map(|it| it.log_id.index);
        assert_eq!(entries.collect::<Vec<_>>(), [5, 6, 7]);
        assert_eq!(merged.prev_log_id, Some(id(4)));
        assert_eq!(merged.leader_commit, Some(id(6)));
        assert_eq!(ends, [Some(id(6)); 2]);

        for last in [9, 10] {
            let (single, ends) = appends.next().await.expect("it waits");
            assert_eq!((single.last_log_id(), ends), (Some(id(last)), Vec::new()));
        }
        assert!(appends.next().await.is_none());
    }
}
