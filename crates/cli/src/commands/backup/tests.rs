//! Backups of a node that answers in a known way. Real clusters are in
//! `tests/tests/cluster/backups.rs`.

use std::fs;
use std::os::unix::fs::{FileTypeExt as _, PermissionsExt as _, symlink};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::Command;

use crate::tests::{node, text, xmpp};

#[tokio::test]
async fn a_backup_for_a_key_shows_its_contents_to_the_owner_alone() {
    let (dir, _) = node().await;
    let at = |name: &str| dir.path().join(name);
    let named = |line: &str| line.replace("AT", dir.path().to_str().expect("UTF-8"));
    let recipient = text(&dir, &named("backup key AT/key")).await;
    let recipient = recipient.trim();
    let made = text(
        &dir,
        &named(&format!("backup --recipient {recipient} AT/b")),
    )
    .await;
    assert!(made.contains("Waiting: 7 stanza(s)"), "{made}");
    for secret in ["key", "b"] {
        let mode = fs::metadata(at(secret))
            .expect("there")
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600, "{secret}");
    }
    let file = fs::read(at("b")).expect("there");
    assert!(
        !file
            .windows(10)
            .any(|part| part == b"everything" || part == b"sealing_ke")
    );

    let label = "Created: 2026-Dec-21 10:00:00 UTC\n\
        Domain : example.test\n\
        Level  : 1\n\
        Release: 0.2.0 (1a2b3c4)\n";
    assert_eq!(text(&dir, &named("backup show AT/b")).await, label);
    let inside = text(&dir, &named("backup show AT/b --identity AT/key")).await;
    assert!(
        inside.starts_with(label) && inside.contains("Bridges: 3\nUsers  : 2\n"),
        "{inside}"
    );

    text(&dir, &named("backup key AT/other")).await;
    let again = xmpp(&dir, &named("backup key AT/other")).await;
    again.expect_err("a key is never overwritten");
    let closed = xmpp(&dir, &named("backup show AT/b --identity AT/other")).await;
    let closed = closed
        .expect_err("it is another key")
        .print(crate::Output::Text);
    assert!(closed.contains("encrypted for another key"), "{closed}");

    // Whoever changes the label is found out.
    let changed = String::from_utf8_lossy(&file[..100]).replace("\"level\":1", "\"level\":0");
    fs::write(at("c"), [changed.as_bytes(), &file[100..]].concat()).expect("written");
    text(&dir, &named("backup show AT/c")).await;
    let refused = xmpp(&dir, &named("backup show AT/c --identity AT/key")).await;
    let refused = refused
        .expect_err("the label is another")
        .print(crate::Output::Text);
    assert!(refused.contains("damaged"), "{refused}");
}

#[tokio::test]
async fn what_is_left_of_a_killed_backup_is_removed_by_the_next() {
    let (dir, _) = node().await;
    let at = |name: &str| dir.path().join(name);
    let [left, written] = [".xmpp-backup-left", ".xmpp-backup-written"].map(at);
    fs::write(&left, "half").expect("written");
    let writes = fs::File::create(&written).expect("created");
    writes.try_lock().expect("nobody else has it");
    let key = xmpp_backup::age::Identity::generate().expect("random numbers");
    let line = format!(
        "backup --recipient {} {}",
        key.recipient(),
        at("b").display()
    );
    text(&dir, &line).await;
    assert!(at("b").exists() && !left.exists());
    assert!(written.exists(), "another one still writes it");
}

#[tokio::test]
async fn a_backup_that_fails_leaves_the_former_one() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("b");
    fs::write(&file, "xmpp-backup 1\nformer").expect("written");
    let key = xmpp_backup::age::Identity::generate().expect("random numbers");
    let line = format!("backup --recipient {} {}", key.recipient(), file.display());
    let failed = xmpp(&dir, &line).await.expect_err("no node runs");
    assert_eq!(failed.exit_code(), 3);
    assert_eq!(fs::read(&file).expect("there"), b"xmpp-backup 1\nformer");
    let left = fs::read_dir(dir.path()).expect("there").count();
    assert_eq!(left, 1, "nothing else stays");
}

