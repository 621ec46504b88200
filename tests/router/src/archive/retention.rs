//! The retention of one room and of queued messages, and clearing a room.

use super::super::accounts::jid;
use super::*;
use xmpp_core::modules::erasure::{self, Target};
use xmpp_core::modules::retention::{self, Sweep};
use xmpp_core::modules::transfer::{self, Message};

/// In hours since 1970.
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
