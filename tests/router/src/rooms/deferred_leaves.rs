//! One command removes many occupants.

use super::*;

/// This many addresses of the bridge are members, and as many are not.
const HALF: usize = 80;

/// A room with `ann`, and with the nicks `member0`, `guest0`, `member1` and so on of the bridge.
fn crowded(level: u16) -> Fixture {
    let mut fixture = Fixture::with_room_at(Level(9), &["ann"]).at_level(Level(level));
    // No cluster at this level has the state of later ones, such as the room's creator.
    fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    for bare in [format!("member@a.{DOMAIN}"), format!("bob@{DOMAIN}")] {
        fixture.administrate("ann", &format!("<item affiliation='member' jid='{bare}'/>"));
    }
    for number in 0..HALF {
        let [member, guest] = ["member", "guest"].map(|who| {
            let from = format!("{who}@a.{DOMAIN}/{number}");
            format!("<presence from='{from}' to='{ROOM}/{who}{number}'>{X}</presence>")
        });
        let harness = &mut fixture.harness;
        harness.send(1, BRIDGE, fixture.bridge, &[&member, &guest]);
        harness.acknowledge(
            1,
            BRIDGE,
            fixture.bridge,
            harness.session(BRIDGE).queue.end(),
        );
    }
    assert_eq!(fixture.room().occupants.len(), 1 + 2 * HALF);
    fixture.forget();
    fixture
}

fn ban_guests(fixture: &mut Fixture) {
    let ban = format!("<item affiliation='outcast' jid='guest@a.{DOMAIN}'/>");
    let query = format!("<query xmlns='{}'>{ban}</query>", ns::MUC_ADMIN);
    fixture.ask("ann", "set", ROOM, &query);
}

#[test]
fn all_leave_at_once_and_the_room_is_told_of_each_little_by_little() {
    let mut fixture = crowded(3);
    let mut before = fixture.harness.router.ledger().replies;
    ban_guests(&mut fixture);
    assert_eq!(fixture.room().occupants.len(), 1 + HALF);
    loop {
        let router = &fixture.harness.router;
        let now = router.ledger().replies;
        assert!((1..4500).contains(&(now - before)), "{}", now - before);
        assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
        if router.deferred_leaves() == 0 {
            break;
        }
        before = now;
        fixture.harness.propose(1, &Command::TellDepartures);
    }
    let heard = fixture.heard("ann");
    for number in 0..HALF {
        let left = format!("-guest{number} outcast none guest@a.{DOMAIN}/{number} ");
        let told = heard.iter().filter(|one| one.starts_with(&left));
        assert_eq!(told.count(), 1, "{left}: {heard:?}");
    }
}

#[test]
fn below_level_3_nothing_is_put_off() {
    let mut fixture = crowded(2);
    ban_guests(&mut fixture);
    assert_eq!(fixture.harness.router.deferred_leaves(), 0);
    assert_eq!(fixture.heard("ann").len(), HALF + 1);
}

#[test]
fn a_departure_is_told_before_its_nick_is_taken_and_hides_the_address_as_ever() {
    let mut fixture = crowded(3);
    fixture.enter("bob");
    fixture.configure("ann", &[("membersonly", "1")]);
    fixture.forget();
    fixture.presence("bob", &format!("{ROOM}/guest9"), "");
    fixture.harness.propose(1, &Command::TellDepartures);
    assert_eq!(fixture.harness.router.deferred_leaves(), 0);
    let mut heard = fixture.heard("bob");
    heard.retain(|one| one[1..].starts_with("guest9 "));
    assert_eq!(
        heard,
        ["-guest9 none none 322", "+guest9 member participant 110"]
    );
}

#[test]
fn departures_are_in_the_digest_and_end_with_their_room() {
    let mut fixture = crowded(3);
    ban_guests(&mut fixture);
    let mut other = fixture.harness.router.clone();
    testing::remove_deferred_leave(&mut other, "hall/guest9");
    assert_ne!(other.digest(), fixture.harness.router.digest());
    let destroy = Command::DestroyRoom { room: "hall" };
    fixture.harness.propose(1, &destroy);
    assert_eq!(fixture.harness.router.deferred_leaves(), 0);
}

#[test]
fn changes_of_lists_that_would_cause_too_many_stanzas_are_refused() {
    let mut fixture = crowded(3);
    let item = format!("<item affiliation='member' jid='guest@a.{DOMAIN}'/>");
    let answer = fixture.administrate("ann", &item.repeat(11));
    assert_eq!(answer, "resource-constraint");
    assert!(fixture.harness.session(BRIDGE).queue.is_empty());
}
