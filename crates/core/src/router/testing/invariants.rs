//! What must hold after each entry. Tests spend much time here, so this code is optimised with the
//! router.

use std::collections::{BTreeMap, BTreeSet};

use crate::jid::BareJid;
use crate::module::{Listed, Stored};
use crate::modules::blocking::Blocking;
use crate::modules::muc::{Muc, Occupant, Room};
use crate::modules::presence::Presence;
use crate::modules::roster::Rosters;
use crate::modules::{each_module, store};
use crate::router::bridges::shared;
use crate::router::{
    Bridge, Copies, Item, Level, MAX_CONNECTIONS, NodeRun, Offline, Queue, Router, Session,
    SessionId, Users, format, routes,
};
use crate::user_list::MAX_LIST_BYTES;

/// Checks the invariants of the state (see the documentation of [`crate::router`]), and everything
/// that is derived from other parts of the state.
pub fn check(router: &Router) {
    check_consistency(router);
    for (name, room) in router.rooms().filter(|_| router.level >= Level::GUARDS) {
        // A room keeps its archive when its service excludes the last occupant.
        let has_archive = |jid: BareJid<'_>| router.holds(crate::module::Fact::HasMessages(jid));
        let stays = room.settings.persistent
            || room.traits.pinned
            || router.level >= Level::OCCUPANT_REVIEW
                && router
                    .room_jid(name)
                    .is_some_and(|it| it.entity().is_some_and(has_archive));
        assert!(stays || !room.occupants.is_empty(), "{name} is empty");
    }
}

