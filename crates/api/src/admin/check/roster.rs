//! Checks a change of a roster by the bounds that apply to clients.

use super::{address, count, field, validate_address};
use crate::admin::RosterChange;
use crate::config::ValidationError;

pub(in crate::admin) fn change(change: &RosterChange) -> Option<ValidationError> {
    let groups = change.groups.as_deref().unwrap_or_default();
    let bad_name = change.display_name.as_ref().filter(|it| !is_text(it));
    let bad_group = groups.iter().find(|it| it.is_empty() || !is_text(it));

    let name_rule = "must have at most 1023 bytes, and no control characters";
    let group_rule = "each must have 1 to 1023 bytes, and no control characters";
    address(&change.name)
        .or_else(|| field("contact", validate_address(&change.contact)))
        .or_else(|| field("display_name", bad_name.map(|_| name_rule)))
        .or_else(|| count("groups", groups.len(), 0..=32))
        .or_else(|| field("groups", bad_group.map(|_| group_rule)))
}

pub(in crate::admin) fn nickname(name: Option<&str>) -> Option<ValidationError> {
    let bad = name.filter(|it| it.len() > 255 || !is_text(it));
    let rule = "must have at most 255 bytes, and no control characters";
    field("nickname", bad.map(|_| rule))
}

fn is_text(text: &str) -> bool {
    let is_bad = |it: char| it.is_control() || matches!(it, '\u{fffe}' | '\u{ffff}');
    text.len() <= 1023 && !text.contains(is_bad)
}
