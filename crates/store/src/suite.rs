//! What each database must do. The tests of a database call [`run`] with a function that makes an
//! empty one.

pub(crate) mod archives;
mod eras;
mod updates;

use fastrand::Rng;
use xmpp_rules::rows::{
    Change, Collection, Content, Data, Failure, Model, PAGE_BYTES, Query, Record, Row, RowId,
};

use crate::{BATCH_BYTES, Batch, Database, Error};

const CONTENTS: [Content; 3] = [Content::Messages, Content::Items, Content::Files];
const PEERS: [&str; 7] = [
    "a@x",
    "a@x/phone",
    "a@x/phone/2",
    "a@x.y",
    "a@x0",
    "ä%_@x/ü",
    "",
];
/// As a body, it makes its message a tombstone.
pub(crate) const TOMBSTONE: &str = "</body><retracted/><body>";
const WORDS: [&str; 4] = ["apple", "Birne", "ÉCLAIR", "100%"];

/// Runs all tests. Each seed gives two random histories.
pub(crate) fn run(new: &mut dyn FnMut() -> Box<dyn Database>) {
    a_record_is_written_once_and_never_after_a_gap(&*new());
    pages_and_batches_are_bounded_in_bytes(&*new());
    many_rows_are_hidden_at_once_and_purged_in_steps(&*new());
    an_id_of_any_time_names_the_last_visible_row_with_its_tag(&*new());
    collections_are_listed_unless_they_are_erased(&*new());
    updates::events_are_stored_and_expire_apart_from_messages(&*new());
    updates::an_erasure_replaces_the_previous_one_of_its_row(&*new(), &*new());
    updates::a_replaced_row_keeps_its_place_also_in_a_copy(&*new(), &*new());
    eras::times_of_day_select_rows_in_each_era(&*new());
    archives::both_forms_of_sigma_match_in_the_index(&*new());
    for seed in crate::seeds::chosen(0..4) {
        a_database_and_its_copy_equal_the_model(seed, &*new(), &*new());
        archives::indexed_queries_equal_the_model(seed, &*new());
    }
}

fn collections_are_listed_unless_they_are_erased(database: &dyn Database) {
    let rows = [1, 2, 2, 3, 7]
        .into_iter()
        .zip(1..)
        .map(|(of, tag)| put(of, 5, tag, "text"));
    append(database, rows.chain([Change::EraseAll(collection(3))]));
    let mut found = database.collections().expect("listed");
    found.sort_by_key(|it| it.number);
    assert_eq!(found, [1, 2, 7].map(collection));

    let query = Query::of(collection(2));
    assert_eq!(
        database.query_with(&batch(6, []), &query),
        database.query(&query)
    );
    assert_eq!(
        database.query_with(&batch(7, []), &query),
        Err(Error::Gap(6))
    );
}

pub(crate) fn collection(number: u64) -> Collection {
    Collection {
        content: CONTENTS[number as usize % 3],
        number,
    }
}

pub(crate) fn put(of: u64, time: u64, tag: u64, body: &str) -> Change {
    let data = Data::copied(format!("<message><body>{body}</body></message>").as_bytes());
    let peer = PEERS[(tag % 7) as usize].to_owned();
    Change::Put(
        collection(of),
        Row {
            id: RowId { time, tag },
            peer,
            data,
        },
    )
}

pub(crate) fn replace(of: u64, id: RowId, body: &str) -> Change {
    match put(of, id.time, id.tag, body) {
        Change::Put(of, row) => Change::Replace(of, row),
        other => other,
    }
}

pub(crate) fn batch(after: u64, changes: impl IntoIterator<Item = Change>) -> Batch {
    let records: Vec<Record> = (after + 1..)
        .zip(changes)
        .map(|(number, change)| Record { number, change })
        .collect();
    Batch {
        after,
        through: after + records.len() as u64,
        records,
    }
}

pub(crate) fn append(database: &dyn Database, changes: impl IntoIterator<Item = Change>) {
    let batch = batch(database.cursor().expect("a cursor"), changes);
    assert_eq!(database.write(&batch), Ok(batch.through));
}

pub(crate) fn count(database: &dyn Database, of: u64) -> Option<u64> {
    let query = Query {
        limit: 0,
        ..Query::of(collection(of))
    };
    database.query(&query).expect("read").expect("a page").count
}

/// Returns the number of steps.
pub(crate) fn purge(database: &dyn Database) -> usize {
    (0..100_000)
        .position(|_| !database.purge().expect("purged"))
        .expect("an end")
}

