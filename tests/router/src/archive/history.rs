//! The history of idle rooms, which only the archive has.

use super::*;
use crate::rooms::ROOMS;
use xmpp_core::modules::transfer::{self, Part};

impl Chat {
    fn with_idle_room() -> Self {
        let mut chat = Self::new();
        chat.chat("ann", "one");
        chat.chat("bob", "two");
        chat.idle();
        assert_eq!(chat.in_memory(), 0);
        chat
    }

    fn idle(&mut self) {
        self.harness.wait(901);
        self.serve();
        self.forget();
    }

    fn serve(&mut self) {
        self.0.harness.router = restored(&snapshot(&self.0.harness.router)).expect("whole");
        self.0.harness.serve_store(&mut self.1);
    }

    fn in_memory(&self) -> usize {
        testing::history_len(self.room())
    }

    fn join(&mut self, user: &str, history: &str) {
        let x = format!("<x xmlns='{}'><history {history}/></x>", ns::MUC);
        self.presence(user, &format!("{ROOM}/{user}"), &x);
    }

    fn messages(&mut self, user: &str) -> Vec<String> {
        let all = self.heard(user).into_iter();
        all.filter(|it| !it.starts_with(['+', '-'])).collect()
    }
}

#[test]
fn a_newcomer_gets_the_same_history_from_the_archive() {
    let mut chat = Chat::new();
    chat.configure("ann", &[("whois", "anyone")]);
    (0..60).for_each(|it| chat.chat("ann", &it.to_string()));
    let history = |chat: &mut Chat| {
        chat.join("cat", "");
        chat.serve();
        let mut all = chat.take("cat");
        all.retain(|it| it.kind == Kind::Message);
        chat.leave("cat");
        chat.forget();
        all
    };
    let before = history(&mut chat);
    assert_eq!(before.len(), 51);
    chat.idle();
    assert_eq!(chat.in_memory(), 0);
    assert_eq!(history(&mut chat), before);
    assert_eq!(chat.in_memory(), 50, "the next newcomer needs no lookup");
    chat.idle();
    assert_eq!(chat.in_memory(), 0);
}

#[test]
fn a_history_that_exceeds_the_budget_is_read_from_the_archive() {
    let mut chat = Chat::new();
    chat.chat("ann", "one");
    let used = testing::module_summary(&chat.harness.router, "muc").used;
    chat.harness.set_module_budget("muc", Some(used));
    chat.chat("ann", "two");
    chat.chat("bob", "three");
    assert_eq!(chat.in_memory(), 0);

    chat.harness.set_module_budget("muc", None);
    chat.join("cat", "");
    chat.serve();
    assert_eq!(
        chat.messages("cat"),
        [
            "ann: (late) one",
            "ann: (late) two",
            "bob: (late) three",
            "room: "
        ]
    );
}

#[test]
fn live_messages_follow_the_history_and_the_subject() {
    let mut chat = Chat::with_idle_room();
    chat.chat("ann", "three");
    chat.join("cat", "maxstanzas='2'");
    chat.chat("cat", "four");
    assert_eq!(chat.messages("cat"), [""; 0]);
    assert_eq!(chat.messages("bob"), ["ann: three", "cat: four"]);
    chat.serve();
    assert_eq!(
        chat.messages("cat"),
        [
            "bob: (late) two",
            "ann: (late) three",
            "room: ",
            "cat: four"
        ]
    );
}

#[test]
fn a_newcomer_who_wants_no_old_history_needs_no_lookup() {
    for wanted in ["maxchars='0'", "maxstanzas='0'", "seconds='60'"] {
        let mut chat = Chat::with_idle_room();
        chat.join("cat", wanted);
        assert_eq!(chat.messages("cat"), ["room: "], "{wanted}");
    }
}

#[test]
fn without_a_store_a_newcomer_gets_what_memory_has() {
    for fails in [true, false] {
        let mut chat = Chat::with_idle_room();
        chat.chat("ann", "three");
        chat.join("cat", "");
        chat.chat("ann", "four");
        match fails {
            true => chat.harness.fail_lookup(),
            false => chat.harness.wait(13),
        }
        assert_eq!(
            chat.messages("cat"),
            ["ann: (late) three", "room: ", "ann: four"]
        );
        chat.join("dan", "");
        chat.serve();
        assert_eq!(
            (chat.messages("cat").len(), chat.messages("dan").len()),
            (0, 5)
        );
    }
}

