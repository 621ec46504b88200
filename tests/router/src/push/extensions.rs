//! Tigase's extensions, as Siskin uses them.

use aws_lc_rs::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use super::*;

const KEY: &str = "0123456789abcdef";

fn request(extensions: &str) -> String {
    format!("<enable xmlns='urn:xmpp:push:0' jid='{SERVER}' node='n'>{extensions}</enable>")
}

fn siskin(filters: &str) -> Fixture {
    let mut fixture = registered();
    let key = BASE64_STANDARD.encode(KEY);
    let extensions = format!(
        "{filters}<priority xmlns='tigase:push:priority:0'/><jingle xmlns='tigase:push:jingle:0'/>\
         <encrypt xmlns='tigase:push:encrypt:0' alg='aes-128-gcm' max-size='3072'>{key}</encrypt>"
    );
    assert_eq!(fixture.answer("bob", "set", BOB, &request(&extensions)), "");
    fixture
}

fn decrypted(request: &str) -> Value {
    let decode = |text| BASE64_STANDARD.decode(text).expect("Base64");
    let (_, rest) = request.split_once(" iv='").expect(request);
    let parts: Vec<&str> = rest.splitn(3, ['>', '<']).collect();
    let nonce = Nonce::try_assume_unique_for_key(&decode(&parts[0][..16])).expect("12 bytes");
    let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, KEY.as_bytes()).expect("a key"));
    let mut bytes = decode(parts[1]);
    let text = key.open_in_place(nonce, Aad::empty(), &mut bytes);
    serde_json::from_slice(text.expect("authentic")).expect("JSON")
}

#[test]
fn texts_and_senders_are_only_in_the_ciphertext_and_the_key_is_not_printed() {
    let mut fixture = siskin("");
    disconnect(&mut fixture, false);
    write(&mut fixture, "<body>tea &amp; \"cake\"</body>");
    let mut requests = notified(&mut fixture);
    fixture.chat("ann", &"é".repeat(200));
    requests.extend(notified(&mut fixture));
    write(
        &mut fixture,
        "<body>fallback</body><encrypted xmlns='urn:xmpp:omemo:2'><payload/></encrypted>",
    );
    requests.extend(notified(&mut fixture));
    let ann = "ann@example.test";
    assert_eq!(
        requests.iter().map(|it| decrypted(it)).collect::<Vec<_>>(),
        [
            json!({"unread": 1, "sender": ann, "type": "chat", "message": "tea & \"cake\""}),
            json!({"unread": 1, "sender": ROOM, "type": "groupchat", "nickname": "ann", "message": "é".repeat(127)}),
            json!({"unread": 1, "sender": ann, "type": "chat", "message": "Encrypted message"}),
        ]
    );
    for request in requests {
        assert!(request.contains(">high</priority>"), "{request}");
        assert!(
            !["ann@", "hall@", "summary"]
                .iter()
                .any(|it| request.contains(it)),
            "{request}"
        );
    }
    let printed = format!("{:?}", fixture.harness.router);
    assert!(!printed.contains(&format!("{:?}", KEY.as_bytes())));
    assert!(!printed.contains(&BASE64_STANDARD.encode(KEY)));
}

#[test]
fn a_call_rings_at_once_and_its_retraction_is_silent() {
    let mut fixture = siskin("");
    disconnect(&mut fixture, true);
    let retract = "<retract xmlns='urn:xmpp:jingle-message:0' id='c'/>";
    write_together(
        &mut fixture,
        &["<body>1</body>", "<body>2</body>", PROPOSE, retract],
    );
    let [first, ring, hang_up] = &accepted(&mut fixture)[..] else {
        panic!("not three")
    };
    assert_eq!(decrypted(first)["message"], "1");
    assert_eq!(
        decrypted(ring),
        json!({"unread": 1, "sender": full("ann"), "type": "call", "sid": "c", "media": ["audio"]})
    );
    assert!(ring.contains("type='voip'") && ring.contains("high"));
    assert_eq!(
        decrypted(hang_up),
        json!({"unread": 1, "sender": full("ann"), "type": "call", "sid": "c"})
    );
    assert!(!hang_up.contains("type='voip'") && !hang_up.contains("<priority"));
    assert_eq!(decrypted(&one(notified(&mut fixture)))["message"], "2");
}

#[test]
fn a_connected_device_gets_a_voip_push_only_for_a_call_that_it_does_not_confirm() {
    let mut fixture = siskin("");
    write(&mut fixture, PROPOSE);
    fixture.heard("bob");
    assert_eq!(notified(&mut fixture).len(), 0);
    write_together(&mut fixture, &["<body>1</body>", PROPOSE, "<body>2</body>"]);
    assert_eq!(
        decrypted(&one(accepted_after(&mut fixture, 1)))["type"],
        "call"
    );
}

