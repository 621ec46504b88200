//! Copies of messages (XEP-0280).

use super::*;

const PRIVATE: &str = "<private xmlns='urn:xmpp:carbons:2'/>";

/// Three clients of `u`, the second and third of which get copies, and one of `v`.
fn four(fixture: &mut Fixture) -> [Client; 4] {
    let clients = [
        fixture.present("u", "main", 5),
        fixture.present("u", "phone", 1),
        fixture.present("u", "silent", -1),
        fixture.present("v", "r", 0),
    ];
    for client in &clients[1..3] {
        fixture.carbons(*client, true);
    }
    for client in clients {
        fixture.got(client);
    }
    clients
}

#[test]
fn xep_0280_7_a_received_message_is_copied_to_the_clients_that_did_not_get_it() {
    let mut fixture = Fixture::new();
    let [main, phone, silent, other] = four(&mut fixture);
    let text = format!(
        "<message to='{}' id='m' type='chat'><body>a &amp; b</body></message>",
        main.bare()
    );
    fixture.send(other, &text);
    let from = other.full();
    let (bare, full) = (phone.bare(), phone.full());
    let stored = fixture.harness.session(main.session).queue.after(0).last();
    let stored = stored.map(|item| (item.index, item.offset)).expect("there");
    assert_eq!(
        fixture.got(main),
        [format!(
            "<message from='{from}' to='{bare}' id='m' type='chat'><body>a &amp; b</body></message>"
        )]
    );
    let stanza_id = format!(
        "<stanza-id xmlns='urn:xmpp:sid:0' id='cluster-{}-{}' by='{bare}'/>",
        stored.0, stored.1
    );
    assert_eq!(
        fixture.got(phone),
        [format!(
            "<message from='{bare}' to='{full}' type='chat'><received xmlns='urn:xmpp:carbons:2'>\
             <forwarded xmlns='urn:xmpp:forward:0'><message xmlns='jabber:client' from='{from}' to='{bare}' id='m' type='chat'>\
             {stanza_id}<body>a &amp; b</body></message></forwarded></received></message>"
        )]
    );
    assert_eq!(fixture.got(silent).len(), 1, "its priority does not matter");
    assert_eq!(fixture.got(other), [""; 0]);
    let ledger = fixture.harness.router.ledger();
    assert_eq!(ledger.accepted, ledger.delivered, "copies do not count");
    fixture.survives_a_snapshot();
}

#[test]
fn xep_0280_8_a_sent_message_is_copied_to_the_other_clients() {
    let mut fixture = Fixture::new();
    let [main, phone, silent, other] = four(&mut fixture);
    for sender in [main, phone] {
        let text = format!(
            "<message to='{}' type='chat'><body>b</body></message>",
            other.bare()
        );
        fixture.send(sender, &text);
        assert_eq!(fixture.got(other).len(), 1);
        let copies = [main, phone, silent].map(|client| fixture.got(client));
        for (client, copies) in [main, phone, silent].iter().zip(copies) {
            // The first client did not ask for copies.
            let expected = client.session != sender.session && client.session != main.session;
            assert_eq!(copies.len(), usize::from(expected), "{client:?}");
            assert!(
                copies
                    .iter()
                    .all(|copy| copy.contains("<sent xmlns='urn:xmpp:carbons:2'>"))
            );
        }
    }
}

#[test]
fn xep_0280_9_a_private_message_is_not_copied_and_stays_as_it_is() {
    let mut fixture = Fixture::new();
    let [main, phone, silent, other] = four(&mut fixture);
    for (sender, to) in [(other, main), (main, other)] {
        let text = format!(
            "<message to='{}' type='chat'>{PRIVATE}<body>b</body></message>",
            to.full()
        );
        fixture.send(sender, &text);
        let expected = text.replacen(" to=", &format!(" from='{}' to=", sender.full()), 1);
        assert_eq!(fixture.got(to), [expected]);
        assert_eq!(fixture.got(phone), [""; 0]);
        assert_eq!(fixture.got(silent), [""; 0]);
    }
}

