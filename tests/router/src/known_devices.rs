//! The devices of a user, and their tokens.

use super::accounts::{admit, jid};
use super::rooms::{Fixture, session};
use super::*;
use xmpp_core::hashed_token::Mechanism;
use xmpp_core::modules::accounts::{self, DisabledBy};
use xmpp_core::modules::devices::{self, Login};
use xmpp_core::modules::push;
use xmpp_core::user_agent::{DeviceId, UserAgent};

const ANN: &str = "ann@example.test";
const HOUR: u64 = 3_600_000;

fn generation(fixture: &Fixture) -> u32 {
    fixture
        .harness
        .router
        .user("ann")
        .expect("there")
        .generation()
}

fn nonces(fixture: &Fixture, device: u64) -> Vec<u64> {
    let tokens = devices::tokens(&fixture.harness.router, ANN, DeviceId(device));
    tokens.iter().map(|it| it.nonce).collect()
}

/// The login of a device of Ann, as a node would propose it now.
fn login(fixture: &Fixture, device: u64, used: Option<u64>, issued: u64) -> Login {
    Login {
        user: jid("ann"),
        generation: generation(fixture),
        agent: UserAgent {
            id: DeviceId(device),
            software: "App".to_owned(),
            name: String::new(),
        },
        expected: nonces(fixture, device).first().copied(),
        used,
        invalidate: false,
        issued: Some((issued, Mechanism::Unbound)),
    }
}

fn propose(fixture: &mut Fixture, login: Login) {
    let command = devices::Command::LogIn(Box::new(login));
    fixture.harness.propose(2, &command.into());
}

pub(super) fn log_in(fixture: &mut Fixture, device: u64, used: Option<u64>, issued: u64) {
    let login = login(fixture, device, used, issued);
    propose(fixture, login);
}

fn link(fixture: &mut Fixture, number: u128, device: u64, generation: u32) {
    let link = devices::Command::Link {
        user: jid("ann"),
        generation,
        session: id(number),
        stream: fixture.harness.session(number).stream,
        device: Some(DeviceId(device)),
        carbons: true,
    };
    fixture.harness.propose(2, &link.into());
}

/// Returns whether Ann has got the session.
fn bind(fixture: &mut Fixture, number: u128, resource: &str, generation: u32) -> bool {
    let bind = Command::BindResource {
        session: id(number),
        username: "ann",
        generation,
        resource,
        on_conflict: OnConflict::Replace,
        max: 9,
    };
    fixture.harness.propose(2, &bind);
    has_session(fixture, number)
}

fn has_session(fixture: &Fixture, number: u128) -> bool {
    fixture.harness.router.session(id(number)).is_some()
}

fn revoke(fixture: &mut Fixture, device: u64) {
    let revoke = devices::Command::Revoke(jid("ann"), DeviceId(device));
    fixture.harness.propose(1, &revoke.into());
}

#[test]
fn xep_0484_3_5_a_token_works_until_the_next_one_is_used() {
    let mut fixture = Fixture::new();
    for (used, issued, valid) in [
        (None, 1, &[1][..]),
        (Some(1), 2, &[2, 1]),
        (Some(1), 3, &[3, 1]),
        (Some(3), 4, &[4, 3]),
        (Some(1), 5, &[4, 3]),
    ] {
        log_in(&mut fixture, 7, used, issued);
        assert_eq!(nonces(&fixture, 7), valid);
    }
    let logout = Login {
        invalidate: true,
        issued: None,
        ..login(&fixture, 7, Some(3), 0)
    };
    propose(&mut fixture, logout);
    assert_eq!(nonces(&fixture, 7), [0; 0]);
}

#[test]
fn a_late_login_from_another_node_does_not_replace_the_token_of_the_client() {
    let mut fixture = Fixture::new();
    log_in(&mut fixture, 7, None, 1);
    let late = login(&fixture, 7, Some(1), 2);
    log_in(&mut fixture, 7, Some(1), 3);
    propose(&mut fixture, late);
    assert_eq!(nonces(&fixture, 7), [3, 1]);
}

#[test]
fn tokens_end_with_a_new_password_a_disabled_user_and_a_move_to_a_directory() {
    for change in 0..3 {
        let mut fixture = Fixture::new();
        log_in(&mut fixture, 7, None, 1);
        let late = login(&fixture, 7, Some(1), 2);
        match change {
            0 => password::replace(&mut fixture, "ann"),
            1 => {
                let disable = accounts::Command::Disable(jid("ann"), DisabledBy::Administrator);
                for command in [disable, accounts::Command::Enable(jid("ann"))] {
                    fixture.harness.propose(1, &command.into());
                }
            }
            _ => drop(fixture.harness.propose(1, &admit("ann", None, "s"))),
        }
        let is_forgotten = devices::list(&fixture.harness.router, ANN).is_empty();
        assert_eq!(is_forgotten, change == 2);
        propose(&mut fixture, late);
        log_in(&mut fixture, 8, None, 3);
        revoke(&mut fixture, 8);
        assert_eq!(nonces(&fixture, 7), [0; 0], "{change}");
    }
}

#[test]
fn rotation_extends_a_token_unless_the_user_belongs_to_a_directory() {
    for (is_of_directory, hours) in [(false, 721), (true, 8)] {
        let mut fixture = Fixture::new();
        if is_of_directory {
            fixture.harness.propose(1, &admit("ann", None, "s"));
        }
        fixture.harness.stopped = Some(HOUR);
        log_in(&mut fixture, 7, None, 1);
        fixture.harness.stopped = Some(2 * HOUR);
        log_in(&mut fixture, 7, Some(1), 2);
        let newest = devices::tokens(&fixture.harness.router, ANN, DeviceId(7))[0];
        assert_eq!((newest.nonce, newest.expires), (2, HOUR + hours * HOUR));
    }
}

