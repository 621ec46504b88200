//! The two PRECIS profiles of addresses, UsernameCaseMapped and OpaqueString (RFC 8264, RFC 8265),
//! with the Unicode tables of the ICU crates.
//!
//! The libraries for PRECIS have tables of 2013, and refuse every letter and emoji that came later.
//! `precis-core` is the reference in tests.

use std::borrow::Cow;

use icu_normalizer::ComposingNormalizerBorrowed;
use icu_properties::props::{
    BidiClass, CanonicalCombiningClass, DefaultIgnorableCodePoint, EastAsianWidth, GeneralCategory,
    GeneralCategoryGroup, HangulSyllableType, JoiningType, NoncharacterCodePoint, Script,
};
use icu_properties::{CodePointMapData, CodePointSetData};

const NFC: ComposingNormalizerBorrowed<'static> = ComposingNormalizerBorrowed::new_nfc();
const NFKC: ComposingNormalizerBorrowed<'static> = ComposingNormalizerBorrowed::new_nfkc();

/// UsernameCaseMapped (RFC 8265, 3.3): what a localpart becomes. `None` if it is not allowed.
pub(super) fn username(text: &str) -> Option<String> {
    let narrow: String = text.chars().flat_map(usual_width).collect();
    allows(&narrow, Class::Identifier).then_some(())?;
    // Letter by letter, as addresses that are stored already were: `str::to_lowercase` writes a
    // final sigma differently.
    let lower: String = narrow.chars().flat_map(char::to_lowercase).collect();
    let text = NFC.normalize(&lower).into_owned();
    (!text.is_empty() && keeps_direction(&text)).then_some(text)
}

/// OpaqueString (RFC 8265, 4.2): what a resourcepart becomes. `None` if it is not allowed.
///
/// Emoji are often followed or joined by characters that only choose their picture. PRECIS forbids
/// these, and the profile before it (RFC 3920) left them out. They are left out here too, as
/// otherwise nobody could be called "Ana ❤️".
pub(super) fn opaque(text: &str) -> Option<String> {
    let chosen = |c: &char| !matches!(*c, '\u{fe00}'..='\u{fe0f}');
    let plain: String = text.chars().filter(chosen).collect();
    let plain = if plain.contains(JOINER) && !allows(&plain, Class::Freeform) {
        Cow::Owned(plain.replace(JOINER, ""))
    } else {
        Cow::Borrowed(&*plain)
    };
    allows(&plain, Class::Freeform).then_some(())?;
    let is_space = |c| category(c) == GeneralCategory::SpaceSeparator;
    let spaced: String = plain
        .chars()
        .map(|c| if is_space(c) { ' ' } else { c })
        .collect();
    let text = NFC.normalize(&spaced).into_owned();
    (!text.is_empty()).then_some(text)
}

/// The string classes of RFC 8264, 4.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Identifier,
    Freeform,
}

/// The derived property of a character (RFC 8264, 8).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Property {
    Valid,
    /// Only in the FreeformClass.
    Free,
    /// Where [`fits`] says so.
    InContext,
    Disallowed,
}

fn allows(text: &str, class: Class) -> bool {
    text.char_indices().all(|(at, c)| match property(c) {
        Property::Valid => true,
        Property::Free => class == Class::Freeform,
        Property::InContext => fits(text, at, c),
        Property::Disallowed => false,
    })
}

