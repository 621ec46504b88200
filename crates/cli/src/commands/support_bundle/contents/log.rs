//! Reads the end of a log, and removes text that looks like a secret.
//!
//! The node logs no secrets, but this does not rely on it. It removes values after words such as
//! `secret` or `password`, PEM sections, words as long as keys and digests, and all of a URL but
//! its origin.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use xmpp_admin::urls::log_with_origins;

/// The end of a log.
#[derive(Debug)]
pub(crate) struct Tail {
    /// The file.
    pub(crate) source: String,
    /// The log's last lines.
    pub(crate) text: String,
    /// Whether earlier lines were cut off.
    pub(crate) truncated: bool,
}

/// The last [`super::MAX_PART`] bytes of a file, from the beginning of a line.
///
/// # Errors
/// The file cannot be read or is no text. This also keeps out the replicated log, which contains
/// messages of users.
pub(crate) fn tail(path: &Path) -> io::Result<Tail> {
    let mut file = File::open(path)?;
    let size = file.metadata()?.len();
    let max = super::MAX_PART as u64;
    let truncated = size > max;
    file.seek(SeekFrom::Start(size.saturating_sub(max)))?;
    let mut bytes = Vec::new();
    file.take(max).read_to_end(&mut bytes)?;
    if bytes.contains(&0) {
        let error = format!(
            "{}: is not a text file, so it cannot be the node's log",
            path.display()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidData, error));
    }
    Ok(end(path.display().to_string(), &bytes, truncated))
}

/// The last [`super::MAX_PART`] bytes of a log that is no file, from the beginning of a line.
pub(crate) fn tail_of(source: String, text: &str) -> Tail {
    let left = text.len().saturating_sub(super::MAX_PART);
    end(source, &text.as_bytes()[left..], left > 0)
}

fn end(source: String, bytes: &[u8], truncated: bool) -> Tail {
    let text = String::from_utf8_lossy(bytes);
    let text = match text.split_once('\n') {
        Some((_, rest)) if truncated => rest.to_owned(),
        _ => text.into_owned(),
    };
    Tail {
        source,
        text,
        truncated,
    }
}

/// Removes everything that looks like a secret.
pub(crate) fn redacted(text: &str) -> String {
    let mut clean = String::with_capacity(text.len());
    let mut in_pem = false;
    for line in text.lines() {
        let begins = line.contains("-----BEGIN ");
        let ends = line.contains("-----END ");
        if begins || in_pem {
            in_pem = !ends;
            if begins {
                clean.push_str("[PEM redacted]\n");
            }
            continue;
        }
        let line = log_with_origins(line);
        clean.push_str(&without_long_words(&without_named_values(&line)));
        clean.push('\n');
    }
    clean
}

/// Removes the value after a word such as `secret`, up to the next blank or the closing quote.
fn without_named_values(line: &str) -> String {
    let lower = line.to_ascii_lowercase();
    let mut clean = String::new();
    let mut at = 0;
    while let Some((start, word)) = next_word(&lower, at) {
        let end = start + word.len();
        clean.push_str(&line[at..end]);
        at = end;
        let separators = line[end..].find(|c: char| !matches!(c, '"' | '\'' | ' ' | '=' | ':'));
        let value = end + separators.unwrap_or(line.len() - end);
        let between = &line[end..value];
        if !between.contains(['=', ':']) {
            continue;
        }
        let ends = |c: char| match between.ends_with('"') {
            true => c == '"',
            false => c.is_whitespace() || matches!(c, '"' | '\'' | ',' | '}' | ']'),
        };
        let length = line[value..].find(ends).unwrap_or(line.len() - value);
        clean.push_str(between);
        if length > 0 {
            clean.push_str("[redacted]");
        }
        at = value + length;
    }
    clean.push_str(&line[at..]);
    clean
}

fn next_word(lower: &str, from: usize) -> Option<(usize, &'static str)> {
    let found = NAMES.iter().filter_map(|word| {
        let at = lower[from..].find(word)?;
        Some((from + at, *word))
    });
    found.min_by_key(|(at, word)| (*at, usize::MAX - word.len()))
}

/// Removes words of at least [`MIN_SECRET_CHARS`] characters of base64 or hexadecimal digits.
fn without_long_words(line: &str) -> String {
    let is_digit = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '=');
    let mut clean = String::new();
    let mut rest = line;
    while !rest.is_empty() {
        let length = rest.find(|c| !is_digit(c)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(length);
        clean.push_str(if word.len() >= MIN_SECRET_CHARS {
            "[long word redacted]"
        } else {
            word
        });
        let next = after.chars().next().map_or(0, char::len_utf8);
        clean.push_str(&after[..next]);
        rest = &after[next..];
    }
    clean
}

/// Words that a secret may follow.
const NAMES: [&str; 7] = [
    "secret",
    "password",
    "passwd",
    "token",
    "previd",
    "authorization",
    "private_key",
];

/// More than ids and serial numbers have; a key of 192 bits has as many in base64.
const MIN_SECRET_CHARS: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::support_bundle::contents::MAX_PART;

    #[test]
    fn what_looks_like_a_secret_is_taken_out() {
        for (text, expected) in [
            ("a line", "a line"),
            (
                "bridge cb1 refused: wrong secret",
                "bridge cb1 refused: wrong secret",
            ),
            ("secret=abc next=1", "secret=[redacted] next=1"),
            ("Secret     : abc", "Secret     : [redacted]"),
            (
                r#"{"secret":"a, b","x":1}"#,
                r#"{"secret":"[redacted]","x":1}"#,
            ),
            (
                "password: 'x' token = y",
                "password: '[redacted]' token = [redacted]",
            ),
            (
                "user_password=\"two words\" n=1",
                "user_password=\"[redacted]\" n=1",
            ),
            ("previd='q1' \u{e4}", "previd='[redacted]' \u{e4}"),
            ("xmpp_secret_total 3", "xmpp_secret_total 3"),
            (
                "key 0123456789abcdef0123456789abcdef.",
                "key [long word redacted].",
            ),
            ("id 2f1b7c0d9a8e6f54", "id 2f1b7c0d9a8e6f54"),
            (
                "-----BEGIN KEY-----\nabc\n-----END KEY-----\nafter",
                "[PEM redacted]\nafter",
            ),
            ("secret=", "secret="),
        ] {
            assert_eq!(redacted(text), expected.to_owned() + "\n");
        }
    }

    #[test]
    fn only_the_end_of_a_log_is_read() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("log");
        let line = "0123456 line of a log\n";
        let count = MAX_PART / line.len() + 10;
        std::fs::write(&path, line.repeat(count)).expect("written");
        let tail = tail(&path).expect("read");
        assert!(tail.truncated && tail.text.len() <= MAX_PART);
        assert!(
            tail.text.starts_with("0123456"),
            "from the beginning of a line"
        );
        assert_eq!(tail.source, path.display().to_string());
    }

    #[test]
    fn what_is_no_text_is_no_log() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("00000000000000000001.log");
        std::fs::write(&path, b"\x01\0\0\0<message><body>private</body></message>")
            .expect("written");
        let error = tail(&path).expect_err("a segment of the replicated log");
        assert!(error.to_string().contains("is not a text file"), "{error}");
        assert!(tail(dir.path()).is_err(), "nor is a directory");
    }
}
