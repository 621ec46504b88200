//! Routes in snapshots, digests and backups.

use super::*;

/// One route has failed, and now has a link at node 3. Another one has only received.
fn busy() -> Fixture {
    let mut fixture = open();
    write(&mut fixture, BOB, "1");
    let harness = &mut fixture.harness;
    harness.fail_route(1, route_id(), LinkFailureKind::Connect, 0);
    let stream = harness.claim_route(3, route_id());
    harness.step_route(3, route_id(), RouteStep::Established { stream });
    let message = chat("eve@other.test", &full("ann"), "2");
    harness.receive_on(3, (DOMAIN, "other.test"), &[&message]);
    fixture
}

fn receivers(router: &Router) -> usize {
    router.routes().filter(|it| it.2.receiver.is_some()).count()
}

#[test]
fn routes_survive_a_snapshot_and_count_in_the_digest() {
    let router = busy().harness.router;
    let again = restored(&snapshot(&router)).expect("whole");
    assert_eq!(again, router);
    assert_eq!(again.digest(), router.digest());
    let mut other = router.clone();
    let session = testing::session_mut(&mut other, route_id());
    testing::route_mut(session).failure = None;
    assert_ne!(other.digest(), router.digest());
}

#[test]
fn a_restored_or_recovered_cluster_sends_what_waited() {
    let changes: [fn(&mut Router); 2] = [
        |it| it.restore("new", 1000, 7),
        |it| it.recover(1, true, [1, 2, 3], 1000, 7),
    ];
    for change in changes {
        let mut fixture = busy();
        let mut router = fixture.harness.router.clone();
        change(&mut router);
        check(&router);
        assert_eq!(receivers(&router), 0);
        fixture.harness.continue_with(router, 1000);
        assert!(!route(&fixture).1.is_connected);
        fixture.harness.receive_on(1, (DOMAIN, "third.test"), &[]);
        assert_eq!(fixture.harness.take_routed(DOMAIN, REMOTE).len(), 1);
        assert_eq!(queued(&fixture, REMOTE), NONE);
    }
}

#[test]
fn a_restored_cluster_awaits_its_takeover_whatever_it_sends_or_receives() {
    let mut fixture = busy();
    let mut router = fixture.harness.router.clone();
    assert!(!router.awaits_takeover());
    router.restore("new", 1000, 7);
    let router = restored(&snapshot(&router)).expect("whole");
    fixture.harness.continue_with(router, 1000);

    let stream = fixture.harness.propose(1, &rooms::client("ann", 50, "r"));
    let message = chat(&full("ann"), BOB, "4");
    fixture.harness.send(1, 50, stream, &[&message]);
    fixture.harness.receive_on(1, (DOMAIN, "third.test"), &[]);
    let held = fixture.harness.router.clone();
    assert!(held.awaits_takeover());

    fixture.harness.take_events();
    fixture.harness.propose(1, &held.takeover());
    assert!(fixture.harness.events.contains(&ApplyEvent::RouteWaits));
    let mut router = fixture.harness.router.clone();
    assert!(!router.awaits_takeover());
    assert_eq!(router.limits(), held.limits());
    router.restore("newer", 2000, 8);
    assert!(router.awaits_takeover());
}

#[test]
fn the_senders_of_returned_stanzas_get_errors() {
    let mut fixture = busy();
    let before = route(&fixture).1.returned;
    assert_ne!(queued(&fixture, REMOTE), NONE);
    fixture.harness.propose(1, &Command::ReturnRouted);
    assert_eq!(queued(&fixture, REMOTE), NONE);
    assert!(route(&fixture).1.returned > before);
    check(&fixture.harness.router);
}

#[test]
fn any_node_answers_the_lookups_of_a_route_whose_receiver_is_gone() {
    let mut fixture = busy();
    assert_eq!(receivers(&fixture.harness.router), 1);
    fixture.harness.restart(3);
    fixture.harness.propose(3, &Command::NodeUp);
    assert_eq!(receivers(&fixture.harness.router), 0);
}

#[test]
fn the_leader_checks_the_stanzas_of_other_servers_before_it_proposes_them() {
    let chunk = |count| {
        let command = Command::Remote {
            local: DOMAIN,
            remote: REMOTE,
            count,
            len: 0,
        };
        let (command, header) = (command.encode(), Harness::new().header(1, 1, 1));
        Bytes::from([&header.encode(command.len())[..], &command].concat())
    };
    assert!(check_chunk(&chunk(0)).is_ok());
    assert!(check_chunk(&chunk(1)).is_err());
}
