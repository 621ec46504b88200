//! What one user can take of the journal and the stores.

use super::*;

#[test]
fn from_level_6_on_a_full_journal_tells_the_sender_why() {
    use xmpp_core::router::Level;

    for (level, has_text) in [(Level(5), false), (Level(6), true)] {
        let mut chat = Chat::new();
        testing::set_level(&mut chat.harness.router, level);
        let change = LimitChange {
            budgets: vec![("store".to_owned(), Some(1))],
            ..LimitChange::default()
        };
        chat.harness
            .propose(1, &Command::SetLimits(Box::new(change)));
        chat.take("ann");
        for (to, kind) in [
            (full("bob"), "chat"),
            (ANN.to_owned(), "chat"),
            (ROOM.to_owned(), "groupchat"),
        ] {
            chat.say(
                "ann",
                "message",
                &format!("to='{to}' type='{kind}'><body>b</body>"),
            );
            let [error] = &chat.take("ann")[..] else {
                panic!("one error for {to}");
            };
            let error = String::from_utf8_lossy(&error.bytes);
            assert!(error.contains("<resource-constraint"), "{error}");
            assert_eq!(error.contains("storage is full"), has_text, "{error}");
        }
    }
}

#[test]
fn a_full_journal_refuses_what_it_cannot_archive_and_stops_no_bridge() {
    let mut chat = Chat::new();
    chat.harness.propose(
        1,
        &Command::SetLimits(Box::new(LimitChange {
            budgets: vec![("store".to_owned(), Some(1000))],
            ..LimitChange::default()
        })),
    );
    let body = "b".repeat(200);
    (0..2).for_each(|_| chat.write("ann", &full("bob"), &body));
    assert_eq!(
        (chat.take("bob").len(), chat.heard("ann")),
        (1, vec!["r!resource-constraint".to_owned()])
    );
    let bridge = chat.bridge;
    chat.harness
        .send(1, 99, bridge, &[&message("a", "a", "passes")]);
    assert_eq!(chat.harness.waiting(99), ["passes"]);
    assert_eq!(chat.all("ann").ids.len(), 1);
    chat.write("ann", &full("bob"), &body);
    assert_eq!(chat.take("bob").len(), 1);
}

#[test]
fn beyond_its_quota_a_sender_waits_for_the_next_day_and_others_do_not() {
    let mut chat = Chat::new();
    let settings = Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(3000),
    };
    chat.harness
        .propose(1, &archive::Command::Set(settings).into());
    let body = "b".repeat(600);
    for to in [full("bob"), ANN.to_owned(), full("bob")] {
        chat.write("ann", &to, &body);
    }
    chat.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'><body>{body}</body>"),
    );
    let refused = chat
        .heard("ann")
        .iter()
        .filter(|it| it.ends_with("!resource-constraint"))
        .count();
    assert_eq!((refused, chat.take("bob").len()), (2, 1));
    chat.say(
        "ann",
        "message",
        &format!(
            "to='{}' type='chat'><composing xmlns='{}'/>",
            full("bob"),
            ns::CHAT_STATES
        ),
    );
    chat.write("bob", &full("ann"), &body);
    assert_eq!((chat.take("bob").len(), chat.take("ann").len()), (1, 1));
    // The clock of the harness shows the index in seconds.
    chat.harness.index += 24 * 3600;
    chat.write("ann", &full("bob"), &body);
    assert_eq!(chat.take("bob").len(), 1);
}

#[test]
fn lookups_that_wait_have_their_own_bound_and_keep_no_message_out() {
    let mut chat = Chat::new();
    let query = format!(
        "<query xmlns='{MAM}' queryid='q'>{}</query>",
        " ".repeat(7500)
    );
    let request = format!("to='{ANN}' type='set' id='q'>{query}");
    (0..80).for_each(|_| chat.say("ann", "iq", &request));
    let waiting = store::journal(&chat.harness.router).lookups().len();
    assert!((60..70).contains(&waiting), "{waiting}");
    assert_eq!(
        (
            chat.heard("ann").len(),
            store::budget(&chat.harness.router).used
        ),
        (80 - waiting, 0)
    );
    chat.ask("bob", "set", BOB, &query);
    assert_eq!(
        store::journal(&chat.harness.router).lookups().len(),
        waiting + 1
    );
}

#[test]
fn retractions_count_towards_the_daily_quota() {
    let mut chat = Chat::new();
    let settings = Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(20_000),
    };
    chat.harness
        .propose(1, &archive::Command::Set(settings).into());
    chat.chat("ann", "hello");
    let id = chat.query("ann", ROOM, &[], "").ids.remove(0);
    let request = format!(
        "<moderate xmlns='urn:xmpp:message-moderate:1' id='{id}'><retract xmlns='urn:xmpp:message-retract:1'/><reason>{}</reason></moderate>",
        "r".repeat(2000)
    );
    let refused = [(); 3].map(|()| {
        chat.request("ann", "set", ROOM, &request)
            .text
            .contains("daily quota")
    });
    assert_eq!(refused, [false, false, true]);
}

#[test]
fn an_invitation_to_oneself_has_its_own_id_and_cannot_speak_for_the_room() {
    let mut chat = Chat::new();
    let forged = format!(
        "<moderated xmlns='urn:xmpp:message-moderate:1'/><result xmlns='{MAM}'/><delay xmlns='urn:xmpp:delay' from='{ROOM}'/>"
    );
    let invite = format!("<invite to='{}'/>", full("ann"));
    chat.say(
        "ann",
        "message",
        &format!(
            "to='{ROOM}'><x xmlns='{}'>{invite}</x>{forged}<body>b</body>",
            ns::MUC_USER
        ),
    );
    let got = chat.take("ann").remove(0);
    assert_eq!(
        got.children().map(|it| it.name).collect::<Vec<_>>(),
        ["stanza-id", "x", "x", "body"]
    );
    assert_eq!(BTreeSet::from_iter(chat.all("ann").ids).len(), 2);
    chat.say(
        "ann",
        "message",
        &format!(
            "to='{ROOM}'><x xmlns='{}'>{}</x>{}",
            ns::MUC_USER,
            invite.repeat(20),
            "<a/>".repeat(500)
        ),
    );
    assert_eq!(chat.heard("ann"), ["room!not-acceptable"]);
}
