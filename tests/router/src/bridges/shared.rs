//! Shared bridges: which connections are accepted, and which stanzas they get.

use super::*;

pub(super) const A: &str = "a.example.test";

pub(super) fn share(cluster: &mut Harness, shared: bool) {
    cluster.propose(1, &Command::ShareBridge { domain: A, shared });
}

/// `a` is shared. `b` is session 100 at node 2 and sends stanzas.
pub(super) fn shared() -> (Harness, u64) {
    shared_with(Limits::default())
}

pub(super) fn shared_with(limits: Limits) -> (Harness, u64) {
    let mut cluster = Harness::with_limits(limits);
    share(&mut cluster, true);
    let stream = cluster.bind(2, 100, "b", true);
    cluster.take_events();
    (cluster, stream)
}

/// A message from user `u<user>` of `b` to an address at `a`.
pub(super) fn said(user: u32, id: &str) -> String {
    format!("<message from='u{user}@b.{DOMAIN}/r' to='line@a.{DOMAIN}' id='{id}'/>")
}

pub(super) fn iq(kind: &str, from: &str, to: &str, id: &str) -> String {
    format!("<iq type='{kind}' from='{from}' to='{to}' id='{id}'><q xmlns='q'/></iq>")
}

/// Sends one message from each user, with the id `<user>-<round>`.
pub(super) fn round(cluster: &mut Harness, stream: u64, users: u32, round: u32) {
    for user in 0..users {
        let text = said(user, &format!("{user}-{round}"));
        cluster.send(2, 100, stream, &[&text]);
    }
}

/// The sessions where the messages of a user wait.
pub(super) fn place_of(cluster: &Harness, sessions: &[u128], user: u32) -> Vec<u128> {
    let begins = format!("{user}-");
    let waits = |session: &u128| {
        let waiting = cluster.waiting(*session);
        waiting.iter().any(|id| id.starts_with(&begins))
    };
    sessions.iter().copied().filter(waits).collect()
}

#[test]
fn as_many_connections_as_may_be_serve_a_shared_bridge() {
    let (mut cluster, _) = shared();
    let max = MAX_CONNECTIONS as u128;
    for session in 1..=max {
        let stream = cluster.bind(3, session, "a", session % 2 == 0);
        assert!(cluster.is_served(session, 3, stream));
    }
    assert_eq!(cluster.refusals(), []);
    cluster.bind(3, 50, "a", true);
    assert_eq!(cluster.refusals(), [(id(50), Refusal::Conflict)]);
    assert_eq!(cluster.router.contested().count(), 0, "nobody waits");
    let bridge = cluster.router.bridge(A).expect("it is there");
    assert!(bridge.sessions().eq((1..=max).map(id)), "oldest first");
    // Detached sessions give up their places, the one that has waited longest first.
    for session in [4, 2] {
        let stream = cluster.session(session).stream;
        cluster.detach(3, session, stream, false);
    }
    let stream = cluster.bind(3, 51, "a", true);
    assert!(cluster.is_served(51, 3, stream));
    assert_eq!(cluster.router.session(id(4)), None);
    assert!(cluster.router.session(id(2)).is_some());
}

#[test]
fn a_further_connection_needs_a_secret_of_this_bridge() {
    let (mut cluster, _) = shared();
    cluster.bind(3, 1, "a", true);
    let bind = Command::Bind {
        session: id(2),
        domain: A,
        generation: 2,
        managed: true,
    };
    cluster.propose(3, &bind);
    assert_eq!(cluster.refusals(), [(id(2), Refusal::NotAuthorized)]);
    // The secret of another bridge does not allow to resume these sessions.
    cluster.resume(3, 1, "b", 0);
    assert_eq!(cluster.refusals(), [(id(1), Refusal::ItemNotFound)]);
    cluster.bind(3, 3, "c", true);
    cluster.bind(4, 4, "c", true);
    assert_eq!(
        cluster.router.contested().count(),
        1,
        "others are as before"
    );
}

#[test]
fn a_conversation_stays_at_one_connection_and_all_have_some() {
    let (mut cluster, b) = shared();
    for session in 1..=3 {
        cluster.bind(3, session, "a", true);
    }
    for number in 0..3 {
        round(&mut cluster, b, 60, number);
    }
    for user in 0..60 {
        let at = place_of(&cluster, &[1, 2, 3], user);
        assert_eq!(at.len(), 1, "{user} is at {at:?}");
        let own: Vec<String> = cluster
            .waiting(at[0])
            .into_iter()
            .filter(|id| id.starts_with(&format!("{user}-")))
            .collect();
        assert_eq!(
            own,
            (0..3).map(|n| format!("{user}-{n}")).collect::<Vec<_>>()
        );
    }
    for session in 1..=3 {
        assert!(cluster.session(session).queue.len() > 30, "{session}");
    }
}

