//! Authors retract their messages (XEP-0424), and the ids by which clients name them.

mod files;
mod remains;

use super::*;
use xmpp_core::modules::retraction::Search;

const RETRACTED: &str = "<retracted xmlns='urn:xmpp:message-retract:1' id='r' stamp=";

fn retract(id: &str) -> String {
    format!("<retract xmlns='urn:xmpp:message-retract:1' id='{id}'/>")
}

fn correct(id: &str, body: &str) -> String {
    format!("<replace xmlns='urn:xmpp:message-correct:0' id='{id}'/><body>{body}</body>")
}

impl Chat {
    fn post(&mut self, from: &str, to: &str, id: &str, content: &str) {
        let kind = if to == ROOM { "groupchat" } else { "chat" };
        let rest = format!("to='{to}' type='{kind}' id='{id}'>{content}");
        self.say(from, "message", &rest);
    }

    fn history(&mut self) -> String {
        self.leave("dan");
        self.take("dan");
        self.enter("dan");
        self.0.harness.serve_store(&mut self.1);
        self.heard("dan").concat()
    }
}

#[test]
fn a_retraction_replaces_the_message_and_its_corrections_in_both_archives() {
    let old = "<apply-to xmlns='urn:xmpp:fasten:0' id='o'><retract xmlns='urn:xmpp:message-retract:0'/></apply-to>";
    for retraction in [&retract("m"), old] {
        let mut chat = Chat::new();
        let origin = "<origin-id xmlns='urn:xmpp:sid:0' id='o'/>";
        chat.post("ann", BOB, "m", "<body>earlier</body>");
        chat.post("ann", BOB, "m", &format!("<body>secret</body>{origin}"));
        chat.post("ann", BOB, "c", &correct("m", "secret too"));
        chat.post("bob", ANN, "m", "<body>answer</body>");
        let before = [chat.all("ann").ids, chat.all("bob").ids];
        chat.post("ann", BOB, "r", retraction);
        chat.post("ann", BOB, "m", "<body>later</body>");
        assert!(!chat.is_archived("secret"));
        for (user, ids) in ["ann", "bob"].into_iter().zip(before) {
            let found = chat.all(user);
            assert_eq!(found.bodies, ["earlier", "", "", "answer", "", "later"]);
            assert_eq!(found.ids[..4], ids);
            assert_eq!(found.text.matches(RETRACTED).count(), 2);
            assert!(found.text.contains(origin) && found.text.contains(retraction));
        }
    }
}

#[test]
fn a_retraction_finds_an_older_message_after_its_session_has_ended() {
    let mut chat = Chat::new();
    chat.post("ann", BOB, "m", "<body>secret</body>");
    for _ in 0..3 {
        let filler = format!("<body>{}</body>", "x".repeat(200_000));
        chat.post("ann", BOB, "f", &filler);
    }
    chat.post("ann", BOB, "r", &retract("m"));
    chat.harness.propose(2, &client("ann", 11, "r"));
    assert!(chat.harness.router.session(id(session("ann"))).is_none());
    chat.0.harness.router = restored(&snapshot(&chat.harness.router)).expect("whole");
    assert!(!chat.is_archived("secret"));
    assert!(Search::after(&chat.harness.router, 0).is_none());
}

#[test]
fn a_retracted_offline_message_is_not_delivered() {
    for (has_archive, seconds) in [(true, 0), (true, 100), (false, 100)] {
        let (mut chat, dan) = (Chat::new(), "dan@example.test");
        chat.set(has_archive, None);
        chat.post("ann", dan, "m", "<body>earlier</body>");
        chat.post("ann", dan, "m", "<body>secret</body>");
        chat.post("ann", dan, "c", &correct("m", "secret too"));
        chat.post("cat", dan, "m", "<body>other</body>");
        chat.harness.wait(seconds);
        let user = chat.harness.router.user("dan").expect("there");
        assert_eq!(user.offline.is_empty(), seconds > 0);
        chat.post("ann", dan, "r", &retract("m"));
        chat.post("ann", dan, "m", "<body>later</body>");
        chat.harness.wait(seconds);
        chat.0.harness.serve_store(&mut chat.1);
        chat.say("dan", "presence", ">");
        chat.0.harness.serve_store(&mut chat.1);
        let got = chat.harness.queue(session("dan")).concat();
        assert!(!got.contains("secret"), "{got}");
        for kept in ["earlier", "other", "<retract ", "later"] {
            assert!(got.contains(kept), "{kept} in {got}");
        }
        assert_eq!(chat.harness.router.ledger().expired, 0);
    }
}

