//! Turns Slack's markup into plain text. Emphasis and code stay as they are, since XEP-0393 has the
//! same marks.

use serde_json::Value;

/// A value without Slack's links and escapes, unless it is blank.
pub(super) fn plain(value: &Value) -> Option<String> {
    let marked = printable(value.as_str()?);

    let mut parts = marked.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let closed = part.split_once('>');
        match closed.and_then(|(inside, rest)| Some((reference(inside)?, rest))) {
            Some((shown, rest)) => text.extend([shown.as_str(), rest]),
            None => text.extend(["<", part]),
        }
    }

    let text = text.trim().replace("&lt;", "<").replace("&gt;", ">");
    (!text.is_empty()).then(|| text.replace("&amp;", "&"))
}

/// A text without what build logs add: terminal colours, and characters that XML forbids.
pub(super) fn printable(text: &str) -> String {
    let mut parts = text.split('\u{1b}');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        // A control sequence (ECMA-48, 5.4), or the choice of a character set by `tput sgr0`.
        let rest = part.strip_prefix(['[', '(']).and_then(|it| {
            it.trim_start_matches(|it| matches!(it, '0'..='?'))
                .strip_prefix(|it| matches!(it, '@'..='~'))
        });
        text.push_str(rest.unwrap_or(part));
    }

    text.retain(|it| matches!(it, '\t' | '\n' | ' '..='\u{fffd}' | '\u{10000}'..));
    text
}

pub(super) fn link(label: &str, url: &str) -> String {
    match label.is_empty() || label == url {
        true => url.to_owned(),
        false => format!("{label} ({url})"),
    }
}

/// The text for a link or mention in angle brackets; `None` if the brackets are ordinary text.
fn reference(inside: &str) -> Option<String> {
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    let (target, label) = (target.trim_end(), label.trim());
    let is_link = target.contains("://") || target.starts_with("mailto:");
    let is_link = is_link && !target.contains(char::is_whitespace);

    Some(match (target.split_at_checked(1)?, label) {
        (("!", group @ ("here" | "channel" | "everyone")), _) => format!("@{group}"),
        (("!", _), "") => return None,
        // A date can have a link as its fourth part.
        (("!", command), label) => match command.splitn(4, '^').nth(3) {
            Some(url) => link(label, url),
            None => label.to_owned(),
        },
        (("@" | "#", _), "") => target.to_owned(),
        ((sign @ ("@" | "#"), _), label) => format!("{sign}{label}"),
        _ if is_link => link(label, target),
        _ => return None,
    })
}
