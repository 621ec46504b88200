//! Rooms in snapshots and digests.

use super::*;
use crate::modules::muc::ROOMS as MOST_ROOMS;

/// A room in which every field has a value.
pub(in crate::router::tests) fn everything() -> Router {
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
    fn occupant(room: &mut Room, change: impl FnOnce(&mut Occupant)) {
        let mut one = room.occupants.remove("bob").expect("there");
        change(&mut one);
        room.occupants.insert("bob", one);
    }
    let changes: &[fn(&mut Room)] = &[
        |room| room.settings.name.push('x'),
        |room| room.settings.description.push('x'),
        |room| room.settings.password.push('x'),
        |room| room.settings.most_occupants -= 1,
        |room| room.settings.persistent ^= true,
        |room| room.settings.members_only ^= true,
        |room| room.settings.moderated ^= true,
        |room| room.settings.public ^= true,
        |room| room.settings.shows_addresses ^= true,
        |room| room.settings.open_subject ^= true,
        |room| room.settings.open_invitations ^= true,
        |room| room.settings.logged ^= true,
        |room| room.settings.private_messages = None,
        |room| room.settings.silent_roles.push(Role::Visitor),
        |room| room.settings.silent_roles.push(Role::Participant),
        |room| room.locked ^= true,
        |room| room.created += 1,
        |room| room.subject = None,
        |room| room.subject.as_mut().expect("set").stamp += 1,
        |room| room.subject.as_mut().expect("set").place.1 += 1,
        |room| {
            let last = room.history.iter().last().expect("some").clone();
            room.history.push(last);
        },
        |room| {
            room.affiliations
                .insert("cat@example.test", Affiliation::Admin)
        },
        |room| assert!(room.affiliations.remove("cat@example.test").is_some()),
        |room| assert!(room.reserved_nicks.remove("b").is_some()),
        |room| {
            room.reserved_nicks
                .insert("b", "cat@example.test".to_owned())
        },
        |room| occupant(room, |one| one.role = Role::Visitor),
        |room| occupant(room, |one| one.shown = false),
        |room| occupant(room, |one| one.introduction.place.1 += 1),
        |room| {
            occupant(room, |one| {
                one.introduction.affiliation = Affiliation::Owner
            })
        },
        |room| occupant(room, |one| one.session = None),
        |room| {
            occupant(room, |one| {
                one.address = "bob@example.test/x".parse().expect("one")
            })
        },
        |room| {
            occupant(room, |one| {
                let mut presence = RoutedStanza::clone(&one.presence);
                presence.bytes = presence.bytes.to_ascii_uppercase().into();
                one.presence = presence.into();
            });
        },
        |room| {
            let one = room.occupants.remove("bob").expect("there");
            room.occupants.insert("rob", one);
        },
    ];
    let base = everything();
    let hall = BareJid::of(ROOM).expect("bare");
    let mut seen = BTreeSet::from([base.digest()]);
    for (number, change) in changes.iter().enumerate() {
        let mut router = base.clone();
        rooms_mut(&mut router).change(hall, change).expect("there");
        assert!(seen.insert(router.digest()), "change {number}");
    }
    let mut router = base.clone();
    let room = router.room("hall").expect("there").clone();
    rooms_mut(&mut router).remove(hall);
    assert!(seen.insert(router.digest()));
    rooms_mut(&mut router).insert(BareJid::of(&ROOM[1..]).expect("bare"), room);
    assert!(seen.insert(router.digest()));
    rooms_mut(&mut router)
        .service
        .as_mut()
        .expect("on")
        .owners
        .clear();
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
        router.charge::<Muc>((0, room.bytes()));
        rooms_mut(router).insert(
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
