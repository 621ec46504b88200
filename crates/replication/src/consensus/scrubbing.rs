//! Removes erased data from the log and the snapshot, which a quiet cluster would otherwise keep
//! for months.
//!
//! To scrub, a node begins a new segment, takes a snapshot that covers the older ones, and purges
//! them. A scrub costs in proportion to the whole state, so no user can cause it. A node scrubs:
//!
//! - When an administrator has erased data, or a step was skipped. Below level 6 the state does not
//!   record who has erased a collection, so each such erasure counts.
//! - Once in each [`TURN_INTERVAL`], for whatever users have erased. The members take turns by the
//!   wall clock, so a restart does not postpone it.
//!
//! The last scrub is recorded in [`FILE`], beside the snapshot.
//!
//! Bounds: at most once in [`MIN_SCRUB_INTERVAL`].

use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver as _;
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use xmpp_base::runtime::ticks;
use xmpp_base::{debug, warn};
use xmpp_core::modules::incarnation;
use xmpp_core::modules::store::journal;
use xmpp_core::router::{Level, Router};

use super::Consensus;
use super::state_machine::run_blocking;

/// The last scrub, or the first start of a node that has not scrubbed yet.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Scrubbed {
    /// What the entries up to this index have erased is gone.
    index: u64,
    /// When the scrub began, in milliseconds since 1970.
    time: u64,
}

impl Scrubbed {
    /// Whether the turn of the member at `position` among `members` has come since then.
    fn is_due(self, now: u64, position: usize, members: usize) -> bool {
        let offset = TURN_INTERVAL * position as u64 / members.max(1) as u64;
        let cycles = |time: u64| time.saturating_add(offset) / TURN_INTERVAL;
        let was_clock_ahead = self.time > now.saturating_add(REST_PERIOD);
        was_clock_ahead || cycles(now) > cycles(self.time.saturating_add(REST_PERIOD))
    }

    /// The file is not synced. One that a crash has damaged only causes another scrub.
    async fn save(self, file: PathBuf) {
        let saved = run_blocking(move || fs::write(file, serde_json::to_vec(&self)?));
        if let Err(error) = saved.await {
            warn!(file = FILE, %error, "cannot record when the log was last scrubbed");
        }
    }

    async fn load(file: PathBuf, first_start: Self) -> Self {
        let path = file.clone();
        match run_blocking(move || Ok(serde_json::from_slice(&fs::read(path)?)?)).await {
            Ok(recorded) => recorded,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                first_start.save(file).await;
                first_start
            }
            Err(_) => Self::default(),
        }
    }
}

/// Runs until the Raft core ends.
pub(super) async fn run(consensus: Arc<Consensus>) {
    let file = consensus.receiver.store().path().with_file_name(FILE);
    let first_start = Scrubbed {
        index: consensus.log.purged().unwrap_or(0),
        time: consensus.read_clocks().time,
    };
    let mut last = Scrubbed::load(file.clone(), first_start).await;
    last.index = last.index.min(first_start.index);

    loop {
        ticks::next(CHECK_INTERVAL).await;
        let erased_at = erased_at(&consensus.applied.router());
        // Without the entry, no new member and no other release can apply a step that was skipped.
        let index = erased_at.max(consensus.applied.guard().last_skipped());
        let time = consensus.read_clocks().time;
        let members = consensus.members();
        let position = members.iter().position(|(id, _)| *id == consensus.local.id);

        if index > last.index || position.is_some_and(|it| last.is_due(time, it, members.len())) {
            if scrub(&consensus).await.is_none() {
                return;
            }
            let index = index.max(last.index);
            last = Scrubbed { index, time };
            last.save(file.clone()).await;
            sleep(MIN_SCRUB_INTERVAL).await;
        }
    }
}

/// The index of the last entry whose erasure must leave the disk at once. No later snapshot has
/// that data.
fn erased_at(router: &Router) -> u64 {
    if router.level() >= Level::SCRUBBING {
        incarnation::last_erasure_index(router)
    } else {
        journal(router).erased_at()
    }
}

async fn scrub(consensus: &Consensus) -> Option<()> {
    let mut rewrites = None;
    let mut through = u64::MAX;
    loop {
        // A repair of the log copies the old entries into the newest segment.
        if rewrites != Some(consensus.log.rewrites()) {
            rewrites = Some(consensus.log.rewrites());
            through = u64::MAX;
            consensus.log.begin_segment().await.ok()?;
            continue;
        }

        // Entries that were not committed may have been truncated since.
        through = through.min(consensus.log.last_log_id().map_or(0, |it| it.index));
        let snapshot = consensus
            .raft
            .data_metrics()
            .borrow_watched()
            .snapshot
            .map(|it| it.index);
        if consensus.log.purged() >= Some(through) {
            debug!(through, "erased content was purged from the log");
            return Some(());
        }

        if consensus.comparison.may_compact() && !consensus.lagging.needs_log(snapshot) {
            if snapshot >= Some(through) {
                consensus.raft.trigger().purge_log(through).await.ok()?
            } else {
                consensus.compaction.request(through)
            }
        }

        // Meanwhile members that are a little behind get these entries, and need no snapshot.
        sleep(CHECK_INTERVAL).await;
    }
}

const FILE: &str = "scrubbed.json";
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const MIN_SCRUB_INTERVAL: Duration = Duration::from_secs(30);
const HOUR: u64 = 3_600_000;
/// The time between two turns of a member, in milliseconds. With [`REST_PERIOD`], an hour of the
/// day remains for the scrub itself.
const TURN_INTERVAL: u64 = 22 * HOUR;
/// A member leaves out a turn that comes within this time after a scrub.
const REST_PERIOD: u64 = HOUR;

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: u64 = 60_000;
    const NOW: u64 = 1_800_000_000_000;

    fn next_scrub(time: u64, position: usize, members: usize) -> u64 {
        let mut minutes = (time..).step_by(MINUTE as usize);
        let due = minutes.find(|it| Scrubbed { index: 0, time }.is_due(*it, position, members));
        due.expect("the range has no end")
    }

    #[test]
    fn each_member_scrubs_within_a_day_and_hours_apart_from_the_others() {
        for last in (NOW..NOW + TURN_INTERVAL).step_by(17 * MINUTE as usize) {
            let mut times = [0, 1, 2, 3, 4].map(|it| next_scrub(last, it, 5));
            times.sort_unstable();
            assert!(times[0] >= last + HOUR && times[4] <= last + 23 * HOUR);
            assert!(times.windows(2).all(|it| it[1] - it[0] > 4 * HOUR));
        }
        let first = next_scrub(NOW, 0, 1);
        assert_eq!(next_scrub(first, 0, 1) - first, TURN_INTERVAL);
    }

    #[test]
    fn a_time_in_the_future_does_not_postpone_the_scrub() {
        let is_due = |time| Scrubbed { index: 0, time }.is_due(NOW, 0, 3);
        assert_eq!(
            [NOW + MINUTE, NOW + TURN_INTERVAL, u64::MAX].map(is_due),
            [false, true, true]
        );
    }
}
