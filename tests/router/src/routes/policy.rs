//! Which pairs federate, and what a change of that does.

use super::*;

const BRIDGE: &str = "a.example.test";

fn mode(mode: Mode) -> Change {
    Change::Mode(DOMAIN.to_owned(), mode)
}

fn access(place: &Place, local: &str, remote: &str) -> Access {
    federation::access(&place.harness.router, local, remote)
}

#[test]
fn without_federation_nothing_changes() {
    let mut place = Place::new();
    let digest = place.harness.router.configuration_digest();
    place.harness.change_federation(vec![mode(Mode::Off)]);
    write(&mut place, BOB, "1");
    assert!(!last_text(&place, "ann").contains("<text"));
    assert_eq!(returned(&mut place), ["1!remote-server-not-found"]);
    let router = &place.harness.router;
    assert_eq!(router.configuration_digest(), digest);
    assert_eq!((router.route_count(), router.deadline()), (0, None));
    assert!(!testing::has_stored_routes(router));
}

#[test]
fn trust_for_one_domain_needs_its_level_and_counts_in_the_digest() {
    let trust = |pem: Option<&str>| vec![Change::Trust(REMOTE.to_owned(), pem.map(str::to_owned))];
    let mut old = Place::new().at_level(Level(6));
    let decided = old.harness.try_federation(trust(Some("PEM")));
    assert_eq!(decided, Err(ConfigureError::LevelTooLow));

    let mut place = Place::new();
    let mut digest_after = |pem| {
        assert_eq!(place.harness.try_federation(trust(pem)), Ok(()));
        place.harness.router.configuration_digest()
    };
    let [none, one, other, removed] =
        [None, Some("one"), Some("other"), None].map(&mut digest_after);
    assert!(none != one && one != other && none == removed);
}

#[test]
fn a_change_is_made_whole_or_not_at_all() {
    let mut place = Place::new();
    let name = |it: &str| it.to_owned();
    for (wrong, error) in [
        (
            Change::Mode(name(REMOTE), Mode::Open),
            ConfigureError::Unknown,
        ),
        (Change::Service(name(BRIDGE), true), ConfigureError::Unknown),
        (Change::Bridge(name(ROOMS), true), ConfigureError::Unknown),
        (
            Change::Authorities("x".repeat(federation::MAX_AUTHORITY_BYTES + 1)),
            ConfigureError::Full,
        ),
        (
            Change::Trust(
                name(REMOTE),
                Some("x".repeat(federation::MAX_AUTHORITY_BYTES)),
            ),
            ConfigureError::Full,
        ),
        (
            Change::ExpectMode(name(DOMAIN), Mode::List),
            ConfigureError::Changed,
        ),
    ] {
        let decided = place.harness.try_federation(vec![mode(Mode::Open), wrong]);
        assert_eq!(decided, Err(error));
        assert!(!federation::is_enabled(&place.harness.router));
    }
    let networks = (0..=federation::MAX_NETWORKS).map(|it| Change::Network(it.to_string(), true));
    let decided = place.harness.try_federation(networks.collect());
    assert_eq!(decided, Err(ConfigureError::Full));
    let mut old = place.at_level(Level(5));
    let decided = old.harness.try_federation(vec![mode(Mode::Open)]);
    assert_eq!(decided, Err(ConfigureError::LevelTooLow));
}

#[test]
fn lists_include_subdomains_and_blocking_wins() {
    let mut place = open();
    place.harness.change_federation(vec![
        mode(Mode::List),
        Change::Allow(DOMAIN.to_owned(), REMOTE.to_owned(), true),
        Change::Block("spam.remote.test".to_owned(), true),
    ]);
    for (push, others) in [(false, Access::Closed), (true, Access::Push)] {
        let change = Change::Push(DOMAIN.to_owned(), push);
        place.harness.change_federation(vec![change]);
        for (remote, expected) in [
            (REMOTE, Access::Full),
            ("rooms.remote.test", Access::Full),
            ("spam.remote.test", Access::Closed),
            ("x.spam.remote.test", Access::Closed),
            ("myremote.test", others),
            (BRIDGE, Access::Closed),
            (DOMAIN, Access::Closed),
        ] {
            assert_eq!(access(&place, DOMAIN, remote), expected, "{remote}");
        }
    }
    write(&mut place, "eve@spam.remote.test", "1");
    assert!(last_text(&place, "ann").contains("has blocked this domain"));
    write(&mut place, "eve@myremote.test", "2");
    assert!(last_text(&place, "ann").contains("not on the allow list"));
    assert_eq!(returned(&mut place), ["1!not-allowed", "2!not-allowed"]);
}

