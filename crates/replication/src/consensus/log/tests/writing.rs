//! The writer: one group for all that waits, answers in order, and the end when the disk fails.

use std::sync::mpsc;

use futures::FutureExt as _;
use openraft::storage::IOFlushed;
use openraft::type_config::TypeConfigExt as _;

use super::super::memory::Memory;
use super::super::shared::{Shared, Work};
use super::*;

fn noop() -> IOFlushed<TypeConfig> {
    IOFlushed::noop()
}

#[test]
fn all_that_waits_becomes_one_group_with_the_committed_id_last() {
    let shared = Shared::new(Path::new("log"), Memory::default());
    shared
        .append(vec![batch(1, 0, 10)], noop())
        .expect("queues");
    let _saved = shared.save_vote(Vote::new(2, 1)).expect("queues");
    shared
        .append(vec![batch(2, 1, 10)], noop())
        .expect("queues");
    shared.save_committed(Some(id(2, 1))).expect("remembers");
    let Work::Write {
        operations,
        committed,
    } = shared.next_work(false, Duration::ZERO)
    else {
        panic!("there is something to write");
    };
    assert_eq!((operations.len(), committed), (3, Some(Some(id(2, 1)))));
    shared.close();
    assert!(matches!(
        shared.next_work(false, Duration::ZERO),
        Work::Close { committed: None }
    ));
}

#[test]
fn a_committed_id_waits_for_the_entries_it_covers() {
    let shared = Shared::new(Path::new("log"), Memory::default());
    for index in 0..3 {
        shared
            .append(vec![batch(1, index, 3 << 20)], noop())
            .expect("queues");
    }
    shared.save_committed(Some(id(1, 2))).expect("remembers");
    let mut groups = Vec::new();
    for _ in 0..2 {
        let Work::Write {
            operations,
            committed,
        } = shared.next_work(false, Duration::ZERO)
        else {
            panic!("there is something to write");
        };
        groups.push((operations.len(), committed));
    }
    assert_eq!(groups, [(2, None), (1, Some(Some(id(1, 2))))]);
}

#[test]
fn only_a_few_committed_entries_wait_and_only_while_nobody_waits_for_them() {
    fn push(shared: &Shared, last: u64, bytes: usize) {
        let entries = (1..=last).map(|index| batch(1, index, bytes));
        shared.append(entries.collect(), noop()).expect("queues");
    }
    let reasons: [fn(&Shared); 6] = [
        Shared::hurry,
        Shared::close,
        |shared| drop(shared.save_vote(Vote::new(2, 1))),
        |shared| push(shared, 1, 1 << 20),
        |shared| push(shared, 40, 10),
        |shared| {
            shared.defer_upto(0);
            push(shared, 1, 10);
        },
    ];
    let deferred = || {
        let shared = Shared::new(Path::new("log"), Memory::default());
        shared.defer_upto(100);
        let first = vec![batch(1, 0, 10)];
        shared.append(first, noop()).expect("queues");
        assert!(shared.is_quiet());
        shared
    };
    for (number, reason) in reasons.into_iter().enumerate() {
        let shared = deferred();
        reason(&shared);
        assert!(!shared.is_quiet(), "reason {number}");
    }
    let shared = deferred();
    let heartbeat = Arc::clone(&shared.awaited);
    shared.defer_upto(101);
    assert!(!shared.is_quiet(), "an append overtakes no heartbeat");
    drop(heartbeat);
    shared.defer_upto(102);
    assert!(shared.is_quiet());
    let when_idle = deferred().next_work(true, Duration::ZERO);
    assert!(matches!(when_idle, Work::Write { .. }));
}

#[test]
fn a_leader_hears_of_its_sync_as_soon_as_that_could_commit_something() {
    let write = |shared: &Shared| match shared.next_work(false, Duration::ZERO) {
        Work::Write { operations, .. } => shared.synced(operations),
        Work::Settle { .. } | Work::Close { .. } => panic!("there is something to write"),
    };
    let synced = |shared: &Shared, index| {
        let (sender, answer) = TypeConfig::oneshot();
        let appended = shared.append(vec![batch(1, index, 10)], IOFlushed::signal(sender));
        appended.expect("queues");
        write(shared);
        answer
    };
    let reasons: [&dyn Fn(&Shared); 5] = [
        &|shared| shared.copied_upto(1),
        &|shared| shared.defer_upto(0),
        &Shared::hurry,
        &Shared::answer_all,
        &|shared| {
            drop(shared.save_vote(Vote::new(2, 1)));
            write(shared);
        },
    ];
    for (number, reason) in reasons.into_iter().enumerate() {
        let shared = Shared::new(Path::new("log"), Memory::default());
        assert!(synced(&shared, 0).now_or_never().is_some(), "it is alone");
        shared.copied_upto(0);
        let mut answer = synced(&shared, 1);
        assert!((&mut answer).now_or_never().is_none());
        reason(&shared);
        let answer = answer.now_or_never();
        assert!(matches!(answer, Some(Ok(Ok(())))), "reason {number}");
    }
}

