//! Damages real files.

use fastrand::Rng;

use super::*;
use crate::{Merged, seeds};

/// Messages, items and parts of files, with each kind of erasure.
fn history(random: &mut Rng, length: u64) -> Vec<Change> {
    let id = |it| RowId { time: it, tag: it };
    let mut changes = Vec::new();
    for at in 1..=length {
        let earlier = id(random.u64(..at));
        match random.u8(..100) {
            0..2 => changes.push(Change::erase(collection(0), earlier)),
            2..5 => changes.push(suite::replace(0, earlier, suite::TOMBSTONE)),
            5..7 => changes.push(Change::Expire(Content::Messages, at / 8)),
            7..9 => changes.push(Change::EraseAll(collection(3))),
            9 => changes.push(put(2, at, at, &"part".repeat(1500))),
            10..20 => changes.push(put(3, at, at, "room")),
            20..30 => changes.extend([
                Change::erase(collection(1), id(at % 5)),
                put(1, at % 5, at % 5, "marker"),
            ]),
            _ => changes.push(put(0, at, at, &format!("word{}", at % 20))),
        }
    }
    changes
}

/// All that users can see of that history.
fn answers(database: &Sqlite) -> Vec<Result<Answer, Error>> {
    let pages = (0..8).map(|it| Query {
        backwards: it >= 4,
        ..Query::of(collection(it % 4))
    });
    let searches = (0..20).map(|it| Query {
        words: vec![format!("word{it}")],
        peer: (it % 4 == 0).then(|| "a@x".to_owned()),
        ..Query::of(collection(0))
    });
    pages
        .chain(searches)
        .map(|it| database.query(&it))
        .collect()
}

/// Fails if the first database has damaged records, or lacks some that the other has.
fn compare(database: &Sqlite, other: &Sqlite) -> Result<(), Error> {
    let own = Excerpt::unverified(database.read(0, u64::MAX)?);
    let other = Excerpt::unverified(other.read(0, u64::MAX)?);
    let merged = Merged::of(&[own.clone(), other.clone(), other]).expect("excerpts");

    let mut lacking = merged.batch.records;
    lacking.retain(|it| !own.has(it));
    if database.obsolete(&lacking)?.len() < lacking.len() {
        return Err(Error::Damaged(format!("it lacks some of {lacking:?}")));
    }
    Ok(())
}

pub(super) fn check_indexes(database: &Sqlite) -> Result<(), Error> {
    let mut check = IndexCheck::default();
    while let Some(next) = database.check(check)? {
        check = next;
    }
    Ok(())
}

/// The bytes of a file with documents, summaries, a run and pending erasures.
fn file() -> Vec<u8> {
    let (directory, database) = released();
    suite::index(&database);
    append(&database, history(&mut Rng::with_seed(1), 400));
    suite::index(&database);

    database.upgrade().expect("upgraded");
    for start in (410..560).step_by(10) {
        let word = |it| put(0, it, it, &format!("word{}", it % 20));
        append(&database, (start..start + 10).map(word));
    }
    suite::index(&database);
    drop(database);
    fs::read(directory.path().join(Sqlite::FILE)).expect("read")
}

fn open(bytes: &[u8]) -> Result<(TempDir, Sqlite), Error> {
    let directory = tempdir()?;
    fs::write(directory.path().join(Sqlite::FILE), bytes)?;
    let database = Sqlite::open(directory.path(), "one")?;
    Ok((directory, database))
}

fn rebuilt(sources: &[&Sqlite]) -> (TempDir, Sqlite) {
    let excerpts = sources
        .iter()
        .filter_map(|it| Some(it.inspect(0, u64::MAX).ok()?.0));
    let merged = Merged::of(&excerpts.collect::<Vec<_>>()).expect("excerpts");
    let (directory, successor) = new();
    successor.write(&merged.batch).expect("written");
    (directory, successor)
}

#[test]
fn random_damage_is_detected_or_has_no_effect_and_never_reaches_a_copy() -> Result<(), Error> {
    let original = file();
    let (_directory, intact) = open(&original)?;
    let expected = answers(&intact);
    let records = intact.read(0, u64::MAX);

    // Seed 626 raises the number of rows in a page, so SQLite returns garbage and then fails.
    for seed in seeds::chosen(0..100).chain([626]) {
        let mut random = Rng::with_seed(seed);
        let mut bytes = original.clone();
        let page = random.choice(bytes.chunks_mut(PAGE)).expect("pages");
        // Most bytes of a small file are unused.
        let used: Vec<usize> = (0..PAGE).filter(|it| *it < 12 || page[*it] != 0).collect();
        match seed % 8 {
            0 => page.fill(0),
            1 | 2 => page[random.usize(..12)] ^= 1 << random.u8(..8),
            _ => page[used[random.usize(..used.len())]] ^= 1 << random.u8(..8),
        }
        // The node compares the cursor with its journal.
        let opened = open(&bytes)
            .ok()
            .filter(|it| it.1.cursor() == intact.cursor());
        let Some((_directory, database)) = opened else {
            continue;
        };

        match compare(&database, &intact).and_then(|()| check_indexes(&database)) {
            Ok(()) => {
                assert!(answers(&database) == expected, "seed {seed}");
                assert!(database.read(0, u64::MAX) == records, "seed {seed}");
            }
            Err(Error::Damaged(_) | Error::Row(_)) => {
                let (_directory, copy) = rebuilt(&[&database, &intact]);
                assert!(answers(&copy) == expected, "the copy, seed {seed}");
            }
            Err(error) => panic!("seed {seed}: {error}"),
        }
    }
    Ok(())
}

