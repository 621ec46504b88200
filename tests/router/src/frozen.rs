//! The whole state as bytes that are kept in `testdata`, for each version of the snapshot.
//!
//! Once a version is released, its file never changes. Until then this command writes the file of
//! the newest one anew:
//!
//! ```text
//! XMPP_WRITE_FROZEN=1 cargo test -p xmpp-router-tests a_snapshot_keeps_its_bytes
//! ```

use super::rooms::state::everything as rooms;
use super::snapshots::everything;
use super::*;
use xmpp_core::modules::accounts::local_accounts::Mark;
use xmpp_core::modules::groups::{Command as GroupCommand, awaits_adoption};
use xmpp_core::modules::jitsi::rules;
use xmpp_core::modules::store::disabled_chat::Selection;

/// The newest version, if it is not released yet.
const UNRELEASED: Option<u8> = None;

/// The sections that only level 6 has.
pub(super) const MERGED: [&str; 6] = [
    "jitsi_rules",
    "upload_usage",
    "local_accounts",
    "disabled_chat",
    "destroyed_rooms",
    "room_history",
];

/// The code of release 0.4.0 has written this snapshot. Every module has state in it.
const LEVEL_6: &[u8] = include_bytes!("../testdata/snapshot-9-level-6");
/// The code of release 0.5.0 has written this snapshot. Every module has state in it.
const LEVEL_7: &[u8] = include_bytes!("../testdata/snapshot-9-level-7");
/// The code of release 0.6.0 has written this snapshot. Every module has state in it.
const LEVEL_8: &[u8] = include_bytes!("../testdata/snapshot-9-level-8");
/// The code of release 0.7.0 has written this snapshot. Every module has state in it.
const LEVEL_9: &[u8] = include_bytes!("../testdata/snapshot-9-level-9");
/// The code of release 0.8.0 has written this snapshot. Every module has state in it.
const LEVEL_10: &[u8] = include_bytes!("../testdata/snapshot-9-level-10");

#[test]
fn a_snapshot_of_level_6_keeps_its_bytes_and_digests() {
    let router = restored(LEVEL_6).expect("readable");
    assert_eq!(router.level(), Level(6));
    assert!(snapshot(&router) == LEVEL_6, "it is written otherwise");

    let tags = section_tags(&router);
    assert!(MERGED.iter().all(|it| tags.contains(*it)), "{tags:?}");

    let digests = [router.digest(), router.configuration_digest()];
    assert_eq!(
        digests.map(|it| it[..16].to_owned()),
        ["4a0cf9fa8aedcf2b", "fb70e49b48a335c9"]
    );
    assert_eq!(router.persistent_bytes(), 7301);
}

#[test]
fn level_7_moves_six_sections_into_their_owners_and_loses_nothing() {
    let before = restored(LEVEL_6).expect("readable");
    let mut raised = before.clone();
    testing::raise(&mut raised, Level(7)).expect("the next level");

    let mut expected = section_tags(&before);
    expected.retain(|it| !MERGED.contains(&it.as_str()));
    assert_eq!(section_tags(&raised), expected);

    let read = restored(&snapshot(&raised)).expect("readable");
    assert!(read == raised, "it is read otherwise");
    assert_eq!(read.digest(), raised.digest());
    let budgets = read.budgets().into_iter();
    let (new, kept): (Vec<_>, Vec<_>) = budgets.partition(|it| it.0 == "remote_requests");
    assert_eq!(kept, before.budgets());
    assert!(matches!(new[..], [(_, budget)] if budget.used == 0));
    assert!(
        testing::module_states(&read) == testing::module_states(&before),
        "the state has changed"
    );
}

#[test]
fn a_snapshot_of_level_7_keeps_its_bytes_and_digests() {
    let router = restored(LEVEL_7).expect("readable");
    assert_eq!(router.level(), Level(7));
    assert!(snapshot(&router) == LEVEL_7, "it is written otherwise");

    let digests = [router.digest(), router.configuration_digest()];
    assert_eq!(
        digests.map(|it| it[..16].to_owned()),
        ["0cd6500976f5c724", "1f2797b6fe58fbb0"]
    );
    assert_eq!(router.persistent_bytes(), 9735);
}

