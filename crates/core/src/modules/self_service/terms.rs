//! How a search compares names. The result depends on the version of Unicode, so `apply` must not
//! use this.
//!
//! Bounds: a search uses the first [`MAX_WORDS`] words of its first [`MAX_CHARS`] characters.

use icu_normalizer::DecomposingNormalizerBorrowed;

use crate::jid::BareJid;

/// What somebody searches for, regardless of case and accents.
pub(super) enum Terms {
    /// The beginning of an address, with its `@`.
    Address(String),
    /// The beginnings of words in the display name or the localpart, in any order.
    Words(Vec<String>),
}

impl Terms {
    /// `None` if the text has fewer than two letters or digits, and no Chinese character.
    pub(super) fn new(text: &str) -> Option<Self> {
        let text: String = text.chars().take(MAX_CHARS).collect();
        let text = fold(&text).replace('*', "");
        if !text.contains(|it: char| ('\u{3400}'..='\u{9fff}').contains(&it)) {
            words(&text).flat_map(str::chars).nth(1)?;
        }

        // People write `@ann` for a name.
        let text = text.trim().trim_start_matches('@');
        Some(match text.contains('@') {
            true => Self::Address(text.to_owned()),
            false => Self::Words(words(text).take(MAX_WORDS).map(str::to_owned).collect()),
        })
    }

    pub(super) fn fit(&self, user: BareJid<'_>, display_name: &str) -> bool {
        match self {
            Self::Address(start) => fold(user.as_str()).starts_with(start.as_str()),
            Self::Words(wanted) => {
                let names = [display_name, user.local()].map(fold);
                let is_found = |start: &String| names.iter().any(|it| has_word(it, start));
                wanted.iter().all(is_found)
            }
        }
    }
}

fn has_word(name: &str, start: &str) -> bool {
    // Korean, Japanese and Chinese names have no space before the given name.
    match start.chars().next() {
        Some('\u{1100}'..='\u{11ff}' | '\u{3040}'..='\u{9fff}') => name.contains(start),
        _ if words(name).any(|it| it.starts_with(start)) => true,
        _ => name.contains(APOSTROPHES) && has_word(&name.replace(APOSTROPHES, ""), start),
    }
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|it: char| !it.is_alphanumeric());
    parts.filter(|it| !it.is_empty())
}

fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }

    // Upper case comes first, because it unites `ß` with `ss`, and both forms of sigma.
    DecomposingNormalizerBorrowed::new_nfkd()
        .normalize_iter(text.chars())
        .filter(|it| !('\u{300}'..='\u{36f}').contains(it))
        .flat_map(char::to_uppercase)
        .flat_map(char::to_lowercase)
        .map(without_stroke)
        .collect()
}

/// Unicode does not decompose these letters.
const fn without_stroke(letter: char) -> char {
    match letter {
        'đ' => 'd',
        'ħ' => 'h',
        'ł' => 'l',
        'ø' => 'o',
        other => other,
    }
}

const MAX_CHARS: usize = 256;
const MAX_WORDS: usize = 8;
const APOSTROPHES: [char; 2] = ['\'', '\u{2019}'];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_beginnings_of_words_match_regardless_of_case_and_accents() {
        let user = BareJid::of("j.smith@example.test").expect("a JID");
        for (text, name, expected) in [
            ("capul JUL*", "Juliet Capulet", Some(true)),
            ("juliet montague", "Juliet Capulet", Some(false)),
            ("apulet", "Juliet Capulet", Some(false)),
            ("@smi", "", Some(true)),
            (" J.Smith@ex", "", Some(true)),
            ("smith@example.test", "", Some(false)),
            ("example", "", Some(false)),
            ("muller weiss", "Weiß-Müller", Some(true)),
            ("MU\u{308}L", "Müller", Some(true)),
            ("lukasz sor", "Łukasz Sørensen", Some(true)),
            ("κως", "Κώστας", Some(true)),
            ("太郎", "山田太郎", Some(true)),
            ("王", "王芳", Some(true)),
            ("obrien", "Pat O'Brien", Some(true)),
            ("j*", "Juliet", None),
            ("** @", "Juliet", None),
        ] {
            let found = Terms::new(text).map(|it| it.fit(user, name));
            assert_eq!(found, expected, "{text}");
        }
    }
}
