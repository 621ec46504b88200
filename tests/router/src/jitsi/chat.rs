//! Edits and deletions, restrictions of chat, and what is stored and shown of participants.

use xmpp_core::modules::archive;

use super::breakout::{add, go};
use super::components::{metadata, moderation};
use super::*;

const FIELD: &str = "muc#roominfo_messageModerationEnabled";

/// The options of a new installation, with some changes.
fn set_options(meet: &mut Meet, change: impl FnOnce(&mut jitsi::Options)) {
    let mut options = jitsi::Options {
        message_moderation: Some(true),
        filter_direct_messages: Some(true),
        store_messages: Some(false),
        presence_identity: Some(false),
        ..jitsi::Options::default()
    };
    change(&mut options);
    meet.configure(&jitsi::Command::SetOptions(options).into())
        .expect("level 9");
    meet.forget();
}

/// Sends a groupchat message, and returns what its sender gets.
fn post(meet: &mut Meet, name: &str, room: &str, id: &str, content: &str) -> String {
    meet.forget();
    meet.say(
        name,
        "message",
        &format!("to='{room}' type='groupchat' id='{id}'>{content}"),
    );
    meet.read(name)
}

/// Sends a chat message, and returns what its sender gets.
fn write(meet: &mut Meet, name: &str, to: &str) -> String {
    meet.forget();
    meet.say(
        name,
        "message",
        &format!("to='{to}' type='chat' id='p'><body>psst</body>"),
    );
    meet.read(name)
}

fn correction(id: &str, text: &str) -> String {
    format!("<body>{text}</body><replace xmlns='urn:xmpp:message-correct:0' id='{id}'/>")
}

fn retraction(id: &str) -> String {
    format!(
        "<retract xmlns='urn:xmpp:message-retract:1' id='{id}'/><body>fallback</body><store xmlns='urn:xmpp:hints'/>"
    )
}

fn deletion(id: &str) -> String {
    format!(
        "<apply-to xmlns='urn:xmpp:fasten:0' id='{id}'><moderated xmlns='urn:xmpp:message-moderate:1'>\
         <retract xmlns='urn:xmpp:message-retract:1'/><reason>rude</reason></moderated></apply-to>"
    )
}

#[test]
fn authors_edit_moderators_delete_and_newcomers_get_no_deleted_text() {
    for in_breakout in [false, true] {
        let mut meet = Meet::with(&["bob", "cat", "dan"]);
        assert!(!meet.info("bob", ROOM).contains(FIELD));
        set_options(&mut meet, |_| ());
        let mut room = ROOM.to_owned();
        if in_breakout {
            room = add(&mut meet);
            for name in ["ann", "bob", "cat"] {
                go(&mut meet, name, ROOM, &room);
            }
        }
        has(&meet.info("bob", &room), FIELD);

        for id in ["insult", "typo", "kept"] {
            post(
                &mut meet,
                "bob",
                &room,
                id,
                &format!("<body>first {id}</body>"),
            );
            let edit = correction(id, &format!("second {id}"));
            has(
                &post(&mut meet, "bob", &room, &format!("{id}2"), &edit),
                "second",
            );
        }

        // Whoever reuses an id does not become the author.
        post(&mut meet, "cat", &room, "kept", "<body>same id</body>");
        for (name, content, condition) in [
            ("cat", correction("kept", "forged"), "forbidden"),
            ("ann", correction("kept", "forged"), "forbidden"),
            ("cat", retraction("kept"), "forbidden"),
            ("bob", deletion("kept"), "forbidden"),
            (
                "cat",
                correction("other", "forged") + &retraction("kept"),
                "bad-request",
            ),
        ] {
            has(&post(&mut meet, name, &room, "no", &content), condition);
            assert_eq!(meet.read("focus"), "", "{content}");
        }

        post(&mut meet, "ann", &room, "d", &deletion("insult"));
        let told = meet.read("cat");
        has(&told, &format!("from='{room}'"));
        has(&told, "<apply-to xmlns='urn:xmpp:fasten:0' id='insult'>");
        let late = correction("insult", "third");
        has(&post(&mut meet, "bob", &room, "no", &late), "not-allowed");
        has(
            &post(&mut meet, "bob", &room, "r", &retraction("typo")),
            "<retract",
        );

        meet.forget();
        go(&mut meet, "dan", ROOM, &room);
        let history = meet.read("dan");
        for text in [
            "first kept",
            "second kept",
            "id='insult'",
            "<retracted",
            "rude",
        ] {
            has(&history, text);
        }
        for text in [
            "first insult",
            "second insult",
            "first typo",
            "second typo",
            "fallback",
        ] {
            assert!(!history.contains(text), "{text} in {history}");
        }
    }
}

#[test]
fn a_deletion_spares_the_message_whose_id_a_correction_has_reused() {
    let mut meet = Meet::with(&["bob", "cat", "dan"]);
    set_options(&mut meet, |_| ());

    post(&mut meet, "bob", ROOM, "good", "<body>first</body>");
    post(&mut meet, "cat", ROOM, "bad", "<body>insult</body>");
    post(&mut meet, "cat", ROOM, "good", &correction("bad", "insult"));
    post(
        &mut meet,
        "bob",
        ROOM,
        "edit",
        &correction("good", "mended"),
    );
    post(&mut meet, "ann", ROOM, "d", &deletion("bad"));

    meet.forget();
    go(&mut meet, "dan", ROOM, ROOM);
    let history = meet.read("dan");
    has(&history, "mended");
    assert!(!history.contains("insult"), "{history}");
}

