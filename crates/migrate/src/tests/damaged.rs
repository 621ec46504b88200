//! What is refused, and how the refusal is told.

use std::io::Write as _;
use std::os::unix::fs::symlink;

use flate2::Compression;
use flate2::write::GzEncoder;

use super::ejabberd::{mnesia, mysql, postgresql};
use super::*;

#[test]
fn a_file_is_refused_wherever_it_is_cut_off() {
    let xml = document(
        "<user name='änn' password='a&amp;b'><vCard xmlns='vcard-temp'><FN>Ä &lt;</FN></vCard></user>",
    );
    for whole in [xml, postgresql(), mysql(), mnesia()] {
        // A dump of Mnesia has no mark at its end, and the others end with a comment.
        let cuts = (0..whole.len() - 16)
            .step_by(7)
            .filter(|it| !whole.as_bytes()[..*it].trim_ascii_end().ends_with(b"}."));
        for cut in cuts {
            assert!(
                read_text(&whole.as_bytes()[..cut]).is_err_and(|it| it.contains("sample")),
                "{cut} of {whole}"
            );
        }
    }
    let value = r#"return { ["password"] = "a\"b"; n = { 1, true } }"#;
    for cut in 0..value.len() {
        let folder = folder(&[("x/accounts/ann.dat", &value[..cut])]);
        let read = read(folder.path()).expect("the rest is read");
        read.leaves_out(&[("truncated", 1)]);
        let examples = read.remarks.left_out.0.values().flat_map(|it| &it.examples);
        assert_eq!(Vec::from_iter(examples), ["x/accounts/ann.dat"]);
    }
}

#[test]
fn a_foreign_or_oddly_encoded_file_gets_its_place_and_its_cause() {
    let utf_16: Vec<u8> = document("")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    let latin_1: Vec<u8> = document("\n<user name='\u{e4}'/>")
        .chars()
        .map(|it| it as u8)
        .collect();
    let deep = document(&format!("<user name='a'>{}", "<a>".repeat(300)));
    for (text, place, cause) in [
        (&b""[..], "sample: ", "empty"),
        (b"name,password\nann,hunter2", "sample: ", "no known format"),
        (b"PGDMP\x01\x0e", "sample: ", "pg_restore"),
        (b"SQLite format 3\0 and no more", "sample: ", "SQLite cannot read the file"),
        (b"\n<html><body/></html>", "sample, line 2", "not a XEP-0227 export"),
        (b"<!DOCTYPE a [<!ENTITY b 'c'>]><a/>", "line 1", "DTD"),
        (b"<?xml version='1.0' encoding='ISO-8859-1'?><a/>", "line 1", "encoded as ISO-8859-1"),
        (&utf_16, "sample: ", "UTF-16"),
        (&latin_1, "line 2", "not UTF-8"),
        (deep.as_bytes(), "line 1", "nested"),
        (document("<user name='a'><a>&own;</a></user>").as_bytes(), "line 1", "entity"),
        (document("<user name='a' password='&hunter2;'/>").as_bytes(), "line 1", "entity"),
        (b"<host xmlns='urn:xmpp:pie:0'/>", "line 1", "lacks the attribute `jid`"),
        ((document("") + "\n<more/>").as_bytes(), "line 2", "after the end"),
        (b"{tables,[{passwd,[{attributes,[us,secret]}]}]}.\n{passwd,{<<97>>,<<\"x\">>},<<\"hunter2\">>}.", "line 2", "lacks the field `password`"),
        (b"{tables,[]}.\nos:cmd(\"hunter2\").", "line 2", "is expected"),
        (b"-- PostgreSQL database dump\nCOPY users (id, name) FROM stdin;\n1\thunter2\n", "line 3", "lacks ejabberd's column `username`"),
    ] {
        let error = read_text(text).expect_err(cause);
        assert!(error.contains(place) && error.contains(cause) && !error.contains("hunter2"), "{cause}: {error}");
    }
}

#[test]
fn lua_is_never_run() {
    let deep = format!("return {}", "{".repeat(300));
    for text in [
        "return os.execute('true')",
        "return { a = (function() end)() }",
        "return {} print(1)",
        "x = 1",
        "return { 1 + 1 }",
        &deep,
    ] {
        let read = read(folder(&[("x/accounts/ann.dat", text)]).path()).expect(text);
        read.leaves_out(&[(
            if text == deep {
                "nested"
            } else {
                "never executed"
            },
            1,
        )]);
    }
}

