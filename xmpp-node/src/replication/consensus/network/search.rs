//! Shortens a new leader's search for the end of a member's log.
//!
//! openraft bisects the whole log with appends, each of which takes a round trip: ten or more for the log of a cluster in
//! use, during which nothing is committed. But a member mostly has all but the last few entries. So it is asked for
//! a few entries near the end, all at once. The appends up to the last one that it confirms are answered here, with
//! what it would answer.

use std::time::Duration;

use futures::future::join_all;
use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::Client;
use crate::replication::consensus::types::{LogId, TypeConfig};

/// The entries that are asked for lie so far before the end of the log. The last one is the new leader's own, and a member
/// may lack those that [`crate::replication::consensus::pacing`] held back or that were on their way.
const BEFORE_END: [u64; 5] = [1, 4, 16, 64, 256];
/// openraft takes each answer for a sign that the member follows it, so a confirmation serves only for so long.
const FRESH: Duration = Duration::from_millis(100);

/// How far the search for one member has come.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Search {
    #[default]
    Unasked,
    /// The member has the log up to this entry on its disk, as it said at this time.
    Confirmed(LogId, Instant),
    /// The member lacks all of these entries.
    Behind,
}

impl Client {
    /// The last entry of this append that the member is known to have, if there is one.
    pub(super) async fn skips(
        &mut self,
        append: &AppendEntriesRequest<TypeConfig>,
    ) -> Option<LogId> {
        let (first, last) = (
            append.entries.first()?.log_id,
            append.entries.last()?.log_id,
        );
        if matches!(self.search, Search::Unasked) {
            let log = &self.network.log;
            let end = log.last_log_id()?.index;
            let entries = BEFORE_END
                .iter()
                .filter_map(|it| log.id_at(end.checked_sub(*it)?));
            let questions = entries.filter(|it| last <= *it).map(|entry| {
                self.clone().heartbeat(AppendEntriesRequest {
                    vote: append.vote,
                    prev_log_id: Some(entry),
                    entries: Vec::new(),
                    leader_commit: None,
                })
            });
            let answers = join_all(questions).await.into_iter().flatten();
            // Without any answer, the next append asks again.
            self.search = match answers.map(|it| it.ok().flatten()).max()? {
                Some(held) => Search::Confirmed(held, Instant::now()),
                None => Search::Behind,
            };
        }
        match self.search {
            Search::Confirmed(held, at) if first <= held && at.elapsed() < FRESH => {
                Some(last.min(held))
            }
            Search::Confirmed(..) | Search::Unasked | Search::Behind => None,
        }
    }
}
