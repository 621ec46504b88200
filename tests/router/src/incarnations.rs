//! What a new user does not inherit from a removed one of the same name, and which erasures make
//! nodes scrub their logs.

use super::rooms::{Fixture, ROOM, ROOMS, serve, session};
use super::*;
use xmpp_core::jid::BareJid;
use xmpp_core::modules::store::disabled_chat;
use xmpp_core::modules::{acme, incarnation, muc, shared_certificate, web_accounts};

/// Chat was disabled once, ACME has settings, a web account and a user were removed, and Ann is not
/// the first of her name.
pub(super) fn use_administration(fixture: &mut Fixture) {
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
        fixture.harness.propose(1, &command);
    }
    if fixture.harness.router.level() >= Level::SHARED_CERTIFICATE {
        let put = shared_certificate::Command::Put(shared_certificate::Certificate {
            chain: "chain".to_owned(),
            key: vec![1],
        });
        fixture.harness.propose(1, &put.into());
    }

    testing::set_incarnation(&mut fixture.harness.router, &accounts::jid("ann"), 1);
}

#[test]
fn each_user_of_a_name_has_its_own_occupant_id_from_level_6_on() {
    for (level, is_new) in [(Level(5), false), (Level(6), true)] {
        let mut fixture = Fixture::with_room(&["ann"]);
        testing::set_level(&mut fixture.harness.router, level);
        let ids = |fixture: &Fixture| {
            let room = BareJid::of(ROOM).expect("a room");
            ["ann@example.test", "bob@example.test"]
                .map(|it| testing::occupant_id(&fixture.harness.router, room, it))
        };
        for _ in 0..2 {
            let before = ids(&fixture);
            fixture
                .harness
                .propose(1, &Command::RemoveUser { name: "bob" });
            assert_eq!(
                incarnation::last_erasure_index(&fixture.harness.router) > 0,
                is_new
            );
            fixture
                .harness
                .propose(1, &accounts::admit("bob", None, "s"));
            let after = ids(&fixture);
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
            let mut fixture = Fixture::with_room(&["ann"]);
            testing::set_level(&mut fixture.harness.router, level);
            let end_session = Command::Detach {
                session: id(session("ann")),
                stream: fixture.streams[0],
                closed: true,
            };
            fixture
                .harness
                .propose(2, command.as_ref().unwrap_or(&end_session));
            let (router, index) = (&fixture.harness.router, fixture.harness.index);
            assert_eq!(router.rooms().count(), 0, "{command:?}");
            let is_requested = command.is_some() && level == Level(6);
            assert_eq!(
                incarnation::last_erasure_index(router),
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
        max_users: u32::MAX,
    };
    let mut fixture = contacts::Fixture::new();
    fixture.harness.twins = None;
    testing::set_level(&mut fixture.harness.router, Level(6));
    let names: Vec<String> = (0..1100).map(|it| format!("a{it}")).collect();
    // The commands are in one entry, because the harness checks all users after each.
    let commands: Vec<_> = names.iter().map(|it| put(it.as_str()).encode()).collect();
    let (run, first) = (fixture.harness.at(1), fixture.harness.next_request(1));
    let header = fixture.harness.header(1, first, 1100);
    fixture.harness.requests.insert(run, first + 1099);
    fixture.harness.chunk(header, &commands);
    let is_swept = |it: &contacts::Fixture| incarnation::last_erasure_index(&it.harness.router) > 0;
    for name in ["a1", "a2", "a3"] {
        let item = format!("<item jid='{name}@{DOMAIN}'><group>family</group></item>");
        fixture.request(0, "set", &item);
    }
    fixture.heard(0);
    for name in ["a1", "a2", "a3"] {
        fixture.harness.propose(1, &Command::RemoveUser { name });
    }
    assert!(fixture.heard(0).is_empty() && !is_swept(&fixture));
    // The pass for the second and third removal begins after that for the first.
    for (command, revoked) in [
        (put("a3"), Some("a3@")),
        (Command::Tick, Some("a1@")),
        (Command::Tick, None),
        (Command::Tick, Some("a2@")),
    ] {
        assert_eq!(fixture.harness.router.deadline(), Some(0));
        fixture.harness.propose(1, &command);
        match (&fixture.heard(0)[..], revoked) {
            ([], None) => {}
            ([push], Some(jid)) => assert!(push.contains(jid) && !push.contains("family")),
            other => panic!("{other:?}"),
        }
    }
    assert!(is_swept(&fixture) && fixture.harness.router.deadline().is_none());
}
