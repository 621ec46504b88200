//! Default limits and budgets follow the expected number of users, and explicit ones do not.

use super::super::rooms::raise;
use super::super::shares::set_budget;
use super::*;
use xmpp_core::modules::sizing::ExpectedUsers;

fn at_level(level: u16, state_mib: u64) -> Harness {
    let mut harness = Harness::with_limits(Limits {
        state_bytes: state_mib << 20,
        ..Limits::default()
    });
    harness.twins = None;
    raise(&mut harness, level);
    harness
}

/// `state_bytes`, and the budgets of `roster`, `pep` and `presence`, in MiB.
fn limits(harness: &Harness) -> [u64; 4] {
    let budgets = BTreeMap::from_iter(harness.router.budgets());
    let [roster, pep, presence] = ["roster", "pep", "presence"].map(|it| budgets[it].limit);
    [harness.router.limits().state_bytes, roster, pep, presence].map(|it| it >> 20)
}

fn resize(harness: &mut Harness, users: Option<u32>) -> [u64; 4] {
    harness.propose(1, &ExpectedUsers(users).into());
    limits(harness)
}

#[test]
fn the_defaults_change_at_level_6_and_a_change_of_the_size_can_be_reverted() {
    let mut harness = at_level(5, 256);
    assert_eq!(resize(&mut harness, Some(100_000)), [256, 64, 64, 64]);
    harness.propose(1, &Command::Raise { to: Level(6) });
    let (default, digest) = (limits(&harness), harness.router.configuration_digest());
    assert_eq!(default, [256, 118, 235, 64]);
    assert_eq!(resize(&mut harness, Some(100_000)), [977, 1172, 2344, 244]);
    assert_eq!(harness.router.size().max_rooms(), 100_000);
    assert_eq!(resize(&mut harness, Some(10)), [256, 64, 64, 64]);
    assert_ne!(harness.router.configuration_digest(), digest);
    assert_eq!(resize(&mut harness, None), default);
    assert_eq!(harness.router.configuration_digest(), digest);
}

#[test]
fn values_that_were_set_at_level_5_are_kept() {
    let mut harness = at_level(5, 512);
    set_budget(&mut harness, "roster", 20 << 20);
    harness.propose(1, &Command::Raise { to: Level(6) });
    assert_eq!(limits(&harness), [512, 20, 235, 128]);
    assert_eq!(resize(&mut harness, Some(100_000)), [512, 20, 2344, 128]);
}

#[test]
fn lowered_state_bytes_still_lower_the_budgets_until_a_size_is_set() {
    let mut harness = at_level(6, 64);
    assert_eq!(limits(&harness), [64, 16, 16, 16]);
    assert_eq!(resize(&mut harness, Some(10_000)), [64, 118, 235, 16]);
}