#[test]
fn databases_that_write_purge_and_lag_show_no_damage() {
    for seed in seeds::chosen(0..2) {
        let mut random = Rng::with_seed(seed);
        let all = history(&mut random, 600);
        let databases = [released(), new()];
        let mut checks = [IndexCheck::default(), IndexCheck::default()];
        for _ in 0..60 {
            let at = random.usize(..2);
            let database = &databases[at].1;
            let rest = all
                .iter()
                .skip(database.cursor().expect("a cursor") as usize);
            append(database, rest.take(random.usize(..60)).cloned());
            let step = if random.bool() {
                Sqlite::purge
            } else {
                Sqlite::index
            };
            step(database).expect("done");

            assert_eq!(
                compare(database, &databases[1 - at].1),
                Ok(()),
                "seed {seed}"
            );
            let next = database.check(checks[at].clone()).expect("no damage");
            checks[at] = next.unwrap_or_default();
        }
    }
}

#[test]
fn one_file_knows_the_rows_that_it_has_lost_and_provides_the_others() -> Result<(), Error> {
    let (directory, database) = new();
    append(
        &database,
        (1..=300).map(|it| put(0, it, it, &format!("word{it}."))),
    );
    append(
        &database,
        [Change::erase(collection(0), RowId { time: 7, tag: 7 })],
    );
    drop(database);
    let original = fs::read(directory.path().join(Sqlite::FILE))?;

    for is_zeroed in [false, true] {
        let mut bytes = original.clone();
        let at = bytes
            .windows(8)
            .position(|it| it == b"word150.")
            .expect("the text");
        let page = &mut bytes[at / PAGE * PAGE..][..PAGE];
        // The fifth byte of a leaf counts its rows.
        let missing = if is_zeroed { page[4].into() } else { 8 };
        page[4] -= 8;
        if is_zeroed {
            page.fill(0);
        }

        let (_directory, database) = open(&bytes)?;
        let batch = database.inspect(0, u64::MAX)?.0.batch;
        let mut holes = Holes::default();
        holes.add(&batch);
        let lost = database.lost(&holes, IndexPosition::default())?;
        assert_eq!(
            (batch.records.len(), lost.rows.len()),
            (300 - missing, missing)
        );
        assert!(matches!(check_indexes(&database), Err(Error::Damaged(_))));
        assert!(matches!(
            database.query(&Query::of(collection(0))),
            Err(Error::Damaged(_))
        ));
    }
    Ok(())
}

#[test]
fn one_file_notices_changed_erasures_and_blocks() -> Result<(), Error> {
    let original = file();
    for sql in [
        "UPDATE erasures SET time = time + 128 WHERE kind = 2",
        "UPDATE erasures SET collection = 0 WHERE kind = 1",
        "DELETE FROM pending_collections",
        "DELETE FROM pending_times",
        "UPDATE pending_collections SET number = number / 2",
        "UPDATE pending_times SET time = time - 1",
        "UPDATE blocks SET document = 3 - document WHERE shard = 0",
        "UPDATE blocks SET keys = substr(keys, 3)",
        "UPDATE summaries SET grams = substr(grams, 3)",
        "UPDATE summaries SET entries = substr(entries, 33)",
        "DELETE FROM summaries",
        "DELETE FROM runs",
        "DELETE FROM recent WHERE time = 559",
        "DELETE FROM rows WHERE time = 559",
        "INSERT INTO terms_idx VALUES (1, CAST('00z0h' AS BLOB), 4)",
        "UPDATE store SET cursor = cursor - 8",
    ] {
        let (_directory, database) = open(&original)?;
        database.writer.lock().connection.execute_batch(sql)?;
        let found = database
            .read(0, u64::MAX)
            .and_then(|_| check_indexes(&database));
        assert!(matches!(found, Err(Error::Damaged(_))), "{sql}");
    }
    Ok(())
}

#[test]
fn an_erasure_does_not_pass_over_a_row_that_differs_from_its_entry() -> Result<(), Error> {
    let (_directory, database) = new();
    let changes = [put(0, 1, 1, "secret"), Change::EraseAll(collection(0))];
    append(&database, changes);

    let sql = "UPDATE rows SET time = 3";
    database.writer.lock().connection.execute_batch(sql)?;
    assert!(matches!(database.purge(), Err(Error::Damaged(_))));
    Ok(())
}

const PAGE: usize = 4096;
