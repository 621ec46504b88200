//! Whoever removes a message, all of it goes and nothing else does.

use super::*;
use xmpp_core::jid::Jid;
use xmpp_core::modules::abuse::{self, Object};
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::store::Query;
use xmpp_core::modules::transfer;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum By {
    Author,
    Moderator,
    Administrator,
}

/// Who removes a message of Bob, and from whose archive.
pub(super) const WAYS: [(By, &str); 5] = [
    (By::Author, ANN),
    (By::Administrator, ANN),
    (By::Author, ROOM),
    (By::Moderator, ROOM),
    (By::Administrator, ROOM),
];

impl Chat {
    /// Removes Bob's message with this id and this word.
    pub(super) fn remove(&mut self, (by, to): (By, &str), id: &str, word: &str) {
        self.0.harness.serve_store(&mut self.1);
        let (router, owner) = (&self.0.harness.router, Jid::parse(to).expect("valid"));
        let entity = owner.entity().expect("bare");
        let archive = transfer::archive_of(router, entity);
        let query = Query {
            words: vec![word.to_owned()],
            ..Query::of(archive.unwrap_or_default())
        };
        let found = match self.1.query(&query).expect("a page").rows.first() {
            Some(row) => FoundMessage::of_row(query.collection, row),
            None => FoundMessage::in_history(router, entity, &query).pop(),
        };

        match (by, found) {
            (By::Author, Some(found)) if to == ROOM => {
                self.post("bob", to, "r", &retract(&found.stored.id))
            }
            (By::Author, _) => self.post("bob", to, "r", &retract(id)),
            (By::Moderator, found) => {
                let (id, [_, moderate], [_, retract]) =
                    (found.expect("there").stored.id, ns::MODERATE, ns::RETRACT);
                let request = format!(
                    "<moderate xmlns='{moderate}' id='{id}'><retract xmlns='{retract}'/></moderate>"
                );
                self.say(
                    "ann",
                    "iq",
                    &format!("to='{ROOM}' type='set' id='i'>{request}"),
                );
            }
            (By::Administrator, found) => {
                let (object, expected) = (
                    Object::message(router, found.expect("there")),
                    abuse::deletions(router),
                );
                self.harness.propose(
                    1,
                    &abuse::Command::Delete {
                        owner,
                        object,
                        expected,
                    }
                    .into(),
                );
            }
        }

        let again = restored(&snapshot(&self.harness.router)).expect("whole");
        assert!(again == self.harness.router);
        self.0.harness.serve_store(&mut self.1);
    }

    fn queued(&self, session: u128) -> String {
        self.harness
            .session(session)
            .queue
            .after(0)
            .map(text)
            .collect()
    }

    /// Bob sends a message with three corrections, after another one with the same ids.
    fn post_versions(&mut self, to: &str) {
        self.post("bob", to, "m", "<body>kept</body>");
        self.post("bob", to, "c", &correct("m", "kept"));
        self.post("bob", to, "m", "<body>secret one</body>");
        self.post("bob", to, "c", &correct("m", "secret two"));
        self.post("cat", to, "x", &correct("m", "kept"));
        self.post("bob", to, "d", &correct("c", "secret three"));
        self.post("bob", to, "e", &correct("m", "secret four"));
    }
}

#[test]
fn each_removed_version_has_one_event_in_each_archive() {
    use xmpp_core::modules::events::{Entry, Subject, feeds};

    for way @ (by, to) in WAYS {
        let mut chat = Chat::new();
        events::subscribe(&mut chat.0.harness, "shop", "message.deleted", &[]);
        chat.enter("cat");
        chat.post_versions(to);
        chat.post("cat", to, "r", &retract("e"));
        chat.remove(way, "m", "one");

        let query = Query::of(feeds(&chat.harness.router)["shop"].collection);
        let rows = chat.1.query(&query).expect("a page").rows;
        let mut ids = Vec::new();
        for entry in rows.iter().filter_map(Entry::of_row) {
            let Subject::Removal { removal, .. } = entry.subject else {
                panic!("{:?}", entry.kind);
            };
            assert_eq!(format!("{:?}", removal.by), format!("{by:?}"));
            ids.extend(removal.origin_id);
        }

        ids.sort();
        let expected = if way == (By::Author, ANN) {
            "ccddeemm"
        } else {
            "cdem"
        };
        assert_eq!(ids.concat(), expected, "{way:?}");
    }
}