#[test]
fn private_chat_can_be_restricted_to_moderators() {
    let mut meet = Meet::new(|it| it.filter_messages = true);
    for name in ["ann", "bob", "cat"] {
        meet.arrive(name);
    }
    meet.affiliate("focus", "ann", "owner");
    has(
        &meet.read("ann"),
        "<p name='send-private-message' val='true'/>",
    );
    let cat = format!("{ROOM}/cat");
    write(&mut meet, "bob", &cat);
    has(&meet.read("cat"), "psst");

    let restriction = r#"{"key":"permissions","data":{"privateChatRestricted":true}}"#;
    meet.command("ann", "metadata", &metadata(restriction));
    has(&write(&mut meet, "bob", &cat), "not-allowed");
    assert_eq!(meet.read("cat"), "");
    write(&mut meet, "ann", &cat);
    has(&meet.read("cat"), "psst");
}

#[test]
fn participants_reach_no_account_but_other_users_of_their_domain_do() {
    let mut meet = Meet::with(&["bob"]);
    meet.connect("host@meet.test", false);
    meet.connect("colleague@meet.test", false);
    let (bob, host) = (meet.jid("bob"), meet.jid("host"));
    write(&mut meet, "ann", &bob);
    has(&meet.read("bob"), "psst");

    set_options(&mut meet, |_| ());
    for (name, to) in [("ann", &bob), ("ann", &host), ("host", &bob)] {
        has(&write(&mut meet, name, to), "not-allowed");
    }
    let profile = meet.ask(
        "ann",
        "get",
        "host@meet.test",
        "<vCard xmlns='vcard-temp'/>",
    );
    has(&profile, "service-unavailable");
    write(&mut meet, "colleague", &host);
    has(&meet.read("host"), "psst");

    set_options(&mut meet, |it| {
        it.own_domains = ["meet.test".to_owned()].into()
    });
    has(&write(&mut meet, "colleague", &host), "not-allowed");
}

#[test]
fn the_chat_of_conferences_enters_no_archive_and_no_offline_queue() {
    let mut meet = Meet::with(&[]);
    meet.harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    meet.harness
        .propose(1, &archive::Command::Set(settings).into());
    meet.connect("host@meet.test", false);
    meet.connect("colleague@meet.test", false);
    meet.join("host", ROOM);

    // The host has sent no presence, so a message to its bare JID would wait.
    let stored = |meet: &mut Meet| {
        let archived = [
            ("ann", format!("{ROOM}/host")),
            ("colleague", meet.jid("host")),
        ];
        let archived = archived.map(|(name, to)| {
            write(meet, name, &to);
            let got = meet.read("host");
            has(&got, "psst");
            got.contains("by='host@meet.test'")
        });
        let queued = ["ann", "colleague"]
            .map(|name| !write(meet, name, "host@meet.test").contains("service-unavailable"));
        (archived, queued)
    };
    testing::set_level(&mut meet.harness.router, Level(9));
    assert_eq!(stored(&mut meet), ([true, true], [true, true]));

    meet.harness.propose(1, &Command::Raise { to: Level(10) });
    assert_eq!(stored(&mut meet), ([false, true], [false, true]));

    set_options(&mut meet, |it| {
        it.filter_direct_messages = Some(false);
        it.own_domains.insert("meet.test".to_owned());
    });
    assert_eq!(stored(&mut meet), ([false, false], [false, false]));
}

#[test]
fn claims_are_shown_only_by_an_option_or_at_an_earlier_level() {
    for (level, option, is_shown) in [
        (9, None, true),
        (10, None, false),
        (10, Some(true), true),
        (9, Some(false), false),
    ] {
        let mut meet = Meet::with(&[]);
        testing::set_level(&mut meet.harness.router, Level(level));
        set_options(&mut meet, |it| it.presence_identity = option);
        let claims = TokenClaims {
            identity: "<identity><user><id>record-17</id></user></identity>".to_owned(),
            ..TokenClaims::default()
        };
        meet.log_in("bob", claims);
        meet.join("bob", ROOM);
        let seen = meet.read("ann");
        has(&seen, "BOB");
        assert_eq!(seen.contains("record-17"), is_shown, "{option:?}");
    }
}

#[test]
fn a_former_moderator_may_not_unmute() {
    let mut meet = Meet::with(&["bob"]);
    meet.command("ann", "avmoderation", &moderation("enable='true'"));
    for (affiliation, nicks) in [("owner", &["ann", "bob"][..]), ("none", &["ann"][..])] {
        meet.forget();
        meet.affiliate("ann", "bob", affiliation);
        let notice = meet.notices("focus").pop().expect("the lists");
        let listed: Vec<String> = nicks.iter().map(|it| format!("{ROOM}/{it}")).collect();
        assert_eq!(notice["whitelists"]["audio"], json!(listed));
    }
}

#[test]
fn the_focus_learns_that_the_videobridge_transcribes() {
    let mut meet = Meet::with(&[]);
    set_options(&mut meet, |it| it.async_transcription = Some(true));
    meet.enter("focus", "other@muc.meet.test", "");
    assert_eq!(
        meet.notices("focus")[0]["metadata"]["asyncTranscription"],
        true
    );
}

#[test]
fn the_options_need_their_level_and_end_with_the_installation() {
    let mut clients = Clients::new(&[]);
    testing::set_level(&mut clients.harness.router, Level(8));
    let set = jitsi::Command::SetOptions(jitsi::Options::default());
    assert_eq!(
        clients.configure(&set.into()),
        Err(ConfigureError::LevelTooLow)
    );

    let mut meet = Meet::with(&[]);
    set_options(&mut meet, |_| ());
    meet.configure(&jitsi::Command::Set(None).into())
        .expect("removed");
    assert_eq!(
        *jitsi::options(&meet.harness.router),
        jitsi::Options::default()
    );
}
