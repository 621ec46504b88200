//! Offline messages when a summary or the journal is full.

use super::*;

#[test]
fn invented_resources_do_not_count_against_other_senders() {
    let mut post = Post::of(Fixture::with_limits(Limits {
        queue_stanzas: 2100,
        ..Limits::default()
    }));
    for number in 0..1024 {
        post.write("ann", &format!("{DAN}/{number}"), 0..1);
    }
    post.write("bob", DAN, 0..1);
    post.wait(61);
    assert_eq!(post.places(), (0, 1025));
    post.log_in();
    post.write("cat", DAN, 0..1);
    assert_eq!(post.take("dan"), ["cat0"], "it has no earlier message");
}

#[test]
fn a_full_journal_delays_moves_but_not_deliveries() {
    let mut post = Post::new();
    post.write("ann", DAN, 0..2);
    post.wait(61);
    post.write("ann", "bob@example.test", 0..1);
    post.0.harness.wait(61);
    post.log_in();
    post.0.harness.fail_lookup();
    post.write("ann", "cat@example.test", 0..1);
    post.0.harness.set_module_budget("store", Some(8));
    post.0.harness.wait(61);
    assert_eq!(store::journal(post.router()).lookups().len(), 1, "a retry");
    let in_memory = |post: &Post| post.router().user("cat").expect("there").offline.len();
    assert_eq!(in_memory(&post), 1);
    assert_eq!(post.read("dan"), ids("ann", 0..2, ""));
    post.0.harness.set_module_budget("store", None);
    post.wait(3);
    assert_eq!(in_memory(&post), 0);
}
