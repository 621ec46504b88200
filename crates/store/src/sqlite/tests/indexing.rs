//! The index of archives: its migration, its cost, and what erasure leaves of it.

use std::collections::HashSet;

use super::*;
use crate::suite::archives;

/// The steps of SQLite's virtual machine for a query that returns only the oldest row.
fn steps_to_the_oldest_row(database: &Sqlite, query: &Query) -> u64 {
    let (steps, mut writer) = (Arc::new(AtomicU64::new(0)), database.writer.lock());
    let counter = Arc::clone(&steps);
    let count = move || counter.fetch_add(1, Ordering::Relaxed) == u64::MAX;
    (writer.connection.progress_handler(1, Some(count))).expect("set");
    let mut selection = crate::Selection::new(query);
    assert!(reading::select(&writer.connection, &mut selection).is_ok());
    (writer.connection.progress_handler(0, None::<fn() -> bool>)).expect("set");
    let times: Vec<u64> = selection.rows.iter().map(|it| it.id.time).collect();
    assert_eq!(times, [0], "{query:?}");
    steps.load(Ordering::Relaxed)
}

#[test]
fn an_interrupted_migration_continues_and_makes_old_rows_cheap_to_find() {
    let (directory, mut database) = released();
    archives::fill(&database);
    let queries = archives::queries_for_the_oldest_row();
    assert_eq!(version(&database.writer.lock().connection), Ok(1));
    let mut steps = 0;
    while database.index().expect("indexed") {
        drop(database);
        database = Sqlite::open(directory.path(), "one").expect("opened");
        steps_to_the_oldest_row(&database, &queries[steps % queries.len()]);
        steps += 1;
    }
    assert_eq!(steps, 17);
    for query in &queries {
        let steps = steps_to_the_oldest_row(&database, query);
        assert!(steps < archives::ROWS, "{steps}: {query:?}");
    }
    assert_eq!(version(&database.writer.lock().connection), Ok(2));

    // New rows are indexed too, and the next upgrade keeps the documents.
    database.upgrade().expect("upgraded");
    append(
        &database,
        (archives::ROWS..archives::ROWS + 2000).map(|it| put(0, it, it, "text")),
    );
    suite::index(&database);
    assert!(steps_to_the_oldest_row(&database, &queries[0]) < archives::ROWS);
}

#[test]
fn summaries_make_old_rows_cheap_to_find_and_are_erased_with_them() -> Result<(), Error> {
    let (directory, database) = new();
    archives::fill(&database);
    suite::index(&database);
    for query in archives::queries_for_the_oldest_row() {
        let steps = steps_to_the_oldest_row(&database, &query);
        assert!(steps < archives::ROWS / 2, "{steps}: {query:?}");
    }

    let sql = "SELECT substr(grams, 1, 64) FROM summaries WHERE id = 1";
    let sample: Vec<u8> = (database.writer.lock().connection).query_row(sql, [], |it| it.get(0))?;
    let remains = || {
        purge(&database);
        let file = fs::read(directory.path().join(Sqlite::FILE));
        file.map(|it| it.windows(sample.len()).any(|it| it == sample))
    };
    assert!(remains()?);
    append(&database, [suite::replace(0, RowId::default(), "gone")]);
    suite::index(&database);
    assert!(!remains()?);
    Ok(())
}

#[test]
fn a_search_of_a_large_archive_has_a_bounded_number_of_summaries_to_read() -> Result<(), Error> {
    use crate::sqlite::indexing::MAX_SUMMARIES;

    let (_directory, database) = new();
    let blocks = MAX_SUMMARIES as u64 + 5;
    let row = |it| put(0, it, it, if it % 100 == 7 { "needle" } else { "" });
    let first_in_runs = 100 * blocks - 250;
    // The second batch exceeds the limit, and the third begins beyond it.
    for part in [0..51_100, 51_100..51_300, 51_300..first_in_runs] {
        database.write_and_index(&suite::batch(part.start, part.map(row)))?;
        suite::index(&database);
    }
    for start in (first_in_runs..100 * blocks).step_by(10) {
        append(&database, (start..start + 10).map(row));
    }
    suite::index(&database);

    let sql = "SELECT count(keys), count(*) - count(keys) FROM blocks";
    let kinds = (database.writer.lock().connection).query_row(sql, [], |it| it.try_into());
    assert_eq!(kinds, Ok((MAX_SUMMARIES as u32, 5)));

    let query = Query {
        words: vec!["needle".to_owned()],
        limit: 0,
        ..Query::of(collection(0))
    };
    assert_eq!(database.query(&query)?.map(|it| it.count), Ok(Some(blocks)));
    damage::check_indexes(&database)
}