#[test]
fn level_8_keeps_the_state_of_level_7() {
    let before = restored(LEVEL_7).expect("readable");
    let mut raised = before.clone();
    testing::raise(&mut raised, Level(8)).expect("the next level");

    let mut read = restored(&snapshot(&raised)).expect("readable");
    assert_eq!(read.digest(), raised.digest());

    // A node completes the migration by naming the directory that sets a domain's groups, if any.
    assert!(awaits_adoption(&read, "example.test"));
    let adopt = GroupCommand::Adopt {
        domain: "example.test".to_owned(),
        source: None,
    };
    testing::configure(&mut read, &adopt.into()).expect("accepted");

    testing::set_level(&mut read, before.level());
    assert!(read == before, "the state has changed");
}

#[test]
fn a_snapshot_of_level_8_keeps_its_bytes_and_digests() {
    let router = restored(LEVEL_8).expect("readable");
    assert_eq!(router.level(), Level(8));
    assert!(snapshot(&router) == LEVEL_8, "it is written otherwise");

    let digests = [router.digest(), router.configuration_digest()];
    assert_eq!(
        digests.map(|it| it[..16].to_owned()),
        ["5a584c4ea054d6c5", "0d9fb16a9560a4e1"]
    );
    assert_eq!(router.persistent_bytes(), 13063);
}

#[test]
fn level_9_keeps_the_state_of_level_8() {
    let before = restored(LEVEL_8).expect("readable");
    let mut raised = before.clone();
    testing::raise(&mut raised, Level(9)).expect("the next level");

    let read = restored(&snapshot(&raised)).expect("readable");
    assert!(read == raised, "the snapshot has lost something");
    assert_eq!(read.digest(), raised.digest());
    assert_eq!(read.persistent_bytes(), before.persistent_bytes());
}

#[test]
fn a_snapshot_of_level_9_keeps_its_bytes_and_digests() {
    let router = restored(LEVEL_9).expect("readable");
    assert_eq!(router.level(), Level(9));
    assert!(snapshot(&router) == LEVEL_9, "it is written otherwise");

    let digests = [router.digest(), router.configuration_digest()];
    assert_eq!(
        digests.map(|it| it[..16].to_owned()),
        ["382759b1b231696d", "c2484f10e1221d19"]
    );
    assert_eq!(router.persistent_bytes(), 11350);
}

#[test]
fn the_state_of_level_9_rises_to_level_10_and_keeps_its_size() {
    let before = restored(LEVEL_9).expect("readable");
    let mut raised = before.clone();
    testing::raise(&mut raised, Level(10)).expect("the next level");

    let read = restored(&snapshot(&raised)).expect("readable");
    assert!(read == raised, "the snapshot has lost something");
    assert_eq!(read.digest(), raised.digest());
    assert_eq!(read.persistent_bytes(), before.persistent_bytes());
}

#[test]
fn a_snapshot_of_level_10_keeps_its_bytes_and_digests() {
    let router = restored(LEVEL_10).expect("readable");
    assert_eq!(router.level(), Level(10));
    assert!(snapshot(&router) == LEVEL_10, "it is written otherwise");

    let digests = [router.digest(), router.configuration_digest()];
    assert_eq!(
        digests.map(|it| it[..16].to_owned()),
        ["6115d3885db4a961", "c2484f10e1221d19"]
    );
    assert_eq!(router.persistent_bytes(), 11478);
}

#[test]
fn the_state_of_level_10_rises_to_level_11_and_keeps_its_size() {
    let before = restored(LEVEL_10).expect("readable");
    let mut raised = before.clone();
    testing::raise(&mut raised, Level(11)).expect("the next level");

    let read = restored(&snapshot(&raised)).expect("readable");
    assert!(read == raised, "the snapshot has lost something");
    assert_eq!(read.digest(), raised.digest());
    assert_eq!(read.persistent_bytes(), before.persistent_bytes());
}

#[test]
fn the_level_decides_the_version_of_a_section() {
    for (level, version) in [(5, 1), (6, 1), (7, 2), (8, 3), (9, 4), (10, 5)] {
        let mut router = restored(LEVEL_6).expect("readable");
        testing::set_level(&mut router, Level(level));
        let mut bytes = snapshot(&router).to_vec();
        let tag = b"\x08accounts";
        let at = bytes.windows(tag.len()).rposition(|it| it == tag);
        let at = at.expect("the section") + tag.len();
        assert_eq!(bytes[at], version);

        for (other, is_newer) in [(version - 1, false), (version + 1, true)] {
            bytes[at] = other;
            let error = restored(&bytes).expect_err("is refused").to_string();
            assert_eq!(error.contains("newer release"), is_newer, "{error}");
        }
    }
}

