//! Claims, confirmations and failures.

use super::*;

/// The remote server was reached, and these messages wait for it.
fn known(ids: &[&str]) -> Fixture {
    let mut fixture = open();
    write(&mut fixture, BOB, "first");
    fixture.harness.take_routed(DOMAIN, REMOTE);
    ids.iter().for_each(|id| write(&mut fixture, BOB, id));
    fixture
}

fn fail(fixture: &mut Fixture, cause: LinkFailureKind, written: u64) {
    fixture.harness.fail_route(1, route_id(), cause, written);
}

/// Fails again and again until the route gives up. Returns the seconds that this took.
fn seconds_until_given_up(fixture: &mut Fixture, cause: LinkFailureKind) -> u64 {
    let mut seconds = 0;
    loop {
        fail(fixture, cause, 0);
        if queued(fixture, REMOTE).is_empty() {
            return seconds;
        }
        fixture.harness.wait(30);
        seconds += 30;
    }
}

fn answer(from: &str, kind: &str, id: &str) -> String {
    let error = "<error type='cancel'><service-unavailable xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error>";
    let content = if kind == "error" { error } else { "" };
    format!("<iq from='{from}' to='{DOMAIN}' type='{kind}' id='{id}'>{content}</iq>")
}

#[test]
fn the_first_claim_wins_and_the_route_of_a_dead_node_is_free_again() {
    let mut fixture = known(&["1"]);
    let claim = RouteStep::Claim {
        epoch: route(&fixture).0.epoch,
    };
    let harness = &mut fixture.harness;
    let stream = harness.step_route(3, route_id(), claim.clone());
    harness.step_route(4, route_id(), claim.clone());
    assert!(
        route(&fixture)
            .0
            .is_served_by(fixture.harness.at(3), stream)
    );

    fixture.harness.take_events();
    let down = Command::NodeDown { node: 3, run: 1 };
    fixture.harness.propose(1, &down);
    assert!(fixture.harness.events.contains(&ApplyEvent::RouteWaits));
    let late = Command::Acknowledge {
        session: route_id(),
        stream,
        upto: u64::MAX,
    };
    fixture.harness.propose(3, &late);
    fixture.harness.step_route(4, route_id(), claim);
    assert_eq!(route(&fixture).0.wants_link(), Some(0));
    assert_eq!(queued(&fixture, REMOTE), ["1"]);
}

#[test]
fn the_route_of_a_silent_node_is_free_at_once() {
    let mut fixture = known(&["1"]);
    let epoch = route(&fixture).0.epoch;
    let harness = &mut fixture.harness;
    harness.step_route(3, route_id(), RouteStep::Claim { epoch });

    harness.propose(1, &Command::NodeSilent { node: 3, run: 1 });

    assert_eq!(route(&fixture).0.wants_link(), Some(0));
}

#[test]
fn the_timers_of_the_leader_do_not_end_a_route() {
    let mut fixture = known(&["1"]);
    assert_eq!(fixture.harness.router.detached().count(), 0);
    let (session, epoch) = (route_id(), route(&fixture).0.epoch);
    fixture
        .harness
        .propose(1, &Command::Expire { session, epoch });
    fixture.harness.wait(7 * 86_400);
    assert_eq!(queued(&fixture, REMOTE), ["1"]);
}

#[test]
fn the_node_that_has_failed_claims_last() {
    let mut fixture = known(&["1"]);
    fixture.harness.propose(3, &Command::NodeUp);
    for node in [1, 2, 3, 3, 1] {
        let harness = &mut fixture.harness;
        harness.fail_route(node, route_id(), LinkFailureKind::Connect, 0);
        let mut ranks = [1, 2, 3].map(|it| harness.router.claim_rank(route_id(), it));
        assert_eq!(ranks[node as usize - 1], 2);
        ranks.sort_unstable();
        assert_eq!(ranks, [0, 1, 2]);
    }
}

#[test]
fn only_the_answer_of_the_domain_to_a_current_ping_confirms() {
    let mut fixture = known(&["1", "2", "3"]);
    fixture.harness.claim_route(3, route_id());
    let epoch = route(&fixture).0.epoch;
    fixture.harness.receive(&[
        &answer(BOB, "result", &ping_id(epoch, 2)),
        &answer("other.test", "result", &ping_id(epoch, 2)),
        &answer(REMOTE, "result", &ping_id(epoch - 1, 2)),
        &answer(REMOTE, "result", &ping_id(epoch, 5)),
    ]);
    assert_eq!(queued(&fixture, REMOTE), ["1", "2", "3"]);
    let harness = &mut fixture.harness;
    harness.receive(&[&answer(REMOTE, "result", &ping_id(epoch, 2))]);
    assert_eq!(queued(&fixture, REMOTE), ["2", "3"]);
    let harness = &mut fixture.harness;
    harness.receive(&[&answer(REMOTE, "error", &ping_id(epoch, 3))]);
    assert_eq!(queued(&fixture, REMOTE), ["3"]);
    assert_eq!(route(&fixture).1.sent, 3);
}

