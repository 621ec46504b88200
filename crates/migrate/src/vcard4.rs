//! Makes a vCard of XEP-0054 of one of XEP-0292, which is all that Prosody keeps. That one is
//! imported too, so nothing is lost here.

use crate::xml::Element;

pub(crate) const NODE: &str = "urn:xmpp:vcard4";
const TEMP: &str = "vcard-temp";

const PLAIN: [(&str, &str); 9] = [
    ("fn", "FN"),
    ("nickname", "NICKNAME"),
    ("bday", "BDAY"),
    ("url", "URL"),
    ("title", "TITLE"),
    ("role", "ROLE"),
    ("note", "NOTE"),
    ("tz", "TZ"),
    ("uid", "UID"),
];
const NAME: [(&str, &str); 5] = [
    ("surname", "FAMILY"),
    ("given", "GIVEN"),
    ("additional", "MIDDLE"),
    ("prefix", "PREFIX"),
    ("suffix", "SUFFIX"),
];
const ADDRESS: [(&str, &str); 7] = [
    ("pobox", "POBOX"),
    ("ext", "EXTADD"),
    ("street", "STREET"),
    ("locality", "LOCALITY"),
    ("region", "REGION"),
    ("code", "PCODE"),
    ("country", "CTRY"),
];
const TYPES: [&str; 7] = ["home", "work", "voice", "fax", "cell", "video", "pager"];

pub(crate) fn converted(card: &str) -> Option<String> {
    let card = Element::parse(card).ok()?;
    Some(
        Element::new("vCard", TEMP)
            .with(card.children().filter_map(property))
            .xml(),
    )
}

fn property(given: &Element) -> Option<Element> {
    let new = |name: &str| Element::new(name, TEMP);
    let leaf = |name, text: &str| (!text.is_empty()).then(|| new(name).with_text(text));
    let parts = |names: &'static [(&str, &str)]| {
        names
            .iter()
            .filter_map(|(from, to)| leaf(to, &given.text_of(from)))
            .collect::<Vec<_>>()
    };
    let value = given
        .children()
        .find(|it| it.name != "parameters")
        .map(Element::text)
        .unwrap_or_default();
    let types = given
        .named("parameters")
        .flat_map(|it| it.named("type"))
        .flat_map(Element::children)
        .map(Element::text);
    let types = types
        .filter(|it| TYPES.contains(&it.as_str()))
        .map(|it| new(&it.to_uppercase()));
    match given.name.as_str() {
        "n" => Some(new("N").with(parts(&NAME))),
        "adr" => Some(new("ADR").with(types).with(parts(&ADDRESS))),
        "email" => Some(
            new("EMAIL")
                .with(types)
                .with([new("INTERNET"), leaf("USERID", &value)?]),
        ),
        "tel" => Some(
            new("TEL")
                .with(types)
                .with([leaf("NUMBER", value.trim_start_matches("tel:"))?]),
        ),
        "impp" => leaf("JABBERID", value.strip_prefix("xmpp:")?),
        "org" => Some(
            new("ORG").with(
                ["ORGNAME", "ORGUNIT"]
                    .into_iter()
                    .zip(given.named("text"))
                    .filter_map(|(name, it)| leaf(name, &it.text())),
            ),
        ),
        name => leaf(PLAIN.iter().find(|it| it.0 == name)?.1, &value),
    }
}
