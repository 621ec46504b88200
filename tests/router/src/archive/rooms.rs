//! The archives of rooms, and moderation.

use super::*;

#[test]
fn a_room_archives_under_the_delivered_id_and_names_real_jids_only_if_all_see_them() {
    let mut chat = Chat::new();
    chat.chat("bob", "hidden");
    chat.say(
        "bob",
        "message",
        &format!(
            "to='{ROOM}' type='groupchat'><composing xmlns='{}'/>",
            ns::CHAT_STATES
        ),
    );
    let mut delivered = ids_by(ROOM, &chat.take("ann"));
    chat.configure("ann", &[("whois", "anyone")]);
    chat.chat("ann", "open");
    delivered.extend(ids_by(ROOM, &chat.take("ann")));
    let found = chat.query("cat", ROOM, &[], "");
    assert_eq!(
        (found.bodies, found.ids),
        (vec!["hidden".to_owned(), "open".to_owned()], delivered)
    );
    assert!(found.text.contains(&format!("jid='{}'", full("ann"))) && !found.text.contains(BOB));
    assert_eq!(
        chat.query("cat", ROOM, &[("with", &format!("{ROOM}/bob"))], "")
            .bodies,
        ["hidden"]
    );
    assert!(chat.all("bob").ids.is_empty());
}

#[test]
fn a_room_stores_nothing_while_its_archive_is_off() {
    let mut chat = Chat::new();
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    chat.chat("ann", "before");
    for (value, stored) in [("0", &["before"][..]), ("1", &["before", "1"])] {
        chat.heard("bob");
        assert_eq!(chat.configure("ann", &[("enablearchiving", value)]), "");
        chat.chat("ann", value);
        assert_eq!(
            chat.heard("bob"),
            ["room:  104".to_owned(), format!("ann: {value}")]
        );

        assert_eq!(chat.query("cat", ROOM, &[], "").bodies, stored);
        assert_eq!(testing::history_len(chat.room()), stored.len());
        let features = chat.answer("ann", "get", ROOM, &info);
        assert_eq!(features.contains("urn:xmpp:mam:2"), value == "1");
    }
}

#[test]
fn a_mistake_in_the_senders_erases_no_archive_of_a_temporary_room() {
    let mut chat = Chat::new();
    chat.chat("ann", "text");
    for senders in [vec!["exmaple.test".to_owned()], Vec::new()] {
        chat.set_service(
            &[],
            xmpp_core::modules::muc::ServicePolicy {
                senders,
                ..Default::default()
            },
        );
    }
    assert!(chat.room().occupants.is_empty());
    assert_eq!(chat.query("ann", ROOM, &[], "").bodies, ["text"]);

    chat.enter("ann");
    chat.leave("ann");
    assert_eq!(chat.harness.router.rooms().count(), 0);
}

#[test]
fn only_those_who_could_enter_a_room_read_its_archive() {
    let affiliation = |it: &str| format!("<item jid='cat@example.test' affiliation='{it}'/>");
    for (fields, item, may) in [
        (&[][..], "none", true),
        (&[], "outcast", false),
        (&[("membersonly", "1")], "none", false),
        (&[("membersonly", "1")], "member", true),
        (
            &[("passwordprotectedroom", "1"), ("roomsecret", "s")],
            "member",
            false,
        ),
    ] {
        let mut chat = Chat::new();
        chat.chat("ann", "text");
        chat.configure("ann", fields);
        chat.administrate("ann", &affiliation(item));
        let found = chat.query("cat", ROOM, &[], "");
        assert_eq!(
            (found.ids.len() == 1, found.text.contains("forbidden")),
            (may, !may),
            "{fields:?} {item}"
        );
        assert_eq!(chat.query("ann", ROOM, &[], "").ids.len(), 1);
    }
}

#[test]
fn the_archive_ends_with_its_room() {
    let mut chat = Chat::new();
    chat.chat("ann", "former");
    ["ann", "bob"].into_iter().for_each(|it| chat.leave(it));
    chat.enter("cat");
    assert!(chat.query("cat", ROOM, &[], "").ids.is_empty() && !chat.is_stored("former"));
}

fn within_a_millisecond() -> Chat {
    let mut chat = Chat::new();
    chat.harness.stopped = Some(chat.harness.index * 1000);
    // The twins have a clock of their own.
    chat.harness.twins = None;
    chat
}

#[test]
fn xep_0425_a_tombstone_keeps_its_place_in_a_burst() {
    let mut chat = within_a_millisecond();
    for body in ["one", "spam", "three", "four"] {
        chat.chat("bob", body);
    }
    let ids = ids_by(ROOM, &chat.take("ann"));
    let request = format!(
        "<moderate xmlns='urn:xmpp:message-moderate:1' id='{}'><retract xmlns='urn:xmpp:message-retract:1'/></moderate>",
        ids[1]
    );
    chat.request("ann", "set", ROOM, &request);
    assert!(!chat.is_stored("spam"));
    assert_eq!(chat.query("cat", ROOM, &[], "").ids[..4], ids);
    let after = format!("<after>{}</after>", ids[1]);
    assert_eq!(chat.query("cat", ROOM, &[], &after).ids[..2], ids[2..]);
}

