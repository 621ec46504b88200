//! Every loss of events is reported once, at its place.

use super::*;

const WEEK: u64 = 7 * 24 * 3600;

#[test]
fn a_filling_journal_drops_the_event_and_keeps_the_message() {
    let (mut place, mut shop) = chat("message.created");
    write(&mut place, "bob", &"x".repeat(5000));
    let used = store::budget(&place.harness.router).used;

    place.harness.set_module_budget("store", Some(used / 4 * 5));
    write(&mut place, "bob", "unreported");
    place.harness.set_module_budget("store", None);
    write(&mut place, "bob", "last");

    assert!(
        place
            .harness
            .queue(session("bob"))
            .concat()
            .contains("unreported")
    );
    assert_eq!(
        shop.news(&mut place.harness)[1..],
        ["gap", "message.created ann>bob 'last'"]
    );
}

#[test]
fn expired_events_are_a_gap_only_for_a_reader_that_lacks_them() {
    let (mut place, mut shop) = chat("message.created");
    let start = shop.after;
    write(&mut place, "bob", "old");
    place.harness.wait(WEEK);
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.created ann>bob 'old'"]
    );

    place.harness.wait(3600);
    write(&mut place, "bob", "new");
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.created ann>bob 'new'"]
    );

    shop.after = start;
    assert_eq!(
        shop.news(&mut place.harness),
        ["gap", "message.created ann>bob 'new'"]
    );
}

#[test]
fn a_removal_can_be_reverted_until_the_events_expire() {
    let (mut place, mut shop) = chat("message.created");
    let remove = applications::Command::Remove("shop".to_owned()).into();
    for body in ["1", "2", "3", "4", "5"] {
        write(&mut place, "bob", body);
    }

    place.harness.propose(1, &remove);
    write(&mut place, "bob", "unreported");
    subscribe(&mut place.harness, "shop", "message.created", &[]);
    assert_eq!(
        shop.news(&mut place.harness)[4..],
        ["message.created ann>bob '5'", "gap"]
    );

    // The reader is at an ID without a row, behind more than a page of the same millisecond.
    write(&mut place, "bob", "6");
    assert_eq!(
        shop.news(&mut place.harness),
        ["message.created ann>bob '6'"]
    );

    place.harness.propose(1, &remove);
    place.harness.wait(WEEK + 3600);
    assert!(feeds(&place.harness.router).is_empty());
}

#[test]
fn each_restore_and_recovery_is_a_gap_and_reuses_no_number() {
    let (mut place, mut shop) = chat("user.offline");
    for user in ["cat", "dan"] {
        disconnect(&mut place, user, true);
    }
    shop.news(&mut place.harness);
    let (backup, rows) = (place.harness.router.clone(), shop.model.clone());

    // The reader is ahead of the copy.
    disconnect(&mut place, "ann", true);
    shop.news(&mut place.harness);

    for is_restore in [true, true, false] {
        place.harness.wait(60);
        let (index, now) = (place.harness.index, place.harness.stopped.expect("a time"));
        let (mut copy, seen) = (backup.clone(), shop.after);
        match is_restore {
            true => copy.restore("new", index, now),
            false => copy.recover(1, false, [1, 2], index, now),
        }
        place.harness.continue_with(copy, index + 1);
        shop.model = rows.clone();

        assert_eq!(
            shop.news(&mut place.harness),
            ["gap", "user.offline ann", "user.offline bob"]
        );
        assert!(shop.after.tag > seen.tag + 2);
    }
}

#[test]
fn a_lost_type_or_domain_hides_its_events_and_its_return_is_a_gap() {
    for (types, domains) in [("user.*", &[][..]), ("message.*", &["other.test"])] {
        let (mut place, mut shop) = chat("message.*");
        subscribe(&mut place.harness, "shop", "message.* room.*", &[]);
        assert_eq!(shop.news(&mut place.harness), NOTHING);

        write(&mut place, "bob", "hidden");
        subscribe(&mut place.harness, "shop", types, domains);
        assert_eq!(shop.news(&mut place.harness), ["gap"]);

        write(&mut place, "bob", "unreported");
        subscribe(&mut place.harness, "shop", "message.*", &[]);
        assert_eq!(shop.news(&mut place.harness), ["gap"]);
    }
}
