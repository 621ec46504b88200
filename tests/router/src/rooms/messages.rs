//! Messages to all, and what passes through a room to one occupant (XEP-0045, 7.4, 7.5 and 8.1).

use super::*;

#[test]
fn all_occupants_share_one_stanza() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]);
    let before = fixture.harness.router.ledger();
    fixture.chat("bob", "hi");
    let of = |fixture: &Fixture, user| {
        let queue = &fixture.harness.session(session(user)).queue;
        queue
            .after(0)
            .map(|item| item.stanza.bytes.clone())
            .collect::<Vec<Bytes>>()
    };
    let (ann, bob, cat) = (
        of(&fixture, "ann"),
        of(&fixture, "bob"),
        of(&fixture, "cat"),
    );
    assert_eq!((ann.len(), ann.clone()), (1, bob.clone()));
    assert_eq!(
        (ann[0].as_ptr(), ann[0].as_ptr()),
        (bob[0].as_ptr(), cat[0].as_ptr())
    );
    let after = fixture.harness.router.ledger();
    assert_eq!(after.delivered - before.delivered, 1);
    assert_eq!(after.replies - before.replies, 3);
    // The entry may be dropped from the log, and the stanza is still shared.
    for user in ["ann", "bob"] {
        fixture
            .harness
            .router
            .unpin(id(session(user)), fixture.harness.index);
    }
    assert_eq!(
        of(&fixture, "ann")[0].as_ptr(),
        of(&fixture, "bob")[0].as_ptr()
    );
}

#[test]
fn a_delivered_stanza_has_the_address_of_its_recipient() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.chat("bob", "hi");
    fixture.say(
        "bob",
        "message",
        &format!("to='{ROOM}/ann' type='chat' id='p'><body>psst</body>"),
    );
    fixture.say(
        "bob",
        "message",
        &format!("to='{}' id='n'><body>direct</body>", full("ann")),
    );
    let session = fixture.harness.session(session("ann"));
    for (item, from) in
        session
            .queue
            .after(0)
            .zip([format!("{ROOM}/bob"), format!("{ROOM}/bob"), full("bob")])
    {
        let mut out = bytes::BytesMut::new();
        let to = session.address_for(&item.stanza);
        item.stanza.write_delivery(&mut out, to, b"");
        let sent = stanza(std::str::from_utf8(&out).expect("UTF-8"));
        assert_eq!(sent.from.expect("a sender").as_str(), from);
        assert_eq!(sent.to.expect("a recipient").as_str(), full("ann"));
        assert_eq!(String::from_utf8_lossy(&out).matches(" to=").count(), 1);
    }
}

#[test]
fn an_owner_chooses_who_may_send_private_messages() {
    let mut fixture = Fixture::with_room(&["ann", "bob", "cat"]);
    for (who, by_bob, by_ann) in [
        ("anyone", true, true),
        ("participants", true, true),
        ("moderators", false, true),
        ("none", false, false),
    ] {
        fixture.configure("ann", &[("allowpm", who)]);
        fixture.forget();
        for (writer, may) in [("bob", by_bob), ("ann", by_ann)] {
            let rest = format!("to='{ROOM}/cat' type='chat'><body>psst</body>");
            fixture.say(writer, "message", &rest);
            let expected = match may {
                true => (vec![format!("{writer}: psst")], vec![]),
                false => (vec![], vec!["cat!forbidden".to_owned()]),
            };
            let heard = (fixture.heard("cat"), fixture.heard(writer));
            assert_eq!(heard, expected, "{who} {writer}");
        }
        let ping = "<ping xmlns='urn:xmpp:ping'/>";
        fixture.ask("bob", "get", &format!("{ROOM}/cat"), ping);
        assert_eq!(fixture.heard("cat"), ["bob get"], "requests always pass");
    }
}

#[test]
fn only_occupants_with_the_right_to_speak_are_heard() {
    for (moderated, open, speaker, content, expected) in [
        ("0", "0", "bob", "<body>x</body>", "bob: x"),
        ("1", "0", "bob", "<body>x</body>", "room!forbidden"),
        ("1", "0", "ann", "<body>x</body>", "ann: x"),
        ("0", "0", "dan", "<body>x</body>", "room!not-acceptable"),
        ("0", "0", "bob", "<subject>x</subject>", "room!forbidden"),
        ("0", "1", "bob", "<subject>x</subject>", "bob: x"),
        (
            "0",
            "0",
            "bob",
            "<subject>s</subject><body>x</body>",
            "bob: x",
        ),
    ] {
        let mut fixture = Fixture::with_room(&["ann"]);
        fixture.configure(
            "ann",
            &[("moderatedroom", moderated), ("changesubject", open)],
        );
        fixture.enter("bob");
        fixture.forget();
        let rest = format!("to='{ROOM}' type='groupchat'>{content}");
        fixture.say(speaker, "message", &rest);
        assert_eq!(fixture.heard(speaker), [expected], "{speaker} {content}");
        let heard = usize::from(!expected.contains('!') || speaker == "ann");
        assert_eq!(
            fixture.heard("ann").len(),
            heard * usize::from(speaker != "ann")
        );
    }
}

