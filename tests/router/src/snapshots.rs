//! Snapshots and digests.

mod digests;

use super::contacts::{Fixture, bare, full};
use super::*;

/// A state in which every field has a value.
fn rich() -> Harness {
    let mut cluster = Harness::new();
    let a = cluster.bind(2, 1, "a", true);
    let b = cluster.bind(3, 2, "b", false);
    cluster.send(
        2,
        1,
        a,
        &[&message("a", "b", "m1"), &message("a", "x", "m2")],
    );
    cluster.send(
        3,
        2,
        b,
        &[&message("b", "a", "m3"), &message("b", "a", "m4")],
    );
    cluster.acknowledge(2, 1, a, 1);
    cluster.bind(4, 3, "b", true);
    cluster.propose(
        3,
        &Command::Unconfirmed {
            session: id(2),
            stream: b,
            on: true,
        },
    );
    cluster.detach(2, 1, a, false);
    cluster.resume(4, 1, "a", 2);
    cluster.propose(1, &Command::ForgetNode { node: 2 });
    cluster.propose(
        1,
        &Command::RotateSecret {
            domain: "c.example.test",
            expected: 1,
            sealed: b"2",
        },
    );
    cluster
}

#[test]
fn a_restored_state_is_the_same_and_goes_on_alike() {
    let mut cluster = rich();
    let mut restored = restored(&snapshot(&cluster.router)).expect("whole");
    assert_eq!(restored, cluster.router);
    assert_eq!(restored.digest(), cluster.router.digest());
    check(&restored);
    let mut batch = BatchBuilder::new(9, 64);
    let evict = Command::Evict {
        session: id(2),
        epoch: 1,
        newcomer: id(3),
    };
    batch.chunk(
        cluster.header(1, cluster.next_request(1), 1),
        &[evict.encode()],
    );
    let batch = batch.finish();
    cluster.entry(&batch);
    restored
        .apply(cluster.index, &batch, &mut Vec::new())
        .expect("readable");
    assert_eq!(restored, cluster.router);
    assert_eq!(snapshot(&restored), snapshot(&cluster.router));
}

#[test]
fn a_clone_shares_users_and_sessions_and_keeps_its_state() {
    let mut fixture = Fixture::new();
    let (clone, bytes) = (
        fixture.harness.router.clone(),
        snapshot(&fixture.harness.router),
    );
    let router = &fixture.harness.router;
    let mut sessions = router.sessions();
    assert!(sessions.all(|(id, it)| {
        clone
            .session(id)
            .is_some_and(|other| std::ptr::eq(it, other))
    }));
    drop(sessions);
    fixture.presence(0, "x@c.example.test/r", "");
    change_user(
        &mut fixture.harness.router,
        "u",
        testing::drop_first_resource,
    );
    let is_shared = |name| {
        let [one, other] =
            [&fixture.harness.router, &clone].map(|it| it.user(name).expect("a user"));
        std::ptr::eq(one, other)
    };
    assert_eq!(["u", "v"].map(is_shared), [false, true]);
    assert_eq!(snapshot(&clone), bytes);
}

#[test]
fn the_totals_are_the_sums_over_all_users() {
    let mut router = richer();
    change_user(&mut router, "v", testing::drop_offline_message);
    let sum = |of: fn(&User) -> usize| router.users().map(|(_, it)| of(it)).sum::<usize>();
    let totals = router.user_totals();
    assert_eq!(
        [totals.users, totals.sessions, totals.offline_stanzas],
        [
            sum(|_| 1),
            sum(|it| it.sessions.len()),
            sum(|it| it.offline.len())
        ]
    );
    assert!(totals.sessions > 0 && totals.offline_stanzas > 0);
}

#[test]
fn a_snapshot_that_is_cut_or_has_a_tail_is_malformed() {
    let bytes = snapshot(&rich().router);
    for len in 0..bytes.len() {
        assert!(restored(&bytes[..len]).is_err(), "{len}");
    }
    assert!(restored(&[&bytes[..], b"x"].concat()).is_err());
    let mut other = bytes.to_vec();
    other[0] = 4;
    let error = restored(&other).expect_err("is refused").to_string();
    assert!(error.contains("unknown version of snapshot"), "{error}");
}

/// Like [`rich`], with a user who has contacts, an available client and waiting stanzas, and with a
/// shared bridge that has sent a request.
fn richer() -> Router {
    let mut fixture = Fixture::new();
    fixture.available(0);
    fixture.presence(0, &bare(1), "subscribe");
    fixture.presence(0, "x@c.example.test/r", "");
    let cluster = &mut fixture.harness;
    let share = Command::ShareBridge {
        domain: "b.example.test",
        shared: true,
    };
    cluster.propose(1, &share);
    let b = cluster.bind(1, 50, "b", true);
    let to_user = |id: &str| format!("<message from='b.{DOMAIN}' to='{}' id='{id}'/>", bare(1));
    let ask =
        format!("<iq type='get' from='b.{DOMAIN}' to='u@{DOMAIN}/r' id='q'><q xmlns='q'/></iq>");
    cluster.send(
        1,
        50,
        b,
        &[&to_user("w1"), &to_user("w2"), &to_user("w3"), &ask],
    );
    let from = full(0);
    for id in ["m1", "m2", "m3"] {
        fixture.send(
            0,
            &format!("<message from='{from}' to='b.{DOMAIN}' id='{id}'/>"),
        );
    }
    fixture.harness.router
}

/// Like [`richer`], with what only [`rich`] has.
pub(super) fn everything() -> Router {
    testing::state_of_version_5(richer(), rich().router)
}
