//! Digests show each difference between two states.

use super::*;

#[test]
fn a_digest_shows_every_difference_of_the_state() {
    let base = rich();
    let mut seen = BTreeSet::from([base.router.digest()]);
    let stream = base.session(1).stream;
    let commands = [
        Command::NodeUp,
        Command::Acknowledge {
            session: id(1),
            stream,
            upto: 3,
        },
        Command::Detach {
            session: id(1),
            stream,
            closed: false,
        },
        Command::Detach {
            session: id(1),
            stream,
            closed: true,
        },
        Command::Evict {
            session: id(2),
            epoch: 1,
            newcomer: id(3),
        },
        Command::RemoveBridge {
            domain: "c.example.test",
        },
    ];
    for command in &commands {
        let mut cluster = rich();
        cluster.propose(4, command);
        assert!(seen.insert(cluster.router.digest()), "{command:?}");
    }
    assert_eq!(base.router.digest(), rich().router.digest());
}

#[test]
fn the_digest_of_the_configuration_changes_with_it_and_with_nothing_else() {
    let mut cluster = Harness::new();
    let before = cluster.router.configuration_digest();
    let a = cluster.bind(2, 1, "a", true);
    cluster.send(2, 1, a, &[&message("a", "a", "m1")]);
    assert_eq!(cluster.router.configuration_digest(), before);
    cluster.propose(
        1,
        &Command::RotateSecret {
            domain: "a.example.test",
            expected: 1,
            sealed: b"2",
        },
    );
    assert_ne!(cluster.router.configuration_digest(), before);
}

#[test]
fn a_digest_differs_by_whatever_differs() {
    for level in [Level(0), Level::NEWEST] {
        let at_level = || {
            let mut router = richer();
            testing::set_level(&mut router, level);
            router
        };
        let base = at_level();
        assert_eq!(base.digest(), at_level().digest());
        let mut seen = BTreeSet::from([base.digest()]);
        for (number, change) in testing::router_changes().iter().enumerate() {
            let mut router = base.clone();
            change(&mut router);
            assert!(router != base, "change {number} changes nothing");
            assert!(seen.insert(router.digest()), "change {number} at {level:?}");
        }
    }
}

#[test]
fn the_digest_of_the_configuration_tells_users_by_their_credentials_alone() {
    let router = richer();
    let mut other = router.clone();
    change_user(&mut other, "u", testing::clear_roster);
    assert_ne!(other.digest(), router.digest());
    assert_eq!(other.configuration_digest(), router.configuration_digest());
    let reset = |user: &mut User| {
        let credentials = SealedSecret {
            generation: user.generation(),
            sealed: b"other".to_vec(),
        };
        user.credentials = credentials.into();
    };
    change_user(&mut other, "u", reset);
    assert_ne!(other.configuration_digest(), router.configuration_digest());
}