#[test]
fn nobody_speaks_for_the_room() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let forged = format!(
        "<body>x</body><x xmlns='{}'><status code='110'/></x><stanza-id xmlns='{}' id='f' by='{ROOM}'/>\
         <delay xmlns='{}' from='{ROOM}' stamp='2000-01-01T00:00:00Z'/><delay xmlns='{}' from='other' stamp='2000-01-01T00:00:00Z'/>",
        ns::MUC_USER,
        ns::STANZA_ID,
        ns::DELAY,
        ns::DELAY
    );
    fixture.say(
        "bob",
        "message",
        &format!("to='{ROOM}' type='groupchat' id='m'>{forged}"),
    );
    let got = &fixture.harness.queue(session("ann"))[0];
    assert!(!got.contains("status") && !got.contains("id='f'"), "{got}");
    assert_eq!(got.matches("<stanza-id ").count(), 1, "{got}");
    assert_eq!(got.matches("<delay ").count(), 1, "{got}");
    assert!(got.contains(" id='m'"), "{got}");
}

#[test]
fn requests_and_answers_pass_through_the_room() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let payload = "<jingle xmlns='urn:xmpp:jingle:1'/>";
    let asked = fixture.ask("ann", "set", &format!("{ROOM}/bob"), payload);
    let got = fixture.harness.queue(session("bob"));
    assert_eq!(got.len(), 1);
    assert!(
        got[0].starts_with(&format!("<iq from='{ROOM}/ann'")),
        "{}",
        got[0]
    );
    assert!(got[0].ends_with(&format!("{payload}</iq>")), "{}", got[0]);
    fixture.say(
        "bob",
        "iq",
        &format!("to='{ROOM}/ann' id='{asked}' type='result'>"),
    );
    assert_eq!(fixture.harness.waiting(session("ann")), [asked]);
    assert_eq!(fixture.heard("ann"), ["bob result"]);
}

#[test]
fn what_cannot_pass_through_the_room_is_answered() {
    let ping = format!("<ping xmlns='{}'/>", ns::PING);
    let info = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
    for (user, to, payload, expected) in [
        // XEP-0410: whether a client is in the room.
        ("ann", "/ann", &ping, ""),
        ("dan", "/dan", &ping, "not-acceptable"),
        ("dan", "/ann", &ping, "not-acceptable"),
        ("ann", "/nobody", &ping, "item-not-found"),
        ("dan", "", &ping, ""),
        // XEP-0045, 6.6.
        ("dan", "/ann", &info, "bad-request"),
    ] {
        let mut fixture = Fixture::with_room(&["ann", "bob"]);
        assert_eq!(
            fixture.answer(user, "get", &format!("{ROOM}{to}"), payload),
            expected
        );
    }
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    fixture.say(
        "dan",
        "message",
        &format!("to='{ROOM}/ann' type='chat'><body>x</body>"),
    );
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}/nobody' type='chat'><body>x</body>"),
    );
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}/bob' type='groupchat'><body>x</body>"),
    );
    assert_eq!(fixture.heard("dan"), ["ann!not-acceptable"]);
    assert_eq!(
        fixture.heard("ann"),
        ["nobody!item-not-found", "bob!bad-request"]
    );
}

#[test]
fn an_error_for_a_lost_message_comes_from_the_address_in_the_room() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let stream = fixture.streams[1];
    fixture.say(
        "ann",
        "message",
        &format!("to='{ROOM}/bob' type='chat' id='m'><body>x</body>"),
    );
    fixture.ask("ann", "get", &format!("{ROOM}/bob"), "<q xmlns='urn:q'/>");
    fixture.harness.detach(2, session("bob"), stream, false);
    assert_eq!(
        fixture.heard("ann"),
        [""; 0],
        "nobody sees that a stream is lost"
    );
    fixture.harness.expire(session("bob"), 1);
    assert_eq!(
        fixture.heard("ann"),
        [
            "-bob none none bob@example.test/r",
            "bob!service-unavailable",
            "bob!service-unavailable"
        ]
    );
}

#[test]
fn no_forged_id_passes_in_any_spelling_or_kind_of_stanza() {
    let mut fixture = Fixture::with_room(&["ann", "bob"]);
    let loud = ROOM.to_uppercase();
    let mut forged = format!(
        "<delay xmlns='{}' from='{loud}' stamp='forged'/>",
        ns::DELAY
    );
    for by in [ROOM, &loud, "ann@example.test"] {
        forged += &format!(
            "<stanza-id xmlns='{}' id='forged' by='{by}'/>",
            ns::STANZA_ID
        );
    }
    fixture.say(
        "bob",
        "message",
        &format!("to='{ROOM}' type='groupchat'>{forged}"),
    );
    fixture.say("bob", "message", &format!("to='{ROOM}/ann'>{forged}"));
    fixture.presence("bob", &format!("{ROOM}/bob"), &forged);
    let got = fixture.harness.queue(session("ann"));
    assert!(
        got.len() == 3 && !got.concat().contains("forged"),
        "{got:?}"
    );
}
