//! Sleeping phones.

mod crowd;

use super::rooms::{Fixture, ROOM, client, full, session};
use super::*;
use xmpp_core::modules::sleep::{self, DEFAULT_DETACH_SECONDS};
use xmpp_core::modules::{archive, push};
use xmpp_rules::limits::DEFAULT_SLEEP_TIMEOUT;

const BOB: &str = "bob@example.test";
const APP_SERVER: u128 = 99;
const ENABLE: &str = "<enable xmlns='urn:xmpp:push:0' jid='a.example.test' node='n'/>";
const DAYS: u64 = DEFAULT_SLEEP_TIMEOUT as u64;
/// A message for which `push` sends no notification.
const RECEIPT: &str = "<received xmlns='urn:xmpp:receipts' id='r'/>";

/// Bob has registered for push, and is in a room with Ann.
struct Phone(Fixture);

impl Phone {
    fn new() -> Self {
        Self::at(Level::NEWEST)
    }

    fn at(level: Level) -> Self {
        let mut fixture = Fixture::with_room_at(level, &["ann", "bob"]);
        let enable = push::Command::Enable(true).into();
        fixture.harness.propose(1, &enable);
        assert_eq!(fixture.answer("bob", "set", BOB, ENABLE), "");
        fixture.harness.twins = None;
        Self(fixture)
    }

    fn asleep() -> Self {
        let mut phone = Self::new();
        phone.detach(DEFAULT_DETACH_SECONDS);
        phone
    }

    fn detach(&mut self, seconds: u32) {
        let stream = self.0.streams[1];
        let timeout = Command::DetachTimeout {
            session: id(session("bob")),
            stream,
            seconds,
        };
        self.0.harness.propose(2, &timeout);
        self.0.harness.detach(2, session("bob"), stream, false);
    }

    /// Lets time pass, and continues with the state of a snapshot.
    fn wait(&mut self, seconds: u64) {
        let harness = &mut self.0.harness;
        harness.router = restored(&snapshot(&harness.router)).expect("whole");
        harness.index += seconds;
        harness.propose(1, &Command::Tick);
    }

    /// Resumes the session with this many stanzas more than were confirmed.
    fn resume(&mut self, more: u32) -> Option<Refusal> {
        let found = self.0.harness.router.session(id(session("bob")));
        let resume = Command::Resume {
            session: id(session("bob")),
            name: BOB,
            generation: 1,
            h: found.map_or(0, |it| it.queue.confirmed() as u32) + more,
        };
        self.0.streams[1] = self.0.harness.propose(2, &resume);
        self.0.harness.refusals().pop().map(|(_, refusal)| refusal)
    }

    fn is_asleep(&self) -> bool {
        sleep::is_asleep(&self.0.harness.router, id(session("bob")))
    }

    fn notifications(&self) -> usize {
        self.0.harness.queue(APP_SERVER).len()
    }

    fn limit_queues(&mut self, stanzas: u32) {
        let change = LimitChange {
            queue_stanzas: Some(stanzas),
            ..LimitChange::default()
        };
        let command = Command::SetLimits(Box::new(change));
        self.0.harness.propose(1, &command);
    }
}

/// Gives the module state of both kinds, for Ann.
pub(super) fn use_sleep(harness: &mut Harness) {
    harness.propose(1, &sleep::Command::SetTimeout(Some(900)).into());
    let stream = harness.propose(2, &client("ann", 77, "old"));
    let enable = Command::Enable {
        session: id(77),
        stream,
        written: 0,
    };
    harness.propose(2, &enable);
    harness.detach(2, 77, stream, false);
    harness.expire(77, 1);
}

