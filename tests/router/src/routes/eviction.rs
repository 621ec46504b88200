//! When there are many routes, new ones replace idle ones.

use super::*;

/// Opens idle routes until there are so many. The harness would check the whole state after each.
fn fill(fixture: &mut Fixture, count: usize) {
    let harness = &mut fixture.harness;
    let (at, now) = (harness.at(1), harness.stopped.expect("a time"));
    let mut context = testing::EntryContext::new(harness.index, now);
    for number in harness.router.route_count()..count {
        let (local, remote) = (DOMAIN.to_owned(), format!("server{number}.test"));
        let id = SessionId::of_route(&local, &remote);
        let trial = RouteStep::Trial { local, remote };
        context.route_step(&mut harness.router, id, at, &trial);
    }
    assert_eq!(harness.router.route_count(), count);
}

#[test]
fn a_new_route_replaces_only_one_that_has_been_idle_for_a_minute() {
    let mut fixture = open();
    let names = ["reached", "queued", "linked", "active", "idle"].map(|it| format!("{it}.test"));
    let hear = |fixture: &mut Fixture, remote: &str| {
        let message = chat(&format!("eve@{remote}"), &full("ann"), "in");
        fixture.harness.receive(&[&message]);
    };
    write(&mut fixture, "eve@reached.test", "1");
    fixture.harness.take_routed(DOMAIN, "reached.test");
    fixture.harness.wait(600);
    write(&mut fixture, "eve@queued.test", "2");
    write(&mut fixture, "eve@linked.test", "3");
    let session = SessionId::of_route(DOMAIN, "linked.test");
    let (stream, upto) = (fixture.harness.claim_route(1, session), 1);
    let acknowledge = Command::Acknowledge {
        session,
        stream,
        upto,
    };
    fixture.harness.propose(1, &acknowledge);
    hear(&mut fixture, "active.test");
    fixture.harness.wait(60);
    hear(&mut fixture, "idle.test");
    fixture.harness.wait(60);
    hear(&mut fixture, "active.test");

    let threshold = MAX_ROUTES / 4 * 3;
    fill(&mut fixture, threshold - 1);
    for (new, count, has_idle) in [(1, 0, true), (2, 0, false), (3, 1, false)] {
        write(&mut fixture, &format!("eve@new{new}.test"), "4");
        let harness = &fixture.harness;
        let left = names
            .each_ref()
            .map(|it| harness.route(DOMAIN, it).is_some());
        assert_eq!(left, [true, true, true, true, has_idle], "{new}");
        assert_eq!(harness.router.route_count(), threshold + count, "{new}");
    }
    assert_eq!(queued(&fixture, "queued.test"), ["2"]);
}

#[test]
fn a_user_has_reserved_routes_when_other_servers_have_taken_all() {
    let mut fixture = open();
    fill(&mut fixture, MAX_ROUTES);
    write(&mut fixture, BOB, "1");
    assert_eq!(queued(&fixture, REMOTE), ["1"]);

    let admitted =
        [REMOTE, "other.test"].map(|it| fixture.harness.router.admits_remote(DOMAIN, it));
    assert_eq!(admitted, [Ok(()), Err(Inadmissible::Full)]);
}

#[test]
fn at_the_maximum_of_level_6_a_sender_is_refused_only_while_no_route_is_idle() {
    let mut fixture = open().at_level(Level(6));
    fill(&mut fixture, MAX_ROUTES);
    write(&mut fixture, BOB, "1");
    assert!(last_text(&fixture, "ann").contains("maximum number of routes"));
    fixture.harness.wait(60);
    write(&mut fixture, BOB, "2");
    assert_eq!(queued(&fixture, REMOTE), ["2"]);
    let router = &fixture.harness.router;
    assert_eq!(router.admits_remote(DOMAIN, "other.test"), Ok(()));
}
