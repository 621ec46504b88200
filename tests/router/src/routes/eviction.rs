//! When there are many routes, new ones replace idle ones.

use super::*;

/// Opens idle routes until there are so many. The harness would check the whole state after each.
fn fill(place: &mut Place, count: usize) {
    let harness = &mut place.harness;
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
    let mut place = open();
    let names = ["reached", "queued", "linked", "active", "idle"].map(|it| format!("{it}.test"));
    let hear = |place: &mut Place, remote: &str| {
        let message = chat(&format!("eve@{remote}"), &full("ann"), "in");
        place.harness.receive(&[&message]);
    };
    write(&mut place, "eve@reached.test", "1");
    place.harness.take_routed(DOMAIN, "reached.test");
    place.harness.wait(600);
    write(&mut place, "eve@queued.test", "2");
    write(&mut place, "eve@linked.test", "3");
    let session = SessionId::of_route(DOMAIN, "linked.test");
    let (stream, upto) = (place.harness.claim_route(1, session), 1);
    let acknowledge = Command::Acknowledge {
        session,
        stream,
        upto,
    };
    place.harness.propose(1, &acknowledge);
    hear(&mut place, "active.test");
    place.harness.wait(60);
    hear(&mut place, "idle.test");
    place.harness.wait(60);
    hear(&mut place, "active.test");

    let threshold = MAX_ROUTES / 4 * 3;
    fill(&mut place, threshold - 1);
    for (new, count, has_idle) in [(1, 0, true), (2, 0, false), (3, 1, false)] {
        write(&mut place, &format!("eve@new{new}.test"), "4");
        let harness = &place.harness;
        let left = names
            .each_ref()
            .map(|it| harness.route(DOMAIN, it).is_some());
        assert_eq!(left, [true, true, true, true, has_idle], "{new}");
        assert_eq!(harness.router.route_count(), threshold + count, "{new}");
    }
    assert_eq!(queued(&place, "queued.test"), ["2"]);
}

#[test]
fn a_user_has_reserved_routes_when_other_servers_have_taken_all() {
    let mut place = open();
    fill(&mut place, MAX_ROUTES);
    write(&mut place, BOB, "1");
    assert_eq!(queued(&place, REMOTE), ["1"]);

    let admitted = [REMOTE, "other.test"].map(|it| place.harness.router.admits_remote(DOMAIN, it));
    assert_eq!(admitted, [Ok(()), Err(Inadmissible::Full)]);
}

#[test]
fn at_the_maximum_of_level_6_a_sender_is_refused_only_while_no_route_is_idle() {
    let mut place = open().at_level(Level(6));
    fill(&mut place, MAX_ROUTES);
    write(&mut place, BOB, "1");
    assert!(last_text(&place, "ann").contains("maximum number of routes"));
    place.harness.wait(60);
    write(&mut place, BOB, "2");
    assert_eq!(queued(&place, REMOTE), ["2"]);
    let router = &place.harness.router;
    assert_eq!(router.admits_remote(DOMAIN, "other.test"), Ok(()));
}
