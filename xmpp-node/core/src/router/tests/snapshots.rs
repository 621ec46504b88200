//! Snapshots and digests.

use super::contacts::{Place, bare, full};
use super::*;
use crate::modules::roster::versions::Version;
use crate::stanza::RoutedStanza;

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
    let mut place = Place::new();
    let (clone, bytes) = (
        place.harness.router.clone(),
        snapshot(&place.harness.router),
    );
    let router = &place.harness.router;
    let mut sessions = router.sessions();
    assert!(sessions.all(|(id, it)| {
        clone
            .session(id)
            .is_some_and(|other| std::ptr::eq(it, other))
    }));
    drop(sessions);
    place.presence(0, "x@c.example.test/r", "");
    change_user(&mut place.harness.router, "u", |user| {
        drop(user.sessions.pop_first())
    });
    let is_shared = |name| {
        let [one, other] = [&place.harness.router, &clone].map(|it| it.user(name).expect("a user"));
        std::ptr::eq(one, other)
    };
    assert_eq!(["u", "v"].map(is_shared), [false, true]);
    assert_eq!(snapshot(&clone), bytes);
}

#[test]
fn the_totals_are_the_sums_over_all_users() {
    let mut router = richer();
    change_user(&mut router, "v", |user| drop(user.offline.pop()));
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

#[test]
fn a_digest_shows_every_difference_of_the_state() {
    let base = rich();
    let mut seen = BTreeSet::from([base.router.digest()]);
    let stream = base.session(1).stream;
    let commands = [
        Command::NodeUp,
        Command::Acknowledge {
            session: id(1),
            stream,
            upto: 3,
        },
        Command::Detach {
            session: id(1),
            stream,
            closed: false,
        },
        Command::Detach {
            session: id(1),
            stream,
            closed: true,
        },
        Command::Evict {
            session: id(2),
            epoch: 1,
            newcomer: id(3),
        },
        Command::RemoveBridge {
            domain: "c.example.test",
        },
    ];
    for command in &commands {
        let mut cluster = rich();
        cluster.propose(4, command);
        assert!(seen.insert(cluster.router.digest()), "{command:?}");
    }
    assert_eq!(base.router.digest(), rich().router.digest());
}

#[test]
fn the_digest_of_the_configuration_changes_with_it_and_with_nothing_else() {
    let mut cluster = Harness::new();
    let before = cluster.router.configuration_digest();
    let a = cluster.bind(2, 1, "a", true);
    cluster.send(2, 1, a, &[&message("a", "a", "m1")]);
    assert_eq!(cluster.router.configuration_digest(), before);
    cluster.propose(
        1,
        &Command::RotateSecret {
            domain: "a.example.test",
            expected: 1,
            sealed: b"2",
        },
    );
    assert_ne!(cluster.router.configuration_digest(), before);
}

/// Like [`rich`], with a user who has contacts, an available client and waiting stanzas, and with a
/// shared bridge that has sent a request.
fn richer() -> Router {
    let mut place = Place::new();
    place.available(0);
    place.presence(0, &bare(1), "subscribe");
    place.presence(0, "x@c.example.test/r", "");
    let cluster = &mut place.harness;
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
        place.send(
            0,
            &format!("<message from='{from}' to='b.{DOMAIN}' id='{id}'/>"),
        );
    }
    place.harness.router
}

/// The queue with a change in its items.
fn changed(queue: &Queue, change: impl Fn(&mut std::collections::VecDeque<Item>)) -> Queue {
    let mut items: std::collections::VecDeque<Item> = queue.items().cloned().collect();
    assert!(items.len() >= 3, "{}", items.len());
    change(&mut items);
    Queue::restore(queue.confirmed(), items)
}

