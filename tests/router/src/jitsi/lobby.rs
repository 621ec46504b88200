//! The lobby, and guests who wait for a host.

use super::*;

pub(super) const LOBBY: &str = "hall@lobby.meet.test";

/// Ann has opened the lobby and is in it, and Bob takes part.
pub(super) fn with_lobby() -> Meet {
    let mut meet = Meet::with(&["bob"]);
    meet.set("ann", "membersonly", "true");
    meet.join("ann", LOBBY);
    meet
}

pub(super) fn knock(meet: &mut Meet, name: &str) {
    meet.arrive(name);
    meet.join(name, LOBBY);
}

pub(super) fn admit(meet: &mut Meet, actor: &str, names: &[&str]) {
    let invitations: String = names
        .iter()
        .map(|it| format!("<invite to='{}'/>", meet.jid(it)))
        .collect();
    meet.say(
        actor,
        "message",
        &format!("to='{ROOM}'><x xmlns='{}'>{invitations}</x>", ns::MUC_USER),
    );
}

#[test]
fn a_newcomer_waits_until_a_moderator_admits_it() {
    let mut meet = with_lobby();
    let told = [
        json!({ "type": "room_metadata", "metadata": { "lobbyEnabled": true } }),
        json!({ "type": "lobby-notify", "event": "LOBBY-ENABLED", "value": true }),
    ];
    assert_eq!(meet.notices("bob"), told);
    has(&meet.info("bob", ROOM), LOBBY);
    meet.set("ann", "roomsecret", "secret");

    meet.connect("cat@guest.meet.test", true);
    meet.enter("cat", ROOM, "");
    has(&meet.read("cat"), "displayname-required");
    meet.join("cat", ROOM);
    let error = meet.read("cat");
    has(
        &error,
        &format!("<lobbyroom>{LOBBY}</lobbyroom><error type='auth'><registration-required"),
    );
    has(
        &error,
        &format!("<lobbyroom xmlns='{NS}'>{LOBBY}</lobbyroom></error>"),
    );
    meet.join("cat", LOBBY);
    meet.forget();

    admit(&mut meet, "bob", &["cat"]);
    assert_eq!(
        (meet.heard("bob"), meet.heard("cat")),
        (vec!["room!forbidden".to_owned()], vec![])
    );
    admit(&mut meet, "ann", &["cat"]);
    let invitation = meet.read("cat");
    assert!(
        invitation.starts_with(&format!("<message from='{ROOM}'"))
            && invitation.contains("<invite")
            && !invitation.contains("secret"),
        "{invitation}"
    );
    assert_eq!(
        meet.notices("bob"),
        [
            json!({ "type": "lobby-notify", "event": "LOBBY-ACCESS-GRANTED", "value": format!("{LOBBY}/cat"), "name": "CAT" })
        ]
    );
    meet.join("cat", ROOM);
    assert_eq!(
        meet.nicks(ROOM).expect("there"),
        ["ann", "bob", "cat", "focus"]
    );

    meet.administer("ann", ROOM, "<item nick='cat' role='none'/>");
    meet.take("cat");
    meet.join("cat", ROOM);
    assert_eq!(
        meet.heard("cat"),
        ["cat!registration-required"],
        "who was kicked waits again"
    );
}

#[test]
fn those_who_wait_learn_nothing_of_each_other() {
    let mut meet = with_lobby();
    meet.forget();
    knock(&mut meet, "cat");
    knock(&mut meet, "dan");
    assert_eq!(
        meet.heard("dan")[1..],
        [
            format!("+dan none participant {} 110 100", meet.jid("dan")),
            "room: ".to_owned()
        ]
    );
    assert_eq!(meet.heard("ann").len(), 2);
    meet.forget();
    meet.say(
        "cat",
        "message",
        &format!("to='{LOBBY}' type='groupchat'><body>all</body>"),
    );
    meet.say(
        "cat",
        "message",
        &format!("to='{LOBBY}/dan' type='chat'><body>psst</body>"),
    );
    meet.say(
        "cat",
        "message",
        &format!("to='{LOBBY}/ann' type='chat'><body>please</body>"),
    );
    has(
        &meet.ask(
            "cat",
            "get",
            &format!("{LOBBY}/ann"),
            "<query xmlns='jabber:iq:version'/>",
        ),
        "not-allowed",
    );
    assert!(
        !meet
            .ask(
                "cat",
                "get",
                LOBBY,
                &format!("<query xmlns='{}'/>", ns::DISCO_ITEMS)
            )
            .contains("dan")
    );
    has(
        &meet.ask(
            "cat",
            "set",
            LOBBY,
            "<query xmlns='jabber:iq:register'><username>cat</username></query>",
        ),
        "not-allowed",
    );
    assert_eq!(meet.heard("ann"), ["cat: all", "cat: please"]);

    meet.administer("ann", LOBBY, "<item nick='cat' role='none'/>");
    has(&meet.read("cat"), "307");
    assert_eq!(meet.notices("bob")[0]["event"], "LOBBY-ACCESS-DENIED");
    assert_eq!(meet.read("dan"), "");

    meet.affiliate("focus", "ann", "member");
    meet.forget();
    knock(&mut meet, "eve");
    assert_eq!(meet.read("ann"), "", "she is no moderator any more");
}

