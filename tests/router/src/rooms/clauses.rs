//! The clauses of XEP-0045 that rooms follow from level 5 on. Each case also shows that level 4
//! stays as it was.

use super::*;

/// What `story` ends with in a room of ann, bob and cat, at level 4 and at level 5.
fn at_both<T>(story: impl Fn(&mut Fixture) -> T) -> [T; 2] {
    [Level::CONFORMANCE, Level(5)]
        .map(|level| story(&mut Fixture::with_room(&["ann", "bob", "cat"]).at_level(level)))
}

#[test]
fn xep_0045_9_5_members_of_a_semi_anonymous_room_get_no_lists() {
    for (whois, open) in [("moderators", [true, false]), ("anyone", [true, true])] {
        let found = at_both(|fixture| {
            fixture.administrate("ann", "<item jid='bob@example.test' affiliation='member'/>");
            fixture.configure("ann", &[("membersonly", "1"), ("whois", whois)]);
            let query = format!(
                "<query xmlns='{}'><item affiliation='owner'/></query>",
                ns::MUC_ADMIN
            );
            fixture.answer("bob", "get", ROOM, &query).contains("ann@")
        });
        assert_eq!(found, open, "{whois}");
    }
}

#[test]
fn xep_0045_17_4_an_item_with_role_and_affiliation_is_refused() {
    let item = "<item nick='bob' role='none' affiliation='outcast'/>";
    assert_eq!(
        at_both(|fixture| fixture.administrate("ann", item)),
        ["", "bad-request"]
    );
}

#[test]
fn xep_0045_9_5_the_nick_of_a_new_member_is_reserved() {
    let found = at_both(|fixture| {
        fixture.administrate(
            "ann",
            "<item jid='eve@example.test' affiliation='member' nick='dan'/>",
        );
        fixture.enter("dan");
        fixture.heard("dan") == ["dan!conflict"]
    });
    assert_eq!(found, [false, true]);
}

#[test]
fn xep_0045_8_4_nobody_takes_the_voice_of_an_equal() {
    let found = at_both(|fixture| {
        fixture.administrate("ann", "<item nick='bob' role='moderator'/>");
        fixture.administrate("bob", "<item nick='cat' role='visitor'/>")
    });
    assert_eq!(found, ["", "not-allowed"]);
}

#[test]
fn xep_0045_7_2_18_a_presence_of_somebody_outside_is_answered_by_a_kick() {
    let found = at_both(|fixture| {
        fixture.presence("dan", &format!("{ROOM}/dan"), "");
        fixture.heard("dan").concat()
    });
    assert_eq!(found, ["dan!item-not-found", "-dan none none 110 307 333"]);
}

#[test]
fn xep_0045_17_1_a_blank_nick_is_refused() {
    let found = at_both(|fixture| {
        fixture.presence("dan", &format!("{ROOM}/\u{2800}"), X);
        fixture.heard("dan") == ["\u{2800}!not-acceptable"]
    });
    assert_eq!(found, [false, true]);
}

#[test]
fn hints_decide_what_the_history_keeps_and_a_thread_has_its_own_subject() {
    for (content, kept) in [
        (
            "<body>a</body><no-store xmlns='urn:xmpp:hints'/>",
            [true, false],
        ),
        (
            "<body>a</body><no-permanent-store xmlns='urn:xmpp:hints'/>",
            [true, false],
        ),
        (
            "<a xmlns='urn:a'/><store xmlns='urn:xmpp:hints'/>",
            [false, true],
        ),
        ("<subject>a</subject><thread>t</thread>", [true, false]),
    ] {
        let found = at_both(|fixture| {
            fixture.say(
                "ann",
                "message",
                &format!("to='{ROOM}' type='groupchat'>{content}"),
            );
            fixture.enter("dan");
            fixture
                .heard("dan")
                .iter()
                .any(|it| it.starts_with("ann: (late)"))
        });
        assert_eq!(found, kept, "{content}");
    }
}

