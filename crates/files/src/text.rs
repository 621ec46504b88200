//! Text in the encodings in which editors save it: UTF-8, and UTF-16 with a byte order mark.
//!
//! Other encodings cannot be told from one another, and a guess would change a password. They are
//! refused.

use encoding_rs::UTF_8;
use thiserror::Error;
use zeroize::Zeroizing;

/// The byte order mark, which is invisible and belongs to no value.
pub const MARK: char = '\u{feff}';

/// Why bytes are not taken as text, or text not as one value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum TextError {
    /// The encoding is unknown.
    #[error(
        "line {0} is not UTF-8: save the file as UTF-8, or convert it with `iconv -f WINDOWS-1252 -t UTF-8`"
    )]
    Encoding(usize),
    /// Binary data, or UTF-16 that is damaged or has no byte order mark.
    #[error("is binary, mixes encodings, or is UTF-16 without a byte order mark: save it as UTF-8")]
    Binary,
    /// A value has more than one line.
    #[error("has {0} lines, but the value must be a single line")]
    Lines(usize),
    /// A value has a character that cannot be seen, such as one that a terminal or a web page
    /// added.
    #[error(
        "has an invisible character (U+{0:04X}): retype the value, or copy only the visible text"
    )]
    Unseen(u32),
    /// There is nothing in it.
    #[error("is empty")]
    Empty,
}

/// Decodes text, without its byte order mark.
///
/// # Errors
/// [`TextError::Encoding`] or [`TextError::Binary`].
pub fn decode(bytes: &[u8]) -> Result<Zeroizing<String>, TextError> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let text = Zeroizing::new(text.into_owned());

    if text.contains('\0') || (is_malformed && encoding != UTF_8) {
        return Err(TextError::Binary);
    }
    if is_malformed {
        let is_valid = |line: &&str| !line.contains(char::REPLACEMENT_CHARACTER);
        let valid_lines = text.lines().take_while(is_valid).count();
        return Err(TextError::Encoding(valid_lines + 1));
    }
    Ok(text)
}

/// Reads a file that has one value, such as a secret. The line break at its end does not belong to
/// the value.
///
/// # Errors
/// [`TextError`].
pub fn value(bytes: &[u8]) -> Result<Zeroizing<String>, TextError> {
    let mut text = decode(bytes)?;
    let end = text.trim_end_matches(['\r', '\n']).len();
    text.truncate(end);
    match lines(&text).count() {
        _ if text.is_empty() => Err(TextError::Empty),
        1 => match text.chars().find(|c| is_unseen(*c)) {
            Some(unseen) => Err(TextError::Unseen(unseen.into())),
            None => Ok(text),
        },
        lines => Err(TextError::Lines(lines)),
    }
}

/// The lines of a text, with line ends of any system. Files that were joined have byte order marks
/// in between, which are left out.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    // Old Macs, and some spreadsheets today, end a line by a carriage return alone.
    let end = if text.contains('\n') { '\n' } else { '\r' };
    let lines = text.strip_suffix(end).unwrap_or(text).split(end);
    lines.map(|line| line.trim_end_matches('\r').trim_start_matches(MARK))
}

/// Whether a character can neither be seen nor be meant: what controls terminals and the direction
/// of text, blanks without width, and marks. Joiners are not among them, since emoji and some
/// scripts need them.
pub fn is_unseen(c: char) -> bool {
    let invisible = matches!(
        c,
        '\u{ad}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}' | '\u{2066}'..='\u{2069}' | MARK
    );
    invisible || (c.is_control() && c != '\t')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    #[test]
    fn a_value_is_the_same_in_each_encoding() {
        for text in ["DummySecretNumber01", "Ünïcode 🤔"] {
            let marked = format!("{MARK}{text}\r\n");
            for bytes in [
                text.as_bytes().to_vec(),
                format!("{text}\n").into_bytes(),
                marked.clone().into_bytes(),
                utf16(&marked, u16::to_le_bytes),
                utf16(&marked, u16::to_be_bytes),
            ] {
                assert_eq!(
                    value(&bytes).as_deref().map(String::as_str),
                    Ok(text),
                    "{bytes:?}"
                );
            }
        }
    }

    #[test]
    fn what_could_change_a_value_is_refused() {
        let table: [(&[u8], TextError); 16] = [
            (b"o\0k\0", TextError::Binary),
            (b"\0o\0k", TextError::Binary),
            (b"one\ntwo\n", TextError::Lines(2)),
            (b"one\n\ntwo", TextError::Lines(3)),
            (b"caf\xe9", TextError::Encoding(1)),
            (b"one\ncaf\xe9", TextError::Encoding(2)),
            (b"\r\n", TextError::Empty),
            (b"", TextError::Empty),
            (b"\xff\xfea", TextError::Binary),
            (b"one\rtwo\r", TextError::Lines(2)),
            (b"one\n\xff\xfet\0w\0o\0", TextError::Binary),
            (b"\x1b[200~one\x1b[201~", TextError::Unseen(0x1b)),
            ("one\u{200b}".as_bytes(), TextError::Unseen(0x200b)),
            ("\u{200e}one".as_bytes(), TextError::Unseen(0x200e)),
            ("one\u{feff}".as_bytes(), TextError::Unseen(0xfeff)),
            ("one\u{2028}".as_bytes(), TextError::Unseen(0x2028)),
        ];
        for (bytes, error) in table {
            assert_eq!(value(bytes), Err(error), "{bytes:?}");
        }
    }

    #[test]
    fn lines_end_in_the_way_of_any_system() {
        let joined = format!("{MARK}one\r\n{MARK}two\n");
        for text in ["one\ntwo", "one\r\ntwo\r\n", "one\rtwo\r", &joined] {
            assert_eq!(lines(text).collect::<Vec<_>>(), ["one", "two"], "{text:?}");
        }
        assert_eq!(lines("one\n\ntwo").collect::<Vec<_>>(), ["one", "", "two"]);
    }
}
