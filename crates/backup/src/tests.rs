//! The label of a backup, and files that are not backups.

mod chains;

use super::*;

fn label() -> Label {
    Label {
        made: "2026-12-21T10:00:00.000Z".parse().expect("a time"),
        domain: "example.test".to_owned(),
        level: 1,
        release: "0.2.0 (1a2b3c4)".to_owned(),
    }
}

fn written() -> Vec<u8> {
    let mut file = Vec::new();
    write_head(&mut file, &label(), None).expect("a vector takes all");
    file
}

#[test]
fn the_label_has_frozen_bytes() {
    let text = "xmpp-backup 1\n\
        {\"made\":\"2026-12-21T10:00:00.000Z\",\"domain\":\"example.test\",\"level\":1,\"release\":\"0.2.0 (1a2b3c4)\"}\n";
    assert_eq!(str::from_utf8(&written()), Ok(text));
    let mut file = text.as_bytes();
    assert_eq!(Head::read(&mut file).expect("whole").label, label());
    assert!(file.is_empty());
    // A later release may say more.
    let mut more = text.replace("\"}", "\",\"size\":1}");
    more.push('x');
    let mut file = more.as_bytes();
    assert_eq!(Head::read(&mut file).expect("whole").label, label());
    assert_eq!(file, b"x");
}

#[test]
fn what_is_no_backup_is_told_from_one_that_suffered() {
    let whole = written();
    let error = |mut file: &[u8]| Head::read(&mut file).expect_err("is refused").to_string();
    let utf16: Vec<u8> = [0xfeff]
        .into_iter()
        .chain(str::from_utf8(&whole).expect("text").encode_utf16())
        .flat_map(u16::to_le_bytes)
        .collect();
    let crlf = String::from_utf8(whole.clone())
        .expect("text")
        .replace('\n', "\r\n");
    for (file, says) in [
        (&b""[..], "not a backup"),
        (b"Dear diary", "not a backup"),
        (b"xmpp-backups 1\n", "not a backup"),
        (b"xmpp-backup 3\nanything", "newer release"),
        (b"xmpp-backup one\n", "damaged"),
        (b"xmpp-backup 1\n{}\n", "damaged"),
        (crlf.as_bytes(), "damaged"),
        (&utf16, "saved as text"),
    ] {
        let error = error(file);
        assert!(error.contains(says), "{error}");
    }
    for length in MAGIC.len() + 1..whole.len() {
        assert!(error(&whole[..length]).contains("incomplete"), "{length}");
    }
}
