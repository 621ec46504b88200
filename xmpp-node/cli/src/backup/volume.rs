//! Tells the cluster whether the backups to keep fit into their folder. Only the backup command sees that volume, and only the nodes
//! have metrics and a status from which others can warn.

use std::path::Path;

use xmpp_node_api::admin::Request;
use xmpp_node_api::status::{Capacity, Resource};
use xmpp_node_client::admin::AdminClient;
use xmpp_node_client::progress::say;
use xmpp_node_client::text::capacity_text;

use super::dated;
use super::place::names;

/// Reports the volume of a folder, and warns if the backups will not fit. Nothing here makes a backup fail.
pub(super) async fn report(client: &AdminClient, folder: &Path, keep: usize) {
    let cluster = client.status().await.ok().and_then(|it| it.cluster_id);
    let Some(volume) = cluster.and_then(|it| measure(folder, &it, keep)) else {
        return;
    };
    if volume.used > volume.limit {
        say(format_args!(
            "Warning: {} is too small: {}\nFix: enlarge its volume, or lower --keep\n",
            folder.display(),
            capacity_text(&volume)
        ));
    }
    let request = Request::ReportBackupVolume {
        needed_bytes: volume.used,
        available_bytes: volume.limit,
    };
    // Releases up to 0.3 do not know the request.
    let _ = client.call(&request).await;
}

/// `None` if the folder has no backup of the cluster, or cannot be read.
fn measure(folder: &Path, cluster: &str, keep: usize) -> Option<Capacity> {
    let names = names(folder).ok()?;
    let own = dated::newest_first(&names).into_iter();
    let sizes: Vec<u64> = own
        .filter(|it| it.cluster == cluster)
        .filter_map(|it| folder.join(it.name).metadata().ok())
        .filter(|it| it.is_file())
        .map(|it| it.len())
        .collect();
    // Some network file systems report no size at all.
    let disk = rustix::fs::statvfs(folder).ok();
    let disk = disk.filter(|it| it.f_blocks > 0)?;
    capacity(&sizes, disk.f_bavail.saturating_mul(disk.f_frsize), keep)
}

/// `sizes` begin with the newest backup. A new backup is complete before the oldest is removed, so one more than `keep` must fit.
fn capacity(sizes: &[u64], free: u64, keep: usize) -> Option<Capacity> {
    let needed = sizes.first()?.saturating_mul(keep as u64 + 1);
    let available = sizes.iter().fold(free, |sum, it| sum.saturating_add(*it));
    Some(Capacity::new(Resource::Backups, needed, available))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_backup_shows_whether_all_will_fit() {
        let of = |sizes, free| capacity(sizes, free, 14).map(|it| (it.used, it.limit));
        assert_eq!(of(&[], 2000), None);
        assert_eq!(of(&[140], 1860), Some((2100, 2000)));
        assert_eq!(of(&[100, 90, 80], 1730), Some((1500, 2000)));
    }
}
