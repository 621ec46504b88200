//! A room does what its owner has asked for, or says that it cannot.

use super::registration::register;
use super::*;
use xmpp_core::modules::muc::{self, RoomService, ServicePolicy};

fn submit(place: &mut Place, var: &str, value: &str) -> String {
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
         <field var='{var}'><value>{value}</value></field></x></query>",
        ns::MUC_OWNER
    );
    place.answer("ann", "set", ROOM, &form)
}

fn form(place: &mut Place) -> String {
    place.answer(
        "ann",
        "get",
        ROOM,
        &format!("<query xmlns='{}'/>", ns::MUC_OWNER),
    )
}

fn fix(place: &mut Place, field: &str) {
    let fixed = vec![field.to_owned()];
    place.set_service(
        &[],
        ServicePolicy {
            fixed,
            ..ServicePolicy::default()
        },
    );
}

fn enter_with(place: &mut Place, password: &str) {
    let x = format!("<x xmlns='{}'><password>{password}</password></x>", ns::MUC);
    place.presence("ann", &format!("{ROOM}/ann"), &x);
}

fn assert_restorable(place: &Place) {
    let router = &place.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
    check(router);
}

#[test]
fn a_visitor_does_not_become_a_member_by_registering() {
    let mut place = Place::with_room(&["ann", "bob"]);
    assert_eq!(register(&mut place, "bob", "bob"), "not-allowed");
    assert_eq!(place.room().affiliations.len(), 1);
}

#[test]
fn owners_and_administrators_review_the_members_of_earlier_registrations() {
    let mut place = Place::with_room_at(Level(6), &["ann"]);
    for user in USERS {
        assert_eq!(register(&mut place, user, user), "");
    }
    place.set_affiliation("eve@example.test", "member");
    place.harness.propose(1, &Command::Raise { to: Level(7) });

    let [ann, bob, cat, dan] = USERS.map(|it| format!("{it}@{DOMAIN}"));
    assert_eq!(
        place.room().self_registered(Level(7)),
        [&bob, &cat, &dan].into()
    );
    assert!(form(&mut place).contains(&bob));
    assert_restorable(&place);

    for (decision, jid) in [("remove", &ann), ("remove", &bob), ("keep", &cat)] {
        assert_eq!(
            submit(&mut place, &format!("x-self-registered-{decision}"), jid),
            ""
        );
    }
    let settings = place.room().settings.clone();
    let change = RoomChange {
        expected: Some(settings.clone()),
        settings,
        affiliations: vec![(dan.clone(), Affiliation::Member)],
    };
    let room = "hall".to_owned();
    place
        .harness
        .propose(1, &muc::Command::Put { room, change }.into());

    assert!(!form(&mut place).contains("x-self-registered"));
    let affiliations =
        [ann, bob, cat, dan].map(|it| place.harness.router.affiliation("hall", &it).as_str());
    assert_eq!(affiliations, ["owner", "none", "member", "member"]);
}

#[test]
fn the_password_of_the_creating_join_protects_the_room_or_the_join_fails() {
    let mut place = Place::new();
    enter_with(&mut place, "sesame");
    place.configure("ann", &[]);
    place.enter("bob");
    assert_eq!(place.heard("bob"), ["bob!not-authorized"]);
    assert_eq!(place.room().settings.password, "sesame");

    for (fixed, length) in [("roomsecret", 1), ("roomname", 1024)] {
        let mut place = Place::new();
        fix(&mut place, fixed);
        enter_with(&mut place, &"s".repeat(length));
        assert_eq!(place.heard("ann"), ["ann!not-acceptable"]);
        assert_eq!(place.harness.router.rooms().count(), 0);
    }
}

