//! Which pairs federate, and what a change of that does.

use super::*;

const BRIDGE: &str = "a.example.test";

fn mode(mode: Mode) -> Change {
    Change::Mode(DOMAIN.to_owned(), mode)
}

fn access(fixture: &Fixture, local: &str, remote: &str) -> Access {
    federation::access(&fixture.harness.router, local, remote)
}

#[test]
fn without_federation_nothing_changes() {
    let mut fixture = Fixture::new();
    let digest = fixture.harness.router.configuration_digest();
    fixture.harness.change_federation(vec![mode(Mode::Off)]);
    write(&mut fixture, BOB, "1");
    assert!(!last_text(&fixture, "ann").contains("<text"));
    assert_eq!(returned(&mut fixture), ["1!remote-server-not-found"]);
    let router = &fixture.harness.router;
    assert_eq!(router.configuration_digest(), digest);
    assert_eq!((router.route_count(), router.deadline()), (0, None));
    assert!(!testing::has_stored_routes(router));
}

#[test]
fn trust_for_one_domain_needs_its_level_and_counts_in_the_digest() {
    let trust = |pem: Option<&str>| vec![Change::Trust(REMOTE.to_owned(), pem.map(str::to_owned))];
    let mut old = Fixture::new().at_level(Level(6));
    let decided = old.harness.try_federation(trust(Some("PEM")));
    assert_eq!(decided, Err(ConfigureError::LevelTooLow));

    let mut fixture = Fixture::new();
    let mut digest_after = |pem| {
        assert_eq!(fixture.harness.try_federation(trust(pem)), Ok(()));
        fixture.harness.router.configuration_digest()
    };
    let [none, one, other, removed] =
        [None, Some("one"), Some("other"), None].map(&mut digest_after);
    assert!(none != one && one != other && none == removed);
}

#[test]
fn a_change_is_made_whole_or_not_at_all() {
    let mut fixture = Fixture::new();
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
        let decided = fixture
            .harness
            .try_federation(vec![mode(Mode::Open), wrong]);
        assert_eq!(decided, Err(error));
        assert!(!federation::is_enabled(&fixture.harness.router));
    }
    let networks = (0..=federation::MAX_NETWORKS).map(|it| Change::Network(it.to_string(), true));
    let decided = fixture.harness.try_federation(networks.collect());
    assert_eq!(decided, Err(ConfigureError::Full));
    let mut old = fixture.at_level(Level(5));
    let decided = old.harness.try_federation(vec![mode(Mode::Open)]);
    assert_eq!(decided, Err(ConfigureError::LevelTooLow));
}

#[test]
fn lists_include_subdomains_and_blocking_wins() {
    let mut fixture = open();
    fixture.harness.change_federation(vec![
        mode(Mode::List),
        Change::Allow(DOMAIN.to_owned(), REMOTE.to_owned(), true),
        Change::Block("spam.remote.test".to_owned(), true),
    ]);
    for (push, others) in [(false, Access::Closed), (true, Access::Push)] {
        let change = Change::Push(DOMAIN.to_owned(), push);
        fixture.harness.change_federation(vec![change]);
        for (remote, expected) in [
            (REMOTE, Access::Full),
            ("rooms.remote.test", Access::Full),
            ("spam.remote.test", Access::Closed),
            ("x.spam.remote.test", Access::Closed),
            ("myremote.test", others),
            (BRIDGE, Access::Closed),
            (DOMAIN, Access::Closed),
        ] {
            assert_eq!(access(&fixture, DOMAIN, remote), expected, "{remote}");
        }
    }
    write(&mut fixture, "eve@spam.remote.test", "1");
    assert!(last_text(&fixture, "ann").contains("has blocked this domain"));
    write(&mut fixture, "eve@myremote.test", "2");
    assert!(last_text(&fixture, "ann").contains("not on the allow list"));
    assert_eq!(returned(&mut fixture), ["1!not-allowed", "2!not-allowed"]);
}

#[test]
fn push_only_passes_requests_to_domains_and_their_answers() {
    let mut fixture = open();
    fixture.harness.change_federation(vec![mode(Mode::Push)]);
    let admitted = |fixture: &Fixture| fixture.harness.router.admits_remote(DOMAIN, REMOTE);
    assert_eq!(admitted(&fixture), Err(Inadmissible::Closed));
    write(&mut fixture, REMOTE, "m");
    let to_user = fixture.ask("ann", "get", BOB, PING);
    let request = fixture.ask("ann", "get", REMOTE, PING);
    assert_eq!(
        returned(&mut fixture),
        ["m!not-allowed", &(to_user + "!not-allowed")]
    );
    assert_eq!(admitted(&fixture), Ok(()));

    let ann = full("ann");
    fixture.harness.receive(&[
        &chat(REMOTE, &ann, "spam"),
        &format!("<iq from='{REMOTE}' to='{ann}' type='get' id='probe'>{PING}</iq>"),
        &format!("<iq from='{BOB}' to='{ann}' type='result' id='user'/>"),
        &format!("<iq from='{REMOTE}' to='{ann}' type='result' id='answer'/>"),
    ]);
    assert_eq!(returned(&mut fixture), ["answer"]);
    assert_eq!(queued(&fixture, REMOTE), [request]);
}

