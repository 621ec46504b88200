//! The suite, and what only a file of SQLite has.

#[cfg(target_os = "linux")]
mod budgets;
mod bursts;
mod damage;
mod indexing;
mod runs;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tempfile::{TempDir, tempdir};
use xmpp_rules::rows::{Change, Failure};

use super::*;
use crate::suite::{self, append, collection, count, purge, put};

fn new() -> (TempDir, Sqlite) {
    let (directory, database) = released();
    database.upgrade().expect("upgraded");
    (directory, database)
}

/// A store below level 8.
fn released() -> (TempDir, Sqlite) {
    let directory = tempdir().expect("a directory");
    let database = Sqlite::open(directory.path(), "one").expect("opened");
    (directory, database)
}

fn all_bytes(directory: &TempDir) -> String {
    let files = fs::read_dir(directory).expect("listed");
    let bytes = files.map(|it| fs::read(it.expect("listed").path()).expect("read"));
    bytes
        .map(|it| String::from_utf8_lossy(&it).into_owned())
        .collect()
}

#[test]
fn passes_the_suite() {
    let mut directories = Vec::new();
    for new in [released, new] {
        suite::run(&mut || {
            let (directory, database) = new();
            directories.push(directory);
            Box::new(database)
        });
    }
}

#[test]
fn a_file_keeps_its_cluster_its_rows_and_its_pending_erasures() {
    let (directory, database) = new();
    append(
        &database,
        [
            put(0, 1, 1, "a"),
            put(3, 1, 1, "b"),
            Change::EraseAll(collection(3)),
        ],
    );
    drop(database);
    let open = |cluster| Sqlite::open(directory.path(), cluster);
    assert_eq!(open("two").err(), Some(Error::Foreign("one".to_owned())));
    let database = open("one").expect("opened");
    assert_eq!(
        (database.sync(), count(&database, 0), count(&database, 3)),
        (Ok(3), Some(1), Some(0))
    );
    database
        .writer
        .lock()
        .connection
        .pragma_update(None, "user_version", 4)
        .expect("set");
    drop(database);
    assert_eq!(open("one").err(), Some(Error::TooNew(4)));
}

#[test]
fn erasures_that_are_taken_ahead_free_space_and_later_have_their_whole_effect() {
    let (directory, database) = new();
    append(
        &database,
        [
            put(0, 1, 1, "needle"),
            put(3, 1, 1, "needle"),
            put(3, 9, 1, "stays"),
        ],
    );
    let erasures = [
        Change::EraseAll(collection(0)),
        Change::Expire(collection(3).content, 5),
    ];
    let ahead: Vec<_> = (6..)
        .zip(erasures.clone())
        .map(|(number, change)| Record { number, change })
        .collect();
    assert_eq!(database.erase_ahead(&ahead), Ok(true));
    purge(&database);
    assert!(database.cursor() == Ok(3) && !all_bytes(&directory).contains("needle"));
    assert_eq!(database.erase_ahead(&ahead), Ok(true));
    append(
        &database,
        [put(0, 2, 1, "needle"), put(3, 2, 1, "needle")]
            .into_iter()
            .chain(erasures),
    );
    purge(&database);
    assert_eq!(
        (count(&database, 0), count(&database, 3)),
        (Some(0), Some(1))
    );
    assert_eq!(database.read(3, 7).expect("read").records, ahead);
}

#[test]
fn damage_is_noticed_and_a_row_can_be_mended() {
    let (directory, database) = new();
    append(&database, [put(0, 1, 1, "needle")]);
    drop(database);
    let path = directory.path().join(Sqlite::FILE);
    let mut bytes = fs::read(&path).expect("read");
    let at = bytes
        .windows(6)
        .position(|it| it == b"needle")
        .expect("the text");
    bytes[at] ^= 1;
    fs::write(&path, &bytes).expect("written");
    let database = Sqlite::open(directory.path(), "one").expect("opened");
    assert_eq!(
        database.query(&Query::of(collection(0))),
        Err(Error::Row(1))
    );
    assert_eq!(database.read(0, 1), Err(Error::Row(1)));
    let (_other, sound) = new();
    append(&sound, [put(0, 1, 1, "needle")]);
    database
        .replace(&sound.read(0, 1).expect("read"))
        .expect("replaced");
    assert_eq!(database.read(0, 1), sound.read(0, 1));
    append(&database, [Change::EraseAll(collection(0))]);
    purge(&database);
    database
        .replace(&sound.read(0, 1).expect("read"))
        .expect("done");
    assert_eq!(count(&database, 0), Some(0));
    drop(database);
    fs::write(&path, [7; 8192]).expect("written");
    assert!(matches!(
        Sqlite::open(directory.path(), "one"),
        Err(Error::Damaged(_))
    ));
}

/// SQLite moves rows between pages when their neighbours go, so the collections are erased one
/// after the other. Version 3.40 left copies of moved rows behind.
#[test]
fn purged_text_is_in_no_file_and_its_space_is_given_back() {
    let (directory, database) = new();
    let mut random = fastrand::Rng::with_seed(1);
    let rows = (0..6000).map(|it| {
        let of = random.u64(..20);
        let length = if it % 100 == 0 {
            5000
        } else {
            random.usize(20..120)
        };
        put(of, it, it, &format!("word{of}!").repeat(length))
    });
    append(&database, rows);
    let full = database.bytes().expect("a size");
    for of in 0..19 {
        append(&database, [Change::EraseAll(collection(of))]);
        purge(&database);
        let text = all_bytes(&directory);
        assert_eq!(text.matches(&format!("word{of}!")).count(), 0, "{of}");
        assert!(text.contains("word19!"));
    }
    assert!(database.bytes().expect("a size") < full / 2);
}

