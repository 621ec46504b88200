//! The uploaded files of removed messages.

use super::remains::{By, WAYS};
use super::*;
use crate::upload::settings;
use xmpp_core::modules::retention;
use xmpp_core::modules::upload::{self, Keys, uploads};

impl Chat {
    fn with_uploads() -> Self {
        let mut chat = Self::new();
        let set = upload::Command::Set(settings(), Keys(5));
        chat.harness.propose(1, &set.into());
        chat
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
fn only_the_new_files_of_the_author_go_with_a_message() {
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
        chat.remove(way, "m", "look:");

        let kept = ["OLD", "QUOTED", "OTHER"];
        assert_eq!(
            ["FIRST", "SECOND"].map(|it| chat.is_stored(it)),
            [false; 2],
            "{way:?}"
        );
        assert_eq!(kept.map(|it| chat.is_stored(it)), [true; 3], "{way:?}");
        assert_eq!(
            uploads(&chat.harness.router).bytes(false),
            kept.concat().len() as u64
        );
    }
}

#[test]
fn a_file_goes_with_the_last_message_in_which_its_author_shares_it() {
    for way @ (_, to) in WAYS {
        let (mut chat, cat) = (Chat::with_uploads(), "cat@example.test");
        let body = format!("<body>look: {}</body>", chat.upload("bob", "PHOTO"));
        chat.post("bob", to, "m", &body);
        chat.post("bob", cat, "n", &body);
        chat.post("ann", BOB, "m", &body);

        chat.administrate("ann", &format!("<item jid='{BOB}' affiliation='member'/>"));
        chat.leave("bob");
        chat.remove((By::Author, cat), "n", "look:");
        chat.enter("bob");
        assert!(chat.is_stored("PHOTO"), "{way:?}");
        chat.remove(way, "m", "look:");
        assert!(!chat.is_stored("PHOTO"), "{way:?}");
    }
}

#[test]
fn clearing_keeps_a_file_to_which_anybody_links_in_another_room() {
    let (mut chat, other) = (Chat::with_uploads(), "other@conference.example.test");
    let [alone, forwarded] = ["ALONE", "FORWARDED"].map(|it| chat.upload("bob", it));
    chat.post(
        "bob",
        ROOM,
        "m",
        &format!("<body>{alone} {forwarded}</body>"),
    );
    chat.presence("ann", &format!("{other}/ann"), crate::rooms::X);
    let form = format!(
        "<query xmlns='{}'><x xmlns='jabber:x:data' type='submit'/></query>",
        ns::MUC_OWNER
    );
    assert_eq!(chat.answer("ann", "set", other, &form), "");
    chat.say(
        "ann",
        "message",
        &format!("to='{other}' type='groupchat'><body>{forwarded}</body>"),
    );

    assert!(chat.query("ann", other, &[], "").text.contains(&forwarded));

    let clear = retention::Command::Clear(Jid::parse(ROOM).expect("an address"));
    chat.harness.propose(1, &clear.into());
    while let Some(place) = retention::Sweep::begin_clearing(&chat.harness.router) {
        chat.0.harness.serve_store(&mut chat.1);
        let router = &chat.harness.router;
        let page = chat.1.query(&place.query(router).expect("a query"));
        let command = place.command(router, 0, &page.expect("a page"));
        chat.harness.propose(1, &command.expect("a command").into());
    }
    assert_eq!(
        ["ALONE", "FORWARDED"].map(|it| chat.is_stored(it)),
        [false, true]
    );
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
        chat.remove(way, "m", "look:");
        assert!(!chat.is_stored("PHOTO"), "{way:?}");
        let archive = chat.query("ann", to, &[], "");
        assert!(!archive.text.contains("better"), "{way:?}");
    }
}
