//! Every loss of events is reported once, at its place.

use super::*;

const WEEK: u64 = 7 * 24 * 3600;

#[test]
fn a_filling_journal_drops_the_event_and_keeps_the_message() {
    let (mut fixture, mut shop) = chat("message.created");
    write(&mut fixture, "bob", &"x".repeat(5000));
    let used = store::budget(&fixture.harness.router).used;

    fixture
        .harness
        .set_module_budget("store", Some(used / 4 * 5));
    write(&mut fixture, "bob", "unreported");
    fixture.harness.set_module_budget("store", None);
    write(&mut fixture, "bob", "last");

    assert!(
        fixture
            .harness
            .queue(session("bob"))
            .concat()
            .contains("unreported")
    );
    assert_eq!(
        shop.news(&mut fixture.harness)[1..],
        ["gap", "message.created ann>bob 'last'"]
    );
}

#[test]
fn expired_events_are_a_gap_only_for_a_reader_that_lacks_them() {
    let (mut fixture, mut shop) = chat("message.created");
    let start = shop.after;
    write(&mut fixture, "bob", "old");
    fixture.harness.wait(WEEK);
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.created ann>bob 'old'"]
    );

    fixture.harness.wait(3600);
    write(&mut fixture, "bob", "new");
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.created ann>bob 'new'"]
    );

    shop.after = start;
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["gap", "message.created ann>bob 'new'"]
    );
}

#[test]
fn a_removal_can_be_reverted_until_the_events_expire() {
    let (mut fixture, mut shop) = chat("message.created");
    let remove = applications::Command::Remove("shop".to_owned()).into();
    for body in ["1", "2", "3", "4", "5"] {
        write(&mut fixture, "bob", body);
    }

    fixture.harness.propose(1, &remove);
    write(&mut fixture, "bob", "unreported");
    subscribe(&mut fixture.harness, "shop", "message.created", &[]);
    assert_eq!(
        shop.news(&mut fixture.harness)[4..],
        ["message.created ann>bob '5'", "gap"]
    );

    // The reader is at an ID without a row, behind more than a page of the same millisecond.
    write(&mut fixture, "bob", "6");
    assert_eq!(
        shop.news(&mut fixture.harness),
        ["message.created ann>bob '6'"]
    );

    fixture.harness.propose(1, &remove);
    fixture.harness.wait(WEEK + 3600);
    assert!(feeds(&fixture.harness.router).is_empty());
}

#[test]
fn each_restore_and_recovery_is_a_gap_and_reuses_no_number() {
    let (mut fixture, mut shop) = chat("user.offline");
    for user in ["cat", "dan"] {
        disconnect(&mut fixture, user, true);
    }
    shop.news(&mut fixture.harness);
    let (backup, rows) = (fixture.harness.router.clone(), shop.model.clone());

    // The reader is ahead of the copy.
    disconnect(&mut fixture, "ann", true);
    shop.news(&mut fixture.harness);

    for is_restore in [true, true, false] {
        fixture.harness.wait(60);
        let (index, now) = (
            fixture.harness.index,
            fixture.harness.stopped.expect("a time"),
        );
        let (mut copy, seen) = (backup.clone(), shop.after);
        match is_restore {
            true => copy.restore("new", index, now),
            false => copy.recover(1, false, [1, 2], index, now),
        }
        fixture.harness.continue_with(copy, index + 1);
        shop.model = rows.clone();

        assert_eq!(
            shop.news(&mut fixture.harness),
            ["gap", "user.offline ann", "user.offline bob"]
        );
        assert!(shop.after.tag > seen.tag + 2);
    }
}

#[test]
fn a_lost_type_or_domain_hides_its_events_and_its_return_is_a_gap() {
    for (types, domains) in [("user.*", &[][..]), ("message.*", &["other.test"])] {
        let (mut fixture, mut shop) = chat("message.*");
        subscribe(&mut fixture.harness, "shop", "message.* room.*", &[]);
        assert_eq!(shop.news(&mut fixture.harness), NOTHING);

        write(&mut fixture, "bob", "hidden");
        subscribe(&mut fixture.harness, "shop", types, domains);
        assert_eq!(shop.news(&mut fixture.harness), ["gap"]);

        write(&mut fixture, "bob", "unreported");
        subscribe(&mut fixture.harness, "shop", "message.*", &[]);
        assert_eq!(shop.news(&mut fixture.harness), ["gap"]);
    }
}
