//! The uploaded files of removed messages.

use super::remains::{By, WAYS};
use super::*;
use crate::upload::settings;
use xmpp_core::modules::upload::{self, Keys, uploads};
use xmpp_core::modules::{erasure, pep, references, retention};
use xmpp_rules::file_retention::FOLLOW_ARCHIVE;

/// The present time, in hours since 1970.
const NOW: u64 = 400 * 24;

impl Chat {
    fn with_uploads() -> Self {
        let mut chat = Self::new();
        let settings = upload::Settings {
            days: FOLLOW_ARCHIVE,
            ..settings()
        };
        let set = upload::Command::Set(settings, Keys(5));
        chat.harness.propose(1, &set.into());
        chat
    }

    /// The given texts that are in the store.
    fn still_stored<'a>(&mut self, texts: &[&'a str]) -> Vec<&'a str> {
        let all = texts.iter().copied();
        all.filter(|it| self.is_stored(it)).collect()
    }

    fn rows_of_links(&self) -> usize {
        let all = self.1.rows.iter();
        let index = all.filter(|((of, ..), _)| of.content == store::Content::References);
        index
            .filter_map(|(_, row)| references::Link::of(row))
            .count()
    }

    /// An administrator deletes a direct message in one archive at a time.
    fn remove_everywhere(&mut self, way: (By, &str), id: &str, word: &str) {
        self.remove(way, id, word);
        if way == (By::Administrator, ANN) {
            self.remove((By::Administrator, BOB), id, word);
        }
    }

    fn run_days(&mut self, days: u64) {
        for _ in 0..days {
            self.0.harness.serve_store(&mut self.1);
            self.harness.run_hours(24);
        }
    }

    /// Returns the URL.
    fn upload(&mut self, user: &str, content: &str) -> String {
        let request = format!(
            "<request xmlns='urn:xmpp:http:upload:0' filename='a' size='{}'/>",
            content.len()
        );
        let slot = self.answer(user, "get", "upload.example.test", &request);
        let file = *uploads(&self.harness.router)
            .slots()
            .keys()
            .next()
            .expect("a slot");

        let data = store::Data::copied(content.as_bytes());
        for command in [
            upload::Command::Begin(file, 1),
            upload::Command::Part(file, 1, 0, data),
        ] {
            self.harness.propose(1, &command.into());
        }
        slot.rsplit('\'').nth(1).expect("a URL").to_owned()
    }
}

#[test]
fn the_files_that_an_author_has_uploaded_go_with_a_message() {
    for way @ (_, to) in WAYS {
        let mut chat = Chat::with_uploads();
        let old = chat.upload("bob", "OLD");
        chat.harness.wait(7 * 3600);
        let [first, second, quoted] =
            ["FIRST", "SECOND", "QUOTED"].map(|it| chat.upload("bob", it));
        let other = chat.upload("ann", "OTHER");

        let attached = format!("<x xmlns='jabber:x:oob'><url>{second}</url></x>");
        chat.post(
            "bob",
            to,
            "m",
            &format!("<body>&gt; {quoted}\nlook: {first} {other} {old}</body>"),
        );
        chat.post("bob", to, "c", &(correct("m", "better") + &attached));
        chat.remove_everywhere(way, "m", "look:");

        let all = ["FIRST", "SECOND", "OLD", "QUOTED", "OTHER"];
        assert_eq!(chat.still_stored(&all), ["QUOTED", "OTHER"], "{way:?}");
        assert_eq!(uploads(&chat.harness.router).bytes(false), 11);
    }
}

#[test]
fn a_file_stays_until_the_last_message_of_anybody_is_gone() {
    for way @ (_, to) in WAYS {
        let (mut chat, cat) = (Chat::with_uploads(), "cat@example.test");
        let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
        chat.post("bob", to, "m", &body);
        chat.post("ann", cat, "n", &body.replace("look:", "see:"));

        chat.remove_everywhere(way, "m", "look:");
        assert!(chat.is_stored("PHOTO"), "{way:?}");
        chat.post("ann", cat, "r", &retract("n"));
        assert!(!chat.is_stored("PHOTO"), "{way:?}");
        assert_eq!(chat.rows_of_links(), 0, "{way:?}");
    }
}

