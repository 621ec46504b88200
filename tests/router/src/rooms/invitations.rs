//! Invitations, and requests for the right to speak (XEP-0045, 7.8.2, 7.13 and 8.6).

use super::*;

fn invite(fixture: &mut Fixture, user: &str) {
    let invite = format!(
        "to='{ROOM}' id='i'><x xmlns='{}'><invite to='dan@{DOMAIN}'><reason>tea</reason></invite></x>",
        ns::MUC_USER
    );
    fixture.say(user, "message", &invite);
}

#[test]
fn an_invitation_reaches_its_user_and_waits_for_one_who_is_away() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    invite(&mut fixture, "bob");
    let waits = |fixture: &Fixture| {
        let user = fixture.harness.router.user("dan").expect("there");
        user.offline.after(0).map(text).collect::<Vec<String>>()
    };
    let invitation = waits(&fixture).remove(0);
    assert!(invitation.starts_with(&format!("<message from='{ROOM}' to='dan@{DOMAIN}'")));
    let content = format!("<invite from='{ROOM}/bob'><reason>tea</reason></invite>");
    assert!(invitation.contains(&content), "{invitation}");
    let decline = format!(
        "to='{ROOM}'><x xmlns='{}'><decline to='{ROOM}/bob'><reason>no</reason></decline></x>",
        ns::MUC_USER
    );
    fixture.say("dan", "message", &decline);
    let got = fixture.harness.queue(session("bob"));
    assert!(got[0].contains(&format!("<decline from='dan@{DOMAIN}'><reason>no</reason>")));
}

#[test]
fn one_message_invites_several_users() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.configure("ann", &[("membersonly", "1")]);
    let invite = |users: &[&str]| {
        let all = users
            .iter()
            .map(|user| format!("<invite to='{user}@{DOMAIN}'/>"));
        let all: String = all.collect();
        format!("to='{ROOM}'><x xmlns='{}'>{all}</x>", ns::MUC_USER)
    };
    let before = fixture.harness.router.ledger().accepted;
    fixture.say("ann", "message", &invite(&["bob", "cat", "nobody"]));
    assert_eq!(fixture.harness.router.ledger().accepted - before, 3);
    for user in ["bob", "cat"] {
        let waits = &fixture.harness.router.user(user).expect("there").offline;
        assert_eq!(waits.len(), 1, "{user}");
        fixture.enter(user);
        assert_eq!(fixture.heard(user).len(), 3 + usize::from(user == "cat"));
    }
    fixture.forget();
    fixture.say("ann", "message", &invite(&["dan"; 21]));
    assert_eq!(fixture.heard("ann"), ["room!bad-request"]);
    check(&fixture.harness.router);
}

#[test]
fn who_is_invited_to_a_members_only_room_may_enter() {
    for (open, inviter, expected) in [
        ("0", "bob", vec!["room!forbidden"]),
        ("1", "bob", vec![]),
        ("0", "ann", vec!["room: "]),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]);
        fixture.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
        fixture.configure("ann", &[("membersonly", "1"), ("allowinvites", open)]);
        fixture.enter("bob");
        fixture.forget();
        invite(&mut fixture, inviter);
        assert_eq!(fixture.heard(inviter), expected);
        fixture.enter("dan");
        let heard = fixture.heard("dan").concat();
        assert_eq!(
            heard.contains("+dan member participant dan@example.test/r 110"),
            expected != ["room!forbidden"],
            "{heard}"
        );
    }
    let mut fixture = Fixture::with_room(&["ann"]);
    invite(&mut fixture, "bob");
    assert_eq!(fixture.heard("bob"), ["room!not-acceptable"]);
}

#[test]
fn a_visitor_asks_for_the_right_to_speak_and_a_moderator_grants_it() {
    let mut fixture = Fixture::with_room(&["ann"]);
    fixture.configure("ann", &[("moderatedroom", "1")]);
    fixture.enter("bob");
    fixture.enter("cat");
    fixture.forget();
    let form = |fields: &str| {
        let kind = format!(
            "<field var='FORM_TYPE'><value>{}</value></field>",
            ns::MUC_REQUEST
        );
        format!("to='{ROOM}'><x xmlns='jabber:x:data' type='submit'>{kind}{fields}</x>")
    };
    fixture.say("bob", "message", &form(""));
    let asked = fixture.harness.queue(session("ann"));
    assert!(
        asked[0].contains("<value>bob@example.test/r</value>"),
        "{}",
        asked[0]
    );
    assert_eq!(fixture.heard("cat"), [""; 0], "only moderators are asked");
    let grant = form(
        "<field var='muc#roomnick'><value>bob</value></field><field var='muc#request_allow'><value>true</value></field>",
    );
    fixture.say("cat", "message", &grant);
    assert_eq!(fixture.heard("cat"), ["room!forbidden"]);
    fixture.say("ann", "message", &grant);
    assert_eq!(
        fixture.heard("bob"),
        ["+bob none participant bob@example.test/r 110"]
    );
}
