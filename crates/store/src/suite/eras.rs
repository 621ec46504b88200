//! Rows that were written before and after the clock was set back.

use xmpp_rules::rows::{Change, Content, Query, RowId, id_time};

use super::{append, collection, put};
use crate::Database;

pub(super) fn times_of_day_select_rows_in_each_era(database: &dyn Database) {
    let times = [
        (0, 10),
        (0, 20),
        (0, 900),
        (1, 21),
        (1, 30),
        (2, 5),
        (2, 31),
    ];
    let rows = times.into_iter().zip(0..);
    append(
        database,
        rows.map(|((era, time), tag)| put(3, id_time(era, time), tag, "text")),
    );

    let page = |query: Query| {
        database
            .query(&query.in_eras(2))
            .expect("read")
            .expect("a page")
    };
    let tags = |query| Vec::from_iter(page(query).rows.iter().map(|it| it.id.tag));
    let during = |times| Query {
        times,
        ..Query::of(collection(3))
    };

    assert_eq!(tags(during(20..=31)), [1, 3, 4, 6]);
    assert_eq!(tags(during(30..=u64::MAX)), [2, 4, 6]);
    assert_eq!(tags(during(0..=10)), [0, 5]);

    let mut query = during(20..=31);
    query.limit = 2;
    assert_eq!(tags(query.clone()), [1, 3]);
    query.backwards = true;
    assert_eq!(tags(query.clone()), [4, 6]);
    assert!(!page(query.clone()).is_complete);
    query.limit = 0;
    assert_eq!(page(query).count, Some(4));

    let mut query = during(0..=30);
    query.after = vec![RowId { time: 900, tag: 2 }];
    query.words = vec!["text".to_owned()];
    assert_eq!(tags(query), [3, 4, 5]);

    append(
        database,
        [Change::Expire(Content::Messages, id_time(1, 25))],
    );
    assert_eq!(tags(during(0..=u64::MAX)), [4, 5, 6]);
}
