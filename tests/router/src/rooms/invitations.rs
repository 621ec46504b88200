//! Invitations, and requests for the right to speak (XEP-0045, 7.8.2, 7.13 and 8.6).

use super::*;

fn invite(place: &mut Place, user: &str) {
    let invite = format!(
        "to='{ROOM}' id='i'><x xmlns='{}'><invite to='dan@{DOMAIN}'><reason>tea</reason></invite></x>",
        ns::MUC_USER
    );
    place.say(user, "message", &invite);
}

#[test]
fn an_invitation_reaches_its_user_and_waits_for_one_who_is_away() {
    let mut place = Place::with_room(&["ann", "bob"]);
    invite(&mut place, "bob");
    let waits = |place: &Place| {
        let user = place.harness.router.user("dan").expect("there");
        user.offline.after(0).map(text).collect::<Vec<String>>()
    };
    let invitation = waits(&place).remove(0);
    assert!(invitation.starts_with(&format!("<message from='{ROOM}' to='dan@{DOMAIN}'")));
    let content = format!("<invite from='{ROOM}/bob'><reason>tea</reason></invite>");
    assert!(invitation.contains(&content), "{invitation}");
    let decline = format!(
        "to='{ROOM}'><x xmlns='{}'><decline to='{ROOM}/bob'><reason>no</reason></decline></x>",
        ns::MUC_USER
    );
    place.say("dan", "message", &decline);
    let got = place.harness.queue(session("bob"));
    assert!(got[0].contains(&format!("<decline from='dan@{DOMAIN}'><reason>no</reason>")));
}

#[test]
fn one_message_invites_several_users() {
    let mut place = Place::with_room(&["ann"]);
    place.configure("ann", &[("membersonly", "1")]);
    let invite = |users: &[&str]| {
        let all = users
            .iter()
            .map(|user| format!("<invite to='{user}@{DOMAIN}'/>"));
        let all: String = all.collect();
        format!("to='{ROOM}'><x xmlns='{}'>{all}</x>", ns::MUC_USER)
    };
    let before = place.harness.router.ledger().accepted;
    place.say("ann", "message", &invite(&["bob", "cat", "nobody"]));
    assert_eq!(place.harness.router.ledger().accepted - before, 3);
    for user in ["bob", "cat"] {
        let waits = &place.harness.router.user(user).expect("there").offline;
        assert_eq!(waits.len(), 1, "{user}");
        place.enter(user);
        assert_eq!(place.heard(user).len(), 3 + usize::from(user == "cat"));
    }
    place.forget();
    place.say("ann", "message", &invite(&["dan"; 21]));
    assert_eq!(place.heard("ann"), ["room!bad-request"]);
    check(&place.harness.router);
}

#[test]
fn who_is_invited_to_a_members_only_room_may_enter() {
    for (open, inviter, expected) in [
        ("0", "bob", vec!["room!forbidden"]),
        ("1", "bob", vec![]),
        ("0", "ann", vec!["room: "]),
    ] {
        let mut place = Place::with_room(&["ann"]);
        place.administrate("ann", "<item affiliation='member' jid='bob@example.test'/>");
        place.configure("ann", &[("membersonly", "1"), ("allowinvites", open)]);
        place.enter("bob");
        place.forget();
        invite(&mut place, inviter);
        assert_eq!(place.heard(inviter), expected);
        place.enter("dan");
        let heard = place.heard("dan").concat();
        assert_eq!(
            heard.contains("+dan member participant dan@example.test/r 110"),
            expected != ["room!forbidden"],
            "{heard}"
        );
    }
    let mut place = Place::with_room(&["ann"]);
    invite(&mut place, "bob");
    assert_eq!(place.heard("bob"), ["room!not-acceptable"]);
}

#[test]
fn a_visitor_asks_for_the_right_to_speak_and_a_moderator_grants_it() {
    let mut place = Place::with_room(&["ann"]);
    place.configure("ann", &[("moderatedroom", "1")]);
    place.enter("bob");
    place.enter("cat");
    place.forget();
    let form = |fields: &str| {
        let kind = format!(
            "<field var='FORM_TYPE'><value>{}</value></field>",
            ns::MUC_REQUEST
        );
        format!("to='{ROOM}'><x xmlns='jabber:x:data' type='submit'>{kind}{fields}</x>")
    };
    place.say("bob", "message", &form(""));
    let asked = place.harness.queue(session("ann"));
    assert!(
        asked[0].contains("<value>bob@example.test/r</value>"),
        "{}",
        asked[0]
    );
    assert_eq!(place.heard("cat"), [""; 0], "only moderators are asked");
    let grant = form(
        "<field var='muc#roomnick'><value>bob</value></field><field var='muc#request_allow'><value>true</value></field>",
    );
    place.say("cat", "message", &grant);
    assert_eq!(place.heard("cat"), ["room!forbidden"]);
    place.say("ann", "message", &grant);
    assert_eq!(
        place.heard("bob"),
        ["+bob none participant bob@example.test/r 110"]
    );
}
