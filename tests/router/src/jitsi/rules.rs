//! The proxy, the small rules of conferences, permissions and tokens.

use super::*;

fn conference(room: &str) -> String {
    format!("<conference xmlns='http://jitsi.org/protocol/focus' room='{room}'/>")
}

#[test]
fn only_the_domain_of_participants_announces_the_services() {
    let mut meet = Meet::new(|it| it.polls = false);
    let info = meet.info("focus", "meet.test");
    has(
        &info,
        "<identity category='component' type='lobbyrooms' name='lobby.meet.test'/>",
    );
    assert_eq!(info.matches("category='component'").count(), 7, "{info}");
    assert!(!meet.info("focus", DOMAIN).contains("component"));
    assert_eq!(
        meet.harness.router.capabilities(DOMAIN),
        Clients::new(&[]).harness.router.capabilities(DOMAIN)
    );
    has(
        &meet.info("focus", "polls.meet.test"),
        "remote-server-not-found",
    );
    has(
        &meet.ask(
            "focus",
            "get",
            "breakout.meet.test",
            &format!("<query xmlns='{}' node='breakout_rooms'/>", ns::DISCO_INFO),
        ),
        "breakout_rooms#rename",
    );
}

#[test]
fn the_proxy_names_the_sender_and_brings_back_only_answers_of_the_focus() {
    let mut meet = Meet::with(&["bob"]);
    let way = format!("focus.meet.test/{}", meet.jid("ann"));
    meet.ask("ann", "set", "focus.meet.test", &conference(ROOM));
    has(&meet.read("focus"), &format!("from='{way}' to='{FOCUS}/r'"));
    meet.say("bob", "iq", &format!("to='{way}' type='result' id='q'>"));
    assert_eq!(meet.read("ann"), "");
    meet.say("focus", "iq", &format!("to='{way}' type='result' id='q'>"));
    has(&meet.read("ann"), "<iq from='focus.meet.test'");

    meet.ask("ann", "set", "focus.meet.test", &conference(ROOM));
    let (session, stream) = meet.all["focus"];
    meet.harness.detach(2, session, stream, true);
    has(&meet.read("ann"), "<iq from='focus.meet.test'");
    has(
        &meet.ask("ann", "set", "focus.meet.test", &conference(ROOM)),
        "service-unavailable",
    );
}

#[test]
fn no_way_leads_the_focus_into_a_room_that_is_no_conference() {
    let mut meet = Meet::with(&[]);
    for to in [
        "focus.meet.test".to_owned(),
        format!("{FOCUS}/r"),
        format!("{ROOM}/focus"),
    ] {
        for room in [
            "jvbbrewery@internal-muc.meet.test",
            "jvbbrewery@internal-muc.meet.test/x@muc.meet.test",
            "hall@lobby.meet.test",
            "x@breakout.meet.test",
            "__jicofo-health-check-1@muc.meet.test",
            "muc.meet.test",
            "",
        ] {
            has(
                &meet.ask("ann", "set", &to, &conference(room)),
                "not-allowed",
            );
        }
        assert_eq!(meet.read("focus"), "");
        assert_eq!(
            meet.ask(
                "ann",
                "set",
                &to,
                &conference("jvbbrewery@muc.tenant.meet.test")
            ),
            ""
        );
        has(&meet.read("focus"), "jvbbrewery");
    }
}

#[test]
fn participants_and_the_rest_of_the_cluster_do_not_reach_each_others_services() {
    let mut meet = Meet::with(&[]);
    meet.connect("eve", false);
    meet.join("eve", ROOM);
    assert_eq!(meet.heard("eve"), ["eve!forbidden"]);
    has(
        &meet.ask("eve", "set", "focus.meet.test", &conference(ROOM)),
        "forbidden",
    );

    meet.configure(&rooms::serve(rooms::ROOMS)).expect("new");
    for to in [
        meet.jid("eve"),
        rooms::ROOM.to_owned(),
        "a.example.test".to_owned(),
        "jvb@auth.meet.test/r".to_owned(),
        "internal-muc.meet.test".to_owned(),
    ] {
        has(
            &meet.ask("ann", "get", &to, "<ping xmlns='urn:xmpp:ping'/>"),
            "forbidden",
        );
    }
    has(
        &meet.ask("ann", "get", "meet.test", "<ping xmlns='urn:xmpp:ping'/>"),
        "type='result'",
    );
}

#[test]
fn a_conference_has_an_id_that_only_occupants_see_and_ends_without_a_trace() {
    let mut meet = Meet::with(&[]);
    has(&meet.info("ann", ROOM), "muc#roominfo_meetingId");
    assert!(!meet.info("ann", ROOM).contains("isbreakout"));
    meet.leave("ann", ROOM);
    has(&meet.info("ann", ROOM), "forbidden");
    meet.leave("focus", ROOM);
    meet.join("ann", ROOM);
    has(
        &meet.read("ann"),
        &format!("Room creation is restricted</text><room-does-not-exist xmlns='{NS}'/>"),
    );
    assert_eq!(
        testing::module_summary(&meet.harness.router, "jitsi").size,
        0
    );
}

#[test]
fn nicks_are_plain_and_stay() {
    let mut meet = Meet::with(&[]);
    meet.connect("bob@meet.test", true);
    for (name, nick) in [
        ("bob", "_bob"),
        ("bob", "b b"),
        ("bob", "focus"),
        ("ann", "other"),
    ] {
        meet.say(
            name,
            "presence",
            &format!("to='{ROOM}/{nick}'><x xmlns='{}'/>", ns::MUC),
        );
        assert_eq!(meet.heard(name), [format!("{nick}!not-allowed")]);
    }
}