/// The rules of RFC 8264, 8, in their order.
fn property(c: char) -> Property {
    use GeneralCategory as G;
    let category = category(c);
    match c {
        // Exceptions (9.6).
        '\u{df}' | '\u{3c2}' | '\u{6fd}' | '\u{6fe}' | '\u{f0b}' | '\u{3007}' => Property::Valid,
        '\u{b7}' | '\u{375}' | '\u{5f3}' | '\u{5f4}' | '\u{30fb}' => Property::InContext,
        '\u{660}'..='\u{669}' | '\u{6f0}'..='\u{6f9}' => Property::InContext,
        '\u{640}' | '\u{7fa}' | '\u{302e}' | '\u{302f}' | '\u{3031}'..='\u{3035}' | '\u{303b}' => {
            Property::Disallowed
        }
        _ if category == G::Unassigned => Property::Disallowed,
        '!'..='~' => Property::Valid,
        NON_JOINER | JOINER => Property::InContext,
        _ if is_old_jamo(c) || is_ignorable(c) || category == G::Control => Property::Disallowed,
        _ if NFKC.normalize(c.encode_utf8(&mut [0; 4])) != *c.encode_utf8(&mut [0; 4]) => {
            Property::Free
        }
        _ => match category {
            G::LowercaseLetter
            | G::UppercaseLetter
            | G::OtherLetter
            | G::DecimalNumber
            | G::ModifierLetter
            | G::NonspacingMark
            | G::SpacingMark => Property::Valid,
            G::TitlecaseLetter
            | G::LetterNumber
            | G::OtherNumber
            | G::EnclosingMark
            | G::SpaceSeparator => Property::Free,
            _ if GeneralCategoryGroup::Symbol.contains(category) => Property::Free,
            _ if GeneralCategoryGroup::Punctuation.contains(category) => Property::Free,
            _ => Property::Disallowed,
        },
    }
}

/// The contextual rules of RFC 5892, appendix A, for the character at this position.
fn fits(text: &str, at: usize, c: char) -> bool {
    let before = &text[..at];
    let after = &text[at + c.len_utf8()..];
    let last = before.chars().next_back();
    let next = after.chars().next();
    let script = |c: char| CodePointMapData::<Script>::new().get(c);
    let after_virama = last.is_some_and(|last| {
        CodePointMapData::<CanonicalCombiningClass>::new().get(last)
            == CanonicalCombiningClass::Virama
    });
    match c {
        JOINER => after_virama,
        NON_JOINER => {
            let joining = |c: &char| CodePointMapData::<JoiningType>::new().get(*c);
            let opaque = |c: &char| joining(c) != JoiningType::Transparent;
            let left = before.chars().rev().find(opaque).map(|c| joining(&c));
            let right = after.chars().find(opaque).map(|c| joining(&c));
            after_virama
                || (matches!(
                    left,
                    Some(JoiningType::LeftJoining | JoiningType::DualJoining)
                ) && matches!(
                    right,
                    Some(JoiningType::RightJoining | JoiningType::DualJoining)
                ))
        }
        '\u{b7}' => last == Some('l') && next == Some('l'),
        '\u{375}' => next.is_some_and(|next| script(next) == Script::Greek),
        '\u{5f3}' | '\u{5f4}' => last.is_some_and(|last| script(last) == Script::Hebrew),
        '\u{30fb}' => text
            .chars()
            .any(|c| matches!(script(c), Script::Hiragana | Script::Katakana | Script::Han)),
        '\u{660}'..='\u{669}' => !text.contains(|c| matches!(c, '\u{6f0}'..='\u{6f9}')),
        '\u{6f0}'..='\u{6f9}' => !text.contains(|c| matches!(c, '\u{660}'..='\u{669}')),
        _ => false,
    }
}

