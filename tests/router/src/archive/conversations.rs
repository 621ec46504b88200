//! Conversations and unread counts.

use super::*;
use crate::renames::{log_in, remove, rename};
use xmpp_core::local_query::Step;
use xmpp_core::modules::archive::FoundMessage;
use xmpp_core::modules::conversations::{self, Conversation, Listing, Markers, Position, Version};
use xmpp_core::modules::store::{Change, Data, Page, Query, Record, Row, RowId};
use xmpp_core::modules::{abuse, pep, transfer};

fn bob() -> BareJid<'static> {
    BareJid::of(BOB).expect("a user")
}

impl Chat {
    /// Bob is a member of the room.
    fn for_conversations() -> Self {
        let mut chat = Self::new();
        chat.harness.propose(1, &pep::Command::Enable(true).into());
        chat.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
        chat
    }

    fn read_markers(&self) -> Markers {
        let router = &self.harness.router;
        let rows =
            Markers::stored(router, bob()).map(|(it, _)| self.1.query(&it).expect("a page").rows);
        Markers::new(router, bob(), rows.unwrap_or_default())
    }

    /// All pages of Bob's list.
    fn conversations(&self, limit: usize) -> Vec<Conversation> {
        self.conversations_with(limit, |it| self.1.query(it).expect("a page"))
    }

    fn conversations_with(
        &self,
        limit: usize,
        mut answer: impl FnMut(&Query) -> Page,
    ) -> Vec<Conversation> {
        let router = &self.harness.router;
        let mut all = Vec::new();
        let mut start: Option<Position> = None;
        loop {
            let mut listing = Listing::page(
                router,
                &bob().to_jid(),
                self.read_markers(),
                (start, limit),
                &|_| true,
            );
            while let Some(query) = listing.query(router) {
                listing.read(router, answer(&query));
            }

            let (found, next) = listing.finish();
            all.extend(found);
            let Some(next) = next else { return all };
            start = Some(next.to_string().parse().expect("a position"));
        }
    }

    fn inbox(&mut self) -> Vec<String> {
        self.0.harness.serve_store(&mut self.1);
        let all = self.conversations(20);
        assert_eq!(all, self.conversations(1));

        let listed = self.listed_for(BOB).expect("Bob's own list");
        if let Some(newest) = all.first() {
            let item = format!("jid='{}' unread='{}'", newest.with, newest.unread);
            assert!(listed.contains(&item), "{item}: {listed}");
        }
        all.iter().map(line).collect()
    }

    /// What a node answers if this user asks for Bob's list.
    fn listed_for(&self, user: &str) -> Option<String> {
        let router = &self.harness.router;
        let request = stanza(&format!(
            "<iq from='{user}' to='{BOB}' type='get' id='q'><conversations xmlns='{}'/></iq>",
            ns::CONVERSATIONS
        ));
        let mut query = router.local_query(&Jid::parse(user).ok()?, &request)?;

        let mut rows = None;
        loop {
            match query.step(router, rows.take()) {
                Step::Done(answer) => return Some(answer.into()),
                Step::Continue => {}
                Step::Read(_, it) => rows = Some(Ok(self.1.query(&it).expect("a page"))),
            }
        }
    }

    /// Adds a message between Bob and a contact to his archive, which must exist.
    fn put_row(&mut self, id: RowId, peer: String, is_own: bool, body: u64) {
        let archive = conversations::collection(&self.harness.router, &bob().to_jid(), BOB);
        let (from, to) = if is_own { (BOB, &*peer) } else { (&*peer, BOB) };
        let text = format!("<message from='{from}' to='{to}'><body>{body}</body></message>");
        let data = Data(text.into());

        self.1.write(&Record {
            number: self.1.cursor + 1,
            change: Change::Put(archive.expect("an archive"), Row { id, peer, data }),
        });
    }

