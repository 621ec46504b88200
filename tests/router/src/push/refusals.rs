//! The record of app servers that cannot be reached.

use super::*;
use xmpp_core::modules::federation::{self, Change, Mode};
use xmpp_core::modules::push::Obstacle;

const REMOTE: &str = "push.away.test";

fn refused(fixture: &Fixture) -> Vec<(u64, Obstacle)> {
    let router = restored(&snapshot(&fixture.harness.router)).expect("whole");
    let all = push::refused(&router, 0);
    all.map(|(it, obstacle)| (it.count, obstacle)).collect()
}

fn set_mode(fixture: &mut Fixture, mode: Mode) {
    let command = federation::Command(vec![Change::Mode(DOMAIN.to_owned(), mode)]);
    fixture.harness.propose(1, &command.into());
}

#[test]
fn a_refusal_is_reported_with_its_present_cause_until_that_is_removed() {
    let mut fixture = registered();
    for _ in 0..2 {
        assert_eq!(enable(&mut fixture, REMOTE, "n"), "remote-server-not-found");
    }
    assert_eq!(refused(&fixture), [(2, Obstacle::FederationOff)]);

    set_mode(&mut fixture, Mode::List);
    assert_eq!(refused(&fixture), [(2, Obstacle::NotListed)]);
    set_mode(&mut fixture, Mode::Push);
    assert_eq!(refused(&fixture), []);
}

#[test]
fn a_notification_that_can_no_longer_leave_is_reported() {
    let mut fixture = registered();
    set_mode(&mut fixture, Mode::Push);
    assert_eq!(enable(&mut fixture, REMOTE, "n"), "");
    set_mode(&mut fixture, Mode::Off);

    disconnect(&mut fixture, true);
    write(&mut fixture, "<body>tea</body>");
    assert_eq!(refused(&fixture), [(1, Obstacle::FederationOff)]);
}

#[test]
fn refusals_are_bounded_in_number_and_age() {
    let mut fixture = registered();
    for number in 0..20 {
        enable(&mut fixture, &format!("push{number}.{DOMAIN}"), "n");
    }
    assert_eq!(refused(&fixture), [(1, Obstacle::NoBridge); 16]);
    assert_eq!(
        push::refused(&fixture.harness.router, 8 * 86_400_000).count(),
        0
    );
}
