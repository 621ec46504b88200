//! The archives of users.

use super::*;

#[test]
fn a_message_has_the_id_of_each_archive_in_its_delivery_and_in_all_copies() {
    let mut chat = Chat::new();
    for (user, number) in [("ann", 11), ("bob", 12)] {
        let stream = chat.harness.propose(2, &client(user, number, "s"));
        let enable = format!(
            "<iq from='{user}@{DOMAIN}/s' to='{user}@{DOMAIN}' type='set' id='c'><enable xmlns='{}'/></iq>",
            ns::CARBONS
        );
        chat.harness.send(2, number, stream, &[&enable]);
    }
    chat.write("ann", &full("bob"), "one");
    chat.say(
        "ann",
        "message",
        &format!(
            "to='{}' type='chat'><composing xmlns='{}'/>",
            full("bob"),
            ns::CHAT_STATES
        ),
    );
    chat.write("ann", &format!("{ROOM}/bob"), "private");
    let copies = |chat: &Chat, number| -> Vec<_> {
        chat.harness
            .session(number)
            .queue
            .after(0)
            .map(|it| it.stanza.clone())
            .collect()
    };
    let (sent, received, delivered) = (copies(&chat, 11), copies(&chat, 12), chat.take("bob"));
    let (ann, bob) = (chat.all("ann"), chat.all("bob"));
    assert_eq!([&ann.bodies, &bob.bodies], [&["one", "private"]; 2]);
    assert_eq!(
        (ids_by(ANN, &sent), ids_by(BOB, &delivered)),
        (ann.ids[..1].to_vec(), bob.ids.clone())
    );
    assert_eq!(ids_by(BOB, &received), bob.ids[..1]);
    assert_ne!(ann.ids[0], bob.ids[0]);
    let (router, client) = (&chat.harness.router, chat.harness.session(session("bob")));
    assert_eq!(
        delivered
            .iter()
            .map(|it| archive::issuer(router, client, it))
            .collect::<Vec<_>>(),
        [None, Some(DOMAIN), None]
    );
}

#[test]
fn a_message_that_waits_keeps_its_id_in_a_restored_cluster() {
    let mut chat = Chat::new();
    chat.write("ann", "cat@example.test", "later");
    let ids = chat.all("cat").ids;
    let mut router = chat.harness.router.clone();
    router.restore("another", 1 << 32, 0);
    let waiting: Vec<_> = router
        .user("cat")
        .expect("there")
        .offline
        .after(0)
        .map(|it| it.stanza.clone())
        .collect();
    assert_eq!((ids_by("cat@example.test", &waiting), ids.len()), (ids, 1));
}

#[test]
fn xep_0313_6_1_conversations_are_archived_once_and_nothing_else() {
    let hint = |name| format!("<{name} xmlns='urn:xmpp:hints'/>");
    let body = "<body>b</body>";
    let empty_omemo = "<encrypted xmlns='urn:xmpp:omemo:2'><header sid='1'/></encrypted>";
    for (kind, content, count) in [
        ("chat", body.to_owned(), 1),
        ("normal", body.to_owned(), 1),
        (
            "chat",
            "<reactions xmlns='urn:xmpp:reactions:0' id='1'/>".to_owned(),
            1,
        ),
        (
            "chat",
            format!("{body}<replace xmlns='urn:xmpp:message-correct:0' id='1'/>"),
            1,
        ),
        (
            "chat",
            "<encrypted xmlns='eu.siacs.conversations.axolotl'><payload/></encrypted>".to_owned(),
            1,
        ),
        ("chat", empty_omemo.to_owned(), 0),
        ("normal", format!("{empty_omemo}{}", hint("store")), 1),
        (
            "chat",
            "<displayed xmlns='urn:xmpp:chat-markers:0' id='1'/>".to_owned(),
            1,
        ),
        (
            "normal",
            format!("<x xmlns='urn:other'/>{}", hint("store")),
            1,
        ),
        ("normal", "<x xmlns='urn:other'/>".to_owned(), 0),
        (
            "chat",
            format!(
                "<active xmlns='{}'/><request xmlns='{}'/>",
                ns::CHAT_STATES,
                ns::RECEIPTS
            ),
            0,
        ),
        ("chat", format!("{body}{}", hint("no-store")), 0),
        ("chat", format!("{body}{}", hint("no-permanent-store")), 0),
        ("headline", body.to_owned(), 0),
        ("groupchat", body.to_owned(), 0),
        ("error", body.to_owned(), 0),
    ] {
        let mut chat = Chat::new();
        for to in ["bob", "cat"] {
            let from = if to == "bob" { "ann" } else { "cat" };
            chat.say(
                from,
                "message",
                &format!("to='{}' type='{kind}'>{content}", full(to)),
            );
        }
        assert_eq!(
            ["ann", "bob", "cat"].map(|it| chat.all(it).ids.len()),
            [count; 3],
            "{kind} {content}"
        );
    }
}

