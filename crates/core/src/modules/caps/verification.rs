//! The verification string of an answer in service discovery, and its hash (XEP-0115, 5). Has no
//! side effects.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, SHA512, digest};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::tag::Child;

/// Whether a verification string has the hash in a key.
pub(super) fn has_hash(text: &str, key: &str) -> bool {
    let (function, hash) = match key.split_once(' ') {
        Some(("sha-1", hash)) => (&SHA1_FOR_LEGACY_USE_ONLY, hash),
        Some(("sha-256", hash)) => (&SHA256, hash),
        Some(("sha-512", hash)) => (&SHA512, hash),
        _ => return false,
    };
    BASE64_STANDARD.encode(digest(function, text.as_bytes())) == hash
}

/// The verification string of an answer (XEP-0115, 5.1).
pub(super) fn verification(query: &Child<'_>) -> String {
    let mut identities = Vec::new();
    let mut features = Vec::new();
    let mut forms = Vec::new();
    for child in query.children() {
        let value = |name| child.value(name).unwrap_or_default().into_owned();
        match child.name {
            "identity" => identities.push([
                value("category"),
                value("type"),
                language(&child),
                value("name"),
            ]),
            "feature" => features.push(value("var")),
            "x" => forms.extend(form_words(&child)),
            _ => {}
        }
    }
    identities.sort();
    features.sort();
    forms.sort();
    let words = identities
        .iter()
        .map(|it| it.join("/"))
        .chain(features)
        .chain(forms.concat());
    words.map(|it| it + "<").collect()
}

fn language(identity: &Child<'_>) -> String {
    let tag = crate::tag::TagReader::new(crate::tag::first_tag(identity.whole)).ok();
    let found = tag.and_then(|it| it.find(|name| (name.prefix, name.local) == ("xml", "lang")));
    found.map(|it| it.value().into_owned()).unwrap_or_default()
}

/// The type of a form, and then each field with its values; `None` if it has no type.
fn form_words(form: &Child<'_>) -> Option<Vec<String>> {
    let fields = form
        .children()
        .filter(|it| it.name == "field")
        .map(|field| {
            let mut values: Vec<String> = field
                .children()
                .filter(|it| it.name == "value")
                .map(|it| it.text())
                .collect();
            values.sort();
            let var = field.value("var").unwrap_or_default().into_owned();
            (var != "FORM_TYPE", var, values)
        });
    let mut fields: Vec<_> = fields.collect();
    fields.sort();
    fields.first().filter(|(is_other, ..)| !is_other)?;
    Some(
        fields
            .into_iter()
            .flat_map(|(_, var, values)| [var].into_iter().chain(values))
            .skip(1)
            .collect(),
    )
}
