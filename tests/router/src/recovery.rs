//! Clusters that begin anew from one copy of the state.

use super::*;

/// Every node has a bridge or a client: `a` and `c` can be resumed, `b`, the user's client and one
/// connection of `c` cannot. Something waits for each.
fn busy() -> Harness {
    let mut cluster = Harness::new();
    let user = Command::PutUser {
        name: "u",
        expected: 0,
        sealed: b"sealed",
        max_users: 2,
    };
    cluster.propose(1, &user);
    let share = Command::ShareBridge {
        domain: "c.example.test",
        shared: true,
    };
    cluster.propose(1, &share);
    let a = cluster.bind(1, 1, "a", true);
    cluster.bind(2, 2, "b", false);
    cluster.bind(2, 3, "c", true);
    cluster.bind(3, 4, "c", false);
    let client = Command::BindResource {
        session: id(5),
        username: "u",
        generation: 1,
        resource: "r",
        on_conflict: OnConflict::Replace,
        max: 9,
    };
    cluster.propose(3, &client);
    let to_client = format!(
        "<message from='a.{DOMAIN}' to='u@{DOMAIN}/r' id='m3' type='chat'><body>x</body></message>"
    );
    let texts = [
        message("a", "a", "m1"),
        message("a", "b", "m2"),
        to_client,
        message("a", "c", "m4"),
        message("a", "c", "m5"),
    ];
    cluster.send(1, 1, a, &texts.each_ref().map(String::as_str));
    // This stream waits for a name that is taken.
    cluster.bind(3, 6, "a", true);
    assert_eq!(cluster.router.contested().count(), 1);
    cluster
}

fn waiting_for_user(cluster: &Harness) -> Vec<String> {
    let user = cluster.router.user("u").expect("there");
    user.offline.after(0).map(short).collect()
}

#[test]
fn a_recovered_cluster_goes_on_with_its_sessions_and_without_the_other_nodes() {
    let mut cluster = busy();
    let before = cluster.router.queued();
    cluster.router.recover(1, true, [1, 2, 3, 4], 1000, 7);
    cluster.index = 1000;
    check(&cluster.router);
    assert_eq!(cluster.router.queued(), before);
    assert_eq!(waiting_for_user(&cluster), ["m3"]);
    assert!(!cluster.router.was_left_behind(1));
    assert!((2..=4).all(|node| cluster.router.was_left_behind(node)));

    // A former member that is restarted still has no effect.
    cluster.restart(2);
    cluster.bind(2, 7, "b", true);
    assert!(cluster.router.session(id(7)).is_none());
    // The node that goes on counts a new run.
    cluster.restart(1);
    let stream = cluster.resume(1, 1, "a", 0);
    assert!(cluster.is_served(1, 1, stream));
    assert_eq!(cluster.waiting(1), ["m1"]);
}

#[test]
fn no_session_is_resumed_at_a_survivor_that_did_not_lead() {
    let mut cluster = busy();
    cluster.router.recover(1, false, [1, 2, 3], 1000, 7);
    cluster.index = 1000;
    check(&cluster.router);
    cluster.restart(1);
    // The bridge may have counted a stanza that only the lost nodes knew.
    cluster.take_events();
    cluster.resume(1, 1, "a", 1);
    assert_eq!(cluster.refusals(), [(id(1), Refusal::ItemNotFound)]);
    let stream = cluster.bind(1, 8, "a", true);
    assert!(cluster.is_served(8, 1, stream));
    assert_eq!(cluster.waiting(8), ["m1"]);
}

#[test]
fn in_a_restored_cluster_everything_still_waits_and_nothing_is_resumed() {
    let mut cluster = busy();
    let before = cluster.router.queued();
    cluster.router.restore("another", 1000, 7);
    cluster.index = 1000;
    check(&cluster.router);
    assert_eq!(cluster.router.cluster(), "another");
    assert_eq!(cluster.router.nodes().count(), 0);
    assert_eq!(cluster.router.queued(), before);
    assert_eq!(waiting_for_user(&cluster), ["m3"]);

    // Nodes count their runs and requests from 1 again.
    cluster.take_events();
    let mut anew = Harness::new();
    (anew.router, anew.index) = (cluster.router, cluster.index);
    anew.resume(9, 1, "a", 0);
    assert_eq!(anew.refusals(), [(id(1), Refusal::ItemNotFound)]);
    for (session, name, waits) in [(11, "a", 1), (12, "b", 1), (13, "c", 2)] {
        let stream = anew.bind(9, session, name, true);
        assert!(anew.is_served(session, 9, stream), "{name}");
        assert_eq!(anew.waiting(session).len(), waits, "{name}");
    }
}

#[test]
fn restored_stanzas_wait_an_hour_for_their_bridge_and_later_ones_as_usual() {
    let mut cluster = busy();
    cluster.raise();
    cluster.router.restore("another", 1000, 7);
    let mut anew = Harness::new();
    anew.router = restored(&snapshot(&cluster.router)).expect("whole");
    anew.index = 1000;
    assert_eq!(anew.session(2).detach_seconds, 3600);
    anew.bind(9, 12, "b", true);
    assert_eq!(anew.session(12).detach_seconds, 0);
}

#[test]
fn a_restored_state_survives_a_snapshot() {
    let mut cluster = busy();
    cluster.router.restore("another", 1000, 7);
    let read = restored(&snapshot(&cluster.router)).expect("whole");
    assert_eq!(read, cluster.router);
}

#[test]
fn a_waiting_stanza_keeps_its_id_through_any_number_of_restores() {
    let mut router = busy().router;
    let ids = |router: &Router| -> Vec<String> {
        let items = router.sessions().flat_map(|(_, it)| it.queue.after(0));
        let accepted = items.filter(|it| it.original);
        let ids: BTreeSet<_> = accepted
            .map(|it| router.stanza_id(it.index, it.offset))
            .collect();
        ids.into_iter().collect()
    };
    router.restore("second", 1000, 7);
    let before = ids(&router);
    assert!(before.len() > 2 && before.iter().all(|it| it.starts_with("cluster-")));
    router.restore("third", 2000, 8);
    let router = restored(&snapshot(&router)).expect("whole");
    assert_eq!(ids(&router), before);
    assert_eq!(router.stanza_id(2001, 0), "third-2001-0");
    assert_eq!(
        testing::former_clusters(&router),
        1,
        "nothing of the second one waits"
    );
}