#[test]
fn revoking_a_device_ends_its_tokens_session_and_push_registration_and_nothing_else() {
    let mut fixture = Fixture::new();
    let (phone, proved) = (session("ann"), generation(&fixture));
    let resource = fixture
        .harness
        .session(phone)
        .name
        .resource()
        .map(str::to_owned);
    fixture
        .harness
        .propose(1, &push::Command::Enable(true).into());
    let enable = "<enable xmlns='urn:xmpp:push:0' jid='a.example.test' node='n'/>";
    assert_eq!(fixture.answer("ann", "set", ANN, enable), "");
    assert!(testing::has_push(&fixture.harness.router, id(phone)));
    assert!(bind(&mut fixture, 50, "desk", proved));
    for (device, number) in [(7, phone), (8, 50)] {
        log_in(&mut fixture, device, None, device);
        link(&mut fixture, number, device, proved);
    }
    assert!(bind(&mut fixture, 51, "unlinked", proved));
    revoke(&mut fixture, 7);
    assert_eq!([7, 8].map(|it| nonces(&fixture, it)), [vec![], vec![8]]);
    assert_eq!(
        [phone, 50].map(|it| has_session(&fixture, it)),
        [false, true]
    );

    // The device had proved its token on two further streams.
    assert!(!bind(&mut fixture, 52, "late", proved));
    link(&mut fixture, 51, 7, proved);
    assert!(!has_session(&fixture, 51));

    let present = generation(&fixture);
    assert!(bind(
        &mut fixture,
        53,
        &resource.expect("a client"),
        present
    ));
    assert!(!testing::has_push(&fixture.harness.router, id(53)));
}

#[test]
fn a_device_has_one_session_and_loses_a_resource_that_another_client_takes() {
    let mut fixture = Fixture::new();
    let proved = generation(&fixture);
    log_in(&mut fixture, 7, None, 1);
    for (number, resource) in [(50, "one"), (51, "two")] {
        bind(&mut fixture, number, resource, proved);
        link(&mut fixture, number, 7, proved);
    }
    assert_eq!([50, 51].map(|it| has_session(&fixture, it)), [false, true]);
    bind(&mut fixture, 52, "two", proved);
    revoke(&mut fixture, 7);
    assert!(has_session(&fixture, 52));
}

#[test]
fn a_user_keeps_twenty_devices_and_those_with_a_session_go_last() {
    let mut fixture = Fixture::new();
    log_in(&mut fixture, 0, None, 1);
    let proved = generation(&fixture);
    link(&mut fixture, session("ann"), 0, proved);
    (1..30).for_each(|device| log_in(&mut fixture, device, None, 1));
    let kept = devices::list(&fixture.harness.router, ANN);
    let kept: Vec<u64> = kept.iter().map(|it| it.agent.id.0).collect();
    assert_eq!(kept, [0].into_iter().chain(11..30).collect::<Vec<_>>());
}

#[test]
fn a_device_with_a_push_registration_is_not_replaced() {
    let mut fixture = Fixture::new();
    let (phone, proved) = (session("ann"), generation(&fixture));
    fixture
        .harness
        .propose(1, &push::Command::Enable(true).into());
    let enable = "<enable xmlns='urn:xmpp:push:0' jid='a.example.test' node='n'/>";
    assert_eq!(fixture.answer("ann", "set", ANN, enable), "");
    for device in 0..22 {
        let number = phone + 100 * u128::from(device);
        log_in(&mut fixture, device, None, 1);
        assert!(device == 0 || bind(&mut fixture, number, &device.to_string(), proved));
        link(&mut fixture, number, device, proved);
        let stream = fixture.harness.session(number).stream;
        fixture.harness.detach(2, number, stream, true);
        assert!(!has_session(&fixture, number));
    }
    let kept = devices::list(&fixture.harness.router, ANN);
    let kept: Vec<u64> = kept.iter().map(|it| it.agent.id.0).collect();
    assert_eq!(kept, [0].into_iter().chain(3..22).collect::<Vec<_>>());
}

#[test]
fn a_restore_ends_all_tokens_and_keeps_the_devices() {
    let mut fixture = Fixture::new();
    log_in(&mut fixture, 7, None, 1);
    fixture.harness.router.restore("another", 1000, 7);
    assert_eq!(nonces(&fixture, 7), [0; 0]);
    assert_eq!(devices::list(&fixture.harness.router, ANN).len(), 1);
}

#[test]
fn a_logout_ends_the_session_and_push_but_a_replaced_token_does_not() {
    for issued in [None, Some((2, Mechanism::Unbound))] {
        let mut fixture = Fixture::new();
        let (phone, proved) = (session("ann"), generation(&fixture));
        fixture
            .harness
            .propose(1, &push::Command::Enable(true).into());
        let enable = "<enable xmlns='urn:xmpp:push:0' jid='a.example.test' node='n'/>";
        assert_eq!(fixture.answer("ann", "set", ANN, enable), "");
        log_in(&mut fixture, 7, None, 1);
        link(&mut fixture, phone, 7, proved);

        let logout = Login {
            invalidate: true,
            issued,
            ..login(&fixture, 7, Some(1), 0)
        };
        propose(&mut fixture, logout);

        assert_eq!(has_session(&fixture, phone), issued.is_some());
        assert!(bind(&mut fixture, 50, "r", proved));
        assert_eq!(
            testing::has_push(&fixture.harness.router, id(50)),
            issued.is_some()
        );
    }
}
