//! Notices a disk that hangs, also while the cluster has nothing to write.
//!
//! Every write is measured while it runs ([`super::underway`]). At rest there is none, so the log
//! is synced every [`PROBE_INTERVAL`], and whenever a decision depends on the disk. The free space
//! is read at the same time, on another thread, since that call may hang too. So nothing that
//! reports on the disk waits for it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join;
use parking_lot::Mutex;
use tokio::time::sleep;
use xmpp_base::runtime::ticks;
use xmpp_base::system;
use xmpp_node_api::status::{DiskFile, PendingWrite};

use super::Consensus;
use super::state_machine::run_blocking;
use super::underway::Underway;

/// The free space of the disk with the node's directory.
#[derive(Debug)]
pub(super) struct Space {
    dir: PathBuf,
    free_bytes: Mutex<Option<u64>>,
    reading: Underway,
}

impl Space {
    /// Reads the free space for the first time.
    pub(super) fn open(dir: &Path) -> Self {
        let space = Self {
            dir: dir.to_owned(),
            free_bytes: Mutex::default(),
            reading: Underway::default(),
        };
        space.read();
        space
    }

    fn read(&self) {
        let _reading = self.reading.begin();
        let free = system::free_bytes(&self.dir).ok();
        *self.free_bytes.lock() = free;
    }
}

/// Uses the disk from time to time, for ever.
pub(super) async fn run(consensus: Arc<Consensus>) {
    loop {
        ticks::next(PROBE_INTERVAL).await;
        let reader = Arc::clone(&consensus);
        let space = run_blocking(move || {
            reader.space.read();
            Ok(())
        });
        // A log that fails ends the process by itself.
        let _ = join(consensus.log.synced(), space).await;
    }
}

impl Consensus {
    /// Free space for the node's user a few seconds ago, in bytes.
    pub fn free_bytes(&self) -> Option<u64> {
        let free = self.space.free_bytes.lock();
        *free
    }

    /// The write that is under way; of several, one that hangs.
    pub fn pending_write(&self) -> Option<PendingWrite> {
        let snapshots = self.receiver.store();
        let ages = [
            (DiskFile::Log, self.log.syncing_for()),
            (DiskFile::Snapshot, snapshots.writing.age()),
            (DiskFile::Snapshot, snapshots.receiving.age()),
            (DiskFile::Other, self.member_reports.writing.age()),
            (DiskFile::Other, self.space.reading.age()),
        ];
        worst(&ages, self.hangs_after())
    }

    /// The age at which a write to the log counts as hanging. Long election timeouts allow for slow
    /// disks.
    pub(super) fn hangs_after(&self) -> Duration {
        STALL_TIMEOUT.max(self.timing.election_max)
    }

    /// Returns when the log has been synced after this call, or when the disk hangs.
    pub(super) async fn try_disk(&self) {
        let hangs = async {
            while !self.pending_write().is_some_and(|pending| pending.hangs) {
                sleep(POLL_PERIOD).await;
            }
        };
        tokio::select! {
            // First, so that requests do not pile up behind a write that hangs.
            biased;
            () = hangs => {}
            _ = self.log.synced() => {}
        }
    }
}

/// Among the writes with these ages, one that hangs, or else the oldest.
fn worst(ages: &[(DiskFile, Option<Duration>)], hangs_after: Duration) -> Option<PendingWrite> {
    let pending = ages.iter().filter_map(|&(file, age)| {
        let limit = match file {
            DiskFile::Log => hangs_after,
            DiskFile::Snapshot | DiskFile::Other => hangs_after * LENIENCE_FACTOR,
        };
        Some(PendingWrite {
            file,
            age_ms: u64::try_from(age?.as_millis()).unwrap_or(u64::MAX),
            hangs: age? >= limit,
        })
    });
    pending.max_by_key(|pending| (pending.hangs, pending.age_ms))
}

/// How often the disk is used at rest.
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// How often [`Consensus::try_disk`] looks whether the disk hangs.
const POLL_PERIOD: Duration = Duration::from_millis(50);
/// Far more than a busy disk needs for a sync of the log.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// Other files may take so many times as long: no stanza waits for them, and one sync covers a
/// whole snapshot.
const LENIENCE_FACTOR: u32 = 5;

#[cfg(test)]
mod tests {
    use DiskFile::{Log, Other, Snapshot};

    use super::*;

    #[test]
    fn a_write_hangs_by_the_limit_of_its_file_and_is_told_before_older_ones() {
        for (log, snapshot, other, told) in [
            (None, None, None, None),
            (Some(1_999), None, None, Some((Log, 1_999, false))),
            (Some(2_000), None, None, Some((Log, 2_000, true))),
            (Some(1), Some(9_999), None, Some((Snapshot, 9_999, false))),
            (Some(2_000), Some(9_999), None, Some((Log, 2_000, true))),
            (Some(1), Some(10_000), None, Some((Snapshot, 10_000, true))),
            (None, Some(5), Some(10_000), Some((Other, 10_000, true))),
        ] {
            let ages = [(Log, log), (Snapshot, snapshot), (Other, other)];
            let ages = ages.map(|(file, ms)| (file, ms.map(Duration::from_millis)));
            let found = worst(&ages, STALL_TIMEOUT).map(|it| (it.file, it.age_ms, it.hangs));
            assert_eq!(found, told, "{ages:?}");
        }
    }
}
