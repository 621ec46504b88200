//! A room does what its owner has asked for, or says that it cannot.

use super::registration::register;
use super::*;
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};

fn submit(fixture: &mut Fixture, var: &str, value: &str) -> String {
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
         <field var='{var}'><value>{value}</value></field></x></query>",
        ns::MUC_OWNER
    );
    fixture.answer("ann", "set", ROOM, &form)
}

fn form(fixture: &mut Fixture) -> String {
    fixture.answer(
        "ann",
        "get",
        ROOM,
        &format!("<query xmlns='{}'/>", ns::MUC_OWNER),
    )
}

fn fix(fixture: &mut Fixture, field: &str) {
    let fixed = vec![field.to_owned()];
    fixture.set_service(
        &[],
        ServicePolicy {
            fixed,
            ..ServicePolicy::default()
        },
    );
}

fn enter_with(fixture: &mut Fixture, password: &str) {
    let x = format!("<x xmlns='{}'><password>{password}</password></x>", ns::MUC);
    fixture.presence("ann", &format!("{ROOM}/ann"), &x);
}

fn assert_restorable(fixture: &Fixture) {
    let router = &fixture.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
    check(router);
}

#[test]
fn a_visitor_does_not_become_a_member_by_registering() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    assert_eq!(register(&mut fixture, "bob", "bob"), "not-allowed");
    assert_eq!(fixture.room().affiliations.len(), 1);
}

#[test]
fn owners_and_administrators_review_the_members_of_earlier_registrations() {
    let mut fixture = Fixture::with_room_at(Level(6), &["ann"]);
    for user in USERS {
        assert_eq!(register(&mut fixture, user, user), "");
    }
    fixture.set_affiliation("eve@example.test", "member");
    fixture.harness.propose(1, &Command::Raise { to: Level(7) });

    let [ann, bob, cat, dan] = USERS.map(|it| format!("{it}@{DOMAIN}"));
    assert_eq!(
        fixture.room().self_registered(Level(7)),
        [&bob, &cat, &dan].into()
    );
    assert!(form(&mut fixture).contains(&bob));
    assert_restorable(&fixture);

    for (decision, jid) in [("remove", &ann), ("remove", &bob), ("keep", &cat)] {
        assert_eq!(
            submit(&mut fixture, &format!("x-self-registered-{decision}"), jid),
            ""
        );
    }
    let settings = fixture.room().settings.clone();
    let change = RoomChange {
        expected: Some(settings.clone()),
        settings,
        affiliations: vec![(dan.clone(), Affiliation::Member)],
    };
    let room = "hall".to_owned();
    fixture
        .harness
        .propose(1, &muc::Command::Put { room, change }.into());

    assert!(!form(&mut fixture).contains("x-self-registered"));
    let affiliations =
        [ann, bob, cat, dan].map(|it| fixture.harness.router.affiliation("hall", &it).as_str());
    assert_eq!(affiliations, ["owner", "none", "member", "member"]);
}

#[test]
fn the_password_of_the_creating_join_protects_the_room_or_the_join_fails() {
    let mut fixture = Fixture::new();
    enter_with(&mut fixture, "sesame");
    fixture.configure("ann", &[]);
    fixture.enter("bob");
    assert_eq!(fixture.heard("bob"), ["bob!not-authorized"]);
    assert_eq!(fixture.room().settings.password, "sesame");

    for (fixed, length) in [("roomsecret", 1), ("roomname", 1024)] {
        let mut fixture = Fixture::new();
        fix(&mut fixture, fixed);
        enter_with(&mut fixture, &"s".repeat(length));
        assert_eq!(fixture.heard("ann"), ["ann!not-acceptable"]);
        assert_eq!(fixture.harness.router.rooms().count(), 0);
    }
}

#[test]
fn a_service_keeps_its_default_for_the_archive_until_a_command_names_it() {
    let mut fixture = Fixture::new();
    let service = RoomService::new(ROOMS, 7, &[], &[]).into();
    let command = muc::Command::PutServiceWithArchive(service, ServicePolicy::default(), false);
    fixture.harness.propose(1, &command.into());
    fix(&mut fixture, "enablearchiving");
    fixture.harness.propose(1, &serve(ROOMS));

    fixture.enter("ann");
    assert_eq!(submit(&mut fixture, "mam", "1"), "");
    assert!(!fixture.room().is_archived());
    assert_restorable(&fixture);
}

