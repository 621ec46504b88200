//! Routes in snapshots, digests and backups.

use super::*;

/// One route has failed, and now has a link at node 3. Another one has only received.
fn busy() -> Place {
    let mut place = open();
    write(&mut place, BOB, "1");
    let harness = &mut place.harness;
    harness.fail_route(1, route_id(), LinkFault::Connect, 0);
    let stream = harness.claim_route(3, route_id());
    harness.step_route(3, route_id(), RouteStep::Established { stream });
    let message = chat("eve@other.test", &full("ann"), "2");
    harness.receive_on(3, (DOMAIN, "other.test"), &[&message]);
    place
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
        let mut place = busy();
        let mut router = place.harness.router.clone();
        change(&mut router);
        check(&router);
        assert_eq!(receivers(&router), 0);
        place.harness.continue_with(router, 1000);
        assert!(!route(&place).1.is_connected);
        place.harness.receive_on(1, (DOMAIN, "third.test"), &[]);
        assert_eq!(place.harness.take_routed(DOMAIN, REMOTE).len(), 1);
        assert_eq!(queued(&place, REMOTE), NONE);
    }
}

#[test]
fn a_restored_cluster_dials_no_server_by_itself() {
    let mut place = busy();
    write(&mut place, "eve@other.test", "3");
    let mut router = place.harness.router.clone();
    router.restore("new", 1000, 7);
    place.harness.continue_with(router, 1000);
    let wanted = |router: &Router| router.routes().filter_map(|it| it.1.wants_link()).count();
    assert_eq!(wanted(&place.harness.router), 0);

    let stream = place.harness.propose(1, &rooms::client("ann", 50, "r"));
    place.harness.take_events();
    let message = chat(&full("ann"), BOB, "4");
    place.harness.send(1, 50, stream, &[&message]);
    assert!(place.harness.events.contains(&ApplyEvent::RouteWaits));
    assert_eq!(wanted(&place.harness.router), 1);
    place.harness.receive_on(1, (DOMAIN, "third.test"), &[]);
    assert_eq!(wanted(&place.harness.router), 2);
}

#[test]
fn any_node_answers_the_lookups_of_a_route_whose_receiver_is_gone() {
    let mut place = busy();
    assert_eq!(receivers(&place.harness.router), 1);
    place.harness.restart(3);
    place.harness.propose(3, &Command::NodeUp);
    assert_eq!(receivers(&place.harness.router), 0);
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