/// Members of release 0.4.0 must decode these commands, and its logs contain them.
#[test]
fn the_commands_of_merged_modules_keep_their_names_and_their_level() {
    let selection = Selection {
        pep: true,
        ..Selection::default()
    };
    let rules = Command::from(rules::Command::Set(rules::Rules::default()));
    for (command, name, bytes) in [
        (selection.into(), "disabled_chat", &b"\0\x01\0\0\0"[..]),
        (rules, "jitsi_rules", &[0; 7][..]),
        (
            accounts::mark("ann", Mark::Local),
            "local_accounts",
            &b"\0\x10ann@example.test\x01"[..],
        ),
    ] {
        let released = postcard::to_stdvec(&(name, bytes)).expect("encodable");
        assert_eq!(command.encode()[1..], released);
        assert_eq!(command.summary(), (name, None));

        for (level, expected) in [(5, Err(ConfigureError::LevelTooLow)), (6, Ok(()))] {
            let mut harness = rooms::Fixture::new().at_level(Level(level)).harness;
            harness.events.clear();
            harness.propose(1, &command);
            let [ApplyEvent::Configured { result, .. }] = harness.events[..] else {
                panic!("{:?}", harness.events);
            };
            assert_eq!(result, expected, "{name}");
        }
    }
}

/// The tags of the sections that follow the texts in the snapshot of a state.
pub(super) fn section_tags(router: &Router) -> BTreeSet<String> {
    fn take_section<'a>(rest: &mut &'a [u8]) -> &'a [u8] {
        let (length, tail) = rest.split_first_chunk().expect("a length");
        let section;
        (section, *rest) = tail.split_at(u64::from_le_bytes(*length) as usize);
        section
    }

    let bytes = snapshot(router);
    let mut rest = &bytes[1..];
    take_section(&mut rest);
    rest = &rest[testing::snapshot_texts_len(router)..];

    let sections = std::iter::repeat_with(|| take_section(&mut rest));
    sections
        .take_while(|it| !it.is_empty())
        .map(|it| postcard::from_bytes(it).expect("a tag"))
        .collect()
}

/// Every build must read and write these bytes. If this test fails, a type that the snapshot
/// contains has changed. If its version is released, the state needs a new version, see
/// docs/reference/formats.md.
#[test]
fn a_snapshot_keeps_its_bytes() {
    let mut leveled = everything();
    testing::set_level(&mut leveled, Level(1));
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

/// Members stop if their digests differ. If this test fails, raise [`Router::DIGEST_VERSION`], so
/// that this build is not compared with earlier ones.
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
        testing::session_mut(&mut other, id).epoch += 1;
        let differs = |turn: &u64| state.partial_digest(*turn) != other.partial_digest(*turn);
        assert_eq!((7..10).filter(differs).count(), 1);
    }
}

/// A state with so many further sessions.
fn crowd(sessions: u128) -> Router {
    testing::with_copied_sessions(everything(), sessions)
}

/// Like [`everything`], with what version 7 adds.
fn with_rooms_and_devices() -> Router {
    testing::state_of_version_7(everything(), rooms())
}

/// Like [`with_rooms_and_devices`], with what version 8 adds.
fn with_departures() -> Router {
    testing::state_of_version_8(with_rooms_and_devices())
}

/// Like [`with_departures`], with what version 9 adds.
fn with_shared_nick() -> Router {
    testing::state_of_version_9(with_departures(), rooms::ROOM)
}

/// The file of this version, which the command in the module documentation replaces by `now`.
fn kept(version: u8, now: &[u8]) -> Vec<u8> {
    let file = format!("{}/testdata/snapshot-{version}", env!("CARGO_MANIFEST_DIR"));
    if UNRELEASED == Some(version) && std::env::var("XMPP_WRITE_FROZEN").is_ok() {
        std::fs::write(&file, now).expect("a clone of the repository");
    }
    std::fs::read(&file).expect("a clone of the repository")
}