fn counts(text: &str) -> [usize; 2] {
    ["secret", "kept"].map(|it| text.matches(it).count())
}

#[test]
fn all_versions_leave_archive_history_and_queues_and_tombstones_keep_their_places() {
    for way @ (_, to) in WAYS {
        for (id, word) in [("m", "one"), ("d", "three")] {
            let mut chat = Chat::new();
            chat.enter("cat");
            chat.say("ann", "presence", ">");
            // All messages get the same time.
            chat.harness.wait(1);
            chat.post_versions(to);
            chat.post("bob", to, "z", "<body>kept</body>");
            let before = chat.queued(session("ann"));
            assert_eq!(counts(&before), [4, 4]);

            chat.remove(way, id, word);
            assert_eq!(counts(&chat.queued(session("ann"))), [0, 4], "{way:?} {id}");
            let found = chat.query("ann", to, &[], "");
            assert_eq!(
                found.bodies[..8],
                ["kept", "kept", "", "", "kept", "", "", "kept"],
                "{way:?} {id}"
            );
            assert!(found.ids[..8].is_sorted_by_key(|id| before.find(id.as_str())));
            if to == ROOM {
                assert_eq!(counts(&chat.history()), [0, 4], "{way:?} {id}");
            }
        }
    }
}

#[test]
fn a_correction_under_another_nick_goes_but_not_that_of_a_later_message() {
    for by in [By::Author, By::Moderator, By::Administrator] {
        let mut chat = Chat::new();
        chat.post("bob", ROOM, "m", "<body>secret one</body>");
        chat.presence("bob", &format!("{ROOM}/rob"), "");
        chat.post("bob", ROOM, "c", &correct("m", "secret two"));
        chat.post("bob", ROOM, "m", "<body>kept</body>");
        chat.post("bob", ROOM, "c", &correct("m", "kept"));
        chat.harness.wait(1000);

        chat.remove((by, ROOM), "m", "one");
        assert_eq!(counts(&chat.queued(session("ann"))), [0, 2], "{by:?}");
        assert_eq!(counts(&chat.query("ann", ROOM, &[], "").text), [0, 2]);
        assert_eq!(counts(&chat.history()), [0, 2], "{by:?}");
    }
}

#[test]
fn a_retraction_spares_other_messages_with_its_id_also_if_it_is_repeated() {
    let mut chat = Chat::new();
    chat.harness.wait(1);
    chat.post("bob", ANN, "m", "<body>kept</body>");
    chat.post("bob", ANN, "m", "<body>secret</body>");
    for id in ["r", "s"] {
        chat.post("bob", ANN, id, &retract("m"));
    }
    chat.post("bob", ANN, "m", "<body>kept</body>");

    assert_eq!(counts(&chat.all("bob").text), [0, 2]);
    chat.say("ann", "presence", ">");
    assert_eq!(counts(&chat.queued(session("ann"))), [0, 2]);
}

#[test]
fn a_detached_session_loses_the_text_but_no_position_that_it_may_have_counted() {
    for way @ (_, to) in [
        (By::Author, ANN),
        (By::Author, ROOM),
        (By::Administrator, ROOM),
    ] {
        let (mut chat, phone) = (Chat::new(), session("ann"));
        chat.set(false, None);
        chat.say("ann", "presence", ">");
        chat.take("ann");
        chat.post("bob", to, "m", "<body>secret one</body>");
        chat.post("bob", to, "k", "<body>kept</body>");
        let stream = chat.streams[0];
        chat.harness.detach(2, phone, stream, false);
        chat.post("bob", to, "c", &correct("m", "secret two"));

        chat.remove(way, "m", "one");
        let queue = Vec::from_iter(chat.harness.session(phone).queue.after(0).map(text));
        assert_eq!(queue.len(), 3, "{queue:?}");
        for (stanza, part) in queue.iter().zip(["headline", "kept", "<retract "]) {
            assert!(stanza.contains(part), "{queue:?}");
        }

        chat.harness.propose(2, &client("ann", 11, "r"));
        assert!(
            !snapshot(&chat.harness.router)
                .windows(10)
                .any(|it| it == b"secret one")
        );
    }
}

