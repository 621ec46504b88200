//! The elements and attributes of our own namespace. Any other one may be a restriction that is
//! mistyped or comes from a later release, so the import reports it as skipped.

use xmpp_node_api::admin::RoomSettings;

use super::{EXTENSION, user};
use crate::Remark;
use crate::piece::Collector;
use crate::xml::Element;

/// Reports what is not understood in an element of our namespace, at any depth.
pub(super) fn report_unknown(owner: &str, element: &Element, out: &mut Collector) {
    let (attributes, children): (&[&str], &[&str]) = match element.name.as_str() {
        "account" => (
            &["disabled", "name"],
            &["group", "group-details", "lifecycle"],
        ),
        "config" => (&[], &["group-details", "retention"]),
        "room" => (&["name"], &[]),
        _ => (&[], &[]),
    };

    for (name, _) in &element.attributes {
        let is_of_xml = name.starts_with("xmlns") || name.starts_with("xml:");
        let is_switch = element.name == "config"
            && RoomSettings::default()
                .switches()
                .any(|(it, _)| it.replace('_', "-") == *name);
        if !is_of_xml && !is_switch && !attributes.contains(&name.as_str()) {
            out.leave_out(Remark::UnknownAttribute(&element.name, name), owner);
        }
    }

    let mut seen = Vec::new();
    for child in element.children() {
        let name = child.name.as_str();
        // Only the first of several is read.
        let is_repeated = name != "group" && seen.contains(&name);
        if child.namespace == EXTENSION && children.contains(&name) && !is_repeated {
            seen.extend((name != "group").then_some(name));
            report_unknown(owner, child, out);
        } else {
            user::unknown(owner, child, out);
        }
    }
}

/// Reports what an element of another namespace has of ours, which defines nothing in such places.
pub(super) fn report_misplaced(owner: &str, element: &Element, out: &mut Collector) {
    for (name, _) in &element.attributes {
        let declaration = name.split_once(':').map(|it| format!("xmlns:{}", it.0));
        if declaration.is_some_and(|it| element.attribute(&it) == Some(EXTENSION)) {
            out.leave_out(Remark::UnknownAttribute(&element.name, name), owner);
        }
    }

    for child in element.children() {
        match child.namespace == EXTENSION {
            true => user::unknown(owner, child, out),
            false => report_misplaced(owner, child, out),
        }
    }
}
