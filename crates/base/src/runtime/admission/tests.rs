//! Which connections are admitted or closed while sources connect and disconnect.

use std::net::IpAddr;

use std::net::Ipv4Addr;

use super::*;

const BOUNDS: Bounds = Bounds {
    connections: 100,
    connections_per_source: 50,
    unauthenticated: 8,
    unauthenticated_per_source: 5,
};

fn source(last: u8) -> Source {
    Source::from(IpAddr::V4(Ipv4Addr::new(10, 0, 0, last)))
}

fn admitted(
    admission: &Arc<Admission>,
    source: Source,
    count: usize,
) -> Vec<(ConnectionPermit, Unauthenticated)> {
    (0..count)
        .map(|_| admission.admit(source).expect("there is room"))
        .collect()
}

fn displaced(held: &[(ConnectionPermit, Unauthenticated)]) -> Vec<bool> {
    held.iter()
        .map(|(_, unauthenticated)| unauthenticated.displaced.is_cancelled())
        .collect()
}

fn parsed(address: &str) -> Source {
    Source::from(address.parse::<IpAddr>().expect("an address"))
}

#[test]
fn a_source_is_an_ipv4_address_or_an_ipv6_network() {
    assert_eq!(parsed("::ffff:10.0.0.1"), parsed("10.0.0.1"));
    assert_ne!(parsed("::ffff:10.0.0.1"), parsed("::ffff:10.0.0.2"));
    assert_eq!(parsed("2001:db8:0:1::1"), parsed("2001:db8:0:1:ffff::"));
    assert_ne!(parsed("2001:db8:0:1::1"), parsed("2001:db8:0:2::1"));
}

#[test]
fn one_source_cannot_take_more_than_its_share() {
    let admission = Admission::new(BOUNDS);
    let held = admitted(&admission, source(1), 5);
    let refused = admission.admit(source(1)).err();
    assert_eq!(refused, Some(Refused::Limit("unauthenticated_per_address")));
    assert_eq!(displaced(&held), [false; 5]);
    admission.admit(source(2)).expect("others come in");
}

#[test]
fn a_newcomer_displaces_the_oldest_of_the_source_with_the_most() {
    let admission = Admission::new(BOUNDS);
    let one = admitted(&admission, source(1), 5);
    let two = admitted(&admission, source(2), 3);
    let newcomer = admitted(&admission, source(3), 1);
    assert_eq!(displaced(&one), [true, false, false, false, false]);
    assert_eq!(displaced(&two), [false; 3]);
    assert_eq!(displaced(&newcomer), [false]);
    assert_eq!(admission.unauthenticated(), BOUNDS.unauthenticated);
    // A displaced connection frees no second permit when it ends.
    drop(one);
    assert_eq!(admission.unauthenticated(), 4);
}

#[test]
fn a_source_with_its_fair_part_displaces_nobody() {
    let admission = Admission::new(BOUNDS);
    let one = admitted(&admission, source(1), 4);
    let two = admitted(&admission, source(2), 4);
    let refused = admission.admit(source(2)).err();
    assert_eq!(refused, Some(Refused::Limit("unauthenticated")));
    assert_eq!(displaced(&one), [false; 4]);
    assert_eq!(displaced(&two), [false; 4]);
}

#[tokio::test]
async fn where_every_slot_is_of_another_source_the_next_waits_for_one() {
    let admission = Admission::new(BOUNDS);
    let mut held: Vec<_> = (1..=8)
        .flat_map(|number| admitted(&admission, source(number), 1))
        .collect();
    assert_eq!(admission.admit(source(9)).err(), Some(Refused::Wait));
    held.pop();
    admission.freed().await;
    admission.admit(source(9)).expect("one is gone");
}

#[test]
fn who_proved_a_secret_keeps_the_connection_and_gives_back_the_slot() {
    let admission = Admission::new(Bounds {
        connections: 3,
        ..BOUNDS
    });
    let permits: Vec<_> = admitted(&admission, source(1), 3)
        .into_iter()
        .map(|(permit, _)| permit)
        .collect();
    assert_eq!(admission.unauthenticated(), 0);
    let refused = admission.admit(source(2)).err();
    assert_eq!(refused, Some(Refused::Limit("connections")));
    drop(permits);
    admission.admit(source(2)).expect("there is room again");
    assert!(
        admission.table().per_source.len() <= 1,
        "nothing is kept of who is gone"
    );
}

#[test]
fn connections_of_a_source_are_bounded_whether_proved_or_not() {
    let admission = Admission::new(Bounds {
        connections_per_source: 2,
        ..BOUNDS
    });
    let _slots: Vec<_> = admitted(&admission, source(1), 2)
        .into_iter()
        .map(|(permit, _)| permit)
        .collect();
    let refused = admission.admit(source(1)).err();
    assert_eq!(refused, Some(Refused::Limit("connections_per_address")));
}

