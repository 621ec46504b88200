//! A silent node keeps its sessions, unless other streams claim them.

use super::*;

const SILENT: Command<'_> = Command::NodeSilent { node: 2, run: 1 };

fn cluster() -> Harness {
    let mut cluster = Harness::new();
    cluster.raise();
    cluster
}

#[test]
fn a_silent_node_continues_where_it_paused() {
    let mut cluster = cluster();
    let stream = cluster.bind(2, 1, "a", false);
    cluster.propose(1, &SILENT);
    let copy = restored(&snapshot(&cluster.router)).expect("readable");
    assert!(!copy.is_reachable(cluster.session(1)));

    cluster.send(2, 1, stream, &[&message("a", "a", "meanwhile")]);
    assert_eq!(cluster.waiting(1), ["meanwhile"]);

    cluster.bind(3, 2, "a", false);
    assert!(
        cluster.is_served(1, 2, stream),
        "it may defend its name again"
    );
}

#[test]
fn a_newcomer_takes_the_name_of_a_bridge_on_a_silent_node_at_once() {
    for waits_already in [false, true] {
        let mut cluster = cluster();
        let holder = cluster.bind(2, 1, "a", false);
        cluster.send(2, 1, holder, &[&message("a", "a", "m1")]);

        let early = waits_already.then(|| cluster.bind(3, 2, "a", false));
        cluster.propose(1, &SILENT);
        let newcomer = early.unwrap_or_else(|| cluster.bind(3, 2, "a", false));

        assert!(cluster.is_served(2, 3, newcomer));
        assert_eq!(cluster.waiting(2), ["m1"]);
    }
}

#[test]
fn a_client_on_a_silent_node_yields_only_if_it_is_in_the_way() {
    for (resource, on_conflict, max, yields) in [
        ("old", OnConflict::Refuse, 2, true),
        ("old", OnConflict::Rename, 2, true),
        ("new", OnConflict::Replace, 1, true),
        ("new", OnConflict::Replace, 2, false),
    ] {
        let mut cluster = cluster();
        let put = Command::PutUser {
            name: "ann",
            expected: 0,
            sealed: b"sealed",
            max_users: 9,
        };
        let bind = |session, resource| Command::BindResource {
            session: id(session),
            username: "ann",
            generation: 1,
            resource,
            on_conflict,
            max,
        };
        cluster.propose(1, &put);
        cluster.propose(2, &bind(1, "old"));

        cluster.propose(1, &SILENT);
        cluster.propose(3, &bind(2, resource));

        assert_eq!(cluster.session(2).name.resource(), Some(resource));
        assert_eq!(cluster.router.session(id(1)).is_none(), yields);
    }
}

#[test]
fn a_shared_bridge_leaves_a_silent_node_at_once() {
    let mut cluster = cluster();
    let share = Command::ShareBridge {
        domain: "a.example.test",
        shared: true,
    };
    cluster.propose(1, &share);
    let stream = cluster.bind(2, 1, "a", false);
    cluster.send(2, 1, stream, &[&message("a", "a", "m1")]);
    cluster.bind(3, 2, "a", false);

    cluster.propose(1, &SILENT);

    assert_eq!(cluster.waiting(2), ["m1"]);
}

#[test]
fn silence_concerns_one_run_of_a_node() {
    let mut cluster = cluster();
    cluster.restart(2);
    cluster.bind(2, 1, "a", false);

    cluster.propose(1, &SILENT);

    assert!(cluster.router.is_reachable(cluster.session(1)));
}

#[test]
fn a_verdict_ends_the_work_that_a_node_has_begun_before_it() {
    let at = NodeRun { node: 2, run: 1 };
    for verdict in [SILENT, Command::NodeDown { node: 2, run: 1 }] {
        let mut cluster = cluster();
        let adds = |cluster: &mut Harness, domain: &str, fence| {
            let sealed = b"s";
            let step = &Command::PutBridge { domain, sealed }.encode();
            cluster.propose(2, &Command::Fenced { fence, step });
            cluster.router.bridge(domain).is_some()
        };
        assert!(adds(&mut cluster, "early.test", 0));

        cluster.propose(1, &verdict);
        cluster.router = restored(&snapshot(&cluster.router)).expect("readable");
        assert_eq!(cluster.router.fence(at), Some(1));
        assert!(!adds(&mut cluster, "late.test", 0));
        assert!(adds(&mut cluster, "new.test", 1));
    }
}
