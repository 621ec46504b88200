//! Files that are written from what a node sends, and read back.

use std::io::Cursor;

use serde_json::json;

use crate::age::{Identity, Key, Lock};
use crate::chain::{Known, Parent};
use crate::*;

struct Keys(Lock, Key);

fn keys() -> Keys {
    let identity = Identity::generate().expect("random numbers");
    Keys(
        Lock::Recipients(vec![identity.recipient()]),
        Key::Identities(vec![identity]),
    )
}

fn random(bytes: usize) -> Vec<u8> {
    let mut random = fastrand::Rng::with_seed(bytes as u64);
    std::iter::repeat_with(|| random.u8(..))
        .take(bytes)
        .collect()
}

/// What follows the first line.
fn rest(frames: &[&[u8]], state: &[u8]) -> Vec<u8> {
    let frames = frames
        .iter()
        .map(|it| [&(it.len() as u32).to_le_bytes()[..], it].concat());
    [
        &frames.collect::<Vec<_>>().concat()[..],
        &[0; 4],
        &[9; 8],
        state,
    ]
    .concat()
}

fn head(file: &[u8]) -> io::Result<Head> {
    Ok(Head::read(&mut &*file)?)
}

/// The checks that need no key.
fn known(chain: &[&Vec<u8>]) -> io::Result<Known> {
    let mut known = Known::default();
    for file in chain {
        let mut input = &file[..];
        let chained = Head::read(&mut input)?
            .chained
            .ok_or(BackupError::Damaged)?;
        chained.check(&mut input)?;
        known.add(&chained, input)?;
    }
    Ok(known)
}

/// `before` is `None` for a file outside any chain.
fn write(keys: &Keys, level: u16, before: Option<&[&Vec<u8>]>, rest: &[u8]) -> io::Result<Vec<u8>> {
    let increment = before.map(|it| json!({ "position": "p", "continues": !it.is_empty() }));
    let line = json!({
        "made": "2026-12-21T10:00:00.000Z", "domain": "example.test", "level": level, "release": "0.4.0", "cluster": "c1", "applied": 9,
        "bridges": 0, "users": 0, "waiting": 0, "sealing_key": "00", "store": { "backend": "sqlite", "bytes": 1 }, "increment": increment,
    });
    let before = before.unwrap_or_default();
    let parent = before
        .last()
        .and_then(|it| head(it).ok()?.chained)
        .map(|it| Parent {
            name: "parent".to_owned(),
            sha256: it.checksum().to_owned(),
        });
    let mut writer = Writer::new(
        Cursor::new(Vec::new()),
        &keys.0,
        parent.zip(Some(known(before)?)),
    );
    // The pieces of a node end anywhere.
    for piece in [format!("{line}\n").as_bytes(), rest]
        .concat()
        .chunks(3 + rest.len() / 300)
    {
        writer.write_all(piece)?;
    }
    let (written, mut file) = writer.finish()?;
    written.add_checksums(&mut file)?;
    Ok(file.into_inner())
}

fn read(keys: &Keys, chain: &[&Vec<u8>]) -> io::Result<Vec<u8>> {
    let (mut replay, mut out) = (Replay::default(), Vec::new());
    for (at, file) in chain.iter().enumerate() {
        let file = Locked::read(Box::new(Cursor::new((*file).clone())))?.open(&keys.1)?;
        match at + 1 < chain.len() {
            true => replay.rows(file, &mut out)?,
            false => drop(replay.whole(file, false, &mut out)?),
        }
    }
    Ok(out)
}

#[test]
fn a_backup_is_compressed_from_level_6_on() -> io::Result<()> {
    let (keys, content) = (keys(), rest(&[&[b'r'; 50_000]], &[b's'; 50_000]));
    let (old, new) = (
        write(&keys, 5, None, &content)?,
        write(&keys, 6, None, &content)?,
    );
    assert!(old.starts_with(b"xmpp-backup 1\n") && old.len() > 100_000);
    assert!(new.starts_with(b"xmpp-backup 2\n") && new.len() < 2000);
    assert!(read(&keys, &[&old])? == content && read(&keys, &[&new])? == content);
    Ok(())
}

#[test]
fn a_chain_stores_only_the_changes_and_yields_all_rows_and_the_last_state() -> io::Result<()> {
    let (keys, first) = (keys(), random(700_000));
    let second = [
        &first[..1000],
        b"inserted",
        &first[1000..300_000],
        &first[350_000..],
    ]
    .concat();
    let third = [&second[..], b"appended"].concat();
    let full = write(&keys, 6, Some(&[]), &rest(&[b"a", b"bb"], &first))?;
    let one = write(&keys, 6, Some(&[&full]), &rest(&[], &second))?;
    let two = write(&keys, 6, Some(&[&full, &one]), &rest(&[b"ccc"], &third))?;
    assert!(
        one.len() < 21_000 && two.len() < 10_000,
        "{} {}",
        one.len(),
        two.len()
    );
    assert!(read(&keys, &[&full])? == rest(&[b"a", b"bb"], &first));
    assert!(read(&keys, &[&full, &one])? == rest(&[b"a", b"bb"], &second));
    assert!(read(&keys, &[&full, &one, &two])? == rest(&[b"a", b"bb", b"ccc"], &third));

    let other = write(&keys, 6, Some(&[]), &rest(&[b"x"], &first))?;
    for wrong in [&[&one][..], &[&full, &two], &[&other, &one]] {
        read(&keys, wrong).expect_err("these files are no chain");
    }
    Ok(())
}

#[test]
fn the_node_gets_an_empty_frame_if_small_files_have_taken_long() -> io::Result<()> {
    let keys = keys();
    let file = write(&keys, 6, Some(&[]), &rest(&[], b"state"))?;
    let file = Locked::read(Box::new(Cursor::new(file)))?.open(&keys.1)?;
    let (mut replay, mut out) = (Replay::default(), Vec::new());
    replay.written = std::time::Instant::now().checked_sub(std::time::Duration::from_secs(6));
    replay.rows(file, &mut out)?;
    assert_eq!(out, [3, 0, 0, 0, 0, 0, 0]);
    Ok(())
}

#[test]
fn every_changed_or_missing_byte_is_noticed_without_a_key() -> io::Result<()> {
    let file = write(&keys(), 6, Some(&[]), &rest(&[b"a"], b"state"))?;
    known(&[&file])?;
    for at in 0..file.len() {
        let mut changed = file.clone();
        changed[at] ^= 1;
        assert!(known(&[&changed]).is_err(), "byte {at}");
        assert!(known(&[&file[..at].to_vec()]).is_err(), "length {at}");
    }
    known(&[&[&file[..], b"x"].concat()]).expect_err("it is too long");
    Ok(())
}

#[test]
fn a_file_outside_a_chain_is_checked_without_a_key_too() -> io::Result<()> {
    let check = |mut file: &[u8]| -> io::Result<()> { Head::read(&mut file)?.check(file) };
    let file = write(&keys(), 6, None, &rest(&[b"a"], b"state"))?;
    check(&file)?;
    assert!(!head(&file)?.is_cut_at(file.len() as u64));
    assert!(head(&file)?.is_cut_at(file.len() as u64 - 1));

    for at in 0..file.len() {
        let mut changed = file.clone();
        changed[at] ^= 1;
        assert!(check(&changed).is_err(), "byte {at}");
        assert!(check(&file[..at]).is_err(), "length {at}");
    }
    check(&[&file[..], b"x"].concat()).expect_err("it is too long");
    Ok(())
}
