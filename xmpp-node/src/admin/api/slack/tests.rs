//! The shapes, encodings and sizes that senders post.

use serde_json::{Value, json};
use xmpp_core::xml::element;

use super::{PayloadError, text_of};

const MAX_BYTES: usize = 9000;

fn text(message: &Value) -> String {
    text_of(message.to_string().as_bytes(), false, MAX_BYTES).expect("a text")
}

#[test]
fn links_mentions_and_escapes_become_plain_text() {
    for (sent, shown) in [
        (
            "<https://a.test/?b&amp;c|Build 7>!",
            "Build 7 (https://a.test/?b&c)!",
        ),
        ("<https://a.test | Log>", "Log (https://a.test)"),
        (
            "<!date^0^{date}^https://a.test|now>",
            "now (https://a.test)",
        ),
        ("\u{1b}[1;31mFAILED\u{1b}(B\u{1b}[m [0m", "FAILED [0m"),
        ("<https://a.test>", "https://a.test"),
        ("<!here> <@U1|ann> <#C1>", "@here @ann #C1"),
        ("<!date^0^{date} at {time}|today>", "today"),
        (
            "1 < 2 > 0, Vec<u8>, <>, <é>, <",
            "1 < 2 > 0, Vec<u8>, <>, <é>, <",
        ),
        ("&lt;!here&gt; &amp;lt;", "<!here> &lt;"),
        ("*a*\u{0}\u{ffff}\r\n`b` 🔥", "*a*\n`b` 🔥"),
    ] {
        assert_eq!(text(&json!({ "text": sent })), shown);
    }
}

#[test]
fn attachments_follow_the_text_and_fall_back_only_if_they_are_empty() {
    let message = json!({ "channel": "#other", "text": "Alerts", "attachments": [
        { "title": "Disk", "title_link": "https://a.test", "text": "", "fallback": "unused",
          "fields": [{ "title": "Free", "value": 3 }, {}] },
        { "title": null, "fallback": "Memory" },
    ] });
    assert_eq!(
        text(&message),
        "Alerts\nDisk\nFree: 3\nhttps://a.test\nMemory"
    );
}

#[test]
fn every_text_and_link_is_kept_in_order() {
    for body in [
        "{text: 1, blocks: [{text: {text: 2}, fields: [{text: 3}], block_id: 0}], attachments: {text: 4}}",
        "{text: 2, blocks: [{text: 1}, {text: 2, accessory: {text: {text: 3}, url: 4, confirm: {text: 0}}}]}",
        "{blocks: [{title: {text: 1}, alt_text: 2, image_url: 3}, {type: 'new', cards: [{text: 4}]}]}",
        "{attachments: [{pretext: 1, author_name: 2, author_link: 3, text: 4, author_icon: 0}]}",
        "{attachments: [{image_url: 1, actions: [{text: 2, url: 3, value: 0}], footer: 4}]}",
        "{attachments: [{author_name: 1, fallback: 2, title_link: 3, thumb_url: 4}]}",
        "{title: '1\n2', message: '3\n4'}",
    ] {
        let shown = text_of(body.as_bytes(), false, MAX_BYTES);
        assert_eq!(shown.as_deref(), Ok("1\n2\n3\n4"), "{body}");
    }
}

#[test]
fn rich_text_and_tables_keep_their_lines() {
    let spans = json!([{ "text": "&lt; " }, { "type": "link", "text": "log", "url": "u" }]);
    let section = json!({ "type": "rich_text_section", "elements": spans });
    let message = json!({ "blocks": [
        { "type": "rich_text", "elements": [
            { "type": "rich_text_list", "style": "ordered", "elements": [section] },
            { "type": "rich_text_quote", "elements": [{ "text": "a\nb" }] },
        ] },
        { "type": "table", "rows": [[{ "text": "db1" }, { "text": "down" }]] },
    ] });
    assert_eq!(text(&message), "1. &lt; log (u)\n> a\n> b\ndb1 | down");
}

#[test]
fn what_scripts_write_is_read() {
    let bodies: [(&[u8], &str); 10] = [
        (
            b"a=b&payload=%7B%22text%22%3A%221+%2B+%C3%A9%22%7D&c",
            "1 + é",
        ),
        (br#"{"text": "a&payload=1+%41"}"#, "a&payload=1+%41"),
        (br#"payload={"text": "C++ & Go"}"#, "C++ & Go"),
        (
            b"--x\r\nContent-Disposition: form-data; name=\"payload\"\r\n\r\n{text:1}\r\n--x--",
            "1",
        ),
        (b"{\"text\": \"a\r\n\tb\",}", "a\n\tb"),
        (b"\xef\xbb\xbf{'text': 'it\\'s'}", "it's"),
        (b"{\"text\": \"B\xfcro \x80\x9f \xc3\xa9\"}", "Büro €Ÿ é"),
        (b"\xff\xfe{\0t\0e\0x\0t\0:\x001\0}\0", "1"),
        (br#"{"text": "\ud83d\udd25\ud83d"}"#, "🔥\u{fffd}"),
        (br#"{"text": "C:\users\Ann\\"}"#, r"C:\users\Ann\"),
    ];
    for (body, shown) in bodies {
        assert_eq!(text_of(body, false, MAX_BYTES).as_deref(), Ok(shown));
    }
}

#[test]
fn a_body_that_would_lose_text_unnoticed_is_refused() {
    let deep = "[".repeat(60_000);
    for body in [
        "",
        "text=a",
        "payload=%ff",
        "{text:'a",
        "{text:'a'b'}",
        "{text:1}{text:2}",
        &deep,
    ] {
        let result = text_of(body.as_bytes(), false, MAX_BYTES);
        assert!(
            matches!(result, Err(PayloadError::InvalidPayload(_))),
            "{result:?}"
        );
    }
    for body in ["{}", "[]", r#"{"text": " ", "attachments": [7]}"#] {
        assert_eq!(
            text_of(body.as_bytes(), false, MAX_BYTES),
            Err(PayloadError::NoText)
        );
    }
}

#[test]
fn a_body_can_be_cut_at_any_byte() {
    let body =
        r#"{"text": "Down", "a": [true, -1e3, null, {}], "blocks": [{"text": "é\u00e9\""}]}"#;
    let many = format!("{{text: 'Down', a: [{}]}}", "0,".repeat(50_000));

    let beginnings = (14..body.len()).map(|end| (&body.as_bytes()[..end], true));
    for (body, is_cut) in beginnings.chain([(many.as_bytes(), false)]) {
        let shown = text_of(body, is_cut, MAX_BYTES).expect("a text");
        assert!(
            shown.starts_with("Down") && shown.ends_with("[truncated]"),
            "{shown}"
        );
    }
}

#[test]
fn a_long_message_fits_and_keeps_its_title_and_link() {
    let mut random = fastrand::Rng::with_seed(1);
    let pieces = ["a", " ", "\n", "\t", "&", "<", "'", "\"", "\\", "é", "🔥"];

    for count in [1, 2, 3, 40] {
        let long: String = (0..MAX_BYTES)
            .filter_map(|_| random.choice(pieces))
            .collect();
        let alert = json!({ "title": "Down", "text": long, "title_link": "https://a.test" });
        let shown = text(&json!({ "attachments": vec![alert; count] }));

        let escaped = element("b").text(&shown).len() - "<b></b>".len();
        assert!((MAX_BYTES / 2..=MAX_BYTES).contains(&escaped), "{escaped}");
        assert!(shown.starts_with("Down\n"));
        assert_eq!(
            shown.matches("[truncated]\nhttps://a.test").count(),
            count.min(4)
        );
    }
}