#[test]
fn an_answer_for_positions_that_have_moved_confirms_nothing() {
    let mut fixture = known(&[]);
    fixture.ask("ann", "get", REMOTE, PING);
    write(&mut fixture, BOB, "1");
    fixture.harness.wait(60);
    let written_at = route(&fixture).0.epoch + 1;
    fail(&mut fixture, LinkFailureKind::Lost, 1);
    let late = answer(REMOTE, "result", &ping_id(written_at, 2));
    fixture.harness.receive(&[&late]);
    assert_eq!(queued(&fixture, REMOTE), ["1"]);
}

#[test]
fn a_trial_opens_the_route_and_sees_its_answer_also_with_push_only() {
    let mut fixture = open();
    let harness = &mut fixture.harness;
    harness.change_federation(vec![Change::Mode(DOMAIN.to_owned(), Mode::Push)]);
    let (local, remote) = (DOMAIN.to_owned(), REMOTE.to_owned());
    harness.step_route(1, route_id(), RouteStep::Trial { local, remote });
    assert_eq!(harness.router.admits_remote(DOMAIN, REMOTE), Ok(()));
    harness.receive(&[&answer(REMOTE, "result", &trial_ping_id(7))]);
    assert_eq!(route(&fixture).1.trials, [7]);
    assert_eq!(route(&fixture).0.wants_link(), None);
}

#[test]
fn the_back_off_grows_and_a_new_stream_of_the_server_shortens_it() {
    let mut fixture = known(&["1"]);
    let backoff = |fixture: &Fixture| {
        let failure = route(fixture).1.failure.as_ref().expect("a failure");
        (failure.retry_at - failure.at) / 1000
    };
    for expected in [0, 1, 2, 4, 8, 16, 30, 30] {
        fail(&mut fixture, LinkFailureKind::Connect, 0);
        assert_eq!(backoff(&fixture), expected);
    }
    fixture.harness.receive(&[&chat(BOB, &full("ann"), "2")]);
    assert_eq!(backoff(&fixture), 30);
    fixture.harness.receive_on(1, (DOMAIN, REMOTE), &[]);
    assert_eq!(backoff(&fixture), 1);
    fixture.harness.take_routed(DOMAIN, REMOTE);
    assert_eq!(route(&fixture).1.failure, None);
}

#[test]
fn a_route_waits_by_the_cause_and_by_whether_its_server_is_known() {
    let (not_found, timeout) = ("1!remote-server-not-found", "1!remote-server-timeout");
    for (cause, seconds, error) in [
        (LinkFailureKind::Certificate, [0, 0], not_found),
        (LinkFailureKind::Forbidden, [0, 0], not_found),
        (LinkFailureKind::NotFound, [0, 60], not_found),
        (LinkFailureKind::Refused, [30, 600], not_found),
        (LinkFailureKind::Connect, [30, 3600], timeout),
        (LinkFailureKind::Dns, [30, 3600], timeout),
    ] {
        let mut unknown = open();
        write(&mut unknown, BOB, "1");
        for (mut fixture, seconds) in [unknown, known(&["1"])].into_iter().zip(seconds) {
            assert_eq!(
                seconds_until_given_up(&mut fixture, cause),
                seconds,
                "{cause:?}"
            );
            let text = format!("Cannot deliver to {REMOTE}: {}", cause.text());
            assert!(last_text(&fixture, "ann").contains(&text), "{cause:?}");

            let is_lasting = matches!(
                cause,
                LinkFailureKind::Forbidden | LinkFailureKind::NotFound
            );
            let error_type = if is_lasting { "cancel" } else { "wait" };
            let start = format!("<error type='{error_type}'>");
            assert!(last_text(&fixture, "ann").contains(&start), "{cause:?}");
            assert_eq!(returned(&mut fixture), [error]);
        }
    }
}

#[test]
fn neither_an_outage_of_the_cluster_nor_one_odd_answer_ends_the_wait() {
    let mut fixture = known(&["1"]);
    fail(&mut fixture, LinkFailureKind::Connect, 0);
    fixture.harness.wait(7200);
    for cause in [
        LinkFailureKind::Connect,
        LinkFailureKind::NotFound,
        LinkFailureKind::Connect,
    ] {
        fail(&mut fixture, cause, 0);
        fixture.harness.wait(120);
    }
    assert_eq!(queued(&fixture, REMOTE), ["1"]);
}

