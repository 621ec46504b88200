//! Snapshots on real files: whole, or refused by name.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;

use bytes::Bytes;
use openraft::testing::log_id;
use openraft::type_config::alias::StoredMembershipOf;
use tempfile::TempDir;

use super::super::types::{Member, Membership, TypeConfig};
use super::*;

fn meta(index: u64) -> SnapshotMeta {
    let member = Member {
        name: "xmpp-0".to_owned(),
        peer: "xmpp-0.peers:7222".to_owned(),
    };
    let members = BTreeMap::from([(7, member)]);
    let membership = Membership::new(vec![BTreeSet::from([7])], members).expect("has its node");
    SnapshotMeta {
        last_log_id: Some(log_id::<TypeConfig>(2, 7, index)),
        last_membership: StoredMembershipOf::<TypeConfig>::new(
            Some(log_id::<TypeConfig>(1, 7, 1)),
            membership,
        ),
    }
}

fn save(store: &SnapshotStore, index: u64, data: &[u8]) -> SnapshotData {
    let saved = store.save(&meta(index), |out| out.write_all(data));
    saved.expect("saves").1
}

/// Index and data of the snapshot in a store.
fn load(store: &SnapshotStore) -> Option<(SnapshotMeta, Bytes)> {
    let (meta, data) = store.load().expect("reads")?;
    Some((meta, all(&data)))
}

fn all(data: &SnapshotData) -> Bytes {
    let mut bytes = Vec::new();
    data.reader().read_to_end(&mut bytes).expect("reads");
    bytes.into()
}

#[test]
fn a_save_is_measured_while_it_runs() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    let saved = store.save(&meta(1), |out| {
        out.write_all(&vec![0; 2 * BUFFER_BYTES])?;
        assert!(store.writing.age().is_some());
        Ok(())
    });
    assert!(saved.is_ok() && store.writing.age().is_none());
}

#[test]
fn the_last_snapshot_saved_is_the_one_loaded() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    assert_eq!(load(&store), None);
    save(&store, 5, b"five");
    save(&store, 9, b"");
    let store = SnapshotStore::open(dir.path()).expect("opens again");
    assert_eq!(load(&store), Some((meta(9), Bytes::new())));
    assert_eq!(fs::read_dir(dir.path()).expect("lists").count(), 1);
}

#[test]
fn an_interrupted_save_leaves_the_old_snapshot() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    save(&store, 5, b"five");
    fs::write(store.unfinished(), b"xmppsnap half of").expect("writes");
    let store = SnapshotStore::open(dir.path()).expect("opens again");
    let data = Bytes::from_static(b"five");
    assert_eq!(load(&store), Some((meta(5), data)));
    assert!(!store.unfinished().exists());
}

#[test]
fn what_was_opened_stays_readable_beside_its_successors() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    let long: Vec<u8> = (0..300_000_u32).map(|at| at as u8).collect();
    let first = save(&store, 5, &long);
    let (_, again) = store.load().expect("reads").expect("is there");
    save(&store, 9, b"nine");
    for data in [&first, &again] {
        assert_eq!(data.len(), long.len() as u64);
        assert_eq!(all(data), long);
    }
}

#[test]
fn a_replaced_snapshot_is_freed_in_steps_after_its_last_reader() {
    let dir = TempDir::new().expect("a temporary directory");
    let long = vec![7; 5 << 20];
    save(&SnapshotStore::open(dir.path()).expect("opens"), 5, &long);
    let store = SnapshotStore::open(dir.path()).expect("opens again");
    let (_, transfer) = store.load().expect("reads").expect("is there");
    let watched = File::open(store.path()).expect("opens");

    save(&store, 9, b"nine");
    assert!(all(&transfer) == long);

    drop(transfer);
    while watched.metadata().expect("is open").len() > 1 << 20 {
        std::thread::sleep(std::time::Duration::from_millis(1));
    }
    assert_eq!(load(&store), Some((meta(9), Bytes::from_static(b"nine"))));
}

#[test]
fn a_snapshot_that_comes_in_pieces_is_whole_and_leaves_no_file() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    let mut incoming = store.incoming().expect("there is room");
    for piece in [&b"one "[..], b"and ", b"two"] {
        incoming.push(piece).expect("writes");
    }
    assert_eq!(incoming.len(), 11);
    assert_eq!(
        all(&incoming.finish().expect("is intact")),
        &b"one and two"[..]
    );
    assert_eq!(fs::read_dir(dir.path()).expect("lists").count(), 0);
}