#[test]
fn xep_0313_4_filters_and_pages() {
    let mut chat = Chat::new();
    let start = chat.harness.index;
    for (to, body) in [
        ("bob", "1 Äpfel"),
        ("cat", "2"),
        ("bob", "3 äpfel &amp; Birnen"),
        ("cat", "4"),
        ("bob", "5"),
    ] {
        chat.write("ann", &full(to), body);
    }
    let ids = chat.all("ann").ids;
    let time = |second: u64| {
        jiff::Timestamp::from_second((start + second) as i64)
            .expect("a time")
            .to_string()
    };
    let (after, before) = (
        format!("<max>2</max><after>{}</after>", ids[0]),
        format!("<max>2</max><before>{}</before>", ids[2]),
    );
    let two_ids = format!("{}</value><value>{}", ids[3], ids[0]);
    for (fields, set, expected, is_complete) in [
        (&[("with", "BOB@example.test")][..], "", "135", true),
        (&[("with", "bob@example.test/other")], "", "", true),
        (&[("start", &time(1)), ("end", &time(3))], "", "234", true),
        (
            &[("after-id", &ids[1]), ("before-id", &ids[4])],
            "",
            "34",
            true,
        ),
        (&[("ids", &two_ids)], "", "14", true),
        (
            &[("{urn:xmpp:fulltext:0}fulltext", "ÄPFEL")],
            "",
            "13",
            true,
        ),
        (&[("withtext", "birnen &amp;")], "", "3", true),
        (&[], "<max>2</max>", "12", false),
        (&[], &after, "23", false),
        (&[], "<max>2</max><before/>", "45", false),
        (&[], &before, "12", true),
    ] {
        let found = chat.query("ann", ANN, fields, set);
        assert_eq!(
            found.bodies.iter().map(|it| &it[..1]).collect::<String>(),
            expected,
            "{fields:?} {set}"
        );
        assert_eq!(
            found.text.contains("complete='true'"),
            is_complete,
            "{fields:?} {set}"
        );
        assert!(
            found
                .ids
                .last()
                .is_none_or(|last| found.text.contains(&format!("<last>{last}</last>")))
        );
    }
    assert!(
        chat.query("ann", ANN, &[], "<max>0</max>")
            .text
            .contains("<count>5</count>")
    );
    let flipped = chat.request(
        "ann",
        "set",
        ANN,
        &format!("<query xmlns='{MAM}'><flip-page/></query>"),
    );
    assert!(flipped.ids.iter().eq(ids.iter().rev()));
    let metadata = chat
        .request("ann", "get", ANN, &format!("<metadata xmlns='{MAM}'/>"))
        .text;
    assert!(
        metadata.contains(&format!("<start id='{}'", ids[0]))
            && metadata.contains(&format!("<end id='{}'", ids[4])),
        "{metadata}"
    );

    let of_bob = chat.all("bob").ids;
    for (to, fields, set, condition) in [
        (
            ANN,
            &[("after-id", of_bob[0].as_str())][..],
            "",
            "item-not-found",
        ),
        (ANN, &[], "<after>cluster-1-0</after>", "item-not-found"),
        (ANN, &[("start", "yesterday")], "", "bad-request"),
        (ANN, &[], "<max>-1</max>", "bad-request"),
        (ANN, &[("colour", "red")], "", "feature-not-implemented"),
        (BOB, &[], "", "forbidden"),
        ("nobody@example.test", &[], "", "forbidden"),
    ] {
        let found = chat.query("ann", to, fields, set);
        assert!(
            found.ids.is_empty() && found.text.contains(condition),
            "{fields:?} {set}: {}",
            found.text
        );
    }
}

#[test]
fn xep_0441_a_user_says_with_whom() {
    let mut chat = Chat::new();
    chat.answer(
        "ann",
        "set",
        ANN,
        "<query xmlns='jabber:iq:roster'><item jid='bob@example.test'/></query>",
    );
    let prefs = format!(
        "<prefs xmlns='{MAM}' default='roster'><always><jid>dan@example.test</jid></always><never></never></prefs>"
    );
    assert_eq!(chat.answer("ann", "set", ANN, &prefs), prefs);
    assert_eq!(
        chat.answer("ann", "get", ANN, &format!("<prefs xmlns='{MAM}'/>")),
        prefs
    );
    for name in ["bob", "cat", "dan"] {
        chat.write(name, &full("ann"), name);
    }
    assert_eq!(
        (chat.all("ann").bodies, chat.all("cat").ids.len()),
        (vec!["bob".to_owned(), "dan".to_owned()], 1)
    );
}

