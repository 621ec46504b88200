//! The retention of one room and of queued messages, and clearing a room.

use super::super::accounts::jid;
use super::*;
use xmpp_core::modules::erasure::{self, Target};
use xmpp_core::modules::retention::{self, Sweep};
use xmpp_core::modules::transfer::{self, Message};

/// The present time, in hours since 1970.
const NOW: u64 = 400 * 24;
const DAY: u64 = 86_400_000;
const DAN: &str = "dan@example.test";

fn room() -> Jid {
    Jid::parse(ROOM).expect("an address")
}

impl Chat {
    /// The room, Ann's archive and Dan's queue each have a message that is three days old, and a
    /// new one.
    fn with_ages() -> Self {
        let mut chat = Self::with_room_at(Level(9));
        testing::set_level(&mut chat.harness.router, Level(9));
        chat.harness.set_clocks(NOW, true);
        for (body, hours) in [("old", 72), ("new", 1)] {
            chat.chat("ann", &format!("{body}-in-room"));
            chat.write("ann", DAN, &format!("{body}-in-queue"));
            chat.harness.run_hours(hours);
            chat.0.harness.serve_store(&mut chat.1);
        }
        chat
    }

    fn decide(&mut self, command: impl Into<Command<'static>>) {
        self.harness.propose(1, &command.into());
    }

    /// Does what the leader does each hour.
    fn sweep(&mut self) {
        let mut next = Sweep::begin(&self.harness.router);
        while let Some(place) = &next {
            self.0.harness.serve_store(&mut self.1);
            let router = &self.harness.router;
            let page = place.query(router).map(|it| self.1.query(&it));
            let page = page.transpose().expect("a page").unwrap_or_default();

            match place.command(router, store::journal(router).last(), &page) {
                Some(command) => self.decide(command),
                None => next = place.next(router),
            }
        }
        check(&self.harness.router);
    }

    fn raise(&mut self) {
        let to = Level::COMPLETE_ERASURE;
        self.decide(Command::Raise { to });
    }

    /// The text of all that waits for a user, who then takes it.
    fn waiting_text(&mut self, user: &str) -> String {
        let all = self.take(user).into_iter();
        all.map(|it| String::from_utf8_lossy(&it.bytes).into_owned())
            .collect()
    }

    fn in_room(&mut self) -> Vec<String> {
        self.query("ann", ROOM, &[], "").bodies
    }

    fn offline_of_dan(&self) -> u64 {
        let user = self.harness.router.user("dan").expect("there");
        user.offline_messages()
    }
}

#[test]
fn the_retention_of_a_room_hides_at_once_and_erases_only_its_old_messages() {
    let mut chat = Chat::with_ages();
    chat.decide(retention::Command::SetRoom(room(), Some(2)));
    assert_eq!(chat.in_room(), ["new-in-room"]);

    chat.sweep();
    assert!(!chat.is_stored("old-in-room") && chat.is_stored("new-in-room"));
    assert!(testing::history_len(chat.room()) <= 1);
    assert!(chat.is_archived("old-in-queue"));
}

#[test]
fn an_owner_cannot_lift_the_retention_and_the_next_room_of_that_name_has_none() {
    let mut chat = Chat::with_ages();
    let days =
        |chat: &Chat| retention::room_days(&chat.harness.router, room().entity().expect("a room"));
    chat.decide(retention::Command::SetRoom(room(), Some(2)));
    chat.configure("ann", &[("persistentroom", "1")]);
    assert_eq!(days(&chat), Some(2));

    chat.decide(Command::DestroyRoom { room: "hall" });
    chat.enter("ann");
    assert_eq!(days(&chat), None);
}

#[test]
fn a_late_command_erases_nothing_that_a_longer_retention_keeps() {
    let mut chat = Chat::with_ages();
    let all: Vec<_> = chat.1.rows.values().map(|it| it.id).collect();
    for days in [None, Some(4)] {
        chat.decide(retention::Command::SetRoom(room(), days));
        chat.decide(retention::Command::ExpireRoom(room(), all.clone()));
        assert_eq!(chat.in_room(), ["old-in-room", "new-in-room"]);
    }
}