#[test]
fn xep_0045_16_5_forms_have_the_registered_types() {
    let found = at_both(|fixture| {
        let form = fixture.answer(
            "ann",
            "get",
            ROOM,
            &format!("<query xmlns='{}'/>", ns::MUC_OWNER),
        );
        let about = fixture.answer(
            "ann",
            "get",
            ROOM,
            &format!("<query xmlns='{}'/>", ns::DISCO_INFO),
        );
        [
            form.contains("maxusers' type='list-single'"),
            about.contains("allowpm' type='list-single'"),
        ]
    });
    assert_eq!(found, [[false; 2], [true; 2]]);
}

#[test]
fn a_room_that_nobody_configures_opens_after_a_minute() {
    for (level, opens) in [(Level::CONFORMANCE, false), (Level(5), true)] {
        let mut fixture = Fixture::new().at_level(level);
        fixture.enter("ann");
        fixture.enter("bob");
        assert_eq!(fixture.heard("bob"), ["bob!item-not-found"]);
        // The harness lets a second pass with each entry.
        fixture.harness.index += 60;
        fixture.enter("bob");
        assert_eq!(fixture.room().occupants.contains_key("bob"), opens);
    }
}

#[test]
fn xep_0045_6_3_the_list_of_rooms_comes_in_pages() {
    let mut fixture = Fixture::new();
    for name in ["a", "b", "c"] {
        fixture.presence("ann", &format!("{name}@{ROOMS}/ann"), X);
    }
    for (set, expected) in [
        (
            "<max>2</max>",
            "<first index='0'>a</first><last>b</last><count>3",
        ),
        (
            "<max>2</max><after>b</after>",
            "<first index='2'>c</first><last>c</last><count>3",
        ),
        (
            "<max>1</max><before/>",
            "<first index='2'>c</first><last>c</last><count>3",
        ),
        ("<index>9</index>", "'><count>3"),
        ("<max>few</max>", "bad-request"),
    ] {
        let query = format!(
            "<query xmlns='{}'><set xmlns='{}'>{set}</set></query>",
            ns::DISCO_ITEMS,
            ns::RESULT_SET
        );
        let answer = fixture.answer("ann", "get", ROOMS, &query);
        assert!(answer.contains(expected), "{set}: {answer}");
    }
}

#[test]
fn addresses_and_nicks_in_a_stanza_to_a_room_are_normalised_or_refused() {
    let invite = |to: &str| format!("<x xmlns='{}'><invite to='{to}'/></x>", ns::MUC_USER);
    let item = |nick: &str| {
        format!(
            "<query xmlns='{}'><item nick='{nick}' role='none'/></query>",
            ns::MUC_ADMIN
        )
    };
    let field = |nick: &str| {
        format!(
            "<x xmlns='{}'><field var='muc#roomnick'><value>{nick}</value></field></x>",
            ns::FORM
        )
    };
    for (given, expected) in [
        (
            invite("\u{c5}se@Example.TEST."),
            Ok(invite("\u{e5}se@example.test")),
        ),
        (
            invite("a&#10;b@example.test"),
            Err(StanzaCondition::BadRequest),
        ),
        (item("A\u{30a}\u{a0}b"), Ok(item("\u{c5} b"))),
        (item("a\u{9b}"), Err(StanzaCondition::NotAcceptable)),
        (field("e\u{301}"), Ok(field("\u{e9}"))),
    ] {
        let mut stanza = stanza(&format!(
            "<message from='a.{DOMAIN}' to='{ROOM}'>{given}</message>"
        ));
        let done = stanza.normalise_for_rooms(|it| it == ROOMS, |_| true);
        let content = String::from_utf8_lossy(stanza.content());
        let found = done.map(|()| content.trim_end_matches("</message>").to_owned());
        assert_eq!(found, expected);
    }
}
