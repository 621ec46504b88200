//! Repairs or removes a detail that other servers accept and this one does not, so that the rest of
//! its record is imported.
//!
//! No repair grants access: a room with an invalid password is still refused.

use std::collections::{BTreeMap, BTreeSet};

use xmpp_core::jid::{Jid, MAX_PART_BYTES};
use xmpp_core::modules::transfer::{Part, PepNode};
use xmpp_node_api::admin::transfer::{self as api, RecordData};
use xmpp_node_api::wire_text::import as reasons;

use super::Omissions;
use super::xml::{self, Parse};

/// The longest name, title or description, in bytes.
const MAX_NAME_BYTES: usize = 1023;
const MAX_SUBJECT_BYTES: usize = 16 << 10;
/// The maximum number of groups of a contact.
const MAX_GROUPS: usize = 32;
const ACCESS: &str = "pubsub#access_model";

pub(super) fn record(data: &mut RecordData, omissions: &mut Omissions<'_>) {
    let parse = omissions.parse;
    let mut skipped = |what: &str| omissions.note(None, format!("{}{what}", reasons::ONLY));
    match data {
        RecordData::Room(room) => {
            let settings = &mut room.settings;
            for (name, text, max) in [
                ("title", settings.title.as_mut(), MAX_NAME_BYTES),
                ("description", settings.description.as_mut(), MAX_NAME_BYTES),
                ("subject", Some(&mut room.subject), MAX_SUBJECT_BYTES),
            ] {
                if text.is_some_and(|it| shorten(it, max)) {
                    skipped(&format!(
                        "a part of the {name} was skipped: it exceeds {max} bytes or contains control characters"
                    ));
                }
            }
            for reason in room.ban_reasons.iter_mut().flat_map(BTreeMap::values_mut) {
                if shorten(reason, MAX_NAME_BYTES) {
                    skipped(
                        "a part of a ban reason was skipped: it exceeds 1023 bytes or contains control characters",
                    );
                }
            }
            if !room.subject_by.is_empty() {
                room.subject_by = resource(&room.subject_by);
            }
        }
        RecordData::Contacts(all) => {
            for it in all {
                if contact(it) {
                    skipped(
                        "a part of the name or groups was skipped: the maximum is 32 groups and 1023 bytes per name, without control \
                         characters",
                    );
                }
            }
        }
        RecordData::Node(node) => {
            for field in invalid_settings(node) {
                node.config.remove(&field);
                if field == ACCESS {
                    node.config.insert(field, vec!["whitelist".to_owned()]);
                    skipped(
                        "the unsupported access model was skipped: the node is now restricted to its owner and members",
                    );
                } else {
                    skipped(&format!("the invalid setting {field} was skipped"));
                }
            }
        }
        RecordData::ArchivePreferences(text) => {
            for _ in 0..remove_invalid_addresses(parse, text) {
                skipped("an invalid address was skipped (RFC 7622)");
            }
        }
        RecordData::User(_)
        | RecordData::Blocked(_)
        | RecordData::Private(_)
        | RecordData::Vcard(_)
        | RecordData::Waiting(_)
        | RecordData::Archive(_) => {}
    }
}

/// An address of which only the resourcepart is invalid. Prosody and ejabberd follow RFC 6122,
/// which allows more characters.
pub(super) fn address(parse: &Parse, text: &str) -> Option<Jid> {
    match text.split_once('/')? {
        (bare, "") => parse(bare).ok(),
        (bare, given) => parse(&format!("{bare}/{}", resource(given))).ok(),
    }
}

/// A valid resourcepart that resembles the given one. A middle dot becomes a hyphen, and other
/// invalid characters are removed.
fn resource(given: &str) -> String {
    let is_valid = |text: &str| Jid::resourcepart(text).is_ok();
    if is_valid(given) {
        return given.to_owned();
    }
    let mut text = given.replace(['\u{b7}', '\u{30fb}'], "-");
    text.retain(|it| is_valid(it.encode_utf8(&mut [0; 4])));
    shorten(&mut text, MAX_PART_BYTES);
    // Some characters are invalid only together, such as the two kinds of Arabic digits.
    if !is_valid(&text) {
        text.retain(|it| it.is_ascii() || !it.is_numeric());
    }
    if is_valid(&text) {
        text
    } else {
        "-".to_owned()
    }
}

/// Removes the characters that XML does not allow, and what exceeds `max` bytes. Returns whether
/// there were any.
fn shorten(text: &mut String, max: usize) -> bool {
    let before = text.len();
    text.retain(xml::allows);
    let end = (0..=max.min(text.len())).rfind(|it| text.is_char_boundary(*it));
    text.truncate(end.unwrap_or_default());
    text.len() < before
}