#[tokio::test]
async fn a_file_that_is_no_backup_and_a_node_with_data_are_refused() {
    let (dir, _) = node().await;
    let named = |line: &str| line.replace("AT", dir.path().to_str().expect("UTF-8"));
    fs::write(dir.path().join("text"), "Dear diary").expect("written");
    let refused = xmpp(&dir, &named("backup show AT/text")).await;
    let refused = refused.expect_err("is refused").print(crate::Output::Text);
    assert!(refused.contains("the file is not a backup"), "{refused}");
    let key = xmpp_backup::age::Identity::generate().expect("random numbers");
    let line = format!("backup --recipient {} AT/text", key.recipient());
    xmpp(&dir, &named(&line)).await.expect_err("is refused");
    assert_eq!(
        fs::read(dir.path().join("text")).expect("there"),
        b"Dear diary"
    );
    let refused = xmpp(&dir, &named("restore AT/text")).await;
    let refused = refused.expect_err("is refused").print(crate::Output::Text);
    assert!(refused.contains("never overwritten"), "{refused}");
}

#[tokio::test]
async fn a_folder_keeps_the_newest_backups_and_all_other_files() {
    let (dir, _) = node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("created");
    let others = [
        "notes.backup",
        "xmpp-20200101T000000Z-other.backup",
        "xmpp-20261220T100000Z-c1.backup",
    ];
    for name in others
        .into_iter()
        .chain(["xmpp-20261219T100000Z-c1.backup"])
    {
        text(&dir, &backup("", &folder.join(name))).await;
    }
    let named = |line: &str| line.replace("AT", dir.path().to_str().expect("UTF-8"));
    let recipient = text(&dir, &named("backup key AT/key")).await;
    let line = format!(
        "backup --recipient {} --keep 2 AT/backups",
        recipient.trim()
    );
    let made = text(&dir, &named(&line)).await;
    assert!(
        made.contains("Removed: xmpp-20261219T100000Z-c1.backup\n"),
        "{made}"
    );
    let mut left = super::address::names(&folder).expect("readable");
    left.sort_unstable();
    let new = "xmpp-20261221T100000Z-c1.backup";
    assert_eq!(left, [others[0], others[1], others[2], new]);
    let newest = text(&dir, &named("backup show AT/backups --identity AT/key")).await;
    assert!(newest.contains("Waiting: 7"), "{newest}");

    for (line, why) in [
        ("backup --keep 2 AT/file", "--keep requires a directory"),
        ("backup AT/missing/", "AT/missing/"),
        ("backup show AT", "no backup was found"),
    ] {
        let refused = xmpp(&dir, &named(line)).await;
        let refused = refused.expect_err(line).print(crate::Output::Text);
        assert!(refused.contains(&named(why)), "{refused}");
    }
}

/// The name that the backup of the node gets in a folder.
const NEW: &str = "xmpp-20261221T100000Z-c1.backup";

/// The command for a backup at `place`, with a key that nobody keeps.
fn backup(options: &str, place: &Path) -> String {
    let key = xmpp_backup::age::Identity::generate().expect("random numbers");
    let recipient = key.recipient();
    format!(
        "backup --recipient {recipient}{options} {}",
        place.display()
    )
}

#[tokio::test]
async fn backups_from_the_future_displace_nothing_and_are_named() {
    let (dir, _) = node().await;
    let at = |name: &str| dir.path().join(name);
    let [old, future, further] =
        ["2025", "2998", "2999"].map(|year| format!("xmpp-{year}0101T000000Z-c1.backup"));
    for name in [&old, &future, &further] {
        fs::write(at(name), "another one").expect("written");
    }
    // Neither of these is a backup, so they do not take the place of the old one.
    fs::create_dir(at("xmpp-20260101T000000Z-c1.backup")).expect("created");
    symlink("gone", at("xmpp-20260102T000000Z-c1.backup")).expect("linked");
    let made = text(&dir, &backup(" --keep 2", dir.path())).await;
    assert!(made.contains(&format!(": {further}, {future}\n")), "{made}");
    for name in [NEW, &old, &future, &further] {
        assert!(at(name).exists(), "{name}: {made}");
    }
}

