//! A file from its first part until it is erased, in the store and in a bucket.

use super::*;

#[test]
fn a_later_attempt_replaces_an_unfinished_one_and_a_finished_file_stays() {
    let mut files = Files::new(settings());
    let file = files.slot("ann", 2 * PART + 5);
    assert_eq!(files.part(file, 0, 0, PART), Err(ConfigureError::Changed));
    for attempt in [1, 2] {
        files
            .run(upload::Command::Begin(file, attempt))
            .expect("the next");
        (0..2).for_each(|index| files.part(file, attempt, index, PART).expect("the next"));
        assert_eq!((files.head(file), files.rows()), (None, 2));
    }
    assert_eq!(
        files.run(upload::Command::Begin(file, 2)),
        Err(ConfigureError::Changed)
    );
    for (attempt, index, bytes) in [(1, 2, 5), (2, 1, PART), (2, 2, 6), (2, 3, 0)] {
        assert_eq!(
            files.part(file, attempt, index, bytes),
            Err(ConfigureError::Changed)
        );
    }
    files.part(file, 2, 2, 5).expect("the last");
    let head = files.head(file).expect("whole");
    let parts = files
        .model
        .query(&file.parts_query(head.attempt, 0..3))
        .expect("there")
        .rows;
    assert!(
        parts
            .iter()
            .flat_map(|it| it.data.0.iter())
            .eq(&vec![2; head.size as usize])
    );
    assert_eq!(
        files.run(upload::Command::Begin(file, 3)),
        Err(ConfigureError::Unknown)
    );
}

#[test]
fn a_slot_without_progress_expires_with_its_parts_and_frees_the_quota() {
    let mut files = Files::new(settings());
    let (idle, slow) = (files.slot("ann", PART), files.slot("ann", 3 * PART));
    files.run(upload::Command::Begin(slow, 1)).expect("a slot");
    for index in 0..2 {
        files.wait(200);
        files.part(slow, 1, index, PART).expect("it goes on");
    }
    assert_eq!(
        files.run(upload::Command::Begin(idle, 1)),
        Err(ConfigureError::Unknown)
    );
    assert_eq!((files.rows(), files.state().bytes(false)), (2, 3 * PART));
    files.wait(301);
    assert_eq!(
        (
            files.rows(),
            files.state().bytes(false),
            files.state().slots().len()
        ),
        (0, 0, 0)
    );
    files.upload("ann", 3);
}

#[test]
fn files_expire_by_days_also_when_upload_is_off() {
    let mut files = Files::new(settings());
    let old = files.upload("ann", 3);
    files.wait(DAY);
    let new = files.upload("bob", 1);
    files.run(upload::Command::Stop).expect("always");
    files.wait(2 * DAY - 100);
    assert!(files.head(old).is_some());
    files.wait(100);
    assert!(files.head(old).is_none() && files.head(new).is_some());
    assert_eq!((files.rows(), files.state().bytes(false)), (2, PART));
    files.wait(DAY);
    assert_eq!(
        (files.rows(), files.fixture.harness.router.deadline()),
        (0, None)
    );
}

#[test]
fn the_state_does_not_grow_with_files_and_a_user_has_only_so_many_slots() {
    let mut files = Files::new(settings());
    let mut sizes = BTreeSet::new();
    for _ in 0..20 {
        let file = files.slot("ann", 1);
        files
            .run(upload::Command::Begin(file, 1))
            .and_then(|()| files.part(file, 1, 0, 1))
            .expect("whole");
        sizes.insert(testing::module_summary(&files.fixture.harness.router, "upload").size);
    }
    assert_eq!((sizes.len(), files.rows()), (1, 40));
    let granted = (0..200)
        .take_while(|_| files.ask("ann", "a", 1).starts_with("<slot"))
        .count();
    assert_eq!(granted, 128);
    files.slot("bob", 1);
}

#[test]
fn parts_wait_while_they_have_their_share_of_the_journal() {
    let mut files = Files::new(settings());
    let budgets = vec![("store".to_owned(), Some(4 * PART + 4096))];
    let change = LimitChange {
        budgets,
        ..LimitChange::default()
    };
    files
        .fixture
        .harness
        .propose(1, &Command::SetLimits(Box::new(change)));
    let file = files.slot("ann", 2 * PART);
    files
        .run(upload::Command::Begin(file, 1))
        .and_then(|()| files.part(file, 1, 0, PART))
        .expect("fits");
    assert_eq!(files.part(file, 1, 1, PART), Err(ConfigureError::Full));
    files.rows();
    assert_eq!(files.part(file, 1, 1, PART), Ok(()));
}

#[test]
fn the_removal_of_a_user_erases_files_and_slots_of_nobody_else() {
    let mut files = Files::new(settings());
    let (own, other, open) = (
        files.upload("ann", 2),
        files.upload("bob", 1),
        files.slot("ann", 1),
    );
    files
        .fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    assert!(files.head(own).is_none() && files.head(other).is_some());
    assert_eq!((files.rows(), files.state().bytes(false)), (2, PART));
    assert_eq!(
        files.run(upload::Command::Begin(open, 1)),
        Err(ConfigureError::Unknown)
    );
}

