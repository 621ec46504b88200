//! What keeps a room of many occupants cheap.

use super::*;

#[test]
fn of_the_presences_that_wait_for_a_client_the_newest_of_each_occupant_is_left() {
    let mut place = Place::with_room(&["ann", "bob", "cat"]);
    let muted = |place: &mut Place, user: &str, is: usize| {
        let content = format!("<audiomuted>{is}</audiomuted>");
        place.presence(user, &format!("{ROOM}/{user}"), &content);
    };
    let stream = place.streams[session("cat") as usize - 1];
    let condense = Command::Condense {
        session: id(session("cat")),
        stream,
        written: 0,
    };
    for number in 0..3 {
        muted(&mut place, "ann", number);
        muted(&mut place, "bob", number);
    }
    // What an occupant does never comes before the presence that it had then.
    place.chat("bob", "hi");
    muted(&mut place, "bob", 3);
    muted(&mut place, "bob", 4);
    place.administrate(
        "ann",
        "<item nick='bob' role='none'><reason>noise</reason></item>",
    );
    place.enter("bob");
    muted(&mut place, "bob", 5);
    place.harness.propose(2, &condense);
    let waits = place.harness.queue(session("cat"));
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
        place.heard("cat"),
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
fn those_who_leave_together_are_not_told_of_each_other() {
    let mut place = Place::with_room(&["ann", "bob", "cat", "dan"]);
    place.administrate("ann", "<item affiliation='member' jid='dan@example.test'/>");
    place.forget();
    place.configure("ann", &[("membersonly", "1")]);
    assert_eq!(
        place.heard("bob"),
        ["-bob none none bob@example.test/r 110 322"]
    );
    assert_eq!(
        place.heard("cat"),
        ["-cat none none cat@example.test/r 110 322"]
    );
    let mut dan = place.heard("dan");
    dan.sort();
    assert_eq!(
        dan,
        ["-bob none none 322", "-cat none none 322", "room:  104"]
    );
}

#[test]
fn newcomers_share_what_they_are_told_of_the_others() {
    let mut place = Place::with_room(&["ann"]);
    let long = "x".repeat(10_000);
    place.presence(
        "ann",
        &format!("{ROOM}/ann"),
        &format!("<status>{long}</status>"),
    );
    place.forget();
    let before = place.harness.router.queued_bytes();
    for user in ["bob", "cat", "dan"] {
        place.enter(user);
    }
    let more = place.harness.router.queued_bytes() - before;
    assert!((10_000..20_000).contains(&more), "{more}");
    let text = |router: &Router, user| {
        let queue = &router.session(id(session(user))).expect("there").queue;
        let first = queue.after(0).next().expect("ann").clone();
        assert_eq!(told(&first.stanza), "+ann owner moderator");
        first.stanza.bytes.as_ptr()
    };
    let router = &place.harness.router;
    assert_eq!(text(router, "bob"), text(router, "dan"));
    let again = restored(&snapshot(router)).expect("whole");
    assert_eq!(again, *router);
}

#[test]
fn a_room_does_not_keep_what_a_newcomer_has_confirmed() {
    let mut place = Place::with_room(&["ann"]);
    place.forget();
    place.enter("bob");
    let bob = place.harness.router.session(id(session("bob")));
    let first = bob.and_then(|it| it.queue.after(0).next());
    let presence = first.expect("a presence").stanza.clone();
    assert_eq!(told(&presence), "+ann owner moderator");

    place.forget();
    assert!(presence.bytes.is_unique());
}

#[test]
fn a_request_of_a_newcomer_never_comes_before_its_first_presence() {
    let mut place = Place::with_room(&["ann"]);
    place.enter("bob");
    place.ask(
        "bob",
        "set",
        &format!("{ROOM}/ann"),
        "<call xmlns='urn:x'/>",
    );
    place.presence("bob", &format!("{ROOM}/bob"), "");
    testing::condense(&mut place.harness.router, id(session("ann")));
    assert_eq!(place.heard("ann")[1], "bob set");
}

#[test]
fn each_of_a_crowd_is_told_at_once_that_it_has_lost_voice() {
    const GUESTS: usize = 400;
    let mut place = Place::with_room(&["ann"]);
    // The joins are cheap while nobody sees them.
    place.configure("ann", &[("presencebroadcast", "moderator")]);
    for number in 0..GUESTS {
        let join =
            format!("<presence from='g{number}@a.{DOMAIN}/r' to='{ROOM}/g{number}'>{X}</presence>");
        place.harness.send(1, BRIDGE, place.bridge, &[&join]);
    }
    place.configure("ann", &[("moderatedroom", "1")]);

    let occupants = place.room().occupants.values();
    assert_eq!(
        occupants.filter(|it| it.role == Role::Visitor).count(),
        GUESTS
    );
    let told = place.harness.queue(BRIDGE);
    assert_eq!(
        told.iter()
            .filter(|it| it.contains("role='visitor'"))
            .count(),
        GUESTS
    );
}

#[test]
fn the_login_of_a_member_is_not_estimated_like_a_crowd() {
    let mut place = Place::with_room(&["ann"]);
    let fan_out = |place: &Place, text: String| {
        let stanza = stanza(&text);
        place.harness.router.fan_out(&stanza)
    };
    let join = |user| format!("<presence from='{}' to='{ROOM}/{user}'/>", full(user));
    let query = |namespace| {
        let from = full("ann");
        format!("<iq from='{from}' to='{ROOM}' type='set' id='1'><query xmlns='{namespace}'/></iq>")
    };

    assert_eq!(fan_out(&place, query("urn:xmpp:mam:2")), 0);
    assert_eq!(
        fan_out(&place, query("http://jabber.org/protocol/muc#admin")),
        100
    );

    place.administrate("ann", "<item jid='bob@example.test' affiliation='member'/>");
    assert_eq!(fan_out(&place, join("bob")), 1000);
    place.configure("ann", &[("membersonly", "1")]);
    assert_eq!(fan_out(&place, join("bob")), 54);
    assert_eq!(fan_out(&place, join("cat")), 1000);
}