#[test]
fn a_service_keeps_its_default_for_the_archive_until_a_command_names_it() {
    let mut place = Place::new();
    let service = RoomService::new(ROOMS, 7, &[], &[]).into();
    let command = muc::Command::PutServiceWithArchive(service, ServicePolicy::default(), false);
    place.harness.propose(1, &command.into());
    fix(&mut place, "enablearchiving");
    place.harness.propose(1, &serve(ROOMS));

    place.enter("ann");
    assert_eq!(submit(&mut place, "mam", "1"), "");
    assert!(!place.room().is_archived());
    assert_restorable(&place);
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
        let mut place = Place::with_room(&["ann"]);
        fix(&mut place, name);
        for (value, answer, title) in [(private, "not-acceptable", ""), (other, "", "n")] {
            assert_eq!(
                place.configure("ann", &[(name, value), ("roomname", "n")]),
                answer,
                "{name}"
            );
            assert_eq!(place.room().settings.name, title);
        }
    }

    let mut place = Place::with_room(&["ann"]);
    assert_eq!(
        submit(&mut place, "allow_private_messages", "0"),
        "not-acceptable"
    );
    place.configure("ann", &[("allowpm", "none")]);
    assert_eq!(submit(&mut place, "allow_private_messages", "0"), "");
}

#[test]
fn xep_0045_9_2_a_ban_keeps_its_reason_until_it_is_lifted() {
    let mut place = Place::with_room(&["ann"]);
    let ban = |jid: &str, reason: &str| {
        format!("<item affiliation='outcast' jid='{jid}'><reason>{reason}</reason></item>")
    };
    let item = ban("bob@example.test", "spam &amp; eggs");
    place.administrate("ann", &item);
    place.set_affiliation("bob@example.test", "outcast");

    let list = format!(
        "<query xmlns='{}'><item affiliation='outcast'/></query>",
        ns::MUC_ADMIN
    );
    assert!(place.answer("ann", "get", ROOM, &list).contains(&item));
    assert_restorable(&place);

    place.set_affiliation("bob@example.test", "none");
    assert!(place.room().ban_reasons().is_empty());

    for number in 10..80 {
        let item = ban(&format!("u{number}@x.test"), &"r".repeat(918));
        assert_eq!(place.administrate("ann", &item), "");
    }
    let room = place.room();
    assert_eq!(
        (room.affiliations.len(), room.ban_reasons().len()),
        (71, 64)
    );
}

#[test]
fn xep_0045_9_a_request_to_change_lists_is_judged_as_a_whole() {
    let item = |user: &str, new: &str| format!("<item jid='{user}@{DOMAIN}' affiliation='{new}'/>");
    let moderators = "<item nick='cat' role='moderator'/><item nick='ann' role='moderator'/>";
    let mut place = Place::with_room(&["ann", "bob", "cat"]);
    for (user, items, answer) in [
        ("ann", item("bob", "admin"), ""),
        ("bob", moderators.to_owned(), ""),
        ("bob", item("bob", "outcast"), "conflict"),
        ("ann", item("ann", "member"), "conflict"),
        ("ann", item("ann", "member") + &item("bob", "owner"), ""),
    ] {
        assert_eq!(place.administrate(user, &items), answer, "{items}");
    }

    let roles = place.room().occupants.values().map(|it| it.role);
    assert!(roles.eq([Role::Participant, Role::Moderator, Role::Moderator]));
}

#[test]
fn no_room_is_created_that_apps_would_confuse_with_another() {
    for (first, second) in [("straße", "strasse"), ("strasse", "straße")] {
        let mut place = Place::new();
        place.presence("ann", &format!("{first}@{ROOMS}/ann"), X);
        place.presence("bob", &format!("{second}@{ROOMS}/bob"), X);
        assert_eq!(place.heard("bob"), ["bob!not-acceptable"]);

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
        place
            .harness
            .propose(1, &muc::Command::Put { room, change }.into());
        assert!(
            place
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
    let mut place = Place::new();
    place.enter("ann");
    let fields = [
        ("membersonly", "1"),
        ("publicroom", "0"),
        ("historylength", "0"),
    ];
    assert_eq!(place.configure("ann", &fields), "not-acceptable");

    place.harness.index += 60;
    place.enter("bob");
    assert_eq!(place.heard("bob"), ["bob!registration-required"]);
    assert!(!place.room().settings.public);
}
