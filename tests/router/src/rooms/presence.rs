//! Occupants enter, leave, and change their presence (XEP-0045, 7.1, 7.2, 7.6, 7.7 and 7.14).

use super::*;

#[test]
fn xep_0045_7_1_a_newcomer_gets_presences_history_and_subject_in_this_order() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.chat("bob", "one");
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><subject>tea</subject>"),
    );
    fixture.chat("ann", "two");
    fixture.forget();
    fixture.enter("cat");
    assert_eq!(
        fixture.heard("cat"),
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
    assert_eq!(
        fixture.heard("ann"),
        [seen],
        "moderators see real addresses"
    );
    assert_eq!(fixture.heard("bob"), ["+cat none participant"]);
}

#[test]
fn a_room_is_created_by_who_enters_first_and_locked_until_it_is_configured() {
    let mut fixture = Fixture::new();
    fixture.enter("ann");
    assert_eq!(
        fixture.heard("ann"),
        ["+ann owner moderator ann@example.test/r 110 201", "room: "]
    );
    fixture.enter("bob");
    assert_eq!(fixture.heard("bob"), ["bob!item-not-found"]);
    assert_eq!(fixture.configure("ann", &[]), "");
    fixture.enter("bob");
    assert_eq!(fixture.heard("bob").len(), 3);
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
        let mut fixture = Fixture::with_room(&["ann"]);
        fixture.configure("ann", settings);
        if !items.is_empty() {
            assert_eq!(fixture.administrate("ann", items), "");
        }
        fixture.forget();
        fixture.presence("bob", &format!("{ROOM}/bob"), content);
        let heard = fixture.heard("bob");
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
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.presence("bob", &format!("{ROOM}/ann"), X);
    let error = &fixture.harness.queue(session("bob"))[0];
    assert!(
        error.contains(&format!(" type='error'>{X}<error ")),
        "{error}"
    );
    assert_eq!(fixture.heard("bob"), ["ann!conflict"]);
    fixture.enter("bob");
    fixture.forget();
    fixture.presence("bob", &format!("{ROOM}/ann"), "");
    assert_eq!(fixture.heard("bob"), ["ann!conflict"]);
    assert_eq!(fixture.heard("ann"), [""; 0]);
}

#[test]
fn at_level_4_a_second_client_gets_a_nick_with_a_number_or_replaces_one_that_waits() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]).at_level(Level::CONFORMANCE);
    let second = 50;
    let stream = fixture.harness.propose(3, &client("ann", second, "phone"));
    let enter = format!("<presence from='ann@{DOMAIN}/phone' to='{ROOM}/ann'>{X}</presence>");
    fixture.harness.send(3, second, stream, &[&enter]);
    assert_eq!(fixture.heard("bob"), ["+ann 2 owner moderator"]);
    let queue = fixture.harness.session(second).queue.after(0);
    let own = queue
        .map(|item| told(&item.stanza))
        .find(|told| told.contains("110"));
    assert_eq!(
        own.as_deref(),
        Some("+ann 2 owner moderator ann@example.test/phone 110 210")
    );
    let leave = format!("<presence from='ann@{DOMAIN}/phone' to='{ROOM}' type='unavailable'/>");
    fixture.harness.send(3, second, stream, &[&leave]);
    fixture.forget();
    // The first client loses its stream, and the second one takes its place: nobody sees anybody
    // leave.
    let first = fixture.streams[0];
    fixture.harness.detach(2, session("ann"), first, false);
    fixture.harness.send(3, second, stream, &[&enter]);
    assert_eq!(fixture.heard("bob"), ["+ann owner moderator"]);
    assert_eq!(fixture.harness.queue(session("ann")).len(), 1);
    assert_eq!(fixture.room().occupants["ann"].session, Some(id(second)));
}

#[test]
fn presence_keeps_foreign_children_and_loses_forged_ones() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let foreign = "<stats xmlns='urn:x'><stat name='a' value='&lt;1'/></stats><show>away</show>";
    let forged = format!(
        "<x xmlns='{}'><status code='307'/></x><occupant-id xmlns='{}' id='1'/>",
        ns::MUC_USER,
        ns::OCCUPANT_ID
    );
    fixture.presence(
        "bob",
        &format!("{ROOM}/bob"),
        &format!("{forged}{foreign}{forged}"),
    );
    let got = fixture.harness.queue(session("ann"));
    assert_eq!(got.len(), 1);
    assert!(got[0].contains(foreign), "{}", got[0]);
    assert!(!got[0].contains("307"), "{}", got[0]);
    assert_eq!(got[0].matches("<occupant-id ").count(), 1, "{}", got[0]);
    assert!(!got[0].contains(" to="), "all share it: {}", got[0]);
}

#[test]
fn xep_0045_7_6_a_new_nick_is_told_in_two_steps() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.presence("bob", &format!("{ROOM}/rob"), "");
    assert_eq!(
        fixture.heard("ann"),
        [
            "-bob none participant bob@example.test/r rob 303",
            "+rob none participant bob@example.test/r"
        ]
    );
    assert_eq!(
        fixture.heard("bob"),
        [
            "-bob none participant bob@example.test/r rob 110 303",
            "+rob none participant bob@example.test/r 110"
        ]
    );
}

#[test]
fn a_client_that_enters_again_learns_everything_again() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.chat("ann", "hi");
    fixture.forget();
    fixture.enter("bob");
    let all = [
        "+ann owner moderator",
        "+bob none participant bob@example.test/r 110",
        "ann: (late) hi",
        "room: ",
    ];
    assert_eq!(fixture.heard("bob"), all);
}

