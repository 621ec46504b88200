//! Tells the cluster whether the backups to keep fit into their folder. Only the backup command
//! sees that volume, and only the nodes have metrics and a status from which others can warn.

use std::path::Path;

use xmpp_admin::connection::AdminClient;
use xmpp_admin::progress::say;
use xmpp_admin::text::capacity_text;
use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{Capacity, Resource};

use super::dated::{self, Dated};
use super::location::files;
use crate::managed;

/// Reports the volume of a folder, and warns if the backups will not fit. Nothing here makes a
/// backup fail.
pub(super) async fn report(
    client: &AdminClient,
    folder: &Path,
    keep: usize,
    full_every_days: Option<u16>,
) {
    let cluster = client.status().await.ok().and_then(|it| it.cluster_id);
    let Some(volume) = cluster.and_then(|it| measure(folder, &it, keep, full_every_days)) else {
        return;
    };
    if volume.used > volume.limit {
        let mut fix = managed::either(
            "enlarge its volume, or lower --keep",
            "enlarge its volume, or lower spec.backup.keep",
        );
        if full_every_days.is_none() {
            let option = managed::either("--incremental", "spec.backup.incremental");
            fix = format!("{fix}; with {option}, most backups are much smaller");
        }
        say(format_args!(
            "Warning: {} is too small: {}\nFix: {fix}\n",
            folder.display(),
            capacity_text(&volume)
        ));
    }
    let request = Request::ReportBackupVolume {
        needed_bytes: volume.used,
        available_bytes: volume.limit,
    };
    // The backup has succeeded, even if this report is lost.
    let _ = client.call(&request).await;
}

/// `None` if the folder has no backup of the cluster, or cannot be read.
fn measure(
    folder: &Path,
    cluster: &str,
    keep: usize,
    full_every_days: Option<u16>,
) -> Option<Capacity> {
    let names = files(folder).ok()?;
    let size = |it: &Dated<'_>| {
        Some((
            folder.join(it.name).metadata().ok()?.len(),
            it.parent.is_some(),
        ))
    };
    let sizes: Vec<_> = dated::own(&names, cluster)
        .iter()
        .filter_map(size)
        .collect();
    // Some network file systems report no size at all.
    let disk = rustix::fs::statvfs(folder).ok();
    let disk = disk.filter(|it| it.f_blocks > 0)?;
    capacity(
        &sizes,
        disk.f_bavail.saturating_mul(disk.f_frsize),
        keep,
        full_every_days,
    )
}

/// `sizes` begin with the newest backup, and say whether each is incremental. A new backup is
/// complete before the oldest is removed, so one more than `keep` must fit. Chains are assumed to
/// be nightly, and the oldest one stays whole.
fn capacity(
    sizes: &[(u64, bool)],
    free: u64,
    keep: usize,
    full_every_days: Option<u16>,
) -> Option<Capacity> {
    let newest = |is_incremental| {
        sizes
            .iter()
            .find(|it| it.1 == is_incremental)
            .map(|it| it.0)
    };
    let keep = keep as u64;
    let chain = u64::from(full_every_days.unwrap_or(1));
    let full = newest(false)?.saturating_mul(keep.div_ceil(chain) + 1);
    let increments = newest(true)
        .unwrap_or(0)
        .saturating_mul((keep.div_ceil(chain) + 1) * (chain - 1));
    let available = sizes.iter().fold(free, |sum, it| sum.saturating_add(it.0));
    Some(Capacity::new(
        Resource::Backups,
        full.saturating_add(increments),
        available,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_backup_shows_whether_all_will_fit() {
        let of = |sizes, free, days| capacity(sizes, free, 14, days).map(|it| (it.used, it.limit));
        assert_eq!(of(&[], 2000, None), None);
        assert_eq!(of(&[(140, false)], 1860, None), Some((2100, 2000)));
        assert_eq!(
            of(&[(100, false), (90, false), (80, false)], 1730, None),
            Some((1500, 2000))
        );
        assert_eq!(
            of(&[(2, true), (100, false)], 1898, Some(7)),
            Some((336, 2000))
        );
    }
}