#[test]
fn a_message_behind_a_call_is_notified_later_unless_the_app_fetches_it() {
    let retract = "<retract xmlns='urn:xmpp:jingle-message:0' id='c'/>";
    for contents in [
        &["<body>1</body>", PROPOSE][..],
        &[PROPOSE, "<body>1</body>"],
        &[PROPOSE, "<body>1</body>", retract],
    ] {
        for fetches in [false, true] {
            let mut fixture = siskin("");
            write_together(&mut fixture, contents);
            let call = one(accepted_after(&mut fixture, 1));
            assert_eq!(decrypted(&call)["type"], "call");
            fixture.harness.router = restored(&snapshot(&fixture.harness.router)).expect("whole");

            if fetches {
                fixture.heard("bob");
            }
            let later = accepted_after(&mut fixture, 20);
            assert_eq!(later.len(), usize::from(!fetches), "{contents:?}");
            assert!(later.iter().all(|it| it.contains("New message")));
            assert_eq!(notified(&mut fixture).len(), 0);
        }
    }
}

#[test]
fn filters_leave_out_muted_contacts_and_all_rooms_that_they_do_not_list() {
    for (rule, expected) in [
        (String::new(), 0),
        (format!("<room jid='{ROOM}' allow='never'/>"), 0),
        (
            format!("<room jid='{ROOM}' allow='mentioned' nick='Bobby'/>"),
            1,
        ),
        (format!("<room jid='{ROOM}' allow='always'/>"), 2),
    ] {
        let mut fixture = siskin(&format!(
            "<groupchat xmlns='tigase:push:filter:groupchat:0'>{rule}</groupchat>\
             <muted xmlns='tigase:push:filter:muted:0'><item jid='Ann@example.test'/></muted>"
        ));
        disconnect(&mut fixture, false);
        write(&mut fixture, "<body>b</body>");
        fixture.chat("ann", "tea");
        fixture.chat("ann", "tea, Bobby?");
        assert_eq!(notified(&mut fixture).len(), expected, "{rule}");
        fixture.say(
            "cat",
            "message",
            &format!("to='{BOB}' type='chat'><body>b</body>"),
        );
        assert_eq!(notified(&mut fixture).len(), 1);
    }
}

#[test]
fn an_unusable_key_is_refused_and_level_5_has_no_extensions() {
    let key = BASE64_STANDARD.encode(KEY);
    for (attributes, key, condition) in [
        ("alg='aes-256-gcm'", &*key, "feature-not-implemented"),
        ("alg='aes-128-gcm'", "c2hvcnQ=", "bad-request"),
        ("alg='aes-128-gcm' max-size='-1'", &*key, "bad-request"),
    ] {
        let enable = request(&format!(
            "<encrypt xmlns='tigase:push:encrypt:0' {attributes}>{key}</encrypt>"
        ));
        for (level, expected) in [(Level(6), condition), (Level(5), "")] {
            let mut fixture = registered().at_level(level);
            assert_eq!(fixture.answer("bob", "set", BOB, &enable), expected);
            let query = format!("<query xmlns='{}'/>", ns::DISCO_INFO);
            let features = fixture.answer("bob", "get", BOB, &query);
            assert_eq!(features.contains("tigase:push"), level == Level(6));
        }
    }
}

#[test]
fn a_waiting_notification_loses_the_text_of_a_retracted_message() {
    for (to, kind) in [(full("bob"), "chat"), (ROOM.to_owned(), "groupchat")] {
        let mut fixture = siskin("");
        let retract = "<retract xmlns='urn:xmpp:message-retract:1' id='m'/>";
        for (id, content) in [("m", "<body>secret</body>"), ("r", retract)] {
            fixture.say(
                "ann",
                "message",
                &format!("to='{to}' type='{kind}' id='{id}'>{content}"),
            );
        }

        let request = one(notified(&mut fixture));
        assert!(
            request.contains("summary") && !request.contains(" iv="),
            "{request}"
        );
    }
}

#[test]
fn a_waiting_notification_loses_its_text_when_its_recipient_is_banned() {
    for is_absent_member in [false, true] {
        let mut fixture = siskin("");
        if is_absent_member {
            fixture.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
            fixture.configure("ann", &[("membersonly", "1"), ("persistentroom", "1")]);
            fixture.leave("bob");
        }
        fixture.chat("ann", "secret");
        fixture.administrate("ann", &format!("<item jid='{BOB}' affiliation='outcast'/>"));

        let request = one(notified(&mut fixture));
        assert!(!request.contains(" iv="), "{request}");
    }
}

#[test]
fn a_group_that_a_device_has_left_is_silent_until_it_enters_again() {
    let filter = |rule: &str| {
        format!("<groupchat xmlns='tigase:push:filter:groupchat:0'>{rule}</groupchat>")
    };
    for (enters_again, expected) in [(false, 0), (true, 1)] {
        let mut fixture = siskin(&filter(&format!("<room jid='{ROOM}' allow='always'/>")));
        fixture.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
        fixture.configure("ann", &[("membersonly", "1"), ("persistentroom", "1")]);
        fixture.leave("bob");
        assert_eq!(fixture.answer("bob", "set", BOB, &request(&filter(""))), "");
        if enters_again {
            fixture.enter("bob");
        }

        disconnect(&mut fixture, true);
        fixture.chat("ann", "tea");
        assert_eq!(notified(&mut fixture).len(), expected);
    }
}
