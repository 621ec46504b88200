//! Turns the body of a request to one of Slack's incoming webhooks into the text of a message.
//! Pure.
//!
//! Senders differ in what they fill in, so unknown fields and values of another type are ignored.
//! That includes `channel` and `username`: the URL alone decides who posts where.

use percent_encoding::percent_decode;
use serde_json::Value;

/// Why a body has no message. Each text begins with Slack's code for the fault.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum PayloadError {
    #[error("invalid_payload: {0}")]
    InvalidPayload(String),
    #[error("no_text: `text`, `attachments` and `blocks` contain no text")]
    NoText,
}

/// The text of a body. `Content-Type` is not consulted, since `curl --data` labels JSON as a form.
pub(super) fn text_of(body: &[u8]) -> Result<String, PayloadError> {
    let field = form_payload(body);
    let message: Value = serde_json::from_slice(field.as_deref().unwrap_or(body))
        .map_err(|error| PayloadError::InvalidPayload(error.to_string()))?;

    let mut lines = Vec::from_iter(plain(&message["text"]));
    lines.extend(items(&message["attachments"]).flat_map(attachment));
    // By Slack's convention, `text` summarises the blocks for readers that cannot show them.
    if lines.is_empty() {
        lines = blocks(&message["blocks"]);
    }

    match lines.is_empty() {
        true => Err(PayloadError::NoText),
        false => Ok(lines.join("\n")),
    }
}

fn form_payload(body: &[u8]) -> Option<Vec<u8>> {
    if body.trim_ascii_start().starts_with(b"{") {
        return None;
    }

    let mut fields = body.split(|&byte| byte == b'&');
    let value = fields.find_map(|it| it.strip_prefix(b"payload="))?;
    let spaced = value.iter().map(|&it| if it == b'+' { b' ' } else { it });
    Some(percent_decode(&spaced.collect::<Vec<u8>>()).collect())
}

fn attachment(attachment: &Value) -> Vec<String> {
    let mut lines = texts(attachment, &["pretext", "title", "text"]);
    let fields = items(&attachment["fields"]).map(|it| texts(it, &["title", "value"]).join(": "));
    lines.extend(fields.filter(|it| !it.is_empty()));
    lines.extend(blocks(&attachment["blocks"]));

    let last = match lines.is_empty() {
        true => "fallback",
        false => "title_link",
    };
    lines.extend(plain(&attachment[last]));
    lines
}

/// The lines of a part of Block Kit. `serde_json` limits the depth.
fn blocks(part: &Value) -> Vec<String> {
    match part {
        Value::Array(parts) => parts.iter().flat_map(blocks).collect(),
        Value::Object(_) => ["text", "fields", "elements", "url"]
            .into_iter()
            .flat_map(|key| blocks(&part[key]))
            .collect(),
        text => Vec::from_iter(plain(text)),
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn texts(object: &Value, keys: &[&str]) -> Vec<String> {
    keys.iter().filter_map(|key| plain(&object[key])).collect()
}

/// A value without Slack's links and escapes, unless it is blank. Emphasis and code stay as they
/// are, since XEP-0393 has the same marks.
fn plain(value: &Value) -> Option<String> {
    let marked = match value {
        Value::String(text) => text,
        Value::Number(number) => return Some(number.to_string()),
        _ => return None,
    };

    let mut parts = marked.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let closed = part.split_once('>');
        match closed.and_then(|(inside, rest)| Some((reference(inside)?, rest))) {
            Some((shown, rest)) => text.extend([shown.as_str(), rest]),
            None => text.extend(["<", part]),
        }
    }

    // Build logs contain characters that XML forbids, and must not cost the whole message.
    text.retain(|it| matches!(it, '\t' | '\n' | ' '..='\u{fffd}' | '\u{10000}'..));
    let text = text.trim().replace("&lt;", "<").replace("&gt;", ">");
    (!text.is_empty()).then(|| text.replace("&amp;", "&"))
}

/// The text for a link or mention in angle brackets; `None` if the brackets are ordinary text.
fn reference(inside: &str) -> Option<String> {
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    let is_link = target.contains("://") || target.starts_with("mailto:");
    let is_link = is_link && !target.contains(char::is_whitespace);

    Some(match (target.split_at_checked(1)?, label) {
        (("!", group @ ("here" | "channel" | "everyone")), _) => format!("@{group}"),
        (("!", _), "") => return None,
        (("!", _), label) => label.to_owned(),
        (("@" | "#", _), "") => target.to_owned(),
        ((sign @ ("@" | "#"), _), label) => format!("{sign}{label}"),
        _ if !is_link => return None,
        _ if label.is_empty() || label == target => target.to_owned(),
        _ => format!("{label} ({target})"),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn text(message: &Value) -> String {
        text_of(message.to_string().as_bytes()).expect("a text")
    }

    #[test]
    fn links_mentions_and_escapes_become_plain_text() {
        for (sent, shown) in [
            (
                "<https://a.test/?b&amp;c|Build 7>!",
                "Build 7 (https://a.test/?b&c)!",
            ),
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
    fn blocks_count_only_without_another_text() {
        let mut message = json!({ "blocks": [
            { "type": "section", "text": { "text": "Deployed" }, "fields": [{ "text": "v2" }] },
            { "type": "divider" },
            { "elements": [{ "text": { "text": "Log" }, "url": "https://a.test" }] },
        ] });
        assert_eq!(text(&message), "Deployed\nv2\nLog\nhttps://a.test");

        message["text"] = "Summary".into();
        assert_eq!(text(&message), "Summary");
    }

    #[test]
    fn a_body_is_json_or_a_form() {
        let form = text_of(b"a=b&payload=%7B%22text%22%3A%221+%2B+%C3%A9%22%7D");
        assert_eq!(form.as_deref(), Ok("1 + é"));
        let json = text_of(br#"{"text": "a&payload=1+%41"}"#);
        assert_eq!(json.as_deref(), Ok("a&payload=1+%41"));

        for body in ["", "text=a", "payload=%ff", &"[".repeat(60_000)] {
            let result = text_of(body.as_bytes());
            assert!(
                matches!(result, Err(PayloadError::InvalidPayload(_))),
                "{result:?}"
            );
        }
        for body in ["{}", "[]", r#"{"text": " ", "attachments": [7]}"#] {
            assert_eq!(text_of(body.as_bytes()), Err(PayloadError::NoText));
        }
    }
}
