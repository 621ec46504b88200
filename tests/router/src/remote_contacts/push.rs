//! Push through an app server at another domain, and sleeping phones.

use super::*;
use xmpp_core::modules::federation::Mode;
use xmpp_core::modules::{push, sleep};
use xmpp_core::router::RouteStep;

const DEN: &str = "den@rooms.other.test";

fn enable(fixture: &mut Fixture, service: &str) -> String {
    fixture
        .harness
        .propose(1, &push::Command::Enable(true).into());
    let request = format!("<enable xmlns='urn:xmpp:push:0' jid='{service}' node='n'/>");
    fixture.answer("ann", "set", ANN, &request)
}

/// Ann's phone has joined a remote room and registered, and then lost its stream.
fn asleep(limits: Limits) -> Fixture {
    let mut fixture = federated_with(limits);
    fixture.presence("ann", &format!("{DEN}/annie"), "");
    assert_eq!(enable(&mut fixture, REMOTE), "");
    let (phone, stream) = (session("ann"), fixture.streams[0]);
    let timeout = Command::DetachTimeout {
        session: id(phone),
        stream,
        seconds: sleep::DEFAULT_DETACH_SECONDS,
    };
    fixture.harness.propose(2, &timeout);
    fixture.harness.detach(2, phone, stream, false);
    assert!(sleep::is_asleep(&fixture.harness.router, id(phone)));
    fixture
}

fn write(fixture: &mut Fixture) {
    fixture.say("bob", "message", &format!("to='{ANN}' {BODY}"));
}

/// The number of notifications after so many seconds.
fn notifications(fixture: &mut Fixture, seconds: u64) -> usize {
    fixture.harness.index += seconds;
    fixture.harness.propose(1, &Command::Tick);
    let all = brief(&routed(fixture));
    all.iter()
        .filter(|it| **it == format!("set {DOMAIN}>{REMOTE}"))
        .count()
}

#[test]
fn an_app_server_must_be_reachable_by_the_policy() {
    let mut fixture = federated();
    let mode = |fixture: &mut Fixture, mode| {
        let change = Change::Mode(DOMAIN.to_owned(), mode);
        fixture.harness.change_federation(vec![change]);
    };
    assert_eq!(enable(&mut fixture, "push@remote.test"), "");
    mode(&mut fixture, Mode::Push);
    assert_eq!(enable(&mut fixture, REMOTE), "");
    assert_eq!(enable(&mut fixture, "push@remote.test"), "not-allowed");
    mode(&mut fixture, Mode::List);
    assert_eq!(enable(&mut fixture, REMOTE), "not-allowed");
    mode(&mut fixture, Mode::Off);
    assert_eq!(enable(&mut fixture, REMOTE), "remote-server-not-found");
}

#[test]
fn only_the_app_server_ends_a_registration_also_in_the_mode_push() {
    for mode in [Mode::Open, Mode::Push] {
        let mut fixture = asleep(Limits::default());
        let change = Change::Mode(DOMAIN.to_owned(), mode);
        fixture.harness.change_federation(vec![change]);
        write(&mut fixture);
        let request = stanza(&routed(&mut fixture).concat()).to_routed();
        let error = format!(
            "type='error' id='{}'><error type='cancel'><item-not-found xmlns='{}'/></error>",
            request.id().expect("an id"),
            ns::STANZA_ERRORS
        );
        for (from, stays) in [("other.test", true), (REMOTE, false)] {
            receive(&mut fixture, "iq", from, DOMAIN, &error);
            assert_eq!(
                testing::has_push(&fixture.harness.router, id(session("ann"))),
                stays
            );
        }
    }
}

#[test]
fn a_dead_link_causes_a_retry_and_never_ends_a_registration() {
    let mut fixture = federated();
    assert_eq!(enable(&mut fixture, REMOTE), "");
    fixture
        .harness
        .detach(2, session("ann"), fixture.streams[0], true);
    for _ in 0..10 {
        fixture.harness.index += 12 * 3600;
        write(&mut fixture);
        fixture.harness.give_up(DOMAIN, REMOTE);
        assert_eq!(notifications(&mut fixture, 5), 1);
    }
}

