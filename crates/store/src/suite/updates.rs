//! Rows that are replaced, or erased and added again with the same id.

use xmpp_rules::rows::{Change, Collection, Content, Data, Query, Row, RowId};

use super::{append, collection, index, put, replace};
use crate::Database;

pub(super) fn an_erasure_replaces_the_previous_one_of_its_row(
    database: &dyn Database,
    copy: &dyn Database,
) {
    let erasure = |tag| Change::erase(collection(1), RowId { time: 0, tag });
    let update = |tag, value: u32| [erasure(tag), put(1, 0, tag, &value.to_string())];
    let follow = || {
        let batch = database.read(copy.cursor().expect("a cursor"), u64::MAX);
        copy.write(&batch.expect("read")).expect("written");
    };
    append(database, [put(1, 0, 7, "first")]);
    follow();
    index(database);
    index(copy);
    for round in 0..6 {
        append(database, update(7, round));
        append(
            database,
            [8, 7, 8].into_iter().flat_map(|tag| update(tag, round)),
        );
        if round % 3 == 1 {
            follow();
        }
    }
    append(database, [erasure(8)]);
    follow();
    let query = Query::of(collection(1));
    for it in [database, copy] {
        let records = it.read(0, u64::MAX).expect("read").records;
        let changes: Vec<Change> = records.into_iter().map(|it| it.change).collect();
        assert_eq!(changes, [&update(7, 5)[..], &[erasure(8)]].concat());
        let page = it.query(&query).expect("read").expect("a page");
        assert_eq!(page.rows.len(), 1);
    }
}

pub(super) fn a_replaced_row_keeps_its_place_also_in_a_copy(
    database: &dyn Database,
    copy: &dyn Database,
) {
    let id = |tag| RowId { time: 5, tag };
    for it in [database, copy] {
        append(it, (0..120).map(|tag| put(0, 5, tag, "text")));
        index(it);
    }

    append(database, [3, 999].map(|tag| replace(0, id(tag), "gone")));
    let batch = database.read(120, u64::MAX).expect("read");
    assert_eq!(copy.write(&batch), Ok(122));

    for it in [database, copy] {
        let tags = |after, word: &str| {
            let query = Query {
                after,
                words: vec![word.to_owned()],
                ..Query::of(collection(0))
            };
            let page = it.query(&query).expect("read").expect("a page");
            Vec::from_iter(page.rows.iter().map(|row| row.id.tag))
        };
        assert_eq!(tags(vec![], "gone"), [3]);
        for after in [2, 3] {
            assert_eq!(tags(vec![id(after)], "text"), Vec::from_iter(4..120));
        }
    }
}

pub(super) fn events_are_stored_and_expire_apart_from_messages(database: &dyn Database) {
    let events = Collection {
        content: Content::Events,
        number: 4,
    };
    let row = |time| Row {
        id: RowId {
            time,
            tag: u64::MAX - 9 + time,
        },
        peer: String::new(),
        data: Data::copied(&[0, 0xff]),
    };

    let rows = [5, 7].map(|time| Change::Put(events, row(time)));
    let others = [put(3, 5, 1, "text"), Change::Expire(Content::Events, 6)];
    append(database, rows.into_iter().chain(others));

    let read = |of| {
        database
            .query(&Query::of(of))
            .expect("read")
            .expect("a page")
            .rows
    };
    assert_eq!(read(events), [row(7)]);
    assert_eq!(read(collection(3)).len(), 1);
    assert!(database.collections().expect("listed").contains(&events));
}