/// Returns whether something was lost.
fn contact(contact: &mut api::Contact) -> bool {
    let mut is_cut = false;
    for text in contact.groups.iter_mut().chain([&mut contact.name]) {
        is_cut |= shorten(text, MAX_NAME_BYTES);
    }
    let mut seen = BTreeSet::new();
    contact
        .groups
        .retain(|it| !it.is_empty() && seen.insert(it.clone()));
    is_cut |= contact.groups.len() > MAX_GROUPS;
    contact.groups.truncate(MAX_GROUPS);
    is_cut
}

fn invalid_settings(node: &api::PepNode) -> Vec<String> {
    let is_invalid = |(field, values): &(&String, &Vec<String>)| {
        let alone: Part = Part::Node(PepNode {
            name: node.name.clone(),
            config: BTreeMap::from([((*field).clone(), (*values).clone())]),
            ..PepNode::default()
        });
        alone.validation_error().is_some() || values.iter().any(|it| xml::text(it).is_err())
    };
    let invalid = node.config.iter().filter(is_invalid);
    invalid.map(|it| it.0.clone()).collect()
}

/// Removes each invalid `<jid/>` from archive preferences, and returns their number.
fn remove_invalid_addresses(parse: &Parse, text: &mut String) -> usize {
    let mut parts = text.split("<jid>");
    let mut kept = parts.next().unwrap_or_default().to_owned();
    let mut removed = 0;
    for part in parts {
        let is_invalid = |jid: &str| {
            xml::element(&format!("<jid>{jid}</jid>"))
                .is_ok_and(|it| parse(it.text().trim()).is_err())
        };
        match part.split_once("</jid>") {
            Some((jid, rest)) if is_invalid(jid) => {
                kept.push_str(rest);
                removed += 1;
            }
            _ => kept.extend(["<jid>", part]),
        }
    }
    *text = kept;
    removed
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use xmpp_core::stanza::Kind;

    use super::*;

    /// The repaired record, and the number of lines in the report.
    fn repaired(data: Value) -> (Value, usize) {
        let mut data = serde_json::from_value(data).expect("a record");
        let mut all = Vec::new();
        record(
            &mut data,
            &mut Omissions {
                record: 0,
                all: &mut all,
                parse: &Jid::parse,
            },
        );
        (json!(data), all.len())
    }

    #[test]
    fn a_message_is_kept_under_a_repaired_nick() {
        let parse = |text: &str| Jid::parse_for(text, |it| it == "x");
        let sender = |from: &str| {
            let text = format!("<message from='{from}' to='{from}'/>");
            let stanza = xml::stanza(&parse, &text, Kind::Message, "").ok()?;
            assert_eq!(stanza.from, stanza.to);
            Some(stanza.from?.to_string())
        };
        for (nick, expected) in [
            ("Bob \u{b7} Sales", "a@x/Bob - Sales"),
            ("col\u{b7}lega", "a@x/col\u{b7}lega"),
            ("\u{645}\u{640}\u{640}\u{62f}", "a@x/\u{645}\u{62f}"),
            ("a/b\u{661}\u{6f1}", "a@x/a/b"),
            ("\u{640}", "a@x/-"),
            ("", "a@x"),
            (&"ä".repeat(600), &format!("a@x/{}", "ä".repeat(511))),
        ] {
            assert_eq!(sender(&format!("a@x/{nick}")).as_deref(), Some(expected));
        }
        assert_eq!(sender("\u{2665}@x/Bob"), None);

        let foreign = "\u{2665}@y/Bob \u{b7} Sales";
        assert_eq!(sender(foreign).as_deref(), Some(foreign));
    }

    #[test]
    fn an_odd_detail_is_removed_and_reported() {
        let settings = json!({"title": "a\u{1}b", "description": "ä".repeat(600)});
        let (room, count) = repaired(json!({"room": {"settings": settings, "subject": "Tea"}}));
        let expected = json!({"title": "ab", "description": "ä".repeat(511)});
        assert_eq!((&room["room"]["settings"], count), (&expected, 2));

        let groups: Vec<_> = (0..40).map(|it| it.to_string()).collect();
        let contact = |name, groups| json!({"contacts": [{"jid": "b@x", "name": name, "groups": groups, "to": true}]});
        assert_eq!(
            repaired(contact("B\u{0}", &groups[..])),
            (contact("B", &groups[..32]), 1)
        );

        let config =
            json!({ACCESS: ["authorize"], "pubsub#max_items": ["0"], "pubsub#title": ["T"]});
        let (node, count) = repaired(json!({"node": {"name": "n", "config": config}}));
        let expected = json!({ACCESS: ["whitelist"], "pubsub#title": ["T"]});
        assert_eq!((&node["node"]["config"], count), (&expected, 2));

        let prefs =
            |jids| json!({"archive_preferences": format!("<prefs><never>{jids}</never></prefs>")});
        assert_eq!(
            repaired(prefs("<jid>\u{2665}@x</jid><jid>b@x</jid>")),
            (prefs("<jid>b@x</jid>"), 1)
        );
    }
}