/// Like [`check`], but temporary rooms may be empty.
pub fn check_consistency(router: &Router) {
    assert_eq!(router.unaccounted(), 0, "every stanza has one outcome");
    let ledger = router.ledger();
    assert!(ledger.replies_dropped <= ledger.replies, "{ledger:?}");

    let limits = router.limits();
    let mut names = BTreeSet::new();
    let mut bytes = 0;
    let mut detached = Vec::new();
    let mut contested = Vec::new();
    let mut conversations = BTreeMap::new();
    let mut requests = 0;
    let mut copies = Copies::default();
    let newest = |at: NodeRun| {
        let node = router.node(at.node);
        node.is_some_and(|node| node.run == at.run)
    };

    for (id, session) in router.sessions() {
        assert!(session.attached.is_none_or(newest), "its node is there");
        let newcomer = session.newcomer.map(|newcomer| newcomer.at);
        assert!(newcomer.is_none_or(newest), "who waits is there");
        let bridge = router.bridge(session.name.as_str());
        let shared = bridge.is_some_and(Bridge::is_shared);
        let local = session.route().map(|it| it.local.as_str());
        assert!(
            names.insert((&session.name, local)) || shared,
            "a name has one session"
        );
        assert_eq!(
            session.shared.is_some(),
            shared,
            "only sessions of shared bridges have this part"
        );
        let holder = if session.is_client() {
            let user = router.user(session.name.bare_str());
            let user = user.expect("a session has a user");
            let resource = session.name.resource().expect("a resource");
            user.sessions.get(resource).copied()
        } else if let Some(local) = local {
            check_route(router, session, local);
            Some(SessionId::of_route(local, session.name.as_str()))
        } else {
            let mut sessions = bridge.expect("a session has a bridge").sessions();
            sessions.find(|other| *other == id)
        };
        assert_eq!(holder, Some(id), "the name's session is this one");

        let queue = &session.queue;
        let cost: u64 = queue.after(0).map(Item::cost).sum();
        let originals = queue.after(0).filter(|item| item.original).count() as u64;
        assert_eq!((queue.cost(), queue.originals()), (cost, originals));
        assert_eq!(queue, &queue.again(), "its checksum follows from its items");
        assert_eq!(queue.end(), queue.confirmed() + queue.len() as u64);
        assert!(session.carried <= queue.end());
        let relayed = queue.accepted_load().1.stanzas;
        assert!(relayed.max(originals - relayed) <= u64::from(limits.queue_stanzas));
        let times = if router.level < Level(5) { 2 } else { 3 };
        // On a route, only the bytes of what rooms send count.
        let exempt = local.map_or(0, |_| queue.broadcast_load().stanzas);
        assert!(queue.len() as u64 - exempt <= times * u64::from(limits.queue_stanzas));
        assert!(cost <= limits.queue_bytes.saturating_mul(times));
        bytes += cost - queue.after(0).map(|item| copies.add(item)).sum::<u64>();

        if let Some(shared) = &session.shared {
            assert_eq!(**shared, (**shared).clone().restored());
            let mut last = queue.confirmed();
            for (position, conversation) in shared.conversations() {
                assert!(last < position && position <= queue.end());
                last = position;
                let at = conversations.insert((session.name.clone(), conversation), id);
                assert!(
                    at.is_none_or(|at| at == id),
                    "a conversation waits at one session"
                );
            }
            requests += shared.persistent_bytes();
            assert!(
                shared.persistent_bytes() <= (shared::MAX_REQUESTS as u64) * shared::REQUEST_COST
            );
            let alone = bridge.is_some_and(|bridge| bridge.sessions().count() == 1);
            assert!(
                session.attached.is_some() || session.managed || alone,
                "what nobody resumes is handed over"
            );
        }

        if session.attached.is_none() && local.is_none() {
            detached.push((id, session.epoch));
            assert_eq!(session.newcomer, None, "a free name is given at once");
            assert!(
                session.managed || !session.is_client(),
                "nobody can resume it"
            );
        }
        contested.extend(
            session
                .newcomer
                .map(|newcomer| (id, session.epoch, newcomer.session)),
        );
    }

    let mut users = Users::default();
    router
        .users
        .iter()
        .for_each(|(jid, user)| users.insert(jid, user.clone()));
    assert_eq!(
        router.users, users,
        "the checksums of all follow from those of each"
    );
    for (jid, user) in router.users.iter() {
        let roster = Rosters::user(&user.slots);
        if user.is_temporary() {
            assert_eq!(user.sessions.len(), 1, "it ends with its only session");
            assert!(roster.is_empty() && Blocking::user(&user.slots).size() == 0);
        }
        for (resource, id) in &user.sessions {
            assert_eq!(router.is_only_client(*id), user.sessions.len() == 1);
            let session = router.session(*id).expect("a resource has a session");
            assert_eq!(session.name.as_str(), format!("{jid}/{resource}"));
        }
        assert_eq!(
            roster.size(),
            roster.iter().map(|(jid, it)| it.cost(jid)).sum::<u64>()
        );
        assert_eq!(
            roster.item_bytes(),
            roster
                .iter()
                .map(|(jid, it)| it.item_bytes(jid))
                .sum::<u64>()
        );
        assert!(roster.item_bytes() <= MAX_LIST_BYTES);

        let offline = &user.offline;
        assert_eq!(offline, &Offline::from(offline.again()));
        let sessions = user.sessions.clone().into_map();
        assert_eq!(user.sessions, sessions.into());
        assert!(offline.len() as u64 <= 2 * u64::from(limits.queue_stanzas));
        assert!(offline.cost() <= 2 * limits.queue_bytes);
        assert!(
            offline.after(0).all(|item| item.original),
            "only accepted stanzas wait"
        );
        let available = |id: &SessionId| {
            let session = router.session(*id).expect("checked above");
            Presence::session(&session.slots)
                .availability
                .is_some_and(|found| found.priority >= 0)
        };
        let busy = |id: &SessionId| {
            router
                .session(*id)
                .is_some_and(|session| !session.queue.is_empty())
        };
        let mut there = user.sessions.values().filter(|id| available(id)).peekable();
        assert!(
            offline.is_empty()
                || user.offline_backlog().query().is_some()
                || there.peek().is_none()
                || there.any(busy),
            "what waits for a user who is there comes with the next confirmation"
        );
        bytes += offline.cost();
    }

    assert_eq!(router.queued_bytes(), bytes);
    assert_eq!(router.copies, copies);
    assert_eq!(router.routes, router.count_routes());
    check_rooms(router);
    check_holders(router);
    let counted = each_module!(M => router.count::<M>());
    assert_eq!(each_module!(M => M::entry(&router.modules).used), counted);
    assert_eq!(
        router.persistent_bytes(),
        counted.iter().sum::<u64>() + requests
    );

    let bridges = router.bridges.iter();
    let mut indexed = bridges
        .map(|(domain, bridge)| (domain.clone(), bridge.outline()))
        .collect();
    shared::build_indices(&mut indexed, &router.sessions);
    assert_eq!(
        indexed, router.bridges,
        "the indices follow from the sessions"
    );
    assert!(bytes <= limits.state_bytes.saturating_mul(2));
    assert_eq!(router.detached().collect::<Vec<_>>(), detached);
    assert_eq!(router.contested().collect::<Vec<_>>(), contested);

    for (domain, bridge) in router.bridges() {
        let served = bridge.sessions().map(|id| router.session(id));
        for session in served {
            assert!(
                session.is_some_and(|session| session.name.as_str() == domain),
                "a name's session serves it"
            );
        }
        let max = if bridge.is_shared() {
            MAX_CONNECTIONS
        } else {
            1
        };
        assert!(bridge.sessions().count() <= max);
        assert!((1..=2).contains(&bridge.secrets.len()));
    }
}