#[test]
fn a_slot_in_the_bucket_is_answered_once_when_it_is_signed_or_refused_in_time() {
    let mut files = Files::new(Settings {
        has_bucket: true,
        ..settings()
    });
    let file = files.signed("ann");
    let answer = files.last("ann");
    assert!(
        answer.contains("<put url='https://s3.test/?a&amp;b'/>"),
        "{answer}"
    );
    assert_eq!(files.file_in(&answer), file);
    assert_eq!(
        files.run(upload::Command::Sign(file, String::new())),
        Err(ConfigureError::Unknown)
    );
    assert!(files.head(file).expect("known").in_bucket);

    let asked = files.fixture.ask("bob", "get", SERVICE, &request("a", 1));
    files.wait(30);
    assert_eq!(
        files.fixture.harness.waiting(session("bob")),
        [format!("{asked}!resource-constraint")]
    );
    assert_eq!(
        (files.state().bytes(true), files.state().bytes(false)),
        (PART, 0)
    );
}

#[test]
fn objects_are_deleted_with_their_user_and_their_day_and_then_the_bucket_is_forgotten() {
    let mut files = Files::new(Settings {
        has_bucket: true,
        ..settings()
    });
    let (own, other) = (files.signed("ann"), files.signed("bob"));
    files.wait(DAY);
    let later = files.signed("bob");
    files
        .run(upload::Command::Set(settings(), Keys(5)))
        .expect("has a store");
    let deleted = |files: &mut Files| {
        let [deletion] = Vec::from_iter(files.state().deletions().clone())[..] else {
            panic!("{:?}", files.state())
        };
        let (prefix, end) = Keys(5).objects(deletion);
        assert!(files.state().bucket().is_some());
        files
            .run(upload::Command::Deleted(deletion))
            .expect("always");
        [own, other, later]
            .map(|it| Keys(5).object(it))
            .map(|key| key.starts_with(&prefix) && key < end)
    };
    files
        .fixture
        .harness
        .propose(1, &Command::RemoveUser { name: "ann" });
    assert_eq!(deleted(&mut files), [true, false, false]);
    files.wait(2 * DAY);
    assert_eq!(
        files.state().deletions().first(),
        Some(&Deletion::Before(1))
    );
    assert_eq!(deleted(&mut files), [true, true, false]);
    files.wait(DAY);
    assert_eq!(deleted(&mut files), [true; 3]);
    assert_eq!(files.state().bucket(), None);
}

#[test]
fn files_beyond_a_pending_retention_are_hidden_and_kept_until_the_deadline() {
    use xmpp_core::modules::erasure::{self, Target};
    use xmpp_core::modules::store::Content;

    let kept = |days| Settings { days, ..settings() };
    for (days, is_reverted) in [(100, true), (2, false)] {
        let mut files = Files::new(kept(100));
        let file = files.upload("ann", 1);
        files.wait(5 * DAY);
        let target = Target::Retention(Content::Files, 2);
        let schedule = erasure::Command::Schedule(target, 7 * DAY * 1000);
        files.fixture.harness.propose(1, &schedule.into());
        files
            .run(upload::Command::Set(kept(days), Keys(5)))
            .expect("has a store");
        files.wait(6 * DAY);
        let harness = &files.fixture.harness;
        assert_eq!(
            upload::is_hidden(&harness.router, file, harness.index * 1000),
            !is_reverted
        );
        assert!(files.head(file).is_some());
        files.wait(DAY);
        assert_eq!(
            (files.head(file).is_some(), files.state().kept_days()),
            (is_reverted, days)
        );
    }
}

#[test]
fn files_outlive_a_wrong_clock_and_new_ones_get_the_present_day() {
    const NOW: u64 = 400 * 24;
    let mut files = Files::new(settings());
    files.fixture.harness.set_clocks(NOW, true);
    files.fixture.harness.set_clocks(24, true);
    let file = files.upload("ann", 3);

    for (time, hours) in [(NOW, 25), (2 * NOW, 23)] {
        files.fixture.harness.set_clocks(time, true);
        files.fixture.harness.run_hours(hours);
        assert!(files.head(file).is_some());
    }
    files.fixture.harness.run_hours(1);
    assert!(files.head(file).is_none());

    // The quota of that day has no space for both files.
    files.fixture.harness.set_clocks(NOW - 24, true);
    files.fixture.harness.run_hours(24);
    files.upload("ann", 3);
    assert_eq!(
        files.fixture.harness.router.expiry(),
        Some((NOW + 72) * 3_600_000)
    );
}

#[test]
fn a_slot_expires_while_erasure_is_suspended() {
    let mut files = Files::new(settings());
    files.slot("ann", 1);

    files.fixture.harness.set_clocks(1, false);
    assert!(files.state().slots().is_empty());
}
