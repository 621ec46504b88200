//! Rooms in snapshots and digests.

use super::*;
use xmpp_rules::limits::LOWEST_ROOM_LIMIT as MAX_ROOMS;

/// A room in which every field has a value.
pub(crate) fn everything() -> Router {
    // The frozen snapshots contain the counters of queues, and later levels send more stanzas.
    let mut fixture = Fixture::with_room_at(Level(5), &["ann", "bob"]);
    fixture.configure(
        "ann",
        &[("roomname", "n"), ("roomdesc", "d"), ("roomsecret", "s")],
    );
    fixture.administrate("ann", "<item affiliation='member' jid='cat@example.test'/>");
    let register = format!(
        "<query xmlns='{}'><username>b</username></query>",
        ns::REGISTER
    );
    assert_eq!(fixture.answer("bob", "set", ROOM, &register), "");
    fixture.chat("bob", "one");
    fixture.chat("ann", "two");
    let subject = format!("to='{ROOM}' type='groupchat'><subject>tea</subject>");
    fixture.say("ann", "message", &subject);
    fixture.harness.router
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
    let mut fixture = Fixture::new();
    let enter = |fixture: &mut Fixture, number: usize| {
        fixture.presence("ann", &format!("r{number}@{ROOMS}/ann"), X);
        fixture.heard("ann")[0].clone()
    };
    for number in 0..100 {
        assert!(enter(&mut fixture, number).starts_with("+ann"));
    }
    assert_eq!(enter(&mut fixture, 100), "ann!resource-constraint");
    let router = &mut fixture.harness.router;
    let mut room = Room::default();
    room.settings.persistent = true;
    for number in router.rooms().count()..MAX_ROOMS {
        testing::charge_room(router, &room);
        testing::insert_room(
            router,
            BareJid::of(&format!("x{number}@{ROOMS}")).expect("bare"),
            room.clone(),
        );
    }

    let create = |fixture: &mut Fixture, name: &str| {
        let change = RoomChange {
            expected: None,
            settings: room.settings.clone(),
            affiliations: Vec::new(),
        };
        let room = name.to_owned();
        let command = xmpp_core::modules::muc::Command::Put { room, change };
        fixture.harness.propose(1, &command.into());
        fixture.harness.router.room(name).is_some()
    };
    fixture = fixture.at_level(Level(7));
    fixture.presence("bob", &format!("new@{ROOMS}/bob"), X);
    assert_eq!(fixture.heard("bob"), ["bob!resource-constraint"]);
    assert!(!create(&mut fixture, "one"));

    // From level 8, the budget bounds the rooms of administrators, which take none from users.
    fixture = fixture.at_level(Level::MANY_ROOMS);
    assert_eq!(fixture.harness.router.room_capacity(), 160_256);
    fixture
        .harness
        .set_module_budget("muc", Some(10_001 * 2048));
    assert!(create(&mut fixture, "one"));
    assert!(!create(&mut fixture, "two"));
    fixture.presence("bob", &format!("new@{ROOMS}/bob"), X);
    assert!(fixture.heard("bob")[0].starts_with("+bob"));

    let usage = fixture.harness.router.room_usage();
    assert!(usage.contains(&("client_rooms", 101, 10_000)), "{usage:?}");
    assert_eq!(fixture.harness.router.occupant_count(), 101);
}

#[test]
fn a_message_to_many_counts_once_and_is_once_in_a_snapshot() {
    let mut fixture = Fixture::with_room(&USERS);
    let before = (
        fixture.harness.router.queued_bytes(),
        snapshot(&fixture.harness.router).len(),
    );
    let body = "x".repeat(10_000);
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>{body}</subject>"),
    );
    let router = &fixture.harness.router;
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
        let left = fixture.harness.router.queued_bytes() - before.0;
        assert!(left >= 10_000, "{number}: {left}");
        fixture.heard(user);
    }
    assert_eq!(fixture.harness.router.queued_bytes(), before.0);
}
