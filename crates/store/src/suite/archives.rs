//! Archives that are large enough to be indexed.

use fastrand::Rng;
use xmpp_rules::rows::{Change, Content, Data, Model, Query, Row, RowId};

use super::{PEERS, append, batch, collection, index, purge, put};
use crate::Database;

const WORDS: [&str; 16] = [
    "Mietvertrag",
    "ÉCLAIR",
    "100%",
    "Q3",
    "ΟΔΟΣ",
    "İstanbul",
    "Договор",
    "明天下午开会",
    "東京の会議室",
    "회의실에서",
    "ประชุมพรุ่งนี้",
    "والاجتماع",
    "ok🎉👍",
    "https://x.test/a_b?c='1'",
    "\"OR\"*:\\",
    "a",
];

/// Rows are added, imported, replaced and erased while the migration and the index advance by
/// single steps.
pub(super) fn indexed_queries_equal_the_model(seed: u64, database: &dyn Database) {
    let (mut random, mut model) = (Rng::with_seed(seed), Model::default());
    let (mut now, mut known) = (1000, vec![RowId::default()]);
    for round in 0..12 {
        let mut changes = Vec::new();
        for _ in 0..if round == 0 {
            1100
        } else {
            random.usize(..120)
        } {
            now += random.u64(..2);
            let old = known[random.usize(..known.len())];
            let mut id = RowId {
                time: now,
                tag: random.u64(..),
            };
            match if round == 0 {
                u8::MAX
            } else {
                random.u8(..200)
            } {
                0 => changes.push(Change::erase(collection(0), old)),
                1 => {
                    changes.push(Change::erase(collection(0), old));
                    id = old;
                }
                2 => id.time = old.time,
                3 => changes.push(Change::Expire(Content::Messages, 1000 + 15 * round)),
                4 => changes.push(super::replace(0, old, WORDS[0])),
                _ => {}
            }
            let body = [(); 2].map(|()| WORDS[random.usize(..WORDS.len())]);
            let of = if id != old && random.u8(..5) == 0 {
                3
            } else {
                0
            };
            changes.push(put(of, id.time, id.tag, &body.join(" ")));
            known.push(id);
        }
        changes.extend((round == 9).then(|| Change::EraseAll(collection(3))));
        let batch = batch(model.cursor, changes);
        batch.records.iter().for_each(|it| model.write(it));
        database.write_and_index(&batch).expect("written");
        if round == 3 && seed % 2 == 1 {
            database.upgrade().expect("upgraded");
        }
        match round % 4 {
            0 => drop(database.index().expect("indexed")),
            1 => drop(database.purge().expect("purged")),
            2 => drop((purge(database), index(database))),
            _ => {}
        }
        for query in (0..10).map(|_| query(&mut random, &known)) {
            let found = database.query(&query);
            assert!(
                found == Ok(model.query(&query)),
                "seed {seed}, round {round}: {query:?}: {:?}",
                found.err()
            );
        }
    }
}

fn query(random: &mut Rng, known: &[RowId]) -> Query {
    let mut query = Query::of(collection(if random.u8(..6) == 0 { 3 } else { 0 }));
    for _ in 0..[0, 1, 1, 2][random.usize(..4)] {
        let word: Vec<char> = WORDS[random.usize(..WORDS.len())].chars().collect();
        let start = random.usize(..word.len());
        let part: String = word[start..random.usize(start + 1..=word.len())]
            .iter()
            .collect();
        query.words.push(if random.bool() {
            part.to_uppercase()
        } else {
            part
        });
    }
    if query.words.is_empty() || random.u8(..4) == 0 {
        query.peer = random.choice(PEERS).map(str::to_owned);
    }
    for ids in [&mut query.after, &mut query.before] {
        let id = known[random.usize(..known.len())];
        let time = if random.bool() {
            RowId::ANY_TIME
        } else {
            id.time
        };
        ids.extend((random.u8(..5) == 0).then_some(RowId { time, ..id }));
    }
    if random.u8(..5) == 0 {
        query.times = random.u64(1000..1400)..=random.u64(1300..2000);
    }
    query.backwards = random.bool();
    query.limit = [0, 7, 250][random.usize(..3)];
    query
}

/// The rows of the archive that [`fill`] writes, which are more than one shard.
pub(crate) const ROWS: u64 = 7000;

/// Gives collection 0 an archive that begins with the only message of one peer.
/// Collection 3 has that peer and that text in each row.
pub(crate) fn fill(database: &dyn Database) {
    let mut random = Rng::with_seed(1);
    let rare = |of, time| {
        let data = Data::copied("<message><body>the Zeppelin 合同</body></message>".as_bytes());
        let (id, peer) = (RowId { time, tag: time }, "old@x/desk".to_owned());
        Change::Put(collection(of), Row { id, peer, data })
    };
    append(database, [rare(0, 0)]);
    append(
        database,
        (1..ROWS).flat_map(|time| {
            let body = [(); 2].map(|()| WORDS[random.usize(..WORDS.len())]);
            [put(0, time, time, &body.join(" ")), rare(3, time)]
        }),
    );
}

/// Queries that each return only the oldest row of that archive.
pub(crate) fn queries_for_the_oldest_row() -> Vec<Query> {
    let all = Query {
        backwards: true,
        ..Query::of(collection(0))
    };
    let id = |time, tag| vec![RowId { time, tag }];
    let mut queries = vec![all; 8];
    queries[0].peer = Some("old@x".to_owned());
    queries[1].peer = Some("old@x/desk".to_owned());
    queries[2].words = vec!["eppeli".to_owned()];
    queries[3].words = vec!["合".to_owned()];
    queries[4].before = id(RowId::ANY_TIME, 1);
    queries[5].ids = id(RowId::ANY_TIME, 0);
    queries[6].ids = id(0, 0);
    queries[7].times = 0..=0;
    queries
}

pub(super) fn both_forms_of_sigma_match_in_the_index(database: &dyn Database) {
    let bodies = ["ΟΔΟΣΤΡΩΜΑ", "οδος", "ΟΔΟΙ"];
    append(
        database,
        (0..120).map(|it| put(0, it, it, bodies[it as usize % 3])),
    );
    index(database);

    for word in ["ΟΔΟΣ", "οδοσ"] {
        let query = Query {
            words: vec![word.to_owned()],
            ..Query::of(collection(0))
        };
        let page = database.query(&query).expect("read").expect("a page");
        assert_eq!(page.rows.len(), 80, "{word}");
    }
}