/// Returns the number of steps.
pub(crate) fn index(database: &dyn Database) -> usize {
    (0..100_000)
        .position(|_| !database.index().expect("indexed"))
        .expect("an end")
}

fn a_record_is_written_once_and_never_after_a_gap(database: &dyn Database) {
    let rows = |after, through| batch(after, (after..through).map(|it| put(1, 5, it, "text")));
    assert_eq!(database.cursor(), Ok(0));
    assert_eq!(database.write(&rows(0, 3)), Ok(3));
    assert_eq!(database.write(&rows(1, 5)), Ok(5));
    assert_eq!(database.write(&rows(0, 2)), Ok(5));
    assert_eq!(database.write(&rows(6, 8)), Err(Error::Gap(5)));
    let leap = Batch {
        after: 5,
        through: 1 << 50,
        records: Vec::new(),
    };
    assert_eq!(database.write(&leap), Ok(1 << 50));
    assert_eq!(
        (database.sync(), count(database, 1)),
        (Ok(1 << 50), Some(5))
    );
    assert_eq!(database.read(1, 4), Ok(rows(1, 4)));
    assert_eq!(database.read(5, u64::MAX), Ok(leap));
    assert!(database.bytes().expect("a size") > 0);
}

fn pages_and_batches_are_bounded_in_bytes(database: &dyn Database) {
    append(
        database,
        (0..40).map(|it| put(2, 7, it, &"x".repeat(32 << 10))),
    );
    let page = database
        .query(&Query::of(collection(2)))
        .expect("read")
        .expect("a page");
    assert_eq!(
        (page.rows.len(), page.is_complete),
        (PAGE_BYTES >> 15, false)
    );
    let first = database.read(0, u64::MAX).expect("read");
    assert!(
        (1..=BATCH_BYTES >> 15).contains(&first.through),
        "{}",
        first.through
    );
    assert_eq!(first.records.len() as u64, first.through);
}

fn many_rows_are_hidden_at_once_and_purged_in_steps(database: &dyn Database) {
    append(
        database,
        (0..9000).map(|it| put(it % 3 * 3, it, it, "text")),
    );
    append(
        database,
        [
            Change::EraseAll(collection(0)),
            Change::Expire(Content::Messages, 6000),
            put(3, 1, 1 << 40, "imported"),
        ],
    );
    let counts = || [0, 3, 6].map(|it| count(database, it));
    assert_eq!(counts(), [0, 1001, 1000].map(Some));
    let after = Query {
        after: vec![RowId { time: 1, tag: 1 }],
        ..Query::of(collection(3))
    };
    assert_eq!(database.query(&after), Ok(Err(Failure::NotFound)));
    assert!(purge(database) > 1);
    assert_eq!(counts(), [0, 1001, 1000].map(Some));
}

fn an_id_of_any_time_names_the_last_visible_row_with_its_tag(database: &dyn Database) {
    let rows = [
        (0, 10, 1),
        (0, 20, u64::MAX),
        (0, 30, 3),
        (0, 40, 1),
        (0, 50, 5),
        (0, 60, 5),
        (3, 70, 6),
        (0, 80, 8),
    ];
    let erasure = Change::erase(collection(0), RowId { time: 60, tag: 5 });
    append(
        database,
        rows.map(|(of, time, tag)| put(of, time, tag, "text"))
            .into_iter()
            .chain([erasure]),
    );
    let any = |tags: &[u64]| {
        tags.iter()
            .map(|&tag| RowId {
                time: RowId::ANY_TIME,
                tag,
            })
            .collect()
    };
    for (after, before, ids, times) in [
        (&[u64::MAX][..], &[][..], &[][..], Ok(vec![30, 40, 50, 80])),
        (&[1], &[], &[], Ok(vec![50, 80])),
        (&[3], &[5], &[], Ok(vec![40])),
        (&[], &[], &[8, 3], Ok(vec![30, 80])),
        (&[6], &[], &[], Err(Failure::NotFound)),
        (&[], &[], &[3, 9], Err(Failure::NotFound)),
    ] {
        let query = Query {
            after: any(after),
            before: any(before),
            ids: any(ids),
            ..Query::of(collection(0))
        };
        let found = database.query(&query).expect("read");
        assert_eq!(
            found.map(|page| page.rows.iter().map(|it| it.id.time).collect::<Vec<_>>()),
            times,
            "{query:?}"
        );
    }
}

