//! What apps get from Prosody and ejabberd, and from level 6 on from this server too. Each case
//! also shows that level 5 stays as it was.

use super::*;

/// What `story` ends with at level 5 and at level 6, in a room of these users.
fn at_both<T>(users: &[&str], story: impl Fn(&mut Fixture) -> T) -> [T; 2] {
    [Level(5), Level(6)].map(|level| story(&mut Fixture::with_room(users).at_level(level)))
}

#[test]
fn the_first_configuration_is_announced_if_it_changes_something() {
    let whois = "<field var='muc#roomconfig_whois'><value>anyone</value></field>";
    for (fields, expected) in [(whois, [false, true]), ("", [false, false])] {
        let found = at_both(&[], |fixture| {
            fixture.enter("ann");
            fixture.forget();
            let form = format!("<x xmlns='jabber:x:data' type='submit'>{fields}</x>");
            let query = format!("<query xmlns='{}'>{form}</query>", ns::MUC_OWNER);
            fixture.ask("ann", "set", ROOM, &query);
            fixture.heard("ann").iter().any(|it| it == "room:  172")
        });
        assert_eq!(found, expected, "{fields}");
    }
}

#[test]
fn in_a_semi_anonymous_room_a_participant_sees_only_its_own_address() {
    let found = at_both(&["ann", "cat"], |fixture| {
        fixture.enter("bob");
        fixture.presence("bob", &format!("{ROOM}/robert"), "");
        fixture.say(
            "bob",
            "presence",
            &format!("to='{ROOM}/robert' type='unavailable'>"),
        );
        assert!(!fixture.heard("cat").concat().contains('@'));
        let heard = fixture.heard("bob");
        let shown = heard.iter().filter(|it| it.contains('@'));
        assert!(
            shown
                .clone()
                .all(|it| it.contains(&full("bob")) && it.contains(" 110"))
        );
        shown.count()
    });
    assert_eq!(found, [0, 4]);
}

#[test]
fn the_description_of_a_room_has_its_name() {
    let found = at_both(&["ann"], |fixture| {
        fixture.configure("ann", &[("roomname", "Family")]);
        let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
        let info = fixture.answer("bob", "get", ROOM, &query);
        info.contains("'muc#roomconfig_roomname'") && info.contains("<value>Family</value>")
    });
    assert_eq!(found, [false, true]);
}

#[test]
fn an_invitation_is_also_a_direct_one_and_has_a_body() {
    let invite = format!(
        "<x xmlns='{}'><invite to='bob@{DOMAIN}'/></x>",
        ns::MUC_USER
    );
    let direct = format!(
        "<x xmlns='{}' jid='{ROOM}' password='a&amp;b'/>",
        ns::CONFERENCE
    );
    let own = format!("<body>Come</body>{direct}");
    for (added, expected) in [("", [0, 1]), (own.as_str(), [1, 1])] {
        let found = at_both(&["ann"], |fixture| {
            fixture.configure(
                "ann",
                &[("passwordprotectedroom", "1"), ("roomsecret", "a&amp;b")],
            );
            fixture.say("bob", "presence", ">");
            fixture.forget();
            fixture.say("ann", "message", &format!("to='{ROOM}'>{invite}{added}"));
            let mut queue = fixture.harness.session(session("bob")).queue.after(0);
            let message = text(queue.next().expect("an invitation"));
            let bodies = message.matches("<body>").count();
            assert_eq!(message.matches(&direct).count(), bodies, "{message}");
            bodies
        });
        assert_eq!(found, expected, "{added}");
    }
}