#[tokio::test]
async fn an_entry_that_no_other_member_confirms_is_answered_when_the_writer_is_idle() {
    let dir = new_dir();
    let mut log = SegmentLog::open(dir.path(), LogOptions::default()).expect("opens");
    log.reader().copied_upto(0);
    let appended = tokio::time::timeout(Duration::from_secs(30), append(&mut log, 1, 0..3));
    appended.await.expect("all are answered");
}

#[test]
fn a_committed_id_alone_is_settled_when_idle() {
    let shared = Shared::new(Path::new("log"), Memory::default());
    shared.save_committed(Some(id(1, 2))).expect("remembers");
    let work = shared.next_work(false, Duration::ZERO);
    assert!(matches!(
        work,
        Work::Settle {
            committed: Some(Some(_))
        }
    ));
}

#[tokio::test]
async fn appends_are_readable_at_once_and_answered_in_order() {
    let dir = new_dir();
    let mut log = open(dir.path(), 4000);
    let mut answers = Vec::new();
    for index in 0..500 {
        let (sender, receiver) = TypeConfig::oneshot();
        log.append([batch(1, index, 100)], IOFlushed::signal(sender))
            .await
            .expect("queues");
        assert_eq!(log.reader().last_log_id(), Some(id(1, index)));
        answers.push(receiver);
    }
    let last = answers.pop().expect("five hundred");
    last.await.expect("is answered").expect("is written");
    for mut answer in answers {
        answer
            .try_recv()
            .expect("was answered before the last")
            .expect("was written");
    }
    let opened = reread(left_by_a_kill(dir.path()).path()).expect("opens");
    assert_eq!(last_index(&opened), Some(499));
}

#[tokio::test]
async fn a_failed_write_calls_the_hook_and_is_never_acknowledged() {
    let dir = new_dir();
    let (sender, failed) = mpsc::channel();
    let fatal = Arc::new(move |error: &LogError| {
        let _ = sender.send(error.to_string());
    });
    let mut log = SegmentLog::open(
        dir.path(),
        LogOptions {
            fatal,
            ..options(1)
        },
    )
    .expect("opens");
    append(&mut log, 1, 0..1).await;
    // The next group needs a new segment, which cannot be created.
    let next = log.shared.extent.lock().active + 1;
    fs::create_dir(dir.path().join(format!("{next:020}.tmp"))).expect("creates");
    log.blocking_append([batch(1, 1, 1)])
        .await
        .expect_err("is not written");
    let why = failed.recv().expect("the hook was called");
    assert!(why.starts_with("creating "), "{why}");
    log.save_vote(&Vote::new(5, 1))
        .await
        .expect_err("the log is unusable");
    log.append([batch(1, 2, 1)], noop())
        .await
        .expect_err("the log is unusable");
}

#[tokio::test]
async fn bytes_are_counted_for_whoever_takes_snapshots() {
    let dir = new_dir();
    let mut log = open(dir.path(), 1 << 20);
    log.blocking_append((0..10).map(|index| batch(1, index, 1000)))
        .await
        .expect("appends");
    let reader = log.reader();
    assert!((10_000..13_000).contains(&reader.bytes_in_memory()));
    assert!((3000..3900).contains(&reader.bytes_since(Some(6))));
    log.purge(id(1, 8)).await.expect("purges");
    assert!((1000..1300).contains(&reader.bytes_in_memory()));
}

#[tokio::test]
async fn a_sync_is_measured_while_it_hangs() {
    let dir = new_dir();
    let disk = Arc::new(std::sync::Barrier::new(2));
    let hanging = Arc::clone(&disk);
    let first = std::sync::Once::new();
    let hang = move |_| first.call_once(|| (0..2).for_each(|_| _ = hanging.wait()));
    let options = LogOptions {
        synced: Arc::new(hang),
        ..options(1 << 20)
    };
    let mut log = SegmentLog::open(dir.path(), options).expect("the log opens");
    let reader = log.reader();
    let vote = Vote::new(1, 1);
    let before = reader.syncing_for();
    assert!(log.save_vote(&vote).now_or_never().is_none());
    disk.wait();
    let ages = [reader.syncing_for(), reader.syncing_for()];
    disk.wait();
    drop(log);
    assert!(ages[0].is_some() && ages[0] <= ages[1], "{ages:?}");
    assert_eq!((before, reader.syncing_for()), (None, None));
}

#[tokio::test]
async fn a_sync_without_entries_does_not_make_the_log_grow() {
    let dir = new_dir();
    let mut log = open(dir.path(), 1 << 20);
    append(&mut log, 1, 0..2).await;
    let length = || {
        fs::metadata(&segments(dir.path())[0])
            .expect("is there")
            .len()
    };
    let before = length();
    for _ in 0..10 {
        log.reader().synced().await.expect("syncs");
    }
    assert_eq!(length(), before + 1);
    let killed = reread(left_by_a_kill(dir.path()).path()).expect("opens");
    assert_eq!(last_index(&killed), Some(1));
    append(&mut log, 1, [2]).await;
    drop(log);
    assert_eq!(last_index(&reread(dir.path()).expect("opens")), Some(2));
}
