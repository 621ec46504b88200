//! Digests show each difference between two states.

use super::*;
use crate::modules::roster::versions::Version;
use crate::stanza::RoutedStanza;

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
