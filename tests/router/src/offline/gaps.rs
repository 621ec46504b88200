//! Offline messages after a gap of the store, which can lose rows and erasures.

use super::*;

#[test]
fn messages_in_a_gap_of_the_store_are_reported_and_counted_as_discarded() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..3);
    post.wait(61);
    post.1.rows.pop_first();
    let before = post.router().ledger().discarded;
    post.log_in();
    post.serve();
    let queue = post.0.harness.session(session("dan")).queue.items();
    let reports = queue.filter(|it| text(it).contains("has lost 1 of the messages"));
    assert_eq!(reports.count(), 1);
    assert_eq!(post.read("dan")[1..], ids("ann", 1..3, ""));
    assert_eq!(
        (
            post.router().ledger().discarded - before,
            post.router().queued()
        ),
        (1, 0)
    );
}

#[test]
fn rows_whose_erasure_was_in_a_gap_are_neither_delivered_nor_returned() {
    for is_removed in [false, true] {
        let mut post = Post::new();
        post.write("ann", DAN, 0..300);
        post.wait(61);
        let delivered = post.1.rows.clone();
        post.log_in();
        assert_eq!(post.read("dan").len(), 300);
        post.0.say("dan", "presence", "type='unavailable'>");
        post.write("ann", DAN, 300..302);
        post.wait(61);
        post.1.rows.extend(delivered);
        let (reader, suffix) = if is_removed {
            let remove = Command::RemoveUser { name: "dan" };
            post.0.harness.propose(1, &remove);
            ("ann", "!service-unavailable")
        } else {
            post.log_in();
            ("dan", "")
        };
        assert_eq!(post.read(reader), ids("ann", 300..302, suffix));
        assert_eq!((post.1.rows.len(), post.router().queued()), (0, 0));
    }
}

#[test]
fn a_page_whose_erasure_was_in_a_gap_is_not_delivered_again() {
    let mut post = Post::of(Fixture::with_limits(Limits {
        queue_stanzas: 700,
        ..Limits::default()
    }));
    post.write("ann", DAN, 0..340);
    post.write("bob", DAN, 0..170);
    post.wait(61);
    let all = post.1.rows.clone();
    post.log_in();
    post.serve();
    assert_eq!(post.places(), (0, 10));
    post.1.rows = all;
    assert_eq!(
        post.read("dan"),
        [ids("ann", 0..340, ""), ids("bob", 0..170, "")].concat()
    );
}