#[test]
fn a_change_to_push_only_shuts_out_a_former_partner_but_no_app_server() {
    let mut fixture = open();
    let admitted = |fixture: &Fixture| fixture.harness.router.admits_remote(DOMAIN, REMOTE);
    write(&mut fixture, BOB, "1");
    fixture.harness.take_routed(DOMAIN, REMOTE);
    fixture.harness.change_federation(vec![mode(Mode::Push)]);
    assert_eq!(admitted(&fixture), Err(Inadmissible::Closed));

    fixture.ask("ann", "get", REMOTE, PING);
    fixture.harness.take_routed(DOMAIN, REMOTE);
    let unrelated = Change::Block("other.test".to_owned(), true);
    fixture.harness.change_federation(vec![unrelated]);
    assert_eq!(admitted(&fixture), Ok(()));
}

#[test]
fn guests_do_not_federate() {
    let mut fixture = open();
    let bind = Command::BindTemporary {
        session: id(50),
        username: "guest",
        claims: AnonymousClaims::default(),
        max: 9,
        max_per_origin: 9,
    };
    let stream = fixture.harness.propose(2, &bind);
    let message = chat(fixture.harness.session(50).name.as_str(), BOB, "1");
    fixture.harness.send(2, 50, stream, &[&message]);
    assert_eq!(fixture.harness.waiting(50), ["1!not-allowed"]);
}

#[test]
fn services_and_bridges_federate_only_while_they_are_named() {
    let mut fixture = open();
    let both = |fixture: &Fixture| [ROOMS, BRIDGE].map(|it| access(fixture, it, REMOTE));
    assert_eq!(both(&fixture), [Access::Closed; 2]);
    fixture.harness.change_federation(vec![
        Change::Service(ROOMS.to_owned(), true),
        Change::Bridge(BRIDGE.to_owned(), true),
    ]);
    assert_eq!(both(&fixture), [Access::Full; 2]);
    fixture.harness.change_federation(vec![mode(Mode::Push)]);
    assert_eq!(both(&fixture), [Access::Closed; 2]);
    fixture.harness.change_federation(vec![mode(Mode::Open)]);

    let message = chat(BRIDGE, BOB, "1");
    fixture.harness.send(1, 99, fixture.bridge, &[&message]);
    assert_eq!(fixture.harness.routed(BRIDGE, REMOTE).len(), 1);
    let domain = BRIDGE;
    fixture
        .harness
        .propose(1, &Command::RemoveBridge { domain });
    assert_eq!(fixture.harness.router.route_count(), 0);
    let sealed = b"sealed";
    fixture
        .harness
        .propose(1, &Command::PutBridge { domain, sealed });
    assert_eq!(
        federation::local_domains(&fixture.harness.router),
        [DOMAIN, ROOMS]
    );
}

#[test]
fn a_change_of_the_policy_reaches_queues_and_links_at_once() {
    let mut fixture = open();
    write(&mut fixture, BOB, "1");
    let request = fixture.ask("ann", "get", REMOTE, PING);
    write(&mut fixture, "eve@other.test", "2");
    fixture.harness.claim_route(3, route_id());
    let block = Change::Block("other.test".to_owned(), true);
    fixture.harness.change_federation(vec![block]);
    assert_eq!(returned(&mut fixture), ["2!not-allowed"]);
    assert!(route(&fixture).0.attached.is_some(), "it is not affected");

    fixture.harness.take_events();
    fixture.harness.change_federation(vec![mode(Mode::Push)]);
    assert!(
        fixture
            .harness
            .events
            .contains(&ApplyEvent::FederationChanged)
    );
    assert_eq!(returned(&mut fixture), ["1!not-allowed"]);
    assert_eq!(route(&fixture).0.attached, None, "its positions have moved");

    fixture.harness.change_federation(vec![mode(Mode::Off)]);
    assert_eq!(returned(&mut fixture), [request + "!not-allowed"]);
    fixture.harness.receive(&[&chat(BOB, &full("ann"), "late")]);
    assert_eq!(returned(&mut fixture), NONE);
    assert_eq!(fixture.harness.router.route_count(), 0);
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
        let mut fixture = open();
        write(&mut fixture, BOB, "1");
        fixture.harness.propose(1, &command);
        assert_eq!(returned(&mut fixture), ["1!not-allowed"]);
        assert_eq!(fixture.harness.router.route_count(), 0);
    }
}