#[test]
fn nothing_is_archived_or_announced_until_it_is_switched_on() {
    let mut chat = Chat(Fixture::new(), Model::default());
    let info = |chat: &mut Chat| {
        chat.answer(
            "ann",
            "get",
            ANN,
            &format!("<query xmlns='{}'/>", ns::DISCO_INFO),
        )
        .contains(MAM)
    };
    chat.set(true, None);
    chat.write("ann", BOB, "before");
    assert!(!info(&mut chat) && chat.all("ann").text.contains("service-unavailable"));
    chat.harness.start_store();
    chat.set(true, None);
    assert!(
        info(&mut chat)
            && chat.all("ann").text.contains("complete='true'")
            && !chat.is_archived("before")
    );
}

#[test]
fn old_messages_and_those_of_a_removed_user_are_erased() {
    let mut chat = Chat::new();
    chat.set(true, Some(1));
    chat.write("ann", BOB, "old");
    chat.harness.index += 86_400;
    chat.write("cat", "cat@example.test", "note");
    assert!(
        chat.is_archived("old") && chat.harness.router.deadline() < Some(chat.harness.index * 1000)
    );
    chat.harness.propose(1, &Command::Tick);
    assert!(
        !chat.is_archived("old")
            && chat.is_stored("note")
            && chat.harness.router.deadline() > Some(chat.harness.index * 1000)
    );
    chat.harness
        .propose(1, &Command::RemoveUser { name: "cat" });
    assert!(!chat.is_stored("note"));
}

#[test]
fn a_lookup_is_answered_once_and_ends_with_its_session() {
    let mut chat = Chat::new();
    for user in ["ann", "bob"] {
        chat.ask(
            user,
            "set",
            &format!("{user}@{DOMAIN}"),
            &format!("<query xmlns='{MAM}'/>"),
        );
    }
    for _ in 0..2 {
        chat.harness.propose(
            1,
            &store::Command::Answer(id(session("ann")), 1, Err(Failure::Unavailable)).into(),
        );
    }
    assert_eq!(chat.heard("ann"), ["room!resource-constraint"]);
    let stream = chat.streams[1];
    chat.harness.detach(2, session("bob"), stream, true);
    assert_eq!(
        (
            store::journal(&chat.harness.router).lookups().len(),
            store::budget(&chat.harness.router).used
        ),
        (0, 0)
    );
}

#[test]
fn a_deferred_page_holds_no_text_and_keeps_its_count_without_its_rows() {
    let mut chat = Chat::new();
    chat.write("bob", ANN, "unguessable");
    chat.write("bob", ANN, "second");
    chat.is_stored("");
    chat.take("ann");
    let copies = |chat: &Chat| {
        let state = snapshot(&chat.0.harness.router);
        String::from_utf8_lossy(&state)
            .matches("unguessable")
            .count()
    };
    let before = copies(&chat);
    chat.ask("ann", "set", ANN, &format!("<query xmlns='{MAM}'/>"));
    assert!(chat.0.harness.defer(&chat.1));
    chat.0.harness.router = restored(&snapshot(&chat.0.harness.router)).expect("whole");
    assert_eq!(copies(&chat), before);

    let types = |read: &dyn Fn(&store::Query) -> store::Answer| -> Vec<String> {
        let stanzas = chat.harness.completed(id(session("ann")), 0, read);
        let types = stanzas.iter().map(RoutedStanza::stanza_type);
        types
            .map(|it| it.unwrap_or_default().into_owned())
            .collect()
    };
    assert_eq!(types(&|query| chat.1.query(query)), ["", "", "result"]);
    let erased = types(&|_| Err(Failure::NotFound));
    assert_eq!(erased, ["headline", "headline", "result"]);
    assert_eq!(types(&|_| Err(Failure::Unavailable))[0], "error");
}

#[test]
fn xep_0431_any_space_separates_terms_and_a_final_sigma_matches_within_a_word() {
    let (mut chat, bodies) = (Chat::new(), ["明日の会議は東京", "ΟΔΟΣΤΡΩΜΑ"]);
    for body in bodies {
        chat.write("ann", BOB, body);
    }

    for (terms, body) in ["東京\u{3000}会議", "ΟΔΟΣ"].into_iter().zip(bodies) {
        let found = chat.query("ann", ANN, &[("withtext", terms)], "");
        assert_eq!(found.bodies, [body]);
    }
}