#[test]
fn a_link_in_xhtml_keeps_a_file_unless_it_is_quoted() {
    let mut chat = Chat::with_uploads();
    let [linked, quoted] = ["LINKED", "QUOTED"].map(|it| chat.upload("bob", it));
    chat.post("bob", ANN, "m", &format!("<body>{linked} {quoted}</body>"));
    let html = format!(
        "<body>this one</body><html xmlns='http://jabber.org/protocol/xhtml-im'>\
         <body xmlns='http://www.w3.org/1999/xhtml'><blockquote>{quoted}</blockquote>\
         <a href='{linked}'>this one</a></body></html>"
    );
    chat.post("ann", "cat@example.test", "n", &html);

    chat.post("bob", ANN, "r", &retract("m"));
    assert_eq!(chat.still_stored(&["LINKED", "QUOTED"]), ["LINKED"]);
}

#[test]
fn what_a_user_has_published_or_stored_keeps_a_file() {
    let mut chat = Chat::with_uploads();
    chat.harness.propose(1, &pep::Command::Enable(true).into());
    let all = ["AVATAR", "CARD", "NOTE", "UNUSED"];
    let urls = all.map(|it| chat.upload("bob", it));
    let [avatar, card, note, _] = &urls;
    for payload in [
        format!(
            "<pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='n'><item><a xmlns='a' url='{avatar}'/></item></publish></pubsub>"
        ),
        format!("<vCard xmlns='vcard-temp'><URL>{card}</URL></vCard>"),
        format!("<query xmlns='jabber:iq:private'><note xmlns='notes'>{note}</note></query>"),
    ] {
        chat.answer("bob", "set", BOB, &payload);
    }

    chat.post("bob", ANN, "m", &format!("<body>{}</body>", urls.join(" ")));
    chat.post("bob", ANN, "r", &retract("m"));
    assert_eq!(chat.still_stored(&all), ["AVATAR", "CARD", "NOTE"]);
}

#[test]
fn a_restart_of_the_index_brings_back_its_lost_rows() {
    let mut chat = Chat::with_uploads();
    let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
    chat.post("bob", ANN, "m", &body);
    chat.post("bob", "cat@example.test", "n", &body);
    assert!(chat.is_stored("PHOTO"));

    let is_link = |of: &store::Collection, row: &store::Row| {
        of.content == store::Content::References && references::Link::of(row).is_some()
    };
    chat.1.rows.retain(|(of, ..), row| !is_link(of, row));
    chat.harness
        .propose(1, &references::Command::Restart.into());

    chat.post("bob", ANN, "r", &retract("m"));
    assert!(chat.is_stored("PHOTO"));
    chat.post("bob", "cat@example.test", "s", &retract("n"));
    assert!(!chat.is_stored("PHOTO"));
}

#[test]
fn an_attached_link_is_removed_with_the_announcement_of_its_file() {
    for way @ (_, to) in WAYS {
        let mut chat = Chat::with_uploads();
        chat.post("bob", to, "m", "<body>announced</body>");
        let id = match to {
            ROOM => ids_by(ROOM, &chat.take("ann")).remove(0),
            _ => "m".to_owned(),
        };
        let url = chat.upload("bob", "PHOTO");
        let attach = format!("<attach-to xmlns='urn:xmpp:message-attaching:1' id='{id}'/>");
        let sources = "<sources xmlns='urn:xmpp:sfs:0'/>";
        chat.post(
            "bob",
            to,
            "s",
            &format!("<body>{url}</body>{attach}{sources}"),
        );
        chat.post("bob", to, "t", &format!("<body>REMARK</body>{attach}"));

        chat.remove_everywhere(way, "m", "announced");
        assert_eq!(
            chat.still_stored(&["PHOTO", "REMARK"]),
            ["REMARK"],
            "{way:?}"
        );
    }
}

