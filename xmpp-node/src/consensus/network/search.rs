//! Shortens a new leader's search for the end of a member's log.
//!
//! openraft bisects the whole log with appends, each of which takes a round trip: ten or more for the log of a cluster in
//! use, during which nothing is committed. But a member mostly has all but the last few entries. So it is asked once for
//! an entry near the end. If it confirms that one, the appends before it are answered here, with what it would answer.

use std::time::Duration;

use openraft::raft::AppendEntriesRequest;
use tokio::time::Instant;

use super::Client;
use crate::consensus::types::{LogId, TypeConfig};

/// The entry that is asked for lies so far before the last committed one: a member may lack those that
/// [`crate::consensus::pacing`] and its own log held back.
const MARGIN: u64 = 64;
/// openraft takes each answer for a sign that the member follows it, so a confirmation serves only for so long.
const FRESH: Duration = Duration::from_millis(100);

/// How far the search for one member has come.
#[derive(Debug, Clone, Copy, Default)]
pub(super) enum Search {
    #[default]
    Unasked,
    /// The member has the log up to this entry on its disk, as it said at this time.
    Confirmed(LogId, Instant),
    /// The member lacks the entry.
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
            let index = log.committed()?.index.checked_sub(MARGIN)?;
            let near_end = log.id_at(index).filter(|_| last.index <= index)?;
            let question = AppendEntriesRequest {
                vote: append.vote,
                prev_log_id: Some(near_end),
                entries: Vec::new(),
                leader_commit: None,
            };
            self.search = match self.clone().heartbeat(question).await.ok()? {
                Ok(_) => Search::Confirmed(near_end, Instant::now()),
                Err(_) => Search::Behind,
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
