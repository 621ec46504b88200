//! Steps that an observer skips.

use super::*;

/// Skips the step with this number, from 1.
struct Skip(i32);

impl Observer for Skip {
    fn begin(&mut self, _: &Router, _: Step<'_>) -> bool {
        self.0 -= 1;
        self.0 != 0
    }
}

fn apply_without(harness: &mut Harness, step: i32, command: &[Bytes]) {
    let mut batch = BatchBuilder::new(harness.index * 1000, 64);
    batch.chunk(harness.header(1, harness.next_request(1), 1), command);
    let router = &mut harness.router;
    let applied = router.apply_observed(
        harness.index + 1,
        &batch.finish(),
        &mut Vec::new(),
        &mut Skip(step),
    );
    applied.expect("readable");
    check(router);
}

#[test]
fn a_skipped_stanza_is_accepted_and_bounced_so_that_its_sender_does_not_repeat_it() {
    let mut harness = Harness::new();
    let stream = harness.bind(1, 1, "a", true);
    harness.bind(1, 2, "b", true);
    let texts = ["1", "2", "3"].map(|it| message("a", "b", it));
    apply_without(
        &mut harness,
        3,
        &pack(id(1), stream, &texts.each_ref().map(String::as_str)),
    );
    assert_eq!(harness.waiting(2), ["1", "3"]);
    assert!(harness.queue(1)[0].contains("internal-server-error"));
    assert_eq!(harness.session(1).accepted, 3);
}

#[test]
fn a_skipped_answer_fails_its_query_so_that_no_node_repeats_it() {
    let mut chat = Chat::new();
    chat.write("ann", BOB, "hello");
    chat.ask("ann", "set", ANN, &format!("<query xmlns='{MAM}'/>"));
    let (number, lookup) = store::journal(&chat.harness.router)
        .lookups()
        .next()
        .expect("a lookup");
    let answer = Command::from(store::Command::Answer(
        lookup.session,
        number,
        chat.1.query(&lookup.query),
    ));
    assert_eq!(answer.summary(), ("store", Some(id(session("ann")))));
    apply_without(&mut chat.harness, 1, &[answer.encode()]);
    assert_eq!(store::journal(&chat.harness.router).lookups().count(), 0);
    let last = chat.harness.queue(session("ann")).pop().expect("an answer");
    assert!(last.contains("type='error'"), "{last}");
}
