//! What a new user does not inherit from a removed one of the same name, and which erasures make
//! nodes scrub their logs.

use super::rooms::{Place, ROOM, ROOMS, serve, session};
use super::*;
use xmpp_core::jid::BareJid;
use xmpp_core::modules::store::disabled_chat;
use xmpp_core::modules::{acme, incarnation, muc, shared_certificate, web_accounts};

/// Chat was disabled once, ACME has settings, a web account and a user were removed, and Ann is not
/// the first of her name.
pub(super) fn use_administration(place: &mut Place) {
    let selection = disabled_chat::Selection {
        pep: true,
        ..Default::default()
    };
    for command in [
        selection.into(),
        acme::Command::Configure {
            settings: Box::default(),
            account_key: Vec::new(),
            expected: None,
        }
        .into(),
        web_accounts::Command::Remove("admin".to_owned()).into(),
        applications::add("idle"),
        accounts::admit("gone", None, "s"),
        Command::RemoveUser { name: "gone" },
    ] {
        place.harness.propose(1, &command);
    }
    if place.harness.router.level() >= Level::SHARED_CERTIFICATE {
        let put = shared_certificate::Command::Put(shared_certificate::Certificate {
            chain: "chain".to_owned(),
            key: vec![1],
        });
        place.harness.propose(1, &put.into());
    }

    testing::set_incarnation(&mut place.harness.router, &accounts::jid("ann"), 1);
}

#[test]
fn each_user_of_a_name_has_its_own_occupant_id_from_level_6_on() {
    for (level, is_new) in [(Level(5), false), (Level(6), true)] {
        let mut place = Place::with_room(&["ann"]);
        testing::set_level(&mut place.harness.router, level);
        let ids = |place: &Place| {
            let room = BareJid::of(ROOM).expect("a room");
            ["ann@example.test", "bob@example.test"]
                .map(|it| testing::occupant_id(&place.harness.router, room, it))
        };
        for _ in 0..2 {
            let before = ids(&place);
            place
                .harness
                .propose(1, &Command::RemoveUser { name: "bob" });
            assert_eq!(incarnation::removed_at(&place.harness.router) > 0, is_new);
            place.harness.propose(1, &accounts::admit("bob", None, "s"));
            let after = ids(&place);
            assert_eq!(
                [before[0] != after[0], before[1] != after[1]],
                [false, is_new]
            );
        }
    }
}

#[test]
fn only_an_administrator_who_ends_a_room_requests_scrubbing() {
    let remove_service = muc::Command::RemoveService(ROOMS.to_owned());
    for command in [
        None,
        Some(Command::DestroyRoom { room: "hall" }),
        Some(remove_service.into()),
        Some(serve("other.example.test")),
    ] {
        for level in [Level(5), Level(6)] {
            let mut place = Place::with_room(&["ann"]);
            testing::set_level(&mut place.harness.router, level);
            let end_session = Command::Detach {
                session: id(session("ann")),
                stream: place.streams[0],
                closed: true,
            };
            place
                .harness
                .propose(2, command.as_ref().unwrap_or(&end_session));
            let (router, index) = (&place.harness.router, place.harness.index);
            assert_eq!(router.rooms().count(), 0, "{command:?}");
            let is_requested = command.is_some() && level == Level(6);
            assert_eq!(
                incarnation::removed_at(router),
                if is_requested { index } else { 0 },
                "{command:?}"
            );
        }
    }
}

#[test]
fn a_large_cluster_revokes_grants_in_steps_and_before_the_name_is_used_again() {
    let put = |name| Command::PutUser {
        name,
        expected: 0,
        sealed: b"sealed",
        most: u32::MAX,
    };
    let mut place = contacts::Place::new();
    place.harness.twins = None;
    testing::set_level(&mut place.harness.router, Level(6));
    let names: Vec<String> = (0..1100).map(|it| format!("a{it}")).collect();
    // They are in one entry, because the harness checks all users after each.
    let commands: Vec<_> = names.iter().map(|it| put(it.as_str()).encode()).collect();
    let (run, first) = (place.harness.at(1), place.harness.next_request(1));
    let header = place.harness.header(1, first, 1100);
    place.harness.requests.insert(run, first + 1099);
    place.harness.chunk(header, &commands);
    let is_swept = |it: &contacts::Place| incarnation::removed_at(&it.harness.router) > 0;
    for name in ["a1", "a2", "a3"] {
        let item = format!("<item jid='{name}@{DOMAIN}'><group>family</group></item>");
        place.request(0, "set", &item);
    }
    place.heard(0);
    for name in ["a1", "a2", "a3"] {
        place.harness.propose(1, &Command::RemoveUser { name });
    }
    assert!(place.heard(0).is_empty() && !is_swept(&place));
    // The pass for the second and third removal begins after that for the first.
    for (command, revoked) in [
        (put("a3"), Some("a3@")),
        (Command::Tick, Some("a1@")),
        (Command::Tick, None),
        (Command::Tick, Some("a2@")),
    ] {
        assert_eq!(place.harness.router.deadline(), Some(0));
        place.harness.propose(1, &command);
        match (&place.heard(0)[..], revoked) {
            ([], None) => {}
            ([push], Some(jid)) => assert!(push.contains(jid) && !push.contains("family")),
            other => panic!("{other:?}"),
        }
    }
    assert!(is_swept(&place) && place.harness.router.deadline().is_none());
}