#[test]
fn iqs_wait_for_a_minute_and_only_the_last_presence_of_a_client_waits() {
    let mut fixture = known(&["m"]);
    let request = fixture.ask("ann", "get", REMOTE, PING);
    for (to, id) in [(BOB, "p1"), ("room@remote.test/ann", "j1"), (BOB, "p2")] {
        fixture.say("ann", "presence", &format!("to='{to}' id='{id}'>"));
    }
    fixture.say("bob", "presence", &format!("to='{BOB}' id='p3'>"));
    fixture.say("ann", "presence", "to='room@remote.test/ann' id='j2'>");
    fail(&mut fixture, LinkFailureKind::Connect, 0);
    assert_eq!(
        queued(&fixture, REMOTE),
        ["m", &request, "j1", "p2", "p3", "j2"]
    );
    fixture.harness.wait(60);
    fail(&mut fixture, LinkFailureKind::Connect, 0);
    assert_eq!(queued(&fixture, REMOTE), ["m", "j1", "p2", "p3", "j2"]);
    assert_eq!(returned(&mut fixture), [request + "!remote-server-timeout"]);
}

#[test]
fn a_stanza_that_is_too_large_is_bounced_and_the_link_goes_on() {
    let mut fixture = known(&["1", "2", "3"]);
    let stream = fixture.harness.claim_route(3, route_id());
    let large = RouteStep::TooLarge {
        stream,
        position: 3,
    };
    for _ in 0..2 {
        fixture.harness.step_route(3, route_id(), large.clone());
    }
    assert_eq!(returned(&mut fixture), ["2!policy-violation"]);
    assert_eq!(queued(&fixture, REMOTE), ["3"]);
    let (session, _) = route(&fixture);
    assert!(session.is_served_by(fixture.harness.at(3), stream));
    assert_eq!(session.queue.confirmed(), 3);
}

#[test]
fn only_the_stanza_that_ends_a_link_twice_is_bounced() {
    let mut fixture = known(&["1", "2", "3"]);
    fail(&mut fixture, LinkFailureKind::Rejected, 3);
    assert_eq!(route(&fixture).1.careful_until, 4);
    let stream = fixture.harness.claim_route(1, route_id());
    let first = Command::Acknowledge {
        session: route_id(),
        stream,
        upto: 2,
    };
    fixture.harness.propose(1, &first);
    let failed = RouteStep::Failed {
        stream,
        cause: LinkFailureKind::Rejected,
        detail: format!("\n{}", "é".repeat(500)),
        written: 3,
    };
    fixture.harness.step_route(1, route_id(), failed);
    assert_eq!(returned(&mut fixture), ["2!policy-violation"]);
    assert_eq!(queued(&fixture, REMOTE), ["3"]);
    let failure = route(&fixture).1.failure.as_ref().expect("a failure");
    assert_eq!(failure.detail, format!(" {}", "é".repeat(99)));
}

#[test]
fn a_stanza_is_written_on_a_bounded_number_of_links() {
    let mut fixture = known(&["3", "4"]);
    for _ in 0..7 {
        fail(&mut fixture, LinkFailureKind::Lost, 1);
        fail(&mut fixture, LinkFailureKind::Connect, 0);
    }
    assert_eq!(returned(&mut fixture), NONE);
    fail(&mut fixture, LinkFailureKind::Lost, 1);
    assert_eq!(returned(&mut fixture), ["3!remote-server-timeout"]);
    assert_eq!(queued(&fixture, REMOTE), ["4"]);
}

#[test]
fn senders_get_an_error_if_three_links_in_a_row_confirm_nothing() {
    let mut fixture = known(&["1", "2"]);
    fail(&mut fixture, LinkFailureKind::Unconfirmed, 2);
    fail(&mut fixture, LinkFailureKind::Connect, 0);
    for _ in 0..3 {
        fixture.harness.wait(30);
        assert_eq!(queued(&fixture, REMOTE), ["1", "2"]);
        fail(&mut fixture, LinkFailureKind::Unconfirmed, 2);
    }
    assert!(last_text(&fixture, "ann").contains("may still have succeeded"));
    assert_eq!(
        returned(&mut fixture),
        ["1!remote-server-timeout", "2!remote-server-timeout"]
    );
    let (_, route) = route(&fixture);
    assert_eq!((route.sent, route.returned), (1, 2));
}

#[test]
fn an_idle_route_stays_for_a_day_if_its_server_was_reached() {
    let mut fixture = known(&[]);
    write(&mut fixture, "eve@dead.test", "1");
    fixture.harness.give_up(DOMAIN, "dead.test");
    let harness = &mut fixture.harness;
    harness.receive(&[&chat("eve@heard.test", &full("ann"), "2")]);
    for (seconds, left) in [(240, 3), (180, 2), (3600, 1), (80_000, 1), (4000, 0)] {
        harness.wait(seconds);
        assert_eq!(harness.router.route_count(), left, "after {seconds} s more");
    }
}