    fn marking(&mut self, with: &str, id: &str) -> Command<'static> {
        self.0.harness.serve_store(&mut self.1);
        let command = conversations::Command::MarkRead {
            user: bob().to_jid(),
            with: Jid::parse(with).expect("an address"),
            id: id.to_owned(),
            expected: Version::of(&self.harness.router, bob(), with),
            chunks: self.read_markers().into_mergeable(),
        };
        command.into()
    }
}

fn line(it: &Conversation) -> String {
    let name = it.with.split('@').next().unwrap_or_default();
    let sign = if it.is_exact { "" } else { "+" };
    format!("{name} {}{sign} {}", it.unread, it.last.text)
}

#[test]
fn only_the_user_gets_the_list_which_has_mentions_but_no_text() {
    let mut chat = Chat::for_conversations();
    let reference = format!("<reference xmlns='urn:xmpp:reference:0' uri='xmpp:{BOB}'/>");
    for (body, more) in [
        ("@Bob: tea", ""),
        ("bobby, kebob", ""),
        ("tea", &*reference),
    ] {
        let rest = format!("to='{ROOM}' type='groupchat'><body>{body}</body>{more}");
        chat.say("ann", "message", &rest);
    }
    assert_eq!(chat.inbox(), ["hall 3 tea"]);

    let listed = chat.listed_for(BOB).expect("a list");
    assert!(listed.contains("mentions='2'"), "{listed}");
    assert!(!listed.contains("tea"), "{listed}");
    assert_eq!(chat.listed_for(ANN), None);
}

#[test]
fn only_shown_messages_count_in_chats_and_rooms() {
    let displayed = "<displayed xmlns='urn:xmpp:chat-markers:0' id='TWO'/>";
    let correction = "<body>new</body><replace xmlns='urn:xmpp:message-correct:0' id='m3'/>";
    let cases = [
        ("ann", "<body>m4</body>", "4 m4"),
        ("bob", "<body>m4</body>", "0 m4"),
        ("bob", displayed, "1 m3"),
        ("ann", displayed, "3 m3"),
        ("ann", correction, "3 new"),
        ("bob", correction, "3 m3"),
        (
            "bob",
            "<received xmlns='urn:xmpp:receipts' id='m3'/>",
            "3 m3",
        ),
        (
            "ann",
            "<body>+1</body><reactions xmlns='urn:xmpp:reactions:0' id='m1'/>",
            "3 m3",
        ),
        (
            "ann",
            "<body>oops</body><retract xmlns='urn:xmpp:message-retract:1' id='THREE'/>",
            "2 m2",
        ),
        (
            "ann",
            "<offer xmlns='urn:shop'/><store xmlns='urn:xmpp:hints'/>",
            "4 ",
        ),
        (
            "ann",
            "<encrypted xmlns='urn:xmpp:omemo:2'><payload>AA==</payload></encrypted>",
            "4 ",
        ),
    ];

    for (sender, content, wanted) in cases {
        for (name, kind) in [("ann", "chat"), ("hall", "groupchat")] {
            let mut chat = Chat::for_conversations();
            let head = |from: &str| match (kind, from) {
                ("groupchat", _) => format!("to='{ROOM}' type='{kind}'"),
                (_, "ann") => format!("to='{BOB}' type='{kind}'"),
                _ => format!("to='{ANN}' type='{kind}'"),
            };

            let mut ids = ["m1", "m2", "m3"].map(String::from).to_vec();
            for id in &ids {
                chat.say(
                    "ann",
                    "message",
                    &format!("{} id='{id}'><body>{id}</body>", head("ann")),
                );
            }
            if kind == "groupchat" {
                ids = chat.query("bob", ROOM, &[], "").ids;
            }

            let content = content.replace("TWO", &ids[1]).replace("THREE", &ids[2]);
            chat.say(
                sender,
                "message",
                &format!("{} id='m4'>{content}", head(sender)),
            );
            assert_eq!(
                chat.inbox(),
                [format!("{name} {wanted}")],
                "{sender}: {content}"
            );
        }
    }
}

