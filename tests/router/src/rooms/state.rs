//! Rooms in snapshots and digests.

use super::*;
use xmpp_core::modules::muc::ROOMS as MOST_ROOMS;

/// A room in which every field has a value.
pub(crate) fn everything() -> Router {
    // The frozen snapshots contain the counters of queues, and later levels send more stanzas.
    let mut place = Place::with_room_at(Level(5), &["ann", "bob"]);
    place.configure(
        "ann",
        &[("roomname", "n"), ("roomdesc", "d"), ("roomsecret", "s")],
    );
    place.administrate("ann", "<item affiliation='member' jid='cat@example.test'/>");
    let register = format!(
        "<query xmlns='{}'><username>b</username></query>",
        ns::REGISTER
    );
    assert_eq!(place.answer("bob", "set", ROOM, &register), "");
    place.chat("bob", "one");
    place.chat("ann", "two");
    let subject = format!("to='{ROOM}' type='groupchat'><subject>tea</subject>");
    place.say("ann", "message", &subject);
    place.harness.router
}

#[test]
fn a_snapshot_has_the_rooms() {
    let router = everything();
    let again = restored(&snapshot(&router)).expect("whole");
    assert_eq!(again, router);
    assert_eq!(again.digest(), router.digest());
    check(&again);
}

#[test]
fn the_digest_shows_every_difference_of_a_room() {
    let base = everything();
    let hall = BareJid::of(ROOM).expect("bare");
    let mut seen = BTreeSet::from([base.digest()]);
    for (number, change) in testing::room_changes().iter().enumerate() {
        let mut router = base.clone();
        testing::change_room(&mut router, hall, *change);
        assert!(seen.insert(router.digest()), "change {number}");
    }
    let mut router = base.clone();
    let room = router.room("hall").expect("there").clone();
    testing::remove_room(&mut router, hall);
    assert!(seen.insert(router.digest()));
    testing::insert_room(&mut router, BareJid::of(&ROOM[1..]).expect("bare"), room);
    assert!(seen.insert(router.digest()));
    testing::service_owners_mut(&mut router).clear();
    assert!(seen.insert(router.digest()));
    assert_ne!(router.configuration_digest(), base.configuration_digest());
}

#[test]
fn there_is_a_most_of_rooms_and_of_rooms_of_one_address() {
    let mut place = Place::new();
    let enter = |place: &mut Place, number: usize| {
        place.presence("ann", &format!("r{number}@{ROOMS}/ann"), X);
        place.heard("ann")[0].clone()
    };
    for number in 0..100 {
        assert!(enter(&mut place, number).starts_with("+ann"));
    }
    assert_eq!(enter(&mut place, 100), "ann!resource-constraint");
    let router = &mut place.harness.router;
    let room = Room {
        settings: RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        },
        ..Room::default()
    };
    for number in router.rooms().count()..MOST_ROOMS {
        testing::charge_room(router, &room);
        testing::insert_room(
            router,
            BareJid::of(&format!("x{number}@{ROOMS}")).expect("bare"),
            room.clone(),
        );
    }
    place.presence("bob", &format!("new@{ROOMS}/bob"), X);
    assert_eq!(place.heard("bob"), ["bob!resource-constraint"]);
}

#[test]
fn a_message_to_many_counts_once_and_is_once_in_a_snapshot() {
    let mut place = Place::with_room(&USERS);
    let before = (
        place.harness.router.queued_bytes(),
        snapshot(&place.harness.router).len(),
    );
    let body = "x".repeat(10_000);
    place.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>{body}</subject>"),
    );
    let router = &place.harness.router;
    let (queued, written) = (
        router.queued_bytes() - before.0,
        snapshot(router).len() - before.1,
    );
    assert!((10_000..12_000).contains(&queued), "{queued}");
    // The room keeps the subject too.
    assert!((20_000..22_000).contains(&written), "{written}");
    let again = restored(&snapshot(router)).expect("whole");
    let text = |user| {
        let queue = &again.session(id(session(user))).expect("there").queue;
        queue.after(0).next().expect("one").stanza.bytes.as_ptr()
    };
    assert_eq!((text("ann"), text("ann")), (text("bob"), text("dan")));
    for (number, user) in USERS.iter().enumerate() {
        let left = place.harness.router.queued_bytes() - before.0;
        assert!(left >= 10_000, "{number}: {left}");
        place.heard(user);
    }
    assert_eq!(place.harness.router.queued_bytes(), before.0);
}