#[test]
fn a_field_is_refused_only_if_ignoring_it_gives_less_privacy() {
    for (name, private, other) in [
        ("membersonly", "1", "0"),
        ("publicroom", "0", "1"),
        ("roomsecret", "s", ""),
        ("enablearchiving", "0", "1"),
        ("allowpm", "none", "anyone"),
        ("historylength", "0", "100"),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]);
        fix(&mut fixture, name);
        for (value, answer, title) in [(private, "not-acceptable", ""), (other, "", "n")] {
            assert_eq!(
                fixture.configure("ann", &[(name, value), ("roomname", "n")]),
                answer,
                "{name}"
            );
            assert_eq!(fixture.room().settings.name, title);
        }
    }

    let mut fixture = Fixture::with_room(&["ann"]);
    assert_eq!(
        submit(&mut fixture, "allow_private_messages", "0"),
        "not-acceptable"
    );
    fixture.configure("ann", &[("allowpm", "none")]);
    assert_eq!(submit(&mut fixture, "allow_private_messages", "0"), "");
}

#[test]
fn xep_0045_9_2_a_ban_keeps_its_reason_until_it_is_lifted() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let ban = |jid: &str, reason: &str| {
        format!("<item affiliation='outcast' jid='{jid}'><reason>{reason}</reason></item>")
    };
    let item = ban("bob@example.test", "spam &amp; eggs");
    fixture.administrate("ann", &item);
    fixture.set_affiliation("bob@example.test", "outcast");

    let list = format!(
        "<query xmlns='{}'><item affiliation='outcast'/></query>",
        ns::MUC_ADMIN
    );
    assert!(fixture.answer("ann", "get", ROOM, &list).contains(&item));
    assert_restorable(&fixture);

    fixture.set_affiliation("bob@example.test", "none");
    assert!(fixture.room().ban_reasons().is_empty());

    for number in 10..80 {
        let item = ban(&format!("u{number}@x.test"), &"r".repeat(918));
        assert_eq!(fixture.administrate("ann", &item), "");
    }
    let room = fixture.room();
    assert_eq!(
        (room.affiliations.len(), room.ban_reasons().len()),
        (71, 64)
    );
}

#[test]
fn xep_0045_9_a_request_to_change_lists_is_judged_as_a_whole() {
    let item = |user: &str, new: &str| format!("<item jid='{user}@{DOMAIN}' affiliation='{new}'/>");
    let moderators = "<item nick='cat' role='moderator'/><item nick='ann' role='moderator'/>";
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]);
    for (user, items, answer) in [
        ("ann", item("bob", "admin"), ""),
        ("bob", moderators.to_owned(), ""),
        ("bob", item("bob", "outcast"), "conflict"),
        ("ann", item("ann", "member"), "conflict"),
        ("ann", item("ann", "member") + &item("bob", "owner"), ""),
    ] {
        assert_eq!(fixture.administrate(user, &items), answer, "{items}");
    }

    let roles = fixture.room().occupants.values().map(|it| it.role);
    assert!(roles.eq([Role::Participant, Role::Moderator, Role::Moderator]));
}

#[test]
fn no_room_is_created_that_apps_would_confuse_with_another() {
    for (first, second) in [("straße", "strasse"), ("strasse", "straße")] {
        let mut fixture = Fixture::new();
        fixture.presence("ann", &format!("{first}@{ROOMS}/ann"), X);
        fixture.presence("bob", &format!("{second}@{ROOMS}/bob"), X);
        assert_eq!(fixture.heard("bob"), ["bob!not-acceptable"]);

        let settings = RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        };
        let change = RoomChange {
            expected: None,
            settings,
            affiliations: Vec::new(),
        };
        let room = second.to_owned();
        fixture
            .harness
            .propose(1, &muc::Command::Put { room, change }.into());
        assert!(
            fixture
                .harness
                .router
                .rooms()
                .map(|(name, _)| name)
                .eq([first])
        );
    }
}

#[test]
fn a_new_room_stays_private_if_its_first_form_is_refused() {
    let mut fixture = Fixture::new();
    fixture.enter("ann");
    let fields = [
        ("membersonly", "1"),
        ("publicroom", "0"),
        ("historylength", "0"),
    ];
    assert_eq!(fixture.configure("ann", &fields), "not-acceptable");

    fixture.harness.index += 60;
    fixture.enter("bob");
    assert_eq!(fixture.heard("bob"), ["bob!registration-required"]);
    assert!(!fixture.room().settings.public);
}
