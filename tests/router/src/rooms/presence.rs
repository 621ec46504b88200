//! Occupants enter, leave, and change their presence (XEP-0045, 7.1, 7.2, 7.6, 7.7 and 7.14).

use super::*;

#[test]
fn xep_0045_7_1_a_newcomer_gets_presences_history_and_subject_in_this_order() {
    let mut place = Place::with_room(&["ann", "bob"]);
    place.chat("bob", "one");
    place.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>tea</subject>"),
    );
    place.chat("ann", "two");
    place.forget();
    place.enter("cat");
    assert_eq!(
        place.heard("cat"),
        [
            "+ann owner moderator",
            "+bob none participant",
            "+cat none participant cat@example.test/r 110",
            "bob: (late) one",
            "ann: (late) two",
            "ann: (late) tea",
        ]
    );
    let seen = "+cat none participant cat@example.test/r";
    assert_eq!(place.heard("ann"), [seen], "moderators see real addresses");
    assert_eq!(place.heard("bob"), ["+cat none participant"]);
}

#[test]
fn a_room_is_created_by_who_enters_first_and_locked_until_it_is_configured() {
    let mut place = Place::new();
    place.enter("ann");
    assert_eq!(
        place.heard("ann"),
        ["+ann owner moderator ann@example.test/r 110 201", "room: "]
    );
    place.enter("bob");
    assert_eq!(place.heard("bob"), ["bob!item-not-found"]);
    assert_eq!(place.configure("ann", &[]), "");
    place.enter("bob");
    assert_eq!(place.heard("bob").len(), 3);
}

#[test]
fn xep_0045_7_2_who_may_not_enter_gets_the_right_error() {
    let member = "<item affiliation='member' jid='cat@example.test'/>";
    let banned = "<item affiliation='outcast' jid='bob@example.test'/>";
    let with =
        |password: &str| format!("<x xmlns='{}'><password>{password}</password></x>", ns::MUC);
    for (settings, items, content, expected) in [
        (
            &[][..],
            "",
            X,
            "+bob none participant bob@example.test/r 110",
        ),
        (&[], banned, X, "bob!forbidden"),
        (&[], "", "", "-bob none none 110 307 333"),
        (
            &[("membersonly", "1")],
            member,
            X,
            "bob!registration-required",
        ),
        (
            &[("moderatedroom", "1")],
            "",
            X,
            "+bob none visitor bob@example.test/r 110",
        ),
        (&[("roomsecret", "s")], "", X, "bob!not-authorized"),
        (&[("roomsecret", "s")], "", &with("t"), "bob!not-authorized"),
        (
            &[("roomsecret", "s")],
            "",
            &with("s"),
            "+bob none participant bob@example.test/r 110",
        ),
        (&[("maxusers", "1")], "", X, "bob!service-unavailable"),
        (
            &[("maxusers", "1")],
            "<item affiliation='admin' jid='bob@example.test'/>",
            X,
            "+bob admin moderator bob@example.test/r 110",
        ),
        (
            &[("whois", "anyone"), ("enablelogging", "1")],
            "",
            X,
            "+bob none participant bob@example.test/r 110 100 170",
        ),
    ] {
        let mut place = Place::with_room(&["ann"]);
        place.configure("ann", settings);
        if !items.is_empty() {
            assert_eq!(place.administrate("ann", items), "");
        }
        place.forget();
        place.presence("bob", &format!("{ROOM}/bob"), content);
        let heard = place.heard("bob");
        let own = heard.iter().find(|told| told.contains("bob"));
        assert_eq!(
            own.map(String::as_str),
            Some(expected),
            "{settings:?} {items}"
        );
    }
}

#[test]
fn a_nick_belongs_to_one_user_at_a_time() {
    let mut place = Place::with_room(&["ann"]);
    place.presence("bob", &format!("{ROOM}/ann"), X);
    let error = &place.harness.queue(session("bob"))[0];
    assert!(
        error.contains(&format!(" type='error'>{X}<error ")),
        "{error}"
    );
    assert_eq!(place.heard("bob"), ["ann!conflict"]);
    place.enter("bob");
    place.forget();
    place.presence("bob", &format!("{ROOM}/ann"), "");
    assert_eq!(place.heard("bob"), ["ann!conflict"]);
    assert_eq!(place.heard("ann"), [""; 0]);
}

