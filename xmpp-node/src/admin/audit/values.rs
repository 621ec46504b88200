//! The values of a request as `field=value` pairs, without secrets.
//!
//! Each `Secret` is redacted by its type. Other texts can hide one too, so PEM is left out, and a
//! URL keeps only its origin, unless its field is one of [`PUBLIC_URLS`].
//!
//! Bounds: [`MAX_VALUE_CHARS`] for a field or a value, [`MAX_LINE_BYTES`] for a line, and
//! [`MAX_LINES`] for a request.

use serde_json::Value;
use xmpp_admin::urls::with_origins;
use xmpp_node_api::admin::{Redacted, Request};

const MAX_VALUE_CHARS: usize = 256;
const MAX_LINE_BYTES: usize = 4096;
/// Enough for the largest list of erasure targets.
const MAX_LINES: usize = 32;
/// The fields whose URL has no secret path: that of a file that is deleted, and those that users
/// or their apps see.
const PUBLIC_URLS: [&str; 3] = ["url", "upload.url", "domain.directory.oidc.issuer"];

/// The values in as few lines as possible; none for a request without fields.
pub(in crate::admin) fn values(request: &Request) -> Vec<String> {
    // The records of an import are the users' messages and keys.
    if matches!(request, Request::Import(_)) {
        return Vec::new();
    }
    let mut tagged = serde_json::to_value(Redacted(request)).unwrap_or_default();
    if let Some(fields) = tagged
        .get_mut("merge_import")
        .and_then(Value::as_object_mut)
    {
        fields.remove("records");
    }
    let mut pairs = Vec::new();
    for (field, value) in tagged[request.name()].as_object().into_iter().flatten() {
        flatten(field, value, &mut pairs);
    }
    let mut lines: Vec<String> = Vec::new();
    for pair in pairs {
        match lines.last_mut() {
            Some(line) if line.len() + pair.len() < MAX_LINE_BYTES => *line += &format!(" {pair}"),
            Some(_) | None => lines.push(pair),
        }
    }
    if lines.len() > MAX_LINES {
        let omitted = lines.split_off(MAX_LINES - 1).len();
        lines.push(format!("({omitted} more lines are omitted)"));
    }
    lines
}

fn flatten(path: &str, value: &Value, pairs: &mut Vec<String>) {
    match value {
        Value::Object(fields) if !fields.is_empty() => {
            for (field, value) in fields {
                flatten(&format!("{path}.{field}"), value, pairs);
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for (index, value) in items.iter().enumerate() {
                flatten(&format!("{path}[{index}]"), value, pairs);
            }
        }
        Value::String(text) if PUBLIC_URLS.contains(&path) && is_plain_url(text) => {
            pairs.push(format!("{path}={}", quoted(text)));
        }
        Value::String(text) => pairs.push(format!("{}={}", word(path), word(text))),
        Value::Object(_) | Value::Array(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {
            pairs.push(format!("{}={value}", word(path)));
        }
    }
}

/// Whether a text is a URL without a user, a query and a fragment.
fn is_plain_url(text: &str) -> bool {
    text.starts_with("http") && !text.contains(['@', '?', '#', ' '])
}

fn word(text: &str) -> String {
    quoted(&without_credentials(text))
}

/// A text that cannot be mistaken for further pairs: in single quotes if necessary, with each quote
/// inside doubled.
fn quoted(text: &str) -> String {
    let mut text = text.replace(char::is_control, " ");
    if let Some((end, _)) = text.char_indices().nth(MAX_VALUE_CHARS) {
        text.replace_range(end.., "...");
    }
    match text.is_empty() || text.contains(|it: char| it.is_whitespace() || it == '\'') {
        true => format!("'{}'", text.replace('\'', "''")),
        false => text,
    }
}

/// The text without PEM, and with only the origins of its URLs.
pub(super) fn without_credentials(text: &str) -> String {
    match text.split_once("-----BEGIN") {
        Some((before, _)) => format!("{}PEM", with_origins(before)),
        None => with_origins(text),
    }
}