#[test]
fn the_password_passes_the_lobby_which_ends_with_its_setting_or_its_conference() {
    let mut meet = with_lobby();
    meet.set("ann", "roomsecret", "secret");
    meet.connect("cat@meet.test", true);
    meet.say(
        "cat",
        "presence",
        &format!(
            "to='{ROOM}/cat'><x xmlns='{}'><password>secret</password></x>",
            ns::MUC
        ),
    );
    assert_eq!(meet.nicks(ROOM).expect("there").len(), 4);
    knock(&mut meet, "dan");
    meet.set("ann", "membersonly", "false");
    has(&meet.read("dan"), &format!("<destroy jid='{ROOM}'>"));

    meet.set("ann", "membersonly", "true");
    meet.join("dan", LOBBY);
    meet.command("ann", "endconference", "<end_conference/>");
    has(
        &meet.read("dan"),
        "<destroy><reason>The meeting has been terminated",
    );
    assert_eq!(
        (
            meet.harness.router.rooms().count(),
            testing::module_summary(&meet.harness.router, "jitsi").size
        ),
        (0, 0)
    );
}

#[test]
fn conferences_of_one_name_have_lobbies_of_their_own() {
    let (mut meet, other) = (with_lobby(), "hall@muc.one.meet.test");
    meet.enter("focus", other, "");
    meet.connect("cat@meet.test", true);
    meet.join("cat", other);
    meet.administer("focus", other, "<item nick='cat' affiliation='owner'/>");
    let form = "<x xmlns='jabber:x:data' type='submit'><field var='muc#roomconfig_membersonly'><value>1</value></field></x>";
    meet.ask(
        "cat",
        "set",
        other,
        &format!("<query xmlns='{}'>{form}</query>", ns::MUC_OWNER),
    );
    let info = meet.info("cat", other);
    assert!(
        info.contains("@lobby.meet.test") && !info.contains(LOBBY),
        "{info}"
    );
}

#[test]
fn guests_wait_for_the_first_host_also_while_the_focus_is_away() {
    let mut meet = Meet::new(|it| (it.wait_for_host, it.hosts_are_moderators) = (true, true));
    meet.connect("bob@guest.meet.test", true);
    meet.enter("bob", ROOM, "");
    has(&meet.read("bob"), "waiting-for-host");
    meet.enter("bob", LOBBY, "");
    meet.leave("focus", ROOM);
    meet.wait(600);
    meet.forget();

    meet.enter("focus", ROOM, "");
    meet.log_in("ann", TokenClaims::default());
    meet.enter("ann", ROOM, "");
    has(
        &meet.read("ann"),
        "affiliation='owner' role='moderator' jid='ann@",
    );
    has(&meet.read("bob"), &format!("<destroy jid='{ROOM}'>"));
    meet.leave("ann", ROOM);
    meet.enter("bob", ROOM, "");
    assert_eq!(meet.nicks(ROOM).expect("there"), ["bob", "focus"]);
}

#[test]
fn a_guest_who_resumes_with_a_token_is_a_host() {
    let mut meet = Meet::new(|it| (it.wait_for_host, it.hosts_are_moderators) = (true, true));
    meet.connect("bob@guest.meet.test", true);
    meet.enter("bob", ROOM, "");
    has(&meet.read("bob"), "waiting-for-host");
    meet.authorize(
        "bob",
        TokenClaims {
            domain: "guest.meet.test".to_owned(),
            ..TokenClaims::default()
        },
    );
    meet.enter("bob", ROOM, "");
    has(
        &meet.read("bob"),
        "affiliation='owner' role='moderator' jid='bob@",
    );
}

#[test]
fn a_conference_for_which_nobody_waits_any_more_ends() {
    let mut meet = Meet::new(|it| it.wait_for_host = true);
    meet.arrive("bob");
    meet.leave("focus", ROOM);
    meet.wait(30);
    assert_eq!(meet.nicks(LOBBY), Some(vec![]));
    meet.wait(30);
    assert_eq!(
        (
            meet.harness.router.rooms().count(),
            meet.harness.router.deadline()
        ),
        (0, None)
    );
}

#[test]
fn more_people_than_one_request_of_muc_can_name_are_made_members_and_admitted() {
    let names: Vec<String> = (0..102).map(|number| format!("p{number}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut meet = with_lobby();
    for name in &names {
        meet.connect(&format!("{name}@meet.test"), true);
        meet.join(name, LOBBY);
    }
    let items: String = names[1..]
        .iter()
        .map(|it| format!("<item affiliation='member' jid='{it}@meet.test'/>"))
        .collect();
    for (actor, expected) in [("bob", Affiliation::None), ("ann", Affiliation::Member)] {
        meet.administer(actor, ROOM, &items);
        assert_eq!(
            meet.harness.router.affiliation(ROOM, "p101@meet.test"),
            expected
        );
    }
    meet.take("bob");
    admit(&mut meet, "ann", &names);
    assert_eq!(meet.notices("bob").len(), names.len());
}
