//! Blocks that are made while their rows are written.

use fastrand::Rng;
use xmpp_rules::rows::Model;

use super::*;

fn write(database: &Sqlite, times: std::ops::Range<u64>) -> Result<u64, Error> {
    let rows = times.map(|it| put(0, it, it, "text"));
    database.write_and_index(&suite::batch(database.cursor()?, rows))
}

/// The rows of each summary.
fn sizes(database: &Sqlite) -> rusqlite::Result<Vec<u32>> {
    let writer = database.writer.lock();
    let sql = "SELECT length(entries) / 32 FROM summaries ORDER BY id";
    let mut statement = writer.connection.prepare(sql)?;
    statement.query_map([], |it| it.get(0))?.collect()
}

#[test]
fn a_burst_leaves_nothing_to_index_unless_an_earlier_row_is_damaged() -> Result<(), Error> {
    let (_directory, database) = new();
    for times in [0..60, 60..120, 120..419, 419..430] {
        write(&database, times)?;
    }
    assert_eq!(sizes(&database)?, [120, 100, 199]);
    damage::check_indexes(&database)?;

    let sql = "UPDATE rows SET data = x'00' WHERE time = 425";
    database.writer.lock().connection.execute_batch(sql)?;
    assert_eq!(write(&database, 430..600), Ok(600));
    assert_eq!(sizes(&database)?.len(), 3);

    let (_directory, database) = new();
    write(&database, 0..10)?;
    let sql = "DELETE FROM rows WHERE time = 5";
    database.writer.lock().connection.execute_batch(sql)?;
    assert_eq!(write(&database, 10..200), Ok(200));
    assert!(matches!(database.index(), Err(Error::Damaged(_))));
    Ok(())
}

#[test]
fn a_burst_keeps_the_schema_of_earlier_releases() -> Result<(), Error> {
    let (_directory, database) = released();
    for expected in [1, 2] {
        write(&database, 0..200)?;
        assert_eq!(version(&database.writer.lock().connection), Ok(expected));
        suite::index(&database);
    }
    Ok(())
}

#[test]
fn searches_equal_the_model_after_bursts_with_erasures_and_old_or_large_rows() -> Result<(), Error>
{
    let (_directory, database) = new();
    let mut random = Rng::with_seed(1);
    let mut model = Model::default();
    let mut now = 200;

    for round in 0..32 {
        let mut changes = Vec::new();
        for _ in 0..random.usize(10..150) {
            now += 1;
            let body = format!("word{}", random.u8(..9));
            changes.extend([0, 3].map(|of| put(of, now, now, &body)));
        }

        let time = now - random.u64(..120);
        let id = RowId { time, tag: time };
        match round % 8 {
            1 => changes.push(Change::erase(collection(0), id)),
            2 => changes.push(suite::replace(3, id, "word3")),
            3 | 4 => changes.push(put(0, time, round, "word3")),
            5 => changes.push(Change::Expire(Content::Messages, now - 200)),
            6 => changes.push(put(3, now - 5, round, &" ".repeat(256 << 10))),
            _ => {}
        }

        let batch = suite::batch(model.cursor, changes);
        batch.records.iter().for_each(|it| model.write(it));
        database.write_and_index(&batch)?;
        damage::check_indexes(&database)?;

        for of in [0, 3] {
            let query = Query {
                words: vec!["rd3".to_owned()],
                peer: random.bool().then(|| "a@x".to_owned()),
                backwards: random.bool(),
                ..Query::of(collection(of))
            };
            assert!(database.query(&query)? == model.query(&query), "{round}");
        }

        if round % 3 == 0 {
            purge(&database);
        }
        suite::index(&database);
    }
    Ok(())
}