#[test]
fn at_level_4_a_second_client_gets_a_nick_with_a_number_or_replaces_one_that_waits() {
    let mut place = Place::with_room(&["ann", "bob"]).at_level(Level::CONFORMANCE);
    let second = 50;
    let stream = place.harness.propose(3, &client("ann", second, "phone"));
    let enter = format!("<presence from='ann@{DOMAIN}/phone' to='{ROOM}/ann'>{X}</presence>");
    place.harness.send(3, second, stream, &[&enter]);
    assert_eq!(place.heard("bob"), ["+ann 2 owner moderator"]);
    let queue = place.harness.session(second).queue.after(0);
    let own = queue
        .map(|item| told(&item.stanza))
        .find(|told| told.contains("110"));
    assert_eq!(
        own.as_deref(),
        Some("+ann 2 owner moderator ann@example.test/phone 110 210")
    );
    let leave = format!("<presence from='ann@{DOMAIN}/phone' to='{ROOM}' type='unavailable'/>");
    place.harness.send(3, second, stream, &[&leave]);
    place.forget();
    // The first client loses its stream, and the second one takes its place: nobody sees anybody
    // leave.
    let first = place.streams[0];
    place.harness.detach(2, session("ann"), first, false);
    place.harness.send(3, second, stream, &[&enter]);
    assert_eq!(place.heard("bob"), ["+ann owner moderator"]);
    assert_eq!(place.harness.queue(session("ann")).len(), 1);
    assert_eq!(place.room().occupants["ann"].session, Some(id(second)));
}

#[test]
fn presence_keeps_foreign_children_and_loses_forged_ones() {
    let mut place = Place::with_room(&["ann", "bob"]);
    let foreign = "<stats xmlns='urn:x'><stat name='a' value='&lt;1'/></stats><show>away</show>";
    let forged = format!(
        "<x xmlns='{}'><status code='307'/></x><occupant-id xmlns='{}' id='1'/>",
        ns::MUC_USER,
        ns::OCCUPANT_ID
    );
    place.presence(
        "bob",
        &format!("{ROOM}/bob"),
        &format!("{forged}{foreign}{forged}"),
    );
    let got = place.harness.queue(session("ann"));
    assert_eq!(got.len(), 1);
    assert!(got[0].contains(foreign), "{}", got[0]);
    assert!(!got[0].contains("307"), "{}", got[0]);
    assert_eq!(got[0].matches("<occupant-id ").count(), 1, "{}", got[0]);
    assert!(!got[0].contains(" to="), "all share it: {}", got[0]);
}

#[test]
fn xep_0045_7_6_a_new_nick_is_told_in_two_steps() {
    let mut place = Place::with_room(&["ann", "bob"]);
    place.presence("bob", &format!("{ROOM}/rob"), "");
    assert_eq!(
        place.heard("ann"),
        [
            "-bob none participant bob@example.test/r rob 303",
            "+rob none participant bob@example.test/r"
        ]
    );
    assert_eq!(
        place.heard("bob"),
        [
            "-bob none participant bob@example.test/r rob 110 303",
            "+rob none participant bob@example.test/r 110"
        ]
    );
}

#[test]
fn a_client_that_enters_again_learns_everything_again() {
    let mut place = Place::with_room(&["ann", "bob"]);
    place.chat("ann", "hi");
    place.forget();
    place.enter("bob");
    let all = [
        "+ann owner moderator",
        "+bob none participant bob@example.test/r 110",
        "ann: (late) hi",
        "room: ",
    ];
    assert_eq!(place.heard("bob"), all);
}

#[test]
fn an_empty_room_ends_unless_it_is_persistent() {
    for (persistent, rooms) in [("0", 0), ("1", 1)] {
        let mut place = Place::with_room(&["ann", "bob"]);
        place.configure("ann", &[("persistentroom", persistent)]);
        place.forget();
        place.leave("ann");
        assert_eq!(
            place.heard("ann"),
            ["-ann owner none ann@example.test/r 110"]
        );
        assert_eq!(place.heard("bob"), ["-ann owner none"]);
        place.leave("bob");
        assert_eq!(place.harness.router.rooms().count(), rooms);
        place.leave("bob");
        assert_eq!(
            place.heard("bob"),
            ["-bob none none bob@example.test/r 110"]
        );
    }
}

