//! What a grace period keeps of users, rooms and history, and what ends it.

use super::super::accounts::jid;
use super::super::rooms::{ROOMS, serve};
use super::*;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::erasure::{self, Target};
use xmpp_core::modules::muc;
use xmpp_core::modules::store::Content;

/// Each entry of a test takes a second.
const DAY: u64 = 86_400;
const TYPO: &str = "conferense.example.test";

fn service(domain: &str) -> Target {
    Target::RoomService(domain.to_owned())
}

fn history(days: u32) -> Target {
    Target::Retention(Content::Messages, days)
}

impl Chat {
    fn run(&mut self, command: impl Into<Command<'static>>) {
        self.harness.propose(1, &command.into());
    }

    fn schedule(&mut self, target: &Target, days: u64) {
        self.run(erasure::Command::Schedule(
            target.clone(),
            days * DAY * 1000,
        ));
    }

    /// Lets time pass, and ticks as long as the leader would.
    fn wait(&mut self, days: u64) {
        self.harness.index += days * DAY;
        let is_due = |it: &Harness| it.router.deadline().is_some_and(|at| at <= it.index * 1000);
        while is_due(&self.harness) {
            self.run(Command::Tick);
        }
    }

    fn pending(&self) -> Vec<Target> {
        let all = erasure::schedule(&self.harness.router).iter();
        all.map(|(target, _)| target.clone()).collect()
    }

    fn disabled(&self, user: &str) -> Option<DisabledBy> {
        let account = accounts::account(&self.harness.router, jid(user).as_str());
        account.expect("there").disabled
    }

    /// Ann has notes that are 100 days old, 10 days old, and new.
    fn with_years() -> Self {
        let mut chat = Self::new();
        for (body, days) in [("oldest", 90), ("older", 10), ("newest", 0)] {
            chat.write("ann", ANN, body);
            chat.wait(days);
        }
        chat
    }

    fn stored(&mut self) -> Vec<&'static str> {
        let all = ["oldest", "older", "newest"].into_iter();
        all.filter(|it| self.is_archived(it)).collect()
    }
}

#[test]
fn a_user_keeps_everything_until_the_deadline() {
    let mut chat = Chat::new();
    let cat = Target::User(jid("cat"));
    chat.write("cat", "cat@example.test", "note");
    chat.schedule(&cat, 7);
    assert!(chat.harness.router.session(id(session("cat"))).is_none());
    chat.write("ann", "cat@example.test", "meanwhile");
    chat.wait(6);
    let waiting = chat
        .harness
        .router
        .user("cat")
        .expect("kept")
        .offline_messages();
    assert_eq!(chat.disabled("cat"), Some(DisabledBy::Erasure));
    assert!(chat.is_stored("note") && waiting > 0);

    chat.run(erasure::Command::Cancel(cat.clone()));
    chat.wait(30);
    assert!(chat.disabled("cat").is_none() && chat.is_stored("note"));

    chat.schedule(&cat, 7);
    chat.wait(7);
    assert!(chat.harness.router.user("cat").is_none() && !chat.is_stored("note"));
    assert_eq!(chat.harness.router.deadline(), None);
}

#[test]
fn a_temporary_room_keeps_its_archive_until_the_deadline_of_its_last_occupant() {
    let mut chat = Chat::new();
    chat.harness.has_empty_rooms = true;
    chat.chat("ann", "minutes");
    chat.leave("bob");
    chat.schedule(&Target::User(jid("ann")), 7);
    chat.wait(6);
    assert!(chat.room().occupants.is_empty() && !chat.room().traits.pinned);
    assert!(chat.is_stored("minutes"));
    chat.wait(2);
    assert!(chat.harness.router.room("hall").is_none() && !chat.is_stored("minutes"));
}

#[test]
fn a_temporary_room_outlasts_its_other_occupants_while_an_erasure_is_pending() {
    for is_cancelled in [true, false] {
        let mut chat = Chat::new();
        chat.harness.has_empty_rooms = true;
        let bob = Target::User(jid("bob"));
        chat.chat("ann", "minutes");
        chat.schedule(&bob, 7);
        let router = restored(&snapshot(&chat.harness.router)).expect("whole");
        assert_eq!(
            erasure::schedule(&router),
            erasure::schedule(&chat.harness.router)
        );
        chat.leave("ann");
        chat.wait(6);
        assert!(chat.is_stored("minutes"));
        if is_cancelled {
            chat.run(erasure::Command::Cancel(bob));
        }
        chat.wait(2);
        assert_eq!(chat.is_stored("minutes"), is_cancelled);
        assert_eq!(
            *erasure::schedule(&chat.harness.router),
            erasure::Schedule::default()
        );
    }
}