/// The copy reads from a source that changes between its pages.
fn a_database_and_its_copy_equal_the_model(
    seed: u64,
    database: &dyn Database,
    copy: &dyn Database,
) {
    let mut history = History {
        random: Rng::with_seed(seed),
        now: 100,
        known: Vec::new(),
    };
    let mut model = Model::default();
    let follow = |through| {
        let batch = database
            .read(copy.cursor().expect("a cursor"), through)
            .expect("read");
        copy.write(&batch).expect("written")
    };
    for _ in 0..60 {
        let changes: Vec<Change> = (0..history.random.usize(..20))
            .map(|_| history.change())
            .collect();
        let batch = batch(model.cursor, changes);
        batch.records.iter().for_each(|it| model.write(it));
        assert_eq!(database.write(&batch), Ok(model.cursor), "seed {seed}");
        match history.random.u8(..6) {
            0 => drop(database.purge().expect("purged")),
            1 => drop(copy.purge().expect("purged")),
            3 => drop(database.index().expect("indexed")),
            2 => drop(follow(history.random.u64(..=model.cursor))),
            _ => {}
        }
        for query in (0..12).map(|_| history.query()) {
            assert_eq!(
                database.query(&query),
                Ok(model.query(&query)),
                "seed {seed}: {query:?}"
            );
        }
    }
    while follow(u64::MAX) < model.cursor {}
    for is_purged in [false, true] {
        for query in (0..6)
            .map(|it| Query::of(collection(it)))
            .chain((0..50).map(|_| history.query()))
        {
            for it in [database, copy] {
                assert_eq!(
                    it.query(&query),
                    Ok(model.query(&query)),
                    "seed {seed}, {is_purged}: {query:?}"
                );
            }
        }
        purge(database);
        purge(copy);
    }
    assert_eq!(needed(database), needed(copy), "seed {seed}");
}

/// All records, without the erasures of rows that a later one repeats. Whether a database still has
/// those depends on when its schema was upgraded.
fn needed(database: &dyn Database) -> Batch {
    let mut batch = database.read(0, u64::MAX).expect("read");
    let all = batch.records.clone();
    batch.records.retain(|it| {
        let is_repeated = |by: &Record| by.number > it.number && by.change == it.change;
        !(matches!(it.change, Change::Erase(..)) && all.iter().any(is_repeated))
    });
    batch
}

struct History {
    random: Rng,
    now: u64,
    /// All rows that there were.
    known: Vec<(u64, RowId)>,
}

impl History {
    fn id(&mut self, of: u64) -> RowId {
        let known: Vec<RowId> = self
            .known
            .iter()
            .rev()
            .filter(|it| it.0 == of)
            .take(15)
            .map(|it| it.1)
            .collect();
        self.random.choice(known).unwrap_or_default()
    }

    fn change(&mut self) -> Change {
        let of = self.random.u64(..6);
        self.now += u64::from(self.random.u8(..8) == 0);
        match self.random.u8(..100) {
            0 => Change::EraseAll(collection(of)),
            1..=2 => Change::Expire(collection(of).content, self.random.u64(90..=self.now)),
            3..=7 => Change::erase(collection(of), self.id(of)),
            8..=10 => Change::Erase(collection(of), self.id(of), self.random.u64(..)),
            90.. => replace(of, self.id(of), WORDS[self.random.usize(..4)]),
            kind => {
                // An import adds rows with old times.
                let time = if kind < 20 {
                    self.random.u64(..=self.now)
                } else {
                    self.now
                };
                let tag = self.random.u64(..);
                self.known.push((of, RowId { time, tag }));
                put(
                    of,
                    time,
                    tag,
                    &[(); 2].map(|()| WORDS[self.random.usize(..4)]).join(" "),
                )
            }
        }
    }

    fn query(&mut self) -> Query {
        let of = self.random.u64(..6);
        let mut query = Query::of(collection(of));
        for (ids, max) in [
            (&mut query.after, 2),
            (&mut query.before, 2),
            (&mut query.ids, 4),
        ] {
            if self.random.u8(..4) == 0 {
                ids.extend((0..self.random.u8(1..=max)).map(|_| self.id(of)));
            }
        }
        if self.random.u8(..4) == 0 {
            query.times = self.random.u64(90..=self.now)..=self.random.u64(100..=self.now + 20);
        }
        if self.random.u8(..3) == 0 {
            query.peer = self
                .random
                .choice([&PEERS[..], &["ä%_@x"]].concat())
                .map(str::to_owned);
        }
        if self.random.u8(..4) == 0 {
            query
                .words
                .push(WORDS[self.random.usize(..4)].to_lowercase());
        }
        query.backwards = self.random.bool();
        query.limit = [0, 1, 3, 10, 1000][self.random.usize(..5)];
        query
    }
}
