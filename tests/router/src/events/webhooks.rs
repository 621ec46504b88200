//! The progress of a webhook.

use super::*;
use xmpp_core::modules::events::{self, Delivery, Report};

/// Three events wait, a minute apart. Returns their IDs.
fn behind() -> (Harness, [RowId; 3]) {
    let (mut fixture, _) = chat("message.created");
    let ids = ["1", "2", "3"].map(|body| {
        fixture.harness.wait(60);
        write(&mut fixture, "bob", body);
        feed(&fixture.harness).last
    });

    (fixture.harness, ids)
}

fn report(
    harness: &mut Harness,
    generation: u64,
    cursor: RowId,
    failure: Option<&str>,
) -> Delivery {
    let report = Report {
        generation,
        cursor,
        failure: failure.map(str::to_owned),
        ..Report::default()
    };

    harness.propose(
        1,
        &events::Command::Report("shop".to_owned(), report).into(),
    );
    feed(harness).delivery.clone().expect("a webhook")
}

#[test]
fn a_former_leader_undoes_neither_progress_nor_a_seek() {
    let (mut harness, [first, second, third]) = behind();
    assert_eq!(report(&mut harness, 1, second, None).cursor, second);
    assert_eq!(report(&mut harness, 1, first, None).cursor, second);

    harness.propose(1, &events::Command::Seek("shop".to_owned(), first).into());
    assert_eq!(report(&mut harness, 1, third, None).cursor, first);
    assert_eq!(feed(&harness).count_after(first), 2);
}

#[test]
fn a_skip_is_remembered_until_the_receiver_was_told() {
    let (mut harness, [first, second, _]) = behind();
    harness.propose(1, &events::Command::Seek("shop".to_owned(), first).into());

    assert!(report(&mut harness, 2, first, Some("down")).has_skipped);
    assert!(!report(&mut harness, 2, second, None).has_skipped);
}

#[test]
fn the_status_has_the_oldest_event_and_the_start_of_the_failures() {
    let (mut harness, [first, _, third]) = behind();
    let start = feed(&harness).delivery.as_ref().expect("a webhook").cursor;
    report(&mut harness, 1, start, Some("refused"));
    harness.wait(60);

    let failing = report(&mut harness, 1, start, Some("503"));
    assert_eq!(failing.oldest, Some(first.time));
    assert_eq!(failing.failure, Some((third.time, "503".to_owned())));

    let done = report(&mut harness, 1, third, None);
    assert_eq!((done.oldest, done.failure), (None, None));
}
