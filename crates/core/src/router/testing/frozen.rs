//! Fills in private fields of the states whose bytes and digests `tests/router/src/frozen.rs` pins.
//! These values are the inputs of those tests, and never change.

use super::{change_user, rooms_mut, round_trip, session_id};
use crate::jid::{BareJid, Jid};
use crate::module::Listed;
use crate::modules::blocking::{Blocking, Blocklist};
use crate::modules::carbons::Carbons;
use crate::modules::muc::deferred_leaves::DeferredLeave;
use crate::modules::muc::shared_nicks::Client;
use crate::modules::private_xml::PrivateXml;
use crate::modules::roster::Rosters;
use crate::modules::roster::items::Contact;
use crate::router::{CounterBase, Level, Router, SessionId, User, Users};
use crate::stanza::{Kind, RoutedStanza};

/// Gives each field of version 5 a value. The removed nodes and the newcomer are those of `other`.
#[inline]
pub fn state_of_version_5(mut router: Router, other: Router) -> Router {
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
    round_trip(&router)
}

/// Adds what version 7 brings. The rooms and their users are those of `other`.
#[inline]
pub fn state_of_version_7(mut router: Router, other: Router) -> Router {
    router.level = Level(2);
    for (id, session) in other.sessions.iter() {
        let mut session = session.clone();
        *Carbons::session_mut(&mut session.slots) = true;
        *Blocking::session_mut(&mut session.slots) = true;
        session.detach_seconds = 3600;
        // The ids of both states overlap.
        router.sessions.insert(SessionId(id.0 + 1), session);
    }
    let own = router.users.iter().chain(other.users.iter());
    let own: Vec<(Jid, User)> = own
        .map(|(jid, user)| (jid.to_jid(), user.clone()))
        .collect();
    router.users = Users::default();
    for (jid, mut user) in own {
        *Blocking::user_mut(&mut user.slots) = Blocklist::from_iter(["spam@example.test"]);
        let notes = postcard::to_stdvec(&vec![("{urn:notes}notes", "<notes xmlns='urn:notes'/>")])
            .expect("encodable");
        *PrivateXml::user_mut(&mut user.slots) = postcard::from_bytes(&notes).expect("a map");
        router.users.insert(jid.entity().expect("bare"), user);
    }
    router.modules = other.modules;
    round_trip(&router)
}

/// Adds a deferred leave.
#[inline]
pub fn state_of_version_8(mut router: Router) -> Router {
    router.level = Level(3);
    let forms = ["", "<x/>"].map(|content| RoutedStanza::made(Kind::Presence, &[], content));
    rooms_mut(&mut router)
        .departed
        .insert("hall/cat", DeferredLeave(forms));
    round_trip(&router)
}

/// Adds a former cluster, and a shared nick in the room `hall`, which has this JID.
#[inline]
pub fn state_of_version_9(mut router: Router, hall: &str) -> Router {
    router.level = Level(5);
    router.former = vec![("former".to_owned(), 3)];
    let (nick, first) = router
        .room("hall")
        .expect("it is there")
        .occupants
        .iter()
        .next()
        .expect("it has some");
    let nick = nick.clone();
    let mut first = first.clone();
    first.others.push(Client {
        address: Jid::parse("ann@example.test/phone").expect("an address"),
        session: Some(session_id(77)),
        presence: first.presence.clone(),
    });
    rooms_mut(&mut router).change(BareJid::of(hall).expect("bare"), |room| {
        room.occupants.insert(&nick, first)
    });
    round_trip(&router)
}

/// Adds this number of copies of the first session.
#[inline]
pub fn with_copied_sessions(mut router: Router, sessions: u128) -> Router {
    let session = router
        .sessions
        .values()
        .next()
        .expect("it has some")
        .clone();
    for number in 0..sessions {
        let id = SessionId(number + 1000);
        router.sessions.insert(id, session.clone());
    }
    router
}
