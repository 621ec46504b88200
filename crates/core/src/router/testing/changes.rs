//! Changes of single fields, each of which a digest must show.

use std::collections::VecDeque;

use super::{change_user, session_id, session_mut};
use crate::module::{Listed, Module};
use crate::modules::muc::{Affiliation, Occupant, Role, Room};
use crate::modules::presence::Presence;
use crate::modules::roster::Rosters;
use crate::modules::roster::items::{Contact, Roster};
use crate::modules::roster::versions::Version;
use crate::router::{Item, Level, NodeRun, Queue, Router, SealedSecret, Session};
use crate::stanza::RoutedStanza;

/// Changes to the state `richer` of `tests/router/src/snapshots.rs`.
#[inline]
pub fn router_changes() -> &'static [fn(&mut Router)] {
    const USER: u128 = 1;
    const SHARED: u128 = 50;
    fn session(router: &mut Router, number: u128) -> &mut Session {
        session_mut(router, session_id(number))
    }
    use change_user as user;
    fn roster(router: &mut Router, change: impl FnOnce(&mut Roster)) {
        user(router, "u", |user| {
            change(Rosters::user_mut(&mut user.slots))
        });
    }
    fn presence(router: &mut Router) -> &mut <Presence as Module>::Session {
        Presence::session_mut(&mut session(router, USER).slots)
    }
    fn contact(router: &mut Router, change: impl FnOnce(&mut Contact)) {
        roster(router, |roster| {
            let (jid, mut found) = roster.iter().next().expect("a contact");
            let jid = jid.to_owned();
            change(&mut found);
            roster.put(&jid, found);
        });
    }

    &[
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
                let jid = jid.to_owned();
                roster.put(&jid, Contact::default());
                roster.put("other@example.test", contact);
            });
        },
        // Exchanging two users changes the digest.
        |router| {
            let mut u = None;
            let mut v = None;
            user(router, "u", |user| u = Some(user.clone()));
            user(router, "v", |user| v = Some(user.clone()));
            let u = u.expect("set");
            let v = v.expect("set");
            user(router, "u", |user| *user = v);
            user(router, "v", |user| *user = u);
        },
    ]
}

/// Changes to the room in `everything` of `tests/router/src/rooms/state.rs`.
#[inline]
pub fn room_changes() -> &'static [fn(&mut Room)] {
    fn occupant(room: &mut Room, change: impl FnOnce(&mut Occupant)) {
        let mut one = room.occupants.remove("bob").expect("there");
        change(&mut one);
        room.occupants.insert("bob", one);
    }

    &[
        |room| room.settings.name.push('x'),
        |room| room.settings.description.push('x'),
        |room| room.settings.password.push('x'),
        |room| room.settings.max_occupants -= 1,
        |room| room.settings.persistent ^= true,
        |room| room.settings.members_only ^= true,
        |room| room.settings.moderated ^= true,
        |room| room.settings.public ^= true,
        |room| room.settings.shows_addresses ^= true,
        |room| room.settings.open_subject ^= true,
        |room| room.settings.open_invitations ^= true,
        |room| room.settings.logged ^= true,
        |room| room.settings.private_messages = None,
        |room| room.settings.silent_roles.push(Role::Visitor),
        |room| room.settings.silent_roles.push(Role::Participant),
        |room| room.locked ^= true,
        |room| room.created += 1,
        |room| room.subject = None,
        |room| room.subject.as_mut().expect("set").stamp += 1,
        |room| room.subject.as_mut().expect("set").position.1 += 1,
        |room| {
            let last = room.history.iter().last().expect("some").clone();
            room.history.push(last);
        },
        |room| {
            room.affiliations
                .insert("cat@example.test", Affiliation::Admin)
        },
        |room| assert!(room.affiliations.remove("cat@example.test").is_some()),
        |room| assert!(room.reserved_nicks.remove("b").is_some()),
        |room| {
            room.reserved_nicks
                .insert("b", "cat@example.test".to_owned())
        },
        |room| occupant(room, |one| one.role = Role::Visitor),
        |room| occupant(room, |one| one.shown = false),
        |room| occupant(room, |one| one.introduction.position.1 += 1),
        |room| {
            occupant(room, |one| {
                one.introduction.affiliation = Affiliation::Owner
            })
        },
        |room| occupant(room, |one| one.session = None),
        |room| {
            occupant(room, |one| {
                one.address = "bob@example.test/x".parse().expect("one")
            })
        },
        |room| {
            occupant(room, |one| {
                let mut presence = RoutedStanza::clone(&one.presence);
                presence.bytes = presence.bytes.to_ascii_uppercase().into();
                one.presence = presence.into();
            });
        },
        |room| {
            let one = room.occupants.remove("bob").expect("there");
            room.occupants.insert("rob", one);
        },
    ]
}

fn changed(queue: &Queue, change: impl Fn(&mut VecDeque<Item>)) -> Queue {
    let mut items: VecDeque<Item> = queue.items().cloned().collect();
    assert!(items.len() >= 3, "{}", items.len());
    change(&mut items);
    Queue::restore(queue.confirmed(), items)
}