#[test]
fn a_phone_is_woken_when_a_remote_room_has_lost_it() {
    const NICK: &str = "den@remote.test/bob";
    let (mut phone, to) = (Phone::new(), full("bob"));
    phone.0.harness.federate();
    phone
        .0
        .presence("bob", NICK, &format!("<x xmlns='{}'/>", ns::MUC));
    let own = format!("<x xmlns='{}'><status code='110'/></x>", ns::MUC_USER);
    phone.0.harness.receive(&[&format!(
        "<presence from='{NICK}' to='{to}'>{own}</presence>"
    )]);
    phone.detach(DEFAULT_DETACH_SECONDS);

    phone.wait(60);
    phone.0.harness.receive_on(1, (DOMAIN, "remote.test"), &[]);
    phone.wait(1);
    assert_eq!(phone.notifications(), 0);

    let error = format!(
        "<error type='cancel'><not-acceptable xmlns='{}'/></error>",
        ns::STANZA_ERRORS
    );
    let answer =
        format!("<iq from='{NICK}' to='{to}' type='error' id='server-self-ping'>{error}</iq>");
    phone.0.harness.receive(&[&answer]);
    assert_eq!((phone.is_asleep(), phone.notifications()), (true, 1));
}

#[test]
fn waiting_does_not_empty_the_queue_of_a_sleeping_phone() {
    use xmpp_core::modules::sending::Verdict;

    let mut phone = Phone::new();
    phone.0.say("bob", "presence", ">");
    phone.detach(DEFAULT_DETACH_SECONDS);
    phone.wait(3600);
    phone.limit_queues(16);
    assert!(phone.is_asleep());

    let ann = sending::author("ann");
    let send = |_| match phone.0.post_with(&ann, BOB, ("tea", ""), None) {
        Verdict::Bounced(bounce) => bounce.limit(),
        _ => None,
    };
    assert_eq!((0..40).find_map(send), Some(ExceededLimit::OfflineQueue));
}

#[test]
fn a_phone_stays_in_its_room_for_days_and_is_woken_before_its_session_ends() {
    let mut phone = Phone::asleep();
    let h = phone.0.harness.session(session("bob")).handled();
    phone.wait(DAYS - 310);
    assert_eq!((phone.is_asleep(), phone.notifications()), (true, 0));
    phone.wait(10);
    assert_eq!((phone.is_asleep(), phone.notifications()), (true, 1));
    phone.wait(290);
    assert_eq!(phone.0.room().occupants.len(), 2);
    phone.wait(10);
    assert_eq!(phone.0.room().occupants.len(), 1);
    assert!(h > 0);
    assert_eq!(phone.resume(0), Some(Refusal::Expired { h }));
    let sleep = testing::module_summary(&phone.0.harness.router, "sleep");
    assert_eq!(sleep.deadline, None);
}

#[test]
fn an_outage_ends_no_session_before_its_phone_was_woken() {
    let mut phone = Phone::asleep();
    phone.wait(2 * DAYS);
    assert_eq!((phone.notifications(), phone.resume(0)), (1, None));
    assert!(!phone.is_asleep());
    phone.wait(2 * DAYS);
    assert_eq!(phone.0.room().occupants.len(), 2);
}

#[test]
fn a_phone_whose_node_fails_sleeps_too() {
    let mut phone = Phone::asleep();
    assert_eq!(phone.resume(0), None);
    let down = Command::NodeDown { node: 2, run: 1 };
    phone.0.harness.propose(1, &down);
    assert!(phone.is_asleep());
}

#[test]
fn a_phone_that_is_detached_when_the_level_rises_sleeps_too() {
    let mut phone = Phone::at(Level(5));
    phone.detach(DEFAULT_DETACH_SECONDS);
    assert!(!phone.is_asleep());
    let raise = Command::Raise { to: Level(6) };
    phone.0.harness.propose(1, &raise);
    assert!(phone.is_asleep());
}

#[test]
fn a_configured_resumption_timeout_holds_unless_the_push_timeout_is_set() {
    for (level, timeout, seconds, sleeps) in [
        (Level(6), None, DEFAULT_DETACH_SECONDS, true),
        (Level(5), None, DEFAULT_DETACH_SECONDS, false),
        (Level(6), None, 600, false),
        (Level(6), Some(900), 30, true),
        (Level(6), Some(900), 0, false),
        (Level(6), Some(0), DEFAULT_DETACH_SECONDS, false),
    ] {
        let mut phone = Phone::at(Level(9));
        let set = sleep::Command::SetTimeout(timeout).into();
        phone.0.harness.propose(1, &set);
        testing::set_level(&mut phone.0.harness.router, level);
        phone.detach(seconds);
        assert_eq!(phone.is_asleep(), sleeps, "{level} {timeout:?} {seconds}");
        if timeout == Some(900) && sleeps {
            [600, 300].into_iter().for_each(|it| phone.wait(it));
            assert!(!phone.is_asleep());
        }
    }
}

