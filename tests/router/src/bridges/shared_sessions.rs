//! Sessions of a shared bridge begin and end: what happens to their queues.

use super::shared::{A, iq, place_of, round, said, share, shared, shared_with};
use super::*;

#[test]
fn one_that_ends_hands_over_in_order_and_the_last_one_leaves_its_queue_with_the_name() {
    for managed in [true, false] {
        let (mut cluster, b) = shared();
        let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", managed));
        round(&mut cluster, b, 30, 0);
        round(&mut cluster, b, 30, 1);
        cluster.take_events();
        cluster.detach(3, 1, streams[0], true);
        assert_eq!(cluster.router.session(id(1)), None);
        assert!(cluster.take_events().contains(&ApplyEvent::Session(id(1))));
        for user in 0..30 {
            let at = place_of(&cluster, &[2, 3], user);
            assert_eq!(at.len(), 1);
            let waiting = cluster.waiting(at[0]);
            let position = |id: String| waiting.iter().position(|other| *other == id);
            assert!(position(format!("{user}-0")) < position(format!("{user}-1")));
        }
        for session in [2, 3] {
            let session = cluster.session(session);
            assert_eq!(
                session.carried,
                session.queue.end(),
                "repeats are known as such"
            );
        }
        cluster.detach(3, 2, streams[1], true);
        assert_eq!(cluster.session(3).queue.len(), 60);
        cluster.detach(3, 3, streams[2], true);
        assert_eq!(cluster.session(3).queue.len(), 60, "it waits with the name");
        cluster.bind(4, 4, "a", managed);
        assert_eq!(cluster.router.session(id(3)), None);
        assert_eq!(cluster.session(4).queue.len(), 60);
        assert_eq!(cluster.session(4).carried, 60);
    }
}

#[test]
fn one_that_is_lost_waits_if_it_can_be_resumed_and_else_hands_over() {
    let (mut cluster, b) = shared();
    let managed = cluster.bind(3, 1, "a", true);
    let plain = cluster.bind(4, 2, "a", false);
    cluster.bind(2, 3, "a", true);
    round(&mut cluster, b, 30, 0);
    let at_first = cluster.session(1).queue.len();
    cluster.detach(4, 2, plain, false);
    assert_eq!(cluster.router.session(id(2)), None);
    let waiting = cluster.session(1).queue.len();
    assert!(waiting > at_first);
    cluster.detach(3, 1, managed, false);
    // Conversations with waiting stanzas stay. New ones go to other sessions.
    let user = (0..30).find(|user| place_of(&cluster, &[1, 3], *user) == [1]);
    cluster.send(2, 100, b, &[&said(user.expect("some"), "open")]);
    for user in 30..60 {
        cluster.send(2, 100, b, &[&said(user, &format!("{user}-new"))]);
    }
    assert_eq!(cluster.session(1).queue.len(), waiting + 1);
    assert_eq!(cluster.waiting(1).last().map(String::as_str), Some("open"));
    let resumed = cluster.resume(4, 1, "a", 0);
    assert!(cluster.is_served(1, 4, resumed));
    assert_eq!(cluster.session(1).carried, waiting as u64 + 1);
    let h = cluster.session(1).queue.len() as u32;
    cluster.detach(4, 1, resumed, false);
    let again = cluster.resume(4, 1, "a", h);
    assert_eq!(cluster.waiting(1), [""; 0]);
    // A session that expires hands over its queue too. Only the queue of the last session is
    // answered by errors.
    round(&mut cluster, b, 30, 1);
    let waiting = cluster.session(1).queue.len() + cluster.session(3).queue.len();
    assert!(!cluster.session(1).queue.is_empty());
    cluster.detach(4, 1, again, false);
    let epoch = cluster.session(1).epoch;
    cluster.expire(1, epoch);
    assert_eq!(cluster.router.session(id(1)), None);
    assert_eq!(cluster.session(3).queue.len(), waiting);
    assert_eq!(cluster.router.ledger().expired, 0);
    let stream = cluster.session(3).stream;
    cluster.detach(2, 3, stream, false);
    cluster.expire(3, 1);
    assert_eq!(cluster.router.ledger().expired, waiting as u64);
}

