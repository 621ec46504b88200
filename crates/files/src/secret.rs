//! A secret in a file, in each of the ways in which releases have read it.
//!
//! Release 0.1.0 took any UTF-8 up to the line ends at its end. Since 0.2.0 a file is decoded
//! first, so a byte order mark is no part of the secret. Clusters hold secrets of both kinds, and
//! the file does not tell which release has stored it. So whoever proves or compares a secret tries
//! all interpretations, and whoever stores one takes the first.

use std::fmt::{self, Display};

use zeroize::Zeroizing;

use crate::text::{self, TextError};

/// What a file with a secret can mean. The type has no `Debug`, since it contains the secret.
pub struct Interpretations {
    /// The secret.
    pub first: Zeroizing<String>,
    /// The secret as release 0.1.0 read it, if that is another one.
    pub former: Option<Zeroizing<String>>,
    /// Why another program may take something else for the secret.
    pub ambiguity: Option<Ambiguity>,
}

/// What a secret has that its owner probably did not intend. Its text is a warning, which follows
/// the name of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ambiguity {
    /// The file has a byte order mark.
    Encoding,
    /// The secret has so many lines.
    Lines(usize),
    /// The secret has this invisible character.
    Unseen(u32),
    /// The secret begins or ends with a blank.
    Blank,
}

impl Interpretations {
    /// Reads the content of a file.
    ///
    /// # Errors
    /// It is no text, or holds nothing but a byte order mark and line ends.
    pub fn of(bytes: &[u8]) -> Result<Self, TextError> {
        let former = str::from_utf8(bytes).ok();
        let former = former.map(|text| Zeroizing::new(text.trim_end_matches(['\r', '\n']).into()));
        let error = match text::value(bytes) {
            Ok(first) => {
                let former = former.filter(|former| *former != first);
                let blank = (first.trim() != first.as_str()).then_some(Ambiguity::Blank);
                let ambiguity = blank.or_else(|| former.as_ref().map(|_| Ambiguity::Encoding));
                return Ok(Self {
                    first,
                    former,
                    ambiguity,
                });
            }
            Err(error) => error,
        };
        let ambiguity = match error {
            TextError::Lines(lines) => Ambiguity::Lines(lines),
            TextError::Unseen(unseen) => Ambiguity::Unseen(unseen),
            TextError::Binary | TextError::Encoding(_) | TextError::Empty => return Err(error),
        };
        Ok(Self {
            first: former.ok_or(error)?,
            former: None,
            ambiguity: Some(ambiguity),
        })
    }

    /// All interpretations, in the order in which to try them.
    pub fn all(&self) -> impl Iterator<Item = &str> {
        let all = std::iter::once(&self.first).chain(&self.former);
        all.map(|secret| secret.as_str())
    }
}

impl Display for Ambiguity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts =
            "which is treated as part of the secret, although other programs may ignore it";
        match self {
            Self::Encoding => f.write_str(
                "has a byte order mark, so other programs may read a different secret from it",
            ),
            Self::Lines(lines) => write!(
                f,
                "has {lines} lines, so it contains a line break, {counts}"
            ),
            Self::Unseen(unseen) => {
                write!(f, "has an invisible character (U+{unseen:04X}), {counts}")
            }
            Self::Blank => write!(f, "begins or ends with whitespace, {counts}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_dubious_secret_is_taken_with_a_warning() {
        let table: [(&[u8], &[&str], Option<Ambiguity>); 7] = [
            (b"one\r\n", &["one"], None),
            (b"\xff\xfeo\0n\0e\0", &["one"], None),
            (
                b"\xef\xbb\xbfone\n",
                &["one", "\u{feff}one"],
                Some(Ambiguity::Encoding),
            ),
            (b"one\ntwo\n", &["one\ntwo"], Some(Ambiguity::Lines(2))),
            (
                b"one\r\ntwo\r\n",
                &["one\r\ntwo"],
                Some(Ambiguity::Lines(2)),
            ),
            (b"one\x1b", &["one\x1b"], Some(Ambiguity::Unseen(0x1b))),
            (b" one\n", &[" one"], Some(Ambiguity::Blank)),
        ];
        for (bytes, all, ambiguity) in table {
            let read = Interpretations::of(bytes).expect("taken");
            assert_eq!(read.all().collect::<Vec<_>>(), all, "{bytes:?}");
            assert_eq!(read.ambiguity, ambiguity, "{bytes:?}");
        }
    }

    #[test]
    fn what_holds_no_secret_is_refused() {
        let table: [(&[u8], TextError); 6] = [
            (b"o\0k\0", TextError::Binary),
            (b"one\0", TextError::Binary),
            (b"\r\n", TextError::Empty),
            (b"\xef\xbb\xbf\r\n", TextError::Empty),
            (b"caf\xe9", TextError::Encoding(1)),
            (b"\xff\xfea\0\n\0b\0", TextError::Lines(2)),
        ];
        for (bytes, error) in table {
            assert_eq!(Interpretations::of(bytes).err(), Some(error), "{bytes:?}");
        }
    }

    proptest! {
        #[test]
        fn the_reading_of_each_release_is_among_the_readings(
            text in "[a\u{feff}\u{200b} \t\r\n]{0,4}x[a\u{feff}\u{200b} \t\r\n]{0,4}",
        ) {
            let read = Interpretations::of(text.as_bytes()).expect("taken");
            prop_assert!(read.all().any(|one| one == text.trim_end_matches(['\r', '\n'])));
            if let Ok(value) = text::value(text.as_bytes()) {
                prop_assert_eq!(read.first, value);
            }
        }
    }
}