#[test]
fn only_its_author_retracts_a_message_of_a_room_also_an_idle_one() {
    for (has_archive, idle_seconds) in [(true, 0), (true, 1000), (false, 0)] {
        let mut chat = Chat::new();
        chat.set(has_archive, None);
        chat.chat("bob", "secret");
        chat.post("bob", ROOM, "c", &correct("secret", "secret too"));
        chat.chat("bob", "public");
        let id = ids_by(ROOM, &chat.take("ann")).remove(0);
        // Cat takes the nick of Bob.
        chat.presence("bob", &format!("{ROOM}/rob"), "");
        let x = format!("<x xmlns='{}'/>", ns::MUC);
        chat.presence("cat", &format!("{ROOM}/bob"), &x);
        for target in [&id, "secret"] {
            chat.post("cat", ROOM, "r", &retract(target));
        }
        assert_eq!(chat.history().matches("secret").count(), 2);
        assert_eq!(chat.is_archived("<body>secret<"), has_archive);

        chat.harness.wait(idle_seconds);
        assert_eq!(testing::history_len(chat.room()) == 0, idle_seconds > 0);
        chat.post("bob", ROOM, "r", &retract(&id));
        assert!(!chat.is_archived("<body>secret"));
        let history = chat.history();
        assert!(history.contains("public") && !history.contains("secret"));
        if has_archive {
            let found = chat.query("ann", ROOM, &[], "");
            assert_eq!(
                (&found.ids[0], found.text.matches(RETRACTED).count()),
                (&id, 2)
            );
        }
    }
}

#[test]
fn a_room_does_not_lend_its_jid_to_a_retraction() {
    let mut chat = Chat::new();
    chat.enter("cat");
    let (bob, retraction) = (format!("{ROOM}/bob"), retract("m"));
    let invite = format!("<x xmlns='{}'><invite to='{BOB}'/></x>", ns::MUC_USER);
    chat.post("ann", &bob, "m", "<body>secret</body>");
    chat.post("cat", &bob, "r", &retraction);
    chat.say(
        "cat",
        "message",
        &format!("to='{ROOM}'>{invite}{retraction}"),
    );
    assert_eq!(chat.all("bob").bodies[0], "secret");
    chat.post("ann", &bob, "r", &retraction);
    assert!(!chat.is_archived("secret"));
}

#[test]
fn too_many_pending_retractions_are_refused_only_to_their_sender() {
    let mut chat = Chat::new();
    chat.harness.twins = None;
    chat.write("ann", BOB, "first");
    chat.take("ann");
    for _ in 0..257 {
        chat.post("ann", BOB, "r", &retract("m"));
    }
    assert_eq!(chat.heard("ann"), ["room!resource-constraint"]);
    chat.post("cat", BOB, "r", &retract("m"));
    assert_eq!(chat.heard("cat"), [""; 0]);
}

#[test]
fn below_level_6_a_retraction_changes_no_archive() {
    let mut chat = Chat::new();
    testing::set_level(&mut chat.harness.router, Level(5));
    chat.post("ann", BOB, "m", "<body>secret</body>");
    chat.post("ann", BOB, "r", &retract("m"));
    assert!(chat.is_archived("secret"));
}

#[test]
fn a_client_gets_no_second_id_on_a_message_that_has_that_of_its_archive() {
    let mut chat = Chat::new();
    let id = |by: &str| format!("<body/><stanza-id xmlns='urn:xmpp:sid:0' id='i' by='{by}'/>");
    let (occupant, bridged) = (format!("{ROOM}/bob"), "r@a.example.test");
    for (level, from, kind, by, expected) in [
        (6, occupant.as_str(), "groupchat", ROOM, None),
        (5, &occupant, "groupchat", ROOM, Some(DOMAIN)),
        (6, &occupant, "groupchat", "conference.example.test", None),
        (6, "r@a.example.test/n", "groupchat", bridged, None),
        (
            6,
            "r@a.example.test/n",
            "groupchat",
            "far.test",
            Some(DOMAIN),
        ),
        (6, bridged, "chat", bridged, Some(DOMAIN)),
        // An imported offline message has its id after the body.
        (6, BOB, "chat", ANN, None),
        (5, BOB, "chat", ANN, Some(DOMAIN)),
    ] {
        testing::set_level(&mut chat.harness.router, Level(level));
        let message = RoutedStanza::made(Kind::Message, &[("from", from), ("type", kind)], &id(by));
        let (router, client) = (&chat.harness.router, chat.harness.session(session("ann")));
        let issuer = archive::issuer(router, client, &message);
        assert_eq!(issuer, expected, "{level} {from} {by}");
    }
}