#[test]
fn a_chat_message_has_no_name_and_no_forged_transcription() {
    let mut meet = Meet::with(&["bob"]);
    for (text, passes) in [
        (r#"{"type":"hand"}"#, true),
        (r#"{"type":"transcription-r\u0065sult"}"#, false),
        (r#"{"\ud800":1,"type":"transcription-result"}"#, false),
        ("{", false),
    ] {
        meet.say(
            "bob",
            "message",
            &format!(
                "to='{ROOM}' type='groupchat'><json-message xmlns='{NS}'>{text}</json-message>"
            ),
        );
        assert_eq!(!meet.read("ann").is_empty(), passes, "{text}");
    }
    meet.say(
        "bob",
        "message",
        &format!(
            "to='{ROOM}' type='groupchat'><body>hi</body><nick xmlns='{}'>Ann</nick>",
            ns::NICK
        ),
    );
    assert!(meet.read("ann").ends_with("<body>hi</body></message>"));
}

#[test]
fn the_recorder_passes_password_and_limit() {
    let mut meet = Meet::new(|it| it.max_participants = Some(1));
    meet.arrive("ann");
    meet.set("focus", "roomsecret", "secret");
    meet.connect("recorder@hidden.meet.test", false);
    meet.enter("recorder", ROOM, "");
    meet.arrive("bob");
    let refusal = meet.read("bob");
    assert!(
        refusal.contains("<error type='wait'><service-unavailable "),
        "{refusal}"
    );
    assert_eq!(
        meet.nicks(ROOM).expect("there"),
        ["ann", "focus", "recorder"]
    );
}

#[test]
fn a_moderator_alone_learns_its_features_once_and_hands_them_on() {
    let mut meet = Meet::with(&["bob", "cat"]);
    meet.affiliate("focus", "bob", "owner");
    has(&meet.read("bob"), "<p name='recording' val='true'/>");
    meet.say("bob", "presence", &format!("to='{ROOM}/bob'>"));
    assert!(!(meet.read("bob") + &meet.read("cat")).contains("permissions"));

    meet.log_in(
        "dan",
        TokenClaims {
            features: Some([("recording".to_owned(), false)].into()),
            ..TokenClaims::default()
        },
    );
    meet.join("dan", ROOM);
    meet.affiliate("focus", "dan", "owner");
    assert!(!meet.read("dan").contains("permissions"));
    meet.affiliate("dan", "cat", "owner");
    has(
        &meet.read("cat"),
        &format!("<permissions xmlns='{NS}'><p name='recording' val='false'/></permissions>"),
    );
}

#[test]
fn a_token_names_room_and_tenant_and_makes_a_moderator_but_opens_no_lock() {
    let mut meet = Meet::new(|it| (it.token_affiliation, it.verify_subject) = (true, true));
    let tenant = "hall@muc.one.meet.test";
    meet.enter("focus", tenant, "");
    let cases = [
        (ROOM, None, "*", true, "owner"),
        (ROOM, Some("hall"), "meet.test", false, "member"),
        (tenant, Some("hall"), "one", true, "owner"),
        (ROOM, Some("other"), "*", true, "room-mismatch"),
        (ROOM, None, "one", true, "room-mismatch"),
        (tenant, None, "meet.test", true, "room-mismatch"),
        (tenant, None, "", true, "room-mismatch"),
    ];
    for (number, (room, named, subject, moderator, expected)) in cases.into_iter().enumerate() {
        let name = format!("p{number}");
        meet.log_in(
            &name,
            TokenClaims {
                room: named.map(str::to_owned),
                subject: subject.to_owned(),
                moderator,
                ..TokenClaims::default()
            },
        );
        meet.join(&name, room);
        let own = meet
            .take(&name)
            .into_iter()
            .find(|it| it.from().as_deref() == Some(&format!("{room}/{name}")))
            .expect("an answer");
        has(&String::from_utf8_lossy(&own.bytes), expected);
    }
    meet.set("focus", "roomsecret", "secret");
    meet.log_in(
        "eve",
        TokenClaims {
            subject: "*".to_owned(),
            moderator: true,
            ..TokenClaims::default()
        },
    );
    meet.join("eve", ROOM);
    assert_eq!(meet.heard("eve"), ["eve!not-authorized"]);
    assert_eq!(
        meet.harness.router.affiliation(ROOM, "eve@meet.test"),
        Affiliation::None
    );
}

#[test]
fn a_later_token_replaces_the_claims_unless_it_is_of_another_domain() {
    let mut meet = Meet::new(|it| it.token_affiliation = true);
    meet.log_in(
        "ann",
        TokenClaims {
            room: Some("other".to_owned()),
            ..TokenClaims::default()
        },
    );
    for (domain, expected) in [
        ("guest.meet.test", None),
        ("meet.test", Some(Role::Moderator)),
    ] {
        meet.authorize(
            "ann",
            TokenClaims {
                domain: domain.to_owned(),
                moderator: true,
                ..TokenClaims::default()
            },
        );
        meet.join("ann", ROOM);
        assert_eq!(
            meet.harness
                .router
                .room(ROOM)
                .expect("there")
                .occupants
                .get("ann")
                .map(|it| it.role),
            expected
        );
    }
}

#[test]
fn where_all_are_moderators_nobody_is_demoted() {
    let mut meet = Meet::new(|it| it.all_moderators = true);
    meet.arrive("ann");
    meet.arrive("bob");
    assert_eq!(
        meet.notices("bob")[0]["metadata"],
        json!({ "allownersEnabled": true })
    );
    meet.affiliate("bob", "ann", "member");
    assert_eq!(meet.heard("bob"), ["room!forbidden"]);
}