#[test]
fn messages_that_the_archive_lacks_stay_in_memory_and_in_order() {
    let mut chat = Chat::new();
    for (is_on, body) in [(true, "one"), (false, "two"), (true, "three")] {
        chat.set(is_on, None);
        chat.chat("ann", body);
    }
    chat.idle();
    assert_eq!(chat.in_memory(), 1);
    chat.join("cat", "");
    chat.serve();
    assert_eq!(
        chat.messages("cat"),
        [
            "ann: (late) one",
            "ann: (late) two",
            "ann: (late) three",
            "room: "
        ]
    );
}

#[test]
fn a_retracted_or_lost_message_is_left_out() {
    for is_lost in [false, true] {
        let mut chat = Chat::with_idle_room();
        if is_lost {
            chat.1.rows.pop_first();
        } else {
            let id = chat.query("ann", ROOM, &[], "").ids.remove(0);
            let retract = "<retract xmlns='urn:xmpp:message-retract:1'/>";
            let moderate = format!(
                "<moderate xmlns='urn:xmpp:message-moderate:1' id='{id}'>{retract}</moderate>"
            );
            chat.request("ann", "set", ROOM, &moderate);
        }
        chat.join("cat", "");
        chat.serve();
        assert_eq!(chat.messages("cat"), ["bob: (late) two", "room: "]);
    }
}

#[test]
fn histories_migrate_at_level_6_and_end_with_their_room() {
    let mut chat = Chat::with_room_at(Level(5));
    testing::set_level(&mut chat.harness.router, Level(5));
    chat.chat("ann", "one");
    chat.idle();
    assert_eq!(chat.in_memory(), 1);
    chat.harness.raise();
    chat.harness.wait(0);
    assert_eq!(chat.in_memory(), 0);
    chat.join("cat", "");
    ["ann", "bob", "cat"]
        .into_iter()
        .for_each(|it| chat.leave(it));
    chat.serve();
    assert_eq!(
        (
            testing::histories_checksum(&chat.harness.router),
            chat.harness.router.deadline()
        ),
        (0, None)
    );
}

#[test]
fn an_imported_history_is_read_from_the_archive() {
    let mut chat = Chat::new();
    chat.idle();
    let room = Jid::parse(&format!("old@{ROOMS}")).expect("a JID");
    let messages = ["one", "two"].into_iter().zip(1..).map(|(id, time)| {
        let from = format!("{room}/eve");
        let attributes = [("from", from.as_str()), ("type", "groupchat")];
        let content = format!("<body>{id}</body>");
        let stanza = RoutedStanza::made(Kind::Message, &attributes, &content);
        transfer::Message::new(id.to_owned(), time, &stanza)
    });
    let data = Box::new(transfer::RoomData {
        settings: RoomSettings {
            persistent: true,
            ..RoomSettings::default()
        },
        ..transfer::RoomData::default()
    });
    let progress = transfer::Progress::default();
    for command in [
        transfer::Command::Add(room.clone(), Part::Room(data)),
        transfer::Command::Archive(room.clone(), progress, messages.collect()),
    ] {
        chat.harness.propose(1, &command.into());
    }
    let in_memory = |chat: &Chat| chat.harness.router.room("old").map(testing::history_len);
    assert_eq!(in_memory(&chat), Some(2));
    chat.harness.wait(0);
    assert_eq!(in_memory(&chat), Some(0));
    chat.presence(
        "cat",
        &format!("{room}/cat"),
        &format!("<x xmlns='{}'/>", ns::MUC),
    );
    chat.serve();
    assert_eq!(
        chat.messages("cat"),
        ["eve: (late) one", "eve: (late) two", "room: "]
    );
}

#[test]
fn a_newcomer_who_leaves_and_joins_again_starts_anew() {
    let mut chat = Chat::with_idle_room();
    chat.join("cat", "");
    chat.leave("cat");
    chat.join("cat", "maxstanzas='0'");
    assert_eq!(chat.messages("cat"), ["room: "]);
    chat.join("dan", "");
    chat.leave("dan");
    chat.chat("ann", "three");
    chat.join("dan", "maxstanzas='2'");
    chat.serve();
    assert_eq!(
        chat.messages("dan"),
        ["bob: (late) two", "ann: (late) three", "room: "]
    );
}

#[test]
fn the_history_leaves_memory_and_keeps_its_times_after_the_clock_was_set_back() {
    let mut chat = Chat::new();
    chat.harness.set_clocks(5, true);
    chat.harness.set_clocks(1, true);
    chat.chat("ann", "one");
    chat.idle();
    assert_eq!(chat.in_memory(), 0);

    chat.join("cat", "");
    chat.serve();
    let has_time =
        |it: &RoutedStanza| String::from_utf8_lossy(&it.bytes).contains("1970-01-01T01:00:00");
    assert!(chat.take("cat").iter().any(has_time));
}
