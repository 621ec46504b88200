//! The identity in a node's directory, and which files are deleted, set aside and put back.

use super::reset::{ASIDE, move_to};
use super::*;

#[test]
fn an_id_stays_and_starts_are_counted() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut first = Identity::open(dir.path()).expect("opens");
    assert!(matches!(
        Identity::open(dir.path()),
        Err(IdentityError::InUse(_))
    ));
    let holder = fs::read_to_string(dir.path().join("lock")).expect("a lock");
    assert_eq!(holder, format!("{}\n", std::process::id()));
    first.set_cluster_id("c1").expect("written");
    first.set_joining(Some("xmpp1:7222")).expect("written");
    let id = first.id();
    let run = first.run();
    drop(first);
    let mut second = Identity::open(dir.path()).expect("opens");
    assert_eq!((second.id(), second.run()), (id, run + 1));
    assert_eq!(second.cluster_id(), Some("c1"));
    assert_eq!(second.joining(), Some("xmpp1:7222"));
    second.set_joining(None).expect("written");
    drop(second);
    let second = Identity::open(dir.path()).expect("opens");
    assert_eq!(second.joining(), None);
    second.bury().expect("written");
    let third = Identity::open(dir.path()).expect("opens");
    assert_ne!(third.id(), id);
    assert_eq!(third.cluster_id(), None);
}

#[test]
fn a_burial_that_was_cut_off_is_finished_by_the_next_start() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut node = Identity::open(dir.path()).expect("opens");
    node.set_cluster_id("c1").expect("written");
    let id = node.id();
    let path = dir.path().join("identity.json");
    let stored = fs::read(&path).expect("an identity");
    node.bury().expect("written");
    // The log was gone already, the id was not.
    fs::write(&path, stored).expect("written");
    fs::create_dir(dir.path().join("snapshots")).expect("made");
    let next = Identity::open(dir.path()).expect("opens");
    assert_ne!(next.id(), id);
    assert_eq!(next.cluster_id(), None);
    assert!(!dir.path().join("snapshots").exists());
}

#[test]
fn what_is_wiped_is_a_nodes_own_and_nobody_elses() {
    let dir = tempfile::tempdir().expect("a directory");
    let node = Identity::open(dir.path()).expect("opens");
    fs::create_dir(dir.path().join("log")).expect("made");
    fs::write(dir.path().join("mine"), "").expect("written");
    assert!(matches!(
        Identity::wipe(dir.path()),
        Err(IdentityError::InUse(_))
    ));
    drop(node);
    Identity::wipe(dir.path()).expect("removed");
    let names = fs::read_dir(dir.path()).expect("a directory");
    let names = names.map(|entry| entry.expect("an entry").file_name());
    let mut names = names.collect::<Vec<_>>();
    names.sort();
    assert_eq!(names, ["lock", "mine"]);
    Identity::wipe(&dir.path().join("absent")).expect("nothing to do");
}

#[test]
fn what_was_set_aside_comes_back_until_it_is_forgotten() {
    let dir = tempfile::tempdir().expect("a directory");
    let start = || Identity::open(dir.path()).expect("opens").id();
    let id = start();
    fs::create_dir(dir.path().join("log")).expect("made");
    fs::write(dir.path().join("log/1"), "entries").expect("written");
    Identity::set_aside(dir.path()).expect("set aside");
    assert_ne!(start(), id, "a new node");
    fs::create_dir(dir.path().join("log")).expect("made");
    assert!(Identity::take_back(dir.path()).expect("taken back"));
    assert_eq!(start(), id);
    assert!(dir.path().join("log/1").exists());
    assert!(!Identity::take_back(dir.path()).expect("nothing there"));
    // Cut off in the middle, and begun again by a node that started meanwhile.
    fs::create_dir(dir.path().join(ASIDE)).expect("made");
    move_to(
        &dir.path().join(ASIDE),
        vec![dir.path().join("identity.json")],
    )
    .expect("moved");
    start();
    Identity::set_aside(dir.path()).expect("set aside");
    assert!(Identity::take_back(dir.path()).expect("taken back"));
    assert_eq!(start(), id);
    Identity::set_aside(dir.path()).expect("set aside");
    Identity::forget_aside(dir.path()).expect("forgotten");
    assert!(!Identity::take_back(dir.path()).expect("nothing there"));
}

#[test]
fn a_damaged_identity_is_named() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::write(dir.path().join("identity.json"), "{}").expect("written");
    let error = Identity::open(dir.path()).expect_err("damaged").to_string();
    assert!(error.contains("identity.json is damaged"), "{error}");
}

#[test]
fn an_identity_with_an_unknown_key_is_that_of_a_newer_release() {
    let dir = tempfile::tempdir().expect("a directory");
    drop(Identity::open(dir.path()).expect("opens"));
    let path = dir.path().join("identity.json");
    let text = fs::read_to_string(&path).expect("read");
    fs::write(&path, text.replacen('{', "{\"colour\": 1,", 1)).expect("written");
    let error = Identity::open(dir.path()).expect_err("refused").to_string();
    assert!(error.contains("written by a newer release"), "{error}");
    assert!(
        !error.contains("damaged") && !error.contains("remove"),
        "{error}"
    );
}
