//! Finds names that people take for the same one. The result is only advice: `apply` compares the
//! names of groups exactly.

use icu_normalizer::{ComposingNormalizerBorrowed, DecomposingNormalizerBorrowed};
use icu_properties::CodePointSetData;
use icu_properties::props::DefaultIgnorableCodePoint;

/// The known name that differs from a new one only in case, spaces or normal form. A name that is
/// itself known has no twin.
pub fn twin<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let known: Vec<&str> = known.into_iter().collect();
    if known.contains(&typed) {
        return None;
    }

    let folded = fold(typed);
    known.into_iter().find(|it| fold(it) == folded)
}

/// A name in lower case and NFKC, without spaces and invisible characters.
pub fn fold(name: &str) -> String {
    let nfkc = ComposingNormalizerBorrowed::new_nfkc();
    let invisible = CodePointSetData::new::<DefaultIgnorableCodePoint>();
    let mut visible = nfkc.normalize(name).into_owned();
    visible.retain(|it| !it.is_whitespace() && !invisible.contains(it));

    // The way through upper case equates "ß" with "ss", and both forms of sigma.
    let lower = visible.to_lowercase().to_uppercase().to_lowercase();
    nfkc.normalize(&lower).into_owned()
}

/// A text as searches compare it: folded, and without accents.
pub fn searchable(text: &str) -> String {
    // A search visits all users, and most of their names need no tables.
    if text.is_ascii() {
        return text.replace(char::is_whitespace, "").to_ascii_lowercase();
    }

    let folded = fold(text);
    let letters = DecomposingNormalizerBorrowed::new_nfd().normalize_iter(folded.chars());
    let plain = letters.filter_map(|letter| match letter {
        // The marks of other scripts, such as vowel signs, make different words.
        '\u{300}'..='\u{36f}' => None,
        // Unicode does not decompose letters with a stroke.
        'đ' => Some('d'),
        'ł' => Some('l'),
        'ø' => Some('o'),
        _ => Some(letter),
    });
    plain.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_ignores_case_spaces_and_accents() {
        for (typed, text, is_found) in [
            ("muller", "Ann Müller", true),
            ("ANN MÜLLER", "Ann Muller", true),
            ("lukasz soren", "Łukasz Søren", true),
            ("strasse", "Straße", true),
            ("isik", "Işık", true),
            ("σοφια", "Σοφία", true),
            ("miller", "Müller", false),
            ("कि", "का", false),
        ] {
            let found = searchable(text).contains(&searchable(typed));
            assert_eq!(found, is_found, "{typed} in {text}");
        }
    }

    #[test]
    fn only_a_new_name_that_reads_like_a_known_one_has_a_twin() {
        let known = ["Büro", "Sales EU", "Straße", "hr", "HR"];
        for (typed, expected) in [
            ("Büro ", Some("Büro")),
            ("BU\u{308}RO", Some("Büro")),
            ("\u{feff}Bü\u{ad}ro", Some("Büro")),
            ("Sales\u{a0} EU", Some("Sales EU")),
            ("\u{ff33}alesEU", Some("Sales EU")),
            ("STRASSE", Some("Straße")),
            ("Hr", Some("hr")),
            ("HR", None),
            ("Buro", None),
            ("", None),
        ] {
            assert_eq!(twin(typed, known), expected, "{typed:?}");
        }
    }
}