#[test]
fn a_newcomer_gets_as_much_history_as_it_wants() {
    let mut place = Place::with_room(&["ann"]);
    for number in 0..60 {
        place.chat("ann", &format!("m{number}"));
        place.forget();
    }
    // The harness has one entry a second, and each message took five.
    let now = place.harness.index * 1000;
    let since = jiff::Timestamp::from_millisecond(now as i64 - 12_000).expect("a time");
    for (history, expected) in [
        ("", 50),
        ("<history/>", 50),
        ("<history maxstanzas='0'/>", 0),
        ("<history maxstanzas='7'/>", 7),
        ("<history maxstanzas='-1'/>", 50),
        ("<history maxchars='0'/>", 0),
        ("<history seconds='12'/>", 2),
        (&format!("<history since='{since}'/>"), 2),
        (&format!("<history since='{since}' maxstanzas='1'/>"), 1),
    ] {
        let mut again = Place::with_room(&[]);
        again.harness = Harness {
            router: place.harness.router.clone(),
            runs: place.harness.runs.clone(),
            requests: place.harness.requests.clone(),
            events: Vec::new(),
            twins: place.harness.twins.clone(),
            ..place.harness
        };
        again.streams.clone_from(&place.streams);
        let x = format!("<x xmlns='{}'>{history}</x>", ns::MUC);
        again.presence("bob", &format!("{ROOM}/bob"), &x);
        let heard = again.heard("bob");
        let late = heard.iter().filter(|told| told.starts_with("ann: (late)"));
        assert_eq!(late.count(), expected, "{history}");
        assert!(expected == 0 || heard[heard.len() - 2].ends_with("m59"));
    }
}

#[test]
fn a_temporary_user_enters_only_its_room_and_cannot_pretend_to_be_another() {
    let mut place = Place::with_room(&["ann"]);
    let come = |place: &mut Place, session: u128, room| {
        let username = format!("t{session}");
        let command = Command::BindTemporary {
            session: id(session),
            username: &username,
            claims: AnonymousClaims {
                origin: 1,
                room,
                identity: "<identity><user><name>Eve</name></user></identity>",
            },
            most: 9,
            most_of_origin: 9,
        };
        let stream = place.harness.propose(2, &command);
        let from = place.harness.session(session).name.as_str().to_owned();
        let forged = "<identity><user><name>Ann</name></user></identity>";
        let enter =
            format!("<presence from='{from}' to='{ROOM}/{username}'>{X}{forged}</presence>");
        place.harness.send(2, session, stream, &[&enter]);
        place.harness.queue(session)
    };
    let refused = come(&mut place, 11, Some("attic"));
    assert!(
        refused
            .last()
            .is_some_and(|last| last.contains("<not-allowed ")),
        "{refused:?}"
    );
    for (number, room) in [(12, Some("hall")), (13, None)] {
        place.forget();
        assert!(!come(&mut place, number, room).is_empty());
        let seen = place
            .harness
            .queue(session("ann"))
            .pop()
            .expect("she sees it");
        assert!(
            seen.contains("<name>Eve</name>") && !seen.contains("Ann"),
            "{seen}"
        );
    }
}

#[test]
fn occupants_whose_role_is_silent_are_seen_by_nobody_else() {
    let mut place = Place::with_room(&["ann", "bob"]);
    let shown = |roles: &[&str]| {
        let values: String = roles
            .iter()
            .map(|role| format!("<value>{role}</value>"))
            .collect();
        format!(
            "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'>\
             <field var='muc#roomconfig_presencebroadcast'>{values}</field>\
             <field var='muc#roomconfig_moderatedroom'><value>1</value></field></x></query>",
            ns::MUC_OWNER
        )
    };
    let form = shown(&["moderator", "participant"]);
    assert_eq!(place.answer("ann", "set", ROOM, &form), "");
    place.administrate("ann", "<item nick='bob' role='participant'/>");
    place.forget();
    place.enter("cat");
    let cat = place.heard("cat");
    assert_eq!(
        cat[..3],
        [
            "+ann owner moderator",
            "+bob none participant",
            "+cat none visitor cat@example.test/r 110"
        ]
    );
    place.enter("dan");
    assert!(
        !place.heard("dan").concat().contains("cat"),
        "nor by newcomers"
    );
    place.presence("cat", &format!("{ROOM}/cat"), "<show>away</show>");
    assert_eq!(
        place.heard("cat"),
        ["+cat none visitor cat@example.test/r 110"]
    );
    assert_eq!(place.heard("bob"), [""; 0]);
    // Who may speak is seen, and who may not any more seems to leave.
    place.administrate("ann", "<item nick='cat' role='participant'/>");
    assert_eq!(place.heard("bob"), ["+cat none participant"]);
    place.administrate("ann", "<item nick='cat' role='visitor'/>");
    assert_eq!(place.heard("bob"), ["-cat none none"]);
    assert_eq!(
        place.heard("cat"),
        [
            "+cat none participant cat@example.test/r 110",
            "+cat none visitor cat@example.test/r 110"
        ]
    );
    place.leave("cat");
    assert_eq!(
        place.heard("cat"),
        ["-cat none none cat@example.test/r 110"]
    );
    assert_eq!(place.heard("bob"), [""; 0], "nobody leaves twice");
}
