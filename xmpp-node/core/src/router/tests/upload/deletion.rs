//! An administrator deletes one file.

use super::*;
use crate::modules::abuse::{self, Object};

#[test]
fn two_requests_for_one_file_erase_its_rows_and_return_its_bytes_once() {
    let mut files = Files::new(settings());
    let (gone, kept) = (files.upload("ann", 2), files.upload("ann", 1));
    files.place.harness.serve_store(&mut files.model);
    let page = files.model.query(&gone.head_query()).expect("there");
    let head = gone.head(&page.rows[0]).expect("a head");
    for (owner, left) in [("bob", 3 * PART), ("ann", PART), ("ann", PART)] {
        let delete = abuse::Command::Delete {
            owner: accounts::jid(owner),
            object: Object::File(gone, head.clone()),
            expected: 0,
        };
        files.place.harness.propose(1, &delete.into());
        assert_eq!(files.state().bytes(false), left);
    }
    files.place.harness.serve_store(&mut files.model);
    for query in [
        gone.head_query(),
        gone.parts_query(1, 0..1),
        gone.parts_query(1, 1..2),
    ] {
        assert!(files.model.query(&query).is_err());
    }
    assert!(files.model.query(&kept.parts_query(1, 0..1)).is_ok());
}
