//! Repairs a vCard (XEP-0054) that a node would refuse as a whole because of one field, and finds
//! the name in one.

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use base64::prelude::BASE64_STANDARD;
use xmpp_node_api::config::HIGHEST_STANZA_LIMIT;

use crate::xml::{Content, Element};

/// The maximum size of a user's vCard without its photo.
const MAX_FIELDS_BYTES: usize = 128 << 10;
/// The maximum size of a display name from a vCard.
const MAX_NAME_BYTES: usize = 255;
const LENIENT: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

const INVALID_PHOTO: &str =
    "vCard photos that are not valid Base64 (the other fields are imported)";
const LARGE_FIELD: &str = "vCard photos and fields that are too large (the other fields are imported): the maximum is 1 MiB per \
     vCard, or 128 KiB without its photo";

/// The full name in a vCard, or else its nickname, on one line.
pub fn display_name(card: &str) -> Option<String> {
    let card = Element::parse(card).ok()?;
    let parts = card.child("N").map(|it| {
        ["GIVEN", "MIDDLE", "FAMILY"]
            .map(|part| it.text_of(part))
            .join(" ")
    });

    let is_gap =
        |it: char| it.is_whitespace() || it.is_control() || matches!(it, '\u{fffe}' | '\u{ffff}');
    [
        card.text_of("FN"),
        parts.unwrap_or_default(),
        card.text_of("NICKNAME"),
    ]
    .iter()
    .map(|name| Vec::from_iter(name.split(is_gap).filter(|it| !it.is_empty())).join(" "))
    .find(|name| (1..=MAX_NAME_BYTES).contains(&name.len()))
}

/// Repairs or removes fields, and returns the reason for each one that was removed. A valid vCard
/// keeps its text.
pub(crate) fn repair(text: &mut String, is_room: bool) -> Vec<&'static str> {
    let mut removed = Vec::new();
    let is_suspect = text.len() > MAX_FIELDS_BYTES || text.contains("BINVAL");
    let Some(mut card) = is_suspect.then(|| Element::parse(text).ok()).flatten() else {
        return removed;
    };
    let max = if is_room {
        HIGHEST_STANZA_LIMIT
    } else {
        MAX_FIELDS_BYTES
    };
    let photos = card.children().filter(|it| is_photo(it));
    let fields_bytes = text
        .len()
        .saturating_sub(photos.map(|it| it.xml().len()).sum());
    let is_valid = |photo: &Element| BASE64_STANDARD.decode(base64_of(photo)).is_ok();
    if text.len() <= HIGHEST_STANZA_LIMIT
        && fields_bytes <= max
        && card.children().find(|it| is_photo(it)).is_none_or(is_valid)
    {
        return removed;
    }
    let mut fields = Vec::new();
    for content in std::mem::take(&mut card.content) {
        match content {
            Content::Element(field) if is_photo(&field) => match reencoded(field) {
                Some(photo) => fields.push(photo),
                None => removed.push(INVALID_PHOTO),
            },
            Content::Element(field) => fields.push(field),
            Content::Text(_) => {}
        }
    }
    // The smallest fields are kept first. The start tag is counted twice, for the end tag.
    let mut sizes: Vec<_> = fields.iter().map(|it| it.xml().len()).zip(0..).collect();
    sizes.sort_unstable();
    let tags = 2 * card.start_tag().len();
    let mut total = tags;
    let mut without_photo = tags;
    let mut is_kept = vec![false; fields.len()];
    for (size, at) in sizes {
        let counted = if is_photo(&fields[at]) { 0 } else { size };
        if total + size <= HIGHEST_STANZA_LIMIT && without_photo + counted <= max {
            (total, without_photo, is_kept[at]) = (total + size, without_photo + counted, true);
        } else {
            removed.push(LARGE_FIELD);
        }
    }
    let kept = fields.into_iter().zip(is_kept).filter(|it| it.1);
    *text = card.with(kept.map(|it| it.0)).xml();
    removed
}

/// Whether this field is a photo, and not a link to one.
fn is_photo(field: &Element) -> bool {
    field.name == "PHOTO" && field.child("EXTVAL").is_none()
}

fn base64_of(photo: &Element) -> String {
    photo.text_of("BINVAL").split_ascii_whitespace().collect()
}

/// The photo in canonical Base64. Clients also write it without padding, in the alphabet for URLs,
/// or as a `data:` URL.
fn reencoded(mut photo: Element) -> Option<Element> {
    let given = base64_of(&photo);
    let data = given.split_once(";base64,").map_or(&*given, |it| it.1);
    let data = data.trim_end_matches('=').replace('-', "+");
    let bytes = LENIENT.decode(data.replace('_', "/")).ok()?;
    let value = Element::new("BINVAL", &photo.namespace).with_text(&BASE64_STANDARD.encode(bytes));
    photo.remove_children(|it| it.name == "BINVAL");
    Some(photo.with([value]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_display_name_is_the_best_name_that_fits() {
        let long = format!("<FN>{}</FN><NICKNAME>an</NICKNAME>", "a".repeat(256));
        for (fields, name) in [
            ("<NICKNAME>an</NICKNAME><FN> Ann\n A. </FN>", Some("Ann A.")),
            (
                "<FN/><N><FAMILY>A.</FAMILY><GIVEN>Ann</GIVEN></N>",
                Some("Ann A."),
            ),
            (long.as_str(), Some("an")),
            ("<N/>", None),
        ] {
            let card = format!("<vCard xmlns='vcard-temp'>{fields}</vCard>");
            assert_eq!(display_name(&card).as_deref(), name, "{fields}");
        }
    }

    #[test]
    fn an_odd_field_costs_only_that_field() {
        let photo = |data: &str| format!("<PHOTO><TYPE>t</TYPE><BINVAL>{data}</BINVAL></PHOTO>");
        let card = |more: &str| format!("<vCard xmlns='vcard-temp'>{more}<FN>Ann</FN></vCard>");
        let (medium, large) = (photo(&"A".repeat(900_000)), photo(&"A".repeat(3 << 20)));
        let note = format!("<DESC>{}</DESC>", "x".repeat(MAX_FIELDS_BYTES));
        for (given, expected, removed) in [
            (photo("+/+/\n+w=="), photo("+/+/\n+w=="), None),
            (photo("+/+/\n+w"), photo("+/+/+w=="), None),
            (photo("data:t;base64,-_-_-w="), photo("+/+/+w=="), None),
            (photo("no photo!"), String::new(), Some(INVALID_PHOTO)),
            (medium.clone(), medium.clone(), None),
            (large, String::new(), Some(LARGE_FIELD)),
            (note.clone() + &medium, medium, Some(LARGE_FIELD)),
        ] {
            let mut text = card(&given);
            assert_eq!(repair(&mut text, false), Vec::from_iter(removed));
            assert!(text == card(&expected), "{given:.60} became {text:.100}");
        }
        assert_eq!(repair(&mut card(&note), true), [""; 0]);
    }
}
