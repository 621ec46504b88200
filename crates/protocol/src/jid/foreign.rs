//! The localparts and resourceparts of other servers' addresses.
//!
//! Only the server of a domain decides which names exist there, and most servers follow RFC 6122
//! instead of RFC 7622. So a part is valid if either standard allows it, and two parts are equal
//! only if they are for their server:
//!
//! | The part | Becomes | Example |
//! |---|---|---|
//! | is normalised by either standard | itself | `weiß`, `♚`, `Ꭰ` |
//! | is the same name to RFC 6122 after the rules of RFC 7622 | what RFC 7622 makes of it | `Weiß` to `weiß` |
//! | is anything else | what RFC 6122 makes of it | `ⓑob` to `bob` |
//!
//! Like Prosody, this accepts characters that are newer than Unicode 3.2. It does not check the
//! direction of text, on which servers disagree.

use std::borrow::Cow;

use icu_normalizer::ComposingNormalizerBorrowed;
use stringprep::tables;

use super::{JidError, Part, parts};

/// The localpart.
pub(super) fn local(text: &str) -> Result<Cow<'_, str>, JidError> {
    either(Part::Local, text, parts::local)
}

/// The resourcepart.
pub(super) fn resource(text: &str) -> Result<Cow<'_, str>, JidError> {
    either(Part::Resource, text, parts::resource)
}

fn either(
    part: Part,
    text: &str,
    precis: fn(&str) -> Result<Cow<'_, str>, JidError>,
) -> Result<Cow<'_, str>, JidError> {
    let modern = precis(text);
    if text.is_ascii() || modern.as_deref() == Ok(text) {
        return modern;
    }
    parts::check_length(part, text)?;

    let Some(older) = prepared(part, text) else {
        return modern;
    };
    let is_same_name = |it: &str| older != text && prepared(part, it).as_ref() == Some(&older);
    match modern {
        Ok(modern) if is_same_name(&modern) => Ok(modern),
        // An address must mean the same to everybody who normalises it again.
        _ if prepared(part, &older).as_ref() != Some(&older) => Err(JidError::Disallowed(part)),
        _ => parts::checked(part, Cow::Owned(older)),
    }
}

/// Nodeprep or resourceprep (RFC 6122, appendices A and B). The library's own functions refuse
/// newer characters.
fn prepared(part: Part, text: &str) -> Option<String> {
    let is_local = part == Part::Local;
    let kept = text
        .chars()
        .filter(|it| !tables::commonly_mapped_to_nothing(*it));
    let mapped: String = if is_local {
        kept.flat_map(tables::case_fold_for_nfkc).collect()
    } else {
        kept.collect()
    };

    // Unicode 3.2 leaves newer characters alone. Today's tables would make `bob` of `ᵇob`, who is
    // somebody else.
    let mut normalised = String::with_capacity(mapped.len());
    for piece in mapped.split_inclusive(tables::unassigned_code_point) {
        let older = piece.trim_end_matches(tables::unassigned_code_point);
        normalised.push_str(&ComposingNormalizerBorrowed::new_nfkc().normalize(older));
        normalised.push_str(&piece[older.len()..]);
    }

    let separates = |byte| byte == b' ' || parts::NOT_IN_LOCAL.contains(&byte);
    let is_refused =
        normalised.contains(is_prohibited) || is_local && normalised.bytes().any(separates);
    (!is_refused).then_some(normalised)
}

/// The tables of RFC 3454 that both profiles prohibit.
fn is_prohibited(c: char) -> bool {
    tables::non_ascii_space_character(c)
        || tables::ascii_control_character(c)
        || tables::non_ascii_control_character(c)
        || tables::private_use(c)
        || tables::non_character_code_point(c)
        || tables::inappropriate_for_plain_text(c)
        || tables::inappropriate_for_canonical_representation(c)
        || tables::change_display_properties_or_deprecated(c)
        || tables::tagging_character(c)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::jid::Jid;

    #[test]
    fn an_address_that_either_standard_allows_keeps_its_owner() {
        for (sent, read) in [
            ("room@b.test/Bob · Sales", None),
            ("room@b.test/محمـــد", None),
            ("room@b.test/(・_・)", None),
            ("room@b.test/Ann 🐎", None),
            ("room@b.test/Ⅳ", None),
            ("room@b.test/Ann محمد", None),
            ("♚@b.test", None),
            ("1ا@b.test", None),
            ("weiß@b.test", None),
            // RFC 7622 knows lower cases for these, which are other users to RFC 6122.
            ("ᏣᎳᎩ@b.test", None),
            ("Ӏ@b.test", None),
            ("ӏ@b.test", None),
            ("ᵇob@b.test", None),
            ("🄱ob@b.test", None),
            ("Weiß@B.test", Some("weiß@b.test")),
            ("ӀB@b.test", Some("Ӏb@b.test")),
            ("ⓑob@b.test", Some("bob@b.test")),
            ("B\u{ad}o\u{200b}b@b.test/a\u{200b}", Some("bob@b.test/a")),
            ("♚@xn--bcher-kva.test/❤️", Some("♚@bücher.test/❤")),
        ] {
            let jid = Jid::parse_foreign(sent).expect(sent);
            assert_eq!(jid.as_str(), read.unwrap_or(sent));
        }
    }

    #[test]
    fn no_part_becomes_empty_too_long_or_a_separator() {
        for text in [
            "ann＠a.test／@b.test",
            "℀@b.test",
            "♚ ♛@b.test",
            "\u{ad}@b.test",
            "b.test/\u{ad}",
            "b.test/·\u{202e}",
            "b.test/·\u{e000}",
            &format!("b.test/·{}", "ﷺ".repeat(40)),
        ] {
            assert!(Jid::parse_foreign(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn our_own_domains_keep_to_rfc_7622() {
        let read = |text| Jid::parse_for(text, |it| it == "a.test").map(|it| it.to_string());
        assert_eq!(read("Ӏ@A.test."), Ok("ӏ@a.test".to_owned()));
        assert_eq!(read("ⓑob@a.test"), Err(JidError::Disallowed(Part::Local)));
        assert_eq!(read("ⓑob@b.test"), Ok("bob@b.test".to_owned()));
    }

    proptest! {
        #[test]
        fn a_part_is_normalised_once_and_never_becomes_another_name(text in "[a-cA-CßẞςΣӀӏᎠⓑᵇ·ـا１\u{301}\u{345}\u{ad}\u{200d}\u{fe0f}]{1,4}|\\PC{1,4}") {
            type Read = fn(&str) -> Result<Cow<'_, str>, JidError>;
            for (part, read, precis) in [(Part::Local, local as Read, parts::local as Read), (Part::Resource, resource, parts::resource)] {
                if let Ok(name) = precis(&text) {
                    prop_assert_eq!(read(&name), Ok(name.clone()));
                }
                let Ok(name) = read(&text) else { continue };
                prop_assert_eq!(read(&name), Ok(name.clone()));
                if let Some(older) = prepared(part, &text) {
                    prop_assert_eq!(prepared(part, &name), Some(older));
                }
            }
        }

        #[test]
        fn the_older_profiles_agree_with_the_library(text in "[ -\u{33ff}]{1,4}") {
            let is_old = !text.contains(tables::unassigned_code_point);
            for (part, theirs) in [(Part::Local, stringprep::nodeprep(&text)), (Part::Resource, stringprep::resourceprep(&text))] {
                if is_old && let Ok(theirs) = theirs {
                    prop_assert_eq!(prepared(part, &text), Some(theirs.into_owned()));
                }
            }
        }
    }
}