/// The index has hashes and no text, so the test looks for the bytes that the index had.
#[test]
fn purged_rows_leave_nothing_in_the_index() {
    let erasures = [
        vec![Change::EraseAll(collection(0))],
        vec![Change::Expire(Content::Messages, 300)],
        (0..300)
            .map(|it| Change::erase(collection(0), RowId { time: it, tag: it }))
            .collect(),
    ];
    for erasure in erasures {
        let (directory, database) = released();
        let mut random = fastrand::Rng::with_seed(1);
        let mut row = |of, time| {
            let text: String = std::iter::repeat_with(|| random.lowercase())
                .take(12)
                .collect();
            put(of, time, time, &format!("word{of}! {text}"))
        };
        append(&database, (0..300).map(|it| row(0, it)));
        suite::index(&database);
        let pages: Vec<Vec<u8>> = {
            let writer = database.writer.lock();
            let sql = "SELECT block FROM terms_data WHERE length(block) > 1000";
            let mut statement = writer.connection.prepare(sql).expect("prepared");
            let pages = statement.query_map([], |it| it.get(0)).expect("read");
            pages.collect::<Result<_, _>>().expect("read")
        };
        let samples: HashSet<&[u8]> = pages
            .iter()
            .flat_map(|it| it[..480].chunks(24))
            // The other archive has the same regular pattern of peers.
            .filter(|it| it.iter().collect::<HashSet<_>>().len() > 8)
            .collect();
        let remains = || -> usize {
            let files = fs::read_dir(&directory).expect("listed");
            let bytes = files.map(|it| fs::read(it.expect("listed").path()).expect("read"));
            bytes
                .map(|it| it.windows(24).filter(|it| samples.contains(it)).count())
                .sum()
        };
        // Further segments make FTS5 merge them.
        for time in (300..600).step_by(100) {
            append(&database, (time..time + 100).map(|it| row(3, it)));
            suite::index(&database);
        }
        assert!(samples.len() > 50 && remains() >= samples.len());
        if erasure.len() == 1 {
            database.upgrade().expect("upgraded");
        }
        append(&database, erasure);
        purge(&database);
        assert_eq!(
            (remains(), all_bytes(&directory).contains("word0!")),
            (0, false)
        );
        let left =
            "SELECT count(*) FILTER (WHERE term LIKE '0z%'), count(DISTINCT doc) FROM postings";
        let left = database
            .writer
            .lock()
            .connection
            .query_row(left, [], |it| it.try_into());
        assert_eq!(left, Ok((0, 3)));
    }
}

#[test]
fn a_full_disk_or_a_damaged_row_only_postpones_indexing() {
    let (_directory, database) = new();
    append(
        &database,
        (0..300).map(|it| put(0, it, it, &format!("needle{it}."))),
    );
    let sound = database.read(150, 151).expect("read");
    let run = |sql| {
        database
            .writer
            .lock()
            .connection
            .execute_batch(sql)
            .expect("done")
    };
    let query = Query {
        words: vec!["needle150.".to_owned()],
        ..Query::of(collection(0))
    };
    let found = || {
        database
            .query(&query)
            .map(|it| it.map(|page| page.rows.len()))
    };
    run("PRAGMA max_page_count = 1");
    assert!(matches!(database.index(), Err(Error::Full(_))));
    assert_eq!(found(), Ok(Ok(1)));
    run("PRAGMA max_page_count = 100000; UPDATE rows SET data = x'00' WHERE number = 151");
    suite::index(&database);
    assert_eq!(found(), Err(Error::Row(151)));
    database.replace(&sound).expect("replaced");
    suite::index(&database);
    assert_eq!(found(), Ok(Ok(1)));
    let scanned = "SELECT count(*) - count(document) FROM blocks";
    assert_eq!(
        database
            .writer
            .lock()
            .connection
            .query_row(scanned, [], |it| it.get(0)),
        Ok(0)
    );

    // A full store answers from rows that it could not write, also within a block.
    let unwritten = suite::batch(300, [put(0, 20, 1000, "needle150.")]);
    let page = database
        .query_with(&unwritten, &query)
        .expect("read")
        .expect("a page");
    assert_eq!((page.rows.len(), found()), (2, Ok(Ok(1))));
}