/// Checks that everything derived from rooms follows from them.
fn check_rooms(router: &Router) {
    let rooms = &Muc::entry(&router.modules).state;
    let stored = format::writing(Level::NEWEST, || postcard::to_stdvec(rooms)).expect("encodable");
    let read = format::reading(Level::NEWEST, || postcard::from_bytes(&stored));
    assert!(*rooms == read.expect("readable"));
    for (name, room) in router.rooms() {
        let Room {
            occupants,
            affiliations,
            ..
        } = room;
        let again = occupants
            .iter()
            .map(|(nick, one)| (nick.clone(), one.clone()));
        assert_eq!(*occupants, again.collect(), "{name}");
        let again = affiliations
            .iter()
            .map(|(address, one)| (address.clone(), *one));
        assert_eq!(*affiliations, again.collect(), "{name}");
        for occupant in occupants.values().flat_map(Occupant::recipients) {
            let session = match occupant.session {
                Some(session) => router.session(session),
                None if router.is_remote(occupant.address.domain()) => continue,
                None => {
                    let bridge = router.bridge(occupant.address.domain());
                    bridge.and_then(|bridge| router.session(bridge.session?))
                }
            };
            let session = session.expect("an occupant has a session");
            assert!(!session.is_client() || session.name == *occupant.address);
        }
    }
}

/// Checks that the policy allows a route, and that all in its queue belongs to its pair.
fn check_route(router: &Router, session: &Session, local: &str) {
    use crate::modules::federation::{Access, access, is_closing};
    let remote = session.name.as_str();
    assert!(access(router, local, remote) != Access::Closed || is_closing(router, local, remote));
    for item in session.queue.items() {
        let ends = [item.stanza.from(), item.to()].map(Option::unwrap_or_default);
        assert_eq!(
            ends.each_ref().map(|it| routes::domain_of(it)),
            [local, remote]
        );
    }
}

/// Checks that the counts of holders follow from the state, and that no lease outlives what it is
/// for.
fn check_holders(router: &Router) {
    each_module!(M => assert_eq!(M::entry(&router.modules).holders, router.count_holders::<M>(), "{}", M::NAME));
    let usage = router.usage();
    let journal = store::journal(router);
    assert!(usage.journal.keys().all(|it| it > journal.trimmed()));
    assert!(usage.lookups.keys().len() <= journal.lookups().len());
    if router.has_leases() {
        let sessions = router.sessions.values().map(|it| &it.queue);
        let items = sessions
            .chain(router.users.values().map(|it| &*it.offline))
            .flat_map(Queue::items);
        let waiting: BTreeSet<_> = items
            .filter(|it| it.original)
            .map(|it| (it.index, it.offset))
            .collect();
        assert!(usage.queued.keys().all(|it| waiting.contains(&it)));
    }
}

/// Checks that the recorded size of each module is that of its state.
pub fn check_sizes(router: &Router) {
    each_module!(M => assert_eq!(M::entry(&router.modules).used, router.count::<M>(), "{}", M::NAME));
}
