//! The archive and the offline messages of a renamed user.

use super::*;
use crate::renames::{log_in, remove, rename};
use xmpp_core::modules::transfer::{self, Part};

const DAN: &str = "dan@example.test";

fn without_dan() -> Chat {
    let mut chat = Chat::new();
    remove(&mut chat, "dan");
    chat
}

#[test]
fn the_archive_shows_the_new_address_and_is_erased_under_it() {
    let mut chat = without_dan();
    chat.write("ann", BOB, "sent");
    chat.write("bob", &full("ann"), "received");
    chat.write("ann", ANN, "note");
    let (own, of_bob) = (chat.all("ann"), chat.all("bob"));
    rename(&mut chat, "ann", "dan");
    log_in(&mut chat, "dan");
    log_in(&mut chat, "ann");

    let found = chat.all("dan");
    assert_eq!((&found.ids, found.ids.len()), (&own.ids, 3));
    assert!(!found.text.contains(ANN), "{}", found.text);
    for (from, to) in [
        (&*full("dan"), BOB),
        (&full("bob"), &full("dan")),
        (&full("dan"), DAN),
    ] {
        assert!(
            found.text.contains(&format!("from='{from}' to='{to}'")),
            "{}",
            found.text
        );
    }
    assert_eq!(
        chat.query("dan", DAN, &[("with", BOB)], "").bodies,
        ["sent", "received"]
    );
    assert!(chat.all("ann").ids.is_empty());
    let found = chat.all("bob");
    assert!(found.ids == of_bob.ids && !found.text.contains(DAN));

    remove(&mut chat, "ann");
    assert!(chat.is_archived("note"));
    remove(&mut chat, "dan");
    assert!(!chat.is_stored("note"));
}

#[test]
fn a_room_names_the_present_address_of_a_renamed_author_if_it_has_shown_the_old_one() {
    let mut chat = without_dan();
    chat.chat("bob", "anonymous");
    chat.configure("ann", &[("whois", "anyone")]);
    chat.chat("bob", "first holder");
    chat.harness.wait(2);
    rename(&mut chat, "bob", "dan");
    chat.harness.wait(2);
    log_in(&mut chat, "bob");
    chat.enter("bob");
    chat.chat("bob", "second holder");

    let found = chat.query("ann", ROOM, &[], "");
    let renamed = format!("</result><renamed xmlns='{}' jid='{DAN}'/>", ns::RENAMED);
    let results = found.text.split("<result ").skip(1);
    let named: Vec<_> = results.map(|it| it.contains(&renamed)).collect();
    assert_eq!(named, [false, true, false], "{}", found.text);
}

#[test]
fn offline_messages_arrive_at_the_new_address_with_the_ids_of_the_archive() {
    let mut chat = without_dan();
    chat.write("bob", ANN, "stored");
    chat.harness.wait(62);
    chat.write("ann", ANN, "in memory");
    chat.write("bob", &full("ann"), "unconfirmed");
    rename(&mut chat, "ann", "dan");
    let user = chat.harness.router.user("dan").expect("a user");
    assert_eq!(
        (user.offline_backlog().messages(), user.offline.len()),
        (1, 2)
    );

    chat.0.harness.serve_store(&mut chat.1);
    let dan = BareJid::of(DAN).expect("a user");
    let rows = chat.harness.stored_rows(dan, &chat.1);
    let exported = transfer::export(&chat.harness.router, dan, &rows).expect("a user");
    let Some(Part::Waiting(messages)) = exported.last() else {
        panic!("{exported:?}");
    };
    assert!(
        messages.len() == 3
            && messages
                .iter()
                .all(|it| it.stanza().to().is_some_and(|to| to.starts_with(DAN)))
    );

    for name in ["ann", "dan"] {
        log_in(&mut chat, name);
        chat.say(name, "presence", ">");
        chat.0.harness.serve_store(&mut chat.1);
    }
    assert!(chat.take("ann").iter().all(|it| it.kind != Kind::Message));
    let mut got = chat.take("dan");
    got.retain(|it| it.kind == Kind::Message);
    let bodies: Vec<_> = got.iter().filter_map(|it| it.child_text("body")).collect();
    assert_eq!(bodies, ["stored", "in memory", "unconfirmed"]);
    assert!(
        got.iter()
            .all(|it| !String::from_utf8_lossy(&it.bytes).contains(ANN))
    );
    assert_eq!(ids_by(DAN, &got), chat.all("dan").ids);
}

#[test]
fn offline_messages_still_move_to_the_store() {
    let mut chat = without_dan();
    chat.write("bob", ANN, "late");
    rename(&mut chat, "ann", "dan");
    chat.harness.wait(62);
    let user = chat.harness.router.user("dan").expect("a user");
    assert_eq!(user.offline_backlog().messages(), 1);
}

#[test]
fn a_pending_retraction_and_the_preferences_of_others_follow() {
    let mut chat = without_dan();
    let never =
        format!("<prefs xmlns='{MAM}' default='always'><never><jid>{ANN}</jid></never></prefs>");
    chat.answer("bob", "set", BOB, &never);
    let retract = "<retract xmlns='urn:xmpp:message-retract:1' id='m'/>";
    chat.say(
        "ann",
        "message",
        &format!("to='{BOB}' type='chat' id='m'><body>regret</body>"),
    );
    chat.say(
        "ann",
        "message",
        &format!("to='{BOB}' type='chat' id='r'>{retract}"),
    );
    rename(&mut chat, "ann", "dan");
    assert!(!chat.is_archived("regret"));
    let preferences = chat.answer("bob", "get", BOB, &format!("<prefs xmlns='{MAM}'/>"));
    assert!(
        preferences.contains(&format!("<never><jid>{DAN}</jid></never>")),
        "{preferences}"
    );
}
