//! Keeps the texts of users from steering the terminal of an administrator.

use std::fmt::Write as _;

/// Whether a terminal acts on a character: a control character, or one that changes the direction
/// of text or ends a line.
fn steers(it: char) -> bool {
    it.is_control() || matches!(it, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// A text that somebody else has chosen, as a part of one line.
pub(crate) fn inline(text: &str) -> String {
    text.replace(steers, "\u{fffd}")
}

/// All that a command prints. In JSON and YAML such characters occur only inside quotes, where the
/// escape means the same.
pub(crate) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for it in text.chars() {
        match steers(it) && !matches!(it, '\n' | '\t') {
            // Writing to a string cannot fail.
            true => drop(write!(escaped, "\\u{:04x}", u32::from(it))),
            false => escaped.push(it),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_and_yaml_keep_their_values_and_have_no_control_character() {
        let value = serde_json::json!({"title": "a\u{9b}7m\u{202e}b\u{7f}", "more": "\u{202e}"});
        let json = escaped(&crate::json(&value).expect("JSON"));
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&json).ok(),
            Some(value.clone())
        );
        let yaml = escaped(&crate::yaml(&value).expect("YAML"));
        assert!(json.is_ascii() && yaml.is_ascii(), "{json}{yaml}");
        let read: serde_json::Value = serde_saphyr::from_str(&yaml).expect("YAML");
        assert_eq!(read["title"], value["title"]);
        assert_eq!(inline("a\nb\u{9b}"), "a\u{fffd}b\u{fffd}");
    }
}
