//! Files without a retention of their own, the margin of the disks, and a restored cluster.

use xmpp_core::modules::shares::{Disk, disk_report};
use xmpp_core::modules::{archive, references};
use xmpp_rules::file_retention::{FOLLOW_ARCHIVE, FOREVER};

use super::*;

impl Files {
    fn kept_for(days: u32) -> Self {
        Self::new(Settings { days, ..settings() })
    }

    fn keep_messages(&mut self, days: Option<u32>) {
        let settings = archive::Settings {
            is_on: true,
            days,
            daily_bytes: None,
        };
        let command = archive::Command::Set(settings).into();
        self.fixture.harness.propose(1, &command);
    }

    /// The age at which a file goes that no message names.
    fn days(&self) -> u32 {
        const NOW: u64 = 1000;
        let router = &self.fixture.harness.router;
        let first =
            references::aged_before(router, archive::settings(router).days, NOW * DAY * 1000);
        first.map_or(FOREVER, |it| (NOW - it / (DAY * 1000)) as u32)
    }
}

#[test]
fn files_follow_the_archive_but_stay_for_thirty_days() {
    let mut files = Files::kept_for(FOLLOW_ARCHIVE);
    for (messages, expected) in [(None, FOREVER), (Some(90), 90), (Some(1), 30)] {
        files.keep_messages(messages);
        assert_eq!(files.days(), expected, "{messages:?}");
    }

    let mut files = Files::kept_for(7);
    files.keep_messages(Some(90));
    assert_eq!(files.days(), 7);
}

#[test]
fn the_level_replaces_only_the_earlier_default_and_erases_nothing() {
    for (days, stays) in [(30, true), (31, false)] {
        let mut files = Files::kept_for(days);
        testing::set_level(&mut files.fixture.harness.router, Level(9));
        let file = files.upload("ann", 1);

        let raise = Command::Raise { to: Level(10) };
        files.fixture.harness.propose(1, &raise);
        assert!(files.head(file).is_some());
        for _ in 0..40 {
            files.wait(DAY);
        }
        assert_eq!(files.head(file).is_some(), stays, "{days}");
    }
}

#[test]
fn uploads_leave_a_tenth_of_the_disk() {
    const GIB: u64 = 1 << 30;

    for (free, is_granted) in [(GIB + 2 * PART, true), (GIB - 1, false)] {
        let mut files = Files::new(settings());
        let disk = Disk {
            used: 9 * GIB,
            free,
        };
        let harness = &mut files.fixture.harness;
        let report = disk_report(&harness.router, 1, disk, 0).expect("the first");
        harness.propose(1, &report);

        let answer = files.ask("ann", "a.png", PART);
        assert_eq!(answer.contains("/upload/"), is_granted, "{answer}");
    }
}

#[test]
fn a_restored_cluster_holds_its_deletions_even_before_it_has_a_bucket() {
    for has_bucket in [false, true] {
        let mut files = Files::new(Settings {
            has_bucket,
            ..settings()
        });
        let harness = &mut files.fixture.harness;
        harness.router.restore("copy", harness.index, 0);
        assert_eq!(files.state().held_deletions(), Some(0));

        let end = upload::Command::Deleted(Deletion::HOLD);
        testing::configure(&mut files.fixture.harness.router, &end.into()).expect("always");
        assert_eq!(files.state().held_deletions(), None);
    }
}