#[test]
fn a_remote_room_wakes_only_the_addressed_device_and_not_for_own_messages() {
    let mut fixture = asleep(Limits::default());
    let stream = fixture
        .harness
        .propose(2, &rooms::client("ann", 50, "laptop"));
    let (phone, laptop) = (full("ann"), format!("{ANN}/laptop"));
    let join = format!("<presence from='{laptop}' to='{DEN}/annie'/>");
    fixture.harness.send(2, 50, stream, &[&join]);
    let said = "type='groupchat'><body>b</body>";
    let whispered = format!("{BODY}<x xmlns='{}'/>", ns::MUC_USER);
    for (nick, to, rest, expected) in [
        ("eve", &laptop, said, 0),
        ("eve", &laptop, &whispered, 0),
        ("annie", &phone, said, 0),
        ("eve", &phone, said, 1),
        ("eve", &phone, &whispered, 1),
    ] {
        receive(&mut fixture, "message", &format!("{DEN}/{nick}"), to, rest);
        assert_eq!(
            notifications(&mut fixture, 2),
            expected,
            "{nick} {to} {rest}"
        );
    }
}

#[test]
fn only_a_joined_remote_room_can_fill_the_queue_of_a_sleeping_phone() {
    for (room, survives) in [("fake@rooms.other.test", true), (DEN, false)] {
        let mut fixture = asleep(Limits {
            queue_stanzas: 100,
            ..Limits::default()
        });
        for _ in 0..45 {
            let said = "type='groupchat'><body>b</body>";
            receive(
                &mut fixture,
                "message",
                &format!("{room}/eve"),
                &full("ann"),
                said,
            );
        }
        fixture.harness.propose(1, &Command::Tick);
        let phone = fixture.harness.router.session(id(session("ann")));
        assert_eq!(phone.is_some(), survives, "{room}");
    }
}

#[test]
fn a_device_has_one_queued_notification_for_messages_and_a_call_goes_first() {
    let mut fixture = asleep(Limits::default());
    for _ in 0..5 {
        write(&mut fixture);
        fixture.harness.propose(1, &Command::Tick);
    }
    let call = "<propose xmlns='urn:xmpp:jingle-message:0' id='c'/>";
    fixture.say("bob", "message", &format!("to='{ANN}' type='chat'>{call}"));

    let route = SessionId::of_route(DOMAIN, REMOTE);
    let stream = fixture.harness.claim_route(1, route);
    for step in [
        RouteStep::Established { stream },
        RouteStep::Turns { stream, written: 0 },
    ] {
        fixture.harness.step_route(1, route, step);
    }
    let queued = fixture.harness.routed(DOMAIN, REMOTE);
    let are_calls = Vec::from_iter(queued.iter().map(|it| it.contains("-call'")));
    assert_eq!(are_calls, [true, false]);

    // The later messages were not forgotten.
    let upto = u64::MAX;
    fixture.harness.propose(
        1,
        &Command::Acknowledge {
            session: route,
            stream,
            upto,
        },
    );
    fixture.harness.index += 5;
    fixture.harness.propose(1, &Command::Tick);
    assert_eq!(fixture.harness.routed(DOMAIN, REMOTE).len(), 1);
}

#[test]
fn a_sleeping_phone_is_woken_if_a_room_has_lost_it_even_after_a_notification() {
    for (code, expected) in [(333, 1), (332, 1), (307, 0)] {
        let mut fixture = asleep(Limits::default());
        write(&mut fixture);
        assert_eq!(notifications(&mut fixture, 0), 1);

        let codes = format!("<status code='110'/><status code='{code}'/>");
        let rest = format!("type='unavailable'><x xmlns='{}'>{codes}</x>", ns::MUC_USER);
        receive(
            &mut fixture,
            "presence",
            &format!("{DEN}/annie"),
            &full("ann"),
            &rest,
        );
        assert_eq!(notifications(&mut fixture, 20), expected, "{code}");
    }
}