#[test]
fn a_cancelled_default_room_service_keeps_its_rooms_beside_the_next_default() {
    let mut chat = Chat::new();
    chat.configure("ann", &[("persistentroom", "1")]);
    chat.schedule(&service(ROOMS), 7);
    assert!(erasure::was_default_service(&chat.harness.router, ROOMS));
    chat.run(erasure::Command::Cancel(service(ROOMS)));
    chat.run(serve(TYPO));
    assert!(!erasure::was_default_service(&chat.harness.router, ROOMS));
    assert_eq!(chat.harness.router.rooms_after("").count(), 1);
}

#[test]
fn repeating_a_request_never_brings_the_deadline_nearer() {
    let mut chat = Chat::new();
    let cat = Target::User(jid("cat"));
    for (grace, wait) in [(7, 3), (1, 3), (10, 3)] {
        chat.schedule(&cat, grace);
        chat.wait(wait);
        assert!(chat.harness.router.user("cat").is_some(), "{grace}");
    }
    chat.schedule(&cat, 10);
    chat.wait(1);
    assert!(chat.harness.router.user("cat").is_none());
}

#[test]
fn cancelling_does_not_enable_a_user_whom_an_administrator_has_disabled() {
    for disables_first in [true, false] {
        let mut chat = Chat::new();
        let cat = Target::User(jid("cat"));
        let mut steps: [Command<'_>; 2] = [
            accounts::Command::Disable(jid("cat"), DisabledBy::Administrator).into(),
            erasure::Command::Schedule(cat.clone(), DAY * 1000).into(),
        ];
        steps.rotate_left(usize::from(disables_first));
        steps.into_iter().for_each(|it| chat.run(it));
        chat.run(erasure::Command::Cancel(cat));
        assert_eq!(chat.disabled("cat"), Some(DisabledBy::Administrator));
    }
}