#[tokio::test]
async fn show_says_which_backup_it_took_and_which_other_cluster_is_there() {
    let (dir, _) = node().await;
    let at = |name: &str| dir.path().join(name);
    text(&dir, &backup("", dir.path())).await;
    let lost = "xmpp-20200101T000000Z-lost.backup";
    fs::rename(at(NEW), at(lost)).expect("renamed");
    let empty = "xmpp-20200102T000000Z-empty.backup";
    fs::copy(at(lost), at(empty)).expect("copied");
    let show = format!("backup show {}", dir.path().display());
    let took = |name| format!("Backup : {}\n", at(name).display());
    let shown = text(&dir, &show).await;
    assert!(shown.starts_with(&took(empty)), "{shown}");
    assert!(
        shown.contains("Warning: ") && shown.contains(lost),
        "{shown}"
    );
    let shown = text(&dir, &format!("{show} --cluster lost")).await;
    assert!(shown.starts_with(&took(lost)), "{shown}");
    assert!(!shown.contains("Warning: "), "{shown}");
    for (line, why) in [
        (format!("{show} --cluster x"), "no backup of cluster x"),
        (format!("{show}/{lost} --cluster x"), "requires a directory"),
    ] {
        let refused = xmpp(&dir, &line).await;
        let refused = refused.expect_err(why).print(crate::Output::Text);
        assert!(refused.contains(why), "{refused}");
    }
}

#[tokio::test]
async fn a_link_is_written_through_and_nothing_but_a_regular_file_is_replaced() {
    let (dir, _) = node().await;
    let at = |name: &str| dir.path().join(name);
    fs::create_dir(at("nas")).expect("created");
    fs::write(at("nas/b"), "xmpp-backup 1\nold").expect("written");
    for (target, link) in [
        ("nas/b", "link"),
        ("link", "chain"),
        ("nas/gone", "dangling"),
        ("pipe", "to-pipe"),
        ("b", &format!("nas/{NEW}")),
    ] {
        symlink(target, at(link)).expect("linked");
    }
    for pipe in ["pipe", ".xmpp-backup-pipe", "nas/.xmpp-backup-pipe"] {
        let made = Command::new("mkfifo").arg(at(pipe)).status();
        assert!(made.expect("mkfifo runs").success());
    }
    let _socket = UnixListener::bind(at("socket")).expect("bound");

    text(&dir, &backup("", &at("chain"))).await;
    assert!(at("chain").is_symlink() && at("link").is_symlink());
    let written = fs::read(at("nas/b")).expect("there");
    assert!(written.starts_with(b"xmpp-backup 1\n"));

    for (place, why) in [
        ("dangling", "does not exist"),
        ("pipe", "not a regular file"),
        ("to-pipe", "not a regular file"),
        ("socket", "not a regular file"),
    ] {
        let refused = xmpp(&dir, &backup("", &at(place))).await;
        let refused = refused.expect_err(place).print(crate::Output::Text);
        assert!(refused.contains(why), "{refused}");
    }
    let kind = |name| fs::symlink_metadata(at(name)).expect("there").file_type();
    assert!(kind("pipe").is_fifo() && kind("socket").is_socket());
    assert!(kind("dangling").is_symlink() && kind("to-pipe").is_symlink());
    let made = text(&dir, &backup("", &at("nas"))).await;
    assert!(
        made.contains("xmpp-20261221T100001Z-c1.backup is complete"),
        "{made}"
    );
    assert!(at("nas").join(NEW).is_symlink());
}

#[tokio::test]
async fn backups_of_one_second_do_not_overwrite_each_other() {
    let (dir, _) = node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("created");
    let line = backup("", &folder);
    tokio::join!(text(&dir, &line), text(&dir, &line), text(&dir, &line));
    assert_eq!(fs::read_dir(&folder).expect("listed").count(), 3);
}

#[tokio::test]
async fn a_cluster_below_level_6_gets_full_backups_that_its_release_can_read() {
    let (dir, _) = node().await;
    let made = text(&dir, &backup(" --incremental", dir.path())).await;
    assert!(
        made.contains("Type   : full, because incremental backups need cluster level 6"),
        "{made}"
    );
    assert!(
        fs::read(dir.path().join(NEW))
            .expect("there")
            .starts_with(b"xmpp-backup 1\n")
    );
    for (options, why) in [
        (" --incremental", "requires a directory"),
        (" --full-every 3", "requires --incremental"),
    ] {
        let refused = xmpp(&dir, &backup(options, &dir.path().join("file"))).await;
        let refused = refused.expect_err(why).print(crate::Output::Text);
        assert!(refused.contains(why), "{refused}");
    }
}
