//! The runs of the index, and the upgrade that adds them.

use fastrand::Rng;
use xmpp_rules::rows::Model;

use super::*;
use crate::sqlite::places::{RUN_BITS, RUNS};

fn number(database: &Sqlite, sql: &str) -> rusqlite::Result<u32> {
    let writer = database.writer.lock();
    writer.connection.query_row(sql, [], |it| it.get(0))
}

#[test]
fn queries_equal_the_model_while_runs_are_added_and_merged() -> Result<(), Error> {
    let (directory, mut database) = new();
    let mut random = Rng::with_seed(1);
    let mut model = Model::default();
    let mut known = vec![(0, RowId::default())];

    for round in 0..4 * RUNS as u64 + 12 {
        let mut changes = Vec::new();
        for _ in 0..60 {
            let (of, old) = known[random.usize(..known.len())];
            let time = if random.u8(..50) == 0 {
                old.time
            } else {
                round
            };
            let tag = random.u64(..);
            match random.u8(..) {
                0..4 => changes.push(Change::erase(collection(of), old)),
                4..8 => changes.push(suite::replace(of, old, "gone")),
                8 => changes.push(Change::Expire(Content::Messages, round / 4)),
                _ => {
                    let of = 3 * random.u64(..8);
                    changes.push(put(of, time, tag, &format!("word{}", tag % 9)));
                    known.push((of, RowId { time, tag }));
                }
            }
        }

        // Unused numbers make each run end after two batches.
        let mut batch = suite::batch(round << (RUN_BITS - 1), changes);
        batch.after = model.cursor;
        batch.records.iter().for_each(|it| model.write(it));
        database.write(&batch)?;
        assert!(number(&database, "SELECT count(*) FROM runs")? as usize <= RUNS + 2);

        match round % 8 {
            0 => database = Sqlite::open(directory.path(), "one")?,
            1 => _ = purge(&database),
            2 => _ = suite::index(&database),
            _ => {}
        }
        for _ in 0..3 {
            let (of, id) = known[random.usize(..known.len())];
            let mut query = Query::of(collection(of));
            query.backwards = random.bool();
            query.limit = [0, 7, 250][random.usize(..3)];
            match random.u8(..5) {
                0 => query.after.push(id),
                1 => query.before.push(id),
                2 => query.words.push("rd3".to_owned()),
                3 => query.peer = Some("a@x".to_owned()),
                _ => {}
            }
            assert!(
                database.query(&query)? == model.query(&query),
                "{round}: {query:?}"
            );
        }
    }

    assert_eq!(database.collections()?.len(), 8);
    let unplaced =
        "SELECT count(*) - (SELECT count(*) FROM places) - (SELECT count(*) FROM recent) FROM rows";
    assert_eq!(number(&database, unplaced)?, 0);
    damage::check_indexes(&database)
}

#[test]
fn the_upgrade_copies_nothing_survives_a_full_disk_and_reaches_open_readers() -> Result<(), Error> {
    let (_directory, database) = released();
    suite::index(&database);
    append(&database, (0..5000).map(|it| put(0, it, it, "text")));
    purge(&database);
    let run = |sql| database.writer.lock().connection.execute_batch(sql);

    run("PRAGMA max_page_count = 1")?;
    assert!(matches!(database.upgrade(), Err(Error::Full(_))));
    assert_eq!(number(&database, "PRAGMA user_version")?, 2);
    assert_eq!(count(&database, 0), Some(5000));

    run("PRAGMA max_page_count = 100000")?;
    database.upgrade()?;
    assert!(fs::metadata(database.wal())?.len() < 64 << 10);

    append(&database, (5000..5100).map(|it| put(0, it, it, "text")));
    let erasure = Change::erase(collection(0), RowId::default());
    append(&database, [erasure, put(0, 1, 0, "text")]);
    assert_eq!(count(&database, 0), Some(5100));
    let is_sound = "SELECT integrity_check = 'ok' FROM pragma_integrity_check";
    assert_eq!(number(&database, is_sound)?, 1);
    damage::check_indexes(&database)
}