/// The Bidi rule (RFC 5893, 2), which holds for texts with characters that are written from right
/// to left.
fn keeps_direction(text: &str) -> bool {
    use BidiClass as B;
    let class = |c: char| CodePointMapData::<BidiClass>::new().get(c);
    let all: Vec<BidiClass> = text.chars().map(class).collect();
    let has = |wanted: &[BidiClass]| all.iter().any(|one| wanted.contains(one));
    if !has(&[B::RightToLeft, B::ArabicLetter, B::ArabicNumber]) {
        return true;
    }
    let mut marks = all.iter().rev();
    let last = marks.find(|one| **one != B::NonspacingMark);
    let neutral = [
        B::EuropeanNumber,
        B::EuropeanSeparator,
        B::CommonSeparator,
        B::EuropeanTerminator,
        B::OtherNeutral,
        B::BoundaryNeutral,
        B::NonspacingMark,
    ];
    let only = |more: &[BidiClass]| {
        let mut all = all.iter();
        all.all(|one| neutral.contains(one) || more.contains(one))
    };
    let ends = |wanted: &[BidiClass]| last.is_some_and(|last| wanted.contains(last));
    match all.first() {
        Some(&(B::RightToLeft | B::ArabicLetter)) => {
            let letters = [B::RightToLeft, B::ArabicLetter, B::ArabicNumber];
            only(&letters)
                && (ends(&letters) || ends(&[B::EuropeanNumber]))
                && !(has(&[B::EuropeanNumber]) && has(&[B::ArabicNumber]))
        }
        Some(&B::LeftToRight) => {
            only(&[B::LeftToRight]) && ends(&[B::LeftToRight, B::EuropeanNumber])
        }
        _ => false,
    }
}

/// The character in its usual width (RFC 8265, 3.3.1).
fn usual_width(c: char) -> impl Iterator<Item = char> {
    let width = CodePointMapData::<EastAsianWidth>::new().get(c);
    let other = matches!(width, EastAsianWidth::Fullwidth | EastAsianWidth::Halfwidth);
    let usual = other.then(|| NFKC.normalize(c.encode_utf8(&mut [0; 4])).into_owned());
    let usual = usual.unwrap_or_else(|| c.to_string());
    usual.chars().collect::<Vec<_>>().into_iter()
}

fn category(c: char) -> GeneralCategory {
    CodePointMapData::<GeneralCategory>::new().get(c)
}

fn is_old_jamo(c: char) -> bool {
    matches!(
        CodePointMapData::<HangulSyllableType>::new().get(c),
        HangulSyllableType::LeadingJamo
            | HangulSyllableType::VowelJamo
            | HangulSyllableType::TrailingJamo
    )
}

fn is_ignorable(c: char) -> bool {
    CodePointSetData::new::<DefaultIgnorableCodePoint>().contains(c)
        || CodePointSetData::new::<NoncharacterCodePoint>().contains(c)
}

const NON_JOINER: char = '\u{200c}';
const JOINER: char = '\u{200d}';

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_today_are_taken() {
        for (name, kept) in [
            ("Ana 🤔", "Ana 🤔"),
            ("Ana ❤️", "Ana ❤"),
            ("👩‍💻 Eve", "👩💻 Eve"),
            ("🏳️‍🌈", "🏳🌈"),
            ("ამირან", "ამირან"),
            ("क्‍ष", "क्‍ष"),
            ("نام‌ها", "نام‌ها"),
            ("a\u{3000}b", "a b"),
        ] {
            assert_eq!(opaque(name).as_deref(), Some(kept), "{name}");
        }
        for name in ["a\u{7}", "a\u{200b}", "\u{e0001}", "\u{fe0f}", "\u{378}"] {
            assert_eq!(opaque(name), None, "{name:?}");
        }
    }

    /// RFC 5892, appendix A, and RFC 5893, 2.
    #[test]
    fn what_depends_on_its_neighbours_is_judged_with_them() {
        let table = [
            ("l\u{b7}l", true),
            ("a\u{b7}l", false),
            ("\u{375}\u{3b1}", true),
            ("\u{375}a", false),
            ("\u{5d0}\u{5f3}", true),
            ("a\u{5f3}", false),
            ("\u{30a2}\u{30fb}", true),
            ("a\u{30fb}", false),
            ("\u{627}\u{661}", true),
            ("\u{627}\u{661}\u{6f1}", false),
            ("\u{627}1", true),
            ("\u{627}1\u{661}", false),
            ("\u{627}a", false),
            ("1\u{627}", false),
            ("a\u{627}", false),
            ("\u{915}\u{94d}\u{200d}\u{937}", true),
            ("a\u{200d}b", false),
        ];
        for (name, allowed) in table {
            assert_eq!(username(name).is_some(), allowed, "{name:?}");
        }
    }
}