#[test]
fn an_empty_room_ends_unless_it_is_persistent() {
    for (persistent, rooms) in [("0", 0), ("1", 1)] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        fixture.configure("ann", &[("persistentroom", persistent)]);
        fixture.forget();
        fixture.leave("ann");
        assert_eq!(
            fixture.heard("ann"),
            ["-ann owner none ann@example.test/r 110"]
        );
        assert_eq!(fixture.heard("bob"), ["-ann owner none"]);
        fixture.leave("bob");
        assert_eq!(fixture.harness.router.rooms().count(), rooms);
        fixture.leave("bob");
        assert_eq!(
            fixture.heard("bob"),
            ["-bob none none bob@example.test/r 110"]
        );
    }
}

#[test]
fn a_newcomer_gets_as_much_history_as_it_wants() {
    let mut fixture = Fixture::with_room(&["ann"]);
    for number in 0..60 {
        fixture.chat("ann", &format!("m{number}"));
        fixture.forget();
    }
    // The harness has one entry a second, and each message took five.
    let now = fixture.harness.index * 1000;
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
        let mut again = Fixture::with_room(&[]);
        again.harness = Harness {
            router: fixture.harness.router.clone(),
            runs: fixture.harness.runs.clone(),
            requests: fixture.harness.requests.clone(),
            events: Vec::new(),
            twins: fixture.harness.twins.clone(),
            ..fixture.harness
        };
        again.streams.clone_from(&fixture.streams);
        let x = format!("<x xmlns='{}'>{history}</x>", ns::MUC);
        again.presence("bob", &format!("{ROOM}/bob"), &x);
        let heard = again.heard("bob");
        let late = heard.iter().filter(|told| told.starts_with("ann: (late)"));
        assert_eq!(late.count(), expected, "{history}");
        assert!(expected == 0 || heard[heard.len() - 2].ends_with("m59"));
    }
}

#[test]
fn a_message_from_a_slow_clock_hides_no_earlier_history() {
    for (level, max, expected) in [
        (Level::GROUP_ROOMS, 9, "d"),
        (Level::UNSORTED_HISTORY, 9, "abd"),
        (Level::UNSORTED_HISTORY, 2, "bd"),
    ] {
        let mut fixture = Fixture::with_room_at(level, &["ann"]);
        for (minute, body) in [(61, "a"), (62, "b"), (30, "c"), (63, "d")] {
            fixture.harness.stopped = Some(minute * 60_000);
            fixture.chat("ann", body);
        }

        let history = format!("<history since='1970-01-01T01:00:00Z' maxstanzas='{max}'/>");
        let x = format!("<x xmlns='{}'>{history}</x>", ns::MUC);
        fixture.presence("bob", &format!("{ROOM}/bob"), &x);

        let heard = fixture.heard("bob");
        let late = heard.iter().filter_map(|it| it.strip_prefix("ann: (late)"));
        assert_eq!(late.map(str::trim).collect::<String>(), expected);
    }
}

#[test]
fn a_temporary_user_enters_only_its_room_and_cannot_pretend_to_be_another() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let come = |fixture: &mut Fixture, session: u128, room| {
        let username = format!("t{session}");
        let command = Command::BindTemporary {
            session: id(session),
            username: &username,
            claims: AnonymousClaims {
                origin: 1,
                room,
                identity: "<identity public='true'><user><name>Eve</name></user></identity>",
            },
            max: 9,
            max_per_origin: 9,
        };
        let stream = fixture.harness.propose(2, &command);
        let from = fixture.harness.session(session).name.as_str().to_owned();
        let forged = "<identity><user><name>Ann</name></user></identity>";
        let enter =
            format!("<presence from='{from}' to='{ROOM}/{username}'>{X}{forged}</presence>");
        fixture.harness.send(2, session, stream, &[&enter]);
        fixture.harness.queue(session)
    };
    let refused = come(&mut fixture, 11, Some("attic"));
    assert!(
        refused
            .last()
            .is_some_and(|last| last.contains("<not-allowed ")),
        "{refused:?}"
    );
    for (number, room) in [(12, Some("hall")), (13, None)] {
        fixture.forget();
        assert!(!come(&mut fixture, number, room).is_empty());
        let seen = fixture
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
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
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
    assert_eq!(fixture.answer("ann", "set", ROOM, &form), "");
    fixture.administrate("ann", "<item nick='bob' role='participant'/>");
    fixture.forget();
    fixture.enter("cat");
    let cat = fixture.heard("cat");
    assert_eq!(
        cat[..3],
        [
            "+ann owner moderator",
            "+bob none participant",
            "+cat none visitor cat@example.test/r 110"
        ]
    );
    fixture.enter("dan");
    assert!(
        !fixture.heard("dan").concat().contains("cat"),
        "nor by newcomers"
    );
    fixture.presence("cat", &format!("{ROOM}/cat"), "<show>away</show>");
    assert_eq!(
        fixture.heard("cat"),
        ["+cat none visitor cat@example.test/r 110"]
    );
    assert_eq!(fixture.heard("bob"), [""; 0]);
    // Who may speak is seen, and who may not any more seems to leave.
    fixture.administrate("ann", "<item nick='cat' role='participant'/>");
    assert_eq!(fixture.heard("bob"), ["+cat none participant"]);
    fixture.administrate("ann", "<item nick='cat' role='visitor'/>");
    assert_eq!(fixture.heard("bob"), ["-cat none none"]);
    assert_eq!(
        fixture.heard("cat"),
        [
            "+cat none participant cat@example.test/r 110",
            "+cat none visitor cat@example.test/r 110"
        ]
    );
    fixture.leave("cat");
    assert_eq!(
        fixture.heard("cat"),
        ["-cat none none cat@example.test/r 110"]
    );
    assert_eq!(fixture.heard("bob"), [""; 0], "nobody leaves twice");
}