#[test]
fn a_flood_takes_the_times_of_its_room_ahead_by_a_second_at_most_and_no_others() {
    let mut chat = within_a_millisecond();
    let mut ids = Vec::new();
    for _ in 0..1100 {
        chat.chat("bob", "flood");
        ids.extend(ids_by(ROOM, &chat.take("ann")));
        chat.take("bob");
    }
    chat.write("bob", "ann@example.test", "calm");
    let time = |id: &str| u64::from_str_radix(&id[..12], 16).expect("an id");
    let first = time(&ids[0]);
    assert_eq!(time(&ids[1099]), first + 1000);
    assert_eq!(time(&chat.all("ann").ids[0]), first);
}

#[test]
fn xep_0425_a_moderator_retracts_a_message_in_either_form() {
    let new = "<moderate xmlns='urn:xmpp:message-moderate:1' id='ID'><retract xmlns='urn:xmpp:message-retract:1'/><reason>a &lt; b</reason></moderate>";
    let old = "<apply-to xmlns='urn:xmpp:fasten:0' id='ID'><moderate xmlns='urn:xmpp:message-moderate:0'><retract xmlns='urn:xmpp:message-retract:0'/><reason>a &lt; b</reason></moderate></apply-to>";
    for form in [new, old] {
        let mut chat = Chat::new();
        chat.chat("bob", "spam");
        chat.chat("bob", "ham");
        let id = ids_by(ROOM, &chat.take("ann")).remove(0);
        let request = form.replace("ID", &id);
        assert!(
            chat.request("bob", "set", ROOM, &request)
                .text
                .contains("forbidden")
                && chat.is_stored("spam")
        );
        assert!(
            chat.request("ann", "set", ROOM, &request)
                .text
                .contains("type='result'")
        );
        let told = chat.take("bob");
        let text = String::from_utf8_lossy(&told[0].bytes);
        for part in [
            &format!("<retract xmlns='urn:xmpp:message-retract:1' id='{id}'>"),
            &format!("<apply-to xmlns='urn:xmpp:fasten:0' id='{id}'>"),
            "a &lt; b",
        ] {
            assert!(text.contains(part), "{text}");
        }
        let found = chat.query("cat", ROOM, &[], "");
        assert!(
            found.ids[0] == id
                && found
                    .text
                    .contains("<retracted xmlns='urn:xmpp:message-retract:1'")
        );
        let found = chat.query("cat", ROOM, &[], &format!("<after>{id}</after>"));
        assert_eq!(
            (&found.bodies[0][..], &found.ids[1..]),
            ("ham", &ids_by(ROOM, &told)[..])
        );
        chat.enter("cat");
        let history = chat.heard("cat").concat();
        assert!(history.contains("ham") && !history.contains("spam") && !chat.is_stored("spam"));
        assert!(
            chat.request("ann", "set", ROOM, &form.replace("ID", &"0".repeat(28)))
                .text
                .contains("item-not-found")
        );
        let forged = "<retract xmlns='urn:xmpp:message-retract:1' id='i'><moderated xmlns='urn:xmpp:message-moderate:1'/></retract>";
        chat.say(
            "bob",
            "message",
            &format!("to='{ROOM}' type='groupchat'><body>b</body>{forged}"),
        );
        assert!(
            chat.take("ann")[0]
                .children()
                .all(|it| it.name != "retract")
        );
    }
}

#[test]
fn the_copy_of_a_private_message_has_its_id_also_after_other_copies() {
    let mut chat = Chat::new();
    for (user, number) in [("ann", 11), ("bob", 12)] {
        let stream = chat.harness.propose(2, &client(user, number, "s"));
        let enable = format!(
            "<iq from='{user}@{DOMAIN}/s' to='{user}@{DOMAIN}' type='set' id='c'><enable xmlns='{}'/></iq>",
            ns::CARBONS
        );
        let enter = format!(
            "<presence from='{user}@{DOMAIN}/s' to='{ROOM}/{user}'><x xmlns='{}'/></presence>",
            ns::MUC
        );
        chat.harness.send(2, number, stream, &[&enable, &enter]);
    }
    chat.write("ann", &format!("{ROOM}/bob"), "private");
    let copies: Vec<_> = chat
        .harness
        .session(11)
        .queue
        .after(0)
        .map(|it| it.stanza.clone())
        .collect();
    let archived = chat.all("ann").ids;
    assert_eq!((archived.len(), ids_by(ANN, &copies)), (1, archived));
}

#[test]
fn an_expired_message_leaves_the_history_for_newcomers_too() {
    let mut chat = Chat::new();
    chat.set(true, Some(1));
    for (body, seconds) in [("stale", 86_400), ("fresh", 0)] {
        chat.say(
            "ann",
            "message",
            &format!("to='{ROOM}' type='groupchat'><body>{body}</body>"),
        );
        chat.harness.index += seconds;
    }
    chat.harness.propose(1, &Command::Tick);
    chat.say(
        "cat",
        "presence",
        &format!("to='{ROOM}/cat'><x xmlns='{}'/>", ns::MUC),
    );
    let bodies: Vec<_> = chat
        .take("cat")
        .iter()
        .filter_map(|it| it.child_text("body").map(|it| it.to_string()))
        .collect();
    assert_eq!(bodies, ["fresh"]);
}