#[test]
fn push_only_passes_requests_to_domains_and_their_answers() {
    let mut place = open();
    place.harness.change_federation(vec![mode(Mode::Push)]);
    let admitted = |place: &Place| place.harness.router.admits_remote(DOMAIN, REMOTE);
    assert_eq!(admitted(&place), Err(Inadmissible::Closed));
    write(&mut place, REMOTE, "m");
    let to_user = place.ask("ann", "get", BOB, PING);
    let request = place.ask("ann", "get", REMOTE, PING);
    assert_eq!(
        returned(&mut place),
        ["m!not-allowed", &(to_user + "!not-allowed")]
    );
    assert_eq!(admitted(&place), Ok(()));

    let ann = full("ann");
    place.harness.receive(&[
        &chat(REMOTE, &ann, "spam"),
        &format!("<iq from='{REMOTE}' to='{ann}' type='get' id='probe'>{PING}</iq>"),
        &format!("<iq from='{BOB}' to='{ann}' type='result' id='user'/>"),
        &format!("<iq from='{REMOTE}' to='{ann}' type='result' id='answer'/>"),
    ]);
    assert_eq!(returned(&mut place), ["answer"]);
    assert_eq!(queued(&place, REMOTE), [request]);
}

#[test]
fn a_change_to_push_only_shuts_out_a_former_partner_but_no_app_server() {
    let mut place = open();
    let admitted = |place: &Place| place.harness.router.admits_remote(DOMAIN, REMOTE);
    write(&mut place, BOB, "1");
    place.harness.take_routed(DOMAIN, REMOTE);
    place.harness.change_federation(vec![mode(Mode::Push)]);
    assert_eq!(admitted(&place), Err(Inadmissible::Closed));

    place.ask("ann", "get", REMOTE, PING);
    place.harness.take_routed(DOMAIN, REMOTE);
    let unrelated = Change::Block("other.test".to_owned(), true);
    place.harness.change_federation(vec![unrelated]);
    assert_eq!(admitted(&place), Ok(()));
}

#[test]
fn guests_do_not_federate() {
    let mut place = open();
    let bind = Command::BindTemporary {
        session: id(50),
        username: "guest",
        claims: AnonymousClaims::default(),
        most: 9,
        most_of_origin: 9,
    };
    let stream = place.harness.propose(2, &bind);
    let message = chat(place.harness.session(50).name.as_str(), BOB, "1");
    place.harness.send(2, 50, stream, &[&message]);
    assert_eq!(place.harness.waiting(50), ["1!not-allowed"]);
}

#[test]
fn services_and_bridges_federate_only_while_they_are_named() {
    let mut place = open();
    let both = |place: &Place| [ROOMS, BRIDGE].map(|it| access(place, it, REMOTE));
    assert_eq!(both(&place), [Access::Closed; 2]);
    place.harness.change_federation(vec![
        Change::Service(ROOMS.to_owned(), true),
        Change::Bridge(BRIDGE.to_owned(), true),
    ]);
    assert_eq!(both(&place), [Access::Full; 2]);
    place.harness.change_federation(vec![mode(Mode::Push)]);
    assert_eq!(both(&place), [Access::Closed; 2]);
    place.harness.change_federation(vec![mode(Mode::Open)]);

    let message = chat(BRIDGE, BOB, "1");
    place.harness.send(1, 99, place.bridge, &[&message]);
    assert_eq!(place.harness.routed(BRIDGE, REMOTE).len(), 1);
    let domain = BRIDGE;
    place.harness.propose(1, &Command::RemoveBridge { domain });
    assert_eq!(place.harness.router.route_count(), 0);
    let sealed = b"sealed";
    place
        .harness
        .propose(1, &Command::PutBridge { domain, sealed });
    assert_eq!(
        federation::local_domains(&place.harness.router),
        [DOMAIN, ROOMS]
    );
}

#[test]
fn a_change_of_the_policy_reaches_queues_and_links_at_once() {
    let mut place = open();
    write(&mut place, BOB, "1");
    let request = place.ask("ann", "get", REMOTE, PING);
    write(&mut place, "eve@other.test", "2");
    place.harness.claim_route(3, route_id());
    let block = Change::Block("other.test".to_owned(), true);
    place.harness.change_federation(vec![block]);
    assert_eq!(returned(&mut place), ["2!not-allowed"]);
    assert!(route(&place).0.attached.is_some(), "it is not affected");

    place.harness.take_events();
    place.harness.change_federation(vec![mode(Mode::Push)]);
    assert!(
        place
            .harness
            .events
            .contains(&ApplyEvent::FederationChanged)
    );
    assert_eq!(returned(&mut place), ["1!not-allowed"]);
    assert_eq!(route(&place).0.attached, None, "its positions have moved");

    place.harness.change_federation(vec![mode(Mode::Off)]);
    assert_eq!(returned(&mut place), [request + "!not-allowed"]);
    place.harness.receive(&[&chat(BOB, &full("ann"), "late")]);
    assert_eq!(returned(&mut place), NONE);
    assert_eq!(place.harness.router.route_count(), 0);
}

#[test]
fn a_remote_domain_that_becomes_local_loses_its_routes() {
    let domain = Command::PutDomain {
        name: REMOTE,
        settings: Some(Domain { sealed: Vec::new() }),
        ends_anonymous: false,
    };
    let bridge = Command::PutBridge {
        domain: REMOTE,
        sealed: b"sealed",
    };
    for command in [domain, bridge] {
        let mut place = open();
        write(&mut place, BOB, "1");
        place.harness.propose(1, &command);
        assert_eq!(returned(&mut place), ["1!not-allowed"]);
        assert_eq!(place.harness.router.route_count(), 0);
    }
}
