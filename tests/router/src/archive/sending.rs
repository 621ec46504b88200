//! A message without a session is archived, copied, blocked and charged like a client's.

use super::*;
use crate::sending::{administrator, author, shown};
use xmpp_core::modules::sending::{Receipt, Verdict, origin_id};

/// Ann gets carbons, and Bob is available.
pub(super) fn with_carbons() -> Chat {
    let mut chat = Chat::new();
    chat.answer(
        "ann",
        "set",
        ANN,
        &format!("<enable xmlns='{}'/>", ns::CARBONS),
    );
    chat.say("bob", "presence", ">");
    chat.forget();
    chat
}

pub(super) fn limit_daily_bytes(chat: &mut Chat, bytes: u64) {
    let settings = Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(bytes),
    };
    chat.harness
        .propose(1, &archive::Command::Set(settings).into());
}

fn sent(chat: &mut Chat, from: &str, to: &str, content: (&str, &str)) -> Receipt {
    match chat.post_with(&author(from), to, content, None) {
        Verdict::Sent(receipt) => receipt,
        other => panic!("{other:?}"),
    }
}

#[test]
fn both_users_have_the_message_under_the_ids_that_they_were_told() {
    let mut chat = with_carbons();
    let ids = [sent(&mut chat, "ann", BOB, ("tea", "")).id.to_string()];

    assert_eq!(ids_by(BOB, &chat.take("bob")), ids);
    assert_eq!(chat.all("bob").ids, ids);

    let copies = chat.take("ann");
    assert!(matches!(&copies[..], [it] if it.has_child("sent", ns::CARBONS)));
    let own = chat.all("ann");
    assert_eq!(
        (own.ids, own.bodies),
        (ids_by(ANN, &copies), vec!["tea".to_owned()])
    );
}

#[test]
fn a_room_archives_the_message_with_its_real_sender() {
    let mut chat = Chat::new();
    chat.configure("ann", &[("persistentroom", "1"), ("whois", "anyone")]);
    let receipt = sent(&mut chat, "cat", ROOM, ("tea", ""));

    let found = chat.query("ann", ROOM, &[], "");
    assert_eq!(found.ids, [receipt.id.to_string()]);
    assert!(found.text.contains("jid='cat@example.test'"), "{found:?}");
}

#[test]
fn a_blocked_message_leaves_no_trace_and_can_be_retried_with_its_key() {
    for (user, own, other, expected) in [
        ("ann", ANN, BOB, "not-acceptable"),
        ("bob", BOB, ANN, "service-unavailable"),
    ] {
        let mut chat = with_carbons();
        for (verb, expected, count) in [("block", expected, 0), ("unblock", "sent", 1)] {
            let request = format!(
                "<{verb} xmlns='{}'><item jid='{other}'/></{verb}>",
                ns::BLOCKING
            );
            chat.answer(user, "set", own, &request);
            chat.forget();

            let verdict = chat.post_with(&author("ann"), BOB, ("tea", ""), Some("shop"));
            assert_eq!(shown(&verdict), expected);
            for user in ["ann", "bob"] {
                assert_eq!(
                    [chat.take(user).len(), chat.all(user).ids.len()],
                    [count; 2]
                );
            }
        }
    }
}

#[test]
fn a_user_is_charged_but_the_domain_is_not() {
    let text = "x".repeat(3000);
    for to in [BOB, "x@a.example.test"] {
        let mut chat = Chat::new();
        limit_daily_bytes(&mut chat, 4000);

        for expected in ["sent", "resource-constraint"] {
            assert_eq!(chat.post(&author("ann"), to, &text), expected, "{to}");
            assert_eq!(chat.post(&administrator(), to, &text), "sent");
        }
    }
}

#[test]
fn a_retraction_removes_the_message_from_both_archives() {
    let mut chat = with_carbons();
    let id = origin_id(sent(&mut chat, "ann", BOB, ("secret", "")).attempt);
    assert!(chat.is_stored("secret"));

    let retraction = format!("<retract xmlns='{}' id='{id}'/>", ns::RETRACT[1]);
    sent(&mut chat, "ann", BOB, ("", &retraction));
    assert!(!chat.is_stored("secret"));
}