#[test]
fn no_include_and_no_link_leaves_the_folder() {
    let user = "<user xmlns='urn:xmpp:pie:0' name='ann'/>";
    let root = folder(&[
        ("outside.xml", user),
        ("in/below/user.xml", user),
        ("outside.dat", "return {}"),
        ("data/x/accounts/a.dat", "return {}"),
    ]);
    let (outside, main) = (
        root.path().join("outside.xml"),
        root.path().join("in/main.xml"),
    );
    symlink(&outside, root.path().join("in/link"))
        .and_then(|()| symlink(root.path(), root.path().join("in/up")))
        .expect("links");
    let including = |hrefs: &[&str]| {
        let includes: String = hrefs
            .iter()
            .map(|it| format!("<include xmlns='http://www.w3.org/2001/XInclude' href='{it}'/>"))
            .collect();
        fs::write(&main, document(&includes)).expect("written");
        read(&main)
    };
    assert_eq!(
        including(&["below/user.xml"]).expect("read").records.len(),
        1
    );
    for href in [
        "../outside.xml",
        "%2e%2e/outside.xml",
        "link",
        "up/outside.xml",
        outside.to_str().expect("UTF-8"),
    ] {
        assert!(
            including(&[href])
                .is_err_and(|it| it.contains("main.xml, line 1") && it.contains("points outside")),
            "{href}"
        );
    }
    assert!(including(&["file:///outside.xml"]).is_err_and(|it| it.contains("must refer to")));
    assert!(including(&["below/user.xml"; 2]).is_err_and(|it| it.contains("twice")));
    assert!(including(&["missing.xml"]).is_err_and(|it| it.contains("missing.xml")));
    symlink(root.path(), root.path().join("data/x/roster")).expect("a link");
    assert!(read(&root.path().join("data")).is_err_and(|it| it.contains("points outside")));
    for link in ["x/blocklist", "y%2etest"] {
        let data = folder(&[("x/accounts/a.dat", "return {}")]);
        symlink("missing", data.path().join(link)).expect("a link");
        assert!(read(data.path()).is_err_and(|it| it.contains(link)));
    }
}

#[test]
fn tar_and_gzip_are_unpacked_only_if_they_are_whole() {
    let mut archive = tar::Builder::new(Vec::new());
    archive
        .append_dir_all(
            "var/prosody",
            folder(&[("x/accounts/ann.dat", "return {}")]).path(),
        )
        .expect("packed");
    let (tar, mut gzip) = (
        archive.into_inner().expect("ended"),
        GzEncoder::new(Vec::new(), Compression::fast()),
    );
    let gzip = gzip
        .write_all(&tar)
        .and_then(|()| gzip.finish())
        .expect("packed");
    for (whole, end) in [(&tar, 1024), (&gzip, 4)] {
        assert_eq!(read_text(whole).expect("read").records.len(), 1);
        assert!(
            read_text(&whole[..whole.len() - end])
                .is_err_and(|it| it.contains("sample: cannot unpack the file"))
        );
    }
}

#[test]
fn xml_of_users_is_copied_and_other_elements_have_limited_memory() {
    // Each node of a tree has its own copy of its namespace.
    let many = format!(
        "<a xmlns='{}'>{}</a>",
        "n".repeat(70_000),
        "<b/>".repeat(1000)
    );
    let deep = "<a xmlns='a'>".repeat(300) + &"</a>".repeat(300);
    let card = format!("<vCard xmlns='vcard-temp'>{many}{deep}</vCard>");
    let of_ann = |part| read_text(document(&format!("<user name='ann'>{part}</user>")));
    assert!(of_ann(&card).expect("read").of(ANN)[1]["vcard"] == card);
    assert!(of_ann(&many).is_err_and(|it| it.contains("64 MiB")));
}

#[test]
fn an_export_leaves_out_and_names_what_is_malformed() {
    let message = |id, child| {
        let stanza = format!("<message xmlns='jabber:client'>{child}</message>");
        json!({"id": id, "time": "2026-01-01T00:00:00Z", "stanza": stanza})
    };
    let messages = [
        message("1", "<p:x/>"),
        message("2", "<x>"),
        message("3", "<stream:x/>"),
    ];
    let mut writer = Writer::new(Vec::new()).expect("begun");
    for data in [json!({"user": {}}), json!({"archive": messages})] {
        let record = serde_json::from_value(json!({"owner": ANN, "data": data}));
        writer.add(record.expect("a record")).expect("written");
    }
    let left_out = writer.take_left_out().0.into_values();
    let named: Vec<_> = left_out.flat_map(|it| it.examples).collect();
    assert_eq!(named, ["ann@x.test 1", "ann@x.test 2"]);
    let text = String::from_utf8(writer.finish().expect("ended")).expect("UTF-8");
    assert!(text.contains("xmlns:stream="));
    assert_eq!(
        read_text(text).expect("read").of(ANN)[1]["archive"][0]["id"],
        "3"
    );
}

#[test]
fn a_list_of_bookmarks_loses_the_prefixes_of_its_start_tag() {
    let list = "<storage xmlns='storage:bookmarks' xmlns:p='p'><p:x/></storage>";
    let user = format!("<user name='ann'><query xmlns='jabber:iq:private'>{list}</query></user>");
    let read = read_text(document(&user)).expect("read");
    assert_eq!(
        read.of(ANN)[1]["private"],
        "<storage xmlns='storage:bookmarks'><x xmlns='p'/></storage>"
    );
}