#[test]
fn a_pending_retention_of_a_room_can_be_cancelled_until_its_deadline() {
    let mut chat = Chat::with_ages();
    let target = Target::RoomRetention(room(), 2);
    chat.decide(erasure::Command::Schedule(target.clone(), DAY));
    chat.sweep();
    assert_eq!(chat.in_room(), ["new-in-room"]);

    chat.decide(erasure::Command::Cancel(target.clone()));
    assert_eq!(chat.in_room(), ["old-in-room", "new-in-room"]);

    chat.decide(erasure::Command::Schedule(target, DAY));
    chat.harness.run_hours(25);
    chat.sweep();
    assert!(!chat.is_stored("old-in-room") && chat.is_stored("new-in-room"));
}

#[test]
fn a_cleared_room_keeps_its_occupants_and_archives_again() {
    let mut chat = Chat::with_ages();
    chat.decide(retention::Command::Clear(room()));
    assert!(!chat.is_stored("-in-room"));
    assert_eq!(testing::history_len(chat.room()), 0);

    chat.chat("bob", "afterwards");
    assert_eq!(chat.in_room(), ["afterwards"]);
}

#[test]
fn queued_messages_expire_only_with_the_option_and_after_its_grace_period() {
    let mut chat = Chat::with_ages();
    chat.set(true, Some(2));
    chat.sweep();
    assert_eq!(chat.offline_of_dan(), 2);

    chat.decide(erasure::Command::Schedule(Target::QueuedMessages, DAY / 2));
    chat.sweep();
    assert_eq!(chat.offline_of_dan(), 2);

    let expired = chat.harness.router.ledger().expired;
    chat.harness.run_hours(13);
    chat.sweep();
    assert_eq!(chat.offline_of_dan(), 1);
    assert_eq!(chat.harness.router.ledger().expired, expired + 1);
    assert!(!chat.is_stored("old-in-queue") && chat.is_stored("new-in-queue"));
}

#[test]
fn what_an_upgrade_would_erase_waits_for_a_week_and_can_be_cancelled() {
    for (is_cancelled, left) in [(false, 0), (true, 2)] {
        let mut chat = Chat::with_ages();
        chat.set(true, Some(2));
        chat.decide(retention::Command::SetRoom(room(), Some(2)));
        chat.raise();

        let pending = erasure::schedule(&chat.harness.router).iter();
        let pending: Vec<_> = pending.map(|it| it.0.clone()).collect();
        assert_eq!(pending, [Target::QueuedMessages, Target::RoomFiles]);
        chat.harness.run_hours(6 * 24);
        chat.sweep();
        assert_eq!(chat.offline_of_dan(), 2);

        if is_cancelled {
            chat.decide(erasure::Command::Cancel(Target::QueuedMessages));
            chat.set(true, Some(3));
        }
        chat.harness.run_hours(25);
        chat.sweep();
        assert_eq!(chat.offline_of_dan(), left);
    }
}

#[test]
fn a_new_retention_ends_waiting_messages_and_tells_their_senders() {
    let mut chat = Chat::with_ages();
    chat.raise();
    chat.take("ann");
    chat.set(true, Some(2));
    chat.sweep();

    assert_eq!(chat.offline_of_dan(), 1);
    let error = chat.waiting_text("ann");
    assert!(
        error.contains("has expired") && !error.contains("old-in-queue"),
        "{error}"
    );
    let queued = chat.waiting_text("bob");
    assert!(
        !queued.contains("old-in-room") && queued.contains("new-in-room"),
        "{queued}"
    );
}

#[test]
fn the_occupants_of_a_cleared_room_get_one_notice_and_none_of_its_messages() {
    let mut chat = Chat::with_ages();
    chat.raise();
    chat.write("ann", &full("bob"), "direct");
    chat.decide(retention::Command::Clear(room()));
    check(&chat.harness.router);

    let queued = chat.waiting_text("bob");
    assert_eq!(queued.matches("urn:xmppcluster:erased:0").count(), 1);
    assert!(
        !queued.contains("-in-room") && queued.contains("direct"),
        "{queued}"
    );
}

