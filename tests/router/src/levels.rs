//! Levels, and what only a newer build can read.

use proptest::prelude::*;
use xmpp_core::jid::Jid;
use xmpp_core::modules::jitsi::rules;
use xmpp_core::modules::{federation, push, transfer};
use xmpp_core::router::Leveled;

use super::*;

fn raised(harness: &mut Harness, to: u16) -> Result<(), ConfigureError> {
    harness.events.clear();
    harness.propose(1, &Command::Raise { to: Level(to) });
    match harness.events[..] {
        [ApplyEvent::Configured { result, .. }] => result,
        ref events => panic!("{events:?}"),
    }
}

#[test]
fn the_level_rises_by_one_step_and_never_sinks() {
    let mut cluster = Harness::new();
    assert_eq!(cluster.router.level(), Level(0));
    assert_eq!(raised(&mut cluster, 0), Ok(()));
    assert_eq!(cluster.router.level(), Level(0));
    for level in [1, 1, 2, 2] {
        assert_eq!(raised(&mut cluster, level), Ok(()));
        assert_eq!(cluster.router.level(), Level(level));
    }
    assert_eq!(raised(&mut cluster, 0), Ok(()));
    assert_eq!(cluster.router.level(), Level(2));
    let mut router = Router::new();
    assert_eq!(
        testing::raise(&mut router, Level(2)),
        Err(ConfigureError::LevelSkipped)
    );
    assert_eq!(router.level(), Level(0));
}

#[test]
fn a_command_is_refused_below_its_level_unless_a_release_has_answered_otherwise() {
    use ConfigureError::{LevelTooLow, Unknown};

    let absent = Jid::parse("absent@rooms.example.test").expect("a JID");
    let test_push = Command::from(push::Command::Test(absent.clone()));
    let import = transfer::Command::Add(absent, transfer::Part::ReadOnly(true));
    let changes = vec![
        federation::Change::Push("absent.test".to_owned(), true),
        federation::Change::Trust("remote.test".to_owned(), None),
    ];

    for (command, level, result) in [
        (test_push, 10, Err(LevelTooLow)),
        (import.into(), 9, Err(Unknown)),
        (federation::Command(changes).into(), 7, Err(Unknown)),
        (rules::Command::HasTokens(true).into(), 7, Ok(())),
    ] {
        assert_eq!(command.level(), Level(level));
        let mut harness = rooms::Fixture::new().at_level(Level(level - 1)).harness;
        assert_eq!(testing::configure(&mut harness.router, &command), result);
    }
}

#[test]
fn the_digest_shows_the_level_from_1_on() {
    let mut router = Harness::new().router;
    let first = router.digest();
    assert_eq!(testing::raise(&mut router, Level(1)), Ok(()));
    assert_ne!(router.digest(), first);
}

#[test]
fn a_snapshot_has_the_level_and_level_0_keeps_version_5() {
    let mut router = Harness::new().router;
    assert_eq!(snapshot(&router)[0], 5);
    for (level, version) in [(1, 6), (2, 7), (3, 8)] {
        assert_eq!(testing::raise(&mut router, Level(level)), Ok(()));
        let bytes = snapshot(&router);
        assert_eq!(bytes[0], version);
        assert_eq!(restored(&bytes).expect("readable"), router);
    }
}

/// The text for an entry that holds this command.
fn refusal(command: &[u8]) -> String {
    let mut cluster = Harness::new();
    let header = cluster.header(1, cluster.next_request(1), 1);
    let mut batch = BatchBuilder::new(0, 64);
    batch.chunk(header, &[Bytes::copy_from_slice(command)]);
    let batch = batch.finish();
    let refused = cluster.router.apply(99, &batch, &mut Vec::new());
    let chunk = batch.slice_ref(testing::open_batch(&batch).expect("a batch").1);
    assert_eq!(check_chunk(&chunk).err(), refused.err());
    refused.expect_err("is refused").to_string()
}

#[test]
fn what_a_newer_release_wrote_is_called_that() {
    let mut batch = BatchBuilder::new(0, 64).finish().to_vec();
    batch[0] += 1;
    let batch = Router::new().apply(1, &batch.into(), &mut Vec::new());
    let mut version = snapshot(&Router::new()).to_vec();
    version[0] = 10;
    let mut level = Router::new();
    testing::set_level(&mut level, Level::NEWEST.next());
    let raise = Command::Raise {
        to: Level::NEWEST.next(),
    };
    let last = Command::ReturnRouted;
    let command = last.encode()[0] + 1;
    let module = [
        &[Command::TellDepartures.encode()[0] + 1, 3][..],
        b"new",
        &[0],
    ]
    .concat();
    for text in [
        batch.expect_err("is refused").to_string(),
        restored(&version).expect_err("is refused").to_string(),
        restored(&snapshot(&level))
            .expect_err("is refused")
            .to_string(),
        refusal(&raise.encode()),
        refusal(&[command, 1, 2, 3]),
        refusal(&module),
    ] {
        assert!(
            text.contains("written by a newer release and is not supported: run that release"),
            "{text}"
        );
    }
    // A known command that is cut short is no newer one.
    assert!(refusal(&[1]).contains("malformed"));
}

proptest! {
    /// Members that restart from a snapshot, at whatever place, follow the others through every
    /// raise.
    #[test]
    fn members_with_and_without_a_snapshot_agree(steps in prop::collection::vec(0..=Level::NEWEST.0, 1..8), at in any::<prop::sample::Index>()) {
        let mut cluster = Harness::new();
        let mut restarted = None;
        let at = at.index(steps.len());
        for (number, to) in steps.into_iter().enumerate() {
            if number == at {
                restarted = Some(restored(&snapshot(&cluster.router)).expect("readable"));
            }
            let mut batch = BatchBuilder::new(0, 64);
            let command = Command::Raise { to: Level(to) }.encode();
            batch.chunk(cluster.header(2, number as u64 + 1, 1), &[command]);
            let batch = batch.finish();
            let before = cluster.router.level();
            cluster.entry(&batch);
            prop_assert!(cluster.router.level() >= before);
            if let Some(restarted) = &mut restarted {
                restarted.apply(cluster.index, &batch, &mut Vec::new()).expect("readable");
                prop_assert_eq!(restarted.digest(), cluster.router.digest());
                prop_assert_eq!(&*restarted, &cluster.router);
            }
        }
    }
}