#[test]
fn an_explicit_command_ends_the_pending_erasure_of_its_target() {
    let put = muc::Command::PutService(
        muc::RoomService::new(ROOMS, 1, &[], &[]).into(),
        muc::ServicePolicy::default(),
    );
    let cat = Target::User(jid("cat"));
    let cases: [(Target, Command<'_>); 5] = [
        (cat.clone(), accounts::Command::Enable(jid("cat")).into()),
        (cat, Command::RemoveUser { name: "cat" }),
        (service(ROOMS), serve(ROOMS)),
        (service(ROOMS), put.into()),
        (
            service(ROOMS),
            muc::Command::RemoveService(ROOMS.to_owned()).into(),
        ),
    ];
    for (target, command) in cases {
        let mut chat = Chat::new();
        chat.configure("ann", &[("persistentroom", "1")]);
        chat.schedule(&target, 7);
        assert_eq!(chat.pending(), [target]);
        chat.harness.propose(1, &command);
        assert_eq!(chat.pending(), [], "{command:?}");
    }
}

#[test]
fn rooms_come_back_with_members_and_history_after_a_mistyped_domain() {
    for is_persistent in [true, false] {
        let mut chat = Chat::new();
        chat.harness.has_empty_rooms = !is_persistent;
        let persistent = if is_persistent { "1" } else { "0" };
        chat.configure("ann", &[("persistentroom", persistent)]);
        chat.administrate(
            "ann",
            "<item jid='cat@example.test' affiliation='outcast'/>",
        );
        chat.chat("bob", "minutes");
        chat.forget();

        chat.schedule(&service(ROOMS), 7);
        chat.run(serve(TYPO));
        let told = chat.take("bob");
        assert!(String::from_utf8_lossy(&told[0].bytes).contains("code='332'"));
        chat.enter("bob");
        assert!(chat.heard("bob")[0].contains("service-unavailable"));
        assert!(
            chat.query("bob", ROOM, &[], "")
                .text
                .contains("service-unavailable")
        );
        let items = format!("<query xmlns='{}'/>", ns::DISCO_ITEMS);
        let items = chat.answer("bob", "get", DOMAIN, &items);
        assert!(items.contains(TYPO) && !items.contains(ROOMS), "{items}");

        chat.wait(6);
        chat.schedule(&service(TYPO), 7);
        chat.run(serve(ROOMS));
        chat.wait(30);
        let services: Vec<_> = chat.harness.router.room_services().collect();
        assert!(services.len() == 1 && chat.harness.router.room("hall").is_some());
        assert_eq!(chat.query("bob", ROOM, &[], "").bodies, ["minutes"]);
        assert!(chat.query("cat", ROOM, &[], "").text.contains("forbidden"));
    }
}

#[test]
fn rooms_are_erased_with_their_archives_at_the_deadline_or_on_request() {
    for is_asked in [true, false] {
        let mut chat = Chat::new();
        chat.configure("ann", &[("persistentroom", "1")]);
        chat.chat("bob", "minutes");
        chat.schedule(&service(ROOMS), 7);
        match is_asked {
            true => chat.run(erasure::Command::Erase(service(ROOMS))),
            false => chat.wait(7),
        }
        assert!(!chat.is_stored("minutes") && !chat.harness.router.is_domain_taken(ROOMS));
        assert_eq!(chat.pending(), []);
    }
}

#[test]
fn what_is_not_pending_is_not_erased_on_request() {
    let mut chat = Chat::with_years();
    for target in [Target::User(jid("ann")), service(ROOMS), history(1)] {
        chat.run(erasure::Command::Erase(target));
    }
    assert_eq!(chat.all("ann").bodies.len(), 3);
    assert!(chat.harness.router.room("hall").is_some());
}

#[test]
fn a_shorter_retention_hides_history_and_a_later_setting_decides_its_fate() {
    let all = ["oldest", "older", "newest"];
    // The retention that is set afterwards; then how many of the notes can be read, are stored, and
    // are stored after the deadline.
    for (days, read, stored, left) in [
        (None, 3, 3, 3),
        (Some(3650), 3, 3, 3),
        (Some(50), 2, 3, 2),
        (Some(9), 1, 3, 1),
        (Some(8), 1, 1, 1),
    ] {
        let mut chat = Chat::with_years();
        chat.schedule(&history(9), 7);
        assert_eq!(chat.all("ann").bodies, ["newest"]);
        chat.set(true, days);
        assert_eq!(chat.all("ann").bodies, all[3 - read..], "{days:?}");
        chat.wait(6);
        assert_eq!(chat.stored(), all[3 - stored..], "{days:?}");
        chat.wait(1);
        assert_eq!(chat.stored(), all[3 - left..], "{days:?}");
        assert_eq!(
            (archive::settings(&chat.harness.router).days, chat.pending()),
            (days, vec![])
        );
    }
}

#[test]
fn each_shortening_has_its_own_grace_period_and_none_is_overtaken() {
    let mut chat = Chat::with_years();
    chat.schedule(&history(50), 4);
    chat.schedule(&history(9), 1);
    chat.wait(3);
    assert_eq!(chat.stored().len(), 3);

    let mut chat = Chat::with_years();
    chat.schedule(&history(50), 4);
    chat.wait(3);
    chat.schedule(&history(9), 4);
    chat.wait(2);
    assert_eq!(chat.stored(), ["older", "newest"]);
    assert_eq!(chat.all("ann").bodies, ["newest"]);
    chat.run(erasure::Command::Cancel(history(9)));
    assert_eq!(chat.all("ann").bodies, ["older", "newest"]);
    chat.schedule(&history(60), 4);
    assert_eq!(chat.pending(), []);
}

#[test]
fn a_newcomer_is_not_sent_the_hidden_history_of_a_room() {
    let mut chat = Chat::new();
    chat.chat("bob", "minutes");
    chat.wait(5);
    chat.schedule(&history(3), 7);
    for (user, is_sent) in [("cat", false), ("dan", true)] {
        chat.enter(user);
        chat.0.harness.serve_store(&mut chat.1);
        assert_eq!(chat.heard(user).concat().contains("minutes"), is_sent);
        chat.run(erasure::Command::Cancel(history(3)));
    }
}

#[test]
fn a_restored_or_recovered_cluster_begins_each_grace_period_anew() {
    for is_restored in [true, false] {
        let mut chat = Chat::new();
        chat.schedule(&Target::User(jid("cat")), 7);
        let index = chat.harness.index + 30 * DAY;
        let mut router = restored(&snapshot(&chat.harness.router)).expect("whole");
        match is_restored {
            true => router.restore("next", index, index * 1000),
            false => router.recover(1, true, [1, 2], index, index * 1000),
        }
        chat.harness
            .continue_with(restored(&snapshot(&router)).expect("whole"), index);
        chat.wait(0);
        chat.wait(6);
        assert!(chat.harness.router.user("cat").is_some());
        chat.wait(1);
        assert!(chat.harness.router.user("cat").is_none());
    }
}