#[test]
fn xep_0280_10_1_copies_are_switched_on_and_off_as_often_as_a_client_likes() {
    let mut fixture = Fixture::new();
    let [main, mut phone, _, other] = four(&mut fixture);
    let say = |fixture: &mut Fixture| {
        let text = format!(
            "<message to='{}' type='chat'><body>b</body></message>",
            main.full()
        );
        fixture.send(other, &text);
        fixture.got(phone).len()
    };
    for on in [true, false, false, true] {
        fixture.carbons(phone, on);
        assert_eq!(say(&mut fixture), usize::from(on));
    }
    for (kind, payload) in [
        ("get", "<enable xmlns='urn:xmpp:carbons:2'/>"),
        ("set", "<other xmlns='urn:xmpp:carbons:2'/>"),
    ] {
        let answer = fixture.ask(phone, kind, payload);
        assert!(answer.contains("<service-unavailable "), "{answer}");
    }
    fixture.lose(phone);
    let h = fixture.harness.session(phone.session).queue.end();
    fixture.resume(&mut phone, h as u32);
    assert!(
        testing::has_carbons(fixture.harness.session(phone.session)),
        "a resumed session is the same"
    );
}

#[test]
fn what_waited_for_the_user_reaches_one_client() {
    let mut fixture = Fixture::new();
    let text =
        format!("<message from='a.{DOMAIN}' to='u@{DOMAIN}' type='chat'><body>b</body></message>");
    fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
    let phone = fixture.client("u", "phone");
    fixture.carbons(phone, true);
    let main = fixture.client("u", "main");
    fixture.available(main, 0);
    fixture.available(phone, 0);
    let messages = |found: Vec<String>| found.iter().filter(|text| text.contains("<body>")).count();
    assert_eq!(messages(fixture.got(main)), 1);
    assert_eq!(messages(fixture.got(phone)), 0);
}

#[test]
fn a_sleeping_phone_takes_no_messages_away_if_it_gets_copies() {
    for copies in [true, false] {
        let mut fixture = Fixture::new();
        let main = fixture.present("u", "main", 0);
        let phone = fixture.present("u", "phone", 5);
        fixture.carbons(phone, copies);
        fixture.lose(phone);
        fixture.got(main);
        let text = format!(
            "<message from='a.{DOMAIN}' to='u@{DOMAIN}' type='chat'><body>b</body></message>"
        );
        fixture.harness.send(1, BRIDGE, fixture.bridge, &[&text]);
        assert_eq!(fixture.got(main).len(), usize::from(copies));
        assert_eq!(fixture.harness.queue(phone.session).len(), 1);
    }
}

#[test]
fn copies_and_chat_states_leave_half_of_a_queue_to_messages() {
    let state = format!("<composing xmlns='{}'/>", ns::CHAT_STATES);
    for (level, expected) in [(Level::GUARDS, 8), (Level::CONFORMANCE, 4)] {
        for (to, content) in [("phone", state.as_str()), ("desk", "<body>b</body>")] {
            let mut fixture = Fixture::new();
            testing::set_level(&mut fixture.harness.router, level);
            let [phone, _, friend] = [("u", "phone"), ("u", "desk"), ("v", "r")]
                .map(|(user, resource)| fixture.client(user, resource));
            let session = testing::session_mut(&mut fixture.harness.router, id(phone.session));
            session.limits.queue_stanzas = 8;
            testing::enable_carbons(session);
            let message = format!("<message to='u@{DOMAIN}/{to}' type='chat'>{content}</message>");
            (0..8).for_each(|_| fixture.send(friend, &message));
            let waiting = fixture.harness.queue(phone.session).len();
            assert_eq!(waiting, expected, "{level:?}, {to}");
        }
    }
}

#[test]
fn only_levels_2_to_4_remove_private_from_a_message_that_waits() {
    for (level, stays) in [(0, true), (2, false), (4, false), (5, true)] {
        let mut fixture = Fixture::at_level_0();
        testing::set_level(&mut fixture.harness.router, Level(level));
        let friend = fixture.client("v", "r");
        let content = format!("<body>b</body><private xmlns='{}'/>", ns::CARBONS);
        fixture.send(
            friend,
            &format!("<message to='u@{DOMAIN}'>{content}</message>"),
        );
        let user = fixture.harness.router.user("u").expect("there");
        let waiting = text(user.offline.after(0).next().expect("it waits"));
        assert_eq!(waiting.contains("<private"), stays, "{waiting}");
    }
}
