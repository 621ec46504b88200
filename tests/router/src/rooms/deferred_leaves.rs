//! One command removes many occupants.

use super::*;

/// So many addresses of the bridge are members, and as many are none.
const HALF: usize = 80;

/// A room with `ann`, and with the nicks `member0`, `guest0`, `member1` and so on of the bridge.
fn crowded(level: u16) -> Place {
    let mut place = Place::with_room(&["ann"]).at_level(Level(level));
    // No cluster at this level has the state of later ones, such as the room's creator.
    place.harness.router = restored(&snapshot(&place.harness.router)).expect("whole");
    for bare in [format!("member@a.{DOMAIN}"), format!("bob@{DOMAIN}")] {
        place.administrate("ann", &format!("<item affiliation='member' jid='{bare}'/>"));
    }
    for number in 0..HALF {
        let [member, guest] = ["member", "guest"].map(|who| {
            let from = format!("{who}@a.{DOMAIN}/{number}");
            format!("<presence from='{from}' to='{ROOM}/{who}{number}'>{X}</presence>")
        });
        let harness = &mut place.harness;
        harness.send(1, BRIDGE, place.bridge, &[&member, &guest]);
        harness.acknowledge(1, BRIDGE, place.bridge, harness.session(BRIDGE).queue.end());
    }
    assert_eq!(place.room().occupants.len(), 1 + 2 * HALF);
    place.forget();
    place
}

fn ban_guests(place: &mut Place) {
    let ban = format!("<item affiliation='outcast' jid='guest@a.{DOMAIN}'/>");
    let query = format!("<query xmlns='{}'>{ban}</query>", ns::MUC_ADMIN);
    place.ask("ann", "set", ROOM, &query);
}

#[test]
fn all_leave_at_once_and_the_room_is_told_of_each_little_by_little() {
    let mut place = crowded(3);
    let mut before = place.harness.router.ledger().replies;
    ban_guests(&mut place);
    assert_eq!(place.room().occupants.len(), 1 + HALF);
    loop {
        let router = &place.harness.router;
        let now = router.ledger().replies;
        assert!((1..4500).contains(&(now - before)), "{}", now - before);
        assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
        if router.deferred_leaves() == 0 {
            break;
        }
        before = now;
        place.harness.propose(1, &Command::TellDepartures);
    }
    let heard = place.heard("ann");
    for number in 0..HALF {
        let left = format!("-guest{number} outcast none guest@a.{DOMAIN}/{number} ");
        let told = heard.iter().filter(|one| one.starts_with(&left));
        assert_eq!(told.count(), 1, "{left}: {heard:?}");
    }
}

#[test]
fn below_level_3_nothing_is_put_off() {
    let mut place = crowded(2);
    ban_guests(&mut place);
    assert_eq!(place.harness.router.deferred_leaves(), 0);
    assert_eq!(place.heard("ann").len(), HALF + 1);
}

#[test]
fn a_departure_is_told_before_its_nick_is_taken_and_hides_the_address_as_ever() {
    let mut place = crowded(3);
    place.enter("bob");
    place.configure("ann", &[("membersonly", "1")]);
    place.forget();
    place.presence("bob", &format!("{ROOM}/guest9"), "");
    place.harness.propose(1, &Command::TellDepartures);
    assert_eq!(place.harness.router.deferred_leaves(), 0);
    let mut heard = place.heard("bob");
    heard.retain(|one| one[1..].starts_with("guest9 "));
    assert_eq!(
        heard,
        ["-guest9 none none 322", "+guest9 member participant 110"]
    );
}

#[test]
fn departures_are_in_the_digest_and_end_with_their_room() {
    let mut place = crowded(3);
    ban_guests(&mut place);
    let mut other = place.harness.router.clone();
    testing::remove_deferred_leave(&mut other, "hall/guest9");
    assert_ne!(other.digest(), place.harness.router.digest());
    let destroy = Command::DestroyRoom { room: "hall" };
    place.harness.propose(1, &destroy);
    assert_eq!(place.harness.router.deferred_leaves(), 0);
}

#[test]
fn changes_of_lists_that_would_cause_too_many_stanzas_are_refused() {
    let mut place = crowded(3);
    let item = format!("<item affiliation='member' jid='guest@a.{DOMAIN}'/>");
    let answer = place.administrate("ann", &item.repeat(11));
    assert_eq!(answer, "resource-constraint");
    assert!(place.harness.session(BRIDGE).queue.is_empty());
}