#[test]
fn clearing_and_removing_a_room_reach_the_queue_of_a_former_occupant() {
    for command in [
        retention::Command::Clear(room()).into(),
        Command::DestroyRoom { room: "hall" },
    ] {
        let mut chat = Chat::with_ages();
        chat.raise();
        chat.leave("bob");
        chat.decide(command);
        assert!(!chat.waiting_text("bob").contains("-in-room"));

        chat.decide(Command::DestroyRoom { room: "hall" });
        let name = room();
        let erased = retention::erased_until(&chat.harness.router, name.entity().expect("a room"));
        assert!(erased.is_some(), "an import must skip its messages");
    }
}

#[test]
fn an_owner_cannot_end_a_room_that_has_a_retention() {
    let mut chat = Chat::with_ages();
    chat.raise();
    chat.configure("ann", &[("persistentroom", "1")]);
    chat.decide(retention::Command::SetRoom(room(), Some(2)));

    let temporary = chat.configure("ann", &[("persistentroom", "0")]);
    assert_eq!(temporary, "not-allowed");
    let destroy = "<query xmlns='http://jabber.org/protocol/muc#owner'><destroy/></query>";
    chat.ask("ann", "set", ROOM, destroy);
    assert!(chat.waiting_text("ann").contains("Ask them to end it"));
    assert!(chat.room().settings.persistent);
}

#[test]
fn a_visitor_can_retract_without_a_text_and_learns_why_a_message_is_refused() {
    let mut chat = Chat::with_ages();
    chat.raise();
    let visitor = "<query xmlns='http://jabber.org/protocol/muc#admin'><item nick='bob' role='visitor'/></query>";
    chat.ask("ann", "set", ROOM, visitor);
    chat.take("ann");
    chat.take("bob");

    for content in [
        "<composing xmlns='http://jabber.org/protocol/chatstates'/>",
        "<body>words</body>",
        "<body>words</body><retract xmlns='urn:xmpp:message-retract:1' id='1'>words</retract>",
    ] {
        chat.say(
            "bob",
            "message",
            &format!("to='{ROOM}' type='groupchat'>{content}"),
        );
    }
    let answers = chat.waiting_text("bob");
    assert_eq!(answers.matches("<error").count(), 1, "{answers}");
    assert!(answers.contains("no voice"), "{answers}");
    let passed = chat.waiting_text("ann");
    assert!(
        passed.contains("<retract") && !passed.contains("words"),
        "{passed}"
    );
}

#[test]
fn nothing_is_erased_or_scheduled_below_the_level() {
    let mut chat = Chat::with_ages();
    testing::set_level(&mut chat.harness.router, Level(8));
    chat.decide(retention::Command::Clear(room()));
    for target in [Target::QueuedMessages, Target::RoomRetention(room(), 1)] {
        chat.decide(erasure::Command::Schedule(target, DAY));
    }

    assert_eq!(erasure::schedule(&chat.harness.router).iter().count(), 0);
    assert_eq!(chat.in_room(), ["old-in-room", "new-in-room"]);
}

#[test]
fn an_imported_message_from_the_future_gets_the_present_time_once() {
    let mut chat = Chat::new();
    chat.harness.set_clocks(NOW, true);
    chat.set(true, Some(2));
    let text = format!("<message from='{BOB}' to='{ANN}' type='chat'><body>early</body></message>");
    let message = Message::new("m".to_owned(), 800 * DAY, &stanza(&text).to_routed());

    for _ in 0..2 {
        let ann = BareJid::of(ANN).expect("bare");
        let progress = transfer::progress(&chat.harness.router, ann).expect("a user");
        let messages = vec![message.clone()];
        chat.decide(transfer::Command::Archive(jid("ann"), progress, messages));
        chat.harness.run_hours(1);
        assert_eq!(chat.all("ann").bodies, ["early"]);
    }
    chat.harness.run_hours(48);
    assert!(!chat.is_archived("early"));
}
