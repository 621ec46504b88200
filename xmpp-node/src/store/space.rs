//! Reports the free space of the store's disk through the log, so that `apply` can divide it into
//! shares, and derive the quota of files from it.

use std::time::Duration;

use xmpp_base::runtime::ticks;
use xmpp_base::system;
use xmpp_core::modules::shares::{Disk, disk_report, needs_disk_reports};
use xmpp_core::modules::upload;

use super::{Store, blocking};

const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Reports for ever, whenever the space has changed much.
pub(super) async fn run(store: &Store) {
    let mut applied = store.applied.index();
    loop {
        ticks::next(CHECK_INTERVAL).await;
        let disk = measure(store).await;
        let is_needed = |disk: &Disk| {
            let router = store.applied.router();
            needs_disk_reports(&router, *disk) || upload::follows_disks(&router)
        };
        let Some(disk) = disk.filter(is_needed) else {
            // The senders live as long as the store.
            _ = applied.changed().await;
            continue;
        };
        let now = system::now().unix_ms();
        let node = store.consensus.local.id;
        let report = disk_report(&store.applied.router(), node, disk, now);
        if let Some(command) = report {
            let request = store.proposals.propose(&command);
            store.applied.wait_for(request).await;
        }
    }
}

async fn measure(store: &Store) -> Option<Disk> {
    // Nodes cannot see the disk of PostgreSQL.
    if store.plan().present.is_some() {
        return Some(Disk {
            used: 0,
            free: u64::MAX,
        });
    }
    let embedded = store.embedded.clone();
    let snapshot = store.consensus.snapshot_bytes();
    let (free, reserve) = blocking(move || embedded.space(snapshot)).await.ok()?;
    Some(Disk {
        used: store.shared.lock().bytes,
        free: free.saturating_sub(reserve),
    })
}
