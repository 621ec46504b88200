//! The texts and links of Block Kit. Slack adds types of blocks, so this walks all of them by their
//! field names, and knows only those whose parts share a line.

use serde_json::Value;
use xmpp_node_api::time::Timestamp;

use super::items;
use super::markup::{link, plain, printable};

/// The paragraphs of a block, of one of its parts, or of a list of either.
pub(super) fn paragraphs(part: &Value) -> Vec<String> {
    let fields = match part {
        Value::Object(fields) => fields,
        Value::Array(parts) => return parts.iter().flat_map(paragraphs).collect(),
        text => return Vec::from_iter(plain(text)),
    };

    let spans = || printable(&items(&part["elements"]).map(span).collect::<String>());
    let mut found = match part["type"].as_str().unwrap_or_default() {
        "rich_text_section" => vec![spans().trim().to_owned()],
        "rich_text_preformatted" => vec![format!("```\n{}\n```", spans().trim_end())],
        "rich_text_quote" => vec![format!("> {}", spans().trim().replace('\n', "\n> "))],
        "rich_text_list" => list(part),
        "table" => items(&part["rows"]).map(row).collect(),
        _ => {
            let known = SHOWN.iter().filter_map(|key| fields.get(*key));
            let others = fields.iter().filter(|(key, value)| {
                !value.is_string()
                    && !SHOWN.contains(&key.as_str())
                    && !HIDDEN.contains(&key.as_str())
            });
            let all = known.chain(others.map(|(_, value)| value));
            all.flat_map(paragraphs).collect()
        }
    };

    found.retain(|it| !it.is_empty());
    found
}

fn list(list: &Value) -> Vec<String> {
    let entry = |(at, item): (usize, &Value)| {
        let text = paragraphs(item).join(" ");
        match list["style"] == "ordered" {
            true => format!("{}. {text}", at + 1),
            false => format!("• {text}"),
        }
    };
    items(&list["elements"]).enumerate().map(entry).collect()
}

fn row(cells: &Value) -> String {
    let cells = items(cells).map(|it| paragraphs(it).join(" "));
    cells.collect::<Vec<_>>().join(" | ")
}

/// A piece of rich text, which has no markup and no escapes.
fn span(span: &Value) -> String {
    let field = |key: &str| span[key].as_str().unwrap_or_default();
    let text = match field("type") {
        "emoji" => format!(":{}:", field("name")),
        "user" => format!("@{}", field("user_id")),
        "usergroup" => format!("@{}", field("usergroup_id")),
        "broadcast" => format!("@{}", field("range")),
        "channel" => format!("#{}", field("channel_id")),
        "color" => field("value").to_owned(),
        "date" => match (field("fallback"), field("timestamp").parse::<u32>()) {
            ("", Ok(seconds)) => {
                let time = Timestamp::from_unix_ms(u64::from(seconds) * 1000);
                format!("{} UTC", time.shown())
            }
            (fallback, _) => fallback.to_owned(),
        },
        // Without its line, a struck text would say the opposite.
        _ if span["style"]["strike"].as_bool() == Some(true) => format!("~{}~", field("text")),
        _ => field("text").to_owned(),
    };

    match field("url") {
        "" => text,
        url => link(&text, url),
    }
}

/// The fields that are shown, in the order of reading. Objects and lists under other names follow;
/// other strings are IDs.
const SHOWN: &[&str] = &[
    "title",
    "subtitle",
    "label",
    "text",
    "body",
    "description",
    "placeholder",
    "fields",
    "elements",
    "author_name",
    "provider_name",
    "alt_text",
    "url",
    "title_url",
    "image_url",
    "video_url",
];
/// What Slack shows only after a click, or never.
const HIDDEN: &[&str] = &["confirm", "dispatch_action_config", "filter", "workflow"];
