//! Which messages notify which devices.

use super::*;
use xmpp_core::modules::muc::ServicePolicy;

/// Bob is a member of Ann's private group, and his session has ended.
fn private_group(fields: &[(&str, &str)]) -> Place {
    let mut place = registered();
    place.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
    let private = [("membersonly", "1"), ("persistentroom", "1")];
    assert_eq!(place.configure("ann", &private), "");
    assert_eq!(place.configure("ann", fields), "");
    place
}

#[test]
fn only_texts_calls_and_invitations_notify() {
    let omemo = "<encrypted xmlns='eu.siacs.conversations.axolotl'><header sid='1'/>";
    let mut place = registered();
    disconnect(&mut place, true);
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
        write(&mut place, &content);
        assert_eq!(notified(&mut place).len(), expected, "{content}");
    }
}

#[test]
fn a_member_of_a_private_group_is_notified_once_whether_it_sleeps_or_is_absent() {
    for closed in [false, true] {
        let mut place = private_group(&[]);
        disconnect(&mut place, closed);
        assert_eq!(place.room().occupants.contains_key("bob"), !closed);
        place.chat("ann", "tea");
        assert_eq!(notified(&mut place).len(), 1);
        let typing = format!("<composing xmlns='{}'/>", ns::CHAT_STATES);
        place.say(
            "ann",
            "message",
            &format!("to='{ROOM}' type='groupchat'>{typing}"),
        );
        assert_eq!(notified(&mut place).len(), 0);
    }
}

#[test]
fn a_message_without_a_session_notifies_sleeping_and_absent_users() {
    use crate::sending::administrator;

    for (to, closed) in [(ROOM, false), (ROOM, true), (BOB, false), (BOB, true)] {
        let mut place = private_group(&[]);
        disconnect(&mut place, closed);
        place.post(&administrator(), to, "tea");
        assert_eq!(notified(&mut place).len(), 1, "{to} {closed}");
    }
}

#[test]
fn an_absent_user_is_notified_only_of_what_it_can_read_as_a_member() {
    let silent = |place: &mut Place, content: &str| {
        disconnect(place, true);
        place.say(
            "ann",
            "message",
            &format!("to='{ROOM}' type='groupchat'><body>b</body>{content}"),
        );
        notified(place).is_empty()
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
        let mut place = private_group(&[]);
        place.administrate(
            "ann",
            &format!("<item jid='{BOB}' affiliation='{affiliation}'/>"),
        );
        assert!(silent(&mut place, ""), "{affiliation}");
    }
    for jid in [ROOM.to_owned(), format!("{ROOM}/ann")] {
        let mut place = private_group(&[]);
        let block = format!("<block xmlns='urn:xmpp:blocking'><item jid='{jid}'/></block>");
        place.answer("bob", "set", BOB, &block);
        assert!(silent(&mut place, ""), "{jid}");
    }
}

#[test]
fn a_large_group_notifies_its_absent_members_less_often_and_delays_no_direct_message() {
    let mut place = private_group(&[]);
    for first in (0..300).step_by(10) {
        let item = |it| format!("<item jid='u{it}@{DOMAIN}' affiliation='member'/>");
        let items: String = (first..first + 10).map(item).collect();
        assert_eq!(place.administrate("ann", &items), "");
    }
    disconnect(&mut place, true);
    for _ in 0..10 {
        place.chat("ann", "tea");
    }
    assert_eq!(sent(&mut place).len(), 1);
    assert_eq!(after(&mut place, 30).len(), 1, "the other nine");
    place.chat("ann", "tea");
    assert_eq!(sent(&mut place).len(), 0);
    write(&mut place, "<body>b</body>");
    assert_eq!(sent(&mut place).len(), 1);
    assert_eq!(notified(&mut place).len(), 0);
}

#[test]
fn the_messages_of_a_laptop_and_those_of_a_room_to_it_do_not_wake_the_phone() {
    const LAPTOP: u128 = 50;
    for closed in [false, true] {
        let mut place = private_group(&[]);
        disconnect(&mut place, closed);
        let stream = place.harness.propose(2, &client("bob", LAPTOP, "laptop"));
        let from = format!("from='{BOB}/laptop'");
        place.harness.send(2, LAPTOP, stream, &[
            &format!("<presence {from} to='{ROOM}/desk'><x xmlns='http://jabber.org/protocol/muc'/></presence>"),
            &format!("<message {from} to='{ROOM}' type='groupchat'><body>b</body></message>"),
            &format!("<message {from} to='{BOB}' type='chat'><body>b</body></message>"),
        ]);
        assert!(place.heard("ann").contains(&"desk: b".to_owned()));
        assert_eq!(notified(&mut place).len(), 0);

        place.chat("ann", "tea");
        let count = notified(&mut place).len();
        assert_eq!(count, 1, "the laptop does not silence the phone");
        for (resource, expected) in [("laptop", 0), ("r", usize::from(!closed))] {
            let message = format!(
                "<message from='den@{SERVER}/eve' to='{BOB}/{resource}' type='groupchat'><body>b</body></message>"
            );
            place.harness.send(1, BRIDGE, place.bridge, &[&message]);
            let mut requests = notified(&mut place);
            requests.retain(|it| it.contains("<notification"));
            assert_eq!(requests.len(), expected, "{resource}");
        }
    }
}

#[test]
fn a_member_whom_the_service_excludes_is_not_notified_whether_it_sleeps_or_is_absent() {
    for closed in [false, true] {
        let mut place = private_group(&[]);
        disconnect(&mut place, closed);
        let senders = vec![format!("ann@{DOMAIN}")];
        place.set_service(
            &[],
            ServicePolicy {
                senders,
                ..ServicePolicy::default()
            },
        );

        place.chat("ann", "tea");
        assert!(!place.room().occupants.contains_key("bob"));
        assert_eq!(notified(&mut place).len(), 0);
    }
}