#[test]
fn a_newcomer_gets_a_conversation_once_nothing_of_it_waits_elsewhere() {
    let (mut cluster, b) = shared();
    let first = cluster.bind(3, 1, "a", true);
    round(&mut cluster, b, 40, 0);
    cluster.bind(4, 2, "a", true);
    round(&mut cluster, b, 40, 1);
    assert_eq!(
        cluster.session(2).queue.len(),
        0,
        "all wait at the first one"
    );
    cluster.acknowledge(3, 1, first, 79);
    round(&mut cluster, b, 40, 2);
    let moved: Vec<u32> = (0..40)
        .filter(|user| place_of(&cluster, &[1, 2], *user) == [2])
        .collect();
    assert!(moved.len() > 8, "{moved:?}");
    // The last message was not confirmed.
    assert_eq!(place_of(&cluster, &[1, 2], 39), [1]);
    assert!(cluster.waiting(1).contains(&"39-2".to_owned()));
}

#[test]
fn the_answer_to_a_request_goes_to_whoever_asked() {
    let (mut cluster, b) = shared();
    let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", true));
    let (them, us) = ("u@b.example.test/r", "line@a.example.test/x");
    for (at, stream) in streams.into_iter().enumerate() {
        let id = format!("q{at}");
        cluster.send(3, at as u128 + 1, stream, &[&iq("get", us, them, &id)]);
    }
    assert_eq!(cluster.waiting(100), ["q0", "q1", "q2"]);
    let kept = cluster.router.persistent_bytes();
    assert!(kept > 0);
    for (kind, at) in [("error", 2), ("result", 0), ("result", 1)] {
        let answer = iq(kind, them, us, &format!("q{at}"));
        cluster.send(2, 100, b, &[&answer]);
    }
    for session in 1..=3 {
        assert_eq!(cluster.waiting(session), [format!("q{}", session - 1)]);
    }
    assert_eq!(
        cluster.router.persistent_bytes(),
        0,
        "nothing is waited for"
    );
}

#[test]
fn connections_that_use_the_same_ids_get_their_own_answers() {
    let (mut cluster, b) = shared();
    let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", true));
    let (them, us) = ("u@b.example.test", "a.example.test");
    for (session, stream) in (1..).zip(streams) {
        cluster.send(3, session, stream, &[&iq("get", us, them, "1")]);
    }
    let restored = restored(&snapshot(&cluster.router)).expect("whole");
    assert_eq!(restored, cluster.router);
    for session in 1..=3 {
        cluster.send(2, 100, b, &[&iq("result", them, us, "1")]);
        let answered = (1..=3).map(|at| cluster.waiting(at).len());
        assert!(answered.eq((1..=3).map(|at| usize::from(at <= session))));
    }
    assert_eq!(cluster.router.persistent_bytes(), 0);
}

#[test]
fn what_was_asked_before_a_bridge_was_shared_is_answered_to_the_connection_that_it_had() {
    let mut cluster = Harness::new();
    let b = cluster.bind(2, 100, "b", true);
    let first = cluster.bind(3, 1, "a", true);
    let ids: Vec<String> = (0..20).map(|number| format!("q{number}")).collect();
    let us = |id: &str| format!("{id}@a.example.test");
    for id in &ids {
        cluster.send(3, 1, first, &[&iq("get", &us(id), "u@b.example.test", id)]);
    }
    share(&mut cluster, true);
    cluster.bind(4, 2, "a", true);
    for id in &ids {
        cluster.send(2, 100, b, &[&iq("result", "u@b.example.test", &us(id), id)]);
    }
    assert_eq!(cluster.waiting(1), ids);
}

#[test]
fn an_error_of_the_cluster_goes_to_whoever_asked_too() {
    let (mut cluster, b) = shared();
    let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", true));
    for (at, stream) in streams.into_iter().enumerate() {
        let text = iq(
            "get",
            "line@a.example.test",
            "u@b.example.test",
            &format!("q{at}"),
        );
        cluster.send(3, at as u128 + 1, stream, &[&text]);
    }
    cluster.detach(2, 100, b, false);
    cluster.expire(100, 1);
    for session in 1..=3 {
        let expected = format!("q{}!remote-server-timeout", session - 1);
        assert_eq!(cluster.waiting(session), [expected]);
    }
}