/// The bounds that apply without settings for addresses.
const USUAL: Bounds = Bounds {
    connections_per_source: 100,
    unauthenticated_per_source: 0,
    ..BOUNDS
};

fn clients(
    admission: &Arc<Admission>,
    source: Source,
    count: usize,
) -> Vec<(ConnectionPermit, Unauthenticated)> {
    (0..count)
        .map(|_| admission.admit_client(source).expect("there is room"))
        .collect()
}

/// A letter for each client: it has a **p**lace, **w**aits, or was **d**isplaced.
fn states(held: &[(ConnectionPermit, Unauthenticated)]) -> String {
    let state = |one: &Unauthenticated| match (&one.displaced, &one.placed) {
        (displaced, _) if displaced.is_cancelled() => 'd',
        (_, placed) if placed.is_cancelled() => 'p',
        _ => 'w',
    };
    held.iter().map(|(_, one)| state(one)).collect()
}

#[test]
fn the_clients_of_one_source_wait_in_order_and_leave_slots_to_others() {
    let admission = Admission::new(USUAL);
    let mut crowd = clients(&admission, source(1), 8);
    assert_eq!(states(&crowd), "ppppwwww");
    assert_eq!(states(&clients(&admission, source(2), 3)), "ppw");
    // One has authenticated, and one has gone while it waited.
    crowd.remove(4);
    crowd.remove(0);
    assert_eq!(states(&crowd), "ppppww");
    assert_eq!(admission.unauthenticated(), 6);
    drop(crowd);
    assert_eq!(admission.unauthenticated(), 0);
}

#[test]
fn the_next_slot_goes_to_the_source_with_the_fewest() {
    let admission = Admission::new(USUAL);
    let mut one = clients(&admission, source(1), 8);
    let two = clients(&admission, source(2), 4);
    assert_eq!(states(&two), "ppww");
    one.remove(0);
    assert_eq!(states(&one), "pppwwww");
    assert_eq!(states(&two), "pppw");
}

#[test]
fn bridges_need_no_slot_that_clients_have() {
    let admission = Admission::new(USUAL);
    let crowd: Vec<_> = (1..=10)
        .flat_map(|number| clients(&admission, source(number), 1))
        .collect();
    assert_eq!(states(&admitted(&admission, source(1), 8)), "pppppppp");
    assert_eq!(states(&crowd), "ppppppppww");
}

#[test]
fn a_limit_that_is_set_for_addresses_closes_clients_also_if_they_could_wait() {
    let admission = Admission::new(BOUNDS);
    let _held = clients(&admission, source(1), 5);
    let limit = Some(Refused::Limit("unauthenticated_per_address"));
    assert_eq!(admission.admit_client(source(1)).err(), limit);
    assert_eq!(admission.admit(source(1)).err(), limit);
}

#[test]
fn clients_that_wait_keep_nobody_from_connecting() {
    let admission = Admission::new(Bounds {
        connections: 8,
        ..USUAL
    });
    let crowd = clients(&admission, source(1), 8);
    let refused = admission.admit_client(source(1)).err();
    assert_eq!(refused, Some(Refused::Limit("connections")));
    let others = [
        clients(&admission, source(2), 1),
        admitted(&admission, source(1), 1),
    ];
    assert_eq!(others.each_ref().map(|one| states(one)), ["p", "p"]);
    assert_eq!(states(&crowd), "ppppwwdd");
}

#[tokio::test(start_paused = true)]
async fn only_a_client_that_is_slow_by_itself_loses_its_slot() {
    let admission = Admission::new(USUAL);
    let held = [(1, 4), (2, 2), (3, 1), (4, 1), (5, 1)];
    let held = held.map(|(number, count)| clients(&admission, source(number), count));
    let all = || held.each_ref().map(|one| states(one)).join(" ");
    let _in_our_queue = held[0][0].1.requester.stopwatch.pause();
    let displacing = tokio::time::timeout(SLOW_THRESHOLD * 2, admission.displace_slow());
    let early = async {
        sleep(SLOW_THRESHOLD / 2).await;
        all()
    };
    assert_eq!(tokio::join!(displacing, early).1, "pppp pp p p w");
    assert_eq!(all(), "pdpp pp p p p");
}

#[test]
fn a_changed_maximum_applies_to_the_next_connection() {
    let admission = Admission::new(BOUNDS);
    let _held = admitted(&admission, source(1), 2);
    admission.set_connections(2, 2);
    assert_eq!(
        admission.admit(source(2)).err(),
        Some(Refused::Limit("connections"))
    );
    admission.set_connections(3, 2);
    assert_eq!(
        admission.admit(source(1)).err(),
        Some(Refused::Limit("connections_per_address"))
    );
    assert!(admission.admit(source(2)).is_ok());
}