#[test]
fn a_search_or_count_that_takes_too_long_ends_with_what_it_has() {
    let (_directory, mut database) = new();
    append(
        &database,
        (0..3000).map(|it| put(0, it, it, if it == 1 { "needle" } else { "hay" })),
    );
    database.query_time = Duration::ZERO;
    let search = |backwards| {
        let query = Query {
            words: vec!["needle".to_owned()],
            backwards,
            ..Query::of(collection(0))
        };
        database
            .query(&query)
            .expect("read")
            .map(|page| (page.rows.len(), page.is_complete))
    };
    assert_eq!(
        [search(false), search(true)],
        [Ok((1, false)), Err(Failure::Unavailable)]
    );
    assert_eq!(count(&database, 0), None);
}

/// Counts the steps of SQLite's virtual machine, which do not depend on the load of this machine.
#[test]
fn pages_and_expiry_cost_the_same_with_many_rows() {
    let costs = [1000, 30_000].map(|rows| {
        let (_directory, database) = new();
        append(
            &database,
            (0..rows).map(|it| put(it % 2 * 3, it, it, "text")),
        );
        let middle = vec![RowId {
            time: rows / 2,
            tag: rows / 2,
        }];
        let all = Query {
            limit: 50,
            ..Query::of(collection(0))
        };
        let queries = [
            Query {
                backwards: true,
                ..all.clone()
            },
            Query {
                after: middle.clone(),
                ..all.clone()
            },
            Query {
                before: middle.clone(),
                backwards: true,
                ..all.clone()
            },
            Query {
                times: rows / 2..=rows,
                ..all.clone()
            },
            Query {
                ids: middle,
                ..all.clone()
            },
            all,
        ];
        append(&database, [Change::Expire(Content::Messages, 20)]);
        let steps = Arc::new(AtomicU64::new(0));
        let counter = Arc::clone(&steps);
        let count = move || counter.fetch_add(1, Ordering::Relaxed) == u64::MAX;
        database
            .writer
            .lock()
            .connection
            .progress_handler(1, Some(count))
            .expect("set");
        purge(&database);
        let mut costs = vec![steps.swap(0, Ordering::Relaxed)];
        for query in queries {
            let mut selection = crate::Selection::new(&query);
            assert!(reading::select(&database.writer.lock().connection, &mut selection).is_ok());
            assert!(!selection.rows.is_empty());
            costs.push(steps.swap(0, Ordering::Relaxed));
        }
        costs
    });
    for (few, many) in costs[0].iter().zip(&costs[1]) {
        assert!(*few > 0 && *many <= few + few / 10, "{costs:?}");
    }
}

#[test]
fn a_query_sees_unwritten_records_and_leaves_no_trace() {
    let (_directory, database) = new();
    append(&database, (1..4).map(|it| put(3, it, it, "old")));
    let erased = Change::erase(collection(3), RowId { time: 2, tag: 2 });
    let changes = [
        put(3, 9, 9, "new"),
        erased,
        put(3, 2, 2, "tombstone"),
        Change::Expire(Content::Messages, 2),
    ];
    let (unwritten, query) = (suite::batch(3, changes), Query::of(collection(3)));
    let before = database.query(&query);
    let seen = database.query_with(&unwritten, &query);
    assert_eq!(
        (database.cursor(), &database.query(&query)),
        (Ok(3), &before)
    );
    database.write(&unwritten).expect("written");
    assert!(seen != before && seen == database.query(&query));
    assert_eq!(database.query_with(&unwritten, &query), seen);
}

#[test]
fn packing_frees_the_space_of_rows_between_others() {
    let (_directory, database) = new();
    let text = "x".repeat(1200);
    append(&database, (0..18_000).map(|it| put(it % 3, it, it, &text)));
    purge(&database);
    let query = Query::of(collection(1));
    let (full, page) = (database.bytes().expect("a size"), database.query(&query));
    append(&database, [Change::EraseAll(collection(0))]);
    while database.purge().expect("purged") || database.compact(true).expect("packed") {}
    let packed = database.bytes().expect("a size");
    assert!(packed < full / 100 * 85, "{packed} of {full}");
    assert_eq!(database.query(&query), page);
    assert_eq!(count(&database, 2), Some(6000));
}

#[test]
fn updates_of_an_item_take_no_space_and_force_no_checkpoint() {
    let (_directory, database) = new();
    let update = |_| {
        let erasure = Change::erase(collection(1), RowId { time: 0, tag: 7 });
        append(&database, [erasure, put(1, 0, 7, "marker")]);
    };
    let pages = || {
        let writer = database.writer.lock();
        (writer.connection).pragma_query_value(None, "page_count", |it| it.get::<_, u32>(0))
    };
    let wal = || fs::metadata(database.wal()).expect("a WAL").len();
    suite::index(&database);
    update(0);
    purge(&database);
    let before = pages();
    (0..500).for_each(update);
    purge(&database);
    assert!(pages() == before && wal() > 0);
    append(
        &database,
        [Change::erase(collection(1), RowId { time: 0, tag: 7 })],
    );
    purge(&database);
    assert_eq!(wal(), 0);
}

#[test]
fn a_member_that_is_behind_does_not_bring_back_a_replaced_message() {
    let ((_one, database), (_other, behind)) = (new(), new());
    let id = RowId { time: 1, tag: 1 };
    append(&behind, [put(0, 1, 1, "secret")]);
    append(
        &database,
        [put(0, 1, 1, "secret"), suite::replace(0, id, "gone")],
    );

    let before = database.read(0, 2);
    database
        .replace(&behind.read(0, 1).expect("read"))
        .expect("done");
    assert_eq!(database.read(0, 2), before);
}
