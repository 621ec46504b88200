//! What remote occupants are told when their room service is closed to them.

use super::*;
use xmpp_core::modules::federation::Mode;

#[test]
fn each_client_gets_its_last_presence_and_nothing_else_passes() {
    let mut fixture = Fixture::with_remote(&[EVE, LAPTOP, ZOE]);
    fixture.chat("ann", "queued");
    fixture.set_open(false);
    assert_eq!(fixture.nicks(), ["ann"]);
    let router = &fixture.harness.router;
    assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
    assert_eq!(
        router.admits_remote(ROOMS, REMOTE),
        Err(Inadmissible::Closed)
    );
    fixture.arrive(MAX);
    // An unrelated change keeps the queue.
    let block = Change::Block("spam.test".to_owned(), true);
    fixture.harness.change_federation(vec![block]);

    let last = format!("-eve none none {LAPTOP} 'This room is now closed to your server' 110 333");
    assert_eq!(
        fixture.routed(REMOTE),
        [LAPTOP, EVE].map(|to| format!("{to} {last}"))
    );
    assert_eq!(fixture.harness.routed(ROOMS, "other.test").len(), 1);
    fixture.harness.wait(60);
    assert_eq!(fixture.harness.router.route_count(), 0);
    assert_eq!(fixture.harness.router.deadline(), None);
}

#[test]
fn the_occupants_of_a_removed_service_are_told_of_its_shutdown() {
    let mut fixture = Fixture::with_remote(&[EVE]);
    let remove = xmpp_core::modules::muc::Command::RemoveService(ROOMS.to_owned());
    fixture.harness.propose(1, &remove.into());
    let sent = fixture.routed(REMOTE);
    assert!(
        matches!(&sent[..], [only] if only.contains("-eve") && only.contains(" 332")),
        "{sent:?}"
    );
}

#[test]
fn the_occupants_of_an_excluded_server_are_told_and_nothing_else_passes() {
    for change in [
        Change::Block(REMOTE.to_owned(), true),
        Change::Mode(DOMAIN.to_owned(), Mode::List),
        Change::Mode(DOMAIN.to_owned(), Mode::Off),
    ] {
        let mut fixture = Fixture::with_remote(&[EVE]);
        fixture.chat("ann", "queued");
        fixture.harness.change_federation(vec![change]);
        assert_eq!(fixture.nicks(), ["ann"]);
        let router = &fixture.harness.router;
        assert_eq!(restored(&snapshot(router)).expect("whole"), *router);
        assert_eq!(
            router.admits_remote(ROOMS, REMOTE),
            Err(Inadmissible::Closed)
        );

        fixture.arrive(MAX);
        fixture.chat("ann", "later");
        let last = "'This room is now closed to your server' 110 333";
        assert_eq!(
            fixture.routed(REMOTE),
            [format!("{EVE} -eve none none {EVE} {last}")]
        );

        fixture.harness.wait(60);
        assert_eq!(fixture.harness.router.route_count(), 0);
        assert_eq!(fixture.harness.router.deadline(), None);
    }
}

#[test]
fn an_excluded_server_gets_nothing_at_level_6() {
    let mut fixture = Fixture::with_remote(&[EVE]).at_level(Level(6));
    let block = Change::Block(REMOTE.to_owned(), true);
    fixture.harness.change_federation(vec![block]);
    assert_eq!(fixture.harness.router.route_count(), 0);
}

#[test]
fn a_server_with_which_the_domain_does_not_federate_gets_nothing() {
    for change in [
        Change::Block(REMOTE.to_owned(), true),
        Change::Mode(DOMAIN.to_owned(), Mode::List),
        Change::Mode(DOMAIN.to_owned(), Mode::Off),
    ] {
        let mut fixture = Fixture::with_remote(&[EVE]);
        fixture.set_open(false);
        fixture.harness.change_federation(vec![change]);
        assert_eq!(fixture.harness.router.route_count(), 0);
    }
}