#[test]
fn a_digest_differs_by_whatever_differs() {
    type Change = fn(&mut Router);
    const USER: u128 = 1;
    const SHARED: u128 = 50;
    fn session(router: &mut Router, number: u128) -> &mut Session {
        router.sessions.get_mut(&id(number)).expect("a session")
    }
    use change_user as user;
    fn roster(router: &mut Router, change: impl FnOnce(&mut Roster)) {
        user(router, "u", |user| {
            change(Rosters::user_mut(&mut user.slots))
        });
    }
    fn presence(router: &mut Router) -> &mut <Presence as crate::module::Module>::Session {
        Presence::session_mut(&mut session(router, USER).slots)
    }
    fn contact(router: &mut Router, change: impl FnOnce(&mut Contact)) {
        roster(router, |roster| {
            let (jid, found) = roster.iter().next().expect("a contact");
            let (jid, mut found) = (jid.to_owned(), found);
            change(&mut found);
            roster.put(&jid, found);
        });
    }
    let changes: &[Change] = &[
        |router| router.level = Level(1),
        |router| router.cluster.push('x'),
        |router| router.domain.push('x'),
        |router| router.limits.bridges += 1,
        |router| router.configuration_generation += 1,
        |router| {
            router
                .nodes
                .values_mut()
                .for_each(|node| node.last_request += 1)
        },
        |router| router.removed_nodes.push(NodeRun { node: 9, run: 1 }),
        |router| router.ledger.replies += 1,
        |router| {
            router
                .bridges
                .values_mut()
                .for_each(|bridge| bridge.limits.queue_stanzas += 1)
        },
        |router| {
            router
                .bridges
                .values_mut()
                .for_each(|bridge| bridge.secrets[0].sealed[0] += 1)
        },
        |router| session(router, USER).epoch += 1,
        |router| *Rosters::session_mut(&mut session(router, USER).slots) ^= true,
        |router| presence(router).presence = None,
        |router| {
            let session = presence(router);
            let mut presence = RoutedStanza::clone(session.presence.as_ref().expect("available"));
            presence.bytes = presence.bytes.to_ascii_uppercase().into();
            session.presence = Some(presence.into());
        },
        |router| {
            presence(router).directed.insert("y".to_owned(), ());
        },
        |router| drop(presence(router).directed.pop_first()),
        |router| session(router, SHARED).shared = Some(Box::default()),
        |router| {
            let session = session(router, SHARED);
            session.queue = changed(&session.queue, |items| items.swap(0, 1));
        },
        |router| {
            let session = session(router, SHARED);
            session.queue = changed(&session.queue, |items| items.swap(1, 2));
        },
        |router| {
            let session = session(router, SHARED);
            session.queue = changed(&session.queue, |items| items[0].stamp += 1);
        },
        |router| {
            let session = session(router, SHARED);
            session.queue = changed(&session.queue, |items| items[1].original ^= true);
        },
        |router| {
            let session = session(router, SHARED);
            session.queue = changed(&session.queue, |items| items[2].stanza.tag_len -= 1);
        },
        |router| user(router, "u", |user| drop(user.sessions.pop_first())),
        |router| roster(router, |it| it.version = Version::default()),
        |router| roster(router, |it| it.last_removal = it.version),
        |router| {
            user(router, "u", |user| {
                let mut credentials = user.credentials.clone();
                credentials = SealedSecret {
                    generation: credentials.generation + 1,
                    sealed: credentials.sealed.clone(),
                }
                .into();
                user.credentials = credentials;
            });
        },
        |router| {
            user(router, "v", |user| {
                user.offline = changed(&user.offline, |items| items[1].offset += 1).into();
            });
        },
        |router| {
            user(router, "v", |user| {
                user.offline.pop();
            });
        },
        |router| contact(router, |contact| contact.name.push('x')),
        |router| contact(router, |contact| contact.groups.push("x".to_owned())),
        |router| contact(router, |contact| contact.approved ^= true),
        |router| contact(router, |contact| contact.request = Some((1, vec![b'<']))),
        |router| contact(router, |contact| contact.changed = Version::default()),
        |router| {
            roster(router, |roster| {
                let (jid, contact) = roster.iter().next().expect("a contact");
                let (jid, contact) = (jid.to_owned(), contact);
                roster.put(&jid, Contact::default());
                roster.put("other@example.test", contact);
            });
        },
        // Exchanging two users changes the digest.
        |router| {
            let (mut u, mut v) = (None, None);
            user(router, "u", |user| u = Some(user.clone()));
            user(router, "v", |user| v = Some(user.clone()));
            let (u, v) = (u.expect("set"), v.expect("set"));
            user(router, "u", |user| *user = v);
            user(router, "v", |user| *user = u);
        },
    ];
    for level in [Level(0), Level::NEWEST] {
        let base = Router { level, ..richer() };
        assert_eq!(base.digest(), Router { level, ..richer() }.digest());
        let mut seen = BTreeSet::from([base.digest()]);
        for (number, change) in changes.iter().enumerate() {
            let mut router = base.clone();
            change(&mut router);
            assert!(router != base, "change {number} changes nothing");
            assert!(seen.insert(router.digest()), "change {number} at {level:?}");
        }
    }
}

#[test]
fn the_digest_of_the_configuration_tells_users_by_their_credentials_alone() {
    let router = richer();
    let mut other = router.clone();
    let empty = |user: &mut User| *Rosters::user_mut(&mut user.slots) = Roster::default();
    change_user(&mut other, "u", empty);
    assert_ne!(other.digest(), router.digest());
    assert_eq!(other.configuration_digest(), router.configuration_digest());
    let reset = |user: &mut User| {
        let credentials = SealedSecret {
            generation: user.generation(),
            sealed: b"other".to_vec(),
        };
        user.credentials = credentials.into();
    };
    change_user(&mut other, "u", reset);
    assert_ne!(other.configuration_digest(), router.configuration_digest());
}

/// Like [`richer`], with what only [`rich`] has.
pub(super) fn everything() -> Router {
    let mut router = richer();
    let other = rich().router;
    router.removed_nodes = other.removed_nodes;
    let newcomer = other.sessions.values().find_map(|session| session.newcomer);
    for session in router.sessions.values_mut() {
        session.newcomer = newcomer;
        session.counter_base = CounterBase {
            accepted: 1,
            written: 2,
        };
        session.unconfirmed = true;
    }
    router.contested = router.sessions().map(|(id, _)| id).collect();
    for bridge in router.bridges.values_mut() {
        bridge.limits.queue_stanzas = 300;
    }
    change_user(&mut router, "u", |user| {
        let jid = "everything@example.test";
        let contact = Contact {
            name: "name".to_owned(),
            groups: vec!["group".to_owned()],
            request: Some((1, b"<presence/>".to_vec())),
            ..Contact::default()
        };
        Rosters::user_mut(&mut user.slots).insert(jid, contact);
    });
    restored(&snapshot(&router)).expect("readable")
}