#[test]
fn a_cleared_or_destroyed_room_takes_only_its_own_files_along() {
    for is_destroyed in [false, true] {
        let mut chat = Chat::with_uploads();
        let [alone, forwarded] = ["ALONE", "FORWARDED"].map(|it| chat.upload("bob", it));
        // These are more links than one step of the index ends.
        for _ in 0..300 {
            chat.post(
                "bob",
                ROOM,
                "m",
                &format!("<body>{alone} {forwarded}</body>"),
            );
            chat.0.harness.serve_store(&mut chat.1);
            for user in ["ann", "bob"] {
                chat.take(user);
            }
        }
        chat.post(
            "ann",
            "cat@example.test",
            "n",
            &format!("<body>{forwarded}</body>"),
        );

        let room = Jid::parse(ROOM).expect("an address");
        if is_destroyed {
            let destroy = format!("<query xmlns='{}'><destroy/></query>", ns::MUC_OWNER);
            chat.say(
                "ann",
                "iq",
                &format!("to='{ROOM}' type='set' id='d'>{destroy}"),
            );
        } else {
            let clear = retention::Command::Clear(room.clone());
            chat.harness.propose(1, &clear.into());
        }
        assert_eq!(chat.still_stored(&["ALONE", "FORWARDED"]), ["FORWARDED"]);

        let room = room.entity().expect("bare");
        let erased = retention::erased(&chat.harness.router, room);
        assert_eq!(
            erased.map(|it| it.deleted_files),
            (!is_destroyed).then_some(1)
        );
        assert!(!retention::is_erasing(&chat.harness.router, room));
    }
}

#[test]
fn a_deletion_is_refused_if_a_later_message_names_the_file() {
    let mut chat = Chat::with_uploads();
    let body = format!("<body>{}</body>", chat.upload("bob", "PHOTO"));
    chat.post("bob", ROOM, "m", &body);
    assert!(chat.is_stored("PHOTO"));
    let clear = retention::Command::Clear(Jid::parse(ROOM).expect("an address"));
    chat.harness.propose(1, &clear.into());

    let next_step = |chat: &mut Chat| {
        let records = store::journal(&chat.0.harness.router).after(chat.1.cursor);
        records.for_each(|it| chat.1.write(it));
        testing::next_index_step(&chat.harness.router, &chat.1).expect("a step")
    };
    let ending = next_step(&mut chat);
    chat.harness.propose(1, &ending.into());
    let deletion = next_step(&mut chat);

    let mut undisturbed = chat.harness.router.clone();
    testing::configure(&mut undisturbed, &deletion.clone().into()).expect("accepted");
    assert_eq!(uploads(&undisturbed).bytes(false), 0);

    chat.post("ann", BOB, "n", &body);
    chat.harness.propose(1, &deletion.into());
    assert!(chat.is_stored("PHOTO"));
}

#[test]
fn files_that_follow_the_archive_outlast_it_only_by_a_later_message() {
    let mut chat = Chat::with_uploads();
    chat.harness.set_clocks(NOW, true);
    chat.set(true, Some(40));
    let [expiring, forwarded, _] =
        ["EXPIRING", "FORWARDED", "UNNAMED"].map(|it| chat.upload("bob", it));
    chat.post(
        "bob",
        ROOM,
        "m",
        &format!("<body>{expiring} {forwarded}</body>"),
    );
    let all = ["EXPIRING", "FORWARDED", "UNNAMED"];

    chat.run_days(30);
    chat.post("ann", ROOM, "n", &format!("<body>{forwarded}</body>"));
    assert_eq!(chat.still_stored(&all), all);
    chat.run_days(12);
    assert_eq!(chat.still_stored(&all), ["FORWARDED"]);
    chat.run_days(30);
    assert_eq!(chat.still_stored(&all), [""; 0]);
}