#[test]
fn a_deletion_does_not_move_the_point_up_to_which_a_chat_is_read() {
    for (displayed, wanted) in [("m0", "ann 2 m3"), ("m2", "ann 1 m3"), ("m3", "ann 0 m3")] {
        let mut chat = Chat::for_conversations();
        for id in ["m0", "m1", "m2", "m3"] {
            let rest = format!("to='{BOB}' type='chat' id='{id}'><body>{id}</body>");
            chat.say("ann", "message", &rest);
        }
        let marker = format!("<displayed xmlns='urn:xmpp:chat-markers:0' id='{displayed}'/>");
        chat.say(
            "bob",
            "message",
            &format!("to='{ANN}' type='chat'>{marker}"),
        );
        chat.0.harness.serve_store(&mut chat.1);

        let router = &chat.harness.router;
        let archive = transfer::archive_of(router, bob()).expect("an archive");
        let rows = chat.1.query(&Query::of(archive)).expect("a page").rows;
        let found = FoundMessage::of_row(archive, &rows[2]).expect("a message");
        let delete = abuse::Command::Delete {
            owner: bob().to_jid(),
            object: abuse::Object::message(router, found),
            expected: abuse::deletions(router),
        };
        chat.harness.propose(1, &delete.into());

        assert_eq!(chat.inbox(), [wanted], "{displayed}");
    }
}

#[test]
fn a_marker_does_not_move_a_room_up_and_a_ban_hides_it() {
    let mut chat = Chat::for_conversations();
    chat.chat("ann", "first");
    chat.write("cat", BOB, "second");
    let marker = "<displayed xmlns='urn:xmpp:chat-markers:0' id='x'/>";
    chat.say(
        "ann",
        "message",
        &format!("to='{ROOM}' type='groupchat'>{marker}"),
    );
    chat.0.harness.router = restored(&snapshot(&chat.harness.router)).expect("whole");
    assert_eq!(chat.inbox(), ["cat 1 second", "hall 1 first"]);

    chat.administrate("ann", &format!("<item jid='{BOB}' affiliation='outcast'/>"));
    assert_eq!(chat.inbox(), ["cat 1 second"]);
}

#[test]
fn a_chat_and_its_marker_follow_a_renamed_contact() {
    let mut chat = Chat::for_conversations();
    remove(&mut chat, "dan");
    chat.write("ann", BOB, "read");
    chat.write("ann", BOB, "before");
    let ids = chat.all("bob").ids;
    let command = chat.marking(ANN, &ids[0]);
    chat.harness.propose(1, &command);

    rename(&mut chat, "ann", "dan");
    log_in(&mut chat, "dan");
    log_in(&mut chat, "ann");
    chat.write("dan", BOB, "after");
    chat.write("ann", BOB, "newcomer");
    assert_eq!(chat.inbox(), ["ann 1 newcomer", "dan 2 after"]);

    // The newcomer's marker replaces the earlier one, but does not cover the other chat.
    let ids = chat.all("bob").ids;
    let command = chat.marking(ANN, &ids[3]);
    chat.harness.propose(1, &command);
    assert_eq!(chat.inbox(), ["ann 0 newcomer", "dan 3 after"]);
}

#[test]
fn a_client_learns_only_the_former_addresses_that_its_archive_has() {
    let mut chat = Chat::for_conversations();
    chat.write("cat", BOB, "from an earlier holder of the name");
    remove(&mut chat, "cat");
    remove(&mut chat, "dan");

    chat.write("ann", BOB, "first");
    for (old, new) in [("ann", "cat"), ("cat", "dan")] {
        rename(&mut chat, old, new);
    }
    log_in(&mut chat, "dan");
    chat.write("dan", BOB, "second");
    rename(&mut chat, "dan", "eve");
    chat.0.harness.serve_store(&mut chat.1);

    let listed = chat.listed_for(BOB).expect("a list");
    let former = format!("former='dan@{DOMAIN} {ANN}'");
    assert!(listed.contains(&former), "{listed}");
    assert_eq!(listed.matches("former=").count(), 1, "{listed}");
}