#[test]
fn damage_to_any_byte_and_any_cut_is_an_error_that_names_the_file() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    save(&store, 5, b"some state");
    let good = fs::read(store.path()).expect("reads");
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 0x10;
        for bad in [&bad[..], &good[..at]] {
            fs::write(store.path(), bad).expect("writes");
            let error = store.load().expect_err("is refused").to_string();
            assert!(error.contains("state.snapshot is damaged"), "{error}");
        }
    }
}

#[test]
fn no_reader_gets_the_last_byte_of_changed_or_truncated_data() -> anyhow::Result<()> {
    let dir = TempDir::new()?;
    let store = SnapshotStore::open(dir.path())?;
    let mut bytes = vec![7; 2 * BUFFER_BYTES];
    let last = bytes.len() as u64 - 1;

    for (at, truncates) in [(0, false), (last, false), (0, true), (last, true)] {
        let data = save(&store, 5, &bytes);
        assert!(!store.is_damaged());
        if truncates {
            data.file.set_len(data.at + at)?;
        } else {
            data.file.write_all_at(&[8], data.at + at)?;
        }

        assert!(data.reader().read_exact(&mut bytes).is_err());
        assert!(store.is_damaged());
    }
    Ok(())
}

#[test]
fn a_snapshot_that_changes_on_the_disk_of_its_receiver_is_refused() -> anyhow::Result<()> {
    let dir = TempDir::new()?;
    let mut incoming = SnapshotStore::open(dir.path())?.incoming()?;
    incoming.push(b"100")?;
    incoming.file.write_all_at(b"9", 0)?;
    assert!(incoming.finish().is_err());
    Ok(())
}

#[test]
fn an_older_copy_is_not_taken_for_the_snapshot() -> anyhow::Result<()> {
    let dir = TempDir::new()?;
    let store = SnapshotStore::open(dir.path())?;
    save(&store, 5, b"five");
    let older = fs::read(store.path())?;
    save(&store, 9, b"nine");
    store.verify(&ReadThrottle::default())?;
    assert!(!store.is_damaged());

    fs::write(store.path(), older)?;
    store.verify(&ReadThrottle::default())?;
    assert!(store.is_damaged());

    store.load()?;
    let covers = |purged| store.require_covering(purged).is_ok();
    assert_eq!([None, Some(5), Some(6)].map(covers), [true, true, false]);
    Ok(())
}

#[test]
fn a_cancelled_check_ends_early_without_a_verdict() -> anyhow::Result<()> {
    let dir = TempDir::new()?;
    let store = SnapshotStore::open(dir.path())?;
    let data = save(&store, 5, &vec![7; 2 << 20]);
    data.file.write_all_at(&[8], data.at)?;

    let throttle = ReadThrottle::default();
    throttle.cancel.cancel();
    store.verify(&throttle)?;
    assert!(!store.is_damaged());
    Ok(())
}

#[test]
fn a_full_disk_is_told_by_path_and_with_what_to_do() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    save(&store, 5, b"five");
    let full = store.save(&meta(9), |_| Err(io::ErrorKind::StorageFull.into()));
    let error = full.expect_err("the disk is full").to_string();
    let begin = format!("writing {}: ", dir.path().join("state.tmp").display());
    assert!(error.starts_with(&begin), "{error}");
    assert!(error.contains("free disk space"), "{error}");
    assert_eq!(load(&store), Some((meta(5), Bytes::from_static(b"five"))));
}

#[test]
fn a_newer_snapshot_is_not_replaced_by_one_that_took_longer() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    assert!(store.is_empty() && store.kept().is_none());
    save(&store, 500, b"came from another node");
    let late = store.save(&meta(100), |out| out.write_all(b"made here"));
    assert_eq!(late.expect("is there").0, meta(500));
    let (kept, data) = store.kept().expect("one");
    assert_eq!(
        (kept, &all(&data)[..]),
        (meta(500), &b"came from another node"[..])
    );
    assert_eq!(load(&store).map(|(meta, _)| meta), Some(meta(500)));
}

#[test]
fn a_snapshot_of_a_newer_release_is_called_that() {
    let dir = TempDir::new().expect("a temporary directory");
    let store = SnapshotStore::open(dir.path()).expect("opens");
    save(&store, 1, b"state");
    let mut bytes = fs::read(store.path()).expect("reads");
    bytes[MAGIC.len()] = VERSION + 1;
    let crc = crc32fast::hash(&[&[VERSION + 1][..], &bytes[CRC_END..]].concat());
    bytes[MAGIC.len() + 1..CRC_END].copy_from_slice(&crc.to_le_bytes());
    fs::write(store.path(), bytes).expect("writes");
    let error = store.load().expect_err("refused").to_string();
    assert!(
        error.contains("written by a newer release: run that release"),
        "{error}"
    );
    assert!(
        !error.contains("damaged") && !error.contains("remove"),
        "{error}"
    );
}