#[test]
fn a_phone_is_woken_before_its_queue_fills_and_no_sender_gets_an_error() {
    let mut phone = Phone::asleep();
    phone.limit_queues(50);
    let harness = &mut phone.0.harness;
    harness.start_store();
    let settings = archive::Settings {
        is_on: true,
        ..archive::Settings::default()
    };
    harness.propose(1, &archive::Command::Set(settings).into());
    for to in [full("bob"), format!("{ROOM}/bob")] {
        let rest = format!("to='{to}' type='chat' id='m'>{RECEIPT}");
        phone.0.say("ann", "message", &rest);
    }
    let talk = |phone: &mut Phone, messages| {
        for _ in 0..messages {
            let rest = format!("to='{ROOM}' type='groupchat'>{RECEIPT}");
            phone.0.say("ann", "message", &rest);
            assert_eq!(phone.0.heard("ann"), ["ann: "]);
        }
        phone.0.harness.router.deadline()
    };
    assert_ne!(talk(&mut phone, 8), Some(0));
    assert_eq!(talk(&mut phone, 1), Some(0));
    phone.wait(0);
    talk(&mut phone, 9);
    phone.wait(0);
    assert_eq!((phone.is_asleep(), phone.notifications()), (true, 1));

    // The leader's tick may be late.
    talk(&mut phone, 100);
    assert_eq!(phone.0.harness.session(session("bob")).queue.len(), 2);
    assert!(matches!(phone.resume(0), Some(Refusal::Expired { .. })));
    phone.wait(0);
    assert_eq!(phone.0.heard("ann").len(), 1, "only the departure");
    let router = &phone.0.harness.router;
    assert_eq!(router.user("bob").expect("there").offline_messages(), 1);
    assert_eq!(router.ledger().expired + router.ledger().bounced, 0);
    assert_eq!(phone.notifications(), 1);
}

#[test]
fn a_stranger_cannot_end_the_session_of_a_sleeper() {
    for (sender, to, stays) in [
        ("cat", "r", true),
        ("cat", "desk", true),
        ("dan", "r", false),
    ] {
        let mut phone = Phone::new();
        let contact = format!("<query xmlns='jabber:iq:roster'><item jid='dan@{DOMAIN}'/></query>");
        let carbons = format!("<enable xmlns='{}'/>", ns::CARBONS);
        for request in [contact, carbons] {
            phone.0.ask("bob", "set", BOB, &request);
        }
        phone
            .0
            .say("cat", "presence", &format!("to='{BOB}' type='subscribe'>"));
        phone.0.harness.propose(2, &client("bob", 50, "desk"));
        phone.0.forget();
        phone.detach(DEFAULT_DETACH_SECONDS);
        phone.limit_queues(100);
        for _ in 0..45 {
            let rest = format!("to='{BOB}/{to}' type='chat'>{RECEIPT}");
            phone.0.say(sender, "message", &rest);
        }
        phone.wait(0);
        assert_eq!(phone.is_asleep(), stays, "{sender} {to}");
        assert_eq!(phone.notifications(), 1, "it is woken");
        if stays {
            assert_eq!(phone.0.harness.session(session("bob")).queue.len(), 10);
        }
    }
}

#[test]
fn a_stranger_cannot_lock_other_strangers_out() {
    let mut phone = Phone::asleep();
    phone.limit_queues(200);
    for (sender, queued) in [("cat", 20), ("dan", 22), ("cat", 22), ("ann", 24)] {
        for _ in 0..25 {
            let rest = format!("to='{BOB}/r' type='chat'>{RECEIPT}");
            phone.0.say(sender, "message", &rest);
        }
        assert_eq!(phone.0.harness.session(session("bob")).queue.len(), queued);
    }
    assert!(phone.is_asleep());
}