#[test]
fn the_answer_for_one_that_is_gone_goes_to_those_that_stay() {
    let (mut cluster, b) = shared();
    let first = cluster.bind(3, 1, "a", true);
    cluster.bind(3, 2, "a", true);
    let (them, us) = ("u@b.example.test", "line@a.example.test");
    let asks = [iq("get", us, them, "q1"), iq("set", us, them, "q2")];
    cluster.send(3, 1, first, &[&asks[0], &asks[1]]);
    cluster.send(2, 100, b, &[&iq("result", them, us, "q1")]);
    assert_eq!(cluster.waiting(1), ["q1"]);
    cluster.detach(3, 1, first, true);
    assert_eq!(cluster.router.persistent_bytes(), 0);
    cluster.send(2, 100, b, &[&iq("error", them, us, "q2")]);
    assert_eq!(cluster.waiting(2), ["q1", "q2"]);
}

#[test]
fn of_requests_that_are_never_answered_the_oldest_are_forgotten() {
    let (mut cluster, _) = shared();
    let oldest = cluster.bind(3, 1, "a", true);
    let asker = cluster.bind(3, 2, "a", true);
    let ask = |number: usize| {
        iq(
            "get",
            "line@a.example.test",
            "u@b.example.test",
            &number.to_string(),
        )
    };
    let texts: Vec<String> = (0..testing::MAX_REQUESTS + 2).map(ask).collect();
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    cluster.send(3, 2, asker, &texts);
    let full = testing::MAX_REQUESTS as u64 * testing::REQUEST_COST;
    assert_eq!(cluster.router.persistent_bytes(), full);
    let stream = cluster.session(100).stream;
    let answer = |number: usize| {
        iq(
            "result",
            "u@b.example.test",
            "line@a.example.test",
            &number.to_string(),
        )
    };
    cluster.send(2, 100, stream, &[&answer(5), &answer(2), &answer(0)]);
    assert_eq!(cluster.waiting(2), ["5", "2"]);
    assert_eq!(cluster.waiting(1), ["0"], "it may have asked alone once");
    cluster.detach(3, 1, oldest, false);
    cluster.send(2, 100, stream, &[&answer(1)]);
    assert_eq!(cluster.waiting(2), ["5", "2", "1"]);
    assert_eq!(
        cluster.router.persistent_bytes(),
        full - 2 * testing::REQUEST_COST
    );
}

#[test]
fn bounds_of_a_bridge_are_those_of_each_connection() {
    let (mut cluster, b) = shared();
    for session in 1..=2 {
        cluster.bind(3, session, "a", true);
    }
    let limits = BridgeLimits {
        queue_stanzas: 3,
        ..BridgeLimits::default()
    };
    cluster.propose(1, &Command::LimitBridge { domain: A, limits });
    round(&mut cluster, b, 30, 0);
    for session in 1..=2 {
        assert_eq!(cluster.session(session).queue.len(), 3);
    }
    assert_eq!(cluster.router.ledger().bounced, 24);
}

#[test]
fn a_snapshot_has_all_of_a_shared_bridge_and_goes_on_alike() {
    let (mut cluster, b) = shared();
    let streams = [1_u128, 2, 3].map(|session| cluster.bind(3, session, "a", session != 3));
    round(&mut cluster, b, 30, 0);
    let request = iq("get", "line@a.example.test", "u@b.example.test", "q");
    cluster.send(3, 2, streams[1], &[&request]);
    cluster.acknowledge(3, 1, streams[0], 3);
    let mut other = restored(&snapshot(&cluster.router)).expect("whole");
    assert_eq!(other, cluster.router);
    assert_eq!(other.digest(), cluster.router.digest());
    check(&other);
    let answer = iq("result", "u@b.example.test", "line@a.example.test", "q");
    let [command, raw] = pack(id(100), b, &[&answer, &said(7, "7-1")]);
    let detach = Command::Detach {
        session: id(3),
        stream: streams[2],
        closed: false,
    };
    for (node, pieces) in [(2, vec![command, raw]), (3, vec![detach.encode()])] {
        let mut batch = BatchBuilder::new(9, 64);
        batch.chunk(cluster.header(node, cluster.next_request(node), 1), &pieces);
        let batch = batch.finish();
        cluster.entry(&batch);
        other
            .apply(cluster.index, &batch, &mut Vec::new())
            .expect("readable");
        assert_eq!(other, cluster.router);
    }
    assert_eq!(cluster.router.session(id(3)), None);
}

#[test]
fn sharing_is_part_of_the_configuration() {
    let mut cluster = Harness::new();
    let before = cluster.router.configuration_digest();
    share(&mut cluster, true);
    assert_ne!(cluster.router.configuration_digest(), before);
    share(&mut cluster, false);
    assert_eq!(cluster.router.configuration_digest(), before);
}