#[test]
fn carbons_go_but_not_those_of_another_conversation() {
    let mut chat = Chat::new();
    chat.set(false, None);
    chat.say("ann", "presence", ">");
    for (user, number) in [("ann", 11), ("bob", 12)] {
        let stream = chat.harness.propose(2, &client(user, number, "s"));
        let enable = format!("<enable xmlns='{}'/>", ns::CARBONS);
        let iq = format!(
            "<iq from='{user}@{DOMAIN}/s' to='{user}@{DOMAIN}' type='set' id='c'>{enable}</iq>"
        );
        chat.harness.send(2, number, stream, &[&iq]);
    }
    chat.post("bob", ANN, "m", "<body>secret</body>");
    chat.post(
        "bob",
        "cat@example.test",
        "m",
        &format!("<body>kept from {ANN}</body>"),
    );
    chat.post("cat", ANN, "m", &format!("<body>kept from {BOB}</body>"));
    assert_eq!([11, 12].map(|it| counts(&chat.queued(it))), [[1, 1]; 2]);

    chat.post("bob", ANN, "r", &retract("m"));
    assert_eq!([11, 12].map(|it| counts(&chat.queued(it))), [[0, 1]; 2]);
}

#[test]
fn all_versions_leave_the_offline_messages() {
    for by in [By::Author, By::Administrator] {
        for seconds in [0, 100] {
            let mut chat = Chat::new();
            chat.post_versions(ANN);
            chat.harness.wait(seconds);

            chat.remove((by, ANN), "m", "one");
            chat.say("ann", "presence", ">");
            chat.0.harness.serve_store(&mut chat.1);
            assert_eq!(
                counts(&chat.queued(session("ann"))),
                [0, 3],
                "{by:?} {seconds}"
            );
        }
    }
}

#[test]
fn level_6_leaves_queues_and_moderated_corrections() {
    let mut chat = Chat::with_room_at(Level(6));
    testing::set_level(&mut chat.harness.router, Level(6));
    chat.harness.twins = None;
    chat.post("bob", ROOM, "m", "<body>secret one</body>");
    chat.post("bob", ROOM, "c", &correct("m", "secret two"));
    chat.remove((By::Moderator, ROOM), "m", "one");
    assert!(chat.is_archived("secret two") && !chat.is_archived("secret one"));

    chat.remove((By::Author, ROOM), "c", "two");
    assert!(!chat.is_archived("secret"));
    assert_eq!(counts(&chat.queued(session("ann"))), [2, 0]);
}

#[test]
fn a_moderator_removes_a_message_of_a_room_whose_archive_is_off() {
    let mut chat = Chat::new();
    chat.configure("ann", &[("enablearchiving", "0")]);
    chat.enter("cat");
    chat.post_versions(ROOM);
    let said = chat
        .take("ann")
        .into_iter()
        .find(|it| it.child_text("body").as_deref() == Some("secret one"));
    let id = said
        .expect("there")
        .payload_attribute("id")
        .expect("an id")
        .into_owned();

    let request = format!(
        "<moderate xmlns='{}' id='{id}'><retract xmlns='{}'/></moderate>",
        ns::MODERATE[1],
        ns::RETRACT[1]
    );
    for (user, answer, left) in [("bob", "forbidden", 4), ("ann", "type='result'", 0)] {
        assert!(
            chat.request(user, "set", ROOM, &request)
                .text
                .contains(answer)
        );
        assert_eq!(counts(&chat.queued(session("cat"))), [left, 3]);
    }
    assert!(chat.queued(session("cat")).contains("<moderated "));
}
