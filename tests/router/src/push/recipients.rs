//! Which messages notify which devices.

use super::*;
use xmpp_core::modules::muc::ServicePolicy;

/// Bob is a member of Ann's private group, and his session has ended.
fn private_group(fields: &[(&str, &str)]) -> Fixture {
    let mut fixture = registered();
    fixture.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
    let private = [("membersonly", "1"), ("persistentroom", "1")];
    assert_eq!(fixture.configure("ann", &private), "");
    assert_eq!(fixture.configure("ann", fields), "");
    fixture
}

#[test]
fn only_texts_calls_and_invitations_notify() {
    let omemo = "<encrypted xmlns='eu.siacs.conversations.axolotl'><header sid='1'/>";
    let mut fixture = registered();
    disconnect(&mut fixture, true);
    for (content, expected) in [
        ("<body/>".to_owned(), 0),
        (
            "<displayed xmlns='urn:xmpp:chat-markers:0' id='1'/>".to_owned(),
            0,
        ),
        ("<received xmlns='urn:xmpp:receipts' id='1'/>".to_owned(), 0),
        (format!("{omemo}</encrypted>"), 0),
        (format!("{omemo}<payload>AA==</payload></encrypted>"), 1),
        (
            "<openpgp xmlns='urn:xmpp:openpgp:0'>AA==</openpgp>".to_owned(),
            1,
        ),
        (format!("<x xmlns='{}' jid='{ROOM}'/>", ns::CONFERENCE), 1),
        (PROPOSE.to_owned(), 1),
    ] {
        write(&mut fixture, &content);
        assert_eq!(notified(&mut fixture).len(), expected, "{content}");
    }
}

#[test]
fn a_member_of_a_private_group_is_notified_once_whether_it_sleeps_or_is_absent() {
    for closed in [false, true] {
        let mut fixture = private_group(&[]);
        disconnect(&mut fixture, closed);
        assert_eq!(fixture.room().occupants.contains_key("bob"), !closed);
        fixture.chat("ann", "tea");
        assert_eq!(notified(&mut fixture).len(), 1);
        let typing = format!("<composing xmlns='{}'/>", ns::CHAT_STATES);
        fixture.say(
            "ann",
            "message",
            &format!("to='{ROOM}' type='groupchat'>{typing}"),
        );
        assert_eq!(notified(&mut fixture).len(), 0);
    }
}

#[test]
fn a_message_without_a_session_notifies_sleeping_and_absent_users() {
    use crate::sending::administrator;

    for (to, closed) in [(ROOM, false), (ROOM, true), (BOB, false), (BOB, true)] {
        let mut fixture = private_group(&[]);
        disconnect(&mut fixture, closed);
        fixture.post(&administrator(), to, "tea");
        assert_eq!(notified(&mut fixture).len(), 1, "{to} {closed}");
    }
}

#[test]
fn an_absent_user_is_notified_only_of_what_it_can_read_as_a_member() {
    let silent = |fixture: &mut Fixture, content: &str| {
        disconnect(fixture, true);
        fixture.say(
            "ann",
            "message",
            &format!("to='{ROOM}' type='groupchat'><body>b</body>{content}"),
        );
        notified(fixture).is_empty()
    };
    assert!(!silent(&mut private_group(&[]), ""));
    assert!(silent(
        &mut private_group(&[]),
        &format!("<no-store xmlns='{}'/>", ns::HINTS)
    ));
    for fields in [
        &[("membersonly", "0")][..],
        &[("persistentroom", "0")],
        &[("enablearchiving", "0")],
        &[("passwordprotectedroom", "1"), ("roomsecret", "s")],
    ] {
        assert!(silent(&mut private_group(fields), ""), "{fields:?}");
    }
    for affiliation in ["none", "outcast"] {
        let mut fixture = private_group(&[]);
        fixture.administrate(
            "ann",
            &format!("<item jid='{BOB}' affiliation='{affiliation}'/>"),
        );
        assert!(silent(&mut fixture, ""), "{affiliation}");
    }
    for jid in [ROOM.to_owned(), format!("{ROOM}/ann")] {
        let mut fixture = private_group(&[]);
        let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{jid}'/></block>");
        fixture.answer("bob", "set", BOB, &block);
        assert!(silent(&mut fixture, ""), "{jid}");
    }
}

#[test]
fn a_large_group_notifies_its_absent_members_less_often_and_delays_no_direct_message() {
    let mut fixture = private_group(&[]);
    for first in (0..300).step_by(10) {
        let item = |it| format!("<item jid='u{it}@{DOMAIN}' affiliation='member'/>");
        let items: String = (first..first + 10).map(item).collect();
        assert_eq!(fixture.administrate("ann", &items), "");
    }
    disconnect(&mut fixture, true);
    for _ in 0..10 {
        fixture.chat("ann", "tea");
    }
    assert_eq!(accepted(&mut fixture).len(), 1);
    assert_eq!(accepted_after(&mut fixture, 30).len(), 1, "the other nine");
    fixture.chat("ann", "tea");
    assert_eq!(accepted(&mut fixture).len(), 0);
    write(&mut fixture, "<body>b</body>");
    assert_eq!(accepted(&mut fixture).len(), 1);
    assert_eq!(notified(&mut fixture).len(), 0);
}

#[test]
fn the_messages_of_a_laptop_and_those_of_a_room_to_it_do_not_wake_the_phone() {
    const LAPTOP: u128 = 50;
    for closed in [false, true] {
        let mut fixture = private_group(&[]);
        disconnect(&mut fixture, closed);
        let stream = fixture.harness.propose(2, &client("bob", LAPTOP, "laptop"));
        let from = format!("from='{BOB}/laptop'");
        fixture.harness.send(2, LAPTOP, stream, &[
            &format!("<presence {from} to='{ROOM}/desk'><x xmlns='http://jabber.org/protocol/muc'/></presence>"),
            &format!("<message {from} to='{ROOM}' type='groupchat'><body>b</body></message>"),
            &format!("<message {from} to='{BOB}' type='chat'><body>b</body></message>"),
        ]);
        assert!(fixture.heard("ann").contains(&"desk: b".to_owned()));
        assert_eq!(notified(&mut fixture).len(), 0);

        fixture.chat("ann", "tea");
        let count = notified(&mut fixture).len();
        assert_eq!(count, 1, "the laptop does not silence the phone");
        for (resource, expected) in [("laptop", 0), ("r", usize::from(!closed))] {
            let message = format!(
                "<message from='den@{SERVER}/eve' to='{BOB}/{resource}' type='groupchat'><body>b</body></message>"
            );
            fixture.harness.send(1, BRIDGE, fixture.bridge, &[&message]);
            let mut requests = notified(&mut fixture);
            requests.retain(|it| it.contains("<notification"));
            assert_eq!(requests.len(), expected, "{resource}");
        }
    }
}

#[test]
fn a_member_whom_the_service_excludes_is_not_notified_whether_it_sleeps_or_is_absent() {
    for closed in [false, true] {
        let mut fixture = private_group(&[]);
        disconnect(&mut fixture, closed);
        let senders = vec![format!("ann@{DOMAIN}")];
        fixture.set_service(
            &[],
            ServicePolicy {
                senders,
                ..ServicePolicy::default()
            },
        );

        fixture.chat("ann", "tea");
        assert!(!fixture.room().occupants.contains_key("bob"));
        assert_eq!(notified(&mut fixture).len(), 0);
    }
}