#[test]
fn contacts_who_write_in_turn_cost_little_more_than_one_query_each() {
    const CONTACTS: u64 = 350;
    const MESSAGES: u64 = 10 * CONTACTS;

    let mut chat = Chat::for_conversations();
    chat.write("bob", BOB, "note");
    chat.inbox();
    for number in 0..MESSAGES {
        let id = RowId {
            time: (1 << 40) + number,
            tag: number,
        };
        let peer = format!("c{}@away.test", number % CONTACTS);
        chat.put_row(id, peer, number % 3 == 0, number);
    }

    let mut queries = 0;
    let mut rows = 0;
    let found = chat.conversations_with(20, |query| {
        let page = chat.1.query(query).expect("a page");
        queries += 1;
        rows += page.rows.len() as u64;
        page
    });

    assert_eq!(found.len() as u64, CONTACTS + 1);
    assert!(queries <= CONTACTS * 6 / 5, "{queries} queries");
    assert!(rows <= 2 * MESSAGES, "{rows} rows");
}

#[test]
fn a_marker_survives_a_late_request_and_the_merging_of_chunks() {
    let mut chat = Chat::for_conversations();
    for text in ["a", "b", "c"] {
        chat.write("ann", BOB, text);
    }
    let ids = chat.all("bob").ids;
    for command in [chat.marking(ANN, &ids[1]), chat.marking(ANN, &ids[0])] {
        chat.harness.propose(1, &command);
    }

    for round in 0..40 {
        let command = chat.marking(&format!("c{round}@away.test"), "x");
        chat.harness.propose(1, &command);
        chat.harness.wait(3601);
        assert_eq!(chat.inbox(), ["ann 1 c"]);

        let (query, _) = Markers::stored(&chat.harness.router, bob()).expect("chunks");
        assert!(chat.1.query(&query).expect("a page").rows.len() <= 16);
    }
}

#[test]
fn pages_of_any_size_have_each_chat_once_with_the_count_of_a_model() {
    // The last two end with more rows of one contact than a page scans.
    let shapes = [
        (300_u64, 40, 1, 0),
        (600, 3, 70, 0),
        (400, 25, 1000, 0),
        (100, 4, 1, 5400),
        (100, 4, 5450, 5400),
    ];
    for seed in seeds::chosen(1..6) {
        let (rows, contacts, rows_per_time, flood) = shapes[(seed + 4) as usize % shapes.len()];
        let mut chat = Chat::for_conversations();
        chat.write("bob", BOB, "note");
        let note = chat.inbox();

        let mut model = BTreeMap::new();
        let mut random = seed;
        for number in 0..rows + flood {
            random = random
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            let contact = if number < rows {
                (random >> 33) % contacts
            } else {
                0
            };
            let is_own = contact > 0 && random >> 61 == 0;
            let id = RowId {
                time: (1 << 40) + number / rows_per_time,
                tag: number,
            };
            chat.put_row(id, format!("c{contact:02}@away.test"), is_own, number);

            let entry = model.entry(contact).or_insert((0, 0, 0_u32, 0));
            *entry = (
                id.time,
                contact,
                if is_own { 0 } else { entry.2 + 1 },
                number,
            );
        }

        let sorted: BTreeSet<_> = model.into_values().collect();
        let lines = sorted
            .into_iter()
            .rev()
            .map(|(_, contact, unread, last)| match unread {
                0..=100 => format!("c{contact:02} {unread} {last}"),
                _ => format!("c{contact:02} 100+ {last}"),
            });
        let wanted: Vec<_> = lines.chain(note).collect();
        for limit in [2, 7, 100] {
            let found: Vec<_> = chat.conversations(limit).iter().map(line).collect();
            assert_eq!(found, wanted, "seed {seed}, limit {limit}");
        }
    }
}
