//! Shares of the disks, over several days.

use super::*;
use xmpp_core::modules::shares::{Disk, disk_report};

const DAY: u64 = 86_400_000;
const QUOTA: u64 = 5000;

impl Cluster {
    /// Lets a node report its free space. Returns whether a report was due.
    fn report(&mut self, node: u64, free: u64) -> bool {
        let disk = Disk {
            used: 100_000,
            free,
        };
        let command = disk_report(&self.0.router, node, disk, self.0.stopped.unwrap_or(0));
        command.map(|it| self.0.propose(node, &it)).is_some()
    }

    /// Stores one row of a little more than 1000 bytes on a day.
    fn note_on(&mut self, day: usize, client: Client) -> Option<String> {
        self.0.stopped = Some((30_000 + day as u64) * DAY);
        let own = self.0.session(client.0).name.clone();
        self.write(client, own.as_str())
    }
}

fn with_free_space(free: u64) -> Cluster {
    let mut cluster = Cluster::new(6, Limits::default());
    cluster.archive(Some(QUOTA));
    assert!(cluster.report(1, free) && !cluster.report(1, free + 1));
    cluster
}

#[test]
fn a_user_within_the_daily_quota_cannot_fill_the_disks_over_time() {
    let mut cluster = with_free_space(200_000);
    let [ann, eve, zoe] = ["ann", "eve", "zoe@other.test"].map(|it| cluster.user(it));
    let days = cluster.exhaust("one user in the budget `disk`", |it, day| {
        it.note_on(day, eve)
    });
    assert!((40..70).contains(&days), "{days}");
    assert_eq!(cluster.note_on(days, ann), None);
    assert_eq!(cluster.top("disk").as_deref(), Some("eve@example.test"));

    // A larger disk counts while its node reports.
    assert!(cluster.report(2, 1 << 30) && cluster.report(1, 0));
    assert_eq!(cluster.note_on(days + 3, eve), None);
    assert!(cluster.report(1, 0));
    assert!(cluster.note_on(days + 3, eve).is_some());
    assert_eq!(cluster.note_on(days + 3, zoe), None);

    assert_eq!(
        cluster.note_on(days + 400, eve),
        None,
        "her rows have expired"
    );
}

#[test]
fn a_domain_with_many_users_leaves_disk_space_for_another() {
    let mut cluster = with_free_space(2000);
    let users = cluster.exhaust("one domain in the budget `disk`", |it, number| {
        let user = it.user(&format!("u{number}"));
        it.note_on(number / 10, user)
    });
    assert!((15..22).contains(&users), "{users}");
    let zoe = cluster.user("zoe@other.test");
    assert_eq!(cluster.note_on(2, zoe), None);
}