#[test]
fn a_node_that_is_gone_takes_all_its_connections_with_it() {
    let (mut cluster, b) = shared();
    for (node, session, managed) in [(3, 1, false), (3, 2, false), (3, 3, true), (4, 4, false)] {
        cluster.bind(node, session, "a", managed);
    }
    round(&mut cluster, b, 40, 0);
    let (waits, all) = (cluster.session(3).queue.len(), 40);
    let gone = Command::NodeDown { node: 3, run: 1 };
    cluster.propose(1, &gone);
    let left: Vec<SessionId> = cluster
        .router
        .bridge(A)
        .expect("it is there")
        .sessions()
        .collect();
    assert_eq!(left, [id(3), id(4)]);
    assert_eq!(
        cluster.session(3).queue.len() + cluster.session(4).queue.len(),
        all
    );
    assert_eq!(
        cluster.session(3).queue.len(),
        waits,
        "those that are attached come first"
    );
}

#[test]
fn what_does_not_fit_where_it_is_handed_over_is_answered_once() {
    let (mut cluster, b) = shared_with(Limits {
        queue_stanzas: 8,
        ..Limits::default()
    });
    let first = cluster.bind(3, 1, "a", true);
    cluster.bind(4, 2, "a", true);
    // Both queues are full before the last messages are sent.
    round(&mut cluster, b, 60, 0);
    let (one, two) = (
        cluster.session(1).queue.len(),
        cluster.session(2).queue.len(),
    );
    assert_eq!((one, two), (8, 8));
    let bounced = cluster.router.ledger().bounced;
    cluster.detach(3, 1, first, true);
    assert_eq!(cluster.session(2).queue.len(), 8);
    assert_eq!(cluster.router.ledger().bounced, bounced);
    assert_eq!(cluster.router.ledger().expired, 8);
}

#[test]
fn when_sharing_begins_who_waits_for_the_name_is_let_in() {
    let mut cluster = Harness::new();
    let b = cluster.bind(2, 100, "b", true);
    let first = cluster.bind(3, 1, "a", true);
    round(&mut cluster, b, 20, 0);
    let second = cluster.bind(4, 2, "a", false);
    assert_eq!(cluster.router.contested().count(), 1);
    share(&mut cluster, true);
    assert!(cluster.is_served(1, 3, first) && cluster.is_served(2, 4, second));
    // The answer to its probe may still arrive.
    cluster.propose(
        3,
        &Command::Keep {
            session: id(1),
            stream: first,
        },
    );
    assert_eq!(cluster.refusals(), []);
    round(&mut cluster, b, 20, 1);
    assert_eq!(
        cluster.session(2).queue.len(),
        0,
        "what waits already is in order"
    );
    share(&mut cluster, true);
    assert!(cluster.is_served(2, 4, second));
}

#[test]
fn when_sharing_ends_the_oldest_that_is_attached_stays_and_has_all() {
    let (mut cluster, b) = shared();
    let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", true));
    round(&mut cluster, b, 30, 0);
    round(&mut cluster, b, 30, 1);
    let request = iq("get", "line@a.example.test", "u@b.example.test", "q");
    cluster.send(3, 2, streams[1], &[&request]);
    cluster.detach(3, 1, streams[0], false);
    cluster.take_events();
    share(&mut cluster, false);
    let events = cluster.take_events();
    for gone in [1, 3] {
        assert_eq!(cluster.router.session(id(gone)), None);
        assert!(events.contains(&ApplyEvent::Session(id(gone))));
    }
    assert!(cluster.is_served(2, 3, streams[1]));
    let waiting = cluster.waiting(2);
    assert_eq!(waiting.len(), 60);
    for user in 0..30 {
        let position = |round: u32| {
            let id = format!("{user}-{round}");
            waiting.iter().position(|other| *other == id)
        };
        assert!(position(0) < position(1), "{user}");
    }
    cluster.bind(4, 4, "a", true);
    assert_eq!(
        cluster.router.contested().count(),
        1,
        "it is as any other again"
    );
    let unknown = Command::ShareBridge {
        domain: "x.example.test",
        shared: true,
    };
    cluster.take_events();
    cluster.propose(1, &unknown);
    let refused = |events: &ApplyEvent| matches!(events, ApplyEvent::Configured { result, .. } if *result == Err(ConfigureError::Unknown));
    assert!(cluster.take_events().iter().any(refused));
}

#[test]
fn a_removed_bridge_ends_all_its_connections_and_answers_all_that_waits() {
    let (mut cluster, b) = shared();
    for session in 1..=3 {
        cluster.bind(3, session, "a", session < 3);
    }
    round(&mut cluster, b, 30, 0);
    cluster.propose(1, &Command::RemoveBridge { domain: A });
    for session in 1..=3 {
        assert_eq!(cluster.router.session(id(session)), None);
    }
    assert_eq!(cluster.router.ledger().expired, 30);
    assert_eq!(cluster.waiting(100).len(), 30);
}
