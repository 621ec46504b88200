//! What wrong clocks do to archives and grace periods. Times are hours since 1970.

use super::super::accounts::jid;
use super::*;
use xmpp_core::modules::erasure::{self, Target};

/// 1971-02-05.
const NOW: u64 = 400 * 24;
const AHEAD: u64 = 2 * NOW;
const BEHIND: u64 = 24;

impl Chat {
    /// Messages are kept for two days, and Ann has written one.
    fn with_retention() -> Self {
        let mut chat = Self::new();
        chat.harness.set_clocks(NOW, true);
        chat.set(true, Some(2));
        chat.note("first");
        chat
    }

    /// Ann writes to herself and to the room.
    fn note(&mut self, body: &str) {
        self.write("ann", &full("ann"), body);
        self.chat("ann", body);
    }

    /// What both archives have. The history of the room has no more.
    fn notes(&mut self, fields: &[(&str, &str)]) -> Vec<String> {
        let own = self.query("ann", ANN, fields, "").bodies;
        assert_eq!(self.query("ann", ROOM, fields, "").bodies, own);
        assert!(!fields.is_empty() || testing::history_len(self.room()) <= own.len());
        own
    }

    fn schedule_cat(&mut self) {
        let schedule = erasure::Command::Schedule(Target::User(jid("cat")), 48 * 3_600_000);
        self.harness.propose(1, &schedule.into());
    }

    /// The number of notes, and whether Cat exists.
    fn left(&mut self) -> (usize, bool) {
        (
            self.notes(&[]).len(),
            self.harness.router.user("cat").is_some(),
        )
    }
}

#[test]
fn the_stamp_of_an_entry_erases_nothing() {
    let mut chat = Chat::with_retention();
    chat.schedule_cat();

    chat.harness.stopped = Some(AHEAD * 3_600_000);
    chat.harness.propose(1, &Command::Tick);
    chat.set(true, Some(2));
    assert_eq!(chat.left(), (1, true));
}

#[test]
fn nothing_is_erased_until_a_majority_of_clocks_agrees() {
    let mut chat = Chat::with_retention();
    chat.schedule_cat();

    for time in [AHEAD, NOW + 20, NOW + 40, NOW + 60] {
        chat.harness.set_clocks(time, false);
        assert_eq!(chat.left(), (1, true));
    }

    chat.harness.set_clocks(NOW + 60, true);
    assert_eq!(chat.left(), (0, false));
}

#[test]
fn a_jump_suspends_erasure_for_a_day_and_an_idle_cluster_has_none() {
    for (time, hours) in [(AHEAD, 23), (NOW, 47)] {
        let mut chat = Chat::with_retention();
        chat.schedule_cat();

        chat.harness.set_clocks(time, true);
        chat.harness.run_hours(hours);
        assert_eq!(chat.left(), (1, true));

        chat.harness.run_hours(2);
        assert_eq!(chat.left(), (0, false));
    }
}

#[test]
fn a_backup_that_is_restored_under_a_wrong_clock_keeps_its_messages() {
    let mut chat = Chat::with_retention();
    let index = chat.harness.index + 1000;
    let mut router = chat.harness.router.clone();
    router.restore("new", index, AHEAD * 3_600_000);
    chat.harness.continue_with(router, index);

    chat.harness.set_clocks(AHEAD, true);
    assert!(chat.is_archived("first"));

    chat.harness.run_hours(24);
    assert!(!chat.is_archived("first"));
}

/// XEP-0313, 4.2 and 4.3.
#[test]
fn messages_after_a_future_one_have_the_right_time_and_follow_it() {
    for level in [Level(7), Level::NEWEST] {
        let mut chat = Chat::with_room_at(level);
        testing::set_level(&mut chat.harness.router, level);
        chat.harness.twins = None;
        chat.harness.stopped = Some(AHEAD * 3_600_000);
        chat.set(true, Some(2));
        chat.note("future");
        let ids = [ANN, ROOM].map(|it| chat.query("ann", it, &[], "").ids.remove(0));

        testing::set_level(&mut chat.harness.router, Level::NEWEST);
        chat.harness.set_clocks(NOW, true);
        chat.note("second");
        chat.harness.run_hours(24);
        chat.note("third");

        for (archive, id) in [ANN, ROOM].into_iter().zip(ids) {
            let found = chat.query("ann", archive, &[("after-id", &id)], "");
            assert_eq!(found.bodies, ["second", "third"]);
            assert!(found.text.contains("stamp='1971-02-05T00:00:00.000Z'"));
        }
        let noon = "1971-02-05T12:00:00Z";
        assert_eq!(chat.notes(&[("end", noon)]), ["second"]);
        assert_eq!(chat.notes(&[("start", noon)]), ["future", "third"]);

        chat.harness.run_hours(23);
        assert_eq!(chat.notes(&[]), ["future", "second", "third"]);
        chat.harness.run_hours(2);
        assert_eq!(chat.notes(&[]), ["third"]);
    }
}

#[test]
fn what_begins_under_a_clock_that_is_behind_gets_its_whole_time() {
    let mut chat = Chat::with_retention();
    chat.harness.set_clocks(BEHIND, true);
    chat.schedule_cat();
    chat.harness.run_hours(10);
    chat.note("past");

    chat.harness.set_clocks(NOW + 10, true);
    chat.harness.run_hours(37);
    assert_eq!(chat.left(), (2, true));

    chat.harness.run_hours(11);
    assert_eq!(chat.notes(&[]), ["past"]);
    chat.harness.run_hours(2);
    assert_eq!(chat.left(), (0, false));
}

#[test]
fn messages_keep_their_order_however_often_the_clock_goes_back() {
    let mut chat = Chat::new();
    let bodies = Vec::from_iter((0..70).map(|it| it.to_string()));
    for (step, body) in (0..).zip(&bodies) {
        chat.harness.set_clocks(NOW - 48 * step, true);
        chat.write("ann", &full("ann"), body);
        chat.forget();
    }

    let last = chat.query("ann", ANN, &[], "<max>20</max><before/>");
    assert_eq!(last.bodies, bodies[50..]);
}

#[test]
fn the_daily_quota_is_renewed_after_a_day_in_the_future() {
    let mut chat = Chat::new();
    let settings = Settings {
        is_on: true,
        days: None,
        daily_bytes: Some(3000),
    };
    chat.harness
        .propose(1, &archive::Command::Set(settings).into());

    for time in [AHEAD, NOW, NOW + 24] {
        chat.harness.set_clocks(time, true);
        chat.write("ann", &full("ann"), &"x".repeat(2000));
    }
    assert_eq!(chat.all("ann").bodies.len(), 2);
}

#[test]
fn a_clock_that_is_behind_before_the_first_agreement_erases_nothing() {
    let mut chat = Chat::new();
    for time in [NOW, BEHIND] {
        chat.harness.set_clocks(time, false);
        chat.note("note");
    }

    chat.set(true, Some(2));
    chat.harness.set_clocks(NOW, true);
    assert_eq!(chat.notes(&[]).len(), 2);
}
