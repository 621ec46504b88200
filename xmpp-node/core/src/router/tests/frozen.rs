//! The whole state as bytes that are kept in `testdata`, for each version of the snapshot.
//!
//! Once a version is released, its file never changes. Until then this command writes the file of the newest one anew:
//! `XMPP_WRITE_FROZEN=1 cargo test --workspace --lib a_snapshot_keeps_its_bytes`

use super::rooms::state::everything as rooms;
use super::snapshots::everything;
use super::*;
use crate::modules::muc::deferred_leaves::DeferredLeave;
use crate::modules::muc::shared_nicks::Client;
use crate::stanza::{Kind, RoutedStanza};

/// The newest version, if it is not released yet.
const UNRELEASED: Option<u8> = None;

/// Every build must read and write these bytes. If this test fails, a type that the snapshot contains has changed. If
/// its version is released, the state needs a new version, see ARCHITECTURE.md.
#[test]
fn a_snapshot_keeps_its_bytes() {
    let mut leveled = everything();
    leveled.level = Level(1);
    for (version, state) in [
        (5, everything()),
        (6, leveled),
        (7, with_rooms_and_devices()),
        (8, with_departures()),
        (9, with_shared_nick()),
    ] {
        let bytes = snapshot(&state);
        assert_eq!(bytes[0], version);
        let kept = kept(version, &bytes);
        assert!(bytes == kept, "version {version} is written otherwise");
        let read = restored(&kept).expect("readable");
        assert!(read == state, "version {version} is read otherwise");
    }
}

/// Members stop if their digests differ. If this test fails, raise [`Router::DIGEST_VERSION`], so that this build is not
/// compared with earlier ones.
#[test]
fn a_digest_keeps_its_value_within_its_version() {
    let states = [
        everything(),
        with_rooms_and_devices(),
        with_departures(),
        crowd(600),
        with_shared_nick(),
    ];
    let digests = states.map(|state| state.partial_digest(1)[..16].to_owned());
    let expected = [
        "6d2ae8694825957b",
        "2ae516523a08193d",
        "6f4dcf9e332cf683",
        "fadfda95d9f3f618",
        "f9622c868e45dc46",
    ];
    assert_eq!(
        (Router::DIGEST_VERSION, digests),
        (1, expected.map(str::to_owned))
    );
}

#[test]
fn partial_digests_take_turns_until_they_have_covered_every_session() {
    let state = crowd(600);
    for (id, _) in state.sessions().step_by(17) {
        let mut other = state.clone();
        other.sessions.get_mut(&id).expect("it is there").epoch += 1;
        let differs = |turn: &u64| state.partial_digest(*turn) != other.partial_digest(*turn);
        assert_eq!((7..10).filter(differs).count(), 1);
    }
}

/// A state with so many further sessions.
fn crowd(sessions: u128) -> Router {
    let mut router = everything();
    let session = router
        .sessions
        .values()
        .next()
        .expect("it has some")
        .clone();
    let further = (0..sessions).map(|number| (SessionId(number + 1000), session.clone()));
    router.sessions.extend(further);
    router
}

/// Like [`everything`], with what version 7 adds.
fn with_rooms_and_devices() -> Router {
    let (mut router, other) = (everything(), rooms());
    router.level = Level(2);
    for (id, session) in &other.sessions {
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
    restored(&snapshot(&router)).expect("readable")
}

/// The same with what version 8 adds.
fn with_departures() -> Router {
    let mut router = with_rooms_and_devices();
    router.level = Level(3);
    let forms = ["", "<x/>"].map(|content| RoutedStanza::made(Kind::Presence, &[], content));
    rooms_mut(&mut router)
        .departed
        .insert("hall/cat", DeferredLeave(forms));
    restored(&snapshot(&router)).expect("readable")
}

/// The same with what version 9 adds.
fn with_shared_nick() -> Router {
    let mut router = with_departures();
    router.level = Level(5);
    router.former = vec![("former".to_owned(), 3)];
    let (nick, first) = router
        .room("hall")
        .expect("it is there")
        .occupants
        .iter()
        .next()
        .expect("it has some");
    let (nick, mut first) = (nick.clone(), first.clone());
    first.others.push(Client {
        address: Jid::parse("ann@example.test/phone").expect("an address"),
        session: Some(id(77)),
        presence: first.presence.clone(),
    });
    rooms_mut(&mut router).change(BareJid::of(rooms::ROOM).expect("bare"), |room| {
        room.occupants.insert(&nick, first)
    });
    restored(&snapshot(&router)).expect("readable")
}

/// The file of this version, which the command in the module documentation replaces by `now`.
#[expect(
    clippy::disallowed_methods,
    reason = "the command must replace what the test reads"
)]
fn kept(version: u8, now: &[u8]) -> Vec<u8> {
    let file = format!("{}/testdata/snapshot-{version}", env!("CARGO_MANIFEST_DIR"));
    if UNRELEASED == Some(version) && std::env::var("XMPP_WRITE_FROZEN").is_ok() {
        std::fs::write(&file, now).expect("a clone of the repository");
    }
    std::fs::read(&file).expect("a clone of the repository")
}
