//! The record of app servers that cannot be reached.

use super::*;
use xmpp_core::modules::federation::{self, Change, Mode};
use xmpp_core::modules::push::Obstacle;

const REMOTE: &str = "push.away.test";

fn refused(place: &Place) -> Vec<(u64, Obstacle)> {
    let router = restored(&snapshot(&place.harness.router)).expect("whole");
    let all = push::refused(&router, 0);
    all.map(|(it, obstacle)| (it.count, obstacle)).collect()
}

fn set_mode(place: &mut Place, mode: Mode) {
    let command = federation::Command(vec![Change::Mode(DOMAIN.to_owned(), mode)]);
    place.harness.propose(1, &command.into());
}

#[test]
fn a_refusal_is_reported_with_its_present_cause_until_that_is_removed() {
    let mut place = registered();
    for _ in 0..2 {
        assert_eq!(enable(&mut place, REMOTE, "n"), "remote-server-not-found");
    }
    assert_eq!(refused(&place), [(2, Obstacle::FederationOff)]);

    set_mode(&mut place, Mode::List);
    assert_eq!(refused(&place), [(2, Obstacle::NotListed)]);
    set_mode(&mut place, Mode::Push);
    assert_eq!(refused(&place), []);
}

#[test]
fn a_notification_that_can_no_longer_leave_is_reported() {
    let mut place = registered();
    set_mode(&mut place, Mode::Push);
    assert_eq!(enable(&mut place, REMOTE, "n"), "");
    set_mode(&mut place, Mode::Off);

    disconnect(&mut place, true);
    write(&mut place, "<body>tea</body>");
    assert_eq!(refused(&place), [(1, Obstacle::FederationOff)]);
}

#[test]
fn refusals_are_bounded_in_number_and_age() {
    let mut place = registered();
    for number in 0..20 {
        enable(&mut place, &format!("push{number}.{DOMAIN}"), "n");
    }
    assert_eq!(refused(&place), [(1, Obstacle::NoBridge); 16]);
    assert_eq!(
        push::refused(&place.harness.router, 8 * 86_400_000).count(),
        0
    );
}
