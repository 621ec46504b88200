//! How long the last syncs of the log took, for the status. Metrics have a histogram.
//!
//! Bound: the last [`MAX_KEPT_SYNCS`] syncs, four bytes each.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::Mutex;
use xmpp_node_api::status::DiskStatus;

/// Number of syncs that are kept.
const MAX_KEPT_SYNCS: usize = 512;

/// The times of the last syncs, in microseconds.
#[derive(Debug, Default)]
pub struct Syncs(Mutex<VecDeque<u32>>);

impl Syncs {
    /// Notes a sync.
    pub fn note(&self, took: Duration) {
        let mut syncs = self.0.lock();
        if syncs.len() >= MAX_KEPT_SYNCS {
            syncs.pop_front();
        }
        syncs.push_back(u32::try_from(took.as_micros()).unwrap_or(u32::MAX));
    }

    /// The status of the disk, as far as the syncs tell it.
    pub fn status(&self, heartbeat: Duration) -> DiskStatus {
        let syncs = self.0.lock();
        let mut sorted: Vec<u32> = syncs.iter().copied().collect();
        drop(syncs);
        sorted.sort_unstable();
        DiskStatus {
            syncs: u32::try_from(sorted.len()).unwrap_or(u32::MAX),
            sync_p50_us: quantile(&sorted, 50),
            sync_p99_us: quantile(&sorted, 99),
            heartbeat_us: u64::try_from(heartbeat.as_micros()).unwrap_or(u64::MAX),
            ..DiskStatus::default()
        }
    }
}

/// The lowest value that `percent` of all values do not exceed; 0 if there are none.
fn quantile(sorted: &[u32], percent: usize) -> u64 {
    let rank = (sorted.len() * percent).div_ceil(100);
    sorted
        .get(rank.saturating_sub(1))
        .copied()
        .unwrap_or(0)
        .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_syncs_count() {
        let syncs = Syncs::default();
        let heartbeat = Duration::from_millis(50);
        assert_eq!(syncs.status(heartbeat).sync_p99_us, 0);
        syncs.note(Duration::from_secs(9));
        for took in 1..=MAX_KEPT_SYNCS as u64 {
            syncs.note(Duration::from_micros(took));
        }
        let status = syncs.status(heartbeat);
        assert_eq!((status.syncs, status.heartbeat_us), (512, 50_000));
        assert_eq!((status.sync_p50_us, status.sync_p99_us), (256, 507));
    }
}
