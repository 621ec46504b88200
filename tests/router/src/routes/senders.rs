//! Senders take turns on a link, and none takes the space of another.

use super::*;
use xmpp_core::stanza::RoutedStanza;

/// A user sends messages with these ids. Each takes a turn.
fn burst(fixture: &mut Fixture, user: &str, ids: &[&str]) {
    let (from, body) = (full(user), "b".repeat(4096));
    let message =
        |id| format!("<message from='{from}' to='{BOB}' id='{id}'><body>{body}</body></message>");
    send_all(fixture, user, ids.iter().map(message));
}

fn turns(fixture: &mut Fixture, stream: u64, written: u64) -> String {
    let step = RouteStep::Turns { stream, written };
    fixture.harness.step_route(1, route_id(), step);
    queued(fixture, REMOTE).join(" ")
}

/// The server sends a stanza of its own. Returns whether there was space.
fn emit(fixture: &mut Fixture, kind: Kind, (from, id): (&str, &str), bytes: usize) -> bool {
    let harness = &mut fixture.harness;
    let of_type = if kind == Kind::Iq { "set" } else { "headline" };
    let attributes = [
        ("from", from),
        ("to", REMOTE),
        ("id", id),
        ("type", of_type),
    ];
    let stanza = RoutedStanza::made(kind, &attributes, "b".repeat(bytes).as_str());
    harness.index += 1;
    let mut context = testing::EntryContext::new(harness.index, 0);
    context.send(&mut harness.router, route_id(), stanza)
}

/// Limits under which the budget of routes, the bytes of the queue, or its length run out first.
fn tight() -> [Limits; 3] {
    let mut all = [Limits::default(); 3];
    all[0].state_bytes = 4 << 20;
    all[1].queue_bytes = 256 << 10;
    all[2].queue_stanzas = 200;
    all
}

#[test]
fn senders_alternate_behind_what_was_written_and_each_keeps_its_order() {
    let mut fixture = open();
    burst(&mut fixture, "bob", &["b1", "b2", "b3", "b4", "b5"]);
    assert!(!route(&fixture).0.has_several_senders_after(0));
    burst(&mut fixture, "cat", &["c1", "c2", "c3", "c4"]);
    write(&mut fixture, BOB, "a1");
    write(&mut fixture, BOB, "a2");
    let several = [8, 9].map(|it| route(&fixture).0.has_several_senders_after(it));
    assert_eq!(several, [true, false]);

    let stream = fixture.harness.claim_route(1, route_id());
    let arrived = "b1 b2 b3 b4 b5 c1 c2 c3 c4 a1 a2";
    assert_eq!(turns(&mut fixture, stream + 1, 2), arrived, "not its link");
    assert_eq!(turns(&mut fixture, stream, u64::MAX), arrived);
    let sorted = "b1 b2 c1 a1 a2 c2 b3 c3 b4 c4 b5";
    assert_eq!(turns(&mut fixture, stream, 2), sorted);
    assert_eq!(turns(&mut fixture, stream, 2), sorted);
    let router = &fixture.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);

    let (session, upto) = (route_id(), 4);
    let acknowledge = Command::Acknowledge {
        session,
        stream,
        upto,
    };
    fixture.harness.propose(1, &acknowledge);
    assert_eq!(queued(&fixture, REMOTE).join(" "), sorted[12..]);
}

#[test]
fn stanzas_that_may_have_ended_a_link_keep_their_positions() {
    let mut fixture = open();
    burst(&mut fixture, "bob", &["b1", "b2", "b3", "b4"]);
    write(&mut fixture, BOB, "a1");
    let harness = &mut fixture.harness;
    harness.fail_route(1, route_id(), LinkFailureKind::Rejected, 3);
    let stream = harness.claim_route(1, route_id());
    assert_eq!(turns(&mut fixture, stream, 1), "b1 b2 b3 a1 b4");
}

#[test]
fn the_items_of_a_deferred_reply_stay_together() {
    let mut fixture = open();
    burst(&mut fixture, "bob", &["b1", "b2"]);
    let harness = &mut fixture.harness;
    harness.index += 1;
    let mut context = testing::EntryContext::new(harness.index, 0);
    for (from, lookup) in [("cat@example.test", "7"), ("dan@example.test", "8")] {
        let attributes = [("from", from), ("to", BOB), ("id", lookup)];
        let iq = RoutedStanza::made(Kind::Iq, &attributes, "b".repeat(4096).as_str());
        let bytes = Bytes::from([&iq.bytes[..], lookup.as_bytes()].concat());
        let deferred = RoutedStanza { bytes, ..iq };
        assert!((0..3).all(|_| context.send(&mut harness.router, route_id(), deferred.clone())));
    }
    let stream = fixture.harness.claim_route(1, route_id());
    assert_eq!(turns(&mut fixture, stream, 0), "b1 7 7 7 8 8 8 b2");
}

#[test]
fn the_events_of_one_user_leave_space_for_the_stanzas_of_others() {
    for limits in tight() {
        let mut fixture = open_with(limits);
        write(&mut fixture, BOB, "first");
        for bytes in [4096, 0] {
            while emit(
                &mut fixture,
                Kind::Message,
                ("bob@example.test", "e"),
                bytes,
            ) {}
        }
        assert!(queued(&fixture, REMOTE).len() > 40);
        fixture.say("ann", "presence", &format!("to='{BOB}' type='subscribe'>"));
        let last = fixture.harness.routed(DOMAIN, REMOTE).pop();
        assert!(last.expect("a stanza").contains("type='subscribe'"));
        assert!(emit(
            &mut fixture,
            Kind::Message,
            ("cat@example.test", "e"),
            4096
        ));
        fixture.send("bob", &chat(&full("bob"), BOB, "own"));
        assert_eq!(queued(&fixture, REMOTE).pop().as_deref(), Some("own"));
    }
}

#[test]
fn the_push_notifications_of_one_device_leave_space_for_those_of_others() {
    for limits in tight() {
        let mut fixture = open_with(limits);
        write(&mut fixture, BOB, "first");
        for bytes in [4096, 0] {
            while emit(&mut fixture, Kind::Iq, (DOMAIN, "push-1-9-9"), bytes) {}
        }
        assert!(emit(&mut fixture, Kind::Iq, (DOMAIN, "push-2-9-9"), 4096));
        check(&fixture.harness.router);
    }
}

#[test]
fn twenty_heavy_senders_leave_space_for_a_light_one() {
    let mut fixture = open_with(tight()[0]);
    write(&mut fixture, BOB, "first");
    for number in 0..20 {
        let from = format!("u{number}@{DOMAIN}");
        for bytes in [4096, 0] {
            while emit(&mut fixture, Kind::Message, (&from, "e"), bytes) {}
        }
    }
    write(&mut fixture, BOB, "last");
    assert_eq!(queued(&fixture, REMOTE).pop().as_deref(), Some("last"));
}

#[test]
fn a_sender_that_exceeds_its_share_is_told_so() {
    let mut fixture = open_with(tight()[0]);
    write(&mut fixture, BOB, "first");
    for bytes in [4096, 0] {
        while emit(
            &mut fixture,
            Kind::Message,
            ("bob@example.test", "e"),
            bytes,
        ) {}
    }
    write(&mut fixture, BOB, &"x".repeat(60_000));
    assert!(
        last_text(&fixture, "ann").contains("share of one sender in the queues for other servers")
    );
}
