//! Turns the body of a request to one of Slack's incoming webhooks into the text of a message.
//! Pure.
//!
//! Senders differ in what they fill in, so unknown fields and values of another type are ignored.
//! That includes `channel` and `username`: the URL alone decides who posts where.

mod blocks;
mod body;
mod cut;
mod json;
mod markup;
#[cfg(test)]
mod tests;

use serde_json::Value;

use self::blocks::paragraphs;
use self::markup::plain;

/// Why a body has no message. Each text begins with Slack's code for the fault.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum PayloadError {
    #[error("invalid_payload: the JSON is malformed or incomplete after {0} bytes")]
    InvalidPayload(usize),
    #[error("no_text: `text`, `attachments` and `blocks` contain no text")]
    NoText,
}

/// The text of a body, which has lost its end if `is_cut`. It takes at most `max` bytes in XML.
pub(super) fn text_of(body: &[u8], is_cut: bool, max: usize) -> Result<String, PayloadError> {
    let document = body::read(body, is_cut).map_err(PayloadError::InvalidPayload)?;
    let found = message(&document.value);

    match found.is_empty() {
        true => Err(PayloadError::NoText),
        false => Ok(cut::joined(found, document.is_cut, max)),
    }
}

fn message(message: &Value) -> Vec<String> {
    // Beside blocks, Slack shows `text` in notifications. It often repeats one of them.
    let blocks = paragraphs(&message["blocks"]);
    let mut found = texts(message, &["text", "markdown_text"]);
    found.retain(|it| !blocks.contains(it));
    found.extend(blocks);
    found.extend(items(&message["attachments"]).flat_map(attachment));

    // Generic senders of JSON, such as Apprise, have these two fields.
    if found.is_empty() {
        found.extend(plain(&message["message"]));
    }
    plain(&message["title"]).into_iter().chain(found).collect()
}

fn attachment(attachment: &Value) -> Vec<String> {
    let mut content = texts(attachment, &["title", "text"]);
    content.extend(items(&attachment["fields"]).filter_map(field));
    content.extend(paragraphs(&attachment["blocks"]));

    let mut found = texts(
        attachment,
        &["pretext", "author_name", "author_subname", "author_link"],
    );
    if content.is_empty() {
        content.extend(plain(&attachment["fallback"]).filter(|it| !found.contains(it)));
    }

    found.extend(content);
    found.extend(texts(attachment, &["title_link", "image_url", "thumb_url"]));
    found.extend(paragraphs(&attachment["actions"]));
    found.extend(plain(&attachment["footer"]));
    found
}

fn field(field: &Value) -> Option<String> {
    let mut parts = texts(field, &["title", "value"]);
    parts.extend(field["value"].as_bool().map(|it| it.to_string()));
    (!parts.is_empty()).then(|| parts.join(": "))
}

/// The items of a list. PowerShell writes a list of one item as that item.
fn items(list: &Value) -> impl Iterator<Item = &Value> {
    match list {
        Value::Array(items) => items.iter(),
        item => std::slice::from_ref(item).iter(),
    }
}

fn texts(object: &Value, keys: &[&str]) -> Vec<String> {
    keys.iter().filter_map(|key| plain(&object[key])).collect()
}
