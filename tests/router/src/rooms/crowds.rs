//! What keeps a room of many occupants cheap.

use super::*;

#[test]
fn of_the_presences_that_wait_for_a_client_the_newest_of_each_occupant_is_left() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]);
    let muted = |fixture: &mut Fixture, user: &str, is: usize| {
        let content = format!("<audiomuted>{is}</audiomuted>");
        fixture.presence(user, &format!("{ROOM}/{user}"), &content);
    };
    let stream = fixture.streams[session("cat") as usize - 1];
    let condense = Command::Condense {
        session: id(session("cat")),
        stream,
        written: 0,
    };
    for number in 0..3 {
        muted(&mut fixture, "ann", number);
        muted(&mut fixture, "bob", number);
    }
    // What an occupant does never comes before the presence that it had then.
    fixture.chat("bob", "hi");
    muted(&mut fixture, "bob", 3);
    muted(&mut fixture, "bob", 4);
    fixture.administrate(
        "ann",
        "<item nick='bob' role='none'><reason>noise</reason></item>",
    );
    fixture.enter("bob");
    muted(&mut fixture, "bob", 5);
    fixture.harness.propose(2, &condense);
    let waits = fixture.harness.queue(session("cat"));
    let muted = |text: &String| {
        let rest = text.split("<audiomuted>").nth(1)?;
        rest.chars().next()
    };
    let found: Vec<Option<char>> = waits.iter().map(muted).collect();
    assert_eq!(
        found,
        [Some('2'), Some('2'), None, Some('4'), None, Some('5')]
    );
    assert_eq!(
        fixture.heard("cat"),
        [
            "+ann owner moderator",
            "+bob none participant",
            "bob: hi",
            "+bob none participant",
            "-bob none none 'noise' 307",
            "+bob none participant"
        ]
    );
}

#[test]
fn a_newcomer_gets_the_presence_of_an_occupant_as_the_others_got_it() {
    for (whois, shows_address) in [("moderators", false), ("anyone", true)] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        fixture.configure("ann", &[("whois", whois)]);
        let stream = fixture.harness.propose(2, &client("cat", 9, "a'&"));
        let from = format!("cat@{DOMAIN}/a&apos;&amp;");
        let join = format!("<presence from='{from}' to='{ROOM}/cat'>{X}</presence>");
        fixture.harness.send(2, 9, stream, &[&join]);
        let told = fixture.harness.queue(session("bob")).pop().expect("told");

        fixture.enter("dan");
        assert!(fixture.harness.queue(session("dan")).contains(&told));
        assert_eq!(told.contains(&from), shows_address, "{told}");
    }
}

#[test]
fn those_who_leave_together_are_not_told_of_each_other() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat", "dan"]);
    fixture.administrate("ann", "<item affiliation='member' jid='dan@example.test'/>");
    fixture.forget();
    fixture.configure("ann", &[("membersonly", "1")]);
    assert_eq!(
        fixture.heard("bob"),
        ["-bob none none bob@example.test/r 110 322"]
    );
    assert_eq!(
        fixture.heard("cat"),
        ["-cat none none cat@example.test/r 110 322"]
    );
    let mut dan = fixture.heard("dan");
    dan.sort();
    assert_eq!(
        dan,
        ["-bob none none 322", "-cat none none 322", "room:  104"]
    );
}

#[test]
fn newcomers_share_what_they_are_told_of_the_others() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let long = "x".repeat(10_000);
    fixture.presence(
        "ann",
        &format!("{ROOM}/ann"),
        &format!("<status>{long}</status>"),
    );
    fixture.forget();
    let before = fixture.harness.router.queued_bytes();
    for user in ["bob", "cat", "dan"] {
        fixture.enter(user);
    }
    let more = fixture.harness.router.queued_bytes() - before;
    assert!((10_000..20_000).contains(&more), "{more}");
    let text = |router: &Router, user| {
        let queue = &router.session(id(session(user))).expect("there").queue;
        let first = queue.after(0).next().expect("ann").clone();
        assert_eq!(told(&first.stanza), "+ann owner moderator");
        first.stanza.bytes.as_ptr()
    };
    let router = &fixture.harness.router;
    assert_eq!(text(router, "bob"), text(router, "dan"));
    let again = restored(&snapshot(router)).expect("whole");
    assert_eq!(again, *router);
}

#[test]
fn a_room_does_not_keep_what_a_newcomer_has_confirmed() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.forget();
    fixture.enter("bob");
    let bob = fixture.harness.router.session(id(session("bob")));
    let first = bob.and_then(|it| it.queue.after(0).next());
    let presence = first.expect("a presence").stanza.clone();
    assert_eq!(told(&presence), "+ann owner moderator");

    fixture.forget();
    assert!(presence.bytes.is_unique());
}

#[test]
fn a_request_of_a_newcomer_never_comes_before_its_first_presence() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.enter("bob");
    fixture.ask(
        "bob",
        "set",
        &format!("{ROOM}/ann"),
        "<call xmlns='urn:x'/>",
    );
    fixture.presence("bob", &format!("{ROOM}/bob"), "");
    testing::condense(&mut fixture.harness.router, id(session("ann")));
    assert_eq!(fixture.heard("ann")[1], "bob set");
}

#[test]
fn each_of_a_crowd_is_told_at_once_that_it_has_lost_voice() {
    const GUESTS: usize = 400;
    let mut fixture = Fixture::with_room(&["ann"]);
    // The joins are cheap while nobody sees them.
    fixture.configure("ann", &[("presencebroadcast", "moderator")]);
    for number in 0..GUESTS {
        let join =
            format!("<presence from='g{number}@a.{DOMAIN}/r' to='{ROOM}/g{number}'>{X}</presence>");
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&join]);
    }
    fixture.configure("ann", &[("moderatedroom", "1")]);

    let occupants = fixture.room().occupants.values();
    assert_eq!(
        occupants.filter(|it| it.role == Role::Visitor).count(),
        GUESTS
    );
    let told = fixture.harness.queue(BRIDGE);
    assert_eq!(
        told.iter()
            .filter(|it| it.contains("role='visitor'"))
            .count(),
        GUESTS
    );
}

#[test]
fn the_login_of_a_member_is_not_estimated_like_a_crowd() {
    let mut fixture = Fixture::with_room(&["ann"]);
    let fan_out = |fixture: &Fixture, text: String| {
        let stanza = stanza(&text);
        fixture.harness.router.fan_out(&stanza)
    };
    let join = |user| format!("<presence from='{}' to='{ROOM}/{user}'/>", full(user));
    let query = |namespace| {
        let from = full("ann");
        format!("<iq from='{from}' to='{ROOM}' type='set' id='1'><query xmlns='{namespace}'/></iq>")
    };

    assert_eq!(fan_out(&fixture, query("urn:xmpp:mam:2")), 0);
    assert_eq!(
        fan_out(&fixture, query("http://jabber.org/protocol/muc#admin")),
        100
    );

    fixture.administrate("ann", "<item jid='bob@example.test' affiliation='member'/>");
    assert_eq!(fan_out(&fixture, join("bob")), 1000);
    fixture.configure("ann", &[("membersonly", "1")]);
    assert_eq!(fan_out(&fixture, join("bob")), 54);
    assert_eq!(fan_out(&fixture, join("cat")), 1000);
}