#[test]
fn files_that_an_earlier_level_has_left_behind_wait_for_a_grace_period() {
    for is_cancelled in [false, true] {
        let mut chat = Chat::with_uploads();
        testing::set_level(&mut chat.harness.router, Level(10));
        chat.harness.set_clocks(NOW, true);
        let [left, forwarded] = ["LEFT", "FORWARDED"].map(|it| chat.upload("bob", it));
        chat.upload("cat", "ENCRYPTED");
        chat.post("bob", ANN, "m", &format!("<body>{left} {forwarded}</body>"));
        chat.post("ann", ROOM, "n", &format!("<body>look: {forwarded}</body>"));
        let encrypted =
            "<encrypted xmlns='eu.siacs.conversations.axolotl'><payload>AA==</payload></encrypted>";
        chat.post("cat", ANN, "e", encrypted);
        chat.post("bob", ANN, "r", &retract("m"));

        let all = ["LEFT", "FORWARDED", "ENCRYPTED"];
        assert_eq!(chat.still_stored(&all), all);
        let to = Level::REFERENCES;
        chat.harness.propose(1, &Command::Raise { to });
        assert_eq!(references::progress(&chat.harness.router), Some(0));
        chat.run_days(6);
        assert_eq!(chat.still_stored(&all), all);
        let left = references::left_behind(&chat.harness.router);
        assert_eq!((left.files, left.bytes), (1, 4));

        if is_cancelled {
            let cancel = erasure::Command::Cancel(erasure::Target::LeftFiles);
            chat.harness.propose(1, &cancel.into());
        }
        chat.run_days(2);
        assert_eq!(chat.still_stored(&all), all[usize::from(!is_cancelled)..]);

        // The uploader's own message was gone before the index began.
        let clear = retention::Command::Clear(Jid::parse(ROOM).expect("an address"));
        chat.harness.propose(1, &clear.into());
        assert_eq!(chat.still_stored(&all[1..]), ["ENCRYPTED"]);
    }
}

#[test]
fn a_waiting_offline_message_keeps_a_file_until_a_day_after_its_delivery() {
    let mut chat = Chat::with_uploads();
    chat.harness.set_clocks(NOW, true);
    let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
    chat.post("bob", ROOM, "m", &body);
    chat.set(false, None);
    chat.post("ann", "dan@example.test", "n", &body);
    let clear = retention::Command::Clear(Jid::parse(ROOM).expect("an address"));
    chat.harness.propose(1, &clear.into());

    chat.run_days(3);
    chat.say("dan", "presence", ">");
    assert!(chat.is_stored("PHOTO"));
    chat.run_days(2);
    assert!(!chat.is_stored("PHOTO"));
}

#[test]
fn without_an_archive_a_file_goes_with_its_waiting_message() {
    for (to, seconds) in [(ANN, 0), (ANN, 100), (ROOM, 0)] {
        let mut chat = Chat::with_uploads();
        chat.set(false, None);
        let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
        chat.post("bob", to, "m", &body);
        chat.harness.wait(seconds);

        chat.remove((By::Author, to), "m", "look:");
        assert!(!chat.is_stored("PHOTO"), "{to} {seconds}");
    }
}

#[test]
fn a_message_and_its_file_are_removed_after_the_clock_was_set_back() {
    for way @ (_, to) in WAYS {
        let mut chat = Chat::with_uploads();
        chat.harness.set_clocks(5, true);
        chat.harness.set_clocks(1, true);

        let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
        chat.post("bob", to, "m", &body);
        chat.post("bob", to, "c", &correct("m", "better"));
        chat.remove_everywhere(way, "m", "look:");
        assert!(!chat.is_stored("PHOTO"), "{way:?}");
        let archive = chat.query("ann", to, &[], "");
        assert!(!archive.text.contains("better"), "{way:?}");
    }
}