#[test]
fn a_phone_is_still_notified_after_its_session_has_ended() {
    let mut phone = Phone::asleep();
    [DAYS, 300].into_iter().for_each(|it| phone.wait(it));
    assert!(phone.0.harness.router.session(id(session("bob"))).is_none());
    let harness = &mut phone.0.harness;
    harness.acknowledge(1, 99, phone.0.bridge, harness.session(99).queue.end());
    let rest = format!("to='{BOB}' type='chat'><body>tea</body>");
    phone.0.say("ann", "message", &rest);
    assert_eq!(phone.notifications(), 1);
}

#[test]
fn no_chat_states_are_queued_for_a_sleeper() {
    for (seconds, expected) in [(DEFAULT_DETACH_SECONDS, 3), (30, 6)] {
        let mut phone = Phone::new();
        let carbons = format!("<enable xmlns='{}'/>", ns::CARBONS);
        phone.0.ask("bob", "set", BOB, &carbons);
        phone.0.harness.propose(2, &client("bob", 50, "desk"));
        phone.detach(seconds);
        let queued = |phone: &Phone| phone.0.harness.session(session("bob")).queue.len();
        let before = queued(&phone);
        let state = format!("<active xmlns='{}'/>", ns::CHAT_STATES);
        for body in ["", "<body>tea</body>"] {
            let rest = format!("to='{ROOM}' type='groupchat'>{state}{body}");
            phone.0.say("ann", "message", &rest);
            for resource in ["r", "desk"] {
                let rest = format!("to='{BOB}/{resource}' type='chat'>{state}{body}");
                phone.0.say("ann", "message", &rest);
            }
        }
        assert_eq!(queued(&phone) - before, expected);
    }
}

#[test]
fn requests_to_a_sleeper_are_answered_after_a_minute_and_its_count_stays_right() {
    for has_read_first in [false, true] {
        let mut phone = Phone::new();
        let ask = |phone: &mut Phone| phone.0.ask("cat", "get", &full("bob"), "<q xmlns='q'/>");
        let written = ask(&mut phone);
        phone.detach(DEFAULT_DETACH_SECONDS);
        phone.wait(30);
        let queued = ask(&mut phone);
        phone.0.chat("ann", "hello");
        let errors = |phone: &Phone| phone.0.harness.waiting(session("cat"));
        let expected = [written, queued].map(|id| format!("{id}!recipient-unavailable"));
        assert_eq!(errors(&phone), [""; 0]);
        phone.wait(30);
        assert_eq!(errors(&phone), expected[..1]);
        phone.wait(30);
        assert_eq!(errors(&phone), expected);
        assert_eq!(phone.resume(has_read_first.into()), None);
        let left = phone.0.harness.waiting(session("bob"));
        assert_eq!(left, ["expired", "hello"][usize::from(has_read_first)..]);
    }
}

#[test]
fn a_session_stops_sleeping_when_its_phone_registers_under_another_resource() {
    let mut phone = Phone::asleep();
    let harness = &mut phone.0.harness;
    let stream = harness.propose(2, &client("bob", 50, "new"));
    assert!(sleep::is_asleep(&harness.router, id(session("bob"))));
    let enable = format!("<iq from='{BOB}/new' to='{BOB}' type='set' id='e'>{ENABLE}</iq>");
    harness.send(2, 50, stream, &[&enable]);
    assert!(!phone.is_asleep());
    phone.0.harness.expire(session("bob"), 1);
    assert_eq!(phone.0.harness.router.deadline(), None);
}

#[test]
fn at_the_limit_of_resources_a_sleeper_is_replaced_last() {
    let mut phone = Phone::asleep();
    let harness = &mut phone.0.harness;
    for number in 50..53 {
        let bind = Command::BindResource {
            session: id(number),
            username: "bob",
            generation: 1,
            resource: "",
            on_conflict: OnConflict::Replace,
            max: 2,
        };
        let stream = harness.propose(2, &bind);
        let enable = Command::Enable {
            session: id(number),
            stream,
            written: 0,
        };
        harness.propose(2, &enable);
        harness.detach(2, number, stream, false);
    }
    assert!(phone.is_asleep());
}
